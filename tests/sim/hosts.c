#include "hosts.h"

#include "archivers.h"
#include "copies.h"
#include "files.h"
#include "generation.h"
#include "jobs.h"
#include "leases.h"
#include "node_lies.h"
#include "rollback.h"
#include "slow_nodes.h"

#include <proto/batch_clock.h>

#include <stdlib.h>
#include <string.h>

enum {
    BOOT_MS = 107919,
    SPINS_MAX = 8, /* turns without an event in one millisecond */
    DRAIN_MS = 20000,
    FIRST_FOLDER = 1000
};

msec_t hosts_mono_ms(const struct sim_node *n)
{
    return n->world->now * n->clock_rate / CLOCK_RATE_EXACT + (msec_t)BOOT_MS * n->id;
}

msec_t hosts_world_ms(const struct sim_node *n, msec_t mono_ms)
{
    msec_t since_boot = mono_ms - (msec_t)BOOT_MS * n->id;

    return (since_boot * CLOCK_RATE_EXACT + n->clock_rate - 1) / n->clock_rate;
}

struct event *hosts_schedule(struct sim_node *n, msec_t in_ms, enum event_kind kind)
{
    struct event *e = world_schedule(n->world, in_ms, kind);

    e->a = n->number;
    e->c = n->life;
    return e;
}

/* --- the network --- */

static void wake(struct sim_node *n, uint16_t loop, msec_t in_ms)
{
    if (!n->loops[loop].is_woken)
        hosts_schedule(n, in_ms, EVENT_LOOP_WOKEN)->b = loop;
    n->loops[loop].is_woken = true;
}

void hosts_end_pause(struct sim_node *n)
{
    for (size_t i = 0; i < LOOPS_MAX; i++) {
        struct sim_loop *l = &n->loops[i];
        if (l->paused_until > n->world->now && l->is_woken) { /* but only for the pause's end */
            l->is_woken = false;
            wake(n, (uint16_t)i, 0);
        }
        l->paused_until = 0;
    }
}

void hosts_post(struct sim_node *n, struct mail *m)
{
    mails_push(&n->loops[m->loop].inbox, m);
    wake(n, m->loop, world_between(n->world, 0, n->world->plan.wake_max));
}

/* A connection: the sender's life, its link, and its network endpoint. */
static struct peer peer_of(const struct packet *p, enum event_kind kind)
{
    uint64_t end = kind == EVENT_TO_NODE ? NODES_MAX + p->router : p->from;

    return (struct peer){(uint64_t)p->life << 32 | (uint64_t)p->link << 16 | end};
}

static bool asks_for_tables(struct packet *p)
{
    packet_open(p);
    return p->e.type == MESSAGE_TABLES;
}

void hosts_on_packet(struct world *w, struct packet *p, enum event_kind kind)
{
    struct sim_node *n = &w->nodes[p->node];
    node_id claimed;

    if (!n->up || (kind == EVENT_TO_LINK && p->life != n->life)) {
        packet_free(p);
        return;
    }
    generation_at_node(n, p, kind);
    struct mail *m = mail_new(kind == EVENT_TO_LINK ? MAIL_LINK_REPLY : MAIL_REQUEST);
    if (kind == EVENT_TO_NODE && p->link >= ARCHIVERS_LINK)
        m->node = p->link; /* as for a key that may fetch */
    else if (kind == EVENT_TO_NODE)
        node_lies_on_request(n, p);
    else if (kind == EVENT_TO_LINK)
        m->node = w->nodes[p->from].id;
    else if (node_claim(buf_bytes(&p->body), &claimed))
        m->node = asks_for_tables(p) ? NODE_ANY : claimed;
    m->peer = peer_of(p, kind);
    m->bytes = p->body;
    free(p);
    hosts_post(n, m);
}

void hosts_inject(struct sim_node *n, uint32_t shard, const struct command *c)
{
    bool is_read = command_is_read(c->type);
    struct envelope e = {.type = is_read ? MESSAGE_SHARD_READ : MESSAGE_SHARD_WRITE,
                         .flags = is_read ? ENVELOPE_STALE_OK : 0,
                         .shard = (uint16_t)shard,
                         .epoch = generation_start(n->world->plan.generation),
                         .items = 1};
    struct packet *p = packet_new();

    p->node = n->number;
    envelope_begin(&p->body);
    command_encode(c, &p->body);
    batch_clock_put(&p->body, is_read ? 0 : 1);
    envelope_finish(&p->body, 0, &e);
    packet_send(n->world, p, EVENT_TO_NODE);
}

static struct packet *packet_of(struct sim_node *n, struct mail *m)
{
    struct packet *p = packet_new();

    p->from = n->number;
    p->body = m->bytes;
    m->bytes = (struct buf){0};
    packet_open(p);
    n->world->seen.referrals += p->e.type == MESSAGE_ERROR;
    if ((p->e.type == MESSAGE_HELLO || p->e.type == MESSAGE_HELLO_REPLY) &&
        !jobs_are_members_saved(n))
        world_fail(n->world, "n%u sends its hello before its members are durable", n->number);
    return p;
}

static void answer(struct sim_node *n, struct mail *m)
{
    struct packet *p = packet_of(n, m);
    uint16_t end = (uint16_t)m->peer.id;
    bool is_router = end >= NODES_MAX;

    p->life = (uint32_t)(m->peer.id >> 32);
    p->link = (node_id)(m->peer.id >> 16);
    p->node = is_router ? n->number : end;
    p->router = is_router ? end - NODES_MAX : 0;
    packet_send(n->world, p, is_router ? EVENT_TO_ROUTER : EVENT_TO_LINK);
}

void hosts_use_network(struct sim_node *n, struct mail *m)
{
    if (m->kind == MAIL_ANSWER) {
        answer(n, m);
    } else if (m->kind != MAIL_SEND) {
        n->has_link[m->node - 1] = m->kind == MAIL_OPEN_LINK;
    } else if (n->has_link[m->node - 1]) {
        struct packet *p = packet_of(n, m);
        p->node = m->node - 1;
        p->life = n->life;
        packet_send(n->world, p, EVENT_TO_PEER);
    }
    mail_free(m);
}

void hosts_end_link(struct sim_node *n, uint32_t other)
{
    if (n->up && n->has_link[other])
        hosts_schedule(n, world_between(n->world, 1, 60), EVENT_LINK_ENDED)->b = other;
}

static void on_link_ended(struct sim_node *n, uint32_t other)
{
    struct mail *m = mail_new(MAIL_LINK_ENDED);

    world_trace(n->world, "n%u misses n%u", n->number, other);
    n->world->seen.ends++;
    m->node = n->world->nodes[other].id;
    hosts_post(n, m);
}

/* --- turns --- */

static void perform_all(struct sim_node *n, struct mails *q,
                        void (*perform)(struct sim_node *, struct mail *))
{
    while (q->first && n->up && !n->world->failed && !hosts_may_crash(n, 1))
        perform(n, mails_pop(q));
    mails_free(q);
}

static void perform(struct sim_node *n, struct effects *fx)
{
    if (fx->fatal && fx->fatal->flag && files_may_expire(n->world, fx->fatal->error)) {
        n->hosted[fx->fatal->shard].is_damaged = true;
        hosts_crash(n, 10);
        mail_free(fx->fatal);
        fx->fatal = NULL;
    } else if (node_board(n->core)->refused > 0 && !n->world->plan.generation) {
        world_fail(n->world, "n%u has refused a message as malformed", n->number);
    }
    if (fx->fatal)
        world_fail(n->world, "n%u s%u: %s: %s", n->number, fx->fatal->shard, fx->fatal->event,
                   fx->fatal->error->msg);
    if (n->up)
        generation_after_turn(n);
    mail_free(fx->fatal);
    perform_all(n, &fx->network, hosts_use_network);
    perform_all(n, &fx->log, jobs_to_log);
    perform_all(n, &fx->work, jobs_to_worker);
    perform_all(n, &fx->loops, hosts_post);
}

static void end_if_drained(struct sim_node *n)
{
    struct world *w = n->world;

    if (w->now > n->drain_until)
        world_fail(w, "n%u does not drain", n->number);
    for (uint16_t i = 0; i < n->n_loops; i++) {
        if (!node_is_drained(n->core, i))
            return;
    }
    w->seen.stops++;
    hosts_crash(n, world_between(w, 10, 500));
}

/* A loop gets turns only for its events and its timer, so a forgotten timer shows. */
static void turn(struct sim_node *n, uint16_t loop)
{
    struct world *w = n->world;
    struct sim_loop *l = &n->loops[loop];
    struct node_time now = {.mono_us = hosts_mono_ms(n) * 1000, .wall_ms = world_wall(w) + n->skew};
    struct effects fx = {0};

    if (l->paused_until > w->now) {
        wake(n, loop, l->paused_until - w->now);
        return;
    }
    l->spins = l->stepped_ms == w->now ? l->spins + !l->inbox.first : 0;
    l->stepped_ms = w->now;
    if (l->spins > SPINS_MAX)
        world_fail(w, "n%u spins", n->number);
    l->paused_until = w->now + slow_nodes_rest_ms(n, &l->inbox);
    node_lies_before_turn(n);
    msec_t in_ms = hosts_world_ms(n, node_step(n->core, loop, &l->inbox, now, &fx)) - w->now;
    in_ms = in_ms > 0 ? in_ms : 0;
    if (in_ms == 0 || l->timer_at != w->now + in_ms)
        hosts_schedule(n, in_ms, EVENT_LOOP_DUE)->b = loop;
    l->timer_at = w->now + in_ms;
    perform(n, &fx);
    if (n->drain_until)
        end_if_drained(n);
}

void hosts_on_event(struct world *w, const struct event *e)
{
    struct sim_node *n = w->running = &w->nodes[e->a];

    if (e->c != n->life) {
        mail_free(e->mail);
    } else if (e->kind == EVENT_RESTART) {
        hosts_start(n);
    } else if (e->kind == EVENT_LINK_ENDED) {
        on_link_ended(n, e->b);
    } else if (e->kind == EVENT_LOG) {
        jobs_run_log(n, e->b);
    } else if (e->kind == EVENT_WORK) {
        jobs_run_work(n, e->mail);
    } else if (e->kind == EVENT_LOOP_WOKEN) {
        n->loops[e->b].is_woken = false;
        turn(n, (uint16_t)e->b);
    } else if (n->loops[e->b].timer_at == w->now) {
        turn(n, (uint16_t)e->b);
    }
}

/* --- processes --- */

void hosts_start(struct sim_node *n)
{
    struct world *w = n->world;
    struct members members;

    if (n->up)
        return;
    n->n_loops = (uint16_t)world_between(w, 1, w->plan.loops_max);
    world_trace(w, "start n%u with %u loops", n->number, n->n_loops);
    const struct cluster_map *first = generation_init_members(n, &members);
    if (n->members.len > 0 && members_decode(&members, buf_bytes(&n->members), NULL) != ERR_OK)
        abort();
    if (n->members.len > 0)
        members.rules = n->rules;
    const struct cluster_config *config =
        w->mutation == MUTATION_BRIDGE_ALL ? w->schemas[0] : w->config;
    struct node_options o = {.config = leases_config(n, config),
                             .slots = first,
                             .members = &members,
                             .map = files_map(n),
                             .n_loops = n->n_loops,
                             .limits = w->plan.node_limits};
    for (shard_id s = 0; o.map && s < SHARDS_MAX; s++) {
        if (!cluster_map_holder(o.map, s, n->id))
            files_remove(&n->hosted[s]);
    }
    o.tables = n->copy = copies_open(n, members_self(&members)->folder);
    n->core = node_open(&o);
    n->up = true;
    n->life++;
    for (uint16_t i = 0; i < n->n_loops; i++)
        wake(n, i, 0);
    routers_tell_links(w);
}

void hosts_stop(struct sim_node *n)
{
    if (!n->up || n->drain_until)
        return;
    world_trace(n->world, "stop n%u", n->number);
    n->drain_until = n->world->now + DRAIN_MS;
    for (uint16_t i = 0; i < n->n_loops; i++) {
        struct mail *m = mail_new(MAIL_STOP);
        m->loop = i;
        hosts_post(n, m);
    }
}

static void end_process(struct sim_node *n)
{
    mails_free(&n->log);
    for (uint16_t i = 0; i < n->n_loops; i++)
        mails_free(&n->loops[i].inbox);
    node_close(n->core);
    for (uint32_t s = 0; s < SHARDS_MAX; s++)
        files_close(&n->hosted[s]);
    copies_close(n);
    memset(n->loops, 0, sizeof n->loops);
    memset(n->has_link, 0, sizeof n->has_link);
    n->core = NULL;
    n->up = false;
    n->drain_until = n->n_working = 0;
    n->life++;
}

void hosts_crash(struct sim_node *n, msec_t down_ms)
{
    struct world *w = n->world;

    if (!n->up)
        return;
    w->seen.crashes++;
    world_trace(w, "crash n%u", n->number);
    jobs_cut_log(n);
    end_process(n);
    for (uint32_t s = 0; s < SHARDS_MAX && world_lacks(w, MUTATION_LOSE_LOG); s++)
        fake_disk_lose_last(&n->hosted[s].log);
    for (uint32_t i = 0; i < w->plan.n_nodes && w->plan.hears_ends; i++)
        hosts_end_link(&w->nodes[i], n->number);
    routers_tell_links(w);
    hosts_schedule(n, down_ms, EVENT_RESTART);
}

bool hosts_may_crash(struct sim_node *n, uint32_t weight)
{
    struct world *w = n->world;

    if (w->plan.crash_within && w->has_begun && !w->healed && !rollback_is_under_way() &&
        world_chance(w, weight * w->plan.crash_within))
        hosts_crash(n, world_between(w, 0, 1500));
    return !n->up;
}

static void empty_folder(struct sim_node *n)
{
    for (uint32_t s = 0; s < SHARDS_MAX; s++)
        files_remove(&n->hosted[s]);
    copies_wipe(n);
    if (world_lacks(n->world, MUTATION_OLD_ID) && !n->world->failed)
        return;
    buf_free(&n->members);
    buf_free(&n->map);
}

void hosts_wipe(struct sim_node *n)
{
    struct world *w = n->world;

    hosts_crash(n, world_between(w, 0, 1000));
    world_trace(w, "wipe n%u", n->number);
    empty_folder(n);
    /* The first new folder may come from a clock that is behind. */
    bool is_behind = w->seen.wipes++ == 0 && world_chance(w, 300);
    n->folder = is_behind ? 1 : FIRST_FOLDER + 10 * w->seen.wipes;
    n->is_restored = false;
    /* Restored founders wait for an empty folder, until the operator restores it again. */
    if (w->plan.generation &&
        (world_chance(w, 500) || w->shards[0].committed == generation_start(w->plan.generation)))
        generation_restore(n);
}

void hosts_damage(struct sim_node *n)
{
    hosts_crash(n, world_between(n->world, 0, 300));
    world_trace(n->world, "damage n%u", n->number);
    n->world->seen.damages++;
    for (struct hosted *h = n->hosted; h < n->hosted + SHARDS_MAX; h++) {
        h->is_damaged = h->id != 0;
        image_clear(&h->saved);
    }
}

void hosts_open(struct world *w)
{
    for (uint16_t i = 0; i < w->plan.n_nodes; i++) {
        struct sim_node *n = &w->nodes[i];
        *n = (struct sim_node){.world = w,
                               .number = i,
                               .id = (node_id)(i + 1),
                               .folder = FIRST_FOLDER - world_between(w, 0, 900)};
        n->skew = world_between(w, 0, 200);
        n->clock_rate = leases_clock_rate(w);
        for (shard_id s = 0; s < SHARDS_MAX; s++)
            n->hosted[s] = (struct hosted){.world = w, .node = i, .shard = s};
        generation_restore(n);
        hosts_schedule(n, world_between(w, 0, 50), EVENT_RESTART);
    }
}

void hosts_close(struct world *w)
{
    for (uint32_t i = 0; i < w->plan.n_nodes; i++) {
        end_process(&w->nodes[i]);
        empty_folder(&w->nodes[i]);
    }
}
