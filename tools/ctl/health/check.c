/* check: reports the cluster's health and checks each shard's rows for consistency. */
#include "check.h"

#include "commands.h"
#include "probe.h"
#include "session.h"
#include "show.h"

#include <base/clock.h>

#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

static void wait_ms(long ms)
{
    struct timespec t = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    (void)nanosleep(&t, NULL);
}

int health_look(const struct options *o, struct findings *out)
{
    static struct cluster_status status_polls[2];
    int rc = cluster_status_open(&status_polls[0], o, true);
    bool is_clear = false;
    if (rc == EXIT_OK)
        health_check(&status_polls[0], NULL, out);
    for (int look = 1; look < HEALTH_LOOKS_MAX && rc == EXIT_OK && out->n > 0 && !is_clear;
         look++) {
        struct cluster_status *before = &status_polls[(look - 1) % 2],
                              *now = &status_polls[look % 2];
        struct findings again = {0};
        wait_ms(HEALTH_AGAIN_MS);
        cluster_status_close(now); /* the one before the last */
        rc = cluster_status_open(now, o, true);
        if (rc == EXIT_OK) {
            health_check(now, before, &again);
            is_clear = findings_confirm(out, &again);
        }
        findings_close(&again);
    }
    if (rc == EXIT_OK)
        warnings_note(&status_polls[0], out);
    cluster_status_close(&status_polls[0]);
    cluster_status_close(&status_polls[1]);
    return rc;
}

/* --- telling --- */

/* `data` may be NULL. */
static const struct oneid_findings *findings_of(const struct oneid_result *data)
{
    return data ? oneid_result_findings(data) : NULL;
}

bool is_consistent(const struct oneid_result *data)
{
    const struct oneid_findings *f = findings_of(data);
    return f && f->n_findings == 0 && !oneid_result_is_partial(data);
}

void data_check_emit(struct emit *e, const struct oneid_result *data)
{
    emit_array(e, "findings");
    const struct oneid_findings *f = findings_of(data);
    for (size_t i = 0; f && i < f->n_findings; i++)
        emit_string(e, NULL, f->findings[i]);
    emit_end(e);
    if (f && f->left_out[0])
        emit_string(e, "cross_check_left_out", f->left_out);
}

void data_check_show(const struct oneid_result *data)
{
    const struct oneid_findings *f = findings_of(data);
    for (size_t i = 0; f && i < f->n_findings; i++)
        (void)printf("data: %s\n", f->findings[i]);
    if (f && f->n_across > 0)
        (void)printf(
            "    remedy: the shards disagree, as after a lost log or copies of different age. "
            "`oneidctl fix` mends this; see docs/recovery.md#data-checks\n");
    if (f && f->left_out[0])
        (void)printf("note: the check across shards was left out: %s\n", f->left_out);
}

/* `quick`: the row check was skipped. */
static void emit_all(const struct findings *f, const struct oneid_result *data, bool quick)
{
    struct emit e;
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_bool(&e, "ok", f->n == 0 && (quick || is_consistent(data)));
    findings_emit(&e, f);
    data_check_emit(&e, data);
    emit_bool(&e, "partial", !quick && (!findings_of(data) || oneid_result_is_partial(data)));
    emit_end(&e);
}

void health_show(const struct findings *f)
{
    for (size_t i = 0; i < f->n; i++)
        (void)printf("%s: %s\n    remedy: %s\n", finding_name(f->list[i].kind), f->list[i].what,
                     f->list[i].remedy);
}

static void show_all(const struct findings *f, const struct oneid_result *data)
{
    health_show(f);
    if (f->n == 0)
        (void)printf("ok: routers, nodes and shards are healthy\n");
    warnings_show(stdout, f);
    data_check_show(data);
    if (is_consistent(data))
        (void)printf("ok: the data of all shards is consistent\n");
}

static int check_quickly(const struct options *o)
{
    struct findings f = {0};
    int rc = health_look(o, &f);
    if (rc == EXIT_OK && o->json)
        emit_all(&f, NULL, true);
    else if (rc == EXIT_OK)
        show_all(&f, NULL);
    rc = rc == EXIT_OK && f.n > 0 ? EXIT_PROBLEM : rc;
    findings_close(&f);
    return rc;
}

/* --- the data checks --- */

static void show_progress(const struct oneid_findings *f)
{
    double part = f->rows ? (double)f->checked_rows / (double)f->rows : 0;
    (void)fprintf(stderr, "\r%5.1f%%  %" PRIu64 " of %" PRIu64 " rows, %zu shards left\033[K",
                  part * 100, f->checked_rows, f->rows, f->n_pending);
}

/* A shard did not answer in time, perhaps during an election. */
static bool is_unanswered(const struct oneid_result *r)
{
    enum oneid_code code = oneid_result_code(r);
    return code == ONEID_ERR_TIMEOUT || code == ONEID_ERR_UNAVAILABLE || oneid_result_is_partial(r);
}

/* One timeout after a progress report must not discard minutes of work. */
struct oneid_result *data_check_run(struct oneid_client *c)
{
    bool shows = isatty(STDERR_FILENO) == 1, may_fail = false;
    msec_t began = clock_mono_ms();
    for (uint32_t elapsed_ms = 0;; elapsed_ms = (uint32_t)(clock_mono_ms() - began) + 1) {
        struct oneid_result *r = session_wait(oneid_check(c, elapsed_ms, 0));
        const struct oneid_findings *f = oneid_result_findings(r);
        bool is_pending = f && f->n_pending > 0;
        if (!is_pending && !(may_fail && is_unanswered(r))) {
            (void)fputs(shows && elapsed_ms ? "\r\033[K" : "", stderr);
            return r;
        }
        may_fail = is_pending;
        if (is_pending && shows)
            show_progress(f);
        oneid_result_free(r);
    }
}

/* The data check would wait for a checkpoint of that node. */
static bool has_hanging_disk(const struct findings *f)
{
    for (size_t i = 0; i < f->n; i++) {
        if (f->list[i].kind == FINDING_DISK_HANGS)
            return true;
    }
    return false;
}

int run_check(const struct options *o)
{
    if (o->quick)
        return check_quickly(o);
    struct findings f = {0};
    struct session s = {0};
    int rc = health_look(o, &f);
    if (rc == EXIT_OK && has_hanging_disk(&f)) {
        if (o->json)
            emit_all(&f, NULL, false);
        else
            show_all(&f, NULL);
        (void)fputs("the data was not checked, because a disk hangs\n", stderr);
        rc = EXIT_PROBLEM;
    }
    if (rc == EXIT_OK)
        rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *data = data_check_run(s.client);
        if (o->json)
            emit_all(&f, data, false);
        else
            show_all(&f, data);
        rc = result_check(data);
        if (f.n > 0 || !is_consistent(data))
            rc = EXIT_PROBLEM;
        oneid_result_free(data);
    }
    session_close(&s);
    findings_close(&f);
    return rc;
}
