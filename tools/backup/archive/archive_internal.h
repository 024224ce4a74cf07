/* An open archive, and the calls that the files of this folder share. */
#ifndef ARCHIVE_ARCHIVE_INTERNAL_H
#define ARCHIVE_ARCHIVE_INTERNAL_H

#include "manifest.h"
#include "names.h"
#include "object.h"

#include <pthread.h>

/* The steps of archive_prepare_round. Only a store that overwrites leaves the first. */
enum fence { FENCE_NONE, FENCE_TAIL_READ, FENCE_SPACED, FENCE_PASSED };

struct archive {
    struct bucket *bucket;
    uint64_t id;
    char *cluster;
    struct archive_keys keys;
    struct error label_damage; /* why a reader has done without the label; code 0: it has not */
    bool may_write;
    uint64_t bytes_per_second;
    const atomic_bool *is_stopped;
    struct log *log;

    pthread_mutex_t lock; /* of the next two */
    usec_t free_at_us;    /* when the throttle lets the next object pass */
    struct stem begun;    /* the last base of which a copy was begun; id 0: none */

    pthread_mutex_t writing; /* of the rest; held while a round is stored */
    bool has_warned;         /* that the store overwrites */
    enum fence fence;
    struct stem series;
    struct round tail; /* the last round of `series`, without entries; number 0: ask the store */
};

/* The buffers of one reader, kept from object to object. Zero it to start. */
struct fetched {
    struct buf content, sealed, scratch;
};
void fetched_free(struct fetched *f);

/* Fills f->content. ERR_NOT_FOUND. */
enum error_code archive_fetch(struct archive *a, const char *name, struct fetched *f,
                              struct error *err);
/* The same for an object that must exist: ERR_CORRUPT if it does not. */
enum error_code archive_need(struct archive *a, const char *name, struct fetched *f,
                             struct error *err);
/* Adds the object's size to `*stored`, which may be NULL. */
enum error_code archive_store(struct archive *a, const char *name, struct bytes content,
                              uint64_t *stored, struct error *err);
enum error_code archive_check_stop(const struct archive *a, struct error *err);
/* The stems in one of the three folders, rising. Free `*out`, also after an error. */
enum error_code archive_stems(struct archive *a, const char *folder, struct stem **out, size_t *n,
                              struct error *err);

/* Can the fault be that of one object? ERR_IO is also a bad sector or a cold storage class, and
 * ERR_DENIED a key that was given up. */
static inline bool may_be_damage(enum error_code rc)
{
    return rc == ERR_CORRUPT || rc == ERR_MISMATCH || rc == ERR_IO || rc == ERR_DENIED;
}

static inline struct stem stem_of(const struct archive_base *b)
{
    return (struct stem){b->generation, b->id};
}
static inline struct stem series_of(const struct archive_base *b)
{
    return (struct stem){b->generation, b->is_salvage ? b->id : 0};
}

/* --- rounds.c --- */

/* 0: the series has no round. */
enum error_code rounds_find_last(struct archive *a, struct stem series, uint64_t *last,
                                 struct error *err);
/* Reads a round without its entries. ERR_NOT_FOUND. */
enum error_code rounds_peek(struct archive *a, struct stem series, uint64_t number,
                            struct round *out, struct error *err);
enum error_code rounds_parse(struct bytes content, struct stem series, uint64_t number,
                             struct round *out, struct error *err);
/* Finds the `first_round` of a new base. */
enum error_code rounds_find_start(struct archive *a, const struct archive_base *b, uint64_t *first,
                                  struct error *err);
/* Begins a reach at the copies. */
void reach_begin(struct archive_reach *reach, const struct archive_base *b);
/* Adds the round's further shards, at their forks. */
void reach_widen(struct archive_reach *reach, const struct round *r);
/* Is an entry missing between the reach and the round? */
bool round_has_gap(const struct round *r, const struct archive_reach *reach);
/* The same, between the reach and the start of the round's chain. */
bool chain_has_gap(const struct round *r, const struct archive_reach *reach);
/* ERR_CORRUPT unless `r` may come directly after `before`. */
enum error_code round_check_order(struct stem series, const struct round *before,
                                  const struct round *r, struct error *err);
enum error_code round_missing(struct stem series, uint64_t number, struct error *err);

#endif
