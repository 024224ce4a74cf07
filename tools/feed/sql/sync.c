#include "sync_internal.h"

#include <base/alloc.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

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
    query_page_close(&s->other.page);
    arena_close(&s->other.arena);
    arena_close(&s->scratch);
    free(s);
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

/* With `query` 0, all are taken to be absent. */
static enum error_code read_entries(struct sync *s, uint32_t query, struct error *err)
{
    struct sent_name *names = difference_alloc(&s->arena, s->n_tasks, sizeof *names);
    Oneid__V1__SentRow **entries =
        (Oneid__V1__SentRow **)difference_alloc(&s->arena, s->n_tasks, sizeof(void *));
    for (size_t i = 0; i < s->n_tasks; i++) {
        names[i] = s->tasks[i].out->name;
        entries[i] = query ? NULL : sent_row_decode(bytes_of(NULL, 0), &s->arena);
        if (!query && !entries[i])
            return error_set(err, ERR_NOMEM, COMPLAINT_NO_MEMORY);
    }
    if (query && sent_rows_read(s->client, query, names, s->n_tasks, &s->arena, entries, err))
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

bool sync_unpack_base(struct sync *s, struct sync_task *t, struct error *err)
{
    t->base.revision = t->entry->revision;
    t->base.is_unfinished = sync_has_flag(t, SENT_FLAG(UNFINISHED));
    const bool is_unsent =
        sync_has_flag(t, SYNC_FLAG_UNSENT) && !sync_has_flag(t, SENT_FLAG(ERASED));
    t->base.person = t->entry->own && !is_unsent ? t->entry->own->person : 0;
    if (!unpack_part(s, t->entry->own, t->entry->revision, &t->base.sent, err))
        return false;
    t->out->sent = t->base.sent ? t->base.sent->figure : NULL;
    return true;
}

Oneid__V1__SentPart *sync_pack_part(struct sync *s, const sql_sent *sent, uint64_t person)
{
    Oneid__V1__SentPart *part = difference_alloc(&s->arena, 1, sizeof *part);
    *part = (Oneid__V1__SentPart){GENERATED(sent_part), .person = person};
    if (sent)
        part->content = sync_pack(sent, &s->arena);
    return sent || person ? part : NULL;
}

/* sync_send_rest must follow. */
static enum error_code send_announced(struct sync *s, const struct sync_options *o,
                                      struct error *err)
{
    if (sync_mark_others(s, o, err) || (s->file && sync_drop_identities(s, err)))
        return err->code;
    sync_send_first(s);
    return ERR_OK;
}

/* A refund that was handed on to another person cannot be sent again once its row is archived. */
static bool is_stranded(const struct sync *s, const struct sync_task *t)
{
    const sql_sent *sent = t->base.sent;
    return s->file && s->file->keeps_deleted && !t->out->row && !t->is_filtered &&
           t->entry->hash == 0 && sent && sent->n_records > 0 &&
           difference_is_refund(sent->records[0]);
}

/* Removals and bookings that an entry has announced may not have arrived. They must, before the
 * next change builds on them. The row's own message is made anew from the row. */
static enum error_code repeat_unfinished(struct sync *s, const struct sync_options *o,
                                         struct error *err)
{
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        t->sends = o->resends || sync_has_flag(t, SENT_FLAG(UNFINISHED));
        if (t->sends && !(sync_unpack_base(s, t, err) &&
                          unpack_part(s, t->entry->former, t->entry->revision, &t->d.former, err)))
            return err->code;
        if (t->d.former && is_stranded(s, t))
            t->d.former->n_removals = 0;
        t->d.own = t->base.sent;
        t->d.person = t->base.person;
        t->d.former_person = t->entry->former ? t->entry->former->person : 0;
        t->d.is_absent = sync_has_flag(t, SENT_FLAG(GONE));
    }
    if (send_announced(s, o, err) || sync_send_rest(s, err))
        return err->code;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->out->reason && t->base.sent) /* a refused booking is taken out */
            t->entry->own = sync_pack_part(s, t->base.sent, t->base.person);
        t->is_blocked &= t->out->row != NULL;
        t->out->reason = t->is_blocked ? t->out->reason : NULL;
        t->sends = false;
        t->d = (struct difference){0};
    }
    return ERR_OK;
}

/* --- step 2: what will be sent --- */

static size_t list_writes(const struct sync_task *tasks, size_t n_tasks, struct sent_write *writes)
{
    size_t n = 0;
    for (size_t i = 0; i < n_tasks; i++) {
        const struct sync_task *t = &tasks[i];
        if (t->writes)
            writes[n++] =
                (struct sent_write){.name = t->out->name, .action = t->action, .row = t->entry};
    }
    return n;
}

static void take_writes(struct sync_task *tasks, size_t n_tasks, const struct sent_write *writes)
{
    for (size_t i = 0; i < n_tasks; i++) {
        struct sync_task *t = &tasks[i];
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
}

/* Of both pages, so that they share one wait for the shards' logs. */
static enum error_code write_entries(struct sync *s, struct error *err)
{
    const struct sync_other *o = &s->other;
    struct sent_write *writes =
        difference_alloc(&s->arena, s->n_tasks + o->n_tasks, sizeof *writes);
    const size_t n_own = list_writes(s->tasks, s->n_tasks, writes);
    const size_t n = n_own + list_writes(o->tasks, o->n_tasks, writes + n_own);
    if (n > 0 && sent_rows_write(s->client, s->query, writes, n, err) != ERR_OK)
        return err->code;
    take_writes(s->tasks, s->n_tasks, writes);
    take_writes(o->tasks, o->n_tasks, writes + n_own);
    return ERR_OK;
}

/* --- step 4: what has become of it --- */

static void finish(struct sync *s, struct sync_task *t)
{
    Oneid__V1__SentRow *entry = t->entry;
    struct difference *d = &t->d;
    const uint32_t done = entry->flags & ~SENT_FLAG(UNFINISHED);
    if (!t->out->row && !difference_needs_marker(d->own)) {
        sync_set_action(t, SENT_ACTION(DELETE));
        return;
    }
    if (!t->out->reason && !t->is_erased && !t->is_contested && !t->is_spared) {
        sync_set_action(t, SENT_ACTION(FINISH));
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
    entry->own = sync_pack_part(s, d->own, d->person);
    entry->former = sync_pack_part(s, d->former, d->former_person);
    sync_set_action(t, SENT_ACTION(AMEND));
}

/* --- the procedure --- */

static enum error_code decide_all(struct sync *s, const struct sync_options *o, struct error *err)
{
    for (size_t i = 0; i < s->n_tasks; i++) {
        if (sync_decide(s, &s->tasks[i], o, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

static enum error_code launch(struct sync *s, const struct sync_options *o, struct error *err)
{
    s->is_loading = o->is_backfill;
    return sync_spare_open_people(s, err) ? err->code : send_announced(s, o, err);
}

/* Leaves the last write of the entries to the caller. */
static enum error_code land(struct sync *s, struct error *err)
{
    if (sync_send_rest(s, err) || sync_link_closed(s, err))
        return err->code;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (sync_return_consents(s, t, err) != ERR_OK ||
            sync_settle_identities(s, t, err) != ERR_OK)
            return err->code;
        if (t->sends)
            finish(s, t);
        if (t->lacks_order && sync_follow_receipt(s, t, err) != ERR_OK)
            return err->code;
    }
    return sync_follow_merges(s, err);
}

static enum error_code follow_rows(struct sync *s, const struct sync_options *o, struct error *err)
{
    if ((!sync_is_dry(o) && repeat_unfinished(s, o, err)) || decide_all(s, o, err) ||
        (!o->is_preview && write_entries(s, err)))
        return err->code;
    if (sync_is_dry(o))
        return ERR_OK;
    return launch(s, o, err) || land(s, err) ? err->code : write_entries(s, err);
}

static void begin(struct sync *s, uint32_t query, struct query_file *file,
                  const struct schema *schema)
{
    arena_reset(&s->arena);
    s->query = query;
    s->file = file;
    s->schema = s->handover.schema = schema;
    buf_reset(&s->handover.queries);
    s->other.n_tasks = s->is_flying ? s->other.n_tasks : 0;
}

/* Step 1. With `are_new`, it reads no entry: a write fails if there is one. */
static enum error_code read_page(struct sync *s, const struct sync_query *q,
                                 const struct bytes *keys, size_t n, bool are_new,
                                 struct error *err)
{
    begin(s, q->number, q->file, q->file->map.schema);
    s->handover.query = q;
    struct sent_name *names = difference_alloc(&s->arena, n, sizeof *names);
    for (size_t i = 0; i < n; i++)
        names[i] = sent_name_of(keys[i]);
    list_tasks(s, keys, names, n, &s->result);
    if (n == 0)
        return ERR_OK;
    const struct sql_answer *answer = NULL;
    enum error_code rc = read_entries(s, are_new ? 0 : s->query, err);
    if (rc == ERR_OK)
        rc = q->read(q->ctx, keys, n, &answer, err);
    s->page.keeps_events = are_new;
    if (rc == ERR_OK)
        rc = query_page_fill(&s->page, q->file, answer, err);
    if (rc != ERR_OK)
        return rc;
    s->result.n_strays = s->page.n_rows;
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        t->out->row = query_page_find(&s->page, t->out->name);
        s->result.n_strays -= t->out->row != NULL;
    }
    return sync_find_filtered(s, q, err);
}

static void refuse_left_out(struct sync *s)
{
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->left_out && (t->out->outcome == SYNC_SAME || t->out->outcome == SYNC_SENT)) {
            t->out->outcome = SYNC_REFUSED;
            t->out->reason = t->left_out;
        }
    }
}

enum error_code sync_page(struct sync *s, const struct sync_query *q, const struct bytes *keys,
                          size_t n, const struct sync_options *options, struct sync_result *out,
                          struct error *err)
{
    assert(q->file->schema && (q->number || options->is_preview) && !s->is_flying);
    enum error_code rc = read_page(s, q, keys, n, false, err);
    *out = s->result;
    if (rc != ERR_OK || n == 0)
        return rc;
    rc = follow_rows(s, options, err);
    if (!options->is_preview)
        refuse_left_out(s);
    return rc;
}

static void turn_page(struct sync *s)
{
    const struct sync_other o = s->other;
    s->other = (struct sync_other){s->page, s->tasks, s->n_tasks, s->arena, s->result};
    s->page = o.page;
    s->tasks = o.tasks;
    s->n_tasks = o.n_tasks;
    s->arena = o.arena;
    s->result = o.result;
}

/* The new page sends once the one before has all its answers, so old orders still come first. */
enum error_code sync_load(struct sync *s, const struct sync_query *q, const struct bytes *keys,
                          size_t n, const struct sync_options *options, struct sync_result *out,
                          struct error *err)
{
    const bool has_former = s->is_flying;
    assert(q->file->schema && q->number && !sync_is_dry(options) && !options->resends);
    *out = (struct sync_result){0};
    turn_page(s);
    enum error_code rc = read_page(s, q, keys, n, true, err);
    if (rc == ERR_OK && s->result.n_strays > 0)
        rc = error_set(err, ERR_CONFLICT, "the answer has rows with other keys");
    if (rc == ERR_OK)
        rc = decide_all(s, options, err);
    turn_page(s);
    if (has_former && rc != ERR_OK)
        (void)sync_send_rest(s, &(struct error){0});
    if (rc != ERR_OK || (has_former && land(s, err)) || write_entries(s, err))
        return err->code;
    refuse_left_out(s);
    if (has_former)
        *out = s->result;
    turn_page(s);
    return n > 0 ? launch(s, options, err) : ERR_OK;
}

enum error_code sync_refuse(struct sync *s, uint32_t query, struct bytes key, struct error *err)
{
    const struct sent_name name = sent_name_of(key);
    struct arena kept = s->arena; /* the key may lie in the last result */
    s->arena = (struct arena){0};
    begin(s, query, NULL, NULL);
    list_tasks(s, &key, &name, 1, &(struct sync_result){0});
    enum error_code rc = read_entries(s, s->query, err);
    if (rc == ERR_OK && !sync_has_flag(s->tasks, SENT_FLAG(ERASED))) {
        const Oneid__V1__SentRow *entry = s->tasks->entry;
        sync_mark(s->tasks, (entry->flags & ~SENT_FLAG(MISSING)) | SENT_FLAG(REFUSED), entry->hash);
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
    return read_entries(s, s->query, err) != ERR_OK ? err->code : follow_rows(s, &options, err);
}
