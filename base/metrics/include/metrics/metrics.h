/* Prometheus metrics: lock-free counters and latency histograms, and their text format. Any thread
 * may read while others write.
 *
 * Each metric is one relaxed atomic, so several reads are not a consistent snapshot. Labels and
 * names must not contain personal data. */
#ifndef METRICS_METRICS_H
#define METRICS_METRICS_H

#include <base/bytes.h>
#include <base/clock.h>

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

typedef _Atomic uint64_t metric;

static inline uint64_t metric_read(const metric *m)
{
    return atomic_load_explicit(m, memory_order_relaxed);
}
static inline void metric_set(metric *m, uint64_t v)
{
    atomic_store_explicit(m, v, memory_order_relaxed);
}
/* For metrics with several writers. */
static inline void metric_add(metric *m, uint64_t n)
{
    atomic_fetch_add_explicit(m, n, memory_order_relaxed);
}
/* For metrics with a single writer: no locked instruction. */
static inline void metric_bump(metric *m, uint64_t n)
{
    metric_set(m, metric_read(m) + n);
}

/* A latency histogram with buckets from 0.1 ms to 10 s. Zero it to start. */
enum { LATENCY_BUCKETS = 17 };
struct latency {
    metric buckets[LATENCY_BUCKETS]; /* not cumulative; the last one has no bound */
    metric sum_us;
};
/* The greatest time that a bucket counts. Not for the last bucket. */
usec_t latency_bound_us(size_t bucket);
/* Any number of threads. */
void latency_add(struct latency *l, usec_t us);

/* --- the text (Prometheus exposition format 0.0.4) --- */

enum metric_kind { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM };

/* Starts a metric family; all its samples must come before the next one. `help` is one line. */
void metrics_family(struct buf *out, const char *name, enum metric_kind kind, const char *help);
/* `labels`: `shard="1",peer="2"`, or "". */
void metrics_value(struct buf *out, const char *name, const char *labels, uint64_t v);
void metrics_real(struct buf *out, const char *name, const char *labels, double v);
/* Writes the histogram in seconds, as Prometheus expects. */
void metrics_latency(struct buf *out, const char *name, const char *labels,
                     const struct latency *l);

#endif
