#include "sockets.h"

#include <core/node.h>
#include <net/security.h>
#include <proto/convoy.h>

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { TURN_REQUESTS = 1024, TURN_BYTES = 4 << 20, TURN_LINK_REPLIES = 64 };
enum { CONVOY_PEERS = 251 };
enum { WAIT_SERVER, WAIT_MAILBOX, WAIT_LINKS };

struct node_link {
    node_id node;
    struct link *link;
    unsigned endings; /* that the core has been told of */
};

struct sockets {
    struct process *process;
    struct server *server;
    struct node_link links[CLUSTER_NODES_MAX];
    size_t n_links;
    uint64_t refused_logged;
    /* Peers that have sent a convoy, by their id's remainder. Any other gets single messages. */
    uint64_t convoy_peers[CONVOY_PEERS];
    struct convoy answers; /* empty between two calls */
};

enum error_code sockets_open(struct process *p, const char *listen, struct sockets **out,
                             struct error *err)
{
    struct sockets *s = *out = calloc(1, sizeof *s);
    if (!s)
        return error_set(err, ERR_NOMEM, "sockets");
    s->process = p;
    enum error_code rc = server_open(p->net, listen, MESSAGE_SIZE_MAX, &s->server, err);
    if (rc != ERR_OK)
        return rc;
    server_require(s->server, ROLE_NODE);
    server_admit_guests(s->server, ROLE_BACKUP,
                        1U << MESSAGE_MAP_REQUEST | 1U << MESSAGE_STATUS | 1U << MESSAGE_FETCH |
                            1U << MESSAGE_PULL);
    return ERR_OK;
}

void sockets_close(struct sockets *s)
{
    if (!s)
        return;
    for (size_t i = 0; i < s->n_links; i++)
        link_close(s->links[i].link);
    server_close(s->server);
    buf_free(&s->answers.frame);
    free(s);
}

/* Takes the frame's memory. */
static struct mail *mail_of_frame(enum mail_kind kind, struct frame *f)
{
    struct mail *m = mail_new(kind);
    if (f->bytes.len > 0 && f->bytes.data != f->memory)
        memmove(f->memory, f->bytes.data, f->bytes.len);
    m->bytes = (struct buf){.data = f->memory, .len = f->bytes.len, .cap = f->bytes.len};
    *f = (struct frame){0};
    return m;
}

/* Of the message that the server gave last. 0: its key proves no node. */
static node_id proven_sender(const struct sockets *s, struct bytes message)
{
    node_id node;
    if (!node_claim(message, &node) || !server_heard_node(s->server, node))
        return 0;
    return node != 0 ? node : NODE_ANY;
}

/* Returns the number of its queries; 0: the frame is no convoy. */
static size_t take_convoy(struct sockets *s, struct peer from, struct bytes frame,
                          struct mails *events)
{
    struct reader r;
    size_t n = 0;
    if (!convoy_open(frame, MESSAGE_SHARD_QUERY, &r))
        return 0;
    s->convoy_peers[from.id % CONVOY_PEERS] = from.id;
    for (struct bytes query; convoy_next(&r, &query); n++) {
        struct mail *m = mail_new(MAIL_REQUEST);
        m->peer = from;
        buf_put(&m->bytes, query.data, query.len);
        mails_push(events, m);
    }
    return n;
}

static void read_server(struct sockets *s, struct mails *events)
{
    struct frame frame = {0};
    struct peer from;
    size_t bytes = 0, n = 0;
    while (n < TURN_REQUESTS && bytes < TURN_BYTES && server_recv(s->server, &from, &frame)) {
        size_t queries = take_convoy(s, from, frame.bytes, events);
        bytes += frame.bytes.len;
        n += queries > 0 ? queries : 1;
        if (queries > 0) {
            frame_close(&frame);
            continue;
        }
        struct mail *m = mail_of_frame(MAIL_REQUEST, &frame);
        m->peer = from;
        m->node = proven_sender(s, buf_bytes(&m->bytes));
        mails_push(events, m);
    }
    while (server_take_closed(s->server, &from)) {
        struct mail *m = mail_new(MAIL_PEER_GONE);
        m->peer = from;
        mails_push(events, m);
    }
}

static void read_link(struct node_link *l, struct mails *events)
{
    struct frame frame = {0};
    for (int i = 0; i < TURN_LINK_REPLIES && link_recv(l->link, &frame); i++) {
        struct mail *m = mail_of_frame(MAIL_LINK_REPLY, &frame);
        m->node = l->node;
        mails_push(events, m);
    }
}

static void notice_ending(struct node_link *l, struct mails *events)
{
    unsigned endings = link_endings(l->link);
    if (endings == l->endings)
        return;
    l->endings = endings;
    struct mail *m = mail_new(MAIL_LINK_ENDED);
    m->node = l->node;
    mails_push(events, m);
}

/* Logs whenever the count has doubled.
 * @log refused_messages: Malformed or foreign messages arrived. The count doubles between lines.
 * Action: Check who connects. */
static void log_refused(struct sockets *s)
{
    uint64_t refused = atomic_load(&s->process->board->refused) + server_dropped(s->server);
    if (refused <= 2 * s->refused_logged)
        return;
    log_event(s->process->log, LOG_LEVEL_WARN, "refused_messages", "total=%llu",
              (unsigned long long)refused);
    s->refused_logged = refused;
}

void sockets_receive(struct sockets *s, long timeout_ms, struct mails *events)
{
    struct waitable waits[WAIT_LINKS + CLUSTER_NODES_MAX];
    size_t n = s->n_links;
    log_refused(s);
    waits[WAIT_SERVER] = (struct waitable){.server = s->server};
    waits[WAIT_MAILBOX] = (struct waitable){.inbox = s->process->loops[0].inbox};
    for (size_t i = 0; i < n; i++)
        waits[WAIT_LINKS + i] = (struct waitable){.link = s->links[i].link};
    (void)endpoint_wait(waits, WAIT_LINKS + n, timeout_ms);
    if (waits[WAIT_SERVER].ready)
        read_server(s, events);
    for (size_t i = 0; i < n; i++) {
        if (waits[WAIT_LINKS + i].ready)
            read_link(&s->links[i], events);
        notice_ending(&s->links[i], events);
    }
}

static struct node_link *find_link(struct sockets *s, node_id node)
{
    for (size_t i = 0; i < s->n_links; i++) {
        if (s->links[i].node == node)
            return &s->links[i];
    }
    return NULL;
}

static void close_link(struct sockets *s, node_id node)
{
    struct node_link *l = find_link(s, node);
    if (!l)
        return;
    link_close(l->link);
    *l = s->links[--s->n_links];
}

/* @log link_open_failed: A connection to a node could not be set up. Action: See the text. */
static void open_link(struct sockets *s, node_id node, const char *endpoint)
{
    struct error err;
    struct link *link;
    close_link(s, node);
    assert(s->n_links < CLUSTER_NODES_MAX);
    if (process_link(s->process, node, endpoint, &link, &err) == ERR_OK)
        s->links[s->n_links++] = (struct node_link){.node = node, .link = link};
    else
        log_event(s->process->log, LOG_LEVEL_ERROR, "link_open_failed", "text=\"%s\"", err.msg);
}

static void send_to_node(struct sockets *s, const struct mail *m)
{
    struct node_link *l = find_link(s, m->node);
    if (l)
        (void)link_send_bytes(l->link, buf_bytes(&m->bytes));
}

static bool join_answer(struct sockets *s, struct peer to, const struct mail *m)
{
    return m && m->kind == MAIL_ANSWER && m->peer.id == to.id &&
           convoy_add(&s->answers, MESSAGE_SHARD_REPLY, buf_bytes(&m->bytes));
}

/* Takes the answers at the head of `rest` that can share its frame. */
static void send_answer(struct sockets *s, const struct mail *m, struct mails *rest)
{
    struct bytes frame = buf_bytes(&m->bytes);
    if (rest->first && s->convoy_peers[m->peer.id % CONVOY_PEERS] == m->peer.id &&
        join_answer(s, m->peer, m)) {
        while (join_answer(s, m->peer, rest->first))
            mail_free(mails_pop(rest));
        frame = convoy_end(&s->answers);
    }
    (void)server_send_bytes(s->server, &m->peer, frame);
}

bool sockets_is_effect(const struct mail *m)
{
    return m->kind == MAIL_ANSWER || m->kind == MAIL_SEND || m->kind == MAIL_OPEN_LINK ||
           m->kind == MAIL_CLOSE_LINK;
}

void sockets_perform(struct sockets *s, struct mails *effects)
{
    if (!effects->first)
        return;
    for (struct mail *m; (m = mails_pop(effects)); mail_free(m)) {
        if (m->kind == MAIL_ANSWER)
            send_answer(s, m, effects);
        else if (m->kind == MAIL_SEND)
            send_to_node(s, m);
        else if (m->kind == MAIL_OPEN_LINK)
            open_link(s, m->node, (const char *)m->bytes.data);
        else
            close_link(s, m->node);
    }
    server_flush(s->server);
    for (size_t i = 0; i < s->n_links; i++)
        link_flush(s->links[i].link);
}
