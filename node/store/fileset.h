/* The files of a store (docs/internals/storage.md): a base, and up to two files of runs on top of
 * it. Checkpoints append to the young one; a fold merges the old one and the base.
 *
 * A `stack` is the files as they were at one moment. Any thread may hold one, and its files stay
 * open meanwhile. A checkpoint and a fold each change their own levels, so they can run at once. */
#ifndef STORE_FILESET_H
#define STORE_FILESET_H

#include "lmdb/disk.h"
#include "locator.h"
#include "pack.h"
#include "row_table.h"

#include <store/store.h>

#include <pthread.h>

enum { BASE, OLD, YOUNG, LEVELS };
enum { DB_ROWS, DB_PLACES };

struct file {
    struct disk disk;
    struct dictionary dictionary;    /* of a packed base; else zeroed */
    struct row_table *_Atomic table; /* of a base; NULL: none yet */
    atomic_bool lacks_offsets;       /* it had rows at the start, and no check has passed since */
    pthread_mutex_t stamp_lock;      /* no reader begins while a base gets another stamp */
    unsigned refs;                   /* stacks that are held */
    struct file *next;               /* among the replaced ones */
};

struct level {
    struct file *file;       /* NULL: there is none */
    struct locator *locator; /* of runs; the stacks that have it count in its `refs` */
    unsigned runs;
    uint64_t mark, rows;        /* the state up to this level: its log index, and its rows */
    uint64_t bytes;             /* of the file */
    uint64_t largest_run_bytes; /* since the file was opened */
};

struct stack {
    struct level level[LEVELS];
};

struct fileset {
    char *folder;
    struct disk_options base_options, run_options;
    int lock_fd;
    bool is_checked; /* every page was validated when it was opened */
    char absent[48]; /* see store_absent_file */
    struct store_room *room;
    _Atomic uint64_t table_bytes; /* see store_table_bytes */
    pthread_mutex_t lock;         /* of the rest, and of all `refs` */
    struct stack now;
    struct file *replaced; /* deleted, and still open */
};

struct path {
    char text[4096];
};

#define FILESET_BASE "data.mdb"
#define FILESET_FOLD "fold.mdb"

struct disk_options fileset_base_options(const struct store_options *o);
struct path fileset_path(const struct fileset *f, const char *name);

/* As store_open. Close it after a failure, too. */
enum error_code fileset_open(struct fileset *f, const struct store_options *o, struct error *err);
/* No stack is held. */
void fileset_close(struct fileset *f);
/* As store_install. */
enum error_code fileset_install(const struct store_options *o, const char *copy, struct error *err);

void fileset_hold(struct fileset *f, struct stack *out);
void fileset_release(struct fileset *f, struct stack *s);
/* The highest level that has a file, at most `level`. */
const struct level *stack_top(const struct stack *s, int level);
bool stack_is_packed(const struct stack *s);
/* See dictionary_plain_bytes. */
uint64_t stack_plain_base_bytes(const struct stack *s);

/* --- for checkpoints --- */

/* Makes the young file if there is none. */
enum error_code fileset_need_young(struct fileset *f, struct error *err);
/* After a run was committed. Takes `young->locator` if that is a new one. */
void fileset_set_young(struct fileset *f, const struct level *young);

/* --- for folds --- */

/* The young file becomes the old one, unless there is one. True: no young file is left. */
bool fileset_seal(struct fileset *f);
/* FILESET_FOLD, which is closed, replaces the base and the old file. ERR_DISK_FULL: it does not.
 * Takes its `table`, which may be NULL. */
enum error_code fileset_take_fold(struct fileset *f, struct row_table *table, struct error *err);
/* Closes and frees the replaced files, which may take long. False: some are still held. */
bool fileset_retire(struct fileset *f);

#endif
