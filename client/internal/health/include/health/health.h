/* Health findings, each with its remedy. A pure function of the cluster status. */
#ifndef HEALTH_HEALTH_H
#define HEALTH_HEALTH_H

#include <base/emit.h>
#include <health/cluster_status.h>
#include <oneid/imports.h>
#include <proto/feed_warning.h>

/* Each finding's name and automatic remedy. */
#define FINDING_LIST(X)                                                                            \
    X(ROUTER_AWAY, "router_away")                                                                  \
    X(NODE_AWAY, "node_away")                                                                      \
    X(NODE_CUT_OFF, "node_cut_off")                                                                \
    X(NODE_STOPPING, "node_stopping")                                                              \
    X(THREAD_STUCK, "thread_stuck")                                                                \
    X(SCRUB_LATE, "scrub_late")                                                                    \
    X(REPLICA_DAMAGED, "replica_damaged")                                                          \
    X(NO_LEADER, "no_leader")                                                                      \
    X(NOT_SERVED, "not_served")                                                                    \
    X(FEW_VOTERS, "few_voters")                                                                    \
    X(REPLICA_LOST, "replica_lost")                                                                \
    X(REPLICA_WENT_BACK, "replica_went_back")                                                      \
    X(STANDBY, "standby")                                                                          \
    X(REPLICA_LAGS, "replica_lags")                                                                \
    X(REPLICA_STUCK, "replica_stuck")                                                              \
    X(LEADER_ELSEWHERE, "leader_elsewhere")                                                        \
    X(DISK_FULL, "disk_full")                                                                      \
    X(DISK_HANGS, "disk_hangs")                                                                    \
    X(DISK_NEARLY_FULL, "disk_nearly_full")                                                        \
    X(AUDIT_FAILS, "audit_fails")                                                                  \
    X(CHECKPOINT_BEHIND, "checkpoint_behind")                                                      \
    X(REPLICA_DIFFERS, "replica_differs")                                                          \
    X(MERGES_STUCK, "merges_stuck")                                                                \
    X(CATALOGUE_BEHIND, "catalogue_behind")                                                        \
    X(CLOCK_OFF, "clock_off")                                                                      \
    X(SCHEMA_DIFFERS, "schema_differs")                                                            \
    X(MAP_DIFFERS, "map_differs")                                                                  \
    X(MAP_BEHIND, "map_behind")                                                                    \
    X(TASK_WAITS, "task_waits")                                                                    \
    X(SPLIT_STUCK, "split_stuck")                                                                  \
    X(SPLIT_FAILS, "split_fails")                                                                  \
    X(FEW_REPLICAS, "few_replicas")                                                                \
    X(NODE_NOT_NAMED, "node_not_named")                                                            \
    X(WEBHOOK_FAILS, "webhook_fails")                                                              \
    X(WEBHOOK_UNATTENDED, "webhook_unattended")                                                    \
    X(WEBHOOK_TOO_OLD, "webhook_too_old")                                                          \
    X(WEBHOOK_REFUSED, "webhook_refused")                                                          \
    X(WEBHOOK_SET_ASIDE, "webhook_set_aside")                                                      \
    X(AUTOMATION_FAILS, "automation_fails")                                                        \
    X(AUTOMATION_UNATTENDED, "automation_unattended")                                              \
    X(FEED_UNATTENDED, "feed_unattended")                                                          \
    X(FEED_STOPPED, "feed_stopped")                                                                \
    X(FEED_FAILS, "feed_fails")                                                                    \
    X(FEED_LAGS, "feed_lags")                                                                      \
    X(FEED_DIFFERS, "feed_differs")                                                                \
    X(FEED_BRAKED, "feed_braked")                                                                  \
    X(FEED_NOT_COMPARED, "feed_not_compared")                                                      \
    X(NODE_NOT_ADDED, "node_not_added")                                                            \
    X(ROUTER_WAITS, "router_waits")                                                                \
    X(ROUTER_REFUSES, "router_refuses")                                                            \
    X(CLUSTER_WAITS, "cluster_waits")                                                              \
    X(CLUSTER_FILE_DIFFERS, "cluster_file_differs")                                                \
    X(OTHER_CLUSTER, "other_cluster")                                                              \
    X(GENERATION_DIFFERS, "generation_differs")                                                    \
    X(KEY_NOT_LISTED, "key_not_listed")                                                            \
    X(KEY_REFUSED, "key_refused")                                                                  \
    X(HANDSHAKE_FAILS, "handshake_fails")                                                          \
    X(ADDRESS_REFUSED, "address_refused")                                                          \
    X(KEYS_DAMAGED, "keys_damaged")                                                                \
    X(RELEASE_TOO_OLD, "release_too_old")                                                          \
    X(UPGRADE_NEEDED, "upgrade_needed")

enum finding_kind {
#define X(name, text) FINDING_##name,
    FINDING_LIST(X)
#undef X
};
const char *finding_name(enum finding_kind kind);

enum {
    HEALTH_LAG_ENTRIES = 1000,    /* allowed replica lag during writes */
    HEALTH_STILL_MS = 10000,      /* allowed standstill of a replica that lacks entries */
    HEALTH_ELSEWHERE_MS = 30000,  /* allowed time with a misplaced leader */
    HEALTH_SAID_MS = 5000,        /* longest gap between a shard's reports */
    HEALTH_CLOCK_MS = 2000,       /* allowed clock skew */
    HEALTH_DISK_PERCENT = 5,      /* minimum free share of a disk ... */
    HEALTH_DISK_MIB = 10240,      /* ... unless this much is free */
    HEALTH_CHECKPOINT_PERIODS = 3 /* allowed age of a change, in checkpoint_seconds */
};

/* A finding that is gone at a look so much later was transient. */
enum { HEALTH_AGAIN_MS = 700, HEALTH_LOOKS_MAX = 5 };

/* The remedies that `fix` can apply. */
enum finding_fix { FIX_NONE, FIX_LEADER, FIX_CATALOGUE, FIX_RESYNC };

struct finding {
    enum finding_kind kind;
    uint16_t shard, node, router; /* `router`: index + 1; `shard`: number + 1; 0: not applicable */
    enum finding_fix fix;
    char what[512];
    char remedy[512];
};

/* Not a finding: the cluster works, and scripts that wait for `check` must go on. */
enum warning_kind {
    WARNING_SOURCE_NOT_PUBLIC,
    WARNING_REQUESTS_REFUSED,
    WARNING_EVENTS_DOUBTFUL,
    WARNING_REHEARSAL,
    WARNING_RESTORE_HELD,
    WARNING_KEYS_DIFFER,
    WARNING_KEY_UNUSED,
    WARNING_NO_BACKUP,
    WARNING_BACKUP_STALE,
    WARNING_BACKUP_BEGAN_ANEW,
    WARNING_BACKUP_DELETION_FAILS,
    WARNING_CERTIFICATE_INVALID,
    WARNING_CERTIFICATE_ENDS,
    WARNING_TASK_BEHIND,
    WARNING_SINGLE_REPLICA,
    WARNING_SHARD_LARGE,
    WARNING_ZONE_SHARED,
    WARNING_AUTOMATION_BRAKED,
    WARNING_AUTOMATION_BUDGET_SPENT,
    WARNING_AUTOMATION_REFUSED,
    WARNING_CAMPAIGN_PAUSED,
    WARNING_CAMPAIGNS_FULL,
    WARNING_RECEIPTS_GAP,
    WARNING_UNDO_UNFINISHED,
    WARNING_FEED_REFUSES,
    WARNING_FEED_NOT_REWOUND,
    WARNING_FEED_ROWS_REFUSED,
    WARNING_FEED_UNCOMPARABLE,
    WARNING_FEED_MISSES_CHANGES,
    WARNING_FEED_LARGE_REFUNDS,
    WARNING_TABLES_LAG,
    WARNING_TABLE_NEARLY_FULL,
    WARNING_TABLE_LACKS_ROWS,
    WARNING_MODEL_REFUSED,
    WARNING_MODEL_WAITS,
    WARNING_MODEL_FAILS,
    WARNING_MODEL_OVERDUE,
    WARNING_STOCK_STALE,
    WARNING_OF_FEEDS, /* the first of enum feed_warning */
    WARNING_KINDS = WARNING_OF_FEEDS + FEED_WARNINGS
};

struct warning_words {
    const char *name, *text, *remedy; /* the names of those concerned follow the text */
};
const struct warning_words *warning_of_feeds(enum feed_warning kind);

struct findings {
    struct finding *list;
    size_t n, cap;
    /* The names that each warning is about, with ", " between them. */
    char warned[WARNING_KINDS][1024];
    struct buf unlisted[WARNING_KINDS]; /* the names that do not fit there, each with a NUL */
    char advised[WARNING_KINDS][64];    /* a command in place of the usual remedy; "": none */
    bool has_table_rows;                /* so a table_look may find more (table_look.h) */
    struct buf totals; /* the lines of feed_sql_tell_totals, if the owner wants them */
};
void findings_close(struct findings *f);

/* Appends findings. `before`: an earlier status, used to detect stalls; may be NULL. */
void health_check(const struct cluster_status *v, const struct cluster_status *before,
                  struct findings *out);
/* Keeps in `f` the earlier findings that `again` also has; transient ones are dropped. False: the
 * findings have changed (a restarted node is down, then behind, then not yet a voter). `f` then
 * becomes `again`, and the caller must check once more. */
bool findings_confirm(struct findings *f, struct findings *again);

/* Fills `f->warned`. */
void warnings_note(const struct cluster_status *v, struct findings *f);
/* `to` has no warnings yet. */
void warnings_copy(struct findings *to, const struct findings *from);
/* For the list of imports, which is no part of the status. `list` may be NULL. */
void warnings_note_imports(const struct oneid_imports *list, struct findings *f);
/* Likewise for the list of ignored input. */
void warnings_note_ignored(const struct oneid_ignored_list *list, msec_t now_ms,
                           struct findings *f);
void warnings_emit(struct emit *e, const struct findings *f);
void warnings_show(FILE *out, const struct findings *f);

/* Does a gateway deliver the webhook of this bookmark, or is one about to? Fills `s` if so. */
bool webhook_is_attended(const struct oneid_bookmark *b, struct webhook_state *s);
/* NULL: the webhook has none. */
const struct oneid_bookmark *webhook_find_bookmark(const struct oneid_bookmarks *all,
                                                   const char *name);
/* The word for the state of the webhook with this bookmark, which may be NULL. `s` gets a holder
 * and a trouble only if a process delivers it. */
const char *webhook_judge(const struct oneid_bookmark *b, struct webhook_state *s);

/* Writes the answer of GET /v1/feeds. False: no router has told it, and nothing was written. */
bool health_emit_feeds(struct emit *e, const struct cluster_status *v);

void finding_emit(struct emit *e, const struct finding *f);
/* Adds the keys `cluster` and `warnings`. */
void findings_emit(struct emit *e, const struct findings *f);

#endif
