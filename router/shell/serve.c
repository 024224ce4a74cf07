#include "serve.h"

#include "audit_file.h"
#include "exporter.h"
#include "job_files.h"

#include <base/hash.h>
#include <core/router.h>
#include <net/hash_key.h>
#include <net/libzmq.h>
#include <net/security.h>
#include <net/setup.h>
#include <proto/convoy.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TURN_MESSAGES = 256 }; /* from each node, and from all clients */

struct node_link {
    node_id node;
    struct link *link;     /* NULL: the inner one */
    unsigned endings;      /* as the core was last told */
    bool is_up;            /* likewise */
    struct convoy queries; /* of this turn */
};

struct serve {
    const struct cluster_config *config;
    uint16_t id;
    uint32_t generation;
    struct router *router;
    struct net *net;
    struct server *server;
    struct inner_link *inner; /* NULL: the process has no node */
    uint64_t dropped;         /* by the server, as the core was last told */
    struct node_link links[CLUSTER_NODES_MAX];
    size_t n_links;
    uint16_t place_of[UINT16_MAX + 1]; /* in `links`, by node */
    struct inbox *stop_inbox;
    struct outbox *stop_outbox;
    struct audit_file *audit;
    struct job_files jobs;
    struct exporter exporter;
    struct http_server *http; /* NULL: the cluster file has no port for it */
};

/* --- effects --- */

static void send_client(void *ctx, uint64_t connection, struct bytes message)
{
    struct serve *s = ctx;
    audit_file_barrier(s->audit);
    (void)server_send_bytes(s->server, &(struct peer){connection}, message);
}

static struct node_link *link_of(struct serve *s, node_id node)
{
    size_t i = s->place_of[node];
    assert(i < s->n_links && s->links[i].node == node);
    return &s->links[i];
}

/* Like a link over TCP, it needs both keys on the list. */
static bool is_inner_up(const struct serve *s)
{
    return net_is_member(s->net) && net_is_member(s->inner->net);
}

/* If the link refuses them, they are lost as in the network: their gathers ask again. */
static void send_queries(struct node_link *l)
{
    struct bytes frame = convoy_end(&l->queries);
    if (frame.len > 0)
        (void)link_send_bytes(l->link, frame);
}

static bool send_node(void *ctx, node_id node, struct bytes message)
{
    struct serve *s = ctx;
    struct node_link *l = link_of(s, node);
    audit_file_barrier(s->audit);
    if (l->link && link_is_up(l->link) && convoy_add(&l->queries, MESSAGE_SHARD_QUERY, message))
        return true;
    send_queries(l); /* a CANCEL must not overtake them */
    if (l->link)
        return link_send_bytes(l->link, message);
    return is_inner_up(s) && s->inner->send(s->inner, message);
}

static enum error_code open_link(void *ctx, node_id node, const char *listen, struct error *err)
{
    struct serve *s = ctx;
    struct link *link = NULL;
    assert(s->n_links < CLUSTER_NODES_MAX);
    bool is_inner = s->inner && s->inner->node == node && strcmp(s->inner->listen, listen) == 0;
    enum error_code rc = net_know_node(s->net, listen, node, err);
    if (rc == ERR_OK && !is_inner)
        rc = link_open_unqueued(s->net, listen, &link, err);
    if (rc != ERR_OK)
        return rc;
    s->place_of[node] = (uint16_t)s->n_links;
    s->links[s->n_links++] = (struct node_link){.node = node, .link = link};
    return ERR_OK;
}

static void close_link(void *ctx, node_id node)
{
    struct serve *s = ctx;
    struct node_link *l = link_of(s, node);
    if (l->link)
        link_close(l->link);
    else
        s->inner->reset(s->inner);
    buf_free(&l->queries.frame);
    *l = s->links[--s->n_links];
    s->place_of[l->node] = (uint16_t)(l - s->links);
}

static struct budget budget_of_client(void *ctx, const struct router_client *c)
{
    struct serve *s = ctx;
    return security_budget(s->net, c->key);
}

static void note_excess(void *ctx, const struct router_client *c, enum excess excess)
{
    struct serve *s = ctx;
    security_note_excess(s->net, c->key, excess);
}

static void pause_key(void *ctx, const struct router_client *c, bool is_paused)
{
    struct serve *s = ctx;
    server_pause(s->server, c->key, &(struct peer){c->connection}, is_paused);
}

static bool is_congested(void *ctx, const struct router_client *c)
{
    struct serve *s = ctx;
    return server_is_congested(s->server, c->key, &(struct peer){c->connection});
}

static bool is_allowed(void *ctx, const struct router_client *c)
{
    struct serve *s = ctx;
    return security_allows(s->net, &(struct sender){c->roles, c->key}, c->roles);
}

static void note_denied(void *ctx, const struct router_client *c, unsigned role)
{
    struct serve *s = ctx;
    security_note_denied(s->net, &(struct sender){c->roles, c->key}, role);
}

static void name_key(void *ctx, const struct router_client *c, struct router_key_name *out)
{
    struct serve *s = ctx;
    (void)security_describe(s->net, &(struct sender){c->roles, c->key}, out->name,
                            out->fingerprint);
}

static struct key_terms key_terms(void *ctx, const struct router_client *c)
{
    struct serve *s = ctx;
    return security_terms(s->net, &(struct sender){c->roles, c->key});
}

static Oneid__V1__StatusSetup *setup(void *ctx, struct arena *arena)
{
    struct serve *s = ctx;
    return net_setup(s->net, s->config, arena);
}

static int audit(void *ctx, struct bytes line, enum audit_sync sync)
{
    struct serve *s = ctx;
    return audit_file_append(s->audit, line, sync);
}

static int audit_trouble(void *ctx)
{
    struct serve *s = ctx;
    return audit_file_trouble(s->audit);
}

static int audit_read(void *ctx, uint64_t end, struct buf *lines, uint64_t *offset)
{
    const struct serve *s = ctx;
    return audit_file_read(s->audit, end, lines, offset);
}

static int job_append(void *ctx, uint64_t job, enum job_file file, struct bytes data)
{
    struct serve *s = ctx;
    return job_files_append(&s->jobs, job, file, data);
}

static int job_read(void *ctx, uint64_t job, enum job_file file, uint64_t offset, size_t max,
                    struct buf *out)
{
    const struct serve *s = ctx;
    return job_files_read(&s->jobs, job, file, offset, max, out);
}

static int job_list(void *ctx, struct buf *jobs)
{
    const struct serve *s = ctx;
    return job_files_list(&s->jobs, jobs);
}

static enum error_code read_hash_key(void *ctx, const char *name, struct buf *out,
                                     struct error *err)
{
    struct serve *s = ctx;
    return hash_key_read(s->config, name, out, err);
}

static bool set_timezone(void *ctx, const char *zone)
{
    (void)ctx;
    return clock_set_timezone(zone) == 0;
}

static const struct router_ports PORTS = {.send_client = send_client,
                                          .send_node = send_node,
                                          .open_link = open_link,
                                          .close_link = close_link,
                                          .budget_of = budget_of_client,
                                          .note_excess = note_excess,
                                          .pause_key = pause_key,
                                          .is_congested = is_congested,
                                          .is_allowed = is_allowed,
                                          .note_denied = note_denied,
                                          .name_key = name_key,
                                          .key_terms = key_terms,
                                          .setup = setup,
                                          .audit = audit,
                                          .audit_trouble = audit_trouble,
                                          .audit_read = audit_read,
                                          .job_append = job_append,
                                          .job_read = job_read,
                                          .job_list = job_list,
                                          .read_hash_key = read_hash_key,
                                          .set_timezone = set_timezone};

/* --- events --- */

static struct router_time read_clocks(void)
{
    return (struct router_time){clock_mono_us(), clock_wall_ms()};
}

static bool receive(struct serve *s, const struct node_link *l, struct frame *f)
{
    return l->link ? link_recv(l->link, f) : s->inner->recv(s->inner, f);
}

static void take_replies(struct serve *s, const struct node_link *l)
{
    struct frame f = {0};
    for (int i = 0; i < TURN_MESSAGES && receive(s, l, &f); i++) {
        struct reader r;
        if (convoy_open(frame_bytes(&f), MESSAGE_SHARD_REPLY, &r)) {
            for (struct bytes reply; convoy_next(&r, &reply); i++)
                router_on_node(s->router, l->node, reply);
        } else {
            router_on_node(s->router, l->node, frame_bytes(&f));
        }
        frame_close(&f);
    }
}

static void report_link(struct serve *s, struct node_link *l)
{
    unsigned endings = l->link ? link_endings(l->link) : 0;
    bool is_up = l->link ? link_is_up(l->link) : is_inner_up(s);
    if (!l->link && l->is_up && !is_up)
        s->inner->reset(s->inner);
    if (endings != l->endings || (l->is_up && !is_up))
        router_on_link_ended(s->router, l->node);
    if (is_up && (endings != l->endings || !l->is_up))
        router_on_link_up(s->router, l->node);
    l->endings = endings;
    l->is_up = is_up;
}

static void take_requests(struct serve *s)
{
    struct peer peer;
    struct frame f = {0};
    for (int i = 0; i < TURN_MESSAGES && router_takes_messages(s->router); i++) {
        if (!server_recv(s->server, &peer, &f))
            break;
        struct sender sender = server_sender(s->server);
        struct router_client from = {peer.id, sender.key, sender.roles, NULL};
        router_on_client(s->router, &from, frame_bytes(&f));
        frame_close(&f);
    }
    while (server_take_closed(s->server, &peer))
        router_on_gone(s->router, &(struct router_client){.connection = peer.id,
                                                          .key = server_sender(s->server).key});
}

/* `waits`: the links, the stop signal, and the clients. False: stop. */
static bool wait_for_events(struct serve *s, struct waitable *waits, msec_t until_ms)
{
    size_t n = s->n_links;
    msec_t left_ms = until_ms - clock_mono_ms();
    for (size_t i = 0; i < n; i++) {
        struct link *link = s->links[i].link;
        waits[i] = (struct waitable){.link = link, .inbox = link ? NULL : s->inner->inbox};
    }
    waits[n] = (struct waitable){.inbox = s->stop_inbox};
    waits[n + 1] = (struct waitable){.server = s->server};
    (void)endpoint_wait(waits, router_takes_messages(s->router) ? n + 2 : n + 1,
                        left_ms > 0 ? left_ms : 0);
    return !waits[n].ready || !inbox_take(s->stop_inbox);
}

static msec_t run_turn(struct serve *s, const struct waitable *waits)
{
    uint64_t dropped = server_dropped(s->server);
    struct router_time now = read_clocks();
    router_begin_turn(s->router, now);
    router_on_dropped(s->router, dropped - s->dropped);
    s->dropped = dropped;
    for (size_t i = 0; i < s->n_links; i++) {
        if (waits[i].ready)
            take_replies(s, &s->links[i]);
        report_link(s, &s->links[i]);
    }
    if (waits[s->n_links + 1].ready)
        take_requests(s);
    msec_t due_ms = router_end_turn(s->router);
    for (size_t i = 0; i < s->n_links; i++)
        send_queries(&s->links[i]);
    if (s->inner)
        s->inner->flush(s->inner);
    job_files_sweep(&s->jobs, now.wall_ms);
    return due_ms;
}

/* A stop right after an import must not lose its last second of counts. */
static void report_last_counts(struct serve *s, struct waitable *waits)
{
    enum { PATIENCE_MS = 500, LOOK_MS = 2 };
    msec_t until_ms = clock_mono_ms() + PATIENCE_MS;
    while (!router_later_generation(s->router) && router_hasten_report(s->router) &&
           clock_mono_ms() < until_ms) {
        (void)wait_for_events(s, waits, clock_mono_ms() + LOOK_MS);
        (void)run_turn(s, waits);
    }
}

uint32_t serve_run(struct serve *s)
{
    struct waitable waits[CLUSTER_NODES_MAX + 2] = {{0}};
    msec_t due_ms = 0;
    while (!router_later_generation(s->router) && wait_for_events(s, waits, due_ms))
        due_ms = run_turn(s, waits);
    report_last_counts(s, waits);
    return router_later_generation(s->router);
}

void serve_stop(struct serve *s)
{
    (void)outbox_put(s->stop_outbox, s);
}

/* --- life --- */

static enum error_code open_client_port(struct serve *s, const struct cluster_router *self,
                                        struct error *err)
{
    net_accept_only(s->net, self->subnets, self->n_subnets);
    if (self->is_on_libzmq)
        net_serve_clients_by_libzmq(s->net);
    return server_open_bounded(s->net, self->bind ? self->bind : self->listen, CLIENT_MESSAGE_MAX,
                               &s->server, err);
}

static enum error_code open_sockets(struct serve *s, const struct cluster_router *self,
                                    struct log *log, struct error *err)
{
    char name[16];
    (void)snprintf(name, sizeof name, "router-%u", s->id);
    enum error_code rc = net_open(&s->net, err);
    if (rc == ERR_OK)
        rc = net_secure_process(s->net, s->config, name, log, err);
    if (rc == ERR_OK && s->config->transport == TRANSPORT_LIBZMQ)
        rc = net_use_libzmq(s->net, err);
    if (rc == ERR_OK)
        rc = open_client_port(s, self, err);
    if (rc == ERR_OK)
        rc = inbox_open(s->net, "stop", &s->stop_inbox, err);
    if (rc == ERR_OK)
        rc = outbox_open(s->net, "stop", &s->stop_outbox, err);
    return rc;
}

static enum error_code open_core(struct serve *s, const char *metrics, struct log *log,
                                 struct error *err)
{
    struct router_time now = read_clocks();
    struct router_options o = {.config = s->config,
                               .id = s->id,
                               .log = log,
                               .ports = &PORTS,
                               .ctx = s,
                               .seed = hash_u64((uint64_t)now.wall_ms << 16 | s->id),
                               .generation = s->generation,
                               .limits = router_limits_of(s->config)};
    enum error_code rc = router_open(&o, now, &s->router, err);
    if (rc != ERR_OK || !metrics[0])
        return rc;
    s->exporter =
        (struct exporter){router_figures(s->router), s->net, o.limits.tasks, now.mono_us / 1000};
    struct http_pages pages = exporter_pages(&s->exporter);
    return http_start(metrics, &pages, &s->http, err);
}

enum error_code serve_open(const struct cluster_config *config, uint16_t id, uint32_t generation,
                           struct inner_link *inner, struct log *log, struct serve **out,
                           struct error *err)
{
    size_t at = 0;
    while (at < config->n_routers && config->routers[at].id != id)
        at++;
    if (at == config->n_routers)
        return error_set(err, ERR_USAGE, "%s names no router %u", config->path, id);
    const struct cluster_router *self = &config->routers[at];
    if (!inner && self->node)
        return error_set(err, ERR_USAGE,
                         "router %u runs inside node %u: start oneid-node -n %u instead, or remove "
                         "the router's key `node` from %s",
                         id, self->node, self->node, config->path);
    if (inner && self->node != inner->node)
        return error_set(err, ERR_CONFIG, "%s has changed, and router %u is not in node %u there",
                         config->path, id, inner->node);
    struct serve *s = calloc(1, sizeof *s);
    if (!s)
        return error_set(err, ERR_NOMEM, "router");
    s->config = config;
    s->id = id;
    s->generation = generation;
    s->inner = inner;
    enum error_code rc = open_sockets(s, self, log, err);
    if (rc == ERR_OK)
        rc = audit_file_open(config->data, id, log, &s->audit, err);
    job_files_init(&s->jobs, config->data, id, config->audit_people_days, s->audit);
    if (rc == ERR_OK)
        rc = open_core(s, self->metrics, log, err);
    if (rc != ERR_OK) {
        serve_close(s);
        return rc;
    }
    *out = s;
    return ERR_OK;
}

void serve_close(struct serve *s)
{
    if (!s)
        return;
    http_stop(s->http);
    router_close(s->router);
    job_files_close(&s->jobs);
    audit_file_close(s->audit);
    outbox_close(s->stop_outbox);
    inbox_close(s->stop_inbox);
    server_close(s->server);
    net_close(s->net);
    free(s);
}
