/* Validates and installs copies of an environment. */
#include "check.h"
#include "disk_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A copy must have exactly the length that its meta page gives. */
static enum error_code check_length(const struct disk *d, const char *file, struct error *err)
{
    struct file_check c;
    enum error_code code =
        d->options.is_checked ? check_file(file, &c, err) : check_pages(file, NULL, NULL, &c, err);
    if (code != ERR_OK)
        return code;
    if (c.is_new || c.size != c.needed)
        return error_set(err, ERR_CORRUPT, "%s: incomplete copy (%llu bytes, %llu expected)",
                         d->file, (unsigned long long)c.size, (unsigned long long)c.needed);
    return ERR_OK;
}

enum error_code disk_open_copy(struct disk *d, const struct disk_options *o, const char *file,
                               struct error *err)
{
    struct error ignored;
    if (!err)
        err = &ignored;
    *d = (struct disk){.options = *o, .lock_fd = -1};
    d->options.path = NULL;
    disk_name_file(d, file);
    bool found = false;
    enum error_code code = check_length(d, file, err);
    if (code == ERR_OK)
        code = disk_open_env(d, file, MDB_NOSUBDIR | MDB_RDONLY | MDB_NOLOCK, err);
    if (code == ERR_OK)
        code = disk_open_existing(d, &found, err);
    if (code == ERR_OK && !found)
        code = error_set(err, ERR_CORRUPT, "%s: no stamp", d->file);
    if (code != ERR_OK)
        disk_close(d);
    return code;
}

static enum error_code sync_file(const char *file, struct error *err)
{
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot open", file);
    int rc = fsync(fd) == 0 ? 0 : errno;
    (void)close(fd);
    return rc ? error_set_sys(err, ERR_IO, rc, "%s: cannot sync", file) : ERR_OK;
}

/* The folder is locked. */
static enum error_code replace(const struct disk *d, const char *file, const char *data,
                               struct error *err)
{
    enum error_code code = sync_file(file, err);
    if (code != ERR_OK)
        return code;
    if (rename(file, data) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot be installed as %s", file, d->file);
    return disk_sync_folder(d->path, err);
}

enum error_code disk_install(const struct disk_options *o, const char *file, struct error *err)
{
    struct disk d;
    enum error_code code = disk_open_copy(&d, o, file, err);
    if (code != ERR_OK)
        return code;
    disk_close(&d);
    size_t size = strlen(o->path) + sizeof "/" DISK_DATA_NAME;
    char *data = malloc(size);
    d.path = strdup(o->path);
    if (!data || !d.path) {
        code = error_set(err, ERR_NOMEM, "out of memory");
        goto out;
    }
    (void)snprintf(data, size, "%s/%s", o->path, DISK_DATA_NAME);
    disk_name_file(&d, data);
    code = disk_make_folder(d.path, err);
    if (code == ERR_OK)
        code = disk_take_lock(&d, err);
    if (code == ERR_OK)
        code = replace(&d, file, data, err);
out:
    free(data);
    disk_close(&d);
    return code;
}
