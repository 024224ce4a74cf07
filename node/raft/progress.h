/* The layout of the engine's private struct (progress.h of 0.22.1). The engine has no event that
 * lowers a match index, so witness.c writes into it. engine_check.c tests the loaded library. */
#ifndef RAFT_PROGRESS_H
#define RAFT_PROGRESS_H

#include <raft.h>

struct raft_progress {
    unsigned short state, catch_up, features, capacity;
    raft_index next_index, match_index;
    raft_time last_send, last_recv;
    raft_index snapshot_index;
    raft_time snapshot_last_send;
};

enum { PROGRESS_PROBE = 0 };

#endif
