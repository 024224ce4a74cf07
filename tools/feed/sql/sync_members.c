/* The parts of the procedure (sync.h) that judge a member's row by the other rows of its person. */
#include "sync_internal.h"

/* A person with an open row is not closed. The page's entries are written, so two rows that close
 * together see each other as closed. */
enum error_code sync_spare_open_people(struct sync *s, struct error *err)
{
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->sends && t->d.sends_row && difference_is_closed(t->d.own) &&
            difference_has_changed(t->d.own, DIFFERENCE_CELL_CLOSED) &&
            handover_is_open(&s->handover, s->query, s->schema, t->d.own, &t->is_spared, err))
            return err->code;
        t->d.sends_row &= !t->is_spared;
    }
    return ERR_OK;
}

enum error_code sync_settle_identities(struct sync *s, struct sync_task *t, struct error *err)
{
    const enum sync_outcome outcome = t->out->outcome;
    const sql_sent *own = outcome == SYNC_SAME ? t->base.sent : t->d.own;
    if (!own || t->is_stopped || t->is_erased || !s->file || !s->file->closes_deleted ||
        (outcome != SYNC_SAME && outcome != SYNC_SENT && outcome != SYNC_REMOVED)) {
        t->is_contested = false;
        return ERR_OK;
    }
    if (t->sends && t->base.sent &&
        handover_release(&s->handover, s->query, s->schema, t->base.sent, t->out->row ? own : NULL,
                         err) != ERR_OK)
        return err->code;
    const struct csv_event *e = t->is_contested && t->out->row && !difference_is_closed(own)
                                    ? query_row_read(s->file, t->out->row, &(struct complaint){0})
                                    : NULL;
    enum handover_outcome found = HANDOVER_SETTLED;
    const struct handover_row row = {sync_stamp(s, t), t->base.sent, own, t->sends};
    if (e && handover_claim(&s->handover, s->schema, &row, &e->event, &found, err))
        return err->code;
    t->is_contested = found != HANDOVER_SETTLED;
    if (found == HANDOVER_BARRED)
        t->left_out =
            CODED(query_link_barred,
                  "an identity is not linked, because of a free, an unlink, an erase or a "
                  "limit; see oneidctl refused, and use oneidctl link --force");
    if (found == HANDOVER_IN_USE)
        t->left_out =
            CODED(query_identity_in_use,
                  "an identity stays with its old holder, because other rows name only that "
                  "identity; select the member's number in those rows too");
    if (e && !t->sends)
        sync_mark(t,
                  (t->entry->flags & ~(uint32_t)SYNC_FLAG_CONTESTED) |
                      (t->is_contested ? SYNC_FLAG_CONTESTED : 0),
                  t->entry->hash);
    return ERR_OK;
}

static bool may_be_merged(const struct sync *s, const struct sync_task *t)
{
    return t->out->outcome == SYNC_SAME && s->file && sync_has_flag(t, SYNC_FLAG_CLOSED) &&
           !sync_has_flag(t, SYNC_FLAG_SPARED) && t->entry->own && t->entry->own->content.len > 0;
}

/* A row that has closed before its member was merged with an open one is spared afterwards. The
 * page's profiles are asked for together, and each call is waited for, also after an error. */
enum error_code sync_follow_merges(struct sync *s, struct error *err)
{
    struct reading {
        struct sync_task *task;
        struct oneid_call *call;
    } *all = difference_alloc(&s->arena, s->n_tasks, sizeof *all);
    enum error_code rc = ERR_OK;
    size_t n = 0;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks && rc == ERR_OK; t++) {
        if (!may_be_merged(s, t))
            continue;
        if (sync_unpack_base(s, t, err))
            all[n++] = (struct reading){
                t, oneid_get(s->client, difference_event_for(t->base.sent, &s->arena).ids, 0, 0)};
        else
            rc = err->code;
    }
    for (size_t i = 0; i < n; i++) {
        struct sync_task *t = all[i].task;
        struct oneid_result *profile = oneid_wait(all[i].call);
        bool is_open = false;
        if (rc == ERR_OK)
            rc = sync_reopen_merged(s, t, profile, &is_open, err);
        else
            oneid_result_free(profile);
        if (is_open) {
            sync_mark(t, t->entry->flags | SYNC_FLAG_SPARED, t->entry->hash);
            sync_set_action(
                t, SENT_ACTION(WRITE)); /* its next closing must rank above the reopening */
        }
    }
    return rc;
}
