#include "duties.h"

#include <cluster/placement.h>
#include <cluster/rules.h>
#include <cluster/schema_defaults.h>
#include <profiles/tables.h>

enum { AGAIN_MS = 200, SPLIT_AGAIN_MS = 1000, PROPOSALS_MAX = 32 };
enum { IMPORT_STEP_PEOPLE = 128, IMPORT_SLOW_MS = 20 };
/* A step of an undo leaves an ERASING record. Sweeps finish 64 a second, and an abandoned merge
 * waits behind them. */
enum { IMPORT_FLIGHT_MAX = 256 };
/* Of one EXPIRE. The shard waits while they are read, perhaps from the disk. */
enum { EXPIRY_HANDLES = 128 };

struct proposals {
    struct turn *turn;
    size_t n;
    struct command list[PROPOSALS_MAX];
};

static void add_change(struct proposals *p, const struct map_change *change)
{
    struct buf content = {0};
    map_change_encode(change, &content);
    p->list[p->n++] = (struct command){
        .type = COMMAND_MAP, .content = arena_copy(&p->turn->scratch, buf_bytes(&content))};
    buf_free(&content);
}

static void add_first_map(struct proposals *p)
{
    struct buf map = {0};
    cluster_map_encode(p->turn->map, &map);
    add_change(p, &(struct map_change){.op = MAP_CHANGE_SEED, .map = buf_bytes(&map)});
    buf_free(&map);
}

static void add_settled(struct proposals *p, const struct cluster_map *map)
{
    for (shard_id i = 0; i < cluster_map_groups(map) && p->n < PROPOSALS_MAX; i++) {
        uint64_t changed = map->shards[i].changed;
        if (map->shards[i].is_moving && p->turn->board->shards[i].settled == changed)
            add_change(
                p, &(struct map_change){.op = MAP_CHANGE_SETTLE, .shard = i, .changed = changed});
    }
}

/* Each void attempt delays the next one more. */
static void add_split(struct duties *d, struct proposals *p, const struct cluster_map *map)
{
    struct turn *t = p->turn;
    if (map->splits.id && map->splits.id == t->board->ended_split)
        add_change(
            p, &(struct map_change){.op = MAP_CHANGE_SPLIT_END, .end = board_split_end(t->board)});
    if (!split_is_due(map)) {
        d->split_ms = t->now;
        return;
    }
    folder_id founder = board_folder_of(t->board, map->splits.list[0].nodes[0]);
    if (founder && t->now >= d->split_ms + map->splits.n_failed * (msec_t)SPLIT_AGAIN_MS)
        add_change(p, &(struct map_change){
                          .op = MAP_CHANGE_SPLIT, .changed = map->epoch, .founder = founder});
}

static void propose_for_cluster(struct duties *d, const struct cluster_map *map)
{
    struct writes *w = d->writes;
    struct proposals p;
    p.turn = w->group->turn;
    p.n = 0;
    struct buf schema = {0};
    if (!w->applier->has_schema) {
        const uint32_t rules = p.turn->board->rules; /* of the founders */
        struct bytes text = p.turn->board->config->schema_text;
        if (rules >= RULES_ONE_MODEL) {
            schema_defaults_put(text, bytes_of(NULL, 0), &schema);
            text = buf_bytes(&schema);
        }
        p.list[p.n++] = (struct command){.type = COMMAND_SCHEMA, .content = text, .rules = rules};
    }
    if (map) {
        add_split(d, &p, map);
        add_settled(&p, map);
    } else {
        add_first_map(&p);
    }
    if (p.n > 0)
        (void)writes_propose(w, p.list, p.n);
    buf_free(&schema);
}

/* A copy of a step that is still in flight changes nothing. */
static void propose_expiry(struct duties *d, const struct machine *m)
{
    struct turn *t = d->writes->group->turn;
    msec_t due = machine_expiry_due(m);
    if (due == INT64_MAX)
        return;
    msec_t wait = due - writes_time_ms(d->writes);
    if (wait <= 0 && t->now >= d->expiry_ms) {
        d->expiry_ms = t->now + AGAIN_MS;
        (void)writes_propose(d->writes,
                             &(struct command){.type = COMMAND_EXPIRE, .limit = EXPIRY_HANDLES}, 1);
    }
    turn_due_at_tick(t, wait > 0 ? t->now + wait : d->expiry_ms);
}

/* The machine's pause, even if the log's clock is ahead. A slow step has read from the disk, and
 * requests get as much time again. */
static msec_t import_pause_ms(const struct duties *d, msec_t due)
{
    msec_t pause = due - writes_time_ms(d->writes);
    msec_t took = d->import_asked_ms ? d->writes->group->turn->now - d->import_asked_ms : 0;
    pause = took > IMPORT_SLOW_MS && took > pause ? took : pause;
    return pause < 0 ? 0 : pause < AGAIN_MS ? pause : AGAIN_MS;
}

/* One step at a time: the next follows once the last has changed the time that is due. Steps write
 * much, so they wait whenever requests would be refused. They also wait for the routers. */
static void propose_import_step(struct duties *d, const struct machine *m)
{
    struct turn *t = d->writes->group->turn;
    struct command step = {.type = COMMAND_IMPORT_STEP, .limit = IMPORT_STEP_PEOPLE};
    msec_t due = machine_imports_due(m);
    if (due != d->import_due_ms) {
        d->import_ms = t->now + import_pause_ms(d, due);
        d->import_due_ms = due;
        d->import_asked_ms = 0;
    }
    if (due == INT64_MAX)
        return;
    if (t->now >= d->import_ms) {
        d->import_ms = t->now + AGAIN_MS;
        if (!t->board->disk_full && !t->board->disk_hang_ms &&
            machine_in_flight(m) < IMPORT_FLIGHT_MAX && !writes_await_checkpoint(d->writes) &&
            writes_propose(d->writes, &step, 1))
            d->import_asked_ms = t->now;
    }
    turn_due_at_tick(t, d->import_ms);
}

/* A copy of a step that is still in flight does the next step, or nothing. */
static void propose_table_upkeep(struct writes *w, const struct machine *m)
{
    const struct board *b = w->group->turn->board;
    if (machine_tables_due(m) <= writes_time_ms(w) && !b->disk_full && !b->disk_hang_ms &&
        !writes_await_checkpoint(w))
        (void)writes_propose(w, &(struct command){.type = COMMAND_TABLE_UPKEEP}, 1);
}

static void propose_time(struct writes *w)
{
    struct turn *t = w->group->turn;
    if (!w->flying && !w->applier->backlog && writes_need_day(w))
        (void)writes_propose(w, NULL, 0);
    msec_t due = writes_next_minute_ms(w);
    if (due == INT64_MAX)
        return;
    msec_t wait = due - writes_time_ms(w);
    turn_due_at_tick(t, t->now + (wait > 0 ? wait : AGAIN_MS));
}

void duties_step(struct duties *d, const struct state *s)
{
    struct writes *w = d->writes;
    struct group *g = w->group;
    struct turn *t = g->turn;
    const struct cluster_map *map = g->shard == 0 ? machine_map(s->machine) : NULL;
    if (map && map->epoch > t->epoch)
        cluster_map_encode(map, &turn_emit(t, MAIL_MAP, 0)->bytes);
    if (!g->role.leader || t->stopping_ms)
        return;
    propose_time(w);
    propose_expiry(d, s->machine);
    propose_import_step(d, s->machine);
    if (g->shard != 0)
        return;
    if (t->now >= d->again_ms) {
        d->again_ms = t->now + AGAIN_MS;
        propose_for_cluster(d, map);
        propose_table_upkeep(w, s->machine);
    }
    turn_due_at_tick(t, d->again_ms);
}
