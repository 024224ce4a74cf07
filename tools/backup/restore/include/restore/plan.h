/* The plan of a restore: which entries of the archive each shard gets, and which follow them. It
 * is made once, and every machine of the new cluster then builds the same states. */
#ifndef RESTORE_PLAN_H
#define RESTORE_PLAN_H

#include <offline/refound.h>
#include <offline/withdrawals.h>
#include <restore/line.h>
#include <restore/replay.h>

#include <plan.pb-c.h>

/* The operator's wishes. */
struct plan_order {
    msec_t at_ms; /* these two as for choice_of_span */
    bool is_rewind;
    int64_t generation; /* whose line it takes, or LINES_MAIN */
    bool is_resharded;  /* into the even shards of the cluster file */
    uint32_t replicas;  /* 0: as choice_of_replicas says */
    bool is_rehearsal;
};

/* Zero it. */
struct plan {
    Oneid__Restore__Plan *message;
    struct cluster_map map; /* of the new cluster */
    uint64_t digest;        /* of the finished message */
    struct replay *replay;  /* the states, once they are built */
    struct arena arena;
    struct line line;
    /* Only where it is made: */
    bool is_made;
    struct plan_order order;
    struct withdrawals *withdrawals; /* during plan_finish */
    uint32_t archived_replicas;
    bool is_elsewhere_unread;             /* another line could not be searched for erases */
    msec_t salvage;                       /* the id of the salvage base; 0: it is a cut */
    msec_t newest_ms;                     /* the line's newest restorable time; 0: none */
    msec_t clocks_ms[CLUSTER_SHARDS_MAX]; /* of each shard's last archived entry */
};
void plan_close(struct plan *p);

/* Step 1: replays the archive up to the cut. */
enum error_code plan_cut(struct plan *p, struct work *w, const struct plan_order *wish,
                         struct error *err);
/* Step 2: adds the later erases of other lines to `elsewhere`, to be told. A line that cannot be
 * read does not stop the restore. ERR_CANCELLED. */
enum error_code plan_look_elsewhere(struct plan *p, struct work *w, struct erased *elsewhere,
                                    struct error *err);
/* Is an erase in an audit log one of the plan's line? Generation 0 also stands for any cluster of
 * release 0.3. */
bool plan_owns_erase(const struct plan *p, one_id person, uint32_t generation, msec_t at_ms);
/* Step 3: adds the line's later erases to r->erased, lists its later withdrawals, and makes the
 * states those of a new cluster. It sets `map` and `is_salvage` of `r` itself. */
enum error_code plan_finish(struct plan *p, struct work *w, struct refounding *r, msec_t now_ms,
                            struct error *err);
bool plan_has_erase(const struct plan *p, one_id person);

/* ERR_TOO_OLD: a restore from the plan may revive somebody, because the archive has got erases
 * since it was made, or `audited` has one that it lacks. */
enum error_code plan_check_age(const struct plan *p, struct work *w, const struct erased *audited,
                               struct error *err);
/* On another machine: builds the states of these nodes' shards. ERR_MISMATCH: they are not the
 * planned ones. */
enum error_code plan_repeat(struct plan *p, struct work *w, const node_id *nodes, size_t n,
                            struct error *err);

/* Lists the archive, and fills `line`. */
enum error_code plan_read_line(struct plan *p, const struct work *w, int64_t chosen,
                               struct error *err);

/* --- plan_file.c --- */

enum error_code plan_save(const struct plan *p, const struct work *w, const char *url,
                          const char *path, struct error *err);
/* False: the path is not the file of a plan. */
bool plan_read_url(const char *path, struct work_path *url);
/* Also reads the line. ERR_MISMATCH: it is for another archive or cluster file. */
enum error_code plan_load(struct plan *p, const struct work *w, const char *path,
                          struct error *err);

#endif
