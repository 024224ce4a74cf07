#include <core/router.h>

#include "audit_lines.h"
#include "day_count.h"
#include "cross_checks.h"
#include "map_requests.h"
#include "watch_batches.h"
#include "disks.h"
#include "gate.h"
#include "imports.h"
#include "intake.h"
#include "kind_requests.h"
#include "table_requests.h"
#include "moves.h"
#include "row_holds.h"
#include "rejudge_job.h"
#include "sent_rows.h"
#include "status_polls.h"
#include "sweeps.h"

#include <proto/patience.h>

#include <assert.h>
#include <stdlib.h>

enum {
    ARENA_MAX = 256 << 20,
    PATIENCE_MS = 1000, /* for the cluster's time and schema, after the first map */
};

/* Each module uses only those above it. */
struct router {
    struct turn turn;
    struct nodes nodes;
    struct shards *shards;
    struct map_cache map_cache;
    struct schemas schemas;
    struct gate gate;
    struct gateways gateways;
    struct hints hints;
    struct answers answers;
    struct tasks tasks;
    struct gathers gathers;
    struct day_count day_count;
    struct listing listing;
    struct cross_checks cross_checks;
    struct watch_batches watch_batches;
    struct map_requests map_requests;
    struct status_polls status_polls;
    struct catalogue_sync catalogue_sync;
    struct kind_sync kind_sync;
    struct table_sync table_sync;
    struct rejudge_job rejudge_job;
    struct sagas sagas;
    struct moves moves;
    struct undo_job undo_job;
    struct sweeps sweeps;
    struct intake intake;
    struct arena arena;      /* of one message */
    uint64_t refused_logged; /* the count in the last log line */
    msec_t mapless_ms;       /* since when it lacks a map; 0: it has one */
    bool is_stranded;        /* it has lacked a map for PATIENCE_MS, and is not ready again yet */
};

/* --- messages of clients --- */

/* The task kinds of request_list.h, each with the state of its module. */
#define TASK_SAGAS &SAGAS_KIND, &r->sagas
#define TASK_GATHERS &GATHERS_KIND, &r->gathers
#define TASK_IMPORTS &IMPORTS_KIND, &r->gathers
#define TASK_ROW_HOLDS &ROW_HOLDS_KIND, &r->gathers
#define TASK_SENT_ROWS &SENT_ROWS_KIND, &r->gathers
#define TASK_KIND_REQUESTS &KIND_REQUESTS_KIND, &r->kind_sync
#define TASK_TABLE_REQUESTS &TABLE_REQUESTS_KIND, &r->gathers
#define TASK_MOVES &MOVES_KIND, &r->moves
#define TASK_LISTING &LISTING_KIND, &r->listing
#define TASK_CROSS_CHECKS &CROSS_CHECKS_KIND, &r->cross_checks
#define TASK_WATCH_BATCHES &WATCH_BATCHES_KIND, &r->watch_batches
#define TASK_STATUS_POLLS &STATUS_POLLS_KIND, &r->status_polls
#define TASK_AUDIT_LINES &AUDIT_LINES_KIND, &r->tasks
#define TASK_MAP_REQUESTS &MAP_REQUESTS_KIND, &r->map_requests

static struct task *take_task(struct router *r, const struct request *q, msec_t time_ms)
{
    switch (q->type) {
#define X(name, wire, text, role, kind, ...)                                                       \
    case REQUEST_##name:                                                                           \
        return tasks_take(&r->tasks, TASK_##kind, time_ms);
        REQUEST_TYPE_LIST(X) /* NOLINT(bugprone-branch-clone) */
#undef X
    case REQUEST_TYPE_END:
        break;
    }
    return NULL; /* request_check has refused it */
}

/* A key that may not write must not fill the list with sources. */
static void list_refused(struct router *r, const struct router_client *from,
                         const struct request *q, const struct error *err)
{
    bool is_named = from->roles & ROLE_WRITER && bytes_is_utf8(listing_source(q));
    listing_note_refusal(&r->listing, is_named ? listing_source(q) : bytes_of_str(""), err->code,
                         bytes_of_str(err->msg));
}

static struct task *admit(void *ctx, struct client_message *c, struct request *q, msec_t time_ms,
                          struct error *err)
{
    struct router *r = ctx;
    struct caller *caller = NULL;
    struct audit_job *job = NULL;
    char *subject = NULL;
    if (r->is_stranded && !request_is(q->type, REQUEST_IS_WITHOUT_MAP)) {
        /* Clients of all releases take this code to the next router, and stay there. */
        (void)error_set(err, ERR_SHUTDOWN,
                        "the router has no cluster map; oneidctl check says why");
        return NULL;
    }
    if (request_check(q, err) != ERR_OK || gate_check_rules(&r->gate, q, err) != ERR_OK ||
        audit_job_open(q, &job, err) != ERR_OK ||
        gate_check(&r->gate, &c->from, q, &caller, &subject, err) != ERR_OK) {
        if (request_has_event(q->type))
            list_refused(r, &c->from, q, err);
        audit_job_close(job);
        return NULL;
    }
    if (job)
        q->change = bytes_of(NULL, 0); /* not for the shards */
    if (q->gateway)
        gateways_note(&r->gateways, q, r->turn.now);
    struct task *t = take_task(r, q, time_ms);
    assert(t); /* the intake has seen a free place */
    t->caller = caller;
    t->subject = subject;
    t->job = job;
    return t;
}

void router_on_client(struct router *r, const struct router_client *from, struct bytes message)
{
    assert(r->map_cache.has_map || r->is_stranded);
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
    if (!r->map_cache.has_map)
        return TIMERS_NEVER;
    return r->turn.has_time && schemas_number(&r->schemas) ? 0
                                                           : r->map_cache.since_ms + PATIENCE_MS;
}

bool router_is_listening(const struct router *r)
{
    return ready_ms(r) <= r->turn.now;
}

bool router_takes_messages(const struct router *r)
{
    return router_is_listening(r) || (r->is_stranded && !r->map_cache.has_map);
}

static void watch_map(struct router *r)
{
    if (r->map_cache.has_map)
        r->mapless_ms = 0;
    else if (!r->mapless_ms)
        r->mapless_ms = r->turn.now;
    if (router_is_listening(r))
        r->is_stranded = false;
    else if (r->mapless_ms && r->turn.now - r->mapless_ms >= PATIENCE_MS)
        r->is_stranded = true;
}

/* --- messages of nodes --- */

static void on_replies(void *ctx, shard_id shard, const struct ref *refs,
                       const struct reply *replies, size_t n)
{
    struct router *r = ctx;
    for (size_t i = 0; i < n; i++) {
        sagas_prefetch(&r->sagas, refs, n, i);
        struct task *t = tasks_find(&r->tasks, refs[i]);
        if (t && t->client)
            t->client->shard = shard;
        if (t)
            t->kind->reply(t->owner, t, shard, refs[i].call, &replies[i]);
    }
}

static void on_old_map(void *ctx, uint64_t forked)
{
    struct router *r = ctx;
    map_cache_doubt(&r->map_cache, forked);
}

static void on_layout(void *ctx)
{
    struct router *r = ctx;
    tasks_follow_layout(&r->tasks);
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
    disks_hear(node, &e, &r->turn);
    if (e.type == MESSAGE_MAP_REPLY)
        map_cache_take(&r->map_cache, from, e.body);
    else if (status_polls_is_answer(&e))
        status_polls_on_answer(&r->status_polls, from, &e);
    else if (e.type == MESSAGE_SHARD_REPLY && map_cache_is_foreign(&r->map_cache, e.epoch))
        metric_bump(&r->turn.figures.refused, 1); /* a node of an earlier release has no fence */
    else
        shards_on_answer(r->shards, from, &e, &r->arena);
    map_cache_hear(&r->map_cache, node, e.epoch);
    arena_reset(&r->arena);
}

void router_on_link_up(struct router *r, node_id node)
{
    struct linked_node *n = nodes_find(&r->nodes, node);
    if (n)
        n->is_up = true;
    map_cache_on_link_up(&r->map_cache, node);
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
    metric_set(&f->is_serving, r->map_cache.has_map);
    metric_set(&f->in_flight, r->tasks.n_used);
    metric_set(&f->waiting, r->intake.n_waiting);
    metric_set(&f->map_epoch, r->map_cache.map.epoch);
    metric_set(&f->shards, r->map_cache.map.n_shards);
    metric_set(&f->turned_ms, (uint64_t)r->turn.now);
    if (refused <= 2 * r->refused_logged)
        return;
    log_event(r->turn.o.log, LOG_LEVEL_WARN, "refused_messages", "total=%llu",
              (unsigned long long)refused);
    r->refused_logged = refused;
}

static msec_t wake_ms(const struct router *r)
{
    msec_t at = min_i64(tasks_wake_ms(&r->tasks), shards_wake_ms(r->shards));
    at = min_i64(at, min_i64(map_cache_wake_ms(&r->map_cache), sweeps_wake_ms(&r->sweeps)));
    at = min_i64(at, callers_wake_ms(&r->gate.callers));
    at = min_i64(at, listing_wake_ms(&r->listing));
    at = min_i64(at, min_i64(kind_sync_wake_ms(&r->kind_sync), table_sync_wake_ms(&r->table_sync)));
    at = min_i64(at, min_i64(rejudge_job_wake_ms(&r->rejudge_job), moves_wake_ms(&r->moves)));
    if (ready_ms(r) > r->turn.now)
        at = min_i64(at, ready_ms(r));
    return min_i64(at > r->turn.now ? at : r->turn.now + 1, r->intake.wake_ms);
}

msec_t router_end_turn(struct router *r)
{
    callers_tick(&r->gate.callers);
    map_cache_tick(&r->map_cache);
    watch_map(r);
    tasks_tick(&r->tasks);
    sweeps_tick(&r->sweeps);
    undo_job_tick(&r->undo_job);
    day_count_tick(&r->day_count);
    listing_tick(&r->listing);
    intake_serve(&r->intake);
    kind_sync_tick(&r->kind_sync);
    table_sync_tick(&r->table_sync);
    rejudge_job_tick(&r->rejudge_job);
    moves_tick(&r->moves);
    uint32_t n_used = r->tasks.n_used;
    sagas_start_prepared(&r->sagas);
    shards_flush(r->shards);
    answers_flush(&r->answers);
    publish_figures(r);
    return r->intake.n_waiting > 0 && r->tasks.n_used < n_used ? r->turn.now : wake_ms(r);
}

bool router_hasten_report(struct router *r)
{
    return listing_hasten(&r->listing);
}

uint32_t router_later_generation(const struct router *r)
{
    return r->map_cache.later_generation;
}

const struct router_figures *router_figures(const struct router *r)
{
    return &r->turn.figures;
}

/* --- life --- */

struct router_limits router_limits_of(const struct cluster_config *config)
{
    return (struct router_limits){.tasks = 8192,
                                  .queue_ms = 1500, /* clients resend after 2 s */
                                  .batches = 16384,
                                  .first_sets = 4096,
                                  .cache_bytes = (size_t)config->router_cache_mb << 20,
                                  .sweep_ms = 1000,
                                  .sweep_quiet = 16,
                                  .sweep_rows = 64,
                                  .sweep_age_ms = 1000,
                                  .report_ms = IGNORED_REPORT_MS,
                                  .late_ms = PATIENCE_LATE_MS,
                                  .least_window = 32,
                                  .stall_ms = 60000,
                                  .doublings = 3};
}

static void on_checked(void *ctx, struct task *t, const struct response *gathered)
{
    struct router *r = ctx;
    moves_check(&r->moves);
    cross_checks_follow(&r->cross_checks, t, gathered);
}

static void wire_kinds(struct router *r)
{
    r->gathers = (struct gathers){.turn = &r->turn,
                                  .tasks = &r->tasks,
                                  .shards = r->shards,
                                  .map_cache = &r->map_cache,
                                  .schemas = &r->schemas,
                                  .kind_sync = &r->kind_sync,
                                  .kinds = &r->kind_sync.kinds,
                                  .on_checked = on_checked,
                                  .checked_ctx = r};
    r->day_count.gathers = r->listing.gathers = r->cross_checks.gathers = &r->gathers;
    r->watch_batches = (struct watch_batches){.turn = &r->turn,
                                              .tasks = &r->tasks,
                                              .shards = r->shards,
                                              .map_cache = &r->map_cache,
                                              .schemas = &r->schemas,
                                              .catalogue_sync = &r->catalogue_sync};
    r->map_requests = (struct map_requests){
        .turn = &r->turn, .tasks = &r->tasks, .shards = r->shards, .map_cache = &r->map_cache};
    r->status_polls = (struct status_polls){.turn = &r->turn,
                                            .tasks = &r->tasks,
                                            .nodes = &r->nodes,
                                            .map_cache = &r->map_cache,
                                            .gathers = &r->gathers,
                                            .schemas = &r->schemas,
                                            .listing = &r->listing,
                                            .gateways = &r->gateways,
                                            .opened_ms = r->turn.now};
    r->sagas = (struct sagas){.turn = &r->turn,
                              .tasks = &r->tasks,
                              .shards = r->shards,
                              .map_cache = &r->map_cache,
                              .schemas = &r->schemas,
                              .catalogue_sync = &r->catalogue_sync,
                              .kind_sync = &r->kind_sync,
                              .table_sync = &r->table_sync,
                              .listing = &r->listing,
                              .moves = &r->moves};
    r->moves.sagas = r->moves.receipts.sagas = &r->sagas;
}

static bool init_modules(struct router *r)
{
    arena_init(&r->arena, ARENA_MAX);
    r->shards = shards_open(&r->turn, &r->nodes, (struct shards_hooks){on_replies, on_old_map, r});
    r->map_cache.turn = &r->turn;
    r->map_cache.nodes = &r->nodes;
    r->map_cache.shards = r->shards;
    r->map_cache.on_layout = on_layout;
    r->map_cache.layout_ctx = r;
    r->schemas.turn = &r->turn;
    hints_init(&r->hints, &r->turn.o, r->shards, &r->map_cache.map);
    r->answers = (struct answers){
        .turn = &r->turn, .hints = &r->hints, .map_epoch = &r->map_cache.map.epoch};
    gate_start(&r->gate, &r->turn, &r->schemas);
    wire_kinds(r);
    if (!r->shards || !tasks_init(&r->tasks, &r->turn, &r->gate, &r->answers))
        return false;
    intake_init(&r->intake, &r->tasks, &r->map_cache.map, (struct intake_hooks){admit, r});
    r->tasks.nodes = &r->nodes;
    r->catalogue_sync.gathers = &r->gathers;
    kind_sync_init(&r->kind_sync, &r->catalogue_sync);
    table_sync_init(&r->table_sync, &r->kind_sync);
    rejudge_job_init(&r->rejudge_job, &r->table_sync);
    r->sweeps.sagas = r->undo_job.relinks.sagas = &r->sagas;
    r->sweeps.undo_job = &r->undo_job;
    return sagas_init(&r->sagas);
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
    undo_job_close(&r->undo_job);
    moves_close(&r->moves);
    sagas_close(&r->sagas);
    kind_sync_close(&r->kind_sync);
    rejudge_job_close(&r->rejudge_job);
    table_sync_close(&r->table_sync);
    watch_batches_close(&r->watch_batches);
    cross_checks_close(&r->cross_checks);
    listing_close(&r->listing);
    day_count_close(&r->day_count);
    gathers_close(&r->gathers);
    gate_stop(&r->gate);
    schemas_close(&r->schemas);
    map_cache_close(&r->map_cache);
    shards_close(r->shards);
    nodes_close(&r->nodes);
    arena_close(&r->arena);
    free(r);
}
