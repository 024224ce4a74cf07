/* Parses the parts of a request's head. Pure; results live in the arena. */
#ifndef HTTP_TARGET_H
#define HTTP_TARGET_H

#include <base/arena.h>

struct pair {
    const char *name, *value;
};

struct pairs {
    struct pair *items;
    size_t n;
};

char *target_copy(struct arena *a, const char *text, size_t len);

/* Turns "http://host/path" into "/path" in place, and returns the host. NULL: another form. */
const char *target_take_authority(struct arena *a, char **target);
/* Does the undecoded path fit the pattern of a route? */
bool target_matches(const char *pattern, const char *path);
/* These decode; a "%" without two hex digits stays. False: a value has a NUL. */
bool target_params(struct arena *a, const char *pattern, const char *path, struct pairs *out);
bool target_query(struct arena *a, const char *query, struct pairs *out);
/* The key of an Authorization header: a Bearer token, or Basic's user, or else its password. Empty:
 * none. */
struct bytes target_key(struct arena *a, const char *authorization);

#endif
