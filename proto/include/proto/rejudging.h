/* The contents of COMMAND_REJUDGE (docs/internals/tables.md#points-and-coupons). No I/O.
 *
 *   command  place, verdicts   the verdicts on the last page, and where that ended
 *   reply    place, items      the next page, and where it ends
 *   place    u64 person (0: the start, or in a reply the end), zigzag time, u64 hash of a sheet
 *   item     place, u32 event, version
 *   verdict  place, u64 digest, u64 hash of the former terms, bytes terms */
#ifndef PROTO_REJUDGING_H
#define PROTO_REJUDGING_H

#include <proto/earn_rules.h>

struct rejudging_place {
    uint64_t person;
    msec_t ts;
    uint64_t hash;
};

struct rejudging_verdict {
    struct rejudging_place of;
    uint64_t digest, former;
    struct bytes terms;
};

void rejudging_put_place(struct buf *out, struct rejudging_place p);
struct rejudging_place rejudging_take_place(struct reader *r);
void rejudging_put_item(struct buf *out, struct rejudging_place of, name_id event,
                        const struct version *v);
/* False at the end, and at an invalid one (then `r->ok` is false). Borrows. */
bool rejudging_next_verdict(struct reader *r, struct rejudging_verdict *out);
/* Appends a verdict for each of the items whose terms change with these rows. Returns their
 * number. */
size_t rejudging_judge(struct reader *items, const struct schema *schema, struct judged_rows *rows,
                       struct buf *out);

#endif
