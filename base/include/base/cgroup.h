/* The lowest limits of the process's cgroup (v1 or v2) and its parents. UINT64_MAX: there is none.
 * `root` is the folder that holds `proc` and `sys`: "" for the real ones. */
#ifndef BASE_CGROUP_H
#define BASE_CGROUP_H

#include <stdint.h>

uint64_t cgroup_memory_bytes(const char *root);
/* The CPU quota, rounded up. */
uint64_t cgroup_cores(const char *root);

#endif
