#include "health_internal.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <health/majority.h>
#include <health/releases.h>
#include <health/status.h>

#include <inttypes.h>
#include <stdlib.h>

static uint16_t mark_of_shard(uint16_t shard)
{
    return (uint16_t)(shard + 1);
}

/* --- processes --- */

/* A node with too old a release does not start, but such a router does. */
static void check_router_releases(struct look *l)
{
    uint32_t rules = releases_of(l->v).recorded;
    for (size_t i = 0; i < l->v->n_routers; i++) {
        const struct router_state *r = &l->v->routers[i];
        const struct oneid_release *release = r->status ? r->status->router->release : NULL;
        if (!release || release->newest_rules >= rules)
            continue;
        struct finding *f = finding_add(l, FINDING_RELEASE_TOO_OLD);
        f->router = (uint16_t)(i + 1);
        finding_says(f,
                     CODED(router_lacks_rules,
                           "router %s runs release %.40s, which lacks the cluster's rules %u"),
                     r->endpoint, releases_name(release), rules);
        finding_remedy(f, CODED(restart_new_release, "restart it with the new release"));
    }
}

/* The old nodes may still have a majority, so that nothing else shows the new one's absence. */
static void check_skipped_release(struct look *l)
{
    const struct releases all = releases_of(l->v);
    if (!all.has_too_old || !all.has_new || all.recorded >= RULES_SERVED)
        return;
    struct finding *f = finding_add(l, FINDING_UPGRADE_NEEDED);
    finding_says(f, CODED(release_skipped,
                          "some processes run a release that is too old to work with the "
                          "new ones, so replacing one more can stop the cluster"));
    finding_remedy(
        f, CODED(stop_and_upgrade,
                 "stop all processes, start the new release everywhere, and run oneidctl upgrade"));
}

static void check_rules(struct look *l)
{
    const uint32_t rules = releases_unserved_rules(l->v);
    if (rules == 0) {
        check_skipped_release(l);
        return;
    }
    struct finding *f = finding_add(l, FINDING_UPGRADE_NEEDED);
    finding_says(
        f,
        CODED(rules_unserved, "the cluster has rules %u, and serves nothing until it is upgraded"),
        rules);
    finding_remedy(f,
                   CODED(run_upgrade,
                         "start all its processes with the new release, and run oneidctl upgrade"));
}

/* --- shards --- */

static size_t count_voters(const struct oneid_replica *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_peers; i++)
        n += r->peers[i]->role == ONEID_VOTER;
    return n;
}

static void check_served(struct look *l, uint16_t shard)
{
    for (size_t i = 0; i < l->v->n_routers; i++) {
        const struct router_state *r = &l->v->routers[i];
        for (size_t k = 0; r->stats && k < r->stats->n_shards; k++) {
            if (r->stats->shards[k]->shard != shard || r->stats->shards[k]->reachable)
                continue;
            struct finding *f = finding_add(l, FINDING_NOT_SERVED);
            f->shard = mark_of_shard(shard);
            f->router = (uint16_t)(i + 1);
            finding_says(f,
                         CODED(shard_unreached,
                               "shard %u has a leader but does not answer through router %s"),
                         shard, r->endpoint);
            finding_remedy(f, CODED(check_leader_network,
                                    "check the network between the router and the leader's node"));
        }
    }
}

static void no_leader(struct look *l, uint16_t shard)
{
    struct majority m;
    majority_of(l->v, shard, &m);
    struct finding *f = finding_add(l, FINDING_NO_LEADER);
    f->shard = mark_of_shard(shard);
    finding_says(f, CODED(shard_leaderless, "shard %u has no leader: it serves nothing"), shard);
    if (m.n_voters == 0)
        finding_remedy(f,
                       CODED(see_silent_nodes,
                             "none of its nodes answers: see the findings on them. If they cannot "
                             "return: ") MAJORITY_RESTORE);
    else if (majority_is_lost(&m))
        majority_advise(&m, f->remedy, sizeof f->remedy);
    else
        finding_remedy(
            f, CODED(await_election,
                     "an election takes about 2 s; if this persists, the nodes do not reach "
                     "each other: see `role` and `link_refused` in their logs"));
}

/* True while a node task changes the shard's replicas. A blocked task is a separate finding. */
static bool is_moving(const struct look *l, uint16_t shard)
{
    return l->map && shard < l->map->n_shards && l->map->shards[shard]->moving;
}

static void check_voters(struct look *l, const struct oneid_replica *leader)
{
    size_t n = count_voters(leader);
    if (n >= leader->wanted_voters || is_moving(l, leader->shard))
        return;
    struct finding *f = finding_add(l, FINDING_FEW_VOTERS);
    f->shard = mark_of_shard(leader->shard);
    finding_says(f, CODED(too_few_voters, "shard %u has %zu voters, %u are wanted"), leader->shard,
                 n, leader->wanted_voters);
    finding_remedy(f,
                   CODED(start_missing_voters,
                         "the leader adds the missing voters once their nodes answer: start them"));
}

static void check_lag(struct look *l, const struct oneid_replica *leader,
                      const struct oneid_peer *m)
{
    uint16_t node = 0;
    uint64_t lag = status_lag_of(l->v, leader, m);
    const struct oneid_replica *then =
        l->before ? cluster_status_leader(l->before, leader->shard, &node) : NULL;
    bool moves = true;
    for (size_t i = 0; then && i < then->n_peers; i++)
        moves &= then->peers[i]->node != m->node || then->peers[i]->match != m->match;
    bool is_standby = m->role == ONEID_STANDBY;
    if (is_standby && is_moving(l, leader->shard))
        return;
    if (!cluster_status_node(l->v, m->node))
        return; /* already reported as down */
    const struct oneid_replica *r =
        cluster_status_replica(cluster_status_node(l->v, m->node), leader->shard);
    if (!is_standby && lag <= HEALTH_LAG_ENTRIES)
        return;
    struct finding *f = finding_add(l, is_standby ? FINDING_STANDBY : FINDING_REPLICA_LAGS);
    f->shard = mark_of_shard(leader->shard);
    f->node = m->node;
    finding_says(
        f,
        is_standby
            ? CODED(standby_behind,
                    "shard %u on node %u is no voter yet, %" PRIu64 " entries behind") "%s"
            : CODED(replica_behind, "shard %u on node %u is %" PRIu64 " entries behind") "%s",
        leader->shard, m->node, lag, moves ? "" : CODED(replica_stands_still, " and stands still"));
    if (r && r->is_fetching)
        finding_remedy(
            f, CODED(await_state,
                     "it gets another replica's state: check again; see state_needed in its log"));
    else if (cluster_status_node(l->v, m->node)->disk_full)
        finding_remedy(f, CODED(free_full_disk, "free space on node %u, whose disk is full"),
                       m->node);
    else if (r && health_is_stuck(leader, r))
        health_advise_on_stuck(f);
    else if (moves)
        finding_remedy(f, CODED(await_catch_up, "it is catching up: check again"));
    else
        finding_remedy(
            f,
            CODED(see_lagging_node,
                  "see the log of node %u (disk_full, state_needed) and the network to it"),
            m->node);
}

/* Finds replicas that were lost when their node's data folder was recreated. */
static void check_folders(struct look *l, const struct oneid_replica *leader)
{
    for (size_t i = 0; i < leader->n_peers; i++) {
        const struct oneid_peer *m = leader->peers[i];
        const struct oneid_node *n = cluster_status_node(l->v, m->node);
        bool is_double = false;
        for (size_t k = 0; k < i; k++)
            is_double |= leader->peers[k]->node == m->node;
        const struct oneid_replica *r = cluster_status_replica(n, leader->shard);
        bool is_here = !n || (!r && is_moving(l, leader->shard)) || (r && r->folder == m->folder);
        if (!is_double && is_here)
            continue; /* already reported as down */
        struct finding *f = finding_add(l, FINDING_REPLICA_LOST);
        f->shard = mark_of_shard(leader->shard);
        f->node = m->node;
        finding_says(
            f,
            r ? CODED(replica_folder_gone,
                      "shard %u has a replica in a folder that node %u does not have any more")
              : CODED(replica_folder_missing,
                      "shard %u has a replica in a folder that node %u does not have"),
            leader->shard, m->node);
        finding_remedy(
            f, CODED(await_folder_replacement,
                     "the leader replaces it with the node's current folder automatically; if "
                     "this persists, start the shard's other nodes"));
    }
}

static void check_place(struct look *l, const struct oneid_replica *leader, uint16_t node)
{
    const struct oneid_node *wanted = cluster_status_node(l->v, leader->wanted);
    if (node == leader->wanted || leader->led_ms < HEALTH_ELSEWHERE_MS || !wanted ||
        wanted->disk_hang_ms || is_moving(l, leader->shard))
        return;
    struct finding *f = finding_add(l, FINDING_LEADER_ELSEWHERE);
    f->shard = mark_of_shard(leader->shard);
    f->node = leader->wanted;
    f->fix = FIX_LEADER;
    finding_says(f,
                 CODED(leader_elsewhere,
                       "shard %u is led by node %u for %" PRId64 " s, the map wants node %u"),
                 leader->shard, node, leader->led_ms / 1000, leader->wanted);
    finding_remedy(f, "oneidctl leader %u %u", leader->shard, leader->wanted);
}

static void check_merges(struct look *l, const struct oneid_replica *leader)
{
    if (leader->stuck == 0)
        return;
    struct finding *f = finding_add(l, FINDING_MERGES_STUCK);
    f->shard = mark_of_shard(leader->shard);
    finding_says(
        f, CODED(merges_overdue, "shard %u has %" PRIu64 " merges that are older than a minute"),
        leader->shard, leader->stuck);
    finding_remedy(
        f,
        CODED(start_router_for_merges,
              "a router finishes them: start one; if one runs, the other shard of the merge does "
              "not answer"));
}

static void check_catalogue(struct look *l, const struct oneid_replica *leader)
{
    uint16_t node = 0;
    const struct oneid_replica *authority = cluster_status_leader(l->v, 0, &node);
    if (!authority || leader->catalogue >= authority->catalogue)
        return;
    struct finding *f = finding_add(l, FINDING_CATALOGUE_BEHIND);
    f->shard = mark_of_shard(leader->shard);
    f->fix = FIX_CATALOGUE;
    finding_says(f,
                 CODED(segments_outdated, "shard %u has version %" PRIu64
                                          " of the saved segments, shard 0 has %" PRIu64),
                 leader->shard, leader->catalogue, authority->catalogue);
    finding_remedy(f, "oneidctl segment refresh");
}

static void check_shard(struct look *l, uint16_t shard)
{
    uint16_t node = 0;
    const struct oneid_replica *leader = cluster_status_leader(l->v, shard, &node);
    if (!leader) {
        no_leader(l, shard);
        return;
    }
    check_served(l, shard);
    check_voters(l, leader);
    check_folders(l, leader);
    for (size_t i = 0; i < leader->n_peers; i++)
        check_lag(l, leader, leader->peers[i]);
    check_place(l, leader, node);
    check_merges(l, leader);
    check_catalogue(l, leader);
}

/* --- disks and threads --- */

static void check_replica(struct look *l, const struct oneid_node *n, const struct oneid_replica *r)
{
    struct finding *f;
    int64_t limit_ms = 1000 * (int64_t)n->checkpoint_seconds * HEALTH_CHECKPOINT_PERIODS;
    if (r->said_ms > HEALTH_SAID_MS) {
        f = finding_add(l, FINDING_THREAD_STUCK);
        finding_says(
            f, CODED(replica_silent, "shard %u on node %u has said nothing for %" PRId64 " s"),
            r->shard, n->node, r->said_ms / 1000);
        finding_remedy(f,
                       CODED(see_log_and_disk,
                             "see the log and the disk of node %u; restart it if this persists"),
                       n->node);
    } else if (r->damage[0]) {
        f = finding_add(l, FINDING_REPLICA_DAMAGED);
        finding_says(
            f,
            CODED_AROUND(replica_damaged, (3),
                         "shard %u on node %u serves nothing, its state is damaged: %.150s"),
            r->shard, n->node, r->damage);
        if (cluster_status_is_child(l->v, r->shard))
            finding_remedy(f,
                           CODED(damaged_in_split,
                                 "it belongs to an unfinished split, so no data is lost; if this "
                                 "persists, cancel that task, and check the disk of node %u"),
                           n->node);
        else if (r->wanted_voters > 1)
            finding_remedy(
                f,
                CODED(await_sound_state,
                      "it fetches another replica's state automatically: check again; if this "
                      "persists, "
                      "see state_fetch_failed in the log of node %u. Then check its disk (dmesg). "
                      "If all replicas are damaged, restore (docs/recovery.md)"),
                n->node);
        else
            finding_remedy(
                f,
                CODED(restore_only_copy,
                      "no other node has a copy: restore the cluster from a backup, never "
                      "node %u alone: ") MAJORITY_RESTORE,
                n->node);
    } else if (r->withholds_vote) {
        f = finding_add(l, FINDING_REPLICA_WENT_BACK);
        finding_says(
            f,
            CODED(replica_withholds_vote,
                  "shard %u on node %u may have lost entries or votes that it had acknowledged, as "
                  "after a disk snapshot: it withholds its vote"),
            r->shard, n->node);
        finding_remedy(
            f, CODED(await_vote,
                     "it catches up automatically: check again; if the shard has no leader, "
                     "start its other nodes (docs/reference/faults.md)"));
    } else if (r->checkpoint_fails) {
        f = finding_add(l, FINDING_DISK_FULL);
        finding_says(f,
                     CODED(checkpoint_disk_full,
                           "node %u cannot write the checkpoint of shard %u: its disk is full"),
                     n->node, r->shard);
        finding_remedy(f,
                       CODED(free_space_or_quota,
                             "free space on node %u, or raise its quota: it resumes automatically"),
                       n->node);
    } else if (r->dirty_ms > limit_ms || r->memtable_bytes > 4 * r->memtable_limit) {
        f = finding_add(l, FINDING_CHECKPOINT_BEHIND);
        finding_says(f,
                     CODED(checkpoint_overdue, "shard %u on node %u has changes of %" PRId64
                                               " s and %" PRIu64 " MiB in no checkpoint"),
                     r->shard, n->node, r->dirty_ms / 1000, r->memtable_bytes >> 20);
        finding_remedy(
            f,
            CODED(disk_too_slow,
                  "the disk of node %u is too slow for the write load, or its log says why"),
            n->node);
    } else if (r->is_scrub_late) {
        f = finding_add(l, FINDING_SCRUB_LATE);
        finding_says(f,
                     CODED(erased_still_in_files,
                           "the files of shard %u on node %u may still hold erased people"),
                     r->shard, n->node);
        finding_remedy(f,
                       CODED(see_scrub_postponed,
                             "see scrub_postponed in the log of node %u, and free space there"),
                       n->node);
    } else {
        return;
    }
    f->shard = mark_of_shard(r->shard);
    f->node = n->node;
}

static void check_disk(struct look *l, const struct oneid_node *n)
{
    struct finding *f;
    if (n->disk_full) {
        f = finding_add(l, FINDING_DISK_FULL);
        finding_says(f,
                     CODED(log_disk_full,
                           "node %u cannot write its log: its disk is full, it refuses writes"),
                     n->node);
        finding_remedy(f,
                       CODED(free_space_or_quota,
                             "free space on node %u, or raise its quota: it resumes automatically"),
                       n->node);
    } else if (n->disk_hang_ms) {
        f = finding_add(l, FINDING_DISK_HANGS);
        finding_says(f,
                     CODED(disk_stalled, "the disk of node %u has not answered for %" PRId64
                                         " s: it stores nothing"),
                     n->node, n->disk_hang_ms / 1000);
        finding_remedy(
            f,
            CODED(check_stalled_disk,
                  "check that disk (dmesg, iostat): the node resumes when it answers; if it "
                  "is broken, stop the node and run oneidctl node replace %u NEW ENDPOINT"),
            n->node);
    } else if (n->disk_total && n->disk_free < n->disk_total / 100 * HEALTH_DISK_PERCENT &&
               n->disk_free >> 20 < HEALTH_DISK_MIB) {
        f = finding_add(l, FINDING_DISK_NEARLY_FULL);
        finding_says(
            f, CODED(disk_low, "node %u has %" PRIu64 " MiB of its disk left, less than %d %%"),
            n->node, n->disk_free >> 20, HEALTH_DISK_PERCENT);
        finding_remedy(f, CODED(free_node_space, "free space on node %u"), n->node);
    } else {
        return;
    }
    f->node = n->node;
}

static void check_insides(struct look *l)
{
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(l->v, l->any->nodes[i]->node);
        if (!n)
            continue;
        check_disk(l, n);
        for (size_t k = 0; k < n->n_replicas; k++)
            check_replica(l, n, n->replicas[k]);
    }
}

static void check_cluster(struct look *l)
{
    check_rules(l);
    check_router_releases(l);
    health_check_nodes(l);
    health_check_links(l);
    if (health_is_forming(l))
        return; /* it has no shards yet */
    for (size_t shard = 0, n = cluster_status_shards(l->v); shard < n; shard++)
        check_shard(l, (uint16_t)shard);
    check_insides(l);
    health_check_map(l);
    health_check_splits(l);
    health_check_webhooks(l);
    health_check_feeds(l);
    health_check_replicas(l);
    health_check_agreement(l);
    health_check_stuck(l);
}

void health_check(const struct cluster_status *v, const struct cluster_status *before,
                  struct findings *out)
{
    struct reporters *reporters = alloc_or_abort(sizeof *reporters);
    struct look l = {.v = v,
                     .before = before,
                     .any = cluster_status_any(v),
                     .map = cluster_status_map(v),
                     .reporters = reporters,
                     .out = out};
    reporters_list(v, reporters);
    health_check_routers(&l);
    health_check_audit_logs(&l);
    health_check_keys(&l);
    if (l.any)
        check_cluster(&l);
    free(reporters);
}
