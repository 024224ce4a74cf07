/* The names of an archive's objects. Numbers have a fixed width, so names sort as they do. */
#ifndef ARCHIVE_NAMES_H
#define ARCHIVE_NAMES_H

#include "bucket.h"

#define NAME_LABEL "oneid-archive"
#define NAME_BASES "bases/"
#define NAME_COPIES "copies/"
#define NAME_ROUNDS "rounds/"

/* Rounds are numbered from 1 without a hole. Each folder of a series has this many. */
enum { ROUNDS_IN_FOLDER = 1000 };
#define ROUND_NUMBER_MAX UINT64_C(9999999999)

/* Names a base. It also names a series of rounds: `id` is then that of their salvage, or 0. */
struct stem {
    uint32_t generation;
    msec_t id;
};

static inline bool stem_equal(struct stem a, struct stem b)
{
    return a.generation == b.generation && a.id == b.id;
}

struct name name_of_stem(struct stem s);
struct name name_of_key(uint64_t archive, uint64_t key);
struct name name_of_base(struct stem base);
struct name name_of_copies(struct stem base); /* a folder */
struct name name_of_piece(struct stem base, size_t shard, uint64_t token, uint64_t piece);
struct name name_of_series(struct stem series);                 /* a folder */
struct name name_of_rounds(struct stem series, uint64_t round); /* the folder of this round */
struct name name_of_round(struct stem series, uint64_t round);

/* These take one part of a name, as a listing has it. False: it is not ours. */
bool name_is_stem(const char *text, struct stem *out);
bool name_is_piece(const char *text);
bool name_is_rounds(const char *text, uint64_t *first_round);
bool name_is_round(const char *text, uint64_t *offset);

#endif
