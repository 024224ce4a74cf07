/* A process's report on its keys, and on the nodes that it cannot connect to because of keys. */
#ifndef NET_SETUP_H
#define NET_SETUP_H

#include <cluster/config.h>
#include <net/endpoint.h>
#include <proto/status.h>

/* Lives in `arena`, and borrows from `c`. NULL: no memory. Any thread. */
Oneid__V1__StatusSetup *net_setup(struct net *n, const struct cluster_config *c,
                                  struct arena *arena);

#endif
