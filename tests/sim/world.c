#include "sim.h"

#include "archivers.h"
#include "causes.h"
#include "drill.h"
#include "forks.h"
#include "generation.h"
#include "groups.h"
#include "guides.h"
#include "hosts.h"
#include "imports.h"
#include "reshape.h"
#include "restore.h"
#include "tables.h"
#include "undos.h"
#include "upkeep.h"
#include "watcher.h"
#include "wishes.h"

#include <base/hash.h>

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

struct world the_world;

/* --- small things --- */

void *world_alloc(struct world *w, size_t size)
{
    void *p = arena_zalloc(&w->arena, size ? size : 1);
    assert(p);
    return p;
}

bool world_lacks(const struct world *w, enum mutation m)
{
    return w->mutation == m && !w->healed;
}

bool world_chance(struct world *w, uint32_t of_1000)
{
    return rng_below(&w->rng, 1000) < of_1000;
}

uint32_t world_between(struct world *w, uint32_t least, uint32_t most)
{
    return least + (uint32_t)rng_below(&w->rng, most - least + 1);
}

msec_t world_wall(const struct world *w)
{
    return (msec_t)FIRST_DAY * MSEC_PER_DAY + w->days_ms + w->now;
}

void world_fail(struct world *w, const char *fmt, ...)
{
    va_list ap;

    if (w->failed)
        return;
    w->failed = true;
    va_start(ap, fmt);
    vsnprintf(w->failure, sizeof w->failure, fmt, ap);
    va_end(ap);
}

void world_trace(struct world *w, const char *fmt, ...)
{
    char line[400];
    va_list ap;
    int n;

    if (!w->trace && w->seed % RUNS_TWICE_EVERY != 0)
        return;
    va_start(ap, fmt);
    n = vsnprintf(line, sizeof line, fmt, ap);
    va_end(ap);
    if (n > 0)
        w->hash = hash64_seed(bytes_of(line, (size_t)n < sizeof line ? (size_t)n : sizeof line - 1),
                              w->hash + (uint64_t)w->now);
    if (w->trace)
        printf("%6" PRId64 " %s\n", w->now, line);
}

uint32_t world_id_of(const struct world *w, struct identity id)
{
    for (uint32_t i = 0; i < w->plan.n_ids; i++) {
        if (id.ns == NAMESPACE_DIGEST ? w->ids[i].digest == identity_digest(id)
                                      : identity_equal(w->ids[i].id, id))
            return i;
    }
    return IDS_MAX;
}

struct named_identity world_name_of(const struct world *w, struct identity id)
{
    const struct schema_namespace *ns = schema_namespace_by_id(&w->config->schema, id.ns);

    assert(ns);
    return (struct named_identity){bytes_of_str(ns->name), id.value};
}

/* --- events: a binary heap by (time, number) --- */

static bool is_before(const struct event *a, const struct event *b)
{
    return a->at != b->at ? a->at < b->at : a->number < b->number;
}

static void swap(struct event *a, struct event *b)
{
    struct event t = *a;
    *a = *b;
    *b = t;
}

struct event *world_schedule(struct world *w, msec_t in_ms, enum event_kind kind)
{
    size_t i = w->n_heap;

    if (w->n_heap == w->cap_heap) {
        w->cap_heap = w->cap_heap ? 2 * w->cap_heap : 256;
        w->heap = realloc(w->heap, w->cap_heap * sizeof *w->heap);
        assert(w->heap);
    }
    w->heap[w->n_heap++] =
        (struct event){.at = w->now + in_ms, .number = w->n_events++, .kind = kind};
    while (i > 0 && is_before(&w->heap[i], &w->heap[(i - 1) / 2])) {
        swap(&w->heap[i], &w->heap[(i - 1) / 2]);
        i = (i - 1) / 2;
    }
    return &w->heap[i];
}

static struct event event_take(struct world *w)
{
    struct event first = w->heap[0];
    size_t i = 0;

    w->heap[0] = w->heap[--w->n_heap];
    for (;;) {
        size_t least = i, l = 2 * i + 1, r = l + 1;
        if (l < w->n_heap && is_before(&w->heap[l], &w->heap[least]))
            least = l;
        if (r < w->n_heap && is_before(&w->heap[r], &w->heap[least]))
            least = r;
        if (least == i)
            return first;
        swap(&w->heap[i], &w->heap[least]);
        i = least;
    }
}

void world_open(struct world *w, uint64_t seed, enum mutation mutation, bool trace)
{
    memset(w, 0, sizeof *w);
    w->seed = seed;
    w->mutation = mutation;
    w->trace = trace;
    plan_make(w);
    schema_open(w);
    cluster_map_init(&w->map, w->config);
    plan_ids(w);
    tables_begin(w);
    w->n_shards = w->plan.n_shards;
    for (uint32_t i = 0; i < w->n_shards; i++)
        model_open(w, i);
    forks_open(w);
    causes_open(w);
    if (w->plan.changes_people) {
        people_open(w);
        sights_open(w);
    }
    if (w->plan.has_sales)
        till_open(w);
    undos_open(w);
    generation_open(w);
    hosts_open(w);
    for (uint32_t i = 0; i < w->plan.n_routers; i++)
        routers_start(w, i, 0);
}

void world_close(struct world *w)
{
    for (size_t i = 0; i < w->n_heap; i++) {
        packet_free(w->heap[i].packet);
        mail_free(w->heap[i].mail);
    }
    archivers_close(w);
    hosts_close(w);
    count_close(w);
    watcher_close(w);
    for (uint32_t i = 0; i < SHARDS_MAX; i++)
        model_close(&w->shards[i]);
    forks_close(w);
    for (uint32_t i = 0; i < w->plan.n_routers; i++)
        routers_stop(w, i);
    ghost_close(w);
    tables_end(w);
    causes_close(w);
    generation_close(w);
    free(w->calls.all);
    buf_free(&w->reply);
    free(w->heap);
    arena_close(&w->arena);
    arena_close(&w->scratch);
    schema_close(w);
}

/* --- running --- */

static void ask_any(struct world *w)
{
    uint32_t router = world_between(w, 0, w->plan.n_routers - 1);

    client_ask(w, router, world_between(w, 0, w->plan.n_ids));
}

static void jump(struct world *w)
{
    w->days_ms += (msec_t)w->plan.jump_days * MSEC_PER_DAY;
    world_trace(w, "jump");
}

static void handle_packet(struct world *w, const struct event *e)
{
    if (!packet_arrives(w, e->packet, e->kind))
        packet_free(e->packet);
    else if (e->kind == EVENT_TO_ROUTER && e->packet->link >= ARCHIVERS_LINK)
        archivers_on_packet(w, e->packet);
    else if (e->kind == EVENT_TO_ROUTER)
        routers_on_packet(w, e->packet);
    else
        hosts_on_packet(w, e->packet, e->kind);
}

static void handle(struct world *w, const struct event *e)
{
    switch (e->kind) {
    case EVENT_TO_NODE:
    case EVENT_TO_ROUTER:
    case EVENT_TO_PEER:
    case EVENT_TO_LINK:
        handle_packet(w, e);
        break;
    case EVENT_LOOP_WOKEN:
    case EVENT_LOOP_DUE:
    case EVENT_LOG:
    case EVENT_WORK:
    case EVENT_LINK_ENDED:
    case EVENT_RESTART:
        hosts_on_event(w, e);
        break;
    case EVENT_TURN:
    case EVENT_TIMER:
    case EVENT_LINKS:
        routers_turn(w, e->a, e->kind);
        break;
    case EVENT_SEND:
        client_send(w, e->a);
        break;
    case EVENT_ARRIVE:
        if (imports_may_send(w, &w->messages[e->a]) && !w->messages[e->a].withdraws)
            calls_send(w, e->b, CALL_MESSAGE, e->a);
        break;
    case EVENT_ACKED:
        client_on_acked(w, e->a);
        break;
    case EVENT_READ:
        ask_any(w);
        break;
    case EVENT_CRASH_ROUTER:
        if (!w->healed)
            routers_crash(w, e->a);
        break;
    case EVENT_CHAOS:
        chaos_strike(w);
        break;
    case EVENT_SECOND:
        chaos_strike_leader(w, (uint32_t)rng_below(&w->rng, groups_number(w)));
        break;
    case EVENT_STRIKE:
        chaos_strike_leader(w, e->a);
        break;
    case EVENT_WATCH:
        watcher_ask(w, e->a);
        break;
    case EVENT_TOTALS:
        count_ask_totals(w);
        break;
    case EVENT_LAGGARD:
        reshape_drop_laggard(w, e->a);
        break;
    case EVENT_RESHAPE:
        reshape_visit(w);
        break;
    case EVENT_UPKEEP:
        upkeep_visit(w);
        break;
    case EVENT_JUMP:
        jump(w);
        break;
    case EVENT_COUNT:
        count_begin(w, e->a);
        break;
    case EVENT_COUNT_SHARD:
        count_ask_shard(w, e);
        break;
    case EVENT_CHANGE:
        operator_send(w, e->a, e->b != 0);
        break;
    case EVENT_IMPORT:
        imports_visit(w, e->a);
        break;
    case EVENT_ARCHIVER:
        archivers_on_event(w, e);
        break;
    case EVENT_TABLES:
        tables_visit(w);
        break;
    case EVENT_RULES:
        schema_raise_rules(w);
        break;
    case EVENT_SCHEMA:
        schema_visit(w);
        break;
    }
}

static void run_until(struct world *w, msec_t end)
{
    while (!w->failed && w->n_heap > 0 && w->heap[0].at <= end) {
        struct event e = event_take(w);
        w->now = e.at;
        w->steps++;
        arena_reset(&w->scratch);

        handle(w, &e);
    }
    if (w->now < end)
        w->now = end;
}

/* Runs until the condition holds; fails with the given message after a minute. */
static void await(struct world *w, bool (*holds)(struct world *), const char *complaint)
{
    for (msec_t end = w->now + 60000; !w->failed && !holds(w); run_until(w, w->now + 20)) {
        if (w->now >= end)
            world_fail(w, "%s", complaint);
    }
}

static bool has_state(const struct world *w, uint8_t state)
{
    for (size_t i = 0; i < w->n_ghosts; i++) {
        if (w->ghosts[i].exists && w->ghosts[i].state == state)
            return true;
    }
    return false;
}

static bool is_all_acked(const struct world *w)
{
    for (uint32_t i = 0; i < w->plan.n_messages; i++) {
        if (!w->messages[i].acked && !imports_is_held(&w->messages[i]))
            return false;
    }
    return operator_is_done(w);
}

static bool is_busy(struct world *w)
{
    for (size_t i = 0; i < w->n_heap; i++) {
        if (w->heap[i].kind == EVENT_ARRIVE || w->heap[i].kind == EVENT_READ ||
            w->heap[i].kind == EVENT_TO_NODE || w->heap[i].kind == EVENT_TO_ROUTER)
            return true;
    }
    return !is_all_acked(w) || !routers_are_idle(w) || !schema_is_everywhere(w) ||
           has_state(w, PROFILE_MERGING) || has_state(w, PROFILE_ERASING) || !groups_are_whole(w) ||
           !imports_are_done(w) || !tables_are_everywhere(w);
}

void world_await_rest(struct world *w)
{
    for (int i = 0; i < 1000 && !w->failed && is_busy(w); i++)
        run_until(w, w->now + 100);
}

/* Ends the faults. All work must then finish by retries and sweeps alone. */
static void heal(struct world *w)
{
    w->healed = true;
    w->plan.loss = w->plan.dup = w->plan.slow = 0;
    w->plan.delay_max = 5;
    chaos_end(w);
    archivers_heal(w);
    await(w, archivers_have_caught_up, "an archiver does not catch up without faults (B5)");
    archivers_end(w);
    watcher_pause(w);
    world_await_rest(w);
    await(w, watcher_has_caught_up, "the watcher does not catch up (S5)");
    world_await_rest(w);
    if (!w->failed && !is_all_acked(w))
        world_fail(w, "a message was not acknowledged in %d s without faults", 100);
    if (!w->failed && (has_state(w, PROFILE_MERGING) || has_state(w, PROFILE_ERASING)))
        world_fail(w, "a merge or an erasure was left behind");
    if (!w->failed && !imports_are_done(w))
        world_fail(w, "an undo, or the closing of an import, has not ended (U7)");
    if (!w->failed && !schema_is_everywhere(w))
        world_fail(w, "a shard was left with an old schema");
    if (!w->failed && !tables_are_everywhere(w))
        world_fail(w, "a shard was left with old tables (T5)");
    if (!w->failed)
        schema_check_history(w);
    if (!w->failed && !forks_are_over(w))
        world_fail(w, "a split has not ended, or a shard is not pruned (S9)");
    if (!w->failed && !groups_are_whole(w))
        world_fail(w, "a group has not recovered in %d s without faults", 100);
}

/* A dead archiver's hold lasts ten minutes, but a scrub waits only for half of its deadline. */
static void outlast_holds(struct world *w)
{
    enum { SLACK_MS = 10000 }; /* for jobs that fail and are repeated */

    if (!w->plan.archives)
        return;
    msec_t end = w->now + w->plan.scrub_seconds * 1000 / 2 + SLACK_MS;
    while (!w->failed && !groups_are_clean(w) && w->now < end)
        run_until(w, w->now + 20);
    if (!groups_are_clean(w))
        world_fail(w, "a dead archiver delays a scrub beyond its bound (B6)");
}

static void bury(struct world *w)
{
    jump(w);
    for (int i = 0; i < 400 && !w->failed && has_state(w, PROFILE_REDIRECT); i++)
        run_until(w, w->now + 500);
    if (!w->failed && has_state(w, PROFILE_REDIRECT))
        world_fail(w, "a tombstone was left behind");
}

static void close_imports(struct world *w)
{
    if (w->failed || imports_are_decided(w))
        return;
    w->days_ms += (msec_t)w->plan.undo_days * MSEC_PER_DAY;
    await(w, imports_are_decided, "an import does not close after its days (U8)");
}

/* Each jump lets a shard take at least one step of its round. */
static void forget(struct world *w)
{
    for (int i = 0; i < 400 && !w->failed && !(expiry_is_done(w) && till_is_retired(w)); i++) {
        w->days_ms += i % 40 == 0 ? INT64_C(8) * MSEC_PER_DAY : 0;
        run_until(w, w->now + 100);
    }
    if (!w->failed && !expiry_is_done(w))
        world_fail(w, "a visit has outlived its keep_days (30)");
    if (!w->failed && !till_is_retired(w))
        world_fail(w, "a sale has outlived its history_days (33)");
}

static bool are_answered(const struct world *w, uint32_t first_read)
{
    for (uint32_t i = first_read; i < w->n_reads; i++) {
        if (!w->reads[i].answered)
            return false;
    }
    return true;
}

/* A router refuses what waits too long for a silent shard, and the library then asks again. */
static void repeat_busy_reads(struct world *w, uint32_t router, uint32_t first_read)
{
    for (uint32_t i = first_read; i < w->n_reads; i++) {
        if (w->reads[i].is_busy)
            calls_send(w, router, CALL_READ, i);
        w->reads[i].is_busy = false;
    }
}

/* Reads every identity through the router, within 10 s. False: a read has failed. */
static bool read_all(struct world *w, uint32_t router, bool may_be_busy)
{
    uint32_t first = w->n_reads;

    for (uint32_t i = 0; i < w->plan.n_ids; i++)
        client_ask(w, router, i);
    for (int i = 0; i < 200 && !w->failed && !are_answered(w, first); i++) {
        run_until(w, w->now + 50);
        if (may_be_busy)
            repeat_busy_reads(w, router, first);
    }
    return are_answered(w, first);
}

/* A leader's node goes silent permanently, with its connections open. A router must fail over. */
static void fail_over(struct world *w)
{
    const struct hosted *leader = groups_leader(w, 0);

    if (!leader || w->plan.deadline_ms < 8000 || !groups_can_lose(w, leader->node))
        return;
    world_trace(w, "n%u falls silent", leader->node);
    for (uint32_t i = 0; i < ENDS_MAX; i++)
        w->cut[leader->node][i] = w->cut[i][leader->node] = true;
    w->seen.failovers++;
    if (!read_all(w, 0, true))
        world_fail(w, "a read fails although only one node is silent");
}

/* All replicas converge on the same state, and no applied entry is lost. */
static void settle_groups(struct world *w)
{
    await(w, groups_are_whole, "the replicas of a group do not converge");
    w->seen.maps += epoch_number(groups_map(w)->epoch) - 1;
    for (uint32_t n = 0; n < w->plan.n_nodes; n++) {
        for (uint32_t s = 0; s < w->n_shards; s++) {
            const struct hosted *h = &w->nodes[n].hosted[s];
            if (h->live.state)
                model_compare_state(h, h->live.state->applied);
        }
    }
    for (uint32_t s = 0; s < w->n_shards; s++)
        w->seen.elections += w->shards[s].group.elections;
}

static bool are_all_quiet(struct world *w)
{
    for (uint32_t s = 0; s < w->n_shards; s++) {
        if (!groups_is_quiet(w, s))
            return false;
    }
    return true;
}

static bool are_routers_idle(struct world *w)
{
    return routers_are_idle(w);
}

static void cut_routers(struct world *w, bool is_cut)
{
    for (uint32_t r = NODES_MAX; r < ENDS_MAX; r++) {
        for (uint32_t n = 0; n < NODES_MAX; n++)
            w->cut[r][n] = is_cut;
    }
}

/* The nodes finish their background work. That may take 20 s, so only some seeds wait for it. */
static void rest(struct world *w)
{
    await(w, groups_are_led_as_wanted, "a shard is not led by the map's choice");
    await(w, groups_are_clean, "an erasure is not scrubbed, or a job is left");
    uint64_t checks = w->seen.checks;
    calls_send(w, 0, CALL_UPKEEP, UPKEEP_CHECK);
    await(w, are_routers_idle, "a router stays busy");
    if (w->seen.checks == checks && w->plan.deadline_ms >= 8000)
        world_fail(w, "a check fails at rest");
    cut_routers(w, true); /* their sweeps wake shards */
    await(w, are_all_quiet, "a shard does not fall quiet");
    cut_routers(w, false);
}

static bool is_led_from_sound_disk(struct world *w)
{
    const struct hosted *h = groups_leader(w, 0);

    return h && w->nodes[h->node].full_until == 0 && w->nodes[h->node].hangs_until == 0;
}

/* A leader's disk fills up or hangs permanently, and a new day forces a write. */
static void block_leader(struct world *w)
{
    const struct hosted *leader = groups_leader(w, 0);

    if (!leader || !groups_can_lose(w, leader->node))
        return;
    struct sim_node *n = &w->nodes[leader->node];
    *(world_chance(w, 500) ? &n->full_until : &n->hangs_until) = INT64_MAX;
    world_trace(w, "n%u cannot write", n->number);
    jump(w);
    await(w, is_led_from_sound_disk, "a leader with a stuck disk does not transfer leadership");
    w->seen.handovers++;
}

/* In most seeds clients and faults begin once the new cluster serves. */
static void begin(struct world *w)
{
    msec_t latest = world_chance(w, 900) ? 5000 : 0;

    while (w->now < latest && !(schema_is_everywhere(w) && routers_are_idle(w)))
        run_until(w, w->now + 50);
    w->has_begun = true;
    client_plan(w);
    guides_plan(w);
    imports_plan(w);
    wishes_plan(w);
    plan_faults(w);
    count_open(w);
    watcher_open(w);
    archivers_open(w);
    if (w->plan.changes_people)
        operator_plan(w);
}

void world_run(struct world *w)
{
    begin(w);
    run_until(w, w->now + w->plan.issue_ms + w->plan.idle_ms);
    heal(w);
    if (!w->failed)
        check_at_rest(w);
    outlast_holds(w);
    drill_run(w);
    bury(w);
    close_imports(w);
    if (!w->failed)
        undos_check_no_trace(w);
    forget(w);
    if (!w->failed)
        check_at_rest(w);
    for (uint32_t r = 0; r < w->plan.n_routers; r++) {
        if (!read_all(w, r, false))
            world_fail(w, "a read was not answered at rest");
    }
    if (!w->failed)
        settle_groups(w);
    if (!w->failed && w->plan.rests)
        rest(w);
    if (!w->failed && w->plan.rests && world_chance(w, 500))
        block_leader(w);
    else if (!w->failed)
        fail_over(w);
    if (!w->failed && !w->plan.changes_people)
        history_check(w);
    if (!w->failed && w->plan.restores)
        restore_check(w);
    groups_trace(w);
}
