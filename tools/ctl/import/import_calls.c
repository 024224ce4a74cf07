#include "import_calls.h"

#include <stdio.h>

static enum oneid_code open_reader(struct import_calls *c, const struct session *s,
                                   struct complaint *complaint)
{
    static const struct mapping DEFAULTS;
    struct error err;
    struct oneid_result *r = oneid_wait(oneid_schema_get(s->client, 0));
    const struct oneid_schema *live = oneid_result_schema(r);
    enum oneid_code code = oneid_result_code(r);
    const char *why = oneid_result_text(r);
    if (live &&
        schema_version_open(live->version, bytes_of_str(live->text), &c->schema, &err) != ERR_OK) {
        code = ONEID_ERR_INTERNAL;
        why = err.msg;
    }
    (void)snprintf(complaint->reason, sizeof complaint->reason, "%.190s", why);
    oneid_result_free(r);
    if (!c->schema)
        return code;
    c->reader = sdk_reader_new(&(struct sdk_rules){
        .schema = schema_version_schema(c->schema),
        .mapping = s->config ? &s->config->mapping : &DEFAULTS,
        .is_strict = c->schema->config->is_strict,
    });
    return c->reader ? ONEID_OK : ONEID_ERR_NOMEM;
}

const struct oneid_event *import_calls_read(struct import_calls *c, const struct session *s,
                                            struct bytes line, struct complaint *complaint)
{
    if (!c->reader && c->failure == ONEID_OK)
        c->failure = open_reader(c, s, complaint);
    return c->reader ? segment_read(c->reader, &(struct sdk_batch){0}, line, complaint) : NULL;
}

void import_calls_close(struct import_calls *c)
{
    sdk_reader_free(c->reader);
    schema_version_drop(c->schema);
}
