/* How long random tests run. */
#ifndef TESTS_EFFORT_H
#define TESTS_EFFORT_H

#include <stdbool.h>
#include <stdlib.h>

/* True in `tools/test all`. */
static inline bool effort_is_long(void)
{
    const char *is_long = getenv("ONEID_TEST_LONG");
    return is_long && *is_long;
}

/* `usual` rounds or seeds, and ten times as many in `tools/test all`. */
static inline unsigned effort(unsigned usual)
{
    return effort_is_long() ? 10 * usual : usual;
}

#endif
