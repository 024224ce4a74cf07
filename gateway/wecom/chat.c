/* The two routes that the console calls in a chat's sidebar. */
#include "friend.h"

#include <base/coded.h>
#include <cluster/accounts.h>
#include <formats/sign_in.h>
#include <http/allowance.h>

#include <sha1.h>

enum { URL_MAX = 2048 };

/* The body's only text. NULL: ENDS the exchange. */
static const char *read_text(struct exchange *x, const char *key, size_t max)
{
    struct bytes given[2];
    if (!exchange_source(x)->is_account)
        exchange_fail(x, 403, "forbidden", "this path needs an account, not a source's key");
    else if (!sign_in_parse(exchange_body(x), key, NULL, exchange_arena(x), given) ||
             given->len == 0 || given->len > max)
        exchange_fail(x, 400, "invalid",
                      "expected a JSON object with the text %s, of 1 to %zu bytes", key, max);
    else
        return (const char *)given->data;
    return NULL;
}

/* --- signatures --- */

struct signing {
    struct exchange *x;
    const struct corp *corp;
    const char *url;
    struct emit answer;
    size_t n_signed;
};

static void on_ticket(void *ctx, const struct token_answer *a)
{
    struct signing *s = ctx;
    if (a->failure) {
        corp_fail(s->x, corp_note_failure(s->x, a));
        return;
    }
    char signature[SHA1_DIGEST_STRING_LENGTH];
    long long seconds = clock_wall_ms() / 1000;
    const char *nonce = corp_nonce(s->x);
    const char *text = corp_text(s->x, "jsapi_ticket=%s&noncestr=%s&timestamp=%lld&url=%.*s",
                                 a->value, nonce, seconds, (int)strcspn(s->url, "#"), s->url);
    emit_object(&s->answer, s->n_signed == 0 ? "corp" : "agent");
    emit_integer(&s->answer, "timestamp", seconds);
    emit_string(&s->answer, "nonceStr", nonce);
    emit_string(&s->answer, "signature", SHA1Data((const uint8_t *)text, strlen(text), signature));
    emit_end(&s->answer);
    if (++s->n_signed < CORP_TICKETS) {
        corp_call(s->x, s->corp->tickets[s->n_signed], NULL, on_ticket, s);
    } else {
        emit_end(&s->answer);
        exchange_send(s->x, 200, EXCHANGE_JSON);
    }
}

void wecom_signature(struct exchange *x)
{
    const struct corp *c = corp_of(x);
    const char *url = c ? read_text(x, "url", URL_MAX) : NULL;
    if (!url)
        return;
    size_t len = strlen(c->config->url);
    if (strncmp(url, c->config->url, len) != 0 || url[len] != '/') {
        exchange_fail(x, 403, "forbidden",
                      CODED(wecom_foreign_url, "only pages below '%s' get WeCom's signature"),
                      c->config->url);
        return;
    }
    struct signing *s = exchange_alloc(x, sizeof *s);
    *s = (struct signing){.x = x, .corp = c, .url = url};
    s->answer = emit_begin(exchange_out(x));
    emit_string(&s->answer, "corp_id", c->config->corp_id);
    emit_unsigned(&s->answer, "agent_id", c->config->agent_id);
    corp_call(x, c->tickets[0], NULL, on_ticket, s);
}

/* --- the customer --- */

/* Only a read within the account's scope decides the answer. */
static void on_found(void *ctx, const struct oneid_result *r)
{
    const struct friend_news *news = ctx;
    const struct oneid_profile *p = oneid_result_profile(r);
    struct exchange *x = news->x;
    char id[17];
    if (!p && oneid_result_code(r) != ONEID_ERR_NOT_FOUND) {
        exchange_fail_call(x, oneid_result_code(r), oneid_result_text(r));
    } else if (!news->is_updated && !(p && friend_is_complete(p, news->corp->config))) {
        friend_update(news);
    } else if (p) {
        allowance_note_result(x, r);
        oneid_format(p->one_id, id);
        (void)fprintf(exchange_out(x), "{\"one_id\":\"%s\"}\n", id);
        exchange_send(x, 200, EXCHANGE_JSON);
    } else if (news->failure) {
        corp_fail(x, news->failure);
    } else {
        exchange_fail(x, 404, "not_found",
                      CODED(wecom_contact_unknown, "this contact is not among your customers"));
    }
}

static void look_up(struct friend_news *news)
{
    const struct oneid_identity id = {news->corp->config->external_ns,
                                      oneid_str_of(news->external_id)};
    struct exchange *x = news->x;
    enum oneid_code code = oneid_then(oneid_get(exchange_client(x), &id, 0, 0), on_found, news);
    if (code != ONEID_OK)
        exchange_fail_call(x, code, oneid_error_text());
}

void wecom_contact(struct exchange *x)
{
    struct corp *c = corp_of(x);
    const char *id = c ? read_text(x, "external_userid", FRIEND_ID_MAX) : NULL;
    if (!id)
        return;
    const char *userid =
        corp_text(x, "%s", exchange_source(x)->name + strlen(ACCOUNT_SOURCE_PREFIX));
    struct friend_news *news = exchange_alloc(x, sizeof *news);
    *news = (struct friend_news){x, c, FRIEND_CHAT, id, userid, .done = look_up};
    look_up(news);
}
