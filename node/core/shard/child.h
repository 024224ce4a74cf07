/* The child's side of a split, until it forks (docs/internals/split.md). Its founder fetches a
 * state of the parent. Then its leader asks the parent for entries, and logs them. */
#ifndef SHARD_CHILD_H
#define SHARD_CHILD_H

#include "install.h"
#include "writes.h"

/* Zero it, and set the first two. Times are monotonic. */
struct child {
    struct writes *writes;
    struct install *install;
    node_id source; /* the parent's replica that is asked; 0: none yet */
    msec_t heard_ms, ask_ms;
    uint64_t term; /* in which it has asked */
    uint64_t next; /* the parent's entry that it asks for */
    uint64_t told; /* the applied entry that it has last named */
    bool is_hurried;
};

/* The origin of the shard if this folder must found its group; else zero. */
struct map_origin child_to_found(const struct group *g);
/* An answer of the parent. `is_seeding`: the shard has no replica yet. */
void child_hear(struct child *c, const struct mail *m, bool is_seeding);
/* Without a replica. True: the parent's state is on the disk. */
bool child_seed(struct child *c);
/* With a replica, at any shard. */
void child_step(struct child *c);

#endif
