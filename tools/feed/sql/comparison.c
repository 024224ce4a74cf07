#include "read_back.h"

#include "difference.h"
#include "figure.h"

#include <base/hash.h>
#include <base/order.h>
#include <formats/value.h>
#include <oneid/history.h>

#include <stdlib.h>

enum {
    SAMPLE = 500,          /* rows, at most about */
    CHANGED_MAX = 20000,   /* rows that are read back because they have changed */
    DIFFERENCES_MAX = 100, /* so many end the reading */
    WHOLE_EVERY_MS = 3600000,
    IN_FLIGHT = 64,
    STEP_MS = 2000,
    SKEW_MS = 1000 /* between a revision and the feed's clock */
};

void comparison_take_outcome(struct tracker *t, const struct sync_row *r)
{
    struct sql_totals *totals = t->shared->totals;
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

/* --- the rows that are read back --- */

/* Each pass has another sample. A load takes the first names, which are hashes. */
static bool is_sampled(const struct tracker *t, struct sent_name name)
{
    const uint64_t draw = hash_u64(name.id + t->report->reading.compared_ms);
    uint64_t listed;
    for (size_t i = 0; sql_report_listed(t->report, i, &listed); i++) {
        if (listed == name.id)
            return true;
    }
    return t->work.state.stage == STAGE_LOADS || draw % (1 + t->work.full.rows / SAMPLE) == 0;
}

/* The pass has just brought the list in line with the database, so the list can name the rows. */
static enum error_code pick_rows(struct tracker *t, struct error *err)
{
    const uint32_t unsent = SENT_FLAGS_OPEN | SENT_FLAG(GONE) | SENT_FLAG(ERASED);
    const uint64_t last_ms = t->report->read.compared_ms;
    struct comparison *c = &t->work.comparison;
    struct sent_scan scan = c->scan;
    struct sent_brief *briefs;
    size_t n, n_picked = 0;
    const bool loads = t->work.state.stage == STAGE_LOADS && !c->is_whole;
    scan.limit = loads ? (uint32_t)(SAMPLE - c->n_scanned) : 0;
    if (!scan.next.id)
        t->report->reading.compared_ms = (uint64_t)clock_wall_ms();
    if (sent_rows_scan(t->shared->client, &scan, &t->shared->arena, &briefs, &n, err))
        return err->code;
    struct sent_name *names = difference_alloc(&t->shared->arena, n, sizeof *names);
    for (const struct sent_brief *b = briefs; b < briefs + n; b++) {
        const bool has_changed = last_ms > 0 && b->revision / 1000 + SKEW_MS >= last_ms;
        if (!(b->flags & (unsent | SYNC_FLAG_CONTESTED)) &&
            (c->is_whole || is_sampled(t, b->name) ||
             (has_changed && c->n_changed++ < CHANGED_MAX)))
            names[n_picked++] = b->name;
    }
    key_list_reset(&c->picked.list);
    c->picked.at = 0;
    if (tracker_add_entries(t, names, t->file.map.into ? 0 : n_picked, &c->picked, NULL, err))
        return err->code;
    c->scan = scan;
    c->n_scanned += n;
    c->scan.is_done |= t->file.map.into || (loads && c->n_scanned >= SAMPLE);
    return ERR_OK;
}

static enum error_code judge_row(struct tracker *t, struct tracker_batch *b,
                                 const struct query_row *row, const struct oneid_result *answer,
                                 bool was_listed, struct error *err)
{
    struct comparison *c = &t->work.comparison;
    Oneid__V1__FeedReadBack *counts = &t->report->reading, before = *counts;
    struct error difference = {0};
    const bool fails =
        read_back_judge(t, row, answer, &difference, err) ||
        (row->figure && t->file.map.event->is_searched && t->file.map.event->n_scopes == 0 &&
         (was_listed || is_sampled(t, row->name)) && check_order(t, row, err));
    const bool repairs = !fails && difference.code && c->repairs && b != &c->resent;
    if (fails || repairs) /* the row is judged again */
        *counts = before;
    else if (difference.code)
        sql_report_differ(t->report, row->key, difference.msg);
    if (repairs)
        key_list_add(&c->resent.list, row->key);
    return fails ? err->code : ERR_OK;
}

/* Each row is read and sent again first, so a change during the pass is no difference. After an
 * error or a long time, the other rows return to the batch. */
static enum error_code read_rows_back(struct tracker *t, struct tracker_batch *b, struct error *err)
{
    const struct sync_options options = {.resends = b == &t->work.comparison.resent};
    struct oneid_call *calls[IN_FLIGHT];
    struct sync_result sent;
    uint64_t listed[2 * SQL_REPORT_LISTED + 1]; /* sending takes a row off the list */
    size_t n_listed = 0;
    while (sql_report_listed(t->report, n_listed, &listed[n_listed]))
        n_listed++;
    qsort(listed, n_listed, sizeof *listed, order_u64);
    enum error_code rc = tracker_send(t, b, &options, &sent, err);
    const msec_t until_ms = clock_mono_ms() + STEP_MS;
    for (size_t i = 0, asked = 0, n_judged = 0; i < sent.n_rows; i++) {
        for (; asked < min_u64(sent.n_rows, i + IN_FLIGHT); asked++) {
            const struct sync_row *r = &sent.rows[asked];
            calls[asked % IN_FLIGHT] =
                r->row && (r->outcome == SYNC_SAME || r->outcome == SYNC_SENT)
                    ? read_back_ask(t, r->row)
                    : NULL;
        }
        if (!calls[i % IN_FLIGHT])
            continue;
        struct oneid_result *answer = oneid_wait(calls[i % IN_FLIGHT]);
        const bool was_listed =
            bsearch(&sent.rows[i].name.id, listed, n_listed, sizeof *listed, order_u64);
        const bool is_late = n_judged++ > 0 && clock_mono_ms() > until_ms;
        if (rc != ERR_OK || is_late ||
            (rc = judge_row(t, b, sent.rows[i].row, answer, was_listed, err)))
            key_list_add(&b->list, sent.rows[i].key);
        oneid_result_free(answer);
    }
    return rc;
}

/* --- a full pass --- */

/* A merge or an erase that is under way looks like a difference, so a new one must repeat. */
bool comparison_lacks_pass(const struct tracker *t)
{
    const Oneid__V1__FeedReadBack *last = &t->report->read;
    return last->compared_ms == 0 || (last->differing > 0 && !last->has_repeated) ||
           sql_totals_lacks(t->shared->totals, t->place);
}

/* A first load reads only a sample back, so that it ends soon. After more differences than the
 * report lists, only a reading of all rows can tell that they are gone. */
void comparison_begin(struct tracker *t)
{
    const Oneid__V1__FeedReadBack *last = &t->report->read;
    struct comparison *c = &t->work.comparison;
    bool has_members = t->file.closes_deleted;
    for (size_t i = 0; i < t->file.map.n_columns; i++)
        has_members |= t->file.map.columns[i].is_total;
    const bool is_due = t->work.state.wish != WISH_NONE || c->whole_ms == 0 ||
                        (last->differing > 0 && !last->has_repeated) ||
                        clock_mono_ms() - c->whole_ms >= WHOLE_EVERY_MS;
    const bool is_whole = last->differing > SQL_REPORT_LISTED ||
                          (has_members && is_due && t->work.state.stage != STAGE_LOADS);
    const struct comparison next = {.whole_ms = is_whole ? clock_mono_ms() : c->whole_ms,
                                    .is_whole = is_whole,
                                    .repairs = c->must_repair && !t->file.map.event,
                                    .scan = {.query = t->work.progress->number}};
    comparison_close(c);
    *c = next;
    sql_report_begin_pass(&t->shared->report, t->shared->totals, t->place);
}

bool comparison_has_steps(const struct tracker *t)
{
    const struct comparison *c = &t->work.comparison;
    return t->report->reading.differing < DIFFERENCES_MAX &&
           (!c->scan.is_done || tracker_batch_left(&c->picked) || tracker_batch_left(&c->resent));
}

enum error_code comparison_step(struct tracker *t, struct error *err)
{
    struct comparison *c = &t->work.comparison;
    if (tracker_batch_left(&c->resent))
        return read_rows_back(t, &c->resent, err);
    return tracker_batch_left(&c->picked) ? read_rows_back(t, &c->picked, err) : pick_rows(t, err);
}

void comparison_end(struct tracker *t)
{
    t->report->reading.rows = t->work.full.rows;
    t->report->reading.has_months = sql_totals_has_orders(t->shared->totals, t->place);
    t->work.unlisted_erased = 0; /* a listed row may be erased already */
    sql_report_end_pass(&t->shared->report, t->shared->totals, t->place);
}

void comparison_close(struct comparison *c)
{
    key_list_free(&c->picked.list);
    key_list_free(&c->resent.list);
}
