/* oneid-convert with a fault, for test_convert.py. It counts the calls that change a folder.
 * ONEID_TEST_KILL_AT=N kills the process before call N; ONEID_TEST_FULL_AT=N fails that call and
 * all later ones with ENOSPC. */
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/types.h>

static long number_in(const char *name)
{
    const char *text = getenv(name); /* NOLINT(concurrency-mt-unsafe): nothing sets variables */
    return text ? strtol(text, NULL, 10) : 0;
}

static bool fails(void)
{
    static long calls;
    long full_at = number_in("ONEID_TEST_FULL_AT");
    if (++calls == number_in("ONEID_TEST_KILL_AT"))
        (void)raise(SIGKILL);
    if (full_at == 0 || calls < full_at)
        return false;
    errno = ENOSPC;
    return true;
}

/* NOLINTBEGIN(*-reserved-identifier): the linker's names */
#define WRAP(name, parameters, ...)                                                                \
    int __real_##name parameters;                                                                  \
    int __wrap_##name parameters;                                                                  \
    int __wrap_##name parameters                                                                   \
    {                                                                                              \
        return fails() ? -1 : __real_##name(__VA_ARGS__);                                          \
    }
WRAP(mkdir, (const char *path, mode_t mode), path, mode)
WRAP(rename, (const char *from, const char *to), from, to)
WRAP(rmdir, (const char *path), path)
WRAP(unlink, (const char *path), path)
/* NOLINTEND(*-reserved-identifier) */
