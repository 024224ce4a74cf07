#include "index_jobs.h"

#include "files/shard_folder.h"

/* Only a rebuild of the index reads this file.
 * @log journals_save_failed: The watches' journals could not be written. A rebuild of the index
 * would end their cursors. Action: Free space. */
static void save_journals(struct process *p, const struct mail *m)
{
    struct error err;
    struct shard_folder f = shard_folder_of(p, m->shard);
    if (index_save_journals(m->state->index, shard_folder_file(&f, "journals").text,
                            p->slots->cluster_id, m->shard, store_urgency(m->state->store),
                            &err) != ERR_OK)
        log_event(p->log, LOG_LEVEL_WARN, "journals_save_failed", "shard=%u text=\"%s\"", m->shard,
                  err.msg);
}

/* Saves the index first; it holds all changes of the frozen memtable. An index file that is ahead
 * of the state is valid. One that is behind must be rebuilt from the profiles.
 * @log index_save_failed: The index file could not be written. The next start rebuilds it. Action:
 * Free space. */
static enum error_code save_index(struct process *p, const struct mail *m)
{
    struct error err;
    struct shard_folder f = shard_folder_of(p, m->shard);
    enum error_code rc =
        index_save_frozen(m->state->index, shard_folder_file(&f, "index").text,
                          p->slots->cluster_id, m->shard, store_urgency(m->state->store), &err);
    if (rc != ERR_OK && rc != ERR_BUSY) /* it can be made again from the profiles */
        log_event(p->log, LOG_LEVEL_WARN, "index_save_failed", "shard=%u text=\"%s\"", m->shard,
                  err.msg);
    return rc;
}

enum error_code index_jobs_save(struct process *p, const struct mail *m)
{
    save_journals(p, m);
    return save_index(p, m);
}

/* @log index_damaged: A check found damage in the index file. Counts of events may have been wrong.
 * The replica rebuilds them. Action: Check that node's disk. */
void index_jobs_verify(struct process *p, shard_id shard, const struct state *s,
                       bool (*is_wanted)(void *ctx), void *ctx)
{
    struct error err;
    if (index_verify(s->index, is_wanted, ctx, &err) != ERR_OK)
        log_event(p->log, LOG_LEVEL_WARN, "index_damaged", "shard=%u text=\"%s\"", shard, err.msg);
}
