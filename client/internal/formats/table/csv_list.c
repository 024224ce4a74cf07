#include "csv_list.h"

#include "csv_cell.h"
#include "csv_internal.h"

#include <base/emit.h>
#include <base/text.h>
#include <formats/csv_event.h>

#include <jansson.h>

struct list {
    uint8_t *start, *to; /* of the element that is being written */
    struct oneid_str *elements;
    size_t n;
    const struct column *translated; /* may be NULL */
};

static void end_element(struct list *l, bool is_verbatim)
{
    struct bytes element = bytes_of(l->start, (size_t)(l->to - l->start));
    element = is_verbatim ? element : csv_cell_trim(element);
    const struct column_value *v =
        l->translated && element.len ? column_value_find(l->translated, element) : NULL;
    element = v && v->reading == READING_TEXT ? v->to : element;
    if (element.len > 0)
        l->elements[l->n++] = (struct oneid_str){(const char *)element.data, element.len};
    l->start = l->to;
}

/* --- with separators --- */

/* The length of the list separator at the front of `text`; 0: there is none. */
static size_t separator_at(const char *separators, struct bytes text)
{
    for (size_t len; *separators; separators += len) {
        for (len = 1; ((uint8_t)separators[len] & 0xC0) == 0x80;)
            len++;
        if (len <= text.len && text.data[0] == (uint8_t)*separators &&
            memcmp(text.data, separators, len) == 0)
            return csv_cell_take(&text, ";ext=") ? 0 : len; /* a phone's extension */
    }
    return 0;
}

/* A backslash escapes a separator and itself. */
static void split_plain(const struct column_map *m, struct bytes text, struct list *l)
{
    for (size_t i = 0; i < text.len;) {
        size_t gap = separator_at(m->lists, bytes_of(text.data + i, text.len - i));
        if (gap > 0) {
            end_element(l, m->is_verbatim);
            i += gap;
            continue;
        }
        if (text.data[i] == '\\' && i + 1 < text.len &&
            (text.data[i + 1] == '\\' || text.data[i + 1] == ';' ||
             separator_at(m->lists, bytes_of(text.data + i + 1, text.len - i - 1))))
            i++;
        *l->to++ = text.data[i++];
    }
    end_element(l, m->is_verbatim);
}

/* --- as programs write them --- */

static bool is_quote(uint8_t c)
{
    return c == '"' || c == '\'';
}

static struct bytes inside(struct bytes text)
{
    return bytes_of(text.data + 1, text.len - 2);
}

/* [VIP] and {a};{b} are tags that people have named so. */
bool csv_list_is_quoted(struct bytes text)
{
    if (text.len < 2)
        return false;
    uint8_t first = text.data[0], last = text.data[text.len - 1];
    struct bytes inner = csv_cell_trim(inside(text));
    if (first == '[' && last == ']')
        return inner.len == 0 || is_quote(inner.data[0]);
    if (first == '{' && last == '}')
        return !memchr(inner.data, '{', inner.len);
    return first == '"' && last == '"';
}

/* Undoes the escapes of a JSON string, which only ever make it shorter. */
static void put_quoted(struct bytes quoted, struct list *l)
{
    json_t *json = json_loadb((const char *)quoted.data, quoted.len, JSON_DECODE_ANY, NULL);
    struct bytes text =
        json ? bytes_of(json_string_value(json), json_string_length(json)) : inside(quoted);
    memcpy(l->to, text.data, text.len);
    l->to += text.len;
    json_decref(json);
}

/* The length of the text in quotes at the front; 0: there is none. */
static size_t quoted_at(struct bytes text)
{
    for (size_t i = 1; is_quote(text.data[0]) && i < text.len; i += text.data[i] == '\\' ? 2 : 1) {
        if (text.data[i] == text.data[0])
            return i + 1;
    }
    return 0;
}

static void split_quoted(struct bytes text, struct list *l)
{
    text = text.data[0] == '"' ? text : inside(text);
    for (size_t len; text.len > 0; text = bytes_of(text.data + len, text.len - len)) {
        len = l->to == l->start ? quoted_at(text) : 0;
        if (len > 0)
            put_quoted(bytes_of(text.data, len), l);
        else if (text.data[0] == ',' || text.data[0] == ';')
            end_element(l, false);
        else if (l->to > l->start || text.data[0] != ' ')
            *l->to++ = text.data[0];
        len += len == 0;
    }
    end_element(l, false);
}

bool csv_list_has_other_separator(const struct column_map *m, struct bytes text)
{
    if (m->is_verbatim || !m->lists[0] || csv_list_is_quoted(text))
        return false;
    for (; text.len > 0; text = bytes_of(text.data + 1, text.len - 1)) {
        if ((text.data[0] == ';' || text.data[0] >= 0xE3) && separator_at(";；，、", text) &&
            !separator_at(m->lists, text))
            return true;
    }
    return false;
}

bool csv_list_split(const struct column_map *m, const struct column *c, struct bytes text,
                    struct arena *arena, struct oneid_value *out)
{
    struct list l = {.start = arena_alloc(arena, text.len + 1),
                     .elements = arena_alloc(arena, (text.len / 2 + 1) * sizeof *l.elements)};
    if (!l.start || !l.elements)
        return false;
    l.to = l.start;
    l.translated = c && m->maps_elements && column_is_list(c) ? c : NULL;
    if (!m->is_verbatim && csv_list_is_quoted(text))
        split_quoted(text, &l);
    else
        split_plain(m, text, &l);
    out->type = ONEID_LIST;
    out->list = l.elements;
    out->n_list = l.n;
    return true;
}

/* --- the lists of look-up tables --- */

/* [690, 691] are two keys. */
static bool is_pair(const json_t *v)
{
    const json_t *key = json_array_get(v, 0), *weight = json_array_get(v, 1);
    return json_array_size(v) == 2 &&
           (json_is_real(weight) || (json_is_string(key) && json_is_integer(weight)));
}

/* Returns the length of the array of JSON at the front; 0: there is none. */
static size_t put_array(struct bytes text, struct emit *out)
{
    json_error_t end;
    json_t *v = json_loadb((const char *)text.data, text.len, JSON_DISABLE_EOF_CHECK, &end);
    struct bytes array = bytes_of(text.data, v ? (size_t)end.position : 0);
    if (json_array_size(v) > 0)
        emit_digits(out, NULL, is_pair(v) ? array : inside(array));
    json_decref(v);
    return array.len;
}

/* Returns the length of the element at the front, with its separator. */
static size_t put_plain(const struct column_map *m, struct bytes text, struct emit *out)
{
    struct buf key = {0};
    size_t len = 0, gap = 0;
    for (; len < text.len && !(gap = separator_at(m->lists, text_after(text, len))); len++) {
        len += text.data[len] == '\\' && len + 1 < text.len;
        buf_put_u8(&key, text.data[len]);
    }
    if (csv_cell_trim(buf_bytes(&key)).len > 0)
        emit_text(out, NULL, csv_cell_trim(buf_bytes(&key)));
    buf_free(&key);
    return len + gap;
}

bool csv_list_write_json(const struct column_map *m, struct bytes text, struct buf *out)
{
    struct emit e;
    emit_init_buf(&e, out);
    emit_array(&e, NULL);
    for (size_t len; (text = csv_cell_trim(text)).len > 0; text = text_after(text, len)) {
        len = text.data[0] == '[' ? put_array(text, &e) : put_plain(m, text, &e);
        if (len == 0)
            return false;
    }
    emit_end(&e);
    return true;
}

/* --- coupons --- */

/* An order takes far fewer than COMPARED_MAX, and the router tells of the rest. */
static void add_once(struct buf *all, struct bytes number)
{
    enum { COMPARED_MAX = 64 };
    const struct oneid_str *known = (const void *)all->data;
    const struct oneid_str one = {(const char *)number.data, number.len};
    for (size_t i = 0; i < all->len / sizeof one && i < COMPARED_MAX; i++) {
        if (bytes_equal(bytes_of(known[i].data, known[i].len), number))
            return;
    }
    if (number.len > 0)
        buf_put(all, &one, sizeof one);
}

static void add_all(struct buf *all, struct oneid_str list)
{
    const uint8_t *start = (const uint8_t *)list.data, *end = start + list.len;
    for (const uint8_t *p = start; p < end;) {
        size_t gap = separator_at(",;|，；、\n", bytes_of(p, (size_t)(end - p)));
        if (gap > 0) {
            add_once(all, csv_cell_trim(bytes_of(start, (size_t)(p - start))));
            start = p + gap;
        }
        p += gap > 0 ? gap : 1;
    }
    add_once(all, csv_cell_trim(bytes_of(start, (size_t)(end - start))));
}

/* The row of a refund or a void repeats the coupons of its order. The router checks the numbers. */
bool csv_list_read_coupons(struct csv_events *e, const struct csv_row *rows, const struct column *c)
{
    size_t i = 0;
    while (e->places[i].column != c)
        i++;
    for (; rows && !e->is_void && !e->out.is_refund; rows = rows->next) {
        struct bytes text = csv_value(e, rows, i);
        struct oneid_value v = {0};
        if (text.len == 0 || csv_cell_is_no_value(text))
            continue;
        text = csv_cell_digits(text, e->map->notation.decimal, &e->arena);
        if (csv_cell_is(text, "0")) /* the filler of a sale without a coupon */
            continue;
        if (!csv_list_split(e->map, c, text, &e->arena, &v))
            return false;
        for (size_t k = 0; k < v.n_list; k++)
            add_all(&e->coupons, v.list[k]);
    }
    return true;
}
