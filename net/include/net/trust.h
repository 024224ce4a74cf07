/* The allowed-keys file, the same for every process of a cluster.
 *
 *   # a comment
 *   <public key> <role>[,<role>] <name> [requests_per_second=N] [in_flight=N] [message_kb=N]
 *                [fields=A,B] [mask=A,B] [write=A,B] [watch=A,B]      (grant.h)
 *
 * It says which keys may do what, and by which keys the servers `node-1`, `router-1`, ... are
 * known. Several keys may have one name: while a key is being changed, both the old and the new one
 * are valid. A list is immutable. */
#ifndef PROTO_TRUST_H
#define PROTO_TRUST_H

#include <proto/grant.h>
#include <proto/key.h>

enum {
    ROLE_READER = 1 << 0, /* asks: profiles, segments, counts, lists, watches */
    ROLE_WRITER = 1 << 1, /* sends events; a reader as well */
    ROLE_ADMIN = 1 << 2,  /* defines and drops segments, exports, operates; a writer as well */
    ROLE_NODE = 1 << 3,   /* nodes and routers, among themselves */
    ROLE_ALL = ROLE_READER | ROLE_WRITER | ROLE_ADMIN | ROLE_NODE
};
enum { TRUST_FILE_MAX = 1 << 20, TRUST_KEYS_MAX = 4096 };
/* The default rate of a key whose only role is reader. */
enum { READER_REQUESTS_PER_SECOND = 200 };

/* The limits of one key. */
struct key_limits {
    uint32_t requests_per_second; /* 0: any number; a burst of one second's is allowed */
    uint32_t in_flight;           /* requests without an answer; 0: the role's default */
    uint32_t message_kb;          /* size of one message; 0: the role's default */
};

struct trusted {
    char key[KEY_SIZE];
    char name[KEY_NAME_MAX + 1];
    char fingerprint[FINGERPRINT_SIZE];
    unsigned roles; /* with those that they include */
    struct key_limits limits;
    struct grant *grant; /* NULL: unrestricted. The list holds it */
};

/* The terms on which a router serves a key. */
struct key_terms {
    struct grant *grant;          /* NULL: unrestricted */
    uint32_t requests_per_second; /* 0: any number */
};

struct trust_list {
    struct trusted *keys; /* in the file's order */
    size_t n;
};

/* ERR_CONFIG with "path:line:column: " and what was expected. */
enum error_code trust_parse(const char *path, struct bytes text, struct trust_list **out,
                            struct error *err);
enum error_code trust_read(const char *path, struct trust_list **out, struct error *err);
void trust_free(struct trust_list *t);

/* NULL: it is not trusted. */
const struct trusted *trust_find(const struct trust_list *t, const char *key);
/* Copies the keys of the named server, in the file's order, as far as they fit; each has KEY_SIZE
 * bytes. Returns their number. */
size_t trust_server_keys(const struct trust_list *t, const char *name, char (*out)[KEY_SIZE],
                         size_t max);

/* "reader", "writer", ... of a single bit. */
const char *role_name(unsigned role);
/* Bits of "reader,node", with what they include; 0: not a list of roles. */
unsigned roles_of(struct bytes text);

#endif
