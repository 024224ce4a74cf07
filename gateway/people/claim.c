/* POST /v1/people/claim (docs/internals/scopes.md):
 *
 *   reserve ──> read, beyond the scope ──> [the adjustment] ──> read, within the scope
 *
 * It reserves first, so that each guess costs. The shard decides between two guides. */
#include "job.h"

#include <base/coded.h>
#include <cluster/terms.h>
#include <people/people.h>
#include <proto/grant.h>
#include <proto/reason.h>
#include <segment/measure.h>
#include <segment/within.h>

#include <stdio.h>

#define GUIDE "guide"

struct claim {
    struct key key;
    struct oneid_value traits[TERMS_PAIRS_MAX]; /* of `assign` */
    size_t n_traits;
    const struct oneid_profile *person; /* only during on_found */
};

static const struct allowance_charge CHARGE = {REASON_CLAIM, 1, false};

/* Empty: there is none. */
static struct bytes text_among(const struct oneid_value *values, size_t n, const char *name)
{
    const struct oneid_value *v = oneid_find_value(values, n, name);
    return v ? bytes_of(v->text.data, v->text.len) : bytes_of(NULL, 0);
}

static struct bytes trait_of(const struct oneid_profile *p, const char *name)
{
    return text_among(p->traits, p->n_traits, name);
}

/* A within_value_cb. */
static struct bytes trait_after(const void *claim, const struct schema_trait *t)
{
    const struct claim *c = claim;
    struct bytes own = trait_of(c->person, t->name);
    return own.len > 0 ? own : text_among(c->traits, c->n_traits, t->name);
}

/* A within_row_cb. A gateway has no tables, so it trusts only the key that an admin has assigned.
 */
static bool is_assigned(const void *claim, const struct expr *term, struct bytes key)
{
    const struct claim *c = claim;
    const char *trait = term->subject->operands[0]->trait->name;
    return bytes_equal(schema_trimmed(key),
                       schema_trimmed(text_among(c->traits, c->n_traits, trait)));
}

static struct oneid_client *unscoped_client(struct job *j)
{
    struct oneid_relay *relay = exchange_alloc(j->x, sizeof *relay);
    *relay = (struct oneid_relay){
        .size = sizeof *relay, .source = exchange_relay(j->x)->source, .reason = REASON_CLAIM};
    return oneid_relay(exchange_gateway(j->x)->client, relay);
}

/* The audit log lists the fields that a read could see, so this has only those of the claim. */
static struct oneid_client *outcome_client(struct job *j, const struct claim *c)
{
    (void)job_client(j);
    const char *scope = j->relay.permissions ? j->relay.permissions : "";
    const size_t size = sizeof "fields=" GUIDE ",\n" + strlen(c->key.id.ns) + strlen(scope);
    char *lines = exchange_alloc(j->x, size);
    (void)snprintf(lines, size, "fields=" GUIDE ",%s\n%s", c->key.id.ns, scope);
    j->relay.permissions = lines;
    return oneid_relay(exchange_gateway(j->x)->client, &j->relay);
}

/* False: ENDS the exchange. Errors that tell of the person pass, and all get the same answer. */
static bool check_call(struct job *j, const struct oneid_result *r)
{
    enum oneid_code code = oneid_result_code(r);
    return code == ONEID_ERR_NOT_FOUND || code == ONEID_ERR_ERASED || code == ONEID_ERR_CONFLICT ||
           job_check(j, r);
}

static void on_outcome(struct job *j, const struct oneid_result *r)
{
    const struct claim *c = j->ctx;
    const struct oneid_profile *p = oneid_result_profile(r);
    struct bytes guide = schema_trimmed(text_among(c->traits, c->n_traits, GUIDE));
    if (!check_call(j, r))
        return;
    if (p && bytes_equal(schema_trimmed(trait_of(p, GUIDE)), guide)) {
        emit_one_id(job_answer(j), "one_id", p->one_id);
        job_send(j);
    } else {
        job_fail(j, 409, "conflict",
                 CODED(not_claimable, "this is no member whom you can claim; enrol a new customer, "
                                      "or ask an admin for a handover"));
    }
}

static void read_outcome(struct job *j, const struct oneid_result *r)
{
    const struct claim *c = j->ctx;
    if (check_call(j, r))
        job_call(j, oneid_get(outcome_client(j, c), &c->key.id, 0, 0), on_outcome);
}

/* All claims of one person have the same message id, so only one counts. */
static void send_claim(struct job *j, const struct claim *c)
{
    char id[17];
    struct oneid_value lacking[TERMS_PAIRS_MAX];
    oneid_format(c->person->one_id, id);
    struct oneid_event e = {.size = sizeof e,
                            .message_id = oneid_str_of(id),
                            .one_id = c->person->one_id,
                            .ids = &c->key.id,
                            .n_ids = 1,
                            .traits = lacking};
    for (size_t i = 0; i < c->n_traits; i++) {
        if (trait_of(c->person, c->traits[i].name).len == 0)
            lacking[e.n_traits++] = c->traits[i];
    }
    job_call(j, oneid_adjust(unscoped_client(j), &e, false, 0), read_outcome);
}

static void on_found(struct job *j, const struct oneid_result *r)
{
    struct claim *c = j->ctx;
    struct bytes scope = grant_within(exchange_limits(j->x)->grant);
    c->person = oneid_result_profile(r);
    if (c->person && trait_of(c->person, GUIDE).len == 0 &&
        within_accepts(scope, job_schema(j), trait_after, is_assigned, c))
        send_claim(j, c);
    else
        read_outcome(j, r);
}

/* The guide sees nothing of this answer, so the gateway reads in its own name. */
static void find_person(struct job *j)
{
    const struct claim *c = j->ctx;
    job_call(j, oneid_get(exchange_gateway(j->x)->client, &c->key.id, 0, 0), on_found);
}

/* The allowance of a counter that is named `claim` grants nothing here. */
static void start(struct job *j)
{
    struct claim *c = j->ctx = exchange_alloc(j->x, sizeof *c);
    const struct allowance_request request = {&CHARGE, 1, CHARGE.name, bytes_of_str(j->query.key)};
    c->n_traits = job_assigned(j, c->traits);
    const struct schema_trait *t = schema_trait_by_name(job_schema(j), bytes_of_str(CHARGE.name));
    if ((t && t->type == TRAIT_COUNTER) || !oneid_find_value(c->traits, c->n_traits, GUIDE))
        job_fail(j, 403, "forbidden",
                 CODED(claim_not_granted, "claiming needs 'guide' in your 'assign', and no counter "
                                          "named 'claim'; ask an admin"));
    else if (job_writable_key(j, &c->key))
        job_reserve(j, &request, find_person);
}

void people_claim(struct exchange *x)
{
    job_begin(x, "key", start);
}
