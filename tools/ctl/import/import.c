/* import: sends events from JSON lines or a table, many in flight, each counted exactly once. */
#include "import.h"

#include "grouped.h"
#include "held.h"
#include "import_calls.h"
#include "input.h"
#include "lines.h"
#include "pauses.h"
#include "progress.h"
#include "rejects.h"
#include "session.h"
#include "show.h"
#include "show_effects.h"
#include "table_setup.h"
#include "totals.h"
#include "undo.h"

#include <base/text.h>
#include <cluster/schema.h>
#include <formats/event_line.h>
#include <importer/spellings.h>
#include <importer/feeder.h>

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* The feeder knows a line by its place: the number of its file, and then LINE_BITS for its own. */
enum { LINE_BITS = 48 };
enum { LARGE_INPUT_BYTES = 100 << 20 }; /* from here on, --group is worth a note */

struct import {
    const struct options *options;
    struct session session;
    struct input input;
    size_t file; /* the input's number among the arguments */
    struct lines lines;
    struct event_line *reader;
    bool is_table; /* then `table` is read, not `lines` */
    struct table_setup setup;
    struct table table;
    struct pauses pauses;
    uint64_t line;         /* the last one read */
    uint64_t lines_before; /* of the earlier files */
    msec_t busy_ms;        /* with the earlier files */
    uint64_t came_before;  /* events of the earlier files */
    bool has_begun;        /* a file was opened for sending */
    struct import_calls calls;
    struct rejects rejects;
    struct progress progress;
    struct feeder feeder;
    struct buf name;        /* in the list of imports */
    struct grouped grouped; /* with --group */
    struct held_import held;
};

static uint64_t place_of(const struct import *m, uint64_t line)
{
    return (uint64_t)m->file << LINE_BITS | line;
}

/* The file of --items has the number after the last argument. */
static uint64_t place_of_row(const struct import *m, const struct csv_row *row)
{
    return (uint64_t)(csv_row_is_item(row) ? m->options->n_args : m->file) << LINE_BITS | row->line;
}

static uint64_t line_at(uint64_t place)
{
    return place & ((UINT64_C(1) << LINE_BITS) - 1);
}

static const char *path_at(const struct import *m, uint64_t place)
{
    size_t file = place >> LINE_BITS;
    return file < m->options->n_args ? m->options->args[file] : m->options->items;
}

static void emit_place(void *ctx, struct emit *e, uint64_t place)
{
    const struct import *m = ctx;
    if (m->options->n_args > 1)
        emit_string(e, "file", path_at(m, place));
    emit_unsigned(e, "line", line_at(place));
}

static void print_place(const struct import *m, FILE *out, uint64_t place)
{
    bool has_file = m->options->n_args > 1;
    show_text(out, oneid_str_of(has_file ? path_at(m, place) : "line"));
    (void)fprintf(out, "%c%" PRIu64, has_file ? ':' : ' ', line_at(place));
}

static void show_place(const void *import, uint64_t place)
{
    print_place(import, stdout, place);
}

/* --- refusals --- */

static void prepare_to_tell(struct import *m, uint64_t place)
{
    progress_clear(&m->progress);
    m->rejects.input = m->options->n_args > 1 || m->options->items ? path_at(m, place) : NULL;
}

static void refuse(void *ctx, uint64_t place, const struct complaint *c, struct bytes text)
{
    struct import *m = ctx;
    prepare_to_tell(m, place);
    rejects_add(&m->rejects, line_at(place), c, text);
}

static void leave_out(void *ctx, uint64_t place, const struct complaint *c)
{
    struct import *m = ctx;
    prepare_to_tell(m, place);
    rejects_leave_out(&m->rejects, line_at(place), c);
}

static struct reconciled_losses *losses_of(void *import, uint64_t place)
{
    return &((struct import *)import)->setup.files[place >> LINE_BITS].losses;
}

/* --- lines in --- */

static uint64_t count_events(const struct import *m)
{
    return m->options->group ? m->grouped.n_added : m->feeder.accepted + m->feeder.duplicates;
}

static void show_progress(struct import *m)
{
    progress_update(&m->progress, unpack_progress(m->input.unpack),
                    count_events(m) - m->came_before);
}

/* For the event; NULL: for another request. False: the import has failed. */
static bool make_room(struct import *m, const struct oneid_event *e)
{
    const struct feeder *s = &m->feeder;
    while (!s->failure && !(e ? feeder_may_send(s, e) : feeder_has_room(s))) {
        (void)oneid_poll(m->session.client, -1);
        show_progress(m);
    }
    return !s->failure;
}

static void on_settled(void *ctx, void *ticket)
{
    lanes_settle(&((struct import *)ctx)->grouped.lanes, ticket);
}

static void on_begun(void *ctx)
{
    const struct feeder_import *import = &((const struct import *)ctx)->feeder.import;
    if (import->is_unlisted)
        complain("warning: the list of imports does not answer, so this import cannot be undone");
    undo_hint_at_signal(import);
}

/* Small imports of JSON lines never ask. A failure only keeps the window narrow. */
static void fetch_schema(struct import *m)
{
    struct schema_version *v = NULL;
    struct error err;
    struct oneid_result *r = oneid_wait(oneid_schema_get(m->session.client, 0));
    const struct oneid_schema *live = oneid_result_schema(r);
    if (live)
        (void)schema_version_open(live->version, bytes_of_str(live->text), &v, &err);
    feeder_know_schema(&m->feeder, v ? schema_version_schema(v) : NULL);
    schema_version_drop(v);
    oneid_result_free(r);
}

/* Of the line that was read last. */
static void take_parcel(struct import *m, struct parcel *p)
{
    p->event.is_paid |= m->options->paid && event_line_may_spend(&p->event);
    if (m->options->group) {
        grouped_add(&m->grouped, place_of(m, m->line), p);
        if (grouped_is_full(&m->grouped))
            grouped_send(&m->grouped, &m->progress);
        if (m->feeder.lookups.first) /* names do not wait for the groups */
            (void)oneid_poll(m->session.client, lookup_queue_has_room(&m->feeder.lookups) ? 0 : -1);
        show_progress(m);
        return;
    }
    if (feeder_needs_schema(&m->feeder, &p->event) && make_room(m, NULL))
        fetch_schema(m);
    if (make_room(m, &p->event))
        (void)feeder_send_parcel(&m->feeder, place_of(m, m->line), p, NULL);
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
    if (!e && segment_is_call(text)) {
        (void)make_room(m, NULL); /* for the request of the schema */
        e = import_calls_read(&m->calls, &m->session, text, &c);
    }
    if (e)
        take_parcel(m, &(struct parcel){.event = *e, .text = text});
    else if (m->calls.failure != ONEID_OK)
        feeder_fail(&m->feeder, place_of(m, m->line), m->calls.failure, c.reason);
    else
        feeder_refuse(&m->feeder, place_of(m, m->line), &c, text);
}

static void take_long_line(struct import *m)
{
    struct complaint c = {0};
    (void)snprintf(c.reason, sizeof c.reason, "a line of more than %d bytes", EVENT_TEXT_MAX);
    feeder_refuse(&m->feeder, place_of(m, m->lines.number), &c, bytes_of(NULL, 0));
}

/* While the input is idle, keeps reading answers and retrying. */
static enum error_code wait_for_input(void *ctx, int fd)
{
    struct import *m = ctx;
    struct oneid_client *client = m->session.client;
    bool may_pause =
        m->is_table && !m->options->group && pauses_begin_wait(&m->pauses, &m->table, &m->progress);
    while ((may_pause || m->feeder.n_pending > 0) && !m->feeder.failure) {
        (void)oneid_poll(client, 0);
        struct pollfd fds[2] = {{.fd = fd, .events = POLLIN},
                                {.fd = oneid_fd(client), .events = POLLIN}};
        int timeout_ms = oneid_next_timeout_ms(client);
        (void)poll(fds, 2, may_pause ? pauses_bound_ms(&m->pauses, timeout_ms) : timeout_ms);
        if (fds[0].revents)
            break;
        if (may_pause && pauses_take(&m->pauses))
            return ERR_TIMEOUT;
    }
    return m->feeder.failure ? ERR_CANCELLED : ERR_OK;
}

static void wait_for_answers(struct import *m)
{
    while (m->feeder.n_pending > 0 && !m->feeder.failure) {
        (void)oneid_poll(m->session.client, -1);
        show_progress(m);
    }
}

/* The lines before an unreadable part still come in. */
static void stop_reading(struct import *m, uint64_t line, enum oneid_code code, const char *why)
{
    if (m->options->group)
        grouped_send(&m->grouped, &m->progress);
    wait_for_answers(m);
    feeder_fail(&m->feeder, place_of(m, line), code, why);
}

static void fill(struct import *m)
{
    struct error err;
    struct bytes piece = {0};
    enum error_code rc =
        m->is_table ? table_fill(&m->table, &err) : input_read(&m->input, &piece, &err);
    if (rc == ERR_OK && !m->is_table)
        lines_feed(&m->lines, piece);
    if (rc != ERR_OK)
        stop_reading(m, m->line + 1, rc == ERR_INVALID ? ONEID_ERR_INVALID : ONEID_ERR_INTERNAL,
                     err.msg);
}

static void read_lines(struct import *m)
{
    struct bytes text;
    while (!m->feeder.failure) {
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

static void read_table(struct import *m)
{
    struct csv_row row;
    struct table_event e;
    struct complaint c;
    while (!m->feeder.failure) {
        enum csv_status status = export_holds_next(&m->held.export, &m->table, &row, &e, &c);
        m->line = status <= CSV_REFUSED ? row.line : row.line - 1;
        if (status <= CSV_REFUSED)
            feeder_count_rows(&m->feeder, &row, status == CSV_ROW ? &e : NULL);
        switch (status) {
        case CSV_ROW:
            if (e.is_early ||
                (feeder_note_row(&m->feeder, place_of(m, row.line), &e) && !e.was_sent))
                take_parcel(m, &(struct parcel){e.event, e.sequel, row.text});
            break;
        case CSV_REFUSED:
            feeder_refuse(&m->feeder, place_of_row(m, &row), &c, row.text);
            if (e.was_begun)
                complain("note: line %" PRIu64 ": the order is refused, but its first rows were "
                         "sent when the pipe paused. They count until it is imported again",
                         row.line);
            break;
        case CSV_WAIT:
            fill(m);
            break;
        case CSV_FAILED:
            stop_reading(m, row.line, ONEID_ERR_INVALID, c.reason);
            return;
        case CSV_END:
            wait_for_answers(m);
            return;
        }
        if (status <= CSV_REFUSED && e.sequel.is_opt_out)
            take_parcel(m, &(struct parcel){.event = e.event, .sequel = e.sequel});
    }
}

/* --- the summary --- */

static bool are_effects_told(const struct feeder *f)
{
    return f->effects.told > 0 && f->effects.untold == 0;
}

static void print_left_out(const struct feeder *f)
{
    if (f->unpaid > 0)
        (void)printf("unpaid: %" PRIu64 " order%s left out until paid\n", f->unpaid,
                     text_plural(f->unpaid));
    if (f->rows_left_out > 0)
        (void)printf("left out: %" PRIu64
                     " row%s, as the mapping says, as totals, or as returns that name no sale\n",
                     f->rows_left_out, text_plural(f->rows_left_out));
    if (f->refunds_not_made > 0)
        (void)printf("refunds: %" PRIu64 " left out, until their status says that they were made\n",
                     f->refunds_not_made);
    if (f->opt_outs > 0)
        (void)printf("opt-outs: %" PRIu64 " taken from rows that were refused or left out\n",
                     f->opt_outs);
}

static void print_names(const struct lookup_queue *q)
{
    if (q->has_names)
        (void)printf("names: %" PRIu64 " filled in\n", q->names_filled);
    if (q->names_different > 0)
        (void)printf("  Different from the table's, which stay: %" PRIu64
                     ". Check whether a code is used for two things\n",
                     q->names_different);
    if (q->names_problem[0])
        (void)printf("  The others were not written, but their rows count: %s\n", q->names_problem);
}

static void print_order_notes(const struct import *m)
{
    const struct feeder *f = &m->feeder;
    if (f->records == 0)
        return;
    if (m->options->correct) {
        (void)puts("corrected: refunds, and rows that were left out, still count if an earlier "
                   "mapping sent them");
        if (!are_effects_told(f) || !f->plan.seeks_twins)
            (void)puts("  Under another identity, an order counts again (docs/csv.md)");
    } else if (f->effects.untold > 0) {
        (void)puts("orders: cancelled ones stay cancelled, and earlier content is a duplicate. If "
                   "you have corrected the mapping, add --correct (docs/csv.md)");
    }
}

static void show_moves(const struct import *m)
{
    const struct twins *t = &m->feeder.twins;
    if (t->moved.rows > 0) {
        (void)printf("other buyer: %" PRIu64
                     " order%s had one, and now count%s only for the newer; first in ",
                     t->moved.rows, text_plural(t->moved.rows), t->moved.rows == 1 ? "s" : "");
        show_place(m, t->moved.first[0].line);
        (void)puts("");
    }
    if (t->unchecked > 0)
        (void)printf("other buyer: not known of %" PRIu64 " order%s (docs/reference/orders.md)\n",
                     t->unchecked, text_plural(t->unchecked));
}

static void print_notes(const struct import *m)
{
    const struct sequels *s = &m->feeder.sequels;
    if (s->balances_opened + s->balances_kept > 0)
        (void)printf("balances: %" PRIu64 " opened, %" PRIu64
                     " not applied because the person has one already\n",
                     s->balances_opened, s->balances_kept);
    if (s->balances_opened_before > 0)
        (void)printf("opened before: %" PRIu64
                     " of these, by an earlier list or row; a person gets one opening balance\n",
                     s->balances_opened_before);
    if (s->balances_opened_before > 0 && s->balances_opened > 0)
        (void)puts("  If a first list has several parts of a person's balance, undo it, and map "
                   "'add' in place of 'balance'. In a later list that would double the points");
    show_effects_balances(&m->feeder.balances, show_place, m);
    if (s->tags_withheld > 0)
        (void)printf(
            "tags and elements: %" PRIu64
            " not given again, because the person has lost them by an event or another list; "
            "tags_again: true in the mapping gives them\n",
            s->tags_withheld);
    if (s->consents_withheld > 0)
        (void)printf(
            "consents: %" PRIu64
            " not given, because the person has said no; only a later, dated yes lifts that\n",
            s->consents_withheld);
    show_effects_erased(&m->feeder.erased, show_place, m);
    if (m->feeder.unsplit > 0)
        (void)printf("lists: %" PRIu64 " rows have one of ;；，、 within an element; if it "
                     "separates elements, add it to lists: in the mapping\n",
                     m->feeder.unsplit);
    show_effects(&m->feeder.effects, m->options, show_place, m);
    show_moves(m);
    show_effects_unmatched(&m->feeder.unmatched, show_place, m);
    print_left_out(&m->feeder);
    print_names(&m->feeder.lookups);
    held_summarize(&m->held, show_place, m);
    print_order_notes(m);
    if (m->rejects.left_out > m->rejects.worse_levels)
        (void)printf("cells: %" PRIu64 " left out, because they cannot be read\n",
                     m->rejects.left_out - m->rejects.worse_levels);
    if (m->rejects.worse_levels > 0)
        (void)printf("levels: %" PRIu64 " left out, because the member has a better row\n",
                     m->rejects.worse_levels);
    if (s->added > 0)
        (void)printf("counters: changed by %" PRIu64 " event%s\n", s->added, text_plural(s->added));
    if (s->counted > 0 && !are_effects_told(&m->feeder))
        (void)printf("duplicates: %" PRIu64 " had counted before; amounts and counters change only "
                     "in orders that came with their key\n",
                     s->counted);
}

static void print_doubts(const struct import *m, FILE *out)
{
    for (enum doubt d = 0; d < DOUBTS; d++) {
        const struct effects_tally *t = &m->feeder.doubts[d];
        if (t->rows == 0 || (d == DOUBT_UNMATCHED && m->feeder.unmatched.rows > 0))
            continue; /* a table's refunds have their own line of that name */
        (void)fprintf(out, "%s: %" PRIu64 " time%s, %s", DOUBT_WORDS[d].name, t->rows,
                      text_plural(t->rows), DOUBT_WORDS[d].text);
        if (t->after)
            (void)fprintf(out, ", %" PRId64 " points in all", wide_bounded(t->after));
        for (size_t i = 0; i < t->n_first; i++) {
            (void)fputs(i ? ", " : ": ", out);
            print_place(m, out, t->first[i].line);
        }
        (void)fprintf(out, "%s\n  %s\n", t->rows > t->n_first ? ", ..." : "",
                      DOUBT_WORDS[d].advice);
    }
}

static void print_summary(const struct import *m, bool is_complete)
{
    const struct feeder *s = &m->feeder;
    struct emit e;
    if (m->options->json) {
        e = emit_begin(stdout);
        feeder_emit_counts(
            &e, s, (struct feeder_summary){m->lines_before, m->busy_ms, m->is_table, is_complete});
        table_setup_emit(&m->setup, &e);
        news_emit(&m->setup.news, &e);
        held_emit(&m->held, &e);
        emit_end(&e);
        return;
    }
    (void)printf("sent %" PRIu64 ", accepted %" PRIu64 ", duplicates %" PRIu64 ", rejected %" PRIu64
                 ", refused links %" PRIu64 ", ignored fields %" PRIu64 ", %.1f s, %.0f events/s\n",
                 s->sent, s->accepted, s->duplicates, s->rejected,
                 s->refused_links + s->sequels.refused, s->ignored + s->sequels.ignored,
                 (double)m->busy_ms / 1000, feeder_rate(s, m->busy_ms));
    if (s->uncertain > 0)
        (void)printf("uncertain: %" PRIu64 " of the accepted may have counted before; their "
                     "answers got lost, and each counts once\n",
                     s->uncertain);
    if (s->further_rows > 0)
        (void)printf("rows: %" PRIu64 "; the line above counts orders, not rows\n", s->rows);
    table_setup_summarize(&m->setup);
    print_notes(m);
    /* Programs read the summary of JSON lines as one line. */
    if (s->accepted > 0)
        news_show_summary(&m->setup.news, m->is_table || m->options->backfill ? stdout : stderr);
    print_doubts(m, m->is_table ? stdout : stderr);
    if (!m->is_table && isatty(STDOUT_FILENO) != 1)
        return;
    if (s->refused_links + s->sequels.refused > 0)
        (void)puts("refused links: oneidctl refused lists them with their reasons");
    show_effects_unlinked(&s->unlinked, show_place, m);
    if (!s->failure)
        undo_hint(stdout, &s->import);
}

static void end_import(struct import *m, bool is_complete)
{
    feeder_end_import(&m->feeder, is_complete);
    while (m->feeder.import.is_waiting)
        (void)oneid_poll(m->session.client, -1);
}

static bool conclude_balances(const struct import *m)
{
    const bool are_missing = m->feeder.balances.counters.len > 0;
    if (are_missing)
        complain("some balances were not added; the summary names their rows");
    return !are_missing;
}

/* A script's single line is an event, not a list. */
static void fetch_news_of_lines(struct import *m)
{
    const bool is_backfill = m->options->backfill, is_terminal = isatty(STDOUT_FILENO) == 1;
    if (m->feeder.accepted < (is_backfill || is_terminal ? 1U : 2U))
        return;
    m->setup.news.is_stated = m->options->news;
    if (session_may_read_all(&m->session))
        news_fetch(&m->setup.news, &m->session, is_backfill);
    else
        news_fetch_unnamed(&m->setup.news, &m->session, is_backfill);
}

/* Cancels in-flight events first: only then is the first unsettled line known. */
static int conclude(struct import *m, int status)
{
    struct error err;
    end_import(m, status == EXIT_OK);
    if (!m->is_table && !m->feeder.failure && !m->feeder.import.is_unlisted)
        fetch_news_of_lines(m);
    session_close(&m->session);
    if (m->feeder.failure)
        feeder_fail(&m->feeder, grouped_first_unsent(&m->grouped), m->feeder.failure, "");
    progress_clear(&m->progress);
    int rc = m->rejects.n > 0 && !m->options->rejects ? EXIT_PROBLEM : status;
    totals_restate(&m->setup);
    print_summary(m, status == EXIT_OK);
    if (rejects_keep(&m->rejects, &err) != ERR_OK) {
        complain("%s", err.msg);
        rc = EXIT_PROBLEM;
    }
    if (!conclude_balances(m))
        rc = EXIT_PROBLEM;
    if (status == EXIT_OK && m->rejects.n > 0 &&
        m->feeder.accepted + m->feeder.duplicates + m->feeder.short_spends == 0) {
        bool may_be_table = !m->is_table && m->feeder.sent == 0;
        complain("nothing came in%s%s", m->feeder.opt_outs > 0 ? " but opt-outs" : "",
                 may_be_table ? "; if these are the rows of a table, not events, add --guess" : "");
        return EXIT_PROBLEM;
    }
    if (m->feeder.failure == ONEID_ERR_UNDONE) {
        complain("import stopped: %s", m->feeder.why);
        return EXIT_PROBLEM;
    }
    if (status != EXIT_OK && m->options->n_args > 1)
        complain("stopped at %s; the files before it are done",
                 path_at(m, m->feeder.failure ? m->feeder.open_line : place_of(m, 0)));
    if (!m->feeder.failure)
        return rc;
    complain("import stopped: %s", m->feeder.why);
    if (m->options->sorts || m->options->items)
        complain("run it again: what counted is not counted twice");
    else
        complain("all lines up to %" PRIu64
                 " are settled; run it again: what counted is not counted "
                 "twice",
                 line_at(m->feeder.open_line) - 1);
    undo_hint(stderr, &m->feeder.import);
    return EXIT_PROBLEM;
}

/* --- the command --- */

static void suggest_grouping(const struct options *o)
{
    struct stat st;
    uint64_t bytes = 0;
    for (size_t i = 0; i < o->n_args; i++)
        bytes += stat(o->args[i], &st) == 0 && S_ISREG(st.st_mode) ? (uint64_t)st.st_size : 0;
    if (bytes >= LARGE_INPUT_BYTES && !o->group && !o->correct && !o->json)
        complain("note: --group reduces the nodes' work in a first import with many rows for each "
                 "person");
}

static int import_open(struct import *m)
{
    struct error err;
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < m->options->n_args && rc == ERR_OK; i++)
        rc = input_check(m->options->args[i], &err);
    if (rc == ERR_OK && m->options->items)
        rc = input_check(m->options->items, &err);
    if (rc == ERR_OK)
        rc = rejects_open(&m->rejects, m->options->rejects, &err);
    if (rc != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    m->input.wait = wait_for_input;
    m->input.ctx = m;
    m->name = undo_name_files(m->options);
    struct options o = *m->options;
    /* The window bounds the events. The check's look-ups and a write of names need room too. */
    o.in_flight = (o.in_flight ? o.in_flight : WINDOW_MOST) + SPELLINGS_IN_FLIGHT;
    int status = session_open(&m->session, &o);
    const struct cluster_config *config = m->session.config;
    struct feeder_plan plan = {.client = m->session.client,
                               .in_flight = m->options->in_flight,
                               .n_routers =
                                   o.n_routers || !config ? o.n_routers : config->n_routers,
                               .deadline_ms = o.deadline_ms,
                               .keeps_texts = m->options->rejects != NULL,
                               .wants_effects = m->is_table || m->options->json || m->options->paid,
                               .seeks_twins = m->is_table && session_may_read_all(&m->session),
                               .emit_line = emit_place,
                               .ctx = m,
                               .refuse = refuse,
                               .leave_out = leave_out,
                               .losses_of = losses_of,
                               .is_backfill = m->options->backfill,
                               .on_settled = on_settled,
                               .file = m->options->no_undo ? NULL : (const char *)m->name.data,
                               .on_begun = on_begun};
    m->reader = event_line_new();
    if (!m->reader || !feeder_open(&m->feeder, &plan)) {
        complain("out of memory");
        return EXIT_PROBLEM;
    }
    if (status != EXIT_OK)
        return status;
    suggest_grouping(m->options);
    if (m->options->group)
        status = grouped_open(&m->grouped, &m->session, &m->feeder);
    if (status == EXIT_OK && m->is_table)
        status = table_setup_open(&m->setup, m->options, &m->session);
    const struct schema_version *v = m->setup.schema ? m->setup.schema : m->grouped.schema;
    if (v)
        feeder_know_schema(&m->feeder, schema_version_schema(v));
    return status;
}

static int open_file(struct import *m)
{
    struct error err;
    if (m->is_table)
        return table_setup_begin(&m->setup, m->file, &m->table, &m->input);
    enum error_code rc = input_open(&m->input, m->options->args[m->file], m->options, &err);
    if (rc == ERR_OK)
        rc = unpack_is_workbook(m->input.unpack)
                 ? error_set(&err, ERR_USAGE, "import: %s", IMPORT_NEEDS_MAPPING)
                 : lines_open(&m->lines, -1, EVENT_TEXT_MAX, &err);
    if (rc != ERR_OK) {
        complain("%s", err.msg);
        return rc == ERR_USAGE ? EXIT_USAGE : EXIT_PROBLEM;
    }
    return EXIT_OK;
}

/* Without --group, each file is settled before the next begins, as if it were imported by itself.
 */
static int import_file(struct import *m, size_t file)
{
    const struct options *o = m->options;
    const char *path = o->args[file];
    m->file = file;
    m->pauses = (struct pauses){0};
    m->setup.stream.offset = m->lines_before;
    int status = open_file(m);
    if (status == EXIT_OK) {
        m->has_begun = true;
        m->line = 0;
        m->came_before = count_events(m);
        progress_init(&m->progress, m->input.size);
        m->progress.step = o->group ? "reading " : NULL;
        m->held.has_new_key = o->new_key;
        held_begin(&m->held, &m->table, &m->feeder, place_of(m, 0));
        (m->is_table ? read_table : read_lines)(m);
        held_end(&m->held, &m->table);
        progress_clear(&m->progress);
        m->lines_before += m->line;
        m->busy_ms += clock_mono_ms() - m->progress.start_ms;
        pauses_tell(&m->pauses, &m->table, &m->progress);
        status = table_setup_end(&m->setup, file, &m->table);
    } else if (o->n_args > 1 && !m->has_begun) {
        complain("stopped at %s", path);
    }
    if (m->feeder.failure)
        return EXIT_PROBLEM;
    table_close(&m->table);
    lines_close(&m->lines);
    input_close(&m->input);
    return status;
}

/* The files before one that was not opened come in, too. */
static int send_groups(struct import *m, int status)
{
    msec_t start_ms = clock_mono_ms();
    grouped_send(&m->grouped, &m->progress);
    m->busy_ms += clock_mono_ms() - start_ms;
    return m->feeder.failure ? EXIT_PROBLEM : status;
}

static void import_close(struct import *m)
{
    session_close(&m->session);
    rejects_drop(&m->rejects);
    feeder_close(&m->feeder);
    buf_free(&m->name);
    grouped_close(&m->grouped);
    table_close(&m->table);
    table_setup_close(&m->setup);
    event_line_free(m->reader);
    import_calls_close(&m->calls);
    lines_close(&m->lines);
    input_close(&m->input);
}

int import_files(const struct options *o)
{
    struct import m = {.options = o, .is_table = o->map || o->guess};
    int rc = import_open(&m);
    for (size_t i = 0; i < o->n_args && rc == EXIT_OK && !o->preview; i++)
        rc = import_file(&m, i);
    if (m.has_begun && o->group)
        rc = send_groups(&m, rc);
    if (m.has_begun)
        rc = conclude(&m, rc);
    else if (o->json && (m.setup.has_checked || m.setup.awaits_end) && rc != EXIT_USAGE)
        print_summary(&m, false);
    import_close(&m);
    return rc;
}
