/* A gateway's listening socket. Gateways of one cluster file with the same address and settings
 * share their port, and the kernel deals the connections. */
#ifndef HTTP_LISTENER_H
#define HTTP_LISTENER_H

#include <http/gateway.h>

/* The caller takes both descriptors, and closes `claim_fd` no earlier than `fd`. `claim_fd` keeps a
 * second copy of this gateway off a shared port; otherwise it is -1. */
enum error_code listener_bind(const struct gateway *g, int *fd, int *claim_fd, struct error *err);

#endif
