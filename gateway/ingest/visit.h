/* Takes the items of a public source's batch through the filter of public.h, one at a time. It
 * lists what is left out, and keeps the counts that the sender may be told. */
#ifndef INGEST_VISIT_H
#define INGEST_VISIT_H

#include "public.h"

#include <ingest/batch.h>

/* Set `x`, and zero the rest. */
struct visit {
    struct exchange *x;
    struct public_call call;
    size_t position;             /* of the call */
    bool is_due;                 /* the call has an anonymous id, and is not settled yet */
    struct buf asked;            /* the last anonymous id that was looked up */
    struct oneid_result *holder; /* the answer; NULL: it is awaited, or none was asked for */
    bool has_linked; /* a call since that answer may have given an anonymous id to a person */
    size_t accepted, refused, ignored;
};

/* Makes the item's event harmless, or refuses it. If it `is_due` then, it must not be sent yet. */
void visit_admit(struct visit *v, struct batch_item *item);
/* Starts the look-up for the due call. NULL: the last answer serves. If the visit `has_linked`, its
 * events must have ended. */
struct oneid_call *visit_ask(struct visit *v, uint32_t deadline_ms);
/* Takes the look-up's result. False: it has failed. */
bool visit_learn(struct visit *v, const struct oneid_result *r);
/* The due call, once there is a `holder`. Borrowed until the next visit_admit. */
struct batch_item visit_settle(struct visit *v);
/* Replaces the outcome's counts, and frees all. */
void visit_end(struct visit *v, struct batch_outcome *o);

#endif
