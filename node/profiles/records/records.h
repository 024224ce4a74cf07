/* Records and history, as the machine's commands use them (docs/internals/records.md). The caller
 * saves the profile. */
#ifndef PROFILES_RECORDS_H
#define PROFILES_RECORDS_H

#include "filing.h"

#include <proto/points.h>

/* --- records_apply.c: the `record` of an APPLY --- */

struct records_plan {
    const struct command *command;
    const struct record_message *message; /* NULL: the event has none */
    uint32_t import;                      /* of the message; 0: none, or it is closed */
    bool is_kept;                         /* the book gets the sheet `now` */
    bool is_left_out;                     /* a plain event for which the book has no room */
    enum error_code refusal;
    const char *why;
    struct book book; /* its number is 0 if it was not needed, or if there is none */
    bool has_was;
    struct sheet was, now;
    bool is_last;        /* `now` is rated, and no record follows it */
    bool renews_inside;  /* the caller sets it; as in struct filing */
    bool is_since_ever;  /* likewise: a trait of the event also holds for earlier records */
    bool is_postponed;   /* set by records_file, as in struct filing */
    struct sheet coupon; /* that the command gives beside its record; it has no versions if none */
    struct bytes number; /* of that coupon or of a claim, also if an earlier copy has issued it */
    bool has_bad_coupon; /* the order counts with a coupon that would have refused it */
    bool lacks_coupon;   /* set by records_file: the person has no room for one that a rule gives */
};

static inline bool records_is_keyed(const struct record_message *r)
{
    return r && r->key.len > 0;
}
/* Does the book get the message as a further version? It may have an earlier copy. */
static inline bool records_adds_version(const struct records_plan *plan)
{
    return plan && plan->is_kept && plan->now.n > (plan->has_was ? plan->was.n : 0);
}
/* The shard must first hear of the rules that the command's version or bookings need. Before
 * RULES_PROGRAMME, its index file holds no reversals. */
bool records_is_early(const struct machine *m, const struct command *c);
bool records_version_is_early(const struct machine *m, const struct version *v);
/* Could the event's facts change the rating of a record of `p`? */
bool records_read_facts(const struct machine *m, const struct profile *p, const struct command *c);
/* Adds the facts that the message gives its fragment. */
void records_add_facts(struct machine *m, const struct record_message *r,
                       struct facts_builder *out);
/* Writes nothing. `p` holds ids[0], with its view loaded; NULL: nobody does. */
struct records_plan records_plan(struct machine *m, const struct profile *p,
                                 const struct command *c, const struct record_message *r);
/* For a message that the person has already: why it is refused; NULL: it is a duplicate. */
const char *records_refuse_copy(struct machine *m, const struct profile *p, const struct command *c,
                                const struct record_message *r);
/* How much more of the counter the record would have spent; less than 1: no more. */
int64_t records_spends_more(struct machine *m, const struct records_plan *plan, name_id counter);
/* Adds the lines of a plain event to its fragment, as behaviour_add does. `cells`, unless NULL,
 * gets them by notes_put_cell. */
bool records_add_lines(struct machine *m, one_id member, uint64_t handle, struct fragment *f,
                       const struct record_message *r, const struct records_plan *plan,
                       struct buf *cells);
/* After the event's fragment is written. Emits the changes. */
void records_file(struct machine *m, struct profile *p, uint64_t handle, struct records_plan *plan);

/* --- records_move.c: merges and unlinks. The caller emits the views. --- */

/* For both, the winner must have the loser's identities already. They return how many versions the
 * two people had in common. A backfill's merge may change closed months. */
uint64_t records_merge(struct machine *m, struct profile *winner, const struct record *loser,
                       bool is_backfill);
uint64_t records_import(struct machine *m, struct profile *winner, const struct record *loser,
                        struct bytes book, bool is_backfill);
/* For the content of a fully fetched record that has a book. */
void records_export(struct machine *m, const struct record *r, struct buf *out);
/* The sheets of such a book, which may be empty. */
struct bytes records_sheets_of(struct bytes book);
bool records_are_valid(struct machine *m, struct bytes book, size_t n_ids);
/* As records_is_early, for such a book that is valid. */
bool records_are_early(struct machine *m, struct bytes book);
/* Gives each side of an unlink its part of the book that `stays` has. Then it settles the lots of
 * both. Their identities must be fully fetched, and their views loaded. */
void records_part(struct machine *m, struct profile *stays, struct profile *leaves);
/* Likewise after an undo, for any number of people and in one pass. The first has the book, which
 * loses the versions of undone imports. It also sets their views. `former` is the first one's view
 * from before the undo. */
void records_regroup(struct machine *m, struct profile *people, size_t n, struct bytes former);
/* As records_part, for one side of a preview, whose view has only its fragments. Writes nothing. */
void records_preview(struct machine *m, uint64_t book, struct profile *side);
/* Counts the records whose entries in a closed month an erase would change, or before
 * RULES_ONE_MODEL an unlink into the two `sides`. Writes nothing. */
uint32_t records_count_closed(struct machine *m, uint64_t book, const struct profile sides[2]);
/* The sheet_hash of each record; `book` may be 0. An erasure bars them like message ids. */
struct number_set records_hashes(struct machine *m, uint64_t book);
/* The rows of a whole profile. */
void records_emit(struct machine *m, const struct profile *p);

/* --- records_upkeep.c --- */

/* Retires what has outlived its history_days, if the handle is a book's. Returns the bytes that it
 * has read. */
size_t records_expire(struct machine *m, uint64_t handle);
struct records_rows {
    uint64_t books, table_entries; /* `books` counts roots and blocks */
};
/* Describes a problem with the book of a fully fetched record; NULL: none. Adds its rows. */
const char *records_finding(struct machine *m, const struct record *r, struct records_rows *rows);

/* --- records_statement.c --- */

typedef void (*records_entry_cb)(void *ctx, name_id counter, const struct statement_entry *e);
/* The newest records' earnings, or spends, for `counter`, or with 0 for all counters with a ledger.
 * Texts live as long as the command. False: a call for the spends would find none.
 *
 * With `moves`, the statement is booked: each amendment (amendments.h) has its own day, and appends
 * a struct booked_move for each lot that it has changed. That needs a `counter`. */
bool records_statement(struct machine *m, const struct profile *p, name_id counter, bool of_spends,
                       struct buf *moves, records_entry_cb cb, void *ctx);
/* The booked entries of one sheet. An expiry among them has points of the lot that ends that day.
 */
void records_book_sheet(struct machine *m, const struct sheet *s, name_id counter,
                        records_entry_cb cb, void *ctx);

#endif
