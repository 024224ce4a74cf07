/* The warnings about backups. */
#include "health_rig.h"

#include <cluster/generation.h>
#include <cluster/rules.h>

static const int64_t MINUTE_MS = 60000, BACKUP_MS = 1796083200000; /* 2026-12-01 00:00 UTC */

static void set_rules(struct world *w, uint32_t rules)
{
    for (size_t n = 0; n < NODES; n++)
        for (size_t s = 0; s < SHARDS; s++)
            w->replicas[n][s].rules = rules;
}

/* Only node 2 has heard of it. */
static struct oneid_replica *set_backup(struct world *w, int64_t age_ms, bool is_followed)
{
    set_rules(w, RULES_NEWEST);
    w->nodes[0][1].wall_ms = w->nodes[1][1].wall_ms = BACKUP_MS + age_ms;
    w->replicas[1][2].restorable_ms = BACKUP_MS;
    w->replicas[1][2].is_followed = is_followed;
    return &w->replicas[1][2];
}

/* No other warning is about backups. */
static void warns(const struct world *w, enum warning_kind kind, const char *text)
{
    struct findings f = {0};
    warnings_note(&w->cluster_status, &f);
    for (enum warning_kind k = WARNING_NO_BACKUP; k <= WARNING_BACKUP_DELETION_FAILS; k++)
        assert_string_equal(f.warned[k], k == kind ? text : "");
}

static void test_a_cluster_needs_a_backup(void **state)
{
    struct world *w = *state;
    set_rules(w, RULES_NEWEST);
    warns(w, WARNING_NO_BACKUP, "yet");
    (void)found(w, NULL, 0, FINDING_NODE_AWAY);
    w->map.epoch = generation_start(2000) + 2;
    warns(w, WARNING_NO_BACKUP, "since its restore");
    w->map.epoch = generation_start(2000 | GENERATION_REHEARSAL) + 1;
    warns(w, WARNING_NO_BACKUP, "");
}

static void test_silent_nodes_say_nothing_of_backups(void **state)
{
    struct world *w = *state;
    (void)set_backup(w, 0, true);
    for (int i = 0; i < 2 * NODES; i++)
        lose_node(w, i % 2, i / 2);
    warns(w, WARNING_NO_BACKUP, "");
}

static void test_a_backup_gets_stale_by_its_kind(void **state)
{
    struct world *w = *state;
    (void)set_backup(w, 5 * MINUTE_MS, true);
    warns(w, WARNING_BACKUP_STALE, "");
    (void)set_backup(w, 6 * MINUTE_MS, true);
    warns(w, WARNING_BACKUP_STALE,
          "2026-12-01T00:00:00Z (6 min ago): the backup with --follow stands still");
    (void)set_backup(w, MINUTE_MS * 60 * 26, false);
    warns(w, WARNING_BACKUP_STALE, "");
    (void)set_backup(w, MINUTE_MS * 60 * 27, false);
    warns(w, WARNING_BACKUP_STALE,
          "2026-12-01T00:00:00Z (27 hours ago): no backup has finished since");
}

static void test_the_troubles_of_an_archive_are_named(void **state)
{
    struct world *w = *state;
    struct oneid_replica *r = set_backup(w, 0, true);
    r->backup_deletion_fails = true;
    warns(w, WARNING_BACKUP_DELETION_FAILS, "erased people beyond --keep");
    r->backup_deletion_fails = false;
    r->replaced_backup_ms = BACKUP_MS - MINUTE_MS;
    warns(w, WARNING_BACKUP_BEGAN_ANEW, "2026-11-30T23:59:00Z");
}

int main(void)
{
#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_a_cluster_needs_a_backup),
        IN_WORLD(test_silent_nodes_say_nothing_of_backups),
        IN_WORLD(test_a_backup_gets_stale_by_its_kind),
        IN_WORLD(test_the_troubles_of_an_archive_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
