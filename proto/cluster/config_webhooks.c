/* The sections `webhooks:`, `channels:` and `webhook_targets:`, and the webhooks of the directory.
 */
#include "config_internal.h"

#include <base/coded.h>
#include <cluster/provider.h>
#include <cluster/webhook_text.h>

#include <stdio.h>
#include <stdlib.h>

enum {
    URL_MAX = 2048,
    PATH_LEN_MAX = 4000,
    FIELD_LEN_MAX = 1000,
    CAP_POSTS_MAX = 1000,
    TARGETS_MAX = 64
};

/* The error does not show the URL, which may hold a token. */
const char *config_read_url(struct config_node n)
{
    const char *url = config_text(n, URL_MAX);
    size_t scheme = strncmp(url, "https://", 8) == 0 ? 8 : strncmp(url, "http://", 7) == 0 ? 7 : 0;
    bool is_valid = scheme > 0 && url[scheme] != '\0' && url[scheme] != '/';
    for (const char *p = url; *p; p++)
        is_valid = is_valid && *p > ' ' && *p <= '~';
    if (*url && !is_valid)
        config_fail(n, "expected a URL such as https://host/path, in ASCII and without spaces");
    return url;
}

/* A provider's is its own address if it is absent or empty. */
static const char *read_address(struct config_node n, const struct cluster_webhook *w)
{
    struct bytes text;
    bool is_plain;
    if (w->provider && (!config_exists(n) || (config_scalar(n, &text, &is_plain) && !text.len)))
        return w->provider->own_url;
    const char *url = config_read_url(n), *host = strstr(url, "://");
    if (w->provider && host && strpbrk(host + 3, "/?#@\\"))
        config_fail(n,
                    "expected only scheme, host and port, such as https://host, without a final /");
    return url;
}

/* The schema is not sealed yet, so it cannot look names up. */
static const struct schema_namespace *find_namespace(const struct schema *s, const char *name)
{
    for (size_t i = 0; i < s->n_namespaces; i++) {
        if (strcmp(s->namespaces[i].name, name) == 0)
            return &s->namespaces[i];
    }
    return NULL;
}

/* `schema` NULL, here and for the consent: any name passes. */
static void read_ids(struct config_node n, const struct schema *schema, struct cluster_webhook *w)
{
    if (!config_list(n, "namespace", 0, WEBHOOK_IDS_MAX))
        return;
    for (; w->n_ids < config_count(n) && w->n_ids < WEBHOOK_IDS_MAX; w->n_ids++) {
        struct config_node item = config_item(n, w->n_ids);
        const char *name = w->ids[w->n_ids] = config_name(item);
        if (config_doc_ok(n.doc) && schema && !find_namespace(schema, name))
            config_fail(item, "unknown namespace %s, expected one of identities", name);
    }
}

/* Only the cluster can check the fields: the file has no computed traits. */
static void read_subject(struct config_node n, struct cluster_webhook *w)
{
    struct config_node segment = config_get(n, "segment"), fields = config_get(n, "fields");
    if (config_exists(segment) && config_exists(fields))
        config_fail(n, "expected either segment or fields");
    if (config_exists(segment))
        w->segment = config_text(segment, NAME_MAX_LEN);
    if (!config_list(fields, "field", 1, WEBHOOK_FIELDS_MAX))
        return;
    for (; w->n_fields < config_count(fields) && w->n_fields < WEBHOOK_FIELDS_MAX; w->n_fields++) {
        struct config_node item = config_item(fields, w->n_fields);
        w->fields[w->n_fields] = config_text(item, FIELD_LEN_MAX);
        for (size_t i = 0; i < w->n_fields; i++) {
            if (strcmp(w->fields[i], w->fields[w->n_fields]) == 0)
                config_fail(item, "this field is listed twice");
        }
    }
}

static bool is_consent(const struct schema *s, const char *name)
{
    for (size_t i = 0; i < s->n_consents; i++) {
        if (strcmp(s->consents[i].name, name) == 0)
            return true;
    }
    return false;
}

/* With the consent among the fields, a withdrawal and a later yes are changes too. */
static void watch_consent(struct config_node n, struct cluster_webhook *w)
{
    size_t size = sizeof "consent()" + strlen(w->consent);
    char *field = config_doc_alloc(n.doc, size, 1);
    if (!field)
        return;
    (void)snprintf(field, size, "consent(%s)", w->consent);
    w->consent_field = field;
    for (size_t i = 0; i < w->n_fields; i++) {
        if (strcmp(w->fields[i], field) == 0)
            return;
    }
    if (w->n_fields == WEBHOOK_FIELDS_MAX)
        config_fail(n, "it counts as one of the %d fields: list fewer", WEBHOOK_FIELDS_MAX);
    else
        w->fields[w->n_fields++] = field;
}

static void read_consent(struct config_node n, const struct schema *schema,
                         struct cluster_webhook *w)
{
    if (!config_exists(n))
        return;
    w->consent = config_text(n, FIELD_LEN_MAX);
    if (config_doc_ok(n.doc) && schema && !is_consent(schema, w->consent))
        config_fail(n, "unknown consent, expected one of consents, such as marketing.sms");
    if (w->n_fields > 0)
        watch_consent(n, w);
}

static bool is_for_steps(struct config_node n)
{
    return !config_exists(config_get(n, "segment")) && !config_exists(config_get(n, "fields"));
}

static bool is_cap_window(const char *text)
{
    char *unit;
    long n = strtol(text, &unit, 10);
    long most = strcmp(unit, "d") == 0     ? 366
                : strcmp(unit, "h") == 0   ? 168
                : strcmp(unit, "min") == 0 ? 1440
                                           : 0;
    return *text >= '1' && *text <= '9' && n <= most;
}

static void read_cap(struct config_node n, struct cluster_webhook *w)
{
    /* @keys webhooks[].cap
     * @key posts: The most posts for one person within `per`.
     * @key per: A time such as `7d`, up to `366d`, `168h` or `1440min`. */
    static const struct config_key KEYS[] = {{"posts", true}, {"per", true}};
    if (!config_map(n, KEYS, sizeof KEYS / sizeof *KEYS))
        return;
    w->cap_posts = (uint32_t)config_int(config_get(n, "posts"), 1, CAP_POSTS_MAX, 1);
    w->cap_per = config_text(config_get(n, "per"), NAME_MAX_LEN);
    if (*w->cap_per && !is_cap_window(w->cap_per))
        config_fail(config_get(n, "per"),
                    "expected a time such as 7d, up to 366d, 168h or 1440min");
}

static void check_kind(struct config_node n)
{
    struct config_node cap = config_get(n, "cap");
    if (!is_for_steps(n) && config_exists(cap))
        config_fail(cap, "a cap is for automations: expected a webhook without segment and fields");
    if (is_for_steps(n) &&
        (config_exists(config_get(n, "from")) || config_exists(config_get(n, "set_aside"))))
        config_fail(n, "expected either segment or fields beside from or set_aside");
}

static void read_pace(struct config_node n, struct cluster_webhook *w)
{
    if (!w->provider)
        w->parallel = (uint32_t)config_int(config_get(n, "parallel"), 1, WEBHOOK_PARALLEL_MAX, 8);
    w->timeout_seconds = (uint32_t)config_int(config_get(n, "timeout_seconds"), 1, 120, 15);
    w->set_aside = (uint32_t)config_int(config_get(n, "set_aside"), 0, WEBHOOK_ASIDE_MAX, 0);
}

static void refuse_on_trial(struct config_node n, const struct cluster_webhook *w)
{
    static const char *const KEYS[] = {"url", "secret", "secret_file", "ca_file"};
    for (size_t i = 0; webhook_is_trial(w) && i < sizeof KEYS / sizeof *KEYS; i++) {
        if (config_exists(config_get(n, KEYS[i])))
            config_fail(config_get(n, KEYS[i]),
                        CODED(trial_sends_nothing, "a trial sends nothing, so remove '%s'"),
                        KEYS[i]);
    }
}

static void read_token_file(struct config_node n, struct cluster_webhook *w)
{
    struct config_node file = config_get(n, "token_file");
    if (config_exists(file) != (w->provider && w->provider->receipts == RECEIPTS_CALLBACK))
        config_fail(config_exists(file) ? file : config_get(n, "receipts"),
                    "expected token_file with receipts: callback, and only then");
    w->token_file = config_exists(file) ? config_text(file, PATH_LEN_MAX) : NULL;
}

static void read_receiver(struct config_node n, struct cluster_webhook *w)
{
    struct config_node ca = config_get(n, "ca_file"), feed = config_get(n, "feed");
    if (config_exists(feed))
        config_fail(feed, "a feed writes only topics: expected topic in place of url");
    w->url = read_address(config_get(n, "url"), w);
    if (!webhook_is_trial(w))
        w->secret_file = config_text(config_get(n, "secret_file"), PATH_LEN_MAX);
    w->ca_file = config_exists(ca) ? config_text(ca, PATH_LEN_MAX) : NULL;
    read_pace(n, w);
}

/* NULL: there is none, or there are several. */
static const struct cluster_feed *only_kafka_feed(const struct cluster_config *c)
{
    const struct cluster_feed *found = NULL;
    for (size_t i = 0; i < c->n_feeds; i++) {
        if (c->feeds[i].database)
            continue;
        if (found)
            return NULL;
        found = &c->feeds[i];
    }
    return found;
}

static void read_feed(struct config_node n, const struct cluster_config *c,
                      struct cluster_webhook *w)
{
    struct config_node feed = config_get(n, "feed"), topic = config_get(n, "topic");
    if (config_exists(feed))
        w->feed = cluster_find_feed(c, config_name(feed));
    else
        w->feed = only_kafka_feed(c);
    if (!config_doc_ok(n.doc))
        return;
    if (!w->feed || w->feed->database)
        config_fail(config_exists(feed) ? feed : topic,
                    "a topic needs the brokers of a feed: expected feed: NAME, with one of feeds");
    else if (w->feed->topic && strcmp(w->feed->topic, w->topic) == 0)
        config_fail(topic, "expected another topic than the one that feed %s reads", w->feed->name);
}

static void read_topic(struct config_node n, const struct cluster_config *c,
                       struct cluster_webhook *w)
{
    static const char *const OF_URLS[] = {"url",      "secret_file",     "ca_file",
                                          "parallel", "timeout_seconds", "set_aside"};
    for (size_t i = 0; i < sizeof OF_URLS / sizeof *OF_URLS; i++) {
        if (config_exists(config_get(n, OF_URLS[i])))
            config_fail(config_get(n, OF_URLS[i]), "expected no %s beside topic", OF_URLS[i]);
    }
    if (is_for_steps(n))
        config_fail(config_get(n, "topic"),
                    "automations post only to a url: expected segment or fields beside topic");
    w->topic = config_read_topic(config_get(n, "topic"));
    w->parallel = WEBHOOK_TOPIC_PARALLEL;
    read_feed(n, c, w);
}

static void read_messages(struct config_node n, const struct schema *schema,
                          struct cluster_webhook *w)
{
    static const char *const FROM[] = {"now", "start"};
    check_kind(n);
    read_subject(n, w);
    read_cap(config_get(n, "cap"), w);
    read_consent(config_get(n, "consent"), schema, w);
    read_ids(config_get(n, "ids"), schema, w);
    config_read_provider(n, schema && w->n_ids ? find_namespace(schema, w->ids[0]) : NULL, w);
    refuse_on_trial(n, w);
    w->from_start = config_choice(config_get(n, "from"), FROM, 2, 0) == 1;
}

static void read_webhook(struct config_node n, struct cluster_config *c, struct cluster_webhook *w)
{
    /* @keys webhooks[]: A webhook with neither `segment` nor `fields` is for automations.
     * @key name: Up to {WEBHOOK_NAME_MAX} characters. The cluster keeps the position under this
     * name.
     * @key segment: The saved segment whose entries and exits are posted.
     * @key fields: 1 to {WEBHOOK_FIELDS_MAX} fields whose changes are posted, in place of
     * `segment`.
     * @key url (required without `topic` or `provider`): The receiver. It never appears in logs.
     * `https_proxy`, `http_proxy`, `all_proxy` and `no_proxy` apply.
     * @key secret_file (required without `topic`): The signing secret, read each second. To change
     * it, write both on a line each: posts then have both signatures. A provider's file has
     * one line, the account's secret.
     * @key ca_file (the system's): The authorities for the receiver's certificate.
     * @key ids: Up to {WEBHOOK_IDS_MAX} namespaces of identities to send.
     * @key consent: Only people with this consent are sent.
     * @key from (`now`): With `start`, the first delivery begins with all present members.
     * @key parallel: The most open posts. With a `provider` it is 64, and up to 256.
     * @key timeout_seconds: The timeout of one post.
     * @key set_aside: The most refused transitions that may be set aside.
     * @key cap: The frequency cap of a webhook for automations.
     * @key topic: A Kafka topic in place of `url`; not for automations. It excludes `secret_file`,
     * `ca_file`, `parallel`, `timeout_seconds` and `set_aside`.
     * @key feed (the only feed): The feed that writes the `topic`.
     * @key provider: `aliyun_sms`, `tencent_sms`, `wechat_subscribe` or `wechat_template`: steps
     * send their messages through this [provider](docs/reference/providers.md). `trial` sends
     * nothing, and needs no `secret_file`.
     * @key key_id: Aliyun's AccessKey ID, or Tencent's SecretId.
     * @key sign_name: The approved signature of an SMS.
     * @key app_id: Tencent's SdkAppId, or WeChat's AppID.
     * @key region (`ap-guangzhou`): Tencent's region.
     * @key hours (`09:00..20:00`): Steps with `send` wait for these hours of the channel.
     * @key price (0): The price of one part of a message, in the schema's `currency`.
     * @key value_max (the provider's limits): The most characters of a template's value.
     * @key receipts (required for marketing SMS): `pull` or `callback` takes the receipts and
     * replies of SMS; `off` leaves them to another system.
     * @key queues: Aliyun's queues for `receipts: pull`.
     * @key token_file: For `receipts: callback`, a file with 32 or more random letters and digits.
     */
    struct config_key keys[] = {
        {"url", true},        {"secret_file", true}, {"name", true},
        {"segment", false},   {"ca_file", false},    {"ids", false},
        {"from", false},      {"parallel", false},   {"timeout_seconds", false},
        {"set_aside", false}, {"fields", false},     {"consent", false},
        {"cap", false},       {"topic", false},      {"feed", false},
        {"provider", false},  {"key_id", false},     {"sign_name", false},
        {"app_id", false},    {"region", false},     {"hours", false},
        {"price", false},     {"value_max", false},  {"receipts", false},
        {"queues", false},    {"token_file", false}};
    bool has_topic = config_exists(config_get(n, "topic"));
    struct error err;
    keys[0].required = !has_topic && !config_exists(config_get(n, "provider"));
    keys[1].required =
        !has_topic && strcmp(config_text(config_get(n, "provider"), NAME_MAX_LEN), "trial") != 0;
    config_map(n, keys, sizeof keys / sizeof *keys);
    struct config_node name = config_get(n, "name");
    w->name = config_name(name);
    if (strlen(w->name) > WEBHOOK_NAME_MAX)
        config_fail(name, "expected a name of at most %d characters", WEBHOOK_NAME_MAX);
    for (const struct cluster_webhook *other = c->webhooks; other < w; other++) {
        if (*w->name && strcmp(other->name, w->name) == 0)
            config_fail(name, "webhook %s is declared twice", w->name);
    }
    read_messages(n, &c->schema, w);
    read_token_file(n, w);
    if (provider_check_app(c, w, &err) != ERR_OK)
        config_fail(config_get(n, "ids"), "%s", err.msg);
    if (has_topic)
        read_topic(n, c, w);
    else
        read_receiver(n, w);
}

void config_read_webhooks(struct config_node n, struct cluster_config *c)
{
    if (!config_list(n, "webhook", 0, CLUSTER_WEBHOOKS_MAX))
        return;
    c->webhooks = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *c->webhooks);
    if (!c->webhooks)
        return;
    for (size_t i = 0; i < config_count(n); i++) {
        if (!is_for_steps(config_item(n, i)))
            read_webhook(config_item(n, i), c, &c->webhooks[c->n_webhooks++]);
    }
    c->step_webhooks = c->webhooks + c->n_webhooks;
    for (size_t i = 0; i < config_count(n); i++) {
        if (is_for_steps(config_item(n, i)))
            read_webhook(config_item(n, i), c, &c->step_webhooks[c->n_step_webhooks++]);
    }
}

void config_read_channels(struct config_node n, struct cluster_config *c)
{
    const size_t n_old = c->n_webhooks + c->n_step_webhooks;
    if (!config_list(n, "channel", 0, CLUSTER_WEBHOOKS_MAX - n_old))
        return;
    struct cluster_webhook *all = config_doc_alloc(n.doc, n_old + config_count(n) + 1, sizeof *all);
    if (!all)
        return;
    for (size_t i = 0; i < n_old; i++)
        all[i] = c->webhooks[i];
    c->webhooks = all;
    c->step_webhooks = all + c->n_webhooks;
    for (size_t i = 0; i < config_count(n); i++) {
        struct config_node item = config_item(n, i);
        if (!config_exists(config_get(item, "provider")))
            config_fail(item, CODED(channel_needs_provider, "a channel needs a 'provider'"));
        read_webhook(item, c, &c->step_webhooks[c->n_step_webhooks++]);
    }
}

const struct cluster_webhook *cluster_step_webhook(const struct cluster_config *c, const char *name)
{
    for (size_t i = 0; i < c->n_step_webhooks; i++) {
        if (strcmp(c->step_webhooks[i].name, name) == 0)
            return &c->step_webhooks[i];
    }
    return NULL;
}

const struct cluster_webhook *cluster_find_webhook(const struct cluster_config *c, const char *name)
{
    for (size_t i = 0; i < c->n_webhooks; i++) {
        if (strcmp(c->webhooks[i].name, name) == 0)
            return &c->webhooks[i];
    }
    return cluster_step_webhook(c, name);
}

/* --- the directory's webhooks --- */

void config_read_webhook_targets(struct config_node n, struct cluster_config *c)
{
    /* @keys webhook_targets[]
     * @key url: The allowed scheme, host, port and path, such as `https://host/hooks/`.
     * @key networks: Subnets that the receiver may be in, besides public addresses. */
    static const struct config_key KEYS[] = {{"url", true}, {"networks", false}};
    if (!config_list(n, "target", 0, TARGETS_MAX))
        return;
    c->webhook_targets = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *c->webhook_targets);
    for (size_t i = 0; c->webhook_targets && i < config_count(n); i++) {
        struct webhook_target *t = &c->webhook_targets[c->n_webhook_targets++];
        struct config_node item = config_item(n, i);
        config_map(item, KEYS, sizeof KEYS / sizeof *KEYS);
        t->url = config_read_url(config_get(item, "url"));
        if (strpbrk(t->url, "@?#*;\\"))
            config_fail(config_get(item, "url"),
                        "expected only scheme, host, port and path, such as https://host/hooks/");
        t->networks = config_read_subnets(config_get(item, "networks"), &t->n_networks);
    }
}

/* The error does not show it. */
static void read_secret(struct config_node n, struct cluster_webhook *w)
{
    struct bytes text;
    bool is_plain;
    if (w->provider && config_scalar(n, &text, &is_plain) && provider_is_secret(text))
        w->secret = config_text(n, PROVIDER_SECRET_MAX);
    else if (config_exists(n))
        config_fail(n, "expected a secret only beside a provider, in ASCII and without spaces");
}

/* `schema` NULL: the text is stored, and no request. */
static void read_edit(struct config_node n, const struct schema *schema, struct webhook_edit *out)
{
    enum { OF_ENTRIES = 1, OF_REQUESTS = 5 }; /* the first and the last keys */
    /* @keys none: These belong to the HTTP API. */
    static const struct config_key KEYS[] = {
        {"origin", false},    {"segment", false},    {"fields", false},
        {"consent", false},   {"ids", false},        {"from", false},
        {"cap", false},       {"parallel", false},   {"timeout_seconds", false},
        {"set_aside", false}, {"provider", false},   {"key_id", false},
        {"sign_name", false}, {"app_id", false},     {"region", false},
        {"hours", false},     {"price", false},      {"value_max", false},
        {"receipts", false},  {"queues", false},     {"url", false},
        {"version", false},   {"new_secret", false}, {"restart", false},
        {"secret", false}};
    struct cluster_webhook *w = &out->webhook;
    config_map(n, schema ? KEYS + OF_ENTRIES : KEYS,
               sizeof KEYS / sizeof *KEYS - (schema ? OF_ENTRIES : OF_REQUESTS));
    read_messages(n, schema, w);
    read_pace(n, w);
    if (config_exists(config_get(n, "url")))
        w->url = read_address(config_get(n, "url"), w);
    read_secret(config_get(n, "secret"), w);
    w->origin = (uint64_t)config_int(config_get(n, "origin"), 0, INT64_MAX, 0);
    w->version = (uint64_t)config_int(config_get(n, "version"), 0, INT64_MAX, 0);
    out->wants_secret = config_bool(config_get(n, "new_secret"), false);
    if (out->wants_secret && w->provider)
        config_fail(config_get(n, "new_secret"), "the provider makes its secrets: expected secret");
    out->restarts = config_bool(config_get(n, "restart"), false);
}

enum error_code webhook_parse_edit(const char *name, struct bytes text, const struct schema *schema,
                                   struct arena *arena, struct webhook_edit *out, struct error *err)
{
    struct config_doc *d = NULL;
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_");
    *out = (struct webhook_edit){.webhook.name = name};
    if (*name < 'a' || name[len] || len > WEBHOOK_NAME_MAX)
        return error_set(
            err, ERR_CONFIG,
            "expected a webhook's name of up to %d of a-z, 0-9 and _, beginning with a letter",
            WEBHOOK_NAME_MAX);
    enum error_code rc = config_doc_open(name, text, arena, &d, err);
    if (rc != ERR_OK)
        return rc;
    read_edit(config_doc_root(d), schema, out);
    rc = config_doc_result(d, err);
    config_doc_close(d);
    return rc;
}

enum error_code webhook_parse(const char *name, struct bytes text, struct arena *arena,
                              struct cluster_webhook *out, struct error *err)
{
    struct webhook_edit edit;
    enum error_code rc = webhook_parse_edit(name, text, NULL, arena, &edit, err);
    *out = edit.webhook;
    return rc;
}

static void emit_if_set(struct emit *e, const char *key, const char *text)
{
    if (text)
        emit_string(e, key, text);
}

/* A channel that has only the defaults is stored without them. */
static void emit_provider(struct emit *e, const struct cluster_provider *p)
{
    emit_string(e, "provider", p->name);
    emit_if_set(e, "key_id", p->key_id);
    emit_if_set(e, "sign_name", p->sign_name);
    emit_if_set(e, "app_id", p->app_id);
    emit_if_set(e, "region", p->region);
    if (p->has_channel_keys)
        provider_emit_terms(e, p);
    if (p->receipt_queue || p->reply_queue) {
        emit_object(e, "queues");
        emit_if_set(e, "SmsReport", p->receipt_queue);
        emit_if_set(e, "SmsUp", p->reply_queue);
        emit_end(e);
    }
}

void webhook_emit(struct emit *e, const struct cluster_webhook *w)
{
    if (w->provider)
        emit_provider(e, w->provider);
    emit_if_set(e, "segment", w->segment);
    if (w->n_fields > 0) /* without the field that watch_consent has added */
        emit_strings(e, "fields", w->fields,
                     w->n_fields - (w->fields[w->n_fields - 1] == w->consent_field));
    emit_if_set(e, "consent", w->consent);
    emit_strings(e, "ids", w->ids, w->n_ids);
    if (!webhook_is_for_steps(w)) {
        emit_string(e, "from", w->from_start ? "start" : "now");
        emit_unsigned(e, "set_aside", w->set_aside);
    }
    emit_unsigned(e, "parallel", w->parallel);
    emit_unsigned(e, "timeout_seconds", w->timeout_seconds);
    if (w->cap_posts) {
        emit_object(e, "cap");
        emit_unsigned(e, "posts", w->cap_posts);
        emit_string(e, "per", w->cap_per);
        emit_end(e);
    }
}
