#include "audit.h"

#include <stdio.h>
#include <string.h>

/* A JSON string; text that is not UTF-8 was refused before. */
static void put_string(struct buf *b, const char *s)
{
    char escaped[8];
    buf_put_u8(b, '"');
    for (; *s; s++) {
        unsigned char c = (unsigned char)*s;
        if (c == '"' || c == '\\')
            buf_put_u8(b, '\\');
        if (c >= 0x20) {
            buf_put_u8(b, c);
            continue;
        }
        int n = snprintf(escaped, sizeof escaped, "\\u%04x", c);
        buf_put(b, escaped, (size_t)n);
    }
    buf_put_u8(b, '"');
}

static void put_field(struct buf *b, const char *name, const char *value)
{
    buf_put(b, ",\"", 2);
    buf_put(b, name, strlen(name));
    buf_put(b, "\":", 2);
    put_string(b, value);
}

static void put_time(struct buf *b, msec_t wall_ms)
{
    char text[96];
    int year, month, mday, ms = (int)(wall_ms % MSEC_PER_DAY);
    clock_date_of_day((int32_t)(wall_ms / MSEC_PER_DAY), &year, &month, &mday);
    int n = snprintf(text, sizeof text, "{\"time\":\"%04d-%02d-%02dT%02d:%02d:%02d.%03dZ\"", year,
                     month, mday, ms / 3600000, ms / 60000 % 60, ms / 1000 % 60, ms % 1000);
    buf_put(b, text, (size_t)n);
}

static const char *subject_name(enum request_type type)
{
    if (request_changes_person(type))
        return type == REQUEST_LINK ? "message" : "person";
    return type == REQUEST_NODE_TASK ? "task" : "segment";
}

static bool note(const struct turn *t, const struct router_client *who, enum request_type type,
                 const char *subject, const char *outcome, one_id result)
{
    char id[17];
    struct router_key_name key = {0};
    struct buf line = {0};
    t->o.ports->name_key(t->o.ctx, who, &key);
    put_time(&line, t->wall_ms);
    put_field(&line, "fingerprint", key.fingerprint);
    put_field(&line, "name", key.name);
    put_field(&line, "action", request_name(type));
    if (subject[0])
        put_field(&line, subject_name(type), subject);
    put_field(&line, "outcome", outcome);
    one_id_format(result, id);
    if (result)
        put_field(&line, "result", id);
    buf_put(&line, "}\n", 2);
    int sys = t->o.ports->audit(t->o.ctx, buf_bytes(&line));
    if (sys != 0)
        log_event(t->o.log, LOG_LEVEL_ERROR, "audit_not_written",
                  "fingerprint=%s action=%s outcome=%s errno=%d", key.fingerprint,
                  request_name(type), outcome, sys);
    buf_free(&line);
    return sys == 0;
}

void audit_note(const struct turn *t, const struct router_client *who, enum request_type type,
                const char *subject, enum error_code outcome, one_id result)
{
    (void)note(t, who, type, subject, error_name(outcome), result);
}

bool audit_begin(const struct turn *t, const struct router_client *who, enum request_type type,
                 const char *subject)
{
    return subject && note(t, who, type, subject, "BEGUN", 0);
}
