/* Linked into a node, whose disk then hangs while the file in ONEID_TEST_HANG exists: every sync,
 * and every write to its log file. Otherwise syncs take no time, so that loops do them. */
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

int hanging_fsync(int fd) __asm__("__wrap_fsync");
int hanging_fdatasync(int fd) __asm__("__wrap_fdatasync");
ssize_t hanging_write(int fd, const void *data, size_t len) __asm__("__wrap_write");
ssize_t real_write(int fd, const void *data, size_t len) __asm__("__real_write");

static void hang(void)
{
    const char *path = getenv("ONEID_TEST_HANG"); /* NOLINT(concurrency-mt-unsafe): never set */
    while (path && access(path, F_OK) == 0)
        (void)poll(NULL, 0, 10);
}

int hanging_fsync(int fd)
{
    (void)fd;
    hang();
    return 0;
}

int hanging_fdatasync(int fd)
{
    return hanging_fsync(fd);
}

ssize_t hanging_write(int fd, const void *data, size_t len)
{
    if (fd == STDERR_FILENO)
        hang();
    return real_write(fd, data, len);
}
