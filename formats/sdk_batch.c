#include "sdk_internal.h"

#include <stdio.h>

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static struct bytes trim(struct bytes b)
{
    while (b.len > 0 && is_space(b.data[0]))
        b = bytes_of(b.data + 1, b.len - 1);
    while (b.len > 0 && is_space(b.data[b.len - 1]))
        b.len--;
    return b;
}

/* Takes the text up to the next `stop` outside of quotes and brackets, or up to the end. False,
 * and `rest` stays: that text is empty or unbalanced. */
static bool take_until(struct bytes *rest, uint8_t stop, struct bytes *out)
{
    size_t i = 0, depth = 0;
    for (; i < rest->len && (depth > 0 || rest->data[i] != stop); i++) {
        uint8_t c = rest->data[i];
        if (c == '"') {
            for (i++; i < rest->len && rest->data[i] != '"'; i++)
                i += rest->data[i] == '\\';
            if (i >= rest->len)
                return false;
        } else if (c == '{' || c == '[') {
            depth++;
        } else if ((c == '}' || c == ']') && depth-- == 0) {
            return false;
        }
    }
    *out = trim(bytes_of(rest->data, i));
    if (depth > 0 || out->len == 0)
        return false;
    i += i < rest->len;
    *rest = bytes_of(rest->data + i, rest->len - i);
    return true;
}

bool sdk_unwrap(struct bytes text, uint8_t open, struct bytes *inside)
{
    text = trim(text);
    if (text.len < 2 || text.data[0] != open || text.data[text.len - 1] != open + 2) /* } or ] */
        return false;
    *inside = trim(bytes_of(text.data + 1, text.len - 2));
    return true;
}

bool sdk_next_member(struct bytes *rest, struct bytes *key, struct bytes *value)
{
    struct bytes after = *rest;
    if (!take_until(&after, ':', key) || key->len < 2 || key->data[0] != '"' ||
        !take_until(&after, ',', value))
        return false;
    *key = bytes_of(key->data + 1, key->len - 2);
    *rest = after;
    return true;
}

bool sdk_items_of(struct bytes text, struct bytes *items)
{
    struct bytes item;
    if (!sdk_unwrap(text, '[', items))
        return false;
    for (struct bytes rest = *items; rest.len > 0;) {
        if (!take_until(&rest, ',', &item))
            return false;
    }
    return true;
}

bool sdk_batch_next(struct sdk_batch *b, struct bytes *item)
{
    return take_until(&b->rest, ',', item);
}

bool sdk_complain(struct complaint *complaint, const char *reason)
{
    (void)snprintf(complaint->reason, sizeof complaint->reason, "%s", reason);
    return false;
}
