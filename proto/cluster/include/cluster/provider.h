/* The keys of a channel: a webhook that sends SMS or WeChat messages (docs/reference/providers.md).
 */
#ifndef CLUSTER_PROVIDER_H
#define CLUSTER_PROVIDER_H

#include <base/coded.h>
#include <base/emit.h>
#include <cluster/config.h>

#define PROVIDER_ID_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

enum provider_kind {
    PROVIDER_ALIYUN_SMS,
    PROVIDER_TENCENT_SMS,
    PROVIDER_WECHAT_SUBSCRIBE,
    PROVIDER_WECHAT_TEMPLATE,
    PROVIDER_TRIAL, /* sends nothing, and has no secret. Its webhook's `url` is "" */
    PROVIDER_NONE
};

enum provider_receipts { RECEIPTS_OFF, RECEIPTS_PULL, RECEIPTS_CALLBACK };

/* Takes the channel's name. */
#define PROVIDER_NEEDS_RECEIPTS                                                                    \
    CODED(channel_needs_receipts,                                                                  \
          "the channel '%s' must say who reads the reply R, which is an opt-out; give it "         \
          "'receipts: pull' or 'callback', or 'off' if another system sends you the opt-outs")

enum { PROVIDER_SECRET_MAX = 256, PROVIDER_TOKEN_LEN = 32 };

/* Its webhook is for steps, and has one namespace in `ids`, and a `url` without a path. */
struct cluster_provider {
    enum provider_kind kind;
    const char *name;                                 /* of the kind, such as "aliyun_sms" */
    const char *own_url;                              /* the default of the webhook's `url` */
    const char *key_id, *sign_name, *app_id, *region; /* NULL: the kind has no such key */

    uint32_t opens_minute, closes_minute; /* `hours`, since midnight; only `send` keeps them */
    int64_t price;                        /* of one part, in millionths of the currency */
    uint32_t value_max;                   /* characters; 0: the provider's own limits */
    enum provider_receipts receipts;
    bool states_receipts;                    /* its text has that key */
    const char *receipt_queue, *reply_queue; /* Aliyun's SmsReport and SmsUp; NULL: none */
    bool has_channel_keys;                   /* a term differs from its default */
};

/* `minute` counts from midnight in the cluster's zone. */
static inline bool provider_is_open(const struct cluster_provider *p, uint32_t minute)
{
    if (p->opens_minute < p->closes_minute)
        return minute >= p->opens_minute && minute < p->closes_minute;
    return minute >= p->opens_minute || minute < p->closes_minute;
}

static inline bool provider_is_wechat(const struct cluster_provider *p)
{
    return p->kind == PROVIDER_WECHAT_SUBSCRIBE || p->kind == PROVIDER_WECHAT_TEMPLATE;
}

static inline bool provider_is_sms(const struct cluster_provider *p)
{
    return p->kind == PROVIDER_ALIYUN_SMS || p->kind == PROVIDER_TENCENT_SMS;
}

static inline bool webhook_is_trial(const struct cluster_webhook *w)
{
    return w->provider && w->provider->kind == PROVIDER_TRIAL;
}

/* Adds `hours`, `price`, `value_max` and `receipts` to an open object. */
void provider_emit_terms(struct emit *e, const struct cluster_provider *p);
/* Has it 1 to PROVIDER_SECRET_MAX printable ASCII characters, and no space? */
bool provider_is_secret(struct bytes text);
/* ERR_CONFIG: another WeChat app of `c` has the namespace of `w`. */
enum error_code provider_check_app(const struct cluster_config *c, const struct cluster_webhook *w,
                                   struct error *err);

#endif
