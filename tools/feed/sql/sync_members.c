/* The parts of the procedure (sync.h) that judge a member's row by the other rows of its person. */
#include "sync_internal.h"

/* A person with an open row is not closed. The page's entries are written, so two rows that close
 * together see each other as closed. */
enum error_code sync_spare_open_people(struct sync *s, struct error *err)
{
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->sends && t->d.sends_row && difference_is_closed(t->d.own) &&
            difference_has_changed(t->d.own, DIFFERENCE_CELL_CLOSED) &&
            handover_is_open(&s->handover, s->query, t->d.own, &t->is_spared, err))
            return err->code;
        t->d.sends_row &= !t->is_spared;
    }
    return ERR_OK;
}

static bool has_lost_cells(const struct sync *s, const sql_sent *sent)
{
    for (size_t i = 0; sent && !difference_is_closed(sent) && i < sent->n_changed_cells; i++) {
        if (!difference_find_cell(sent, sent->changed_cells[i]) &&
            !schema_trait_by_id(s->schema, sent->changed_cells[i]))
            return true;
    }
    return false;
}

static bool names(struct sync *s, const sql_sent *row, const struct oneid_identity *id)
{
    const uint64_t digest = difference_digest(s->schema, id, &s->arena, &(struct bytes){0});
    return difference_find_cell(row, difference_identity_cell(digest));
}

/* Only the profile tells the namespaces of an entry's cells. A row that waits says its new noes. */
enum error_code sync_judge_drop(struct sync *s, struct sync_task *t, bool waits, struct error *err)
{
    const sql_sent *had = t->base.sent, *own = t->d.own;
    bool drops = s->file->is_of_members && t->reads_row && had && !t->d.is_loss &&
                 (t->d.former || has_lost_cells(s, own));
    for (size_t i = 0; drops && i < own->n_cells; i++)
        drops = own->cells[i] != difference_identity_cell(own->cell_hashes[i]) ||
                difference_find_cell(had, own->cells[i]);
    if (!drops)
        return ERR_OK;
    struct oneid_result *r =
        oneid_wait(oneid_get(s->client, difference_event_for(had, &s->arena).ids, 0, 0));
    const struct oneid_profile *p = oneid_result_profile(r);
    for (size_t i = 0; p && i < p->n_ids; i++)
        t->d.is_loss |=
            names(s, had, &p->ids[i]) && !names(s, own, &p->ids[i]) &&
            handover_is_mapped(&s->handover, p->ids[i].ns) &&
            !schema_namespace_by_name(s->schema, bytes_of_str(p->ids[i].ns))->keeps_newest;
    const struct oneid_event *no = query_row_read_opt_out(s->file, t->out->row);
    struct oneid_event news = no ? *no : (struct oneid_event){0};
    difference_select_noes(own, NULL, &s->arena, &news);
    t->sends_no = waits && t->d.is_loss && news.n_consents > 0;
    return handover_end(r, err);
}

/* The waiting claims come first, because they take the noes along. A row's new member claims its
 * identities, but a WeChat row that has lost its member's number takes them away. */
enum error_code sync_drop_identities(struct sync *s, struct error *err)
{
    struct handover *h = &s->handover;
    for (const struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (!t->sends || !s->file->is_of_members)
            continue;
        const struct difference *d = &t->d;
        const bool is_unbound =
            d->former && d->own && !s->file->closes_deleted &&
            strcmp(d->own->ns, d->former->ns) != 0 && handover_is_mapped(h, d->former->ns) &&
            !difference_find_cell(d->own, difference_identity_cell(d->former_person));
        const struct handover_row own = {.stamp = sync_stamp(s, t), .sent = d->own};
        const struct handover_row old = {own.stamp, d->former, is_unbound ? NULL : d->own, false};
        if ((t->base.sent && handover_release(h, d->person, err)) ||
            handover_release(h, d->former_person, err) ||
            (has_lost_cells(s, d->own) && handover_give_up(h, &own, false, err)) ||
            handover_give_up(h, &old, false, err) || handover_give_up(h, &old, true, err))
            return err->code;
    }
    return ERR_OK;
}

/* Is it the first version of a member, and closed? Release 0.6 linked nothing for such a row. */
static bool arrives_closed(const struct sync_task *t)
{
    if (t->sends)
        return t->reads_row && !t->is_stopped && !t->is_erased && difference_is_closed(t->d.own) &&
               difference_has_changed(t->d.own, difference_identity_cell(t->d.person));
    return t->out->row && t->out->outcome == SYNC_SAME && !sync_has_flag(t, SYNC_FLAG_FOLLOWS) &&
           difference_is_closed(t->base.sent) && t->base.sent->changes == 0;
}

/* Leaves out those whose holder has a consent, or an identity that the row lacks. */
static enum error_code add_unheld(struct sync *s, const sql_sent *own,
                                  const struct oneid_event *row, struct oneid_event *e,
                                  struct error *err)
{
    struct oneid_identity *ids = difference_alloc(&s->arena, row->n_ids + 1, sizeof *ids);
    e->ids = memcpy(ids, e->ids, sizeof *ids);
    for (const struct oneid_identity *id = row->ids; id < row->ids + row->n_ids; id++) {
        struct oneid_result *r = oneid_wait(oneid_get(s->client, id, 0, 0));
        const struct oneid_profile *p = oneid_result_profile(r);
        bool is_held = p && p->n_consents > 0;
        for (size_t i = 0; p && i < p->n_ids; i++) {
            const struct schema_namespace *ns =
                schema_namespace_by_name(s->schema, bytes_of_str(p->ids[i].ns));
            is_held |= ns && !ns->is_walk_in && !ns->hash && !names(s, own, &p->ids[i]);
        }
        ids[e->n_ids] = *id;
        e->n_ids += !is_held;
        if (handover_end(r, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

/* The links have a message of their own, or the closing's noes would reach a phone's new holder.
 * Each call is waited for, also after an error. */
enum error_code sync_link_closed(struct sync *s, struct error *err)
{
    struct oneid_call **calls =
        (struct oneid_call **)difference_alloc(&s->arena, s->n_tasks, sizeof(void *));
    enum error_code rc = ERR_OK;
    size_t n = 0;
    for (const struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks && rc == ERR_OK; t++) {
        const struct csv_event *row =
            arrives_closed(t) ? query_row_read(s->file, t->out->row, &(struct complaint){0}) : NULL;
        if (!row || row->event.n_ids < 2)
            continue;
        const sql_sent *own = t->sends ? t->d.own : t->base.sent;
        struct oneid_event e = difference_event_for(own, &s->arena);
        e.message_id = difference_message_id(sync_stamp(s, t), "ids", t->entry->hash, &s->arena);
        e.time = row->event.time;
        rc = add_unheld(s, own, &row->event, &e, err);
        if (rc == ERR_OK)
            calls[n++] = oneid_ingest(s->client, &e, 0);
    }
    for (size_t i = 0; i < n; i++)
        rc = handover_end(oneid_wait(calls[i]), err) != ERR_OK ? err->code : rc;
    return rc;
}

enum error_code sync_settle_identities(struct sync *s, struct sync_task *t, struct error *err)
{
    const enum sync_outcome outcome = t->out->outcome;
    const sql_sent *own = outcome == SYNC_SAME ? t->base.sent : t->d.own;
    if (outcome == SYNC_ERASED && t->out->is_new && sync_reach_returned(s, t, err))
        return err->code;
    if (!own || t->is_stopped || t->is_erased || !s->file || !s->file->is_of_members ||
        (outcome != SYNC_SAME && outcome != SYNC_SENT && outcome != SYNC_REMOVED)) {
        t->is_contested = false;
        return ERR_OK;
    }
    const struct csv_event *e = t->is_contested && t->out->row && !difference_is_closed(own)
                                    ? query_row_read(s->file, t->out->row, &(struct complaint){0})
                                    : NULL;
    enum handover_outcome found = HANDOVER_SETTLED;
    const struct handover_row row = {sync_stamp(s, t), own, t->base.sent, t->base.is_unfinished};
    const struct handover_row alone = {.stamp = row.stamp, .sent = own};
    const bool gives_up =
        t->is_spared || (t->sends ? has_lost_cells(s, own) : sync_has_flag(t, SYNC_FLAG_SPARED));
    if ((e && handover_claim(&s->handover, &row, &e->event, &found, err)) ||
        (gives_up && handover_give_up(&s->handover, &alone, true, err)))
        return err->code;
    t->is_contested = found != HANDOVER_SETTLED;
    if (found == HANDOVER_TAKEN)
        t->left_out = CODED(query_identity_taken,
                            "an identity is not linked, because another member has it; correct "
                            "a row, or merge the two with oneidctl link --force");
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
    if (t->out->row && !t->sends)
        sync_mark(t,
                  (t->entry->flags & ~(uint32_t)SYNC_FLAG_CONTESTED) | SYNC_FLAG_FOLLOWS |
                      (t->is_contested ? SYNC_FLAG_CONTESTED : 0),
                  t->entry->hash);
    return ERR_OK;
}

/* A closing that is spared when it is repeated may have arrived before the merge. */
static bool may_be_merged(const struct sync *s, const struct sync_task *t)
{
    if (t->is_spared)
        return difference_is_closed(t->base.sent) && t->base.person == t->d.person;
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
        const struct handover_row row = {.stamp = sync_stamp(s, t), .sent = t->base.sent};
        if (is_open && rc == ERR_OK)
            rc = handover_give_up(&s->handover, &row, true, err);
        if (is_open) {
            sync_mark(t, t->entry->flags | SYNC_FLAG_SPARED, t->entry->hash);
            sync_set_action(
                t, SENT_ACTION(WRITE)); /* its next closing must rank above the reopening */
        }
    }
    return rc;
}
