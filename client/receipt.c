#include "receipt.h"

#include <base/coded.h>

#include "client.h"
#include "status.h"

#include <proto/graph.h>

static enum error_code read_receipt(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct error err;
    if (r->aspect != ASPECT_RECEIPT || r->view.len == 0)
        return ERR_MALFORMED;
    const Oneid__V1__Receipt *from = receipt_decode(r->view, scratch, &err);
    if (!from)
        return err.code;
    struct oneid_receipt to = {.at_ms = from->at,
                               .by = builder_str(b, bytes_of_binary(from->by)),
                               .forever = from->forever,
                               .identities = from->identities,
                               .messages = from->messages,
                               .marks =
                                   builder_copy(b, from->marks, from->n_marks, sizeof *from->marks),
                               .n_marks = from->n_marks};
    out->receipt = builder_copy(b, &to, 1, sizeof to);
    return ERR_OK;
}

const struct result_type RECEIPT_RESULT = {PART_RECEIPT, read_receipt};

/* A shard without a mark has split off since the erase. A node has remains from then until its
 * scrub after the pruning, and that scrub covers the erase. */
static bool is_clean(const struct oneid_node *n, const struct oneid_receipt *receipt)
{
    for (size_t i = 0; i < n->n_replicas; i++) {
        const struct oneid_replica *r = n->replicas[i];
        if (r->shard < receipt->n_marks && r->scrubbed < receipt->marks[r->shard])
            return false;
    }
    return n->answers && !n->has_remains && receipt->n_marks > 0;
}

static void add_nodes(struct builder *b, struct oneid_receipt *receipt,
                      const struct oneid_reports *reports)
{
    struct oneid_receipt_node *nodes = builder_array(b, reports->n_nodes, sizeof *nodes);
    for (size_t i = 0; nodes && i < reports->n_nodes; i++) {
        const struct oneid_node *n = reports->nodes[i];
        nodes[i] = (struct oneid_receipt_node){n->node, n->answers, is_clean(n, receipt)};
    }
    receipt->nodes = POINTERS_TO(b, nodes, reports->n_nodes);
    receipt->n_nodes = reports->n_nodes;
}

static struct oneid_result *on_reports(struct oneid_call *call, struct oneid_result *r)
{
    if (r->code != ONEID_OK)
        return r;
    add_nodes(&call->kept->memory, call->kept->receipt, &r->reports);
    oneid_result_free(r);
    return result_finish(call_take_kept(call));
}

static struct oneid_result *on_receipt(struct oneid_call *call, struct oneid_result *r)
{
    struct step next = {
        .request = {.type = REQUEST_STATUS}, .type = &REPORTS_RESULT, .then = on_reports};
    if (r->code != ONEID_OK)
        return result_explain(r, ONEID_ERR_NOT_FOUND,
                              CODED(erasure_not_found, "no such person was erased"));
    call->kept = r;
    return call_continue(call, next);
}

static struct oneid_result *on_receipt_by_identity(struct oneid_call *call, struct oneid_result *r)
{
    if (r->code == ONEID_OK)
        return on_receipt(call, r);
    return result_explain(
        r, ONEID_ERR_NOT_FOUND,
        CODED(erasure_not_found_by_identity,
              "no such person was erased, or the identity is in use again: ask by One-ID"));
}

struct oneid_call *oneid_erased(struct oneid_client *c, const struct oneid_identity *id,
                                uint64_t person, uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = input_person(&in, ASPECT_RECEIPT, id, person),
                     .type = &RECEIPT_RESULT,
                     .then = id ? on_receipt_by_identity : on_receipt};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_receipt *oneid_result_receipt(const struct oneid_result *r)
{
    return result_has(r, PART_RECEIPT) ? r->receipt : NULL;
}
