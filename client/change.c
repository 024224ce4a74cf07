/* Unlink, free, erase and link (people.h). The preview finds the person. The change names that
 * One-ID and epoch, so it can be sent any number of times. The steps in brackets are for `to`:
 *
 *   [new owner's graph] ──> preview ──> change ──> [link]
 *            ^                            │
 *            └────────────────────────────┘ the person has merged, and no preview was shown */
#include "client.h"
#include "event.h"
#include "graph.h"
#include "receipt.h"

#include <base/hash.h>

enum { ATTEMPTS_MAX = 8 };

ASSERT_ENDS_WITH(struct oneid_change, to);

static const struct kind {
    enum aspect preview;
    enum request_type request;
    size_t least_ids, most_ids;
    const char *wrong_ids;
} KINDS[] = {
    [ONEID_UNLINK] = {ASPECT_UNLINK, REQUEST_UNLINK, 2, EVENT_IDENTITIES_MAX,
                      "an unlink takes 2 to 64 identities"},
    [ONEID_FREE] = {ASPECT_FREE, REQUEST_FREE, 1, 1, "a free takes one identity"},
    [ONEID_ERASE] = {ASPECT_ERASE, REQUEST_ERASE, 0, 1, "an erase takes one identity or a One-ID"},
};

enum goal { PREVIEW_ONLY, CHANGE_AS_SHOWN, CHANGE_UNSEEN };

/* The state of a call. */
struct change {
    const struct kind *kind;
    enum goal goal;
    struct named_identity *ids;
    size_t n_ids;
    one_id person; /* if there are no ids */
    bool forever, has_new_owner;
    struct named_identity link[2]; /* the new owner's identity, and the freed one */
    unsigned attempts;
};

static struct step first_preview_step(const struct change *ch);

/* --- links --- */

static struct step link_step(struct named_identity pair[2], bool force, step_cb then)
{
    return (struct step){.request = {.type = REQUEST_LINK, .ids = pair, .n_ids = 2, .force = force},
                         .type = &OUTCOME_RESULT,
                         .then = then};
}

static struct oneid_result *on_linked(struct oneid_call *call, struct oneid_result *r)
{
    (void)call;
    return result_explain(r, ONEID_ERR_NOT_FOUND, "no person has the first identity");
}

struct oneid_call *oneid_link(struct oneid_client *c, const struct oneid_identity *a,
                              const struct oneid_identity *b, bool force, uint32_t deadline_ms)
{
    struct input in = {0};
    struct named_identity pair[2] = {input_identity(&in, a), input_identity(&in, b)};
    struct step s = link_step(pair, force, on_linked);
    return client_start(c, &in, &s, deadline_ms);
}

struct oneid_call *oneid_link_hashes(struct oneid_client *c, const struct oneid_identity *id,
                                     uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_LINK_HASHES, .id = input_identity(&in, id)},
                     .type = &OUTCOME_RESULT};
    return client_start(c, &in, &s, deadline_ms);
}

static struct oneid_result *on_new_owner_linked(struct oneid_call *call, struct oneid_result *r)
{
    return result_explain(
        on_linked(call, r), ONEID_ERR_CONFLICT,
        "no old owner has the identity, but its link with the new owner was refused");
}

/* --- changes --- */

static struct oneid_result *on_changed(struct oneid_call *call, struct oneid_result *r)
{
    struct change *ch = call->state;
    if (r->code == ONEID_ERR_CONFLICT && ch->goal == CHANGE_UNSEEN &&
        ++ch->attempts < ATTEMPTS_MAX) {
        oneid_result_free(r);
        return call_continue(call, first_preview_step(ch));
    }
    if (r->code != ONEID_OK || !ch->has_new_owner)
        return r;
    oneid_result_free(r);
    return call_continue(call, link_step(ch->link, false, on_new_owner_linked));
}

static struct step change_step(const struct change *ch, const struct oneid_preview *p)
{
    bool erases = ch->kind->request == REQUEST_ERASE;
    struct request r = {.type = ch->kind->request,
                        .profile = p->one_id,
                        .epoch = p->epoch,
                        .fingerprint = ch->goal == CHANGE_AS_SHOWN ? p->fingerprint : 0,
                        .forever = ch->forever,
                        .ids = ch->ids,
                        .n_ids = erases ? 0 : ch->n_ids};
    return (struct step){.request = r, .type = erases ? &RECEIPT_RESULT : NULL, .then = on_changed};
}

/* --- previews --- */

/* Covers the kind and the person. Never 0. */
static uint64_t digest_of(const struct change *ch)
{
    uint64_t digest = hash_u64(ch->kind->request) ^ (ch->n_ids ? 0 : ch->person);
    for (size_t i = 0; i < ch->n_ids; i++)
        digest = hash64_seed(ch->ids[i].value, hash64_seed(ch->ids[i].ns, digest));
    return hash_u64(digest) | 1;
}

static struct oneid_result *on_preview(struct oneid_call *call, struct oneid_result *r)
{
    const struct change *ch = call->state;
    if (r->code == ONEID_OK && r->person.preview.one_id != 0)
        r->person.preview.change_digest = digest_of(ch);
    if (r->code != ONEID_OK || ch->goal == PREVIEW_ONLY)
        return r;
    if (ch->has_new_owner && r->person.preview.one_id == 0) /* only the link is left */
        return on_changed(call, r);
    if (ch->goal == CHANGE_AS_SHOWN) /* the shown preview had nothing to free */
        return result_fail(r, ONEID_ERR_CONFLICT,
                           "somebody has got the identity since the preview");
    struct step next = change_step(ch, &r->person.preview);
    oneid_result_free(r);
    return call_continue(call, next);
}

static struct step preview_step(const struct change *ch, step_cb then)
{
    struct request r = {.type = REQUEST_PROFILE, .aspect = ch->kind->preview};
    if (ch->n_ids > 0) {
        r.id = ch->ids[0];
        r.ids = ch->ids + 1;
        r.n_ids = ch->n_ids - 1;
    } else {
        r.profile = ch->person;
    }
    return (struct step){.request = r, .type = &PREVIEW_RESULT, .then = then};
}

/* Has an operator linked the identity that was asked for with this node? */
static bool is_bound_to(const struct oneid_graph *g, size_t node)
{
    for (size_t i = 0; i < g->n_edges; i++) {
        const struct oneid_edge *e = g->edges[i];
        if (e->by_operator &&
            ((e->a == node && e->b == g->asked) || (e->b == node && e->a == g->asked)))
            return true;
    }
    return false;
}

static struct oneid_result *on_old_owner(struct oneid_call *call, struct oneid_result *r)
{
    struct oneid_result *owner = call_take_kept(call);
    bool is_same = r->code == ONEID_OK && r->one_id == owner->one_id;
    if (r->code == ONEID_ERR_NOT_FOUND ||
        (is_same && is_bound_to(r->person.graph, owner->person.graph->asked))) {
        oneid_result_free(r);
        owner->parts |= PART_PREVIEW; /* all zero: nothing to free */
        return on_preview(call, owner);
    }
    oneid_result_free(owner);
    if (is_same)
        return result_fail(r, ONEID_ERR_CONFLICT,
                           "the new owner has the identity already; if old and new owner were "
                           "merged, unlink them");
    return on_preview(call, r);
}

static struct oneid_result *on_new_owner(struct oneid_call *call, struct oneid_result *r)
{
    if (r->code != ONEID_OK)
        return result_explain(r, ONEID_ERR_NOT_FOUND,
                              "nobody has the identity of the new owner; name no new owner, and "
                              "the next event takes the freed identity");
    call->kept = r;
    return call_continue(call, preview_step(call->state, on_old_owner));
}

static struct step first_preview_step(const struct change *ch)
{
    return ch->has_new_owner ? graph_step(ch->link[0], on_new_owner) : preview_step(ch, on_preview);
}

/* --- starting --- */

static const char *mistake_of(const struct oneid_change *c)
{
    if (c->kind < ONEID_UNLINK || c->kind > ONEID_ERASE)
        return "no known kind; set .kind";
    if ((c->to && c->kind != ONEID_FREE) || (c->forever && c->kind != ONEID_ERASE))
        return "a field of another kind is set";
    const struct kind *k = &KINDS[c->kind];
    return c->n_ids < k->least_ids || c->n_ids > k->most_ids ? k->wrong_ids : NULL;
}

/* NULL: the input has a mistake, or no memory. */
static struct change *copy_change(struct input *in, const struct oneid_change *given,
                                  enum goal goal)
{
    struct oneid_change c;
    input_sized(in, "change", given, SIZE_THROUGH(struct oneid_change, to), &c, sizeof c);
    const char *mistake = mistake_of(&c);
    if (mistake) {
        input_refuse(in, "change", mistake);
        return NULL;
    }
    struct change ch = {.kind = &KINDS[c.kind],
                        .goal = goal,
                        .ids = input_array(in, "ids", c.ids, c.n_ids, sizeof *ch.ids),
                        .n_ids = c.n_ids,
                        .person = c.one_id,
                        .forever = c.forever,
                        .has_new_owner = c.to != NULL};
    for (size_t i = 0; ch.ids && i < c.n_ids; i++)
        ch.ids[i] = input_identity(in, &c.ids[i]);
    if (c.to && ch.ids) {
        ch.link[0] = input_identity(in, c.to);
        ch.link[1] = ch.ids[0];
    }
    return in->mistake ? NULL : builder_copy(&in->memory, &ch, 1, sizeof ch);
}

static struct oneid_call *start(struct oneid_client *c, const struct oneid_change *change,
                                enum goal goal, const struct oneid_preview *shown,
                                uint32_t deadline_ms)
{
    struct input in = {.copies = true};
    struct change *ch = copy_change(&in, change, goal);
    if (ch && !in.memory.failed && shown && shown->change_digest &&
        shown->change_digest != digest_of(ch))
        input_refuse(
            &in, "shown",
            "the preview is of another change; pass the same kind and person to both calls");
    if (!ch || in.mistake)
        return client_refuse(&in);
    struct step s = shown && shown->one_id ? change_step(ch, shown) : first_preview_step(ch);
    return client_start_with(c, &in, &s, ch, deadline_ms);
}

struct oneid_call *oneid_preview_change(struct oneid_client *c, const struct oneid_change *change,
                                        uint32_t deadline_ms)
{
    return start(c, change, PREVIEW_ONLY, NULL, deadline_ms);
}

struct oneid_call *oneid_make_change(struct oneid_client *c, const struct oneid_change *change,
                                     const struct oneid_preview *shown, uint32_t deadline_ms)
{
    return start(c, change, shown ? CHANGE_AS_SHOWN : CHANGE_UNSEEN, shown, deadline_ms);
}
