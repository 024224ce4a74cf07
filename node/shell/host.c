#include <shell/host.h>

#include "exporter.h"
#include "files/node_folder.h"
#include "files/remains.h"
#include "inner.h"
#include "loop.h"
#include "readiness.h"
#include "state_jobs.h"
#include "watchdog.h"

#include <base/ram.h>
#include <base/restart.h>
#include <cluster/listen.h>
#include <metrics/http.h>
#include <net/libzmq.h>
#include <net/security.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { READY_LOOK_NS = 10 * 1000 * 1000 };

struct host {
    const struct cluster_node *self;
    struct cluster_map slots;
    struct process process;
    int lock_fd;
    struct shared_log log;
    struct node *node;
    struct sockets *sockets;
    struct workers workers;
    struct log_writer *log_writer;
    struct loop loops[CLUSTER_LOOPS_MAX];
    struct inner inner; /* zeroed: no router runs inside */
    struct watchdog watchdog;
    struct http_server *http; /* NULL: the cluster file has no port for it */
    struct readiness readiness;
};

static const struct cluster_node *find_node(const struct cluster_config *c, node_id id)
{
    for (size_t i = 0; i < c->n_nodes; i++) {
        if (c->nodes[i].id == id)
            return &c->nodes[i];
    }
    return NULL;
}

/* Do two endpoints differ only in their ports? */
static bool is_same_host(const char *a, const char *b)
{
    const char *port = strrchr(a, ':');
    return port && strncmp(a, b, (size_t)(port - a) + 1) == 0;
}

static size_t count_nodes_here(const struct cluster_config *c, const struct cluster_node *self)
{
    size_t nodes_here = 1;
    for (size_t i = 0; i < c->n_nodes; i++)
        nodes_here += &c->nodes[i] != self && is_same_host(self->listen, c->nodes[i].listen);
    return nodes_here;
}

static uint64_t memory_budget(const struct cluster_config *c, const struct cluster_node *self)
{
    uint64_t mb = self->memory_mb ? self->memory_mb : c->memory_mb;
    return mb ? mb << 20 : ram_usable_bytes("") / count_nodes_here(c, self);
}

static uint16_t count_loops(const struct cluster_config *c, const struct cluster_node *self)
{
    size_t n = c->loops ? c->loops : thread_cores() / count_nodes_here(c, self);
    return (uint16_t)(n < 1 ? 1 : n > CLUSTER_LOOPS_MAX ? CLUSTER_LOOPS_MAX : n);
}

/* @log port_exposed: A node listens beyond loopback, and any host may connect. Action: Set
 * [`cluster_network`](docs/reference/ports.md). */
static void warn_if_exposed(const struct process *p, const char *listen)
{
    const struct cluster_config *c = p->config;
    if (c->transport == TRANSPORT_LIBZMQ && c->n_subnets == 0 && !listen_is_loopback(listen))
        log_event(p->log, LOG_LEVEL_WARN, "port_exposed",
                  "text=\"any host that reaches %s can make this node hold memory without a key: "
                  "list the subnets of the nodes and routers as cluster_network in %s\"",
                  listen, c->path);
}

static enum error_code open_network(struct host *h, const char *listen, struct error *err)
{
    struct process *p = &h->process;
    char name[16];
    (void)snprintf(name, sizeof name, "node-%u", p->node);
    enum error_code rc = net_secure_process(p->net, p->config, name, p->log, err);
    if (rc == ERR_OK && p->config->transport == TRANSPORT_LIBZMQ)
        rc = net_use_libzmq(p->net, err);
    net_accept_only(p->net, p->config->subnets, p->config->n_subnets);
    warn_if_exposed(p, listen);
    return rc == ERR_OK ? sockets_open(p, listen, &h->sockets, err) : rc;
}

static enum error_code recover(struct host *h, struct cluster_map *map, struct members *members,
                               struct error *err)
{
    struct process *p = &h->process;
    uint64_t plan;
    if (node_folder_open_log(p, &h->log, map, err) != ERR_OK ||
        node_folder_load_restore(p, &h->log, map, &h->slots, &plan, err) != ERR_OK)
        return error_wrap(err, "%s", p->folder);
    enum error_code rc = node_folder_load_members(p, &h->log, plan, members, err);
    return rc == ERR_OK ? remains_clean(p, &h->log, map, err) : rc;
}

static enum error_code open_core(struct host *h, struct error *err)
{
    struct process *p = &h->process;
    struct members members;
    struct cluster_map *map = malloc(sizeof *map);
    if (!map)
        return error_set(err, ERR_NOMEM, "cluster map");
    enum error_code rc = recover(h, map, &members, err);
    if (rc == ERR_OK) {
        p->tables = table_copy_open(copy_disk_in_folder(p->folder), members_self(&members)->folder);
        struct node_options o = {.config = p->config,
                                 .slots = p->slots,
                                 .members = &members,
                                 .map = map->epoch > 0 ? map : NULL,
                                 .log = p->log,
                                 .tables = p->tables,
                                 .n_loops = p->n_loops,
                                 .limits = node_limits_of(p->config, p->memory_bytes)};
        h->node = node_open(&o);
        p->board = node_board(h->node);
    }
    free(map);
    return rc;
}

static enum error_code start_threads(struct host *h, struct error *err)
{
    struct process *p = &h->process;
    enum error_code rc = workers_open(&h->workers, p, &h->log, err);
    if (rc == ERR_OK)
        rc = log_writer_open(p, &h->log, h->workers.files, &h->log_writer, err);
    for (uint16_t i = 0; i < p->n_loops && rc == ERR_OK; i++) {
        h->loops[i] = (struct loop){.no = i,
                                    .all = h->loops,
                                    .process = p,
                                    .node = h->node,
                                    .sockets = i == 0 ? h->sockets : NULL,
                                    .log = h->log_writer,
                                    .workers = &h->workers};
        loop_prepare(&h->loops[i]);
    }
    for (uint16_t i = 0; i < p->n_loops && rc == ERR_OK; i++)
        rc = loop_start(&h->loops[i], err);
    h->watchdog = (struct watchdog){.process = p, .log = &h->log, .loops = h->loops};
    return rc == ERR_OK ? watchdog_start(&h->watchdog, err) : rc;
}

static enum error_code wait_until_ready(struct host *h, struct error *err)
{
    sigset_t ending;
    (void)sigemptyset(&ending);
    (void)sigaddset(&ending, SIGTERM);
    (void)sigaddset(&ending, SIGINT);
    while (!atomic_load(&h->process.is_ready)) {
        host_report(h);
        if (sigtimedwait(&ending, NULL, &(struct timespec){.tv_nsec = READY_LOOK_NS}) > 0)
            return error_set(err, ERR_SHUTDOWN,
                             "stopped while waiting for the other nodes or opening shards");
    }
    return ERR_OK;
}

static enum error_code start(struct host *h, const struct cluster_node *self, struct error *err)
{
    struct process *p = &h->process;
    enum error_code rc = node_folder_lock(p->folder, &h->lock_fd, err);
    if (rc == ERR_OK)
        rc = process_open(p, err);
    if (rc == ERR_OK) /* before the long part: a port in use shows at once */
        rc = open_network(h, self->bind ? self->bind : self->listen, err);
    if (rc == ERR_OK && cluster_router_inside(p->config, p->node))
        rc = inner_open(&h->inner, p, h->loops, self->listen, err);
    if (rc == ERR_OK)
        rc = open_core(h, err);
    return rc == ERR_OK ? start_threads(h, err) : rc;
}

enum error_code host_open(const struct cluster_config *config, node_id id, struct log *log,
                          struct host **out, struct error *err)
{
    const struct cluster_node *self = find_node(config, id);
    if (!self)
        return error_set(err, ERR_USAGE, "%s names no node %u", config->path, id);
    struct host *h = calloc(1, sizeof *h);
    if (!h)
        return error_set(err, ERR_NOMEM, "node");
    h->self = self;
    cluster_map_init(&h->slots, config);
    h->process = (struct process){.config = config,
                                  .slots = &h->slots,
                                  .node = id,
                                  .n_loops = count_loops(config, self),
                                  .memory_bytes = memory_budget(config, self),
                                  .is_restarted = restart_count() > 0,
                                  .log = log};
    (void)snprintf(h->process.folder, sizeof h->process.folder, "%s/node-%u", config->data, id);
    enum error_code rc = start(h, self, err);
    if (rc == ERR_OK)
        *out = h;
    else
        host_close(h);
    return rc;
}

struct inner_link *host_inner_link(struct host *h)
{
    return &h->inner.link;
}

enum error_code host_wait_ready(struct host *h, struct error *err)
{
    struct process *p = &h->process;
    struct http_pages pages = {exporter_show, exporter_is_serving, p, exporter_is_ready};
    const char *metrics = h->self->metrics;
    enum error_code rc = wait_until_ready(h, err);
    return rc == ERR_OK && metrics[0] ? http_start(metrics, &pages, &h->http, err) : rc;
}

void host_report(struct host *h)
{
    readiness_report(&h->readiness, &h->process);
}

/* Loop 0 ends last, because it sends the last answers of all others. */
static void stop_loops(struct host *h)
{
    size_t n = h->process.n_loops;
    atomic_store(&h->process.is_stopping, true);
    for (size_t i = 0; i < n; i++)
        loop_drain(&h->loops[i]);
    query_threads_stop(h->workers.queries); /* the last checkpoints wait for running queries */
    for (size_t i = 0; i < n; i++)
        loop_wait_drained(&h->loops[i]);
    watch_thread_stop(h->workers.watch);
    transfer_thread_stop(h->workers.transfer);
    watchdog_stop(&h->watchdog);
    for (size_t i = n; i-- > 0;)
        loop_stop(&h->loops[i]);
    for (size_t i = 0; i < n; i++)
        loop_release(&h->loops[i]);
}

void host_close(struct host *h)
{
    if (!h)
        return;
    stop_loops(h); /* meanwhile /healthz says so */
    sockets_close(h->sockets);
    inner_close(&h->inner);
    log_writer_close(h->log_writer);
    workers_close(&h->workers);
    http_stop(h->http);
    node_close(h->node);
    process_close(&h->process);
    shared_log_close(&h->log);
    if (h->lock_fd >= 0)
        (void)close(h->lock_fd);
    free(h);
}
