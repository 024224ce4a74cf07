/* One shard on one node, as a core: opens its replica when the map wants it here, serves, and
 * removes it again (enum shard_phase). All calls come from its loop, during a turn.
 *
 * A write goes through writes.c, group.c and applier.c; a read through reads.c. lead.c decides on
 * replicas and leaders. checkpoint.c, install.c, check.c and scrub.c look after the files.
 * parent.c, child.c and prune.c split the shard.
 * @log state_lost: A state is damaged and has no other replica, so the shard is down. Action:
 * [Restore a backup](docs/restoring.md).
 * @log shard_added: The node has opened a shard, as it does at each start.
 * @log state_needed: The replica needs a snapshot from another node.
 * @log state_fetch_abandoned: The sender was lost during a fetch, or the fetch failed without a
 * leader. The replica keeps its log and asks the next leader. */
#ifndef SHARD_SHARD_H
#define SHARD_SHARD_H

#include <core/turn/turn.h>

struct shard;

/* Keeps the turn. The shard is absent until its first step. */
struct shard *shard_open(struct turn *t, shard_id id);
void shard_close(struct shard *s);

/* Drops the waiting reads and queries that a CANCEL names. Writes go on. */
void shard_cancel(struct shard *s, const struct mail *cancel);

/* Events. A step must follow in the same turn, unless they return false. */

/* Takes a request, a reply of another replica, or a job that came back. */
void shard_take(struct shard *s, struct mail *m);
bool shard_hear(struct shard *s, node_id from, const struct bundle_item *item);
void shard_node_lost(struct shard *s, node_id node);
/* Once a heartbeat. */
bool shard_beat(struct shard *s);

/* Does all that the events, the map and the time ask for. Returns when the next step is due. */
msec_t shard_step(struct shard *s);
/* NULL: the loop does not have it now. */
const struct state *shard_state(const struct shard *s);
/* True: the node stops, and this shard is done. */
bool shard_is_drained(const struct shard *s);

#endif
