#include "log_writer.h"

#include "log_scrub.h"

#include "files/install.h"
#include "files/node_folder.h"
#include "files/remains.h"
#include "threads/thread.h"

#include <core/membership/meta.h>

#include <poll.h>
#include <stdlib.h>

enum {
    GROUP_BYTES = 16 << 20, /* the write that reaches this ends its group */
    LOOP_BYTES = 16 << 10,  /* a loop commits at most this much itself, ... */
    LOOP_COMMIT_US = 1500,  /* ... while commits take at most this long on average */
    AVERAGE_OF = 8,         /* commits */
    DISK_FULL_RETRY_MS = 1000,
    TIDY_PATIENCE_MS = 100,
    SHRINK_IDLE_MS = 2000,
    SEAL_IDLE_MS = 200 /* also the thread's longest sleep: other threads' commits do not wake it */
};

struct log_writer {
    struct process *process;
    struct shared_log *log;
    struct pool *files;
    struct thread thread;
    struct mailbox mailbox;
    _Atomic size_t n_queued; /* jobs for the thread whose group is not finished */

    /* The log's holder owns these. */
    usec_t commit_us;        /* moving average */
    msec_t tidy_ms, seal_ms; /* monotonic: wal_tidy and wal_seal wait until then */
    msec_t shrink_ms;        /* the same for wal_shrink; 0: no commit since the last one */

    /* The thread owns these. Each round serves one group, one LOAD and a part of one REMOVE. */
    struct mails queue, loads, removals;
    struct log_scrub scrub;
    bool is_stopping;
};

/* The contents of one transaction. */
struct group {
    struct mails jobs;
    const struct mail *removal; /* may be NULL */
    bool is_removed;            /* the transaction has its last part */
};

static size_t entry_bytes(const struct mail *m)
{
    size_t bytes = 0;
    for (size_t i = 0; m->kind == MAIL_WRITE && i < m->write.n_entries; i++)
        bytes += m->write.entries[i].data.len;
    return bytes;
}

static enum error_code put_entries(struct wal *wal, shard_id shard, const struct replica_write *w,
                                   struct error *err)
{
    struct wal_entry entries[64];
    uint64_t index = w->entries[0].index;
    for (size_t done = 0; done < w->n_entries;) {
        size_t n = 0;
        for (; n < sizeof entries / sizeof *entries && done + n < w->n_entries; n++) {
            const struct replica_entry *e = &w->entries[done + n];
            entries[n] = (struct wal_entry){.term = e->term, .type = e->type, .data = e->data};
        }
        enum error_code rc = wal_append(wal, shard, index + done, entries, n, err);
        if (rc != ERR_OK)
            return rc;
        done += n;
    }
    return ERR_OK;
}

static enum error_code put_write(struct wal *wal, shard_id shard, const struct replica_write *w,
                                 struct error *err)
{
    enum error_code rc = ERR_OK;
    if (w->has_vote)
        rc = wal_put_vote(wal, shard, w->term, w->vote, err);
    if (rc == ERR_OK && w->n_entries > 0)
        rc = put_entries(wal, shard, w, err);
    if (rc == ERR_OK && w->has_trim) {
        struct wal_snapshot s = {.index = w->snapshot.index,
                                 .term = w->snapshot.term,
                                 .conf_index = w->snapshot.conf_index,
                                 .conf = w->snapshot.conf};
        rc = wal_trim(wal, shard, w->trim_upto, &s, err);
    }
    return rc;
}

static enum error_code put_job(struct wal *wal, const struct mail *m, struct error *err)
{
    if (m->kind == MAIL_WRITE)
        return put_write(wal, m->shard, &m->write, err);
    if (m->kind == MAIL_SAVE_MAP)
        return meta_put_map(wal, buf_bytes(&m->bytes), err);
    if (m->kind == MAIL_SAVE_MEMBERS)
        return node_folder_put_members(wal, buf_bytes(&m->bytes), (uint32_t)m->number, err);
    if (m->kind == MAIL_INSTALL)
        return install_put_log(wal, m->shard, &m->write, m->number, err);
    return ERR_OK;
}

static bool has_changes(const struct group *g)
{
    for (const struct mail *m = g->jobs.first; m; m = m->next) {
        if (m->kind == MAIL_WRITE || m->kind == MAIL_SAVE_MAP || m->kind == MAIL_SAVE_MEMBERS ||
            m->kind == MAIL_INSTALL)
            return true;
    }
    return g->removal != NULL;
}

/* The caller holds the log. False: the disk is full. */
static bool commit(struct log_writer *w, struct group *g, struct error *err)
{
    usec_t began = clock_mono_us();
    enum error_code rc = wal_begin(w->log->wal, err);
    for (const struct mail *m = g->jobs.first; m && rc == ERR_OK; m = m->next)
        rc = put_job(w->log->wal, m, err);
    if (rc == ERR_OK && g->removal)
        rc = remains_forget(w->log, g->removal->shard, &g->is_removed, err);
    rc = shared_log_finish(w->log, rc, err);
    if (rc == ERR_DISK_FULL)
        return false;
    if (rc != ERR_OK)
        process_fatal(w->process, "log_write_failed", 0, err);
    usec_t now = clock_mono_us();
    latency_add(&w->process->metrics.log_write, now - began);
    w->commit_us += (now - began - w->commit_us) / AVERAGE_OF;
    w->seal_ms = now / 1000 + SEAL_IDLE_MS;
    w->shrink_ms = now / 1000 + SHRINK_IDLE_MS;
    return true;
}

/* The caller holds the log. False: the disk is full. */
static bool tidy(struct log_writer *w)
{
    struct error err;
    enum error_code rc = wal_tidy(w->log->wal, &err);
    if (rc != ERR_OK && rc != ERR_DISK_FULL)
        process_fatal(w->process, rc == ERR_CORRUPT ? "log_damaged" : "log_write_failed", 0, &err);
    return rc == ERR_OK;
}

static void shrink_if_idle(struct log_writer *w, msec_t now)
{
    struct error err;
    if (w->shrink_ms == 0 || now < w->shrink_ms)
        return;
    w->shrink_ms = 0;
    enum error_code rc = wal_shrink(w->log->wal, &err);
    if (rc != ERR_OK && rc != ERR_DISK_FULL)
        process_fatal(w->process, "log_write_failed", 0, &err);
}

/* Each step returns the milliseconds until its next one; -1: there is none. */
static long tidy_step(struct log_writer *w, msec_t now)
{
    if (wal_is_tidy(w->log->wal))
        return -1;
    if (now < w->tidy_ms)
        return (long)(w->tidy_ms - now);
    if (!tidy(w))
        w->tidy_ms = now + DISK_FULL_RETRY_MS;
    return 0;
}

static long seal_step(struct log_writer *w, msec_t now)
{
    struct error err;
    if (wal_is_sealed(w->log->wal))
        return -1;
    if (now < w->seal_ms)
        return (long)(w->seal_ms - now);
    enum error_code rc = wal_seal(w->log->wal, &err);
    if (rc != ERR_OK && rc != ERR_DISK_FULL)
        process_fatal(w->process, "log_write_failed", 0, &err);
    w->seal_ms = now + SEAL_IDLE_MS;
    return 0;
}

static long sooner(long a_ms, long b_ms)
{
    return a_ms < 0 || (b_ms >= 0 && b_ms < a_ms) ? b_ms : a_ms;
}

static long upkeep_step(struct log_writer *w)
{
    struct wal *wal = shared_log_hold(w->log);
    msec_t now = clock_mono_ms();
    shrink_if_idle(w, now);
    long wait_ms = log_scrub_step(&w->scrub);
    if (wait_ms != 0)
        wait_ms = sooner(wait_ms, tidy_step(w, now));
    wait_ms = sooner(wait_ms, seal_step(w, now));
    metric_set(&w->process->metrics.log_bytes, wal_disk_bytes(wal));
    shared_log_release(w->log);
    return sooner(wait_ms, SEAL_IDLE_MS);
}

/* @log disk_full: The node retries each second, and reads continue. With `what=log`, writes are
 * refused. With `what=checkpoint`, they are refused once the memtable is four times its limit or
 * the memory budget is used up. With `what=snapshot`, a fetch waits. Action: Free space. */
static void report_full(struct process *p, const struct error *err)
{
    if (!atomic_exchange(&p->board->disk_full, true))
        log_event(p->log, LOG_LEVEL_ERROR, "disk_full",
                  "what=log action=\"free space; writes are refused until then\" text=\"%s\"",
                  err->msg);
}

/* False: the disk is full, and tidying frees no more. Tidying may take seconds, during which other
 * nodes should lead. */
static bool commit_or_tidy(struct log_writer *w, struct group *g, struct error *err)
{
    struct wal *wal = shared_log_hold(w->log);
    bool is_durable = commit(w, g, err);
    msec_t began = clock_mono_ms();
    while (!is_durable && !wal_is_tidy(wal) && tidy(w)) {
        if (clock_mono_ms() - began >= TIDY_PATIENCE_MS)
            report_full(w->process, err);
        is_durable = commit(w, g, err);
    }
    if (!is_durable)
        (void)seal_step(w, clock_mono_ms());
    shared_log_release(w->log);
    return is_durable;
}

/* @log disk_full_cleared: The disk has space again.
 * @log stopped_on_full_disk: The node was stopped while it could not write its log. Action: Free
 * space before you start it. */
static void make_durable(struct log_writer *w, struct group *g)
{
    struct process *p = w->process;
    struct error err;
    while (!commit_or_tidy(w, g, &err)) {
        report_full(p, &err);
        if (atomic_load(&p->is_stopping))
            process_fatal(p, "stopped_on_full_disk", 0, &err);
        (void)poll(NULL, 0, DISK_FULL_RETRY_MS);
    }
    if (atomic_exchange(&p->board->disk_full, false))
        log_event(p->log, LOG_LEVEL_INFO, "disk_full_cleared", "what=log");
}

/* Takes a job whose group is durable. */
static void pass_on(struct log_writer *w, struct mail *m, struct mails *done)
{
    if (m->kind == MAIL_OPEN || m->kind == MAIL_INSTALL) {
        process_post_all(w->process, done); /* the job must not overtake them */
        pool_put(w->files, m);
    } else if (m->kind == MAIL_LOAD) {
        mails_push(&w->loads, m);
    } else if (m->kind == MAIL_REMOVE) {
        mails_push(&w->removals, m);
    } else if (m->kind == MAIL_SCRUB_LOG) {
        log_scrub_add(&w->scrub, m);
    } else if (m->kind == MAIL_STOP) {
        w->is_stopping = true;
        mail_free(m);
    } else {
        mails_push(done, m);
    }
}

static void write_group(struct log_writer *w)
{
    struct group g = {.removal = w->removals.first};
    struct mails done = {0};
    size_t n = 0;
    for (size_t bytes = 0; w->queue.first && bytes < GROUP_BYTES; n++) {
        bytes += entry_bytes(w->queue.first);
        mails_push(&g.jobs, mails_pop(&w->queue));
    }
    if (has_changes(&g))
        make_durable(w, &g);
    for (struct mail *m; (m = mails_pop(&g.jobs));)
        pass_on(w, m, &done);
    process_post_all(w->process, &done);
    if (g.is_removed)
        pool_put(w->files, mails_pop(&w->removals));
    atomic_fetch_sub(&w->n_queued, n);
}

/* The result is empty if the entries were trimmed meanwhile. */
static void load(struct log_writer *w, struct mail *m)
{
    struct error err;
    enum error_code rc = shared_log_read(w->log, m->shard, m->number, &m->entries, &m->n, &err);
    if (rc != ERR_OK && rc != ERR_NOT_FOUND && rc != ERR_NOMEM)
        process_fatal(w->process, "log_damaged", m->shard, &err);
    process_post(w->process, m);
}

static void *run(void *log_writer)
{
    struct log_writer *w = log_writer;
    while (!w->is_stopping) {
        long wait_ms = upkeep_step(w);
        if (wait_ms > 0 && !w->queue.first && !w->loads.first && !w->removals.first)
            mailbox_wait(&w->mailbox, wait_ms);
        mailbox_take(&w->mailbox, &w->queue);
        write_group(w);
        if (w->loads.first)
            load(w, mails_pop(&w->loads));
    }
    return NULL;
}

static bool is_small(const struct mails *jobs)
{
    size_t bytes = 0;
    for (const struct mail *m = jobs->first; m; m = m->next) {
        if (m->kind != MAIL_WRITE)
            return false;
        bytes += entry_bytes(m);
    }
    return bytes <= LOOP_BYTES;
}

/* An untidy log is left to the thread, which follows each commit with a step of upkeep. */
static bool commit_in_loop(struct log_writer *w, const struct mails *jobs)
{
    struct error err;
    struct group g = {.jobs = *jobs};
    if (atomic_load(&w->n_queued) > 0 || !is_small(jobs) || !shared_log_try_hold(w->log))
        return false;
    bool is_durable =
        w->commit_us <= LOOP_COMMIT_US && wal_is_tidy(w->log->wal) && commit(w, &g, &err);
    metric_bump(&w->process->metrics.loop_commits, is_durable);
    shared_log_release(w->log);
    return is_durable;
}

static void enqueue(struct log_writer *w, struct mails *jobs)
{
    size_t n = 0;
    for (const struct mail *m = jobs->first; m; m = m->next)
        n++;
    atomic_fetch_add(&w->n_queued, n);
    mailbox_put_all(&w->mailbox, jobs);
}

void log_writer_put(struct log_writer *w, struct mails *jobs, struct mails *durable)
{
    if (!jobs->first)
        return;
    if (commit_in_loop(w, jobs))
        mails_append(durable, jobs);
    else
        enqueue(w, jobs);
}

enum error_code log_writer_open(struct process *p, struct shared_log *log, struct pool *files,
                                struct log_writer **out, struct error *err)
{
    struct log_writer *w = *out = malloc(sizeof *w);
    if (!w)
        return error_set(err, ERR_NOMEM, "log thread");
    *w = (struct log_writer){
        .process = p, .log = log, .files = files, .scrub = {.process = p, .log = log}};
    enum error_code rc = mailbox_open(&w->mailbox, p->net, "log", err);
    return rc == ERR_OK ? thread_start(&w->thread, "log", run, w, err) : rc;
}

void log_writer_close(struct log_writer *w)
{
    if (!w)
        return;
    if (w->thread.is_started) {
        struct mails stop = {0};
        mails_push(&stop, mail_new(MAIL_STOP));
        enqueue(w, &stop);
        thread_join(&w->thread);
    }
    mails_free(&w->loads);
    mails_free(&w->removals);
    log_scrub_close(&w->scrub);
    mailbox_close(&w->mailbox);
    free(w);
}
