#include "seal.h"

#include <sodium.h>
#include <stdlib.h>

enum {
    VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
    NONCE = crypto_secretbox_NONCEBYTES,
    OVERHEAD = NONCE + crypto_secretbox_MACBYTES
};
static const char *const PREFIXES[] = {[SEAL_REF] = "ref_", [SEAL_TOKEN] = "tok_"};

struct keys {
    uint8_t box[crypto_secretbox_KEYBYTES], nonce[crypto_generichash_KEYBYTES];
};

static struct keys keys_of(enum seal_kind kind, const struct cluster_source *source)
{
    _Static_assert(SOURCE_HASH_SIZE == crypto_kdf_KEYBYTES, "the hash is the master key");
    struct keys k;
    crypto_kdf_derive_from_key(k.box, sizeof k.box, kind, "seal-box", source->hash);
    crypto_kdf_derive_from_key(k.nonce, sizeof k.nonce, kind, "seal-siv", source->hash);
    return k;
}

static void *room(struct arena *arena, size_t size)
{
    void *p = arena_alloc(arena, size);
    if (!p)
        abort();
    return p;
}

const char *seal_make(enum seal_kind kind, const struct cluster_source *source,
                      struct bytes content, struct arena *arena)
{
    struct keys k = keys_of(kind, source);
    size_t len = OVERHEAD + content.len, prefix = strlen(PREFIXES[kind]);
    size_t size = sodium_base64_encoded_len(len, VARIANT);
    uint8_t *raw = room(arena, len);
    char *text = room(arena, prefix + size);
    crypto_generichash(raw, NONCE, content.data, content.len, k.nonce, sizeof k.nonce);
    crypto_secretbox_easy(raw + NONCE, content.data, content.len, raw, k.box);
    memcpy(text, PREFIXES[kind], prefix + 1);
    sodium_bin2base64(text + prefix, size, raw, len, VARIANT);
    return text;
}

bool seal_is(enum seal_kind kind, const char *text)
{
    return strncmp(text, PREFIXES[kind], strlen(PREFIXES[kind])) == 0 && !strchr(text, ':');
}

bool seal_open(enum seal_kind kind, const struct cluster_source *source, const char *text,
               struct arena *arena, struct bytes *content)
{
    if (!seal_is(kind, text))
        return false;
    text += strlen(PREFIXES[kind]);
    struct keys k = keys_of(kind, source);
    size_t size = strlen(text) + 1, len;
    uint8_t *raw = room(arena, size), *plain = room(arena, size);
    if (sodium_base642bin(raw, size, text, size - 1, NULL, &len, NULL, VARIANT) != 0 ||
        len < OVERHEAD ||
        crypto_secretbox_open_easy(plain, raw + NONCE, len - NONCE, raw, k.box) != 0)
        return false;
    plain[len - OVERHEAD] = '\0';
    *content = bytes_of(plain, len - OVERHEAD);
    return true;
}
