#include "sending.h"

#include <base/alloc.h>
#include <assert.h>
#include <stdlib.h>

enum { RESEND_DOUBLINGS = 4, LATER_MS = 10 };
enum { REFUSED_ROWS = 256 }; /* of one command: a node reads them on its loop */

void gather_effects_free(struct gather_effects *fx)
{
    free(fx->items);
    *fx = (struct gather_effects){0};
}

struct gather_effect *sending_add_effect(struct gather_effects *fx)
{
    fx->items = grow_or_abort(fx->items, fx->n, &fx->cap, sizeof *fx->items);
    struct gather_effect *e = &fx->items[fx->n++];
    *e = (struct gather_effect){0};
    return e;
}

/* --- ending --- */

void sending_finish(struct gather *g, struct gather_effects *fx)
{
    g->done = true;
    fold_finish(g);
    struct gather_effect *e = sending_add_effect(fx);
    e->kind = GATHER_ANSWER;
    e->answer = &g->answer;
}

void sending_fail(struct gather *g, enum error_code code, struct gather_effects *fx)
{
    free(g->answer.groups);
    free(g->answer.findings);
    g->answer = (struct response){.code = code, .text = bytes_of_str(g->err.msg)};
    sending_finish(g, fx);
}

void sending_fail_with(struct gather *g, enum error_code code, const char *text,
                       struct gather_effects *fx)
{
    sending_fail(g, error_set(&g->err, code, "%s", text), fx);
}

/* --- asking --- */

static struct command *command_of(struct gather *g, shard_id shard, enum gather_lane *lane)
{
    const struct part *p = &g->parts[shard];
    bool carries = g->phase == PHASE_CARRYING || p->state == PART_BEHIND;
    bool writes = carries || g->phase == PHASE_CHANGING ||
                  (g->phase == PHASE_ASKING && gather_is_of_one_shard(g) &&
                   command_is_write(g->command.type));
    *lane = writes                                                  ? GATHER_WRITE
            : g->query && g->phase == PHASE_ASKING && !p->follow_up ? GATHER_QUERY
                                                                    : GATHER_READ;
    if (carries)
        return &g->sync;
    if (g->phase == PHASE_FETCHING)
        return &g->fetch;
    if (g->phase == PHASE_PINNING)
        return &g->ping;
    if (g->phase == PHASE_SETTLING)
        return &g->settle;
    if (g->phase == PHASE_CHANGING)
        return &g->change;
    if (!g->listing)
        return p->follow_up ? p->follow_up : &g->command;
    return g->is_new ? &g->hold : shard == g->at ? &g->command : &g->keep;
}

static void resend_at(struct gather *g, struct part *p, msec_t at_ms)
{
    p->resend_ms = at_ms;
    if (at_ms < g->resend_ms)
        g->resend_ms = at_ms;
}

void sending_send(struct gather *g, shard_id shard, msec_t now, struct gather_effects *fx)
{
    struct part *p = &g->parts[shard];
    unsigned doublings = p->sends < RESEND_DOUBLINGS ? p->sends : RESEND_DOUBLINGS;
    resend_at(g, p, now + ((msec_t)GATHER_RESEND_MS << doublings));
    struct gather_effect *e = sending_add_effect(fx);
    e->kind = GATHER_SEND;
    /* Alternates between any replica and the leader: either may be down. */
    e->stale = g->stale_ok && !g->listing && g->query &&
               (g->phase == PHASE_ASKING || g->phase == PHASE_PINNING) && p->state == PART_ASKED &&
               p->sends % 2 == 0;
    p->sends++;
    e->shard = shard;
    e->call = p->call;
    struct command *c = command_of(g, shard, &e->lane);
    if (g->type == REQUEST_CHECK)
        c->age_ms = g->asked_ms + (uint32_t)(now - g->began_ms);
    if (c->type == COMMAND_REFUSED && c->limit > REFUSED_ROWS)
        c->limit = REFUSED_ROWS;
    c->deadline_ms = g->deadline_ms > now ? (uint32_t)(g->deadline_ms - now) : 1;
    e->command = c;
}

void sending_ask(struct gather *g, shard_id shard, enum part_state state, msec_t now,
                 struct gather_effects *fx)
{
    assert(shard < g->n_shards);
    assert(state == PART_ASKED || state == PART_BEHIND); /* only these are repeated */
    struct part *p = &g->parts[shard];
    p->state = state;
    p->call++;
    p->sends = 0;
    sending_send(g, shard, now, fx);
}

void sending_rest_all(struct gather *g)
{
    for (shard_id i = 0; i < g->n_shards; i++) {
        g->parts[i].state = PART_IDLE;
        g->parts[i].follow_up = NULL;
    }
    g->n_answered = 0;
    g->resend_ms = INT64_MAX;
}

void sending_fill_sync(struct gather *g)
{
    buf_reset(&g->sync_content);
    catalogue_encode(g->catalogue, &g->sync_content);
    g->sync =
        (struct command){.type = COMMAND_SEGMENT_SYNC, .content = buf_bytes(&g->sync_content)};
}

void sending_ask_all(struct gather *g, msec_t now, struct gather_effects *fx)
{
    for (shard_id i = 0; i < g->n_shards; i++)
        sending_ask(g, i, PART_ASKED, now, fx);
}

void sending_repeat_soon(struct gather *g, struct part *p, msec_t now)
{
    msec_t soon =
        now + ((msec_t)LATER_MS << (p->sends < RESEND_DOUBLINGS ? p->sends : RESEND_DOUBLINGS));
    resend_at(g, p, soon < p->resend_ms ? soon : p->resend_ms);
}

void sending_repeat(struct gather *g, msec_t now, struct gather_effects *fx)
{
    g->resend_ms = INT64_MAX;
    for (shard_id i = 0; i < g->n_shards; i++) {
        struct part *p = &g->parts[i];
        if (p->state != PART_ASKED && p->state != PART_BEHIND)
            continue;
        if (now >= p->resend_ms)
            sending_send(g, i, now, fx);
        else
            resend_at(g, p, p->resend_ms);
    }
}
