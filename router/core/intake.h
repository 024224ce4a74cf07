/* The queues in front of the task table: one for each key, served by deficit round robin (Shreedhar
 * and Varghese, 1995). A turn is a round, and share.h keeps the accounts.
 *
 * A message waits undecoded, and its requests are decoded one by one as they start. A query that
 * must wait steps aside, so that the key's events and profiles pass it. A request that has waited
 * for limits.queue_ms is answered BUSY. */
#ifndef ROUTE_INTAKE_H
#define ROUTE_INTAKE_H

#include "tasks.h"

enum { INTAKE_BUCKETS = 1024 };

struct intake_hooks {
    /* Checks the request, and returns a task for it that has not started. NULL: see `err`. */
    struct task *(*admit)(void *ctx, struct client_message *c, struct request *q, msec_t time_ms,
                          struct error *err);
    void *ctx;
};

struct intake {
    struct turn *turn;
    struct tasks *tasks;
    const struct cluster_map *map;
    struct answers *answers;
    struct intake_hooks hooks;
    LIST_HEAD(flow_bucket, flow) flows[INTAKE_BUCKETS]; /* a hash table */
    TAILQ_HEAD(, flow) active;                          /* the flows that need a turn */
    size_t n_waiting;                                   /* requests */
    uint64_t last_flow;                                 /* the id of the last sender */
    msec_t last_ms, other_ms; /* of its last message, and of the last one of another sender */
    msec_t wake_ms;           /* the next turn is due; this turn's time: at once */
    struct arena arena, reader_arena; /* of one request */
};

/* `in` is zeroed. */
void intake_init(struct intake *in, struct tasks *tasks, const struct cluster_map *map,
                 struct intake_hooks hooks);
/* After tasks_close. Answers waiting requests with ERR_SHUTDOWN. Accepts a zeroed intake. */
void intake_close(struct intake *in);

/* Borrows the message, which may be any bytes. Aborts when memory runs out. */
void intake_take(struct intake *in, const struct router_client *from, struct bytes message);
/* Drops the connection's waiting requests and its running queries. */
void intake_forget(struct intake *in, const struct router_client *gone);
/* Runs one round, and sets `wake_ms`. */
void intake_serve(struct intake *in);

#endif
