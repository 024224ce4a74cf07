/* The parts of `check` that `fix` uses too. */
#ifndef CTL_CHECK_H
#define CTL_CHECK_H

#include "options.h"

#include <health/health.h>

/* Checks, and rechecks if there are findings. EXIT_PROBLEM: the cluster cannot be asked. */
int health_look(const struct options *o, struct findings *out);
/* Prints the findings as text. */
void health_show(const struct findings *f);

/* Runs the row check on all shards and replicas, with progress on a terminal. Damaged replicas are
 * replaced and reported. The caller frees the result. */
struct oneid_result *data_check_run(struct oneid_client *c);
void data_check_emit(struct emit *e, const struct oneid_result *data);
void data_check_show(const struct oneid_result *data);
/* True if the check is complete and found nothing. */
bool is_consistent(const struct oneid_result *data);

#endif
