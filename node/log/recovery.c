#include "recovery.h"

#include "frame.h"

#include <base/file.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

static const char DAMAGED_COMMIT[] = "a synced write is damaged";

static enum error_code damaged(const struct chain *c, uint64_t segment, uint64_t offset,
                               const char *what, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "%s/%s: byte %" PRIu64 ": %s", c->folder.path,
                     log_name_of(segment).text, offset, what);
}

/* Reads the whole file. The caller closes `*fd` after a success. */
static enum error_code load(const struct chain *c, uint64_t segment, int *fd, struct buf *data,
                            struct error *err)
{
    struct stat st = {0};
    struct log_name name = log_name_of(segment);
    buf_reset(data);
    *fd = openat(c->folder.fd, name.text, O_RDWR | O_CLOEXEC);
    int sys = *fd >= 0 && fstat(*fd, &st) == 0 ? 0 : errno;
    if (sys == 0)
        sys = file_read_at(*fd, 0, buf_reserve(data, (size_t)st.st_size), (size_t)st.st_size);
    if (sys == 0) {
        data->len = (size_t)st.st_size;
        return ERR_OK;
    }
    if (*fd >= 0)
        (void)close(*fd);
    if (sys == ENOENT)
        return error_set(err, ERR_CORRUPT, "%s/%s: is missing", c->folder.path, name.text);
    return error_set_sys(err, ERR_IO, sys, "%s/%s: cannot read", c->folder.path, name.text);
}

/* Empty if there is no whole frame. */
static struct bytes frame_at(const struct chain *c, uint64_t segment, struct bytes data,
                             uint64_t at)
{
    uint64_t key = frame_key(c->folder.salt, segment, at);
    uint64_t len = at + FRAME_HEADER <= data.len ? frame_length(data.data + at, key) : 0;
    if (len == 0 || len > data.len - at || !frame_is_whole(bytes_of(data.data + at, len), key))
        return bytes_of(NULL, 0);
    return bytes_of(data.data + at, len);
}

static bool has_header_behind(const struct chain *c, uint64_t segment, struct bytes data,
                              uint64_t at)
{
    for (at += FRAME_BLOCK; at + FRAME_HEADER <= data.len; at += FRAME_BLOCK)
        if (frame_length(data.data + at, frame_key(c->folder.salt, segment, at)) > 0)
            return true;
    return false;
}

/* Only the oldest base is applied; the others repeat what the replay knows. */
static enum error_code replay_base(struct chain *c, uint64_t segment, struct bytes data,
                                   struct error *err)
{
    struct bytes base = frame_at(c, segment, data, 0);
    struct reader r = reader_of(base);
    (void)reader_take(&r, FRAME_HEADER);
    uint64_t size = reader_u64(&r);
    uint64_t previous_end = reader_u64(&r);
    bool is_oldest = segment == c->folder.span.first;
    if (!r.ok || (is_oldest && !contents_apply(&c->contents, base, base.len - reader_left(&r))))
        return damaged(c, segment, 0, DAMAGED_COMMIT, err);
    if (size != data.len)
        return damaged(c, segment, data.len, "the file was cut short or extended", err);
    if (!is_oldest && chain_file(c, segment - 1)->end != previous_end)
        return damaged(c, segment - 1, chain_file(c, segment - 1)->end, DAMAGED_COMMIT, err);
    chain_keep(c, segment, frame_round_up(base.len));
    return ERR_OK;
}

static enum error_code replay_segment(struct chain *c, uint64_t segment, struct buf *data,
                                      struct error *err)
{
    int fd;
    enum error_code rc = load(c, segment, &fd, data, err);
    if (rc != ERR_OK)
        return rc;
    chain_add(c, (struct chain_file){.fd = fd, .size = data->len});
    rc = replay_base(c, segment, buf_bytes(data), err);
    while (rc == ERR_OK) {
        uint64_t at = chain_file(c, segment)->end;
        struct bytes frame = frame_at(c, segment, buf_bytes(data), at);
        uint16_t shard;
        if (frame.len == 0)
            break;
        if (!contents_apply(&c->contents, frame, FRAME_HEADER) ||
            contents_has_gap(&c->contents, &shard))
            return damaged(c, segment, at, "a write contradicts the earlier ones", err);
        chain_keep(c, segment, frame_round_up(frame.len));
    }
    return rc;
}

static enum error_code check_end(const struct chain *c, struct bytes head, uint64_t *torn_bytes,
                                 struct error *err)
{
    static const uint8_t ZEROS[FRAME_BLOCK];
    uint64_t segment = c->folder.span.last, end = chain_file(c, segment)->end;
    assert(head.data);
    if (end < c->folder.span.sealed || has_header_behind(c, segment, head, end))
        return damaged(c, segment, end, DAMAGED_COMMIT, err);
    for (uint64_t at = end; at + FRAME_BLOCK <= head.len; at += FRAME_BLOCK)
        if (memcmp(head.data + at, ZEROS, FRAME_BLOCK) != 0)
            *torn_bytes = at + FRAME_BLOCK - end;
    return ERR_OK;
}

static enum error_code check_places(const struct chain *c, struct error *err)
{
    for (size_t shard = 0; shard < contents_shard_limit(&c->contents); shard++) {
        struct wal_shard s = contents_shard(&c->contents, (uint16_t)shard);
        for (uint64_t i = s.first_index; i <= s.last_index; i++)
            if (contents_place(&c->contents, (uint16_t)shard, i)->segment == PLACE_UNKNOWN)
                return error_set(err, ERR_CORRUPT, "%s: shard %zu, entry %" PRIu64 ": missing",
                                 c->folder.path, shard, i);
    }
    return ERR_OK;
}

/* A crash can leave one segment that the manifest does not name yet. It has no commit. */
static enum error_code check_strays(const struct chain *c, struct buf *data, struct error *err)
{
    for (struct reader r = reader_of(buf_bytes(&c->folder.found)); reader_left(&r) > 0;) {
        uint64_t segment = reader_u64(&r);
        int fd;
        if (segment <= c->folder.span.last)
            continue;
        enum error_code rc = load(c, segment, &fd, data, err);
        if (rc != ERR_OK)
            return rc;
        (void)close(fd);
        if (segment > c->folder.span.last + 1 || has_header_behind(c, segment, buf_bytes(data), 0))
            return damaged(c, segment, 0, "the manifest is older than this segment", err);
    }
    return ERR_OK;
}

static enum error_code read_all(struct chain *c, uint64_t *torn_bytes, struct error *err)
{
    struct buf data = {0};
    struct log_span span = c->folder.span;
    enum error_code rc = check_strays(c, &data, err);
    for (uint64_t segment = span.first; segment <= span.last && rc == ERR_OK; segment++)
        rc = replay_segment(c, segment, &data, err);
    if (rc == ERR_OK && span.last > 0)
        rc = check_end(c, buf_bytes(&data), torn_bytes, err);
    buf_free(&data);
    return rc == ERR_OK ? check_places(c, err) : rc;
}

static enum error_code delete_strays(struct log_folder *f, struct error *err)
{
    for (struct reader r = reader_of(buf_bytes(&f->found)); reader_left(&r) > 0;) {
        uint64_t segment = reader_u64(&r);
        if ((segment < f->span.first || segment > f->span.last) &&
            unlinkat(f->fd, log_name_of(segment).text, 0) != 0)
            return log_folder_break(f, errno, "cannot delete a segment", err);
    }
    if (unlinkat(f->fd, LOG_SPARE_NAME, 0) != 0 && errno != ENOENT)
        return log_folder_break(f, errno, "cannot delete the spare segment", err);
    return log_folder_sync(f, f->fd, err);
}

/* After a failed sync, Linux may keep a frame in the page cache as if it were on the disk. Writing
 * it again makes the next sync cover it. Only the last frame can be such a one. */
static int rewrite_last_frame(const struct chain *c, const struct chain_file *head)
{
    uint8_t block[FRAME_BLOCK] = {0};
    size_t written;
    for (uint64_t at = head->end; at > c->folder.span.sealed;) {
        at -= FRAME_BLOCK;
        int sys = file_read_at(head->fd, at, block, sizeof block);
        if (sys == 0)
            sys = file_write_at(head->fd, at, bytes_of(block, sizeof block), &written);
        if (sys != 0 || frame_length(block, frame_key(c->folder.salt, c->folder.span.last, at)) > 0)
            return sys;
    }
    return 0;
}

/* The node will act on all that it has read, so that must be durable first. */
static enum error_code settle_head(struct chain *c, uint64_t torn_bytes, struct error *err)
{
    const struct chain_file *head = chain_file(c, c->folder.span.last);
    int sys = rewrite_last_frame(c, head);
    if (sys == 0)
        sys = log_file_zero(head->fd, head->end, torn_bytes);
    if (sys != 0)
        return log_folder_fail(&c->folder, sys, "cannot repair the end of the log", err);
    enum error_code rc = log_folder_sync(&c->folder, head->fd, err);
    /* Reading has cached the unused end in large folios, which make small writes expensive. */
    (void)posix_fadvise(head->fd, (off_t)head->end, 0, POSIX_FADV_DONTNEED);
    return rc == ERR_OK ? chain_seal(c, err) : rc;
}

enum error_code recovery_run(struct chain *c, uint64_t *torn_bytes, struct error *err)
{
    *torn_bytes = 0;
    enum error_code rc = read_all(c, torn_bytes, err);
    if (rc == ERR_OK) /* the manifest, too, may be in the page cache only */
        rc = log_folder_put_span(&c->folder, c->folder.span, err);
    if (rc == ERR_OK)
        rc = delete_strays(&c->folder, err);
    if (rc == ERR_OK)
        rc = c->folder.span.last > 0 ? settle_head(c, *torn_bytes, err) : chain_roll(c, 0, err);
    if (rc == ERR_OK)
        (void)chain_prepare(c);
    return rc;
}
