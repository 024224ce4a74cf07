/* fix, leader: commands that resolve findings. */
#include "check.h"
#include "commands.h"
#include "data_check.h"
#include "mends.h"
#include "session.h"

#include <stdio.h>
#include <stdlib.h>

/* --- leader --- */

/* Parses a whole number up to `max`; -1 on error. */
static long number_of(const char *text, long max)
{
    char *end;
    long v = strtol(text, &end, 10);
    return *text >= '0' && *text <= '9' && *end == '\0' && v <= max ? v : -1;
}

static int run_leader(const struct options *o)
{
    struct session s;
    long shard = number_of(o->args[0], UINT16_MAX), node = number_of(o->args[1], UINT16_MAX);
    if (shard < 0 || node < 1) {
        complain("leader: expected the number of a shard and of a node");
        return EXIT_USAGE;
    }
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r =
            session_wait(oneid_lead(s.client, (uint16_t)shard, (uint16_t)node, 0));
        rc = result_check(r);
        if (rc == EXIT_OK && !o->json)
            (void)printf("leadership of shard %ld is moving to node %ld\n", shard, node);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

/* --- fix --- */

/* True: the remedy was requested. The next check shows whether it helped. */
static bool act(struct session *s, const struct finding *f, uint32_t deadline_ms)
{
    uint16_t shard = (uint16_t)(f->shard - 1);
    struct oneid_result *r;
    if (f->fix == FIX_LEADER)
        r = session_wait(oneid_lead(s->client, shard, f->node, deadline_ms));
    else if (f->fix == FIX_RESYNC)
        r = session_wait(oneid_resync(s->client, shard, f->node, deadline_ms));
    else
        r = session_wait(oneid_refresh(s->client, deadline_ms)); /* also syncs the saved segments */
    bool done = oneid_result_code(r) == ONEID_OK;
    if (!done)
        complain("%s: %s", finding_name(f->kind), oneid_result_text(r));
    oneid_result_free(r);
    return done;
}

static size_t act_on_all(const struct options *o, const struct time_budget *b,
                         const struct findings *f)
{
    struct session s;
    size_t n = 0, restarts = 0;
    if (session_open(&s, o) == EXIT_OK) {
        for (size_t i = 0; i < f->n && budget_left_ms(b) > 0; i++) {
            if (f->list[i].fix == FIX_RESYNC && restarts++ > 0)
                continue; /* restarting two nodes at once would cost every majority */
            if (f->list[i].fix == FIX_NONE ||
                !act(&s, &f->list[i], budget_request_ms(b, b->request_ms)))
                continue;
            n++;
            if (!o->json)
                (void)printf("asked for: %s\n", f->list[i].what);
        }
    }
    session_close(&s);
    return n;
}

/* Checks the data, and again after mending it. Begins the JSON object if there is something to
 * mend, because that list may be long. Returns the number of mends. */
static size_t look_at_data(const struct options *o, const struct time_budget *b, struct emit *e,
                           struct data_check *data, bool *has_begun)
{
    struct session s = {0};
    size_t n_mended = 0;
    if (!o->quick && session_open(&s, o) == EXIT_OK)
        data_check_run(data, s.client, b);
    const struct oneid_findings *f = data_check_findings(data);
    if (f && f->n_across > 0) {
        *has_begun = o->json;
        if (o->json) {
            emit_object(e, NULL);
            emit_array(e, "mended");
        }
        n_mended = mends_run(s.client, b, o->json ? e : NULL);
        if (o->json)
            emit_end(e);
        data_check_close(data);
        data_check_run(data, s.client, b);
    }
    session_close(&s);
    return n_mended;
}

/* The data comes first, and leaves time for the findings about the cluster. */
static struct time_budget share_of_data(struct time_budget b)
{
    enum { CLUSTER_MS = 10000 };
    msec_t half_ms = budget_left_ms(&b) / 2;
    b.end_ms -= half_ms < CLUSTER_MS ? half_ms : CLUSTER_MS;
    return b;
}

static void emit_left(struct emit *e, size_t n_done, const struct findings *left,
                      const struct data_check *data, bool is_well)
{
    emit_bool(e, "ok", is_well);
    emit_unsigned(e, "acts", n_done);
    emit_array(e, "left");
    for (size_t i = 0; i < left->n; i++)
        finding_emit(e, &left->list[i]);
    emit_end(e);
    data_check_emit(e, data);
}

static int run_fix(const struct options *o)
{
    struct findings f = {0}, left = {0};
    struct emit e;
    struct data_check data = {0};
    struct time_budget b = budget_of_options(o);
    bool has_begun = false;
    emit_init(&e, stdout);
    b.ticker = ticker_open("fix");
    struct time_budget share = share_of_data(b);
    size_t n_mended = look_at_data(o, &share, &e, &data, &has_begun);
    int rc = health_look_within(o, &b, &f);
    size_t n = rc == EXIT_OK && f.n > 0 ? act_on_all(o, &b, &f) : 0;
    bool looks_again = n > 0 && budget_left_ms(&b) >= HEALTH_AGAIN_MS;
    if (looks_again)
        rc = health_look_within(o, &b, &left);
    ticker_close(b.ticker);
    const struct findings *now = looks_again ? &left : &f;
    bool is_well = now->n == 0 && (o->quick || data_check_is_consistent(&data));
    if (o->json && (rc == EXIT_OK || has_begun)) {
        if (!has_begun)
            emit_object(&e, NULL);
        emit_left(&e, n + n_mended, now, &data, is_well && rc == EXIT_OK);
        emit_end(&e);
    }
    if (rc == EXIT_OK && !o->json) {
        if (is_well)
            (void)printf("ok: nothing is left to fix\n");
        health_show(now);
        data_check_show(&data);
    }
    if (!is_well)
        rc = EXIT_PROBLEM;
    data_check_close(&data);
    findings_close(&f);
    findings_close(&left);
    return rc;
}

COMMAND(FIX_COMMAND, "fix", "", "Apply the automatic fixes for the findings of check",
        .run = run_fix, .about = CHECK_ABOUT, .shared = CHECK_OPTIONS);

COMMAND(LEADER_COMMAND, "leader", "SHARD NODE", "Transfer the leadership of a shard to a node",
        .run = run_leader, .n_args = 2);
