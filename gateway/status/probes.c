#include "probes.h"

#include "direct.h"

#include <base/alloc.h>
#include <http/mirror.h>

#include <stdio.h>
#include <stdlib.h>

enum { DEADLINE_MS = 1500 }; /* a router waits a second for a silent node */

struct probe;
struct question {
    struct probe *probe;
    enum router_result slot;
};

struct probe {
    struct probes *all;
    const char *endpoint;
    struct direct direct;
    struct question questions[ROUTER_RESULTS];
    struct router_state *state; /* in the look under way */
};

struct probes {
    const struct gateway *g;
    const struct cluster_config *config;
    bool has_asked_schemas, has_asked_campaigns; /* in this look */
    struct cluster_status *look;                 /* NULL: none is under way */
    size_t n_open;                               /* its calls */
    probes_cb done;
    void *ctx;
    size_t n;
    struct probe list[];
};

static void on_result(void *ctx, const struct oneid_result *r)
{
    const struct question *q = ctx;
    q->probe->state->results[q->slot] = oneid_result_copy(r);
    if (q->slot == ROUTER_STATUS)
        q->probe->state->heard_ms = clock_wall_ms();
    q->probe->all->n_open--;
}

static void finish(struct probes *p)
{
    struct cluster_status *v = p->look;
    for (struct router_state *r = v->routers; r < v->routers + v->n_routers; r++)
        v->n_answers += r->answers;
    p->look = NULL;
    p->done(p->ctx, v);
}

static void ask(struct probe *r, enum router_result slot, struct oneid_call *call)
{
    r->questions[slot] = (struct question){r, slot};
    if (oneid_then(call, on_result, &r->questions[slot]) == ONEID_OK)
        r->all->n_open++;
    else
        (void)snprintf(r->state->text, sizeof r->state->text, "%s", oneid_error_text());
}

/* The schema's history may be long, so one router is asked, and only if the file differs. */
static void read_results(struct probes *p)
{
    for (struct probe *r = p->list; r < p->list + p->n; r++) {
        if (r->state->results[ROUTER_STATUS])
            router_state_read(r->state);
        struct oneid_call *page =
            p->has_asked_campaigns && !r->state->has_asked_campaigns
                ? NULL
                : router_state_ask_campaigns(r->state, r->direct.client, DEADLINE_MS);
        if (page) {
            p->has_asked_campaigns = true;
            ask(r, ROUTER_CAMPAIGNS, page);
            direct_send(&r->direct);
        }
        if (p->has_asked_schemas || !router_state_has_other_schema(r->state, p->config))
            continue;
        p->has_asked_schemas = true;
        ask(r, ROUTER_SCHEMAS, oneid_schema_history(r->direct.client, DEADLINE_MS));
        direct_send(&r->direct);
    }
}

static void on_polled(void *ctx)
{
    struct probes *p = ctx;
    if (!p->look || p->n_open > 0)
        return;
    read_results(p);
    if (p->n_open == 0)
        finish(p);
}

/* All questions go out together, so a router, a node and a shard that are down cost one wait. */
void probes_look(struct probes *p, probes_cb done, void *ctx)
{
    p->look = zalloc_or_abort(sizeof *p->look);
    p->look->is_of_gateway = true;
    p->has_asked_schemas = p->has_asked_campaigns = false;
    p->done = done;
    p->ctx = ctx;
    for (struct probe *r = p->list; r < p->list + p->n; r++) {
        r->state = &p->look->routers[p->look->n_routers++];
        r->state->endpoint = r->endpoint;
        r->state->asked_ms = clock_wall_ms();
        ask(r, ROUTER_STATUS, oneid_status(r->direct.client, DEADLINE_MS));
        ask(r, ROUTER_MAP, oneid_nodes(r->direct.client, true, DEADLINE_MS));
        ask(r, ROUTER_STATS, oneid_stats(r->direct.client, DEADLINE_MS));
        ask(r, ROUTER_BOOKMARKS, oneid_bookmarks(r->direct.client, NULL, DEADLINE_MS));
        ask(r, ROUTER_AUTOMATIONS, oneid_automations(r->direct.client, NULL, DEADLINE_MS));
        if (mirror_count(p->g->mirror, ONEID_ENTRY_WEBHOOK) > 0)
            ask(r, ROUTER_WEBHOOKS,
                oneid_directory_get(r->direct.client, ONEID_ENTRY_WEBHOOK, NULL, DEADLINE_MS));
        direct_send(&r->direct);
    }
}

enum error_code probes_open(const struct gateway *g, const struct cluster_config *config,
                            struct probes **out, struct error *err)
{
    struct probes *p = zalloc_or_abort(sizeof *p + config->n_routers * sizeof *p->list);
    enum error_code rc = ERR_OK;
    p->g = g;
    p->config = config;
    while (rc == ERR_OK && p->n < config->n_routers) {
        const struct cluster_router *router = &config->routers[p->n];
        struct probe *r = &p->list[p->n++];
        *r = (struct probe){
            .all = p, .endpoint = router->listen, .direct = {.polled = on_polled, .ctx = p}};
        rc = direct_open(&r->direct, g, router, ROUTER_RESULTS, err);
    }
    if (rc != ERR_OK)
        probes_close(p);
    *out = rc == ERR_OK ? p : NULL;
    return rc;
}

void probes_close(struct probes *p)
{
    if (!p)
        return;
    for (struct probe *r = p->list; r < p->list + p->n; r++)
        direct_close(&r->direct);
    if (p->look)
        cluster_status_close(p->look);
    free(p->look);
    free(p);
}
