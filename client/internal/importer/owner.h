/* A refund that names only its receipt finds no order that was stored without one. So this looks
 * the order's number up, and sends the refund to its buyer. One thread. */
#ifndef IMPORTER_OWNER_H
#define IMPORTER_OWNER_H

#include <importer/sequel.h>

/* Is it a refund or an exchange whose only identity is its order's number? */
bool owner_is_sought(const struct oneid_event *e);
/* Copies such an event. `on_answer` gets its answer, unless a failure ends the row. */
enum oneid_code owner_send(const struct sequels *all, const struct oneid_event *e,
                           oneid_cb on_answer, void *ctx);

#endif
