#ifndef GATEWAY_ROUTES_H
#define GATEWAY_ROUTES_H

#include <http/server.h>

extern const struct service SERVICE;

#endif
