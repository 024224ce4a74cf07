/* Reads a SQL feed's bookmarks, and writes them as JSON. Any writer can set the state, so nothing
 * in it is trusted. */
#include "feed_sql_internal.h"

#include <base/coded.h>
#include <base/decimal.h>
#include <base/order.h>
#include <base/text.h>
#include <base/wide.h>
#include <formats/codes.h>
#include <health/feed_state.h>
#include <health/status.h>
#include <proto/bookmark.h>
#include <proto/generated.h>

#include <inttypes.h>

struct feed_sql_name feed_sql_bookmark(const char *prefix, const char *feed)
{
    struct feed_sql_name name;
    (void)snprintf(name.text, sizeof name.text, "%s%s", prefix, feed);
    return name;
}

struct feed_sql_name feed_sql_month(uint32_t month)
{
    struct feed_sql_name name;
    (void)snprintf(name.text, sizeof name.text, "%04u-%02u", month / 100, month % 100);
    return name;
}

struct feed_sql_name feed_sql_money(int64_t millionths)
{
    struct feed_sql_name name;
    (void)decimal_format(millionths, name.text);
    return name;
}

const struct oneid_bookmark *feed_sql_first(const struct oneid_result *r)
{
    const struct oneid_bookmarks *all = oneid_result_bookmarks(r);
    return all && all->n_bookmarks > 0 ? all->bookmarks[0] : NULL;
}

static const struct oneid_bookmark *find(const struct oneid_bookmarks *all, const char *prefix,
                                         const char *feed)
{
    const struct feed_sql_name name = feed_sql_bookmark(prefix, feed);
    for (size_t i = 0; i < all->n_bookmarks; i++) {
        if (strcmp(all->bookmarks[i]->name, name.text) == 0)
            return all->bookmarks[i];
    }
    return NULL;
}

static void *unpack(const ProtobufCMessageDescriptor *type, const struct oneid_bookmark *b,
                    struct arena *arena)
{
    struct error err;
    return b ? generated_unpack(type, bytes_of(b->value.data, b->value.len), arena, &err) : NULL;
}

/* Terminals show it. */
static void clean(ProtobufCBinaryData text)
{
    for (size_t i = 0; i < text.len; i++)
        text.data[i] = text.data[i] < ' ' || text.data[i] == 0x7F ? '?' : text.data[i];
}

const Oneid__V1__FeedState *feed_sql_unpack(const struct oneid_bookmark *b, struct arena *arena)
{
    const Oneid__V1__FeedState *s = unpack(&oneid__v1__feed_state__descriptor, b, arena);
    if (!s || !s->sql || s->sql->n_queries > FEED_QUERIES_MAX ||
        s->sql->n_totals > FEED_QUERIES_MAX)
        return NULL;
    clean(s->trouble);
    for (size_t i = 0; i < s->sql->n_queries; i++) {
        const Oneid__V1__FeedQuery *q = s->sql->queries[i];
        clean(q->name);
        clean(q->trouble);
        clean(q->uncompared);
        for (size_t k = 0; k < q->n_refusals; k++) {
            clean(q->refusals[k]->key);
            clean(q->refusals[k]->reason);
        }
        for (size_t k = 0; q->read_back && k < q->read_back->n_differences; k++) {
            clean(q->read_back->differences[k]->key);
            clean(q->read_back->differences[k]->reason);
        }
    }
    for (size_t i = 0; i < s->sql->n_totals; i++) {
        const Oneid__V1__FeedTotals *t = s->sql->totals[i];
        bool is_valid = t->n_queries > 0 && t->n_queries <= s->sql->n_queries;
        clean(t->where);
        clean(t->unmatched_key);
        for (size_t k = 0; k < t->n_twin_keys; k++)
            clean(t->twin_keys[k]);
        for (size_t k = 0; k < t->n_queries; k++)
            is_valid &= t->queries[k] < s->sql->n_queries;
        if (!is_valid)
            return NULL;
    }
    return s;
}

/* --- confirmations --- */

uint64_t feed_sql_confirmed(const struct oneid_bookmark *b, struct bytes query, uint64_t brake)
{
    struct arena arena = {0};
    const Oneid__V1__FeedConfirmations *all =
        unpack(&oneid__v1__feed_confirmations__descriptor, b, &arena);
    uint64_t rows = 0;
    for (size_t i = 0; all && i < all->n_confirmations; i++) {
        const Oneid__V1__FeedConfirmation *c = all->confirmations[i];
        if (c->brake == brake && bytes_equal(bytes_of_binary(c->query), query))
            rows = c->rows;
    }
    arena_close(&arena);
    return rows;
}

static bool is_braking(const Oneid__V1__FeedSql *sql, const Oneid__V1__FeedConfirmation *c)
{
    for (size_t i = 0; i < sql->n_queries; i++) {
        if (sql->queries[i]->brake == c->brake &&
            bytes_equal(bytes_of_binary(sql->queries[i]->name), bytes_of_binary(c->query)))
            return true;
    }
    return false;
}

/* The confirmations of other queries stay until the feed has used them. */
static struct oneid_call *store_confirmation(struct oneid_client *c,
                                             const struct oneid_bookmarks *all, const char *feed,
                                             const Oneid__V1__FeedSql *sql,
                                             const Oneid__V1__FeedQuery *q, struct arena *arena)
{
    const struct oneid_bookmark *b = find(all, FEED_CONFIRM_PREFIX, feed);
    const Oneid__V1__FeedConfirmations *old =
        unpack(&oneid__v1__feed_confirmations__descriptor, b, arena);
    Oneid__V1__FeedConfirmation own = {GENERATED(feed_confirmation), .query = q->name,
                                       .rows = q->braked, .brake = q->brake};
    Oneid__V1__FeedConfirmation *list[FEED_QUERIES_MAX] = {&own};
    Oneid__V1__FeedConfirmations next = {GENERATED(feed_confirmations), .confirmations = list,
                                         .n_confirmations = 1};
    struct buf value = {0};
    for (size_t i = 0; old && i < old->n_confirmations; i++) {
        if (next.n_confirmations < FEED_QUERIES_MAX && is_braking(sql, old->confirmations[i]) &&
            !bytes_equal(bytes_of_binary(old->confirmations[i]->query), bytes_of_binary(q->name)))
            list[next.n_confirmations++] = old->confirmations[i];
    }
    generated_pack(&next.base, &value);
    struct oneid_call *call = oneid_bookmark_set(
        c, feed_sql_bookmark(FEED_CONFIRM_PREFIX, feed).text,
        (struct oneid_str){(const char *)value.data, value.len}, b ? b->version : 0, 0);
    buf_free(&value);
    return call;
}

enum error_code feed_sql_confirm(struct oneid_client *c, const struct oneid_bookmarks *all,
                                 const char *feed, const char *query, uint64_t rows,
                                 struct oneid_call **call, struct error *err)
{
    struct arena arena = {0};
    const Oneid__V1__FeedState *s = feed_sql_unpack(feed_state_find(all, feed), &arena);
    const Oneid__V1__FeedQuery *q = NULL;
    enum error_code rc = ERR_OK;
    for (size_t i = 0; s && i < s->sql->n_queries; i++)
        q = text_is(bytes_of_binary(s->sql->queries[i]->name), query) ? s->sql->queries[i] : q;
    if (!q || q->braked == 0)
        rc = error_set(
            err, ERR_CONFLICT,
            CODED(brake_holds_nothing, "the brake holds no rows of '%s', so nothing was confirmed"),
            query);
    else if (q->braked != rows)
        rc = error_set(err, ERR_CONFLICT,
                       CODED(brake_holds_other_count,
                             "the brake holds %" PRIu64 " rows of '%s', not %" PRIu64
                             "; if they are meant to go, confirm that number"),
                       q->braked, query, rows);
    else
        *call = store_confirmation(c, all, feed, s->sql, q, &arena);
    arena_close(&arena);
    return rc;
}

/* --- views --- */

static void view_open(struct feed_sql_view *f, const struct cluster_feed *feed,
                      const struct oneid_bookmarks *all, uint32_t generation)
{
    static const Oneid__V1__FeedSql NONE = ONEID__V1__FEED_SQL__INIT;
    const struct oneid_bookmark *b = feed_state_find(all, feed->name);
    *f = (struct feed_sql_view){
        .feed = feed, .sql = &NONE, .confirmations = find(all, FEED_CONFIRM_PREFIX, feed->name)};
    const Oneid__V1__FeedState *s = feed_sql_unpack(b, &f->arena);
    if (!s)
        return;
    f->sql = s->sql;
    /* A state from before a restore tells of the old cluster's feed and totals. */
    bool is_restored = s->generation < generation;
    if (is_restored)
        s->sql->n_totals = 0;
    for (size_t i = 0; is_restored && i < s->sql->n_queries; i++)
        s->sql->queries[i]->read_back = NULL;
    /* One statement and its rest may keep the worker from reporting. */
    f->is_attended = !is_restored && !s->sql->has_ended &&
                     b->age_ms < FEED_STATE_STALE_MS + 2 * (int64_t)feed->database->timeout_ms;
    f->trouble = f->is_attended ? bytes_of_binary(s->trouble) : bytes_of(NULL, 0);
    f->now_ms = s->sql->reported_ms + (b->age_ms > 0 ? (uint64_t)b->age_ms : 0);
}

bool feed_sql_runs(const struct cluster_feed *feed, const struct oneid_bookmarks *all,
                   uint32_t generation)
{
    struct feed_sql_view f;
    view_open(&f, feed, all, generation);
    arena_close(&f.arena);
    return f.is_attended;
}

static const struct oneid_bookmarks *bookmarks_of(const struct cluster_status *v)
{
    for (size_t i = 0; v->config && i < v->n_routers; i++) {
        if (v->routers[i].bookmarks)
            return v->routers[i].bookmarks;
    }
    return NULL;
}

void feed_sql_visit(const struct cluster_status *v,
                    void (*visit)(void *ctx, const struct feed_sql_view *f), void *ctx)
{
    const struct oneid_bookmarks *all = bookmarks_of(v);
    for (size_t i = 0; all && i < v->config->n_feeds; i++) {
        struct feed_sql_view f;
        if (!v->config->feeds[i].database)
            continue;
        view_open(&f, &v->config->feeds[i], all, status_generation(v));
        visit(ctx, &f);
        arena_close(&f.arena);
    }
}

const Oneid__V1__FeedTotals *feed_sql_totals_of(const struct feed_sql_view *f, size_t query)
{
    for (size_t i = 0; i < f->sql->n_totals; i++) {
        for (size_t k = 0; k < f->sql->totals[i]->n_queries; k++) {
            if (f->sql->totals[i]->queries[k] == query)
                return f->sql->totals[i];
        }
    }
    return NULL;
}

uint64_t feed_sql_braked(const struct feed_sql_view *f, const Oneid__V1__FeedQuery *q)
{
    return q->braked > feed_sql_confirmed(f->confirmations, bytes_of_binary(q->name), q->brake)
               ? q->braked
               : 0;
}

uint64_t feed_sql_differing(const Oneid__V1__FeedQuery *q)
{
    return q->read_back && q->read_back->has_repeated ? q->read_back->differing : 0;
}

bool feed_sql_has_difference(const struct feed_sql_view *f)
{
    bool has_difference = false;
    for (size_t i = 0; i < f->sql->n_queries; i++) {
        const Oneid__V1__FeedTotals *t = feed_sql_totals_of(f, i);
        has_difference |= feed_sql_differing(f->sql->queries[i]) > 0 || (t && t->n_differing > 0);
    }
    return has_difference;
}

/* A feed of release 0.6 has compared only its months. */
static const char *doubt_query(const struct feed_sql_view *f, size_t i)
{
    const Oneid__V1__FeedQuery *q = f->sql->queries[i];
    const Oneid__V1__FeedTotals *t = feed_sql_totals_of(f, i);
    const Oneid__V1__FeedReadBack *r = q->read_back;
    if (!f->is_attended || f->trouble.len > 0 || q->trouble.len > 0 || f->now_ms > q->due_ms)
        return CODED(doubt_feed_stands,
                     "it does not run, a query fails, or a full pass is overdue");
    if (q->braked > 0 || q->leaving > 0)
        return CODED(doubt_rows_wait, "vanished rows wait for their removal");
    if (q->refused > 0 || (t && (t->unread > 0 || t->unmatched)))
        return CODED(doubt_rows_refused, "rows or links are refused, or refunds lack their order");
    if (q->misses_changes)
        return CODED(doubt_misses_changes, "`changed` misses changes");
    if (q->uncompared.len > 0 || !(r ? r->compared_ms : q->passed_ms) || (r && r->differing > 0) ||
        (t ? t->n_unsettled > 0 : r && r->has_months))
        return CODED(doubt_unsettled, "a comparison is missing, or not settled");
    return NULL;
}

const char *feed_sql_doubt(const struct feed_sql_view *f)
{
    const char *doubt =
        feed_sql_has_difference(f) ? CODED(doubt_differs, "oneid differs from the database") : NULL;
    for (size_t i = 0; !doubt && i < f->sql->n_queries; i++)
        doubt = doubt_query(f, i);
    return f->sql->n_queries > 0 ? doubt : CODED(doubt_unreported, "it has not reported yet");
}

const char *feed_sql_phase(const Oneid__V1__FeedQuery *q)
{
    static const char *const NAMES[] = {"waits", "loads", "compares", "follows"};
    return NAMES[(unsigned)q->phase < 3 ? (unsigned)q->phase : 3];
}

static Oneid__V1__FeedSum sum_of(const Oneid__V1__FeedSum *s)
{
    return s ? *s : (Oneid__V1__FeedSum){GENERATED(feed_sum)};
}

Oneid__V1__FeedSum feed_sql_difference(const Oneid__V1__FeedMonth *m)
{
    const Oneid__V1__FeedSum a = sum_of(m->oneid), b = sum_of(m->database), c = sum_of(m->erased),
                             d = sum_of(m->kept);
    return (Oneid__V1__FeedSum){
        GENERATED(feed_sum),
        .orders = wide_bounded((wide_t)a.orders - b.orders + c.orders - d.orders),
        .amount = wide_bounded((wide_t)a.amount - b.amount + c.amount - d.amount)};
}

/* --- JSON --- */

static void emit_coded(struct emit *e, const char *key, struct bytes text)
{
    char whole[256];
    if (text.len == 0)
        return;
    (void)snprintf(whole, sizeof whole, "%.*s", (int)text.len, (const char *)text.data);
    codes_emit_string(e, key, whole);
}

/* As a text, the amount is exact, and a support bundle leaves it out. */
static void emit_sum(struct emit *e, const char *key, const Oneid__V1__FeedSum *s)
{
    emit_object(e, key);
    emit_integer(e, "orders", sum_of(s).orders);
    emit_string(e, "amount", feed_sql_money(sum_of(s).amount).text);
    emit_end(e);
}

static void emit_month(struct emit *e, const Oneid__V1__FeedMonth *m)
{
    const Oneid__V1__FeedSum difference = feed_sql_difference(m);
    emit_object(e, NULL);
    emit_string(e, "month", feed_sql_month(m->month).text);
    emit_string(e, "state",
                m->verdict == ONEID__V1__FEED_MONTH__VERDICT__EQUAL     ? "equal"
                : m->verdict == ONEID__V1__FEED_MONTH__VERDICT__DIFFERS ? "differs"
                                                                        : "unsettled");
    emit_sum(e, "database", m->database);
    emit_sum(e, "oneid", m->oneid);
    emit_sum(e, "erased", m->erased);
    emit_sum(e, "kept", m->kept);
    emit_sum(e, "difference", &difference);
    emit_integer(e, "more_lines", m->more_lines);
    emit_string(e, "more_pieces", feed_sql_money(m->more_pieces).text);
    emit_end(e);
}

static void emit_totals(struct emit *e, const struct feed_sql_view *f,
                        const Oneid__V1__FeedTotals *t, bool with_rows)
{
    emit_object(e, "totals");
    emit_array(e, "queries");
    for (size_t i = 0; i < t->n_queries; i++)
        emit_text(e, NULL, bytes_of_binary(f->sql->queries[t->queries[i]]->name));
    emit_end(e);
    emit_unsigned(e, "compared_ms", t->compared_ms);
    emit_unsigned(e, "equal", t->n_equal);
    emit_unsigned(e, "differing", t->n_differing);
    emit_unsigned(e, "unsettled", t->n_unsettled);
    emit_unsigned(e, "unread", t->unread);
    emit_integer(e, "lines", t->lines);
    emit_integer(e, "unmatched_refunds", sum_of(t->unmatched).orders);
    if (t->large_refunds)
        emit_integer(e, "large_refunds", t->large_refunds->orders);
    if (with_rows) {
        emit_text(e, "event", bytes_of_binary(t->event));
        emit_text(e, "where", bytes_of_binary(t->where));
        emit_sum(e, "left_out", t->left_out);
        emit_sum(e, "outside", t->outside);
        emit_array(e, "months");
        for (size_t i = 0; i < t->n_months; i++)
            emit_month(e, t->months[i]);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_rows(struct emit *e, const char *key, Oneid__V1__FeedRefusal *const *rows,
                      size_t n)
{
    emit_array(e, key);
    for (size_t i = 0; i < n; i++) {
        emit_object(e, NULL);
        emit_text(e, "key", bytes_of_binary(rows[i]->key));
        emit_coded(e, "reason", bytes_of_binary(rows[i]->reason));
        emit_end(e);
    }
    emit_end(e);
}

static void emit_read_back(struct emit *e, const Oneid__V1__FeedQuery *q, bool with_rows)
{
    const Oneid__V1__FeedReadBack *r = q->read_back;
    emit_object(e, "read_back");
    emit_unsigned(e, "compared_ms", r->compared_ms);
    emit_unsigned(e, "open", r->open);
    emit_unsigned(e, "closed", r->closed);
    emit_unsigned(e, "balances", r->balances);
    emit_unsigned(e, "buyers", r->buyers);
    emit_unsigned(e, "differing", feed_sql_differing(q));
    if (with_rows)
        emit_rows(e, "differences", r->differences, r->has_repeated ? r->n_differences : 0);
    emit_end(e);
}

static void emit_query(struct emit *e, const struct feed_sql_view *f, size_t i, bool with_rows)
{
    const Oneid__V1__FeedQuery *q = f->sql->queries[i];
    const Oneid__V1__FeedTotals *totals = feed_sql_totals_of(f, i);
    emit_object(e, NULL);
    emit_text(e, "name", bytes_of_binary(q->name));
    emit_string(e, "step", feed_sql_phase(q));
    emit_unsigned(e, "rows", q->rows);
    emit_unsigned(e, "done", q->done);
    if (q->changed_ms > 0)
        emit_unsigned(e, "last_change_ms", q->changed_ms);
    if (q->passed_ms > 0)
        emit_unsigned(e, "passed_ms", q->passed_ms);
    emit_bool(e, "overdue", f->now_ms > q->due_ms);
    emit_unsigned(e, "braked", feed_sql_braked(f, q));
    emit_unsigned(e, "refused", q->refused);
    if (q->leaving > 0 && f->is_attended) {
        emit_unsigned(e, "leaving", q->leaving);
        emit_unsigned(e, "leaves_ms", q->leaves_ms > f->now_ms ? q->leaves_ms : f->now_ms);
    }
    emit_coded(e, "reason", bytes_of_binary(q->trouble));
    emit_coded(e, "uncompared", bytes_of_binary(q->uncompared));
    if (totals)
        emit_totals(e, f, totals, with_rows);
    if (q->read_back && q->read_back->compared_ms > 0)
        emit_read_back(e, q, with_rows);
    if (with_rows)
        emit_rows(e, "refusals", q->refusals, q->n_refusals);
    emit_end(e);
}

static const char *state_of(const struct feed_sql_view *f)
{
    bool fails = f->trouble.len > 0, is_braked = false, is_overdue = false;
    for (size_t i = 0; i < f->sql->n_queries; i++) {
        const Oneid__V1__FeedQuery *q = f->sql->queries[i];
        fails |= q->trouble.len > 0;
        is_braked |= feed_sql_braked(f, q) > 0;
        is_overdue |= f->now_ms > q->due_ms;
    }
    return !f->is_attended              ? "unattended"
           : fails                      ? "fails"
           : is_braked                  ? "braked"
           : feed_sql_has_difference(f) ? "differs"
           : is_overdue                 ? "not_compared"
                                        : "runs";
}

static void emit_verdict(struct emit *e, const struct feed_sql_view *f)
{
    const char *doubt = feed_sql_doubt(f);
    uint64_t oldest_ms = f->sql->reported_ms;
    for (size_t i = 0; i < f->sql->n_queries; i++) {
        const Oneid__V1__FeedQuery *q = f->sql->queries[i];
        const Oneid__V1__FeedTotals *t = feed_sql_totals_of(f, i);
        oldest_ms = min_u64(oldest_ms, q->read_back ? q->read_back->compared_ms : q->passed_ms);
        oldest_ms = min_u64(oldest_ms, t ? t->compared_ms : oldest_ms);
    }
    emit_string(e, "verdict",
                feed_sql_has_difference(f) ? "differs"
                : doubt                    ? "unsettled"
                                           : "equal");
    emit_unsigned(e, "compared_ms", oldest_ms);
    emit_coded(e, "doubt", bytes_of_str(doubt ? doubt : ""));
}

void feed_sql_emit(struct emit *e, const struct cluster_feed *feed,
                   const struct oneid_bookmarks *all, uint32_t generation, bool with_rows)
{
    struct feed_sql_view f;
    view_open(&f, feed, all, generation);
    emit_string(e, "name", feed->name);
    emit_string(e, "kind", feed->database->kind == DATABASE_MYSQL ? "mysql" : "postgresql");
    emit_string(e, "state", state_of(&f));
    emit_coded(e, "reason", f.trouble);
    emit_verdict(e, &f);
    emit_array(e, "queries");
    for (size_t i = 0; i < f.sql->n_queries; i++)
        emit_query(e, &f, i, with_rows);
    emit_end(e);
    arena_close(&f.arena);
}

void feed_sql_emit_all(struct emit *e, const struct cluster_status *v, bool with_rows)
{
    const struct oneid_bookmarks *all = bookmarks_of(v);
    size_t n = 0;
    for (size_t i = 0; all && i < v->config->n_feeds; i++) {
        if (!v->config->feeds[i].database)
            continue;
        if (n++ == 0)
            emit_array(e, "sql_feeds");
        emit_object(e, NULL);
        feed_sql_emit(e, &v->config->feeds[i], all, status_generation(v), with_rows);
        emit_end(e);
    }
    if (n > 0)
        emit_end(e);
}
