#include "report.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/hash.h>
#include <base/order.h>
#include <base/text.h>
#include <cluster/feeds.h>
#include <health/feed_sql.h>
#include <health/feed_state.h>
#include <importer/tally.h>
#include <metrics/metrics.h>
#include <proto/bookmark.h>
#include <proto/generated.h>
#include <proto/sent_row.h>

#include <assert.h>
#include <stdlib.h>

enum {
    TEXT_MAX = 239,
    MONTHS_MAX = 128,
    OVERDUE_MS = 3600000, /* at least */
    DEADLINE_MS = 2000
};

struct sample {
    uint64_t key_hash;
    char key[sizeof(struct sql_shown_key)], reason[TEXT_MAX + 1];
};

struct samples {
    struct sample all[SQL_REPORT_LISTED];
    size_t n;
};

struct sql_report_kept {
    /* By key: a pass's number times 2^32, plus the key's refusals and acceptances. That is odd
     * while it is refused. Refusals from before the pass `oldest` are void. */
    struct tally marks;
    uint64_t pass, oldest;
    uint64_t n_refused, n_in_pass;
    uint64_t unlisted; /* further refused rows, which only an earlier copy has known */
    bool is_passing;
    struct samples refusals;
    struct samples differing, differed; /* in the pass under way, and in the last one */
    msec_t first_due_ms;                /* of its first full pass; 0: not known yet */
    uint64_t brake;                     /* 0: it holds nothing */
    struct error uncompared;
    /* The last comparison is with the first of its queries. */
    struct buf totals;
    uint64_t compared_with;
};

struct sql_report_stored {
    uint32_t version;
    uint64_t hash; /* of its value, without the time */
    msec_t written_ms;
};

void sql_report_init(struct sql_report *r, const char *feed, const char *const *queries, size_t n)
{
    assert(n <= FEED_QUERIES_MAX);
    *r = (struct sql_report){.feed = feed,
                             .queries = zalloc_or_abort((n + 1) * sizeof *r->queries),
                             .n_queries = n,
                             .stored = zalloc_or_abort(sizeof *r->stored)};
    for (size_t i = 0; i < n; i++) {
        r->queries[i].name = queries[i];
        r->queries[i].kept = zalloc_or_abort(sizeof *r->queries[i].kept);
    }
}

static void forget(struct sql_report_kept *k)
{
    tally_close(&k->marks);
    buf_free(&k->totals);
    *k = (struct sql_report_kept){0};
}

void sql_report_close(struct sql_report *r)
{
    for (size_t i = 0; i < r->n_queries; i++) {
        forget(r->queries[i].kept);
        free(r->queries[i].kept);
    }
    free(r->queries);
    free(r->stored);
    *r = (struct sql_report){0};
}

/* --- refused rows --- */

/* Ends at a whole character. */
static struct bytes cut(struct bytes text, size_t max)
{
    if (text.len > max) {
        text.len = max;
        while (text.len > 0 && (text.data[text.len] & 0xC0) == 0x80)
            text.len--;
    }
    return text;
}

static void copy_text(char *to, size_t size, struct bytes text)
{
    text = cut(text, size - 1);
    for (size_t i = 0; i < text.len; i++)
        to[i] = (char)text.data[i];
    to[text.len] = '\0';
}

/* A table's key may be a phone number or an e-mail address, and no erase reaches a bookmark. */
static void mask(char *key)
{
    for (char *at = strchr(key, '@'); at; at = strchr(at + 1, '@')) {
        for (char *p = at; p - key >= 2 && p[-1] != ' ' && p[-2] != ' '; p--)
            p[-1] = '*';
    }
    for (char *p = key; *p; p++) {
        size_t n = strspn(p, "0123456789");
        bool has_code = (p > key && p[-1] == '+') || (n == 13 && strncmp(p, "861", 3) == 0);
        if ((n == 11 && p[0] == '1' && p[1] >= '3') || (has_code && n >= 8))
            memset(p + n - 8, '*', 4);
        p += n > 0 ? n - 1 : 0;
    }
}

struct sql_shown_key sql_report_show_key(struct bytes key)
{
    struct sql_shown_key shown;
    struct buf text = {0};
    for (struct reader r = reader_of(key); r.ok && reader_left(&r) > 0;) {
        const struct bytes column = reader_bytes(&r);
        text_put(&text, text.len > 0 ? ", " : "");
        buf_put(&text, column.data, column.len);
    }
    copy_text(shown.text, sizeof shown.text, buf_bytes(&text));
    buf_free(&text);
    mask(shown.text);
    return shown;
}

static struct sample *find_sample(struct samples *list, uint64_t key_hash)
{
    for (size_t i = 0; i < list->n; i++) {
        if (list->all[i].key_hash == key_hash)
            return &list->all[i];
    }
    return NULL;
}

static void put_sample(struct samples *list, uint64_t key_hash, struct bytes key,
                       struct bytes reason)
{
    struct sample *s = find_sample(list, key_hash);
    if (!s && list->n == SQL_REPORT_LISTED)
        return;
    s = s ? s : &list->all[list->n++];
    s->key_hash = key_hash;
    copy_text(s->key, sizeof s->key, key);
    copy_text(s->reason, sizeof s->reason, reason);
    mask(s->key);
}

/* False: it was not listed. */
static bool drop_sample(struct samples *list, uint64_t key_hash)
{
    struct sample *s = find_sample(list, key_hash);
    if (s)
        *s = list->all[--list->n];
    return s != NULL;
}

/* Returns whether it was refused before. */
static bool mark(struct sql_report_kept *k, uint64_t key_hash, bool is_refused)
{
    const uint64_t old = tally_count(&k->marks, key_hash), pass = old >> 32;
    const bool was_refused = old & 1 && pass >= k->oldest;
    const uint64_t next =
        pass == k->pass ? old + ((old & 1) != is_refused) : k->pass << 32 | is_refused;
    struct error err;
    if ((!was_refused && !is_refused) || tally_raise(&k->marks, key_hash, next, &err) != ERR_OK) {
        k->unlisted += is_refused;
        return is_refused;
    }
    k->n_refused = k->n_refused - was_refused + is_refused;
    k->n_in_pass = k->n_in_pass - (was_refused && pass == k->pass) + is_refused;
    return was_refused;
}

static void refuse(struct sql_report_kept *k, uint64_t key_hash, struct bytes key,
                   struct bytes reason)
{
    if (!mark(k, key_hash, true) && k->unlisted > 0)
        k->unlisted--;
    put_sample(&k->refusals, key_hash, key, reason);
}

void sql_report_refuse(struct sql_report *r, size_t query, uint64_t key_hash, struct bytes key,
                       const char *reason)
{
    refuse(r->queries[query].kept, key_hash, key, bytes_of_str(reason));
}

void sql_report_refuse_row(struct sql_report *r, size_t query, struct bytes key, const char *reason)
{
    const struct sql_shown_key shown = sql_report_show_key(key);
    sql_report_refuse(r, query, sent_name_of(key).id, bytes_of_str(shown.text), reason);
}

void sql_report_accept(struct sql_report *r, size_t query, uint64_t key_hash)
{
    struct sql_report_kept *k = r->queries[query].kept;
    (void)mark(k, key_hash, false);
    (void)drop_sample(&k->refusals, key_hash);
}

void sql_report_forget(struct sql_report *r, size_t query, uint64_t key_hash)
{
    struct sql_report_query *q = &r->queries[query];
    sql_report_accept(r, query, key_hash);
    q->read.differing = excess_u64(q->read.differing, drop_sample(&q->kept->differed, key_hash));
}

bool sql_report_listed(const struct sql_report_query *q, size_t i, uint64_t *key_hash)
{
    const struct samples *a = &q->kept->refusals, *b = &q->kept->differed;
    *key_hash = i < a->n ? a->all[i].key_hash : i < a->n + b->n ? b->all[i - a->n].key_hash : 0;
    return i < a->n + b->n;
}

static uint64_t count_refused(const struct sql_report_kept *k)
{
    return k->n_refused + k->unlisted;
}

/* --- passes and comparisons --- */

void sql_report_begin_pass(struct sql_report *r, struct sql_totals *t, size_t query)
{
    r->queries[query].kept->pass++;
    r->queries[query].kept->n_in_pass = 0;
    r->queries[query].kept->is_passing = true;
    r->queries[query].kept->differing.n = 0;
    r->queries[query].reading = (Oneid__V1__FeedReadBack){0};
    sql_totals_begin(t, query);
}

/* `totals` may be NULL. An older comparison of any of these queries is dropped. */
static void keep_totals(struct sql_report *r, uint64_t queries, const Oneid__V1__FeedTotals *totals)
{
    for (size_t i = 0; i < r->n_queries; i++) {
        struct sql_report_kept *k = r->queries[i].kept;
        if (k->compared_with & queries) {
            buf_reset(&k->totals);
            k->compared_with = 0;
        }
        if (totals && queries >> i & 1) {
            generated_pack(&totals->base, &k->totals);
            k->compared_with = queries;
            totals = NULL;
        }
    }
}

static void forget_older_refusals(struct sql_report_kept *k)
{
    for (size_t i = k->refusals.n; i-- > 0;) {
        if (tally_count(&k->marks, k->refusals.all[i].key_hash) >> 32 < k->pass)
            k->refusals.all[i] = k->refusals.all[--k->refusals.n];
    }
    k->oldest = k->pass;
    k->n_refused = k->n_in_pass;
    k->unlisted = 0;
    if (k->n_refused == 0)
        tally_close(&k->marks);
}

void sql_report_end_pass(struct sql_report *r, struct sql_totals *t, size_t query)
{
    struct sql_report_kept *k = r->queries[query].kept;
    if (k->is_passing)
        forget_older_refusals(k);
    k->is_passing = false;
    k->differed = k->differing;
    r->queries[query].read = r->queries[query].reading;
    sql_totals_end(t, query);
    if (!sql_totals_has_orders(t, query)) { /* it may have had some before an edit */
        keep_totals(r, UINT64_C(1) << query, NULL);
        k->uncompared = (struct error){0};
    }
    sql_report_compare(r, t);
}

bool sql_report_has_differed(const struct sql_report_query *q, uint64_t key_hash)
{
    return find_sample(&q->kept->differed, key_hash) != NULL;
}

void sql_report_differ(struct sql_report_query *q, struct bytes key, const char *reason)
{
    const struct sql_shown_key shown = sql_report_show_key(key);
    q->reading.differing++;
    q->reading.has_repeated |= sql_report_has_differed(q, sent_name_of(key).id);
    put_sample(&q->kept->differing, sent_name_of(key).id, bytes_of_str(shown.text),
               bytes_of_str(reason));
}

void sql_report_compare(struct sql_report *r, struct sql_totals *t)
{
    struct sql_comparison c;
    while (sql_totals_compare(t, clock_wall_ms(), &c)) {
        for (size_t i = 0; i < r->n_queries; i++) {
            if (c.queries >> i & 1)
                r->queries[i].kept->uncompared = c.failure;
        }
        keep_totals(r, c.queries, c.totals);
    }
}

/* --- the bookmark's value --- */

/* Restarts do not put off the first one. */
static msec_t due_of(const struct sql_report_query *q)
{
    const msec_t allowed_ms = max_i64(2 * q->interval_ms, OVERDUE_MS);
    if (q->kept->first_due_ms == 0)
        q->kept->first_due_ms = clock_wall_ms() + allowed_ms;
    return q->passed_ms > 0 ? q->passed_ms + allowed_ms : q->kept->first_due_ms;
}

static const char *text_of(const struct error *e)
{
    return e->code != ERR_OK ? e->msg : "";
}

/* Each level halves the refusals and the months. From the fourth, it also halves the texts. */
static ProtobufCBinaryData fit_text(struct bytes text, unsigned level)
{
    return binary_of_bytes(cut(text, TEXT_MAX >> (level > 3 ? level - 3 : 0)));
}

static Oneid__V1__FeedRefusal **describe_samples(const struct samples *list, unsigned level,
                                                 struct arena *arena, size_t *n)
{
    Oneid__V1__FeedRefusal **all =
        (Oneid__V1__FeedRefusal **)arena_must(arena, SQL_REPORT_LISTED * sizeof(void *));
    *n = min_u64(list->n, SQL_REPORT_LISTED >> level);
    for (size_t i = 0; i < *n; i++) {
        all[i] = arena_must(arena, sizeof **all);
        *all[i] =
            (Oneid__V1__FeedRefusal){GENERATED(feed_refusal), .key_hash = list->all[i].key_hash,
                                     .key = binary_of_bytes(bytes_of_str(list->all[i].key)),
                                     .reason = fit_text(bytes_of_str(list->all[i].reason), level)};
    }
    return all;
}

static Oneid__V1__FeedQuery *describe_query(const struct sql_report_query *q, unsigned level,
                                            struct arena *arena)
{
    const struct sql_report_kept *k = q->kept;
    Oneid__V1__FeedQuery *out = arena_must(arena, sizeof *out);
    *out = (Oneid__V1__FeedQuery){GENERATED(feed_query),
                                  .name = binary_of_bytes(bytes_of_str(q->name)),
                                  .phase = (Oneid__V1__FeedQuery__Phase)q->phase,
                                  .rows = q->rows,
                                  .done = q->done,
                                  .changed_ms = (uint64_t)q->changed_ms,
                                  .passed_ms = (uint64_t)q->passed_ms,
                                  .due_ms = (uint64_t)due_of(q),
                                  .trouble = fit_text(bytes_of_str(text_of(&q->trouble)), level),
                                  .braked = q->braked,
                                  .brake = k->brake,
                                  .leaving = q->leaving,
                                  .leaves_ms = q->leaving ? (uint64_t)q->leaves_ms : 0,
                                  .misses_changes = q->misses_changes,
                                  .refused = count_refused(k),
                                  .read_back = arena_must(arena, sizeof *out->read_back),
                                  .uncompared =
                                      fit_text(bytes_of_str(text_of(&k->uncompared)), level)};
    out->refusals = describe_samples(&k->refusals, level, arena, &out->n_refusals);
    *out->read_back = q->read;
    out->read_back->base =
        (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&oneid__v1__feed_read_back__descriptor);
    out->read_back->differences =
        describe_samples(&k->differed, level, arena, &out->read_back->n_differences);
    return out;
}

/* Differing months get the room first. */
static void fit_months(Oneid__V1__FeedTotals *t, size_t room)
{
    size_t n = 0, for_others = excess_u64(room, t->n_differing);
    for (size_t i = 0; i < t->n_months && n < room; i++) {
        bool differs = t->months[i]->verdict == ONEID__V1__FEED_MONTH__VERDICT__DIFFERS;
        if (differs || for_others > 0)
            t->months[n++] = t->months[i];
        for_others -= !differs && for_others > 0;
    }
    t->n_months = n;
}

/* NULL: this query keeps none. */
static Oneid__V1__FeedTotals *unpack_totals(const struct sql_report_kept *k, struct arena *arena)
{
    struct error err;
    Oneid__V1__FeedTotals *t = k->compared_with
                                   ? generated_unpack(&oneid__v1__feed_totals__descriptor,
                                                      buf_bytes(&k->totals), arena, &err)
                                   : NULL;
    if (!t)
        return NULL;
    t->queries = arena_must(arena, FEED_QUERIES_MAX * sizeof *t->queries);
    t->n_queries = 0;
    for (uint32_t i = 0; i < FEED_QUERIES_MAX; i++) {
        if (k->compared_with >> i & 1)
            t->queries[t->n_queries++] = i;
    }
    return t;
}

void sql_report_pack(const struct sql_report *r, msec_t now_ms, bool has_ended, struct buf *out)
{
    Oneid__V1__FeedQuery *queries[FEED_QUERIES_MAX];
    Oneid__V1__FeedTotals *totals[FEED_QUERIES_MAX];
    struct arena arena = {0};
    for (unsigned level = 0; level == 0 || out->len > BOOKMARK_VALUE_MAX; level++) {
        Oneid__V1__FeedSql sql = {GENERATED(feed_sql),
                                  .queries = queries,
                                  .n_queries = r->n_queries,
                                  .totals = totals,
                                  .reported_ms = (uint64_t)now_ms,
                                  .has_ended = has_ended};
        const Oneid__V1__FeedState state = {
            GENERATED(feed_state), .trouble = fit_text(bytes_of_str(text_of(&r->trouble)), 0),
            .generation = r->generation, .sql = &sql};
        assert(level < 12); /* names and numbers alone fit */
        arena_reset(&arena);
        for (size_t i = 0; i < r->n_queries; i++) {
            Oneid__V1__FeedTotals *t = unpack_totals(r->queries[i].kept, &arena);
            queries[i] = describe_query(&r->queries[i], level, &arena);
            if (!t)
                continue;
            fit_months(t, MONTHS_MAX >> level);
            t->where = fit_text(bytes_of_binary(t->where), level);
            totals[sql.n_totals++] = t;
        }
        buf_reset(out);
        generated_pack(&state.base, out);
    }
    arena_close(&arena);
}

static msec_t time_of(uint64_t ms)
{
    return (msec_t)min_u64(ms, UINT64_C(1) << 47);
}

static void adopt_query(struct sql_report_query *q, const Oneid__V1__FeedQuery *from,
                        bool is_restored)
{
    struct sql_report_kept *k = q->kept;
    q->rows = from->rows;
    q->changed_ms = time_of(from->changed_ms);
    q->passed_ms = time_of(from->passed_ms);
    q->braked = from->braked;
    k->brake = from->brake;
    k->first_due_ms = time_of(from->due_ms);
    k->unlisted = from->refused;
    for (size_t i = 0; i < from->n_refusals; i++)
        refuse(k, from->refusals[i]->key_hash, bytes_of_binary(from->refusals[i]->key),
               bytes_of_binary(from->refusals[i]->reason));
    if (from->read_back && !is_restored)
        q->read = *from->read_back;
    for (size_t i = 0; i < q->read.n_differences; i++) {
        const Oneid__V1__FeedRefusal *d = q->read.differences[i];
        put_sample(&k->differed, d->key_hash, bytes_of_binary(d->key), bytes_of_binary(d->reason));
    }
    q->read.n_differences = 0;
    k->uncompared.code = from->uncompared.len > 0 ? ERR_INVALID : ERR_OK;
    copy_text(k->uncompared.msg, sizeof k->uncompared.msg, bytes_of_binary(from->uncompared));
}

/* r->n_queries: the feed has no such query any more. */
static size_t place_of(const struct sql_report *r, const Oneid__V1__FeedQuery *q)
{
    size_t i = 0;
    while (i < r->n_queries && !text_is(bytes_of_binary(q->name), r->queries[i].name))
        i++;
    return i;
}

void sql_report_adopt(struct sql_report *r, const struct oneid_bookmark *b)
{
    struct arena arena = {0};
    const Oneid__V1__FeedState *state = feed_sql_unpack(b, &arena);
    const Oneid__V1__FeedSql *sql = state ? state->sql : NULL;
    *r->stored = (struct sql_report_stored){.version = b ? b->version : 0};
    for (size_t i = 0; i < r->n_queries; i++) {
        forget(r->queries[i].kept);
        r->queries[i].read = (Oneid__V1__FeedReadBack){0};
    }
    for (size_t i = 0; sql && i < sql->n_queries; i++) {
        size_t at = place_of(r, sql->queries[i]);
        if (at < r->n_queries)
            adopt_query(&r->queries[at], sql->queries[i], state->generation < r->generation);
    }
    for (size_t i = 0; sql && state->generation >= r->generation && i < sql->n_totals; i++) {
        uint64_t queries = 0;
        bool has_all = true;
        for (size_t k = 0; has_all && k < sql->totals[i]->n_queries; k++) {
            size_t at = place_of(r, sql->queries[sql->totals[i]->queries[k]]);
            has_all = at < r->n_queries;
            queries |= has_all ? UINT64_C(1) << at : 0;
        }
        if (has_all)
            keep_totals(r, queries, sql->totals[i]);
    }
    arena_close(&arena);
}

/* --- the cluster --- */

/* Free `*result` in any case. `*out` is NULL if there is no such bookmark. */
static enum error_code fetch(struct oneid_client *c, const char *prefix, const char *feed,
                             struct oneid_result **result, const struct oneid_bookmark **out,
                             struct error *err)
{
    *result = oneid_wait(oneid_bookmarks(c, feed_sql_bookmark(prefix, feed).text, DEADLINE_MS));
    *out = feed_sql_first(*result);
    if (oneid_result_code(*result) == ONEID_OK)
        return ERR_OK;
    return error_set(err, ERR_UNAVAILABLE, "the cluster: %s", oneid_result_text(*result));
}

enum error_code sql_report_load(struct sql_report *r, struct oneid_client *c, struct error *err)
{
    struct oneid_result *result;
    const struct oneid_bookmark *b;
    enum error_code rc = fetch(c, FEED_BOOKMARK_PREFIX, r->feed, &result, &b, err);
    if (rc == ERR_OK)
        sql_report_adopt(r, b);
    oneid_result_free(result);
    return rc;
}

static enum error_code read_confirmations(struct sql_report *r, struct oneid_client *c,
                                          struct error *err)
{
    struct oneid_result *result = NULL;
    const struct oneid_bookmark *b = NULL;
    enum error_code rc = ERR_OK;
    for (struct sql_report_query *q = r->queries; q < r->queries + r->n_queries; q++) {
        if (q->braked == 0)
            q->confirmed = q->kept->brake = 0;
        else if (q->kept->brake == 0)
            q->kept->brake = (uint64_t)clock_wall_us();
        if (q->braked > 0 && !result)
            rc = fetch(c, FEED_CONFIRM_PREFIX, r->feed, &result, &b, err);
        if (q->braked > 0 && rc == ERR_OK)
            q->confirmed = feed_sql_confirmed(b, bytes_of_str(q->name), q->kept->brake);
    }
    oneid_result_free(result);
    return rc;
}

uint64_t sql_report_take_confirmation(struct sql_report_query *q)
{
    const uint64_t rows = q->confirmed;
    if (rows > 0)
        q->confirmed = q->kept->brake = 0;
    return rows;
}

/* Another version comes from a lost answer, a restore, or the copy that had the lease before. */
static enum error_code write_state(struct sql_report *r, struct oneid_client *c, struct bytes value,
                                   struct error *err)
{
    const struct feed_sql_name name = feed_sql_bookmark(FEED_BOOKMARK_PREFIX, r->feed);
    enum error_code rc = ERR_CONFLICT;
    for (int attempt = 0; attempt < 2 && rc == ERR_CONFLICT; attempt++) {
        struct oneid_result *result = oneid_wait(oneid_bookmark_set(
            c, name.text, (struct oneid_str){(const char *)value.data, value.len},
            r->stored->version, DEADLINE_MS));
        const enum oneid_code code = oneid_result_code(result);
        const struct oneid_bookmark *b = feed_sql_first(result);
        rc = code == ONEID_OK
                 ? ERR_OK
                 : error_set(err, ERR_UNAVAILABLE, "the feed's state is not stored: %s",
                             oneid_result_text(result));
        if (code == ONEID_ERR_CONFLICT) {
            oneid_result_free(result);
            if (fetch(c, FEED_BOOKMARK_PREFIX, r->feed, &result, &b, err) == ERR_OK)
                rc = ERR_CONFLICT;
        }
        if (rc != ERR_UNAVAILABLE)
            r->stored->version = b ? b->version : 0;
        oneid_result_free(result);
    }
    return rc == ERR_OK ? ERR_OK : ERR_UNAVAILABLE;
}

enum error_code sql_report_store(struct sql_report *r, struct oneid_client *c, bool has_ended,
                                 struct error *err)
{
    struct buf value = {0};
    enum error_code rc = read_confirmations(r, c, err);
    sql_report_pack(r, 0, has_ended, &value);
    const uint64_t hash = hash64(buf_bytes(&value));
    if (rc == ERR_OK && (hash != r->stored->hash ||
                         clock_mono_ms() - r->stored->written_ms >= FEED_STATE_EVERY_MS)) {
        sql_report_pack(r, clock_wall_ms(), has_ended, &value);
        rc = write_state(r, c, buf_bytes(&value), err);
        r->stored->hash = rc == ERR_OK ? hash : 0;
        r->stored->written_ms = clock_mono_ms();
    }
    buf_free(&value);
    return rc;
}

enum error_code sql_report_confirm(struct oneid_client *c, const char *feed, const char *query,
                                   uint64_t rows, struct error *err)
{
    struct oneid_result *all = oneid_wait(oneid_bookmarks(c, NULL, 0)), *result = all;
    struct oneid_call *call = NULL;
    enum error_code rc = ERR_OK;
    if (oneid_result_code(all) == ONEID_OK)
        rc = feed_sql_confirm(c, oneid_result_bookmarks(all), feed, query, rows, &call, err);
    if (call)
        result = oneid_wait(call);
    if (oneid_result_code(result) != ONEID_OK)
        rc = error_set(err,
                       oneid_result_code(result) == ONEID_ERR_DENIED ? ERR_DENIED : ERR_UNAVAILABLE,
                       "it may not be confirmed: %s", oneid_result_text(result));
    if (call)
        oneid_result_free(result);
    oneid_result_free(all);
    return rc;
}

/* --- metrics --- */

enum {
    ROWS,
    REFUSED,
    BRAKED,
    FAILS,
    OVERDUE,
    DIFFERING,
    DIFFERING_ROWS,
    CHANGED,
    PASSED,
    FULL,
    QUICK,
    SENT,
    REMOVED,
    FIGURES
};

static void measure(const struct sql_report *r, size_t query, uint64_t out[FIGURES])
{
    const struct sql_report_query *q = &r->queries[query];
    struct arena arena = {0};
    out[ROWS] = q->rows;
    out[REFUSED] = count_refused(q->kept);
    out[BRAKED] = q->braked;
    out[FAILS] = q->trouble.code != ERR_OK || r->trouble.code != ERR_OK;
    out[OVERDUE] = clock_wall_ms() > due_of(q);
    out[DIFFERING] = 0;
    out[DIFFERING_ROWS] = q->read.has_repeated ? q->read.differing : 0;
    out[CHANGED] = (uint64_t)q->changed_ms / 1000;
    out[PASSED] = (uint64_t)q->passed_ms / 1000;
    out[FULL] = q->full_passes;
    out[QUICK] = q->quick_passes;
    out[SENT] = q->sent;
    out[REMOVED] = q->removed;
    for (size_t i = 0; i <= query; i++) {
        const struct sql_report_kept *k = r->queries[i].kept;
        const Oneid__V1__FeedTotals *t =
            k->compared_with >> query & 1 ? unpack_totals(k, &arena) : NULL;
        out[DIFFERING] += t ? t->n_differing : 0;
    }
    arena_close(&arena);
}

/* Only the copy that works has figures of its queries.
 * @metric oneid_feed_* (feed)
 * @metric oneid_feed_query_* (query)
 * @metric oneid_feed_full_passes_total (query)
 * @metric oneid_feed_quick_passes_total (query) */
void sql_report_metrics(const struct sql_report *r, struct buf *out)
{
    static const struct {
        const char *name, *help;
    } FAMILIES[FIGURES] = {
        {"oneid_feed_query_rows", "Rows that the query has sent and still knows."},
        {"oneid_feed_query_refused", "Rows that are refused now."},
        {"oneid_feed_query_braked", "Rows that wait for an admin's confirmation."},
        {"oneid_feed_query_fails", "1: it cannot go on. `oneidctl check` says why."},
        {"oneid_feed_query_overdue", "1: no full pass has ended in time."},
        {"oneid_feed_query_differing_months", "Months in which oneid differs from the database."},
        {"oneid_feed_query_differing_rows", "Rows whose member, balance, buyer or lines differ."},
        {"oneid_feed_query_changed_timestamp_seconds", "When it last sent a change."},
        {"oneid_feed_query_passed_timestamp_seconds", "When its last full pass ended."},
        {"oneid_feed_full_passes_total", "Full passes that have ended."},
        {"oneid_feed_quick_passes_total", "Quick passes that have ended."},
        {"oneid_feed_query_sent_total", "Rows that were sent."},
        {"oneid_feed_query_removed_total", "Rows that were removed."}};
    uint64_t figures[FEED_QUERIES_MAX][FIGURES];
    char labels[FEED_NAME_MAX + NAME_MAX_LEN + 32];
    (void)snprintf(labels, sizeof labels, "feed=\"%s\"", r->feed);
    metrics_family(out, "oneid_feed_cluster_up", METRIC_GAUGE, "1: all shards answer.");
    metrics_value(out, "oneid_feed_cluster_up", labels, r->is_cluster_up);
    metrics_family(out, "oneid_feed_working", METRIC_GAUGE, "1: this copy reads the database.");
    metrics_value(out, "oneid_feed_working", labels, r->is_working);
    if (!r->is_working)
        return;
    metrics_family(out, "oneid_feed_database_up", METRIC_GAUGE, "1: the database answers.");
    metrics_value(out, "oneid_feed_database_up", labels, r->is_database_up);
    metrics_family(out, "oneid_feed_rest_seconds_total", METRIC_COUNTER,
                   "Time that it has rested after statements, to spare the database.");
    metrics_real(out, "oneid_feed_rest_seconds_total", labels, (double)r->rested_us / 1e6);
    for (size_t i = 0; i < r->n_queries; i++)
        measure(r, i, figures[i]);
    for (size_t f = 0; f < FIGURES; f++) {
        metrics_family(out, FAMILIES[f].name, f >= FULL ? METRIC_COUNTER : METRIC_GAUGE,
                       FAMILIES[f].help);
        for (size_t i = 0; i < r->n_queries; i++) {
            (void)snprintf(labels, sizeof labels, "feed=\"%s\",query=\"%s\"", r->feed,
                           r->queries[i].name);
            metrics_value(out, FAMILIES[f].name, labels, figures[i][f]);
        }
    }
}
