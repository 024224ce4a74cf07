#include "scans.h"

#include <assert.h>

bool scans_is_page(const struct command *c)
{
    return c->type == COMMAND_UNDO_PREVIEW || c->type == COMMAND_INSPECT ||
           c->type == COMMAND_CONFIRM || c->type == COMMAND_REFUSED || c->type == COMMAND_RELINKS;
}

bool scans_defer(struct scans *p, struct mail *request, const struct batch_request *q)
{
    for (size_t i = 0; !scans_may_begin(p->turn) && i < q->n; i++) {
        if (scans_is_page(&q->commands[i])) {
            mails_push(&p->deferred, request);
            return true;
        }
    }
    return false;
}

struct mail *scans_next(struct scans *p)
{
    return scans_may_begin(p->turn) ? mails_pop(&p->deferred) : NULL;
}

static void forget_reply(struct scans *p)
{
    buf_free(&p->command);
    buf_free(&p->reply);
}

static bool is_copy(const struct scans *p, const struct command *c)
{
    struct buf encoded = {0};
    command_encode(c, &encoded);
    bool is_same = bytes_equal(buf_bytes(&encoded), buf_bytes(&p->command));
    buf_free(&encoded);
    return is_same;
}

uint64_t scans_answer(struct scans *p, struct state *state, const struct command *c, uint64_t least,
                      struct batch_request *q)
{
    struct turn *t = p->turn;
    struct reply reply = {0};
    assert(scans_is_page(c));
    if (p->reply.len > 0 && least <= p->applied && is_copy(p, c)) {
        buf_put(&q->answer, p->reply.data, p->reply.len);
        return 0;
    }
    uint64_t nanos = state_read(state, board_time_ms(t->board, t->now), c, &t->scratch, &reply);
    t->page_nanos += nanos;
    reply.nanos = 0; /* a router would take it for a query's time */
    batch_put_reply(q, &reply);
    if (nanos > SCANS_LONG_NANOS && reply.status == REPLY_OK) {
        forget_reply(p);
        command_encode(c, &p->command);
        reply_encode(&reply, &p->reply);
        p->applied = state->applied;
    }
    return nanos;
}

/* Later requests need the later state, and the reply may name a person who is erased by now. */
void scans_plan(struct scans *p, uint64_t applied)
{
    if (p->deferred.first)
        turn_due(p->turn, p->turn->now);
    else if (p->reply.len > 0 && applied != p->applied)
        forget_reply(p);
}

void scans_abandon(struct scans *p)
{
    for (struct mail *m; (m = mails_pop(&p->deferred));)
        turn_redirect(p->turn, m, 0);
}

void scans_close(struct scans *p)
{
    mails_free(&p->deferred);
    forget_reply(p);
}
