/* Answers STATUS from the shards' last reports on the board, and from the disk. */
#ifndef HOST_NODE_STATUS_H
#define HOST_NODE_STATUS_H

#include "files/shared_log.h"
#include "threads/process.h"

/* On a worker. Takes the request. */
void node_status_answer(struct process *p, struct shared_log *log, struct mail *request);
/* The space on the file system of the node's folder; 0: not known. While the disk hangs, it
 * is the last reading. Any thread. */
void node_status_disk(struct process *p, uint64_t *free_bytes, uint64_t *total_bytes);

#endif
