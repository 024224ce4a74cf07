/* The log's folder: its lock, its manifest, and the system calls on its files. One thread at a
 * time.
 *
 * The manifest says which segments must exist. It is overwritten in place, within one sector. */
#ifndef WAL_LOG_FOLDER_H
#define WAL_LOG_FOLDER_H

#include <wal/wal.h>

#define LOG_SPARE_NAME "spare"

struct log_span {
    uint64_t first, last; /* numbers of segments; 1, 0: none yet */
    uint64_t sealed;      /* the last segment was synced at least up to this byte */
};

struct log_folder {
    char path[100]; /* its end, for messages */
    int fd, lock_fd, manifest_fd;
    uint64_t cluster_id, salt;
    uint16_t node;
    struct log_span span; /* as in the manifest */
    struct buf found;     /* u64 each: the segments that existed at open */
    bool is_broken;       /* the state of the disk is unknown: nothing more may be written */
};

struct log_name {
    char text[32];
};
struct log_name log_name_of(uint64_t segment);

/* Errors as wal_open's. The caller syncs the folder before it makes a file. The caller closes `f`
 * in any case. */
enum error_code log_folder_open(struct log_folder *f, const struct wal_options *o,
                                struct error *err);
void log_folder_close(struct log_folder *f);
/* Durable. ERR_DISK_FULL: nothing has changed. */
enum error_code log_folder_put_span(struct log_folder *f, struct log_span span, struct error *err);
/* Syncs a file, or `f->fd`. A failure is ERR_IO whatever its reason, and breaks the folder. */
enum error_code log_folder_sync(struct log_folder *f, int fd, struct error *err);
/* Breaks the folder and returns ERR_IO. */
enum error_code log_folder_break(struct log_folder *f, int sys, const char *doing,
                                 struct error *err);
/* For a failed call that did no harm. ERR_DISK_FULL if space, a descriptor or a name was
 * unavailable; otherwise like log_folder_break. */
enum error_code log_folder_fail(struct log_folder *f, int sys, const char *doing,
                                struct error *err);

/* Any thread. Returns 0 or an errno. */
int log_file_zero(int fd, uint64_t offset, uint64_t len);

#endif
