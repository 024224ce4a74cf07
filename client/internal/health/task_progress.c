#include <health/task_progress.h>

#include <health/majority.h>
#include <health/tasks.h>

/* Work is counted in copies of one slot, so that the share does not fall when states grow. */
static const double TRANSFER_WORK = 0.8; /* of a new replica's 1; then it installs and catches up */
static const double INSTALLED_WORK = 0.9;
static const double SETTLE_WORK = 0.05; /* of any changed shard */
static const double PRUNE_WORK = 0.5;
static const double ESTIMATE_FROM = 0.02; /* a smaller share says nothing about the time left */
enum { WRITING_MS = 2000 };

struct tally {
    const struct cluster_status *v;
    const struct oneid_map *map;
    const struct oneid_task *task;
    double work, work_done, copies, copies_done;
    struct task_progress out;
};

static void note_step(struct tally *t, enum task_step step, uint16_t shard, uint16_t node)
{
    if (step >= t->out.step)
        return;
    t->out.step = step;
    t->out.shard = shard;
    t->out.node = node;
}

static void add_work(struct tally *t, double work, bool is_done)
{
    t->work += work;
    t->work_done += is_done ? work : 0;
}

static void add_copies(struct tally *t, double slots, bool are_done)
{
    add_work(t, slots, are_done);
    t->copies += slots;
    t->copies_done += are_done ? slots : 0;
}

/* --- one new replica --- */

static bool is_voter(const struct oneid_replica *leader, uint16_t node)
{
    for (size_t i = 0; leader && i < leader->n_peers; i++) {
        if (leader->peers[i]->node == node && leader->peers[i]->role == ONEID_VOTER)
            return true;
    }
    return false;
}

static void add_fetch(struct tally *t, const struct oneid_fetch *f, uint16_t node, double slots)
{
    bool is_whole = f->total > 0 && f->done >= f->total;
    double share = is_whole ? 1 : f->total ? (double)f->done / (double)f->total : 0;
    t->copies_done += slots * share;
    t->work_done += slots * share * TRANSFER_WORK;
    t->out.rate += f->rate;
    if (is_whole)
        note_step(t, STEP_INSTALLING, f->shard, node);
    else
        note_step(t, f->total ? STEP_COPYING : STEP_PREPARING, f->shard, node);
}

static void add_replica(struct tally *t, uint16_t shard, uint16_t node, double slots)
{
    uint16_t leader_node;
    const struct oneid_node *n = cluster_status_node(t->v, node);
    const struct oneid_replica *r = cluster_status_replica(n, shard);
    const struct oneid_fetch *f = cluster_status_fetch(n, shard);
    bool votes = is_voter(cluster_status_leader(t->v, shard, &leader_node), node);
    add_copies(t, slots, votes);
    if (votes)
        return;
    if (f) {
        add_fetch(t, f, node, slots);
    } else if (r && r->applied > 0 && !r->is_fetching) {
        t->copies_done += slots;
        t->work_done += slots * INSTALLED_WORK;
        note_step(t, STEP_CATCHING_UP, shard, node);
    } else {
        note_step(t, STEP_WAITING, shard, node);
    }
}

/* --- moves --- */

/* Splits begin when all moves are done. Then their shards count as moving, too. */
static bool has_begun_to_split(const struct tally *t)
{
    const struct oneid_map *m = t->map;
    return t->task->shards_after > t->task->shards_before &&
           (m->child || m->failed_attempts > 0 || m->n_shards > t->task->shards_before);
}

static void add_move(struct tally *t, const struct oneid_placement *p, double slots)
{
    bool is_moving = p->moving && !has_begun_to_split(t);
    add_work(t, slots * SETTLE_WORK, !is_moving);
    if (!is_moving) {
        add_copies(t, slots * p->n_new, true);
        return;
    }
    for (size_t i = 0; i < p->n_holders; i++) {
        if (p->holders[i]->wanted && !p->holders[i]->settled)
            add_replica(t, p->shard, p->holders[i]->node, slots);
    }
    note_step(t, STEP_SETTLING, p->shard, 0);
}

/* --- splits --- */

static void name_split(struct tally *t, uint16_t parent, uint16_t child)
{
    t->out.shard = parent;
    t->out.child = child;
    t->out.attempt = t->map->failed_attempts + 1;
}

/* `slots`: those of the parent before the fork. */
static void add_forked(struct tally *t, const struct oneid_placement *child, double slots)
{
    const struct oneid_map *m = t->map;
    bool is_last = child->shard + 1U == m->n_shards && !m->child && m->failed_attempts == 0;
    bool is_pruning = is_last && (child->moving || m->shards[child->parent]->moving);
    add_copies(t, slots * (double)child->n_holders, true);
    add_work(t, slots * PRUNE_WORK, !is_pruning);
    if (is_pruning) {
        note_step(t, STEP_PRUNING, child->parent, 0);
        name_split(t, child->parent, child->shard);
    }
}

static void add_under_way(struct tally *t, const struct oneid_step *s, double slots)
{
    const struct oneid_replica *parent = majority_witness(t->v, s->parent);
    for (size_t i = 0; i < s->n_nodes; i++)
        add_replica(t, s->shard, s->nodes[i], slots);
    bool awaits_listings = parent && parent->awaits_listings;
    note_step(t, awaits_listings ? STEP_AWAITING_LISTINGS : STEP_FORKING, s->parent, 0);
    name_split(t, s->parent, s->shard);
}

static void add_planned(struct tally *t)
{
    const struct oneid_map *m = t->map;
    uint32_t first[CLUSTER_SHARDS_MAX] = {0}, end[CLUSTER_SHARDS_MAX] = {0};
    for (size_t i = 0; i < m->n_shards; i++) {
        first[i] = m->shards[i]->first_slot;
        end[i] = first[i] + m->shards[i]->n_slots;
    }
    for (size_t i = 0; i < m->n_splits; i++) {
        const struct oneid_step *s = m->splits[i];
        double slots = end[s->parent] - first[s->parent];
        if (i == 0 && m->child)
            add_under_way(t, s, slots);
        else
            add_copies(t, slots * (double)s->n_nodes, false);
        add_work(t, slots * PRUNE_WORK, false);
        first[s->shard] = s->border;
        end[s->shard] = end[s->parent];
        end[s->parent] = s->border;
    }
    if (m->n_splits > 0 && t->out.step == STEP_NONE) {
        t->out.step = STEP_WAITING;
        name_split(t, m->splits[0]->parent, m->splits[0]->shard);
    }
}

/* --- yielding --- */

static void note_behind(struct tally *t, uint16_t shard, uint16_t node, int64_t lag_ms)
{
    if (t->out.is_behind && lag_ms <= t->out.behind_ms)
        return;
    t->out.is_behind = true;
    t->out.behind_ms = lag_ms;
    t->out.step = STEP_CATCHING_UP;
    t->out.node = node;
    t->out.shard = t->out.child ? t->out.shard : shard;
}

/* Old entries may take longer to apply than they took to write, so a lag may grow without a load.
 */
static bool takes_writes(const struct tally *t, uint16_t shard)
{
    uint16_t node;
    const struct oneid_replica *leader = cluster_status_leader(t->v, shard, &node);
    return leader && leader->still_ms < WRITING_MS;
}

static void add_yielding(struct tally *t, const struct oneid_placement *p)
{
    bool is_loaded = takes_writes(t, p == t->map->child ? t->out.shard : p->shard);
    for (size_t i = 0; i < p->n_holders; i++) {
        uint16_t node = p->holders[i]->node;
        const struct oneid_replica *r =
            cluster_status_replica(cluster_status_node(t->v, node), p->shard);
        if (r && r->pace && r->pace < t->out.pace)
            t->out.pace = r->pace;
        if (r && ((r->behind_ms > 0 && is_loaded) || r->holds_copy))
            note_behind(t, p->shard, r->behind_ms > 0 ? node : 0, r->behind_ms);
    }
}

static void add_all_yielding(struct tally *t)
{
    const struct oneid_map *m = t->map;
    for (size_t i = 0; i < m->n_shards; i++) {
        if (m->shards[i]->moving && m->shards[i]->task == t->task->id)
            add_yielding(t, m->shards[i]);
    }
    if (m->child && t->out.child == m->child->shard) {
        add_yielding(t, m->child);
        add_yielding(t, m->shards[t->out.shard]);
    }
}

/* --- the whole --- */

/* Undoes the task's splits, to get the width that each shard had when it was copied. */
static void add_all(struct tally *t)
{
    const struct oneid_map *m = t->map;
    bool splits = t->task->shards_after > t->task->shards_before;
    size_t n = m->n_shards;
    uint32_t slots[CLUSTER_SHARDS_MAX] = {0};
    for (size_t i = 0; i < n; i++)
        slots[i] = m->shards[i]->n_slots;
    for (; splits && n > t->task->shards_before; n--) {
        const struct oneid_placement *child = m->shards[n - 1];
        slots[child->parent] += slots[n - 1];
        add_forked(t, child, slots[child->parent]);
    }
    for (size_t i = 0; i < n; i++) {
        if (m->shards[i]->task == t->task->id)
            add_move(t, m->shards[i], slots[i]);
    }
    if (splits)
        add_planned(t);
}

/* After a fork, the files of each side are about twice its own size. */
static double bytes_of_slot(const struct tally *t)
{
    double bytes = 0, slots = 0;
    for (size_t i = 0; i < t->map->n_shards; i++) {
        const struct oneid_replica *r = majority_witness(t->v, t->map->shards[i]->shard);
        if (!r)
            continue;
        bytes += (double)(r->disk_bytes + r->saved_bytes + r->memtable_bytes) /
                 (r->has_foreign_bytes ? 2 : 1);
        slots += t->map->shards[i]->n_slots;
    }
    return slots > 0 ? bytes / slots : 0;
}

static int64_t time_left(const struct tally *t)
{
    const struct oneid_reports *any = cluster_status_any(t->v);
    double share = t->out.share;
    if (!any || !any->router || share < ESTIMATE_FROM || any->router->wall_ms <= t->task->began_ms)
        return -1;
    return (int64_t)((double)(any->router->wall_ms - t->task->began_ms) * (1 - share) / share);
}

struct task_progress task_progress_of(const struct cluster_status *v, const struct oneid_task *task)
{
    struct tally t = {v, cluster_status_map(v), task,
                      .out = {.step = STEP_NONE, .left_ms = -1, .pace = 100}};
    if (task->state != ONEID_TASK_RUNNING) {
        t.out.share = task->state == ONEID_TASK_DONE;
        t.out.step = task_is_running(task) ? STEP_REVERTING : STEP_NONE;
        return t.out;
    }
    add_all(&t);
    add_all_yielding(&t);
    double density = bytes_of_slot(&t);
    t.out.share = t.work > 0 ? t.work_done / t.work : 0;
    t.out.bytes_done = (uint64_t)(t.copies_done * density);
    t.out.bytes_total = (uint64_t)(t.copies * density);
    t.out.left_ms = t.out.is_behind ? -1 : time_left(&t);
    return t.out;
}

struct task_progress task_progress_from(const struct oneid_map *m,
                                        const struct oneid_reports *status,
                                        const struct oneid_task *t)
{
    struct cluster_status v = {.routers = {{.status = status, .map = m}}, .n_routers = 1};
    return task_progress_of(&v, t);
}
