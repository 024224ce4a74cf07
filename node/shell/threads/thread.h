/* Named threads. */
#ifndef PROCESS_THREAD_H
#define PROCESS_THREAD_H

#include <base/error.h>

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

/* Zero-initialised: not started. */
struct thread {
    pthread_t id;
    bool is_started;
};

/* `top -H` and perf show the name. ERR_NOMEM. */
enum error_code thread_start(struct thread *t, const char *name, void *(*run)(void *), void *arg,
                             struct error *err);
/* Does nothing unless the thread was started. */
void thread_join(struct thread *t);
/* Lowers the calling thread's priority, for good. */
void thread_be_nice(int by);
/* The number of cores that the process may run on, within its CPU quota; at least 1. */
size_t thread_cores(void);

#endif
