/* An enrolment is an APPLY that the shard counts only for a new person. That APPLY would link a new
 * value to a person who is known by its hash. So LOCATEs ask the index first:
 *
 *     each hash ─ none is known ─> APPLY
 *               └ one is ─> the value ─ known ─> APPLY, which finishes an interrupted attempt
 *                                     └ unknown ─> a duplicate
 *
 * The value comes last, because a concurrent attempt binds it first. */
#include "saga_internal.h"

void enrol_send_probe(struct saga *s)
{
    const struct ingest *g = &s->u.ingest;
    struct command *c = saga_command(s, COMMAND_LOCATE, 0);

    c->ids = saga_alloc(s, sizeof *c->ids);
    c->ids[c->n_ids++] = g->in.ids[g->sought];
    saga_send(s, CALL_APPLY, 0, slot_of_identity(c->ids[0]), c);
}

static void answer_known(struct saga *s, one_id person)
{
    s->answer = (struct saga_answer){.code = ERR_OK, .duplicate = true, .profile = person};
    ingest_conclude(s, 0);
}

static void on_probe(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;
    bool is_known = r->status != REPLY_ABSENT;

    if (is_known)
        g->holder = r->profile;
    g->next = NEXT_APPLY;
    if (g->sought > 0)
        g->sought = is_known ? 0 : g->sought + 1;
    else if (is_known)
        g->sought = (uint32_t)g->in.n_ids;
    else
        answer_known(s, g->holder);
}

bool enrol_on_reply(struct saga *s, const struct reply *r)
{
    if (enrol_is_probing(&s->u.ingest))
        on_probe(s, r);
    else if (r->status == REPLY_DUP && r->other == 0)
        answer_known(s, r->profile); /* the cache must not learn hashes that were not linked */
    else
        return false;
    return true;
}
