#include "kept_jobs.h"

#include "show.h"

#include <audit/calls.h>
#include <base/alloc.h>
#include <proto/audit_job.h>

#include <stdlib.h>

enum { ARENA_MAX = 256 << 20 };

const char *kept_job_text(const json_t *job, const char *key)
{
    const char *text = json_string_value(json_object_get(job, key));
    return text ? text : "";
}

/* Each router that has served a page has a first line. The earliest describes the job. */
static void take_line(json_t *job, json_t *line)
{
    bool is_end = json_object_get(line, "people") != NULL;
    bool is_update = json_object_get(line, "changes") != NULL;
    const char *action = kept_job_text(line, "action");
    bool is_report = strstr(action, "points_report_") == action;
    (void)json_object_set_new(line, "action",
                              json_string(is_update   ? "update"
                                          : is_report ? "points_report"
                                                      : "export"));
    if (is_end)
        (void)json_object_set(job, "outcome", json_object_get(line, "outcome"));
    (void)json_object_del(line, "outcome");
    if (!is_end && strcmp(kept_job_text(line, "time"), kept_job_text(job, "time")) < 0)
        (void)json_object_update(job, line);
    else
        (void)json_object_update_missing(job, line);
}

static json_t *take_lines(struct kept_jobs *k, uint64_t id, struct bytes lines)
{
    char name[17];
    oneid_format(id, name);
    if (!json_object_get(k->all, name))
        (void)json_object_set_new(k->all, name,
                                  json_pack("{ssss}", "job", name, "outcome", "UNFINISHED"));
    json_t *job = json_object_get(k->all, name);
    for (const uint8_t *end; lines.len > 0 && (end = memchr(lines.data, '\n', lines.len));) {
        size_t len = (size_t)(end - lines.data) + 1;
        json_t *line = json_loadb((const char *)lines.data, len, JSON_ALLOW_NUL, NULL);
        if (json_is_object(line))
            take_line(job, line);
        json_decref(line);
        lines = bytes_of(end + 1, lines.len - len);
    }
    return job;
}

/* Leaves out zeros, which a power cut can leave. The caller frees the result. */
static uint64_t *numbers_of(ProtobufCBinaryData packed, size_t *n)
{
    uint64_t *all = alloc_or_abort(packed.len + sizeof *all);
    *n = 0;
    for (size_t at = 0; at + sizeof *all <= packed.len; at += sizeof *all) {
        all[*n] = bytes_load_u64(packed.data + at);
        *n += all[*n] != 0;
    }
    return all;
}

static bool take_part(struct kept_jobs *k, uint64_t id, const Oneid__V1__AuditPart *part)
{
    size_t n;
    if (part->lines.len + part->people.len == 0)
        return true;
    uint64_t *people = numbers_of(part->people, &n);
    bool ok = k->on_people(k->ctx, take_lines(k, id, bytes_of_binary(part->lines)), people, n);
    free(people);
    return ok;
}

/* Resets `arena`. NULL: the problem has been reported. */
static const Oneid__V1__AuditPeople *ask(struct oneid_client *c, uint64_t *jobs, size_t n,
                                         uint64_t offset, struct arena *arena)
{
    struct error err;
    struct oneid_result *r = session_wait(audited_people(c, jobs, n, offset));
    arena_reset(arena);
    const Oneid__V1__AuditPeople *m = generated_unpack(&oneid__v1__audit_people__descriptor,
                                                       audited_result_people(r), arena, &err);
    int rc = result_check(r);
    oneid_result_free(r);
    if (rc != EXIT_OK)
        return NULL;
    if (m && m->n_parts <= n && (m->n_parts > 0 || n == 0))
        return m;
    complain("the router's answer cannot be read; compare its version with this program's");
    return NULL;
}

static bool read_jobs(struct kept_jobs *k, struct oneid_client *c, uint64_t *jobs, size_t n,
                      struct arena *arena)
{
    uint64_t offset = 0;
    for (size_t at = 0; at < n;) {
        const Oneid__V1__AuditPeople *m =
            ask(c, jobs + at, n - at < AUDIT_QUERY_JOBS ? n - at : AUDIT_QUERY_JOBS, offset, arena);
        if (!m)
            return false;
        for (size_t i = 0; i < m->n_parts; i++) {
            if (!take_part(k, jobs[at + i], m->parts[i]))
                return false;
        }
        offset = m->offset;
        at += m->n_parts - (offset > 0);
    }
    return true;
}

static bool read_all_jobs(struct kept_jobs *k, struct oneid_client *c, struct arena *arena)
{
    size_t n;
    const Oneid__V1__AuditPeople *list = ask(c, NULL, 0, 0, arena);
    if (!list)
        return false;
    uint64_t *jobs = numbers_of(list->jobs, &n);
    bool ok = read_jobs(k, c, jobs, n, arena);
    free(jobs);
    return ok;
}

static bool read_router(struct kept_jobs *k, const struct options *o, const char *endpoint)
{
    struct options alone = *o;
    struct session s;
    struct arena arena;
    alone.routers[0] = endpoint;
    alone.n_routers = 1;
    arena_init(&arena, ARENA_MAX);
    bool ok = session_open(&s, &alone) == EXIT_OK &&
              (k->only ? read_jobs(k, s.client, &k->only, 1, &arena)
                       : read_all_jobs(k, s.client, &arena));
    if (!ok)
        complain("partial: the jobs of the router at %s are missing", endpoint);
    session_close(&s);
    arena_close(&arena);
    return ok;
}

bool kept_jobs_read(struct kept_jobs *k, const struct session *s, const struct options *o)
{
    bool ok = true;
    k->all = json_object();
    for (size_t i = 0; i < (o->n_routers ? o->n_routers : s->config->n_routers); i++)
        ok &= read_router(k, o, o->n_routers ? o->routers[i] : s->config->routers[i].listen);
    return ok;
}

/* --- showing --- */

/* A text, or a list of them. */
static void show_detail(FILE *out, const json_t *job, const char *key)
{
    const json_t *value = json_object_get(job, key);
    size_t n = json_is_array(value) ? json_array_size(value) : *kept_job_text(job, key) != '\0';
    if (n > 0)
        (void)fprintf(out, "  %-10s ", key);
    for (size_t i = 0; i < n; i++) {
        const json_t *item = json_is_array(value) ? json_array_get(value, i) : value;
        show_text(out, (struct oneid_str){json_string_value(item), json_string_length(item)});
        (void)fputs(i + 1 < n ? ", " : "\n", out);
    }
}

void kept_job_show(FILE *out, const json_t *job)
{
    static const char *const HEAD[] = {"time", "action", "job", "outcome"};
    static const char *const DETAILS[] = {"name",   "source",  "condition", "ids",
                                          "fields", "changes", "perhaps"};
    const json_t *people = json_object_get(job, "people");
    for (size_t i = 0; i < sizeof HEAD / sizeof *HEAD; i++) {
        (void)fputs(i ? "  " : "", out);
        show_text(out, oneid_str_of(kept_job_text(job, HEAD[i])));
    }
    (void)fputc('\n', out);
    for (size_t i = 0; i < sizeof DETAILS / sizeof *DETAILS; i++)
        show_detail(out, job, DETAILS[i]);
    if (people)
        (void)fprintf(out, "  people     %lld\n", (long long)json_integer_value(people));
}

void kept_job_emit(struct emit *e, const char *key, const json_t *job)
{
    size_t size = json_dumpb(job, NULL, 0, JSON_COMPACT);
    char *text = alloc_or_abort(size + 1);
    emit_digits(e, key, bytes_of(text, json_dumpb(job, text, size, JSON_COMPACT))); /* as it is */
    free(text);
}
