/* Two indexes take the same log. One keeps its watches' programs; the other compiles for each
 * entry. */
#include "compile_internal.h"
#include "watch_program.h"
#include "watch_rig.h"

enum { MEMBERS = 24, ENTRIES = 1200 };

static const char *const TEXTS[] = {
    "tag(v1) or tag(v2)",
    "channel(v1, 3d) or channel(v2)",
    "city in (v1, v2)",
    "points * 2 > growth + 3",
    "count(order where category = v1, 3d) >= 1",
    "count(order where category != v2, 2d) * 4 > points",
    "top(order.category by amount, 5d) = v1",
    "last(order where category = v2) > 2d ago",
    "last(view) >= 3h ago",
    "(case tag(v1): v2, points > 6: v1, else v0) = (city)",
    "distinct(order.category, 4d) >= 2",
};
enum { N_TEXTS = sizeof TEXTS / sizeof *TEXTS };

struct twin {
    struct rig *rig;
    struct rng rng;
    int32_t today;
    int64_t now;
    char *dir;
};

static void set_watches(struct rig *r, size_t shift)
{
    struct index_watch list[N_TEXTS + 1];
    struct buf fields = {0};
    const char name[] = {(char)INDEX_WATCH_FIELDS_MARK, 'f', '\0'};
    for (size_t i = 0; i < N_TEXTS; i++)
        list[i] = (struct index_watch){bytes_of_str(TEXTS[i]),
                                       bytes_of_str(TEXTS[(i + shift) % N_TEXTS])};
    buf_put_bytes(&fields, bytes_of_str("points + count(order where category = v1, 3d)"));
    buf_put_bytes(&fields, bytes_of_str("city"));
    list[N_TEXTS] = (struct index_watch){bytes_of_str(name), buf_bytes(&fields)};
    index_set_watches(r->ix, list, N_TEXTS + 1);
    buf_free(&fields);
}

static void view_now(const struct twin *t, one_id m)
{
    index_apply(t->rig->ix, &(struct index_op){.kind = INDEX_LAST,
                                               .member = m,
                                               .name = name_id_of(NAME_EVENT, bytes_of_str("view")),
                                               .number = t->today,
                                               .second = t->now,
                                               .on = true});
}

/* Members and values are few, so values leave their dictionaries and come back with other numbers.
 */
static void change_member(struct twin *t, one_id m)
{
    char text[8], other[8];
    struct rig *r = t->rig;
    const uint64_t values = rng_below(&t->rng, 4) ? 3 : 30;
    (void)snprintf(text, sizeof text, "v%u", (uint8_t)rng_below(&t->rng, values));
    (void)snprintf(other, sizeof other, "v%u", (uint8_t)rng_below(&t->rng, 30));
    const int64_t number = (int64_t)rng_below(&t->rng, 10);
    const uint64_t kind = rng_below(&t->rng, 9);
    uint32_t ordinal;
    if (!ids_find(&r->ix->core.ids, m, &ordinal)) /* a step's last value is kept by ordinal */
        rig_add(r, m);
    if (kind == 0)
        rig_tag(r, m, text, number < 4);
    else if (kind == 1)
        rig_seen(r, m, text, t->today, number < 4);
    else if (kind == 2)
        rig_value(r, m, "city", text, true);
    else if (kind == 3)
        rig_number(r, m, "points", number, true);
    else if (kind == 4)
        rig_remove(r, m);
    else if (kind == 5)
        view_now(t, m);
    else
        rig_order(r, m, t->today, 1, number * DECIMAL_ONE, text, other);
}

/* Drops the values that no event uses, and renumbers their combinations. */
static void scrub(struct rig *r)
{
    for (uint32_t cursor = 0; index_scrub(r->ix, &cursor, true) != INDEX_SCRUB_DONE;)
        continue;
    rig_publish(r);
}

/* The first of a pair saves the whole index, and the second its changes. */
static bool is_restart(uint64_t entry)
{
    return entry % 400 == 200 || entry % 400 == 203;
}

/* The replay of the file of changes compiles programs, before the core moves. */
static void restart(const struct twin *t)
{
    const atomic_bool is_urgent = true;
    const char *path = tempdir_path(t->dir, "index");
    struct rig *r = t->rig;
    index_freeze(r->ix, false);
    assert_int_equal(index_save_frozen(r->ix, path, 1, 0, &is_urgent, &r->err), ERR_OK);
    rig_renew(r);
    assert_int_equal(index_load(r->ix, path, 1, 0, 0, &r->err), ERR_OK);
}

static void take_entry(struct twin *t, uint64_t entry)
{
    struct rig *r = t->rig;
    const uint64_t kind = rng_below(&t->rng, 150);
    for (one_id m = 1; kind >= 140 && m <= MEMBERS; m++)
        change_member(t, m);
    change_member(t, 1 + rng_below(&t->rng, 2));
    t->now += entry % 16 == 0 ? 3600 : 0;
    if (kind < 3) {
        t->today += kind == 0 ? 401 : 1;
        t->now = (int64_t)t->today * 86400;
        index_expire(r->ix, t->today);
        index_set_today(r->ix, t->today);
    } else if (kind < 6) {
        rig_keep(r->ix, rig_parse(r, TEXTS[entry % N_TEXTS]));
    } else if (kind == 6) {
        set_watches(r, entry);
    } else if (kind == 7) {
        assert_true(index_switch_schema(r->ix, r->schema));
    }
    index_set_now(r->ix, t->now);
    end(r, entry);
    if (kind >= 8 && kind < 14)
        core_clean_chunk(&r->ix->core, 0);
    else if (kind >= 14 && kind < 18)
        scrub(r);
    if (is_restart(entry))
        restart(t);
}

static void expect_same(const struct watch *a, const struct watch *b)
{
    assert_true(watch_is_parsed(a) && !watch_has_failed(a));
    assert_int_equal(a->journal.n, b->journal.n);
    for (uint32_t i = a->journal.n > MEMBERS ? a->journal.n - MEMBERS : 0; i < a->journal.n; i++)
        assert_memory_equal(journal_at(&a->journal, i), journal_at(&b->journal, i),
                            sizeof(struct journal_transition));
}

static void compare_twins(struct twin *twins)
{
    for (uint64_t entry = 1; entry <= ENTRIES; entry++) {
        take_entry(&twins[0], entry);
        take_entry(&twins[1], entry);
        for (size_t i = 0; i <= N_TEXTS; i++) {
            const struct watch *kept = twins[0].rig->ix->core.watches.slots[i];
            struct watch *fresh = twins[1].rig->ix->core.watches.slots[i];
            expect_same(kept, fresh);
            assert_true(entry < ENTRIES || (kept->program && kept->journal.n > 20));
            watch_program_forget(fresh);
        }
    }
}

static void test_kept_programs_give_the_transitions_of_new_ones(void **state)
{
    void *other = NULL;
    assert_int_equal(rig_setup(&other), 0);
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct twin twins[2];
        for (size_t i = 0; i < 2; i++) {
            twins[i] = (struct twin){i ? other : *state, rng_of_seed(seed), RIG_TODAY,
                                     (int64_t)RIG_TODAY * 86400, tempdir_make()};
            rig_renew(twins[i].rig);
            index_set_today(twins[i].rig->ix, RIG_TODAY);
            set_watches(twins[i].rig, 0);
        }
        compare_twins(twins);
        tempdir_remove(twins[0].dir);
        tempdir_remove(twins[1].dir);
    }
    assert_int_equal(rig_teardown(&other), 0);
}

/* Marks the program's root, and tells whether it had the mark. */
static bool is_same_program(struct rig *r)
{
    struct comparison k = {.core = &r->ix->core, .watch = r->ix->core.watches.slots[0]};
    assert_int_equal(watch_program_begin(&k, &r->err), ERR_OK);
    const bool is_marked = k.root->estimate == UINT64_MAX;
    k.root->estimate = UINT64_MAX;
    watch_program_end(k.watch);
    return is_marked;
}

static void test_program_stays_until_its_dictionary_changes(void **state)
{
    struct rig *r = *state;
    watch(r, "w", "tag(a) or points > 5");
    end(r, 1);
    assert_false(is_same_program(r));
    rig_add(r, 1);
    rig_value(r, 1, "city", "Wuhan", true);
    end(r, 2);
    assert_true(is_same_program(r));
    rig_tag(r, 1, "b", true);
    end(r, 3);
    assert_false(is_same_program(r));
}

static void test_program_with_too_many_filters_is_not_kept(void **state)
{
    struct rig *r = *state;
    struct index_watch_place place = from_all();
    char text[4096];
    size_t len = 0;
    for (int i = 0; i < COMPILER_INPUTS_MAX; i++)
        len += (size_t)snprintf(text + len, sizeof text - len,
                                "count(order where category = v%d, 3d) > 0 or ", i);
    (void)snprintf(text + len, sizeof text - len,
                   "tag(a) or count(view where category = x, 3d) > 0");
    index_set_today(r->ix, RIG_TODAY);
    watch(r, "w", text);
    rig_add(r, 1);
    end(r, 1);
    assert_null(r->ix->core.watches.slots[0]->program);
    rig_view(r, 1, RIG_TODAY, 1, "x");
    end(r, 2);
    assert_string_equal(events_after(r, "w", &place), "+1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_kept_programs_give_the_transitions_of_new_ones),
        TEST(test_program_stays_until_its_dictionary_changes),
        TEST(test_program_with_too_many_filters_is_not_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
