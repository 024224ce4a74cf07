/* The signs of returned lines: they count in an exchange, and not in a refund. */
#include "preparing.h"

/* -1: the line has a negative number, and leaves. 1: it arrives. 0: no number says. */
static int direction_of(struct record_values line)
{
    int direction = 0;
    for (size_t i = 0; i < line.n; i++) {
        if (line.items[i].number < 0)
            return -1;
        direction |= line.items[i].number > 0;
    }
    return direction;
}

bool prepare_has_leaving_line(const struct preparing *r)
{
    decimal_t number;
    for (size_t i = 0; i < r->event->n_lines; i++) {
        const struct line_message *line = &r->event->lines[i];
        for (size_t k = 0; k < line->n_fields; k++) {
            if (value_number(r, &line->fields[k], &number) && number < 0)
                return true;
        }
    }
    return false;
}

static enum error_code check_lines(struct preparing *r, const struct event_values *v)
{
    const struct schema_field *amount = schema_field_by_name(
        schema_event_by_id(r->schema, r->declared->lines), bytes_of_str("amount"));
    bool leaves = false;
    for (size_t i = 0; i < v->n_lines; i++) {
        int direction = direction_of(v->lines[i]);
        leaves |= direction < 0;
        if (direction == 0)
            return error_set(r->err, ERR_INVALID,
                             CODED(exchange_line_needs_number,
                                   "lines: line %zu of the exchange needs a number, such as 'qty': "
                                   "negative if it leaves, positive if it arrives"),
                             i + 1);
        if (direction > 0 && amount && !r->is_priced &&
            !record_values_find(v->lines[i], amount->id))
            return error_set(r->err, ERR_INVALID,
                             CODED(exchange_line_free,
                                   "lines: line %zu of the exchange arrives without 'amount', so "
                                   "it would be free; send it, or the exchange's own 'amount'"),
                             i + 1);
    }
    return leaves ? ERR_OK
                  : error_set(r->err, ERR_INVALID,
                              CODED(exchange_nothing_leaves,
                                    "lines: no line of the exchange leaves; give the returned ones "
                                    "a negative number, or declare 'exchange' if it is a field"));
}

enum error_code prepare_check_exchange(struct preparing *r, const struct event_values *v)
{
    if (v->n_lines == 0)
        return error_set(r->err, ERR_INVALID,
                         CODED(exchange_without_lines,
                               "event: an exchange needs 'lines'; without them, send a "
                               "refund or the record's new state"));
    for (size_t i = 0; i < r->version->n_counters; i++) {
        if (r->version->counters[i].amount != 0)
            return error_set(
                r->err, ERR_INVALID,
                "event: an exchange takes no 'counters' or 'spend', because the points follow its "
                "lines; leave them out, or send the record's new state");
    }
    r->version->n_counters = 0;
    return check_lines(r, v);
}

void prepare_note_mixed_signs(struct preparing *r, const struct event_values *v)
{
    bool leaves = false, arrives = false;
    for (size_t i = 0; i < v->n_lines; i++) {
        int direction = direction_of(v->lines[i]);
        leaves |= direction < 0;
        arrives |= direction > 0;
    }
    if (leaves && arrives)
        prepare_note(r, "lines: a refund has lines of both signs, and all count as returned; if "
                        "some arrive, send 'exchange' in place of 'refund'");
}
