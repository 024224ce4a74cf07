/* The feeds that read SQL: their findings and warnings. These have no money and no keys, because
 * the right `status` shows them. */
#include "feed_sql_internal.h"
#include "health_internal.h"

#include <base/coded.h>
#include <health/amounts.h>
#include <proto/generated.h>

#include <inttypes.h>

static struct feed_sql_words words_of(ProtobufCBinaryData text)
{
    struct feed_sql_words w;
    (void)snprintf(w.text, sizeof w.text, "%.*s", FEED_SQL_TEXT(text));
    return w;
}

static void add_failure(struct look *l, const char *feed, const char *query, const char *reason)
{
    struct finding *x = finding_add(l, FINDING_FEED_FAILS);
    if (query)
        finding_says(x,
                     CODED_AROUND(feed_query_blocked, (3), "query %s of feed %s cannot go on: %s"),
                     query, feed, reason);
    else
        finding_says(x, CODED_AROUND(feed_blocked, (2), "feed %s cannot go on: %s"), feed, reason);
    finding_remedy(x, CODED(check_feed_database,
                            "remove that cause, and the feed goes on; after a change of its files, "
                            "restart it"));
}

static void check_query(struct look *l, const struct feed_sql_view *f,
                        const Oneid__V1__FeedQuery *q)
{
    const struct feed_sql_words name = words_of(q->name);
    const char *feed = f->feed->name;
    struct finding *x;
    if (f->is_attended && q->trouble.len > 0)
        add_failure(l, feed, name.text, words_of(q->trouble).text);
    if (feed_sql_braked(f, q) > 0) {
        x = finding_add(l, FINDING_FEED_BRAKED);
        finding_says(x,
                     CODED(feed_rows_braked,
                           "the brake holds %" PRIu64 " of the rows of query %s of feed %s, which "
                           "vanished, closed, or lost lines or identities"),
                     q->braked, name.text, feed);
        finding_remedy(x,
                       CODED(confirm_braked_rows,
                             "if that is a mistake, restore the rows or correct the query; else "
                             "oneid-feed -c FILE -f %s --confirm %s=%" PRIu64),
                       feed, name.text, q->braked);
    }
    if (feed_sql_differing(q) > 0) {
        x = finding_add(l, FINDING_FEED_DIFFERS);
        finding_says(x,
                     CODED(feed_rows_differ,
                           "oneid differs from query %s of feed %s in at least %" PRIu64
                           " of its rows"),
                     name.text, feed, feed_sql_differing(q));
        finding_remedy(x,
                       CODED(mend_differing_rows,
                             "`oneidctl status` shows their keys and remedies; then "
                             "oneid-feed -c FILE -f %s --compare"),
                       feed);
    }
    if (f->is_attended && f->now_ms > q->due_ms) {
        x = finding_add(l, FINDING_FEED_NOT_COMPARED);
        finding_says(x,
                     CODED_AROUND(feed_pass_overdue, (3),
                                  "the full pass of query %s of feed %s is %s overdue"),
                     name.text, feed,
                     amount_time((int64_t)((f->now_ms - q->due_ms) & INT64_MAX)).text);
        finding_remedy(x, CODED(speed_up_pass,
                                "wait if `oneidctl status` shows progress; else see the feed's "
                                "log, and time the query with oneid-feed --preview"));
    }
}

static void check_totals(struct look *l, const struct feed_sql_view *f,
                         const Oneid__V1__FeedTotals *t)
{
    size_t i = 0;
    while (i < t->n_months && !feed_sql_differs(t->months[i]))
        i++;
    struct finding *x = finding_add(l, FINDING_FEED_DIFFERS);
    finding_says(x,
                 CODED(feed_months_differ,
                       "oneid differs from query %s of feed %s in %u of %" PRIu64 " months"),
                 feed_sql_name_queries(f, t).text, f->feed->name, t->n_differing,
                 (uint64_t)t->n_equal + t->n_differing + t->n_unsettled);
    if (t->twins > 0) {
        finding_remedy(x, CODED(renumber_twins,
                                "several rows have one order number, and one buyer or time; give "
                                "each its own number. `oneidctl status` shows two keys"));
        return;
    }
    finding_remedy(x,
                   CODED(resend_month,
                         "correct any refused rows; if other senders or a forgotten query have "
                         "such orders too, give "
                         "the query a constant field or `compare_where`; else oneid-feed -c FILE "
                         "-f %s --resend %s"),
                   f->feed->name,
                   i < t->n_months ? feed_sql_month(t->months[i]->month).text : "MONTH");
}

static void check_feed(void *look, const struct feed_sql_view *f)
{
    if (!f->is_attended)
        health_miss_feed(look, f->feed->name);
    if (f->trouble.len > 0)
        add_failure(look, f->feed->name, NULL, words_of(binary_of_bytes(f->trouble)).text);
    for (size_t i = 0; i < f->sql->n_queries; i++)
        check_query(look, f, f->sql->queries[i]);
    for (size_t i = 0; i < f->sql->n_totals; i++) {
        if (f->sql->totals[i]->n_differing > 0)
            check_totals(look, f, f->sql->totals[i]);
    }
}

void health_check_sql_feeds(struct look *l)
{
    feed_sql_visit(l->v, check_feed, l);
}

static void warn(struct findings *out, enum warning_kind kind, const char *feed, const char *query)
{
    char text[FEED_NAME_MAX + sizeof(struct feed_sql_words) + 4];
    (void)snprintf(text, sizeof text, "%s (%s)", feed, query);
    warning_add(out, kind, bytes_of_str(text));
}

/* Each comparison of an event finds the same refunds without an order. */
static void warn_of_feed(void *findings, const struct feed_sql_view *f)
{
    bool has_unmatched = false;
    for (size_t i = 0; i < f->sql->n_queries; i++) {
        const Oneid__V1__FeedQuery *q = f->sql->queries[i];
        const Oneid__V1__FeedTotals *t = feed_sql_totals_of(f, i);
        if (q->refused > 0)
            warn(findings, WARNING_FEED_ROWS_REFUSED, f->feed->name, words_of(q->name).text);
        if (q->uncompared.len > 0)
            warn(findings, WARNING_FEED_UNCOMPARABLE, f->feed->name, words_of(q->name).text);
        if (q->misses_changes)
            warn(findings, WARNING_FEED_MISSES_CHANGES, f->feed->name, words_of(q->name).text);
        if (t && t->large_refunds)
            warn(findings, WARNING_FEED_LARGE_REFUNDS, f->feed->name, words_of(q->name).text);
        has_unmatched |= t && t->unmatched;
    }
    if (has_unmatched)
        warning_add(findings,
                    (enum warning_kind)(WARNING_OF_FEEDS + FEED_WARNING_UNMATCHED_REFUNDS),
                    bytes_of_str(f->feed->name));
}

void health_warn_of_sql_feeds(const struct cluster_status *v, struct findings *f)
{
    feed_sql_visit(v, warn_of_feed, f);
}
