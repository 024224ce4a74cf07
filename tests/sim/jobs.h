/* The simulated log and workers of a node. They do the jobs of turn/mail.h after random delays, and
 * check that the core asks only for safe ones. */
#ifndef SIM_JOBS_H
#define SIM_JOBS_H

#include "sim.h"

/* Both take an effect. */
void jobs_to_log(struct sim_node *n, struct mail *m);
void jobs_to_worker(struct sim_node *n, struct mail *m);

/* The first `count` jobs of the log are due. */
void jobs_run_log(struct sim_node *n, uint32_t count);
/* Takes a job that is due. */
void jobs_run_work(struct sim_node *n, struct mail *m);
/* The process dies: some of the oldest pending records have reached the disk. */
void jobs_cut_log(struct sim_node *n);
bool jobs_are_members_saved(const struct sim_node *n);

#endif
