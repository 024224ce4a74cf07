#include "looks.h"

#include <base/alloc.h>
#include <base/clock.h>

#include <stdlib.h>

enum { DEADLINE_MS = 1500 }; /* a router waits a second for a silent node */

static int open_router(struct looks *l, const struct options *o, const char *endpoint)
{
    struct look_router *r = &l->routers[l->n_routers++];
    struct options mine = *o;
    mine.deadline_ms = o->has_deadline ? o->deadline_ms : DEADLINE_MS;
    mine.routers[0] = r->endpoint = endpoint;
    mine.n_routers = 1;
    return session_open(&r->session, &mine);
}

int looks_open(struct looks *l, const struct options *o)
{
    _Static_assert((int)ROUTERS_MAX <= CLUSTER_ROUTERS_MAX, "each --router has a place");
    l->config = o->n_routers ? NULL : session_config(o);
    int rc = o->n_routers || l->config ? EXIT_OK : EXIT_PROBLEM;
    for (size_t i = 0; rc == EXIT_OK && i < o->n_routers; i++)
        rc = open_router(l, o, o->routers[i]);
    for (size_t i = 0; rc == EXIT_OK && l->config && i < l->config->n_routers; i++)
        rc = open_router(l, o, l->config->routers[i].listen);
    return rc;
}

static void forget(struct cluster_status *v)
{
    if (v)
        cluster_status_close(v);
    free(v);
}

void looks_close(struct looks *l)
{
    for (size_t i = 0; i < l->n_routers; i++)
        session_close(&l->routers[i].session);
    forget(l->next);
    forget(l->now);
    forget(l->before);
    cluster_config_close(l->config);
}

static void on_result(void *question, const struct oneid_result *r)
{
    const struct look_question *q = question;
    q->state->results[q->slot] = oneid_result_copy(r);
    q->state->heard_ms = clock_wall_ms();
    q->all->n_open--;
}

static void ask(struct look_question *q, struct oneid_call *call)
{
    if (oneid_then(call, on_result, q) == ONEID_OK)
        q->all->n_open++;
    else
        (void)snprintf(q->state->text, sizeof q->state->text, "%s", oneid_error_text());
}

void looks_begin(struct looks *l)
{
    l->next = zalloc_or_abort(sizeof *l->next);
    for (struct look_router *r = l->routers; r < l->routers + l->n_routers; r++) {
        struct router_state *state = &l->next->routers[l->next->n_routers++];
        state->endpoint = r->endpoint;
        state->asked_ms = state->heard_ms = clock_wall_ms();
        r->questions[0] = (struct look_question){l, state, ROUTER_STATUS};
        r->questions[1] = (struct look_question){l, state, ROUTER_MAP};
        ask(&r->questions[0], oneid_status(r->session.client, 0));
        ask(&r->questions[1], oneid_nodes(r->session.client, true, 0));
    }
}

void looks_watch(struct looks *l, struct pollfd *fds, int *timeout_ms)
{
    for (size_t i = 0; i < l->n_routers; i++) {
        struct oneid_client *c = l->routers[i].session.client;
        fds[i] = (struct pollfd){.fd = oneid_fd(c), .events = POLLIN};
        int ms = oneid_next_timeout_ms(c);
        *timeout_ms = ms >= 0 && ms < *timeout_ms ? ms : *timeout_ms;
    }
}

bool looks_run(struct looks *l)
{
    for (size_t i = 0; i < l->n_routers; i++)
        (void)oneid_poll(l->routers[i].session.client, 0);
    if (!l->next || l->n_open > 0)
        return false;
    for (struct router_state *r = l->next->routers; r < l->next->routers + l->n_routers; r++) {
        if (r->results[ROUTER_STATUS])
            router_state_read(r);
        l->next->n_answers += r->answers;
    }
    forget(l->before);
    l->before = l->now;
    l->now = l->next;
    l->next = NULL;
    return true;
}
