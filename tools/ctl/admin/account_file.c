#define _XOPEN_SOURCE 700 /* NOLINT: libc requires it for realpath */
#include "account_file.h"

#include <base/file.h>
#include <base/whole_file.h>

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int account_file_lock(const char *path, struct error *err)
{
    char target[PATH_MAX];
    if (!realpath(path, target))
        (void)snprintf(target, sizeof target, "%s", path);
    const char *folder = dirname(target); /* NOLINT: one thread */
    if (file_make_folders(folder, err) != ERR_OK)
        return -1;
    int lock = file_lock_folder(folder, true);
    if (lock < 0)
        (void)error_set_sys(err, ERR_IO, errno, "%s: cannot lock its folder", path);
    return lock;
}

static enum error_code write_text(const char *path, int lock, struct bytes text, struct error *err)
{
    struct whole_file next;
    struct stat old;
    enum error_code rc = whole_file_open(&next, path, 0600, err);
    if (rc != ERR_OK)
        return rc;
    if (geteuid() == 0 && ((stat(path, &old) != 0 && fstat(lock, &old) != 0) ||
                           fchown(fileno(next.out), old.st_uid, old.st_gid) != 0)) {
        rc = error_set_sys(err, ERR_IO, errno, "%s: cannot keep its owner", path);
        whole_file_drop(&next);
        return rc;
    }
    (void)fwrite(text.data, 1, text.len, next.out);
    rc = whole_file_keep(&next, err);
    if (rc == ERR_OK && fsync(lock) != 0) /* or a power loss could bring an account back */
        return error_set_sys(err, ERR_IO, errno, "%s was changed, but not synced", path);
    return rc;
}

/* Reads the text as a gateway will, which also applies the limits of the file. */
enum error_code account_file_replace(const char *path, int lock, const struct accounts *list,
                                     struct error *err)
{
    struct buf text = {0};
    struct accounts *again = NULL;
    accounts_write(list, &text);
    enum error_code rc = accounts_parse(path, buf_bytes(&text), &again, err);
    rc = rc == ERR_OK ? write_text(path, lock, buf_bytes(&text), err)
                      : error_wrap(err, "nothing was changed, because gateways would refuse it");
    accounts_close(again);
    buf_free(&text);
    return rc;
}
