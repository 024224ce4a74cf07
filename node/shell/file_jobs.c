#include "file_jobs.h"

#include "files/damage.h"
#include "files/install.h"
#include "files/opening.h"
#include "transfer/copy_files.h"

static void open_replica(const struct shard_folder *f, struct shared_log *log, struct mail *m)
{
    struct process *p = f->process;
    struct error err;
    state_slot_empty(&p->states[f->shard]);
    if (opening_run(f, log, m->opening, &m->state, &err) == ERR_OK) {
        m->code = m->state ? ERR_OK : ERR_CORRUPT;
        return;
    }
    m->code = error_wrap(&err, "%s: shard %u", p->folder, m->shard);
    if (!atomic_load(&p->is_ready))
        process_fatal(p, "start_failed", m->shard, &err);
    if (m->code != ERR_DISK_FULL)
        process_fatal(p, "shard_open_failed", m->shard, &err);
    log_event(p->log, LOG_LEVEL_ERROR, "shard_open_failed", "shard=%u text=\"%s\"", m->shard,
              err.msg);
}

static void install_state(const struct shard_folder *f, struct mail *m)
{
    struct error err;
    if (install_replace(f, &m->state, &err) != ERR_OK)
        damage_found(f->process, "install_failed", m->shard, &err);
}

static void remove_replica(const struct shard_folder *f)
{
    struct error err;
    state_slot_empty(&f->process->states[f->shard]);
    (void)copy_files_has_old(f->process, f->shard, UINT64_MAX, true);
    if (shard_folder_remove(f, &err) != ERR_OK)
        log_event(f->process->log, LOG_LEVEL_ERROR, "shard_delete_failed",
                  "shard=%u text=\"%s; the next start deletes them\"", f->shard, err.msg);
}

void file_jobs_run(struct process *p, struct shared_log *log, struct mail *m)
{
    struct shard_folder f = shard_folder_of(p, m->shard);
    if (m->kind == MAIL_OPEN)
        open_replica(&f, log, m);
    else if (m->kind == MAIL_INSTALL)
        install_state(&f, m);
    else
        remove_replica(&f);
    process_post(p, m);
}
