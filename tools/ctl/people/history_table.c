#include "history_table.h"
#include "show.h"

#include <cluster/schema.h>
#include <formats/history.h>

#include <inttypes.h>
#include <stdlib.h>

enum { LINE_COLUMNS_MAX = EVENT_FIELDS_MAX + EVENT_TEXTS_MAX };
_Static_assert((int)LINE_COLUMNS_MAX <= GRID_COLUMNS_MAX, "a grid holds all fields of a line");

static const char INDENT[] = "                      "; /* beneath the event's name */

/* `v` NULL: the cell is empty. */
static void show_cell(FILE *rows, const struct oneid_value *v)
{
    if (v)
        show_value(rows, v);
    (void)fputc('\t', rows);
}

/* --- the lines of an item --- */

struct column {
    const char *name;
    bool is_number;
};

/* As on a receipt: the article, other texts, other numbers, the amount. */
static int rank_of(const struct column *c)
{
    if (c->is_number)
        return strcmp(c->name, "amount") == 0 ? 3 : 2;
    return strcmp(c->name, "sku") == 0 ? 0 : 1;
}

static int by_rank(const void *x, const void *y)
{
    const struct column *a = x, *b = y;
    return rank_of(a) != rank_of(b) ? rank_of(a) - rank_of(b) : strcmp(a->name, b->name);
}

/* A line may lack fields that others have. */
static size_t find_columns(const struct oneid_history_item *item, struct column *columns)
{
    size_t n = 0;
    for (size_t i = 0; i < item->n_lines; i++) {
        for (size_t f = 0; f < item->lines[i].n_fields; f++) {
            const struct oneid_value *v = &item->lines[i].fields[f];
            size_t at = 0;
            while (at < n && strcmp(columns[at].name, v->name) != 0)
                at++;
            if (at == n && n < LINE_COLUMNS_MAX)
                columns[n++] = (struct column){v->name, v->type == ONEID_REAL};
        }
    }
    return n;
}

static void show_lines(FILE *out, const struct oneid_history_item *item)
{
    struct column columns[LINE_COLUMNS_MAX];
    size_t n = find_columns(item, columns);
    if (n == 0)
        return;
    qsort(columns, n, sizeof *columns, by_rank);
    char layout[sizeof INDENT + sizeof "<  " * LINE_COLUMNS_MAX];
    char *end = stpcpy(stpcpy(layout, INDENT), "  ");
    for (size_t k = 0; k < n; k++)
        end = stpcpy(end, columns[k].is_number ? ">  " : "<  ");
    struct grid g = {0};
    FILE *rows = grid_begin(&g, out, layout);
    for (size_t k = 0; k < n; k++)
        (void)fprintf(rows, "%s\t", columns[k].name);
    (void)fputc('\n', rows);
    for (const struct oneid_line *l = item->lines; l < item->lines + item->n_lines; l++) {
        for (size_t k = 0; k < n; k++)
            show_cell(rows, oneid_find_value(l->fields, l->n_fields, columns[k].name));
        (void)fputc('\n', rows);
    }
    grid_end(&g);
}

/* --- the details of an item --- */

static const struct oneid_value *amount_of(const struct oneid_history_item *item)
{
    return oneid_find_value(item->fields, item->n_fields, "amount");
}

static void begin_detail(FILE *out, size_t *n)
{
    (void)fputs((*n)++ ? ", " : INDENT, out);
}

/* All that the row has no column for. */
static void show_details(FILE *out, const struct oneid_history_item *item)
{
    const struct oneid_value *amount = amount_of(item);
    size_t n = 0;
    for (size_t i = item->key.len > 0; i < item->n_fields; i++) {
        if (&item->fields[i] == amount)
            continue;
        begin_detail(out, &n);
        (void)fprintf(out, "%s = ", item->fields[i].name);
        show_value(out, &item->fields[i]);
    }
    for (size_t i = 0; i < item->n_counters; i++) {
        begin_detail(out, &n);
        (void)fprintf(out, "%s %+" PRId64, item->counters[i].name, item->counters[i].integer);
    }
    for (size_t i = 0; i < item->n_spends; i++) {
        begin_detail(out, &n);
        (void)fprintf(out, "%s %" PRId64 " spent", item->spends[i].name, item->spends[i].integer);
    }
    if (item->currency) {
        begin_detail(out, &n);
        (void)fprintf(out, "paid in %s at %.15g", item->currency, item->rate);
    }
    (void)fputs(n ? "\n" : "", out);
}

static void show_changes(FILE *out, const struct oneid_history_item *item)
{
    if (item->updated_ms != 0 && (item->is_corrected || item->state == ONEID_HISTORY_VOID)) {
        (void)fprintf(out, "%s%s ", INDENT,
                      item->state == ONEID_HISTORY_VOID ? "cancelled" : "corrected");
        show_time(out, item->updated_ms);
        (void)fputc('\n', out);
    }
    for (size_t i = 0; i < item->n_refunds; i++) {
        const struct oneid_history_refund *r = item->refunds[i];
        (void)fprintf(out, "%s%-10s", INDENT, r->is_exchange ? "exchanged" : "refunded");
        show_time(out, r->ts_ms);
        if (r->amount > 0)
            (void)fprintf(out, "  %.15g", r->amount);
        else if (r->is_exchange && r->amount < 0)
            (void)fprintf(out, "  paid %.15g more", -r->amount);
        if (r->id.len > 0) {
            (void)fputs("  (", out);
            show_text(out, r->id);
            (void)fputc(')', out);
        }
        (void)fputc('\n', out);
    }
}

/* --- rows --- */

static void show_row(FILE *rows, const struct oneid_history_item *item)
{
    show_time(rows, item->ts_ms);
    (void)fputc('\t', rows);
    show_text(rows, oneid_str_of(item->event));
    (void)fputc('\t', rows);
    show_text(rows, item->key);
    (void)fputc('\t', rows);
    show_cell(rows, amount_of(item));
    (void)fprintf(rows, "%s\t", history_state_name(item->state));
    show_text(rows, item->source);
    (void)fputc('\n', rows);
}

void history_table_show(struct history_table *t, const struct oneid_history_page *page)
{
    FILE *rows = grid_begin(&t->grid, t->out, "<20  <  <  >  <  ");
    for (size_t i = 0; i < page->n_items; i++) {
        if (t->n_rows++ == 0)
            (void)fputs("time\tevent\tkey\tamount\tstate\tsource\n", rows);
        show_row(rows, page->items[i]);
        show_details(rows, page->items[i]);
        show_lines(rows, page->items[i]);
        show_changes(rows, page->items[i]);
    }
    grid_end(&t->grid);
}
