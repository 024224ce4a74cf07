#include "day_key.h"
#include "debts.h"
#include "layers.h"
#include "points.h"

#include <cluster/rules.h>
#include <proto/facts_sums.h>

#include <assert.h>

int32_t lot_last_day(const struct fact *lot)
{
    assert(lot->kind == FACT_LOT);
    return day_key_load(lot->sub.data);
}

void lots_add(struct facts_builder *b, name_id counter, int32_t last_day, int64_t amount)
{
    uint8_t *sub = arena_must(b->arena, DAY_KEY_SIZE);
    day_key_store(sub, last_day);
    struct fact f = {
        .kind = FACT_LOT, .name = counter, .sub = bytes_of(sub, DAY_KEY_SIZE), .number = amount};
    facts_builder_add(b, &f);
}

static int32_t last_day_of(const struct schema_expiry *rule, int32_t own, int32_t earned)
{
    if (own)
        return own;
    return rule->months ? schema_last_day(rule, earned) : PENDING_NO_LOT;
}

void lots_add_earned(struct facts_builder *b, const struct record_counter *c, int32_t day,
                     int64_t amount)
{
    int32_t last_day = last_day_of(&c->expires, c->has_last_day ? c->last_day : 0, day);
    if (last_day != PENDING_NO_LOT)
        lots_add(b, c->id, last_day, amount);
    if (c->pending_days)
        pending_add(b, c->id, day + (int32_t)c->pending_days, last_day, amount);
}

struct lots_iter lots_of(struct bytes view, name_id counter)
{
    struct fact none;
    (void)facts_seek(&view, FACT_LOT, counter, bytes_of(NULL, 0), &none);
    return (struct lots_iter){facts_iter_of(view), counter};
}

bool lots_next(struct lots_iter *it, struct statement_lot *out)
{
    struct facts_sum lot;
    if (!facts_next_sum(&it->facts, FACT_LOT, &lot) || lot.name != it->counter)
        return false;
    *out = (struct statement_lot){day_key_load(lot.sub.data), wide_bounded(lot.sum)};
    return true;
}

struct fact lots_balance_on(struct bytes view, name_id counter, int32_t day)
{
    struct fact f;
    struct statement_lot lot;
    if (!facts_seek(&view, FACT_SUM, counter, bytes_of(NULL, 0), &f))
        return (struct fact){.type = FACT_NULL};
    struct lots_iter it = lots_of(view, counter);
    while (lots_next(&it, &lot) && lot.last_day < day)
        f.sum -= lot.amount;
    f.number = wide_bounded(f.sum);
    return f;
}

struct fact lots_trait(const struct machine *m, struct bytes view, const struct schema_trait *t)
{
    struct fact f =
        t->expires.months ? lots_balance_on(view, t->id, m->today) : facts_trait(view, t);
    struct fact waiting;
    if (!t->pending_days || f.type == FACT_NULL)
        return f;
    for (struct pending_iter it = pending_of(m, view, t); pending_next(&it, &waiting);)
        f.sum -= waiting.sum;
    f.number = wide_bounded(f.sum);
    return f;
}

/* The points that never expire, without those that the cover has written off. */
static wide_t lasting_points(struct bytes view, struct bytes cover, name_id counter)
{
    return lots_balance_on(view, counter, INT32_MAX).sum - debts_written_off(cover, counter);
}

int64_t lots_bare_debt(struct bytes view, struct bytes cover, name_id counter)
{
    wide_t lasting = lasting_points(view, cover, counter);
    struct statement_lot lot;
    for (struct lots_iter it = lots_of(cover, counter); lots_next(&it, &lot);)
        lasting += lot.amount;
    return lasting < 0 ? wide_bounded(-lasting) : 0;
}

/* The debt that no lot has, as far as the cover has not paid it. One that the cover has moved
 * beyond the lots does not count: the cover lets new lots pay it. */
static int64_t lasting_debt(const struct machine *m, struct bytes view, struct bytes cover,
                            name_id counter)
{
    int64_t debt = lots_bare_debt(view, cover, counter);
    if (debt == 0 || machine_rules(m) < RULES_ACCOUNT)
        return debt;
    wide_t unpaid = -lasting_points(view, cover, counter);
    return unpaid <= 0 ? 0 : unpaid < debt ? (int64_t)unpaid : debt;
}

/* New points pay a debt first: else the debt would come back when they expire. */
static void credit(const struct machine *m, int64_t debt, const struct schema_trait *t,
                   const struct booking *b, int32_t day, struct facts_builder *out)
{
    assert(debt >= 0 && !b->is_spend);
    int32_t first_day = day + (int32_t)b->pending_days;
    int32_t last_day = last_day_of(&t->expires, b->last_day, day);
    if (last_day != PENDING_NO_LOT && b->amount > debt)
        lots_add(out, t->id, last_day, b->amount - debt);
    if (b->pending_days && first_day > m->today)
        pending_add(out, t->id, first_day, last_day, b->amount);
}

/* Takes from the next lot that lasts until `day`, and lowers `open` by that. */
static bool take_next(struct lots_iter *it, int32_t day, int64_t *open, struct record_take *out)
{
    struct statement_lot lot;
    while (*open > 0 && lots_next(it, &lot)) {
        if (lot.last_day < day || lot.amount <= 0)
            continue;
        *out = (struct record_take){it->counter, lot.last_day,
                                    *open < lot.amount ? *open : lot.amount};
        *open -= out->amount;
        return true;
    }
    return false;
}

/* Takes from the lots that end first, from `day` on. The rest comes from points without a lot. */
static void debit(struct bytes view, const struct booking *b, int32_t day,
                  struct facts_builder *out)
{
    struct lots_iter it = lots_of(view, b->counter);
    struct record_take t;
    assert(b->amount < 0);
    for (int64_t open = wide_bounded(-(wide_t)b->amount); take_next(&it, day, &open, &t);)
        lots_add(out, t.counter, t.last_day, -t.amount);
}

void lots_take(struct bytes view, name_id counter, int64_t amount, int32_t day, struct buf *out)
{
    struct lots_iter it = lots_of(view, counter);
    struct record_take t;
    while (take_next(&it, day, &amount, &t))
        record_take_put(out, &t);
    int64_t lasting = amount > 0 ? lots_balance_on(view, counter, INT32_MAX).number : 0;
    t = (struct record_take){counter, day, lasting > 0 ? amount - lasting : amount};
    if (t.amount > 0)
        record_take_put(out, &t);
}

static bool is_past_spend(const struct machine *m, const struct booking *b, int32_t day)
{
    if (!b->is_paid || day >= m->today || machine_rules(m) < RULES_ONE_MODEL)
        return false;
    const struct schema_trait *t = schema_trait_by_id(m->o.schema, b->counter);
    return t && t->expires.months && !t->coupon;
}

bool lots_leave_debt(const struct machine *m, const struct command *c)
{
    struct booking b;
    for (struct reader r = reader_of(c->bookings); booking_next(&r, &b);) {
        if (is_past_spend(m, &b, (int32_t)c->day))
            return true;
    }
    return false;
}

/* The points that it has spent may arrive later. So the cover pays what the lots of its time lack.
 */
static void debit_past(struct bytes view, const struct schema_expiry *rule, const struct booking *b,
                       int32_t day, struct facts_builder *out)
{
    const int32_t newest = schema_last_day(rule, day);
    struct buf takes = {0};
    struct record_take t;
    lots_take(view, b->counter, wide_bounded(-(wide_t)b->amount), day, &takes);
    for (struct reader r = reader_of(buf_bytes(&takes)); record_take_next(&r, &t);)
        lots_add(out, t.counter, t.last_day <= newest ? t.last_day : day, -t.amount);
    buf_free(&takes);
}

/* A negative addition reports the past, so it takes from the lots of its own day. */
static struct bytes book(struct machine *m, struct bytes view, struct bytes cover,
                         const struct schema_trait *t, const struct booking *b, int32_t day)
{
    struct facts_builder lots;
    facts_builder_init(&lots, &m->scratch);
    if (b->amount > 0)
        credit(m, lasting_debt(m, view, cover, t->id), t, b, day, &lots);
    else if (b->is_spend)
        debit(pending_left_out(m, view), b, m->today, &lots);
    else if (is_past_spend(m, b, day))
        debit_past(pending_left_out(m, view), &t->expires, b, day, &lots);
    else
        debit(b->is_paid ? pending_left_out(m, view) : view, b, day, &lots);
    return facts_built(m, &lots);
}

/* An adjustment beyond the balance must be meant for pending points, so it takes those first. */
static struct bytes book_correction(struct machine *m, struct bytes view,
                                    const struct schema_trait *t, struct booking b)
{
    struct facts_builder lots;
    facts_builder_init(&lots, &m->scratch);
    b.amount = -pending_take(m, view, t, wide_bounded(-(wide_t)b.amount), &lots);
    struct bytes usable = pending_left_out(m, view);
    if (b.amount < 0)
        debit(usable, &b, m->today, &lots);
    return facts_built(m, &lots);
}

/* The view that the event's next booking sees. */
static struct bytes view_after(struct machine *m, struct bytes view, const struct booking *b,
                               struct bytes lots)
{
    struct facts_builder sum;
    struct fact f = {.kind = FACT_SUM, .name = b->counter, .number = b->amount};
    facts_builder_init(&sum, &m->scratch);
    facts_builder_add(&sum, &f);
    return facts_joined(m, view, facts_joined(m, facts_built(m, &sum), lots));
}

struct bytes lots_book(struct machine *m, struct bytes view, struct bytes cover,
                       const struct command *c)
{
    struct reader r = reader_of(c->bookings);
    struct bytes all = {0};
    struct booking b;
    while (booking_next(&r, &b)) {
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, b.counter);
        bool takes_pending = t && b.amount < 0 && pending_adjustable(m, view, c, t) > 0 &&
                             lots_trait(m, view, t).sum + b.amount < 0;
        if (!t || !(t->expires.months || b.pending_days || takes_pending))
            continue;
        struct bytes lots = takes_pending ? book_correction(m, view, t, b)
                                          : book(m, view, cover, t, &b, (int32_t)c->day);
        all = all.len ? facts_joined(m, all, lots) : lots;
        if (reader_left(&r) > 0)
            view = view_after(m, view, &b, lots);
    }
    assert(r.ok); /* by bookings_are_valid */
    return all;
}

/* --- for records --- */

static struct facts_iter all_lots(struct bytes facts)
{
    return lots_of(facts, 0).facts;
}

/* A lot as it would be without the cover. */
struct bare_lot {
    struct fact shown;
    wide_t amount, paid; /* `paid`: what the cover has taken from it so far */
};

static bool next_bare_lot(struct facts_iter *it, struct bytes *cover, struct bare_lot *out)
{
    struct fact covered;
    if (!facts_next(it, &out->shown) || out->shown.kind != FACT_LOT)
        return false;
    if (cover->len == 0 || !facts_seek(cover, FACT_LOT, out->shown.name, out->shown.sub, &covered))
        covered.sum = 0;
    out->amount = out->shown.sum - covered.sum;
    out->paid = -covered.sum;
    return true;
}

static wide_t debts_of(struct bytes view, struct bytes cover, name_id counter)
{
    struct facts_iter it = lots_of(view, counter).facts;
    struct bare_lot lot;
    wide_t debts = 0;
    while (next_bare_lot(&it, &cover, &lot) && lot.shown.name == counter)
        debts -= lot.amount < 0 ? lot.amount : 0;
    return debts;
}

static wide_t least(wide_t a, wide_t b)
{
    return a < b ? a : b;
}

static bool has_negative_lot(struct bytes view)
{
    struct facts_sum lot;
    for (struct facts_iter it = all_lots(view); facts_next_sum(&it, FACT_LOT, &lot);) {
        if (lot.sum < 0)
            return true;
    }
    return false;
}

struct bytes lots_cover(struct machine *m, struct bytes view, struct bytes cover, bool is_regrouped)
{
    if (cover.len == 0 && !has_negative_lot(view) && !(is_regrouped && debts_need_cover(m, view)))
        return bytes_of(NULL, 0);
    struct facts_builder change;
    struct bytes rest = cover;
    struct bare_lot lot;
    name_id counter = 0;
    wide_t open = 0, of_earlier = 0; /* the unpaid debts of all lots, and of those before this */
    facts_builder_init(&change, &m->scratch);
    for (struct facts_iter it = all_lots(view); next_bare_lot(&it, &rest, &lot);) {
        if (lot.shown.name != counter) {
            counter = lot.shown.name;
            open = debts_of(view, cover, counter);
            if (machine_rules(m) >= RULES_ACCOUNT)
                open += lots_bare_debt(view, cover, counter);
            of_earlier = 0;
        }
        wide_t due = open;
        if (lot_last_day(&lot.shown) < m->today)
            due = least(open, of_earlier > lot.paid ? of_earlier : lot.paid);
        wide_t pays = lot.amount < 0 ? lot.amount : least(lot.amount, due > 0 ? due : 0);
        assert(pays <= lot.amount);        /* no lot stays negative */
        assert(pays <= 0 || pays <= open); /* no debt is paid twice */
        open -= pays > 0 ? pays : 0;
        of_earlier -= pays;
        lot.shown.sum = lot.paid - pays;
        lot.shown.number = wide_bounded(lot.shown.sum);
        if (lot.shown.sum != 0)
            facts_builder_add(&change, &lot.shown);
    }
    return change.n > 0 ? facts_built(m, &change) : bytes_of(NULL, 0);
}

struct bytes lots_pay_debts(struct machine *m, struct bytes view, struct bytes cover,
                            struct bytes added)
{
    struct facts_builder payment;
    struct fact lot, sum;
    name_id counter = 0;
    int64_t open = 0;
    facts_builder_init(&payment, &m->scratch);
    for (struct facts_iter it = all_lots(added); facts_next(&it, &lot) && lot.kind == FACT_LOT;) {
        if (lot.name != counter) {
            counter = lot.name;
            open = lasting_debt(m, view, cover, counter);
            if (open > 0 && facts_find(added, FACT_SUM, counter, bytes_of(NULL, 0), &sum))
                open = open < sum.number ? open : sum.number;
        }
        int64_t paid = open < lot.number ? open : lot.number;
        if (paid <= 0)
            continue;
        lots_add(&payment, counter, lot_last_day(&lot), -paid);
        open -= paid;
    }
    return payment.n > 0 ? facts_built(m, &payment) : bytes_of(NULL, 0);
}

/* --- after an unlink --- */

/* The part of a fragment's negative lot that must move: the profile's lot does not cover it, but
 * points that expire later or never do. At most 0. */
static int64_t misplaced(struct bytes view, const struct fact *taken)
{
    struct fact lot;
    if (taken->number >= 0 || !facts_find(view, FACT_LOT, taken->name, taken->sub, &lot) ||
        lot.number >= 0)
        return 0;
    int64_t owed = lot.number > taken->number ? lot.number : taken->number;
    int64_t later = lots_balance_on(view, taken->name, lot_last_day(taken) + 1).number;
    return later <= 0 ? 0 : owed > -later ? owed : -later;
}

struct settling {
    struct machine *m;
    struct profile *p;
};

/* The correction goes to the spend's own facts, so that it moves along at the next unlink. */
static struct bytes settle_facts(void *ctx, struct bytes facts)
{
    struct machine *m = ((struct settling *)ctx)->m;
    struct profile *p = ((struct settling *)ctx)->p;
    struct fact taken;
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &taken);) {
        struct booking b = {.counter = taken.name,
                            .is_spend = true,
                            .amount = taken.kind == FACT_LOT ? misplaced(p->view, &taken) : 0};
        struct facts_builder lots;
        if (b.amount == 0)
            continue;
        facts_builder_init(&lots, &m->scratch);
        lots_add(&lots, b.counter, lot_last_day(&taken), -b.amount);
        debit(p->view, &b, lot_last_day(&taken), &lots);
        struct bytes correction = facts_built(m, &lots);
        profile_set_view(p, facts_joined(m, p->view, correction));
        facts = facts_joined(m, facts, correction);
    }
    return facts;
}

void lots_settle(struct machine *m, struct profile *p, bool writes)
{
    struct fragment f;
    if (!facts_has_kind(p->view, FACT_LOT))
        return;
    for (const struct record_id *id = p->rec.ids; id < p->rec.ids + p->rec.n_ids; id++) {
        if (fragment_get(m, id->handle, &f) &&
            layers_change(m, &f, settle_facts, &(struct settling){m, p}) && writes)
            fragment_put(m, id->handle, &f);
    }
}
