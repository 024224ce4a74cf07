/* run: backs up the serving cluster, once or for good. */
#include "copying.h"
#include "options.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <base/iso_time.h>
#include <base/notify.h>
#include <follow/archiver.h>

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/resource.h>

enum { SHOWN_MS = 10000, AGAIN_MS = 1000, NICE = 5, STATE_SIZE = 256 };

struct run {
    const struct options *o;
    struct nodes nodes;
    struct cluster_map map;
    atomic_bool ends_archive;
    bool is_following, has_warned; /* the log has said so */
    msec_t shown_ms;               /* the restorable time, in steps of SHOWN_MS */

    pthread_mutex_t lock; /* of the rest: the store's calls have threads of their own */
    char state[STATE_SIZE], told[STATE_SIZE];
    struct error retry; /* why a call to the store is being repeated; code 0: none is */
};

/* The start is complete at once, so that the manager shows a cause and no time-out. */
static void tell_manager(struct run *r)
{
    char text[STATE_SIZE];
    (void)snprintf(text, sizeof text, "%s", r->state);
    if (r->retry.code != ERR_OK)
        (void)snprintf(text, sizeof text, "the store fails: %.200s", r->retry.msg);
    if (strcmp(text, r->told) != 0)
        notify_send(r->o->log, true, text);
    memcpy(r->told, text, sizeof text);
}

static void set_state(struct run *r, const char *text)
{
    (void)pthread_mutex_lock(&r->lock);
    (void)snprintf(r->state, sizeof r->state, "%s", text);
    tell_manager(r);
    (void)pthread_mutex_unlock(&r->lock);
}

/* The end of a call is no news: the next state tells how it ended. */
static void on_retry(void *run, const struct error *why)
{
    struct run *r = run;
    (void)pthread_mutex_lock(&r->lock);
    r->retry = why ? *why : (struct error){0};
    if (why)
        tell_manager(r);
    (void)pthread_mutex_unlock(&r->lock);
}

/* @log following: The backup follows the shards' logs.
 * @log archive_began_anew: This URL had another archive before. Action: See whether its disk is
 * mounted, or the bucket was emptied. */
static void log_news(struct run *r, const struct follow_status *status)
{
    if (status->is_ready && !r->is_following && r->o->is_following)
        log_event(r->o->log, LOG_LEVEL_INFO, "following", "shards=%u", r->map.n_shards);
    r->is_following |= status->is_ready;
    if (status->replaced_ms != 0 && !r->has_warned)
        log_event(r->o->log, LOG_LEVEL_WARN, "archive_began_anew",
                  "text=\"this URL had another archive, with the backups up to %s: see whether its "
                  "disk is mounted\"",
                  iso_time_stamp(status->replaced_ms, ISO_SECONDS).text);
    r->has_warned |= status->replaced_ms != 0;
}

static void describe(struct run *r, const struct follow_status *status)
{
    char text[STATE_SIZE];
    const char *anew = status->replaced_ms ? "; the archive began anew: is its disk mounted?" : "";
    if (llabs(status->restorable_ms - r->shown_ms) >= SHOWN_MS)
        r->shown_ms = status->restorable_ms;
    if (status->delay.code != ERR_OK)
        (void)snprintf(text, sizeof text, "%s", status->delay.msg);
    else if (r->shown_ms)
        (void)snprintf(text, sizeof text, "restorable to %s%s",
                       iso_time_stamp(r->shown_ms, ISO_SECONDS).text, anew);
    else
        (void)snprintf(text, sizeof text, "%s%s",
                       status->is_ready ? "taking the first copies" : "waiting for the shards",
                       anew);
    set_state(r, text);
}

static void show(void *run, const struct follow_status *status, shard_id shard,
                 const struct copy_progress *copying)
{
    struct run *r = run;
    log_news(r, status);
    describe(r, status);
    if (copying)
        copying_show(&r->map, shard, copying);
    else
        progress_show(NULL, 0, 0);
}

/* Makes the archive only for a cluster that answers. */
static enum error_code reach_both(struct run *r, struct error *err)
{
    struct archive *archive;
    enum error_code rc = nodes_find_map(&r->nodes, &r->map, err);
    if (rc == ERR_OK)
        rc = options_check_rehearsal(r->o, r->map.epoch, err);
    if (rc == ERR_OK)
        rc = options_open_archive(r->o, true, &archive, err);
    if (rc == ERR_OK)
        archive_close(archive);
    return rc;
}

/* A following backup may start before its cluster or its store.
 * @log backup_delayed: A step of the backup has failed, and is repeated. Action: See the text. */
static enum error_code await_both(struct run *r, struct error *err)
{
    for (bool is_first = true;; is_first = false) {
        enum error_code rc = reach_both(r, err);
        if (!r->o->is_following || !error_is_retryable(rc))
            return rc;
        if (is_first)
            log_event(r->o->log, LOG_LEVEL_WARN, "backup_delayed", "code=%s text=\"%s\"",
                      error_name(rc), err->msg);
        set_state(r, err->msg);
        (void)poll(NULL, 0, AGAIN_MS);
    }
}

static void print_result(const struct options *o, msec_t restorable_ms)
{
    struct iso_text time = iso_time_stamp(restorable_ms, ISO_MILLISECONDS);
    progress_show(NULL, 0, 0);
    if (!o->is_json) {
        if (restorable_ms)
            (void)printf("restorable to %s\n", iso_time_local(restorable_ms).text);
        else
            (void)printf("stopped before the first copies were stored\n");
        return;
    }
    struct emit e = emit_begin(stdout);
    if (restorable_ms)
        emit_string(&e, "restorable", time.text);
    else
        emit_null(&e, "restorable");
    emit_integer(&e, "restorable_ms", restorable_ms);
    emit_end(&e);
}

static enum error_code back_up(struct run *r, struct error *err)
{
    const struct options *o = r->o;
    struct options later = *o; /* its archive outlasts the signal, for the last round */
    struct archive *archive;
    struct follow_status status;
    later.is_stopped = &r->ends_archive;
    enum error_code rc = options_open_archive(&later, true, &archive, err);
    if (rc != ERR_OK)
        return rc;
    struct archiver_options archiver = {.follow = {.map = &r->map,
                                                   .config = o->config,
                                                   .archive = archive_id(archive),
                                                   .place = archive_place(archive),
                                                   .is_following = o->is_following,
                                                   .every_ms = o->every_ms,
                                                   .copy_every_ms = o->copy_every_ms,
                                                   .keep_ms = o->keep_ms,
                                                   .log = o->log},
                                        .nodes = &r->nodes,
                                        .archive = archive,
                                        .ends_archive = &r->ends_archive,
                                        .rate = o->rate,
                                        .show = show,
                                        .context = r};
    rc = archiver_run(&archiver, &status, err);
    archive_close(archive);
    if (rc == ERR_OK)
        print_result(o, status.restorable_ms);
    return rc;
}

enum error_code run_command(const struct options *o, struct error *err)
{
    struct nodes_access access = {.config = o->config, .log = o->log, .is_stopped = o->is_stopped};
    /* Beside a busy node, requests go first. The threads that start later inherit this. */
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICE);
    enum error_code rc = nodes_access_open(&access, o->key, err);
    if (rc != ERR_OK)
        return rc;
    struct run *r = zalloc_or_abort(sizeof *r);
    struct options own = *o;
    own.on_retry = on_retry;
    own.context = r;
    r->o = &own;
    r->nodes.access = &access;
    (void)pthread_mutex_init(&r->lock, NULL);
    set_state(r, "reaching the cluster and the store");
    rc = await_both(r, err);
    if (rc == ERR_OK)
        rc = back_up(r, err);
    if (rc != ERR_OK)
        set_state(r, err->msg);
    (void)pthread_mutex_destroy(&r->lock);
    nodes_close(&r->nodes);
    net_close(access.net);
    free(r);
    return rc == ERR_CANCELLED && o->is_following ? ERR_OK : rc;
}
