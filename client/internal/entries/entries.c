/* A sealed secret is a random nonce, and then the output of XChaCha20-Poly1305. */
#include <entries/entries.h>

#include <base/arena_must.h>
#include <base/coded.h>
#include <cluster/password.h>
#include <proto/directory.h>

#include <sodium.h>
#include <stdio.h>

enum {
    NONCE = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
    OVERHEAD = NONCE + crypto_aead_xchacha20poly1305_ietf_ABYTES
};

/* Such as "account li". It is the associated data of the entry's secret. */
struct entry_title {
    char text[DIRECTORY_NAME_MAX + 16];
};

static struct entry_title title_of(enum oneid_entry_kind kind, const char *name)
{
    struct entry_title t;
    const struct directory_kind *known = directory_kind(kind);
    (void)snprintf(t.text, sizeof t.text, "%s %s", known ? known->name : "entry", name);
    return t;
}

/* Zeroed, and with room for a NUL. */
static uint8_t *room_for(struct arena *arena, size_t len)
{
    return arena_must_zero(arena, len + 1);
}

struct oneid_str entry_seal(const struct gateways_secret *s, enum oneid_entry_kind kind,
                            const char *name, struct bytes clear, struct arena *arena)
{
    struct entry_title t = title_of(kind, name);
    uint8_t *out = room_for(arena, clear.len + OVERHEAD);
    randombytes_buf(out, NONCE);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(out + NONCE, NULL, clear.data, clear.len,
                                                     (const uint8_t *)t.text, strlen(t.text), NULL,
                                                     out, s->sealing);
    return (struct oneid_str){(const char *)out, clear.len + OVERHEAD};
}

enum error_code entry_unseal(const struct gateways_secret *s, const struct oneid_directory_entry *e,
                             struct arena *arena, struct bytes *clear, struct error *err)
{
    struct entry_title t = title_of(e->kind, e->name);
    const uint8_t *sealed = (const uint8_t *)e->secret.data;
    uint8_t *out = room_for(arena, e->secret.len);
    if (!s || e->secret.len < OVERHEAD ||
        crypto_aead_xchacha20poly1305_ietf_decrypt(out, NULL, NULL, sealed + NONCE,
                                                   e->secret.len - NONCE, (const uint8_t *)t.text,
                                                   strlen(t.text), sealed, s->sealing) != 0)
        return error_set(
            err, ERR_CONFIG,
            CODED(entry_secret_differs,
                  "%s: this machine lacks the gateways.secret that encrypted it; copy the "
                  "same file to all gateways and operators"),
            t.text);
    *clear = bytes_of(out, e->secret.len - OVERHEAD);
    return ERR_OK;
}

/* Takes the value. */
static struct oneid_entry_change change_of(enum oneid_entry_kind kind, const char *name,
                                           struct buf *value, struct arena *arena)
{
    struct oneid_entry_change c = {.size = sizeof c, .kind = kind, .value.len = value->len};
    c.name = memcpy(room_for(arena, strlen(name)), name, strlen(name) + 1);
    c.value.data = memcpy(room_for(arena, value->len), value->data, value->len);
    buf_free(value);
    return c;
}

struct oneid_entry_change entry_of_account(const struct gateways_secret *s, const struct account *a,
                                           struct arena *arena)
{
    struct account shown = *a;
    struct buf value = {0};
    shown.password = NULL;
    account_write(&shown, &value);
    struct oneid_entry_change c = change_of(ONEID_ENTRY_ACCOUNT, a->name, &value, arena);
    c.guide = a->role == ACCOUNT_GUIDE;
    if (a->password)
        c.secret = entry_seal(s, c.kind, c.name, bytes_of_str(a->password), arena);
    return c;
}

struct oneid_entry_change entry_of_source(const struct cluster_source *source, struct arena *arena)
{
    struct buf value = {0};
    source_write(source, &value);
    return change_of(ONEID_ENTRY_SOURCE, source->name, &value, arena);
}

enum error_code entry_read_account(const struct gateways_secret *s,
                                   const struct oneid_directory_entry *e, struct arena *arena,
                                   struct account *out, struct error *err)
{
    struct entry_title t = title_of(e->kind, e->name);
    struct bytes hash = {0};
    enum error_code rc =
        account_parse(t.text, bytes_of(e->value.data, e->value.len), arena, out, err);
    if (rc == ERR_OK && (strcmp(out->name, e->name) != 0 || out->password))
        return error_set(err, ERR_CONFIG, "%s: expected its own name, and no password", t.text);
    if (rc != ERR_OK || !s || e->secret.len == 0)
        return rc;
    rc = entry_unseal(s, e, arena, &hash, err);
    out->password = (const char *)hash.data;
    if (rc == ERR_OK && (hash.len >= PASSWORD_HASH_SIZE || !password_is_hash(out->password)))
        return error_set(err, ERR_CONFIG, "%s: its secret is no hash; set its password", t.text);
    return rc;
}

enum error_code entry_check_source(const struct cluster_source *source, struct error *err)
{
    if (source->token_secret_file)
        return error_set(err, ERR_CONFIG,
                         "source %s: the directory names no files; keep a source with "
                         "token_secret_file in the file of sources",
                         source->name);
    if (strncmp(source->name, ACCOUNT_SPELLED_PREFIX, strlen(ACCOUNT_SPELLED_PREFIX)) == 0)
        return error_set(err, ERR_CONFIG,
                         "source %s: only the names of accounts begin with " ACCOUNT_SPELLED_PREFIX,
                         source->name);
    return ERR_OK;
}

enum error_code entry_read_source(const struct oneid_directory_entry *e, struct arena *arena,
                                  struct cluster_source *out, struct error *err)
{
    struct entry_title t = title_of(e->kind, e->name);
    enum error_code rc =
        source_parse(t.text, bytes_of(e->value.data, e->value.len), arena, out, err);
    if (rc == ERR_OK && strcmp(out->name, e->name) != 0)
        return error_set(err, ERR_CONFIG, "%s: expected its own name", t.text);
    return rc == ERR_OK ? entry_check_source(out, err) : rc;
}
