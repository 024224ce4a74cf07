/* The channels of libzmq: a DEALER for one attempt. */
#ifndef NET_ZMQ_DEALER_H
#define NET_ZMQ_DEALER_H

#include "carrier.h"

/* Uses the context in the net's carrier_state. */
struct channel *dealer_open(struct net *n, const struct dial *d);

#endif
