#include <core/membership/hello.h>

/* varint rules | varint length, members | varint epoch | zigzag wall_ms | varint n | n × (varint
 * shard, varint changed) | perhaps varint split, varint index | perhaps varint oldest and varint
 * newest version of the tables | what a later release adds */

void hello_encode(const struct hello *g, struct buf *out)
{
    buf_put_varint(out, g->rules);
    buf_put_varint(out, g->members.len);
    buf_put(out, g->members.data, g->members.len);
    buf_put_varint(out, g->epoch);
    buf_put_zigzag(out, g->wall_ms);
    buf_put_varint(out, g->n_settled);
    for (size_t i = 0; i < g->n_settled; i++) {
        buf_put_varint(out, g->settled[i].shard);
        buf_put_varint(out, g->settled[i].changed);
    }
    if (g->split.id || g->tables_newest) {
        buf_put_varint(out, g->split.id);
        buf_put_varint(out, g->split.index);
    }
    if (g->tables_newest) {
        buf_put_varint(out, g->tables_oldest);
        buf_put_varint(out, g->tables_newest);
    }
}

enum error_code hello_decode(struct bytes b, struct hello *out, struct error *err)
{
    struct reader r = reader_of(b);
    uint64_t rules = reader_varint(&r);
    out->rules = rules <= UINT32_MAX ? (uint32_t)rules : 0;
    out->members = reader_bytes(&r);
    out->epoch = reader_varint(&r);
    out->wall_ms = reader_zigzag(&r);
    uint64_t n = reader_varint(&r);
    out->n_settled = 0;
    while (r.ok && n <= CLUSTER_SHARDS_MAX && out->n_settled < n) {
        uint64_t shard = reader_varint(&r), changed = reader_varint(&r);
        if (!r.ok || shard >= CLUSTER_SHARDS_MAX)
            return error_set(err, ERR_MALFORMED, "not a hello of a node");
        out->settled[out->n_settled++] = (struct hello_settled){(shard_id)shard, changed};
    }
    bool ok = r.ok && n <= CLUSTER_SHARDS_MAX;
    out->split.id = reader_varint(&r);
    out->split.index = reader_varint(&r);
    if (!r.ok)
        out->split = (struct split_end){0};
    out->tables_oldest = reader_varint(&r);
    out->tables_newest = reader_varint(&r);
    if (out->tables_oldest > out->tables_newest)
        out->tables_oldest = out->tables_newest = 0;
    return ok ? ERR_OK : error_set(err, ERR_MALFORMED, "not a hello of a node");
}
