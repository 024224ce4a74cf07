/* Linked into a router, whose every fsync then fails. */
#include <errno.h>

int failing_fsync(int fd) __asm__("__wrap_fsync");

int failing_fsync(int fd)
{
    (void)fd;
    errno = EIO;
    return -1;
}
