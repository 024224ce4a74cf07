/* Only a removal pass takes rows out of oneid. The other passes mark those rows in the list, so the
 * brake judges their whole number, and the waiting outlives the process. */
#include "brake.h"
#include "tracker.h"

#include <base/arena_must.h>
#include <base/order.h>

#include <inttypes.h>

enum { COUNT_EVERY_MS = 1000 };

static struct brake brake_of(const Oneid__Feed__QueryProgress *p)
{
    return (struct brake){p->brake_day, p->brake_taken, p->brake_allowed};
}

/* @log feed_braked: Too many rows of a query have vanished, closed or lost lines or identities, so
 * they stay in oneid. Action: Repair the query or the database, or allow it with
 * `oneid-feed --confirm`.
 * @log feed_released: The brake no longer holds. So many `rows` go once `missing_for` is over. */
void count_judge(struct tracker *t)
{
    struct tracker_work *w = &t->work;
    Oneid__Feed__QueryProgress *p = w->progress;
    if (!state_has_all_marks(w->state))
        return;
    uint64_t waiting = w->counts.missing, former = t->report->braked;
    uint64_t confirmed = sql_report_take_confirmation(t->report);
    /* After an edit of the file, another count tells of other rows. */
    if (former > 0 && confirmed > 0 && (tracker_is_judged(t) || confirmed == waiting))
        p->brake_allowed = confirmed;
    p->brake_allowed = min_u64(p->brake_allowed, excess_u64(waiting, p->brake_later));
    struct brake brake = brake_of(p);
    bool holds =
        brake_holds(&brake, &(struct brake_facts){.today = clock_day_of_ms(clock_wall_ms()),
                                                  .waiting = waiting,
                                                  .known = tracker_known(&w->counts),
                                                  .max_removed = t->file.keys.max_removed,
                                                  .is_empty = p->is_empty});
    if (holds) /* else further rows would go in the place of confirmed ones that return */
        p->brake_allowed = 0;
    t->report->braked = holds ? waiting : 0;
    t->shared->must_store |= t->report->braked != former;
    if (holds && (waiting != former || p->brake_later > 0))
        log_event(t->shared->log, LOG_LEVEL_WARN, "feed_braked", "query=%s rows=%" PRIu64,
                  t->report->name, waiting);
    if (p->brake_allowed == 0)
        p->brake_later = 0;
    t->report->leaving = holds ? 0 : waiting;
    if (!holds && former > 0) {
        t->report->leaves_ms = w->removal.due_ms = 0;
        sql_totals_expect_loss(t->shared->totals, t->place);
        log_event(t->shared->log, LOG_LEVEL_INFO, "feed_released", "query=%s rows=%" PRIu64,
                  t->report->name, waiting);
    }
    if (!holds && w->state.stage == STAGE_SURVEYED)
        tracker_move(t, MOVE_APPROVE);
}

bool count_is_due(const struct tracker *t)
{
    const struct tracker_work *w = &t->work;
    return (!w->is_counted || t->report->braked > 0 ||
            sql_report_listed(t->report, 0, &(uint64_t){0})) &&
           !tracker_batch_left(&w->quick.batch) &&
           clock_mono_ms() - w->counted_ms >= min_i64(COUNT_EVERY_MS, t->shared->feed->every_ms);
}

/* A key may be a member's number, and no erase reaches the bookmark that lists it. */
static enum error_code unlist_erased(struct tracker *t, struct error *err)
{
    struct tracker_shared *s = t->shared;
    uint64_t id;
    for (size_t i = 0, n; sql_report_listed(t->report, i, &id);) {
        struct sent_scan scan = {.query = t->work.progress->number, .limit = 1, .next.id = id};
        struct sent_brief *first;
        if (sent_rows_scan(s->client, &scan, &s->arena, &first, &n, err))
            return err->code;
        if (n > 0 && first->name.id == id && first->flags & SENT_FLAG(ERASED))
            sql_report_forget(&s->report, t->place, id);
        else
            i++;
    }
    t->work.unlisted_erased = t->work.counts.erased;
    return ERR_OK;
}

enum error_code count_step(struct tracker *t, struct error *err)
{
    struct tracker_work *w = &t->work;
    if (sent_rows_count(t->shared->client, w->progress->number, &w->counts, err) ||
        (w->counts.erased != w->unlisted_erased && unlist_erased(t, err)))
        return err->code;
    w->is_counted = true;
    w->counted_ms = clock_mono_ms();
    t->report->rows = excess_u64(w->counts.all, w->counts.gone);
    count_judge(t);
    return ERR_OK;
}

bool removal_pass_is_due(const struct tracker *t)
{
    const struct tracker_work *w = &t->work;
    if (!tracker_is_judged(t) || tracker_batch_left(&w->quick.batch))
        return false;
    if (w->removal.scan.flags)
        return true;
    return w->removal.due_ms <= clock_wall_ms() &&
           (w->counts.unfinished > 0 ||
            (w->counts.missing > 0 && state_has_all_marks(t->work.state)));
}

/* While the brake holds, a removal pass only finds the rows that are back. */
static enum error_code send_some(struct tracker *t, struct error *err)
{
    Oneid__Feed__QueryProgress *p = t->work.progress;
    struct sync_result result;
    if (!t->work.is_counted && count_step(t, err))
        return err->code;
    if (t->shared->must_store)
        return ERR_OK;
    msec_t now_ms = clock_wall_ms();
    bool may = state_has_all_marks(t->work.state) && t->report->braked == 0;
    const struct sync_options o = {.may_remove = may,
                                   .missing_before_ms = now_ms - t->shared->feed->missing_for_ms,
                                   .may_close = may};
    if (tracker_send(t, &t->work.removal.batch, &o, &result, err))
        return err->code;
    struct brake brake = brake_of(p);
    for (size_t i = 0; i < result.n_rows; i++) {
        const struct sync_row *r = &result.rows[i];
        bool waits = r->outcome == SYNC_MISSING || r->outcome == SYNC_HELD;
        brake_count(&brake, clock_day_of_ms(now_ms),
                    r->is_loss && !waits && r->outcome != SYNC_RACED);
    }
    t->shared->must_store |= brake.taken != p->brake_taken || brake.allowed != p->brake_allowed;
    p->brake_day = brake.day;
    p->brake_taken = brake.taken;
    p->brake_allowed = brake.allowed;
    return ERR_OK;
}

static enum error_code scan_some(struct tracker *t, struct error *err)
{
    struct tracker_removal *s = &t->work.removal;
    struct arena *arena = &t->shared->arena;
    struct sent_scan scan = s->scan;
    struct sent_brief *briefs;
    size_t n;
    if (sent_rows_scan(t->shared->client, &scan, arena, &briefs, &n, err))
        return err->code;
    struct sent_name *names = arena_must(arena, (n + 1) * sizeof *names);
    for (size_t i = 0; i < n; i++)
        names[i] = briefs[i].name;
    key_list_reset(&s->batch.list);
    s->batch.at = 0;
    if (tracker_add_entries(t, names, n, &s->batch, s, err))
        return err->code;
    s->scan = scan;
    return ERR_OK;
}

enum error_code removal_pass_step(struct tracker *t, struct error *err)
{
    const struct cluster_feed *feed = t->shared->feed;
    msec_t pause_ms = max_i64(feed->missing_for_ms, feed->every_ms);
    struct tracker_removal *s = &t->work.removal;
    if (!s->scan.flags) {
        s->scan = (struct sent_scan){.query = t->work.progress->number,
                                     .flags = SENT_FLAG(UNFINISHED) | SENT_FLAG(MISSING),
                                     .limit = PAGING_KEYS};
        s->due_ms = clock_wall_ms() + pause_ms;
    }
    if (tracker_batch_left(&s->batch))
        return send_some(t, err);
    if (!s->scan.is_done)
        return scan_some(t, err);
    if (count_step(t, err))
        return err->code;
    s->scan.flags = 0;
    s->n_ended++;
    sql_report_compare(&t->shared->report, t->shared->totals);
    if (t->report->braked > 0)
        s->due_ms = clock_wall_ms() + pause_ms;
    t->report->leaves_ms = s->due_ms;
    return ERR_OK;
}
