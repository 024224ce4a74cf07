/* Sorts rows by their group (groups.h) in two temporary files, and keeps the order within a group.
 *
 * Add the rows, call sorter_sort, and read `sorted`: the groups follow each other in the order of
 * their first rows. Nothing is written after sorter_sort. One thread. */
#ifndef IMPORTER_SORTER_H
#define IMPORTER_SORTER_H

#include <base/bytes.h>
#include <base/error.h>
#include <importer/groups.h>

/* A temporary file. */
struct sorter_file {
    bool is_open;
    int fd;
    void *map; /* of all `size` bytes, or NULL */
    uint64_t size;
};

/* Zero it to start. The owner only reads it. */
struct sorter {
    size_t bucket_bytes;  /* may be set: so many are sorted in memory at a time; 0: 64 MiB */
    struct groups groups; /* a group's weight is its bytes in `sorted` */
    uint64_t n_rows;
    struct bytes sorted; /* mapped; it lives until sorter_close */
    struct sorter_file in, out;
    struct buf unwritten; /* the end of `in` */
};

struct sorter_row {
    uint64_t place; /* the owner's number of the row */
    struct bytes data;
};

/* Copies the row. `keys` are as in groups_add. ERR_IO, ERR_DISK_FULL, ERR_NOMEM; only sorter_close
 * may follow an error. */
enum error_code sorter_add(struct sorter *s, const uint64_t *keys, size_t n, struct sorter_row row,
                           struct error *err);
/* Needs a row. The errors of sorter_add. */
enum error_code sorter_sort(struct sorter *s, struct error *err);
/* Takes the first row off a part of `sorted`. */
struct sorter_row sorter_take(struct bytes *rows);
/* It can be used again. */
void sorter_close(struct sorter *s);

#endif
