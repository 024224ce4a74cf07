/* Decides whether a guess gets `walk_ins`. A key is unique only within a person, but a receipt in
 * the whole cluster. So numbers that may repeat must not become receipts. */
#include "csv_guess.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/walk_in.h>
#include <formats/csv_look.h>

#include <stdlib.h>

enum { SAME_ORDER_SECONDS = 600 }; /* as in the first pass */

static bool is_member(struct bytes cell)
{
    return cell.len > 0 && !walk_in_is(cell);
}

bool guess_begins_walk_in(const struct guess *g, size_t row)
{
    size_t key = guess_place(g, g->key);
    for (size_t i = 0; i < g->n_columns; i++) {
        if (g->columns[i].column.ns && is_member(g->rows[row][i]))
            return false;
    }
    return g->rows[row][key].len > 0 &&
           (row == 0 || !bytes_equal(g->rows[row][key], g->rows[row - 1][key]) ||
            guess_changes_scope(g, row));
}

/* A return may have the number of its sale, on another day and in another shop. */
static bool is_sale(const struct guess *g, const struct bytes *row)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        struct bytes cell = row[guess_place(g, p)];
        if (p->column.role == COLUMN_REFUND_OF && cell.len > 0)
            return false;
        for (size_t k = 0; p->column.role == COLUMN_VOID && k < p->n_values; k++) {
            if (bytes_equal(p->values[k].cell, cell) &&
                strcmp(p->values[k].to, column_reading_name(READING_STANDS)) != 0)
                return false;
        }
    }
    return !g->is_of_refunds;
}

bool guess_are_apart(struct bytes a, struct bytes b)
{
    const struct notation n = {DATES_DMY, 1900, 0};
    int64_t x = csv_look_cell_seconds(a, &n), y = csv_look_cell_seconds(b, &n);
    return x && y && llabs(x - y) > SAME_ORDER_SECONDS;
}

/* Have the two rows different shops, times or buyers? */
static bool are_two_orders(const struct guess *g, const struct bytes *a, const struct bytes *b)
{
    bool has_same_id = false, has_other_id = false;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct column *c = &g->columns[i].column;
        if (!is_member(a[i]) || !is_member(b[i]))
            continue;
        bool differs = !bytes_equal(a[i], b[i]);
        if (differs &&
            (c->role == COLUMN_TIME ? guess_are_apart(a[i], b[i])
                                    : c->role == COLUMN_FIELD && strcmp(c->target, "shop") == 0))
            return true;
        has_same_id |= c->ns && !differs;
        has_other_id |= c->ns && differs;
    }
    return has_other_id && !has_same_id;
}

/* A till whose returns name their sale by XS001 alone does not begin that again. */
static bool may_repeat(struct guess *g)
{
    size_t n = 0;
    bool names_sales = false;
    for (size_t i = 0; i < g->n_columns; i++)
        names_sales |= csv_name_means(&g->columns[i].name, "original");
    for (size_t r = 0; r < g->n_rows; r++) {
        struct bytes number = g->rows[r][guess_place(g, g->key)];
        uint64_t hash = hash64(number);
        if (g->daily ? g->daily != DAILY_UNIQUE
                     : number.len > 0 && number.len < RECEIPT_MIN &&
                           !(names_sales && !guess_is_number(number)))
            return true;
        for (size_t k = 0; k < g->n_scopes; k++)
            hash = hash64_seed(g->rows[r][g->scopes[k]], hash);
        if (number.len > 0 && is_sale(g, g->rows[r]))
            g->pairs[n++] = (struct pair){hash, r};
    }
    guess_sort_pairs(g, n);
    for (size_t i = 1, first = 0; i < n; i++) {
        if (g->pairs[i].value != g->pairs[first].value)
            first = i;
        else if (are_two_orders(g, g->rows[g->pairs[first].owner], g->rows[g->pairs[i].owner]))
            return true;
    }
    return false;
}

const struct schema_event *csv_guess_walk_in_event(const struct schema *schema)
{
    for (size_t i = 0; schema->has_walk_ins && i < schema->n_events; i++) {
        if (guess_is_order(&schema->events[i]))
            return &schema->events[i];
    }
    return NULL;
}

static bool has_walk_in(const struct guess *g)
{
    for (size_t row = 0; row < g->n_rows; row++) {
        if (guess_begins_walk_in(g, row))
            return true;
    }
    return false;
}

/* A file of members' orders needs receipts too, if the cluster may have one of them as a walk-in.
 */
void guess_receipts(struct guess *g)
{
    const struct schema *s = g->schema;
    if (!g->key || !s->has_walk_ins)
        return;
    enum csv_orders past =
        g->event == csv_guess_walk_in_event(s) ? g->past.orders : CSV_ORDERS_UNKNOWN;
    if (!has_walk_in(g)) {
        if (past == CSV_ORDERS_WITH_RECEIPTS && !g->is_restricted && !may_repeat(g))
            g->walk_ins = csv_receipt_namespace(s);
    } else if (g->is_restricted) {
        g->walk_ins_note = CODED(walk_ins_restricted,
                                 "Orders without a member stay out. If you may write the identity "
                                 "of receipts, add walk_ins to the mapping.");
    } else if (may_repeat(g)) {
        g->walk_ins_note = CODED(walk_ins_numbers_repeat,
                                 "Orders without a member stay out: the numbers repeat, or are so "
                                 "short that they may. walk_ins needs numbers that never do.");
    } else {
        g->walk_ins = csv_receipt_namespace(s);
        if (past == CSV_ORDERS_UNKNOWN)
            g->walk_ins_note = CODED(walk_ins_need_history,
                                     "Use walk_ins in all files, and first import earlier ones "
                                     "again with it. Else an order that loses or gains its member "
                                     "counts twice.");
    }
}
