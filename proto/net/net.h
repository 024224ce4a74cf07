/* The state that the endpoints of a process share. Private to proto/net/. */
#ifndef PROTO_NET_NET_H
#define PROTO_NET_NET_H

#include <net/endpoint.h>

#include <pthread.h>

struct net {
    pthread_mutex_t mutex; /* guards the mailboxes and their reference counts */
    struct mailbox *mailboxes;
    struct security *security; /* NULL: plain text */
    const struct carrier *carrier;
    void *carrier_state;
    const struct subnet *subnets; /* of the peers of unbounded servers */
    size_t n_subnets;             /* 0: any address */
    _Atomic uint64_t last_peer;   /* the highest connection id so far */
};

bool net_accepts(const struct net *n, struct ip address);

#endif
