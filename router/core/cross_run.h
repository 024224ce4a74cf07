/* One run of the cross-check on a live cluster: its passes, and the resending of their calls. */
#ifndef ROUTE_CROSS_RUN_H
#define ROUTE_CROSS_RUN_H

#include "gathers.h"

#include <cross/cross.h>

/* A check ends at this many findings. A mend pauses while its client has not fetched as many. */
enum { CROSS_FINDINGS_MAX = 1000 };

struct cross_flight {
    struct cross_call *call; /* NULL: none */
    uint32_t serial;
    msec_t resend_ms, give_up_ms;
};

/* Times are monotonic. */
struct cross_run {
    struct gathers *gathers;
    uint64_t id;
    bool mends;
    msec_t since_ms; /* the shards' walks must have ended after this */
    msec_t asked_ms; /* by a client, the last time. A run that nobody waits for ends */

    struct task *task; /* NULL: it has ended */
    struct catalogue *catalogue;
    struct cross *pass; /* NULL: the next one begins at pass_ms */
    uint16_t n_shards;  /* when it began */
    enum cross_mode mode;
    unsigned passes;
    msec_t began_ms, pass_ms, ended_ms;
    struct cross_flight flights[CROSS_CALLS];

    struct buf
        findings; /* packed CrossFindings, each with its length; a check's have no identity */
    size_t n_findings;
    uint64_t fetched;   /* findings before those */
    struct error error; /* why it has ended early */
};

/* The router must have a catalogue. NULL: the table of tasks is full. */
struct cross_run *cross_run_start(struct gathers *g, bool mends, msec_t since_ms);
/* Accepts NULL. */
void cross_run_free(struct cross_run *r);
/* The client has the first `fetched` findings of the run. */
void cross_run_confirm(struct cross_run *r, uint64_t fetched);

#endif
