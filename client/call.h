/* The calls of a client. A call is a chain of steps under one deadline: each step sends a request,
 * and its continuation ends the call or takes further steps. A call holds one place in the table,
 * however many requests it makes.
 *
 * Everything here, including the continuations, runs under the client's lock. */
#ifndef CLIENT_CALL_H
#define CLIENT_CALL_H

#include "transport.h"
#include "result.h"

#include <base/rng.h>

/* Takes the result of a step, also a failed one. Returns the call's result, which drops its other
 * open steps, or NULL while a step is open. It does not run for a cancelled call. */
typedef struct oneid_result *(*step_cb)(struct oneid_call *call, struct oneid_result *r);

/* Steps that are open together must have the same `type` and `then`. */
struct step {
    struct request request;
    const struct result_type *type; /* NULL: the result has no parts */
    step_cb then;                   /* NULL: the step's result is the call's */
    size_t tag;                     /* tells open steps apart */
    uint32_t delay_ms;              /* before the request is sent */
    uint32_t reserve_ms;            /* of the call's time, for later steps */
    bool needs_leader;              /* overrides the client's stale_ok */
    struct routing routing;
};

struct sleeper;

/* A call is open while it has exchanges, and has ended once it has a result. */
struct oneid_call {
    struct calls *table;            /* NULL: it was refused, and has only a result */
    const struct result_type *type; /* of the open steps */
    step_cb then;
    LIST_HEAD(, exchange) exchanges;
    struct oneid_result *result;
    uint64_t number; /* 0: the place is free */
    msec_t deadline_ms;
    STAILQ_ENTRY(oneid_call) in_queue; /* of free places, or of due callbacks */

    /* For client.c. */
    bool is_unclaimed; /* not yet passed to oneid_wait or oneid_then */
    struct sleeper *waiter;
    oneid_cb cb;
    void *ctx;

    /* For continuations. The end of the call frees these. */
    size_t tag;  /* of the step that has just ended */
    void *state; /* lies in `memory` */
    struct builder memory;
    struct oneid_result *kept; /* of an earlier step */
    struct buf relayed;        /* the first step's struct oneid_relay, for the later ones */
};
STAILQ_HEAD(call_queue, oneid_call);

/* The call has got its result. */
typedef void (*call_end_cb)(struct oneid_call *call);

/* A clock whose readings rise. */
struct stamps {
    int64_t last;
    int64_t peak; /* the highest wall time since a step back */
};

struct calls {
    struct transport *transport;
    struct oneid_call *places;
    size_t n, touched, max; /* places in use, ever used, and allocated */
    struct call_queue free_places;
    _Atomic uint64_t last_number;  /* may be read without the lock */
    struct stamps times, sendings; /* of events: in moments (proto/facts.h); in microseconds */
    bool stale_ok;
    uint16_t gateway;
    struct rng rng;
    struct arena scratch; /* for reading one answer */
    call_end_cb on_end;
};

/* Initialises a zeroed table. Options and errors are those of transport_open. */
enum error_code calls_init(struct calls *t, const struct oneid_options *o, call_end_cb on_end,
                           struct error *err);
/* Frees all calls, without I/O and without on_end. Accepts a table whose init has failed. */
void calls_close(struct calls *t);

/* Gives the event the stamps that it lacks. */
void calls_stamp(struct calls *t, struct event_message *e);
/* Starts a call with a checked request. A place must be free. NULL: no memory. */
struct oneid_call *calls_start(struct calls *t, const struct step *first, uint32_t deadline_ms);
/* Cancels the open calls with these numbers, and tells the routers. False: there were none. */
bool calls_cancel(struct calls *t, uint64_t first, uint64_t last);
/* Cancels all open calls without I/O: the routers will see the connections close. */
void calls_abandon(struct calls *t);
/* Frees the place of an ended call, and returns its result. */
struct oneid_result *call_release(struct oneid_call *call);

/* For continuations: takes another step. Returns NULL, or the error that must end the call. */
struct oneid_result *call_continue(struct oneid_call *call, struct step next);
/* Moves `kept` out of the call. */
struct oneid_result *call_take_kept(struct oneid_call *call);

#endif
