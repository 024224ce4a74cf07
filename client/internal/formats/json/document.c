#include "document.h"

#include "quick.h"

#include <base/coded.h>
#include <base/character.h>
#include <formats/token.h>

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    NUMBER_TEXT_MAX = 24,
    /* A parsed value takes about 100 bytes, and a list or an object three times as much. */
    CONTAINER_WEIGHT = 3,
    WEIGHT_MAX = 128 * 1024
};

/* jansson allocates from the document's arena, so that the tree can borrow its texts. Its allocator
 * is process-wide; its other users get malloc. */
static _Thread_local struct arena *parsing;

static void *parser_alloc(size_t size)
{
    return parsing ? arena_alloc(parsing, size) : malloc(size);
}

static void parser_free(void *p)
{
    if (!parsing)
        free(p);
}

__attribute__((constructor)) static void set_allocator(void)
{
    json_set_alloc_funcs(parser_alloc, parser_free);
}

struct shown document_show(const char *key)
{
    struct shown s;
    size_t n = 0;
    for (; n < KEY_SHOWN_MAX && key[n]; n++) {
        s.text[n] = key[n];
        if ((uint8_t)key[n] < 0x20 || key[n] == 0x7F)
            s.text[n] = '?';
    }
    while (key[n] && n > 0 && ((uint8_t)key[n] & 0xC0) == 0x80) /* not within a character */
        n--;
    s.text[n] = '\0';
    return s;
}

/* Looks for a number such as 1.39e10 in the text; the parser keeps only its value. */
static bool has_exponent(struct bytes line)
{
    bool in_text = false;
    for (size_t i = 0; i < line.len; i++) {
        uint8_t c = line.data[i];
        if (in_text && c == '\\')
            i++;
        else if (c == '"')
            in_text = !in_text;
        else if (!in_text && (c == 'e' || c == 'E') &&
                 line.data[i - 1] <= '9') /* not true, false */
            return true;
    }
    return false;
}

/* 13900050001.0 is a whole number. 1.39E+10 may have lost digits, and the cluster must see that. */
static int real_text(struct document *d, double v, char *out)
{
    if (!d->is_searched)
        d->has_exponent = has_exponent(d->text);
    d->is_searched = true;
    bool exact = fabs(v) < 1e15 && !d->has_exponent;
    return snprintf(out, NUMBER_TEXT_MAX, exact ? "%.0f" : "%.2E", v);
}

bool document_word(struct document *d, const struct tree *v, struct oneid_str *out)
{
    if (tree_is_string(v)) {
        *out = document_str(v);
        return true;
    }
    bool is_whole = tree_is_number(v) && trunc(tree_number_value(v)) == tree_number_value(v);
    char *text = is_whole ? arena_alloc(d->arena, NUMBER_TEXT_MAX) : NULL;
    if (!text)
        return false;
    int n = tree_is_real(v) ? real_text(d, tree_real_value(v), text)
                            : snprintf(text, NUMBER_TEXT_MAX, "%" PRId64, tree_integer_value(v));
    *out = (struct oneid_str){text, (size_t)n};
    return true;
}

/* The parser's own message quotes the input, which may be personal data. */
static const char *syntax_text(const json_error_t *e)
{
    switch (json_error_code(e)) {
    case json_error_invalid_utf8:
        return "not UTF-8";
    case json_error_premature_end_of_input:
        return "the JSON ends too early";
    case json_error_end_of_input_expected:
        return "something follows the JSON object";
    case json_error_duplicate_key:
        return "a key appears twice in an object";
    case json_error_numeric_overflow:
        return "a number is too large";
    case json_error_null_character:
    case json_error_null_byte_in_key:
        return "a text contains a NUL";
    case json_error_stack_overflow:
        return "nested too deep";
    case json_error_out_of_memory:
        return COMPLAINT_NO_MEMORY;
    case json_error_unknown:
    case json_error_cannot_open_file:
    case json_error_invalid_argument:
    case json_error_invalid_syntax:
    case json_error_invalid_format:
    case json_error_wrong_type:
    case json_error_null_value:
    case json_error_item_not_found:
    case json_error_index_out_of_range:
        break;
    }
    return CODED(not_json, "not JSON");
}

/* The code unit of an escape \uXXXX at `p`; -1: there is none. */
static int escape_at(const uint8_t *p, const uint8_t *end)
{
    int unit = 0;
    if (end - p < 6 || p[0] != '\\' || p[1] != 'u')
        return -1;
    for (int i = 2; i < 6; i++) {
        int c = p[i] | 0x20; /* lower case */
        int digit = c >= 'a' && c <= 'f'         ? c - 'a' + 10
                    : p[i] >= '0' && p[i] <= '9' ? p[i] - '0'
                                                 : -1;
        if (digit < 0)
            return -1;
        unit = unit * 16 + digit;
    }
    return unit;
}

static bool is_between(int unit, int least, int most)
{
    return unit >= least && unit <= most;
}

/* Programs that cut text by UTF-16 units leave half an emoji ("\ud83d"), and some write \u0000.
 * Returns a copy with U+FFFD in their place; NULL if there are none. */
static uint8_t *replace_no_characters(struct arena *arena, struct bytes line)
{
    static const uint8_t REPLACEMENT[] = {'f', 'f', 'f', 'd'};
    uint8_t *copy = arena_alloc(arena, line.len + 1);
    bool any = false;
    if (!copy)
        return NULL;
    memcpy(copy, line.data, line.len);
    for (uint8_t *p = copy, *end = copy + line.len; p < end;) {
        int unit = escape_at(p, end);
        if (unit < 0) {
            p += *p == '\\' && end - p > 1 ? 2 : 1;
            continue;
        }
        bool is_pair = is_between(unit, 0xD800, 0xDBFF) && end - p >= 12 &&
                       is_between(escape_at(p + 6, end), 0xDC00, 0xDFFF);
        if (unit == 0 || (is_between(unit, 0xD800, 0xDFFF) && !is_pair)) {
            memcpy(p + 2, REPLACEMENT, sizeof REPLACEMENT);
            any = true;
        }
        p += is_pair ? 12 : 6;
    }
    return any ? copy : NULL;
}

/* The length of the text, the number or the single other byte at `at`. */
static size_t token_len(struct bytes line, size_t at)
{
    size_t end = at + 1;
    if (line.data[at] == '"') {
        while (end < line.len && line.data[end] != '"')
            end += line.data[end] == '\\' ? 2 : 1;
        return (end < line.len ? end + 1 : line.len) - at;
    }
    bool is_number = memchr("0123456789-", line.data[at], 11) != NULL;
    while (is_number && end < line.len && memchr("0123456789+-.eE", line.data[end], 15))
        end++;
    return end - at;
}

static bool is_too_heavy(struct bytes line)
{
    size_t weight = 0;
    for (size_t at = 0; line.len > WEIGHT_MAX && at < line.len; at += token_len(line, at)) {
        uint8_t c = line.data[at];
        weight += c == '{' || c == '[' ? CONTAINER_WEIGHT : c == ',';
    }
    return weight > WEIGHT_MAX;
}

static bool overflows(const char *number)
{
    errno = 0;
    if (strpbrk(number, ".eE"))
        return isinf(strtod(number, NULL));
    (void)strtoll(number, NULL, 10);
    return errno == ERANGE;
}

/* A copy of the line with quotes around each number that overflows; empty when out of memory. The
 * shortest such number is 1e309. */
static struct bytes quote_long_numbers(struct arena *arena, struct bytes line)
{
    char *copy = arena_alloc(arena, line.len + line.len / 2 + 2);
    size_t n = 0;
    for (size_t at = 0, len; copy && at < line.len; at += len) {
        len = token_len(line, at);
        memcpy(copy + n, line.data + at, len);
        copy[n + len] = '\0';
        if (len >= strlen("1e309") && copy[n] != '"' && overflows(copy + n)) {
            memcpy(copy + n + 1, line.data + at, len);
            copy[n] = copy[n + len + 1] = '"';
            n += 2;
        }
        n += len;
    }
    return bytes_of(copy ? copy : "", n);
}

static json_t *load_exactly(struct arena *arena, struct bytes line, size_t flags, json_error_t *e)
{
    struct arena_mark mark = arena_mark(arena);
    parsing = arena;
    json_t *root = json_loadb((const char *)line.data, line.len, flags, e);
    parsing = NULL;
    if (!root)
        arena_rewind(arena, mark);
    return root;
}

/* Numbers beyond 64 bits, such as trade numbers of 28 digits, are read as texts. */
static json_t *load(struct arena *arena, struct bytes line, size_t flags, json_error_t *e)
{
    json_t *root = load_exactly(arena, line, flags, e);
    if (root || json_error_code(e) != json_error_numeric_overflow)
        return root;
    return load_exactly(arena, quote_long_numbers(arena, line), flags, e);
}

static bool refuse(struct complaint *complaint, const char *reason)
{
    (void)snprintf(complaint->reason, sizeof complaint->reason, "%s", reason);
    return false;
}

/* Names the usual mistakes in JSON. The parser's message ends with the token. */
static bool refuse_syntax(struct complaint *complaint, const json_error_t *e, struct bytes text)
{
    static const char *const CAUSES[][2] = {
        {"NaN'", "NaN; write null"},
        {"Infinity'", "Infinity; write null"},
        {"''", "single quotes; write double ones"},
        {"/'", "a comment; remove it"},
        {"#'", "a comment; remove it"},
        {"`'", "a fence of Markdown; remove it"},
    };
    const char *near = strstr(e->text, " near '"), *cause = NULL;
    if (json_error_code(e) != json_error_invalid_syntax || !near)
        return refuse(complaint, syntax_text(e));
    near += strlen(" near '");
    for (size_t i = 0; i < sizeof CAUSES / sizeof *CAUSES; i++)
        cause = strcmp(near, CAUSES[i][0]) == 0 ? CAUSES[i][1] : cause;
    size_t at = e->position > 0 && (size_t)e->position <= text.len ? (size_t)e->position - 1 : 0;
    while (at > 0 && text.data[at - 1] <= ' ')
        at--;
    if ((*near == '}' || *near == ']') && at > 0 && text.data[at - 1] == ',')
        cause = "a comma before the closing bracket; remove it";
    struct character_hint hint;
    if (*near && character_meant(character_at(bytes_of_str(near), 0).code)) {
        hint = character_hint(bytes_of_str(near), 0);
        cause = hint.text;
    }
    (void)snprintf(complaint->reason, sizeof complaint->reason, "not JSON%s%s", cause ? ": " : "",
                   cause ? cause : "");
    return false;
}

/* False: no memory.
 * NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
static bool from_jansson(struct arena *arena, json_t *v, const char *key, struct tree *out)
{
    static const enum tree_kind KINDS[] = {
        [JSON_OBJECT] = TREE_OBJECT,   [JSON_ARRAY] = TREE_ARRAY, [JSON_STRING] = TREE_STRING,
        [JSON_INTEGER] = TREE_INTEGER, [JSON_REAL] = TREE_REAL,   [JSON_TRUE] = TREE_TRUE,
        [JSON_FALSE] = TREE_FALSE,     [JSON_NULL] = TREE_NULL};
    size_t n = json_object_size(v) + json_array_size(v);
    *out = (struct tree){
        .key = key, .kind = KINDS[json_typeof(v)], .len = (uint32_t)(n + json_string_length(v))};
    if (json_is_string(v))
        out->text = json_string_value(v);
    else if (json_is_integer(v))
        out->integer = json_integer_value(v);
    else if (json_is_real(v))
        out->real = json_real_value(v);
    if (n == 0)
        return true;
    out->items = arena_alloc(arena, n * sizeof *out->items);
    void *member = json_object_iter(v);
    for (size_t i = 0; i < n; i++, member = json_object_iter_next(v, member)) {
        json_t *item = member ? json_object_iter_value(member) : json_array_get(v, i);
        if (!out->items || !from_jansson(arena, item, json_object_iter_key(member), &out->items[i]))
            return false;
    }
    return true;
}

static bool parse_slowly(struct document *d, size_t flags, struct complaint *complaint)
{
    struct arena *arena = d->arena;
    struct bytes text = d->text;
    json_error_t e;
    json_t *root = load(arena, text, flags, &e);
    const uint8_t *mended = root || text.len == 0 ? NULL : replace_no_characters(arena, text);
    if (mended) {
        root = load(arena, bytes_of(mended, text.len), flags, &e);
        d->is_mended = true;
    }
    if (root && !json_is_object(root))
        return refuse(complaint, "a JSON object is expected");
    if (root) {
        d->root = arena_alloc(arena, sizeof *d->root);
        return (d->root && from_jansson(arena, root, NULL, d->root)) ||
               refuse(complaint, COMPLAINT_NO_MEMORY);
    }
    if (text.len > 0 && memchr(text.data, 0, text.len))
        return refuse(complaint,
                      CODED(json_nul_bytes,
                            "not JSON: it has NUL bytes, as UTF-16 does; save the file as UTF-8"));
    if (!bytes_is_utf8(text)) /* the parser may have failed earlier, on something else */
        return refuse(complaint, "not UTF-8");
    complaint->column = e.column > 0 ? (size_t)e.column : 0;
    return refuse_syntax(complaint, &e, text);
}

static void *quick_alloc(void *arena, size_t size)
{
    return arena_alloc(arena, size);
}

bool document_parse(struct document *d, struct arena *arena, struct bytes text,
                    enum document_keys keys, struct complaint *complaint)
{
    if (is_too_heavy(text))
        return refuse(complaint, "the event has too many values; leave out unused fields");
    struct arena_mark mark = arena_mark(arena);
    *d = (struct document){.arena = arena, .text = text};
    d->root = quick_parse(text.data, text.len, quick_alloc, arena);
    if (d->root)
        return true;
    arena_rewind(arena, mark);
    return parse_slowly(d, keys == DOCUMENT_UNIQUE_KEYS ? JSON_REJECT_DUPLICATES : 0, complaint);
}

struct bytes document_take_token(struct document *d)
{
    struct tree *context = tree_object_get(d->root, "context");
    /* Inner places come first, because a removal moves members. The outermost token wins. */
    struct tree *const places[] = {tree_object_get(context, "traits"),
                                   tree_object_get(d->root, "traits"),
                                   tree_object_get(d->root, "properties"), context, d->root};
    struct bytes token = {0};
    for (size_t i = 0; i < sizeof places / sizeof(struct tree *); i++) {
        struct tree *v = tree_object_get(places[i], TOKEN_KEY);
        if (tree_string_length(v) > 0)
            token = bytes_of(v->text, v->len);
        if (v)
            tree_object_remove(places[i], v);
    }
    return token;
}

/* The caller takes it. NULL: no memory.
 * NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth */
static json_t *to_jansson(const struct tree *v)
{
    switch (v->kind) {
    case TREE_STRING:
        return json_stringn_nocheck(v->text, v->len);
    case TREE_INTEGER:
        return json_integer(v->integer);
    case TREE_REAL:
        return json_real(v->real);
    case TREE_TRUE:
    case TREE_FALSE:
        return json_boolean(v->kind == TREE_TRUE);
    case TREE_NULL:
        return json_null();
    case TREE_OBJECT:
    case TREE_ARRAY:
        break;
    }
    json_t *all = v->kind == TREE_OBJECT ? json_object() : json_array();
    for (size_t i = 0; i < v->len; i++) {
        const struct tree *item = &v->items[i];
        if ((item->key ? json_object_set_new_nocheck(all, item->key, to_jansson(item))
                       : json_array_append_new(all, to_jansson(item))) != 0) {
            json_decref(all);
            return NULL;
        }
    }
    return all;
}

/* jansson has hash tables, so large objects do not take quadratic time. */
bool document_equal(const struct tree *a, const struct tree *b)
{
    if (!a || !b || a->kind != b->kind || a->len != b->len)
        return false;
    json_t *x = to_jansson(a), *y = to_jansson(b);
    bool is_equal = json_equal(x, y);
    json_decref(x);
    json_decref(y);
    return is_equal;
}

static int put_dumped(const char *text, size_t len, void *out)
{
    buf_put(out, text, len);
    return 0;
}

void document_put(struct buf *out, const struct tree *v)
{
    json_t *json = to_jansson(v);
    (void)json_dump_callback(json, put_dumped, out, JSON_COMPACT | JSON_ENCODE_ANY);
    json_decref(json);
}
