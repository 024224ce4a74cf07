/* A streamed export. It holds one page, and asks for the next when the client has taken it:
 *
 *     page -> [its members' profiles] -> write -> drained -> page -> ...
 *
 * The answer begins with the first page, so early errors have their status. A later one writes an
 * error line and cuts the stream. With `history` or `statement`, an exporter makes the text. It
 * also makes the report of points, which has `counter`. */
#include "ask.h"

#include <cluster/schema_version.h>
#include <exporter/exporter.h>
#include <formats/export.h>
#include <formats/segments.h>
#include <reads/reads.h>
#include <base/coded.h>

#include <inttypes.h>
#include <stdlib.h>

/* Each member of a page with identities is one of the client's calls, which all requests share. */
enum { PAGE_ROWS = 2000, PAGE_ROWS_WITH_IDS = 128, EXPORTS_PER_SOURCE = 4 };
enum { PROGRESS_PEOPLE = 1000 };

struct exports {
    struct stream *first;
};

struct stream {
    struct stream *next; /* of the module's */
    char source[SOURCE_NAME_MAX + 1];
    struct ask *ask;
    struct export_plan plan;
    struct audited_job job;
    uint64_t people;                /* written so far */
    struct oneid_result *page;      /* the latest; NULL: none yet */
    struct arena arena;             /* of the page's identities */
    struct export_id_list *lists;   /* by row and namespace */
    const struct oneid_row **found; /* for export_keep_consenting */
    size_t open;                    /* calls in flight */
    struct schema_version *schema;  /* these four: with `history` */
    struct exporter *exporter;
    struct buf rows;
    bool is_draining;
    bool has_begun;
    enum oneid_code code; /* the first error */
    char text[240];
};

/* The read of one member's profile. */
struct member {
    struct stream *stream;
    struct export_id_list *lists;
    const struct oneid_row *row, **found;
};

/* --- ending --- */

/* Returns the exchange, which the caller must end. */
static struct exchange *release(struct stream *s)
{
    struct exports *all = exchange_module(s->ask->x, &EXPORT_MODULE);
    struct stream **at = &all->first;
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    if (s->job.has_begun)
        (void)oneid_then(
            audited_end(exchange_client(s->ask->x), &s->job, s->people, s->code == ONEID_OK), NULL,
            NULL);
    oneid_result_free(s->page);
    arena_close(&s->arena);
    exporter_close(s->exporter);
    schema_version_drop(s->schema);
    buf_free(&s->rows);
    return s->ask->x;
}

static void note_error(struct stream *s, enum oneid_code code, const char *text)
{
    if (s->code != ONEID_OK)
        return;
    s->code = code;
    (void)snprintf(s->text, sizeof s->text, "%s", text);
}

/* For clients that miss the cut, as behind an HTTP/1.0 proxy. The CSV line has an open quote. */
static void write_error_line(const struct stream *s)
{
    struct exchange *x = s->ask->x;
    if (s->plan.csv) {
        (void)fprintf(exchange_out(x), "\"ERROR: the export is incomplete: %s",
                      oneid_code_text(s->code));
        return;
    }
    exchange_write_error(x, "incomplete", s->text);
}

/* True: the export has ended. No call may be open. */
static bool stop_if_failed(struct stream *s)
{
    struct exchange *x = s->ask->x;
    if (exchange_is_gone(x))
        note_error(s, ONEID_ERR_CANCELLED, CODED(export_cancelled, "the export was cancelled"));
    if (s->code == ONEID_OK)
        return false;
    if (s->has_begun)
        write_error_line(s);
    exchange_fail_call(release(s), s->code, s->text);
    return true;
}

static void resume_events(void *ctx);

/* Reads of profiles and histories end soon by themselves. */
static void on_gone(void *ctx)
{
    struct stream *s = ctx;
    if (s->exporter)
        resume_events(s);
    else if (s->open > 0)
        (void)oneid_cancel(exchange_gateway(s->ask->x)->client, s->ask->call);
    else
        (void)stop_if_failed(s);
}

/* --- pages --- */

static void ask_page(void *ctx);

static void begin_answer(struct stream *s, const struct oneid_result *first, const char *name)
{
    struct exchange *x = s->ask->x;
    char number[24], disposition[NAME_MAX_LEN + sizeof "attachment; filename=.jsonl"];
    (void)snprintf(number, sizeof number, "%" PRIu64, result_totals(first).in_flight_merges);
    exchange_add_header(x, "Oneid-In-Flight-Merges", number);
    ask_add_notes(s->ask, first);
    (void)snprintf(disposition, sizeof disposition, "attachment; filename=%s.%s", name,
                   s->plan.csv ? "csv" : "jsonl");
    exchange_add_header(x, "Content-Disposition", disposition);
    const char *csv = s->plan.is_gbk ? "text/csv; charset=gb18030" : "text/csv; charset=utf-8";
    exchange_stream(x, 200, s->plan.csv ? csv : "application/x-ndjson");
    s->has_begun = true;
}

/* Goes on once the page's last call has ended. */
static void write_page(struct stream *s)
{
    struct buf text = {0};
    if (s->open > 0 || stop_if_failed(s))
        return;
    if (!s->has_begun) {
        begin_answer(s, s->page, "members");
        export_write_head(&text, &s->plan);
    }
    struct oneid_rows kept =
        export_keep_consenting(&s->plan, oneid_result_rows(s->page), s->found, s->lists);
    export_write_page(&text, &s->plan, &kept, s->lists);
    exchange_write(s->ask->x, buf_bytes(&text));
    buf_free(&text);
    s->people += kept.n_rows;
    if (*oneid_result_cursor(s->page))
        exchange_flush(s->ask->x, ask_page, s);
    else
        exchange_end(release(s));
}

static void start_call(struct stream *s, struct oneid_call *call, oneid_cb cb, void *ctx)
{
    enum oneid_code code = oneid_then(call, cb, ctx);
    if (code == ONEID_OK)
        s->open++;
    else
        note_error(s, code, oneid_error_text());
}

/* A member that was erased meanwhile has no identities. */
static void on_profile(void *ctx, const struct oneid_result *r)
{
    const struct member *m = ctx;
    struct stream *s = m->stream;
    const struct oneid_profile *p = oneid_result_profile(r);
    s->open--;
    if (oneid_profile_has_consent(p, s->plan.consent))
        *m->found = m->row;
    if (p && !export_take_ids(m->lists, &s->plan, p, &s->arena))
        note_error(s, ONEID_ERR_NOMEM, "out of memory");
    else if (!p && oneid_result_code(r) != ONEID_ERR_NOT_FOUND)
        note_error(s, oneid_result_code(r), oneid_result_text(r));
    write_page(s);
}

static void ask_profiles(struct stream *s, const struct oneid_rows *page)
{
    size_t n = page->n_rows, width = s->plan.ids.n;
    arena_reset(&s->arena);
    s->lists = arena_zalloc(&s->arena, (n * width + 1) * sizeof *s->lists);
    struct member *members = arena_alloc(&s->arena, (n + 1) * sizeof *members);
    s->found = arena_zalloc(&s->arena, (n + 1) * sizeof(struct oneid_row *));
    if (!s->lists || !s->found || !members) {
        note_error(s, ONEID_ERR_NOMEM, "out of memory");
        return;
    }
    for (size_t i = 0; i < n && s->code == ONEID_OK; i++) {
        members[i] = (struct member){s, &s->lists[i * width], page->rows[i], &s->found[i]};
        start_call(s, oneid_get(exchange_client(s->ask->x), NULL, page->rows[i]->one_id, 0),
                   on_profile, &members[i]);
    }
}

/* The cursor of a partial page goes on with the missing shard, so only an empty one is an error. */
static void on_page(void *ctx, const struct oneid_result *r)
{
    struct stream *s = ctx;
    const struct oneid_rows *page = oneid_result_rows(r);
    s->open--;
    oneid_result_free(s->page);
    s->page = oneid_result_copy(r);
    s->job.has_begun |= page != NULL;
    if (!page)
        note_error(s, oneid_result_code(r), oneid_result_text(r));
    else if (oneid_result_is_partial(r) && page->n_rows == 0)
        note_error(s, ONEID_ERR_UNAVAILABLE,
                   CODED(shards_too_late, "not every shard answered within the deadline"));
    else if (export_reads_members(&s->plan) && !exchange_is_gone(s->ask->x))
        ask_profiles(s, page);
    write_page(s);
}

static void ask_page(void *ctx)
{
    struct stream *s = ctx;
    struct oneid_call *call = audited_export(
        exchange_client(s->ask->x), &s->job, s->ask->query.expr, s->plan.fields.names,
        s->plan.fields.n, s->page ? oneid_result_cursor(s->page) : NULL,
        export_reads_members(&s->plan) ? PAGE_ROWS_WITH_IDS : PAGE_ROWS);
    s->ask->call = oneid_call_number(call);
    start_call(s, call, on_page, s);
    if (s->open == 0)
        (void)stop_if_failed(s);
}

/* --- histories --- */

/* Writes the progress, or the whole report. */
static void write_report(struct stream *s, const struct exporter_progress *p)
{
    struct exchange *x = s->ask->x;
    struct emit e;
    if (!s->has_begun) {
        ask_add_notes(s->ask, p->first);
        exchange_stream(x, 200, s->ask->query.progress ? "application/x-ndjson" : EXCHANGE_JSON);
    }
    s->has_begun = true;
    s->people = p->people;
    emit_init(&e, exchange_out(x));
    exporter_emit_report(&e, p);
    if (p->sums)
        exchange_end(release(s));
    else
        exchange_flush(x, NULL, NULL);
}

static void write_events(void *ctx)
{
    struct stream *s = ctx;
    struct exchange *x = s->ask->x;
    const struct exporter_progress *p = exporter_progress(s->exporter);
    if (s->is_draining)
        return;
    if (exchange_is_gone(x))
        exporter_cancel(s->exporter);
    enum exporter_state state = exporter_step(s->exporter, &s->rows);
    if (state == EXPORTER_WAITS) {
        if (s->ask->query.progress && p->people / PROGRESS_PEOPLE != s->people / PROGRESS_PEOPLE)
            write_report(s, p);
        return;
    }
    s->people = p->people;
    note_error(s, p->code, p->text);
    if (state == EXPORTER_ENDED && p->note[0] && !p->sums) /* rows have no place for a warning */
        note_error(s, ONEID_ERR_CONFLICT, p->note);
    if (stop_if_failed(s))
        return;
    if (p->sums) {
        write_report(s, p);
        return;
    }
    if (!s->has_begun)
        begin_answer(s, p->first, s->ask->query.history ? s->ask->query.history : "statement");
    exchange_write(x, buf_bytes(&s->rows));
    buf_reset(&s->rows);
    s->is_draining = state == EXPORTER_IS_FULL;
    if (s->is_draining)
        exchange_flush(x, resume_events, s);
    else
        exchange_end(release(s));
}

static void resume_events(void *ctx)
{
    struct stream *s = ctx;
    s->is_draining = false;
    write_events(s);
}

static struct oneid_client *client_of(void *ctx)
{
    return exchange_client(((struct stream *)ctx)->ask->x);
}

static enum error_code open_exporter(struct stream *s, const struct oneid_schema *live,
                                     struct error *err)
{
    const struct query *q = &s->ask->query;
    if (schema_version_open_with(live->version, bytes_of_str(live->text),
                                 bytes_of_str(live->built_in_events), &s->schema, err) != ERR_OK)
        return err->code;
    struct exporter_options o = {.expr = q->expr,
                                 .event = q->history,
                                 .counter = q->counter ? q->counter : q->statement,
                                 .by = q->counter ? &q->by : NULL,
                                 .during = q->during,
                                 .has_lines = q->lines,
                                 .plan = &s->plan,
                                 .schema = schema_version_schema(s->schema),
                                 .job = &s->job,
                                 .client = client_of,
                                 .on_answer = write_events,
                                 .ctx = s};
    return exporter_open(&o, &s->exporter, err);
}

static void on_schema(void *ctx, const struct oneid_result *r)
{
    struct stream *s = ctx;
    const struct oneid_schema *live = oneid_result_schema(r);
    struct error err;
    s->open--;
    if (!live)
        note_error(s, oneid_result_code(r), oneid_result_text(r));
    else if (open_exporter(s, live, &err) != ERR_OK)
        note_error(s, err.code == ERR_USAGE ? ONEID_ERR_INVALID : ONEID_ERR_UNAVAILABLE, err.msg);
    if (!stop_if_failed(s))
        write_events(s);
}

/* In the gateway's name, because a restricted source may not read it. */
static void ask_schema(struct stream *s)
{
    struct oneid_call *call = oneid_schema_get(exchange_gateway(s->ask->x)->client, 0);
    s->ask->call = oneid_call_number(call);
    start_call(s, call, on_schema, s);
    if (s->open == 0)
        (void)stop_if_failed(s);
}

/* --- the request --- */

/* NULL: the parameters are valid. */
static const char *find_mistake(const struct query *q, const struct schema *schema)
{
    if (q->lines && !q->history)
        return "lines: name their event, as in history=order";
    if (q->ids.n > EXPORT_NAMESPACES_MAX)
        return CODED(export_too_many_namespaces, "ids: expected up to 16 namespaces");
    for (size_t i = 0; i < q->ids.n; i++) {
        if (!schema_namespace_by_name(schema, bytes_of_str(q->ids.names[i])))
            return CODED(export_namespace_unknown,
                         "ids: expected namespaces of the gateway's cluster file");
    }
    return NULL;
}

static bool has_room(const struct exports *all, const char *source)
{
    size_t n = 0;
    for (const struct stream *s = all->first; s; s = s->next)
        n += strcmp(s->source, source) == 0;
    return n < EXPORTS_PER_SOURCE;
}

static void begin_stream(struct ask *a, const struct export_plan *plan)
{
    struct exchange *x = a->x;
    struct exports *all = exchange_module(x, &EXPORT_MODULE);
    if (!has_room(all, exchange_source(x)->name)) {
        exchange_fail(x, 429, "busy",
                      CODED(too_many_exports, "this source has %d exports running: let one end"),
                      EXPORTS_PER_SOURCE);
        return;
    }
    struct stream *s = exchange_alloc(x, sizeof *s);
    s->ask = a;
    s->plan = *plan;
    s->job = audited_job_of_export(s->plan.ids.names, s->plan.ids.n);
    memcpy(s->source, exchange_source(x)->name, sizeof s->source);
    s->next = all->first;
    all->first = s;
    exchange_on_gone(x, on_gone, s);
    if (a->query.history || a->query.statement || a->query.counter)
        ask_schema(s);
    else
        ask_page(s);
}

void reads_export(struct exchange *x)
{
    struct ask *a = ask_begin(
        x,
        "expr, fields, ids, format, raw, excel, bom, encoding, consent, history, lines, statement");
    if (!a || !ask_require(a, "expr", a->query.expr))
        return;
    const struct query *q = &a->query;
    struct error err;
    struct export_plan plan = {.fields = q->fields, .ids = q->ids};
    struct export_form form = {q->format, q->encoding, q->raw, q->excel, q->bom};
    enum error_code rc = export_set_form(&plan, &form, &err);
    if (rc == ERR_OK)
        rc = export_set_consent(&plan, q->consent, &a->query.expr, exchange_arena(x), &err);
    const char *mistake =
        rc != ERR_OK ? err.msg : find_mistake(q, &exchange_gateway(x)->config->schema);
    if (mistake) {
        exchange_fail(x, 400, "invalid", "%s", mistake);
        return;
    }
    if (q->statement && !(exchange_source(x)->rights & SOURCE_STATEMENT))
        exchange_fail(x, 403, "forbidden", "statement: this also needs the right 'statement'");
    else
        begin_stream(a, &plan);
}

void reads_points_report(struct exchange *x)
{
    struct ask *a = ask_begin(x, "expr, counter, by, during, booked, progress");
    if (a && query_is_given(&a->query, "booked") && !a->query.booked)
        exchange_fail(x, 400, "invalid",
                      "booked: the report counts each change on its own day; leave it out, or "
                      "export the statements for the orders' days");
    else if (a && ask_require(a, "expr", a->query.expr) &&
             ask_require(a, "counter", a->query.counter))
        begin_stream(a, &(struct export_plan){0});
}

static enum error_code start_module(const struct gateway *g, void **state, struct error *err)
{
    (void)g;
    *state = calloc(1, sizeof(struct exports));
    return *state ? ERR_OK : error_set(err, ERR_NOMEM, "out of memory");
}

const struct module EXPORT_MODULE = {.start = start_module, .close = free};
