/* The bodies of /v1/session, such as {"name": …, "password": …}. */
#ifndef FORMATS_SIGN_IN_H
#define FORMATS_SIGN_IN_H

#include <base/arena.h>

/* Reads an object with exactly these texts into the arena. `second` may be NULL. False: the body is
 * anything else. */
bool sign_in_parse(struct bytes body, const char *first, const char *second, struct arena *arena,
                   struct bytes out[2]);

#endif
