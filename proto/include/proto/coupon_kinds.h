/* A router's copy of the kinds of coupon. It also notes what the look-ups of one request have
 * lacked, so that the router can fetch that and start the request again (router/core/kind_sync.h).
 *
 * No I/O, and one thread. A result is valid until the next change of the copy. */
#ifndef PROTO_COUPON_KINDS_H
#define PROTO_COUPON_KINDS_H

#include <proto/coupon_kind.h>

/* Zero it to start. */
struct coupon_kinds {
    struct coupon_kind_place *by_serial; /* the first place is empty */
    uint32_t *by_name;                   /* serial numbers, sorted by the kind's name */
    uint32_t n, last_serial, capacity;
    /* Of the present request: */
    bool is_fresh; /* the copy is newer than the request, so a miss is final */
    bool is_trial; /* it gives nothing, so it fixes no kind */
    bool must_wait;
    struct buf to_fix; /* of all waiting requests: the serial numbers as u32, each once */
};

void coupon_kinds_close(struct coupon_kinds *c);
/* Copies the kind, which replaces one with its serial number. False: it has no valid name or serial
 * number, or one of them belongs to another kind. Aborts when memory runs out. */
bool coupon_kinds_put(struct coupon_kinds *c, const Oneid__V1__CouponKind *k);

/* For a walk through all serial numbers. A miss is not noted. */
const Oneid__V1__CouponKind *coupon_kinds_at(const struct coupon_kinds *c, uint32_t serial);
/* The look-ups accept NULL for an empty copy. They return NULL for an unknown kind. */
const Oneid__V1__CouponKind *coupon_kinds_by_name(struct coupon_kinds *c, struct bytes name);
const Oneid__V1__CouponKind *coupon_kinds_by_serial(struct coupon_kinds *c, uint32_t serial);
/* For giving a coupon. Before the kind's first one, the request must wait until shard 0 has fixed
 * the kind's value and days. The caller tests whether the kind has ended. */
const Oneid__V1__CouponKind *coupon_kinds_to_give(struct coupon_kinds *c, struct bytes name);

/* Has the event an earning rule that gives this kind today or later? */
bool coupon_kinds_has_rule(const struct schema_event *e, struct bytes kind, int32_t today);

#endif
