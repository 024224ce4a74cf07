#include "wakeup.h"

#include <errno.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

void wakeup_init(struct wakeup *b)
{
    atomic_init(&b->fd, -1);
    atomic_init(&b->is_rung, false);
}

bool wakeup_start(struct wakeup *b)
{
    if (b->fd < 0)
        b->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return b->fd >= 0;
}

void wakeup_close(struct wakeup *b)
{
    if (b->fd >= 0)
        (void)close(b->fd);
}

void wakeup_ring(struct wakeup *b)
{
    int fd = b->fd;
    if (fd < 0 || b->is_rung || atomic_exchange(&b->is_rung, true))
        return;
    int saved = errno;
    (void)eventfd_write(fd, 1);
    errno = saved;
}

/* If the read fails, the ringer has yet to write, and the listener will wake again. */
void wakeup_clear(struct wakeup *b)
{
    eventfd_t count;
    if (b->is_rung && eventfd_read(b->fd, &count) == 0)
        b->is_rung = false;
}
