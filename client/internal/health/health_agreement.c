/* Health findings about clocks, schemas and maps that differ between processes. */
#include "health_internal.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/generation.h>
#include <cluster/schema_defaults.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One process's values that all processes should agree on. */
struct process {
    uint16_t node, router; /* one is set; router: index + 1 */
    char name[160];
    int64_t clock_ms; /* its wall clock minus this machine's */
    uint64_t schema, map_epoch, map;
};

static void put_process(struct process *p, const struct oneid_node *n, const struct router_state *r)
{
    int64_t router_ms = r->status->router ? r->status->router->wall_ms - r->heard_ms : 0;
    *p = (struct process){.node = n->node,
                          .clock_ms = n->wall_ms - n->heard_ms + router_ms,
                          .schema = n->schema_digest,
                          .map_epoch = n->map_epoch,
                          .map = n->map_digest};
    (void)snprintf(p->name, sizeof p->name, CODED(node_named, "node %u"), n->node);
}

static size_t list_processes(const struct look *l, struct process *list)
{
    size_t n = 0;
    for (size_t i = 0; i < l->v->n_routers; i++) {
        const struct router_state *r = &l->v->routers[i];
        const struct oneid_router *self = r->status ? r->status->router : NULL;
        if (!self || router_state_waits(r))
            continue;
        list[n] = (struct process){.router = (uint16_t)(i + 1),
                                   .clock_ms = self->wall_ms - r->heard_ms,
                                   .schema = self->schema_digest,
                                   .map_epoch = self->map_epoch,
                                   .map = self->map_digest};
        (void)snprintf(list[n].name, sizeof list[n].name, CODED(router_named, "router %.120s"),
                       r->endpoint);
        n++;
        for (size_t k = 0; k < r->status->n_nodes; k++) {
            const struct oneid_node *node = r->status->nodes[k];
            if (node->answers && node == cluster_status_node(l->v, node->node))
                put_process(&list[n++], node, r);
        }
    }
    return n;
}

static int by_clock(const void *a, const void *b)
{
    int64_t x = ((const struct process *)a)->clock_ms, y = ((const struct process *)b)->clock_ms;
    return (x > y) - (x < y);
}

static struct finding *add_about(struct look *l, enum finding_kind kind, const struct process *p)
{
    struct finding *f = finding_add(l, kind);
    f->node = p->node;
    f->router = p->router;
    return f;
}

/* Compares with the median, so that only the wrong clock is reported. */
static void check_clocks(struct look *l, struct process *list, size_t n)
{
    qsort(list, n, sizeof *list, by_clock);
    int64_t median = list[(n - 1) / 2].clock_ms;
    for (size_t i = 0; i < n; i++) {
        int64_t off = list[i].clock_ms - median;
        if (off <= HEALTH_CLOCK_MS && off >= -HEALTH_CLOCK_MS)
            continue;
        struct finding *f = add_about(l, FINDING_CLOCK_OFF, &list[i]);
        finding_says(f,
                     CODED_AROUND(clock_off, (1),
                                  "the clock of %s is %" PRId64 ".%" PRId64 " s %s of the others'"),
                     list[i].name, (off < 0 ? -off : off) / 1000,
                     (off < 0 ? -off : off) % 1000 / 100, off < 0 ? "behind" : "ahead");
        finding_remedy(f, CODED(set_clock, "set it there (chrony or another NTP client)"));
    }
}

/* A cluster adds the keys that the file leaves out. Only the history of the schema has the day from
 * which an upgrade has added `rated`. */
static bool is_digest_of(uint64_t digest, const struct cluster_config *file)
{
    struct buf whole = {0};
    if (digest == hash64(file->schema_text))
        return true;
    schema_defaults_put(file->schema_text, bytes_of(NULL, 0), &whole);
    const bool is_same = digest == hash64(buf_bytes(&whole));
    buf_free(&whole);
    return is_same;
}

bool router_state_has_other_schema(const struct router_state *r, const struct cluster_config *file)
{
    return file && r->serves && r->status->router &&
           !is_digest_of(r->status->router->schema_digest, file);
}

/* True: the file's schema was in force, and only the console has changed it since. The console
 * cannot write the file, and `schema apply` refuses to take its edits back. The first grant, coupon
 * or campaign adds a built-in event, which makes a version with no source and the same text. */
static bool is_edited_in_console(const struct router_state *r, const struct cluster_config *file)
{
    const struct oneid_result *result = r->results[ROUTER_SCHEMAS];
    const struct oneid_schema_history *h = result ? oneid_result_schema_history(result) : NULL;
    for (size_t i = 0; h && i < h->n_versions; i++) {
        if (schema_defaults_give(file->schema_text, bytes_of_str(h->versions[i]->text)))
            return true;
        if (!*h->versions[i]->source && i + 1 < h->n_versions &&
            !schema_defaults_give(bytes_of_str(h->versions[i + 1]->text),
                                  bytes_of_str(h->versions[i]->text)))
            break;
    }
    return false;
}

/* The schema in force reaches the processes one by one through the log. So the file is current if
 * any process has its schema. 0: the process has no schema yet. */
static void check_schema(struct look *l, const struct process *list, size_t n)
{
    const struct cluster_config *file = l->v->config;
    bool is_known = false;
    for (size_t i = 0; i < n && file; i++) {
        if (is_digest_of(list[i].schema, file))
            return;
        is_known = is_known || list[i].schema != 0;
    }
    if (!is_known)
        return;
    for (size_t i = 0; i < l->v->n_routers; i++) {
        if (is_edited_in_console(&l->v->routers[i], file))
            return;
    }
    struct finding *f = finding_add(l, FINDING_SCHEMA_DIFFERS);
    finding_says(f, CODED_AROUND(schema_differs, (1), "%s differs from the schema in force"),
                 file->path);
    finding_remedy(
        f, CODED(reconcile_schema,
                 "if the cluster is right, as after a revert or an edit in the console, copy the "
                 "sections of 'oneidctl schema show' into the file. If the file is right, read "
                 "'oneidctl schema diff', and then run 'oneidctl schema apply'"));
}

static uint64_t newest_epoch(const struct process *list, size_t n)
{
    uint64_t newest = 0;
    for (size_t i = 0; i < n; i++)
        newest = list[i].map_epoch > newest ? list[i].map_epoch : newest;
    return newest;
}

/* The newest epoch of the previous check, which every process should have by now; 0: none. */
static uint64_t epoch_before(const struct look *l)
{
    const struct oneid_map *m = l->before ? cluster_status_map(l->before) : NULL;
    return m ? m->epoch : 0;
}

static void check_maps(struct look *l, const struct process *list, size_t n)
{
    uint64_t due = epoch_before(l), newest = newest_epoch(list, n);
    uint64_t start = generation_start(generation_of_epoch(newest));
    const struct process *first = NULL; /* with the newest map */
    for (size_t i = 0; i < n; i++) {
        if (list[i].map_epoch >= (due ? due : newest))
            continue;
        struct finding *f = add_about(l, FINDING_MAP_BEHIND, &list[i]);
        finding_says(f,
                     CODED_AROUND(map_outdated, (1, 3),
                                  "%s has the cluster map of epoch %u%s, there is one of epoch %u"),
                     list[i].name, epoch_number(list[i].map_epoch),
                     list[i].map_epoch && list[i].map_epoch < start
                         ? CODED(from_before_restore, " from before the restore")
                         : "",
                     epoch_number(newest));
        finding_remedy(
            f, CODED(await_map_exchange,
                     "nodes and routers exchange newer maps automatically; if this persists, "
                     "check its log and its network"));
    }
    for (size_t i = 0; i < n; i++) {
        if (list[i].map_epoch != newest)
            continue;
        if (!first)
            first = &list[i];
        if (list[i].map == first->map)
            continue;
        struct finding *f = add_about(l, FINDING_MAP_DIFFERS, &list[i]);
        finding_says(
            f, CODED_AROUND(maps_differ, (1, 3), "%s has another cluster map of epoch %u than %s"),
            list[i].name, epoch_number(newest), first->name);
        finding_remedy(
            f, CODED(align_founding_files,
                     "the cluster files that they were founded with name other nodes or shards: "
                     "give both the same, and restart the one that is wrong"));
    }
}

void health_check_agreement(struct look *l)
{
    size_t max = l->v->n_routers * (1 + (size_t)CLUSTER_NODES_MAX);
    struct process *list = calloc(max + 1, sizeof *list);
    size_t n = list ? list_processes(l, list) : 0;
    if (n > 0) {
        check_schema(l, list, n);
        check_maps(l, list, n);
        check_clocks(l, list, n);
    }
    free(list);
}
