/* Answers reads of watched segments: at once if there are transitions, otherwise when the first one
 * arrives or the wait is over. */
#ifndef QUERY_WATCH_THREAD_H
#define QUERY_WATCH_THREAD_H

#include "threads/process.h"

struct watch_thread;

/* Close `*out` after a failure, too. */
enum error_code watch_thread_open(struct process *p, struct watch_thread **out, struct error *err);
/* Refuses the waiting reads and ends the thread. Later mail is ignored. Accepts NULL. */
void watch_thread_stop(struct watch_thread *w);
/* Stops it first. Accepts NULL. */
void watch_thread_close(struct watch_thread *w);
/* Any thread. Takes a WATCH or NEWS. */
void watch_thread_put(struct watch_thread *w, struct mail *m);

#endif
