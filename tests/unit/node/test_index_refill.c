/* Refills: an index that empties a trait and an event, and fills them again while changes go on,
 * ends like one that never did. */
#include "watch_rig.h"

#include <index_probes.h>

enum { PEOPLE = 60, DAYS = 4, ENTRIES = 80 };

struct person {
    bool is_alive, is_away, has_tag;
    int city; /* 0: none */
    int32_t orders[DAYS];
};

struct world {
    struct rig *rig;
    struct rng rng;
    uint64_t applied;
    struct person people[PEOPLE + 1];
};

static const char *const CITIES[] = {NULL, "a", "b", "c"};
static const char CITY[] = "city = a", ORDERS[] = "count(order, 2d) >= 2";

static void put_op(struct rig *r, enum index_op_kind kind, one_id member)
{
    index_apply(r->ix, &(struct index_op){.kind = kind, .member = member});
}

static void put_orders(struct rig *r, one_id m, int32_t age, int32_t n)
{
    rig_order(r, m, RIG_TODAY - age, n, n * INT64_C(1000000), "milk", NULL);
}

static void emit_profile(void *ctx, one_id m)
{
    struct world *w = ctx;
    const struct person *p = &w->people[m];
    assert_true(p->is_alive);
    rig_add(w->rig, m);
    rig_tag(w->rig, m, "t", p->has_tag);
    if (p->city)
        rig_value(w->rig, m, "city", CITIES[p->city], true);
    for (int32_t age = 0; age < DAYS; age++)
        put_orders(w->rig, m, age, p->orders[age]);
    if (p->is_away)
        put_op(w->rig, INDEX_AWAY, m);
}

static void change(struct world *w)
{
    one_id m = 1 + rng_below(&w->rng, PEOPLE);
    struct person *p = &w->people[m];
    uint64_t what = rng_below(&w->rng, 10);
    int32_t age = (int32_t)rng_below(&w->rng, DAYS);
    if (!p->is_alive || what == 0) {
        *p = (struct person){.is_alive = !p->is_alive};
        put_op(w->rig, p->is_alive ? INDEX_ADD : INDEX_REMOVE, m);
    } else if (p->is_away || what == 1) {
        p->is_away = !p->is_away;
        put_op(w->rig, p->is_away ? INDEX_AWAY : INDEX_BACK, m);
    } else if (what < 4) {
        p->city = 1 + age % 3;
        p->has_tag = !p->has_tag;
        rig_value(w->rig, m, "city", CITIES[p->city], true);
        rig_tag(w->rig, m, "t", p->has_tag);
    } else {
        p->orders[age]++;
        put_orders(w->rig, m, age, 1);
    }
}

static void register_window(struct rig *r)
{
    rig_keep(r->ix,
             &(struct expr){.kind = EXPR_COUNT, .event = &r->schema->events[0], .window_days = 2});
}

static void begin(struct world *w, struct rig *r, uint64_t seed, const char *watched)
{
    *w = (struct world){.rig = r, .rng = rng_of_seed(seed)};
    rig_renew(r);
    index_set_today(r->ix, RIG_TODAY);
    register_window(r);
    watch(r, "s", watched);
    for (int i = 0; i < 300; i++)
        change(w);
    end(r, ++w->applied);
}

/* Each level gives `city` another policy, or `order` more days. */
static const struct schema *changed(const struct schema *was, int level)
{
    static struct schema next[2];
    static struct schema_trait traits[16];
    static struct schema_event events[8];
    next[0] = *was;
    next[0].traits = memcpy(traits, was->traits, was->n_traits * sizeof *traits);
    traits[schema_trait_by_name(was, bytes_of_str("city")) - was->traits].merge = MERGE_FIRST;
    next[1] = next[0];
    next[1].events = memcpy(events, was->events, was->n_events * sizeof *events);
    events[0].keep_days++;
    return &next[level];
}

static enum error_code ask(struct rig *r, const char *text)
{
    struct index_query q = rig_query(rig_parse(r, text));
    struct index_count count;
    return index_count_members(r->ix, &q, &count, &r->err);
}

static uint64_t tagged(const struct world *w)
{
    uint64_t n = 0;
    for (const struct person *p = w->people; p <= w->people + PEOPLE; p++)
        n += p->is_alive && !p->is_away && p->has_tag;
    return n;
}

/* Returns a digest of the index, its window and the watch's transitions. */
static uint64_t play(struct rig *r, uint64_t seed, const char *watched, bool refills)
{
    struct world w;
    begin(&w, r, seed, watched);
    while (w.applied < ENTRIES) {
        uint32_t cursor = 0;
        change(&w);
        if (refills && (w.applied == 5 || w.applied == 6 + seed % 30)) {
            assert_true(index_switch_schema(r->ix, changed(r->schema, w.applied > 5)));
            register_window(r);
        }
        change(&w);
        assert_true(index_refill(r->ix, 2, emit_profile, &w));
        if (w.applied % 7 == 0) /* ordinals are taken again, on both sides of the refill */
            (void)index_scrub(r->ix, &cursor, false);
        end(r, ++w.applied);
        assert_int_equal(rig_count(r, "tag(t)"), tagged(&w));
        if (refills && w.applied == 6)
            assert_int_equal(ask(r, "city = a"), watched == CITY ? ERR_OK : ERR_BUSY);
    }
    assert_false(index_is_refilling(r->ix));
    uint64_t digest = index_digest(r->ix) + rig_count(r, ORDERS);
    const struct journal *j = &r->ix->core.watches.slots[0]->journal;
    for (uint32_t i = 0; i < j->n; i++)
        digest = digest * 31 + journal_at(j, i)->member + (journal_at(j, i)->stamp << 8);
    arena_reset(&r->arena);
    return digest;
}

static void test_a_refill_beside_changes_loses_and_doubles_nothing(void **state)
{
    static const char *const WATCHED[] = {"tag(t)", CITY, ORDERS};
    for (uint64_t seed = 1; seed <= 60; seed++) {
        const char *watched = WATCHED[seed % 3];
        assert_int_equal(play(*state, seed, watched, true), play(*state, seed, watched, false));
    }
}

static enum error_code break_down(struct rig *r, const char *by)
{
    struct index_query q = rig_query(rig_parse(r, "true"));
    struct rig_group *groups;
    size_t n;
    return rig_breakdown(r, &q, by, NULL, &groups, &n);
}

static enum error_code list(struct rig *r, struct index_field field)
{
    struct index_query q = rig_query(rig_parse(r, "true"));
    struct index_rows rows;
    return index_list_rows(r->ix, &q, 0, 10, &field, 1, &r->arena, &rows, &r->err);
}

static void test_only_what_reads_the_emptied_parts_is_refused(void **state)
{
    struct rig *r = *state;
    struct world w;
    const struct schema_trait *city = schema_trait_by_name(r->schema, bytes_of_str("city"));
    begin(&w, r, 1, "tag(t)");
    index_allow_row_files(r->ix, 0);
    assert_true(index_switch_schema(r->ix, changed(r->schema, 1)));
    for (int is_done = 0; is_done < 2; is_done++) {
        enum error_code code = is_done ? ERR_OK : ERR_BUSY;
        assert_int_equal(ask(r, "points > 1 or count(view) > 0 or level = gold"), ERR_OK);
        assert_int_equal(ask(r, "tag(t) or not exists(city)"), code);
        assert_int_equal(ask(r, ORDERS), code);
        assert_int_equal(ask(r, "last(order) > 3d ago"), code);
        assert_int_equal(break_down(r, "city"), code);
        assert_int_equal(break_down(r, "order.category"), code);
        assert_int_equal(list(r, (struct index_field){INDEX_FIELD_TRAIT, city, NULL}), code);
        assert_int_equal(index_save(r->ix, "/dev/null/index", 1, 2, 0, NULL) == ERR_BUSY, !is_done);
        watch(r, "s", "city = a"); /* a new watch makes one step do it all */
        assert_true(index_refill(r->ix, 1, emit_profile, &w));
        end(r, ++w.applied);
    }
}

static bool always(void *ctx)
{
    (void)ctx;
    return true;
}

static void make_file_due(struct rig *r)
{
    r->ix->core.events[0].metric.chunks[0].partitions->is_stale = true;
}

static void refill_damaged_rows(struct rig *r, bool by_check)
{
    struct world w;
    char *dir = tempdir_make(), path[512];
    (void)snprintf(path, sizeof path, "%s/index", dir);
    begin(&w, r, 2, "tag(t)");
    uint64_t digest = index_digest(r->ix), buyers = rig_count(r, ORDERS);
    assert_int_equal(index_save(r->ix, path, 1, 2, 0, &r->err), ERR_OK);
    assert_int_equal(index_verify(r->ix, always, NULL, &r->err), ERR_OK);
    assert_false(index_is_refilling(r->ix));
    const uint8_t *count = metric_count_column(r->ix->core.events[0].metric.chunks[0].blocks);
    FILE *f = fopen(tempdir_path(dir, "index.1"), "r+b");
    assert_true(f &&
                fseek(f, count - row_files_get(r->ix->saved.rows, 1).bytes.data, SEEK_SET) == 0 &&
                fputs("damage", f) >= 0 && fclose(f) == 0);
    make_file_due(r);
    assert_int_equal(by_check ? index_verify(r->ix, always, NULL, &r->err)
                              : index_save(r->ix, path, 1, 2, 0, &r->err),
                     ERR_CORRUPT);
    while (index_is_refilling(r->ix))
        assert_true(index_refill(r->ix, 5, emit_profile, &w));
    rig_publish(r);
    assert_int_equal(index_digest(r->ix), digest);
    if (by_check) /* the same file does not start another refill */
        assert_int_equal(index_verify(r->ix, always, NULL, &r->err), ERR_OK);
    assert_int_equal(index_save(r->ix, path, 1, 2, 0, &r->err), ERR_OK);
    assert_int_equal(index_digest(r->ix), digest);
    assert_int_equal(rig_count(r, ORDERS), buyers);
    tempdir_remove(dir);
}

static void test_rows_that_are_damaged_in_the_file_are_refilled(void **state)
{
    refill_damaged_rows(*state, false);
}

static void test_a_check_finds_damaged_rows(void **state)
{
    refill_damaged_rows(*state, true);
}

struct saving {
    struct rig *rig;
    const char *path;
    int saves;
};

static bool save_again(void *ctx)
{
    struct saving *s = ctx;
    if (s->saves++ == 0)
        make_file_due(s->rig);
    assert_int_equal(index_save(s->rig->ix, s->path, 1, 2, 0, &s->rig->err), ERR_OK);
    return true;
}

static void test_a_check_goes_on_when_a_save_replaces_a_file(void **state)
{
    struct rig *r = *state;
    struct world w;
    char *dir = tempdir_make();
    struct saving s = {r, tempdir_path(dir, "index"), 0};
    begin(&w, r, 2, "tag(t)");
    assert_int_equal(index_verify(r->ix, save_again, &s, &r->err), ERR_OK);
    assert_int_equal(s.saves, 0); /* nothing is mapped yet */
    assert_int_equal(index_save(r->ix, s.path, 1, 2, 0, &r->err), ERR_OK);
    assert_int_equal(index_verify(r->ix, save_again, &s, &r->err), ERR_OK);
    assert_int_equal(s.saves, 2);
    assert_false(index_is_refilling(r->ix));
    tempdir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_refill_beside_changes_loses_and_doubles_nothing),
        TEST(test_only_what_reads_the_emptied_parts_is_refused),
        TEST(test_rows_that_are_damaged_in_the_file_are_refilled),
        TEST(test_a_check_finds_damaged_rows),
        TEST(test_a_check_goes_on_when_a_save_replaces_a_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
