/* Tests an event's spends. A refusal is stored among the person's message ids. Otherwise a late
 * copy could take points after the client was told that the spend failed. */
#include "points.h"

#include <base/hash.h>

bool bookings_are_valid(const struct command *c)
{
    return bookings_check(c->bookings) && (unsigned)c->spend_step < SPEND_STEP_END &&
           c->day >= -BOOKING_DAY_MAX && c->day <= BOOKING_DAY_MAX;
}

struct verdict {
    name_id counter; /* the first that is short, else the first spent; 0: there is no spend */
    int64_t balance;
    bool is_short;
};

static struct verdict test_spends(const struct machine *m, struct bytes view, struct bytes bookings)
{
    struct reader r = reader_of(bookings);
    struct verdict v = {0};
    struct booking b;
    while (!v.is_short && booking_next(&r, &b)) {
        if (!b.is_spend)
            continue;
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, b.counter);
        int64_t balance = t ? lots_trait(m, view, t).number : 0;
        bool is_short = balance < bookings_spent(bookings, b.counter);
        if (is_short || !v.counter)
            v = (struct verdict){b.counter, balance, is_short};
    }
    return v;
}

/* Differs from the hash of the counted message. Another seed would not do: with close seeds, XXH3
 * gives similar short texts the same hash. */
static uint64_t refusal_hash(const struct command *c)
{
    return ~hash64_seed(c->message_id, c->scope);
}

static void remember_refusal(struct machine *m, struct profile *p, const struct command *c)
{
    struct fragment f;
    memory_add(m, &p->memory, refusal_hash(c));
    p->view_changed = true;
    if (p->rec.n_ids > 1 || !fragment_get(m, p->rec.ids[0].handle, &f))
        return;
    f.memory = p->memory;
    fragment_put(m, p->rec.ids[0].handle, &f);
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

bool spend_stops(struct machine *m, struct profile *p, const struct command *c, bool is_linked,
                 struct reply *out)
{
    struct verdict v = test_spends(m, p ? p->view : bytes_of(NULL, 0), c->bookings);
    if (!v.counter)
        return false;
    bool was_refused = p && memory_has(m, &p->memory, refusal_hash(c));
    enum reply_status status =
        was_refused ? REPLY_SHORT : decide(c->spend_step, v.is_short, is_linked);
    if (status == REPLY_OK)
        return false;
    if (status == REPLY_SHORT && p && !was_refused)
        remember_refusal(m, p, c);
    *out = (struct reply){
        .status = status, .profile = p ? p->id : 0, .counter = v.counter, .balance = v.balance};
    return true;
}
