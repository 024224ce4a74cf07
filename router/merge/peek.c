/* Begins an ingest with reads in place of two commits that only find out what to link: PEEK for the
 * first APPLY, and a look at the index for a CLAIM that would answer KNOWN. The round of links
 * (link.c) follows as after a MISSING of APPLY.
 *
 * A new person has only a proposed One-ID then. Its OPEN shares a batch with the first write to it.
 * If OPEN fails, that write finds no record, and the event begins again with APPLY. */
#include "saga_internal.h"

#include <assert.h>

enum { GOTOS_MAX = 3 };

_Static_assert(EVENT_IDENTITIES_MAX <= 64, "an event's identities are the bits of a mask");

bool saga_may_peek(const struct saga_ingest *in)
{
    struct booking b;

    for (struct reader r = reader_of(in->bookings); booking_next(&r, &b);) {
        if (b.is_spend) /* it is tested before anything is linked */
            return false;
    }
    return in->n_ids > 1 && in->mandate == MANDATE_EVENT && !in->is_enrolment;
}

static struct command *command_of_event(struct saga *s, enum command_type type)
{
    struct command *c = saga_command(s, type, s->u.ingest.profile);

    ingest_fill_identities(s, c);
    c->version = s->u.ingest.in.schema;
    return c;
}

static void send_peek(struct saga *s)
{
    struct command *c = command_of_event(s, COMMAND_PEEK);

    c->now = s->u.ingest.in.clock_ms;
    saga_send(s, CALL_PEEK, 0,
              c->profile ? slot_of_one_id(c->profile) : slot_of_identity(c->ids[0]), c);
}

static void ask_index(struct saga *s, uint32_t i)
{
    struct command *c = saga_command(s, COMMAND_LOCATE, 0);

    c->ids = saga_alloc(s, sizeof *c->ids);
    c->ids[0] = s->u.ingest.in.ids[i];
    c->n_ids = 1;
    saga_send(s, CALL_INDEX, i, slot_of_identity(c->ids[0]), c);
}

void peek_start(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    assert(saga_may_peek(&g->in));
    saga_move(s, STATE_PEEK);
    g->entries = saga_alloc(s, g->in.n_ids * sizeof *g->entries);
    send_peek(s);
    for (uint32_t i = 1; i < g->in.n_ids; i++) {
        if (!g->in.hints || g->in.hints[i] == 0)
            ask_index(s, i);
    }
}

static void prepare_open(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    struct command *c = command_of_event(s, COMMAND_OPEN);

    c->message_id = g->in.message_id;
    c->ts = g->in.ts;
    c->source = g->in.source;
    c->import = g->in.import;
    c->is_backfill = g->in.is_backfill;
    g->open = c;
}

static void on_peeked(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;
    uint64_t needed = 0;

    if (r->status == REPLY_GOTO && r->profile != 0 && ++g->hops <= GOTOS_MAX) {
        g->profile = r->profile;
        send_peek(s);
        return;
    }
    if (r->status == REPLY_MISSING && r->profile != 0) {
        ingest_on_missing(s, r);
        if (r->created)
            prepare_open(s);
    }
    for (uint32_t k = 0; k < g->n_links; k++)
        needed |= (uint64_t)(g->links[k].holder == 0) << g->links[k].id;
    saga_abandon(s, CALL_INDEX, needed); /* the shards of the others may be down */
}

void peek_on_reply(struct saga *s, const struct call *c, const struct reply *r)
{
    assert(s->state == STATE_PEEK);
    if (c->purpose == CALL_PEEK)
        on_peeked(s, r);
    else if (r->status == REPLY_KNOWN)
        s->u.ingest.entries[c->at] = r->profile;
}

void peek_settle(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    for (struct link *l = g->links; g->n_links > 0 && l < g->links + g->n_links; l++) {
        if (l->holder == 0)
            l->holder = g->entries[l->id];
    }
    if (g->n_links > 0)
        link_begin(s);
    else
        ingest_apply(s);
}

void peek_send_open(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    if (!g->open)
        return;
    assert(g->open->profile == g->profile);
    saga_send(s, CALL_OPEN, 0, slot_of_one_id(g->profile), g->open);
    g->open = NULL;
}

/* The limit has counted all that the proposal would hold, but only the primary is certain. Somebody
 * else may take another identity before OPEN. */
void peek_on_limit(struct ingest *g, uint32_t id)
{
    if (g->open && g->n_links + 1 < g->n_sent)
        g->doubted |= UINT64_C(1) << id;
}

void peek_on_opened(struct ingest *g, const struct reply *r)
{
    bool is_as_peeked = r->status == REPLY_MISSING && bytes_equal(r->held, g->held);

    for (uint32_t i = 1; !is_as_peeked && i < g->in.n_ids; i++) {
        if (g->doubted >> i & 1)
            g->skip[i] = REFUSAL_NONE;
    }
    g->doubted = 0;
}
