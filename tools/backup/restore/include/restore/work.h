/* The surroundings of all long steps of a restore: a private folder, threads and progress. */
#ifndef RESTORE_WORK_H
#define RESTORE_WORK_H

#include <archive/archive.h>
#include <cluster/config.h>

enum { WORK_PATH_MAX = 512 };

struct work_path {
    char text[WORK_PATH_MAX];
};

/* Zero it, and set the first four. */
struct work {
    const struct cluster_config *config;
    struct archive *archive;
    const atomic_bool *is_stopped;
    void (*progress)(const char *what, uint64_t done, uint64_t total);
    struct work_path folder; /* in the data folder; it holds personal data */
    int lock;
    /* The present step: */
    const char *what;
    _Atomic uint64_t done;
    uint64_t total;
};

/* Makes the folder, and empties that of an interrupted run. ERR_BUSY: another process has it. */
enum error_code work_open(struct work *w, struct error *err);
/* Deletes the folder. Accepts a work that is not open. */
void work_close(struct work *w);

void work_begin_step(struct work *w, const char *what, uint64_t total);
/* Shows the progress. ERR_CANCELLED: the user has stopped the program. */
enum error_code work_go_on(struct work *w, struct error *err);
/* Calls `job` for 0 to n - 1 on several threads, until one fails. */
typedef enum error_code (*work_job)(void *ctx, size_t i, struct error *err);
enum error_code work_for_each(struct work *w, size_t n, work_job job, void *ctx, struct error *err);

__attribute__((format(printf, 1, 2))) struct work_path work_path(const char *format, ...);
/* With its parents. An existing one is fine. */
enum error_code work_make_folder(const char *path, struct error *err);
/* A file, or a folder with all in it. */
void work_remove(const char *path);

#endif
