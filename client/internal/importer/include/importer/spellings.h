/* A workbook's cell with a number format has two spellings: 124 is plain, and VIP000124 is shown.
 * A reconciliation samples such identities and order numbers. It stops if the cluster has one of
 * them only in the plain spelling (docs/reference/files.md#number-formats).
 *
 * The same look-up asks whether the cluster has orders under the numbers of their parts.
 *
 * Look them up after the last row, and before reconcile_result. One thread at a time. */
#ifndef IMPORTER_SPELLINGS_H
#define IMPORTER_SPELLINGS_H

#include <base/coded.h>
#include <base/bytes.h>
#include <oneid/oneid.h>

/* --- the core; no I/O --- */

struct reconcile;

enum spellings_answer { SPELLINGS_UNKNOWN, SPELLINGS_ABSENT, SPELLINGS_PRESENT };

/* Does the person exist? With `event`: does the person have that record? All pointers live until
 * reconcile_close. */
struct spellings_question {
    struct oneid_identity person;
    const char *event; /* may be NULL */
    struct bytes key;
    enum spellings_answer *answer; /* the caller sets it if the cluster has answered */
};

/* Gives each question once. False: none is left. */
bool spellings_next_question(struct reconcile *r, struct spellings_question *out);

/* --- the shell --- */

enum { SPELLINGS_IN_FLIGHT = 16 };

struct spellings_plan {
    struct reconcile *reconcile;
    uint32_t deadline_ms; /* of each call; 0: the client's default */
    void *ctx;
    /* The client for one call. NULL: the question stays unanswered. */
    struct oneid_client *(*reader)(void *ctx, const struct spellings_question *q);
    void (*on_end)(void *ctx); /* may be NULL, and may free the look-up */
};

struct spellings_lookup {
    size_t n_pending; /* calls; 0: it has ended */
    /* Of the first call that the cluster has failed to answer. A denial is no failure. */
    enum oneid_code failure;

    /* Private. */
    struct spellings_plan plan;
    struct spellings_call {
        struct spellings_lookup *lookup;
        struct spellings_question question;
    } calls[SPELLINGS_IN_FLIGHT];
};

/* The error text of an import whose look-up has failed. */
#define SPELLINGS_FAILURE                                                                          \
    CODED(spellings_unanswered, "nothing was sent: the cluster has not answered whether it has "   \
                                "the file's formatted numbers "                                    \
                                "or sub-orders; try again")

/* Asks all questions, or until a failure. True: `on_end` runs once, in oneid_poll or oneid_close,
 * and `l` must live until then. False: no call was made, and `on_end` does not run. */
bool spellings_start_lookup(struct spellings_lookup *l, const struct spellings_plan *plan);

#endif
