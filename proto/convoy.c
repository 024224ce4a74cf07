#include <proto/convoy.h>

static bool is_of_type(struct bytes message, enum message_type type, struct envelope *out)
{
    return envelope_decode(message, out, NULL) == ERR_OK && out->type == type;
}

bool convoy_add(struct convoy *c, enum message_type type, struct bytes message)
{
    struct envelope e;
    size_t used = c->head.items > 0 ? c->frame.len : ENVELOPE_SIZE;
    if (used + message.len > CONVOY_BYTES_MAX || !is_of_type(message, type, &e))
        return false;
    if (c->head.items == 0) {
        c->head = (struct envelope){
            .type = type, .shard = CONVOY_SHARD, .epoch = e.epoch, .request_id = e.request_id};
        buf_reset(&c->frame);
        (void)envelope_begin(&c->frame);
    }
    buf_put(&c->frame, message.data, message.len);
    c->head.items++;
    return true;
}

struct bytes convoy_end(struct convoy *c)
{
    if (c->head.items == 0)
        return (struct bytes){0};
    size_t skipped = c->head.items == 1 ? ENVELOPE_SIZE : 0;
    envelope_finish(&c->frame, 0, &c->head);
    c->head.items = 0;
    return bytes_of(c->frame.data + skipped, c->frame.len - skipped);
}

/* An envelope ends with the length of its body. */
bool convoy_next(struct reader *r, struct bytes *message)
{
    struct reader ahead = *r;
    (void)reader_take(&ahead, ENVELOPE_SIZE - sizeof(uint32_t));
    size_t body_bytes = reader_u32(&ahead);
    if (!ahead.ok || body_bytes > reader_left(&ahead))
        return false;
    *message = reader_take(r, ENVELOPE_SIZE + body_bytes);
    return true;
}

bool convoy_open(struct bytes frame, enum message_type type, struct reader *out)
{
    struct envelope head, e;
    if (frame.len > CONVOY_BYTES_MAX || !is_of_type(frame, type, &head) ||
        head.shard != CONVOY_SHARD)
        return false;
    struct reader r = *out = reader_of(head.body);
    uint32_t n = 0;
    for (struct bytes message; convoy_next(&r, &message); n++) {
        if (!is_of_type(message, type, &e))
            return false;
    }
    return n > 0 && n == head.items && reader_left(&r) == 0;
}
