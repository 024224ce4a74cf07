#include "notes.h"

#include <cluster/tables.h>

#include <stdarg.h>
#include <stdio.h>

enum { NOTE_MAX = 2 * NAME_MAX_LEN + 200, NOTES_MAX = 8 };

__attribute__((format(printf, 2, 3))) static void note(struct gather *g, const char *format, ...)
{
    struct response *a = &g->answer;
    char text[NOTE_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    for (size_t i = 0; i < a->n_notes; i++) {
        if (bytes_equal(a->notes[i], bytes_of_str(text)))
            return;
    }
    if (!a->notes)
        a->notes = arena_alloc(&g->arena, NOTES_MAX * sizeof *a->notes);
    if (!a->notes || a->n_notes == NOTES_MAX)
        return;
    a->notes[a->n_notes] = arena_copy(&g->arena, bytes_of_str(text));
    a->n_notes += a->notes[a->n_notes].len > 0;
}

/* `field` may be NULL. */
static void note_kept_days(struct gather *g, const struct schema_event *e,
                           const struct schema_field *field)
{
    bool is_derived = e->has_only_rows || (field && field->is_derived);
    if (e->reversal == REVERSAL_UNUSED)
        return;
    note(g,
         CODED_AROUND(note_no_window, (4),
                      "a measure of '%s' has no window, so it covers only the last %u days "
                      "(keep_days); write %ud to confirm that%s"),
         e->name, e->keep_days, e->keep_days,
         is_derived ? "" : CODED(note_or_ever, ", or 'ever' for a count, sum or avg of all time"));
}

static void note_stars(struct gather *g, const struct bytes *values, size_t n)
{
    for (const struct bytes *v = values; v && v < values + n; v++) {
        if (v->len > 1 && (v->data[0] == '*' || v->data[v->len - 1] == '*'))
            note(g, CODED(note_exact_star, "'=' and 'in' take a * as it is; for the start, the "
                                           "end or a part of a text, write 'like'"));
    }
}

/* The parser has turned all other such conditions to the lines. */
static void note_largest_line(struct gather *g, const struct schema_event *e,
                              const struct expr_where *wheres, size_t n)
{
    for (size_t i = 0; e && i < n && catalogue_reads_lines(g->catalogue); i++) {
        if (measure_field_of_lines(g->schema, e, wheres[i].field))
            note(g,
                 CODED(
                     note_largest_line,
                     "beside a field that only the order has, '%s' is that of its largest line; to "
                     "test each line, write %s.line"),
                 wheres[i].field->name, e->name);
    }
}

/* The catalogue has checked that references end, and that they expand to a bounded size. */
static bool on_term(void *ctx, const struct expr *e)
{
    struct gather *g = ctx;
    if ((e->kind == EXPR_COUNT || e->kind == EXPR_SUM) && e->window_days == 0)
        note_kept_days(g, e->event, e->field);
    note_stars(g, e->values, e->n_values);
    note_largest_line(g, e->event, e->wheres, e->n_wheres);
    for (size_t i = 0; i < e->n_wheres; i++) {
        if (e->wheres[i].test == WHERE_IS)
            note_stars(g, e->wheres[i].values, e->wheres[i].n_values);
    }
    const struct expr *saved = e->kind == EXPR_SEGMENT && g->catalogue && !g->grant
                                   ? catalogue_expr(g->catalogue, e->name)
                                   : NULL;
    if (saved)
        notes_take_expr(g, saved);
    return true;
}

/* Is the date sure to lie within the last `days` days, or later? */
static bool is_within(const struct measure *date, uint32_t days)
{
    const struct measure *const *operands = date->operands;
    if (date->kind == MEASURE_COMPUTED ||
        (date->kind == MEASURE_ADD && operands[1]->kind == MEASURE_CONSTANT &&
         operands[1]->type == AS_WHOLE && operands[1]->number >= 0))
        return is_within(operands[0], days);
    return date->kind == MEASURE_EVENTS && date->events.period.kind != PERIOD_EVER &&
           date->events.event->keep_days <= days;
}

static void note_own_window(struct gather *g, const struct measure *m)
{
    const struct schema_event *e = m->events.event;
    const bool by_history = m->events.needs_history && period_history_days(e) < e->keep_days;
    const uint32_t days = by_history ? period_history_days(e) : e->keep_days;
    if (!is_within(m->operands[0], days))
        note(g,
             CODED(note_own_date, "a measure of '%s' begins at a person's own date; it has no "
                                  "value if that lies before the last %u days (%s)"),
             e->name, days, by_history ? "history_days" : "keep_days");
}

static bool on_measure(void *ctx, const struct measure *m)
{
    if (m->kind == MEASURE_EVENTS && m->events.period.kind == PERIOD_KEPT)
        note_kept_days(ctx, m->events.event, m->events.field);
    if (m->kind == MEASURE_EVENTS && m->events.period.kind == PERIOD_OWN)
        note_own_window(ctx, m);
    if (m->kind == MEASURE_EVENTS)
        note_largest_line(ctx, m->events.event, m->events.wheres, m->events.n_wheres);
    return true;
}

static struct measure_walk walk_of(struct gather *g)
{
    return (struct measure_walk){on_term, on_measure, g, .enters_computed = !g->grant};
}

void notes_take_expr(struct gather *g, const struct expr *e)
{
    struct measure_walk w = walk_of(g);
    (void)expr_walk(e, &w);
}

void notes_take_measure(struct gather *g, const struct measure *m)
{
    struct measure_walk w = walk_of(g);
    (void)measure_walk(m, &w);
}

void notes_take_field(struct gather *g, const struct expr_field *f)
{
    if (f->window_days == 0)
        note_kept_days(g, f->event, f->field);
}

void notes_take_short_card(struct gather *g, const char *step, const struct schema_trait *counter)
{
    note(g,
         CODED(note_short_card,
               "step '%s': last_day does not shorten a paid level for a member who has had '%s' "
               "before, who may get a whole card; declare the card under levels.cards, and give it "
               "with 'grant'"),
         step, counter->name);
}

void notes_take_definition(struct gather *g)
{
    const struct expr *e =
        g->type == REQUEST_SEGMENT_DEFINE ? catalogue_expr(g->catalogue, g->name) : NULL;
    const struct measure *m =
        g->type == REQUEST_TRAIT_DEFINE ? catalogue_trait(g->catalogue, g->name) : NULL;
    if (e)
        notes_take_expr(g, e);
    if (m)
        notes_take_measure(g, m);
}

static bool has_total(const struct report *r, const struct schema_field *field)
{
    for (size_t i = 0; field && i < r->n_totals; i++) {
        if (r->totals[i].measure && r->totals[i].measure->events.field == field)
            return true;
    }
    return false;
}

/* Lines follow their order in the schema. */
static void note_discounts(struct gather *g, const struct report *r)
{
    const struct schema_event *e = r->of->events.event;
    const struct schema_field *paid = schema_spread_field(e);
    const struct bytes amount = bytes_of_str("amount");
    if (!paid) /* the shop may send it */
        paid = schema_field_by_name(e, bytes_of_str("paid"));
    if (!e->parent || e->reversal || !schema_field_by_name(e - 1, amount) ||
        !has_total(r, schema_field_by_name(e, amount)) || has_total(r, paid))
        return;
    if (paid && paid->type == FIELD_NUMBER)
        note(g,
             CODED(note_paid_field,
                   "%s.amount is before the order's discount; the field '%s' has what was paid"),
             e->name, paid->name);
    else
        note(g, CODED(note_needs_spread,
                      "a line's amount is before the order's discount; for what was "
                      "paid, give the event 'spread: paid' in cluster.yml"));
}

void notes_take_lines_field(struct gather *g, const struct schema_field *f)
{
    note(g,
         CODED(note_field_of_lines,
               "'%s' is a field of the lines, so each line has its share of the amount, and count "
               "counts lines"),
         f->name);
}

void notes_take_report(struct gather *g, const struct report *r)
{
    if (r->of && r->of->events.period.kind == PERIOD_KEPT)
        note(g,
             CODED(note_no_period,
                   "without --during, the report covers only the last %u days of '%s' (keep_days)"),
             r->of->events.event->keep_days, r->of->events.event->name);
    if (r->of)
        note_discounts(g, r);
    for (size_t k = 0; k < r->n_keys; k++) {
        if (r->keys[k].by == REPORT_BY_FIELD)
            note(g,
                 CODED(note_groups_members,
                       "this report groups members, each with all of its figures under every '%s' "
                       "that it has; add --of %s to group the events"),
                 r->keys[k].field.join.column ? r->keys[k].field.join.column->name
                                              : r->keys[k].field.field->name,
                 r->keys[k].field.event->name);
    }
    for (size_t i = 0; i < r->n_columns; i++) {
        if (r->columns[i].head.len)
            note(g,
                 CODED(note_adds_own_values,
                       "column %zu adds up the members' own values, which does not give that "
                       "figure of the group; write sum() to confirm that, or avg() for their mean"),
                 r->n_keys + i + 1);
    }
}
