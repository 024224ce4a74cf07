#include "loop.h"

#include "files/damage.h"

#include <errno.h>
#include <stdio.h>

enum { WAIT_MAX_MS = 1000 };

static void wait_for_events(struct loop *l)
{
    msec_t left = l->due_ms - clock_mono_ms();
    long timeout_ms = left < 0 ? 0 : left > WAIT_MAX_MS ? WAIT_MAX_MS : (long)left;
    if (l->sockets)
        sockets_receive(l->sockets, timeout_ms, &l->events);
    else if (timeout_ms > 0)
        mailbox_wait(&l->process->loops[l->no], timeout_ms);
}

static void send_all(struct loop *l, struct mails *network)
{
    if (l->sockets)
        sockets_perform(l->sockets, network);
    else
        mailbox_put_all(&l->process->loops[0], network);
}

static void take_mail(struct loop *l)
{
    struct mails mails = {0}, network = {0};
    mailbox_take(&l->process->loops[l->no], &mails);
    for (struct mail *m; (m = mails_pop(&mails));) {
        l->stops += m->kind == MAIL_STOP;
        if (m->kind == MAIL_STOP && l->stops > 1)
            mail_free(m);
        else
            mails_push(sockets_is_effect(m) ? &network : &l->events, m);
    }
    send_all(l, &network);
}

static _Noreturn void end_process(struct process *p, const struct mail *fatal)
{
    if (fatal->flag)
        damage_found(p, fatal->event, fatal->shard, fatal->error);
    process_fatal(p, fatal->event, fatal->shard, fatal->error);
}

/* The log comes last, so that other nodes and threads work during the sync. `durable` gets the
 * writes that this thread has committed itself. */
static void step(struct loop *l, struct mails *durable)
{
    struct effects effects = {0};
    struct node_time now = {clock_mono_us(), clock_wall_ms()};
    if (!l->events.first && now.mono_us / 1000 < l->due_ms)
        return;
    l->due_ms = node_step(l->node, l->no, &l->events, now, &effects);
    if (effects.fatal)
        end_process(l->process, effects.fatal);
    send_all(l, &effects.network);
    process_post_all(l->process, &effects.loops);
    for (struct mail *m; (m = mails_pop(&effects.work));)
        workers_put(l->workers, m);
    log_writer_put(l->log, &effects.log, durable);
}

static void tell_owner(struct loop *l)
{
    if (l->no == 0 && !atomic_load(&l->process->is_ready) && node_is_ready(l->node))
        atomic_store(&l->process->is_ready, true);
    if (l->stops > 0 && !l->is_drained && node_is_drained(l->node, l->no)) {
        l->is_drained = true;
        (void)sem_post(&l->drained);
    }
}

static void *run(void *loop)
{
    struct loop *l = loop;
    struct mails durable = {0};
    while (l->stops < 2) {
        if (!durable.first)
            wait_for_events(l);
        take_mail(l); /* first: it may hold earlier writes from the log thread */
        mails_append(&l->events, &durable);
        step(l, &durable);
        readers_look(&l->workers->readers);
        if (l->no == 0)
            workers_hurry(l->workers);
        tell_owner(l);
    }
    mails_free(&durable);
    return NULL;
}

enum error_code loop_start(struct loop *l, struct error *err)
{
    char name[16];
    (void)snprintf(name, sizeof name, "loop-%u", l->no);
    (void)sem_init(&l->drained, 0, 0);
    return thread_start(&l->thread, name, run, l, err);
}

static void post_stop(struct loop *l)
{
    struct mail *m = mail_new(MAIL_STOP);
    m->loop = l->no;
    process_post(l->process, m);
}

void loop_drain(struct loop *l)
{
    if (l->thread.is_started)
        post_stop(l);
}

void loop_wait_drained(struct loop *l)
{
    while (l->thread.is_started && sem_wait(&l->drained) != 0 && errno == EINTR)
        ;
}

void loop_stop(struct loop *l)
{
    if (!l->thread.is_started)
        return;
    post_stop(l);
    thread_join(&l->thread);
    (void)sem_destroy(&l->drained);
}
