#include <cluster/webhooks.h>

#include <stdio.h>

enum { STATE_VERSION = 1 };

struct webhook_state webhook_state_new(uint64_t run, bool from_start)
{
    return (struct webhook_state){.run = run, .cursor = bytes_of_str(from_start ? "mark" : "now")};
}

void webhook_state_put(const struct webhook_state *s, struct buf *out)
{
    buf_put_u8(out, STATE_VERSION);
    buf_put_u64(out, s->run);
    buf_put_u64(out, s->holder);
    buf_put_u16(out, s->gateway);
    buf_put_u8(out, (uint8_t)s->trouble);
    buf_put_zigzag(out, s->trouble_ms);
    buf_put_bytes(out, bytes_of_str(s->reason));
    buf_put_bytes(out, s->cursor);
}

bool webhook_state_take(struct bytes value, struct webhook_state *out)
{
    struct reader r = reader_of(value);
    uint8_t form = reader_u8(&r);
    *out = (struct webhook_state){.run = reader_u64(&r)};
    out->holder = reader_u64(&r);
    out->gateway = reader_u16(&r);
    uint8_t trouble = reader_u8(&r);
    out->trouble_ms = reader_zigzag(&r);
    struct bytes reason = reader_bytes(&r);
    out->cursor = reader_bytes(&r);
    if (!r.ok || reader_left(&r) != 0 || form != STATE_VERSION || trouble > WEBHOOK_REFUSED ||
        reason.len >= sizeof out->reason || out->cursor.len == 0 || out->trouble_ms < 0)
        return false;
    out->trouble = (enum webhook_trouble)trouble;
    for (size_t i = 0; i < reason.len; i++) /* any writer can set it, and terminals show it */
        out->reason[i] =
            (char)(reason.data[i] >= ' ' && reason.data[i] <= '~' ? reason.data[i] : '?');
    return true;
}

void webhook_bookmark_name(const char *webhook, char out[WEBHOOK_BOOKMARK_SIZE])
{
    (void)snprintf(out, WEBHOOK_BOOKMARK_SIZE, WEBHOOK_PREFIX "%s", webhook);
}

const char *webhook_of_bookmark(const char *bookmark)
{
    size_t len = strlen(WEBHOOK_PREFIX);
    if (strncmp(bookmark, WEBHOOK_PREFIX, len) != 0)
        return NULL;
    const char *name = bookmark + len;
    return name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0' ? name : NULL;
}
