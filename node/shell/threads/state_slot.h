/* Holds a shard's open state, and keeps it open while queries, watches, checks and copies read it.
 * Any thread. */
#ifndef PROCESS_STATE_SLOT_H
#define PROCESS_STATE_SLOT_H

#include <state/state.h>

/* Of the last FETCH. */
struct fetch_report {
    _Atomic unsigned from; /* the node; 0: there was none, or it has failed */
    _Atomic uint64_t done, total, rate;
    _Atomic msec_t installed_ms; /* monotonic; 0: not yet */
};

struct state_slot {
    pthread_rwlock_t readers;
    struct state *_Atomic state; /* NULL: none, or it is being closed */
    _Atomic unsigned n_copying;  /* jobs that write a copy of the state */
    struct fetch_report fetch;
};

void state_slot_init(struct state_slot *s);
/* Closes the state, too. */
void state_slot_close(struct state_slot *s);

/* Takes the state. The slot is empty. */
void state_slot_fill(struct state_slot *s, struct state *state);
/* Refuses new readers, waits for the present ones, and closes the state if there is one. */
void state_slot_empty(struct state_slot *s);

/* Never waits. NULL: there is no state; else the same thread calls state_slot_release. */
struct state *state_slot_hold(struct state_slot *s);
void state_slot_release(struct state_slot *s);
/* For a reader. True: state_slot_empty waits for it. */
bool state_slot_is_closing(struct state_slot *s);

#endif
