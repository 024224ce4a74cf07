#include "tables/import.h"

#include "import/table_setup.h"
#include "show.h"

#include <base/text.h>
#include <client/tables.h>
#include <importer/lookup_readers.h>

#include <inttypes.h>
#include <stdlib.h>

struct filling {
    const struct options *options;
    struct session *session;
    struct schema_version *schema;
    const struct schema_table *into;
    struct past past;
    struct buf mapping;
    struct seal seal;
    struct input input;
    struct table file;
    struct progress progress;
    struct lookup_load load;
    struct lookup_readers readers;
};

static int report(struct filling *f, const struct error *err)
{
    progress_clear(&f->progress);
    complain("%s", err->msg);
    return err->code == ERR_USAGE ? EXIT_USAGE : EXIT_PROBLEM;
}

/* --- the file --- */

static enum error_code open_file(struct filling *f, const char *step, struct error *err)
{
    const struct options *o = f->options;
    table_close(&f->file);
    input_close(&f->input);
    f->input.seal = &f->seal;
    f->input.progress = NULL;
    f->file.into = f->into;
    f->file.past = &f->past.found;
    if (input_open(&f->input, o->args[2], o, err) != ERR_OK)
        return err->code;
    progress_init(&f->progress, f->input.size);
    f->progress.step = step;
    f->input.progress = &f->progress;
    return table_open(&f->file, f->input.unpack, o->encoding != NULL, f->schema, err);
}

static enum error_code begin_file(struct filling *f, const char *step, struct error *err)
{
    const char *name = f->options->map ? f->options->map : "the guess";
    if (open_file(f, step, err) != ERR_OK ||
        table_take_map(&f->file, name, buf_bytes(&f->mapping), false, err) != ERR_OK)
        return err->code;
    return table_begin(&f->file, false, err);
}

/* A file with the table's own names needs no --guess. */
static enum error_code guess(struct filling *f, struct error *err)
{
    const struct options *o = f->options;
    char problem[CSV_PROBLEM_MAX] = "";
    const char *notes[COLUMNS_MAX] = {0};
    if (open_file(f, "guessing ", err) != ERR_OK ||
        table_guess_whole(&f->file, &f->mapping, notes, problem, err) != ERR_OK)
        return err->code;
    progress_clear(&f->progress);
    if (!o->guess && !csv_lookup_has_own_names(f->into, &f->file.head))
        return error_set(err, ERR_USAGE,
                         "table import: the file's columns are not named as those of '%s'; give "
                         "--guess, or --map FILE",
                         f->into->name);
    if (o->guess && !o->json)
        (void)fwrite(f->mapping.data, 1, f->mapping.len, stdout);
    for (size_t i = 0; !o->guess && i < f->file.head.n_cells; i++) {
        if (notes[i])
            complain("warning: column %zu: %s", i + 1, notes[i]);
    }
    if (o->out && table_save_map(o->out, buf_bytes(&f->mapping), err) != ERR_OK)
        return err->code;
    return problem[0] ? error_set(err, ERR_INVALID, "%s", problem) : ERR_OK;
}

static void tell_unmapped(const struct filling *f)
{
    const struct table *t = &f->file;
    if (t->map.warning)
        complain("warning: %s", t->map.warning);
    for (size_t i = 0; f->options->map && i < t->head.n_cells; i++) {
        if (t->head.cells[i].len > 0 && !csv_is_mapped(&t->map, t->head.cells[i]))
            complain("note: column %zu is not in the mapping, and is left out", i + 1);
    }
}

static void run_load(struct filling *f)
{
    while (!lookup_load_rests(&f->load)) {
        if (lookup_load_must_read(&f->load)) {
            lookup_load_read(&f->load);
            continue;
        }
        struct oneid_result *r = session_wait(lookup_load_ask(&f->load, f->session->client));
        lookup_load_take(&f->load, r);
        oneid_result_free(r);
    }
    progress_clear(&f->progress);
}

static void find_readers(struct filling *f)
{
    struct error err;
    struct cluster_config *config = f->session->config;
    bool is_admin = session_may_be_admin(f->session);
    bool has_files = is_admin && config && cluster_config_read_sources(config, &err) == ERR_OK;
    lookup_readers_open(&f->readers, &f->load, has_files ? config : NULL,
                        is_admin || session_may_read_all(f->session), is_admin);
    for (struct oneid_call *call; (call = lookup_readers_ask(&f->readers, f->session->client));) {
        struct oneid_result *r = session_wait(call);
        lookup_readers_take(&f->readers, r);
        oneid_result_free(r);
    }
}

/* --- what is shown --- */

static void show_columns(const struct schema_table *t, uint64_t columns)
{
    const char *gap = "";
    for (size_t i = 0; i < t->n_columns; i++) {
        if (columns >> i & 1) {
            (void)printf("%s%s", gap, t->columns[i].name);
            gap = ", ";
        }
    }
    (void)printf("%s\n", columns ? "" : "which keys have a row");
}

/* `mark` begins each line, so that the whole output of a guess is a mapping file. */
static void show_counts(const struct lookup_load *l, const char *mark)
{
    const struct lookup_counts *n = &l->counts;
    (void)printf("%s%s: %" PRIu64 " new, %" PRIu64 " changed, %" PRIu64 " unchanged, %" PRIu64
                 " removed\n",
                 mark, l->into->name, n->added, n->changed, n->unchanged, n->removed);
    if (n->older > 0)
        (void)printf("%solder: %" PRIu64 " not taken, because the table's row has a later time\n",
                     mark, n->older);
    if (l->repeated > 0)
        (void)printf("%srepeated: %" PRIu64 " row%s equal to an earlier one\n", mark, l->repeated,
                     text_plural(l->repeated));
    if (l->left_out > 0)
        (void)printf("%sleft out: %" PRIu64 " row%s, as totals or as the mapping says\n", mark,
                     l->left_out, text_plural(l->left_out));
    for (size_t i = 0; i < l->into->n_columns; i++) {
        if (l->new_without[i] > 0)
            (void)printf("%sno %s: %" PRIu64 " new row%s, whose cell is empty\n", mark,
                         l->into->columns[i].name, l->new_without[i],
                         text_plural(l->new_without[i]));
    }
    if (n->columns) {
        (void)printf("%schanged columns: ", mark);
        show_columns(l->into, n->columns);
    }
}

static void show_readers(const struct lookup_readers *r, const char *mark)
{
    static const char *const ONE[READER_KINDS] = {"the scope of", "the earning rule", "the coupon",
                                                  "the automation"};
    static const char *const ALL[READER_KINDS] = {"scopes", "earning rules", "coupons",
                                                  "automations"};
    bool has_automation = false;
    for (size_t i = 0; i < r->n; i++) {
        (void)printf("%s%s ", mark, ONE[r->found[i].kind]);
        show_text(stdout, oneid_str_of(r->found[i].name));
        (void)printf(" reads ");
        show_columns(r->table, r->found[i].columns);
        has_automation |= r->found[i].kind == READER_AUTOMATION;
    }
    if (has_automation)
        (void)printf("%s  A correction can make people enter an automation; only its brake bounds "
                     "that\n",
                     mark);
    for (enum lookup_reader_kind kind = 0; kind < READER_KINDS; kind++) {
        if (r->unchecked >> kind & 1)
            (void)printf("%snot checked: which %s read these columns\n", mark, ALL[kind]);
    }
}

static void show_failure(const struct lookup_load *l)
{
    (void)fflush(stdout);
    for (size_t i = 0; i < l->refused && i < LOOKUP_REFUSALS_MAX; i++)
        complain("line %" PRIu64 ": %s", l->refusals[i].line, l->refusals[i].why.reason);
    if (l->failure != ONEID_OK)
        complain("%s", l->why);
    if (lookup_load_may_have_changed(l))
        complain("the table may have the file's rows, or some of them; import it again");
    else if (l->refused > 0)
        complain("nothing was changed: %" PRIu64 " row%s refused", l->refused,
                 l->refused == 1 ? " is" : "s are");
    else
        complain("nothing was changed");
}

void table_tell_delay(struct session *s, const struct options *o, uint64_t version,
                      bool has_changed)
{
    if (version == 0)
        return;
    struct oneid_result *r = session_wait(tables_ask_sizes(s->client, 0));
    const Oneid__V1__TableSizes *sizes = tables_sizes_of(r);
    (void)fflush(stdout);
    if (sizes && sizes->version < version)
        complain("note: queries do not see these rows yet. They wait for another import of a "
                 "table, or for a change of the schema");
    else if (has_changed && !o->json)
        complain("note: queries see this within ten seconds");
    oneid_result_free(r);
}

static int conclude(const struct filling *f)
{
    const struct lookup_counts *n = &f->load.counts;
    bool is_good = lookup_load_is_good(&f->load);
    if (f->options->json) {
        struct emit e = emit_begin(stdout);
        lookup_load_emit(&e, &f->load);
        if (is_good)
            lookup_readers_emit(&e, &f->readers);
        if (f->options->guess)
            emit_text(&e, "mapping", buf_bytes(&f->mapping));
        emit_bool(&e, "written", is_good && f->load.is_writing);
        emit_end(&e);
    } else if (is_good && f->load.is_writing) {
        show_counts(&f->load, "");
    }
    if (!is_good)
        show_failure(&f->load);
    else
        table_tell_delay(f->session, f->options, f->load.version,
                         n->added + n->changed + n->removed > 0);
    return is_good ? EXIT_OK : EXIT_PROBLEM;
}

/* --- the command --- */

static bool confirm(const struct filling *f)
{
    char question[160];
    uint64_t removed = f->load.counts.removed;
    if (removed == 0)
        return !f->options->guess || is_agreed(f->options, "Import the file like this?");
    (void)snprintf(question, sizeof question,
                   "Remove the %" PRIu64
                   " row%s that the file lacks? Old orders lose those values too.",
                   removed, text_plural(removed));
    return is_agreed(f->options, question);
}

static int fill(struct filling *f)
{
    const struct options *o = f->options;
    struct error err;
    table_fetch_past(f->session, f->schema, f->into, &f->past);
    if (seal_open(&f->seal, o->args[2], false, &err) != ERR_OK ||
        (o->map ? table_load_map(o->map, &f->mapping, &err) : guess(f, &err)) != ERR_OK ||
        begin_file(f, "checking ", &err) != ERR_OK)
        return report(f, &err);
    tell_unmapped(f);
    lookup_load_open(&f->load, &f->file, o->replace);
    run_load(f);
    if (!lookup_load_is_good(&f->load))
        return conclude(f);
    find_readers(f);
    if (!o->json && (o->preview || o->guess || f->load.counts.removed > 0))
        show_counts(&f->load, "# ");
    if (!o->json && f->load.has_only_new_keys)
        (void)puts(
            "# WARNING: none of the file's keys is known from the table or the orders. Unless "
            "all rows are new, take another column as the key, or restore lost leading zeros");
    if (!o->json)
        show_readers(&f->readers, "# ");
    if (o->preview)
        return conclude(f);
    if (!confirm(f))
        return EXIT_PROBLEM;
    if (seal_check(&f->seal, &err) != ERR_OK || begin_file(f, "writing ", &err) != ERR_OK)
        return report(f, &err);
    lookup_load_begin_writing(&f->load);
    run_load(f);
    return conclude(f);
}

static int find_table(struct filling *f)
{
    const char *name = f->options->args[1];
    f->into = schema_table_by_name(schema_version_schema(f->schema), bytes_of_str(name));
    if (!f->into)
        complain("the schema has no table '%s'; declare it under 'tables'", name);
    else if (clock_set_timezone(f->schema->config->timezone) != 0)
        complain("this machine does not know the cluster's time zone; install tzdata");
    else
        return EXIT_OK;
    return EXIT_PROBLEM;
}

/* NULL: the options fit together. */
static const char *find_misuse(const struct options *o)
{
    if (o->map && o->guess)
        return "give --map or --guess, not both";
    if (o->out && !o->guess)
        return "--out saves the mapping of --guess";
    if (o->json && (o->guess || o->replace) && !o->yes && !o->preview)
        return "--json cannot ask; give --yes or --preview with --guess and --replace";
    return NULL;
}

int table_import_run(struct session *s, const struct options *o)
{
    struct error err;
    if (find_misuse(o)) {
        complain("table import: %s", find_misuse(o));
        return EXIT_USAGE;
    }
    struct filling *f = calloc(1, sizeof *f);
    if (!f) {
        complain("out of memory");
        return EXIT_PROBLEM;
    }
    f->options = o;
    f->session = s;
    int rc = input_check(o->args[2], &err) ? report(f, &err) : table_fetch_schema(s, &f->schema);
    if (rc == EXIT_OK)
        rc = find_table(f);
    if (rc == EXIT_OK)
        rc = fill(f);
    lookup_readers_close(&f->readers);
    lookup_load_close(&f->load);
    table_close(&f->file);
    input_close(&f->input);
    seal_close(&f->seal);
    past_close(&f->past);
    buf_free(&f->mapping);
    schema_version_drop(f->schema);
    free(f);
    return rc;
}
