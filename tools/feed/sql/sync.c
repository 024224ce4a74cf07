#include "sync_internal.h"

#include <base/alloc.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    ENTRY_SPARE_BYTES = 256, /* for what the shard and later marks add */
    KEY_KEPT_MAX = 4096      /* bytes; a row with a longer key is refused anyway */
};

#define TOO_LARGE                                                                                  \
    CODED(query_row_too_wide, "the row has too many cells or tags; select fewer of them")

struct sync *sync_open(struct oneid_client *client)
{
    struct sync *s = zalloc_or_abort(sizeof *s);
    s->client = s->handover.client = client;
    sync_open_feeder(s);
    return s;
}

void sync_close(struct sync *s)
{
    if (!s)
        return;
    feeder_close(&s->feeder);
    handover_close(&s->handover);
    buf_free(&s->flights);
    query_page_close(&s->page);
    arena_close(&s->arena);
    arena_close(&s->scratch);
    free(s);
}

static bool has_flag(const struct sync_task *t, uint32_t flags)
{
    return (t->entry->flags & flags) != 0;
}

/* --- step 1: the entries --- */

static int compare_rows(const void *a, const void *b)
{
    return sent_name_compare(((const struct sync_row *)a)->name,
                             ((const struct sync_row *)b)->name);
}

/* `keys` may be NULL. */
static void list_tasks(struct sync *s, const struct bytes *keys, const struct sent_name *names,
                       size_t n, struct sync_result *out)
{
    struct sync_row *rows = difference_alloc(&s->arena, n, sizeof *rows);
    bool *has_task = difference_alloc(&s->arena, n, sizeof *has_task);
    size_t n_rows = 0;
    for (size_t i = 0; i < n; i++)
        rows[i] = (struct sync_row){.name = names[i], .key = keys ? keys[i] : bytes_of(NULL, 0)};
    qsort(rows, n, sizeof *rows, compare_rows);
    for (size_t i = 0; i < n; i++) {
        if (n_rows == 0 || compare_rows(&rows[n_rows - 1], &rows[i]) != 0)
            rows[n_rows++] = rows[i];
    }
    s->tasks = difference_alloc(&s->arena, n_rows, sizeof *s->tasks);
    s->n_tasks = 0;
    for (size_t i = 0; i < n; i++) {
        struct sync_row *row =
            bsearch(&(struct sync_row){.name = names[i]}, rows, n_rows, sizeof *rows, compare_rows);
        assert(row);
        if (!has_task[row - rows])
            s->tasks[s->n_tasks++].out = row;
        has_task[row - rows] = true;
    }
    *out = (struct sync_result){.rows = rows, .n_rows = n_rows};
}

static enum error_code read_entries(struct sync *s, struct error *err)
{
    struct sent_name *names = difference_alloc(&s->arena, s->n_tasks, sizeof *names);
    Oneid__V1__SentRow **entries =
        (Oneid__V1__SentRow **)difference_alloc(&s->arena, s->n_tasks, sizeof(void *));
    for (size_t i = 0; i < s->n_tasks; i++) {
        names[i] = s->tasks[i].out->name;
        entries[i] = s->query ? NULL : sent_row_decode(bytes_of(NULL, 0), &s->arena);
        if (!s->query && !entries[i])
            return error_set(err, ERR_NOMEM, COMPLAINT_NO_MEMORY);
    }
    if (s->query && sent_rows_read(s->client, s->query, names, s->n_tasks, &s->arena, entries, err))
        return err->code;
    for (size_t i = 0; i < s->n_tasks; i++) {
        s->tasks[i].entry = entries[i];
        s->tasks[i].out->is_new = entries[i]->revision == 0;
    }
    return ERR_OK;
}

/* False: it is malformed. */
static bool unpack_part(struct sync *s, const Oneid__V1__SentPart *part, uint64_t revision,
                        sql_sent **out, struct error *err)
{
    if (*out || !part || part->content.len == 0)
        return true;
    *out = generated_unpack(&oneid__v1__sql_sent__descriptor, bytes_of_binary(part->content),
                            &s->arena, err);
    for (size_t i = 0; *out && i < (*out)->n_records; i++) {
        if ((*out)->records[i]->revision == 0)
            (*out)->records[i]->revision = revision;
    }
    return *out != NULL;
}

static bool unpack_base(struct sync *s, struct sync_task *t, struct error *err)
{
    t->base.revision = t->entry->revision;
    t->base.is_unfinished = has_flag(t, SENT_FLAG(UNFINISHED));
    const bool is_unsent = has_flag(t, SYNC_FLAG_UNSENT) && !has_flag(t, SENT_FLAG(ERASED));
    t->base.person = t->entry->own && !is_unsent ? t->entry->own->person : 0;
    if (!unpack_part(s, t->entry->own, t->entry->revision, &t->base.sent, err))
        return false;
    t->out->sent = t->base.sent ? t->base.sent->figure : NULL;
    return true;
}

static Oneid__V1__SentPart *pack_part(struct sync *s, const sql_sent *sent, uint64_t person)
{
    Oneid__V1__SentPart *part = difference_alloc(&s->arena, 1, sizeof *part);
    *part = (Oneid__V1__SentPart){GENERATED(sent_part), .person = person};
    if (sent)
        part->content = sync_pack(sent, &s->arena);
    return sent || person ? part : NULL;
}

static enum error_code send_announced(struct sync *s, const struct sync_options *o,
                                      struct error *err)
{
    if (s->file && sync_mark_twins(s, o->is_backfill, err) != ERR_OK)
        return err->code;
    return sync_send(s, err);
}

/* Removals and bookings that an entry has announced may not have arrived. They must, before the
 * next change builds on them. The row's own message is made anew from the row. */
static enum error_code repeat_unfinished(struct sync *s, const struct sync_options *o,
                                         struct error *err)
{
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        t->sends = o->resends || has_flag(t, SENT_FLAG(UNFINISHED));
        if (t->sends && !(unpack_base(s, t, err) &&
                          unpack_part(s, t->entry->former, t->entry->revision, &t->d.former, err)))
            return err->code;
        t->d.own = t->base.sent;
        t->d.person = t->base.person;
        t->d.former_person = t->entry->former ? t->entry->former->person : 0;
        t->d.is_absent = has_flag(t, SENT_FLAG(GONE));
    }
    if (send_announced(s, o, err) != ERR_OK)
        return err->code;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->out->reason && t->base.sent) /* a refused booking is taken out */
            t->entry->own = pack_part(s, t->base.sent, t->base.person);
        t->is_blocked &= t->out->row != NULL;
        t->out->reason = t->is_blocked ? t->out->reason : NULL;
        t->sends = false;
        t->d = (struct difference){0};
    }
    return ERR_OK;
}

/* --- step 2: what will be sent --- */

static void set_action(struct sync_task *t, Oneid__V1__SentAction action)
{
    t->writes = true;
    t->action = action;
}

/* Changes nothing but the flags and the hash. */
static void mark(struct sync_task *t, uint32_t flags, uint64_t hash)
{
    Oneid__V1__SentRow *entry = t->entry;
    if (entry->flags == flags && entry->hash == hash)
        return;
    entry->flags = flags;
    entry->hash = hash;
    entry->missing_ms = flags & SENT_FLAG(MISSING) ? entry->missing_ms : 0;
    if (entry->revision == 0 && t->out->key.len <= KEY_KEPT_MAX)
        entry->key = binary_of_bytes(t->out->key);
    set_action(t, entry->revision ? SENT_ACTION(AMEND) : SENT_ACTION(WRITE));
}

static void stop_waiting(struct sync_task *t)
{
    mark(t, t->entry->flags & ~SENT_FLAG(MISSING), t->entry->hash);
}

/* `since_ms` is 0 for a row that the database has. */
static void make_wait(struct sync_task *t, msec_t since_ms)
{
    t->out->begins_wait = !has_flag(t, SENT_FLAG(MISSING));
    if (!has_flag(t, SENT_FLAG(MISSING)) || (t->entry->missing_ms == 0) != (since_ms == 0)) {
        t->entry->flags |= SENT_FLAG(MISSING);
        t->entry->missing_ms = (uint64_t)since_ms;
        set_action(t, SENT_ACTION(AMEND));
    }
    t->out->outcome = since_ms ? SYNC_MISSING : SYNC_HELD;
}

static bool is_dry(const struct sync_options *o)
{
    return o->is_dry || o->is_preview;
}

/* The last version stays. Its cells count as unsure while the entry has the flag. */
static void refuse(struct sync_task *t, const struct sync_options *o, const char *reason)
{
    const uint32_t settled = SENT_FLAG(MISSING) | SENT_FLAG(GONE) | SYNC_FLAG_CONTESTED |
                             (t->is_blocked ? 0 : SENT_FLAG(UNFINISHED));
    t->out->outcome = SYNC_REFUSED;
    t->out->reason = reason;
    t->sends_no = t->out->row && !is_dry(o);
    if (is_dry(o))
        stop_waiting(t);
    else
        mark(t, (t->entry->flags & ~settled) | SENT_FLAG(REFUSED),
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
                                        (row ? 0 : SENT_FLAG(GONE)) |
                                        (t->out->reason ? SENT_FLAG(REFUSED) : 0) |
                                        (difference_is_closed(d->own) ? SYNC_FLAG_CLOSED : 0),
                               .key = row ? binary_of_bytes(row->key) : t->entry->key,
                               .own = pack_part(s, d->own, d->person),
                               .former = pack_part(s, d->former, d->former_person)};
    if (next.own && d->own) /* another table may have had an erased row with this key */
        next.own->is_news = d->own->n_cells == 0 && !d->own->is_backfill;
    if (protobuf_c_message_get_packed_size(&next.base) > SENT_ROW_BYTES_MAX - ENTRY_SPARE_BYTES)
        return false;
    t->is_erased &= d->person == t->base.person;
    *t->entry = next;
    t->entry->flags |= t->is_erased ? SENT_FLAG(ERASED) : 0;
    t->sends = has_messages(d);
    const bool is_needless = !row && !t->sends && !difference_needs_marker(d->own);
    set_action(t, is_needless ? SENT_ACTION(DELETE) : SENT_ACTION(WRITE));
    return true;
}

static enum difference_absence absence_of(const struct query_file *q)
{
    return !q ? DIFFERENCE_TAKES_BACK : q->closes_deleted ? DIFFERENCE_CLOSES : DIFFERENCE_CLEARS;
}

static void keep(struct sync_task *t, const struct sync_options *o)
{
    t->out->outcome = SYNC_KEPT;
    if (is_dry(o))
        stop_waiting(t);
    else
        mark(t, 0, t->base.is_unsure ? 0 : t->entry->hash);
}

/* An archiver may delete the items before their order, whose amount may be their sum. */
static bool has_lost_amount(const struct sync *s, const struct sync_task *t)
{
    const Oneid__V1__FeedFigure *f = t->out->row->figure;
    return s->file->keeps_deleted && t->base.sent && t->base.sent->has_lines && f &&
           f->kind == ONEID__V1__FEED_FIGURE__KIND__ORDER && f->n_lines == 0 && !f->has_amount;
}

static enum error_code decide_missing(struct sync *s, struct sync_task *t,
                                      const struct sync_options *o, struct error *err)
{
    const Oneid__V1__SentRow *entry = t->entry;
    if (entry->revision == 0 || !sync_is_missed(entry->flags))
        return ERR_OK;
    difference_of_absence(&t->d, &t->base, absence_of(s->file), &s->arena);
    if (t->d.is_loss && s->file && s->file->keeps_deleted) {
        keep(t, o);
        return ERR_OK;
    }
    const msec_t now_ms = clock_wall_ms();
    const msec_t since_ms = entry->missing_ms ? (msec_t)entry->missing_ms : now_ms;
    t->out->is_loss = t->d.is_loss;
    if (t->d.is_loss && (is_dry(o) || !o->may_remove || since_ms > o->missing_before_ms)) {
        make_wait(t, since_ms);
        return ERR_OK;
    }
    t->out->outcome = SYNC_REMOVED;
    if (is_dry(o))
        return ERR_OK;
    bool has_returned = false; /* under another key */
    if (t->d.sends_row && difference_is_closed(t->d.own) && has_flag(t, SENT_FLAG(MISSING)) &&
        handover_has_open_row(&s->handover, s->query, t->d.person, &has_returned, err) != ERR_OK)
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
    t->d.own->figure->n_lines = 0;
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
        t->sends_no = !is_dry(o);
    } else {
        const bool is_news =
            o->is_first && t->base.sent && !t->base.is_unsure && !has_flag(t, SENT_FLAG(GONE));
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

/* Only a row with another person ends that. */
static void stay_erased(struct sync_task *t, const struct sync_options *o)
{
    t->out->outcome = SYNC_ERASED;
    t->out->reason = NULL;
    t->sends_no = false;
    if (!is_dry(o))
        mark(t, t->entry->flags & ~SENT_FLAG(UNFINISHED),
             t->out->row ? t->out->row->hash : t->entry->hash);
}

/* The entry of a refused row has its key, so an erase must find it, also if it was never sent. */
static void name_unsent(struct sync *s, struct sync_task *t, const struct sync_options *o)
{
    if (is_dry(o) || !t->writes || s->file->map.into ||
        (t->entry->own && !has_flag(t, SYNC_FLAG_UNSENT)))
        return;
    const struct oneid_identity *id = query_row_read_strongest(s->file, t->out->row);
    const uint64_t person =
        id ? difference_digest(s->schema, id, &s->arena, &(struct bytes){0}) : 0;
    t->entry->flags |= SYNC_FLAG_UNSENT;
    t->entry->own = pack_part(s, NULL, person);
    if (t->entry->own)
        t->entry->own->is_news = !s->file->closes_deleted && !o->is_backfill;
}

static void decide_row(struct sync *s, struct sync_task *t, const struct sync_options *o)
{
    const bool is_read = find_difference(s, t, o);
    if (has_flag(t, SENT_FLAG(ERASED)) && (!t->reads_row || t->d.person == t->base.person)) {
        stay_erased(t, o);
        return;
    }
    t->out->is_loss = is_read && t->d.is_loss;
    if (t->out->is_loss && (is_dry(o) || !o->may_close)) {
        t->out->reason = NULL;
        make_wait(t, 0);
        return;
    }
    t->out->outcome = t->out->reason ? SYNC_REFUSED : SYNC_SENT;
    if (is_read && is_dry(o)) {
        stop_waiting(t);
    } else if (!is_read || !announce(s, t)) {
        refuse(t, o, is_read ? TOO_LARGE : t->out->reason);
        name_unsent(s, t, o);
    }
}

static enum error_code decide(struct sync *s, struct sync_task *t, const struct sync_options *o,
                              struct error *err)
{
    const struct query_row *row = t->out->row;
    const bool is_erased = has_flag(t, SENT_FLAG(ERASED));
    const bool is_same = row && row->hash == t->entry->hash;
    t->is_contested = has_flag(t, SYNC_FLAG_CONTESTED);
    t->base.is_unsure = o->resends || t->entry->hash == 0 ||
                        has_flag(t, SENT_FLAG(UNFINISHED) | SENT_FLAG(REFUSED));
    t->base.is_repeated = t->base.is_unsure && is_same && !has_flag(t, SENT_FLAG(REFUSED));
    if (has_flag(t, SENT_FLAG(GONE)) && !has_flag(t, SENT_FLAG(UNFINISHED)))
        t->base.is_unsure = o->resends;
    if (is_erased && (is_same || !row)) {
        stay_erased(t, o);
        return ERR_OK;
    }
    if (has_flag(t, SYNC_FLAG_SPARED) && !is_erased && s->file) {
        bool is_open = false;
        if (!unpack_base(s, t, err) ||
            handover_is_open(&s->handover, s->query, s->schema, t->base.sent, &is_open, err))
            return err->code;
        if (is_open && !has_flag(t, SENT_FLAGS_OPEN) &&
            (row ? is_same : has_flag(t, SENT_FLAG(GONE))))
            return ERR_OK;
        t->has_sent_noes = !t->base.is_unsure;
        t->base.is_unsure = true;
    }
    if (is_same && !t->base.is_unsure && !has_flag(t, SYNC_FLAG_PARTIAL)) {
        stop_waiting(t);
        return t->is_contested && !unpack_base(s, t, err) ? err->code : ERR_OK;
    }
    if (!unpack_base(s, t, err))
        return err->code;
    if (has_flag(t, SYNC_FLAG_SPARED) && difference_is_closed(t->base.sent))
        difference_repeat_closing(t->base.sent, &s->arena);
    if (!row)
        return decide_missing(s, t, o, err);
    if (t->is_blocked)
        refuse(t, o, t->out->reason);
    else if (!is_erased && has_lost_amount(s, t))
        keep(t, o);
    else
        decide_row(s, t, o);
    return ERR_OK;
}

static enum error_code write_entries(struct sync *s, struct error *err)
{
    struct sent_write *writes = difference_alloc(&s->arena, s->n_tasks, sizeof *writes);
    size_t n = 0;
    for (const struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->writes)
            writes[n++] =
                (struct sent_write){.name = t->out->name, .action = t->action, .row = t->entry};
    }
    if (n > 0 && sent_rows_write(s->client, s->query, writes, n, err) != ERR_OK)
        return err->code;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (!t->writes)
            continue;
        const Oneid__V1__SentOutcome outcome = (writes++)->outcome;
        t->writes = false;
        if (outcome == SENT_OUTCOME(TAKEN))
            continue;
        t->out->outcome = outcome == SENT_OUTCOME(OF_ERASED) ? SYNC_ERASED : SYNC_RACED;
        t->out->reason = NULL;
        t->sends = t->sends_no = t->is_contested = false;
    }
    return ERR_OK;
}

/* A person with an open row is not closed. The page's entries are written, so two rows that close
 * together see each other as closed. */
static enum error_code spare_open_people(struct sync *s, struct error *err)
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

/* --- step 4: what has become of it --- */

static enum error_code settle_identities(struct sync *s, struct sync_task *t, struct error *err)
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
        mark(t,
             (t->entry->flags & ~(uint32_t)SYNC_FLAG_CONTESTED) |
                 (t->is_contested ? SYNC_FLAG_CONTESTED : 0),
             t->entry->hash);
    return ERR_OK;
}

static bool may_be_merged(const struct sync *s, const struct sync_task *t)
{
    return t->out->outcome == SYNC_SAME && s->file && has_flag(t, SYNC_FLAG_CLOSED) &&
           !has_flag(t, SYNC_FLAG_SPARED) && t->entry->own && t->entry->own->content.len > 0;
}

/* A row that has closed before its member was merged with an open one is spared afterwards. The
 * page's profiles are asked for together, and each call is waited for, also after an error. */
static enum error_code follow_merges(struct sync *s, struct error *err)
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
        if (unpack_base(s, t, err))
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
            mark(t, t->entry->flags | SYNC_FLAG_SPARED, t->entry->hash);
            set_action(t, SENT_ACTION(WRITE)); /* its next closing must rank above the reopening */
        }
    }
    return rc;
}

static void finish(struct sync *s, struct sync_task *t)
{
    Oneid__V1__SentRow *entry = t->entry;
    struct difference *d = &t->d;
    const uint32_t done = entry->flags & ~SENT_FLAG(UNFINISHED);
    if (!t->out->row && !difference_needs_marker(d->own)) {
        set_action(t, SENT_ACTION(DELETE));
        return;
    }
    if (!t->out->reason && !t->is_erased && !t->is_contested && !t->is_spared) {
        set_action(t, SENT_ACTION(FINISH));
        return;
    }
    if (t->is_blocked)
        *d = (struct difference){.own = t->base.sent, .person = t->base.person};
    else if (t->is_stopped)
        difference_keep_last(d, &t->base, &s->arena);
    if (t->out->reason)
        t->out->outcome = SYNC_REFUSED;
    entry->flags = done | (t->is_erased ? SENT_FLAG(ERASED) : 0) |
                   (t->out->reason && t->out->row ? SENT_FLAG(REFUSED) : 0) |
                   (t->is_contested ? SYNC_FLAG_CONTESTED : 0) |
                   (t->is_spared ? SYNC_FLAG_SPARED : 0);
    entry->own = pack_part(s, d->own, d->person);
    entry->former = pack_part(s, d->former, d->former_person);
    set_action(t, SENT_ACTION(AMEND));
}

/* --- the procedure --- */

static enum error_code follow_rows(struct sync *s, const struct sync_options *o, struct error *err)
{
    if (!is_dry(o) && repeat_unfinished(s, o, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; i < s->n_tasks; i++) {
        if (decide(s, &s->tasks[i], o, err) != ERR_OK)
            return err->code;
    }
    if (!o->is_preview && write_entries(s, err) != ERR_OK)
        return err->code;
    if (is_dry(o))
        return ERR_OK;
    s->is_loading = o->is_backfill;
    if (spare_open_people(s, err) != ERR_OK || send_announced(s, o, err) != ERR_OK)
        return err->code;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (sync_return_consents(s, t, err) != ERR_OK || settle_identities(s, t, err) != ERR_OK)
            return err->code;
        if (t->sends)
            finish(s, t);
    }
    return follow_merges(s, err) != ERR_OK ? err->code : write_entries(s, err);
}

static void begin(struct sync *s, uint32_t query, struct query_file *file,
                  const struct schema *schema)
{
    arena_reset(&s->arena);
    s->query = query;
    s->file = file;
    s->schema = schema;
}

enum error_code sync_page(struct sync *s, const struct sync_query *q, const struct bytes *keys,
                          size_t n, const struct sync_options *options, struct sync_result *out,
                          struct error *err)
{
    assert(q->file->schema && (q->number || options->is_preview));
    begin(s, q->number, q->file, q->file->map.schema);
    struct sent_name *names = difference_alloc(&s->arena, n, sizeof *names);
    for (size_t i = 0; i < n; i++)
        names[i] = sent_name_of(keys[i]);
    list_tasks(s, keys, names, n, out);
    if (n == 0)
        return ERR_OK;
    const struct sql_answer *answer = NULL;
    enum error_code rc = read_entries(s, err);
    if (rc == ERR_OK)
        rc = q->read(q->ctx, keys, n, &answer, err);
    if (rc == ERR_OK)
        rc = query_page_fill(&s->page, q->file, answer, err);
    if (rc != ERR_OK)
        return rc;
    out->n_strays = s->page.n_rows;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        t->out->row = query_page_find(&s->page, t->out->name);
        out->n_strays -= t->out->row != NULL;
    }
    rc = follow_rows(s, options, err);
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks && !options->is_preview; t++) {
        if (t->left_out && (t->out->outcome == SYNC_SAME || t->out->outcome == SYNC_SENT)) {
            t->out->outcome = SYNC_REFUSED;
            t->out->reason = t->left_out;
        }
    }
    return rc;
}

enum error_code sync_refuse(struct sync *s, uint32_t query, struct bytes key, struct error *err)
{
    const struct sent_name name = sent_name_of(key);
    struct arena kept = s->arena; /* the key may lie in the last result */
    s->arena = (struct arena){0};
    begin(s, query, NULL, NULL);
    list_tasks(s, &key, &name, 1, &(struct sync_result){0});
    enum error_code rc = read_entries(s, err);
    if (rc == ERR_OK && !has_flag(s->tasks, SENT_FLAG(ERASED))) {
        const Oneid__V1__SentRow *entry = s->tasks->entry;
        mark(s->tasks, (entry->flags & ~SENT_FLAG(MISSING)) | SENT_FLAG(REFUSED), entry->hash);
        rc = write_entries(s, err);
    }
    arena_close(&s->arena);
    s->arena = kept;
    return rc;
}

enum error_code sync_remove(struct sync *s, uint32_t query, const struct schema *schema,
                            const struct sent_name *names, size_t n, struct sync_result *out,
                            struct error *err)
{
    const struct sync_options options = {.may_remove = true, .missing_before_ms = INT64_MAX};
    begin(s, query, NULL, schema);
    list_tasks(s, NULL, names, n, out);
    if (n == 0)
        return ERR_OK;
    return read_entries(s, err) != ERR_OK ? err->code : follow_rows(s, &options, err);
}
