#include <health/releases.h>

#include <cluster/rules.h>

/* NULL: the process does not answer. */
static void add_process(struct releases *all, const struct oneid_release *r)
{
    uint32_t newest = r ? r->newest_rules : 0;
    all->common = newest < all->common ? newest : all->common;
    all->newest = newest > all->newest ? newest : all->newest;
    all->has_too_old |= r && newest < RULES_SERVED;
    all->has_new |= newest > RULES_SERVED;
}

/* A shard has switched once any replica has applied that entry. */
static void add_replicas(const struct oneid_node *n, uint32_t *of_shard)
{
    for (size_t i = 0; i < n->n_replicas; i++) {
        const struct oneid_replica *r = n->replicas[i];
        if (r->shard < CLUSTER_SHARDS_MAX && r->rules > of_shard[r->shard])
            of_shard[r->shard] = r->rules;
    }
}

struct releases releases_of(const struct cluster_status *v)
{
    const struct oneid_reports *any = cluster_status_any(v);
    struct releases all = {.common = UINT32_MAX, .newest = RULES_NEWEST};
    uint32_t of_shard[CLUSTER_SHARDS_MAX] = {0};
    for (size_t i = 0; i < v->n_routers; i++)
        add_process(&all, v->routers[i].status ? v->routers[i].status->router->release : NULL);
    for (size_t i = 0; any && i < any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(v, any->nodes[i]->node);
        add_process(&all, n ? n->release : NULL);
        if (!n)
            continue;
        add_replicas(n, of_shard);
        all.recorded = n->rules > all.recorded ? n->rules : all.recorded;
    }
    /* A child's replica is empty until it gets its copy. */
    for (size_t i = 0; i < CLUSTER_SHARDS_MAX && !cluster_status_is_child(v, (uint16_t)i); i++) {
        if (of_shard[i] && (!all.active || of_shard[i] < all.active))
            all.active = of_shard[i];
    }
    return all;
}

/* A router of an earlier release serves under all its rules. One without a catalogue has none. */
uint32_t releases_unserved_rules(const struct cluster_status *v)
{
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct oneid_router *r = v->routers[i].status ? v->routers[i].status->router : NULL;
        if (r && r->release && r->release->newest_rules > RULES_SERVED && r->rules > 0 &&
            r->rules < RULES_SERVED)
            return r->rules;
    }
    return 0;
}

const char *releases_of_gateway(const struct cluster_status *v, uint16_t gateway)
{
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct oneid_router *r = v->routers[i].status ? v->routers[i].status->router : NULL;
        for (size_t k = 0; r && k < r->n_gateways; k++) {
            if (r->gateways[k]->gateway == gateway)
                return r->gateways[k]->release;
        }
    }
    return NULL;
}

const char *releases_name(const struct oneid_release *r)
{
    return r->name[0] ? r->name : "0.2 or older";
}

void releases_emit(struct emit *e, const struct oneid_release *r)
{
    if (r->name[0])
        emit_string(e, "release", r->name);
    else
        emit_null(e, "release");
    emit_unsigned(e, "oldest_rules", r->oldest_rules);
    emit_unsigned(e, "newest_rules", r->newest_rules);
}
