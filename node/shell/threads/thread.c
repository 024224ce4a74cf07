#include "thread.h"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>

/* A thread inherits the name of its maker. */
enum error_code thread_start(struct thread *t, const char *name, void *(*run)(void *), void *arg,
                             struct error *err)
{
    char own[16] = "";
    (void)prctl(PR_GET_NAME, own);
    (void)prctl(PR_SET_NAME, name);
    int sys = pthread_create(&t->id, NULL, run, arg);
    (void)prctl(PR_SET_NAME, own);
    if (sys != 0)
        return error_set_sys(err, ERR_NOMEM, sys, "starting a thread");
    t->is_started = true;
    return ERR_OK;
}

void thread_join(struct thread *t)
{
    if (t->is_started)
        (void)pthread_join(t->id, NULL);
    t->is_started = false;
}

/* Linux keeps the value for each thread. */
void thread_be_nice(int by)
{
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + by);
}

size_t thread_cores(void)
{
    cpu_set_t set;
    return sched_getaffinity(0, sizeof set, &set) == 0 ? (size_t)CPU_COUNT(&set) : 1;
}
