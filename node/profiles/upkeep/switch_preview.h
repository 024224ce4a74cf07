/* Counts the changes that a switch of the rules would bring to this shard's people. */
#ifndef PROFILES_SWITCH_PREVIEW_H
#define PROFILES_SWITCH_PREVIEW_H

#include "machine_internal.h"

/* Answers an UNDO_PREVIEW without an import, for one page of profiles. `people_changed` counts
 * those whose current phone or other current identity is another under the command's `rules`. */
void switch_preview_read(struct machine *m, const struct command *c, struct arena *arena,
                         struct reply *out);

#endif
