/* Judges orders again once a table has the rows that they lacked
 * (docs/internals/tables.md#points-and-coupons).
 *
 * A pass visits one shard after the other. It follows each change of the router's copy, and runs
 * each hour for the orders that a pass has missed. Several routers may do the same work. */
#ifndef ROUTE_REJUDGE_JOB_H
#define ROUTE_REJUDGE_JOB_H

#include "table_sync.h"

struct rejudge_job {
    struct table_sync *tables;
    uint64_t seen_copies; /* the count of the copies when the last pass began */
    struct ref task;
    struct asks asks;
    struct buf content;
    shard_id shard;
    msec_t begun_ms;
    msec_t rested_ms; /* no pass begins earlier */
    msec_t due_ms;    /* when one begins, even without a new copy */
};

void rejudge_job_init(struct rejudge_job *j, struct table_sync *tables);
/* After tasks_close. Accepts a zeroed one. */
void rejudge_job_close(struct rejudge_job *j);
/* Begins a pass if one is due. */
void rejudge_job_tick(struct rejudge_job *j);
msec_t rejudge_job_wake_ms(const struct rejudge_job *j);

#endif
