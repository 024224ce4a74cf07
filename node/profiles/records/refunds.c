/* Exchanges come first, and make a new order of the old one. Refunds then lower that. The numbers
 * of a refund are never negative. */
#include "refunds.h"
#include "record.h"

#include <base/arena_must.h>
#include <proto/shares.h>

#include <assert.h>
#include <stdlib.h>

struct refunding {
    struct standing *order;
    name_id amount, qty, sku;
    uint32_t charges;       /* as in its version */
    bool is_by_price;       /* a returned line prefers one with its unit price */
    decimal_t bought;       /* the order's goods as it was made */
    decimal_t gross, goods; /* its amount before any refund, and that less its charges */
    /* The amounts of all its lines, and of what refunds without an amount have taken of them. */
    wide_t listed, returned;
    size_t unmatched, unpriced; /* refunded lines that have matched none; those without money */
    bool *is_gone;              /* by line */
    decimal_t *repaid; /* see proto/shares.h; NULL during exchanges, and without a discount */
    size_t *found;     /* room for find_lines: twice the lines */
    /* By counter: what refunds have named (-1: nothing), and the goods that the others took. */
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

static decimal_t amount_in(const struct refunding *r, struct record_values v)
{
    const struct record_value *amount = number_of(v, r->amount);
    return amount ? amount->number : 0;
}

static decimal_t charges_left(const struct refunding *r)
{
    return record_values_charges(r->order->fields, r->charges);
}

static decimal_t goods_left(const struct refunding *r)
{
    decimal_t amount = amount_in(r, r->order->fields), charges = charges_left(r);
    return amount > charges ? amount - charges : 0;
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

/* How far `back` is from the money that the line has for as many pieces. Without `qty`, it may
 * mean one piece or all. No money comes back for a gift. */
static decimal_t price_gap(const struct refunding *r, struct record_values line,
                           struct record_values back)
{
    const struct record_value *qty = number_of(back, r->qty), *own = number_of(line, r->qty);
    decimal_t named = amount_in(r, back), all = amount_in(r, line);
    if (all <= 0)
        return all == named ? 0 : INT64_MAX;
    decimal_t share = record_share(all, qty ? qty->number : DECIMAL_ONE,
                                   own && own->number > 0 ? own->number : DECIMAL_ONE);
    wide_t gap = !qty && all == named ? 0 : (wide_t)share - named;
    return wide_bounded(gap < 0 ? -gap : gap);
}

/* Lists the lines that `back` names, those of the nearest price first. An order may have one
 * article on several lines. */
static size_t find_lines(const struct refunding *r, struct record_values back)
{
    const struct record_values *lines = r->order->lines;
    size_t *found = r->found, *others = found + r->order->n_lines, n = 0, n_near = 0;
    decimal_t least = INT64_MAX;
    for (size_t i = 0; i < r->order->n_lines; i++) {
        if (!r->is_gone[i] && names_line(r, back, lines[i]))
            found[n++] = i;
    }
    if (n < 2 || !r->is_by_price || !number_of(back, r->amount))
        return n;
    for (size_t i = 0; i < n && least > 0; i++) {
        decimal_t gap = price_gap(r, lines[found[i]], back);
        least = gap < least ? gap : least;
    }
    for (size_t i = 0; i < n; i++) {
        if (price_gap(r, lines[found[i]], back) == least)
            found[n_near++] = found[i];
        else
            others[i - n_near] = found[i];
    }
    memcpy(found + n_near, others, (n - n_near) * sizeof *found);
    return n;
}

/* Returns the amount that the refund's line names. */
static wide_t refund_line(struct refunding *r, struct record_values back)
{
    const struct record_value *named = number_of(back, r->amount);
    wide_t worth = named ? named->number : 0;
    bool is_whole = !has_number(back, 0);
    size_t n = find_lines(r, back);
    r->unpriced += n == 0 && !named;
    r->unmatched += n == 0 && (!named || r->order->n_lines > 0);
    for (size_t k = 0; k < n && (is_whole || has_number(back, 1)); k++) {
        size_t i = r->found[k];
        struct record_values line = r->order->lines[i];
        struct record_value *amount = number_of(line, r->amount);
        decimal_t had = amount ? amount->number : 0;
        r->is_gone[i] = is_whole || take_pieces(r, line, back);
        lower_all(line, back);
        decimal_t left = amount && !is_whole ? amount->number : 0;
        r->is_gone[i] = r->is_gone[i] || (had > 0 && left == 0);
        r->returned += named || had <= 0 ? 0 : had - left;
        if (r->repaid && named && had > 0)
            r->repaid[i] += had - left;
    }
    return worth;
}

/* An order that cost less than its lines had a discount, which they share. */
static decimal_t paid_for_returned(const struct refunding *r)
{
    decimal_t returned = wide_bounded(r->returned);
    bool has_discount = r->gross > 0 && r->goods < r->listed;
    return has_discount ? record_share(returned, r->goods, wide_bounded(r->listed)) : returned;
}

/* Returns what the lines are worth. */
static wide_t refund_lines(struct refunding *r, const struct standing *back)
{
    wide_t worth = -(wide_t)paid_for_returned(r);
    for (size_t i = 0; i < back->n_lines; i++)
        worth += refund_line(r, back->lines[i]);
    return worth + paid_for_returned(r);
}

/* Takes the order as it is now for the one that returned lines are priced by. */
static void take_stock(struct refunding *r)
{
    r->gross = amount_in(r, r->order->fields);
    r->goods = goods_left(r);
    r->listed = r->returned = 0;
    for (size_t i = 0; i < r->order->n_lines; i++) {
        decimal_t amount = r->is_gone[i] ? 0 : amount_in(r, r->order->lines[i]);
        r->listed += amount > 0 ? amount : 0;
    }
}

/* Gives the order the weights of the lines that are left, in the schema's currency. Returns those
 * of all lines. */
static const decimal_t *weigh_lines(const struct refunding *r, struct arena *arena)
{
    struct standing *s = r->order;
    struct shares_refunded refunded = {r->goods, (decimal_t)r->listed, goods_left(r), r->repaid};
    decimal_t *all = arena_must(arena, 2 * s->n_lines * sizeof *all);
    for (size_t i = 0; i < s->n_lines; i++) {
        decimal_t amount = r->is_gone[i] ? 0 : amount_in(r, s->lines[i]);
        all[i] = amount > 0 ? amount : 0;
    }
    shares_weigh(&refunded, all, s->n_lines);
    s->weights = all + s->n_lines;
    for (size_t i = 0, n = 0; i < s->n_lines; i++) {
        if (s->best->v.currency.len > 0)
            all[i] = record_share(all[i], s->best->v.rate, DECIMAL_ONE);
        if (!r->is_gone[i])
            s->weights[n++] = all[i];
    }
    return all;
}

/* Returns all lines in their places. */
static const struct record_values *drop_gone_lines(struct refunding *r, struct arena *arena)
{
    struct standing *s = r->order;
    struct record_values *all = s->lines;
    size_t n = 0;
    s->lines = arena_must(arena, s->n_lines * sizeof *s->lines);
    for (size_t i = 0; i < s->n_lines; i++) {
        if (r->is_gone[i])
            all[i].n = 0;
        else
            s->lines[n++] = all[i];
    }
    s->n_lines = n;
    return all;
}

void refunds_derive_fields(struct standing *s)
{
    name_id amount = name_id_of(NAME_FIELD, bytes_of_str("amount"));
    struct record_values greatest = s->n_lines > 0 ? s->lines[0] : (struct record_values){0};
    const struct record_value *most = NULL;
    size_t n = 0;
    for (size_t i = 0; i < s->n_lines; i++) {
        const struct record_value *own = number_of(s->lines[i], amount);
        if (own && (!most || own->number > most->number)) {
            most = own;
            greatest = s->lines[i];
        }
    }
    for (size_t i = 0; i < s->fields.n; i++) {
        const struct record_value *own = &s->fields.items[i];
        const struct record_value *now =
            s->best->v.from_lines >> i & 1 ? record_values_find(greatest, own->id) : own;
        if (now && now->type == own->type)
            s->fields.items[n++] = *now;
    }
    s->fields.n = n;
}

/* --- points --- */

/* Only a patch gives a share of a spend back. */
static void note_counters(struct refunding *r, const struct standing *back, decimal_t worth,
                          bool is_patch)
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
        if (named)
            r->named[i] = (r->named[i] > 0 ? r->named[i] : 0) + named->amount;
        r->unnamed[i] += named || (own->is_spent && !is_patch) ? 0 : worth;
    }
}

static void lower_counters(struct refunding *r)
{
    /* An order that was paid only with points has no money but that of its lines. */
    const wide_t paid_for = r->goods > 0 ? r->goods : wide_bounded(r->listed);
    for (size_t i = 0; i < r->order->n_counters; i++) {
        struct record_counter *c = &r->order->counters[i];
        wide_t left = c->amount, named = r->named[i] > 0 ? r->named[i] : 0;
        wide_t kept = r->goods - r->unnamed[i];
        if (r->bought > 0 && kept < r->bought && !c->is_spent)
            left = kept > 0 ? left * kept / r->bought : 0;
        if (c->is_spent && paid_for > 0)
            left -= r->unnamed[i] < paid_for ? left * r->unnamed[i] / paid_for : left;
        assert(left <= c->amount); /* a refund adds no points */
        c->amount = left > named ? (int64_t)(left - named) : 0;
    }
}

/* --- exchanges --- */

static bool is_leaving(struct record_values line)
{
    for (size_t i = 0; i < line.n; i++) {
        if (line.items[i].number < 0)
            return true;
    }
    return false;
}

/* Moves the arriving lines to the order, and returns their amount. The others stay in `back`,
 * without their signs. */
static wide_t add_arrivals(struct refunding *r, struct standing *back)
{
    struct standing *s = r->order;
    wide_t arrived = 0;
    size_t n = 0;
    for (size_t i = 0; i < back->n_lines; i++) {
        struct record_values line = back->lines[i];
        bool leaves = is_leaving(line);
        s->line_event = back->line_event;
        r->is_gone[s->n_lines] = leaves || !s->best;
        s->lines[s->n_lines++] = line;
        for (size_t k = 0; k < line.n; k++)
            line.items[k].number = llabs(line.items[k].number);
        if (leaves)
            back->lines[n++] = line;
        else
            arrived += amount_in(r, line);
    }
    back->n_lines = n;
    return arrived;
}

static void raise_by(struct record_value *v, decimal_t by)
{
    if (v && by > 0)
        v->number = int64_add_saturating(v->number, by);
}

/* Changes all of the order but its amount. Returns the money that the customer gets back. */
static decimal_t exchange_one(struct refunding *r, const struct standing *back, decimal_t arrived)
{
    const struct record_value *paid = number_of(back->fields, r->amount);
    wide_t worth = refund_lines(r, back) - arrived + charges_left(r);
    for (size_t i = 0; i < back->fields.n; i++) {
        const struct record_value *v = &back->fields.items[i];
        struct record_value *own = v == paid ? NULL : number_of(r->order->fields, v->id);
        raise_by(own, v->number);
        (void)lower(own, -v->number);
    }
    worth -= charges_left(r);
    return paid ? -paid->number : worth < -INT64_MAX ? -INT64_MAX : wide_bounded(worth);
}

/* One exchange may return what another brought, so all lines and money arrive before any leave.
 * Returns the amount that has left. */
static decimal_t exchange_all(struct refunding *r, struct standing *backs)
{
    struct standing_refund *all = r->order->refunds;
    struct record_value *amount = number_of(r->order->fields, r->amount);
    wide_t repaid = 0;
    for (size_t i = 0; i < r->order->n_refunds; i++) {
        if (all[i].version->is_exchange)
            all[i].amount = wide_bounded(add_arrivals(r, &backs[i]));
    }
    for (size_t i = 0; i < r->order->n_refunds; i++) {
        if (!all[i].version->is_exchange)
            continue;
        all[i].amount = exchange_one(r, &backs[i], all[i].amount);
        raise_by(amount, -all[i].amount);
        repaid += all[i].amount > 0 ? all[i].amount : 0;
    }
    return lower(amount, wide_bounded(repaid));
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
static bool refund_one(struct refunding *r, struct standing_refund *refund,
                       const struct standing *back)
{
    struct record_value *amount = number_of(r->order->fields, r->amount);
    const struct record_value *named = number_of(back->fields, r->amount);
    const bool is_patch = refund->version->is_patch;
    refund->is_for_all = back->n_lines == 0 && !has_number(back->fields, 0) &&
                         ((amount && !is_patch) || back->n_counters == 0);
    if (refund->is_for_all) {
        refund->amount = lower(amount, INT64_MAX);
        return true;
    }
    r->unmatched = r->unpriced = 0;
    wide_t of_lines = refund_lines(r, back);
    refund->has_unmatched_line = r->unmatched > 0 && (!named || r->order->n_lines > 0);
    refund->is_unpriced = r->unpriced > 0 && !named;
    decimal_t charges = charges_left(r);
    refund->amount = named ? named->number : 0;
    lower_all(r->order->fields, back->fields);
    charges -= charges_left(r);
    if (!named) {
        refund->amount = wide_bounded(of_lines + charges);
        (void)lower(amount, refund->amount);
    }
    note_counters(r, back, refund->amount > charges ? refund->amount - charges : 0, is_patch);
    if (is_patch && r->gross <= 0 && back->n_lines > 0) /* only its lines say what is left */
        return false;
    return amount && amount->number <= 0 && refund->amount > 0;
}

struct turn {
    msec_t ts;
    size_t refund;
};

static int by_time(const void *x, const void *y)
{
    const struct turn *a = x, *b = y;
    if (a->ts != b->ts)
        return a->ts < b->ts ? -1 : 1;
    return (a->refund > b->refund) - (a->refund < b->refund);
}

/* Deals out the money that the order has lost. A later refund must not change an earlier day. */
static void deal_taken(struct standing *s, wide_t lost, struct arena *arena)
{
    struct turn *turns = arena_must(arena, (s->n_refunds + 1) * sizeof *turns);
    for (size_t i = 0; i < s->n_refunds; i++)
        turns[i] = (struct turn){s->refunds[i].timing->ts, i};
    qsort(turns, s->n_refunds, sizeof *turns, by_time);
    for (size_t i = 0; i < s->n_refunds; i++) {
        struct standing_refund *refund = &s->refunds[turns[i].refund];
        decimal_t worth = refund->amount > 0 ? refund->amount : 0;
        refund->taken = refund->is_for_all || lost < worth ? wide_bounded(lost) : worth;
        lost -= refund->taken;
        if (refund->is_for_all && s->best && s->best->v.is_extended)
            refund->amount = refund->taken;
    }
    assert(lost >= 0);
}

/* Makes room for that many more lines. */
static struct refunding begin(struct standing *s, size_t more, struct arena *arena)
{
    size_t n = s->n_lines + more;
    struct record_values *lines = arena_must(arena, (n + 1) * sizeof *lines);
    struct refunding r = {.order = s,
                          .amount = name_id_of(NAME_FIELD, bytes_of_str("amount")),
                          .qty = name_id_of(NAME_FIELD, bytes_of_str("qty")),
                          .sku = name_id_of(NAME_FIELD, bytes_of_str("sku")),
                          .charges = s->best ? s->best->v.charges : 0,
                          .is_by_price = s->best && s->best->v.is_extended,
                          .is_gone = arena_must_zero(arena, n * sizeof *r.is_gone),
                          .found = arena_must(arena, 2 * n * sizeof *r.found),
                          .named = arena_must(arena, s->n_counters * sizeof *r.named),
                          .unnamed = arena_must_zero(arena, s->n_counters * sizeof *r.unnamed)};
    for (size_t i = 0; i < s->n_lines; i++)
        lines[i] = s->lines[i];
    s->lines = lines;
    for (size_t i = 0; i < s->n_counters; i++)
        r.named[i] = -1;
    take_stock(&r);
    r.bought = r.goods;
    return r;
}

struct refunds_result refunds_apply(struct standing *s, struct arena *arena)
{
    struct refunds_result out = {.n_own_lines = s->n_lines};
    struct standing *backs = arena_must(arena, s->n_refunds * sizeof *backs);
    size_t exchanged = 0;
    for (size_t i = 0; i < s->n_refunds; i++) {
        backs[i] = read_refund(s, s->refunds[i].version, arena);
        if (s->refunds[i].stated > 0)
            (void)lower(number_of(backs[i].fields, name_id_of(NAME_FIELD, bytes_of_str("amount"))),
                        s->refunds[i].stated);
        if (s->refunds[i].are_lines_stated)
            backs[i].n_lines = 0;
        s->refunds[i].n_lines = s->refunds[i].version->is_exchange ? backs[i].n_lines : 0;
        exchanged += s->refunds[i].n_lines;
    }
    struct refunding r = begin(s, exchanged, arena);
    wide_t repaid = exchange_all(&r, backs);
    take_stock(&r);
    if (s->best && r.goods > 0 && r.goods < r.listed && r.listed <= INT64_MAX)
        r.repaid = arena_must_zero(arena, s->n_lines * sizeof *r.repaid);
    out.is_whole = repaid > 0 && r.gross <= 0;
    for (size_t i = 0; i < s->n_refunds; i++) {
        if (!s->refunds[i].version->is_exchange && refund_one(&r, &s->refunds[i], &backs[i]))
            out.is_whole = true;
    }
    deal_taken(s, repaid + r.gross - amount_in(&r, s->fields), arena);
    lower_counters(&r);
    out.n_lines = s->n_lines;
    out.weights = r.repaid ? weigh_lines(&r, arena) : NULL;
    out.lines = drop_gone_lines(&r, arena);
    out.named = r.named;
    out.has_no_goods = r.bought > 0 && goods_left(&r) == 0;
    out.is_whole = out.is_whole || (r.gross <= 0 && out.n_own_lines > 0 && s->n_lines == 0);
    return out;
}

/* --- the refund `total` --- */

/* The sum knows the refunds up to its export. A list without times, or with another clock, has them
 * later, but then they add up to it. Sheets from before RULES_ONE_MODEL have no patch, and keep
 * their standing. */
void refunds_settle_total(struct standing *s, struct arena *arena)
{
    size_t at = 0;
    bool has_patch = false;
    while (at < s->n_refunds &&
           !bytes_equal(s->refunds[at].version->refund_id, bytes_of_str(REFUND_OF_TOTAL)))
        at++;
    for (size_t i = 0; i < s->n_refunds; i++)
        has_patch |= s->refunds[i].version->is_patch;
    if (at == s->n_refunds || !has_patch || s->refunds[at].version->is_exchange)
        return;
    struct standing_refund *total = &s->refunds[at];
    struct standing trial = {.best = s->best,
                             .refunds = arena_must(arena, s->n_refunds * sizeof *total),
                             .n_refunds = s->n_refunds};
    memcpy(trial.refunds, s->refunds, s->n_refunds * sizeof *total);
    standing_read(&s->best->v, arena, &trial);
    (void)refunds_apply(&trial, arena);
    const decimal_t sum = trial.refunds[at].amount;
    wide_t all = 0, earlier = 0;
    bool has_lines = false;
    for (const struct standing_refund *r = trial.refunds; r < trial.refunds + s->n_refunds; r++) {
        if (r->version == total->version || r->version->is_exchange)
            continue;
        const bool is_later = (r->timing->flags & VERSION_IS_DATED) &&
                              r->timing->ts - MSEC_PER_DAY > total->version->updated / 1000;
        all += is_later ? 0 : r->amount;
        earlier += r->timing->ts <= total->version->updated / 1000 ? r->amount : 0;
        has_lines |= r->version->lines.len > 0;
    }
    total->stated = wide_bounded(all == sum ? all : earlier);
    total->are_lines_stated = has_lines && total->stated > 0;
    if (total->stated > 0 && total->stated >= sum && (has_lines || total->version->lines.len == 0))
        memmove(total, total + 1, (--s->n_refunds - at) * sizeof *total);
}
