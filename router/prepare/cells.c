/* The cells of a list's row, for the shard to compare with those of the source's last list. */
#include "preparing.h"

#include <base/hash.h>
#include <cluster/levels.h>
#include <proto/consent.h>
#include <proto/said.h>

/* The strongest identity that a member keeps when her number changes. NULL: the row has none. */
static const struct identity *find_key(const struct schema *schema, const struct saga_ingest *in)
{
    for (const struct identity *id = in->ids; id < in->ids + in->n_ids; id++) {
        const struct schema_namespace *ns = schema_namespace_by_id(schema, id->ns);
        if (ns && ns->bridges && !ns->keeps_newest && !ns->is_walk_in && !ns->hash)
            return id;
    }
    return NULL;
}

static uint64_t hash_of_value(const struct fact *f)
{
    return hash64_seed(f->text, hash_u64((uint64_t)f->number) + f->type + f->name);
}

static bool is_of_given_level(const struct schema *schema, const struct fact *f)
{
    const struct level_rules *rules = schema->level_rules;
    return rules && rules->given && f->kind == FACT_LATEST &&
           (f->name == rules->given->id || f->name == rules->given_until->id);
}

/* A given level and its date change together. */
static uint32_t digest_of_trait(const struct preparing *r, const struct fact *f)
{
    uint64_t sum = 0;
    if (!is_of_given_level(r->schema, f))
        return (uint32_t)hash_of_value(f);
    for (size_t i = 0; i < r->builder.n; i++)
        sum += is_of_given_level(r->schema, &r->builder.items[i])
                   ? hash_of_value(&r->builder.items[i])
                   : 0;
    return (uint32_t)sum;
}

/* False: the row does not say which of its values is the person's own. */
static bool digest_identity(const struct preparing *r, const struct saga_ingest *in, name_id ns,
                            bool has_key, uint32_t *out)
{
    size_t n = 0;
    for (const struct fact *f = r->builder.items; f < r->builder.items + r->builder.n; f++) {
        if (f->kind == FACT_ELEMENT && f->name == ns && f->sub.len == sizeof(struct facts_mark)) {
            *out = said_digest_of_mark(f->sub.data) | SAID_IS_CURRENT;
            return true;
        }
    }
    for (const struct identity *id = in->ids; id < in->ids + in->n_ids; id++) {
        const struct facts_mark mark = facts_mark_of(id->value);
        if (id->ns == ns && n++ == 0)
            *out = said_digest_of_mark(mark.bytes);
    }
    return has_key && n == 1;
}

/* An importer sends each element of a set after its row, with the row's identities but without its
 * source. */
static bool is_element_of_row(const struct event_message *e)
{
    return e->source.len == 0 && e->n_traits == 1 && e->traits[0].type == VALUE_LIST;
}

void cells_add(struct preparing *r, struct saga_ingest *out)
{
    const struct event_message *e = r->event;
    if (!r->rules->compares_cells || out->n_ids == 0)
        return;
    /* Two rows of one list may belong to one person, and must not take turns. */
    const struct identity *key = find_key(r->schema, out);
    const uint64_t hash = hash64_seed(out->source, key ? identity_digest(*key) : 0);
    const struct facts_mark speaker = {
        {(uint8_t)hash, (uint8_t)(hash >> 8), (uint8_t)(hash >> 16)}};
    struct said said = {.speaker =
                            arena_copy(r->arena, bytes_of(speaker.bytes, sizeof speaker.bytes))};
    const bool is_change = said.is_change = e->time.len > 0;
    for (size_t i = 0, n = r->builder.n; i < n; i++) {
        const struct fact f = r->builder.items[i];
        struct consent_statement statement;
        said.name = f.name;
        said.since = said.last = f.kind == FACT_STATEMENT ? r->moment : f.ts;
        if (f.kind == FACT_LATEST || f.kind == FACT_SOURCE)
            said.digest = digest_of_trait(r, &f);
        else if (f.kind == FACT_STATEMENT && consent_statement_take(&f, &statement))
            said.digest = statement.is_given;
        else
            continue;
        said_add(&r->builder, &said);
    }
    out->is_undated |= e->event.len == 0 && !is_change;
    said.since = said.last = r->moment;
    if (e->event.len == 0 && e->sent > 0) { /* an importer's --as-of */
        said.name = SAID_AS_OF;
        said.digest = (uint32_t)(e->sent / 1000000);
        said_add(&r->builder, &said);
    }
    for (size_t i = 0; i < r->schema->n_namespaces && !is_element_of_row(e); i++) {
        said.name = r->schema->namespaces[i].id;
        if (!r->schema->namespaces[i].keeps_newest ||
            !digest_identity(r, out, said.name, key && e->event.len == 0, &said.digest))
            continue;
        said.is_change = is_change && (said.digest & SAID_IS_CURRENT);
        said_add(&r->builder, &said);
    }
}
