#include "config_internal.h"

#include <cluster/wecom.h>

#include <fnmatch.h>

enum { CORP_ID_MAX = 64, AGENT_ID_MAX = 2000000000, FILE_NAME_MAX = 1024, ALIGN_MINUTE = 3 * 60 };

static const char *read_base(struct config_node n, const char *fallback)
{
    const char *url = config_exists(n) ? config_read_url(n) : fallback;
    size_t len = strlen(url);
    if (strpbrk(url, "@?#;\\") || (len > 0 && url[len - 1] == '/'))
        config_fail(n, "expected only scheme, host, port and path, without a final slash");
    return url;
}

/* The gateway checks them against the schema that is in force. */
static void read_ids(struct config_node n, struct cluster_wecom *w)
{
    /* @keys gateways[].console.wecom.ids
     * @key external_userid: The namespace of WeCom's ids of customers.
     * @key unionid: The namespace of WeChat's union-ids, which join customers to members. */
    static const struct config_key KEYS[] = {{"external_userid", true}, {"unionid", false}};
    struct config_node unionid = config_get(n, "unionid");
    config_map(n, KEYS, sizeof KEYS / sizeof *KEYS);
    w->external_ns = config_name(config_get(n, "external_userid"));
    w->union_ns = config_exists(unionid) ? config_name(unionid) : NULL;
    if (w->union_ns && strcmp(w->union_ns, w->external_ns) == 0)
        config_fail(unionid, "expected another namespace than that of external_userid");
}

static void read_align(struct config_node n, struct cluster_wecom *w)
{
    w->aligns = config_exists(n);
    w->align_minute = ALIGN_MINUTE;
    if (!w->aligns)
        return;
    const char *t = config_text(n, CORP_ID_MAX);
    if (fnmatch("[0-2][0-9]:[0-5][0-9]", t, 0) != 0 || strcmp(t, "24:00") >= 0)
        config_fail(n, "expected a time of the day, such as \"03:00\"");
    else
        w->align_minute = ((t[0] - '0') * 10 + t[1] - '0') * 60 + (t[3] - '0') * 10 + t[4] - '0';
}

struct cluster_wecom *config_read_wecom(struct config_node n)
{
    /* @keys gateways[].console.wecom: See [WeCom](docs/reference/wecom.md).
     * @key corp_id: The corp's id.
     * @key agent_id: The id of its self-built app.
     * @key secret_file: The file with the app's secret.
     * @key url: The gateway's address as phones see it, without `/console/`.
     * @key ids: The namespaces of a customer's ids.
     * @key events_secret_file: The file with the Token and the EncodingAESKey of WeCom's events.
     * @key transfers (`keep`): With `follow`, a customer whose guide WeCom does not list is handed
     * over.
     * @key state: The trait that keeps the `State` of a contact code.
     * @key align (`"03:00"`): The time of the daily comparison with WeCom's friends.
     * @key api_url (`https://qyapi.weixin.qq.com`): The address of WeCom's API.
     * @key sign_in_url (`https://open.weixin.qq.com`): The address of its sign-in. */
    static const struct config_key KEYS[] = {
        {"corp_id", true},  {"agent_id", true},     {"secret_file", true},
        {"url", true},      {"ids", true},          {"events_secret_file", false},
        {"api_url", false}, {"sign_in_url", false}, {"transfers", false},
        {"state", false},   {"align", false}};
    static const char *const TRANSFERS[] = {"keep", "follow"};
    struct config_node state = config_get(n, "state");
    struct config_node events = config_get(n, "events_secret_file");
    struct cluster_wecom *w;
    if (!config_map(n, KEYS, sizeof KEYS / sizeof *KEYS) ||
        !(w = config_doc_alloc(n.doc, 1, sizeof *w)))
        return NULL;
    w->corp_id = config_text(config_get(n, "corp_id"), CORP_ID_MAX);
    w->agent_id = (uint32_t)config_int(config_get(n, "agent_id"), 1, AGENT_ID_MAX, 0);
    w->secret_file = config_text(config_get(n, "secret_file"), FILE_NAME_MAX);
    w->events_secret_file = config_exists(events) ? config_text(events, FILE_NAME_MAX) : NULL;
    w->url = read_base(config_get(n, "url"), "");
    w->api_url = read_base(config_get(n, "api_url"), "https://qyapi.weixin.qq.com");
    w->sign_in_url = read_base(config_get(n, "sign_in_url"), "https://open.weixin.qq.com");
    w->follows_transfers = config_choice(config_get(n, "transfers"), TRANSFERS, 2, 0) == 1;
    w->state_trait = config_exists(state) ? config_name(state) : NULL;
    read_align(config_get(n, "align"), w);
    read_ids(config_get(n, "ids"), w);
    return w;
}
