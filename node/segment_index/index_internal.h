/* The definition of struct index, for the files that implement segment_index/index.h. */
#ifndef INDEX_INTERNAL_H
#define INDEX_INTERNAL_H

#include "core.h"
#include "gate.h"
#include "hold.h"

/* The writer's state since the last publish. */
enum writer_mode {
    WRITER_IDLE,    /* nothing changed */
    WRITER_INSIDE,  /* holds the gate and applies changes directly */
    WRITER_PENDING, /* queries were running: changes collect in `pending` */
};

struct index {
    struct core core; /* guarded by the gate; the writer may read it at any time */
    struct gate gate;
    struct holds holds;
    /* Used only by the writer. */
    enum writer_mode mode;
    struct buf pending;
    struct buf pending_members; /* 8 bytes per change in `pending`, for prefetching */
    uint64_t applied;
    struct buf kept;    /* watches from before a rebuild (watch_keep.h), until the entry ends */
    uint64_t kept_from; /* the log index that their journals must reach */
};

#endif
