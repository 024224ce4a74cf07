/* Earning by the schema's rules. A record gets their terms, from which shards compute its points.
 * A plain event never changes, so it gets the points themselves. */
#include "preparing.h"

#include <base/coded.h>
#include <proto/earn_rules.h>

/* A message that names the counter keeps its number. */
static bool is_named(const struct event_message *e, const struct schema_trait *counter)
{
    for (size_t i = 0; counter && i < e->n_counters; i++) {
        if (bytes_equal(e->counters[i].name, bytes_of_str(counter->name)) &&
            !value_is_blank(&e->counters[i]))
            return true;
    }
    return false;
}

static struct earn_values earn_values_of(const struct preparing *r, const struct event_values *v)
{
    return (struct earn_values){v->fields, v->lines,       v->n_lines,
                                v->rate,   r->rules->rows, !r->rules->makes_patches};
}

/* Rules and counters are both sorted by id, so a counter keeps its place when the next is added. */
enum error_code prepare_terms(struct preparing *r, const struct event_values *values,
                              struct buf *out)
{
    const struct schema_event *e = r->declared;
    const struct version *v = &r->version->v;
    const struct schema_earn *added = NULL;
    struct earn_values given = earn_values_of(r, values);
    bool knows_day = r->is_whole && (v->flags & VERSION_IS_DATED);
    size_t place = 0, n_gifts = 0;
    if (r->event->is_public || (v->flags & VERSION_IS_VOID) || !(r->is_whole || v->is_exchange))
        return ERR_OK;
    for (size_t i = 0; i < e->n_earn; i++) {
        const struct schema_earn *rule = &e->earn[i];
        if ((knows_day && !earn_rule_covers(rule, v->day)) ||
            (v->is_exchange && rule->basis != EARN_LINES) ||
            (r->is_whole && is_named(r->event, rule->counter)))
            continue;
        const bool waits =
            rule->n_where > 0 && r->rules->makes_patches && earn_rule_lacks_row(rule, &given);
        if (rule->n_where > 0 && !waits && !earn_rule_holds(rule, &given))
            continue;
        bool is_new = !added || earn_rule_target(rule) != earn_rule_target(added);
        enum error_code rc =
            is_new && rule->counter ? version_add_earned(r, rule->counter, &place) : ERR_OK;
        if (is_new && rule->gift) {
            struct gift gift = *rule->gift;
            rc = gift.kind == GIFT_COUPON ? issued_complete_rule(r, &gift) : ERR_OK;
            gift_put(&r->version->gifts, &gift);
            place = EARNING_GIFTS + n_gifts++;
        }
        if (rc != ERR_OK)
            return rc;
        added = rule;
        (waits ? earn_rule_put_waiting : earn_rule_put)(out, rule, &given, place, !knows_day);
    }
    return ERR_OK;
}

/* Converts copies, because the history keeps money as it was sent. False: no memory. */
static bool convert(struct earn_values *v, struct arena *arena)
{
    struct record_values *all = arena_alloc(arena, (v->n_lines + 1) * sizeof *all);
    if (!all)
        return false;
    for (size_t i = 0; i <= v->n_lines; i++) {
        struct record_values sent = i ? v->lines[i - 1] : v->fields;
        all[i] =
            (struct record_values){arena_alloc(arena, (sent.n + 1) * sizeof *sent.items), sent.n};
        if (!all[i].items)
            return false;
        memcpy(all[i].items, sent.items, sent.n * sizeof *sent.items);
        record_values_convert(all[i], v->rate, DECIMAL_ONE);
    }
    *v = (struct earn_values){all[0],      all + 1, v->n_lines,
                              DECIMAL_ONE, v->rows, v->skips_bare_lines};
    return true;
}

static enum error_code leave_out_personal_rules(struct preparing *r, const struct earn_values *v)
{
    const struct schema_event *e = r->declared;
    for (size_t i = 0; i < e->n_earn; i++) {
        const struct schema_earn *rule = &e->earn[i];
        if ((rule->n_levels + rule->n_cards > 0 || rule->birthday_of || rule->is_first ||
             rule->gift || rule->condition.len > 0) &&
            earn_rule_covers(rule, r->day) && !is_named(r->event, rule->counter) &&
            earn_rule_holds(rule, v))
            return prepare_pass_over(
                r, error_set(r->err, ERR_INVALID,
                             CODED(earning_needs_key,
                                   "event: '%s' earns %s only with its key; send '%s'"),
                             e->name,
                             rule->is_first            ? "as the first"
                             : rule->gift              ? "a coupon or a grant"
                             : rule->n_cards > 0       ? "by card"
                             : rule->condition.len > 0 ? "by 'if'"
                                                       : "by level or birthday",
                             schema_any_field_by_id(e, e->key)->name));
    }
    return ERR_OK;
}

enum error_code prepare_earned(struct preparing *r, const struct event_values *values)
{
    const struct schema_event *e = r->declared;
    struct earn_values given = earn_values_of(r, values);
    if (r->event->is_public)
        return ERR_OK;
    if (given.rate != DECIMAL_ONE && !convert(&given, r->arena))
        return error_set(r->err, ERR_NOMEM, "event");
    r->last_day = 0; /* it belongs to the message's own counters */
    enum error_code rc = leave_out_personal_rules(r, &given);
    for (size_t i = 0; i < e->n_earn && e->earn[i].counter && rc == ERR_OK; i++) {
        const struct schema_trait *t = e->earn[i].counter;
        if ((i > 0 && t == e->earn[i - 1].counter) || is_named(r->event, t))
            continue;
        int64_t points = earn_rules_points(e, t->id, r->day, &given);
        rc = points > 0 ? prepare_book(r, t, points, false) : ERR_OK;
    }
    return rc;
}
