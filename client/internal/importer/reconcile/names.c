/* Finds display names where the cluster has codes, such as 王芳 for the guide g001: its label, or
 * its name in a look-up table. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <formats/labels.h>
#include <formats/table_rows.h>
#include <formats/value.h>
#include <proto/generated.h>

#include <stdlib.h>

/* A larger table is not read, because each preview would wait for it. */
enum { ROWS_MAX = COLUMN_VALUES_MAX, PAGES_MAX = 64, TEXTS_MAX = 2 * ROWS_MAX };

/* One value of a bound column. */
struct cell_text {
    struct seen_entry entry;
    bool is_key; /* of a row */
    uint64_t rows, line;
};

struct name {
    struct bytes text, code; /* each ends with a zero byte */
    bool is_own;
    struct share all; /* of several with one text, only one counts the rows */
};

static int compare_names(const void *a, const void *b)
{
    return bytes_compare(((const struct name *)a)->text, ((const struct name *)b)->text);
}

static void keep_name(void *reconcile, struct bytes code, struct bytes text, bool is_own)
{
    struct reconcile *r = reconcile;
    struct name n = {reconcile_copy(r, text), reconcile_copy(r, code), is_own, {0}};
    if (code.len <= COLUMN_NAME_MAX)
        buf_put(&r->naming->names, &n, sizeof n);
}

static void sort_names(struct evidence *c)
{
    c->n_names = c->names.len / sizeof(struct name);
    if (c->n_names > 0)
        qsort(c->names.data, c->n_names, sizeof(struct name), compare_names);
}

static struct name *find_name(const struct evidence *c, struct bytes text)
{
    struct name key = {.text = text};
    return c->n_names ? bsearch(&key, c->names.data, c->n_names, sizeof key, compare_names) : NULL;
}

/* The keys of labels are those of valueName in the console. */
void names_open(struct reconcile *r, struct evidence *c, struct bytes labels)
{
    const struct schema_event *e = r->map->event;
    enum column_role role = role_of(c);
    if (!c->column || c->column->constant || c->has_answers || r->map->is_verbatim)
        return;
    const char *field = c->column->target;
    if (e && role == COLUMN_LINE)
        e = schema_event_by_id(r->map->schema, e->lines);
    const struct schema_field *f = e ? schema_field_by_name(e, bytes_of_str(field)) : NULL;
    r->naming = c;
    if (role == COLUMN_TAGS || role == COLUMN_SOURCE) {
        field = role == COLUMN_TAGS ? "tag" : "channel";
        c->by = reconcile_print(r, "%ss", field);
    } else if (c->is_enum || column_is_list(c->column)) {
        c->by = field;
        c->is_bound = c->is_enum && c->column->trait->table;
    } else if ((role == COLUMN_FIELD || role == COLUMN_LINE) && f && f->type == FIELD_ENUM) {
        c->by = reconcile_print(r, "%s.%s(%ud)", e->name, field, (unsigned)e->keep_days);
        c->is_bound = f->table != NULL;
        labels_each(labels, reconcile_print(r, "%s.%s.", e->name, field), keep_name, r);
    } else {
        return;
    }
    labels_each(labels, reconcile_print(r, "%s.", field), keep_name, r);
    for (struct evidence *of = r->columns; c->column->n_parts == 1 && of < c; of++) {
        if (bytes_equal(of->name, bytes_of_str(c->column->parts[0])))
            of->copy = c;
    }
    c->texts = (struct seen){.entry_size = sizeof(struct cell_text), .bytes_max = SIZE_MAX};
    sort_names(c);
}

static void add_text(struct reconcile *r, struct evidence *c, struct bytes cell, uint64_t line)
{
    bool has_room = c->texts.used < TEXTS_MAX;
    struct cell_text *t =
        has_room ? seen_find(&c->texts, hash64(cell)) : seen_get(&c->texts, hash64(cell));
    r->has_failed |= has_room && !t;
    if (!t)
        return;
    t->entry.weight = 1;
    t->line = t->rows++ ? t->line : line;
}

void names_add(struct reconcile *r, struct evidence *c, struct bytes cell, uint64_t line)
{
    struct oneid_value v = {.list = &(struct oneid_str){(const char *)cell.data, cell.len},
                            .n_list = 1};
    if (c->is_bound)
        add_text(r, c, cell, line);
    arena_reset(&r->elements);
    if (column_is_list(c->column))
        r->has_failed |= !csv_list_split(r->map, c->column, cell, &r->elements, &v);
    for (size_t i = 0; i < v.n_list; i++) {
        struct name *n = find_name(c, bytes_of_str_of(v.list[i]));
        if (n)
            share_add(&n->all, 1, 0, line);
        c->has_names |= n != NULL;
    }
}

/* --- the names of a look-up table's rows --- */

const Oneid__V1__TableQuery *reconcile_wish_rows(struct reconcile *r)
{
    if (r->n_row_pages > 0)
        return &r->row_query;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_bound && c->texts.used > 0) {
            r->naming = c;
            r->row_query =
                (Oneid__V1__TableQuery){GENERATED(table_query), .field = (char *)(uintptr_t)c->by};
            return &r->row_query;
        }
    }
    return NULL;
}

static void take_row(struct reconcile *r, struct evidence *c, const Oneid__V1__TableRow *row)
{
    const Oneid__V1__TableCell *cell = table_rows_cell(row, "name");
    struct bytes key = bytes_of_str(row->key), text = bytes_of_str(cell ? cell->text : "");
    struct cell_text *t = seen_get(&c->texts, hash64(key));
    if (t)
        t->is_key = true;
    t = seen_get(&c->texts, hash64(text));
    if (!t || key.len > COLUMN_NAME_MAX || text.len > COLUMN_NAME_MAX)
        return;
    struct name n = {reconcile_copy(r, text), reconcile_copy(r, key), true, {0}};
    if (!find_name(c, text)) /* or else a label has counted them */
        share_add(&n.all, t->rows, 0, t->line);
    t->rows = 0;
    buf_put(&c->names, &n, sizeof n);
}

/* A key wins over another row's name. So a part of the table tells nothing. */
static void end_rows(struct evidence *c, bool is_whole)
{
    struct name *all = (void *)c->names.data;
    size_t n = c->n_names;
    for (size_t i = n; is_whole && i < c->names.len / sizeof *all; i++) {
        const struct cell_text *t = seen_get(&c->texts, hash64(all[i].text));
        if (t && !t->is_key)
            all[n++] = all[i];
    }
    c->has_names |= n > c->n_names;
    c->names.len = n * sizeof *all;
    c->is_bound = false;
    sort_names(c);
    seen_close(&c->texts);
}

void reconcile_know_rows(struct reconcile *r, const Oneid__V1__TablePage *page)
{
    bool is_read = page && page->total <= ROWS_MAX && ++r->n_row_pages <= PAGES_MAX;
    for (size_t i = 0; is_read && i < page->n_rows; i++)
        take_row(r, r->naming, page->rows[i]);
    if (is_read && page->next.len > 0) {
        r->row_query.cursor =
            binary_of_bytes(reconcile_copy(r, bytes_of(page->next.data, page->next.len)));
        return;
    }
    end_rows(r->naming, is_read);
    r->n_row_pages = 0;
}

/* --- judging --- */

/* A code wins over a name. A usual name stands only for a code that is in use. */
static size_t find_codes(const struct evidence *c, const struct name *of,
                         const char *codes[FEW_VALUES])
{
    const struct name *all = (const void *)c->names.data;
    size_t n = 0;
    if (of->all.rows == 0 || cells_is_known(c, of->text))
        return 0;
    for (const struct name *x = all; x < all + c->n_names; x++) {
        if (x->is_own && bytes_equal(x->code, of->text))
            return 0;
        bool is_new = bytes_equal(x->text, of->text) && (x->is_own || cells_is_known(c, x->code));
        if (is_new && c->copy && cells_is_known(c->copy, x->text))
            is_new = !cells_is_known(c->copy, x->code); /* the two could not be kept apart */
        for (size_t i = 0; is_new && i < n; i++)
            is_new = !bytes_equal(x->code, bytes_of_str(codes[i]));
        if (is_new && n < FEW_VALUES)
            codes[n++] = (const char *)x->code.data;
    }
    return n;
}

static void choose(struct reconcile *r, const struct evidence *c)
{
    stop_choose(r, "translate", NULL);
    if (column_is_list(c->column))
        stop_edit_key(r, "translate", "elements");
}

/* The name may itself be a translation that somebody has typed. */
static void translate(struct reconcile *r, const struct evidence *c, struct bytes name,
                      const char *code)
{
    stop_edit_value(r, c, name, code);
    if (c->copy && cells_is_known(c->copy, name))
        stop_edit_value(r, c->copy, bytes_of_str(code), (const char *)name.data);
    for (size_t i = 0; i < c->column->n_values; i++) {
        const struct column_value *v = &c->column->values[i];
        if (bytes_equal(v->to, name) && !bytes_equal(v->cell, name))
            stop_edit_value(r, c, v->cell, code);
    }
}

static void judge_excess(struct reconcile *r, const struct evidence *c, const struct share *rows,
                         size_t n_names)
{
    stop_begin(r, "too_many_names", c, (struct bytes){0}, rows,
               reconcile_print(r,
                               "has display names that become new values, because a mapping "
                               "translates at most %d of a column: %zu are left over. Write the "
                               "codes into the file, or split it",
                               COLUMN_VALUES_MAX, n_names));
    stop_end(r, true);
}

/* Without the cluster's values, any name may be a code. A restricted sender then learns nothing,
 * because the field may be hidden from it. */
void names_judge(struct reconcile *r, const struct evidence *c)
{
    const struct name *all = (const void *)c->names.data;
    const char *codes[FEW_VALUES];
    struct share clear = {0};
    size_t n_clear = 0;
    if (!c->has_names || (r->is_restricted && !c->was_told))
        return;
    size_t room = COLUMN_VALUES_MAX - c->column->n_values;
    for (size_t i = 0, asked = 0; i < c->n_names; i++) {
        size_t n = find_codes(c, &all[i], codes);
        if (n == 1 && c->was_told && (!c->copy || !c->copy->has_names || c->copy->was_told)) {
            share_add(&clear, all[i].all.rows, 0, all[i].all.line);
            clear.line = all[i].all.line < clear.line ? all[i].all.line : clear.line;
            n_clear++;
        } else if (n > 0 && asked++ < FEW_VALUES) {
            stop_begin(r, "unclear_name", c, all[i].text, &all[i].all,
                       "has a display name that may stand for several values; say which it is");
            for (size_t k = 0; room > 0 && k < n; k++) {
                choose(r, c);
                translate(r, c, all[i].text, codes[k]);
            }
            stop_end(r, true);
        }
    }
    if (clear.rows == 0)
        return;
    if (room == 0) {
        judge_excess(r, c, &clear, n_clear);
        return;
    }
    stop_begin(r, "display_names", c, (struct bytes){0}, &clear,
               "has display names, which would become new values; translate them to their codes");
    choose(r, c);
    for (size_t i = 0; room > 0 && i < c->n_names; i++) {
        if (find_codes(c, &all[i], codes) == 1) {
            translate(r, c, all[i].text, codes[0]);
            room--;
        }
    }
    stop_end(r, true);
}
