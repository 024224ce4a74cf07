#include "status_polls.h"

#include <base/hash.h>
#include <admin/status_poll.h>
#include <proto/status.h>

/* Request ids of their own: the task, and which use of it. */
static const uint64_t STATUS_POLL_BIT = UINT64_C(1) << 63;
enum { GENERATION_AT = 24 };

static uint64_t id_of(const struct task *t)
{
    return STATUS_POLL_BIT | (uint64_t)t->generation << GENERATION_AT | t->number;
}

bool status_polls_is_answer(const struct envelope *e)
{
    return (e->request_id & STATUS_POLL_BIT) != 0;
}

static struct task *task_of(const struct status_polls *s, uint64_t request_id)
{
    struct ref ref = {.task = (uint32_t)(request_id % (1U << GENERATION_AT)),
                      .generation = (uint32_t)(request_id >> GENERATION_AT)};
    struct task *t = tasks_find(s->tasks, ref);
    return t && t->kind == &STATUS_POLLS_KIND ? t : NULL;
}

static void put_self(const struct status_polls *s, struct buf *out)
{
    const struct catalogue *c = s->schemas->catalogue;
    Oneid__V1__StatusIgnored rows[IGNORED_ROWS], *ignored[IGNORED_ROWS];
    Oneid__V1__StatusRouter self = {GENERATED(status_router),
                                    .router = s->turn->o.id,
                                    .wall_ms = s->turn->wall_ms,
                                    .up_ms = s->turn->now - s->opened_ms,
                                    .map_epoch = s->map_cache->map.epoch,
                                    .map_digest = hash64(buf_bytes(&s->map_cache->encoded)),
                                    .schema_digest =
                                        c && c->schema ? hash64(schema_version_text(c->schema)) : 0,
                                    .catalogue = schemas_version(s->schemas),
                                    .refused = metric_read(&s->turn->figures.refused),
                                    .in_flight = s->tasks->n_used,
                                    .ignored = ignored,
                                    .n_ignored = ignored_list(s->ignored, rows),
                                    .ignored_others = s->ignored->others};
    for (size_t i = 0; i < self.n_ignored; i++)
        ignored[i] = &rows[i];
    generated_pack(&self.base, out);
}

static void finish(struct status_polls *s, struct task *t)
{
    struct buf self = {0};
    struct response resp = {.map_epoch = s->map_cache->map.epoch};
    put_self(s, &self);
    status_poll_answer(t->state, &resp);
    resp.router = buf_bytes(&self);
    tasks_end(s->tasks, t, &resp);
    buf_free(&self);
}

static void on_tick(void *owner, struct task *t)
{
    struct status_polls *s = owner;
    if (status_poll_is_done(t->state, s->turn->now))
        finish(s, t);
    else
        tasks_wake_at(s->tasks, t, status_poll_wake_ms(t->state));
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct status_polls *s = owner;
    node_id nodes[CLUSTER_NODES_MAX] = {0};
    size_t n = s->map_cache->map.n_nodes;
    (void)q;
    for (size_t i = 0; i < n; i++)
        nodes[i] = s->map_cache->map.nodes[i].id;
    t->state = status_poll_new(nodes, n, s->turn->now, t->deadline_ms);
    if (!t->state) {
        tasks_fail(s->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    struct envelope e = {.type = MESSAGE_STATUS, .request_id = id_of(t)};
    for (size_t i = 0; i < n; i++) {
        if (!nodes_send_empty(s->nodes, nodes[i], &e))
            status_poll_fail(t->state, nodes[i], bytes_of_str("no connection"), 0);
    }
    on_tick(s, t);
}

void status_polls_on_answer(struct status_polls *s, node_id node, const struct envelope *e)
{
    struct task *t = task_of(s, e->request_id);
    struct error err;
    if (!t)
        return; /* it was not waited for */
    if (e->type == MESSAGE_STATUS_REPLY) {
        status_poll_take(t->state, node, e->body, s->turn->wall_ms);
    } else {
        (void)wire_error_decode(e->body, &err);
        status_poll_fail(t->state, node, bytes_of_str(err.msg), s->turn->wall_ms);
    }
    on_tick(s, t);
}

static void on_cancel(void *owner, struct task *t)
{
    struct status_polls *s = owner;
    tasks_end_cancelled(s->tasks, t);
}

static void on_free(void *state)
{
    status_poll_free(state);
}

const struct task_kind STATUS_POLLS_KIND = {on_start, NULL, on_tick, on_cancel, on_free};
