#include "thread.h"

#include <base/cgroup.h>

#include <sched.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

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

/* The first version of the argument of sched_setattr(2), which Debian 12's libc lacks. */
struct scheduling {
    uint32_t size, policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime_ns, deadline_ns, period_ns;
};

/* Linux keeps these values for each thread. Niceness only bounds a thread's share: it may still
 * take a core from a loop when it wakes, and keep it until the next timer tick. A batch thread
 * takes none. From Linux 6.12 on, a thread with a long slice also gives way to one that wakes. */
void thread_be_nice(int by)
{
    enum { SLICE_NS = 10000000 };
    if (by == 0)
        return;
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + by);
    struct scheduling s = {.size = sizeof s,
                           .policy = SCHED_BATCH,
                           .nice = getpriority(PRIO_PROCESS, 0),
                           .runtime_ns = SLICE_NS};
    if (sched_getscheduler(0) == SCHED_OTHER)
        (void)syscall(SYS_sched_setattr, 0, &s, 0);
}

size_t thread_cores(void)
{
    cpu_set_t set;
    size_t cores = sched_getaffinity(0, sizeof set, &set) == 0 ? (size_t)CPU_COUNT(&set) : 1;
    uint64_t quota = cgroup_cores("");
    return quota < cores ? (size_t)quota : cores;
}
