/* A chain of certificates with its key. The server and each connection hold the one that they use,
 * so a reload disturbs no connection, not even in its handshake. */
#ifndef HTTP_CERTIFICATE_H
#define HTTP_CERTIFICATE_H

#include <base/error.h>
#include <cluster/gateways.h>

#include <gnutls/gnutls.h>

struct certificate;
struct server;

/* Reads the files of `tls`. The caller has the first hold. */
enum error_code certificate_open(const struct cluster_gateway *g, struct certificate **out,
                                 struct error *err);
/* Gives it to a session before its handshake. Returns one more hold. */
struct certificate *certificate_serve(struct certificate *c, gnutls_session_t session);
/* Accepts NULL. */
void certificate_release(struct certificate *c);
void certificate_put_metrics(const struct server *s, struct buf *out);

#endif
