#define _GNU_SOURCE /* NOLINT: libc requires it for RUSAGE_THREAD */
#include "readers.h"

#include <base/alloc.h>

#include <errno.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/resource.h>

/* A cold person costs at least three faults; a single one may be the program's own text. */
enum { LOOK_MS = 50, COLD_FAULTS = 3, COLD_MS = 10000 };
enum { ROUND_MS = 1000 };
enum { COMMANDS_A_THREAD = 8 };

/* The commands of one request or entry. The last thread that leaves it ends it. */
struct task {
    struct arena arena;
    struct buf commands; /* struct command */
    shard_id shard;
    _Atomic size_t next;
    _Atomic size_t n_threads;
    struct mail *request; /* goes back to its loop; NULL: `done` is posted */
    sem_t *done;
};

/* A pool's job that calls one more thread to a task. */
struct call {
    struct mail mail;
    struct task *task;
};

static void report_faults(struct readers *r, msec_t now)
{
    static _Thread_local msec_t due_ms;
    static _Thread_local long reported;
    struct rusage usage;
    if (now < due_ms || getrusage(RUSAGE_THREAD, &usage) != 0)
        return;
    r->faults += (uint64_t)(usage.ru_majflt - reported);
    reported = usage.ru_majflt;
    due_ms = now + LOOK_MS;
}

static void judge_starving(struct readers *r, uint64_t faults, msec_t now)
{
    r->round_faults += faults;
    if (now - r->round_ms < ROUND_MS)
        return;
    uint64_t all = metric_read(&r->process->metrics.read_ahead);
    uint64_t commands = all - atomic_exchange(&r->commands_before, all);
    faults = atomic_exchange(&r->round_faults, 0);
    r->round_ms = now;
    if (commands > 0 || !r->process->board->is_cold)
        r->process->board->is_starved = commands > 0 && faults > commands;
}

void readers_look(struct readers *r)
{
    msec_t now = clock_mono_ms(), due = atomic_load_explicit(&r->look_ms, memory_order_relaxed);
    report_faults(r, now);
    if (now < due || !atomic_compare_exchange_strong(&r->look_ms, &due, now + LOOK_MS))
        return;
    uint64_t faults = atomic_exchange(&r->faults, 0);
    if (faults >= COLD_FAULTS || r->process->board->disk_hang_ms) /* a fault would not end */
        r->cold_ms = now;
    r->process->board->is_cold = r->cold_ms != 0 && now - r->cold_ms < COLD_MS;
    judge_starving(r, faults, now);
}

static struct task *task_new(shard_id shard)
{
    struct task *t = zalloc_or_abort(sizeof *t);
    arena_init(&t->arena, 0);
    t->shard = shard;
    return t;
}

static size_t count(const struct task *t)
{
    return t->commands.len / sizeof(struct command);
}

/* The shard refuses a malformed body later. */
static void add_commands(struct task *t, struct bytes body, uint32_t items)
{
    struct command *list;
    size_t n;
    if (command_decode(body, items, &t->arena, &list, &n, NULL) == ERR_OK)
        buf_put(&t->commands, list, n * sizeof *list);
}

static void read_commands(struct process *p, struct task *t, struct store *store)
{
    const struct command *commands = (const void *)t->commands.data;
    struct machine_options o = {
        .map = p->slots, .shard = t->shard, .founding_shards = p->board->founding_shards};
    struct error err;
    if (store_view_open(store, &o.store, &err) != ERR_OK)
        return;
    for (size_t i; (i = atomic_fetch_add(&t->next, COMMANDS_A_THREAD)) < count(t);) {
        size_t n = count(t) - i < COMMANDS_A_THREAD ? count(t) - i : COMMANDS_A_THREAD;
        machine_read_ahead(&o, commands + i, n);
        metric_add(&p->metrics.read_ahead, n);
    }
    store_close(o.store);
}

static void work_on(struct process *p, struct task *t)
{
    struct state *s = t->next < count(t) ? state_slot_hold(&p->states[t->shard]) : NULL;
    if (s) {
        read_commands(p, t, s->store);
        state_slot_release(&p->states[t->shard]);
    }
    if (atomic_fetch_sub(&t->n_threads, 1) > 1)
        return;
    if (t->request)
        process_post(p, t->request);
    else
        (void)sem_post(t->done);
    arena_close(&t->arena);
    buf_free(&t->commands);
    free(t);
}

/* The calling thread is one of those that work on it. */
static void share(struct readers *r, struct task *t)
{
    size_t n = 1 + count(t) / (COMMANDS_A_THREAD + 1);
    t->n_threads = n = n < POOL_THREADS_MAX ? n : POOL_THREADS_MAX;
    for (size_t i = 1; i < n; i++) {
        struct call *call = zalloc_or_abort(sizeof *call);
        call->task = t;
        pool_put(r->pool, &call->mail);
    }
    work_on(r->process, t);
}

static void run(void *readers, struct mail *m)
{
    struct readers *r = readers;
    readers_look(r);
    if (m->kind != MAIL_READ_AHEAD) {
        work_on(r->process, ((struct call *)m)->task);
        free(m);
        return;
    }
    struct task *t = task_new(m->shard);
    t->request = m;
    add_commands(t, m->envelope.body, m->envelope.items);
    share(r, t);
}

void readers_put(struct readers *r, struct mail *request)
{
    pool_put(r->pool, request);
}

void readers_read_entry(struct readers *r, shard_id shard, struct bytes entry)
{
    struct entry_reader in;
    struct bytes body;
    uint32_t items;
    sem_t done;
    if (!entry_open(entry, &in))
        return;
    struct task *t = task_new(shard);
    while (entry_next(&in, &items, &body))
        add_commands(t, body, items);
    (void)sem_init(&done, 0, 0);
    t->done = &done;
    share(r, t);
    while (sem_wait(&done) != 0 && errno == EINTR)
        ;
    (void)sem_destroy(&done);
}

enum error_code readers_open(struct readers *r, struct process *p, struct error *err)
{
    r->process = p;
    return pool_open(&(struct pool_options){"read", POOL_THREADS_MAX, 0, run, r}, &r->pool, err);
}

void readers_close(struct readers *r)
{
    pool_close(r->pool);
}
