#include "changes_file.h"

#include "fileio.h"

#include <base/hash.h>

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

static const char SUFFIX[] = ".changes";
/* The magic, and version 1 as a u32. */
static const uint8_t HEADER[] = {'O', 'N', 'E', 'I', 'D', 'I', 'C', '\n', 1, 0, 0, 0};

/* A frame's head: u64 length of the list, u64 `after`, u64 checksum. */
enum { HEAD_AFTER = 8, HEAD_CHECKSUM = 16, HEAD_BYTES = 24 };

static uint64_t checksum_of(uint64_t previous, const uint8_t *head, struct bytes list)
{
    return hash64_seed(list, hash64_seed(bytes_of(head, HEAD_CHECKSUM), previous));
}

/* First cuts off what a crash may have left behind the valid part. */
static enum error_code write_frame(int fd, uint64_t at, const uint8_t *head, struct bytes list,
                                   struct error *err)
{
    if (ftruncate(fd, (off_t)at) != 0)
        return error_set_sys(err, ERR_IO, errno, "cutting the index's changes");
    enum error_code code =
        at == 0 ? fileio_write(fd, bytes_of(HEADER, sizeof HEADER), err) : ERR_OK;
    if (code == ERR_OK)
        code = fileio_write(fd, bytes_of(head, HEAD_BYTES), err);
    return code == ERR_OK ? fileio_write(fd, list, err) : code;
}

enum error_code changes_file_append(struct changes_file *f, const char *index_path,
                                    const struct changes_frame *frame, const atomic_bool *is_urgent,
                                    struct error *err)
{
    char path[PATH_MAX];
    uint8_t head[HEAD_BYTES];
    struct bytes list = buf_bytes(&frame->list.bytes);
    enum error_code code = fileio_path(index_path, SUFFIX, path, err);
    if (code != ERR_OK)
        return code;
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "opening the index's changes");
    bytes_store_u64(head, list.len);
    bytes_store_u64(head + HEAD_AFTER, frame->after);
    uint64_t checksum = checksum_of(f->checksum, head, list);
    bytes_store_u64(head + HEAD_CHECKSUM, checksum);
    code = write_frame(fd, f->bytes, head, list, err);
    if (code == ERR_OK)
        code = fileio_sync(fd, is_urgent, err);
    (void)close(fd);
    if (code == ERR_OK && f->bytes == 0)
        code = fileio_sync_folder(path, err);
    if (code != ERR_OK)
        return code;
    f->bytes = (f->bytes ? f->bytes : sizeof HEADER) + HEAD_BYTES + list.len;
    f->checksum = checksum;
    f->work += frame->work;
    return ERR_OK;
}

/* False: the frame is unreadable, torn or damaged. */
static bool read_frame(int fd, uint64_t left, uint64_t previous, uint8_t *head, struct buf *list)
{
    if (left < HEAD_BYTES || fileio_read(fd, head, HEAD_BYTES, NULL) != ERR_OK)
        return false;
    uint64_t len = bytes_load_u64(head);
    buf_reset(list);
    if (len > left - HEAD_BYTES || fileio_read(fd, buf_reserve(list, len), len, NULL) != ERR_OK)
        return false;
    list->len = len;
    return checksum_of(previous, head, buf_bytes(list)) == bytes_load_u64(head + HEAD_CHECKSUM);
}

/* False: a frame has the right checksum, but cannot be applied. */
static bool replay_frames(struct changes_file *f, int fd, struct core *c)
{
    uint8_t head[HEAD_BYTES];
    struct buf list = {0};
    struct stat st;
    bool fits = true;
    if (fstat(fd, &st) != 0 || fileio_read(fd, head, sizeof HEADER, NULL) != ERR_OK ||
        memcmp(head, HEADER, sizeof HEADER) != 0)
        return true;
    uint64_t at = sizeof HEADER;
    while (fits && read_frame(fd, (uint64_t)st.st_size - at, f->checksum, head, &list)) {
        uint64_t n = 0;
        fits = changes_apply_new(c, buf_bytes(&list), bytes_load_u64(head + HEAD_AFTER), &n);
        f->work += changes_take_work(c, n);
        f->bytes = at += HEAD_BYTES + list.len;
        f->checksum = bytes_load_u64(head + HEAD_CHECKSUM);
    }
    buf_free(&list);
    return fits;
}

enum error_code changes_file_replay(struct changes_file *f, const char *index_path, struct core *c,
                                    struct error *err)
{
    char path[PATH_MAX];
    enum error_code code = fileio_path(index_path, SUFFIX, path, err);
    if (code != ERR_OK)
        return code;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? ERR_OK
                               : error_set_sys(err, ERR_IO, errno, "opening the index's changes");
    bool fits = replay_frames(f, fd, c);
    (void)close(fd);
    if (!fits)
        return error_set(err, ERR_CORRUPT, "the index's changes do not fit the saved index");
    return f->bytes == 0 ? fileio_remove(path, NULL, err) : ERR_OK;
}

enum error_code changes_file_remove(const char *index_path, const atomic_bool *is_urgent,
                                    struct error *err)
{
    char path[PATH_MAX];
    enum error_code code = fileio_path(index_path, SUFFIX, path, err);
    return code == ERR_OK ? fileio_remove(path, is_urgent, err) : code;
}
