/* Builds the states of shards in a folder: it fetches their copies, and applies their logs. */
#ifndef RESTORE_REPLAY_H
#define RESTORE_REPLAY_H

#include <offline/offline.h>
#include <restore/work.h>

#define REPLAY_TO_THE_END UINT64_MAX

struct replay_source {
    bool is_wanted;
    msec_t base;       /* 0: the shard begins empty */
    uint64_t until;    /* the last entry, or REPLAY_TO_THE_END */
    uint32_t steps_up; /* to the log that has that entry. 0: its own; 1: its parent's */
};

struct replay_order {
    const char *name; /* of its folder in that of the work */
    uint32_t generation;
    msec_t at_ms; /* the cut, which every log must pass; 0: none */
    /* The replay must pass each of its copies, with the same digest. May be NULL. */
    const struct archive_base *later;
    /* restore/layout.h. Shards beyond `n_sure` are left out unless the replay passes their forks.
     */
    struct cluster_map layout;
    size_t n_sure;
    struct replay_source sources[CLUSTER_SHARDS_MAX];
};

struct replay {
    struct offline *offline; /* has the wanted shards */
    struct work_path folder;
    struct offline_tables tables;          /* its copy is in the folder */
    struct cluster_map slots;              /* the layout */
    uint64_t index[CLUSTER_SHARDS_MAX];    /* the last entry that each shard has applied */
    uint32_t steps_up[CLUSTER_SHARDS_MAX]; /* as in struct replay_source */
};

/* ERR_MISMATCH: the cluster file has another zone, or a replayed digest is not the archived one.
 * Other errors are those of the archive, the disk and the machines. */
enum error_code replay_run(struct work *w, const struct replay_order *order, struct replay **out,
                           struct error *err);
/* Deletes what is left of its folder. Accepts NULL. */
void replay_free(struct replay *r);

/* Free `base` in any case. ERR_MISMATCH: it needs a later release. */
enum error_code replay_read_base(struct work *w, uint32_t generation, msec_t id,
                                 struct archive_base *base, struct archive_reach *reach,
                                 struct error *err);
/* Makes a shard's files durable as the state at log index `index`, and closes them. One thread for
 * each shard. */
enum error_code replay_finish(struct replay *r, shard_id shard, uint64_t index, struct error *err);
struct work_path replay_shard_folder(const struct replay *r, shard_id shard);
struct store_options replay_store_options(const struct work *w, const struct replay *r,
                                          shard_id shard, const char *folder);

#endif
