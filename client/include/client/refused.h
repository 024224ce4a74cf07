/* Refused links by identity. Only our own programs link this call: liboneid does not export it. */
#ifndef CLIENT_REFUSED_H
#define CLIENT_REFUSED_H

#include <oneid/people.h>

/* As oneid_refused, but only links that name one of 1 to 64 normalised identities. Each shard gives
 * its newest first. */
struct oneid_call *client_refused_of(struct oneid_client *c, const struct oneid_identity *ids,
                                     size_t n, uint32_t limit, uint32_t deadline_ms);

#endif
