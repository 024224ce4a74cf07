/* Reads a table into its reconciliation. */
#include "reconcile_internal.h"

#include <base/clock.h>

#include <inttypes.h>

enum error_code reconcile_start(struct table *t, struct error *err)
{
    reconcile_close(t->reconcile);
    t->reconcile = reconcile_open(&t->map, &t->head, t->events, t->tally.memory_max);
    struct reconcile *r = t->reconcile;
    if (!r)
        return error_set(err, ERR_NOMEM, "out of memory");
    r->is_sorted = t->sorts && !t->items;
    r->is_restricted = t->is_restricted;
    for (struct evidence *c = r->columns; c < r->end; c++)
        names_open(r, c, t->labels);
    r->standing.stated = t->expected;
    r->standing.today = clock_day_of_ms(t->begun_ms);
    r->items = t->items ? csv_join_counts(t->join) : NULL;
    for (size_t i = 0; t->items && i < r->n_cells; i++)
        r->columns[i].is_of_items = csv_join_item_column(t->join, i) > 0;
    return ERR_OK;
}

enum error_code reconcile_pass(struct table *t, struct error *err)
{
    struct csv_row row;
    struct complaint why;
    const struct csv_event *e;
    enum error_code rc = reconcile_start(t, err);
    while (rc == ERR_OK) {
        enum csv_status status = table_read(t, true, &row, &e, &why);
        if (status == CSV_END)
            break;
        if (status == CSV_WAIT)
            rc = table_fill(t, err);
        else if (status == CSV_FAILED)
            rc = error_set(err, ERR_INVALID, "line %" PRIu64 ": %s", row.line, why.reason);
    }
    return rc;
}

static bool is_same_head(const struct csv_row *a, const struct csv_row *b)
{
    size_t i = 0;
    while (i < a->n_cells && i < b->n_cells && bytes_equal(a->cells[i], b->cells[i]))
        i++;
    return i == a->n_cells && i == b->n_cells && a->line == b->line;
}

static void swap_readers(struct table *t, struct table *fresh)
{
    struct table old = *t;
    if (t->reconcile)
        t->reconcile->events = NULL;
    t->input = fresh->input;
    t->taken = fresh->taken;
    t->at_end = fresh->at_end;
    t->csv = fresh->csv;
    t->head = fresh->head;
    t->events = fresh->events;
    t->tally = fresh->tally;
    fresh->csv = old.csv;
    fresh->events = old.events;
    fresh->tally = old.tally;
}

/* The head is found as by a mapping, after as much text as a guess has read. */
enum error_code reconcile_reread(struct table *t, struct unpack *input, bool is_converted,
                                 struct error *err)
{
    struct table fresh = {.tally.memory_max = t->tally.memory_max};
    struct complaint why;
    enum csv_status status = CSV_WAIT;
    if (t->joiner) { /* it has all rows */
        t->input = input;
        table_rewind(t);
        return ERR_OK;
    }
    enum error_code rc = table_open(&fresh, input, is_converted, t->schema, err);
    while (rc == ERR_OK && status == CSV_WAIT && (rc = table_fill(&fresh, err)) == ERR_OK) {
        if (fresh.taken >= TABLE_SAMPLE || fresh.at_end)
            status = csv_find_head(fresh.csv, csv_is_mapped, &t->map, &fresh.head, &why);
    }
    if (rc == ERR_OK && (status != CSV_ROW || !is_same_head(&fresh.head, &t->head)))
        rc = error_set(err, ERR_INVALID, "the file has changed since it was checked; try again");
    if (rc == ERR_OK)
        rc = csv_events_open(&t->map, &fresh.head, &fresh.events, err);
    if (rc == ERR_OK)
        swap_readers(t, &fresh);
    table_close(&fresh);
    return rc;
}
