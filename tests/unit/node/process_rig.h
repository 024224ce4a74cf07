/* A node's shell without a core: the test stands in for loop 0. */
#ifndef TESTS_PROCESS_RIG_H
#define TESTS_PROCESS_RIG_H

#include "threads/process.h"

struct process_rig {
    struct cluster_map slots; /* the test fills it first */
    struct board board;
    struct process process;
    struct mails posted;
};

void process_rig_open(struct process_rig *r, const struct cluster_config *config, node_id node,
                      const char *folder);
void process_rig_close(struct process_rig *r);
/* Waits for the next mail to loop 0. */
struct mail *process_rig_take(struct process_rig *r);

#endif
