#ifndef RUN_HEALTH_H
#define RUN_HEALTH_H

#include <shell/run.h>

/* `state` is that of HEALTH_MODULE. Any thread. */
bool health_is_good(const void *state);

#endif
