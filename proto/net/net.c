#include "net.h"

#include "keys/keyring.h"

#include <assert.h>
#include <stdlib.h>

static const struct carrier BUILTIN = {dialer_open, listener_open, NULL};

enum error_code net_open(struct net **out, struct error *err)
{
    *out = calloc(1, sizeof **out);
    if (!*out)
        return error_set(err, ERR_NOMEM, "network context");
    (void)pthread_mutex_init(&(*out)->mutex, NULL);
    (*out)->carrier = &BUILTIN;
    return ERR_OK;
}

void net_close(struct net *n)
{
    if (!n)
        return;
    if (n->carrier->close)
        n->carrier->close(n);
    security_close(n->security);
    assert(!n->mailboxes);
    (void)pthread_mutex_destroy(&n->mutex);
    free(n);
}

void net_accept_only(struct net *n, const struct subnet *subnets, size_t n_subnets)
{
    n->subnets = subnets;
    n->n_subnets = n_subnets;
}

bool net_accepts(const struct net *n, struct ip address)
{
    return n->n_subnets == 0 || subnets_contain(n->subnets, n->n_subnets, address);
}
