/* Tests an event's spends. A refusal is stored among the person's message ids. Otherwise a late
 * copy could take points after the client was told that the spend failed. */
#include "marks.h"
#include "openings.h"
#include "points.h"
#include "records.h"

#include <base/hash.h>

bool bookings_are_valid(const struct command *c)
{
    return bookings_check(c->bookings) && (unsigned)c->spend_step < SPEND_STEP_END &&
           c->day >= -BOOKING_DAY_MAX && c->day <= BOOKING_DAY_MAX;
}

struct verdict {
    name_id counter; /* the first that is short, else the first spent; 0: there is no spend */
    int64_t balance;
    int64_t offer; /* towards the whole spend: the balance, and what its record has paid already */
    bool is_short;
    bool is_not_valid; /* `counter` is a coupon that the event may not spend */
};

static int64_t spent_by(const struct record_message *record, name_id counter)
{
    struct record_counter c;
    return record_counters_find(record->version.counters, counter, true, &c) ? c.amount : 0;
}

/* A record is tested only for what it spends more than before. */
static struct verdict test_record(struct machine *m, const struct records_plan *plan,
                                  struct verdict v)
{
    int64_t more = records_spends_more(m, plan, v.counter);
    int64_t whole = spent_by(plan->message, v.counter);
    v.is_short = v.is_short && more > 0 && v.balance < more;
    v.is_not_valid = v.is_not_valid && more > 0;
    v.offer = more > 0 ? int64_add_saturating(v.balance, whole - more) : whole;
    return v;
}

/* The old system has taken such a spend from the balance. */
static bool is_inside(const struct machine *m, struct bytes view, const struct command *c,
                      const struct record_message *record, name_id counter, msec_t ts)
{
    if (!openings_include(view, counter, ts) || c->is_adjustment)
        return false;
    if (!records_is_keyed(record))
        return schema_trait_by_id(m->o.schema, counter)->has_ledger;
    const struct schema_event *e = schema_event_by_id(m->o.schema, record->event);
    return e && !e->is_built_in;
}

/* Until the event is linked, another person may hold the record that has spent a coupon. */
static struct verdict test_spends(struct machine *m, const struct profile *p,
                                  const struct command *c, const struct record_message *record,
                                  bool is_linked)
{
    struct bytes view = p ? p->view : bytes_of(NULL, 0);
    struct reader r = reader_of(c->bookings);
    struct verdict first = {0};
    struct booking b;
    while (!first.is_short && !first.is_not_valid && booking_next(&r, &b)) {
        if (!b.is_spend)
            continue;
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, b.counter);
        int64_t balance = t ? lots_trait(m, view, t).number : 0;
        wide_t most =
            (wide_t)(balance > 0 ? balance : 0) + (t ? pending_adjustable(m, view, c, t) : 0);
        struct verdict v = {b.counter, balance, balance,
                            most < bookings_spent(c->bookings, b.counter),
                            b.is_not_valid && is_linked && machine_rules(m) >= RULES_COUPONS};
        msec_t ts = c->ts;
        if (records_is_keyed(record)) {
            struct records_plan plan = records_plan(m, p, c, record);
            v = test_record(m, &plan, v);
            ts = plan.is_kept ? plan.now.place.ts : ts;
        }
        if (v.is_short && t && is_inside(m, view, c, record, b.counter, ts))
            v.is_short = false;
        if (v.is_short || v.is_not_valid || !first.counter)
            first = v;
    }
    return first;
}

/* Differs from the hash of the counted message. Another seed would not do: with close seeds, XXH3
 * gives similar short texts the same hash. */
static uint64_t refusal_hash(const struct command *c)
{
    return ~hash64_seed(c->message_id, c->scope);
}

void spend_remember_refusal(struct machine *m, struct profile *p, uint64_t hash, uint32_t import)
{
    struct fragment f;
    memory_add(m, &p->memory, hash, import);
    p->view_changed = true;
    if (record_has_view(&p->rec) || !fragment_get(m, p->rec.ids[0].handle, &f))
        return;
    f.memory = p->memory;
    fragment_put(m, p->rec.ids[0].handle, &f);
}

/* A refusal that only other imports have met would go with their undo. */
static bool is_borrowed(struct machine *m, const struct profile *p, const struct command *c)
{
    struct bytes imports = memory_imports(m, &p->memory, refusal_hash(c), bytes_of(NULL, 0));
    return !import_set_has(imports, c->import) && !import_set_has_fate(m, imports, IMPORT_FIRM);
}

/* REPLY_OK: the event proceeds. */
static enum reply_status decide(enum spend_step step, bool is_short, bool is_linked)
{
    if (step == SPEND_ASK)
        return REPLY_BALANCE;
    if (step == SPEND_REFUSE || (is_short && is_linked))
        return REPLY_SHORT;
    return is_short && step == SPEND_TRY ? REPLY_BALANCE : REPLY_OK;
}

bool spend_stops(struct machine *m, struct profile *p, const struct command *c,
                 const struct record_message *record, bool is_linked, struct reply *out)
{
    struct verdict v = test_spends(m, p, c, record, is_linked);
    if (!v.counter)
        return false;
    bool was_refused = p && memory_has(m, &p->memory, refusal_hash(c));
    if (v.is_not_valid && !was_refused) {
        *out =
            (struct reply){.status = REPLY_REFUSED, .error = ERR_NOT_VALID, .counter = v.counter};
        return true;
    }
    enum reply_status status =
        was_refused ? REPLY_SHORT : decide(c->spend_step, v.is_short, is_linked);
    if (status == REPLY_OK)
        return false;
    if (status == REPLY_SHORT && p && (!was_refused || is_borrowed(m, p, c)))
        spend_remember_refusal(m, p, refusal_hash(c), c->import);
    *out = (struct reply){.status = status,
                          .profile = p ? p->id : 0,
                          .counter = v.counter,
                          .balance = status == REPLY_BALANCE ? v.offer : v.balance};
    return true;
}
