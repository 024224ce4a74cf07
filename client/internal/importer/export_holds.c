#include <importer/export_holds.h>

#include "opt_out.h"

#include <base/iso_time.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum error_code export_holds_check(const struct table *t, struct error *err)
{
    if (!export_holds_apply(t))
        return ERR_OK;
    if (t->items && holding_check_items(&t->map, err) != ERR_OK)
        return err->code;
    if (t->map.n_row_id > 0) {
        struct holding_table *bound = holding_bind(t->events);
        bool has_columns = bound != NULL;
        free(bound);
        if (!has_columns)
            return error_set(err, ERR_CONFIG, "the file lacks a column of 'row_id'; export it too");
    }
    return ERR_OK;
}

void export_holds_open(struct export_holds *x, struct table *t, struct envelope_cluster cluster)
{
    msec_t ms = 0;
    (void)iso_time_parse(bytes_of_str(t->as_of), &ms);
    /* A change at that very time wins. Of two imports the later one does, as a correction. */
    x->rank = (struct envelope_rank){ms > 0 ? ms - 1 : 0, (uint64_t)t->begun_ms};
    x->file.cluster = cluster;
    x->bound = holding_bind(t->events);
    assert(x->bound); /* the join and export_holds_check have found its columns */
    t->stream = &x->stream;
}

void export_holds_close(struct export_holds *x)
{
    holding_file_reset(&x->file, &x->holding);
    free(x->bound);
    x->bound = NULL;
}

static enum csv_status next_answered(struct export_holds *x, struct table *t, struct csv_row *row,
                                     struct table_event *out, struct complaint *why)
{
    enum csv_status status = holding_file_next(&x->file, &x->holding, row, why);
    out->was_begun = out->sequel.is_opt_out = false;
    if (status != CSV_ROW)
        return status;
    const struct csv_event *e = csv_events_read(t->events, row, why);
    status = e ? table_make_event(t, row, e, false, out, why) : CSV_REFUSED;
    if (!e)
        opt_out_plan(t, row, csv_events_read_opt_out(t->events, row), out);
    out->event.is_backfill = false; /* the hold takes an export as a snapshot, but it may be news */
    return status;
}

enum csv_status export_holds_next(struct export_holds *x, struct table *t, struct csv_row *row,
                                  struct table_event *out, struct complaint *why)
{
    while (x->bound) {
        if (holding_is_full(&x->holding))
            x->file.batch = holding_seal(&x->holding);
        enum csv_status status = next_answered(x, t, row, out, why);
        if (status != CSV_END)
            return status;
        status = table_next(t, row, out, why);
        if (status == CSV_END && x->holding.open) {
            x->file.batch = holding_seal(&x->holding);
            continue;
        }
        if (!t->items && status == CSV_ROW && t->was_read && out->is_record && !out->is_unpaid)
            out->sequel.number_eraser =
                holding_add_number(&x->holding, x->bound, row, &out->event, x->rank);
        if (!t->items || status > CSV_REFUSED || !t->was_read ||
            !holding_can_export(x->bound, row) ||
            (status == CSV_ROW && out->is_left_out && !row->item_line))
            return status;
        /* A refused order, such as a guest's, needs its items once a change mends it. */
        const char *refusal =
            holding_add_export(&x->holding, x->bound, row, x->rank, status == CSV_ROW);
        if (status == CSV_REFUSED)
            return status;
        if (refusal) {
            *why = (struct complaint){0};
            (void)snprintf(why->reason, sizeof why->reason, "%s", refusal);
            opt_out_plan(t, row, csv_events_read_opt_out(t->events, row), out);
            return CSV_REFUSED;
        }
    }
    return table_next(t, row, out, why);
}
