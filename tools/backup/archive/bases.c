/* Stores and reads bases: the pieces of each copy, and the manifest that makes them visible. */
#include "ahead.h"

#include <base/file.h>
#include <base/alloc.h>
#include <base/trickle.h>

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

/* Small, so that a retry repeats little, and a throttled round waits little behind a piece. */
enum { PIECE_BYTES = 4 << 20 };

static void hash_piece(crypto_generichash_state *state, struct bytes piece)
{
    uint8_t hash[OBJECT_HASH_BYTES];
    object_hash(piece, 0, hash);
    (void)crypto_generichash_update(state, hash, sizeof hash);
}

static enum error_code check_base(const struct archive_base *b, struct error *err)
{
    struct stem stem;
    if (b->id <= 0 || !name_is_stem(name_of_stem(stem_of(b)).text, &stem) || b->n_shards == 0 ||
        b->n_shards > CLUSTER_SHARDS_MAX || b->map.len > MANIFEST_BYTES_MAX / 2)
        return error_set(err, ERR_USAGE,
                         "the id, the shards or the map of a base are out of range");
    return ERR_OK;
}

static void set_begun(struct archive *a, struct stem base)
{
    (void)pthread_mutex_lock(&a->lock);
    a->begun = base;
    (void)pthread_mutex_unlock(&a->lock);
}

static enum error_code put_pieces(struct archive *a, struct stem base, shard_id shard, int fd,
                                  struct archive_copy *c, _Atomic uint64_t *done, struct error *err)
{
    crypto_generichash_state state;
    (void)crypto_generichash_init(&state, NULL, 0, sizeof c->hash);
    uint8_t *piece = alloc_or_abort(PIECE_BYTES);
    enum error_code rc = ERR_OK;
    int sys = 0;
    for (size_t len; !rc && !(sys = file_read_up_to(fd, piece, PIECE_BYTES, &len)) && len > 0;) {
        rc = archive_check_stop(a, err);
        if (!rc)
            rc = archive_store(a, name_of_piece(base, shard, c->token, c->n_pieces++).text,
                               bytes_of(piece, len), &c->stored_bytes, err);
        hash_piece(&state, bytes_of(piece, len));
        c->bytes += len;
        if (!rc && done)
            atomic_fetch_add(done, len);
    }
    if (sys)
        rc = error_set_sys(err, ERR_IO, sys, "reading the copy of shard %u", shard);
    free(piece);
    (void)crypto_generichash_final(&state, c->hash, sizeof c->hash);
    return rc;
}

enum error_code archive_put_copy(struct archive *a, struct archive_base *b, shard_id shard,
                                 const char *path, _Atomic uint64_t *done, struct error *err)
{
    enum error_code rc = check_base(b, err);
    if (rc)
        return rc;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s", path);
    /* Each attempt has its own names, because objects are never replaced. */
    struct archive_copy c = {.at = b->copies[shard].at, .n_slots = b->copies[shard].n_slots};
    while (c.token == 0)
        randombytes_buf(&c.token, sizeof c.token);
    set_begun(a, stem_of(b));
    rc = put_pieces(a, stem_of(b), shard, fd, &c, done, err);
    (void)close(fd);
    if (!rc)
        b->copies[shard] = c;
    return rc;
}

/* Another process may have pruned the pieces as the remains of an unfinished base. */
static enum error_code check_pieces(struct archive *a, const struct archive_base *b,
                                    struct error *err)
{
    struct names all = {0};
    struct name folder = name_of_copies(stem_of(b));
    enum error_code rc = bucket_list(a->bucket, folder.text, &all, err);
    size_t at = 0; /* both lists are sorted */
    for (size_t s = 0; !rc && s < b->n_shards; s++) {
        const struct archive_copy *c = &b->copies[s];
        if (!c->token && !b->is_salvage)
            rc = error_set(err, ERR_USAGE, "the base has no copy of shard %zu", s);
        for (uint32_t i = 0; !rc && i < c->n_pieces; i++) {
            struct name name = name_of_piece(stem_of(b), s, c->token, i);
            while (at < all.n && strcmp(all.items[at].text, name.text + strlen(folder.text)) != 0)
                at++;
            if (at == all.n)
                rc = error_set(err, ERR_CORRUPT, "%s was stored, but is missing", name.text);
        }
    }
    free(all.items);
    return rc;
}

enum error_code archive_put_base(struct archive *a, const struct archive_base *b, struct error *err)
{
    struct archive_base whole = *b;
    whole.first_round = 1;
    enum error_code rc = check_base(b, err);
    if (!rc && !b->is_salvage)
        rc = rounds_find_start(a, b, &whole.first_round, err);
    if (!rc)
        rc = check_pieces(a, b, err);
    if (rc)
        return rc;
    struct buf manifest = {0};
    base_encode(&whole, a->cluster, &manifest);
    rc = archive_store(a, name_of_base(stem_of(b)).text, buf_bytes(&manifest), NULL, err);
    buf_free(&manifest);
    return rc;
}

enum error_code archive_get_base(struct archive *a, uint32_t generation, msec_t id,
                                 struct archive_base *out, struct error *err)
{
    *out = (struct archive_base){0};
    struct name name = name_of_base((struct stem){generation, id});
    struct fetched f = {0};
    enum error_code rc = archive_fetch(a, name.text, &f, err);
    if (rc == ERR_NOT_FOUND)
        (void)error_set(err, rc, "%s is not in the archive; it may have been pruned", name.text);
    if (!rc && !base_decode(buf_bytes(&f.content), out))
        rc = error_set(err, ERR_CORRUPT, "%s is damaged: it is no manifest", name.text);
    fetched_free(&f);
    out->generation = generation;
    out->id = id;
    return rc;
}

enum error_code archive_get_copy(struct archive *a, const struct archive_base *b, shard_id shard,
                                 const char *path, _Atomic uint64_t *done, struct error *err)
{
    if (shard >= b->n_shards || !b->copies[shard].token)
        return error_set(err, ERR_NOT_FOUND, "%s has no copy of shard %u",
                         name_of_base(stem_of(b)).text, shard);
    const struct archive_copy *c = &b->copies[shard];
    int fd = path ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (path && fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s", path);
    uint8_t hash[sizeof c->hash];
    crypto_generichash_state state;
    (void)crypto_generichash_init(&state, NULL, 0, sizeof hash);
    struct ahead *h =
        ahead_start(a, (struct ahead_range){stem_of(b), shard, c->token, 0, c->n_pieces});
    enum error_code rc = ERR_OK;
    for (uint32_t i = 0; !rc && i < c->n_pieces; i++) {
        struct bytes piece;
        rc = ahead_wait(h, &piece, err);
        if (rc)
            break;
        hash_piece(&state, piece);
        int sys = path ? file_write(fd, piece) : 0;
        if (sys)
            rc = error_set_sys(err, ERR_IO, sys, "writing %s", path);
        if (path)
            trickle_start_all(fd);
        if (done)
            atomic_fetch_add(done, piece.len);
    }
    ahead_stop(h);
    (void)crypto_generichash_final(&state, hash, sizeof hash);
    if (!rc && memcmp(hash, c->hash, sizeof hash) != 0)
        rc = error_set(err, ERR_CORRUPT, "%s: the copy of shard %u has another hash",
                       name_of_base(stem_of(b)).text, shard);
    if (path && close(fd) != 0 && !rc)
        rc = error_set_sys(err, ERR_IO, errno, "writing %s", path);
    if (path && rc)
        (void)unlink(path);
    return rc;
}
