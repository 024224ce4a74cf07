/* A kind of coupon (docs/reference/coupons.md): its definition as YAML and JSON, its days, and the
 * test of an order against it. No I/O. */
#ifndef PROTO_COUPON_KIND_H
#define PROTO_COUPON_KIND_H

#include <base/clock.h>
#include <base/decimal.h>
#include <base/emit.h>
#include <oneid/v1/coupon_kinds.pb-c.h>
#include <proto/generated.h>

enum {
    COUPON_KINDS_MAX = 20000,                /* that have not been ended */
    COUPON_SERIAL_MAX = 99999,               /* a serial number is never used again */
    COUPON_KIND_BYTES_MAX = 128 << 10,       /* of one packed definition */
    COUPON_KINDS_BYTES_MAX = 64 << 20,       /* of all packed kinds that have not been ended */
    COUPON_KINDS_KEPT_BYTES_MAX = 128 << 20, /* with the others, which routers also hold */
    COUPON_KIND_KEPT_DAYS = 90,              /* from the end of its last coupon until it shrinks */
    COUPON_DAYS_MAX = 3660,                  /* of `valid` */
    COUPON_KINDS_PAGE_MAX = 1000
};

struct earn_values;
struct judged_rows;
struct schema;
struct schema_column;
struct schema_event;

/* Is it a valid name of a kind? */
bool coupon_kind_is_name(struct bytes name);
/* Reads a definition in YAML or JSON into `arena`. `path` begins an error's text. NULL: `err` has
 * ERR_INVALID with the line and the column, ERR_TOO_LARGE or ERR_NOMEM. */
Oneid__V1__CouponKind *coupon_kind_parse(const char *name, const char *path, struct bytes text,
                                         struct arena *arena, struct error *err);
/* Checks a definition from the network: its name, its size, and all that the parser ensures. */
enum error_code coupon_kind_check(const Oneid__V1__CouponKind *k, struct error *err);
/* ERR_INVALID: the schema lacks its counter, a field of its products, or a column. */
enum error_code coupon_kind_check_names(const Oneid__V1__CouponKind *k, const struct schema *s,
                                        struct error *err);

/* True if it was ended, or if its fixed days are over. It then gives no new coupons. */
bool coupon_kind_has_ended(const Oneid__V1__CouponKind *k, int32_t today);
/* The first and the last day of a coupon that is given at `ts`. False: the kind gave none at that
 * time, which is after its end or its fixed days. */
bool coupon_kind_days(const Oneid__V1__CouponKind *k, msec_t ts, int32_t *first, int32_t *last);
/* Does it have a `claim` that is still open? Its stock and its condition are not tested. */
bool coupon_kind_is_claimable(const Oneid__V1__CouponKind *k, int32_t today);
/* The units of its stock that have not been taken. -1: it has no stock. */
int64_t coupon_kind_left(const Oneid__V1__CouponKind *k);
/* True if it has not shrunk, and its last coupon ended more than COUPON_KIND_KEPT_DAYS ago. */
bool coupon_kind_is_due_to_shrink(const Oneid__V1__CouponKind *k, int32_t today);

enum coupon_misfit {
    COUPON_FITS,
    COUPON_OTHER_SHOP,
    COUPON_NO_PRODUCT,
    COUPON_BELOW_MIN_SPEND,
    COUPON_LISTS_LOST
};

/* For a use without an order. A kind without `shops` has every shop, also an empty one, unless it
 * has lost its lists. */
bool coupon_kind_has_shop(const Oneid__V1__CouponKind *k, const struct schema *s,
                          struct judged_rows *rows, struct bytes shop);
/* Calls `visit` for each column of a table that the kind tests in any of the schema's orders. */
void coupon_kind_columns(const Oneid__V1__CouponKind *k, const struct schema *s,
                         void (*visit)(void *ctx, const struct schema_column *c), void *ctx);
/* Tests an order as it was sent. `lines` is the event of its lines, or NULL. `all_off` is the sum
 * of `off` over the order's coupons, this one included. */
enum coupon_misfit coupon_kind_judge(const Oneid__V1__CouponKind *k,
                                     const struct schema_event *order,
                                     const struct schema_event *lines, const struct earn_values *v,
                                     decimal_t all_off);

/* These write keys of the definition into an open object. Each writes those of the one before it:
 * title, off, percent, gift and min_spend; then text, products and shops; then valid and claim. */
void coupon_kind_emit_value(struct emit *e, const Oneid__V1__CouponKind *k);
void coupon_kind_emit_terms(struct emit *e, const Oneid__V1__CouponKind *k);
void coupon_kind_emit_definition(struct emit *e, const Oneid__V1__CouponKind *k);
/* Writes what a member may know of a kind that can be claimed: its name, terms, days and price. */
void coupon_kind_emit_offer(struct emit *e, const Oneid__V1__CouponKind *k);
/* Writes all that staff see of a kind into an open object. The salt is never written. */
void coupon_kind_emit(struct emit *e, const Oneid__V1__CouponKind *k, int32_t today,
                      bool hides_taken);
/* Writes the key `given_by` of a kind that has just been ended. */
void coupon_kind_emit_givers(struct emit *e, const Oneid__V1__CouponKindPage *page);

#endif
