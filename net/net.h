/* The state that the endpoints of a process share. Private to net/. */
#ifndef PROTO_NET_NET_H
#define PROTO_NET_NET_H

#include <net/endpoint.h>

#include <pthread.h>

struct net {
    pthread_mutex_t mutex; /* guards the mailboxes and their reference counts */
    struct mailbox *mailboxes;
    struct security *security;  /* NULL: plain text */
    _Atomic uint64_t last_peer; /* the highest connection id so far */
};

#endif
