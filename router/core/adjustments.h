/* The router's rules for adjustments (docs/internals/adjustments.md). */
#ifndef CORE_ADJUSTMENTS_H
#define CORE_ADJUSTMENTS_H

#include <proto/grant.h>
#include <proto/request.h>

/* Checks what an ordinary event need not satisfy. ERR_INVALID, ERR_DENIED. */
enum error_code adjustments_check(const struct request *q, const struct schema *schema,
                                  const struct grant *grant, struct error *err);
/* The request's event with its source and its message id, which lies in `id`. */
struct event_message adjustments_event(const struct request *q, const char *by, struct buf *id);
/* For the audit log: the person, the reason, the ticket and each change, as lines. The caller frees
 * it. NULL: no memory. */
char *adjustments_subject(const struct request *q, const struct schema *schema);
/* A redemption has the trial and the audit of an adjustment, but is applied as a plain spend. */
bool adjustments_is_redemption(const struct request *q);
/* Does it give or end a grant? An admin may do that without a gateway. */
bool adjustments_is_of_grant(const struct request *q);

#endif
