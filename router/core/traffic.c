#include "traffic.h"

static const char *const NAMES[TRAFFIC_KINDS] = {"events", "reads", "queries"};

/* Watches and exports are left out: they take long by design. */
static const struct {
    enum request_type type;
    enum traffic_kind kind;
} COUNTED[] = {{REQUEST_INGEST, TRAFFIC_EVENTS},   {REQUEST_RESOLVE, TRAFFIC_READS},
               {REQUEST_PROFILE, TRAFFIC_READS},   {REQUEST_HISTORY, TRAFFIC_READS},
               {REQUEST_SIDEBAR, TRAFFIC_READS},   {REQUEST_COUNT, TRAFFIC_QUERIES},
               {REQUEST_LIST, TRAFFIC_QUERIES},    {REQUEST_BREAKDOWN, TRAFFIC_QUERIES},
               {REQUEST_OVERLAP, TRAFFIC_QUERIES}, {REQUEST_REPORT, TRAFFIC_QUERIES},
               {REQUEST_TOP, TRAFFIC_QUERIES}};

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
    for (size_t i = 0; i < sizeof COUNTED / sizeof *COUNTED; i++)
        add_type(f, COUNTED[i].type, &t->kinds[COUNTED[i].kind]);
    status->traffic = t->list;
    status->n_traffic = TRAFFIC_KINDS;
}
