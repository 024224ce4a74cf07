/* The roles and limits of a key, as plain values. proto/net/ reads them from the allowed-keys file.
 */
#ifndef PROTO_ROLE_H
#define PROTO_ROLE_H

#include <proto/grant.h>

enum {
    ROLE_READER = 1 << 0, /* asks: profiles, segments, counts, lists, watches */
    ROLE_WRITER = 1 << 1, /* sends events; a reader as well */
    ROLE_ADMIN = 1 << 2,  /* defines and drops segments, exports, operates; a writer as well */
    ROLE_NODE = 1 << 3,   /* nodes and routers, among themselves */
    ROLE_BACKUP = 1 << 4, /* copies states and logs from nodes; nothing at routers */
    ROLE_ALL = ROLE_READER | ROLE_WRITER | ROLE_ADMIN | ROLE_NODE | ROLE_BACKUP
};
enum {
    KEY_NAME_MAX = 64,     /* bytes of a key's name, without the NUL */
    FINGERPRINT_SIZE = 21, /* 20 hex digits and a NUL */
};
/* The default rate of a key whose only role is reader. */
enum { READER_REQUESTS_PER_SECOND = 200 };

/* The limits of one key. */
struct key_limits {
    uint32_t requests_per_second; /* 0: any number; a burst of one second's is allowed */
    uint32_t in_flight;           /* requests without an answer; 0: the role's default */
    uint32_t message_kb;          /* size of one message; 0: the role's default */
};

/* The terms on which a router serves a key. */
struct key_terms {
    struct grant *grant;          /* NULL: unrestricted */
    uint32_t requests_per_second; /* 0: any number */
};

/* "reader", "writer", ... of a single bit. */
const char *role_name(unsigned role);
/* Bits of "reader,node", with what they include; 0: not a list of roles. */
unsigned roles_of(struct bytes text);

#endif
