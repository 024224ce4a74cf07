/* The schema's `spread`, `carry` and `entries` derive fields and events from a standing
 * (docs/reference/paid.md). Only the index and reads get them, so no stored fact depends on these
 * keys. */
#ifndef PROFILES_DERIVED_H
#define PROFILES_DERIVED_H

#include "machine_internal.h"
#include "standing.h"

/* Has the event one of the keys? */
static inline bool derived_applies(const struct schema *schema, name_id event)
{
    const struct schema_event *e = schema->has_paid_key ? schema_event_by_id(schema, event) : NULL;
    return e && e->is_deriving;
}

struct derived {
    const struct standing *standing;
    struct record_values sent; /* the order's fields before any refund */
    const decimal_t *shares;   /* by line; NULL: the event has no `spread` */
    bool adds_up;              /* the shares and `rest` are the order's amount */
    decimal_t rest;            /* what no line gets */
    uint32_t tag;              /* of its lines' rows in the index */
};

/* `s` has a best version. The result borrows it, and lives in `arena`. */
struct derived derived_of(const struct schema *schema, uint32_t rules, const struct standing *s,
                          struct arena *arena);
/* False: there is no `spread`, or the line (from 0) has neither an amount nor a share. */
bool derived_share(const struct derived *d, size_t line, decimal_t *out);
/* Emits `b`, which is that line, with its derived fields. */
void derived_emit_line(struct machine *m, one_id member, const struct derived *d, size_t line,
                       const struct behaviour *b);
/* For an order without a key that has a sheet. Its own row has left all its amount to no line, and
 * this corrects that. */
void derived_emit_plain_rest(struct machine *m, one_id member, const struct derived *d);
/* For an order without a key and lines: adds the totals of the line that it may be. */
void derived_add_own_line(struct machine *m, const struct standing *s, struct facts_builder *out);
/* Emits money that belongs to no line and has no known order. `lines` has a `spread`. */
void derived_emit_bare_rest(struct machine *m, one_id member, const struct schema_event *lines,
                            int32_t day, decimal_t money);
/* Emits all rows of a record. `sign` is 1, or -1 to take them back. */
void derived_emit(struct machine *m, one_id member, const struct standing *s, int sign);
/* For standings that count the same: are their derived rows sure to be the same too? */
bool derived_is_same(struct machine *m, const struct standing *a, const struct standing *b);
/* Do the entries of `now` have another sum in a closed month than those of `was` and `other`
 * together, for any carried values? These two may be NULL. A merge has both, and an unlink or an
 * erase asks the same question backwards. */
bool derived_changes_closed_month(struct machine *m, const struct sheet *was,
                                  const struct sheet *other, const struct sheet *now);
/* Do two versions' fields give the event `e` the same carried values? */
bool derived_carry_the_same(const struct schema_event *e, struct bytes a, struct bytes b,
                            struct arena *arena);
/* A month closes on the second day of the next. */
int32_t derived_first_open_day(int32_t today);

#endif
