/* The section `feeds:` of the cluster file (docs/reference/feeds.md). Paths are absolute. Only
 * oneid-feed opens them. */
#ifndef CLUSTER_FEEDS_H
#define CLUSTER_FEEDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { CLUSTER_FEEDS_MAX = 32, FEED_NAME_MAX = 32, FEED_TABLES_MAX = 64, FEED_TOPIC_MAX = 249 };
enum { FEED_QUERIES_MAX = 64 };

enum feed_format { FEED_CANAL, FEED_DEBEZIUM, FEED_ROWS, FEED_EVENTS, FEED_SEGMENT, FEED_SENSORS };
enum { FEED_FORMATS = FEED_SENSORS + 1 };
extern const char *const FEED_FORMAT_NAMES[FEED_FORMATS];

struct cluster_feed_table {
    const char *name;    /* as written; it may be a pattern */
    const char *mapping; /* the importer's file */
};

enum database_kind { DATABASE_MYSQL, DATABASE_POSTGRESQL }; /* MariaDB is of the first kind */

struct cluster_database {
    enum database_kind kind;
    const char *user, *name;
    const char *host; /* a name, or an address without brackets */
    uint16_t port;
    bool is_loopback;
    bool has_tls;              /* TLS is required, and the certificate is verified */
    const char *ca_file;       /* NULL: the system's authorities */
    const char *password_file; /* NULL: no password */
    uint32_t timeout_ms;       /* of one statement */
};

/* A feed has either `brokers` or `database`. */
struct cluster_feed {
    const char *name;
    const char *brokers;      /* "host:port,host:port"; "" with a database */
    const char *options_file; /* librdkafka's properties; NULL: none */
    const char *metrics;      /* "address:port" of its HTTP port; "": none */
    const char *topic;        /* that it reads; NULL: it only writes the topics of webhooks */
    enum feed_format format;
    struct cluster_feed_table *tables; /* in the file's order */
    size_t n_tables;                   /* canal, debezium: 1 or more; rows: 1; others: 0 */
    bool from_start;                   /* of a partition without a committed offset */
    const char *rejects;               /* a topic; NULL: a refused row stops its partition */
    /* A missing row is read again after this time. From Kafka, a refund waits as long for its
     * order. */
    uint32_t missing_for_ms;

    struct cluster_database *database;  /* NULL: a feed of Kafka, and the fields below are 0 */
    struct cluster_feed_table *queries; /* in the file's order; a name is no pattern */
    size_t n_queries;                   /* 1 or more */
    uint32_t every_ms;                  /* between quick passes */
    uint32_t overlap_ms;                /* `:since` lies this long before the cursor */
    uint32_t full_at_minute;            /* of the day, in the cluster's zone */
    uint32_t full_every_ms;             /* 0: at full_at_minute, or each minute without `changed` */
};

struct cluster_config;
/* NULL: the file has no feed of that name. */
const struct cluster_feed *cluster_find_feed(const struct cluster_config *c, const char *name);

#endif
