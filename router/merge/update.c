/* An event by One-ID. Its UPDATE goes straight to that profile. A One-ID that was merged away names
 * its witness, which the event then follows as a read does (read.c).
 *
 * An event with a scope may name an identity instead. That is its witness, and a LOCATE at the
 * index finds the first profile. If nobody in the scope has it, its hashes are tried in turn.
 *
 * An adjustment may have a key beside its One-ID. The witness is then that identity, or one of its
 * hashes. If the person has none of them any more, the One-ID alone decides. */
#include "saga_internal.h"

static bool seeks_key(const struct ingest *g)
{
    return g->in.key && g->sought <= g->in.key->n_hashes;
}

static void seek(struct ingest *g, uint32_t sought)
{
    g->sought = sought;
    g->profile = g->in.profile;
    g->witness = g->in.profile ? (struct identity){0} : g->in.within->ids[sought];
    if (seeks_key(g))
        g->witness = sought == 0 ? g->in.key->id : g->in.key->hashes[sought - 1];
    g->hops = 0;
}

void update_rewind(struct ingest *g)
{
    seek(g, 0);
}

void update_fill(struct saga *s, struct command *c)
{
    const struct ingest *g = &s->u.ingest;

    c->type = COMMAND_UPDATE;
    c->content = g->in.namespaces;
    c->is_adjustment = g->in.is_adjustment;
    c->is_trial = g->in.is_trial;
    if (g->profile == 0)
        *c = (struct command){.type = COMMAND_LOCATE};
    else if (g->in.within)
        c->within = g->in.within->text;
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

static void on_nobody_within(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    if (g->sought + 1 < g->in.within->n_ids) {
        seek(g, g->sought + 1);
        g->next = NEXT_APPLY;
    } else {
        refuse(s, ERR_NOT_FOUND, "nobody in the key's scope has this identity or One-ID");
    }
}

static bool on_reply_within(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;

    switch ((int)r->status) {
    case REPLY_KNOWN:
    case REPLY_GOTO:
        if (r->reason == REFUSAL_FREED && !g->in.profile)
            on_nobody_within(s);
        else
            follow(s, r);
        return true;
    case REPLY_ABSENT: /* if the index led to a dropped profile, it begins again */
        if (r->is_outside || g->in.profile || g->profile == 0)
            on_nobody_within(s);
        return true;
    case REPLY_ERASING:
    case REPLY_ERASED:
        g->has_met_erased = true;
        on_nobody_within(s);
        return true;
    case REPLY_ELSE:
        return true;
    case REPLY_MERGING:
    case REPLY_STALE:
        return false;
    default:
        return !saga_confirms_scope(s, g->in.within->text, r);
    }
}

static bool misses_witness(const struct reply *r)
{
    return r->status == REPLY_ELSE || r->status == REPLY_ERASING || r->status == REPLY_ERASED ||
           (r->status == REPLY_ABSENT && !r->is_outside);
}

bool update_on_reply(struct saga *s, const struct reply *r)
{
    struct ingest *g = &s->u.ingest;

    if (seeks_key(g) && misses_witness(r)) {
        seek(g, g->sought + 1);
        g->next = NEXT_APPLY;
        return true;
    }
    if (g->in.within)
        return on_reply_within(s, r);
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
