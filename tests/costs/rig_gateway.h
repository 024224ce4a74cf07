/* The gateway's HTTP server with its route for a profile, and one connection to it on loopback. */
#ifndef COSTS_RIG_GATEWAY_H
#define COSTS_RIG_GATEWAY_H

#include <oneid/oneid.h>

/* Asks GET /v1/profiles/`person` with a source's key, and waits. The caller frees the body. */
char *rig_gateway_get(struct oneid_client *client, const char *key, const char *person);

#endif
