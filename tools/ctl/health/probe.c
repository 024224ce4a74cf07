#include "probe.h"

#include "session.h"

#include <base/clock.h>

#include <stdio.h>

enum { PROBE_MS = 3000 }; /* per router, if there are several */

/* False: the router was not asked, because of a local problem that has been reported. */
static bool probe(struct cluster_status *v, const struct options *o, struct router_state *r,
                  bool stats)
{
    struct options mine = *o;
    struct session s = {0};
    if (v->n_routers > 1 && mine.deadline_ms > PROBE_MS)
        mine.deadline_ms = PROBE_MS;
    mine.routers[0] = r->endpoint;
    mine.n_routers = 1;
    if (session_open(&s, &mine) != EXIT_OK) {
        (void)snprintf(r->text, sizeof r->text, "cannot be asked");
        session_close(&s);
        return false;
    }
    r->asked_ms = clock_wall_ms();
    r->results[ROUTER_STATUS] = session_wait(oneid_status(s.client, 0));
    r->heard_ms = clock_wall_ms();
    router_state_read(r);
    v->n_answers += r->answers;
    bool has_map = r->answers && !router_state_waits(r);
    if (has_map)
        r->results[ROUTER_MAP] = session_wait(oneid_nodes(s.client, true, 0));
    if (has_map && stats)
        r->results[ROUTER_STATS] = session_wait(oneid_stats(s.client, 0));
    router_state_read(r);
    if (r->serves)
        r->results[ROUTER_BOOKMARKS] = session_wait(oneid_bookmarks(s.client, NULL, 0));
    router_state_read(r);
    session_close(&s);
    return true;
}

int cluster_status_open(struct cluster_status *v, const struct options *o, bool stats)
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
    bool has_asked = false;
    for (size_t i = 0; i < v->n_routers; i++)
        has_asked = probe(v, o, &v->routers[i], stats) || has_asked;
    if (has_asked)
        return EXIT_OK;
    cluster_status_close(v);
    return EXIT_PROBLEM;
}
