#include "query_threads.h"

#include "query.h"
#include "query_pool.h"
#include "range.h"

#include "threads/thread.h"

#include <stdlib.h>

enum { QUERY_ARENA_MAX = 128 << 20, THREADS_ALWAYS = 4, BUDGET_BYTES_A_THREAD = 1 << 30 };
/* After this much CPU time, a reader's message gives way to another key's. */
enum { READER_SLICE_US = 250000, PENALISED_SLICE_US = 2000 };

struct query_thread {
    struct query_threads *all;
    size_t no;
    struct thread thread;
    /* Of its message: */
    struct index *index;
    usec_t began_cpu_us, slice_us;
};

struct query_threads {
    struct process *process;
    struct query_pool pool;
    struct query_thread threads[];
};

static bool must_yield(void *query_thread)
{
    struct query_thread *t = query_thread;
    return clock_thread_us() - t->began_cpu_us > t->slice_us &&
           query_pool_is_in_the_way(&t->all->pool, t->no, index_has_waiting_queries(t->index));
}

/* Runs one query; the error is in r->err. */
static enum error_code run_query(struct query_thread *t, const struct mail *m, struct query_run *r,
                                 struct reply *out)
{
    query_begin(r, out);
    r->query.asker = query_asker_of(m);
    r->query.must_yield = m->envelope.flags & ENVELOPE_READER ? must_yield : NULL;
    r->query.yield_ctx = t;
    return query_run(r, out);
}

static void answer_one(struct query_thread *t, const struct mail *m, struct query_run *r,
                       struct buf *out)
{
    struct process *p = t->all->process;
    struct reply reply = {0};
    usec_t began = clock_mono_us();
    enum error_code rc = ERR_OK;
    if (range_fits(r->state, r->command, &reply) && !query_is_other_version(r, &reply)) {
        rc = run_query(t, m, r, &reply);
        rc = range_fits(r->state, r->command, &reply) ? rc : ERR_OK;
    }
    bool stopping = atomic_load_explicit(&p->is_stopping, memory_order_relaxed);
    if (rc == ERR_CANCELLED && stopping) /* the router should ask another node */
        rc = error_set(&r->err, ERR_SHUTDOWN, CODED(node_stopping, "the node is shutting down"));
    if (rc != ERR_OK)
        reply =
            (struct reply){.status = REPLY_ERROR, .error = rc, .text = bytes_of_str(r->err.msg)};
    reply.nanos = process_note_query(p, m->envelope.shard, rc, began);
    reply_encode(&reply, out);
}

static enum error_code answer(struct query_thread *t, const struct mail *m, struct arena *arena,
                              struct error *err)
{
    struct process *p = t->all->process;
    struct command *commands;
    size_t n;
    if (atomic_load(&p->is_stopping))
        return error_set(err, ERR_SHUTDOWN, CODED(node_stopping, "the node is shutting down"));
    enum error_code rc =
        command_decode(m->envelope.body, m->envelope.items, arena, &commands, &n, err);
    if (rc != ERR_OK)
        return rc;
    struct state *state = process_hold_state(p, m->envelope.shard, err);
    if (!state)
        return err->code;
    t->index = state->index;
    t->slice_us = m->envelope.flags & ENVELOPE_PENALISED ? PENALISED_SLICE_US : READER_SLICE_US;
    struct buf out = {0};
    (void)envelope_begin(&out);
    struct catalogue *catalogue = state_catalogue(state);
    for (size_t i = 0; i < n; i++) {
        struct query_run run = {.schema = catalogue_schema(catalogue),
                                .state = state,
                                .command = &commands[i],
                                .catalogue = catalogue,
                                .cancelled = &t->all->pool.work[t->no].cancelled,
                                .received_ms = m->received_ms,
                                .arena = arena};
        answer_one(t, m, &run, &out);
    }
    catalogue_drop(catalogue);
    state_slot_release(&p->states[m->envelope.shard]);
    process_reply(p, m, &out, n);
    return ERR_OK;
}

static void *serve(void *query_thread)
{
    struct query_thread *t = query_thread;
    struct query_pool *pool = &t->all->pool;
    struct mail *m;
    struct arena arena;
    arena_init(&arena, QUERY_ARENA_MAX);
    while ((m = query_pool_take(pool, t->no))) {
        struct error err;
        t->began_cpu_us = clock_thread_us();
        if (answer(t, m, &arena, &err) != ERR_OK)
            process_refuse(t->all->process, m, err.code, err.msg);
        query_pool_done(pool, t->no, clock_thread_us() - t->began_cpu_us);
        mail_free(m);
        arena_shrink(&arena, QUERY_ARENA_MAX);
    }
    arena_close(&arena);
    return NULL;
}

/* The loops stand for the node's share of the cores. Each thread may keep a whole arena. */
static size_t default_threads(const struct process *p)
{
    size_t cores = thread_cores(), affordable = p->memory_bytes / BUDGET_BYTES_A_THREAD;
    size_t few = cores < THREADS_ALWAYS ? cores : THREADS_ALWAYS;
    size_t many = p->n_loops < affordable ? p->n_loops : affordable;
    return many > few ? many : few;
}

enum error_code query_threads_open(struct process *p, struct query_threads **out, struct error *err)
{
    size_t n = p->config->query_threads ? p->config->query_threads : default_threads(p);
    struct query_threads *q = *out = calloc(1, sizeof *q + (n + 1) * sizeof *q->threads);
    if (!q)
        return error_set(err, ERR_NOMEM, "query threads");
    q->process = p;
    enum error_code rc = query_pool_open(&q->pool, n, p->slots->n_shards, err);
    for (size_t i = 0; i < q->pool.n_threads && rc == ERR_OK; i++) {
        q->threads[i] = (struct query_thread){.all = q, .no = i};
        rc = thread_start(&q->threads[i].thread, "query", serve, &q->threads[i], err);
    }
    return rc;
}

void query_threads_stop(struct query_threads *q)
{
    if (!q || !q->pool.work)
        return;
    query_pool_stop(&q->pool);
    for (size_t i = 0; i < q->pool.n_threads; i++)
        thread_join(&q->threads[i].thread);
}

void query_threads_close(struct query_threads *q)
{
    if (!q)
        return;
    query_threads_stop(q);
    query_pool_close(&q->pool);
    free(q);
}

void query_threads_put(struct query_threads *q, struct mail *m)
{
    if (m->kind == MAIL_CANCEL_QUERY)
        query_pool_cancel(&q->pool, m);
    else if (query_pool_put(&q->pool, m))
        return;
    else if (atomic_load(&q->process->is_stopping))
        process_refuse(q->process, m, ERR_SHUTDOWN,
                       CODED(node_stopping, "the node is shutting down"));
    else
        process_refuse(q->process, m, ERR_BUSY, "too many queries wait at the node");
    mail_free(m);
}
