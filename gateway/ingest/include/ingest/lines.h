/* POST /v1/events: the lines of `oneidctl import` (docs/gateway.md). */
#ifndef LINES_LINES_H
#define LINES_LINES_H

#include <http/exchange.h>

void lines_post(struct exchange *x);

#endif
