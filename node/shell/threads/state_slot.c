#include "state_slot.h"

#include <assert.h>

void state_slot_init(struct state_slot *s)
{
    *s = (struct state_slot){.readers = PTHREAD_RWLOCK_INITIALIZER};
}

void state_slot_close(struct state_slot *s)
{
    state_slot_empty(s);
    (void)pthread_rwlock_destroy(&s->readers);
}

void state_slot_fill(struct state_slot *s, struct state *state)
{
    assert(!atomic_load(&s->state));
    atomic_store(&s->state, state);
}

void state_slot_empty(struct state_slot *s)
{
    struct state *state = atomic_exchange(&s->state, NULL);
    (void)pthread_rwlock_wrlock(&s->readers);
    (void)pthread_rwlock_unlock(&s->readers);
    state_close(state);
}

/* The first look keeps new readers from starving state_slot_empty. */
struct state *state_slot_hold(struct state_slot *s)
{
    if (!atomic_load(&s->state) || pthread_rwlock_tryrdlock(&s->readers) != 0)
        return NULL;
    struct state *state = atomic_load(&s->state);
    if (!state)
        state_slot_release(s);
    return state;
}

void state_slot_release(struct state_slot *s)
{
    (void)pthread_rwlock_unlock(&s->readers);
}

bool state_slot_is_closing(struct state_slot *s)
{
    return !atomic_load_explicit(&s->state, memory_order_relaxed);
}
