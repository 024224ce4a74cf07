/* Decides how long `check` and `fix` wait, and says for what. No clock and no I/O. */
#ifndef CTL_PATIENCE_H
#define CTL_PATIENCE_H

#include <base/clock.h>
#include <oneid/admin.h>

#define PATIENCE_NO_END INT64_MAX
enum {
    PATIENCE_IDLE_MS = 5000, /* the least: the reports and the rounds of a check take seconds */
    PATIENCE_STALL_MS =
        60000,             /* a check has low priority, so a busy node may make no step for long */
    PATIENCE_SETBACKS = 20 /* beyond two for each shard */
};

enum patience_verdict {
    PATIENCE_WAIT,
    PATIENCE_DEADLINE,
    PATIENCE_IDLE,
    PATIENCE_STALLED,
    PATIENCE_RESTARTS
};

/* The wait for one data check, or one mending. Times are monotonic. */
struct patience {
    msec_t end_ms, advanced_ms, noted_ms;
    msec_t stuck_ms;      /* as given */
    bool is_idle;         /* no process says that it works on this ... */
    msec_t idle_ms;       /* ... since then */
    uint64_t rows, steps; /* as last heard */
    size_t n_pending, most_pending;
    size_t setbacks; /* the rows have fallen, as when a new leader begins again */
};

/* `stuck_ms`: how long to wait while no process works on it; 0: PATIENCE_STALL_MS. */
struct patience patience_begin(msec_t now, msec_t end_ms, msec_t stuck_ms);
/* `f`: the newest progress; NULL: only the router works. `reports` may be NULL. */
void patience_note(struct patience *p, const struct oneid_findings *f,
                   const struct oneid_reports *reports, msec_t now);
enum patience_verdict patience_judge(const struct patience *p, msec_t now);
struct patience_words {
    char text[60];
};
/* As "nothing has advanced for 60 s". */
struct patience_words patience_reason(const struct patience *p, enum patience_verdict verdict);

/* True: all shards have ended, and the router compares them. `reports` may be NULL. */
bool patience_is_across(const struct oneid_findings *f, const struct oneid_reports *reports);
/* As "shard 0 on node 3, shard 2 and 5 more". `reports` may be NULL. */
void patience_name_awaited(const struct oneid_findings *f, const struct oneid_reports *reports,
                           char *out, size_t size);

#endif
