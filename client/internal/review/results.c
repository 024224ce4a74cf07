/* The stages that gather results. A person's group, variant and window follow from her records. */
#include "effect.h"
#include "results_figures.h"

#include <base/coded.h>
#include <base/iso_time.h>
#include <client/campaigns.h>
#include <client/coupon_kinds.h>
#include <cluster/generation.h>
#include <cluster/schema_version.h>
#include <oneid/admin.h>

#include <assert.h>
#include <inttypes.h>
#include <math.h>

enum { ZONES = 2 }; /* days; the caller's day may differ from the cluster's */
static const char ORDER[] = "order", AMOUNT[] = "amount";

static struct results *results_of(const struct review *r)
{
    _Static_assert(offsetof(struct results, review) == 0, "a stage gets only the review");
    return (struct results *)(uintptr_t)r;
}

static struct results_figures *figures_of(const struct review *r)
{
    return results_of(r)->figures;
}

/* --- the definition --- */

static struct oneid_client *own_client(struct review *r, struct oneid_client *client)
{
    struct oneid_client *own = results_of(r)->query.own_client;
    /* The caller's relay is set for the next call of any client. */
    return own ? oneid_relay(own, NULL) : client;
}

/* The router shows a scoped caller only the campaigns of her scope, and each entry has passed it.
 */
static struct oneid_client *entrants_client(struct review *r, struct oneid_client *client)
{
    const struct oneid_relay *unscoped = results_of(r)->query.unscoped;
    return unscoped && figures_of(r)->is_of_shop ? oneid_relay(client, unscoped) : client;
}

/* Her list has the usual window of all entrants. With windows of her choice, she could follow the
 * orders of a member who has left her scope from day to day. */
static struct oneid_client *window_client(struct review *r, struct oneid_client *client)
{
    return r->days == RESULTS_DAYS_DEFAULT ? entrants_client(r, client) : client;
}

/* The days from the first entry that counts until `until_ms`. */
static int32_t age_of(const struct review *r, msec_t began_ms, msec_t until_ms)
{
    const int32_t began = clock_day_of_ms(began_ms), from = figures_of(r)->from;
    return began_ms ? clock_day_of_ms(until_ms) - (from > began ? from : began) : 0;
}

static void take_automation(struct review *r, const struct oneid_result *result)
{
    const struct results_query *q = &results_of(r)->query;
    const struct oneid_automations *all = oneid_result_automations(result);
    for (size_t i = 0; i < all->n_automations; i++) {
        const struct oneid_automation *a = all->automations[i];
        if (strcmp(a->name, q->name) == 0 && steps_parse(r, a, all->step_event)) {
            figures_of(r)->age = age_of(r, a->created_ms, q->now_ms);
            r->created_ms = a->created_ms;
        }
    }
}

static bool lacks_definition(const struct review *r)
{
    return r->definition.n_steps == 0;
}

static struct oneid_call *ask_campaign(struct review *r, struct oneid_client *client)
{
    return campaigns_get(client, results_of(r)->query.name, 0);
}

static void refuse_name(struct review *r)
{
    struct error err;
    (void)campaign_not_found(&err);
    review_fail(r, ONEID_ERR_NOT_FOUND,
                results_of(r)->query.is_campaign
                    ? review_text(r, "%s", err.msg)
                    : CODED(automation_not_found, "there is no such automation"));
}

static bool excuse_campaign(struct review *r, const struct oneid_result *result)
{
    if (oneid_result_code(result) == ONEID_ERR_NOT_FOUND)
        refuse_name(r);
    return false;
}

static void prepare_campaign(struct review *r, const Oneid__V1__Campaign *c)
{
    const struct results_query *q = &results_of(r)->query;
    struct results_figures *f = figures_of(r);
    if (!q->from && !q->to)
        results_read_paid(r, f, c->figures);
    if (!f->keeps_paid || !*c->figures)
        f->age = age_of(r, c->is_automation ? c->created_ms : c->started_ms, q->now_ms);
    else if (c->is_automation) /* its first figures are of its end */
        f->age = age_of(r, c->created_ms, c->ended_ms);
    if (c->started_ms && !c->is_automation && !f->from)
        f->from = c->day - 1; /* spares the rows of earlier campaigns */
    r->created_ms = c->created_ms;
    f->ended_ms = c->ended_ms;
    f->is_of_shop = *c->scope;
    if (f->is_of_shop && q->unscoped && r->days != RESULTS_DAYS_DEFAULT)
        review_note(r, CODED(results_within_scope,
                             "only the results for 7 days include the members who have left your "
                             "scope since their entry"));
}

static void take_campaign(struct review *r, const struct oneid_result *result)
{
    const struct results_query *q = &results_of(r)->query;
    const Oneid__V1__Campaign *c = campaigns_first(result);
    struct error err;
    if (!c || (!q->is_campaign && !c->is_automation)) {
        refuse_name(r);
        return;
    }
    const bool is_usual = r->days == RESULTS_DAYS_DEFAULT && !q->from && !q->to;
    const bool is_old = !c->is_automation && steps_note_expiry(r, c->started_ms, q->now_ms);
    if (*c->figures && is_usual && (c->is_final || is_old)) {
        figures_of(r)->stored = review_text(r, "%s", c->figures);
        review_end(r);
    } else if (*c->figures && is_old) {
        review_fail(r, ONEID_ERR_INVALID,
                    CODED(results_only_stored, "days: a campaign's records are kept for 800 days, "
                                               "so only its results for 7 days remain"));
    } else if ((c->is_automation ? automation_parse : campaign_parse)(
                   bytes_of_str(c->name), bytes_of_str(c->text), r->arena, &r->definition, &err)) {
        review_fail(r, ONEID_ERR_CONFLICT,
                    review_text(r,
                                CODED_AROUND(definition_unreadable, (1),
                                             "this release cannot read the definition: %s"),
                                err.msg));
    } else {
        prepare_campaign(r, c);
    }
}

/* --- the schema --- */

static struct oneid_call *ask_schema(struct review *r, struct oneid_client *client)
{
    return risks_ask_schema(r, own_client(r, client));
}

static void take_orders(struct review *r, const struct schema_event *order)
{
    const struct schema_field *amount =
        order ? schema_field_by_name(order, bytes_of_str(AMOUNT)) : NULL;
    figures_of(r)->has_sales = amount && amount->summed;
    if (!figures_of(r)->has_sales)
        review_note(r, CODED(results_without_orders,
                             "sales are 0, because the schema has no event 'order' with the metric "
                             "sum(amount)"));
    else if (r->days > order->keep_days)
        review_fail(r, ONEID_ERR_INVALID,
                    review_text(r, CODED(effect_days_range, "days: expected 1 to %d"),
                                (int)order->keep_days));
    else if (order->history_days == 0)
        review_note(r, CODED(results_without_history,
                             "orders have no time of day, so those of the entry's day are left "
                             "out; give the event 'order' history_days"));
}

static void take_names(struct review *r, const struct schema *s)
{
    const struct schema_event *steps = r->definition.is_campaign ? s->campaign_steps : s->steps;
    struct results_figures *f = figures_of(r);
    f->currency = review_text(r, "%s", s->currency ? s->currency : "");
    f->keep_days = steps ? (int32_t)steps->keep_days : 0;
    r->definition.event = review_text(r, "%s", steps ? steps->name : "");
    f->messages = steps && s->messages ? review_text(r, "%s", s->messages->name) : NULL;
    f->uses = steps && s->coupons ? review_text(r, "%s.use", s->coupons->name) : NULL;
    take_orders(r, schema_event_by_name(s, bytes_of_str(ORDER)));
}

static void take_schema(struct review *r, const struct oneid_result *result)
{
    const struct oneid_schema *live = oneid_result_schema(result);
    struct schema_version *v = NULL;
    struct error err;
    if (schema_version_open_with(live->version, bytes_of_str(live->text),
                                 bytes_of_str(live->built_in_events), &v, &err) == ERR_OK)
        take_names(r, schema_version_schema(v));
    else
        review_fail(r, ONEID_ERR_CONFLICT, review_text(r, "%s", err.msg));
    schema_version_drop(v);
}

/* --- texts --- */

/* The days from `from` to `to`, as far as an event with these `keep_days` has them. */
static const char *days_text(struct review *r, int32_t from, int32_t to, int32_t keep_days)
{
    const int32_t oldest = clock_day_of_ms(results_of(r)->query.now_ms) - keep_days + 1 + ZONES;
    from = from > oldest ? from : oldest;
    return review_text(r, "%s..%s", iso_time_date(from).text,
                       to ? iso_time_date(to > from ? to : from).text : "today");
}

/* The records of which the earliest is a person's entry. Only marks `before` have no group. An
 * edit may have renamed the first step, so its name is used only to pass over earlier runs. */
static const char *entries_text(struct review *r)
{
    const struct automation *a = &r->definition;
    const struct results_figures *f = figures_of(r);
    return review_text(
        r, "where %s = \"%s\" and group in (treated, control)%s%s%s", a->field, a->name,
        f->from ? review_text(r, " and step = \"%s\"", automation_first_step(a)) : "",
        f->from || f->to ? ", " : "",
        f->from || f->to ? days_text(r, f->from, f->to, f->keep_days) : "");
}

static const char *entered_text(struct review *r)
{
    return review_text(r, "count(%s %s) >= 1", r->definition.event, entries_text(r));
}

static const char *entry_text(struct review *r)
{
    return review_text(r, "first(%s %s)", r->definition.event, entries_text(r));
}

static const char *window_text(struct review *r)
{
    return review_text(r, "after %s + %ud", entry_text(r), r->days);
}

/* A merge keeps one entry of the two, whatever their groups. But one treated record gives the
 * person all further steps. Of an automation that repeats, only her window counts. */
static const char *treated_text(struct review *r)
{
    const struct automation *a = &r->definition;
    const struct results_figures *f = figures_of(r);
    if (a->control == 0)
        return "false";
    return review_text(r, "count(%s where %s = \"%s\" and group = treated, %s) >= 1", a->event,
                       a->field, a->name,
                       a->once == AUTOMATION_EVER
                           ? days_text(r, f->from, 0, f->keep_days)
                           : review_text(r, "%s..%s + %ud", entry_text(r), entry_text(r), r->days));
}

/* --- coupons --- */

static const char *cause_text(struct review *r)
{
    return review_text(r, "cause = step and campaign = \"%s\"", r->definition.name);
}

/* An edit may have removed a coupon, so the definition cannot name the kinds. */
static struct oneid_call *ask_used_kinds(struct review *r, struct oneid_client *client)
{
    const char *uses = figures_of(r)->uses;
    const struct oneid_report_query query = {.size = sizeof query,
                                             .limit = AUTOMATION_STEPS_MAX,
                                             .of = uses,
                                             .where = cause_text(r),
                                             .by = review_text(r, "%s.kind", uses)};
    return oneid_report(window_client(r, client), "true", &query, 0);
}

static void take_used_kinds(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    struct results_figures *f = figures_of(r);
    for (size_t i = 0; i < t->n_rows && i < AUTOMATION_STEPS_MAX; i++) {
        const struct oneid_str kind = t->rows[i]->values->text;
        f->kinds[f->n_kinds++] = review_text(r, "%.*s", (int)kind.len, kind.data);
    }
    f->discounts = "0";
}

static bool may_have_coupons(const struct review *r)
{
    return figures_of(r)->uses && !figures_of(r)->discounts;
}

static struct oneid_call *ask_kinds(struct review *r, struct oneid_client *client)
{
    struct results_figures *f = figures_of(r);
    const Oneid__V1__CouponKindQuery query = {GENERATED(coupon_kind_query), .brief = true,
                                              .names = (char **)(uintptr_t)f->kinds,
                                              .n_names = f->n_kinds};
    return coupon_kinds_ask(own_client(r, client), &query, 0);
}

static void take_kinds(struct review *r, const struct oneid_result *result)
{
    const Oneid__V1__CouponKindPage *page = coupon_kinds_of(result);
    struct results_figures *f = figures_of(r);
    bool has_others = false;
    for (size_t i = 0; i < page->n_kinds; i++) {
        char off[DECIMAL_TEXT_MAX];
        (void)decimal_format(page->kinds[i]->off, off);
        has_others |= page->kinds[i]->off == 0;
        f->discounts =
            review_text(r, "%s + %s * count(%s where %s and kind = \"%s\", %s)", f->discounts, off,
                        f->uses, cause_text(r), page->kinds[i]->name, window_text(r));
    }
    if (has_others)
        review_note(r,
                    CODED(results_without_percent,
                          "the amount of the coupons leaves out those for a percentage or a gift"));
    f->n_kinds = 0;
}

static bool has_unread_kinds(const struct review *r)
{
    return figures_of(r)->n_kinds > 0;
}

/* --- groups and variants --- */

/* The columns of their reports. */
enum { GROUP, IS_COMPLETE, VARIANT, IS_TREATED, ENTERED, KNOWN, BOUGHT, SAMPLE };
enum { USED = SAMPLE + EFFECT_SAMPLE_COLUMNS, DISCOUNTS };
enum { DRAWS_CONTROL = VARIANT }; /* the report of the groups has no variant */

static struct oneid_call *ask_by(struct review *r, struct oneid_client *client, const char *variant,
                                 const char *more)
{
    const char *sales = figures_of(r)->has_sales
                            ? review_text(r, "sum(%s.%s, %s)", ORDER, AMOUNT, window_text(r))
                            : "0";
    return review_report(window_client(r, client), entered_text(r),
                         review_text(r, "first(%s.group %s), %s < %ud ago, %s, %s",
                                     r->definition.event, entries_text(r), entry_text(r), r->days,
                                     variant, treated_text(r)),
                         review_text(r, "count, count(0 * %s = 0), count(%s > 0)%s%s", sales, sales,
                                     effect_sample_columns(r, sales), more));
}

static void add_row(struct results_group *g, const struct oneid_value *v)
{
    g->entered += review_count(&v[ENTERED]);
    g->bought += review_count(&v[BOUGHT]);
    effect_add_sample(&g->all, review_number(&v[KNOWN]), &v[SAMPLE]);
    if (review_count(&v[IS_COMPLETE]))
        effect_add_sample(&g->complete, review_number(&v[KNOWN]), &v[SAMPLE]);
}

/* Without the mark `entry`, the first step's record tells the group. In a merge, a record with a
 * gift replaces that of the control group. A message's claim has another key, and replaces none. */
static bool merges_favour_treated(const struct automation *a)
{
    return a->control > 0 && strcmp(automation_first_step(a), a->steps->name) == 0 &&
           !a->steps->is_message;
}

/* A merge with somebody who never entered changes a person's One-ID in both groups alike. So only
 * an excess of treated people whose One-ID draws the control group shows that the latter has lost
 * some. An excess within two standard deviations may be chance. */
static void note_lost_control(struct review *r, const struct oneid_table *t)
{
    uint64_t lost = 0, gained = 0;
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        const bool is_control = review_is(&v[GROUP], "control");
        if (is_control != (review_count(&v[DRAWS_CONTROL]) > 0))
            *(is_control ? &gained : &lost) += review_count(&v[ENTERED]);
    }
    if ((double)lost - (double)gained > 2 * sqrt((double)(lost + gained)))
        review_note(r, review_text(r,
                                   CODED(results_control_shrunk,
                                         "the control group lacks about %" PRIu64
                                         " of its people, after merges or an edit of its share, "
                                         "so the extra sales may be too high; a wait before the "
                                         "first step keeps merges from doing that"),
                                   lost - gained));
}

static struct oneid_call *ask_groups(struct review *r, struct oneid_client *client)
{
    const struct results_figures *f = figures_of(r);
    const bool has_uses = f->discounts && f->discounts[1];
    return ask_by(r, client,
                  merges_favour_treated(&r->definition) ? review_expr(r, AUTOMATION_IN_CONTROL)
                                                        : "false",
                  has_uses ? review_text(r, ", count(%s where %s, %s), sum(%s)", f->uses,
                                         cause_text(r), window_text(r), f->discounts)
                           : "");
}

static void take_groups(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    struct results_figures *f = figures_of(r);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        add_row(review_is(&v[GROUP], "control") ? &f->control : &f->treated, v);
        if (review_is(&v[GROUP], "control") && review_count(&v[IS_TREATED]))
            add_row(&f->crossed, v);
        f->is_so_far |= !review_count(&v[IS_COMPLETE]);
        if (t->n_columns > DISCOUNTS) {
            f->coupons_used += review_count(&v[USED]);
            f->coupon_amount += review_number(&v[DISCOUNTS]);
        }
    }
    if (f->treated.all.people < (double)f->treated.entered)
        review_note(r, CODED(results_beyond_orders, "sales leave out the people who entered before "
                                                    "the days of which orders are kept"));
    if (f->crossed.entered > 0)
        review_note(r,
                    review_text(r,
                                CODED(results_groups_merged,
                                      "%" PRIu64
                                      " of the control group count as treated after a merge, but "
                                      "the extra sales compare the groups as they were drawn"),
                                f->crossed.entered));
    note_lost_control(r, t);
    f->has_counted = true;
}

static bool has_uncounted_groups(const struct review *r)
{
    return figures_of(r)->keep_days > 0 && !figures_of(r)->has_counted;
}

/* NULL: no step from `r->step` on has variants. */
static const struct automation_step *next_fork(const struct review *r)
{
    for (size_t i = r->step; i < r->definition.n_steps; i++) {
        if (r->definition.steps[i].fork == AUTOMATION_VARIANTS)
            return &r->definition.steps[i];
    }
    return NULL;
}

/* After a merge a person may have two choices, of which the earlier counts. Within one second,
 * `first` gives the lesser name. Merged people buy more, so half of them take the other choice. */
static struct oneid_call *ask_variants(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    const struct automation_step *fork = next_fork(r);
    const char *marks = "", *others = "";
    assert(fork);
    for (size_t i = 0; i < fork->n_choices; i++)
        marks = review_text(r, "%s%s\"%s\"", marks, i ? ", " : "", fork->choices[i].mark);
    const char *own = review_text(r, "where %s = \"%s\" and step", a->field, a->name);
    const char *choices = review_text(r, "%s in (%s), %s..today", own, marks, entry_text(r));
    const char *name = review_text(r, "first(%s.step %s)", a->event, choices);
    const char *time = review_text(r, "first(%s %s)", a->event, choices);
    for (size_t i = 0; i < fork->n_choices; i++) {
        const char *mark = fork->choices[i].mark;
        const char *records = review_text(r, "%s %s = \"%s\"", a->event, own, mark);
        others = review_text(r,
                             "%sbucket(\"tie\") < 50 and %s != \"%s\" and "
                             "count(%s, %s..%s) > count(%s, after %s + 1d): \"%s\", ",
                             others, name, mark, records, time, time, records, time, mark);
    }
    return ask_by(r, client, review_text(r, "(case %selse %s)", others, name), "");
}

static void take_variants(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    const struct automation_step *fork = next_fork(r);
    assert(fork);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        for (const struct automation_choice *c = fork->choices; c < fork->choices + fork->n_choices;
             c++) {
            if (review_is(&v[VARIANT], c->mark) &&
                (!review_is(&v[GROUP], "control") || review_count(&v[IS_TREATED])))
                add_row(&figures_of(r)->variants[c - r->definition.choices], v);
        }
    }
    r->step = (size_t)(fork - r->definition.steps) + 1;
}

static bool has_uncounted_variants(const struct review *r)
{
    return figures_of(r)->treated.entered + figures_of(r)->crossed.entered > 0 && next_fork(r);
}

/* --- messages --- */

static bool sends_messages(const struct automation *a)
{
    bool sends = false;
    for (size_t i = 0; i < a->n_steps; i++)
        sends |= a->steps[i].is_message;
    return sends;
}

static struct oneid_call *ask_events(struct review *r, struct oneid_client *client, const char *of,
                                     int32_t keep_days, const char *by, const char *measures)
{
    const struct results_query *q = &results_of(r)->query;
    const struct oneid_report_query query = {
        .size = sizeof query,
        .of = of,
        .during = days_text(r, figures_of(r)->from, 0, keep_days),
        .where = review_text(r, "%s in (\"%s\", \"" AUTOMATION_RESTORED_PREFIX "%s\")",
                             r->definition.field, r->definition.name, r->definition.name),
        .by = review_text(r, "%s.step, %s", of, by),
        .measures = measures};
    return oneid_report(entrants_client(r, client), q->from || q->to ? entered_text(r) : "true",
                        &query, 0);
}

/* It comes before the messages, whose records are written before a claim is settled. */
static struct oneid_call *ask_claims(struct review *r, struct oneid_client *client)
{
    const struct automation *a = &r->definition;
    return ask_events(r, client, a->event,
                      a->is_campaign ? figures_of(r)->keep_days : MESSAGE_KEEP_DAYS,
                      review_text(r, "%s.outcome, %s.%s", a->event, a->event, a->field), "count");
}

/* Records under another name are the marks of a restore. Those of an unlink are `skipped`. */
static void take_claims(struct review *r, const struct oneid_result *result)
{
    enum { STEP, OUTCOME, NAME, COUNT };
    const struct oneid_table *t = oneid_result_table(result);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        const struct review_step *found = steps_find(r, &v[STEP]);
        const struct automation_step *step = found ? &r->definition.steps[found - r->steps] : NULL;
        if (!step || !step->is_message || review_is(&v[OUTCOME], "skipped") ||
            review_is(&v[OUTCOME], "control"))
            continue;
        struct results_step *s = results_step_of(r, figures_of(r), bytes_of_str(step->name));
        if (review_is(&v[NAME], r->definition.name))
            s->taken += review_count(&v[COUNT]);
        else
            s->restored += review_count(&v[COUNT]);
        s->unknown += review_is(&v[OUTCOME], "unknown") ? review_count(&v[COUNT]) : 0;
    }
    figures_of(r)->has_claims = true;
}

static bool has_uncounted_claims(const struct review *r)
{
    return figures_of(r)->messages && !figures_of(r)->has_claims && sends_messages(&r->definition);
}

static struct oneid_call *ask_messages(struct review *r, struct oneid_client *client)
{
    const char *of = figures_of(r)->messages;
    return ask_events(r, client, of, MESSAGE_KEEP_DAYS, review_text(r, "%s.state, %s.code", of, of),
                      review_text(r, "count, sum(%s.cost)", of));
}

static void take_messages(struct review *r, const struct oneid_result *result)
{
    enum { STEP, STATE, CODE_OF_PROVIDER, COUNT, COST };
    const struct oneid_totals *totals = oneid_result_totals(result);
    const struct oneid_table *t = oneid_result_table(result);
    struct results_figures *f = figures_of(r);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        const struct oneid_str step = v[STEP].type == ONEID_TEXT ? v[STEP].text : oneid_str_of("");
        struct results_messages *m = &results_step_of(r, f, bytes_of(step.data, step.len))->found;
        const uint64_t n = review_count(&v[COUNT]);
        m->sent += n;
        m->delivered += review_is(&v[STATE], "delivered") ? n : 0;
        m->failed += review_is(&v[STATE], "failed") ? n : 0;
        m->cost += review_number(&v[COST]);
        f->unknown += review_is(&v[STATE], "unknown") ? n : 0;
        f->is_trial |= review_is(&v[CODE_OF_PROVIDER], "trial");
    }
    results_add_messages(f, totals && totals->in_flight_merges == 0);
    results_note_restore(r, f);
    if (f->age >= MESSAGE_KEEP_DAYS - ZONES && sends_messages(&r->definition))
        review_note(r, CODED(results_beyond_messages,
                             "sent and cost leave out the messages that are older than 400 days"));
    f->messages = NULL;
}

static bool may_have_messages(const struct review *r)
{
    return figures_of(r)->messages != NULL;
}

/* --- restores --- */

/* oneid_nodes would do, but routers take that call of a gateway as its report about itself. */
static struct oneid_call *ask_map(struct review *r, struct oneid_client *client)
{
    figures_of(r)->has_asked_map = true;
    return oneid_stats(own_client(r, client), 0);
}

/* The map tells only of the last restore. The stored figures remember an earlier one. */
static void take_map(struct review *r, const struct oneid_result *result)
{
    struct results_figures *f = figures_of(r);
    const uint32_t generation = generation_of_epoch(oneid_result_figures(result)->map_epoch);
    const msec_t at_ms = generation_time_ms(generation);
    f->was_restored |= generation > 0 && at_ms >= r->created_ms &&
                       (!results_of(r)->query.from || clock_day_of_ms(at_ms) + ZONES >= f->from) &&
                       (!f->ended_ms || at_ms <= f->ended_ms);
}

static bool needs_map(const struct review *r)
{
    return figures_of(r)->has_claims && !figures_of(r)->has_asked_map;
}

/* --- the start --- */

static const struct review_stage STAGES[] = {
    {.ask = steps_ask_all, .take = take_automation},
    {ask_campaign, take_campaign, excuse_campaign, lacks_definition},
    {.ask = ask_schema, .take = take_schema},
    {.ask = ask_used_kinds, .take = take_used_kinds, .has_more = may_have_coupons},
    {.ask = ask_kinds, .take = take_kinds, .has_more = has_unread_kinds},
    {.ask = ask_groups, .take = take_groups, .has_more = has_uncounted_groups},
    {.ask = ask_variants, .take = take_variants, .has_more = has_uncounted_variants},
    {.ask = ask_claims, .take = take_claims, .has_more = has_uncounted_claims},
    {ask_map, take_map, steps_excuse_denial, needs_map},
    {.ask = ask_messages, .take = take_messages, .has_more = may_have_messages},
    {0}};

static bool read_day(const char *text, int32_t *out)
{
    return !text || (clock_parse_date(text, out) == 0 && *out > 0);
}

void results_start(struct results *results, struct arena *arena, const struct results_query *query)
{
    struct review *r = &results->review;
    struct results_figures *f = arena_zalloc(arena, sizeof *f);
    *results = (struct results){.query = *query, .figures = f};
    r->arena = arena;
    r->stage = STAGES + query->is_campaign;
    r->days = query->days ? query->days : RESULTS_DAYS_DEFAULT;
    if (!f)
        review_fail(r, ONEID_ERR_NOMEM, "");
    else if (r->days > REVIEW_DAYS_MAX)
        review_fail(
            r, ONEID_ERR_INVALID,
            review_text(r, CODED(effect_days_range, "days: expected 1 to %d"), REVIEW_DAYS_MAX));
    else if (!read_day(query->from, &f->from) || !read_day(query->to, &f->to) ||
             (f->to && f->from > f->to))
        review_fail(r, ONEID_ERR_INVALID,
                    CODED(results_period_malformed,
                          "from and to: expected dates such as 2027-03-08, the earlier one first"));
}
