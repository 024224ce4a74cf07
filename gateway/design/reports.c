/* Saved reports: entries of the directory that hold a question, and never an answer. */
#include <design/design.h>

#include <formats/design.h>
#include <http/mirror.h>
#include <oneid/admin.h>
#include <oneid/segments.h>
#include <proto/grant.h>
#include <base/coded.h>

#include <inttypes.h>

enum { PINNED_MAX = 12 };

struct saved {
    struct exchange *x;
    struct design_report report;
    uint64_t version; /* of one that is read */
    void (*checked)(struct saved *s);
};

static const struct oneid_directory_entry *find(const struct exchange *x)
{
    return mirror_find(exchange_gateway(x)->mirror, ONEID_ENTRY_REPORT, exchange_param(x, "name"));
}

static bool is_pinned(const struct oneid_directory_entry *e)
{
    return design_report_is_pinned(bytes_of(e->value.data, e->value.len));
}

/* NULL: ENDS the exchange. */
static const struct oneid_directory_entry *require(struct exchange *x)
{
    const struct oneid_directory_entry *e = find(x);
    if (!e)
        exchange_fail(x, 404, "not_found",
                      CODED(no_such_report, "there is no saved report of this name"));
    return e;
}

/* NULL: ENDS the exchange. */
static struct saved *parse(struct exchange *x, struct bytes json)
{
    struct error err;
    struct saved *s = exchange_alloc(x, sizeof *s);
    s->x = x;
    if (design_read_report(json, exchange_arena(x), &s->report, &err) == ERR_OK)
        return s;
    exchange_fail_input(x, &err);
    return NULL;
}

static void on_count(void *ctx, const struct oneid_result *r)
{
    struct saved *s = ctx;
    if (oneid_result_code(r) == ONEID_OK)
        s->checked(s);
    else
        exchange_fail_call(s->x, oneid_result_code(r), oneid_result_text(r));
}

/* The router decides whether the audience is valid for this caller. */
static void check_audience(struct saved *s, void (*checked)(struct saved *s))
{
    s->checked = checked;
    enum oneid_code code =
        oneid_then(oneid_count(exchange_client(s->x), s->report.expr, 0), on_count, s);
    if (code != ONEID_OK)
        exchange_fail_call(s->x, code, oneid_error_text());
}

/* --- reading --- */

static void list(void *x)
{
    const struct mirror *m = exchange_gateway(x)->mirror;
    struct emit e = emit_begin(exchange_out(x));
    emit_array(&e, "reports");
    for (size_t i = 0; i < mirror_count(m, ONEID_ENTRY_REPORT); i++) {
        const struct oneid_directory_entry *report = mirror_at(m, ONEID_ENTRY_REPORT, i);
        emit_object(&e, NULL);
        emit_string(&e, "name", report->name);
        emit_unsigned(&e, "version", report->version);
        if (is_pinned(report))
            emit_bool(&e, "pinned", true);
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

void design_reports_list(struct exchange *x)
{
    mirror_sync(x, list, x);
}

static void answer(struct saved *s)
{
    char version[48];
    (void)snprintf(version, sizeof version, ",\"version\":%" PRIu64 "}", s->version);
    exchange_write(s->x, bytes_of(s->report.json.data, s->report.json.len - 1));
    exchange_write(s->x, bytes_of_str(version));
    exchange_send(s->x, 200, EXCHANGE_JSON);
}

/* An audience may quote values of a hidden field. Other readers also get one that has become
 * invalid, so that they can mend it. */
static void show(void *x)
{
    const struct oneid_directory_entry *e = require(x);
    struct saved *s = e ? parse(x, bytes_of(e->value.data, e->value.len)) : NULL;
    if (!s)
        return;
    s->version = e->version;
    if (grant_hides(exchange_limits(x)->grant))
        check_audience(s, answer);
    else
        answer(s);
}

void design_report_get(struct exchange *x)
{
    mirror_sync(x, show, x);
}

/* --- writing --- */

static void on_written(void *x, uint64_t version)
{
    (void)version;
    exchange_send(x, 204, NULL);
}

/* An empty `json` removes it. */
static void write_entry(struct exchange *x, struct bytes json)
{
    const struct oneid_directory_entry *old = find(x);
    struct oneid_entry_change change = {.size = sizeof change,
                                        .kind = ONEID_ENTRY_REPORT,
                                        .remove = json.len == 0,
                                        .name = exchange_param(x, "name"),
                                        .value = {(const char *)json.data, json.len},
                                        .replaces = old ? old->version : 0};
    mirror_write(x, &change, on_written, x);
}

/* Two gateways may both take the last place. A report that has a place can still be replaced. */
static bool has_place(const struct exchange *x)
{
    const struct mirror *m = exchange_gateway(x)->mirror;
    const struct oneid_directory_entry *old = find(x);
    size_t n = 0;
    for (size_t i = 0; i < mirror_count(m, ONEID_ENTRY_REPORT); i++)
        n += is_pinned(mirror_at(m, ONEID_ENTRY_REPORT, i));
    return n < PINNED_MAX || (old && is_pinned(old));
}

static void save(void *ctx)
{
    const struct saved *s = ctx;
    if (design_report_is_pinned(s->report.json) && !has_place(s->x))
        exchange_fail(s->x, 409, "conflict",
                      CODED(dashboard_full, "the dashboard holds at most %d reports: unpin one"),
                      PINNED_MAX);
    else
        write_entry(s->x, s->report.json);
}

static void sync_and_save(struct saved *s)
{
    mirror_sync(s->x, save, s);
}

/* A report must be able to leave the dashboard when its audience has become invalid. */
static bool only_unpins(const struct saved *s)
{
    const struct oneid_directory_entry *old = find(s->x);
    const struct bytes json = s->report.json;
    return old && !grant_hides(exchange_limits(s->x)->grant) && old->value.len > json.len &&
           memcmp(old->value.data, json.data, json.len - 1) == 0;
}

void design_report_put(struct exchange *x)
{
    struct saved *s = parse(x, exchange_body(x));
    if (s && only_unpins(s))
        sync_and_save(s);
    else if (s)
        check_audience(s, sync_and_save);
}

static void drop(void *x)
{
    if (require(x))
        write_entry(x, bytes_of(NULL, 0));
}

void design_report_drop(struct exchange *x)
{
    mirror_sync(x, drop, x);
}
