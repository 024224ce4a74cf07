/* Three node cores on one clock, with a network and disks that take no time. A test holds jobs back
 * or cuts a node off, and counts mail. The simulation (tests/sim) adds chance and crashes. */
#ifndef TESTS_NODE_RIG_H
#define TESTS_NODE_RIG_H

#include <core/node.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { RIG_NODES = 3, RIG_SHARDS_MAX = 30, RIG_LOOPS_MAX = 2, RIG_MEMORY_BYTES = 1 << 30 };

struct rig_node {
    struct node *core;
    struct state *states[RIG_SHARDS_MAX];
    struct mails events[RIG_LOOPS_MAX];
    msec_t due[RIG_LOOPS_MAX];
    msec_t asleep_ms; /* as in node_time */
    bool is_cut_off;
    bool is_stalled[RIG_LOOPS_MAX];      /* the loop takes no turns */
    bool holds[MAIL_FATAL];              /* jobs of these kinds wait in `held` */
    enum error_code results[MAIL_FATAL]; /* of checkpoints and scrub jobs */
    enum error_code index_code;          /* of checkpoints */
    usec_t work_us;                      /* that each job reports */
    struct mails held;
    struct buf log;        /* of shard 0 and its child: each entry as u64 index and a text */
    struct state *fetched; /* the last FETCH of a parent names it */
    struct rig_counts {
        unsigned made[MAIL_FATAL];    /* effects by kind */
        unsigned records;             /* turns that wrote to the log */
        unsigned bundles, raft_items; /* received */
    } counts;
};

extern struct rig {
    msec_t now;
    uint16_t n_loops;
    bool loses_hello_replies;
    bool has_new_index; /* each replica has built it at its start */
    unsigned n_stored;  /* writes that each replica finds in its log */
    struct cluster_config *config;
    struct cluster_map slots;
    struct rig_node nodes[1 + RIG_NODES]; /* by id */
    struct mails answers;                 /* to the test's requests */
    struct arena arena;
} rig;

/* Runs until all shards are quiet and led where the map says. */
void rig_open(unsigned n_shards, unsigned n_replicas, uint16_t n_loops);
/* The same with founders that announce these rules as their newest. Below RULES_SERVED, an earlier
 * release has founded the folders with them. */
void rig_open_with_rules(unsigned n_shards, unsigned n_replicas, uint16_t n_loops, uint32_t rules);
/* The same with two loops and these limits. */
void rig_open_with_limits(unsigned n_shards, unsigned n_replicas, struct node_limits limits);
/* One shard with three replicas, whose nodes have not learned the time: see loses_hello_replies. */
void rig_open_without_time(void);
/* One shard with three replicas, which start with these writes in their logs, as after a crash. The
 * node `slow` holds MAIL_APPLY. */
void rig_open_with_log(struct node_limits limits, unsigned n_writes, node_id slow);
/* Likewise, but no node is slow, and each has built its index from the rows. */
void rig_open_with_new_index(struct node_limits limits, unsigned n_writes);
int rig_close(void **state);
/* 0: until nothing happens any more at the present time. */
void rig_run(msec_t ms);
void rig_reset_counts(void);
/* Does the node's held jobs, and holds no more. */
void rig_release(node_id node);
/* Does its held jobs of one kind, and goes on holding. */
void rig_pass(node_id node, enum mail_kind kind);

/* The next rig_run delivers it. */
void rig_send(node_id node, shard_id shard, uint16_t flags, struct command c);
void rig_send_with_clock(node_id node, shard_id shard, uint16_t flags, struct command c,
                         msec_t clock_ms);
/* A write that changes nothing. */
void rig_write(node_id node, shard_id shard);
/* Takes the oldest answer: ERR_NOT_FOUND if there is none, else the code of its message. */
struct rig_answer {
    enum error_code code;
    uint16_t age_ms;
    msec_t clock_ms;
    struct reply reply;
};
struct rig_answer rig_answer(void);

Oneid__V1__StatusReplica rig_status(node_id node, shard_id shard);

#endif
