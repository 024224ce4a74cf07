#include "derived.h"
#include "assigning.h"
#include "closing.h"
#include "reversals.h"

#include <base/clock.h>
#include <base/hash.h>
#include <proto/shares.h>

#include <assert.h>

/* A month's last orders come with the next day's file. */
enum { CLOSING_DAYS = 1 };

/* --- fields --- */

static struct record_values values_of(struct bytes fields, struct arena *arena)
{
    struct standing read = {0};
    standing_read(&(struct version){.fields = fields}, arena, &read);
    return read.fields;
}

static struct record_values sent_fields(const struct standing *s, struct arena *arena)
{
    return s->best ? values_of(s->best->v.fields, arena) : (struct record_values){0};
}

/* Refunds may have removed fields, which moves the others. */
static uint32_t charges_of(const struct standing *s, struct record_values sent)
{
    uint32_t bits = 0;
    for (size_t i = 0; i < s->fields.n; i++) {
        const struct record_value *v = record_values_find(sent, s->fields.items[i].id);
        bits |= v ? (s->best->v.charges >> (v - sent.items) & 1) << i : 0;
    }
    return bits;
}

/* NULL: the event has no lines. */
static const struct schema_event *lines_of(const struct schema *schema, const struct standing *s)
{
    const struct schema_event *order = s->n_lines ? NULL : schema_event_by_id(schema, s->event);
    return schema_event_by_id(schema, order ? order->lines : s->line_event);
}

/* The fields have the order's number. An order without one has no digest, and its sheet has the
 * hash of its message id. A short tag costs a row one byte less. The long one is for files without
 * times of day, in which many orders have one midnight. */
static uint32_t tag_of(const struct standing *s)
{
    enum { SHORT_TAGS = 1 << 11, ZONE_STEP_MS = 15 * 60 * 1000 };
    const uint32_t tags = s->ts % ZONE_STEP_MS == 0 ? INDEX_TAGS : SHORT_TAGS;
    const uint64_t seed = (uint64_t)s->ts + (s->best->v.digest ? 0 : s->hash);
    return (uint32_t)hash64_seed(s->best->v.fields, seed) & (tags - 1);
}

struct derived derived_of(const struct schema *schema, uint32_t rules, const struct standing *s,
                          struct arena *arena)
{
    assert(s->best);
    const struct schema_event *line = lines_of(schema, s);
    struct derived d = {.standing = s, .sent = sent_fields(s, arena)};
    if (!line || !schema_spread_field(line))
        return d;
    const uint32_t charges = s->n_lines > 0 ? charges_of(s, d.sent) : 0;
    decimal_t *shares = arena_must(arena, (s->n_lines + 1) * sizeof *shares);
    if (s->n_lines > 0)
        shares_spread(s->fields, charges, s->lines, s->weights, s->n_lines, shares);
    d.shares = shares;
    d.adds_up = rules >= RULES_ONE_MODEL;
    d.tag = d.adds_up ? tag_of(s) : 0;
    d.rest = d.adds_up ? assigning_complete(s, charges, shares, arena) : 0;
    return d;
}

bool derived_share(const struct derived *d, size_t line, decimal_t *out)
{
    assert(line < d->standing->n_lines);
    if (!d->shares)
        return false;
    *out = d->shares[line];
    return *out != 0 || record_values_find(d->standing->lines[line],
                                           name_id_of(NAME_FIELD, bytes_of_str("amount")));
}

/* Empty: the order has none. */
static struct bytes enum_of(struct record_values sent, const struct schema_field *f)
{
    const struct record_value *v = record_values_find(sent, f->id);
    return v && v->type == FIELD_ENUM ? v->text : bytes_of(NULL, 0);
}

static size_t first_carried(const struct schema_event *e)
{
    return e->n_fields + (e->reversal == REVERSAL_ENTRY || schema_spread_field(e));
}

/* --- rows --- */

static void emit_carrying(struct machine *m, one_id member, const struct derived *d,
                          const struct schema_event *e, const struct behaviour *b,
                          struct index_event *row)
{
    for (size_t i = first_carried(e); i < schema_n_indexed(e); i++) {
        row->fields[i].text = enum_of(d->sent, &e->fields[i]);
        row->fields[i].present = row->fields[i].text.len > 0;
    }
    emit_derived(m, member, e, b, row);
}

/* Gives a row of the lines `e` the enums that were sent for the whole order. A line's own values
 * replace them. False: there are none. */
static bool take_orders_enums(const struct derived *d, const struct schema_event *e,
                              struct index_event *row)
{
    const uint32_t from_lines = d->standing->best->v.from_lines;
    bool has_any = false;
    for (size_t k = 0; k < d->sent.n; k++) {
        const struct record_value *v = &d->sent.items[k];
        for (size_t i = 0; v->type == FIELD_ENUM && !(from_lines >> k & 1) && i < e->n_fields;
             i++) {
            if (e->fields[i].id != v->id || e->fields[i].type != FIELD_ENUM)
                continue;
            row->fields[i].text = v->text;
            row->fields[i].present = has_any = true;
        }
    }
    return has_any;
}

void derived_emit_line(struct machine *m, one_id member, const struct derived *d, size_t line,
                       const struct behaviour *b)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, b->event);
    struct index_event row = {.tag = d->tag};
    decimal_t share;
    if (!e)
        return;
    if (derived_share(d, line, &share)) {
        row.fields[e->n_fields].present = true;
        row.fields[e->n_fields].sum = share * b->count;
    }
    if (d->adds_up)
        (void)take_orders_enums(d, e, &row);
    emit_carrying(m, member, d, e, b, &row);
}

/* The rest is a row that counts no line. But an order that has a line's enum, such as its category,
 * and no lines, is its own only line. */
static void emit_rest(struct machine *m, one_id member, const struct derived *d, int sign)
{
    const struct standing *s = d->standing;
    if (!d->adds_up || (d->rest == 0 && s->n_lines > 0))
        return;
    const struct schema_event *e = lines_of(m->o.schema, s);
    struct index_event row = {.tag = d->tag};
    const bool is_line = take_orders_enums(d, e, &row) && s->n_lines + s->best->v.lines.len == 0;
    const struct behaviour b = {.ts = s->ts, .day = s->day, .count = is_line ? sign : 0};
    row.fields[e->n_fields].present = true;
    row.fields[e->n_fields].sum = d->rest * sign;
    if (is_line || d->rest != 0)
        emit_carrying(m, member, d, e, &b, &row);
}

void derived_add_own_line(struct machine *m, const struct standing *s, struct facts_builder *out)
{
    const struct derived d = derived_of(m->o.schema, machine_rules(m), s, &m->scratch);
    const struct schema_event *e = lines_of(m->o.schema, s);
    if (!d.adds_up || !take_orders_enums(&d, e, &(struct index_event){0}))
        return;
    standing_add_span(out, e->id, s->ts, s->day);
    standing_add_total(out, e->id, 0, 1);
}

void derived_emit_bare_rest(struct machine *m, one_id member, const struct schema_event *lines,
                            int32_t day, decimal_t money)
{
    struct index_event row = {0};
    row.fields[lines->n_fields].present = true;
    row.fields[lines->n_fields].sum = money;
    if (money != 0 && machine_rules(m) >= RULES_ONE_MODEL)
        emit_derived(m, member, lines, &(struct behaviour){.day = day}, &row);
}

void derived_emit_plain_rest(struct machine *m, one_id member, const struct derived *d)
{
    const struct standing *s = d->standing;
    const struct record_value *amount =
        record_values_find(s->fields, name_id_of(NAME_FIELD, bytes_of_str("amount")));
    if (d->adds_up && amount && amount->type == FIELD_NUMBER)
        derived_emit_bare_rest(m, member, lines_of(m->o.schema, s), s->day, -amount->number);
    emit_rest(m, member, d, 1);
}

static void emit_part(struct machine *m, one_id member, const struct derived *d, struct behaviour b)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, b.event);
    if (e)
        emit_carrying(m, member, d, e, &b, &(struct index_event){0});
}

static void emit_entries(struct machine *m, one_id member, const struct derived *d, int sign)
{
    const struct schema_event *e =
        schema_reversal_of(m->o.schema, d->standing->event, REVERSAL_ENTRY);
    if (!e)
        return;
    struct order_entries all = closing_entries(e, d->standing, &m->scratch);
    for (size_t i = 0; i < all.n; i++) {
        const struct order_entry *item = &all.items[i];
        struct behaviour b = {.ts = item->ts, .day = item->day, .count = sign};
        struct index_event row = {0};
        row.fields[ENTRY_FIELD_AMOUNT].present = row.fields[ENTRY_FIELD_KIND].present = true;
        row.fields[ENTRY_FIELD_AMOUNT].sum = item->amount * sign;
        row.fields[ENTRY_FIELD_KIND].text = bytes_of_str(item->kind);
        struct derived own = *d;
        if (item->fields.data != d->standing->best->v.fields.data)
            own.sent = values_of(item->fields, &m->scratch);
        emit_carrying(m, member, &own, e, &b, &row);
    }
}

void derived_emit(struct machine *m, one_id member, const struct standing *s, int sign)
{
    if (!member || !m->o.emit || !s->best)
        return;
    struct derived d = derived_of(m->o.schema, machine_rules(m), s, &m->scratch);
    if (s->state == STANDING_STANDS) {
        emit_part(m, member, &d, standing_behaviour(s, 0, sign));
        emit_rest(m, member, &d, sign);
    }
    for (size_t i = 0; s->state == STANDING_STANDS && i < s->n_lines; i++) {
        struct behaviour b = standing_behaviour(s, i + 1, sign);
        derived_emit_line(m, member, &d, i, &b);
    }
    for (size_t i = 0; i < s->n_reversals; i++)
        emit_part(m, member, &d, reversals_behaviour(&s->reversals[i], sign));
    emit_entries(m, member, &d, sign);
}

/* --- changes --- */

static struct bytes weights_of(const struct standing *s)
{
    return bytes_of(s->weights, s->weights ? s->n_lines * sizeof *s->weights : 0);
}

bool derived_is_same(struct machine *m, const struct standing *a, const struct standing *b)
{
    if (!a->best || !b->best) /* one has no rows, and the other at most those of late versions */
        return !a->late && !b->late;
    const struct schema_event *e = schema_reversal_of(m->o.schema, a->event, REVERSAL_ENTRY);
    return bytes_equal(a->best->v.fields, b->best->v.fields) &&
           bytes_equal(a->best->v.lines, b->best->v.lines) &&
           a->best->v.from_lines == b->best->v.from_lines &&
           bytes_equal(weights_of(a), weights_of(b)) && a->best->v.charges == b->best->v.charges &&
           order_entries_are_equal(closing_entries(e, a, &m->scratch),
                                   closing_entries(e, b, &m->scratch));
}

static wide_t sum_of_month(struct order_entries all, int32_t day)
{
    int32_t from = clock_month_start(day, 0), end = clock_month_start(day, 1);
    wide_t sum = 0;
    for (size_t i = 0; i < all.n; i++)
        sum += all.items[i].day >= from && all.items[i].day < end ? all.items[i].amount : 0;
    return sum;
}

static bool carries_the_same(const struct schema_event *e, struct record_values a,
                             struct record_values b)
{
    for (size_t i = first_carried(e); i < schema_n_indexed(e); i++) {
        if (!bytes_equal(enum_of(a, &e->fields[i]), enum_of(b, &e->fields[i])))
            return false;
    }
    return true;
}

bool derived_carry_the_same(const struct schema_event *e, struct bytes a, struct bytes b,
                            struct arena *arena)
{
    return bytes_equal(a, b) || carries_the_same(e, values_of(a, arena), values_of(b, arena));
}

int32_t derived_first_open_day(int32_t today)
{
    return clock_month_start(today - CLOSING_DAYS, 0);
}

/* The entries of a sheet, and the fields that they carry. */
struct booked_sheet {
    struct order_entries entries;
    struct record_values sent;
};

/* `s` may be NULL. */
static struct booked_sheet booked_sheet_of(const struct schema_event *e, const struct sheet *s,
                                           struct arena *arena)
{
    if (!s)
        return (struct booked_sheet){0};
    const struct standing standing = standing_of(s, arena);
    return (struct booked_sheet){closing_entries(e, &standing, arena),
                                 sent_fields(&standing, arena)};
}

bool derived_changes_closed_month(struct machine *m, const struct sheet *was,
                                  const struct sheet *other, const struct sheet *now)
{
    enum { WAS, OTHER, NOW, SHEETS };
    const struct schema_event *e = schema_reversal_of(m->o.schema, now->event, REVERSAL_ENTRY);
    int32_t open = derived_first_open_day(m->today);
    if (!e || (!was && !other && sheet_timing(now)->day >= open))
        return false;
    const struct booked_sheet all[SHEETS] = {booked_sheet_of(e, was, &m->scratch),
                                             booked_sheet_of(e, other, &m->scratch),
                                             booked_sheet_of(e, now, &m->scratch)};
    for (const struct booked_sheet *s = all; s < all + SHEETS; s++) {
        const bool has_moved = !carries_the_same(e, s->sent, all[NOW].sent);
        for (size_t i = 0; i < s->entries.n; i++) {
            int32_t day = s->entries.items[i].day;
            if (day >= open || (int64_t)day + e->keep_days <= m->today)
                continue;
            wide_t had =
                sum_of_month(all[WAS].entries, day) + sum_of_month(all[OTHER].entries, day);
            if (had != sum_of_month(all[NOW].entries, day) ||
                (has_moved && sum_of_month(s->entries, day) != 0))
                return true;
        }
    }
    return false;
}
