#include "node_lies.h"

#include "hosts.h"
#include "wrap.h"

#include <proto/batch_clock.h>

#include <writes.h>

#include <stdlib.h>

/* Answers by the effect that the commands would have on the present state. */
static void answer_early(struct hosted *h, const struct packet *p)
{
    struct world *w = h->world;
    struct image image = {0};
    struct buf out = {0};
    struct command *list;
    size_t n;

    if (command_decode(p->e.body, p->e.items, &w->scratch, &list, &n, NULL) != ERR_OK)
        abort();
    image_take(&image, h->live.state->store, h->live.state->applied);
    struct store *store = image_open(&image);
    struct machine *machine = model_machine(w, h->shard, store, NULL);
    for (size_t i = 0; i < n; i++) {
        struct reply r = {0};
        machine_apply(machine, world_wall(w), &list[i], &w->scratch, &r);
        reply_encode(&r, &out);
    }
    batch_clock_put(&out, machine_clock(machine));
    lies_answer(w, p, MESSAGE_SHARD_REPLY, &out);
    machine_close(machine);
    store_close(store);
    image_clear(&image);
}

void node_lies_on_request(struct sim_node *n, struct packet *p)
{
    if (!world_lacks(n->world, MUTATION_ACK_UNCOMMITTED))
        return;
    packet_open(p);
    struct hosted *h = &n->hosted[p->shard];
    if (p->e.type == MESSAGE_SHARD_WRITE && h->live.group && h->status.is_leader)
        answer_early(h, p);
}

void node_lies_before_turn(struct sim_node *n)
{
    struct world *w = n->world;

    if (world_lacks(w, MUTATION_LEADER_CLOCK))
        node_board(n->core)->time_ahead = world_wall(w) + n->skew - hosts_mono_ms(n);
    for (uint32_t s = 0; w->mutation == MUTATION_STUCK_LEADER && s < SHARDS_MAX; s++) {
        if (n->hosted[s].live.group)
            n->hosted[s].live.group->progress_ms = hosts_mono_ms(n);
    }
}

void node_lies_on_effects(struct world *w, struct replica_effects *fx)
{
    if (!world_lacks(w, MUTATION_SEND_EARLY))
        return;
    struct replica_effect *list = world_alloc(w, fx->n * sizeof *list);
    for (size_t i = 0; i < fx->n; i++) {
        list[i] = fx->list[i];
        if (list[i].type == REPLICA_SEND)
            list[i].send.after_seq = 0;
    }
    fx->list = list;
}

enum error_code node_lies_confirm_read(uint64_t token, struct replica_effects *fx)
{
    struct replica_effect *ready = world_alloc(&the_world, sizeof *ready);

    *ready = (struct replica_effect){.type = REPLICA_READ_READY, .token = token};
    *fx = (struct replica_effects){ready, 1};
    return ERR_OK;
}

/* The mutation: a deposed leader keeps its oldest batch for any entry with that index. */
WRAP(void, writes_step, struct writes *w)
{
    bool is_deposed = w->flying && !w->group->role.leader;

    the_world.seen.lost += is_deposed;
    if (is_deposed && world_lacks(&the_world, MUTATION_ANSWER_BY_INDEX)) {
        const struct committed *e = w->group->committed;
        while (e && e->index != w->flying->index)
            e = e->next;
        if (!e)
            return;
        w->flying->term = e->term;
    }
    if (world_lacks(&the_world, MUTATION_ENTRY_IGNORES_CLOCK))
        w->cause_ms = 0;
    __real_writes_step(w);
}

WRAP(bool, group_beat, struct group *g)
{
    if (the_world.mutation == MUTATION_NEVER_WAKES && g->is_quiet && !g->role.leader) {
        for (size_t i = 0; i < g->n_peers; i++)
            g->peers[i].heard_ms = g->turn->now;
    }
    bool was_quiet = g->is_quiet, wakes = __real_group_beat(g);
    the_world.seen.wakings += was_quiet && wakes;
    return wakes;
}

WRAP(bool, board_take_scrub_turn, struct board *b, msec_t since, msec_t now)
{
    return the_world.mutation != MUTATION_NO_SCRUB && __real_board_take_scrub_turn(b, since, now);
}
