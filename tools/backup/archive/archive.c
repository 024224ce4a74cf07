/* Opens or makes an archive, and passes objects between its readers, its writers and its store. */
#include "archive_internal.h"

#include <base/alloc.h>

#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

void fetched_free(struct fetched *f)
{
    buf_free(&f->content);
    buf_free(&f->sealed);
    buf_free(&f->scratch);
}

enum error_code archive_check_stop(const struct archive *a, struct error *err)
{
    bool is_stopped = a->is_stopped && atomic_load(a->is_stopped);
    return is_stopped ? error_set(err, ERR_CANCELLED, "stopped") : ERR_OK;
}

enum error_code archive_fetch(struct archive *a, const char *name, struct fetched *f,
                              struct error *err)
{
    enum error_code rc = a->bucket->calls->get(a->bucket, name, &f->sealed, err);
    if (rc)
        return rc;
    struct object_reader r = {a->id, &a->keys, OBJECT_CONTENT_MAX, &f->scratch};
    buf_reset(&f->content);
    return object_unseal(&r, name, buf_bytes(&f->sealed), &f->content, err);
}

enum error_code archive_need(struct archive *a, const char *name, struct fetched *f,
                             struct error *err)
{
    enum error_code rc = archive_fetch(a, name, f, err);
    return rc == ERR_NOT_FOUND ? error_set(err, ERR_CORRUPT, "%s is missing", name) : rc;
}

/* Each object waits until those before it have had their time. */
static enum error_code throttle(struct archive *a, size_t bytes, struct error *err)
{
    if (a->bytes_per_second == 0)
        return ERR_OK;
    usec_t now = clock_mono_us();
    (void)pthread_mutex_lock(&a->lock);
    usec_t start = a->free_at_us > now ? a->free_at_us : now;
    a->free_at_us = start + (usec_t)((uint64_t)bytes * 1000000 / a->bytes_per_second);
    (void)pthread_mutex_unlock(&a->lock);
    return bucket_wait(a->is_stopped, start / 1000, err);
}

enum error_code archive_store(struct archive *a, const char *name, struct bytes content,
                              uint64_t *stored, struct error *err)
{
    if (!a->may_write)
        return error_set(err, ERR_USAGE, "the archive is open only for reading");
    if (content.len > OBJECT_CONTENT_MAX)
        return error_set(err, ERR_TOO_LARGE, "%s has %zu bytes, and the limit is %d", name,
                         content.len, OBJECT_CONTENT_MAX);
    struct buf sealed = {0};
    archive_seal(a, name, content, &sealed);
    enum error_code rc = throttle(a, sealed.len, err);
    if (!rc)
        rc = a->bucket->calls->put(a->bucket, name, buf_bytes(&sealed), err);
    if (rc == ERR_CONFLICT)
        (void)error_set(err, rc, "%s exists already: only one backup may write to an archive",
                        name);
    if (!rc && stored)
        *stored += sealed.len;
    buf_free(&sealed);
    return rc;
}

void archive_seal(const struct archive *a, const char *name, struct bytes plain, struct buf *out)
{
    object_seal(a->id, a->keys.n ? &a->keys.keys[0] : NULL, name, plain, out);
}

enum error_code archive_unseal(const struct archive *a, const char *name, struct bytes sealed,
                               struct buf *out, struct error *err)
{
    struct buf scratch = {0};
    struct object_reader r = {a->id, &a->keys, INT32_MAX, &scratch};
    enum error_code rc = object_unseal(&r, name, sealed, out, err);
    buf_free(&scratch);
    return rc;
}

enum error_code archive_stems(struct archive *a, const char *folder, struct stem **out, size_t *n,
                              struct error *err)
{
    struct names all = {0};
    enum error_code rc = bucket_list(a->bucket, folder, &all, err);
    *out = alloc_or_abort((all.n + 1) * sizeof **out);
    *n = 0;
    for (size_t i = 0; i < all.n; i++)
        *n += name_is_stem(all.items[i].text, &(*out)[*n]);
    free(all.items);
    return rc;
}

/* A sealed copy of the label under keys/ shows that a key belongs to the archive. It also
 * authenticates the label, which is plain because it outlives every key. */
static enum error_code admit_first_key(struct archive *a, struct bytes label, struct error *err)
{
    return archive_store(a, name_of_key(a->id, a->keys.keys[0].id).text, label, NULL, err);
}

static enum error_code check_keys(struct archive *a, const char *key_file, struct bytes label,
                                  struct error *err)
{
    struct fetched f = {0};
    enum error_code rc = ERR_NOT_FOUND;
    size_t tried = 0;
    while (rc == ERR_NOT_FOUND && tried < a->keys.n)
        rc = archive_fetch(a, name_of_key(a->id, a->keys.keys[tried++].id).text, &f, err);
    if (rc == ERR_NOT_FOUND)
        rc = error_set(err, ERR_DENIED,
                       "wrong key: %s has no key of this archive; name its key file with "
                       "--archive-key",
                       key_file);
    else if (!rc && !bytes_equal(buf_bytes(&f.content), label))
        rc = error_set(err, ERR_CORRUPT, NAME_LABEL " was changed");
    else if (!rc && tried > 1 && a->may_write)
        rc = admit_first_key(a, label, err);
    fetched_free(&f);
    return rc;
}

static enum error_code read_keys(struct archive *a, const struct archive_options *o, bool is_new,
                                 struct error *err)
{
    if (!o->key_file)
        return error_set(err, ERR_DENIED, "the archive needs a key file (--archive-key)");
    /* A reader may have fetched both into one folder, and harms nothing by that. */
    if (o->may_write && a->bucket->path && folder_holds(a->bucket->path, o->key_file))
        return error_set(err, ERR_USAGE,
                         "the key file is inside the archive's folder, where it protects nothing: "
                         "keep it elsewhere (--archive-key): %s",
                         o->key_file);
    enum error_code rc = is_new ? archive_keys_make(o->key_file, o->log, err) : ERR_OK;
    return rc ? rc : archive_keys_read(o->key_file, o->log, &a->keys, err);
}

static enum error_code check_cluster(const struct archive *a, const struct archive_options *o,
                                     struct error *err)
{
    if (o->cluster && strcmp(o->cluster, a->cluster) != 0)
        return error_set(err, ERR_MISMATCH, "the archive belongs to the cluster '%s', not to '%s'",
                         a->cluster, o->cluster);
    return ERR_OK;
}

static enum error_code take_keys(struct archive *a, const struct archive_options *o,
                                 bool is_encrypted, struct error *err)
{
    if (is_encrypted && o->is_plain)
        return error_set(err, ERR_DENIED, "the archive is encrypted: leave out --plain");
    /* The owner of a key expects authentic objects, and anyone can forge a plain archive. */
    if (!is_encrypted && !o->is_plain &&
        (o->may_write || (o->key_file && access(o->key_file, F_OK) == 0)))
        return error_set(err, ERR_DENIED,
                         "the archive is not encrypted: add --plain if it was made that way");
    a->keys.n = 0;
    return is_encrypted ? read_keys(a, o, false, err) : ERR_OK;
}

static enum error_code open_existing(struct archive *a, const struct archive_options *o,
                                     struct fetched *f, struct error *err)
{
    a->id = object_archive(buf_bytes(&f->sealed));
    struct object_reader r = {a->id, NULL, MANIFEST_BYTES_MAX, &f->scratch};
    enum error_code rc = object_unseal(&r, NAME_LABEL, buf_bytes(&f->sealed), &f->content, err);
    if (rc)
        return rc;
    bool is_encrypted;
    if (!label_decode(buf_bytes(&f->content), &a->cluster, &is_encrypted))
        return error_set(err, ERR_CORRUPT, NAME_LABEL " is damaged");
    rc = check_cluster(a, o, err);
    if (!rc)
        rc = take_keys(a, o, is_encrypted, err);
    return rc || !is_encrypted ? rc : check_keys(a, o->key_file, buf_bytes(&f->content), err);
}

/* The label and its sealed copies are the oldest objects, and are never written again. The last
 * manifest says all that they say, and shows as well that a key belongs to the archive. */
static bool open_by_manifest(struct archive *a, const struct archive_options *o)
{
    struct stem *bases;
    size_t n;
    struct fetched f = {0};
    bool ok = archive_stems(a, NAME_BASES, &bases, &n, NULL) == ERR_OK && n > 0;
    struct name name = name_of_base(ok ? bases[n - 1] : (struct stem){0});
    ok = ok && a->bucket->calls->get(a->bucket, name.text, &f.sealed, NULL) == ERR_OK;
    a->id = object_archive(buf_bytes(&f.sealed));
    free(a->cluster);
    a->cluster = NULL;
    ok = ok && take_keys(a, o, object_is_encrypted(buf_bytes(&f.sealed)), NULL) == ERR_OK &&
         archive_unseal(a, name.text, buf_bytes(&f.sealed), &f.content, NULL) == ERR_OK &&
         base_decode_cluster(buf_bytes(&f.content), &a->cluster);
    fetched_free(&f);
    free(bases);
    return ok;
}

/* A new archive would prune the objects of one that has lost its label. */
static enum error_code check_no_remains(struct archive *a, struct error *err)
{
    static const char *const folders[] = {NAME_BASES, NAME_COPIES, NAME_ROUNDS};
    enum error_code rc = ERR_OK;
    for (size_t i = 0; !rc && i < sizeof folders / sizeof *folders; i++) {
        struct stem *stems;
        size_t n;
        rc = archive_stems(a, folders[i], &stems, &n, err);
        free(stems);
        if (n)
            rc = error_set(err, ERR_CORRUPT,
                           NAME_LABEL
                           " is missing, but %s has backups: put it back, or use another URL",
                           folders[i]);
    }
    return rc;
}

/* The label comes last, so a crash leaves no archive.
 * @log archive_made: The URL had no archive, so the backup has created one. Action: If you expected
 * one, check the URL and its disk. */
static enum error_code make_new(struct archive *a, const struct archive_options *o,
                                struct error *err)
{
    if (!o->cluster)
        return error_set(err, ERR_USAGE, "a new archive needs the name of its cluster");
    enum error_code rc = o->is_plain ? ERR_OK : read_keys(a, o, true, err);
    if (rc)
        return rc;
    size_t size = strlen(o->cluster) + 1;
    a->cluster = memcpy(alloc_or_abort(size), o->cluster, size);
    while (a->id == 0)
        randombytes_buf(&a->id, sizeof a->id);
    struct buf label = {0}, sealed = {0};
    label_encode(a->cluster, !o->is_plain, &label);
    object_seal(a->id, NULL, NAME_LABEL, buf_bytes(&label), &sealed);
    if (!o->is_plain)
        rc = admit_first_key(a, buf_bytes(&label), err);
    if (!rc)
        rc = a->bucket->calls->put(a->bucket, NAME_LABEL, buf_bytes(&sealed), err);
    if (!rc)
        log_event(o->log, LOG_LEVEL_INFO, "archive_made",
                  "text=\"the URL had no archive, so this is a new one\"");
    buf_free(&label);
    buf_free(&sealed);
    return rc;
}

static enum error_code open_or_make(struct archive *a, const struct archive_options *o,
                                    struct error *err)
{
    struct fetched f = {0};
    enum error_code rc = a->bucket->calls->get(a->bucket, NAME_LABEL, &f.sealed, err);
    if (!rc) {
        rc = open_existing(a, o, &f, err);
    } else if (rc == ERR_NOT_FOUND) {
        rc = check_no_remains(a, err);
        if (!rc)
            rc = o->may_write ? make_new(a, o, err)
                              : error_set(err, ERR_NOT_FOUND, "there is no archive at %s", o->url);
    }
    fetched_free(&f);
    return rc;
}

/* @log archive_damaged: The archive's label or its copy is damaged or missing. The archive can
 * still be read. Action: Back up to a new URL. */
static enum error_code open_somehow(struct archive *a, const struct archive_options *o,
                                    struct error *err)
{
    struct error why = {0};
    enum error_code rc = open_or_make(a, o, &why);
    if (!rc)
        return ERR_OK;
    if (o->may_write || rc == ERR_MISMATCH || !may_be_damage(rc) || !open_by_manifest(a, o))
        return error_set(err, rc, "%s", why.msg);
    (void)error_set(&a->label_damage, ERR_CORRUPT,
                    NAME_LABEL " or its copy under keys/ is damaged or missing: the archive can "
                               "be read, but a backup needs a new URL");
    log_event(o->log, LOG_LEVEL_WARN, "archive_damaged", "text=\"%s\"", a->label_damage.msg);
    return check_cluster(a, o, err);
}

enum error_code archive_open(const struct archive_options *o, struct archive **out,
                             struct error *err)
{
    *out = NULL;
    if (sodium_init() < 0)
        return error_set(err, ERR_INTERNAL, "libsodium does not start");
    struct archive *a = zalloc_or_abort(sizeof *a);
    a->may_write = o->may_write;
    a->bytes_per_second = o->bytes_per_second;
    a->is_stopped = o->is_stopped;
    a->log = o->log;
    (void)pthread_mutex_init(&a->lock, NULL);
    (void)pthread_mutex_init(&a->writing, NULL);
    enum error_code rc = bucket_open(o, &a->bucket, err);
    if (!rc)
        rc = open_somehow(a, o, err);
    if (rc)
        archive_close(a);
    else
        *out = a;
    return rc;
}

void archive_close(struct archive *a)
{
    if (!a)
        return;
    if (a->bucket)
        a->bucket->calls->close(a->bucket);
    (void)pthread_mutex_destroy(&a->lock);
    (void)pthread_mutex_destroy(&a->writing);
    sodium_memzero(&a->keys, sizeof a->keys);
    free(a->cluster);
    free(a);
}

uint64_t archive_id(const struct archive *a)
{
    return a->id;
}

uint64_t archive_place(const struct archive *a)
{
    return a->bucket->place;
}

const char *archive_cluster(const struct archive *a)
{
    return a->cluster;
}

bool archive_is_encrypted(const struct archive *a)
{
    return a->keys.n > 0;
}

enum error_code archive_check_presence(struct archive *a, struct error *err)
{
    struct buf label = {0};
    enum error_code rc = a->bucket->calls->get(a->bucket, NAME_LABEL, &label, err);
    if (rc == ERR_NOT_FOUND || (!rc && object_archive(buf_bytes(&label)) != a->id))
        rc = error_set(err, ERR_UNAVAILABLE,
                       "the archive is gone from its URL: mount it or put it back, or start the "
                       "backup again for a new one");
    buf_free(&label);
    return rc;
}
