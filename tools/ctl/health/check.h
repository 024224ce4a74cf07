/* The parts of `check` that `fix` uses too. */
#ifndef CTL_CHECK_H
#define CTL_CHECK_H

#include "budget.h"

#include <health/health.h>

/* Checks, and rechecks if there are findings and the budget allows it. EXIT_PROBLEM: the cluster
 * cannot be asked. */
int health_look_within(const struct options *o, const struct time_budget *b, struct findings *out);
/* Prints the findings as text. */
void health_show(const struct findings *f);

extern const struct command_option CHECK_OPTIONS[];
extern const char CHECK_ABOUT[];

#endif
