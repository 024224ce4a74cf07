#include "config_internal.h"

#include <base/coded.h>
#include <cluster/levels.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Levels are whole units of a decimal (base/decimal.h); this is safely inside its range. */
#define LEVEL_MAX INT64_C(9000000000000)

static const struct schema_trait *read_level_by(struct config_node n, const struct schema *s)
{
    const struct schema_trait *t = NULL;
    const char *name = config_name(n);
    for (size_t i = 0; i < s->n_traits; i++) {
        if (strcmp(s->traits[i].name, name) == 0)
            t = &s->traits[i];
    }
    if (config_doc_ok(n.doc) && (!t || (t->type != TRAIT_COUNTER && t->type != TRAIT_NUMBER)))
        config_fail(n,
                    CODED_AROUND(schema_needs_numeric_trait, (2),
                                 "expected a trait of type counter or number, '%s' is %s"),
                    name,
                    t ? CODED(word_of_another_type, "of another type")
                      : CODED(word_not_declared, "not declared"));
    return t;
}

static int compare_level(const void *a, const void *b)
{
    int64_t x = ((const struct schema_level *)a)->at_least;
    int64_t y = ((const struct schema_level *)b)->at_least;
    return (x > y) - (x < y);
}

static void read_steps(struct config_node n, struct config_names *names, struct schema *s)
{
    if (!config_free_map(n, "level", 1, SCHEMA_LEVELS_MAX) ||
        !(s->levels =
              config_doc_alloc(n.doc, config_count(n) + LEVELS_PAID_MAX, sizeof *s->levels)))
        return;
    for (size_t i = 0; i < config_count(n); i++) {
        struct config_node key = config_pair_key(n, i), value = config_pair_value(n, i);
        struct schema_level l = {.name = config_name(key),
                                 .at_least = config_int(value, -LEVEL_MAX, LEVEL_MAX, 0)};
        config_names_add(names, key, l.name, false);
        for (size_t j = 0; j < i && config_doc_ok(n.doc); j++) {
            if (s->levels[j].at_least == l.at_least)
                config_fail(
                    value,
                    CODED(schema_threshold_twice, "expected another threshold than that of '%s'"),
                    s->levels[j].name);
        }
        s->levels[s->n_levels++] = l;
    }
    qsort(s->levels, s->n_levels, sizeof *s->levels, compare_level);
}

static void check_kept(struct config_node n, const struct schema_trait *by)
{
    if (by->has_min || (by->expires.at != EXPIRY_MONTH_END && by->expires.at != EXPIRY_YEAR_END))
        config_fail(n,
                    CODED(keep_needs_period, "expected '%s' to be a counter without 'min' that "
                                             "expires at month_end or year_end"),
                    by->name);
}

/* Under `latest`, two traits that are written together also win together. */
static const struct schema_trait *read_given_trait(struct config_node n, const struct schema *s,
                                                   enum trait_type type)
{
    const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(config_name(n)));
    if (t && t->type == type && t->merge == MERGE_LATEST && !t->is_birthday)
        return t;
    config_fail(n,
                CODED(given_needs_trait,
                      "expected a declared trait of type %s, without 'merge' or 'birthday'. Only a "
                      "stored 'given' can be edited; otherwise give levels with grants"),
                type == TRAIT_ENUM ? "enum" : "date");
    return NULL;
}

static void read_given(struct config_node n, const struct schema *s, struct level_rules *rules)
{
    /* @keys levels.given
     * @key level: An enum trait with the name of a level.
     * @key until: A date trait with its last day. Without a value, the level does not end. */
    static const struct config_key KEYS[] = {{"level", true}, {"until", true}};
    if (!config_map(n, KEYS, sizeof KEYS / sizeof *KEYS))
        return;
    rules->given = read_given_trait(config_get(n, "level"), s, TRAIT_ENUM);
    rules->given_until = read_given_trait(config_get(n, "until"), s, TRAIT_DATE);
}

/* By the order of the traits, because the stored schema sorts the keys of a mapping. */
static void insert_paid(struct schema *s, struct level_rules *rules, struct schema_level level,
                        const struct schema_trait *counter)
{
    struct schema_level *paid = s->levels + levels_n_steps(s);
    size_t at = rules->n_paid;
    for (; at > 0 && rules->paid[at - 1] > counter; at--) {
        rules->paid[at] = rules->paid[at - 1];
        paid[at] = paid[at - 1];
    }
    rules->paid[at] = counter;
    paid[at] = level;
    rules->n_paid++;
    s->n_levels++;
}

static void read_paid(struct config_node n, struct config_names *names, struct schema *s,
                      struct level_rules *rules)
{
    size_t room = SCHEMA_LEVELS_MAX - s->n_levels;
    if (!config_free_map(n, "level", 1, room < LEVELS_PAID_MAX ? room : LEVELS_PAID_MAX))
        return;
    for (size_t i = 0; i < config_count(n) && config_doc_ok(n.doc); i++) {
        struct config_node key = config_pair_key(n, i), value = config_pair_value(n, i);
        struct schema_level l = {.name = config_name(key), .at_least = 1};
        config_names_add(names, key, l.name, false);
        const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(config_name(value)));
        if (!t || !t->expires.months || t->pending_days || levels_read_trait(s, t->id)) {
            config_fail(value,
                        CODED(paid_needs_counter, "expected a counter for this level alone, with "
                                                  "'expires' and without 'pending_days'"));
            return;
        }
        insert_paid(s, rules, l, t);
    }
}

static void read_cards(struct config_node n, struct config_names *names, struct level_rules *rules)
{
    if (!config_list(n, "card", 1, LEVELS_CARDS_MAX))
        return;
    for (size_t i = 0; i < config_count(n); i++) {
        struct config_node item = config_item(n, i);
        struct schema_trait *card = &rules->cards[rules->n_cards++];
        *card =
            (struct schema_trait){.name = config_name(item), .type = TRAIT_DATE, .is_card = true};
        card->id = config_names_add(names, item, card->name, false);
    }
}

static bool is_rolling(struct config_node keep)
{
    struct bytes word;
    bool is_plain;
    if (!config_scalar(keep, &word, &is_plain))
        return false;
    bool is_boolean = (word.len == 4 && strncasecmp((const char *)word.data, "true", 4) == 0) ||
                      (word.len == 5 && strncasecmp((const char *)word.data, "false", 5) == 0);
    if (!is_boolean && !bytes_equal(word, bytes_of_str("rolling"))) {
        char shown[CONFIG_SHOW_MAX];
        config_fail(keep, CODED(keep_needs_word, "expected false or rolling, found %s"),
                    config_show(keep, shown));
    }
    return !is_boolean;
}

static size_t rank_of_zero(const struct schema *s)
{
    size_t rank = 0;
    while (rank < s->n_levels && s->levels[rank].at_least <= 0)
        rank++;
    return rank;
}

bool config_imply_level_rules(struct schema *s, struct arena *arena)
{
    if (!s->level_by || s->level_rules || s->level_by->pending_days)
        return true;
    struct level_rules *rules = arena_zalloc(arena, sizeof *rules);
    if (!rules)
        return false;
    rules->is_implied = true;
    rules->first_rank = s->level_by->type == TRAIT_COUNTER ? rank_of_zero(s) : 0;
    s->level_rules = rules;
    return true;
}

static void read_rules(struct config_node n, struct config_names *names, struct schema *s)
{
    struct config_node keep = config_get(n, "keep"), given = config_get(n, "given"),
                       paid = config_get(n, "paid"), cards = config_get(n, "cards");
    bool rolls = is_rolling(keep), keeps = rolls || config_bool(keep, false);
    bool has_others = config_exists(given) || config_exists(paid) || config_exists(cards);
    if (rolls || config_exists(cards))
        schema_needs(s, RULES_ACCOUNT);
    s->needs_grants |= rolls || config_exists(cards);
    if (config_exists(keep) || has_others)
        s->has_loyalty = true;
    struct level_rules *rules =
        keeps || has_others ? config_doc_alloc(n.doc, 1, sizeof *rules) : NULL;
    if (!rules)
        return;
    *rules = (struct level_rules){.keeps = keeps, .rolls = rolls, .first_rank = rank_of_zero(s)};
    s->level_rules = rules;
    if (keeps)
        check_kept(keep, s->level_by);
    if (s->level_by->pending_days && config_exists(cards))
        config_fail(
            config_get(n, "by"),
            CODED(cards_cannot_wait, "expected a counter without 'pending_days' beside 'cards'"));
    if (s->level_by->pending_days)
        config_fail(
            config_get(n, "by"),
            CODED(levels_cannot_wait,
                  "expected a counter without 'pending_days' beside 'keep', 'given' or 'paid'"));
    if (schema_trait_by_name(s, bytes_of_str(LEVEL_TRAITS[LEVEL_UNTIL].name)))
        config_fail(n, CODED(level_until_taken,
                             "expected no trait named 'level_until': oneid computes that date"));
    read_given(given, s, rules);
    read_paid(paid, names, s, rules);
    read_cards(cards, names, rules);
}

void config_read_levels(struct config_node n, struct cluster_config *c)
{
    /* @keys levels: See [levels](docs/reference/levels.md).
     * @key by: The counter or number trait that decides the level.
     * @key steps: Up to {SCHEMA_LEVELS_MAX} names with thresholds, such as `{silver: 1000, gold:
     * 5000}`.
     * @key keep (false): With `rolling`, each purchase keeps the level that it reaches for as long
     * as its points last.
     * @key cards: The names of up to {LEVELS_CARDS_MAX} membership cards, such as `[plus]`.
     * @key given: A [model of release 0.5](docs/releases/models-of-0.5.md#given-levels), which
     * cannot be added.
     * @key paid: A [model of release 0.5](docs/releases/models-of-0.5.md#paid-levels), which cannot
     * be added. It has up to {LEVELS_PAID_MAX} levels. */
    static const struct config_key KEYS[] = {{"by", true},     {"steps", true},  {"keep", false},
                                             {"cards", false}, {"given", false}, {"paid", false}};
    if (!config_map(n, KEYS, sizeof KEYS / sizeof *KEYS))
        return;
    struct config_names names =
        config_names_of(n.doc, NAME_LEVEL, SCHEMA_LEVELS_MAX + LEVELS_CARDS_MAX);
    c->schema.level_by = read_level_by(config_get(n, "by"), &c->schema);
    read_steps(config_get(n, "steps"), &names, &c->schema);
    if (c->schema.level_by && config_doc_ok(n.doc))
        read_rules(n, &names, &c->schema);
}
