/* The hardware and OS of the machine that generated the load. */
#ifndef LOAD_HOST_H
#define LOAD_HOST_H

#include <stdint.h>

struct host {
    char cpu[128], os[128], kernel[160]; /* "" if unknown */
    uint32_t cores;
    uint64_t memory_bytes;
};

void host_look(struct host *out);

#endif
