#include "shell.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <base/order.h>
#include <cluster/terms.h>

#include <sodium.h>
#include <stdlib.h>

enum { DEFAULT_LIMIT = 2000, BLOCK = 50, SEEN_MAX = 16384 };
enum { BLOCKS_MIN = 10 }; /* in an allowance, so that one gateway does not hold all of it */

struct purse {
    struct purse *next;
    char holder[SOURCE_NAME_MAX + 1];
    int32_t day;
    uint64_t limit;
    uint64_t credit, spent;   /* reserved and unspent; paid today */
    uint64_t asked;           /* by the call under way; 0: there is none */
    struct buf seen;          /* the One-IDs that are paid for, in their order */
    struct exchange *waiting; /* oldest first; only while there is a call */
};

bool purse_limit(const struct cluster_source *s, uint64_t *out)
{
    int64_t given = 0;
    bool is_given = terms_daily(s->daily, PURSE_ALLOWANCE, &given);
    *out = is_given ? (uint64_t)given : DEFAULT_LIMIT;
    return is_given ||
           (s->is_account && !(s->rights & SOURCE_EXPORT) && !terms_have_scope(s->permissions));
}

static struct purse *purse_of(struct exchange *x)
{
    const char *holder = exchange_relay(x)->source;
    struct purse **at =
        &x->server->purses.buckets[hash_checksum(bytes_of_str(holder)) % PURSE_BUCKETS];
    while (*at && strcmp((*at)->holder, holder) != 0)
        at = &(*at)->next;
    if (!*at) {
        *at = zalloc_or_abort(sizeof **at);
        (void)snprintf((*at)->holder, sizeof(*at)->holder, "%s", holder);
    }
    struct purse *p = *at;
    int32_t today = clock_day_of_ms(clock_wall_ms());
    uint64_t limit;
    (void)purse_limit(exchange_source(x), &limit);
    if (p->day != today || limit < p->limit) {
        p->credit = 0;
        buf_free(&p->seen);
    }
    p->spent = p->day == today ? p->spent : 0;
    p->day = today;
    p->limit = limit;
    return p;
}

void purses_close(struct purses *all)
{
    for (size_t i = 0; i < PURSE_BUCKETS; i++) {
        for (struct purse *p; (p = all->buckets[i]) != NULL; free(p)) {
            all->buckets[i] = p->next;
            buf_free(&p->seen);
        }
    }
}

/* --- bills --- */

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint64_t));
}

static size_t count(const struct buf *ids)
{
    return ids->len / sizeof(uint64_t);
}

static void sort(struct buf *ids)
{
    if (ids->len > 0)
        qsort(ids->data, count(ids), sizeof(uint64_t), by_bytes);
}

static bool has(const struct buf *ids, const uint8_t *id)
{
    return ids->len > 0 && bsearch(id, ids->data, count(ids), sizeof(uint64_t), by_bytes);
}

/* Strikes repeats, and the people who are paid for, off the sorted bill. */
static uint64_t price(const struct purse *p, struct purse_bill *bill)
{
    struct buf *ids = &bill->people;
    size_t len = ids->len;
    ids->len = 0;
    for (size_t at = 0; at < len; at += sizeof(uint64_t)) {
        if (has(&p->seen, ids->data + at) || has(ids, ids->data + at))
            continue;
        memmove(ids->data + ids->len, ids->data + at, sizeof(uint64_t));
        ids->len += sizeof(uint64_t);
    }
    return count(ids) + bill->n_groups;
}

/* ENDS. */
static void send_paid(struct purse *p, struct exchange *x, uint64_t cost)
{
    struct buf *ids = &x->bill.people;
    p->credit -= cost;
    p->spent += cost;
    if (ids->len > 0 && count(&p->seen) < SEEN_MAX) {
        buf_put(&p->seen, ids->data, ids->len);
        sort(&p->seen);
    }
    buf_free(ids);
    x->bill.n_groups = 0;
    exchange_send(x, x->status, x->type);
}

/* --- blocks --- */

static void fail_all(struct purse *p, enum oneid_code code, const char *text)
{
    p->asked = 0;
    while (p->waiting) {
        struct exchange *x = p->waiting;
        p->waiting = x->bill.next;
        exchange_fail_call(x, code, text);
    }
}

static void on_block(void *ctx, const struct oneid_result *r);

static void ask_block(struct purse *p, uint64_t left)
{
    uint8_t id[ONEID_RESERVATION_ID_SIZE];
    uint64_t missing = price(p, &p->waiting->bill) - p->credit;
    uint64_t block = min_u64(min_u64(BLOCK, p->limit / BLOCKS_MIN), left);
    p->asked = missing > block ? missing : block;
    randombytes_buf(id, sizeof id);
    struct oneid_allowance_charge charge = {PURSE_ALLOWANCE, p->asked, p->limit};
    struct oneid_client *client = exchange_gateway(p->waiting)->client;
    enum oneid_code code =
        oneid_then(oneid_allowance_reserve(client, p->holder, id, &charge, 1, 0), on_block, p);
    if (code != ONEID_OK)
        fail_all(p, code, oneid_error_text());
}

/* At most `left` more can be reserved; UINT64_MAX: it is not known. */
static void settle(struct purse *p, uint64_t left)
{
    for (struct exchange **at = &p->waiting; *at;) {
        struct exchange *x = *at;
        uint64_t cost = price(p, &x->bill);
        if (cost > p->credit && cost - p->credit <= left) {
            at = &x->bill.next;
            continue;
        }
        *at = x->bill.next;
        if (cost <= p->credit)
            send_paid(p, x, cost);
        else
            allowance_refuse(x, &(struct oneid_allowance_charge){PURSE_ALLOWANCE, cost, p->limit},
                             p->credit + left);
    }
    if (p->waiting && p->asked == 0)
        ask_block(p, left);
}

bool purse_is_alone(const struct oneid_result *r)
{
    return oneid_result_code(r) == ONEID_ERR_DENIED;
}

static uint64_t reserved(const struct purse *p, const struct oneid_result *r)
{
    return purse_is_alone(r) ? p->spent + p->credit : allowance_used(r, PURSE_ALLOWANCE);
}

static void on_block(void *ctx, const struct oneid_result *r)
{
    struct purse *p = ctx;
    const struct oneid_allowances *day = oneid_result_allowances(r);
    if (!day && !purse_is_alone(r)) {
        fail_all(p, oneid_result_code(r), oneid_result_text(r));
        return;
    }
    uint64_t asked = p->asked, left = p->limit - min_u64(reserved(p, r), p->limit);
    p->asked = 0;
    if (day ? !day->exceeded : asked <= left) {
        p->credit += asked;
        settle(p, UINT64_MAX);
    } else {
        settle(p, min_u64(left, asked - 1)); /* even if the limit has changed meanwhile */
    }
}

bool purse_pay(struct exchange *x)
{
    if (x->bill.people.len == 0 && x->bill.n_groups == 0)
        return false;
    struct purse *p = purse_of(x);
    struct exchange **last = &p->waiting;
    while (*last)
        last = &(*last)->bill.next;
    *last = x;
    exchange_on_gone(x, NULL, NULL); /* the handler has finished */
    sort(&x->bill.people);
    settle(p, UINT64_MAX);
    return true;
}

uint64_t purse_used(struct exchange *x, const struct oneid_result *r)
{
    const struct purse *p = purse_of(x);
    uint64_t all = reserved(p, r);
    return all - min_u64(p->credit, all);
}
