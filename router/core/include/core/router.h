/* The router as a core: no clock, socket, file or thread. Events come in by these functions, and
 * effects leave by the ports (ports.h). The same seed and events give the same effects.
 *
 * One thread drives it in turns: router_begin_turn, any number of router_on_*, router_end_turn. The
 * end of a turn sends one message for each shard and lane, and one for each client message that has
 * new answers.
 *
 * The way of a request through the files:
 *
 *   intake.c    queues the message by its key, and decodes it as far as share.c allows
 *   router.c    picks the kind of each request
 *   gate.c      checks its role and grant, and later its answer; callers.c and audit.c note them
 *   tasks.c     holds it while it is in flight; timers.c has its timer
 *   sagas.c     events and people (starts.c, idcache.c, firsts.c); other kinds are gathers.c,
 *               watch_batches.c, map_requests.c, listing.c and status_polls.c
 *   shards.c    batches its commands, picks the replica, and matches the replies
 *   nodes.c     sends them
 *   answers.c   batches the answers for the client
 *
 * In the background map_cache.c follows the cluster map, sweeps.c visits the shards, and
 * catalogue_sync.c keeps schemas.c and the shards up to date. */
#ifndef ROUTE_ROUTER_H
#define ROUTE_ROUTER_H

#include <base/logger.h>
#include <core/figures.h>
#include <core/ports.h>

struct router;

/* All but the last are at least 1. */
struct router_limits {
    uint32_t tasks;        /* requests in flight, 2 to 65535; one key gets at most half */
    uint32_t queue_ms;     /* a request that could not start for this long is answered BUSY */
    uint32_t batches;      /* sent batches that a reply may still come for; of 64 shards */
    uint32_t first_sets;   /* of the table of first meetings; a power of two */
    size_t cache_bytes;    /* of the identity cache */
    uint32_t sweep_ms;     /* between two rounds of sweeps */
    uint32_t sweep_quiet;  /* quiet shards in a round, at least */
    uint32_t sweep_rows;   /* of one sweep */
    uint32_t sweep_age_ms; /* sweeps finish merges that are older */
    uint32_t report_ms;    /* between two reports of listing.c; 0: it sends none */
    uint32_t late_ms;      /* the time that a command should wait at its shard, at most */
    uint32_t least_window; /* commands of a lane that may be at a shard, however slow it is */
    uint32_t stall_ms;     /* without any answer in a lane, its batches count as lost */
    uint32_t doublings;    /* of the wait before asks.c repeats an unanswered command */
};
/* The limits of a real router. */
struct router_limits router_limits_of(const struct cluster_config *config);

/* The router keeps all pointers. */
struct router_options {
    const struct cluster_config *config;
    uint16_t id;
    struct log *log; /* may be NULL */
    const struct router_ports *ports;
    void *ctx; /* of the ports */
    uint64_t seed;
    uint32_t generation; /* it takes no map of an earlier one */
    struct router_limits limits;
};

struct router_time {
    usec_t mono_us; /* at least 1000; never goes back */
    msec_t wall_ms;
};

/* Opens links to the nodes of the cluster file. ERR_NOMEM, or the error of open_link. */
enum error_code router_open(const struct router_options *o, struct router_time now,
                            struct router **out, struct error *err);
/* Answers open requests with ERR_SHUTDOWN and closes the links. Takes NULL. */
void router_close(struct router *r);

void router_begin_turn(struct router *r, struct router_time now);
/* Messages are borrowed, and may be any bytes. Only while router_takes_messages. */
void router_on_client(struct router *r, const struct router_client *from, struct bytes message);
/* The connection has closed. */
void router_on_gone(struct router *r, const struct router_client *gone);
void router_on_node(struct router *r, node_id from, struct bytes message);
void router_on_link_up(struct router *r, node_id node);
void router_on_link_ended(struct router *r, node_id node);
/* The transport has dropped `n` more messages of clients. */
void router_on_dropped(struct router *r, uint64_t n);
/* Runs due timers and sends. Links open and close only here. Returns the monotonic time at which
 * the next turn is due without an event. That is this turn's time only if requests can start. */
msec_t router_end_turn(struct router *r);
/* Before a stop: makes the next turn report the counts that shard 0 lacks. False: there are none.
 */
bool router_hasten_report(struct router *r);

/* False: the router is not ready; clients' messages must wait. */
bool router_is_listening(const struct router *r);
/* Also true once it has lacked a map for a second. It then answers STATUS, so that an operator
 * learns the cause, and sends all other requests to the next router. */
bool router_takes_messages(const struct router *r);
/* The generation that a restore has begun since the router's map; 0: none. All that the router
 * knows is then wrong, and no node takes its commands. Close it, and open one of that generation.
 */
uint32_t router_later_generation(const struct router *r);
const struct router_figures *router_figures(const struct router *r);

#endif
