#include "exporter.h"

#include "memory_parts.h"
#include "node_status.h"

#include <base/text.h>
#include <cluster/generation.h>
#include <net/security.h>

#include <stdio.h>
#include <stdlib.h>

enum { SAID_MS = 5000 }; /* a shard that has not reported for this long is stuck */

/* --- metrics of each shard --- */

/* X(name, kind, help, value of `struct sample x`)
 * @metric oneid_shard_* (shard)
 * @metric oneid_shard_state_saved_bytes: It counts towards `map_gb`, and a copy needs it.
 * @metric oneid_shard_is_pruning: Its numbers of profiles and identities are then estimates.
 * @metric oneid_shard_restorable_timestamp_seconds: It outlives the backup's process.
 * @metric oneid_shard_backup_deletion_fails: Erased people then stay in the archive.
 * @metric oneid_shard_live_voters: It includes the leader and those heard within `election_ms`. */
#define SHARD_METRICS(X)                                                                           \
    X("oneid_shard_is_leader", GAUGE, "1: this node leads the shard", x->st.is_leader)             \
    X("oneid_shard_has_leader", GAUGE, "1: this replica knows the leader", x->st.leader != 0)      \
    X("oneid_shard_is_away", GAUGE, "1: the leader is not the map's preferred one",                \
      x->st.is_leader && x->st.leader != x->st.wanted)                                             \
    X("oneid_shard_is_quiet", GAUGE, "1: the shard is idle and sends no Raft heartbeats",          \
      metric_read(&x->f->is_quiet))                                                                \
    X("oneid_shard_term", GAUGE, "Raft term", x->st.term)                                          \
    X("oneid_shard_commit_index", GAUGE, "Highest committed log index", x->st.commit)              \
    X("oneid_shard_applied_index", GAUGE, "Highest applied log index", x->st.applied)              \
    X("oneid_shard_last_index", GAUGE, "Last index of the log", x->st.last)                        \
    X("oneid_shard_snapshot_index", GAUGE, "Last index trimmed from the log", x->st.snapshot)      \
    X("oneid_shard_elections_total", COUNTER, "Times that this replica became the leader",         \
      metric_read(&x->f->elections))                                                               \
    X("oneid_shard_rollbacks_total", COUNTER, "Times that this replica's disk went back",          \
      x->st.rollbacks)                                                                             \
    X("oneid_shard_withholds_vote", GAUGE, "1: its disk went back, and it has not caught up",      \
      x->st.withholds_vote)                                                                        \
    X("oneid_shard_entries_total", COUNTER, "Log entries applied", metric_read(&x->f->entries))    \
    X("oneid_shard_commands_total", COUNTER, "Commands answered through the log by this leader",   \
      metric_read(&x->f->commands))                                                                \
    X("oneid_shard_reads_total", COUNTER, "Reads answered", metric_read(&x->f->reads))             \
    X("oneid_shard_lease_reads_total", COUNTER, "Reads and queries that a lease confirmed",        \
      metric_read(&x->f->lease_reads))                                                             \
    X("oneid_shard_entries_in_flight", GAUGE, "Entries submitted and not yet committed",           \
      metric_read(&x->f->in_flight))                                                               \
    X("oneid_shard_sends_held", GAUGE, "Messages to other replicas that wait for the disk",        \
      metric_read(&x->f->sends_held))                                                              \
    X("oneid_shard_events_total", COUNTER, "Events counted in the shard's state",                  \
      metric_read(&x->f->events))                                                                  \
    X("oneid_shard_duplicates_total", COUNTER, "Duplicate events", metric_read(&x->f->duplicates)) \
    X("oneid_shard_merges_total", COUNTER, "Profiles merged", metric_read(&x->f->merges))          \
    X("oneid_shard_refused_links_total", COUNTER, "Identities that were not linked",               \
      metric_read(&x->f->refused_links))                                                           \
    X("oneid_shard_profiles", GAUGE, "Profiles", metric_read(&x->f->profiles))                     \
    X("oneid_shard_identities", GAUGE, "Identities", metric_read(&x->f->identities))               \
    X("oneid_shard_merges_in_flight", GAUGE, "Merges between shards in flight", x->st.merging)     \
    X("oneid_shard_merges_stuck", GAUGE, "Merges older than a minute, at the leader", x->st.stuck) \
    X("oneid_shard_memtable_bytes", GAUGE, "Changes in memory", x->st.memtable_bytes)              \
    X("oneid_shard_memtable_limit_bytes", GAUGE, "Memtable size that starts a checkpoint",         \
      x->st.memtable_limit)                                                                        \
    X("oneid_shard_state_saved_bytes", GAUGE, "Disk that packed rows save", x->st.saved_bytes)     \
    X("oneid_shard_state_bytes", GAUGE, "Size of the state on disk", x->st.disk_bytes)             \
    X("oneid_shard_index_bytes", GAUGE, "Size of the segment index in memory", x->st.index_bytes)  \
    X("oneid_shard_index_members", GAUGE, "Members in the segment index", x->st.index_members)     \
    X("oneid_shard_saved_segments_version", GAUGE, "Version of the saved segments",                \
      x->st.catalogue)                                                                             \
    X("oneid_shard_fetches_state", GAUGE, "1: the replica is fetching another replica's state",    \
      x->st.is_fetching)                                                                           \
    X("oneid_shard_is_moving", GAUGE, "1: a node task changes its replicas, or splits it",         \
      x->is_moving)                                                                                \
    X("oneid_shard_behind_seconds", GAUGE, "Lag of a new replica that does not shrink; else 0",    \
      x->st.behind_ms / 1000)                                                                      \
    X("oneid_shard_slots", GAUGE, "Slots that it owns, of 16384", x->st.n_slots)                   \
    X("oneid_shard_is_pruning", GAUGE, "1: it still has rows of the other side of a split",        \
      x->st.is_pruning)                                                                            \
    X("oneid_shard_is_damaged", GAUGE, "1: the state is unusable and must be fetched",             \
      x->st.damage.len > 0)                                                                        \
    X("oneid_shard_checkpoint_fails", GAUGE, "1: the disk is full, the checkpoint is retried",     \
      x->st.checkpoint_fails)                                                                      \
    X("oneid_shard_unscrubbed_seconds", GAUGE, "Age of the oldest erasure that is not scrubbed",   \
      metric_read(&x->f->unscrubbed_s))                                                            \
    X("oneid_shard_scrub_is_late", GAUGE, "1: its last scrub failed, or one is overdue",           \
      x->st.is_scrub_late)                                                                         \
    X("oneid_shard_restorable_timestamp_seconds", GAUGE,                                           \
      "Newest time that a backup restores; 0: none", x->st.restorable_ms / 1000)                   \
    X("oneid_shard_is_followed", GAUGE, "1: the newest backup follows the log", x->st.is_followed) \
    X("oneid_shard_needs_backup", GAUGE, "1: the cluster can have a backup, and should",           \
      x->needs_backup)                                                                             \
    X("oneid_shard_backup_began_anew", GAUGE, "1: a new archive has taken the place of another",   \
      x->st.replaced_backup_ms != 0)                                                               \
    X("oneid_shard_backup_deletion_fails", GAUGE, "1: old backups are not being deleted",          \
      x->st.backup_deletion_fails)                                                                 \
    X("oneid_shard_live_voters", GAUGE, "Voting replicas that answer, at the leader",              \
      x->st.is_leader ? metric_read(&x->f->live_voters) : 0)                                       \
    X("oneid_shard_voters", GAUGE, "Voting replicas, up or down, at the leader", x->voters)        \
    X("oneid_shard_wanted_voters", GAUGE, "Voting replicas in the cluster map", x->st.wanted_voters)

/* The values of one shard. */
struct sample {
    Oneid__V1__StatusReplica st;
    struct shard_report report; /* `st` points into it */
    const struct shard_metrics *f;
    uint64_t voters;
    bool is_moving, needs_backup;
    char labels[24];
};

static void show_shards(const struct sample *shots, size_t n, struct buf *out)
{
#define X(name, kind, help, value)                                                                 \
    metrics_family(out, name, METRIC_##kind, help);                                                \
    for (const struct sample *x = shots; x < shots + n; x++)                                       \
        metrics_value(out, name, x->labels, (uint64_t)(value));
    SHARD_METRICS(X)
#undef X
}

static void show_ages(const struct sample *shots, size_t n, struct buf *out)
{
    static const char DIRTY[] = "oneid_shard_uncheckpointed_seconds";
    static const char SAID[] = "oneid_shard_said_seconds";
    metrics_family(out, DIRTY, METRIC_GAUGE, "Age of the oldest change that is in no checkpoint");
    for (size_t i = 0; i < n; i++)
        metrics_real(out, DIRTY, shots[i].labels, (double)shots[i].st.dirty_ms / 1000);
    metrics_family(out, SAID, METRIC_GAUGE, "Time since the shard last reported");
    for (size_t i = 0; i < n; i++)
        metrics_real(out, SAID, shots[i].labels, (double)shots[i].st.said_ms / 1000);
}

/* At leaders: the lag of each other replica.
 * @metric oneid_shard_peer_lag_entries (peer) */
static void show_lags(const struct sample *shots, size_t n, node_id self, struct buf *out)
{
    static const char LAG[] = "oneid_shard_peer_lag_entries";
    char labels[64];
    metrics_family(out, LAG, METRIC_GAUGE, "Log entries that another replica lacks, at the leader");
    for (size_t i = 0; i < n; i++) {
        const Oneid__V1__StatusReplica *st = &shots[i].st;
        for (size_t k = 0; st->is_leader && k < st->n_members; k++) {
            const Oneid__V1__StatusMember *m = &shots[i].report.members[k];
            if (m->node == self)
                continue;
            (void)snprintf(labels, sizeof labels, "%s,peer=\"%u\"", shots[i].labels, m->node);
            metrics_value(out, LAG, labels, st->last > m->match ? st->last - m->match : 0);
        }
    }
}

/* @metric oneid_shard_refused_total (reason): At a follower, it includes routers' pings. */
static void show_refused(const struct sample *shots, size_t n, struct buf *out)
{
    static const char NAME[] = "oneid_shard_refused_total";
    static const char *const REASONS[] = {"not_leader", "disk_full", "busy", "shutdown",
                                          "malformed"};
    _Static_assert(sizeof REASONS / sizeof *REASONS == REFUSED_KINDS, "a reason without a name");
    char labels[64];
    metrics_family(out, NAME, METRIC_COUNTER, "Refused messages of commands or reads");
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < REFUSED_KINDS; k++) {
            (void)snprintf(labels, sizeof labels, "%s,reason=\"%s\"", shots[i].labels, REASONS[k]);
            metrics_value(out, NAME, labels, metric_read(&shots[i].f->refused[k]));
        }
    }
}

static void show_commits(const struct sample *shots, size_t n, struct buf *out)
{
    static const char NAME[] = "oneid_shard_commit_seconds";
    metrics_family(out, NAME, METRIC_HISTOGRAM,
                   "Time from an entry's submission to its answers, at the leader");
    for (size_t i = 0; i < n; i++)
        metrics_latency(out, NAME, shots[i].labels, &shots[i].f->commit);
}

static bool take(struct board *b, shard_id shard, msec_t now, struct sample *x)
{
    if (!board_read_report(b, shard, now, &x->report))
        return false;
    x->st = x->report.status;
    x->f = &b->shards[shard].metrics;
    const struct cluster_map *map = board_hold_map(b);
    x->is_moving = map && map->shards[shard].is_moving;
    board_release_map(map);
    x->needs_backup = !epoch_is_rehearsal(atomic_load(&b->epoch));
    x->voters = 0;
    for (size_t i = 0; x->st.is_leader && i < x->st.n_members; i++)
        x->voters += x->report.members[i].role == ONEID__V1__STATUS_ROLE__STATUS_VOTER;
    (void)snprintf(x->labels, sizeof x->labels, "shard=\"%u\"", shard);
    return true;
}

/* --- metrics of the node --- */

static void show_gauge(struct buf *out, const char *name, const char *help, uint64_t v)
{
    metrics_family(out, name, METRIC_GAUGE, help);
    metrics_value(out, name, "", v);
}

static void show_counter(struct buf *out, const char *name, const char *help, uint64_t v)
{
    metrics_family(out, name, METRIC_COUNTER, help);
    metrics_value(out, name, "", v);
}

static void show_latency(struct buf *out, const char *name, const char *help,
                         const struct latency *l)
{
    metrics_family(out, name, METRIC_HISTOGRAM, help);
    metrics_latency(out, name, "", l);
}

/* @metric oneid_node_queue_* (queue): The queues are `requests`, `incoming`, `outgoing` and
 * `log`. */
static void show_queues(const struct queues *q, struct buf *out)
{
    static const char BYTES[] = "oneid_node_queue_bytes";
    static const char REFUSED[] = "oneid_node_queue_refused_total";
    static const char *const LABELS[] = {"queue=\"requests\"", "queue=\"incoming\"",
                                         "queue=\"outgoing\"", "queue=\"log\""};
    _Static_assert(sizeof LABELS / sizeof *LABELS == QUEUE_KINDS, "a queue without a name");
    metrics_family(out, BYTES, METRIC_GAUGE, "Messages that wait in the node");
    for (enum queue_kind k = 0; k < QUEUE_KINDS; k++)
        metrics_value(out, BYTES, LABELS[k], queues_bytes(q, k));
    metrics_family(out, REFUSED, METRIC_COUNTER, "Messages refused or dropped at a full queue");
    for (enum queue_kind k = 0; k < QUEUE_KINDS; k++)
        metrics_value(out, REFUSED, LABELS[k], queues_refused(q, k));
}

static void show_memory(const struct board *b, const struct sample *shots, size_t n,
                        struct buf *out)
{
    struct memory_parts parts = {.memtables = b->budget.total};
    for (const struct sample *x = shots; x < shots + n; x++) {
        parts.index += x->st.index_bytes;
        parts.row_tables += metric_read(&x->f->table_bytes);
        parts.write_buffers += metric_read(&x->f->buffer_bytes);
        parts.log_entries += metric_read(&x->f->entry_bytes);
    }
    for (enum queue_kind k = 0; k < QUEUE_KINDS; k++)
        parts.queues += queues_bytes(b->queues, k);
    memory_parts_show(&parts, out);
}

/* @metric oneid_node_task_shards_left: A split to come counts as two. */
static void show_map(struct process *p, struct buf *out)
{
    const struct cluster_map *held = board_hold_map(p->board), *map = held ? held : p->slots;
    size_t left = 0;
    for (size_t i = 0; i < map->n_tasks; i++)
        left += cluster_map_task_left(map, map->tasks[i].id);
    show_gauge(out, "oneid_node_shards", "Shards of the whole cluster", map->n_shards);
    show_gauge(out, "oneid_node_task_shards_left", "Shards that node tasks have yet to change",
               left);
    show_gauge(out, "oneid_node_splits_left", "Splits that have not forked yet", map->splits.n);
    show_gauge(out, "oneid_node_split_failures", "Failed attempts at the next split",
               map->splits.n_failed);
    board_release_map(held);
}

/* @metric oneid_node_pace_percent: The lowest pace is 20.
 * @metric oneid_node_read_ahead_total: It rises while the state does not fit in memory. */
static void show_node(struct process *p, msec_t now, struct buf *out)
{
    const struct process_metrics *f = &p->metrics;
    uint64_t free_bytes, total_bytes;
    node_status_disk(p, &free_bytes, &total_bytes);
    show_gauge(out, "oneid_node_up_seconds", "Time since the node began to serve",
               (uint64_t)(now - p->started_ms) / 1000);
    show_gauge(out, "oneid_node_map_epoch", "Epoch of its cluster map",
               atomic_load(&p->board->epoch));
    show_map(p, out);
    show_gauge(out, "oneid_node_pace_percent",
               "Pace of copies, splits, refills and scrubs; below 100 they yield to requests",
               atomic_load(&p->board->yield_pace));
    show_counter(out, "oneid_node_fetched_bytes_total", "Bytes of other replicas' states received",
                 metric_read(&f->fetched_bytes));
    show_gauge(out, "oneid_node_state_limit_bytes", "Largest state of a shard: map_gb",
               (uint64_t)p->config->map_gb << 30);
    show_gauge(out, "oneid_node_disk_full", "1: the log cannot be written, writes are refused",
               atomic_load(&p->board->disk_full));
    show_gauge(out, "oneid_node_disk_hang_seconds",
               "Time for which the log has waited for the disk; 0 below 2 s",
               (uint64_t)atomic_load(&p->board->disk_hang_ms) / 1000);
    show_gauge(out, "oneid_node_disk_free_bytes", "Free space on the data folder's file system",
               free_bytes);
    show_gauge(out, "oneid_node_disk_bytes", "Size of the data folder's file system", total_bytes);
    show_gauge(out, "oneid_node_log_bytes", "Size of the node's log on disk",
               metric_read(&f->log_bytes));
    show_gauge(out, "oneid_node_memory_budget_bytes", "Memory that the node plans with",
               p->memory_bytes);
    show_gauge(out, "oneid_node_memtable_bytes", "Active and frozen memtables of all shards",
               p->board->budget.total);
    show_gauge(out, "oneid_node_tables_version", "Newest version in its copy of the look-up tables",
               table_copy_range(p->tables).newest);
    show_gauge(out, "oneid_node_tables_bytes", "Memory of that version",
               table_copy_bytes(p->tables));
    show_counter(out, "oneid_node_refused_messages_total", "Malformed or foreign messages",
                 metric_read(&p->board->refused));
    show_counter(out, "oneid_node_queries_failed_total", "Failed segment queries",
                 metric_read(&f->queries_failed));
    show_counter(out, "oneid_node_checkpoints_failed_total",
                 "Checkpoints that failed on a full disk", metric_read(&f->checkpoints_failed));
    show_counter(out, "oneid_node_folds_total", "Folds that wrote a new base",
                 metric_read(&f->folds));
    show_counter(out, "oneid_node_folds_failed_total", "Folds that were postponed",
                 metric_read(&f->folds_failed));
    show_counter(out, "oneid_node_read_ahead_total",
                 "Commands whose rows were read ahead, because the state was cold",
                 metric_read(&f->read_ahead));
    show_gauge(out, "oneid_node_loops", "Threads that run its shards", p->n_loops);
    show_counter(out, "oneid_node_loop_commits_total",
                 "Transactions of the log that a loop synced itself",
                 metric_read(&f->loop_commits));
    show_counter(out, "oneid_node_loop_stand_ins_total",
                 "Slow syncs of a loop during which another thread ran it",
                 metric_read(&f->stand_ins));
    show_latency(out, "oneid_node_query_seconds", "Duration of segment queries, without queueing",
                 &f->query);
    show_latency(out, "oneid_node_log_write_seconds", "Duration of synced log transactions",
                 &f->log_write);
    show_latency(out, "oneid_node_checkpoint_seconds",
                 "Duration of checkpoints, with their index files", &f->checkpoint);
}

static void show_security(const struct net *net, struct buf *out)
{
    const struct security_counters *c = security_counters(net); /* NULL: plain, nothing counted */
#define X(name, what)                                                                              \
    show_counter(out, "oneid_security_" #name "_total", "Security: " what, c ? c->name : 0);
    SECURITY_COUNTERS(X)
#undef X
}

/* Without the child of a split under way. It has no series and does not count for /healthz, because
 * clients do not depend on it. */
static size_t count_shards(struct process *p)
{
    const struct cluster_map *map = board_hold_map(p->board);
    size_t n = map ? map->n_shards : p->slots->n_shards;
    board_release_map(map);
    return n;
}

void exporter_show(void *process, struct buf *out)
{
    struct process *p = process;
    msec_t now = clock_mono_ms();
    size_t n_shards = count_shards(p), n = 0;
    struct sample *shots = calloc(n_shards, sizeof *shots);
    for (size_t i = 0; shots && i < n_shards; i++)
        n += take(p->board, (shard_id)i, now, &shots[n]);
    show_node(p, now, out);
    show_queues(p->board->queues, out);
    show_memory(p->board, shots, n, out);
    show_security(p->net, out);
    show_shards(shots, n, out);
    show_ages(shots, n, out);
    show_lags(shots, n, p->node, out);
    show_refused(shots, n, out);
    show_commits(shots, n, out);
    free(shots);
}

static void say_of_shard(struct buf *out, shard_id shard, const char *text)
{
    char line[80];
    (void)snprintf(line, sizeof line, "shard %u %s", shard, text);
    text_put(out, line);
}

bool exporter_is_serving(void *process, struct buf *out)
{
    struct process *p = process;
    msec_t now = clock_mono_ms();
    struct sample x;
    if (atomic_load(&p->is_stopping)) {
        text_put(out, "shutting down");
        return false;
    }
    if (atomic_load(&p->board->disk_full)) {
        text_put(out, "the disk is full");
        return false;
    }
    if (atomic_load(&p->board->disk_hang_ms)) {
        text_put(out, "the disk does not answer");
        return false;
    }
    for (size_t i = 0, n = count_shards(p); i < n; i++) {
        if (!process_has_shard(p, (shard_id)i))
            continue;
        if (!take(p->board, (shard_id)i, now, &x) || x.st.said_ms > SAID_MS) {
            say_of_shard(out, (shard_id)i, "says nothing");
            return false;
        }
        if (x.st.leader == 0) {
            say_of_shard(out, (shard_id)i, "has no leader");
            return false;
        }
    }
    if (board_lacks_room(p->board, now))
        text_put(out, "warning: the disk is full; a checkpoint cannot be written\n");
    return true;
}

/* After a lost folder, the group still lists the node's former replica as a voter. */
static bool is_voter(const struct sample *x, node_id self)
{
    for (size_t i = 0; i < x->st.n_members; i++) {
        const Oneid__V1__StatusMember *m = &x->report.members[i];
        if (m->node == self && m->folder == x->st.folder)
            return m->role == ONEID__V1__STATUS_ROLE__STATUS_VOTER && !x->st.withholds_vote;
    }
    return false;
}

/* NULL: the replica is ready. */
static const char *why_unready(struct process *p, shard_id shard)
{
    struct sample x;
    if (!process_has_shard(p, shard) || !take(p->board, shard, clock_mono_ms(), &x))
        return "is not open";
    if (x.st.is_fetching || !x.report.has_caught_up)
        return "is catching up";
    return is_voter(&x, p->node) ? NULL : "does not vote yet";
}

bool exporter_is_ready(void *process, struct buf *out)
{
    struct process *p = process;
    if (!exporter_is_serving(p, out))
        return false;
    const struct cluster_map *map = board_hold_map(p->board);
    if (!map) {
        text_put(out, "it has no cluster map yet");
        return false;
    }
    const char *why = NULL;
    for (shard_id i = 0; !why && i < map->n_shards; i++) {
        why = cluster_map_place(map, i, p->node) < 0 ? NULL : why_unready(p, i);
        if (why)
            say_of_shard(out, i, why);
    }
    board_release_map(map);
    return !why;
}
