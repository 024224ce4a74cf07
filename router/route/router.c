#include <route/router.h>

#include "errands.h"
#include "follows.h"
#include "gate.h"
#include "intake.h"
#include "surveys.h"
#include "sweeps.h"

#include <assert.h>
#include <stdlib.h>

enum {
    ARENA_MAX = 256 << 20,
    PATIENCE_MS = 1000, /* for the cluster's time and schema, after the first map */
    QUIET_SHARDS = 16,  /* in a round of sweeps, at least */
    QUIET_ROUNDS = 32   /* between two sweeps of a shard, at most */
};

/* Each module uses only those above it. */
struct router {
    struct turn turn;
    struct nodes nodes;
    struct shards *shards;
    struct atlas atlas;
    struct schemas schemas;
    struct gate gate;
    struct ignored ignored;
    struct answers answers;
    struct tasks tasks;
    struct gathers gathers;
    struct follows follows;
    struct errands errands;
    struct surveys surveys;
    struct carrier carrier;
    struct sagas sagas;
    struct sweeps sweeps;
    struct intake intake;
    struct arena arena;      /* of one message */
    uint64_t refused_logged; /* the count in the last log line */
};

/* --- messages of clients --- */

static struct task *take_task(struct router *r, const struct request *q, msec_t time_ms)
{
    if (q->type == REQUEST_INGEST || q->type == REQUEST_RESOLVE || q->type == REQUEST_PROFILE ||
        request_changes_person(q->type))
        return tasks_take(&r->tasks, &SAGAS_KIND, &r->sagas, time_ms);
    if (q->type == REQUEST_WATCH || q->type == REQUEST_UNWATCH)
        return tasks_take(&r->tasks, &FOLLOWS_KIND, &r->follows, time_ms);
    if (q->type == REQUEST_STATUS)
        return tasks_take(&r->tasks, &SURVEYS_KIND, &r->surveys, time_ms);
    if (q->type == REQUEST_NODES || q->type == REQUEST_NODE_TASK)
        return tasks_take(&r->tasks, &ERRANDS_KIND, &r->errands, time_ms);
    return tasks_take(&r->tasks, &GATHERS_KIND, &r->gathers, time_ms);
}

static struct task *admit(void *ctx, struct client_message *c, struct request *q, msec_t time_ms,
                          struct error *err)
{
    struct router *r = ctx;
    char *subject = NULL;
    if (request_check(q, err) != ERR_OK ||
        gate_check(&r->gate, &c->from, q, &subject, err) != ERR_OK)
        return NULL;
    struct task *t = take_task(r, q, time_ms);
    assert(t); /* the intake has seen a free place */
    t->subject = subject;
    return t;
}

void router_on_client(struct router *r, const struct router_client *from, struct bytes message)
{
    assert(r->atlas.has_map);
    intake_take(&r->intake, from, message);
}

void router_on_gone(struct router *r, const struct router_client *gone)
{
    intake_forget(&r->intake, gone);
}

void router_on_dropped(struct router *r, uint64_t n)
{
    metric_bump(&r->turn.figures.refused, n);
}

/* The first sweep brings the cluster's time and schema, a moment after the map. */
static msec_t ready_ms(const struct router *r)
{
    if (!r->atlas.has_map)
        return AGENDA_NEVER;
    return r->turn.has_time && schemas_number(&r->schemas) ? 0 : r->atlas.since_ms + PATIENCE_MS;
}

bool router_is_listening(const struct router *r)
{
    return ready_ms(r) <= r->turn.now;
}

/* --- messages of nodes --- */

static void on_replies(void *ctx, shard_id shard, const struct ref *refs,
                       const struct reply *replies, size_t n)
{
    struct router *r = ctx;
    for (size_t i = 0; i < n; i++) {
        sagas_prefetch(&r->sagas, refs, n, i);
        struct task *t = tasks_find(&r->tasks, refs[i]);
        if (t)
            t->kind->reply(t->owner, t, shard, refs[i].call, &replies[i]);
    }
}

static void on_old_map(void *ctx)
{
    struct router *r = ctx;
    atlas_refresh(&r->atlas);
}

void router_on_node(struct router *r, node_id from, struct bytes message)
{
    struct linked_node *node = nodes_find(&r->nodes, from);
    struct envelope e;
    if (!node || envelope_decode(message, &e, NULL) != ERR_OK) {
        metric_bump(&r->turn.figures.refused, 1);
        return;
    }
    node->silent_ms = 0;
    if (e.type == MESSAGE_MAP_REPLY)
        atlas_take(&r->atlas, from, e.body);
    else if (surveys_is_answer(&e))
        surveys_on_answer(&r->surveys, from, &e);
    else
        shards_on_answer(r->shards, from, &e, &r->arena);
    if (e.epoch > r->atlas.map.epoch)
        atlas_refresh(&r->atlas);
    arena_reset(&r->arena);
}

void router_on_link_up(struct router *r, node_id node)
{
    struct linked_node *n = nodes_find(&r->nodes, node);
    if (n)
        n->is_up = true;
    atlas_subscribe(&r->atlas, node);
}

void router_on_link_ended(struct router *r, node_id node)
{
    struct linked_node *n = nodes_find(&r->nodes, node);
    if (n)
        n->is_up = false;
    shards_on_link_ended(r->shards, node);
}

/* --- turns --- */

void router_begin_turn(struct router *r, struct router_time now)
{
    turn_begin(&r->turn, now);
}

static void publish_figures(struct router *r)
{
    struct router_figures *f = &r->turn.figures;
    uint64_t refused = metric_read(&f->refused);
    metric_set(&f->is_serving, r->atlas.has_map);
    metric_set(&f->in_flight, r->tasks.n_used);
    metric_set(&f->waiting, r->intake.n_waiting);
    metric_set(&f->map_epoch, r->atlas.map.epoch);
    metric_set(&f->turned_ms, (uint64_t)r->turn.now);
    if (refused <= 2 * r->refused_logged)
        return;
    log_event(r->turn.o.log, LOG_LEVEL_WARN, "refused_messages", "total=%llu",
              (unsigned long long)refused);
    r->refused_logged = refused;
}

static msec_t wake_ms(const struct router *r)
{
    msec_t at = agenda_earlier(tasks_wake_ms(&r->tasks), shards_wake_ms(r->shards));
    at = agenda_earlier(at, agenda_earlier(atlas_wake_ms(&r->atlas), sweeps_wake_ms(&r->sweeps)));
    at = agenda_earlier(at, callers_wake_ms(&r->gate.callers));
    if (ready_ms(r) > r->turn.now)
        at = agenda_earlier(at, ready_ms(r));
    return agenda_earlier(at > r->turn.now ? at : r->turn.now + 1, r->intake.wake_ms);
}

msec_t router_end_turn(struct router *r)
{
    callers_tick(&r->gate.callers);
    atlas_tick(&r->atlas);
    tasks_tick(&r->tasks);
    sweeps_tick(&r->sweeps);
    intake_serve(&r->intake);
    uint32_t n_used = r->tasks.n_used;
    sagas_start_prepared(&r->sagas);
    shards_flush(r->shards);
    answers_flush(&r->answers);
    publish_figures(r);
    return r->intake.n_waiting > 0 && r->tasks.n_used < n_used ? r->turn.now : wake_ms(r);
}

const struct router_figures *router_figures(const struct router *r)
{
    return &r->turn.figures;
}

/* --- life --- */

struct router_limits router_limits_of(const struct cluster_config *config)
{
    uint32_t share = (config->n_shards + QUIET_ROUNDS - 1) / QUIET_ROUNDS;
    return (struct router_limits){.tasks = 8192,
                                  .queue_ms = 1500, /* clients resend after 2 s */
                                  .batches = 16384,
                                  .first_sets = 4096,
                                  .cache_bytes = (size_t)config->router_cache_mb << 20,
                                  .sweep_ms = 1000,
                                  .sweep_quiet = share > QUIET_SHARDS ? share : QUIET_SHARDS,
                                  .sweep_rows = 64,
                                  .sweep_age_ms = 1000};
}

static void wire_kinds(struct router *r)
{
    r->gathers = (struct gathers){.turn = &r->turn,
                                  .tasks = &r->tasks,
                                  .shards = r->shards,
                                  .atlas = &r->atlas,
                                  .schemas = &r->schemas};
    r->follows = (struct follows){
        .turn = &r->turn, .tasks = &r->tasks, .shards = r->shards, .atlas = &r->atlas};
    r->errands = (struct errands){
        .turn = &r->turn, .tasks = &r->tasks, .shards = r->shards, .atlas = &r->atlas};
    r->surveys = (struct surveys){.turn = &r->turn,
                                  .tasks = &r->tasks,
                                  .nodes = &r->nodes,
                                  .atlas = &r->atlas,
                                  .schemas = &r->schemas,
                                  .ignored = &r->ignored,
                                  .opened_ms = r->turn.now};
    r->sagas = (struct sagas){.turn = &r->turn,
                              .tasks = &r->tasks,
                              .shards = r->shards,
                              .atlas = &r->atlas,
                              .schemas = &r->schemas,
                              .carrier = &r->carrier,
                              .ignored = &r->ignored};
}

static bool init_modules(struct router *r)
{
    arena_init(&r->arena, ARENA_MAX);
    r->shards = shards_open(&r->turn, &r->nodes, (struct shards_hooks){on_replies, on_old_map, r});
    r->atlas.turn = &r->turn;
    r->atlas.nodes = &r->nodes;
    r->atlas.shards = r->shards;
    r->schemas.turn = &r->turn;
    r->answers = (struct answers){.turn = &r->turn, .map_epoch = &r->atlas.map.epoch};
    gate_start(&r->gate, &r->turn, &r->schemas);
    wire_kinds(r);
    if (!r->shards || !tasks_init(&r->tasks, &r->turn, &r->gate, &r->answers))
        return false;
    intake_init(&r->intake, &r->tasks, (struct intake_hooks){admit, r});
    return carrier_init(&r->carrier, &r->gathers) && sagas_init(&r->sagas) &&
           sweeps_init(&r->sweeps, &r->sagas);
}

enum error_code router_open(const struct router_options *o, struct router_time now,
                            struct router **out, struct error *err)
{
    struct router *r = calloc(1, sizeof *r);
    if (!r)
        return error_set(err, ERR_NOMEM, "router");
    r->turn.o = *o;
    turn_begin(&r->turn, now);
    enum error_code rc = init_modules(r) ? nodes_init(&r->nodes, &r->turn, err)
                                         : error_set(err, ERR_NOMEM, "router");
    if (rc != ERR_OK) {
        router_close(r);
        return rc;
    }
    *out = r;
    return ERR_OK;
}

void router_close(struct router *r)
{
    if (!r)
        return;
    tasks_close(&r->tasks);
    intake_close(&r->intake);
    answers_flush(&r->answers);
    sweeps_close(&r->sweeps);
    sagas_close(&r->sagas);
    carrier_close(&r->carrier);
    follows_close(&r->follows);
    gathers_close(&r->gathers);
    gate_stop(&r->gate);
    schemas_close(&r->schemas);
    atlas_close(&r->atlas);
    shards_close(r->shards);
    nodes_close(&r->nodes);
    arena_close(&r->arena);
    free(r);
}
