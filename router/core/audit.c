#include "audit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* --- JSON --- */

static void put(struct buf *b, const char *text)
{
    buf_put(b, text, strlen(text));
}

static void put_comma(struct buf *b)
{
    if (!strchr("{[:", b->data[b->len - 1]))
        put(b, ",");
}

/* A grant_name_cb. Text that is not UTF-8 was refused before. */
static void put_string(void *buf, const char *prefix, struct bytes text)
{
    char escaped[8];
    put_comma(buf);
    put(buf, "\"");
    put(buf, prefix);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '"' || c == '\\')
            put(buf, "\\");
        if (c >= 0x20) {
            buf_put_u8(buf, c);
            continue;
        }
        (void)snprintf(escaped, sizeof escaped, "\\u%04x", c);
        put(buf, escaped);
    }
    put(buf, "\"");
}

static void put_name(struct buf *b, const char *name)
{
    put_string(b, "", bytes_of_str(name));
    put(b, ":");
}

static void put_field(struct buf *b, const char *name, const char *value)
{
    put_name(b, name);
    put_string(b, "", bytes_of_str(value));
}

static void put_number(struct buf *b, const char *name, uint64_t value)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%" PRIu64, value);
    put_name(b, name);
    put(b, text);
}

static void put_time(struct buf *b, const char *name, msec_t wall_ms)
{
    char text[96];
    int year, month, mday, ms = (int)(wall_ms % MSEC_PER_DAY);
    clock_date_of_day((int32_t)(wall_ms / MSEC_PER_DAY), &year, &month, &mday);
    (void)snprintf(text, sizeof text, "%04d-%02d-%02dT%02d:%02d:%02d.%03dZ", year, month, mday,
                   ms / 3600000, ms / 60000 % 60, ms / 1000 % 60, ms % 1000);
    put_field(b, name, text);
}

/* --- lines --- */

struct line {
    struct buf text;
    struct router_key_name key;
    const char *action;
};

static struct line begin_line(const struct turn *t, const struct router_client *who,
                              const char *action)
{
    struct line l = {.action = action};
    t->o.ports->name_key(t->o.ctx, who, &l.key);
    put(&l.text, "{");
    put_time(&l.text, "time", t->wall_ms);
    put_field(&l.text, "fingerprint", l.key.fingerprint);
    put_field(&l.text, "name", l.key.name);
    put_field(&l.text, "action", action);
    return l;
}

static bool end_line(const struct turn *t, struct line *l, const char *outcome,
                     enum audit_sync sync)
{
    put_field(&l->text, "outcome", outcome);
    put(&l->text, "}\n");
    int sys = t->o.ports->audit(t->o.ctx, buf_bytes(&l->text), sync);
    if (sys != 0)
        log_event(t->o.log, LOG_LEVEL_ERROR, "audit_write_failed",
                  "fingerprint=%s action=%s outcome=%s errno=%d", l->key.fingerprint, l->action,
                  outcome, sys);
    buf_free(&l->text);
    return sys == 0;
}

static const char *subject_name(enum request_type type)
{
    if (request_changes_person(type))
        return type == REQUEST_LINK ? "message" : "person";
    return type == REQUEST_NODE_TASK ? "task" : "segment";
}

bool audit_begin(const struct turn *t, const struct router_client *who, enum request_type type,
                 const char *subject)
{
    struct line l = begin_line(t, who, request_name(type));
    put_field(&l.text, subject_name(type), subject);
    return end_line(t, &l, "BEGUN", AUDIT_BEFORE_SENDING);
}

bool audit_note(const struct turn *t, const struct router_client *who, enum request_type type,
                const char *subject, enum error_code outcome, one_id result)
{
    char id[17];
    struct line l = begin_line(t, who, request_name(type));
    if (subject[0])
        put_field(&l.text, subject_name(type), subject);
    one_id_format(result, id);
    if (result)
        put_field(&l.text, "result", id);
    return end_line(t, &l, error_name(outcome), AUDIT_SOON);
}

bool audit_page(const struct turn *t, const struct router_client *who, const struct response *page)
{
    struct line l = begin_line(t, who, request_name(REQUEST_EXPORT));
    put(&l.text, ",\"fields\":[");
    for (size_t i = 0; i < page->n_fields; i++)
        put_string(&l.text, "", page->fields[i]);
    put(&l.text, "]");
    put_number(&l.text, "rows", page->n_rows);
    return end_line(t, &l, error_name(ERR_OK), AUDIT_BEFORE_SENDING);
}

bool audit_summary(const struct turn *t, const struct router_client *who, const struct tally *tally,
                   const struct grant *grant, const struct schema *schema)
{
    struct line l = begin_line(t, who, "reads");
    put_time(&l.text, "since", tally->since_ms);
    put_number(&l.text, "people", tally->people);
    put_number(&l.text, "not_found", tally->not_found);
    put_number(&l.text, "denied", tally->denied);
    put(&l.text, ",\"requests\":{");
    for (enum request_type type = REQUEST_INGEST; type < REQUEST_TYPE_END; type++) {
        if (tally->requests[type])
            put_number(&l.text, request_name(type), tally->requests[type]);
    }
    put(&l.text, "},\"fields\":[");
    if (tally->people > 0)
        grant_list_visible(grant, schema, put_string, &l.text);
    put(&l.text, "]");
    return end_line(t, &l, "SUMMARY", AUDIT_SOON);
}
