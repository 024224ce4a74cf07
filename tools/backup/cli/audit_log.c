#define _GNU_SOURCE /* NOLINT: libc requires it for memmem */
#include "audit_log.h"

#include <base/iso_time.h>

#include <jansson.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char LINE_START[] = "{\"time\":\"";
static const char ERASE[] = "\"action\":\"erase\"";
static const char FOREVER[] = " forever";

struct erase_line {
    one_id person;
    bool forever;
    msec_t at_ms;
    uint32_t generation;
};

struct reading {
    const struct audit_sink *sink;
    struct buf begun; /* the struct erase_line of each erase without an outcome */
};

static void add(const struct reading *r, const struct erase_line *l)
{
    struct erased *e = r->sink->choose(r->sink->ctx, l->person, l->generation, l->at_ms);
    if (e && l->at_ms + AUDIT_SLACK_MS > r->sink->after_ms)
        erased_add(e, l->person, l->at_ms, l->forever);
}

static struct erase_line begun_at(const struct reading *r, size_t offset)
{
    struct erase_line l;
    memcpy(&l, r->begun.data + offset, sizeof l);
    return l;
}

/* False: the erase had not begun. */
static bool end_begun(struct reading *r, const struct erase_line *l)
{
    for (size_t end = r->begun.len; end > 0; end -= sizeof *l) {
        struct erase_line begun = begun_at(r, end - sizeof *l);
        if (begun.person != l->person || begun.forever != l->forever ||
            begun.generation != l->generation)
            continue;
        memmove(r->begun.data + end - sizeof *l, r->begun.data + end, r->begun.len - end);
        r->begun.len -= sizeof *l;
        return true;
    }
    return false;
}

/* A denial has no BEGUN. CONFLICT is the one refusal that shards make final. */
static void take_outcome(struct reading *r, const struct erase_line *l, const char *outcome)
{
    if (strcmp(outcome, "BEGUN") == 0) {
        buf_put(&r->begun, l, sizeof *l);
        return;
    }
    bool had_begun = strcmp(outcome, error_name(ERR_DENIED)) != 0 && end_begun(r, l);
    if (strcmp(outcome, error_name(ERR_OK)) == 0 ||
        (had_begun && strcmp(outcome, error_name(ERR_CONFLICT)) != 0))
        add(r, l);
}

static bool take_person(const char *text, struct erase_line *out)
{
    const char *rest = strchrnul(text, ' ');
    out->forever = strcmp(rest, FOREVER) == 0;
    return (out->forever || !*rest) &&
           one_id_parse(bytes_of(text, (size_t)(rest - text)), &out->person);
}

static bool take_erase(struct reading *r, struct bytes text)
{
    json_t *json = json_loadb((const char *)text.data, text.len, 0, NULL);
    const char *stamp, *person, *outcome;
    struct erase_line l = {0};
    bool is_valid = json_unpack(json, "{s:s, s:s, s:s}", "time", &stamp, "person", &person,
                                "outcome", &outcome) == 0 &&
                    iso_time_parse(bytes_of_str(stamp), &l.at_ms) && take_person(person, &l);
    l.generation = (uint32_t)json_integer_value(json_object_get(json, "generation"));
    if (is_valid)
        take_outcome(r, &l, outcome);
    json_decref(json);
    return is_valid;
}

static const uint8_t *find(struct bytes in, size_t from, const char *text)
{
    return from < in.len ? memmem(in.data + from, in.len - from, text, strlen(text)) : NULL;
}

/* A crash or a full disk may tear a line, and the next one then follows it without a line break.
 * After a torn BEGUN nothing was changed, and before a torn outcome stands its BEGUN. */
static bool take_line(struct reading *r, struct bytes line)
{
    while (line.len > 0 && line.data[line.len - 1] <= ' ')
        line.len--;
    for (const uint8_t *next; (next = find(line, 1, LINE_START)) != NULL;)
        line = bytes_of(next, line.len - (size_t)(next - line.data));
    size_t head = line.len < strlen(LINE_START) ? line.len : strlen(LINE_START);
    if (memcmp(line.data, LINE_START, head) != 0)
        return false;
    return !find(line, 0, ERASE) || line.data[line.len - 1] != '}' || take_erase(r, line);
}

enum error_code audit_log_read(const char *path, const struct audit_sink *sink, struct error *err)
{
    struct reading r = {.sink = sink};
    enum error_code rc = ERR_OK;
    char *line = NULL;
    size_t cap = 0, number = 0;
    FILE *file = fopen(path, "re");
    if (!file)
        return error_set_sys(err, ERR_IO, errno, "cannot open the audit log %s", path);
    for (ssize_t n; rc == ERR_OK && (n = getline(&line, &cap, file)) >= 0;) {
        number++;
        if (!take_line(&r, bytes_of(line, (size_t)n)))
            rc = error_set(err, ERR_MALFORMED,
                           "%s, line %zu: this is no line of an audit log; name a router's "
                           "audit.jsonl as it was written, not compressed",
                           path, number);
    }
    if (rc == ERR_OK && !feof(file))
        rc = error_set_sys(err, ERR_IO, errno, "cannot read the audit log %s", path);
    for (size_t at = 0; rc == ERR_OK && at < r.begun.len; at += sizeof(struct erase_line)) {
        struct erase_line l = begun_at(&r, at);
        add(&r, &l);
    }
    (void)fclose(file);
    free(line);
    buf_free(&r.begun);
    return rc;
}
