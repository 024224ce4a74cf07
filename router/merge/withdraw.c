/* A refused event still withdraws consent. Its saga keeps the refusal, applies the event again with
 * nothing but its identities and its withdrawals, and then answers with the refusal.
 *
 * The saga also applies a no to a channel once more for each address of that channel whose link was
 * refused, with that address alone. It answers only afterwards. A duplicate lists the refused links
 * too, so the sender's retry completes what a crash has cut. */
#include "saga_internal.h"

#include <base/hash.h>
#include <proto/consent.h>

#include <assert.h>

static struct bytes withdrawals_of(struct saga *s, struct bytes facts)
{
    struct buf out = {0};

    consent_put_withdrawals(&out, facts);
    struct bytes kept = saga_copy(s, buf_bytes(&out));
    buf_free(&out);
    return kept;
}

bool withdraw_begin(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    if (g->in.refusal || g->sharing || g->in.is_adjustment || s->answer.code == ERR_ERASED)
        return false;
    struct bytes facts = withdrawals_of(s, g->in.facts);
    if (facts.len == 0)
        return false;
    g->in.refusal = memcpy(saga_alloc(s, sizeof s->answer), &s->answer, sizeof s->answer);
    s->answer = (struct saga_answer){0};
    g->in.facts = facts;
    g->in.behaviour = g->in.bookings = g->in.record = g->in.barred = g->in.gifts =
        bytes_of(NULL, 0);
    g->in.scope = consent_withdrawal_scope(g->in.scope);
    g->in.spares_erased = true; /* it lacks the id and the key by which a barrier would know it */
    g->in.is_opening = g->in.want_effect = false;
    if (g->spend.at > 0) /* another identity's holder has answered */
        g->profile = 0;
    g->next = NEXT_AGAIN;
    return true;
}

/* --- shared addresses --- */

/* Of `shared_ids`, those whose link was refused. An erased or freed address is no longer hers. */
static uint64_t refused_addresses(const struct saga_ingest *in, const struct saga_answer *a)
{
    uint64_t refused = 0;

    for (size_t k = 0; k < a->n_refused; k++) {
        if (a->refused[k].reason == REFUSAL_ERASED || a->refused[k].reason == REFUSAL_FREED)
            continue;
        for (size_t i = 0; i < in->n_ids; i++)
            refused |= (uint64_t)identity_equal(in->ids[i], a->refused[k].id) << i;
    }
    return refused & in->shared_ids;
}

bool withdraw_must_share(struct saga *s)
{
    struct ingest *g = &s->u.ingest;

    if (!g->sharing) {
        if (g->in.shared_ids == 0 ||
            (g->in.shared_ids = refused_addresses(&g->in, &s->answer)) == 0)
            return false;
        g->sharing = memcpy(saga_alloc(s, sizeof g->in), &g->in, sizeof g->in);
        g->sharing->refusal = memcpy(saga_alloc(s, sizeof s->answer), &s->answer, sizeof s->answer);
        return true;
    }
    g->has_met_erased |= s->answer.code == ERR_ERASED;
    if (s->answer.code != ERR_OK && s->answer.code != ERR_ERASED)
        return false;
    s->answer = *g->sharing->refusal;
    return g->sharing->shared_ids != 0;
}

/* Identity `at` of the event, and its hashes. */
static void name_address(struct saga *s, const struct saga_ingest *event, size_t at,
                         struct saga_ingest *out)
{
    struct identity *ids = saga_alloc(s, event->n_ids * sizeof *ids);
    uint8_t *origins = saga_alloc(s, event->n_ids);

    for (size_t i = at; i < event->n_ids; i++) {
        if (i != at && (!event->origins || event->origins[i] != at + 1))
            continue;
        origins[out->n_ids] = i != at;
        ids[out->n_ids++] = event->ids[i];
    }
    out->ids = ids;
    out->origins = out->n_ids > 1 ? origins : NULL;
    out->n_bridging = at < event->n_bridging ? out->n_ids : 0;
}

void withdraw_share(struct saga *s)
{
    struct ingest *g = &s->u.ingest;
    struct saga_ingest *event = g->sharing;
    struct detour *detours = g->detours;
    const bool has_met_erased = g->has_met_erased;

    assert(event && event->shared_ids != 0 && !s->answered);
    const size_t at = (size_t)__builtin_ctzll(event->shared_ids);
    /* Two cards may use one message_id, so the scope tells their repeats apart. */
    struct saga_ingest alone = {
        .message_id = event->message_id,
        .scope = hash64_seed(event->ids[at].value, hash64_seed(event->ids[0].value, event->scope)),
        .ts = event->ts,
        .day = event->day,
        .source = event->source,
        .facts = event->shared_noes[at],
        .schema = event->schema,
        .import = event->import,
        .is_backfill = event->is_backfill,
        .is_shared_no = event->marks_shared_noes,
        .spares_erased = true};
    event->shared_ids &= event->shared_ids - 1;
    name_address(s, event, at, &alone);
    s->answer = (struct saga_answer){0};
    ingest_start(s, &alone);
    g->sharing = event;
    g->detours = detours;
    g->has_met_erased = has_met_erased;
}
