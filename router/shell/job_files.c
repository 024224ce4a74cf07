#include "job_files.h"

#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { JOB_DIGITS = 16, SWEPT_IN_A_TURN = 16 };

static const char *const ENDINGS[] = {[JOB_FILE_PEOPLE] = "", [JOB_FILE_LINES] = ".lines"};

void job_files_init(struct job_files *f, const char *data, uint16_t router, uint32_t keep_days,
                    struct audit_file *log)
{
    *f = (struct job_files){.log = log, .keep_days = keep_days};
    (void)snprintf(f->folder, sizeof f->folder, "%s/router-%u.audit.people", data, router);
}

static void end_sweep(struct job_files *f)
{
    if (f->sweep)
        (void)closedir(f->sweep);
    f->sweep = NULL;
}

void job_files_close(struct job_files *f)
{
    end_sweep(f);
}

static int open_file(const struct job_files *f, uint64_t job, enum job_file file, int flags)
{
    char path[sizeof f->folder + 32];
    (void)snprintf(path, sizeof path, "%s/%016" PRIx64 "%s", f->folder, job, ENDINGS[file]);
    return open(path, flags | O_NONBLOCK | O_CLOEXEC, 0600);
}

/* Overwrites a One-ID that a power cut has torn. A failed write leaves nothing. */
static int write_at_end(int fd, enum job_file file, struct bytes data)
{
    off_t end = lseek(fd, 0, SEEK_END);
    if (end < 0)
        return errno;
    if (file == JOB_FILE_PEOPLE)
        end -= end % (off_t)sizeof(one_id);
    int sys = file_write_at(fd, (uint64_t)end, data, NULL);
    return sys == 0 || ftruncate(fd, end) == 0 ? sys : errno;
}

int job_files_append(struct job_files *f, uint64_t job, enum job_file file, struct bytes data)
{
    if (mkdir(f->folder, 0700) != 0 && errno != EEXIST)
        return errno;
    int fd = open_file(f, job, file, O_WRONLY | O_CREAT);
    if (fd < 0)
        return errno;
    int sys = write_at_end(fd, file, data);
    audit_file_sync_at_barrier(f->log, fd);
    int folder = file_open_folder(f->folder);
    if (folder < 0)
        return errno;
    audit_file_sync_at_barrier(f->log, folder);
    return sys;
}

int job_files_read(const struct job_files *f, uint64_t job, enum job_file file, uint64_t offset,
                   size_t max, struct buf *out)
{
    int fd = open_file(f, job, file, O_RDONLY);
    if (fd < 0)
        return errno;
    int sys = lseek(fd, (off_t)offset, SEEK_SET) < 0 ? errno : file_read_rest(fd, max, out);
    (void)close(fd);
    return sys;
}

/* NULL: the end, or an error in errno. */
static const char *next_name(DIR *folder)
{
    errno = 0;
    const struct dirent *e = readdir(folder); /* NOLINT(concurrency-mt-unsafe): our own stream */
    return e ? e->d_name : NULL;
}

static bool is_file(const char *name, enum job_file file)
{
    return strspn(name, "0123456789abcdef") == JOB_DIGITS &&
           strcmp(name + JOB_DIGITS, ENDINGS[file]) == 0;
}

int job_files_list(const struct job_files *f, struct buf *jobs)
{
    DIR *folder = opendir(f->folder);
    if (!folder)
        return errno == ENOENT ? 0 : errno;
    for (const char *name; (name = next_name(folder));) {
        if (is_file(name, JOB_FILE_LINES))
            buf_put_u64(jobs, strtoull(name, NULL, 16));
    }
    int sys = errno;
    (void)closedir(folder);
    return sys;
}

void job_files_sweep(struct job_files *f, msec_t wall_ms)
{
    struct stat st;
    if (!f->sweep && llabs(wall_ms - f->swept_ms) >= MSEC_PER_DAY) {
        f->swept_ms = wall_ms;
        f->sweep = opendir(f->folder);
    }
    for (int i = 0; f->sweep && i < SWEPT_IN_A_TURN; i++) {
        const char *name = next_name(f->sweep);
        if (!name)
            end_sweep(f);
        else if ((is_file(name, JOB_FILE_PEOPLE) || is_file(name, JOB_FILE_LINES)) &&
                 fstatat(dirfd(f->sweep), name, &st, 0) == 0 &&
                 st.st_mtime < (wall_ms - (msec_t)f->keep_days * MSEC_PER_DAY) / 1000)
            (void)unlinkat(dirfd(f->sweep), name, 0);
    }
}
