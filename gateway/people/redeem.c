/* POST /v1/people/redeem (docs/internals/adjustments.md#redemptions):
 *
 *   [resolve the key] ──> trial ──> take a unit of the stock ──> the swap ── short ──> return it
 *
 * The trial finds duplicates and short balances, so these take no unit. */
#include "redeem.h"

#include <base/hash.h>
#include <cluster/coupon.h>
#include <people/people.h>
#include <proto/reason.h>

#include <inttypes.h>

struct redeeming {
    struct key person;
    char message_id[MESSAGE_ID_MAX + 1];
    char paid_in[NAME_MAX_LEN + 1]; /* a copy, because the schema may change meanwhile */
    int64_t price;
};

static void send_swap(struct job *j, bool is_trial, job_step_cb then)
{
    const struct redeeming *d = j->ctx;
    const struct oneid_value coupon = {
        .name = j->query.coupon, .type = ONEID_INTEGER, .integer = 1};
    const struct oneid_value price = {
        .name = d->paid_in, .type = ONEID_INTEGER, .integer = d->price};
    const struct oneid_event e = {.size = sizeof e,
                                  .message_id = oneid_str_of(d->message_id),
                                  .source = oneid_str_of(REASON_REDEEM),
                                  .one_id = d->person.one_id,
                                  .ids = key_id(&d->person),
                                  .n_ids = key_id(&d->person) != NULL,
                                  .counters = &coupon,
                                  .n_counters = 1,
                                  .spends = &price,
                                  .n_spends = d->price > 0};
    struct oneid_relay relay = *exchange_relay(j->x);
    relay.reason = REASON_REDEEM;
    job_call(j, oneid_adjust(oneid_relay(exchange_gateway(j->x)->client, &relay), &e, is_trial, 0),
             then);
}

static uint64_t hash_of_key(const struct key *k)
{
    if (!key_id(k))
        return k->one_id;
    struct bytes value = bytes_of(k->id.value.data, k->id.value.len);
    return k->one_id ^ hash64_seed(value, hash64(bytes_of_str(k->id.ns)));
}

/* Copies share a unit only if they must reach the same person, who applies a message id once. The
 * One-ID does not ensure that: a swap follows its key, and an unlink may part two keys. */
static void charge_stock(struct job *j, uint64_t units, job_step_cb then)
{
    const struct redeeming *d = j->ctx;
    const struct oneid_allowance_charge charge = {.name = j->query.coupon, .amount = units};
    uint8_t id[ONEID_RESERVATION_ID_SIZE] = {0};
    bytes_store_u64(id, hash_of_key(&d->person));
    bytes_store_u64(id + sizeof(uint64_t), hash64(bytes_of_str(d->message_id)));
    job_call(
        j,
        oneid_allowance_reserve(exchange_gateway(j->x)->client, COUPON_STOCKS, id, &charge, 1, 0),
        then);
}

/* --- the steps, from the last to the first --- */

static void answer_short(struct job *j, const struct oneid_result *unused)
{
    const struct redeeming *d = j->ctx;
    (void)unused;
    job_fail(j, 409, "short",
             "%s: the balance did not cover the price of %" PRId64
             "; another attempt needs a new request_id",
             d->paid_in, d->price);
}

static void answer(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    struct emit *e = job_answer(j);
    emit_one_id(e, "one_id", oneid_result_one_id(r));
    emit_bool(e, "duplicate", oneid_result_outcome(r)->duplicate);
    job_send(j);
}

/* The shard refuses all copies of a short spend. After other errors a copy may still be applied. */
static void on_swapped(struct job *j, const struct oneid_result *r)
{
    if (oneid_result_code(r) == ONEID_ERR_SHORT)
        charge_stock(j, 0, answer_short);
    else
        answer(j, r);
}

static void on_reserved(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    if (oneid_result_allowances(r)->exceeded)
        job_fail(j, 409, "sold_out",
                 "coupon: '%s' is sold out, so nothing was spent; an admin can raise its stock",
                 j->query.coupon);
    else
        send_swap(j, false, on_swapped);
}

/* A coupon without a price gets its trial too: a retry may come after the price has gone. */
static void on_trial(struct job *j, const struct oneid_result *r)
{
    const struct redeeming *d = j->ctx;
    if (oneid_result_code(r) == ONEID_ERR_SHORT)
        answer_short(j, r);
    else if (oneid_result_code(r) != ONEID_OK || oneid_result_outcome(r)->duplicate)
        answer(j, r);
    else if (d->price == 0)
        job_fail(j, 400, "invalid",
                 "coupon: '%s' cannot be redeemed; give it a price in the schema", j->query.coupon);
    else
        charge_stock(j, 1, on_reserved);
}

static void on_resolved(struct job *j, const struct oneid_result *r)
{
    struct redeeming *d = j->ctx;
    if (!job_check(j, r))
        return;
    d->person.one_id = oneid_result_one_id(r);
    send_swap(j, true, on_trial);
}

/* False: ENDS the exchange. The message id lacks the price, which may change before a retry. */
static bool read_request(struct job *j, struct redeeming *d)
{
    struct bytes request = bytes_of_str(j->query.request_id), name = bytes_of_str(j->query.coupon);
    const struct schema_trait *t = schema_trait_by_name(job_schema(j), name);
    if (request.len == 0 || request.len > MESSAGE_ID_MAX)
        return job_fail(j, 400, "invalid",
                        "request_id: expected a text of 1 to %d bytes, the same in each retry",
                        MESSAGE_ID_MAX);
    if (!t || !t->coupon)
        return job_fail(j, 400, "invalid", "coupon: expected a name that GET /v1/coupons lists");
    uint64_t caller = hash64(bytes_of_str(exchange_source(j->x)->name));
    (void)snprintf(d->message_id, sizeof d->message_id, "%s/%016" PRIx64, t->name,
                   hash64_seed(request, caller));
    (void)snprintf(d->paid_in, sizeof d->paid_in, "%s", t->coupon->paid_in);
    d->price = t->coupon->price;
    return true;
}

void redeem_for(struct job *j, struct key person)
{
    struct redeeming *d = j->ctx = exchange_alloc(j->x, sizeof *d);
    d->person = person;
    if (!read_request(j, d))
        return;
    if (person.one_id)
        send_swap(j, true, on_trial);
    else
        job_call(j, oneid_resolve(exchange_client(j->x), &d->person.id, 0), on_resolved);
}

static void start(struct job *j)
{
    struct key person;
    if (job_key(j, "key", j->query.key, &person))
        redeem_for(j, person);
}

void people_redeem(struct exchange *x)
{
    job_begin(x, "key, coupon, request_id", start);
}
