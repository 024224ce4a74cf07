/* The note that a restore leaves for `oneidctl resume` (tools/ctl/resume/note.h). */
#ifndef BACKUP_HANDOVER_H
#define BACKUP_HANDOVER_H

#include "outcome.h"

#include <base/whole_file.h>

/* Opens restore-GENERATION.resume.json in the data folder, and fills it. The caller keeps or drops
 * `file` in any case. The plan's states must be open. For a time before the archive's end, it
 * replays shard 0 once more, for the later catalogue. */
enum error_code handover_write(const struct options *o, struct work *w, const struct plan *p,
                               const struct outcome *outcome, struct whole_file *file,
                               struct error *err);

#endif
