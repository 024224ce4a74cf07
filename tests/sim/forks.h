/* Splits in the models (docs/internals/split.md). Numbers such as (S1) are that page's invariants.
 *
 * Each attempt has a model for the child's group. Until the fork it has no machine: its marks are
 * those of the parent. The machine is made when the parent's model applies FORK, and from then on
 * the child counts as a shard, though its own log has yet to get there. */
#ifndef SIM_FORKS_H
#define SIM_FORKS_H

#include "sim.h"

void forks_open(struct world *w);
void forks_close(struct world *w);

/* The model of the replica's group, which may be that of a void attempt. */
struct model *forks_model_of(const struct hosted *h);
/* Is this entry of the group one from before its fork? */
bool forks_is_mirrored(const struct model *s, uint64_t index);
/* The child of the attempt that the parent has not decided, or that lacks its fork. NULL: none. */
struct model *forks_pending(struct world *w);
/* True: the parent has applied that child's READY. */
bool forks_is_ready(struct world *w);

/* The founder has made a mirror of the parent's state at `applied`. */
void forks_on_founded(struct hosted *h, uint64_t applied);
/* Commits an entry of a mirror. */
void forks_mirror(struct world *w, struct model *s, const struct replica_entry *e);
/* Call these around each entry and command of a model. */
void forks_before_entry(struct world *w, uint32_t shard, struct bytes entry);
void forks_before_command(struct world *w, uint32_t shard, const struct command *c);
void forks_after_command(struct world *w, uint32_t shard, const struct command *c);

/* A replica's mirror has applied the parent's next entry, with replies of this hash. */
void forks_check_mirror(const struct hosted *h, uint64_t answers);
void forks_check_trim(const struct hosted *h, uint64_t upto);
/* A replica tells `status` about its files. */
void forks_check_report(const struct hosted *h, const Oneid__V1__StatusReplica *status);
/* True: no attempt is under way, and no shard has foreign rows. */
bool forks_are_over(struct world *w);

#endif
