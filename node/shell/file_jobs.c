#include "file_jobs.h"

#include "files/damage.h"
#include "files/install.h"
#include "files/opening.h"
#include "threads/yielding.h"
#include "transfer/transfer_job.h"

/* @log shard_open_failed: A shard could not be opened. If space is lacking, the node retries each
 * second. Action: Free space, or see the text. */
static void open_replica(const struct shard_folder *f, struct shared_log *log, struct mail *m)
{
    struct process *p = f->process;
    struct error err;
    state_slot_empty(&p->states[f->shard]);
    enum error_code rc = opening_run(f, log, m->opening, &m->state, &err);
    if ((rc == ERR_NOT_FOUND && m->opening->origin.split) || m->opening->lacks_tables) {
        m->code = rc;
        return;
    }
    if (rc == ERR_OK) {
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

/* @log install_failed: A fetched state could not be installed. Action: See `store_failed`. */
static void install_state(const struct shard_folder *f, struct mail *m)
{
    struct error err;
    m->code = install_replace(f, &m->state, &err);
    if (m->code != ERR_OK && m->code != ERR_UNAVAILABLE)
        damage_found(f->process, "install_failed", m->shard, &err);
}

/* @log shard_delete_failed: A moved shard's files could not be deleted. It is retried at the next
 * start. Action: Check the folder. */
static void remove_replica(const struct shard_folder *f)
{
    struct error err;
    state_slot_empty(&f->process->states[f->shard]);
    (void)copy_files_has_old(f->process, f->shard, UINT64_MAX, true);
    if (shard_folder_remove(f, &err) != ERR_OK)
        log_event(f->process->log, LOG_LEVEL_ERROR, "shard_delete_failed",
                  "shard=%u text=\"%s; the next start deletes them\"", f->shard, err.msg);
}

struct file_job {
    struct shard_folder folder;
    struct shared_log *log;
    struct mail *mail;
};

static void run(const struct file_job *j)
{
    if (j->mail->kind == MAIL_OPEN)
        open_replica(&j->folder, j->log, j->mail);
    else if (j->mail->kind == MAIL_INSTALL)
        install_state(&j->folder, j->mail);
    else
        remove_replica(&j->folder);
}

static void *run_nicely(void *job)
{
    const struct file_job *j = job;
    thread_be_nice(TRANSFER_NICE);
    yielding_begin(j->folder.process->board, j->mail->shard);
    run(j);
    return NULL;
}

/* Building an index fills a core, which the serving shards need more. A thread cannot get its
 * priority back, so such a job has its own. */
void file_jobs_run(struct process *p, struct shared_log *log, struct mail *m)
{
    struct file_job j = {shard_folder_of(p, m->shard), log, m};
    struct thread nice = {0};
    j.folder.opening = m->opening;
    if (!atomic_load(&p->is_ready) ||
        thread_start(&nice, "install", run_nicely, &j, NULL) != ERR_OK)
        run(&j);
    thread_join(&nice);
    p->states[m->shard].fetch.installed_ms = clock_mono_ms(); /* or it is gone */
    process_post(p, m);
}
