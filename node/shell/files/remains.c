#include "remains.h"

#include "record.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    PATH_BYTES = 900,
    FORGET_ENTRIES = 4096 /* in one transaction: the other shards' writes wait for it */
};

enum error_code remains_forget(struct shared_log *log, shard_id shard, bool *done,
                               struct error *err)
{
    struct wal *wal = log->wal;
    struct wal_shard w;
    *done = false;
    enum error_code rc = wal_load(wal, shard, &w, err);
    if (rc == ERR_OK && w.term > 0) { /* the node will not hear of the shard's erasures any more */
        rc = record_put(wal, RECORD_REMAINS, 0, 1, err);
        log->has_new_remains = true;
        atomic_store(&log->is_clean, false);
    }
    if (rc == ERR_OK)
        rc = wal_forget(wal, shard, FORGET_ENTRIES, done, err);
    if (rc != ERR_OK || !*done)
        return rc;
    rc = record_forget(wal, RECORD_SINCE, shard, err);
    if (rc == ERR_OK)
        rc = record_forget(wal, RECORD_SCRUBBED, shard, err);
    return rc == ERR_OK ? record_forget(wal, RECORD_INSTALLED, shard, err) : rc;
}

static enum error_code forget_some(struct shared_log *log, shard_id shard, uint32_t since,
                                   bool *done, struct error *err)
{
    struct wal *wal = shared_log_hold(log);
    enum error_code rc = wal_begin(wal, err);
    if (rc == ERR_OK)
        rc = remains_forget(log, shard, done, err);
    if (rc == ERR_OK && *done && since)
        rc = record_put(wal, RECORD_SINCE, shard, since, err);
    rc = shared_log_finish(log, rc, err);
    shared_log_release(log);
    return rc;
}

static enum error_code forget_all(struct shared_log *log, shard_id shard, uint32_t since,
                                  struct error *err)
{
    bool done = false;
    enum error_code rc = ERR_OK;
    while (rc == ERR_OK && !done)
        rc = forget_some(log, shard, since, &done, err);
    return rc;
}

/* The log goes first: the next start removes a state without a log, but would take a log without
 * its state for damage. */
enum error_code remains_renew(const struct shard_folder *f, struct shared_log *log, uint32_t since,
                              struct error *err)
{
    uint64_t was = 0;
    enum error_code rc = record_get(shared_log_hold(log), RECORD_SINCE, f->shard, &was, err);
    shared_log_release(log);
    if (rc != ERR_OK || was == since)
        return rc;
    rc = forget_all(log, f->shard, 0, err);
    if (rc == ERR_OK)
        rc = shard_folder_remove(f, err);
    return rc == ERR_OK ? forget_all(log, f->shard, since, err) : rc;
}

/* @log shard_removed: The node has deleted a shard that moved away. */
enum error_code remains_clean(struct process *p, struct shared_log *log,
                              const struct cluster_map *map, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (shard_id i = 0; map->epoch && i < CLUSTER_SHARDS_MAX && rc == ERR_OK; i++) {
        struct shard_folder f = shard_folder_of(p, i);
        if (cluster_map_holder(map, i, p->node) || access(f.path, F_OK) != 0)
            continue;
        log_event(p->log, LOG_LEVEL_INFO, "shard_removed", "shard=%u resumed=1", i);
        rc = forget_all(log, i, 0, err);
        if (rc == ERR_OK)
            rc = shard_folder_remove(&f, err);
    }
    return rc;
}

static bool is_reported(const Oneid__V1__StatusNode *status, unsigned long shard)
{
    for (size_t i = 0; i < status->n_replicas; i++)
        if (status->replicas[i]->shard == shard)
            return true;
    return false;
}

/* The name of an unfinished copy does not tell its shard. */
static bool is_unreported_name(const Oneid__V1__StatusNode *status, const char *name)
{
    if (strncmp(name, "shard-", strlen("shard-")) == 0)
        return !is_reported(status, strtoul(name + strlen("shard-"), NULL, 10));
    return strncmp(name, "making-", strlen("making-")) == 0;
}

static bool has_unreported_files(const Oneid__V1__StatusNode *status, const char *folder)
{
    bool has = false;
    DIR *dir = opendir(folder);
    if (!dir)
        return errno != ENOENT;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) /* NOLINT(concurrency-mt-unsafe) */
        has = has || is_unreported_name(status, e->d_name);
    (void)closedir(dir);
    return has;
}

/* The shards come first: once one is absent, the log's flag and the folders show its remains. */
bool remains_exist(struct process *p, struct shared_log *log, const Oneid__V1__StatusNode *status)
{
    char copies[PATH_BYTES];
    for (size_t i = 0; i < p->board->n_groups; i++) {
        if (!is_reported(status, i) && (atomic_load(&p->board->shards[i].phase) != SHARD_ABSENT ||
                                        atomic_load(&p->states[i].n_copying) > 0))
            return true;
    }
    for (size_t i = 0; i < status->n_replicas; i++) {
        if (status->replicas[i]->has_foreign_bytes)
            return true;
    }
    (void)snprintf(copies, sizeof copies, "%s/copies", p->folder);
    return !atomic_load(&log->is_clean) || has_unreported_files(status, p->folder) ||
           has_unreported_files(status, copies);
}
