#include "state_jobs.h"

#include "index_jobs.h"
#include "log_scrub.h"
#include "node_status.h"

#include "files/damage.h"
#include "threads/yielding.h"
#include "transfer/copy_files.h"

#include <base/heap.h>
#include <profiles/split.h>

/* Entry by entry, because the state may turn out to be cold meanwhile. */
void state_jobs_apply(struct process *p, struct readers *readers, struct mail *m)
{
    struct arena scratch;
    usec_t began_us = m->yields ? clock_thread_us() : 0;
    const struct committed *unread = m->committed;
    arena_init(&scratch, 0);
    for (struct committed *e = m->committed; e && m->code == ERR_OK; e = e->next) {
        readers_look(readers);
        if (e == unread)
            unread = p->board->is_cold ? readers_read_entries(readers, m->shard, e) : e->next;
        m->code = state_apply(m->state, e, &scratch, m->error);
    }
    readers_look_now(readers);
    arena_close(&scratch);
    if (m->code == ERR_OK)
        m->code = state_apply_all(m->state, NULL, m->error);
    m->work_us = m->yields ? clock_thread_us() - began_us : 0;
    process_post(p, m);
}

/* @log checkpoint_failed: A checkpoint could not be written. Action: See `store_failed`. */
static enum error_code write_checkpoint(struct process *p, const struct mail *m)
{
    struct error err;
    enum error_code rc = store_write_frozen(m->state->store, &err);
    if (rc == ERR_DISK_FULL) {
        log_event(p->log, LOG_LEVEL_ERROR, "disk_full",
                  "what=checkpoint shard=%u action=\"free space; it is retried\" text=\"%s\"",
                  m->shard, err.msg);
        return rc;
    }
    if (rc != ERR_OK)
        damage_found(p, "checkpoint_failed", m->shard, &err);
    return ERR_OK;
}

/* @log checkpoint: A checkpoint has ended. */
void state_jobs_checkpoint(struct process *p, struct mail *m)
{
    usec_t began = clock_mono_us();
    m->index_code = index_jobs_save(p, m);
    m->code = write_checkpoint(p, m);
    heap_trim_soon();
    if (m->code == ERR_OK)
        latency_add(&p->metrics.checkpoint, clock_mono_us() - began);
    else
        metric_add(&p->metrics.checkpoints_failed, 1);
    log_event(p->log, LOG_LEVEL_DEBUG, "checkpoint", "shard=%u code=%s us=%lld", m->shard,
              error_name(m->code), (long long)(clock_mono_us() - began));
}

/* The log and the checkpoints need the rest of the disk. Only one fold's table may exceed the
 * tables' room: a second one would be refused, and its base would be searched. */
static void tell_fold_room(struct process *p)
{
    enum { DISK_SHARE = 4, DISK_SPARE_BYTES = 256 << 20 };
    uint64_t disk, total, most = p->table_room.most_bytes, taken = p->table_room.taken_bytes;
    node_status_disk(p, &disk, &total);
    disk = disk > DISK_SPARE_BYTES ? (disk - DISK_SPARE_BYTES) / DISK_SHARE : 0;
    board_put_fold_room(p->board, (struct folds_need){disk, most > taken ? most - taken : 0});
}

/* @log fold_postponed: A shard's runs could not be folded, so its files grow. It is tried again
 * each minute. Action: Free as much as the shard's folder takes.
 * @log scrub_failed: The state is damaged, or the new file could not be put in place. The node
 * restarts or stops. Action: Look at the disk.
 * @log fold_failed: A shard's files could not be compacted. Action: See `store_failed`. */
void state_jobs_fold(struct process *p, struct mail *m)
{
    struct error err;
    tell_fold_room(p);
    if (m->yields)
        yielding_begin_for_node(p->board);
    m->code = store_fold_step(m->state->store, STORE_FOLD_STEP_BYTES, &m->flag, &err);
    yielding_end();
    if (m->code == ERR_CORRUPT)
        damage_found(p, m->number ? "scrub_failed" : "fold_failed", m->shard, &err);
    if (m->code != ERR_OK && m->number)
        log_scrub_postponed(p, &err);
    else if (m->code != ERR_OK)
        log_event(p->log, LOG_LEVEL_WARN, "fold_postponed",
                  "shard=%u action=\"free space; it is retried\" text=\"%s\"", m->shard, err.msg);
    if (m->code == ERR_OK && m->flag) /* a fold counts as the daily check */
        index_jobs_verify(p, m->shard, m->state, NULL, NULL);
    metric_add(&p->metrics.folds, m->code == ERR_OK && m->flag);
    metric_add(&p->metrics.folds_failed, m->code != ERR_OK);
    process_post(p, m);
}

void state_jobs_retire(struct process *p, struct mail *m)
{
    m->code = store_retire(m->state->store) ? ERR_OK : ERR_BUSY;
    heap_trim_soon();
    process_post(p, m);
}

void state_jobs_find_copies(struct process *p, struct mail *m)
{
    m->code = copy_files_has_old(p, m->shard, m->number, m->flag) ? ERR_BUSY : ERR_OK;
    process_post(p, m);
}

static enum error_code find_foreign(struct process *p, const struct state *s, struct mail *m,
                                    struct error *err)
{
    struct machine_options o = {
        .map = p->slots, .shard = m->shard, .founding_shards = s->options.founding_shards};
    enum error_code rc = store_view_open(s->store, &o.store, err);
    if (rc != ERR_OK)
        return rc;
    m->flag = machine_find_foreign(&o, &m->place, &m->bytes);
    rc = store_error(o.store, err);
    store_close(o.store);
    return rc;
}

/* @log prune_failed: Rows could not be removed after a split. Action: See `store_failed`. */
void state_jobs_find_foreign(struct process *p, struct mail *m)
{
    struct error err;
    const struct state *s = state_slot_hold(&p->states[m->shard]);
    m->code = s ? find_foreign(p, s, m, &err) : ERR_UNAVAILABLE;
    if (m->code == ERR_CORRUPT)
        damage_found(p, "prune_failed", m->shard, &err);
    if (s)
        state_slot_release(&p->states[m->shard]);
    process_post(p, m);
}
