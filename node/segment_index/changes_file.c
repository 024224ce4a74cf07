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

/* False: a frame has the right checksum, but cannot be applied. */
static bool replay_frames(struct changes_file *f, struct bytes file, struct core *c)
{
    struct reader r = reader_of(file);
    if (!bytes_equal(reader_take(&r, sizeof HEADER), bytes_of(HEADER, sizeof HEADER)))
        return true;
    while (reader_left(&r) >= HEAD_BYTES) {
        const uint8_t *head = reader_take(&r, HEAD_BYTES).data;
        uint64_t checksum = bytes_load_u64(head + HEAD_CHECKSUM);
        struct bytes list = reader_take(&r, (size_t)bytes_load_u64(head));
        if (!r.ok || checksum_of(f->checksum, head, list) != checksum)
            break;
        if (!changes_apply_new(c, list, bytes_load_u64(head + HEAD_AFTER), &f->work))
            return false;
        f->bytes = file.len - reader_left(&r);
        f->checksum = checksum;
    }
    return true;
}

enum error_code changes_file_replay(struct changes_file *f, const char *index_path, struct core *c,
                                    struct error *err)
{
    char path[PATH_MAX];
    struct fileio_map map;
    enum error_code code = fileio_path(index_path, SUFFIX, path, err);
    if (code == ERR_OK)
        code = fileio_map_open(path, &map, err);
    if (code != ERR_OK)
        return code == ERR_NOT_FOUND ? ERR_OK : code;
    bool is_applied = replay_frames(f, map.bytes, c);
    fileio_map_close(&map);
    if (!is_applied)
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
