/* Parses `cluster.yml` into an immutable struct. */
#ifndef CLUSTER_CONFIG_H
#define CLUSTER_CONFIG_H

#include <base/error.h>
#include <base/logger.h>
#include <cluster/feeds.h>
#include <cluster/gateways.h>
#include <cluster/mapping.h>
#include <cluster/schema.h>
#include <cluster/slot.h>
#include <cluster/subnet.h>
#include <cluster/webhooks.h>

enum {
    CLUSTER_NODES_MAX = 1024,
    CLUSTER_SHARDS_MAX = 1024,
    CLUSTER_LOOPS_MAX = 16,
    CLUSTER_MAPS_GB = 65536, /* map_gb times the shards */
    CLUSTER_ROUTERS_MAX = 256,
    CLUSTER_SUBNETS_MAX = 512,
    CLUSTER_REPLICAS_MAX = 7,
    CLUSTER_ZONE_MAX = 33, /* with the NUL */
    CLUSTER_WEIGHT_DEFAULT = 100
};

struct cluster_node {
    node_id id;
    const char *listen;  /* ZeroMQ endpoint "tcp://host:port" */
    const char *metrics; /* "address:port" of its HTTP port; "": none */
    uint32_t memory_mb;  /* 0: that of `limits` */
    uint32_t weight;     /* its share of the replicas, beside the others' */
    const char *zone;    /* nodes that fail together have the same; "": none */
    const char *bind;    /* the endpoint that it binds in place of `listen`; NULL: none */
};

struct cluster_router {
    uint16_t id;
    const char *listen;
    const char *metrics, *bind; /* as for a node */
    node_id node;               /* whose process runs it; 0: it has its own */
    bool is_on_libzmq;          /* `client_transport: libzmq` */
    struct subnet *subnets;     /* `client_network:` the addresses that it accepts */
    size_t n_subnets;           /* 0: any */
};

/* Section `security:`. Paths are relative to the file's folder; made absolute. */
struct cluster_security {
    bool plain;          /* `security: none`: plain text, and loopback addresses only */
    const char *keys;    /* folder of the secret keys of the processes that run here: NAME.key */
    const char *allowed; /* file of the public keys that are trusted, and what they may do */
};

/* The carrier between routers and nodes and among nodes. */
enum cluster_transport { TRANSPORT_LIBZMQ, TRANSPORT_BUILTIN };

enum { IMPORT_UNDO_DAYS_DEFAULT = 7 }; /* any other number needs rules 17 */

/* `unreadable:` says whether a counter or an amount that cannot be read refuses its event. Without
 * the key, it does. */
enum unreadable { UNREADABLE_REFUSE, UNREADABLE_IGNORE, UNREADABLE_UNSET };

struct cluster_config {
    const char *path; /* where it was read from */
    const char *name; /* `cluster:` */
    const char *data; /* folder; relative paths are relative to the file's folder; made absolute */
    const char *timezone;          /* (schema) */
    uint32_t n_shards, n_replicas; /* n_replicas: 1, 3 or 5, at most as many as nodes */
    struct cluster_node *nodes;
    size_t n_nodes;
    struct cluster_router *routers;
    size_t n_routers;
    enum cluster_transport transport;
    enum log_level log_level;
    struct subnet *subnets; /* `cluster_network:` the addresses that nodes accept */
    size_t n_subnets;       /* 0: any */
    struct cluster_gateway *gateways;
    size_t n_gateways;
    struct cluster_source *sources;
    size_t n_sources;
    const char *sources_file;  /* `sources: FILE`, made absolute; NULL: the list is in this file */
    const char *accounts_file; /* `accounts:`, made absolute; NULL: none */
    /* Optional section `limits:`; cluster.yml lists the defaults. Limits marked (schema) affect how
     * commands are applied, so their values come from the log, not from the file. */
    uint32_t dedup_hours;        /* (schema) 72: window of a message_id by receipt time */
    uint32_t dedup_min;          /* (schema) 4096: ids kept per person, at least */
    uint32_t dedup_max;          /* (schema) 1000000: ... and at most */
    uint32_t memory_mb;          /* the budget of a node; 0: its share of the machine */
    uint32_t memtable_mb;        /* a replica checkpoints at this size; 0: by the budget */
    uint32_t checkpoint_seconds; /* 60: ... or when its oldest change is this old */
    uint32_t log_keep_mb;        /* log kept below a checkpoint; 0: by the replicas' needs */
    uint32_t log_join_mb;        /* 1024: extra log kept while a snapshot is being sent */
    uint32_t scrub_seconds;      /* 43200: from an erase until a replica's files are clean */
    uint32_t redirect_days;   /* (schema) 400: how long a merged One-ID still leads to its person */
    uint32_t map_gb;          /* 256, at most 65536 / shards: largest size of one LMDB file */
    uint32_t router_cache_mb; /* 256: the identity cache of a router */
    uint32_t deadline_ms;     /* 10000: default for requests */
    uint32_t loops;           /* of a node; 0: its share of the machine's cores */
    uint32_t query_threads;   /* of a node; 0: by its cores, loops and memory */
    uint32_t watch_transitions; /* 1000000: transitions kept by each shard */
    uint32_t watch_idle_days;   /* (schema) 7: an unpolled watch ends after this time */
    uint32_t import_undo_days;  /* (schema) 7: how long an import can be undone; 0: never */
    uint32_t election_ms;       /* 700: minimum election timeout */
    uint32_t audit_people_days; /* 1100: how long a router keeps the One-IDs of a job */
    bool has_leases;            /* `leader_leases:` */
    bool is_strict;             /* (schema) `strict:` a field that does not fit refuses its event */
    enum unreadable unreadable; /* (schema) */
    int64_t earliest_ms;        /* (schema) `earliest:` minimum event time, since 1970 UTC */
    struct cluster_webhook *webhooks;
    size_t n_webhooks;
    /* Those without segment and fields, for automations. They follow `webhooks` in one array. */
    struct cluster_webhook *step_webhooks;
    size_t n_step_webhooks;
    struct webhook_target *webhook_targets;
    size_t n_webhook_targets;
    struct cluster_feed *feeds;
    size_t n_feeds;
    struct cluster_security security;
    struct schema schema;
    struct mapping mapping;
    /* The schema's sections, in the form that cluster/schema_version.h describes. */
    struct bytes schema_text;
    /* "file:line:column: text" on the first value that does not apply as written; NULL: none. */
    const char *warning;
};

/* The router that runs inside this node; NULL: none. */
const struct cluster_router *cluster_router_inside(const struct cluster_config *c, node_id node);

/* Reads and checks the file. ERR_CONFIG reports the first error in file order, as
 * "file:line:column: " and what was expected. Free the result with cluster_config_close. */
enum error_code cluster_config_open(const char *path, struct cluster_config **out,
                                    struct error *err);
/* The same from memory; `path` is used only for messages and relative folders. */
enum error_code cluster_config_parse(const char *path, struct bytes text,
                                     struct cluster_config **out, struct error *err);
/* Fills `sources` from `sources_file`, if there is one. Only gateways need that file. Call it once.
 * ERR_CONFIG, ERR_IO. */
enum error_code cluster_config_read_sources(struct cluster_config *c, struct error *err);
void cluster_config_close(struct cluster_config *c);

#endif
