#include "health_internal.h"
#include "majority.h"
#include "releases.h"

#include <base/alloc.h>
#include <base/clock.h>
#include <base/hash.h>
#include <cluster/generation.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

const char *finding_name(enum finding_kind kind)
{
    static const char *const NAMES[] = {
#define X(name, text) [FINDING_##name] = (text),
        FINDING_LIST(X)
#undef X
    };
    return NAMES[kind];
}

void findings_close(struct findings *f)
{
    free(f->list);
    *f = (struct findings){0};
}

static struct finding *add(struct findings *f)
{
    if (f->n == f->cap) {
        f->cap = f->cap ? 2 * f->cap : 16;
        f->list = realloc(f->list, f->cap * sizeof *f->list);
        if (!f->list)
            abort(); /* out of memory */
    }
    return &f->list[f->n++];
}

struct finding *finding_add(struct look *l, enum finding_kind kind)
{
    struct finding *x = add(l->out);
    *x = (struct finding){.kind = kind};
    return x;
}

static bool is_same(const struct finding *a, const struct finding *b)
{
    return a->kind == b->kind && a->shard == b->shard && a->node == b->node &&
           a->router == b->router;
}

static bool has(const struct findings *f, const struct finding *x)
{
    for (size_t i = 0; i < f->n; i++) {
        if (is_same(&f->list[i], x))
            return true;
    }
    return false;
}

bool findings_confirm(struct findings *f, struct findings *again)
{
    struct findings both = {0};
    for (size_t i = 0; i < again->n; i++) {
        if (has(f, &again->list[i]))
            *add(&both) = again->list[i];
    }
    bool is_clear = both.n > 0 || again->n == 0;
    findings_close(f);
    *f = is_clear ? both : *again;
    if (!is_clear)
        *again = (struct findings){0};
    return is_clear;
}

void finding_says(struct finding *f, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(f->what, sizeof f->what, fmt, args);
    va_end(args);
}

void finding_remedy(struct finding *f, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(f->remedy, sizeof f->remedy, fmt, args);
    va_end(args);
}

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
        finding_says(f, "router %s runs release %.40s, which lacks the cluster's rules %u",
                     r->endpoint, releases_name(release), rules);
        finding_remedy(f, "restart it with the new release");
    }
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
            finding_says(f, "shard %u has a leader but does not answer through router %s", shard,
                         r->endpoint);
            finding_remedy(f, "check the network between the router and the leader's node");
        }
    }
}

static void no_leader(struct look *l, uint16_t shard)
{
    struct majority m;
    majority_of(l->v, shard, &m);
    struct finding *f = finding_add(l, FINDING_NO_LEADER);
    f->shard = mark_of_shard(shard);
    finding_says(f, "shard %u has no leader: it serves nothing", shard);
    if (m.n_voters == 0)
        finding_remedy(f, "none of its nodes answers: see the findings on them. If they cannot "
                          "return: " MAJORITY_RESTORE);
    else if (majority_is_lost(&m))
        majority_advise(&m, f->remedy, sizeof f->remedy);
    else
        finding_remedy(f, "an election takes about 2 s; if this persists, the nodes do not reach "
                          "each other: see `role` and `link_refused` in their logs");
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
    finding_says(f, "shard %u has %zu voters, %u are wanted", leader->shard, n,
                 leader->wanted_voters);
    finding_remedy(f, "the leader adds the missing voters once their nodes answer: start them");
}

static void check_lag(struct look *l, const struct oneid_replica *leader,
                      const struct oneid_peer *m)
{
    uint16_t node = 0;
    uint64_t lag = leader->last > m->match ? leader->last - m->match : 0;
    const struct oneid_replica *then =
        l->before ? cluster_status_leader(l->before, leader->shard, &node) : NULL;
    bool moves = true;
    for (size_t i = 0; then && i < then->n_peers; i++)
        moves &= then->peers[i]->node != m->node || then->peers[i]->match != m->match;
    bool is_standby = m->role == ONEID_STANDBY;
    if (is_standby && is_moving(l, leader->shard))
        return;
    if (!cluster_status_node(l->v, m->node) || (!is_standby && lag <= HEALTH_LAG_ENTRIES))
        return; /* already reported as down */
    struct finding *f = finding_add(l, is_standby ? FINDING_STANDBY : FINDING_REPLICA_LAGS);
    f->shard = mark_of_shard(leader->shard);
    f->node = m->node;
    finding_says(f, "shard %u on node %u is %s%" PRIu64 " entries behind%s", leader->shard, m->node,
                 is_standby ? "no voter yet, " : "", lag, moves ? "" : " and stands still");
    const struct oneid_replica *r =
        cluster_status_replica(cluster_status_node(l->v, m->node), leader->shard);
    if (r && r->is_fetching)
        finding_remedy(f,
                       "it gets another replica's state: check again; see state_needed in its log");
    else if (moves)
        finding_remedy(f, "it is catching up: check again");
    else
        finding_remedy(f, "see the log of node %u (disk_full, state_needed) and the network to it",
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
        finding_says(f, "shard %u has a replica in a folder that node %u does not have%s",
                     leader->shard, m->node, r ? " any more" : "");
        finding_remedy(f, "the leader replaces it with the node's current folder automatically; if "
                          "this persists, start the shard's other nodes");
    }
}

static void check_place(struct look *l, const struct oneid_replica *leader, uint16_t node)
{
    const struct oneid_node *wanted = cluster_status_node(l->v, leader->wanted);
    if (node == leader->wanted || leader->led_ms < HEALTH_ELSEWHERE_MS || !wanted ||
        wanted->disk_hang_ms)
        return;
    struct finding *f = finding_add(l, FINDING_LEADER_ELSEWHERE);
    f->shard = mark_of_shard(leader->shard);
    f->node = leader->wanted;
    f->fix = FIX_LEADER;
    finding_says(f, "shard %u is led by node %u for %" PRId64 " s, the map wants node %u",
                 leader->shard, node, leader->led_ms / 1000, leader->wanted);
    finding_remedy(f, "oneidctl leader %u %u", leader->shard, leader->wanted);
}

static void check_merges(struct look *l, const struct oneid_replica *leader)
{
    if (leader->stuck == 0)
        return;
    struct finding *f = finding_add(l, FINDING_MERGES_STUCK);
    f->shard = mark_of_shard(leader->shard);
    finding_says(f, "shard %u has %" PRIu64 " merges that are older than a minute", leader->shard,
                 leader->stuck);
    finding_remedy(
        f, "a router finishes them: start one; if one runs, the other shard of the merge does "
           "not answer");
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
    finding_says(f, "shard %u has version %" PRIu64 " of the saved segments, shard 0 has %" PRIu64,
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

/* Covers every shard that any process knows. */
static void check_shards(struct look *l)
{
    uint32_t n = l->v->config ? l->v->config->n_shards : l->map ? (uint32_t)l->map->n_shards : 0;
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        const struct oneid_node *node = cluster_status_node(l->v, l->any->nodes[i]->node);
        for (size_t k = 0; node && k < node->n_replicas; k++) {
            if (node->replicas[k]->shard >= n)
                n = (uint32_t)node->replicas[k]->shard + 1;
        }
    }
    for (uint32_t shard = 0; shard < n; shard++)
        check_shard(l, (uint16_t)shard);
}

/* --- disks and threads --- */

static void check_replica(struct look *l, const struct oneid_node *n, const struct oneid_replica *r)
{
    struct finding *f;
    int64_t limit_ms = 1000 * (int64_t)n->checkpoint_seconds * HEALTH_CHECKPOINT_PERIODS;
    if (r->said_ms > HEALTH_SAID_MS) {
        f = finding_add(l, FINDING_THREAD_STUCK);
        finding_says(f, "shard %u on node %u has said nothing for %" PRId64 " s", r->shard, n->node,
                     r->said_ms / 1000);
        finding_remedy(f, "see the log and the disk of node %u; restart it if this persists",
                       n->node);
    } else if (r->damage[0]) {
        f = finding_add(l, FINDING_REPLICA_DAMAGED);
        finding_says(f, "shard %u on node %u serves nothing, its state is damaged: %.150s",
                     r->shard, n->node, r->damage);
        if (r->wanted_voters > 1)
            finding_remedy(
                f,
                "it fetches another replica's state automatically: check again; if this persists, "
                "see state_fetch_failed in the log of node %u. Then check its disk (dmesg). "
                "If all replicas are damaged, restore (docs/recovery.md)",
                n->node);
        else
            finding_remedy(f,
                           "no other node has a copy: restore the cluster from a backup, never "
                           "node %u alone: " MAJORITY_RESTORE,
                           n->node);
    } else if (r->checkpoint_fails) {
        f = finding_add(l, FINDING_DISK_FULL);
        finding_says(f, "node %u cannot write the checkpoint of shard %u: its disk is full",
                     n->node, r->shard);
        finding_remedy(f, "free space on node %u: it resumes automatically", n->node);
    } else if (r->dirty_ms > limit_ms || r->memtable_bytes > 4 * r->memtable_limit) {
        f = finding_add(l, FINDING_CHECKPOINT_BEHIND);
        finding_says(f,
                     "shard %u on node %u has changes of %" PRId64 " s and %" PRIu64
                     " MiB in no checkpoint",
                     r->shard, n->node, r->dirty_ms / 1000, r->memtable_bytes >> 20);
        finding_remedy(f, "the disk of node %u is too slow for the write load, or its log says why",
                       n->node);
    } else if (r->is_scrub_late) {
        f = finding_add(l, FINDING_SCRUB_LATE);
        finding_says(f, "the files of shard %u on node %u may still hold erased people", r->shard,
                     n->node);
        finding_remedy(f, "see scrub_postponed in the log of node %u, and free space there",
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
        finding_says(f, "node %u cannot write its log: its disk is full, it refuses writes",
                     n->node);
        finding_remedy(f, "free space on node %u: it resumes automatically", n->node);
    } else if (n->disk_hang_ms) {
        f = finding_add(l, FINDING_DISK_HANGS);
        finding_says(f, "the disk of node %u has not answered for %" PRId64 " s: it stores nothing",
                     n->node, n->disk_hang_ms / 1000);
        finding_remedy(f,
                       "check that disk (dmesg, iostat): the node resumes when it answers; if it "
                       "is broken, stop the node and run oneidctl node replace %u NEW ENDPOINT",
                       n->node);
    } else if (n->disk_total && n->disk_free < n->disk_total / 100 * HEALTH_DISK_PERCENT &&
               n->disk_free >> 20 < HEALTH_DISK_MIB) {
        f = finding_add(l, FINDING_DISK_NEARLY_FULL);
        finding_says(f, "node %u has %" PRIu64 " MiB of its disk left, less than %d %%", n->node,
                     n->disk_free >> 20, HEALTH_DISK_PERCENT);
        finding_remedy(f, "free space on node %u", n->node);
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

/* --- agreement --- */

/* One process's values that all processes should agree on. */
struct process {
    uint16_t node, router; /* one is set; router: index + 1 */
    char name[160];
    int64_t clock_ms; /* its wall clock minus this machine's */
    uint64_t schema, map_epoch, map;
};

static void put_process(struct process *p, const struct oneid_node *n, const struct router_state *r)
{
    int64_t router_ms = r->status->router ? r->status->router->wall_ms - r->heard_ms : 0;
    *p = (struct process){.node = n->node,
                          .clock_ms = n->wall_ms - n->heard_ms + router_ms,
                          .schema = n->schema_digest,
                          .map_epoch = n->map_epoch,
                          .map = n->map_digest};
    (void)snprintf(p->name, sizeof p->name, "node %u", n->node);
}

static size_t list_processes(const struct look *l, struct process *list)
{
    size_t n = 0;
    for (size_t i = 0; i < l->v->n_routers; i++) {
        const struct router_state *r = &l->v->routers[i];
        const struct oneid_router *self = r->status ? r->status->router : NULL;
        if (!self || router_state_waits(r))
            continue;
        list[n] = (struct process){.router = (uint16_t)(i + 1),
                                   .clock_ms = self->wall_ms - r->heard_ms,
                                   .schema = self->schema_digest,
                                   .map_epoch = self->map_epoch,
                                   .map = self->map_digest};
        (void)snprintf(list[n].name, sizeof list[n].name, "router %.120s", r->endpoint);
        n++;
        for (size_t k = 0; k < r->status->n_nodes; k++) {
            const struct oneid_node *node = r->status->nodes[k];
            if (node->answers && node == cluster_status_node(l->v, node->node))
                put_process(&list[n++], node, r);
        }
    }
    return n;
}

static int by_clock(const void *a, const void *b)
{
    int64_t x = ((const struct process *)a)->clock_ms, y = ((const struct process *)b)->clock_ms;
    return (x > y) - (x < y);
}

static struct finding *add_about(struct look *l, enum finding_kind kind, const struct process *p)
{
    struct finding *f = finding_add(l, kind);
    f->node = p->node;
    f->router = p->router;
    return f;
}

/* Compares with the median, so that only the wrong clock is reported. */
static void check_clocks(struct look *l, struct process *list, size_t n)
{
    qsort(list, n, sizeof *list, by_clock);
    int64_t median = list[(n - 1) / 2].clock_ms;
    for (size_t i = 0; i < n; i++) {
        int64_t off = list[i].clock_ms - median;
        if (off <= HEALTH_CLOCK_MS && off >= -HEALTH_CLOCK_MS)
            continue;
        struct finding *f = add_about(l, FINDING_CLOCK_OFF, &list[i]);
        finding_says(f, "the clock of %s is %" PRId64 ".%" PRId64 " s %s of the others'",
                     list[i].name, (off < 0 ? -off : off) / 1000,
                     (off < 0 ? -off : off) % 1000 / 100, off < 0 ? "behind" : "ahead");
        finding_remedy(f, "set it there (chrony or another NTP client)");
    }
}

/* The schema in force reaches the processes one by one through the log. So the file is current if
 * any process has its schema. 0: the process has no schema yet. */
static void check_schema(struct look *l, const struct process *list, size_t n)
{
    const struct cluster_config *file = l->v->config;
    bool is_known = false;
    for (size_t i = 0; i < n && file; i++) {
        if (list[i].schema == hash64(file->schema_text))
            return;
        is_known = is_known || list[i].schema != 0;
    }
    if (!is_known)
        return;
    struct finding *f = finding_add(l, FINDING_SCHEMA_DIFFERS);
    finding_says(f, "%s differs from the schema in force", file->path);
    finding_remedy(f,
                   "'oneidctl schema diff' shows the difference, 'oneidctl schema apply' changes "
                   "the cluster");
}

static uint64_t newest_epoch(const struct process *list, size_t n)
{
    uint64_t newest = 0;
    for (size_t i = 0; i < n; i++)
        newest = list[i].map_epoch > newest ? list[i].map_epoch : newest;
    return newest;
}

/* The newest epoch of the previous check, which every process should have by now; 0: none. */
static uint64_t epoch_before(const struct look *l)
{
    const struct oneid_map *m = l->before ? cluster_status_map(l->before) : NULL;
    return m ? m->epoch : 0;
}

static void check_maps(struct look *l, const struct process *list, size_t n)
{
    uint64_t due = epoch_before(l), newest = newest_epoch(list, n);
    uint64_t start = generation_start(generation_of_epoch(newest));
    const struct process *first = NULL; /* with the newest map */
    for (size_t i = 0; i < n; i++) {
        if (list[i].map_epoch >= (due ? due : newest))
            continue;
        struct finding *f = add_about(l, FINDING_MAP_BEHIND, &list[i]);
        finding_says(f, "%s has the cluster map of epoch %u%s, there is one of epoch %u",
                     list[i].name, epoch_number(list[i].map_epoch),
                     list[i].map_epoch && list[i].map_epoch < start ? " from before the restore"
                                                                    : "",
                     epoch_number(newest));
        finding_remedy(f, "nodes and routers exchange newer maps automatically; if this persists, "
                          "check its log and its network");
    }
    for (size_t i = 0; i < n; i++) {
        if (list[i].map_epoch != newest)
            continue;
        if (!first)
            first = &list[i];
        if (list[i].map == first->map)
            continue;
        struct finding *f = add_about(l, FINDING_MAP_DIFFERS, &list[i]);
        finding_says(f, "%s has another cluster map of epoch %u than %s", list[i].name,
                     epoch_number(newest), first->name);
        finding_remedy(f,
                       "the cluster files that they were founded with name other nodes or shards: "
                       "give both the same, and restart the one that is wrong");
    }
}

static void check_agreement(struct look *l)
{
    size_t max = l->v->n_routers * (1 + (size_t)CLUSTER_NODES_MAX);
    struct process *list = calloc(max + 1, sizeof *list);
    size_t n = list ? list_processes(l, list) : 0;
    if (n > 0) {
        check_schema(l, list, n);
        check_maps(l, list, n);
        check_clocks(l, list, n);
    }
    free(list);
}

static void check_cluster(struct look *l)
{
    check_router_releases(l);
    health_check_nodes(l);
    health_check_links(l);
    if (health_is_forming(l))
        return; /* it has no shards yet */
    check_shards(l);
    check_insides(l);
    health_check_map(l);
    health_check_webhooks(l);
    health_check_replicas(l);
    check_agreement(l);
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
    health_check_keys(&l);
    if (l.any)
        check_cluster(&l);
    free(reporters);
}
