#include <cluster/schema_addition.h>

#include "config_internal.h"

static bool is_map(struct config_node n)
{
    struct bytes text;
    bool is_plain;
    return !config_is_list(n) && !config_scalar(n, &text, &is_plain);
}

static void put_items(struct config_node list, struct buf *out)
{
    for (size_t i = 0; i < config_count(list); i++) {
        config_put_flow(config_item(list, i), out);
        buf_put(out, ", ", 2);
    }
}

static struct config_node value_of(struct config_node map, struct config_node key)
{
    return config_get(map, config_text(key, CONFIG_FILE_MAX));
}

static void put_maps(struct config_node base, struct config_node more, struct buf *out);

/* `more` may be absent. */
static void put_pair(struct config_node map, size_t i, struct config_node more, struct buf *out)
{
    char shown[CONFIG_SHOW_MAX];
    struct config_node key = config_pair_key(map, i), value = config_pair_value(map, i);
    config_put_flow(key, out);
    buf_put(out, ": ", 2);
    if (!config_exists(more)) {
        config_put_flow(value, out);
    } else if (is_map(value) && is_map(more)) {
        put_maps(value, more, out);
    } else if (config_is_list(value) && config_is_list(more)) {
        buf_put_u8(out, '[');
        put_items(value, out);
        put_items(more, out);
        buf_put_u8(out, ']');
    } else {
        config_fail(more,
                    CODED(schema_has_name,
                          "the schema has %s already: choose another name, or edit its text"),
                    config_show(key, shown));
    }
    buf_put(out, ", ", 2);
}

static void put_maps(struct config_node base, struct config_node more, struct buf *out)
{
    buf_put_u8(out, '{');
    for (size_t i = 0; i < config_count(base); i++)
        put_pair(base, i, value_of(more, config_pair_key(base, i)), out);
    for (size_t i = 0; i < config_count(more); i++) {
        struct config_node old = value_of(base, config_pair_key(more, i));
        if (!config_exists(old))
            put_pair(more, i, old, out);
    }
    buf_put_u8(out, '}');
}

static void put_joined(struct config_node base, struct config_node more, struct buf *out)
{
    if (config_free_map(more, "section", 1, CONFIG_KEYS_MAX))
        put_maps(base, more, out);
}

/* --- replacing --- */

/* The other sections are for admins only: the `block` of an identity may be personal data. */
static const struct config_key SECTIONS[] = {
    {"traits", false}, {"events", false}, {"levels", false}};
enum { N_SECTIONS = sizeof SECTIONS / sizeof *SECTIONS };

static bool is_word(struct config_node n, const char *word)
{
    struct bytes text;
    bool is_plain;
    return config_scalar(n, &text, &is_plain) && is_plain && bytes_equal(text, bytes_of_str(word));
}

/* A code such as 007 is a text. */
static bool read_number(struct config_node n, decimal_t *out)
{
    struct bytes text;
    bool is_plain;
    return config_scalar(n, &text, &is_plain) && is_plain && decimal_parse(text, out) &&
           (text.len == 1 || text.data[0] != '0' || text.data[1] == '.');
}

/* Quotes and trailing zeros make no difference, because JSON does not keep them. */
static bool is_same(struct config_node a, struct config_node b)
{
    struct bytes text_a, text_b;
    decimal_t number_a, number_b;
    bool is_plain;
    if (read_number(a, &number_a) && read_number(b, &number_b))
        return number_a == number_b;
    if (config_scalar(a, &text_a, &is_plain))
        return config_scalar(b, &text_b, &is_plain) && bytes_equal(text_a, text_b);
    bool same = config_exists(a) && config_exists(b) && config_count(a) == config_count(b) &&
                (is_map(a) ? is_map(b) : config_is_list(b));
    for (size_t i = 0; same && i < config_count(a); i++)
        same = is_map(a) ? is_same(config_pair_value(a, i), value_of(b, config_pair_key(a, i)))
                         : is_same(config_item(a, i), config_item(b, i));
    return same;
}

/* Writes the new value of a key. `old` may be absent. */
typedef void (*put_cb)(struct config_node old, struct config_node given, struct buf *out);

static void put_whole(struct config_node old, struct config_node given, struct buf *out)
{
    config_put_flow(!config_exists(given) || is_same(old, given) ? old : given, out);
}

static void put_entry(struct config_node key, struct config_node old, struct config_node given,
                      put_cb put, struct buf *out)
{
    if (put == put_whole && is_word(given, "null"))
        return;
    config_put_flow(key, out);
    buf_put(out, ": ", 2);
    (config_exists(given) ? put : put_whole)(old, given, out);
    buf_put(out, ", ", 2);
}

static void put_traits(struct config_node old, struct config_node given, struct buf *out)
{
    bool is_placed[CONFIG_TRAITS_MAX] = {0};
    size_t n = config_count(given);
    if (!config_list(given, "trait", 0, CONFIG_TRAITS_MAX) || n > CONFIG_TRAITS_MAX)
        return;
    buf_put_u8(out, '[');
    for (size_t i = 0; i < config_count(old); i++) {
        struct config_node trait = config_item(old, i), name = config_get(trait, "name");
        size_t at = 0;
        while (at < n && !is_same(name, config_get(config_item(given, at), "name")))
            at++;
        if (at < n)
            is_placed[at] = true;
        put_whole(trait, at < n ? config_item(given, at) : trait, out);
        buf_put(out, ", ", 2);
    }
    for (size_t at = 0; at < n; at++) {
        if (is_placed[at])
            continue;
        config_put_flow(config_item(given, at), out);
        buf_put(out, ", ", 2);
    }
    buf_put_u8(out, ']');
}

static put_cb writer_of_section(struct config_node key);

/* `put` NULL: the keys are sections, and each has its own writer. */
static void put_entries(struct config_node old, struct config_node given, put_cb put,
                        struct buf *out)
{
    buf_put_u8(out, '{');
    for (size_t i = 0; i < config_count(old) + config_count(given); i++) {
        bool is_old = i < config_count(old);
        struct config_node key =
            is_old ? config_pair_key(old, i) : config_pair_key(given, i - config_count(old));
        if (is_old || !config_exists(value_of(old, key)))
            put_entry(key, value_of(old, key), value_of(given, key),
                      put ? put : writer_of_section(key), out);
    }
    buf_put_u8(out, '}');
}

static void put_event(struct config_node old, struct config_node given, struct buf *out)
{
    if (config_free_map(given, "key", 0, CONFIG_KEYS_MAX))
        put_entries(old, given, put_whole, out);
}

static void put_events(struct config_node old, struct config_node given, struct buf *out)
{
    if (config_free_map(given, "event", 0, CONFIG_EVENTS_MAX))
        put_entries(old, given, put_event, out);
}

static put_cb writer_of_section(struct config_node key)
{
    const char *name = config_text(key, NAME_MAX_LEN);
    if (strcmp(name, "traits") == 0)
        return put_traits;
    return strcmp(name, "events") == 0 ? put_events : put_whole;
}

static void put_replaced(struct config_node old, struct config_node given, struct buf *out)
{
    if (config_map(given, SECTIONS, N_SECTIONS) && config_doc_ok(given.doc))
        put_entries(old, given, NULL, out);
}

/* --- the edited schema --- */

void schema_addition_drop_position(struct error *err)
{
    const char *end = strstr(err->msg, ": ");
    if (end)
        memmove(err->msg, end + 2, strlen(end + 2) + 1);
}

static enum error_code edit(const struct schema_version *base, struct bytes addition, put_cb put,
                            struct schema_version **out, struct error *err)
{
    struct arena arena = {0};
    struct buf joined = {0};
    struct config_doc *old = NULL, *more = NULL;
    enum error_code rc = config_doc_open("schema", schema_version_text(base), &arena, &old, err);
    if (rc == ERR_OK)
        rc = config_doc_open("addition", addition, &arena, &more, err);
    if (rc == ERR_OK) {
        put(config_doc_root(old), config_doc_root(more), &joined);
        rc = config_doc_result(more, err);
    }
    if (rc == ERR_OK)
        rc = schema_version_open(0, buf_bytes(&joined), out, err);
    if (rc == ERR_CONFIG)
        schema_addition_drop_position(err);
    config_doc_close(old);
    config_doc_close(more);
    buf_free(&joined);
    arena_close(&arena);
    return rc;
}

enum error_code schema_addition_apply(const struct schema_version *base, struct bytes addition,
                                      struct schema_version **out, struct error *err)
{
    return edit(base, addition, put_joined, out, err);
}

enum error_code schema_addition_set(const struct schema_version *base, struct bytes sections,
                                    struct schema_version **out, struct error *err)
{
    return edit(base, sections, put_replaced, out, err);
}

/* --- as JSON --- */

static void emit_node(struct emit *e, const char *key, struct config_node n)
{
    char digits[DECIMAL_TEXT_MAX];
    struct bytes text;
    decimal_t number;
    bool is_plain;
    if (read_number(n, &number)) {
        emit_digits(e, key, bytes_of(digits, decimal_format(number, digits)));
    } else if (is_word(n, "true") || is_word(n, "false")) {
        emit_bool(e, key, is_word(n, "true"));
    } else if (config_scalar(n, &text, &is_plain)) {
        emit_text(e, key, text);
    } else if (config_is_list(n)) {
        emit_array(e, key);
        for (size_t i = 0; i < config_count(n); i++)
            emit_node(e, NULL, config_item(n, i));
        emit_end(e);
    } else if (config_exists(n)) {
        emit_object(e, key);
        for (size_t i = 0; i < config_count(n); i++)
            emit_node(e, config_text(config_pair_key(n, i), CONFIG_FILE_MAX),
                      config_pair_value(n, i));
        emit_end(e);
    }
}

enum error_code schema_addition_emit(const struct schema_version *v, struct emit *e,
                                     struct error *err)
{
    struct arena arena = {0};
    struct config_doc *doc = NULL;
    enum error_code rc = config_doc_open("schema", schema_version_text(v), &arena, &doc, err);
    for (size_t i = 0; rc == ERR_OK && i < N_SECTIONS; i++) {
        emit_node(e, SECTIONS[i].name, config_get(config_doc_root(doc), SECTIONS[i].name));
        rc = config_doc_result(doc, err);
    }
    config_doc_close(doc);
    arena_close(&arena);
    return rc;
}
