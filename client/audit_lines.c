/* Recent lines of a router's audit log (admin.h). */
#include "client.h"

static enum error_code read_lines(struct oneid_result *out, const struct response *r,
                                  struct arena *scratch)
{
    (void)scratch;
    out->audit_lines = (struct oneid_audit_lines){builder_str(&out->memory, r->rows), r->count};
    return ERR_OK;
}

struct oneid_call *oneid_audit_lines(struct oneid_client *c, uint64_t end, uint32_t deadline_ms)
{
    static const struct result_type LINES = {PART_AUDIT_LINES, read_lines};
    struct step s = {.request = {.type = REQUEST_AUDIT_LINES, .fingerprint = end}, .type = &LINES};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_audit_lines *oneid_result_audit_lines(const struct oneid_result *r)
{
    return result_has(r, PART_AUDIT_LINES) ? &r->audit_lines : NULL;
}
