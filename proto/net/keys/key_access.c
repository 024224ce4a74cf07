#define _XOPEN_SOURCE 700 /* NOLINT: as the C library asks, for realpath and S_ISVTX */
#include "key_access.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Our own group passes: many systems give each user a private group and the umask 002. */
static bool is_writable_by_others(const struct stat *st)
{
    return (st->st_mode & S_IWOTH) || ((st->st_mode & S_IWGRP) && st->st_gid != getegid());
}

/* In a sticky folder such as /tmp, others cannot replace an entry of ours or of root. */
static bool is_pinned(const struct stat *folder, const struct stat *entry)
{
    return (folder->st_mode & S_ISVTX) && (entry->st_uid == 0 || entry->st_uid == geteuid());
}

static enum error_code check_folder_of(const char *path, struct error *err)
{
    char name[PATH_MAX] = ".";
    struct stat folder, entry;
    const char *slash = strrchr(path, '/');
    if (slash)
        (void)snprintf(name, sizeof name, "%.*s", slash == path ? 1 : (int)(slash - path), path);
    if (stat(name, &folder) != 0 || lstat(path, &entry) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot check its folder", path);
    if (is_writable_by_others(&folder) && !is_pinned(&folder, &entry))
        return error_set(err, ERR_CONFIG,
                         "%s: others may replace the keys in this folder: chmod go-w it", name);
    return ERR_OK;
}

enum error_code key_access_check(const char *path, const struct stat *file, struct error *err)
{
    char target[PATH_MAX];
    if (is_writable_by_others(file))
        return error_set(err, ERR_CONFIG, "%s: others may change these keys: chmod go-w it", path);
    enum error_code rc = check_folder_of(path, err);
    if (rc == ERR_OK && realpath(path, target)) /* a pipe in /dev/fd has no real path */
        rc = check_folder_of(target, err);
    return rc;
}
