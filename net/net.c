#include "net.h"

#include "keys/keyring.h"

#include <assert.h>
#include <stdlib.h>

enum error_code net_open(struct net **out, struct error *err)
{
    *out = calloc(1, sizeof **out);
    if (!*out)
        return error_set(err, ERR_NOMEM, "network context");
    (void)pthread_mutex_init(&(*out)->mutex, NULL);
    return ERR_OK;
}

void net_close(struct net *n)
{
    if (!n)
        return;
    security_close(n->security);
    assert(!n->mailboxes);
    (void)pthread_mutex_destroy(&n->mutex);
    free(n);
}
