#include "points.h"

#include <base/iso_time.h>

/* An amount of 0 counts: a list of balances has a day in every row. */
static bool adds_expiring_points(const struct preparing *r)
{
    for (size_t i = 0; i < r->event->n_counters && r->is_whole; i++) {
        const struct named_value *v = &r->event->counters[i];
        const struct schema_trait *t = schema_trait_by_name(r->schema, v->name);
        int64_t amount;
        if (t && t->expires.months && value_whole(r, v, &amount) && amount >= 0)
            return true;
    }
    return false;
}

enum error_code points_read_last_day(struct preparing *r)
{
    struct bytes text = text_trim(r->event->last_day);
    if (text.len == 0)
        return ERR_OK;
    if (!adds_expiring_points(r))
        return (r->event->n_counters > 0 && r->is_whole ? prepare_leave_out : prepare_pass_over)(
            r,
            error_set(r->err, ERR_INVALID,
                      "last_day: it needs points in 'counters', of a counter that has 'expires'"));
    if (!iso_time_parse_day(text, &r->last_day) || r->last_day <= 0)
        return error_set(r->err, ERR_INVALID,
                         "last_day: expected a date after 1970-01-01, such as 2027-01-19");
    return ERR_OK;
}

enum error_code points_check_marks(const struct preparing *r)
{
    _Static_assert((int)EVENT_KEEPS_SPEND == VERSION_KEEPS_SPEND &&
                       (int)EVENT_KEEPS_LINES == VERSION_KEEPS_LINES &&
                       (int)EVENT_KEEPS_OTHER_SPENDS == VERSION_KEEPS_OTHER_SPENDS,
                   "a version has its event's bits");
    if (r->event->keeps >= VERSION_KEEPS_END)
        return error_set(r->err, ERR_INVALID, "keeps: an unknown part; expected spend or lines");
    return ERR_OK;
}
