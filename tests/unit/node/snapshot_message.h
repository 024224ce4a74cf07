/* A Raft message for tests of the node, which cannot include the replica's private headers. */
#ifndef TESTS_SNAPSHOT_MESSAGE_H
#define TESTS_SNAPSHOT_MESSAGE_H

#include <raft/replica.h>

/* Appends the message by which the leader of the snapshot's term announces it. */
void snapshot_message_put(const struct replica_snapshot *s, struct buf *out);

#endif
