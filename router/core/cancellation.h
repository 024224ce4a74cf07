/* The requests that a client's CANCEL message names. */
#ifndef ROUTE_CANCELLATION_H
#define ROUTE_CANCELLATION_H

#include "answers.h"

struct cancellation {
    uint64_t connection, request_id;
    uint64_t items[BATCH_ITEMS_MAX / 64]; /* a bit for each */
};

/* False: it lists more items than a message can have. */
bool cancellation_init(struct cancellation *c, uint64_t connection, const struct envelope *e);
bool cancellation_is_of(const struct cancellation *c, const struct client_message *m);
bool cancellation_names(const struct cancellation *c, uint32_t item);

#endif
