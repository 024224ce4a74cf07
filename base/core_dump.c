#include <base/core_dump.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

/* Linux ignores RLIMIT_CORE when core_pattern names a pipe or a socket, but it obeys this filter
 * (core(5)). PR_SET_DUMPABLE would also hide /proc/PID/exe, which oneidctl reads. */
static void exclude_all_memory(void)
{
    FILE *filter = fopen("/proc/self/coredump_filter", "w");
    if (!filter)
        return;
    (void)fputs("0", filter);
    (void)fclose(filter);
}

void core_dump_disable(void)
{
    const char *wanted = getenv("ONEID_CORE_DUMPS"); /* NOLINT(concurrency-mt-unsafe) */
    if (wanted && strcmp(wanted, "1") == 0)
        return;
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); /* lowering a limit cannot fail */
    exclude_all_memory();
}
