/* Times that follow causes (docs/internals/backup.md), seen on the wire and in the committed logs.
 * In the seeds with plan.restores the nodes also disagree about the cluster's time. Numbers such as
 * (B1) are the invariants of backups in docs/internals/protocol.md. */
#ifndef SIM_CAUSES_H
#define SIM_CAUSES_H

#include "sim.h"

/* A committed entry. */
struct logged {
    struct bytes data; /* empty: one of Raft's own */
    msec_t clock_ms;   /* of the shard, after the entry */
};

/* Where a command was committed. */
struct commit {
    uint32_t shard;
    uint64_t index; /* in `entries`; 0: it was not */
};

enum { TURNS_MAX = 15 };

struct history {
    struct shard_log {
        struct logged *entries; /* by model_slot */
        size_t n, cap;
        uint64_t begins;      /* the entry that brought the first schema; 0: none has */
        uint64_t last_unlink; /* 0: none */
        /* Of a child: the parent's FORK, and its state before. Entries up to `begins` are empty. */
        struct bytes fork;
        struct image before;
    } logs[SHARDS_MAX];
    struct commit commits[MESSAGES_MAX];
    /* After that: an undo takes it, a shard that does not know of the undo counts it again, ... */
    struct commit turns[MESSAGES_MAX][TURNS_MAX];
    size_t n_turns[MESSAGES_MAX];
    bool is_acked[MESSAGES_MAX];
    msec_t acked_ms[MESSAGES_MAX]; /* the clock that the first acknowledging router had heard */
    struct erase {
        one_id person;
        struct commit at;
    } erases[CHANGES_MAX];
    size_t n_erases;
};

/* All do nothing without plan.restores. */
void causes_open(struct world *w);
void causes_close(struct world *w);
/* These two see each packet, and may falsify it. */
void causes_to_node(struct world *w, struct packet *p);
void causes_to_router(struct world *w, struct packet *p);
void causes_on_acked(struct world *w, const struct call *c);
/* The model is about to apply a request of an entry; has applied a command; has applied an entry.
 */
void causes_on_request(struct world *w, uint32_t shard, msec_t time_ms, struct bytes body);
void causes_on_command(struct world *w, uint32_t shard, const struct command *c);
void causes_on_entry(struct world *w, uint32_t shard, struct bytes data);
/* The parent's model has forked, with this entry; the child's has reached that. */
void causes_on_fork(struct world *w, uint32_t child, const struct image *before,
                    struct bytes entry);
void causes_on_forked(struct world *w, uint32_t child);

const struct history *causes_history(const struct world *w);

#endif
