#include "input.h"

#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

static enum error_code read_piece(void *ctx, struct bytes *piece, struct error *err)
{
    struct input *in = ctx;
    ssize_t n;
    enum error_code rc = in->may_block && in->wait ? in->wait(in->ctx, in->fd) : ERR_OK;
    if (rc != ERR_OK)
        return error_set(err, rc, "%s", rc == ERR_CANCELLED ? "cancelled" : "paused");
    do
        n = read(in->fd, in->piece, sizeof in->piece);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        return error_set_sys(err, ERR_IO, errno, "reading");
    *piece = bytes_of(in->piece, (size_t)n);
    return ERR_OK;
}

static enum error_code read_sealed_piece(void *ctx, struct bytes *piece, struct error *err)
{
    struct input *in = ctx;
    size_t len;
    if (in->may_block)
        return read_piece(in, piece, err);
    int sys = file_read_up_to(in->fd, in->piece, sizeof in->piece, &len);
    if (sys != 0)
        return error_set_sys(err, ERR_IO, sys, "reading");
    if (len == 0 && in->follows) {
        in->may_block = true;
        return dup2(in->seal->pipe_fd, in->fd) < 0 ? error_set_sys(err, ERR_IO, errno, "reading")
                                                   : read_piece(in, piece, err);
    }
    enum error_code rc = seal_compare(in->seal, in->n_pieces++, bytes_of(in->piece, len), err);
    *piece = bytes_of(in->piece, rc == ERR_OK ? len : 0);
    return rc;
}

static void on_piece(void *ctx)
{
    struct input *in = ctx;
    if (in->progress)
        progress_update_bytes(in->progress, unpack_progress(in->unpack));
}

enum error_code input_check(const char *path, struct error *err)
{
    struct stat st;
    if (strcmp(path, "-") == 0)
        return ERR_OK;
    if (stat(path, &st) != 0 || access(path, R_OK) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s", path);
    return S_ISDIR(st.st_mode) ? error_set(err, ERR_IO, "%s: a folder", path) : ERR_OK;
}

enum error_code input_open(struct input *in, const char *path, const struct options *o,
                           struct error *err)
{
    struct stat st;
    in->n_pieces = 0;
    if (!in->seal)
        in->fd = strcmp(path, "-") == 0 ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    else if (seal_rewind(in->seal, &in->fd, err) != ERR_OK)
        return err->code;
    if (in->fd < 0 || fstat(in->fd, &st) != 0)
        return error_set_sys(err, ERR_IO, errno, "%s", path);
    in->may_block = !S_ISREG(st.st_mode);
    in->size = in->may_block || in->follows ? 0 : (uint64_t)st.st_size;
    struct unpack_plan plan = {.read = in->seal ? read_sealed_piece : read_piece,
                               .on_piece = on_piece,
                               .ctx = in,
                               .encoding = o->encoding,
                               .sheet = in->is_items ? o->items_sheet : o->sheet};
    return unpack_open(&plan, &in->unpack, err) == ERR_OK ? ERR_OK : error_wrap(err, "%s", path);
}

void input_close(struct input *in)
{
    unpack_close(in->unpack);
    in->unpack = NULL;
    if (in->fd > STDIN_FILENO)
        (void)close(in->fd);
    in->fd = -1;
}

enum error_code input_read(struct input *in, struct bytes *piece, struct error *err)
{
    return unpack_next(in->unpack, piece, err);
}
