#ifndef HEALTH_FEED_SQL_INTERNAL_H
#define HEALTH_FEED_SQL_INTERNAL_H

#include <health/feed_sql.h>

/* The arguments of "%.*s". */
#define FEED_SQL_TEXT(binary) (int)(binary).len, (binary).len ? (const char *)(binary).data : ""

struct feed_sql_words {
    char text[256];
};

/* One feed, as others see it. */
struct feed_sql_view {
    const struct cluster_feed *feed;
    const Oneid__V1__FeedSql *sql; /* never NULL; without queries if it has never reported */
    struct bytes trouble;
    const struct oneid_bookmark *confirmations; /* may be NULL */
    bool is_attended;
    uint64_t now_ms; /* by the feed's clock */
    struct arena arena;
};

/* Calls `visit` for each feed of the cluster file that reads SQL, if a router has told of them. */
void feed_sql_visit(const struct cluster_status *v,
                    void (*visit)(void *ctx, const struct feed_sql_view *f), void *ctx);
/* The last comparison of a query, or NULL. */
const Oneid__V1__FeedTotals *feed_sql_totals_of(const struct feed_sql_view *f, size_t query);
/* The rows that the brake holds, unless an admin has confirmed them. */
uint64_t feed_sql_braked(const struct feed_sql_view *f, const Oneid__V1__FeedQuery *q);
/* The rows of the query that have differed in two passes in a row. */
uint64_t feed_sql_differing(const Oneid__V1__FeedQuery *q);
/* Why the feed must not be called equal; NULL: it is. */
const char *feed_sql_doubt(const struct feed_sql_view *f);
const char *feed_sql_phase(const Oneid__V1__FeedQuery *q);
/* "orders", or "orders + old_orders". */
struct feed_sql_words feed_sql_name_queries(const struct feed_sql_view *f,
                                            const Oneid__V1__FeedTotals *t);
bool feed_sql_has_difference(const struct feed_sql_view *f);
bool feed_sql_differs(const Oneid__V1__FeedMonth *m);
/* By how much oneid has more than it should. */
Oneid__V1__FeedSum feed_sql_difference(const Oneid__V1__FeedMonth *m);

#endif
