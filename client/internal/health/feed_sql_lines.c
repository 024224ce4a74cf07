/* The lines about SQL feeds in `oneidctl check` and `oneidctl status`. */
#include "feed_sql_internal.h"

#include <base/decimal.h>
#include <base/iso_time.h>
#include <base/order.h>
#include <base/text.h>
#include <cluster/zone.h>
#include <proto/generated.h>

#include <inttypes.h>
#include <stdarg.h>

struct feed_sql_words feed_sql_name_queries(const struct feed_sql_view *f,
                                            const Oneid__V1__FeedTotals *t)
{
    struct feed_sql_words w = {""};
    for (size_t i = 0; i < t->n_queries; i++) {
        size_t len = strlen(w.text);
        if (len > sizeof w.text / 2) {
            (void)snprintf(w.text + len, sizeof w.text - len, " + %zu more", t->n_queries - i);
            break;
        }
        (void)snprintf(w.text + len, sizeof w.text - len, "%s%.*s", i ? " + " : "",
                       FEED_SQL_TEXT(f->sql->queries[t->queries[i]]->name));
    }
    return w;
}

bool feed_sql_differs(const Oneid__V1__FeedMonth *m)
{
    return m->verdict == ONEID__V1__FEED_MONTH__VERDICT__DIFFERS;
}

struct telling {
    const char *timezone;
    struct buf *out;
    bool is_all;
};

__attribute__((format(printf, 2, 3))) static void put(struct buf *out, const char *fmt, ...)
{
    char line[1024];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(line, sizeof line, fmt, args);
    va_end(args);
    text_put(out, line);
}

/* "03:12" in the cluster's zone, with its date once it is a day old. */
static struct feed_sql_words time_of(const struct telling *t, const struct feed_sql_view *f,
                                     uint64_t ms)
{
    struct arena arena = {0};
    struct feed_sql_words w;
    const struct zone *zone = zone_open(t->timezone, &arena);
    int64_t s = (int64_t)(min_u64(ms, UINT64_C(1) << 47) / 1000);
    s += zone ? zone_offset_s(zone, s + zone_offset_s(zone, s)) : 0;
    const struct iso_text stamp = iso_time_stamp(s * 1000, ISO_SECONDS);
    (void)snprintf(w.text, sizeof w.text, "%.10s %.5s", stamp.text, stamp.text + 11);
    if (excess_u64(f->now_ms, ms) < MSEC_PER_DAY)
        (void)snprintf(w.text, sizeof w.text, "%.5s", stamp.text + 11);
    arena_close(&arena);
    return w;
}

static struct feed_sql_words sum_text(const Oneid__V1__FeedSum *s, const char *noun)
{
    struct feed_sql_words w;
    const int64_t n = s ? s->orders : 0;
    (void)snprintf(w.text, sizeof w.text, "%" PRId64 " %s%s of %s", n, noun,
                   n == 1 || n == -1 ? "" : "s", feed_sql_money(s ? s->amount : 0).text);
    return w;
}

static void tell_sum(struct buf *out, const Oneid__V1__FeedSum *s, const char *noun,
                     const char *what)
{
    if (s && (s->orders != 0 || s->amount != 0))
        put(out, "  %s: %s\n", what, sum_text(s, noun).text);
}

static void tell_twins(const Oneid__V1__FeedTotals *t, struct buf *out)
{
    if (t->n_twin_keys == 2)
        put(out,
            "  keys %.*s and %.*s have one number, and one buyer or time, so oneid may keep only "
            "one (%" PRIu64 " such number%s); give each order its own number\n",
            FEED_SQL_TEXT(t->twin_keys[0]), FEED_SQL_TEXT(t->twin_keys[1]), t->twins,
            text_plural(t->twins));
}

void feed_sql_tell_rest(const Oneid__V1__FeedTotals *t, struct buf *out)
{
    tell_twins(t, out);
    tell_sum(out, t->left_out, "order", "unpaid or left out");
    tell_sum(out, t->outside, "order", "before keep_days or after today");
    tell_sum(out, t->unmatched, "refund", "NOT SUBTRACTED, because no query has their order");
    if (t->unmatched_key.len > 0)
        put(out, "    such as key %.*s; select only the refunds of orders that the feed reads\n",
            FEED_SQL_TEXT(t->unmatched_key));
    tell_sum(out, t->large_refunds, "refund", "OVER TWICE THEIR ORDERS, so check their unit");
    if (t->unread > 0)
        put(out, "  refused, and so in no month: %" PRIu64 " row%s\n", t->unread,
            text_plural(t->unread));
}

static void add_sum(Oneid__V1__FeedSum *to, const Oneid__V1__FeedSum *s)
{
    to->orders = int64_add_saturating(to->orders, s ? s->orders : 0);
    to->amount = int64_add_saturating(to->amount, s ? s->amount : 0);
}

static void tell_months(const struct telling *tell, const Oneid__V1__FeedTotals *t)
{
    Oneid__V1__FeedSum erased = {GENERATED(feed_sum)}, kept = erased;
    for (size_t i = 0; i < t->n_months; i++) {
        const Oneid__V1__FeedMonth *m = t->months[i];
        const Oneid__V1__FeedSum difference = feed_sql_difference(m);
        add_sum(&erased, m->erased);
        add_sum(&kept, m->kept);
        if (feed_sql_differs(m) ||
            (tell->is_all && m->verdict != ONEID__V1__FEED_MONTH__VERDICT__EQUAL))
            put(tell->out, "  %s %s: the database has %s, and oneid %s; unexplained: %s\n",
                feed_sql_month(m->month).text, feed_sql_differs(m) ? "differs" : "is not settled",
                sum_text(m->database, "order").text, sum_text(m->oneid, "order").text,
                sum_text(&difference, "order").text);
        if (feed_sql_differs(m) && (m->more_lines != 0 || m->more_pieces != 0))
            put(tell->out, "    unexplained lines: %" PRId64 ", and pieces: %s\n", m->more_lines,
                feed_sql_money(m->more_pieces).text);
    }
    if (!tell->is_all && t->n_differing > 0)
        tell_twins(t, tell->out);
    if (!tell->is_all)
        return;
    tell_sum(tell->out, &erased, "order", "of erased people");
    tell_sum(tell->out, &kept, "order", "deleted, but still in oneid");
    feed_sql_tell_rest(t, tell->out);
}

static void tell_totals(const struct telling *tell, const struct feed_sql_view *f,
                        const Oneid__V1__FeedTotals *t)
{
    put(tell->out, "feed %s, %s: ", f->feed->name, feed_sql_name_queries(f, t).text);
    if (t->n_differing > 0)
        put(tell->out, "differs in %u month%s, ", t->n_differing, text_plural(t->n_differing));
    if (t->n_equal > 0)
        put(tell->out, "%s in %u month%s, ", feed_sql_doubt(f) ? "no difference" : "equal",
            t->n_equal, text_plural(t->n_equal));
    if (t->n_unsettled > 0)
        put(tell->out, "not settled in %u month%s, ", t->n_unsettled, text_plural(t->n_unsettled));
    if (t->n_differing == 0 && t->n_equal == 0 && t->n_unsettled == 0)
        put(tell->out, "no orders on either side, ");
    if (t->unread > 0)
        put(tell->out, "without %" PRIu64 " refused row%s, ", t->unread, text_plural(t->unread));
    if (t->unmatched)
        put(tell->out, "without %s that no order has, ", sum_text(t->unmatched, "refund").text);
    put(tell->out, "compared at %s\n", time_of(tell, f, t->compared_ms).text);
    if (t->lines > 0)
        put(tell->out, "  with %" PRId64 " line%s and %s pieces\n", t->lines,
            text_plural((uint64_t)t->lines), feed_sql_money(t->pieces).text);
    if (t->n_lineless > 0)
        put(tell->out, "  without the lines of %u month%s, which cannot be computed\n",
            t->n_lineless, text_plural(t->n_lineless));
    tell_months(tell, t);
}

static void tell_read_back(const struct telling *tell, const struct feed_sql_view *f,
                           const Oneid__V1__FeedQuery *q)
{
    const Oneid__V1__FeedReadBack *r = q->read_back;
    const uint64_t n = r ? r->open + r->closed + r->buyers : 0;
    if (n == 0)
        return;
    put(tell->out, "feed %s, %.*s: ", f->feed->name, FEED_SQL_TEXT(q->name));
    if (r->differing > 0)
        put(tell->out, "%s in %" PRIu64 " of ", r->has_repeated ? "differs" : "not settled",
            r->differing);
    else
        put(tell->out, "%s in ", feed_sql_doubt(f) ? "no difference" : "equal");
    if (r->buyers > 0)
        put(tell->out, "the buyers and lines of %" PRIu64 " order%s", n, text_plural(n));
    else
        put(tell->out,
            "the people of %" PRIu64 " row%s (%" PRIu64 " closed, %" PRIu64 " balance%s)", n,
            text_plural(n), r->closed, r->balances, text_plural(r->balances));
    if (n < r->rows)
        put(tell->out,
            ", out of %" PRIu64 " rows (the rest is not sampled, erased, closed or cancelled)",
            r->rows);
    put(tell->out, ", read back at %s\n", time_of(tell, f, r->compared_ms).text);
    for (size_t i = 0; r->has_repeated && i < r->n_differences; i++)
        put(tell->out, "  key %.*s: %.*s\n", FEED_SQL_TEXT(r->differences[i]->key),
            FEED_SQL_TEXT(r->differences[i]->reason));
}

static void tell_query(const struct telling *tell, const struct feed_sql_view *f,
                       const Oneid__V1__FeedQuery *q)
{
    struct buf *out = tell->out;
    put(out, "feed %s, %.*s: %s, %" PRIu64 " row%s", f->feed->name, FEED_SQL_TEXT(q->name),
        f->is_attended ? feed_sql_phase(q) : "unattended", q->rows, text_plural(q->rows));
    if (f->is_attended && q->done > 0 && q->phase != ONEID__V1__FEED_QUERY__PHASE__FOLLOWS)
        put(out, ", %" PRIu64 " read in this pass", q->done);
    if (q->changed_ms > 0)
        put(out, ", last change at %s", time_of(tell, f, q->changed_ms).text);
    if (feed_sql_braked(f, q) > 0)
        put(out, ", %" PRIu64 " braked", q->braked);
    if (f->is_attended && q->leaving > 0)
        put(out, ", %" PRIu64 " to be removed from %s on", q->leaving,
            time_of(tell, f, max_u64(q->leaves_ms, f->now_ms)).text);
    if (q->refused > 0)
        put(out, ", %" PRIu64 " refused", q->refused);
    put(out, "\n");
    if (f->is_attended && q->trouble.len > 0)
        put(out, "  it cannot go on: %.*s\n", FEED_SQL_TEXT(q->trouble));
    if (q->uncompared.len > 0)
        put(out, "  it cannot be compared: %.*s\n", FEED_SQL_TEXT(q->uncompared));
    for (size_t i = 0; i < q->n_refusals; i++)
        put(out, "  refused key %.*s: %.*s\n", FEED_SQL_TEXT(q->refusals[i]->key),
            FEED_SQL_TEXT(q->refusals[i]->reason));
}

static void tell_feed(void *ctx, const struct feed_sql_view *f)
{
    const struct telling *tell = ctx;
    if (tell->is_all && f->sql->n_queries == 0)
        put(tell->out, "feed %s has not reported yet\n", f->feed->name);
    if (tell->is_all && f->trouble.len > 0)
        put(tell->out, "feed %s cannot go on: %.*s\n", f->feed->name, FEED_SQL_TEXT(f->trouble));
    for (size_t i = 0; i < f->sql->n_queries; i++) {
        const Oneid__V1__FeedQuery *q = f->sql->queries[i];
        if (tell->is_all ||
            (f->is_attended && (q->phase == ONEID__V1__FEED_QUERY__PHASE__LOADS || q->leaving > 0)))
            tell_query(tell, f, q);
    }
    for (size_t i = 0; i < f->sql->n_totals; i++)
        tell_totals(tell, f, f->sql->totals[i]);
    for (size_t i = 0; i < f->sql->n_queries; i++)
        tell_read_back(tell, f, f->sql->queries[i]);
    if (f->is_attended && feed_sql_doubt(f) && !feed_sql_has_difference(f))
        put(tell->out, "feed %s is in doubt: %s\n", f->feed->name, feed_sql_doubt(f));
}

void feed_sql_tell_totals(const struct cluster_status *v, struct buf *out)
{
    feed_sql_visit(v, tell_feed,
                   &(struct telling){v->config ? v->config->timezone : "", out, false});
}

void feed_sql_tell_all(const struct cluster_status *v, struct buf *out)
{
    feed_sql_visit(v, tell_feed,
                   &(struct telling){v->config ? v->config->timezone : "", out, true});
}
