#include "schema_comparing.h"

#include <base/coded.h>
#include <cluster/former_steps.h>
#include <cluster/levels.h>

#include <string.h>

static bool has_same_steps(const struct schema *a, const struct schema *b)
{
    name_id by_a = a->level_by ? a->level_by->id : 0, by_b = b->level_by ? b->level_by->id : 0;
    bool same = by_a == by_b && a->n_levels == b->n_levels;
    for (size_t i = 0; i < a->n_levels && same; i++)
        same = a->levels[i].at_least == b->levels[i].at_least &&
               strcmp(a->levels[i].name, b->levels[i].name) == 0;
    return same;
}

static bool has_own_rules(const struct schema *s)
{
    return s->level_rules && !s->level_rules->is_implied;
}

/* Cards and grants alone change no level, unless a step begins at 0. */
static bool rate_alike(const struct schema *a, const struct schema *b)
{
    const struct schema *both[] = {a, b};
    uint64_t digests[2] = {0};
    for (size_t i = 0; i < 2; i++) {
        if (!has_own_rules(both[i]))
            continue;
        struct schema s = *both[i];
        struct level_rules rules = *s.level_rules;
        rules.n_cards = 0;
        s.level_rules = &rules;
        if (rules.keeps || rules.given || rules.n_paid > 0 || rules.first_rank > 0)
            digests[i] = levels_digest(&s);
    }
    return digests[0] == digests[1];
}

static void compare_kept(const struct comparing *c, const struct schema *was,
                         const struct schema_trait *by)
{
    const struct schema_trait *old = schema_trait_by_id(was, by->id);
    if (old && old->expires.months &&
        (old->expires.months != by->expires.months || old->expires.at != by->expires.at))
        say(c, SCHEMA_REFUSED,
            CODED(kept_expiry_fixed, "trait %s: 'expires' cannot change, because kept levels read "
                                     "the past from it. Declare a counter of another name."),
            by->name);
    else
        say(c, SCHEMA_CHANGES,
            CODED(kept_levels_rated,
                  "Kept levels are rated again from the whole past of %s, so a level can fall at "
                  "once. Stored orders count only if they have earned that counter."),
            by->name);
}

static void say_given_level_removed(const struct comparing *c, const char *trait, const char *level)
{
    char text[TEXT_MAX], held_by[TEXT_MAX / 2], advice[TEXT_MAX];
    (void)snprintf(text, sizeof text,
                   CODED(given_level_removed, "The level %s cannot be given any more."), level);
    (void)snprintf(held_by, sizeof held_by, "%s = \"%s\"", trait, level);
    (void)snprintf(
        advice, sizeof advice,
        CODED(give_another_level, "Keep the level, or first give another one to these people: %s"),
        held_by);
    c->cb(c->ctx, &(struct schema_change){SCHEMA_REMOVES, text, held_by, advice});
}

static void compare_given(const struct comparing *c, const struct schema *was,
                          const struct schema *now)
{
    const struct schema_trait *given = now->level_rules->given;
    const struct schema_trait *old = was->level_rules ? was->level_rules->given : NULL;
    if (old && old->id == given->id) {
        for (size_t i = 0; i < was->n_levels; i++) {
            if (!levels_rank_of_name(now, bytes_of_str(was->levels[i].name)))
                say_given_level_removed(c, given->name, was->levels[i].name);
        }
    } else if (schema_trait_by_id(was, given->id)) {
        say(c, SCHEMA_CHANGES,
            CODED(given_levels_stored,
                  "trait %s: a stored value gives a level only if it is exactly a level's name. "
                  "List the values with: oneidctl report true --by %s"),
            given->name, given->name);
    }
}

static void say_granted_removed(const struct comparing *c, const char *text, const char *held_by)
{
    char advice[TEXT_MAX];
    (void)snprintf(advice, sizeof advice,
                   CODED(end_grants_first, "Keep it, or first end the grants of these people: %s"),
                   held_by);
    c->cb(c->ctx, &(struct schema_change){SCHEMA_REMOVES, text, held_by, advice});
}

static void compare_granted(const struct comparing *c, const struct schema *was,
                            const struct schema *now)
{
    char text[TEXT_MAX], held_by[TEXT_MAX / 2];
    for (size_t i = 0; was->grants && was->level_rules && i < was->n_levels; i++) {
        const char *name = was->levels[i].name;
        if (now->level_rules && levels_rank_of_name(now, bytes_of_str(name)))
            continue;
        (void)snprintf(text, sizeof text,
                       CODED(granted_level_removed, "Grants of the level %s no longer count."),
                       name);
        (void)snprintf(held_by, sizeof held_by,
                       "level >= \"%s\" and (count(%s where %s = \"%s\") > 0)", name,
                       was->grants->name, "level", name);
        say_granted_removed(c, text, held_by);
    }
}

static void compare_cards(const struct comparing *c, const struct schema *was,
                          const struct schema *now)
{
    char text[TEXT_MAX], held_by[TEXT_MAX / 2];
    for (size_t i = LEVEL_COLUMNS; i < levels_n_columns(now); i++) {
        const char *name = levels_column(now, i)->name;
        if (!levels_card_by_name(was, bytes_of_str(name)))
            say(c, SCHEMA_CHANGES, CODED(card_added, "The card %s is new."), name);
    }
    for (size_t i = LEVEL_COLUMNS; i < levels_n_columns(was); i++) {
        const char *name = levels_column(was, i)->name;
        if (levels_card_by_name(now, bytes_of_str(name)))
            continue;
        (void)snprintf(text, sizeof text, CODED(card_removed, "The card %s goes."), name);
        (void)snprintf(held_by, sizeof held_by, "card(\"%s\")", name);
        say_granted_removed(c, text, held_by);
    }
}

static void compare_rolling(const struct comparing *c, const struct schema *was,
                            const struct schema *now)
{
    if (!was->level_rules || !was->level_rules->keeps ||
        was->level_rules->rolls == now->level_rules->rolls)
        return;
    say(c, SCHEMA_CHANGES, "%s",
        now->level_rules->rolls
            ? CODED(keep_rolls, "keep: each purchase now keeps the level that it reaches. Many "
                                "members may rise at once, and a few fall.")
            : CODED(keep_reviews, "keep: a level is now reviewed only at its end. Many members may "
                                  "fall at once, and a few rise."));
}

bool schema_has_same_levels(const struct schema *was, const struct schema *now)
{
    return has_same_steps(was, now) && rate_alike(was, now);
}

void schema_compare_levels(const struct comparing *c, const struct schema *was,
                           const struct schema *now)
{
    compare_cards(c, was, now);
    compare_granted(c, was, now);
    if (schema_has_same_levels(was, now))
        return;
    say(c, SCHEMA_CHANGES,
        CODED(levels_changed, "The levels change: each person's level follows the new steps."));
    if (former_steps_survive(was, now) && !has_same_steps(was, now))
        say(c, SCHEMA_CHANGES,
            CODED(
                rated_keeps_steps,
                "Orders from before today earn by the former steps, also if they arrive later. "
                "To give a new cluster's whole history the new steps, apply them with a future day "
                "in 'rated', and then set that day back."));
    if (!has_own_rules(was) && has_own_rules(now) && now->level_rules->first_rank > 0)
        say(c, SCHEMA_CHANGES,
            CODED(levels_begin_at_zero, "People without a value of %s get the level %s, and may "
                                        "enter its segments and automations."),
            now->level_by->name, now->levels[now->level_rules->first_rank - 1].name);
    if (now->level_rules && now->level_rules->keeps) {
        compare_rolling(c, was, now);
        compare_kept(c, was, now->level_by);
    }
    if (now->level_rules && now->level_rules->given)
        compare_given(c, was, now);
}

bool schema_changes_levels(const struct schema *was, const struct schema *now)
{
    return now->level_rules &&
           (levels_digest(was) != levels_digest(now) || schema_changes_trait(was, now->level_by));
}
