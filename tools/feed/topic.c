#include "topic.h"

#include <base/coded.h>

enum { TROUBLE_FRESH_MS = 45000 }; /* librdkafka repeats an error every 30 s */

enum error_code topic_open(struct topic *t, const struct process *p, struct kafka_plan plan,
                           int timeout_ms, struct error *err)
{
    char group[256];
    (void)snprintf(group, sizeof group, "oneid.%s.%s", p->config->name, p->name);
    const struct kafka_option options[] = {{"group.id", group, false},
                                           {"enable.auto.commit", "false", true},
                                           {"enable.auto.offset.store", "false", true},
                                           {"enable.partition.eof", "true", true},
                                           {"auto.offset.reset", "error", true},
                                           {"partition.assignment.strategy", "range", true},
                                           {"group.protocol", "classic", true},
                                           {"fetch.wait.max.ms", "100", false},
                                           {"fetch.queue.backoff.ms", "20", false},
                                           {"fetch.max.bytes", "4194304", false},
                                           {"queued.min.messages", "200000", false},
                                           {"topic.metadata.refresh.interval.ms", "30000", false},
                                           {0}};
    plan.type = RD_KAFKA_CONSUMER;
    plan.brokers = p->feed->brokers;
    plan.options_file = p->feed->options_file;
    plan.options = options;
    plan.log = p->log;
    t->name = p->feed->topic;
    t->timeout_ms = timeout_ms;
    return kafka_open(&t->kafka, &plan, err);
}

enum error_code topic_error(struct topic *t, rd_kafka_resp_err_t code, struct error *err)
{
    if (!code)
        return ERR_OK;
    kafka_poll(&t->kafka);
    bool has_cause = code < RD_KAFKA_RESP_ERR__END && t->kafka.trouble[0] &&
                     clock_mono_ms() - t->kafka.trouble_ms < TROUBLE_FRESH_MS;
    return error_set(err, ERR_UNAVAILABLE, "topic %s: %s", t->name,
                     has_cause ? t->kafka.trouble : rd_kafka_err2str(code));
}

enum error_code topic_count_partitions(struct topic *t, struct error *err)
{
    const struct rd_kafka_metadata *m = NULL;
    rd_kafka_topic_t *topic = rd_kafka_topic_new(t->kafka.handle, t->name, NULL);
    if (!topic)
        return topic_error(t, rd_kafka_last_error(), err);
    rd_kafka_resp_err_t code = rd_kafka_metadata(t->kafka.handle, 0, topic, &m, t->timeout_ms);
    rd_kafka_topic_destroy(topic);
    if (code)
        return topic_error(t, code, err);
    code = m->topic_cnt == 1 ? m->topics[0].err : RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
    int n = code ? t->n_partitions : m->topics[0].partition_cnt;
    rd_kafka_metadata_destroy(m);
    if (n > OFFSETS_PARTITIONS_MAX)
        return error_set(
            err, ERR_UNAVAILABLE,
            CODED(too_many_partitions, "topic %s has %d partitions; a feed reads at most %d"),
            t->name, n, OFFSETS_PARTITIONS_MAX);
    t->n_partitions = n;
    return topic_error(t, code, err);
}

static rd_kafka_topic_partition_list_t *list_all(const struct topic *t, int64_t offset)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(t->n_partitions);
    for (int32_t i = 0; i < t->n_partitions; i++)
        rd_kafka_topic_partition_list_add(list, t->name, i)->offset = offset;
    return list;
}

enum error_code topic_find(struct topic *t, int64_t time_ms, int64_t out[OFFSETS_PARTITIONS_MAX],
                           struct error *err)
{
    rd_kafka_topic_partition_list_t *list = list_all(t, time_ms);
    rd_kafka_resp_err_t code = rd_kafka_offsets_for_times(t->kafka.handle, list, t->timeout_ms);
    for (int i = 0; !code && i < list->cnt; i++) {
        const rd_kafka_topic_partition_t *p = &list->elems[i];
        code = p->err ? p->err : p->offset == time_ms ? RD_KAFKA_RESP_ERR__PARTIAL : code;
        out[p->partition] = p->offset;
    }
    rd_kafka_topic_partition_list_destroy(list);
    return topic_error(t, code, err);
}

static enum error_code read_commits(struct topic *t, struct error *err)
{
    rd_kafka_topic_partition_list_t *list = list_all(t, RD_KAFKA_OFFSET_INVALID);
    rd_kafka_resp_err_t code = rd_kafka_committed(t->kafka.handle, list, t->timeout_ms);
    for (int i = 0; !code && i < list->cnt; i++) {
        const rd_kafka_topic_partition_t *p = &list->elems[i];
        code = p->err;
        t->facts[p->partition].commit =
            offsets_read_note(p->offset, bytes_of(p->metadata, p->metadata_size));
    }
    rd_kafka_topic_partition_list_destroy(list);
    return topic_error(t, code, err);
}

/* The ends come last, so that no commit is newer. */
enum error_code topic_survey(struct topic *t, struct error *err)
{
    int64_t first[OFFSETS_PARTITIONS_MAX] = {0}, end[OFFSETS_PARTITIONS_MAX] = {0};
    if (topic_count_partitions(t, err) || read_commits(t, err) ||
        topic_find(t, RD_KAFKA_OFFSET_BEGINNING, first, err) ||
        topic_find(t, RD_KAFKA_OFFSET_END, end, err))
        return err->code;
    for (int32_t i = 0; i < t->n_partitions; i++) {
        t->facts[i].first = first[i];
        t->facts[i].end = end[i];
    }
    return ERR_OK;
}

void topic_add_commit(const struct topic *t, rd_kafka_topic_partition_list_t *list,
                      int32_t partition, struct offsets_place place, struct offsets_history h)
{
    rd_kafka_topic_partition_t *p = rd_kafka_topic_partition_list_add(list, t->name, partition);
    p->offset = place.offset;
    p->metadata = rd_kafka_mem_malloc(t->kafka.handle, OFFSETS_NOTE_SIZE); /* the list frees it */
    offsets_write_note(h, place.stamp, p->metadata);
    p->metadata_size = strlen(p->metadata);
}
