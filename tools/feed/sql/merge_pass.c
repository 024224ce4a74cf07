/* A merge changes no row of the database, but it decides whether a closed row closes its person. So
 * a merge pass watches the members' numbers in the cluster. It gives the closed rows of merged and
 * parted people to the procedure, which judges them as in a full pass. */
#include "tracker.h"

#include "difference.h"

#include <formats/value.h>
#include <oneid/segments.h>

#include <stdio.h>

enum {
    FREQUENT_MS = 60000, /* full passes that are this frequent follow merges soon enough */
    CHANGES_PER_STEP = 200,
    DEADLINE_MS = 5000,
    RETRY_ROUNDS = 6,        /* times `every`, because a failed request may take its deadline */
    CURSOR_STORED_MAX = 4096 /* bytes; the progress of all queries shares one bookmark */
};

/* NULL: the query has no column of identities. */
static const struct schema_namespace *strongest_namespace(const struct column_map *m)
{
    const struct schema_namespace *best = NULL;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role == COLUMN_ID && c->ns && (!best || c->ns->priority < best->priority))
            best = c->ns;
    }
    return best;
}

/* It begins after the first load, or it would read the profile of each loaded member. */
bool merge_pass_is_due(const struct tracker *t)
{
    return t->file.closes_deleted && t->work.progress->passed_file && tracker_is_judged(t) &&
           full_pass_interval_ms(t) > FREQUENT_MS && t->work.merges.due_ms <= clock_mono_ms() &&
           strongest_namespace(&t->file.map);
}

static enum error_code add_closed_rows(struct tracker *t, struct oneid_identity member,
                                       struct error *err)
{
    struct tracker_shared *s = t->shared;
    struct sent_scan scan = {
        .query = t->work.progress->number,
        .person = difference_digest(t->file.map.schema, &member, &s->arena, &(struct bytes){0})};
    while (scan.person && !scan.is_done) {
        struct sent_brief *rows;
        size_t n;
        if (sent_rows_scan(s->client, &scan, &s->arena, &rows, &n, err))
            return err->code;
        for (size_t i = 0; i < n; i++) {
            if (rows[i].flags & SYNC_FLAG_CLOSED &&
                tracker_add_entries(t, &rows[i].name, 1, &t->work.merges.batch, NULL, err))
                return err->code;
        }
    }
    return ERR_OK;
}

/* Most changes are new members, who have one number and need nothing. */
static enum error_code take_change(struct tracker *t, const struct oneid_transition *change,
                                   struct error *err)
{
    if (change->n_watched_ids == 0)
        return ERR_OK;
    const struct oneid_watched_ids *ids = change->watched_ids[0];
    const size_t n = ids->n_others + (ids->current.len > 0);
    const bool has_parted =
        change->cause == ONEID_CAUSE_UNLINK || change->cause == ONEID_CAUSE_UNDO;
    for (size_t i = 0; i < n && (n > 1 || has_parted); i++) {
        const struct oneid_str value = i < ids->n_others ? ids->others[i] : ids->current;
        if (add_closed_rows(t, (struct oneid_identity){ids->ns, value}, err))
            return err->code;
    }
    return ERR_OK;
}

static void set_cursor(struct tracker_merges *m, const char *cursor)
{
    buf_reset(&m->cursor);
    buf_put(&m->cursor, cursor, strlen(cursor) + 1);
}

/* Fills the batch, and moves the cursor past its changes. */
static enum error_code find_keys(struct tracker *t, struct error *err)
{
    const struct oneid_watch_options options = {
        .size = sizeof options, .limit = CHANGES_PER_STEP, .no_wait = true};
    struct tracker_merges *m = &t->work.merges;
    char field[NAME_MAX_LEN + sizeof "id()"];
    (void)snprintf(field, sizeof field, "id(%s)", strongest_namespace(&t->file.map)->name);
    if (m->cursor.len == 0)
        set_cursor(m, t->work.progress->merges_cursor);
    const char *cursor = m->cursor.data[0] ? (const char *)m->cursor.data : NULL;
    struct oneid_result *r = oneid_wait(oneid_watch_fields(
        t->shared->client, (const char *[]){field}, 1, cursor, &options, DEADLINE_MS));
    const struct oneid_transitions *all = oneid_result_transitions(r);
    const enum oneid_code code = oneid_result_code(r);
    enum error_code rc = ERR_OK;
    key_list_reset(&m->batch.list);
    m->batch.at = 0;
    for (size_t i = 0; all && i < all->n_transitions && rc == ERR_OK; i++)
        rc = take_change(t, all->transitions[i], err);
    m->pause_ms = all && all->n_transitions > 0 ? 0 : t->shared->feed->every_ms;
    if (cursor && (code == ONEID_ERR_TOO_OLD || code == ONEID_ERR_INVALID)) {
        set_cursor(m, "");
        tracker_want_pass(t); /* for the merges that the cursor has lost */
        m->pause_ms = 0;
    } else if (code != ONEID_OK) {
        m->pause_ms *= RETRY_ROUNDS; /* the cursor stays, so a later request catches up */
    }
    if (all && rc == ERR_OK)
        set_cursor(m, oneid_result_cursor(r));
    oneid_result_free(r);
    return rc;
}

/* The stored cursor moves only once all keys are sent. */
enum error_code merge_pass_step(struct tracker *t, struct error *err)
{
    struct tracker_merges *m = &t->work.merges;
    struct sync_result result;
    if (tracker_batch_left(&m->batch)
            ? tracker_send(t, &m->batch, &(struct sync_options){0}, &result, err)
            : find_keys(t, err))
        return err->code;
    if (tracker_batch_left(&m->batch))
        return ERR_OK;
    buf_reset(&m->stored);
    buf_put(&m->stored, m->cursor.data, m->cursor.len <= CURSOR_STORED_MAX ? m->cursor.len - 1 : 0);
    buf_put_u8(&m->stored, 0);
    t->work.progress->merges_cursor = (char *)m->stored.data;
    m->due_ms = clock_mono_ms() + m->pause_ms;
    return ERR_OK;
}
