#include "rotation.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

static pthread_t thread;
static sigset_t hangup;
static atomic_bool is_running;

/* @log log_not_reopened: The log could not be reopened after SIGHUP. Action: Check its folder. */
static void *wait_for_signals(void *log)
{
    struct error err;
    for (int number; sigwait(&hangup, &number) == 0 && is_running;)
        if (log_reopen(log, &err) != ERR_OK)
            log_event(log, LOG_LEVEL_WARN, "log_not_reopened", "error=\"%s\"", err.msg);
    return NULL;
}

enum error_code rotation_open(const char *path, enum log_level least, struct log **out,
                              struct error *err)
{
    (void)sigemptyset(&hangup);
    (void)sigaddset(&hangup, SIGHUP);
    if (path)
        (void)pthread_sigmask(SIG_BLOCK, &hangup, NULL);
    enum error_code rc = log_open(path, "backup", least, out, err);
    is_running = rc == ERR_OK && path;
    if (is_running && pthread_create(&thread, NULL, wait_for_signals, *out) != 0)
        is_running = false;
    return rc;
}

void rotation_close(struct log *log)
{
    if (atomic_exchange(&is_running, false)) {
        (void)pthread_kill(thread, SIGHUP);
        (void)pthread_join(thread, NULL);
    }
    log_close(log);
}
