#include "findings.h"

#include "show.h"

#include <base/character.h>
#include <base/grid.h>
#include <base/wide.h>

#include <inttypes.h>

enum {
    CELL_COLUMNS = 40, /* of a terminal; a longer cell is cut */
    VALUES_SHOWN = 5,
    SHAPES_SHOWN = 2,
    GROUPS_SHOWN = 3,
    STOPS_SHOWN = 20
};

/* --- words --- */

static void put_whole(FILE *out, struct bytes text)
{
    show_text(out, (struct oneid_str){(const char *)text.data, text.len});
}

static void put_cell(FILE *out, struct bytes text)
{
    size_t len = 0;
    while (len < text.len && character_count_columns(bytes_of(text.data, len)) < CELL_COLUMNS)
        len += character_at(text, len).len;
    put_whole(out, bytes_of(text.data, len));
    (void)fputs(text.len == 0 ? "(empty)" : len < text.len ? "..." : "", out);
}

/* With at least two decimals, so that the points are aligned. */
static void put_money(FILE *out, decimal_t money)
{
    char text[DECIMAL_TEXT_MAX];
    size_t len = decimal_format(money, text);
    const char *point = strchr(text, '.');
    (void)fprintf(out, "%s%s", text, !point ? ".00" : point + 2 == text + len ? "0" : "");
}

static void put_rows(FILE *out, uint64_t n)
{
    (void)fprintf(out, "%" PRIu64 " row%s", n, n == 1 ? "" : "s");
}

/* Two cells of a grid. */
static void put_sum(FILE *out, const struct reconciliation *r, struct reconciled_sum sum)
{
    (void)fprintf(out, "\t%" PRIu64 " row%s\t", sum.rows, sum.rows == 1 ? " " : "s");
    if (r->has_money)
        put_money(out, sum.money);
    (void)fputs("\t", out);
}

static void put_values(FILE *out, const struct reconciled_value *values, size_t n, bool has_more)
{
    for (size_t i = 0; i < n && i < VALUES_SHOWN; i++) {
        (void)fputs(i ? ", " : "", out);
        put_cell(out, values[i].value);
        (void)fprintf(out, " (%" PRIu64 ")", values[i].sum.rows);
    }
    (void)fputs(has_more || n > VALUES_SHOWN ? ", ..." : "", out);
}

/* Beside sales, refunds are shown with a minus, as a till adds them up. */
static decimal_t returns_in(const struct reconciliation *r, enum reconciled_outcome o)
{
    if (r->outcomes[RECONCILED_COUNTED].rows == 0)
        return 0;
    return o == RECONCILED_REFUNDS    ? r->outcomes[o].money
           : o == RECONCILED_REFUSED  ? r->refused_refunds
           : o == RECONCILED_LEFT_OUT ? r->left_out_refunds
                                      : 0;
}

static decimal_t returns_of(const struct reconciliation *r)
{
    return returns_in(r, RECONCILED_REFUNDS);
}

static struct reconciled_sum signed_outcome(const struct reconciliation *r,
                                            enum reconciled_outcome o)
{
    return (struct reconciled_sum){
        r->outcomes[o].rows, wide_bounded(r->outcomes[o].money - 2 * (wide_t)returns_in(r, o))};
}

static struct reconciled_sum signed_file(const struct reconciliation *r)
{
    wide_t money = 0;
    for (enum reconciled_outcome o = 0; o < RECONCILED_OUTCOMES; o++)
        money += signed_outcome(r, o).money;
    return (struct reconciled_sum){r->file.rows, wide_bounded(money)};
}

static bool has_net(const struct reconciliation *r)
{
    return returns_of(r) != 0 || r->refunded != 0;
}

static void put_net(FILE *out, const struct reconciliation *r)
{
    decimal_t counted = r->outcomes[RECONCILED_COUNTED].money;
    decimal_t back = wide_bounded((wide_t)returns_of(r) + r->refunded);
    put_money(out, wide_bounded((wide_t)counted - back));
    (void)fputs(" = ", out);
    put_money(out, counted);
    (void)fputs(" counted - ", out);
    put_money(out, back);
    (void)fputs(" refunded\n", out);
}

static void put_outcome(FILE *out, enum reconciled_outcome outcome)
{
    for (const char *c = reconciled_outcome_name(outcome); *c; c++)
        (void)fputc(*c == '_' ? ' ' : *c, out);
}

/* --- sections; one without rows is not shown --- */

struct section {
    const char *title; /* NULL: it is written */
    struct grid grid;
    FILE *rows;
};

static void section_begin(struct section *s, FILE *out, const char *title, const char *layout)
{
    *s = (struct section){.title = title};
    s->rows = grid_begin(&s->grid, out, layout);
}

static FILE *section_row(struct section *s)
{
    if (s->title)
        (void)fprintf(s->rows, "#\n# %s:\n", s->title);
    s->title = NULL;
    (void)fputs("#   ", s->rows);
    return s->rows;
}

static FILE *section_column(struct section *s, struct bytes name)
{
    put_cell(section_row(s), name);
    (void)fputs("\t", s->rows);
    return s->rows;
}

static void show_statuses(FILE *out, const struct reconciliation *r)
{
    struct section s;
    section_begin(&s, out,
                  returns_of(r) != 0 ? "Statuses (refunds without their minus)" : "Statuses",
                  "<  <  >  >  ");
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        for (size_t i = 0; c->is_status && i < c->n_values; i++) {
            const struct reconciled_value *v = &c->values[i];
            put_cell(section_column(&s, c->name), v->value);
            put_sum(s.rows, r, v->sum);
            (void)fprintf(s.rows, "%s\n", v->reading ? v->reading : "");
        }
        if (c->is_status && c->has_more_values)
            (void)fputs("and more\n", section_column(&s, c->name));
    }
    (void)grid_end(&s.grid);
}

static void put_range(FILE *out, const struct reconciled_column *c)
{
    put_cell(out, c->least);
    if (bytes_equal(c->least, c->greatest))
        return;
    (void)fputs(" to ", out);
    put_cell(out, c->greatest);
}

/* Such as the shop's own number. It tells no rows apart. */
static bool is_constant(const struct reconciled_column *c, const struct reconciliation *r)
{
    return r->file.rows > 1 && c->empty == 0 &&
           (c->least.len > 0 ? bytes_equal(c->least, c->greatest) : c->n_values == 1);
}

static void show_constants(struct section *s, const struct reconciliation *r)
{
    size_t n = 0;
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (!c->may_matter || !is_constant(c, r))
            continue;
        if (n++ % VALUES_SHOWN == 0) {
            (void)fputs(n > 1 ? "\n" : "", s->rows);
            (void)fputs("in all rows\t", section_row(s));
        } else {
            (void)fputs(", ", s->rows);
        }
        put_cell(s->rows, c->name);
        (void)fputs("=", s->rows);
        put_cell(s->rows, c->least.len > 0 ? c->least : c->values->value);
    }
    (void)fputs(n > 0 ? "\n" : "", s->rows);
}

static void show_skipped(FILE *out, const struct reconciliation *r)
{
    struct section s;
    section_begin(&s, out, "Skipped columns that may matter", "<  ");
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (!c->may_matter || is_constant(c, r))
            continue;
        FILE *row = section_column(&s, c->name);
        if (c->least.len > 0)
            put_range(row, c);
        else if (c->n_values > 0)
            put_values(row, c->values, c->n_values, c->has_more_values);
        else
            (void)fprintf(row, "various %s", c->holds);
        (void)fputs("\n", row);
    }
    show_constants(&s, r);
    (void)grid_end(&s.grid);
}

static void show_mapped(FILE *out, const struct reconciliation *r)
{
    struct section s;
    section_begin(&s, out, "Values", "<  ");
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        bool has_range = c->least.len > 0 && strncmp(c->role, "id ", 3) != 0;
        if (c->is_skipped || c->is_status || (!has_range && c->empty + c->n_odd == 0))
            continue;
        FILE *row = section_column(&s, c->name);
        const char *mark = has_range ? "; " : "";
        if (has_range)
            put_range(row, c);
        if (c->empty > 0) {
            (void)fprintf(row, "%s%" PRIu64 " empty", mark, c->empty);
            mark = "; ";
        }
        for (size_t i = 0; i < c->n_odd && i < SHAPES_SHOWN; i++, mark = "; ") {
            (void)fprintf(row, "%s%" PRIu64 " like ", mark, c->odd[i].rows);
            put_cell(row, c->odd[i].example);
            (void)fprintf(row, " (line %" PRIu64 ")", c->odd[i].line);
        }
        (void)fputs(c->n_odd > SHAPES_SHOWN ? "; ...\n" : "\n", row);
    }
    (void)grid_end(&s.grid);
}

static void show_groups(FILE *out, const struct reconciliation *r)
{
    struct section s;
    section_begin(&s, out, "Largest groups of rows that become one person", "<  <  >  ");
    for (size_t i = 0; i < r->n_groups && i < GROUPS_SHOWN && r->groups[i].rows > 1; i++) {
        const struct reconciled_group *g = &r->groups[i];
        put_cell(section_column(&s, g->column), g->value);
        (void)fprintf(s.rows, "\t%" PRIu64 " rows\t", g->rows);
        if (g->people > 1)
            (void)fprintf(s.rows, "they look like %u%s people", g->people,
                          g->people >= 4 ? " or more" : "");
        (void)fputs("\n", s.rows);
    }
    (void)grid_end(&s.grid);
}

static void show_fresh(FILE *out, const struct reconciliation *r)
{
    struct section s;
    section_begin(&s, out, "Values that nobody in the cluster has yet", "<  ");
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (c->n_fresh == 0)
            continue;
        put_values(section_column(&s, c->name), c->fresh, c->n_fresh, false);
        (void)fputs("\n", s.rows);
    }
    (void)grid_end(&s.grid);
}

/* The money of each column stands beneath that of the file. */
static void show_sums(struct section *s, const struct reconciliation *r)
{
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (!c->is_money)
            continue;
        (void)fputs("sum of ", section_row(s));
        put_cell(s->rows, c->name);
        (void)fputs("\t\t", s->rows);
        put_money(s->rows, c->sum_per_order);
        (void)fputs("\t", s->rows);
        put_whole(s->rows, bytes_of_str(c->role));
        if (c->sum != c->sum_per_order) {
            (void)fputs("; ", s->rows);
            put_money(s->rows, c->sum);
            (void)fputs(" with the repeats within orders", s->rows);
        }
        (void)fputs("\n", s->rows);
    }
}

static void put_label(FILE *out, const char *label, const char *path)
{
    (void)fprintf(out, "%s: ", label);
    if (path && bytes_is_utf8(bytes_of_str(path))) {
        put_whole(out, bytes_of_str(path));
        (void)fputs(": ", out);
    }
}

static void put_count(FILE *out, const char *mark, const char *what, struct csv_join_count count,
                      const char *table)
{
    if (count.rows > 0)
        (void)fprintf(out, "%s  %s: %" PRIu64 ", first in line %" PRIu64 " of the %s\n", mark, what,
                      count.rows, count.line, table);
}

static void put_items(FILE *out, const char *mark, const struct csv_join_counts *n)
{
    (void)fprintf(out, "%sitems: ", mark);
    put_rows(out, n->items.rows);
    (void)fputs("\n", out);
    put_count(out, mark, "replaced by a later row of their key", n->repeated, "items");
    put_count(out, mark, "void or left out", n->dropped, "items");
    put_count(out, mark, "without an order", n->no_order, "items");
    put_count(out, mark, "orders without items", n->no_items, "orders");
    put_count(out, mark, "copies and older versions of orders", n->repeated_orders, "orders");
}

static void put_orders(FILE *out, decimal_t money, uint64_t n)
{
    put_money(out, money);
    (void)fprintf(out, " in %" PRIu64 " order%s", n, n == 1 ? "" : "s");
}

static void put_spend(FILE *out, const char *mark, const char *path,
                      const struct reconciled_column *c)
{
    (void)fputs(mark, out);
    put_label(out, "spends", path);
    (void)fputs("'", out);
    put_cell(out, c->name);
    (void)fprintf(out,
                  "' takes %" PRId64 " %s from the balances, in %" PRIu64
                  " event%s; a duplicate spends nothing again\n"
                  "%s  If the balances are without them already, skip that column\n",
                  c->spent, c->spends, c->spending, c->spending == 1 ? "" : "s", mark);
}

/* The lines that a preview and a summary share. Each begins with `mark`. */
static void put_notes(FILE *out, const char *mark, const char *path, const struct reconciliation *r)
{
    if (r->items)
        put_items(out, mark, r->items);
    if (r->expected.matches) {
        (void)fprintf(out, "%sexpected total: matches, ", mark);
        put_orders(out, r->expected.amount, r->expected.orders);
        if (r->expected.without_buyer != 0) {
            (void)fputs("; of that, ", out);
            put_money(out, r->expected.without_buyer);
            (void)fputs(" has no buyer and does not come in", out);
        }
        (void)fputs("\n", out);
    }
    if (r->walk_in_orders > 0) {
        (void)fputs(mark, out);
        put_label(out, "walk-ins", path);
        put_orders(out, r->walk_in_money, r->walk_in_orders);
        (void)fputs(" without a member, which the totals include\n", out);
    }
    for (const struct reconciled_column *c = r->columns; c < r->columns + r->n_columns; c++) {
        if (c->spending > 0)
            put_spend(out, mark, path, c);
    }
    if (r->old.orders == 0)
        return;
    (void)fputs(mark, out);
    put_label(out, "older than keep_days", path);
    put_orders(out, r->old.money, r->old.orders);
    (void)fprintf(out,
                  ". Windows and sales reports cover only %" PRIu32 " days\n"
                  "%s  To include them, raise keep_days and history_days in the schema before the "
                  "import\n",
                  r->old.keep_days, mark);
}

void findings_show_totals(FILE *out, const struct reconciliation *r)
{
    struct section s;
    section_begin(&s, out, "Totals", "<  >  >  ");
    for (enum reconciled_outcome o = 0; o < RECONCILED_OUTCOMES; o++) {
        if (o != RECONCILED_COUNTED && r->outcomes[o].rows == 0)
            continue;
        put_outcome(section_row(&s), o);
        put_sum(s.rows, r, signed_outcome(r, o));
        if (o == RECONCILED_COUNTED && r->events != r->outcomes[o].rows)
            (void)fprintf(s.rows, "in %" PRIu64 " event%s", r->events, r->events == 1 ? "" : "s");
        if (o == RECONCILED_LEFT_OUT && r->footers > 0)
            (void)fprintf(s.rows, "totals or footers: %" PRIu64, r->footers);
        (void)fputs("\n", s.rows);
    }
    (void)fputs("the file", section_row(&s));
    put_sum(s.rows, r, signed_file(r));
    (void)fputs("\n", s.rows);
    show_sums(&s, r);
    (void)grid_end(&s.grid);
    if (has_net(r)) {
        (void)fputs("# Net: ", out);
        put_net(out, r);
    }
    if (r->is_partial)
        (void)fputs("# The file has too many identities or keys to compare them all.\n", out);
    put_notes(out, "# ", NULL, r);
}

static void show_refusals(FILE *out, const struct reconciliation *r)
{
    struct section s;
    section_begin(&s, out, "The first rows that would be refused", "<  ");
    for (size_t i = 0; i < r->n_refusals; i++) {
        (void)fprintf(section_row(&s), "line %" PRIu64 "\t", r->refusals[i].line);
        put_whole(s.rows, bytes_of_str(r->refusals[i].reason));
        (void)fputs("\n", s.rows);
    }
    (void)grid_end(&s.grid);
}

void findings_show(FILE *out, const struct reconciliation *r)
{
    show_statuses(out, r);
    show_skipped(out, r);
    show_mapped(out, r);
    show_groups(out, r);
    show_fresh(out, r);
    show_refusals(out, r);
}

/* --- stops --- */

static void show_stop_value(FILE *out, const struct reconciliation *r, const char *label,
                            const struct reconciled_stop *stop)
{
    (void)fprintf(out, "#   %s ", label);
    put_whole(out, stop->value);
    (void)fputs(" (", out);
    put_rows(out, stop->sum.rows);
    if (r->has_money) {
        (void)fputs(", ", out);
        put_money(out, stop->sum.money);
    }
    (void)fputs(")\n", out);
}

static void show_choice(FILE *out, const char *label, const char *yaml)
{
    for (const char *line = yaml; *line; label = "") {
        size_t len = strcspn(line, "\n");
        (void)fprintf(out, "#   %-4s", label);
        put_whole(out, bytes_of(line, len));
        (void)fputs("\n", out);
        line += len + (line[len] != '\0');
    }
}

/* Nothing says which level a word means, so no choice comes first. */
static bool has_no_offer(const struct reconciled_stop *stop)
{
    return strcmp(stop->kind, "unknown_level") == 0;
}

static bool is_alike(const struct reconciled_stop *a, const struct reconciled_stop *b)
{
    return !has_no_offer(b) && strcmp(a->kind, b->kind) == 0 && bytes_equal(a->column, b->column) &&
           b->value.len > 0 && !strchr(b->choices->yaml, '\n');
}

/* A further value of one column: its other readings are only named. */
static void show_alike(FILE *out, const struct reconciliation *r,
                       const struct reconciled_stop *stop)
{
    const char *mark = "  # or ";
    show_stop_value(out, r, "Likewise", stop);
    (void)fputs("#   Add ", out);
    put_whole(out, bytes_of_str(stop->choices->yaml));
    for (size_t k = 1; k < stop->n_choices; k++) {
        if (strncmp(stop->choices[k].yaml, "values:", strlen("values:")) != 0)
            continue;
        (void)fprintf(out, "%s%s", mark, stop->choices[k].code);
        mark = ", ";
    }
    (void)fputs("\n", out);
}

void findings_show_stops(FILE *out, const struct reconciliation *r)
{
    size_t n = r->n_stops;
    for (size_t i = 0; i < n && i < STOPS_SHOWN; i++) {
        const struct reconciled_stop *stop = &r->stops[i];
        if (i > 0 && is_alike(stop - 1, stop)) {
            show_alike(out, r, stop);
            continue;
        }
        (void)fputs("#\n# STOP: ", out);
        put_whole(out, bytes_of_str(stop->text));
        (void)fputs("\n", out);
        if (stop->value.len > 0)
            show_stop_value(out, r, "The value is", stop);
        if (has_no_offer(stop))
            (void)fputs("#   Choose one of these lines:\n", out);
        for (size_t k = 0; k < stop->n_choices; k++)
            show_choice(out, has_no_offer(stop) ? "" : k ? "or" : "Add", stop->choices[k].yaml);
    }
    if (n > STOPS_SHOWN)
        (void)fprintf(out, "# And %zu more; --json has them all.\n", n - STOPS_SHOWN);
}

/* --- the summary --- */

static void put_bracketed_money(FILE *out, const struct reconciliation *r, decimal_t money)
{
    if (!r->has_money)
        return;
    (void)fputs(" (", out);
    put_money(out, money);
    (void)fputs(")", out);
}

void findings_summarize_totals(FILE *out, const char *path, const struct reconciliation *r)
{
    put_label(out, "totals", path);
    put_rows(out, r->file.rows);
    put_bracketed_money(out, r, signed_file(r).money);
    for (enum reconciled_outcome o = 0; o < RECONCILED_OUTCOMES; o++) {
        if (o != RECONCILED_COUNTED && r->outcomes[o].rows == 0)
            continue;
        (void)fprintf(out, " %c %" PRIu64 " ", o == RECONCILED_COUNTED ? '=' : '+',
                      r->outcomes[o].rows);
        put_outcome(out, o);
        put_bracketed_money(out, r, signed_outcome(r, o).money);
    }
    (void)fputs("\n", out);
    if (has_net(r)) {
        put_label(out, "net", path);
        put_net(out, r);
    }
}

void findings_summarize(FILE *out, const char *path, const struct reconciliation *r)
{
    findings_summarize_totals(out, path, r);
    put_notes(out, "", path, r);
}
