/* Takes the items of an SDK's request through a current schema into the cluster. */
#ifndef SDK_INTAKE_H
#define SDK_INTAKE_H

#include <cluster/schema_version.h>
#include <formats/sdk.h>
#include <ingest/batch.h>
#include <ingest/schema.h>

/* It lives in the exchange's arena. The protocol fills the first five fields. */
struct intake {
    struct sdk_batch batch;
    const struct oneid_event *(*read)(struct intake *in, struct bytes item);
    void (*answer)(struct intake *in, const struct batch_outcome *outcome); /* ends the exchange */
    bool is_dry_run;     /* the items are only read, all at once, and the outcome is empty */
    bool hears_refusals; /* the sender has asked for them in the answer */

    struct sdk_reader *reader; /* for `read` */
    struct complaint complaint;

    void (*ready)(void *ctx, struct exchange *x); /* of intake_await */
    void *ctx;

    struct exchange *exchange;
    struct schema_version *schema;
    msec_t received_ms;
    size_t n_items;
    bool has_garbage;    /* an item was too large, or not JSON */
    struct intake *next; /* that waits for the schema */
};

/* The exchange must have a source. A failure ends it with exchange_fail_call; otherwise `answer`
 * runs once all events are durable or refused. */
void intake_start(struct exchange *x, struct intake *in);

#endif
