#include "tracker.h"

#include "difference.h"

#include <formats/value.h>
#include <oneid/history.h>

enum { DENSE_SAMPLES = 64 }; /* rows; the sample of orders then thins out */

/* --- rows --- */

void comparison_begin(struct tracker *t)
{
    struct comparison *c = &t->work.comparison;
    c->reading = (struct query_balances){0};
    c->has_kept = false;
    key_list_reset(&c->samples.list);
    c->samples.at = 0;
    sql_report_begin_pass(&t->shared->report, t->shared->totals, t->place);
}

void comparison_take_row(struct tracker *t, const struct query_row *row)
{
    struct comparison *c = &t->work.comparison;
    query_row_add_balances(&t->file, row, &c->reading);
    if (row->figure && row->figure->kind == ONEID__V1__FEED_FIGURE__KIND__ORDER &&
        t->file.map.event->is_searched && t->file.map.event->n_scopes == 0 &&
        row->name.check % (1 + t->work.full.rows / DENSE_SAMPLES) == 0)
        key_list_add(&c->samples.list, row->key);
}

void comparison_take_outcome(struct tracker *t, const struct sync_row *r)
{
    struct sql_totals *totals = t->shared->totals;
    t->work.comparison.has_kept |= r->outcome == SYNC_KEPT;
    if (r->outcome == SYNC_MISSING || r->outcome == SYNC_HELD)
        sql_totals_put(totals, t->place, r->name.id, r->sent, SQL_STANDING_WAITS);
    else if (r->outcome == SYNC_KEPT)
        sql_totals_put(totals, t->place, r->name.id, r->sent, SQL_STANDING_KEPT);
    else if (!r->row)
        sql_totals_put(totals, t->place, r->name.id, NULL, SQL_STANDING_GONE);
    else
        sql_totals_put(totals, t->place, r->name.id, r->row->figure,
                       r->outcome == SYNC_ERASED ? SQL_STANDING_ERASED : SQL_STANDING_READ);
}

/* --- orders that two people have --- */

/* Two buyers may have one number, so the day and the amount must agree too. */
static bool has_order(const struct tracker *t, uint64_t person, struct oneid_str number,
                      const Oneid__V1__FeedFigure *f)
{
    const struct oneid_history_query query = {
        .size = sizeof query, .events = &t->file.map.event->name, .n_events = 1, .limit = 1000};
    struct oneid_result *r = oneid_wait(oneid_history(t->shared->client, NULL, person, &query, 0));
    const struct oneid_history_page *page = oneid_result_history(r);
    bool has_it = false;
    for (size_t i = 0; page && i < page->n_items && !has_it; i++) {
        const struct oneid_history_item *o = page->items[i];
        const struct oneid_value *v = oneid_find_value(o->fields, o->n_fields, "amount");
        decimal_t amount = 0;
        has_it = o->state == ONEID_HISTORY_STANDS && is_same_str(o->key, number) &&
                 clock_day_of_ms(o->ts_ms) == f->day &&
                 (!v || (decimal_of_double(v->real, &amount) && amount == f->amount));
    }
    oneid_result_free(r);
    return has_it;
}

static enum error_code check_order(struct tracker *t, const struct query_row *row,
                                   struct error *err)
{
    const char *field = schema_any_field_by_id(t->file.map.event, t->file.map.event->key)->name;
    const struct csv_event *e = query_row_read(&t->file, row, &(struct complaint){0});
    const struct oneid_value *key =
        e ? oneid_find_value(e->event.fields, e->event.n_fields, field) : NULL;
    if (!key || !row->figure)
        return ERR_OK;
    const char *number = difference_text(&t->shared->arena, key->text);
    struct oneid_result *r = oneid_wait(oneid_search(t->shared->client, &number, 1, 0));
    const struct oneid_matches *found = oneid_result_matches(r);
    size_t n_people = 0;
    for (size_t i = 0; found && found->n_matches > 1 && i < found->n_matches; i++)
        n_people += has_order(t, found->matches[i]->one_id, key->text, row->figure);
    if (n_people > 1)
        tracker_refuse(t, row->key,
                       CODED(sql_order_doubled,
                             "this sampled order counts twice, because another person has its "
                             "number, day and amount; undo the earlier import, or link the two"));
    const bool fails = oneid_is_retryable(oneid_result_code(r)) && cluster_facts_check(r, err);
    oneid_result_free(r);
    return fails ? err->code : ERR_OK;
}

bool comparison_has_steps(const struct tracker *t)
{
    return tracker_batch_left(&t->work.comparison.samples) > 0;
}

/* It follows the merge, so a row with a new buyer has left its former one. */
enum error_code comparison_step(struct tracker *t, struct error *err)
{
    struct sync_result result;
    enum error_code rc =
        tracker_send(t, &t->work.comparison.samples, &(struct sync_options){0}, &result, err);
    for (size_t i = 0; rc == ERR_OK && i < result.n_rows; i++) {
        if (result.rows[i].row && result.rows[i].outcome == SYNC_SAME)
            rc = check_order(t, result.rows[i].row, err);
    }
    return rc;
}

/* --- balances --- */

/* Over all queries of the feed. False: one with this counter has no sum. */
static bool add_balances(const struct tracker *t, uint32_t counter, double *sum)
{
    const struct tracker *first = t - t->place;
    for (const struct tracker *e = first; e < first + t->shared->feed->n_queries; e++) {
        const struct column_map *m = &e->file.map;
        for (size_t i = 0; e->file.schema && !e->work.comparison.has_balances && i < m->n_columns;
             i++) {
            if (m->columns[i].is_total && m->columns[i].trait->id == counter)
                return false;
        }
        for (size_t i = 0; i < e->work.comparison.balances.n; i++)
            *sum += e->work.comparison.balances.counters[i] == counter
                        ? e->work.comparison.balances.sums[i]
                        : 0;
    }
    return true;
}

/* A `total` books only differences, so it never corrects what others have added to its counter.
 * Balances may change during the pass, so there is a margin, and a new excess must repeat. */
static void compare_balances(struct tracker *t)
{
    const struct column_map *m = &t->file.map;
    const bool had_excess = t->work.comparison.has_excess;
    t->work.comparison.has_excess = false;
    t->work.comparison.balances = t->work.comparison.reading;
    t->work.comparison.has_balances = !t->work.comparison.has_kept && t->work.counts.missing == 0;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        char measure[NAME_MAX_LEN + sizeof "sum()"];
        double database = 0, oneid;
        if (!c->is_total || !add_balances(t, c->trait->id, &database))
            continue;
        (void)snprintf(measure, sizeof measure, "sum(%s)", c->target);
        if (!cluster_facts_measure(t->shared->client, NULL, measure, &oneid) ||
            oneid <= 1.01 * database)
            continue;
        t->work.comparison.has_excess = true;
        if (!had_excess)
            tracker_want_pass(t);
        else
            (void)error_set(sql_report_uncompared(t->report), ERR_INVALID,
                            CODED(totals_balances_exceeded,
                                  "oneid has more '%s' than the database, so balances may count "
                                  "twice; undo the import or --remove the query that has added to "
                                  "it too, or give `total` a new counter"),
                            c->target);
    }
}

void comparison_end(struct tracker *t)
{
    sql_report_end_pass(&t->shared->report, t->shared->totals, t->place);
    compare_balances(t);
}

void comparison_close(struct comparison *c)
{
    key_list_free(&c->samples.list);
}
