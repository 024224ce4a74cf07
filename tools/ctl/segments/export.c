/* export: members and chosen fields, page by page, in bounded memory. The next page is requested
 * before the current one is written. A new file appears only when it is complete. Standard output,
 * or a file that --cursor continues, always ends on a page boundary, and the cursor of the next
 * page is reported. An export with --history or --statement has no cursor.
 *
 * points-report is an export of statements that prints only their sums. */
#include "export.h"

#include "audit/job_end.h"
#include "commands.h"
#include "health/ticker.h"
#include "interrupt.h"
#include "other_case.h"
#include "table.h"

#include <cluster/schema_version.h>
#include <exporter/exporter.h>
#include <formats/names.h>
#include <base/clock.h>
#include <base/whole_file.h>
#include <oneid/imports.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { EXPORT_PAGE = 10000, BEGUN_MAX = 5, PROGRESS_MS = 500 };
enum { CONSENT_PAGE = 500 }; /* a page may wait for a slow reader after its test */
static const int64_t UNDO_RUNS = INT64_MAX;

struct export
{
    const struct options *o;
    struct session session;
    const char *expr;
    struct export_plan plan;
    struct audited_job job;
    struct arena names; /* of the plan */
    struct buf text;    /* of a page */
    struct export_ids ids;
    bool replaces;          /* --out without --cursor */
    struct whole_file file; /* if it replaces */
    FILE *appended;         /* --out with --cursor; unbuffered */
    off_t settled_bytes;    /* of whole pages in `appended`; -1: it is no regular file */
    FILE *out;              /* the file's stream, or standard output */
    struct buf last;        /* the cursor after the written rows, with its NUL */
    const char *cursor;     /* in `last`; NULL: nothing was written yet */
    bool at_end, failed, shows;
    bool is_lost; /* the cluster has dropped the listing */
    unsigned begun;
    uint64_t uncertain;    /* people who may be missing or duplicated */
    uint64_t unchecked;    /* of --history: see struct exporter_progress */
    uint64_t people, late; /* likewise */
    bool is_misused;       /* an option does not fit the schema */
    uint64_t written;
    msec_t began_ms, shown_ms;
    const struct names *by; /* these three: of points-report */
    struct table_form form;
    struct ticker *ticker;
};

static void fail(struct export *x, const char *text)
{
    if (!x->failed)
        complain("%s", text);
    x->failed = true;
}

/* --- the plan --- */

static bool uses_exporter(const struct options *o)
{
    return o->history || o->counter;
}

static bool ends_with(const char *path, const char *ending)
{
    const char *dot = path ? strrchr(path, '.') : NULL;
    return dot && strcasecmp(dot, ending) == 0;
}

/* NULL: the options go together. */
static const char *find_conflict(const struct options *o)
{
    if (o->consent && o->stale)
        return "--consent: a stale replica may lack a withdrawal; leave --stale out";
    if (o->history && o->stale)
        return "--history: stale replicas may disagree about a merge; leave --stale out";
    if (o->history && o->cursor)
        return "--cursor: an export with --history cannot be continued; begin it again";
    if (o->counter && (o->stale || o->cursor))
        return "--statement: it reads each member once, from the leaders; leave --stale and "
               "--cursor out";
    return o->lines && !o->history ? "--lines: name their event, as in --history order" : NULL;
}

static int make_plan(struct export *x)
{
    struct export_plan *p = &x->plan;
    const struct options *o = x->o;
    struct error err;
    struct export_form form = {o->format, o->encoding, o->raw, o->excel, o->bom};
    if (ends_with(o->out, ".xlsx") || ends_with(o->out, ".xls"))
        complain("--out: an export is not a workbook; for Excel give --excel --out FILE.csv");
    if (!o->format && ends_with(o->out, ".csv"))
        form.format = "csv";
    if (find_conflict(o)) {
        complain("%s", find_conflict(o));
        return EXIT_USAGE;
    }
    x->expr = o->args[0];
    if (export_set_form(p, &form, &err) != ERR_OK ||
        export_set_consent(p, o->consent, &x->expr, &x->names, &err) != ERR_OK) {
        complain("--%s", err.msg);
        return EXIT_USAGE;
    }
    if (!names_split(&x->names, o->fields, p->fields.names, NAMES_MAX, &p->fields.n)) {
        complain("--fields: expected up to %d names with commas between them", NAMES_MAX);
        return EXIT_USAGE;
    }
    return namespaces_parse(&p->ids, o->ids, &x->names);
}

/* --- the file --- */

static enum error_code open_to_append(struct export *x, struct error *err)
{
    struct stat st;
    int fd = open(x->o->out, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd >= 0 && fstat(fd, &st) == 0 &&
        (!S_ISREG(st.st_mode) || fchmod(fd, S_IRUSR | S_IWUSR) == 0) &&
        (x->appended = fdopen(fd, "a"))) {
        (void)setvbuf(x->appended, NULL, _IONBF, 0);
        x->settled_bytes = S_ISREG(st.st_mode) ? st.st_size : -1;
        return ERR_OK;
    }
    enum error_code rc = error_set_sys(err, ERR_IO, errno, "%s", x->o->out);
    if (fd >= 0)
        (void)close(fd);
    return rc;
}

static int open_file(struct export *x)
{
    struct error err;
    x->out = stdout;
    if (!x->o->out)
        return EXIT_OK;
    enum error_code rc = x->replaces ? whole_file_open(&x->file, x->o->out, S_IRUSR | S_IWUSR, &err)
                                     : open_to_append(x, &err);
    if (rc != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    x->out = x->replaces ? x->file.out : x->appended;
    return EXIT_OK;
}

/* Writes the text. A page counts as written once it is flushed. */
static bool settle(struct export *x)
{
    bool can_cut = x->appended && x->settled_bytes >= 0;
    if (x->text.len > 0)
        (void)fwrite(x->text.data, 1, x->text.len, x->out);
    buf_reset(&x->text);
    if (fflush(x->out) == 0 && !ferror(x->out)) {
        if (can_cut)
            x->settled_bytes = lseek(fileno(x->out), 0, SEEK_END);
        return true;
    }
    fail(x, "the output cannot be written");
    if (can_cut && ftruncate(fileno(x->out), x->settled_bytes) != 0)
        complain("%s ends within a page", x->o->out);
    return false;
}

/* --- pages --- */

static void show_progress(struct export *x, bool last)
{
    msec_t now = clock_mono_ms();
    if (!x->shows || (!last && now - x->shown_ms < PROGRESS_MS))
        return;
    x->shown_ms = now;
    double seconds = (double)(now - x->began_ms) / 1000;
    (void)fprintf(stderr, "\r%" PRIu64 " %s, %.0f/s%s", x->written,
                  uses_exporter(x->o) ? "rows" : "members",
                  (double)x->written / (seconds > 0 ? seconds : 0.001), last ? "\n" : "");
}

static struct oneid_call *start_page(const struct export *x, const char *cursor)
{
    return audited_export(x->session.client, &x->job, x->expr, x->plan.fields.names,
                          x->plan.fields.n, cursor, x->plan.consent ? CONSENT_PAGE : EXPORT_PAGE);
}

static void write_page(struct export *x, const struct oneid_rows *page, const char *cursor)
{
    bool ids = x->plan.ids.n > 0;
    struct oneid_rows kept = export_keep_consenting(&x->plan, page, x->ids.found, x->ids.lists);
    if (x->written == 0 && !(x->o->cursor && x->o->cursor[0]) && !x->cursor)
        export_write_head(&x->text, &x->plan);
    export_write_page(&x->text, &x->plan, &kept, ids ? x->ids.lists : NULL);
    if (!settle(x))
        return;
    x->written += kept.n_rows;
    x->at_end = cursor[0] == '\0';
    buf_reset(&x->last);
    buf_put(&x->last, cursor, strlen(cursor) + 1);
    x->cursor = (const char *)x->last.data;
    show_progress(x, x->at_end);
}

/* NULL: the page is unusable. */
static const struct oneid_rows *check_page(struct export *x, const struct oneid_result *r)
{
    const struct oneid_rows *page = oneid_result_rows(r);
    enum oneid_code code = oneid_result_code(r);
    if (!page) {
        x->is_lost = code == ONEID_ERR_TOO_OLD;
        if (code != ONEID_ERR_CANCELLED)
            complain_code(code, oneid_result_text(r));
        x->failed = true;
        return NULL;
    }
    x->job.has_begun = true;
    result_tell_notes(r);
    x->uncertain += result_totals(r).in_flight_merges;
    if (!oneid_result_is_partial(r) || page->n_rows > 0)
        return page;
    complain("not every shard answered within the deadline");
    x->failed = true;
    return NULL;
}

/* If a page waits for its profiles, the next page is not requested early. */
static void run_pages(struct export *x)
{
    struct oneid_client *client = x->session.client;
    struct oneid_call *next = NULL;
    bool reads_members = export_reads_members(&x->plan);
    while (!x->at_end && !x->failed && !interrupted()) {
        struct oneid_result *r =
            session_wait(next ? next : start_page(x, x->cursor ? x->cursor : x->o->cursor));
        const struct oneid_rows *page = check_page(x, r);
        const char *cursor = oneid_result_cursor(r);
        next = page && cursor[0] && !reads_members ? start_page(x, cursor) : NULL;
        if (next)
            (void)oneid_poll(client, 0); /* sends the request */
        if (page && reads_members && !export_ids_load(&x->ids, client, &x->plan, page))
            fail(x, x->ids.text);
        else if (page)
            write_page(x, page, cursor);
        oneid_result_free(r);
    }
    if (next)
        (void)oneid_then(next, NULL, NULL); /* closing the session cancels it */
}

/* --- histories --- */

static struct oneid_client *client_of(void *ctx)
{
    return ((struct export *)ctx)->session.client;
}

/* A pipe's reader does not see the exit status. The CSV line has an open quote. */
static void mark_incomplete(struct export *x)
{
    (void)fputs(
        x->plan.csv
            ? "\"ERROR: the export is incomplete\n"
            : "{\"error\":{\"code\":\"incomplete\",\"message\":\"the export is incomplete\"}}\n",
        x->out);
}

static void print_report(struct export *x, const struct exporter_progress *p)
{
    struct emit e;
    emit_init(&e, stdout);
    if (x->form.format == TABLE_JSON) {
        exporter_emit_report(&e, p);
        return;
    }
    const struct oneid_table *table = points_sums_table(p->sums);
    if (table)
        table_print(&x->form, table, SIZE_MAX, NULL);
    else
        fail(x, "out of memory");
}

static void drive(struct export *x, struct exporter *e)
{
    const struct exporter_progress *p = exporter_progress(e);
    for (enum exporter_state state = EXPORTER_WAITS; state != EXPORTER_ENDED;) {
        if (interrupted() || x->failed)
            exporter_cancel(e);
        state = exporter_step(e, &x->text);
        if (state == EXPORTER_WAITS)
            (void)oneid_poll(x->session.client, -1);
        else if (settle(x))
            x->written = p->rows;
        show_progress(x, state == EXPORTER_ENDED);
        if (p->members)
            ticker_say(x->ticker, "%" PRIu64 " of %" PRIu64 " members", p->people, p->members);
    }
    ticker_hush(x->ticker);
    if (p->note[0])
        complain("warning: %s", p->note);
    if (p->sums)
        print_report(x, p);
    x->at_end = p->code == ONEID_OK;
    x->is_lost = p->code == ONEID_ERR_TOO_OLD;
    x->unchecked = p->unchecked;
    x->people = p->people;
    x->late = p->late;
    if (x->at_end) {
        result_tell_notes(p->first);
        x->uncertain = result_totals(p->first).in_flight_merges;
        return;
    }
    if (p->first && !x->by)
        mark_incomplete(x);
    if (p->code != ONEID_ERR_CANCELLED)
        complain_code(p->code, p->text);
}

static void export_events(struct export *x, const struct cluster_config *config)
{
    struct exporter *e = NULL;
    struct error err;
    struct exporter_options o = {.expr = x->expr,
                                 .event = x->o->history,
                                 .counter = x->o->counter,
                                 .by = x->by,
                                 .during = x->o->during,
                                 .has_lines = x->o->lines,
                                 .plan = &x->plan,
                                 .schema = &config->schema,
                                 .job = &x->job,
                                 .client = client_of,
                                 .ctx = x};
    if (clock_set_timezone(config->timezone) != 0) {
        complain("this system lacks the time zone %s; install tzdata", config->timezone);
    } else if (exporter_open(&o, &e, &err) != ERR_OK) {
        x->is_misused = err.code == ERR_USAGE;
        complain("%s%s", x->is_misused ? "--" : "", err.msg);
    } else {
        if (x->o->history && config->schema.has_walk_ins)
            complain("note: an export has only members' events; 'oneidctl report true --of %s' "
                     "also adds up those of walk-ins",
                     x->o->history);
        drive(x, e);
    }
    exporter_close(e);
}

/* A restricted key may not read the schema, so its columns come from the cluster file. */
static void run_histories(struct export *x)
{
    struct oneid_result *r = session_wait(oneid_schema_get(x->session.client, 0));
    const struct oneid_schema *live = oneid_result_schema(r);
    struct schema_version *v = NULL;
    struct error err;
    bool is_denied = oneid_result_code(r) == ONEID_ERR_DENIED;
    if (is_denied && x->session.config)
        export_events(x, x->session.config);
    else if (is_denied)
        complain("--%s: this key may not read the schema; give a cluster file with -c in "
                 "place of --router",
                 x->by           ? "counter"
                 : x->o->counter ? "statement"
                                 : "history");
    else if (!live)
        complain_code(oneid_result_code(r), oneid_result_text(r));
    else if (schema_version_open_with(live->version, bytes_of_str(live->text),
                                      bytes_of_str(live->built_in_events), &v, &err) != ERR_OK)
        complain("the schema cannot be read: %s", err.msg);
    else
        export_events(x, v->config);
    schema_version_drop(v);
    oneid_result_free(r);
}

/* --- the command --- */

static int keep_file(struct export *x)
{
    struct error err;
    if (!x->replaces || whole_file_keep(&x->file, &err) == ERR_OK)
        return EXIT_OK;
    complain("%s", err.msg);
    return EXIT_PROBLEM;
}

static int conclude(struct export *x)
{
    if (x->at_end && !x->failed && x->uncertain)
        complain("people merged while the export began: at most %" PRIu64
                 " of them are missing or twice",
                 x->uncertain);
    if (x->at_end && !x->failed)
        return keep_file(x);
    if (interrupted() && !x->by)
        complain("interrupted after %" PRIu64 " %s", x->written,
                 uses_exporter(x->o) ? "rows" : "members");
    if (x->replaces)
        complain("%s was not written", x->o->out);
    else if (x->cursor && !x->is_lost)
        complain("go on with --cursor %s", x->cursor);
    return x->is_misused ? EXIT_USAGE : EXIT_PROBLEM;
}

/* A file export can restart after a failover; the new leader does not know the listing. */
static bool begin_again(struct export *x)
{
    if (!x->is_lost || !x->replaces || interrupted() || ++x->begun == BEGUN_MAX)
        return false;
    whole_file_drop(&x->file);
    if (open_file(x) != EXIT_OK)
        return false;
    complain("beginning again");
    x->is_lost = x->failed = x->at_end = false;
    x->cursor = NULL;
    x->written = x->uncertain = 0;
    return true;
}

/* The cluster's total so far; -1: unknown. A stale export does not wait for leaders. */
static int64_t count_merges(const struct export *x)
{
    if (x->o->stale)
        return -1;
    struct oneid_result *r = session_wait(oneid_stats(x->session.client, 0));
    const struct oneid_figures *f = oneid_result_figures(r);
    int64_t n = f && !oneid_result_is_partial(r) ? 0 : -1;
    for (size_t i = 0; n >= 0 && i < f->n_shards; i++)
        n += (int64_t)f->shards[i]->merges;
    oneid_result_free(r);
    return n;
}

/* When the newest undo was decided; 0: never, or unknown. UNDO_RUNS: one is under way. */
static int64_t find_newest_undo(const struct export *x)
{
    struct oneid_result *r = session_wait(oneid_imports(x->session.client, 0, 0));
    const struct oneid_imports *list = oneid_result_imports(r);
    int64_t newest_ms = 0;
    for (size_t i = 0; list && i < list->n_imports; i++) {
        const struct oneid_import *import = list->imports[i];
        int64_t ms = import->state == ONEID_IMPORT_UNDOING ? UNDO_RUNS : import->undone_ms;
        newest_ms = ms > newest_ms ? ms : newest_ms;
    }
    oneid_result_free(r);
    return newest_ms;
}

/* `before` and `undo_ms` are from the export's beginning. */
static void tell_merges_since(const struct export *x, int64_t before, int64_t undo_ms)
{
    int64_t now = before >= 0 && x->at_end && !x->failed ? count_merges(x) : -1;
    if (now > before && x->o->history && (undo_ms == UNDO_RUNS || find_newest_undo(x) > undo_ms))
        complain("warning: an import was undone during the export, and people merged. The events "
                 "of a person who parted and merged may be missing; export again");
    if (x->at_end && x->unchecked && (now != before || now < 0 || x->late))
        complain("note: %" PRIu64 " events look like many others, so a merge or an unlink during "
                 "the export may have doubled some; give events a key or their exact time",
                 x->unchecked);
    if (now > before && !uses_exporter(x->o))
        complain("note: %" PRId64 " merges happened during the export: so many rows at most repeat "
                 "identities or values of another row",
                 now - before);
}

static int run(struct export *x)
{
    int rc = session_open_interruptible(&x->session, x->o);
    if (rc == EXIT_OK)
        rc = namespaces_check(&x->plan.ids, x->session.config);
    if (rc == EXIT_OK)
        rc = open_file(x);
    if (rc != EXIT_OK)
        return rc;
    x->job = audited_job_of_export(x->plan.ids.names, x->plan.ids.n);
    x->began_ms = clock_mono_ms();
    x->shows = isatty(STDERR_FILENO) && x->o->out;
    int64_t merges = count_merges(x);
    int64_t undo_ms = merges >= 0 && x->o->history ? find_newest_undo(x) : 0;
    do {
        if (uses_exporter(x->o))
            run_histories(x);
        else
            run_pages(x);
    } while (begin_again(x));
    tell_merges_since(x, merges, undo_ms);
    if (x->at_end && (x->by ? x->people : x->written) == 0 && !x->o->cursor)
        other_case_tell(x->o, x->session.client);
    rc = conclude(x);
    job_end_send(x->session.client, &x->job, uses_exporter(x->o) ? x->people : x->written,
                 rc == EXIT_OK);
    return rc;
}

static int run_export(const struct options *o)
{
    struct export x = {.o = o, .replaces = o->out && !o->cursor};
    int rc = make_plan(&x);
    if (rc == EXIT_OK && o->args[0][0] == '\0') {
        complain_code(ONEID_ERR_SYNTAX, "column 1: an expression is expected");
        rc = EXIT_PROBLEM;
    }
    if (rc == EXIT_OK)
        rc = run(&x);
    session_close(&x.session);
    whole_file_drop(&x.file);
    if (x.appended && fclose(x.appended) != 0) {
        complain("%s cannot be written", o->out);
        rc = EXIT_PROBLEM;
    }
    export_ids_close(&x.ids);
    arena_close(&x.names);
    buf_free(&x.text);
    buf_free(&x.last);
    return rc;
}

static const struct command_option EXPORT_OPTIONS[] = {
    OPTION_TEXT("fields", "A,B,...", fields,
                "traits, level, tags, channels; one_id always comes first\n"
                "Also computed traits, and measures such as count(order, 30d)"),
    OPTION_TEXT("ids", "NS,NS,...", ids,
                "identities of these namespaces as well (slower: they are not indexed)"),
    OPTION_ONCE("history", "EVENT", history,
                "a row for each such event of the members, net of refunds: order"),
    OPTION_FLAG("lines", lines, "with --history: a row for each line of these events"),
    OPTION_ONCE("statement", "COUNTER", counter,
                "a row for each change of this counter: points\n"
                "Then --fields chooses among the records' fields: order.shop"),
    OPTION_ONCE("consent", "NAME", consent,
                "only members with this consent; it is tested again for each page\n"
                "It leaves out the numbers and addresses that they have given up"),
    OPTION_TEXT("format", "FORMAT", format,
                "jsonl or csv (default: csv if --out ends in .csv, else jsonl)"),
    OPTION_FLAG("excel", excel,
                "csv that Excel opens as it is: Chinese, phones and long ids stay whole"),
    OPTION_FLAG("bom", bom, "csv: begin with a byte order mark, as --excel does"),
    OPTION_TEXT("encoding", "NAME", encoding, "csv: utf-8 (default) or gbk"),
    OPTION_FLAG("raw", raw, "csv: no ' before text that a spreadsheet would run as a formula"),
    OPTION_TEXT("out", "FILE", out,
                "write to FILE, not standard output; mode 0600, it holds personal data"),
    OPTION_TEXT("cursor", "C", cursor,
                "continue where an interrupted export ended; with --out, append to FILE"),
    OPTION_STALE,
    OPTIONS_END};
COMMAND(EXPORT_COMMAND, "export", "EXPR",
        "Export matching members or their orders, as JSON lines or CSV", .run = run_export,
        .n_args = 1, .options = EXPORT_OPTIONS);

/* --- points-report --- */

static int run_points_report(const struct options *o)
{
    struct names by = {0};
    struct export x = {.o = o, .expr = o->args[0], .by = &by};
    int rc = table_choose_form(o, &x.form);
    if (rc == EXIT_OK && !names_split(&x.names, o->by, by.names, NAMES_MAX, &by.n)) {
        complain("--by: expected names with commas between them");
        rc = EXIT_USAGE;
    }
    x.ticker = ticker_open("points-report");
    if (rc == EXIT_OK)
        rc = run(&x);
    ticker_close(x.ticker);
    session_close(&x.session);
    arena_close(&x.names);
    return rc;
}

static const struct command_option POINTS_REPORT_OPTIONS[] = {
    {{OPTION_ROW("counter", ARGUMENT_TEXT_ONCE, counter)},
     "NAME",
     "a counter with a ledger: points, or a coupon",
     "--counter is missing; name one, as in --counter points"},
    OPTION_ONCE("by", "A,B,...", by,
                "up to 4 of: year, month, day; source; a record's field: order.shop;\n"
                "a member's trait: store. A report has at most 500,000 groups"),
    OPTION_ONCE("during", "WINDOW", during,
                "only these days: last_month, 90d or 2026-11-01..2026-11-30\n"
                "The total of the earlier days is in the column carried"),
    OPTION_FLAG("booked", booked, NULL), /* every report is */
    OPTIONS_END};
COMMAND(POINTS_REPORT_COMMAND, "points-report", "EXPR",
        "Add up the points that were given, spent and expired, and are owed",
        .run = run_points_report, .n_args = 1, .options = POINTS_REPORT_OPTIONS,
        .shared = TABLE_OPTIONS);
