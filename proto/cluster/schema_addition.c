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

static enum error_code join(struct config_doc *base, struct config_doc *more, struct buf *out,
                            struct error *err)
{
    if (config_free_map(config_doc_root(more), "section", 1, CONFIG_KEYS_MAX))
        put_maps(config_doc_root(base), config_doc_root(more), out);
    return config_doc_result(more, err);
}

/* The caller has never seen the text that a position refers to. */
static void drop_position(struct error *err)
{
    const char *end = strstr(err->msg, ": ");
    if (end)
        memmove(err->msg, end + 2, strlen(end + 2) + 1);
}

enum error_code schema_addition_apply(const struct schema_version *base, struct bytes addition,
                                      struct schema_version **out, struct error *err)
{
    struct arena arena = {0};
    struct buf joined = {0};
    struct config_doc *old = NULL, *more = NULL;
    enum error_code rc = config_doc_open("schema", schema_version_text(base), &arena, &old, err);
    if (rc == ERR_OK)
        rc = config_doc_open("addition", addition, &arena, &more, err);
    if (rc == ERR_OK)
        rc = join(old, more, &joined, err);
    if (rc == ERR_OK)
        rc = schema_version_open(0, buf_bytes(&joined), out, err);
    if (rc == ERR_CONFIG)
        drop_position(err);
    config_doc_close(old);
    config_doc_close(more);
    buf_free(&joined);
    arena_close(&arena);
    return rc;
}
