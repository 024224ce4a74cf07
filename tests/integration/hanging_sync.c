/* Linked into a node, whose disk then hangs while the file in ONEID_TEST_HANG exists: every sync,
 * and every write to its log file. The hang begins with the next sync of a loop. Otherwise syncs
 * take no time, so that loops do them. */
#include <poll.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

int hanging_fsync(int fd) __asm__("__wrap_fsync");
int hanging_fdatasync(int fd) __asm__("__wrap_fdatasync");
ssize_t hanging_write(int fd, const void *data, size_t len) __asm__("__wrap_write");
ssize_t real_write(int fd, const void *data, size_t len) __asm__("__real_write");

static atomic_bool has_begun;

static bool is_loop(void)
{
    char name[16] = "";
    return prctl(PR_GET_NAME, name) == 0 && strncmp(name, "loop", 4) == 0;
}

static void hang(bool may_begin)
{
    const char *path = getenv("ONEID_TEST_HANG"); /* NOLINT(concurrency-mt-unsafe): never set */
    while (path && (may_begin || has_begun) && access(path, F_OK) == 0) {
        has_begun = true;
        (void)poll(NULL, 0, 10);
    }
}

int hanging_fsync(int fd)
{
    (void)fd;
    hang(is_loop());
    return 0;
}

int hanging_fdatasync(int fd)
{
    return hanging_fsync(fd);
}

ssize_t hanging_write(int fd, const void *data, size_t len)
{
    if (fd == STDERR_FILENO)
        hang(false);
    return real_write(fd, data, len);
}
