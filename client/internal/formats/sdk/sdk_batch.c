#include "sdk_internal.h"

#include <base/text.h>
#include <stdio.h>

enum { BLOCK = 16 };

/* True if the block has no bracket and no escape. It then turns `in_text` once for each quote.
 * Compilers use vector instructions here. */
static bool pass_block(const uint8_t *block, bool *in_text)
{
    uint8_t sum = 0;
    for (size_t i = 0; i < BLOCK; i++) {
        uint8_t is_special = (uint8_t)((block[i] | 0x20) - '{') < 3; /* [ \ ] { | } */
        sum += (uint8_t)(is_special + (block[i] == '"' ? 0x80 : 0));
    }
    *in_text ^= sum == 0x80;
    return (sum & 0x7F) == 0;
}

/* The length of the text in quotes at `at`; beyond the end if it is not closed. */
static size_t quoted_len(struct bytes b, size_t at)
{
    size_t i = at + 1;
    for (; i < b.len && b.data[i] != '"'; i++)
        i += b.data[i] == '\\';
    return i + 1 - at;
}

/* Likewise for the brackets at `at`. */
static size_t nested_len(struct bytes b, size_t at)
{
    size_t i = at, depth = 0;
    bool in_text = false;
    while (i < b.len) {
        uint8_t c = b.data[i++];
        if (c == '"') {
            in_text = !in_text;
            continue;
        }
        if ((uint8_t)((c | 0x20) - '{') >= 3)
            continue;
        if (in_text)
            i += c == '\\';
        else if (c == '{' || c == '[')
            depth++;
        else if ((c == '}' || c == ']') && --depth == 0)
            return i - at;
        while (i + BLOCK <= b.len && pass_block(b.data + i, &in_text))
            i += BLOCK;
    }
    return b.len + 1 - at;
}

/* Takes the text up to the next `stop` outside of quotes and brackets, or up to the end. False,
 * and `rest` stays: that text is empty or unbalanced. */
static bool take_until(struct bytes *rest, uint8_t stop, struct bytes *out)
{
    size_t i = 0;
    while (i < rest->len && rest->data[i] != stop) {
        uint8_t c = rest->data[i];
        if (c == '}' || c == ']')
            return false;
        i += c == '"' ? quoted_len(*rest, i) : c == '{' || c == '[' ? nested_len(*rest, i) : 1;
    }
    if (i > rest->len)
        return false;
    *out = text_trim_space(bytes_of(rest->data, i));
    if (out->len == 0)
        return false;
    i += i < rest->len;
    *rest = bytes_of(rest->data + i, rest->len - i);
    return true;
}

bool sdk_unwrap(struct bytes text, uint8_t open, struct bytes *inside)
{
    text = text_trim_space(text);
    if (text.len < 2 || text.data[0] != open || text.data[text.len - 1] != open + 2) /* } or ] */
        return false;
    *inside = text_trim_space(bytes_of(text.data + 1, text.len - 2));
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

bool sdk_batch_of_json(struct bytes text, struct sdk_batch *out)
{
    struct bytes inside;
    *out = (struct sdk_batch){0};
    if (sdk_items_of(text, &out->rest))
        return true;
    out->rest = text;
    return sdk_unwrap(text, '{', &inside) && take_until(&text, ',', &inside);
}

bool sdk_complain(struct complaint *complaint, const char *reason)
{
    (void)snprintf(complaint->reason, sizeof complaint->reason, "%s", reason);
    return false;
}
