#include "audit_jobs.h"

#include "audit.h"

#include <proto/audit_job.h>
#include <proto/rows.h>
#include <segment/redacted.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

struct audit_job {
    struct arena arena;
    const Oneid__V1__AuditJob *told; /* the sender's word */
    struct bytes condition;
};

/* One answer that is being noted. */
struct noting {
    const struct turn *turn;
    const struct router_client *who;
    const struct audit_job *job;
    const struct response *answer;
    struct expr_scope scope;
};

/* --- requests --- */

bool audit_job_is_in(const struct request *q)
{
    return q->type == REQUEST_JOB_END || q->type == REQUEST_EXPORT_MORE ||
           (request_is(q->type, REQUEST_IS_HELD_LIST) && q->change.len > 0);
}

static bool is_valid(const Oneid__V1__AuditJob *j, enum request_type type)
{
    return j && j->id && j->n_ids <= AUDIT_JOB_NAMES && j->n_changes <= AUDIT_JOB_NAMES &&
           !(j->is_report && (j->is_update || j->n_ids > 0)) &&
           (!j->is_person || (type == REQUEST_EXPORT_MORE && j->n_more == 1)) &&
           (type == REQUEST_JOB_END || (j->is_update != 0) == (type == REQUEST_LIST));
}

enum error_code audit_job_open(const struct request *q, struct audit_job **out, struct error *err)
{
    *out = NULL;
    if (!audit_job_is_in(q))
        return ERR_OK;
    struct audit_job *job = calloc(1, sizeof *job);
    if (!job)
        return error_set(err, ERR_NOMEM, "request");
    arena_init(&job->arena, (size_t)8 * AUDIT_JOB_BYTES);
    job->condition = arena_copy(&job->arena, q->expr);
    job->told = generated_unpack(&oneid__v1__audit_job__descriptor, q->change, &job->arena, err);
    if (job->condition.len == q->expr.len && is_valid(job->told, q->type)) {
        *out = job;
        return ERR_OK;
    }
    audit_job_close(job);
    return error_set(err, ERR_INVALID,
                     "change: expected an AuditJob of this request's kind, with an id, and at most "
                     "64 ids and changes");
}

void audit_job_close(struct audit_job *job)
{
    if (!job)
        return;
    arena_close(&job->arena);
    free(job);
}

/* --- lines --- */

static void emit_redacted(struct emit *json, const char *key, const struct noting *n,
                          struct bytes text)
{
    struct buf shown = {0};
    if (schema_trait_by_name(n->scope.schema, text))
        buf_put(&shown, text.data, text.len);
    else
        redacted_put(text, &n->scope, &shown);
    emit_text(json, key, buf_bytes(&shown));
    buf_free(&shown);
}

static void emit_fields(struct emit *json, const struct noting *n)
{
    emit_array(json, "fields");
    for (size_t i = 0; i < n->answer->n_fields; i++)
        emit_redacted(json, NULL, n, n->answer->fields[i]);
    emit_end(json);
}

static void emit_namespaces(struct emit *json, const struct noting *n)
{
    emit_array(json, "ids");
    for (size_t i = 0; i < n->job->told->n_ids; i++) {
        const struct schema_namespace *ns =
            schema_namespace_by_name(n->scope.schema, bytes_of_binary(n->job->told->ids[i]));
        emit_string(json, NULL, ns ? ns->name : "?");
    }
    emit_end(json);
}

static void emit_change(struct emit *json, const struct schema *schema,
                        const Oneid__V1__AuditChange *c)
{
    char text[NAME_MAX_LEN + AUDIT_JOB_VALUE + sizeof " = "];
    const struct schema_trait *t = schema_trait_by_name(schema, bytes_of_binary(c->trait));
    const char *name = t ? t->name : "?";
    if (c->is_unset)
        (void)snprintf(text, sizeof text, "unset %s", name);
    else if (c->added != 0)
        (void)snprintf(text, sizeof text, "%s %+.15g", name, c->added);
    else if (t && t->type == TRAIT_ENUM && c->value.len > 0 && c->value.len <= AUDIT_JOB_VALUE)
        (void)snprintf(text, sizeof text, "%s = %.*s", name, (int)c->value.len,
                       (const char *)c->value.data);
    else
        (void)snprintf(text, sizeof text, "%s = ?", name);
    emit_string(json, NULL, text);
}

static void emit_tags(struct emit *json, const char *verb, uint32_t n)
{
    char text[32];
    (void)snprintf(text, sizeof text, "tags %s %u", verb, n);
    if (n > 0)
        emit_string(json, NULL, text);
}

static void emit_changes(struct emit *json, const struct noting *n)
{
    const Oneid__V1__AuditJob *told = n->job->told;
    emit_array(json, "changes");
    for (size_t i = 0; i < told->n_changes; i++)
        emit_change(json, n->scope.schema, told->changes[i]);
    emit_tags(json, "added", told->tags_added);
    emit_tags(json, "removed", told->tags_removed);
    emit_end(json);
}

static void begin_line(struct audit_line *l, const struct noting *n, const char *action)
{
    char id[17];
    audit_line_begin(l, n->turn, n->who, action);
    if (!n->job)
        return;
    one_id_format(n->job->told->id, id);
    emit_string(&l->json, "job", id);
}

/* --- these return 0 or an errno --- */

static int append(const struct noting *n, enum job_file file, struct bytes data)
{
    const struct router_options *o = &n->turn->o;
    int sys = o->ports->job_append(o->ctx, n->job->told->id, file, data);
    if (sys != 0)
        log_event(o->log, LOG_LEVEL_ERROR, "audit_write_failed", "action=audit_people errno=%d",
                  sys);
    return sys;
}

/* The job keeps a copy, because the log may be moved away. */
static int end_line_and_copy(struct audit_line *l, const struct noting *n, const char *outcome)
{
    int sys = audit_line_end(l, n->turn, outcome, AUDIT_BEFORE_SENDING);
    if (sys == 0)
        sys = append(n, JOB_FILE_LINES, buf_bytes(&l->text));
    buf_free(&l->text);
    return sys;
}

static int note_begin(const struct noting *n)
{
    struct audit_line l;
    const Oneid__V1__AuditJob *told = n->job->told;
    begin_line(&l, n,
               told->is_update   ? "update_begin"
               : told->is_report ? "points_report_begin"
                                 : "export_begin");
    emit_redacted(&l.json, "condition", n, n->job->condition);
    if (!told->is_update && !told->is_report)
        emit_namespaces(&l.json, n);
    if (told->is_update)
        emit_changes(&l.json, n);
    else
        emit_fields(&l.json, n);
    return end_line_and_copy(&l, n, "BEGUN");
}

static int note_end(const struct noting *n)
{
    const Oneid__V1__AuditJob *told = n->job->told;
    struct audit_line l;
    begin_line(&l, n,
               told->is_update   ? "update_end"
               : told->is_report ? "points_report_end"
                                 : "export_end");
    if (told->is_update)
        emit_changes(&l.json, n);
    emit_unsigned(&l.json, "people", told->people);
    return end_line_and_copy(&l, n, told->is_complete ? error_name(ERR_OK) : "INCOMPLETE");
}

/* A report's pages keep these lines, because the router has only the sender's word that it shows
 * nothing but sums. */
static int note_rows(const struct noting *n, size_t rows)
{
    struct audit_line l;
    begin_line(&l, n, request_name(REQUEST_EXPORT));
    emit_fields(&l.json, n);
    emit_unsigned(&l.json, "rows", rows);
    if (n->job && n->job->told->is_report)
        emit_bool(&l.json, "is_report", true);
    int sys = audit_line_end(&l, n->turn, error_name(ERR_OK), AUDIT_BEFORE_SENDING);
    buf_free(&l.text);
    return sys;
}

static int put_people_of_rows(const struct response *page, struct buf *out)
{
    struct reader rows = reader_of(page->rows);
    struct arena lists = {0};
    struct named_value value;
    bool ok = true;
    for (uint32_t i = 0; ok && rows.ok && i < page->n_rows; i++) {
        buf_put_u64(out, reader_u64(&rows));
        for (size_t k = 0; ok && k < page->n_fields; k++)
            ok = rows_take_value(&rows, &lists, &value);
        arena_reset(&lists);
    }
    arena_close(&lists);
    return ok && rows.ok ? 0 : EBADMSG;
}

static int note_people(const struct noting *n)
{
    const struct router_options *o = &n->turn->o;
    const Oneid__V1__AuditJob *told = n->job->told;
    struct buf people = {0};
    int sys = o->ports->job_read(o->ctx, told->id, JOB_FILE_PEOPLE, 0, 0, &people);
    if (sys != 0)
        sys = note_begin(n);
    if (sys == 0)
        sys = put_people_of_rows(n->answer, &people);
    for (size_t i = 0; i < n->answer->n_members; i++)
        buf_put_u64(&people, n->answer->members[i]);
    for (size_t i = 0; i < told->n_more; i++)
        buf_put_u64(&people, told->more[i]);
    if (sys == 0)
        sys = append(n, JOB_FILE_PEOPLE, bytes_of(people.data, told->is_report ? 0 : people.len));
    if (sys == 0 && !told->is_update)
        sys = note_rows(n, people.len / sizeof(one_id));
    buf_free(&people);
    return sys;
}

/* The only line of its job. */
static int note_person(const struct noting *n)
{
    char id[17];
    uint8_t person[sizeof(one_id)];
    struct audit_line l;
    one_id_format(n->job->told->more[0], id);
    bytes_store_u64(person, n->job->told->more[0]);
    audit_line_begin(&l, n->turn, n->who, "export_person");
    emit_string(&l.json, "person", id);
    emit_unsigned(&l.json, "people", 1);
    int sys = end_line_and_copy(&l, n, error_name(ERR_OK));
    return sys ? sys : append(n, JOB_FILE_PEOPLE, bytes_of(person, sizeof person));
}

static int note(const struct noting *n, enum request_type type)
{
    if (!n->job)
        return note_rows(n, n->answer->n_rows);
    if (!n->turn->o.ports->job_append)
        return ENOSYS;
    if (n->job->told->is_person)
        return note_person(n);
    return type == REQUEST_JOB_END ? note_end(n) : note_people(n);
}

enum error_code audit_job_note(const struct schemas *schemas, const struct router_client *who,
                               enum request_type type, const struct audit_job *job,
                               const struct response *answer, struct error *err)
{
    char why[160];
    assert(answer->code == ERR_OK && (job || request_answer(type) == REQUEST_ANSWER_ROWS));
    const struct noting n = {schemas->turn, who, job, answer,
                             catalogue_scope(schemas->catalogue, schemas_current(schemas))};
    int sys = note(&n, type);
    if (sys == 0)
        return ERR_OK;
    audit_describe(n.turn, sys, why, sizeof why);
    if (type == REQUEST_JOB_END || (job && job->told->is_person))
        return error_set(err, ERR_IO, "%s", why);
    return error_set(err, ERR_IO, "the page was not %s: %s",
                     type == REQUEST_LIST ? "updated" : "exported", why);
}
