/* POST /v1/people/enrol (docs/reference/enrolling.md). The source's `write` list is applied here,
 * because it does not cover the traits of `assign`. The router tests the scope. */
#include "job.h"

#include <audit/calls.h>
#include <base/clock.h>
#include <cluster/terms.h>
#include <oneid/people.h>
#include <people/people.h>
#include <proto/grant.h>
#include <base/coded.h>

#include <sodium.h>

enum { ID_BYTES = 16 };

struct enrolment {
    struct key key;
    struct oneid_value traits[QUERY_VALUES_MAX + TERMS_PAIRS_MAX];
    size_t n_traits;
    struct oneid_consent *consents;
    char now_ms[24];
    char message_id[sizeof "enrol-" + (size_t)2 * ID_BYTES];
    struct oneid_event event;
};

static const struct allowance_charge CHARGE = {"enrol", 1, true};

static void on_enrolled(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    struct emit *json = job_answer(j);
    emit_bool(json, "accepted", true);
    emit_end(json);
    exchange_send(j->x, 202, EXCHANGE_JSON);
}

/* A repeat has the same id, so it does not bring back a person who was erased meanwhile. */
static void name_message(const struct job *j, char hex[2 * ID_BYTES + 1])
{
    uint8_t id[ID_BYTES];
    const char *request = j->query.request_id, *source = exchange_source(j->x)->name;
    if (request)
        (void)crypto_generichash(id, sizeof id, (const uint8_t *)request, strlen(request),
                                 (const uint8_t *)source, strlen(source));
    else
        randombytes_buf(id, sizeof id);
    (void)sodium_bin2hex(hex, 2 * ID_BYTES + 1, id, sizeof id);
}
_Static_assert(SOURCE_NAME_MAX <= crypto_generichash_KEYBYTES_MAX, "the name is the hash's key");

static void send_enrolment(struct job *j)
{
    const struct enrolment *e = j->ctx;
    job_call(j, oneid_enrol(job_client(j), &e->event, 0), on_enrolled);
}

static void on_tried(struct job *j, const struct oneid_result *r)
{
    const struct query *q = &j->query;
    if (job_check(j, r))
        job_reserve(j, &(struct allowance_request){&CHARGE, 1, q->request_id, bytes_of_str(q->key)},
                    send_enrolment);
}

/* A reservation is never given back, so the router first tries the enrolment. */
static void enrol(struct job *j, struct enrolment *e)
{
    int64_t limit;
    name_message(j, stpcpy(e->message_id, "enrol-"));
    e->event = (struct oneid_event){.size = sizeof e->event,
                                    .message_id = oneid_str_of(e->message_id),
                                    .source = oneid_str_of("enrol"),
                                    .ids = &e->key.id,
                                    .n_ids = 1,
                                    .traits = e->traits,
                                    .n_traits = e->n_traits,
                                    .consents = e->consents,
                                    .n_consents = j->query.opt_in.n};
    if (terms_daily(exchange_source(j->x)->daily, CHARGE.name, &limit))
        job_call(j, audited_enrol_trial(job_client(j), &e->event), on_tried);
    else
        send_enrolment(j);
}

/* The router names an unknown trait. */
static bool check_trait(struct job *j, const char *name)
{
    struct bytes assigned;
    const struct schema_trait *t = schema_trait_by_name(job_schema(j), bytes_of_str(name));
    if (terms_find(exchange_source(j->x)->assign, name, &assigned))
        return job_fail(
            j, 400, "invalid",
            CODED(enrol_trait_assigned, "traits: '%s' is assigned for you; leave it out"), name);
    return grant_may_write(exchange_limits(j->x)->grant, DATUM_TRAIT, bytes_of_str(name)) ||
           job_fail(j, 403, "forbidden",
                    CODED(enrol_trait_denied, "traits: your permissions do not let you write '%s'"),
                    t ? t->name : "an unknown trait");
}

static bool take_traits(struct job *j, struct enrolment *e)
{
    struct error err;
    if (query_values(&j->query, "traits", j->query.traits, e->traits, &e->n_traits, &err) != ERR_OK)
        return job_fail(j, 400, "invalid", "%s", err.msg);
    for (size_t i = 0; i < e->n_traits; i++) {
        if (!check_trait(j, e->traits[i].name))
            return false;
    }
    e->n_traits += job_assigned(j, e->traits + e->n_traits);
    return job_check_birthdays(j, e->traits, e->n_traits);
}

static bool take_consents(struct job *j, struct enrolment *e)
{
    const struct names *given = &j->query.opt_in;
    const char *proof = exchange_keep(j->x, bytes_of_str(exchange_source(j->x)->name));
    (void)snprintf(e->now_ms, sizeof e->now_ms, "%lld", (long long)clock_wall_ms());
    e->consents = exchange_alloc(j->x, (given->n + 1) * sizeof *e->consents);
    for (size_t i = 0; i < given->n; i++) {
        struct bytes name = bytes_of_str(given->names[i]);
        if (!schema_consent_by_name(job_schema(j), name))
            return job_fail(j, 400, "invalid", "opt_in: expected names of the schema's consents");
        if (!grant_may_write(exchange_limits(j->x)->grant, DATUM_CONSENT, name))
            return job_fail(j, 403, "forbidden",
                            "opt_in: your permissions do not let you write '%s'", given->names[i]);
        e->consents[i] = (struct oneid_consent){given->names[i], true, oneid_str_of(e->now_ms),
                                                oneid_str_of(proof)};
    }
    return true;
}

static void start(struct job *j)
{
    const struct query *q = &j->query;
    struct enrolment *e = j->ctx = exchange_alloc(j->x, sizeof *e);
    if (q->request_id && (!*q->request_id || strlen(q->request_id) > MESSAGE_ID_MAX))
        job_fail(j, 400, "invalid", "request_id: expected 1 to %d bytes", MESSAGE_ID_MAX);
    else if (job_writable_key(j, &e->key) && take_traits(j, e) && take_consents(j, e))
        enrol(j, e);
}

void people_enrol(struct exchange *x)
{
    job_begin(x, "key, traits, opt_in, request_id", start);
}
