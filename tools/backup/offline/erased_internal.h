/* Shared by the files of offline/erased.h.
 *
 * Data lies under identities, and moves with them. So each identity of the cut is followed through
 * the records of a later state, from tombstone to target and along unlinks. Its data was erased if
 * the trail ends at an erased record. */
#ifndef OFFLINE_ERASED_INTERNAL_H
#define OFFLINE_ERASED_INTERNAL_H

#include <base/arena_must.h>
#include <offline/erased.h>
#include <profiles/lineage.h>

/* Pointers by number, in the order of their arrival. It lives in an arena. Zero it at first. */
struct numbered {
    struct numbered_item {
        uint64_t number;
        void *value;
    } * items;
    uint32_t *slots; /* 2 * cap of them: index + 1 */
    size_t n, cap;
};
/* NULL: there is none. */
void *numbered_find(const struct numbered *c, uint64_t number);
/* Adds a zeroed value of `size` bytes if there is none. */
void *numbered_take(struct numbered *c, struct arena *arena, uint64_t number, size_t size);

/* How an erase is known; later ones are better. */
enum witness { WITNESS_NONE, WITNESS_AUDIT, WITNESS_BARRIER, WITNESS_RECEIPT };

struct person {
    one_id id;
    enum witness witness;
    Oneid__V1__Receipt receipt;    /* only `at` and `forever` without WITNESS_RECEIPT */
    const struct generation *home; /* of an audit log's erase: the last one that ended before it */
};
msec_t person_until(const struct person *p);

/* An identity to bar. */
struct bar {
    struct lineage_key key;
    const struct person *person;
    msec_t until;
    one_id messages; /* the number of its message ids */
    bool is_former;  /* it was freed before the erase */
};

/* A record from which data may have reached an erased person. */
struct forebear {
    struct lineage_record record;
    one_id next;           /* the profile that absorbed it; 0: none */
    struct person *person; /* it was erased itself */
    enum witness witness;  /* of that, in this generation */
    bool is_end;           /* trails end here */
    struct numbered bars;  /* of the person, by digest */
};
/* False: the shard is missing or behind, or the tombstone was dropped. */
bool forebear_is_complete(const struct forebear *f);

struct generation {
    struct numbered forebears; /* by One-ID */
    struct generation *next;
};

/* Message ids, all different, as lineage_messages gives them. */
struct messages {
    struct bytes entries;
    struct messages *next;
};

struct erased {
    struct arena arena;
    struct numbered people;   /* by One-ID */
    struct numbered messages; /* by number: the head of a list of struct messages */
    struct generation *first, *last;
};

/* The data of one identity on its way. */
struct trail {
    one_id at;
    uint64_t digest; /* after a free: of the former identity, or 0 */
    uint32_t version;
    msec_t freed_ms; /* 0: it was not freed */
    /* The erased record at which it may end, if the records on the way cannot tell. */
    const struct forebear *unsure;
};
enum { TRAIL_HOPS_MAX = 1 << 16 };
/* Moves on if the data left `r` by an unlink, and says so. */
bool trail_leaves(struct trail *t, const struct lineage_record *r);
/* The erased record at which it ends; NULL: the data lives on, or `unsure` is set.
 * `is_sure`: the data was in fact where the trail begins. */
struct forebear *trail_follow(struct trail *t, const struct generation *g, bool is_sure);

static inline msec_t time_of_one_id(one_id id)
{
    return ONE_ID_EPOCH_MS + (msec_t)one_id_lamport(id);
}
/* NULL: its shard is closed. */
struct machine *machine_of_one_id(const struct offline *o, one_id id);

#endif
