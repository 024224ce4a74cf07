/* The list of what was refused or ignored (admin.h). */
#include "client.h"
#include "status.h"

#include <proto/ignored.h>

static enum error_code read_list(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    struct error err;
    const Oneid__V1__IgnoredList *list =
        generated_unpack(&oneid__v1__ignored_list__descriptor, r->rows, scratch, &err);
    if (!list)
        return err.code;
    size_t n = 0;
    for (size_t i = 0; i < list->n_rows; i++) {
        if (list->rows[i]->what.len > 0)
            list->rows[n++] = list->rows[i];
        else
            out->ignored.others += list->rows[i]->count;
    }
    out->ignored.rows = status_ignored_rows(&out->memory, list->rows, n);
    out->ignored.n_rows = n;
    return ERR_OK;
}

struct oneid_call *oneid_ignored_get(struct oneid_client *c, const char *source,
                                     uint32_t deadline_ms)
{
    static const struct result_type LIST = {PART_IGNORED, read_list};
    struct step s = {.request = {.type = REQUEST_IGNORED, .name = bytes_of_str(source)},
                     .type = &LIST};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_ignored_list *oneid_result_ignored(const struct oneid_result *r)
{
    return result_has(r, PART_IGNORED) ? &r->ignored : NULL;
}

struct oneid_call *oneid_ignored_clear(struct oneid_client *c, const char *source,
                                       uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_IGNORED_CLEAR, .name = bytes_of_str(source)}};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_ignored_add(struct oneid_client *c, struct oneid_str report,
                                     uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {
        .request = {.type = REQUEST_IGNORED_ADD, .change = input_str(&in, "report", report)}};
    return client_start(c, &in, &s, deadline_ms);
}
