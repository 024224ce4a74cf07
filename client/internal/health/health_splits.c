/* Health findings about the split that is under way, and the warning about tasks. */
#include "health_internal.h"

#include <base/coded.h>
#include <cluster/split.h>
#include <health/majority.h>
#include <health/task_progress.h>

#include <stdio.h>

static struct finding *add_about(struct look *l, enum finding_kind kind, const struct oneid_step *s)
{
    struct finding *f = finding_add(l, kind);
    f->shard = (uint16_t)(s->parent + 1);
    return f;
}

static void check_attempts(struct look *l, const struct oneid_step *s)
{
    if (l->map->failed_attempts == 0)
        return;
    struct finding *f = add_about(l, FINDING_SPLIT_FAILS, s);
    finding_says(f, CODED(split_attempts_failed, "%u of %d attempts to split shard %u have failed"),
                 l->map->failed_attempts, SPLIT_ATTEMPTS, s->parent);
    finding_remedy(
        f, CODED(await_next_split,
                 "the next one begins automatically; split_step in the log of the shard's leader "
                 "says why they failed"));
}

/* True if the child lacks entries, and has got none since the look before. */
static bool stands_still(const struct look *l, const struct oneid_step *s,
                         const struct oneid_replica *child)
{
    uint16_t node;
    const struct cluster_status *then = l->before ? l->before : l->v;
    const struct oneid_replica *parent = cluster_status_leader(then, s->parent, &node);
    const struct oneid_replica *was = cluster_status_leader(then, s->shard, &node);
    bool yields = child->pace && child->pace < 100 && child->applied < child->commit;
    return parent && !parent->holds_copy && !yields && was && child->mirrored &&
           child->mirrored == was->mirrored && child->mirrored < parent->commit;
}

static void check_child(struct look *l, const struct oneid_step *s)
{
    uint16_t node = 0;
    const struct oneid_replica *child = cluster_status_leader(l->v, s->shard, &node);
    uint32_t task = l->map->shards[s->parent]->task;
    if (child ? !stands_still(l, s, child) : !majority_witness(l->v, s->shard))
        return;
    struct finding *f = add_about(l, FINDING_SPLIT_STUCK, s);
    f->node = node;
    finding_says(
        f,
        CODED_AROUND(split_stalled, (3), "the split of shard %u stands still: the new shard %u %s"),
        s->parent, s->shard,
        child ? CODED(word_gets_no_entries, "gets no entries of its log")
              : CODED(word_has_no_leader, "has no leader"));
    finding_remedy(
        f,
        CODED(check_split_nodes,
              "check the nodes of both shards, their disks and the network between them; or "
              "cancel the task: oneidctl node cancel %u"),
        task);
}

void health_warn_of_tasks(const struct cluster_status *v, struct findings *f)
{
    const struct oneid_map *m = cluster_status_map(v);
    for (size_t i = 0; m && i < m->n_tasks; i++) {
        char name[64];
        struct task_progress p = task_progress_of(v, m->tasks[i]);
        if (!p.is_behind)
            continue;
        (void)snprintf(name, sizeof name, CODED(task_of_shard, "%u (shard %u)"), m->tasks[i]->id,
                       p.shard);
        warning_add(f, WARNING_TASK_BEHIND, bytes_of_str(name));
    }
}

void health_check_splits(struct look *l)
{
    if (!l->map || l->map->n_splits == 0)
        return;
    check_attempts(l, l->map->splits[0]);
    if (l->map->child)
        check_child(l, l->map->splits[0]);
}
