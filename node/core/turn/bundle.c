#include <core/turn/bundle.h>

#include <base/alloc.h>

#include <stdlib.h>

enum { FIRST_BYTES = 512, FULL_BYTES = 1 << 20, DEFERRED_BYTES_MAX = 16 << 10 };

struct bundle {
    struct bundle *next;
    node_id node;
    struct buf message;  /* with room for its envelope; empty: nothing to send */
    struct buf deferred; /* items */
};

void bundle_put_item(struct buf *out, const struct bundle_item *item)
{
    buf_put_u16(out, item->shard);
    buf_put_u8(out, (uint8_t)item->type);
    if (item->type == BUNDLE_BEAT) {
        buf_put_u64(out, item->token);
        return;
    }
    buf_put_u64(out, item->from);
    buf_put_u64(out, item->to);
    buf_put_bytes(out, item->message);
}

bool bundle_next_item(struct reader *r, struct bundle_item *out)
{
    if (reader_left(r) == 0)
        return false;
    *out = (struct bundle_item){.shard = reader_u16(r)};
    uint8_t type = reader_u8(r);
    if (type == BUNDLE_BEAT) {
        out->token = reader_u64(r);
    } else if (type == BUNDLE_RAFT) {
        out->from = reader_u64(r);
        out->to = reader_u64(r);
        out->message = reader_bytes(r);
    } else {
        r->ok = false;
    }
    out->type = (enum bundle_type)type;
    return r->ok;
}

static struct bundle *bundle_of(struct bundles *b, node_id node)
{
    struct bundle **at = &b->list;
    while (*at && (*at)->node != node)
        at = &(*at)->next;
    if (!*at) {
        *at = zalloc_or_abort(sizeof **at);
        (*at)->node = node;
    }
    return *at;
}

static void seal(struct bundles *b, struct bundle *one)
{
    struct envelope e = {.type = MESSAGE_PEER, .epoch = b->epoch};
    if (one->message.len > 0)
        mails_push(&b->full, mail_to_node(one->node, &e, &one->message));
}

static struct buf *message_with_room(struct bundles *b, struct bundle *one, size_t bytes)
{
    if (one->message.len + bytes > FULL_BYTES)
        seal(b, one);
    if (one->message.len == 0) {
        (void)buf_reserve(&one->message, FIRST_BYTES);
        (void)envelope_begin(&one->message);
        buf_put_u16(&one->message, b->self);
    }
    return &one->message;
}

void bundles_put(struct bundles *b, node_id to, const struct bundle_item *item)
{
    bundle_put_item(message_with_room(b, bundle_of(b, to), item->message.len), item);
}

void bundles_defer(struct bundles *b, node_id to, const struct bundle_item *item)
{
    b->deferred_bytes += item->message.len;
    if (b->deferred_bytes <= DEFERRED_BYTES_MAX) {
        bundle_put_item(&bundle_of(b, to)->deferred, item);
        return;
    }
    bundles_release(b);
    bundles_put(b, to, item);
}

void bundles_release(struct bundles *b)
{
    for (struct bundle *one = b->list; one; one = one->next) {
        struct buf *items = &one->deferred;
        if (items->len > 0)
            buf_put(message_with_room(b, one, items->len), items->data, items->len);
        buf_reset(items);
    }
    b->deferred_bytes = 0;
    b->releases++;
}

void bundles_send(struct bundles *b, struct mails *network)
{
    for (struct bundle *one = b->list; one; one = one->next)
        seal(b, one);
    mails_append(network, &b->full);
}

void bundles_close(struct bundles *b)
{
    for (struct bundle *one; (one = b->list); free(one)) {
        b->list = one->next;
        buf_free(&one->message);
        buf_free(&one->deferred);
    }
    mails_free(&b->full);
}
