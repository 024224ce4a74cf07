#include "transfer_thread.h"

#include "receiving.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

struct transfer_thread {
    struct process *process;
    struct thread thread;
    struct mailbox mailbox;
    struct transfer_jobs jobs;
    struct serve *serve;
    struct receiving *receiving[CLUSTER_SHARDS_MAX]; /* each has a FETCH */
    size_t n_receiving;
    struct fetch_pace pace;
    struct waitable waits[CLUSTER_SHARDS_MAX + 2];
    char folder[TRANSFER_PATH_MAX]; /* of the copies that are served */
    bool stopping;
};

static uint64_t random_u64(void)
{
    uint64_t v = 0;
    while (getrandom(&v, sizeof v, 0) != (ssize_t)sizeof v)
        ;
    return v;
}

/* --- serving --- */

static void send_reply(struct transfer_thread *t, const struct mail *m,
                       const struct transfer_answer *a)
{
    struct buf out = {0};
    struct envelope e = {.type = MESSAGE_FETCH_REPLY,
                         .shard = m->envelope.shard,
                         .request_id = m->envelope.request_id};
    (void)envelope_begin(&out);
    transfer_answer_encode(a, &out);
    process_post(t->process, mail_answer(&m->peer, &e, &out));
}

static bool read_chunk(const char *path, uint64_t offset, uint32_t len, uint8_t *chunk)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t n = pread(fd, chunk, len, (off_t)offset);
    (void)close(fd);
    return n == (ssize_t)len;
}

static void perform(struct transfer_thread *t, const struct mail *m,
                    const struct serve_effects *effects);

/* @log copy_unreadable: A copy for another node cannot be read. Action: Check the disk. */
static void send_chunk(struct transfer_thread *t, const struct mail *m,
                       const struct serve_effect *e)
{
    char path[TRANSFER_PATH_MAX];
    copy_files_name(path, sizeof path, t->folder, e->shard, &e->copy);
    uint8_t *chunk = malloc(e->len);
    if (!chunk)
        return; /* the receiver retries */
    if (read_chunk(path, e->offset, e->len, chunk)) {
        struct bytes data = bytes_of(chunk, e->len);
        struct transfer_answer a = {.type = TRANSFER_CHUNK_DATA,
                                    .info.id = e->copy.id,
                                    .offset = e->offset,
                                    .sum = transfer_sum_chunk(e->copy.id, e->offset, data),
                                    .data = data};
        send_reply(t, m, &a);
        transfer_jobs_rest(&t->jobs, e->shard, e->len);
    } else {
        struct serve_effects more;
        log_event(t->process->log, LOG_LEVEL_WARN, "copy_unreadable",
                  "shard=%u text=\"its file cannot be read\"", e->shard);
        serve_lost(t->serve, clock_mono_ms(), e->copy.id, &more);
        perform(t, m, &more);
    }
    free(chunk);
}

/* @log copy_created: This node copied a shard's state for another one. */
static void end_copy(struct transfer_thread *t, const struct transfer_job *j)
{
    struct serve_effects effects;
    struct process *p = t->process;
    bool failed = j->error.code != ERR_OK;
    if (failed)
        log_event(p->log, LOG_LEVEL_WARN, "copy_failed", "shard=%u code=%s text=\"%s\"", j->shard,
                  error_name(j->error.code), j->error.msg);
    else
        log_event(p->log, LOG_LEVEL_INFO, "copy_created",
                  "shard=%u applied=%llu bytes=%llu ms=%lld", j->shard,
                  (unsigned long long)j->copy.applied, (unsigned long long)j->copy.size,
                  (long long)j->took_ms);
    serve_copied(t->serve, clock_mono_ms(), &j->copy, failed ? &j->error : NULL, &effects);
    perform(t, NULL, &effects);
    if (!process_has_shard(p, j->shard)) { /* its removal may have missed this copy */
        serve_lost(t->serve, clock_mono_ms(), j->copy.id, &effects);
        perform(t, NULL, &effects);
    }
}

static void begin_copy(struct transfer_thread *t, const struct serve_effect *e)
{
    struct transfer_job *j = calloc(1, sizeof *j), none = {0};
    if (j) {
        j->kind = TRANSFER_JOB_COPY;
        j->shard = e->shard;
        j->copy.id = e->copy.id;
        j->at_least = e->at_least;
        (void)snprintf(j->folder, sizeof j->folder, "%s", t->folder);
        (void)snprintf(j->file, sizeof j->file, "%.700s/making-%016llx", t->folder,
                       (unsigned long long)e->copy.id);
        if (transfer_job_start(&t->jobs, j))
            return;
        free(j);
    }
    none.shard = e->shard;
    none.copy.id = e->copy.id;
    (void)error_set(&none.error, ERR_NOMEM, "no thread to make a copy");
    end_copy(t, &none);
}

static void drop_copy(struct transfer_thread *t, const struct serve_effect *e)
{
    char path[TRANSFER_PATH_MAX];
    copy_files_name(path, sizeof path, t->folder, e->shard, &e->copy);
    transfer_job_delete(&t->jobs, path);
}

/* `m`: the request to answer, or NULL. READ comes alone; COPY precedes its answer. */
static void perform(struct transfer_thread *t, const struct mail *m,
                    const struct serve_effects *effects)
{
    struct serve_effect list[SERVE_COPIES_MAX + 2];
    size_t n = effects->n;
    if (n > 0)
        memcpy(list, effects->list, n * sizeof *list);
    for (size_t i = 0; i < n; i++) {
        switch (list[i].type) {
        case SERVE_REPLY:
            send_reply(t, m, &list[i].answer);
            break;
        case SERVE_READ:
            send_chunk(t, m, &list[i]);
            break;
        case SERVE_COPY:
            begin_copy(t, &list[i]);
            break;
        case SERVE_DROP:
            drop_copy(t, &list[i]);
            break;
        }
    }
}

static void on_request(struct transfer_thread *t, const struct mail *m)
{
    struct serve_effects effects;
    if (t->stopping || !process_has_shard(t->process, m->envelope.shard)) {
        process_refuse(t->process, m, t->stopping ? ERR_SHUTDOWN : ERR_WRONG_SHARD,
                       t->stopping ? CODED(node_stopping, "the node is shutting down")
                                   : "the shard is not on this node");
        return;
    }
    serve_request(t->serve, clock_mono_ms(), m->envelope.shard, m->envelope.request_id,
                  m->envelope.body, &effects);
    perform(t, m, &effects);
}

static bool is_placed_here(struct process *p, shard_id shard)
{
    const struct cluster_map *map = board_hold_map(p->board);
    bool is = map && shard < cluster_map_groups(map) && cluster_map_holder(map, shard, p->node);
    board_release_map(map);
    return is;
}

/* Adopts the complete copies of an earlier process, and deletes other files. */
static void adopt(struct transfer_thread *t, const char *name)
{
    char path[TRANSFER_PATH_MAX];
    struct transfer_copy c;
    struct stat st;
    shard_id shard;
    (void)snprintf(path, sizeof path, "%.500s/%.255s", t->folder, name);
    if (copy_files_parse(name, &shard, &c) && is_placed_here(t->process, shard) &&
        stat(path, &st) == 0 && (uint64_t)st.st_size == c.size &&
        serve_adopt(t->serve, clock_mono_ms(), shard, &c))
        return;
    (void)unlink(path);
}

static void adopt_all(struct transfer_thread *t)
{
    DIR *dir = opendir(t->folder);
    if (!dir)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) /* NOLINT(concurrency-mt-unsafe) */
        if (e->d_name[0] != '.')
            adopt(t, e->d_name);
    (void)closedir(dir);
}

/* --- fetching --- */

/* NULL: the shard has no FETCH. */
static struct receiving *receiving_of(const struct transfer_thread *t, shard_id shard)
{
    for (size_t i = 0; i < t->n_receiving; i++)
        if (t->receiving[i]->job && t->receiving[i]->folder.shard == shard)
            return t->receiving[i];
    return NULL;
}

static void forget_ended(struct transfer_thread *t)
{
    size_t n = 0;
    for (size_t i = 0; i < t->n_receiving; i++) {
        if (t->receiving[i]->job)
            t->receiving[n++] = t->receiving[i];
        else
            free(t->receiving[i]);
    }
    t->n_receiving = n;
}

static void begin_fetch(struct transfer_thread *t, struct mail *m)
{
    forget_ended(t);
    assert(!receiving_of(t, m->shard));
    struct receiving *r = malloc(sizeof *r);
    if (!r) {
        m->code = ERR_NOMEM;
        process_post(t->process, m);
        return;
    }
    *r = (struct receiving){.jobs = &t->jobs,
                            .pace = &t->pace,
                            .folder = shard_folder_of(t->process, m->shard),
                            .file = -1};
    t->receiving[t->n_receiving++] = r;
    receiving_begin(r, m, random_u64());
}

/* --- the loop --- */

static void on_job_done(struct transfer_thread *t, struct transfer_job *j)
{
    if (j->kind == TRANSFER_JOB_COPY)
        end_copy(t, j);
    else if (j->kind == TRANSFER_JOB_CHECK)
        receiving_checked(receiving_of(t, j->shard), j); /* its FETCH waits for the check */
    free(j);
}

static void take_message(struct transfer_thread *t, struct mail *m)
{
    if (m->kind == MAIL_FETCH) {
        begin_fetch(t, m);
        return;
    }
    if (m->kind == MAIL_SERVE_COPY)
        on_request(t, m);
    else if (m->kind == MAIL_CANCEL_FETCH && receiving_of(t, m->shard))
        receiving_cancel(receiving_of(t, m->shard));
    else if (m->kind == MAIL_STOP)
        t->stopping = true;
    mail_free(m);
}

/* The time until the next timer, at most a second. */
static long wait_ms(const struct transfer_thread *t)
{
    msec_t now = clock_mono_ms(), next = now + 1000;
    if (serve_next_timeout(t->serve) < next)
        next = serve_next_timeout(t->serve);
    for (size_t i = 0; i < t->n_receiving; i++) {
        const struct receiving *r = t->receiving[i];
        if (r->fetch && fetch_next_timeout(r->fetch) < next)
            next = fetch_next_timeout(r->fetch);
    }
    return next > now ? (long)(next - now) : 0;
}

static void turn(struct transfer_thread *t)
{
    struct mails mails = {0};
    struct serve_effects effects;
    for (struct transfer_job *j; (j = transfer_job_take(&t->jobs));)
        on_job_done(t, j);
    mailbox_take(&t->mailbox, &mails);
    for (struct mail *m; (m = mails_pop(&mails));)
        take_message(t, m);
    for (size_t i = 0; i < t->n_receiving; i++) {
        receiving_take(t->receiving[i]);
        receiving_tick(t->receiving[i], clock_mono_ms());
    }
    forget_ended(t);
    serve_tick(t->serve, clock_mono_ms(), &effects);
    perform(t, NULL, &effects);
}

static void wait_for_more(struct transfer_thread *t)
{
    size_t n = 0;
    t->waits[n++] = (struct waitable){.inbox = t->mailbox.inbox};
    t->waits[n++] = (struct waitable){.inbox = t->jobs.done};
    for (size_t i = 0; i < t->n_receiving; i++)
        if (t->receiving[i]->fetch)
            t->waits[n++] = (struct waitable){.link = t->receiving[i]->link};
    (void)endpoint_wait(t->waits, n, wait_ms(t));
}

static void *run(void *transfer_thread)
{
    struct transfer_thread *t = transfer_thread;
    thread_be_nice(TRANSFER_NICE); /* its jobs inherit that */
    while (!t->stopping || t->jobs.n > 0) {
        wait_for_more(t);
        turn(t);
    }
    for (size_t i = 0; i < t->n_receiving; i++)
        receiving_close(t->receiving[i]);
    forget_ended(t);
    return NULL;
}

/* @log copy_folder_failed: The folder `copies` cannot be created. Action: Check the disk and the
 * data folder's owner. */
static void open_folder(struct transfer_thread *t)
{
    (void)snprintf(t->folder, sizeof t->folder, "%s/copies", t->process->folder);
    if (mkdir(t->folder, 0700) != 0 && errno != EEXIST)
        log_event(t->process->log, LOG_LEVEL_WARN, "copy_folder_failed",
                  "text=\"%s: cannot be created\"", t->folder);
    adopt_all(t);
}

enum error_code transfer_thread_open(struct process *p, struct transfer_thread **out,
                                     struct error *err)
{
    struct transfer_thread *t = *out = calloc(1, sizeof *t);
    if (!t)
        return error_set(err, ERR_NOMEM, "transfer thread");
    t->process = t->jobs.process = p;
    t->serve = serve_new(&(struct serve_options){.seed = random_u64()});
    if (!t->serve)
        return error_set(err, ERR_NOMEM, "transfer thread");
    open_folder(t);
    enum error_code rc = mailbox_open(&t->mailbox, p->net, "transfer", err);
    if (rc == ERR_OK)
        rc = inbox_open(p->net, "transfer-jobs", &t->jobs.done, err);
    if (rc == ERR_OK)
        rc = outbox_open(p->net, "transfer-jobs", &t->jobs.to_done, err);
    return rc == ERR_OK ? thread_start(&t->thread, "transfer", run, t, err) : rc;
}

void transfer_thread_stop(struct transfer_thread *t)
{
    if (!t || !t->thread.is_started)
        return;
    mailbox_put(&t->mailbox, mail_new(MAIL_STOP));
    thread_join(&t->thread);
}

void transfer_thread_close(struct transfer_thread *t)
{
    if (!t)
        return;
    transfer_thread_stop(t);
    outbox_close(t->jobs.to_done);
    inbox_close(t->jobs.done);
    mailbox_close(&t->mailbox);
    serve_free(t->serve);
    free(t);
}

void transfer_thread_put(struct transfer_thread *t, struct mail *m)
{
    mailbox_put(&t->mailbox, m);
}
