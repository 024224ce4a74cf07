#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PIECE_BYTES = 1 << 16 };

/* A NULL `offset` stands for the descriptor's position. */
static int read_from(int fd, const uint64_t *offset, uint8_t *out, size_t size, size_t *len)
{
    for (*len = 0; *len < size;) {
        ssize_t n = offset ? pread(fd, out + *len, size - *len, (off_t)(*offset + *len))
                           : read(fd, out + *len, size - *len);
        if (n > 0)
            *len += (size_t)n;
        else if (n == 0 || errno != EINTR)
            return n == 0 ? 0 : errno;
    }
    return 0;
}

static int read_exactly(int fd, const uint64_t *offset, void *out, size_t len)
{
    size_t got;
    int sys = read_from(fd, offset, out, len, &got);
    return sys == 0 && got < len ? ENODATA : sys;
}

int file_read(int fd, void *out, size_t len)
{
    return read_exactly(fd, NULL, out, len);
}

int file_read_at(int fd, uint64_t offset, void *out, size_t len)
{
    return read_exactly(fd, &offset, out, len);
}

int file_read_up_to(int fd, void *out, size_t size, size_t *len)
{
    return read_from(fd, NULL, out, size, len);
}

int file_read_rest(int fd, size_t max, struct buf *out)
{
    while (out->len < max) {
        size_t got, piece = max - out->len < PIECE_BYTES ? max - out->len : PIECE_BYTES;
        int sys = file_read_up_to(fd, buf_reserve(out, piece), piece, &got);
        out->len += got;
        if (got < piece)
            return sys;
    }
    return 0;
}

int file_read_start(const char *path, char *out, size_t size, size_t *len)
{
    size_t got = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int sys = fd < 0 ? errno : file_read_up_to(fd, out, size - 1, &got);
    if (fd >= 0)
        (void)close(fd);
    out[got] = '\0';
    if (len)
        *len = got;
    return sys;
}

static int write_to(int fd, const uint64_t *offset, struct bytes data, size_t *len)
{
    for (*len = 0; *len < data.len;) {
        ssize_t n = offset ? pwrite(fd, data.data + *len, data.len - *len, (off_t)(*offset + *len))
                           : write(fd, data.data + *len, data.len - *len);
        if (n > 0)
            *len += (size_t)n;
        else if (n == 0 || errno != EINTR)
            return n == 0 ? ENOSPC : errno;
    }
    return 0;
}

int file_write(int fd, struct bytes data)
{
    size_t len;
    return write_to(fd, NULL, data, &len);
}

int file_write_at(int fd, uint64_t offset, struct bytes data, size_t *written)
{
    size_t len;
    return write_to(fd, &offset, data, written ? written : &len);
}

int file_write_synced(const char *path, int how, struct bytes data)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | how, S_IRUSR | S_IWUSR);
    if (fd < 0)
        return errno;
    int writing = file_write(fd, data), syncing = file_sync_and_close(fd);
    return writing ? writing : syncing;
}

int file_replace(const char *temporary, const char *path, bool is_whole)
{
    int sys = is_whole && rename(temporary, path) != 0 ? errno : 0;
    if (!is_whole || sys != 0)
        (void)unlink(temporary);
    return sys;
}

int file_sync_and_close(int fd)
{
    int sys = fsync(fd) == 0 ? 0 : errno;
    return close(fd) != 0 && sys == 0 ? errno : sys;
}

int file_sync_path(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? errno : file_sync_and_close(fd);
}

int file_open_folder(const char *path)
{
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int file_lock_folder(const char *path, bool waits)
{
    int fd = file_open_folder(path);
    if (fd < 0 || flock(fd, waits ? LOCK_EX : LOCK_EX | LOCK_NB) == 0)
        return fd;
    int sys = errno;
    (void)close(fd);
    errno = sys;
    return -1;
}

enum error_code file_make_folders(const char *path, struct error *err)
{
    char part[PATH_MAX];
    size_t len = strlen(path);
    if (len >= sizeof part)
        return error_set(err, ERR_USAGE, "the folder's path is too long");
    for (size_t end = 1; end <= len; end++) {
        if (path[end] != '/' && path[end] != '\0')
            continue;
        memcpy(part, path, end);
        part[end] = '\0';
        if (mkdir(part, S_IRWXU) != 0 && errno != EEXIST)
            return error_set_sys(err, ERR_IO, errno, "%s", part);
    }
    return ERR_OK;
}
