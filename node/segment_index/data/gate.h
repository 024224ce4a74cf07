/* A readers-writer lock whose writer never blocks.
 *
 * The writer tries gate_write. If readers are inside, it calls gate_announce, which keeps new
 * readers out, and retries later. gate_write_end admits all waiting readers, even if the writer
 * announces again before they wake up, so neither side starves. Writer calls: one thread. Reader
 * calls: any thread. */
#ifndef SEGMENT_INDEX_GATE_H
#define SEGMENT_INDEX_GATE_H

#include <base/clock.h>
#include <base/error.h>

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct gate {
    pthread_mutex_t lock;
    pthread_cond_t opened;
    uint32_t readers; /* inside, or admitted and about to wake up */
    uint32_t waiting;
    uint64_t round; /* counts gate_write_end */
    bool writing, announced;
    bool wanted_alone; /* see gate_enter_alone */
};

void gate_init(struct gate *g);
void gate_close(struct gate *g);

/* On ERR_OK the caller must call gate_read_end. ERR_TIMEOUT at the deadline (monotonic ms, 0:
 * none), ERR_CANCELLED when `*cancelled` (may be NULL) turns true. */
enum error_code gate_read(struct gate *g, msec_t deadline_mono_ms, const bool *cancelled);
void gate_read_end(struct gate *g);
bool gate_has_waiting(struct gate *g);
/* Enters as the only reader, and waits for that. One thread at a time. */
void gate_enter_alone(struct gate *g);
void gate_leave_alone(struct gate *g);

bool gate_write(struct gate *g);
void gate_announce(struct gate *g);
void gate_write_end(struct gate *g);

#endif
