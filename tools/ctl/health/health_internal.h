/* Shared by the health*.c files. */
#ifndef HEALTH_INTERNAL_H
#define HEALTH_INTERNAL_H

#include "health.h"

/* The input and output of one health check. */
struct look {
    const struct cluster_status *v, *before;
    const struct oneid_reports *any; /* names the nodes */
    const struct oneid_map *map;     /* NULL: no router shows one */
    struct findings *out;
};

struct finding *finding_add(struct look *l, enum finding_kind kind);
void finding_says(struct finding *f, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void finding_remedy(struct finding *f, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* --- health_replicas.c --- */
void health_check_replicas(struct look *l);

/* --- health_map.c --- */
/* Nodes and tasks of the cluster map. */
void health_check_map(struct look *l);

/* --- health_webhooks.c --- */
void health_check_webhooks(struct look *l);

#endif
