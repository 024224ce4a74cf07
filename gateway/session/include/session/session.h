/* Signing in and out: the routes of /v1/session (docs/accounts.md). */
#ifndef SESSION_SESSION_H
#define SESSION_SESSION_H

#include <http/exchange.h>

extern const struct module SESSION_MODULE;

void session_begin(struct exchange *x);
void session_show(struct exchange *x);
void session_end(struct exchange *x);

#endif
