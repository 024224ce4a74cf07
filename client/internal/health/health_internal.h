/* Shared by the health*.c files. */
#ifndef HEALTH_INTERNAL_H
#define HEALTH_INTERNAL_H

#include <health/health.h>
#include <health/reporters.h>

/* The input and output of one health check. */
struct look {
    const struct cluster_status *v, *before;
    const struct oneid_reports *any; /* names the nodes */
    const struct oneid_map *map;     /* NULL: no router shows one */
    const struct reporters *reporters;
    struct findings *out;
};

struct finding *finding_add(struct look *l, enum finding_kind kind);
void finding_says(struct finding *f, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void finding_remedy(struct finding *f, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* --- health_nodes.c --- */
/* Routers and nodes that do not answer or do not serve. */
void health_check_routers(struct look *l);
void health_check_nodes(struct look *l);
/* Routers that cannot write their audit log. */
void health_check_audit_logs(struct look *l);
/* True if nodes wait to found the cluster, and none serves. */
bool health_is_forming(const struct look *l);

/* --- health_links.c --- */
/* Processes that run, but are kept apart by keys, addresses or cluster files. */
void health_check_links(struct look *l);

/* --- health_keys.c --- */
void health_check_keys(struct look *l);
void health_warn_of_keys(const struct cluster_status *v, struct findings *f);

/* --- health_backups.c --- */
void health_warn_of_backups(const struct cluster_status *v, struct findings *f);

/* --- health_sources.c --- */
void health_warn_of_sources(const struct cluster_status *v, struct findings *f);
void health_warn_of_certificates(const struct cluster_status *v, struct findings *f);

/* --- warnings.c --- */
/* Adds a name to the warning, once. A name that does not fit whole is only counted. */
void warning_add(struct findings *f, enum warning_kind kind, struct bytes name);

/* --- health_replicas.c --- */
void health_check_replicas(struct look *l);

/* --- health_stuck.c --- */
/* Replicas that do not advance. Call it last: it leaves out those that other findings explain. */
void health_check_stuck(struct look *l);
bool health_is_stuck(const struct oneid_replica *leader, const struct oneid_replica *r);
/* `f` has its node. */
void health_advise_on_stuck(struct finding *f);

/* --- health_agreement.c --- */
void health_check_agreement(struct look *l);

/* --- health_map.c --- */
/* Nodes and tasks of the cluster map. */
void health_check_map(struct look *l);

/* --- health_splits.c --- */
void health_check_splits(struct look *l);
void health_warn_of_tasks(const struct cluster_status *v, struct findings *f);

/* --- health_pauses.c --- */
void health_warn_of_pauses(const struct cluster_status *v, struct findings *f);

/* --- health_layout.c --- */
void health_warn_of_layout(const struct cluster_status *v, struct findings *f);

/* --- health_tables.c --- */
void health_warn_of_tables(const struct cluster_status *v, struct findings *f);

/* --- health_feeds.c --- */
void health_check_feeds(struct look *l);
/* Adds the finding that nobody runs it. */
void health_miss_feed(struct look *l, const char *name);
void health_warn_of_feeds(const struct cluster_status *v, struct findings *f);

/* --- health_feeds_sql.c --- */
void health_check_sql_feeds(struct look *l);
void health_warn_of_sql_feeds(const struct cluster_status *v, struct findings *f);

/* --- health_webhooks.c --- */
void health_warn_of_gaps(const struct cluster_status *v, struct findings *f);
void health_warn_of_hold(const struct cluster_status *v, struct findings *f);
void health_check_webhooks(struct look *l);

#endif
