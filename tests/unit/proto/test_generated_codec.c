/* The messages that protobuf-c serves: their bounds, their memory and their stored form. */
#include <proto/graph.h>
#include <proto/status.h>

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define LITERAL(text) bytes_of(text, sizeof(text) - 1)

static struct arena arena;
static struct buf packed;
static struct error err;

static int teardown(void **state)
{
    (void)state;
    arena_close(&arena);
    arena_init(&arena, 0);
    buf_free(&packed);
    return 0;
}

/* Valid until the next call. */
static struct bytes pack(const ProtobufCMessage *m)
{
    buf_reset(&packed);
    generated_pack(m, &packed);
    return buf_bytes(&packed);
}

struct sample {
    Oneid__V1__StatusMember member, *members;
    Oneid__V1__StatusReplica replica, *replicas;
    Oneid__V1__StatusNode node;
};

static void sample_init(struct sample *s)
{
    *s = (struct sample){
        .member = {GENERATED(status_member), .node = UINT16_MAX, .match = UINT64_MAX},
        .members = &s->member,
        .replica = {GENERATED(status_replica), .shard = UINT16_MAX, .leader = UINT16_MAX,
                    .wanted = UINT16_MAX, .damage = binary_of_bytes(LITERAL("page 7")),
                    .members = &s->members, .n_members = 1},
        .replicas = &s->replica,
        .node = {GENERATED(status_node), .node = UINT16_MAX, .wall_ms = -2,
                 .replicas = &s->replicas, .n_replicas = 1}};
}

static void test_a_status_outlives_its_input(void **state)
{
    struct sample s;
    (void)state;
    sample_init(&s);
    const Oneid__V1__StatusNode *got = status_node_decode(pack(&s.node.base), &arena, &err);
    buf_free(&packed);
    assert_non_null(got);
    assert_true(got->wall_ms == -2 && got->replicas[0]->members[0]->match == UINT64_MAX);
    assert_true(bytes_equal(bytes_of_binary(got->replicas[0]->damage), LITERAL("page 7")));
}

static void test_ids_beyond_16_bits_are_refused(void **state)
{
    struct sample s;
    uint32_t *ids[] = {&s.node.node, &s.replica.shard, &s.replica.leader, &s.replica.wanted,
                       &s.member.node};
    (void)state;
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        sample_init(&s);
        ++*ids[i];
        assert_null(status_node_decode(pack(&s.node.base), &arena, &err));
        assert_int_equal(err.code, ERR_MALFORMED);
    }
    assert_null(status_node_decode(bytes_of(NULL, 0), &arena, &err)); /* node 0 */
    Oneid__V1__StatusRouter router = {GENERATED(status_router), .router = UINT16_MAX};
    assert_non_null(status_router_decode(pack(&router.base), &arena, &err));
    router.router++;
    assert_null(status_router_decode(pack(&router.base), &arena, &err));
}

static void test_a_graph_names_only_its_own_nodes(void **state)
{
    Oneid__V1__GraphNode node = {GENERATED(graph_node)}, *nodes = &node;
    Oneid__V1__GraphEdge edge = {GENERATED(graph_edge)}, *edges = &edge;
    Oneid__V1__GraphSeparation side = {GENERATED(graph_separation)}, *sides = &side;
    Oneid__V1__Graph g = {GENERATED(graph),  .nodes = &nodes, .n_nodes = 1,
                          .edges = &edges,   .n_edges = 1,    .separations = &sides,
                          .n_separations = 1};
    uint32_t *indexes[] = {&g.asked, &edge.a, &edge.b, &side.node};
    (void)state;
    assert_non_null(graph_decode(pack(&g.base), &arena, &err));
    for (size_t i = 0; i < sizeof indexes / sizeof *indexes; i++) {
        *indexes[i] = 1;
        assert_null(graph_decode(pack(&g.base), &arena, &err));
        assert_int_equal(err.code, ERR_MALFORMED);
        *indexes[i] = 0;
    }
    assert_null(graph_decode(bytes_of(NULL, 0), &arena, &err));
}

static void test_unpacking_stops_at_the_limit_of_the_arena(void **state)
{
    (void)state;
    buf_put(&packed, "\x08\x01", 2);
    for (int i = 0; i < 1000; i++)
        buf_put(&packed, "\x7A\x00", 2); /* an empty replica */
    arena_init(&arena, 64 << 10);
    assert_null(status_node_decode(buf_bytes(&packed), &arena, &err));
    assert_int_equal(err.code, ERR_TOO_LARGE);
    arena_close(&arena);
    arena_init(&arena, 1 << 20);
    assert_int_equal(status_node_decode(buf_bytes(&packed), &arena, &err)->n_replicas, 1000);
}

/* Shards store receipts, and replicas compare digests of their rows: these bytes must not change.
 */
static void test_a_receipt_keeps_its_stored_form(void **state)
{
    uint64_t marks[] = {0, 300};
    Oneid__V1__Receipt r = {
        GENERATED(receipt), .at = 1000,      .by = binary_of_bytes(LITERAL("op")),
        .forever = true,    .identities = 3, .messages = 4,
        .marks = marks,     .n_marks = 2};
    (void)state;
    assert_true(bytes_equal(pack(&r.base), LITERAL("\x08\xD0\x0F\x12\x02op\x18\x01\x20\x03\x28\x04"
                                                   "\x32\x03\x00\xAC\x02")));
    r = (Oneid__V1__Receipt){GENERATED(receipt), .at = 1, .by = binary_of_bytes(LITERAL("")),
                             .marks = marks};
    assert_true(bytes_equal(pack(&r.base), LITERAL("\x08\x02")));
}

static void test_damaged_bytes_do_no_harm(void **state)
{
    struct sample s;
    size_t refused = 0;
    (void)state;
    sample_init(&s);
    struct bytes whole = pack(&s.node.base);
    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct rng rng = rng_of_seed(seed);
        size_t len = rng_below(&rng, whole.len) + 1;
        uint8_t *copy = malloc(len);
        memcpy(copy, whole.data, len);
        copy[rng_below(&rng, len)] = (uint8_t)rng_u64(&rng);
        refused += !status_node_decode(bytes_of(copy, len), &arena, &err);
        arena_reset(&arena);
        free(copy);
    }
    assert_true(refused > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_status_outlives_its_input, teardown),
        cmocka_unit_test_teardown(test_ids_beyond_16_bits_are_refused, teardown),
        cmocka_unit_test_teardown(test_a_graph_names_only_its_own_nodes, teardown),
        cmocka_unit_test_teardown(test_unpacking_stops_at_the_limit_of_the_arena, teardown),
        cmocka_unit_test_teardown(test_a_receipt_keeps_its_stored_form, teardown),
        cmocka_unit_test_teardown(test_damaged_bytes_do_no_harm, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
