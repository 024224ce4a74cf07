/* WeCom's OAuth. Each attempt has a cookie that is named after its `state` and holds the page to
 * return to. So any gateway can finish it, and two windows do not disturb each other. */
#include "corp.h"

#include <http/account.h>
#include <http/mirror.h>

#include <jansson.h>

#define CALLBACK "/v1/wecom"
#define COOKIE "oneid_wecom_"

enum { STATE_SECONDS = 300, PAGE_MAX = 512, CODE_MAX = 512 };
enum { CODE_INVALID = 40029 };

/* `page` if it is safe in a cookie and in Location; otherwise the first page. */
static const char *safe_page(const char *page)
{
    if (!page || page[0] != '/' || strlen(page) > PAGE_MAX)
        return "/";
    for (const char *at = page; *at; at++) {
        if (*at <= ' ' || *at > '~' || strchr("\";\\", *at))
            return "/";
    }
    return page;
}

static void set_cookie(struct exchange *x, const char *state, const char *page, int seconds)
{
    const char *url = exchange_gateway(x)->self->wecom->url;
    const char *prefix = strchr(strstr(url, "://") + strlen("://"), '/');
    exchange_add_header(
        x, "Set-Cookie",
        corp_text(x, COOKIE "%s=%s; Path=%s" CALLBACK "; Max-Age=%d; HttpOnly; SameSite=Lax%s",
                  state, page, prefix ? prefix : "", seconds,
                  strncmp(url, "https:", 6) == 0 ? "; Secure" : ""));
}

/* NULL: this browser has not begun a sign-in with the request's state. */
static const char *page_of_state(struct exchange *x)
{
    const char *state = exchange_query(x, "state");
    if (!state || strspn(state, "0123456789abcdef") != CORP_NONCE_SIZE - 1 ||
        state[CORP_NONCE_SIZE - 1])
        return NULL;
    const char *at = exchange_cookie(x, corp_text(x, COOKIE "%s=", state));
    return at ? corp_text(x, "%.*s", (int)strcspn(at, ";"), at) : NULL;
}

static void redirect(struct exchange *x, const char *url, const char *fragment)
{
    exchange_add_header(x, "Location", corp_text(x, "%s#%s", url, fragment));
    exchange_send(x, 302, NULL);
}

/* The browser withholds the Strict session from this navigation. The console's files need none. */
static void return_to_console(struct exchange *x, const char *error)
{
    const char *url = corp_text(x, "%s/console/", exchange_gateway(x)->self->wecom->url);
    redirect(x, error ? corp_url(x, url, "", "wecom_error", error) : url,
             safe_page(page_of_state(x)));
}

void wecom_refuse(struct exchange *x, unsigned status, const char *code, const char *text)
{
    const char *accepted = exchange_header(x, "Accept");
    if (exchange_gateway(x)->self->wecom && accepted && strstr(accepted, "text/html")) {
        return_to_console(x, code);
        return;
    }
    exchange_write_error(x, code, text);
    exchange_send(x, status, EXCHANGE_JSON);
}

void wecom_sign_in(struct exchange *x)
{
    const struct corp *c = corp_of(x);
    if (!c)
        return;
    const struct cluster_wecom *w = c->config;
    const char *state = corp_nonce(x);
    const char *url = corp_url(x, w->sign_in_url, "/connect/oauth2/authorize", "appid", w->corp_id);
    url = corp_url(x, url, "", "redirect_uri", corp_text(x, "%s" CALLBACK, w->url));
    url = corp_url(x, url, "&response_type=code&scope=snsapi_base", "state", state);
    set_cookie(x, state, safe_page(exchange_query(x, "page")), STATE_SECONDS);
    redirect(x, corp_text(x, "%s&agentid=%u", url, w->agent_id), "wechat_redirect");
}

static void refuse_state(struct exchange *x)
{
    exchange_fail(x, 403, "wrong_state",
                  "this sign-in is used, too old, or of another browser: open the page again");
}

/* A customer has no `userid`. That of another corp's staff has a slash, so it is no name.
 * @log wecom_no_account: WeCom has named a user without an account that this gateway admits.
 * Action: Add the account. */
static void admit(struct exchange *x, const char *userid)
{
    const struct gateway *g = exchange_gateway(x);
    char name[ACCOUNT_NAME_MAX + 1];
    const struct account *a =
        account_name_fold(bytes_of_str(userid), name) ? exchange_find_account(x, name) : NULL;
    if (a) {
        log_event(g->log, LOG_LEVEL_INFO, "signed_in", "account=%s by=wecom", a->name);
        exchange_audit_sign_in(x, a, true);
        exchange_begin_session(x, a);
        return_to_console(x, NULL);
    } else if (!mirror_is_loaded(g->mirror)) {
        exchange_fail(x, 503, "unavailable", "the gateway cannot read the accounts yet: try again");
    } else {
        log_event(g->log, LOG_LEVEL_WARN, "wecom_no_account", "is_staff=%d", userid != NULL);
        exchange_audit_failure(x, NULL, SIGN_IN_WECOM_UNKNOWN);
        exchange_fail(
            x, 403, "no_account",
            "no account at this gateway is named after your WeCom userid: ask an operator");
    }
}

static void on_user(void *ctx, const struct token_answer *a)
{
    struct exchange *x = ctx;
    if (a->errcode == CODE_INVALID)
        refuse_state(x);
    else if (a->failure || a->errcode)
        corp_fail(x, corp_note_failure(x, a));
    else
        admit(x, json_string_value(json_object_get(a->json, "userid")));
}

/* False: it was used here. At other gateways, the cookie is gone and WeCom refuses the code. */
static bool use_state(struct corp *c, const char *state)
{
    for (size_t i = 0; i < CORP_STATES_KEPT; i++) {
        if (strcmp(c->used_states[i], state) == 0)
            return false;
    }
    memcpy(c->used_states[c->n_sign_ins++ % CORP_STATES_KEPT], state, CORP_NONCE_SIZE);
    return true;
}

void wecom_callback(struct exchange *x)
{
    struct corp *c = corp_of(x);
    const char *code = exchange_query(x, "code"), *state = exchange_query(x, "state");
    if (!c)
        return;
    if (!code || !*code || strlen(code) > CODE_MAX || !page_of_state(x) || !use_state(c, state)) {
        refuse_state(x);
        return;
    }
    const char *url = corp_url(x, c->config->api_url, "/cgi-bin/auth/getuserinfo", "code", code);
    set_cookie(x, state, "", 0);
    corp_call(x, c->access, url, on_user, x);
}
