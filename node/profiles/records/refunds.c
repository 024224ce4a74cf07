/* How refunds lower an order, its lines and its points (docs/reference/orders.md#refunds). The
 * numbers of a refund are never negative. */
#include "standing.h"
#include "record.h"

#include <assert.h>

struct refunding {
    struct standing *order;
    name_id amount, qty, sku;
    decimal_t gross; /* the order's amount before any refund */
    /* The amounts of all its lines, and of what refunds without an amount have taken of them. */
    wide_t listed, returned;
    bool *is_gone; /* by line */
    /* By counter: what refunds have named, and the worth of those that named nothing. */
    wide_t *named, *unnamed;
};

static struct record_value *number_of(struct record_values v, name_id id)
{
    struct record_value *found = record_values_find(v, id);
    return found && found->type == FIELD_NUMBER ? found : NULL;
}

static bool has_number(struct record_values v, decimal_t least)
{
    for (size_t i = 0; i < v.n; i++) {
        if (v.items[i].type == FIELD_NUMBER && v.items[i].number >= least)
            return true;
    }
    return false;
}

/* Returns what it took. */
static decimal_t lower(struct record_value *v, decimal_t by)
{
    decimal_t taken = !v || v->number <= 0 || by <= 0 ? 0 : v->number < by ? v->number : by;
    if (v)
        v->number -= taken;
    return taken;
}

/* Leaves in `back` what `from` could not give. */
static void lower_all(struct record_values from, struct record_values back)
{
    for (size_t i = 0; i < back.n; i++)
        back.items[i].number -= lower(number_of(from, back.items[i].id), back.items[i].number);
}

/* --- lines --- */

static bool names_line(const struct refunding *r, struct record_values back,
                       struct record_values line)
{
    const struct record_value *sku = record_values_find(back, r->sku);
    bool by_sku = sku && sku->type != FIELD_NUMBER, is_named = false;
    for (size_t i = 0; i < back.n; i++) {
        const struct record_value *v = &back.items[i];
        if (v->type == FIELD_NUMBER || (by_sku && v != sku))
            continue;
        const struct record_value *own = record_values_find(line, v->id);
        if (!own || !bytes_equal(own->text, v->text))
            return false;
        is_named = true;
    }
    return is_named;
}

/* Takes the share of the money that `back` does not name. A line without `qty` is one piece. True:
 * no piece is left. */
static bool take_pieces(const struct refunding *r, struct record_values line,
                        struct record_values back)
{
    struct record_value *qty = number_of(back, r->qty), *own = number_of(line, r->qty);
    decimal_t pieces = own ? own->number : DECIMAL_ONE;
    if (!qty || qty->number <= 0 || pieces <= 0)
        return false;
    decimal_t taken = qty->number < pieces ? qty->number : pieces;
    for (size_t i = 0; i < line.n; i++) {
        struct record_value *v = &line.items[i];
        if (v->is_money && !number_of(back, v->id))
            (void)lower(v, record_share(v->number, taken, pieces));
    }
    if (!own)
        qty->number -= taken;
    return taken == pieces;
}

/* Returns the amount that the refund's line names. An order may have one article on several lines.
 */
static wide_t refund_line(struct refunding *r, struct record_values back)
{
    const struct record_value *named = number_of(back, r->amount);
    wide_t worth = named ? named->number : 0;
    bool is_whole = !has_number(back, 0);
    for (size_t i = 0; i < r->order->n_lines && (is_whole || has_number(back, 1)); i++) {
        struct record_values line = r->order->lines[i];
        if (r->is_gone[i] || !names_line(r, back, line))
            continue;
        struct record_value *amount = number_of(line, r->amount);
        decimal_t had = amount ? amount->number : 0;
        r->is_gone[i] = is_whole || take_pieces(r, line, back);
        lower_all(line, back);
        decimal_t left = amount && !is_whole ? amount->number : 0;
        r->is_gone[i] = r->is_gone[i] || (had > 0 && left == 0);
        r->returned += named || had <= 0 ? 0 : had - left;
    }
    return worth;
}

/* An order that cost less than its lines had a discount, which they share. */
static decimal_t paid_for_returned(const struct refunding *r)
{
    decimal_t returned = wide_bounded(r->returned);
    bool has_discount = r->gross > 0 && r->gross < r->listed;
    return has_discount ? record_share(returned, r->gross, wide_bounded(r->listed)) : returned;
}

static void drop_gone_lines(struct refunding *r)
{
    struct standing *s = r->order;
    size_t n = 0;
    for (size_t i = 0; i < s->n_lines; i++) {
        if (!r->is_gone[i])
            s->lines[n++] = s->lines[i];
    }
    s->n_lines = n;
}

/* --- points --- */

static void note_counters(struct refunding *r, const struct standing *back, decimal_t worth)
{
    for (size_t i = 0; i < r->order->n_counters; i++) {
        const struct record_counter *own = &r->order->counters[i], *named = NULL;
        bool has_earned = i > 0 && own[-1].id == own->id;
        for (size_t k = 0; k < back->n_counters; k++) {
            const struct record_counter *c = &back->counters[k];
            /* An order may have spent by a negative counter, and so may its refund say. */
            if (c->id == own->id &&
                (c->is_spent == own->is_spent || (own->is_spent && !has_earned)))
                named = c;
        }
        r->named[i] += named ? named->amount : 0;
        r->unnamed[i] += named || own->is_spent ? 0 : worth;
    }
}

static void lower_counters(struct refunding *r)
{
    for (size_t i = 0; i < r->order->n_counters; i++) {
        struct record_counter *c = &r->order->counters[i];
        wide_t left = c->amount;
        if (r->gross > 0)
            left = r->unnamed[i] < r->gross ? left * (r->gross - r->unnamed[i]) / r->gross : 0;
        assert(left <= c->amount && r->named[i] >= 0); /* a refund adds no points */
        c->amount = left > r->named[i] ? (int64_t)(left - r->named[i]) : 0;
    }
}

/* --- orders --- */

/* A refund in the order's currency is compared as it is, whatever the rate has become. */
static struct standing read_refund(const struct standing *order, const struct version *v,
                                   struct arena *arena)
{
    const struct version *own = order->best ? &order->best->v : NULL;
    decimal_t rate = own ? own->rate : DECIMAL_ONE;
    struct standing back = {0};
    standing_read(v, arena, &back);
    if (v->currency.len == 0 || (own && bytes_equal(v->currency, own->currency)))
        return back;
    record_values_convert(back.fields, v->rate, rate);
    for (size_t i = 0; i < back.n_lines; i++)
        record_values_convert(back.lines[i], v->rate, rate);
    return back;
}

/* True: it is for the whole order. */
static bool refund_one(struct refunding *r, struct standing_refund *refund, struct arena *arena)
{
    struct standing back = read_refund(r->order, refund->version, arena);
    struct record_value *amount = number_of(r->order->fields, r->amount);
    const struct record_value *named = number_of(back.fields, r->amount);
    wide_t of_lines = -(wide_t)paid_for_returned(r);
    if (back.n_lines == 0 && !has_number(back.fields, 0) && (amount || back.n_counters == 0)) {
        refund->amount = lower(amount, INT64_MAX);
        return true;
    }
    for (size_t i = 0; i < back.n_lines; i++)
        of_lines += refund_line(r, back.lines[i]);
    of_lines += paid_for_returned(r);
    refund->amount = named ? named->number : wide_bounded(of_lines);
    if (!named)
        (void)lower(amount, refund->amount);
    lower_all(r->order->fields, back.fields);
    note_counters(r, &back, refund->amount > 0 ? refund->amount : 0);
    return amount && amount->number <= 0 && refund->amount > 0;
}

static void *zeroes(struct arena *arena, size_t size)
{
    return memset(arena_must(arena, size), 0, size);
}

bool refunds_apply(struct standing *s, struct arena *arena)
{
    struct refunding r = {.order = s,
                          .amount = name_id_of(NAME_FIELD, bytes_of_str("amount")),
                          .qty = name_id_of(NAME_FIELD, bytes_of_str("qty")),
                          .sku = name_id_of(NAME_FIELD, bytes_of_str("sku")),
                          .is_gone = zeroes(arena, s->n_lines * sizeof *r.is_gone),
                          .named = zeroes(arena, s->n_counters * sizeof *r.named),
                          .unnamed = zeroes(arena, s->n_counters * sizeof *r.unnamed)};
    const struct record_value *amount = number_of(s->fields, r.amount);
    bool is_whole = false, had_lines = s->n_lines > 0;
    r.gross = amount ? amount->number : 0;
    for (size_t i = 0; i < s->n_lines; i++) {
        const struct record_value *of_line = number_of(s->lines[i], r.amount);
        r.listed += of_line && of_line->number > 0 ? of_line->number : 0;
    }
    for (size_t i = 0; i < s->n_refunds; i++)
        is_whole = refund_one(&r, &s->refunds[i], arena) || is_whole;
    drop_gone_lines(&r);
    lower_counters(&r);
    return is_whole || (r.gross <= 0 && had_lines && s->n_lines == 0);
}
