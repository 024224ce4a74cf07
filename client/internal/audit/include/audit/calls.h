/* The calls of jobs that the audit log follows (docs/reference/audit-jobs.md), and the trial of an
 * enrolment. oneid.h has the rules for calls. */
#ifndef AUDIT_CALLS_H
#define AUDIT_CALLS_H

#include <base/bytes.h>
#include <oneid/segments.h>

/* It keeps its pointers. */
struct audited_job {
    uint64_t id;
    const char *const *ids; /* of an export: the namespaces that it writes */
    size_t n_ids;
    const struct oneid_event *event; /* of an update; NULL: it is an export */
    bool is_report; /* an export of which only sums are shown: its people are not noted */
    bool is_person; /* see audited_export_person */
    bool has_begun; /* set it with the first page; only then the job needs an end */
};

struct audited_job audited_job_of_export(const char *const *ids, size_t n_ids);
struct audited_job audited_job_of_update(const struct oneid_event *event);

/* As oneid_export and oneid_list. The router notes the page's people before it answers. */
struct oneid_call *audited_export(struct oneid_client *c, const struct audited_job *job,
                                  const char *expr, const char *const *fields, size_t n_fields,
                                  const char *cursor, uint32_t limit);
struct oneid_call *audited_list(struct oneid_client *c, const struct audited_job *job,
                                const char *expr, const char *cursor, uint32_t limit);
/* Adds up to 4,000 people whom no page of the export had. */
struct oneid_call *audited_export_more(struct oneid_client *c, const struct audited_job *job,
                                       const char *expr, uint64_t *people, size_t n);
/* A whole job: the export of all data of one person. */
struct oneid_call *audited_export_person(struct oneid_client *c, uint64_t person);
struct oneid_call *audited_end(struct oneid_client *c, const struct audited_job *job,
                               uint64_t people, bool is_complete);

/* Sends an AuditPeopleQuery to the client's router. */
struct oneid_call *audited_people(struct oneid_client *c, uint64_t *jobs, size_t n,
                                  uint64_t offset);
/* The packed AuditPeople of its result. */
struct bytes audited_result_people(const struct oneid_result *r);

/* Sends a packed AuditAccess to a router. */
struct oneid_call *audited_access(struct oneid_client *c, struct bytes note);

/* Is refused if oneid_enrol would be, and the audit log says so. It changes nothing. */
struct oneid_call *audited_enrol_trial(struct oneid_client *c, const struct oneid_event *e);

#endif
