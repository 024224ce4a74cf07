/* Describes the changes of an event's earning rules. */
#include "schema_comparing.h"

#include <base/iso_time.h>
#include <cluster/earn_where.h>
#include <cluster/gift.h>

#include <string.h>

static bool is_same_test(const struct earn_test *a, const struct earn_test *b)
{
    if (!a->field || !b->field) /* the texts of `if` are compared */
        return a->field == b->field;
    return a->field->id == b->field->id &&
           (a->column ? a->column->id : 0) == (b->column ? b->column->id : 0) &&
           a->is_of_line == b->is_of_line && a->accepts == b->accepts && a->number == b->number &&
           is_same_list(a->texts, a->n_texts, b->texts, b->n_texts);
}

static bool gives_the_same(const struct schema_earn *a, const struct schema_earn *b)
{
    return a->gift && b->gift ? gift_id(a->gift) == gift_id(b->gift)
                              : a->counter && b->counter && a->counter->id == b->counter->id;
}

/* Compares all but `until`. */
static bool is_same_rule(const struct schema_earn *a, const struct schema_earn *b)
{
    bool same = gives_the_same(a, b) && a->at_least == b->at_least && a->n_cards == b->n_cards &&
                a->basis == b->basis &&
                (a->basis == EARN_FIXED ||
                 (a->of->id == b->of->id && a->of->is_derived == b->of->is_derived)) &&
                a->rate == b->rate && a->from == b->from && a->n_where == b->n_where &&
                a->n_levels == b->n_levels && a->birthday == b->birthday &&
                a->is_first == b->is_first && a->per == b->per && a->days == b->days &&
                a->weekdays == b->weekdays && a->is_once_a_year == b->is_once_a_year &&
                bytes_equal(a->condition, b->condition) &&
                (a->birthday == EARN_ANY_DAY || a->birthday_of->id == b->birthday_of->id);
    for (size_t i = 0; i < a->n_where && same; i++)
        same = is_same_test(&a->where[i], &b->where[i]);
    for (size_t i = 0; i < a->n_levels && same; i++)
        same = a->levels[i] == b->levels[i];
    for (size_t i = 0; i < a->n_cards && same; i++)
        same = a->cards[i] == b->cards[i];
    return same;
}

struct rule_pairs {
    const struct schema_earn *old_of[EARN_RULES_MAX]; /* for each new rule; NULL: none */
    bool stays[EARN_RULES_MAX];                       /* for each old one */
};

static void pair_rules(const struct schema_event *was, const struct schema_event *now,
                       bool needs_same_end, struct rule_pairs *p)
{
    for (size_t i = 0; i < now->n_earn; i++) {
        for (size_t k = 0; k < was->n_earn && !p->old_of[i]; k++) {
            if (p->stays[k] || !is_same_rule(&was->earn[k], &now->earn[i]) ||
                (needs_same_end && was->earn[k].until != now->earn[i].until))
                continue;
            p->stays[k] = true;
            p->old_of[i] = &was->earn[k];
        }
    }
}

/* `for_records` says what happens to stored records. */
static void say_rule(const struct comparing *c, const struct schema_event *e,
                     const struct schema_earn *rule, const char *change, const char *for_records)
{
    const char *effect =
        e->key ? for_records : CODED(stored_events_stay, "Stored events stay as they are.");
    const char *earned = rule->gift ? (const char *)rule->gift->name.data : rule->counter->name;
    if (rule->until == INT32_MAX)
        say(c, SCHEMA_CHANGES,
            CODED_AROUND(earning_rule_changed, (4, 5),
                         "event %s: a rule that earns %s from %s %s. %s"),
            e->name, earned, iso_time_date(rule->from).text, change, effect);
    else
        say(c, SCHEMA_CHANGES,
            CODED_AROUND(ending_rule_changed, (5, 6),
                         "event %s: a rule that earns %s from %s until %s %s. %s"),
            e->name, earned, iso_time_date(rule->from).text, iso_time_date(rule->until).text,
            change, effect);
}

static bool is_before_discounts(const struct schema_earn *rule)
{
    return rule->basis == EARN_LINES && strcmp(rule->of->name, "amount") == 0;
}

void schema_compare_earning(const struct comparing *c, const struct schema_event *was,
                            const struct schema_event *now)
{
    struct rule_pairs p = {0};
    pair_rules(was, now, true, &p);
    pair_rules(was, now, false, &p);
    for (size_t i = 0; i < was->n_earn; i++) {
        if (!p.stays[i])
            say_rule(
                c, was, &was->earn[i], CODED(word_goes, "goes"),
                CODED(rule_removal_effect,
                      "Stored records keep these points. If a new rule takes its place, their next "
                      "version earns by that one."));
    }
    for (size_t i = 0; i < now->n_earn; i++) {
        if (!p.old_of[i])
            say_rule(c, now, &now->earn[i], CODED(word_is_new, "is new"),
                     CODED(rule_backdated_effect,
                           "If it is backdated, it reaches a stored record only with its next "
                           "version, or with 'oneidctl import --earn-again', which keeps later "
                           "changes, unlike --correct."));
        else if (p.old_of[i]->until != now->earn[i].until)
            say_rule(
                c, now, &now->earn[i], CODED(word_other_end, "had another end"),
                CODED(
                    rule_end_effect,
                    "Stored records keep their points. 'oneidctl import --earn-again' applies the "
                    "new end to them."));
        if (!p.old_of[i] && now->earn[i].condition.len > 0)
            say(c, SCHEMA_CHANGES,
                CODED(earns_by_traits,
                      "event %s: 'if' tests a person at the record's time. A key that may write "
                      "those traits or tags can change the points."),
                now->name);
        if (!p.old_of[i] && now->key && is_before_discounts(&now->earn[i]))
            say(c, SCHEMA_CHANGES,
                CODED(earns_before_discount,
                      "event %s: line.amount is before the order's discount. To earn on what was "
                      "paid, use spread and line.paid."),
                now->name);
    }
}

void schema_compare_pending_from(const struct comparing *c, const struct schema_trait *was,
                                 const struct schema_trait *now)
{
    if (now->pending_days && was->waits_from_earned != now->waits_from_earned)
        say(c, SCHEMA_CHANGES,
            CODED(pending_from_changed,
                  "trait %s: 'pending_from' becomes '%s'. Present points keep their first day."),
            now->name, now->waits_from_earned ? "earned" : "event");
}
