#include <cluster/schema_change.h>

#include "config_internal.h"
#include "schema_comparing.h"

#include <cluster/hashed.h>
#include <cluster/levels.h>

#include <stdio.h>
#include <string.h>

enum { HELD_BY_MAX = 2 * NAME_MAX_LEN + 32 };

static const char LEAVE_IT[] = CODED(leave_declared, "Leave it declared.");

/* The change may give the same message other fields, so that it is no copy any more. */
#define RESENT                                                                                     \
    CODED(do_not_repeat_imports,                                                                   \
          " Do not repeat old imports without 'updated': they may overrule later corrections.")

/* `before`, the name and `behind` form the segment expression that finds its holders. */
static void say_removed(const struct comparing *c, const char *kind, const char *name,
                        const char *before, const char *behind, const char *advice)
{
    char text[TEXT_MAX], held_by[HELD_BY_MAX];
    (void)snprintf(text, sizeof text, CODED_AROUND(schema_name_removed, (1), "%s %s goes."), kind,
                   name);
    (void)snprintf(held_by, sizeof held_by, "%s%s%s", before, name, behind);
    c->cb(c->ctx, &(struct schema_change){SCHEMA_REMOVES, text, held_by, advice});
}

static void compare_search(const struct comparing *c, const char *kind, const char *name, bool was,
                           bool is)
{
    if (was != is)
        say(c, SCHEMA_CHANGES, CODED_AROUND(search_changed, (1, 3), "%s %s: the search %s."), kind,
            name,
            is ? CODED(word_searched, "finds people by it, also by stored values")
               : CODED(word_not_searched, "no longer uses it"));
}

/* --- identities --- */

static void compare_limit(const struct comparing *c, const struct schema_namespace *was,
                          const struct schema_namespace *now)
{
    if (now->limit > was->limit)
        say(c, SCHEMA_CHANGES,
            CODED(identity_limit_raised, "identity %s: a person may hold %u, not %u. A link that "
                                         "was refused is made when an event shows it again."),
            now->name, now->limit, was->limit);
    if (now->limit < was->limit)
        say(c, SCHEMA_CHANGES,
            CODED_AROUND(identity_limit_lowered, (4),
                         "identity %s: a person may hold %u, not %u.%s"),
            now->name, now->limit, was->limit,
            now->keeps_newest ? ""
                              : CODED(excess_identities_stay,
                                      " People who hold more keep them and get no new ones."));
}

/* `was` NULL: the namespace is new. */
static void compare_hash(const struct comparing *c, const struct schema_namespace *was,
                         const struct schema_namespace *now)
{
    if (hashed_is_same(was ? was->hash : NULL, now->hash))
        return;
    if (!now->hash) {
        say(c, SCHEMA_CHANGES,
            CODED(hash_removed, "identity %s is no hash any more. People keep their values, also "
                                "when the hashed identity leaves them."),
            now->name);
    } else if (was && was->hash) {
        say(c, SCHEMA_REFUSED,
            CODED(hash_fixed,
                  "identity %s: its hash or key cannot change: people hold the old hashes. Declare "
                  "an identity of another name for the new ones, and take 'hash' from this one."),
            now->name);
    } else {
        say(c, SCHEMA_CHANGES,
            CODED(hash_added, "identity %s is a hash of %s, and has its limit. People who have a "
                              "value and its hash are merged: by their next event, or by 'oneidctl "
                              "hash link', which 'schema apply' runs."),
            now->name, now->hash->of_name);
        if (was)
            say(c, SCHEMA_CHANGES,
                CODED_AROUND(hash_form, (3),
                             "identity %s: people are found by it only if it has %zu hex digits in "
                             "%s case."),
                now->name, now->hash->len,
                now->hash->is_upper ? CODED(word_upper, "upper") : CODED(word_lower, "lower"));
    }
}

static void compare_namespace(const struct comparing *c, const struct schema_namespace *was,
                              const struct schema_namespace *now)
{
    if (was->normalize != now->normalize)
        say(c, SCHEMA_REFUSED,
            CODED(normalize_fixed, "identity %s: 'normalize' cannot change: the values that people "
                                   "hold are written the old way and would not be found again. "
                                   "Declare an identity of another name for the new way."),
            now->name);
    else if (was->country != now->country)
        say(c, SCHEMA_CHANGES,
            CODED(
                country_changed,
                "identity %s: numbers without a calling code are of another country from now on."),
            now->name);
    if (was->is_walk_in != now->is_walk_in)
        say(c, SCHEMA_REFUSED,
            CODED(walk_in_fixed,
                  "identity %s: 'walk_in' cannot change: it decides who is a member. "
                  "Declare an identity of another name."),
            now->name);
    compare_limit(c, was, now);
    compare_search(c, CODED(word_identity, "identity"), now->name, was->is_searched,
                   now->is_searched);
    if (now->keeps_newest && (!was->keeps_newest || now->limit < was->limit))
        say(c, SCHEMA_CHANGES,
            CODED(identity_keeps_newest,
                  "identity %s: people keep their newest %u; their next event frees the others."),
            now->name, now->limit);
    if (was->keeps_newest && !now->keeps_newest)
        say(c, SCHEMA_CHANGES,
            CODED(identity_refuses_excess,
                  "identity %s: one beyond the limit is refused from now on."),
            now->name);
    if (was->bridges != now->bridges)
        say(c, SCHEMA_CHANGES,
            CODED_AROUND(joining_changed, (2),
                         "identity %s: %s. People who are joined stay joined."),
            now->name,
            now->bridges ? CODED(word_joins, "it joins people from now on")
                         : CODED(word_joins_nobody, "it joins nobody any more"));
    if (!is_same_list(was->block, was->n_block, now->block, now->n_block))
        say(c, SCHEMA_CHANGES,
            CODED(blocked_changed,
                  "identity %s: other values are blocked. People who hold one keep it; events do "
                  "not find them by it, and count for somebody else if they are sent again."),
            now->name);
}

static void compare_namespaces(const struct comparing *c, const struct schema *was,
                               const struct schema *now)
{
    bool is_other_order = false;
    size_t k = 0;
    for (size_t i = 0; i < was->n_namespaces; i++) {
        if (!schema_namespace_by_id(now, was->namespaces[i].id))
            say_removed(c, "identity", was->namespaces[i].name, "has(", ")", LEAVE_IT);
    }
    for (size_t i = 0; i < now->n_namespaces; i++) {
        const struct schema_namespace *n = &now->namespaces[i];
        const struct schema_namespace *old = schema_namespace_by_id(was, n->id);
        if (!old)
            say(c, SCHEMA_CHANGES, CODED(identity_added, "identity %s is new."), n->name);
        compare_hash(c, old, n);
        if (!old)
            continue;
        compare_namespace(c, old, n);
        is_other_order = is_other_order || (size_t)(old - was->namespaces) < k;
        k = (size_t)(old - was->namespaces);
    }
    if (is_other_order)
        say(c, SCHEMA_CHANGES,
            CODED(strongest_changed,
                  "Another identity of an event is its strongest. Do not repeat old imports: an "
                  "event whose link was refused would count again, for the other person."));
}

/* --- traits --- */

static bool is_text(const struct schema_trait *t)
{
    return t->type == TRAIT_ENUM || t->type == TRAIT_STRING;
}

static void compare_expiry(const struct comparing *c, const char *name, struct schema_expiry was,
                           struct schema_expiry now)
{
    if (was.months && !now.months)
        say(c, SCHEMA_REFUSED,
            CODED(expiry_fixed, "trait %s: 'expires' cannot go: expired points would come back. "
                                "Set 'months: %d' for new points."),
            name, EXPIRY_MONTHS_MAX);
    else if (now.months && !was.months)
        say(c, SCHEMA_CHANGES,
            CODED(expiry_added, "trait %s: points that are added from now on expire. Present "
                                "balances never expire, and are spent last."),
            name);
    else if (was.months != now.months || was.at != now.at)
        say(c, SCHEMA_CHANGES,
            CODED(expiry_changed, "trait %s: points that are added from now on expire by the new "
                                  "rule. Present ones keep their day."),
            name);
}

static void compare_counter(const struct comparing *c, const struct schema_trait *was,
                            const struct schema_trait *now)
{
    compare_expiry(c, now->name, was->expires, now->expires);
    if (was->has_min != now->has_min)
        say(c, SCHEMA_CHANGES, CODED_AROUND(minimum_changed, (2), "trait %s: a negative 'add' %s."),
            now->name,
            now->has_min ? CODED(word_is_spend, "is a spend. Negative balances stay")
                         : CODED(word_may_overdraw, "may make the balance negative"));
    if (was->has_ledger != now->has_ledger)
        say(c, SCHEMA_CHANGES, CODED_AROUND(ledger_changed, (2), "trait %s: statements list %s."),
            now->name,
            now->has_ledger ? CODED(word_ledger_on, "its changes from now on")
                            : CODED(word_ledger_off, "no new changes. Stored entries stay"));
    if (was->pending_days && !now->pending_days)
        say(c, SCHEMA_CHANGES,
            CODED(pending_removed, "trait %s: pending points can be spent at once."), now->name);
    else if (was->pending_days != now->pending_days)
        say(c, SCHEMA_CHANGES,
            CODED(pending_changed, "trait %s: points that are added from now on are pending for %u "
                                   "days. Present ones keep their first day."),
            now->name, now->pending_days);
    schema_compare_pending_from(c, was, now);
}

static void compare_birthday(const struct comparing *c, const struct schema_trait *was,
                             const struct schema_trait *now)
{
    if (was->is_birthday && !now->is_birthday)
        say(c, SCHEMA_REFUSED,
            CODED(birthday_fixed, "trait %s: 'birthday' cannot go: lunar birthdays and those "
                                  "without a year are no dates. Declare a trait of another name."),
            now->name);
    else if (now->is_birthday && !was->is_birthday)
        say(c, SCHEMA_CHANGES,
            CODED(birthday_added,
                  "trait %s: it also takes lunar birthdays and those without a year. Programs that "
                  "read it may get lunar:1990-08-15 or --12-31. This cannot be taken back."),
            now->name);
}

/* Does unsetting, removing and declaring it again leave no old value to be seen? A sum cannot be
 * unset. `first`, `min` and `max` keep their value beneath a removal. An unlink can uncover a
 * removed value, and numbers and dates are stored alike. */
static bool can_redeclare(const struct schema_trait *was, const struct schema_trait *now)
{
    bool keeps_value =
        was->merge == MERGE_FIRST || was->merge == MERGE_MIN || was->merge == MERGE_MAX;
    bool is_stored_alike = (was->type == TRAIT_NUMBER && now->type == TRAIT_DATE) ||
                           (was->type == TRAIT_DATE && now->type == TRAIT_NUMBER);
    return was->merge != MERGE_SUM && !(keeps_value && was->merge == now->merge) &&
           !is_stored_alike;
}

static void compare_trait(const struct comparing *c, const struct schema_trait *was,
                          const struct schema_trait *now)
{
    bool is_other_type = was->type != now->type && !(is_text(was) && is_text(now));
    if (is_other_type || (was->merge == MERGE_SUM) != (now->merge == MERGE_SUM))
        say(c, SCHEMA_REFUSED,
            CODED_AROUND(trait_not_convertible, (3),
                         "trait %s: '%s' cannot change this way: the stored values cannot be "
                         "converted. Declare a trait of another name, %s."),
            now->name, is_other_type ? "type" : "merge",
            can_redeclare(was, now)
                ? CODED(word_or_redeclare, "or unset this one, remove it and declare it again")
                : CODED(word_and_send_there, "and send its values there"));
    else if (was->merge != now->merge)
        say(c, SCHEMA_CONVERTS,
            CODED(merge_changed,
                  "trait %s: 'merge' changes. Stored values stay, and compete with new ones by the "
                  "new policy; values that the old policy discarded do not come back."),
            now->name);
    else if (was->type != now->type)
        say(c, SCHEMA_CONVERTS,
            CODED(type_changed, "trait %s: 'type' changes. Stored values stay."), now->name);
    else if (!is_same_list(was->sources, was->n_sources, now->sources, now->n_sources))
        say(c, SCHEMA_CHANGES,
            CODED(ranking_changed,
                  "trait %s: the ranking of its sources changes, also for stored values."),
            now->name);
    if (is_other_type)
        return;
    compare_counter(c, was, now);
    compare_birthday(c, was, now);
    schema_compare_coupon(c, was, now);
    compare_search(c, CODED(word_trait, "trait"), now->name, was->is_searched, now->is_searched);
}

static void say_coupon_removed(const struct comparing *c, const struct schema_trait *t)
{
    char behind[HELD_BY_MAX] = " > 0";
    if (t->pending_days)
        (void)snprintf(behind, sizeof behind, " > 0 or (pending(%s) > 0)", t->name);
    say_removed(
        c, "trait", t->name, "", behind,
        CODED(leave_until_spent, "Leave it declared until its coupons are used or have expired."));
}

/* A sum cannot be unset. Only the policy `latest` lets a removal win over all stored values. */
static void say_trait_removed(const struct comparing *c, const struct schema_trait *t)
{
    char advice[TEXT_MAX];
    bool is_ready = t->merge == MERGE_LATEST || t->type == TRAIT_SET;
    (void)snprintf(
        advice, sizeof advice,
        is_ready ? CODED(leave_or_delete, "Leave it declared, or delete its values: oneidctl "
                                          "update 'exists(%s)' --unset %s --job NAME")
                 : CODED(leave_or_convert,
                         "Leave it declared, or convert it to 'merge: latest' and then delete its "
                         "values: oneidctl update 'exists(%s)' --unset %s --job NAME"),
        t->name, t->name);
    say_removed(c, "trait", t->name, "exists(", ")", t->merge == MERGE_SUM ? LEAVE_IT : advice);
}

static void compare_traits(const struct comparing *c, const struct schema *was,
                           const struct schema *now)
{
    for (size_t i = 0; i < was->n_traits; i++) {
        if (schema_trait_by_id(now, was->traits[i].id))
            continue;
        if (was->traits[i].coupon)
            say_coupon_removed(c, &was->traits[i]);
        else
            say_trait_removed(c, &was->traits[i]);
    }
    for (size_t i = 0; i < now->n_traits; i++) {
        const struct schema_trait *old = schema_trait_by_id(was, now->traits[i].id);
        if (old)
            compare_trait(c, old, &now->traits[i]);
        else
            say(c, SCHEMA_CHANGES, CODED(trait_added, "trait %s is new."), now->traits[i].name);
    }
}

/* --- events --- */

static bool has_same_fields(const struct schema_event *a, const struct schema_event *b)
{
    bool same = a->n_fields == b->n_fields;
    for (size_t i = 0; i < a->n_fields && same; i++)
        same = a->fields[i].id == b->fields[i].id && a->fields[i].type == b->fields[i].type &&
               a->fields[i].summed == b->fields[i].summed;
    return same;
}

/* Numbers and enums come first. */
static const struct schema_field *field_at(const struct schema_event *e, size_t i)
{
    return i < e->n_fields ? &e->fields[i] : &e->texts[i - e->n_fields];
}

static void compare_fields(const struct comparing *c, const struct schema_event *was,
                           const struct schema_event *now)
{
    for (size_t i = 0; i < now->n_fields + now->n_texts; i++) {
        const struct schema_field *f = field_at(now, i), *old = schema_any_field_by_id(was, f->id);
        if (old && old->type != f->type)
            say(c, SCHEMA_REFUSED,
                CODED(field_type_fixed,
                      "event %s: the type of field %s cannot change: its stored values would mean "
                      "something else. Declare a field of another name."),
                now->name, f->name);
        else if (old && old->is_money != f->is_money)
            say(c, SCHEMA_CHANGES,
                CODED_AROUND(field_money_changed, (3),
                             "event %s: field %s is %s from now on. Stored values stay."),
                now->name, f->name,
                f->is_money ? CODED(word_money, "money") : CODED(word_no_money, "no money"));
        else if (!old && f->type == FIELD_TEXT)
            say(c, SCHEMA_CHANGES, CODED(text_field_added, "event %s: text %s is new."), now->name,
                f->name);
        if (f->is_charge != (old && old->is_charge))
            say(c, SCHEMA_CHANGES,
                CODED_AROUND(field_charge_changed, (3),
                             "event %s: field %s is %s from now on. A stored record changes only "
                             "with its next version.") RESENT,
                now->name, f->name,
                f->is_charge ? CODED(word_a_charge, "a charge")
                             : CODED(word_no_charge, "no charge"));
    }
    for (size_t i = 0; i < was->n_fields + was->n_texts; i++) {
        if (!schema_any_field_by_id(now, field_at(was, i)->id))
            say(c, SCHEMA_CHANGES,
                CODED(field_removed, "event %s: field %s is removed. Its stored values are hidden "
                                     "until it is declared again."),
                now->name, field_at(was, i)->name);
    }
}

/* True if schema_key_join gives each stored record its present key. */
static bool keeps_keys(const struct schema_event *was, const struct schema_event *now)
{
    if (now->n_scopes < was->n_scopes)
        return false;
    size_t n_new = now->n_scopes - was->n_scopes;
    bool keeps = true;
    for (size_t i = 0; i < n_new && keeps; i++)
        keeps = now->scopes[i].fallback.len > 0;
    for (size_t i = 0; i < was->n_scopes && keeps; i++) {
        const struct schema_key_scope *a = &was->scopes[i], *b = &now->scopes[n_new + i];
        keeps = a->field->id == b->field->id && bytes_equal(a->fallback, b->fallback);
    }
    return keeps;
}

static void compare_scopes(const struct comparing *c, const struct schema_event *was,
                           const struct schema_event *now)
{
    if (!keeps_keys(was, now)) {
        say(c, SCHEMA_REFUSED,
            CODED(key_parts_fixed, "event %s: 'key' and 'key_default' cannot change this way: "
                                   "stored records would count again. A key can only gain first "
                                   "parts, each with the 'key_default' that stored records get."),
            now->name);
        return;
    }
    for (size_t i = 0; i < now->n_scopes - was->n_scopes; i++)
        say(c, SCHEMA_CHANGES,
            CODED(key_part_added, "event %s: its key gains %s, and all stored records belong to "
                                  "its 'key_default'. One that is sent again with another %s "
                                  "counts again, and such a refund or void does not find it.")
                RESENT,
            now->name, now->scopes[i].field->name, now->scopes[i].field->name);
}

static void compare_history(const struct comparing *c, const struct schema_event *was,
                            const struct schema_event *now)
{
    if (was->key && was->key != now->key)
        say(c, SCHEMA_REFUSED,
            CODED(event_key_fixed,
                  "event %s: 'key' cannot change or go: stored records would count again with "
                  "their next version. Declare an event of another name."),
            now->name);
    else if (now->key && !was->key)
        say(c, SCHEMA_CHANGES,
            CODED(event_key_added,
                  "event %s: messages with %s can be corrected from now on. Earlier ones stay as "
                  "they are; they count again if they are sent with another message_id."),
            now->name, schema_any_field_by_id(now, now->key)->name);
    else
        compare_scopes(c, was, now);
    if (now->history_days > was->history_days)
        say(c, SCHEMA_CHANGES,
            CODED_AROUND(
                history_grows, (3),
                "event %s: its history grows to %u days, from now on. min(), max(), conditions on "
                "numbers and windows in hours will see only events that arrive from now on%s."),
            now->name, now->history_days,
            was->history_days ? CODED(and_present_history, ", and those that it has now") : "");
    if (now->history_days < was->history_days)
        say(c, SCHEMA_CHANGES,
            CODED(history_shrinks,
                  "event %s: its history has %u days, not %u. Older ones are deleted."),
            now->name, now->history_days, was->history_days);
}

static void compare_event(const struct comparing *c, const struct schema_event *was,
                          const struct schema_event *now)
{
    compare_fields(c, was, now);
    schema_compare_earning(c, was, now);
    schema_compare_inherit(c, now->name, was->inherit, now->inherit);
    schema_compare_rated(c, was, now);
    compare_search(c, CODED(word_event, "event"), now->name, was->is_searched, now->is_searched);
    if (now->is_passive && !was->is_passive)
        say(c, SCHEMA_CHANGES,
            CODED(event_keeps_nobody,
                  "event %s: later ones by One-ID keep nobody through an undo."),
            now->name);
    if (was->is_passive && !now->is_passive)
        say(c, SCHEMA_CHANGES,
            CODED(event_keeps_people, "event %s: later ones keep their people through an undo."),
            now->name);
    if (!now->parent)
        compare_history(c, was, now);
    if (now->keep_days > was->keep_days && !now->parent)
        say(c, SCHEMA_CHANGES,
            CODED(
                retention_grows,
                "event %s: kept for %u days, not %u. Days beyond the old limit may be incomplete."),
            now->name, now->keep_days, was->keep_days);
    if (now->keep_days < was->keep_days && !now->parent)
        say(c, SCHEMA_CHANGES,
            CODED(retention_shrinks, "event %s: kept for %u days, not %u. Older days are deleted."),
            now->name, now->keep_days, was->keep_days);
    if (!has_same_fields(was, now) || was->counted != now->counted)
        say(c, SCHEMA_CHANGES,
            CODED(event_fields_changed, "event %s: its fields or metrics change."), now->name);
}

/* `e` may be NULL. */
static bool derives(const struct schema_event *e, const struct schema_field *like)
{
    const struct schema_field *f =
        e ? schema_indexed_field_by_name(e, bytes_of_str(like->name)) : NULL;
    return f && f->is_derived && f->type == like->type;
}

static void compare_derived(const struct comparing *c, const struct schema *was,
                            const struct schema *now)
{
    for (size_t i = 0; i < was->n_events; i++) {
        const struct schema_event *old = &was->events[i], *e = schema_event_by_id(now, old->id);
        if (!e && old->reversal == REVERSAL_ENTRY)
            say(c, SCHEMA_CHANGES,
                CODED(entries_removed, "event %s goes. Stored events stay as they are."),
                old->name);
        for (size_t k = old->n_fields; e && k < schema_n_indexed(old); k++) {
            if (!derives(e, &old->fields[k]))
                say(c, SCHEMA_CHANGES,
                    CODED(derived_field_removed,
                          "event %s: %s is no longer derived from the order."),
                    e->name, old->fields[k].name);
        }
    }
    for (size_t i = 0; i < now->n_events; i++) {
        const struct schema_event *e = &now->events[i], *old = schema_event_by_id(was, e->id);
        if (!old && e->reversal == REVERSAL_ENTRY)
            say(c, SCHEMA_CHANGES,
                CODED(entries_added,
                      "event %s is new. It covers stored orders too. A closed month still changes "
                      "with a correction, a late message, an undo or an erase."),
                e->name);
        for (size_t k = e->n_fields; old && k < schema_n_indexed(e); k++) {
            if (!derives(old, &e->fields[k]))
                say(c, SCHEMA_CHANGES,
                    CODED(derived_field_added, "event %s: %s is derived from the order, for all "
                                               "orders that the history has."),
                    e->name, e->fields[k].name);
        }
    }
}

static void compare_events(const struct comparing *c, const struct schema *was,
                           const struct schema *now)
{
    for (size_t i = 0; i < was->n_events; i++) {
        if (!was->events[i].reversal && !was->events[i].is_built_in &&
            !schema_event_by_id(now, was->events[i].id))
            say_removed(c, "event", was->events[i].name, "last(", ") >= 1900-01-01", LEAVE_IT);
    }
    for (size_t i = 0; i < now->n_events && !now->events[i].reversal; i++) {
        const struct schema_event *old = schema_event_by_id(was, now->events[i].id);
        if (old)
            compare_event(c, old, &now->events[i]);
        else
            say(c, SCHEMA_CHANGES, CODED(event_added, "event %s is new."), now->events[i].name);
    }
}

/* --- the rest --- */

/* Without the channel, a yes to its purpose would outweigh the channel's opt-outs. No condition
 * tells an opt-out from silence, so this guards all who lack its consent and might gain another. */
static void say_channel_removed(const struct comparing *c, const struct schema_consent *channel,
                                const struct schema *was, const struct schema_consent *purpose)
{
    char text[TEXT_MAX], held_by[HELD_BY_MAX];
    bool gains = purpose->n_channels == 0;
    for (size_t i = 1; i <= purpose->n_channels; i++)
        gains |= !schema_consent_by_id(was, purpose[i].id);
    (void)snprintf(text, sizeof text,
                   CODED(consent_channel_removed, "consent %s goes, and with it its opt-outs."),
                   channel->name);
    const int len = snprintf(held_by, sizeof held_by, "not (consent(%s))", channel->name);
    if (!gains)
        (void)snprintf(held_by + len, sizeof held_by - (size_t)len, " and (consent(%s))",
                       purpose[1].name);
    c->cb(c->ctx, &(struct schema_change){
                      SCHEMA_REMOVES, text, held_by,
                      CODED(keep_consent_channel,
                            "These people may have said no. Leave it declared, under this name.")});
}

/* Shards keep the statements of a consent that is not declared, so a whole purpose may go. */
static void compare_consents(const struct comparing *c, const struct schema *was,
                             const struct schema *now)
{
    for (size_t i = 0; i < was->n_consents; i++) {
        const struct schema_consent *purpose = schema_consent_by_id(now, was->consents[i].purpose);
        if (schema_consent_by_id(now, was->consents[i].id))
            continue;
        if (purpose)
            say_channel_removed(c, &was->consents[i], was, purpose);
        else
            say(c, SCHEMA_CHANGES,
                CODED(consent_removed,
                      "consent %s goes, and takes no more statements. Each stored yes and no holds "
                      "again if it is declared again; none passes to another name."),
                was->consents[i].name);
    }
    for (size_t i = 0; i < now->n_consents; i++) {
        const struct schema_consent *purpose = schema_consent_by_id(was, now->consents[i].purpose);
        if (schema_consent_by_id(was, now->consents[i].id))
            continue;
        if (purpose)
            say(c, SCHEMA_CHANGES,
                CODED(consent_channel_added, "consent %s is new. A stored yes to %s covers it at "
                                             "once, whatever the person said of other channels."),
                now->consents[i].name, purpose->name);
        else
            say(c, SCHEMA_CHANGES, CODED(consent_added, "consent %s is new."),
                now->consents[i].name);
    }
}

static void compare_number(const struct comparing *c, const char *what, uint32_t was, uint32_t now)
{
    if (was != now)
        say(c, SCHEMA_CHANGES, CODED(schema_number_changed, "%s: %u, not %u."), what, now, was);
}

static bool has_same_rates(const struct schema *a, const struct schema *b)
{
    size_t same = 0;
    for (size_t i = 0; i < a->n_rates; i++) {
        for (size_t k = 0; k < b->n_rates; k++)
            same += a->rates[i].rate == b->rates[k].rate &&
                    strcmp(a->rates[i].currency, b->rates[k].currency) == 0;
    }
    return same == a->n_rates && same == b->n_rates;
}

static void compare_money(const struct comparing *c, const struct schema *was,
                          const struct schema *now)
{
    if (was->currency && (!now->currency || strcmp(was->currency, now->currency) != 0))
        say(c, SCHEMA_REFUSED,
            CODED(currency_fixed, "currency cannot change or go: stored amounts are in %s."),
            was->currency);
    else if (now->currency && !was->currency)
        say(c, SCHEMA_CHANGES,
            CODED(currency_added, "currency: stored amounts count as %s. An amount in a currency "
                                  "without a rate is refused from now on."),
            now->currency);
    if (!has_same_rates(was, now))
        say(c, SCHEMA_CHANGES,
            CODED(rates_changed, "The rates change, for new messages. Stored amounts stay."));
}

static void compare_intake(const struct comparing *c, const struct cluster_config *was,
                           const struct cluster_config *now)
{
    const struct schema *a = &was->schema, *b = &now->schema;
    if (strcmp(was->timezone, now->timezone) != 0)
        say(c, SCHEMA_REFUSED,
            CODED(timezone_fixed,
                  "timezone cannot change: stored events are counted in days of %s."),
            was->timezone);
    if (was->is_strict != now->is_strict)
        say(c, SCHEMA_CHANGES,
            CODED_AROUND(strict_changed, (1), "strict: a field that does not fit %s."),
            now->is_strict ? CODED(word_refuses_event, "refuses its event")
                           : CODED(word_left_out, "is left out"));
    if (was->unreadable != now->unreadable)
        say(c, SCHEMA_CHANGES,
            CODED_AROUND(unreadable_changed, (1),
                         "unreadable: a counter or an amount that cannot be read %s."),
            now->unreadable == UNREADABLE_IGNORE ? CODED(word_left_out, "is left out")
                                                 : CODED(word_refuses_event, "refuses its event"));
    if (was->earliest_ms != now->earliest_ms)
        say(c, SCHEMA_CHANGES,
            CODED(earliest_changed, "earliest: the oldest accepted event date changes."));
    if (!is_same_list(a->own_message_ids, a->n_own_message_ids, b->own_message_ids,
                      b->n_own_message_ids))
        say(c, SCHEMA_CHANGES,
            CODED(own_message_ids_changed,
                  "own_message_ids: for a source that is added or removed, events sent before now "
                  "count again if they are sent again. Pause it for the change, and do not repeat "
                  "old imports."));
}

void schema_compare(const struct cluster_config *was, const struct cluster_config *now,
                    schema_change_cb cb, void *ctx)
{
    struct comparing c = {cb, ctx};
    compare_intake(&c, was, now);
    compare_namespaces(&c, &was->schema, &now->schema);
    compare_traits(&c, &was->schema, &now->schema);
    compare_events(&c, &was->schema, &now->schema);
    compare_derived(&c, &was->schema, &now->schema);
    compare_consents(&c, &was->schema, &now->schema);
    schema_compare_tables(&c, &was->schema, &now->schema);
    compare_money(&c, &was->schema, &now->schema);
    schema_compare_levels(&c, &was->schema, &now->schema);
    compare_number(&c, "tags.max_per_profile", was->schema.tags_max, now->schema.tags_max);
    compare_number(&c, "limits.dedup_hours", was->dedup_hours, now->dedup_hours);
    compare_number(&c, "limits.dedup_min", was->dedup_min, now->dedup_min);
    compare_number(&c, "limits.dedup_max", was->dedup_max, now->dedup_max);
    compare_number(&c, "limits.redirect_days", was->redirect_days, now->redirect_days);
    compare_number(&c, "limits.watch_idle_days", was->watch_idle_days, now->watch_idle_days);
    compare_number(&c, "limits.import_undo_days", was->import_undo_days, now->import_undo_days);
}

struct verdict {
    bool may_convert;
    struct error first;
};

static void keep_refusal(void *ctx, const struct schema_change *c)
{
    struct verdict *v = ctx;
    if (v->first.code != ERR_OK)
        return;
    if (c->effect == SCHEMA_REFUSED)
        (void)error_set(&v->first, ERR_CONFLICT, "%s", c->text);
    else if (c->effect == SCHEMA_CONVERTS && !v->may_convert)
        (void)error_set(
            &v->first, ERR_CONFLICT,
            CODED_AROUND(conversion_not_asked, (1), "a conversion must be asked for: %s"), c->text);
}

enum error_code schema_check_change(const struct cluster_config *was,
                                    const struct cluster_config *now, bool may_convert,
                                    struct error *err)
{
    struct verdict v = {.may_convert = may_convert};
    schema_compare(was, now, keep_refusal, &v);
    if (err && v.first.code != ERR_OK)
        *err = v.first;
    return v.first.code;
}

bool schema_changes_trait(const struct schema *was, const struct schema_trait *t)
{
    const struct schema_trait *old = schema_trait_by_id(was, t->id);
    return old && (old->type != t->type || old->merge != t->merge ||
                   (old->pending_days > 0) != (t->pending_days > 0) ||
                   !is_same_list(old->sources, old->n_sources, t->sources, t->n_sources));
}

/* A longer history would show single events whose sheets are gone. */
static bool changes_singles(const struct schema_event *was, const struct schema_event *now)
{
    return now->history_days > was->history_days || (was->history_days && !now->history_days);
}

static bool has_same_derived(const struct schema_event *a, const struct schema_event *b)
{
    const struct schema_field *x = a->fields + a->n_fields, *y = b->fields + b->n_fields;
    bool same = a->n_derived == b->n_derived;
    for (size_t i = 0; i < a->n_derived && same; i++)
        same = x[i].id == y[i].id && x[i].type == y[i].type;
    return same;
}

bool schema_changes_event(const struct schema *was, const struct schema_event *e, bool has_singles)
{
    const struct schema_event *old = schema_event_by_id(was, e->id);
    if (!old && e->reversal == REVERSAL_ENTRY)
        return schema_event_by_id(was, e->parent) != NULL;
    return old && (!has_same_fields(old, e) || !has_same_derived(old, e) ||
                   e->keep_days > old->keep_days || (has_singles && changes_singles(old, e)));
}

bool schema_changes_consent(const struct schema *was, const struct schema_consent *c)
{
    const struct schema_consent *old = schema_consent_by_id(was, c->id);
    bool changes = !old || old->n_channels != c->n_channels;
    for (size_t i = 1; i <= c->n_channels && !changes; i++)
        changes = !schema_consent_by_id(was, c[i].id);
    return changes;
}

bool schema_changes_index(const struct schema *was, const struct schema *now, bool has_singles)
{
    bool changes = schema_changes_levels(was, now);
    for (size_t i = 0; i < now->n_traits && !changes; i++)
        changes = schema_changes_trait(was, &now->traits[i]);
    for (size_t i = 0; i < now->n_events && !changes; i++)
        changes = schema_changes_event(was, &now->events[i], has_singles);
    return changes;
}
