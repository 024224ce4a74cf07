#include <base/ram.h>

#include <base/cgroup.h>
#include <base/order.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

uint64_t ram_usable_bytes(const char *root)
{
    uint64_t bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    return min_u64(bytes, cgroup_memory_bytes(root));
}

/* `statm` has pages: mapped, resident, and those of the resident ones that files hold. */
uint64_t ram_anonymous_bytes(const char *root)
{
    char path[PATH_MAX], text[128], *at = text;
    (void)snprintf(path, sizeof path, "%s/proc/self/statm", root);
    FILE *in = fopen(path, "re");
    if (!in)
        return 0;
    uint64_t pages[3] = {0};
    if (fgets(text, sizeof text, in)) {
        for (size_t i = 0; i < 3; i++)
            pages[i] = strtoull(at, &at, 10);
    }
    (void)fclose(in);
    return (pages[1] - min_u64(pages[1], pages[2])) * (uint64_t)sysconf(_SC_PAGESIZE);
}
