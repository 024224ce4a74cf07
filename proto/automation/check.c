/* Checks a definition against the schema, and against the one that it replaces. */
#include "parse_internal.h"
#include "words.h"

#include <automation/template.h>
#include <base/birthday.h>
#include <cluster/levels.h>
#include <cluster/rules.h>
#include <segment/expr.h>
#include <segment/suggestion.h>

/* A text that parses alone cannot leave the parentheses that the compiler puts around it. */
static enum error_code check_condition(const char *key, const char *text,
                                       const struct expr_scope *scope, struct error *err)
{
    struct arena arena = {0};
    struct expr *e = NULL;
    enum error_code rc = text ? expr_parse_in(bytes_of_str(text), scope, &arena, &e, err) : ERR_OK;
    arena_close(&arena);
    if (rc)
        (void)error_wrap(err, "%s", key);
    return rc;
}

static enum error_code unknown_trait(const struct automation_change *c, const struct schema *schema,
                                     struct error *err)
{
    const char *key = AUTOMATION_CHANGE_WORDS[c->kind];
    struct suggestion s = {.wanted = bytes_of_str(c->name)};
    for (size_t i = 0; i < schema->n_traits; i++)
        suggestion_add(&s, bytes_of_str(schema->traits[i].name));
    if (s.best.len == 0)
        return error_set(
            err, ERR_UNKNOWN_NAME,
            CODED(step_unknown_trait, "%s: unknown trait '%s'; declare it in cluster.yml"), key,
            c->name);
    return error_set(err, ERR_UNKNOWN_NAME,
                     CODED(step_misspelt_trait, "%s: unknown trait '%s'; did you mean '%.*s'?"),
                     key, c->name, (int)s.best.len, (const char *)s.best.data);
}

/* NULL: the value fits. */
static const char *expected_value(const struct schema_trait *t, struct bytes value)
{
    decimal_t number;
    int32_t day;
    if (t->type == TRAIT_NUMBER)
        return decimal_parse(value, &number) ? NULL
                                             : CODED(word_example_number, "a number such as 12.5");
    if (t->type != TRAIT_DATE)
        return schema_trimmed(value).len > 0 ? NULL
                                             : CODED(word_filled_text, "a text that is not blank");
    if (iso_time_parse_day(value, &day) || (t->is_birthday && birthday_parse(value, &day)))
        return NULL;
    return CODED(word_example_step_date, "a date such as 2026-11-11");
}

static enum error_code check_change(const struct automation_change *c, const struct schema *schema,
                                    struct error *err)
{
    if (c->kind == AUTOMATION_TAG || c->kind == AUTOMATION_UNTAG)
        return ERR_OK;
    const struct schema_trait *t = schema_trait_by_name(schema, bytes_of_str(c->name));
    if (!t)
        return unknown_trait(c, schema, err);
    if ((t->type == TRAIT_COUNTER) != (c->kind == AUTOMATION_ADD))
        return error_set(err, ERR_INVALID,
                         t->type == TRAIT_COUNTER
                             ? CODED(step_needs_add, "%s: '%s' is a counter; use add")
                             : CODED(step_needs_set, "%s: '%s' is no counter; use set"),
                         AUTOMATION_CHANGE_WORDS[c->kind], c->name);
    if (t->type == TRAIT_NUMBER && t->merge == MERGE_SUM)
        return error_set(err, ERR_INVALID,
                         CODED(step_changes_sum, "%s: '%s' has merge: sum, so two people who merge "
                                                 "would keep the change twice; use a counter"),
                         AUTOMATION_CHANGE_WORDS[c->kind], c->name);
    const char *expected = c->value ? expected_value(t, bytes_of_str(c->value)) : NULL;
    if (c->value && schema->level_rules && t == schema->level_rules->given &&
        !levels_can_give(schema, bytes_of_str(c->value)))
        expected = CODED(word_level_name, "the name of a level in the schema");
    return expected ? error_set(err, ERR_INVALID,
                                CODED_AROUND(step_wrong_value, (1), "set: expected %s for '%s'"),
                                expected, c->name)
                    : ERR_OK;
}

static bool adds_expiring_points(const struct automation_step *s, const struct schema *schema)
{
    for (size_t i = 0; i < s->n_changes && s->changes[i].kind == AUTOMATION_ADD; i++) {
        const struct schema_trait *t =
            schema_trait_by_name(schema, bytes_of_str(s->changes[i].name));
        if (t && t->expires.months)
            return true;
    }
    return false;
}

static bool changes_trait(const struct automation_step *s, const struct schema_trait *t)
{
    bool changes = false;
    for (const struct automation_change *c = s->changes; c && c < s->changes + s->n_changes; c++)
        changes |= c->kind != AUTOMATION_TAG && c->kind != AUTOMATION_UNTAG &&
                   strcmp(c->name, t->name) == 0;
    return changes;
}

static enum error_code check_grant(const struct gift *g, const struct schema *schema,
                                   struct error *err)
{
    if (gift_is_declared(schema, g))
        return levels_check_grants(schema, err);
    return error_set(err, ERR_UNKNOWN_NAME,
                     CODED(grant_not_declared, "grant: expected a level of the schema's "
                                               "'steps', or a card of its 'cards'"));
}

static enum error_code check_step(const struct automation_step *s, const struct expr_scope *scope,
                                  struct error *err)
{
    enum error_code rc = check_condition("if", s->condition, scope, err);
    if (!rc)
        rc = check_condition("branch", s->branch, scope, err);
    const struct level_rules *levels = scope->schema->level_rules;
    if (!rc && levels && levels->given && changes_trait(s, levels->given_until) &&
        !changes_trait(s, levels->given))
        rc =
            error_set(err, ERR_INVALID,
                      CODED(given_date_alone, "traits: '%s' belongs to a level; send '%s' with it"),
                      levels->given_until->name, levels->given->name);
    if (!rc && s->consent && !schema_consent_by_name(scope->schema, bytes_of_str(s->consent)))
        rc = error_set(err, ERR_UNKNOWN_NAME,
                       CODED(step_unknown_consent,
                             "unknown consent '%s'; declare it under consents in cluster.yml"),
                       s->consent);
    for (size_t i = 0; !rc && i < s->n_changes; i++)
        rc = check_change(&s->changes[i], scope->schema, err);
    if (!rc && s->grant.kind)
        rc = check_grant(&s->grant, scope->schema, err);
    if (!rc && s->valid_days && !adds_expiring_points(s, scope->schema))
        rc = error_set(
            err, ERR_INVALID,
            CODED(step_last_day, "last_day needs an 'add' to a counter that has 'expires'"));
    if (rc)
        (void)error_wrap(err, CODED(in_step, "step '%s'"), s->name);
    return rc;
}

enum error_code automation_check(const struct automation *a, const struct expr_scope *scope,
                                 struct error *err)
{
    enum error_code rc = check_condition(a->is_campaign ? "audience" : "when", a->when, scope, err);
    if (!rc)
        rc = check_condition("exit", a->exit, scope, err);
    if (!rc && a->once == AUTOMATION_ORDER &&
        !schema_event_by_name(scope->schema, bytes_of_str("order")))
        rc = error_set(
            err, ERR_UNKNOWN_NAME,
            CODED(run_needs_order,
                  "a run for each order needs the event 'order'; declare it in cluster.yml"));
    for (size_t i = 0; !rc && i < a->n_steps; i++)
        rc = check_step(&a->steps[i], scope, err);
    return rc;
}

enum error_code automation_check_posts(const struct automation *a, uint32_t rules,
                                       struct error *err)
{
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (s->is_service && rules_require(rules, RULES_ONE_MODEL, "'service' on a step", err))
            return ERR_CONFLICT;
        if (s->send && !automation_is_name(bytes_of_str(s->send->name)) &&
            rules_require(rules, RULES_ONE_MODEL, "a template's name with spaces or signs", err))
            return ERR_CONFLICT;
        if (rules >= RULES_ONE_MODEL && s->post && !s->send && !s->consent && !s->is_service) {
            (void)error_set(err, ERR_INVALID, AUTOMATION_POST_NEEDS_CONSENT);
            return error_wrap(err, CODED(in_step, "step '%s'"), s->name);
        }
    }
    return ERR_OK;
}

bool automation_has_message_keys(const struct automation *a)
{
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (s->template || s->n_params > 0)
            return true;
    }
    return a->starts || a->ends;
}

bool automation_is_wide(const struct automation *a)
{
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (s->fork || s->send)
            return true;
    }
    return a->is_campaign || a->title || a->n_steps > NARROW_STEPS_MAX ||
           a->text.len > NARROW_TEXT_MAX;
}

/* Each step leads only to later ones, so one pass from the end finds the best way from each. */
int64_t automation_most(const struct automation *a,
                        int64_t (*of)(const struct automation_step *s, const void *ctx),
                        const void *ctx)
{
    int64_t from[AUTOMATION_STEPS_MAX] = {0};
    for (size_t i = a->n_steps; i-- > 0;) {
        const struct automation_step *s = &a->steps[i];
        int64_t most = s->next ? from[s->next - a->steps] : 0;
        for (size_t k = 0; k < s->n_choices; k++) {
            const struct automation_step *next = s->choices[k].next;
            if (next && from[next - a->steps] > most)
                most = from[next - a->steps];
        }
        from[i] = most + of(s, ctx);
    }
    return from[0];
}

/* --- edits --- */

static const struct automation_step *find_step(const struct automation *a, const char *name)
{
    for (size_t i = 0; i < a->n_steps; i++) {
        if (strcmp(a->steps[i].name, name) == 0)
            return &a->steps[i];
    }
    return NULL;
}

static const char *list_of(const struct automation_step *s)
{
    return s->within ? s->within->mark : "";
}

/* A person who has taken a removed choice would choose again, and get the steps of two lists. */
static enum error_code check_kept_step(const struct automation_step *old,
                                       const struct automation_step *s, struct error *err)
{
    if (strcmp(list_of(old), list_of(s)) != 0)
        return error_set(err, ERR_CONFLICT,
                         CODED(step_changes_list,
                               "step '%s' cannot move to another list: people who have had "
                               "it would go on in that one; leave it where it is"),
                         s->name);
    bool keeps = old->fork == s->fork && old->n_choices <= s->n_choices;
    for (size_t i = 0; keeps && i < old->n_choices; i++)
        keeps = strcmp(old->choices[i].name, s->choices[i].name) == 0;
    if (keeps)
        return ERR_OK;
    return error_set(
        err, ERR_CONFLICT,
        old->fork == s->fork
            ? CODED(variant_removed,
                    "step '%s' must keep its variants in their order: people would draw again; "
                    "give a variant the share 0, and add new ones at the end")
            : CODED(step_changes_kind, "step '%s' cannot gain or lose its 'branch' or 'variants': "
                                       "people would take it again; add a step with another name"),
        s->name);
}

static enum error_code check_edited_steps(const struct automation *old, const struct automation *a,
                                          struct error *err)
{
    const struct automation_step *previous = NULL;
    const char *removed = NULL;
    size_t n_kept = 0;
    for (size_t i = 0; i < old->n_steps; i++) {
        const struct automation_step *s = find_step(a, old->steps[i].name);
        if (!s) {
            removed = old->steps[i].name;
            continue;
        }
        if (check_kept_step(&old->steps[i], s, err) != ERR_OK)
            return ERR_CONFLICT;
        if (previous && s < previous)
            return error_set(err, ERR_CONFLICT,
                             CODED(step_moved, "step '%s' cannot move before '%s': people who are "
                                               "under way would miss one; keep the order"),
                             s->name, previous->name);
        previous = s;
        n_kept++;
    }
    if (removed && n_kept < a->n_steps)
        return error_set(err, ERR_CONFLICT,
                         CODED(step_renamed,
                               "step '%s' cannot be renamed: people who are under way would get "
                               "it again. Keep its name, or add and remove steps in two edits"),
                         removed);
    return ERR_OK;
}

/* NULL: the edit keeps all that has decided a campaign's entries. */
static const char *changed_entry_key(const struct automation *old, const struct automation *a)
{
    if (strcmp(old->when, a->when) != 0)
        return "audience";
    if (!bytes_equal(bytes_of_str(old->at), bytes_of_str(a->at)))
        return "at";
    return old->control != a->control ? "control" : NULL;
}

enum error_code automation_check_edit(const struct automation *old, const struct automation *a,
                                      struct error *err)
{
    const char *key = a->is_campaign ? changed_entry_key(old, a) : NULL;
    if (key)
        return error_set(err, ERR_CONFLICT,
                         CODED(campaign_key_fixed,
                               "'%s' cannot change, because the campaign has drawn its "
                               "audience; define a campaign with another name"),
                         key);
    if (old->once != a->once || old->is_from_start != a->is_from_start)
        return error_set(err, ERR_CONFLICT,
                         CODED(automation_key_fixed,
                               "'%s' cannot change, because the records of steps depend "
                               "on it; define an automation with another name"),
                         old->once != a->once ? "once" : "from");
    if (a->budget && old->counter && strcmp(old->counter, a->counter) != 0)
        return error_set(
            err, ERR_CONFLICT,
            CODED(budget_counter_fixed,
                  "the budget must be of '%s', which the records of steps have counted; for "
                  "another counter, define an automation with another name"),
            old->counter);
    return check_edited_steps(old, a, err);
}
