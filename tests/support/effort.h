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

/* Under the thread sanitizer, only this test of the program runs, but for the long form. */
#ifdef __SANITIZE_THREAD__
#define ONLY_THREADED_TEST(test) cmocka_set_test_filter(effort_is_long() ? NULL : #test)
#else
#define ONLY_THREADED_TEST(test) (void)(test)
#endif

#endif
