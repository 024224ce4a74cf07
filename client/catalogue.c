/* Saved segments and computed traits (segments.h), schema and rules (admin.h): one catalogue. */
#include "client.h"

static const struct oneid_segment *const *segments_of(struct builder *b, const struct response *r)
{
    struct oneid_segment *to = builder_array(b, r->n_segments, sizeof *to);
    for (size_t i = 0; to && i < r->n_segments; i++)
        to[i] = (struct oneid_segment){builder_str(b, r->segments[i].name),
                                       builder_str(b, r->segments[i].expr),
                                       r->segments[i].code == ERR_OK};
    return POINTERS_TO(b, to, r->n_segments);
}

static enum error_code read_catalogue(struct oneid_result *out, const struct response *r,
                                      struct arena *scratch)
{
    (void)scratch;
    struct builder *b = &out->memory;
    out->saved.catalogue = (struct oneid_catalogue){.version = r->catalogue,
                                                    .segments = segments_of(b, r),
                                                    .n_segments = r->n_segments,
                                                    .pending = builder_pending(b, r),
                                                    .n_pending = r->n_pending,
                                                    .has_steps = r->step_event.len > 0};
    return ERR_OK;
}

const struct result_type RESULT_CATALOGUE = {PART_CATALOGUE, read_catalogue};

struct oneid_call *oneid_segment_define(struct oneid_client *c, const char *name, const char *expr,
                                        uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_SEGMENT_DEFINE,
                                 .name = bytes_of_str(name),
                                 .expr = bytes_of_str(expr)},
                     .type = &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_segment_drop(struct oneid_client *c, const char *name,
                                      uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_SEGMENT_DROP, .name = bytes_of_str(name)},
                     .type = &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_segments(struct oneid_client *c, const char *name, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_SEGMENTS, .name = bytes_of_str(name)},
                     .type = &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_catalogue *oneid_result_catalogue(const struct oneid_result *r)
{
    return result_has(r, PART_CATALOGUE) ? &r->saved.catalogue : NULL;
}

struct oneid_call *oneid_trait_define(struct oneid_client *c, const char *name, const char *measure,
                                      uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_TRAIT_DEFINE,
                                 .name = bytes_of_str(name),
                                 .expr = bytes_of_str(measure)},
                     .type = &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_trait_drop(struct oneid_client *c, const char *name, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_TRAIT_DROP, .name = bytes_of_str(name)},
                     .type = &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}

static enum error_code read_computed(struct oneid_result *out, const struct response *r,
                                     struct arena *scratch)
{
    (void)scratch;
    struct builder *b = &out->memory;
    struct oneid_computed_trait *to = builder_array(b, r->n_segments, sizeof *to);
    for (size_t i = 0; to && i < r->n_segments; i++)
        to[i] = (struct oneid_computed_trait){builder_str(b, r->segments[i].name),
                                              builder_str(b, r->segments[i].expr),
                                              builder_text(b, r->segments[i].type)};
    out->computed = (struct oneid_computed_traits){r->catalogue, POINTERS_TO(b, to, r->n_segments),
                                                   r->n_segments};
    return ERR_OK;
}

static const struct result_type COMPUTED = {PART_COMPUTED, read_computed};

struct oneid_call *oneid_computed_traits(struct oneid_client *c, const char *name,
                                         uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_TRAITS, .name = bytes_of_str(name)},
                     .type = &COMPUTED};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_computed_traits *oneid_result_computed_traits(const struct oneid_result *r)
{
    return result_has(r, PART_COMPUTED) ? &r->computed : NULL;
}

static enum error_code read_schema(struct oneid_result *out, const struct response *r,
                                   struct arena *scratch)
{
    out->saved.schema = (struct oneid_schema){
        builder_text(&out->memory, r->schema), r->schema_number, r->rules,
        builder_text(&out->memory, r->step_event), builder_text(&out->memory, r->built_in_events)};
    return read_catalogue(out, r, scratch);
}

static const struct result_type SCHEMA = {PART_SCHEMA, read_schema};
static const struct result_type APPLIED = {PART_SCHEMA | PART_CATALOGUE, read_schema};

struct oneid_call *oneid_schema_get(struct oneid_client *c, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_SCHEMA}, .type = &SCHEMA};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_schema_apply(struct oneid_client *c, const char *text, uint32_t replaces,
                                      bool convert, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_SCHEMA_APPLY,
                                 .replaces = replaces,
                                 .convert = convert,
                                 .change = bytes_of_str(text)},
                     .type = &APPLIED};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_schema *oneid_result_schema(const struct oneid_result *r)
{
    return result_has(r, PART_SCHEMA) ? &r->saved.schema : NULL;
}

struct oneid_call *oneid_upgrade(struct oneid_client *c, uint32_t rules, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_UPGRADE, .rules = rules},
                     .type = &RESULT_CATALOGUE};
    return client_start(c, NULL, &s, deadline_ms);
}
