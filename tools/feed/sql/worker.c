#include "worker.h"

#include "sql_lease.h"
#include "roster.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/order.h>

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

enum {
    LEASE_LEAST_MS = 2000,
    LEASE_MOST_MS = 15000,
    ROUND_MS = 1000, /* at most, between two rounds of calls to the cluster */
    NAP_MS = 100,
    RESEND_MS = 600000, /* the shards' backups of a restore may end this far apart */
    ARENA_KEPT = 4 << 20
};

struct worker {
    struct tracker_shared shared;
    struct tracker *trackers; /* in the feed's order */
    struct sql_lease lease;
    struct arena kept;               /* of `progress` */
    Oneid__Feed__Progress *progress; /* NULL: this copy lacks the lease */
    bool is_bound;                   /* all queries have been, once */
    struct error wait;               /* why some have no number */
    struct error outage;             /* of the database */
    msec_t round_due_ms;             /* monotonic */
    size_t turn;                     /* among all tasks of all trackers */

    pthread_t thread;
    bool has_thread;
    atomic_bool must_stop;
    _Atomic msec_t renewed_ms; /* monotonic; 0: this copy lacks the lease */
    pthread_mutex_t mutex;     /* of these two */
    struct worker_state state;
    struct buf metrics;
};

static struct tracker *trackers_end(const struct worker *w)
{
    return w->trackers + w->shared.feed->n_queries;
}

static bool is_assigned(const struct worker *w)
{
    const struct tracker *t = w->trackers;
    while (t < trackers_end(w) && t->work.state.stage != STAGE_NONE)
        t++;
    return t == trackers_end(w);
}

static msec_t round_ms(const struct worker *w)
{
    return min_i64(ROUND_MS, w->lease.lasts_ms / 5);
}

/* --- what others see --- */

/* Queries load in the order written, so that an order finds its member, and a refund its order.
 * After a start they also wait for the members' spellings, unless those cannot be read. */
static const struct tracker *find_awaited(const struct worker *w, const struct tracker *t)
{
    for (const struct tracker *e = w->trackers; e < t; e++) {
        if (!t->work.progress->passed_file && (!e->work.progress || !e->work.progress->passed_file))
            return e;
        if (full_pass_owes_spellings(e) && !e->work.troubles[TASK_BIND].code &&
            !e->work.troubles[TASK_FULL].code)
            return e;
    }
    return NULL;
}

static void describe(const struct worker *w, struct tracker *t)
{
    const struct tracker_work *work = &t->work;
    struct sql_report_query *r = t->report;
    r->trouble = work->progress || !w->progress ? (struct error){0} : w->wait;
    for (size_t task = TRACKER_TASKS; task-- > 0;) {
        if (work->troubles[task].code && !w->outage.code) /* it may have been mended meanwhile */
            r->trouble = work->troubles[task];
    }
    if (!work->progress || find_awaited(w, t))
        r->phase = SQL_PHASE_WAITS;
    else if (!work->progress->passed_file)
        r->phase = SQL_PHASE_LOADS;
    else if (state_is_passing(work->state))
        r->phase = SQL_PHASE_COMPARES;
    else
        r->phase = tracker_is_judged(t) ? SQL_PHASE_FOLLOWS : SQL_PHASE_WAITS;
}

/* `stores` also writes the bookmark, before the metrics show the news. A report only informs, so
 * its failure stops nothing. */
static void publish(struct worker *w, bool stores)
{
    struct sql_report *r = &w->shared.report;
    struct error ignored;
    r->is_working = w->progress != NULL;
    r->is_database_up = w->shared.database.is_up;
    for (struct tracker *t = w->trackers; t < trackers_end(w); t++)
        describe(w, t);
    if (stores && r->is_working && r->is_cluster_up)
        (void)sql_report_store(r, w->shared.client, w->must_stop, &ignored);
    (void)pthread_mutex_lock(&w->mutex);
    w->state.trouble = r->trouble;
    buf_reset(&w->metrics);
    sql_report_metrics(r, &w->metrics);
    (void)pthread_mutex_unlock(&w->mutex);
}

static void on_pulse(void *worker)
{
    publish(worker, true);
}

/* @log feed_held_up: A SQL feed, or its `query`, cannot go on. It keeps trying. Action: See
 * the text.
 * @log feed_goes_on: The cause of `feed_held_up` is gone. */
static void set_trouble(struct worker *w, struct error *trouble, const char *query,
                        const struct error *now)
{
    if (w->must_stop)
        return;
    if (now->code && (!trouble->code || strcmp(trouble->msg, now->msg) != 0))
        log_event(w->shared.log, LOG_LEVEL_WARN, "feed_held_up", "query=%s text=\"%s\"", query,
                  now->msg);
    else if (!now->code && trouble->code)
        log_event(w->shared.log, LOG_LEVEL_INFO, "feed_goes_on", "query=%s", query);
    *trouble = *now;
}

/* --- the lease --- */

static void give_up_work(struct worker *w)
{
    for (struct tracker *t = w->trackers; t < trackers_end(w); t++)
        tracker_rest(t);
    arena_close(&w->kept);
    w->progress = NULL;
    w->renewed_ms = 0;
    w->shared.must_store = false;
}

/* Figures from before are stale, because another copy has worked or the data is restored. */
static void open_totals(struct worker *w)
{
    if (w->shared.totals)
        sql_totals_close(w->shared.totals);
    w->shared.totals = sql_totals_open(w->shared.client);
    sql_totals_set_pulse(w->shared.totals, on_pulse, w);
    w->is_bound = false;
}

/* @log feed_restored: The cluster was restored. A SQL feed sends its last ten minutes again, in a
 * full pass of each query. */
static void follow_restore(struct worker *w)
{
    Oneid__Feed__Progress *p = w->progress;
    msec_t from_ms = max_i64(p->written_ms, RESEND_MS + 1) - RESEND_MS;
    p->generation = w->shared.facts.generation;
    for (size_t i = 0; i < p->n_queries; i++) {
        Oneid__Feed__QueryProgress *q = p->queries[i];
        q->resend_from_ms = q->resend_from_ms ? min_i64(q->resend_from_ms, from_ms) : from_ms;
        state_wish_stored(q);
    }
    if (p->n_queries > 0)
        log_event(w->shared.log, LOG_LEVEL_INFO, "feed_restored", "generation=%u", p->generation);
}

/* @log feed_lease: This copy of a SQL feed has become the one that works (`works=1`), or another
 * one has. */
static enum error_code take_lease(struct worker *w, struct error *err)
{
    Oneid__Feed__Lease *stored;
    arena_reset(&w->kept);
    enum error_code rc = sql_lease_take(&w->lease, &w->kept, &stored, err);
    if (rc != ERR_OK)
        return rc == ERR_CONFLICT ? ERR_OK : rc;
    w->shared.report.generation = w->shared.facts.generation;
    if (sql_report_load(&w->shared.report, w->shared.client, err))
        return err->code;
    w->progress = stored->progress;
    w->renewed_ms = clock_mono_ms();
    if (w->progress->generation != w->shared.facts.generation)
        follow_restore(w);
    open_totals(w);
    log_event(w->shared.log, LOG_LEVEL_INFO, "feed_lease", "works=1");
    return ERR_OK;
}

static void take_wish(struct worker *w, const Oneid__Feed__Wish *wish)
{
    for (struct tracker *t = w->trackers; t < trackers_end(w); t++) {
        Oneid__Feed__QueryProgress *p = t->work.progress;
        if (!p)
            continue;
        tracker_want_pass(t);
        if (wish->month == SQL_LEASE_ALL_MONTHS && (!t->file.schema || t->file.map.event))
            p->resend_from_ms = 1;
        t->work.comparison.must_repair |= wish->month == SQL_LEASE_ALL_MONTHS;
        if (wish->month <= SQL_LEASE_ALL_MONTHS)
            continue;
        uint32_t *months = arena_must(&w->kept, (p->n_resend_months + 1) * sizeof *months);
        for (size_t i = 0; i < p->n_resend_months; i++)
            months[i] = p->resend_months[i];
        months[p->n_resend_months++] = wish->month;
        p->resend_months = months;
    }
    w->progress->answered = wish->number;
}

static enum error_code store_progress(struct worker *w, struct error *err)
{
    Oneid__Feed__Lease *stored;
    w->progress->written_ms = clock_wall_ms();
    enum error_code rc = sql_lease_renew(&w->lease, w->progress, &w->shared.arena, &stored, err);
    if (rc == ERR_CONFLICT) {
        log_event(w->shared.log, LOG_LEVEL_INFO, "feed_lease", "works=0");
        give_up_work(w);
        return ERR_OK;
    }
    if (rc != ERR_OK)
        return rc;
    w->renewed_ms = clock_mono_ms();
    w->shared.must_store = false;
    for (size_t i = 0; (is_assigned(w) || w->wait.code) && i < stored->n_wishes; i++) {
        if (stored->wishes[i]->number > w->progress->answered)
            take_wish(w, stored->wishes[i]);
    }
    return ERR_OK;
}

void worker_keep_lease(struct worker *w)
{
    struct sql_lease lease = w->lease;
    struct arena arena = {0};
    struct error err;
    Oneid__Feed__Lease *stored;
    msec_t renewed_ms = w->renewed_ms;
    if (!renewed_ms || w->must_stop || clock_mono_ms() - renewed_ms < lease.lasts_ms / 3)
        return;
    lease.deadline_ms = ROUND_MS;
    (void)sql_lease_renew(&lease, NULL, &arena, &stored, &err);
    (void)atomic_compare_exchange_strong(&w->renewed_ms, &renewed_ms, clock_mono_ms());
    arena_close(&arena);
}

/* --- rounds and steps --- */

/* A copy without the lease cannot tell, so it trusts all but a wrong mapping. */
static bool has_worked(const struct worker *w, const struct tracker *t, enum error_code rc)
{
    for (size_t i = 0; w->progress && i < w->progress->n_queries; i++) {
        if (w->progress->queries[i]->passed_file == t->file.hash)
            return true;
    }
    return !w->progress && rc != ERR_CONFIG;
}

/* A mistake in a new or edited file ends the process, so that it stops the start. Any other query
 * that fails holds up only itself, and its task reports that. */
static enum error_code bind_all(struct worker *w, struct error *err)
{
    for (struct tracker *t = w->trackers; t < trackers_end(w); t++) {
        enum error_code rc = tracker_bind(t, err);
        if (rc == ERR_OK || (w->shared.database.is_up &&
                             (rc == ERR_CONFLICT || w->state.has_bound || has_worked(w, t, rc))))
            continue;
        if (w->shared.database.is_up)
            (void)error_wrap(err, CODED(sql_in_query, "in the query '%s'"), t->report->name);
        (void)pthread_mutex_lock(&w->mutex);
        if (!w->state.has_bound && (rc == ERR_CONFIG || rc == ERR_SYNTAX || rc == ERR_DENIED))
            w->state.failure = *err;
        (void)pthread_mutex_unlock(&w->mutex);
        return rc;
    }
    (void)pthread_mutex_lock(&w->mutex);
    w->is_bound = w->state.has_bound = true;
    (void)pthread_mutex_unlock(&w->mutex);
    return ERR_OK;
}

static enum error_code assign_all(struct worker *w, struct error *err)
{
    struct error wait;
    if (roster_assign(w->trackers, w->progress, &w->kept, &wait, err))
        return err->code;
    set_trouble(w, &w->wait, "new", is_assigned(w) ? &(struct error){0} : &wait);
    return w->shared.must_store ? store_progress(w, err) : ERR_OK;
}

/* Learns of a restore or a new schema, takes or renews the lease, and prepares the trackers. */
static enum error_code make_round(struct worker *w, struct error *err)
{
    struct tracker_shared *s = &w->shared;
    s->report.is_cluster_up = cluster_facts_read(&s->facts, s->client, err) == ERR_OK;
    if (!s->report.is_cluster_up)
        return err->code;
    if (w->progress && w->progress->generation != s->facts.generation)
        give_up_work(w);
    if ((w->progress ? store_progress(w, err) : take_lease(w, err)) ||
        cluster_facts_admit(&s->facts, err) || (!w->is_bound && bind_all(w, err)) ||
        (w->progress && !is_assigned(w) && assign_all(w, err)))
        return err->code;
    return ERR_OK;
}

static bool bind_is_due(const struct tracker *t)
{
    return t->bound_schema != t->shared->facts.schema_hash;
}

static const struct task {
    bool (*is_due)(const struct tracker *t);
    enum error_code (*step)(struct tracker *t, struct error *err);
} TASKS[TRACKER_TASKS] = {[TASK_BIND] = {bind_is_due, tracker_bind},
                          [TASK_COUNT] = {count_is_due, count_step},
                          [TASK_REMOVAL] = {removal_pass_is_due, removal_pass_step},
                          [TASK_QUICK] = {quick_pass_is_due, quick_pass_step},
                          [TASK_MERGES] = {merge_pass_is_due, merge_pass_step},
                          [TASK_FULL] = {full_pass_is_due, full_pass_step}};

static bool is_due(const struct worker *w, const struct tracker *t, size_t task)
{
    return t->work.progress && !find_awaited(w, t) && t->work.retry_ms[task] <= clock_mono_ms() &&
           (task == TASK_BIND || !bind_is_due(t)) && TASKS[task].is_due(t);
}

/* Any error but an outage of the database holds up only its task. A full pass begins anew after an
 * error of its temporary files, so only its end shows that they have room now. */
static void run_task(struct worker *w, struct tracker *t, size_t task)
{
    struct error err;
    if (TASKS[task].step(t, &err) == ERR_OK) {
        enum error_code former = t->work.troubles[task].code;
        if ((former != ERR_IO && former != ERR_DISK_FULL) || !state_is_passing(t->work.state))
            set_trouble(w, &t->work.troubles[task], t->report->name, &(struct error){0});
        return;
    }
    if (w->shared.database.is_up)
        set_trouble(w, &t->work.troubles[task], t->report->name, &err);
    else
        w->outage = err;
    if (err.code == ERR_CONFIG || err.code == ERR_SYNTAX)
        t->bound_schema = 0; /* the table may have other columns now */
    t->work.retry_ms[task] = clock_mono_ms() + max_i64(w->shared.feed->every_ms, round_ms(w));
    w->round_due_ms = 0;
}

/* Runs one step of the next task that is due. False: none is. */
static bool step(struct worker *w)
{
    size_t n = w->shared.feed->n_queries * TRACKER_TASKS;
    for (size_t i = 0; w->progress && i < n; i++) {
        size_t task = ++w->turn % TRACKER_TASKS;
        struct tracker *t = &w->trackers[w->turn % n / TRACKER_TASKS];
        if (is_due(w, t, task)) {
            run_task(w, t, task);
            return true;
        }
    }
    return false;
}

static void nap(struct worker *w, usec_t us)
{
    usec_t until_us = clock_mono_us() + us;
    for (; us > 0 && !w->must_stop; us = until_us - clock_mono_us())
        (void)nanosleep(&(struct timespec){0, min_i64(us, NAP_MS * INT64_C(1000)) * 1000}, NULL);
}

/* False: no step may follow. */
static bool try_round(struct worker *w)
{
    struct tracker_shared *s = &w->shared;
    struct error err;
    bool is_good = make_round(w, &err) == ERR_OK;
    if (s->database.is_up)
        w->outage = (struct error){0};
    set_trouble(w, &s->report.trouble, "all", is_good ? &w->outage : &err);
    w->round_due_ms = is_good ? clock_mono_ms() + round_ms(w) : 0;
    publish(w, true);
    (void)pthread_mutex_lock(&w->mutex);
    w->state.has_tried = true;
    if (w->state.failure.code)
        w->must_stop = true;
    (void)pthread_mutex_unlock(&w->mutex);
    return is_good;
}

static void take_turn(struct worker *w)
{
    struct tracker_shared *s = &w->shared;
    usec_t rest_us = min_i64(s->database.rested_us - clock_mono_us(), ROUND_MS * INT64_C(1000));
    arena_shrink(&s->arena, ARENA_KEPT);
    if (s->must_store || clock_mono_ms() >= w->round_due_ms) {
        if (!try_round(w))
            nap(w, 1000 * round_ms(w));
    } else if (rest_us > 0) {
        nap(w, rest_us);
        s->report.rested_us += rest_us;
    } else if (!step(w)) {
        publish(w, false);
        nap(w, 1000 * min_i64(NAP_MS, s->feed->every_ms / 2 + 1));
    }
}

static void *work(void *worker)
{
    struct worker *w = worker;
    struct tracker_shared *s = &w->shared;
    struct error err;
    while (!w->must_stop)
        take_turn(w);
    if (w->progress && s->report.is_cluster_up && store_progress(w, &err) == ERR_OK &&
        w->progress) {
        publish(w, true);
        sql_lease_release(&w->lease);
    }
    (void)pthread_mutex_lock(&w->mutex);
    w->state.has_ended = true;
    (void)pthread_mutex_unlock(&w->mutex);
    return NULL;
}

/* --- for the main thread --- */

static enum error_code open_tracker(struct worker *w, size_t place, const char *zone,
                                    struct error *err)
{
    struct tracker *t = &w->trackers[place];
    t->shared = &w->shared;
    t->place = place;
    t->report = &w->shared.report.queries[place];
    tracker_rest(t);
    if (query_file_open(&t->file, w->shared.feed->queries[place].mapping, err))
        return err->code;
    paging_init(&t->paging, &w->shared.database, &t->file.keys, zone);
    t->report->interval_ms = full_pass_interval_ms(t);
    return ERR_OK;
}

enum error_code worker_start(const struct cluster_config *config, const struct cluster_feed *feed,
                             struct oneid_client *client, struct log *log, struct worker **out,
                             struct error *err)
{
    struct worker *w = *out = zalloc_or_abort(sizeof *w);
    const char *names[FEED_QUERIES_MAX];
    msec_t lasts_ms = min_i64(max_i64(3 * (msec_t)feed->every_ms, LEASE_LEAST_MS), LEASE_MOST_MS);
    (void)pthread_mutex_init(&w->mutex, NULL);
    w->shared = (struct tracker_shared){
        .config = config,
        .feed = feed,
        .log = log,
        .client = client,
        .database = {.connection = sql_open(feed->database), .kind = feed->database->kind},
        .sync = sync_open(client)};
    w->lease =
        (struct sql_lease){.client = client, .feed = feed->name, .lasts_ms = (uint32_t)lasts_ms};
    w->trackers = zalloc_or_abort(feed->n_queries * sizeof *w->trackers);
    for (size_t i = 0; i < feed->n_queries; i++)
        names[i] = feed->queries[i].name;
    sql_report_init(&w->shared.report, feed->name, names, feed->n_queries);
    open_totals(w);
    for (size_t i = 0; i < feed->n_queries; i++) {
        if (open_tracker(w, i, config->timezone, err))
            return err->code;
    }
    if (getrandom(&w->lease.copy, sizeof w->lease.copy, 0) < 0)
        return error_set_sys(err, ERR_IO, errno, "getrandom");
    w->lease.copy |= 1;
    int sys = pthread_create(&w->thread, NULL, work, w);
    w->has_thread = sys == 0;
    return sys ? error_set_sys(err, ERR_IO, sys, "the worker's thread") : ERR_OK;
}

struct worker_state worker_state(struct worker *w)
{
    (void)pthread_mutex_lock(&w->mutex);
    struct worker_state state = w->state;
    (void)pthread_mutex_unlock(&w->mutex);
    return state;
}

void worker_metrics(struct worker *w, struct buf *out)
{
    (void)pthread_mutex_lock(&w->mutex);
    buf_put(out, w->metrics.data, w->metrics.len);
    (void)pthread_mutex_unlock(&w->mutex);
}

void worker_stop(struct worker *w)
{
    w->must_stop = true;
    sql_cancel(w->shared.database.connection);
}

void worker_close(struct worker *w)
{
    struct tracker_shared *s = &w->shared;
    if (w->has_thread)
        (void)pthread_join(w->thread, NULL);
    give_up_work(w);
    sql_totals_close(s->totals);
    sync_close(s->sync);
    for (struct tracker *t = w->trackers; t < trackers_end(w); t++) {
        paging_close(&t->paging);
        query_file_close(&t->file);
    }
    sql_report_close(&s->report);
    sql_close(s->database.connection);
    schema_version_drop(s->facts.schema);
    sql_answer_free(&s->answer);
    sql_answer_free(&s->loaded[0]);
    sql_answer_free(&s->loaded[1]);
    query_page_close(&s->page);
    arena_close(&s->arena);
    buf_free(&w->metrics);
    (void)pthread_mutex_destroy(&w->mutex);
    free(w->trackers);
    free(w);
}
