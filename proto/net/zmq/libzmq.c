#include <net/libzmq.h>

#include "dealer.h"
#include "net.h"
#include "router.h"
#include "sock.h"

#include <assert.h>
#include <errno.h>

static void close_carrier(struct net *n)
{
    context_close(n->carrier_state);
}

static const struct carrier LIBZMQ = {dealer_open, rsock_open, close_carrier};

enum error_code net_use_libzmq(struct net *n, struct error *err)
{
    assert(!n->carrier_state);
    n->carrier_state = context_open();
    if (!n->carrier_state)
        return error_set_sys(err, ERR_IO, errno, "cannot start libzmq");
    n->carrier = &LIBZMQ;
    return ERR_OK;
}
