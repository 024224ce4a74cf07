#include "saga_internal.h"

#include <assert.h>

/* The ingest of one event. APPLY goes first, unless peek.c predicts its answer: it detects a
 * duplicate before anything is linked, and reports the missing identities. Rounds of links (link.c)
 * follow until APPLY succeeds. */

enum { RESTARTS_FREE = 2 };

/* The hashes of a refused value are neither sent nor reported. */
static bool is_dropped(const struct ingest *g, uint32_t i)
{
    return ingest_is_hash(g, i) && g->skip[ingest_anchor(g, i)] != REFUSAL_NONE;
}

static bool is_id_sent(const struct ingest *g, uint32_t i)
{
    return g->skip[i] == REFUSAL_NONE && !is_dropped(g, i);
}

static void fill_origins(struct saga *s, struct command *c)
{
    const struct ingest *g = &s->u.ingest;
    uint8_t *origins = saga_alloc(s, g->n_sent);

    for (uint32_t k = 0; k < g->n_sent; k++) {
        for (uint32_t value = 0; value < k && ingest_is_hash(g, g->sent[k]); value++) {
            if (g->sent[value] == ingest_anchor(g, g->sent[k]))
                origins[k] = (uint8_t)(value + 1);
        }
    }
    c->origins = bytes_of(origins, g->n_sent);
}

void ingest_fill_identities(struct saga *s, struct command *c)
{
    struct ingest *g = &s->u.ingest;

    c->ids = saga_alloc(s, g->in.n_ids * sizeof *c->ids);
    for (uint32_t i = 0; i < g->in.n_ids; i++) {
        if (!is_id_sent(g, i))
            continue;
        g->sent[c->n_ids] = (uint8_t)i;
        c->ids[c->n_ids++] = g->in.ids[i];
    }
    g->n_sent = (uint32_t)c->n_ids;
    if (g->in.origins)
        fill_origins(s, c);
}

enum { SKIP_OTHER = REFUSAL_END }; /* in `skip`: a reason of a later release */

void ingest_skip(struct ingest *g, uint32_t i, enum refusal reason)
{
    assert(i > 0 && i < g->in.n_ids); /* the primary is always sent */
    if (reason == REFUSAL_NONE)
        reason = REFUSAL_LIMIT;
    g->skip[i] = refusal_is_other(reason) ? SKIP_OTHER : (uint8_t)reason;
}

static void fill_skips(struct saga *s, struct command *c)
{
    const struct ingest *g = &s->u.ingest;
    size_t n = g->in.n_skips + g->in.n_ids - g->n_sent;

    if (n == 0)
        return;
    c->skips = saga_alloc(s, n * sizeof *c->skips);
    for (size_t i = 0; i < g->in.n_skips; i++)
        c->skips[c->n_skips++] = g->in.skips[i];
    for (uint32_t i = 0; i < g->in.n_ids; i++) {
        if (!is_id_sent(g, i) && !is_dropped(g, i))
            c->skips[c->n_skips++] = (struct skip){
                g->in.ids[i], g->skip[i] == SKIP_OTHER ? REFUSAL_NONE : (enum refusal)g->skip[i]};
    }
}

void ingest_send_apply(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    struct command *c = saga_command(s, COMMAND_APPLY, g->profile);

    assert(!s->answered && !g->doubted);
    ingest_fill_identities(s, c);
    fill_skips(s, c);
    c->message_id = g->in.message_id;
    c->scope = g->in.scope;
    c->ts = g->in.ts;
    c->day = g->in.day;
    c->source = g->in.source;
    c->facts = g->in.facts;
    c->behaviour = g->in.behaviour;
    c->record = g->in.record;
    c->barred = g->in.barred;
    c->gifts = g->in.gifts;
    c->want_effect = g->in.want_effect;
    c->import = g->in.import;
    c->is_opening = g->in.is_opening;
    c->adds_balance = g->in.adds_balance;
    c->is_backfill = g->in.is_backfill;
    c->is_undated = g->in.is_undated && !ingest_is_update(g);
    c->earns_again = g->in.earns_again && !ingest_is_update(g);
    c->is_shared_no = g->in.is_shared_no;
    c->is_relink = g->in.is_relink;
    c->is_enrolment = g->in.is_enrolment;
    c->spares_erased = g->in.spares_erased && !ingest_is_update(g);
    c->mandate = (uint8_t)g->in.mandate;
    c->version = g->in.schema;
    if (g->in.bookings.len)
        spend_fill(s, c);
    if (ingest_is_update(g))
        update_fill(s, c);
    if (g->in.is_enrolment && g->hash)
        enrol_fill(s, c);
    saga_send(s, CALL_APPLY, 0,
              g->profile ? slot_of_one_id(g->profile) : slot_of_identity(c->ids[0]), c);
}

/* Aborts the merges of refused losers, along with the next APPLY. */
static void send_aborts(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    for (uint32_t i = 0; i < g->n_losers; i++) {
        const struct loser *l = &g->losers[i];
        struct command *c;
        if (l->status != REPLY_REFUSED && l->status != REPLY_STALE)
            continue;
        c = saga_command(s, COMMAND_ABORT, l->profile);
        c->epoch = l->epoch;
        saga_send(s, CALL_ABORT, 0, slot_of_one_id(l->profile), c);
    }
    g->n_losers = 0;
}

void ingest_apply(struct saga *s)
{
    saga_move(s, STATE_APPLY);
    s->u.ingest.next = s->u.ingest.doubted ? NEXT_APPLY : NEXT_AGAIN;
    send_aborts(s);
    peek_send_open(s);
    if (enrol_is_probing(&s->u.ingest))
        enrol_send_probe(s);
    else if (!s->u.ingest.doubted)
        ingest_send_apply(s);
}

/* Another saga changed the same profiles: retry, the first few times without a pause. */
void ingest_again(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    if (ingest_is_update(g))
        update_rewind(g);
    if (++g->restarts <= RESTARTS_FREE)
        ingest_apply(s);
    else
        saga_back_off(s, STATE_BACKOFF, g->restarts - RESTARTS_FREE);
}

static bool input_is_valid(const struct saga_ingest *in)
{
    return (in->n_ids == 0) == (in->profile != 0 || in->within) &&
           in->n_ids <= EVENT_IDENTITIES_MAX && in->n_bridging <= in->n_ids &&
           in->message_id.len > 0;
}

void ingest_start(struct saga *s, const struct saga_ingest *in)
{
    struct ingest *g = &s->u.ingest;

    assert(input_is_valid(in));
    g->in = *in;
    g->next = NEXT_APPLY;
    g->sharing = NULL;
    g->has_met_erased = false;
    g->sought = 1; /* an enrolment's first hash */
    g->hash = 0;
    if (ingest_is_update(g))
        update_rewind(g);
    else
        g->profile = in->hints ? in->hints[0] : 0;
    g->epoch = g->gate = 0;
    g->held = bytes_of(NULL, 0);
    g->skip = saga_alloc(s, 2 * in->n_ids); /* all REFUSAL_NONE */
    g->sent = g->skip + in->n_ids;
    g->links = NULL;
    g->losers = NULL;
    g->detours = NULL;
    g->open = NULL;
    g->doubted = 0;
    g->n_links = g->n_losers = g->n_sent = 0;
    g->hops = g->restarts = g->freezes = 0;
    g->spend = (struct spending){.step = SPEND_TRY};
    if (in->peeks)
        peek_start(s);
    else
        ingest_apply(s);
}

void ingest_conclude(struct saga *s, one_id erasing)
{
    struct ingest *g = &s->u.ingest;

    if (s->answer.code != ERR_OK && withdraw_begin(s))
        return; /* a sweep finishes `erasing` */
    if (g->in.refusal && s->answer.code != ERR_ERASED) {
        struct saga_answer own = s->answer;
        s->answer = *g->in.refusal;
        s->answer.refused = own.refused;
        s->answer.n_refused = own.n_refused;
        s->answer.doubts = own.doubts;
    }
    if (withdraw_must_share(s)) {
        g->next = NEXT_SHARE; /* a sweep finishes `erasing` */
        return;
    }
    saga_answer(s);
    g->help = erasing;
    g->next = NEXT_TAIL;
}

static void answer_ok(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;
    one_id profile = r->profile ? r->profile : g->profile;
    struct skip *refused = r->n_refused ? saga_alloc(s, r->n_refused * sizeof *refused) : NULL;

    for (size_t i = 0; i < r->n_refused; i++)
        refused[i] = (struct skip){saga_copy_identity(s, r->refused[i].id), r->refused[i].reason};
    s->answer = (struct saga_answer){.code = ERR_OK,
                                     .duplicate = r->status == REPLY_DUP,
                                     .was_missing = g->links != NULL,
                                     .doubts = r->doubts,
                                     .profile = profile,
                                     .refused = refused,
                                     .n_refused = r->n_refused};
    if (g->in.want_effect)
        s->answer.effect = saga_copy(s, r->content);
    if (r->coupon.len > 0)
        s->answer.coupon = saga_copy(s, r->coupon);
    for (uint32_t k = 0; k < g->n_sent; k++) {
        uint32_t i = g->sent[k];
        bool is_refused = false;
        for (size_t j = 0; j < r->n_refused && !is_refused; j++)
            is_refused = identity_equal(refused[j].id, g->in.ids[i]);
        if (!is_refused && !(g->in.hints && g->in.hints[i] == profile))
            saga_learn(s, g->in.ids[i], profile);
    }
    ingest_conclude(s, r->other);
}

static void skip_identity(struct ingest *g, struct identity id, enum refusal reason)
{
    for (uint32_t i = 1; i < g->in.n_ids; i++) {
        if (identity_equal(g->in.ids[i], id))
            ingest_skip(g, i, reason);
    }
}

void ingest_on_missing(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;

    if (r->profile)
        g->profile = r->profile;
    g->epoch = r->epoch;
    g->gate = r->gate;
    g->held = saga_copy(s, r->held);
    g->n_links = 0;
    for (size_t k = 0; k < r->n_refused; k++)
        skip_identity(g, r->refused[k].id, r->refused[k].reason);
    if (!g->links) {
        g->links = saga_alloc(s, g->in.n_ids * sizeof *g->links);
        g->losers = saga_alloc(s, g->in.n_ids * sizeof *g->losers);
    }
    for (size_t k = 0; k < r->n_missing && g->n_links < g->in.n_ids; k++) {
        uint32_t i;
        /* The profile was found by the primary, so the primary cannot be missing. */
        if (r->missing[k].index >= g->n_sent || (i = g->sent[r->missing[k].index]) == 0)
            continue;
        g->links[g->n_links++] = (struct link){.id = i, .holder = r->missing[k].hint};
    }
    g->next = g->n_links && g->profile ? NEXT_LINK : NEXT_AGAIN;
}

/* Sweeps finish the merges that this saga began. */
static void end_by_other_schema(struct saga *s)
{
    s->answer = (struct saga_answer){.code = ERR_BUSY};
    saga_fail(s, ERR_BUSY);
}

static void on_apply(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;

    g->next = NEXT_AGAIN;
    if (ingest_is_update(g) && update_on_reply(s, r))
        return;
    if (g->in.is_enrolment && enrol_on_reply(s, r))
        return;
    if (g->in.bookings.len && spend_on_reply(s, r))
        return;
    if (r->status == REPLY_OK || r->status == REPLY_DUP) {
        answer_ok(s, r);
    } else if (r->status == REPLY_REFUSED) {
        s->answer = (struct saga_answer){.code = r->error != ERR_OK ? r->error : ERR_ERASED,
                                         .counter = r->counter,
                                         .text = saga_copy(s, r->text)};
        ingest_conclude(s, r->other);
    } else if (r->status == REPLY_ERASING) {
        g->help = r->profile;
        g->next = NEXT_HELP;
    } else if (r->status == REPLY_STALE) {
        end_by_other_schema(s);
    } else if (r->status == REPLY_GOTO && r->profile != 0 && r->profile != g->profile) {
        g->profile = r->profile;
        if (++g->hops % HOPS_MAX != 0)
            g->next = NEXT_APPLY;
    } else if (r->status == REPLY_MERGING) {
        if (r->profile)
            g->profile = r->profile;
        g->help = g->profile;
        g->next = g->profile ? NEXT_HELP : NEXT_AGAIN;
    } else if (r->status == REPLY_MISSING) {
        ingest_on_missing(s, r);
    } else if (g->profile != 0) { /* the hint was wrong: ask the index */
        saga_forget(s, g->in.ids[0], g->profile);
        g->profile = 0;
        if (++g->hops % 4 != 0)
            g->next = NEXT_APPLY;
    }
}

static void note_detour(struct saga *s, const struct call *c, const struct reply *r)
{
    if (!c->write || (r->status != REPLY_GOTO && r->status != REPLY_ABSENT &&
                      r->status != REPLY_ELSE && r->status != REPLY_ERASED))
        return;
    struct detour *d = saga_alloc(s, sizeof *d);
    *d = (struct detour){c->slot, s->u.ingest.detours};
    s->u.ingest.detours = d;
}

/* A stale hint has sent an erased person's data into other logs; those shards must scrub it. */
static void forget_detours(struct saga *s)
{
    bool is_erased = s->answer.code == ERR_ERASED || s->u.ingest.has_met_erased;

    for (size_t i = 0; i < s->answer.n_refused; i++)
        is_erased = is_erased || s->answer.refused[i].reason == REFUSAL_ERASED;
    for (const struct detour *d = s->u.ingest.detours; is_erased && d && saga_has_room(s, 1);
         d = d->next)
        saga_send(s, CALL_CLOSE, 0, d->slot, saga_command(s, COMMAND_FORGET, 0));
}

void ingest_on_reply(struct saga *s, const struct call *c, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;

    note_detour(s, c, r);
    switch (c->purpose) {
    case CALL_APPLY:
        assert(s->state == STATE_APPLY || (s->state == STATE_ABSORB && g->with_apply));
        on_apply(s, r);
        break;
    case CALL_PEEK:
    case CALL_INDEX:
        peek_on_reply(s, c, r);
        break;
    case CALL_LINK:
        assert(s->state == STATE_LINK && c->at < g->n_links);
        link_on_reply(s, &g->links[c->at], c->command, r);
        break;
    case CALL_FREEZE:
        assert(s->state == STATE_FREEZE && g->lower < g->n_links);
        link_on_frozen_self(s, r);
        break;
    case CALL_ABSORB:
        assert(s->state == STATE_ABSORB && c->at < g->n_losers);
        link_on_absorb(s, &g->losers[c->at], r);
        break;
    case CALL_OPEN: /* if it fails, so does the command behind it */
        peek_on_opened(g, r);
        break;
    case CALL_ABORT:
    case CALL_CLOSE:
    case CALL_HELP:
    case CALL_READ:
    case CALL_CHANGE:
    case CALL_SWEEP:
    case CALL_ROW:
        break;
    }
}

/* The work after the answer: index entries, DONE, and ABORTs of losers that were refused although
 * the message was already recorded. */
static void begin_tail(struct saga *s)
{
    one_id erasing = s->u.ingest.help;

    if (erasing) {
        s->u.ingest.help = 0;
        help_start(s, erasing);
        return;
    }
    saga_move(s, STATE_TAIL);
    send_aborts(s);
    forget_detours(s);
    if (closing_pump(s))
        saga_end(s);
}

void ingest_go_on(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    switch (g->next) {
    case NEXT_APPLY:
        ingest_apply(s);
        break;
    case NEXT_LINK:
        link_begin(s);
        break;
    case NEXT_HELP:
        help_start(s, g->help);
        break;
    case NEXT_AGAIN:
        ingest_again(s);
        break;
    case NEXT_SHARE:
        send_aborts(s);
        withdraw_share(s);
        break;
    case NEXT_TAIL:
        begin_tail(s);
        break;
    }
}

void ingest_settle(struct saga *s)
{
    if (s->state == STATE_APPLY || (s->state == STATE_ABSORB && s->u.ingest.next == NEXT_SHARE))
        ingest_go_on(s);
    else if (s->state == STATE_PEEK)
        peek_settle(s);
    else if (s->state == STATE_LINK)
        link_settle(s);
    else if (s->state == STATE_FREEZE)
        link_self_settle(s);
    else if (s->state == STATE_ABSORB) {
        if (s->answered)
            begin_tail(s);
        else
            link_absorb_settle(s);
    } else if (s->state == STATE_TAIL && closing_pump(s))
        saga_end(s);
}

void ingest_after_help(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    if (s->answered) {
        begin_tail(s);
        return;
    }
    if (s->help.result == HELP_ABSORBED && s->help.root == g->profile)
        g->profile = s->help.winner;
    ingest_again(s);
}

void ingest_on_refusal(struct saga *s, const struct identity pair[2], enum refusal reason)
{
    struct ingest *g = &s->u.ingest;

    if (g->in.mandate != MANDATE_EVENT) /* the refusal may be for another event's link */
        return;
    for (uint32_t i = 1; i < g->in.n_ids; i++) {
        struct identity id = g->in.ids[i], anchor = g->in.ids[ingest_anchor(g, i)];
        if ((identity_equal(pair[0], anchor) && identity_equal(pair[1], id)) ||
            (identity_equal(pair[1], anchor) && identity_equal(pair[0], id)))
            ingest_skip(g, i, reason);
    }
}
