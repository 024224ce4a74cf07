/* The permissions in a process: the keys by number, their limits, refusals. Servers ask about
 * keys and messages, routers about requests. */
#include "key_access.h"
#include "keyring.h"
#include "net.h"
#include "zmtp/z85.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RELOAD_MS = 500, LOG_EVERY_MS = 1000 };

static void lock(struct security *s)
{
    (void)pthread_mutex_lock(&s->mutex);
}

static void unlock(struct security *s)
{
    (void)pthread_mutex_unlock(&s->mutex);
}

static void count(_Atomic uint64_t *counter)
{
    (void)atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
}

/* --- refusals --- */

/* @log key_unknown: A peer's key is not on the list. `more` counts suppressed lines. Action:
 * Identify the peer.
 * @log handshake_failed: A peer's CURVE handshake has failed. Action: Identify the peer.
 * @log key_revoked: A connected peer uses a revoked key. Action: Identify the peer.
 * @log role_denied: A key's role does not allow its request. Action: Identify the peer.
 * @log key_over_limit: A key was refused or delayed at a limit, as a reader is during a long
 * list. */
static const char *const REFUSAL_EVENTS[REFUSALS] = {[REFUSED_UNKNOWN] = "key_unknown",
                                                     [REFUSED_HANDSHAKE] = "handshake_failed",
                                                     [REFUSED_REVOKED] = "key_revoked",
                                                     [REFUSED_ROLE] = "role_denied",
                                                     [REFUSED_LIMIT] = "key_over_limit"};

static _Atomic uint64_t *counter_of(struct security *s, enum refusal kind)
{
    switch (kind) {
    case REFUSED_UNKNOWN:
        return &s->counters.unknown_key;
    case REFUSED_HANDSHAKE:
        return &s->counters.bad_handshake;
    case REFUSED_REVOKED:
        return &s->counters.revoked;
    case REFUSED_ROLE:
    case REFUSED_LIMIT:
        break;
    }
    return &s->counters.denied;
}

void security_note(struct security *s, enum refusal kind, const char *name, const char *fingerprint,
                   const char *why)
{
    if (kind != REFUSED_LIMIT) /* counted by limit */
        count(counter_of(s, kind));
    msec_t now = clock_mono_ms();
    lock(s);
    bool quiet = s->logged_ms[kind] && now - s->logged_ms[kind] < LOG_EVERY_MS;
    uint64_t unlogged = s->unlogged[kind];
    s->unlogged[kind] = quiet ? unlogged + 1 : 0;
    if (!quiet)
        s->logged_ms[kind] = now;
    unlock(s);
    if (!quiet)
        log_event(s->log, LOG_LEVEL_WARN, REFUSAL_EVENTS[kind],
                  "fingerprint=%s name=%s text=\"%s\" more=%llu",
                  fingerprint[0] ? fingerprint : "-", name[0] ? name : "-", why,
                  (unsigned long long)unlogged);
}

/* A copy of the key's state; false: there is none of that number. */
static bool state_of(struct security *s, uint32_t number, struct trusted *out)
{
    lock(s);
    bool there = number < s->n_keys;
    if (there)
        *out = s->keys[number].who;
    unlock(s);
    return there;
}

void security_note_role(struct security *s, const struct sender *from, unsigned role)
{
    struct trusted who;
    char why[64];
    if (!state_of(s, from->key, &who))
        return;
    (void)snprintf(why, sizeof why, "needs the role %s", role_name(role));
    security_note(s, REFUSED_ROLE, who.name, who.fingerprint,
                  role ? why : "beyond the permissions of the key");
}

unsigned security_node_of(struct security *s, const struct sender *from)
{
    lock(s);
    unsigned node = from->key < s->n_keys ? trust_node_of_name(s->keys[from->key].who.name) : 0;
    unlock(s);
    return node;
}

/* --- keys by number --- */

static uint32_t find_key(const struct security *s, const char *key)
{
    for (uint32_t i = 0; i < s->n_keys; i++) {
        if (strcmp(s->keys[i].who.key, key) == 0)
            return i;
    }
    return SENDER_NO_KEY;
}

static bool add_key(struct security *s, const struct trusted *who)
{
    if (s->n_keys == KEYS_MAX)
        return false;
    if (s->n_keys == s->cap_keys) {
        size_t cap = s->cap_keys ? s->cap_keys * 2 : 16;
        struct key_state *keys = realloc(s->keys, cap * sizeof *keys);
        if (!keys)
            return false;
        s->keys = keys;
        s->cap_keys = cap;
    }
    s->keys[s->n_keys++] = (struct key_state){.who = *who};
    s->keys[s->n_keys - 1].who.grant = NULL; /* until update_key */
    return true;
}

/* `now` NULL: the key is revoked. It keeps its grant, for the requests that are in progress. */
static void update_key(struct trusted *who, const struct trusted *now)
{
    who->roles = 0;
    if (!now)
        return;
    grant_drop(who->grant);
    *who = *now;
    (void)grant_keep(who->grant);
}

static bool is_member(const struct security *s)
{
    char own[KEY_SIZE];
    z85_encode_key(s->own.public_key, own);
    uint32_t number = find_key(s, own);
    return number != SENDER_NO_KEY && s->keys[number].who.roles & ROLE_NODE;
}

bool net_is_member(const struct net *n)
{
    return !n->security || n->security->is_member;
}

/* Activates the list, and takes it. False: its keys do not fit, and the old list stays. */
static bool take_list(struct security *s, struct trust_list *list)
{
    bool ok = true;
    lock(s);
    size_t before = s->n_keys;
    for (size_t i = 0; i < list->n && ok; i++)
        ok = find_key(s, list->keys[i].key) != SENDER_NO_KEY || add_key(s, &list->keys[i]);
    if (!ok)
        s->n_keys = before;
    for (size_t i = 0; i < s->n_keys && ok; i++)
        update_key(&s->keys[i].who, trust_find(list, s->keys[i].who.key));
    struct trust_list *old = ok ? s->trust : list;
    if (ok)
        s->trust = list;
    s->is_member = is_member(s);
    s->epoch++;
    unlock(s);
    trust_free(old);
    return ok;
}

static void note_unknown(struct security *s, const char *key, const char *address)
{
    char fingerprint[FINGERPRINT_SIZE], why[96];
    key_fingerprint(key, fingerprint);
    (void)snprintf(why, sizeof why, "not on the list of allowed keys, from %s", address);
    security_note(s, REFUSED_UNKNOWN, "", fingerprint, why);
}

/* @log key_accepted: An allowed key has connected. */
bool security_admit(struct security *s, const uint8_t key[CURVE_KEY], unsigned role,
                    unsigned guests, const char *address, uint32_t *number)
{
    char text[KEY_SIZE];
    z85_encode_key(key, text);
    lock(s);
    *number = find_key(s, text);
    struct sender from = {*number == SENDER_NO_KEY ? 0 : s->keys[*number].who.roles, *number};
    unlock(s);
    if (from.roles == 0) {
        note_unknown(s, text, address);
        return false;
    }
    if ((from.roles & role) != role && !(from.roles & guests)) {
        security_note_role(s, &from, role);
        return false;
    }
    count(&s->counters.accepted);
    struct trusted who;
    if (log_wants(s->log, LOG_LEVEL_DEBUG) && state_of(s, *number, &who))
        log_event(s->log, LOG_LEVEL_DEBUG, "key_accepted", "fingerprint=%s name=%s from=%s",
                  who.fingerprint, who.name, address);
    return true;
}

bool security_identify(struct security *s, uint32_t number, struct sender *out)
{
    struct trusted who = {.key = ""};
    *out = (struct sender){0, SENDER_NO_KEY};
    bool known = state_of(s, number, &who) && who.roles != 0;
    if (known)
        *out = (struct sender){who.roles, number};
    else
        security_note(s, REFUSED_REVOKED, who.name, who.fingerprint,
                      "not on the list of allowed keys any more");
    return known;
}

bool security_allows(struct net *n, const struct sender *from, unsigned role)
{
    struct trusted who;
    if (!n->security)
        return true;
    return state_of(n->security, from->key, &who) && (who.roles & role) == role && who.roles != 0;
}

void security_note_denied(struct net *n, const struct sender *from, unsigned role)
{
    if (n->security)
        security_note_role(n->security, from, role);
}

bool security_describe(struct net *n, const struct sender *from, char name[KEY_NAME_MAX + 1],
                       char fingerprint[FINGERPRINT_SIZE])
{
    struct trusted who;
    if (!n->security || !state_of(n->security, from->key, &who))
        return false;
    memcpy(name, who.name, sizeof who.name);
    memcpy(fingerprint, who.fingerprint, sizeof who.fingerprint);
    return true;
}

struct key_terms security_terms(struct net *n, const struct sender *from)
{
    struct security *s = n->security;
    if (!s)
        return (struct key_terms){0};
    lock(s);
    assert(from->key < s->n_keys);
    const struct trusted *who = &s->keys[from->key].who;
    struct key_terms terms = {grant_keep(who->grant), who->limits.requests_per_second};
    unlock(s);
    return terms;
}

/* --- limits --- */

struct budget security_budget(struct net *n, uint32_t key)
{
    struct security *s = n->security;
    if (!s)
        return budget_of(ROLE_ALL, (struct key_limits){0});
    lock(s);
    struct budget b = budget_of(s->keys[key].who.roles, s->keys[key].who.limits);
    unlock(s);
    return b;
}

void security_note_excess(struct net *n, uint32_t key, enum excess excess)
{
    struct security *s = n->security;
    struct trusted who;
    if (!s || !state_of(s, key, &who))
        return;
    struct security_counters *c = &s->counters;
    const struct {
        _Atomic uint64_t *counter;
        const char *text;
    } kinds[] = {
        [EXCESS_RATE] = {&c->over_rate, "its requests wait for requests_per_second"},
        [EXCESS_SIZE] = {&c->over_size, "a message is larger than message_kb"},
        [EXCESS_IN_FLIGHT] = {&c->over_in_flight, "it has too many requests in flight"},
        [EXCESS_CONNECTIONS] = {&c->over_connections, "it has too many connections"},
        [EXCESS_UNREAD] = {&c->over_unread, "it does not read its answers"},
        [EXCESS_PROTOCOL] = {&c->violations, "a message is far too large, or breaks ZMTP"},
        [EXCESS_SHARE] = {&c->over_share, "it asks for more than its share and is slowed"}};
    count(kinds[excess].counter);
    security_note(s, REFUSED_LIMIT, who.name, who.fingerprint, kinds[excess].text);
}

const struct security_counters *security_counters(const struct net *n)
{
    return n->security ? &n->security->counters : NULL;
}

/* --- the servers that links go to --- */

static struct known *find_server(struct security *s, const char *endpoint)
{
    for (size_t i = 0; i < s->n_servers; i++) {
        if (strcmp(s->servers[i].endpoint, endpoint) == 0)
            return &s->servers[i];
    }
    return NULL;
}

size_t security_server_keys(struct security *s, const char *endpoint, char (*out)[KEY_SIZE],
                            size_t max)
{
    size_t n = 0;
    lock(s);
    const struct known *k = find_server(s, endpoint);
    if (k && k->name && s->trust)
        n = trust_server_keys(s->trust, k->name, out, max);
    for (size_t j = 0; k && j < k->n_keys && n < max; j++)
        memcpy(out[n++], k->keys[j], KEY_SIZE);
    unlock(s);
    return n;
}

/* @log link_refused: The node at this endpoint does not accept this process, or has another key.
 * Action: `oneidctl check` names the cause. */
void security_note_link(struct security *s, const char *endpoint, enum link_trouble trouble)
{
    lock(s);
    struct known *k = find_server(s, endpoint);
    bool is_new = k && k->trouble != trouble;
    if (k)
        k->trouble = trouble;
    unlock(s);
    if (is_new && trouble != LINK_NO_TROUBLE)
        log_event(s->log, LOG_LEVEL_WARN, "link_refused", "endpoint=%s text=\"%s\"", endpoint,
                  trouble == LINK_KEY_REFUSED
                      ? "its list of allowed keys lacks this process's key"
                      : "it has another key than the list here says, speaks plain text, or its "
                        "cluster_network lacks this address");
}

/* NULL: no memory. */
static struct known *add_server(struct security *s, const char *endpoint)
{
    struct known *more = realloc(s->servers, (s->n_servers + 1) * sizeof *more);
    char *copy = strdup(endpoint);
    if (more)
        s->servers = more;
    if (!more || !copy) {
        free(copy);
        return NULL;
    }
    more[s->n_servers] = (struct known){.endpoint = copy};
    return &more[s->n_servers++];
}

enum error_code net_know_node(struct net *n, const char *endpoint, unsigned node, struct error *err)
{
    struct security *s = n->security;
    char text[16];
    if (!s)
        return ERR_OK;
    (void)snprintf(text, sizeof text, "node-%u", node);
    char *name = strdup(text);
    lock(s);
    struct known *k = name ? find_server(s, endpoint) : NULL;
    if (name && !k)
        k = add_server(s, endpoint);
    if (k) {
        free(k->name);
        k->name = name;
        k->n_keys = 0;
        s->epoch++;
    }
    unlock(s);
    if (k)
        return ERR_OK;
    free(name);
    return error_set(err, ERR_NOMEM, "keys of servers");
}

static enum error_code take_keys(struct known *k, const char *text, struct error *err)
{
    k->keys = calloc(SERVER_KEYS_MAX, sizeof *k->keys);
    if (!k->keys)
        return error_set(err, ERR_NOMEM, "keys of servers");
    while (*text) {
        size_t len = strcspn(text, " ");
        if (k->n_keys == SERVER_KEYS_MAX || !key_is_valid(bytes_of(text, len)))
            return error_set(err, ERR_USAGE,
                             "server at %s: expected 1 to %d public keys of 40 characters",
                             k->endpoint, SERVER_KEYS_MAX);
        memcpy(k->keys[k->n_keys++], text, len);
        text += len + strspn(text + len, " ");
    }
    return k->n_keys > 0
               ? ERR_OK
               : error_set(err, ERR_USAGE, "no key is given of the server at %s", k->endpoint);
}

static enum error_code take_servers(struct security *s, const struct security_options *o,
                                    struct error *err)
{
    s->servers = calloc(o->n_servers + 1, sizeof *s->servers);
    if (!s->servers)
        return error_set(err, ERR_NOMEM, "keys of servers");
    for (size_t i = 0; i < o->n_servers; i++) {
        const struct known_server *from = &o->servers[i];
        struct known *k = &s->servers[s->n_servers++];
        k->endpoint = strdup(from->endpoint);
        k->name = from->name ? strdup(from->name) : NULL;
        if (!k->endpoint || (from->name && !k->name))
            return error_set(err, ERR_NOMEM, "keys of servers");
        enum error_code rc = from->name ? ERR_OK : take_keys(k, from->keys ? from->keys : "", err);
        if (rc != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

/* --- the allowed-keys file --- */

/* False: there is no file. */
static bool sign(const char *path, uint64_t out[4])
{
    struct stat st;
    memset(out, 0, 4 * sizeof *out);
    if (stat(path, &st) != 0)
        return false;
    out[0] = (uint64_t)st.st_dev;
    out[1] = (uint64_t)st.st_ino;
    /* A chmod of the file or its folder is a change if it changes the verdict. */
    out[2] = key_access_check(path, &st, NULL) == ERR_OK ? (uint64_t)st.st_size : UINT64_MAX;
    out[3] = (uint64_t)st.st_mtim.tv_sec * 1000000000U + (uint64_t)st.st_mtim.tv_nsec;
    return true;
}

/* @log allowed_keys_damaged: A bad line is left out; or the whole file is unusable, and the old
 * list stays. Action: Correct it. */
static void note_bad_lines(struct security *s, const struct trust_list *list)
{
    if (list->n_mistakes > 0)
        count(&s->counters.failed_reloads);
    for (size_t i = 0; i < list->n_mistakes && i < TRUST_MISTAKES_KEPT; i++)
        log_event(s->log, LOG_LEVEL_ERROR, "allowed_keys_damaged",
                  "action=\"the line is left out\" text=\"%s\"", list->mistakes[i].msg);
}

/* Reads the allowed-keys file; the first time, or when it has changed. */
static enum error_code security_load(struct security *s, struct error *err)
{
    struct trust_list *list = NULL;
    (void)sign(s->allowed, s->signature); /* before it is read: a change meanwhile shows later */
    enum error_code rc = trust_read(s->allowed, &list, err);
    if (rc == ERR_OK && list->n == 0) {
        rc = list->n_mistakes
                 ? error_set(err, ERR_CONFIG, "%s", list->mistakes[0].msg)
                 : error_set(err, ERR_CONFIG, "%s: expected at least one key", s->allowed);
        trust_free(list);
        return rc;
    }
    if (rc == ERR_OK)
        note_bad_lines(s, list);
    if (rc == ERR_OK && !take_list(s, list))
        rc = error_set(err, ERR_NOMEM, "%s: out of memory", s->allowed);
    return rc;
}

/* @log allowed_keys_loaded: The new list of allowed keys is in force, without its bad lines. */
void security_reload(struct security *s)
{
    uint64_t now[4];
    struct error err;
    (void)sign(s->allowed, now);
    bool has_changed = memcmp(now, s->signature, sizeof now) != 0;
    if (!has_changed && !s->must_retry)
        return;
    enum error_code rc = security_load(s, &err);
    s->must_retry = rc == ERR_IO || rc == ERR_NOMEM;
    lock(s);
    s->failure = rc == ERR_OK ? (struct error){0} : err;
    size_t n = s->trust->n, n_bad = s->trust->n_mistakes;
    unlock(s);
    if (rc == ERR_OK) {
        count(&s->counters.reloads);
        log_event(s->log, LOG_LEVEL_INFO, "allowed_keys_loaded", "keys=%zu bad_lines=%zu", n,
                  n_bad);
        return;
    }
    if (!has_changed)
        return; /* already reported */
    count(&s->counters.failed_reloads);
    log_event(s->log, LOG_LEVEL_ERROR, "allowed_keys_damaged",
              "action=\"the old list stays\" text=\"%s\"", err.msg);
}

/* A thread of its own reads the file, so that a slow file system does not stall a loop. */
static void *watch_file(void *security)
{
    struct security *s = security;
    struct pollfd stop = {.fd = s->stop_fd, .events = POLLIN};
    while (poll(&stop, 1, RELOAD_MS) <= 0)
        security_reload(s);
    return NULL;
}

static enum error_code start_watching(struct security *s, struct error *err)
{
    s->stop_fd = eventfd(0, EFD_CLOEXEC);
    int sys = s->stop_fd < 0 ? errno : pthread_create(&s->thread, NULL, watch_file, s);
    s->started = sys == 0;
    return s->started ? ERR_OK : error_set_sys(err, ERR_IO, sys, "cannot watch %s", s->allowed);
}

static void stop_watching(struct security *s)
{
    if (s->started) {
        (void)eventfd_write(s->stop_fd, 1);
        (void)pthread_join(s->thread, NULL);
    }
    if (s->stop_fd >= 0)
        (void)close(s->stop_fd);
}

/* --- opening and closing --- */

static enum error_code open_security(struct security *s, const struct security_options *o,
                                     struct error *err)
{
    if (sodium_init() < 0)
        return error_set(err, ERR_INTERNAL, "libsodium cannot start");
    if (!z85_decode_key(bytes_of_str(o->own->public_key), s->own.public_key) ||
        !z85_decode_key(bytes_of_str(o->own->secret_key), s->own.secret_key))
        return error_set(err, ERR_CONFIG,
                         "the key pair is damaged: expected keys of 40 characters");
    s->log = o->log;
    key_fingerprint(o->own->public_key, s->fingerprint);
    enum error_code rc = take_servers(s, o, err);
    if (rc != ERR_OK || !o->allowed)
        return rc;
    s->allowed = strdup(o->allowed);
    if (!s->allowed)
        return error_set(err, ERR_NOMEM, "allowed keys");
    rc = security_load(s, err);
    s->serves = o->serves;
    return rc == ERR_OK && s->serves ? start_watching(s, err) : rc;
}

enum error_code net_secure(struct net *n, const struct security_options *o, struct error *err)
{
    struct security *s = calloc(1, sizeof *s);
    if (!s)
        return error_set(err, ERR_NOMEM, "security");
    (void)pthread_mutex_init(&s->mutex, NULL);
    s->stop_fd = -1;
    enum error_code rc = open_security(s, o, err);
    if (rc != ERR_OK) {
        security_close(s);
        return rc;
    }
    n->security = s;
    return ERR_OK;
}

void security_close(struct security *s)
{
    if (!s)
        return;
    stop_watching(s);
    for (size_t i = 0; i < s->n_servers; i++) {
        free(s->servers[i].endpoint);
        free(s->servers[i].name);
        free(s->servers[i].keys);
    }
    free(s->servers);
    trust_free(s->trust);
    for (size_t i = 0; i < s->n_keys; i++)
        grant_drop(s->keys[i].who.grant);
    free(s->keys);
    free(s->allowed);
    sodium_memzero(&s->own, sizeof s->own);
    (void)pthread_mutex_destroy(&s->mutex);
    free(s);
}
