#include "state_jobs.h"

#include "index_jobs.h"
#include "log_scrub.h"

#include "files/damage.h"
#include "transfer/copy_files.h"

enum { REWRITE_STEP_BYTES = 16 << 20 };

void state_jobs_apply(struct process *p, struct mail *m)
{
    m->code = state_apply_all(m->state, m->committed, m->error);
    process_post(p, m);
}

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

void state_jobs_checkpoint(struct process *p, struct mail *m)
{
    usec_t began = clock_mono_us();
    m->flag = index_jobs_save(p, m);
    m->code = write_checkpoint(p, m);
    if (m->code == ERR_OK)
        latency_add(&p->metrics.checkpoint, clock_mono_us() - began);
    else
        metric_add(&p->metrics.checkpoints_failed, 1);
}

void state_jobs_rewrite(struct process *p, struct mail *m)
{
    struct error err;
    m->code = store_rewrite_step(m->state->store, REWRITE_STEP_BYTES, &m->flag, &err);
    if (m->code == ERR_CORRUPT)
        damage_found(p, "scrub_failed", m->shard, &err);
    if (m->code != ERR_OK)
        log_scrub_postponed(p, &err);
    process_post(p, m);
}

int state_jobs_finish_rewrite(struct process *p, struct mail *m)
{
    struct error err;
    int old_fd;
    m->code = store_rewrite_finish(m->state->store, &old_fd, &err);
    if (m->code == ERR_DISK_FULL)
        log_scrub_postponed(p, &err);
    else if (m->code != ERR_OK && m->code != ERR_BUSY)
        damage_found(p, "scrub_failed", m->shard, &err);
    process_post(p, m);
    return old_fd;
}

int state_jobs_cancel_rewrite(struct process *p, struct mail *m)
{
    int old_fd = store_rewrite_abandon(m->state->store);
    process_post(p, m);
    return old_fd;
}

void state_jobs_find_copies(struct process *p, struct mail *m)
{
    m->code = copy_files_has_old(p, m->shard, m->number, m->flag) ? ERR_BUSY : ERR_OK;
    process_post(p, m);
}
