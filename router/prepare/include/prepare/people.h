/* Requests about one person other than events, made ready for their sagas. Pure.
 *
 * All take a request that request_check has taken, and put what `out` points to into `arena`.
 * ERR_UNKNOWN_NAME, ERR_INVALID, ERR_NOMEM. `by` is the name of the operator's key. */
#ifndef PREPARE_PEOPLE_H
#define PREPARE_PEOPLE_H

#include <prepare/prepare.h>

/* RESOLVE, PROFILE. Without a hint. */
enum error_code prepare_read(const struct request *q, const struct schema *schema,
                             struct arena *arena, struct saga_read *out, struct error *err);
/* UNLINK, FREE, ERASE. */
enum error_code prepare_change(const struct request *q, const struct schema *schema, const char *by,
                               struct arena *arena, struct saga_change *out, struct error *err);
/* LINK: an event without data. The caller sets `ts` and `schema`. */
enum error_code prepare_link(const struct request *q, const struct schema *schema, const char *by,
                             struct arena *arena, struct saga_ingest *out, struct error *err);

#endif
