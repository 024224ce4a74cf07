/* The definition of struct index, for the files that implement segment_index/index.h. */
#ifndef INDEX_INTERNAL_H
#define INDEX_INTERNAL_H

#include "changes_file.h"
#include "core.h"
#include "fileio.h"
#include "gate.h"
#include "hold.h"

/* The writer's state since the last publish. */
enum writer_mode {
    WRITER_IDLE,    /* nothing changed */
    WRITER_INSIDE,  /* holds the gate and applies changes directly */
    WRITER_PENDING, /* queries were running: changes collect in `pending` */
};

/* The saved files' state. Used by a save, and by the writer while no save runs. */
struct saved {
    struct fileio_map map; /* the index file that the core's mapped rows lie in */
    bool is_map_damaged;   /* index_verify has found it, and need not look again */
    uint64_t file_bytes;
    struct changes_file changes;
    struct changes_frame frozen; /* by index_freeze, until it is saved */
    bool is_continued;           /* the files and `frozen` have no gap between them */
};

struct index {
    struct core core; /* guarded by the gate; the writer may read it at any time */
    struct gate gate;
    struct holds holds;
    struct saved saved;
    bool saves_totals;
    pthread_mutex_t map_lock;     /* held to replace saved.map, and by index_verify to read it */
    uint64_t maps;                /* how often it was replaced */
    atomic_bool has_damaged_rows; /* the writer has yet to begin the refill */
    /* Used only by the writer. */
    enum writer_mode mode;
    struct changes pending;
    struct changes_frame recent; /* since the last index_freeze or index_load */
    bool is_recording;           /* `recent` has all of that */
    bool is_in_entry;            /* there are changes since the last entry ended */
    bool takes_profiles;         /* inside index_refill */
    uint64_t applied;
    struct buf kept;    /* watches from before a rebuild (watch_keep.h), until the entry ends */
    uint64_t kept_from; /* the log index that their journals must reach */
};

#endif
