/* The allowed-keys file, the same for every process of a cluster.
 *
 *   # a comment
 *   <public key> <role>[,<role>] <name> [requests_per_second=N] [in_flight=N] [message_kb=N]
 *                [fields=A,B] [mask=A,B] [write=A,B] [watch=A,B]      (grant.h)
 *   #+ <public key> backup <name>
 *
 * It says which keys may do what, and by which keys the servers `node-1`, `router-1`, ... are
 * known. Several keys may have one name: while a key is being changed, both the old and the new one
 * are valid. A list is immutable.
 *
 * A bad line is left out, and all other lines count. It never leaves a key more than was meant: its
 * key is left out wherever else it stands, and so is the key of a line that it may continue. */
#ifndef PROTO_TRUST_H
#define PROTO_TRUST_H

#include <net/key.h>
#include <proto/role.h>

enum { TRUST_FILE_MAX = 1 << 20, TRUST_KEYS_MAX = 4096, TRUST_MISTAKES_KEPT = 16 };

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
    unsigned line;       /* in the file, from 1 */
};

struct trust_list {
    struct trusted *keys; /* in the file's order */
    size_t n;
    size_t n_mistakes;                          /* bad lines */
    struct error mistakes[TRUST_MISTAKES_KEPT]; /* the first: "path:line:column: expected ..." */
};

/* Leaves out bad lines. ERR_CONFIG: it has too many keys. */
enum error_code trust_scan(const char *path, struct bytes text, struct trust_list **out,
                           struct error *err);
/* As trust_scan, but a bad line is ERR_CONFIG. */
enum error_code trust_parse(const char *path, struct bytes text, struct trust_list **out,
                            struct error *err);
/* As trust_scan. */
enum error_code trust_read(const char *path, struct trust_list **out, struct error *err);
void trust_free(struct trust_list *t);

/* Equal for lists that allow the same, whatever their order and comments. */
uint64_t trust_digest(const struct trust_list *t);
/* N of the name node-N, else 0. */
unsigned trust_node_of_name(const char *name);

/* NULL: it is not trusted. */
const struct trusted *trust_find(const struct trust_list *t, const char *key);
/* Copies the keys of the named server, in the file's order, as far as they fit; each has KEY_SIZE
 * bytes. Returns their number. */
size_t trust_server_keys(const struct trust_list *t, const char *name, char (*out)[KEY_SIZE],
                         size_t max);

#endif
