/* A search on the wire is made of the generated structs of search.proto. */
#ifndef PROTO_SEARCH_H
#define PROTO_SEARCH_H

#include <oneid/v1/search.pb-c.h>
#include <proto/generated.h>

enum {
    SEARCH_TEXTS_MAX = 4,
    SEARCH_MATCHES_MAX = 20,
    SEARCH_CANDIDATES_MAX = 64, /* of one shard; the surplus makes up for false ones */
};

/* The last four bytes if they are digits; else empty. */
struct bytes search_last4(struct bytes value);
/* Packs a query or an answer into `arena`. False: out of memory. */
bool search_pack(const ProtobufCMessage *m, struct arena *arena, struct bytes *out);

#endif
