/* The definitions of automations, and their figures. */
#include "budget.h"
#include "reviewer.h"

#include <baseline/baseline.h>
#include <ingest/schema.h>
#include <push/stored.h>
#include <push/templates.h>
#include <reads/reads.h>
#include <review/letters.h>

void reads_automation(struct exchange *x)
{
    struct ask *a = ask_begin(x, "days, of");
    struct review r;
    if (!a)
        return;
    review_start_show(&r, exchange_arena(x), exchange_param(x, "name"), a->query.days, a->query.of,
                      stored_join_file(exchange_gateway(x), exchange_arena(x)));
    reviewer_run(a, &r);
}

static void write_list(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    review_emit_list(e, oneid_result_automations(r),
                     stored_join_file(exchange_gateway(a->x), exchange_arena(a->x)));
}

void reads_automations(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (a)
        ask_call(a, oneid_automations(exchange_client(x), NULL, 0), write_list);
}

/* If this fails, the automation stays "starting" until the runner has begun it. */
static void begin_automation(struct ask *a, const struct oneid_result *r)
{
    struct baseline *b = exchange_alloc(a->x, sizeof *b);
    *b = (struct baseline){.client = exchange_gateway(a->x)->client,
                           .name = exchange_param(a->x, "name"),
                           .done = ask_answer_held,
                           .ctx = a};
    a->held = oneid_result_copy(r);
    baseline_then(b);
}

/* `a->ctx` is the definition. */
static void define(void *ctx, struct exchange *x)
{
    struct ask *a = ctx;
    struct arena *arena = exchange_arena(x);
    struct automation d = *(const struct automation *)a->ctx;
    struct review r;
    struct error err;
    if (templates_copy(x, intake_rules(x).schema, &d, arena, &err) != ERR_OK) {
        exchange_fail_input(x, &err);
        return;
    }
    const struct cluster_config *config = stored_join_file(exchange_gateway(x), arena);
    (a->query.dry_run ? review_start_dry_run : review_start_define)(
        &r, arena, &d, config, a->query.leave_out,
        query_is_given(&a->query, "leave_out") && !a->query.leave_out);
    a->delay = begin_automation;
    reviewer_run(a, &r);
}

static void await_schema(void *ctx)
{
    struct ask *a = ctx;
    intake_await(a->x, define, a);
}

void reads_automation_define(struct exchange *x)
{
    struct ask *a = ask_begin_with_url(x, "dry_run, leave_out, version");
    struct error err;
    if (!a)
        return;
    struct arena *arena = exchange_arena(x);
    struct automation *d = exchange_alloc(x, sizeof *d);
    a->ctx = d;
    if (review_read(exchange_param(x, "name"), exchange_body(x),
                    stored_join_file(exchange_gateway(x), arena), arena, d, &err) != ERR_OK)
        exchange_fail_input(x, &err);
    else if (letters_are_sent(d))
        mirror_sync(x, await_schema, a);
    else
        define(a, x);
}

void reads_automation_pause(struct exchange *x)
{
    struct ask *a = ask_begin(x, "reason");
    if (a)
        ask_call(a,
                 oneid_automation_pause(exchange_client(x), exchange_param(x, "name"),
                                        a->query.reason, 0),
                 ask_write_change);
}

void reads_automation_resume(struct exchange *x)
{
    struct ask *a = ask_begin(x, "dry_run, leave_out, skip, version");
    struct buf codes = {0};
    if (!a)
        return;
    for (size_t i = 0; i < a->query.skip.n; i++) {
        buf_put(&codes, ",", i > 0);
        buf_put(&codes, a->query.skip.names[i], strlen(a->query.skip.names[i]));
    }
    const char *skips = codes.len ? exchange_keep(x, buf_bytes(&codes)) : NULL;
    buf_free(&codes);
    reviewer_change(a, REVIEW_RESUME, skips);
}

static void drop(void *ctx)
{
    struct ask *a = ctx;
    ask_call(a, oneid_automation_drop(ask_versioned(a), exchange_param(a->x, "name"), 0),
             ask_write_change);
}

void reads_automation_drop(struct exchange *x)
{
    struct ask *a = ask_begin(x, "version");
    if (a)
        budget_guard(x, NULL, drop, a);
}
