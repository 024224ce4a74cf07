#include "nodes.h"

#include "known.h"

#include <stdlib.h>
#include <string.h>

/* Of the first node whose id is not lower. */
static size_t place_of(const struct nodes *ns, node_id id)
{
    size_t low = 0, high = ns->n;
    while (low < high) {
        size_t mid = (low + high) / 2;
        if (ns->all[mid].id < id)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

static enum error_code add_node(struct nodes *ns, const struct known_node *k, struct error *err)
{
    const struct router_options *o = &ns->turn->o;
    char *listen = strdup(k->listen);
    if (!listen)
        return error_set(err, ERR_NOMEM, "node %u", k->id);
    if (o->ports->open_link(o->ctx, k->id, listen, err) != ERR_OK) {
        free(listen);
        return error_wrap(err, "node %u", k->id);
    }
    size_t at = place_of(ns, k->id);
    memmove(&ns->all[at + 1], &ns->all[at], (ns->n++ - at) * sizeof ns->all[0]);
    ns->all[at] = (struct linked_node){.id = k->id, .listen = listen};
    return ERR_OK;
}

static void close_node(const struct nodes *ns, const struct linked_node *n)
{
    ns->turn->o.ports->close_link(ns->turn->o.ctx, n->id);
    free(n->listen);
}

enum error_code nodes_init(struct nodes *ns, struct turn *turn, struct error *err)
{
    struct known_nodes known;
    enum error_code rc = ERR_OK;
    ns->turn = turn;
    ns->n = 0;
    known_nodes_list(turn->o.config, NULL, &known);
    for (size_t i = 0; i < known.n && rc == ERR_OK; i++)
        rc = add_node(ns, &known.nodes[i], err);
    return rc;
}

void nodes_close(struct nodes *ns)
{
    for (size_t i = 0; i < ns->n; i++)
        close_node(ns, &ns->all[i]);
}

/* @log node_removed: A node has left the cluster map. */
static void close_unlisted(struct nodes *ns, const struct known_nodes *known)
{
    bool is_listed[CLUSTER_NODES_MAX] = {0};
    size_t kept = 0;
    for (const struct known_node *k = known->nodes; k < known->nodes + known->n; k++) {
        const struct linked_node *n = nodes_find(ns, k->id);
        if (n)
            is_listed[n - ns->all] = strcmp(k->listen, n->listen) == 0;
    }
    for (size_t i = 0; i < ns->n; i++) {
        if (is_listed[i]) {
            ns->all[kept++] = ns->all[i];
            continue;
        }
        log_event(ns->turn->o.log, LOG_LEVEL_INFO, "node_removed", "node=%u", ns->all[i].id);
        close_node(ns, &ns->all[i]);
    }
    ns->n = kept;
}

/* @log node_added: A node has entered the cluster map.
 * @log nodes_ignored: The cluster file names too many nodes that are not in the map. Action: Remove
 * them from the file. */
void nodes_follow(struct nodes *ns, const struct cluster_map *map)
{
    struct log *log = ns->turn->o.log;
    struct known_nodes known;
    struct error err;
    known_nodes_list(ns->turn->o.config, map, &known);
    close_unlisted(ns, &known);
    for (const struct known_node *k = known.nodes; k < known.nodes + known.n; k++) {
        if (nodes_find(ns, k->id))
            continue;
        if (add_node(ns, k, &err) == ERR_OK)
            log_event(log, LOG_LEVEL_INFO, "node_added", "node=%u endpoint=%s", k->id, k->listen);
        else
            log_event(log, LOG_LEVEL_ERROR, "link_open_failed", "node=%u text=\"%s\"", k->id,
                      err.msg);
    }
    if (known.n_left_out)
        log_event(log, LOG_LEVEL_WARN, "nodes_ignored",
                  "count=%zu text=\"the cluster file names more nodes than there can be\"",
                  known.n_left_out);
}

struct linked_node *nodes_find(struct nodes *ns, node_id id)
{
    size_t at = place_of(ns, id);
    return at < ns->n && ns->all[at].id == id ? &ns->all[at] : NULL;
}

bool nodes_send(struct nodes *ns, node_id id, struct bytes message)
{
    return nodes_find(ns, id) && ns->turn->o.ports->send_node(ns->turn->o.ctx, id, message);
}

bool nodes_send_empty(struct nodes *ns, node_id id, const struct envelope *e)
{
    struct buf b = {0};
    envelope_encode(e, 0, &b);
    bool has_left = nodes_send(ns, id, buf_bytes(&b));
    buf_free(&b);
    return has_left;
}

bool nodes_is_away(struct nodes *ns, node_id id)
{
    const struct linked_node *n = nodes_find(ns, id);
    return !n || !n->is_up || (n->silent_ms && ns->turn->now - n->silent_ms >= AWAY_MS);
}
