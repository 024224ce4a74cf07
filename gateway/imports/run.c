/* POST /v1/imports. The errand's thread makes the first pass. Then it
 * unpacks the file piece by piece, and the loop sends its rows in short turns. The answer starts
 * when the cluster has listed the import. A cancelled import reads no more rows, and settles those
 * in flight. */
#include "errand.h"

#include <base/coded.h>
#include <importer/feeder.h>
#include <importer/reconcile.h>
#include <formats/codes.h>
#include <proto/grant.h>

enum {
    IN_FLIGHT = 512, /* half of a source's events in ingest/batch.c */
    TURN_ROWS = 128,
    TURN_US = 2000,
    PACE_MS = 20,
    PROGRESS_MS = 250,
    LEFT_OUT_TOLD = 100
};

struct run {
    struct errand errand;
    struct feeder feeder;
    struct reconciled_losses losses;
    struct loop_timer turn;
    msec_t began_ms, progress_ms;
    uint64_t line, left_out; /* the last one read; told */
    /* The part of the file whose rows are being read, and the bytes of its text. */
    uint64_t from, to, text_from, text_to, text_read;
    bool has_begun, is_streaming, has_read_all;
    bool has_written, awaits_client; /* the latter: to read what was written */
    struct {
        enum oneid_code code; /* ONEID_OK: none */
        uint64_t line;
        struct error why;
    } damage; /* it ends the reading */
};

static struct loop *loop_of(const struct run *r)
{
    return exchange_gateway(r->errand.x)->loop;
}

static msec_t elapsed_ms(const struct run *r)
{
    return loop_now(loop_of(r)) - r->began_ms;
}

static void turn_soon(void *run)
{
    struct run *r = run;
    if (r->has_begun && !r->turn.place)
        loop_timer_start(loop_of(r), &r->turn, 0);
}

static void wake(struct errand *a)
{
    turn_soon(a);
}

/* --- the lines of the answer --- */

static struct emit begin_line(struct run *r, const char *key)
{
    struct emit e;
    emit_init(&e, exchange_out(r->errand.x));
    emit_object(&e, NULL);
    emit_object(&e, key);
    r->has_written = true;
    return e;
}

static void end_line(struct emit *e)
{
    while (e->depth > 0)
        emit_end(e);
}

static void tell_begun(struct run *r)
{
    const struct table *t = &r->errand.table;
    char separator[] = {csv_separator(t->csv), '\0'};
    struct emit e = begin_line(r, "begun");
    emit_array(&e, "columns");
    for (size_t i = 0; i < t->head.n_cells; i++)
        emit_text(&e, NULL, t->head.cells[i]);
    emit_end(&e);
    if (separator[0])
        emit_string(&e, "separator", separator);
    emit_unsigned(&e, "bytes", r->errand.file.len);
    feeder_emit_import(&e, &r->feeder);
    end_line(&e);
}

static void tell_refusal(void *run, uint64_t line, const struct complaint *c, struct bytes text)
{
    struct emit e = begin_line(run, "refused");
    feeder_emit_refusal(&e, line, c, text);
    end_line(&e);
}

static void tell_left_out(void *run, uint64_t line, const struct complaint *c)
{
    struct run *r = run;
    if (r->left_out++ >= LEFT_OUT_TOLD)
        return;
    struct emit e = begin_line(r, "left_out");
    feeder_emit_refusal(&e, line, c, bytes_of(NULL, 0));
    end_line(&e);
}

static void tell_withheld(void *run, const struct balances_withheld *w)
{
    struct emit e = begin_line(run, "withheld");
    emit_unsigned(&e, "line", w->line);
    emit_string(&e, "counter", w->counter);
    emit_integer(&e, "points", w->points);
    end_line(&e);
}

static void tell_progress(struct run *r)
{
    uint64_t text = r->text_to - r->text_from, part = r->to - r->from;
    struct emit e = begin_line(r, "progress");
    emit_unsigned(&e, "bytes", r->from + (r->text_read < text ? part * r->text_read / text : part));
    emit_unsigned(&e, "rows", r->feeder.accepted + r->feeder.duplicates);
    emit_unsigned(&e, "rejected", r->feeder.rejected);
    end_line(&e);
    r->progress_ms = elapsed_ms(r);
}

static void tell_failure(struct run *r)
{
    const struct feeder *s = &r->feeder;
    struct emit e = begin_line(r, "error");
    emit_string(&e, "code",
                s->failure == ONEID_ERR_INVALID  ? "invalid"
                : s->failure == ONEID_ERR_DENIED ? "forbidden"
                : s->failure == ONEID_ERR_UNDONE ? "undone"
                                                 : "unavailable");
    codes_emit_string(&e, "message", s->why);
    emit_unsigned(&e, "settled", s->failure == ONEID_ERR_UNDONE ? 0 : s->open_line - 1);
    end_line(&e);
}

static bool is_complete(const struct run *r)
{
    return r->has_read_all && !r->feeder.failure;
}

static void conclude(struct run *r)
{
    struct feeder_summary summary = {r->line, elapsed_ms(r), true, is_complete(r)};
    if (r->feeder.failure)
        tell_failure(r);
    const struct reconciliation *found = reconcile_result(r->errand.table.reconcile);
    struct emit e = begin_line(r, "summary");
    feeder_emit_counts(&e, &r->feeder, summary);
    errand_emit_automations(&r->errand, &e);
    if (found) {
        struct reconciliation taken = *found;
        reconciliation_lose(&taken, &r->losses);
        reconciliation_emit(&e, "reconciliation", &taken);
    }
    end_line(&e);
    errand_close(&r->errand);
    exchange_end(r->errand.x);
}

/* --- rows --- */

/* A step. A workbook's pieces are small. */
static void fill(struct errand *a)
{
    uint64_t enough = a->table.taken + UNPACK_PIECE_MAX / 2;
    do
        a->err.code = table_fill(&a->table, &a->err);
    while (a->err.code == ERR_OK && !a->table.at_end && a->table.taken < enough);
}

static void on_filled(struct errand *a)
{
    struct run *r = (struct run *)a;
    r->from = r->to;
    r->to = unpack_progress(a->table.input);
    r->text_from = r->text_to;
    r->text_to = a->table.taken;
    r->text_read = 0;
    turn_soon(r);
}

/* A damaged file gives its sound rows first. After a failure, the feeder sends none that wait. */
static void stop_reading(struct run *r, uint64_t line, enum oneid_code code, const char *why)
{
    r->damage.code = code;
    r->damage.line = line;
    (void)snprintf(r->damage.why.msg, sizeof r->damage.why.msg, "%s", why);
}

static void await_rows(struct run *r)
{
    struct errand *a = &r->errand;
    if (a->err.code != ERR_OK || !errand_work(a, fill, on_filled))
        stop_reading(r, r->line + 1, a->err.code == ERR_NOMEM ? ONEID_ERR_NOMEM : ONEID_ERR_INVALID,
                     a->err.msg);
}

static void take_row(struct run *r)
{
    struct csv_row row;
    struct table_event e;
    struct complaint c;
    enum csv_status status = table_next(&r->errand.table, &row, &e, &c);
    r->line = status <= CSV_REFUSED ? row.line : row.line - 1;
    r->text_read += status <= CSV_REFUSED ? row.text.len : 0;
    if (status <= CSV_REFUSED)
        feeder_count_rows(&r->feeder, &row, status == CSV_ROW ? &e : NULL);
    switch (status) {
    case CSV_ROW:
        exchange_charge(r->errand.x, !e.is_unpaid);
        feeder_send_row(&r->feeder, &row, &e);
        break;
    case CSV_REFUSED:
        feeder_refuse(&r->feeder, row.line, &c, row.text);
        break;
    case CSV_WAIT:
        await_rows(r);
        break;
    case CSV_FAILED:
        stop_reading(r, row.line, ONEID_ERR_INVALID, c.reason);
        break;
    case CSV_END:
        r->has_read_all = true;
        break;
    }
    if (status <= CSV_REFUSED && e.sequel.is_opt_out) {
        exchange_charge(r->errand.x, 1);
        (void)feeder_send_parcel(&r->feeder, row.line,
                                 &(struct parcel){.event = e.event, .sequel = e.sequel}, NULL);
    }
}

/* --- turns --- */

static bool is_over(const struct run *r)
{
    return r->has_read_all || r->damage.code || r->feeder.failure || r->errand.is_cancelled;
}

/* The worker, the client and the feeder each call turn_soon when the wait for them ends. */
static bool can_read(const struct run *r)
{
    return !is_over(r) && !r->errand.is_working && !r->awaits_client && feeder_has_room(&r->feeder);
}

static void on_drained(void *run)
{
    ((struct run *)run)->awaits_client = false;
    turn_soon(run);
}

/* Also tells the cluster's list of imports, and waits for that. */
static bool has_ended(struct run *r)
{
    if (!is_over(r) || r->errand.is_working || r->feeder.n_pending > 0)
        return false;
    if (r->damage.code)
        feeder_fail(&r->feeder, r->damage.line, r->damage.code, r->damage.why.msg);
    feeder_end_import(&r->feeder, is_complete(r));
    return r->feeder.n_pending == 0;
}

static void send_rows(struct run *r)
{
    struct exchange *x = r->errand.x;
    usec_t until_us = clock_mono_us() + TURN_US;
    for (size_t n = 0;
         n < TURN_ROWS && can_read(r) && !exchange_is_over_rate(x) && clock_mono_us() < until_us;
         n++)
        take_row(r);
    if (has_ended(r)) {
        conclude(r);
        return;
    }
    if (elapsed_ms(r) - r->progress_ms >= PROGRESS_MS && !r->awaits_client)
        tell_progress(r);
    if (r->has_written) {
        r->has_written = false;
        r->awaits_client = true;
        exchange_flush(x, on_drained, r);
    }
    if (can_read(r))
        loop_timer_start(loop_of(r), &r->turn, exchange_is_over_rate(x) ? PACE_MS : 0);
}

/* ENDS the exchange if the cluster has not begun the import. */
static void start_answer(struct run *r)
{
    struct exchange *x = r->errand.x;
    enum oneid_code failure = r->feeder.failure;
    if (failure) {
        char why[sizeof r->feeder.why];
        memcpy(why, r->feeder.why, sizeof why);
        errand_close(&r->errand);
        exchange_fail_call(x, failure, why);
        return;
    }
    r->is_streaming = true;
    exchange_add_header(x, "X-Accel-Buffering", "no");
    exchange_stream(x, 200, "application/x-ndjson");
    tell_begun(r);
    on_filled(&r->errand);
}

static void take_turn(void *run)
{
    struct run *r = run;
    if (r->is_streaming)
        send_rows(r);
    else if (r->feeder.n_pending == 0)
        start_answer(r);
}

/* --- beginning and ending --- */

static enum error_code pass_sorted(struct errand *a)
{
    return errand_reopen(a) || errand_take_map(a, a->mapping, false) ? a->err.code : errand_pass(a);
}

static void prepare(struct errand *a)
{
    if (a->err.code == ERR_OK && a->mapping.len == 0)
        (void)error_set(&a->err, ERR_INVALID, "mapping: missing; /v1/imports/preview proposes one");
    if (a->err.code != ERR_OK || errand_take_map(a, a->mapping, false) != ERR_OK ||
        balances_check_time(&a->table.map, a->table.as_of, &a->err) != ERR_OK ||
        errand_check_news(a) != ERR_OK)
        return;
    if (errand_pass(a) == ERR_OK && (!errand_turns_to_sort(a) || pass_sorted(a) == ERR_OK))
        (void)errand_reread(a);
}

/* ENDS. A stop's text has no cell of the file. */
static void refuse_file(struct errand *a, const struct reconciliation *found)
{
    char message[1024];
    struct emit e;
    size_t n = found->n_stops;
    (void)snprintf(
        message, sizeof message,
        CODED_AROUND(import_has_stops, (4),
                     "nothing was imported: the file has %zu open %s; settle %s in the mapping, as "
                     "`reconciliation.stops` says. The first: %s"),
        n, n == 1 ? "stop" : "stops", n == 1 ? "it" : "them", found->stops->text);
    emit_init(&e, exchange_out(a->x));
    emit_object(&e, NULL);
    emit_object(&e, "error");
    emit_string(&e, "code", "unreconciled");
    codes_emit_string(&e, "message", message);
    emit_end(&e);
    reconciliation_emit(&e, "reconciliation", found);
    emit_end(&e);
    errand_close(a);
    exchange_send(a->x, 400, EXCHANGE_JSON);
}

static struct oneid_client *writer_of(void *run)
{
    return exchange_client(((struct run *)run)->errand.x);
}

static struct reconciled_losses *losses_of(void *run, uint64_t line)
{
    (void)line;
    return &((struct run *)run)->losses;
}

static void start_sending(struct errand *a)
{
    struct run *r = (struct run *)a;
    struct feeder_plan plan = {.client = exchange_gateway(a->x)->client,
                               .in_flight = IN_FLIGHT,
                               .keeps_texts = true,
                               .wants_effects = errand_may_read(a),
                               .may_not_read = !errand_may_read(a),
                               .seeks_twins =
                                   !grant_hides(a->grant) && grant_within(a->grant).len == 0,
                               .ctx = r,
                               .refuse = tell_refusal,
                               .leave_out = tell_left_out,
                               .losses_of = losses_of,
                               .withhold = tell_withheld,
                               .is_backfill = a->is_backfill,
                               .writer = writer_of,
                               .on_room = turn_soon,
                               .file = a->keeps_undo ? exchange_keep(a->x, a->file_name) : NULL};
    if (a->err.code == ERR_OK && !feeder_open(&r->feeder, &plan))
        (void)error_set(&a->err, ERR_NOMEM, "out of memory");
    if (a->err.code != ERR_OK) {
        errand_fail(a);
        return;
    }
    waves_know_schema(&r->feeder.waves, schema_version_schema(a->version));
    r->has_begun = true;
    r->began_ms = loop_now(loop_of(r));
    r->turn = (struct loop_timer){.fire = take_turn, .ctx = r};
    (void)feeder_begin_import(&r->feeder);
    turn_soon(r);
}

static void on_learnt(struct errand *a)
{
    const struct reconciliation *found = NULL;
    if (a->err.code == ERR_OK) {
        found = reconcile_result(a->table.reconcile);
        if (!found)
            (void)error_set(&a->err, ERR_NOMEM, "out of memory");
    }
    if (a->is_cancelled)
        errand_abandon(a);
    else if (found && found->n_stops > 0)
        refuse_file(a, found);
    else
        start_sending(a);
}

static void on_looked_up(struct errand *a)
{
    if (a->spellings.failure == ONEID_OK || a->is_cancelled) {
        errand_learn(a, on_learnt);
        return;
    }
    errand_close(a);
    exchange_fail_call(a->x, a->spellings.failure, SPELLINGS_FAILURE);
}

static void begin(struct errand *a)
{
    a->table.letter_case = &a->letter_case;
    errand_look_up(a, false, on_looked_up);
}

static void close_run(struct errand *a)
{
    struct run *r = (struct run *)a;
    loop_timer_stop(loop_of(r), &r->turn);
    feeder_close(&r->feeder);
}

void imports_run(struct exchange *x)
{
    static const struct errand_kind KIND = {prepare, begin, wake, close_run};
    errand_start(exchange_alloc(x, sizeof(struct run)), x, &KIND);
}
