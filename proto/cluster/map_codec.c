#include "placement_internal.h"

#include <base/hash.h>
#include <cluster/generation.h>

#include <inttypes.h>
#include <string.h>

/* Form, little-endian:
 *   u32 magic | u8 version | varint epoch | u64 cluster_id | varint replicas | varint n_shards
 *   | n_shards × (varint wanted, varint holders, u8 moving, varint task, varint changed,
 *                 holders × (varint node, varint since, varint settled))
 *   | runs of (varint slots, varint shard) over all slots
 *   | varint n_nodes, × (varint id, u8 state, varint length, endpoint)
 *   | varint last task | varint n_tasks, × (varint id, u8 kind, u8 state, varint node,
 *                 varint other, varint shards, varint began, varint ended)
 *   | version 4: varint founding shards | varint task, splits, failures, id and founder
 *                | splits × step | the child under way, as a shard
 *                | each later group: varint split, parent, index
 *                | each task: varint rate; RESHAPE: varint shards before, after, replicas before,
 *                  after, since
 *   | u32 checksum of all before it
 * Version 5 is version 4 for a rehearsal. Programs that know no rehearsals cannot read it, so they
 * neither serve one nor back it up. */
enum { MAP_VERSION_PLAIN = 3, MAP_VERSION = 4, MAP_VERSION_REHEARSAL = 5 };
#define MAP_MAGIC UINT32_C(0x504D494F) /* "OIMP" */

static void put_shard(const struct map_shard *s, struct buf *out)
{
    buf_put_varint(out, s->n_replicas);
    buf_put_varint(out, s->n_holders);
    buf_put_u8(out, s->is_moving);
    buf_put_varint(out, s->task);
    buf_put_varint(out, s->changed);
    for (size_t k = 0; k < s->n_holders; k++) {
        buf_put_varint(out, s->holders[k].node);
        buf_put_varint(out, s->holders[k].since);
        buf_put_varint(out, s->holders[k].settled);
    }
}

static void put_shards(const struct cluster_map *m, struct buf *out)
{
    buf_put_varint(out, m->n_shards);
    for (size_t i = 0; i < m->n_shards; i++)
        put_shard(&m->shards[i], out);
}

static void put_slots(const struct cluster_map *m, struct buf *out)
{
    for (size_t slot = 0, end; slot < SLOT_COUNT; slot = end) {
        end = cluster_map_run_end(m, slot);
        buf_put_varint(out, end - slot);
        buf_put_varint(out, m->shard_of_slot[slot]);
    }
}

static void put_nodes(const struct cluster_map *m, struct buf *out)
{
    buf_put_varint(out, m->n_nodes);
    for (size_t i = 0; i < m->n_nodes; i++) {
        struct bytes listen = bytes_of_str(m->nodes[i].listen);
        buf_put_varint(out, m->nodes[i].id);
        buf_put_u8(out, (uint8_t)m->nodes[i].state);
        buf_put_varint(out, listen.len);
        buf_put(out, listen.data, listen.len);
    }
}

static void put_tasks(const struct cluster_map *m, struct buf *out)
{
    buf_put_varint(out, m->last_task);
    buf_put_varint(out, m->n_tasks);
    for (size_t i = 0; i < m->n_tasks; i++) {
        const struct node_task *t = &m->tasks[i];
        buf_put_varint(out, t->id);
        buf_put_u8(out, (uint8_t)t->kind);
        buf_put_u8(out, (uint8_t)t->state);
        buf_put_varint(out, t->node);
        buf_put_varint(out, t->other);
        buf_put_varint(out, t->n_shards);
        buf_put_varint(out, (uint64_t)t->began_ms);
        buf_put_varint(out, (uint64_t)t->ended_ms);
    }
}

static size_t first_child(const struct cluster_map *m)
{
    return m->founding_shards ? m->founding_shards : m->n_shards;
}

static void put_growth(const struct cluster_map *m, struct buf *out)
{
    const struct map_splits *s = &m->splits;
    buf_put_varint(out, m->founding_shards);
    buf_put_varint(out, s->task);
    buf_put_varint(out, s->n);
    buf_put_varint(out, s->n_failed);
    buf_put_varint(out, s->id);
    buf_put_varint(out, s->founder);
    for (size_t i = 0; i < s->n; i++)
        map_step_encode(&s->list[i], out);
    if (s->id)
        put_shard(&m->shards[m->n_shards], out);
    for (size_t i = first_child(m); i < cluster_map_groups(m); i++) {
        buf_put_varint(out, m->shards[i].origin.split);
        buf_put_varint(out, m->shards[i].origin.parent);
        buf_put_varint(out, m->shards[i].origin.index);
    }
    for (const struct node_task *t = m->tasks; t < m->tasks + m->n_tasks; t++) {
        buf_put_varint(out, t->rate_kb);
        if (t->kind != NODE_TASK_RESHAPE)
            continue;
        buf_put_varint(out, t->shards_before);
        buf_put_varint(out, t->shards_after);
        buf_put_varint(out, t->replicas_before);
        buf_put_varint(out, t->replicas_after);
        buf_put_varint(out, t->since);
    }
}

static void encode(const struct cluster_map *m, uint8_t version, struct buf *out)
{
    size_t start = out->len;
    buf_put_u32(out, MAP_MAGIC);
    buf_put_u8(out, version);
    buf_put_varint(out, m->epoch);
    buf_put_u64(out, m->cluster_id);
    buf_put_varint(out, m->n_replicas);
    put_shards(m, out);
    put_slots(m, out);
    put_nodes(m, out);
    put_tasks(m, out);
    if (version >= MAP_VERSION)
        put_growth(m, out);
    buf_put_u32(out, hash_checksum(bytes_of(out->data + start, out->len - start)));
}

bool cluster_map_is_plain(const struct cluster_map *m)
{
    for (size_t i = 0; i < m->n_tasks; i++) {
        if (m->tasks[i].rate_kb)
            return false;
    }
    return m->founding_shards == 0;
}

void cluster_map_encode(const struct cluster_map *m, struct buf *out)
{
    if (epoch_is_rehearsal(m->epoch))
        encode(m, MAP_VERSION_REHEARSAL, out);
    else
        encode(m, cluster_map_is_plain(m) ? MAP_VERSION_PLAIN : MAP_VERSION, out);
}

void cluster_map_encode_whole(const struct cluster_map *m, struct buf *out)
{
    encode(m, MAP_VERSION, out);
}

void cluster_map_encode_plain(const struct cluster_map *m, struct buf *out)
{
    encode(m, MAP_VERSION_PLAIN, out);
}

/* Checks magic, version and checksum; leaves the reader on the body. */
static enum error_code open_envelope(struct bytes b, struct reader *body, bool *has_growth,
                                     struct error *err)
{
    const size_t sum_size = sizeof(uint32_t);
    struct reader r = reader_of(b);
    uint32_t magic = reader_u32(&r);
    uint8_t version = reader_u8(&r);
    if (!r.ok || reader_left(&r) < sum_size || magic != MAP_MAGIC)
        return error_set(err, ERR_CORRUPT, "not a cluster map");
    if (version < MAP_VERSION_PLAIN || version > MAP_VERSION_REHEARSAL)
        return error_set(err, ERR_MISMATCH, "cluster map of version %u, expected %d", version,
                         MAP_VERSION);
    struct reader sum = reader_of(bytes_of(b.data + b.len - sum_size, sum_size));
    if (reader_u32(&sum) != hash_checksum(bytes_of(b.data, b.len - sum_size)))
        return error_set(err, ERR_CORRUPT, "checksum of the cluster map does not match");
    r.end -= sum_size;
    *body = r;
    *has_growth = version >= MAP_VERSION;
    return ERR_OK;
}

static bool has_holder(const struct map_shard *s, node_id node)
{
    for (size_t i = 0; i < s->n_holders; i++) {
        if (s->holders[i].node == node)
            return true;
    }
    return false;
}

static enum error_code read_shard(struct reader *r, struct map_shard *s, size_t no,
                                  struct error *err)
{
    uint64_t wanted = reader_varint(r), holders = reader_varint(r);
    uint8_t moving = reader_u8(r);
    uint64_t task = reader_varint(r);
    s->changed = reader_varint(r);
    if (!r->ok || wanted < 1 || wanted > CLUSTER_REPLICAS_MAX || holders < wanted ||
        holders > MAP_HOLDERS_MAX || moving > 1 || (!moving && holders > wanted) ||
        task > UINT32_MAX)
        return error_set(err, ERR_CORRUPT, "cluster map: shard %zu has no node", no);
    for (; s->n_holders < holders; s->n_holders++) {
        uint64_t node = reader_varint(r), since = reader_varint(r), settled = reader_varint(r);
        if (!r->ok || node < 1 || node > UINT16_MAX || since > UINT32_MAX ||
            settled > CLUSTER_REPLICAS_MAX || has_holder(s, (node_id)node))
            return error_set(err, ERR_CORRUPT, "cluster map: shard %zu has a bad node", no);
        s->holders[s->n_holders] = (struct map_replica){
            .node = (node_id)node, .since = (uint32_t)since, .settled = (uint8_t)settled};
    }
    s->n_replicas = (uint8_t)wanted;
    s->is_moving = moving;
    s->task = (uint32_t)task;
    return ERR_OK;
}

static enum error_code read_shards(struct reader *r, struct cluster_map *out, struct error *err)
{
    uint64_t replicas = reader_varint(r), n = reader_varint(r);
    if (!r->ok || n < 1 || n > CLUSTER_SHARDS_MAX || replicas < 1 ||
        replicas > CLUSTER_REPLICAS_MAX)
        return error_set(err, ERR_CORRUPT, "cluster map with %" PRIu64 " shards", n);
    out->n_replicas = (uint8_t)replicas;
    out->n_shards = (uint16_t)n;
    for (size_t i = 0; i < n; i++) {
        enum error_code rc = read_shard(r, &out->shards[i], i, err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

static enum error_code read_slots(struct reader *r, struct cluster_map *out, struct error *err)
{
    for (size_t slot = 0; slot < SLOT_COUNT;) {
        uint64_t run = reader_varint(r), shard = reader_varint(r);
        if (!r->ok || run < 1 || run > SLOT_COUNT - slot || shard >= out->n_shards)
            return error_set(err, ERR_CORRUPT, "cluster map: slot %zu has no shard", slot);
        for (size_t end = slot + (size_t)run; slot < end; slot++)
            out->shard_of_slot[slot] = (shard_id)shard;
    }
    return ERR_OK;
}

static enum error_code read_nodes(struct reader *r, struct cluster_map *out, struct error *err)
{
    uint64_t n = reader_varint(r);
    for (size_t i = 0; i < n && n <= CLUSTER_NODES_MAX; i++) {
        struct map_node *of = &out->nodes[i];
        uint64_t id = reader_varint(r);
        uint8_t state = reader_u8(r);
        struct bytes listen = reader_bytes(r);
        if (!r->ok || id < 1 || id > UINT16_MAX || (i > 0 && id <= out->nodes[i - 1].id) ||
            listen.len >= MAP_ENDPOINT_MAX)
            return error_set(err, ERR_CORRUPT, "cluster map: node %zu is damaged", i);
        if (listen.len)
            memcpy(of->listen, listen.data, listen.len);
        of->id = (node_id)id;
        of->state = (enum map_node_state)state;
        out->n_nodes++;
    }
    return r->ok && out->n_nodes == n ? ERR_OK
                                      : error_set(err, ERR_CORRUPT, "cluster map: bad nodes");
}

static bool read_task(struct reader *r, struct node_task *t)
{
    uint64_t id = reader_varint(r);
    uint8_t kind = reader_u8(r), state = reader_u8(r);
    uint64_t node = reader_varint(r), other = reader_varint(r), shards = reader_varint(r);
    uint64_t began = reader_varint(r), ended = reader_varint(r);
    *t = (struct node_task){.id = (uint32_t)id,
                            .kind = (enum node_task_kind)kind,
                            .state = (enum node_task_state)state,
                            .node = (node_id)node,
                            .other = (node_id)other,
                            .n_shards = (uint16_t)shards,
                            .began_ms = (msec_t)began,
                            .ended_ms = (msec_t)ended};
    return r->ok && id >= 1 && id <= UINT32_MAX && kind >= NODE_TASK_ADD &&
           state >= NODE_TASK_RUNNING && node <= UINT16_MAX && other <= UINT16_MAX &&
           shards <= CLUSTER_SHARDS_MAX && began <= INT64_MAX && ended <= INT64_MAX;
}

static enum error_code read_tasks(struct reader *r, struct cluster_map *out, struct error *err)
{
    uint64_t last = reader_varint(r), n = reader_varint(r);
    bool ok = r->ok && last <= UINT32_MAX && n <= NODE_TASKS_MAX;
    out->last_task = (uint32_t)last;
    for (size_t i = 0; ok && i < n; i++) {
        ok = read_task(r, &out->tasks[i]) && out->tasks[i].id <= last &&
             (i == 0 || out->tasks[i].id > out->tasks[i - 1].id);
        out->n_tasks++;
    }
    return ok ? ERR_OK : error_set(err, ERR_CORRUPT, "cluster map: bad tasks");
}

static void read_origins(struct reader *r, struct cluster_map *out)
{
    for (size_t i = first_child(out); r->ok && i < cluster_map_groups(out); i++) {
        struct map_origin *o = &out->shards[i].origin;
        o->split = number_up_to(r, out->epoch);
        o->parent = (shard_id)number_up_to(r, i - 1);
        o->index = reader_varint(r);
    }
}

static void read_aims(struct reader *r, struct cluster_map *out)
{
    for (struct node_task *t = out->tasks; t < out->tasks + out->n_tasks; t++) {
        t->rate_kb = (uint32_t)number_up_to(r, UINT32_MAX);
        if (t->kind != NODE_TASK_RESHAPE)
            continue;
        t->shards_before = (uint16_t)number_up_to(r, CLUSTER_SHARDS_MAX);
        t->shards_after = (uint16_t)number_up_to(r, CLUSTER_SHARDS_MAX);
        t->replicas_before = (uint8_t)number_up_to(r, CLUSTER_REPLICAS_MAX);
        t->replicas_after = (uint8_t)number_up_to(r, CLUSTER_REPLICAS_MAX);
        t->since = (uint32_t)number_up_to(r, UINT32_MAX);
        r->ok = r->ok && t->replicas_before > 0;
    }
}

static enum error_code read_growth(struct reader *r, struct cluster_map *out, struct error *err)
{
    struct map_splits *s = &out->splits;
    out->founding_shards = (uint16_t)number_up_to(r, out->n_shards);
    s->task = (uint32_t)number_up_to(r, out->last_task);
    s->n = (uint16_t)number_up_to(r, (uint64_t)CLUSTER_SHARDS_MAX - out->n_shards);
    s->n_failed = (uint8_t)number_up_to(r, SPLIT_ATTEMPTS - 1);
    s->id = number_up_to(r, s->n ? out->epoch : 0);
    s->founder = reader_varint(r);
    r->ok = r->ok && (out->founding_shards > 0 || s->n == 0);
    for (size_t i = 0; r->ok && i < s->n; i++)
        (void)map_step_decode(r, &s->list[i]);
    if (r->ok && s->id && read_shard(r, &out->shards[out->n_shards], out->n_shards, err) != ERR_OK)
        return ERR_CORRUPT;
    read_origins(r, out);
    read_aims(r, out);
    if (!r->ok || split_check_list(out, NULL) != ERR_OK)
        return error_set(err, ERR_CORRUPT, "cluster map: bad splits");
    return ERR_OK;
}

/* The epochs, tasks and nodes that a shard refers to must exist. */
static bool shard_fits(const struct cluster_map *m, const struct map_shard *s)
{
    if (s->changed > m->epoch || s->task > m->last_task)
        return false;
    for (size_t i = 0; i < s->n_holders; i++) {
        if (s->holders[i].since > epoch_number(m->epoch) ||
            !cluster_map_node(m, s->holders[i].node))
            return false;
    }
    return true;
}

static enum error_code check_shards(const struct cluster_map *m, struct error *err)
{
    for (size_t i = 0; i < cluster_map_groups(m); i++) {
        if (!shard_fits(m, &m->shards[i]))
            return error_set(err, ERR_CORRUPT,
                             "cluster map: shard %zu refers to an unknown epoch, task or node", i);
    }
    return ERR_OK;
}

enum error_code cluster_map_decode_to_show(struct bytes b, struct cluster_map *out,
                                           struct error *err)
{
    struct reader r = reader_of(b);
    bool has_growth = false;
    enum error_code rc = open_envelope(b, &r, &has_growth, err);
    if (rc)
        return rc;
    memset(out, 0, sizeof *out);
    out->epoch = reader_varint(&r);
    out->cluster_id = reader_u64(&r);
    if (!r.ok || out->epoch == 0)
        return error_set(err, ERR_CORRUPT, "cluster map without an epoch");
    if ((rc = read_shards(&r, out, err)) || (rc = read_slots(&r, out, err)) ||
        (rc = read_nodes(&r, out, err)) || (rc = read_tasks(&r, out, err)) ||
        (has_growth && (rc = read_growth(&r, out, err))))
        return rc;
    if (reader_left(&r) != 0)
        return error_set(err, ERR_CORRUPT, "cluster map with %zu bytes too many", reader_left(&r));
    return check_shards(out, err);
}

enum error_code cluster_map_decode(struct bytes b, struct cluster_map *out, struct error *err)
{
    enum error_code rc = cluster_map_decode_to_show(b, out, err);
    for (size_t i = 0; rc == ERR_OK && i < out->n_nodes; i++) {
        if (out->nodes[i].state > MAP_NODE_LEAVING)
            rc = error_set(err, ERR_CORRUPT, "cluster map: node %zu is damaged", i);
    }
    for (size_t i = 0; rc == ERR_OK && i < out->n_tasks; i++) {
        if (out->tasks[i].kind >= (out->founding_shards ? NODE_TASK_KINDS : NODE_TASK_RESHAPE) ||
            out->tasks[i].state > NODE_TASK_CANCELLED)
            rc = error_set(err, ERR_CORRUPT, "cluster map: bad tasks");
    }
    return rc;
}
