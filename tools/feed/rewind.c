#include "rewind.h"

#include "contact.h"
#include "decoder.h"
#include "topic.h"

#include <base/alloc.h>
#include <base/iso_time.h>

#include <inttypes.h>
#include <stdlib.h>

enum { TIMEOUT_MS = 10000, START_MS = 1, REPORT_ATTEMPTS = 10, MSEC_PER_HOUR = 3600000 };

struct rewinding {
    msec_t time_ms;
    struct contact contact;
    struct topic topic;
    struct offsets_move moves[OFFSETS_PARTITIONS_MAX];
};

static enum error_code ask_cluster(struct contact *c, struct error *err)
{
    contact_begin(c);
    while (c->is_busy)
        (void)oneid_poll(c->process->client, -1);
    return c->is_good ? ERR_OK : error_set(err, ERR_UNAVAILABLE, "%s", c->trouble.msg);
}

/* A broker without an index of times also answers that it has no message so late. */
static bool ends_before(struct topic *t, int32_t partition, msec_t time_ms)
{
    const struct offsets_facts *f = &t->facts[partition];
    if (f->first == f->end)
        return true;
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, t->name, partition)->offset = f->end - 1;
    (void)rd_kafka_assign(t->kafka.handle, list);
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_message_t *m = rd_kafka_consumer_poll(t->kafka.handle, TIMEOUT_MS);
    (void)rd_kafka_assign(t->kafka.handle, NULL);
    if (!m)
        return false;
    msec_t last_ms = rd_kafka_message_timestamp(m, NULL);
    bool is_before =
        m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF || (last_ms > 0 && last_ms < time_ms);
    rd_kafka_message_destroy(m);
    return is_before;
}

static enum error_code find_moves(struct rewinding *w, struct error *err)
{
    struct topic *t = &w->topic;
    int64_t found[OFFSETS_PARTITIONS_MAX] = {0};
    if (topic_survey(t, err) || (w->time_ms != START_MS && topic_find(t, w->time_ms, found, err)))
        return err->code;
    for (int32_t i = 0; i < t->n_partitions; i++) {
        const struct offsets_facts *f = &t->facts[i];
        if (found[i] < 0 && ends_before(t, i, w->time_ms))
            found[i] = f->end;
        if (found[i] < 0)
            (void)fprintf(
                stderr,
                "warning: partition %d: the broker cannot find the time, so all is read again\n",
                i);
        w->moves[i] =
            (struct offsets_move){f->commit.place.offset, offsets_bound_rewind(f, found[i])};
    }
    return ERR_OK;
}

static void show(const struct rewinding *w)
{
    const struct cluster_config *limits = w->contact.schema->config;
    for (int32_t i = 0; i < w->topic.n_partitions; i++) {
        const struct offsets_facts *f = &w->topic.facts[i];
        int64_t to = w->moves[i].to;
        (void)printf("partition %d: offset %" PRId64 ", %" PRId64 " to read\n", i, to, f->end - to);
        if (to == f->first && to > 0)
            (void)fprintf(stderr,
                          "warning: partition %d: retention has removed all before offset %" PRId64
                          "; import missing rows from a file\n",
                          i, to);
    }
    (void)puts("rewound: running copies follow in a moment, and others when they start");
    if (clock_wall_ms() - w->time_ms > (msec_t)limits->dedup_hours * MSEC_PER_HOUR)
        (void)fprintf(stderr,
                      "warning: this may reach beyond dedup_hours (%u). Older events without a key "
                      "can count twice for people with more than %u messages\n",
                      limits->dedup_hours, limits->dedup_min);
}

static void report(void *rewinding, struct feed_report *out)
{
    out->rewound_ms = ((const struct rewinding *)rewinding)->time_ms;
}

static enum error_code perform(struct rewinding *w, struct process *p, struct error *err)
{
    struct contact *c = &w->contact;
    if (process_open_client(p, err) || ask_cluster(c, err) ||
        topic_open(&w->topic, p, (struct kafka_plan){0}, TIMEOUT_MS, err) || find_moves(w, err) ||
        contact_store_rewind(c, w->moves, (size_t)w->topic.n_partitions, err))
        return err->code;
    show(w);
    c->report = report;
    for (int i = 0; i < REPORT_ATTEMPTS && c->is_good && !c->has_reported; i++)
        (void)ask_cluster(c, err);
    return c->has_reported
               ? ERR_OK
               : error_set(
                     err, ERR_UNAVAILABLE,
                     "the feed is rewound, but oneidctl check does not know it; run this again");
}

enum error_code rewind_run(struct process *p, const char *time, struct error *err)
{
    msec_t now = clock_wall_ms();
    msec_t time_ms = strcmp(time, "start") == 0 ? START_MS : strcmp(time, "now") == 0 ? now : 0;
    if ((!time_ms && !iso_time_parse(bytes_of_str(time), &time_ms)) || time_ms <= 0 ||
        time_ms > now)
        return error_set(err, ERR_USAGE,
                         "--rewind takes start, now, or a past time such as '2026-12-01 09:30'");
    if (!p->feed->topic)
        return error_set(err, ERR_CONFIG, "the feed '%s' reads no topic", p->name);
    struct rewinding *w = zalloc_or_abort(sizeof *w);
    w->time_ms = time_ms;
    w->contact.process = p;
    w->contact.ctx = w;
    enum error_code rc = perform(w, p, err);
    (void)oneid_close(p->client);
    kafka_close(&w->topic.kafka);
    contact_close(&w->contact);
    free(w);
    return rc;
}

enum error_code rewind_accept_keys(struct process *p, struct error *err)
{
    if (!p->feed->topic)
        return error_set(err, ERR_CONFIG, "the feed '%s' reads no topic", p->name);
    struct contact *c = zalloc_or_abort(sizeof *c);
    struct decoder d = {0};
    struct key_notes notes = {0};
    c->process = p;
    bool has_failed =
        process_open_client(p, err) || ask_cluster(c, err) ||
        decoder_open(&d, p->feed, &p->config->mapping, c->schema, err) ||
        decoder_claim_keys(&d, p->client,
                           (struct key_notes_plan){.config = p->config, .replaces = true}, &notes,
                           err);
    if (!has_failed)
        (void)puts(
            "noted: the mappings' keys are the feed's now. Records under former keys still count");
    (void)oneid_close(p->client);
    decoder_close(&d);
    contact_close(c);
    free(c);
    buf_free(&notes.value);
    return has_failed ? err->code : ERR_OK;
}
