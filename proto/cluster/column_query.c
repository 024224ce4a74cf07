#include "column_query.h"

#include <strings.h>

enum { STATEMENT_MAX = 64 * 1024, MAX_REMOVED_DEFAULT = 1000 };

/* The first keys may come again. */
#define SHARED_KEYS                                                                                \
    {"columns", false}, {"joined", false}, {"constants", false}, {"values", false},                \
        {"scale", false}, {"query", true}, {"table", true}, {"key", true}, {"changed", false},     \
        {"max_removed", false}, {"timezone", false}, {"dates", false}, {"decimal", false},         \
        {"lists", false},                                                                          \
    {                                                                                              \
        "verbatim", false                                                                          \
    }

bool column_query_check_keys(struct config_node root)
{
    enum { REPEATING = 5 };
    static const struct config_key INTO_KEYS[] = {SHARED_KEYS, {"into", true}, {"deletes", false}};
    static const struct config_key KEYS[] = {
        SHARED_KEYS,          {"event", false},         {"source", false},
        {"currency", false},  {"keep_deleted", false},  {"compare_where", false},
        {"current", false},   {"keeps", false},         {"negative", false},
        {"reconcile", false}, {"revive_erased", false}, {"tags_again", false},
        {"translate", false}, {"walk_ins", false},      {"seconds", false},
        {"accept", false}};
    return config_exists(config_get(root, "into"))
               ? config_map_repeating(root, INTO_KEYS, sizeof INTO_KEYS / sizeof *INTO_KEYS,
                                      REPEATING)
               : config_map_repeating(root, KEYS, sizeof KEYS / sizeof *KEYS, REPEATING);
}

/* --- the keys --- */

static const char *read_optional(struct config_node root, const char *key, size_t max)
{
    struct config_node n = config_get(root, key);
    return config_exists(n) ? config_text(n, max) : NULL;
}

static void read_keys(struct config_node root, struct column_query *q)
{
    struct config_node key = config_get(root, "key");
    q->query = config_text(config_get(root, "query"), STATEMENT_MAX);
    q->table = config_text(config_get(root, "table"), COLUMN_NAME_MAX);
    q->changed = read_optional(root, "changed", STATEMENT_MAX);
    q->compare_where = read_optional(root, "compare_where", STATEMENT_MAX);
    q->timezone = read_optional(root, "timezone", COLUMN_NAME_MAX);
    q->max_removed =
        (uint64_t)config_int(config_get(root, "max_removed"), 0, INT32_MAX, MAX_REMOVED_DEFAULT);
    q->n_key = config_list(key, "column", 1, COLUMN_QUERY_KEY_MAX) ? config_count(key) : 0;
    for (size_t i = 0; i < q->n_key; i++)
        q->key[i] = config_text(config_item(key, i), COLUMN_NAME_MAX);
}

enum error_code column_query_parse(const char *path, struct bytes text, struct arena *arena,
                                   struct column_query *out, struct error *err)
{
    struct config_doc *doc;
    *out = (struct column_query){0};
    enum error_code rc = config_doc_open(path, text, arena, &doc, err);
    if (rc != ERR_OK)
        return rc;
    if (column_query_check_keys(config_doc_root(doc)))
        read_keys(config_doc_root(doc), out);
    rc = config_doc_result(doc, err);
    config_doc_close(doc);
    return rc;
}

/* --- the roles --- */

bool column_query_read_role(const char *text, struct column *c)
{
    static const char TOTAL[] = "total ";
    c->is_closed = strcmp(text, "closed") == 0;
    c->is_total = strncmp(text, TOTAL, strlen(TOTAL)) == 0;
    if (!c->is_closed && !c->is_total)
        return false;
    c->role = c->is_total ? COLUMN_ADD : COLUMN_TAG;
    c->target = c->is_total ? text + strlen(TOTAL) : text;
    return true;
}

/* A key may well be called `seq` or `source`. */
bool column_query_is_role(const struct column_map *m, const char *alias)
{
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (!c->constant && strcasecmp(c->name, alias) == 0)
            return false;
        for (size_t i = 0; i < c->n_parts; i++) {
            if (strcasecmp(c->parts[i], alias) == 0)
                return false;
        }
    }
    if (strchr(alias, ' ') || (m->into && (!strcmp(alias, "key") || !strcmp(alias, "name"))))
        return true;
    for (size_t i = 0; i < m->n_key; i++) {
        if (strcasecmp(m->key[i], alias) == 0)
            return false;
    }
    return true;
}

bool column_query_has_values(struct config_node root, const char *alias)
{
    struct config_node values;
    for (size_t at = 0; config_exists(values = config_get_next(root, "values", &at));) {
        if (config_exists(config_get(values, alias)))
            return true;
    }
    return false;
}

static bool is_earned(const struct schema *s, const struct schema_trait *counter)
{
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        for (size_t i = 0; i < e->n_earn; i++) {
            if (e->earn[i].counter == counter)
                return true;
        }
    }
    return false;
}

static void check_column(struct config_node n, const struct column_map *m, const struct column *c)
{
    bool has_events = m->event || column_map_find(m, COLUMN_EVENT);
    if ((c->is_total || c->is_closed) && has_events)
        config_fail(n,
                    CODED(query_not_of_members,
                          "'%s' is for a query of members; remove it, or remove 'event'"),
                    c->is_total ? "total" : "closed");
    if (c->is_total && (c->trait->expires.months > 0 || c->trait->pending_days > 0 ||
                        is_earned(m->schema, c->trait)))
        config_fail(n,
                    CODED(query_total_changes,
                          "the shop owns a 'total', but '%s' expires, waits or is earned in oneid; "
                          "declare another counter for it"),
                    c->target);
    if ((c->role == COLUMN_ADD || c->role == COLUMN_SPEND) && !column_map_has_key(m) &&
        column_map_find(m, COLUMN_MESSAGE_ID))
        config_fail(n, CODED(query_names_points,
                             "the feed names a row's points by its key; remove 'message_id'"));
}

void column_query_check_map(struct config_node root, const struct column_map *m)
{
    struct config_node n = config_get(root, "query");
    for (size_t i = 0; i < m->n_columns; i++)
        check_column(n, m, &m->columns[i]);
    if (m->event && m->event->key && !column_map_has_key(m))
        config_fail(n,
                    CODED(query_needs_number,
                          "without its number an order could not change; select that AS \"field "
                          "%s\""),
                    schema_any_field_by_id(m->event, m->event->key)->name);
}
