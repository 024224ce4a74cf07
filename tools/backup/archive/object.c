#include "object.h"

#include <base/hash.h>

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <xxhash.h>
#include <zstd.h>

#define MAGIC "oneidarc"
enum {
    AT_FORMAT = 8,
    AT_ARCHIVE = 12,
    AT_KEY = 20,
    AT_LENGTH = 28,
    AT_CHECKSUM = 36,
    LEVEL = 1,
    CHUNK_BYTES = 64 << 10,
    CHUNK_EXTRA = crypto_secretstream_xchacha20poly1305_ABYTES,
    STREAM_HEAD_BYTES = crypto_secretstream_xchacha20poly1305_HEADERBYTES,
};

void object_hash(struct bytes b, uint64_t seed, uint8_t out[OBJECT_HASH_BYTES])
{
    XXH128_canonical_t hash;
    XXH128_canonicalFromHash(&hash, XXH3_128bits_withSeed(b.data, b.len, seed));
    memcpy(out, hash.digest, OBJECT_HASH_BYTES);
}

/* The associated data: the head, then the name. */
static struct buf context_of(const uint8_t *head, const char *name)
{
    struct buf context = {0};
    buf_put(&context, head, OBJECT_HEAD_BYTES);
    buf_put(&context, name, strlen(name));
    return context;
}

static void compress(struct bytes content, struct buf *out)
{
    size_t room = ZSTD_compressBound(content.len);
    size_t len = ZSTD_compress(buf_reserve(out, room), room, content.data, content.len, LEVEL);
    assert(!ZSTD_isError(len) && "out of memory");
    out->len += len;
}

static void encrypt_stream(const struct archive_key *key, struct bytes context, struct bytes packed,
                           struct buf *out)
{
    crypto_secretstream_xchacha20poly1305_state state;
    size_t room = STREAM_HEAD_BYTES + packed.len + (packed.len / CHUNK_BYTES + 1) * CHUNK_EXTRA;
    (void)crypto_secretstream_xchacha20poly1305_init_push(&state, buf_reserve(out, room),
                                                          key->secret);
    out->len += STREAM_HEAD_BYTES;
    for (struct reader r = reader_of(packed); reader_left(&r);) {
        bool is_last = reader_left(&r) <= CHUNK_BYTES;
        struct bytes chunk = reader_take(&r, is_last ? reader_left(&r) : CHUNK_BYTES);
        (void)crypto_secretstream_xchacha20poly1305_push(
            &state, out->data + out->len, NULL, chunk.data, chunk.len, context.data, context.len,
            is_last ? crypto_secretstream_xchacha20poly1305_TAG_FINAL : 0);
        out->len += chunk.len + CHUNK_EXTRA;
    }
    sodium_memzero(&state, sizeof state);
}

void object_seal(uint64_t archive, const struct archive_key *key, const char *name,
                 struct bytes content, struct buf *out)
{
    uint8_t head[OBJECT_HEAD_BYTES] = MAGIC;
    bytes_store_u32(head + AT_FORMAT, OBJECT_FORMAT);
    bytes_store_u64(head + AT_ARCHIVE, archive);
    bytes_store_u64(head + AT_KEY, key ? key->id : 0);
    bytes_store_u64(head + AT_LENGTH, content.len);
    bytes_store_u32(head + AT_CHECKSUM, hash_checksum(bytes_of(head, AT_CHECKSUM)));
    buf_put(out, head, sizeof head);
    struct buf context = context_of(head, name), packed = {0};
    if (key) {
        compress(content, &packed);
        encrypt_stream(key, buf_bytes(&context), buf_bytes(&packed), out);
    } else {
        size_t start = out->len;
        uint8_t hash[OBJECT_HASH_BYTES];
        compress(content, out);
        object_hash(bytes_of(out->data + start, out->len - start), hash64(buf_bytes(&context)),
                    hash);
        buf_put(out, hash, sizeof hash);
    }
    buf_free(&context);
    buf_free(&packed);
}

/* Only the last chunk may be final, and it must be. */
static bool decrypt_stream(const struct archive_key *key, struct bytes context, struct bytes body,
                           struct buf *out)
{
    crypto_secretstream_xchacha20poly1305_state state;
    if (body.len <= STREAM_HEAD_BYTES ||
        crypto_secretstream_xchacha20poly1305_init_pull(&state, body.data, key->secret) != 0)
        return false;
    struct reader r = reader_of(body);
    bool ok = true;
    buf_reset(out);
    (void)buf_reserve(out, body.len);
    for (r.p += STREAM_HEAD_BYTES; ok && reader_left(&r);) {
        bool is_last = reader_left(&r) <= CHUNK_BYTES + CHUNK_EXTRA;
        struct bytes chunk = reader_take(&r, is_last ? reader_left(&r) : CHUNK_BYTES + CHUNK_EXTRA);
        unsigned long long len = 0;
        unsigned char tag = 0;
        ok = crypto_secretstream_xchacha20poly1305_pull(&state, out->data + out->len, &len, &tag,
                                                        chunk.data, chunk.len, context.data,
                                                        context.len) == 0 &&
             tag == (is_last ? crypto_secretstream_xchacha20poly1305_TAG_FINAL : 0);
        out->len += len;
    }
    sodium_memzero(&state, sizeof state);
    return ok;
}

static bool check_hash(struct bytes context, struct bytes body, struct bytes *packed)
{
    uint8_t hash[OBJECT_HASH_BYTES];
    if (body.len < sizeof hash)
        return false;
    *packed = bytes_of(body.data, body.len - sizeof hash);
    object_hash(*packed, hash64(context), hash);
    return memcmp(hash, body.data + packed->len, sizeof hash) == 0;
}

uint64_t object_archive(struct bytes sealed)
{
    return sealed.len < OBJECT_HEAD_BYTES ? 0 : bytes_load_u64(sealed.data + AT_ARCHIVE);
}

bool object_is_encrypted(struct bytes sealed)
{
    return sealed.len >= OBJECT_HEAD_BYTES && bytes_load_u64(sealed.data + AT_KEY) != 0;
}

/* The head's checksum tells damage from another format, archive or key. */
static enum error_code check_head(const struct object_reader *r, const char *name,
                                  struct bytes sealed, const struct archive_key **key,
                                  struct error *err)
{
    const uint8_t *head = sealed.data;
    if (sealed.len < OBJECT_HEAD_BYTES || memcmp(head, MAGIC, AT_FORMAT) != 0 ||
        bytes_load_u32(head + AT_CHECKSUM) != hash_checksum(bytes_of(head, AT_CHECKSUM)))
        return error_set(err, ERR_CORRUPT, "%s is damaged: it has no valid head", name);
    if (bytes_load_u32(head + AT_FORMAT) != OBJECT_FORMAT)
        return error_set(err, ERR_MISMATCH, "%s has format %" PRIu32 ": use a later release", name,
                         bytes_load_u32(head + AT_FORMAT));
    if (object_archive(sealed) != r->archive)
        return error_set(err, ERR_MISMATCH, "%s belongs to another archive", name);
    if (bytes_load_u64(head + AT_LENGTH) > r->content_max)
        return error_set(err, ERR_CORRUPT, "%s is damaged: it is too large", name);
    uint64_t id = bytes_load_u64(head + AT_KEY);
    size_t n_keys = r->keys ? r->keys->n : 0;
    if ((id == 0) != (n_keys == 0))
        return error_set(err, ERR_CORRUPT, "%s is %s, unlike its archive", name,
                         id ? "encrypted" : "not encrypted");
    for (size_t i = 0; i < n_keys; i++)
        if (r->keys->keys[i].id == id)
            *key = &r->keys->keys[i];
    if (id && !*key)
        return error_set(err, ERR_DENIED,
                         "%s needs the key with the id %016" PRIx64 ": add it to the key file",
                         name, id);
    return ERR_OK;
}

enum error_code object_unseal(const struct object_reader *r, const char *name, struct bytes sealed,
                              struct buf *out, struct error *err)
{
    const struct archive_key *key = NULL;
    enum error_code rc = check_head(r, name, sealed, &key, err);
    if (rc)
        return rc;
    struct bytes body = bytes_of(sealed.data + OBJECT_HEAD_BYTES, sealed.len - OBJECT_HEAD_BYTES);
    struct buf context = context_of(sealed.data, name);
    struct bytes packed = {0};
    bool ok = key ? decrypt_stream(key, buf_bytes(&context), body, r->scratch)
                  : check_hash(buf_bytes(&context), body, &packed);
    buf_free(&context);
    if (!ok)
        return error_set(err, ERR_CORRUPT,
                         "%s is damaged, cut short, or was stored under another name", name);
    if (key)
        packed = buf_bytes(r->scratch);
    size_t len = (size_t)bytes_load_u64(sealed.data + AT_LENGTH);
    if (ZSTD_decompress(buf_reserve(out, len), len, packed.data, packed.len) != len)
        return error_set(err, ERR_CORRUPT, "%s is damaged: it does not decompress", name);
    out->len += len;
    return ERR_OK;
}
