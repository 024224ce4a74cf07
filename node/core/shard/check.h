/* The command CHECK, which a client repeats until there is an answer (docs/internals/wire.md,
 * "Check").
 *
 *   NONE ── asked ──▶ WAITING ── a checkpoint has the state ──▶ WALKING ──▶ NONE, with findings
 *
 * The walk reads every row of the last checkpoint and takes up to minutes, so it is a job.
 * Followers check the file alone. Every replica does that unasked: a day after its last check or
 * fold, and soon after a start that has left pages unchecked. */
#ifndef SHARD_CHECK_H
#define SHARD_CHECK_H

#include "check_peers.h"
#include "fold.h"

enum check_phase { CHECK_NONE, CHECK_WAITING, CHECK_WALKING };

/* Zero it, and set `checkpoint`, `fold` and `peers.group`. Times are monotonic. */
struct check {
    struct checkpoint *checkpoint;
    const struct fold *fold;
    enum check_phase phase;
    bool is_leader;   /* the role that the walk and the findings are of */
    uint64_t awaited; /* WAITING: the checkpoint */
    msec_t waits_ms;  /* WAITING: since when */
    uint64_t walk;    /* number of the newest one */
    msec_t due_ms;    /* of the next unasked one; 0: not planned yet */
    struct buf found; /* by the last whole walk: an encoded reply; empty: none */
    struct buf sums;  /* its content, which few askers want */
    msec_t found_ms, asked_ms;
    struct check_peers peers;
    msec_t damaged_ms;         /* when the replica last lost its state; 0: never */
    char damage[DAMAGE_BYTES]; /* why */
};

/* Both need the state. check_answer begins a walk, or says how far it is, or what it found. */
void check_step(struct check *k);
void check_answer(struct check *k, const struct command *c, struct arena *arena, struct reply *out);
/* The answer of a replica that has lost its state. */
void check_answer_lost(const struct check *k, struct arena *arena, struct reply *out);
void check_walked(struct check *k, struct mail *job);
/* Ends the walk without an answer, and forgets all findings. */
void check_cancel(struct check *k);
void check_close(struct check *k);

#endif
