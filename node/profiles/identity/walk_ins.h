/* Walk-ins: profiles that have only receipts, and are no members (docs/internals/tables.md). */
#ifndef PROFILES_WALK_INS_H
#define PROFILES_WALK_INS_H

#include "machine_internal.h"
#include "sheet.h"

bool walk_ins_is_receipt(const struct machine *m, struct identity id);
/* Judges a record with content by its present identities, also those in its table. */
bool walk_ins_is_one(const struct machine *m, const struct record *r);
/* Before a changed record is written: updates its flag, the number of members and the index. */
void walk_ins_note(struct machine *m, struct profile *p);
/* Would a merge of `w` and `l`, for the identities `a` and `b`, join two members by a receipt? */
bool walk_ins_would_join(const struct machine *m, const struct record *w, const struct record *l,
                         struct identity a, struct identity b);
/* The handle that owns a version of the command's record, so that an unlinked receipt takes its
 * order along: that of its first receipt, if `r` holds one; else that of the receipt that owns the
 * earlier versions `was` (may be NULL); else `primary`. */
uint64_t walk_ins_owner(const struct machine *m, const struct record *r, const struct command *c,
                        const struct sheet *was, uint64_t primary);
bool walk_ins_has_receipt(const struct machine *m, const struct command *c);
bool walk_ins_has_only_receipts(const struct machine *m, const struct command *c);
/* The best of the order's own versions; NULL: there are only voids and refunds, or it has retired.
 */
const struct sheet_version *walk_ins_content(const struct sheet *s);
/* Would the merge of a walk-in and a member make one order of two that share a number? `l` has the
 * sheets `brought` of another shard, whose owners are indexes of its identities, or else a book. */
bool walk_ins_would_lose_order(struct machine *m, const struct record *w, const struct record *l,
                               struct bytes brought);
/* Has the receipt that owns the new order `s` another one, of another shop or day? */
bool walk_ins_repeats_receipt(struct machine *m, const struct record *r, const struct command *c,
                              const struct sheet *s);
/* Does the command name a receipt, and another one own the order `was`? */
bool walk_ins_has_other_receipt(const struct machine *m, const struct record *r,
                                const struct command *c, const struct sheet *was);
/* Marks the receipts whose oldest link is to an identity that leaves. False: there are none. */
bool walk_ins_follow_buyers(struct machine *m, const struct record *r, size_t stays, bool *leaves);
enum book_share walk_ins_share(const struct machine *m, const struct record *side,
                               const struct record *other);
/* As sheet_of_owners. But if a walk-in parts from a member, an order keeps all its voids and
 * refunds, and on the walk-in's side it is stamped as hers. */
struct sheet walk_ins_part_sheet(struct machine *m, const struct sheet *s,
                                 const struct number_set *owners, enum book_share share);
/* Why an unlink must not make a walk-in of one side of the whole record `r`; NULL: it may. */
const char *walk_ins_obstacle(struct machine *m, const struct record *r, const bool *leaves);
/* Deletes a loaded walk-in if none of its events is left. */
void walk_ins_expire(struct machine *m, struct profile *p);

#endif
