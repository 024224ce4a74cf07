#include <exporter/written.h>

#include <importer/scratch.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BUCKET_ENTRIES = 255, DEPTH_MAX = 26 };

/* A page of the file. Its prints agree in their lowest `depth` bits. */
struct bucket {
    uint64_t depth, n;
    struct {
        uint64_t print, member;
    } entries[BUCKET_ENTRIES];
};

struct written {
    int fd;
    uint32_t *directory; /* the bucket for each value of the lowest `depth` bits */
    unsigned depth;
    uint32_t n_buckets;
    uint32_t at;     /* the number of `bucket` */
    bool is_changed; /* its page in the file is older */
    struct bucket bucket;
};

enum error_code written_open(struct written **out, struct error *err)
{
    struct written *w = *out = calloc(1, sizeof *w);
    if (!w)
        return error_set(err, ERR_NOMEM, "out of memory");
    w->n_buckets = 1;
    w->fd = scratch_open();
    if (w->fd < 0)
        return scratch_error(errno, err);
    w->directory = calloc(1, sizeof *w->directory);
    return w->directory ? ERR_OK : error_set(err, ERR_NOMEM, "out of memory");
}

void written_close(struct written *w)
{
    if (!w)
        return;
    if (w->fd >= 0)
        (void)close(w->fd);
    free(w->directory);
    free(w);
}

static enum error_code store(const struct written *w, uint32_t at, const struct bucket *b,
                             struct error *err)
{
    ssize_t n = pwrite(w->fd, b, sizeof *b, (off_t)(at * sizeof *b));
    return n == (ssize_t)sizeof *b ? ERR_OK : scratch_error(n < 0 ? errno : ENOSPC, err);
}

static enum error_code visit(struct written *w, uint64_t print, struct error *err)
{
    uint32_t at = w->directory[print & ((UINT64_C(1) << w->depth) - 1)];
    if (at == w->at)
        return ERR_OK;
    if (w->is_changed && store(w, w->at, &w->bucket, err) != ERR_OK)
        return err->code;
    w->at = at;
    w->is_changed = false;
    ssize_t n = pread(w->fd, &w->bucket, sizeof w->bucket, (off_t)(at * sizeof w->bucket));
    if (n == (ssize_t)sizeof w->bucket && w->bucket.n <= BUCKET_ENTRIES &&
        w->bucket.depth <= w->depth)
        return ERR_OK;
    return scratch_error(n < 0 ? errno : EIO, err);
}

static bool double_directory(struct written *w)
{
    size_t n = (size_t)1 << w->depth;
    uint32_t *grown = w->depth < DEPTH_MAX ? realloc(w->directory, 2 * n * sizeof *grown) : NULL;
    if (!grown)
        return false;
    memcpy(grown + n, grown, n * sizeof *grown);
    w->directory = grown;
    w->depth++;
    return true;
}

/* Parts the present bucket by one more bit. Entries keep their order. */
static enum error_code split(struct written *w, struct error *err)
{
    struct bucket *low = &w->bucket;
    assert(low->n == BUCKET_ENTRIES);
    if (low->depth == w->depth && !double_directory(w))
        return error_set(err, ERR_NOMEM, "out of memory");
    uint64_t bit = UINT64_C(1) << low->depth;
    struct bucket high = {.depth = ++low->depth};
    for (uint64_t i = (low->entries[0].print & (bit - 1)) | bit; !(i >> w->depth); i += 2 * bit)
        w->directory[i] = w->n_buckets;
    low->n = 0;
    w->is_changed = true;
    for (size_t i = 0; i < BUCKET_ENTRIES; i++) {
        struct bucket *to = low->entries[i].print & bit ? &high : low;
        to->entries[to->n++] = low->entries[i];
    }
    return store(w, w->n_buckets++, &high, err);
}

enum error_code written_find(struct written *w, uint64_t print, uint64_t members[WRITTEN_TWINS_MAX],
                             size_t *n, struct error *err)
{
    *n = 0;
    if (visit(w, print, err) != ERR_OK)
        return err->code;
    for (size_t k = 0; k < w->bucket.n && *n < WRITTEN_TWINS_MAX; k++) {
        if (w->bucket.entries[k].print == print)
            members[(*n)++] = w->bucket.entries[k].member;
    }
    return ERR_OK;
}

enum error_code written_put(struct written *w, uint64_t print, size_t i, uint64_t member,
                            struct error *err)
{
    struct bucket *b = &w->bucket;
    assert(i < WRITTEN_TWINS_MAX);
    if (visit(w, print, err) != ERR_OK)
        return err->code;
    while (b->n == BUCKET_ENTRIES) {
        if (split(w, err) != ERR_OK || visit(w, print, err) != ERR_OK)
            return err->code;
    }
    size_t k = 0;
    for (; k < b->n; k++) {
        if (b->entries[k].print == print && i-- == 0)
            break;
    }
    b->n += k == b->n;
    b->entries[k].print = print;
    b->entries[k].member = member;
    w->is_changed = true;
    return ERR_OK;
}
