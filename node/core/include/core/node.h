/* A node as a core: events go in, effects come out (turn/mail.h). It has no clock, socket or
 * thread, and writes no file. node/shell is its shell in production, tests/sim in the simulation.
 *
 * Shard s belongs to loop s % n_loops. Loop 0 also has the front, which founds or joins the
 * cluster, sends hellos to the other nodes, keeps the map, and dispatches incoming messages to the
 * loops. Each loop has one thread at a time; different loops may run at once. */
#ifndef CORE_NODE_H
#define CORE_NODE_H

#include <core/turn/turn.h>

struct node;

struct node_options {
    const struct cluster_config *config; /* kept */
    const struct cluster_map *slots;     /* kept: cluster_map_init of `config`, or the restore's */
    /* Copied: members_init, then members_decode of the last SAVE_MEMBERS if there was one. */
    const struct members *members;
    const struct cluster_map *map; /* copied: of the last SAVE_MAP; NULL: none */
    struct log *log;               /* kept; may be NULL */
    struct table_copy *tables;     /* kept, and opened with the folder's number; may be NULL */
    uint16_t n_loops;              /* from 1 */
    struct node_limits limits;     /* node_limits_of gives those of production */
};

struct node_time {
    usec_t mono_us; /* at least one second; never falls */
    msec_t wall_ms;
    /* The time that the machine was suspended, which `mono_us` lacks. Leases count it. */
    msec_t asleep_ms;
};

/* `memory_bytes`: the node's budget. */
struct node_limits node_limits_of(const struct cluster_config *c, uint64_t memory_bytes);

/* Aborts when memory runs out. The first step of each loop is due at once. */
struct node *node_open(const struct node_options *o);
/* At any time, once nobody reads a WRITE or INSTALL any more. Does not touch the states, which the
 * shell closes. Accepts NULL. */
void node_close(struct node *n);

/* One turn of a loop: takes all `events`, steps the shards that they concern or that are due, and
 * appends to `out`. Returns the monotonic time in ms at which the next turn is due without events.
 * `now` must be read after the last of `events` has arrived: a lease is judged by it.
 */
msec_t node_step(struct node *n, uint16_t loop, struct mails *events, struct node_time now,
                 struct effects *out);

/* True: the message claims to come from node `*node` (0: from any node). If the sender's key proves
 * that, the shell sets mail.node of the REQUEST to it, or to NODE_ANY in place of 0. */
enum { NODE_ANY = UINT16_MAX };
bool node_claim(struct bytes message, node_id *node);

/* Performs a MAIL_TABLES, on a worker. */
void node_run_tables_job(struct board *b, struct mail *m);

/* Any thread. */
struct board *node_board(struct node *n);
/* Loop 0. True: the node has founded or joined, and has opened the shards that it started with. */
bool node_is_ready(const struct node *n);
/* The loop's thread. True: it got STOP and its shards are done. It may still be stepped. */
bool node_is_drained(const struct node *n, uint16_t loop);

#endif
