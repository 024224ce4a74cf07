/* The state of a feed that reads SQL, as its bookmark has it (docs/internals/sql-feed.md), and the
 * confirmation of its brake. It never waits. */
#ifndef HEALTH_FEED_SQL_H
#define HEALTH_FEED_SQL_H

#include <base/arena.h>
#include <base/emit.h>
#include <cluster/feeds.h>
#include <health/cluster_status.h>
#include <oneid/v1/feeds.pb-c.h>

struct feed_sql_name {
    char text[FEED_NAME_MAX + 16];
};

struct feed_sql_name feed_sql_bookmark(const char *prefix, const char *feed);
/* The bookmark of a call that has named one, or NULL. */
const struct oneid_bookmark *feed_sql_first(const struct oneid_result *r);
/* `b` may be NULL. NULL: it is no state of such a feed. Otherwise `sql` is set, the places in its
 * totals are valid, and its texts have no control characters. */
const Oneid__V1__FeedState *feed_sql_unpack(const struct oneid_bookmark *b, struct arena *arena);

/* The rows that an admin has allowed for that stop of the brake. `b` may be NULL. */
uint64_t feed_sql_confirmed(const struct oneid_bookmark *b, struct bytes query, uint64_t brake);
/* Starts the call that stores a confirmation. ERR_CONFLICT: the brake does not hold exactly that
 * many rows of the query, and there is no call. */
enum error_code feed_sql_confirm(struct oneid_client *c, const struct oneid_bookmarks *all,
                                 const char *feed, const char *query, uint64_t rows,
                                 struct oneid_call **call, struct error *err);

/* Has a copy of the feed reported lately? `generation` is that of the cluster, here and below. */
bool feed_sql_runs(const struct cluster_feed *feed, const struct oneid_bookmarks *all,
                   uint32_t generation);
/* Writes one feed's keys into an open object. `with_rows` adds money and the keys of refused rows,
 * which only an unrestricted reader may see. */
void feed_sql_emit(struct emit *e, const struct cluster_feed *feed,
                   const struct oneid_bookmarks *all, uint32_t generation, bool with_rows);
/* Adds the key `sql_feeds`, if the cluster file has such feeds and a router has told of them. */
void feed_sql_emit_all(struct emit *e, const struct cluster_status *v, bool with_rows);

/* These append lines for people. The first has a line for each comparison, and one for each month
 * that differs. The second adds the state of each query, with its refused rows. */
void feed_sql_tell_totals(const struct cluster_status *v, struct buf *out);
void feed_sql_tell_all(const struct cluster_status *v, struct buf *out);
/* The rows that are in no month. */
void feed_sql_tell_rest(const Oneid__V1__FeedTotals *t, struct buf *out);
/* "2026-03" */
struct feed_sql_name feed_sql_month(uint32_t month);
/* "1299.5" */
struct feed_sql_name feed_sql_money(int64_t millionths);

#endif
