/* Atomic file replacement. The new file is written under a temporary name and then renamed, so the
 * old file survives an error or a crash. Special files (a pipe, /dev/null) are written directly. */
#ifndef BASE_WHOLE_FILE_H
#define BASE_WHOLE_FILE_H

#include <base/error.h>

#include <stdio.h>
#include <sys/types.h>

/* Zero-initialised: none is open. */
struct whole_file {
    FILE *out; /* write here; whole_file_keep checks for errors */
    char *path, *temporary;
};

/* `mode` as in open(2). On ERR_IO or ERR_NOMEM no file is open. */
enum error_code whole_file_open(struct whole_file *f, const char *path, mode_t mode,
                                struct error *err);
/* Syncs, closes and renames the file. On ERR_IO or ERR_DISK_FULL the file is closed too, and the
 * old file stays. */
enum error_code whole_file_keep(struct whole_file *f, struct error *err);
/* Discards the new file and keeps the old one. Does nothing if no file is open. */
void whole_file_drop(struct whole_file *f);

#endif
