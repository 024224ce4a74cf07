#include "job.h"

#include "seal.h"
#include "turns.h"

#include <base/birthday.h>
#include <base/clock.h>
#include <base/text.h>
#include <cluster/terms.h>
#include <ingest/schema.h>
#include <proto/grant.h>
#include <proto/source_check.h>
#include <base/coded.h>

#include <assert.h>
#include <sodium.h>
#include <stdarg.h>

/* --- ends --- */

static void release(struct job *j)
{
    turns_leave(j);
    while (j->n_kept > 0)
        oneid_result_free(j->kept[--j->n_kept]);
}

bool job_fail(struct job *j, unsigned status, const char *code, const char *fmt, ...)
{
    char text[512];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    release(j);
    exchange_fail(j->x, status, code, "%s", text);
    return false;
}

bool job_check(struct job *j, const struct oneid_result *r)
{
    if (oneid_result_code(r) == ONEID_OK)
        return true;
    release(j);
    exchange_fail_call(j->x, oneid_result_code(r), oneid_result_text(r));
    return false;
}

struct emit *job_answer(struct job *j)
{
    emit_init(&j->json, exchange_out(j->x));
    emit_object(&j->json, NULL);
    return &j->json;
}

void job_send(struct job *j)
{
    emit_end(&j->json);
    release(j);
    exchange_send(j->x, 200, EXCHANGE_JSON);
}

/* --- the start --- */

const struct schema *job_schema(const struct job *j)
{
    return intake_rules(j->x).schema;
}

/* Routers block a source with a misspelt list, but job_client does not show them any. */
static void on_schema(void *ctx, struct exchange *x)
{
    struct job *j = ctx;
    struct error err;
    if (source_check(exchange_source(x), job_schema(j), &err) == ERR_OK)
        j->start(j);
    else
        job_fail(j, 403, "forbidden",
                 CODED_AROUND(source_blocked, (1), "the source is blocked: %s"), err.msg);
}

static void begin(struct exchange *x, const char *allowed, void (*start)(struct job *j),
                  bool takes_url)
{
    struct error err;
    const char *name;
    struct job *j = exchange_alloc(x, sizeof *j);
    *j = (struct job){
        .x = x, .query = {.allowed = allowed, .arena = exchange_arena(x)}, .start = start};
    enum error_code rc = query_take_json(&j->query, exchange_body(x), &err);
    for (size_t i = 0; takes_url && rc == ERR_OK && (name = exchange_query_name(x, i)); i++)
        rc = query_take_text(&j->query, name, exchange_query(x, name), &err);
    if (!takes_url && exchange_query_name(x, 0))
        job_fail(j, 400, "invalid", "parameters belong in the body, not in the URL");
    else if (rc == ERR_TOO_LARGE)
        job_fail(j, 413, "too_large", "%s", err.msg);
    else if (rc != ERR_OK)
        job_fail(j, 400, "invalid", "%s", err.msg);
    else if (sodium_init() < 0)
        job_fail(j, 500, "internal", "libsodium cannot start");
    else
        intake_await(x, on_schema, j);
}

void job_begin(struct exchange *x, const char *allowed, void (*start)(struct job *j))
{
    begin(x, allowed, start, false);
}

void job_begin_with_url(struct exchange *x, const char *allowed, void (*start)(struct job *j))
{
    begin(x, allowed, start, true);
}

size_t job_assigned(const struct job *j, struct oneid_value *out)
{
    size_t n = 0;
    const char *lines = exchange_source(j->x)->assign;
    for (struct bytes name, value; terms_next(&lines, &name, &value);)
        out[n++] = (struct oneid_value){exchange_keep(j->x, name), ONEID_TEXT,
                                        .text = {exchange_keep(j->x, value), value.len}};
    return n;
}

bool job_check_birthdays(struct job *j, const struct oneid_value *traits, size_t n)
{
    const int32_t today = clock_day_of_ms(clock_wall_ms());
    for (const struct oneid_value *v = traits; n-- > 0; v++) {
        const struct schema_trait *t = schema_trait_by_name(job_schema(j), bytes_of_str(v->name));
        const struct bytes text = text_trim(bytes_of_str_of(v->text));
        struct birthday parts;
        int32_t day, age;
        if (t && t->is_birthday && v->type == ONEID_TEXT &&
            (iso_time_parse_day(text, &day) || birthday_parse(text, &day)) &&
            birthday_split(day, &parts) && parts.year && !birthday_age(day, today, &age))
            return job_fail(j, 400, "invalid", "traits: '%s' is a birthday in the future; check it",
                            t->name);
    }
    return true;
}

/* --- calls --- */

/* NULL: the source has no scope. */
static const char *scope_line(struct exchange *x)
{
    struct bytes scope;
    if (!terms_find(exchange_source(x)->permissions, "scope", &scope))
        return NULL;
    size_t size = sizeof "scope=\n" + scope.len;
    char *line = exchange_alloc(x, size);
    (void)snprintf(line, size, "scope=%.*s\n", (int)scope.len, (const char *)scope.data);
    return line;
}

struct oneid_client *job_client(struct job *j)
{
    j->relay = (struct oneid_relay){.size = sizeof j->relay,
                                    .source = exchange_relay(j->x)->source,
                                    .permissions = scope_line(j->x),
                                    .reason = j->query.reason,
                                    .ticket = j->query.ticket};
    return oneid_relay(exchange_gateway(j->x)->client, &j->relay);
}

static void on_result(void *ctx, const struct oneid_result *r)
{
    struct job *j = ctx;
    allowance_note_result(j->x, r);
    j->then(j, r);
}

void job_call(struct job *j, struct oneid_call *call, job_step_cb then)
{
    j->then = then;
    enum oneid_code code = oneid_then(call, on_result, j);
    if (code == ONEID_OK)
        return;
    release(j);
    exchange_fail_call(j->x, code, oneid_error_text());
}

static void on_reserved(void *ctx, bool is_granted)
{
    struct job *j = ctx;
    (is_granted ? j->start : release)(j);
}

void job_reserve(struct job *j, const struct allowance_request *request,
                 void (*then)(struct job *j))
{
    j->start = then;
    allowance_reserve(j->x, request, on_reserved, j);
}

const struct oneid_result *job_keep(struct job *j, const struct oneid_result *r)
{
    assert(j->n_kept < JOB_KEPT_MAX);
    return j->kept[j->n_kept++] = oneid_result_copy(r);
}

/* --- keys --- */

static bool take_identity(struct job *j, const char *name, const char *text, const char *expected,
                          struct key *out)
{
    struct bytes whole = bytes_of_str(text);
    *out = (struct key){0};
    if (whole.len == 0)
        return job_fail(j, 400, "invalid", "%s: missing", name);
    if (seal_is(SEAL_REF, text) &&
        !seal_open(SEAL_REF, exchange_source(j->x), text, exchange_arena(j->x), &whole))
        return job_fail(j, 400, "invalid",
                        CODED(ref_expired, "%s: this ref is not yours, or is too old; ask again"),
                        name);
    const uint8_t *colon = memchr(whole.data, ':', whole.len);
    if (!colon || colon == whole.data)
        return job_fail(j, 400, "invalid", "%s: expected %s", name, expected);
    size_t len = (size_t)(colon - whole.data);
    out->id = (struct oneid_identity){exchange_keep(j->x, bytes_of(whole.data, len)),
                                      {(const char *)colon + 1, whole.len - len - 1}};
    return true;
}

bool job_identity(struct job *j, const char *name, const char *text, struct key *out)
{
    return take_identity(j, name, text, "namespace:value, or a ref", out);
}

bool job_key(struct job *j, const char *name, const char *text, struct key *out)
{
    *out = (struct key){0};
    return (oneid_parse(text, &out->one_id) && out->one_id != 0) ||
           take_identity(j, name, text, "namespace:value, a ref, or a One-ID of 16 hex digits",
                         out);
}

bool job_writable_key(struct job *j, struct key *out)
{
    if (!job_identity(j, "key", j->query.key, out))
        return false;
    const struct oneid_identity *id = &out->id;
    struct bytes normal;
    const struct schema_namespace *ns =
        schema_namespace_by_name(job_schema(j), bytes_of_str(id->ns));
    if (!ns)
        return job_fail(j, 400, "invalid",
                        CODED(enrol_namespace_unknown, "key: unknown namespace"));
    if (!grant_may_write_ids(exchange_limits(j->x)->grant, ns))
        return job_fail(
            j, 403, "forbidden",
            CODED(enrol_identity_denied, "key: your permissions do not let you write '%s'"),
            ns->name);
    enum identity_verdict verdict = schema_normalize(ns, bytes_of(id->value.data, id->value.len),
                                                     exchange_arena(j->x), &normal);
    return verdict == IDENTITY_OK || job_fail(j, 400, "invalid", "the value of namespace '%s' %s",
                                              ns->name, identity_verdict_text(verdict));
}

const char *job_ref(const struct job *j, const struct oneid_identity *id)
{
    struct buf text = {0};
    buf_put(&text, id->ns, strlen(id->ns));
    buf_put_u8(&text, ':');
    buf_put(&text, id->value.data, id->value.len);
    const char *ref =
        seal_make(SEAL_REF, exchange_source(j->x), buf_bytes(&text), exchange_arena(j->x));
    buf_free(&text);
    return ref;
}
