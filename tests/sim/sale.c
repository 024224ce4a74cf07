#include "sale.h"

#include "rewards.h"

#include <string.h>

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

uint32_t sale_kind_of_sku(uint32_t sku)
{
    return 1 + sku % SALE_KINDS;
}

int64_t sale_goods(const struct sale_state *s)
{
    return s->amount - least(s->amount, s->shipping * SALE_UNIT);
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

static bool is_later(const struct sale *a, const struct sale *b)
{
    return time_of(a) != time_of(b) ? time_of(a) > time_of(b) : a->seq > b->seq;
}

static bool is_newer(const struct sale *a, const struct sale *b)
{
    if (!b || a->is_original != b->is_original)
        return !b || b->is_original;
    if (is_later(a, b) || is_later(b, a))
        return is_later(a, b);
    return count_lines(&a->says) > count_lines(&b->says);
}

uint32_t sale_copy_rank(const struct sale *s)
{
    return 100000U * s->is_patch + 1000U * s->edition + 100U * s->stamp.exists +
           10U * s->stamp.is_silver + s->stamp.birthday;
}

/* The same content is a duplicate for good. */
static bool is_late_copy(const struct sale *const *list, size_t n, const struct sale *s)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i]->content == s->content &&
            (s->updated ? sale_copy_rank(list[i]) < sale_copy_rank(s) : list[i]->sent < s->sent))
            return true;
    }
    return false;
}

/* Of the order or of one of its refunds. Both may be NULL. */
struct contest {
    const struct sale *best;
    const struct sale *voided; /* the first void that no version has followed */
};

static struct contest contest_of(const struct sale *const *list, size_t n, uint32_t refund)
{
    const struct sale *restated = NULL;
    struct contest c = {0};

    for (size_t i = 0; i < n; i++) {
        const struct sale *s = list[i];
        if (s->refund != refund || s->is_void || is_late_copy(list, n, s))
            continue;
        if (!s->is_original && s->updated && is_newer(s, restated))
            restated = s;
        c.best = is_newer(s, c.best) ? s : c.best;
    }
    for (size_t i = 0; i < n; i++) {
        const struct sale *s = list[i];
        if (s->refund == refund && s->is_void && !is_late_copy(list, n, s) &&
            !(restated && is_later(restated, s)) && (!c.voided || is_later(c.voided, s)))
            c.voided = s;
    }
    return c;
}

struct sale_stamp sale_stamp_of(const struct sale *const *list, size_t n)
{
    const struct sale *best = NULL;

    for (size_t i = 0; i < n; i++) {
        if (list[i]->stamp.exists && !is_late_copy(list, n, list[i]) && is_newer(list[i], best))
            best = list[i];
    }
    return best ? best->stamp : (struct sale_stamp){0};
}

bool sale_is_dated(const struct sale *s)
{
    return !s->is_stamped && s->ts != s->updated;
}

static msec_t ts_of(const struct sale *const *list, size_t n, uint32_t refund)
{
    const struct sale *newest = NULL;
    msec_t earliest = INT64_MAX, of_any = INT64_MAX;

    for (size_t i = 0; i < n; i++) {
        const struct sale *s = list[i];
        of_any = least(of_any, s->ts);
        if (s->refund != refund || s->is_void)
            continue;
        earliest = least(earliest, s->ts);
        if (sale_is_dated(s) && !is_late_copy(list, n, s) && is_newer(s, newest))
            newest = s;
    }
    return newest ? newest->ts : earliest < INT64_MAX ? earliest : of_any;
}

static uint32_t kind_of_lines(const struct sale_state *s)
{
    int64_t greatest = 0;
    uint32_t kind = 0;

    for (uint32_t sku = 0; sku < SALE_SKUS; sku++) {
        if (s->lines[sku].amount > greatest) {
            greatest = s->lines[sku].amount;
            kind = sale_kind_of_sku(sku);
        }
    }
    return kind;
}

static int64_t sum_of_lines(const struct sale_state *s)
{
    int64_t sum = 0;

    for (size_t sku = 0; sku < SALE_SKUS; sku++)
        sum += s->lines[sku].amount;
    return sum;
}

/* Missing fields come from the version's lines. */
static struct sale_state completed(const struct sale_state *says)
{
    struct sale_state s = *says;

    s.amount = (s.amount ? s.amount : sum_of_lines(&s)) * SALE_UNIT;
    s.kind = s.kind ? s.kind : kind_of_lines(&s);
    return s;
}

/* --- kept parts --- */

/* The next version from which `s` may keep parts; NULL: none. */
static const struct sale *below(const struct sale *const *list, size_t n, const struct sale *s)
{
    const struct sale *next = NULL;

    for (size_t i = 0; i < n && s->is_patch; i++) {
        const struct sale *v = list[i];
        if (!v->refund && !v->is_void && v->content != s->content && is_newer(s, v) &&
            !is_late_copy(list, n, v) && is_newer(v, next))
            next = v;
    }
    return next;
}

/* Only a patch says that its amount is a sum. */
static int64_t named_amount(const struct sale *s)
{
    return s->says.amount || s->is_patch ? s->says.amount : sum_of_lines(&s->says);
}

static struct sale with_kept_parts(const struct sale *const *list, size_t n,
                                   const struct sale *best)
{
    struct sale whole = *best;
    struct sale_state *is = &whole.says;
    const struct sale *priced = best->says.amount ? best : NULL;
    const bool is_summed = !priced; /* each version has an amount or lines */

    for (const struct sale *s = best; (s = below(list, n, s));) {
        if (!is->kind && !count_lines(is))
            is->kind = s->says.kind;
        if (!count_lines(is) && count_lines(&s->says)) {
            memcpy(is->lines, s->says.lines, sizeof is->lines);
            whole.lender = s;
        }
        priced = !priced && named_amount(s) ? s : priced;
        is->shipping = is->shipping ? is->shipping : s->says.shipping;
        whole.last_day = is->earned[MILES] ? whole.last_day : s->last_day;
        for (enum sale_counter c = 0; c < SALE_COUNTERS; c++) {
            is->earned[c] = is->earned[c] ? is->earned[c] : s->says.earned[c];
            is->spent[c] = is->spent[c] ? is->spent[c] : s->says.spent[c];
        }
    }
    if (is_summed)
        is->amount = sum_of_lines(is) + is->shipping;
    if (is_summed && priced &&
        (!count_lines(&priced->says) ||
         sum_of_lines(&priced->says) + priced->says.shipping == is->amount))
        is->amount = named_amount(priced);
    return whole;
}

/* --- refunds --- */

static bool names_points(const struct sale_state *s)
{
    return s->earned[COINS] || s->earned[MILES] || s->spent[COINS] || s->spent[MILES];
}

bool sale_may_be_refused(const struct sale *s, const struct sale *const *list, size_t n)
{
    bool is_copy = false;

    for (size_t i = 0; i < n; i++)
        is_copy = is_copy || list[i]->content == s->content;
    if (!s->is_patch || s->is_void || n == 0)
        return false;
    if (is_copy && !s->updated && !s->is_original && n > 1)
        return true;
    return s->refund && s->refund != SALE_EXCHANGE && !s->says.amount &&
           (count_lines(&s->says) || names_points(&s->says));
}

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
    int64_t paid; /* in millionths */
    int64_t listed, returned;
};

static int64_t paid_for_returned(const struct discount *d)
{
    if (d->paid >= d->listed * SALE_UNIT)
        return d->returned * SALE_UNIT;
    return (2 * d->returned * d->paid + d->listed) / (2 * d->listed);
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

/* An order without an amount has no discount. An exchange may have taken all of it. */
static struct discount discount_of(const struct sale_state *order)
{
    const int64_t listed = sum_of_lines(order);

    return (struct discount){.paid = order->amount > 0 ? sale_goods(order) : listed * SALE_UNIT,
                             .listed = listed};
}

/* The versions that count, by the id of their refund; 0 is the order. Others may be NULL. */
struct parts {
    const struct sale *of[SALE_EXCHANGE + 1];
};

/* An order after its refunds, but for its points. Money is in millionths. */
struct net {
    struct sale_state left;
    int64_t bought, exchanged;        /* its goods at first, and after the exchange */
    int64_t paid_for;                 /* by spent points: the goods, or without any its lines */
    int64_t paid;                     /* all that the customer has paid */
    int64_t worth[SALE_EXCHANGE + 1]; /* what each refund asks for */
    int64_t goods[SALE_EXCHANGE + 1]; /* ... without shipping */
};

static void take_exchange(struct net *n, struct sale_state slip)
{
    struct discount d = discount_of(&n->left);
    struct sale_line arrives = slip.lines[SALE_SKU_OF_EXCHANGES];

    slip.lines[SALE_SKU_OF_EXCHANGES].exists = false;
    int64_t back = lower_lines(&n->left, &slip, &d) - arrives.amount * SALE_UNIT;
    n->left.lines[SALE_SKU_OF_EXCHANGES] = arrives;
    n->left.amount -= least(n->left.amount, back);
    n->paid -= least(back, 0);
    n->worth[SALE_EXCHANGE] = back > 0 ? back : 0;
}

static struct net net_of(const struct parts *p)
{
    struct net n = {.left = completed(&p->of[0]->says)};

    n.paid = n.left.amount;
    n.bought = sale_goods(&n.left);
    if (p->of[SALE_EXCHANGE])
        take_exchange(&n, p->of[SALE_EXCHANGE]->says);
    n.exchanged = sale_goods(&n.left);
    n.paid_for = n.exchanged > 0 ? n.exchanged : sum_of_lines(&n.left) * SALE_UNIT;
    struct discount d = discount_of(&n.left);
    for (uint32_t id = 1; id <= SALE_REFUNDS; id++) {
        if (!p->of[id])
            continue;
        const struct sale_state *r = &p->of[id]->says;
        int64_t shipping = least(n.left.shipping, r->shipping);
        n.worth[id] = lower_lines(&n.left, r, &d) + (r->amount ? 0 : shipping * SALE_UNIT);
        if (!r->amount && !r->shipping && !count_lines(r) &&
            !(p->of[id]->is_patch && names_points(r)))
            n.worth[id] = n.paid;
        n.goods[id] = n.worth[id] - least(n.worth[id], shipping * SALE_UNIT);
        n.left.shipping -= shipping;
        n.left.amount -= least(n.left.amount, n.worth[id]);
    }
    return n;
}

/* A refund that names the counter takes that number in place of its share. */
static int64_t earned_of(struct parts p, const struct net *n, enum sale_counter c, msec_t ts)
{
    const struct sale *order = p.of[0];
    int64_t taken = 0, kept = n->exchanged, points = 0;

    for (uint32_t id = 1; id <= SALE_REFUNDS; id++) {
        int64_t named = p.of[id] ? p.of[id]->says.earned[c] : 0;
        taken += named;
        kept -= named ? 0 : least(kept, n->goods[id]);
        p.of[id] = named ? NULL : p.of[id];
    }
    if (order->says.earned[c]) {
        points = n->bought ? order->says.earned[c] * least(kept, n->bought) / n->bought
                           : order->says.earned[c];
    } else if (order->edition) {
        struct net others = net_of(&p);
        /* Kept shipping may leave an order no goods. It then has none to get back. */
        if (n->bought == 0 || sale_goods(&others.left) > 0)
            points = rewards_points(order, c, (int32_t)(ts / MSEC_PER_DAY), &others.left);
    }
    return points - least(points, taken);
}

/* The order may have spent by a negative counter, so either word gives back. */
static int64_t spent_of(const struct parts *p, const struct net *n, enum sale_counter c)
{
    bool earns = p->of[0]->says.earned[c] || p->of[0]->edition;
    int64_t spent = p->of[0]->says.spent[c], named = 0, unnamed = 0;

    for (uint32_t id = 1; id <= SALE_REFUNDS; id++) {
        const struct sale_state *r = p->of[id] ? &p->of[id]->says : NULL;
        int64_t back = !r ? 0 : r->spent[c] || earns ? r->spent[c] : r->earned[c];
        named += back;
        unnamed += r && !back && p->of[id]->is_patch ? n->goods[id] : 0;
    }
    if (n->paid_for > 0)
        spent -= spent * least(unnamed, n->paid_for) / n->paid_for;
    return spent - least(spent, named);
}

/* Each takes what the earlier ones have left. Of one time, the exchange is the first. */
static void list_refunds(const struct sale *const *list, size_t n, const struct parts *p,
                         const struct net *net, struct sale_outcome *o)
{
    for (uint32_t id = 1; id <= SALE_EXCHANGE; id++) {
        if (!p->of[id])
            continue;
        struct sale_reversal r = {.ts = ts_of(list, n, id), .amount = net->paid};
        for (uint32_t other = 1; other <= SALE_EXCHANGE; other++) {
            msec_t ts = ts_of(list, n, other);
            if (ts != r.ts ? ts < r.ts : other % SALE_EXCHANGE < id % SALE_EXCHANGE)
                r.amount -= least(r.amount, net->worth[other]);
        }
        r.amount = least(r.amount, net->worth[id]);
        if (id != SALE_EXCHANGE || r.amount > 0)
            o->reversals[o->n_reversals++] = r;
    }
}

struct sale_outcome sale_outcome_of(const struct sale *const *list, size_t n)
{
    struct contest order = contest_of(list, n, 0);
    struct sale_outcome o = {.ts = ts_of(list, n, 0), .winner = order.best};

    if (!order.best)
        return o;
    const struct sale whole = with_kept_parts(list, n, order.best);
    struct parts p = {{&whole}};
    o.last_day = whole.last_day;
    for (uint32_t id = 1; id <= SALE_EXCHANGE; id++) {
        struct contest refund = contest_of(list, n, id);
        p.of[id] = refund.voided ? NULL : refund.best;
    }
    struct net net = net_of(&p);
    list_refunds(list, n, &p, &net, &o);
    if (order.voided)
        o.reversals[o.n_reversals++] =
            (struct sale_reversal){true, time_of(order.voided), net.left.amount};
    o.counts = !order.voided && (net.left.amount > 0 || net.paid == 0);
    if (!o.counts)
        return o;
    o.is = net.left;
    o.has_only_kind = whole.says.kind && !count_lines(&whole.says) && !count_lines(&o.is);
    if (!whole.says.kind && count_lines(&whole.says))
        o.is.kind = kind_of_lines(&o.is);
    for (enum sale_counter c = 0; c < SALE_COUNTERS && net.paid > 0; c++) {
        o.is.earned[c] = earned_of(p, &net, c, o.ts);
        o.is.spent[c] = spent_of(&p, &net, c);
    }
    return o;
}
