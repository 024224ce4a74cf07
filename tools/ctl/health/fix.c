/* fix, leader: commands that resolve findings. */
#include "check.h"
#include "commands.h"
#include "mends.h"
#include "session.h"
#include "show.h"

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

int run_leader(const struct options *o)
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
static bool act(struct session *s, const struct finding *f)
{
    uint16_t shard = (uint16_t)(f->shard - 1);
    struct oneid_result *r;
    if (f->fix == FIX_LEADER)
        r = session_wait(oneid_lead(s->client, shard, f->node, 0));
    else if (f->fix == FIX_RESYNC)
        r = session_wait(oneid_resync(s->client, shard, f->node, 0));
    else
        r = session_wait(oneid_refresh(s->client, 0)); /* also syncs the saved segments */
    bool done = oneid_result_code(r) == ONEID_OK;
    if (!done)
        complain("%s: %s", finding_name(f->kind), oneid_result_text(r));
    oneid_result_free(r);
    return done;
}

static size_t act_on_all(const struct options *o, const struct findings *f)
{
    struct session s;
    size_t n = 0, restarts = 0;
    if (session_open(&s, o) == EXIT_OK) {
        for (size_t i = 0; i < f->n; i++) {
            if (f->list[i].fix == FIX_RESYNC && restarts++ > 0)
                continue; /* restarting two nodes at once would cost every majority */
            if (f->list[i].fix == FIX_NONE || !act(&s, &f->list[i]))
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
 * mend, because that list may be long. NULL: skipped, or no router answers. */
static struct oneid_result *look_at_data(const struct options *o, struct emit *e, size_t *n_mended,
                                         bool *has_begun)
{
    struct session s = {0};
    struct oneid_result *data = NULL;
    if (!o->quick && session_open(&s, o) == EXIT_OK)
        data = data_check_run(s.client);
    const struct oneid_findings *f = data ? oneid_result_findings(data) : NULL;
    if (f && f->n_across > 0) {
        *has_begun = o->json;
        if (o->json) {
            emit_object(e, NULL);
            emit_array(e, "mended");
        }
        *n_mended = mends_run(s.client, o->json ? e : NULL);
        if (o->json)
            emit_end(e);
        oneid_result_free(data);
        data = data_check_run(s.client);
    }
    session_close(&s);
    return data;
}

static void emit_left(struct emit *e, size_t n_done, const struct findings *left,
                      const struct oneid_result *data, bool is_well)
{
    emit_bool(e, "ok", is_well);
    emit_unsigned(e, "acts", n_done);
    emit_array(e, "left");
    for (size_t i = 0; i < left->n; i++)
        finding_emit(e, &left->list[i]);
    emit_end(e);
    data_check_emit(e, data);
}

int run_fix(const struct options *o)
{
    struct findings f = {0}, left = {0};
    struct emit e;
    size_t n_mended = 0;
    bool has_begun = false;
    emit_init(&e, stdout);
    struct oneid_result *data = look_at_data(o, &e, &n_mended, &has_begun);
    int rc = health_look(o, &f);
    size_t n = rc == EXIT_OK && f.n > 0 ? act_on_all(o, &f) : 0;
    if (n > 0)
        rc = health_look(o, &left);
    const struct findings *now = n > 0 ? &left : &f;
    bool is_well = now->n == 0 && (o->quick || is_consistent(data));
    if (o->json && (rc == EXIT_OK || has_begun)) {
        if (!has_begun)
            emit_object(&e, NULL);
        emit_left(&e, n + n_mended, now, data, is_well && rc == EXIT_OK);
        emit_end(&e);
    }
    if (rc == EXIT_OK && !o->json) {
        if (is_well)
            (void)printf("ok: nothing is left to fix\n");
        health_show(now);
        data_check_show(data);
    }
    if (!is_well)
        rc = EXIT_PROBLEM;
    oneid_result_free(data);
    findings_close(&f);
    findings_close(&left);
    return rc;
}
