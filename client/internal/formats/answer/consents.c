#include <formats/consents.h>

void consents_emit_states(struct emit *e, const struct oneid_consent_state *const *states, size_t n)
{
    emit_object(e, "consents");
    for (size_t i = 0; i < n; i++) {
        if (states[i]->is_given || states[i]->is_withdrawn)
            emit_bool(e, states[i]->name, states[i]->is_given);
        else
            emit_null(e, states[i]->name);
    }
    emit_end(e);
}

static void emit_statement(struct emit *e, const struct oneid_consent_statement *s)
{
    emit_object(e, NULL);
    emit_string(e, "name", s->name);
    emit_bool(e, "given", s->is_given);
    if (s->at_ms)
        emit_integer(e, "at", s->at_ms);
    else
        emit_null(e, "at");
    emit_integer(e, "received", s->received_ms);
    emit_integer(e, "last_received", s->last_received_ms);
    emit_text(e, "source", bytes_of_str_of(s->source));
    if (s->id.ns)
        emit_identity(e, "identity", &s->id);
    else
        emit_null(e, "identity");
    emit_text(e, "proof", bytes_of_str_of(s->proof));
    emit_end(e);
}

void consents_emit(struct emit *e, uint64_t person, const struct oneid_consents *c)
{
    emit_object(e, NULL);
    emit_one_id(e, "one_id", person);
    consents_emit_states(e, c->states, c->n_states);
    emit_array(e, "statements");
    for (size_t i = 0; i < c->n_statements; i++)
        emit_statement(e, c->statements[i]);
    emit_end(e);
    emit_end(e);
}
