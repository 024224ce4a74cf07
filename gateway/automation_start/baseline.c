/* definition ─> today ─> page ─> still not begun? ─> marks ─> begin
 *                         ^────────────────────────────┘
 *
 * The question comes after the page. If another program has begun the automation before our
 * listing, the page has newcomers. */
#include <baseline/baseline.h>

#include <base/clock.h>
#include <baseline/step_event.h>
#include <oneid/report.h>
#include <oneid/sidebar.h>
#include <base/coded.h>

#include <stdio.h>

enum {
    PAGE = 2000,
    LISTINGS_MAX = 3,
    OPEN_MAX = 512 /* half of what a client allows by default */
};

static void fail(struct baseline *b, enum oneid_code code, const char *text)
{
    if (b->code != ONEID_OK)
        return;
    b->code = code;
    (void)snprintf(b->reason, sizeof b->reason, "%.*s", (int)sizeof b->reason - 1, text);
}

static bool is_whole(struct baseline *b, const struct oneid_result *r)
{
    fail(b, oneid_result_code(r), oneid_result_text(r));
    if (oneid_result_is_partial(r))
        fail(b, ONEID_ERR_TIMEOUT, CODED(shards_silent, "not every shard answered"));
    return b->code == ONEID_OK;
}

static void start(struct baseline *b, struct oneid_call *call, oneid_cb cb)
{
    enum oneid_code code = oneid_then(call, cb, b);
    if (code == ONEID_OK)
        b->n_open++;
    else
        fail(b, code, oneid_error_text());
}

/* Each callback ends with this. */
static void end_call(struct baseline *b)
{
    if (--b->n_open > 0)
        return;
    oneid_result_free(b->page);
    buf_free(&b->expr);
    buf_free(&b->run);
    arena_close(&b->arena);
    if (b->done)
        b->done(b->ctx);
}

/* NULL: an error, or another program has done the work. */
static const struct oneid_automation *find_unmarked(struct baseline *b,
                                                    const struct oneid_result *r)
{
    const struct oneid_automations *list = oneid_result_automations(r);
    if (!is_whole(b, r))
        return NULL;
    if (list->n_automations == 1 && (!b->created || list->automations[0]->created == b->created))
        return list->automations[0]->begun && !b->left_out ? NULL : list->automations[0];
    fail(b, ONEID_ERR_NOT_FOUND, CODED(automation_dropped, "the automation was dropped"));
    return NULL;
}

static void on_begun(void *ctx, const struct oneid_result *r)
{
    fail(ctx, oneid_result_code(r), oneid_result_text(r));
    end_call(ctx);
}

static void on_page(void *ctx, const struct oneid_result *r);

static void go_on(struct baseline *b)
{
    const char *cursor = b->page ? oneid_result_cursor(b->page) : "";
    const char *expr = b->left_out ? b->left_out : (const char *)b->expr.data;
    if (*cursor || (b->may_have_missed && b->listings++ < LISTINGS_MAX))
        start(b, oneid_list(b->client, expr, cursor, PAGE, 0), on_page);
    else if (!b->left_out)
        start(b, oneid_automation_begin(b->client, b->name, b->created, 0), on_begun);
    if (!*cursor)
        b->may_have_missed = false;
}

static void mark_more(struct baseline *b);

static void end_person(struct baseline *b, const struct oneid_result *r)
{
    enum oneid_code code = oneid_result_code(r);
    if (code != ONEID_ERR_NOT_FOUND && code != ONEID_ERR_ERASED)
        fail(b, code, oneid_result_text(r));
    mark_more(b);
    end_call(b);
}

static void on_marked(void *ctx, const struct oneid_result *r)
{
    struct baseline *b = ctx;
    b->n_marked += oneid_result_code(r) == ONEID_OK;
    end_person(b, r);
}

static void mark(struct baseline *b, uint64_t person)
{
    start(b, step_event_send(b->client, &b->definition, &b->mark, person, 0, 0), on_marked);
}

static void on_run(void *ctx, const struct oneid_result *r)
{
    struct baseline *b = ctx;
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    if (s && s->n_failed_fields > 0)
        fail(b, ONEID_ERR_INVALID, s->failed_fields[0]->text);
    if (s && s->n_values == 1 && s->values[0]->value.type == ONEID_INTEGER) {
        b->mark.run = (uint32_t)s->values[0]->value.integer;
        mark(b, s->profile->one_id);
    }
    end_person(b, r);
}

/* With `once: order`, each person has a run of their own. An export could list them, but a
 * gateway's key may lack that role. */
static void mark_more(struct baseline *b)
{
    const struct oneid_members *m = oneid_result_members(b->page);
    const char *run = (const char *)b->run.data;
    while (b->code == ONEID_OK && b->n_sent < m->n_one_ids && b->n_open < OPEN_MAX) {
        const uint64_t person = m->one_ids[b->n_sent++];
        if (b->definition.once == AUTOMATION_ORDER)
            start(b, oneid_get_sidebar(b->client, NULL, person, &run, 1, 0), on_run);
        else
            mark(b, person);
    }
    if (b->n_open == 1 && b->code == ONEID_OK)
        go_on(b);
}

static void on_checked(void *ctx, const struct oneid_result *r)
{
    struct baseline *b = ctx;
    b->n_sent = 0;
    if (b->unstored || find_unmarked(b, r))
        mark_more(b);
    end_call(b);
}

static void on_page(void *ctx, const struct oneid_result *r)
{
    struct baseline *b = ctx;
    const struct oneid_totals *totals = oneid_result_totals(r);
    if (is_whole(b, r)) {
        b->may_have_missed |= totals && totals->in_flight_merges > 0;
        oneid_result_free(b->page);
        b->page = oneid_result_copy(r);
        start(b, oneid_automations(b->client, b->name, 0), on_checked);
    }
    end_call(b);
}

static uint32_t run_of(enum automation_once once, int32_t day)
{
    int year, month, mday;
    clock_date_of_day(day, &year, &month, &mday);
    return (uint32_t)((once >= AUTOMATION_YEAR ? year * 10000 : 0) +
                      (once >= AUTOMATION_MONTH ? month * 100 : 0) +
                      (once >= AUTOMATION_DAY ? mday : 0));
}

/* An empty cluster gives no row, and needs no listing. */
static void on_today(void *ctx, const struct oneid_result *r)
{
    struct baseline *b = ctx;
    const struct oneid_table *t = oneid_result_table(r);
    int32_t day = 0;
    if (is_whole(b, r) && t->n_rows > 0) {
        const struct oneid_value *today = &t->rows[0]->values[0];
        if (today->type != ONEID_TEXT || clock_parse_date(today->text.data, &day) != 0)
            fail(b, ONEID_ERR_INTERNAL,
                 CODED(no_cluster_date, "the cluster did not give its date"));
        b->mark = (struct automation_due){
            .kind = AUTOMATION_BEFORE, .run = run_of(b->definition.once, day), .begins = true};
        b->may_have_missed = true;
    }
    if (b->code == ONEID_OK)
        go_on(b);
    end_call(b);
}

/* Asks the cluster for the date, because this process may not know its time zone. */
static void on_definition(void *ctx, const struct oneid_result *r)
{
    static const struct oneid_top_query TODAY = {
        .size = sizeof TODAY, .limit = 1, .sort = "0d ago"};
    struct baseline *b = ctx;
    struct error err;
    const struct oneid_automation *stored = b->unstored ? NULL : find_unmarked(b, r);
    if (stored && step_event_parse_definition(oneid_result_automations(r), stored, &b->arena,
                                              &b->definition, &err) != ERR_OK)
        fail(b, ONEID_ERR_INVALID, err.msg);
    if (b->unstored)
        b->definition = *b->unstored;
    if ((stored || b->unstored) && b->code == ONEID_OK) {
        b->created = stored ? stored->created : 0;
        automation_compile(&b->definition, AUTOMATION_BEGINS, &b->expr);
        buf_put_u8(&b->expr, 0);
        automation_compile(&b->definition, AUTOMATION_RUN, &b->run);
        buf_put_u8(&b->run, 0);
        start(b, oneid_top(b->client, "true", &TODAY, 0), on_today);
    }
    end_call(b);
}

void baseline_then(struct baseline *b)
{
    b->n_open = 1;
    start(b, oneid_automations(b->client, b->name, 0), on_definition);
    end_call(b);
}

void baseline_wait(struct baseline *b)
{
    baseline_then(b);
    while (b->n_open > 0)
        (void)oneid_poll(b->client, -1);
}
