/* Unlink, free, erase and link. A change is two requests: the preview finds the person, and the
 * change names that One-ID and epoch, so it can be sent any number of times. */
#include "builder.h"
#include "parts.h"

#include <oneid/people.h>

enum { ATTEMPTS_MAX = 8 }; /* where the person merges between the two requests */

static struct oneid_result *misuse(struct oneid_client *c, const char *text)
{
    return blocking_wait(c, client_refuse(c, ONEID_ERR_USAGE, text), NULL);
}

/* The first identity of a PROFILE is its question. */
static struct oneid_result *run(struct oneid_client *c, struct request r,
                                const struct oneid_identity *ids, size_t n)
{
    struct named_identity named[EVENT_IDENTITIES_MAX];
    if (n > EVENT_IDENTITIES_MAX)
        return misuse(c, "more than 64 identities");
    for (size_t i = 0; i < n; i++) {
        if (!ids || !ids[i].ns || (!ids[i].value.data && ids[i].value.len))
            return misuse(c, "an identity is NULL");
        named[i] = (struct named_identity){bytes_of_str(ids[i].ns),
                                           bytes_of(ids[i].value.data, ids[i].value.len)};
    }
    r.ids = named;
    r.n_ids = n;
    if (r.type == REQUEST_PROFILE && n > 0) {
        r.id = *r.ids++;
        r.n_ids--;
    }
    return blocking_run(c, &r);
}

static bool has_aspect(const struct oneid_result *r, enum aspect aspect)
{
    if (aspect == ASPECT_STATEMENT) /* it may have no accounts */
        return true;
    if (aspect == ASPECT_RECEIPT)
        return r->receipt != NULL;
    return aspect == ASPECT_GRAPH ? r->graph != NULL : r->preview != NULL;
}

struct oneid_result *people_ask(struct oneid_client *c, enum aspect aspect,
                                const struct oneid_identity *ids, size_t n, one_id profile)
{
    struct request q = {.type = REQUEST_PROFILE, .aspect = aspect, .profile = n ? 0 : profile};
    struct oneid_result *r = run(c, q, ids, n);
    if (result_is_ok(r) && !has_aspect(r, aspect))
        return result_fail(r, ONEID_ERR_INTERNAL, "the router has answered another question");
    return r;
}

struct oneid_result *oneid_link(struct oneid_client *c, const struct oneid_identity *a,
                                const struct oneid_identity *b, bool force)
{
    struct request q = {.type = REQUEST_LINK, .force = force, .fingerprint = rng_u64(&c->rng)};
    if (!a || !b)
        return misuse(c, "an identity is NULL");
    const struct oneid_identity pair[2] = {*a, *b};
    return result_if_not_found(run(c, q, pair, 2), "nobody has the first identity");
}

/* --- previews --- */

static bool is_sound(const struct oneid_change *change)
{
    return change && change->kind >= ONEID_UNLINK && change->kind <= ONEID_ERASE &&
           (!change->to || change->kind == ONEID_FREE) &&
           (!change->forever || change->kind == ONEID_ERASE);
}

/* Has an operator linked the identity that was asked for with this node? */
static bool is_bound_to(const struct oneid_graph *g, size_t node)
{
    for (const struct oneid_edge *e = g->edges; e && e < g->edges + g->n_edges; e++) {
        if (e->by_operator &&
            ((e->a == node && e->b == g->asked) || (e->b == node && e->a == g->asked)))
            return true;
    }
    return false;
}

static struct oneid_result *preview_rebind(struct oneid_client *c,
                                           const struct oneid_change *change)
{
    struct oneid_result *owner = oneid_graph_of(c, change->to, 0);
    if (!result_is_ok(owner))
        return result_if_not_found(owner, "nobody has the identity of the new owner; name no new "
                                          "owner, and the next event takes the freed identity");
    struct oneid_result *r = people_ask(c, ASPECT_FREE, change->ids, change->n_ids, 0);
    bool is_same = result_is_ok(r) && r->one_id == owner->one_id;
    if (r && (r->code == ONEID_ERR_NOT_FOUND ||
              (is_same && is_bound_to(r->graph, owner->graph->asked)))) {
        static const struct oneid_preview NOTHING_TO_FREE = {0};
        owner->preview = &NOTHING_TO_FREE;
        oneid_result_free(r);
        return owner;
    }
    oneid_result_free(owner);
    if (is_same)
        return result_fail(r, ONEID_ERR_CONFLICT,
                           "the new owner has the identity already; if old and new owner were "
                           "merged, unlink them");
    return r;
}

struct oneid_result *oneid_preview_change(struct oneid_client *c, const struct oneid_change *change)
{
    static const enum aspect ASPECTS[] = {
        [ONEID_UNLINK] = ASPECT_UNLINK, [ONEID_FREE] = ASPECT_FREE, [ONEID_ERASE] = ASPECT_ERASE};
    if (!is_sound(change))
        return misuse(c, "a change of no known kind, or with a field of another kind");
    if (change->to)
        return preview_rebind(c, change);
    return people_ask(c, ASPECTS[change->kind], change->ids, change->n_ids, change->one_id);
}

/* --- changes --- */

static struct oneid_result *change_as(struct oneid_client *c, const struct oneid_change *change,
                                      const struct oneid_preview *p, uint64_t fingerprint)
{
    static const enum request_type TYPES[] = {[ONEID_UNLINK] = REQUEST_UNLINK,
                                              [ONEID_FREE] = REQUEST_FREE,
                                              [ONEID_ERASE] = REQUEST_ERASE};
    struct request q = {.type = TYPES[change->kind],
                        .profile = p->one_id,
                        .epoch = p->epoch,
                        .fingerprint = fingerprint,
                        .forever = change->forever};
    return run(c, q, change->ids, change->kind == ONEID_ERASE ? 0 : change->n_ids);
}

static struct oneid_result *change_unseen(struct oneid_client *c, const struct oneid_change *change,
                                          bool may_change)
{
    for (int attempt = 1;; attempt++) {
        struct oneid_result *seen = oneid_preview_change(c, change);
        if (!result_is_ok(seen) || seen->preview->one_id == 0)
            return seen;
        if (!may_change)
            return result_fail(seen, ONEID_ERR_CONFLICT,
                               "somebody has got the identity since the preview");
        struct oneid_result *r = change_as(c, change, seen->preview, 0);
        oneid_result_free(seen);
        if (!r || r->code != ONEID_ERR_CONFLICT || attempt == ATTEMPTS_MAX)
            return r;
        oneid_result_free(r);
    }
}

struct oneid_result *oneid_make_change(struct oneid_client *c, const struct oneid_change *change,
                                       const struct oneid_preview *shown)
{
    if (!is_sound(change))
        return oneid_preview_change(c, change);
    struct oneid_result *r = shown && shown->one_id
                                 ? change_as(c, change, shown, shown->fingerprint)
                                 : change_unseen(c, change, !shown);
    if (!result_is_ok(r) || !change->to)
        return r;
    oneid_result_free(r);
    r = oneid_link(c, change->to, change->ids, false);
    if (r && r->code == ONEID_ERR_CONFLICT)
        r->text = "no old owner has the identity, but its link with the new owner was refused";
    return r;
}

/* --- receipts --- */

static bool is_clean(const struct oneid_node *n, const struct oneid_receipt *receipt)
{
    for (size_t i = 0; i < n->n_replicas; i++) {
        const struct oneid_replica *r = &n->replicas[i];
        if (r->shard >= receipt->n_marks || r->scrubbed < receipt->marks[r->shard])
            return false;
    }
    return n->answers && !n->has_remains && receipt->n_marks > 0;
}

static struct oneid_result *add_nodes(struct oneid_result *r, const struct oneid_result *status)
{
    struct builder b = builder_of_result(r);
    struct oneid_receipt *receipt = builder_array(&b, 1, sizeof *receipt);
    struct oneid_receipt_node *nodes = builder_array(&b, status->n_nodes, sizeof *nodes);
    if (b.failed)
        return result_fail(r, ONEID_ERR_NOMEM, "");
    *receipt = *r->receipt;
    for (size_t i = 0; i < status->n_nodes; i++) {
        const struct oneid_node *n = &status->nodes[i];
        nodes[i] = (struct oneid_receipt_node){n->node, n->answers, is_clean(n, receipt)};
    }
    receipt->nodes = nodes;
    receipt->n_nodes = status->n_nodes;
    r->receipt = receipt;
    return r;
}

struct oneid_result *oneid_erased(struct oneid_client *c, const struct oneid_identity *id,
                                  uint64_t profile)
{
    struct oneid_result *r = people_ask(c, ASPECT_RECEIPT, id, id != NULL, profile);
    if (!result_is_ok(r))
        return result_if_not_found(
            r, id ? "no such person was erased, or the identity is in use again: ask by One-ID"
                  : "no such person was erased");
    struct oneid_result *status = oneid_status(c);
    if (!result_is_ok(status)) {
        oneid_result_free(r);
        return status;
    }
    r = add_nodes(r, status);
    oneid_result_free(status);
    return r;
}
