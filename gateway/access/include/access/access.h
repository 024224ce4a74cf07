/* The routes of /v1/accounts and /v1/sources (docs/reference/routes.md). Each handler serves
 * both. */
#ifndef ACCESS_ACCESS_H
#define ACCESS_ACCESS_H

#include <http/exchange.h>

void access_list(struct exchange *x);
void access_get(struct exchange *x);
void access_put(struct exchange *x);
void access_remove(struct exchange *x);

#endif
