#include "tracker.h"

#include "difference.h"
#include "read_back.h"

#include <base/arena_must.h>
#include <base/order.h>

#include <assert.h>

/* So many single keys in a row time out only if the query is slow for every key. */
enum { TIMEOUTS_MAX = 3 };

enum error_code tracker_bind(struct tracker *t, struct error *err)
{
    struct tracker_shared *s = t->shared;
    bool has_members = false, is_unsure = false;
    for (const struct tracker *e = t - t->place; e < t; e++) {
        has_members |= e->file.closes_deleted;
        is_unsure |= e->file.head_hash == 0; /* it has never been bound */
    }
    is_unsure &= !has_members;
    t->bound_schema = 0;
    s->spellings.client = s->client;
    t->file.spellings = &s->spellings;
    t->file.place = t->place;
    if (paging_describe(&t->paging, err) ||
        (!t->file.head_hash && changed_check_since(&t->paging, err)) ||
        query_file_bind(&t->file, s->facts.schema, &t->paging.shape, err))
        return err->code;
    for (const struct tracker *earlier = t - t->place; earlier < t; earlier++) {
        if (query_file_check_pair(&earlier->file, &t->file, err))
            return err->code;
    }
    query_file_rank(&t->file, &has_members);
    if (!t->file.map.source[0]) /* outside the mapping's hash, so a renamed feed resends nothing */
        t->file.map.source = s->feed->name;
    if (is_unsure && has_members)
        return error_set(err, ERR_CONFLICT,
                         CODED(sql_rank_unknown, "it waits for an earlier query, which may be that "
                                                 "of the members; correct that one"));
    sql_totals_declare(s->totals, t->place, &t->file.map, t->file.keys.compare_where);
    t->bound_schema = s->facts.schema_hash;
    return ERR_OK;
}

void tracker_move(struct tracker *t, enum query_move move)
{
    state_move(&t->work.state, move, t->work.progress, t->file.hash);
}

bool tracker_is_judged(const struct tracker *t)
{
    return state_sends(t->work.state);
}

void tracker_want_pass(struct tracker *t)
{
    tracker_move(t, MOVE_WISH);
}

uint64_t tracker_known(const struct sent_counts *counts)
{
    return excess_u64(counts->all, counts->gone + counts->erased);
}

void tracker_refuse(struct tracker *t, struct bytes key, const char *reason)
{
    sql_report_refuse_row(&t->shared->report, t->place, key, reason);
    t->work.unlisted_erased = 0; /* its entry may be erased already */
}

void tracker_check_identities(struct tracker *t, const struct query_row *row)
{
    read_back_check_links(t, row);
    if (row->differs_in_case)
        tracker_refuse(t, row->key,
                       CODED(sql_case_differs,
                             "another row has an identity in another case of letters, which makes "
                             "two people; correct it, or select it from the members' table"));
}

/* Tells the file what its page needs. The progress then points to the file's unknown birthdays. A
 * page that is tried again must not count its birthdays twice. */
static void prepare_file(struct tracker *t, const struct tracker_batch *batch, size_t at)
{
    Oneid__Feed__QueryProgress *p = t->work.progress;
    struct birthdays *b = &t->file.birthdays;
    for (b->n = 0; b->n < min_u64(p->n_unknown_birthdays, BIRTHDAYS_MAX); b->n++)
        b->unknown[b->n] = p->unknown_birthdays[b->n];
    p->unknown_birthdays = b->unknown;
    t->file.pass = t->work.pass;
    t->file.is_scanning = batch == &t->work.full.batch && t->work.state.pass != PASS_MERGES &&
                          at >= t->work.full.counted;
}

/* A page may show that earlier rows were sent with a wrong birthday or spelling. */
static void take_findings(struct tracker *t)
{
    Oneid__Feed__QueryProgress *p = t->work.progress;
    if (t->file.birthdays.n > p->n_unknown_birthdays && (p->passed_file || t->work.full.rows))
        tracker_want_pass(t);
    p->n_unknown_birthdays = t->file.birthdays.n;
    t->file.is_scanning = false;
    const bool has_spellings = t->shared->spellings.members >> t->place & 1;
    t->shared->must_store |= has_spellings && !p->has_spellings;
    p->has_spellings = has_spellings || (p->has_spellings && !t->work.has_read_all);
    uint64_t *outdated = &t->shared->spellings.outdated;
    for (struct tracker *e = t - t->place; *outdated; e++, *outdated >>= 1) {
        if (*outdated & 1)
            tracker_want_pass(e);
    }
}

static void take_kept(struct tracker *t, struct sent_name name, const Oneid__V1__FeedFigure *f)
{
    comparison_take_outcome(t, &(struct sync_row){.name = name, .outcome = SYNC_KEPT, .sent = f});
}

static void take_outcome(struct tracker *t, const struct sync_row *r)
{
    for (size_t i = 0; r->moves_refunds && i < t->shared->feed->n_queries; i++) {
        (t - t->place)[i].work.is_counted = false;
        (t - t->place)[i].work.removal.due_ms = 0;
    }
    if (r->archive.id)
        take_kept(t, r->archive, r->archived);
    comparison_take_outcome(t, r);
    if (r->outcome == SYNC_REFUSED)
        tracker_refuse(t, r->key, r->reason);
    else
        sql_report_accept(&t->shared->report, t->place, r->name.id);
    if (r->row && (r->outcome == SYNC_SENT || r->outcome == SYNC_SAME))
        tracker_check_identities(t, r->row);
    if (r->outcome == SYNC_SENT || r->outcome == SYNC_REMOVED) {
        ++*(r->outcome == SYNC_SENT ? &t->report->sent : &t->report->removed);
        t->report->changed_ms = clock_wall_ms();
        t->work.progress->is_empty &= !r->row;
    }
}

struct reading {
    struct tracker *tracker;
    struct sql_answer *answer;
    size_t at;          /* of its keys in their batch */
    enum error_code rc; /* of the database */
};

static void on_linked(void *reading, uint32_t query, struct sent_name name)
{
    struct tracker *t = ((struct reading *)reading)->tracker, *all = t - t->place;
    for (size_t i = 0; i < t->shared->feed->n_queries; i++) {
        if (all[i].work.progress && all[i].work.progress->number == query)
            sql_report_accept(&t->shared->report, i, name.id);
    }
}

static enum error_code read_rows(void *ctx, const struct bytes *keys, size_t n,
                                 const struct sql_answer **answer, struct error *err)
{
    struct reading *r = ctx;
    *answer = r->answer;
    r->rc = paging_read(&r->tracker->paging, keys, n, r->answer, err);
    if (r->rc == ERR_OK && r->tracker->file.is_scanning)
        r->tracker->work.full.counted = r->at + n;
    return r->rc;
}

static enum error_code read_unfiltered(void *ctx, const struct bytes *keys, size_t n,
                                       struct sql_answer *answer, struct error *err)
{
    struct reading *r = ctx;
    return r->rc = paging_read_unfiltered(&r->tracker->paging, keys, n, answer, err);
}

/* Halves a page that the database has not given, or refuses its only key. */
static enum error_code give_way(struct tracker *t, struct tracker_batch *b, size_t n,
                                struct error *err)
{
    struct tracker_work *w = &t->work;
    struct error why = *err;
    w->page_keys = (n + 1) / 2;
    if (n > 1)
        return ERR_OK;
    if (why.code == ERR_TIMEOUT && ++w->timeouts >= TIMEOUTS_MAX)
        return error_wrap(err,
                          CODED(sql_slow_for_one_key, "the query is too slow even for one key"));
    if (tracker_is_judged(t) &&
        sync_refuse(t->shared->sync, w->progress->number, b->list.keys[b->at], err))
        return err->code;
    sql_totals_put_unread(t->shared->totals, t->place, sent_name_of(b->list.keys[b->at]).id);
    tracker_refuse(t, b->list.keys[b->at++], why.msg);
    return ERR_OK;
}

static struct sync_options complete(const struct tracker *t, struct sync_options o)
{
    uint32_t *next = t->shared->refund_queries;
    for (const struct tracker *e = t - t->place; e < t - t->place + t->shared->feed->n_queries;
         e++) {
        if (e->work.progress && (!e->file.schema || query_file_has_refunds(&e->file)))
            *next++ = e->work.progress->number;
    }
    *next = 0;
    o.refund_queries = t->shared->refund_queries;
    o.is_dry = !tracker_is_judged(t);
    o.is_backfill = t->work.state.stage != STAGE_FOLLOWS;
    o.is_first = t->work.state.stage == STAGE_LOADS || !o.is_backfill;
    o.backfill_before_ms = t->work.progress->started_ms;
    return o;
}

static enum error_code fetch(struct reading *r, const struct bytes *keys, size_t n,
                             const struct sync_options *options, struct sync_result *result,
                             struct error *err)
{
    struct tracker *t = r->tracker;
    const Oneid__Feed__QueryProgress *p = t->work.progress;
    const struct sql_answer *answer;
    if (!options)
        return read_rows(r, keys, n, &answer, err)
                   ? err->code
                   : query_page_fill(&t->shared->page, &t->file, answer, err);
    const struct sync_options o = complete(t, *options);
    return sync_page(
        t->shared->sync,
        &(struct sync_query){&t->file, p->number, read_rows, r, on_linked, read_unfiltered}, keys,
        n, &o, result, err);
}

/* No confirmation covers these rows, not even one that the feed has yet to read. */
static void count_later_rows(struct tracker *t, const struct sync_result *result)
{
    Oneid__Feed__QueryProgress *p = t->work.progress;
    for (size_t i = 0; i < result->n_rows && (p->brake_allowed || t->report->braked); i++) {
        p->brake_later += result->rows[i].begins_wait;
        t->shared->must_store |= result->rows[i].begins_wait;
    }
}

/* @log feed_too_old: Vanished orders are beyond `history_days`, so they stay in lifetime sums and
 * points. */
static void take_result(struct tracker *t, struct tracker_batch *b,
                        const struct sync_result *result)
{
    struct tracker_work *w = &t->work;
    size_t n_too_old = 0;
    for (size_t i = 0; i < result->n_rows; i++) {
        const struct sync_row *r = &result->rows[i];
        n_too_old += r->is_too_old;
        if (r->outcome == SYNC_RACED)
            key_list_add(&b->list, r->key);
        else if (tracker_is_judged(t))
            take_outcome(t, r);
        if ((r->outcome == SYNC_MISSING || r->outcome == SYNC_HELD) && b != &w->removal.batch &&
            !t->report->braked)
            w->removal.due_ms = 0;
    }
    if (n_too_old > 0)
        log_event(t->shared->log, LOG_LEVEL_WARN, "feed_too_old", "query=%s rows=%zu",
                  t->report->name, n_too_old);
}

enum error_code tracker_send(struct tracker *t, struct tracker_batch *b,
                             const struct sync_options *options, struct sync_result *result,
                             struct error *err)
{
    struct tracker_work *w = &t->work;
    struct reading reading = {.tracker = t, .answer = &t->shared->answer, .at = b->at};
    size_t n = (size_t)min_u64(w->page_keys, tracker_batch_left(b));
    assert(n > 0 && w->state.stage != STAGE_NONE);
    assert(!options || !options->may_remove || state_has_all_marks(w->state));
    *result = (struct sync_result){0};
    t->shared->page.n_rows = 0;
    prepare_file(t, b, b->at);
    enum error_code rc = fetch(&reading, b->list.keys + b->at, n, options, result, err);
    take_findings(t);
    w->is_counted &= !options;
    count_later_rows(t, result);
    if (rc != ERR_OK) {
        *result = (struct sync_result){0};
        return paging_may_halve(reading.rc) ? give_way(t, b, n, err) : rc;
    }
    b->at += n;
    w->timeouts = 0;
    w->page_keys = (size_t)min_u64(PAGING_KEYS, w->page_keys + w->page_keys / 4 + 1);
    take_result(t, b, result);
    return ERR_OK;
}

enum error_code tracker_load(struct tracker *t, struct tracker_batch *b, size_t *n_flying, size_t n,
                             struct sync_result *result, struct error *err)
{
    struct tracker_shared *s = t->shared;
    const struct sync_options o = complete(t, (struct sync_options){0});
    struct reading reading = {
        .tracker = t, .answer = &s->loaded[s->n_loaded++ % 2], .at = b->at + *n_flying};
    assert(*n_flying + n <= tracker_batch_left(b));
    t->work.is_counted = false;
    const struct sync_query q = {&t->file,  t->work.progress->number, read_rows, &reading,
                                 on_linked, read_unfiltered};
    prepare_file(t, b, b->at + *n_flying);
    enum error_code rc =
        sync_load(s->sync, &q, b->list.keys + b->at + *n_flying, n, &o, result, err);
    take_findings(t);
    if (rc != ERR_OK)
        return rc;
    b->at += *n_flying;
    *n_flying = n;
    take_result(t, b, result);
    return ERR_OK;
}

enum error_code tracker_add_entries(struct tracker *t, const struct sent_name *names, size_t n,
                                    struct tracker_batch *b, struct tracker_removal *removal,
                                    struct error *err)
{
    struct tracker_shared *s = t->shared;
    Oneid__V1__SentRow **entries = arena_must(&s->arena, (n + 1) * sizeof(void *));
    if (sent_rows_read(s->client, t->work.progress->number, names, n, &s->arena, entries, err))
        return err->code;
    for (size_t i = 0; i < n; i++) {
        const Oneid__V1__SentRow *e = entries[i];
        if (e->flags & SYNC_FLAG_ARCHIVED && e->own && tracker_is_judged(t)) {
            const sql_sent *sent = generated_unpack(
                &oneid__v1__sql_sent__descriptor, bytes_of_binary(e->own->content), &s->arena, err);
            take_kept(t, names[i], sent ? sent->figure : NULL);
        }
        msec_t due_ms = (msec_t)min_u64(e->missing_ms, INT64_MAX / 2) + s->feed->missing_for_ms;
        if (removal && !(e->flags & SENT_FLAG(UNFINISHED)) && due_ms > clock_wall_ms())
            removal->due_ms = min_i64(removal->due_ms, due_ms);
        else if (e->key.len > 0)
            key_list_add(&b->list, bytes_of_binary(e->key));
        else if (e->flags & SENT_FLAG(UNFINISHED) && e->flags & SENT_FLAG(ERASED) &&
                 tracker_is_judged(t) &&
                 sync_remove(s->sync, t->work.progress->number,
                             schema_version_schema(s->facts.schema), &names[i], 1,
                             &(struct sync_result){0}, err))
            return err->code;
    }
    return ERR_OK;
}

void tracker_rest(struct tracker *t)
{
    cursor_close(&t->work.quick.cursor);
    key_list_free(&t->work.quick.batch.list);
    key_list_free(&t->work.removal.batch.list);
    key_list_free(&t->work.merges.batch.list);
    buf_free(&t->work.merges.cursor);
    buf_free(&t->work.merges.stored);
    full_pass_close(&t->work.full);
    comparison_close(&t->work.comparison);
    letter_case_close(&t->shared->spellings);
    t->work = (struct tracker_work){.page_keys = PAGING_KEYS};
}
