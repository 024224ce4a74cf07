#include <state/batch.h>

#include <base/alloc.h>

#include <stdlib.h>

enum {
    ARENA_MAX = 1 << 30,     /* the decoded commands of one entry */
    SPARE_BYTES = 4 << 20,   /* the most that a spare batch retains */
    SPARES_BYTES = 12 << 20, /* and all of a list */
    ANSWER_MAX = 48 << 20,   /* connections close above MESSAGE_SIZE_MAX */
    SLOW_AT = 8              /* offset of the flag in an entry */
};

static void free_answers(struct batch *b)
{
    for (struct batch_request *q = b->first; q; q = q->next)
        buf_free(&q->answer);
}

struct batch *batch_take(struct batch **spare)
{
    struct batch *b = *spare;
    if (b) {
        *spare = b->next;
    } else {
        b = zalloc_or_abort(sizeof *b);
        arena_init(&b->arena, ARENA_MAX);
    }
    b->last = &b->first;
    b->n_commands = 0;
    b->next = NULL;
    return b;
}

void batch_give(struct batch **spare, struct batch *b)
{
    free_answers(b);
    b->first = NULL;
    arena_reset(&b->arena);
    arena_shrink(&b->arena, SPARE_BYTES);
    buf_reset(&b->entry);
    if (b->entry.cap > SPARE_BYTES)
        buf_free(&b->entry);
    b->spare_bytes = sizeof *b + arena_held(&b->arena) + b->entry.cap;
    b->spare_bytes += *spare ? (*spare)->spare_bytes : 0;
    b->next = NULL;
    if (b->spare_bytes > SPARES_BYTES) {
        batch_free(b);
        return;
    }
    b->next = *spare;
    *spare = b;
}

void batch_free(struct batch *b)
{
    for (struct batch *next; b; b = next) {
        next = b->next;
        free_answers(b);
        arena_close(&b->arena);
        buf_free(&b->entry);
        free(b);
    }
}

void batch_begin_entry(struct batch *b, msec_t time_ms)
{
    buf_put_u64(&b->entry, (uint64_t)time_ms);
    buf_put_u8(&b->entry, 0);
}

static enum error_code decode(struct arena *arena, const struct envelope *e,
                              struct batch_request *q, struct error *err)
{
    struct bytes body = arena_copy(arena, e->body);
    if (e->body.len && !body.data)
        return error_set(err, ERR_NOMEM, "request");
    enum error_code rc =
        e->type == MESSAGE_SHARD_WRITE
            ? command_decode_for_log(body, e->items, arena, &q->commands, &q->n, err)
            : command_decode(body, e->items, arena, &q->commands, &q->n, err);
    for (size_t i = 0; rc == ERR_OK && i < q->n; i++) {
        enum command_type type = q->commands[i].type;
        /* A version of the tables that no node has would stop the shard for good. */
        if ((e->type == MESSAGE_SHARD_READ ? !command_is_read(type) : !command_is_write(type)) ||
            (type == COMMAND_TABLES_VERSION && !q->is_own))
            rc =
                error_set(err, ERR_MALFORMED, "command %zu is not allowed in this message type", i);
    }
    return rc;
}

static void put_in_entry(struct batch *b, const struct envelope *e, const struct batch_request *q)
{
    buf_put_u32(&b->entry, e->items);
    buf_put_bytes(&b->entry, e->body);
    for (size_t i = 0; i < q->n; i++) {
        if (command_is(q->commands[i].type, COMMAND_IS_SLOW))
            b->entry.data[SLOW_AT] = 1;
    }
}

enum error_code batch_add(struct batch *b, const struct peer *from, const struct envelope *e,
                          struct error *err)
{
    struct batch_request *q = arena_zalloc(&b->arena, sizeof *q);
    if (!q)
        return error_set(err, ERR_NOMEM, "request");
    q->is_own = !from;
    enum error_code rc = decode(&b->arena, e, q, err);
    if (rc != ERR_OK)
        return rc;
    if (from)
        q->peer = *from;
    q->envelope = *e;
    q->envelope.body = bytes_of(NULL, 0);
    (void)envelope_begin(&q->answer);
    *b->last = q;
    b->last = &q->next;
    b->n_commands += q->n;
    if (e->type == MESSAGE_SHARD_WRITE)
        put_in_entry(b, e, q);
    return ERR_OK;
}

/* Encodes and decodes the command, so that the leader applies exactly what followers read. */
void batch_add_own(struct batch *b, const struct command *c)
{
    struct buf body = {0};
    struct error err;
    command_encode(c, &body);
    struct envelope e = {.type = MESSAGE_SHARD_WRITE, .items = 1, .body = buf_bytes(&body)};
    (void)batch_add(b, NULL, &e, &err); /* on failure it is proposed again */
    buf_free(&body);
}

void batch_begin_mirror(struct batch *b, msec_t time_ms, uint64_t first, struct bytes entries)
{
    struct entry_reader inner;
    bool is_slow = false;
    for (struct reader r = reader_of(entries); r.ok && reader_left(&r) > 0;) {
        if (!entry_open(reader_bytes(&r), &inner))
            continue;
        time_ms = inner.time_ms > time_ms ? inner.time_ms : time_ms;
        is_slow = is_slow || inner.is_slow;
    }
    batch_begin_entry(b, time_ms);
    batch_add_own(b,
                  &(struct command){.type = COMMAND_MIRROR, .cursor = first, .content = entries});
    b->entry.data[SLOW_AT] = is_slow;
}

/* A reply that would make the message too long becomes BUSY: every command may be repeated. */
void batch_put_reply(struct batch_request *q, const struct reply *r)
{
    static const struct reply again = {.status = REPLY_ERROR, .error = ERR_BUSY};
    size_t before = q->answer.len;
    reply_encode(r, &q->answer);
    if (before > ENVELOPE_SIZE && q->answer.len > ANSWER_MAX) {
        q->answer.len = before;
        reply_encode(&again, &q->answer);
    }
}

bool entry_open(struct bytes entry, struct entry_reader *out)
{
    out->r = reader_of(entry);
    out->time_ms = (msec_t)reader_u64(&out->r);
    out->is_slow = reader_u8(&out->r) != 0;
    return out->r.ok;
}

bool entry_next(struct entry_reader *r, uint32_t *items, struct bytes *body)
{
    if (!r->r.ok || reader_left(&r->r) == 0)
        return false;
    *items = reader_u32(&r->r);
    *body = reader_bytes(&r->r);
    return r->r.ok;
}

const struct command *entry_mirror(struct bytes entry, struct arena *arena)
{
    struct entry_reader r;
    struct command *c;
    struct bytes body;
    uint32_t items;
    size_t n;
    if (!entry_open(entry, &r) || !entry_next(&r, &items, &body) || items != 1 ||
        reader_left(&r.r) > 0 || command_decode(body, items, arena, &c, &n, NULL) != ERR_OK)
        return NULL;
    return n == 1 && c->type == COMMAND_MIRROR ? c : NULL;
}
