#include <cluster/column_map.h>

#include "column_options.h"
#include "column_lines.h"
#include "column_query.h"
#include "column_tables.h"
#include "column_values.h"

#include <base/character.h>
#include <base/hash.h>

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

static const char *const ROLES[] = {
    "skip",       "id",         "trait",     "balance",       "add",           "spend",
    "tag",        "line",       "field",     "tags",          "event",         "time",
    "message_id", "source",     "currency",  "line_discount", "updated",       "void",
    "refund",     "refunded",   "refund_of", "refund_amount", "line_refunded", "after_refunds",
    "exchange",   "coupons",    "paid_time", "refund_time",   "seq",           "last_day",
    "consent",    "consent_at", "optout",    "calendar",      "grant",         "name_of",
    "column",     "key",        "name"};
_Static_assert(sizeof ROLES / sizeof *ROLES == COLUMN_ROLES, "each role has a name");

const char *column_role_name(enum column_role role)
{
    return ROLES[role];
}

static const char *const FORMATS[] = {"plain", "shown"};

const char *column_format_name(enum column_format format)
{
    return FORMATS[format - COLUMN_FORMAT_PLAIN];
}

static const char LINE_ADD[] = "line_add";

const char *column_role_word(const struct column *c)
{
    if (c->is_flag)
        return c->role == COLUMN_REFUND ? "is_refund" : "is_exchange";
    return c->is_per_line && c->role == COLUMN_ADD ? LINE_ADD : ROLES[c->role];
}

const struct column *column_map_find(const struct column_map *m, enum column_role role)
{
    for (size_t i = 0; i < m->n_columns; i++) {
        if (m->columns[i].role == role)
            return &m->columns[i];
    }
    return NULL;
}

static bool parse_role(const char *text, bool is_of_query, struct column *c)
{
    if ((is_of_query || strcmp(text, "closed") == 0) && column_query_read_role(text, c))
        return true;
    size_t len = strcspn(text, " ");
    c->target = text + len + strspn(text + len, " ");
    c->is_per_line = bytes_equal(bytes_of(text, len), bytes_of_str(LINE_ADD));
    struct bytes word = c->is_per_line ? bytes_of_str(ROLES[COLUMN_ADD]) : bytes_of(text, len);
    c->is_flag = strcmp(text, "is_refund") == 0 || strcmp(text, "is_exchange") == 0;
    if (c->is_flag)
        word = bytes_of_str(text + strlen("is_"));
    for (size_t i = 0; i < COLUMN_ROLES; i++) {
        bool takes_target =
            (i >= COLUMN_ID && i <= COLUMN_FIELD) || (i >= COLUMN_CONSENT && i <= COLUMN_CELL);
        if (bytes_equal(word, bytes_of_str(ROLES[i])) &&
            (i == COLUMN_VOID || takes_target == (c->target[0] != '\0'))) {
            c->role = (enum column_role)i;
            c->is_per_line |= i == COLUMN_LINE_DISCOUNT || i == COLUMN_LINE_REFUNDED;
            return true;
        }
    }
    return false;
}

static bool read_role(struct config_node n, bool is_of_query, struct column *c)
{
    if (parse_role(config_text(n, COLUMN_NAME_MAX), is_of_query, c))
        return true;
    config_fail(
        n,
        CODED(mapping_bad_role,
              "expected id, trait, balance, add, line_add, tag, field or line with a name, or "
              "another role of docs/reference/csv-mapping.md, such as spend points, time or skip"));
    return false;
}

static void find_trait(struct config_node n, const struct schema *s, struct column *c)
{
    c->trait = schema_trait_by_name(s, bytes_of_str(c->target));
    if (!c->trait)
        config_fail(n, CODED(mapping_unknown_trait, "the schema has no trait '%s'"), c->target);
    else if (c->role == COLUMN_TRAIT && c->trait->merge == MERGE_SUM)
        config_fail(n,
                    CODED(mapping_sum_as_trait,
                          "'%s' is a sum: write 'balance' for a total, or 'add' for a change"),
                    c->target);
    else if (c->role != COLUMN_TRAIT && c->trait->merge != MERGE_SUM)
        config_fail(n, CODED(mapping_not_counter, "'%s' is not a counter: write 'trait'"),
                    c->target);
    else if (c->role == COLUMN_SPEND && c->trait->type != TRAIT_COUNTER)
        config_fail(n,
                    CODED(mapping_cannot_spend,
                          "'%s' is not a counter, so it cannot be spent: write 'add'"),
                    c->target);
}

/* The column's field, in the first event that has it and that the rows may have. */
static const struct schema_field *find_field(const struct column_map *m, const struct column *c,
                                             bool must_be_key)
{
    const struct schema *s = m->schema;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        const struct schema_event *lines = schema_event_by_id(s, e->lines);
        const struct schema_field *f = NULL;
        if (e->parent || (e != m->event && !column_map_find(m, COLUMN_EVENT)))
            continue;
        if (c->role == COLUMN_FIELD)
            f = schema_any_field_by_name(e, bytes_of_str(c->target));
        else if (c->role == COLUMN_LINE && lines)
            f = schema_line_input(lines, bytes_of_str(c->target));
        if (f && (!must_be_key || (c->role == COLUMN_FIELD && f->id == e->key)))
            return f;
    }
    return NULL;
}

const struct schema_field *column_map_field(const struct column_map *m, const struct column *c)
{
    return find_field(m, c, false);
}

bool column_map_has_key(const struct column_map *m)
{
    for (size_t i = 0; i < m->n_columns; i++) {
        if (find_field(m, &m->columns[i], true))
            return true;
    }
    return m->implied_key != NULL;
}

bool column_map_has_spend(const struct column_map *m)
{
    return column_map_find(m, COLUMN_SPEND) != NULL;
}

const struct schema_field *column_map_amount(const struct column_map *m)
{
    const struct schema_field *f = m->event && !column_map_find(m, COLUMN_EVENT)
                                       ? schema_field_by_name(m->event, bytes_of_str("amount"))
                                       : NULL;
    return f && f->type == FIELD_NUMBER ? f : NULL;
}

/* Taken for plain events, the rows would count beside the same orders from a file with the key. */
static const struct column *find_implied_key(const struct column_map *m)
{
    if (!m->event || !m->event->key || m->n_key > 0 || column_map_has_key(m) ||
        column_map_find(m, COLUMN_EVENT) || column_map_find(m, COLUMN_MESSAGE_ID))
        return NULL;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role == COLUMN_ID && strcmp(c->target, m->event->name) == 0)
            return c;
    }
    return NULL;
}

static uint64_t hash_text(const char *text, uint64_t seed)
{
    return hash64_seed(bytes_of_str(text), seed);
}

/* Message ids depend on it, so a key that is absent must not change it. */
static uint64_t hash_column(const struct column *c)
{
    uint64_t hash = hash_text(c->name, hash_text(c->target, hash_text(column_role_word(c), 0)));
    uint64_t values = 0;
    for (size_t i = 0; i < c->n_parts; i++)
        hash = hash_text(c->parts[i], hash);
    if (c->constant)
        hash = hash_text(c->constant, hash);
    if (c->format != COLUMN_FORMAT_DEFAULT && (c->role == COLUMN_TRAIT || c->role == COLUMN_TAGS))
        hash = hash_text(column_format_name(c->format), hash);
    for (size_t i = 0; i < c->n_values; i++)
        values += hash64_seed(c->values[i].to, hash64_seed(c->values[i].cell, hash));
    return hash + values;
}

uint64_t column_map_hash(const struct column_map *m)
{
    const struct notation *n = &m->notation;
    const uint8_t options[] = {(uint8_t)n->dates, (uint8_t)n->serial_dates, (uint8_t)n->decimal,
                               m->is_verbatim, m->tags_again};
    uint64_t hash =
        hash_text(m->source, hash_text(m->lists, hash64(bytes_of(options, sizeof options))));
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role != COLUMN_SKIP && c->role != COLUMN_NAME_OF)
            hash += hash_column(c);
    }
    for (size_t i = 0; i < m->n_instants; i++)
        hash += hash_text(m->instants[i], 0);
    return hash + column_options_hash(m);
}

static void check_order_column(struct config_node n, const struct column_map *m,
                               const struct column *c)
{
    bool needs_key =
        c->role == COLUMN_UPDATED || (c->role >= COLUMN_REFUND && c->role <= COLUMN_SEQ) ||
        (c->role == COLUMN_VOID && (c->n_values == 0 || column_reads(c, READING_VOID)));
    if (c->role == COLUMN_LINE && !find_field(m, c, false)) {
        const struct schema_trait *t = schema_trait_by_name(m->schema, bytes_of_str(c->target));
        config_fail(
            n,
            CODED_AROUND(mapping_unknown_line_field, (2),
                         "'%s' is not a field of the lines of the event that 'event:' names%s"),
            c->target,
            t && t->merge == MERGE_SUM ? CODED(hint_line_add, "; for a counter, write 'line_add'")
            : strcmp(c->target, "refunded") == 0
                ? CODED(hint_line_refunded, "; write 'line_refunded'")
            : strcmp(c->target, "discount") == 0
                ? CODED(hint_line_discount, "; write 'line_discount'")
                : "");
    }
    if (needs_key && !column_map_has_key(m))
        config_fail(n,
                    CODED(mapping_needs_key,
                          "'%s' needs the event's key; map the order's number to 'field KEY'"),
                    ROLES[c->role]);
    if ((c->role == COLUMN_REFUNDED || c->role == COLUMN_REFUND_AMOUNT) && !column_map_amount(m))
        config_fail(n,
                    CODED(mapping_needs_event,
                          "'%s' needs 'event:' with an event that has the number 'amount'"),
                    ROLES[c->role]);
    if (c->role == COLUMN_REFUNDED && column_map_find(m, COLUMN_REFUND))
        config_fail(n, CODED(mapping_refund_twice,
                             "'refunded' and 'refund' would both be subtracted; skip one of them"));
    if (c->role == COLUMN_REFUNDED && column_map_find(m, COLUMN_REFUND_OF))
        config_fail(n,
                    CODED(mapping_return_twice,
                          "'refunded' and 'refund_of' would both be subtracted; skip one of them"));
    if (c->role == COLUMN_CURRENCY && !m->schema->currency)
        config_fail(n, CODED(mapping_currency_column,
                             "the schema names no currency; add it there, or skip the column"));
}

static bool has_column(const struct column_map *m, enum column_role role, const char *target)
{
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role == role && strcmp(c->target, target) == 0)
            return true;
    }
    return false;
}

static bool has_expiring_counter(const struct column_map *m)
{
    const struct schema *s = m->schema;
    for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++) {
        if (t->expires.months > 0 &&
            (has_column(m, COLUMN_BALANCE, t->name) || has_column(m, COLUMN_ADD, t->name)))
            return true;
    }
    return false;
}

/* These roles describe another column. */
static void check_companion(struct config_node n, const struct column_map *m,
                            const struct column *c)
{
    if (c->role == COLUMN_CONSENT_AT && !has_column(m, COLUMN_CONSENT, c->target))
        config_fail(
            n,
            CODED(mapping_needs_consent,
                  "'consent_at' dates a yes or a no; map a column or a constant to 'consent %s'"),
            c->target);
    if (c->role == COLUMN_LAST_DAY && !has_expiring_counter(m))
        config_fail(n,
                    CODED(mapping_needs_expiry,
                          "'last_day' needs a 'balance' or an 'add' of a counter with 'expires'"));
    if (c->role != COLUMN_CALENDAR)
        return;
    const struct schema_trait *t = schema_trait_by_name(m->schema, bytes_of_str(c->target));
    if (!t || t->type != TRAIT_DATE || !has_column(m, COLUMN_TRAIT, c->target))
        config_fail(n,
                    CODED(mapping_needs_date,
                          "'calendar' needs a column of dates that is mapped to 'trait %s'"),
                    c->target);
}

static void check_grant(struct config_node n, const struct column_map *m, const struct column *c)
{
    if (c->role != COLUMN_GRANT)
        return;
    if (m->schema->n_levels == 0)
        config_fail(n, CODED(mapping_needs_levels, "'grant' needs 'levels' in the schema"));
    else if (!has_column(m, COLUMN_GRANT, "level") ||
             (strcmp(c->target, "level") != 0 && strcmp(c->target, "until") != 0))
        config_fail(n,
                    CODED(mapping_bad_grant,
                          "expected 'grant level', and for its last day 'grant until' beside it"));
}

/* In an event, a declared field wins over the keys `exchange` and `seq`. */
static void check_event_key(struct config_node n, const struct column_map *m,
                            const struct column *c)
{
    bool is_exchange = column_marks_exchanges(c);
    struct column field = {.role = COLUMN_FIELD,
                           .target = ROLES[is_exchange ? COLUMN_EXCHANGE : COLUMN_SEQ]};
    if ((is_exchange || c->role == COLUMN_SEQ) && find_field(m, &field, false))
        config_fail(
            n, CODED(mapping_own_field, "the event has a field '%s' of its own; write 'field %s'"),
            field.target, field.target);
    if (is_exchange && !column_map_find(m, COLUMN_LINE))
        config_fail(
            n, CODED(mapping_needs_lines,
                     "'exchange' needs the lines that leave and arrive; map them as 'line NAME'"));
}

static bool may_repeat(const struct column *c)
{
    return c->role == COLUMN_SKIP || c->role == COLUMN_ID || c->role == COLUMN_TAGS ||
           c->role == COLUMN_VOID || c->role == COLUMN_OPTOUT || c->role == COLUMN_COUPONS;
}

static bool adds_and_spends(const struct column *a, const struct column *b)
{
    return a->role == COLUMN_ADD && b->role == COLUMN_SPEND;
}

static void check_event_column(struct config_node n, const struct column_map *m, struct column *c)
{
    if (c->role == COLUMN_ID) {
        c->ns = schema_namespace_by_name(m->schema, bytes_of_str(c->target));
        if (!c->ns)
            config_fail(n, CODED(mapping_unknown_namespace, "the schema has no namespace '%s'"),
                        c->target);
    }
    if (c->role >= COLUMN_TRAIT && c->role <= COLUMN_SPEND)
        find_trait(n, m->schema, c);
    if (c->role == COLUMN_TAG && strlen(c->target) > TAG_MAX_LEN)
        config_fail(n, CODED(mapping_tag_too_long, "a tag has at most %d bytes"), TAG_MAX_LEN);
    if (c->role == COLUMN_FIELD && !find_field(m, c, false))
        config_fail(
            n, CODED(mapping_unknown_field, "'%s' is not a field of the event that 'event:' names"),
            c->target);
    if (column_role_is_of_consent(c->role) &&
        !schema_consent_by_name(m->schema, bytes_of_str(c->target)))
        config_fail(n,
                    CODED(mapping_unknown_consent,
                          "the schema has no consent '%s'; declare it under 'consents'"),
                    c->target);
    check_order_column(n, m, c);
    check_companion(n, m, c);
    check_grant(n, m, c);
    column_lines_check(n, m, c);
    check_event_key(n, m, c);
}

static void check_column(struct config_node n, const struct column_map *m, struct column *c)
{
    if (column_tables_check(n, m, c))
        check_event_column(n, m, c);
    for (const struct column *other = m->columns; other < c && !may_repeat(c); other++) {
        if ((other->role == c->role && strcmp(other->target, c->target) == 0) ||
            (c->trait && other->trait == c->trait && !adds_and_spends(c, other) &&
             !adds_and_spends(other, c)))
            config_fail(n, CODED(mapping_target_twice,
                                 "an earlier column goes to the same place; skip one of them"));
    }
}

/* --- the sections ---
 *
 * A stop prints lines to append to the mapping. So a section may come again, and its entries then
 * replace those of the same name. */

struct listing {
    struct column_map *map;
    struct config_node *nodes;            /* of each column, for errors */
    const struct column_aliases *aliases; /* NULL: the file is no query's */
};

/* NULL: there is none. */
static struct column *find_named(const struct column_map *m, const char *name, bool is_constant)
{
    for (struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if ((c->constant != NULL) == is_constant && strcmp(c->name, name) == 0)
            return c;
    }
    return NULL;
}

/* `c`: the column to replace, or NULL. */
static struct column *put_column(struct listing *l, struct column *c, const char *name,
                                 struct config_node at)
{
    c = c ? c : &l->map->columns[l->map->n_columns++];
    l->nodes[c - l->map->columns] = at;
    *c = (struct column){.name = name, .target = ""};
    c->is_of_items =
        l->map->items.match.n && strncmp(name, COLUMN_ITEMS, strlen(COLUMN_ITEMS)) == 0;
    return c;
}

static bool read_plain(struct listing *l, struct config_node key, struct config_node role)
{
    const char *name = config_text(key, COLUMN_NAME_MAX);
    return read_role(role, l->aliases, put_column(l, find_named(l->map, name, false), name, role));
}

static bool read_item(struct listing *l, struct config_node key, struct config_node role)
{
    const char *own = config_text(key, COLUMN_NAME_MAX - strlen(COLUMN_ITEMS));
    size_t size = sizeof COLUMN_ITEMS + strlen(own);
    char *name = config_doc_alloc(key.doc, size, 1);
    if (!name)
        return false;
    (void)snprintf(name, size, COLUMN_ITEMS "%s", own);
    struct column *c = put_column(l, find_named(l->map, name, false), name, role);
    return read_role(role, l->aliases, c);
}

static bool read_dated_part(struct config_node n, struct column *c)
{
    c->is_by_minute = config_exists(config_get(n, "minute"));
    const struct config_node named = config_get(n, c->is_by_minute ? "minute" : "day");
    if (!config_exists(named))
        return true;
    const char *name = config_text(named, COLUMN_NAME_MAX);
    for (size_t k = 0; k < c->n_parts; k++)
        c->dated_part = strcmp(c->parts[k], name) == 0 ? (uint8_t)(k + 1) : c->dated_part;
    if (c->dated_part && !(c->is_by_minute && config_exists(config_get(n, "day"))))
        return true;
    config_fail(named, CODED(mapping_dated_part,
                             "expected one of the columns in 'of', as either 'day' or 'minute'"));
    return false;
}

static bool read_joined(struct listing *l, struct config_node key, struct config_node n)
{
    static const struct config_key KEYS[] = {
        {"of", true}, {"as", true}, {"day", false}, {"minute", false}};
    struct config_node of = config_get(n, "of"), as = config_get(n, "as");
    if (!config_map(n, KEYS, 4) || !config_list(of, "column", 1, COLUMN_PARTS_MAX) ||
        !config_exists(as))
        return false;
    const char *name = config_text(key, COLUMN_NAME_MAX);
    struct column *c = find_named(l->map, name, false);
    if (c && !column_is_made(c)) {
        config_fail(key, CODED(mapping_joined_name,
                               "'columns' has this name too; give the joined column another"));
        return false;
    }
    c = put_column(l, c, name, as);
    c->parts = config_doc_alloc(n.doc, config_count(of), sizeof *c->parts);
    for (; c->parts && c->n_parts < config_count(of); c->n_parts++)
        c->parts[c->n_parts] = config_text(config_item(of, c->n_parts), COLUMN_NAME_MAX);
    return read_dated_part(n, c) && read_role(as, l->aliases, c);
}

static bool read_constant(struct listing *l, struct config_node role, struct config_node text)
{
    const char *name = config_text(role, COLUMN_NAME_MAX);
    struct column *c = put_column(l, find_named(l->map, name, true), name, role);
    c->constant = config_text(text, COLUMN_NAME_MAX);
    return read_role(role, l->aliases, c);
}

static bool read_values(struct listing *l, struct config_node key, struct config_node n)
{
    const char *name = config_text(key, COLUMN_NAME_MAX);
    struct column *c = find_named(l->map, name, false);
    bool is_known = c || !l->aliases;
    for (size_t i = 0; !is_known && i < l->aliases->n; i++)
        is_known = strcasecmp(l->aliases->names[i], name) == 0;
    if (!is_known) {
        config_fail(key, CODED(query_values_unknown,
                               "the query has no such column; write its whole alias, such as "
                               "'trait gender'"));
        return false;
    }
    column_values_read(n, c ? c : put_column(l, NULL, name, key));
    return true;
}

static bool read_format(struct listing *l, struct config_node key, struct config_node n)
{
    struct column *c = find_named(l->map, config_text(key, COLUMN_NAME_MAX), false);
    if (!c || column_is_made(c)) {
        config_fail(key,
                    CODED(mapping_unknown_column,
                          "'columns' does not have this name; correct it, or remove the entry"));
        return false;
    }
    c->format = config_choice(n, FORMATS, 2, 0) == 0 ? COLUMN_FORMAT_PLAIN : COLUMN_FORMAT_SHOWN;
    return true;
}

static bool read_accepted(struct listing *l, struct config_node key, struct config_node n)
{
    static const char *const WORDS[] = {"no", "yes", "false", "true"}; /* quoted or not */
    struct column_map *m = l->map;
    const char *stop = config_text(key, (size_t)2 * COLUMN_NAME_MAX);
    for (size_t i = m->n_accepted; i-- > 0;) {
        if (strcmp(m->accepted[i], stop) == 0)
            m->accepted[i] = m->accepted[--m->n_accepted];
    }
    if (config_choice(n, WORDS, 4, 0) % 2)
        m->accepted[m->n_accepted++] = stop;
    return true;
}

static const struct section {
    const char *key, *entry;
    bool (*read)(struct listing *l, struct config_node key, struct config_node value);
} SECTIONS[] = {{"columns", "column", read_plain},    {"joined", "column", read_joined},
                {"constants", "role", read_constant}, {"values", "column", read_values},
                {"accept", "stop", read_accepted},    {"formats", "column", read_format}};
enum { N_SECTIONS = sizeof SECTIONS / sizeof *SECTIONS };

/* The entries of all sections; 0: one is wrong. */
static size_t count_entries(struct config_node root)
{
    size_t all = 0;
    for (const struct section *s = SECTIONS; s < SECTIONS + N_SECTIONS; s++) {
        struct config_node n;
        size_t entries = 0;
        for (size_t at = 0; config_exists(n = config_get_next(root, s->key, &at));) {
            if (!config_free_map(n, s->entry, s == SECTIONS, COLUMNS_MAX))
                return 0;
            entries += config_count(n);
            if (entries > (size_t)2 * COLUMNS_MAX) {
                config_fail(n,
                            CODED(mapping_too_many_entries,
                                  "'%s' has more than %d entries in all; remove some"),
                            s->key, 2 * COLUMNS_MAX);
                return 0;
            }
        }
        all += entries;
    }
    return all;
}

static bool read_section(struct config_node root, const struct section *s, struct listing *l)
{
    struct config_node n;
    for (size_t at = 0; config_exists(n = config_get_next(root, s->key, &at));) {
        for (size_t i = 0; i < config_count(n); i++) {
            if (!s->read(l, config_pair_key(n, i), config_pair_value(n, i)))
                return false;
        }
    }
    return true;
}

/* A column that only `values` names keeps its readings, unless its alias is a role. */
static bool read_aliases(struct config_node root, struct listing *l)
{
    struct config_node at = config_get(root, "query");
    for (size_t i = 0; i < l->aliases->n; i++) {
        const char *alias = l->aliases->names[i];
        char *name = config_doc_alloc(root.doc, strlen(alias) + 1, 1);
        if (!name || !column_query_is_role(l->map, alias))
            continue;
        memcpy(name, alias, strlen(alias) + 1);
        struct column *c = put_column(l, NULL, name, at);
        if (parse_role(name, true, c))
            continue;
        c->target = "";
        if (!column_query_has_values(root, name))
            config_fail(at,
                        CODED(query_unknown_alias,
                              "the column '%.60s' has no role; remove it, or give it an alias such "
                              "as AS \"field amount\", \"id member\", \"trait city\" or \"closed\" "
                              "(docs/reference/csv-mapping.md)"),
                        name);
    }
    return config_doc_ok(root.doc);
}

static void read_sections(struct config_node root, const struct column_aliases *aliases,
                          struct column_map *m)
{
    size_t room = count_entries(root) + (aliases ? aliases->n : 0);
    if (room == 0 || (aliases && !config_doc_ok(root.doc)))
        return;
    struct config_node items = config_get(config_get(root, "items"), "columns");
    size_t n_items = config_free_map(items, "column", 1, COLUMNS_MAX) ? config_count(items) : 0;
    room += n_items;
    struct listing l = {m, config_doc_alloc(root.doc, room, sizeof *l.nodes), aliases};
    m->columns = config_doc_alloc(root.doc, room, sizeof *m->columns);
    m->accepted = config_doc_alloc(root.doc, room, sizeof *m->accepted);
    if (!l.nodes || !m->columns || !m->accepted)
        return;
    for (size_t i = 0; i < n_items; i++) {
        if (!read_item(&l, config_pair_key(items, i), config_pair_value(items, i)))
            return;
    }
    for (const struct section *s = SECTIONS; s < SECTIONS + N_SECTIONS; s++) {
        if ((aliases && s->read == read_values && !read_aliases(root, &l)) ||
            !read_section(root, s, &l))
            return;
    }
    m->implied_key = find_implied_key(m);
    for (size_t i = 0; i < m->n_columns; i++)
        check_column(l.nodes[i], m, &m->columns[i]);
    if (config_doc_ok(root.doc))
        column_tables_check_map(root, m);
    if (config_doc_ok(root.doc) && aliases)
        column_query_check_map(root, m);
    if (config_doc_ok(root.doc) && !m->into && !m->walk_ins && !column_map_find(m, COLUMN_ID))
        config_fail(
            config_get(root, aliases ? "query" : "columns"),
            CODED(mapping_no_identity, "no column is an identity; map one to 'id NAMESPACE'"));
}

/* --- the file --- */

static const char **read_column_names(struct config_node n, size_t *count)
{
    if (!config_list(n, "column", 1, COLUMNS_MAX))
        return NULL;
    const char **names = (const char **)config_doc_alloc(n.doc, config_count(n), sizeof *names);
    for (; names && *count < config_count(n); ++*count)
        names[*count] = config_text(config_item(n, *count), COLUMN_NAME_MAX);
    return names;
}

static void read_items(struct config_node n, struct column_items *items)
{
    static const struct config_key KEYS[] = {
        {"match", true}, {"columns", true}, {"table", false}, {"key", false}};
    items->table = "";
    if (!config_exists(n) || !config_map(n, KEYS, sizeof KEYS / sizeof *KEYS))
        return;
    column_options_read_match(config_get(n, "match"), &items->match);
    items->table = config_text(config_get(n, "table"), COLUMN_NAME_MAX);
    items->key = read_column_names(config_get(n, "key"), &items->n_key);
}

static struct notation read_notation(struct config_node root)
{
    static const char *const ORDERS[] = {"dmy", "mdy"}, *const MARKS[] = {".", ","};
    static const enum date_order ORDER_OF[] = {DATES_DMY, DATES_MDY, DATES_UNKNOWN};
    struct config_node serial = config_get(root, "serial_dates");
    struct notation n = {.dates = ORDER_OF[config_choice(config_get(root, "dates"), ORDERS, 2, 2)],
                         .decimal = ".,"[config_choice(config_get(root, "decimal"), MARKS, 2, 2)],
                         .serial_dates = (int)config_int(serial, 1900, 1904, 0)};
    if (n.serial_dates > 1900 && n.serial_dates < 1904)
        config_fail(serial, "expected 1900 or 1904");
    return n;
}

static void read_keeps(struct config_node n, struct column_map *m)
{
    static const char *const PARTS[] = {"spend", "lines"};
    if (!config_list(n, "part", 0, 2))
        return;
    for (size_t i = 0; i < config_count(n); i++)
        *(config_choice(config_item(n, i), PARTS, 2, 0) == 0 ? &m->keeps_spend : &m->keeps_lines) =
            true;
}

static void read_map(struct config_node root, const struct column_aliases *aliases,
                     struct column_map *m)
{
    static const struct config_key KEYS[] = {
        {"columns", true},       {"joined", false},       {"constants", false},
        {"values", false},       {"accept", false},       {"formats", false},
        {"scale", false},        {"translate", false},    {"event", false},
        {"source", false},       {"key", false},          {"dates", false},
        {"decimal", false},      {"serial_dates", false}, {"lists", false},
        {"verbatim", false},     {"currency", false},     {"tags_again", false},
        {"reconcile", false},    {"negative", false},     {"revive_erased", false},
        {"keep_deleted", false}, {"instants", false},     {"keeps", false},
        {"items", false},        {"hold", false},         {"timezone", false},
        {"current", false},      {"updates", false},      {"first_row", false},
        {"walk_ins", false},     {"row_id", false},       {"refunds", false},
        {"message_ids", false},  {"seconds", false},      {"types", false}};
    static const struct config_key INTO_KEYS[] = {
        {"columns", true},   {"joined", false},   {"constants", false},    {"values", false},
        {"formats", false},  {"scale", false},    {"into", true},          {"deletes", false},
        {"dates", false},    {"decimal", false},  {"serial_dates", false}, {"lists", false},
        {"verbatim", false}, {"instants", false}, {"timezone", false},     {"types", false}};
    /* The sections may come again, and so may `scale` and `translate`. */
    bool has_good_keys =
        aliases ? column_query_check_keys(root)
        : config_exists(config_get(root, "into"))
            ? config_map_repeating(root, INTO_KEYS, sizeof INTO_KEYS / sizeof *INTO_KEYS,
                                   N_SECTIONS)
            : config_map_repeating(root, KEYS, sizeof KEYS / sizeof *KEYS, N_SECTIONS + 2);
    if (!has_good_keys || !column_tables_read(root, m))
        return;
    struct config_node event = config_get(root, "event"), lists = config_get(root, "lists");
    m->event = schema_event_by_name(m->schema, bytes_of_str(config_name(event)));
    if (config_exists(event) && !m->event) {
        config_fail(event, CODED(mapping_unknown_event, "the schema has no such event"));
        return;
    }
    m->source = config_text(config_get(root, "source"), SOURCE_MAX_LEN);
    m->currency = config_text(config_get(root, "currency"), CURRENCY_LEN);
    if (m->currency[0] && !m->schema->currency)
        config_fail(config_get(root, "currency"),
                    CODED(mapping_no_currency, "the schema names no currency; add it there"));
    m->lists = config_exists(lists) ? config_text_or_empty(lists, 16) : ";";
    m->is_verbatim = config_bool(config_get(root, "verbatim"), false);
    m->tags_again = config_bool(config_get(root, "tags_again"), false);
    m->revives_erased = config_bool(config_get(root, "revive_erased"), false);
    m->is_of_query = aliases != NULL;
    m->awaits_end = config_bool(config_get(root, "reconcile"), false);
    if (!config_bool(config_get(root, "reconcile"), true))
        config_fail(config_get(root, "reconcile"),
                    CODED(mapping_always_checked,
                          "every file is checked; remove this key, and answer the stops"));
    static const char *const NEGATIVE[] = {"stands", "leave_out"};
    m->leaves_out_negative = config_choice(config_get(root, "negative"), NEGATIVE, 2, 0) == 1;
    m->notation = read_notation(root);
    m->keeps_deleted = config_bool(config_get(root, "keep_deleted"), false);
    m->instants = read_column_names(config_get(root, "instants"), &m->n_instants);
    m->key = read_column_names(config_get(root, "key"), &m->n_key);
    read_keeps(config_get(root, "keeps"), m);
    m->hold = config_name(config_get(root, "hold"));
    m->row_id = read_column_names(config_get(root, "row_id"), &m->n_row_id);
    read_items(config_get(root, "items"), &m->items);
    read_sections(root, aliases, m);
    column_options_read(root, m);
    column_lines_read_first_row(config_get(root, "first_row"), m);
}

/* Any text is a tag or a source, so nothing else would show the slip. */
static void warn_of_name(struct column_map *m, const char *path, const char *what, const char *name)
{
    struct bytes text = bytes_of_str(name);
    for (size_t at = 0; at < text.len && !m->warning; at += character_at(text, at).len) {
        const char *meant = character_meant(character_at(text, at).code);
        struct error *warning = meant && (isalnum((uint8_t)meant[0]) || strchr(",;\"", meant[0]))
                                    ? arena_alloc(&m->arena, sizeof *warning)
                                    : NULL;
        if (!warning)
            continue;
        (void)error_set(warning, ERR_CONFIG,
                        "%s: '%s' is one %s, with the character '%.*s' (U+%04X)", path, name, what,
                        (int)character_at(text, at).len, name + at, character_at(text, at).code);
        m->warning = warning->msg;
    }
}

static void warn_of_names(struct column_map *m, const char *path)
{
    warn_of_name(m, path, "source", m->source);
    for (size_t i = 0; i < m->n_columns; i++) {
        if (m->columns[i].role == COLUMN_TAG)
            warn_of_name(m, path, "tag", m->columns[i].target);
    }
}

static enum error_code parse(const char *path, struct bytes text, const struct schema *schema,
                             const struct column_aliases *aliases, struct column_map *out,
                             struct error *err)
{
    struct config_doc *doc;
    *out = (struct column_map){.schema = schema};
    enum error_code rc = config_doc_open(path, text, &out->arena, &doc, err);
    if (rc != ERR_OK)
        return rc;
    read_map(config_doc_root(doc), aliases, out);
    out->warning = config_doc_warning(doc);
    rc = config_doc_result(doc, err);
    if (rc == ERR_OK)
        warn_of_names(out, path);
    config_doc_close(doc);
    return rc;
}

enum error_code column_map_parse(const char *path, struct bytes text, const struct schema *schema,
                                 struct column_map *out, struct error *err)
{
    return parse(path, text, schema, NULL, out, err);
}

enum error_code column_map_parse_query(const char *path, struct bytes text,
                                       const struct schema *schema, const char *const *aliases,
                                       size_t n_aliases, struct column_map *out, struct error *err)
{
    return parse(path, text, schema, &(struct column_aliases){aliases, n_aliases}, out, err);
}

void column_map_close(struct column_map *m)
{
    arena_close(&m->arena);
    *m = (struct column_map){0};
}
