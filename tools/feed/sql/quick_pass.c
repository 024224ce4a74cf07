#include "tracker.h"

#include <base/hash.h>

enum { BLIND_PASSES = 2 }; /* one may follow a repair by hand, or a restore */

bool quick_pass_is_due(const struct tracker *t)
{
    return t->paging.changed && tracker_is_judged(t) && t->work.quick.due_ms <= clock_mono_ms();
}

void quick_pass_suspect(struct tracker *t, const struct sync_result *result)
{
    struct tracker_quick *q = &t->work.quick;
    if (!paging_has_since(&t->paging) || t->work.state.stage != STAGE_FOLLOWS)
        return;
    for (const struct sync_row *r = result->rows; r && r < result->rows + result->n_rows; r++) {
        if (r->outcome == SYNC_SENT && r->row &&
            q->n_suspects < sizeof q->suspects / sizeof *q->suspects)
            q->suspects[q->n_suspects++] = hash64(r->key);
    }
}

static void clear_suspect(struct tracker_quick *q, struct bytes key)
{
    for (size_t i = q->n_suspects; i-- > 0;) {
        if (q->suspects[i] == hash64(key))
            q->suspects[i] = q->suspects[--q->n_suspects];
    }
}

/* A full pass may be the first to see a change, so the next answer of `changed` decides. */
static void judge_suspects(struct tracker *t)
{
    struct tracker_quick *q = &t->work.quick;
    Oneid__Feed__QueryProgress *p = t->work.progress;
    if (q->must_judge) {
        p->blind_passes = q->n_suspects > 0 ? p->blind_passes + 1 : 0;
        q->n_suspects = 0;
        q->must_judge = false;
    }
    t->report->misses_changes = p->blind_passes >= BLIND_PASSES;
}

/* @log feed_many_changes: `changed` has named over 100,000 rows, so a full pass runs instead.
 * Action: If it repeats, narrow `changed`, or lower `overlap`. */
static enum error_code leave_to_full_pass(struct tracker *t, struct error *err)
{
    struct cursor *c = &t->work.quick.cursor;
    msec_t last_ms = 0;
    if (paging_has_since(&t->paging) && paging_last_change(&t->paging, c->since_ms, &last_ms, err))
        return err->code;
    cursor_skip(c, last_ms);
    t->work.progress->blind_passes = 0;
    if (t->work.state.wish == WISH_NONE && t->work.state.stage == STAGE_FOLLOWS)
        log_event(t->shared->log, LOG_LEVEL_WARN, "feed_many_changes", "query=%s", t->report->name);
    tracker_want_pass(t);
    return ERR_OK;
}

static enum error_code find_keys(struct tracker *t, struct error *err)
{
    struct tracker_quick *q = &t->work.quick;
    struct sql_answer *answer = &t->shared->answer;
    bool has_since = paging_has_since(&t->paging);
    msec_t clock_ms = 0;
    if (has_since && paging_clock(&t->paging, &clock_ms, err))
        return err->code;
    q->cursor.overlap_ms = t->shared->feed->overlap_ms;
    q->cursor.since_ms = t->work.progress->since_ms;
    cursor_begin(&q->cursor, clock_mono_ms(), clock_ms);
    enum error_code rc = paging_changed(&t->paging, q->cursor.since_ms, answer, err);
    if (rc != ERR_OK)
        return rc == ERR_TOO_LARGE ? leave_to_full_pass(t, err) : rc;
    struct buf key = {0};
    key_list_reset(&q->batch.list);
    q->batch.at = 0;
    cursor_repeat(&q->cursor, &q->batch.list);
    for (size_t row = 0; row < answer->n_rows; row++) {
        msec_t time_ms = has_since ? paging_time_of(sql_cell(answer, row, t->paging.n_key)) : 0;
        if (!paging_key_of(&t->paging, answer, row, &key))
            continue;
        cursor_take(&q->cursor, buf_bytes(&key), time_ms, &q->batch.list);
        clear_suspect(q, buf_bytes(&key));
    }
    judge_suspects(t);
    cursor_end(&q->cursor);
    key_list_unique(&q->batch.list);
    q->n_named = q->batch.list.n;
    buf_free(&key);
    return ERR_OK;
}

/* `changed` may spell a key otherwise than the query does, as 'a' for 'A', or 7 for 007. The rows
 * are then read again by their own keys, but only once, because the table may have both. */
static enum error_code send_page(struct tracker *t, struct error *err)
{
    struct tracker_quick *q = &t->work.quick;
    struct query_page *page = &t->shared->page;
    struct sync_result result;
    const bool is_named = q->batch.at < q->n_named;
    if (tracker_send(t, &q->batch, &(struct sync_options){0}, &result, err) ||
        (is_named && result.n_strays > 0 &&
         query_page_fill(page, &t->file, &t->shared->answer, err)))
        return err->code;
    for (size_t i = 0; i < page->n_rows; i++) /* otherwise it has none */
        key_list_add(&q->batch.list, page->rows[i].key);
    return ERR_OK;
}

/* The stored `:since` moves only once all keys are sent. */
enum error_code quick_pass_step(struct tracker *t, struct error *err)
{
    struct tracker_quick *q = &t->work.quick;
    if (tracker_batch_left(&q->batch) ? send_page(t, err) : find_keys(t, err))
        return err->code;
    if (tracker_batch_left(&q->batch))
        return ERR_OK;
    t->work.progress->since_ms = paging_has_since(&t->paging) ? q->cursor.since_ms : 0;
    t->report->quick_passes++;
    q->due_ms = clock_mono_ms() + t->shared->feed->every_ms;
    return ERR_OK;
}
