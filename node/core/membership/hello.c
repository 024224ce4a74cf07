#include <core/membership/hello.h>

#include <proto/status.h>

/* varint rules | varint length, members | varint epoch | zigzag wall_ms | varint n | n × (varint
 * shard, varint changed) | varint length, Release (not from release 0.2) | what a later
 * release adds */

enum { RELEASE_ARENA_MAX = 64 << 10 };

static void put_release(const struct hello *g, struct buf *out)
{
    struct buf packed = {0};
    Oneid__V1__Release release = status_own_release();
    release.newest_rules = g->newest_rules;
    generated_pack(&release.base, &packed);
    buf_put_bytes(out, buf_bytes(&packed));
    buf_free(&packed);
}

/* A sender that names no release supports only the rules that it has. */
static uint32_t take_newest_rules(struct reader r, uint32_t rules)
{
    struct arena arena;
    struct error err;
    arena_init(&arena, RELEASE_ARENA_MAX);
    const Oneid__V1__Release *release =
        generated_unpack(&oneid__v1__release__descriptor, reader_bytes(&r), &arena, &err);
    uint32_t newest = release && release->newest_rules > rules ? release->newest_rules : rules;
    arena_close(&arena);
    return newest;
}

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
    put_release(g, out);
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
    out->newest_rules = take_newest_rules(r, out->rules);
    bool ok = r.ok && n <= CLUSTER_SHARDS_MAX;
    return ok ? ERR_OK : error_set(err, ERR_MALFORMED, "not a hello of a node");
}
