/* The servers of libzmq: a ROUTER socket, with its ZAP handler on the owner's thread. */
#ifndef NET_ZMQ_ROUTER_H
#define NET_ZMQ_ROUTER_H

#include "carrier.h"

struct server *rsock_open(struct net *n, struct ip_port at, size_t max_message);
struct server *rsock_open_bounded(struct net *n, struct ip_port at, size_t max_message);

#endif
