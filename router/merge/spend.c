/* A spend that the holder of the primary cannot pay alone, in an event with identities that are not
 * linked yet. Links cannot be undone, so the holders of the others are asked first:
 *
 *   TRY ── BALANCE ─> ASK each ── enough together, or DUP or REFUSED ─> LINK
 *    │                   └─ too little ─> REFUSE at the first holder
 *    └── MISSING ─> LINK
 *
 * The sum decides only whether to link. Points are taken by the last APPLY, after its own test. */
#include "saga_internal.h"

#include <base/decimal.h>

#include <assert.h>

static bool is_side_query(const struct spending *p)
{
    return p->step == SPEND_ASK || p->step == SPEND_REFUSE;
}

static void go_to(struct ingest *g, enum spend_step step, uint32_t id)
{
    g->spend.step = step;
    g->spend.at = id;
    g->profile = g->spend.holders[id];
    g->next = NEXT_APPLY;
}

void spend_fill(struct saga *s, struct command *c)
{
    const struct ingest *g = &s->u.ingest;

    c->bookings = g->in.bookings;
    c->spend_step = g->spend.step;
    if (!is_side_query(&g->spend))
        return;
    assert(g->spend.holders && g->spend.at < g->in.n_ids);
    c->ids[0] = g->in.ids[g->spend.at];
    c->n_ids = 1;
    c->n_skips = 0;
    c->facts = c->behaviour = c->origins = bytes_of(NULL, 0);
    c->bookings = g->spend.question;
}

static void answer_short(struct saga *s, const struct reply *r, int64_t balance)
{
    s->answer = (struct saga_answer){
        .code = ERR_SHORT, .profile = r->profile, .counter = r->counter, .balance = balance};
    ingest_conclude(s, r->other);
}

static void begin_asking(struct saga *s, name_id counter)
{
    struct spending *p = &s->u.ingest.spend;
    struct buf question = {0};

    booking_put(&question, &(struct booking){.counter = counter, .is_spend = true, .amount = -1});
    p->question = saga_copy(s, buf_bytes(&question));
    buf_free(&question);
    p->holders = saga_alloc(s, s->u.ingest.in.n_ids * sizeof *p->holders);
}

static void add_holder(struct spending *p, const struct reply *r)
{
    p->holders[p->at] = r->profile;
    for (uint32_t i = 0; i < p->at; i++) {
        if (p->holders[i] == r->profile)
            return;
    }
    p->total = int64_add_saturating(p->total, r->balance);
}

static void refuse(struct saga *s, const struct reply *last)
{
    struct ingest *g = &s->u.ingest;

    for (uint32_t i = 0; i < g->in.n_ids; i++) {
        if (g->spend.holders[i]) {
            go_to(g, SPEND_REFUSE, i);
            return;
        }
    }
    answer_short(s, last, 0);
}

static void on_balance(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;
    struct spending *p = &g->spend;

    if (!p->holders)
        begin_asking(s, r->counter);
    add_holder(p, r);
    if (p->total >= bookings_spent(g->in.bookings, r->counter))
        go_to(g, SPEND_LINK, 0);
    else if (p->at + 1 < g->in.n_bridging)
        go_to(g, SPEND_ASK, p->at + 1);
    else
        refuse(s, r);
}

bool spend_on_reply(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;
    struct spending *p = &g->spend;

    if (r->status == REPLY_MISSING)
        p->step = SPEND_LINK;
    if (r->status == REPLY_SHORT)
        answer_short(s, r, p->step == SPEND_REFUSE ? p->total : r->balance);
    else if (r->status == REPLY_BALANCE)
        on_balance(s, r);
    else if ((r->status == REPLY_DUP || r->status == REPLY_REFUSED) && is_side_query(p))
        go_to(g, SPEND_LINK, 0);
    else
        return false;
    return true;
}
