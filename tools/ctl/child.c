#define _GNU_SOURCE /* NOLINT: libc requires it for pipe2 and environ */
#include "child.h"

#include <base/clock.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

/* `output` -1: ours. Returns 0 if it cannot be started. */
static pid_t start(const char *const *argv, int output)
{
    posix_spawn_file_actions_t files;
    char *const *arguments;
    pid_t pid;
    memcpy((void *)&arguments, (const void *)&argv, sizeof arguments); /* spawn changes none */
    if (posix_spawn_file_actions_init(&files) ||
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0))
        abort(); /* out of memory */
    if (output >= 0 &&
        (posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) ||
         posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0)))
        abort();
    (void)fflush(stdout);
    int rc = posix_spawnp(&pid, argv[0], &files, NULL, arguments, environ);
    (void)posix_spawn_file_actions_destroy(&files);
    return rc == 0 ? pid : 0;
}

static int wait_for(pid_t pid)
{
    int status = 0;
    if (!pid)
        return CHILD_MISSING;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return WIFEXITED(status) ? WEXITSTATUS(status) : CHILD_KILLED;
}

int child_run(const char *const *argv)
{
    return wait_for(start(argv, -1));
}

bool child_drain(int fd, uint32_t deadline_ms, size_t max, struct buf *out)
{
    char piece[16 * 1024];
    for (msec_t now = clock_mono_ms(), end = now + deadline_ms; now < end; now = clock_mono_ms()) {
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)(end - now)) <= 0)
            continue;
        ssize_t n = read(fd, piece, sizeof piece);
        if (n == 0 || (n < 0 && errno != EINTR && errno != EAGAIN))
            return true;
        if (n > 0 && out->len < max)
            buf_put(out, piece, (size_t)n < max - out->len ? (size_t)n : max - out->len);
    }
    return false;
}

int child_read(const char *const *argv, uint32_t deadline_ms, size_t max, struct buf *out)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return CHILD_MISSING;
    pid_t pid = start(argv, ends[1]);
    (void)close(ends[1]);
    bool is_late = pid && !child_drain(ends[0], deadline_ms, max, out);
    (void)close(ends[0]);
    if (is_late)
        (void)kill(pid, SIGKILL);
    int status = wait_for(pid);
    return is_late ? CHILD_LATE : status;
}
