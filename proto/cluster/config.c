#include "config_internal.h"

#include <cluster/wecom.h>
#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* cluster_config_close receives a pointer to the first member. */
struct loaded {
    struct cluster_config config;
    struct arena arena; /* owns everything that the config points to */
};

/* Schema sections decide how commands are applied and events are prepared. They are joined into the
 * schema text, which is replicated through the log.
 * @keys top
 * @key cluster: The cluster's name, of `a-z`, `0-9` and `-`. Data of another cluster is refused.
 * @key data: The folder for nodes' files, routers' audit logs, and the logs and pid files of
 * `oneidctl up`.
 * @key shards: 1 to {CLUSTER_SHARDS_MAX} shards at the first start. They can
 * [split](docs/growing.md) later.
 * @key replicas (1): Copies of each shard at the first start: 1, 3 or 5, and at most the number of
 * nodes.
 * @key security: A mapping, or `none`: no encryption or authentication, on loopback only.
 * @key transport (`libzmq`): The transport to and among nodes: `libzmq`, or `builtin` for oneid's
 * own unaudited code. A cluster can change it process by process.
 * @key cluster_network (any address): Up to {CLUSTER_SUBNETS_MAX} IPv4 or IPv6 subnets or addresses
 * that may connect to nodes, such as `[10.0.0.0/24]`. It must include all nodes and routers. Set it
 * if nodes listen beyond loopback.
 * @key log_level (`info`): The lowest level that is logged: `debug`, `info`, `warn` or `error`.
 * @key nodes: 1 to {CLUSTER_NODES_MAX} nodes.
 * @key routers: 1 to {CLUSTER_ROUTERS_MAX} routers.
 * @key gateways: Up to {CLUSTER_GATEWAYS_MAX} [HTTP gateways](docs/gateway.md).
 * @key accounts: The file of the console's [accounts](docs/accounts.md), which `oneidctl account`
 * writes.
 * @key sources: Up to {CLUSTER_SOURCES_MAX} applications with API keys, or the name of a file with
 * that list.
 * @key mapping: Translates the names that SDKs send.
 * @key feeds: Up to {CLUSTER_FEEDS_MAX} [Kafka feeds](docs/reference/feeds.md).
 * @key webhooks: Up to {CLUSTER_WEBHOOKS_MAX} [webhooks](docs/reference/http-push.md).
 * @key channels: [Channels](docs/reference/templates.md#channels) for SMS and WeChat messages. Each
 * has the keys of a webhook with a `provider`, and counts as one.
 * @key webhook_targets: Up to 64 URLs. Webhooks from the console may post only there.
 * @key limits: Sizes, timeouts and retention periods.
 * @key timezone: An IANA name. Windows such as `30d` use its days. This key and the following ones
 * form the [schema](docs/reference/schema.md).
 * @key strict: Only in the files of earlier releases. If true, it also refuses an SDK's call with
 * an unknown name, and a number that is sent as a text.
 * @key unreadable: Only in the files of earlier releases. `ignore` cannot be added.
 * @key earliest (2000-01-01): Older events are refused. This catches times in seconds.
 * @key identities: 1 to {CONFIG_NAMESPACES_MAX} namespaces, strongest first.
 * @key traits: Up to {CONFIG_TRAITS_MAX} traits.
 * @key tags: Limits the tags of a person. Tags need no declaration.
 * @key events: Up to {CONFIG_EVENTS_MAX} events by name. One with `lines` counts as two.
 * @key currency: The currency of all money, such as `CNY`.
 * @key rates: Up to 256 exchange rates to `currency`, such as `{USD: 7.1}`.
 * @key own_message_ids: Up to {CONFIG_SOURCES_MAX} sources that number their own events. `"till-*"`
 * matches a prefix.
 * @key consents: Up to {SCHEMA_CONSENTS_MAX} purposes and channels together, such as `{marketing:
 * [email, sms], profiling: []}`. A name such as `marketing.sms` has up to 64 characters.
 * @key levels: Membership levels.
 * @key tables: Up to {SCHEMA_TABLES_MAX} look-up tables by name, such as products and shops. */
static const struct section {
    struct config_key key;
    void (*read)(struct config_node n, struct cluster_config *c);
    bool is_of_schema;
} SECTIONS[] = {
    {{"cluster", true}, config_read_name, false},
    {{"data", true}, config_read_data, false},
    {{"shards", true}, config_read_shards, false},
    {{"replicas", false}, config_read_replicas, false},
    {{"security", true}, config_read_security, false},
    {{"nodes", true}, config_read_nodes, false},
    {{"routers", true}, config_read_routers, false},
    {{"gateways", false}, config_read_gateways, false},
    {{"accounts", false}, config_read_accounts, false},
    {{"sources", false}, config_read_gateway_sources, false},
    {{"timezone", true}, config_read_timezone, true},
    {{"strict", false}, config_read_strict, true},
    {{"earliest", false}, config_read_earliest, true},
    {{"identities", true}, config_read_identities, true},
    {{"traits", false}, config_read_traits, true},
    {{"tags", false}, config_read_tags, true},
    {{"events", false}, config_read_events, true},
    {{"currency", false}, config_read_currency, true},
    {{"rates", false}, config_read_rates, true},
    {{"unreadable", false}, config_read_unreadable, true},
    {{"own_message_ids", false}, config_read_own_message_ids, true},
    {{"consents", false}, config_read_consents, true},
    {{"levels", false}, config_read_levels, true},
    {{"tables", false}, config_read_tables, true},
    {{"transport", false}, config_read_transport, false},
    {{"cluster_network", false}, config_read_cluster_network, false},
    {{"log_level", false}, config_read_log_level, false},
    {{"mapping", false}, config_read_mapping, false},
    {{"feeds", false}, config_read_feeds, false},
    {{"webhooks", false}, config_read_webhooks, false},
    {{"channels", false}, config_read_channels, false},
    {{"webhook_targets", false}, config_read_webhook_targets, false},
    {{"limits", false}, config_read_limits, true}, /* only some limits: config_put_limits */
};
enum { N_SECTIONS = sizeof SECTIONS / sizeof *SECTIONS };

static void read_sections(struct config_doc *d, bool only_schema, struct cluster_config *c)
{
    struct config_node root = config_doc_root(d);
    struct config_key keys[N_SECTIONS];
    size_t n = 0;
    for (size_t i = 0; i < N_SECTIONS; i++) {
        if (SECTIONS[i].is_of_schema || !only_schema)
            keys[n++] = SECTIONS[i].key;
    }
    config_map(root, keys, n);
    for (size_t i = 0; i < N_SECTIONS; i++) {
        if (SECTIONS[i].is_of_schema || !only_schema)
            SECTIONS[i].read(config_get(root, SECTIONS[i].key.name), c);
    }
    config_read_rated(root, &c->schema);
    config_read_coupons(config_get(root, "traits"), c);
    config_read_earning(config_get(root, "events"), c);
}

/* Call only for valid sections. */
static enum error_code write_schema(struct config_doc *d, struct loaded *l, struct error *err)
{
    struct buf text = {0};
    struct config_node root = config_doc_root(d);
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < N_SECTIONS; i++) {
        const char *key = SECTIONS[i].key.name;
        if (SECTIONS[i].read == config_read_limits)
            config_put_limits(&l->config, &text);
        else if (SECTIONS[i].is_of_schema)
            config_put_section(key, config_get(root, key), &text);
    }
    if (text.len > CONFIG_FILE_MAX) /* anchors can expand a small file */
        rc = error_set(err, ERR_CONFIG, "%s: identities, traits and events take more than 1 MiB",
                       l->config.path);
    else
        l->config.schema_text = arena_copy(&l->arena, buf_bytes(&text));
    buf_free(&text);
    if (rc == ERR_OK && (!l->config.schema_text.data || config_doc_result(d, err) != ERR_OK))
        rc = error_set(err, ERR_NOMEM, "%s: out of memory", l->config.path);
    return rc;
}

/* Drops empty and "." parts of an absolute path, in place. ".." stays: what it means depends on
 * symbolic links. */
static void tidy_path(char *path)
{
    char *to = path;
    for (const char *from = path; *from;) {
        while (*from == '/')
            from++;
        size_t len = strcspn(from, "/");
        if (len > 0 && !(len == 1 && from[0] == '.')) {
            *to++ = '/';
            memmove(to, from, len);
            to += len;
        }
        from += len;
    }
    if (to == path)
        *to++ = '/';
    *to = '\0';
}

static enum error_code put_cwd(struct buf *b, struct error *err)
{
    char cwd[4096];
    if (!getcwd(cwd, sizeof cwd))
        return error_set_sys(err, ERR_IO, errno, "cannot determine the working folder");
    buf_put(b, cwd, strlen(cwd));
    buf_put_u8(b, '/');
    return ERR_OK;
}

/* Makes a path absolute, relative to the folder of c->path. */
static enum error_code resolve(struct loaded *l, const char **at, struct error *err)
{
    struct cluster_config *c = &l->config;
    struct buf b = {0};
    const char *slash = strrchr(c->path, '/');
    if ((*at)[0] != '/') {
        enum error_code rc = c->path[0] == '/' ? ERR_OK : put_cwd(&b, err);
        if (rc)
            return rc;
        if (slash)
            buf_put(&b, c->path, (size_t)(slash - c->path) + 1);
    }
    buf_put(&b, *at, strlen(*at) + 1);
    char *path = arena_alloc(&l->arena, b.len);
    if (path) {
        memcpy(path, b.data, b.len);
        tidy_path(path);
        *at = path;
    }
    buf_free(&b);
    return path ? ERR_OK : error_set(err, ERR_NOMEM, "%s: out of memory", c->path);
}

static enum error_code resolve_sources(struct loaded *l, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; rc == ERR_OK && i < l->config.n_sources; i++) {
        if (l->config.sources[i].token_secret_file)
            rc = resolve(l, &l->config.sources[i].token_secret_file, err);
    }
    return rc;
}

static enum error_code resolve_feed(struct loaded *l, struct cluster_feed *f, struct error *err)
{
    enum error_code rc = f->options_file ? resolve(l, &f->options_file, err) : ERR_OK;
    for (size_t i = 0; rc == ERR_OK && i < f->n_tables; i++)
        rc = resolve(l, &f->tables[i].mapping, err);
    for (size_t i = 0; rc == ERR_OK && i < f->n_queries; i++)
        rc = resolve(l, &f->queries[i].mapping, err);
    if (rc == ERR_OK && f->database && f->database->password_file)
        rc = resolve(l, &f->database->password_file, err);
    if (rc == ERR_OK && f->database && f->database->ca_file)
        rc = resolve(l, &f->database->ca_file, err);
    return rc;
}

static enum error_code resolve_wecom(struct loaded *l, struct cluster_gateway *g, struct error *err)
{
    struct cluster_wecom *w = arena_alloc(&l->arena, sizeof *w);
    if (!w)
        return error_set(err, ERR_NOMEM, "%s: out of memory", l->config.path);
    *w = *g->wecom;
    g->wecom = w;
    enum error_code rc = resolve(l, &w->secret_file, err);
    return rc == ERR_OK && w->events_secret_file ? resolve(l, &w->events_secret_file, err) : rc;
}

static enum error_code resolve_paths(struct loaded *l, struct error *err)
{
    struct cluster_config *c = &l->config;
    enum error_code rc = resolve(l, &c->data, err);
    if (rc == ERR_OK && c->security.keys)
        rc = resolve(l, &c->security.keys, err);
    for (size_t i = 0; rc == ERR_OK && i < c->n_webhooks + c->n_step_webhooks; i++) {
        if (c->webhooks[i].secret_file)
            rc = resolve(l, &c->webhooks[i].secret_file, err);
        if (rc == ERR_OK && c->webhooks[i].ca_file)
            rc = resolve(l, &c->webhooks[i].ca_file, err);
        if (rc == ERR_OK && c->webhooks[i].token_file)
            rc = resolve(l, &c->webhooks[i].token_file, err);
    }
    for (size_t i = 0; rc == ERR_OK && i < c->n_feeds; i++)
        rc = resolve_feed(l, &c->feeds[i], err);
    if (rc == ERR_OK && c->security.allowed)
        rc = resolve(l, &c->security.allowed, err);
    if (rc == ERR_OK && c->sources_file)
        rc = resolve(l, &c->sources_file, err);
    if (rc == ERR_OK && c->accounts_file)
        rc = resolve(l, &c->accounts_file, err);
    for (size_t i = 0; i < c->n_gateways; i++) {
        if (rc == ERR_OK && c->gateways[i].certificate)
            rc = resolve(l, &c->gateways[i].certificate, err);
        if (rc == ERR_OK && c->gateways[i].tls_key)
            rc = resolve(l, &c->gateways[i].tls_key, err);
        if (rc == ERR_OK && c->gateways[i].wecom)
            rc = resolve_wecom(l, &c->gateways[i], err);
    }
    return rc == ERR_OK ? resolve_sources(l, err) : rc;
}

static enum error_code parse(struct loaded *l, struct bytes text, bool only_schema,
                             struct error *err)
{
    struct config_doc *d = NULL;
    enum error_code rc = config_doc_open(l->config.path, text, &l->arena, &d, err);
    if (rc)
        return rc;
    read_sections(d, only_schema, &l->config);
    l->config.warning = config_doc_warning(d);
    rc = config_doc_result(d, err);
    if (rc == ERR_OK)
        rc = write_schema(d, l, err);
    config_doc_close(d);
    if (rc == ERR_OK && !only_schema)
        rc = resolve_paths(l, err);
    if (rc == ERR_OK && !schema_seal(&l->config.schema, &l->arena))
        rc = error_set(err, ERR_NOMEM, "%s: out of memory", l->config.path);
    return rc;
}

static enum error_code parse_new(const char *path, struct bytes text, bool only_schema,
                                 struct cluster_config **out, struct error *err)
{
    struct loaded *l = calloc(1, sizeof *l);
    if (!l)
        return error_set(err, ERR_NOMEM, "%s: out of memory", path);
    arena_init(&l->arena, 0);
    l->config.path = (const char *)arena_copy(&l->arena, bytes_of(path, strlen(path) + 1)).data;
    enum error_code rc = l->config.path ? parse(l, text, only_schema, err)
                                        : error_set(err, ERR_NOMEM, "%s: out of memory", path);
    if (rc) {
        cluster_config_close(&l->config);
        return rc;
    }
    *out = &l->config;
    return ERR_OK;
}

enum error_code cluster_config_parse(const char *path, struct bytes text,
                                     struct cluster_config **out, struct error *err)
{
    return parse_new(path, text, false, out, err);
}

enum error_code config_parse_schema(struct bytes text, struct bytes built_in,
                                    struct cluster_config **out, struct error *err)
{
    enum error_code rc = parse_new("schema", text, true, out, err);
    if (rc != ERR_OK || built_in.len == 0)
        return rc;
    rc = config_add_built_in(&(*out)->schema, built_in, &((struct loaded *)*out)->arena, err);
    if (rc != ERR_OK)
        cluster_config_close(*out);
    return rc;
}

enum error_code config_read_file(const char *path, struct buf *out, struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot be opened", path);
    int sys = file_read_rest(fd, CONFIG_FILE_MAX + 1, out);
    (void)close(fd);
    return sys ? error_set_sys(err, ERR_IO, sys, "%s: cannot be read", path) : ERR_OK;
}

enum error_code cluster_config_open(const char *path, struct cluster_config **out,
                                    struct error *err)
{
    struct buf text = {0};
    enum error_code rc = config_read_file(path, &text, err);
    if (!rc)
        rc = cluster_config_parse(path, buf_bytes(&text), out, err);
    buf_free(&text);
    return rc;
}

/* Removing the last source leaves such a file. One without any byte is taken for an accident. */
static bool has_only_comments(struct bytes text)
{
    bool in_comment = false;
    for (size_t i = 0; i < text.len; i++) {
        in_comment = text.data[i] == '#' || (in_comment && text.data[i] != '\n');
        if (!in_comment && text.data[i] > ' ')
            return false;
    }
    return text.len > 0;
}

enum error_code cluster_config_read_sources(struct cluster_config *c, struct error *err)
{
    struct buf text = {0};
    struct config_doc *d = NULL;
    if (!c->sources_file)
        return ERR_OK;
    enum error_code rc = config_read_file(c->sources_file, &text, err);
    if (rc == ERR_OK && !has_only_comments(buf_bytes(&text)))
        rc = config_doc_open(c->sources_file, buf_bytes(&text), &((struct loaded *)c)->arena, &d,
                             err);
    if (rc == ERR_OK && d) {
        config_read_source_list(config_doc_root(d), c);
        c->warning = config_doc_warning(d) ? config_doc_warning(d) : c->warning;
        rc = config_doc_result(d, err);
        config_doc_close(d);
    }
    buf_free(&text);
    return rc == ERR_OK ? resolve_sources((struct loaded *)c, err) : rc;
}

void cluster_config_close(struct cluster_config *c)
{
    if (!c)
        return;
    struct loaded *l = (struct loaded *)c;
    arena_close(&l->arena);
    free(l);
}
