/* A review writes a condition for each automation, and counts it. Without `keep`, that is all, and
 * a baseline marks those people. With `keep`, the condition selects only candidates:
 *
 *     page ─> each person's statement ─> if her level changes, her values ─> her mark */
#include <baseline/thresholds.h>

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/coded.h>
#include <base/wide.h>
#include <baseline/baseline.h>
#include <baseline/step_event.h>
#include <cluster/schema_change.h>
#include <formats/value.h>
#include <oneid/sidebar.h>
#include <review/review.h>

#include <stdlib.h>

/* Unless it leaves people out, it reads about SAMPLE_SIZE of the candidates. */
enum { PAGE = 2000, VISITS_AT_ONCE = 64, SAMPLE_SIZE = 5000, BUCKETS = 10000 };

struct visit {
    struct thresholds *t;
    uint64_t person;
    uint32_t old_rank, new_rank; /* by her spend alone, in the schema in force and in the new one */
};

struct thresholds_work {
    struct arena arena;
    struct review review;
    struct baseline baseline;
    const struct schema *was, *now;
    const struct review_entrants *at; /* the automation at hand */
    struct buf expr, run;             /* its candidates, and AUTOMATION_RUN; each with a NUL */
    uint64_t buckets, people;         /* those of the sample, and its entrants */
    struct oneid_result *page;
    size_t n_sent, n_open; /* people of the page, and calls */
    struct visit visits[VISITS_AT_ONCE];
};

/* --- calls --- */

static void fail(struct thresholds *t, enum oneid_code code, const char *text)
{
    if (t->code != ONEID_OK || code == ONEID_OK)
        return;
    t->code = code;
    (void)snprintf(t->reason, sizeof t->reason, "%.*s", (int)sizeof t->reason - 1, text);
}

static void start(struct thresholds *t, struct oneid_call *call, oneid_cb cb, void *ctx)
{
    const enum oneid_code code = oneid_then(call, cb, ctx);
    t->work->n_open += code == ONEID_OK;
    fail(t, code, oneid_error_text());
}

static void note_failure(struct thresholds *t)
{
    char note[2 * sizeof t->reason];
    (void)snprintf(note, sizeof note,
                   CODED_AROUND(entrants_unknown, (1),
                                "The people who would enter automations cannot be counted: %s"),
                   t->reason);
    schema_preview_add_note(t->preview, note);
    (void)snprintf(t->preview->uncounted, sizeof t->preview->uncounted, "%s", t->reason);
}

/* Each callback ends with this. */
static void end_call(struct thresholds *t)
{
    struct thresholds_work *w = t->work;
    if (--w->n_open > 0)
        return;
    if (t->code != ONEID_OK)
        note_failure(t);
    oneid_result_free(w->page);
    buf_free(&w->expr);
    buf_free(&w->run);
    arena_close(&w->arena);
    free(w);
    t->work = NULL;
    if (t->done)
        t->done(t->ctx);
}

/* --- one person --- */

static struct level_lot lot_of(struct oneid_date last, int64_t amount)
{
    return (struct level_lot){clock_day_of_date(last.year, last.month, last.day), amount};
}

struct level_counter thresholds_counter_of(const struct oneid_account *a, struct level_lot *lots)
{
    struct level_counter c = {.lots = lots};
    wide_t lasting = a->balance;
    for (size_t i = 0; i < a->n_entries; i++) {
        if (a->entries[i]->is_expiry)
            lots[c.n_lots++] =
                lot_of(a->entries[i]->date, wide_bounded(-(wide_t)a->entries[i]->amount));
    }
    for (size_t i = 0; i < a->n_lots; i++) {
        lots[c.n_lots++] = lot_of(a->lots[i]->last_day, a->lots[i]->amount);
        lasting -= a->lots[i]->amount;
    }
    c.lasting = wide_bounded(lasting);
    return c;
}

static uint32_t rank_by_spend(const struct schema *s, const struct oneid_statement *statement)
{
    struct level_basis basis = {0};
    struct level_course course = {0};
    struct level_lot *lots = NULL;
    for (size_t i = 0; s->level_by && !lots && i < statement->n_accounts; i++) {
        const struct oneid_account *a = statement->accounts[i];
        if (strcmp(a->counter, s->level_by->name) != 0)
            continue;
        lots = zalloc_or_abort((a->n_entries + a->n_lots + 1) * sizeof *lots);
        basis.by = thresholds_counter_of(a, lots);
    }
    if (s->level_by)
        levels_course(s, &basis, clock_day_of_ms(clock_wall_ms()), &course);
    free(lots);
    return course.terms[0].rank;
}

static struct bytes name_of(const struct schema *s, uint32_t rank)
{
    return bytes_of_str(rank ? s->levels[rank - 1].name : "none");
}

static void visit_next(struct visit *v);

/* False also for a person who was erased meanwhile. */
static bool is_usable(struct thresholds *t, const struct oneid_result *r)
{
    const enum oneid_code code = oneid_result_code(r);
    if (code != ONEID_ERR_NOT_FOUND && code != ONEID_ERR_ERASED)
        fail(t, code, oneid_result_text(r));
    return code == ONEID_OK && t->code == ONEID_OK;
}

static void on_marked(void *ctx, const struct oneid_result *r)
{
    struct visit *v = ctx;
    (void)is_usable(v->t, r);
    visit_next(v);
    end_call(v->t);
}

/* A level above that of her spend was given or paid, and stays. */
static bool enters(const struct visit *v, const struct oneid_sidebar *s)
{
    const struct thresholds_work *w = v->t->work;
    if (s->n_failed_fields > 0)
        fail(v->t, ONEID_ERR_INVALID, s->failed_fields[0]->text);
    if (s->n_values != 2 || s->values[0]->value.type != ONEID_INTEGER)
        return false;
    const struct bytes level = bytes_of_str_of(s->values[1]->value.text);
    return levels_rank_of_name(w->was, level) <= v->old_rank ||
           levels_rank_of_name(w->now, level) < v->new_rank;
}

static void on_values(void *ctx, const struct oneid_result *r)
{
    struct visit *v = ctx;
    struct thresholds *t = v->t;
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    const bool is_entrant = is_usable(t, r) && enters(v, s);
    t->work->people += is_entrant;
    if (is_entrant && t->leaves_out) {
        const struct automation_due mark = {.kind = AUTOMATION_BEFORE,
                                            .run = (uint32_t)s->values[0]->value.integer,
                                            .begins = true};
        start(t, step_event_send(t->client, &t->work->at->definition, &mark, v->person, 0, 0),
              on_marked, v);
    } else {
        visit_next(v);
    }
    end_call(t);
}

static void ask_values(struct visit *v)
{
    const struct thresholds_work *w = v->t->work;
    const char *matches = w->at->at_level[v->new_rank];
    const size_t size = strlen(matches) + w->run.len + sizeof "(case : )";
    char *run = zalloc_or_abort(size);
    (void)snprintf(run, size, "(case %s: %s)", matches, (const char *)w->run.data);
    const char *fields[] = {run, w->was->level_by ? "(case true: level)" : "(case true: \"none\")"};
    start(v->t, oneid_get_sidebar(v->t->client, NULL, v->person, fields, 2, 0), on_values, v);
    free(run);
}

static void on_statement(void *ctx, const struct oneid_result *r)
{
    struct visit *v = ctx;
    const struct thresholds_work *w = v->t->work;
    bool moves = is_usable(v->t, r);
    if (moves) {
        v->old_rank = rank_by_spend(w->was, oneid_result_statement(r));
        v->new_rank = rank_by_spend(w->now, oneid_result_statement(r));
        moves = !bytes_equal(name_of(w->was, v->old_rank), name_of(w->now, v->new_rank));
    }
    (moves ? ask_values : visit_next)(v);
    end_call(v->t);
}

/* --- one automation --- */

static void next_automation(struct thresholds *t);
static void on_page(void *ctx, const struct oneid_result *r);

static void ask_page(struct thresholds *t, const char *cursor)
{
    start(t, oneid_list(t->client, (const char *)t->work->expr.data, cursor, PAGE, 0), on_page, t);
}

static void end_automation(struct thresholds *t, uint64_t people, bool is_approximate)
{
    if (people > 0 || is_approximate)
        schema_preview_add_entrants(t->preview, t->work->at->automation, people, is_approximate,
                                    t->leaves_out);
    t->work->at++;
    next_automation(t);
}

/* The last open call of a page goes on to the next page. */
static void end_page(struct thresholds *t)
{
    struct thresholds_work *w = t->work;
    if (w->n_open > 1 || t->code != ONEID_OK)
        return;
    if (*oneid_result_cursor(w->page))
        ask_page(t, oneid_result_cursor(w->page));
    else
        end_automation(t, w->people * BUCKETS / w->buckets, w->buckets < BUCKETS);
}

static void visit_next(struct visit *v)
{
    struct thresholds_work *w = v->t->work;
    const struct oneid_members *m = oneid_result_members(w->page);
    if (v->t->code != ONEID_OK || w->n_sent == m->n_one_ids) {
        end_page(v->t);
        return;
    }
    v->person = m->one_ids[w->n_sent++];
    start(v->t, oneid_points(v->t->client, NULL, v->person, 0), on_statement, v);
}

static void on_page(void *ctx, const struct oneid_result *r)
{
    struct thresholds *t = ctx;
    struct thresholds_work *w = t->work;
    fail(t, oneid_result_code(r), oneid_result_text(r));
    if (oneid_result_is_partial(r))
        fail(t, ONEID_ERR_TIMEOUT, CODED(shards_silent, "not every shard answered"));
    if (t->code == ONEID_OK) {
        oneid_result_free(w->page);
        w->page = oneid_result_copy(r);
        w->n_sent = 0;
        const size_t n = oneid_result_members(r)->n_one_ids;
        for (size_t i = 0; i == 0 || (i < n && i < VISITS_AT_ONCE); i++) {
            w->visits[i].t = t;
            visit_next(&w->visits[i]);
        }
    }
    end_call(t);
}

static void visit_candidates(struct thresholds *t)
{
    struct thresholds_work *w = t->work;
    char sample[96];
    w->people = 0;
    w->buckets = t->leaves_out || w->at->people <= SAMPLE_SIZE
                     ? BUCKETS
                     : (uint64_t)BUCKETS * SAMPLE_SIZE / (w->at->people + 1) + 1;
    (void)snprintf(sample, sizeof sample,
                   " and bucket(\"levels/1\") * 100 + bucket(\"levels/2\") < %u",
                   (unsigned)w->buckets);
    buf_reset(&w->expr);
    buf_put(&w->expr, w->at->expr, strlen(w->at->expr));
    buf_put(&w->expr, sample, strlen(sample) + 1);
    buf_reset(&w->run);
    automation_compile(&w->at->definition, AUTOMATION_RUN, &w->run);
    buf_put_u8(&w->run, 0);
    ask_page(t, "");
}

static void on_baseline(void *ctx)
{
    struct thresholds *t = ctx;
    fail(t, t->work->baseline.code, t->work->baseline.reason);
    if (t->code == ONEID_OK)
        end_automation(t, t->work->at->people, false);
    end_call(t);
}

static void next_automation(struct thresholds *t)
{
    struct thresholds_work *w = t->work;
    if (w->at == w->review.entrants + w->review.n_entrants)
        return;
    if (w->at->people > 0 && new_levels_are_kept(w->now)) {
        visit_candidates(t);
    } else if (w->at->people > 0 && t->leaves_out) {
        w->n_open++;
        w->baseline = (struct baseline){.client = t->client,
                                        .name = w->at->automation,
                                        .left_out = w->at->expr,
                                        .done = on_baseline,
                                        .ctx = t};
        baseline_then(&w->baseline);
    } else {
        end_automation(t, w->at->people, false);
    }
}

/* --- the review --- */

static void on_review(void *ctx, const struct oneid_result *r)
{
    struct thresholds *t = ctx;
    struct review *review = &t->work->review;
    review_take(review, r);
    if (review->code != ONEID_OK)
        fail(t, review->code, review->error);
    else if (review_is_over(review))
        next_automation(t);
    else
        start(t, review_ask(review, t->client), on_review, t);
    end_call(t);
}

/* With a new trait, everybody begins at 0. */
static bool may_move_people(const struct schema *was, const struct schema *now)
{
    return now->level_by && schema_trait_by_id(was, now->level_by->id) &&
           !schema_has_same_levels(was, now);
}

static const char *text_of(const struct schema_version *v, struct arena *arena)
{
    const struct bytes text = schema_version_text(v);
    char *copy = arena_must(arena, text.len + 1);
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    return copy;
}

bool thresholds_start(struct thresholds *t)
{
    const struct schema_preview *p = t->preview;
    struct thresholds_work *w = t->work = zalloc_or_abort(sizeof *w);
    w->n_open = 1;
    w->was = schema_version_schema(p->from);
    w->now = schema_version_schema(p->to);
    w->at = w->review.entrants;
    if (p->is_guarded && p->n_refused == 0 && may_move_people(w->was, w->now)) {
        const struct review_change change = {.kind = REVIEW_LEVELS,
                                             .name = "",
                                             .text = text_of(p->to, &w->arena),
                                             .replaces = p->from->number,
                                             .is_dry_run = !t->leaves_out,
                                             .leaves_out = t->leaves_out};
        review_start_edit(&w->review, &w->arena, &change);
        start(t, review_ask(&w->review, t->client), on_review, t);
    }
    const bool goes_on = w->n_open > 1;
    t->done = goes_on ? t->done : NULL;
    end_call(t);
    return goes_on;
}

enum error_code thresholds_refuse_entrants(const struct schema_preview *p, struct error *err)
{
    struct reader r = reader_of(buf_bytes(&p->entrants));
    char name[AUTOMATION_NAME_MAX + 1];
    if (*p->uncounted)
        return error_set(err, ERR_CONFLICT, REVIEW_UNCOUNTED, p->uncounted);
    if (reader_left(&r) == 0)
        return ERR_OK;
    const struct bytes first = reader_bytes(&r);
    (void)snprintf(name, sizeof name, "%.*s", (int)first.len, (const char *)first.data);
    return error_set(err, ERR_CONFLICT, REVIEW_NEEDS_CHOICE, name);
}

void thresholds_wait(struct thresholds *t)
{
    (void)thresholds_start(t);
    while (t->work)
        (void)oneid_poll(t->client, -1);
}
