/* After a TRUNCATE, a ledger's new row may get the id of an archived one. So this compares a
 * duplicate with the person's statement (docs/internals/feeds.md#reused-ids). One thread. */
#ifndef IMPORTER_REUSE_H
#define IMPORTER_REUSE_H

#include <importer/sequel.h>

/* `on_answer` gets the event's last answer, unless a failure ends the row. */
enum oneid_code reuse_send(const struct sequels *all, const struct oneid_event *e, bool is_insert,
                           oneid_cb on_answer, void *ctx);

#endif
