/* The IPv4 address of an endpoint, and host name lookups that do not block. */
#ifndef PROTO_NET_ADDRESS_H
#define PROTO_NET_ADDRESS_H

#include <netinet/in.h>
#include <stdbool.h>

enum { HOST_SIZE = 256 };

struct address {
    char name[HOST_SIZE];  /* "": the host is numeric */
    struct sockaddr_in ip; /* port 0 stands for "*" */
    bool is_known;         /* `ip` holds the host */
    struct lookup *lookup; /* NULL: none is in progress */
};

/* False: the text is not "tcp://HOST:PORT". */
bool address_init(struct address *a, const char *endpoint);
/* Abandons a lookup that is in progress. */
void address_close(struct address *a);
/* Blocks. Returns is_known. */
bool address_resolve(struct address *a);
/* Starts a lookup on a short-lived thread, unless the host is numeric or a lookup is in progress.
 */
void address_refresh(struct address *a);
/* Takes the result of a finished lookup. A failed one leaves the old address. */
void address_update(struct address *a);

#endif
