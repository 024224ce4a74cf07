#include <health/reporters.h>

#include <base/coded.h>

#include <stdio.h>

enum { NAMED_MAX = 4 };

const char *reporters_in_file(const struct cluster_config *c, uint16_t node, const char *otherwise)
{
    for (size_t i = 0; c && i < c->n_nodes; i++) {
        if (c->nodes[i].id == node)
            return c->nodes[i].listen;
    }
    return otherwise;
}

const char *reporters_endpoint(const struct cluster_status *v, uint16_t node)
{
    const struct oneid_map_node *place = cluster_status_place(v, node);
    return reporters_in_file(v->config, node, place ? place->endpoint : "");
}

void reporters_list(const struct cluster_status *v, struct reporters *out)
{
    const struct oneid_reports *any = cluster_status_any(v);
    struct reporter *to = out->list;
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct oneid_router *r = v->routers[i].status ? v->routers[i].status->router : NULL;
        if (!r || !r->setup)
            continue;
        *to = (struct reporter){
            .router = (uint16_t)(i + 1), .endpoint = v->routers[i].endpoint, .setup = r->setup};
        (void)snprintf(to->name, sizeof to->name, CODED(router_numbered, "router %u"), r->router);
        to++;
    }
    for (size_t i = 0; any && i < any->n_nodes && i < CLUSTER_NODES_MAX; i++) {
        const struct oneid_node *n = cluster_status_heard(v, any->nodes[i]->node);
        if (!n || !n->setup)
            continue;
        *to = (struct reporter){
            .node = n->node, .endpoint = reporters_endpoint(v, n->node), .setup = n->setup};
        (void)snprintf(to->name, sizeof to->name, CODED(node_named, "node %u"), n->node);
        to++;
    }
    out->n = (size_t)(to - out->list);
}

void roll_add(struct roll *r, const char *name)
{
    char *end = r->text + r->named_len;
    size_t room = sizeof r->text - r->named_len;
    if (++r->n <= NAMED_MAX)
        r->named_len += (size_t)snprintf(end, room, "%s%.23s", r->n > 1 ? ", " : "", name);
    else
        (void)snprintf(end, room, CODED(and_more_nodes, " and %zu more"), r->n - NAMED_MAX);
}

const struct oneid_link *setup_link(const struct oneid_setup *s, uint16_t node)
{
    for (size_t i = 0; s && i < s->n_links; i++) {
        if (s->links[i]->node == node)
            return s->links[i];
    }
    return NULL;
}

const char *reporters_why_silent(const struct oneid_reports *status, const struct oneid_node *n)
{
    const struct oneid_link *link = setup_link(status->router->setup, n->node);
    if (n->is_forming)
        return CODED(link_waits_for_nodes, "runs, and waits for other nodes (see oneidctl check)");
    if (!link)
        return NULL;
    if (link->trouble == ONEID_OTHER_RESTORE)
        return CODED(link_folder_outdated,
                     "has a folder from before the restore (see oneidctl check)");
    return link->trouble == ONEID_KEY_UNLISTED
               ? CODED(link_key_unlisted, "has no key on the router's list")
           : link->trouble == ONEID_KEY_REFUSED
               ? CODED(link_refuses_router, "does not allow the router's key")
               : CODED(link_hangs_up, "hangs up on the router (see oneidctl check)");
}
