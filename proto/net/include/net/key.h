/* CURVE keys: pairs made, kept in files, and shown. Public keys are written in Z85, 40 characters.
 *
 * A key file is text, mode 0600, one pair; its lines are `name NAME`, `public KEY`, `secret KEY`
 * and comments that begin with "# ". Files that others than the owner may read are refused. */
#ifndef PROTO_KEY_H
#define PROTO_KEY_H

#include <base/bytes.h>
#include <base/error.h>
#include <proto/role.h>

enum { KEY_LEN = 40, KEY_SIZE = KEY_LEN + 1, KEY_FILE_MAX = 4096 };

struct key_pair {
    char name[KEY_NAME_MAX + 1];
    char public_key[KEY_SIZE], secret_key[KEY_SIZE];
};

/* 40 characters of Z85 that are a number. */
bool key_is_valid(struct bytes text);
/* 1 to KEY_NAME_MAX of a-z 0-9 - _ . and not a "." in front. */
bool key_name_is_valid(struct bytes name);
/* The short form of a key, for people to compare: 80 bits of its BLAKE2b hash, in hex. */
void key_fingerprint(const char *public_key, char out[FINGERPRINT_SIZE]);

enum error_code key_pair_make(const char *name, struct key_pair *out, struct error *err);
/* Derives the public key. False: the text is not a secret key. */
bool key_public_of(const char *secret_key, char out[KEY_SIZE]);
/* Makes the file, synced. ERR_USAGE: it is there already. */
enum error_code key_pair_save(const struct key_pair *pair, const char *path, struct error *err);
enum error_code key_pair_load(const char *path, struct key_pair *out, struct error *err);
/* From memory, `path` is only named. ERR_CONFIG with path:line: and what was expected. */
enum error_code key_pair_parse(const char *path, struct bytes text, struct key_pair *out,
                               struct error *err);
/* Wipes the secret. */
void key_pair_wipe(struct key_pair *pair);

/* Reads a whole file of public keys. ERR_CONFIG: it has more than `max` bytes, or other users may
 * change or replace it. */
enum error_code key_read_file(const char *path, size_t max, struct buf *out, struct error *err);
/* The same for a secret of at most KEY_FILE_MAX bytes, which other users must not read either. */
enum error_code key_read_secret(const char *path, struct buf *out, struct error *err);

#endif
