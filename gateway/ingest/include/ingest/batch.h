/* Ingests the events of one request. All protocols share it.
 *
 * It pulls events one by one, in order, as the cluster has room; sources take turns. So unstamped
 * events keep their order, and a large batch does not delay other sources. Each event counts
 * against its source's rate. The events of a public source pass the filter of public.h. */
#ifndef BATCH_BATCH_H
#define BATCH_BATCH_H

#include <http/exchange.h>

enum { BATCH_REFUSALS_MAX = 1000 };

struct batch_item {
    size_t position;                 /* the protocol's name for it, such as a line number */
    const struct oneid_event *event; /* borrowed until the next pull; NULL: refused */
    const char *reason;              /* of a refusal, without personal data; borrowed likewise */
    size_t column;                   /* of a refusal; 0: none */
    struct bytes token;              /* of the event (formats/token.h); borrowed likewise */
    bool is_mini_program;            /* it has sent the event */
    const char *fields; /* of a checkout (client/checkout.h), whose batch has no other item */
};

/* An event that would be refused again. */
struct batch_refusal {
    size_t position, column;
    const char *code; /* "invalid", "erased", "too_old", "not_valid" or "short" */
    const char *reason;
    const char *counter; /* "short": the counter and its balance, if the source may read */
    int64_t balance;
};

struct batch_doubt {
    size_t position;
    uint32_t doubts; /* a set of proto/doubt.h */
};

/* It lives as long as the exchange. For a public source, all that has reached the cluster counts as
 * accepted: the cluster's verdicts would tell about people. */
struct batch_outcome {
    /* Not ONEID_OK: some events may not have counted, and the client must send the batch again.
     * Pass both to exchange_fail_call. */
    enum oneid_code failure;
    const char *failure_text;
    size_t accepted, duplicates, refused;
    size_t ignored;                       /* parts of events that were left out */
    const struct batch_refusal *refusals; /* by position; at most BATCH_REFUSALS_MAX */
    size_t n_refusals;
    struct batch_doubt *doubtful; /* likewise; only if the source may read */
    size_t n_doubtful;
    struct oneid_result *result; /* of a checkout that was sent; only until `done` returns */
};

/* Fills the zeroed item. False: there are no more, and it has freed the last item's memory. */
typedef bool (*batch_pull_cb)(void *ctx, struct batch_item *item);
/* Must end the exchange. */
typedef void (*batch_done_cb)(void *ctx, struct exchange *x, const struct batch_outcome *outcome);

/* The exchange must have a source. `done` runs exactly once, never inside this call, when each
 * pulled event is durable, refused or failed. Pulling stops at the first failure. A public source
 * needs the cluster's schema first (intake.h). */
void batch_ingest(struct exchange *x, batch_pull_cb pull, batch_done_cb done, void *ctx);
/* As batch_ingest, but `judge` gets each of the cluster's answers, and the outcome lists none of
 * its refusals. */
void batch_ingest_judged(struct exchange *x, batch_pull_cb pull, oneid_cb judge, batch_done_cb done,
                         void *ctx);

extern const struct module BATCH_MODULE;

#endif
