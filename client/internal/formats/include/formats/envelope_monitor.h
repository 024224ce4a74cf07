/* Follows the messages of a partition or a file in their order. It keeps their times from stepping
 * back, and stops at or warns of those that may leave a wrong result (docs/internals/feeds.md).
 * No I/O.
 *
 * Invariant: an order's last change wins, at least if no earlier one has a later time.
 */
#ifndef FORMATS_ENVELOPE_MONITOR_H
#define FORMATS_ENVELOPE_MONITOR_H

#include <base/clock.h>
#include <proto/feed_warning.h>

#include <stdbool.h>

enum { ENVELOPE_RAISE_MAX_MS = 60000, ENVELOPE_RECENT = 4096 };

/* A feed sets it for each message, and a file once. */
struct envelope_position {
    int32_t partition;
    uint64_t offset;     /* a file's line is added to it */
    uint64_t first;      /* the offset or line at which the reading began */
    msec_t sent_ms;      /* the broker's time; 0: it is a file */
    msec_t *latest_ms;   /* the partition's latest time in the database; 0: none yet */
    uint64_t *n_deletes; /* the partition's deletes whose tombstones have not come */
};

/* The owner zeroes it, sets the first group, and only reads the rest. */
struct envelope_monitor {
    void (*warn)(void *ctx, enum feed_warning kind, const char *detail);
    void *ctx;
    struct envelope_position at;
    msec_t former_latest_ms, former_own_ms; /* at the end of the file before this one */

    uint64_t offset; /* or line, of the current message */
    msec_t own_ms;   /* of the last change of a mapped table */
    bool has_taken;
    uint64_t n_skipped;                     /* since the last message of a mapped table */
    char skipped[FEED_WARNING_DETAIL_SIZE]; /* their tables, as far as they fit */
    /* The broker's latest times: of a mapped table, of another one, and of any change. */
    msec_t taken_ms, skipped_ms, sent_ms;
    msec_t changed_ms; /* the database's latest time, of any table */
    struct envelope_recent {
        uint64_t record, offset;
        msec_t own_ms, rank_ms;
    } recent[ENVELOPE_RECENT]; /* the winning changes of orders, by their hashes */
    struct envelope_home {
        uint64_t order, table; /* hashes; `table` 0: several have the order */
        bool is_deleted;
    } homes[ENVELOPE_RECENT];
};

struct envelope;
/* Keeps `m`. Without a monitor, each change has its own time. */
void envelope_set_monitor(struct envelope *v, struct envelope_monitor *m);

#endif
