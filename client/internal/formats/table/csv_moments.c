/* The times at which an order's money came and went back. They decide on which side of an opening
 * balance its points lie. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <base/clock.h>
#include <base/iso_time.h>

#include <stdlib.h>

/* Of a text from csv_cell_time, which has either ISO 8601 or milliseconds. */
static msec_t ms_of(struct oneid_str time)
{
    msec_t ms;
    return iso_time_parse(bytes_of(time.data, time.len), &ms) ? ms : strtoll(time.data, NULL, 10);
}

/* The latest time of the rows; may be empty. False: refused. */
static bool read_latest(struct csv_events *e, const struct csv_row *rows, enum column_role role,
                        struct oneid_str *out, struct complaint *why)
{
    const size_t i = e->first_of[role];
    *out = (struct oneid_str){0};
    for (; i < e->n_places && rows; rows = rows->next) {
        struct oneid_str own;
        const char *reason = csv_read_optional_time(e, csv_value(e, rows, i), false, &own);
        if (reason)
            return csv_refuse_cell(e, i, reason, why);
        if (own.len > 0 && (out->len == 0 || ms_of(own) > ms_of(*out)))
            *out = own;
    }
    return true;
}

/* Within its day an order keeps its time, so that files without the payment still find it. An
 * order that is paid on delivery is stored already, so its new day is a correction. */
static void move_to_payment(struct csv_events *e, struct oneid_str paid)
{
    static const struct oneid_value CORRECTS = {
        .name = "corrects", .type = ONEID_INTEGER, .integer = 1};
    struct oneid_str *time = &e->out.event.time;
    if (paid.len == 0 ||
        (time->len > 0 && clock_day_of_ms(ms_of(paid)) <= clock_day_of_ms(ms_of(*time))))
        return;
    *time = paid;
    if (!schema_any_field_by_name(e->behaviour, bytes_of_str(CORRECTS.name)))
        buf_put(&e->fields, &CORRECTS, sizeof CORRECTS);
}

bool csv_moments_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    struct oneid_str time;
    if (!e->out.record || e->is_void)
        return true;
    if (!read_latest(e, rows, e->out.is_refund ? COLUMN_REFUND_TIME : COLUMN_PAID_TIME, &time, why))
        return false;
    if (e->out.is_refund) {
        e->out.event.time = time.len > 0 ? time : e->out.event.time;
        return true;
    }
    move_to_payment(e, time);
    return !e->out.refunded.name ||
           read_latest(e, rows, COLUMN_REFUND_TIME, &e->out.refunded_at, why);
}

bool csv_is_paid_back(const struct csv_events *e, const struct csv_row *first,
                      const struct csv_row *row)
{
    const size_t of_line = e->first_of[COLUMN_LINE_REFUNDED];
    const struct bytes time = csv_role_value(e, first, COLUMN_REFUND_TIME);
    decimal_t paid, back;
    if (time.len == 0 || csv_cell_is_no_value(time))
        return false;
    const bool is_known =
        of_line < e->n_places
            ? csv_number(e, csv_value(e, row, of_line), &back) && csv_line_money(e, row, &paid)
            : csv_number(e, csv_role_value(e, first, COLUMN_REFUNDED), &back) &&
                  csv_number(e, csv_first_value(e, first, csv_place_of(e, COLUMN_FIELD, "amount")),
                             &paid);
    return is_known && paid > 0 && llabs(back) >= paid;
}
