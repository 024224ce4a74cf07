/* When a shard's leader hands over. The clock and the replica are the test's. */
#include "shard/lead.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum {
    SELF = 1 << 16 | 1,
    OTHER = 1 << 16 | 2,
    JOINER = 1 << 16 | 3,
    LAST = 50,
    NOW_MS = 1000000,
    LONG_MS = 60000
};

static struct {
    struct lead lead;
    struct group group;
    struct turn turn;
    struct board board;
    struct cluster_map map;
    struct replica_status status;
    unsigned n_transfers, n_changes;
    bool has_joiner, do_voters_lag;
} rig;

void __wrap_replica_get_status(const struct replica *r, struct replica_status *out);
void __wrap_replica_set_clock_lag(struct replica *r, msec_t lag_ms);
size_t __wrap_replica_members(const struct replica *r, struct replica_member *list, size_t max);
enum error_code __wrap_replica_transfer(struct replica *r, msec_t now, uint64_t to,
                                        struct replica_effects *out);
enum error_code __wrap_replica_change(struct replica *r, msec_t now, uint64_t id,
                                      enum replica_member_role role, struct replica_effects *out);

/* The engine has abandoned a promotion, and takes no other. */
enum error_code __wrap_replica_change(struct replica *r, msec_t now, uint64_t id,
                                      enum replica_member_role role, struct replica_effects *out)
{
    (void)r, (void)now, (void)id, (void)role;
    rig.n_changes++;
    *out = (struct replica_effects){0};
    return ERR_BUSY;
}

void __wrap_replica_set_clock_lag(struct replica *r, msec_t lag_ms)
{
    (void)r;
    (void)lag_ms;
}

void __wrap_replica_get_status(const struct replica *r, struct replica_status *out)
{
    (void)r;
    *out = rig.status;
}

size_t __wrap_replica_members(const struct replica *r, struct replica_member *list, size_t max)
{
    (void)r;
    assert_true(max >= 3);
    list[0] = (struct replica_member){.id = SELF, .role = REPLICA_VOTER, .match = LAST};
    list[1] = (struct replica_member){.id = OTHER, .role = REPLICA_VOTER, .match = LAST};
    list[2] = (struct replica_member){.id = JOINER, .role = REPLICA_STANDBY};
    list[0].is_lagging = list[1].is_lagging = rig.do_voters_lag;
    return rig.has_joiner ? 3 : 2;
}

enum error_code __wrap_replica_transfer(struct replica *r, msec_t now, uint64_t to,
                                        struct replica_effects *out)
{
    (void)r;
    (void)now;
    *out = (struct replica_effects){0};
    assert_int_equal(to, OTHER);
    rig.n_transfers += !rig.status.is_changing;
    return rig.status.is_changing ? ERR_BUSY : ERR_OK;
}

/* Node 1 leads since long what node 2 should lead, which is there and has all. */
static int setup(void **state)
{
    (void)state;
    memset(&rig, 0, sizeof rig);
    rig.board.node = 1;
    rig.map.shards[0] =
        (struct map_shard){.n_replicas = 2, .n_holders = 2, .holders = {{.node = 2}, {.node = 1}}};
    rig.turn = (struct turn){
        .board = &rig.board, .map = &rig.map, .election_ms = 700, .tick_ms = 50, .now = NOW_MS};
    rig.group = (struct group){.turn = &rig.turn,
                               .id = SELF,
                               .role.leader = true,
                               .led_since = NOW_MS - LONG_MS,
                               .n_peers = 1,
                               .peers = {{.replica = OTHER, .heard_ms = NOW_MS}}};
    rig.lead.group = &rig.group;
    rig.status = (struct replica_status){.is_leader = true, .last = LAST, .applied = LAST};
    return pthread_mutex_init(&rig.board.lock, NULL);
}

/* Two steps: it is decided, and done. */
static bool hands_over(void)
{
    rig.turn.now += 200;
    lead_step(&rig.lead);
    lead_step(&rig.lead);
    return rig.n_transfers > 0;
}

static void test_leads_where_the_map_says(void **state)
{
    (void)state;
    assert_true(hands_over());
}

/* The engine would refuse, and submits would wait all the time for nothing. */
static void test_nobody_takes_over_while_members_change(void **state)
{
    (void)state;
    rig.status.is_changing = true;
    assert_false(hands_over());
    assert_false(lead_is_transferring(&rig.lead));
    rig.status.is_changing = false;
    assert_true(hands_over());
}

static void test_nobody_takes_over_while_a_move_adds_a_live_replica(void **state)
{
    (void)state;
    struct map_shard *s = &rig.map.shards[0];
    s->n_replicas = s->n_holders = 3;
    s->holders[2].node = 3;
    s->is_moving = rig.has_joiner = true;
    rig.group.peers[rig.group.n_peers++] =
        (struct group_peer){.replica = JOINER, .heard_ms = NOW_MS};
    assert_false(hands_over());
    rig.group.peers[1].heard_ms = NOW_MS - LONG_MS;
    assert_true(hands_over());
}

/* The promotion would keep it from handing over when the other voter's replay ends first. */
static void test_leader_that_replays_begins_no_promotion(void **state)
{
    (void)state;
    struct map_shard *s = &rig.map.shards[0];
    s->n_replicas = s->n_holders = 3;
    s->holders[2].node = 3;
    s->is_moving = rig.has_joiner = rig.do_voters_lag = true;
    rig.group.peers[rig.group.n_peers++] =
        (struct group_peer){.replica = JOINER, .heard_ms = NOW_MS};
    assert_false(hands_over());
    assert_int_equal(rig.n_changes, 0);
    rig.do_voters_lag = false;
    assert_false(hands_over());
    assert_int_equal(rig.n_changes, 1);
}

/* It takes no submits any more, and waits for a while. */
static void test_node_that_stops_hands_over_once_members_are_settled(void **state)
{
    (void)state;
    rig.turn.stopping_ms = NOW_MS;
    rig.status.is_changing = true;
    assert_false(hands_over());
    assert_true(lead_is_transferring(&rig.lead));
    rig.status.is_changing = false;
    assert_true(hands_over());
}

/* It was handed the lead while it stopped, by one that did not know. */
static void test_node_that_stops_and_leads_anew_hands_over_again(void **state)
{
    (void)state;
    rig.turn.stopping_ms = NOW_MS;
    assert_true(hands_over());
    rig.group.role.term += 2;
    rig.n_transfers = 0;
    assert_true(hands_over());
}

static void test_leader_is_stuck_only_while_a_write_waits(void **state)
{
    (void)state;
    rig.map.shards[0].holders[0].node = 1;
    rig.map.shards[0].holders[1].node = 2;
    rig.group.progress_ms = NOW_MS - LONG_MS;
    assert_false(hands_over());
    rig.group.written_seq = 1;
    assert_true(hands_over());
}

static void test_order_to_hand_over_is_refused_while_members_change(void **state)
{
    (void)state;
    struct reply r;
    rig.status.is_changing = true;
    lead_transfer(&rig.lead, 2, &r);
    assert_int_equal(r.status, REPLY_ERROR);
    assert_int_equal(r.error, ERR_BUSY);
    assert_false(lead_is_transferring(&rig.lead));
    rig.status.is_changing = false;
    lead_transfer(&rig.lead, 2, &r);
    assert_int_equal(r.status, REPLY_OK);
    assert_true(lead_is_transferring(&rig.lead));
}

#define EVERYBODY .expr = {(const uint8_t *)"true", 4}
static const struct command BEGIN = {.type = COMMAND_HOLD, .other = 7, EVERYBODY};
static const struct command KEEP = {.type = COMMAND_HOLD, .other = 7};
static const struct command PAGE = {.type = COMMAND_ROWS, .other = 7, EVERYBODY};
static const struct command STALE_PAGE = {.type = COMMAND_LIST, EVERYBODY};
static const struct command COUNT = {.type = COMMAND_COUNT, EVERYBODY};

static bool admits(const struct command *c)
{
    struct buf body = {0};
    command_encode(c, &body);
    struct envelope e = {.type = MESSAGE_SHARD_QUERY, .items = 1, .body = buf_bytes(&body)};
    bool is_admitted = lead_admit_query(&rig.lead, &e);
    buf_free(&body);
    arena_close(&rig.turn.scratch);
    return is_admitted;
}

/* Sends the query every second, and returns how many seconds pass until the leader hands over. */
static int seconds_led(const struct command *query, int most)
{
    int seconds = 0;
    for (; seconds < most; seconds++) {
        rig.group.peers[0].heard_ms = rig.turn.now += 800;
        assert_true(admits(query));
        if (hands_over())
            break;
    }
    return seconds;
}

static void test_leader_stays_while_a_listing_is_read(void **state)
{
    (void)state;
    assert_int_equal(seconds_led(&BEGIN, 1), 1);
    assert_int_equal(seconds_led(&KEEP, 20), 20);
    assert_int_equal(seconds_led(&PAGE, 20), 20);
    assert_int_equal(seconds_led(&COUNT, 20), 4);
}

static void test_pages_without_a_listing_keep_no_leader(void **state)
{
    (void)state;
    assert_int_equal(seconds_led(&STALE_PAGE, 20), 0);
}

static void test_listings_keep_a_leader_for_four_minutes_at_a_time(void **state)
{
    (void)state;
    assert_int_equal(seconds_led(&PAGE, 600), 240);
    rig.n_transfers = 0;
    rig.turn.now += LONG_MS; /* the other node has not taken over */
    lead_step(&rig.lead);
    assert_int_equal(seconds_led(&PAGE, 600), 240);
}

static void test_move_waits_for_no_listing(void **state)
{
    (void)state;
    rig.map.shards[0].is_moving = true;
    assert_int_equal(seconds_led(&PAGE, 20), 0);
}

static void test_node_that_stops_waits_for_no_listing(void **state)
{
    (void)state;
    rig.turn.stopping_ms = NOW_MS;
    assert_int_equal(seconds_led(&PAGE, 20), 0);
}

static void test_no_listing_begins_during_a_transfer(void **state)
{
    (void)state;
    assert_true(hands_over());
    assert_false(admits(&BEGIN));
    assert_true(admits(&KEEP) && admits(&PAGE) && admits(&COUNT));
    rig.turn.now += LONG_MS; /* the other node has not taken over */
    lead_step(&rig.lead);
    assert_true(admits(&BEGIN));
}

int main(void)
{
#define IN_RIG(name) cmocka_unit_test_setup(name, setup)
    const struct CMUnitTest tests[] = {
        IN_RIG(test_leads_where_the_map_says),
        IN_RIG(test_nobody_takes_over_while_a_move_adds_a_live_replica),
        IN_RIG(test_leader_that_replays_begins_no_promotion),
        IN_RIG(test_nobody_takes_over_while_members_change),
        IN_RIG(test_node_that_stops_hands_over_once_members_are_settled),
        IN_RIG(test_node_that_stops_and_leads_anew_hands_over_again),
        IN_RIG(test_leader_is_stuck_only_while_a_write_waits),
        IN_RIG(test_order_to_hand_over_is_refused_while_members_change),
        IN_RIG(test_leader_stays_while_a_listing_is_read),
        IN_RIG(test_pages_without_a_listing_keep_no_leader),
        IN_RIG(test_listings_keep_a_leader_for_four_minutes_at_a_time),
        IN_RIG(test_move_waits_for_no_listing),
        IN_RIG(test_node_that_stops_waits_for_no_listing),
        IN_RIG(test_no_listing_begins_during_a_transfer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
