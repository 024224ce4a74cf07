#include <cluster/schema.h>

#include <base/clock.h>

int32_t schema_last_day(const struct schema_expiry *e, int32_t earned)
{
    int year, month, mday;
    if (e->at == EXPIRY_IN_DAYS)
        return earned + (int32_t)e->months - 1;
    int32_t first = clock_month_start(earned, (int)e->months);
    int32_t next_month = clock_month_start(first, 1);
    if (e->at == EXPIRY_MONTH_END)
        return next_month - 1;
    if (e->at == EXPIRY_YEAR_END) {
        clock_date_of_day(first, &year, &month, &mday);
        return clock_day_of_date(year, 12, 31);
    }
    clock_date_of_day(earned, &year, &month, &mday);
    return (first + mday < next_month ? first + mday : next_month) - 1;
}
