/* Sizes and times, for people. */
#ifndef HEALTH_AMOUNTS_H
#define HEALTH_AMOUNTS_H

#include <stdint.h>

struct amount {
    char text[24];
};

/* "512 B", "1.5 GiB" */
struct amount amount_bytes(uint64_t n);
/* "40 s", "12 min", "3.5 h", "2.0 days" */
struct amount amount_time(int64_t ms);

#endif
