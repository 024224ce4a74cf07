/* The mends of the cross-check (admin.h). */
#include "client.h"

#include <oneid/v1/cross.pb-c.h>
#include <proto/generated.h>

static struct oneid_mended mended_of(struct builder *b, const Oneid__V1__CrossFinding *f)
{
    struct oneid_mended m = {.kind = builder_text(b, bytes_of_str(f->kind)),
                             .text = builder_text(b, bytes_of_str(f->text)),
                             .one_id = f->profile,
                             .other = f->other,
                             .is_mended = f->is_mended,
                             .is_lost = f->is_lost};
    if (f->value.len > 0)
        m.id = builder_identity(b, bytes_of_str(f->ns), bytes_of_binary(f->value));
    return m;
}

static enum error_code read_mends(struct oneid_result *out, const struct response *r,
                                  struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct error err;
    const Oneid__V1__CrossResult *from =
        generated_unpack(&oneid__v1__cross_result__descriptor, r->rows, scratch, &err);
    if (!from)
        return err.code;
    struct oneid_mended *to = builder_array(b, from->n_findings, sizeof *to);
    for (size_t i = 0; to && i < from->n_findings; i++)
        to[i] = mended_of(b, from->findings[i]);
    out->mends = (struct oneid_mends){.mends = POINTERS_TO(b, to, from->n_findings),
                                      .n_mends = from->n_findings,
                                      .left_out = builder_text(b, bytes_of_str(from->left_out))};
    return ERR_OK;
}

static const struct result_type MENDS = {PART_MENDS, read_mends};

struct oneid_call *oneid_mend(struct oneid_client *c, const char *cursor, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_MEND, .cursor = bytes_of_str(cursor)},
                     .type = &MENDS};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_mends *oneid_result_mends(const struct oneid_result *r)
{
    return result_has(r, PART_MENDS) ? &r->mends : NULL;
}
