/* The allowed-keys file, the same for every process of a cluster.
 *
 *   # a comment
 *   <public key> <role>[,<role>] <name> [requests_per_second=N] [in_flight=N] [message_kb=N]
 *                [fields=A,B] [mask=A,B] [write=A,B] [watch=A,B]      (grant.h)
 *   #+ <public key> backup <name>
 *
 * It says which keys may do what, and by which keys the servers `node-1`, `router-1`, ... are
 * known. Several keys may have one name: while a key is being changed, both the old and the new one
 * are valid. A list is immutable. */
#ifndef PROTO_TRUST_H
#define PROTO_TRUST_H

#include <net/key.h>
#include <proto/role.h>

enum { TRUST_FILE_MAX = 1 << 20, TRUST_KEYS_MAX = 4096 };

/* Begins a line with the role backup. Releases without that role would call the list damaged; so
 * they see a comment. */
#define TRUST_BACKUP_PREFIX "#+"

struct trusted {
    char key[KEY_SIZE];
    char name[KEY_NAME_MAX + 1];
    char fingerprint[FINGERPRINT_SIZE];
    unsigned roles; /* with those that they include */
    struct key_limits limits;
    struct grant *grant; /* NULL: unrestricted. The list holds it */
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

#endif
