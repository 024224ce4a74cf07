#include "session.h"
#include "show.h"

#include "interrupt.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { RETRY_MAX_MS = 2000, RETRY_MIN_MS = 50 };

enum { COMPLAINT_MAX = 16 * 1024 };

void complain(const char *fmt, ...)
{
    char text[COMPLAINT_MAX];
    va_list args;
    va_start(args, fmt);
    (void)fflush(stdout);
    (void)fprintf(stderr, "oneidctl: ");
    (void)vsnprintf(text, sizeof text, fmt, args);
    show_text(stderr, oneid_str_of(text)); /* it may quote the names of columns, sheets or files */
    (void)fprintf(stderr, "\n");
    va_end(args);
}

void complain_code(enum oneid_code code, const char *text)
{
    if (strcmp(text, oneid_code_text(code)) == 0)
        text = "";
    if (code == ONEID_ERR_INTERNAL && text[0]) /* also a server's disk; the text has the cause */
        complain("%s", text);
    else
        complain("%s%s%s", oneid_code_text(code), text[0] ? ": " : "", text);
}

bool is_agreed(const struct options *o, const char *question)
{
    char answer[8] = "";
    if (o->yes)
        return true;
    (void)fflush(stdout);
    if (isatty(STDIN_FILENO) != 1) {
        complain("%s: cannot ask for confirmation without a terminal: --yes is needed",
                 o->command->name);
        return false;
    }
    (void)fprintf(stderr, "\n%s [y/N] ", question);
    return fgets(answer, sizeof answer, stdin) && (answer[0] == 'y' || answer[0] == 'Y');
}

void result_tell_notes(const struct oneid_result *r)
{
    for (size_t i = 0; oneid_result_note(r, i); i++) {
        (void)fflush(stdout);
        complain("note: %s", oneid_result_note(r, i));
    }
}

int result_check(const struct oneid_result *r)
{
    if (oneid_result_code(r) != ONEID_OK) {
        complain_code(oneid_result_code(r), oneid_result_text(r));
        return EXIT_PROBLEM;
    }
    result_tell_notes(r);
    if (oneid_result_age_ms(r))
        complain("note: a replica's answer, at most %u ms old", oneid_result_age_ms(r));
    if (!oneid_result_is_partial(r))
        return EXIT_OK;
    complain("partial: not every shard answered within the deadline");
    return EXIT_PROBLEM;
}

struct oneid_result *session_wait(struct oneid_call *call)
{
    return oneid_wait(interrupt_cover(call));
}

int64_t session_count(struct oneid_client *c, const char *expr)
{
    struct oneid_result *answer = session_wait(oneid_count(c, expr, 0));
    const struct oneid_totals *totals = oneid_result_totals(answer);
    int64_t n = totals && !oneid_result_is_partial(answer) ? (int64_t)totals->count : -1;
    oneid_result_free(answer);
    return n;
}

struct cluster_config *session_config(const struct options *o)
{
    struct cluster_config *config = NULL;
    struct error err;
    if (cluster_config_open(o->config, &config, &err) == ERR_OK)
        return config;
    complain("%s", err.msg);
    if (access(o->config, F_OK) != 0)
        complain("name the cluster file with -c FILE, or write a new one with `oneidctl init`");
    return NULL;
}

/* Short enough to try every router before the deadline. */
static uint32_t retry_of(uint32_t deadline_ms, size_t n_routers)
{
    uint32_t ms = deadline_ms / (uint32_t)(n_routers + 1);
    if (ms > RETRY_MAX_MS)
        return RETRY_MAX_MS;
    return ms < RETRY_MIN_MS ? RETRY_MIN_MS : ms;
}

/* Routers outside the cluster file all use the key from --server-key. */
static enum error_code keys_of_options(struct session *s, const struct options *o, size_t n_routers,
                                       struct error *err)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment */
    const char *key = o->key ? o->key : getenv("ONEID_KEY");
    if (!o->server_key)
        return o->key ? error_set(err, ERR_USAGE, "--key needs --server-key, the router's key")
                      : ERR_OK;
    if (!key)
        return error_set(err, ERR_USAGE, "--server-key needs --key FILE, our own key");
    return client_keys_for(key, o->server_key, n_routers, &s->keys, err);
}

/* Uses the cluster file's router keys, in file order; --router may select some. */
static enum error_code keys_of_routers(struct session *s, const struct options *o,
                                       const char *const *routers, size_t n_routers,
                                       struct error *err)
{
    if (o->server_key || !s->config)
        return keys_of_options(s, o, n_routers, err);
    return client_keys_open(s->config, o->key, routers, n_routers, &s->keys, err);
}

int session_open_at(struct session *s, const struct options *o, const char *const *routers,
                    size_t n_routers, uint32_t in_flight)
{
    struct error err;
    if (keys_of_routers(s, o, routers, n_routers, &err) != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    struct oneid_options options = {.size = sizeof options,
                                    .routers = routers,
                                    .n_routers = n_routers,
                                    .deadline_ms = o->deadline_ms,
                                    .max_in_flight = in_flight,
                                    .retry_ms = retry_of(o->deadline_ms, n_routers),
                                    .key_file = s->keys.key_file,
                                    .server_keys = (const char *const *)s->keys.server_keys,
                                    .trust_file = s->keys.trust_file,
                                    .stale_ok = o->stale};
    if (oneid_open(&options, &s->client) == ONEID_OK)
        return EXIT_OK;
    complain("%s", oneid_error_text());
    return EXIT_PROBLEM;
}

int session_open(struct session *s, const struct options *o)
{
    *s = (struct session){0};
    if (o->n_routers && !o->server_key && access(o->config, R_OK) == 0 &&
        !(s->config = session_config(o))) /* it holds the security settings */
        return EXIT_PROBLEM;
    if (o->n_routers)
        return session_open_at(s, o, o->routers, o->n_routers, o->in_flight);
    s->config = session_config(o);
    if (!s->config)
        return EXIT_PROBLEM;
    const char *routers[CLUSTER_ROUTERS_MAX];
    for (size_t i = 0; i < s->config->n_routers; i++)
        routers[i] = s->config->routers[i].listen;
    return session_open_at(s, o, routers, s->config->n_routers, o->in_flight);
}

int session_open_interruptible(struct session *s, const struct options *o)
{
    int rc = session_open(s, o);
    if (rc == EXIT_OK)
        interrupt_watch(s->client);
    return rc;
}

static bool has_whole_role(const struct session *s, unsigned role, bool if_unlisted)
{
    const char *path = s->config ? s->config->security.allowed : s->keys.trust_file;
    const struct trusted *own = NULL;
    struct trust_list *list = NULL;
    struct key_pair pair = {0};
    struct error err;
    if (path && s->keys.key_file && key_pair_load(s->keys.key_file, &pair, &err) == ERR_OK &&
        trust_read(path, &list, &err) == ERR_OK)
        own = trust_find(list, pair.public_key);
    bool may = own ? own->roles & role && !own->grant : if_unlisted;
    key_pair_wipe(&pair);
    trust_free(list);
    return may;
}

bool session_may_be_admin(const struct session *s)
{
    return has_whole_role(s, ROLE_ADMIN, true);
}

bool session_may_read_all(const struct session *s)
{
    return !s->keys.key_file || has_whole_role(s, ROLE_READER, false);
}

void session_close(struct session *s)
{
    interrupt_watch(NULL);
    (void)oneid_close(s->client);
    client_keys_close(&s->keys);
    cluster_config_close(s->config);
    *s = (struct session){0};
}

const struct command_option ROUTER_OPTIONS[] = {
    {{OPTION_ROW("router", ARGUMENT_LIST, routers), .max = ROUTERS_MAX,
      .count = offsetof(struct options, n_routers)},
     "ENDPOINT",
     .help = "ask this router, \"tcp://host:port\", not the cluster file's;\n"
             "may be given several times"},
    OPTION_TEXT("key", "FILE", key,
                "our key (default: $ONEID_KEY, else admin.key of the keys' folder)"),
    OPTION_TEXT("server-key", "KEY", server_key, "with --router: its public key, or its .pub file"),
    OPTION_DEADLINE("timeout in milliseconds (default: 10000)"),
    OPTIONS_END};
