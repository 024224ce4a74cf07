/* An event by One-ID. Its UPDATE goes straight to that profile. A One-ID that was merged away names
 * its witness, which the event then follows as a read does (read.c). */
#include "saga_internal.h"

void update_rewind(struct ingest *g)
{
    g->profile = g->in.profile;
    g->witness = (struct identity){0};
    g->hops = 0;
}

void update_fill(struct saga *s, struct command *c)
{
    const struct ingest *g = &s->u.ingest;

    c->type = COMMAND_UPDATE;
    c->content = g->in.namespaces;
    c->ids = saga_alloc(s, sizeof *c->ids);
    c->ids[0] = g->witness;
    c->n_ids = g->witness.value.len > 0;
}

static void refuse(struct saga *s, enum error_code code, const char *text)
{
    s->answer = (struct saga_answer){.code = code, .text = bytes_of_str(text)};
    ingest_conclude(s, 0);
}

/* The data of a freed witness has stayed with the profile that freed it. */
static void follow(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;
    one_id to = r->reason == REFUSAL_FREED ? r->other : r->profile;

    if (to == 0 || hop_exceeds_limit(&g->hops, g->profile, to))
        return;
    if (r->reason == REFUSAL_FREED)
        g->witness = (struct identity){0};
    else if (g->witness.value.len == 0 && r->n_holders > 0)
        g->witness = saga_copy_identity(s, r->holders[0].id);
    g->profile = to;
    g->next = NEXT_APPLY;
}

bool update_on_reply(struct saga *s, const struct reply *r)
{
    if (r->status == REPLY_GOTO)
        follow(s, r);
    else if (r->status == REPLY_ABSENT)
        refuse(s, ERR_NOT_FOUND, "one_id: nobody has this One-ID");
    else if (r->status == REPLY_ERASING || r->status == REPLY_ERASED)
        refuse(s, ERR_ERASED, "one_id: the person was erased");
    else
        return r->status == REPLY_ELSE; /* it begins again */
    return true;
}
