/* Ingesting events (oneid.h). */
#ifndef CLIENT_EVENT_H
#define CLIENT_EVENT_H

#include "result.h"

/* An outcome without an event. */
extern const struct result_type OUTCOME_RESULT;

#endif
