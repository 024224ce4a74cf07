#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"
#include "csv_names.h"

#include <ctype.h>

static void propose(struct guess *g, size_t i, enum column_role role, const char *target,
                    const char *note)
{
    g->columns[i].column = (struct column){.role = role, .target = target};
    g->columns[i].note = note;
}

/* Gives the role to the first free column whose name means `word`, unless another has it. */
static void take(struct guess *g, const char *word, enum column_role role, const char *target,
                 const char *note)
{
    for (size_t i = 0; i < g->n_columns && !guess_find_role(g, role, target); i++) {
        if (proposal_is_free(&g->columns[i]) && csv_name_means(g->head->cells[i], word))
            propose(g, i, role, target, note);
    }
}

/* --- the key --- */

/* Shopify calls an order's number, such as #1001, its name. */
static bool has_order_names(const struct guess *g, size_t i)
{
    for (size_t r = 0; r < g->n_rows; r++) {
        struct bytes cell = g->rows[r][i];
        if (cell.len < 2 || cell.data[0] != '#' || !isdigit(cell.data[cell.len - 1]))
            return false;
    }
    return g->n_rows > 0 && csv_name_means(g->head->cells[i], "name");
}

/* n_columns: there is none. */
static size_t find_key(const struct guess *g, const char *key)
{
    bool is_order = strcmp(g->event->name, "order") == 0 || strcmp(g->event->name, "purchase") == 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        struct bytes name = g->head->cells[i];
        if (!g->columns[i].note &&
            (csv_name_means(name, key) || (is_order && csv_name_means(name, "order"))))
            return i;
    }
    size_t i = 0;
    while (i < g->n_columns && !(is_order && !g->columns[i].note && has_order_names(g, i)))
        i++;
    return i;
}

/* Counts the pairs of rows with one key in which column `i` has values, and differing ones. */
struct pairs {
    size_t filled, differing;
};

static struct pairs compare_neighbours(const struct guess *g, size_t key, size_t i)
{
    struct pairs p = {0};
    for (size_t r = 1; r < g->n_rows; r++) {
        const struct bytes *a = g->rows[r - 1], *b = g->rows[r];
        bool is_pair = a[key].len > 0 && bytes_equal(a[key], b[key]);
        if (is_pair && a[i].len > 0 && b[i].len > 0) {
            p.filled++;
            p.differing += !csv_cell_is_same_number(a[i], b[i], &(struct notation){0});
        }
    }
    return p;
}

/* --- lines --- */

/* A total is the order's, unless its rows often differ. A plain amount is the line's. */
static bool is_of_line(const struct guess *g, size_t key, size_t i, const struct schema_field *f)
{
    struct pairs p = compare_neighbours(g, key, i);
    return f->type != FIELD_NUMBER || 4 * p.differing > p.filled ||
           csv_cell_is_among(g->head->cells[i], "amount|金额|qty|quantity|数量|");
}

static void take_line_field(struct guess *g, size_t key, const struct schema_field *f)
{
    for (size_t i = 0; i < g->n_columns && !guess_find_role(g, COLUMN_LINE, f->name); i++) {
        const struct column *c = &g->columns[i].column;
        if (i == key || c->role != COLUMN_FIELD || strcmp(c->target, f->name) != 0 ||
            !is_of_line(g, key, i, f))
            continue;
        propose(g, i, COLUMN_LINE, f->name, NULL);
        if (f->type == FIELD_NUMBER) /* a later column may be the total */
            take(g, f->name, COLUMN_FIELD, f->name, NULL);
    }
    if (strcmp(f->name, "amount") == 0)
        take(g, "line amount", COLUMN_LINE, f->name, NULL);
    take(g, f->name, COLUMN_LINE, f->name, NULL);
}

static void take_lines(struct guess *g, size_t key, const struct schema_event *line)
{
    for (size_t i = 0; i < line->n_fields; i++)
        take_line_field(g, key, &line->fields[i]);
    for (size_t i = 0; i < line->n_texts; i++)
        take_line_field(g, key, &line->texts[i]);
    if (schema_line_input(line, bytes_of_str("price")))
        take(g, "price", COLUMN_LINE, "price", NULL);
    if (!guess_find_role(g, COLUMN_LINE, "quantity") &&
        schema_line_input(line, bytes_of_str("qty")))
        take(g, "qty", COLUMN_LINE, "qty", NULL);
}

static bool has_column(const struct guess *g, const char *word)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        if (proposal_is_free(&g->columns[i]) && csv_name_means(g->head->cells[i], word))
            return true;
    }
    return false;
}

static bool is_filled(const struct guess *g, size_t i)
{
    for (size_t r = 0; r < g->n_rows; r++) {
        if (g->rows[r][i].len == 0)
            return false;
    }
    return true;
}

/* Taken for versions, the rows of a list of refunds would replace their orders. */
static void take_refunds(struct guess *g)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        if (proposal_is_free(&g->columns[i]) && csv_name_means(g->head->cells[i], "refund id") &&
            is_filled(g, i) && !guess_find_role(g, COLUMN_REFUND, NULL))
            propose(g, i, COLUMN_REFUND, "", "each row is a refund, and lowers its order");
    }
    if (!guess_find_role(g, COLUMN_REFUND, NULL))
        return;
    bool has_amount =
        has_column(g, "refund amount") && schema_field_by_name(g->event, bytes_of_str("amount"));
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct column *c = &g->columns[i].column;
        if (c->role == COLUMN_VOID ||
            (has_amount && c->role == COLUMN_FIELD && strcmp(c->target, "amount") == 0))
            propose(g, i, COLUMN_SKIP, "", "it is the order's, not the refund's");
    }
    if (has_amount)
        take(g, "refund amount", COLUMN_FIELD, "amount", NULL);
}

/* A status of 1 or "yes" usually says that the order is paid. */
static void take_status(struct guess *g)
{
    take(g, "order status", COLUMN_VOID, "", "cancelled and refunded orders do not count");
    take(g, "status", COLUMN_VOID, "", "cancelled and refunded orders do not count");
    for (size_t i = 0; i < g->n_columns; i++) {
        for (size_t r = 0; r < g->n_rows && g->columns[i].column.role == COLUMN_VOID; r++) {
            if (csv_cell_is_among(g->rows[r][i], CSV_YES))
                propose(g, i, COLUMN_SKIP, "", "name the codes that cancel, as in 'void 4;5'");
        }
    }
}

void guess_order(struct guess *g)
{
    const struct schema_field *field = schema_any_field_by_id(g->event, g->event->key);
    const struct schema_event *line = schema_event_by_id(g->schema, g->event->lines);
    size_t key = field ? find_key(g, field->name) : g->n_columns;
    if (g->schema->currency && !guess_find_role(g, COLUMN_FIELD, "currency"))
        take(g, "currency", COLUMN_CURRENCY, "", NULL);
    if (key == g->n_columns)
        return;
    bool is_of_lines = has_column(g, "sku") || has_column(g, "price") ||
                       (compare_neighbours(g, key, key).filled > 0 && !has_column(g, "updated"));
    g->key = &g->columns[key];
    propose(g, key, COLUMN_FIELD, field->name, "the key: rows with one number are one order");
    if (is_of_lines && line)
        take_lines(g, key, line);
    take(g, "updated", COLUMN_UPDATED, "", NULL);
    take_status(g);
    take_refunds(g);
}
