#include "config_internal.h"
#include "config_search.h"

#include <stdio.h>
#include <string.h>

enum { KEEP_DAYS_MAX = 3660, HISTORY_DAYS_MAX = 36600, METRIC_MAX = NAME_MAX_LEN + 8 };

/* @keys events.NAME: See [orders](docs/reference/orders.md) for events with a `key`.
 * @key fields: Up to {EVENT_FIELDS_MAX} fields of type `number`, `money` or `enum`, and
 * {EVENT_TEXTS_MAX} of type `text`. Texts need a history, and segments cannot use them.
 * @key metrics: A list of `count` and `sum(FIELD)`. They are kept for each day.
 * @key keep_days: The longest window. Older days are deleted, usually within nine days. Totals, the
 * first and last time, and the last fields stay.
 * @key key: The `text` field that identifies a record, or a list of up to four fields.
 * @key key_default: Default values for the parts of a key before its last.
 * @key history_days (`keep_days` with a `key`, else none): Each event is kept whole for 1 to
 * {HISTORY_DAYS_MAX} days. With a `key`, it is at least `keep_days`.
 * @key lines: The fields of a line, written like `fields`.
 * @key charges: Fields within `amount` that are not goods, such as `[shipping, tax]`. They are
 * money, also if their type is `number`.
 * @key earn: Up to {EARN_RULES_MAX} rules that give points.
 * @key search (true for `order`, else false): If true, people can be found by the `key`.
 * @key passive: Sent by One-ID, the event does not keep a person whom the undo of an import would
 * remove. Use it for delivery reports.
 * @key spread (`paid` for `order`, else none): Names a new field of lines, such as `paid`: their
 * share of the order's `amount`.
 * @key carry (the `shop`, `channel` and `guide` of `order`, else none): A list of enum fields that
 * lines, refunds, voids and entries also get.
 * @key inherit: Fills a record's missing enum fields with its buyer's traits.
 * @key rated: The day from which records are rated by the person's history. Without it, all are.
 * @key entries (true for `order`, else false): Adds the event `NAME.entry`, in which a refund is
 * booked on its own day. */
static const struct config_key EVENT_KEYS[] = {
    {"fields", false},       {"metrics", true},  {"keep_days", true},    {"key", false},
    {"history_days", false}, {"lines", false},   {"key_default", false}, {"charges", false},
    {"earn", false},         {"search", false},  {"passive", false},     {"spread", false},
    {"carry", false},        {"entries", false}, {"inherit", false},     {"rated", false}};
enum { N_EVENT_KEYS = sizeof EVENT_KEYS / sizeof *EVENT_KEYS };

struct events_reading {
    struct schema *schema;
    struct config_names events, fields;
};

static void read_field(struct events_reading *r, struct config_node key, struct config_node type,
                       struct schema_event *e)
{
    enum { MONEY = FIELD_TEXT + 1 };
    static const char *const WORDS[] = {
        [FIELD_NUMBER] = "number", [FIELD_ENUM] = "enum", [FIELD_TEXT] = "text", [MONEY] = "money"};
    size_t word = config_choice(type, WORDS, MONEY + 1, FIELD_ENUM);
    struct schema_field f = {.name = config_name(key),
                             .type = word == MONEY ? FIELD_NUMBER : (enum field_type)word};
    f.is_money = word == MONEY || (word == FIELD_NUMBER && strcmp(f.name, "amount") == 0);
    /* A field of the same name in another event is another field with the same id. */
    f.id = config_names_add(&r->fields, key, f.name, true);
    r->schema->has_records = r->schema->has_records || word >= FIELD_TEXT;
    if (f.type == FIELD_TEXT && e->n_texts < EVENT_TEXTS_MAX)
        e->texts[e->n_texts++] = f;
    else if (f.type != FIELD_TEXT && e->n_fields < EVENT_FIELDS_MAX)
        e->fields[e->n_fields++] = f;
    else
        config_fail(key,
                    CODED(too_many_event_fields,
                          "expected at most %d fields that are numbers or enums, and %d texts"),
                    EVENT_FIELDS_MAX, EVENT_TEXTS_MAX);
}

static void read_fields(struct events_reading *r, struct config_node n, size_t least,
                        struct schema_event *e)
{
    if (!config_free_map(n, "field", least, EVENT_FIELDS_MAX + EVENT_TEXTS_MAX))
        return;
    for (size_t i = 0; i < config_count(n); i++)
        read_field(r, config_pair_key(n, i), config_pair_value(n, i), e);
}

/* The field that "sum(field)" names, NULL when the text has another form or names none. */
static struct schema_field *summed_field(struct schema_event *e, const char *metric)
{
    size_t len = strlen(metric);
    if (len < 6 || strncmp(metric, "sum(", 4) != 0 || metric[len - 1] != ')')
        return NULL;
    struct bytes name = bytes_of(metric + 4, len - 5);
    for (size_t i = 0; i < e->n_fields; i++) {
        if (bytes_equal(bytes_of_str(e->fields[i].name), name))
            return &e->fields[i];
    }
    return NULL;
}

static void read_metric(struct config_node n, struct schema_event *e)
{
    char shown[CONFIG_SHOW_MAX];
    const char *metric = config_text(n, METRIC_MAX);
    bool is_count = strcmp(metric, "count") == 0;
    struct schema_field *f = summed_field(e, metric);
    if (!config_doc_ok(n.doc))
        return;
    if (!is_count && (!f || f->type != FIELD_NUMBER))
        config_fail(
            n,
            CODED_AROUND(
                bad_metric, (1),
                "expected count, or sum(field) with a number field of this event; found %s"),
            config_show(n, shown));
    else if (is_count ? e->counted : f->summed)
        config_fail(n, CODED(schema_metric_twice, "expected each metric once, %s is there twice"),
                    config_show(n, shown));
    else if (is_count)
        e->counted = true;
    else
        f->summed = true;
}

/* A message has these beside its fields. */
static void refuse_reserved(struct config_node fields, const char *const *names, const char *why)
{
    for (; *names; names++) {
        if (config_exists(config_get(fields, *names)))
            config_fail(config_get(fields, *names), "expected no field '%s' in an event with %s",
                        *names, why);
    }
}

static struct schema_key_scope *scope_named(struct schema_event *e, const char *name)
{
    for (size_t i = 0; i < e->n_scopes; i++) {
        if (strcmp(e->scopes[i].field->name, name) == 0)
            return &e->scopes[i];
    }
    return NULL;
}

/* Reads all parts of the key but the last, and returns that. */
static struct config_node read_scopes(struct config_node key, struct schema_event *e)
{
    if (!config_list(key, "field", 1, RECORD_KEY_PARTS_MAX))
        return key;
    struct config_node last = config_item(key, config_count(key) - 1);
    for (size_t i = 0; i + 1 < config_count(key); i++) {
        struct config_node part = config_item(key, i);
        const char *name = config_name(part);
        const struct schema_field *f = schema_any_field_by_name(e, bytes_of_str(name));
        if (scope_named(e, name) || strcmp(name, config_name(last)) == 0)
            config_fail(part, CODED(schema_key_part_twice, "expected '%s' once in the key"), name);
        else if (f && f->type != FIELD_NUMBER)
            e->scopes[e->n_scopes++].field = f;
        else if (config_doc_ok(key.doc))
            config_fail(
                part,
                CODED(schema_needs_enum_or_text,
                      "expected a field of type enum or text: add '%s: enum' to the fields"),
                name);
    }
    return last;
}

static void read_key_defaults(struct config_node n, struct schema_event *e)
{
    if (!config_free_map(n, "field", 1, RECORD_KEY_PARTS_MAX - 1))
        return;
    for (size_t i = 0; i < config_count(n) && config_doc_ok(n.doc); i++) {
        struct config_node name = config_pair_key(n, i), value = config_pair_value(n, i);
        struct schema_key_scope *scope = scope_named(e, config_name(name));
        struct bytes fallback = schema_trimmed(bytes_of_str(config_text(value, RECORD_KEY_MAX)));
        if (!scope)
            config_fail(name,
                        CODED(schema_needs_key_part,
                              "expected a part of the key before its last, such as shop in 'key: "
                              "[shop, order_no]'"));
        else if (fallback.len == 0)
            config_fail(value, CODED(schema_blank_value, "expected a value that is not blank"));
        else
            scope->fallback = fallback;
    }
}

static void read_key(struct events_reading *r, struct config_node n, struct schema_event *e)
{
    static const char *const RESERVED[] = {"updated", "void", "refund", "original", NULL};
    struct config_node key = config_get(n, "key");
    if (config_is_list(key)) {
        schema_needs(r->schema, RULES_PROGRAMME);
        key = read_scopes(key, e);
    }
    const char *name = config_name(key);
    const struct schema_field *f = schema_any_field_by_name(e, bytes_of_str(name));
    refuse_reserved(config_get(n, "fields"), RESERVED, CODED(word_a_key, "a key"));
    if (f && f->type == FIELD_TEXT)
        e->key = f->id;
    else if (config_doc_ok(n.doc))
        config_fail(key,
                    CODED(schema_needs_text_field,
                          "expected a field of type text: add '%s: text' to the fields"),
                    name);
}

static void read_history(struct events_reading *r, struct config_node n, struct schema_event *e)
{
    struct config_node days = config_get(n, "history_days");
    if (config_exists(config_get(n, "key")))
        read_key(r, n, e);
    read_key_defaults(config_get(n, "key_default"), e);
    e->history_days = (uint32_t)config_int(days, 1, HISTORY_DAYS_MAX, e->key ? e->keep_days : 0);
    if (e->key && e->history_days < e->keep_days && config_doc_ok(n.doc))
        config_fail(days,
                    CODED(schema_history_too_short,
                          "expected at least keep_days, %u: an event with a key is counted from "
                          "its history"),
                    e->keep_days);
    r->schema->has_records = r->schema->has_records || e->history_days > 0;
}

static void read_charges(struct events_reading *r, struct config_node n, struct schema_event *e)
{
    const struct schema_field *amount = schema_field_by_name(e, bytes_of_str("amount"));
    if (!config_list(n, "field", 0, EVENT_FIELDS_MAX - 1) || !config_doc_ok(n.doc))
        return;
    schema_needs(r->schema, RULES_PROGRAMME);
    if (!amount || !amount->is_money)
        config_fail(n, CODED(schema_charges_need_amount,
                             "expected the field 'amount: money' too: charges are a part of it"));
    for (size_t i = 0; i < config_count(n); i++) {
        struct config_node item = config_item(n, i);
        const char *name = config_name(item);
        const struct schema_field *f = schema_field_by_name(e, bytes_of_str(name));
        if (f && f->type == FIELD_NUMBER && !f->is_money) { /* as a part of `amount`, it is money */
            schema_needs(r->schema, RULES_ONE_MODEL);
            e->fields[f - e->fields].is_money = true;
        }
        if (!f || !f->is_money)
            config_fail(item,
                        CODED(schema_needs_money_field,
                              "expected a field of type money: add '%s: money' to the fields"),
                        name);
        else if (f == amount || f->is_charge)
            config_fail(item, CODED(schema_charge_twice,
                                    "expected each charge once, and not 'amount' itself"));
        else
            e->has_charges = e->fields[f - e->fields].is_charge = true;
    }
}

static const char *name_of_lines(struct config_node key, const char *parent)
{
    size_t size = strlen(parent) + sizeof LINE_SUFFIX;
    char *name = config_doc_alloc(key.doc, size, 1);
    if (size > NAME_MAX_LEN + 1)
        config_fail(key,
                    CODED(schema_event_name_too_long,
                          "expected a name of at most %zu bytes for an event with lines"),
                    NAME_MAX_LEN - strlen(LINE_SUFFIX));
    if (!name)
        return "";
    (void)snprintf(name, size, "%s%s", parent, LINE_SUFFIX);
    return name;
}

/* Lines are counted, and all their numbers are summed. */
static void read_lines(struct events_reading *r, struct config_node key, struct config_node n,
                       struct schema_event *parent)
{
    static const char *const RESERVED[] = {"lines", NULL};
    struct schema_event *e = &r->schema->events[r->schema->n_events++];
    *e = (struct schema_event){.name = name_of_lines(key, parent->name),
                               .counted = true,
                               .keep_days = parent->keep_days,
                               .history_days = parent->history_days,
                               .parent = parent->id};
    parent->lines = e->id = config_names_add(&r->events, key, e->name, false);
    refuse_reserved(config_get(n, "fields"), RESERVED, "lines");
    read_fields(r, config_get(n, "lines"), 1, e);
    for (size_t i = 0; i < e->n_fields; i++)
        e->fields[i].summed = e->fields[i].type == FIELD_NUMBER;
    r->schema->has_records = true;
}

static void read_event(struct events_reading *r, struct config_node key, struct config_node n)
{
    struct schema_event *e = &r->schema->events[r->schema->n_events++];
    struct config_node metrics = config_get(n, "metrics");
    config_map(n, EVENT_KEYS, N_EVENT_KEYS);
    *e = (struct schema_event){
        .name = config_name(key),
        .keep_days = (uint32_t)config_int(config_get(n, "keep_days"), 1, KEEP_DAYS_MAX, 1),
    };
    e->id = config_names_add(&r->events, key, e->name, false);
    read_fields(r, config_get(n, "fields"), 0, e);
    if (config_list(metrics, "metric", 1, EVENT_FIELDS_MAX + 1)) {
        for (size_t i = 0; i < config_count(metrics); i++)
            read_metric(config_item(metrics, i), e);
    }
    read_history(r, n, e);
    e->is_searched = config_read_search(n, NAME_EVENT, e->key != 0, r->schema);
    e->is_passive = config_bool(config_get(n, "passive"), false);
    if (config_exists(config_get(n, "passive")))
        schema_needs(r->schema, RULES_WITHDRAWALS);
    read_charges(r, config_get(n, "charges"), e);
    config_read_inherit(config_get(n, "inherit"), r->schema, e);
    if (config_exists(config_get(n, "lines")))
        read_lines(r, key, n, e);
    bool has_texts = e->n_texts > 0 || (e->lines && e[1].n_texts > 0);
    if (has_texts && e->history_days == 0 && config_doc_ok(n.doc))
        config_fail(key,
                    CODED(schema_texts_need_history,
                          "expected history_days in '%s': only the history keeps texts"),
                    e->name);
}

/* Nobody declares a reversal, so it must never make a stored schema invalid. It counts towards no
 * limit, and is left out if its name is too long or its id is taken. */
static void add_reversal(struct config_doc *d, struct schema *s, const struct schema_event *parent,
                         enum reversal kind)
{
    const struct schema_field *amount = schema_field_by_name(parent, bytes_of_str("amount"));
    const char *suffix = schema_reversal_suffix(kind);
    char *name = config_doc_alloc(d, NAME_MAX_LEN + 1, 1);
    name_id id = schema_reversal_id(parent->id, kind);
    if (!name || snprintf(name, NAME_MAX_LEN + 1, "%s%s", parent->name, suffix) > NAME_MAX_LEN ||
        schema_event_by_id(s, id))
        return;
    struct schema_event *e = &s->events[s->n_events++];
    *e = (struct schema_event){.name = name,
                               .id = id,
                               .counted = true,
                               .keep_days = parent->keep_days,
                               .history_days = parent->history_days,
                               .parent = parent->id,
                               .reversal = kind,
                               .has_only_rows = kind == REVERSAL_ENTRY};
    if (amount && amount->is_money) {
        e->fields[e->n_fields++] = *amount;
        e->fields[0].summed = true;
    }
}

void config_read_events(struct config_node n, struct cluster_config *c)
{
    struct schema *s = &c->schema;
    if (!config_free_map(n, "event", 0, CONFIG_EVENTS_MAX))
        return;
    size_t most = config_count(n), n_keyed = 0;
    for (size_t i = 0; i < config_count(n); i++) {
        most += config_exists(config_get(config_pair_value(n, i), "lines"));
        n_keyed += config_exists(config_get(config_pair_value(n, i), "key"));
    }
    if (most > CONFIG_EVENTS_MAX)
        config_fail(n,
                    CODED(too_many_schema_events,
                          "expected at most %d events; one with lines counts twice"),
                    CONFIG_EVENTS_MAX);
    s->events =
        config_doc_alloc(n.doc, most + 3 * n_keyed + BUILT_IN_EVENTS_MAX, sizeof *s->events);
    struct events_reading r = {
        s, config_names_of(n.doc, NAME_EVENT, most),
        config_names_of(n.doc, NAME_FIELD, most * (EVENT_FIELDS_MAX + EVENT_TEXTS_MAX))};
    for (size_t i = 0; s->events && i < config_count(n); i++)
        read_event(&r, config_pair_key(n, i), config_pair_value(n, i));
    for (size_t i = 0; s->events && i < most; i++) {
        if (!s->events[i].key)
            continue;
        add_reversal(n.doc, s, &s->events[i], REVERSAL_REFUND);
        add_reversal(n.doc, s, &s->events[i], REVERSAL_VOID);
    }
    for (size_t i = 0, k = 0; s->events && i < most && config_doc_ok(n.doc); i++) {
        struct schema_event *e = &s->events[i];
        if (e->parent)
            continue;
        struct config_node own = config_pair_value(n, k++);
        if (config_bool(config_get(own, "entries"), false) && e->key)
            add_reversal(n.doc, s, e, REVERSAL_ENTRY);
        config_read_paid(own, &r.fields, s, e);
    }
    for (size_t i = 0; s->events && i < s->n_events; i++) {
        if (schema_n_indexed(&s->events[i]) > EVENT_FIELDS_FORMER_MAX)
            schema_needs(s, RULES_TABLES);
    }
}
