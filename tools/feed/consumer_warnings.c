/* Shows each message to the monitor, and collects this copy's warnings for its reports. */
#include "consumer_internal.h"

#include <base/hash.h>
#include <health/health.h>

#include <inttypes.h>

enum { SKIPS_MIN = 100, FEW_SKIPS_WAIT_MS = 3600000, MINUTE_MS = 60000, LINES_A_MINUTE = 20 };

static void note(struct consumer *c, enum feed_warning kind, msec_t ms, const char *detail)
{
    c->intake.seen_ms[kind] = ms;
    (void)snprintf(c->intake.details[kind], sizeof c->intake.details[kind], "%s", detail);
}

/* @log feed_warned_message: The message at this offset has caused a warning. Action: See
 * `feed_warning`. */
void consumer_warn(struct consumer *c, enum feed_warning kind, int32_t partition, int64_t offset,
                   const char *detail)
{
    msec_t now = clock_wall_ms();
    if (now / MINUTE_MS != c->intake.seen_ms[kind] / MINUTE_MS)
        c->n_warned[kind] = 0;
    note(c, kind, now, detail);
    if (c->n_warned[kind]++ < LINES_A_MINUTE)
        log_event(c->process->log, LOG_LEVEL_WARN, "feed_warned_message",
                  "kind=%s partition=%d offset=%" PRId64, warning_of_feeds(kind)->name, partition,
                  offset);
}

static void on_warning(void *consumer, enum feed_warning kind, const char *detail)
{
    struct consumer *c = consumer;
    consumer_warn(c, kind, c->monitor.at.partition, (int64_t)c->monitor.offset, detail);
}

void consumer_open_monitor(struct consumer *c)
{
    const struct cluster_feed *feed = c->process->feed;
    c->monitor.warn = on_warning;
    c->monitor.ctx = c;
    c->intake.patterns = hash64(bytes_of_str(feed->topic));
    for (size_t i = 0; i < feed->n_tables; i++)
        c->intake.patterns += hash64(bytes_of_str(feed->tables[i].name));
    if (c->decoder.tables)
        messages_set_monitor(c->decoder.tables, &c->monitor);
}

void consumer_monitor(struct consumer *c, const rd_kafka_message_t *m)
{
    struct consumer_partition *p = &c->partitions[m->partition];
    if (c->decoder.tables)
        p->stamp = offsets_regain_stamp((struct offsets_place){m->offset, p->stamp}, &p->found);
    if (m->err)
        return;
    msec_t now = clock_wall_ms(), sent_ms = rd_kafka_message_timestamp(m, NULL);
    sent_ms = sent_ms > 0 && sent_ms < now ? sent_ms : now;
    if (sent_ms > c->intake.heard_ms)
        c->intake.heard_ms = sent_ms;
    c->monitor.at = (struct envelope_position){.partition = m->partition,
                                               .offset = (uint64_t)m->offset,
                                               .first = (uint64_t)p->resumed_at,
                                               .sent_ms = sent_ms,
                                               .latest_ms = &p->stamp,
                                               .n_deletes = &p->n_deletes};
}

const struct feed_intake *consumer_intake(struct consumer *c, msec_t now_ms)
{
    const struct envelope_monitor *m = &c->monitor;
    c->intake.taken_ms = m->taken_ms;
    c->intake.sent_ms = m->sent_ms;
    c->intake.changed_ms = m->changed_ms;
    if (m->n_skipped >= SKIPS_MIN || (!m->has_taken && now_ms - m->skipped_ms > FEW_SKIPS_WAIT_MS))
        note(c, FEED_WARNING_SKIPS, m->skipped_ms, m->skipped);
    return &c->intake;
}
