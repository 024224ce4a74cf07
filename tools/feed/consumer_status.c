#include "consumer_internal.h"

#include <base/coded.h>
#include <health/health.h>
#include <metrics/metrics.h>

#include <inttypes.h>

enum { TROUBLE_LASTS_MS = 5000, TROUBLE_QUIET_MS = 60000 };

/* @log feed_stopped: A partition has stopped at that offset. Action: [Remove the
 * cause](docs/reference/feed-operations.md#stopped-partitions). */
void consumer_stop_partition(struct consumer *c, int32_t id, int64_t offset, const char *reason)
{
    struct consumer_partition *p = &c->partitions[id];
    if (!p->is_owned || (p->stopped[0] && p->stopped_at <= offset))
        return;
    p->stopped_at = offset;
    (void)snprintf(p->stopped, sizeof p->stopped, "offset %" PRId64 ": %s", offset, reason);
    log_event(c->process->log, LOG_LEVEL_ERROR, "feed_stopped",
              "partition=%d offset=%" PRId64 " reason=\"%s\"", id, offset, reason);
    c->must_rest = true;
}

/* @log feed_waiting: The cluster, the brokers, the topic of rejects or a mapping is in the way. The
 * copy keeps trying. Action: See the reason. */
void consumer_note_trouble(struct consumer *c, const char *text)
{
    msec_t now = clock_mono_ms();
    if (now >= c->trouble_quiet_ms ||
        strncmp(text, c->trouble.msg, sizeof c->trouble.msg - 1) != 0) {
        c->trouble_quiet_ms = now + TROUBLE_QUIET_MS;
        log_event(c->process->log, LOG_LEVEL_WARN, "feed_waiting", "reason=\"%s\"", text);
    }
    (void)error_set(&c->trouble, ERR_UNAVAILABLE, "%s", text);
    c->trouble_until_ms = now + TROUBLE_LASTS_MS;
}

static const char *current_trouble(const struct consumer *c)
{
    return clock_mono_ms() < c->trouble_until_ms ? c->trouble.msg : NULL;
}

const char *consumer_trouble(void *consumer)
{
    const struct consumer *c = consumer;
    if (!c->contact.is_good)
        return c->contact.trouble.code
                   ? c->contact.trouble.msg
                   : CODED(cluster_not_answered_yet, "the cluster has not answered yet");
    for (int32_t i = 0; i < c->n_partitions; i++) {
        if (c->partitions[i].stopped[0])
            return c->partitions[i].stopped;
    }
    return current_trouble(c);
}

struct consumer_counts consumer_count(const struct consumer *c)
{
    struct consumer_counts n = c->counts;
    n.accepted += c->feeder.accepted;
    n.duplicates += c->feeder.duplicates;
    n.erased += c->feeder.erased.rows;
    n.ignored += c->feeder.ignored + c->feeder.sequels.ignored;
    return n;
}

/* Fills `reports`. */
static size_t list_partitions(struct consumer *c)
{
    size_t n = 0;
    for (int32_t i = 0; c->is_surveyed && i < c->n_partitions; i++) {
        const struct consumer_partition *p = &c->partitions[i];
        if (!p->is_owned)
            continue;
        int64_t at = p->lane.settled.offset;
        uint64_t lag = at >= 0 && p->end > at ? (uint64_t)(p->end - at) : 0;
        c->reports[n++] =
            (struct feed_partition_report){(uint32_t)i, lag, p->settled_ms, p->stopped};
    }
    return n;
}

void consumer_report(void *consumer, struct feed_report *out)
{
    struct consumer *c = consumer;
    struct consumer_counts n = consumer_count(c);
    out->partitions = c->reports;
    /* Without a broker the lag is unknown, and a lag of 0 would say that all is settled. */
    out->n_partitions = c->is_broker_up ? list_partitions(c) : 0;
    out->rows = n.accepted + n.duplicates;
    out->refused = n.rejects;
    out->trouble = current_trouble(c);
    out->intake = c->is_member ? consumer_intake(c, out->now_ms) : NULL;
}

struct family {
    struct buf *out;
    const char *feed, *name;
};

static void begin(struct family *f, const char *name, const char *help)
{
    f->name = name;
    metrics_family(f->out, name, strstr(name, "_total") ? METRIC_COUNTER : METRIC_GAUGE, help);
}

/* `label` may be NULL. */
static void put(const struct family *f, const char *label, const char *text, uint64_t value)
{
    char labels[FEED_NAME_MAX + 64];
    if (label)
        (void)snprintf(labels, sizeof labels, "feed=\"%s\",%s=\"%s\"", f->feed, label, text);
    else
        (void)snprintf(labels, sizeof labels, "feed=\"%s\"", f->feed);
    metrics_value(f->out, f->name, labels, value);
}

static void put_partition(const struct family *f, uint32_t id, uint64_t value)
{
    char number[12];
    (void)snprintf(number, sizeof number, "%u", id);
    put(f, "partition", number, value);
}

/* @metric oneid_feed_* (feed)
 * @metric oneid_feed_rows_total (outcome): It is `accepted`, `duplicate` or `refused`.
 * @metric oneid_feed_skipped_total (kind) */
static void put_counts(struct family *f, const struct consumer *c)
{
    struct consumer_counts n = consumer_count(c);
    begin(f, "oneid_feed_messages_total", "Messages read, replays included.");
    put(f, NULL, NULL, n.messages);
    begin(f, "oneid_feed_rows_total", "Rows and events, by their outcome.");
    put(f, "outcome", "accepted", n.accepted);
    put(f, "outcome", "duplicate", n.duplicates);
    put(f, "outcome", "refused", n.refused);
    begin(f, "oneid_feed_skipped_total", "Messages and rows that are not meant to count.");
    for (enum envelope_skip kind = 0; kind < ENVELOPE_SKIPS; kind++)
        put(f, "kind", envelope_skip_name(kind), decoder_skipped(&c->decoder, kind));
    put(f, "kind", "erased", n.erased);
    put(f, "kind", "unpaid", n.unpaid);
    put(f, "kind", "left_out", n.left_out);
    begin(f, "oneid_feed_cells_left_out_total", "Ignored parts of rows that have counted.");
    put(f, NULL, NULL, n.ignored);
}

/* @metric oneid_feed_warning (kind): Without the warning, the series is absent. */
static void put_warnings(struct family *f, const struct feed_summary *s)
{
    size_t n = 0;
    for (enum feed_warning kind = 0; kind < FEED_WARNINGS; kind++) {
        if (!s->warns[kind])
            continue;
        if (n++ == 0)
            begin(f, "oneid_feed_warning", "1: the feed has this warning, from any of its copies.");
        put(f, "kind", warning_of_feeds(kind)->name, 1);
    }
}

/* @metric oneid_feed_lag (partition)
 * @metric oneid_feed_stopped (partition): `oneidctl check` says why. */
void consumer_metrics(void *consumer, struct buf *out)
{
    struct consumer *c = consumer;
    struct family f = {.out = out, .feed = c->process->name};
    size_t n = list_partitions(c);
    begin(&f, "oneid_feed_lag", "Messages of the partition that are not settled.");
    for (size_t i = 0; i < n; i++)
        put_partition(&f, c->reports[i].id, c->reports[i].lag);
    begin(&f, "oneid_feed_stopped", "1: the partition waits for an operator.");
    for (size_t i = 0; i < n; i++)
        put_partition(&f, c->reports[i].id, c->reports[i].stopped[0] != '\0');
    begin(&f, "oneid_feed_partitions", "Partitions that this copy has.");
    put(&f, NULL, NULL, n);
    begin(&f, "oneid_feed_cluster_up", "1: all shards answer.");
    put(&f, NULL, NULL, c->contact.is_good);
    begin(&f, "oneid_feed_broker_up", "1: the brokers answer for the topic.");
    put(&f, NULL, NULL, c->is_broker_up);
    put_warnings(&f, &c->contact.summary);
    put_counts(&f, c);
}
