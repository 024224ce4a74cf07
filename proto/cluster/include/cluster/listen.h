/* Endpoints that nodes and routers listen on, as the cluster file and `node add` take them. */
#ifndef CLUSTER_LISTEN_H
#define CLUSTER_LISTEN_H

#include <base/ip.h>

/* NULL for a "tcp://host:port" that others can connect to; otherwise a text saying what was
 * expected. */
const char *listen_mistake(const char *s);
/* 1 to 65535 without leading zeros, up to the end of the text. */
bool listen_is_port(const char *s);
/* True for an endpoint whose host is `localhost`, ::1 or in 127.0.0.0/8. */
bool listen_is_loopback(const char *s);
bool listen_is_ipv6(struct bytes s);
/* The address from which a process with this endpoint connects. False for a host name, which is not
 * looked up here. */
bool listen_source(const char *s, struct ip *out);

#endif
