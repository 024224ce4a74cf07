/* Tells the addresses of this machine from those of others. */
#ifndef BASE_OWN_ADDRESS_H
#define BASE_OWN_ADDRESS_H

#include <stdbool.h>

struct ifaddrs;

/* `listen` is "scheme://host:port"; `own` comes from getifaddrs. A name that does not resolve
 * belongs to a machine that is not up yet. It may wait for a name server. */
bool own_address_has(const struct ifaddrs *own, const char *listen);
/* Loopback, or the address that stands for all of a machine's. */
bool own_address_fits_all(const char *listen);
/* Does a node or router with these endpoints belong to this machine? `bind` may be NULL. */
bool own_address_runs(const struct ifaddrs *own, const char *listen, const char *bind);

#endif
