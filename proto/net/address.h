/* The addresses of an endpoint, and host name lookups that do not block. */
#ifndef PROTO_NET_ADDRESS_H
#define PROTO_NET_ADDRESS_H

#include <base/ip.h>

struct address {
    struct ip_host host;
    uint16_t port; /* 0 stands for "*" */
    struct ip known[IP_LOOKUP_MAX];
    size_t n_known;        /* 0: the name has not been found yet */
    struct lookup *lookup; /* NULL: none is in progress */
};

/* False: the text is not "tcp://HOST:PORT". */
bool address_init(struct address *a, const char *endpoint);
/* Abandons a lookup that is in progress. */
void address_close(struct address *a);
/* Blocks. False: no address is known. */
bool address_resolve(struct address *a);
/* Starts a lookup on a short-lived thread, unless the host is numeric or a lookup is in progress.
 */
void address_refresh(struct address *a);
/* Takes the result of a finished lookup. A failed one leaves the old addresses. */
void address_update(struct address *a);

#endif
