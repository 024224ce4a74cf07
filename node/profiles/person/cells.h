/* The cells of a list without times (proto/said.h). A cell that its source has not changed keeps
 * the moment at which the source began to say it, so it beats nothing that came since. It is still
 * stored, because the earlier list may be undone. */
#ifndef PROFILES_CELLS_H
#define PROFILES_CELLS_H

#include "machine_internal.h"

enum cell_news {
    CELL_NONE,  /* the event has no such cell */
    CELL_FIRST, /* its source has said nothing there yet */
    CELL_SAME,
    CELL_CHANGED,
    CELL_OUTDATED /* a later row with another value has overtaken it */
};

/* `view` is from before the event. For CELL_SAME, `since` gets the cell's moment. */
enum cell_news cells_news(struct bytes view, struct bytes event, name_id name, msec_t *since);
/* Has its source sent a later export of this row? `since` then gets that one's moment. */
bool cells_are_of_older_list(struct bytes view, struct bytes event, msec_t *since);
/* The facts of the event `c` with each cell at its moment, in the scratch arena. A changed identity
 * is called current. Call it before the event counts. */
struct bytes cells_date(struct machine *m, struct profile *p, const struct command *c,
                        struct bytes event);

#endif
