/* The state of a feed, which its copies share in one bookmark. Each copy reads the bookmark, merges
 * its report, and writes it with compare-and-set. Ages follow the cluster's clock. No I/O. */
#ifndef HEALTH_FEED_STATE_H
#define HEALTH_FEED_STATE_H

#include <base/bytes.h>
#include <base/iso_time.h>
#include <oneid/segments.h>
#include <proto/feed_warning.h>

#define FEED_BOOKMARK_PREFIX "feed:"

enum {
    FEED_STATE_EVERY_MS = 5000,  /* the longest time between two reports of a copy */
    FEED_STATE_STALE_MS = 30000, /* an older report no longer counts */
    FEED_STATE_LAGS_MS = 300000, /* the allowed age of a message that is not settled */
    FEED_STATE_REASON_SIZE = 200
};

struct feed_partition_report {
    uint32_t id;
    uint64_t lag;        /* messages that are not settled */
    msec_t oldest_ms;    /* Kafka's time of the first of them; 0: none, or unknown */
    const char *stopped; /* the reason, without personal data; NULL or "": it runs */
};

/* The messages that one copy has read since its start. FeedIntake in feeds.proto has the fields. */
struct feed_intake {
    uint64_t patterns;
    msec_t heard_ms, taken_ms, sent_ms, changed_ms;
    msec_t seen_ms[FEED_WARNINGS];
    char details[FEED_WARNINGS][FEED_WARNING_DETAIL_SIZE];
};

struct feed_report {
    msec_t now_ms;                                  /* since 1970 UTC */
    uint32_t generation;                            /* of the cluster */
    const struct feed_partition_report *partitions; /* those that this copy has */
    size_t n_partitions;
    uint64_t rows, refused;           /* since this copy's last report that was stored */
    const char *trouble;              /* why the topic cannot be read; NULL or "": it can */
    msec_t rewound_ms;                /* only from --rewind: its time, at least 1 */
    const struct feed_intake *intake; /* may be NULL */
};

/* Appends the bookmark's next value. `stored` NULL: there is no bookmark yet. */
void feed_state_merge(const struct oneid_bookmark *stored, const struct feed_report *r,
                      struct buf *out);

enum feed_condition {
    FEED_CONDITION_UNATTENDED,
    FEED_CONDITION_STOPPED, /* some partitions are */
    FEED_CONDITION_FAILS,
    FEED_CONDITION_LAGS,
    FEED_CONDITION_RUNS
};

/* All copies together. */
struct feed_summary {
    enum feed_condition condition; /* the first that holds */
    uint32_t n_partitions, n_stopped;
    uint64_t lag, rows, refused;
    msec_t behind_ms;      /* the age of the oldest message that is not settled */
    msec_t refused_age_ms; /* of the last refusal, if there was one */
    msec_t rewind_ms;      /* a restore needs the messages since then again; 0: none does */
    char reason[FEED_STATE_REASON_SIZE + 32]; /* of STOPPED and FAILS */
    msec_t changed_ms;                        /* the database's time of the last change; 0: none */
    bool warns[FEED_WARNINGS];
    char details[FEED_WARNINGS][FEED_WARNING_DETAIL_SIZE];
};

/* NULL: that feed has never reported. */
const struct oneid_bookmark *feed_state_find(const struct oneid_bookmarks *all, const char *feed);
/* `stored` may be NULL. `generation` is that of the cluster. */
struct feed_summary feed_state_sum(const struct oneid_bookmark *stored, uint32_t generation);
const char *feed_condition_name(enum feed_condition c);
/* The argument of --rewind. */
struct iso_text feed_rewind_text(msec_t ms);

#endif
