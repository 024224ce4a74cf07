/* Finds where and by whom an order was sold: its fields shop, channel and guide. Lists of members
 * have such columns too, so they never make a file one of orders. */
#include "csv_cell.h"
#include "csv_guess.h"

bool guess_is_outlet(const struct schema_event *e, const struct schema_field *f)
{
    return guess_is_order(e) && f->type == FIELD_ENUM &&
           csv_cell_is_among(bytes_of_str(f->name), "shop|channel|guide|");
}

static bool may_be_home(const struct proposal *p)
{
    return csv_cell_mentions(p->name.text, "所属|归属|");
}

/* 0: it is something else, such as the member's own shop. Reports read better with names than with
 * codes. */
static int rank_column(const struct guess *g, const struct proposal *p, const char *field)
{
    bool is_channel = strcmp(field, "channel") == 0;
    bool is_sales_channel = is_channel && csv_name_means(&p->name, "sales channel");
    if (!(proposal_is_free(p) || (is_channel && p->column.role == COLUMN_SOURCE)) || p->name.bare ||
        !(is_sales_channel || csv_name_means(&p->name, field)) ||
        guess_fit(g, guess_place(g, p), NULL) == FIT_EMPTY)
        return 0;
    if (csv_name_is(&p->name, field))
        return 8;
    return 1 + 4 * !may_be_home(p) + is_sales_channel +
           2 * !csv_cell_mentions(p->name.text, "id|no|code|号|码|来源|source|");
}

static void take_outlet(struct guess *g, const char *field)
{
    const struct column column = {.role = COLUMN_FIELD, .target = field};
    struct proposal *best = NULL;
    int best_rank = 0;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        int rank = rank_column(g, p, field);
        best = rank > best_rank ? p : best;
        best_rank = rank > best_rank ? rank : best_rank;
    }
    if (!best)
        return;
    /* One number in two shops is two orders, and the first pass stops for that. */
    if (g->key && strcmp(field, "shop") != 0 && guess_varies_in_order(g, best)) {
        best->note = "it differs within orders; for reports, declare it among the schema's lines";
    } else if (best->column.role == COLUMN_SOURCE) {
        guess_join(g, (struct join){"channel of the order", {best}, column});
    } else {
        best->column = column;
        best->note =
            may_be_home(best) ? "skip it if it is the member's, and not the order's" : NULL;
    }
}

/* A version with only a shop would wipe its order's amount. */
static bool has_content(const struct guess *g)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p != g->key && (p->column.role == COLUMN_FIELD || p->column.role == COLUMN_LINE))
            return true;
    }
    return false;
}

void guess_outlets(struct guess *g)
{
    const struct schema_event *e = g->event;
    if (g->is_of_refunds || (g->key && !has_content(g)))
        return;
    for (const struct schema_field *f = e->fields; f < e->fields + e->n_fields; f++) {
        if (guess_is_outlet(e, f) && !guess_find_role(g, COLUMN_FIELD, f->name) &&
            !guess_find_role(g, COLUMN_LINE, f->name))
            take_outlet(g, f->name);
    }
}
