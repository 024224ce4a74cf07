/* Keys of several parts. A part that has its default is written as empty, and empty parts at the
 * start are left out. So a key can gain a first part without renaming the stored records. */
#include <cluster/schema.h>

static bool has_separator(struct bytes part)
{
    return part.len > 0 && memchr(part.data, KEY_SEPARATOR, part.len);
}

struct bytes schema_key_join(const struct schema_event *e, const struct bytes *scopes,
                             struct bytes number, uint8_t *room)
{
    const struct bytes none = {0};
    size_t len = 0;
    if (number.len == 0 || (e->n_scopes > 0 && has_separator(number)))
        return none;
    for (size_t i = 0; i < e->n_scopes; i++) {
        struct bytes fallback = e->scopes[i].fallback;
        struct bytes part = bytes_equal(scopes[i], fallback) ? none : scopes[i];
        if ((part.len == 0 && fallback.len == 0) || has_separator(part))
            return none;
        if (len + part.len == 0)
            continue;
        if (len + part.len + 1 + number.len > RECORD_KEY_MAX)
            return none;
        if (part.len > 0)
            memcpy(room + len, part.data, part.len);
        len += part.len;
        room[len++] = KEY_SEPARATOR;
    }
    if (len == 0)
        return number;
    memcpy(room + len, number.data, number.len);
    return bytes_of(room, len + number.len);
}

struct bytes schema_key_number(struct bytes key)
{
    size_t at = key.len;
    while (at > 0 && key.data[at - 1] != KEY_SEPARATOR)
        at--;
    return at ? bytes_of(key.data + at, key.len - at) : key;
}
