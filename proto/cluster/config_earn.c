/* The `earn` rules of events. */
#include "config_internal.h"

#include <base/clock.h>
#include <base/hash.h>
#include <cluster/earn_where.h>
#include <cluster/gift.h>

enum { GIVES_MAX = 1000000, RULES_BEFORE_ACCOUNT_MAX = 32 };

/* @keys events.NAME.earn[]: See [earning rules](docs/reference/earning.md).
 * @key counter: The trait of type `counter` that gets the points.
 * @key coupon: In place of `counter`: the kind of coupon that the rule gives.
 * @key grant: In place of `counter`: the level or card that the rule gives.
 * @key of: A number field of the event, or `line.FIELD` for its lines. It needs `rate` or `per`.
 * @key rate: The points for one unit of `of`, from 0.000001 to 1,000,000.
 * @key gives: 1 to {GIVES_MAX} points for each event, or for each full `per`.
 * @key per: An amount of `of`, from 0.000001 to 1,000,000. It needs `gives` in place of `rate`.
 * @key from (required): The first day.
 * @key until: The last day, inclusive. Both days refer to `ts` in the cluster's time zone.
 * @key where: A condition that the event must meet.
 * @key at_least: The least `amount`, without the charges, that refunds must leave.
 * @key days: A list of the days of a month that earn, from 1 to 31.
 * @key weekdays: A list of the weekdays that earn, from `mon` to `sun`.
 * @key if: A condition on the person's traits and tags.
 * @key level: A list of levels that earn. `[silver]` does not include gold.
 * @key card: A list of cards, of which the person must hold one.
 * @key birthday: Only orders on the person's birthday, or in its month, earn.
 * @key first: Only the person's first order earns. */
static const struct config_key RULE_KEYS[] = {
    {"counter", false},  {"coupon", false}, {"grant", false}, {"at_least", false},
    {"card", false},     {"of", false},     {"rate", false},  {"gives", false},
    {"from", false},     {"until", false},  {"where", false}, {"level", false},
    {"birthday", false}, {"first", false},  {"per", false},   {"days", false},
    {"weekdays", false}, {"if", false}};

static const struct schema_trait *read_trait(struct config_node n, const struct schema *s,
                                             enum trait_type type)
{
    const char *name = config_name(n);
    const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(name));
    if (name[0] && (!t || t->type != type))
        config_fail(n,
                    CODED_AROUND(earn_trait_type, (3), "expected a trait of type %s, '%s' is %s"),
                    type == TRAIT_DATE ? "date" : "counter", name,
                    t ? CODED(word_of_another_type, "of another type")
                      : CODED(word_not_declared, "not declared"));
    return t;
}

static void read_of(struct config_node n, const struct schema_event *e, struct schema_earn *rule)
{
    char shown[CONFIG_SHOW_MAX];
    const size_t prefix = strlen(EARN_LINE_PREFIX);
    const char *name = config_text(n, NAME_MAX_LEN + prefix);
    bool is_of_lines = e->lines && strncmp(name, EARN_LINE_PREFIX, prefix) == 0;
    rule->basis = is_of_lines ? EARN_LINES : EARN_FIELD;
    rule->of = is_of_lines ? schema_indexed_field_by_name(e + 1, bytes_of_str(name + prefix))
                           : schema_field_by_name(e, bytes_of_str(name));
    if (!rule->of && is_of_lines && strcmp(name + prefix, "paid") == 0)
        config_fail(n, CODED(earn_needs_spread, "expected 'spread: paid' in '%s' too"), e->name);
    else if (!rule->of || rule->of->type != FIELD_NUMBER)
        config_fail(
            n,
            CODED_AROUND(bad_earning_field, (2, 3), "expected a number field of '%s'%s; found %s"),
            e->name, e->lines ? CODED(or_line_field, ", or line.FIELD for one of its lines") : "",
            config_show(n, shown));
}

static void read_basis(struct config_node n, const struct schema_event *e, struct schema_earn *rule)
{
    struct config_node of = config_get(n, "of"), rate = config_get(n, "rate"),
                       gives = config_get(n, "gives"), per = config_get(n, "per");
    if (rule->gift && !config_exists(rate) && !config_exists(gives)) {
        rule->rate = DECIMAL_ONE;
        if (config_exists(of) || config_exists(per))
            read_of(of, e, rule);
        rule->per = config_exists(per) ? config_read_rate(per) : 0;
    } else if (config_exists(per) &&
               (!config_exists(of) || !config_exists(gives) || config_exists(rate))) {
        config_fail(per, CODED(earn_per_needs_gives,
                               "expected 'per' with 'of' and 'gives', and without 'rate'"));
    } else if (config_exists(per)) {
        read_of(of, e, rule);
        rule->per = config_read_rate(per);
        rule->rate = config_int(gives, 1, GIVES_MAX, 1) * DECIMAL_ONE;
    } else if (config_exists(of) != config_exists(rate) ||
               config_exists(of) == config_exists(gives)) {
        config_fail(n, CODED(earn_needs_basis, "expected either 'of' with 'rate', or 'gives'"));
    } else if (config_exists(gives)) {
        rule->rate = config_int(gives, 1, GIVES_MAX, 1) * DECIMAL_ONE;
    } else {
        read_of(of, e, rule);
        rule->rate = config_read_rate(rate);
    }
}

int32_t config_read_day(struct config_node n)
{
    char shown[CONFIG_SHOW_MAX];
    const char *text = config_text(n, NAME_MAX_LEN);
    int32_t day = 0;
    if (strlen(text) != strlen("YYYY-MM-DD") || clock_parse_date(text, &day) != 0)
        config_fail(n, CODED_AROUND(earn_date_form, (1), "expected a date YYYY-MM-DD, found %s"),
                    config_show(n, shown));
    return day;
}

static void read_days(struct config_node n, struct schema_earn *rule)
{
    struct config_node from = config_get(n, "from"), until = config_get(n, "until");
    if (!config_exists(from)) {
        config_fail(n, CODED(earn_needs_from, "expected the key 'from', the rule's first day"));
        return;
    }
    rule->from = config_read_day(from);
    rule->until = config_exists(until) ? config_read_day(until) : INT32_MAX;
    if (rule->until < rule->from && config_doc_ok(n.doc))
        config_fail(until, CODED(earn_ends_too_early, "expected a day that is not before 'from'"));
}

static void read_recurring_days(struct config_node n, struct schema_earn *rule)
{
    static const char *const NAMES[] = {"mon", "tue", "wed", "thu", "fri", "sat", "sun"};
    struct config_node days = config_get(n, "days"), weekdays = config_get(n, "weekdays");
    size_t n_days = config_list(days, "day", 1, 31) ? config_count(days) : 0;
    size_t n_weekdays = config_list(weekdays, "weekday", 1, 7) ? config_count(weekdays) : 0;
    for (size_t i = 0; i < n_days; i++)
        rule->days |= 1U << (config_int(config_item(days, i), 1, 31, 1) - 1);
    for (size_t i = 0; i < n_weekdays; i++)
        rule->weekdays |= (uint8_t)(1U << config_choice(config_item(weekdays, i), NAMES, 7, 0));
}

static name_id read_level(struct config_node n, const struct schema *s)
{
    const char *name = config_name(n);
    size_t i = 0;
    while (i < s->n_levels && strcmp(s->levels[i].name, name) != 0)
        i++;
    if (i == s->n_levels)
        config_fail(n,
                    CODED(earn_unknown_level,
                          "expected one of the steps of 'levels', '%s' is not declared"),
                    name);
    return name_id_of(NAME_LEVEL, bytes_of_str(name));
}

static void read_levels(struct config_node n, const struct schema *s, struct schema_earn *rule)
{
    if (!config_list(n, "level", 1, SCHEMA_LEVELS_MAX))
        return;
    name_id *ids = config_doc_alloc(n.doc, config_count(n), sizeof *ids);
    rule->levels = ids;
    for (size_t i = 0; ids && i < config_count(n); i++) {
        name_id id = read_level(config_item(n, i), s);
        size_t at = rule->n_levels++;
        for (; at > 0 && ids[at - 1] > id; at--)
            ids[at] = ids[at - 1];
        ids[at] = id;
        if (at > 0 && ids[at - 1] == id)
            config_fail(config_item(n, i), CODED(earn_level_twice, "expected each level once"));
    }
}

static void read_once(struct config_node n, const struct schema_event *e, struct schema_earn *rule)
{
    static const char *const PERIODS[] = {"year"};
    rule->is_once_a_year = config_choice(n, PERIODS, 1, 1) == 0;
    if (rule->is_once_a_year && e->history_days <= EARN_ONCE_DAYS)
        config_fail(
            n,
            CODED(
                earn_once_needs_history,
                "expected 'history_days' above %d in '%s': the last bonus is found in the history"),
            EARN_ONCE_DAYS, e->name);
}

static void read_birthday(struct config_node n, const struct schema *s,
                          const struct schema_event *e, struct schema_earn *rule)
{
    /* @keys events.NAME.earn[].birthday
     * @key of: A date trait, the same in all rules of the event.
     * @key in: `day` or `month`.
     * @key once: Only `year`. One order a year then gets the bonus. */
    static const struct config_key KEYS[] = {{"of", true}, {"in", true}, {"once", false}};
    static const char *const SPANS[] = {"day", "month"};
    if (!config_map(n, KEYS, 3))
        return;
    read_once(config_get(n, "once"), e, rule);
    rule->birthday_of = read_trait(config_get(n, "of"), s, TRAIT_DATE);
    rule->birthday =
        config_choice(config_get(n, "in"), SPANS, 2, 0) ? EARN_BIRTH_MONTH : EARN_BIRTH_DAY;
    for (size_t i = 0; i < e->n_earn && config_doc_ok(n.doc); i++) {
        const struct schema_trait *other = e->earn[i].birthday_of;
        if (other && other != rule->birthday_of)
            config_fail(config_get(n, "of"),
                        CODED(earn_birthday_differs,
                              "expected '%s': the rules of an event share one birthday"),
                        other->name);
    }
}

static void read_target(struct config_node n, const struct schema *s, const struct schema_event *e,
                        struct schema_earn *rule)
{
    struct config_node counter = config_get(n, "counter"), coupon = config_get(n, "coupon"),
                       grant = config_get(n, "grant");
    if (config_exists(counter) + config_exists(coupon) + config_exists(grant) != 1) {
        config_fail(
            n, CODED(earn_needs_target, "expected the key 'counter', or else 'coupon' or 'grant'"));
        return;
    }
    if (config_exists(counter)) {
        rule->counter = read_trait(counter, s, TRAIT_COUNTER);
        return;
    }
    struct gift *gift = config_doc_alloc(n.doc, 1, sizeof *gift);
    if (gift && config_exists(coupon))
        *gift = (struct gift){.kind = GIFT_COUPON, .name = bytes_of_str(config_name(coupon))};
    else if (gift)
        config_read_grant(grant, s, gift);
    rule->gift = gift;
    if (!e->key)
        config_fail(n,
                    CODED(earn_gift_needs_key,
                          "expected a 'key' in '%s': only a record earns a coupon or a grant"),
                    e->name);
}

static void read_at_least(struct config_node n, const struct schema_event *e,
                          struct schema_earn *rule)
{
    const struct schema_field *amount = schema_field_by_name(e, bytes_of_str("amount"));
    if (!config_exists(n))
        return;
    rule->at_least = config_read_rate(n);
    if (!amount || amount->type != FIELD_NUMBER)
        config_fail(n, CODED(earn_needs_amount, "expected the number field 'amount' in '%s'"),
                    e->name);
}

/* Of the rules with `level` and those with `card`, the greater sum counts. So none has both. */
static void read_cards(struct config_node n, const struct schema *s, const struct schema_event *e,
                       struct schema_earn *rule)
{
    if (!config_list(n, "card", 1, SCHEMA_LEVELS_MAX))
        return;
    name_id *ids = config_doc_alloc(n.doc, config_count(n), sizeof *ids);
    rule->cards = ids;
    for (size_t i = 0; ids && i < config_count(n); i++) {
        struct gift card = {.kind = GIFT_CARD,
                            .name = bytes_of_str(config_name(config_item(n, i)))};
        config_check_grant(config_item(n, i), s, &card);
        ids[rule->n_cards++] = name_id_of(NAME_LEVEL, card.name);
    }
    if (rule->n_levels > 0)
        config_fail(n, CODED(earn_level_or_card,
                             "expected 'level' or 'card', not both: write a rule for each"));
    else if (!e->key)
        config_fail(
            n, CODED(earn_card_needs_key, "expected a 'key' in '%s': only a record earns by card"),
            e->name);
}

/* False: the rule is invalid. */
static bool read_rule(struct config_node n, const struct schema *s, const struct schema_event *e,
                      struct schema_earn *rule)
{
    if (!config_map(n, RULE_KEYS, sizeof RULE_KEYS / sizeof *RULE_KEYS) || !config_doc_ok(n.doc))
        return false;
    read_target(n, s, e, rule);
    read_at_least(config_get(n, "at_least"), e, rule);
    read_basis(n, e, rule);
    read_days(n, rule);
    read_recurring_days(n, rule);
    if (config_doc_ok(n.doc))
        config_read_where(config_get(n, "where"), e, rule);
    config_read_if(config_get(n, "if"), s, rule);
    if (!e->key && rule->condition.len > 0)
        config_fail(
            config_get(n, "if"),
            CODED(earn_if_needs_key, "expected a 'key' in '%s': only a record earns by 'if'"),
            e->name);
    read_levels(config_get(n, "level"), s, rule);
    read_cards(config_get(n, "card"), s, e, rule);
    read_birthday(config_get(n, "birthday"), s, e, rule);
    if (!e->key && (rule->n_levels > 0 || rule->birthday_of))
        config_fail(config_get(n, rule->birthday_of ? "birthday" : "level"),
                    CODED(earn_by_level_needs_key,
                          "expected a 'key' in '%s': only a record earns by level or birthday"),
                    e->name);
    rule->is_first = config_bool(config_get(n, "first"), false);
    if (!e->key && rule->is_first)
        config_fail(config_get(n, "first"),
                    CODED(earn_first_needs_key,
                          "expected a 'key' in '%s': only a record earns as the first"),
                    e->name);
    return (rule->counter || rule->gift) && config_doc_ok(n.doc);
}

static bool needs_bonus_rules(const struct schema_earn *rule)
{
    return rule->per || rule->days || rule->weekdays || rule->condition.len > 0 ||
           rule->is_once_a_year;
}

/* Rules with gifts come after those with counters. */
static uint64_t rank_of(const struct schema_earn *rule)
{
    return rule->gift ? UINT64_C(1) << 32 | gift_id(rule->gift) : rule->counter->id;
}

/* Stored terms have these ids, so a key that a rule lacks must not change its id. */
static uint32_t id_of_rule(struct config_node n, const struct schema_event *e,
                           const struct schema_earn *rule)
{
    const uint64_t parts[] = {
        rank_of(rule),        rule->basis,          rule->of ? rule->of->id : 0,
        (uint64_t)rule->rate, (uint64_t)rule->from, rule->birthday};
    uint64_t hash = hash64(bytes_of_str(config_text(config_get(n, "where"), EARN_WHERE_MAX)));
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        hash = hash_u64(hash + parts[i]);
    for (size_t i = 0; i < rule->n_levels; i++)
        hash = hash_u64(hash + rule->levels[i]);
    for (size_t i = 0; i < rule->n_cards; i++)
        hash = hash_u64(hash + rule->cards[i]);
    hash = rule->at_least ? hash_u64(hash + (uint64_t)rule->at_least) : hash;
    const uint64_t more[] = {(uint64_t)rule->per, rule->days, rule->weekdays,
                             hash64(rule->condition), rule->is_once_a_year};
    for (size_t i = 0; needs_bonus_rules(rule) && i < sizeof more / sizeof *more; i++)
        hash = hash_u64(hash + more[i]);
    uint32_t id = (uint32_t)(rule->is_first ? hash_u64(hash) : hash);
    for (size_t i = 0; i < e->n_earn; i++) /* equal rules add up, so they need their own ids */
        id += e->earn[i].id == id;
    return id;
}

static void read_rules(struct config_node n, struct schema *s, struct schema_event *e)
{
    if (!config_list(n, "rule", 0, EARN_RULES_MAX))
        return;
    struct schema_earn *rules = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *rules);
    schema_needs(s, RULES_PROGRAMME);
    if (config_count(n) > RULES_BEFORE_ACCOUNT_MAX)
        schema_needs(s, RULES_ACCOUNT);
    e->earn = rules;
    for (size_t i = 0; rules && i < config_count(n); i++) {
        struct schema_earn rule = {.basis = EARN_FIXED};
        if (!read_rule(config_item(n, i), s, e, &rule))
            return;
        if (config_exists(config_get(config_item(n, i), "first")))
            schema_needs(s, RULES_RUNS);
        for (size_t k = 0; rule.basis != EARN_LINES && k < rule.n_where; k++) {
            if (rule.where[k].is_of_line)
                schema_needs(s, RULES_ONE_MODEL);
        }
        if (needs_bonus_rules(&rule))
            s->has_loyalty = true;
        if (rule.gift || rule.at_least || rule.n_cards > 0)
            schema_needs(s, RULES_ACCOUNT);
        s->needs_coupons |= rule.gift && rule.gift->kind == GIFT_COUPON;
        s->needs_grants |= rule.gift && rule.gift->kind != GIFT_COUPON;
        rule.id = id_of_rule(config_item(n, i), e, &rule);
        size_t at = e->n_earn++;
        for (; at > 0 && rank_of(&rules[at - 1]) > rank_of(&rule); at--)
            rules[at] = rules[at - 1];
        rules[at] = rule;
    }
}

void config_read_earning(struct config_node events, struct cluster_config *c)
{
    struct schema *s = &c->schema;
    for (size_t i = 0; i < s->n_events && config_doc_ok(events.doc); i++) {
        if (!s->events[i].parent)
            read_rules(config_get(config_get(events, s->events[i].name), "earn"), s, &s->events[i]);
    }
}
