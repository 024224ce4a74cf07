/* The definitions of computed traits. */
#include "reviewer.h"

#include <formats/segments.h>
#include <reads/reads.h>

static void write_traits(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    segments_emit_traits(e, oneid_result_computed_traits(r));
}

void reads_computed(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (a)
        ask_call(a, oneid_computed_traits(exchange_client(x), exchange_param(x, "name"), 0),
                 write_traits);
}

void reads_computed_define(struct exchange *x)
{
    struct ask *a = ask_begin(x, "measure, dry_run, leave_out, version");
    if (!a)
        return;
    a->delay = ask_begin_webhooks;
    const struct names *measure = &a->query.measure;
    if (measure->n == 1)
        reviewer_change(a, REVIEW_TRAIT, measure->names[0]);
    else
        exchange_fail(x, 400, "invalid", "measure: expected one text");
}

void reads_computed_drop(struct exchange *x)
{
    struct ask *a = ask_begin(x, "version");
    if (a)
        ask_call(a, oneid_trait_drop(ask_versioned(a), exchange_param(x, "name"), 0),
                 ask_write_change);
}
