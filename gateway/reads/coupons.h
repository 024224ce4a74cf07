/* A coupon's terms as JSON. */
#ifndef READS_COUPONS_H
#define READS_COUPONS_H

#include <base/emit.h>
#include <cluster/schema.h>
#include <proto/grant.h>

/* Writes the object `key` for a trait with `coupon`, without the names that the grant hides. */
void coupons_emit_terms(struct emit *e, const char *key, const struct schema_trait *t,
                        const struct grant *g);

#endif
