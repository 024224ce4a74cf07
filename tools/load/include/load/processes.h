/* Runs the load in several processes that start together, and sums their measurements. */
#ifndef LOAD_PROCESSES_H
#define LOAD_PROCESSES_H

#include <base/clock.h>
#include <load/result.h>

/* The work of one process. */
struct worker {
    void *ctx;
    /* Prepares, calls await(await_ctx) once to get the start time on the monotonic clock (0: the
     * run is cancelled), and measures. `index` counts from 0. */
    enum error_code (*run)(void *ctx, uint32_t index, usec_t (*await)(void *await_ctx),
                           void *await_ctx, struct result *out, struct error *err);
};

/* Forks `n` workers, so call it before any thread starts. Forwards SIGINT and SIGTERM to them.
 * Returns the first worker's error, or ERR_INTERNAL if one exits without a result. The caller
 * always closes `out`. */
enum error_code processes_run(uint32_t n, const struct worker *w, struct result *out,
                              struct error *err);

#endif
