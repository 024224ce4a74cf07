/* Changes that name the version which they replace. liboneid does not export this. */
#ifndef CLIENT_VERSIONS_H
#define CLIENT_VERSIONS_H

#include <oneid/oneid.h>

/* Returns `c`, and gives this thread's next call an `expected` of proto/versions.h. That call
 * defines, drops, resumes or ends a segment, a trait, an automation, a model or a kind of coupon.
 */
struct oneid_client *client_expect(struct oneid_client *c, uint64_t expected);

#endif
