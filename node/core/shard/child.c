#include "child.h"

#include "relay.h"

#include <assert.h>

static struct group *group_of(const struct child *c)
{
    return c->writes->group;
}

static bool is_child(const struct group *g)
{
    return relay_split(g) && relay_split(g)->shard == g->shard;
}

struct map_origin child_to_found(const struct group *g)
{
    const struct board *b = g->turn->board;
    bool is_founder = is_child(g) && relay_split(g)->nodes[0] == b->node &&
                      g->turn->map->splits.founder == b->folder;
    return is_founder ? group_place(g)->origin : (struct map_origin){0};
}

/* --- the replica that is asked --- */

/* This node's own replica comes first; then all take turns. */
static void change_source(struct child *c)
{
    const struct group *g = group_of(c);
    const struct map_shard *parent = &g->turn->map->shards[relay_split(g)->parent];
    size_t next = 0;
    assert(parent->n_holders > 0);
    for (size_t i = 0; i < parent->n_holders; i++) {
        if (parent->holders[i].node == (c->source ? c->source : g->turn->board->node))
            next = c->source ? i + 1 : i;
    }
    c->source = parent->holders[next % parent->n_holders].node;
    c->heard_ms = g->turn->now;
}

static void ask(struct child *c, uint64_t from, uint64_t applied)
{
    struct group *g = group_of(c);
    struct turn *t = g->turn;
    assert(is_child(g));
    assert(from == 0 || from > applied);
    if (!c->source || t->now - c->heard_ms >= t->election_ms)
        change_source(c);
    relay_send(g, c->source,
               &(Oneid__V1__Relay){GENERATED(relay), .from = from, .applied = applied});
    c->told = applied;
    c->ask_ms = t->now + t->heartbeat_ms;
}

/* --- the first state --- */

bool child_seed(struct child *c)
{
    struct group *g = group_of(c);
    struct install *i = c->install;
    if (i->phase == INSTALL_WAITING && i->has_failed && is_child(g)) {
        change_source(c);
        c->ask_ms = i->again_ms;
        *i = (struct install){.group = g};
    }
    if (i->phase == INSTALL_NONE && is_child(g) && !g->turn->stopping_ms) {
        if (g->turn->now >= c->ask_ms)
            ask(c, 0, 0);
        turn_due_at_tick(g->turn, c->ask_ms);
    }
    install_step(i);
    return i->phase == INSTALL_FETCHED;
}

/* --- entries --- */

static bool is_mirroring(const struct child *c)
{
    const struct group *g = group_of(c);
    const struct machine_mirror *mirror = &c->writes->applier->mirror;
    return g->role.leader && mirror->is_on && is_child(g) &&
           mirror->split == g->turn->map->splits.id && !g->turn->stopping_ms;
}

/* Until the fork is near, entries gather for a tick, so that each costs the child less. */
static void log_entries(struct child *c, struct bytes entries)
{
    struct turn *t = group_of(c)->turn;
    struct reader r = reader_of(entries);
    uint64_t n = 0;
    assert(is_mirroring(c) && c->term == group_of(c)->role.term);
    for (; r.ok && reader_left(&r) > 0; n++)
        (void)reader_bytes(&r);
    if (r.ok && writes_mirror(c->writes, c->next, entries))
        c->next += n;
    c->ask_ms = c->is_hurried || entries.len >= RELAY_BYTES ? t->now : t->now + t->tick_ms;
}

/* Only the parent's leader decides on the fork, so that one is asked if it has the entries. */
static void take_answer(struct child *c, node_id from, const Oneid__V1__Relay *r)
{
    const struct turn *t = group_of(c)->turn;
    c->heard_ms = t->now;
    c->is_hurried = r->is_ready;
    if (r->entries.len > 0)
        log_entries(c, bytes_of(r->entries.data, r->entries.len));
    if (r->is_trimmed) {
        change_source(c);
    } else if (r->leader && r->leader != from && r->leader <= UINT16_MAX) {
        c->source = (node_id)r->leader;
        c->ask_ms = r->entries.len > 0 ? c->ask_ms : t->now + t->tick_ms;
    }
}

void child_hear(struct child *c, const struct mail *m, bool is_seeding)
{
    struct group *g = group_of(c);
    const Oneid__V1__Relay *r = relay_read(g, m);
    if (!r)
        return;
    if (is_seeding && r->from == 0 && c->install->phase == INSTALL_NONE) {
        c->source = m->node;
        install_begin(c->install, r->commit);
        c->install->parent_node = m->node;
    } else if (!is_seeding && is_mirroring(c) && c->term == g->role.term && r->from == c->next) {
        take_answer(c, m->node, r);
    }
}

void child_step(struct child *c)
{
    struct group *g = group_of(c);
    struct turn *t = g->turn;
    const struct applier *a = c->writes->applier;
    if (a->mirror.split && !a->mirror.is_on && a->mirror.split == t->map->splits.id)
        board_put_split_end(t->board, (struct split_end){a->mirror.split, a->mirror.applied});
    if (!is_mirroring(c))
        return;
    /* An earlier leader's entries may be applied late. Duplicates do no harm, but gaps would. */
    if (c->term != g->role.term || c->next <= a->mirror.applied)
        c->next = a->mirror.applied + 1;
    c->term = g->role.term;
    bool is_due = t->now >= c->ask_ms || (c->is_hurried && c->told != a->mirror.applied);
    if (is_due && writes_have_room(c->writes) && !writes_await_checkpoint(c->writes))
        ask(c, c->next, a->mirror.applied);
    turn_due_at_tick(t, c->ask_ms);
}
