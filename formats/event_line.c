#include <formats/event_line.h>

#include <base/arena.h>
#include <cluster/schema.h>

#include <inttypes.h>
#include <jansson.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { NUMBER_TEXT_MAX = 24, KEY_SHOWN_MAX = 40, IGNORED_MAX = 32, REASON_MAX = 160 };

struct event_line {
    struct bytes line;
    json_t *root; /* the event borrows from it; lives in the arena */
    struct arena arena;
    struct oneid_event event;
    struct oneid_str ignored[IGNORED_MAX]; /* of the event */
    struct complaint *complaint;
};

/* The parser allocates from the current line's arena, which makes it a fifth faster. Its allocator
 * is process-wide, so no other file may use the parser. */
static _Thread_local struct arena *parsing;

static void *parser_alloc(size_t size)
{
    return parsing ? arena_alloc(parsing, size) : NULL;
}

static void parser_free(void *p)
{
    (void)p;
}

struct event_line *event_line_new(void)
{
    json_set_alloc_funcs(parser_alloc, parser_free);
    return calloc(1, sizeof(struct event_line));
}

void event_line_free(struct event_line *l)
{
    if (!l)
        return;
    arena_close(&l->arena);
    free(l);
}

__attribute__((format(printf, 2, 3))) static bool refuse(struct event_line *l, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(l->complaint->reason, sizeof l->complaint->reason, fmt, args);
    va_end(args);
    return false;
}

/* The rest of the event still counts. Only the first IGNORED_MAX parts are reported: one line may
 * have thousands. */
__attribute__((format(printf, 2, 3))) static void leave_out(struct event_line *l, const char *fmt,
                                                            ...)
{
    va_list args;
    char *text = l->event.n_ignored < IGNORED_MAX ? arena_alloc(&l->arena, REASON_MAX) : NULL;
    if (!text)
        return;
    va_start(args, fmt);
    (void)vsnprintf(text, REASON_MAX, fmt, args);
    va_end(args);
    l->event.ignored = l->ignored;
    l->ignored[l->event.n_ignored++] = (struct oneid_str){text, strlen(text)};
}

/* Makes an input key short and printable, for a message. */
struct shown {
    char text[KEY_SHOWN_MAX + 1];
};
static struct shown show(const char *key)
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

static void *array(struct event_line *l, size_t n, size_t size)
{
    void *p = arena_alloc(&l->arena, (n ? n : 1) * size);
    if (!p)
        (void)refuse(l, "out of memory");
    return p;
}

static struct oneid_str str_of(const json_t *v)
{
    return (struct oneid_str){json_string_value(v), json_string_length(v)};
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
static int real_text(const struct event_line *l, double v, char *out)
{
    bool exact = fabs(v) < 1e15 && !has_exponent(l->line);
    return snprintf(out, NUMBER_TEXT_MAX, exact ? "%.0f" : "%.2E", v);
}

/* Texts, and whole numbers as their digits. */
static bool read_word(struct event_line *l, const json_t *v, struct oneid_str *out)
{
    if (json_is_string(v)) {
        *out = str_of(v);
        return true;
    }
    bool is_whole = json_is_number(v) && trunc(json_number_value(v)) == json_number_value(v);
    char *text = is_whole ? arena_alloc(&l->arena, NUMBER_TEXT_MAX) : NULL;
    if (!text)
        return false;
    int n = json_is_real(v)
                ? real_text(l, json_real_value(v), text)
                : snprintf(text, NUMBER_TEXT_MAX, "%" PRId64, (int64_t)json_integer_value(v));
    *out = (struct oneid_str){text, (size_t)n};
    return true;
}

/* --- identities --- */

static void add_identity(struct event_line *l, const char *ns, const json_t *v,
                         struct oneid_identity *ids)
{
    struct oneid_identity *id = &ids[l->event.n_ids];
    id->ns = ns;
    if (json_is_null(v)) /* has none */
        return;
    if (read_word(l, v, &id->value))
        l->event.n_ids++;
    else
        leave_out(l, "ids.%s: a text, a whole number or a list of them is expected", show(ns).text);
}

static size_t elements_of(json_t *object)
{
    const char *key;
    json_t *v;
    size_t n = 0;
    json_object_foreach(object, key, v)
    {
        n += json_is_array(v) ? json_array_size(v) : 1;
    }
    return n;
}

static bool read_ids(struct event_line *l, json_t *object)
{
    if (!json_is_object(object))
        return refuse(l, "ids: an object of namespaces and values is expected");
    struct oneid_identity *ids = array(l, elements_of(object), sizeof *ids);
    const char *ns;
    json_t *v;
    if (!ids)
        return false;
    l->event.ids = ids;
    json_object_foreach(object, ns, v)
    {
        bool is_list = json_is_array(v);
        size_t n = is_list ? json_array_size(v) : 1;
        for (size_t i = 0; i < n; i++)
            add_identity(l, ns, is_list ? json_array_get(v, i) : v, ids);
    }
    return true;
}

/* --- texts and values --- */

/* Skips elements that are not strings. False: out of memory. */
static bool read_texts(struct event_line *l, const char *what, json_t *v,
                       const struct oneid_str **out, size_t *n_out)
{
    size_t n = json_array_size(v); /* 0 unless it is one */
    struct oneid_str *to = array(l, n, sizeof *to);
    *out = to;
    *n_out = 0;
    if (!json_is_array(v) && !json_is_null(v))
        leave_out(l, "%s: a list of texts is expected", what);
    for (size_t i = 0; to && i < n; i++) {
        if (read_word(l, json_array_get(v, i), &to[*n_out]))
            ++*n_out;
        else
            leave_out(l, "%s: a list of texts is expected", what);
    }
    return to != NULL;
}

/* Adds a value to the list if an event can hold its type. False: out of memory. */
static bool add_value(struct event_line *l, const char *what, const char *name, json_t *v,
                      struct oneid_value *list, size_t *n)
{
    char where[2 * KEY_SHOWN_MAX];
    struct oneid_value *to = &list[*n];
    *to = (struct oneid_value){.name = name};
    ++*n;
    switch (json_typeof(v)) {
    case JSON_NULL:
        to->type = ONEID_NULL;
        return true;
    case JSON_INTEGER:
        to->type = ONEID_INTEGER;
        to->integer = json_integer_value(v);
        return true;
    case JSON_REAL:
        to->type = ONEID_REAL;
        to->real = json_real_value(v);
        return true;
    case JSON_STRING:
        to->type = ONEID_TEXT;
        to->text = str_of(v);
        return true;
    case JSON_ARRAY:
        to->type = ONEID_LIST;
        (void)snprintf(where, sizeof where, "%s.%s", what, show(name).text);
        return read_texts(l, where, v, &to->list, &to->n_list);
    case JSON_OBJECT:
    case JSON_TRUE:
    case JSON_FALSE:
        break;
    }
    --*n;
    leave_out(l, "%s.%s: a text, a number, a list of texts or null is expected", what,
              show(name).text);
    return true;
}

/* Reads an object of names and values. `skipped`: a value to skip, or NULL. */
static bool read_values(struct event_line *l, const char *what, json_t *object,
                        const json_t *skipped, const struct oneid_value **out, size_t *n)
{
    struct oneid_value *to = array(l, json_object_size(object), sizeof *to);
    const char *name;
    json_t *v;
    if (!to)
        return false;
    *out = to;
    if (!json_is_object(object) && !json_is_null(object))
        leave_out(l, "%s: an object of names and values is expected", what);
    json_object_foreach(object, name, v)
    {
        if (v != skipped && !add_value(l, what, name, v, to, n))
            return false;
    }
    return true;
}

/* "add" is an older name of "counters". */
static bool read_counters(struct event_line *l, const char *key, json_t *v)
{
    struct oneid_event *e = &l->event;
    if (json_is_null(v))
        return true;
    if (e->counters)
        return refuse(l, "counters and add mean the same: give only counters");
    return read_values(l, key, v, NULL, &e->counters, &e->n_counters);
}

/* An invalid spend refuses the event; otherwise the event would count without its price. */
static bool read_spends(struct event_line *l, json_t *v)
{
    struct oneid_event *e = &l->event;
    if (!read_values(l, "spend", v, NULL, &e->spends, &e->n_spends))
        return false;
    return json_is_null(v) || (json_is_object(v) && e->n_spends == json_object_size(v)) ||
           refuse(l, "spend: an object of counters and whole numbers is expected");
}

static bool read_tags(struct event_line *l, json_t *v)
{
    struct oneid_event *e = &l->event;
    const char *key;
    json_t *list;
    if (!json_is_object(v))
        return read_texts(l, "tags", v, &e->tags_add, &e->n_tags_add);
    json_object_foreach(v, key, list)
    {
        bool add = strcmp(key, "add") == 0, ok = true;
        if (add)
            ok = read_texts(l, "tags.add", list, &e->tags_add, &e->n_tags_add);
        else if (strcmp(key, "remove") == 0)
            ok = read_texts(l, "tags.remove", list, &e->tags_remove, &e->n_tags_remove);
        else
            leave_out(l, "tags: unknown key '%s', add or remove is expected", show(key).text);
        if (!ok)
            return false;
    }
    return true;
}

/* null, or the empty cell of a table. */
static bool is_nothing(const json_t *v)
{
    return json_is_null(v) || (json_is_string(v) && json_string_length(v) == 0);
}

/* A bare name is an event without fields. */
static bool read_behaviour(struct event_line *l, json_t *v)
{
    const json_t *name = json_is_string(v) ? v : json_object_get(v, "name");
    if (is_nothing(v))
        return true;
    if (!json_is_string(name) || json_string_length(name) == 0)
        return refuse(l, "event: an object with a name is expected");
    l->event.name = json_string_value(name);
    return name == v || read_values(l, "event", v, name, &l->event.fields, &l->event.n_fields);
}

/* --- the line --- */

/* The cluster validates the time: it knows the time zone and the earliest date. */
static bool read_time(struct event_line *l, const json_t *v)
{
    double real = json_real_value(v); /* 0 unless it is one */
    if (is_nothing(v))
        return true;
    if (json_is_integer(v))
        l->event.ts_ms = json_integer_value(v);
    else if (fabs(real) < 9e15)
        l->event.ts_ms = (int64_t)real;
    if (l->event.ts_ms != 0)
        return true;
    if (!read_word(l, v, &l->event.time))
        return refuse(l, "ts: expected milliseconds since 1970, or ISO 8601 such as "
                         "2026-12-15T10:00:00Z");
    return true;
}

static bool read_key(struct event_line *l, const char *key, json_t *v)
{
    struct oneid_event *e = &l->event;
    if (strcmp(key, "message_id") == 0)
        return read_word(l, v, &e->message_id) || refuse(l, "message_id: a text is expected");
    if (strcmp(key, "ids") == 0)
        return read_ids(l, v);
    if (strcmp(key, "ts") == 0)
        return read_time(l, v);
    if (strcmp(key, "traits") == 0)
        return read_values(l, key, v, NULL, &e->traits, &e->n_traits);
    if (strcmp(key, "tags") == 0)
        return read_tags(l, v);
    if (strcmp(key, "counters") == 0 || strcmp(key, "add") == 0)
        return read_counters(l, key, v);
    if (strcmp(key, "event") == 0)
        return read_behaviour(l, v);
    if (strcmp(key, "spend") == 0)
        return read_spends(l, v);
    if (strcmp(key, "source") != 0)
        leave_out(l, "unknown key '%s'", show(key).text);
    else if (!json_is_null(v) && !read_word(l, v, &e->source))
        leave_out(l, "source: a text is expected");
    if (e->source.len > SOURCE_MAX_LEN) {
        e->source.len = 0;
        leave_out(l, "source: at most %d bytes are expected", SOURCE_MAX_LEN);
    }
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
        return "out of memory";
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
    return "not JSON";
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
static uint8_t *replace_no_characters(struct event_line *l, struct bytes line)
{
    static const uint8_t REPLACEMENT[] = {'f', 'f', 'f', 'd'};
    uint8_t *copy = array(l, line.len, 1);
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

/* A copy of the line with quotes around the number that ends at `end`; empty when out of memory. */
static struct bytes quote_number(struct event_line *l, struct bytes line, size_t end)
{
    size_t start = end;
    uint8_t *copy = array(l, line.len + 2, 1);
    if (!copy)
        return bytes_of("", 0);
    while (start > 0 && memchr("0123456789+-.eE", line.data[start - 1], 15))
        start--;
    memcpy(copy, line.data, start);
    memcpy(copy + start + 1, line.data + start, end - start);
    memcpy(copy + end + 2, line.data + end, line.len - end);
    copy[start] = copy[end + 1] = '"';
    return bytes_of(copy, line.len + 2);
}

/* Numbers beyond 64 bits, such as trade numbers of 28 digits, are read as texts. */
static json_t *load(struct event_line *l, const void *data, size_t len, json_error_t *e)
{
    struct bytes line = bytes_of(data, len);
    for (int quoted = 0;; quoted++) {
        parsing = &l->arena;
        json_t *root = json_loadb((const char *)line.data, line.len, JSON_REJECT_DUPLICATES, e);
        parsing = NULL;
        if (root || json_error_code(e) != json_error_numeric_overflow || quoted == IGNORED_MAX)
            return root;
        line = quote_number(l, line, (size_t)e->position);
    }
}

static bool parse(struct event_line *l, struct bytes line)
{
    json_error_t e;
    l->root = load(l, line.data, line.len, &e);
    const uint8_t *mended = l->root ? NULL : replace_no_characters(l, line);
    if (mended) {
        l->root = load(l, mended, line.len, &e);
        leave_out(l, "half a character or a NUL in a text: U+FFFD stands there instead");
    }
    if (!l->root) {
        if (line.len > 0 && memchr(line.data, 0, line.len))
            return refuse(l, "not JSON: it has NUL bytes, as UTF-16 does; save the file as UTF-8");
        if (!bytes_is_utf8(line)) /* the parser may have failed earlier, on something else */
            return refuse(l, "not UTF-8");
        l->complaint->column = e.column > 0 ? (size_t)e.column : 0;
        return refuse(l, "%s", syntax_text(&e));
    }
    if (!json_is_object(l->root))
        return refuse(l, "a JSON object is expected");
    return true;
}

static bool read_line(struct event_line *l, struct bytes line)
{
    const char *key;
    json_t *v;
    if (!parse(l, line))
        return false;
    json_object_foreach(l->root, key, v)
    {
        if (!read_key(l, key, v))
            return false;
    }
    if (l->event.message_id.len == 0)
        return refuse(l, "message_id is missing");
    if (l->event.n_ids == 0)
        return refuse(l, "ids: at least one identity is expected");
    return true;
}

const struct oneid_event *event_line_read(struct event_line *l, struct bytes line,
                                          struct complaint *complaint)
{
    arena_reset(&l->arena);
    l->event = (struct oneid_event){.size = sizeof l->event};
    l->line = line;
    l->complaint = complaint;
    *complaint = (struct complaint){0};
    return read_line(l, line) ? &l->event : NULL;
}

bool event_line_read_export(struct event_line *l, struct bytes line,
                            const struct oneid_value **values, size_t *n,
                            struct complaint *complaint)
{
    const char *name;
    json_t *v;
    arena_reset(&l->arena);
    l->event = (struct oneid_event){.size = sizeof l->event};
    l->line = line;
    l->complaint = complaint;
    *complaint = (struct complaint){0};
    if (!parse(l, line))
        return false;
    json_t *ids = json_object_get(l->root, "ids");
    struct oneid_value *to =
        array(l, json_object_size(l->root) + json_object_size(ids), sizeof *to);
    bool ok = to != NULL;
    *values = to;
    *n = 0;
    json_object_foreach(l->root, name, v)
    {
        ok = ok && (json_is_object(v) || add_value(l, "export", name, v, to, n));
    }
    json_object_foreach(ids, name, v)
    {
        ok = ok && add_value(l, "ids", name, v, to, n);
    }
    return ok;
}
