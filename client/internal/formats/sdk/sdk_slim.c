/* Most of an item describes its SDK and its device, and parsing is most of the gateway's work. So
 * the members that nothing reads are cut out first. */
#include "sdk_internal.h"

struct member {
    struct bytes key, value;
};

struct copy {
    uint8_t *text;
    size_t len;
    bool has_dropped;
};

static bool is(struct bytes text, const char *word)
{
    return text.len > 0 && text.data[0] == (uint8_t)word[0] &&
           bytes_equal(text, bytes_of_str(word));
}

static bool is_among(struct bytes key, const char *const *words)
{
    while (*words && !is(key, *words))
        words++;
    return *words != NULL;
}

static void put(struct copy *c, struct bytes text)
{
    memcpy(c->text + c->len, text.data, text.len);
    c->len += text.len;
}

/* The key's quotes stand around it. */
static void put_key(struct copy *c, struct bytes key)
{
    if (c->text[c->len - 1] != '{')
        c->text[c->len++] = ',';
    put(c, bytes_of(key.data - 1, key.len + 2));
    c->text[c->len++] = ':';
}

/* False: the members are not JSON. */
static bool put_inner(struct sdk_reader *r, const struct sdk_slimming *how, struct bytes event,
                      struct bytes rest, struct copy *c)
{
    struct member m;
    c->text[c->len++] = '{';
    while (sdk_next_member(&rest, &m.key, &m.value)) {
        if (is_among(m.key, how->unused_inside) ||
            (how->is_unused && event.len > 0 && m.value.data[0] != '{' &&
             how->is_unused(r, event, m.key))) {
            c->has_dropped = true;
        } else {
            put_key(c, m.key);
            put(c, m.value);
        }
    }
    c->text[c->len++] = '}';
    return rest.len == 0;
}

struct bytes sdk_slim(struct sdk_reader *r, const struct sdk_slimming *how, struct bytes item)
{
    struct bytes rest, inside = {0}, event = {0};
    struct member m, inner = {0};
    struct copy c = {arena_alloc(&r->arena, item.len + 1), 1, false};
    bool has_id = false, is_track = false;
    if (!c.text || !sdk_unwrap(item, '{', &rest))
        return bytes_of(NULL, 0);
    c.text[0] = '{';
    while (sdk_next_member(&rest, &m.key, &m.value)) {
        has_id |= is(m.key, how->id);
        is_track |= is(m.key, "type") && is(m.value, "\"track\"");
        event = is(m.key, "event") ? m.value : event;
        if (is_among(m.key, how->unused)) {
            c.has_dropped = true;
        } else if (!inner.key.len && is(m.key, how->inner) && sdk_unwrap(m.value, '{', &inside)) {
            inner = m;
        } else {
            put_key(&c, m.key);
            put(&c, m.value);
        }
    }
    if (rest.len > 0 || !has_id)
        return bytes_of(NULL, 0);
    if (inner.key.len > 0) {
        size_t before = c.len;
        put_key(&c, inner.key);
        if (!put_inner(r, how, is_track ? event : bytes_of(NULL, 0), inside, &c))
            return bytes_of(NULL, 0);
        if (c.text[c.len - 2] == '{') /* nothing is left of it */
            c.len = before;
    }
    c.text[c.len++] = '}';
    return bytes_of(c.text, c.has_dropped ? c.len : 0);
}
