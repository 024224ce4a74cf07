#include "chain.h"

#include "frame.h"
#include "janitor.h"

#include <base/file.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum {
    LEAST_BYTES = 1 << 20,
    GROWTH_MAX = 32, /* the largest segment, in smallest ones */
    RESERVE_SHARE = 8,
    SHRUNK_SHARE = 8, /* of the live bytes: a segment of a log that shrinks */
    LARGE_SHARE = 32, /* a large frame takes more than this share of the smallest segment */
    SMALL_FRAME_BYTES = 32 << 10,
    MEAN_OVER_FRAMES = 32
};

enum error_code chain_open(struct chain *c, const struct wal_options *o, struct error *err)
{
    *c = (struct chain){.spare.fd = -1,
                        .least_bytes =
                            frame_round_up(o->segment_bytes ? o->segment_bytes : LEAST_BYTES),
                        .mean_frame_bytes = UINT64_C(2) * SMALL_FRAME_BYTES};
    enum error_code rc = log_folder_open(&c->folder, o, err);
    if (rc != ERR_OK)
        return rc;
    c->janitor = janitor_open();
    return c->janitor ? ERR_OK : error_set(err, ERR_NOMEM, "cannot start a thread for the log");
}

static size_t count_files(const struct chain *c)
{
    return c->files.len / sizeof(struct chain_file);
}

struct chain_file *chain_file(const struct chain *c, uint64_t segment)
{
    uint64_t i = segment - c->folder.span.first;
    assert(i < count_files(c));
    return (struct chain_file *)(void *)c->files.data + i;
}

static struct chain_file *head_of(const struct chain *c)
{
    return chain_file(c, c->folder.span.last);
}

void chain_close(struct chain *c)
{
    janitor_close(c->janitor);
    for (size_t i = 0; i < count_files(c); i++)
        (void)close(chain_file(c, c->folder.span.first + i)->fd);
    if (c->spare.fd >= 0)
        (void)close(c->spare.fd);
    buf_free(&c->files);
    contents_close(&c->contents);
    log_folder_close(&c->folder);
}

void chain_add(struct chain *c, struct chain_file file)
{
    buf_put(&c->files, &file, sizeof file);
    c->size += file.size;
}

static void count_live(void *chain, uint64_t segment, int64_t bytes)
{
    struct chain *c = chain;
    chain_file(c, segment)->live += (uint64_t)bytes;
    c->live += (uint64_t)bytes;
}

void chain_keep(struct chain *c, uint64_t segment, uint64_t bytes)
{
    struct chain_file *file = chain_file(c, segment);
    contents_keep(&c->contents, segment, file->end, count_live, c);
    if (file->end == 0)
        file->start = bytes;
    else
        c->used += bytes;
    file->end += bytes;
}

/* --- the spare --- */

static void forget_spare(struct chain *c)
{
    c->spare = (struct chain_file){.fd = -1};
    c->is_spare_filled = false;
}

static void discard_spare(struct chain *c, const char *name)
{
    (void)unlinkat(c->folder.fd, name, 0);
    (void)close(c->spare.fd);
    forget_spare(c);
}

/* Returns 0 or an errno. A failed allocation may hold a part of the space, so it is undone. */
static int allocate_spare(struct chain *c, uint64_t bytes)
{
    int sys;
    bytes = frame_round_up(bytes > c->least_bytes ? bytes : c->least_bytes);
    if (c->spare.size >= bytes)
        return 0;
    if (c->spare.fd < 0)
        c->spare.fd =
            openat(c->folder.fd, LOG_SPARE_NAME, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (c->spare.fd < 0)
        return errno;
    do
        sys = posix_fallocate(c->spare.fd, 0, (off_t)bytes);
    while (sys == EINTR);
    if (sys == 0)
        c->spare.size = bytes;
    else if (c->spare.size == 0 || ftruncate(c->spare.fd, (off_t)c->spare.size) != 0)
        discard_spare(c, LOG_SPARE_NAME);
    return sys;
}

bool chain_is_shrinking(const struct chain *c)
{
    return c->shrink_upto > 0 && c->folder.span.first <= c->shrink_upto;
}

int chain_prepare(struct chain *c)
{
    uint64_t most = GROWTH_MAX * c->least_bytes;
    uint64_t bytes = chain_is_shrinking(c) ? c->live / SHRUNK_SHARE : c->used / 2;
    return c->spare.fd < 0 ? allocate_spare(c, bytes < most ? bytes : most) : 0;
}

bool chain_lacks_space(const struct chain *c)
{
    return c->is_full || c->spare.fd < 0;
}

/* The first write to an allocated block still changes metadata, which slows a small commit down.
 * Zeros avoid that, but write each block twice, which costs large commits more than it saves. */
static void consider_filling(struct chain *c, uint64_t frame_bytes)
{
    c->mean_frame_bytes =
        (c->mean_frame_bytes * (MEAN_OVER_FRAMES - 1) + frame_bytes) / MEAN_OVER_FRAMES;
    if (c->is_spare_filled || c->spare.fd < 0 || c->mean_frame_bytes > SMALL_FRAME_BYTES)
        return;
    c->is_spare_filled = true;
    janitor_fill(c->janitor, c->spare.fd, c->spare.size);
}

/* --- writing --- */

/* Fresh pages of the page cache cost a large frame more than moving it to an aligned address. If
 * the file system refuses a direct write, a plain one follows. The frame keeps only its length. */
static int write_large(const struct chain_file *file, struct buf *frame, size_t *written)
{
    size_t more = 0;
    (void)buf_reserve(frame, FRAME_BLOCK);
    uint8_t *aligned = frame->data + -(uintptr_t)frame->data % FRAME_BLOCK;
    memmove(aligned, frame->data, frame->len);
    (void)fcntl(file->fd, F_SETFL, O_DIRECT);
    int sys = file_write_at(file->fd, file->end, bytes_of(aligned, frame->len), written);
    (void)fcntl(file->fd, F_SETFL, 0);
    if (sys == EINVAL)
        sys = file_write_at(file->fd, file->end + *written,
                            bytes_of(aligned + *written, frame->len - *written), &more);
    *written += more;
    return sys;
}

static enum error_code write_frame(struct chain *c, const struct chain_file *file, uint64_t segment,
                                   struct buf *frame, struct error *err)
{
    struct log_folder *f = &c->folder;
    size_t written;
    frame_finish(frame, frame_key(f->salt, segment, file->end));
    assert(file->end + frame->len <= file->size);
    int sys = frame->len > frame_round_up(c->least_bytes / LARGE_SHARE)
                  ? write_large(file, frame, &written)
                  : file_write_at(file->fd, file->end, buf_bytes(frame), &written);
    /* A copy-on-write file system can run out of space inside an allocated file. */
    if (sys != 0 && log_file_zero(file->fd, file->end, written) != 0)
        return log_folder_break(f, sys, "cannot take back a partial write", err);
    enum error_code rc = log_folder_sync(f, file->fd, err);
    return rc == ERR_OK && sys != 0 ? log_folder_fail(f, sys, "cannot write", err) : rc;
}

/* The manifest names the segment once it is durable, and before it takes a commit. */
static enum error_code promote_spare(struct chain *c, struct buf *base, struct error *err)
{
    struct log_folder *f = &c->folder;
    uint64_t segment = f->span.last + 1;
    struct log_name name = log_name_of(segment);
    if (renameat(f->fd, LOG_SPARE_NAME, f->fd, name.text) != 0)
        return log_folder_fail(f, errno, "cannot name a segment", err);
    bytes_store_u64(base->data + FRAME_HEADER, c->spare.size);
    enum error_code rc = write_frame(c, &c->spare, segment, base, err);
    if (rc == ERR_OK)
        rc = log_folder_sync(f, f->fd, err);
    if (rc == ERR_OK)
        rc = log_folder_put_span(f, (struct log_span){f->span.first, segment, base->len}, err);
    if (rc == ERR_DISK_FULL)
        discard_spare(c, name.text);
    if (rc != ERR_OK)
        return rc;
    c->spare.start = c->spare.end = base->len;
    chain_add(c, c->spare);
    forget_spare(c);
    (void)chain_prepare(c);
    return ERR_OK;
}

enum error_code chain_roll(struct chain *c, uint64_t bytes, struct error *err)
{
    struct buf base = {0};
    int sys = janitor_stop_filling(c->janitor);
    if (sys == ENOSPC || sys == EDQUOT) /* the zeros are optional */
        discard_spare(c, LOG_SPARE_NAME);
    else if (sys != 0)
        return log_folder_break(&c->folder, sys, "cannot sync the spare segment", err);
    frame_begin(&base);
    buf_put_u64(&base, 0); /* the file's size, once it is known */
    buf_put_u64(&base, count_files(c) > 0 ? head_of(c)->end : 0);
    contents_encode_base(&c->contents, &base);
    uint64_t needed = 2 * frame_round_up(base.len) + bytes; /* a large base should not fill it */
    sys = allocate_spare(c, needed + needed / (RESERVE_SHARE - 1));
    enum error_code rc = sys ? log_folder_fail(&c->folder, sys, "cannot allocate a segment", err)
                             : promote_spare(c, &base, err);
    buf_free(&base);
    c->is_full = rc == ERR_DISK_FULL;
    return rc;
}

enum error_code chain_shrink(struct chain *c, struct error *err)
{
    (void)janitor_stop_filling(c->janitor); /* its errors are those of a file that goes */
    if (c->spare.fd >= 0)
        discard_spare(c, LOG_SPARE_NAME);
    c->shrink_upto = c->folder.span.last;
    enum error_code rc = chain_roll(c, 0, err);
    if (rc != ERR_OK)
        c->shrink_upto = 0;
    return rc;
}

static enum error_code make_room(struct chain *c, uint64_t bytes, bool may_use_reserve,
                                 struct error *err)
{
    const struct chain_file *head = head_of(c);
    uint64_t room = head->size - head->end, share = head->size / RESERVE_SHARE;
    if (bytes + (share < c->least_bytes ? share : c->least_bytes) <= room)
        return ERR_OK;
    enum error_code rc = chain_roll(c, bytes, err);
    return rc == ERR_DISK_FULL && may_use_reserve && bytes <= room ? ERR_OK : rc;
}

enum error_code chain_append(struct chain *c, struct buf *frame, bool may_use_reserve,
                             struct error *err)
{
    enum error_code rc = make_room(c, frame_round_up(frame->len), may_use_reserve, err);
    if (rc == ERR_OK)
        rc = write_frame(c, head_of(c), c->folder.span.last, frame, err);
    if (rc != ERR_OK)
        return rc;
    chain_keep(c, c->folder.span.last, frame->len);
    consider_filling(c, frame->len);
    return ERR_OK;
}

static enum error_code unlink_segments(struct log_folder *f, uint64_t first, size_t n,
                                       struct error *err)
{
    for (size_t i = 0; i < n; i++)
        if (unlinkat(f->fd, log_name_of(first + i).text, 0) != 0)
            return log_folder_break(f, errno, "cannot delete a segment", err);
    return log_folder_sync(f, f->fd, err);
}

static void release_files(struct chain *c, size_t n, bool at_once)
{
    struct chain_file *files = chain_file(c, c->folder.span.first);
    for (size_t i = 0; i < n; i++) {
        c->size -= files[i].size;
        c->used -= files[i].end - files[i].start;
        if (at_once)
            (void)close(files[i].fd);
        else
            janitor_free(c->janitor, files[i].fd);
    }
    c->files.len -= n * sizeof *files;
    memmove(files, files + n, c->files.len);
}

enum error_code chain_delete_dead(struct chain *c, struct error *err)
{
    struct log_folder *f = &c->folder;
    struct log_span was = f->span;
    size_t n = 0;
    while (was.first + n < was.last && chain_file(c, was.first + n)->live == 0)
        n++;
    enum error_code rc =
        log_folder_put_span(f, (struct log_span){was.first + n, was.last, head_of(c)->end}, err);
    if (rc != ERR_OK)
        return rc;
    rc = unlink_segments(f, was.first, n, err);
    release_files(c, n, rc != ERR_OK || chain_lacks_space(c));
    if (rc == ERR_OK)
        (void)chain_prepare(c);
    return rc;
}

bool chain_is_sealed(const struct chain *c)
{
    return c->folder.span.sealed == head_of(c)->end;
}

enum error_code chain_seal(struct chain *c, struct error *err)
{
    struct log_span span = c->folder.span;
    span.sealed = head_of(c)->end;
    return chain_is_sealed(c) ? ERR_OK : log_folder_put_span(&c->folder, span, err);
}
