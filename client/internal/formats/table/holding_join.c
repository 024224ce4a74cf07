/* Reads the answered holds as the rows of whole orders, and decides which records are voided. */
#include "holding_internal.h"

#include <stdio.h>

/* For each answer, in this order. The last two give voids. */
enum step { STEP_OPEN, STEP_FREE_NOW, STEP_FREE_OLD, STEP_VERSION, STEP_NOW, STEP_OLD, STEPS };

struct joining {
    struct holding *holding;
    struct holding_batch *batch;
    const struct holding_group *group;
    struct csv_events *events;
    struct csv_row *row;
    struct complaint *why;
};

bool holding_answer(struct holding_batch *b, struct bytes answer)
{
    struct error err;
    bool has_any = false;
    const Oneid__V1__RowHoldAnswers *all =
        generated_unpack(&oneid__v1__row_hold_answers__descriptor, answer, &b->answer, &err);
    if (!all || all->n_answers != b->n_asked)
        return false;
    for (size_t i = 0; i < b->n_asked; i++) {
        b->asked[i]->is_answered = all->answers[i]->outcome != ROW_HOLD(DEFERRED);
        has_any |= b->asked[i]->is_answered;
    }
    b->answers = all;
    return has_any;
}

static enum csv_status say(const struct joining *j, enum csv_status status, const char *reason)
{
    (void)snprintf(j->why->reason, sizeof j->why->reason, "%s", reason);
    return status;
}

static void note_wait(const struct joining *j)
{
    j->holding->waits++;
    j->holding->waiting_line = j->group->line;
}

static bool is_item(const Oneid__V1__HeldRow *row)
{
    for (size_t i = 0; i < row->item.len; i++) {
        if (row->item.data[i])
            return true;
    }
    return false;
}

/* Also deleted ones. */
static bool has_items(const Oneid__V1__RowHold *h)
{
    for (size_t i = 0; i < h->n_rows; i++) {
        if (is_item(h->rows[i]))
            return true;
    }
    return false;
}

static bool is_orphan(const Oneid__V1__RowHold *h)
{
    for (size_t i = 0; i < h->n_rows && h->rows[i]->item.len > 0; i++) {
        if (h->rows[i]->state == HELD(CELLS))
            return h->knows_items;
    }
    return false;
}

static void note_orphan(const struct joining *j)
{
    const struct holding_group *g = j->group;
    struct holding_orphans *all = j->holding->orphans;
    if (!all)
        return;
    struct holding_orphan *o = &all->slots[g->put.id % HOLDING_ORPHANS];
    /* A snapshot reads one table after the other. */
    msec_t due_ms = all->now_ms + (g->is_snapshot ? MSEC_PER_DAY : HOLDING_ORPHAN_MS);
    if (!is_orphan(j->batch->hold)) {
        o->check = o->id == g->put.id ? 0 : o->check;
    } else if (!g->table) {
        all->overdue++;
        all->overdue_place = g->line;
    } else if (!o->check || due_ms < o->due_ms) {
        uint64_t place = all->place_of ? all->place_of(all->ctx, g->line) : g->line;
        *o = (struct holding_orphan){g->put.id, g->put.check, place, due_ms};
    }
}

/* --- cells --- */

/* Gives `row` a copy of its cells, with those of one held line. False: that lacks a column, because
 * it was held under another mapping. */
static bool spread(const struct joining *j, const struct holding_columns *columns,
                   const Oneid__V1__HeldRow *from, size_t line, struct csv_row *row)
{
    size_t n = j->events->n_cells;
    struct bytes *cells = holding_alloc(&j->batch->joined, n * sizeof *cells);
    bool is_whole = true;
    for (size_t i = 0; i < n; i++)
        cells[i] = row->cells ? row->cells[i] : bytes_of("", 0);
    for (size_t i = 0; i < columns->n; i++) {
        size_t k = i < from->n_columns && from->columns[i] == columns->hashes[i] ? i : 0;
        while (k < from->n_columns && from->columns[k] != columns->hashes[i])
            k++;
        is_whole &= k < from->n_columns;
        if (k < from->n_columns && from->cells[line * from->n_columns + k].len > 0)
            cells[columns->places[i]] = bytes_of_binary(from->cells[line * from->n_columns + k]);
    }
    row->cells = cells;
    row->n_cells = n;
    if (!csv_places_make(j->events, row))
        abort();
    return is_whole;
}

/* `last` NULL: it is the first. */
static struct csv_row *append(const struct joining *j, struct csv_row *last, struct csv_row line)
{
    struct csv_row *to = last ? holding_alloc(&j->batch->joined, sizeof *to) : j->row;
    *to = line;
    if (last)
        last->next = to;
    return to;
}

static bool read_order(const struct joining *j, const Oneid__V1__HeldRow *image)
{
    const struct csv_row empty = *j->row;
    struct csv_row *last = NULL;
    arena_reset(&j->events->made);
    for (size_t i = 0; i * image->n_columns < image->n_cells; i++) {
        struct csv_row line = empty;
        if (!spread(j, &j->group->table->order, image, i, &line))
            return false;
        last = append(j, last, line);
    }
    return last != NULL;
}

/* --- the start --- */

static bool is_start(const Oneid__V1__HeldRow *row)
{
    return row->item.len == 1 && !is_item(row);
}

static bool has_start_in(const Oneid__V1__RowHold *h, uint64_t table)
{
    for (size_t i = row_hold_count_orders(h); i < h->n_rows && is_start(h->rows[i]); i++) {
        if (!table || !h->rows[i]->table || h->rows[i]->table == table)
            return true;
    }
    return false;
}

static bool has_moved_item(const Oneid__V1__RowHold *h)
{
    for (size_t i = 1; i < h->n_rows; i++) {
        if (is_item(h->rows[i]) &&
            bytes_equal(bytes_of_binary(h->rows[i]->item), bytes_of_binary(h->rows[i - 1]->item)))
            return true;
    }
    return false;
}

/* An insert may be the copy of an order from before the hold. Its former table then has a row of
 * the order, but no start. NULL: the hold does not know all items. */
static const Oneid__V1__HeldRow *find_start(const Oneid__V1__RowHold *h)
{
    const Oneid__V1__HeldRow *start = h->knows_items ? row_hold_start(h) : NULL;
    const size_t n_orders = row_hold_count_orders(h);
    for (size_t i = n_orders; start && i < h->n_rows && is_start(h->rows[i]); i++)
        start = row_hold_compare_ranks(h->rows[i], start) > 0 ? h->rows[i] : start;
    for (size_t i = 0; start && n_orders > 1 && i < n_orders; i++) {
        if (h->rows[i] != row_hold_order(h) && !has_start_in(h, h->rows[i]->table))
            return has_moved_item(h) ? start : NULL;
    }
    return start;
}

/* The order counts, so only an item's own cells can drop its line. */
static enum csv_status read_items(const struct joining *j)
{
    const Oneid__V1__RowHold *h = j->batch->hold;
    struct csv_row order = *j->row, *last = NULL;
    size_t n_lines = 0, at = row_hold_count_orders(h);
    const Oneid__V1__HeldRow *start = find_start(h);
    bool is_whole = start || !has_items(h);
    order.next = NULL;
    while (start && at < h->n_rows) {
        const Oneid__V1__HeldRow *item = row_hold_next(h, &at);
        struct csv_row line = order;
        if (!item || row_hold_compare_ranks(item, start) < 0)
            continue;
        is_whole &= spread(j, &j->group->table->item, item, 0, &line);
        if (csv_is_dropped(j->events, &line, &line))
            continue;
        if (++n_lines > EVENT_LINES_MAX)
            return say(j, CSV_REFUSED,
                       "the order has more than 2,000 items; give its parts their own numbers");
        last = append(j, last, line);
    }
    if (!is_whole)
        note_wait(j);
    j->batch->change.held.lacks_lines = n_lines == 0;
    j->batch->change.held.keeps_lines = !start;
    return CSV_ROW;
}

/* --- the steps; CSV_END: this one gives no row --- */

static void rank(const struct joining *j, uint64_t time_ms, uint64_t seq, uint64_t order_ms)
{
    j->batch->change.held = (struct envelope_held){.id = j->group->put.id,
                                                   .check = j->group->put.check,
                                                   .rank = {(msec_t)time_ms, seq},
                                                   .order_ms = (msec_t)order_ms};
}

static enum csv_status open_answer(const struct joining *j, const Oneid__V1__RowHoldAnswer *a)
{
    struct holding_batch *b = j->batch;
    arena_reset(&b->joined);
    b->hold = NULL;
    if (a->outcome == ROW_HOLD(DEFERRED) || (!j->group->table && a->outcome != ROW_HOLD(TAKEN)))
        return CSV_END;
    if (a->outcome != ROW_HOLD(TAKEN) && a->outcome != ROW_HOLD(OTHER_ORDER))
        return say(
            j, CSV_REFUSED,
            "the order's held rows would exceed 8,192 or 1 MiB; check 'match' under 'items'");
    b->hold = row_hold_decode(bytes_of_binary(a->hold), &b->joined);
    if (!b->hold)
        return say(j, CSV_FAILED, HOLDING_MALFORMED);
    note_orphan(j);
    if (a->outcome == ROW_HOLD(TAKEN))
        return CSV_END;
    if (j->group->purpose == HOLDING_NOTES_NUMBER)
        return say(j, CSV_REFUSED,
                   "an order with another number has this 'row_id', and gets the refunds of both; "
                   "name unique columns, under a new name for 'hold'");
    return say(
        j, CSV_REFUSED,
        j->group->table->has_items
            ? "an order with another number has this id in another table or row, and gets the "
              "items of both; match on unique columns, under a new name for 'hold'"
            : "another table has this order's number for another buyer; give the tables "
              "mappings with different names for 'hold'");
}

static enum csv_status give_version(const struct joining *j)
{
    const Oneid__V1__RowHold *h = j->batch->hold;
    const struct holding_group *g = j->group;
    const Oneid__V1__HeldRow *order = row_hold_order(h);
    if (h->waits || g->misses_delete ||
        (row_hold_count_orders(h) == 0 && !h->knows_items && has_items(h)))
        note_wait(j);
    if (!order)
        return CSV_END;
    bool is_own =
        g->order && g->order->table == order->table && row_hold_compare_ranks(g->order, order) == 0;
    if (!is_own && order->state != HELD(CELLS))
        return CSV_END;
    if (!read_order(j, is_own ? g->now : order)) {
        note_wait(j);
        return CSV_END;
    }
    const bool counts = holding_counts(csv_outcome_of(j->events, j->row));
    rank(j, counts ? row_hold_time_ms(h) : h->void_ms,
         2 * (counts ? h->revision : h->void_revision) + 1, order->time_ms);
    if (is_own)
        j->batch->change.held.number_eraser = g->number_eraser;
    if (!counts) {
        j->batch->change.held.lacks_lines = g->table->has_items;
        return CSV_ROW;
    }
    return g->table->has_items ? read_items(j) : CSV_ROW;
}

/* A preview does not know the cluster's holds, so there the row's id stands for a missing number.
 */
static enum csv_status give_refund(const struct joining *j)
{
    const struct holding_group *g = j->group;
    const struct holding_columns *columns = &g->table->order;
    const Oneid__V1__HeldRow *order = row_hold_order(j->batch->hold);
    bool is_found = order && order->state == HELD(CELLS);
    if (order && order->state == HELD(ERASED))
        return CSV_END;
    j->batch->change = g->change;
    j->holding->lacks_order = !is_found && !j->batch->is_trial;
    if (j->holding->lacks_order)
        return say(j, CSV_REFUSED,
                   "the hold has no paid order for this refund; give the orders' mapping 'row_id', "
                   "send the orders, and then the refund again");
    for (size_t i = 0; is_found && i < g->now->n_cells; i++) {
        if (j->events->places[columns->places[i % columns->n]].column ==
            j->events->map->refunds.number)
            g->now->cells[i] = order->cells[0];
    }
    return read_order(j, g->now) ? CSV_ROW : CSV_END;
}

/* The held order decides, since the message's own new row may be outdated. If the two records are
 * one after all, the void loses to the held order's version. With `frees`, it gives only a void
 * that frees a receipt, and otherwise only the others. */
static enum csv_status give_void(const struct joining *j, const Oneid__V1__HeldRow *image,
                                 bool frees)
{
    const Oneid__V1__RowHold *h = j->batch->hold;
    const Oneid__V1__HeldRow *order = row_hold_order(h);
    if (!image || !image->record)
        return CSV_END;
    bool uncovers_idle =
        j->group->order->state == HELD(DELETED) && order && order->state == HELD(IDLE);
    if ((order && order->record == image->record && !uncovers_idle) || !read_order(j, image))
        return CSV_END;
    j->batch->change.frees_receipt = frees;
    const uint64_t holder = order && order->record ? csv_receipt_holder(j->events, j->row) : 0;
    if (frees != (holder && (!order->n_buyers || holder != order->buyers[0])))
        return CSV_END;
    rank(j, h->void_ms, 2 * h->void_revision, image->time_ms);
    bool is_delete = !order && j->group->change.op == ENVELOPE_DELETE;
    j->batch->change.op = is_delete ? ENVELOPE_DELETE : ENVELOPE_FORMER;
    /* An earlier row that cannot be read was refused in its time. */
    return is_delete || csv_events_read(j->events, j->row, &(struct complaint){0}) ? CSV_ROW
                                                                                   : CSV_END;
}

enum csv_status holding_next(struct holding *h, struct holding_batch *b, struct csv_row *row,
                             struct complaint *why)
{
    enum csv_status status = CSV_END;
    *why = (struct complaint){0};
    for (; status == CSV_END && b->answers && b->n_steps < STEPS * b->n_asked; b->n_steps++) {
        const struct holding_group *g = b->asked[b->n_steps / STEPS];
        const Oneid__V1__RowHoldAnswer *a = b->answers->answers[b->n_steps / STEPS];
        const struct joining j = {h, b, g, g->table ? g->table->events : NULL, row, why};
        size_t step = b->n_steps % STEPS;
        b->change = g->change;
        b->change.op = g->is_snapshot ? ENVELOPE_SNAPSHOT : ENVELOPE_UPDATE;
        *row = (struct csv_row){.line = g->line, .text = g->text, .change = &b->change};
        if (step == STEP_OPEN)
            status = open_answer(&j, a);
        else if (!b->hold || !g->table)
            continue;
        else if (g->purpose != HOLDING_JOINS)
            status = g->purpose == HOLDING_FINDS_NUMBER && step == STEP_VERSION ? give_refund(&j)
                                                                                : CSV_END;
        else if (step == STEP_VERSION)
            status = give_version(&j);
        else if (a->outcome == ROW_HOLD(TAKEN))
            status = give_void(&j, step == STEP_FREE_NOW || step == STEP_NOW ? g->now : g->old,
                               step < STEP_VERSION);
    }
    return status;
}
