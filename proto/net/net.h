/* The state that the endpoints of a process share. Private to proto/net/. */
#ifndef PROTO_NET_NET_H
#define PROTO_NET_NET_H

#include "carrier.h"

#include <pthread.h>

struct net {
    pthread_mutex_t mutex; /* guards the mailboxes and their reference counts */
    struct mailbox *mailboxes;
    struct security *security; /* NULL: plain text */
    const struct carrier *carrier;
    void *carrier_state;
    listen_cb listen_bounded;     /* NULL: our own carrier */
    const struct subnet *subnets; /* of the peers of its servers */
    size_t n_subnets;             /* 0: any address */
    _Atomic uint64_t last_peer;   /* the highest connection id so far */
};

bool net_accepts(const struct net *n, struct ip address);

#endif
