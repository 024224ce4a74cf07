/* Lets a thread rest in the middle of long work, without a callback through every layer. A thread
 * that follows nobody never rests, and pays one branch for a step. */
#ifndef BASE_DUTY_H
#define BASE_DUTY_H

#include <base/clock.h>

/* The length of the rest after so much work. */
typedef usec_t (*duty_rest_cb)(void *ctx, usec_t work_us);

/* For the calling thread, until the next call; NULL ends it. Keeps `ctx`. */
void duty_follow(duty_rest_cb rest, void *ctx);
/* After each row or page. Rests once the thread has used a piece of CPU time. The caller holds no
 * lock that a request needs. */
void duty_step(void);
/* Rests for work that others have done for the thread, such as the disk. */
void duty_rest(usec_t work_us);

#endif
