/* Lets a file be read several times, and proves that it gives the same bytes each time. A pipe is
 * first copied to a temporary file: whole, or as far as it has come if it may be endless. */
#ifndef CTL_SEAL_H
#define CTL_SEAL_H

#include <base/bytes.h>
#include <base/error.h>

#include <sys/stat.h>

/* Zero it to start. */
struct seal {
    const char *path; /* NULL: not open */
    int fd;           /* of the copy, or of standard input; -1: the file is opened by its path */
    off_t start;      /* where its bytes begin */
    bool is_live;     /* the pipe has not ended, and goes on in `pipe_fd` */
    int pipe_fd;
    struct stat seen;
    struct buf hashes; /* uint64_t, of each piece that was read */
};

/* Keeps `path`; "-" is standard input. Waits for a pipe's end; with `may_be_live`, only for a
 * second in all. ERR_IO, ERR_DISK_FULL. */
enum error_code seal_open(struct seal *s, const char *path, bool may_be_live, struct error *err);
void seal_close(struct seal *s);
/* ERR_CONFLICT: the file has been written or replaced. Reads nothing. */
enum error_code seal_check(const struct seal *s, struct error *err);
/* Gives a new descriptor at the file's beginning. Use one at a time. */
enum error_code seal_rewind(const struct seal *s, int *fd, struct error *err);
/* Takes the pieces of each reading in order, from 0, and cut at the same places. ERR_CONFLICT: an
 * earlier reading had another one. */
enum error_code seal_compare(struct seal *s, size_t number, struct bytes piece, struct error *err);

#endif
