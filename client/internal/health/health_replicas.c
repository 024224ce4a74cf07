/* Do the replicas of a shard have the same state? */
#include "health_internal.h"

#include <base/coded.h>

#include <inttypes.h>

/* Compares at the newest log index that both have marked. 0: no common mark, or equal digests. */
static uint64_t differ_at(const struct oneid_replica *a, const struct oneid_replica *b,
                          bool *are_same)
{
    uint64_t newest = 0;
    *are_same = false;
    for (size_t i = 0; i < a->n_marks; i++) {
        for (size_t k = 0; k < b->n_marks; k++) {
            const struct oneid_mark *x = a->marks[i], *y = b->marks[k];
            if (x->index != y->index || x->index <= newest)
                continue;
            newest = x->index;
            *are_same = x->digest == y->digest;
        }
    }
    return *are_same ? 0 : newest;
}

/* A replica has diverged if it differs from more replicas than it matches. Of two, either may
 * have. */
static void check_replica(struct look *l, uint16_t node, const struct oneid_replica *r)
{
    size_t like = 0, unlike = 0;
    uint64_t at = 0;
    const struct oneid_replica *first = NULL; /* replicas that differ from it */
    bool others_agree = true;
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        uint16_t other = l->any->nodes[i]->node;
        const struct oneid_replica *o =
            cluster_status_replica(cluster_status_node(l->v, other), r->shard);
        bool are_same;
        if (other == node || !o)
            continue;
        uint64_t where = differ_at(r, o, &are_same);
        like += are_same;
        unlike += where > 0;
        at = where > at ? where : at;
        if (where == 0)
            continue;
        first = first ? first : o;
        (void)differ_at(first, o, &are_same);
        others_agree = others_agree && are_same;
    }
    if (unlike <= like)
        return;
    struct finding *f = finding_add(l, FINDING_REPLICA_DIFFERS);
    f->shard = (uint16_t)(r->shard + 1);
    f->node = node;
    finding_says(f,
                 CODED(replica_differs, "at log entry %" PRIu64
                                        " node %u had another state of shard %u than others"),
                 at, node, r->shard);
    if (others_agree && like == 0 && unlike >= 2) {
        f->fix = FIX_RESYNC;
        finding_remedy(
            f, CODED(fix_differing_replica,
                     "oneidctl fix: the node starts again and fetches the state of the others"));
    } else {
        finding_remedy(
            f, CODED(compare_more_replicas,
                     "start the shard's other nodes and check again; if several differ, see "
                     "docs/recovery.md#replicas-that-differ"));
    }
}

void health_check_replicas(struct look *l)
{
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(l->v, l->any->nodes[i]->node);
        for (size_t k = 0; n && k < n->n_replicas; k++)
            check_replica(l, n->node, n->replicas[k]);
    }
}
