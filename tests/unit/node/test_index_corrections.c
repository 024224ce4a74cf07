/* Orders that are corrected and cancelled, and lines with very many different values. */
#include "match.h"
#include "watch_rig.h"

#include <index_probes.h>
#include <effort.h>
#include <lines_yaml.h>

enum { PEOPLE = 40, ORDERS = 12, LINES_MAX = 4, SKUS = 3000, CATEGORIES = 3, KEEP_DAYS = 400 };

struct line {
    uint32_t sku, category;
    int64_t amount;
};

struct order {
    int32_t day;
    uint32_t n_lines; /* 0: it does not count */
    struct line lines[LINES_MAX];
};

/* A question about lines, as text and as numbers. */
struct question {
    const char *measure;
    int32_t days; /* 0: all that are kept */
    int category; /* -1: any */
    bool is_sum;
    int64_t least; /* the segment's bound */
};

static const struct question QUESTIONS[] = {
    {"count(order.line, 30d)", 30, -1, false, 2},
    {"sum(order.line.amount, 365d)", 365, -1, true, 700},
    {"count(order.line)", 0, -1, false, 12},
    {"count(order.line where category = c1, 200d)", 200, 1, false, 3},
    {"sum(order.line.amount where category = c0 and sku != none)", 0, 0, true, 250},
};
enum { N_QUESTIONS = sizeof QUESTIONS / sizeof *QUESTIONS, N_WATCHES = N_QUESTIONS + 1 };

struct shop {
    struct rig *rig;
    struct rng rng;
    int32_t today;
    uint64_t entry;
    uint32_t scrub_cursor;
    struct order orders[PEOPLE][ORDERS];
    /* The last watch is of last(order.line). */
    struct index_watch_place places[N_WATCHES];
    bool is_in[N_WATCHES][PEOPLE];
    uint64_t exits, entries;
};

static int setup(void **state)
{
    struct rig *r = *state = calloc(1, sizeof *r);
    if (!r || cluster_config_parse("lines.yml", bytes_of_str(LINES_YAML), &r->config, &r->err))
        return -1;
    r->schema = &r->config->schema;
    rig_renew(r);
    return 0;
}

static uint32_t below(struct shop *s, uint32_t n)
{
    return (uint32_t)rng_below(&s->rng, n);
}

static void put_line(struct rig *r, one_id member, int32_t day, struct line l, int32_t sign)
{
    char sku[16], category[16];
    struct index_event e = {.day = day, .count = sign};
    model_text(sku, sizeof sku, 's', (int)l.sku);
    model_text(category, sizeof category, 'c', (int)l.category);
    e.fields[0].text = bytes_of_str(sku);
    e.fields[1].text = bytes_of_str(category);
    e.fields[3].sum = sign * l.amount * DECIMAL_ONE;
    e.fields[0].present = e.fields[1].present = e.fields[3].present = true;
    index_apply(r->ix, &(struct index_op){.kind = INDEX_EVENT,
                                          .member = member,
                                          .name = r->schema->events[0].lines,
                                          .event = &e});
}

static void put_order(struct rig *r, uint32_t person, const struct order *o, int32_t sign)
{
    for (uint32_t i = 0; i < o->n_lines; i++)
        put_line(r, person + 1, o->day, o->lines[i], sign);
}

/* False: the person has no order. */
static bool days_of(const struct shop *s, uint32_t person, int32_t *first, int32_t *last)
{
    *first = INT32_MAX;
    *last = INT32_MIN;
    for (const struct order *o = s->orders[person]; o < s->orders[person] + ORDERS; o++) {
        *first = o->n_lines && o->day < *first ? o->day : *first;
        *last = o->n_lines && o->day > *last ? o->day : *last;
    }
    return *first <= *last;
}

static void put_days(const struct shop *s, struct rig *r, uint32_t person)
{
    int32_t first, last;
    bool has = days_of(s, person, &first, &last);
    rig_first(r, person + 1, "order.line", has ? first : 0, has);
    rig_last(r, person + 1, "order.line", has ? last : 0, has);
}

/* The first people seldom keep an order, so that their first and last go off. */
static void change_an_order(struct shop *s)
{
    uint32_t person = below(s, PEOPLE);
    struct order *o = &s->orders[person][below(s, person < 4 ? 2 : ORDERS)];
    put_order(s->rig, person, o, -1);
    if (o->n_lines == 0 || below(s, 4) == 0)
        o->day = s->today - (int32_t)below(s, below(s, 2) ? 64 : KEEP_DAYS + 50);
    uint32_t same = below(s, o->n_lines + 1);
    o->n_lines = below(s, LINES_MAX + 1);
    for (uint32_t i = same; i < o->n_lines; i++)
        o->lines[i] = (struct line){below(s, SKUS), below(s, CATEGORIES), below(s, 100)};
    put_order(s->rig, person, o, 1);
    put_days(s, s->rig, person);
}

static int64_t answer_of(const struct shop *s, uint32_t person, const struct question *q)
{
    int64_t total = 0;
    for (const struct order *o = s->orders[person]; o < s->orders[person] + ORDERS; o++) {
        for (const struct line *l = o->lines; l < o->lines + o->n_lines; l++) {
            if (s->today - o->day < (q->days ? q->days : KEEP_DAYS) &&
                (q->category < 0 || l->category == (uint32_t)q->category))
                total += q->is_sum ? l->amount : 1;
        }
    }
    return total;
}

static bool belongs(const struct shop *s, uint32_t person, size_t segment)
{
    int32_t first, last;
    if (segment == N_QUESTIONS)
        return days_of(s, person, &first, &last) && last > s->today - 20;
    return answer_of(s, person, &QUESTIONS[segment]) >= QUESTIONS[segment].least;
}

static const char *text_of(size_t segment)
{
    static char texts[N_QUESTIONS][128];
    if (segment == N_QUESTIONS)
        return "last(order.line) > 20d ago";
    (void)snprintf(texts[segment], sizeof *texts, "%s >= %d", QUESTIONS[segment].measure,
                   (int)QUESTIONS[segment].least);
    return texts[segment];
}

/* A member that is taken out and put back within one entry must not flicker. */
static void end_entry(struct shop *s)
{
    end(s->rig, ++s->entry);
    for (size_t w = 0; w < N_WATCHES; w++) {
        struct index_watch_transition found[2 * PEOPLE];
        size_t n, changed = 0;
        assert_int_equal(
            read_some(s->rig, text_of(w), &s->places[w], sizeof found / sizeof *found, found, &n),
            ERR_OK);
        for (uint32_t p = 0; p < PEOPLE; p++)
            changed += s->is_in[w][p] != belongs(s, p, w);
        assert_int_equal(n, changed);
        for (size_t i = 0; i < n; i++) {
            uint32_t p = (uint32_t)found[i].member - 1;
            assert_true(found[i].enter != s->is_in[w][p] && found[i].enter == belongs(s, p, w));
            s->is_in[w][p] = found[i].enter;
            *(found[i].enter ? &s->entries : &s->exits) += 1;
        }
    }
}

static void check_answers(struct shop *s)
{
    struct rig *r = s->rig;
    for (size_t i = 0; i < N_QUESTIONS; i++) {
        const struct question *q = &QUESTIONS[i];
        struct index_query all = {.expr = rig_parse(r, "true"), .today = s->today};
        struct index_query some = {.expr = rig_parse(r, text_of(i)), .today = s->today};
        struct index_field field = {.kind = INDEX_FIELD_MEASURE,
                                    .measure = rig_measure_of(r, some.expr)};
        struct index_rows rows;
        struct index_count count;
        assert_int_equal(index_list_rows(r->ix, &all, 0, PEOPLE, &field, 1, &r->arena, &rows, NULL),
                         ERR_OK);
        assert_int_equal(index_count_members(r->ix, &some, &count, NULL), ERR_OK);
        assert_int_equal(rows.n, PEOPLE);
        for (uint32_t p = 0; p < PEOPLE; p++) {
            assert_int_equal(rows.cells[p].number,
                             answer_of(s, p, q) * (q->is_sum ? DECIMAL_ONE : 1));
            count.members -= belongs(s, p, i);
        }
        assert_int_equal(count.members, 0);
    }
    arena_reset(&r->arena);
}

static void check_digest(const struct shop *s)
{
    struct rig rebuilt = {.schema = s->rig->schema};
    rig_renew(&rebuilt);
    index_expire(rebuilt.ix, s->today);
    for (uint32_t p = PEOPLE; p-- > 0;) {
        rig_add(&rebuilt, p + 1);
        for (uint32_t i = 0; i < ORDERS; i++)
            put_order(&rebuilt, p, &s->orders[p][i], 1);
        put_days(s, &rebuilt, p);
    }
    rig_publish(&rebuilt);
    assert_int_equal(index_digest(s->rig->ix), index_digest(rebuilt.ix));
    index_free(rebuilt.ix);
}

static void pass_days(struct shop *s, uint32_t days)
{
    s->today += (int32_t)days;
    index_set_today(s->rig->ix, s->today);
    index_expire(s->rig->ix, s->today);
}

static void open_shop(struct shop *s)
{
    struct index_watch watches[N_WATCHES];
    rig_renew(s->rig);
    pass_days(s, RIG_TODAY);
    for (one_id m = 1; m <= PEOPLE; m++)
        rig_add(s->rig, m);
    for (size_t w = 0; w < N_WATCHES; w++) {
        watches[w] = (struct index_watch){bytes_of_str(text_of(w)), bytes_of_str(text_of(w))};
        s->places[w] = from_all();
    }
    index_set_watches(s->rig->ix, watches, N_WATCHES);
    end(s->rig, ++s->entry);
    for (size_t w = 0; w < N_WATCHES; w++)
        assert_string_equal(events_after(s->rig, text_of(w), &s->places[w]), "");
}

static void register_windows(struct shop *s)
{
    struct index_definition definitions[N_QUESTIONS];
    for (size_t i = 0; i < N_QUESTIONS; i++)
        definitions[i] = (struct index_definition){.expr = rig_parse(s->rig, text_of(i))};
    index_keep(s->rig->ix, definitions, (size_t)below(s, 2) * N_QUESTIONS);
}

static void checkpoint(struct shop *s, const char *path, bool then_start)
{
    index_freeze(s->rig->ix, below(s, 2));
    assert_int_equal(index_save_frozen(s->rig->ix, path, 1, 2, NULL, NULL), ERR_OK);
    if (!then_start)
        return;
    rig_renew(s->rig);
    assert_int_equal(index_load(s->rig->ix, path, 1, 2, 0, NULL), ERR_OK);
}

/* A scrub spans rounds, so that it meets the sweeps after expiry and a start. */
static void scrub_a_step(struct shop *s)
{
    if (index_scrub(s->rig->ix, &s->scrub_cursor, false) == INDEX_SCRUB_DONE)
        s->scrub_cursor = 0;
}

static void play_round(struct shop *s, const char *path)
{
    for (uint32_t entries = 1 + below(s, 3); entries > 0; entries--) {
        for (uint32_t n = below(s, 2) ? 1 + below(s, 4) : 200; n > 0; n--)
            change_an_order(s);
        end_entry(s);
    }
    if (below(s, 3) == 0)
        pass_days(s, below(s, 40));
    if (below(s, 6) == 0)
        scrub_a_step(s);
    if (below(s, 4) == 0)
        register_windows(s);
    end_entry(s);
    if (below(s, 3) == 0)
        checkpoint(s, path, below(s, 4) == 0);
    check_answers(s);
    check_digest(s);
}

static void test_corrected_orders_count_as_their_last_version(void **state)
{
    uint64_t exits = 0, entries = 0, with_totals = 0;
    for (unsigned seed = 1; seed <= effort(2); seed++) {
        struct shop s = {.rig = *state, .rng = rng_of_seed(seed)};
        struct index_memory memory;
        char *dir = tempdir_make();
        print_message("seed %u\n", seed);
        open_shop(&s);
        for (int round = 0; round < 60; round++) {
            play_round(&s, tempdir_path(dir, "index"));
            index_get_memory(s.rig->ix, &memory);
            with_totals += memory.totals > 0;
        }
        exits += s.exits;
        entries += s.entries;
        tempdir_remove(dir);
    }
    assert_true(exits > 100 && entries > 100 && with_totals > 20);
}

/* --- what stays behind --- */

static struct metric *lines_of(const struct rig *r)
{
    return &core_event(&r->ix->core, r->schema->events[0].lines)->metric;
}

/* One line of each of these SKUs, for member 1 + sku % PEOPLE. */
static void put_skus(struct rig *r, uint32_t from, uint32_t to, int32_t day, int32_t sign)
{
    for (uint32_t sku = from; sku < to; sku++)
        put_line(r, 1 + sku % PEOPLE, day, (struct line){sku, sku % CATEGORIES, 5}, sign);
    rig_publish(r);
}

static void add_people(struct rig *r)
{
    for (one_id m = 1; m <= PEOPLE; m++)
        rig_add(r, m);
}

static uint64_t rows_after_save(struct rig *r, const char *path)
{
    uint64_t rows = 0;
    assert_int_equal(index_save(r->ix, path, 1, 2, 0, NULL), ERR_OK);
    for (uint32_t i = 0; i < lines_of(r)->chunks->n; i++)
        rows += lines_of(r)->chunks->blocks[i].n;
    return rows;
}

static void test_cancelled_rows_leave_with_the_next_file(void **state)
{
    struct rig *r = *state;
    char *dir = tempdir_make();
    const char *path = tempdir_path(dir, "index");
    add_people(r);
    put_skus(r, 0, 100, RIG_TODAY - 300, 1);
    assert_int_equal(rows_after_save(r, path), 100);
    put_skus(r, 0, 60, RIG_TODAY - 300, -1);
    put_skus(r, 0, 10, RIG_TODAY, 1);
    put_skus(r, 0, 10, RIG_TODAY, -1);
    assert_int_equal(rows_after_save(r, path), 40);
    put_skus(r, 60, 100, RIG_TODAY - 300, -1);
    assert_int_equal(rows_after_save(r, path), 0);
    rig_renew(r);
    assert_int_equal(index_load(r->ix, path, 1, 2, 0, NULL), ERR_OK);
    assert_int_equal(rig_count(r, "count(order.line) = 0"), PEOPLE);
    tempdir_remove(dir);
}

/* The kept rows take a sweep several steps. */
static void forget_expired_values(struct rig *r, bool is_saved)
{
    enum { OLD = 2000, KEPT = 75000, DAYS = 8 };
    char *dir = tempdir_make();
    rig_renew(r);
    add_people(r);
    index_expire(r->ix, RIG_TODAY - 40);
    put_skus(r, KEPT, KEPT + OLD, RIG_TODAY - KEEP_DAYS, 1);
    for (uint32_t i = 0; i < DAYS; i++)
        put_skus(r, KEPT / DAYS * i, KEPT / DAYS * (i + 1), RIG_TODAY - (int32_t)i, 1);
    if (is_saved)
        assert_int_equal(index_save(r->ix, tempdir_path(dir, "index"), 1, 2, 0, NULL), ERR_OK);
    index_expire(r->ix, RIG_TODAY);
    end(r, 1);
    put_skus(r, KEPT, KEPT + 1, RIG_TODAY - 100, 1); /* on a day that the sweep has passed */
    uint64_t digest = index_digest(r->ix);
    assert_int_equal(lines_of(r)->values[0].used, KEPT + OLD);
    for (uint64_t entry = 2; entry < 5; entry++)
        end(r, entry);
    assert_int_equal(lines_of(r)->values[0].used, KEPT + 1);
    assert_int_equal(index_digest(r->ix), digest);
    put_skus(r, 0, KEPT / DAYS, RIG_TODAY, 1); /* each is found again */
    put_skus(r, KEPT + OLD, KEPT + 2 * OLD - 1, RIG_TODAY, 1);
    assert_int_equal(lines_of(r)->combos[METRIC_OWN].n, KEPT + OLD);
    assert_int_equal(lines_of(r)->values[0].n, KEPT + OLD);
    assert_int_equal(rig_count(r, "count(order.line where sku in (s0, s75000, s77001)) > 0"), 2);
    tempdir_remove(dir);
}

static void test_values_of_expired_days_are_forgotten(void **state)
{
    forget_expired_values(*state, false);
    forget_expired_values(*state, true);
}

static void test_a_filter_needs_no_room_for_each_combination(void **state)
{
    struct rig *r = *state;
    struct arena small;
    struct node *program;
    add_people(r);
    put_skus(r, 0, 20000, RIG_TODAY, 1);
    const struct index_query q = rig_query(rig_parse(r, "count(order.line where sku != s0) < 500"));
    arena_init(&small, 1024);
    assert_int_equal(program_compile(&r->ix->core, &q, &small, &program, NULL), ERR_OK);
    for (uint32_t ordinal = 0; ordinal < PEOPLE; ordinal++)
        assert_int_equal(program_matches(&r->ix->core, program, ordinal, &(uint64_t){0}),
                         ordinal == 0);
    arena_close(&small);
}

/* The One-IDs alternate between two chunks, and between runs of both. */
static void test_a_watch_follows_members_of_several_chunks_in_one_entry(void **state)
{
    enum { EACH = 100 };
    struct rig *r = *state;
    const struct line line = {1, 1, 5};
    struct index_watch_place place = from_all();
    for (uint32_t chunk = 0; chunk < 2; chunk++) {
        for (one_id i = 0; i < CHUNK_SIZE; i++)
            rig_add(r, 1 + i / 3 * 6 + i % 3 + 3 * (one_id)chunk);
    }
    index_set_today(r->ix, RIG_TODAY);
    watch(r, "w", "count(order.line where sku = s1, 9d) >= 2");
    end(r, 1);
    assert_string_equal(events_after(r, "w", &place), "");
    for (one_id m = 1; m <= EACH; m++) {
        put_line(r, m, RIG_TODAY, line, 1);
        if (m % 17 == 0)
            put_line(r, m, RIG_TODAY - 1, line, 1);
    }
    index_apply(r->ix, &(struct index_op){.kind = INDEX_AWAY, .member = 50});
    end(r, 2);
    assert_string_equal(events_after(r, "w", &place), "+17 +34 +51 +68 +85");
    for (one_id m = 1; m <= 60; m++)
        put_line(r, m, RIG_TODAY, line, -1);
    end(r, 3);
    assert_string_equal(events_after(r, "w", &place), "-17 -34 -51");
}

#define LINES_TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LINES_TEST(test_corrected_orders_count_as_their_last_version),
        LINES_TEST(test_cancelled_rows_leave_with_the_next_file),
        LINES_TEST(test_values_of_expired_days_are_forgotten),
        LINES_TEST(test_a_filter_needs_no_room_for_each_combination),
        LINES_TEST(test_a_watch_follows_members_of_several_chunks_in_one_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
