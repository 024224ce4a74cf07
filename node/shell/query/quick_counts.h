/* Answers small counts on the loop: waking a query thread would cost more than they do. */
#ifndef QUERY_QUICK_COUNTS_H
#define QUERY_QUICK_COUNTS_H

#include "threads/process.h"

/* Replaces QUERYs in a turn's `work` by ANSWERs in its `network`, up to a bound on the work. Never
 * waits. All refusals and errors are left to the query threads. */
void quick_counts_answer(struct process *p, struct effects *effects);

#endif
