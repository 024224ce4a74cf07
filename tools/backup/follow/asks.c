#include "follow_internal.h"

#include <proto/command.h>

#include <assert.h>

enum { ANSWER_MS = 5000 };

/* `body` may be NULL. */
void asks_put(struct follow *f, node_id to, struct envelope *e, const ProtobufCMessage *body)
{
    size_t len = body ? protobuf_c_message_get_packed_size(body) : 0;
    e->epoch = f->map.epoch;
    buf_put_u16(&f->outbox, to);
    buf_put_varint(&f->outbox, ENVELOPE_SIZE + len);
    envelope_encode(e, len, &f->outbox);
    if (body)
        generated_pack(body, &f->outbox);
}

bool follow_next_message(struct follow *f, node_id *to, struct bytes *message)
{
    if (f->sent_bytes == f->outbox.len)
        return false;
    struct reader r =
        reader_of(bytes_of(f->outbox.data + f->sent_bytes, f->outbox.len - f->sent_bytes));
    *to = reader_u16(&r);
    *message = reader_bytes(&r);
    f->sent_bytes = f->outbox.len - reader_left(&r);
    return true;
}

void ask_send(struct follow *f, struct ask *a, node_id to, shard_id shard,
              const Oneid__V1__Pull *pull)
{
    assert(a->id == 0);
    *a = (struct ask){
        .id = rng_u64(&f->rng) | 1, .node = to, .sent_ms = f->now, .due_ms = f->now + ANSWER_MS};
    asks_put(f, to, &(struct envelope){.type = MESSAGE_PULL, .shard = shard, .request_id = a->id},
             &pull->base);
    (void)follow_is_due(f, a->due_ms);
}

void ask_end(struct follow *f, struct ask *a, msec_t pause_ms)
{
    a->id = 0;
    a->due_ms = f->now + pause_ms;
}

bool ask_is_late(struct follow *f, const struct ask *a, struct error *why)
{
    if (a->id == 0 || !follow_is_due(f, a->due_ms))
        return false;
    (void)error_set(why, ERR_TIMEOUT, "node %u does not answer", a->node);
    return true;
}

static bool has_type(const struct envelope *e, enum message_type type, struct error *err)
{
    if (e->type == type)
        return true;
    if (e->type != MESSAGE_ERROR)
        (void)error_set(err, ERR_INTERNAL, "an answer has the wrong type");
    else
        (void)wire_error_decode(e->body, err);
    return false;
}

const Oneid__V1__Pulled *ask_read_pulled(struct follow *f, const struct envelope *e,
                                         struct error *err)
{
    if (!has_type(e, MESSAGE_PULL_REPLY, err))
        return NULL;
    return generated_unpack(&oneid__v1__pulled__descriptor, e->body, &f->arena, err);
}

const Oneid__V1__Marked *ask_read_marked(struct follow *f, const struct envelope *e,
                                         struct error *err)
{
    struct reply *reply;
    size_t n;
    if (!has_type(e, MESSAGE_SHARD_REPLY, err) ||
        reply_decode(e->body, 1, &f->arena, &reply, &n, err) != ERR_OK)
        return NULL;
    if (reply->status == REPLY_OK)
        return generated_unpack(&oneid__v1__marked__descriptor, reply->content, &f->arena, err);
    (void)error_set(err, reply->error ? reply->error : ERR_INTERNAL, "%.*s", (int)reply->text.len,
                    reply->text.len ? (const char *)reply->text.data : "");
    return NULL;
}
