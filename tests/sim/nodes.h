/* The simulated shell of the real node core, the counterpart of node/host: processes, loops and
 * links. Nodes are numbered from 0; the node id is one more. */
#ifndef SIM_NODES_H
#define SIM_NODES_H

#include "sim.h"

void nodes_open(struct world *w);
void nodes_close(struct world *w);

void nodes_start(struct sim_node *n);
/* Asks the process to end. It starts again a while after it has drained. */
void nodes_stop(struct sim_node *n);
void nodes_crash(struct sim_node *n, msec_t down_ms);
/* A crash point, `weight` times as likely as one within a turn. True: the process has ended. */
bool nodes_may_crash(struct sim_node *n, uint32_t weight);
/* Both crash the node. It loses its whole folder, or only its states. */
void nodes_wipe(struct sim_node *n);
void nodes_damage(struct sim_node *n);
/* In a while the node's link to `other` ends. */
void nodes_end_link(struct sim_node *n, uint32_t other);

/* The node's monotonic clock. */
msec_t nodes_mono_ms(const struct sim_node *n);
/* An event that is void if the node crashes or starts before it. */
struct event *nodes_schedule(struct sim_node *n, msec_t in_ms, enum event_kind kind);
void nodes_on_event(struct world *w, const struct event *e);
/* Both take their argument. */
void nodes_post(struct sim_node *n, struct mail *m);
void nodes_on_packet(struct world *w, struct packet *p, enum event_kind kind);
/* Sends a command that no router waits for. A read allows a stale answer. */
void nodes_inject(struct sim_node *n, uint32_t shard, const struct command *c);

#endif
