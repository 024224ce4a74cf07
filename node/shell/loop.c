#include "loop.h"

#include "files/damage.h"
#include "query/quick_counts.h"

#include <errno.h>
#include <stdio.h>

enum { WAIT_MAX_MS = 1000, VISIT_COMMANDS = 4 };

static long plan_wait(struct loop *l, msec_t most_ms)
{
    msec_t now = clock_mono_ms(), left = l->due_ms - now;
    msec_t timeout_ms = left < 0 ? 0 : left > most_ms ? most_ms : left;
    l->wakes_ms = now + timeout_ms;
    return (long)timeout_ms;
}

/* Needs no lock: visitors leave the sockets and the inbox alone. */
static void wait_for_events(const struct loop *l, long timeout_ms, struct mails *events)
{
    if (l->sockets)
        sockets_receive(l->sockets, timeout_ms, events);
    else if (timeout_ms > 0)
        mailbox_wait(&l->process->loops[l->no], timeout_ms);
}

static void sleep_unlocked(struct loop *l)
{
    struct mails events = {0};
    long timeout_ms = plan_wait(l, WAIT_MAX_MS);
    (void)pthread_mutex_unlock(&l->lock);
    wait_for_events(l, timeout_ms, &events);
    (void)pthread_mutex_lock(&l->lock);
    mails_append(&l->events, &events);
}

/* `sockets` NULL: the thread has none. */
static void send_all(struct loop *l, struct sockets *sockets, struct mails *network)
{
    process_answer_inside(l->process, network);
    if (sockets)
        sockets_perform(sockets, network);
    else
        process_send_all(l->process, network);
}

static void add_event(struct loop *l, struct mail *m)
{
    if (m->kind == MAIL_REQUEST) /* of the router inside; the front charges it anew */
        queues_release(&m->charge);
    mails_push(&l->events, m);
}

static void take_mail(struct loop *l)
{
    struct mails mails = {0}, network = {0};
    mailbox_take(&l->process->loops[l->no], &mails);
    for (struct mail *m; (m = mails_pop(&mails));) {
        l->stops += m->kind == MAIL_STOP;
        if (m->kind == MAIL_STOP && l->stops > 1)
            mail_free(m);
        else if (sockets_is_effect(m))
            mails_push(&network, m);
        else
            add_event(l, m);
    }
    send_all(l, l->sockets, &network);
}

static _Noreturn void end_process(struct process *p, const struct mail *fatal)
{
    if (fatal->flag)
        damage_found(p, fatal->event, fatal->shard, fatal->error);
    process_fatal(p, fatal->event, fatal->shard, fatal->error);
}

/* NOLINTBEGIN(misc-no-recursion): a visit of loop 0 may visit the read's own loop */
static void step(struct loop *l, struct sockets *sockets)
{
    struct effects effects = {0};
    struct node_time now = {.mono_us = clock_mono_us(), .wall_ms = clock_wall_ms()};
    if (!l->events.first && now.mono_us / 1000 < l->due_ms)
        return;
    now.asleep_ms = clock_boot_ms() - now.mono_us / 1000;
    l->due_ms = node_step(l->node, l->no, &l->events, now, &effects);
    if (effects.fatal)
        end_process(l->process, effects.fatal);
    quick_counts_answer(l->process, &effects);
    send_all(l, sockets, &effects.network);
    loop_deliver(l->all, &effects.loops);
    for (struct mail *m; (m = mails_pop(&effects.work));)
        workers_put(l->workers, m);
    mails_append(&l->for_log, &effects.log);
}

static bool is_lone_read(const struct mails *list)
{
    const struct mail *m = list->first;
    return m && !m->next && (m->kind == MAIL_REQUEST || m->kind == MAIL_SHARD_REQUEST) &&
           m->envelope.type == MESSAGE_SHARD_READ && m->envelope.items <= VISIT_COMMANDS;
}

/* A visitor must not overtake earlier mail, nor take on the loop's own work or its page faults. */
static bool is_idle(const struct loop *l)
{
    return l->stops == 0 && clock_mono_ms() < l->due_ms && !l->process->board->is_cold &&
           outbox_is_empty(l->process->loops[l->no].outbox);
}

/* Takes the read if it can. */
static void visit(struct loop *l, struct mails *read)
{
    if (pthread_mutex_trylock(&l->lock) != 0)
        return;
    bool must_wake = false;
    if (is_idle(l)) {
        add_event(l, mails_pop(read));
        step(l, NULL);
        readers_look(&l->workers->readers);
        must_wake = l->for_log.first || l->due_ms < l->wakes_ms;
    }
    (void)pthread_mutex_unlock(&l->lock);
    if (must_wake)
        outbox_ring(l->process->loops[l->no].outbox);
}

void loop_deliver(struct loop *all, struct mails *list)
{
    if (is_lone_read(list))
        visit(&all[list->first->loop], list);
    process_post_all(all->process, list);
}
/* NOLINTEND(misc-no-recursion) */

static void tell_owner(struct loop *l)
{
    if (l->no == 0 && !atomic_load(&l->process->is_ready) && node_is_ready(l->node))
        atomic_store(&l->process->is_ready, true);
    if (l->stops > 0 && !l->is_drained && node_is_drained(l->node, l->no)) {
        l->is_drained = true;
        (void)sem_post(&l->drained);
    }
}

/* Takes `durable`: writes that the loop's thread has committed itself. */
static void turn(struct loop *l, struct mails *durable)
{
    take_mail(l); /* first: it may hold earlier writes from the log thread */
    mails_append(&l->events, durable);
    step(l, l->sockets);
    readers_look(&l->workers->readers);
    if (l->no == 0)
        workers_hurry(l->workers);
    tell_owner(l);
}

/* The log comes last in a turn, so that other nodes and threads work during the sync. */
static void write_log(struct loop *l, struct mails *durable)
{
    struct mails jobs = {0};
    mails_append(&jobs, &l->for_log);
    if (!jobs.first)
        return;
    atomic_store(&l->is_away, true);
    (void)pthread_mutex_unlock(&l->lock);
    log_writer_put(l->log, &jobs, durable);
    atomic_store(&l->is_away, false);
    if (pthread_mutex_trylock(&l->lock) == 0)
        return;
    process_post_all(l->process, durable); /* wakes a stand-in */
    (void)pthread_mutex_lock(&l->lock);
}

static void *run(void *loop)
{
    struct loop *l = loop;
    struct mails durable = {0};
    (void)pthread_mutex_lock(&l->lock);
    while (l->stops < 2) {
        if (!durable.first && !l->for_log.first)
            sleep_unlocked(l);
        turn(l, &durable);
        write_log(l, &durable);
    }
    (void)pthread_mutex_unlock(&l->lock);
    mails_free(&durable);
    return NULL;
}

bool loop_borrow(struct loop *l)
{
    return atomic_load(&l->is_away) && pthread_mutex_trylock(&l->lock) == 0;
}

bool loop_stand_in(struct loop *l, msec_t wait_ms)
{
    if (!atomic_load(&l->is_away))
        return false;
    wait_for_events(l, plan_wait(l, wait_ms), &l->events);
    turn(l, &(struct mails){0});
    return true;
}

void loop_give_back(struct loop *l)
{
    (void)pthread_mutex_unlock(&l->lock);
}

void loop_prepare(struct loop *l)
{
    (void)sem_init(&l->drained, 0, 0);
    (void)pthread_mutex_init(&l->lock, NULL);
}

void loop_release(struct loop *l)
{
    if (!l->all)
        return;
    (void)sem_destroy(&l->drained);
    (void)pthread_mutex_destroy(&l->lock);
}

enum error_code loop_start(struct loop *l, struct error *err)
{
    char name[16];
    (void)snprintf(name, sizeof name, "loop-%u", l->no);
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
}
