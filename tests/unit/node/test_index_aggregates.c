/* Random measures over random rows, against a plain list of the rows. */
#include "aggregate.h"
#include "kept_chunk.h"
#include "kept_list.h"
#include "watch_rig.h"

#include <base/wide.h>
#include <effort.h>

#include <sched.h>

static const char YAML[] =
    "cluster: test\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"
    "traits: [{name: points, type: counter}]\n"
    "events:\n"
    "  order: {fields: {shop: enum, sku: enum, amount: number, qty: number},\n"
    "          metrics: [count, sum(amount), sum(qty)], keep_days: 100, history_days: 70}\n";

enum { SHOP, SKU, AMOUNT, QTY, FIELDS };
enum {
    PEOPLE = 24,
    ROWS_MAX = 400,
    KEEP_DAYS = 100,
    HISTORY_DAYS = 70,
    QUESTIONS = 32,
    DAY = 86400
};
enum { VALUES = 90, WHERES_MAX = 2, NONE = -1 };

/* `count` equal events. */
struct row {
    int32_t day, count;
    int64_t second; /* 0: bulk */
    bool has[FIELDS];
    int64_t at[FIELDS]; /* a value, or the number of each event */
};

struct person {
    one_id id;
    struct row rows[ROWS_MAX];
    size_t n;
};

struct question {
    struct measure m;
    struct measure at; /* of `m` */
    const struct measure *operand;
    struct expr_where wheres[WHERES_MAX];
    struct bytes values[WHERES_MAX][2];
};

struct world {
    struct rig *rig;
    const struct schema_event *event;
    struct rng rng;
    int32_t today;
    one_id next_id;
    bool keeps_all;
    bool is_extreme; /* numbers overflow, and corrections come before their events */
    struct person people[PEOPLE];
    struct question questions[QUESTIONS];
    char texts[VALUES][8];
    struct values values;
    unsigned n_present[FOLD_LAST_VALUE + 1];
};

static int setup(void **state)
{
    struct rig *r = *state = calloc(1, sizeof *r);
    if (!r || cluster_config_parse("test.yml", bytes_of_str(YAML), &r->config, &r->err))
        return -1;
    r->schema = &r->config->schema;
    rig_renew(r);
    return 0;
}

static uint32_t below(struct world *w, uint32_t n)
{
    return (uint32_t)rng_below(&w->rng, n);
}

static struct moment moment_in(const struct world *w, const struct question *q)
{
    return (struct moment){q->at.day.day + (q->at.day.is_relative ? w->today : 0), w->today,
                           (int64_t)w->today * DAY + DAY / 2};
}

/* --- the model --- */

static bool meets(const struct world *w, const struct expr_where *c, const struct row *r)
{
    size_t f = (size_t)(c->field - w->event->fields);
    bool is_in = f >= AMOUNT && c->lo <= r->at[f] && r->at[f] <= c->hi;
    for (size_t i = 0; r->has[f] && i < c->n_values; i++)
        is_in |= bytes_equal(c->values[i], bytes_of_str(w->texts[r->at[f]]));
    return r->has[f] && is_in != c->negate;
}

static bool takes(const struct world *w, const struct measure_events *e,
                  const struct period_span *span, const struct row *r)
{
    bool is_taken = span->day_from <= r->day && r->day <= span->day_to &&
                    span->second_from <= r->second && r->second <= span->second_to &&
                    (r->second != 0 || !e->needs_history) &&
                    (!e->field || r->has[e->field - w->event->fields]);
    for (size_t i = 0; i < e->n_wheres; i++)
        is_taken = is_taken && meets(w, &e->wheres[i], r);
    return is_taken;
}

static int64_t key_of(const struct world *w, const struct measure_events *e, const struct row *r)
{
    return e->field ? r->at[e->field - w->event->fields] : r->day;
}

static wide_t weight_of(const struct world *w, const struct schema_field *f, const struct row *r)
{
    size_t place = f ? (size_t)(f - w->event->fields) : 0;
    return !f ? r->count : r->has[place] ? (wide_t)r->at[place] * r->count : 0;
}

static bool beats(const struct world *w, enum events_fold fold, int64_t key, int64_t best,
                  wide_t lead)
{
    if (fold == FOLD_TOP)
        return lead > 0 || (lead == 0 && strcmp(w->texts[key], w->texts[best]) < 0);
    return fold == FOLD_MIN || fold == FOLD_FIRST ? key < best : key > best;
}

/* Negative if `a` comes before `b`. */
static int order_of(const struct world *w, const struct measure_events *e, const struct row *a,
                    const struct row *b)
{
    const int64_t x = key_of(w, e, a), y = key_of(w, e, b);
    int64_t later = a->day - b->day;
    if (later == 0 && a->day > w->today - HISTORY_DAYS)
        later = a->second - b->second;
    if (later != 0 && e->fold != FOLD_MEDIAN)
        return (later > 0) == (e->fold == FOLD_FIRST_VALUE) ? 1 : -1;
    return measure_picks_number(e) ? (x > y) - (x < y) : strcmp(w->texts[x], w->texts[y]);
}

static bool rank_rows(const struct world *w, const struct measure_events *e,
                      const struct row **rows, size_t n, int64_t *out)
{
    int64_t keys[ROWS_MAX], ranks[ROWS_MAX], events = 0;
    size_t n_keys = 0;
    while (n > 0) {
        const struct row *least = rows[0];
        int64_t count = 0;
        for (size_t i = 0; i < n; i++)
            least = order_of(w, e, rows[i], least) < 0 ? rows[i] : least;
        for (size_t i = n; i-- > 0;) {
            if (order_of(w, e, rows[i], least) == 0) {
                count += rows[i]->count;
                rows[i] = rows[--n];
            }
        }
        keys[n_keys] = key_of(w, e, least);
        ranks[n_keys++] = events += count > 0 ? count : 0;
    }
    while (n_keys > 0 && 2 * ranks[n_keys - 1] >= (e->fold == FOLD_MEDIAN ? events : 1))
        *out = keys[--n_keys];
    return events > 0;
}

static bool fold_rows(const struct world *w, const struct measure_events *e,
                      const struct period_span *span, const struct person *p, int64_t *out)
{
    const struct row *rows[ROWS_MAX];
    wide_t total = 0, best_weight = 0;
    int64_t n_keys = 0;
    size_t n = 0;
    for (const struct row *r = p->rows; r < p->rows + p->n; r++) {
        if (takes(w, e, span, r)) {
            rows[n++] = r;
            total += weight_of(w, e->fold == FOLD_SUM ? e->field : NULL, r);
        }
    }
    *out = wide_bounded(total);
    if (e->fold == FOLD_COUNT || e->fold == FOLD_SUM)
        return true;
    if (fold_is_ranked(e->fold))
        return rank_rows(w, e, rows, n, out);
    while (n > 0) {
        int64_t key = key_of(w, e, rows[0]), count = 0;
        wide_t weight = 0;
        for (size_t i = n; i-- > 0;) {
            if (key_of(w, e, rows[i]) != key)
                continue;
            count += rows[i]->count;
            weight += weight_of(w, e->by, rows[i]);
            rows[i] = rows[--n];
        }
        if (count > 0 && (n_keys++ == 0 || beats(w, e->fold, key, *out, weight - best_weight))) {
            *out = key;
            best_weight = weight;
        }
    }
    if (e->fold == FOLD_DAYS || e->fold == FOLD_DISTINCT)
        *out = n_keys;
    return n_keys > 0 || e->fold == FOLD_DAYS || e->fold == FOLD_DISTINCT;
}

static bool over_all_time(const struct world *w, const struct person *p, enum events_fold fold,
                          const struct schema_field *field, int64_t *out)
{
    const struct period_span all = {INT64_MIN, INT64_MAX, INT64_MIN, INT64_MAX};
    return fold_rows(w, &(struct measure_events){.fold = fold, .field = field}, &all, p, out);
}

static bool expected(const struct world *w, const struct question *q, const struct person *p,
                     int64_t *out)
{
    const struct measure_events *e = &q->m.events;
    const struct moment moment = moment_in(w, q);
    struct period_span span;
    int64_t last;
    assert_int_equal(
        period_resolve(&e->period, w->event, e->needs_history, &moment, 1, &span, NULL), ERR_OK);
    if (!fold_rows(w, e, &span, p, out))
        return false;
    if (e->period.kind == PERIOD_EVER && e->fold == FOLD_LAST && *out <= w->today - KEEP_DAYS &&
        over_all_time(w, p, FOLD_LAST, NULL, &last) && last != *out)
        return over_all_time(w, p, FOLD_FIRST, NULL, out);
    return true;
}

/* --- changes --- */

static void put_columns(struct world *w, const struct person *p)
{
    struct index_op op = {.member = p->id, .name = w->event->id};
    for (int i = 0; i < 2; i++) {
        op.kind = i ? INDEX_LAST : INDEX_FIRST;
        op.on = over_all_time(w, p, i ? FOLD_LAST : FOLD_FIRST, NULL, &op.number);
        index_apply(w->rig->ix, &op);
    }
    op.kind = INDEX_TOTAL;
    for (int f = SKU; f < FIELDS; f++) {
        const struct schema_field *field = f >= AMOUNT ? &w->event->fields[f] : NULL;
        op.field = field ? field->id : 0;
        (void)over_all_time(w, p, field ? FOLD_SUM : FOLD_COUNT, field, &op.number);
        index_apply(w->rig->ix, &op);
    }
}

static void put_row(struct world *w, const struct person *p, const struct row *r)
{
    struct index_event e = {.day = r->day, .count = r->count, .second = r->second};
    for (size_t f = 0; f < FIELDS; f++) {
        e.fields[f].present = r->has[f];
        if (f >= AMOUNT)
            e.fields[f].sum = r->at[f] * r->count;
        else
            e.fields[f].text = bytes_of_str(w->texts[r->at[f]]);
    }
    index_apply(w->rig->ix,
                &(struct index_op){
                    .kind = INDEX_EVENT, .member = p->id, .name = w->event->id, .event = &e});
}

static int64_t some_number(struct world *w)
{
    int64_t n = ((int64_t)below(w, 12) - 2) * DECIMAL_ONE;
    return below(w, 300) == 0 ? n + 1 : below(w, 100) == 0 ? n * 100000 : n;
}

static struct row some_row(struct world *w)
{
    struct row r = {.day = w->today + 1 - (int32_t)below(w, below(w, 2) ? 4 : KEEP_DAYS + 5)};
    r.count = below(w, 8) ? 1 : below(w, 20) ? 2 : 200;
    r.second = below(w, 8) ? (int64_t)r.day * DAY + (int64_t)below(w, 24) * 3600 : 0;
    r.at[SHOP] = below(w, 4);
    r.at[SKU] = below(w, below(w, 2) ? 4 : VALUES);
    r.at[AMOUNT] = some_number(w);
    r.at[QTY] = some_number(w);
    for (size_t f = 0; f < FIELDS; f++)
        r.has[f] = below(w, 8) != 0;
    if (w->is_extreme && below(w, 6) == 0) {
        r.count = below(w, 2) ? 1 : -1;
        r.at[AMOUNT] = below(w, 2) ? r.at[AMOUNT] : below(w, 2) ? INT64_MAX : -INT64_MAX;
    }
    return r;
}

static void change_a_person(struct world *w)
{
    struct person *p = &w->people[below(w, 1 + below(w, PEOPLE))];
    struct row r = some_row(w);
    if (p->n == ROWS_MAX || (p->n > 0 && below(w, 4) == 0)) {
        struct row *old = &p->rows[below(w, (uint32_t)p->n)];
        r = *old;
        r.count = -r.count;
        *old = p->rows[--p->n];
    } else {
        p->rows[p->n++] = r;
    }
    put_row(w, p, &r);
}

/* The new member may get the position of the old one, whose rows may lie in a file. */
static void replace_a_person(struct world *w)
{
    struct person *p = &w->people[below(w, PEOPLE)];
    uint32_t cursor = 0;
    rig_remove(w->rig, p->id);
    while (index_scrub(w->rig->ix, &cursor, false) != INDEX_SCRUB_DONE)
        ;
    p->id = ++w->next_id;
    p->n = 0;
    rig_add(w->rig, p->id);
}

static void pass_days(struct world *w, int32_t days)
{
    w->today += days;
    index_expire(w->rig->ix, w->today);
    index_set_today(w->rig->ix, w->today);
}

/* --- questions --- */

static void make_where(struct world *w, struct question *q)
{
    struct measure_events *e = &q->m.events;
    struct bytes *values = q->values[e->n_wheres];
    struct expr_where *c = &q->wheres[e->n_wheres++];
    uint32_t f = below(w, FIELDS);
    *c = (struct expr_where){.field = &w->event->fields[f], .negate = below(w, 3) == 0};
    if (f >= AMOUNT) {
        c->lo = below(w, 3) ? some_number(w) : INT64_MIN;
        c->hi = below(w, 3) && c->lo != INT64_MIN ? c->lo + (int64_t)below(w, 5) * DECIMAL_ONE
                                                  : INT64_MAX;
        e->needs_history = true;
        return;
    }
    c->values = values;
    c->n_values = 1 + below(w, 2);
    values[0] = bytes_of_str(w->texts[below(w, 2)]);
    values[1] = bytes_of_str(w->texts[2 + below(w, 8)]);
}

static struct period some_period(struct world *w)
{
    const int32_t back = (int32_t)below(w, below(w, 2) ? 5 : HISTORY_DAYS - 20);
    struct period p = {.kind = PERIOD_DAYS, .from = {true, -back}, .to = {true, 0}};
    switch (below(w, 8)) {
    case 0:
        return (struct period){.kind = PERIOD_KEPT};
    case 1:
        return (struct period){.kind = PERIOD_MONTH};
    case 2:
        return (struct period){
            .kind = PERIOD_SECONDS, .back = 30 * 3600, .back_to = below(w, 2) * 3600};
    case 3:
        p.from = (struct period_day){false, w->today - back};
        p.to = (struct period_day){false, w->today + 5};
        return p;
    case 4:
        p.to.day = -back / 2;
        return p;
    default:
        return p;
    }
}

/* A clamped total cannot be taken back to a past moment, and a debt has no first day. */
static void make_question(struct world *w, struct question *q)
{
    struct measure_events *e = &q->m.events;
    *q = (struct question){.m.kind = MEASURE_EVENTS, .operand = &q->m};
    q->at = (struct measure){
        .kind = MEASURE_AT, .operands = &q->operand, .n_operands = 1, .day.is_relative = true};
    *e = (struct measure_events){.event = w->event, .wheres = q->wheres, .period = some_period(w)};
    e->fold = (enum events_fold)below(w, FOLD_LAST_VALUE + 1);
    if (e->fold == FOLD_SUM || e->fold == FOLD_MIN || e->fold == FOLD_MAX || e->fold == FOLD_MEDIAN)
        e->field = &w->event->fields[AMOUNT + (below(w, 4) == 0)];
    if (e->fold == FOLD_DISTINCT || e->fold == FOLD_TOP)
        e->field = &w->event->fields[below(w, 2)];
    if (fold_is_end_value(e->fold))
        e->field = &w->event->fields[below(w, FIELDS)];
    if (e->fold == FOLD_TOP && below(w, 3))
        e->by = &w->event->fields[AMOUNT];
    if (e->period.kind != PERIOD_SECONDS && below(w, 3) == 0)
        q->at.day = below(w, 2) ? (struct period_day){true, -(int32_t)below(w, 20)}
                                : (struct period_day){false, w->today - (int32_t)below(w, 2)};
    if ((e->fold <= FOLD_SUM || e->fold == FOLD_FIRST || e->fold == FOLD_LAST) && !w->is_extreme &&
        below(w, 4) == 0) {
        e->period = (struct period){.kind = PERIOD_EVER};
        if (q->at.day.is_relative && below(w, 4))
            q->at.day.day = -(int32_t)below(w, KEEP_DAYS);
        return;
    }
    e->needs_history = measure_picks_number(e) || e->period.kind == PERIOD_SECONDS;
    while (e->n_wheres < WHERES_MAX && below(w, 5) < 2)
        make_where(w, q);
}

static void assert_value(struct world *w, const struct question *q, const struct aggregate *a,
                         const struct person *p, bool is_present, int64_t value)
{
    int64_t wanted;
    assert_int_equal(is_present, expected(w, q, p, &wanted));
    if (!is_present)
        return;
    w->n_present[q->m.events.fold] += value != 0;
    if (aggregate_texts(a))
        assert_true(bytes_equal(joined_text(aggregate_texts(a), (uint32_t)value),
                                bytes_of_str(w->texts[wanted])));
    else
        assert_int_equal(value, wanted);
}

static void check_chunk(struct world *w, const struct question *q, struct aggregate *a,
                        uint32_t chunk)
{
    const struct core *c = &w->rig->ix->core;
    _Alignas(64) uint64_t among[CHUNK_WORDS] = {0};
    uint32_t ordinals[PEOPLE];
    struct run run;
    if (below(w, 3) == 0)
        memcpy(among, c->ids.chunks[chunk].live, sizeof among);
    for (size_t i = 0; i < PEOPLE; i++) {
        assert_true(ids_find(&c->ids, w->people[i].id, &ordinals[i]));
        if (chunk_of(ordinals[i]) == chunk && below(w, 4))
            bit_set(among, low_of(ordinals[i]));
    }
    assert_int_equal(run_init(&run, c, &(struct index_query){0}, NULL, 0, NULL), ERR_OK);
    aggregate_chunk(&run, a, chunk, among, &w->values);
    run_close(&run);
    for (size_t i = 0; i < PEOPLE; i++) {
        uint32_t low = low_of(ordinals[i]);
        if (chunk_of(ordinals[i]) == chunk && bit_get(among, low))
            assert_value(w, q, a, &w->people[i], bit_get(w->values.present, low),
                         w->values.at[low]);
    }
}

static void check_question(struct world *w, struct question *q)
{
    const struct core *c = &w->rig->ix->core;
    const struct moment moment = moment_in(w, q);
    struct aggregate *a, *again;
    enum error_code code =
        aggregate_compile(c, (struct table_versions){0}, &q->m, &moment, &w->rig->arena, &a, NULL);
    if (code == ERR_INVALID && !(q->m.events.period.from.is_relative && q->at.day.is_relative))
        return; /* its dates have expired */
    assert_int_equal(code, ERR_OK);
    assert_int_equal(aggregate_compile(c, (struct table_versions){0}, &q->m, &moment,
                                       &w->rig->arena, &again, NULL),
                     ERR_OK);
    assert_true(aggregate_equal(a, again));
    if (w->keeps_all && q->m.events.period.kind != PERIOD_SECONDS &&
        !fold_is_ranked(q->m.events.fold))
        assert_int_equal(aggregate_cost(a), COST_COLUMN);
    for (uint32_t chunk = 0; chunk < c->ids.n_chunks; chunk++) {
        if (below(w, 2))
            check_chunk(w, q, a, chunk);
    }
    for (const struct person *p = w->people; p < w->people + PEOPLE; p += 1 + below(w, 3)) {
        uint32_t ordinal;
        int64_t value;
        assert_true(ids_find(&c->ids, p->id, &ordinal));
        bool is_present = aggregate_member(again, ordinal, &value, &(uint64_t){0});
        assert_value(w, q, again, p, is_present, value);
    }
}

/* --- the game --- */

/* The people lie on both sides of the border between two chunks. */
static struct world *open_world(struct rig *r, unsigned seed)
{
    struct world *w = memset(aligned_alloc(64, sizeof *w), 0, sizeof *w);
    w->rig = r;
    w->event = &r->schema->events[0];
    w->rng = rng_of_seed(seed);
    w->is_extreme = seed % 2 == 0;
    w->keeps_all = seed % 3 != 0;
    for (int i = 0; i < VALUES; i++)
        (void)snprintf(w->texts[i], sizeof *w->texts, "v%d", i);
    rig_renew(r);
    pass_days(w, RIG_TODAY);
    while (w->next_id < CHUNK_SIZE + PEOPLE)
        rig_add(r, ++w->next_id);
    for (one_id i = 0; i < PEOPLE; i++)
        w->people[i].id = i % 2 ? CHUNK_SIZE + i : CHUNK_SIZE - i * 100;
    for (size_t i = 0; i < QUESTIONS; i++)
        make_question(w, &w->questions[i]);
    return w;
}

static void keep_questions(struct world *w)
{
    struct index_definition definitions[QUESTIONS];
    for (size_t i = 0; i < QUESTIONS; i++)
        definitions[i] = (struct index_definition){.measure = &w->questions[i].at};
    index_keep(w->rig->ix, definitions, w->keeps_all ? QUESTIONS : QUESTIONS / 2);
}

static void restart(struct world *w, const char *path)
{
    rig_renew(w->rig);
    keep_questions(w);
    rig_publish(w->rig);
    assert_int_equal(index_load(w->rig->ix, path, 1, 2, 0, NULL), ERR_OK);
}

static void play_round(struct world *w, const char *path)
{
    struct rig *r = w->rig;
    if (below(w, 4) == 0)
        pass_days(w, below(w, 4) ? 1 : (int32_t)below(w, 40));
    if (below(w, 6) == 0)
        replace_a_person(w);
    for (uint32_t n = below(w, 2) ? below(w, 8) : 150; n > 0; n--)
        change_a_person(w);
    for (size_t i = 0; i < PEOPLE; i++)
        put_columns(w, &w->people[i]);
    for (int n = 0; n < 2; n++)
        make_question(w, &w->questions[below(w, QUESTIONS)]);
    keep_questions(w);
    rig_publish(r);
    if (below(w, 6) == 0) {
        assert_int_equal(index_save(r->ix, path, 1, 2, 0, NULL), ERR_OK);
        if (below(w, 8) == 0)
            restart(w, path);
    }
    r->ix->core.kept_bytes_max = w->keeps_all ? 1 << 30 : 1 << 20;
    kept_serve_watches(&r->ix->core, w->next_id % 2); /* then top() keeps leaders */
    for (size_t i = 0; i < QUESTIONS; i += 1 + below(w, 2))
        check_question(w, &w->questions[i]);
    arena_reset(&r->arena);
}

static void test_aggregates_agree_with_the_rows(void **state)
{
    unsigned n_present[FOLD_LAST_VALUE + 1] = {0};
    for (unsigned seed = 1; seed <= effort(4); seed++) {
        struct world *w = open_world(*state, seed);
        char *dir = tempdir_make();
        print_message("seed %u\n", seed);
        for (int round = 0; round < 30; round++)
            play_round(w, tempdir_path(dir, "index"));
        for (size_t i = 0; i <= FOLD_LAST_VALUE; i++)
            n_present[i] += w->n_present[i];
        tempdir_remove(dir);
        free(w);
    }
    for (size_t i = 0; i <= FOLD_LAST_VALUE; i++)
        assert_true(n_present[i] > 100);
}

/* --- long runs of rows --- */

static void check_selection(const struct kernels *k, struct rng *rng, uint8_t width)
{
    enum { N = 300, LAST = 700 };
    uint8_t numbers[1 + N * 4];
    uint64_t words[CHUNK_WORDS];
    uint16_t wanted[N], found[N];
    const uint32_t n = (uint32_t)rng_below(rng, N), last = (uint32_t)rng_below(rng, LAST);
    uint32_t n_wanted = 0;
    for (size_t w = 0; w < CHUNK_WORDS; w++)
        words[w] = rng_below(rng, UINT64_MAX);
    for (uint16_t i = 0; i < n; i++) {
        uint32_t v = (uint32_t)rng_below(rng, i % 9 && width > 1 ? LAST : UINT64_C(1) << 8 * width);
        memcpy(numbers + 1 + (size_t)i * width, &v, width);
        if (bit_get(words, v < last ? v : last))
            wanted[n_wanted++] = i;
    }
    assert_int_equal(k->select_numbers(numbers + 1, width, n, last, words, found), n_wanted);
    assert_memory_equal(found, wanted, n_wanted * sizeof *found);
}

static void check_finding(const struct kernels *k, struct rng *rng)
{
    enum { N = 300 };
    uint16_t positions[N], wanted[N], found[N];
    const uint32_t n = (uint32_t)rng_below(rng, N);
    uint32_t n_wanted = 0;
    for (uint16_t i = 0; i < n; i++) {
        positions[i] = (uint16_t)rng_below(rng, 80);
        if (positions[i] == 7)
            wanted[n_wanted++] = i;
    }
    assert_int_equal(k->find((const uint8_t *)positions, n, 7, found), n_wanted);
    assert_memory_equal(found, wanted, n_wanted * sizeof *found);
}

static void check_widening(const struct kernels *k, struct rng *rng, uint8_t width)
{
    uint64_t raw[64], exists = rng_below(rng, UINT64_MAX);
    int64_t out[64];
    const struct column_chunk c = {.data = (uint8_t *)raw, .base = 0 - exists % 99, .width = width};
    for (size_t i = 0; i < 64; i++)
        raw[i] = rng_below(rng, UINT64_MAX);
    k->widen(raw, width, c.base, METRIC_CENT, exists, out);
    for (uint32_t i = 0; i < 64; i++)
        assert_int_equal(out[i],
                         exists >> i & 1 ? (uint64_t)column_chunk_value(&c, i) * METRIC_CENT : 0);
}

static void test_all_kernels_select_find_and_widen(void **state)
{
    struct rng rng = rng_of_seed(1);
    (void)state;
    for (size_t i = 0; kernels_at(i); i++) {
        for (int round = 0; round < 120; round++) {
            check_selection(kernels_at(i), &rng, (uint8_t)(1 << round % 3));
            check_finding(kernels_at(i), &rng);
            check_widening(kernels_at(i), &rng, (uint8_t)(1 << round % 4));
        }
    }
}

static void put_amount(struct rig *r, one_id member, int32_t day, const char *shop, int64_t amount)
{
    struct index_event e = {.day = day, .count = 1, .second = (int64_t)day * DAY};
    e.fields[SHOP].text = bytes_of_str(shop);
    e.fields[AMOUNT].sum = amount;
    e.fields[SHOP].present = e.fields[AMOUNT].present = true;
    index_apply(r->ix, &(struct index_op){.kind = INDEX_EVENT,
                                          .member = member,
                                          .name = r->schema->events[0].id,
                                          .event = &e});
}

/* One order for each of the amounts -10.00 to 189.99. */
static void test_conditions_on_numbers_hold_in_long_blocks(void **state)
{
    struct rig *r = *state;
    for (int64_t cents = -1000; cents < 19000; cents++) {
        rig_add(r, (one_id)(cents + 1001));
        put_amount(r, (one_id)(cents + 1001), RIG_TODAY, cents % 2 ? "a" : "b",
                   cents * METRIC_CENT);
    }
    rig_publish(r);
    assert_int_equal(rig_count(r, "count(order where amount >= 100.001, 7d) = 1"), 8999);
    assert_int_equal(rig_count(r, "count(order where amount < -0.005, 7d) = 1"), 1000);
    assert_int_equal(rig_count(r, "count(order where amount not between -1 and 1, 7d) = 1"), 19799);
    assert_int_equal(rig_count(r, "count(order where amount != 0.001, 7d) = 1"), 20000);
    assert_int_equal(rig_count(r, "count(order where amount > 99999999, 7d) = 1"), 0);
    assert_int_equal(rig_count(r, "max(order.amount where shop = a and amount < 1, 7d) > 0"), 50);
}

/* --- what is kept --- */

static void put_order(struct rig *r, one_id member, int32_t day, const char *shop)
{
    put_amount(r, member, day, shop, DECIMAL_ONE);
}

static const char SAVED[] = "days(order, 30d) >= 1 and top(order.shop by amount, 30d) = a and "
                            "count(order where shop = a, 30d) >= 1";

/* Each member has one order in shop `a`. */
static void open_shop(struct rig *r, one_id members)
{
    index_set_today(r->ix, RIG_TODAY);
    for (one_id m = 1; m <= members; m++) {
        rig_add(r, m);
        put_order(r, m, RIG_TODAY - 1, "a");
    }
    rig_keep(r->ix, rig_parse(r, SAVED));
    rig_publish(r);
}

static size_t value_bytes(const struct rig *r)
{
    return r->ix->core.kept->value_bytes;
}

static void test_equal_aggregates_are_kept_once(void **state)
{
    struct rig *r = *state;
    rig_keep(r->ix, rig_parse(r, "count(order, 7d) > 1 and count(order, 7d) * 2 > days(order, 7d) "
                                 "and (count(order, 7d) at 3d ago) > count(order, 3h) + "
                                 "count(order, ever) and count(order where shop = a, 7d) > 0"));
    assert_int_equal(r->ix->core.kept->n, 4);
    struct kept_list *l = kept_list_new();
    for (int lo = 0; lo <= INDEX_KEPT_MAX; lo++) {
        struct expr_where w = {.field = &r->schema->events[0].fields[AMOUNT], .lo = lo, .hi = lo};
        const struct measure_events e = {.event = r->schema->events, .wheres = &w, .n_wheres = 1};
        kept_list_add(l, &e, (struct period_day){.is_relative = true});
    }
    assert_int_equal(l->n, INDEX_KEPT_MAX);
    kept_list_free(l);
}

static void test_values_are_kept_only_while_they_are_read(void **state)
{
    struct rig *r = *state;
    open_shop(r, 100);
    assert_int_equal(value_bytes(r), 0);
    assert_int_equal(rig_count(r, SAVED), 100);
    assert_true(value_bytes(r) > 0);
    for (int i = 0; i < 40000; i++)
        put_order(r, 1, RIG_TODAY, "a");
    rig_publish(r);
    assert_int_equal(value_bytes(r), 0);
    assert_int_equal(rig_count(r, SAVED), 100);
    for (int32_t day = 1; day <= 8; day++) {
        assert_true(value_bytes(r) > 0);
        index_set_today(r->ix, RIG_TODAY + day);
    }
    assert_int_equal(value_bytes(r), 0);
}

static void test_watches_get_memory_that_queries_do_not(void **state)
{
    struct rig *r = *state;
    open_shop(r, 100);
    assert_int_equal(rig_count(r, "days(order, 30d) = 1"), 100);
    const size_t full = r->ix->core.kept_bytes_max = value_bytes(r);
    assert_int_equal(rig_count(r, SAVED), 100);
    assert_int_equal(value_bytes(r), full);
    watch(r, "w", "count(order where shop = a, 30d) >= 1");
    end(r, 1);
    assert_true(value_bytes(r) > full);
}

static void test_a_watch_on_top_reads_no_rows_for_new_events(void **state)
{
    struct rig *r = *state;
    const char *text = "top(order.shop by amount, 30d) = a";
    open_shop(r, 100);
    assert_int_equal(rig_count(r, SAVED), 100);
    watch(r, "w", text);
    end(r, 1);
    put_order(r, 100, RIG_TODAY, "a");
    end(r, 2);
    r->ix->core.watches.rows_read = 0;
    put_amount(r, 1, RIG_TODAY, "b", (int64_t)2 * DECIMAL_ONE);
    put_amount(r, 2, RIG_TODAY, "b", DECIMAL_ONE / 2);
    put_order(r, 3, RIG_TODAY, "b");
    put_order(r, 4, RIG_TODAY, "A");
    end(r, 3);
    assert_int_equal(r->ix->core.watches.rows_read, 0);
    assert_int_equal(index_watch_pushed(r->ix), 2);
    assert_int_equal(rig_count(r, text), 98);
}

/* Shop `b` has a debt, so its next order only pays that. */
static void test_a_watch_on_top_minds_debts(void **state)
{
    struct rig *r = *state;
    struct index_event e = {.day = RIG_TODAY, .count = -1};
    const char *text = "top(order.shop by amount, 30d) = a";
    e.fields[SHOP].text = bytes_of_str("b");
    e.fields[SHOP].present = true;
    open_shop(r, 1);
    index_apply(
        r->ix, &(struct index_op){
                   .kind = INDEX_EVENT, .member = 1, .name = r->schema->events[0].id, .event = &e});
    watch(r, "w", text);
    end(r, 1);
    put_amount(r, 1, RIG_TODAY, "b", (int64_t)2 * DECIMAL_ONE);
    end(r, 2);
    assert_int_equal(rig_count(r, text), 1);
}

static void test_an_erased_member_leaves_no_kept_value(void **state)
{
    struct rig *r = *state;
    uint32_t cursor = 0;
    open_shop(r, 3);
    watch(r, "w", SAVED);
    end(r, 1);
    assert_int_equal(rig_count(r, SAVED), 3);
    index_apply(r->ix, &(struct index_op){.kind = INDEX_ERASE, .member = 2});
    while (index_scrub(r->ix, &cursor, true) != INDEX_SCRUB_DONE)
        ;
    for (uint32_t i = 0; i < r->ix->core.kept->n; i++) {
        const struct kept_chunk *c = r->ix->core.kept->chunks[i];
        assert_int_equal(c->column.n, 2);
        assert_int_equal(column_raw(c->column.chunks, 1), 0);
        assert_true(!c->days || c->days[1] == 0);
        assert_int_equal(c->leaders != NULL, r->ix->core.kept->items[i].fold.kind == FOLD_TOP);
        if (c->leaders)
            assert_memory_equal(&c->leaders[1], &(struct leaders){0}, sizeof *c->leaders);
    }
}

static void *count_saved(void *ctx)
{
    struct rig *r = ctx;
    struct arena arena = {0};
    struct expr *e;
    struct index_count count = {0};
    bool is_right = expr_parse(bytes_of_str(SAVED), r->schema, &arena, &e, NULL) == ERR_OK;
    for (int i = 0; i < 30 && is_right; i++) {
        const struct index_query q = rig_query(e);
        is_right = index_count_members(r->ix, &q, &count, NULL) == ERR_OK &&
                   count.members == 1000 - count.applied;
    }
    arena_close(&arena);
    return is_right ? ctx : NULL;
}

/* Each entry takes one member out of the segment. */
static void test_queries_share_kept_values_with_the_writer(void **state)
{
    struct rig *r = *state;
    const struct expr *saved = rig_parse(r, SAVED);
    pthread_t threads[3];
    open_shop(r, 1000);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, count_saved, r), 0);
    for (uint64_t entry = 1; entry <= 40; entry++) {
        put_order(r, entry, RIG_TODAY, "b");
        put_order(r, entry, RIG_TODAY, "b");
        if (entry % 8 >= 6)
            rig_keep(r->ix, entry % 2 ? saved : NULL);
        index_set_applied(r->ix, entry);
        while (!index_publish(r->ix))
            (void)sched_yield();
        assert_int_equal(rig_count(r, SAVED), 1000 - entry);
    }
    for (size_t i = 0; i < 3; i++) {
        void *result;
        assert_int_equal(pthread_join(threads[i], &result), 0);
        assert_non_null(result);
    }
}

#define SHOP_TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SHOP_TEST(test_aggregates_agree_with_the_rows),
        cmocka_unit_test(test_all_kernels_select_find_and_widen),
        SHOP_TEST(test_conditions_on_numbers_hold_in_long_blocks),
        SHOP_TEST(test_equal_aggregates_are_kept_once),
        SHOP_TEST(test_values_are_kept_only_while_they_are_read),
        SHOP_TEST(test_watches_get_memory_that_queries_do_not),
        SHOP_TEST(test_a_watch_on_top_reads_no_rows_for_new_events),
        SHOP_TEST(test_a_watch_on_top_minds_debts),
        SHOP_TEST(test_an_erased_member_leaves_no_kept_value),
        SHOP_TEST(test_queries_share_kept_values_with_the_writer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
