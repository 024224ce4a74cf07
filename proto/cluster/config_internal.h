/* Readers for the sections of the cluster file. Each accepts an absent node, records errors in the
 * document (config_node.h), and always fills the config with usable values. Strings and arrays live
 * in the document's arena. */
#ifndef CLUSTER_CONFIG_INTERNAL_H
#define CLUSTER_CONFIG_INTERNAL_H

#include <cluster/config_node.h>

#include <cluster/config.h>

enum {
    CONFIG_NAMESPACES_MAX = 256,
    CONFIG_TRAITS_MAX = 1024,
    CONFIG_EVENTS_MAX = 256,
    CONFIG_BLOCK_MAX = 256,
    CONFIG_SOURCES_MAX = 64,
};

void config_read_name(struct config_node n, struct cluster_config *c);
void config_read_data(struct config_node n, struct cluster_config *c);
void config_read_shards(struct config_node n, struct cluster_config *c);
void config_read_replicas(struct config_node n, struct cluster_config *c);
/* Call before reading nodes and routers: this section restricts their addresses. */
void config_read_security(struct config_node n, struct cluster_config *c);
void config_read_nodes(struct config_node n, struct cluster_config *c);
void config_read_routers(struct config_node n, struct cluster_config *c);
void config_read_transport(struct config_node n, struct cluster_config *c);
/* A list of subnets, in the document; NULL: there is none. */
struct subnet *config_read_subnets(struct config_node n, size_t *n_out);
void config_read_cluster_network(struct config_node n, struct cluster_config *c);
/* `item`: the router, whose other keys have been read. */
void config_read_client_port(struct config_node item, struct cluster_router *router);
/* As "tcp://host:port", by default with the port of `listen`. NULL if absent or invalid. */
const char *config_read_bind(struct config_node n, const char *listen);
/* An "address:port"; a bare port means loopback. "" if absent or invalid. */
const char *config_read_metrics(struct config_node n);
const char *config_read_url(struct config_node n);
/* NULL if absent. */
struct cluster_wecom *config_read_wecom(struct config_node n);
void config_read_gateways(struct config_node n, struct cluster_config *c);
/* A list, or the name of a file that holds one. */
void config_read_gateway_sources(struct config_node n, struct cluster_config *c);
void config_read_source_list(struct config_node n, struct cluster_config *c);
/* The terms of a source or an account (cluster/terms.h). */
void config_read_terms(struct config_node n, struct cluster_source *s);
/* Call after reading the gateways, and before their sources. */
void config_read_accounts(struct config_node n, struct cluster_config *c);
void config_read_timezone(struct config_node n, struct cluster_config *c);
void config_read_log_level(struct config_node n, struct cluster_config *c);
void config_read_strict(struct config_node n, struct cluster_config *c);
void config_read_unreadable(struct config_node n, struct cluster_config *c);
void config_read_earliest(struct config_node n, struct cluster_config *c);
void config_read_limits(struct config_node n, struct cluster_config *c);
void config_read_identities(struct config_node n, struct cluster_config *c);
/* The `hash` of a namespace; NULL: it has none. */
const struct schema_hash *config_read_hash(struct config_node n, enum normalize how);
/* Completes the namespaces with a hash. They must be valid, and in the order of `list`. */
void config_join_hashes(struct config_node list, struct schema *s);
void config_read_traits(struct config_node n, struct cluster_config *c);
void config_read_tags(struct config_node n, struct cluster_config *c);
void config_read_events(struct config_node n, struct cluster_config *c);
/* Call after reading the traits, and the event's fields and key. */
/* After the levels. */
void config_read_rated(struct config_node root, struct schema *s);
void config_read_inherit(struct config_node n, struct schema *s, struct schema_event *e);
/* A date YYYY-MM-DD. */
int32_t config_read_day(struct config_node n);
void config_read_currency(struct config_node n, struct cluster_config *c);
/* A positive decimal of at most a million. */
decimal_t config_read_rate(struct config_node n);
/* Call after reading the currency. */
void config_read_rates(struct config_node n, struct cluster_config *c);
void config_read_own_message_ids(struct config_node n, struct cluster_config *c);
void config_read_mapping(struct config_node n, struct cluster_config *c);
/* Call after reading the traits. */
void config_read_levels(struct config_node n, struct cluster_config *c);
/* Plain levels need `level_rules` once the cluster has grants. False: no memory. */
bool config_imply_level_rules(struct schema *s, struct arena *arena);
/* The `earn` of each event. Call after reading the traits, events and levels. */
void config_read_earning(struct config_node events, struct cluster_config *c);
#define EARN_LINE_PREFIX "line."
/* The condition of a rule of `e` whose basis is read. */
void config_read_where(struct config_node n, const struct schema_event *e,
                       struct schema_earn *rule);
/* Call after config_read_where. */
void config_read_if(struct config_node n, const struct schema *s, struct schema_earn *rule);
void config_read_consents(struct config_node n, struct cluster_config *c);
/* Call after reading the traits and events. */
void config_read_tables(struct config_node n, struct cluster_config *c);
/* The `coupon` of each trait. Call after reading the traits and events. */
void config_read_coupons(struct config_node traits, struct cluster_config *c);
/* The name of a Kafka topic; NULL if absent. */
const char *config_read_topic(struct config_node n);
void config_read_database(struct config_node feed, struct cluster_feed *f);
/* In ms. A feed of Kafka has this key too. */
uint32_t config_read_missing_for(struct config_node feed);
void config_read_feeds(struct config_node n, struct cluster_config *c);
/* Call after reading the identities and the feeds. */
void config_read_webhooks(struct config_node n, struct cluster_config *c);
/* Call after reading the webhooks. */
void config_read_channels(struct config_node n, struct cluster_config *c);
/* Call after reading its subject and `ids`. `ns` is their first; NULL: it is unknown. */
void config_read_provider(struct config_node n, const struct schema_namespace *ns,
                          struct cluster_webhook *w);
void config_read_webhook_targets(struct config_node n, struct cluster_config *c);

/* Appends the schema's limits, including those left at their defaults, because another release may
 * have other defaults. */
void config_put_limits(const struct cluster_config *c, struct buf *out);
/* Appends any node, on one line. */
void config_put_flow(struct config_node n, struct buf *out);
/* Appends a valid section; nothing if it is absent. */
void config_put_section(const char *key, struct config_node n, struct buf *out);

/* Reads one byte more than the limit, to detect a file that is too large. */
enum error_code config_read_file(const char *path, struct buf *out, struct error *err);
/* The most events that config_add_built_in adds. */
enum { BUILT_IN_EVENTS_MAX = 10 };
/* Adds the built-in events to a parsed schema. ERR_CONFIG: it has an event of such a name. */
enum error_code config_add_built_in(struct schema *s, struct bytes names, struct arena *arena,
                                    struct error *err);
/* Parses a `schema_text`. Free with cluster_config_close. ERR_CONFIG, ERR_NOMEM. */
enum error_code config_parse_schema(struct bytes text, struct bytes built_in,
                                    struct cluster_config **out, struct error *err);

/* The names of one kind declared so far. Refuses two names with the same name_id. */
struct config_names {
    enum name_kind kind;
    size_t n, cap;
    const char **names;
    name_id *ids;
};

/* Room for `cap` names. */
struct config_names config_names_of(struct config_doc *d, enum name_kind kind, size_t cap);
/* Declares the name read at `at` and returns its id. A duplicate is an error unless
 * `may_repeat`. */
name_id config_names_add(struct config_names *s, struct config_node at, const char *name,
                         bool may_repeat);

/* Reads `spread`, `carry` and `entries` from the node of `e`, whose reversals are in the schema. */
void config_read_paid(struct config_node n, struct config_names *fields, struct schema *s,
                      struct schema_event *e);

#endif
