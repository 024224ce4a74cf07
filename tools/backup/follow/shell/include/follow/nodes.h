/* Links to the nodes of a cluster, with a key of the role backup. */
#ifndef FOLLOW_NODES_H
#define FOLLOW_NODES_H

#include <base/logger.h>
#include <cluster/map.h>
#include <net/endpoint.h>
#include <proto/envelope.h>

#include <stdatomic.h>

/* The part that threads share. */
struct nodes_access {
    const struct cluster_config *config;
    struct net *net;
    struct log *log;
    const atomic_bool *is_stopped; /* ends waits, with ERR_CANCELLED */
};

/* The caller sets all but `net`. `key_file` NULL: backup.key of the key folder. net_close ends it.
 */
enum error_code nodes_access_open(struct nodes_access *a, const char *key_file, struct error *err);

/* Of one thread. Zero it, and set `access`. */
struct nodes {
    const struct nodes_access *access;
    size_t n;
    struct nodes_link {
        node_id node;
        char endpoint[MAP_ENDPOINT_MAX];
        struct link *link; /* NULL: the endpoint is malformed */
        unsigned endings;
    } links[CLUSTER_NODES_MAX];
};

/* Has a link to each node of the cluster file and of the map, and to no other. The file's endpoint
 * counts first. `map` may be NULL. `only` not 0: to that node alone. */
void nodes_connect(struct nodes *n, const struct cluster_map *map, node_id only);
void nodes_close(struct nodes *n);

/* Never blocks. False: there is no connection now. */
bool nodes_send(struct nodes *n, node_id to, struct bytes message);
/* Says why there is no connection. ERR_DENIED: the node seems to refuse the key. */
enum error_code nodes_explain(const struct nodes *n, node_id node, struct error *err);
/* Until a message may have come, `fd` is readable (-1: none), or the time is over. */
void nodes_wait(struct nodes *n, int fd, msec_t timeout_ms);
/* False: nothing more until the next wait. Close the frame. */
bool nodes_receive(struct nodes *n, node_id *from, struct frame *frame);
/* Returns a node whose connection has ended since it was last returned; 0: none. */
node_id nodes_take_lost(struct nodes *n);

/* A request that nodes_ask sends, and its result. */
struct nodes_question {
    node_id node;
    struct envelope request; /* nodes_ask chooses its id */
    bool is_sent, is_over;
    struct frame frame;     /* the caller closes it */
    struct envelope answer; /* borrows from `frame` */
    struct error error;     /* also of a refusal */
};
/* Waits for all answers, for `patience_ms`. A node without a connection gets `connect_ms`. */
void nodes_ask(struct nodes *n, struct nodes_question *list, size_t count, msec_t connect_ms,
               msec_t patience_ms);

/* Takes the newest map of the nodes that answer, and connects to its nodes. ERR_DENIED: they refuse
 * the key. ERR_MISMATCH: they are of another cluster. ERR_UNAVAILABLE: none answers. */
enum error_code nodes_find_map(struct nodes *n, struct cluster_map *out, struct error *err);

uint64_t nodes_random(void);

#endif
