/* Runs the same tests on both carriers. */
#ifndef CARRIER_RIG_H
#define CARRIER_RIG_H

#include <net/libzmq.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static inline struct net *open_net(bool uses_libzmq)
{
    struct net *n = NULL;
    assert_int_equal(net_open(&n, NULL), ERR_OK);
    if (uses_libzmq)
        assert_int_equal(net_use_libzmq(n, NULL), ERR_OK);
    return n;
}

#endif
