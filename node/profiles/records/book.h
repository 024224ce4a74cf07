/* A person's book: the sheets of their records and of their history, sorted by time, in rows of the
 * store. The newest sheets lie in the root row, so most orders read and write one row. A table
 * finds the others by their keys.
 *
 * A book borrows from the store. Only one at a time may be changed; it then lives in the machine's
 * pads until another one is. */
#ifndef PROFILES_BOOK_H
#define PROFILES_BOOK_H

#include "sheet.h"
#include "table.h"

#include <cluster/slot.h>

struct book_pads {
    struct buf facts, cover, inside, directory, tail, block, sheet;
    uint64_t number; /* of the book that lives in them */
};
void book_pads_free(struct book_pads *p);

/* A walk that is left to the round of expiry (rerating.h). */
struct book_unrated {
    one_id person; /* 0: there is none */
    msec_t since;
};

/* Which side of an unlink a profile is. The last two are parted from each other. */
enum book_share { SHARE_OF_PEER, SHARE_OF_MEMBER, SHARE_OF_WALK_IN };

struct book {
    struct machine *m;
    uint64_t number;     /* a handle */
    struct bytes facts;  /* of the records that stand and of reversals, without zero sums */
    struct bytes cover;  /* lots_cover of the person */
    struct bytes inside; /* see inside.h */
    bool is_covered;     /* a record has had points that expire */
    uint64_t bytes;      /* of all sheets */
    struct book_unrated unrated;
    struct table keys;
    enum book_share share; /* in a preview: how one side reads it */
    /* The rest is book.c's own. */
    uint32_t next_block;
    struct bytes directory, tail;
    bool is_in_pads, is_changed;
    uint32_t changes;
    size_t held; /* 1 + the index of the block in the pads; 0: none */
};

struct book book_new(struct machine *m);
/* False: there is none. */
bool book_find(struct machine *m, uint64_t number, struct book *out);
/* The same, but a missing book is damage. `out` is usable and empty then. */
bool book_open(struct machine *m, uint64_t number, struct book *out);
/* Writes it if it has changed. */
void book_save(struct book *b);
void book_drop(struct machine *m, uint64_t number);
/* Its rows beside the root and the table. */
size_t book_blocks(const struct book *b);

void book_set_covered(struct book *b);
void book_set_unrated(struct book *b, struct book_unrated unrated);
/* These copy. */
void book_set_facts(struct book *b, struct bytes facts);
void book_set_cover(struct book *b, struct bytes cover);
void book_set_inside(struct book *b, struct bytes inside);

/* The place of the record with this hash. */
bool book_locate(struct book *b, uint64_t hash, struct sheet_place *out);
/* Finds the sheet of the same record or plain event as `like`, and copies it to the scratch arena.
 */
bool book_get(struct book *b, const struct sheet *like, struct sheet *out);
/* Replaces the sheet `was` by `now`; either may be NULL. `now` may borrow from this book only
 * if it keeps its place. */
void book_put(struct book *b, const struct sheet *was, const struct sheet *now);

/* A walk ends with any change of the book. */
struct book_walk {
    struct book *book;
    bool is_newest_first;
    size_t block;
    struct bytes sheets;
    size_t at;
    uint32_t changes; /* the book's, when it began */
};
/* Beyond the place, which need not exist; NULL: from the newest or the oldest. */
struct book_walk book_older_than(struct book *b, const struct sheet_place *place);
struct book_walk book_newer_than(struct book *b, const struct sheet_place *place);
bool book_next(struct book_walk *w, struct sheet_head *out);
/* Decodes into the scratch arena. False: the state is damaged. */
bool book_read(struct book *b, const struct sheet_head *head, struct sheet *out);

#endif
