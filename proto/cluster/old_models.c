#include <cluster/old_models.h>

#include "schema_comparing.h"

#include <base/coded.h>
#include <cluster/levels.h>
#include <cluster/rules.h>
#include <cluster/schema_defaults.h>

#include <string.h>

static void compare_coupons(const struct comparing *c, const struct schema *was,
                            const struct schema *now)
{
    for (const struct schema_trait *t = now->traits; t && t < now->traits + now->n_traits; t++) {
        const struct schema_trait *old = t->coupon ? schema_trait_by_id(was, t->id) : NULL;
        if (t->coupon && !(old && old->coupon))
            say(c, SCHEMA_REFUSED,
                CODED(counter_coupon_closed,
                      "trait %s: 'coupon' on a counter is a model of release 0.5, and cannot be "
                      "added. Define a kind of coupon with 'oneidctl coupon define'."),
                t->name);
    }
}

static bool is_paid(const struct schema *s, const char *level)
{
    for (size_t i = levels_n_steps(s); i < s->n_levels; i++) {
        if (strcmp(s->levels[i].name, level) == 0)
            return true;
    }
    return false;
}

static bool is_given(const struct schema *s)
{
    return s->level_rules && s->level_rules->given;
}

static bool is_reviewed(const struct schema *s)
{
    return s->level_rules && s->level_rules->keeps && !s->level_rules->rolls;
}

static void compare_levels(const struct comparing *c, const struct schema *was,
                           const struct schema *now)
{
    if (is_reviewed(now) && !is_reviewed(was))
        say(c, SCHEMA_REFUSED,
            CODED(reviewed_levels_closed, "levels: 'keep: true' is a model of release 0.5, and "
                                          "cannot be added. Write 'keep: rolling'."));
    if (is_given(now) && !is_given(was))
        say(c, SCHEMA_REFUSED,
            CODED(given_levels_closed,
                  "levels: 'given' is a model of release 0.5, and cannot be added. Give a level "
                  "with a grant, which needs no key in the schema."));
    for (size_t i = levels_n_steps(now); i < now->n_levels; i++) {
        if (!is_paid(was, now->levels[i].name))
            say(c, SCHEMA_REFUSED,
                CODED(paid_level_closed,
                      "level %s: 'paid' is a model of release 0.5, and cannot be added. Declare a "
                      "card under 'cards', and give it with a grant."),
                now->levels[i].name);
    }
}

static void say_removed(const struct comparing *c, const char *text, const char *held_by)
{
    char advice[TEXT_MAX];
    (void)snprintf(advice, sizeof advice,
                   CODED(move_old_levels_first,
                         "It cannot be added again. Keep it, or first move these "
                         "people as docs/releases/models-of-0.5.md says: %s"),
                   held_by);
    c->cb(c->ctx, &(struct schema_change){SCHEMA_REMOVES, text, held_by, advice});
}

/* No later change could give the members these levels back. */
static void compare_removed(const struct comparing *c, const struct schema *was,
                            const struct schema *now)
{
    char text[TEXT_MAX], held_by[TEXT_MAX / 2];
    if (is_given(was) && !is_given(now)) {
        (void)snprintf(held_by, sizeof held_by, "exists(%s)", was->level_rules->given->name);
        say_removed(c, CODED(given_levels_removed, "levels: 'given' goes for good."), held_by);
    }
    for (size_t i = 0; was->level_rules && i < was->level_rules->n_paid; i++) {
        const char *name = was->levels[levels_n_steps(was) + i].name;
        if (is_paid(now, name))
            continue;
        (void)snprintf(text, sizeof text,
                       CODED(paid_level_removed, "The paid level %s goes for good."), name);
        (void)snprintf(held_by, sizeof held_by, "level = \"%s\" or %s > 0", name,
                       was->level_rules->paid[i]->name);
        say_removed(c, text, held_by);
    }
}

void old_models_compare(uint32_t rules, const struct cluster_config *was,
                        const struct cluster_config *now, schema_change_cb cb, void *ctx)
{
    static const struct schema NONE;
    const struct comparing c = {cb, ctx};
    if (rules < RULES_ONE_MODEL)
        return;
    const struct schema *old = was ? &was->schema : &NONE;
    compare_coupons(&c, old, &now->schema);
    compare_levels(&c, old, &now->schema);
    compare_removed(&c, old, &now->schema);
    schema_defaults_compare(was, now, cb, ctx);
    if (now->unreadable == UNREADABLE_IGNORE && !(was && was->unreadable == UNREADABLE_IGNORE))
        say(&c, SCHEMA_REFUSED,
            CODED(unreadable_ignore_closed,
                  "'unreadable: ignore' lets an order count without its money, and cannot be "
                  "added. Leave the key out, and correct the sender."));
}

static void keep_first(void *ctx, const struct schema_change *c)
{
    struct error *first = ctx;
    if (c->effect == SCHEMA_REFUSED && first->code == ERR_OK)
        (void)error_set(first, ERR_CONFLICT, "%s", c->text);
}

enum error_code old_models_check(uint32_t rules, const struct cluster_config *was,
                                 const struct cluster_config *now, struct error *err)
{
    struct error first = {0};
    old_models_compare(rules, was, now, keep_first, &first);
    if (first.code != ERR_OK)
        *err = first;
    return first.code;
}
