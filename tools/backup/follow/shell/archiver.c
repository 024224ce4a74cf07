#include <follow/archiver.h>

#include <base/alloc.h>
#include <follow/admission.h>

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { WAIT_MAX_MS = 200, LAST_ROUND_MS = 4000, AWAY_MS = 30000 };

struct archiver;

struct lane {
    struct archiver *archiver;
    struct follow_job *job; /* NULL: it is free */
    pthread_t thread;
    bool has_thread, needs_admission;
    atomic_bool is_done;
};

struct archiver {
    const struct archiver_options *o;
    struct follow *core;
    int wake_fd;
    uint64_t epoch;    /* of the map that the links follow */
    msec_t stopped_ms; /* 0: not yet */
    struct lane lanes[FOLLOW_LANES];
    struct cluster_map copy_map; /* of the job that copies */
    struct copy_progress progress;
    /* Of the log's lane: */
    struct cluster_map log_map;
    msec_t present_ms;    /* when its last job succeeded */
    struct error refusal; /* by admission_check */
};

/* --- jobs --- */

static enum error_code copy(struct archiver *a, struct follow_job *job)
{
    struct copy_order order = {.access = a->o->nodes->access,
                               .map = &a->copy_map,
                               .archive = a->o->archive,
                               .base = job->base,
                               .shard = job->shard,
                               .node = job->node,
                               .at_least = job->at_least,
                               .rate = a->o->rate,
                               .is_void = &job->is_void,
                               .progress = &a->progress};
    return copy_shard(&order, &job->error);
}

static enum error_code put_round(struct archive *archive, struct follow_job *job)
{
    enum error_code rc = archive_prepare_round(archive, &job->round, &job->is_put_off, &job->error);
    return rc || job->is_put_off ? rc : archive_put_round(archive, &job->round, &job->error);
}

/* Another cluster may have taken the archive while this one could not reach it. */
static bool needs_admission(const struct archiver *a, const struct follow_job *job)
{
    return job->kind == FOLLOW_GET_ENDS ||
           (job->kind == FOLLOW_PUT_ROUND &&
            clock_mono_ms() - a->present_ms > a->o->follow.every_ms + AWAY_MS);
}

static enum error_code admit(struct archiver *a, struct error *err)
{
    enum error_code rc = admission_check(a->o->archive, a->o->nodes->access, &a->log_map,
                                         a->o->follow.every_ms, err);
    if (rc == ERR_MISMATCH)
        a->refusal = *err;
    return rc;
}

static enum error_code perform(const struct lane *l)
{
    struct archiver *a = l->archiver;
    struct follow_job *job = l->job;
    struct archive *archive = a->o->archive;
    struct error *err = &job->error;
    if (archive_check_presence(archive, err) != ERR_OK)
        return err->code;
    if (l->needs_admission && admit(a, err) != ERR_OK)
        return err->code;
    switch (job->kind) {
    case FOLLOW_GET_ENDS:
        return archive_get_ends(archive, job->round.generation, job->round.n_shards, job->ends,
                                err);
    case FOLLOW_PUT_ROUND:
        return put_round(archive, job);
    case FOLLOW_LIST:
        return archive_list(archive, &job->spans, &job->n_spans, err);
    case FOLLOW_COPY:
        return copy(a, job);
    case FOLLOW_PUT_BASE:
        return archive_put_base(archive, job->base, err);
    case FOLLOW_PRUNE:
        break;
    }
    return archive_prune(archive, job->since_ms, err);
}

static void end_job(struct lane *l)
{
    l->is_done = true;
    (void)eventfd_write(l->archiver->wake_fd, 1);
}

static void *run_job(void *lane)
{
    struct lane *l = lane;
    l->job->error.code = perform(l);
    end_job(l);
    return NULL;
}

static void start_job(struct archiver *a, struct follow_job *job)
{
    struct lane *l = &a->lanes[job->lane];
    l->archiver = a;
    l->job = job;
    l->is_done = false;
    if (job->kind == FOLLOW_COPY)
        a->copy_map = *follow_map(a->core);
    l->needs_admission = needs_admission(a, job);
    if (l->needs_admission)
        a->log_map = *follow_map(a->core);
    int sys = pthread_create(&l->thread, NULL, run_job, l);
    l->has_thread = sys == 0;
    if (l->has_thread)
        return;
    (void)error_set_sys(&job->error, ERR_NOMEM, sys, "no thread");
    end_job(l);
}

static void finish_jobs(struct archiver *a, msec_t now)
{
    eventfd_t count;
    (void)eventfd_read(a->wake_fd, &count);
    for (struct lane *l = a->lanes; l < a->lanes + FOLLOW_LANES; l++) {
        if (!l->job || !l->is_done)
            continue;
        if (l->has_thread)
            (void)pthread_join(l->thread, NULL);
        if (l->job->kind <= FOLLOW_PUT_ROUND && l->job->error.code == ERR_OK)
            a->present_ms = now;
        follow_job_done(a->core, now, l->job);
        l->job = NULL;
    }
}

/* --- the loop --- */

/* Only a node's own word ends the archiver, and a refused handshake can be faked. */
static void tell_loss(struct archiver *a, msec_t now, node_id node)
{
    struct error why;
    (void)nodes_explain(a->o->nodes, node, &why);
    why.code = ERR_UNAVAILABLE;
    follow_node_lost(a->core, now, node, &why);
}

static void take_events(struct archiver *a, msec_t now)
{
    struct nodes *nodes = a->o->nodes;
    struct frame frame = {0};
    node_id node;
    for (; nodes_receive(nodes, &node, &frame); frame_close(&frame))
        follow_receive(a->core, now, node, frame_bytes(&frame));
    while ((node = nodes_take_lost(nodes)) != 0)
        tell_loss(a, now, node);
    finish_jobs(a, now);
    if (*nodes->access->is_stopped && a->stopped_ms == 0) {
        a->stopped_ms = now;
        follow_stop(a->core, now);
    }
    if (a->stopped_ms != 0 && (!a->o->follow.is_following || now - a->stopped_ms >= LAST_ROUND_MS))
        *a->o->ends_archive = true;
    if (follow_map(a->core)->epoch != a->epoch) {
        a->epoch = follow_map(a->core)->epoch;
        nodes_connect(nodes, follow_map(a->core), 0);
    }
}

/* False: a message could not leave, so the core needs another step. */
static bool take_effects(struct archiver *a, msec_t now)
{
    node_id to, lost[CLUSTER_NODES_MAX];
    size_t n_lost = 0;
    for (struct bytes message; follow_next_message(a->core, &to, &message);) {
        if (!nodes_send(a->o->nodes, to, message) && n_lost < CLUSTER_NODES_MAX)
            lost[n_lost++] = to;
    }
    for (struct follow_job *job; (job = follow_next_job(a->core));)
        start_job(a, job);
    for (size_t i = 0; i < n_lost; i++)
        tell_loss(a, now, lost[i]);
    return n_lost == 0;
}

static void show(struct archiver *a, const struct follow_status *status)
{
    const struct follow_job *copying = NULL;
    for (const struct lane *l = a->lanes; l < a->lanes + FOLLOW_LANES; l++)
        copying = l->job && l->job->kind == FOLLOW_COPY ? l->job : copying;
    a->o->show(a->o->context, status, copying ? copying->shard : 0, copying ? &a->progress : NULL);
}

static struct follow_status loop(struct archiver *a)
{
    for (;;) {
        msec_t now = clock_mono_ms();
        take_events(a, now);
        msec_t left = follow_step(a->core, now) - now;
        if (!take_effects(a, now))
            left = 0;
        struct follow_status status = follow_get_status(a->core);
        if (status.is_done)
            return status;
        if (status.error.code != ERR_OK)
            *a->o->ends_archive = true;
        show(a, &status);
        nodes_wait(a->o->nodes, a->wake_fd, left < WAIT_MAX_MS ? left : WAIT_MAX_MS);
    }
}

enum error_code archiver_run(const struct archiver_options *o, struct follow_status *out,
                             struct error *err)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "eventfd");
    struct archiver *a = zalloc_or_abort(sizeof *a);
    struct follow_options follow = o->follow;
    follow.seed = nodes_random();
    a->o = o;
    a->wake_fd = fd;
    a->core = follow_open(&follow);
    *out = loop(a);
    if (a->refusal.code != ERR_OK)
        out->error = a->refusal;
    follow_close(a->core);
    free(a);
    (void)close(fd);
    *err = out->error;
    return err->code;
}
