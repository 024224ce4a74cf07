/* A person's identity graph, the preview of a change, and the receipt of an erase: the aspects of a
 * GET besides the profile. Shards pack them, routers forward them unopened. Pointers borrow, as in
 * command.h. */
#ifndef PROTO_GRAPH_H
#define PROTO_GRAPH_H

#include <proto/request.h>

struct graph_node {
    struct named_identity id;
    bool has_data;   /* events are stored under it */
    bool is_founder; /* the One-ID was first given to it */
    bool leaves;     /* in a preview */
};

/* The first message that named two identities together. */
struct graph_edge {
    uint32_t a, b; /* indexes into nodes; the message's data is stored under a */
    struct bytes message_id;
    struct bytes source; /* by_operator: the name of the key */
    msec_t ts;
    bool by_operator;
};

/* One side of an unlink or a free. The other side has the same number. */
struct graph_separation {
    uint32_t node;
    one_id number; /* contains its time */
    bool has_left, is_free;
    struct bytes by; /* the name of the operator's key */
};

/* A saved segment that the person is in now, or that a side would be in. */
struct graph_segment {
    struct bytes name;
    bool now, stays, leaves;
};

struct graph {
    struct graph_node *nodes; /* at least one */
    size_t n_nodes;
    struct graph_edge *edges;
    size_t n_edges;
    struct graph_separation *separations;
    size_t n_separations;
    uint32_t asked; /* the node that the question named; else 0 */
    /* Previews only. */
    struct bytes obstacle; /* why the change cannot be made; empty: it can */
    uint32_t epoch;
    uint64_t fingerprint;       /* of the identities that leave */
    struct bytes stays, leaves; /* packed profiles; empty: there is no such person */
    struct graph_segment *segments;
    size_t n_segments;
};

struct receipt {
    msec_t at;
    struct bytes by; /* the name of the operator's key */
    bool forever;
    uint64_t identities, messages; /* removed; messages as far as their ids were remembered */
    /* By shard: a replica that has scrubbed this machine_erasures holds no byte of the person.
     * None while shards still delete their rows. */
    uint64_t *marks;
    size_t n_marks;
};

void graph_encode(const struct graph *g, struct buf *out);
/* ERR_MALFORMED, also where an index is out of range; ERR_NOMEM. */
enum error_code graph_decode(struct bytes in, struct arena *arena, struct graph *out,
                             struct error *err);
void receipt_encode(const struct receipt *r, struct buf *out);
enum error_code receipt_decode(struct bytes in, struct arena *arena, struct receipt *out,
                               struct error *err);

#endif
