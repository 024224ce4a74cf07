#include "figure.h"
#include "totals.h"

#include <base/arena_must.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <base/order.h>
#include <base/wide.h>
#include <formats/value.h>
#include <proto/generated.h>
#include <proto/records.h>

#include <assert.h>
#include <stdlib.h>

typedef Oneid__V1__FeedFigure figure;
typedef Oneid__V1__FeedFigureLine figure_line;
#define KIND(name) ONEID__V1__FEED_FIGURE__KIND__##name

/* --- a row's figure --- */

const struct schema_event *sql_figure_event(const struct column_map *map)
{
    return map->event && map->event->key && column_map_has_key(map) ? map->event : NULL;
}

static bool read_number(const struct oneid_value *v, decimal_t rate, decimal_t *out)
{
    decimal_t number;
    if (v && v->type == ONEID_INTEGER)
        number = wide_bounded((wide_t)v->integer * DECIMAL_ONE);
    else if (!v || v->type != ONEID_REAL || !decimal_of_double(v->real, &number))
        return false;
    *out = record_share(number, rate, DECIMAL_ONE);
    return true;
}

static decimal_t without_sign(decimal_t v)
{
    return v < 0 ? wide_bounded(-(wide_t)v) : v;
}

static figure_line read_line(const struct oneid_line *line, decimal_t rate)
{
    figure_line l = {GENERATED(feed_figure_line)};
    const struct oneid_value *sku = oneid_find_value(line->fields, line->n_fields, "sku");
    l.has_qty =
        read_number(oneid_find_value(line->fields, line->n_fields, "qty"), DECIMAL_ONE, &l.qty);
    l.has_amount =
        read_number(oneid_find_value(line->fields, line->n_fields, "amount"), rate, &l.amount);
    for (const struct oneid_value *v = line->fields; v < line->fields + line->n_fields; v++) {
        if (v->type == ONEID_TEXT && (!sku || v == sku))
            l.goods += hash64(bytes_of_str_of(v->text)) << 1;
    }
    l.goods |= sku != NULL;
    return l;
}

static void read_money(figure *f, const struct column_map *map, const struct oneid_event *e,
                       struct arena *arena)
{
    const struct oneid_value *currency = oneid_find_value(e->fields, e->n_fields, "currency");
    decimal_t rate =
        csv_rate_of(map->schema, currency ? bytes_of_str_of(currency->text) : bytes_of(NULL, 0));
    bool is_refund = f->kind == KIND(REFUND), has_number = false;
    wide_t listed = 0;
    f->is_converted = rate != DECIMAL_ONE;
    for (const struct oneid_value *v = e->fields; v < e->fields + e->n_fields; v++) {
        const struct schema_field *field = schema_field_by_name(map->event, bytes_of_str(v->name));
        decimal_t number;
        if (!field || !read_number(v, rate, &number))
            continue;
        number = is_refund ? without_sign(number) : number;
        has_number = true;
        if (field->is_charge && number > 0)
            f->charges = int64_add_saturating(f->charges, number);
        if (strcmp(v->name, "amount") == 0) {
            f->amount = number;
            f->has_amount = true;
        }
    }
    f->n_lines = e->n_lines;
    f->lines = (figure_line **)arena_must(arena, (e->n_lines + 1) * sizeof(void *));
    bool has_priced_line = false;
    for (size_t i = 0; i < e->n_lines; i++) {
        f->lines[i] = arena_must(arena, sizeof **f->lines);
        *f->lines[i] = read_line(&e->lines[i], rate);
        listed += f->lines[i]->amount;
        has_priced_line |= f->lines[i]->has_amount;
    }
    /* A refund of only the shipping has a number, so it does not take the whole order. */
    if (!f->has_amount && (is_refund ? has_number && e->n_lines == 0 : has_priced_line)) {
        f->amount = wide_bounded(listed + f->charges);
        f->has_amount = true;
    }
}

static uint32_t hash_buyer(const struct schema *schema, const struct oneid_event *e)
{
    uint32_t best = UINT32_MAX, hash = 0;
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->n_ids; id++) {
        const struct schema_namespace *ns = schema_namespace_by_name(schema, bytes_of_str(id->ns));
        if (ns && ns->priority < best) {
            best = ns->priority;
            hash = (uint32_t)hash64_seed(bytes_of_str_of(id->value), ns->id);
        }
    }
    return hash;
}

/* By docs/reference/orders.md#one-order-for-two-members. */
static uint64_t hash_sale(const figure *f, const struct oneid_event *e, msec_t time_ms)
{
    const struct oneid_value *shop = oneid_find_value(e->fields, e->n_fields, "shop"),
                             *channel = oneid_find_value(e->fields, e->n_fields, "channel");
    const uint64_t hash = hash_u64(f->record + (uint64_t)time_ms) +
                          (shop ? hash64(bytes_of_str_of(shop->text)) : (uint64_t)f->amount);
    return channel ? hash64_seed(bytes_of_str_of(channel->text), hash) : hash;
}

/* A cell with Unix time arrives as its milliseconds, with a NUL after them. */
bool sql_figure_read_time(struct oneid_str text, msec_t *out)
{
    if (text.len == 0 || iso_time_parse(bytes_of_str_of(text), out))
        return text.len > 0;
    *out = strtoll(text.data, NULL, 10);
    return true;
}

static Oneid__V1__FeedFigure__Kind kind_of(const struct csv_account *a)
{
    if (a->is_refund)
        return a->outcome == CSV_REFUND ? KIND(REFUND) : KIND(NOTHING);
    return a->outcome == CSV_COUNTED     ? KIND(ORDER)
           : a->outcome == CSV_CANCELLED ? KIND(VOID)
                                         : KIND(LEFT_OUT);
}

figure *sql_figure_of(const struct column_map *map, struct csv_events *events,
                      const struct csv_row *rows, const struct csv_event *e, struct arena *arena)
{
    if (!sql_figure_event(map))
        return NULL;
    figure *f = arena_must(arena, sizeof *f);
    const struct csv_account a = csv_events_account(events, rows);
    msec_t time_ms = 0;
    *f = (figure){GENERATED(feed_figure), .kind = e ? kind_of(&a) : KIND(UNREAD),
                  .record = a.key.len > 0 ? hash64_seed(a.key, a.scope) | 1 : 0};
    if (f->kind == KIND(LEFT_OUT))
        f->amount = a.money;
    if (!e || e->is_unpaid)
        return f;
    f->buyer = hash_buyer(map->schema, &e->event);
    if (sql_figure_read_time(e->event.time, &time_ms))
        f->day = clock_day_of_ms(time_ms);
    if (f->kind == KIND(ORDER) || f->kind == KIND(REFUND))
        read_money(f, map, &e->event, arena);
    if (f->kind == KIND(ORDER) && f->day)
        f->sale = hash_sale(f, &e->event, time_ms);
    f->refunded = a.refunded;
    f->is_exchange = e->is_exchange;
    return f;
}

uint32_t sql_figure_month(const figure *f)
{
    int year, month, mday;
    if (!f || f->day == 0)
        return 0;
    clock_date_of_day(f->day, &year, &month, &mday);
    return year > 0 ? (uint32_t)(year * 100 + month) : 0;
}

/* Without a `sku`, the cluster may add texts. Amounts may be converted, or come from a price. */
static uint64_t hash_line(figure_line l, bool has_skus, bool has_amounts)
{
    return hash_u64(hash_u64(hash_u64(has_skus ? l.goods : 0) + (uint64_t)l.qty) +
                    (has_amounts ? (uint64_t)l.amount : 0));
}

bool sql_figure_has_lines(const figure *order, const struct oneid_line *lines, size_t n)
{
    bool has_skus = true, has_amounts = !order->is_converted;
    uint64_t sum = 0;
    for (size_t i = 0; i < order->n_lines; i++) {
        has_skus &= (order->lines[i]->goods & 1) != 0;
        has_amounts &= order->lines[i]->has_amount != 0;
    }
    for (size_t i = 0; n == order->n_lines && i < n; i++)
        sum += hash_line(*order->lines[i], has_skus, has_amounts) -
               hash_line(read_line(&lines[i], DECIMAL_ONE), has_skus, has_amounts);
    return order->n_lines == 0 || (n == order->n_lines && sum == 0);
}

void sql_figure_count_lines(figure *f)
{
    f->sale = 0;
    f->line_count = f->n_lines ? (uint32_t)f->n_lines : f->line_count;
    for (size_t i = 0; i < f->n_lines; i++) {
        f->pieces = int64_add_saturating(f->pieces, f->lines[i]->qty);
        f->line_count = f->lines[i]->has_qty && f->lines[i]->qty <= 0 ? 0 : f->line_count;
    }
}

/* --- an order after its refunds --- */

struct settling {
    figure_line *lines; /* `qty` is 0 in one that is gone */
    size_t n_lines;
    wide_t amount, charges; /* that are left */
    /* Before the refunds: the amount less its charges, and the sum of the lines. */
    decimal_t goods, listed;
    wide_t returned; /* the list price of what came back without an amount */
    bool is_inexact, has_vague_lines;
};

static void add_line(struct settling *s, const figure_line *l)
{
    s->lines[s->n_lines] = *l;
    s->lines[s->n_lines++].qty = l->has_qty && l->qty > 0 ? l->qty : DECIMAL_ONE;
}

static void take_stock(struct settling *s)
{
    wide_t listed = 0;
    for (size_t i = 0; i < s->n_lines; i++)
        listed += s->lines[i].qty > 0 ? max_i64(s->lines[i].amount, 0) : 0;
    s->listed = wide_bounded(listed);
    s->goods = s->amount > s->charges ? wide_bounded(s->amount - s->charges) : 0;
    s->returned = 0;
}

/* Lines share their order's discount. */
static decimal_t paid_for_returned(const struct settling *s)
{
    decimal_t returned = wide_bounded(s->returned);
    return s->amount > 0 && s->goods < s->listed ? record_share(returned, s->goods, s->listed)
                                                 : returned;
}

/* Lowers the order's lines, and returns the money that comes back. */
static wide_t return_line(struct settling *s, const figure_line *back)
{
    const decimal_t before = paid_for_returned(s);
    decimal_t qty = without_sign(back->qty), named = without_sign(back->amount);
    bool is_whole = !back->has_qty && !back->has_amount, is_found = false;
    for (figure_line *l = s->lines; l < s->lines + s->n_lines; l++) {
        if (l->goods != back->goods || l->qty == 0)
            continue;
        decimal_t pieces = is_whole ? l->qty : min_i64(qty, l->qty), had = max_i64(l->amount, 0);
        decimal_t money =
            back->has_amount ? min_i64(named, had) : record_share(had, pieces, l->qty);
        s->has_vague_lines |= is_found || !l->has_qty; /* a node picks by the price */
        is_found = true;
        qty -= is_whole ? 0 : pieces;
        named -= back->has_amount ? money : 0;
        s->returned += back->has_amount ? 0 : money;
        l->amount -= money;
        l->qty = had > 0 && money == had ? 0 : l->qty - pieces;
    }
    s->has_vague_lines |= !is_found;
    /* A node also matches by a part of the texts, and knows the lines of a deleted order. */
    s->is_inexact |= !is_found && !back->has_amount && (!(back->goods & 1) || s->n_lines == 0);
    return back->has_amount ? without_sign(back->amount) : paid_for_returned(s) - before;
}

static bool is_leaving(const figure_line *l)
{
    return l->qty < 0 || l->amount < 0;
}

/* Returns the money that the customer gets back; it is negative if the customer pays. */
static wide_t exchange_all(struct settling *s, const figure *const *refunds, size_t n)
{
    wide_t back = 0;
    for (int leaves = 0; leaves < 2; leaves++) {
        for (size_t i = 0; i < n; i++) {
            for (size_t k = 0; refunds[i]->is_exchange && k < refunds[i]->n_lines; k++) {
                const figure_line *l = refunds[i]->lines[k];
                if (is_leaving(l) != leaves)
                    continue;
                back += leaves ? return_line(s, l) : -(wide_t)l->amount;
                if (!leaves)
                    add_line(s, l);
            }
        }
    }
    return back;
}

static wide_t price_refund(struct settling *s, const figure *f)
{
    wide_t charges = f->charges < s->charges ? f->charges : s->charges, worth = charges;
    s->charges -= charges;
    for (size_t k = 0; k < f->n_lines; k++)
        worth += return_line(s, f->lines[k]);
    return f->has_amount ? f->amount : worth;
}

static bool has_lines_left(const struct settling *s)
{
    for (size_t i = 0; i < s->n_lines; i++) {
        if (s->lines[i].qty > 0)
            return true;
    }
    return false;
}

struct figure_net sql_figure_net(const figure *order, const figure *const *refunds, size_t n,
                                 struct arena *arena)
{
    struct settling s = {.amount = order->amount, .charges = order->charges};
    size_t room = order->n_lines + 1;
    bool is_whole = false, is_priced = true, is_converted = order->is_converted;
    assert(order->kind == KIND(ORDER));
    for (size_t i = 0; i < n; i++)
        room += refunds[i]->n_lines;
    s.lines = arena_must(arena, room * sizeof *s.lines);
    for (size_t i = 0; i < order->n_lines; i++)
        add_line(&s, order->lines[i]);
    take_stock(&s);
    const wide_t exchanged = exchange_all(&s, refunds, n);
    wide_t back = 0, unlisted = 0;
    s.amount -= exchanged;
    take_stock(&s);
    for (size_t i = 0; i < n; i++) {
        is_converted |= refunds[i]->is_converted;
        is_priced &= refunds[i]->has_amount;
        if (refunds[i]->is_exchange)
            continue;
        if (!refunds[i]->has_amount && refunds[i]->n_lines == 0) { /* a kept one has its pieces */
            unlisted += without_sign(refunds[i]->pieces);
            is_whole |= refunds[i]->pieces == 0 || unlisted >= order->pieces;
        }
        back += price_refund(&s, refunds[i]);
    }
    back = back > order->refunded ? back : order->refunded; /* that sum includes them */
    is_whole |= (back > 0 || exchanged > 0) && order->has_amount && back >= s.amount;
    is_whole |= s.amount <= 0 && order->n_lines > 0 && !has_lines_left(&s);
    int64_t lines = order->n_lines ? 0 : order->line_count;
    decimal_t pieces = order->n_lines ? 0 : order->pieces;
    for (const figure_line *l = s.lines; l < s.lines + s.n_lines; l++) {
        lines += l->qty > 0;
        pieces = int64_add_saturating(pieces, l->has_qty ? l->qty : 0);
    }
    return (struct figure_net){
        .lines = is_whole ? 0 : lines,
        .pieces = is_whole ? 0 : pieces,
        .has_vague_lines =
            !is_whole && (s.has_vague_lines || order->line_count == 0 || order->refunded > 0),
        .orders = !is_whole,
        .amount = is_whole || !order->has_amount ? 0 : wide_bounded(s.amount - back),
        .refunded = wide_bounded(back),
        .is_inexact = is_converted || (s.is_inexact && !is_priced)};
}
