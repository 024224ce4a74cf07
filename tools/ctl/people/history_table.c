#include "history_table.h"
#include "show.h"

#include <cluster/schema.h>
#include <formats/history.h>

#include <inttypes.h>
#include <stdlib.h>

enum { LINE_COLUMNS_MAX = EVENT_FIELDS_MAX + EVENT_TEXTS_MAX };

static const char INDENT[] = "                      "; /* beneath the event's name */

/* --- cells --- */

static struct oneid_value text_cell(struct oneid_str text)
{
    return (struct oneid_value){.type = ONEID_TEXT, .text = text};
}

static struct oneid_value word_cell(const char *word)
{
    return text_cell(oneid_str_of(word));
}

static size_t width_of(const struct oneid_value *v)
{
    if (v->type == ONEID_REAL)
        return (size_t)snprintf(NULL, 0, "%.15g", v->real);
    return show_text_width(v->text);
}

static void widen(size_t *width, const struct oneid_value *v)
{
    size_t needed = width_of(v);
    *width = needed > *width ? needed : *width;
}

/* Blanks are owed until something follows them, so that no row ends with any. */
static void show_cell(FILE *out, const struct oneid_value *v, size_t width, bool is_number,
                      size_t *owed)
{
    size_t own = width_of(v), padding = width > own ? width - own : 0;
    *owed += is_number ? padding : 0;
    if (own > 0) {
        (void)fprintf(out, "%*s", (int)*owed, "");
        show_value(out, v);
        *owed = 0;
    }
    *owed += 2 + (is_number ? 0 : padding);
}

/* --- the lines of an item --- */

struct column {
    const char *name;
    size_t width;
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
            if (at == LINE_COLUMNS_MAX)
                continue;
            if (at == n)
                columns[n++] = (struct column){v->name, strlen(v->name), v->type == ONEID_REAL};
            widen(&columns[at].width, v);
        }
    }
    return n;
}

/* `line` NULL: the heading. */
static void show_line(FILE *out, const struct column *columns, size_t n,
                      const struct oneid_line *line)
{
    size_t owed = sizeof INDENT + 1;
    for (const struct column *c = columns; c < columns + n; c++) {
        struct oneid_value other = word_cell(line ? "" : c->name);
        const struct oneid_value *v =
            line ? oneid_find_value(line->fields, line->n_fields, c->name) : NULL;
        show_cell(out, v ? v : &other, c->width, c->is_number, &owed);
    }
    (void)fputc('\n', out);
}

static void show_lines(FILE *out, const struct oneid_history_item *item)
{
    struct column columns[LINE_COLUMNS_MAX];
    size_t n = find_columns(item, columns);
    if (n == 0)
        return;
    qsort(columns, n, sizeof *columns, by_rank);
    show_line(out, columns, n, NULL);
    for (size_t i = 0; i < item->n_lines; i++)
        show_line(out, columns, n, &item->lines[i]);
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
        (void)fprintf(out, "%srefunded  ", INDENT);
        show_time(out, r->ts_ms);
        if (r->amount > 0)
            (void)fprintf(out, "  %.15g", r->amount);
        if (r->id.len > 0) {
            (void)fputs("  (", out);
            show_text(out, r->id);
            (void)fputc(')', out);
        }
        (void)fputc('\n', out);
    }
}

/* --- rows --- */

enum { COLUMN_AMOUNT = 2 };

struct row {
    struct oneid_value cells[HISTORY_COLUMNS + 1];
};

static struct row row_of(const struct oneid_history_item *item)
{
    const struct oneid_value *amount = amount_of(item);
    return (struct row){{word_cell(item->event), text_cell(item->key),
                         amount ? *amount : word_cell(""),
                         word_cell(history_state_name(item->state)), text_cell(item->source)}};
}

static void fit_row(struct history_table *t, struct row row)
{
    for (size_t i = 0; i < HISTORY_COLUMNS; i++)
        widen(&t->widths[i], &row.cells[i]);
}

/* All of it but the time. */
static void show_row(const struct history_table *t, struct row row)
{
    size_t owed = 2;
    for (size_t i = 0; i <= HISTORY_COLUMNS; i++)
        show_cell(t->out, &row.cells[i], i < HISTORY_COLUMNS ? t->widths[i] : 0, i == COLUMN_AMOUNT,
                  &owed);
    (void)fputc('\n', t->out);
}

void history_table_show(struct history_table *t, const struct oneid_history_page *page)
{
    struct row heading = {{word_cell("event"), word_cell("key"), word_cell("amount"),
                           word_cell("state"), word_cell("source")}};
    fit_row(t, heading);
    for (size_t i = 0; i < page->n_items; i++)
        fit_row(t, row_of(page->items[i]));
    for (size_t i = 0; i < page->n_items; i++) {
        if (t->n_rows++ == 0) {
            (void)fprintf(t->out, "%-20s", "time");
            show_row(t, heading);
        }
        show_time(t->out, page->items[i]->ts_ms);
        show_row(t, row_of(page->items[i]));
        show_details(t->out, page->items[i]);
        show_lines(t->out, page->items[i]);
        show_changes(t->out, page->items[i]);
    }
}
