/* A full pass reads all rows and sorts their hashes. It merges these with the list of sent rows,
 * and sends the keys that differ. A difference is only a suspicion, because each key is read again.
 * So quick passes may run meanwhile. */
#include "tracker.h"

#include <base/arena_must.h>
#include <base/order.h>

#include <inttypes.h>
#include <time.h>

#define ROWS_MAX UINT64_C(2000000000)
enum {
    SORT_BYTES = 16 << 20, /* for the passes of all queries */
    LOADED_PER_STEP = 32 * PAGING_KEYS,
    LOAD_STEP_MS = 1000,
    MERGED_PER_STEP = 16384,
    WITHOUT_CHANGED_MS = 60000,
    SECONDS_PER_DAY = 86400
};

struct row_hash {
    struct sent_name name;
    uint64_t hash;
    uint64_t key_at; /* in the spill of keys */
    uint32_t key_len;
    bool is_resent; /* its month is */
};

static int order_row_hashes(const void *a, const void *b)
{
    return sent_name_compare(((const struct row_hash *)a)->name,
                             ((const struct row_hash *)b)->name);
}

/* --- the schedule --- */

static bool is_daily(const struct tracker *t)
{
    return t->paging.changed && !t->shared->feed->full_every_ms;
}

msec_t full_pass_interval_ms(const struct tracker *t)
{
    msec_t every_ms = t->shared->feed->full_every_ms;
    return is_daily(t) ? MSEC_PER_DAY : every_ms ? every_ms : WITHOUT_CHANGED_MS;
}

bool full_pass_has_had_minute(uint32_t minute, msec_t after_ms, msec_t now_ms)
{
    time_t now = (time_t)(now_ms / 1000);
    struct tm local = {0};
    (void)localtime_r(&now, &local);
    int seconds = (local.tm_hour * 60 + local.tm_min - (int)minute) * 60 + local.tm_sec;
    return after_ms / 1000 < now - (seconds + SECONDS_PER_DAY) % SECONDS_PER_DAY;
}

/* A last pass that lies far in the future tells of a wrong clock, and counts as none. */
static bool is_scheduled(const struct tracker *t, msec_t passed_ms)
{
    msec_t now_ms = clock_wall_ms(), interval_ms = full_pass_interval_ms(t);
    if (passed_ms - now_ms > interval_ms)
        return true;
    return is_daily(t)
               ? full_pass_has_had_minute(t->shared->feed->full_at_minute, passed_ms, now_ms)
               : now_ms - passed_ms >= interval_ms;
}

/* A query in trouble holds up no other. */
static bool awaits_comparison(const struct tracker *t)
{
    const struct sql_report *r = &t->shared->report;
    const uint64_t awaited = sql_totals_awaited(t->shared->totals, t->place);
    for (size_t i = 0; i < r->n_queries; i++) {
        if (awaited >> i & 1 && r->queries[i].trouble.code != ERR_OK)
            return false;
    }
    return awaited != 0;
}

bool full_pass_owes_spellings(const struct tracker *t)
{
    return t->work.progress && t->work.progress->has_spellings && !t->work.has_read_all;
}

bool full_pass_is_due(const struct tracker *t)
{
    const struct tracker_work *w = &t->work;
    const Oneid__Feed__QueryProgress *p = w->progress;
    if (state_is_passing(w->state))
        return w->state.pass != PASS_SETTLES || w->removal.n_ended >= w->full.settled ||
               !removal_pass_is_due(t);
    if (state_needs_pass(w->state) || full_pass_owes_spellings(t))
        return true;
    if (w->state.stage == STAGE_SURVEYED)
        return is_scheduled(t, w->dry_ms);
    return (is_scheduled(t, p->passed_ms) && !awaits_comparison(t)) ||
           (comparison_lacks_pass(t) &&
            (!t->report->full_passes ||
             clock_wall_ms() - p->passed_ms >= t->shared->feed->every_ms));
}

/* --- reading --- */

static bool is_first_load(const struct tracker *t)
{
    return tracker_is_judged(t) && t->work.progress->passed_file == 0;
}

static enum error_code begin(struct tracker *t, struct error *err)
{
    struct tracker_shared *s = t->shared;
    bool has_null, is_dry = !tracker_is_judged(t);
    if (paging_find_null(&t->paging, &has_null, err))
        return err->code;
    t->work.full = (struct tracker_full){
        .begun_ms = clock_mono_ms(),
        .sent = t->report->sent + t->report->removed,
        .hashes = {sizeof(struct row_hash), order_row_hashes,
                   .run_bytes = SORT_BYTES / (size_t)max_u64(s->feed->n_queries, 8)},
        .scan = {.query = t->work.progress->number}};
    tracker_move(t, MOVE_BEGIN);
    tally_close(&t->file.birthdays.counts);
    t->file.birthdays.all = 0;
    t->work.pass += !is_dry;
    if (!is_dry)
        comparison_begin(t);
    if (has_null) {
        sql_totals_put_unread(s->totals, t->place, 0);
        sql_report_refuse(
            &s->report, t->place, 0, bytes_of_str("NULL"),
            CODED(sql_key_is_null,
                  "rows with NULL in a key's column cannot be read; take the primary key"));
    }
    return ERR_OK;
}

static enum error_code note_row(struct tracker *t, const struct query_row *row, struct error *err)
{
    const Oneid__Feed__QueryProgress *progress = t->work.progress;
    struct tracker_full *p = &t->work.full;
    struct row_hash item;
    memset(&item, 0, sizeof item); /* its padding goes to a file */
    item.name.id = row->name.id;
    item.name.check = row->name.check;
    item.hash = row->hash;
    item.key_at = spill_size(&p->keys);
    item.key_len = (uint32_t)row->key.len;
    for (size_t i = 0; i < progress->n_resend_months; i++)
        item.is_resent |= progress->resend_months[i] == sql_figure_month(row->figure);
    t->report->done = ++p->rows;
    return spill_put(&p->keys, row->key, err) ? err->code : runs_add(&p->hashes, &item, err);
}

static enum error_code note_sent(struct tracker *t, const struct sync_result *sent,
                                 struct error *err)
{
    bool is_fresh = sent->n_rows > 0;
    for (size_t i = 0; i < sent->n_rows; i++) {
        const struct sync_row *r = &sent->rows[i];
        is_fresh &= r->is_new && r->outcome != SYNC_RACED;
        if (r->row && r->outcome != SYNC_RACED && note_row(t, r->row, err))
            return err->code;
    }
    t->work.full.is_fresh = is_fresh;
    return ERR_OK;
}

/* Reads each page while the cluster works on the one before. It ends when the database is owed a
 * rest. A failure is left to read_page, which knows what to do about each kind. */
static enum error_code load_pages(struct tracker *t, struct error *err)
{
    struct tracker_full *p = &t->work.full;
    const msec_t end_ms = clock_mono_ms() + LOAD_STEP_MS;
    size_t n_flying = 0, n = (size_t)min_u64(t->work.page_keys, tracker_batch_left(&p->batch));
    size_t n_left = tracker_batch_left(&p->batch); /* a raced key returns to the batch */
    enum error_code rc = ERR_OK;
    while (n + n_flying > 0) {
        struct sync_result sent;
        if (tracker_load(t, &p->batch, &n_flying, n, &sent, &(struct error){0})) {
            p->is_fresh = false;
            break;
        }
        if (rc == ERR_OK && sent.n_rows > 0)
            rc = note_sent(t, &sent, err);
        n_left -= n;
        const bool goes_on = n > 0 && rc == ERR_OK && p->is_fresh && clock_mono_ms() < end_ms &&
                             t->shared->database.rested_us <= clock_mono_us();
        n = goes_on ? (size_t)min_u64(n, n_left) : 0;
    }
    return rc;
}

/* @log feed_scans: The database scans a large table for each page. The text has the remedy. */
static enum error_code next_keys(struct tracker *t, struct error *err)
{
    struct tracker_full *p = &t->work.full;
    struct key_list more = {0};
    p->batch.at = p->counted = 0;
    enum error_code rc = paging_next_keys(&t->paging, &p->last_key, &p->batch.list, err);
    for (size_t n = p->batch.list.n;
         rc == ERR_OK && n == PAGING_KEYS && p->is_fresh && p->batch.list.n < LOADED_PER_STEP;
         n = more.n) {
        rc = paging_next_keys(&t->paging, &p->last_key, &more, err);
        for (size_t i = 0; i < more.n; i++)
            key_list_add(&p->batch.list, more.keys[i]);
    }
    key_list_free(&more);
    if (*t->paging.scan)
        log_event(t->shared->log, LOG_LEVEL_WARN, "feed_scans", "query=%s text=\"%s\"",
                  t->report->name, t->paging.scan);
    t->paging.scan[0] = '\0';
    return rc;
}

/* A first load sends each page at once. It leaves rows to the merge whose keys it has not asked
 * for, such as 'A' for 'a'. */
static enum error_code read_page(struct tracker *t, struct error *err)
{
    struct tracker_shared *s = t->shared;
    bool sends = is_first_load(t);
    struct sync_result sent;
    enum error_code rc =
        tracker_send(t, &t->work.full.batch, sends ? &(struct sync_options){0} : NULL, &sent, err);
    if (rc == ERR_OK && sent.n_strays > 0)
        rc = query_page_fill(&s->page, &t->file, &s->answer, err);
    else if (rc == ERR_OK)
        rc = note_sent(t, &sent, err);
    for (size_t i = 0; rc == ERR_OK && i < s->page.n_rows; i++) {
        const struct query_row *row = &s->page.rows[i];
        if (!sends && tracker_is_judged(t)) {
            sql_totals_put(s->totals, t->place, row->name.id, row->figure, SQL_STANDING_READ);
            tracker_check_identities(t, row);
        }
        rc = note_row(t, row, err);
    }
    return rc;
}

static enum error_code read_some(struct tracker *t, struct error *err)
{
    struct tracker_full *p = &t->work.full;
    if (p->rows > ROWS_MAX)
        return error_set(err, ERR_TOO_LARGE,
                         CODED(sql_too_many_rows,
                               "the query has over 2 billion rows; split it into several queries"));
    if (tracker_batch_left(&p->batch))
        return p->is_fresh ? load_pages(t, err) : read_page(t, err);
    if (next_keys(t, err))
        return err->code;
    if (p->batch.list.n > 0)
        return ERR_OK;
    tracker_move(t, MOVE_READ);
    t->work.has_read_all = true;
    t->work.progress->is_empty = p->rows == 0;
    return runs_sort(&p->hashes, err);
}

/* --- merging --- */

/* Either may be NULL. */
static enum error_code compare(struct tracker *t, const struct row_hash *row,
                               const struct sent_brief *entry, struct error *err)
{
    struct tracker_full *p = &t->work.full;
    msec_t resend_ms = t->work.progress->resend_from_ms;
    bool is_erased = entry && entry->flags & SENT_FLAG(ERASED);
    bool is_resent = tracker_is_judged(t) && entry && !is_erased &&
                     ((row && row->is_resent) ||
                      (resend_ms > 0 && entry->revision / 1000 >= (uint64_t)resend_ms));
    if (!row) {
        if (entry && (is_resent || sync_is_missed(entry->flags) ||
                      (!is_erased && entry->flags & SYNC_FLAG_CLOSED)))
            buf_put(&p->missed, &entry->name, sizeof entry->name);
        return ERR_OK;
    }
    if (is_erased && tracker_is_judged(t)) {
        sql_totals_put(t->shared->totals, t->place, row->name.id, NULL, SQL_STANDING_ERASED);
        sql_report_accept(&t->shared->report, t->place, row->name.id);
    }
    /* A new row cannot be a loss, and a dry pass looks for nothing else. */
    if (entry ? !is_resent && row->hash == entry->hash && !sync_is_due(entry->flags) &&
                    !sync_is_unjudged(&t->file, entry->flags)
              : !tracker_is_judged(t))
        return ERR_OK;
    uint8_t *key = arena_must(&t->shared->arena, row->key_len);
    if (spill_read(&p->keys, row->key_at, key, row->key_len, err))
        return err->code;
    key_list_add(is_resent ? &p->resent.list : &p->batch.list, bytes_of(key, row->key_len));
    return ERR_OK;
}

/* Compares the least name of both sides. Two pages may have given the same row. */
static enum error_code merge_next(struct tracker *t, struct error *err)
{
    struct tracker_full *p = &t->work.full;
    const struct row_hash *row = runs_first(&p->hashes);
    const struct sent_brief *entry = p->n_briefs > 0 ? p->briefs : NULL;
    int order = !row ? 1 : !entry ? -1 : sent_name_compare(row->name, entry->name);
    if (compare(t, order <= 0 ? row : NULL, order >= 0 ? entry : NULL, err))
        return err->code;
    if (order >= 0) {
        p->briefs++;
        p->n_briefs--;
    }
    if (order > 0)
        return ERR_OK;
    const struct sent_name name = row->name;
    while ((row = runs_first(&p->hashes)) && sent_name_compare(row->name, name) == 0) {
        if (runs_take(&p->hashes, err))
            return err->code;
    }
    return ERR_OK;
}

static bool is_merged(const struct tracker_full *p)
{
    return p->scan.is_done && p->n_briefs == 0 && !runs_first(&p->hashes);
}

static enum error_code find_differences(struct tracker *t, struct error *err)
{
    struct tracker_full *p = &t->work.full;
    key_list_reset(&p->batch.list);
    key_list_reset(&p->resent.list);
    p->batch.at = p->resent.at = 0;
    for (size_t i = 0; i < MERGED_PER_STEP && !is_merged(p); i++) {
        if (p->n_briefs > 0 || p->scan.is_done) {
            if (merge_next(t, err))
                return err->code;
            continue;
        }
        arena_reset(&p->arena);
        if (sent_rows_scan(t->shared->client, &p->scan, &p->arena, &p->briefs, &p->n_briefs, err)) {
            p->n_briefs = 0;
            return err->code;
        }
    }
    /* A crash must not leave a part of the marks to the brake. */
    t->shared->must_store |= p->batch.list.n + p->resent.list.n + p->missed.len > 0;
    return ERR_OK;
}

static enum error_code find_missed_keys(struct tracker *t, struct error *err)
{
    struct tracker_full *p = &t->work.full;
    size_t size = (size_t)min_u64(p->missed.len, PAGING_KEYS * sizeof(struct sent_name));
    const void *names = p->missed.data + p->missed.len - size;
    bool resends = tracker_is_judged(t) && t->work.progress->resend_from_ms > 0;
    if (tracker_add_entries(t, names, size / sizeof(struct sent_name),
                            resends ? &p->resent : &p->batch, NULL, err))
        return err->code;
    p->missed.len -= size;
    return ERR_OK;
}

/* @log feed_pass: A full pass of a query has ended. With `dry=1` it has sent nothing, because the
 * brake first judges a changed file. */
static void finish(struct tracker *t, enum query_move move)
{
    struct tracker_work *w = &t->work;
    const uint64_t sent = t->report->sent + t->report->removed - w->full.sent;
    const bool is_routine =
        !is_daily(t) && sent == 0 && w->state.wish == WISH_NONE && w->state.stage == STAGE_FOLLOWS;
    tracker_move(t, move);
    if (move == MOVE_END) {
        if (w->state.wish == WISH_NONE) {
            w->progress->resend_from_ms = 0;
            w->progress->n_resend_months = 0;
        }
        t->report->passed_ms = w->progress->passed_ms = clock_wall_ms();
        comparison_end(t);
        t->report->full_passes++;
        w->quick.must_judge = true;
    } else {
        w->dry_ms = clock_wall_ms();
        count_judge(t);
    }
    t->report->done = 0;
    t->shared->must_store = true;
    log_event(t->shared->log, is_routine ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO, "feed_pass",
              "query=%s rows=%" PRIu64 " sent=%" PRIu64 " waiting=%" PRIu64 " dry=%d ms=%" PRId64,
              t->report->name, w->full.rows, sent, w->counts.missing, move != MOVE_END,
              clock_mono_ms() - w->full.begun_ms);
    full_pass_close(&w->full);
}

static enum error_code merge_some(struct tracker *t, struct error *err)
{
    struct tracker_work *w = &t->work;
    struct tracker_full *p = &w->full;
    struct sync_result result;
    if (tracker_batch_left(&p->batch)) {
        enum error_code rc = tracker_send(t, &p->batch, &(struct sync_options){0}, &result, err);
        quick_pass_suspect(t, &result);
        return rc;
    }
    if (tracker_batch_left(&p->resent))
        return tracker_send(t, &p->resent, &(struct sync_options){.resends = true}, &result, err);
    if (p->missed.len > 0)
        return find_missed_keys(t, err);
    if (!is_merged(p))
        return find_differences(t, err);
    if (tracker_is_judged(t) && comparison_has_steps(t))
        return comparison_step(t, err);
    if (count_step(t, err))
        return err->code;
    if (!tracker_is_judged(t)) {
        finish(t, MOVE_MERGE);
        return ERR_OK;
    }
    tracker_move(t, MOVE_MERGE);
    count_judge(t);
    p->settled = w->removal.n_ended + 1 + (w->removal.scan.flags != 0);
    return ERR_OK;
}

/* --- the whole --- */

enum error_code full_pass_step(struct tracker *t, struct error *err)
{
    const struct query_state state = t->work.state;
    if (state.pass == PASS_SETTLES) {
        finish(t, MOVE_END);
        return ERR_OK;
    }
    if (!state_is_passing(state))
        return begin(t, err);
    enum error_code rc = state.pass == PASS_MERGES ? merge_some(t, err) : read_some(t, err);
    if (rc == ERR_IO || rc == ERR_DISK_FULL) {
        tracker_move(t, MOVE_FAIL);
        full_pass_close(&t->work.full);
    }
    return rc;
}

void full_pass_close(struct tracker_full *p)
{
    buf_free(&p->last_key);
    runs_close(&p->hashes);
    spill_close(&p->keys);
    arena_close(&p->arena);
    buf_free(&p->missed);
    key_list_free(&p->batch.list);
    key_list_free(&p->resent.list);
    *p = (struct tracker_full){0};
}
