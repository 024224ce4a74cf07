/* An undo that keeps its import's opt-outs, from rules 26. */
#ifndef PROFILES_OPT_OUTS_H
#define PROFILES_OPT_OUTS_H

#include "machine_internal.h"

/* The catalogue has that decision as one more undone import, with an id that none can have. */
static inline uint32_t opt_outs_decision(uint32_t import)
{
    return import + IMPORT_ID_MAX + 1;
}

/* Makes the opt-outs of such imports firm, with the identities under which they lie. Call it before
 * the record is settled, with its table dissolved and `view` as it was. */
void opt_outs_keep(struct machine *m, struct record *r, struct bytes view);

#endif
