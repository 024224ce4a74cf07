/* Health findings about routers and nodes that do not answer, or do not serve. */
#include "health_internal.h"

#include <base/coded.h>
#include <health/majority.h>
#include <health/status.h>

#include <errno.h>

/* --- routers --- */

static bool answers_any_node(const struct look *l)
{
    for (size_t i = 0; l->any && i < l->any->n_nodes; i++) {
        if (cluster_status_node(l->v, l->any->nodes[i]->node))
            return true;
    }
    return false;
}

/* 0: it has a process of its own, or no cluster file tells. */
static node_id node_around(const struct cluster_config *c, const struct router_state *r)
{
    for (size_t i = 0; c && i < c->n_routers; i++) {
        if (strcmp(c->routers[i].listen, r->endpoint) == 0)
            return c->routers[i].node;
    }
    return 0;
}

void health_check_routers(struct look *l)
{
    for (size_t i = 0; i < l->v->n_routers; i++) {
        const struct router_state *r = &l->v->routers[i];
        struct finding *f;
        if (r->is_denied && l->v->is_of_gateway) {
            f = finding_add(l, FINDING_ROUTER_REFUSES);
            finding_says(f,
                         CODED_AROUND(router_refuses_gateway, (2),
                                      "router %s runs, but refuses this gateway: %s"),
                         r->endpoint, r->text);
            finding_remedy(
                f, CODED(list_gateway_key,
                         "list the gateway's key there without restrictions; run oneidctl key "
                         "check on both machines, and give both the same list"));
        } else if (r->is_denied) {
            f = finding_add(l, FINDING_ROUTER_REFUSES);
            finding_says(f,
                         CODED_AROUND(router_refuses_oneidctl, (2),
                                      "router %s runs, but refuses oneidctl: %s"),
                         r->endpoint, r->text);
            finding_remedy(
                f, CODED(use_listed_key,
                         "use a key of its list (--key FILE); run oneidctl key check here and "
                         "on its machine, and give both the same list"));
        } else if (!r->answers) {
            f = finding_add(l, FINDING_ROUTER_AWAY);
            finding_says(f, CODED_AROUND(router_silent, (2), "router %s does not answer: %.120s"),
                         r->endpoint, r->text);
            node_id node = node_around(l->v->config, r);
            if (node)
                finding_remedy(
                    f,
                    CODED(start_router_node,
                          "it runs inside node %u: start that node; if it runs, see its log, "
                          "or restart it with this cluster file"),
                    node);
            else
                finding_remedy(
                    f, CODED(start_router,
                             "start it: oneid-router -c FILE -r ID; if it runs, see its log "
                             "(map_refused, refused_messages)"));
        } else if (router_state_waits(r) && answers_any_node(l)) { /* else nodes are the cause */
            f = finding_add(l, FINDING_ROUTER_WAITS);
            finding_says(f,
                         CODED_AROUND(router_serves_nothing, (2), "router %s serves nothing: %s"),
                         r->endpoint, router_state_waits(r));
            finding_remedy(f,
                           CODED(compare_router_file,
                                 "it needs a node of its own cluster, and none of another: compare "
                                 "its cluster file with theirs, and see map_refused in its log"));
        } else {
            continue;
        }
        f->router = (uint16_t)(i + 1);
    }
}

void health_check_audit_logs(struct look *l)
{
    for (size_t i = 0; i < l->v->n_routers; i++) {
        const struct router_state *r = &l->v->routers[i];
        int sys = r->status ? r->status->router->audit_errno : 0;
        if (sys == 0)
            continue;
        bool is_full = sys == ENOSPC || sys == EDQUOT;
        struct finding *f = finding_add(l, is_full ? FINDING_DISK_FULL : FINDING_AUDIT_FAILS);
        f->router = (uint16_t)(i + 1);
        finding_says(f,
                     CODED_AROUND(audit_unwritable, (2),
                                  "router %s cannot write its audit log: %s, it refuses exports "
                                  "and changes of people"),
                     r->endpoint, status_audit_trouble(r));
        finding_remedy(f, CODED_AROUND(resumes_automatically, (1), "%s: it resumes automatically"),
                       is_full
                           ? CODED(free_router_space,
                                   "free space in that router's data folder, or raise the quota")
                           : CODED(make_audit_writable,
                                   "make that router's data folder and audit log writable"));
    }
}

/* --- nodes --- */

bool health_is_forming(const struct look *l)
{
    bool any_forms = false;
    for (size_t i = 0; i < l->any->n_nodes; i++)
        any_forms |= cluster_status_heard(l->v, l->any->nodes[i]->node) != NULL;
    return any_forms && !l->map && !answers_any_node(l);
}

/* True if a router knows why it has no connection; health_links.c reports that. */
static bool is_kept_out(const struct look *l, uint16_t node)
{
    for (size_t i = 0; i < l->reporters->n; i++) {
        const struct reporter *r = &l->reporters->list[i];
        if (r->router && setup_link(r->setup, node))
            return true;
    }
    return false;
}

/* NULL: a node task could move its replicas. */
static const char *last_resort(const struct look *l, uint16_t node)
{
    const char *way = NULL;
    struct majority m;
    for (size_t i = 0; i < l->map->n_shards; i++) {
        if (!majority_is_needed(l->map->shards[i], node))
            continue;
        majority_of(l->v, l->map->shards[i]->shard, &m);
        if (majority_is_lost(&m) && m.n_usable == 0)
            return MAJORITY_RESTORE;
        way = majority_is_lost(&m) ? MAJORITY_SALVAGE : way;
    }
    return way;
}

#define START_IT CODED(start_node, "start it: oneid-node -c FILE -n %u; if it runs, see its log")

static void advise_on_away(const struct look *l, struct finding *f)
{
    const struct oneid_task *task = cluster_status_removal(l->v, f->node);
    const char *way = l->map ? last_resort(l, f->node) : NULL;
    if (!l->map)
        finding_remedy(f, START_IT, f->node);
    else if (way)
        finding_remedy(
            f,
            START_IT CODED(majority_needed_first,
                           "; no node can be replaced or removed while a shard lacks its "
                           "majority, so if too few can return: %s"),
            f->node, way);
    else if (task && task->state == ONEID_TASK_RUNNING)
        finding_remedy(f,
                       CODED(node_being_removed,
                             "none: task %u is removing it; see oneidctl node task %u --wait"),
                       task->id, task->id);
    else
        finding_remedy(f,
                       START_IT CODED(replace_lost_node,
                                      "; if it is lost permanently: oneidctl node replace %u NEW "
                                      "ENDPOINT, or oneidctl node remove %u"),
                       f->node, f->node, f->node);
}

static void say_away(struct look *l, const struct oneid_node *named)
{
    const struct oneid_map_node *place = cluster_status_place(l->v, named->node);
    bool is_founder = health_is_forming(l);
    struct finding *f = finding_add(l, is_founder ? FINDING_CLUSTER_WAITS : FINDING_NODE_AWAY);
    f->node = named->node;
    if (is_founder) {
        finding_says(f,
                     CODED_AROUND(founding_node_silent, (2),
                                  "a new cluster waits for node %u, which does not answer: %.80s"),
                     f->node, named->text);
        finding_remedy(f,
                       START_IT CODED(await_all_nodes,
                                      "; a cluster begins once all nodes of its file have met"),
                       f->node);
        return;
    }
    if (place)
        finding_says(f,
                     CODED_AROUND(node_silent_at, (2), "node %u does not answer: %.80s, at %.80s"),
                     f->node, named->text, reporters_endpoint(l->v, f->node));
    else
        finding_says(f, CODED(node_silent, "node %u does not answer: ") "%.80s", f->node,
                     named->text);
    advise_on_away(l, f);
}

/* Finds a node that only some routers reach. */
static void check_reach(struct look *l, size_t router)
{
    const struct router_state *r = &l->v->routers[router];
    for (size_t k = 0; r->status && k < r->status->n_nodes; k++) {
        const struct oneid_node *n = r->status->nodes[k];
        if (n->answers || !cluster_status_node(l->v, n->node) ||
            cluster_status_is_idle(l->v, n->node) || setup_link(r->status->router->setup, n->node))
            continue;
        struct finding *f = finding_add(l, FINDING_NODE_CUT_OFF);
        f->node = n->node;
        f->router = (uint16_t)(router + 1);
        finding_says(f,
                     CODED_AROUND(node_partly_reached, (3),
                                  "router %s does not reach node %u, which others reach: %.80s"),
                     r->endpoint, n->node, n->text);
        finding_remedy(f, CODED(check_router_network,
                                "check the network between the two, and the node's address in the "
                                "router's cluster file"));
    }
}

void health_check_nodes(struct look *l)
{
    for (size_t i = 0; i < l->any->n_nodes; i++) {
        const struct oneid_node *named = l->any->nodes[i];
        const struct oneid_node *n = cluster_status_heard(l->v, named->node);
        if (cluster_status_is_idle(l->v, named->node))
            continue;
        if (!n && !is_kept_out(l, named->node)) {
            say_away(l, named);
        } else if (n && n->is_stopping) {
            struct finding *f = finding_add(l, FINDING_NODE_STOPPING);
            f->node = n->node;
            finding_says(f, CODED(node_shutting_down, "node %u is shutting down"), n->node);
            finding_remedy(f,
                           CODED(restart_stopped_node,
                                 "restart it once it has stopped: oneid-node -c FILE -n %u"),
                           n->node);
        }
    }
    for (size_t i = 0; i < l->v->n_routers; i++)
        check_reach(l, i);
}
