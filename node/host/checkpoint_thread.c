/* Writes frozen memtables and segment indexes to disk, one replica after the other, and rewrites
 * states in between. */
#include "parts.h"

#include <base/clock.h>

#include <stdio.h>

enum { REWRITE_STEP_BYTES = 16 << 20 };

/* The index first: it holds all that the frozen memtable does, and a file that is ahead of the
 * state is good, while one that is behind would have to be made again from the profiles, without
 * the events of watched segments. */
static bool save_index(struct checkpoint_thread *t, struct shard *s)
{
    struct error err;
    char path[700];
    (void)snprintf(path, sizeof path, "%s/index", s->folder);
    enum error_code rc = index_save_trickling(s->index, path, t->shared->slots.cluster_id, s->id, 0,
                                              store_urgency(s->store), &err);
    if (rc != ERR_OK) /* it can be made again from the profiles */
        log_event(t->shared->log, LOG_LEVEL_WARN, "index_not_saved", "shard=%u text=\"%s\"", s->id,
                  err.msg);
    return rc == ERR_OK;
}

static enum error_code write_checkpoint(struct checkpoint_thread *t, struct shard *s)
{
    struct error err;
    enum error_code rc = store_write_frozen(s->store, &err);
    if (rc == ERR_DISK_FULL) {
        log_event(t->shared->log, LOG_LEVEL_ERROR, "disk_full",
                  "what=checkpoint shard=%u action=\"free space; it is tried again\" text=\"%s\"",
                  s->id, err.msg);
        return rc;
    }
    if (rc != ERR_OK)
        damage_found(s, "checkpoint_failed", &err);
    return ERR_OK;
}

static void on_checkpoint(struct checkpoint_thread *t, struct message *m)
{
    usec_t began = clock_mono_us();
    m->n = save_index(t, m->shard);
    m->code = write_checkpoint(t, m->shard);
    if (m->code == ERR_OK)
        latency_add(&t->shared->figures.checkpoint, clock_mono_us() - began);
    else
        metric_add(&t->shared->figures.checkpoints_failed, 1);
    m->kind = MESSAGE_CHECKPOINT_DONE;
    message_send(m->shard->to_shard, m);
}

static void on_rewrite(struct checkpoint_thread *t, struct message *m)
{
    struct error err;
    bool is_whole;
    m->code = store_rewrite_step(m->shard->store, REWRITE_STEP_BYTES, &is_whole, &err);
    if (m->code == ERR_CORRUPT)
        damage_found(m->shard, "scrub_failed", &err);
    if (m->code != ERR_OK)
        scrub_log_failure(t->shared, &err);
    m->n = is_whole;
    m->kind = MESSAGE_REWRITTEN;
    message_send(m->shard->to_shard, m);
}

void *checkpoint_thread_main(void *checkpoint_thread)
{
    struct checkpoint_thread *t = checkpoint_thread;
    struct waitable wait = {.inbox = t->inbox};
    for (;;) {
        struct message *m = inbox_take(t->inbox);
        if (!m) {
            (void)endpoint_wait(&wait, 1, -1);
            continue;
        }
        if (m->kind == MESSAGE_STOP) {
            message_free(m);
            return NULL;
        }
        if (m->kind == MESSAGE_CHECKPOINT)
            on_checkpoint(t, m);
        else if (m->kind == MESSAGE_REWRITE)
            on_rewrite(t, m);
        else
            message_free(m); /* FREE_FILE */
    }
}
