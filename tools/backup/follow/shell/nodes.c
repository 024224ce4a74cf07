#include <follow/nodes.h>

#include <base/alloc.h>
#include <base/hash.h>
#include <net/security.h>

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

enum { POLL_MS = 50, MAP_CONNECT_MS = 1000, MAP_RECONNECT_MS = 2000, MAP_PATIENCE_MS = 5000 };

uint64_t nodes_random(void)
{
    uint64_t v = 0;
    while (getrandom(&v, sizeof v, 0) != (ssize_t)sizeof v)
        ;
    return v;
}

/* --- keys --- */

static enum error_code secure(struct nodes_access *a, const char *key_file, struct error *err)
{
    const struct cluster_security *s = &a->config->security;
    char path[PATH_MAX];
    struct key_pair own;
    (void)snprintf(path, sizeof path, "%s/backup.key", s->keys);
    if (!key_file && access(path, F_OK) != 0)
        return error_set(err, ERR_CONFIG,
                         "%s is missing: make it with 'oneidctl keygen --all', and give all nodes "
                         "its line in the list of allowed keys",
                         path);
    enum error_code rc = key_pair_load(key_file ? key_file : path, &own, err);
    if (rc == ERR_OK)
        rc = net_secure(
            a->net, &(struct security_options){.own = &own, .allowed = s->allowed, .log = a->log},
            err);
    key_pair_wipe(&own);
    return rc;
}

/* Our own carrier speaks to nodes of either transport. */
enum error_code nodes_access_open(struct nodes_access *a, const char *key_file, struct error *err)
{
    if (a->config->security.plain && key_file)
        return error_set(err, ERR_USAGE, "%s says security: none, so a key cannot be used",
                         a->config->path);
    enum error_code rc = net_open(&a->net, err);
    if (rc == ERR_OK && !a->config->security.plain)
        rc = secure(a, key_file, err);
    if (rc != ERR_OK && a->net) {
        net_close(a->net);
        a->net = NULL;
    }
    return rc;
}

/* --- links --- */

/* NULL: neither names the node. */
static const char *endpoint_of(const struct cluster_config *c, const struct cluster_map *map,
                               node_id node)
{
    for (size_t i = 0; i < c->n_nodes; i++) {
        if (c->nodes[i].id == node)
            return c->nodes[i].listen;
    }
    const struct map_node *of = map ? cluster_map_node(map, node) : NULL;
    return of ? of->listen : NULL;
}

static size_t find(const struct nodes *n, node_id node)
{
    size_t i = 0;
    while (i < n->n && n->links[i].node != node)
        i++;
    return i;
}

static void add(struct nodes *n, const struct cluster_map *map, node_id node, node_id only)
{
    const struct nodes_access *a = n->access;
    struct error err;
    if ((only != 0 && node != only) || find(n, node) < n->n || n->n == CLUSTER_NODES_MAX)
        return;
    struct nodes_link *l = &n->links[n->n++];
    *l = (struct nodes_link){.node = node};
    (void)snprintf(l->endpoint, sizeof l->endpoint, "%s", endpoint_of(a->config, map, node));
    if (net_know_node(a->net, l->endpoint, node, &err) != ERR_OK ||
        link_open_unqueued(a->net, l->endpoint, &l->link, &err) != ERR_OK)
        log_event(a->log, LOG_LEVEL_ERROR, "link_open_failed", "node=%u text=\"%s\"", node,
                  err.msg);
}

static void drop(struct nodes *n, size_t i)
{
    if (n->links[i].link)
        link_close(n->links[i].link);
    n->links[i] = n->links[--n->n];
}

void nodes_connect(struct nodes *n, const struct cluster_map *map, node_id only)
{
    const struct cluster_config *c = n->access->config;
    for (size_t i = n->n; i-- > 0;) {
        const char *endpoint = endpoint_of(c, map, n->links[i].node);
        if (!endpoint || strcmp(endpoint, n->links[i].endpoint) != 0)
            drop(n, i);
    }
    for (size_t i = 0; map && i < map->n_nodes; i++)
        add(n, map, map->nodes[i].id, only);
    for (size_t i = 0; i < c->n_nodes; i++)
        add(n, map, c->nodes[i].id, only);
}

void nodes_close(struct nodes *n)
{
    while (n->n > 0)
        drop(n, n->n - 1);
}

static struct link *link_to(const struct nodes *n, node_id node)
{
    size_t i = find(n, node);
    return i < n->n ? n->links[i].link : NULL;
}

bool nodes_send(struct nodes *n, node_id to, struct bytes message)
{
    struct link *l = link_to(n, to);
    return l && link_send_bytes(l, message);
}

enum error_code nodes_explain(const struct nodes *n, node_id node, struct error *err)
{
    const struct link *l = link_to(n, node);
    enum link_trouble trouble = l ? link_trouble(l) : LINK_NO_TROUBLE;
    if (trouble == LINK_KEY_REFUSED)
        return error_set(err, ERR_DENIED,
                         "node %u refuses the key: its list of allowed keys must have it with the "
                         "role backup",
                         node);
    const char *hint = trouble == LINK_NO_HANDSHAKE
                           ? "; it may have another key than the list names, or other security"
                           : "";
    return error_set(err, ERR_UNAVAILABLE, "node %u does not answer%s%s", node, hint,
                     n->access->config->n_subnets > 0
                         ? "; cluster_network must have this machine's address"
                         : "");
}

void nodes_wait(struct nodes *n, int fd, msec_t timeout_ms)
{
    struct waitable waits[CLUSTER_NODES_MAX + 1] = {{.fd = fd}};
    size_t count = 1;
    for (size_t i = 0; i < n->n; i++) {
        if (n->links[i].link)
            waits[count++] = (struct waitable){.link = n->links[i].link};
    }
    (void)endpoint_wait(waits, count, timeout_ms > 0 ? (long)timeout_ms : 0);
}

bool nodes_receive(struct nodes *n, node_id *from, struct frame *frame)
{
    for (struct nodes_link *l = n->links; l < n->links + n->n; l++) {
        *from = l->node;
        if (l->link && link_recv(l->link, frame))
            return true;
    }
    return false;
}

node_id nodes_take_lost(struct nodes *n)
{
    for (struct nodes_link *l = n->links; l < n->links + n->n; l++) {
        if (l->link && link_endings(l->link) != l->endings) {
            l->endings = link_endings(l->link);
            return l->node;
        }
    }
    return 0;
}

/* --- questions --- */

static void send_question(struct nodes *n, struct nodes_question *q)
{
    struct buf message = {0};
    envelope_encode(&q->request, q->request.body.len, &message);
    buf_put(&message, q->request.body.data, q->request.body.len);
    q->is_sent = nodes_send(n, q->node, buf_bytes(&message));
    buf_free(&message);
}

/* A question's id is `first_id` plus its place. */
static void take_answers(struct nodes *n, struct nodes_question *list, size_t count,
                         uint64_t first_id)
{
    struct frame frame = {0};
    struct envelope e;
    for (node_id from; nodes_receive(n, &from, &frame); frame_close(&frame)) {
        if (envelope_decode(frame_bytes(&frame), &e, NULL) != ERR_OK ||
            e.request_id - first_id >= count)
            continue;
        struct nodes_question *q = &list[e.request_id - first_id];
        if (q->is_over || q->node != from)
            continue;
        q->is_over = true;
        q->answer = e;
        frame_move(&q->frame, &frame);
        if (e.type == MESSAGE_ERROR)
            (void)wire_error_decode(e.body, &q->error);
    }
}

/* False: it is over. */
static bool pursue(struct nodes *n, struct nodes_question *q, bool is_late)
{
    struct error why;
    if (!q->is_over && !q->is_sent)
        send_question(n, q);
    if (q->is_over)
        return false;
    if (*n->access->is_stopped)
        (void)error_set(&q->error, ERR_CANCELLED, "stopped");
    else if (is_late || (!q->is_sent && nodes_explain(n, q->node, &why) == ERR_DENIED))
        (void)nodes_explain(n, q->node, &q->error);
    q->is_over = q->error.code != ERR_OK;
    return !q->is_over;
}

void nodes_ask(struct nodes *n, struct nodes_question *list, size_t count, msec_t connect_ms,
               msec_t patience_ms)
{
    uint64_t first_id = nodes_random();
    msec_t began = clock_mono_ms();
    for (size_t i = 0; i < count; i++)
        list[i].request.request_id = first_id + i;
    for (nodes_wait(n, -1, 0);; nodes_wait(n, -1, POLL_MS)) {
        msec_t waited = clock_mono_ms() - began;
        bool is_open = false;
        take_answers(n, list, count, first_id);
        for (struct nodes_question *q = list; q < list + count; q++)
            is_open |= pursue(n, q, waited >= (q->is_sent ? patience_ms : connect_ms));
        if (!is_open)
            return;
    }
}

/* --- the map --- */

static enum error_code read_map(const struct nodes *n, const struct nodes_question *q,
                                struct cluster_map *out, struct error *err)
{
    const struct cluster_config *c = n->access->config;
    *err = q->error;
    if (err->code != ERR_OK || cluster_map_decode(q->answer.body, out, err) != ERR_OK)
        return err->code;
    if (out->cluster_id != hash64(bytes_of_str(c->name)))
        return error_set(err, ERR_MISMATCH, "node %u is not of the cluster %s", q->node, c->name);
    return ERR_OK;
}

/* Keeps the most telling error: silence tells least. */
static void ask_for_maps(struct nodes *n, msec_t connect_ms, struct cluster_map *out,
                         struct error *err)
{
    struct nodes_question *list = zalloc_or_abort((n->n + 1) * sizeof *list);
    struct cluster_map *map = alloc_or_abort(sizeof *map);
    struct error why;
    for (size_t i = 0; i < n->n; i++)
        list[i] =
            (struct nodes_question){.node = n->links[i].node, .request.type = MESSAGE_MAP_REQUEST};
    nodes_ask(n, list, n->n, connect_ms, MAP_PATIENCE_MS);
    *err = (struct error){0};
    for (size_t i = 0; i < n->n; i++) {
        if (read_map(n, &list[i], map, &why) == ERR_OK && map->epoch > out->epoch)
            *out = *map;
        else if (why.code != ERR_OK && (err->code == ERR_OK || !error_is_retryable(why.code)))
            *err = why;
        frame_close(&list[i].frame);
    }
    free(map);
    free(list);
}

enum error_code nodes_find_map(struct nodes *n, struct cluster_map *out, struct error *err)
{
    out->epoch = 0;
    nodes_connect(n, NULL, 0);
    ask_for_maps(n, MAP_CONNECT_MS, out, err);
    if (out->epoch == 0 && error_is_retryable(err->code))
        ask_for_maps(n, MAP_RECONNECT_MS, out, err);
    if (out->epoch == 0)
        return error_is_retryable(err->code) ? error_wrap(err, "no node gives the cluster map")
                                             : err->code;
    nodes_connect(n, out, 0);
    return ERR_OK;
}
