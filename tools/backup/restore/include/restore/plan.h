/* The plan of a restore: which entries of the archive each shard gets, and which follow them. It
 * is made once, and every machine of the new cluster then builds the same states. */
#ifndef RESTORE_PLAN_H
#define RESTORE_PLAN_H

#include <offline/refound.h>
#include <restore/choice.h>
#include <restore/replay.h>

#include <plan.pb-c.h>

/* Zero it, and perhaps set `is_resharded`. */
struct plan {
    Oneid__Restore__Plan *message;
    struct cluster_map map; /* of the new cluster */
    uint64_t digest;        /* of the finished message */
    struct replay *replay;  /* the states, once they are built */
    struct arena arena;
    /* Only where it is made: */
    bool is_resharded; /* into the even shards of the cluster file */
    struct spans spans;
    msec_t salvage;                       /* the id of the salvage base; 0: it is a cut */
    msec_t newest_ms;                     /* the archive's newest restorable time; 0: none */
    msec_t clocks_ms[CLUSTER_SHARDS_MAX]; /* of each shard's last archived entry */
};
void plan_close(struct plan *p);

/* Step 1: replays the archive up to `at_ms`; see choice_of_span. */
enum error_code plan_cut(struct plan *p, struct work *w, msec_t at_ms, bool is_rewind,
                         struct error *err);
/* Step 2: adds the archive's later erases to r->erased, and makes the states those of a new
 * cluster. It sets `map` and `is_salvage` of `r` itself. */
enum error_code plan_finish(struct plan *p, struct work *w, struct refounding *r, msec_t now_ms,
                            struct error *err);

/* ERR_TOO_OLD: a restore from the plan may revive somebody, because the archive has got erases
 * since it was made, or `audited` has one that it lacks. */
enum error_code plan_check_age(const struct plan *p, struct work *w, const struct erased *audited,
                               struct error *err);
/* On another machine: builds the states of these nodes' shards. ERR_MISMATCH: they are not the
 * planned ones. */
enum error_code plan_repeat(struct plan *p, struct work *w, const node_id *nodes, size_t n,
                            struct error *err);

/* --- plan_file.c --- */

enum error_code plan_save(const struct plan *p, const struct work *w, const char *url,
                          const char *path, struct error *err);
/* False: the path is not the file of a plan. */
bool plan_read_url(const char *path, struct work_path *url);
/* ERR_MISMATCH: it is for another archive or cluster file. */
enum error_code plan_load(struct plan *p, const struct work *w, const char *path,
                          struct error *err);

#endif
