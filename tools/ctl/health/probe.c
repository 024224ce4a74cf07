#include "probe.h"

#include "session.h"

#include <base/alloc.h>
#include <base/clock.h>
#include <oneid/directory.h>

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { PROBE_MS = 3000 }; /* per router, if there are several */
enum { AT_ONCE = 64 };    /* routers; each takes several descriptors */
enum { LATE_MS = 250 }; /* for a request after the limit, which a healthy router answers at once */

struct probe {
    struct router_state *router;
    const struct cluster_config *file; /* NULL: none */
    struct session session;            /* without a client: the router is not asked */
    bool wants_stats, has_thread;
    uint32_t limit_ms; /* of all its requests; 0: each has the session's deadline */
    pthread_t thread;
};

static uint32_t time_left(const struct probe *p, msec_t began)
{
    msec_t left_ms = began + p->limit_ms - clock_mono_ms();
    return p->limit_ms == 0 ? 0 : left_ms > LATE_MS ? (uint32_t)left_ms : LATE_MS;
}

/* The stats go out with the status, so a silent node and a silent shard cost one wait. */
static void *ask(void *probe)
{
    const struct probe *p = probe;
    struct router_state *r = p->router;
    struct oneid_client *c = p->session.client;
    msec_t began = clock_mono_ms();
    r->asked_ms = clock_wall_ms();
    struct oneid_call *status = oneid_status(c, 0);
    struct oneid_call *stats = p->wants_stats ? oneid_stats(c, 0) : NULL;
    r->results[ROUTER_STATUS] = session_wait(status);
    r->heard_ms = clock_wall_ms();
    router_state_read(r);
    if (r->answers && !router_state_waits(r))
        r->results[ROUTER_MAP] = session_wait(oneid_nodes(c, true, time_left(p, began)));
    else if (stats)
        (void)oneid_cancel(c, oneid_call_number(stats));
    if (stats)
        r->results[ROUTER_STATS] = session_wait(stats);
    router_state_read(r);
    if (r->serves) {
        struct oneid_call *automations = oneid_automations(c, NULL, time_left(p, began));
        r->results[ROUTER_BOOKMARKS] = session_wait(oneid_bookmarks(c, NULL, time_left(p, began)));
        r->results[ROUTER_AUTOMATIONS] = session_wait(automations);
        if (session_may_be_admin(&p->session))
            r->results[ROUTER_WEBHOOKS] = session_wait(
                oneid_directory_get(c, ONEID_ENTRY_WEBHOOK, NULL, time_left(p, began)));
    }
    if (router_state_has_other_schema(r, p->file))
        r->results[ROUTER_SCHEMAS] = session_wait(oneid_schema_history(c, time_left(p, began)));
    router_state_read(r);
    for (struct oneid_call *page; (page = router_state_ask_campaigns(r, c, time_left(p, began)));)
        r->results[ROUTER_CAMPAIGNS] = session_wait(page);
    return NULL;
}

/* False: the router is not asked, because of a local problem that has been reported. */
static bool open_probe(struct probe *p, const struct options *o, bool has_others, bool has_limit)
{
    struct options mine = *o;
    if (has_others && mine.deadline_ms > PROBE_MS)
        mine.deadline_ms = PROBE_MS;
    mine.routers[0] = p->router->endpoint;
    mine.n_routers = 1;
    p->limit_ms = has_limit ? mine.deadline_ms : 0;
    if (session_open(&p->session, &mine) == EXIT_OK)
        return true;
    (void)snprintf(p->router->text, sizeof p->router->text, "cannot be asked");
    return false;
}

/* A client works only while a thread waits for it. False: no router was asked. */
static bool ask_some(struct cluster_status *v, size_t first, const struct options *o, bool stats,
                     bool has_limit)
{
    size_t n = v->n_routers - first < AT_ONCE ? v->n_routers - first : AT_ONCE;
    struct probe *probes = zalloc_or_abort(n * sizeof *probes);
    bool has_asked = false;
    for (size_t i = 0; i < n; i++) {
        probes[i] = (struct probe){
            .router = &v->routers[first + i], .file = v->config, .wants_stats = stats};
        has_asked |= open_probe(&probes[i], o, v->n_routers > 1, has_limit);
    }
    for (struct probe *p = probes + 1; p < probes + n; p++)
        p->has_thread = p->session.client && pthread_create(&p->thread, NULL, ask, p) == 0;
    for (struct probe *p = probes; p < probes + n; p++) {
        if (p->has_thread)
            (void)pthread_join(p->thread, NULL);
        else if (p->session.client)
            (void)ask(p);
    }
    for (struct probe *p = probes; p < probes + n; p++) {
        v->n_answers += p->router->answers;
        session_close(&p->session);
    }
    free(probes);
    return has_asked;
}

static int open_status(struct cluster_status *v, const struct options *o, bool stats,
                       bool has_limit)
{
    *v = (struct cluster_status){0};
    for (size_t i = 0; i < o->n_routers; i++)
        v->routers[v->n_routers++].endpoint = o->routers[i];
    if (v->n_routers == 0) {
        v->config = session_config(o);
        if (!v->config)
            return EXIT_PROBLEM;
        if (!v->config->security.plain) /* a probe reports a failure */
            (void)trust_read(v->config->security.allowed, &v->allowed, NULL);
        for (size_t i = 0; i < v->config->n_routers; i++)
            v->routers[v->n_routers++].endpoint = v->config->routers[i].listen;
    }
    struct options share = *o;
    if (has_limit && v->n_routers > AT_ONCE)
        share.deadline_ms = o->deadline_ms / (uint32_t)((v->n_routers + AT_ONCE - 1) / AT_ONCE) + 1;
    bool has_asked = false;
    for (size_t first = 0; first < v->n_routers; first += AT_ONCE)
        has_asked |= ask_some(v, first, &share, stats, has_limit);
    if (has_asked)
        return EXIT_OK;
    cluster_status_close(v);
    return EXIT_PROBLEM;
}

int cluster_status_open(struct cluster_status *v, const struct options *o, bool stats)
{
    return open_status(v, o, stats, false);
}

int cluster_status_open_within(struct cluster_status *v, const struct options *o, uint32_t limit_ms)
{
    struct options limited = *o;
    limited.deadline_ms = limit_ms;
    return open_status(v, &limited, true, true);
}
