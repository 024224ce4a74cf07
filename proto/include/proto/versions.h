/* The version that a change of a stored thing names (docs/reference/http.md#versions).
 * A thing that does not exist has version 0. An `expected` is a version plus one, or 0 for any. */
#ifndef PROTO_VERSIONS_H
#define PROTO_VERSIONS_H

#include <base/coded.h>
#include <base/error.h>
#include <base/hash.h>

/* For a thing without a counter. It is below 2^53, so JavaScript reads it exactly. */
static inline uint64_t version_of(struct bytes definition)
{
    return (hash64(definition) >> 12) + 1;
}

/* ERR_CONFLICT: the caller has seen another version. */
static inline enum error_code version_compare(uint64_t expected, uint64_t stored, struct error *err)
{
    if (expected == 0 || expected - 1 == stored)
        return ERR_OK;
    return error_set(err, ERR_CONFLICT,
                     expected == 1
                         ? CODED(version_name_taken, "this name is taken: choose another one")
                         : CODED(version_stale, "somebody has changed or deleted it meanwhile: "
                                                "read it again, and send its version"));
}

#endif
