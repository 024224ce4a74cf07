#include "tracker.h"

#include <base/hash.h>

#include <assert.h>

enum { BLIND_PASSES = 2 }; /* one may follow a repair by hand, or a restore */

bool quick_pass_is_due(const struct tracker *t)
{
    return t->paging.changed && tracker_is_judged(t) && t->work.quick.due_ms <= clock_mono_ms();
}

void quick_pass_suspect(struct tracker *t, const struct sync_result *result)
{
    struct tracker_quick *q = &t->work.quick;
    if (!changed_has_since(&t->paging) || t->work.state.stage != STAGE_FOLLOWS)
        return;
    for (const struct sync_row *r = result->rows; r && r < result->rows + result->n_rows; r++) {
        if (r->outcome == SYNC_SENT && r->has_changed &&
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
    if (changed_has_since(&t->paging) && changed_last_time(&t->paging, c->since_ms, &last_ms, err))
        return err->code;
    cursor_skip(c, last_ms);
    t->work.progress->blind_passes = 0;
    if (t->work.state.wish == WISH_NONE && t->work.state.stage == STAGE_FOLLOWS)
        log_event(t->shared->log, LOG_LEVEL_WARN, "feed_many_changes", "query=%s", t->report->name);
    tracker_want_pass(t);
    return ERR_OK;
}

/* Adds the new keys of a page. If the last answer cannot tell, as at a start or after a mass
 * deletion, a key is new if the list lacks it. */
static enum error_code sift_newest(struct tracker *t, const struct key_list *page, bool *has_old,
                                   struct error *err)
{
    struct tracker_quick *q = &t->work.quick;
    struct sent_name names[PAGING_KEYS];
    Oneid__V1__SentRow *entries[PAGING_KEYS];
    bool asks_list = page->n == PAGING_KEYS;
    assert(page->n <= PAGING_KEYS);
    for (size_t i = 0; asks_list && i < page->n; i++)
        asks_list = !cursor_had_newest(&q->cursor, page->keys[i]);
    asks_list |= !q->cursor.has_newest;
    for (size_t i = 0; asks_list && i < page->n; i++)
        names[i] = sent_name_of(page->keys[i]);
    arena_reset(&t->shared->arena);
    if (asks_list && sent_rows_read(t->shared->client, t->work.progress->number, names, page->n,
                                    &t->shared->arena, entries, err))
        return err->code;
    for (size_t i = 0; i < page->n; i++) {
        if (asks_list ? entries[i]->revision > 0 : cursor_had_newest(&q->cursor, page->keys[i])) {
            *has_old = true;
            continue;
        }
        cursor_take_new(&q->cursor, page->keys[i], &q->batch.list);
        clear_suspect(q, page->keys[i]);
    }
    return ERR_OK;
}

/* A new row may have no time, or an old one. Where keys rise, it is among the greatest. */
static enum error_code find_new_keys(struct tracker *t, struct error *err)
{
    struct key_list top = {0}, lower = {0};
    struct buf least = {0};
    enum error_code rc = ERR_OK;
    bool is_done = false;
    for (size_t n = 0; rc == ERR_OK && !is_done && n < PAGING_CHANGED_MAX; n += PAGING_KEYS) {
        struct key_list *page = n == 0 ? &top : &lower;
        rc = changed_newest_keys(&t->paging, &least, page, err);
        is_done = page->n < PAGING_KEYS;
        if (rc == ERR_OK)
            rc = sift_newest(t, page, &is_done, err);
    }
    if (rc == ERR_OK && !is_done && t->work.quick.cursor.has_newest)
        tracker_want_pass(t);
    if (rc == ERR_OK)
        cursor_note_newest(&t->work.quick.cursor, &top);
    key_list_free(&top);
    key_list_free(&lower);
    buf_free(&least);
    return rc;
}

static void take_changes(struct tracker *t, const struct sql_answer *answer)
{
    struct tracker_quick *q = &t->work.quick;
    const size_t at = t->paging.n_key;
    const bool has_since = changed_has_since(&t->paging);
    const bool is_date = has_since && answer->columns[at].type == SQL_DATE;
    struct buf key = {0};
    for (size_t row = 0; row < answer->n_rows; row++) {
        const msec_t time_ms = has_since ? changed_time_of(sql_cell(answer, row, at)) : 0;
        if (paging_key_of(&t->paging, answer, row, &key) &&
            cursor_take(&q->cursor, buf_bytes(&key), time_ms, is_date, &q->batch.list))
            clear_suspect(q, buf_bytes(&key));
    }
    buf_free(&key);
}

static enum error_code ask_changed(struct tracker *t, struct error *err)
{
    struct cursor *c = &t->work.quick.cursor;
    msec_t clock_ms = 0;
    enum error_code rc;
    if (changed_has_since(&t->paging) && changed_clock(&t->paging, &clock_ms, err))
        return err->code;
    c->overlap_ms = t->shared->feed->overlap_ms;
    c->since_ms = t->work.progress->since_ms;
    do {
        cursor_begin(c, clock_mono_ms(), clock_ms);
        rc = changed_run(&t->paging, c->from_ms, &t->shared->answer, err);
    } while (paging_may_halve(rc) && cursor_narrow(c));
    return rc;
}

/* After an error, the next step sends the keys that are found already. */
static enum error_code find_keys(struct tracker *t, struct error *err)
{
    struct tracker_quick *q = &t->work.quick;
    key_list_reset(&q->batch.list);
    q->batch.at = 0;
    enum error_code rc = ask_changed(t, err);
    if (rc != ERR_OK)
        return rc == ERR_TOO_LARGE ? leave_to_full_pass(t, err) : rc;
    cursor_repeat(&q->cursor, &q->batch.list);
    take_changes(t, &t->shared->answer);
    cursor_end(&q->cursor);
    if (t->work.state.stage == STAGE_FOLLOWS && changed_may_rise(&t->paging))
        rc = find_new_keys(t, err);
    judge_suspects(t);
    key_list_unique(&q->batch.list);
    q->n_named = q->batch.list.n;
    return rc;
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
    t->work.progress->since_ms = changed_has_since(&t->paging) ? q->cursor.since_ms : 0;
    t->report->quick_passes++;
    q->due_ms = clock_mono_ms() + t->shared->feed->every_ms;
    return ERR_OK;
}
