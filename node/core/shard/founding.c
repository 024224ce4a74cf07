#include "founding.h"

#include "child.h"

bool founding_is_sole_first_replica(const struct group *g, uint32_t since)
{
    const struct map_shard *p = group_place(g);
    for (size_t i = 0; i < p->n_holders; i++) {
        if ((p->holders[i].settled > 0) != (p->holders[i].node == g->turn->board->node))
            return false;
    }
    return since == 0;
}

void founding_put_first_entry(const struct group *g, uint32_t since, struct buf *out)
{
    struct board *b = g->turn->board;
    const struct map_shard *p = group_place(g);
    bool is_founder = board_founder_of(b, b->node) != 0;
    bool is_founding = is_founder && epoch_number(g->turn->epoch) == 1;
    uint64_t voters[CLUSTER_REPLICAS_MAX];
    size_t n = 0;
    if (child_to_found(g).split ||
        (is_founder && !is_founding && founding_is_sole_first_replica(g, since)))
        voters[n++] = g->id;
    for (; is_founding && n < p->n_replicas; n++)
        voters[n] = replica_id_of(board_founder_of(b, p->holders[n].node), p->holders[n].node, 0);
    if (n == 0)
        return;
    struct error err = {.code = replica_bootstrap(voters, n, out),
                        .msg = "the first configuration"};
    if (err.code != ERR_OK)
        turn_fatal(g->turn, g->shard, "shard_open_failed", &err, false);
}
