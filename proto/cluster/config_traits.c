#include "config_internal.h"
#include "config_search.h"

#include <base/coded.h>

#include <string.h>

/* @keys traits[]: See [the schema](docs/reference/schema.md) and
 * [points](docs/reference/points.md).
 * @key name: Any name but a keyword of the segment language.
 * @key type: `enum`, `string`, `date`, `number`, `counter` or `set`.
 * @key merge (`latest`; `sum` for a counter, `union` for a set): Chooses among several values:
 * `latest`, `first` or `source_priority`; for dates and numbers also `min` or `max`; for numbers
 * also `sum`.
 * @key sources: Up to {CONFIG_SOURCES_MAX} sources for `source_priority`, best first. Others rank
 * after them.
 * @key search (false): If true, people can be found by this string.
 * @key birthday (true for `birth`, else false): If true, a date also takes lunar birthdays and
 * those without a year.
 * @key min: Only 0. A counter then refuses a negative amount that exceeds the balance.
 * @key expires (never): The expiry of a counter's points.
 * @key ledger (true for counters other than coupons): Only true. The counter's changes are kept for
 * statements.
 * @key pending_from (event): With `earned`, `pending_days` count from the first version of an order
 * that earns.
 * @key pending_days (0): New points cannot be spent for 0 to {PENDING_DAYS_MAX} days. It must be
 * less than 28 for each month of `expires`, or less than its `days`.
 * @key coupon: A [model of release 0.5](docs/releases/models-of-0.5.md#coupons-on-counters), which
 * cannot be added. */
static const struct config_key TRAIT_KEYS[] = {
    {"name", true},      {"type", true},     {"merge", false},        {"sources", false},
    {"min", false},      {"expires", false}, {"ledger", false},       {"pending_days", false},
    {"birthday", false}, {"search", false},  {"pending_from", false}, {"coupon", false}};
enum { N_TRAIT_KEYS = sizeof TRAIT_KEYS / sizeof *TRAIT_KEYS };

static const char *const TYPE_WORDS[] = {
    [TRAIT_ENUM] = "enum",     [TRAIT_STRING] = "string",   [TRAIT_DATE] = "date",
    [TRAIT_NUMBER] = "number", [TRAIT_COUNTER] = "counter", [TRAIT_SET] = "set",
};
enum { N_TYPES = sizeof TYPE_WORDS / sizeof *TYPE_WORDS };

static const char *const MERGE_WORDS[] = {
    [MERGE_LATEST] = "latest",
    [MERGE_FIRST] = "first",
    [MERGE_MIN] = "min",
    [MERGE_MAX] = "max",
    [MERGE_SUM] = "sum",
    [MERGE_UNION] = "union",
    [MERGE_SOURCE_PRIORITY] = "source_priority",
};
enum { N_MERGES = sizeof MERGE_WORDS / sizeof *MERGE_WORDS };

/* The merge policies of each type: those allowed, their text for messages, and the default. */
struct type_rule {
    unsigned allowed; /* bit per enum trait_merge */
    const char *list;
    enum trait_merge fallback;
};

#define BIT(m) (1U << (m))
static const struct type_rule RULES[] = {
    [TRAIT_ENUM] = {BIT(MERGE_LATEST) | BIT(MERGE_FIRST) | BIT(MERGE_SOURCE_PRIORITY),
                    "latest, first or source_priority", MERGE_LATEST},
    [TRAIT_STRING] = {BIT(MERGE_LATEST) | BIT(MERGE_FIRST) | BIT(MERGE_SOURCE_PRIORITY),
                      "latest, first or source_priority", MERGE_LATEST},
    [TRAIT_DATE] = {BIT(MERGE_LATEST) | BIT(MERGE_FIRST) | BIT(MERGE_MIN) | BIT(MERGE_MAX) |
                        BIT(MERGE_SOURCE_PRIORITY),
                    "latest, first, min, max or source_priority", MERGE_LATEST},
    [TRAIT_NUMBER] = {BIT(MERGE_LATEST) | BIT(MERGE_FIRST) | BIT(MERGE_MIN) | BIT(MERGE_MAX) |
                          BIT(MERGE_SUM) | BIT(MERGE_SOURCE_PRIORITY),
                      "latest, first, min, max, sum or source_priority", MERGE_LATEST},
    [TRAIT_COUNTER] = {BIT(MERGE_SUM), "sum", MERGE_SUM},
    [TRAIT_SET] = {BIT(MERGE_UNION), "union", MERGE_UNION},
};
#undef BIT

/* Keywords of the segment language: a trait with such a name could not be queried. */
static bool is_segment_word(const char *name)
{
    static const char *const WORDS[] = {"and",  "or",      "not", "in",      "between", "exists",
                                        "tag",  "channel", "has", "segment", "count",   "sum",
                                        "last", "level",   "ago", "where",   "true",    "false"};
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        if (strcmp(name, WORDS[i]) == 0)
            return true;
    }
    return false;
}

/* A list of distinct sources; `*out` lives in the document. */
static void config_read_sources(struct config_node n, struct bytes **out, size_t *n_out)
{
    if (!config_list(n, "source", 1, CONFIG_SOURCES_MAX) ||
        !(*out = config_doc_alloc(n.doc, config_count(n), sizeof **out)))
        return;
    for (size_t i = 0; i < config_count(n); i++) {
        struct config_node item = config_item(n, i);
        struct bytes source = bytes_of_str(config_text(item, SOURCE_MAX_LEN));
        for (size_t j = 0; j < *n_out; j++) {
            if (source.len > 0 && bytes_equal(source, (*out)[j]))
                config_fail(item, CODED(schema_source_twice, "expected each source once"));
        }
        (*out)[(*n_out)++] = source;
    }
}

void config_read_own_message_ids(struct config_node n, struct cluster_config *c)
{
    config_read_sources(n, &c->schema.own_message_ids, &c->schema.n_own_message_ids);
}

/* Checks that type, merge and sources are compatible. */
static void check_merge(struct config_node n, const struct schema_trait *t)
{
    struct config_node sources = config_get(n, "sources");
    bool ranked = t->merge == MERGE_SOURCE_PRIORITY;
    if (!(RULES[t->type].allowed & 1U << t->merge))
        config_fail(config_get(n, "merge"),
                    "a trait of type %s cannot be merged by %s, expected %s", TYPE_WORDS[t->type],
                    MERGE_WORDS[t->merge], RULES[t->type].list);
    if (ranked && !config_exists(sources))
        config_fail(config_get(n, "merge"),
                    CODED(schema_needs_sources,
                          "expected the key 'sources' too: merge by source_priority ranks by it"));
    if (!ranked && config_exists(sources))
        config_fail(sources,
                    CODED(schema_sources_unused,
                          "expected no 'sources': only merge by source_priority uses them"));
}

static struct schema_expiry read_expiry(struct config_node n, struct schema *s)
{
    /* @keys traits[].expires
     * @key months (required without `days`): Points are valid this long from the event's `ts`.
     * @key at (`day`): They then last until the end of the `day`, `month_end` or `year_end`.
     * @key days: Replaces `months` and `at`: 1 to {EXPIRY_MONTHS_MAX} days, with the event's day.
     */
    static const struct config_key KEYS[] = {{"months", false}, {"at", false}, {"days", false}};
    static const char *const ENDS[] = {
        [EXPIRY_DAY] = "day", [EXPIRY_MONTH_END] = "month_end", [EXPIRY_YEAR_END] = "year_end"};
    struct schema_expiry e = {0};
    if (!config_map(n, KEYS, sizeof KEYS / sizeof *KEYS))
        return e;
    struct config_node days = config_get(n, "days");
    if (config_exists(days) && config_count(n) == 1) {
        s->has_loyalty = true;
        return (struct schema_expiry){(uint32_t)config_int(days, 1, EXPIRY_MONTHS_MAX, 1),
                                      EXPIRY_IN_DAYS};
    }
    if ((config_exists(days) || !config_exists(config_get(n, "months"))) && config_doc_ok(n.doc))
        config_fail(
            n, CODED(schema_expiry_unit, "expected the key 'months', or the key 'days' alone"));
    e.months = (uint32_t)config_int(config_get(n, "months"), 1, EXPIRY_MONTHS_MAX, 0);
    e.at = (enum expiry_at)config_choice(config_get(n, "at"), ENDS, sizeof ENDS / sizeof *ENDS,
                                         EXPIRY_DAY);
    return e;
}

static struct config_node counter_key(struct config_node n, const struct schema_trait *t,
                                      const char *key)
{
    struct config_node value = config_get(n, key);
    if (config_exists(value) && t->type != TRAIT_COUNTER && config_doc_ok(n.doc))
        config_fail(value,
                    CODED(schema_option_needs_counter, "expected no '%s': only a counter has it"),
                    key);
    return value;
}

static void read_counter(struct config_node n, struct schema_trait *t, struct schema *s)
{
    struct config_node min = counter_key(n, t, "min");
    if (config_int(min, INT32_MIN, INT32_MAX, 0) != 0)
        config_fail(min,
                    CODED(schema_minimum_not_zero, "expected 0: a balance has no other minimum"));
    t->has_min = config_exists(min);
    t->expires = read_expiry(counter_key(n, t, "expires"), s);
    t->has_ledger = config_bool(counter_key(n, t, "ledger"), false);
}

static void read_pending(struct config_node n, struct schema_trait *t, struct schema *s)
{
    enum { SHORTEST_MONTH = 28 };
    static const char *const STARTS[] = {"event", "earned"};
    struct config_node days = counter_key(n, t, "pending_days");
    struct config_node from = counter_key(n, t, "pending_from");
    t->waits_from_earned = config_choice(from, STARTS, 2, 0) == 1;
    if (config_exists(from))
        s->has_loyalty = true;
    if (config_exists(from) && !config_exists(days))
        config_fail(from, CODED(pending_from_needs_days, "expected 'pending_days' too"));
    if (!config_exists(days))
        return;
    schema_needs(s, RULES_PROGRAMME);
    t->pending_days = (uint32_t)config_int(days, 0, PENDING_DAYS_MAX, 0);
    s->has_pending = s->has_pending || t->pending_days > 0;
    uint32_t life = t->expires.months * (t->expires.at == EXPIRY_IN_DAYS ? 1 : SHORTEST_MONTH);
    if (life && t->pending_days >= life && config_doc_ok(n.doc))
        config_fail(days,
                    CODED(schema_pending_too_long,
                          "expected fewer than %u days: points could expire before they begin"),
                    life);
}

static void read_birthday(struct config_node n, struct schema_trait *t, struct schema *s)
{
    if (!config_exists(n))
        return;
    schema_needs(s, RULES_PROGRAMME);
    t->is_birthday = config_bool(n, false);
    if (t->type != TRAIT_DATE && config_doc_ok(n.doc))
        config_fail(
            n, CODED(schema_birthday_needs_date, "expected no 'birthday': only a date has it"));
    else if (t->is_birthday && (t->merge == MERGE_MIN || t->merge == MERGE_MAX))
        config_fail(n,
                    CODED(schema_birthday_merge,
                          "expected merge by latest, first or source_priority: lunar birthdays and "
                          "those without a year have no order"));
}

static struct schema_trait read_trait(struct config_node n, struct config_names *names,
                                      struct schema *s)
{
    struct config_node name = config_get(n, "name"), type = config_get(n, "type");
    config_map(n, TRAIT_KEYS, N_TRAIT_KEYS);
    struct schema_trait t = {
        .name = config_name(name),
        .type = (enum trait_type)config_choice(type, TYPE_WORDS, N_TYPES, TRAIT_STRING),
    };
    t.merge = (enum trait_merge)config_choice(config_get(n, "merge"), MERGE_WORDS, N_MERGES,
                                              RULES[t.type].fallback);
    t.id = config_names_add(names, name, t.name, false);
    if (is_segment_word(t.name))
        config_fail(name,
                    CODED(schema_name_is_keyword,
                          "expected another name: '%s' is a word of the segment language"),
                    t.name);
    config_read_sources(config_get(n, "sources"), &t.sources, &t.n_sources);
    read_counter(n, &t, s);
    read_pending(n, &t, s);
    read_birthday(config_get(n, "birthday"), &t, s);
    t.is_searched = config_read_search(n, NAME_TRAIT, t.type == TRAIT_STRING, s);
    if (config_doc_ok(n.doc))
        check_merge(n, &t);
    return t;
}

void config_read_traits(struct config_node n, struct cluster_config *c)
{
    struct schema *s = &c->schema;
    if (!config_list(n, "trait", 0, CONFIG_TRAITS_MAX) ||
        !(s->traits = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *s->traits)))
        return;
    struct config_names names = config_names_of(n.doc, NAME_TRAIT, config_count(n));
    for (size_t i = 0; i < config_count(n); i++)
        s->traits[s->n_traits++] = read_trait(config_item(n, i), &names, s);
}
