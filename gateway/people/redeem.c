/* POST /v1/people/redeem (docs/internals/adjustments.md#redemptions):
 *
 *   [read the kind] ──> [resolve the key] ──> await the member's earlier claims ──> trial ──>
 *   [test the kind's `if`] ──> reserve the allowance ──> take a unit of the stock ──>
 *   the swap ── short or over_limit ──> return the unit
 *
 * The trial finds duplicates, short balances and members at their limit, so these take neither a
 * unit nor the allowance. */
#include "redeem.h"
#include "repeat.h"
#include "turns.h"

#include <base/coded.h>
#include <base/hash.h>
#include <client/coupon_kinds.h>
#include <cluster/coupon.h>
#include <oneid/sidebar.h>
#include <people/people.h>
#include <proto/reason.h>

#include <inttypes.h>

struct redeeming {
    struct key person;
    char message_id[MESSAGE_ID_MAX + 1];
    char paid_in[NAME_MAX_LEN + 1]; /* a copy, because the schema may change meanwhile */
    int64_t price;
    /* Of a kind of coupon. */
    bool is_kind;
    bool has_claim, is_claimable;
    bool seems_sold_out;
    const char *condition;  /* as the field of a sidebar; NULL: none */
    const char *over_limit; /* the refusal, while the unit is being returned */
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
                                  .time = oneid_str_of(j->query.ts ? j->query.ts : ""),
                                  .one_id = d->person.one_id,
                                  .ids = key_id(&d->person),
                                  .n_ids = key_id(&d->person) != NULL,
                                  .counters = &coupon,
                                  .n_counters = !d->is_kind,
                                  .coupon = oneid_str_of(d->is_kind ? j->query.coupon : ""),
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

void redeem_return_unit(struct job *j, const char *kind, const char *number, job_step_cb then)
{
    const struct oneid_allowance_charge charge = {.name = kind, .amount = 1};
    uint8_t id[ONEID_RESERVATION_ID_SIZE] = {0};
    bytes_store_u64(id, hash64(bytes_of_str(number)));
    job_call(
        j,
        oneid_allowance_reserve(exchange_gateway(j->x)->client, COUPON_RETURNS, id, &charge, 1, 0),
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

static void answer_over_limit(struct job *j, const struct oneid_result *unused)
{
    const struct redeeming *d = j->ctx;
    (void)unused;
    job_fail(j, 409, "over_limit", "%s", d->over_limit);
}

static void answer(struct job *j, const struct oneid_result *r)
{
    if (!job_check(j, r))
        return;
    struct emit *e = job_answer(j);
    emit_one_id(e, "one_id", oneid_result_one_id(r));
    emit_bool(e, "duplicate", oneid_result_outcome(r)->duplicate);
    if (oneid_result_outcome(r)->coupon)
        emit_string(e, "number", oneid_result_outcome(r)->coupon);
    job_send(j);
}

/* The shard refuses all copies of a short spend. After other errors a copy may still be applied. */
static void on_swapped(struct job *j, const struct oneid_result *r)
{
    struct redeeming *d = j->ctx;
    if (oneid_result_code(r) == ONEID_ERR_SHORT) {
        charge_stock(j, 0, answer_short);
    } else if (oneid_result_code(r) == ONEID_ERR_OVER_LIMIT) {
        d->over_limit = exchange_keep(j->x, bytes_of_str(oneid_result_text(r)));
        charge_stock(j, 0, answer_over_limit);
    } else {
        answer(j, r);
    }
}

static void swap(struct job *j)
{
    send_swap(j, false, on_swapped);
}

static void on_reserved(struct job *j, const struct oneid_result *r)
{
    const struct redeeming *d = j->ctx;
    if (!job_check(j, r))
        return;
    if (oneid_result_allowances(r)->exceeded)
        job_fail(j, 409, "sold_out",
                 "coupon: '%s' is sold out, so nothing was spent; an admin can raise its stock",
                 j->query.coupon);
    else if (d->seems_sold_out)
        redeem_reserve(j, j->query.coupon, swap);
    else
        swap(j);
}

static void take_unit(struct job *j)
{
    charge_stock(j, 1, on_reserved);
}

/* An empty stock is asked first, so that its refusal costs no allowance. It may still have a unit
 * for a retry. */
static void reserve(struct job *j)
{
    const struct redeeming *d = j->ctx;
    if (d->seems_sold_out)
        take_unit(j);
    else
        redeem_reserve(j, j->query.coupon, take_unit);
}

static void on_condition(struct job *j, const struct oneid_result *r)
{
    const struct oneid_sidebar *s = oneid_result_sidebar(r);
    enum oneid_code code = oneid_result_code(r);
    if (code != ONEID_ERR_SYNTAX && code != ONEID_ERR_INVALID && !job_check(j, r))
        return;
    if (!s || s->n_values != 1) /* the reason may quote what the caller must not see */
        job_fail(j, 409, "conflict",
                 CODED(claim_condition_unfit,
                       "coupon: the 'if' of '%s' cannot be tested, so nothing "
                       "was spent; define the kind again"),
                 j->query.coupon);
    else if (s->values[0]->value.type != ONEID_INTEGER || s->values[0]->value.integer != 1)
        job_fail(j, 409, "not_eligible",
                 CODED(claim_not_eligible,
                       "coupon: the member does not meet the condition for claiming '%s'"),
                 j->query.coupon);
    else
        reserve(j);
}

/* The condition is the brand's, so it may read what the caller may not. */
static void test_condition(struct job *j)
{
    const struct redeeming *d = j->ctx;
    job_call(j,
             oneid_get_sidebar(exchange_gateway(j->x)->client, NULL, d->person.one_id,
                               &d->condition, 1, 0),
             on_condition);
}

/* A coupon that is not on offer gets its trial too: a retry may come after the offer has ended. */
static void on_trial(struct job *j, const struct oneid_result *r)
{
    const struct redeeming *d = j->ctx;
    enum oneid_code code = oneid_result_code(r);
    bool is_new = code == ONEID_ERR_SHORT || code == ONEID_ERR_OVER_LIMIT ||
                  (code == ONEID_OK && !oneid_result_outcome(r)->duplicate);
    if (is_new && d->is_kind && !d->has_claim)
        job_fail(
            j, 400, "invalid",
            CODED(coupon_without_claim, "coupon: '%s' has no 'claim', so it can only be given"),
            j->query.coupon);
    else if (is_new && d->is_kind && !d->is_claimable)
        job_fail(j, 409, "ended", CODED(claim_ended, "coupon: '%s' can no longer be claimed"),
                 j->query.coupon);
    else if (code == ONEID_ERR_SHORT)
        answer_short(j, r);
    else if (code != ONEID_OK || !is_new)
        answer(j, r);
    else if (!d->is_kind && d->price == 0)
        job_fail(j, 400, "invalid",
                 "coupon: '%s' cannot be redeemed; give it a price in the schema", j->query.coupon);
    else if (d->condition)
        test_condition(j);
    else
        reserve(j);
}

static void try_swap(struct job *j)
{
    send_swap(j, true, on_trial);
}

/* Four taps at once would all pass the trial, and hold four units while others hear `sold_out`. */
static void await_turn(struct job *j)
{
    const struct redeeming *d = j->ctx;
    turns_await(j, hash64_seed(bytes_of_str(j->query.coupon), d->person.one_id), try_swap);
}

static void on_resolved(struct job *j, const struct oneid_result *r)
{
    struct redeeming *d = j->ctx;
    if (!job_check(j, r))
        return;
    d->person.one_id = oneid_result_one_id(r);
    await_turn(j);
}

/* The message id lacks the price, which may change before a retry. */
static void find_person(struct job *j, const char *paid_in, int64_t price)
{
    struct redeeming *d = j->ctx;
    uint64_t caller = hash64(bytes_of_str(exchange_source(j->x)->name));
    (void)snprintf(d->message_id, sizeof d->message_id, "%s/%016" PRIx64, j->query.coupon,
                   hash64_seed(bytes_of_str(j->query.request_id), caller));
    (void)snprintf(d->paid_in, sizeof d->paid_in, "%s", paid_in);
    d->price = price;
    if (d->person.one_id)
        await_turn(j);
    else
        job_call(j, oneid_resolve(exchange_client(j->x), &d->person.id, 0), on_resolved);
}

static void refuse_name(struct job *j)
{
    job_fail(j, 400, "invalid", "coupon: expected a name that GET /v1/coupons lists");
}

static void on_kind(struct job *j, const struct oneid_result *r)
{
    struct redeeming *d = j->ctx;
    const Oneid__V1__CouponKindPage *page = coupon_kinds_of(r);
    if (!job_check(j, r))
        return;
    if (page->n_kinds == 0) {
        refuse_name(j);
        return;
    }
    const Oneid__V1__CouponKind *k = page->kinds[0];
    d->is_kind = true;
    d->has_claim = k->claim || k->shrunk;
    d->is_claimable = coupon_kind_is_claimable(k, repeat_day(j, page->today));
    d->seems_sold_out = coupon_kind_left(k) == 0;
    if (k->claim && k->claim->condition[0]) {
        size_t size = strlen(k->claim->condition) + sizeof "case (): 1, else 0";
        char *field = exchange_alloc(j->x, size);
        (void)snprintf(field, size, "case (%s): 1, else 0", k->claim->condition);
        d->condition = field;
    }
    find_person(j, k->claim ? k->claim->counter : "", k->claim ? k->claim->price : 0);
}

void redeem_for(struct job *j, struct key person)
{
    struct redeeming *d = j->ctx = exchange_alloc(j->x, sizeof *d);
    struct bytes request = bytes_of_str(j->query.request_id), name = bytes_of_str(j->query.coupon);
    const struct schema_trait *t = schema_trait_by_name(job_schema(j), name);
    d->person = person;
    if (request.len == 0 || request.len > MESSAGE_ID_MAX)
        job_fail(j, 400, "invalid",
                 "request_id: expected a text of 1 to %d bytes, the same in each retry",
                 MESSAGE_ID_MAX);
    else if (t && t->coupon)
        find_person(j, t->coupon->paid_in, t->coupon->price);
    else if (coupon_kind_is_name(name))
        job_call(j, coupon_kinds_ask_one(exchange_gateway(j->x)->client, j->query.coupon, true, 0),
                 on_kind);
    else
        refuse_name(j);
}

static void start(struct job *j)
{
    struct key person;
    if (job_key(j, "key", j->query.key, &person))
        redeem_for(j, person);
}

void redeem_reserve(struct job *j, const char *what, void (*then)(struct job *j))
{
    static const struct allowance_charge ONE = {REASON_REDEEM, 1, true};
    const char *key = j->query.key ? j->query.key : "";
    const size_t size = strlen(key) + strlen(what) + sizeof " ";
    char *subject = exchange_alloc(j->x, size);
    (void)snprintf(subject, size, "%s %s", what, key);
    job_reserve(j, &(struct allowance_request){&ONE, 1, j->query.request_id, bytes_of_str(subject)},
                then);
}

static void check_time(struct job *j)
{
    repeat_check_time(j, start);
}

void people_redeem(struct exchange *x)
{
    job_begin(x, "key, coupon, request_id, ts", check_time);
}
