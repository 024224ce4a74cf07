#include "map_cache.h"

#include <base/hash.h>
#include <cluster/generation.h>
#include <cluster/rules.h>
#include <cluster/split.h>

#include <stdio.h>
#include <stdlib.h>

enum {
    MAP_RETRY_MS = 200,
    MAP_CHECK_MS = 5000,  /* renews the subscriptions */
    MAP_REFUSED_MS = 1000 /* after a refused map, none is taken for this long */
};

/* No batch and no status poll has this id. */
static const uint64_t MAP_REQUEST_ID = UINT64_C(1) << 62;

void map_cache_close(struct map_cache *a)
{
    buf_free(&a->encoded);
}

static void subscribe(struct map_cache *a, node_id node)
{
    struct envelope e = {.type = MESSAGE_MAP_REQUEST,
                         .flags = ENVELOPE_MAP_SUBSCRIBE,
                         .request_id = MAP_REQUEST_ID,
                         .items = RULES_NEWEST};
    (void)nodes_send_empty(a->nodes, node, &e);
}

void map_cache_on_link_up(struct map_cache *a, node_id node)
{
    size_t n_up = 0;
    for (size_t i = 0; i < a->nodes->n && n_up <= MAP_SOURCES; i++)
        n_up += a->nodes->all[i].is_up;
    if (n_up <= MAP_SOURCES)
        subscribe(a, node);
}

/* `knower`: a node that has a later map; 0: none is known. */
static void refresh(struct map_cache *a, node_id knower)
{
    struct nodes *ns = a->nodes;
    size_t left = MAP_SOURCES;
    if (a->asked_ms && a->turn->now - a->asked_ms < MAP_RETRY_MS)
        return;
    a->asked_ms = a->turn->now;
    if (ns->n <= MAP_SOURCES) {
        for (size_t i = 0; i < ns->n; i++)
            subscribe(a, ns->all[i].id);
        return;
    }
    if (knower)
        subscribe(a, knower);
    if (!a->has_map) /* the last ones had none to give */
        a->first_source += MAP_SOURCES;
    for (size_t i = 0; i < ns->n && left > 0; i++) {
        node_id node = ns->all[(a->turn->o.seed % ns->n + a->first_source + i) % ns->n].id;
        if (node != knower && !nodes_is_away(ns, node)) {
            subscribe(a, node);
            left--;
        }
    }
}

void map_cache_refresh(struct map_cache *a)
{
    refresh(a, 0);
}

msec_t map_cache_wake_ms(const struct map_cache *a)
{
    return a->asked_ms + (a->has_map ? MAP_CHECK_MS : MAP_RETRY_MS);
}

void map_cache_tick(struct map_cache *a)
{
    if (a->are_links_old)
        nodes_follow(a->nodes, &a->map);
    a->are_links_old = false;
    if (map_cache_wake_ms(a) <= a->turn->now)
        map_cache_refresh(a);
}

/* A map of this cluster? Two of one epoch that differ come from nodes that were founded with
 * different cluster files: one of them may lead shards a second time. */
static enum error_code check_map(const struct map_cache *a, const struct cluster_map *map,
                                 struct error *err)
{
    bool is_as_founded = !map->founding_shards && !a->map.founding_shards;
    if (map->cluster_id != hash64(bytes_of_str(a->turn->o.config->name)) ||
        (is_as_founded && map->n_shards != a->turn->o.config->n_shards))
        return error_set(err, ERR_MISMATCH, "the node serves another cluster than %s describes",
                         a->turn->o.config->path);
    if (map->epoch == a->map.epoch && cluster_map_digest(map) != a->digest)
        return error_set(err, ERR_MISMATCH,
                         "nodes have different maps of one epoch: they were started with different "
                         "cluster files; nothing is served until all agree");
    return ERR_OK;
}

static void refuse(struct map_cache *a, node_id node, const char *text)
{
    if (a->turn->now >= a->refused_until)
        log_event(a->turn->o.log, LOG_LEVEL_ERROR, "map_refused", "node=%u text=\"%s\"", node,
                  text);
    (void)snprintf(a->refusal, sizeof a->refusal, "node %u: %s", node, text);
    metric_bump(&a->turn->figures.maps_refused, 1);
    a->refused_until = a->turn->now + MAP_REFUSED_MS;
    a->has_map = false;
}

/* `a->map` has changed, and had `n_before` shards. */
static void follow(struct map_cache *a, shard_id n_before)
{
    if (a->forked && a->forked == a->map.splits.id)
        split_assume_forked(&a->map);
    shards_follow_map(a->shards, &a->map);
    if (n_before && n_before != a->map.n_shards)
        a->on_layout(a->layout_ctx);
}

/* @log shard_forked: The router has learnt of a split's new shard. */
void map_cache_doubt(struct map_cache *a, uint64_t forked)
{
    const struct map_step *step = split_under_way(&a->map);
    if (!step || forked != a->map.splits.id) {
        map_cache_refresh(a);
        return;
    }
    log_event(a->turn->o.log, LOG_LEVEL_INFO, "shard_forked", "shard=%u child=%u", step->parent,
              step->shard);
    a->forked = forked;
    follow(a, a->map.n_shards);
}

/* After a refusal an earlier map will do, but not one that undoes a split. */
static bool is_wanted(const struct map_cache *a, const struct cluster_map *map)
{
    bool has_forked = a->forked && a->forked == map->splits.id;
    return a->turn->now >= a->refused_until && (!a->has_map || map->epoch > a->map.epoch) &&
           map->n_shards + has_forked >= a->map.n_shards;
}

static void adopt(struct map_cache *a, const struct cluster_map *map, struct bytes encoded)
{
    shard_id n_before = a->map.n_shards;
    a->map = *map;
    a->turn->generation = generation_of_epoch(map->epoch);
    a->digest = cluster_map_digest(map);
    buf_reset(&a->encoded);
    buf_put(&a->encoded, encoded.data, encoded.len);
    if (!a->has_map)
        a->since_ms = a->turn->now;
    a->has_map = a->are_links_old = true;
    follow(a, n_before);
    log_event(a->turn->o.log, LOG_LEVEL_INFO, "map", "epoch=%llu shards=%u nodes=%u",
              (unsigned long long)map->epoch, map->n_shards, map->n_nodes);
}

uint32_t map_cache_generation(const struct map_cache *a)
{
    return a->map.epoch ? generation_of_epoch(a->map.epoch) : a->turn->o.generation;
}

/* A rehearsal has a later generation than the cluster that it copies, but does not replace it. */
static bool is_stray_rehearsal(const struct map_cache *a, uint64_t epoch)
{
    return epoch_is_rehearsal(epoch) && (a->map.epoch || a->turn->o.generation) &&
           !generation_is_rehearsal(map_cache_generation(a));
}

static bool is_outdated(const struct map_cache *a, uint64_t epoch)
{
    return (epoch && generation_of_epoch(epoch) < map_cache_generation(a)) ||
           is_stray_rehearsal(a, epoch);
}

bool map_cache_is_foreign(const struct map_cache *a, uint64_t epoch)
{
    return is_outdated(a, epoch) ||
           (a->map.epoch && generation_of_epoch(epoch) > map_cache_generation(a));
}

void map_cache_hear(struct map_cache *a, struct linked_node *node, uint64_t epoch)
{
    if (is_stray_rehearsal(a, epoch) && !node->is_outdated)
        log_event(a->turn->o.log, LOG_LEVEL_ERROR, "generation_differs",
                  "node=%u text=\"it belongs to a rehearsal, and is not used; stop it, and give "
                  "the rehearsal addresses of its own\"",
                  node->id);
    else if (is_outdated(a, epoch) && !node->is_outdated)
        log_event(a->turn->o.log, LOG_LEVEL_ERROR, "generation_differs",
                  "node=%u text=\"it has a folder from before the cluster's restore, and is not "
                  "used; if the restore was undone on purpose, restart this router\"",
                  node->id);
    node->is_outdated = is_outdated(a, epoch);
    if (epoch > a->map.epoch && !node->is_outdated)
        refresh(a, node->id);
}

static void note_foreign(struct map_cache *a, const struct cluster_map *map)
{
    if (!is_outdated(a, map->epoch) && generation_of_epoch(map->epoch) > a->later_generation)
        a->later_generation = generation_of_epoch(map->epoch);
}

void map_cache_take(struct map_cache *a, node_id node, struct bytes body)
{
    struct error err;
    if (a->has_map && bytes_equal(body, buf_bytes(&a->encoded)))
        return;
    struct cluster_map *map = malloc(sizeof *map);
    if (!map)
        return; /* it is asked for again */
    if (cluster_map_decode(body, map, &err) != ERR_OK || check_map(a, map, &err) != ERR_OK)
        refuse(a, node, err.msg);
    else if (map_cache_is_foreign(a, map->epoch))
        note_foreign(a, map);
    else if (is_wanted(a, map))
        adopt(a, map, body);
    free(map);
}
