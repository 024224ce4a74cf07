/* Generations tell a restored cluster from the one that it came from.
 *
 * A cluster that was never restored has generation 0. A restore takes the seconds since 2020, and
 * more than any generation in its archive. The map's epochs and all logs of a generation begin at
 * generation_start, so every epoch and log index names its generation, in formats that have no
 * field for it.
 *
 * The generation of a rehearsal (docs/reference/restores.md) also has its highest bit set. So every
 * map, epoch, cursor and backup of a rehearsal carries that mark. */
#ifndef CLUSTER_GENERATION_H
#define CLUSTER_GENERATION_H

#include <base/error.h>

#include <stdbool.h>
#include <stdint.h>

enum {
    GENERATION_SHIFT = 20,
    GENERATION_EPOCHS = (1 << GENERATION_SHIFT) - 1 /* so many maps a generation can have */
};

#define GENERATION_REHEARSAL (UINT32_C(1) << 31)

static inline bool generation_is_rehearsal(uint32_t generation)
{
    return (generation & GENERATION_REHEARSAL) != 0;
}

/* The log index of the restored states. The first epoch is one more. */
static inline uint64_t generation_start(uint32_t generation)
{
    return (uint64_t)generation << GENERATION_SHIFT;
}

/* Only for epochs: a log may grow beyond its generation's share of numbers. */
static inline uint32_t generation_of_epoch(uint64_t epoch)
{
    return (uint32_t)(epoch >> GENERATION_SHIFT);
}

static inline bool epoch_is_rehearsal(uint64_t epoch)
{
    return generation_is_rehearsal(generation_of_epoch(epoch));
}

/* The map's number within its generation, from 1; 0: no map. */
static inline uint32_t epoch_number(uint64_t epoch)
{
    return (uint32_t)(epoch & GENERATION_EPOCHS);
}

/* Is it the first epoch of a restored cluster? */
static inline bool epoch_is_restored(uint64_t epoch)
{
    return generation_of_epoch(epoch) > 0 && epoch_number(epoch) == 1;
}

/* The time of the restore, in ms since 1970. */
static inline int64_t generation_time_ms(uint32_t generation)
{
    return (INT64_C(1577836800) + (generation & ~GENERATION_REHEARSAL)) * 1000;
}

/* ERR_TOO_OLD: the cursor is from before a restore. ERR_UNAVAILABLE: the router is, and another one
 * may take the cursor. */
enum error_code generation_check_cursor(uint32_t of_cursor, uint32_t of_router, struct error *err);

#endif
