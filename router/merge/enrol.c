/* An enrolment is an APPLY that the shard counts only for a new person. That APPLY would link a new
 * value to a person who is known by its hash. So LOCATEs ask the index first:
 *
 *     each hash ─ none is known ─> APPLY
 *               └ one is ─> the value ─ known ─> APPLY, which finishes an interrupted attempt
 *                                     └ unknown ─> APPLY without the value, which is a duplicate
 *
 * The value comes last, because a concurrent attempt binds it first. The shard needs the duplicate
 * if only an import has brought the hash: its undo applies the enrolment, and links the value. */
#include "saga_internal.h"

void enrol_send_probe(struct saga *s)
{
    const struct ingest *g = &s->u.ingest;
    struct command *c = saga_command(s, COMMAND_LOCATE, 0);

    c->ids = saga_alloc(s, sizeof *c->ids);
    c->ids[c->n_ids++] = g->in.ids[g->sought];
    saga_send(s, CALL_APPLY, 0, slot_of_identity(c->ids[0]), c);
}

void enrol_fill(struct saga *s, struct command *c)
{
    const struct ingest *g = &s->u.ingest;

    c->ids[0] = g->in.ids[g->hash];
    c->n_ids = 1;
    for (uint32_t i = g->hash + 1; i < g->in.n_ids; i++)
        c->ids[c->n_ids++] = g->in.ids[i];
    c->origins = bytes_of(NULL, 0);
    c->skips = saga_alloc(s, sizeof *c->skips);
    c->skips[0] = (struct skip){g->in.ids[0], REFUSAL_LIMIT};
    c->n_skips = 1;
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
    if (g->sought > 0) {
        g->hash = is_known ? g->sought : 0;
        g->sought = is_known ? 0 : g->sought + 1;
        return;
    }
    g->sought = (uint32_t)g->in.n_ids;
    if (is_known)
        g->hash = 0;
    else if (g->in.keeps_by_hash && g->holder)
        g->profile = g->holder;
    else
        answer_known(s, g->holder);
}

/* The hash has left its holder. */
static void probe_again(struct ingest *g)
{
    g->sought = 1;
    g->hash = 0;
    g->profile = 0;
}

bool enrol_on_reply(struct saga *s, const struct reply *r)
{
    if (enrol_is_probing(&s->u.ingest))
        on_probe(s, r);
    else if (r->status == REPLY_DUP && r->other == 0)
        answer_known(s, r->profile); /* the cache must not learn hashes that were not linked */
    else if (s->u.ingest.hash && r->status != REPLY_MERGING && r->status != REPLY_ERASING &&
             r->status != REPLY_STALE && r->status != REPLY_REFUSED &&
             !(r->status == REPLY_GOTO && r->profile != s->u.ingest.profile && r->profile))
        probe_again(&s->u.ingest);
    else
        return false;
    return true;
}
