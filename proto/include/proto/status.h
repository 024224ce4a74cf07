/* Decodes the statuses of nodes and routers (oneid/v1/status.proto). Routers forward a node's
 * status unopened. */
#ifndef PROTO_STATUS_H
#define PROTO_STATUS_H

#include <oneid/v1/status.pb-c.h>
#include <proto/generated.h>

enum {
    STATUS_MARKS = 4,       /* that a replica reports */
    STATUS_STUCK_MS = 60000 /* the age of a stuck merge */
};

/* This program's. */
Oneid__V1__Release status_own_release(void);
/* Appends to a list that begins as NULL, and borrows `text`. Leaves the link out if the list or the
 * arena is full. */
void status_add_link(Oneid__V1__StatusLink ***list, size_t *n, struct arena *arena, uint32_t node,
                     Oneid__V1__StatusTrouble trouble, const char *text);

/* As generated_unpack. Each id of a node, router or shard then fits into 16 bits. */
Oneid__V1__StatusNode *status_node_decode(struct bytes in, struct arena *arena, struct error *err);
Oneid__V1__StatusRouter *status_router_decode(struct bytes in, struct arena *arena,
                                              struct error *err);

#endif
