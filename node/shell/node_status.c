#include "node_status.h"

#include "files/remains.h"

#include <net/setup.h>

#include <stdlib.h>
#include <sys/statvfs.h>

void node_status_disk(struct process *p, uint64_t *free_bytes, uint64_t *total_bytes)
{
    struct statvfs fs;
    if (!p->board->disk_hang_ms) {
        bool is_known = statvfs(p->folder, &fs) == 0;
        metric_set(&p->metrics.disk_free, is_known ? (uint64_t)fs.f_bavail * fs.f_frsize : 0);
        metric_set(&p->metrics.disk_total, is_known ? (uint64_t)fs.f_blocks * fs.f_frsize : 0);
    }
    *free_bytes = metric_read(&p->metrics.disk_free);
    *total_bytes = metric_read(&p->metrics.disk_total);
}

static void describe_forming(struct board *b, struct arena *arena, Oneid__V1__StatusNode *node)
{
    struct members members;
    board_read_members(b, &members);
    node->is_forming = members.state == MEMBERS_FORMING;
    for (const struct member *m = members.list; m < members.list + members.n; m++) {
        /* An empty folder joins a cluster that has formed. */
        if (m->foreign && (node->is_forming || m->foreign != FOREIGN_EMPTY))
            status_add_link(&node->awaited, &node->n_awaited, arena, m->node,
                            ONEID__V1__STATUS_TROUBLE__STATUS_OTHER_RESTORE,
                            members_foreign_text(&members, m->foreign));
        else if (members_waits_for(&members, m))
            status_add_link(&node->awaited, &node->n_awaited, arena, m->node,
                            m->differs ? ONEID__V1__STATUS_TROUBLE__STATUS_OTHER_FILE
                                       : ONEID__V1__STATUS_TROUBLE__STATUS_NOT_MET,
                            "");
    }
}

/* 0: none. An installed copy counts until the replica's own report shows it. */
static unsigned sender_of(const struct fetch_report *r)
{
    enum { REPORT_MS = 500 };
    msec_t installed_ms = r->installed_ms;
    return installed_ms && clock_mono_ms() - installed_ms > REPORT_MS ? 0 : r->from;
}

static void describe_fetches(const struct process *p, size_t n, struct arena *arena,
                             Oneid__V1__StatusNode *node)
{
    node->fetches = arena_zalloc(arena, (n + 1) * sizeof *node->fetches);
    for (size_t i = 0; node->fetches && i < n; i++) {
        const struct fetch_report *r = &p->states[i].fetch;
        unsigned from = sender_of(r);
        Oneid__V1__StatusFetch *f = from ? arena_zalloc(arena, sizeof *f) : NULL;
        if (!f)
            continue;
        *f = (Oneid__V1__StatusFetch){
            GENERATED(status_fetch), .shard = (uint32_t)i, .node = from,
            .done = r->done,         .total = r->total,    .rate = r->rate};
        node->fetches[node->n_fetches++] = f;
    }
}

static void describe_place(const struct process *p, Oneid__V1__StatusNode *out)
{
    for (const struct cluster_node *n = p->config->nodes; n < p->config->nodes + p->config->n_nodes;
         n++) {
        if (n->id != p->node)
            continue;
        out->zone = binary_of_bytes(bytes_of_str(n->zone));
        out->weight = n->weight;
    }
}

static void encode(struct process *p, struct shared_log *log, struct buf *out)
{
    size_t n = atomic_load(&p->board->n_groups);
    const struct cluster_map *map = board_hold_map(p->board);
    Oneid__V1__StatusReplica **replicas = calloc(n + 1, sizeof *replicas);
    struct shard_report *reports = calloc(n + 1, sizeof *reports);
    msec_t now = clock_mono_ms();
    struct arena arena = {0};
    Oneid__V1__Release release = status_own_release();
    Oneid__V1__StatusNode node = {GENERATED(status_node),
                                  .release = &release,
                                  .rules = atomic_load(&p->board->rules),
                                  .node = p->node,
                                  .folder = p->board->folder,
                                  .wall_ms = clock_wall_ms(),
                                  .up_ms = now - p->started_ms,
                                  .map_epoch = map ? map->epoch : 0,
                                  .map_digest = map ? cluster_map_digest(map) : 0,
                                  .schema_digest = atomic_load(&p->schema_digest),
                                  .disk_full = atomic_load(&p->board->disk_full),
                                  .disk_hang_ms = atomic_load(&p->board->disk_hang_ms),
                                  .check_steps = board_check_steps(p->board),
                                  .is_stopping = atomic_load(&p->is_stopping),
                                  .log_bytes = atomic_load(&p->metrics.log_bytes),
                                  .refused = atomic_load(&p->board->refused),
                                  .checkpoint_seconds = p->config->checkpoint_seconds,
                                  .memory_bytes = p->memory_bytes,
                                  .state_bytes_max = (uint64_t)p->config->map_gb << 30,
                                  .tables = table_copy_range(p->tables).newest,
                                  .tables_bytes = table_copy_bytes(p->tables),
                                  .setup = net_setup(p->net, p->config, &arena),
                                  .replicas = replicas};
    describe_forming(p->board, &arena, &node);
    describe_place(p, &node);
    node_status_disk(p, &node.disk_free, &node.disk_total);
    for (size_t i = 0; replicas && reports && i < n; i++) {
        if (!board_read_report(p->board, (shard_id)i, now, &reports[i]))
            continue;
        reports[i].status.reads = metric_read(&p->board->shards[i].metrics.reads);
        replicas[node.n_replicas++] = &reports[i].status;
    }
    describe_fetches(p, n, &arena, &node);
    node.has_remains = node.disk_hang_ms || remains_exist(p, log, &node);
    generated_pack(&node.base, out);
    board_release_map(map);
    arena_close(&arena);
    free(replicas);
    free(reports);
}

void node_status_answer(struct process *p, struct shared_log *log, struct mail *request)
{
    struct buf out = {0};
    struct envelope e = {.type = MESSAGE_STATUS_REPLY,
                         .epoch = atomic_load(&p->board->epoch),
                         .request_id = request->envelope.request_id};
    (void)envelope_begin(&out);
    encode(p, log, &out);
    process_post(p, mail_answer(&request->peer, &e, &out));
    mail_free(request);
}
