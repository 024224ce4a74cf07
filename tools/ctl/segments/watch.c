/* watch: prints the transitions of a saved segment, or of fields, as they happen. */
#include "commands.h"
#include "interrupt.h"
#include "namespaces.h"
#include "session.h"
#include "show.h"

#include <base/file.h>
#include <base/iso_time.h>
#include <base/whole_file.h>
#include <formats/segments.h>
#include <proto/watch.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { WAIT_MS = 5000, RETRY_MS = 500, LIMIT = 5000, CURSOR_FILE_MAX = 4 << 20 };
enum {
    LIMIT_WITH_IDS = 200
}; /* each costs a look-up; a reader's key has 200 a second by default */

struct watch {
    const struct options *o;
    struct session session;
    const struct names *ids;
    struct names fields; /* none: it watches a segment */
    char *cursor;        /* where to resume; owned */
    bool at_end;         /* --once has got an empty batch */
    bool moved;          /* the cursor came from the cluster */
    bool away;           /* an outage has been reported */
    bool partial;        /* a partial answer has been reported */
};

/* --- the cursor --- */

static bool set_cursor(struct watch *w, const char *cursor)
{
    char *copy = strdup(cursor);
    if (!copy) {
        complain("out of memory");
        return false;
    }
    free(w->cursor);
    w->cursor = copy;
    return true;
}

/* Returns the file's first line. NULL: the file is missing, or unreadable (*bad). */
static char *read_cursor_file(const char *path, bool *bad)
{
    size_t len = 0;
    char *text = malloc(CURSOR_FILE_MAX + 1);
    int sys = text ? file_read_start(path, text, CURSOR_FILE_MAX + 1, &len) : ENOMEM;
    if (sys || len == 0) {
        *bad = sys != ENOENT;
        free(text);
        return NULL;
    }
    text[strcspn(text, "\r\n")] = '\0';
    return text;
}

static int choose_cursor(struct watch *w)
{
    const struct options *o = w->o;
    bool bad = false;
    char *stored = !o->from && o->cursor_file ? read_cursor_file(o->cursor_file, &bad) : NULL;
    if (bad) {
        complain("%s: cannot read a cursor from this file", o->cursor_file);
        return EXIT_PROBLEM;
    }
    bool ok = set_cursor(w, stored ? stored : o->from ? o->from : "now");
    free(stored);
    return ok ? EXIT_OK : EXIT_PROBLEM;
}

static bool write_cursor_file(const char *path, const char *cursor)
{
    struct whole_file f;
    if (whole_file_open(&f, path, S_IRUSR | S_IWUSR, NULL) != ERR_OK)
        return false;
    (void)fprintf(f.out, "%s\n", cursor);
    return whole_file_keep(&f, NULL) == ERR_OK;
}

/* --- transitions --- */

static void print_time(int64_t ms)
{
    (void)printf("%-24s", ms == 0 ? "-" : iso_time_stamp(ms, ISO_MILLISECONDS).text);
}

static void emit_ids(struct emit *e, const struct names *ids, const struct oneid_transition *v)
{
    emit_object(e, "ids");
    for (size_t i = 0; i < ids->n; i++) {
        emit_array(e, ids->names[i]);
        for (size_t k = 0; k < v->n_ids; k++) {
            if (strcmp(v->ids[k].ns, ids->names[i]) == 0)
                emit_text(e, NULL, bytes_of_str_of(v->ids[k].value));
        }
        emit_end(e);
    }
    emit_end(e);
}

static void print_cause(const struct oneid_transition *v)
{
    char from[17], to[17];
    if (v->cause == ONEID_CAUSE_NONE)
        return;
    oneid_format(v->from_one_id, from);
    oneid_format(v->to_one_id, to);
    (void)printf("  (%s", oneid_cause_name(v->cause));
    if (v->from_one_id)
        (void)printf(" from %s to %s", from, to);
    (void)printf("%s)", v->handover ? ", handover" : "");
}

static void print_watched_ids(const struct oneid_watched_ids *ids)
{
    show_text(stdout, ids->current.len ? ids->current : oneid_str_of("-"));
    for (size_t i = 0; i < ids->n_others; i++) {
        (void)fputs(i ? ", " : " (others: ", stdout);
        show_text(stdout, ids->others[i]);
    }
    (void)fputs(ids->n_others ? ")" : "", stdout);
}

static void print_values(const struct names *fields, const struct oneid_transition *v)
{
    for (size_t i = 0; i < fields->n; i++) {
        const struct oneid_value *value =
            oneid_find_value(v->values, v->n_values, fields->names[i]);
        if (!value)
            continue;
        (void)printf("  ");
        show_text(stdout, oneid_str_of(value->name));
        (void)printf("=");
        const struct oneid_watched_ids *ids = segments_find_ids(v, value->name);
        if (ids)
            print_watched_ids(ids);
        else
            show_value(stdout, value);
    }
}

static void print_transition(const struct watch *w, const struct oneid_transition *v)
{
    char id[17];
    oneid_format(v->one_id, id);
    if (!w->o->json) {
        print_time(v->at_ms);
        (void)printf(w->fields.n ? "  %-7s  %s" : "  %-5s  %s", segments_transition_name(v), id);
        print_values(&w->fields, v);
        for (size_t i = 0; i < v->n_ids; i++) {
            (void)printf("  ");
            show_identity(stdout, &v->ids[i]);
        }
        print_cause(v);
        (void)printf("\n");
        return;
    }
    struct emit e = emit_begin(stdout);
    emit_string(&e, "event", segments_transition_name(v));
    emit_string(&e, "one_id", id);
    if (v->at_ms == 0)
        emit_null(&e, "at");
    else
        emit_integer(&e, "at", v->at_ms);
    emit_unsigned(&e, "shard", v->shard);
    emit_unsigned(&e, "log_index", v->log_index);
    segments_emit_values(&e, "values", v);
    segments_emit_cause(&e, v);
    if (w->ids->n > 0)
        emit_ids(&e, w->ids, v);
    emit_end(&e);
}

static void print_cursor(const char *cursor)
{
    struct emit e = emit_begin(stdout);
    emit_string(&e, "cursor", cursor);
    emit_end(&e);
}

/* Flushes the output before the cursor advances, so that no transition is lost. */
static int take_batch(struct watch *w, const struct oneid_transitions *batch, const char *cursor)
{
    const struct options *o = w->o;
    for (size_t i = 0; i < batch->n_transitions; i++)
        print_transition(w, batch->transitions[i]);
    if (o->json && (batch->n_transitions > 0 || !w->moved))
        print_cursor(cursor);
    if (fflush(stdout) != 0 || ferror(stdout))
        return EXIT_PROBLEM; /* main reports it */
    if (!set_cursor(w, cursor))
        return EXIT_PROBLEM;
    w->moved = true;
    if (o->cursor_file && !write_cursor_file(o->cursor_file, w->cursor)) {
        complain("%s: the cursor cannot be written", o->cursor_file);
        return EXIT_PROBLEM;
    }
    return EXIT_OK;
}

/* --- streaming --- */

static void note_partial(struct watch *w, bool partial)
{
    if (partial && !w->partial)
        complain("not every shard answers: their transitions come later");
    w->partial = partial;
}

static void rest(void)
{
    struct timespec ts = {.tv_nsec = (long)RETRY_MS * 1000000};
    (void)nanosleep(&ts, NULL); /* a signal ends it */
}

/* EXIT_OK: continue. */
static int take_result(struct watch *w, const struct oneid_result *r)
{
    const struct oneid_transitions *batch = oneid_result_transitions(r);
    if (batch) {
        w->at_end = w->o->once && batch->n_transitions == 0;
        w->away = false;
        note_partial(w, oneid_result_is_partial(r));
        return take_batch(w, batch, oneid_result_cursor(r));
    }
    if (interrupted())
        return EXIT_OK;
    if (w->o->once || !oneid_is_retryable(oneid_result_code(r))) {
        int rc = result_check(r);
        if (oneid_result_code(r) == ONEID_ERR_TOO_OLD)
            complain("remove the cursor file, and begin again with --from start");
        if (oneid_result_code(r) == ONEID_ERR_NOT_FOUND && w->fields.n == 0 && !w->moved)
            complain("NAME is a saved segment; for a trait, write 'watch --fields NAME'");
        return rc;
    }
    if (!w->away)
        complain("the cluster does not answer, going on: %s", oneid_result_text(r));
    w->away = true;
    rest();
    return EXIT_OK;
}

static struct oneid_call *fetch(const struct watch *w, const struct oneid_watch_options *options)
{
    struct oneid_client *c = w->session.client;
    /* NOLINTBEGIN(clang-analyzer-unix.Malloc): the cursor is freed when the watch ends */
    if (w->fields.n > 0)
        return oneid_watch_fields(c, w->fields.names, w->fields.n, w->cursor, options, 0);
    return oneid_watch(c, w->o->args[0], w->cursor, options, 0);
    /* NOLINTEND(clang-analyzer-unix.Malloc) */
}

static bool reads_profiles(const struct watch *w)
{
    struct bytes ns;
    for (size_t i = 0; i < w->fields.n; i++) {
        if (watch_field_names_ids(bytes_of_str(w->fields.names[i]), &ns))
            return true;
    }
    return w->ids->n > 0;
}

static int stream(struct watch *w)
{
    const struct oneid_watch_options options = {.size = sizeof options,
                                                .limit = reads_profiles(w) ? LIMIT_WITH_IDS : LIMIT,
                                                .wait_ms = WAIT_MS,
                                                .no_wait = w->o->once,
                                                .namespaces = w->ids->names,
                                                .n_namespaces = w->ids->n};
    int rc = EXIT_OK;
    while (rc == EXIT_OK && !w->at_end && !interrupted()) {
        struct oneid_result *r = session_wait(fetch(w, &options));
        rc = take_result(w, r);
        oneid_result_free(r);
    }
    if (rc == EXIT_OK && w->o->once && w->partial)
        rc = EXIT_PROBLEM;
    if (w->moved && !w->o->json && !w->o->cursor_file) {
        (void)fflush(stdout);
        (void)fprintf(stderr, "go on with --from %s\n", w->cursor);
    }
    return rc;
}

static int stop(struct watch *w)
{
    struct oneid_client *c = w->session.client;
    struct oneid_result *r =
        session_wait(w->fields.n > 0 ? oneid_unwatch_fields(c, w->fields.names, w->fields.n, 0)
                                     : oneid_unwatch(c, w->o->args[0], 0));
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int choose_subject(struct watch *w, struct arena *arena)
{
    const struct options *o = w->o;
    if (o->n_args + (o->fields != NULL) != 1) {
        complain(o->n_args > 0 ? "watch: too many arguments: give one NAME, or --fields"
                               : "watch: NAME is missing, or --fields");
        return EXIT_USAGE;
    }
    if (!o->fields || (names_split(arena, o->fields, w->fields.names, NAMES_MAX, &w->fields.n) &&
                       w->fields.n > 0))
        return EXIT_OK;
    complain("--fields: expected 1 to 16 names with commas between them");
    return EXIT_USAGE;
}

static int run_watch(const struct options *o)
{
    struct names ids;
    struct watch w = {.o = o, .ids = &ids};
    struct arena names = {0};
    int rc = choose_subject(&w, &names);
    if (rc == EXIT_OK)
        rc = namespaces_parse(&ids, o->ids, &names);
    if (rc == EXIT_OK)
        rc = choose_cursor(&w);
    if (rc == EXIT_OK)
        rc = session_open_interruptible(&w.session, o);
    if (rc == EXIT_OK)
        rc = namespaces_check(&ids, w.session.config);
    if (rc == EXIT_OK)
        rc = o->stop ? stop(&w) : stream(&w);
    session_close(&w.session);
    arena_close(&names);
    free(w.cursor);
    return rc;
}

static const struct command_option WATCH_OPTIONS[] = {
    OPTION_TEXT("fields", "A,B,...", fields,
                "in place of NAME: changes of traits, counters, level, computed traits,\n"
                "'consent(NAME)', 'pending(COUNTER)' or 'id(NS)'"),
    OPTION_TEXT("from", "WHERE", from,
                "now (default): new transitions; start: all members first;\n"
                "or a cursor from an earlier watch"),
    OPTION_TEXT("cursor-file", "FILE", cursor_file,
                "save the cursor there after each printed batch; a watch\n"
                "without --from resumes from it"),
    OPTION_TEXT("ids", "NS,NS,...", ids, "also print each member's identities of these namespaces"),
    OPTION_FLAG("once", once, "exit when no more transitions are waiting"),
    OPTION_FLAG("stop", stop, "stop recording these transitions, for all watchers"),
    OPTIONS_END};
COMMAND(WATCH_COMMAND, "watch", "[NAME]",
        "Stream the members that enter and exit a saved segment, or changes of fields",
        .run = run_watch, .takes_more = true, .options = WATCH_OPTIONS);
