#include "status.h"

#include "client.h"

#include <cluster/rules.h>

_Static_assert((int)ONEID_STANDBY == ONEID__V1__STATUS_ROLE__STATUS_STANDBY &&
                   (int)ONEID_VOTER == ONEID__V1__STATUS_ROLE__STATUS_VOTER &&
                   (int)ONEID_SPARE == ONEID__V1__STATUS_ROLE__STATUS_SPARE,
               "role_of casts roles");

/* Applications index their tables by role, so they never get a role of a later release. */
static enum oneid_role role_of(const Oneid__V1__StatusMember *m)
{
    return (unsigned)m->role <= ONEID_SPARE ? (enum oneid_role)m->role : ONEID_SPARE;
}

static const struct oneid_peer *const *peers_of(struct builder *b,
                                                const Oneid__V1__StatusReplica *r)
{
    struct oneid_peer *to = builder_array(b, r->n_members, sizeof *to);
    for (size_t i = 0; to && i < r->n_members; i++) {
        const Oneid__V1__StatusMember *m = r->members[i];
        to[i] = (struct oneid_peer){(uint16_t)m->node, m->folder, role_of(m), m->match};
    }
    return POINTERS_TO(b, to, r->n_members);
}

static const struct oneid_mark *const *marks_of(struct builder *b,
                                                const Oneid__V1__StatusReplica *r)
{
    struct oneid_mark *to = builder_array(b, r->n_marks, sizeof *to);
    for (size_t i = 0; to && i < r->n_marks; i++)
        to[i] = (struct oneid_mark){r->marks[i]->index, r->marks[i]->digest};
    return POINTERS_TO(b, to, r->n_marks);
}

_Static_assert((int)ONEID_NOT_MET == ONEID__V1__STATUS_TROUBLE__STATUS_NOT_MET &&
                   (int)ONEID_OTHER_FILE == ONEID__V1__STATUS_TROUBLE__STATUS_OTHER_FILE &&
                   (int)ONEID_KEY_UNLISTED == ONEID__V1__STATUS_TROUBLE__STATUS_KEY_UNLISTED &&
                   (int)ONEID_KEY_REFUSED == ONEID__V1__STATUS_TROUBLE__STATUS_KEY_REFUSED &&
                   (int)ONEID_NO_HANDSHAKE == ONEID__V1__STATUS_TROUBLE__STATUS_NO_HANDSHAKE &&
                   (int)ONEID_OTHER_RESTORE == ONEID__V1__STATUS_TROUBLE__STATUS_OTHER_RESTORE,
               "links_of casts troubles");

static const struct oneid_link *const *
links_of(struct builder *b, Oneid__V1__StatusLink *const *from, size_t n, size_t *n_known)
{
    struct oneid_link *to = builder_array(b, n, sizeof *to);
    *n_known = 0;
    for (size_t i = 0; to && i < n; i++) {
        if (from[i]->node <= UINT16_MAX && (unsigned)from[i]->trouble <= ONEID_OTHER_RESTORE)
            to[(*n_known)++] =
                (struct oneid_link){(uint16_t)from[i]->node, (enum oneid_trouble)from[i]->trouble,
                                    builder_text(b, bytes_of_binary(from[i]->text))};
    }
    return POINTERS_TO(b, to, *n_known);
}

static const struct oneid_setup *setup_of(struct builder *b, const Oneid__V1__StatusSetup *s)
{
    if (!s)
        return NULL;
    struct oneid_setup to = {.cluster = builder_text(b, bytes_of_binary(s->cluster)),
                             .network = builder_text(b, bytes_of_binary(s->network)),
                             .fingerprint = builder_text(b, bytes_of_binary(s->fingerprint)),
                             .keys_digest = s->keys_digest,
                             .keys_mistake = builder_text(b, bytes_of_binary(s->keys_mistake)),
                             .are_keys_stale = s->are_keys_stale};
    to.links = links_of(b, s->links, s->n_links, &to.n_links);
    return builder_copy(b, &to, 1, sizeof to);
}

static const struct oneid_release *release_of(struct builder *b, const Oneid__V1__Release *r)
{
    struct oneid_release to = {"", RULES_OLDEST, RULES_OLDEST};
    if (r)
        to = (struct oneid_release){builder_text(b, bytes_of_binary(r->name)), r->oldest_rules,
                                    r->newest_rules};
    return builder_copy(b, &to, 1, sizeof to);
}

static struct oneid_replica replica_of(struct builder *b, const Oneid__V1__StatusReplica *r)
{
    return (struct oneid_replica){.shard = (uint16_t)r->shard,
                                  .folder = r->folder,
                                  .said_ms = r->said_ms,
                                  .is_leader = r->is_leader,
                                  .is_changing = r->is_changing,
                                  .is_fetching = r->is_fetching,
                                  .leader = (uint16_t)r->leader,
                                  .wanted = (uint16_t)r->wanted,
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
                                  .saved_bytes = r->saved_bytes,
                                  .table_bytes = r->table_bytes,
                                  .tables_lag_ms = r->tables_lag_ms,
                                  .index_bytes = r->index_bytes,
                                  .index_members = r->index_members,
                                  .catalogue = r->catalogue,
                                  .dirty_ms = r->dirty_ms,
                                  .checkpoint_fails = r->checkpoint_fails,
                                  .merging = r->merging,
                                  .stuck = r->stuck,
                                  .still_ms = r->still_ms,
                                  .applied_before = r->applied_before,
                                  .is_checking = r->is_checking,
                                  .marks = marks_of(b, r),
                                  .n_marks = r->n_marks,
                                  .erasures = r->erasures,
                                  .scrubbed = r->scrubbed,
                                  .is_scrub_late = r->is_scrub_late,
                                  .restorable_ms = r->restorable_ms,
                                  .is_followed = r->is_followed,
                                  .replaced_backup_ms = r->replaced_backup_ms,
                                  .backup_deletion_fails = r->backup_deletion_fails,
                                  .events = r->events,
                                  .profiles = r->profiles,
                                  .reads = r->reads,
                                  .first_slot = r->first_slot,
                                  .n_slots = r->n_slots,
                                  .mirrored = r->mirrored,
                                  .is_pruning = r->is_pruning,
                                  .has_foreign_bytes = r->has_foreign_bytes,
                                  .awaits_listings = r->awaits_listings,
                                  .rollbacks = r->rollbacks,
                                  .withholds_vote = r->withholds_vote,
                                  .behind_ms = r->behind_ms,
                                  .pace = r->pace,
                                  .holds_copy = r->holds_copy,
                                  .damage = builder_text(b, bytes_of_binary(r->damage))};
}

static const struct oneid_fetch *const *fetches_of(struct builder *b,
                                                   const Oneid__V1__StatusNode *n)
{
    struct oneid_fetch *to = builder_array(b, n->n_fetches, sizeof *to);
    for (size_t i = 0; to && i < n->n_fetches; i++) {
        const Oneid__V1__StatusFetch *f = n->fetches[i];
        to[i] =
            (struct oneid_fetch){(uint16_t)f->shard, (uint16_t)f->node, f->done, f->total, f->rate};
    }
    return POINTERS_TO(b, to, n->n_fetches);
}

static void fill_node(struct builder *b, const Oneid__V1__StatusNode *n, struct oneid_node *to)
{
    struct oneid_replica *replicas = builder_array(b, n->n_replicas, sizeof *replicas);
    for (size_t i = 0; replicas && i < n->n_replicas; i++) {
        replicas[i] = replica_of(b, n->replicas[i]);
        replicas[i].rules = n->release ? n->replicas[i]->rules : RULES_OLDEST;
    }
    to->release = release_of(b, n->release);
    to->rules = n->release ? n->rules : RULES_OLDEST;
    to->wall_ms = n->wall_ms;
    to->up_ms = n->up_ms;
    to->folder = n->folder;
    to->map_epoch = n->map_epoch;
    to->map_digest = n->map_digest;
    to->schema_digest = n->schema_digest;
    to->disk_full = n->disk_full;
    to->disk_hang_ms = n->disk_hang_ms;
    to->check_steps = n->check_steps;
    to->is_stopping = n->is_stopping;
    to->has_remains = n->has_remains;
    to->disk_free = n->disk_free;
    to->disk_total = n->disk_total;
    to->log_bytes = n->log_bytes;
    to->refused = n->refused;
    to->checkpoint_seconds = n->checkpoint_seconds;
    to->replicas = POINTERS_TO(b, replicas, n->n_replicas);
    to->n_replicas = n->n_replicas;
    to->fetches = fetches_of(b, n);
    to->n_fetches = n->n_fetches;
    to->memory_bytes = n->memory_bytes;
    to->state_bytes_max = n->state_bytes_max;
    to->zone = builder_text(b, bytes_of_binary(n->zone));
    to->weight = n->weight;
}

static struct oneid_node node_of(struct builder *b, const struct node_answer *from,
                                 struct arena *scratch)
{
    struct oneid_node to = {.node = from->node, .heard_ms = from->heard_ms, .text = ""};
    struct error err;
    if (!from->answers) {
        to.text = builder_text(b, from->text);
        return to;
    }
    const Oneid__V1__StatusNode *status = status_node_decode(from->status, scratch, &err);
    if (!status) {
        to.text = "its answer cannot be read: it is of another version";
        return to;
    }
    to.setup = setup_of(b, status->setup);
    to.is_forming = status->is_forming;
    to.awaited = links_of(b, status->awaited, status->n_awaited, &to.n_awaited);
    to.answers = !to.is_forming;
    if (to.answers)
        fill_node(b, status, &to);
    else
        to.text = "the node waits for the others of a new cluster";
    return to;
}

const struct oneid_ignored *const *
status_ignored_rows(struct builder *b, Oneid__V1__StatusIgnored *const *rows, size_t n)
{
    struct oneid_ignored *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++) {
        const Oneid__V1__StatusIgnored *from = rows[i];
        to[i] = (struct oneid_ignored){builder_str(b, bytes_of_binary(from->source)),
                                       builder_str(b, bytes_of_binary(from->what)), from->count,
                                       from->last_ms, from->first_ms};
    }
    return POINTERS_TO(b, to, n);
}

static const struct oneid_gateway *const *gateways_of(struct builder *b,
                                                      const Oneid__V1__StatusRouter *r)
{
    struct oneid_gateway *to = builder_array(b, r->n_gateways, sizeof *to);
    for (size_t i = 0; to && i < r->n_gateways; i++)
        to[i] =
            (struct oneid_gateway){(uint16_t)r->gateways[i]->gateway,
                                   builder_text(b, bytes_of_binary(r->gateways[i]->release)),
                                   builder_text(b, bytes_of_binary(r->gateways[i]->exposed)),
                                   r->gateways[i]->valid_from_ms, r->gateways[i]->valid_until_ms};
    return POINTERS_TO(b, to, r->n_gateways);
}

static const struct oneid_traffic *const *
traffic_of(struct builder *b, const Oneid__V1__StatusRouter *r, size_t *n_valid)
{
    struct oneid_traffic *to = builder_array(b, r->n_traffic, sizeof *to);
    *n_valid = 0;
    for (size_t i = 0; to && i < r->n_traffic; i++) {
        const Oneid__V1__StatusTraffic *t = r->traffic[i];
        if (t->n_buckets != t->n_bounds_us + 1)
            continue;
        to[(*n_valid)++] = (struct oneid_traffic){
            .kind = builder_text(b, bytes_of_binary(t->kind)),
            .requests = t->requests,
            .errors = t->errors,
            .sum_us = t->sum_us,
            .buckets = builder_copy(b, t->buckets, t->n_buckets, sizeof *t->buckets),
            .bounds_us = builder_copy(b, t->bounds_us, t->n_bounds_us, sizeof *t->bounds_us),
            .n_buckets = t->n_buckets};
    }
    return POINTERS_TO(b, to, *n_valid);
}

static const struct oneid_router *router_of(struct builder *b,
                                            const Oneid__V1__StatusRouter *status)
{
    struct oneid_router to = {.router = (uint16_t)status->router,
                              .wall_ms = status->wall_ms,
                              .up_ms = status->up_ms,
                              .map_epoch = status->map_epoch,
                              .map_digest = status->map_digest,
                              .schema_digest = status->schema_digest,
                              .catalogue = status->catalogue,
                              .refused = status->refused,
                              .in_flight = status->in_flight,
                              .check_steps = status->check_steps,
                              .is_comparing = status->is_comparing,
                              .audit_errno = (int)(status->audit_errno & INT16_MAX),
                              .ignored = status_ignored_rows(b, status->ignored, status->n_ignored),
                              .n_ignored = status->n_ignored,
                              .ignored_others = status->ignored_others,
                              .gateways = gateways_of(b, status),
                              .n_gateways = status->n_gateways,
                              .setup = setup_of(b, status->setup),
                              .waits = builder_text(b, bytes_of_binary(status->waits)),
                              .release = release_of(b, status->release),
                              .rules = status->release ? status->rules : RULES_OLDEST};
    to.traffic = traffic_of(b, status, &to.n_traffic);
    return builder_copy(b, &to, 1, sizeof to);
}

static enum error_code read_reports(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct error err;
    const Oneid__V1__StatusRouter *router = status_router_decode(r->router, scratch, &err);
    if (!router)
        return err.code;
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
