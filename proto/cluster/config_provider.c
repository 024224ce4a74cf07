/* The keys that a webhook has for its provider. */
#include "config_internal.h"

#include <base/coded.h>
#include <cluster/provider.h>

#include <fnmatch.h>
#include <stdlib.h>

enum { TEXT_MAX = 128, PARALLEL = 64, PARALLEL_MAX = 256, VALUE_MAX = 500, PRICE_MAX = 1000 };
enum { OPENS = 9 * 60, CLOSES = 20 * 60, DAY_MINUTES = 24 * 60 };

static const char *const RECEIPTS[] = {"off", "pull", "callback"};

bool provider_is_secret(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~')
            return false;
    }
    return text.len > 0 && text.len <= PROVIDER_SECRET_MAX;
}

static const char *read_text(struct config_node n, const char *key, bool is_needed)
{
    struct config_node value = config_get(n, key);
    if (is_needed && !config_exists(value))
        config_fail(n, "expected %s for this provider", key);
    if (!is_needed && config_exists(value))
        config_fail(value, "expected no %s: it needs a provider that has one", key);
    return is_needed ? config_text(value, TEXT_MAX) : NULL;
}

/* It may become part of a header. */
static const char *read_id(struct config_node n, const char *key, bool is_needed)
{
    const char *text = read_text(n, key, is_needed);
    if (text && text[strspn(text, PROVIDER_ID_CHARACTERS)])
        config_fail(config_get(n, key), "expected only letters, digits, '.', '_' and '-'");
    return text;
}

/* --- the keys that only rules 25 know --- */

static uint32_t minute_of(const char *time)
{
    return (uint32_t)(strtoul(time, NULL, 10) * 60 + strtoul(time + 3, NULL, 10));
}

static void read_hours(struct config_node n, struct cluster_provider *p)
{
    const char *text = config_text(n, TEXT_MAX);
    const bool fits = fnmatch("[0-2][0-9]:[0-5][0-9]..[0-2][0-9]:[0-5][0-9]", text, 0) == 0;
    p->opens_minute = fits ? minute_of(text) : OPENS;
    p->closes_minute = fits ? minute_of(text + strlen("09:00..")) : CLOSES;
    if (*text && (!fits || p->opens_minute == p->closes_minute || p->opens_minute >= DAY_MINUTES ||
                  p->closes_minute > DAY_MINUTES)) {
        config_fail(n, CODED(bad_step_hours,
                             "expected two different times of the day, such as \"09:00..21:00\""));
        config_blame(n, bytes_of_str(text));
    }
}

static void read_price(struct config_node n, struct cluster_provider *p)
{
    struct bytes text;
    bool is_plain;
    if (config_exists(n) &&
        !(config_scalar(n, &text, &is_plain) && decimal_parse(text, &p->price) && p->price >= 0 &&
          p->price <= (decimal_t)PRICE_MAX * DECIMAL_ONE))
        config_fail(n, CODED(bad_channel_price, "expected the price of one part, such as 0.045"));
}

static void read_receipts(struct config_node n, struct cluster_provider *p)
{
    /* @keys webhooks[].queues
     * @key SmsReport: The name of the queue of receipts.
     * @key SmsUp: The name of the queue of replies. */
    static const struct config_key KEYS[] = {{"SmsReport", false}, {"SmsUp", false}};
    struct config_node receipts = config_get(n, "receipts"), queues = config_get(n, "queues");
    p->receipts = (enum provider_receipts)config_choice(receipts, RECEIPTS, 3, RECEIPTS_OFF);
    p->states_receipts = config_exists(receipts);
    config_map(queues, KEYS, sizeof KEYS / sizeof *KEYS);
    p->receipt_queue = read_id(queues, "SmsReport", config_exists(config_get(queues, "SmsReport")));
    p->reply_queue = read_id(queues, "SmsUp", config_exists(config_get(queues, "SmsUp")));
    if (p->receipts && !provider_is_sms(p))
        config_fail(receipts, CODED(receipts_need_sms, "only a provider of SMS has receipts"));
    else if ((p->kind == PROVIDER_ALIYUN_SMS && p->receipts == RECEIPTS_PULL) !=
             (p->receipt_queue || p->reply_queue))
        config_fail(config_exists(queues) ? queues : receipts,
                    CODED(queues_need_pull, "expected 'queues' with Aliyun's 'receipts: pull', and "
                                            "only then"));
}

static void read_terms(struct config_node n, struct cluster_provider *p)
{
    static const char *const KEYS[] = {"hours", "price", "value_max", "receipts", "queues"};
    for (size_t i = 0; p->kind == PROVIDER_NONE && i < sizeof KEYS / sizeof *KEYS; i++)
        (void)read_text(n, KEYS[i], false);
    if (p->kind == PROVIDER_NONE)
        return;
    read_hours(config_get(n, "hours"), p);
    read_price(config_get(n, "price"), p);
    p->value_max = (uint32_t)config_int(config_get(n, "value_max"), 1, VALUE_MAX, 0);
    read_receipts(n, p);
    p->has_channel_keys = p->kind == PROVIDER_TRIAL || p->opens_minute != OPENS ||
                          p->closes_minute != CLOSES || p->price || p->value_max || p->receipts;
}

void provider_emit_terms(struct emit *e, const struct cluster_provider *p)
{
    char text[48];
    (void)snprintf(text, sizeof text, "%02u:%02u..%02u:%02u", p->opens_minute / 60,
                   p->opens_minute % 60, p->closes_minute / 60, p->closes_minute % 60);
    emit_string(e, "hours", text);
    emit_digits(e, "price", bytes_of(text, decimal_format(p->price, text)));
    if (p->value_max)
        emit_unsigned(e, "value_max", p->value_max);
    emit_string(e, "receipts", RECEIPTS[p->receipts]);
}

/* --- the provider --- */

void config_read_provider(struct config_node n, const struct schema_namespace *ns,
                          struct cluster_webhook *w)
{
    static const char *const NAMES[] = {"aliyun_sms", "tencent_sms", "wechat_subscribe",
                                        "wechat_template", "trial"};
    static const char *const URLS[] = {
        "https://dysmsapi.aliyuncs.com", "https://sms.tencentcloudapi.com",
        "https://api.weixin.qq.com", "https://api.weixin.qq.com", ""};
    struct config_node name = config_get(n, "provider");
    struct cluster_provider *p = config_doc_alloc(n.doc, 1, sizeof *p);
    if (!p)
        return;
    p->kind = (enum provider_kind)config_choice(name, NAMES, PROVIDER_NONE, PROVIDER_NONE);
    if (p->kind == PROVIDER_NONE && config_exists(name))
        return;
    bool is_sms = provider_is_sms(p), is_tencent = p->kind == PROVIDER_TENCENT_SMS;
    p->key_id = read_id(n, "key_id", is_sms);
    p->sign_name = read_text(
        n, "sign_name",
        is_sms || (p->kind == PROVIDER_TRIAL && config_exists(config_get(n, "sign_name"))));
    p->app_id = read_id(n, "app_id", is_tencent || provider_is_wechat(p));
    p->region = is_tencent && !config_exists(config_get(n, "region"))
                    ? "ap-guangzhou"
                    : read_id(n, "region", is_tencent);
    read_terms(n, p);
    if (p->kind == PROVIDER_NONE)
        return;
    p->name = NAMES[p->kind];
    p->own_url = URLS[p->kind];
    w->provider = p;
    w->parallel = (uint32_t)config_int(config_get(n, "parallel"), 1, PARALLEL_MAX, PARALLEL);
    if (w->segment || w->n_fields > 0)
        config_fail(name, "a provider is for automations: expected no segment and no fields");
    if (w->n_ids != 1)
        config_fail(name, "expected ids with one namespace, to which the provider sends");
    else if (ns && p->kind != PROVIDER_TRIAL &&
             (ns->hash || ns->normalize != (is_sms ? NORMALIZE_PHONE : NORMALIZE_NONE)))
        config_fail(config_get(n, "ids"), "expected a namespace with normalize: %s and no hash",
                    is_sms ? "phone" : "none");
}

static bool is_wechat(const struct cluster_webhook *w)
{
    return w->provider && provider_is_wechat(w->provider) && w->n_ids == 1;
}

enum error_code provider_check_app(const struct cluster_config *c, const struct cluster_webhook *w,
                                   struct error *err)
{
    for (size_t i = 0; is_wechat(w) && i < c->n_step_webhooks; i++) {
        const struct cluster_webhook *other = &c->step_webhooks[i];
        if (is_wechat(other) && strcmp(other->name, w->name) != 0 &&
            strcmp(other->ids[0], w->ids[0]) == 0 &&
            strcmp(other->provider->app_id, w->provider->app_id) != 0)
            return error_set(err, ERR_CONFIG,
                             CODED(provider_namespace_taken,
                                   "webhook %s sends to these open-ids for another "
                                   "app: give each app its own namespace"),
                             other->name);
    }
    return ERR_OK;
}
