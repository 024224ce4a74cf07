#include <base/cgroup.h>

#include <base/order.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef uint64_t (*limit_cb)(const char *folder);

/* The file's number at `place`, from 0. UINT64_MAX: there is no such file, or it says max or -1. */
static uint64_t read_number(const char *folder, const char *name, int place)
{
    char path[PATH_MAX], text[64];
    bool fits = snprintf(path, sizeof path, "%s/%s", folder, name) < (int)sizeof path;
    FILE *in = fits ? fopen(path, "re") : NULL;
    if (!in)
        return UINT64_MAX;
    uint64_t number = 0;
    for (char *at = fgets(text, sizeof text, in); at && place >= 0; place--)
        number = strtoull(at, &at, 10);
    (void)fclose(in);
    return number > 0 ? number : UINT64_MAX;
}

static uint64_t memory_of(const char *folder)
{
    return min_u64(
        min_u64(read_number(folder, "memory.max", 0), read_number(folder, "memory.high", 0)),
        read_number(folder, "memory.limit_in_bytes", 0));
}

static uint64_t cores_of(const char *folder)
{
    uint64_t quota =
        min_u64(read_number(folder, "cpu.max", 0), read_number(folder, "cpu.cfs_quota_us", 0));
    uint64_t period =
        min_u64(read_number(folder, "cpu.max", 1), read_number(folder, "cpu.cfs_period_us", 0));
    return quota == UINT64_MAX || period == UINT64_MAX ? UINT64_MAX : (quota - 1) / period + 1;
}

/* A container may see its own group as the top of the hierarchy, whatever the group's name. */
static uint64_t limit_of_group(const char *root, const char *hierarchy, const char *group,
                               limit_cb limit_of)
{
    char folder[PATH_MAX];
    uint64_t limit = UINT64_MAX;
    for (int len = (int)strlen(group); len >= 0; len--) {
        bool is_folder = group[len] == '/' || group[len] == '\0';
        if (is_folder && snprintf(folder, sizeof folder, "%s/sys/fs/cgroup/%s%.*s", root, hierarchy,
                                  len, group) < (int)sizeof folder)
            limit = min_u64(limit, limit_of(folder));
    }
    return limit;
}

/* Takes the list apart. */
static bool is_listed(char *list, const char *name)
{
    char *rest = NULL;
    const char *one = strtok_r(list, ",", &rest);
    while (one && strcmp(one, name) != 0)
        one = strtok_r(NULL, ",", &rest);
    return one != NULL;
}

/* A line is "number:controllers:group". That of v2 names no controller. */
static uint64_t lowest_limit(const char *root, const char *controller, limit_cb limit_of)
{
    char line[PATH_MAX];
    uint64_t limit = UINT64_MAX;
    (void)snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *in = fopen(line, "re");
    if (!in)
        return limit;
    while (fgets(line, sizeof line, in)) {
        line[strcspn(line, "\n")] = '\0';
        char *colon = strchr(line, ':');
        char *second = colon ? strchr(colon + 1, ':') : NULL;
        if (!second)
            continue;
        *second = '\0';
        bool is_v2 = second == colon + 1;
        if (is_v2 || is_listed(colon + 1, controller))
            limit =
                min_u64(limit, limit_of_group(root, is_v2 ? "" : controller, second + 1, limit_of));
    }
    (void)fclose(in);
    return limit;
}

uint64_t cgroup_memory_bytes(const char *root)
{
    return lowest_limit(root, "memory", memory_of);
}

uint64_t cgroup_cores(const char *root)
{
    return lowest_limit(root, "cpu", cores_of);
}
