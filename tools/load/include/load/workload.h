/* A source for drive_run: chooses the kind and the subject of each request. */
#ifndef LOAD_WORKLOAD_H
#define LOAD_WORKLOAD_H

#include <base/rng.h>
#include <gen/gen.h>
#include <load/drive.h>
#include <load/event.h>
#include <load/mix.h>
#include <load/options.h>
#include <load/skew.h>
#include <load/watermark.h>

/* One of `of` processes that share the work; `index` from 0. */
struct share {
    uint32_t index, of;
};

struct workload {
    const struct load_options *options; /* borrowed */
    struct gen gen;
    struct rng rng;
    struct sampler persons;
    bool is_growing;     /* asks only for persons whose events were sent */
    uint64_t from, step; /* ingest: sends the events from + index, from + index + step, ... */
    uint64_t first, sent;
    struct watermark answered; /* of the events that were sent, counted from 0 */
    uint64_t run, updates;     /* form the message ids of updates */
    uint64_t newcomer;         /* of the next create or merge */
    unsigned next_expr;
    /* The request that is ready. */
    enum op op;
    struct gen_event event;
    struct load_event form;
    struct oneid_identity id;
    const char *expr;
};

/* ERR_USAGE, ERR_INVALID. `w` must not move afterwards. */
enum error_code workload_init(struct workload *w, const struct load_options *o, struct share share,
                              struct error *err);
struct drive_source workload_source(struct workload *w);

#endif
