/* The section `feeds:` of the cluster file (docs/reference/feeds.md). Paths are absolute. Only
 * oneid-feed opens them. */
#ifndef CLUSTER_FEEDS_H
#define CLUSTER_FEEDS_H

#include <stdbool.h>
#include <stddef.h>

enum { CLUSTER_FEEDS_MAX = 32, FEED_NAME_MAX = 32, FEED_TABLES_MAX = 64, FEED_TOPIC_MAX = 249 };

enum feed_format { FEED_CANAL, FEED_DEBEZIUM, FEED_ROWS, FEED_EVENTS, FEED_SEGMENT, FEED_SENSORS };
enum { FEED_FORMATS = FEED_SENSORS + 1 };
extern const char *const FEED_FORMAT_NAMES[FEED_FORMATS];

struct cluster_feed_table {
    const char *name;    /* as written; it may be a pattern */
    const char *mapping; /* the importer's file */
};

struct cluster_feed {
    const char *name;
    const char *brokers;      /* "host:port,host:port" */
    const char *options_file; /* librdkafka's properties; NULL: none */
    const char *metrics;      /* "address:port" of its HTTP port; "": none */
    const char *topic;        /* that it reads; NULL: it only writes the topics of webhooks */
    enum feed_format format;
    struct cluster_feed_table *tables; /* in the file's order */
    size_t n_tables;                   /* canal, debezium: 1 or more; rows: 1; others: 0 */
    bool from_start;                   /* of a partition without a committed offset */
    bool backfills_snapshots;          /* their rows let nobody enter an automation */
    const char *rejects;               /* a topic; NULL: a refused row stops its partition */
};

struct cluster_config;
/* NULL: the file has no feed of that name. */
const struct cluster_feed *cluster_find_feed(const struct cluster_config *c, const char *name);

#endif
