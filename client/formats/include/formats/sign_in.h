/* The body of a sign-in: {"name": …, "password": …}. */
#ifndef FORMATS_SIGN_IN_H
#define FORMATS_SIGN_IN_H

#include <base/arena.h>

struct sign_in {
    struct bytes name, password;
};

/* The texts live in the arena. False: the body is anything else. */
bool sign_in_parse(struct bytes body, struct arena *arena, struct sign_in *out);

#endif
