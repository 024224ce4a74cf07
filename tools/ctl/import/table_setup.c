#include "table_setup.h"

#include "change_files.h"
#include "findings.h"
#include "held.h"
#include "show.h"

#include <base/alloc.h>
#include <base/clock.h>
#include <base/file.h>
#include <base/iso_time.h>
#include <base/whole_file.h>
#include <client/tables.h>
#include <formats/clause.h>
#include <importer/feeder.h>
#include <importer/reconcile.h>
#include <importer/spellings.h>
#include <oneid/directory.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { VALUES_DEADLINE_MS = 2000 };

static int report(const struct error *err)
{
    complain("%s", err->msg);
    return err->code == ERR_USAGE ? EXIT_USAGE : EXIT_PROBLEM;
}

/* `has_steps`: the cluster has ever had an automation. */
static int fetch_schema(struct session *s, struct schema_version **out, bool *has_steps)
{
    struct error err;
    struct oneid_result *r = session_wait(oneid_schema_get(s->client, 0));
    const struct oneid_schema *schema = oneid_result_schema(r);
    int rc = EXIT_OK;
    if (!schema) {
        complain("the schema cannot be read: %s: %s", oneid_code_text(oneid_result_code(r)),
                 oneid_result_text(r));
        rc = EXIT_PROBLEM;
    } else if (schema_version_open(schema->version, bytes_of_str(schema->text), out, &err)) {
        rc = report(&err);
    } else {
        /* For the guess. The built-in event itself is no target of a mapping. */
        (*out)->config->schema.needs_coupons = strstr(schema->built_in_events, "coupon") != NULL;
    }
    *has_steps = schema && schema->step_event[0];
    oneid_result_free(r);
    return rc;
}

int table_fetch_schema(struct session *s, struct schema_version **out)
{
    bool has_steps;
    return fetch_schema(s, out, &has_steps);
}

void table_fetch_past(struct session *s, struct schema_version *schema,
                      const struct schema_table *into, struct past *out)
{
    for (struct oneid_call *call;
         (call = past_ask(out, schema_version_schema(schema), into, s->client));) {
        struct oneid_result *r = session_wait(call);
        past_take(out, r);
        oneid_result_free(r);
    }
}

/* --- the mapping --- */

enum error_code table_load_map(const char *path, struct buf *out, struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s", path);
    bool is_whole = file_read_rest(fd, TABLE_MAP_MAX, out) == 0 && out->len < TABLE_MAP_MAX;
    (void)close(fd);
    return is_whole ? ERR_OK : error_set(err, ERR_IO, "%s: not a file of less than 1 MiB", path);
}

static enum error_code read_map(struct table_setup *s, struct error *err)
{
    const char *path = s->options->map;
    struct column_map map = {0};
    if (table_load_map(path, &s->map, err) != ERR_OK)
        return err->code;
    enum error_code rc =
        column_map_parse(path, buf_bytes(&s->map), schema_version_schema(s->schema), &map, err);
    if (rc == ERR_OK && map.warning)
        complain("warning: %s", map.warning);
    if (rc == ERR_OK)
        rc = held_check_key(s->session->client, &map, s->options, err);
    s->awaits_end |= map.awaits_end;
    column_map_close(&map);
    return rc;
}

static enum error_code save_map(const char *path, struct bytes text, struct error *err)
{
    struct whole_file file = {0};
    enum error_code rc = whole_file_open(&file, path, S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH, err);
    if (rc == ERR_OK) {
        (void)fwrite(text.data, 1, text.len, file.out);
        rc = whole_file_keep(&file, err);
    }
    whole_file_drop(&file);
    return rc;
}

enum error_code table_save_map(const char *path, struct bytes text, struct error *err)
{
    if (access(path, F_OK) == 0)
        return error_set(err, ERR_IO, "%s exists; use it with --map, or remove it", path);
    return save_map(path, text, err);
}

/* --- a file --- */

static void open_envelope(struct table_setup *s, struct table *t)
{
    const struct options *o = s->options;
    envelope_close(s->envelope);
    s->envelope =
        envelope_open(strcmp(o->envelope, "canal") == 0 ? ENVELOPE_CANAL : ENVELOPE_DEBEZIUM);
    envelope_add_table(s->envelope, o->table);
    if (!o->as_of || !iso_time_parse(bytes_of_str(o->as_of), &s->stream.time_ms))
        s->stream.time_ms = 0;
    t->envelope = s->envelope;
    t->stream = &s->stream;
}

static enum error_code open_table(struct table_setup *s, size_t file, struct table *t,
                                  struct input *in, struct error *err)
{
    const struct options *o = s->options;
    t->as_of = o->as_of;
    t->pattern = o->table;
    t->labels = buf_bytes(&s->labels);
    t->past = &s->past.found;
    t->sorts = o->sorts || s->files[file].sorts;
    t->is_guessed = o->guess;
    t->expected = s->expected;
    if (o->envelope) {
        open_envelope(s, t);
        change_files_begin(&s->changes, file, t->envelope);
    }
    in->seal = s->files[file].seal.path ? &s->files[file].seal : NULL;
    enum error_code rc = input_open(in, o->args[file], o, err);
    return rc == ERR_OK ? table_open(t, in->unpack, o->encoding != NULL, s->schema, err) : rc;
}

static enum error_code begin_table(struct table_setup *s, struct table *t, struct error *err)
{
    const struct options *o = s->options;
    t->earns_again = o->earn_again;
    if (!o->items)
        return table_begin(t, o->correct, err);
    input_close(&s->items);
    s->items.is_items = true;
    s->items.seal = s->items_seal.path ? &s->items_seal : NULL;
    if (input_open(&s->items, o->items, o, err) != ERR_OK) {
        static const char *const OF_SHEET[] = {CODE(choose_sheet), CODE(sheet_needs_workbook),
                                               NULL};
        if (clause_find_any(bytes_of_str(err->msg), OF_SHEET, NULL))
            complain("note: the sheet of the items is chosen with --items-sheet");
        return err->code;
    }
    t->items = s->items.unpack;
    return table_begin(t, o->correct, err);
}

static enum error_code take_map(struct table_setup *s, size_t file, bool for_preview,
                                struct table *t, struct error *err)
{
    const struct options *o = s->options;
    struct bytes text = buf_bytes(o->guess ? &s->files[file].guess : &s->map);
    enum error_code rc = table_take_map(t, o->guess ? "the guess" : o->map, text, for_preview, err);
    if (rc == ERR_OK && !o->preview && !o->envelope)
        rc = balances_check_time(&t->map, o->as_of, err);
    if (rc == ERR_OK)
        rc = change_files_choose_ids(s->session, o, t, err);
    t->letter_case = &s->letter_case;
    for (struct oneid_call *call;
         rc == ERR_OK && !o->preview &&
         (call = letter_case_ask(t->letter_case, &t->map, s->session->client));) {
        struct oneid_result *r = session_wait(call);
        letter_case_take(t->letter_case, r);
        oneid_result_free(r);
    }
    return rc == ERR_OK ? begin_table(s, t, err) : rc;
}

static bool fetch_values(const struct table_setup *s, const char *by, struct buf *out)
{
    struct oneid_result *r =
        session_wait(oneid_breakdown(s->session->client, "true", by, NULL, VALUES_DEADLINE_MS));
    bool is_whole = reconcile_list_values(r, out);
    oneid_result_free(r);
    return is_whole;
}

/* Call it before a row is sent. Without an answer, no value is called new. */
static void tell_known_values(struct table_setup *s, struct table *t)
{
    struct buf values = {0};
    for (const Oneid__V1__TableQuery *q; (q = reconcile_wish_rows(t->reconcile));) {
        struct oneid_result *r =
            session_wait(tables_ask(s->session->client, NULL, q, VALUES_DEADLINE_MS));
        reconcile_know_rows(t->reconcile, tables_page_of(r));
        oneid_result_free(r);
    }
    for (const char *by; (by = reconcile_wish(t->reconcile));) {
        if (fetch_values(s, by, &values))
            reconcile_know(t->reconcile, buf_bytes(&values));
    }
    buf_free(&values);
}

static struct oneid_client *client_of(void *session, const struct spellings_question *q)
{
    (void)q;
    return ((struct session *)session)->client;
}

/* A preview goes on without the answers. */
static enum error_code look_up_spellings(const struct table_setup *s, struct table *t,
                                         struct error *err)
{
    struct spellings_lookup lookup;
    struct spellings_plan plan = {.reconcile = t->reconcile,
                                  .deadline_ms = s->options->preview ? VALUES_DEADLINE_MS : 0,
                                  .ctx = s->session,
                                  .reader = client_of};
    (void)spellings_start_lookup(&lookup, &plan);
    while (lookup.n_pending > 0)
        (void)oneid_poll(s->session->client, -1);
    if (lookup.failure == ONEID_OK || s->options->preview)
        return ERR_OK;
    return error_set(err, ERR_UNAVAILABLE, SPELLINGS_FAILURE " (%s)",
                     oneid_code_text(lookup.failure));
}

static void fetch_labels(const struct table_setup *s, struct buf *out)
{
    struct oneid_result *r =
        session_wait(oneid_directory_get(s->session->client, ONEID_ENTRY_LABELS, "labels", 0));
    const struct oneid_entries *found = oneid_result_entries(r);
    if (found && found->n_entries > 0)
        buf_put(out, found->entries[0]->value.data, found->entries[0]->value.len);
    if (s->options->guess && oneid_result_code(r) == ONEID_ERR_DENIED)
        complain("note: display names stay as they are; to get their codes, use an admin's key");
    oneid_result_free(r);
}

/* NULL: out of memory. */
static const struct reconciliation *keep_findings(struct table_setup *s, size_t file,
                                                  struct table *t)
{
    const struct options *o = s->options;
    struct table_file *f = &s->files[file];
    const struct reconciliation *r = reconcile_result(t->reconcile);
    free(f->findings);
    f->findings = NULL;
    FILE *out = r ? open_memstream(&f->findings, &f->findings_len) : NULL;
    if (!out)
        return NULL;
    f->checked = *r;
    table_tell_skipped_key(t);
    table_tell_assumed_times(t);
    if (t->envelope)
        change_files_warn(s->changes, o->n_args > 1 ? o->args[file] : NULL);
    for (size_t i = 0; t->envelope && i < ENVELOPE_SKIPS; i++)
        s->skipped[i] += envelope_skipped(t->envelope)[i];
    struct emit e;
    emit_init(&e, out);
    if (o->json)
        reconciliation_emit(&e, NULL, r);
    else
        findings_summarize(out, o->n_args > 1 ? o->args[file] : NULL, r);
    return fclose(out) == 0 ? r : NULL;
}

static void show_skipped(const struct table_setup *s)
{
    bool has_any = false;
    for (enum envelope_skip i = 0; i < ENVELOPE_SKIPS; i++) {
        if (s->skipped[i] > 0)
            (void)printf("%s %s %" PRIu64, has_any ? "," : "skipped:", envelope_skip_name(i),
                         s->skipped[i]);
        has_any |= s->skipped[i] > 0;
    }
    if (has_any)
        (void)puts(" (docs/reference/envelopes.md)");
}

/* --- the first pass --- */

/* One reading of a file from its beginning. */
struct pass {
    struct table table;
    struct input input;
    struct progress progress;
};

/* An error is short, so each column that was passed over gets its own. */
static enum error_code refuse_guess(const char *problem, struct error *err)
{
    for (struct clause c; clause_find(bytes_of_str(problem), CODE(column_passed_over), &c);) {
        (void)error_set(err, ERR_INVALID, "%.*s", (int)c.from, problem);
        (void)report(err);
        problem += c.from + strlen(". ");
    }
    return error_set(err, ERR_INVALID, "%s", problem);
}

static enum error_code guess(struct table_setup *s, size_t file, struct pass *p, struct error *err)
{
    const struct options *o = s->options;
    struct buf *text = &s->files[file].guess;
    char problem[CSV_PROBLEM_MAX] = "";
    const struct schema_trait *trait = csv_guess_trait(schema_version_schema(s->schema));
    struct buf known = {0};
    if (trait)
        (void)fetch_values(s, trait->name, &known);
    table_fetch_past(s->session, s->schema, NULL, &s->past);
    p->table.known = buf_bytes(&known);
    enum error_code rc = table_guess_whole(&p->table, text, NULL, problem, err);
    buf_free(&known);
    progress_clear(&p->progress);
    if (rc == ERR_OK && !o->json)
        (void)fwrite(text->data, 1, text->len, stdout);
    if (rc == ERR_OK && o->out)
        rc = table_save_map(o->out, buf_bytes(text), err);
    return rc == ERR_OK && problem[0] ? refuse_guess(problem, err) : rc;
}

static void show_path(const struct table_setup *s, size_t file)
{
    if (s->options->n_args == 1 || s->options->json)
        return;
    (void)fputs("# ", stdout);
    show_text(stdout, oneid_str_of(s->options->args[file]));
    (void)fputs("\n", stdout);
}

static void tell_of_balances(const struct table_setup *s, const struct column_map *m)
{
    const char *as_of = s->options->as_of;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role == COLUMN_BALANCE && !s->options->envelope)
            (void)printf("# balances: each includes the person's %s until %s%s\n", c->target,
                         as_of ? as_of : "the time that --as-of must give",
                         as_of ? balances_end_of_day(as_of) : "");
    }
}

/* A person who has seen the file's total would only repeat it. False: nobody is to be asked. */
static bool hold_back_totals(struct table_setup *s, const struct reconciliation *r)
{
    const struct options *o = s->options;
    if (!o->guess || o->yes || o->preview || o->expect || o->envelope || o->n_args > 1 ||
        !r->has_money || r->n_stops > 0 || isatty(STDIN_FILENO) != 1 || isatty(STDOUT_FILENO) != 1)
        return false;
    FILE *out = open_memstream(&s->totals, &s->totals_len);
    if (!out)
        return false;
    findings_show_totals(out, r);
    (void)fclose(out);
    return s->totals != NULL;
}

/* Adds the codes of display names to the guess. False: there are none. */
static bool add_codes(const struct options *o, const struct reconciliation *r, struct buf *text)
{
    size_t before = text->len;
    for (size_t i = 0; i < r->n_stops; i++) {
        const struct reconciled_stop *note = &r->stops[i];
        if (strcmp(note->kind, "display_names") != 0 || note->n_choices < 2)
            continue;
        buf_put(text, note->choices->yaml, strlen(note->choices->yaml));
        buf_put_u8(text, '\n');
        if (!o->json)
            (void)printf("# the guess now adds codes for these names:\n%s\n", note->choices->yaml);
    }
    return text->len > before;
}

static enum error_code check(struct table_setup *s, size_t file, struct pass *p, struct error *err)
{
    const struct options *o = s->options;
    struct table *t = &p->table;
    bool is_again = s->totals != NULL; /* for a total that was typed */
    bool shows_all = (o->guess || o->preview) && !o->json && !is_again;
    enum error_code rc = take_map(s, file, shows_all, t, err);
    progress_clear(&p->progress);
    if (rc != ERR_OK)
        return rc;
    const bool is_told = s->files[file].sorts && !s->has_new_guess; /* by the pass before */
    if (!is_told) {
        table_tell_unmapped(t);
        change_files_tell_undated(t, s->session->config, s->options->map);
    }
    if (shows_all && is_told)
        (void)puts("# The rows of some orders are scattered, so the file is sorted:");
    if (shows_all) {
        table_show_preview(t);
        tell_of_balances(s, &t->map);
    }
    rc = held_check(t, o->preview, err);
    if (rc == ERR_OK && reconcile_wishes_sort(t->reconcile)) {
        s->files[file].sorts = true;
        return ERR_OK;
    }
    if (rc == ERR_OK)
        rc = look_up_spellings(s, t, err);
    progress_clear(&p->progress);
    if (rc != ERR_OK)
        return rc;
    tell_known_values(s, t);
    const struct reconciliation *r = keep_findings(s, file, t);
    if (!r)
        return error_set(err, ERR_NOMEM, "out of memory");
    s->has_new_guess = o->guess && !o->envelope && !is_again && !s->has_new_guess &&
                       add_codes(o, r, &s->files[file].guess);
    if (s->has_new_guess)
        return o->out ? save_map(o->out, buf_bytes(&s->files[file].guess), err) : ERR_OK;
    if (r->has_unchecked_formats)
        complain("warning: some formatted numbers could not be looked up; if the cluster has "
                 "the plain numbers, add to the mapping: formats: {COLUMN: plain}");
    if (shows_all) {
        struct reconciliation shown = *r;
        shown.has_money &= !hold_back_totals(s, r);
        findings_show(stdout, &shown);
    }
    if (is_again || (shows_all && !s->totals))
        findings_show_totals(stdout, r);
    else if (!shows_all && r->n_stops > 0)
        show_path(s, file);
    if (!o->json)
        findings_show_stops(stdout, r);
    s->n_stops += r->n_stops;
    for (size_t i = 0; i < r->n_stops; i++)
        s->lacks_choice |= r->stops[i].n_choices == 0;
    return ERR_OK;
}

/* A live pipe refuses the rows that it does not understand. Returns the number of other stops. */
static size_t show_live_stops(const struct table_setup *s, const struct reconciliation *r)
{
    size_t n = 0;
    for (size_t i = 0; r && i < r->n_stops; i++) {
        struct reconciliation one = *r;
        one.stops += i;
        one.n_stops = !reconciled_refuses_rows(one.stops);
        findings_show_stops(s->options->json ? stderr : stdout, &one);
        n += one.n_stops;
    }
    return n;
}

/* The first rows of a live pipe may end anywhere, even in the head. So they need not be readable.
 */
static enum error_code check_start(struct table_setup *s, size_t file, struct pass *p,
                                   struct error *err)
{
    struct table *t = &p->table;
    if (take_map(s, file, false, t, err) != ERR_OK || reconcile_pass(t, err) != ERR_OK)
        return ERR_OK;
    progress_clear(&p->progress);
    if (look_up_spellings(s, t, err) != ERR_OK)
        return err->code;
    tell_known_values(s, t);
    s->n_stops += show_live_stops(s, reconcile_result(t->reconcile));
    return ERR_OK;
}

static void swap_best_levels(struct table_file *f, struct table *t)
{
    const struct tally kept = f->best_levels;
    f->best_levels = t->best_levels;
    t->best_levels = kept;
}

typedef enum error_code (*pass_cb)(struct table_setup *s, size_t file, struct pass *p,
                                   struct error *err);

static enum error_code run_pass(struct table_setup *s, size_t file, const char *step, pass_cb work,
                                struct error *err)
{
    struct pass p = {0};
    enum error_code rc = open_table(s, file, &p.table, &p.input, err);
    progress_init(&p.progress, p.input.size);
    p.progress.step = step;
    p.input.progress = &p.progress;
    if (rc == ERR_OK)
        rc = work(s, file, &p, err);
    swap_best_levels(&s->files[file], &p.table);
    table_close(&p.table);
    input_close(&p.input);
    return rc;
}

static enum error_code check_file(struct table_setup *s, size_t file, struct error *err)
{
    const struct options *o = s->options;
    enum error_code rc;
    if (o->guess || o->preview)
        show_path(s, file);
    rc = seal_open(&s->files[file].seal, o->args[file], !s->awaits_end && file + 1 == o->n_args,
                   err);
    if (rc == ERR_OK && s->files[file].seal.is_live) {
        rc = run_pass(s, file, "checking ", check_start, err);
        return rc == ERR_UNAVAILABLE ? rc : ERR_OK;
    }
    if (rc == ERR_OK && o->items && !o->preview)
        rc = seal_open(&s->items_seal, o->items, false, err);
    if (rc == ERR_OK && o->guess)
        rc = run_pass(s, file, "guessing ", guess, err);
    if (rc == ERR_OK)
        rc = run_pass(s, file, "checking ", check, err);
    if (rc == ERR_OK && s->files[file].sorts)
        rc = run_pass(s, file, "sorting ", check, err);
    return rc == ERR_OK && s->has_new_guess ? run_pass(s, file, "checking ", check, err) : rc;
}

static void tell_next_step(const struct table_setup *s)
{
    const struct options *o = s->options;
    const char *map = o->guess ? o->out : o->map;
    complain("nothing was sent: %zu stop%s open", s->n_stops, s->n_stops == 1 ? " is" : "s are");
    if (s->n_stops == 1 && s->lacks_choice)
        complain(
            "compare the totals of --preview with your report (docs/reference/expected-totals.md)");
    else if (!map)
        complain(
            "save the mapping with --guess --out FILE, add the lines that you choose, and import "
            "with --map FILE");
    else
        complain("for each stop, add a line that it offers to the end of %s, and import again%s%s",
                 map, o->guess ? " with --map " : "", o->guess ? map : "");
}

static const char QUESTION[] = "Import the file like this?";

/* It is one prompt with the confirmation, so that a script's y or n still answers it. Returns the
 * answer's first character, or '?' for a total. */
static char ask_for_total(struct expected *out)
{
    char answer[128] = "amount=";
    char *typed = answer + strlen(answer);
    struct error err;
    (void)fflush(stdout);
    for (;;) {
        (void)fprintf(
            stderr,
            "\nTo check the file, type the total of your shop's own report, after refunds.\n"
            "Without one, type ? to see the file's totals.\n%s [y/N] ",
            QUESTION);
        if (!fgets(typed, (int)(answer + sizeof answer - typed), stdin))
            return 'n';
        typed[strcspn(typed, "\r\n")] = '\0';
        if (strcmp(typed, "？") == 0)
            return '?';
        if (!strpbrk(typed, "0123456789"))
            return typed[0];
        if (expected_parse(bytes_of_str(answer), out, &err) == ERR_OK)
            return '?';
        complain("write the total as a number, such as 56136.50");
    }
}

static bool confirm_guess(struct table_setup *s)
{
    const struct options *o = s->options;
    struct error err;
    if (!s->totals)
        return is_agreed(o, o->n_args > 1 ? "Import the files like this?" : QUESTION);
    char answer = ask_for_total(&s->expected);
    if (!s->expected.has_amount) {
        (void)fputs(s->totals, stdout);
    } else if (run_pass(s, 0, "checking ", check, &err) != ERR_OK) {
        (void)report(&err);
        return false;
    }
    if (s->n_stops > 0) {
        tell_next_step(s);
        return false;
    }
    return answer == '?' ? is_agreed(o, QUESTION) : answer == 'y' || answer == 'Y';
}

static int check_files(struct table_setup *s)
{
    const struct options *o = s->options;
    struct error err;
    s->has_checked = true;
    fetch_labels(s, &s->labels);
    for (size_t i = 0; i < o->n_args; i++) {
        enum error_code rc = check_file(s, i, &err);
        (void)fflush(stdout);
        if (rc == ERR_OK)
            continue;
        int status = report(&err);
        if (o->n_args > 1)
            complain("stopped at %s; nothing was sent", o->args[i]);
        return status;
    }
    if ((o->guess || o->preview) && !o->json) {
        show_skipped(s);
        news_show_preview(&s->news);
    }
    if (s->n_stops > 0) {
        tell_next_step(s);
        return EXIT_PROBLEM;
    }
    if (o->preview)
        return EXIT_OK;
    if (o->guess && !confirm_guess(s))
        return EXIT_PROBLEM;
    if (o->items && seal_check(&s->items_seal, &err) != ERR_OK)
        return report(&err);
    for (size_t i = 0; i < o->n_args; i++) {
        if (seal_check(&s->files[i].seal, &err) != ERR_OK)
            return report(&err);
    }
    return EXIT_OK;
}

/* --- all files --- */

int table_setup_open(struct table_setup *s, const struct options *o, struct session *session)
{
    struct error err;
    s->options = o;
    s->session = session;
    s->awaits_end = o->guess || o->preview || o->items || o->sorts || o->expect || o->group;
    s->files = zalloc_or_abort(o->n_args * sizeof *s->files);
    if (o->expect && expected_parse(bytes_of_str(o->expect), &s->expected, &err) != ERR_OK) {
        (void)error_wrap(&err, "--expect");
        return report(&err);
    }
    bool has_steps;
    int rc = fetch_schema(session, &s->schema, &has_steps);
    if (rc != EXIT_OK)
        return rc;
    if (has_steps)
        news_fetch(&s->news, session, o->backfill);
    s->news.is_stated = o->news;
    if (!news_is_settled(&s->news, o))
        return EXIT_PROBLEM;
    if (clock_set_timezone(s->schema->config->timezone) != 0) {
        complain("this machine does not know the cluster's time zone; install tzdata");
        return EXIT_PROBLEM;
    }
    if (o->map && read_map(s, &err) != ERR_OK)
        return report(&err);
    return check_files(s);
}

void table_setup_close(struct table_setup *s)
{
    for (size_t i = 0; s->files && i < s->options->n_args; i++) {
        seal_close(&s->files[i].seal);
        buf_free(&s->files[i].guess);
        free(s->files[i].findings);
        tally_close(&s->files[i].best_levels);
    }
    free(s->files);
    free(s->totals);
    input_close(&s->items);
    seal_close(&s->items_seal);
    past_close(&s->past);
    letter_case_close(&s->letter_case);
    news_close(&s->news);
    buf_free(&s->map);
    buf_free(&s->labels);
    envelope_close(s->envelope);
    free(s->changes);
    schema_version_drop(s->schema);
    *s = (struct table_setup){0};
}

int table_setup_begin(struct table_setup *s, size_t file, struct table *t, struct input *in)
{
    struct error err;
    in->follows = s->files[file].seal.is_live;
    if (open_table(s, file, t, in, &err) != ERR_OK || take_map(s, file, false, t, &err) != ERR_OK)
        return report(&err);
    swap_best_levels(&s->files[file], t);
    if (!in->follows)
        return EXIT_OK;
    table_tell_unmapped(t);
    change_files_tell_undated(t, s->session->config, s->options->map);
    if (reconcile_start(t, &err) != ERR_OK)
        return report(&err);
    tell_known_values(s, t);
    return EXIT_OK;
}

int table_setup_end(struct table_setup *s, size_t file, struct table *t)
{
    if (!t->reconcile || show_live_stops(s, keep_findings(s, file, t)) == 0)
        return EXIT_OK;
    complain(
        "later rows of the pipe have raised these stops, and were sent; undo the import, add a "
        "line that each stop offers to the mapping, and import again");
    return EXIT_PROBLEM;
}

void table_setup_summarize(const struct table_setup *s)
{
    for (size_t i = 0; s->files && i < s->options->n_args; i++)
        (void)fputs(s->files[i].findings ? s->files[i].findings : "", stdout);
    if (s->totals && !s->expected.has_amount)
        (void)puts("expected total: not checked; compare the totals with your shop's own report");
    show_skipped(s);
}

/* Without the line break that ends it. */
static void emit_findings(struct emit *e, const struct table_file *f)
{
    if (f->findings && f->findings_len > 0)
        emit_digits(e, "reconciliation", bytes_of(f->findings, f->findings_len - 1));
}

void table_setup_emit(const struct table_setup *s, struct emit *e)
{
    if (!s->files)
        return;
    if (s->envelope) {
        emit_object(e, "skipped");
        for (enum envelope_skip i = 0; i < ENVELOPE_SKIPS; i++) {
            if (i != ENVELOPE_SKIP_ROLLBACK || s->skipped[i] > 0)
                emit_unsigned(e, envelope_skip_name(i), s->skipped[i]);
        }
        emit_end(e);
    }
    if (s->options->n_args == 1) {
        emit_findings(e, s->files);
        return;
    }
    emit_array(e, "files");
    for (size_t i = 0; i < s->options->n_args && s->files[i].findings; i++) {
        emit_object(e, NULL);
        emit_string(e, "file", s->options->args[i]);
        emit_findings(e, &s->files[i]);
        emit_end(e);
    }
    emit_end(e);
}
