/* libzmq as the carrier of a net's links and servers, with its own CURVE and ZAP.
 *
 * endpoint.h holds, with these differences:
 * - libzmq's threads do the I/O and the cryptography: one for all links, one for each server.
 * - A server does not bound or slow handshakes, and cannot close a connection. A revoked key gets
 *   ERR_DENIED for each message, and stays connected.
 * - A server reports the end of a connection only if a message came from it. It does not count a
 *   message that is too large. It drops and counts messages of several parts, and those of a peer
 *   that chose its own routing id.
 * - A bounded server takes an empty delimiter, and a routing id that no open connection has. It
 *   reads a paused key too: it keeps a backlog (backlog.h), and answers the rest with ERR_BUSY.
 * - A forked child must not touch the net.
 *
 * A program that links this carrier gets a getpid without a system call. */
#ifndef NET_LIBZMQ_H
#define NET_LIBZMQ_H

#include <net/endpoint.h>

/* For links and unbounded servers. Call it before the first server or link. ERR_IO. */
enum error_code net_use_libzmq(struct net *n, struct error *err);
/* For bounded servers, whatever carries the rest. */
void net_serve_clients_by_libzmq(struct net *n);

#endif
