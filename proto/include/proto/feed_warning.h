/* The warnings about a feed's messages (docs/reference/feed-warnings.md). Their words are in
 * client/internal/health/warnings.c. */
#ifndef PROTO_FEED_WARNING_H
#define PROTO_FEED_WARNING_H

/* Each lasts for a day after its last message, except the first three. */
enum feed_warning {
    FEED_WARNING_SKIPS,
    FEED_WARNING_SOURCE_SILENT,
    FEED_WARNING_SOURCE_LAGS,
    FEED_WARNING_LOST_DELETE,
    FEED_WARNING_OUT_OF_ORDER,
    FEED_WARNING_ROLLBACK,
    FEED_WARNING_WAITS,
    FEED_WARNING_UNMATCHED_REFUNDS,
    FEED_WARNING_BIRTHDAYS,
    FEED_WARNINGS
};

/* A detail names tables, a column or a time. It never has a cell. */
enum { FEED_WARNING_DETAIL_SIZE = 160 };

#endif
