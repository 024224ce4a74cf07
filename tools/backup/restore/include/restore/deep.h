/* Tries a restore without keeping it. */
#ifndef RESTORE_DEEP_H
#define RESTORE_DEEP_H

#include <restore/work.h>

struct deep_result {
    msec_t at_ms; /* the cut; 0: the archive has only a salvage */
    uint32_t generation;
    uint64_t people;
    bool has_compared_copies;
};

/* A finding has no personal data. */
typedef void (*deep_finding_cb)(void *ctx, const char *text);

/* Replays to the newest cut of the main line or of the `chosen` generation, from the base before
 * the newest one where the logs allow it. Then it checks the rows of each shard, and across shards.
 * A differing digest is ERR_MISMATCH. */
enum error_code deep_verify(struct work *w, int64_t chosen, deep_finding_cb cb, void *ctx,
                            struct deep_result *out, struct error *err);

#endif
