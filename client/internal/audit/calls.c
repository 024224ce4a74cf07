#include <audit/calls.h>

#include "client.h"
#include "event.h"
#include "query.h"

#include <proto/audit_job.h>

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

enum { FAILED_END_MS = 2000 }; /* the job may have failed because no router answers */

static uint64_t new_id(void)
{
    uint64_t id = 0;
    while (id == 0)
        randombytes_buf(&id, sizeof id);
    return id;
}

struct audited_job audited_job_of_export(const char *const *ids, size_t n_ids)
{
    return (struct audited_job){.id = new_id(), .ids = ids, .n_ids = n_ids};
}

struct audited_job audited_job_of_update(const struct oneid_event *event)
{
    return (struct audited_job){.id = new_id(), .event = event};
}

static struct bytes pack(struct input *in, const ProtobufCMessage *m)
{
    uint8_t *data = builder_array(&in->memory, protobuf_c_message_get_packed_size(m), 1);
    return bytes_of(data, data ? protobuf_c_message_pack(m, data) : 0);
}

static Oneid__V1__AuditChange change_of(struct input *in, const struct oneid_value *v,
                                        bool is_counter)
{
    char digits[24];
    Oneid__V1__AuditChange c = {GENERATED(audit_change),
                                .trait = binary_of_bytes(bytes_of_str(v->name)),
                                .is_unset = v->type == ONEID_NULL};
    if (is_counter) {
        c.added = v->type == ONEID_REAL ? v->real : (double)v->integer;
    } else if (v->type == ONEID_TEXT && v->text.len <= AUDIT_JOB_VALUE) {
        c.value = binary_of_bytes(bytes_of(v->text.data, v->text.len));
    } else if (v->type == ONEID_INTEGER) {
        (void)snprintf(digits, sizeof digits, "%" PRId64, v->integer);
        c.value = binary_of_bytes(bytes_of_str(builder_text(&in->memory, bytes_of_str(digits))));
    }
    return c;
}

/* `m` has the fields that only this request has. */
static struct bytes pack_job(struct input *in, const struct audited_job *job, Oneid__V1__AuditJob m)
{
    static const struct oneid_event NO_CHANGES;
    const struct oneid_event *e = job->event ? job->event : &NO_CHANGES;
    ProtobufCBinaryData ids[AUDIT_JOB_NAMES];
    Oneid__V1__AuditChange changes[AUDIT_JOB_NAMES], *pointers[AUDIT_JOB_NAMES];
    m.id = job->id;
    m.is_update = job->event != NULL;
    m.is_report = job->is_report;
    m.ids = ids;
    m.n_ids = job->n_ids;
    m.changes = pointers;
    m.n_changes = e->n_traits + e->n_counters;
    m.tags_added = (uint32_t)e->n_tags_add;
    m.tags_removed = (uint32_t)e->n_tags_remove;
    assert(m.id && m.n_ids <= AUDIT_JOB_NAMES && m.n_changes <= AUDIT_JOB_NAMES);
    for (size_t i = 0; i < m.n_ids; i++)
        ids[i] = binary_of_bytes(bytes_of_str(job->ids[i]));
    for (size_t i = 0; i < m.n_changes; i++) {
        changes[i] = i < e->n_traits ? change_of(in, &e->traits[i], false)
                                     : change_of(in, &e->counters[i - e->n_traits], true);
        pointers[i] = &changes[i];
    }
    return pack(in, &m.base);
}

static struct request page_of(struct input *in, const struct audited_job *job, const char *expr,
                              const char *cursor, uint32_t limit)
{
    return (struct request){.type = job->event ? REQUEST_LIST : REQUEST_EXPORT,
                            .expr = bytes_of_str(expr),
                            .cursor = bytes_of_str(cursor),
                            .limit = limit,
                            .change =
                                pack_job(in, job, (Oneid__V1__AuditJob){GENERATED(audit_job)})};
}

struct oneid_call *audited_export(struct oneid_client *c, const struct audited_job *job,
                                  const char *expr, const char *const *fields, size_t n_fields,
                                  const char *cursor, uint32_t limit)
{
    struct input in = {0};
    struct step s = {.request = page_of(&in, job, expr, cursor, limit), .type = &ROWS_RESULT};
    s.request.fields = input_texts(&in, "fields", fields, n_fields);
    s.request.n_fields = n_fields;
    return client_start(c, &in, &s, 0);
}

struct oneid_call *audited_list(struct oneid_client *c, const struct audited_job *job,
                                const char *expr, const char *cursor, uint32_t limit)
{
    struct input in = {0};
    struct step s = {.request = page_of(&in, job, expr, cursor, limit), .type = &MEMBERS_RESULT};
    return client_start(c, &in, &s, 0);
}

struct oneid_call *audited_export_more(struct oneid_client *c, const struct audited_job *job,
                                       const char *expr, uint64_t *people, size_t n)
{
    struct input in = {0};
    Oneid__V1__AuditJob m = {GENERATED(audit_job), .n_more = n, .more = people,
                             .is_person = job->is_person};
    struct step s = {.request = {.type = REQUEST_EXPORT_MORE,
                                 .expr = bytes_of_str(expr),
                                 .change = pack_job(&in, job, m)}};
    return client_start(c, &in, &s, 0);
}

struct oneid_call *audited_export_person(struct oneid_client *c, uint64_t person)
{
    const struct audited_job job = {.id = new_id(), .is_person = true};
    return audited_export_more(c, &job, "true", &person, 1);
}

struct oneid_call *audited_end(struct oneid_client *c, const struct audited_job *job,
                               uint64_t people, bool is_complete)
{
    struct input in = {0};
    Oneid__V1__AuditJob m = {GENERATED(audit_job), .people = people, .is_complete = is_complete};
    struct step s = {.request = {.type = REQUEST_JOB_END, .change = pack_job(&in, job, m)}};
    return client_start(c, &in, &s, is_complete ? 0 : FAILED_END_MS);
}

static enum error_code keep_rows(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    (void)scratch;
    out->audit_lines = (struct oneid_audit_lines){.text = builder_str(&out->memory, r->rows)};
    return ERR_OK;
}

struct oneid_call *audited_people(struct oneid_client *c, uint64_t *jobs, size_t n, uint64_t offset)
{
    static const struct result_type PACKED = {PART_AUDIT_LINES, keep_rows};
    struct input in = {0};
    Oneid__V1__AuditPeopleQuery m = {GENERATED(audit_people_query), .n_jobs = n, .jobs = jobs,
                                     .offset = offset};
    struct step s = {.request = {.type = REQUEST_AUDIT_PEOPLE, .change = pack(&in, &m.base)},
                     .type = &PACKED};
    return client_start(c, &in, &s, 0);
}

struct bytes audited_result_people(const struct oneid_result *r)
{
    const struct oneid_audit_lines *kept = oneid_result_audit_lines(r);
    return kept ? bytes_of(kept->text.data, kept->text.len) : bytes_of(NULL, 0);
}

struct oneid_call *audited_access(struct oneid_client *c, struct bytes note)
{
    struct step s = {.request = {.type = REQUEST_AUDIT_ACCESS, .change = note}};
    return client_start(c, NULL, &s, 0);
}

struct oneid_call *audited_enrol_trial(struct oneid_client *c, const struct oneid_event *e)
{
    return event_send(c, REQUEST_ENROL_TRIAL, e, NULL, NULL, 0);
}
