/* Outgoing messages. They wait for the end of the turn, so that libzmq's thread wakes once for all
 * of them. Their bytes count against their connection until libzmq frees them. */
#ifndef NET_ZMQ_PARCEL_H
#define NET_ZMQ_PARCEL_H

#include "sock.h"

/* The unsent bytes of one connection or key. It lives until its owner and all its parcels are done.
 */
struct unsent;
struct unsent *unsent_open(void);
void unsent_close(struct unsent *u);
size_t unsent_bytes(struct unsent *u);

/* Zero-initialised is empty. */
struct parcels {
    struct parcel *first, *last;
    /* Of a ROUTER: has the connection ended? Its routing id may then belong to another one. */
    bool (*is_gone)(void *ctx, uint64_t connection);
    void *ctx;
};

/* The receiver of a ROUTER's message. */
struct parcel_route {
    uint64_t connection;
    struct bytes id; /* its routing id; not empty */
    bool has_delimiter;
};

/* `route` is NULL for a DEALER. False: `u` has SEND_QUEUE_BYTES unsent. */
bool parcels_put(struct parcels *list, struct unsent *u, const struct parcel_route *route,
                 struct bytes message);
/* Empties the list. Returns the number of parcels whose connection was gone. */
size_t parcels_send(struct parcels *list, struct sock *s);
void parcels_drop(struct parcels *list);

#endif
