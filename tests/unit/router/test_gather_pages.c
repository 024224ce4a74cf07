/* Page cursors against shards that split between and during pages. */
#include "retail_yaml.h"
#include "split_rig.h"

#include <count/gather.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { MEMBERS = 200, SHARDS = 24, LISTING = 77 };

static struct cluster_config *config;
static struct world {
    struct rng rng;
    struct cluster_map map;
    unsigned splits_in_100; /* at each command */
    bool is_held;
    uint64_t holds[SHARDS];
    unsigned listed[MEMBERS];
    char cursor[512];
} w;

static int setup(void **state)
{
    (void)state;
    return cluster_config_parse("retail.yml", bytes_of_str(RETAIL_YAML), &config, NULL) != ERR_OK;
}

static int teardown(void **state)
{
    (void)state;
    cluster_config_close(config);
    return 0;
}

static void found(uint64_t seed, uint16_t n_shards, bool is_held)
{
    memset(&w, 0, sizeof w);
    w.rng = rng_of_seed(seed);
    split_rig_found(&w.map, n_shards);
    w.is_held = is_held;
}

static void split(shard_id parent)
{
    (void)split_rig_fork(&w.map, parent, &w.rng);
    w.holds[parent] = 0;
}

static struct reply serve(shard_id shard, const struct command *c, one_id *members)
{
    static struct count_row some = {.members = 1};
    struct reply r = {.status = REPLY_OK, .members = members, .counts = &some};
    if (c->type == COMMAND_HOLD && c->expr.len > 0)
        w.holds[shard] = c->other;
    if (c->other != 0 && c->other != w.holds[shard])
        return (struct reply){.status = REPLY_ERROR, .error = ERR_TOO_OLD};
    r.n_counts = c->type == COMMAND_HOLD;
    for (one_id i = 0; i < MEMBERS && c->type == COMMAND_LIST && !r.cursor; i++) {
        one_id member = (i + 1) << 24 | i * 7919 % SLOT_COUNT << 10;
        if (member <= c->cursor || w.map.shard_of_slot[slot_of_one_id(member)] != shard)
            continue;
        if (r.n_members < c->limit)
            members[r.n_members++] = member;
        else if (r.n_members > 0)
            r.cursor = members[r.n_members - 1];
    }
    return r;
}

static enum error_code page(uint32_t limit)
{
    static const node_id NODES[SHARDS];
    struct gather_effects fx = {0};
    struct request q = {.type = REQUEST_LIST,
                        .expr = bytes_of_str("true"),
                        .cursor = bytes_of_str(w.cursor),
                        .limit = limit};
    struct gather_start start = {.request = &q,
                                 .schema = &config->schema,
                                 .node_of_shard = NODES,
                                 .n_shards = w.map.n_shards,
                                 .map = &w.map,
                                 .listing = w.is_held ? LISTING : 0,
                                 .deadline_ms = 10000};
    struct gather *g = gather_new(&start, 0, &fx);
    for (size_t i = 0; fx.items[fx.n - 1].kind != GATHER_ANSWER; i++) {
        one_id members[MEMBERS];
        assert_in_range(i, 0, fx.n - 1);
        struct gather_effect e = fx.items[i];
        struct reply r = serve(e.shard, e.command, members);
        if (w.map.n_shards < SHARDS && rng_below(&w.rng, 100) < w.splits_in_100) {
            shard_id any = (shard_id)rng_below(&w.rng, w.map.n_shards);
            shard_id parent = rng_below(&w.rng, 2) ? e.shard : any;
            if (cluster_map_range(&w.map, parent).n > 2)
                split(parent);
            gather_follow_layout(g, w.map.n_shards, 0, &fx);
        }
        gather_reply(g, e.shard, e.call, &r, 0, &fx);
    }
    const struct response *a = fx.items[fx.n - 1].answer;
    enum error_code code = a->code;
    for (size_t i = 0; i < a->n_members; i++)
        w.listed[one_id_lamport(a->members[i]) - 1]++;
    if (code == ERR_OK)
        (void)snprintf(w.cursor, sizeof w.cursor, "%.*s", (int)a->cursor.len,
                       a->cursor.len ? (const char *)a->cursor.data : "");
    gather_free(g);
    gather_effects_free(&fx);
    return code;
}

static void list_the_rest(void)
{
    do
        assert_int_equal(page(1 + (uint32_t)rng_below(&w.rng, 12)), ERR_OK);
    while (w.cursor[0]);
    for (size_t i = 0; i < MEMBERS; i++)
        assert_int_equal(w.listed[i], 1);
}

static void test_each_member_is_listed_once(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 100; seed++) {
        found(seed, (uint16_t)(1 + seed % 5), false);
        w.splits_in_100 = 5 + (unsigned)seed % 40;
        list_the_rest();
    }
}

static void test_a_held_listing_needs_only_the_shards_ahead(void **state)
{
    (void)state;
    found(1, 2, true);
    split(0); /* the order is 0, 2, 1 */
    assert_int_equal(page(MEMBERS * 3 / 4), ERR_OK);
    split(0);
    split(2);
    list_the_rest();
    assert_int_equal(page(1), ERR_OK);
    split(1);
    while (page(10) == ERR_OK)
        assert_true(w.cursor[0]);
    assert_int_equal(page(10), ERR_TOO_OLD);
}

static void test_a_router_that_is_behind_asks_for_a_retry(void **state)
{
    (void)state;
    found(1, 1, false);
    split(0);
    assert_int_equal(page(5), ERR_OK);
    split_rig_found(&w.map, 1);
    assert_int_equal(page(5), ERR_UNAVAILABLE);
}

static void test_a_changed_digit_is_refused(void **state)
{
    (void)state;
    found(1, 1, false);
    assert_int_equal(page(5), ERR_OK);
    assert_memory_equal(w.cursor, "2-", 2); /* older routers read it */
    split(0);
    assert_int_equal(page(5), ERR_OK);
    for (char *p = w.cursor; *p; p++) {
        char was = *p;
        *p = was == '1' ? '2' : '1';
        assert_int_not_equal(page(5), ERR_OK);
        *p = was;
    }
    list_the_rest();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_member_is_listed_once),
        cmocka_unit_test(test_a_held_listing_needs_only_the_shards_ahead),
        cmocka_unit_test(test_a_router_that_is_behind_asks_for_a_retry),
        cmocka_unit_test(test_a_changed_digit_is_refused),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
