#include "sight.h"

#include <ingest/schema.h>
#include <mask/mask.h>
#include <proto/grant.h>

static const struct grant *grant_of(const struct job *j)
{
    return exchange_limits(j->x)->grant;
}

bool sight_is_restricted(const struct job *j)
{
    return grant_of(j) != NULL;
}

bool sight_hides(const struct job *j)
{
    return grant_hides(grant_of(j));
}

/* --- namespaces --- */

static bool allows(const struct job *j, const char *name,
                   bool (*may)(const struct grant *g, const struct schema_namespace *ns))
{
    const struct schema *schema = job_schema(j);
    const struct schema_namespace *ns = schema_namespace_by_name(schema, bytes_of_str(name));
    if (ns)
        return may(grant_of(j), ns);
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        if (!may(grant_of(j), &schema->namespaces[i]))
            return false;
    }
    /* A namespace may be newer than the gateway's copy of the schema. */
    return strcmp(name, NAMESPACE_FORMER_NAME) == 0 ||
           may(grant_of(j), &(struct schema_namespace){.name = name});
}

bool sight_sees(const struct job *j, const char *ns)
{
    return allows(j, ns, grant_may_see_ids);
}

bool sight_changes(const struct job *j, const char *ns)
{
    return sight_sees(j, ns) && allows(j, ns, grant_may_write_ids);
}

bool sight_moves(const struct job *j, const struct oneid_graph *g)
{
    bool *follows = exchange_alloc(j->x, g->n_nodes * sizeof *follows);
    for (size_t i = 0; i < g->n_edges; i++) {
        const struct oneid_edge *e = g->edges[i];
        if (!people_is_hash(e))
            continue;
        const struct schema_namespace *ns =
            schema_namespace_by_name(job_schema(j), bytes_of_str(g->nodes[e->a]->id.ns));
        size_t hash = ns && ns->hash ? e->a : e->b;
        follows[hash] |= sight_changes(j, g->nodes[people_other_end(e, hash)]->id.ns);
    }
    for (size_t i = 0; i < g->n_nodes; i++) {
        if (g->nodes[i]->leaves && !follows[i] && !sight_changes(j, g->nodes[i]->id.ns))
            return false;
    }
    return true;
}

/* --- graphs --- */

static struct node_view view_node(const struct job *j, const struct oneid_graph *g, size_t i)
{
    enum { HIDDEN_REF_SIZE = 32 };
    const struct oneid_identity *id = &g->nodes[i]->id;
    if (!sight_sees(j, id->ns)) {
        char *ref = exchange_alloc(j->x, HIDDEN_REF_SIZE);
        (void)snprintf(ref, HIDDEN_REF_SIZE, "hidden_%zu", i);
        return (struct node_view){.ref = ref};
    }
    struct oneid_identity shown = mask_identity(mask_of(j->x), *id);
    bool is_masked = !bytes_equal(bytes_of_str_of(shown.value), bytes_of_str_of(id->value));
    return (struct node_view){.id = shown,
                              .ref = job_ref(j, id),
                              .is_masked = is_masked && strcmp(id->ns, NAMESPACE_FORMER_NAME) != 0};
}

/* As in a statement: applications build message ids from order numbers and phones. */
static struct edge_view view_edge(const struct job *j, const struct oneid_edge *e)
{
    const struct oneid_str none = oneid_str_of("");
    if (e->by_operator)
        return (struct edge_view){e->message_id, e->source};
    return (struct edge_view){
        sight_hides(j) ? none : mask_text(mask_of(j->x), e->message_id),
        grant_may_see(grant_of(j), DATUM_CHANNELS, bytes_of_str("")) ? e->source : none};
}

struct graph_view sight_graph(const struct job *j, const struct oneid_graph *g)
{
    struct node_view *nodes = exchange_alloc(j->x, g->n_nodes * sizeof *nodes);
    struct edge_view *edges = exchange_alloc(j->x, (g->n_edges + 1) * sizeof *edges);
    for (size_t i = 0; i < g->n_nodes; i++)
        nodes[i] = view_node(j, g, i);
    for (size_t i = 0; i < g->n_edges; i++)
        edges[i] = view_edge(j, g->edges[i]);
    return (struct graph_view){g, nodes, edges};
}

/* --- profiles --- */

static bool sees(const struct job *j, enum datum kind, const char *name)
{
    return grant_may_see(grant_of(j), kind, bytes_of_str(name));
}

/* These take the length in `*n`, and leave the new one there. */
static const struct oneid_identity *keep_ids(const struct job *j, const struct oneid_identity *all,
                                             size_t *n)
{
    struct oneid_identity *kept = exchange_alloc(j->x, (*n + 1) * sizeof *kept);
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        if (sight_sees(j, all[i].ns))
            kept[n_kept++] = all[i];
    }
    *n = n_kept;
    return kept;
}

static const struct oneid_value *keep_traits(const struct job *j, const struct oneid_value *all,
                                             size_t *n)
{
    struct oneid_value *kept = exchange_alloc(j->x, (*n + 1) * sizeof *kept);
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        if (sees(j, DATUM_TRAIT, all[i].name))
            kept[n_kept++] = all[i];
    }
    *n = n_kept;
    return kept;
}

static const struct oneid_str *keep_tags(const struct job *j, const struct oneid_str *all,
                                         size_t *n)
{
    struct oneid_str *kept = exchange_alloc(j->x, (*n + 1) * sizeof *kept);
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        if (grant_may_see(grant_of(j), DATUM_TAG, bytes_of_str_of(all[i])))
            kept[n_kept++] = all[i];
    }
    *n = n_kept;
    return kept;
}

static const struct oneid_metric *const *
keep_metrics(const struct job *j, const struct oneid_metric *const *all, size_t *n)
{
    const struct oneid_metric **kept =
        exchange_alloc(j->x, (*n + 1) * sizeof(struct oneid_metric *));
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        if (sees(j, DATUM_EVENT, all[i]->event))
            kept[n_kept++] = all[i];
    }
    *n = n_kept;
    return kept;
}

static const struct oneid_consent_state *const *
keep_consents(const struct job *j, const struct oneid_consent_state *const *all, size_t *n)
{
    const struct oneid_consent_state **kept =
        exchange_alloc(j->x, (*n + 1) * sizeof(struct oneid_consent_state *));
    size_t n_kept = 0;
    for (size_t i = 0; i < *n; i++) {
        if (sees(j, DATUM_CONSENT, all[i]->name))
            kept[n_kept++] = all[i];
    }
    *n = n_kept;
    return kept;
}

const struct oneid_grant *const *sight_grants(const struct job *j, const struct oneid_profile *p,
                                              bool is_for_member)
{
    const struct oneid_grant **all =
        exchange_alloc(j->x, (p->n_grants + 1) * sizeof(struct oneid_grant *));
    for (size_t i = 0; i < p->n_grants; i++) {
        struct oneid_grant *g = exchange_alloc(j->x, sizeof *g);
        *g = *p->grants[i];
        if (is_for_member || !sees(j, DATUM_CHANNELS, ""))
            g->source = oneid_str_of("");
        if (is_for_member || (g->event[0] && !sees(j, DATUM_EVENT, g->event))) {
            g->event = "";
            g->detail = oneid_str_of("");
        }
        all[i] = g;
    }
    return all;
}

/* Starts from an empty profile, so that a part that is added later stays hidden. */
const struct oneid_profile *sight_profile(const struct job *j, const struct oneid_profile *p)
{
    if (!p)
        return NULL;
    struct oneid_profile *v = exchange_alloc(j->x, sizeof *v);
    *v = (struct oneid_profile){.one_id = p->one_id,
                                .n_ids = p->n_ids,
                                .n_current = p->n_current,
                                .n_traits = p->n_traits,
                                .n_counters = p->n_counters,
                                .n_tags = p->n_tags,
                                .n_metrics = p->n_metrics,
                                .n_consents = p->n_consents,
                                .channels = p->channels,
                                .n_channels = sees(j, DATUM_CHANNELS, "") ? p->n_channels : 0,
                                .level = sees(j, DATUM_LEVEL, "") ? p->level : NULL};
    v->is_walk_in = p->is_walk_in;
    v->level_until = v->level ? p->level_until : NULL;
    if (sees(j, DATUM_LEVEL, "")) {
        v->cards = p->cards;
        v->n_cards = p->n_cards;
        v->grants = sight_grants(j, p, false);
        v->n_grants = p->n_grants;
    }
    v->ids = keep_ids(j, p->ids, &v->n_ids);
    v->current = keep_ids(j, p->current, &v->n_current);
    v->traits = keep_traits(j, p->traits, &v->n_traits);
    v->counters = keep_traits(j, p->counters, &v->n_counters);
    v->tags = keep_tags(j, p->tags, &v->n_tags);
    v->metrics = keep_metrics(j, p->metrics, &v->n_metrics);
    v->consents = keep_consents(j, p->consents, &v->n_consents);
    *v = mask_profile(mask_of(j->x), v);
    return v;
}

/* --- previews --- */

static bool has_segment(const struct oneid_catalogue *c, struct oneid_str name)
{
    for (size_t i = 0; i < c->n_segments; i++) {
        if (bytes_equal(bytes_of_str_of(c->segments[i]->name), bytes_of_str_of(name)))
            return true;
    }
    return false;
}

bool sight_sees_entries(const struct job *j)
{
    const struct schema *schema = job_schema(j);
    for (const struct schema_event *e = schema->events; e < schema->events + schema->n_events;
         e++) {
        if (schema_reversal_of(schema, e->id, REVERSAL_ENTRY) && !sees(j, DATUM_EVENT, e->name))
            return false;
    }
    return true;
}

struct oneid_preview sight_preview(const struct job *j, const struct oneid_preview *p,
                                   const struct oneid_catalogue *visible)
{
    const struct oneid_segment_change **kept =
        exchange_alloc(j->x, (p->n_segments + 1) * sizeof(struct oneid_segment_change *));
    size_t n = 0;
    for (size_t i = 0; i < p->n_segments; i++) {
        if (!visible || has_segment(visible, p->segments[i]->name))
            kept[n++] = p->segments[i];
    }
    const struct oneid_lost_withdrawal **lost =
        exchange_alloc(j->x, (p->n_lost_withdrawals + 1) * sizeof(struct oneid_lost_withdrawal *));
    size_t n_lost = 0;
    for (size_t i = 0; i < p->n_lost_withdrawals; i++) {
        if (sees(j, DATUM_CONSENT, p->lost_withdrawals[i]->consent))
            lost[n_lost++] = p->lost_withdrawals[i];
    }
    const bool sees_coupons = sees(j, DATUM_EVENT, intake_coupon_event(j->x));
    const struct schema_event *steps = job_schema(j)->steps;
    const bool sees_steps = !sight_is_restricted(j) || (steps && sees(j, DATUM_EVENT, steps->name));
    return (struct oneid_preview){.stays = sight_profile(j, p->stays),
                                  .leaves = sight_profile(j, p->leaves),
                                  .segments = kept,
                                  .n_segments = n,
                                  .lost_gifts = sees_steps ? p->lost_gifts : 0,
                                  .regained_gifts = sees_steps ? p->regained_gifts : 0,
                                  .closed_orders = sight_sees_entries(j) ? p->closed_orders : 0,
                                  .lost_withdrawals = lost,
                                  .n_lost_withdrawals = n_lost,
                                  .parted_coupons = p->parted_coupons,
                                  .n_parted_coupons = sees_coupons ? p->n_parted_coupons : 0,
                                  .shared_coupons = p->shared_coupons,
                                  .n_shared_coupons = sees_coupons ? p->n_shared_coupons : 0};
}
