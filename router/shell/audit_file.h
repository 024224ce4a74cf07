/* The file of a router's audit log. One thread appends; a thread of this module syncs the lines
 * that nothing waits for. A failed sync ends the process: the lines may be lost for good. */
#ifndef SERVE_AUDIT_FILE_H
#define SERVE_AUDIT_FILE_H

#include <base/logger.h>
#include <core/ports.h>

struct audit_file;

/* Keeps `folder` and `log`. The first line creates the file. ERR_NOMEM, ERR_IO. */
enum error_code audit_file_open(const char *folder, uint16_t router, struct log *log,
                                struct audit_file **out, struct error *err);
/* Syncs all lines. Takes NULL. */
void audit_file_close(struct audit_file *f);
/* Appends the whole line or nothing, and returns 0 or an errno. Opens the file for each line, so
 * that it can be moved away at any time. */
int audit_file_append(struct audit_file *f, struct bytes line, enum audit_sync sync);
/* 0, or the errno for which lines cannot be written. It tries the disk only after a failed line. */
int audit_file_trouble(struct audit_file *f);
/* Takes the descriptor of another file or folder, which the next barrier syncs. */
void audit_file_sync_at_barrier(struct audit_file *f, int fd);
/* Returns when all AUDIT_BEFORE_SENDING lines are durable: one sync for all, none without them. */
void audit_file_barrier(struct audit_file *f);

enum { AUDIT_READ_MAX = 1 << 20 };
/* Appends the whole lines among the last AUDIT_READ_MAX bytes before `end` (0: the file's end), and
 * gives their offset. A file that is absent or shorter has none. Returns 0, or an errno. */
int audit_file_read(const struct audit_file *f, uint64_t end, struct buf *lines, uint64_t *offset);

#endif
