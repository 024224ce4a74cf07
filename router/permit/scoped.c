#include "scoped.h"

#include <segment/within.h>

static bool names_trait_of(const struct expr *within, const struct schema *schema,
                           const struct event_message *e)
{
    bool names = false;
    for (size_t i = 0; i < e->n_traits; i++)
        names |= within_reads(within, schema_trait_by_name(schema, e->traits[i].name));
    for (size_t i = 0; i < e->n_traits_remove; i++)
        names |= within_reads(within, schema_trait_by_name(schema, e->traits_remove[i].name));
    for (size_t i = 0; i < e->n_traits_replace; i++)
        names |= within_reads(within, schema_trait_by_name(schema, e->traits_replace[i]));
    return names;
}

static bool may_move_person(const struct grant *g, const struct schema *schema,
                            const struct event_message *e)
{
    if (e->n_traits + e->n_traits_remove + e->n_traits_replace == 0)
        return false;
    struct arena scratch = {0};
    const struct expr *within;
    struct error err;
    bool may_move = within_parse(grant_within(g), schema, &scratch, &within, &err) != ERR_OK ||
                    names_trait_of(within, schema, e);
    arena_close(&scratch);
    return may_move;
}

static enum error_code check_event(const struct grant *g, const struct schema *schema,
                                   const struct event_message *e, struct error *err)
{
    if (e->n_ids > 1)
        return error_set(
            err, ERR_DENIED,
            CODED(scope_cannot_link,
                  "ids: with a scope, an event links nothing; send one identity or one_id"));
    if (e->n_current > 0)
        return error_set(
            err, ERR_DENIED,
            CODED(scope_cannot_set_current,
                  "current: with a scope, an event changes no identities; leave it out"));
    if (e->import)
        return error_set(err, ERR_DENIED,
                         CODED(import_needs_no_scope, "an import needs a key without a scope"));
    if (may_move_person(g, schema, e))
        return error_set(
            err, ERR_DENIED,
            CODED(writes_own_scope,
                  "traits: the key may not write a trait of its own scope; leave it out"));
    return ERR_OK;
}

enum error_code scoped_check(const struct grant *g, const struct schema *schema,
                             const struct request *q, struct error *err)
{
    if (!request_is(q->type, REQUEST_IS_SCOPED) || q->explain)
        return error_set(err, ERR_DENIED, CODED(needs_no_scope, "%s needs a key without a scope"),
                         q->explain ? "explain" : request_name(q->type));
    /* It writes the traits of the scope (prepare/enrolment.h). */
    if (request_is(q->type, REQUEST_IS_ENROLMENT))
        return ERR_OK;
    return request_has_event(q->type) ? check_event(g, schema, q->event, err) : ERR_OK;
}
