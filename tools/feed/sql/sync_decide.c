/* The second step of the procedure (sync.h): decides what a row's entry will announce. */
#include "figure.h"
#include "sync_internal.h"

enum {
    ENTRY_SPARE_BYTES = 256, /* for what the shard and later marks add */
    KEY_KEPT_MAX = 4096      /* bytes; a row with a longer key is refused anyway */
};

#define TOO_LARGE                                                                                  \
    CODED(query_row_too_wide, "the row has too many cells or tags; select fewer of them")

void sync_mark(struct sync_task *t, uint32_t flags, uint64_t hash)
{
    Oneid__V1__SentRow *entry = t->entry;
    if (entry->flags == flags && entry->hash == hash)
        return;
    entry->flags = flags;
    entry->hash = hash;
    entry->missing_ms = flags & SENT_FLAG(MISSING) ? entry->missing_ms : 0;
    if (entry->revision == 0 && t->out->key.len <= KEY_KEPT_MAX)
        entry->key = binary_of_bytes(t->out->key);
    sync_set_action(t, entry->revision ? SENT_ACTION(AMEND) : SENT_ACTION(WRITE));
}

static void stop_waiting(struct sync_task *t)
{
    sync_mark(t, t->entry->flags & ~SENT_FLAG(MISSING), t->entry->hash);
}

/* `since_ms` is 0 for a row that the database has. */
static void make_wait(struct sync_task *t, msec_t since_ms)
{
    t->out->begins_wait = !sync_has_flag(t, SENT_FLAG(MISSING));
    if (!sync_has_flag(t, SENT_FLAG(MISSING)) || (t->entry->missing_ms == 0) != (since_ms == 0)) {
        t->entry->flags |= SENT_FLAG(MISSING);
        t->entry->missing_ms = (uint64_t)since_ms;
        sync_set_action(t, SENT_ACTION(AMEND));
    }
    t->out->outcome = since_ms ? SYNC_MISSING : SYNC_HELD;
}

/* The last version stays. Its cells count as unsure while the entry has the flag. */
static void refuse(struct sync_task *t, const struct sync_options *o, const char *reason)
{
    const uint32_t settled =
        SENT_FLAG(MISSING) | SENT_FLAG(GONE) | (t->is_blocked ? 0 : SENT_FLAG(UNFINISHED));
    t->out->outcome = SYNC_REFUSED;
    t->out->reason = reason;
    t->sends_no = t->out->row && !sync_is_dry(o);
    if (sync_is_dry(o))
        stop_waiting(t);
    else
        sync_mark(t, (t->entry->flags & ~settled) | SENT_FLAG(REFUSED),
                  t->out->row ? t->out->row->hash : t->entry->hash);
}

static bool has_messages(const struct difference *d)
{
    return d->sends_row || d->former || (d->own && d->own->n_removals + d->own->n_bookings > 0);
}

/* False: the entry would be too large. */
static bool announce(struct sync *s, struct sync_task *t)
{
    const struct difference *d = &t->d;
    const struct query_row *row = t->out->row;
    Oneid__V1__SentRow next = {GENERATED(sent_row),
                               .revision = t->entry->revision,
                               .hash = row ? row->hash : 0,
                               .flags = (has_messages(d) ? SENT_FLAG(UNFINISHED) : 0) |
                                        (row ? 0 : SENT_FLAG(GONE)) | SYNC_FLAG_FOLLOWS |
                                        (t->is_contested ? SYNC_FLAG_CONTESTED : 0) |
                                        (t->out->reason ? SENT_FLAG(REFUSED) : 0) |
                                        (difference_is_closed(d->own) ? SYNC_FLAG_CLOSED : 0),
                               .key = row ? binary_of_bytes(row->key) : t->entry->key,
                               .own = sync_pack_part(s, d->own, d->person),
                               .former = sync_pack_part(s, d->former, d->former_person)};
    if (next.own && d->own) /* another table may have had an erased row with this key */
        next.own->is_news = d->own->n_cells == 0 && !d->own->is_backfill;
    if (protobuf_c_message_get_packed_size(&next.base) > SENT_ROW_BYTES_MAX - ENTRY_SPARE_BYTES)
        return false;
    t->is_erased &= d->person == t->base.person;
    *t->entry = next;
    t->entry->flags |= t->is_erased ? SENT_FLAG(ERASED) : 0;
    t->sends = has_messages(d);
    const bool is_needless = !row && !t->sends && !difference_needs_marker(d->own);
    sync_set_action(t, is_needless ? SENT_ACTION(DELETE) : SENT_ACTION(WRITE));
    return true;
}

static enum difference_absence absence_of(const struct query_file *q)
{
    return !q ? DIFFERENCE_TAKES_BACK : q->closes_deleted ? DIFFERENCE_CLOSES : DIFFERENCE_CLEARS;
}

static void keep(struct sync_task *t, const struct sync_options *o)
{
    const uint32_t stay = sync_is_dry(o) ? ~SENT_FLAG(MISSING) : SYNC_FLAG_KEPT;
    t->out->outcome = SYNC_KEPT;
    sync_mark(t, (t->entry->flags & stay) | (t->out->row ? 0 : SYNC_FLAG_KEPT),
              t->base.is_unsure && !sync_is_dry(o) ? 0 : t->entry->hash);
}

/* A refund's row that has always named only the receipt has not. */
static bool has_lost_buyer(struct sync *s, const struct sync_task *t)
{
    const struct csv_event *e = query_row_read(s->file, t->out->row, &(struct complaint){0});
    if (!e || !e->is_walk_in)
        return !s->file->map.walk_ins && !query_row_read_strongest(s->file, t->out->row);
    const uint64_t receipt = difference_digest(s->schema, &e->event.ids[e->event.n_ids - 1],
                                               &s->arena, &(struct bytes){0});
    return t->base.person != receipt && t->base.sent->overruled != receipt;
}

/* An archiver may delete an order before its refunds, or the items that give an order's amount. */
static bool has_lost_join(struct sync *s, const struct sync_task *t)
{
    const Oneid__V1__FeedFigure *f = t->out->row->figure;
    const sql_sent *sent = t->base.sent;
    if (!s->file->keeps_deleted || !sent || !f)
        return false;
    if (sent->n_records > 0 && difference_is_refund(sent->records[0]))
        return f->record == 0 || has_lost_buyer(s, t);
    return sent->has_lines && f->kind == ONEID__V1__FEED_FIGURE__KIND__ORDER && f->n_lines == 0 &&
           !f->has_amount;
}

/* It is not if another row has taken the key, or if an archiver has deleted what it joins. */
static bool is_sent_row(struct sync *s, const struct sync_task *t, const struct query_row *row)
{
    const sql_sent *sent = t->base.sent;
    if (row->figure && sent->figure)
        return row->figure->record == sent->figure->record &&
               (!sent->has_lines || query_row_has_lines(s->file, row));
    const struct oneid_identity *id = query_row_read_strongest(s->file, row);
    return id && difference_digest(s->schema, id, &s->arena, &(struct bytes){0}) == t->base.person;
}

enum error_code sync_find_filtered(struct sync *s, const struct sync_query *q, struct error *err)
{
    if (!s->file->keeps_deleted || s->file->map.into)
        return ERR_OK;
    struct bytes *keys = difference_alloc(&s->arena, s->n_tasks, sizeof *keys);
    struct sql_answer answer = {0};
    struct query_page page = {0};
    size_t n = 0;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->out->row || sync_has_flag(t, SYNC_FLAG_KEPT | SENT_FLAG(ERASED) | SENT_FLAG(GONE)))
            continue;
        if (!sync_unpack_base(s, t, err))
            return err->code;
        if (t->base.sent)
            keys[n++] = t->out->key;
    }
    enum error_code rc = n > 0 ? q->read_unfiltered(q->ctx, keys, n, &answer, err) : ERR_OK;
    if (rc == ERR_OK && answer.n_rows > 0)
        rc = query_page_fill(&page, s->file, &answer, err);
    for (struct sync_task *t = s->tasks; rc == ERR_OK && t < s->tasks + s->n_tasks; t++) {
        const struct query_row *row = query_page_find(&page, t->out->name);
        t->is_filtered =
            row && t->base.sent && is_sent_row(s, t, row) && query_row_is_undone(s->file, row);
    }
    query_page_close(&page);
    sql_answer_free(&answer);
    return rc;
}

static enum error_code decide_missing(struct sync *s, struct sync_task *t,
                                      const struct sync_options *o, struct error *err)
{
    const Oneid__V1__SentRow *entry = t->entry;
    if (entry->revision == 0 || !sync_is_missed(entry->flags))
        return ERR_OK;
    difference_of_absence(&t->d, &t->base, absence_of(s->file), &s->arena);
    if ((t->d.is_loss || (t->d.own && t->d.own->plain_event)) && s->file &&
        s->file->keeps_deleted && !t->is_filtered) {
        keep(t, o);
        return ERR_OK;
    }
    const msec_t now_ms = clock_wall_ms();
    const msec_t since_ms = entry->missing_ms ? (msec_t)entry->missing_ms : now_ms;
    t->out->is_loss = t->d.is_loss;
    if (t->d.is_loss && (sync_is_dry(o) || !o->may_remove || since_ms > o->missing_before_ms)) {
        make_wait(t, since_ms);
        return ERR_OK;
    }
    t->out->outcome = SYNC_REMOVED;
    if (sync_is_dry(o))
        return ERR_OK;
    bool has_returned = false; /* under another key */
    if (t->d.sends_row && difference_is_closed(t->d.own) && sync_has_flag(t, SENT_FLAG(MISSING)) &&
        handover_has_open_row(&s->handover, s->query, t->d.person, SENT_FLAG(MISSING),
                              &has_returned, err) != ERR_OK)
        return err->code;
    if (has_returned)
        difference_of_absence(&t->d, &t->base, DIFFERENCE_TAKES_BACK, &s->arena);
    if (!announce(s, t))
        refuse(t, o, TOO_LARGE);
    return ERR_OK;
}

static void keep_figure(struct sync *s, struct sync_task *t)
{
    if (!t->out->row->figure)
        return;
    t->d.own->figure = difference_alloc(&s->arena, 1, sizeof *t->d.own->figure);
    *t->d.own->figure = *t->out->row->figure;
    sql_figure_count_lines(t->d.own->figure);
    t->d.own->figure->n_lines = t->d.own->figure->key.len = 0;
}

/* False: the row is refused, and nothing else happens. */
static bool find_difference(struct sync *s, struct sync_task *t, const struct sync_options *o)
{
    struct query_file *q = s->file;
    struct complaint why;
    const bool closes = t->base.sent && t->base.sent->n_cells > 0 && q->closes_deleted &&
                        query_row_is_closed(q, t->out->row);
    const struct csv_event *e = query_row_read(q, t->out->row, &why);
    if (!e) {
        t->out->reason = difference_text(&s->arena, oneid_str_of(why.reason));
    } else if (e->is_unpaid) {
        difference_of_absence(&t->d, &t->base, absence_of(q), &s->arena);
        if (t->base.sent && q->keeps_deleted && !column_map_has_key(&q->map)) {
            t->d = (struct difference){.own = t->base.sent, .person = t->base.person};
            t->d.own->n_removals = t->d.own->n_bookings = 0;
        }
        t->sends_no = !sync_is_dry(o);
    } else {
        const bool is_news =
            o->is_first && t->base.sent && !t->base.is_unsure && !sync_has_flag(t, SENT_FLAG(GONE));
        const struct difference_history history = {o->is_backfill && !is_news,
                                                   o->backfill_before_ms};
        t->reads_row = difference_of_row(&t->d, &t->base, q, e, history, &s->arena);
        t->out->reason = t->d.reason;
    }
    if (closes && (!t->reads_row || t->d.former)) {
        difference_of_closing(&t->d, &t->base, query_row_read_opt_out(q, t->out->row), &s->arena);
        t->reads_row = false;
        t->out->reason = NULL;
    }
    if (t->reads_row)
        keep_figure(s, t);
    return t->reads_row || !t->out->reason;
}

/* A row that has only inherited its key starts anew. */
static bool find_reuse(struct sync *s, struct sync_task *t, const struct sync_options *o)
{
    const struct difference_base base = t->base;
    const bool was_missed = sync_has_flag(t, SYNC_FLAG_KEPT);
    if (!s->file->keeps_deleted || !base.sent || !base.person ||
        !difference_is_other_row(&t->d, &base, t->out->row->figure, was_missed,
                                 o->is_backfill && !o->is_first))
        return true;
    sql_sent *archived = difference_archive(&t->base, t->out->row->figure, t->out->name, &s->arena);
    const bool is_read = find_difference(s, t, o);
    t->d.former = archived;
    t->d.former_person = base.person;
    return is_read;
}

/* Only a row with another person ends that. */
static void stay_erased(struct sync_task *t, const struct sync_options *o)
{
    t->out->outcome = SYNC_ERASED;
    t->out->reason = NULL;
    t->sends_no = false;
    if (!sync_is_dry(o))
        sync_mark(t, t->entry->flags & ~SENT_FLAG(UNFINISHED),
                  t->out->row ? t->out->row->hash : t->entry->hash);
}

/* The entry of a refused row has its key, so an erase must find it, also if it was never sent. */
static void name_unsent(struct sync *s, struct sync_task *t, const struct sync_options *o)
{
    if (sync_is_dry(o) || !t->writes || s->file->map.into ||
        (t->entry->own && !sync_has_flag(t, SYNC_FLAG_UNSENT)))
        return;
    const struct oneid_identity *id = query_row_read_strongest(s->file, t->out->row);
    const uint64_t person =
        id ? difference_digest(s->schema, id, &s->arena, &(struct bytes){0}) : 0;
    t->entry->flags |= SYNC_FLAG_UNSENT;
    t->entry->own = sync_pack_part(s, NULL, person);
    if (t->entry->own)
        t->entry->own->is_news = !s->file->closes_deleted && !o->is_backfill;
}

static enum error_code decide_row(struct sync *s, struct sync_task *t, const struct sync_options *o,
                                  struct error *err)
{
    const bool is_read = find_difference(s, t, o) && find_reuse(s, t, o);
    if (sync_has_flag(t, SENT_FLAG(ERASED)) && (!t->reads_row || t->d.person == t->base.person)) {
        stay_erased(t, o);
        return ERR_OK;
    }
    if (is_read && sync_judge_drop(s, t, !o->may_close && !sync_is_dry(o), err))
        return err->code;
    t->out->is_loss = is_read && t->d.is_loss;
    if (t->out->is_loss && (sync_is_dry(o) || !o->may_close)) {
        t->out->reason = NULL;
        make_wait(t, 0);
        return ERR_OK;
    }
    t->out->outcome = t->out->reason ? SYNC_REFUSED : SYNC_SENT;
    if (is_read && sync_is_dry(o)) {
        stop_waiting(t);
    } else if (!is_read || !announce(s, t)) {
        refuse(t, o, is_read ? TOO_LARGE : t->out->reason);
        name_unsent(s, t, o);
    }
    return ERR_OK;
}

enum error_code sync_decide(struct sync *s, struct sync_task *t, const struct sync_options *o,
                            struct error *err)
{
    const struct query_row *row = t->out->row;
    const bool is_erased = sync_has_flag(t, SENT_FLAG(ERASED));
    const bool is_same = row && row->hash == t->entry->hash;
    t->out->has_changed = row && !is_same && (t->entry->hash != 0 || t->out->is_new);
    t->is_contested = sync_has_flag(t, SYNC_FLAG_CONTESTED) ||
                      (row && !t->out->is_new && sync_is_unjudged(s->file, t->entry->flags));
    t->base.is_unsure = o->resends || t->entry->hash == 0 ||
                        sync_has_flag(t, SENT_FLAG(UNFINISHED) | SENT_FLAG(REFUSED));
    t->base.is_repeated = t->base.is_unsure && is_same && !sync_has_flag(t, SENT_FLAG(REFUSED));
    if (sync_has_flag(t, SENT_FLAG(GONE)) && !sync_has_flag(t, SENT_FLAG(UNFINISHED)))
        t->base.is_unsure = o->resends;
    if (is_erased && (is_same || !row)) {
        stay_erased(t, o);
        return ERR_OK;
    }
    if (is_erased && !sync_is_dry(o) && sync_reach_returned(s, t, err))
        return err->code;
    if (sync_has_flag(t, SYNC_FLAG_SPARED) && !is_erased && s->file) {
        bool is_open = false;
        if (!sync_unpack_base(s, t, err) ||
            handover_is_open(&s->handover, s->query, t->base.sent, &is_open, err))
            return err->code;
        if (is_open && !sync_has_flag(t, SENT_FLAGS_OPEN) &&
            (row ? is_same : sync_has_flag(t, SENT_FLAG(GONE))))
            return ERR_OK;
        t->has_sent_noes = !t->base.is_unsure;
        t->base.is_unsure = true;
    }
    if (is_same && !t->base.is_unsure && !sync_has_flag(t, SYNC_FLAG_PARTIAL)) {
        sync_mark(t, t->entry->flags & ~(SENT_FLAG(MISSING) | SYNC_FLAG_KEPT), t->entry->hash);
        return t->is_contested && !sync_unpack_base(s, t, err) ? err->code : ERR_OK;
    }
    if (!sync_unpack_base(s, t, err))
        return err->code;
    if (sync_has_flag(t, SYNC_FLAG_SPARED) && difference_is_closed(t->base.sent))
        difference_repeat_cell(t->base.sent, DIFFERENCE_CELL_CLOSED, &s->arena);
    if (!row)
        return decide_missing(s, t, o, err);
    const bool is_cut_off = !t->is_blocked && !is_erased && has_lost_join(s, t);
    bool is_walk_in = false; /* then its order has lost the buyer, and is not archived */
    if (is_cut_off && row->figure->kind != ONEID__V1__FEED_FIGURE__KIND__ORDER &&
        sync_finds_walk_in(s, t, &is_walk_in, err))
        return err->code;
    if (t->is_blocked)
        refuse(t, o, t->out->reason);
    else if (is_cut_off && !is_walk_in)
        keep(t, o);
    else
        return decide_row(s, t, o, err);
    return ERR_OK;
}
