#include "bell.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

void bell_init(struct bell *b)
{
    atomic_init(&b->fd, -1);
    atomic_init(&b->is_rung, false);
}

bool bell_start(struct bell *b)
{
    if (b->fd < 0)
        b->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return b->fd >= 0;
}

void bell_close(struct bell *b)
{
    if (b->fd >= 0)
        (void)close(b->fd);
}

void bell_ring(struct bell *b)
{
    int fd = b->fd;
    if (fd < 0 || b->is_rung || atomic_exchange(&b->is_rung, true))
        return;
    int saved = errno;
    (void)eventfd_write(fd, 1);
    errno = saved;
}

/* If the read fails, the ringer has yet to write, and the listener will wake again. */
void bell_clear(struct bell *b)
{
    eventfd_t count;
    if (b->is_rung && eventfd_read(b->fd, &count) == 0)
        b->is_rung = false;
}
