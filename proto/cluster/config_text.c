/* Writes sections of a cluster file in canonical form: no comments, anchors or layout, and keys in
 * a fixed order. Parsing the output gives the same values. */
#include "config_internal.h"

#include <base/text.h>
#include <stdio.h>
#include <stdlib.h>

enum { DEPTH_MAX = 16 };

/* --- scalars --- */

/* Lower-case names need no quotes, except for words that YAML or a reader treats specially. */
static bool is_bare_name(struct bytes text)
{
    static const char *const WORDS[] = {"true", "false", "null"};
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        if (bytes_equal(text, bytes_of_str(WORDS[i])))
            return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if ((c < 'a' || c > 'z') && (i == 0 || ((c < '0' || c > '9') && c != '_')))
            return false;
    }
    return text.len > 0;
}

/* True if a scalar that was unquoted can stay unquoted. */
static bool is_bare(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        bool is_word = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_word && c != '_' && c != '(' && c != ')' && c != '.' && !(c == '-' && text.len > 1))
            return false;
    }
    return text.len > 0;
}

/* The code point at `at` and its length; the text is UTF-8. */
static uint32_t code_at(struct bytes text, size_t at, size_t *len)
{
    uint8_t c = text.data[at];
    *len = c < 0x80 ? 1 : c < 0xE0 ? 2 : c < 0xF0 ? 3 : 4;
    uint32_t code = c < 0x80 ? c : c & (0x7FU >> *len);
    for (size_t i = 1; i < *len && at + i < text.len; i++)
        code = code << 6 | (text.data[at + i] & 0x3FU);
    return code;
}

/* Characters that YAML forbids between quotes or treats as a line break. */
static bool must_be_escaped(uint32_t code)
{
    return code < 0x20 || (code >= 0x7F && code < 0xA0) || code == 0x2028 || code == 0x2029 ||
           code == 0xFEFF || code == 0xFFFE || code == 0xFFFF || code == '"' || code == '\\';
}

static void put_quoted(struct bytes text, struct buf *out)
{
    buf_put_u8(out, '"');
    for (size_t i = 0, len; i < text.len; i += len) {
        uint32_t code = code_at(text, i, &len);
        char escape[8];
        if (must_be_escaped(code))
            buf_put(out, escape, (size_t)snprintf(escape, sizeof escape, "\\u%04X", code & 0xFFFF));
        else
            buf_put(out, text.data + i, len);
    }
    buf_put_u8(out, '"');
}

static void put_scalar(struct bytes text, bool is_plain, struct buf *out)
{
    if (is_bare_name(text) || (is_plain && is_bare(text)))
        buf_put(out, text.data, text.len);
    else
        put_quoted(text, out);
}

/* --- nodes --- */

struct pair {
    struct bytes key;
    struct config_node value;
};

/* `name` comes first, for readability. */
static int compare_pairs(const void *a, const void *b)
{
    const struct pair *x = a, *y = b;
    struct bytes name = bytes_of_str("name");
    bool x_first = bytes_equal(x->key, name), y_first = bytes_equal(y->key, name);
    return x_first != y_first ? y_first - x_first : bytes_compare(x->key, y->key);
}

static struct pair *sorted_pairs(struct config_node map)
{
    size_t n = config_count(map);
    struct pair *pairs = config_doc_alloc(map.doc, n + 1, sizeof *pairs);
    bool is_plain;
    for (size_t i = 0; pairs && i < n; i++) {
        pairs[i].value = config_pair_value(map, i);
        (void)config_scalar(config_pair_key(map, i), &pairs[i].key, &is_plain);
    }
    if (pairs && n > 0)
        qsort(pairs, n, sizeof *pairs, compare_pairs);
    return pairs;
}

static void put_key(const struct pair *p, struct buf *out)
{
    put_scalar(p->key, true, out);
    text_put(out, ": ");
}

/* On one line. */
static void put_flow(struct config_node n, int depth, struct buf *out)
{
    struct bytes text;
    bool is_plain, is_list = config_is_list(n);
    if (config_scalar(n, &text, &is_plain)) {
        put_scalar(text, is_plain, out);
        return;
    }
    const struct pair *pairs = is_list ? NULL : sorted_pairs(n);
    buf_put_u8(out, is_list ? '[' : '{');
    for (size_t i = 0; depth < DEPTH_MAX && i < config_count(n) && (is_list || pairs); i++) {
        if (i > 0)
            text_put(out, ", ");
        if (!is_list)
            put_key(&pairs[i], out);
        put_flow(is_list ? config_item(n, i) : pairs[i].value, depth + 1, out);
    }
    buf_put_u8(out, is_list ? ']' : '}');
}

void config_put_flow(struct config_node n, struct buf *out)
{
    put_flow(n, 0, out);
}

void config_put_section(const char *key, struct config_node n, struct buf *out)
{
    struct bytes text;
    bool is_plain, is_list = config_is_list(n), is_scalar = config_scalar(n, &text, &is_plain);
    if (!config_exists(n))
        return;
    text_put(out, key);
    text_put(out, ":");
    const struct pair *pairs = is_list || is_scalar ? NULL : sorted_pairs(n);
    if (is_scalar || config_count(n) == 0) {
        text_put(out, " ");
        put_flow(n, 0, out);
    }
    text_put(out, "\n");
    for (size_t i = 0; !is_scalar && i < config_count(n) && (is_list || pairs); i++) {
        text_put(out, is_list ? "  - " : "  ");
        if (!is_list)
            put_key(&pairs[i], out);
        put_flow(is_list ? config_item(n, i) : pairs[i].value, 1, out);
        text_put(out, "\n");
    }
}
