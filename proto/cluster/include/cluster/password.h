/* Passwords of accounts, by Argon2id. A hash takes 64 MiB and about 0.1 s. Any thread. */
#ifndef CLUSTER_PASSWORD_H
#define CLUSTER_PASSWORD_H

#include <base/bytes.h>

enum {
    PASSWORD_MIN = 10,  /* characters */
    PASSWORD_MAX = 256, /* bytes */
    PASSWORD_HASH_SIZE = 128,
    PASSWORD_MADE_SIZE = 24
};

/* Says why it cannot be a new password. NULL: it can. */
const char *password_mistake(struct bytes password);
/* 100 random bits, easy to type. False: no random numbers. */
bool password_make(char out[PASSWORD_MADE_SIZE]);
/* False: no memory. */
bool password_hash(struct bytes password, char out[PASSWORD_HASH_SIZE]);
/* Only a hash of our own cost counts, so that all take the same time and memory. */
bool password_is_hash(const char *text);
/* `hash` "": false, after the same work. */
bool password_matches(const char *hash, struct bytes password);
void password_wipe(void *memory, size_t size);

#endif
