/* The pairs of the search index: their size, files, scrubs, expiry and refills. */
#include "index_rig.h"
#include "tempdir.h"

#include <index_probes.h>
#include <segment_index/search.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define YAML(order)                                                                                \
    "cluster: search\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"       \
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"                                         \
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"                                       \
    "identities: [{name: phone, limit: 3}]\ntraits: [{name: name, type: string}]\n"                \
    "events: {order: {key: no, keep_days: 90, metrics: [count], fields: {no: text}, " order "}}\n"

enum { HISTORY_DAYS = 400, ROOM = 8 };
static const char SEARCHED[] = YAML("history_days: 400, search: true");
static const char PLAIN[] = YAML("history_days: 400");

static struct rig *use_schema(struct rig *r, const char *text)
{
    struct cluster_config *next;
    assert_int_equal(cluster_config_parse("t.yml", bytes_of_str(text), &next, &r->err), ERR_OK);
    assert_true(index_switch_schema(r->ix, &next->schema));
    cluster_config_close(r->config);
    r->config = next;
    r->schema = &next->schema;
    return r;
}

static struct rig *begin(void **state, const char *text)
{
    rig_renew(use_schema(*state, text));
    return *state;
}

static void order(struct rig *r, one_id member, const char *key, int32_t day, bool on)
{
    index_apply(r->ix, &(struct index_op){.kind = INDEX_SEARCH,
                                          .member = member,
                                          .name = r->schema->events[0].id,
                                          .number = index_search_number(bytes_of_str(key), day),
                                          .on = on});
}

static void add_buyer(struct rig *r, one_id member, const char *key)
{
    rig_add(r, member);
    order(r, member, key, RIG_TODAY, true);
}

/* Either text may be NULL. The result lasts until the next call. */
static struct index_candidates find(struct rig *r, const char *key, const char *name)
{
    static struct index_candidate items[ROOM];
    struct index_candidates out = {.items = items, .cap = ROOM};
    struct index_search_term term = {key ? r->schema->events[0].id : 0, bytes_of_str(key),
                                     name ? r->schema->traits[0].id : 0, bytes_of_str(name), false};
    struct index_query q = rig_query(NULL);
    rig_publish(r);
    assert_int_equal(index_search(r->ix, &q, &term, 1, &out, &r->err), ERR_OK);
    return out;
}

static uint64_t bytes_of_pairs(struct rig *r)
{
    struct index_memory memory;
    index_get_memory(r->ix, &memory);
    return memory.search;
}

static void test_an_order_takes_less_than_seven_bytes(void **state)
{
    enum { MEMBERS = 70000, ORDERS = 3 * MEMBERS };
    struct rig *r = begin(state, SEARCHED);
    for (unsigned i = 0; i < ORDERS; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "A%u", i);
        if (i < MEMBERS) {
            rig_add(r, 1 + i);
            rig_value(r, 1 + i, "name", i % 2 ? "odd" : "even", true);
        }
        order(r, 1 + i % MEMBERS, key, RIG_TODAY, true);
    }
    assert_in_range(bytes_of_pairs(r), 6 * ORDERS, 7 * ORDERS);
    assert_int_equal(find(r, "A209999", "odd").items[0].member, MEMBERS);
    assert_int_equal(find(r, "A209999", "even").n, 0);
    assert_true(find(r, NULL, "odd").has_more);
    use_schema(r, PLAIN);
    assert_int_equal(bytes_of_pairs(r), 0);
}

/* test_search.py relies on these two keys having one hash. */
static void test_equal_pairs_are_removed_one_by_one(void **state)
{
    struct rig *r = begin(state, SEARCHED);
    add_buyer(r, 1, "K98973");
    order(r, 1, "K160794", RIG_TODAY, true);
    assert_int_equal(find(r, "K98973", NULL).n, 1);
    order(r, 1, "K98973", RIG_TODAY, false);
    assert_int_equal(find(r, "K98973", NULL).n, 1);
    order(r, 1, "K160794", RIG_TODAY, false);
    assert_int_equal(find(r, "K98973", NULL).n, 0);
}

/* For longer than the periods take to wrap. */
static void test_pairs_last_for_the_history_and_a_week_more_at_most(void **state)
{
    enum { DAYS = 2500 };
    static char keys[DAYS][16];
    struct rig *r = begin(state, SEARCHED);
    rig_add(r, 1);
    for (int32_t i = 0; i < DAYS; i++) {
        (void)snprintf(keys[i], sizeof keys[i], "A%d", i);
        order(r, 1, keys[i], RIG_TODAY + i, true);
        index_expire(r->ix, RIG_TODAY + i);
        assert_int_equal(find(r, keys[i < HISTORY_DAYS ? 0 : i - HISTORY_DAYS], NULL).n, 1);
        if (i >= HISTORY_DAYS + 7)
            assert_int_equal(find(r, keys[i - HISTORY_DAYS - 7], NULL).n, 0);
    }
}

static void save_and_load(struct rig *r, const char *path, bool is_whole)
{
    atomic_bool is_urgent = true;
    index_set_applied(r->ix, index_applied(r->ix) + 1);
    rig_publish(r);
    index_freeze(r->ix, is_whole);
    assert_int_equal(index_save_frozen(r->ix, path, 1, 0, &is_urgent, &r->err), ERR_OK);
    rig_renew(r);
    assert_int_equal(index_load(r->ix, path, 1, 0, 0, &r->err), ERR_OK);
}

/* A pair begins with its position, and three bytes of its hash. */
static bool file_has_pair(const char *path, uint16_t position, const char *key)
{
    static uint8_t data[1 << 16];
    const uint64_t pair = (uint64_t)index_search_number(bytes_of_str(key), 0) << 16 | position;
    FILE *f = fopen(path, "rb");
    assert_non_null(f);
    size_t n = fread(data, 1, sizeof data, f), at = 0;
    assert_true(fclose(f) == 0 && n < sizeof data);
    while (at + 5 <= n && memcmp(data + at, &pair, 5) != 0)
        at++;
    return at + 5 <= n;
}

static void test_files_keep_pairs_until_a_scrub(void **state)
{
    struct rig *r = begin(state, SEARCHED);
    char *folder = tempdir_make();
    const char *path = tempdir_path(folder, "index");
    add_buyer(r, 1, "stays");
    add_buyer(r, 2, "erased");
    save_and_load(r, path, true);
    add_buyer(r, 3, "later");
    index_apply(r->ix, &(struct index_op){.kind = INDEX_AWAY, .member = 3}); /* still found */
    index_apply(r->ix, &(struct index_op){.kind = INDEX_ERASE, .member = 2});
    save_and_load(r, path, false);
    assert_int_equal(find(r, "stays", NULL).n + find(r, "later", NULL).n, 2);
    assert_int_equal(find(r, "erased", NULL).n, 0);
    assert_true(file_has_pair(path, 1, "erased") && !file_has_pair(path, 2, "later"));

    for (uint32_t cursor = 0; index_scrub(r->ix, &cursor, true) != INDEX_SCRUB_DONE;)
        continue;
    save_and_load(r, path, true);
    assert_true(!file_has_pair(path, 1, "erased") && file_has_pair(path, 2, "later"));
    rig_add(r, 4);
    assert_int_equal(find(r, "erased", NULL).n, 0);
    rig_renew(use_schema(r, PLAIN));
    assert_int_equal(index_load(r->ix, path, 1, 0, 0, &r->err), ERR_MISMATCH);
    tempdir_remove(folder);
}

static void emit_member(void *rig, one_id member)
{
    order(rig, member, "A", RIG_TODAY, true);
}

static void test_a_refill_adds_each_pair_once(void **state)
{
    struct rig *r = begin(state, PLAIN);
    rig_add(r, 1);
    rig_add(r, 2);
    use_schema(r, SEARCHED);
    assert_true(index_refill(r->ix, 1, emit_member, r));
    order(r, 1, "B", RIG_TODAY, true);
    order(r, 2, "A", RIG_TODAY, true); /* its profile brings it */
    assert_true(find(r, "A", NULL).is_filling);
    assert_true(index_refill(r->ix, 2, emit_member, r));
    assert_false(find(r, "A", NULL).is_filling);
    assert_int_equal(find(r, "A", NULL).n, 2);
    order(r, 2, "A", RIG_TODAY, false);
    use_schema(r, SEARCHED);
    assert_false(index_is_refilling(r->ix));
    assert_int_equal(find(r, "A", NULL).n, 1);
    assert_int_equal(find(r, "B", NULL).n, 1);
    use_schema(r, YAML("history_days: 90, search: true"));
    assert_true(find(r, "A", NULL).is_filling);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_order_takes_less_than_seven_bytes),
        TEST(test_equal_pairs_are_removed_one_by_one),
        TEST(test_pairs_last_for_the_history_and_a_week_more_at_most),
        TEST(test_files_keep_pairs_until_a_scrub),
        TEST(test_a_refill_adds_each_pair_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
