#include <importer/scratch.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char *folder(void)
{
    const char *named = getenv("TMPDIR"); /* NOLINT(concurrency-mt-unsafe): nothing sets it */
    return named && named[0] ? named : "/var/tmp";
}

int scratch_open(void)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/oneidctl-XXXXXX", folder());
    int fd = mkstemp(path);
    if (fd >= 0)
        (void)unlink(path);
    return fd;
}

enum error_code scratch_error(int sys, struct error *err)
{
    return error_set_sys(err, ERR_IO, sys, "a temporary file in %s (set TMPDIR)", folder());
}
