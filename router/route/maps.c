#include "maps.h"

#include <base/hash.h>

#include <stdlib.h>

enum {
    MAP_RETRY_MS = 200,
    MAP_CHECK_MS = 5000,  /* renews the subscriptions */
    MAP_REFUSED_MS = 1000 /* after a refused map, none is taken for so long */
};

/* No batch and no survey has this id. */
static const uint64_t MAP_REQUEST_ID = UINT64_C(1) << 62;

void maps_close(struct maps *m)
{
    buf_free(&m->encoded);
}

void maps_subscribe(struct maps *m, node_id node)
{
    struct envelope e = {
        .type = MESSAGE_MAP_REQUEST, .flags = ENVELOPE_MAP_SUBSCRIBE, .request_id = MAP_REQUEST_ID};
    (void)nodes_send_empty(m->nodes, node, &e);
}

void maps_refresh(struct maps *m)
{
    if (m->asked_ms && m->turn->now - m->asked_ms < MAP_RETRY_MS)
        return;
    m->asked_ms = m->turn->now;
    for (size_t i = 0; i < m->nodes->n; i++)
        maps_subscribe(m, m->nodes->all[i].id);
}

msec_t maps_wake_ms(const struct maps *m)
{
    return m->asked_ms + (m->has_map ? MAP_CHECK_MS : MAP_RETRY_MS);
}

void maps_tick(struct maps *m)
{
    if (m->are_links_old)
        nodes_follow(m->nodes, &m->map);
    m->are_links_old = false;
    if (maps_wake_ms(m) <= m->turn->now)
        maps_refresh(m);
}

/* A map of this cluster? Two of one epoch that differ come from nodes that were founded with
 * different cluster files: one of them may lead shards a second time. */
static enum error_code check_map(const struct maps *m, const struct cluster_map *map,
                                 struct error *err)
{
    if (map->cluster_id != hash64(bytes_of_str(m->turn->o.config->name)) ||
        map->n_shards != m->turn->o.config->n_shards)
        return error_set(err, ERR_MISMATCH, "the node serves another cluster than %s describes",
                         m->turn->o.config->path);
    if (map->epoch == m->map.epoch && cluster_map_digest(map) != cluster_map_digest(&m->map))
        return error_set(err, ERR_MISMATCH,
                         "nodes have different maps of one epoch: they were started with different "
                         "cluster files; nothing is served until all agree");
    return ERR_OK;
}

static void refuse(struct maps *m, node_id node, const char *text)
{
    if (m->turn->now >= m->refused_until)
        log_event(m->turn->o.log, LOG_LEVEL_ERROR, "map_refused", "node=%u text=\"%s\"", node,
                  text);
    metric_bump(&m->turn->figures.maps_refused, 1);
    m->refused_until = m->turn->now + MAP_REFUSED_MS;
    m->has_map = false;
}

static void adopt(struct maps *m, const struct cluster_map *map, struct bytes encoded)
{
    m->map = *map;
    buf_reset(&m->encoded);
    buf_put(&m->encoded, encoded.data, encoded.len);
    if (!m->has_map)
        m->since_ms = m->turn->now;
    m->has_map = m->are_links_old = true;
    shards_follow_map(m->shards, &m->map);
    log_event(m->turn->o.log, LOG_LEVEL_INFO, "map", "epoch=%llu shards=%u nodes=%u",
              (unsigned long long)map->epoch, map->n_shards, map->n_nodes);
}

void maps_take(struct maps *m, node_id node, struct bytes body)
{
    struct error err;
    if (m->has_map && bytes_equal(body, buf_bytes(&m->encoded)))
        return;
    struct cluster_map *map = malloc(sizeof *map);
    if (!map)
        return; /* it is asked for again */
    if (cluster_map_decode(body, map, &err) != ERR_OK || check_map(m, map, &err) != ERR_OK)
        refuse(m, node, err.msg);
    else if (m->turn->now >= m->refused_until && (!m->has_map || map->epoch > m->map.epoch))
        adopt(m, map, body);
    free(map);
}
