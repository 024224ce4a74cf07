/* A round of calls to the cluster. It learns the generation, the schema, the notes and the last
 * rewind, stores the copy's report, and tests that all shards answer. It never waits. */
#ifndef FEED_CONTACT_H
#define FEED_CONTACT_H

#include "process.h"

#include <cluster/schema_version.h>
#include <feed/offsets.h>
#include <health/feed_state.h>

/* The owner zeroes it, sets the first three, and only reads the rest. */
struct contact {
    const struct process *process;
    /* Fills in the report. Its counts are those since the start. NULL: none is stored. */
    void (*report)(void *ctx, struct feed_report *out);
    void *ctx;

    bool is_busy;
    bool is_good;                    /* the last round has succeeded */
    struct error trouble;            /* else its reason */
    bool has_reported;               /* in the last round; another copy may have been faster */
    struct feed_report sent, stored; /* only their counts are used */
    struct feed_summary summary;     /* of all copies, with the last report */
    bool has_run;                    /* a copy has reported rows */
    struct schema_version *schema;   /* it changes with the text */
    uint64_t schema_hash;
    uint32_t generation;
    uint64_t notes_hash;            /* of the bookmark of importer/key_notes.h */
    struct offsets_history history; /* without `cluster`, which is in that bookmark */
    struct offsets_move moves[OFFSETS_PARTITIONS_MAX]; /* of `history.rewind`, by partition */
    size_t n_moves;
    uint32_t rewind_version; /* of its bookmark */
};

/* No round may be busy. */
void contact_begin(struct contact *c);
/* After the client is closed. */
void contact_close(struct contact *c);
/* Replaces the rewind that the last round has seen. This one waits. */
enum error_code contact_store_rewind(const struct contact *c, const struct offsets_move *moves,
                                     size_t n, struct error *err);

#endif
