/* A person's consents and statements (consent.h). */
#include "client.h"

#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

static struct oneid_consent_statement statement_of(struct builder *b,
                                                   const Oneid__V1__ConsentStatement *from)
{
    struct oneid_consent_statement to = {
        .name = builder_text(b, bytes_of_binary(from->name)),
        .is_given = from->is_given,
        .at_ms = from->is_dated ? from->at : 0,
        .received_ms = from->received,
        .last_received_ms = from->last_received ? from->last_received : from->received,
        .source = builder_str(b, bytes_of_binary(from->source)),
        .proof = builder_str(b, bytes_of_binary(from->proof)),
        .id = builder_identity(b, bytes_of_binary(from->ns), bytes_of_binary(from->value))};
    if (from->value.len == 0)
        to.id.ns = NULL;
    return to;
}

static enum error_code read_consents(struct oneid_result *out, const struct response *r,
                                     struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct error err;
    if (r->view.len > 0 && r->aspect != ASPECT_CONSENT)
        return ERR_MALFORMED;
    const Oneid__V1__Consents *from =
        generated_unpack(&oneid__v1__consents__descriptor, r->view, scratch, &err);
    if (!from)
        return err.code;
    struct oneid_consent_state *states = builder_array(b, from->n_states, sizeof *states);
    struct oneid_consent_statement *said = builder_array(b, from->n_statements, sizeof *said);
    for (size_t i = 0; states && i < from->n_states; i++) {
        const Oneid__V1__ConsentState *s = from->states[i];
        states[i] = (struct oneid_consent_state){builder_text(b, bytes_of_binary(s->name)),
                                                 s->is_given, s->is_withdrawn};
    }
    for (size_t i = 0; said && i < from->n_statements; i++)
        said[i] = statement_of(b, from->statements[i]);
    out->consents = (struct oneid_consents){.states = POINTERS_TO(b, states, from->n_states),
                                            .n_states = from->n_states,
                                            .statements = POINTERS_TO(b, said, from->n_statements),
                                            .n_statements = from->n_statements};
    return ERR_OK;
}

static const struct result_type CONSENTS = {PART_CONSENTS, read_consents};

struct oneid_call *oneid_get_consents(struct oneid_client *c, const struct oneid_identity *id,
                                      uint64_t person, uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = input_person(&in, ASPECT_CONSENT, id, person),
                     .type = &CONSENTS,
                     .needs_leader = true};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_consents *oneid_result_consents(const struct oneid_result *r)
{
    return result_has(r, PART_CONSENTS) ? &r->consents : NULL;
}
