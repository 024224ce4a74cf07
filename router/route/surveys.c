#include "surveys.h"

#include <base/hash.h>
#include <gather/survey.h>
#include <proto/status.h>

/* Request ids of their own: the task, and which use of it. */
static const uint64_t SURVEY_BIT = UINT64_C(1) << 63;
enum { GENERATION_AT = 24 };

static uint64_t id_of(const struct task *t)
{
    return SURVEY_BIT | (uint64_t)t->generation << GENERATION_AT | t->number;
}

bool surveys_is_answer(const struct envelope *e)
{
    return (e->request_id & SURVEY_BIT) != 0;
}

static struct task *task_of(const struct surveys *s, uint64_t request_id)
{
    struct ref ref = {.task = (uint32_t)(request_id % (1U << GENERATION_AT)),
                      .generation = (uint32_t)(request_id >> GENERATION_AT)};
    struct task *t = tasks_find(s->tasks, ref);
    return t && t->kind == &SURVEYS_KIND ? t : NULL;
}

static void put_self(const struct surveys *s, struct buf *out)
{
    const struct catalogue *c = s->schemas->catalogue;
    struct status_ignored ignored[IGNORED_ROWS];
    struct status_router self = {.router = s->turn->o.id,
                                 .wall_ms = s->turn->wall_ms,
                                 .up_ms = s->turn->now - s->opened_ms,
                                 .map_epoch = s->atlas->map.epoch,
                                 .map_digest = hash64(buf_bytes(&s->atlas->encoded)),
                                 .schema_digest =
                                     c && c->schema ? hash64(schema_version_text(c->schema)) : 0,
                                 .catalogue = schemas_version(s->schemas),
                                 .refused = metric_read(&s->turn->figures.refused),
                                 .in_flight = s->tasks->n_used,
                                 .ignored = ignored,
                                 .n_ignored = ignored_list(s->ignored, ignored),
                                 .ignored_others = s->ignored->others};
    status_router_encode(&self, out);
}

static void finish(struct surveys *s, struct task *t)
{
    struct buf self = {0};
    struct response resp = {.map_epoch = s->atlas->map.epoch};
    put_self(s, &self);
    survey_answer(t->state, &resp);
    resp.router = buf_bytes(&self);
    tasks_end(s->tasks, t, &resp);
    buf_free(&self);
}

static void on_tick(void *owner, struct task *t)
{
    struct surveys *s = owner;
    if (survey_is_done(t->state, s->turn->now))
        finish(s, t);
    else
        tasks_wake_at(s->tasks, t, survey_wake_ms(t->state));
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct surveys *s = owner;
    node_id nodes[CLUSTER_NODES_MAX] = {0};
    size_t n = s->atlas->map.n_nodes;
    (void)q;
    for (size_t i = 0; i < n; i++)
        nodes[i] = s->atlas->map.nodes[i].id;
    t->state = survey_new(nodes, n, s->turn->now, t->deadline_ms);
    if (!t->state) {
        tasks_fail(s->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    struct envelope e = {.type = MESSAGE_STATUS, .request_id = id_of(t)};
    for (size_t i = 0; i < n; i++) {
        if (!nodes_send_empty(s->nodes, nodes[i], &e))
            survey_fail(t->state, nodes[i], bytes_of_str("no connection"), 0);
    }
    on_tick(s, t);
}

void surveys_on_answer(struct surveys *s, node_id node, const struct envelope *e)
{
    struct task *t = task_of(s, e->request_id);
    struct error err;
    if (!t)
        return; /* it was not waited for */
    if (e->type == MESSAGE_STATUS_REPLY) {
        survey_take(t->state, node, e->body, s->turn->wall_ms);
    } else {
        (void)wire_error_decode(e->body, &err);
        survey_fail(t->state, node, bytes_of_str(err.msg), s->turn->wall_ms);
    }
    on_tick(s, t);
}

static void on_cancel(void *owner, struct task *t)
{
    struct surveys *s = owner;
    tasks_end_cancelled(s->tasks, t);
}

static void on_free(void *state)
{
    survey_free(state);
}

const struct task_kind SURVEYS_KIND = {on_start, NULL, on_tick, on_cancel, on_free};
