/* Answers for the library of release 0.1, which drops a whole message that has a refusal reason
 * above 7 or more than 8 counts of reasons, and fails on a map with a rebalance, or on a check
 * that has rows. */
#ifndef ROUTE_OLD_LIBRARY_H
#define ROUTE_OLD_LIBRARY_H

#include <proto/envelope.h>
#include <proto/request.h>

/* True: the message has the form of 0.1's. It has no clock, and its first request has a type of 0.1
 * and a deadline. Later libraries always send a clock. */
bool old_library_has_sent(const struct envelope *e);
/* As response_encode, but later reasons become "other". Later kinds of tasks and the rows of a
 * cross-check are left out. */
void old_library_encode(enum request_type type, const struct response *r, struct buf *out);

#endif
