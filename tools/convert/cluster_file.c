#include "cluster_file.h"

#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static const char LINE[] =
    "\nstrict: true  # added by oneid-convert; remove it to go back to 0.1\n";

/* The schema's text has one line for each section, and begins with the time zone. */
static bool has_key(struct bytes schema)
{
    static const char KEY[] = "\nstrict:";
    for (size_t i = 0; i + sizeof KEY <= schema.len; i++) {
        if (memcmp(schema.data + i, KEY, sizeof KEY - 1) == 0)
            return true;
    }
    return false;
}

/* NULL: the line would not be a key of the file, as after a flow mapping or an end marker. */
static struct cluster_config *parse_with_line(int fd, const char *path)
{
    struct cluster_config *config = NULL;
    struct buf text = {0};
    struct error err;
    (void)file_read_rest(fd, SIZE_MAX, &text);
    buf_put(&text, LINE, sizeof LINE - 1);
    if (cluster_config_parse(path, buf_bytes(&text), &config, &err) == ERR_OK &&
        !config->is_strict) {
        cluster_config_close(config);
        config = NULL;
    }
    buf_free(&text);
    return config;
}

enum error_code cluster_file_open(struct cluster_file *f, const char *path, struct error *err)
{
    *f = (struct cluster_file){.fd = -1};
    enum error_code rc = cluster_config_open(path, &f->config, err);
    if (rc != ERR_OK || has_key(f->config->schema_text))
        return rc;
    f->needs_line = true;
    f->fd = open(path, O_RDWR | O_APPEND | O_CLOEXEC);
    struct cluster_config *strict = f->fd >= 0 ? parse_with_line(f->fd, path) : NULL;
    if (strict) {
        cluster_config_close(f->config);
        f->config = strict;
    } else {
        (void)error_set(&f->obstacle, ERR_CONFIG,
                        "the cluster file needs 'strict: true' to behave as in release 0.1, but "
                        "%s: add that key yourself",
                        f->fd < 0 ? "is not writable" : "cannot take a line at its end");
    }
    return ERR_OK;
}

enum error_code cluster_file_make_strict(const struct cluster_file *f, struct error *err)
{
    if (!f->needs_line)
        return ERR_OK;
    off_t size = lseek(f->fd, 0, SEEK_END);
    errno = ENOSPC; /* of a short write */
    if (write(f->fd, LINE, sizeof LINE - 1) == sizeof LINE - 1 && fsync(f->fd) == 0)
        return ERR_OK;
    int sys = errno;
    return error_set_sys(err, ERR_IO, sys, "cannot add 'strict: true' to the cluster file%s",
                         ftruncate(f->fd, size) == 0 ? "" : "; check its last line");
}

void cluster_file_close(struct cluster_file *f)
{
    if (f->fd >= 0)
        (void)close(f->fd);
    cluster_config_close(f->config);
}
