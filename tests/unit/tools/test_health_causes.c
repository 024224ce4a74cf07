/* Findings name the cause, and remedies lead somewhere. */
#include "admin/key.h"
#include "health_rig.h"

#include <proto/doubt.h>

#include <stdio.h>
#include <stdlib.h>

#define KEY(last) "000000000000000000000000000000000000000" last
#define SERVERS KEY("1") " node node-1\n" KEY("2") " node node-2\n" KEY("3") " node node-3\n"
#define ADMIN KEY("4") " admin admin\n"

/* Places 0 to 2 are the nodes, 3 and 4 the routers. */
static struct {
    struct oneid_setup of[NODES + 2];
    struct oneid_link links[2][NODES + 2]; /* one of `links`, and one of `awaited` */
    const struct oneid_link *lists[2][NODES + 2];
} setups;

static int setup_with_keys(void **state)
{
    (void)setup(state);
    struct world *w = *state;
    memset(&setups, 0, sizeof setups);
    for (size_t i = 0; i < NODES + 2; i++)
        setups.of[i] = (struct oneid_setup){
            .cluster = "shop", .network = "", .fingerprint = "", .keys_mistake = ""};
    for (int r = 0; r < 2; r++) {
        w->self[r].router = (uint16_t)(r + 1);
        w->self[r].setup = &setups.of[NODES + r];
        for (int n = 0; n < NODES; n++)
            w->nodes[r][n].setup = &setups.of[n];
    }
    return 0;
}

static void trouble(size_t place, uint16_t node, enum oneid_trouble kind)
{
    setups.links[0][place] = (struct oneid_link){node, kind, ""};
    setups.lists[0][place] = &setups.links[0][place];
    setups.of[place].links = &setups.lists[0][place];
    setups.of[place].n_links = 1;
}

static void lose(struct world *w, int node)
{
    for (int r = 0; r < 2; r++) {
        lose_node(w, r, node);
        w->nodes[r][node].setup = NULL;
    }
    w->replicas[0][node].is_leader = true;
    w->replicas[0][node].led_ms = 1;
}

static void await(struct world *w, int place, uint16_t node, enum oneid_trouble kind)
{
    setups.links[1][place] = (struct oneid_link){node, kind, "is foreign: stop it"};
    setups.lists[1][place] = &setups.links[1][place];
    for (int r = 0; r < 2; r++) {
        w->nodes[r][place].awaited = &setups.lists[1][place];
        w->nodes[r][place].n_awaited = 1;
    }
}

static void start_forming(struct world *w)
{
    for (int r = 0; r < 2; r++) {
        w->self[r].waits = "no node has given it a cluster map";
        w->cluster_status.routers[r].map = NULL;
        w->cluster_status.routers[r].stats = NULL;
        for (int n = 0; n < NODES; n++) {
            w->nodes[r][n].answers = false;
            w->nodes[r][n].is_forming = true;
        }
    }
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("no '%s' in: %s", part, text);
}

static struct finding first_of(const struct world *w, enum finding_kind kind)
{
    struct findings all = {0};
    struct finding first = {0};
    health_check(&w->cluster_status, NULL, &all);
    for (size_t i = all.n; i-- > 0;)
        first = all.list[i].kind == kind ? all.list[i] : first;
    findings_close(&all);
    assert_true(first.what[0]);
    return first;
}

/* --- founding --- */

static void test_a_new_cluster_names_its_missing_founder(void **state)
{
    struct world *w = *state;
    start_forming(w);
    await(w, 0, 3, ONEID_NOT_MET);
    await(w, 1, 3, ONEID_NOT_MET);
    assert_has(found(w, NULL, NODES, FINDING_CLUSTER_WAITS).what, "waits for node 3");
    lose(w, 2);
    w->nodes[0][2].is_forming = w->nodes[1][2].is_forming = false;
    struct finding f = found(w, NULL, 1, FINDING_CLUSTER_WAITS);
    assert_int_equal(f.node, 3);
    assert_null(strstr(f.remedy, "replace"));
}

static void test_the_odd_cluster_file_name_or_restore_is_named(void **state)
{
    struct world *w = *state;
    start_forming(w);
    setups.of[2].cluster = "test";
    assert_has(found(w, NULL, 1, FINDING_OTHER_CLUSTER).what, "node 3");
    setups.of[2].cluster = "shop";
    for (int n = 0; n < NODES; n++)
        await(w, n, n == 2 ? 1 : 3, ONEID_OTHER_FILE);
    assert_int_equal(found(w, NULL, 1, FINDING_CLUSTER_FILE_DIFFERS).node, 3);
    for (int n = 0; n < NODES; n++)
        await(w, n, n == 2 ? 1 : 3, ONEID_OTHER_RESTORE);
    assert_has(found(w, NULL, 1, FINDING_GENERATION_DIFFERS).remedy, "node 3 is foreign: stop it");
}

static void test_a_node_from_before_the_restore_is_not_away(void **state)
{
    struct world *w = *state;
    struct findings all = {0};
    lose(w, 2);
    trouble(NODES, 3, ONEID_OTHER_RESTORE);
    assert_int_equal(first_of(w, FINDING_GENERATION_DIFFERS).node, 3);
    health_check(&w->cluster_status, NULL, &all);
    for (size_t i = 0; i < all.n; i++)
        assert_true(all.list[i].kind != FINDING_NODE_AWAY &&
                    all.list[i].kind != FINDING_HANDSHAKE_FAILS);
    findings_close(&all);
}

static void test_routers_that_run_are_not_away(void **state)
{
    struct world *w = *state;
    w->self[0].waits = "node 2: the node serves another cluster";
    w->self[0].map_epoch = 0;
    assert_has(found(w, NULL, 1, FINDING_ROUTER_WAITS).what, "another cluster");
    w->cluster_status.routers[0] =
        (struct router_state){.endpoint = "tcp://a:1", .is_denied = true};
    (void)found(w, NULL, 1, FINDING_ROUTER_REFUSES);
}

/* --- keys and addresses --- */

static void test_a_node_that_keys_keep_out_is_not_away(void **state)
{
    struct world *w = *state;
    lose(w, 2);
    trouble(NODES, 3, ONEID_KEY_UNLISTED);
    trouble(0, 3, ONEID_KEY_UNLISTED);
    assert_has(found(w, NULL, 1, FINDING_KEY_NOT_LISTED).what, "of router 1, node 1");
    setups.of[0].n_links = 0;
    trouble(NODES, 3, ONEID_KEY_REFUSED);
    assert_int_equal(found(w, NULL, 1, FINDING_KEY_REFUSED).node, 3);
    trouble(NODES, 3, ONEID_NO_HANDSHAKE);
    assert_has(found(w, NULL, 1, FINDING_HANDSHAKE_FAILS).remedy, "node-3.key");
}

static void test_an_address_outside_the_running_network(void **state)
{
    struct world *w = *state;
    w->map_nodes[2].endpoint = "tcp://10.0.1.4:7101";
    trouble(2, 1, ONEID_NO_HANDSHAKE);
    trouble(1, 9, ONEID_KEY_UNLISTED); /* only its cluster file still names node 9 */
    setups.of[0].network = "10.0.0.0/24,10.0.2.7/32";
    assert_has(found(w, NULL, 1, FINDING_ADDRESS_REFUSED).what, "lacks the address of node 3");
    setups.of[0].network = "10.0.0.0/24,10.0.1.0/24";
    (void)found(w, NULL, 1, FINDING_HANDSHAKE_FAILS);
}

static struct trust_list *list_of(const char *text)
{
    struct trust_list *t = NULL;
    assert_int_equal(trust_scan("allowed", bytes_of_str(text), &t, NULL), ERR_OK);
    return t;
}

static void test_damaged_lists_are_found_once(void **state)
{
    struct world *w = *state;
    struct trust_list *here = w->cluster_status.allowed = list_of(ADMIN "oops\n");
    assert_has(found(w, NULL, 1, FINDING_KEYS_DAMAGED).what, "this machine");
    setups.of[0].keys_mistake = setups.of[NODES].keys_mistake = here->mistakes[0].msg;
    assert_has(found(w, NULL, 1, FINDING_KEYS_DAMAGED).what, "allowed:2:1: expected a public key");
    setups.of[1].keys_mistake = "allowed: cannot be opened";
    setups.of[1].are_keys_stale = true;
    (void)found(w, NULL, 2, FINDING_KEYS_DAMAGED);
    trust_free(here);
}

static void test_other_lists_and_unused_keys_are_warnings(void **state)
{
    struct world *w = *state;
    struct findings f = {0};
    struct trust_list *here =
        list_of(SERVERS ADMIN KEY("5") " node node-4\n" KEY("6") " node node-7\n");
    w->cluster_status.allowed = here;
    w->cluster_status.config = &w->config;
    w->config.n_nodes = NODES + 1; /* node 4 is about to be added */
    for (size_t i = 0; i < NODES + 2; i++)
        setups.of[i].keys_digest = trust_digest(here) + (i == 1);
    warnings_note(&w->cluster_status, &f);
    assert_string_equal(f.warned[WARNING_KEYS_DIFFER], "node 2");
    assert_string_equal(f.warned[WARNING_KEY_UNUSED], "node-7");
    w->map.n_tasks = 1;
    w->task = (struct oneid_task){.kind = ONEID_TASK_REPLACE, .state = ONEID_TASK_DONE, .node = 4};
    warnings_note(&w->cluster_status, &f);
    assert_string_equal(f.warned[WARNING_KEY_UNUSED], "node-7, node-4");
    trust_free(here);
}

static bool may_become(const struct world *w, const char *old_text, const char *new_text)
{
    struct trust_list *before = list_of(old_text), *after = list_of(new_text);
    bool may = key_guard(before, after, &w->config, &w->cluster_status, NULL) == ERR_OK;
    trust_free(before);
    trust_free(after);
    return may;
}

static void test_keys_in_use_are_not_revoked(void **state)
{
    struct world *w = *state;
    char fingerprint[FINGERPRINT_SIZE];
    assert_false(may_become(w, SERVERS ADMIN, SERVERS KEY("5") " admin gateway-1\n"));
    assert_false(may_become(w, SERVERS ADMIN, SERVERS KEY("5") " admin ann mask=phone\n"));
    assert_true(may_become(w, SERVERS ADMIN, SERVERS KEY("5") " admin ann\n"));
    assert_false(may_become(w, SERVERS ADMIN, ADMIN));
    assert_false(may_become(w, SERVERS KEY("5") " node node-1\n", SERVERS)); /* it may be either */
    key_fingerprint(KEY("1"), fingerprint);
    setups.of[0].fingerprint = fingerprint;
    assert_true(may_become(w, SERVERS KEY("5") " node node-1\n", SERVERS));
    key_fingerprint(KEY("5"), fingerprint);
    assert_false(may_become(w, SERVERS KEY("5") " node node-1\n", SERVERS));
    w->config.n_nodes = NODES + 1;
    assert_true(may_become(w, SERVERS KEY("6") " node node-4\n", SERVERS));
    w->cluster_status.n_routers = 0; /* only the file says who is in use */
    assert_false(may_become(w, SERVERS KEY("6") " node node-4\n", SERVERS));
}

/* --- nodes that are gone --- */

static void test_a_drained_node_may_be_stopped_once_it_is_empty(void **state)
{
    struct world *w = *state;
    lose(w, 2);
    w->map_nodes[2].state = ONEID_NODE_DRAINED;
    w->map_nodes[2].leaving = 1;
    (void)found(w, NULL, 1, FINDING_NODE_AWAY);
    w->map_nodes[2].leaving = 0;
    (void)found(w, NULL, 0, FINDING_NODE_AWAY);
}

static void test_a_lost_majority_leads_to_salvage(void **state)
{
    struct world *w = *state;
    struct guard g;
    lose(w, 2);
    assert_true(guard_task(&w->cluster_status, 3, &g));
    lose(w, 1);
    for (int s = 0; s < SHARDS; s++)
        w->replicas[0][s].is_leader = false;
    struct finding away = first_of(w, FINDING_NODE_AWAY);
    assert_has(away.remedy, "oneid-backup salvage");
    assert_null(strstr(away.remedy, "oneidctl node"));
    assert_has(first_of(w, FINDING_NO_LEADER).remedy,
               "Start nodes 2, 3 if they can return; otherwise: oneid-backup salvage");
    assert_false(guard_task(&w->cluster_status, 3, &g));
    assert_int_equal(g.n_shards, SHARDS);
    assert_has(g.help, "oneid-backup salvage");
    assert_false(guard_task(&w->cluster_status, 9, &g)); /* shard 0 keeps the map */
    assert_int_equal(g.n_shards, 1);
    w->map.child = &(struct oneid_placement){.shard = SHARDS, .is_child = true, .parent = 1};
    assert_false(guard_task(&w->cluster_status, 9, &g)); /* shard 1 must end its split first */
    assert_int_equal(g.n_shards, 2);
    w->map.child = NULL;
    trouble(NODES, 2, ONEID_KEY_REFUSED);
    assert_has(first_of(w, FINDING_NO_LEADER).remedy, "keep out node 2");
    setups.of[NODES].n_links = 0;
    lose(w, 0);
    assert_has(first_of(w, FINDING_NO_LEADER).remedy, "oneid-backup restore");
}

static void test_a_leader_speaks_against_a_lost_majority(void **state)
{
    struct world *w = *state;
    struct guard g;
    lose(w, 1);
    lose(w, 2);
    w->replicas[0][1].is_leader = w->replicas[0][2].is_leader = false; /* it follows the others */
    assert_false(guard_task(&w->cluster_status, 3, &g));
    assert_true(g.is_led);
    assert_has(first_of(w, FINDING_NO_LEADER).remedy, "check the network first");
    w->replicas[0][1].leader = 0;
    assert_false(guard_task(&w->cluster_status, 3, &g));
    assert_false(g.is_led);
    assert_null(strstr(first_of(w, FINDING_NO_LEADER).remedy, "network"));
}

static void test_damage_and_lost_folders_are_not_blamed_on_the_network(void **state)
{
    struct world *w = *state;
    w->replicas[2][2].is_leader = false;
    w->replicas[1][2].damage = "runs-2.mdb is missing";
    w->replicas[1][2].n_peers = 0;
    w->replicas[2][2].folder = 7;
    struct finding f = first_of(w, FINDING_NO_LEADER);
    assert_has(f.remedy, "damaged on node 2; the folder was lost on node 3");
    assert_has(f.remedy, "oneid-backup salvage");
    w->replicas[0][2].damage = "data.mdb is missing";
    assert_has(first_of(w, FINDING_NO_LEADER).remedy, "oneid-backup restore");
}

/* 16 names of 60 bytes fit. A gateway copies these warnings into each answer. */
static void test_a_long_warning_counts_each_further_name_once(void **state)
{
    (void)state;
    struct findings listed = {0}, f = {0};
    char name[64], *text;
    size_t len;
    for (unsigned i = 0; i < 100; i++) {
        (void)snprintf(name, sizeof name, "%060u", i % 50);
        const struct oneid_ignored row = {
            .source = {.data = name, .len = strlen(name)},
            .what = {.data = DOUBT_LISTED, .len = strlen(DOUBT_LISTED)}};
        const struct oneid_ignored *rows[] = {&row};
        warnings_note_ignored(&(struct oneid_ignored_list){.rows = rows, .n_rows = 1}, 0, &listed);
    }
    warnings_copy(&f, &listed);
    findings_close(&listed);
    FILE *out = open_memstream(&text, &len);
    warnings_show(out, &f);
    assert_int_equal(fclose(out), 0);
    assert_non_null(strstr(text, "0015 and 34 more\n"));
    findings_close(&f);
    free(text);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup_with_keys, teardown)
    const struct CMUnitTest tests[] = {
        T(test_a_new_cluster_names_its_missing_founder),
        T(test_the_odd_cluster_file_name_or_restore_is_named),
        T(test_a_node_from_before_the_restore_is_not_away),
        T(test_routers_that_run_are_not_away),
        T(test_a_node_that_keys_keep_out_is_not_away),
        T(test_an_address_outside_the_running_network),
        T(test_damaged_lists_are_found_once),
        T(test_other_lists_and_unused_keys_are_warnings),
        T(test_a_long_warning_counts_each_further_name_once),
        T(test_keys_in_use_are_not_revoked),
        T(test_a_drained_node_may_be_stopped_once_it_is_empty),
        T(test_a_lost_majority_leads_to_salvage),
        T(test_a_leader_speaks_against_a_lost_majority),
        T(test_damage_and_lost_folders_are_not_blamed_on_the_network),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
