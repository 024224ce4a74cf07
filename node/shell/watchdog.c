#include "watchdog.h"

enum {
    LOOK_MAX_MS = 100,
    LOOKS_AN_ELECTION = 7, /* a stand-in begins within two looks, long before a follower gives up */
    HANG_MS = 2000
};

static msec_t look_ms(const struct watchdog *w)
{
    msec_t ms = (msec_t)w->process->config->election_ms / LOOKS_AN_ELECTION;
    return ms < LOOK_MAX_MS ? ms : LOOK_MAX_MS;
}

/* @log disk_hangs: The log has waited for the disk for 2 s. Writes are refused, and other nodes
 * lead. Action: Check the disk.
 * @log disk_hangs_cleared: The disk answers again. */
static void report(struct watchdog *w)
{
    struct process *p = w->process;
    msec_t hang_ms = w->held_ms >= HANG_MS ? w->held_ms : 0;
    msec_t was_ms = atomic_exchange(&p->board->disk_hang_ms, hang_ms);
    if (hang_ms && !was_ms)
        log_event(p->log, LOG_LEVEL_ERROR, "disk_hangs",
                  "action=\"check the disk (dmesg); other nodes lead until it answers\"");
    else if (was_ms && !hang_ms)
        log_event(p->log, LOG_LEVEL_INFO, "disk_hangs_cleared", "ms=%lld", (long long)was_ms);
}

/* A long pause between two looks does not count in full: the whole process may have stood still. */
static void look(struct watchdog *w)
{
    msec_t now = clock_mono_ms(), passed = now - w->looked_ms, most = 2 * look_ms(w);
    uint64_t holding = shared_log_holding(w->log);
    if (holding != 0 && holding == w->holding)
        w->held_ms += passed < most ? passed : most;
    else
        w->held_ms = 0;
    w->holding = holding;
    w->looked_ms = now;
    report(w);
}

static void stand_in(struct watchdog *w, struct loop *l)
{
    if (!loop_borrow(l))
        return;
    metric_bump(&w->process->metrics.stand_ins, 1);
    while (loop_stand_in(l, look_ms(w)))
        look(w);
    loop_give_back(l);
}

static void *run(void *watchdog)
{
    struct watchdog *w = watchdog;
    struct mails stop = {0};
    while (!stop.first) {
        look(w);
        for (size_t i = 0; w->held_ms >= look_ms(w) / 2 && i < w->process->n_loops; i++)
            stand_in(w, &w->loops[i]);
        mailbox_wait(&w->mailbox, (long)look_ms(w));
        mailbox_take(&w->mailbox, &stop);
    }
    mails_free(&stop);
    return NULL;
}

enum error_code watchdog_start(struct watchdog *w, struct error *err)
{
    enum error_code rc = mailbox_open(&w->mailbox, w->process->net, "watchdog", err);
    return rc == ERR_OK ? thread_start(&w->thread, "watchdog", run, w, err) : rc;
}

void watchdog_stop(struct watchdog *w)
{
    if (w->thread.is_started)
        mailbox_put(&w->mailbox, mail_new(MAIL_STOP));
    thread_join(&w->thread);
    mailbox_close(&w->mailbox);
}
