/* Decides how long `check` and `fix` wait, and says for what. No clock and no I/O. */
#ifndef CTL_PATIENCE_H
#define CTL_PATIENCE_H

#include <base/clock.h>
#include <oneid/admin.h>

#define PATIENCE_NO_END INT64_MAX
enum {
    PATIENCE_STALL_MS = 60000,
    PATIENCE_BLIND_MS = 30 * 60000, /* an earlier release reports only its leaders' rows */
    PATIENCE_SETBACKS = 20          /* beyond two for each shard */
};

enum patience_verdict { PATIENCE_WAIT, PATIENCE_DEADLINE, PATIENCE_STALLED, PATIENCE_RESTARTS };

/* The wait for one data check, or one mending. Times are monotonic. */
struct patience {
    msec_t end_ms, advanced_ms;
    uint64_t rows, steps; /* as last heard */
    size_t n_pending, most_pending;
    size_t setbacks; /* the rows have fallen, as when a new leader begins again */
    bool is_blind;   /* a process counts no steps */
};

struct patience patience_begin(msec_t now, msec_t end_ms);
/* `f`: the newest progress; NULL: only the router works. `reports` may be NULL. */
void patience_note(struct patience *p, const struct oneid_findings *f,
                   const struct oneid_reports *reports, msec_t now);
enum patience_verdict patience_judge(const struct patience *p, msec_t now);
/* As "nothing has advanced for 60 s". */
const char *patience_reason(const struct patience *p, enum patience_verdict verdict);

/* True: all shards have ended, and the router compares them. `reports` may be NULL. */
bool patience_is_across(const struct oneid_findings *f, const struct oneid_reports *reports);
/* As "shard 0 on node 3, shard 2 and 5 more". `reports` may be NULL. */
void patience_name_awaited(const struct oneid_findings *f, const struct oneid_reports *reports,
                           char *out, size_t size);

#endif
