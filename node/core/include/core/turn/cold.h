/* Decides whether a node reads rows ahead. A core: no clock, lock or I/O.
 *
 * Reading ahead costs CPU for every command, and saves a wait only for a page fault. So faults add
 * to a debt, and the CPU time of the same threads pays it off. Times are monotonic. */
#ifndef TURN_COLD_H
#define TURN_COLD_H

#include <base/clock.h>

#include <stdbool.h>
#include <stdint.h>

enum {
    COLD_FAULT_US = 2000, /* of CPU time, which pays for one fault */
    COLD_FAULTS = 16,     /* unpaid ones make the node cold; a person costs three or more */
    COLD_MS = 10000,
    COLD_ROUND_MS = 1000
};

/* Begins zeroed. */
struct cold {
    bool is_cold;
    bool is_starved; /* the last round had more faults than commands */
    usec_t debt_us;
    msec_t until_ms, round_ms;
    uint64_t round_faults, commands_before;
};

struct cold_report {
    uint64_t
        faults;    /* major ones of a thread that reads rows for commands, since its last report */
    usec_t cpu_us; /* of that thread, likewise */
    uint64_t commands; /* that the node has ever read ahead for */
    bool disk_hangs;
};

void cold_hear(struct cold *c, const struct cold_report *r, msec_t now);

#endif
