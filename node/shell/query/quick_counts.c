#include "quick_counts.h"

#include "query.h"
#include "range.h"

#include <segment/row_names.h>
#include <segment_index/quick.h>

/* Work is in the unit of index_count_quickly. Sparse sets cost more than it says, so the clock
 * bounds a turn too. */
enum { TURN_WORK = 1024, TURN_MS = 2, MESSAGE_WORK = 8, BYTES_A_WORK = 16, BODY_BYTES_MAX = 1024 };

/* Of a turn. */
struct quick_budget {
    size_t work;
    msec_t until_ms; /* monotonic */
};

static bool count(struct query_run *r, struct quick_budget *budget, struct reply *out)
{
    const struct command *c = r->command;
    struct expr *e = NULL;
    struct index_count found;
    if (!range_is_known(r->state, c) || query_is_other_version(r, out))
        return false;
    query_begin(r, out);
    if (expr_parse_in(c->expr, &r->scope, r->arena, &e, &r->err) != ERR_OK ||
        (r->schema->has_copied_tables && row_names_matter(e)))
        return false;
    r->query.expr = e;
    if (r->query.deadline_mono_ms == 0 || r->query.deadline_mono_ms > budget->until_ms)
        r->query.deadline_mono_ms = budget->until_ms;
    if (!index_count_quickly(r->state->index, &r->query, &budget->work, &found))
        return false;
    out->counts[0].members = found.members;
    out->population = found.population;
    return range_is_known(r->state, c);
}

/* Most terms that are no sets have one. Such a query would only be parsed twice. */
static bool has_comparison(struct bytes text)
{
    return text.len > 0 && (memchr(text.data, '<', text.len) || memchr(text.data, '>', text.len));
}

/* NULL: a query thread must answer. */
static struct mail *answer(struct process *p, const struct mail *m, struct arena *arena,
                           struct quick_budget *budget)
{
    struct query_run r = {.received_ms = m->received_ms, .arena = arena};
    struct command *c;
    size_t n;
    if (command_decode(m->envelope.body, 1, arena, &c, &n, &r.err) != ERR_OK || n != 1 ||
        c->type != COMMAND_COUNT || c->explain || c->within.len > 0 || c->tables ||
        has_comparison(c->expr))
        return NULL;
    r.state = process_hold_state(p, m->envelope.shard, &r.err);
    if (!r.state)
        return NULL;
    struct count_row row = {0};
    struct reply reply = {.counts = &row, .n_counts = 1};
    usec_t began_us = clock_mono_us();
    r.command = c;
    r.catalogue = state_catalogue(r.state);
    r.schema = catalogue_schema(r.catalogue);
    bool ok = count(&r, budget, &reply);
    catalogue_drop(r.catalogue);
    state_slot_release(&p->states[m->envelope.shard]);
    if (!ok)
        return NULL;
    struct buf message = {0};
    (void)envelope_begin(&message);
    reply.nanos = process_note_query(p, m->envelope.shard, ERR_OK, began_us);
    reply_encode(&reply, &message);
    return process_make_reply(p, m, &message, 1);
}

/* A batch of several queries is worth a thread. */
static bool admit(const struct mail *m, struct quick_budget *budget)
{
    const struct envelope *e = &m->envelope;
    size_t work = MESSAGE_WORK + e->body.len / BYTES_A_WORK;
    if (m->kind != MAIL_QUERY || e->items != 1 || e->flags & ENVELOPE_PENALISED ||
        e->body.len > BODY_BYTES_MAX || work > budget->work || clock_mono_ms() >= budget->until_ms)
        return false;
    budget->work -= work;
    return true;
}

void quick_counts_answer(struct process *p, struct effects *effects)
{
    struct mails rest = {0};
    struct arena arena;
    if (!effects->work.first)
        return;
    struct quick_budget budget = {TURN_WORK, clock_mono_ms() + TURN_MS};
    arena_init(&arena, 0);
    for (struct mail *m; (m = mails_pop(&effects->work));) {
        struct mail *reply = admit(m, &budget) ? answer(p, m, &arena, &budget) : NULL;
        if (reply) {
            mails_push(&effects->network, reply);
            mail_free(m);
        } else {
            mails_push(&rest, m);
        }
        arena_reset(&arena);
    }
    arena_close(&arena);
    effects->work = rest;
}
