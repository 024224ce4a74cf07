/* Reads an order's state from its rows' statuses and types (docs/reference/csv-orders.md). */
#include "csv_cell.h"
#include "csv_internal.h"

#include <base/coded.h>
#include <base/hash.h>
#include <formats/csv_look.h>

/* --- returns --- */

static bool is_listed_as(const struct csv_events *e, const struct csv_row *row,
                         enum column_reading reading)
{
    for (size_t i = 0; i < e->n_places; i++) {
        const struct column_value *v = csv_listed(e, row, i);
        if (v && v->reading == reading)
            return true;
    }
    return false;
}

bool csv_is_left_out(const struct csv_events *e, const struct csv_row *row)
{
    return e->leaves_out && is_listed_as(e, row, READING_LEAVE_OUT);
}

bool csv_has_type(const struct csv_events *e, const struct csv_row *row)
{
    for (size_t i = e->first_of[COLUMN_VOID]; i < e->n_places; i++) {
        const struct column *c = e->places[i].column;
        if (c && column_reads(c, READING_REFUND) && csv_value(e, row, i).len > 0)
            return true;
    }
    return false;
}

static struct bytes unless_no(struct bytes text)
{
    return csv_cell_is_among(text, CSV_NO) ? bytes_of(NULL, 0) : text;
}

struct bytes csv_sale_of(const struct csv_events *e, const struct csv_row *rows)
{
    return unless_no(csv_role_value(e, rows, COLUMN_REFUND_OF));
}

static struct bytes own_key(const struct csv_events *e, const struct csv_row *rows)
{
    return csv_first_value(e, rows, csv_key_place(e, csv_event_of(e, rows)));
}

bool csv_is_exchange(const struct csv_events *e, const struct csv_row *rows)
{
    if (!e->has_exchanges)
        return false;
    for (size_t i = e->first_of[COLUMN_VOID]; i < e->n_places; i++) {
        const struct column_value *v = csv_listed(e, rows, i);
        if (v && v->is_exchange)
            return true;
    }
    return unless_no(csv_role_value(e, rows, COLUMN_EXCHANGE)).len > 0;
}

bool csv_refund_is_unnamed(struct bytes refund)
{
    return csv_cell_is_among(refund, CSV_YES_WORDS);
}

/* A 1 is an id, unless the role is `is_refund` or `is_exchange`. */
static struct bytes id_in(const struct csv_events *e, const struct csv_row *rows,
                          enum column_role role)
{
    struct bytes id = unless_no(csv_role_value(e, rows, role));
    return id.len > 0 && e->places[e->first_of[role]].column->is_flag ? bytes_of_str("yes") : id;
}

/* The cell of `exchange` or of `refund`. An id comes before a plain yes. */
static struct bytes named_refund(const struct csv_events *e, const struct csv_row *rows)
{
    struct bytes id = id_in(e, rows, COLUMN_REFUND);
    if (!e->has_exchanges)
        return id;
    struct bytes own = id_in(e, rows, COLUMN_EXCHANGE);
    return own.len == 0 || (id.len > 0 && csv_refund_is_unnamed(own)) ? id : own;
}

/* Some tills repeat a sale's own number as its original. */
bool csv_is_return(const struct csv_events *e, const struct csv_row *rows)
{
    if (e->has_types)
        return is_listed_as(e, rows, READING_REFUND);
    struct bytes sale = csv_sale_of(e, rows);
    return sale.len > 0 && !bytes_equal(sale, own_key(e, rows));
}

struct bytes csv_refund_of(const struct csv_events *e, const struct csv_row *rows)
{
    struct bytes id = named_refund(e, rows);
    if (id.len > 0 || !csv_is_return(e, rows))
        return id;
    id = own_key(e, rows);
    return id.len > 0 && !bytes_equal(id, csv_sale_of(e, rows)) ? id : bytes_of_str("yes");
}

struct bytes csv_key_of(const struct csv_events *e, const struct schema_event *event,
                        const struct csv_row *rows)
{
    size_t i = csv_key_place(e, event);
    struct bytes sale = csv_sale_of(e, rows);
    if (i == e->n_places)
        return bytes_of(NULL, 0);
    return sale.len > 0 && csv_refund_of(e, rows).len > 0 ? sale : csv_value(e, rows, i);
}

/* A return's number is its own. Only beside a refund's id is it that of the order. */
static bool lacks_sale(const struct csv_events *e, const struct csv_row *rows)
{
    return csv_is_return(e, rows) && csv_sale_of(e, rows).len == 0 &&
           (e->first_of[COLUMN_REFUND_OF] < e->n_places || named_refund(e, rows).len == 0);
}

/* --- statuses --- */

static enum csv_subject subject_of(const struct csv_events *e, const struct csv_row *rows)
{
    if (csv_is_exchange(e, rows))
        return CSV_OF_EXCHANGE;
    if (unless_no(csv_role_value(e, rows, COLUMN_REFUND)).len > 0)
        return CSV_OF_REFUND;
    return csv_is_return(e, rows) ? CSV_OF_RETURN : CSV_OF_ORDER;
}

/* In a column `deleted`, 1 is a yes. In a column `status`, it is one of the shop's codes. A query
 * selects a condition, under any name. */
static bool is_code(const struct csv_events *e, size_t i, struct bytes text)
{
    if (e->map->is_of_query || e->places[i].column->target[0] ||
        !csv_cell_is_among(text, "0|0.0|1|1.0|"))
        return false;
    uint32_t hints = csv_look_name(e->places[i].name);
    return (hints & CSV_NAME_STATUS) &&
           !(hints & (CSV_NAME_CANCEL | CSV_NAME_FLAG | CSV_NAME_REFUND));
}

static struct csv_reading read_status(struct csv_events *e, enum csv_subject subject,
                                      const struct csv_row *row, size_t i)
{
    const struct column *c = e->places[i].column;
    const struct column_value *v = csv_listed(e, row, i);
    struct bytes text = csv_value(e, row, i);
    if (v && v->reading != READING_KNOWN)
        return (struct csv_reading){v->reading, CSV_LISTED, subject != CSV_OF_ORDER};
    if (!v && c->n_values > 0 && text.len > 0) {
        bool is_named = csv_status_is_named(c->target, text);
        return (struct csv_reading){is_named ? READING_VOID : READING_STANDS,
                                    is_named ? CSV_LISTED : CSV_UNKNOWN, subject != CSV_OF_ORDER};
    }
    uint64_t hash = hash64_seed(text, CSV_SUBJECTS * i + subject);
    struct known_status *known = &e->statuses[hash % (sizeof e->statuses / sizeof *known)];
    if (known->hash == hash)
        return known->said;
    *known = (struct known_status){hash, csv_status_read(c->target, text, subject)};
    if (is_code(e, i, text))
        known->said = (struct csv_reading){READING_STANDS, CSV_UNKNOWN, subject != CSV_OF_ORDER};
    return known->said;
}

/* An order's own cell may stand only in its first row. */
static bool has_value_left_out(const struct csv_events *e, const struct csv_row *first,
                               const struct csv_row *row)
{
    for (size_t i = 0; e->leaves_out && i < e->n_places; i++) {
        enum column_role role = csv_role_at(e, i);
        if (role == COLUMN_VOID || role == COLUMN_SKIP)
            continue;
        bool is_own = role == COLUMN_LINE || csv_value(e, row, i).len > 0;
        const struct column_value *v = csv_listed(e, is_own ? row : first, i);
        if (v && v->reading == READING_LEAVE_OUT)
            return true;
    }
    return false;
}

/* A row without any status has that of the order's first row. */
static enum column_reading status_of(struct csv_events *e, enum csv_subject subject,
                                     const struct csv_row *first, const struct csv_row *row)
{
    enum column_reading state = READING_STANDS;
    bool has_status = false;
    for (size_t i = e->first_of[COLUMN_VOID]; i < e->n_places; i++) {
        if (csv_role_at(e, i) != COLUMN_VOID)
            continue;
        /* A list under `values` is mostly of types, which tills write once. */
        bool is_own = csv_value(e, row, i).len > 0;
        bool inherits = !is_own && e->places[i].column->n_values > 0;
        enum column_reading said = read_status(e, subject, inherits ? first : row, i).reading;
        state = said > state && said != READING_REFUND ? said : state;
        has_status |= is_own;
    }
    return has_status || row == first ? state : status_of(e, subject, first, first);
}

/* A shop closes what it has refunded. A refund can keep its own time, and a void cannot. */
static enum column_reading state_of(struct csv_events *e, enum csv_subject subject,
                                    const struct csv_row *first, const struct csv_row *row)
{
    if (has_value_left_out(e, first, row))
        return READING_LEAVE_OUT;
    const enum column_reading state = status_of(e, subject, first, row);
    return state == READING_VOID && subject == CSV_OF_ORDER && csv_is_paid_back(e, first, row)
               ? READING_STANDS
               : state;
}

/* Does a known status cancel the sale, so that the one in place `i` need not be understood? A value
 * outside a list still must: it may be a type. */
static bool is_cancelled_anyway(struct csv_events *e, enum csv_subject subject,
                                const struct csv_row *row, size_t i)
{
    if (subject != CSV_OF_ORDER || (e->places[i].column->n_values > 0 && !csv_listed(e, row, i)))
        return false;
    for (size_t k = e->first_of[COLUMN_VOID]; k < e->n_places; k++) {
        if (csv_role_at(e, k) != COLUMN_VOID)
            continue;
        struct csv_reading said = read_status(e, subject, row, k);
        if (said.reading == READING_VOID && said.certainty < CSV_UNKNOWN)
            return true;
    }
    return false;
}

/* The status of a row that its type leaves out need not be understood. */
struct csv_reading csv_events_status(struct csv_events *e, const struct csv_row *rows,
                                     const struct csv_row *row, size_t i)
{
    struct csv_reading said = read_status(e, subject_of(e, rows), row, i);
    if (said.certainty >= CSV_UNKNOWN && csv_is_left_out(e, row))
        return (struct csv_reading){READING_LEAVE_OUT, CSV_KNOWN, said.is_of_refund};
    if (said.certainty >= CSV_UNKNOWN && is_cancelled_anyway(e, subject_of(e, rows), row, i))
        return (struct csv_reading){READING_VOID, CSV_KNOWN, false};
    return said;
}

bool csv_is_dropped(struct csv_events *e, const struct csv_row *rows, const struct csv_row *row)
{
    enum csv_subject subject = subject_of(e, rows);
    enum column_reading state = state_of(e, subject, rows, row);
    if (state == READING_VOID && e->derives_refund && csv_says_refunded(e, row) &&
        csv_outcome_of(e, rows) == CSV_COUNTED)
        return false; /* without the line, the order would only look corrected */
    return state >= READING_VOID || (state == READING_UNPAID && subject != CSV_OF_ORDER);
}

bool csv_is_lost_return(struct csv_events *e, const struct csv_row *rows)
{
    return lacks_sale(e, rows) && state_of(e, subject_of(e, rows), rows, rows) == READING_STANDS;
}

/* Sent as void, an unpaid order would stay cancelled when a later file says that it is paid. */
enum csv_outcome csv_outcome_of(struct csv_events *e, const struct csv_row *rows)
{
    static const enum csv_outcome OUTCOMES[2][READING_REFUND] = {
        {CSV_COUNTED, CSV_UNPAID, CSV_CANCELLED, CSV_LEFT_OUT},
        {CSV_REFUND, CSV_REFUND_NOT_MADE, CSV_REFUND_WITHDRAWN, CSV_LEFT_OUT}};
    enum csv_subject subject = subject_of(e, rows);
    enum column_reading best = READING_LEAVE_OUT;
    if (lacks_sale(e, rows))
        return CSV_LEFT_OUT;
    for (const struct csv_row *row = rows; row && best != READING_STANDS; row = row->next) {
        enum column_reading state = state_of(e, subject, rows, row);
        best = state < best ? state : best;
    }
    if (best != READING_LEAVE_OUT && e->has_keys && !csv_event_of(e, rows))
        return CSV_COUNTED; /* a row without an event has no order */
    if (e->map->leaves_out_negative && best == READING_STANDS && subject == CSV_OF_ORDER &&
        csv_is_negative(e, rows))
        return CSV_LEFT_OUT;
    if (best == READING_STANDS && envelope_is_gone(rows))
        best = READING_VOID;
    return OUTCOMES[subject != CSV_OF_ORDER][best];
}

static const char *problem_of(struct csv_events *e, enum csv_subject subject,
                              const struct csv_row *row, size_t i)
{
    const struct column *c = e->places[i].column;
    if (c->target[0] && !csv_listed(e, row, i) &&
        csv_status_is_unclear(c->target, csv_value(e, row, i)))
        return CODED(
            status_part_of_word,
            "the status is only a part of a word after 'void'; put ';' between the words, and "
            "after the last one");
    if (read_status(e, subject, row, i).certainty < CSV_UNKNOWN || csv_is_left_out(e, row) ||
        is_cancelled_anyway(e, subject, row, i))
        return NULL;
    return c->n_values > 0
               ? CODED(value_unlisted,
                       "the value is not in the column's list under 'values'; add it there")
               : CODED(status_unclear,
                       "the status is not understood; give its reading under 'values'");
}

static bool check_flag(const struct csv_events *e, const struct csv_row *rows,
                       enum column_role role, struct complaint *why)
{
    size_t i = e->first_of[role];
    struct bytes text = unless_no(csv_role_value(e, rows, role));
    return text.len == 0 || !e->places[i].column->is_flag || csv_cell_is_among(text, CSV_YES) ||
           csv_refuse_cell(
               e, i,
               CODED(flag_unclear, "expected yes or no; if it holds ids, map it without 'is_'"),
               why);
}

bool csv_check_statuses(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    if ((e->has_keys && !e->behaviour) || envelope_is_gone(rows))
        return true;
    if (!check_flag(e, rows, COLUMN_REFUND, why) || !check_flag(e, rows, COLUMN_EXCHANGE, why))
        return false;
    enum csv_subject subject = subject_of(e, rows);
    for (size_t i = e->first_of[COLUMN_VOID]; i < e->n_places; i++) {
        for (const struct csv_row *row = rows; row && csv_role_at(e, i) == COLUMN_VOID;
             row = row->next) {
            const char *problem = problem_of(e, subject, row, i);
            if (problem)
                return csv_refuse_cell(e, i, problem, why);
        }
    }
    return true;
}
