#include <formats/audit.h>

#include <formats/codes.h>

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

/* Without its line feed. The part is not empty. */
static struct bytes last_line(const struct audit_part *p)
{
    size_t end = p->lines.len - 1, start = end;
    while (start > 0 && p->lines.data[start - 1] != '\n')
        start--;
    return bytes_of(p->lines.data + start, end - start);
}

/* A line begins with its time in UTC. A damaged one counts as newest, so it holds up no others. */
static bool is_newer(struct bytes a, struct bytes b)
{
    static const char START[] = "{\"time\":\"";
    const size_t len = sizeof "{\"time\":\"2026-01-01T00:00:00.000" - 1;
    if (b.len < len || memcmp(b.data, START, strlen(START)) != 0)
        return false;
    return a.len < len || memcmp(a.data, START, strlen(START)) != 0 ||
           memcmp(a.data, b.data, len) > 0;
}

/* NULL: the page ends. */
static struct audit_part *newest(struct audit_part *parts, size_t n)
{
    struct audit_part *best = NULL;
    for (struct audit_part *p = parts; p < parts + n; p++) {
        if (p->lines.len == 0 && p->offset > 0)
            return NULL;
        if (p->lines.len > 0 && (!best || is_newer(last_line(p), last_line(best))))
            best = p;
    }
    return best;
}

static bool is_wanted(const char *line, const struct audit_filter *f)
{
    bool is_read = strstr(line, "\"action\":\"reads\"") ||
                   strstr(line, "\"action\":\"audit_lines\",\"outcome\":\"OK\"") ||
                   strstr(line, "\"action\":\"audit_people\",\"outcome\":\"OK\"");
    if (f->is_by_job && strstr(line, "\"action\":\"export\",\"job\":"))
        return false;
    return (f->has_reads || !is_read) && (!f->contains || strstr(line, f->contains));
}

/* Only the changes of a schema are sentences. */
static void emit_parts_of_changes(struct emit *e, const json_t *line)
{
    const char *action = json_string_value(json_object_get(line, "action"));
    if (!action || strcmp(action, "schema_apply") != 0)
        return;
    const json_t *changes = json_object_get(line, "changes");
    struct buf texts = {0};
    for (size_t i = 0; i < json_array_size(changes); i++)
        buf_put_bytes(&texts, bytes_of_str(json_string_value(json_array_get(changes, i))));
    codes_emit_list_parts(e, "changes", buf_bytes(&texts));
    buf_free(&texts);
}

/* False: it is no JSON object, and was left out. */
static bool emit_line(struct emit *e, uint16_t router, struct bytes line)
{
    json_t *parsed = json_loadb((const char *)line.data, line.len, JSON_ALLOW_NUL, NULL);
    bool is_whole = json_is_object(parsed);
    if (is_whole) {
        emit_object(e, NULL);
        emit_unsigned(e, "router", router);
        emit_digits(e, "line", line); /* as it is */
        emit_parts_of_changes(e, parsed);
        emit_end(e);
    }
    json_decref(parsed);
    return is_whole;
}

/* "ROUTER-OFFSET." for each log that goes on. */
static void emit_cursor(struct emit *e, const struct audit_part *parts, size_t n)
{
    struct buf cursor = {0};
    for (const struct audit_part *p = parts; p < parts + n; p++) {
        char item[32];
        uint64_t end = p->offset + p->lines.len;
        if (end > 0)
            buf_put(&cursor, item,
                    (size_t)snprintf(item, sizeof item, "%u-%" PRIu64 ".", p->router, end));
    }
    if (cursor.len > 0)
        emit_text(e, "cursor", buf_bytes(&cursor));
    else
        emit_null(e, "cursor");
    buf_free(&cursor);
}

void audit_emit_page(struct emit *e, struct audit_part *parts, size_t n,
                     const struct audit_filter *f)
{
    struct buf text = {0};
    size_t n_wanted = 0, n_shown = 0;
    emit_array(e, "lines");
    for (struct audit_part *p; n_shown < f->limit && (p = newest(parts, n));) {
        struct bytes line = last_line(p);
        p->lines.len -= line.len + 1;
        buf_reset(&text);
        buf_put(&text, line.data, line.len);
        buf_put_u8(&text, 0);
        if (f->is_by_job && strstr((const char *)text.data, "_end\",\"job\":")) {
            n_wanted += !emit_line(e, p->router, line);
        } else if (is_wanted((const char *)text.data, f)) {
            n_wanted++;
            n_shown += emit_line(e, p->router, line);
        }
    }
    emit_end(e);
    emit_unsigned(e, "damaged", n_wanted - n_shown);
    emit_cursor(e, parts, n);
    buf_free(&text);
}

static bool take_number(const char **at, char after, uint64_t *out)
{
    size_t len = strspn(*at, "0123456789");
    if (len == 0 || len > 18 || (*at)[len] != after)
        return false;
    *out = strtoull(*at, NULL, 10);
    *at += len + 1;
    return true;
}

bool audit_read_cursor(const char *cursor, uint16_t router, uint64_t *end)
{
    uint64_t id, offset;
    *end = 0;
    do {
        if (!take_number(&cursor, '-', &id) || !take_number(&cursor, '.', &offset))
            return false;
        *end = id == router ? offset : *end;
    } while (*cursor);
    return true;
}
