#include <table_copy/disk.h>

#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

struct path {
    char text[1024];
};

static struct path path_of(const char *folder, enum copy_file f)
{
    static const char *const NAMES[COPY_FILES] = {"tables", "tables.before", "tables.next"};
    struct path path;
    (void)snprintf(path.text, sizeof path.text, "%s/%s", folder, NAMES[f]);
    return path;
}

static int read_at(void *folder, enum copy_file f, uint64_t at, void *out, size_t len)
{
    int fd = open(path_of(folder, f).text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    int rc = file_read_at(fd, at, out, len);
    (void)close(fd);
    return rc;
}

static int write_at(void *folder, enum copy_file f, uint64_t at, struct bytes data)
{
    int fd = open(path_of(folder, f).text, O_WRONLY | O_CLOEXEC | (at == 0 ? O_CREAT : 0), 0600);
    if (fd < 0)
        return errno;
    int rc = file_write_at(fd, at, data, NULL);
    return close(fd) != 0 && rc == 0 ? errno : rc;
}

static int sync_file(void *folder, enum copy_file f)
{
    int rc = file_sync_path(path_of(folder, f).text);
    return rc ? rc : file_sync_path(folder);
}

static int cut(void *folder, enum copy_file f, uint64_t len)
{
    struct path path = path_of(folder, f);
    int rc = len > 0 ? truncate(path.text, (off_t)len) : unlink(path.text);
    return rc == 0 || (len == 0 && errno == ENOENT) ? 0 : errno;
}

static int rename_file(void *folder, enum copy_file from, enum copy_file to)
{
    if (rename(path_of(folder, from).text, path_of(folder, to).text) != 0)
        return errno;
    return file_sync_path(folder);
}

struct copy_disk copy_disk_in_folder(char *path)
{
    return (struct copy_disk){path, read_at, write_at, sync_file, cut, rename_file};
}
