/* A machine's part in splits (docs/internals/split.md).
 *
 * The child begins as a copy of the parent's state. As a *mirror* it applies the parent's entries
 * and acts as the parent in everything, so both have the same digest. At the step FORK of its own
 * split it takes its own number and the upper slots, and the parent keeps the lower ones. Rows of
 * the other side are *foreign*: no answer shows them, and only PRUNE changes them. */
#ifndef PROFILES_SPLIT_H
#define PROFILES_SPLIT_H

#include <oneid/v1/cluster.pb-c.h>
#include <profiles/machine.h>

/* The row 'O'. Without it a shard has its founding range. */
struct machine_split {
    struct slot_range range;
    uint64_t id;                   /* of the last attempt that it was the parent of; 0: none */
    Oneid__V1__SplitStepKind step; /* the last one of that attempt */
    uint64_t kept_from;            /* as its READY said */
    uint64_t forked;               /* the id of the last split that changed its range; 0: none */
    bool has_foreign;              /* until the last PRUNE */
    uint64_t pruned_erasures;      /* machine_erasures after that; 0: it has never pruned */
};

/* The row 'o'. It is no part of the digest. */
struct machine_mirror {
    uint64_t split; /* that made this shard; 0: none did */
    shard_id parent;
    uint64_t applied; /* the parent's log index; after the fork, that of the fork */
    bool is_on;       /* until the fork */
    /* Its own log index and its clock at the fork; 0 until machine_mirror_forked. */
    uint64_t forked_at;
    msec_t forked_ms;
};

/* Borrowed; they change with machine_apply. */
const struct machine_split *machine_split(const struct machine *m);
const struct machine_mirror *machine_mirror(const struct machine *m);

/* False: the command is for a whole shard with other slots, and `out` is its WRONG_SHARD. */
bool machine_split_admits(const struct machine_split *s, const struct command *c,
                          struct reply *out);

/* Makes a mirror of a parent's state that is at its log index `applied`. No machine is open on the
 * store; the next one has the child's number in its options. */
void machine_mirror_begin(struct store *s, uint64_t split, shard_id parent, uint64_t applied);
/* After machine_end_entry of each entry of the parent, also of an empty one and of the fork. */
void machine_mirror_applied(struct machine *m, uint64_t index);
/* After the child's own entry that has ended the mirror. */
void machine_mirror_forked(struct machine *m, uint64_t index);
/* For a restore whose log lacks a FORK: does the same, between entries, unless the border is not
 * inside the shard's range. A mirror of a parent that has forked, but not pruned, takes the
 * `child`'s slots back. */
void machine_assume_fork(struct machine *m, uint64_t split, struct slot_range child);

/* Appends the content of a PRUNE: the next foreign rows, as many as a shard deletes in a
 * millisecond or two. `place` is empty at first, and is moved on. True: there are no more. Any
 * thread; `o` is as for machine_read_ahead, and its view holds the fork. Check store_error
 * afterwards. */
bool machine_find_foreign(const struct machine_options *o, struct buf *place, struct buf *out);

#endif
