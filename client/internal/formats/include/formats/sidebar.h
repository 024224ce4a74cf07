/* A sidebar as JSON: the answer of `oneidctl get --fields --json` and of the gateway. */
#ifndef FORMATS_SIDEBAR_H
#define FORMATS_SIDEBAR_H

#include <formats/profile.h>
#include <oneid/sidebar.h>

/* Writes the named parts of the profile, and all other parts that the sidebar has, into an object
 * that is open. Histories and the statement have only the values that `show` names; NULL: all. */
void sidebar_emit(struct emit *e, const struct oneid_sidebar *s, const struct names *fields,
                  const struct names *show);
/* Writes one item of `coupons` as an object. */
void sidebar_emit_coupon(struct emit *e, const char *key, const struct oneid_sidebar_coupon *c);

#endif
