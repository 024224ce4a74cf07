#define _XOPEN_SOURCE 700 /* NOLINT: libc requires it for realpath */
#include <base/whole_file.h>

#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BUFFER_BYTES = 1 << 18, SUFFIX_MAX = 32 };

/* A symbolic link stays; its target is replaced. */
static char *target_of(const char *path)
{
    struct stat st;
    bool is_link = lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
    char *target = is_link ? realpath(path, NULL) : NULL;
    return target ? target : strdup(path);
}

static char *temporary_of(const char *path)
{
    size_t size = strlen(path) + SUFFIX_MAX;
    char *name = malloc(size);
    if (name)
        (void)snprintf(name, size, "%s.%ld.tmp", path, (long)getpid());
    return name;
}

static bool is_special(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !S_ISREG(st.st_mode);
}

static void clear(struct whole_file *f)
{
    free(f->path);
    free(f->temporary);
    *f = (struct whole_file){0};
}

enum error_code whole_file_open(struct whole_file *f, const char *path, mode_t mode,
                                struct error *err)
{
    bool beside = !is_special(path);
    *f = (struct whole_file){.path = target_of(path)};
    if (f->path && beside)
        f->temporary = temporary_of(f->path);
    if (!f->path || (beside && !f->temporary)) {
        clear(f);
        return error_set(err, ERR_NOMEM, "%s", path);
    }
    int how = O_WRONLY | O_CLOEXEC | (beside ? O_CREAT | O_TRUNC | O_NOFOLLOW : 0);
    int fd = open(beside ? f->temporary : f->path, how, mode);
    int sys = errno;
    f->out = fd < 0 ? NULL : fdopen(fd, "w");
    if (f->out) {
        (void)setvbuf(f->out, NULL, _IOFBF, BUFFER_BYTES);
        return ERR_OK;
    }
    if (fd >= 0)
        (void)close(fd);
    clear(f);
    return error_set_sys(err, ERR_IO, sys, "%s", path);
}

enum error_code whole_file_keep(struct whole_file *f, struct error *err)
{
    bool ok = fflush(f->out) == 0 && !ferror(f->out);
    if (ok && f->temporary)
        ok = fsync(fileno(f->out)) == 0;
    int sys = errno;
    if (fclose(f->out) != 0 && ok) {
        sys = errno;
        ok = false;
    }
    int renaming = f->temporary ? file_replace(f->temporary, f->path, ok) : 0;
    enum error_code rc =
        ok && !renaming ? ERR_OK
                        : error_set_sys(err, ERR_IO, ok ? renaming : sys, "writing %s", f->path);
    clear(f);
    return rc;
}

void whole_file_drop(struct whole_file *f)
{
    if (!f->path)
        return;
    if (f->out)
        (void)fclose(f->out);
    if (f->temporary)
        (void)unlink(f->temporary);
    clear(f);
}
