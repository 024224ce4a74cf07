#include "audit_lines.h"

#include "audit_access.h"

#include <base/hash.h>
#include <proto/audit_job.h>

#include <errno.h>

enum { PEOPLE_BYTES = 1 << 20, LINES_BYTES = 256 << 10 }; /* of one answer; of one job */

static void answer_lines(struct tasks *ts, struct task *t, const struct request *q)
{
    const struct router_options *o = &ts->turn->o;
    struct buf lines = {0};
    struct response resp = {0};
    if (o->ports->audit_read &&
        o->ports->audit_read(o->ctx, q->fingerprint, &lines, &resp.count) == 0) {
        resp.rows = buf_bytes(&lines);
        tasks_end(ts, t, &resp);
    } else {
        tasks_fail(
            ts, t, ERR_IO,
            "the router cannot read its audit log: it must be a regular file in the data folder");
    }
    buf_free(&lines);
}

static bool put_list(const struct router_options *o, struct buf *out)
{
    struct buf jobs = {0};
    int sys = o->ports->job_list(o->ctx, &jobs);
    Oneid__V1__AuditPeople m = {GENERATED(audit_people), .jobs = binary_of_bytes(buf_bytes(&jobs))};
    generated_pack(&m.base, out);
    buf_free(&jobs);
    return sys == 0;
}

/* Packed messages in a row are read as one. A part that goes on fills the answer. */
static bool put_part(const struct router_options *o, uint64_t job, uint64_t offset, struct buf *out)
{
    struct buf lines = {0}, people = {0};
    int of_lines = o->ports->job_read(o->ctx, job, JOB_FILE_LINES, 0, LINES_BYTES, &lines);
    int of_people = o->ports->job_read(o->ctx, job, JOB_FILE_PEOPLE, offset, PEOPLE_BYTES, &people);
    Oneid__V1__AuditPart *part =
        &(Oneid__V1__AuditPart){GENERATED(audit_part), .lines = binary_of_bytes(buf_bytes(&lines)),
                                .people = binary_of_bytes(buf_bytes(&people))};
    Oneid__V1__AuditPeople m = {GENERATED(audit_people), .n_parts = 1, .parts = &part,
                                .offset = people.len == PEOPLE_BYTES ? offset + people.len : 0};
    generated_pack(&m.base, out);
    buf_free(&lines);
    buf_free(&people);
    return (of_lines == 0 || of_lines == ENOENT) && (of_people == 0 || of_people == ENOENT);
}

static bool put_people(const struct router_options *o, const Oneid__V1__AuditPeopleQuery *query,
                       struct buf *out)
{
    bool ok = o->ports->job_read && (query->n_jobs > 0 || put_list(o, out));
    for (size_t i = 0; ok && i < query->n_jobs && out->len < PEOPLE_BYTES; i++)
        ok = put_part(o, query->jobs[i], i == 0 ? query->offset : 0, out);
    return ok;
}

static void answer_people(struct tasks *ts, struct task *t, const struct request *q)
{
    struct arena arena;
    struct buf rows = {0};
    struct error err;
    arena_init(&arena, PEOPLE_BYTES);
    const Oneid__V1__AuditPeopleQuery *query =
        generated_unpack(&oneid__v1__audit_people_query__descriptor, q->change, &arena, &err);
    if (!query || query->n_jobs > AUDIT_QUERY_JOBS || query->offset > INT64_MAX)
        tasks_fail(ts, t, ERR_INVALID, "change: expected an AuditPeopleQuery of at most 256 jobs");
    else if (put_people(&ts->turn->o, query, &rows))
        tasks_end(ts, t, &(struct response){.rows = buf_bytes(&rows)});
    else
        tasks_fail(ts, t, ERR_IO,
                   "the router cannot read the people of its audit log: check the folder "
                   "router-N.audit.people");
    buf_free(&rows);
    arena_close(&arena);
}

/* A client repeats a request whose answer is late. A gateway has only one note under way. */
static void note_access(struct tasks *ts, struct task *t, const struct request *q)
{
    struct error err;
    const uint64_t hash = hash64(q->change);
    if (hash != t->caller->last_note &&
        audit_access_note(ts->turn, t->caller->who, q->change, &err) != ERR_OK) {
        tasks_fail(ts, t, err.code, err.msg);
        return;
    }
    t->caller->last_note = hash;
    tasks_end(ts, t, &(struct response){0});
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    if (t->job) /* the gate notes it */
        tasks_end(owner, t, &(struct response){0});
    else if (q->type == REQUEST_AUDIT_ACCESS)
        note_access(owner, t, q);
    else if (q->type == REQUEST_AUDIT_PEOPLE)
        answer_people(owner, t, q);
    else
        answer_lines(owner, t, q);
}

const struct task_kind AUDIT_LINES_KIND = {.start = on_start};
