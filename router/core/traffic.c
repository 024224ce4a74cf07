#include "traffic.h"

static const char *const NAMES[TRAFFIC_KINDS] = {"events", "reads", "queries"};

/* TRAFFIC_KINDS: none. Watches and exports are left out: they take long by design. */
static enum traffic_kind kind_of(enum request_type type)
{
    if (request_has_event(type))
        return TRAFFIC_EVENTS;
    if (request_answer(type) == REQUEST_ANSWER_PERSON)
        return TRAFFIC_READS;
    return request_is(type, REQUEST_IS_QUERY) ? TRAFFIC_QUERIES : TRAFFIC_KINDS;
}

/* The cluster has failed, and the request was not at fault. */
static bool is_failure(enum error_code code)
{
    return error_is_retryable(code) || code == ERR_IO || code == ERR_CORRUPT ||
           code == ERR_INTERNAL;
}

static void add_type(const struct router_figures *f, enum request_type type,
                     Oneid__V1__StatusTraffic *to)
{
#define X(name, wire, retry, text) ERR_##name,
    static const enum error_code CODES[] = {ERROR_LIST(X)};
#undef X
    for (size_t i = 0; i < sizeof CODES / sizeof *CODES; i++) {
        uint64_t n = metric_read(&f->requests[type][CODES[i]]);
        to->requests += n;
        to->errors += is_failure(CODES[i]) ? n : 0;
    }
    for (size_t i = 0; i < LATENCY_BUCKETS; i++)
        to->buckets[i] += metric_read(&f->latency[type].buckets[i]);
    to->sum_us += metric_read(&f->latency[type].sum_us);
}

void traffic_report(const struct router_figures *f, struct traffic *t,
                    Oneid__V1__StatusRouter *status)
{
    *t = (struct traffic){0};
    for (size_t i = 0; i < LATENCY_BUCKETS - 1; i++)
        t->bounds_us[i] = (uint64_t)latency_bound_us(i);
    for (size_t i = 0; i < TRAFFIC_KINDS; i++) {
        t->kinds[i] = (Oneid__V1__StatusTraffic){
            GENERATED(status_traffic), .kind = binary_of_bytes(bytes_of_str(NAMES[i])),
            .bounds_us = t->bounds_us, .n_bounds_us = LATENCY_BUCKETS - 1,
            .buckets = t->buckets[i],  .n_buckets = LATENCY_BUCKETS};
        t->list[i] = &t->kinds[i];
    }
    for (enum request_type type = 0; type < REQUEST_TYPE_END; type++) {
        enum traffic_kind kind = kind_of(type);
        if (kind < TRAFFIC_KINDS)
            add_type(f, type, &t->kinds[kind]);
    }
    status->traffic = t->list;
    status->n_traffic = TRAFFIC_KINDS;
}
