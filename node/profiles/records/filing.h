/* Changes a person's book, and keeps its facts, the person's view and the index in step.
 *
 * The view of a person with a book is the join of the fragments, the book's facts, its cover and
 * its `inside`. */
#ifndef PROFILES_FILING_H
#define PROFILES_FILING_H

#include "book.h"
#include "coupons.h"
#include "machine_internal.h"
#include "standing.h"

struct filing {
    struct book book;
    one_id member;      /* whose rows in the index change; 0: nobody's */
    bool is_stale;      /* the view must be folded anew */
    bool awaits_row;    /* a sheet that was put does (rejudge.h) */
    bool renews_inside; /* filing_close must compute the book's `inside` anew */
    /* Points of this time may have come after later spends (retake.h). */
    bool has_late_points;
    msec_t late_since;
    struct coupons_due coupons;
    /* For rerating_run: the records that were put since, and the earliest time that has changed. */
    size_t n_put;
    bool has_since;
    msec_t since;
    bool is_backfill;   /* as in struct rating */
    bool is_postponed;  /* the walk was too long for this command */
    struct buf *losses; /* see write_offs.h; NULL: they are not noted */
    struct buf met;     /* for take_back_close: both sheets of each record that a merge unites */
    bool keeps_closed;  /* filing_add rebooks what it would change in closed months */
    bool is_claim;      /* with that: the added sheets are a walk-in's, and the book a member's */
    struct bytes undone_view; /* as in struct rating */
};

/* Gives the person a book if there is none. The caller saves the profile. */
struct filing filing_open(struct machine *m, struct profile *p);
/* Replaces the sheet `was` (NULL: none) by `now`. Returns the facts to join to the view, unless
 * that is stale. */
struct bytes filing_put(struct filing *f, const struct sheet *was, struct sheet *now);
/* The person's history has changed at that time, so later records may need another rating. */
void filing_note(struct filing *f, msec_t ts);
/* Unites a sheet from another book with the one here, which makes the view stale. Returns how many
 * versions of a record both had. */
uint64_t filing_add(struct filing *f, const struct sheet *s);
/* Folds a stale view anew. The fragments must be written. */
void filing_refresh(struct filing *f, struct profile *p);
/* Saves the book, and sets the view; the caller emits that. The fragments must be written. */
void filing_close(struct filing *f, struct profile *p);

/* The facts of the book's records, from all its sheets. `owners`: see sheet_of_owners; NULL: all.
 */
struct bytes filing_facts(struct book *b, const struct number_set *owners);
/* Emits the rows of the same records. */
void filing_emit(struct book *b, const struct number_set *owners, one_id member);
/* Both of these for valid sheets of another shard, which are not stored. */
struct bytes filing_emit_sheets(struct machine *m, struct reader *sheets, one_id member);
/* The day on which the sheet leaves the history; FORGETTING_NEVER: it has. */
int64_t filing_expiry_day(const struct schema *schema, const struct sheet *s);
struct bytes facts_without_zeros(struct machine *m, struct bytes facts);

#endif
