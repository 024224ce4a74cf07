#include "receiving.h"

#include <base/file.h>
#include <base/trickle.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TURN_FRAMES = 64, SAMPLE_MS = 1000 };

/* --- progress --- */

static struct fetch_report *report_of(const struct receiving *r)
{
    return &r->folder.process->states[r->folder.shard].fetch;
}

static void report(struct receiving *r, msec_t now)
{
    struct fetch_report *to = report_of(r);
    struct fetch_status s;
    fetch_get_status(r->fetch, &s);
    atomic_store(&to->total, s.size);
    atomic_store(&to->done, s.written);
    if (now - r->sampled_ms < SAMPLE_MS)
        return;
    atomic_store(&to->rate, r->sampled * 1000 / (uint64_t)(now - r->sampled_ms));
    r->sampled_ms = now;
    r->sampled = 0;
}

/* --- ending --- */

static void stop_fetch(struct receiving *r)
{
    fetch_free(r->fetch);
    if (r->file >= 0)
        (void)close(r->file);
    r->fetch = NULL;
    r->file = -1;
}

static void close_link(struct receiving *r)
{
    if (r->link)
        link_close(r->link);
    r->link = NULL;
}

static void incoming_path(const struct receiving *r, char *path, size_t size)
{
    (void)snprintf(path, size, "%s/incoming.mdb", r->folder.path);
}

static void tell_shard(struct receiving *r, enum error_code code, uint64_t applied)
{
    if (code != ERR_OK)
        report_of(r)->from = 0;
    r->job->code = code;
    r->job->number = applied;
    process_post(r->folder.process, r->job);
    r->job = NULL;
}

static void discard(struct receiving *r)
{
    char path[TRANSFER_PATH_MAX];
    close_link(r);
    if (!r->fetch)
        return;
    stop_fetch(r);
    incoming_path(r, path, sizeof path);
    (void)unlink(path);
}

void receiving_close(struct receiving *r)
{
    discard(r);
    mail_free(r->job);
    r->job = NULL;
}

/* @log state_fetch_failed: A snapshot could not be fetched. The node retries each second. Action:
 * See the text. */
static void fail(struct receiving *r, const struct error *e)
{
    log_event(r->folder.process->log, LOG_LEVEL_WARN, "state_fetch_failed",
              "shard=%u from=%u code=%s text=\"%s\"", r->folder.shard, r->from, error_name(e->code),
              e->msg);
    discard(r);
    r->checking = false;
    tell_shard(r, e->code, 0);
}

static void fail_io(struct receiving *r, const char *doing)
{
    struct error e;
    (void)error_set_sys(&e, ERR_IO, errno, "incoming.mdb: cannot %s", doing);
    fail(r, &e);
}

/* --- checking --- */

static void check(struct receiving *r, const struct transfer_copy *copy)
{
    struct transfer_job *j = calloc(1, sizeof *j);
    r->copy = *copy;
    report(r, clock_mono_ms());
    report_of(r)->rate = 0;
    stop_fetch(r); /* keeps the link, to send the CLOSE */
    r->checking = true;
    if (j) {
        j->kind = TRANSFER_JOB_CHECK;
        j->shard = r->folder.shard;
        j->source = r->source;
        j->asker = r->asker;
        incoming_path(r, j->file, sizeof j->file);
        (void)snprintf(j->kept, sizeof j->kept, "%s/install.mdb", r->folder.path);
        (void)snprintf(j->folder, sizeof j->folder, "%s", r->folder.path);
    }
    if (!j || !transfer_job_start(r->jobs, j)) {
        struct error e;
        free(j);
        (void)error_set(&e, ERR_NOMEM, "no thread to check the received state");
        fail(r, &e);
    }
}

/* @log state_fetched: The snapshot has arrived. `mb_per_s` includes checking it. */
void receiving_checked(struct receiving *r, const struct transfer_job *j)
{
    if (!r->checking || j->asker != r->asker)
        return;
    struct error e = j->error;
    if (e.code == ERR_OK && j->copy.applied < r->at_least)
        (void)error_set(&e, ERR_MISMATCH, "the state ends at index %llu, but %llu was requested",
                        (unsigned long long)j->copy.applied, (unsigned long long)r->at_least);
    if (e.code != ERR_OK) {
        (void)unlink(j->file);
        fail(r, &e);
        return;
    }
    r->checking = false;
    close_link(r);
    msec_t took = clock_mono_ms() - r->began_ms;
    log_event(r->folder.process->log, LOG_LEVEL_INFO, "state_fetched",
              "shard=%u from=%u applied=%llu bytes=%llu ms=%lld check_ms=%lld mb_per_s=%.1f",
              r->folder.shard, r->from, (unsigned long long)j->copy.applied,
              (unsigned long long)r->copy.size, (long long)took, (long long)j->took_ms,
              (double)r->copy.size / 1000 / (double)(took > 0 ? took : 1));
    tell_shard(r, ERR_OK, j->copy.applied);
}

/* --- effects --- */

static void send_ask(struct receiving *r, const struct transfer_ask *ask)
{
    struct buf out = {0};
    struct envelope e = {.type = MESSAGE_FETCH,
                         .shard = r->source,
                         .epoch = atomic_load(&r->folder.process->board->epoch),
                         .request_id = r->asker};
    size_t at = envelope_begin(&out);
    transfer_ask_encode(ask, &out);
    envelope_finish(&out, at, &e);
    (void)link_send_bytes(r->link, buf_bytes(&out)); /* a lost request is repeated */
    link_flush(r->link);
    buf_free(&out);
}

static void log_disk_full(struct receiving *r, bool full, const char *why)
{
    if (r->full == full)
        return;
    r->full = full;
    if (full)
        log_event(r->folder.process->log, LOG_LEVEL_ERROR, "disk_full",
                  "what=snapshot shard=%u action=\"free space; it is retried\" text=\"%s\"",
                  r->folder.shard, why);
    else
        log_event(r->folder.process->log, LOG_LEVEL_INFO, "disk_full_cleared",
                  "what=snapshot shard=%u", r->folder.shard);
}

static void perform(struct receiving *r, const struct fetch_effects *effects);

static void write_chunk(struct receiving *r, const struct fetch_effect *e)
{
    int sys = file_write_at(r->file, e->offset, e->data, NULL);
    if (sys) {
        struct error why;
        enum error_code rc = error_set_sys(&why, ERR_IO, sys, "incoming.mdb: cannot write");
        if (rc != ERR_DISK_FULL && sys != EFBIG) {
            fail(r, &why);
            return;
        }
        log_disk_full(r, true, why.msg);
    } else {
        log_disk_full(r, false, NULL);
        trickle_start_all(r->file); /* else all of it would reach the disk at once */
        metric_add(&r->folder.process->metrics.fetched_bytes, e->data.len);
        r->sampled += e->data.len;
        transfer_jobs_rest(r->jobs, r->folder.shard, e->data.len);
    }
    struct fetch_effects more;
    fetch_written(r->fetch, clock_mono_ms(), e->offset, sys == 0, &more);
    perform(r, &more);
}

/* DONE and FAILED come last in their list, and WRITE comes alone. So no effect is read after the
 * fetch was freed or stepped again.
 * @log state_fetch_started: The replica has begun to fetch a snapshot. */
static void perform(struct receiving *r, const struct fetch_effects *effects)
{
    for (size_t i = 0; i < effects->n; i++) {
        const struct fetch_effect *e = &effects->list[i];
        switch (e->type) {
        case FETCH_SEND:
            send_ask(r, &e->ask);
            break;
        case FETCH_BEGIN:
            log_event(r->folder.process->log, LOG_LEVEL_INFO, "state_fetch_started",
                      "shard=%u from=%u applied=%llu bytes=%llu", r->folder.shard, r->from,
                      (unsigned long long)e->copy->applied, (unsigned long long)e->copy->size);
            if (ftruncate(r->file, 0) != 0) {
                fail_io(r, "be emptied");
                return;
            }
            break;
        case FETCH_WRITE:
            write_chunk(r, e);
            return;
        case FETCH_DONE:
            check(r, e->copy);
            return;
        case FETCH_FAILED: {
            struct error why = *e->error;
            fail(r, &why);
            return;
        }
        }
    }
}

/* --- events --- */

/* The cluster file takes precedence over the map. */
static enum error_code open_link(struct receiving *r, struct error *err)
{
    struct process *p = r->folder.process;
    for (size_t i = 0; i < p->config->n_nodes; i++) {
        if (p->config->nodes[i].id == r->from)
            return process_link(p, r->from, p->config->nodes[i].listen, &r->link, err);
    }
    const struct cluster_map *map = board_hold_map(p->board);
    const struct map_node *node = map ? cluster_map_node(map, r->from) : NULL;
    enum error_code rc = node
                             ? process_link(p, r->from, node->listen, &r->link, err)
                             : error_set(err, ERR_NOT_FOUND, "the cluster has no node %u", r->from);
    board_release_map(map);
    return rc;
}

static enum error_code open_all(struct receiving *r, struct error *err)
{
    struct process *p = r->folder.process;
    char path[TRANSFER_PATH_MAX];
    /* A fetch that names its node replaces that node's other fetch of the source. */
    struct fetch_options o = {.at_least = r->at_least,
                              .node = r->source == r->folder.shard ? p->node : 0,
                              .size_max = (uint64_t)p->config->map_gb << 30,
                              .rate_kb = r->job->rate_kb,
                              .pace = r->pace};
    r->fetch = fetch_new(&o);
    if (!r->fetch)
        return error_set(err, ERR_NOMEM, "no memory to fetch a state");
    if (mkdir(r->folder.path, 0700) != 0 && errno != EEXIST)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot be created", r->folder.path);
    incoming_path(r, path, sizeof path);
    r->file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (r->file < 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot be created", path);
    return open_link(r, err);
}

void receiving_begin(struct receiving *r, struct mail *m, uint64_t asker)
{
    struct error err;
    assert(!r->job);
    r->job = m;
    r->full = false;
    r->asker = asker;
    r->at_least = m->number;
    r->from = m->node;
    r->source = m->source;
    r->began_ms = r->sampled_ms = clock_mono_ms();
    struct fetch_report *to = report_of(r);
    to->done = to->total = to->rate = 0;
    to->installed_ms = 0;
    to->from = r->from;
    if (open_all(r, &err) != ERR_OK) {
        fail(r, &err);
        return;
    }
    struct fetch_effects effects;
    fetch_start(r->fetch, r->began_ms, &effects);
    perform(r, &effects);
}

/* The other node has refused the whole message. */
static void take_error(struct receiving *r, const struct envelope *e)
{
    struct error carried;
    struct buf body = {0};
    struct fetch_effects effects;
    struct transfer_answer a = {.type = TRANSFER_REFUSED};
    (void)wire_error_decode(e->body, &carried);
    a.code = carried.code;
    a.text = bytes_of_str(carried.msg);
    transfer_answer_encode(&a, &body);
    fetch_receive(r->fetch, clock_mono_ms(), buf_bytes(&body), &effects);
    perform(r, &effects);
    buf_free(&body);
}

static void take_frame(struct receiving *r, struct bytes frame)
{
    struct envelope e;
    struct error err;
    if (envelope_decode(frame, &e, &err) != ERR_OK || e.request_id != r->asker)
        return;
    if (e.type == MESSAGE_ERROR) {
        take_error(r, &e);
    } else if (e.type == MESSAGE_FETCH_REPLY && e.shard == r->source) {
        struct fetch_effects effects;
        fetch_receive(r->fetch, clock_mono_ms(), e.body, &effects);
        perform(r, &effects);
    }
}

void receiving_cancel(struct receiving *r)
{
    if (!r->job || r->checking)
        return;
    discard(r);
    tell_shard(r, ERR_CANCELLED, 0);
}

void receiving_take(struct receiving *r)
{
    struct frame frame = {0};
    for (int i = 0; i < TURN_FRAMES && r->fetch && link_recv(r->link, &frame); i++) {
        take_frame(r, frame_bytes(&frame));
        frame_close(&frame);
    }
}

void receiving_tick(struct receiving *r, msec_t now)
{
    struct fetch_effects effects;
    if (!r->fetch)
        return;
    report(r, now);
    fetch_tick(r->fetch, now, &effects);
    perform(r, &effects);
}
