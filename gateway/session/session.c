#include <session/session.h>

#include "checker.h"
#include "throttle.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <base/hash.h>
#include <cluster/terms.h>
#include <formats/sign_in.h>
#include <http/account.h>
#include <http/mirror.h>
#include <metrics/metrics.h>
#include <base/coded.h>

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

/* The other half of the queue is kept for known browsers. */
enum { STRANGERS_CHECKS_MAX = CHECKS_MAX / 2 };

enum outcome { SIGNED_IN, WRONG, THROTTLED, BUSY, OUTCOMES };

struct sessions {
    struct checker *checker;
    struct throttle throttle;
    uint64_t seed;
    uint64_t outcomes[OUTCOMES];
};

/* Lives as long as its exchange. */
struct attempt {
    struct exchange *x;
    char name[ACCOUNT_NAME_MAX + 1];
    struct guess guess;
    struct check check;
    void (*on_right)(struct attempt *t, const struct account *a);
    bool has_session;
};

static bool is_in_file(const struct exchange *x, const struct account *a)
{
    return accounts_find(exchange_file_accounts(x), a->name) != NULL;
}

static void send_session(struct exchange *x, const struct account *a, bool is_by_proxy)
{
    const struct cluster_config *config = exchange_gateway(x)->config;
    const struct cluster_source terms = account_terms(a);
    struct emit e = emit_begin(exchange_out(x));
    emit_string(&e, "name", a->name);
    emit_string(&e, "role", ACCOUNT_ROLE_NAMES[a->role]);
    rights_emit(account_rights(a), &e);
    emit_bool(&e, "restricted", a->permissions != NULL);
    terms_emit(&terms, &e);
    emit_bool(&e, "by_proxy", is_by_proxy);
    emit_bool(&e, "in_cluster", !is_in_file(x, a));
    emit_string(&e, "cluster", config->name);
    emit_string(&e, "timezone", config->timezone);
    emit_end(&e);
    exchange_send(x, 200, EXCHANGE_JSON);
}

/* --- checking a password --- */

static void refuse_wrong(const struct attempt *t)
{
    if (t->has_session)
        exchange_fail(t->x, 403, "wrong_password", CODED(wrong_password, "the password is wrong"));
    else if (mirror_is_loaded(exchange_gateway(t->x)->mirror))
        exchange_fail(t->x, 401, "unauthorized",
                      CODED(wrong_name_or_password, "the name or the password is wrong"));
    else
        exchange_fail(
            t->x, 503, "unavailable",
            CODED(password_unchecked,
                  "the password is wrong, or the account is in the cluster, which the gateway "
                  "cannot read yet: try again"));
}

/* The password may have changed during its check. An unknown name is not logged: it may be a
 * password in the wrong field.
 * @log sign_in_failed: A password was wrong, or with `account=-` the name. Frequent failures mean
 * that somebody is guessing. */
static void on_checked(void *ctx)
{
    struct attempt *t = ctx;
    struct exchange *x = t->x;
    struct sessions *s = exchange_module(x, &SESSION_MODULE);
    struct log *log = exchange_gateway(x)->log;
    const struct account *a = exchange_find_account(x, t->name);
    if (!t->check.is_right || !a || !a->password || strcmp(a->password, t->check.hash) != 0) {
        s->outcomes[WRONG]++;
        log_event(log, LOG_LEVEL_WARN, "sign_in_failed", "account=%s", a ? a->name : "-");
        exchange_audit_failure(x, a, t->has_session ? SIGN_IN_UNCONFIRMED : SIGN_IN_WRONG);
        refuse_wrong(t);
        return;
    }
    s->outcomes[SIGNED_IN]++;
    throttle_forgive(&s->throttle, t->guess);
    t->on_right(t, a);
}

/* False: ENDS the exchange. */
static bool has_room(struct sessions *s, struct exchange *x, size_t max)
{
    if (s->checker && checker_load(s->checker) < max)
        return true;
    s->outcomes[BUSY]++;
    exchange_fail(x, 503, "overloaded",
                  CODED(too_many_sign_ins, "too many sign-ins are waiting: try again"));
    return false;
}

/* False: ENDS the exchange. */
static bool admit(struct sessions *s, const struct attempt *t)
{
    char seconds[24];
    if (!has_room(s, t->x, t->guess.browser ? (size_t)CHECKS_MAX : STRANGERS_CHECKS_MAX))
        return false;
    msec_t wait = throttle_take(&s->throttle, t->guess, loop_now(exchange_gateway(t->x)->loop));
    if (wait == 0)
        return true;
    s->outcomes[THROTTLED]++;
    exchange_audit_failure(t->x, NULL, SIGN_IN_THROTTLED);
    (void)snprintf(seconds, sizeof seconds, "%lld", (long long)(wait + 999) / 1000);
    exchange_add_header(t->x, "Retry-After", seconds);
    exchange_fail(t->x, 429, "rate_limited",
                  CODED(too_many_wrong_passwords, "too many wrong passwords: try again in %s s"),
                  seconds);
    return false;
}

/* `wanted` has the exchange, the passwords and the callback. */
static void try_password(const struct attempt *wanted, struct bytes name)
{
    struct exchange *x = wanted->x;
    struct sessions *s = exchange_module(x, &SESSION_MODULE);
    struct attempt *t = exchange_alloc(x, sizeof *t);
    *t = *wanted;
    if (!account_name_fold(name, t->name))
        t->name[0] = '\0';
    const struct account *a = exchange_find_account(x, t->name);
    t->guess = (struct guess){.name = hash64_seed(bytes_of_str(t->name), s->seed),
                              .address = exchange_address(x),
                              .browser = exchange_known_browser(x, a)};
    t->check.done = on_checked;
    t->check.ctx = t;
    (void)snprintf(t->check.hash, sizeof t->check.hash, "%s", a && a->password ? a->password : "");
    if (admit(s, t))
        checker_add(s->checker, &t->check);
}

/* `second` may be NULL. False: ENDS the exchange. */
static bool read_texts(struct exchange *x, const char *first, const char *second,
                       struct bytes out[2])
{
    if (sign_in_parse(exchange_body(x), first, second, exchange_arena(x), out))
        return true;
    exchange_fail(x, 400, "invalid",
                  "expected a JSON object of at most 4 KiB with the text%s %s%s%s",
                  second ? "s" : "", first, second ? " and " : "", second ? second : "");
    return false;
}

/* --- signing in and out --- */

/* @log signed_in: An account has signed in. */
static void sign_in(struct attempt *t, const struct account *a)
{
    log_event(exchange_gateway(t->x)->log, LOG_LEVEL_INFO, "signed_in", "account=%s", a->name);
    exchange_audit_sign_in(t->x, a, false);
    exchange_begin_session(t->x, a);
    send_session(t->x, a, false);
}

void session_begin(struct exchange *x)
{
    struct bytes given[2];
    if (exchange_is_of_console(x) && read_texts(x, "name", "password", given))
        try_password(&(struct attempt){.x = x, .check.password = given[1], .on_right = sign_in},
                     given[0]);
}

void session_show(struct exchange *x)
{
    if (exchange_gateway(x)->self->wecom)
        exchange_add_header(x, "Oneid-Sign-In", "wecom");
    const struct account *a = exchange_is_of_console(x) ? exchange_account(x) : NULL;
    if (a)
        send_session(x, a, exchange_is_by_proxy(x));
}

/* @log signed_out: An account has signed out. */
void session_end(struct exchange *x)
{
    if (!exchange_is_of_console(x))
        return;
    if (exchange_is_by_proxy(x)) {
        exchange_fail(
            x, 409, "conflict",
            CODED(signed_in_by_proxy, "the proxy has signed this account in: sign out there"));
        return;
    }
    const struct account *a = exchange_end_session(x);
    if (a)
        log_event(exchange_gateway(x)->log, LOG_LEVEL_INFO, "signed_out", "account=%s", a->name);
    exchange_send(x, 204, NULL);
}

static void confirm(struct attempt *t, const struct account *a)
{
    exchange_confirm_session(t->x, a);
    exchange_send(t->x, 204, NULL);
}

void session_confirm(struct exchange *x)
{
    const struct account *a = exchange_is_of_console(x) ? exchange_account(x) : NULL;
    struct bytes given[2];
    if (!a || !read_texts(x, "password", NULL, given))
        return;
    const struct attempt t = {
        .x = x, .check.password = given[0], .on_right = confirm, .has_session = true};
    try_password(&t, bytes_of_str(a->name));
}

/* --- new passwords --- */

/* The new password has ended all sessions of the account. */
static void on_password_written(void *ctx, uint64_t version)
{
    const struct attempt *t = ctx;
    (void)version;
    exchange_send(t->x, 204, NULL);
}

static void refuse_file_account(struct exchange *x)
{
    exchange_fail(
        x, 409, "in_file",
        CODED(account_in_file,
              "the account is in the gateway's file: ask an operator to run oneidctl account "
              "password"));
}

static void write_password(struct attempt *t, const struct account *a)
{
    const struct gateway *g = exchange_gateway(t->x);
    char spelled[SOURCE_NAME_MAX + 1];
    if (is_in_file(t->x, a)) {
        refuse_file_account(t->x);
        return;
    }
    account_name_spell(a->name, spelled);
    const struct oneid_relay relay = {.size = sizeof relay, .source = spelled};
    struct oneid_str sealed = entry_seal(mirror_secret(g->mirror), ONEID_ENTRY_ACCOUNT, a->name,
                                         bytes_of_str(t->check.fresh_hash), exchange_arena(t->x));
    uint64_t version = mirror_find(g->mirror, ONEID_ENTRY_ACCOUNT, a->name)->version;
    mirror_await(
        t->x, oneid_directory_password(oneid_relay(g->client, &relay), a->name, sealed, version, 0),
        on_password_written, t);
}

void session_set_password(struct exchange *x)
{
    const struct account *a = exchange_is_of_console(x) ? exchange_account(x) : NULL;
    struct bytes given[2];
    if (!a || !read_texts(x, "old", "new", given))
        return;
    const struct attempt t = {.x = x,
                              .check = {.password = given[0], .fresh = given[1]},
                              .on_right = write_password,
                              .has_session = true};
    const char *mistake = password_mistake(given[1]);
    if (is_in_file(x, a))
        refuse_file_account(x);
    else if (mistake)
        exchange_fail(x, 400, "invalid", "new: %s", mistake);
    else
        try_password(&t, bytes_of_str(a->name));
}

/* Lives as long as its exchange. */
struct hashing {
    struct exchange *x;
    struct check check;
    void (*done)(void *ctx, const char *hash);
    void *ctx;
};

static void on_hashed(void *ctx)
{
    const struct hashing *h = ctx;
    if (h->check.is_right)
        h->done(h->ctx, h->check.fresh_hash);
    else
        exchange_fail(
            h->x, 503, "overloaded",
            CODED(password_hash_busy, "the gateway cannot hash a password now: try again"));
}

void session_hash(struct exchange *x, struct bytes password,
                  void (*done)(void *ctx, const char *hash), void *ctx)
{
    struct sessions *s = exchange_module(x, &SESSION_MODULE);
    struct hashing *h = exchange_alloc(x, sizeof *h);
    *h = (struct hashing){x, {.fresh = password, .done = on_hashed, .ctx = h}, done, ctx};
    if (has_room(s, x, CHECKS_MAX))
        checker_add(s->checker, &h->check);
}

/* --- the module; its state is NULL without a console --- */

static enum error_code start(const struct gateway *g, void **state, struct error *err)
{
    if (!g->self->has_console)
        return ERR_OK;
    struct sessions *s = zalloc_or_abort(sizeof *s);
    enum error_code rc = getrandom(&s->seed, sizeof s->seed, 0) < 0
                             ? error_set_sys(err, ERR_IO, errno, "random numbers")
                             : checker_open(g->loop, &s->checker, err);
    if (rc == ERR_OK)
        *state = s;
    else
        free(s);
    return rc;
}

/* @metric oneid_gateway_sign_ins_total (outcome): The outcomes are `ok`, `wrong`, `throttled` and
 * `busy`. */
static void put_metrics(void *state, struct buf *out)
{
    static const char NAME[] = "oneid_gateway_sign_ins_total";
    static const char *const LABELS[OUTCOMES] = {"outcome=\"ok\"", "outcome=\"wrong\"",
                                                 "outcome=\"throttled\"", "outcome=\"busy\""};
    const struct sessions *s = state;
    metrics_family(out, NAME, METRIC_COUNTER, "Attempts to sign in with a password.");
    for (size_t i = 0; i < OUTCOMES; i++)
        metrics_value(out, NAME, LABELS[i], s ? s->outcomes[i] : 0);
}

static void stop(void *state)
{
    struct sessions *s = state;
    if (!s)
        return;
    checker_close(s->checker);
    s->checker = NULL;
}

const struct module SESSION_MODULE = {
    .start = start, .metrics = put_metrics, .stop = stop, .close = free};
