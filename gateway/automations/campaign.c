/* The jobs of one campaign, except its draw. Its follower has the budget and the refusals. */
#include "campaign_internal.h"

#include <base/arena_must.h>
#include <base/coded.h>
#include <cluster/accounts.h>
#include <http/server.h>
#include <oneid/report.h>

#include <assert.h>

enum { LACKING_MAX = 3 }; /* ticks; a new channel takes a second to reach this gateway */
enum { TEXT_SIZE = 256, LISTING_DEADLINE_MS = 30000 };

static bool is_active(const struct campaign *c)
{
    return c->state == CAMPAIGN_SCHEDULED || c->state == CAMPAIGN_RUNNING;
}

static bool has_own_reason(const Oneid__V1__Campaign *row)
{
    static const char *const REASONS[] = {AUTOMATION_BUDGET_REASON, AUTOMATION_PROVIDER_REASON,
                                          CAMPAIGN_OWN_REASONS};
    bool has = false;
    for (size_t i = 0; i < sizeof REASONS / sizeof *REASONS; i++)
        has |= automation_has_reason(bytes_of_str(row->reason), REASONS[i]);
    return has;
}

void campaign_note(struct campaign *c, const Oneid__V1__Campaign *row)
{
    if (row->version >= c->version) /* a trouble is no new version */
        c->has_trouble = row->state == CAMPAIGN_RUNNING && *row->reason;
    if (row->version <= c->version)
        return;
    const bool is_other = c->edited != row->edited || c->resumed_ms != row->resumed_ms;
    c->state = row->state;
    c->version = row->version;
    c->edited = row->edited;
    c->resumed_ms = row->resumed_ms;
    c->is_unsettled = campaign_is_unsettled(row);
    c->is_paused_by_itself = row->state == CAMPAIGN_PAUSED && has_own_reason(row);
    if (is_other)
        c->timetable = (struct timetable){0};
    c->timetable.at_ms = row->at_ms;
    c->timetable.resumed_ms = row->resumed_ms;
    c->timetable.is_drawn = row->drawn;
    if (c->follower && (is_other || !is_active(c)))
        follower_retire(c->follower);
    c->runner->roster->has_news = true;
}

struct buf campaign_compile(const struct campaign *c, enum automation_expr which)
{
    struct buf text = {0};
    automation_compile(&c->follower->definition, which, &text);
    buf_put_u8(&text, 0);
    return text;
}

/* --- jobs --- */

void campaign_end_job(struct campaign *c, enum oneid_code code, const char *text)
{
    struct roster *all = c->runner->roster;
    if (code != ONEID_OK)
        timetable_on_failure(&c->timetable, &c->runner->agenda,
                             code == ONEID_ERR_INVALID || code == ONEID_ERR_SYNTAX);
    if (c->follower && code == ONEID_OK)
        *c->follower->watch_error = '\0';
    else if (c->follower && code != ONEID_ERR_CONFLICT) /* the changes bring the newer row */
        follower_note(c->follower->watch_error, code, text);
    all->n_jobs--;
    all->n_draws -= c->job == TIMETABLE_DRAW;
    all->has_news = true;
    c->job = TIMETABLE_NONE;
}

static void ask(struct campaign *c, struct oneid_call *call, oneid_cb cb)
{
    const enum oneid_code code = oneid_then(call, cb, c);
    if (code != ONEID_OK)
        campaign_end_job(c, code, oneid_error_text());
}

/* False: the call has failed, and the job has ended. */
static bool take_answer(struct campaign *c, const struct oneid_result *r)
{
    const enum oneid_code code =
        oneid_result_is_partial(r) ? ONEID_ERR_TIMEOUT : oneid_result_code(r);
    runner_enter(c->runner);
    if (campaigns_first(r))
        campaign_note(c, campaigns_first(r));
    if (code != ONEID_OK)
        campaign_end_job(c, code, oneid_result_text(r));
    return code == ONEID_OK;
}

static void on_changed(void *ctx, const struct oneid_result *r)
{
    if (take_answer(ctx, r))
        campaign_end_job(ctx, ONEID_OK, "");
}

/* --- its definition --- */

static const char *keep(struct follower *f, const char *text)
{
    return (const char *)arena_must_copy(&f->arena, bytes_of(text, strlen(text) + 1)).data;
}

static const char *keep_skips(struct follower *f, const Oneid__V1__Campaign *row)
{
    struct buf all = {0};
    for (size_t i = 0; i < row->n_skips; i++) {
        buf_put(&all, ",", i > 0);
        buf_put(&all, row->skips[i], strlen(row->skips[i]));
    }
    buf_put_u8(&all, 0);
    const char *text = keep(f, (const char *)all.data);
    buf_free(&all);
    return text;
}

/* The window begins a day early, because the entries have the routers' time. A campaign whose first
 * day could leave the kept days before it ends gets none. */
static int32_t first_day_of(const struct runner *r, const Oneid__V1__Campaign *row)
{
    const int32_t day = clock_day_of_ms(row->started_ms ? row->started_ms : clock_wall_ms()) - 1;
    return r->agenda.day - day < CAMPAIGN_KEEP_DAYS - CAMPAIGN_WAIT_DAYS_MAX ? day : 0;
}

static void follow(struct campaign *c, const Oneid__V1__Campaign *row, const char *event)
{
    struct follower *f = c->follower = follower_new(c->runner, c->name);
    struct automation *a = &f->definition;
    struct error err;
    c->owner = keep(f, row->owner);
    c->sponsor = keep(f, row->sponsor);
    c->is_sponsor_in_directory = row->is_sponsor_in_directory;
    c->n_lacking = 0;
    timetable_on_opened(&c->timetable);
    if (campaign_parse(bytes_of_str(c->name), bytes_of_str(row->text), &f->arena, a, &err) !=
        ERR_OK) {
        follower_note(f->watch_error, ONEID_ERR_INVALID, err.msg);
        return;
    }
    a->event = keep(f, event);
    a->when = keep(f, row->audience);
    a->first_day = first_day_of(c->runner, row);
    struct buf due = campaign_compile(c, AUTOMATION_DUE);
    f->due = keep(f, (const char *)due.data);
    buf_free(&due);
    agenda_add_flow(&c->runner->agenda, &f->flow, a, f);
    f->flow.is_listed = true;
    f->flow.skips = keep_skips(f, row);
}

static void on_opened(void *ctx, const struct oneid_result *r)
{
    struct campaign *c = ctx;
    if (!take_answer(c, r))
        return;
    const Oneid__V1__Campaign *row = campaigns_first(r);
    campaign_end_job(c, ONEID_OK, "");
    if (row && row->version == c->version && is_active(c) && runner_may_follow(c->runner))
        follow(c, row, campaigns_of(r)->step_event);
}

/* --- listing who is due --- */

/* Rows come by falling value, so those who are held or not due are the last. */
static void on_listed(void *ctx, const struct oneid_result *r)
{
    struct campaign *c = ctx;
    if (!take_answer(c, r))
        return;
    struct agenda_flow *flow = &c->follower->flow;
    const struct oneid_table *t = oneid_result_table(r);
    const struct oneid_totals *totals = oneid_result_totals(r);
    struct timetable_listing l = {.under_way = totals->count,
                                  .is_doubtful = totals->in_flight_merges > 0,
                                  .n_before = flow->n_tasks};
    size_t n = 0;
    for (const int64_t *v; n < t->n_rows && (v = whole_number_of(t->rows[n]->values)) && *v; n++)
        (void)agenda_offer(flow, t->rows[n]->one_id, v, false);
    l.is_full = n == t->n_rows && n < totals->count;
    if (!flow->is_retired)
        timetable_on_listing(&c->timetable, flow, &l);
    campaign_end_job(c, ONEID_OK, "");
}

static void put_text(struct buf *out, const char *text)
{
    buf_put(out, text, strlen(text));
}

/* The due value, but 0 for the people of held steps. */
static struct buf write_sort(const struct campaign *c)
{
    const struct automation *a = &c->follower->definition;
    const uint32_t held = c->timetable.held;
    struct buf out = {0};
    if (held) {
        put_text(&out, "case (");
        automation_compile(a, AUTOMATION_DUE_STEP, &out);
    }
    const char *before = ") in (\"";
    for (size_t i = 0; i < a->n_steps; i++) {
        if (!(held >> i & 1))
            continue;
        put_text(&out, before);
        put_text(&out, a->steps[i].name);
        before = "\", \"";
    }
    put_text(&out, held ? "\"): 0, else (" : "(");
    put_text(&out, c->follower->due);
    buf_put(&out, ")", 2);
    return out;
}

/* A top list has each person's value, and leaves nothing held at the shards. */
static void list_due(struct campaign *c)
{
    const uint32_t limit = timetable_begin_listing(&c->timetable, &c->follower->flow);
    struct buf under_way = campaign_compile(c, AUTOMATION_UNDER_WAY), sort = write_sort(c);
    const struct oneid_top_query q = {
        .size = sizeof q, .limit = limit, .sort = (const char *)sort.data};
    ask(c, oneid_top(c->runner->g->client, (const char *)under_way.data, &q, LISTING_DEADLINE_MS),
        on_listed);
    buf_free(&under_way);
    buf_free(&sort);
}

/* --- the unused part of `monthly` --- */

static void on_taken(void *ctx, const struct oneid_result *r)
{
    struct campaign *c = ctx;
    if (!take_answer(c, r))
        return;
    const struct oneid_table *t = oneid_result_table(r);
    const char *steps[AUTOMATION_STEPS_MAX];
    uint64_t people[AUTOMATION_STEPS_MAX];
    size_t n = 0;
    for (size_t i = 0; i < t->n_rows && n < AUTOMATION_STEPS_MAX; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        steps[n] = v[0].text.data;
        people[n] = (uint64_t)v[1].integer;
        n += v[0].type == ONEID_TEXT;
    }
    ask(c, campaigns_settle(c->runner->g->client, c->name, steps, people, n, 0), on_changed);
}

/* A message that went out before a restore has only its mark, but it was paid for. */
static void count_taken(struct campaign *c)
{
    char where[TEXT_SIZE], by[TEXT_SIZE];
    (void)snprintf(where, sizeof where,
                   "campaign in (\"%s\", \"%s%s\") and outcome in (done, unknown)", c->name,
                   AUTOMATION_RESTORED_PREFIX, c->name);
    (void)snprintf(by, sizeof by, "%s.step", c->runner->campaign_event);
    const struct oneid_report_query q = {
        .size = sizeof q, .of = c->runner->campaign_event, .where = where, .by = by};
    ask(c, oneid_report(c->runner->g->client, "true", &q, 0), on_taken);
}

/* --- choosing --- */

/* Before the draw any step counts, and afterwards one that is due. NULL: no channel is missing. */
static const struct automation_step *find_lacking(const struct campaign *c)
{
    const struct agenda_flow *f = &c->follower->flow;
    for (size_t i = 1; f->definition && i <= f->definition->n_steps; i++) {
        const struct agenda_lane *l = &f->lanes[i];
        if (l->step->post && !l->webhook &&
            (!c->timetable.is_drawn || l->n_tasks > 0 || l->has_forgotten))
            return l->step;
    }
    return NULL;
}

bool campaign_tick(struct campaign *c, char reason[AGENDA_REASON_SIZE])
{
    c->n_lacking = find_lacking(c) ? c->n_lacking + 1 : 0;
    return follower_tick(c->follower, reason);
}

/* @log campaign_given_up: The gateway pauses a campaign that has not drawn its audience within a
 * day, whose account, channel or coupon is gone, or whose conditions the cluster refuses. Action:
 * `oneidctl campaign show NAME` has the reason. */
static void give_up(struct campaign *c, enum timetable_job job)
{
    char reason[TEXT_SIZE] =
        CODED(campaign_pause_late, "it could not start within a day; resume it to start it now");
    char why[AGENDA_REASON_SIZE] = "";
    const struct automation_step *s = job == TIMETABLE_UNFIT ? find_lacking(c) : NULL;
    if (s)
        (void)snprintf(why, sizeof why, CODED(campaign_lacks_channel, "the channel '%s' is gone"),
                       s->post);
    else if (job == TIMETABLE_UNFIT && c->follower->ended_coupon)
        (void)snprintf(
            why, sizeof why,
            CODED(coupon_kind_ended, "coupon: the kind '%s' has ended; give another one"),
            c->follower->ended_coupon);
    if (job == TIMETABLE_UNFIT)
        (void)snprintf(
            reason, sizeof reason,
            CODED_AROUND(campaign_pause_unfit, (1), "it no longer fits the cluster (%s); edit it"),
            *why ? why : c->follower->watch_error);
    if (job == TIMETABLE_DRAW)
        (void)snprintf(reason, sizeof reason,
                       CODED(campaign_pause_sponsor, "its account is gone, or may no longer run "
                                                     "campaigns ('%s'); check it, and resume it"),
                       c->sponsor + strlen(ACCOUNT_SOURCE_PREFIX));
    log_event(c->runner->g->log, LOG_LEVEL_WARN, "campaign_given_up", "campaign=%s", c->name);
    ask(c, campaigns_pause(c->runner->g->client, c->name, reason, 0), on_changed);
}

/* A new account takes a second to reach this gateway, so a missing one gets two more looks. */
static void draw_if_sponsored(struct campaign *c)
{
    if (c->state != CAMPAIGN_SCHEDULED ||
        !server_has_dismissed(c->runner->g->server, c->sponsor, c->is_sponsor_in_directory))
        draw_start(c);
    else if (c->timetable.failures < 2)
        campaign_end_job(c, ONEID_ERR_CONFLICT, "");
    else
        give_up(c, TIMETABLE_DRAW);
}

enum timetable_job campaign_next_job(const struct campaign *c, msec_t wall_ms)
{
    const struct follower *f = c->follower;
    const struct agenda *a = &c->runner->agenda;
    if (c->job != TIMETABLE_NONE || (f && (f->is_retired || !f->flow.definition)))
        return TIMETABLE_NONE;
    if (is_active(c) && f && f->ended_coupon)
        return a->now >= c->timetable.rest_ms ? TIMETABLE_UNFIT : TIMETABLE_NONE;
    if (is_active(c) && f && find_lacking(c))
        return c->n_lacking >= LACKING_MAX && a->now >= c->timetable.rest_ms ? TIMETABLE_UNFIT
                                                                             : TIMETABLE_NONE;
    if (is_active(c))
        return timetable_next(&c->timetable, a, f ? &f->flow : NULL, wall_ms);
    return c->is_unsettled && a->now >= c->timetable.rest_ms ? TIMETABLE_SETTLE : TIMETABLE_NONE;
}

void campaign_start_job(struct campaign *c, enum timetable_job job)
{
    struct oneid_client *client = c->runner->g->client;
    assert(c->job == TIMETABLE_NONE && job != TIMETABLE_NONE);
    c->job = job;
    c->runner->roster->n_jobs++;
    c->runner->roster->n_draws += job == TIMETABLE_DRAW;
    if (job == TIMETABLE_OPEN)
        ask(c, campaigns_get(client, c->name, 0), on_opened);
    else if (job == TIMETABLE_DRAW)
        draw_if_sponsored(c);
    else if (job == TIMETABLE_LIST)
        list_due(c);
    else if (job == TIMETABLE_END)
        ask(c, campaigns_finish(client, c->name, c->version, 0), on_changed);
    else if (job == TIMETABLE_SETTLE)
        count_taken(c);
    else
        give_up(c, job);
}
