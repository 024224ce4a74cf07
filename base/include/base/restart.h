/* Restarts a process whose memory can no longer be trusted. The process re-executes itself with the
 * same pid, arguments and environment.
 *
 * LMDB trusts its mapped files, so a damaged page causes SIGSEGV, SIGBUS or a failed assertion. Put
 * such reads between restart_on_fault(true) and (false). Elsewhere only SIGBUS restarts the
 * process; other faults terminate it. */
#ifndef BASE_RESTART_H
#define BASE_RESTART_H

#include <stdbool.h>

enum { RESTARTS_MAX = 8, RESTARTS_SECONDS = 600 };

/* Call it first, on the main thread. Returns the number of restarts in the last RESTARTS_SECONDS;
 * after RESTARTS_MAX the process terminates instead. Keeps `argv`. */
unsigned restart_prepare(char **argv);
/* The number of recent restarts, as restart_prepare returned it. */
unsigned restart_count(void);
/* Begins or ends a guarded read on this thread; calls nest. No effect without restart_prepare. */
void restart_on_fault(bool begin);
/* Any thread. Returns false if not prepared or restarted too often; the caller must then exit. */
bool restart_now(void);

#endif
