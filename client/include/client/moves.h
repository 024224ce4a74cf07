/* Lets the cluster look orders up among all people. proto/moves.h has the contents. */
#ifndef CLIENT_MOVES_H
#define CLIENT_MOVES_H

#include <base/bytes.h>
#include <oneid/oneid.h>

struct oneid_call *client_look_up_orders(struct oneid_client *c, struct bytes request);
/* Borrows from the result. Empty: the call has failed. */
struct bytes client_order_outcomes(const struct oneid_result *r);

#endif
