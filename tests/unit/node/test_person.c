/* The evaluator for one person against the index, on random people and texts; and its bounds. */
#include "person.h"
#include "person_texts.h"
#include "saga_rig.h"

#include <prepare/prepare.h>
#include <proto/sidebar.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { PEOPLE = 45, MESSAGES = 600, TEXTS = 300, VALUES_MAX = 8 };

static const char YAML[] =
    "cluster: people\ndata: ./data\nshards: 6\nsecurity: none\nreplicas: 1\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: order, limit: 1000}, {name: mail, limit: 9}]\n"
    "traits:\n"
    "  - {name: points, type: counter, expires: {months: 2}, pending_days: 2}\n"
    "  - {name: growth, type: counter}\n"
    "  - {name: score, type: number}\n"
    "  - {name: birth, type: date, birthday: true}\n"
    "  - {name: city, type: enum}\n"
    "  - {name: nick, type: string}\n"
    "  - {name: likes, type: set}\n"
    "events:\n"
    "  order: {key: order_no, history_days: 120, keep_days: 90, metrics: [count, sum(amount)],\n"
    "          fields: {order_no: text, amount: number, shop: enum},\n"
    "          lines: {sku: enum, category: enum, qty: number, amount: number}}\n"
    "  visit: {history_days: 62, keep_days: 90, metrics: [count, sum(minutes)],\n"
    "          fields: {shop: enum, minutes: number}}\n"
    "  view: {keep_days: 75, metrics: [count, sum(seconds)], fields: {sku: enum, seconds: "
    "number}}\n"
    "consents: {news: [sms, mail], profiling: []}\n"
    "levels: {by: growth, steps: {silver: 0, gold: 50}}\n";

static struct rng rng;

static void tell_all(struct world *w, struct command c)
{
    c.catalogue = machine_catalogue(w->machines[0])->version;
    struct reply r = world_run_at(w, 0, &c);
    assert_int_equal(r.status, REPLY_OK);
    c = (struct command){.type = COMMAND_SEGMENT_SYNC, .content = r.content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
}

static void define(struct world *w, enum command_type type, const char *name, const char *text)
{
    tell_all(
        w, (struct command){.type = type, .name = bytes_of_str(name), .expr = bytes_of_str(text)});
}

static int setup(void **state)
{
    const char *seed = getenv("ONEID_SIM_FIRST"); /* NOLINT(concurrency-mt-unsafe): one thread */
    if (world_setup_with(state, YAML) != 0 || clock_set_timezone("UTC") != 0)
        return -1;
    struct world *w = *state;
    rng = rng_of_seed(seed ? strtoull(seed, NULL, 10) : 1);
    tell_all(w, (struct command){.type = COMMAND_RULES, .rules = RULES_NEWEST});
    go_to_day(w, date("2026-11-10"));
    w->now += MSEC_PER_DAY / 2;
    return 0;
}

/* --- people --- */

static int64_t below(uint64_t n)
{
    return (int64_t)rng_below(&rng, n);
}

static struct bytes label(void)
{
    static const char *const LABELS[] = {"a", "b", "c", "a"};
    return bytes_of_str(LABELS[below(4)]);
}

static struct bytes numbered(struct world *w, int64_t n)
{
    char text[32];
    return arena_copy(&w->arena, bytes_of(text, (size_t)sprintf(text, "n%lld@x.cn", (long long)n)));
}

static struct named_value text_value(const char *name, struct bytes text)
{
    return (struct named_value){.name = bytes_of_str(name), .type = VALUE_TEXT, .text = text};
}

static struct named_value whole_value(const char *name, int64_t n)
{
    return (struct named_value){.name = bytes_of_str(name), .type = VALUE_INTEGER, .integer = n};
}

/* Few values, so that there are ties; seldom one that makes sums exceed 64 bits. */
static struct named_value amount_value(const char *name)
{
    static const double AMOUNTS[] = {0, 1, 2, 20, 20, 50.5, 199.99};
    return (struct named_value){.name = bytes_of_str(name),
                                .type = VALUE_REAL,
                                .real = below(40) ? AMOUNTS[below(7)] : 9e12};
}

static void perhaps(struct named_value *values, size_t *n, int64_t percent, struct named_value v)
{
    if (below(100) < percent)
        values[(*n)++] = v;
}

static void add_traits(struct event_message *e, struct bytes *tag)
{
    static const char *const BIRTHS[] = {"1992-02-29", "1980-11-10",       "2001-12-31",
                                         "--11-11",    "lunar:1990-10-30", "lunar:--10-02"};
    perhaps(e->traits, &e->n_traits, 6, text_value("city", label()));
    perhaps(e->traits, &e->n_traits, 6,
            text_value("nick", below(3) ? label() : bytes_of_str(" a")));
    perhaps(e->traits, &e->n_traits, 8, text_value("likes", label()));
    perhaps(e->traits, &e->n_traits, 6, text_value("birth", bytes_of_str(BIRTHS[below(6)])));
    perhaps(e->traits, &e->n_traits, 6, amount_value("score"));
    perhaps(e->counters, &e->n_counters, 15, whole_value("points", 1 + below(30)));
    perhaps(e->counters, &e->n_counters, 10, whole_value("growth", below(70)));
    *tag = label();
    e->tags_add = e->tags_remove = tag;
    *(below(4) ? &e->n_tags_add : &e->n_tags_remove) = below(8) == 0;
}

static void add_consent(struct event_message *e, struct consent_message *room)
{
    static const char *const NAMES[] = {"news", "news.sms", "news.mail", "profiling"};
    static const char *const TIMES[] = {"", "2026-09-01", "2026-10-01", "2026-11-01"};
    *room = (struct consent_message){.name = bytes_of_str(NAMES[below(4)])};
    room->is_given = below(4) > 0;
    room->at = bytes_of_str(TIMES[below(4)]);
    e->consents = room;
    e->n_consents = below(4) == 0;
}

/* Keys repeat, so orders are corrected, refunded and voided. */
static void add_order(struct world *w, struct event_message *e)
{
    e->event = bytes_of_str("order");
    e->fields[e->n_fields++] = text_value("order_no", numbered(w, below(6)));
    perhaps(e->fields, &e->n_fields, 90, amount_value("amount"));
    perhaps(e->fields, &e->n_fields, 80, text_value("shop", label()));
    perhaps(e->fields, &e->n_fields, 15,
            below(2) ? whole_value("void", 1) : text_value("refund", label()));
    for (int64_t n = below(4); n > 0; n--) {
        struct line_message *line = &e->lines[e->n_lines++];
        *line = (struct line_message){arena_alloc(&w->arena, VALUES_MAX * sizeof *line->fields), 0};
        perhaps(line->fields, &line->n_fields, 90, text_value("sku", label()));
        perhaps(line->fields, &line->n_fields, 70, text_value("category", label()));
        perhaps(line->fields, &line->n_fields, 80, whole_value("qty", 1 + below(3)));
        perhaps(line->fields, &line->n_fields, 90, amount_value("amount"));
    }
}

static void add_plain(struct event_message *e, bool is_visit)
{
    e->event = bytes_of_str(is_visit ? "visit" : "view");
    perhaps(e->fields, &e->n_fields, 80, text_value(is_visit ? "shop" : "sku", label()));
    perhaps(e->fields, &e->n_fields, 80, amount_value(is_visit ? "minutes" : "seconds"));
}

static void add_word_of_list(struct event_message *e)
{
    e->ts = 0;
    e->is_listed = true;
    *(below(3) ? &e->n_tags_add : &e->n_tags_remove) = 1;
}

/* The router or the shard may refuse it. */
static bool send(struct world *w, struct event_message *e)
{
    struct prepare_rules rules = {.schema = w->schema, .now_ms = ++w->now};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    uint32_t ignored;
    e->message_id = numbered(w, w->now);
    return prepare_event(e, &rules, &w->arena, &start.in.ingest, &ignored, &err) == ERR_OK &&
           run_saga(w, &start).code == ERR_OK;
}

static bool send_random(struct world *w)
{
    struct named_value traits[VALUES_MAX], counters[VALUES_MAX], fields[VALUES_MAX];
    struct line_message lines[VALUES_MAX];
    struct bytes tag;
    struct consent_message consent;
    int64_t person = 1 + below((uint64_t)(1 + below(PEOPLE))), kind = below(7);
    struct named_identity ids[] = {
        {bytes_of_str("order"), id_of(w, (unsigned)person).value},
        {bytes_of_str("mail"), numbered(w, person / 2)}}; /* which merges two people */
    struct event_message e = {.ts = w->now - below(below(3) ? 100 * 24 : 50) * 3600000 -
                                    below(2) * 999,
                              .source = label(),
                              .ids = ids,
                              .n_ids = 1 + (below(40) == 0),
                              .traits = traits,
                              .counters = counters,
                              .fields = fields,
                              .lines = lines};
    add_traits(&e, &tag);
    add_consent(&e, &consent);
    if (kind < 2)
        add_order(w, &e);
    else if (kind < 6)
        add_plain(&e, kind < 4);
    else if (e.n_tags_add + e.n_tags_remove == 0)
        add_word_of_list(&e);
    return send(w, &e);
}

/* --- the comparison --- */

struct trial {
    struct world *w;
    struct moment moment;
    struct buf text;
    struct measure *measure;
    unsigned compared, varied;
};

static struct person *open_person(struct machine *m, one_id id, struct profile *p,
                                  struct moment moment, const struct person_bounds *bounds)
{
    assert_true(profile_load(m, id, p));
    profile_load_view(m, p);
    return person_open(m, p, moment, bounds);
}

static struct index_cell evaluate(struct trial *t, struct machine *m, one_id id,
                                  struct arena *arena)
{
    struct profile p;
    struct person *person = open_person(m, id, &p, t->moment, NULL);
    struct measure_value v;
    struct error err;
    if (person_measure(person, t->measure, &v, &err) != ERR_OK)
        fail_msg("%s: %s", (const char *)t->text.data, err.msg);
    bool is_number = v.is_present && t->measure->type != AS_TEXT;
    struct index_cell cell = {.present = v.is_present,
                              .number = is_number ? value_shown(&v, t->measure->type) : 0,
                              .text = arena_copy(arena, v.text)};
    person_close(person);
    arena_reset(&m->scratch);
    return cell;
}

static bool are_equal(enum measure_type type, const struct index_cell *a,
                      const struct index_cell *b)
{
    return a->present == b->present &&
           (!a->present ||
            (type == AS_TEXT ? bytes_equal(a->text, b->text) : a->number == b->number));
}

/* False: the index refuses the text. */
static bool compare_shard(struct trial *t, unsigned shard, struct arena *arena)
{
    struct machine *m = t->w->machines[shard];
    struct index_query q = {.expr = &(struct expr){.kind = EXPR_CONST, .truth = true},
                            .today = t->moment.today,
                            .now = t->moment.now,
                            .segment = catalogue_expr,
                            .segment_ctx = m->catalogue};
    struct index_field field = {.kind = INDEX_FIELD_MEASURE, .measure = t->measure};
    struct index_rows rows;
    struct index_count count;
    struct error err;
    uint64_t matches = 0;
    bool varies = false;
    if (index_list_rows(t->w->indexes[shard], &q, 0, PEOPLE, &field, 1, arena, &rows, &err))
        return false;
    for (size_t i = 0; i < rows.n; i++) {
        struct index_cell own = evaluate(t, m, rows.members[i], arena), *cell = &rows.cells[i];
        if (!are_equal(t->measure->type, &own, cell))
            fail_msg("%s: %d %lld '%.*s', but the index has %d %lld '%.*s'",
                     (const char *)t->text.data, own.present, (long long)own.number,
                     (int)own.text.len, own.text.data, cell->present, (long long)cell->number,
                     (int)cell->text.len, cell->text.data);
        matches += own.number != 0;
        varies |= !are_equal(t->measure->type, cell, rows.cells);
    }
    t->varied += varies && shard == 0;
    q.expr = t->measure->kind == MEASURE_CONDITION ? t->measure->condition : NULL;
    if (q.expr && (index_count_members(t->w->indexes[shard], &q, &count, &err) != ERR_OK ||
                   count.members != matches))
        fail_msg("%s: the count differs", (const char *)t->text.data);
    return true;
}

static void compare(struct trial *t, const char *pattern)
{
    struct arena arena = {0};
    struct error err;
    buf_reset(&t->text);
    person_text(&rng, pattern, &t->text);
    struct bytes text = arena_copy(&arena, buf_bytes(&t->text));
    buf_put_u8(&t->text, 0);
    bool is_taken = true;
    for (unsigned shard = 0; shard < WORLD_SHARDS && is_taken; shard++) {
        struct expr_scope scope = catalogue_scope(t->w->machines[shard]->catalogue, t->w->schema);
        is_taken = measure_parse(text, &scope, &arena, &t->measure, &err) == ERR_OK &&
                   compare_shard(t, shard, &arena);
    }
    t->compared += is_taken;
    arena_close(&arena);
}

static void test_results_equal_the_index(void **state)
{
    static const char *const PATTERNS[] = {"$C", "$N", "$C", "$A", "$D", "$T"};
    static const char *const PADDED[] = {"home = \" a\"", "home not in (\"b \", \" a\")",
                                         "called = \" a\""};
    struct world *w = *state;
    struct trial t = {.w = w};
    unsigned taken = 0;
    define(w, COMMAND_TRAIT_DEFINE, "net", "sum(order.amount, 30d) - sum(visit.minutes, 30d)");
    define(w, COMMAND_TRAIT_DEFINE, "stage", "case last(order) > 9d ago: \"a\", net > 0: \"b\"");
    define(w, COMMAND_SEGMENT_DEFINE, "s0", "tag(a) or count(view, 30d) > 2");
    define(w, COMMAND_SEGMENT_DEFINE, "s1", "segment(s0) and net <= 0");
    define(w, COMMAND_SEGMENT_DEFINE, "s2", "not segment(s1) or stage = \"b\"");
    define(w, COMMAND_TRAIT_DEFINE, "home", "city");
    define(w, COMMAND_TRAIT_DEFINE, "called", "nick");
    for (int i = 0; i < MESSAGES; i++)
        taken += send_random(w);
    assert_in_range(taken, MESSAGES * 3 / 4, MESSAGES);
    for (int i = 0; i < TEXTS; i++) {
        if (i == TEXTS / 2) /* lots expire, and events leave their windows */
            go_to_day(w, today(w) + 1);
        for (unsigned shard = 0; i % (TEXTS / 2) == 0 && shard < WORLD_SHARDS; shard++) {
            index_expire(w->indexes[shard], today(w));
            assert_true(index_publish(w->indexes[shard]));
        }
        t.moment = moment_of(today(w), moment_now_of_ms(w->now));
        compare(&t, PATTERNS[i % 6]);
    }
    for (size_t i = 0; i < sizeof PADDED / sizeof *PADDED; i++) {
        unsigned before = t.compared;
        compare(&t, PADDED[i]);
        assert_int_equal(t.compared, before + 1);
    }
    buf_free(&t.text);
    assert_in_range(t.compared, TEXTS * 3 / 4, TEXTS);
    assert_in_range(t.varied, TEXTS / 2, TEXTS);
}

/* Each text must tell some people apart. The days let pending points begin. */
static void test_the_programme_equals_the_index_day_after_day(void **state)
{
    static const char *const FIELDS[] = {"consent(news)",
                                         "consent(news.sms)",
                                         "consent(profiling)",
                                         "tag(a)",
                                         "tag(b)",
                                         "points",
                                         "pending(points)",
                                         "pending(points) > 5",
                                         "birth",
                                         "birth != 1992-02-29",
                                         "anniversary(birth)",
                                         "age(birth)",
                                         "sum(order.refund.amount, 60d)",
                                         "last(order.refund)",
                                         "count(order.void, ever)",
                                         "max(order.void.amount, 60d)"};
    enum { N = sizeof FIELDS / sizeof *FIELDS, DAYS = 4 };
    struct world *w = *state;
    struct trial t = {.w = w};
    unsigned varied[N] = {0};
    for (int day = 0; day < DAYS; day++) {
        for (int i = 0; i < MESSAGES / 2; i++)
            (void)send_random(w);
        go_to_day(w, today(w) + 1);
        world_check(w);
        t.moment = moment_of(today(w), moment_now_of_ms(w->now));
        for (size_t i = 0; i < N; i++) {
            t.varied = 0;
            compare(&t, FIELDS[i]);
            varied[i] += t.varied;
        }
    }
    buf_free(&t.text);
    assert_int_equal(t.compared, N * DAYS);
    for (size_t i = 0; i < N; i++) {
        if (varied[i] == 0)
            fail_msg("%s is the same for all", FIELDS[i]);
    }
}

static void test_own_windows_and_ranks_equal_the_index(void **state)
{
    static const char *const PATTERNS[] = {
        "count($e, $O)",      "sum($n, $O) $r",
        "days($e, $O)",       "distinct($f, $O)",
        "top($f, $O)",        "max($u, $O)",
        "last($e, $O) $o $a", "count($e, last($e) - 9d..today) at $a",
        "first($f)",          "last($f, $W)",
        "first($u, $H)",      "median($u, $H)",
        "sum($n, $F)",        "count($e, $F) at $a"};
    enum { N = sizeof PATTERNS / sizeof *PATTERNS, ROUNDS = 15 };
    struct world *w = *state;
    struct trial t = {.w = w};
    for (int i = 0; i < MESSAGES; i++)
        (void)send_random(w);
    world_check(w);
    t.moment = moment_of(today(w), moment_now_of_ms(w->now));
    for (int i = 0; i < N * ROUNDS; i++)
        compare(&t, PATTERNS[i % N]);
    buf_free(&t.text);
    assert_int_equal(t.compared, N * ROUNDS);
    assert_in_range(t.varied, N * ROUNDS / 2, N * ROUNDS);
}

/* --- bounds and catalogues --- */

/* With a view of another article in each message. */
static one_id heavy_person(struct world *w, int views)
{
    struct named_identity id = {bytes_of_str("order"), id_of(w, WORLD_SHARDS).value};
    for (int i = 0; i < views; i++) {
        struct named_value sku = text_value("sku", numbered(w, i));
        assert_true(send(w, &(struct event_message){.ts = w->now,
                                                    .ids = &id,
                                                    .n_ids = 1,
                                                    .event = bytes_of_str("view"),
                                                    .fields = &sku,
                                                    .n_fields = 1}));
    }
    return world_view(w, 0, id_of(w, WORLD_SHARDS))->id;
}

/* -1: it meets a bound. */
static int64_t measure_in(struct world *w, struct person *person, const char *text)
{
    struct measure *m;
    struct measure_value v;
    struct error err;
    struct expr_scope scope = {.schema = w->schema};
    assert_int_equal(measure_parse(bytes_of_str(text), &scope, &w->arena, &m, &err), ERR_OK);
    if (person_measure(person, m, &v, &err) == ERR_OK)
        return value_shown(&v, m->type);
    assert_int_equal(err.code, ERR_TOO_LARGE);
    return -1;
}

/* Visits are kept for 90 days, and have a history for 62. It is noon. */
static void test_own_windows_and_ranks_of_one_visitor(void **state)
{
    static const struct {
        int hours_ago;
        const char *shop;
        int minutes;
    } VISITS[] = {{100 * 24, "a", 1},    {70 * 24 + 1, "c", 2}, {70 * 24, "b", 3},
                  {9 * 24 + 1, "c", 40}, {9 * 24, "b", 10},     {24, "e", 30},
                  {24, "d", 20}};
    static const char *const TRUTHS[] = {
        "count(visit, last(visit) - 8d..last(visit) - 1d) = 2",
        "count(visit, last(visit where shop = b)..last(visit where shop = b)) = 2",
        "count(visit, last(visit)..first(visit)) = 0",
        "count(visit, first(visit) + 11d..today) = 6",
        "coalesce(count(visit, first(visit) + 10d..today), -1) = -1",
        "coalesce(max(visit.minutes, first(visit) + 30d..today), -1) = -1",
        "coalesce(count(visit, last(order)..today), -1) = -1",
        "count(visit, last(visit)..last(visit) + 30d) at 5d ago = 2",
        "count(visit, after first(visit, 30d) + 8d) = 1",
        "count(visit, after last(visit where shop = b) + 8d) = 2",
        "sum(visit.minutes, after first(visit where shop = b, 30d) + 7d) = 0",
        "count(visit, after last(visit) + 1d) = 0",
        "count(visit, after first(visit, 90d) + 60d) = 0",
        "count(visit, after first(visit, 90d) + 61d) = 2",
        "coalesce(count(visit, after first(visit) + 7d), -1) = -1",
        "coalesce(first(visit.shop), \"unknown\") = unknown",
        "first(visit.shop, 90d) = b and first(visit.shop, 30d) = c",
        "last(visit.shop) = d and last(visit.minutes, 30d) = 20",
        "median(visit.minutes, 30d) = 20 and median(visit.minutes where shop != b, 30d) = 30",
        "count(visit, this_week) = 2 and count(visit, last_week) = 0"};
    struct world *w = *state;
    struct named_identity id = {bytes_of_str("order"), id_of(w, WORLD_SHARDS).value};
    struct trial t = {.w = w, .moment = moment_of(today(w), 0)};
    struct profile p;
    for (size_t i = 0; i < sizeof VISITS / sizeof *VISITS; i++) {
        struct named_value fields[] = {text_value("shop", bytes_of_str(VISITS[i].shop)),
                                       whole_value("minutes", VISITS[i].minutes)};
        assert_true(
            send(w, &(struct event_message){.ts = w->now - VISITS[i].hours_ago * INT64_C(3600000),
                                            .ids = &id,
                                            .n_ids = 1,
                                            .event = bytes_of_str("visit"),
                                            .fields = fields,
                                            .n_fields = 2}));
    }
    world_check(w);
    const one_id visitor = world_view(w, 0, id_of(w, WORLD_SHARDS))->id;
    for (size_t i = 0; i < sizeof TRUTHS / sizeof *TRUTHS; i++) {
        struct person *person = open_person(w->machines[0], visitor, &p, t.moment, NULL);
        if (measure_in(w, person, TRUTHS[i]) != 1)
            fail_msg("%s", TRUTHS[i]);
        person_close(person);
        compare(&t, TRUTHS[i]);
        assert_int_equal(t.compared, i + 1);
    }
    buf_free(&t.text);
}

static void test_a_bound_fails_only_what_needs_more(void **state)
{
    struct world *w = *state;
    struct moment now = moment_of(today(w), 0);
    struct profile p;
    one_id id = heavy_person(w, 100);
    struct person *person =
        open_person(w->machines[0], id, &p, now, &(struct person_bounds){1000, 1000});
    assert_int_equal(measure_in(w, person, "count(view, 7d)"), -1);
    assert_true(person_work(person) > 1000); /* finding that out was work */
    assert_int_equal(measure_in(w, person, "count(view, ever)"), 100);
    person_close(person);

    person = open_person(w->machines[0], id, &p, now, &(struct person_bounds){100000, 1000});
    for (int i = 0; i < 20; i++) /* it is remembered */
        assert_int_equal(measure_in(w, person, "count(view, 7d)"), 100);
    assert_int_equal(measure_in(w, person, "distinct(view.sku)"), -1);
    person_close(person);
}

/* The query's `today` counts from the world's. */
static struct reply ask(struct world *w, one_id id, Oneid__V1__SidebarQuery query, uint32_t limit)
{
    struct buf packed = {0};
    query.today += today(w);
    generated_pack(&query.base, &packed);
    struct reply r = world_run(w, &(struct command){.type = COMMAND_GET,
                                                    .profile = id,
                                                    .aspect = ASPECT_SIDEBAR,
                                                    .content = buf_bytes(&packed),
                                                    .limit = limit});
    buf_free(&packed);
    return r;
}

static void test_a_shard_checks_the_catalogue_and_spares_a_long_batch(void **state)
{
    struct world *w = *state;
    one_id id = heavy_person(w, 100);
    uint64_t version = w->machines[0]->catalogue->version;
    Oneid__V1__SidebarNote *measures[COMMAND_FIELDS_MAX];
    Oneid__V1__SidebarNote one = {
        GENERATED(sidebar_note),
        .name = binary_of_bytes(bytes_of_str("distinct(view.sku where sku != a)"))};
    Oneid__V1__SidebarQuery q = {GENERATED(sidebar_query), .catalogue = version + 1,
                                 .measures = measures};
    for (size_t i = 0; i < COMMAND_FIELDS_MAX; i++)
        measures[i] = &one;
    assert_int_equal(ask(w, id, q, 0).status, REPLY_HERE); /* it needs no definition */
    q.n_measures = 1;
    assert_int_equal(ask(w, id, q, 0).status, REPLY_STALE);
    q.catalogue = version - 1;
    assert_int_equal(ask(w, id, q, 0).catalogue, version);
    q.catalogue = version;
    assert_int_equal(ask(w, id, q, 16000).status, REPLY_HERE);
    q.n_measures = COMMAND_FIELDS_MAX;
    assert_int_equal(ask(w, id, q, 16000).error, ERR_BUSY);
    assert_int_equal(ask(w, id, q, 0).status, REPLY_HERE);
    q.n_measures = 0;
    q.has_statement = true;
    assert_int_equal(ask(w, id, q, 16000).error, ERR_BUSY);
    struct reply whole = ask(w, id, q, 0);
    assert_true(whole.status == REPLY_HERE && whole.nanos > whole.content.len);
}

static void test_a_segment_that_fails_is_named_unless_it_is_hidden(void **state)
{
    struct world *w = *state;
    struct error err;
    one_id id = heavy_person(w, 1);
    define(w, COMMAND_SEGMENT_DEFINE, "lapsed", "count(view, 2026-11-01..2026-11-10) > 0");
    define(w, COMMAND_SEGMENT_DEFINE, "seen", "count(view, ever) > 0");
    for (uint8_t hidden = 0; hidden <= 1; hidden++) {
        Oneid__V1__SidebarQuery q = {GENERATED(sidebar_query), .today = 100, .has_segments = true,
                                     .catalogue = w->machines[0]->catalogue->version,
                                     .hidden_segments = {1, &hidden}};
        const Oneid__V1__Sidebar *s = generated_unpack(&oneid__v1__sidebar__descriptor,
                                                       ask(w, id, q, 0).content, &w->arena, &err);
        assert_int_equal(s->n_segments, 1);
        assert_memory_equal(s->segments[0].data, "seen", 4);
        assert_int_equal(s->n_failed_segments, !hidden);
        if (!hidden)
            assert_memory_equal(s->failed_segments[0]->name.data, "lapsed", 6);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_results_equal_the_index),
        TEST(test_the_programme_equals_the_index_day_after_day),
        TEST(test_own_windows_and_ranks_equal_the_index),
        TEST(test_own_windows_and_ranks_of_one_visitor),
        TEST(test_a_bound_fails_only_what_needs_more),
        TEST(test_a_shard_checks_the_catalogue_and_spares_a_long_batch),
        TEST(test_a_segment_that_fails_is_named_unless_it_is_hidden),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
