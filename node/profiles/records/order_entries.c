/* A reversal's amount depends on later refunds: they apply by their ids, and a void gets only what
 * all of them leave. So an entry is the difference between two amounts of the order, each with only
 * the refunds up to its time. */
#include "order_entries.h"
#include "record.h"
#include "refunds.h"

#include <assert.h>
#include <stdlib.h>

/* Bounds refunds * lines of the order * lines of the refunds. */
enum { REPLAY_STEPS_MAX = 1 << 20 };

static decimal_t amount_of(const struct standing *s)
{
    const struct record_value *v =
        record_values_find(s->fields, name_id_of(NAME_FIELD, bytes_of_str("amount")));
    return v && v->type == FIELD_NUMBER ? v->number : 0;
}

/* The result can be negated. */
static decimal_t difference(decimal_t a, decimal_t b)
{
    wide_t d = (wide_t)a - b;
    return d < -INT64_MAX ? -INT64_MAX : wide_bounded(d);
}

static int by_time(const void *x, const void *y)
{
    const struct standing_refund *a = x, *b = y;
    if (a->timing->ts != b->timing->ts)
        return a->timing->ts < b->timing->ts ? -1 : 1;
    if (a->version->is_exchange != b->version->is_exchange)
        return a->version->is_exchange ? -1 : 1;
    return (a->version > b->version) - (a->version < b->version); /* as in their sheet */
}

/* `last` NULL: as it was sold. Refunds from before RULES_PROGRAMME always count. */
static decimal_t amount_after(const struct standing *s, const struct standing_refund *last,
                              struct arena *arena)
{
    if (s->n_refunds == 0)
        return amount_of(s);
    const struct version *v = &s->best->v;
    struct arena_mark mark = arena_mark(arena);
    struct standing then = {.best = s->best,
                            .refunds = arena_must(arena, s->n_refunds * sizeof *s->refunds)};
    for (const struct standing_refund *r = s->refunds; r < s->refunds + s->n_refunds; r++) {
        if (!r->version->is_extended || (last && by_time(r, last) <= 0))
            then.refunds[then.n_refunds++] = *r;
    }
    standing_read(v, arena, &then);
    decimal_t amount = refunds_apply(&then, arena).is_whole ? 0 : amount_of(&then);
    arena_rewind(arena, mark);
    return v->currency.len > 0 ? record_share(amount, v->rate, DECIMAL_ONE) : amount;
}

static uint64_t count_lines(const struct version *v)
{
    struct reader r = reader_of(v->lines);
    (void)reader_u32(&r);
    return reader_varint(&r);
}

static bool is_cheap_to_replay(const struct standing *s)
{
    uint64_t own = 1 + count_lines(&s->best->v), returned = 1;
    for (size_t i = 0; i < s->n_refunds; i++) {
        own += s->refunds[i].n_lines;
        returned += count_lines(s->refunds[i].version);
    }
    return s->n_refunds * own * returned <= REPLAY_STEPS_MAX;
}

/* Adds the refunds and exchanges up to `until` behind the sale. Returns the amount that is left. */
static decimal_t add_refunds(const struct standing *s, msec_t until, struct arena *arena,
                             struct order_entries *out)
{
    struct standing_refund *all = arena_must(arena, s->n_refunds * sizeof *all);
    decimal_t left = out->items[0].amount;
    size_t n = 0;
    for (const struct standing_refund *r = s->refunds; r < s->refunds + s->n_refunds; r++) {
        if (r->version->is_extended && r->timing->ts <= until)
            all[n++] = *r;
    }
    qsort(all, n, sizeof *all, by_time);
    bool is_cheap = is_cheap_to_replay(s);
    for (const struct standing_refund *r = all; r < all + n; r++) {
        decimal_t next = is_cheap || r + 1 == all + n
                             ? amount_after(s, r, arena)
                             : difference(left, r->amount < 0 ? r->amount : r->taken);
        const char *kind = r->version->is_exchange && next > left ? "exchange" : "refund";
        if (next != left || !(r->version->is_exchange || r->stated > 0))
            out->items[out->n++] = (struct order_entry){kind, r->timing->day, r->timing->ts,
                                                        difference(next, left), s->best->v.fields};
        left = next;
    }
    return left;
}

static const struct standing_reversal *find_void(const struct standing *s)
{
    for (size_t i = 0; i < s->n_reversals; i++) {
        if (s->reversals[i].event == schema_reversal_id(s->event, REVERSAL_VOID))
            return &s->reversals[i];
    }
    return NULL;
}

struct order_entries order_entries_of(const struct standing *s, struct arena *arena)
{
    const struct standing_reversal *voided = find_void(s);
    struct order_entries out = {0};
    if (s->state == STANDING_VOID ? !voided : s->state != STANDING_STANDS && s->n_reversals == 0)
        return out;
    assert(s->best);
    decimal_t left = amount_after(s, NULL, arena);
    out.items = arena_must(arena, (s->n_refunds + 2) * sizeof *out.items);
    out.items[out.n++] = (struct order_entry){ENTRY_SALE, s->day, s->ts, left, s->best->v.fields};
    if (s->n_refunds > 0)
        left = add_refunds(s, voided ? voided->ts : INT64_MAX, arena, &out);
    if (voided)
        out.items[out.n++] = (struct order_entry){"void", voided->day, voided->ts,
                                                  difference(0, left), s->best->v.fields};
    return out;
}

bool order_entries_are_equal(struct order_entries a, struct order_entries b)
{
    bool same = a.n == b.n;
    for (size_t i = 0; i < a.n && same; i++) {
        const struct order_entry *x = &a.items[i], *y = &b.items[i];
        same = x->ts == y->ts && x->day == y->day && x->amount == y->amount &&
               strcmp(x->kind, y->kind) == 0 && bytes_equal(x->fields, y->fields);
    }
    return same;
}
