/* The store of an archive: named objects in a folder or on an S3 server. It knows nothing of their
 * content. A name has `/` between its parts, and a folder's name ends with one. Any thread. */
#ifndef ARCHIVE_BUCKET_H
#define ARCHIVE_BUCKET_H

#include <archive/archive.h>

enum { OBJECT_BYTES_MAX = 64 << 20, NAME_BYTES = 96 };

/* The `text` of a result lives to the end of the caller's statement. */
struct name {
    char text[NAME_BYTES];
};

/* Zero it to start. Free `items`. */
struct names {
    struct name *items;
    size_t n, cap;
};
/* Leaves out a name that is too long to be ours. */
void names_add(struct names *list, struct bytes name);

struct bucket;
struct bucket_calls {
    /* Replaces the content of `out`. ERR_NOT_FOUND. */
    enum error_code (*get)(struct bucket *b, const char *name, struct buf *out, struct error *err);
    /* Durable, and whole or absent. ERR_CONFLICT: the name is taken; but see `probe`. */
    enum error_code (*put)(struct bucket *b, const char *name, struct bytes data,
                           struct error *err);
    /* Appends the objects and folders directly in `folder`, without a final `/`, in any order. A
     * listed folder may be empty. */
    enum error_code (*list)(struct bucket *b, const char *folder, struct names *out,
                            struct error *err);
    /* Deletes these objects of `folder`, in any order. An absent one is no error. It goes on
     * after an object that it may not delete. */
    enum error_code (*remove)(struct bucket *b, const char *folder, const struct names *list,
                              struct error *err);
    void (*close)(struct bucket *b);
};

struct bucket {
    const struct bucket_calls *calls;
    /* Can a put replace an object that came after the put began? NULL: never. One thread
     * at a time. */
    enum error_code (*probe)(struct bucket *b, bool *overwrites, struct error *err);
    uint64_t place;   /* bucket_place_of its address */
    const char *path; /* of a folder; NULL: the store is remote */
    size_t n_readers; /* threads that keep it busy */
};

enum error_code bucket_open(const struct archive_options *o, struct bucket **out,
                            struct error *err);
/* Never 0. Shards store it, so it never changes. */
uint64_t bucket_place_of(const char *address, const char *prefix);
/* Replaces the content of `out`, with each name once and in order. */
enum error_code bucket_list(struct bucket *b, const char *folder, struct names *out,
                            struct error *err);
/* Sleeps until clock_mono_ms reaches `until_ms`. ERR_CANCELLED: `*is_stopped` came first. */
enum error_code bucket_wait(const atomic_bool *is_stopped, msec_t until_ms, struct error *err);

/* `place` is BUCKET/PREFIX. It sends nothing yet. */
enum error_code s3_open(const char *place, const struct archive_options *o, struct bucket **out,
                        struct error *err);

/* The first put makes the folder. */
struct bucket *folder_open(const char *path);
/* Makes the missing folders above `path`, with mode 0700, and syncs them. */
enum error_code folder_make_parents(const char *path, struct error *err);
/* Writes the new file `path` as a put does, with mode 0600. */
enum error_code folder_write_file(const char *path, struct bytes data, struct error *err);
/* Is `path` in `folder`, after following links? Neither needs to exist. */
bool folder_holds(const char *folder, const char *path);

#endif
