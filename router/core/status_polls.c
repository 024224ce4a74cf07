#include "status_polls.h"

#include "audit.h"
#include "traffic.h"

#include <base/hash.h>
#include <admin/status_poll.h>
#include <admin/upgrade.h>
#include <oneid/v1/cluster.pb-c.h>
#include <proto/status.h>

#include <stdlib.h>

/* Request ids of their own: the task, and which use of it. */
static const uint64_t STATUS_POLL_BIT = UINT64_C(1) << 63;
enum { GENERATION_AT = 24 };

/* The state of a task. */
struct polling {
    struct status_poll *poll;
    uint32_t rules;    /* of an upgrade; 0: a client asks for the statuses */
    bool is_recording; /* this poll tells the nodes to record them */
};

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

static void set_ignored(Oneid__V1__StatusRouter *self, Oneid__V1__IgnoredList list)
{
    self->ignored = list.rows;
    for (size_t i = 0; i < list.n_rows; i++) {
        if (list.rows[i]->what.len > 0)
            self->ignored[self->n_ignored++] = list.rows[i];
        else
            self->ignored_others += list.rows[i]->count;
    }
}

static const char *why_it_waits(const struct status_polls *s)
{
    const struct map_cache *m = s->map_cache;
    if (m->has_map)
        return "";
    return s->turn->now < m->refused_until ? m->refusal : "no node has given it a cluster map";
}

static void add_outdated_nodes(const struct nodes *ns, struct arena *arena,
                               Oneid__V1__StatusSetup *setup)
{
    for (const struct linked_node *n = ns->all; n < ns->all + ns->n; n++) {
        if (n->is_up && n->is_outdated)
            status_add_link(&setup->links, &setup->n_links, arena, n->id,
                            ONEID__V1__STATUS_TROUBLE__STATUS_OTHER_RESTORE,
                            "has a folder from before this cluster's restore: stop it, and start "
                            "it with an empty folder if it is still wanted");
    }
}

static void put_self(const struct status_polls *s, struct buf *out)
{
    const struct catalogue *c = s->schemas->catalogue;
    struct ignored ignored = {0};
    struct arena arena = {0};
    Oneid__V1__StatusGateway heard[CLUSTER_GATEWAYS_MAX], *gateways[CLUSTER_GATEWAYS_MAX];
    struct traffic traffic;
    Oneid__V1__Release release = status_own_release();
    Oneid__V1__StatusRouter self = {GENERATED(status_router),
                                    .release = &release,
                                    .rules = c && c->schema ? c->rules : 0,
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
                                    .check_steps = s->gathers->cross_steps + 1,
                                    .is_comparing = s->gathers->n_cross_runs > 0,
                                    .audit_errno = (uint32_t)audit_trouble(s->turn),
                                    .gateways = gateways,
                                    .n_gateways = gateways_list(s->gateways, s->turn->now, heard)};
    self.waits = binary_of_bytes(bytes_of_str(why_it_waits(s)));
    if (s->turn->o.ports->setup)
        self.setup = s->turn->o.ports->setup(s->turn->o.ctx, &arena);
    if (self.setup)
        add_outdated_nodes(s->nodes, &arena, self.setup);
    listing_own(s->listing, &ignored);
    set_ignored(&self, ignored_rows(&ignored, &arena));
    for (size_t i = 0; i < self.n_gateways; i++)
        gateways[i] = &heard[i];
    traffic_report(&s->turn->figures, &traffic, &self);
    generated_pack(&self.base, out);
    arena_close(&arena);
    ignored_free(&ignored);
}

static void finish(struct status_polls *s, struct task *t)
{
    struct buf self = {0};
    struct response resp = {.map_epoch = s->map_cache->map.epoch};
    put_self(s, &self);
    status_poll_answer(((struct polling *)t->state)->poll, &resp);
    resp.router = buf_bytes(&self);
    tasks_end(s->tasks, t, &resp);
    buf_free(&self);
}

static void put_question(const struct status_polls *s, const struct task *t, struct buf *out)
{
    const struct polling *p = t->state;
    Oneid__V1__RecordRules record = {GENERATED(record_rules), .rules = p->rules};
    struct envelope e = {.type = p->is_recording ? MESSAGE_RECORD_RULES : MESSAGE_STATUS,
                         .epoch = s->map_cache->map.epoch,
                         .request_id = id_of(t)};
    size_t at = envelope_begin(out);
    if (p->is_recording)
        generated_pack(&record.base, out);
    envelope_finish(out, at, &e);
}

static void ask_nodes(struct status_polls *s, struct task *t)
{
    struct polling *p = t->state;
    struct buf question = {0};
    node_id nodes[CLUSTER_NODES_MAX] = {0};
    const struct cluster_map *map = &s->map_cache->map;
    size_t n = map->n_nodes ? map->n_nodes : s->nodes->n; /* before its first map: of the file */
    for (size_t i = 0; i < n; i++)
        nodes[i] = map->n_nodes ? map->nodes[i].id : s->nodes->all[i].id;
    status_poll_free(p->poll);
    p->poll = status_poll_new(nodes, n, s->turn->now, t->deadline_ms);
    if (!p->poll) {
        tasks_fail(s->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    put_question(s, t, &question);
    for (size_t i = 0; i < n; i++) {
        if (!nodes_send(s->nodes, nodes[i], buf_bytes(&question)))
            status_poll_fail(p->poll, nodes[i],
                             bytes_of_str(CODED(word_no_connection, "no connection")), 0);
    }
    buf_free(&question);
    bool is_done = status_poll_is_done(p->poll, s->turn->now);
    tasks_wake_at(s->tasks, t, is_done ? s->turn->now : status_poll_wake_ms(p->poll));
}

static void go_on_upgrading(struct status_polls *s, struct task *t)
{
    struct polling *p = t->state;
    struct request upgrade = {.type = REQUEST_UPGRADE, .rules = p->rules};
    struct response heard = {0};
    struct error err;
    status_poll_answer(p->poll, &heard);
    switch (upgrade_next(heard.nodes, heard.n_nodes, p->rules, p->is_recording, &err)) {
    case UPGRADE_REFUSE:
        tasks_fail(s->tasks, t, err.code, err.msg);
        break;
    case UPGRADE_RECORD:
        p->is_recording = true;
        ask_nodes(s, t);
        break;
    case UPGRADE_SWITCH:
        tasks_hand_over(t, &GATHERS_KIND, s->gathers, &upgrade);
        break;
    }
}

static void on_tick(void *owner, struct task *t)
{
    struct status_polls *s = owner;
    const struct polling *p = t->state;
    if (!status_poll_is_done(p->poll, s->turn->now))
        tasks_wake_at(s->tasks, t, status_poll_wake_ms(p->poll));
    else if (p->rules)
        go_on_upgrading(s, t);
    else
        finish(s, t);
}

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct status_polls *s = owner;
    struct polling *p = calloc(1, sizeof *p);
    t->state = p;
    if (!p) {
        tasks_fail(s->tasks, t, ERR_NOMEM, NULL);
        return;
    }
    p->rules = q->type == REQUEST_UPGRADE ? q->rules : 0;
    ask_nodes(s, t);
}

void status_polls_on_answer(struct status_polls *s, node_id node, const struct envelope *e)
{
    struct task *t = task_of(s, e->request_id);
    struct error err;
    if (!t)
        return; /* it was not waited for */
    const struct polling *p = t->state;
    if (map_cache_is_foreign(s->map_cache, e->epoch)) { /* its replicas are another cluster's */
        status_poll_fail(p->poll, node, bytes_of_str("a restore lies between it and the router"),
                         s->turn->wall_ms);
    } else if (e->type == MESSAGE_STATUS_REPLY) {
        status_poll_take(p->poll, node, e->body, s->turn->wall_ms);
    } else {
        (void)wire_error_decode(e->body, &err);
        status_poll_fail(p->poll, node, bytes_of_str(err.msg), s->turn->wall_ms);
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
    struct polling *p = state;
    if (p)
        status_poll_free(p->poll);
    free(p);
}

const struct task_kind STATUS_POLLS_KIND = {
    .start = on_start, .tick = on_tick, .cancel = on_cancel, .free = on_free};
