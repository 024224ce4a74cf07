/* Finds the erases that an audit log has and the restored cluster lacks, because the restore did
 * not read that log. They are left to a person: an erase cannot be undone, and at the restored time
 * its One-ID may have belonged to two people who were unlinked later. */
#include "resume_internal.h"

#include <base/iso_time.h>
#include <cluster/slot.h>
#include <oneid/people.h>

#include <jansson.h>

/* Takes the call. Returns the exit status. */
static int find(struct oneid_call *call, enum oneid_code *out)
{
    struct oneid_result *answer = session_wait(call);
    *out = oneid_result_code(answer);
    bool is_absent = *out == ONEID_ERR_NOT_FOUND || *out == ONEID_ERR_ERASED;
    int rc = is_absent ? EXIT_OK : result_check(answer);
    oneid_result_free(answer);
    return rc;
}

/* `person` is a One-ID, perhaps followed by " forever". */
static int look_at(struct resuming *r, const char *person, const char *time)
{
    struct oneid_client *c = r->session.client;
    size_t len = strcspn(person, " ");
    struct resume_erase e = {.is_forever = strcmp(person + len, " forever") == 0};
    enum oneid_code code;
    if (!one_id_parse(bytes_of(person, len), &e.one_id) ||
        !iso_time_parse(bytes_of_str(time), &e.at_ms))
        return EXIT_OK;
    int rc = find(oneid_erased(c, NULL, e.one_id, 0), &code);
    if (code != ONEID_ERR_NOT_FOUND)
        return rc;
    rc = find(oneid_get(c, NULL, e.one_id, 0), &code);
    e.is_served = code == ONEID_OK;
    if (code == ONEID_OK || code == ONEID_ERR_NOT_FOUND)
        buf_put(&r->facts.erases, &e, sizeof e);
    return rc;
}

int resume_look_at_erases(struct resuming *r)
{
    json_t *all = r->audited.erases;
    int rc = EXIT_OK;
    for (void *at = json_object_iter(all); at && rc == EXIT_OK; at = json_object_iter_next(all, at))
        rc = look_at(r, json_object_iter_key(at),
                     json_string_value(json_object_get(json_object_iter_value(at), "time")));
    return rc;
}
