#include "saga_internal.h"

#include <proto/records.h>

#include <assert.h>

/* Links the missing identities to the profile. A round handles all of them in parallel, with one
 * command each: it claims a new identity, and freezes a younger profile that holds one. Then one
 * batch absorbs them all and applies the event.
 *
 * If an older profile holds an identity, the profile itself is frozen into that one, and the next
 * round continues there. If the older one may lack room for all that the event brings, the profile
 * moves first, without absorbing the claims and freezes of later identities. These are requested
 * again from there, so that limits apply in the event's order; sweeps undo the rest. */

static bool is_bridging(const struct ingest *g, uint32_t id)
{
    return id < g->in.n_bridging || id + g->in.n_receipts >= g->in.n_ids;
}

static struct identity anchor_of(const struct ingest *g, uint32_t id)
{
    return g->in.ids[ingest_anchor(g, id)];
}

/* An operator has not seen who holds a hash, so force may only claim one. */
static uint8_t mandate_for(const struct ingest *g, uint32_t id, enum command_type type)
{
    bool is_forced_claim = type == COMMAND_CLAIM && g->in.mandate == MANDATE_FORCE;
    return (uint8_t)(ingest_is_hash(g, id) && !is_forced_claim ? MANDATE_EVENT : g->in.mandate);
}

/* The two are the identity `id` and its anchor. */
static void put_evidence(struct saga *s, struct command *c, uint32_t id, struct identity first,
                         struct identity second)
{
    static const uint8_t ORIGINS[2][2] = {{0, 1}, {2, 0}};
    const struct ingest *g = &s->u.ingest;

    if (ingest_is_hash(g, id))
        c->origins = bytes_of(ORIGINS[identity_equal(first, g->in.ids[id])], 2);
    c->ids = saga_alloc(s, 2 * sizeof *c->ids);
    c->ids[0] = first;
    c->ids[1] = second;
    c->n_ids = 2;
    c->message_id = g->in.message_id;
    c->ts = g->in.ts;
    c->source = g->in.source;
    c->scope = g->in.scope;
    c->import = g->in.import;
    c->is_backfill = g->in.is_backfill;
    c->mandate = mandate_for(g, id, c->type);
}

static uint32_t link_number(const struct ingest *g, const struct link *l)
{
    return (uint32_t)(l - g->links);
}

/* The identity's barrier may know the record's key. */
static void put_record(struct saga *s, struct command *c)
{
    struct buf bare = {0};

    if (s->u.ingest.in.record.len == 0)
        return;
    record_message_put_bare(s->u.ingest.in.record, &bare);
    c->record = saga_copy(s, buf_bytes(&bare));
    buf_free(&bare);
}

static void claim(struct saga *s, struct link *l)
{
    struct ingest *g = &s->u.ingest;
    struct command *c = saga_command(s, COMMAND_CLAIM, g->profile);

    l->hinted = false;
    l->holder = 0;
    c->gate = g->gate;
    if (held_has_tags(g->held))
        c->held = g->held;
    put_evidence(s, c, l->id, g->in.ids[l->id], anchor_of(g, l->id));
    put_record(s, c);
    c->is_relink = g->in.is_relink;
    c->spares_erased = g->in.spares_erased;
    saga_send(s, CALL_LINK, link_number(g, l), slot_of_identity(g->in.ids[l->id]), c);
}

static void locate(struct saga *s, struct link *l)
{
    struct ingest *g = &s->u.ingest;
    struct command *c = saga_command(s, COMMAND_LOCATE, l->holder);

    c->ids = saga_alloc(s, sizeof *c->ids);
    c->ids[0] = g->in.ids[l->id];
    c->n_ids = 1;
    c->mandate = mandate_for(g, l->id, c->type);
    if (is_bridging(g, l->id) && l->holder != g->profile)
        c->held = g->held;
    saga_send(s, CALL_LINK, link_number(g, l), slot_of_one_id(l->holder), c);
}

static void freeze(struct saga *s, struct link *l)
{
    struct ingest *g = &s->u.ingest;
    struct command *c = saga_command(s, COMMAND_FREEZE, l->holder);

    assert(is_bridging(g, l->id) && l->holder > g->profile); /* the older One-ID wins */
    c->epoch = l->epoch;
    c->other = g->profile;
    c->gate = g->gate;
    c->held = g->held;
    put_evidence(s, c, l->id, g->in.ids[l->id], anchor_of(g, l->id));
    saga_send(s, CALL_LINK, link_number(g, l), slot_of_one_id(l->holder), c);
}

/* Freezes a younger holder without reading it first, guessing epoch 0. Few profiles were ever
 * frozen before, and the reply gives the right epoch if the guess is wrong. */
static void ask(struct saga *s, struct link *l, one_id holder)
{
    struct ingest *g = &s->u.ingest;

    l->state = LINK_ASKED;
    l->holder = holder;
    l->epoch = 0;
    /* The identity has probably just been linked. If it is still missing, it has left and the index
     * lags. */
    if ((holder == g->profile && g->restarts == 0) || !saga_has_room(s, 1)) {
        l->state = LINK_AGAIN;
        return;
    }
    if (is_bridging(g, l->id) && holder > g->profile)
        freeze(s, l);
    else
        locate(s, l);
}

void link_begin(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    uint32_t n = 0;

    for (uint32_t k = 0; k < g->n_links; k++) { /* a refusal may have arrived along with MISSING */
        if (g->skip[g->links[k].id] == REFUSAL_NONE)
            g->links[n++] = g->links[k];
    }
    g->n_links = n;
    if (n == 0) {
        ingest_again(s);
        return;
    }
    assert(g->profile != 0 && s->pending == 0);
    saga_move(s, STATE_LINK);
    for (uint32_t k = 0; k < n; k++) {
        struct link *l = &g->links[k];
        /* After a restart the index is nearer to a holder that keeps moving. */
        one_id cached = g->in.hints && g->restarts == 0 ? g->in.hints[l->id] : 0;
        if (l->holder == 0 && cached != g->profile) {
            l->holder = cached;
            l->hinted = cached != 0;
        }
        if (l->holder == 0 || l->holder == g->profile)
            claim(s, l);
        else
            ask(s, l, l->holder);
    }
}

static void on_here(struct saga *s, struct link *l, const struct command *asked,
                    const struct reply *r)
{
    struct ingest *g = &s->u.ingest;

    if (asked->type == COMMAND_FREEZE) {
        l->epoch = r->epoch;
        if (r->epoch == asked->epoch || ++l->hops > HOPS_MAX || !saga_has_room(s, 1))
            l->state = LINK_AGAIN;
        else
            freeze(s, l);
    } else if (!is_bridging(g, l->id) && l->holder != g->profile) {
        l->state = LINK_SKIPPED;
        g->skip[l->id] = REFUSAL_NON_BRIDGING;
    } else {
        l->epoch = r->epoch;
        l->gate = r->gate;
        l->held = saga_copy(s, r->held);
        l->tight = r->reason != REFUSAL_NONE;
        l->state = l->holder < g->profile ? LINK_LOWER : LINK_AGAIN;
    }
}

/* The profile is absent or does not hold the identity. */
static void on_lost(struct saga *s, struct link *l)
{
    struct ingest *g = &s->u.ingest;

    if (!l->hinted || !saga_has_room(s, 1)) {
        l->state = LINK_AGAIN;
        return;
    }
    saga_forget(s, g->in.ids[l->id], g->in.hints[l->id]);
    claim(s, l);
}

static void on_known(struct saga *s, struct link *l, one_id holder)
{
    l->hinted = false;
    if (holder == 0 || ++l->hops > HOPS_MAX)
        l->state = LINK_AGAIN;
    else
        ask(s, l, holder);
}

/* The merge with the holder was refused. Events with a shared key are frequent, so the holder is
 * cached for the next one. */
static void on_refused(struct saga *s, struct link *l, enum refusal reason)
{
    struct ingest *g = &s->u.ingest;

    ingest_skip(g, l->id, reason);
    if (g->skip[l->id] == REFUSAL_LIMIT)
        peek_on_limit(g, l->id);
    l->state = LINK_SKIPPED;
    if (l->holder && !(g->in.hints && g->in.hints[l->id] == l->holder))
        saga_learn(s, g->in.ids[l->id], l->holder);
}

void link_on_reply(struct saga *s, struct link *l, const struct command *asked,
                   const struct reply *r)
{
    if (r->status == REPLY_CLAIMED && asked->type == COMMAND_CLAIM) {
        l->state = LINK_CLAIMED;
        l->holder = r->profile;
        l->epoch = r->epoch;
        l->content = saga_copy(s, r->content);
    } else if (r->status == REPLY_FROZEN && asked->type == COMMAND_FREEZE) {
        l->state = LINK_FROZEN;
        l->epoch = r->epoch;
        l->content = saga_copy(s, r->content);
    } else if (r->status == REPLY_REFUSED) {
        on_refused(s, l, r->reason);
    } else if (r->status == REPLY_KNOWN) {
        on_known(s, l, r->profile);
    } else if (r->status == REPLY_HERE) {
        on_here(s, l, asked, r);
    } else if (r->status == REPLY_GOTO) {
        if (r->profile == 0 || hop_exceeds_limit(&l->hops, l->holder, r->profile))
            l->state = LINK_AGAIN;
        else
            ask(s, l, r->profile);
    } else if (r->status == REPLY_MERGING || r->status == REPLY_ERASING) {
        l->state = LINK_MERGING;
    } else if (asked->type == COMMAND_CLAIM) {
        l->state = LINK_AGAIN;
    } else {
        on_lost(s, l);
    }
}

static void add_loser(struct ingest *g, const struct link *l)
{
    assert(g->n_losers < g->in.n_ids);
    g->losers[g->n_losers++] = (struct loser){.profile = l->holder,
                                              .winner = g->profile,
                                              .id = l->id,
                                              .epoch = l->epoch,
                                              .gate = g->gate,
                                              .a = anchor_of(g, l->id),
                                              .b = g->in.ids[l->id],
                                              .content = l->content};
}

static void send_absorb(struct saga *s, uint32_t at)
{
    const struct loser *l = &s->u.ingest.losers[at];
    struct command *c = saga_command(s, COMMAND_ABSORB, l->winner);

    c->other = l->profile;
    c->epoch = l->epoch;
    c->gate = l->gate;
    c->content = l->content;
    put_evidence(s, c, l->id, l->a, l->b);
    saga_send(s, CALL_ABSORB, at, slot_of_one_id(l->winner), c);
}

static void absorb_all(struct saga *s, bool with_apply)
{
    struct ingest *g = &s->u.ingest;

    assert(g->n_losers > 0 && s->pending == 0);
    saga_move(s, STATE_ABSORB);
    g->with_apply = with_apply;
    peek_send_open(s);
    for (uint32_t k = 0; k < g->n_losers; k++)
        send_absorb(s, k);
    if (with_apply)
        ingest_send_apply(s);
}

static bool is_loser(const struct ingest *g, one_id profile)
{
    for (uint32_t k = 0; k < g->n_losers; k++) {
        if (g->losers[k].profile == profile)
            return true;
    }
    return false;
}

/* The round's results other than claims. */
struct rest {
    bool has_lower, has_frozen, again;
    uint32_t lower; /* the first link whose holder is older */
    one_id merging; /* 0: none */
};

static struct rest rest_of_round(const struct ingest *g)
{
    struct rest rest = {0};

    for (uint32_t k = 0; k < g->n_links; k++) {
        const struct link *l = &g->links[k];
        assert(l->state != LINK_ASKED);
        if (l->state == LINK_AGAIN)
            rest.again = true;
        else if (l->state == LINK_FROZEN)
            rest.has_frozen = true;
        else if (l->state == LINK_MERGING)
            rest.merging = l->holder;
        else if (l->state == LINK_LOWER && !rest.has_lower) {
            rest.has_lower = true;
            rest.lower = k;
        }
    }
    return rest;
}

static void freeze_self(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    const struct link *l = &g->links[g->lower];
    struct command *c = saga_command(s, COMMAND_FREEZE, g->profile);

    assert(l->state == LINK_LOWER && l->holder < g->profile); /* the older One-ID wins */
    saga_move(s, STATE_FREEZE);
    c->epoch = g->epoch;
    c->other = l->holder;
    c->gate = l->gate;
    c->held = l->held;
    put_evidence(s, c, l->id, anchor_of(g, l->id), g->in.ids[l->id]);
    peek_send_open(s);
    saga_send(s, CALL_FREEZE, 0, slot_of_one_id(g->profile), c);
}

static void after_links(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    struct rest rest = rest_of_round(g);

    if (rest.has_lower) {
        g->lower = rest.lower;
        g->freezes = 0;
        freeze_self(s);
    } else if (rest.merging) {
        help_start(s, rest.merging);
    } else if (rest.again) {
        ingest_again(s);
    } else {
        ingest_apply(s);
    }
}

void link_settle(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    struct rest rest = rest_of_round(g);
    bool waits = false;

    g->n_losers = 0;
    for (uint32_t k = 0; k < g->n_links; k++) {
        /* An older profile cannot tell what a frozen or another older one will bring. */
        if (g->links[k].state == LINK_LOWER)
            waits = waits || g->links[k].tight || rest.has_frozen || k > rest.lower;
        if (g->links[k].state != LINK_CLAIMED && g->links[k].state != LINK_FROZEN)
            continue;
        if (waits)
            g->links[k].state = LINK_AGAIN;
        else
            add_loser(g, &g->links[k]);
    }
    for (uint32_t k = 0; k < g->n_links; k++) { /* two identities of one profile: frozen once */
        if (g->links[k].state == LINK_MERGING && is_loser(g, g->links[k].holder))
            g->links[k].state = LINK_AGAIN;
    }
    rest = rest_of_round(g);
    if (g->n_losers > 0)
        absorb_all(s, !rest.has_lower && !rest.merging && !g->doubted);
    else
        after_links(s);
}

static void add_self(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;
    const struct link *l = &g->links[g->lower];

    g->losers[0] = (struct loser){.profile = g->profile,
                                  .winner = l->holder,
                                  .id = l->id,
                                  .epoch = r->epoch,
                                  .gate = l->gate,
                                  .a = g->in.ids[l->id],
                                  .b = anchor_of(g, l->id),
                                  .content = saga_copy(s, r->content)};
    g->n_losers = 1;
}

void link_on_frozen_self(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;

    g->self = SELF_MOVED;
    if (r->status == REPLY_FROZEN) {
        add_self(s, r);
        g->self = SELF_FROZEN;
    } else if (r->status == REPLY_REFUSED) { /* APPLY continues without the link */
        ingest_skip(g, g->links[g->lower].id, r->reason);
    } else if (r->status == REPLY_HERE && r->epoch != g->epoch && ++g->freezes < HOPS_MAX) {
        g->epoch = r->epoch;
        g->self = SELF_OTHER_EPOCH;
    } else if (r->status == REPLY_MERGING) {
        g->self = SELF_MERGING;
    }
}

void link_self_settle(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    switch (g->self) {
    case SELF_FROZEN:
        g->profile = g->losers[0].winner;
        absorb_all(s, true);
        break;
    case SELF_OTHER_EPOCH:
        freeze_self(s);
        break;
    case SELF_MERGING:
        help_start(s, g->profile);
        break;
    case SELF_MOVED: /* APPLY will find it */
        ingest_again(s);
        break;
    }
}

void link_on_absorb(struct saga *s, struct loser *l, const struct reply *r)
{
    l->status = r->status;
    if (r->status == REPLY_ABSORBED) {
        closing_add(s, l->profile, l->winner, l->epoch, r);
    } else if (r->status == REPLY_REFUSED) {
        ingest_skip(&s->u.ingest, l->id, r->reason);
    }
}

/* Not every loser was absorbed. Refused losers get an ABORT. The reply to the batch's APPLY adds no
 * information. */
static void after_partial_absorb(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    bool is_self = identity_equal(g->losers[0].b, anchor_of(g, g->losers[0].id));
    bool busy = false, stale = false;

    for (uint32_t k = 0; k < g->n_losers; k++) {
        busy = busy || g->losers[k].status == REPLY_BUSY;
        stale = stale || g->losers[k].status != REPLY_REFUSED;
    }
    g->profile = is_self ? g->losers[0].profile : g->losers[0].winner;
    if (busy)
        help_start(s, g->profile);
    else if (stale)
        ingest_again(s);
    else
        ingest_apply(s);
}

void link_absorb_settle(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    for (uint32_t k = 0; k < g->n_losers; k++) {
        if (g->losers[k].status != REPLY_ABSORBED) {
            after_partial_absorb(s);
            return;
        }
    }
    g->n_losers = 0;
    if (g->with_apply)
        ingest_go_on(s);
    else
        after_links(s);
}
