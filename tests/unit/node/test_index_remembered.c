/* Saved conditions, whose results are remembered, against the same conditions written out. */
#include "index_internal.h"
#include "index_model.h"
#include "program_internal.h"

#include <segment_index/report.h>

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define NET "sum(order.amount, 30d) - count(view, 9d)"
#define TIER "(case " NET " >= 500: gold, " NET " >= 1: silver, count(view, 7d) > 0: none)"
#define AGAIN "count(order, first(view, 9d) - 5d..today) >= 1"
#define RICH "points * 2 > growth"

enum { MEMBERS = 1200, SAVED = 8 };
enum { DENSE = 6000 }; /* a report lists fewer members, and reads no columns or slices */

/* Each is the segment s<its place>. */
static const struct {
    const char *saved, *fresh;
} CONDITIONS[SAVED] = {
    {RICH, RICH},
    {"tier = silver", TIER " = silver"},
    {"(tier at 3d ago) != gold or segment(s0)", "(" TIER " at 3d ago) != gold or " RICH},
    {"count(order, 5d) >= 1 and has(phone)", "count(order, 5d) >= 1 and has(phone)"},
    {"count(order) + count(view) > 2", "count(order) + count(view) > 2"},
    {"bucket(\"a\") < 50", "bucket(\"a\") < 50"},
    {"points + qty < 0", "points + qty < 0"},
    {AGAIN, AGAIN},
};

struct world {
    struct rig *rig;
    struct model model;
    const struct measure *tier;
    const struct expr *segments[SAVED], *differences[SAVED];
};

static const struct measure *computed(const void *ctx, struct bytes name)
{
    return bytes_equal(name, bytes_of_str("tier")) ? ((const struct world *)ctx)->tier : NULL;
}

static const struct expr *segment(void *ctx, struct bytes name)
{
    return ((struct world *)ctx)->segments[name.data[1] - '0'];
}

static struct expr_scope scope_of(const struct world *w)
{
    return (struct expr_scope){.schema = w->rig->schema, .computed = computed, .ctx = w};
}

static const struct expr *parsed(struct world *w, const char *text)
{
    const struct expr_scope scope = scope_of(w);
    struct expr *e = NULL;
    struct bytes copy = arena_copy(&w->rig->arena, bytes_of_str(text));
    if (expr_parse_in(copy, &scope, &w->rig->arena, &e, &w->rig->err) != ERR_OK)
        fail_msg("%s: %s", text, w->rig->err.msg);
    return e;
}

static struct index_query query_of(struct world *w, const struct expr *e, int32_t today)
{
    return (struct index_query){.expr = e, .today = today, .segment = segment, .segment_ctx = w};
}

/* UINT64_MAX: it has failed. */
static uint64_t count_of(struct world *w, const struct expr *e, int32_t today)
{
    struct index_query q = query_of(w, e, today);
    struct index_count count;
    struct error err;
    return index_count_members(w->rig->ix, &q, &count, &err) == ERR_OK ? count.members : UINT64_MAX;
}

static void apply(struct world *w, enum index_op_kind kind, one_id member)
{
    index_apply(w->rig->ix, &(struct index_op){.kind = kind, .member = member});
}

/* Hidden members come first, so that the others lie in two chunks. */
static void world_open(struct world *w, struct rig *r, uint64_t seed)
{
    char text[1024];
    struct measure *tier = NULL;
    *w = (struct world){.rig = r};
    const struct expr_scope scope = scope_of(w);
    assert_int_equal(measure_parse(bytes_of_str(TIER), &scope, &r->arena, &tier, NULL), ERR_OK);
    w->tier = tier;
    for (size_t i = 0; i < SAVED; i++) {
        const char *fresh = CONDITIONS[i].fresh;
        w->segments[i] = parsed(w, CONDITIONS[i].saved);
        (void)snprintf(text, sizeof text,
                       "segment(s%zu) and not (%s) or not segment(s%zu) and (%s)", i, fresh, i,
                       fresh);
        w->differences[i] = parsed(w, text);
    }
    rig_renew(r);
    for (one_id id = MEMBERS + 1; id <= CHUNK_SIZE + MEMBERS / 2; id++) {
        rig_add(r, id);
        apply(w, INDEX_AWAY, id);
    }
    model_init(&w->model, r, MEMBERS, seed);
    for (size_t i = 0; i < MEMBERS; i++)
        model_fill(&w->model, &w->model.members[i]);
    index_set_today(r->ix, w->model.today);
    rig_keep(r->ix, seed % 2 ? NULL : parsed(w, TIER " = gold or count(order, 5d) > 0"));
    rig_publish(r);
}

static void add_lot(struct world *w, one_id member, int32_t day)
{
    index_apply(w->rig->ix,
                &(struct index_op){.kind = INDEX_LOT,
                                   .member = member,
                                   .name = name_id_of(NAME_TRAIT, bytes_of_str("points")),
                                   .number = 100000,
                                   .event = &(struct index_event){.day = day}});
}

static void change(struct world *w)
{
    struct model *m = &w->model;
    struct index *ix = w->rig->ix;
    const one_id member = 1 + rng_below(&m->rng, MEMBERS);
    const uint64_t kind = rng_below(&m->rng, 16);
    uint32_t cursor = 0;
    if (kind == 0) {
        index_set_today(ix, ++m->today);
    } else if (kind == 1) {
        model_expire(m, m->today + 60 + (int32_t)rng_below(&m->rng, 20));
    } else if (kind == 2) {
        index_apply(ix, &(struct index_op){.kind = INDEX_LAPSE, .number = m->today + 2});
    } else if (kind == 3) {
        while (index_scrub(ix, &cursor, true) != INDEX_SCRUB_DONE)
            continue;
    } else if (kind == 4) { /* wraps the rings */
        model_events(m, 40, 3);
        for (one_id i = 0; i < (one_id)3 * REMEMBERED_RING; i++)
            rig_tag(w->rig, 1 + i % 9 * 131, "busy", true);
    } else if (kind < 8) {
        apply(w, kind == 5 ? INDEX_AWAY : INDEX_BACK, 1 + member % 4);
        add_lot(w, member, m->today + (int32_t)kind - 6);
    } else {
        model_events(m, kind == 8 ? 900 : 20, 10);
        for (int i = 0; i < 40; i++)
            model_step(m);
    }
}

static void test_remembered_results_equal_fresh_ones(void **state)
{
    const char *seeds = getenv("ONEID_SIM_SEEDS"); /* NOLINT(concurrency-mt-unsafe) */
    for (uint64_t seed = 0; seed < (seeds ? strtoull(seeds, NULL, 10) : 2); seed++) {
        struct world w;
        world_open(&w, *state, seed);
        for (int round = 0; round < 90; round++) {
            change(&w);
            rig_publish(w.rig);
            for (size_t i = 0; i < SAVED; i++) {
                uint64_t luck = rng_below(&w.model.rng, 8);
                if (luck > 1 && count_of(&w, w.differences[i], w.model.today + (luck == 2)) != 0)
                    fail_msg("seed %d, round %d: %s", (int)seed, round, CONDITIONS[i].saved);
            }
        }
        model_close(&w.model);
    }
}

struct reader_thread {
    pthread_t thread;
    struct world *world;
    int wrong;
    bool is_done;
};

static void *read_differences(void *arg)
{
    struct reader_thread *t = arg;
    for (size_t i = 0; i < 100; i++)
        t->wrong += count_of(t->world, t->world->differences[i % SAVED], RIG_TODAY) != 0;
    __atomic_store_n(&t->is_done, true, __ATOMIC_RELEASE);
    return NULL;
}

static void test_threads_share_results_beside_the_writer(void **state)
{
    struct world w;
    struct reader_thread readers[3];
    world_open(&w, *state, 2);
    for (struct reader_thread *t = readers; t < readers + 3; t++) {
        *t = (struct reader_thread){.world = &w};
        assert_int_equal(pthread_create(&t->thread, NULL, read_differences, t), 0);
    }
    for (struct reader_thread *t = readers; t < readers + 3; t++) {
        while (!__atomic_load_n(&t->is_done, __ATOMIC_ACQUIRE)) {
            model_step(&w.model);
            while (!index_publish(w.rig->ix))
                (void)sched_yield();
        }
    }
    for (struct reader_thread *t = readers; t < readers + 3; t++) {
        assert_int_equal(pthread_join(t->thread, NULL), 0);
        assert_int_equal(t->wrong, 0);
    }
    model_close(&w.model);
}

static uint64_t rows_read_by(struct world *w, const char *text)
{
    const struct core *c = &w->rig->ix->core;
    struct index_query q = query_of(w, parsed(w, text), RIG_TODAY);
    struct node *root = NULL;
    struct run run;
    assert_int_equal(program_compile(c, &q, &w->rig->arena, &root, NULL), ERR_OK);
    assert_int_equal(run_init(&run, c, &q, &root, 1, NULL), ERR_OK);
    (void)run_count_chunk(&run, root, 1);
    uint64_t rows = run.rows_read;
    run_close(&run);
    return rows;
}

static void test_only_saved_conditions_are_remembered(void **state)
{
    struct world w;
    world_open(&w, *state, 1);
    model_events(&w.model, 500, 3);
    rig_publish(w.rig);
    for (int again = 0; again < 2; again++) {
        assert_true(rows_read_by(&w, TIER " = gold") > 0);
        assert_int_equal(rows_read_by(&w, "tier = gold") == 0, again);
        assert_int_equal(rows_read_by(&w, "segment(s3)") == 0, again);
    }
    w.segments[0] = parsed(&w, "last(order) > 30min ago or count(order, 9d) > 1");
    w.segments[1] = parsed(&w, "segment(s0) or " RICH);
    for (int again = 0; again < 2; again++)
        assert_true(rows_read_by(&w, "segment(s1)") > 0);
    model_close(&w.model);
}

static void test_new_definitions_replace_old_results(void **state)
{
    struct world w;
    char text[64];
    size_t full = 0;
    world_open(&w, *state, 1);
    w.segments[1] = parsed(&w, "segment(s0) or qty * 2 = 1");
    for (int i = 1; i <= REMEMBERED_MAX; i++) {
        (void)snprintf(text, sizeof text, "bucket(\"%d\") < 50", i);
        w.segments[0] = parsed(&w, text);
        assert_int_equal(count_of(&w, parsed(&w, "segment(s1)"), RIG_TODAY),
                         count_of(&w, w.segments[0], RIG_TODAY));
        full = i == REMEMBERED_MAX / 2 ? remembered_bytes(w.rig->ix->core.remembered) : full;
    }
    assert_true(full > 0);
    assert_int_equal(remembered_bytes(w.rig->ix->core.remembered), full);
    assert_true(index_switch_schema(w.rig->ix, w.rig->schema));
    assert_int_equal(remembered_bytes(w.rig->ix->core.remembered), 0);
    model_close(&w.model);
}

static struct report_share share_of(struct world *w, const char *by, const char *measures,
                                    struct report *r)
{
    const struct expr_scope scope = scope_of(w);
    struct index_query q = query_of(w, parsed(w, "has(phone)"), RIG_TODAY);
    struct report_share share = {0};
    if (report_parse(bytes_of_str(by), bytes_of_str(measures), &scope, &w->rig->arena, r,
                     &w->rig->err) ||
        index_report(w->rig->ix, &q, r, &(struct report_round){.wants_totals = true},
                     &w->rig->arena, &share, &(uint64_t){0}, &w->rig->err))
        fail_msg("%s", w->rig->err.msg);
    return share;
}

/* The second keys hide a case or a column, so that each member's value is read. */
static void test_reports_by_arms_and_columns_equal_those_by_values(void **state)
{
    static const char *const CASES[][3] = {
        {"tier, tier at 3d ago", "coalesce(tier, tier), tier at 3d ago", "count"},
        {"tier", "coalesce(tier, tier)", "count, sum(score), min(birth), count(" RICH ")"},
        {"city", "coalesce(city, city)", "count, avg(score), sum(points)"},
        {"city", "coalesce(city, city)", "count, count(order, 5d), avg(sum(order.amount, 30d))"},
        {"count(order, 5d)", "0 + count(order, 5d)", "count, sum(count(order, 5d))"}};
    struct world w;
    struct report r;
    world_open(&w, *state, 2);
    for (one_id id = MEMBERS + 1; id <= DENSE; id++) {
        rig_add(w.rig, id);
        rig_has(w.rig, id, "phone", true);
        rig_value(w.rig, id, "city", id % 2 ? "a" : "b", true);
    }
    for (one_id id = 1; id <= DENSE; id++) { /* narrow columns, in which some have no value */
        rig_number(w.rig, id, "score", (int64_t)id * 977 - 50000, id % 5 != 0);
        rig_number(w.rig, id, "points", (int64_t)id % 200 - 70, id % 3 != 0);
    }
    model_events(&w.model, 3000, 6);
    rig_publish(w.rig);
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        const struct report_share a = share_of(&w, CASES[i][0], CASES[i][2], &r),
                                  b = share_of(&w, CASES[i][1], CASES[i][2], &r);
        size_t equal = 0;
        for (size_t pair = 0; pair < a.n_groups * b.n_groups; pair++) {
            const size_t x = pair / b.n_groups, y = pair % b.n_groups;
            if (report_labels_compare(&a.labels[x * r.n_keys], &b.labels[y * r.n_keys], r.n_keys))
                continue;
            for (size_t t = 0; t < r.n_totals; t++) {
                const struct report_cell *p = &a.totals[x * r.n_totals + t],
                                         *q = &b.totals[y * r.n_totals + t];
                equal += p->members == q->members && p->sum == q->sum;
            }
        }
        assert_true(a.n_groups > 2);
        assert_int_equal(a.n_groups, b.n_groups);
        assert_int_equal(equal, a.n_groups * r.n_totals);
    }
    model_close(&w.model);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_remembered_results_equal_fresh_ones),
        TEST(test_threads_share_results_beside_the_writer),
        TEST(test_only_saved_conditions_are_remembered),
        TEST(test_new_definitions_replace_old_results),
        TEST(test_reports_by_arms_and_columns_equal_those_by_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
