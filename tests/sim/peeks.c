#include "peeks.h"

#include "wrap.h"

#include <merge/saga.h>
#include <peek.h>
#include <proto/facts.h>
#include <records.h>

/* A shard that awaits the switch answers such an event with STALE. PEEK has no event. */
static bool needs_newer_rules(const struct machine *m, const struct command *c)
{
    return records_is_early(m, c) ||
           (machine_rules(m) < RULES_ONE_MODEL && facts_has_kind(c->facts, FACT_SAID));
}

struct reply peeks_predict(struct world *w, uint32_t shard, msec_t now, const struct command *c)
{
    struct command peek = {.type = COMMAND_PEEK,
                           .profile = c->profile,
                           .ids = c->ids,
                           .n_ids = c->n_ids,
                           .origins = c->origins,
                           .version = c->version};
    struct saga_ingest event = {
        .n_ids = c->n_ids, .bookings = c->bookings, .mandate = (enum mandate)c->mandate};
    struct reply r = {0};

    if (c->type == COMMAND_APPLY && saga_may_peek(&event) && !c->is_relink &&
        w->mutation == MUTATION_NONE && !needs_newer_rules(w->shards[shard].machine, c))
        machine_read(w->shards[shard].machine, now, &peek, &w->scratch, &r);
    return r;
}

/* `held` ends with the never-link tags of the identities that were loaded, each as namespace 0. An
 * APPLY also loads its skips, which a PEEK lacks. Their tags come last. */
static bool holds_same(const struct command *c, struct bytes predicted, struct bytes held)
{
    if (c->n_skips == 0 || held.len <= predicted.len)
        return bytes_equal(predicted, held);
    struct reader r = reader_of(held);
    bool same = bytes_equal(predicted, reader_take(&r, predicted.len));
    for (; same && r.ok && reader_left(&r) > 0; (void)reader_u64(&r))
        same = reader_u32(&r) == 0;
    return same && r.ok;
}

static bool is_same(const struct command *c, const struct reply *a, const struct reply *b)
{
    bool same = a->status == b->status && a->created == b->created &&
                (a->created || a->profile == b->profile) && a->epoch == b->epoch &&
                a->gate == b->gate && holds_same(c, a->held, b->held) &&
                a->n_refused == b->n_refused && a->n_missing == b->n_missing;

    for (size_t i = 0; same && i < a->n_missing; i++)
        same =
            a->missing[i].index == b->missing[i].index && a->missing[i].hint == b->missing[i].hint;
    return same;
}

void peeks_check(struct world *w, const struct command *c, const struct reply *predicted,
                 const struct reply *r)
{
    w->seen.opens += c->type == COMMAND_OPEN && r->status == REPLY_MISSING;
    w->seen.late_opens += c->type == COMMAND_OPEN && r->status == REPLY_ELSE;
    if (predicted->status != REPLY_MISSING || (c->import && r->status == REPLY_REFUSED &&
                                               !r->profile && r->error)) /* PEEK has no import */
        return;
    w->seen.predictions++;
    if (!is_same(c, predicted, r))
        world_fail(w, "APPLY answers otherwise than PEEK has predicted (34)");
}

WRAP(void, machine_read, struct machine *m, msec_t now, const struct command *c,
     struct arena *arena, struct reply *out)
{
    __real_machine_read(m, now, c, arena, out);
    if (c->type != COMMAND_PEEK || out->status != REPLY_MISSING)
        return;
    for (uint32_t s = 0; s < the_world.n_shards; s++) {
        if (the_world.shards[s].machine == m)
            return;
    }
    the_world.seen.peeked_people += !out->created;
    the_world.seen.proposals += out->created;
}

WRAP(void, peek_fence, struct machine *m, one_id p)
{
    one_id before = m->fence;

    if (the_world.mutation != MUTATION_NO_FENCE)
        __real_peek_fence(m, p);
    the_world.seen.fences += m->fence != before;
}
