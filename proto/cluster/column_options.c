#include "column_options.h"

#include <base/hash.h>
#include <cluster/tables.h>
#include <cluster/zone.h>

#include <strings.h>

/* NULL: there is none. */
static struct column *find_column(const struct column_map *m, const char *name)
{
    struct column *found = NULL;
    for (struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (!c->constant && (found ? strcmp : strcasecmp)(c->name, name) == 0)
            found = c;
    }
    return found;
}

const struct schema_field *column_number_field(const struct column_map *m, const struct column *c)
{
    const struct schema *s = m->schema;
    struct bytes name = bytes_of_str(c->target);
    if (c->role != COLUMN_FIELD && c->role != COLUMN_LINE)
        return NULL;
    bool is_any = column_map_find(m, COLUMN_EVENT) != NULL;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        if (e != m->event && (!is_any || e->parent))
            continue;
        const struct schema_event *lines = schema_event_by_id(s, e->lines);
        const struct schema_field *f = c->role == COLUMN_FIELD ? schema_any_field_by_name(e, name)
                                       : lines                 ? schema_line_input(lines, name)
                                                               : NULL;
        if (f && f->type == FIELD_NUMBER)
            return f;
    }
    return NULL;
}

bool column_role_is_money(enum column_role role)
{
    return role == COLUMN_REFUNDED || role == COLUMN_REFUND_AMOUNT ||
           role == COLUMN_AFTER_REFUNDS || role == COLUMN_LINE_DISCOUNT ||
           role == COLUMN_LINE_REFUNDED;
}

bool column_is_number(const struct column_map *m, const struct column *c)
{
    if (c->cell)
        return c->cell->type == CELL_NUMBER;
    if (c->trait)
        return c->trait->type == TRAIT_NUMBER || c->trait->type == TRAIT_COUNTER;
    return column_role_is_money(c->role) || column_number_field(m, c);
}

bool column_is_unscaled_money(const struct column_map *m, const struct column *c)
{
    const struct schema_field *f = column_number_field(m, c);
    const char *currency = m->currency[0] ? m->currency : m->schema->currency;
    return (f ? f->is_money : column_role_is_money(c->role)) && !c->scale &&
           (!currency || !strstr("JPY KRW VND", currency) || column_map_find(m, COLUMN_CURRENCY));
}

bool column_map_accepts(const struct column_map *m, const char *kind, const char *column)
{
    const size_t len = strlen(kind);
    for (size_t i = 0; i < m->n_accepted; i++) {
        const char *key = m->accepted[i];
        if (strncmp(key, kind, len) == 0 &&
            (key[len] == ' ' ? !column || strcasecmp(key + len + 1, column) == 0
                             : !column && !key[len]))
            return true;
    }
    return false;
}

bool column_map_counts(const struct column_map *m)
{
    return m->event || column_map_find(m, COLUMN_EVENT) || column_map_find(m, COLUMN_ADD) ||
           column_map_has_spend(m);
}

bool column_map_risks_repeats(const struct column_map *m)
{
    return column_map_counts(m) && !column_map_has_key(m) && m->n_key == 0 &&
           !column_map_find(m, COLUMN_MESSAGE_ID) && !column_map_accepts(m, "no_key", NULL);
}

static bool marks_refunds(const struct column *c)
{
    return c->role == COLUMN_REFUND || c->role == COLUMN_REFUND_OF ||
           column_reads(c, READING_REFUND);
}

bool column_map_risks_whole_refunds(const struct column_map *m)
{
    bool has_refunds = false, may_be_partial = column_map_find(m, COLUMN_EVENT) != NULL;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role == COLUMN_LINE || c->role == COLUMN_REFUND_AMOUNT || column_number_field(m, c))
            return false;
        has_refunds |= marks_refunds(c);
    }
    for (size_t i = 0; m->event && i < m->event->n_fields; i++)
        may_be_partial |= m->event->fields[i].is_money;
    return has_refunds && may_be_partial && !column_map_accepts(m, "no_amount", NULL);
}

static void read_scale(struct config_node name, struct config_node factor, struct column_map *m)
{
    struct column *c = find_column(m, config_text(name, COLUMN_NAME_MAX));
    struct bytes text;
    if (!c || !column_is_number(m, c)) {
        config_fail(
            name,
            CODED_AROUND(
                mapping_scale_not_number, (1),
                "no column of this name is mapped as a number; correct or remove the entry%s"),
            m->items.match.n ? CODED(hint_items_column, ". An item's column is items.NAME") : "");
        return;
    }
    bool is_sound = config_scalar(factor, &text, &(bool){false}) && decimal_parse(text, &c->scale);
    const uint8_t *point = is_sound ? memchr(text.data, '.', text.len) : NULL;
    if (!is_sound || c->scale <= 0 || (point && text.data + text.len - point > 7))
        config_fail(factor,
                    CODED(mapping_bad_factor,
                          "expected a factor above 0 with at most six decimals, such as 0.01"));
    m->has_scales = true;
}

static void read_current(struct config_node n, struct column_map *m)
{
    const char *name = config_text(n, COLUMN_NAME_MAX);
    struct column *c = find_column(m, name), *end = m->columns + m->n_columns;
    for (struct column *other = m->columns; other < end && !(c && c->ns); other++)
        c = other->ns && strcmp(other->ns->name, name) == 0 ? other : NULL;
    if (!c || !c->ns) {
        config_fail(n, CODED(mapping_current_not_id,
                             "expected a column that is mapped as 'id', or its namespace"));
        return;
    }
    if (!c->ns->keeps_newest)
        config_fail(n,
                    CODED(mapping_no_current,
                          "'%s' has no current value; give it 'over_limit: newest' in the schema"),
                    c->ns->name);
    for (const struct column *other = m->columns; other < end; other++) {
        if (other->is_current && other->ns == c->ns)
            config_fail(n,
                        CODED(mapping_current_twice,
                              "only one value of '%s' can be current; name one column"),
                        c->ns->name);
    }
    c->is_current = true;
}

static void read_updates(struct config_node n, struct column_map *m)
{
    static const char *const WORDS[] = {"changed", "all"};
    m->names_updates = config_exists(n);
    if (config_choice(n, WORDS, 2, 0) == 1)
        config_fail(n, CODED(mapping_updates_all,
                             "an update sets only the cells that have changed; remove this key"));
}

static void read_types(struct config_node n, struct column_map *m)
{
    static const char *const TYPES[] = {"datetime", "unsigned"};
    if (!config_exists(n) || !config_free_map(n, "column", 1, COLUMNS_MAX))
        return;
    m->types = config_doc_alloc(n.doc, config_count(n), sizeof *m->types);
    for (size_t i = 0; m->types && i < config_count(n); i++)
        m->types[m->n_types++] = (struct column_type){
            config_text(config_pair_key(n, i), COLUMN_NAME_MAX),
            config_choice(config_pair_value(n, i), TYPES, 2, 0) == 0 ? COLUMN_SQL_DATETIME
                                                                     : COLUMN_SQL_UNSIGNED};
}

static void read_seconds(struct config_node n, struct column_map *m)
{
    struct column *c = find_column(m, config_text(n, COLUMN_NAME_MAX));
    if (c && c->role == COLUMN_TRAIT && c->trait->type == TRAIT_DATE)
        c->is_seconds = true;
    else
        config_fail(n, "no column of this name is mapped to a date trait; a time needs no entry");
}

void column_options_read_match(struct config_node n, struct column_match *out)
{
    if (!config_free_map(n, "column", 1, COLUMN_MATCH_MAX))
        return;
    for (; out->n < config_count(n); out->n++) {
        out->own[out->n] = config_text(config_pair_key(n, out->n), COLUMN_NAME_MAX);
        out->order[out->n] = config_text(config_pair_value(n, out->n), COLUMN_NAME_MAX);
    }
}

static void read_refunds(struct config_node n, struct column_map *m)
{
    static const struct config_key KEYS[] = {{"hold", true}, {"match", true}};
    struct column_refunds *r = &m->refunds;
    if (!config_exists(n) || !config_map(n, KEYS, 2))
        return;
    r->hold = config_name(config_get(n, "hold"));
    column_options_read_match(config_get(n, "match"), &r->match);
    for (size_t i = 0; m->event && i < r->match.n; i++) {
        const struct column *c = find_column(m, r->match.own[i]);
        if (c && !column_is_made(c) && c->n_values == 0 && c->role == COLUMN_FIELD &&
            column_map_field(m, c)->id == m->event->key)
            r->number = c;
    }
    if (!r->number || !column_map_find(m, COLUMN_REFUND))
        config_fail(n, "map one column of 'match' to the order's number, as in 'order_id: field "
                       "order_no', and the refund's own id to 'refund'");
    else if (m->hold[0] || m->items.match.n)
        config_fail(n,
                    "this is for the refunds' own mapping, which has neither 'hold' nor 'items'");
}

static void read_changes(struct config_node root, struct column_map *m)
{
    static const char *const SCOPES[] = {"shared", "per_table"};
    struct config_node seconds = config_get(root, "seconds");
    size_t n = config_list(seconds, "column", 0, COLUMNS_MAX) ? config_count(seconds) : 0;
    for (size_t i = 0; i < n; i++)
        read_seconds(config_item(seconds, i), m);
    m->message_ids =
        (unsigned)config_choice(config_get(root, "message_ids"), SCOPES, 2, COLUMN_IDS_UNSAID);
    m->says_deleted = config_exists(config_get(root, "keep_deleted"));
    read_types(config_get(root, "types"), m);
    read_refunds(config_get(root, "refunds"), m);
    if (m->n_row_id > COLUMN_MATCH_MAX || (m->n_row_id > 0 && !m->hold[0]))
        config_fail(config_get(root, "row_id"), "expected up to four columns, beside 'hold: NAME'");
}

void column_options_read(struct config_node root, struct column_map *m)
{
    struct config_node zone = config_get(root, "timezone"), scale;
    struct config_node current = config_get(root, "current");
    if (!config_doc_ok(root.doc))
        return;
    m->timezone = config_text(zone, COLUMN_NAME_MAX);
    m->zone = m->timezone[0] ? zone_open(m->timezone, &m->arena) : NULL;
    if (m->timezone[0] && !m->zone)
        config_fail(zone,
                    CODED(mapping_bad_zone, "expected UTC, an offset such as \"+08:00\", or a zone "
                                            "of the package tzdata such as Asia/Shanghai"));
    for (size_t at = 0; config_exists(scale = config_get_next(root, "scale", &at));) {
        size_t n = config_free_map(scale, "column", 0, COLUMNS_MAX) ? config_count(scale) : 0;
        for (size_t i = 0; i < n; i++)
            read_scale(config_pair_key(scale, i), config_pair_value(scale, i), m);
    }
    size_t n = config_list(current, "column", 0, COLUMN_CURRENT_MAX) ? config_count(current) : 0;
    for (size_t i = 0; i < n; i++)
        read_current(config_item(current, i), m);
    read_updates(config_get(root, "updates"), m);
    read_changes(root, m);
    static const char *const PARTS[] = {"cells", "elements"};
    m->maps_elements = config_choice(config_get(root, "translate"), PARTS, 2, 0) == 1;
}

uint64_t column_options_hash(const struct column_map *m)
{
    uint64_t hash = (m->zone ? hash64(bytes_of_str(m->timezone)) : 0) + m->names_updates;
    hash += m->maps_elements ? 2 : 0;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->scale || c->is_current || c->is_seconds)
            hash += hash64_seed(bytes_of_str(c->name), (uint64_t)c->scale);
    }
    return hash;
}
