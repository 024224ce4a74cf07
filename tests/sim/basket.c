/* Compares each person with what their sales come to (till.c): the view, the
 * points with their lots, and the segment index. Numbers in brackets are the invariants of
 * docs/internals/protocol.md. */
#include "sim.h"

#include "machine_internal.h"
#include "points.h"
#include "rewards.h"
#include "wishes.h"

#include <base/order.h>
#include <segment/measure.h>

#include <inttypes.h>
#include <stdlib.h>

#define MILLION INT64_C(1000000)

static name_id trait_id(enum sale_counter c)
{
    return name_id_of(NAME_TRAIT, bytes_of_str(shop_counter(c)));
}

static const struct schema *schema_of(const struct world *w, const struct ghost *g)
{
    return machine_schema(w->shards[g->shard].machine);
}

static void expect(struct world *w, const struct ghost *g, const char *what, int64_t is,
                   int64_t want)
{
    if (is != want)
        world_fail(w, "%" PRIx64 " has %s %" PRId64 ", and its sales give %" PRId64 " (31)", g->id,
                   what, is, want);
}

/* --- what the messages give --- */

int64_t basket_balance(const struct basket *b, enum sale_counter c)
{
    int64_t sum = 0;

    for (size_t i = 0; i < b->n; i++)
        sum += b->all[i].is.earned[c] - b->all[i].is.spent[c];
    return sum;
}

/* Points that would expire before they begin do not wait. */
int64_t basket_pending(const struct world *w, const struct basket *b, enum sale_counter c,
                       int32_t day)
{
    int64_t sum = 0;

    for (const struct sale_outcome *o = b->all; o < b->all + b->n && w->plan.has_programme; o++) {
        int64_t first_day = o->ts / MSEC_PER_DAY + rewards_pending_days(c);
        if (first_day > day && (c == COINS || first_day <= basket_last_day(o)))
            sum += o->is.earned[c];
    }
    return sum;
}

struct reversed {
    int64_t count, amount;
    msec_t first, last; /* 0: there is none */
};

static struct reversed reversed_since(const struct basket *b, bool is_void, int32_t first_day)
{
    struct reversed all = {0};

    for (const struct sale_reversal *r = b->reversals; r < b->reversals + b->n_reversals; r++) {
        if (r->is_void != is_void || r->ts / MSEC_PER_DAY < first_day)
            continue;
        all.count++;
        all.amount += r->amount;
        all.first = !all.first || r->ts < all.first ? r->ts : all.first;
        all.last = r->ts > all.last ? r->ts : all.last;
    }
    return all;
}

/* Which sales or lines a figure is about. */
struct choice {
    bool of_lines;
    int32_t first_day;
    uint32_t kind; /* 0: any */
    uint32_t sku;  /* of lines; SALE_SKUS: any */
    bool with_own; /* of lines: a sale with only a kind is one */
};

struct figures {
    int64_t count, amount, qty;
    const struct sale_outcome *first, *last;
};

static void add_figures(struct figures *f, const struct sale_outcome *o, int64_t amount,
                        int64_t qty)
{
    f->count++;
    f->amount += amount;
    f->qty += qty;
    f->first = !f->first || o->ts < f->first->ts ? o : f->first;
    f->last = !f->last || o->ts > f->last->ts ? o : f->last;
}

static struct figures figures_of(const struct basket *b, struct choice c)
{
    struct figures f = {0};

    for (const struct sale_outcome *o = b->all; o < b->all + b->n; o++) {
        if (o->ts / MSEC_PER_DAY < c.first_day)
            continue;
        if (!c.of_lines && (!c.kind || c.kind == o->is.kind))
            add_figures(&f, o, o->is.amount, 0);
        if (c.with_own && o->has_only_kind)
            add_figures(&f, o, 0, 0);
        for (uint32_t sku = 0; c.of_lines && sku < SALE_SKUS; sku++) {
            if (o->is.lines[sku].exists && (c.sku == SALE_SKUS || c.sku == sku))
                add_figures(&f, o, o->is.lines[sku].amount * MILLION, o->is.lines[sku].qty);
        }
    }
    return f;
}

/* --- the view --- */

static int64_t number_in(struct bytes view, enum fact_kind kind, name_id name, struct bytes sub)
{
    struct fact f;

    return facts_find(view, kind, name, sub, &f) ? f.number : 0;
}

static void check_last_fields(struct world *w, const struct ghost *g, struct bytes view,
                              const struct fact *span, const struct sale_outcome *last)
{
    struct behaviour_field fields[EVENT_FIELDS_MAX];
    struct fact f;
    bool has = facts_find(view, FACT_FIELDS, span->name, bytes_of(NULL, 0), &f);
    size_t n = facts_last_fields(span, has ? &f : NULL, fields);
    struct bytes kind = {0};
    int64_t amount = 0;

    for (size_t i = 0; i < n; i++) {
        if (fields[i].id == name_id_of(NAME_FIELD, bytes_of_str("amount")))
            amount = fields[i].number;
        else if (fields[i].id == name_id_of(NAME_FIELD, bytes_of_str("kind")))
            kind = fields[i].text;
    }
    expect(w, g, "a last amount of", amount, last->is.amount);
    if (!bytes_equal(kind, bytes_of_str(shop_kind(last->is.kind))))
        world_fail(w, "%" PRIx64 " shows another kind than that of its last sale (31)", g->id);
}

/* Two of one time are copies, or one of them has retired or counted before it had a key. */
static bool is_alone_at_its_time(const struct basket *b, const struct sale_outcome *o)
{
    size_t n = 0;

    for (size_t i = 0; i < b->n; i++)
        n += b->all[i].ts == o->ts;
    return n == 1;
}

/* Under `spread` and from rules 26, a sale with only a kind is a line too. If the schema or the
 * rules change meanwhile, the arrival of each such sale decides. */
static void check_line_totals(struct world *w, const struct ghost *g, struct bytes view,
                              const struct basket *b)
{
    const name_id event = name_id_of(NAME_EVENT, bytes_of_str("sale.line"));
    const bool is_steady = !w->plan.changes_schema && w->plan.first_rules >= RULES_ONE_MODEL;
    const bool spreads = schema_of(w, g)->has_paid_key;
    const struct figures least = figures_of(
        b, (struct choice){.of_lines = true, .sku = SALE_SKUS, .with_own = is_steady && spreads});
    const struct figures most = figures_of(
        b, (struct choice){.of_lines = true, .sku = SALE_SKUS, .with_own = !is_steady || spreads});
    const int64_t count = number_in(view, FACT_TOTAL, event, bytes_of(NULL, 0));
    struct fact span;
    uint8_t amount[4];

    bytes_store_u32(amount, name_id_of(NAME_FIELD, bytes_of_str("amount")));
    expect(w, g, "a count of lines of", count, min_i64(max_i64(count, least.count), most.count));
    expect(w, g, "a sum of lines of", number_in(view, FACT_TOTAL, event, bytes_of(amount, 4)),
           least.amount);
    if (!facts_find(view, FACT_EVENT, event, bytes_of(NULL, 0), &span))
        span = (struct fact){0};
    if (count != least.count && count != most.count)
        return;
    const struct figures want = count == least.count ? least : most;
    expect(w, g, "a first line at", span.ts, want.first ? want.first->ts : 0);
    expect(w, g, "a last line at", span.number, want.last ? want.last->ts : 0);
}

static void check_totals(struct world *w, const struct ghost *g, struct bytes view,
                         const struct basket *b)
{
    name_id event = name_id_of(NAME_EVENT, bytes_of_str("sale"));
    struct figures want = figures_of(b, (struct choice){0});
    struct fact span;
    uint8_t amount[4];

    bytes_store_u32(amount, name_id_of(NAME_FIELD, bytes_of_str("amount")));
    expect(w, g, "a count of", number_in(view, FACT_TOTAL, event, bytes_of(NULL, 0)), want.count);
    expect(w, g, "a sum of", number_in(view, FACT_TOTAL, event, bytes_of(amount, 4)), want.amount);
    if (!facts_find(view, FACT_EVENT, event, bytes_of(NULL, 0), &span))
        span = (struct fact){0};
    expect(w, g, "a first time of", span.ts, want.first ? want.first->ts : 0);
    expect(w, g, "a last time of", span.number, want.last ? want.last->ts : 0);
    if (want.last && is_alone_at_its_time(b, want.last))
        check_last_fields(w, g, view, &span, want.last);
}

static void check_reversals(struct world *w, const struct ghost *g, struct bytes view,
                            const struct basket *b, bool is_void)
{
    name_id event = schema_reversal_id(name_id_of(NAME_EVENT, bytes_of_str("sale")),
                                       is_void ? REVERSAL_VOID : REVERSAL_REFUND);
    struct reversed want = reversed_since(b, is_void, 0);
    struct fact span;
    uint8_t amount[4];

    bytes_store_u32(amount, name_id_of(NAME_FIELD, bytes_of_str("amount")));
    expect(w, g,
           is_void ? "voids:" : "refunds:", number_in(view, FACT_TOTAL, event, bytes_of(NULL, 0)),
           want.count);
    expect(w, g, is_void ? "voided" : "refunded",
           number_in(view, FACT_TOTAL, event, bytes_of(amount, 4)), want.amount);
    if (!facts_find(view, FACT_EVENT, event, bytes_of(NULL, 0), &span))
        span = (struct fact){0};
    expect(w, g, "a first reversal at", span.ts, want.first);
    expect(w, g, "a last reversal at", span.number, want.last);
}

/* Miles last for a month, unless they have their own day. */
int32_t basket_last_day(const struct sale_outcome *o)
{
    if (o->last_day)
        return o->last_day;
    return schema_last_day(&(struct schema_expiry){.months = 1}, (int32_t)(o->ts / MSEC_PER_DAY));
}

static int64_t earned_until(const struct basket *b, int32_t last_day)
{
    int64_t sum = 0;

    for (const struct sale_outcome *o = b->all; o < b->all + b->n; o++) {
        if (basket_last_day(o) == last_day)
            sum += o->is.earned[MILES];
    }
    return sum;
}

int64_t basket_debt(struct bytes view)
{
    int64_t debt = -number_in(view, FACT_SUM, trait_id(MILES), bytes_of(NULL, 0));
    struct statement_lot lot;

    for (struct lots_iter it = lots_of(view, trait_id(MILES)); lots_next(&it, &lot);)
        debt += lot.amount;
    return debt;
}

bool basket_has_negative_lot(struct bytes view)
{
    struct statement_lot lot;

    for (struct lots_iter it = lots_of(view, trait_id(MILES)); lots_next(&it, &lot);) {
        if (lot.amount < 0)
            return true;
    }
    return false;
}

/* Which lots a spend takes, and which pay a debt, depends on the order of arrival. That leaves only
 * bounds. An unlink or an undo may leave negative lots, unless records have made some of them. */
static void check_lots(struct world *w, const struct ghost *g, struct bytes view,
                       const struct basket *b)
{
    bool is_exact = !till_has_seen_debt(w), may_be_negative = w->seen.unlinks + w->seen.undos > 0;
    struct statement_lot lot;

    for (const struct sale_outcome *o = b->all; o < b->all + b->n; o++) {
        is_exact = is_exact && o->is.spent[MILES] == 0;
        may_be_negative = may_be_negative && !(o->winner->key && o->is.earned[MILES]);
    }
    for (struct lots_iter it = lots_of(view, trait_id(MILES)); lots_next(&it, &lot);) {
        int64_t earned = earned_until(b, lot.last_day);
        if (is_exact || lot.amount > earned)
            expect(w, g, "a lot of", lot.amount, earned);
    }
    if (!may_be_negative && basket_has_negative_lot(view))
        world_fail(w, "%" PRIx64 " has a debt that will expire (32)", g->id);
    if (is_exact || (basket_debt(view) < 0 && !till_has_seen_debt(w)))
        expect(w, g, "miles without a lot:", -basket_debt(view), 0);
}

void basket_check_view(struct world *w, const struct ghost *g, struct bytes view)
{
    struct basket b;

    till_fill(w, g, &b);
    check_totals(w, g, view, &b);
    check_line_totals(w, g, view, &b);
    for (enum sale_counter c = 0; c < SALE_COUNTERS; c++)
        expect(w, g, shop_counter(c), number_in(view, FACT_SUM, trait_id(c), bytes_of(NULL, 0)),
               basket_balance(&b, c));
    check_lots(w, g, view, &b);
    check_reversals(w, g, view, &b, false);
    check_reversals(w, g, view, &b, true);
    wishes_check_view(w, g, view);
}

/* --- the segment index --- */

struct question {
    struct world *w;
    const struct ghost *g;
    int32_t today;
};

static struct index_cell measure(const struct question *q, const char *text)
{
    struct world *w = q->w;
    const struct schema *schema = schema_of(w, q->g);
    struct expr *all = NULL;
    struct measure *e = NULL;
    struct index_rows rows = {0};
    struct error err;

    if (expr_parse(bytes_of_str("true"), schema, &w->scratch, &all, &err) != ERR_OK ||
        measure_parse(bytes_of_str(text), &(struct expr_scope){.schema = schema}, &w->scratch, &e,
                      &err) != ERR_OK ||
        index_list_rows(w->shards[q->g->shard].index,
                        &(struct index_query){.expr = all, .today = q->today}, q->g->id - 1, 1,
                        &(struct index_field){.kind = INDEX_FIELD_MEASURE, .measure = e}, 1,
                        &w->scratch, &rows, &err) != ERR_OK)
        world_fail(w, "the index does not answer %s: %s", text, err.msg);
    else if (rows.n != 1 || rows.members[0] != q->g->id)
        world_fail(w, "the index does not have %" PRIx64 " (31)", q->g->id);
    return w->failed ? (struct index_cell){0} : rows.cells[0];
}

static void expect_measure(const struct question *q, const char *text, int64_t want)
{
    struct index_cell is = measure(q, text);

    expect(q->w, q->g, text, is.present ? is.number : 0, want);
}

static void check_window(const struct question *q, const struct basket *b, struct choice c,
                         uint32_t days)
{
    const char *event = c.of_lines ? "sale.line" : "sale";
    char where[32] = "", text[80];

    c.first_day = q->today - (int32_t)days + 1;
    struct figures want = figures_of(b, c);
    if (c.of_lines ? c.sku < SALE_SKUS : c.kind > 0)
        snprintf(where, sizeof where, " where %s = %s", c.of_lines ? "sku" : "kind",
                 c.of_lines ? shop_sku(c.sku) : shop_kind(c.kind));
    else if (c.of_lines && schema_of(q->w, q->g)->has_paid_key)
        snprintf(where, sizeof where, " where sku != \"\""); /* a sale with a kind is a line too */
    snprintf(text, sizeof text, "count(%s%s, %ud)", event, where, days);
    expect_measure(q, text, want.count);
    snprintf(text, sizeof text, "sum(%s.amount%s, %ud)", event, where, days);
    expect_measure(q, text, want.amount);
    snprintf(text, sizeof text, "sum(%s.qty%s, %ud)", event, where, days);
    if (c.of_lines)
        expect_measure(q, text, want.qty * MILLION);
}

static void check_ends(const struct question *q, const struct basket *b)
{
    struct figures all = figures_of(b, (struct choice){0});

    expect_measure(q, "first(sale)", all.first ? all.first->ts / MSEC_PER_DAY : 0);
    expect_measure(q, "last(sale)", all.last ? all.last->ts / MSEC_PER_DAY : 0);
}

static void check_reversed(const struct question *q, const struct basket *b, bool is_void,
                           uint32_t days)
{
    struct reversed want = reversed_since(b, is_void, q->today - (int32_t)days + 1);
    const char *event = is_void ? "sale.void" : "sale.refund";
    char text[80];

    snprintf(text, sizeof text, "count(%s, %ud)", event, days);
    expect_measure(q, text, want.count);
    snprintf(text, sizeof text, "sum(%s.amount, %ud)", event, days);
    expect_measure(q, text, want.amount);
    snprintf(text, sizeof text, "last(%s)", event);
    expect_measure(q, text, reversed_since(b, is_void, 0).last / MSEC_PER_DAY);
}

/* Points begin with the shard's day (P3). */
static void check_pending(struct world *w, const struct ghost *g, const struct basket *b)
{
    struct question q = {w, g, machine_today(w->shards[g->shard].machine)};
    int64_t pending = basket_pending(w, b, COINS, q.today);

    expect_measure(&q, "pending(coins)", pending);
    expect_measure(&q, "coins", basket_balance(b, COINS) - pending);
    expect_measure(&q, "pending(miles)", basket_pending(w, b, MILES, q.today));
}

/* Questions are expensive, so they take turns. A wrong row stays until one finds it. */
static void check_index(struct world *w, const struct ghost *g)
{
    struct question q = {w, g, (int32_t)(world_wall(w) / MSEC_PER_DAY) + 1};
    struct rng dice = rng_of_seed(w->commands + w->steps);
    uint32_t days =
        rng_below(&dice, 2) ? SALE_KEEP_DAYS : 1 + (uint32_t)rng_below(&dice, SALE_KEEP_DAYS);
    struct choice c = {.of_lines = rng_below(&dice, 2) && schema_of(w, g)->has_records,
                       .kind = (uint32_t)rng_below(&dice, SALE_KINDS + 1),
                       .sku = (uint32_t)rng_below(&dice, SALE_SKUS + 1)};
    struct basket b;

    till_fill(w, g, &b);
    (void)index_publish(w->shards[g->shard].index);
    if (rng_below(&dice, 5) == 0)
        check_ends(&q, &b);
    else
        check_window(&q, &b, c, days);
    uint64_t turn = rng_below(&dice, 6);
    if (turn == 0 && schema_of(w, g)->has_records)
        check_reversed(&q, &b, rng_below(&dice, 2), days);
    else if (turn == 1 && w->plan.has_programme)
        check_pending(w, g, &b);
    else if (turn == 2)
        wishes_check_index(w, g);
}

void basket_check_person(struct world *w, const struct ghost *g)
{
    struct profile p;

    if (!g || !g->exists || g->state != PROFILE_LIVE || w->failed)
        return;
    if (!profile_load(w->shards[g->shard].machine, g->id, &p))
        abort();
    profile_load_view(w->shards[g->shard].machine, &p);
    basket_check_view(w, g, p.view);
    check_index(w, g);
}
