#include "old_library.h"

#include <base/alloc.h>
#include <cluster/map.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

#include <stdlib.h>

enum {
    OLD_REASONS = REFUSAL_TOO_LARGE + 1,
    TAG_TYPE = 1 << 3, /* the first two fields of a Request; 0.1 always writes them first */
    TAG_DEADLINE = 2 << 3
};

bool old_library_has_sent(const struct envelope *e)
{
    struct reader body = reader_of(e->body);
    (void)reader_u8(&body);
    struct reader first = reader_of(reader_bytes(&body));
    return e->epoch == 0 && reader_u8(&first) == TAG_TYPE &&
           reader_varint(&first) <= REQUEST_NODE_TASK && reader_u8(&first) == TAG_DEADLINE;
}

static void drop_later_tasks(ProtobufCBinaryData *map, struct buf *room)
{
    struct cluster_map *m = alloc_or_abort(sizeof *m);
    if (cluster_map_decode(bytes_of_binary(*map), m, NULL) == ERR_OK) {
        uint16_t kept = 0;
        for (size_t i = 0; i < m->n_tasks; i++) {
            if (m->tasks[i].kind <= NODE_TASK_REPLACE)
                m->tasks[kept++] = m->tasks[i];
        }
        m->n_tasks = kept;
        cluster_map_encode(m, room);
        *map = binary_of_bytes(buf_bytes(room));
    }
    free(m);
}

static void hide_later_reason(Oneid__V1__Refusal *reason)
{
    if ((unsigned)*reason >= OLD_REASONS)
        *reason = ONEID__V1__REFUSAL__REFUSAL_NONE;
}

static void adapt(Oneid__V1__Response *r, struct buf *room)
{
    for (size_t i = 0; i < r->n_refused; i++)
        hide_later_reason(&r->refused[i]->reason);
    for (size_t i = 0; i < r->n_lines; i++)
        hide_later_reason(&r->lines[i]->reason);
    for (size_t i = 0; i < r->n_shards; i++) {
        Oneid__V1__ShardStats *s = r->shards[i]->stats;
        while (s && s->n_refused_by > OLD_REASONS)
            s->refused_by[REFUSAL_NONE] += s->refused_by[--s->n_refused_by];
    }
    if (r->map.len > 0)
        drop_later_tasks(&r->map, room);
    r->whole_map.len = 0;
}

/* The tuned codec writes all counts of reasons, so protobuf-c writes the answer again. */
void old_library_encode(enum request_type type, const struct response *r, struct buf *out)
{
    size_t start = out->len;
    struct response known = *r;
    if (type == REQUEST_CHECK) {
        known.rows = bytes_of(NULL, 0);
        known.n_rows = 0;
    }
    response_encode(&known, out);
    if (r->n_refused == 0 && r->n_lines == 0 && r->n_shards == 0 && r->map.len == 0)
        return;
    struct arena arena = {0};
    struct buf map = {0};
    struct error err;
    Oneid__V1__ResponseBatch *batch =
        generated_unpack(&oneid__v1__response_batch__descriptor,
                         bytes_of(out->data + start, out->len - start), &arena, &err);
    if (batch) { /* else memory is out, and the client asks again if it cannot read the answer */
        adapt(batch->items[0], &map);
        out->len = start;
        generated_pack(&batch->base, out);
    }
    buf_free(&map);
    arena_close(&arena);
}
