/* A pass (pass.c) lists subjects, and opens an inquiry for each (inquiry.c). The inquiry's judge
 * (merges.c, erases.c, identities.c, balance.c) asks the shards and gives a verdict.
 *
 * A judge is a plain function that is run again after each reply. Its earlier questions then have
 * their answers. The first new one is sent and gets an empty answer, like all later ones, and the
 * verdict of that run does not count. */
#ifndef CROSS_INTERNAL_H
#define CROSS_INTERNAL_H

#include <cross/cross.h>
#include <proto/generated.h>
#include <proto/link_sums.h>

typedef Oneid__V1__CrossAnswer Answer;
typedef Oneid__V1__CrossIndex Index;
typedef Oneid__V1__CrossItem Item;
typedef Oneid__V1__CrossQuestion Question;
typedef Oneid__V1__CrossRecord Record;
typedef Oneid__V1__CrossTotals Totals;
typedef Oneid__V1__Mend Mend;

#define STATE(name) ONEID__V1__CROSS_STATE__CROSS_##name
#define SUBJECT(name) ONEID__V1__CROSS_SUBJECT__CROSS_##name
#define QUESTION(name, ...)                                                                        \
    (&(Question){GENERATED(cross_question), .subject = SUBJECT(name), __VA_ARGS__})
#define MEND(name, ...)                                                                            \
    (&(Mend){GENERATED(mend), .action = ONEID__V1__MEND_ACTION__MEND_##name, __VA_ARGS__})

/* X(name, stable name, text) */
#define CROSS_KIND_LIST(X)                                                                         \
    X(FREEZE_LOST, "freeze_lost", "it counts twice, because the other profile has absorbed it")    \
    X(MERGE_LOST, "merge_lost", "it has merged away, but the other profile has not absorbed it")   \
    X(ERASE_LOST, "erase_lost", "it has data of a person who was erased")                          \
    X(FREE_LOST, "free_lost", "it holds an identity that was freed")                               \
    X(FORGET_LOST, "forget_lost", "an identity that was erased or freed has no barrier")           \
    X(TWO_HOLDERS, "two_holders", "it holds an identity of the other profile")                     \
    X(ENTRY_WRONG, "entry_wrong", "the index does not lead to it from one of its identities")      \
    X(ENTRY_DANGLING, "entry_dangling", "an index entry names it, but nobody has that identity")   \
    X(SHARD_BEHIND, "shard_behind", "a shard has forgotten One-IDs or erases that others know")    \
    X(UNBALANCED, "merges_unbalanced", "the shards' counts of merges do not add up")

enum cross_kind {
    KIND_NONE,
#define X(name, ...) KIND_##name,
    CROSS_KIND_LIST(X)
#undef X
};

struct verdict {
    enum cross_kind kind;
    one_id profile, other;
    struct identity id; /* for the report; none if its person was erased */
    bool is_lost;
    bool is_certain; /* it needs no second reading */
    bool is_step;    /* its mends only clear the way; without mends, the sweeps must do that */
};

/* A growing array of any type. */
#define LIST_AT(buf, type) ((type *)(void *)(buf).data)
#define LIST_LEN(buf, type) ((buf).len / sizeof(type))

struct inquiry {
    struct cross *x;
    struct arena arena;
    void (*judge)(struct inquiry *q); /* NULL: the place is free */
    Item item;                        /* its subject, with a value of its own */
    shard_id shard;                   /* where the subject was listed */
    struct cross_call call;
    bool is_waiting;
    struct buf answers; /* const Answer *, in the order of the judge's questions */
    size_t asked;
    uint64_t heard, heard_before; /* hashes of this reading's answers, and of the last one's */
    unsigned readings;
    struct verdict verdict;
    struct buf mends; /* struct cross_call */
    size_t mended;
    bool is_mending;
};

struct shard_figures {
    struct crossings before, now;   /* in the last two rounds of balance.c */
    uint64_t last_one_id, erasures; /* the greatest that other rows name */
};

enum balance { BALANCE_UNKNOWN, BALANCE_EVEN, BALANCE_UNEVEN };

struct cross {
    struct cross_options o;
    struct cross_outcome outcome;
    struct inquiry inquiries[CROSS_CALLS];
    uint32_t spare[CROSS_CALLS], ready[CROSS_CALLS]; /* free places; those with an unsent call */
    size_t n_spare, n_ready;

    unsigned phase;
    size_t at;             /* the phase's next shard, suspect or erased identity */
    bool is_drawn;         /* the phase has no more subjects */
    uint64_t found_before; /* the phase */
    unsigned rounds;       /* of the phase */
    const Answer *page;    /* lies in `page_arena` */
    struct arena page_arena;
    size_t page_at;
    bool is_listing;

    struct link_sums sums;
    struct buf suspects; /* struct summed_link */
    bool is_suspect;     /* SCREEN: something may be broken */

    struct shard_figures *shards;
    struct crossings total;  /* of this round, without the open merges */
    struct crossings excess; /* the total of the round before */
    bool is_total_partial;
    unsigned still_rounds; /* in a row, with the crossings of the round before */
    enum balance balance;

    struct buf erased;    /* erases.c */
    struct buf misplaced; /* digests whose holders have a finding */
};

/* --- inquiry.c --- */

/* Copies the item. There must be a spare place. */
void inquiry_open(struct cross *x, void (*judge)(struct inquiry *q), shard_id shard,
                  const Item *item);
const Answer *inquiry_ask(struct inquiry *q, shard_id shard, const Question *question);
/* Never NULL. `digest` 0: about its strongest identity. */
const Record *inquiry_record(struct inquiry *q, one_id profile, uint64_t digest, one_id loser);
const Index *inquiry_index(struct inquiry *q, struct identity id);
/* Mends are made in their order, until one finds that its condition has changed. */
void inquiry_mend(struct inquiry *q, shard_id shard, const Mend *mend);
void inquiry_command(struct inquiry *q, enum command_type type, one_id profile, uint32_t epoch);
/* True: the profile is MERGING, and the verdict is now a step that undoes this attempt. */
bool inquiry_thaw(struct inquiry *q, one_id profile, const Record *r);
/* The judge of a shard's link sums. */
void inquiry_sums(struct inquiry *q);

static inline shard_id shard_of_profile(const struct inquiry *q, one_id p)
{
    return q->x->o.map->shard_of_slot[slot_of_one_id(p)];
}
static inline bool has_content(const Record *r)
{
    return r->state == STATE(LIVE) || r->state == STATE(MERGING);
}
static inline struct identity identity_in(const Record *r)
{
    return (struct identity){r->ns, bytes_of_binary(r->value)};
}

/* --- identities.c --- */

/* Where the pointers for an identity lead. */
struct path_end {
    enum { END_NOWHERE, END_HOLDER, END_ERASING, END_ERASED, END_FREED } kind;
    one_id profile; /* FREED: the one that has freed it */
    const Record *record;
    uint32_t version; /* the highest on the way */
    bool is_unlisted; /* by a tombstone on the way, so its sweep would not repair the entry */
};
struct path_end identities_follow(struct inquiry *q, one_id from, uint64_t digest);

void judge_holder(struct inquiry *q);
void judge_entry(struct inquiry *q);
/* Of link sums. Item: profile, digest, version; for an entry also check. */
void judge_summed_holder(struct inquiry *q);
void judge_summed_entry(struct inquiry *q);
/* After the holders: judge_entry leaves out what they have reported. */
void identities_seal(struct cross *x);

/* --- merges.c --- */

void judge_absorbed(struct inquiry *q);
void judge_tombstone(struct inquiry *q);

/* --- erases.c --- */

/* In this order: all digests of erased records; all barriers; the records that lack some. */
void erases_add(struct cross *x, const Item *digest);
void erases_seek_barriers(struct cross *x);
void erases_see_barrier(struct cross *x, shard_id shard, const Item *barrier);
void erases_regroup(struct cross *x);
/* Opens an inquiry for the next record that lacks a barrier. False: there is none. */
bool erases_open_next(struct cross *x);
/* Plans the mends that take all erased identities out of the refused rows of its shard. */
void erases_forget_refused(struct inquiry *q);
void judge_barrier(struct inquiry *q);

/* --- balance.c --- */

/* One round reads the totals of all shards. */
void judge_totals(struct inquiry *q);
/* False: it takes another round to know x->balance. */
bool balance_end_round(struct cross *x);
void judge_balance(struct inquiry *q);
/* Notes a One-ID that some row names. */
void balance_note(struct cross *x, one_id p);
void judge_shard(struct inquiry *q);

#endif
