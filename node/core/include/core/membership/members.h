/* Tracks the data folders of the cluster's nodes, and decides whether this node founds or joins.
 *
 * Each folder gets a unique number at its first start, stored in its log. A replica's id consists
 * of that number, the node's id, and the epoch that assigned the shard. So a node that lost its
 * folder, or gets a shard back, is a new replica. It has no vote until the group adds it, and
 * messages to the old replica are dropped.
 *
 * At the first start of a cluster the nodes exchange their folders (MESSAGE_HELLO). A node founds
 * its shards when all others report the same founders and the same first map, or when a founder
 * lists this folder among the founders. It joins with empty shards if the founders include another
 * folder of this node, or if another node has joined: then a cluster exists, even if all its
 * founders' folders are gone. A joiner becomes a founder if a founder later lists it.
 *
 * A restored cluster is founded in the same way, by folders of one generation and plan. Nodes that
 * differ in these are foreign to each other: their hellos count for nothing. An empty folder has no
 * generation yet. It takes that of the cluster that it joins, and never founds a restored one.
 *
 * A core: no clock, socket or disk. One owner, one thread. */
#ifndef MEMBERSHIP_MEMBERS_H
#define MEMBERSHIP_MEMBERS_H

#include <cluster/map.h>
#include <cluster/rules.h>

/* 48 bits, never 0: seconds since 2020, then 16 random bits. A newer folder has a larger one,
 * unless a clock was wrong. */
typedef uint64_t folder_id;
enum { FOLDER_RANDOM_BITS = 16, REPLICA_NODE_BITS = 16 };

/* `since`: as in the map (cluster/map.h). The founders' ids show their folders. */
uint64_t replica_id_of(folder_id folder, node_id node, uint32_t since);
static inline node_id node_of_replica(uint64_t replica)
{
    return (node_id)(replica & ((1U << REPLICA_NODE_BITS) - 1));
}
static inline folder_id folder_of_replica(uint64_t replica)
{
    return replica >> REPLICA_NODE_BITS;
}

enum members_state {
    MEMBERS_FORMING = 0, /* no replica votes yet */
    MEMBERS_FOUNDER = 1, /* the shards begin with the founders as their voters */
    MEMBERS_JOINER = 2   /* all shards begin empty */
};

/* Why another node's hello does not count. */
enum member_foreign {
    FOREIGN_NOT = 0,
    FOREIGN_EMPTY,    /* it has an empty folder, and this one is of a restored cluster */
    FOREIGN_RESTORED, /* it waits for restored founders, and this folder is empty */
    FOREIGN_PLAN,     /* both were restored, by different plans */
    FOREIGN_EARLIER,  /* it is from before this cluster's restore */
    FOREIGN_LATER     /* this folder is from before its restore */
};

struct member {
    node_id node;
    folder_id folder;      /* the newest one known; 0: none yet */
    folder_id founder;     /* the folder with which it founded its shards, if known; 0: none */
    uint32_t newest_rules; /* that its release supports; 0: not heard */
    bool agrees;           /* FORMING: agrees with this node's current list of founders */
    bool is_founded;       /* FORMING: has founded, and this folder is among its founders */
    bool is_joiner;        /* FORMING: has joined: there is a cluster already */
    bool is_late;          /* FORMING: is forming too, although it has heard a joiner */
    bool has_map;          /* by its last hello; set by the caller of members_hear */
    msec_t heard_ms;       /* of that hello, monotonic; likewise */
    uint64_t tables_oldest, tables_newest; /* versions in its copy of the tables; likewise */
    bool differs;                /* FORMING: has another first map, so another cluster file */
    enum member_foreign foreign; /* by its last hello */
};

struct members {
    uint64_t cluster_id;
    uint64_t digest;     /* of the map that this node would found from */
    uint32_t generation; /* cluster/generation.h */
    uint64_t plan; /* the digest of the plan that restored the generation; 0 in generation 0 */
    node_id self;
    enum members_state state;
    uint32_t rules;  /* that the folder records: no log or state of this node has newer ones */
    bool is_unsaved; /* must be stored before the next hello: a node that forgot its hello could
                        agree to two groups of founders */
    size_t n;
    struct member list[CLUSTER_NODES_MAX]; /* this node first */
};

/* Initialises a new folder. `map` is the first map; its nodes become the founders if all agree.
 * The caller sets `plan` if the map is a restored cluster's. */
void members_init(struct members *m, const struct cluster_map *map, node_id self, folder_id folder);
/* Adds a node that joined later. NULL: the list is full. */
struct member *members_add(struct members *m, node_id node);
/* NULL: not of the cluster. */
struct member *members_find(struct members *m, node_id node);
const struct member *members_self(const struct members *m);

/* Appends this node's state and its list of founders. */
void members_put_hello(const struct members *m, struct buf *out);
/* The node that the hello claims to come from; 0: not a hello. A node may only send its own hello,
 * and the caller of members_hear must check that. */
node_id members_hello_node(struct bytes hello);
/* FOREIGN_NOT also for a hello that members_hear refuses for another reason. */
enum member_foreign members_foreign(const struct members *m, struct bytes hello);
/* The cause and the remedy, in words that follow "node N ". */
const char *members_foreign_text(const struct members *m, enum member_foreign foreign);
/* Processes another node's hello. ERR_MISMATCH: of another cluster, or foreign; ERR_MALFORMED. Sets
 * `*from` on success; an unlisted node changes nothing. A hello with a smaller folder than the
 * known one counts as outdated, unless this node has formed and `is_current` says that the hello
 * was written after the known folder was first heard. */
enum error_code members_hear(struct members *m, struct bytes hello, bool is_current, node_id *from,
                             struct error *err);
/* Leaves FORMING if the hellos so far allow it, and returns the state. A single node needs no
 * hellos. */
enum members_state members_form(struct members *m);
/* Records rules, if they are newer than the folder's. */
void members_raise_rules(struct members *m, uint32_t rules);
/* The newest rules that all nodes support; 0: one was not heard. */
uint32_t members_common_rules(const struct members *m);
/* FORMING: is this node's agreement still missing? */
bool members_waits_for(const struct members *m, const struct member *of);

/* Encodes this node's folder, state and founders for the log (see is_unsaved); the rules have a
 * record of their own. Decoding needs an initialised struct, and replaces its folder. ERR_CORRUPT.
 */
void members_encode(const struct members *m, struct buf *out);
enum error_code members_decode(struct members *m, struct bytes b, struct error *err);

#endif
