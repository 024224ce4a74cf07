/* Campaigns, and the results of campaigns and automations (docs/reference/campaigns.md). */
#include "budget.h"
#include "reviewer.h"

#include <cluster/terms.h>
#include <http/mirror.h>
#include <ingest/schema.h>
#include <push/stored.h>
#include <push/templates.h>
#include <reads/reads.h>
#include <review/campaigns.h>
#include <review/results.h>

static const char *name_of(const struct ask *a)
{
    return exchange_param(a->x, "name");
}

static const struct cluster_config *config_of(const struct ask *a)
{
    return stored_join_file(exchange_gateway(a->x), exchange_arena(a->x));
}

static void write_change(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    campaigns_emit_change(e, r);
}

/* --- reading --- */

static void write_list(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    campaigns_emit_list(e, r);
}

void reads_campaigns(struct exchange *x)
{
    struct ask *a = ask_begin(x, "from, to, owner, state, limit, cursor");
    Oneid__V1__CampaignQuery page;
    struct error err;
    if (!a)
        return;
    const struct query *q = &a->query;
    const struct campaigns_filter f = {q->from, q->to, q->owner, q->state, q->cursor, q->limit};
    if (campaigns_read_filter(&f, &page, &err) == ERR_OK)
        ask_call(a, campaigns_list(exchange_client(x), &page, 0), write_list);
    else
        exchange_fail_input(x, &err);
}

static void write_show(struct emit *e, const struct oneid_result *row, const struct ask *a)
{
    campaigns_emit_show(e, row, a->ctx);
}

static void show(struct ask *a, const struct oneid_result *row)
{
    struct review *r = exchange_alloc(a->x, sizeof *r);
    struct error err;
    a->held = oneid_result_copy(row);
    a->ctx = r;
    if (campaigns_start_show(r, a->held, exchange_arena(a->x), config_of(a), &err) == ERR_OK) {
        reviewer_gather(a, r, ask_answer_held);
        return;
    }
    oneid_result_free(a->held);
    exchange_fail_input(a->x, &err);
}

void reads_campaign(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (!a)
        return;
    a->delay = show;
    ask_call(a, campaigns_get(exchange_client(x), name_of(a), 0), write_show);
}

static void answer_results(void *ctx)
{
    const struct ask *a = ctx;
    struct emit e;
    emit_init(&e, exchange_out(a->x));
    results_emit(&e, a->ctx);
    exchange_send(a->x, 200, EXCHANGE_JSON);
}

static void gather_results(struct exchange *x, bool is_campaign)
{
    struct ask *a = ask_begin(x, is_campaign ? "days" : "days, from, to");
    if (!a)
        return;
    struct results *r = exchange_alloc(x, sizeof *r);
    const bool is_scoped = terms_have_scope(exchange_source(x)->permissions);
    a->ctx = r;
    results_start(r, exchange_arena(x),
                  &(struct results_query){.name = name_of(a),
                                          .is_campaign = is_campaign,
                                          .days = a->query.days,
                                          .own_client = exchange_gateway(x)->client,
                                          .unscoped = is_scoped ? ask_unscoped(a) : NULL,
                                          .from = a->query.from,
                                          .to = a->query.to,
                                          .now_ms = clock_wall_ms()});
    reviewer_gather(a, &r->review, answer_results);
}

void reads_campaign_results(struct exchange *x)
{
    gather_results(x, true);
}

void reads_automation_results(struct exchange *x)
{
    gather_results(x, false);
}

/* --- changing. A marketer changes only a campaign that she could have defined --- */

struct change {
    void (*make)(struct ask *a);
    bool replaces;
};

static const char *monthly_of(const struct ask *a)
{
    return budget_monthly(a->x);
}

static uint64_t replaced_by(const struct ask *a)
{
    const uint64_t expected = a->query.version;
    return expected == 0 ? 0 : expected == 1 ? CAMPAIGN_NO_VERSION : expected - 1;
}

static void on_stored(struct ask *a, const struct oneid_result *row)
{
    struct change *c = exchange_alloc(a->x, sizeof *c);
    struct automation stored;
    struct error err;
    *c = *(const struct change *)a->ctx;
    c->replaces = row && campaigns_first(row);
    a->ctx = c;
    a->delay = NULL;
    a->recover = NULL;
    if (c->replaces && campaigns_read_row(row, exchange_arena(a->x), &stored, &err) != ERR_OK)
        exchange_fail_input(a->x, &err);
    else if (!c->replaces || budget_admits_campaign(a->x, &stored, campaigns_first(row)))
        c->make(a);
}

static bool on_missing(struct ask *a, enum oneid_code code)
{
    if (code == ONEID_ERR_NOT_FOUND)
        on_stored(a, NULL);
    return code == ONEID_ERR_NOT_FOUND;
}

static void read_stored(void *ctx, struct exchange *x)
{
    struct ask *a = ctx;
    a->delay = on_stored;
    a->recover = on_missing;
    ask_call(a, campaigns_get(exchange_client(x), name_of(a), 0), NULL);
}

static void await_schema(void *ctx)
{
    struct ask *a = ctx;
    intake_await(a->x, read_stored, a);
}

static void begin_change(struct ask *a, const struct change *c)
{
    if (!a)
        return;
    a->ctx = c;
    mirror_sync(a->x, await_schema, a);
}

static void answer_dry_run(void *ctx)
{
    const struct ask *a = ctx;
    struct emit e;
    emit_init(&e, exchange_out(a->x));
    review_emit(&e, a->ctx);
    exchange_send(a->x, 200, EXCHANGE_JSON);
}

static void count_dry_run(struct ask *a, const struct oneid_result *trial)
{
    struct review *r = exchange_alloc(a->x, sizeof *r);
    struct error err;
    const bool replaces = ((const struct review *)a->ctx)->replaces;
    if (campaigns_start_dry_run(r, trial, terms_have_scope(exchange_source(a->x)->permissions),
                                exchange_arena(a->x), config_of(a), &err) != ERR_OK) {
        exchange_fail_input(a->x, &err);
        return;
    }
    r->replaces = replaces;
    a->ctx = r;
    reviewer_gather(a, r, answer_dry_run);
}

static void on_messages_checked(void *ctx)
{
    struct ask *a = ctx;
    const struct review *r = a->ctx;
    a->delay = a->query.dry_run ? count_dry_run : NULL;
    ask_call(a,
             campaigns_define(exchange_client(a->x), name_of(a), replaced_by(a),
                              exchange_keep(a->x, r->definition.text), monthly_of(a),
                              a->query.dry_run, 0),
             write_change);
}

static void define(struct ask *a)
{
    struct exchange *x = a->x;
    struct arena *arena = exchange_arena(x);
    struct automation d;
    struct error err;
    if (review_read_campaign(name_of(a), exchange_body(x), config_of(a), arena, &d, &err) !=
            ERR_OK ||
        templates_copy(x, intake_rules(x).schema, &d, arena, &err) != ERR_OK) {
        exchange_fail_input(x, &err);
        return;
    }
    if (!budget_admits_campaign(x, &d, NULL))
        return;
    struct review *r = exchange_alloc(x, sizeof *r);
    review_start_messages(r, arena, &d, config_of(a));
    r->replaces = ((const struct change *)a->ctx)->replaces;
    a->ctx = r;
    reviewer_gather(a, r, on_messages_checked);
}

void reads_campaign_define(struct exchange *x)
{
    static const struct change DEFINE = {.make = define};
    begin_change(ask_begin_with_url(x, "dry_run, version"), &DEFINE);
}

void reads_campaign_pause(struct exchange *x)
{
    struct ask *a = ask_begin(x, "reason, version");
    if (a)
        ask_call(a,
                 campaigns_pause_version(exchange_client(x), name_of(a), replaced_by(a),
                                         a->query.reason, 0),
                 write_change);
}

static void resume(struct ask *a)
{
    ask_call(a,
             campaigns_resume(exchange_client(a->x), name_of(a), replaced_by(a),
                              a->query.skip.names, a->query.skip.n, monthly_of(a), 0),
             write_change);
}

void reads_campaign_resume(struct exchange *x)
{
    static const struct change RESUME = {.make = resume};
    begin_change(ask_begin(x, "skip, version"), &RESUME);
}

static void end(struct ask *a)
{
    ask_call(a, campaigns_end(exchange_client(a->x), name_of(a), replaced_by(a), 0), write_change);
}

void reads_campaign_end(struct exchange *x)
{
    static const struct change END = {.make = end};
    begin_change(ask_begin(x, "version"), &END);
}

static void drop(struct ask *a)
{
    ask_call(a, campaigns_drop(exchange_client(a->x), name_of(a), replaced_by(a), 0), write_change);
}

void reads_campaign_drop(struct exchange *x)
{
    static const struct change DROP = {.make = drop};
    begin_change(ask_begin(x, "version"), &DROP);
}

static void end_automation(void *ctx)
{
    struct ask *a = ctx;
    ask_call(a, campaigns_end_automation(ask_versioned(a), name_of(a), 0), write_change);
}

void reads_automation_end(struct exchange *x)
{
    struct ask *a = ask_begin(x, "version");
    if (a)
        budget_guard(x, NULL, end_automation, a);
}
