/* Kinds of coupon (docs/reference/coupons.md). The result of each call has
 * oneid_result_coupon_kinds. */
#ifndef ONEID_COUPON_KINDS_H
#define ONEID_COUPON_KINDS_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

struct oneid_coupon_kind {
    const char *name;
    const char *definition; /* JSON, which oneid_coupon_define takes again */
    uint64_t taken;         /* the claims that were not cancelled */
    int64_t left;           /* of its stock; -1: it has none */
    uint32_t serial;        /* the first five digits of its coupons' numbers */
    bool fixed;             /* it has been given, so its value and days cannot change */
    bool ended;             /* it gives no new coupons */
};

struct oneid_coupon_kinds {
    const struct oneid_coupon_kind *const *kinds; /* the newest first */
    size_t n_kinds;
    const char *cursor; /* for the next page; "": this is the last */
};

/* Role admin. Defines or changes a kind, from YAML or JSON. ONEID_ERR_INVALID: a mistake in the
 * definition, or a limit. ONEID_ERR_CONFLICT: the change is not allowed any more, or a counter with
 * `coupon` has the name. */
ONEID_CALL struct oneid_call *oneid_coupon_define(struct oneid_client *c, const char *name,
                                                  const char *definition, uint32_t deadline_ms);
/* Role admin. The kind gives no more coupons, for good. Those that people hold stay valid.
 * ONEID_ERR_NOT_FOUND: there is no such kind. */
ONEID_CALL struct oneid_call *oneid_coupon_end(struct oneid_client *c, const char *name,
                                               uint32_t deadline_ms);
/* The result has the kind of this name, or none. With a NULL `name` it has a page of all kinds;
 * `cursor` is NULL or "" for the first page. */
ONEID_CALL struct oneid_call *oneid_coupon_kinds(struct oneid_client *c, const char *name,
                                                 const char *cursor, uint32_t deadline_ms);
ONEID_API const struct oneid_coupon_kinds *oneid_result_coupon_kinds(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
