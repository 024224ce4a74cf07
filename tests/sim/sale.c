#include "sale.h"

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

uint32_t sale_kind_of_sku(uint32_t sku)
{
    return 1 + sku % SALE_KINDS;
}

static size_t count_lines(const struct sale_state *s)
{
    size_t n = 0;

    for (size_t i = 0; i < SALE_SKUS; i++)
        n += s->lines[i].exists;
    return n;
}

/* --- versions --- */

static msec_t time_of(const struct sale *s)
{
    return s->updated ? s->updated : s->sent;
}

static bool is_newer(const struct sale *a, const struct sale *b)
{
    if (!b || a->is_original != b->is_original)
        return !b || b->is_original;
    if (time_of(a) != time_of(b))
        return time_of(a) > time_of(b);
    return count_lines(&a->says) > count_lines(&b->says);
}

/* The same content is a duplicate for good. */
static bool is_late_copy(const struct sale *const *list, size_t n, const struct sale *s)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i]->content == s->content && time_of(list[i]) < time_of(s))
            return true;
    }
    return false;
}

/* The version that counts, of the order or of one of its refunds. NULL: none, or it is void. */
static const struct sale *winner_of(const struct sale *const *list, size_t n, uint32_t refund)
{
    const struct sale *best = NULL;
    msec_t voided = 0, restated = 0;

    for (size_t i = 0; i < n; i++) {
        const struct sale *s = list[i];
        if (s->refund != refund || is_late_copy(list, n, s))
            continue;
        if (s->is_void) {
            voided = time_of(s) > voided ? time_of(s) : voided;
            continue;
        }
        if (!s->is_original && s->updated > restated)
            restated = s->updated;
        best = is_newer(s, best) ? s : best;
    }
    return voided && restated <= voided ? NULL : best;
}

static msec_t ts_of(const struct sale *const *list, size_t n)
{
    const struct sale *newest = NULL;
    msec_t earliest = INT64_MAX, of_any = INT64_MAX;

    for (size_t i = 0; i < n; i++) {
        const struct sale *s = list[i];
        of_any = least(of_any, s->ts);
        if (s->refund || s->is_void)
            continue;
        earliest = least(earliest, s->ts);
        if (!s->is_stamped && s->ts != s->updated && !is_late_copy(list, n, s) &&
            is_newer(s, newest))
            newest = s;
    }
    return newest ? newest->ts : earliest < INT64_MAX ? earliest : of_any;
}

/* What the version lacks comes from its lines. */
static struct sale_state completed(const struct sale_state *says)
{
    struct sale_state s = *says;
    int64_t greatest = 0;

    for (uint32_t sku = 0; sku < SALE_SKUS; sku++) {
        s.amount += says->amount ? 0 : s.lines[sku].amount;
        if (!says->kind && s.lines[sku].amount > greatest) {
            greatest = s.lines[sku].amount;
            s.kind = sale_kind_of_sku(sku);
        }
    }
    return s;
}

/* --- refunds --- */

/* Returns what the refunded line is worth. */
static int64_t lower_line(struct sale_line *line, const struct sale_line *by)
{
    int64_t worth = by->amount;

    if (!line->exists)
        return worth;
    if (!worth)
        worth = by->qty && by->qty < line->qty ? line->amount * by->qty / line->qty : line->amount;
    line->qty -= by->qty;
    line->amount -= worth;
    if (line->qty <= 0 || line->amount <= 0)
        *line = (struct sale_line){0};
    return worth;
}

/* The lines of an order that cost less than their sum share its discount. */
struct discount {
    int64_t paid, listed, returned;
};

static int64_t paid_for_returned(const struct discount *d)
{
    if (d->paid >= d->listed)
        return d->returned * SALE_UNIT;
    return (2 * d->returned * SALE_UNIT * d->paid + d->listed) / (2 * d->listed);
}

/* Returns the refund's worth in millionths. */
static int64_t lower_lines(struct sale_state *order, const struct sale_state *refund,
                           struct discount *d)
{
    int64_t worth = -paid_for_returned(d);

    for (size_t sku = 0; sku < SALE_SKUS; sku++) {
        const struct sale_line *by = &refund->lines[sku];
        int64_t of_line = by->exists ? lower_line(&order->lines[sku], by) : 0;
        worth += by->amount ? of_line * SALE_UNIT : 0;
        d->returned += by->amount ? 0 : of_line;
    }
    return refund->amount ? refund->amount * SALE_UNIT : worth + paid_for_returned(d);
}

/* False: nothing is left of the order. */
static bool take_refunds(struct sale_state *order, const struct sale *const *list, size_t n)
{
    int64_t whole = order->amount, taken[SALE_COUNTERS] = {0};
    int64_t earning[SALE_COUNTERS] = {whole, whole}; /* the amount that still has its points */
    struct discount d = {.paid = whole / SALE_UNIT};

    for (size_t sku = 0; sku < SALE_SKUS; sku++)
        d.listed += order->lines[sku].amount;
    for (uint32_t id = 1; id <= SALE_REFUNDS; id++) {
        const struct sale *r = winner_of(list, n, id);
        if (!r)
            continue;
        int64_t worth = lower_lines(order, &r->says, &d);
        order->amount -= worth;
        if (order->amount <= 0 || (!r->says.amount && !count_lines(&r->says)))
            return false;
        for (size_t c = 0; c < SALE_COUNTERS; c++) {
            taken[c] += r->says.earned[c];
            earning[c] -= r->says.earned[c] ? 0 : worth;
            /* The order may have spent by a negative counter, so either word gives back. */
            int64_t back =
                r->says.spent[c] || order->earned[c] ? r->says.spent[c] : r->says.earned[c];
            order->spent[c] -= least(order->spent[c], back);
        }
    }
    for (size_t c = 0; c < SALE_COUNTERS; c++) {
        int64_t share = order->earned[c] * earning[c] / whole;
        order->earned[c] = share - least(share, taken[c]);
    }
    return true;
}

struct sale_outcome sale_outcome_of(const struct sale *const *list, size_t n)
{
    const struct sale *winner = winner_of(list, n, 0);
    struct sale_outcome nothing = {.ts = ts_of(list, n)};

    if (!winner)
        return nothing;
    struct sale_outcome o = {true, nothing.ts, winner, completed(&winner->says)};
    o.is.amount *= SALE_UNIT;
    return o.is.amount == 0 || take_refunds(&o.is, list, n) ? o : nothing;
}
