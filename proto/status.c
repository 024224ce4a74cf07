#include <proto/status.h>

#include <base/release.h>
#include <cluster/config.h>
#include <cluster/rules.h>

Oneid__V1__Release status_own_release(void)
{
    return (Oneid__V1__Release){GENERATED(release), .name = binary_of_bytes(bytes_of_str(RELEASE)),
                                .oldest_rules = RULES_OLDEST, .newest_rules = RULES_NEWEST};
}

void status_add_link(Oneid__V1__StatusLink ***list, size_t *n, struct arena *arena, uint32_t node,
                     Oneid__V1__StatusTrouble trouble, const char *text)
{
    if (!*list)
        *list = arena_zalloc(arena, CLUSTER_NODES_MAX * sizeof **list);
    Oneid__V1__StatusLink *link = arena_zalloc(arena, sizeof *link);
    if (!*list || !link || *n == CLUSTER_NODES_MAX)
        return;
    *link = (Oneid__V1__StatusLink){GENERATED(status_link), .node = node, .trouble = trouble,
                                    .text = binary_of_bytes(bytes_of_str(text))};
    (*list)[(*n)++] = link;
}

static bool has_valid_ids(const Oneid__V1__StatusReplica *r)
{
    for (size_t i = 0; i < r->n_members; i++) {
        if (r->members[i]->node > UINT16_MAX)
            return false;
    }
    return r->shard <= UINT16_MAX && r->leader <= UINT16_MAX && r->wanted <= UINT16_MAX;
}

Oneid__V1__StatusNode *status_node_decode(struct bytes in, struct arena *arena, struct error *err)
{
    Oneid__V1__StatusNode *n =
        generated_unpack(&oneid__v1__status_node__descriptor, in, arena, err);
    if (!n)
        return NULL;
    bool is_valid = n->node > 0 && n->node <= UINT16_MAX;
    for (size_t i = 0; is_valid && i < n->n_replicas; i++)
        is_valid = has_valid_ids(n->replicas[i]);
    for (size_t i = 0; is_valid && i < n->n_fetches; i++)
        is_valid = n->fetches[i]->shard <= UINT16_MAX && n->fetches[i]->node <= UINT16_MAX;
    if (is_valid)
        return n;
    (void)error_set(err, ERR_MALFORMED, "StatusNode: a node or shard is out of range");
    return NULL;
}

Oneid__V1__StatusRouter *status_router_decode(struct bytes in, struct arena *arena,
                                              struct error *err)
{
    Oneid__V1__StatusRouter *r =
        generated_unpack(&oneid__v1__status_router__descriptor, in, arena, err);
    if (!r || r->router <= UINT16_MAX)
        return r;
    (void)error_set(err, ERR_MALFORMED, "StatusRouter: router is out of range");
    return NULL;
}
