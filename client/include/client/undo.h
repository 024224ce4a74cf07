/* The calls around an undo that liboneid does not export. They need the role admin, and have the
 * client's usual deadline. */
#ifndef CLIENT_UNDO_H
#define CLIENT_UNDO_H

#include <oneid/imports.h>

/* As oneid_undo, with a choice for the import's opt-outs. */
struct oneid_call *undo_decide(struct oneid_client *c, uint32_t id, bool keeps_opt_outs);
/* As oneid_undo_preview, for the switch to these rules. `people_changed` counts the people whose
 * current phone changes. */
struct oneid_call *undo_preview_of_switch(struct oneid_client *c, uint32_t rules,
                                          const char *cursor);

#endif
