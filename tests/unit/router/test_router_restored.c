/* A router and its cursors across a restore. */
#include <core/router.h>

#include <cluster/generation.h>
#include <cluster/map.h>
#include <count/gather.h>
#include <proto/envelope.h>
#include <watch/watch_batch.h>
#include <watch/watch_cursor.h>

#include <base/hash.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { GENERATION = 220000000, DEADLINE = 10000 };

static const char FILE_TEXT[] = "cluster: test\ndata: ./data\nshards: 1\nreplicas: 1\n"
                                "security: none\ntimezone: UTC\n"
                                "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
                                "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
                                "identities: [{name: member, limit: 1}]\n";

static struct {
    struct cluster_config *config;
    struct router *router;
    msec_t now;
    struct envelope command; /* of the last message to a shard, without its body */
} rig;

static bool send_node(void *ctx, node_id node, struct bytes message)
{
    struct envelope e;
    (void)ctx, (void)node;
    assert_int_equal(envelope_decode(message, &e, NULL), ERR_OK);
    if (e.type != MESSAGE_MAP_REQUEST)
        rig.command = e;
    return true;
}

static enum error_code open_link(void *ctx, node_id node, const char *listen, struct error *err)
{
    (void)ctx, (void)node, (void)listen, (void)err;
    return ERR_OK;
}

static void close_link(void *ctx, node_id node)
{
    (void)ctx, (void)node;
}

static int setup(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.now = ONE_ID_EPOCH_MS;
    return cluster_config_parse("test.yml", bytes_of_str(FILE_TEXT), &rig.config, NULL) == ERR_OK
               ? 0
               : -1;
}

static int teardown(void **state)
{
    (void)state;
    router_close(rig.router);
    cluster_config_close(rig.config);
    return 0;
}

/* --- maps --- */

static void open_router(uint32_t generation)
{
    static const struct router_ports PORTS = {
        .send_node = send_node, .open_link = open_link, .close_link = close_link};
    struct router_options o = {.config = rig.config,
                               .ports = &PORTS,
                               .generation = generation,
                               .limits = router_limits_of(rig.config)};
    struct router_time now = {rig.now * 1000, rig.now};
    assert_int_equal(router_open(&o, now, &rig.router, NULL), ERR_OK);
}

/* Frees the message. */
static void hear(const struct envelope *e, struct buf *message)
{
    envelope_finish(message, 0, e);
    router_begin_turn(rig.router, (struct router_time){rig.now * 1000, rig.now});
    router_on_node(rig.router, 1, buf_bytes(message));
    (void)router_end_turn(rig.router);
    buf_free(message);
}

static void hear_map(uint32_t generation)
{
    static struct cluster_map map;
    struct buf message = {0};
    cluster_map_restored(&map, rig.config, generation);
    (void)envelope_begin(&message);
    cluster_map_encode(&map, &message);
    rig.now += 2000; /* a sweep is due */
    hear(&(struct envelope){.type = MESSAGE_MAP_REPLY, .epoch = map.epoch}, &message);
}

static uint64_t epoch(void)
{
    return metric_read(&router_figures(rig.router)->map_epoch);
}

static void test_a_router_never_sends_with_the_epoch_of_a_later_generation(void **state)
{
    (void)state;
    open_router(0);
    hear_map(0);
    assert_int_equal(router_later_generation(rig.router), 0);
    hear_map(GENERATION);
    assert_int_equal(router_later_generation(rig.router), GENERATION);
    assert_int_equal(epoch(), 1);
    assert_int_equal(rig.command.epoch, 1);
}

static void test_a_first_map_may_be_of_any_generation_and_earlier_ones_do_no_harm(void **state)
{
    (void)state;
    open_router(0);
    hear_map(GENERATION);
    hear_map(0);
    assert_int_equal(router_later_generation(rig.router), 0);
    assert_int_equal(epoch(), generation_start(GENERATION) + 1);
    assert_true(router_is_listening(rig.router));
}

static void test_a_rehearsal_does_not_replace_the_routers_cluster(void **state)
{
    (void)state;
    open_router(0);
    hear_map(0);
    hear_map(GENERATION | GENERATION_REHEARSAL);
    assert_int_equal(router_later_generation(rig.router), 0);
    assert_int_equal(epoch(), 1);
}

static void test_a_router_that_began_anew_waits_for_its_generation(void **state)
{
    (void)state;
    open_router(GENERATION);
    hear_map(GENERATION - 1);
    assert_int_equal(epoch(), 0);
    assert_int_equal(rig.command.type, 0);
    hear_map(GENERATION);
    assert_int_equal(rig.command.epoch, generation_start(GENERATION) + 1);
}

static void test_a_reply_from_before_the_restore_is_dropped(void **state)
{
    (void)state;
    open_router(0);
    hear_map(GENERATION);
    const uint64_t epochs[] = {1, epoch()};
    for (size_t i = 0; i < 2; i++) {
        struct buf message = {0};
        (void)envelope_begin(&message);
        reply_encode(&(struct reply){.status = REPLY_OK}, &message);
        hear(&(struct envelope){.type = MESSAGE_SHARD_REPLY,
                                .epoch = epochs[i],
                                .request_id = rig.command.request_id,
                                .items = 1},
             &message);
        assert_int_equal(metric_read(&router_figures(rig.router)->refused), 1);
    }
}

/* --- cursors --- */

/* ERR_OK: the shard is asked. */
static enum error_code watch_on(enum watch_from from, uint32_t of_cursor, uint32_t of_router)
{
    struct watch_position place = {from, 5, 0};
    struct watch_cursor cursor = {.generation = of_cursor,
                                  .segment = hash64(bytes_of_str("vips")),
                                  .number = 1,
                                  .n_shards = 1,
                                  .places = &place};
    struct buf text = {0};
    struct watch_batch_effects fx = {0};
    watch_cursor_put(&cursor, &text);
    struct request q = {
        .type = REQUEST_WATCH, .name = bytes_of_str("vips"), .cursor = buf_bytes(&text)};
    struct watch_batch_begin begin = {
        .request = &q, .generation = of_router, .n_shards = 1, .deadline_ms = DEADLINE};
    struct watch_batch *batch = watch_batch_new(&begin, 0, &fx);
    enum error_code code = fx.items[0].answer ? fx.items[0].answer->code : ERR_OK;
    watch_batch_free(batch);
    watch_batch_effects_free(&fx);
    buf_free(&text);
    return code;
}

static void test_a_watch_cursor_counts_only_in_its_generation(void **state)
{
    (void)state;
    for (enum watch_from from = WATCH_NOW; from <= WATCH_AFTER; from++) {
        assert_int_equal(watch_on(from, GENERATION, GENERATION), ERR_OK);
        assert_int_equal(watch_on(from, 0, GENERATION), ERR_TOO_OLD);
        assert_int_equal(watch_on(from, GENERATION - 1, GENERATION), ERR_TOO_OLD);
        assert_int_equal(watch_on(from, GENERATION, 0), ERR_UNAVAILABLE);
    }
}

/* Asks for a page that no shard holds. `next` gets its cursor, and may be NULL. */
static enum error_code list_on(uint32_t generation, struct bytes cursor, struct buf *next)
{
    static const node_id NODES[] = {1};
    one_id member = 7;
    struct gather_effects fx = {0};
    struct request q = {
        .type = REQUEST_LIST, .expr = bytes_of_str("true"), .cursor = cursor, .limit = 1};
    struct gather_start start = {.request = &q,
                                 .schema = &rig.config->schema,
                                 .node_of_shard = NODES,
                                 .map_epoch = generation_start(generation) + 1,
                                 .n_shards = 1,
                                 .deadline_ms = DEADLINE};
    struct reply page = {.status = REPLY_OK, .members = &member, .n_members = 1, .cursor = 9};
    struct gather *g = gather_new(&start, 0, &fx);
    if (fx.items[0].kind == GATHER_SEND)
        gather_reply(g, 0, fx.items[0].call, &page, 1, &fx);
    const struct response *answer = fx.items[fx.n - 1].answer;
    enum error_code code = answer->code;
    if (next)
        buf_put(next, answer->cursor.data, answer->cursor.len);
    gather_free(g);
    gather_effects_free(&fx);
    return code;
}

static void test_the_cursor_of_a_page_counts_only_in_its_generation(void **state)
{
    (void)state;
    for (uint32_t generation = 0; generation <= GENERATION; generation += GENERATION) {
        struct buf cursor = {0};
        assert_int_equal(list_on(generation, bytes_of_str(""), &cursor), ERR_OK);
        assert_int_equal(list_on(generation, buf_bytes(&cursor), NULL), ERR_OK);
        assert_int_equal(list_on(GENERATION + 1, buf_bytes(&cursor), NULL), ERR_TOO_OLD);
        buf_free(&cursor);
    }
}

#define IN_RIG(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_RIG(test_a_router_never_sends_with_the_epoch_of_a_later_generation),
        IN_RIG(test_a_first_map_may_be_of_any_generation_and_earlier_ones_do_no_harm),
        IN_RIG(test_a_rehearsal_does_not_replace_the_routers_cluster),
        IN_RIG(test_a_router_that_began_anew_waits_for_its_generation),
        IN_RIG(test_a_reply_from_before_the_restore_is_dropped),
        IN_RIG(test_a_watch_cursor_counts_only_in_its_generation),
        IN_RIG(test_the_cursor_of_a_page_counts_only_in_its_generation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
