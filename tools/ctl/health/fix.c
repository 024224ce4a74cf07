/* fix, leader: commands that resolve findings. */
#include "commands.h"
#include "health.h"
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

/* NULL: skipped, or no router answers. */
static struct oneid_result *look_at_copies(const struct options *o)
{
    struct session s = {0};
    struct oneid_result *data = NULL;
    if (!o->quick && session_open(&s, o) == EXIT_OK)
        data = data_check_run(s.client);
    session_close(&s);
    return data;
}

static void emit_left(size_t n_done, const struct findings *left, const struct oneid_result *data,
                      bool is_well)
{
    struct emit e;
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_bool(&e, "ok", is_well);
    emit_unsigned(&e, "acts", n_done);
    emit_array(&e, "left");
    for (size_t i = 0; i < left->n; i++)
        finding_emit(&e, &left->list[i]);
    emit_end(&e);
    data_check_emit(&e, data);
    emit_end(&e);
}

int run_fix(const struct options *o)
{
    struct findings f = {0}, left = {0};
    struct oneid_result *data = look_at_copies(o);
    int rc = health_look(o, &f);
    size_t n = rc == EXIT_OK && f.n > 0 ? act_on_all(o, &f) : 0;
    if (n > 0)
        rc = health_look(o, &left);
    const struct findings *now = n > 0 ? &left : &f;
    bool is_well = now->n == 0 && (o->quick || is_consistent(data));
    if (rc == EXIT_OK && o->json)
        emit_left(n, now, data, is_well);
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
