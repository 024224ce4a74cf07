/* Finds the account of a request, by its cookie or by a proxy's header. */
#include "shell.h"

#include <http/account.h>
#include <http/mirror.h>
#include <base/coded.h>

#include <sodium.h>

enum { COOKIE_NAME_SIZE = 32 };

struct cookie {
    const char *purpose;
    long seconds;
};

/* The second one signs nobody in. It spares a browser the waits that strangers' guesses cause. */
static const struct cookie SESSION = {"session", 12L * 3600}, KNOWN = {"known", 90L * 24 * 3600};
/* It has the number of the session in which the password was given again. */
static const struct cookie CONFIRMED = {"confirmed", 300};

static const struct refusal
    NO_CONSOLE = {404, "not_found",
                  "this gateway has no console: set `console: true` on it in the cluster file"},
    NO_HEADER = {403, "forbidden", "expected the header " CONSOLE_HEADER ": 1"},
    FOREIGN = {403, "forbidden",
               CODED(foreign_origin,
                     "a page of another origin cannot use an account; a proxy must pass Host on "
                     "with its port (nginx: $http_host, not $host), or add X-Forwarded-Port")},
    NO_SESSION = {401, "unauthorized",
                  CODED(no_session, "there is no session, or it has ended: sign in")},
    NO_ACCOUNT = {403, "no_account",
                  CODED(proxy_names_no_account,
                        "the proxy's header must name one account; see oneidctl account add")},
    NO_DIRECTORY =
        {503, "unavailable",
         CODED(directory_not_read_yet,
               "the gateway cannot read the cluster's accounts and sources yet: try again")},
    OTHER_ACCOUNT = {
        403, "other_account",
        CODED(other_account,
              "the account that is signed in is not that of Oneid-Account: reload the page")};

/* --- cookies --- */

/* Ports do not separate cookies, so each list of each cluster has names of its own. */
static void name_cookie(const struct accounts *list, const struct cookie *c,
                        char out[COOKIE_NAME_SIZE])
{
    uint8_t key[ACCOUNT_KEY_SIZE];
    account_key(list, NULL, "cookie", key);
    (void)snprintf(out, COOKIE_NAME_SIZE, "oneid_%s_%08x=", c->purpose, bytes_load_u32(key));
}

const char *exchange_cookie(const struct exchange *x, const char *name)
{
    const char *at = exchange_header(x, "Cookie");
    if (!at)
        return NULL;
    while (*(at += strspn(at, "; ")) && strncmp(at, name, strlen(name)) != 0)
        at += strcspn(at, ";");
    return *at ? at + strlen(name) : NULL;
}

/* As exchange_cookie. `list` may be NULL. */
static const char *find_cookie(const struct exchange *x, const struct accounts *list,
                               const struct cookie *c)
{
    char name[COOKIE_NAME_SIZE];
    if (!list)
        return NULL;
    name_cookie(list, c, name);
    return exchange_cookie(x, name);
}

/* NULL: the request has no such cookie that is valid. */
static const struct account *read_cookie(const struct exchange *x, const struct accounts *list,
                                         const struct cookie *c, struct ticket *out)
{
    const char *at = find_cookie(x, list, c);
    char text[TICKET_SIZE];
    uint8_t key[ACCOUNT_KEY_SIZE];
    if (!at)
        return NULL;
    (void)snprintf(text, sizeof text, "%.*s", (int)strcspn(at, "; "), at);
    const struct account *a = exchange_find_account(x, ticket_name(text));
    account_key(list, a, c->purpose, key);
    bool is_valid = ticket_read(text, key, clock_wall_ms(), out);
    return is_valid && a && callers_list_of(x->server, a) == list ? a : NULL;
}

/* The number in the account's cookie; 0: it has none. `a` may be NULL. */
static uint64_t number_of(const struct exchange *x, const struct account *a, const struct cookie *c)
{
    struct ticket t = {0};
    return a && read_cookie(x, callers_list_of(x->server, a), c, &t) == a ? t.number : 0;
}

/* Without a Path it belongs to /v1, also beneath a proxy's prefix. An empty text removes it. */
static void send_cookie(struct exchange *x, const struct accounts *list, const struct cookie *c,
                        const char *text)
{
    char name[COOKIE_NAME_SIZE], line[TICKET_SIZE + 128];
    name_cookie(list, c, name);
    (void)snprintf(line, sizeof line, "%s%s; Max-Age=%ld; HttpOnly; SameSite=Strict%s", name, text,
                   text[0] ? c->seconds : 0, origin_is_https(x) ? "; Secure" : "");
    exchange_add_header(x, "Set-Cookie", line);
}

static void set_cookie(struct exchange *x, const struct cookie *c, const struct account *a,
                       uint64_t number)
{
    const struct accounts *list = callers_list_of(x->server, a);
    char text[TICKET_SIZE];
    uint8_t key[ACCOUNT_KEY_SIZE];
    account_key(list, a, c->purpose, key);
    ticket_write((struct ticket){number, clock_wall_ms() + c->seconds * 1000}, a->name, key, text);
    send_cookie(x, list, c, text);
}

/* Removes the browser's sessions, except that of the list `kept`. */
static void remove_sessions(struct exchange *x, const struct accounts *kept)
{
    const struct accounts *const lists[] = {x->server->accounts, &x->server->of_directory};
    for (size_t i = 0; i < 2; i++) {
        if (lists[i] != kept && find_cookie(x, lists[i], &SESSION))
            send_cookie(x, lists[i], &SESSION, "");
    }
}

/* --- the account of a request --- */

const struct refusal *account_refusal(const struct exchange *x, const struct refusal *usual)
{
    return mirror_is_loaded(x->server->gateway->mirror) ? usual : &NO_DIRECTORY;
}

static const struct account *find_by_cookie(const struct exchange *x, struct ticket *session)
{
    const struct account *a = read_cookie(x, x->server->accounts, &SESSION, session);
    if (!a)
        a = read_cookie(x, &x->server->of_directory, &SESSION, session);
    const struct source *source = a ? callers_source_of(x->server, a) : NULL;
    return source && !ticket_is_returned(&source->returned, *session) ? a : NULL;
}

/* NULL: see `*why`. */
static const struct account *find_any(const struct exchange *x, struct ticket *session,
                                      const struct refusal **why)
{
    char name[ACCOUNT_NAME_MAX + 1];
    const char *user = origin_proxy_user(x);
    *why = user ? &NO_ACCOUNT : &NO_SESSION;
    if (user || find_cookie(x, &x->server->of_directory, &SESSION))
        *why = account_refusal(x, *why);
    if (!user)
        return find_by_cookie(x, session);
    const struct account *a =
        account_name_fold(bytes_of_str(user), name) ? exchange_find_account(x, name) : NULL;
    if (a)
        audit_note_proxy(x, a);
    return a;
}

/* A browser's tabs share the cookie, so a page says whom it shows. NULL: see `*why`. */
static const struct account *find(const struct exchange *x, struct ticket *session,
                                  const struct refusal **why)
{
    const char *expected = exchange_header(x, "Oneid-Account");
    const struct account *a = find_any(x, session, why);
    if (!a || !expected || strcmp(expected, a->name) == 0)
        return a;
    *why = &OTHER_ACCOUNT;
    return NULL;
}

static void on_session_end(void *exchange)
{
    const struct exchange *x = exchange;
    if (x->connection)
        connection_cut(x->connection, CUT_REVOKED);
}

struct source *account_identify(struct exchange *x, const struct refusal **why)
{
    struct ticket session = {0};
    *why = &FOREIGN;
    const struct account *a = origin_is_own(x) ? find(x, &session, why) : NULL;
    if (!a)
        return NULL;
    x->session = session;
    x->session_end = (struct loop_timer){.fire = on_session_end, .ctx = x};
    if (session.number)
        loop_timer_start(x->server->gateway->loop, &x->session_end,
                         session.ends_ms - clock_wall_ms());
    return callers_source_of(x->server, a);
}

bool account_is_confirmed(const struct exchange *x)
{
    struct ticket session;
    if (!x->session.number)
        return x->source->config.is_account;
    return number_of(x, find_by_cookie(x, &session), &CONFIRMED) == x->session.number;
}

/* --- for the routes of sessions --- */

bool exchange_is_of_console(struct exchange *x)
{
    const struct refusal *why = !x->server->limits->has_console ? &NO_CONSOLE
                                : !origin_names_console(x)      ? &NO_HEADER
                                : !origin_is_own(x)             ? &FOREIGN
                                                                : NULL;
    if (why)
        exchange_fail(x, why->status, why->code, "%s", why->text);
    return !why;
}

const struct account *exchange_account(struct exchange *x)
{
    struct ticket session;
    const struct refusal *why;
    const struct account *a = find(x, &session, &why);
    if (!a)
        exchange_fail(x, why->status, why->code, "%s", why->text);
    return a;
}

bool exchange_is_by_proxy(const struct exchange *x)
{
    return origin_proxy_user(x) != NULL;
}

const struct account *exchange_find_account(const struct exchange *x, const char *name)
{
    return callers_account(x->server, name);
}

uint64_t exchange_known_browser(const struct exchange *x, const struct account *a)
{
    return number_of(x, a, &KNOWN);
}

void exchange_begin_session(struct exchange *x, const struct account *a)
{
    uint64_t numbers[2];
    randombytes_buf(numbers, sizeof numbers);
    remove_sessions(x, callers_list_of(x->server, a));
    set_cookie(x, &SESSION, a, numbers[0] | 1);
    set_cookie(x, &KNOWN, a, numbers[1] | 1);
}

void exchange_confirm_session(struct exchange *x, const struct account *a)
{
    set_cookie(x, &CONFIRMED, a, number_of(x, a, &SESSION));
}

static bool is_signed_out(const struct connection *c)
{
    const struct exchange *x = c->exchange;
    return x && x->session.number && ticket_is_returned(&x->source->returned, x->session);
}

const struct account *exchange_end_session(struct exchange *x)
{
    struct ticket session;
    const struct account *a = find_by_cookie(x, &session);
    remove_sessions(x, NULL);
    if (a) {
        ticket_return(&callers_source_of(x->server, a)->returned, session);
        connections_cut_if(x->server, is_signed_out, CUT_REVOKED);
    }
    return a;
}
