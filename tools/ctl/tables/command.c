/* table: the rows of look-up tables. */
#include "commands.h"
#include "segments/definitions.h"
#include "segments/table.h"
#include "tables/import.h"
#include "show.h"

#include <base/arena_must.h>
#include <base/grid.h>
#include <base/whole_file.h>
#include <cluster/tables.h>
#include <formats/table_rows.h>

#include <inttypes.h>

enum { SEARCH_DEFAULT = 100 };

static char *argument(const struct options *o, size_t i)
{
    return (char *)(uintptr_t)o->args[i]; /* protobuf-c only reads it */
}

/* Returns the table of the command line, which lives in `*sizes`; or reports why there is none. */
static const Oneid__V1__TableSizes__Table *find_table(struct session *s, const struct options *o,
                                                      struct oneid_result **sizes)
{
    *sizes = session_wait(tables_ask_sizes(s->client, 0));
    const Oneid__V1__TableSizes__Table *t = table_rows_find(tables_sizes_of(*sizes), o->args[1]);
    if (result_check(*sizes) == EXIT_OK && !t)
        complain("there is no table '%s' that this key may read; oneidctl table list shows all",
                 o->args[1]);
    return t;
}

/* --- all tables --- */

static void print_sizes(const Oneid__V1__TableSizes *all)
{
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<  >  >  ");
    (void)fputs("table\trows\tbytes\tcolumns\n", rows);
    for (size_t i = 0; i < all->n_tables; i++) {
        const Oneid__V1__TableSizes__Table *t = all->tables[i];
        (void)fprintf(rows, "%s\t%" PRIu64 "\t%" PRIu64 "\t", t->name, t->rows, t->bytes);
        for (size_t k = 0; k < t->n_columns; k++)
            (void)fprintf(rows, "%s%s", k ? ", " : "", t->columns[k]->name);
        (void)fputc('\n', rows);
    }
    grid_end(&g);
}

static int list(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(tables_ask_sizes(s->client, 0));
    const Oneid__V1__TableSizes *all = tables_sizes_of(r);
    if (all && o->json) {
        struct emit e = emit_begin(stdout);
        table_rows_emit_sizes(&e, all);
        emit_end(&e);
    } else if (all && all->n_tables == 0) {
        (void)printf("no tables; the schema declares them under 'tables'\n");
    } else if (all) {
        print_sizes(all);
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

/* --- writing --- */

static int write_rows(struct session *s, const struct options *o, Oneid__V1__TableRow **rows,
                      size_t n)
{
    const Oneid__V1__TableWrite write = {GENERATED(table_write), .rows = rows, .n_rows = n,
                                         .trial = o->preview};
    struct oneid_result *r = session_wait(tables_ask_write(s->client, o->args[1], &write, 0));
    const Oneid__V1__TableWritten *w = tables_written_of(r);
    if (w && o->json) {
        struct emit e = emit_begin(stdout);
        table_rows_emit_written(&e, w);
        emit_end(&e);
    } else if (w) {
        (void)fputs(o->preview ? "would be " : "", stdout);
        if (rows[0]->removed)
            (void)printf("removed: %" PRIu32 " of %zu\n", w->removed, n);
        else
            (void)puts(w->added ? "added" : w->changed ? "changed" : "unchanged");
    }
    if (w && !o->preview)
        table_tell_delay(s, o, w->version, w->added + w->changed + w->removed > 0);
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

/* A text column may hold JSON too, so the column's type decides. */
static int take_list(struct session *s, const struct options *o, struct arena *arena,
                     Oneid__V1__TableCell *cell)
{
    struct oneid_result *sizes;
    const Oneid__V1__TableSizes__Table *t = find_table(s, o, &sizes);
    int rc = t ? EXIT_OK : EXIT_PROBLEM;
    bool is_list = t != NULL; /* also a column that the key may only write */
    for (size_t k = 0; t && k < t->n_columns; k++)
        is_list &= t->columns[k]->type == CELL_LIST || strcmp(t->columns[k]->name, cell->name) != 0;
    if (is_list && !table_rows_read_list(bytes_of_str(cell->text), arena, cell)) {
        complain("table set: expected a list such as '%s=[[\"D1\",0.8],\"N2\"]'", cell->name);
        rc = EXIT_USAGE;
    }
    if (is_list)
        cell->text = NULL;
    oneid_result_free(sizes);
    return rc;
}

static int take_cell(struct session *s, const struct options *o, char *word, struct arena *arena,
                     Oneid__V1__TableCell *cell)
{
    size_t len = strcspn(word, "=");
    if (len == 0 || !word[len]) {
        complain("table set: expected COLUMN=VALUE after the key, or COLUMN= to clear a value");
        return EXIT_USAGE;
    }
    *cell = (Oneid__V1__TableCell){GENERATED(table_cell),
                                   .name = memcpy(arena_must_zero(arena, len + 1), word, len),
                                   .text = word + len + 1, .clears = !word[len + 1]};
    return cell->text[0] == '[' ? take_list(s, o, arena, cell) : EXIT_OK;
}

static int set(struct session *s, const struct options *o)
{
    struct arena arena = {0};
    Oneid__V1__TableCell *cells[ARGS_MAX];
    Oneid__V1__TableRow row = {GENERATED(table_row), .key = argument(o, 2), .cells = cells},
                        *rows = &row;
    int rc = EXIT_OK;
    for (size_t i = 3; rc == EXIT_OK && i < o->n_args; i++) {
        cells[row.n_cells] = arena_must(&arena, sizeof **cells);
        rc = take_cell(s, o, argument(o, i), &arena, cells[row.n_cells++]);
    }
    if (rc == EXIT_OK)
        rc = write_rows(s, o, &rows, 1);
    arena_close(&arena);
    return rc;
}

static int delete_rows(struct session *s, const struct options *o)
{
    struct arena arena = {0};
    Oneid__V1__TableRow *rows[ARGS_MAX] = {0};
    for (size_t i = 2; i < o->n_args; i++) {
        rows[i - 2] = arena_must(&arena, sizeof **rows);
        *rows[i - 2] =
            (Oneid__V1__TableRow){GENERATED(table_row), .key = argument(o, i), .removed = true};
    }
    int rc = write_rows(s, o, rows, o->n_args - 2);
    arena_close(&arena);
    return rc;
}

/* --- reading --- */

struct listing {
    const Oneid__V1__TableSizes__Table *table;
    struct table_form form;
    bool is_export; /* then JSON is a line for each row */
    FILE *out;
    struct grid grid;
    struct emit json;
    size_t n_rows;
};

static void begin_listing(struct listing *l)
{
    struct buf text = {0};
    if (l->form.format == TABLE_CSV) {
        table_rows_write_head(&text, &l->form.csv, l->table);
        (void)fwrite(text.data, 1, text.len, l->out);
    } else if (l->form.format == TABLE_TEXT) {
        FILE *rows = grid_begin(&l->grid, l->out, "<  ");
        (void)fputs("key", rows);
        for (size_t k = 0; k < l->table->n_columns; k++)
            (void)fprintf(rows, "\t%s", l->table->columns[k]->name);
        (void)fputc('\n', rows);
    } else if (!l->is_export) {
        l->json = emit_begin(l->out);
        emit_array(&l->json, "rows");
    }
    buf_free(&text);
}

static void print_row(struct listing *l, const Oneid__V1__TableRow *row, struct buf *text)
{
    if (l->form.format == TABLE_JSON) {
        if (l->is_export)
            emit_init(&l->json, l->out);
        emit_object(&l->json, NULL);
        table_rows_emit_row(&l->json, row);
        emit_end(&l->json);
        return;
    }
    show_text(l->grid.rows, oneid_str_of(row->key));
    for (size_t k = 0; k < l->table->n_columns; k++) {
        const Oneid__V1__TableCell *c = table_rows_cell(row, l->table->columns[k]->name);
        buf_reset(text);
        if (c)
            table_rows_put_value(text, c);
        (void)fputc('\t', l->grid.rows);
        if (text->len > 0)
            show_text(l->grid.rows, (struct oneid_str){(const char *)text->data, text->len});
    }
    (void)fputc('\n', l->grid.rows);
}

static void print_page(struct listing *l, const Oneid__V1__TablePage *page)
{
    struct buf text = {0};
    if (l->form.format == TABLE_CSV && page->n_rows > 0) {
        table_rows_write_page(&text, &l->form.csv, l->table, page);
        (void)fwrite(text.data, 1, text.len, l->out);
    }
    for (size_t i = 0; l->form.format != TABLE_CSV && i < page->n_rows; i++)
        print_row(l, page->rows[i], &text);
    l->n_rows += page->n_rows;
    buf_free(&text);
}

static int tell_missing(const Oneid__V1__TableQuery *q, const Oneid__V1__TablePage *page)
{
    int rc = EXIT_OK;
    for (size_t i = 0; i < q->n_keys; i++) {
        size_t k = 0;
        while (k < page->n_rows && strcmp(page->rows[k]->key, q->keys[i]) != 0)
            k++;
        if (k == page->n_rows) {
            complain("the key '%s' has no row", q->keys[i]);
            rc = EXIT_PROBLEM;
        }
    }
    return rc;
}

/* Prints the pages until it has `most` rows. After an error, JSON stays unfinished. */
static int print_pages(struct session *s, struct listing *l, Oneid__V1__TableQuery q, size_t most)
{
    struct oneid_result *r = NULL;
    const Oneid__V1__TablePage *page;
    do {
        struct oneid_result *previous = r; /* it has the cursor */
        q.limit = most - l->n_rows < TABLE_READ_MAX ? (uint32_t)(most - l->n_rows) : 0;
        r = session_wait(tables_ask(s->client, l->table->name, &q, 0));
        page = tables_page_of(r);
        if (page && !previous)
            begin_listing(l);
        oneid_result_free(previous);
        if (page) {
            print_page(l, page);
            q.cursor = page->next;
        }
    } while (page && page->next.len > 0 && l->n_rows < most && !ferror(l->out));
    if (l->grid.rows)
        grid_end(&l->grid);
    while (page && l->json.depth > 0)
        emit_end(&l->json);
    (void)fflush(l->out);
    int rc = page ? tell_missing(&q, page) : result_check(r);
    if (page && page->next.len > 0 && l->n_rows >= most)
        complain("note: more rows may match; raise --limit");
    oneid_result_free(r);
    return rc;
}

static int print_rows(struct session *s, const struct options *o, const Oneid__V1__TableQuery *q,
                      size_t most)
{
    struct listing l = {.out = stdout, .is_export = q->n_keys == 0 && !q->search};
    struct oneid_result *sizes = NULL;
    struct whole_file file = {0};
    struct error err = {0};
    int rc = table_choose_form(o, &l.form);
    if (l.is_export && l.form.format == TABLE_TEXT && !o->format)
        l.form.format = TABLE_CSV;
    if (rc == EXIT_OK) {
        l.table = find_table(s, o, &sizes);
        rc = l.table ? EXIT_OK : EXIT_PROBLEM;
    }
    if (rc == EXIT_OK && (!o->out || whole_file_open(&file, o->out, 0666, &err) == ERR_OK)) {
        l.out = o->out ? file.out : stdout;
        rc = print_pages(s, &l, *q, most);
    }
    if (rc == EXIT_OK && file.out)
        (void)whole_file_keep(&file, &err);
    if (err.code != ERR_OK) {
        complain("--out: %s", err.msg);
        rc = EXIT_PROBLEM;
    }
    whole_file_drop(&file);
    oneid_result_free(sizes);
    return rc;
}

static int get(struct session *s, const struct options *o)
{
    char *keys[ARGS_MAX];
    Oneid__V1__TableQuery q = {GENERATED(table_query), .keys = keys};
    for (size_t i = 2; i < o->n_args; i++)
        keys[q.n_keys++] = argument(o, i);
    return print_rows(s, o, &q, SIZE_MAX);
}

static int search(struct session *s, const struct options *o)
{
    const Oneid__V1__TableQuery q = {GENERATED(table_query), .search = argument(o, 2)};
    return print_rows(s, o, &q, o->limit ? o->limit : SEARCH_DEFAULT);
}

static int export_rows(struct session *s, const struct options *o)
{
    const Oneid__V1__TableQuery q = {GENERATED(table_query)};
    return print_rows(s, o, &q, o->limit ? o->limit : SIZE_MAX);
}

static int run_table(const struct options *o)
{
    static const struct definitions_verb VERBS[] = {
        {"list", 0, 0, list},
        {"set", 2, ARGS_MAX, set},
        {"get", 2, 1 + TABLE_READ_MAX, get},
        {"delete", 2, ARGS_MAX, delete_rows},
        {"search", 2, 2, search},
        {"import", 2, 2, table_import_run},
        {"export", 1, 1, export_rows},
        {NULL, 0, 0, NULL},
    };
    return definitions_run(o, VERBS, "list, set, get, delete, search, import or export");
}

static const char TABLE_ABOUT[] =
    "A look-up table, such as products or shops, has a row for each key. The schema declares its\n"
    "columns, and every row also has a name. A list is JSON: 'items=[[\"D1\",0.8],\"N2\"]'\n"
    "\n"
    "  table list                           lists the tables and their sizes\n"
    "  table set TABLE KEY COLUMN=VALUE...  changes these columns of a row; COLUMN= clears one\n"
    "  table get TABLE KEY...               shows rows\n"
    "  table delete TABLE KEY...            deletes rows; old orders lose their values too\n"
    "  table search TABLE TEXT              shows the rows whose key or name contains the text\n"
    "  table import TABLE FILE              fills it from CSV, .xlsx or JSON. A bad row stops the\n"
    "                                       whole file, and an empty cell keeps its value\n"
    "  table export TABLE                   writes all rows as CSV, or with --json as JSON lines";
static const struct command_option TABLE_COMMAND_OPTIONS[] = {
    OPTION_FLAG("preview", preview, "only count what would change"),
    OPTION_LIMIT("search, export: at most N rows (default: 100 for search)"),
    OPTION_TEXT("out", "FILE", out,
                "export: write to FILE, not standard output; import: save the guess"),
    OPTION_ONCE("map", "FILE", map, "import: FILE says what the columns mean"),
    OPTION_FLAG("guess", guess, "import: propose a mapping, check the whole file, and ask"),
    OPTION_ONCE("sheet", "NAME", sheet, "import: the sheet of a workbook that has several"),
    OPTION_FLAG("replace", replace,
                "import: empty cells clear; asks to remove the rows that the file lacks"),
    OPTION_YES,
    OPTIONS_END};
COMMAND(TABLE_COMMAND, "table", "VERB", "Look-up tables: fill and read products, shops and others",
        .run = run_table, .n_args = 1, .takes_more = true, .about = TABLE_ABOUT,
        .options = TABLE_COMMAND_OPTIONS, .shared = TABLE_OPTIONS);
