#include "status.h"

#include "client.h"

#include <proto/status.h>

static const struct oneid_peer *const *peers_of(struct builder *b, const struct status_replica *r)
{
    struct oneid_peer *to = builder_array(b, r->n_members, sizeof *to);
    for (size_t i = 0; to && i < r->n_members; i++)
        to[i] = (struct oneid_peer){r->members[i].node, r->members[i].folder,
                                    (enum oneid_role)r->members[i].role, r->members[i].match};
    return POINTERS_TO(b, to, r->n_members);
}

static const struct oneid_mark *const *marks_of(struct builder *b, const struct status_replica *r)
{
    struct oneid_mark *to = builder_array(b, STATUS_MARKS, sizeof *to);
    for (size_t i = 0; to && i < STATUS_MARKS; i++)
        to[i] = (struct oneid_mark){r->marks[i].index, r->marks[i].digest};
    return POINTERS_TO(b, to, STATUS_MARKS);
}

static struct oneid_replica replica_of(struct builder *b, const struct status_replica *r)
{
    return (struct oneid_replica){.shard = r->shard,
                                  .folder = r->folder,
                                  .said_ms = r->said_ms,
                                  .is_leader = r->is_leader,
                                  .is_changing = r->is_changing,
                                  .is_fetching = r->is_fetching,
                                  .leader = r->leader,
                                  .wanted = r->wanted,
                                  .wanted_voters = r->wanted_voters,
                                  .term = r->term,
                                  .commit = r->commit,
                                  .applied = r->applied,
                                  .first = r->first,
                                  .last = r->last,
                                  .snapshot = r->snapshot,
                                  .led_ms = r->led_ms,
                                  .peers = peers_of(b, r),
                                  .n_peers = r->n_members,
                                  .memtable_bytes = r->memtable_bytes,
                                  .memtable_limit = r->memtable_limit,
                                  .disk_bytes = r->disk_bytes,
                                  .index_bytes = r->index_bytes,
                                  .index_members = r->index_members,
                                  .catalogue = r->catalogue,
                                  .dirty_ms = r->dirty_ms,
                                  .checkpoint_fails = r->checkpoint_fails,
                                  .merging = r->merging,
                                  .stuck = r->stuck,
                                  .marks = marks_of(b, r),
                                  .n_marks = STATUS_MARKS,
                                  .erasures = r->erasures,
                                  .scrubbed = r->scrubbed,
                                  .is_scrub_late = r->is_scrub_late,
                                  .damage = builder_text(b, r->damage)};
}

static void fill_node(struct builder *b, const struct status_node *n, struct oneid_node *to)
{
    struct oneid_replica *replicas = builder_array(b, n->n_replicas, sizeof *replicas);
    for (size_t i = 0; replicas && i < n->n_replicas; i++)
        replicas[i] = replica_of(b, &n->replicas[i]);
    to->wall_ms = n->wall_ms;
    to->up_ms = n->up_ms;
    to->folder = n->folder;
    to->map_epoch = n->map_epoch;
    to->map_digest = n->map_digest;
    to->schema_digest = n->schema_digest;
    to->disk_full = n->disk_full;
    to->is_stopping = n->is_stopping;
    to->has_remains = n->has_remains;
    to->disk_free = n->disk_free;
    to->disk_total = n->disk_total;
    to->log_bytes = n->log_bytes;
    to->refused = n->refused;
    to->checkpoint_seconds = n->checkpoint_seconds;
    to->replicas = POINTERS_TO(b, replicas, n->n_replicas);
    to->n_replicas = n->n_replicas;
}

static struct oneid_node node_of(struct builder *b, const struct node_answer *from,
                                 struct arena *scratch)
{
    struct oneid_node to = {.node = from->node, .heard_ms = from->heard_ms, .text = ""};
    struct status_node *status = NULL;
    struct error err;
    if (!from->answers) {
        to.text = builder_text(b, from->text);
        return to;
    }
    enum error_code rc = status_node_decode(from->status, scratch, &status, &err);
    b->failed |= rc == ERR_NOMEM;
    to.answers = rc == ERR_OK;
    if (to.answers && status)
        fill_node(b, status, &to);
    else
        to.text = "its answer cannot be read: it is of another version";
    return to;
}

static const struct oneid_ignored *const *ignored_of(struct builder *b,
                                                     const struct status_router *r)
{
    struct oneid_ignored *to = builder_array(b, r->n_ignored, sizeof *to);
    for (size_t i = 0; to && i < r->n_ignored; i++) {
        const struct status_ignored *from = &r->ignored[i];
        to[i] = (struct oneid_ignored){builder_str(b, from->source), builder_str(b, from->what),
                                       from->count, from->last_ms};
    }
    return POINTERS_TO(b, to, r->n_ignored);
}

static const struct oneid_router *router_of(struct builder *b, const struct status_router *status)
{
    struct oneid_router to = {.router = status->router,
                              .wall_ms = status->wall_ms,
                              .up_ms = status->up_ms,
                              .map_epoch = status->map_epoch,
                              .map_digest = status->map_digest,
                              .schema_digest = status->schema_digest,
                              .catalogue = status->catalogue,
                              .refused = status->refused,
                              .in_flight = status->in_flight,
                              .ignored = ignored_of(b, status),
                              .n_ignored = status->n_ignored,
                              .ignored_others = status->ignored_others};
    return builder_copy(b, &to, 1, sizeof to);
}

static enum error_code read_reports(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct status_router *router;
    struct error err;
    enum error_code rc = status_router_decode(r->router, scratch, &router, &err);
    if (rc != ERR_OK)
        return rc;
    struct oneid_node *nodes = builder_array(b, r->n_nodes, sizeof *nodes);
    for (size_t i = 0; nodes && i < r->n_nodes; i++)
        nodes[i] = node_of(b, &r->nodes[i], scratch);
    out->reports =
        (struct oneid_reports){POINTERS_TO(b, nodes, r->n_nodes), r->n_nodes, router_of(b, router)};
    return ERR_OK;
}

const struct result_type REPORTS_RESULT = {PART_REPORTS, read_reports};

struct oneid_call *oneid_status(struct oneid_client *c, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_STATUS}, .type = &REPORTS_RESULT};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_reports *oneid_result_reports(const struct oneid_result *r)
{
    return result_has(r, PART_REPORTS) ? &r->reports : NULL;
}

struct oneid_call *oneid_lead(struct oneid_client *c, uint16_t shard, uint16_t node,
                              uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_LEAD, .shard = shard, .node = node}};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_resync(struct oneid_client *c, uint16_t shard, uint16_t node,
                                uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_RESYNC, .shard = shard, .node = node}};
    return client_start(c, NULL, &s, deadline_ms);
}
