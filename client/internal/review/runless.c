/* With `once: order`, counts the recent orders that got no run of their own. A run is numbered by
 * the minute of the person's latest order, so an order that arrives after a newer one, or in the
 * same minute, leaves no record. The count is therefore a person's orders less her runs. */
#include "stage.h"

#include <base/clock.h>
#include <base/coded.h>
#include <base/iso_time.h>

#include <inttypes.h>

enum { LOOK_BACK_DAYS = 30 };

bool runless_has_more(const struct review *r)
{
    return r->definition.once == AUTOMATION_ORDER && !r->has_counted_runless;
}

/* A person's days begin after her last mark `before`, which covers the orders until then on
 * purpose. A latest order that is newer than all her runs may still get one, and is left out. */
static const char *orders_less_runs(struct review *r)
{
    const struct automation *a = &r->definition;
    const char *own = review_text(r, "where automation = \"%s\"", a->name);
    const char *days =
        review_text(r, "greatest(%dd ago, %s, last(%s %s and step = \"before\") + 1d)..today",
                    LOOK_BACK_DAYS - 1, iso_time_date((int32_t)(r->created_ms / MSEC_PER_DAY)).text,
                    a->event, own);
    return review_text(r,
                       "count(order, %s) - count(%s %s and step = \"%s\", %s) - "
                       "(minute_of(last(order)) > max(%s.run %s))",
                       days, a->event, own, automation_first_step(a), days, a->event, own);
}

static const char *their_people(struct review *r)
{
    const struct automation *a = &r->definition;
    return review_text(r, "count(%s where automation = \"%s\", %dd) > 0 and %s > 0", a->event,
                       a->name, LOOK_BACK_DAYS, orders_less_runs(r));
}

struct oneid_call *runless_ask(struct review *r, struct oneid_client *client)
{
    r->has_counted_runless = true;
    return review_report(client, their_people(r), NULL,
                         review_text(r, "sum(%s)", orders_less_runs(r)));
}

void runless_take(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    const uint64_t orders = t->n_rows ? review_count(t->rows[0]->values) : 0;
    if (orders > 0)
        review_note(r, review_text(r,
                                   CODED(orders_without_run,
                                         "orders without a run of their own in the last %d days: "
                                         "%" PRIu64 "; they came after a newer order, in its "
                                         "minute or during a run, or did not meet 'when'. This "
                                         "selects their people: %s"),
                                   LOOK_BACK_DAYS, orders, their_people(r)));
}

/* The key may not see orders, or the schema may not count them. */
bool runless_excuse(struct review *r, const struct oneid_result *result)
{
    const enum oneid_code code = oneid_result_code(result);
    (void)r;
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED;
}
