#include "visit.h"

#include "intake.h"

static struct bytes token_of(const struct exchange *x, const struct batch_item *item)
{
    if (item->token.len > 0)
        return item->token;
    const char *header = exchange_header(x, "Oneid-Token");
    return bytes_of_str(header ? header : exchange_query(x, TOKEN_KEY));
}

void visit_admit(struct visit *v, struct batch_item *item)
{
    const struct public_rules rules = {intake_rules(v->x), exchange_source(v->x),
                                       exchange_limits(v->x), clock_wall_ms(),
                                       item->is_mini_program};
    if (!public_admit(&v->call, &rules, item->event, token_of(v->x, item))) {
        *item = (struct batch_item){.position = item->position, .reason = v->call.refusal};
        return;
    }
    for (size_t i = 0; i < v->call.n_notes; i++)
        exchange_list(v->x, v->call.notes[i]);
    item->event = &v->call.event;
    v->accepted++;
    v->ignored += v->call.event.n_ignored + v->call.n_notes;
    v->position = item->position;
    v->is_due = v->call.anonymous.ns != NULL;
}

/* The calls of a batch mostly share their anonymous id. The gateway asks in its own name: the
 * source never sees the answer. */
struct oneid_call *visit_ask(struct visit *v, uint32_t deadline_ms)
{
    const struct oneid_identity *id = &v->call.anonymous;
    if (v->holder && bytes_equal(buf_bytes(&v->asked), bytes_of(id->value.data, id->value.len)))
        return NULL;
    oneid_result_free(v->holder);
    v->holder = NULL;
    v->has_linked = false;
    buf_reset(&v->asked);
    buf_put(&v->asked, id->value.data, id->value.len);
    return oneid_get(exchange_gateway(v->x)->client, id, 0, deadline_ms);
}

bool visit_learn(struct visit *v, const struct oneid_result *r)
{
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_OK || code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_INVALID)
        v->holder = oneid_result_copy(r);
    return v->holder != NULL;
}

struct batch_item visit_settle(struct visit *v)
{
    size_t n_signed = v->call.event.n_ids;
    const char *note =
        public_settle(&v->call, intake_rules(v->x).schema, oneid_result_profile(v->holder));
    if (note)
        exchange_list(v->x, note);
    v->has_linked = n_signed > 0 && v->call.event.n_ids > n_signed;
    if (v->has_linked) {
        oneid_result_free(v->holder);
        v->holder = NULL;
    }
    v->is_due = false;
    return (struct batch_item){.position = v->position, .event = &v->call.event};
}

void visit_end(struct visit *v, struct batch_outcome *o)
{
    o->accepted = v->accepted;
    o->duplicates = 0;
    o->refused = v->refused;
    o->ignored = v->ignored;
    public_close(&v->call);
    buf_free(&v->asked);
    oneid_result_free(v->holder);
}
