#include "tables.h"

#include <base/order.h>

enum { PAUSE_MS = 5000 /* each new version may make the watches compare all members */ };

static void tell_board(struct shard_tables *k, const struct state *s)
{
    struct group *g = k->writes->group;
    uint64_t version = machine_tables_version(s->machine);
    if (version != k->version)
        k->behind_ms = 0;
    group_board(g)->tables = k->version = version;
    board_hear_of_tables(g->turn->board, s->table_rows.oldest,
                         max_u64(version, s->table_rows.newest));
}

void shard_tables_begin(struct shard_tables *k, const struct state *s)
{
    tell_board(k, s);
    group_board(k->writes->group)->tables_durable = k->saving = k->version;
    k->saving_index = 0;
}

/* A state that others could not open any more, if they fetched it, is soon replaced. */
static void follow_checkpoints(struct shard_tables *k, const struct state *s)
{
    struct group *g = k->writes->group;
    uint64_t oldest = g->turn->board->tables_oldest;
    for (int i = 0; i < 2 && store_durable_index(s->store) >= k->saving_index; i++) {
        group_board(g)->tables_durable = k->saving;
        k->saving_index = k->saving == k->version ? 0 : s->applied;
        k->saving = k->version;
    }
    if (group_board(g)->tables_durable < oldest && k->version >= oldest &&
        k->checkpoint->phase == CHECKPOINT_IDLE)
        (void)checkpoint_plan(k->checkpoint);
}

/* The newest version, up to `own`, that most voters have. */
static uint64_t version_of_majority(const struct group *g, uint64_t own)
{
    struct replica_member list[GROUP_MEMBERS_MAX];
    uint64_t versions[GROUP_MEMBERS_MAX], found = 0;
    size_t n_members = replica_members(g->replica, list, GROUP_MEMBERS_MAX), n = 0;
    for (size_t i = 0; i < n_members; i++) {
        if (list[i].role == REPLICA_VOTER)
            versions[n++] =
                min_u64(own, board_tables_of(g->turn->board, node_of_replica(list[i].id)));
    }
    for (size_t i = 0; i < n; i++) {
        size_t holders = 0;
        for (size_t j = 0; j < n; j++)
            holders += versions[j] >= versions[i];
        if (2 * holders > n)
            found = max_u64(found, versions[i]);
    }
    return found;
}

/* The entry gets at least the time by which shard 0 had the changes. So no backup's cut has a
 * version without its rows. */
static void propose(struct shard_tables *k)
{
    struct writes *w = k->writes;
    struct turn *t = w->group->turn;
    if (t->now < k->again_ms) {
        turn_due_at_tick(t, k->again_ms);
        return;
    }
    struct copy_range own = table_copy_range(t->board->tables);
    struct command c = {.type = COMMAND_TABLES_VERSION,
                        .tables = version_of_majority(w->group, own.newest)};
    if (c.tables <= k->version || c.tables < own.oldest)
        return;
    w->cause_ms = max_i64(w->cause_ms, own.clock_ms);
    if (writes_propose(w, &c, 1))
        k->again_ms = t->now + PAUSE_MS;
    else
        turn_due_at_tick(t, t->now);
}

void shard_tables_step(struct shard_tables *k, const struct state *s)
{
    struct group *g = k->writes->group;
    struct turn *t = g->turn;
    if (t->board->tables_newest == 0 && s->table_rows.newest == 0 &&
        machine_tables_version(s->machine) == 0)
        return;
    tell_board(k, s);
    follow_checkpoints(k, s);
    if (k->version >= t->board->tables_newest)
        return;
    if (k->behind_ms == 0)
        k->behind_ms = t->now;
    if (g->role.leader && !t->stopping_ms && !t->board->disk_full &&
        !k->writes->applier->mirror.is_on && machine_rules(s->machine) >= RULES_TABLES)
        propose(k);
}
