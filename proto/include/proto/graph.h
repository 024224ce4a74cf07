/* Decodes a person's identity graph and the receipt of an erase (oneid/v1/client.proto). Shards
 * pack them, and routers forward them unopened. */
#ifndef PROTO_GRAPH_H
#define PROTO_GRAPH_H

#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

/* As generated_unpack. Each index in a graph then names one of its nodes. */
Oneid__V1__Graph *graph_decode(struct bytes in, struct arena *arena, struct error *err);
Oneid__V1__Receipt *receipt_decode(struct bytes in, struct arena *arena, struct error *err);

#endif
