/* The keys of a process, as servers and links use them (security.c). Private to proto/net/. */
#ifndef PROTO_KEYRING_H
#define PROTO_KEYRING_H

#include "zmtp/curvezmq.h"

#include <base/clock.h>
#include <net/security.h>

#include <pthread.h>

enum { SERVER_KEYS_MAX = 8, KEYS_MAX = 1 << 16 };

/* Every key that was ever on the list, so that its number stays. */
struct key_state {
    struct trusted who; /* roles 0: not on the list any more. Holds its grant */
};

enum refusal { REFUSED_UNKNOWN, REFUSED_HANDSHAKE, REFUSED_REVOKED, REFUSED_ROLE, REFUSED_LIMIT };
enum { REFUSALS = REFUSED_LIMIT + 1 };

struct known {
    char *endpoint, *name;
    char (*keys)[KEY_SIZE]; /* where there is no name */
    size_t n_keys;
    enum link_trouble trouble; /* as its links have last reported */
};

struct security {
    struct curve_keys own;
    char fingerprint[FINGERPRINT_SIZE]; /* of `own` */
    struct log *log;
    char *allowed; /* NULL: none */
    bool serves;
    pthread_mutex_t mutex; /* guards all below, but the counters */
    struct known *servers;
    size_t n_servers;
    struct trust_list *trust;
    struct error failure; /* of the last reload; its code is ERR_OK if `trust` is of that file */
    struct key_state *keys;
    size_t n_keys, cap_keys;
    msec_t logged_ms[REFUSALS]; /* 0: never */
    uint64_t unlogged[REFUSALS];
    struct security_counters counters;
    _Atomic uint64_t epoch; /* rises when the keys of servers may have changed */
    _Atomic bool is_member; /* the list gives `own` the role node */
    pthread_t thread;       /* watches the allowed-keys file */
    bool started;
    int stop_fd;           /* readable: the thread ends */
    uint64_t signature[4]; /* of the file that was read last: device, inode, size, time */
    bool must_retry;       /* the last read failed for a reason other than the content */
};

void security_close(struct security *s);
/* Counts, and logs a line a second of each kind. Without the mutex held; fields may be "". */
void security_note(struct security *s, enum refusal kind, const char *name, const char *fingerprint,
                   const char *why);
/* The roles of the key with this number, as of now. False: not on the list (any more),
 * and that has been noted. */
bool security_identify(struct security *s, uint32_t number, struct sender *out);
/* N if the sender's key is named node-N, else 0. */
unsigned security_node_of(struct security *s, const struct sender *from);
/* Its role does not allow what it asked for. */
void security_note_role(struct security *s, const struct sender *from, unsigned role);
/* Decides a handshake, and counts or logs the outcome. True: the key is listed with `role` or with
 * `guests`. */
bool security_admit(struct security *s, const uint8_t key[CURVE_KEY], unsigned role,
                    unsigned guests, const char *address, uint32_t *number);
/* The keys by which the server there is known, as of now. */
size_t security_server_keys(struct security *s, const char *endpoint, char (*out)[KEY_SIZE],
                            size_t max);
/* Keeps a link's trouble for the status, and logs a new one. */
void security_note_link(struct security *s, const char *endpoint, enum link_trouble trouble);
/* Reads the allowed-keys file again, if it has changed. */
void security_reload(struct security *s);

#endif
