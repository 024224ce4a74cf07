/* Foresees a shard's verdict on a link (node/profiles/identity/limits.c) from the graphs of both
 * people. */
#include "change.h"

#include <base/hash.h>
#include <cluster/hashed.h>

static const struct schema_namespace *namespace_of(const struct job *j,
                                                   const struct oneid_identity *id)
{
    return schema_namespace_by_name(job_schema(j), bytes_of_str(id->ns));
}

bool link_is_same_person(const struct change *c)
{
    return c->second && oneid_result_one_id(c->first) == oneid_result_one_id(c->second);
}

/* --- the identities to name --- */

static bool is_better(const struct schema_namespace *ns, const struct schema_namespace *than)
{
    return !than || (ns->bridges != than->bridges ? ns->bridges : ns->priority < than->priority);
}

bool link_is_other(const struct change *c, const struct oneid_identity *id)
{
    return key_id(&c->other) && strcmp(c->other.id.ns, id->ns) == 0 &&
           bytes_equal(bytes_of_str_of(c->other.id.value), bytes_of_str_of(id->value));
}

/* For a One-ID, the person's strongest identity that the source may change. */
static bool choose(const struct job *j, const struct key *k, const struct oneid_result *person,
                   struct oneid_identity *out)
{
    const struct change *c = j->ctx;
    const struct schema_namespace *best = NULL;
    *out = k->id;
    if (key_id(k))
        return sight_changes(j, k->id.ns);
    const struct oneid_graph *g = oneid_result_graph(person);
    for (size_t i = 0; i < g->n_nodes; i++) {
        const struct oneid_identity *id = &g->nodes[i]->id;
        const struct schema_namespace *ns = namespace_of(j, id);
        struct bytes value;
        if (ns && is_better(ns, best) && sight_changes(j, id->ns) &&
            !(c->action == ACTION_CURRENT && link_is_other(c, id)) &&
            schema_normalize(ns, bytes_of_str_of(id->value), exchange_arena(j->x), &value) ==
                IDENTITY_OK) {
            best = ns;
            *out = *id;
        }
    }
    return best != NULL;
}

bool link_pair(const struct job *j, const struct change *c, struct oneid_identity pair[2])
{
    return choose(j, &c->key, c->first, &pair[0]) && choose(j, &c->other, c->second, &pair[1]);
}

/* A plain key can read its token, so hidden identities count only by their number. */
uint64_t link_digest_of(const struct job *j, const struct oneid_result *person)
{
    const struct oneid_graph *g = oneid_result_graph(person);
    uint64_t digest =
        hash_u64(hash_u64(oneid_result_one_id(person) + g->n_nodes) + g->n_separations);
    for (size_t i = 0; i < g->n_nodes; i++) {
        const struct oneid_identity *id = &g->nodes[i]->id;
        if (sight_sees(j, id->ns))
            digest += hash64_seed(bytes_of_str_of(id->value), hash64(bytes_of_str(id->ns)));
    }
    return digest;
}

uint64_t link_digest(const struct job *j, const struct change *c)
{
    return (hash_u64(link_digest_of(j, c->first)) +
            (c->second ? link_digest_of(j, c->second) : 0)) |
           1;
}

/* --- separations --- */

static bool has_side(const struct oneid_graph *g, size_t n, uint64_t number, bool has_left)
{
    for (size_t i = 0; i < n; i++) {
        if (g->separations[i]->number == number && g->separations[i]->has_left == has_left)
            return true;
    }
    return false;
}

/* Does this separation of the first person keep the second away? Each counts once. */
static bool keeps_apart(const struct change *c, size_t i)
{
    if (!c->second || link_is_same_person(c))
        return false;
    const struct oneid_graph *g = oneid_result_graph(c->first),
                             *other = oneid_result_graph(c->second);
    const struct oneid_separation *s = g->separations[i];
    return has_side(other, other->n_separations, s->number, !s->has_left) &&
           !has_side(g, i, s->number, s->has_left);
}

void link_emit_lifts(struct emit *e, const struct job *j, const struct change *c)
{
    struct graph_view view = sight_graph(j, oneid_result_graph(c->first));
    emit_array(e, "lifts");
    for (size_t i = 0; i < view.graph->n_separations; i++) {
        if (!view.graph->separations[i]->is_free && keeps_apart(c, i))
            people_emit_separation(e, &view, i);
    }
    emit_end(e);
}

bool link_is_freed(const struct change *c)
{
    const struct oneid_graph *g = oneid_result_graph(c->first);
    for (size_t i = 0; i < g->n_separations; i++) {
        if (g->separations[i]->is_free && keeps_apart(c, i))
            return true;
    }
    return false;
}

/* --- limits --- */

static size_t count_of(const struct oneid_graph *g, const struct schema_namespace *ns)
{
    size_t n = 0;
    for (size_t i = 0; i < g->n_nodes; i++)
        n += strcmp(g->nodes[i]->id.ns, ns->name) == 0;
    return n;
}

/* One identity, perhaps with its hashes. */
static bool is_single(const struct oneid_graph *g)
{
    for (size_t i = 0; i < g->n_edges; i++) {
        if (!people_is_hash(g->edges[i]))
            return false;
    }
    return true;
}

bool link_is_return(const struct change *c)
{
    return link_is_freed(c) && is_single(oneid_result_graph(c->second));
}

static bool breaks_limit(const struct change *c, const struct schema_namespace *ns)
{
    const struct oneid_graph *a = oneid_result_graph(c->first), *b = oneid_result_graph(c->second);
    size_t here = count_of(a, ns), there = count_of(b, ns);
    return here > 0 && there > 0 && here + there > ns->limit &&
           !(ns->keeps_newest && (is_single(a) || is_single(b)));
}

/* A hash shares the limit of its value, and counts only if it breaks that alone. */
static bool is_obstacle(const struct job *j, const struct schema_namespace *ns)
{
    const struct schema_namespace *of =
        ns->hash ? schema_namespace_by_id(job_schema(j), ns->hash->of) : NULL;
    return breaks_limit(j->ctx, ns) && !(of && breaks_limit(j->ctx, of));
}

/* True if a limit is broken, and the source may change the identities of each one that is. */
static bool breaks_only_own_limits(const struct job *j)
{
    const struct schema *schema = job_schema(j);
    bool breaks = false;
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        if (!is_obstacle(j, &schema->namespaces[i]))
            continue;
        if (!sight_changes(j, schema->namespaces[i].name))
            return false;
        breaks = true;
    }
    return breaks;
}

/* `ns` may be NULL. */
static void emit_obstacle(struct emit *e, const struct job *j, const char *reason,
                          const struct schema_namespace *ns, bool with_limit)
{
    const struct change *c = j->ctx;
    bool is_named = ns && sight_sees(j, ns->name);
    emit_object(e, NULL);
    emit_string(e, "reason", reason);
    if (is_named)
        emit_string(e, "namespace", ns->name);
    if (is_named && with_limit)
        emit_unsigned(e, "limit", ns->limit);
    emit_bool(e, "forceable", c->action == ACTION_LINK);
    emit_end(e);
}

void link_emit_obstacles(struct emit *e, const struct job *j, const struct change *c)
{
    struct oneid_identity second;
    if (!c->second && c->action == ACTION_LINK)
        emit_obstacle(e, j, "unknown", NULL, false);
    if (!c->second || link_is_same_person(c))
        return;
    const struct schema_namespace *ns =
        choose(j, &c->other, c->second, &second) ? namespace_of(j, &second) : NULL;
    if (ns && !ns->bridges)
        emit_obstacle(e, j, "bridges", ns, false);
    if (c->action == ACTION_LINK && link_is_freed(c))
        emit_obstacle(e, j, "freed", NULL, false);
    const struct schema *schema = job_schema(j);
    for (size_t i = 0; c->action == ACTION_LINK && i < schema->n_namespaces; i++) {
        if (is_obstacle(j, &schema->namespaces[i]))
            emit_obstacle(e, j, "limit", &schema->namespaces[i], true);
    }
}

static bool is_walk_in(const struct oneid_result *person)
{
    return oneid_result_preview(person)->leaves->is_walk_in;
}

bool link_is_for_desk(const struct job *j, const struct change *c)
{
    const struct cluster_source *caller = exchange_source(j->x);
    struct oneid_identity pair[2];
    if (!caller->is_account || !(caller->rights & SOURCE_ADJUST) || !c->second ||
        !link_pair(j, c, pair))
        return false;
    const struct schema_namespace *ns = namespace_of(j, &pair[1]);
    return breaks_only_own_limits(j) && ns && ns->bridges && !link_is_freed(c) &&
           !is_walk_in(c->first) && !is_walk_in(c->second);
}

void link_emit_lack_of_room(struct emit *e, const struct job *j, const struct change *c)
{
    const struct schema_namespace *ns = namespace_of(j, &c->key.id);
    if (ns && !ns->keeps_newest && count_of(oneid_result_graph(c->second), ns) >= ns->limit)
        emit_obstacle(e, j, "limit", ns, true);
}
