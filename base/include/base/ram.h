/* How much memory this process may use. */
#ifndef BASE_RAM_H
#define BASE_RAM_H

#include <stdint.h>

/* The machine's RAM, or the lowest limit of the process's cgroup (v1 or v2) and its parents if that
 * is less. `root` is the folder that holds `proc` and `sys`: "" for the real ones. */
uint64_t ram_usable_bytes(const char *root);

#endif
