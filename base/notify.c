#include <base/notify.h>

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

enum { MESSAGE_SIZE = 256, SEND_TIMEOUT_S = 5 };

static const char *socket_name(void)
{
    const char *name = getenv("NOTIFY_SOCKET"); /* NOLINT(concurrency-mt-unsafe): never set */
    return name && name[0] ? name : NULL;
}

/* Returns 0 or an errno. */
static int send_datagram(const char *name, const char *message)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t len = strlen(name);
    if (len >= sizeof to.sun_path || (name[0] != '/' && name[0] != '@'))
        return EINVAL;
    memcpy(to.sun_path, name, len + 1);
    if (name[0] == '@') /* an abstract address */
        to.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    struct timeval timeout = {.tv_sec = SEND_TIMEOUT_S};
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    ssize_t sent = sendto(fd, message, strlen(message), MSG_NOSIGNAL, (const struct sockaddr *)&to,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len));
    int sys = sent < 0 ? errno : 0;
    (void)close(fd);
    return sys;
}

bool notify_is_wanted(void)
{
    return socket_name() != NULL;
}

/* @log notify_failed: systemd got no report of readiness. Action: Check `NOTIFY_SOCKET`. */
void notify_send(struct log *log, bool is_ready, const char *status)
{
    const char *name = socket_name();
    char message[MESSAGE_SIZE];
    if (!name)
        return;
    (void)snprintf(message, sizeof message, "%sSTATUS=%s", is_ready ? "READY=1\n" : "", status);
    int sys = send_datagram(name, message);
    if (sys != 0)
        log_event(log, LOG_LEVEL_WARN, "notify_failed",
                  "errno=%d text=\"the service manager got no report: check NOTIFY_SOCKET\"", sys);
}
