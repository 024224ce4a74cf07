/* import: sends events from JSON lines or a table, many in flight, each counted exactly once. */
#include "commands.h"
#include "import_calls.h"
#include "input.h"
#include "lines.h"
#include "progress.h"
#include "rejects.h"
#include "session.h"
#include "show.h"
#include "table.h"

#include <cluster/schema.h>
#include <formats/event_line.h>

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct import;

/* A line whose event has no answer yet. */
struct pending {
    struct import *import;
    uint64_t line;
    size_t weight;
    struct buf text; /* kept for the rejects file until the answer arrives */
    struct sequel sequel;
    struct pending *next;
};

struct import {
    const struct options *options;
    struct session session;
    struct input input;
    const char *path; /* of the input */
    struct lines lines;
    struct event_line *reader;
    bool is_table; /* then `table` is read, not `lines` */
    struct table table;
    uint64_t line;         /* the last one read */
    uint64_t lines_before; /* of the earlier files */
    msec_t busy_ms;        /* with the earlier files */
    uint64_t came_before;  /* events of the earlier files */
    bool has_begun;        /* a file was opened and agreed to */
    struct import_calls calls;
    struct rejects rejects;
    struct progress progress;
    struct pending *pool, *free_pending;
    size_t n_pending, pending_weight;
    uint64_t sent, accepted, duplicates, refused_links, ignored;
    uint64_t short_spends; /* among the rejected lines */
    struct sequels sequels;
    uint64_t unpaid, refunds_not_made, records, unsplit;
    uint64_t open_line; /* the first failed line; 0: none */
    bool failed;
    char why[320]; /* room for a code and an error's message */
};

/* --- answers --- */

static void refuse(struct import *m, uint64_t line, const struct complaint *c, struct bytes text)
{
    progress_clear(&m->progress);
    rejects_add(&m->rejects, line, c, text);
}

/* The line's outcome is unknown. Only the first reason is reported. */
static void fail(struct import *m, uint64_t line, enum oneid_code code, const char *text)
{
    if (m->open_line == 0 || line < m->open_line)
        m->open_line = line;
    if (m->failed)
        return;
    m->failed = true;
    (void)snprintf(m->why, sizeof m->why, "%s%s%s", oneid_code_text(code), text[0] ? ": " : "",
                   text);
}

static bool is_refusal(enum oneid_code code)
{
    return code == ONEID_ERR_INVALID || code == ONEID_ERR_USAGE || code == ONEID_ERR_TOO_OLD ||
           code == ONEID_ERR_NOT_FOUND;
}

static void settle(struct import *m, const struct pending *p, const struct oneid_result *r)
{
    const struct oneid_outcome *out = oneid_result_outcome(r);
    enum oneid_code code = oneid_result_code(r);
    if (out && code == ONEID_OK) {
        m->accepted += !out->duplicate;
        m->duplicates += out->duplicate;
        m->ignored += out->duplicate ? 0 : out->ignored;
        m->refused_links +=
            out->duplicate ? 0 : out->n_refused; /* a duplicate of a refused event */
    } else if (out && code == ONEID_ERR_SHORT) {
        struct complaint c = {.counter = out->counter, .balance = out->balance};
        (void)snprintf(c.reason, sizeof c.reason, "%s = %" PRId64 ": %s", out->counter,
                       out->balance, oneid_result_text(r));
        refuse(m, p->line, &c, buf_bytes(&p->text));
        m->short_spends++;
    } else if (is_refusal(code) || code == ONEID_ERR_ERASED) {
        bool keeps_text = code != ONEID_ERR_ERASED;
        struct complaint c = {0};
        (void)snprintf(c.reason, sizeof c.reason, "%s", oneid_result_text(r));
        refuse(m, p->line, &c, keeps_text ? buf_bytes(&p->text) : bytes_of(NULL, 0));
    } else {
        fail(m, p->line, code, oneid_result_text(r));
    }
}

static void release(struct pending *p)
{
    struct import *m = p->import;
    if (p->text.cap > EVENT_MAX_SIZE)
        buf_free(&p->text);
    p->next = m->free_pending;
    m->free_pending = p;
    m->n_pending--;
    m->pending_weight -= p->weight;
}

static void on_end(void *ctx, const struct oneid_result *r, enum oneid_code code)
{
    struct pending *p = ctx;
    if (r)
        settle(p->import, p, r);
    else if (code != ONEID_OK)
        fail(p->import, p->line, code, "");
    release(p);
}

static void on_answer(void *ctx, const struct oneid_result *r)
{
    struct pending *p = ctx;
    settle(p->import, p, r);
    if (oneid_result_code(r) == ONEID_OK)
        sequel_run(&p->sequel, r);
    else
        release(p);
}

/* --- lines in --- */

static void show_progress(struct import *m)
{
    progress_update(&m->progress, unpack_progress(m->input.unpack),
                    m->accepted + m->duplicates - m->came_before);
}

/* Each identity may cause a merge: a thousand events with 64 each would miss their deadline. So
 * would a thousand orders with many lines. */
static bool is_too_heavy(const struct import *m)
{
    return m->pending_weight > 4 * (size_t)m->options->in_flight;
}

/* Room for a good part of what may be in flight, so that batches stay large. */
static void make_room(struct import *m)
{
    if (m->free_pending && !is_too_heavy(m))
        return;
    size_t enough = m->options->in_flight - m->options->in_flight / 4;
    while ((m->n_pending >= enough || is_too_heavy(m)) && m->n_pending > 0 && !m->failed) {
        (void)oneid_poll(m->session.client, -1);
        show_progress(m);
    }
}

static void submit(struct import *m, const struct oneid_event *e, const struct sequel_plan *sequel,
                   struct bytes text)
{
    make_room(m);
    if (m->failed)
        return;
    struct pending *p = m->free_pending;
    p->line = m->line;
    sequel_plan(&p->sequel, &m->sequels, sequel, p);
    buf_reset(&p->text);
    if (m->options->rejects)
        buf_put(&p->text, text.data, text.len);
    enum oneid_code rc = oneid_then(oneid_ingest(m->session.client, e, 0), on_answer, p);
    if (rc == ONEID_OK) {
        m->free_pending = p->next;
        m->n_pending++;
        p->weight = e->n_ids + e->n_lines / 2;
        m->pending_weight += p->weight;
        m->sent++;
        return;
    }
    const char *why = oneid_error_text();
    if (!is_refusal(rc)) {
        fail(m, p->line, rc, why);
        return;
    }
    struct complaint c = {0};
    (void)snprintf(c.reason, sizeof c.reason, "%s", why);
    refuse(m, p->line, &c, text);
}

static bool is_blank(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != ' ' && text.data[i] != '\t' && text.data[i] != '\x1A')
            return false;
    }
    return true;
}

static void take_line(struct import *m, struct bytes text)
{
    m->line = m->lines.number;
    text = lines_without_mark(text);
    if (is_blank(text))
        return;
    struct complaint c;
    const struct oneid_event *e = event_line_read(m->reader, text, &c);
    if (!e && segment_is_call(text))
        e = import_calls_read(&m->calls, &m->session, text, &c);
    if (e)
        submit(m, e, NULL, text);
    else if (m->calls.failure != ONEID_OK)
        fail(m, m->lines.number, m->calls.failure, c.reason);
    else
        refuse(m, m->lines.number, &c, text);
}

static void take_long_line(struct import *m)
{
    struct complaint c = {0};
    (void)snprintf(c.reason, sizeof c.reason, "a line of more than %d bytes", EVENT_TEXT_MAX);
    refuse(m, m->lines.number, &c, bytes_of(NULL, 0));
}

/* While the input is idle, keeps reading answers and retrying. */
static bool wait_for_input(void *ctx, int fd)
{
    struct import *m = ctx;
    struct oneid_client *client = m->session.client;
    while (m->n_pending > 0 && !m->failed) {
        (void)oneid_poll(client, 0);
        struct pollfd fds[2] = {{.fd = fd, .events = POLLIN},
                                {.fd = oneid_fd(client), .events = POLLIN}};
        (void)poll(fds, 2, oneid_next_timeout_ms(client));
        if (fds[0].revents)
            break;
    }
    return !m->failed;
}

static void wait_for_answers(struct import *m)
{
    while (m->n_pending > 0 && !m->failed) {
        (void)oneid_poll(m->session.client, -1);
        show_progress(m);
    }
}

static void fill(struct import *m)
{
    struct error err;
    struct bytes piece;
    enum error_code rc =
        m->is_table ? table_fill(&m->table, &err) : input_read(&m->input, &piece, &err);
    if (rc == ERR_OK && !m->is_table)
        lines_feed(&m->lines, piece);
    if (rc == ERR_OK)
        return;
    wait_for_answers(m);
    fail(m, m->line + 1, rc == ERR_INVALID ? ONEID_ERR_INVALID : ONEID_ERR_INTERNAL, err.msg);
}

static void read_lines(struct import *m)
{
    struct bytes text;
    while (!m->failed) {
        switch (lines_next(&m->lines, &text)) {
        case LINES_LINE:
            take_line(m, text);
            break;
        case LINES_TOO_LONG:
            take_long_line(m);
            break;
        case LINES_WAIT:
            fill(m);
            break;
        case LINES_END:
            m->line = m->lines.number;
            wait_for_answers(m);
            return;
        }
    }
}

static void take_row(struct import *m, const struct csv_row *row, const struct table_event *e)
{
    m->unpaid += e->is_unpaid && !e->is_refund;
    m->refunds_not_made += e->is_unpaid && e->is_refund;
    m->records += e->is_record;
    m->unsplit += e->has_unsplit;
    if (e->is_unpaid)
        return;
    for (size_t i = 0; i < e->event.n_ignored; i++) {
        progress_clear(&m->progress);
        rejects_leave_out(&m->rejects, row->line, &e->left_out[i]);
    }
    submit(m, &e->event, &e->sequel, row->text);
}

static void read_table(struct import *m)
{
    struct csv_row row;
    struct table_event e;
    struct complaint c;
    while (!m->failed) {
        enum csv_status status = table_next(&m->table, &row, &e, &c);
        m->line = status <= CSV_REFUSED ? row.line : row.line - 1;
        switch (status) {
        case CSV_ROW:
            take_row(m, &row, &e);
            break;
        case CSV_REFUSED:
            refuse(m, row.line, &c, row.text);
            break;
        case CSV_WAIT:
            fill(m);
            break;
        case CSV_FAILED:
            wait_for_answers(m);
            fail(m, row.line, ONEID_ERR_INVALID, c.reason);
            return;
        case CSV_END:
            wait_for_answers(m);
            return;
        }
    }
}

/* --- the summary --- */

static void emit_summary(const struct import *m, bool is_complete, double seconds, double rate)
{
    struct emit e;
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_unsigned(&e, "lines", m->lines_before);
    emit_unsigned(&e, "sent", m->sent);
    emit_unsigned(&e, "accepted", m->accepted);
    emit_unsigned(&e, "duplicates", m->duplicates);
    emit_unsigned(&e, "rejected", m->rejects.n);
    emit_unsigned(&e, "short", m->short_spends);
    emit_unsigned(&e, "refused_links", m->refused_links + m->sequels.refused);
    emit_unsigned(&e, "ignored", m->ignored + m->sequels.ignored);
    if (m->is_table) {
        emit_unsigned(&e, "balances_opened", m->sequels.balances_opened);
        emit_unsigned(&e, "balances_kept", m->sequels.balances_kept);
        emit_unsigned(&e, "rows_added", m->sequels.added);
        emit_unsigned(&e, "tags_withheld", m->sequels.tags_withheld);
        emit_unsigned(&e, "unpaid", m->unpaid);
        emit_unsigned(&e, "refunds_not_made", m->refunds_not_made);
        emit_unsigned(&e, "rows_unsplit", m->unsplit);
        emit_unsigned(&e, "cells_left_out", m->rejects.left_out);
    }
    emit_real(&e, "seconds", seconds);
    emit_real(&e, "rate", rate);
    emit_bool(&e, "complete", is_complete);
    emit_end(&e);
}

/* An answer does not tell whether a version has won, or whether somebody else has the order. */
static void print_order_notes(const struct import *m)
{
    if (m->unpaid > 0)
        (void)printf("unpaid: %" PRIu64 " left out, until a file says that they are paid\n",
                     m->unpaid);
    if (m->refunds_not_made > 0)
        (void)printf("refunds: %" PRIu64 " left out, until their status says that they were made\n",
                     m->refunds_not_made);
    if (m->records + m->unpaid + m->refunds_not_made == 0)
        return;
    (void)printf("orders: %s. Under another identity, an order counts again (docs/csv.md)\n",
                 m->options->correct
                     ? "these are their newest versions now. Refunds, and rows that were left "
                       "out, still count if an earlier mapping sent them"
                     : "cancelled ones stay cancelled, and earlier content is a duplicate. If you "
                       "have corrected the mapping, add --correct");
}

static void print_notes(const struct import *m)
{
    const struct sequels *s = &m->sequels;
    if (s->balances_opened + s->balances_kept > 0)
        (void)printf("balances: %" PRIu64 " opened, %" PRIu64
                     " not applied because the person has one already\n",
                     s->balances_opened, s->balances_kept);
    if (s->tags_withheld > 0)
        (void)printf("tags and elements: %" PRIu64
                     " not given again, because the person has lost them since an "
                     "earlier list; tags_again: true in the mapping gives them\n",
                     s->tags_withheld);
    if (m->unsplit > 0)
        (void)printf("lists: %" PRIu64 " rows have one of ;；，、 within an element; if it "
                     "separates elements, add it to lists: in the mapping\n",
                     m->unsplit);
    print_order_notes(m);
    if (m->rejects.left_out > 0)
        (void)printf("cells: %" PRIu64 " left out, because they cannot be read\n",
                     m->rejects.left_out);
    if (s->added > 0)
        (void)printf("counters: %" PRIu64 " rows have added to them. The same rows add again if "
                     "the mapping gets another event, key or message_id\n",
                     s->added);
    if (s->counted > 0)
        (void)printf(
            "duplicates: %" PRIu64 " had counted before. Their traits and tags follow this "
            "mapping (with --correct, if it was used before); amounts and counters change only in "
            "orders that came with their key\n",
            s->counted);
}

static void print_summary(const struct import *m, bool is_complete)
{
    double seconds = (double)m->busy_ms / 1000;
    uint64_t events = m->accepted + m->duplicates;
    double rate = (double)(uint64_t)((double)events / (seconds > 0 ? seconds : 0.001));
    if (m->options->json)
        emit_summary(m, is_complete, seconds, rate);
    else
        (void)printf(
            "sent %" PRIu64 ", accepted %" PRIu64 ", duplicates %" PRIu64 ", rejected %" PRIu64
            ", refused links %" PRIu64 ", ignored fields %" PRIu64 ", %.1f s, %.0f events/s\n",
            m->sent, m->accepted, m->duplicates, m->rejects.n,
            m->refused_links + m->sequels.refused, m->ignored + m->sequels.ignored, seconds, rate);
    if (!m->options->json)
        print_notes(m);
}

/* Cancels in-flight events first: only then is the first unsettled line known. */
static int conclude(struct import *m, int status)
{
    struct error err;
    session_close(&m->session);
    progress_clear(&m->progress);
    int rc = m->rejects.n > 0 && !m->options->rejects ? EXIT_PROBLEM : status;
    print_summary(m, status == EXIT_OK);
    if (rejects_keep(&m->rejects, &err) != ERR_OK) {
        complain("%s", err.msg);
        rc = EXIT_PROBLEM;
    }
    if (status == EXIT_OK && m->rejects.n > 0 &&
        m->accepted + m->duplicates + m->short_spends == 0) {
        bool may_be_table = !m->is_table && m->sent == 0;
        complain("nothing came in%s",
                 may_be_table ? "; if these are the rows of a table, not events, add --guess" : "");
        return EXIT_PROBLEM;
    }
    if (status != EXIT_OK && m->options->n_args > 1)
        complain("stopped at %s; the files before it are done", m->path);
    if (!m->failed)
        return rc;
    complain("import stopped: %s", m->why);
    complain("all lines up to %" PRIu64 " are settled; run it again: what counted is not counted "
             "twice",
             m->open_line - 1);
    return EXIT_PROBLEM;
}

/* --- the command --- */

static const char NEEDS_MAPPING[] = "a table needs --map FILE, or --guess to propose one";

static bool open_pool(struct import *m)
{
    size_t n = m->options->in_flight;
    m->pool = calloc(n, sizeof *m->pool);
    m->reader = event_line_new();
    if (!m->pool || !m->reader)
        return false;
    for (size_t i = n; i-- > 0;) {
        m->pool[i].import = m;
        m->pool[i].next = m->free_pending;
        m->free_pending = &m->pool[i];
    }
    return true;
}

static int import_open(struct import *m)
{
    struct error err;
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < m->options->n_args && rc == ERR_OK; i++)
        rc = input_check(m->options->args[i], &err);
    if (rc == ERR_OK)
        rc = rejects_open(&m->rejects, m->options->rejects, &err);
    if (rc == ERR_OK && !open_pool(m))
        rc = error_set(&err, ERR_NOMEM, "out of memory");
    if (rc != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    m->input.wait = wait_for_input;
    m->input.ctx = m;
    int status = session_open(&m->session, m->options);
    m->sequels = (struct sequels){.client = m->session.client, .on_end = on_end};
    return status;
}

static int open_file(struct import *m)
{
    struct error err;
    enum error_code rc = input_open(&m->input, m->path, m->options, &err);
    if (rc == ERR_OK && !m->is_table)
        rc = unpack_is_workbook(m->input.unpack)
                 ? error_set(&err, ERR_USAGE, "import: %s", NEEDS_MAPPING)
                 : lines_open(&m->lines, -1, EVENT_TEXT_MAX, &err);
    if (rc != ERR_OK) {
        complain("%s", err.msg);
        return rc == ERR_USAGE ? EXIT_USAGE : EXIT_PROBLEM;
    }
    return m->is_table ? table_open(&m->table, m->options, &m->session, &m->input) : EXIT_OK;
}

/* Each file is settled before the next begins, as if it were imported by itself. */
static int import_file(struct import *m, const char *path)
{
    const struct options *o = m->options;
    m->path = path;
    m->rejects.input = o->n_args > 1 ? path : NULL;
    if (o->n_args > 1 && (o->guess || o->preview) && !o->json) {
        (void)fputs("# ", stdout);
        show_text(stdout, oneid_str_of(path));
        (void)fputs("\n", stdout);
    }
    int status = open_file(m);
    if (status == EXIT_OK && !o->preview) {
        m->has_begun = true;
        m->line = 0;
        m->came_before = m->accepted + m->duplicates;
        progress_init(&m->progress, m->input.size); /* after the question */
        (m->is_table ? read_table : read_lines)(m);
        progress_clear(&m->progress);
        m->lines_before += m->line;
        m->busy_ms += clock_mono_ms() - m->progress.start_ms;
    } else if (status != EXIT_OK && o->n_args > 1 && !m->has_begun) {
        complain("stopped at %s", path);
    }
    if (m->failed)
        return EXIT_PROBLEM;
    table_close(&m->table);
    lines_close(&m->lines);
    input_close(&m->input);
    return status;
}

static void import_close(struct import *m)
{
    session_close(&m->session);
    rejects_drop(&m->rejects);
    for (size_t i = 0; m->pool && i < m->options->in_flight; i++) {
        buf_free(&m->pool[i].text);
        sequel_close(&m->pool[i].sequel);
    }
    table_close(&m->table);
    free(m->pool);
    event_line_free(m->reader);
    import_calls_close(&m->calls);
    lines_close(&m->lines);
    input_close(&m->input);
}

static bool names_table(const struct options *o)
{
    static const char *const ENDINGS[] = {".csv", ".tsv", ".csv.gz", ".tsv.gz"};
    for (size_t i = 0; i < o->n_args; i++) {
        for (size_t k = 0; k < sizeof ENDINGS / sizeof *ENDINGS; k++) {
            size_t len = strlen(o->args[i]), n = strlen(ENDINGS[k]);
            if (len >= n && strcasecmp(o->args[i] + len - n, ENDINGS[k]) == 0)
                return true;
        }
    }
    return false;
}

/* NULL: the options fit together. */
static const char *find_misuse(const struct options *o)
{
    if (o->map && o->guess)
        return "give --map or --guess, not both";
    if (!o->map && !o->guess && (names_table(o) || o->sheet || o->preview || o->correct))
        return NEEDS_MAPPING;
    if (o->out && !o->guess)
        return "--out saves the mapping of --guess";
    if (o->out && o->n_args > 1)
        return "--out saves the mapping of one file; then import all of them with --map";
    if (o->json && (o->preview || (o->guess && !o->yes)))
        return "--json shows no preview: leave out --preview, and give --yes with --guess";
    return NULL;
}

int run_import(const struct options *o)
{
    struct import m = {.options = o, .is_table = o->map || o->guess};
    if (find_misuse(o)) {
        complain("import: %s", find_misuse(o));
        return EXIT_USAGE;
    }
    int rc = import_open(&m);
    for (size_t i = 0; i < o->n_args && rc == EXIT_OK; i++)
        rc = import_file(&m, o->args[i]);
    if (m.has_begun)
        rc = conclude(&m, rc);
    import_close(&m);
    return rc;
}
