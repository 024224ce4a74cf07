/* Shops export an order as one row for each of its lines. Sent one by one, each would be a version
 * that replaces the one before. So rows with one key are joined, or else refused. */
#include "csv_cell.h"
#include "csv_internal.h"
#include "order_line.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/walk_in.h>

#include <stdio.h>

enum { HELD_MAX = 16 << 20 }; /* bytes of one order's rows */

/* --- finding an order's rows --- */

/* `event` may be NULL. A return without a number has that of its sale. Empty: the row has none. */
static struct bytes key_of(const struct csv_events *e, const struct schema_event *event,
                           const struct csv_row *row)
{
    size_t i = csv_key_place(e, event);
    struct bytes own = i < e->n_places ? csv_value(e, row, i) : bytes_of(NULL, 0);
    return own.len > 0 ? own : csv_key_of(e, event, row);
}

bool csv_order_has_key(const struct csv_events *e, const struct csv_row *row)
{
    return key_of(e, csv_event_of(e, row), row).len > 0;
}

static const struct schema_field *line_field_at(const struct csv_events *e,
                                                const struct schema_event *event, size_t i)
{
    const struct schema_event *line = schema_event_by_id(e->map->schema, event->lines);
    return line ? schema_line_input(line, bytes_of_str(e->places[i].column->target)) : NULL;
}

bool csv_has_item(const struct csv_events *e, const struct schema_event *event,
                  const struct csv_row *row)
{
    for (size_t i = e->first_of[COLUMN_LINE]; i < e->n_places; i++) {
        const struct schema_field *f =
            csv_role_at(e, i) == COLUMN_LINE ? line_field_at(e, event, i) : NULL;
        struct bytes text = f && f->type != FIELD_NUMBER ? csv_value(e, row, i) : bytes_of(NULL, 0);
        if (text.len > 0 && !csv_cell_is_footer(text))
            return true;
    }
    return false;
}

/* Merged cells leave only the item in an order's later rows. A row of sums has only numbers. */
static bool is_bare_line(const struct csv_events *e, const struct schema_event *event,
                         const struct csv_row *row)
{
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        if (csv_role_at(e, i) == COLUMN_ID && csv_value(e, row, i).len > 0)
            return false;
    }
    return csv_has_item(e, event, row) && !csv_is_total(row);
}

static bool differ(struct bytes a, struct bytes b)
{
    return a.len > 0 && b.len > 0 && !bytes_equal(a, b);
}

/* Keys are unique only within a person. */
static bool is_other_person(const struct csv_events *e, const struct csv_row *a,
                            const struct csv_row *b)
{
    bool is_other = false;
    for (size_t i = 0; i < e->n_places; i++) {
        if (csv_role_at(e, i) != COLUMN_ID || e->places[i].column == e->map->implied_key)
            continue;
        struct bytes x = csv_value(e, a, i), y = csv_value(e, b, i);
        if (x.len > 0 && bytes_equal(x, y) && !walk_in_is(x))
            return false;
        is_other |= differ(x, y);
    }
    return is_other;
}

/* Tells the messages of one record apart: refunds by their id or time, and versions by `updated`.
 * Not in a file of lines, where each line may have an `updated` of its own. */
static uint64_t hash_message(const struct csv_events *e, const struct csv_row *row)
{
    struct bytes refund = csv_refund_of(e, row);
    uint64_t hash = hash64(refund);
    if (csv_refund_is_unnamed(refund))
        hash = hash64_seed(csv_role_value(e, row, COLUMN_TIME), hash);
    if (!e->has_lines && e->first_of[COLUMN_SEQ] < e->n_places)
        hash = hash64_seed(csv_role_value(e, row, COLUMN_SEQ), hash);
    return e->has_lines ? hash : hash64_seed(csv_role_value(e, row, COLUMN_UPDATED), hash);
}

/* A return's later rows may leave its type, its sale and its time empty. */
static bool is_same_message(const struct csv_events *e, const struct csv_row *first,
                            const struct csv_row *row)
{
    if (!e->has_lines && csv_is_left_out(e, first) != csv_is_left_out(e, row))
        return false;
    if (!csv_is_return(e, first))
        return hash_message(e, first) == hash_message(e, row);
    if (differ(csv_sale_of(e, first), csv_sale_of(e, row)))
        return false;
    bool is_bare = csv_is_return(e, row) ? csv_role_value(e, row, COLUMN_TIME).len == 0
                                         : !csv_has_type(e, row);
    return (is_bare && csv_role_value(e, row, COLUMN_REFUND).len == 0) ||
           hash_message(e, first) == hash_message(e, row);
}

/* Like an order's other cells, its shop may be empty after the first row. */
static bool is_other_scope(const struct csv_events *e, const struct schema_event *event,
                           const struct csv_row *first, const struct csv_row *row)
{
    for (const struct schema_key_scope *s = event->scopes; s < event->scopes + event->n_scopes;
         s++) {
        size_t i = csv_place_of(e, COLUMN_FIELD, s->field->name);
        if (differ(csv_scope_value(e, s, first), csv_first_value(e, row, i)))
            return true;
    }
    return false;
}

static bool continues(const struct csv_events *e, const struct csv_row *row)
{
    struct csv_row first = *e->open.first;
    first.next = NULL;
    const struct schema_event *event = csv_event_of(e, &first);
    struct bytes key = key_of(e, event, &first), own = key_of(e, event, row);
    if (key.len == 0 ||
        differ(csv_role_value(e, &first, COLUMN_EVENT), csv_role_value(e, row, COLUMN_EVENT)))
        return false;
    if (own.len == 0)
        return is_bare_line(e, event, row);
    return bytes_equal(key, own) && !is_other_person(e, &first, row) &&
           !is_other_scope(e, event, &first, row) && is_same_message(e, &first, row);
}

/* NULL: out of memory. */
static const struct bytes *copy_cells(struct arena *arena, const struct bytes *from, size_t n)
{
    struct bytes *cells = arena_alloc(arena, n * sizeof *cells);
    for (size_t i = 0; cells && i < n; i++) {
        cells[i] = from[i].len ? arena_copy(arena, from[i]) : bytes_of("", 0);
        if (!cells[i].data)
            return NULL;
    }
    return cells;
}

/* False: out of memory. */
static bool hold(struct held_rows *h, const struct csv_row *row, size_t n_places)
{
    h->is_cut |= h->n == EVENT_LINES_MAX || h->arena.used > HELD_MAX;
    if (h->is_cut)
        return true;
    struct csv_row *copy = arena_alloc(&h->arena, sizeof *copy);
    const struct bytes *cells = copy_cells(&h->arena, row->cells, n_places);
    if (!copy || !cells)
        return false;
    *copy = (struct csv_row){.line = row->line, .cells = cells, .n_cells = row->n_cells};
    copy->hash_shift = row->hash_shift;
    if (row->plain && !h->first) {
        copy->plain = copy_cells(&h->arena, row->plain, row->n_cells);
        if (!copy->plain)
            return false;
    }
    *(h->first ? &h->last->next : &h->first) = copy;
    h->last = copy;
    buf_put(&h->text, "\n", h->n++ > 0);
    buf_put(&h->text, row->text.data, row->text.len);
    return true;
}

static void let_go(struct held_rows *h)
{
    arena_reset(&h->arena);
    buf_reset(&h->text);
    *h = (struct held_rows){.arena = h->arena, .text = h->text};
}

static enum csv_status fail(const struct csv_events *e, struct csv_row *row, struct complaint *why)
{
    *why = (struct complaint){.reason = COMPLAINT_NO_MEMORY};
    row->line = e->open.first ? e->open.first->line : row->line;
    return CSV_FAILED;
}

/* Gives the open order, and opens another with `row` if that is one. */
static enum csv_status give(struct csv_events *e, bool is_row, struct csv_row *row,
                            struct complaint *why)
{
    let_go(&e->given);
    if (is_row && !hold(&e->given, row, e->n_places))
        return fail(e, row, why);
    struct held_rows next = e->given;
    e->given = e->open;
    e->open = next;
    *row = *e->given.first;
    row->text = buf_bytes(&e->given.text);
    if (e->given.has_bad_row) {
        *why = (struct complaint){
            .reason = CODED(
                order_has_refused_row,
                "a refused row lies among this order's rows; mend it, and import the file again")};
        return CSV_REFUSED;
    }
    if (!e->given.is_cut)
        return CSV_ROW;
    *why = (struct complaint){
        .reason = CODED(
            order_too_many_rows,
            "the order has more than 2,000 rows, or 16 MiB; give its parts their own numbers")};
    return CSV_REFUSED;
}

enum csv_status csv_events_next(struct csv_events *e, struct csv *csv, bool may_wait,
                                struct csv_row *row, struct complaint *why)
{
    for (;;) {
        enum csv_status status = csv_next(csv, row, why);
        if (row->change) /* a message has its whole order */
            return status;
        if (e->n_places > e->n_cells || e->map->has_scales)
            arena_reset(&e->made);
        if (status == CSV_ROW)
            csv_sheet_settle(e, row);
        if (status == CSV_ROW && !csv_places_make(e, row))
            return fail(e, row, why);
        e->follows_bad_row |= status == CSV_REFUSED;
        if (!e->has_keys || status == CSV_REFUSED || (status != CSV_ROW && !e->open.first))
            return status;
        if (status == CSV_FAILED || (status == CSV_WAIT && may_wait)) {
            row->line = e->open.first->line;
            return status;
        }
        bool follows_bad_row = e->follows_bad_row && e->open.first;
        e->follows_bad_row = false;
        if (status != CSV_ROW || (e->open.first && !continues(e, row)))
            return give(e, status == CSV_ROW, row, why);
        e->open.has_bad_row |= follows_bad_row;
        if (!hold(&e->open, row, e->n_places))
            return fail(e, row, why);
    }
}

void csv_events_rewind(struct csv_events *e, struct csv *csv)
{
    let_go(&e->open);
    e->follows_bad_row = false;
    csv_rewind(csv);
}

void csv_order_close(struct csv_events *e)
{
    arena_close(&e->open.arena);
    arena_close(&e->given.arena);
    buf_free(&e->open.text);
    buf_free(&e->given.text);
    buf_free(&e->lines);
    buf_free(&e->returned);
}

/* --- reading them --- */

static bool is_figure(const struct csv_events *e, size_t i)
{
    if (csv_role_at(e, i) != COLUMN_FIELD)
        return (csv_role_at(e, i) == COLUMN_ADD && !e->places[i].column->is_per_line) ||
               csv_role_at(e, i) == COLUMN_SPEND ||
               (csv_role_at(e, i) == COLUMN_REFUND_AMOUNT && e->out.is_refund);
    const struct schema_field *f =
        schema_field_by_name(e->behaviour, bytes_of_str(e->places[i].column->target));
    return f && f->type == FIELD_NUMBER;
}

#define ROWS_DIFFER CODED(order_rows_differ, "the rows of one order differ here; ")

static bool refuse_differing(const struct csv_events *e, size_t i, struct complaint *why)
{
    enum column_role role = csv_role_at(e, i);
    (void)csv_refuse_cell(
        e, i,
        role == COLUMN_ADD
            ? ROWS_DIFFER CODED(map_line_add,
                                "if each line has its own, write 'line_add' for 'add'")
        : role == COLUMN_REFUNDED
            ? ROWS_DIFFER CODED(map_line_refunded,
                                "if each line has its own, write 'line_refunded' for 'refunded'")
        : role == COLUMN_SPEND
            ? ROWS_DIFFER CODED(spend_in_first_row,
                                "write the whole order's spend into its first row")
            : ROWS_DIFFER CODED(map_as_line, "map the column as 'line NAME', or skip it"),
        why);
    why->kind = COMPLAINT_ROWS_DIFFER;
    return false;
}

/* Without lines, a number that is repeated may as well be that of two equal lines. The mapping can
 * say that it is the order's. That tells nothing of a refund's rows. */
static bool may_repeat(const struct csv_events *e)
{
    for (size_t i = 0; !e->has_lines && !e->out.is_refund && i < e->map->n_accepted; i++) {
        if (strcmp(e->map->accepted[i], "repeated_totals") == 0)
            return true;
    }
    return e->has_lines;
}

/* The order's own values stand in one of its rows, or alike in several. */
static bool check_column(const struct csv_events *e, const struct csv_row *rows, size_t i,
                         struct complaint *why)
{
    enum column_role role = csv_role_at(e, i);
    struct bytes known = {0};
    bool is_number = is_figure(e, i) || role == COLUMN_REFUNDED || role == COLUMN_AFTER_REFUNDS;
    if (!is_number && role != COLUMN_FIELD && role != COLUMN_CURRENCY && role != COLUMN_UPDATED &&
        role != COLUMN_SEQ && role != COLUMN_LAST_DAY)
        return true;
    if (is_number && csv_is_head(e, rows, rows) && csv_value(e, rows, i).len > 0)
        return true;
    for (; rows; rows = rows->next) {
        struct bytes text = csv_value(e, rows, i);
        if (known.len > 0 && text.len > 0 && is_figure(e, i) && !may_repeat(e))
            return csv_refuse_cell(
                e, i,
                CODED(order_has_several_rows,
                      "the order has several rows; map the columns of its lines as "
                      "'line NAME', or the time of its versions as 'updated'"),
                why);
        if (differ(known, text) &&
            !(is_number && csv_cell_is_same_number(known, text, &e->map->notation)))
            return refuse_differing(e, i, why);
        known = text.len ? text : known;
    }
    return true;
}

static bool read_line(struct csv_events *e, const struct csv_row *rows, const struct csv_row *row,
                      struct complaint *why)
{
    struct oneid_value values[ORDER_LINE_VALUES_MAX];
    size_t n = 0;
    if (!csv_line_check(e, rows, row, why))
        return false;
    if (csv_is_head(e, rows, row))
        return csv_head_read(e, rows, why);
    for (size_t i = 0; i < e->n_places; i++) {
        struct bytes text =
            csv_role_at(e, i) == COLUMN_LINE ? csv_value(e, row, i) : bytes_of(NULL, 0);
        if (text.len == 0)
            continue;
        const struct schema_field *f = line_field_at(e, e->behaviour, i);
        if (!f)
            return csv_refuse_cell(
                e, i, CODED(event_lacks_line, "the row's event has no such line; empty the cell"),
                why);
        values[n] = (struct oneid_value){.name = f->name};
        text = f->table ? csv_lookup_key(e, e->places[i].column, text) : text;
        const char *reason = csv_read_field(e, rows, f, text, &values[n++]);
        if (reason)
            return csv_refuse_cell(e, i, reason, why);
    }
    if (n == 0)
        return true;
    n = order_line_finish(schema_event_by_id(e->map->schema, e->behaviour->lines), values, n,
                          e->out.is_refund);
    csv_line_lower(e, row, values, n);
    if (e->refunds.total > 0) {
        decimal_t returned = csv_line_returned(e, &e->refunds, rows, row);
        buf_put(&e->returned, &returned, sizeof returned);
    }
    struct bytes kept = arena_copy(&e->arena, bytes_of(values, n * sizeof *values));
    buf_put(&e->lines, &(struct oneid_line){(const void *)kept.data, n}, sizeof(struct oneid_line));
    return kept.data || n == 0 || csv_refuse_cell(e, 0, COMPLAINT_NO_MEMORY, why);
}

static bool read_lines(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    for (const struct csv_row *row = rows; row && e->has_lines; row = row->next) {
        if ((!e->is_void && rows->next && csv_is_dropped(e, rows, row)) ||
            read_line(e, rows, row, why))
            continue;
        size_t len = strlen(why->reason);
        complaint_begin_note(why, len);
        if (row != rows)
            (void)snprintf(why->reason + len, sizeof why->reason - len,
                           CODED(in_file_line, " (in line %llu)"), (unsigned long long)row->line);
        return false;
    }
    e->out.event.lines = (const void *)e->lines.data;
    e->out.event.n_lines = e->lines.len / sizeof *e->out.event.lines;
    e->out.returned = (const void *)e->returned.data;
    e->out.n_returned = e->returned.len / sizeof *e->out.returned;
    return true;
}

/* Without a number, the cluster would take the refund for the whole order. A mapping that has no
 * such column is stopped before: see column_map_risks_whole_refunds. */
static bool check_refund(const struct csv_events *e, const struct csv_row *rows,
                         struct complaint *why)
{
    size_t own = e->first_of[COLUMN_REFUND_AMOUNT], empty = e->n_places;
    for (size_t i = 0; i < e->n_places; i++) {
        const struct column *c = e->places[i].column;
        bool is_number = c && c->role == COLUMN_FIELD && is_figure(e, i);
        bool is_price = c && c->role == COLUMN_LINE &&
                        (strcmp(c->target, "amount") == 0 || strcmp(c->target, "price") == 0);
        if (own < e->n_places ? i != own : !is_number && !is_price)
            continue;
        if (csv_first_value(e, rows, i).len > 0)
            return true;
        empty = i;
    }
    return empty == e->n_places ||
           csv_refuse_cell(
               e, empty,
               CODED(refund_lacks_amount, "the refund has no amount; fill it in, or write 0"), why);
}

static bool is_line_number(const struct csv_events *e, size_t i)
{
    const struct schema_field *f =
        csv_role_at(e, i) == COLUMN_LINE ? line_field_at(e, e->behaviour, i) : NULL;
    return f && f->type == FIELD_NUMBER;
}

/* A version replaces its order, so a figure that is missing would wipe the one before. An order
 * may lack its amount or its points, and is then sent as an original, which loses to any other
 * version. A formula that has failed in its money is refused. */
static bool check_figures(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    bool is_priced = false, has_price = false;
    for (size_t i = 0; i < e->n_places; i++) {
        enum column_role role = csv_role_at(e, i);
        if (role != COLUMN_FIELD && role != COLUMN_LINE && role != COLUMN_ADD)
            continue;
        const char *target = e->places[i].column->target;
        bool is_price =
            role != COLUMN_ADD && (strcmp(target, "amount") == 0 || strcmp(target, "price") == 0);
        is_priced |= is_price;
        for (const struct csv_row *row = rows; row; row = row->next) {
            if (csv_value(e, row, i).len > 0) {
                has_price |= is_price;
                continue;
            }
            if (!csv_cell_is_error(csv_cell_trim(row->cells[i])) || csv_is_dropped(e, rows, row))
                continue;
            if (role == COLUMN_ADD ? e->places[i].column->is_per_line
                                   : is_figure(e, i) || is_line_number(e, i))
                return csv_refuse_cell(e, i, CSV_FAILED_FORMULA, why);
            e->lacks_figure |= role == COLUMN_ADD && csv_first_value(e, rows, i).len == 0;
        }
    }
    e->lacks_figure |= is_priced && !has_price;
    return true;
}

static bool refuse_role(const struct csv_events *e, enum column_role role, const char *reason,
                        struct complaint *why)
{
    return csv_refuse_cell(e, e->first_of[role] < e->n_places ? e->first_of[role] : 0, reason, why);
}

/* Below a head row, tills also list the payments. */
static bool is_beside_lines(const struct csv_events *e, const struct csv_row *rows,
                            const struct csv_row *row)
{
    return csv_is_head(e, rows, rows) && row != rows && csv_is_left_out(e, row) &&
           !csv_has_item(e, e->behaviour, row);
}

#define SOME_CANCELLED                                                                             \
    CODED(order_partly_cancelled, "only some of the order's rows are cancelled; ")

/* Single lines may be cancelled or left out, if the order's figures are those of its lines. */
static bool check_dropped(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    bool any = false, is_sum = e->has_lines && csv_head_amount(e, rows).len == 0;
    for (const struct csv_row *row = rows; rows->next && row; row = row->next)
        any |= csv_is_dropped(e, rows, row) && !is_beside_lines(e, rows, row);
    for (size_t i = 0; any && i < e->n_places; i++)
        is_sum &= !is_figure(e, i);
    if (!any || e->is_void || is_sum)
        return true;
    (void)refuse_role(
        e, COLUMN_VOID,
        SOME_CANCELLED CODED(read_as_refunded,
                             "read them as 'refunded', or map its amounts as 'line amount' and "
                             "'line_add', or its versions' time as 'updated'"),
        why);
    why->kind = COMPLAINT_SOME_CANCELLED;
    return false;
}

/* A list without signs would add the goods that came back. */
static bool check_exchange(const struct csv_events *e, const struct csv_row *rows,
                           struct complaint *why)
{
    if (csv_refund_is_unnamed(csv_refund_of(e, rows)) &&
        csv_role_value(e, rows, COLUMN_TIME).len == 0)
        return refuse_role(
            e, COLUMN_EXCHANGE,
            CODED(
                exchange_lacks_id,
                "an exchange needs an id or a time, or the next one would replace it; fill one in"),
            why);
    for (const struct csv_row *row = rows; row; row = row->next) {
        if (csv_line_leaves(e, row))
            return true;
    }
    return refuse_role(
        e, COLUMN_LINE,
        CODED(exchange_returns_nothing,
              "nothing comes back in this exchange; give the returned lines a negative quantity"),
        why);
}

static bool check_scopes(const struct csv_events *e, const struct csv_row *rows,
                         struct complaint *why)
{
    for (size_t k = 0; k < e->behaviour->n_scopes; k++) {
        const struct schema_key_scope *s = &e->behaviour->scopes[k];
        char reason[NAME_MAX_LEN + 80];
        if (csv_scope_value(e, s, rows).len > 0)
            continue;
        size_t i = csv_place_of(e, COLUMN_FIELD, s->field->name);
        (void)snprintf(reason, sizeof reason,
                       CODED(order_key_incomplete,
                             "a part of the order's key is missing; give each row its 'field %s'"),
                       s->field->name);
        return csv_refuse_cell(e, i < e->n_places ? i : csv_key_place(e, e->behaviour), reason,
                               why);
    }
    return true;
}

bool csv_order_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    if (!e->behaviour)
        return !e->is_void || envelope_is_gone(rows) ||
               refuse_role(e, COLUMN_VOID,
                           CODED(only_orders_cancel, "only an order can be cancelled; read the "
                                                     "value as leave_out under 'values'"),
                           why);
    e->sale = e->out.is_refund ? csv_sale_of(e, rows) : bytes_of(NULL, 0);
    struct bytes key = csv_key_of(e, e->behaviour, rows);
    for (size_t i = 0; rows->next && !envelope_is_gone(rows) && i < e->n_places; i++) {
        if (!check_column(e, rows, i, why))
            return false;
    }
    if (!check_dropped(e, rows, why))
        return false;
    if (key.len == 0 && (e->is_void || e->out.is_refund))
        return refuse_role(e, e->is_void ? COLUMN_VOID : COLUMN_REFUND,
                           CODED(cancellation_lacks_order,
                                 "a cancellation or a refund needs its order's number; fill it in"),
                           why);
    if (key.len > 0 && !check_scopes(e, rows, why))
        return false;
    if (key.len > 0)
        e->out.record = hash64_seed(key, hash_message(e, rows) + e->behaviour->id +
                                             csv_scope_hash(e, e->behaviour, rows)) |
                        1;
    if (!envelope_is_gone(rows) && !(csv_refunds_read(e, rows, why) && read_lines(e, rows, why)))
        return false;
    if (e->out.is_exchange && !e->is_void)
        return check_exchange(e, rows, why);
    return key.len == 0 || e->is_void ||
           (e->out.is_refund ? check_refund(e, rows, why) : check_figures(e, rows, why));
}
