/* The history of the schema (admin.h). */
#include "client.h"

#include <oneid/v1/schema.pb-c.h>
#include <proto/generated.h>

static enum error_code read_history(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct error err;
    struct builder *b = &out->memory;
    const Oneid__V1__SchemaHistory *history =
        generated_unpack(&oneid__v1__schema_history__descriptor, r->rows, scratch, &err);
    if (!history)
        return err.code;
    struct oneid_schema_version *to = builder_array(b, history->n_versions, sizeof *to);
    for (size_t i = 0; to && i < history->n_versions; i++) {
        const Oneid__V1__SchemaVersion *v = history->versions[i];
        to[i] = (struct oneid_schema_version){.version = v->number,
                                              .time_ms = v->time_ms,
                                              .author = builder_text(b, bytes_of_binary(v->author)),
                                              .source = builder_text(b, bytes_of_binary(v->source)),
                                              .text = builder_text(b, bytes_of_binary(v->text)),
                                              .step_event =
                                                  builder_text(b, bytes_of_binary(v->step_event))};
    }
    out->schema_history =
        (struct oneid_schema_history){POINTERS_TO(b, to, history->n_versions), history->n_versions};
    return ERR_OK;
}

struct oneid_call *oneid_schema_history(struct oneid_client *c, uint32_t deadline_ms)
{
    static const struct result_type HISTORY = {PART_SCHEMA_HISTORY, read_history};
    struct step s = {.request = {.type = REQUEST_SCHEMA_HISTORY}, .type = &HISTORY};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_schema_history *oneid_result_schema_history(const struct oneid_result *r)
{
    return result_has(r, PART_SCHEMA_HISTORY) ? &r->schema_history : NULL;
}
