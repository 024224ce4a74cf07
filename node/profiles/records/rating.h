/* Rates a person's records by the history before each of them (docs/internals/records.md#rating).
 * No I/O: the machine lends its schema, former steps, day and scratch arena.
 *
 * The answers depend only on the records and on dated facts, never on their arrival. The exceptions
 * are values from before their history that are newer than a record, and the guides of closed
 * months. */
#ifndef PROFILES_RATING_H
#define PROFILES_RATING_H

#include "machine_internal.h"
#include "book.h"
#include "standing.h"

/* An entry of a ledger, of a counter that levels read. */
struct rating_addition {
    name_id counter;
    msec_t ts;
    int32_t day;
    int64_t amount;
};

/* A person's history from some time on. */
struct rating {
    struct machine *m;
    struct bytes view;   /* includes all that follows */
    struct bytes sheets; /* encoded: the records from that time on */
    /* Encoded: the records of the 300 days before. Only `once: year` reads them. */
    struct bytes earlier;
    struct rating_addition *additions; /* after that time; the rating sorts them */
    size_t n_additions;
    struct bytes fragments; /* with additions: the facts that are not the book's */
    struct book *book;      /* has the records before `since`; NULL: there are none */
    msec_t since;
    struct bytes inside;      /* of the book (inside.h): it counts from its balance's time */
    struct bytes undone_view; /* in an undo: the view before it; else empty */
    bool is_backfill;         /* the records that came today keep no former answers */
};

/* Was it stored under `rated`, and is its day not before `from`? */
bool rating_applies(const struct schema *schema, const struct sheet *s);
/* Could these facts change an answer? */
bool rating_reads(const struct schema *schema, struct bytes facts);
/* Is nothing that the rule's `if` reads newer than `ts`? */
bool rating_knows_if(const struct schema_earn *rule, struct bytes view, msec_t ts);

/* Both sheets live only during the call. */
typedef void (*rating_change_cb)(void *ctx, const struct sheet *was, struct sheet *now);
/* Rates each of the sheets, oldest first, and tells of those that change. */
void rating_walk(const struct rating *r, rating_change_cb cb, void *ctx);
/* Rates only `now`, which is about to replace `was` (NULL: none). `r->sheets` has neither. The
 * result lives in the scratch arena. */
struct sheet rating_of_one(const struct rating *r, const struct sheet *was,
                           const struct sheet *now);
/* The view without `r->additions`, and without the counters and grants of `later`, which has
 * the negated sums of records. A given level is that of `ts`. It lives in the scratch arena. */
struct bytes rating_past(const struct rating *r, struct facts_builder *later, msec_t ts);

#endif
