/* Points: lots that expire, spends, ledgers and statements (docs/reference/points.md).
 *
 * A counter's FACT_SUM is the total of all additions and spends. A FACT_LOT is the part of it that
 * is valid until one day. The balance is the sum minus the expired lots, so expiry writes nothing.
 * Both add up, so merges add balances and unlinks split them.
 *
 * A FACT_PENDING is the part of the sum, and of one lot, that cannot be spent before a first day.
 * From that day on it means nothing, so a beginning writes nothing either. Each row may then drop
 * it alone. */
#ifndef PROFILES_POINTS_H
#define PROFILES_POINTS_H

#include "machine_internal.h"

#include <proto/points.h>
#include <proto/records.h>

/* --- lots.c --- */

/* The lots of one counter, by ascending day. */
struct lots_iter {
    struct facts_iter facts;
    name_id counter;
};
struct lots_iter lots_of(struct bytes view, name_id counter);
bool lots_next(struct lots_iter *it, struct statement_lot *out);
int32_t lot_last_day(const struct fact *lot);

/* As facts_trait; a counter that expires or waits gives its balance on the day of the log. */
struct fact lots_trait(const struct machine *m, struct bytes view, const struct schema_trait *t);
/* The counter's sum minus the lots that end before `day`. FACT_NULL: nothing was ever added. */
struct fact lots_balance_on(struct bytes view, name_id counter, int32_t day);
/* The debt that no lot has, as it would be without the cover. */
int64_t lots_bare_debt(struct bytes view, struct bytes cover, name_id counter);
void lots_add(struct facts_builder *b, name_id counter, int32_t last_day, int64_t amount);
/* The lot and the pending part of points that were earned on `day`. A negative amount takes them
 * back. */
void lots_add_earned(struct facts_builder *b, const struct record_counter *c, int32_t day,
                     int64_t amount);
/* The changes to the lots of `view` that the bookings make: facts in the scratch arena. */
struct bytes lots_book(struct machine *m, struct bytes view, struct bytes cover,
                       const struct command *c);
/* Has it a paid spend of a past day? That takes its lots as lots_take does, and needs a cover. */
bool lots_leave_debt(const struct machine *m, const struct command *c);
/* Appends what a record's spend takes from the lots that last until `day` (proto/records.h). What
 * the person does not have is taken from the lot of `day`, and so left to the cover. */
void lots_take(struct bytes view, name_id counter, int64_t amount, int32_t day, struct buf *out);

/* A record may be changed after its points were spent, which leaves its lot negative. A person's
 * cover moves such debts to the other lots, those that end first before the others, and then to the
 * points that never expire. A lot that has expired pays only the debts of earlier lots, or what it
 * paid while it was valid. The cover is made anew after each change, so it follows corrections,
 * merges and unlinks. Pending points pay like others, since nothing is written when they begin.
 * From RULES_ACCOUNT the lots also pay a debt that no lot has, as after a merge.
 *
 * Returns the change to `cover`, which `view` contains. `is_regrouped`: the view may have come from
 * other people's, so a debt may lie beside a lot that has not paid it. */
struct bytes lots_cover(struct machine *m, struct bytes view, struct bytes cover,
                        bool is_regrouped);
/* The lots in `added` pay a debt that no lot has. Returns the payments as negative lots. */
struct bytes lots_pay_debts(struct machine *m, struct bytes view, struct bytes cover,
                            struct bytes added);
/* After an unlink: spends that took from the other side's lots take from the profile's own lots
 * instead, as far as possible. Changes the view, and with `writes` the fragments. All identities
 * must be fetched. */
void lots_settle(struct machine *m, struct profile *p, bool writes);

/* --- pending.c --- */

/* The last day of points that never expire. */
enum { PENDING_NO_LOT = INT32_MAX };

/* Adds nothing for points that would expire before they begin: those do not wait. */
void pending_add(struct facts_builder *b, name_id counter, int32_t first_day, int32_t last_day,
                 int64_t amount);
int32_t pending_first_day(const struct fact *pending);
/* Its points; `f` may be NULL. An adjustment leaves a negative sum if the points that it took go,
 * as with a void. That is a debt, and does not wait. */
static inline wide_t pending_points(const struct fact *f)
{
    return f && f->sum > 0 ? f->sum : 0;
}
/* Is it a FACT_PENDING that has lost its meaning? */
static inline bool pending_has_begun(const struct machine *m, const struct fact *f)
{
    return f->kind == FACT_PENDING && pending_first_day(f) <= m->today;
}

/* The facts of one counter that still wait, by first day. None if the schema lets it wait no more.
 */
struct pending_iter {
    struct facts_iter facts;
    name_id counter;
    int32_t today;
};
struct pending_iter pending_of(const struct machine *m, struct bytes view,
                               const struct schema_trait *t);
bool pending_next(struct pending_iter *it, struct fact *out);

/* The pending points that the command may take beside the balance: 0 unless it is an adjustment. */
int64_t pending_adjustable(const struct machine *m, struct bytes view, const struct command *c,
                           const struct schema_trait *t);
/* Takes up to `amount` of them and of their lots, the latest first day first. Returns the rest. */
int64_t pending_take(struct machine *m, struct bytes view, const struct schema_trait *t,
                     int64_t amount, struct facts_builder *out);

/* The view as a spend sees it: pending points are out of its sums and lots. A lot is negative there
 * if its pending points have paid a debt. */
struct bytes pending_left_out(struct machine *m, struct bytes view);
/* The facts without those that have begun. Uses only the scratch arena. */
struct bytes pending_without_begun(struct machine *m, struct bytes facts);
/* The same for a row that is written. It costs nothing under a schema that adds no such facts. */
static inline struct bytes pending_pruned(struct machine *m, struct bytes facts)
{
    return m->o.schema->has_pending ? pending_without_begun(m, facts) : facts;
}

/* --- spend.c --- */

/* The other functions here require an APPLY that has passed this check. */
bool bookings_are_valid(const struct command *c);
/* Tests the spends of a non-duplicate APPLY against the LIVE profile that holds ids[0] (`p` NULL:
 * there is none). `record`: the event's, or NULL. `is_linked`: no identity of the event is left to
 * link. True: the event must stop, and `out` is BALANCE, SHORT or REFUSED. The caller saves the
 * profile. */
bool spend_stops(struct machine *m, struct profile *p, const struct command *c,
                 const struct record_message *record, bool is_linked, struct reply *out);
/* Stores the hash among the person's message ids. The caller saves the profile. */
void spend_remember_refusal(struct machine *m, struct profile *p, uint64_t hash, uint32_t import);

/* --- ledger.c; the caller writes the fragment --- */

/* The bookings of counters that keep a ledger, each as u32 counter, zigzag amount. In the scratch
 * arena. */
struct bytes ledger_amounts(struct machine *m, struct bytes bookings);
/* The source of an entry that makes up for missing coupons (debts.h). */
#define STATEMENT_WRITTEN_OFF "(written off)"
/* `amounts` after the sums among `facts` as write-offs. Each of those follows the counter 0. */
struct bytes ledger_with_write_offs(struct machine *m, struct bytes facts, struct bytes amounts);
/* Appends the arrival's amounts. */
void ledger_book(struct machine *m, uint64_t handle, struct fragment *f, const struct arrival *a);
/* The entries that are kept, oldest first, in the scratch arena. */
struct bytes ledger_export(struct machine *m, uint64_t handle, const struct fragment *f);
/* Like ledger_export, for the newest `rows` rows. */
struct bytes ledger_export_newest(struct machine *m, uint64_t handle, const struct fragment *f,
                                  uint32_t rows);
/* False at the end, and on an invalid entry (then `r->ok` is false). */
bool ledger_next(struct reader *r, name_id *counter, struct statement_entry *out);
/* The same. `late_day` is that of its arrival if its month had closed by then, and else 0. */
bool ledger_next_booked(struct reader *r, name_id *counter, struct statement_entry *out,
                        int32_t *late_day);
/* Marks the result of ledger_amounts as late. */
struct bytes ledger_as_late(struct machine *m, struct bytes amounts);
bool ledger_check(struct bytes entries);
/* Gives checked entries to a fragment that has none. */
void ledger_import(struct machine *m, uint64_t handle, struct fragment *f, struct bytes entries);
void ledger_drop(struct machine *m, uint64_t handle, const struct fragment *f);
size_t ledger_count_amounts(struct bytes amounts);
/* Names the entries of one message. */
uint64_t ledger_key(struct bytes message_id, msec_t ts);
struct ledger_removal {
    uint64_t key, n; /* the oldest `n` entries with that key */
};
/* Uses up the removals. The fragment has no waiting events. */
void ledger_remove(struct machine *m, uint64_t handle, struct fragment *f,
                   struct ledger_removal *removals, size_t n);
/* The number of its rows in the store. */
uint32_t ledger_rows(const struct fragment *f);

/* --- statement.c --- */

/* The packed statement (proto/points.h) of a profile whose view is loaded. False: no memory. */
bool statement_pack(struct machine *m, struct profile *p, struct arena *arena, struct bytes *out);
/* The same for one counter, as StatementRows. `is_booked`: see booked.h. */
bool statement_pack_rows(struct machine *m, struct profile *p, struct bytes counter, bool is_booked,
                         struct arena *arena, struct bytes *out);

#endif
