#include "audit.h"

#include "audit_access.h"

#include <base/iso_time.h>
#include <cluster/schema_change.h>
#include <cluster/schema_version.h>
#include <proto/directory.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

void audit_line_begin(struct audit_line *l, const struct turn *t, const struct router_client *who,
                      const char *action)
{
    *l = (struct audit_line){.action = action};
    t->o.ports->name_key(t->o.ctx, who, &l->key);
    emit_init_buf(&l->json, &l->text);
    l->json.has_numeric_escapes = true;
    emit_object(&l->json, NULL);
    emit_string(&l->json, "time", iso_time_stamp(t->wall_ms, ISO_MILLISECONDS).text);
    emit_string(&l->json, "fingerprint", l->key.fingerprint);
    emit_string(&l->json, "name", l->key.name);
    if (who->source)
        emit_string(&l->json, "source", who->source);
    if (t->generation)
        emit_unsigned(&l->json, "generation", t->generation);
    emit_string(&l->json, "action", action);
}

/* @log audit_write_failed: The audit log could not be written, so exports, updates and changes of
 * people fail. Action: Check the free space and the folder's mode. */
int audit_line_end(struct audit_line *l, const struct turn *t, const char *outcome,
                   enum audit_sync sync)
{
    emit_string(&l->json, "outcome", outcome);
    emit_end(&l->json);
    int sys = t->o.ports->audit(t->o.ctx, buf_bytes(&l->text), sync);
    if (sys != 0)
        log_event(t->o.log, LOG_LEVEL_ERROR, "audit_write_failed",
                  "fingerprint=%s action=%s outcome=%s errno=%d", l->key.fingerprint, l->action,
                  outcome, sys);
    return sys;
}

static bool end_line(const struct turn *t, struct audit_line *l, const char *outcome,
                     enum audit_sync sync)
{
    int sys = audit_line_end(l, t, outcome, sync);
    buf_free(&l->text);
    return sys == 0;
}

int audit_trouble(const struct turn *t)
{
    return t->o.ports->audit_trouble ? t->o.ports->audit_trouble(t->o.ctx) : 0;
}

void audit_describe(const struct turn *t, int sys, char *out, size_t size)
{
    const char *why =
        sys == ENOSPC ? CODED(audit_disk_full, "its disk is full; free space there")
        : sys == EDQUOT
            ? CODED(audit_quota_full, "its disk quota is full; free space there, or raise it")
        : sys == EROFS
            ? CODED(audit_read_only, "its file system is read-only; check that disk (dmesg)")
            : "see audit_write_failed in its log";
    (void)snprintf(
        out, size,
        CODED_AROUND(audit_write_refused, (2), "router %u cannot write its audit log: %s"), t->o.id,
        why);
}

enum error_code audit_refuse(const struct turn *t, const char *outcome, struct error *err)
{
    char why[160];
    audit_describe(t, audit_trouble(t), why, sizeof why);
    return error_set(err, ERR_IO, "%s: %s", outcome, why);
}

static const char *subject_name(enum request_type type)
{
    switch (request_audit(type)) {
    case REQUEST_AUDIT_PERSON:
        return "person";
    case REQUEST_AUDIT_MESSAGE:
        return "message";
    case REQUEST_AUDIT_NAMESPACE:
        return "namespace";
    case REQUEST_AUDIT_RULES:
        return "rules";
    case REQUEST_AUDIT_TRAIT:
        return "trait";
    case REQUEST_AUDIT_AUTOMATION:
        return "automation";
    case REQUEST_AUDIT_CAMPAIGN:
        return "campaign";
    case REQUEST_AUDIT_MODEL:
        return "model";
    case REQUEST_AUDIT_IMPORT:
        return "import";
    case REQUEST_AUDIT_ENTRY:
        return "entry";
    case REQUEST_AUDIT_TABLE:
        return "table";
    case REQUEST_AUDIT_TASK:
        return "task";
    case REQUEST_AUDIT_SEGMENT:
    case REQUEST_AUDIT_ACTION: /* these two have no subject */
    case REQUEST_AUDIT_NO_LINE:
        break;
    }
    return "segment";
}

static void emit_lines(struct emit *json, const char *key, const char *lines)
{
    emit_array(json, key);
    for (const char *end; (end = strchr(lines, '\n')) != NULL; lines = end + 1)
        emit_text(json, NULL, bytes_of(lines, (size_t)(end - lines)));
    emit_end(json);
}

static void emit_subject(struct emit *json, enum request_type type, const char *subject)
{
    const char *const names[] = {subject_name(type), "reason", "ticket"};
    bool has_lines = request_is(type, REQUEST_IS_PERSON_CHANGE | REQUEST_IS_ADJUSTMENT);
    const char *terms = type == REQUEST_DIRECTORY_SET ? strchr(subject, '\n') : NULL;
    if (terms) {
        emit_text(json, names[0], bytes_of(subject, (size_t)(terms - subject)));
        audit_access_emit(json, terms[1] == DIRECTORY_SOURCE, bytes_of_str(terms + 2));
        return;
    }
    for (size_t i = 0; i < sizeof names / sizeof *names && *subject; i++) {
        size_t len = strcspn(subject, has_lines ? "\n" : "");
        if (len > 0)
            emit_text(json, names[i], bytes_of(subject, len));
        subject += len + (subject[len] != '\0');
    }
    if (*subject)
        emit_lines(json, "changes", subject);
}

bool audit_begin(const struct turn *t, const struct router_client *who, enum request_type type,
                 const char *subject)
{
    struct audit_line l;
    audit_line_begin(&l, t, who, request_name(type));
    emit_subject(&l.json, type, subject);
    return end_line(t, &l, "BEGUN", AUDIT_BEFORE_SENDING);
}

static void emit_person(struct emit *json, const char *key, one_id person)
{
    char id[17];
    one_id_format(person, id);
    if (person)
        emit_string(json, key, id);
}

bool audit_note(const struct turn *t, const struct router_client *who, enum request_type type,
                const char *subject, const struct response *answer)
{
    struct audit_line l;
    audit_line_begin(&l, t, who, request_name(type));
    emit_subject(&l.json, type, subject);
    emit_person(&l.json, "result", answer->profile);
    emit_person(&l.json, "merged", answer->merged);
    return end_line(t, &l, error_name(answer->code), AUDIT_SOON);
}

/* A schema_change_cb. The lines of the schema stay out: they have blocked values. */
static void emit_change(void *json, const struct schema_change *change)
{
    emit_string(json, NULL, change->text);
}

bool audit_schema(const struct turn *t, const struct router_client *who,
                  const struct response *answer)
{
    struct audit_line l;
    audit_line_begin(&l, t, who, request_name(REQUEST_SCHEMA_APPLY));
    emit_unsigned(&l.json, "version", answer->applied->number);
    if (answer->replaced)
        emit_unsigned(&l.json, "previous", answer->replaced->number);
    emit_array(&l.json, "changes");
    if (answer->replaced)
        schema_compare(answer->replaced->config, answer->applied->config, emit_change, &l.json);
    emit_end(&l.json);
    return end_line(t, &l, error_name(ERR_OK), AUDIT_SOON);
}

bool audit_import(const struct turn *t, const struct router_client *who, enum request_type type,
                  const struct response *answer)
{
    char id[16];
    struct audit_line l;
    audit_line_begin(&l, t, who, request_name(type));
    (void)snprintf(id, sizeof id, "%u", answer->import);
    emit_subject(&l.json, type, id);
    if (type == REQUEST_IMPORT_END)
        emit_unsigned(&l.json, "rows", answer->count);
    return end_line(t, &l, error_name(ERR_OK), AUDIT_SOON);
}

bool audit_enrolment(const struct turn *t, const struct router_client *who, const char *subject,
                     const struct response *answer)
{
    struct audit_line l;
    audit_line_begin(&l, t, who, request_name(REQUEST_ENROL));
    emit_subject(&l.json, REQUEST_ENROL, subject);
    emit_person(&l.json, "result", answer->profile);
    if (answer->code == ERR_OK)
        emit_bool(&l.json, "is_new", !answer->duplicate);
    return end_line(t, &l, error_name(answer->code), AUDIT_SOON);
}

/* A grant_name_cb. */
static void emit_visible(void *json, const char *prefix, struct bytes name)
{
    struct buf field = {0};
    buf_put(&field, prefix, strlen(prefix));
    buf_put(&field, name.data, name.len);
    emit_text(json, NULL, buf_bytes(&field));
    buf_free(&field);
}

bool audit_summary(const struct turn *t, const struct router_client *who, const struct tally *tally,
                   const struct grant *grant, const struct schema *schema)
{
    struct audit_line l;
    audit_line_begin(&l, t, who, "reads");
    emit_string(&l.json, "since", iso_time_stamp(tally->since_ms, ISO_MILLISECONDS).text);
    emit_unsigned(&l.json, "people", tally->people);
    if (tally->in_graphs)
        emit_unsigned(&l.json, "in_graphs", tally->in_graphs);
    emit_unsigned(&l.json, "not_found", tally->not_found);
    emit_unsigned(&l.json, "denied", tally->denied);
    emit_object(&l.json, "requests");
    for (enum request_type type = REQUEST_INGEST; type < REQUEST_TYPE_END; type++) {
        if (tally->requests[type])
            emit_unsigned(&l.json, request_name(type), tally->requests[type]);
    }
    emit_end(&l.json);
    emit_array(&l.json, "fields");
    if (tally->people > tally->in_graphs + tally->resolved)
        grant_list_visible(grant, schema, emit_visible, &l.json);
    emit_end(&l.json);
    return end_line(t, &l, "SUMMARY", AUDIT_SOON);
}
