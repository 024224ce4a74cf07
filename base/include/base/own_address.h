/* Tells the addresses of this machine from those of others. */
#ifndef BASE_OWN_ADDRESS_H
#define BASE_OWN_ADDRESS_H

#include <stdbool.h>

struct ifaddrs;

/* `listen` is "scheme://host:port"; `own` comes from getifaddrs. A name that does not resolve
 * belongs to a machine that is not up yet. It may wait for a name server. */
bool own_address_has(const struct ifaddrs *own, const char *listen);

#endif
