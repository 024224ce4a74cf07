/* Links: one connection to a server, made again whenever it fails. */
#include "address.h"
#include "carrier.h"
#include "keys/keyring.h"
#include "net.h"

#include <errno.h>
#include <stdlib.h>

enum {
    RETRY_MS = 50, /* between attempts; doubles with each failure */
    LOOKUP_POLL_MS = 2,
    LOOKUP_EVERY_MS = 1000,
    RELOAD_EVERY_MS = 500,
    TROUBLE_ATTEMPTS = 3 /* fewer fail while a server stops, or has two keys on the list */
};

struct policy {
    bool queues;                     /* messages wait for a connection */
    msec_t connect_ms, handshake_ms; /* both count from the start of an attempt */
    msec_t retry_max_ms;
    int unacknowledged_ms;
};
static const struct policy QUEUED = {true, HANDSHAKE_MS, HANDSHAKE_MS, 1000, UNACKNOWLEDGED_MS};
/* Links inside the cluster give up early: TCP backs off, so a connection that outlives a network
 * partition would stay useless for as long again. */
static const struct policy UNQUEUED = {false, 500, INNER_HANDSHAKE_MS, 200, 2000};

/* DOWN -> TRYING -> UP, and from each of them back to DOWN. */
enum link_state { DOWN, TRYING, UP };

struct link {
    struct source source;
    const struct policy *policy;
    struct net *net;
    struct security *security; /* NULL: plain text */
    char *endpoint;
    struct address address;
    /* A round tries each address once, and says more about trouble than one attempt. */
    struct round {
        size_t at; /* in address.known */
        enum link_trouble trouble;
        bool has_timed_out;
    } round;
    enum link_state state;
    struct channel *channel; /* NULL: DOWN */
    struct buf backlog;      /* messages that wait for a connection, each after its length */
    struct frame next;       /* received, but not taken yet */
    msec_t due_ms; /* the next attempt (DOWN), the next trim (UP), else the attempt's end */
    msec_t tried_ms, retry_ms; /* the start of the last attempt, and the time to the next */
    msec_t next_lookup_ms, next_reload_ms;
    char key[KEY_SIZE];  /* the server's key in this attempt */
    size_t key_turn;     /* selects among the server's keys */
    uint64_t keys_epoch; /* at which `key` was last found trusted */
    unsigned endings;
    enum link_trouble trouble;
    unsigned n_troubled; /* attempts in a row, up to TROUBLE_ATTEMPTS */
};

static void set_trouble(struct link *l, enum link_trouble trouble)
{
    bool was_noted = l->n_troubled == TROUBLE_ATTEMPTS;
    l->trouble = trouble;
    l->n_troubled = trouble == LINK_NO_TROUBLE ? 0 : l->n_troubled + !was_noted;
    if (l->security && (l->n_troubled == 0 || l->n_troubled == TROUBLE_ATTEMPTS))
        security_note_link(l->security, l->endpoint, trouble);
}

static void close_channel(struct link *l)
{
    if (l->channel)
        l->channel->ops->close(l->channel);
    l->channel = NULL;
}

static void disconnect(struct link *l)
{
    if (l->state == UP) {
        l->endings++;
        l->source.has_news = true;
    }
    close_channel(l);
    l->state = DOWN;
    l->round = (struct round){0};
    l->due_ms = l->tried_ms + l->retry_ms;
    msec_t longest = l->policy->retry_max_ms;
    l->retry_ms = 2 * l->retry_ms < longest ? 2 * l->retry_ms : longest;
}

/* --- the server's keys --- */

/* False: no key of the server is known. */
static bool choose_key(struct link *l)
{
    char keys[SERVER_KEYS_MAX][KEY_SIZE];
    struct security *s = l->security;
    if (!s)
        return true;
    if (s->allowed && !s->serves)
        security_reload(s); /* a client has no thread for this */
    l->keys_epoch = atomic_load(&s->epoch);
    size_t n = security_server_keys(s, l->endpoint, keys, SERVER_KEYS_MAX);
    if (n > 0)
        memcpy(l->key, keys[l->key_turn % n], KEY_SIZE);
    return n > 0;
}

/* A server with a stolen key never hangs up, so a connected client must also read its list. */
static void reload_if_due(struct link *l)
{
    struct security *s = l->security;
    if (!s || !s->allowed || s->serves)
        return;
    msec_t now = clock_mono_ms();
    if (now < l->next_reload_ms)
        return;
    l->next_reload_ms = now + RELOAD_EVERY_MS;
    security_reload(s);
}

static void disconnect_if_revoked(struct link *l)
{
    char keys[SERVER_KEYS_MAX][KEY_SIZE];
    reload_if_due(l);
    if (!l->security || l->state == DOWN || l->keys_epoch == atomic_load(&l->security->epoch))
        return;
    l->keys_epoch = atomic_load(&l->security->epoch);
    size_t n = security_server_keys(l->security, l->endpoint, keys, SERVER_KEYS_MAX);
    for (size_t i = 0; i < n; i++) {
        if (strcmp(keys[i], l->key) == 0)
            return;
    }
    disconnect(l);
}

/* --- connecting --- */

static bool dial(struct link *l)
{
    struct ip_port to = {l->address.known[l->round.at], l->address.port};
    struct dial d = {&l->source, to, l->key, l->policy->unacknowledged_ms};
    l->channel = l->net->carrier->dial(l->net, &d);
    return l->channel != NULL;
}

/* A late handshake says nothing about keys: the owner itself may have been idle. */
static void end_round(struct link *l)
{
    enum link_trouble trouble = l->round.trouble;
    if (trouble == LINK_NO_TROUBLE ? !l->round.has_timed_out : l->security != NULL)
        set_trouble(l, trouble);
    if (trouble == LINK_KEY_REFUSED)
        buf_free(&l->backlog);
    l->key_turn += trouble == LINK_NO_HANDSHAKE;
    disconnect(l);
}

/* False: the round is over. */
static bool try_next_address(struct link *l, msec_t now)
{
    if (l->round.at + 1 >= l->address.n_known)
        return false;
    close_channel(l);
    l->round.at++;
    l->state = DOWN;
    l->due_ms = now;
    return true;
}

/* A round uses the last known addresses while the name is looked up for the next one. */
static void start_attempt(struct link *l, msec_t now)
{
    if (l->round.at == 0)
        address_update(&l->address);
    if (now >= l->next_lookup_ms) {
        address_refresh(&l->address);
        l->next_lookup_ms = now + LOOKUP_EVERY_MS;
    }
    l->tried_ms = now;
    if (l->address.n_known == 0) {
        l->due_ms = l->address.lookup ? now + LOOKUP_POLL_MS : l->next_lookup_ms;
    } else if (choose_key(l) && dial(l)) {
        l->state = TRYING;
        l->due_ms = now + l->policy->connect_ms;
    } else if (try_next_address(l, now)) {
        return;
    } else if (l->round.trouble != LINK_NO_TROUBLE) {
        end_round(l);
    } else {
        if (l->n_troubled == TROUBLE_ATTEMPTS) /* without a key or a socket, nobody refuses it */
            security_note_link(l->security, l->endpoint, LINK_NO_TROUBLE);
        disconnect(l);
    }
}

static void come_up(struct link *l, msec_t now)
{
    l->state = UP;
    l->source.has_news = true;
    set_trouble(l, LINK_NO_TROUBLE);
    l->retry_ms = RETRY_MS;
    l->due_ms = now + TRIM_MS;
    for (struct reader r = reader_of(buf_bytes(&l->backlog)); reader_left(&r) > 0;)
        (void)l->channel->ops->send(l->channel, reader_bytes(&r));
    buf_free(&l->backlog);
}

static void drive_attempt(struct link *l, msec_t now)
{
    l->channel->ops->advance(l->channel);
    enum channel_state state = l->channel->state;
    if (state != CHANNEL_CONNECTING)
        l->due_ms = l->tried_ms + l->policy->handshake_ms;
    if (state == CHANNEL_OPEN) {
        come_up(l, now);
        return;
    }
    if (state < CHANNEL_OPEN && now < l->due_ms)
        return;
    if (state != CHANNEL_CONNECTING && state != CHANNEL_ENDED && now >= l->due_ms)
        l->round.has_timed_out = true;
    else if (state == CHANNEL_REFUSED)
        l->round.trouble = LINK_KEY_REFUSED;
    else if (state == CHANNEL_NO_HANDSHAKE && l->round.trouble == LINK_NO_TROUBLE)
        l->round.trouble = LINK_NO_HANDSHAKE;
    if (!try_next_address(l, now))
        end_round(l);
}

/* --- traffic --- */

/* Reads ahead by one message, so that a wait already notices the end of the connection. */
static void read_next(struct link *l)
{
    if (l->state != UP || l->next.full)
        return;
    l->channel->ops->recv(l->channel, &l->next);
    if (l->channel->state == CHANNEL_ENDED)
        disconnect(l);
}

bool link_recv(struct link *l, struct frame *f)
{
    read_next(l);
    frame_move(f, &l->next);
    return f->full;
}

bool link_send_bytes(struct link *l, struct bytes message)
{
    disconnect_if_revoked(l);
    if (l->state == UP)
        return l->channel->ops->send(l->channel, message);
    if (!l->policy->queues || l->backlog.len >= SEND_QUEUE_BYTES)
        return false;
    buf_put_bytes(&l->backlog, message);
    return true;
}

bool link_send(struct link *l, struct frame *f)
{
    if (!link_send_bytes(l, frame_bytes(f)))
        return false;
    frame_close(f);
    return true;
}

void link_flush(struct link *l)
{
    if (l->state == UP)
        l->channel->ops->flush(l->channel);
}

/* --- the link as a source --- */

static void flush(void *link)
{
    link_flush(link);
}

static bool has_buffers(const struct channel *c)
{
    return c->ops->has_buffers && c->ops->has_buffers(c);
}

static msec_t due_ms(const void *link)
{
    const struct link *l = link;
    return l->state == UP && !has_buffers(l->channel) ? NEVER_MS : l->due_ms;
}

static void drive(void *link, msec_t now)
{
    struct link *l = link;
    disconnect_if_revoked(l);
    if (l->state == TRYING)
        drive_attempt(l, now);
    read_next(l);
    link_flush(l);
    if (l->state == DOWN && now >= l->due_ms)
        start_attempt(l, now);
    if (l->state == UP && now >= l->due_ms) {
        if (has_buffers(l->channel))
            l->channel->ops->trim(l->channel);
        l->due_ms = now + TRIM_MS;
    }
}

static bool is_ready(void *link, bool will_sleep)
{
    const struct link *l = link;
    (void)will_sleep;
    return l->next.full || (l->state == UP && l->channel->ops->has_input(l->channel));
}

static const struct source_ops OPS = {flush, due_ms, drive, is_ready};

/* --- opening and closing --- */

static enum error_code init(struct link *l, const char *endpoint, struct error *err)
{
    if (!address_init(&l->address, endpoint) || l->address.port == 0)
        return error_set(err, ERR_INVALID, "cannot connect to %s: expected tcp://HOST:PORT",
                         endpoint);
    l->endpoint = strdup(endpoint);
    if (!l->endpoint || !source_init(&l->source, &OPS))
        return error_set_sys(err, ERR_IO, errno, "cannot connect to %s", endpoint);
    return ERR_OK;
}

static enum error_code open_link(struct net *n, const char *endpoint, const struct policy *policy,
                                 struct link **out, struct error *err)
{
    *out = NULL;
    struct link *l = malloc(sizeof *l);
    if (!l)
        return error_set(err, ERR_NOMEM, "link to %s", endpoint);
    *l = (struct link){.policy = policy, .net = n, .security = n->security, .retry_ms = RETRY_MS};
    enum error_code rc = init(l, endpoint, err);
    if (rc == ERR_OK)
        *out = l;
    else
        link_close(l);
    return rc;
}

enum error_code link_open(struct net *n, const char *endpoint, struct link **out, struct error *err)
{
    return open_link(n, endpoint, &QUEUED, out, err);
}

enum error_code link_open_unqueued(struct net *n, const char *endpoint, struct link **out,
                                   struct error *err)
{
    return open_link(n, endpoint, &UNQUEUED, out, err);
}

void link_reset(struct link *l)
{
    close_channel(l);
    buf_free(&l->backlog);
    frame_close(&l->next);
    l->state = DOWN;
    l->round = (struct round){0};
    l->due_ms = 0;
    l->retry_ms = RETRY_MS;
}

void link_close(struct link *l)
{
    if (!l)
        return;
    link_reset(l);
    source_close(&l->source);
    address_close(&l->address);
    free(l->endpoint);
    free(l);
}

enum link_trouble link_trouble(const struct link *l)
{
    return l->trouble;
}

unsigned link_endings(const struct link *l)
{
    return l->endings;
}

bool link_is_up(const struct link *l)
{
    return l->state == UP;
}

bool link_is_inherited(const struct link *l)
{
    return source_is_inherited(&l->source);
}
