#include "audit_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 1200 };

int audit_file_append(const char *folder, uint16_t router, struct bytes line)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof path, "%s/router-%u.audit.jsonl", folder, router);
    (void)mkdir(folder, 0700);
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    ssize_t written = write(fd, line.data, line.len);
    int sys = written < 0 ? errno : ENOSPC;
    (void)close(fd);
    return written == (ssize_t)line.len ? 0 : sys;
}
