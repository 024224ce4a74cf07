#include "decoder.h"

#include <base/coded.h>
#include <base/file.h>
#include <base/hash.h>
#include <feed/offsets.h>
#include <proto/facts.h>

#include <inttypes.h>
#include <stdio.h>

enum { UNPACKED_MAX = 16 << 20 };

/* `into` NULL: it only reads the files. */
static enum error_code add_tables(const struct cluster_feed *feed, struct decoder *into,
                                  struct error *err)
{
    struct buf text = {0};
    char *room = (char *)buf_reserve(&text, TABLE_MAP_MAX + 2);
    enum error_code rc = ERR_OK;
    for (size_t i = 0; rc == ERR_OK && i < feed->n_tables; i++) {
        const struct cluster_feed_table *t = &feed->tables[i];
        int sys = file_read_start(t->mapping, room, TABLE_MAP_MAX + 2, &text.len);
        if (sys)
            rc = error_set_sys(err, ERR_CONFIG, sys, "%s", t->mapping);
        else if (text.len > TABLE_MAP_MAX)
            rc = error_set(err, ERR_CONFIG, "%s: a mapping has at most 1 MiB", t->mapping);
        else if (into)
            rc = messages_add_feed_table(into->tables, feed, t, buf_bytes(&text), err);
        if (into && rc == ERR_OK)
            into->files += hash64_seed(buf_bytes(&text), hash64(bytes_of_str(t->name)));
    }
    buf_free(&text);
    return rc;
}

enum error_code decoder_check_files(const struct cluster_feed *feed, struct error *err)
{
    return add_tables(feed, NULL, err);
}

static enum error_code open_tables(struct decoder *d, struct error *err)
{
    d->tables = messages_open(messages_format_of(d->feed), d->schema);
    return add_tables(d->feed, d, err);
}

static bool open_reader(struct decoder *d, const struct mapping *mapping)
{
    if (d->feed->format == FEED_EVENTS) {
        d->events = event_line_new();
        if (d->events)
            event_line_allow_missing_id(d->events);
        return d->events != NULL;
    }
    d->places = sdk_places_new(hash_u64((uint64_t)clock_mono_us() ^ (uintptr_t)d));
    d->calls = sdk_reader_new(&(struct sdk_rules){.schema = schema_version_schema(d->schema),
                                                  .mapping = mapping,
                                                  .source = d->feed->name,
                                                  .is_strict = d->schema->config->is_strict,
                                                  .places = d->places});
    return d->places && d->calls;
}

enum error_code decoder_open(struct decoder *d, const struct cluster_feed *feed,
                             const struct mapping *mapping, struct schema_version *schema,
                             struct error *err)
{
    enum error_code rc = ERR_OK;
    d->feed = feed;
    d->schema = schema_version_keep(schema);
    if (feed->n_tables > 0)
        rc = open_tables(d, err);
    else if (!open_reader(d, mapping))
        rc = error_set(err, ERR_NOMEM, "out of memory");
    if (rc != ERR_OK)
        decoder_close(d);
    return rc;
}

enum error_code decoder_claim_keys(const struct decoder *d, struct oneid_client *client,
                                   struct key_notes_plan plan, struct key_notes *out,
                                   struct error *err)
{
    struct key_notes_claim claims[FEED_TABLES_MAX];
    for (size_t i = 0; i < d->feed->n_tables; i++)
        claims[i] = (struct key_notes_claim){.feed = d->feed->name,
                                             .table = d->feed->tables[i].name,
                                             .map = messages_map(d->tables, i)};
    plan.reader = d->feed->n_tables == 0 ? d->feed : NULL;
    for (size_t i = 0; i < d->feed->n_tables; i++)
        plan.reader = column_map_accepts(claims[i].map, "no_key", NULL) ? d->feed : plan.reader;
    plan.claims = claims;
    plan.n_claims = d->feed->n_tables;
    if (key_notes_claim(client, &plan, out, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; i < plan.n_claims; i++) {
        if (claims[i].is_per_table)
            messages_map(d->tables, i)->message_ids = COLUMN_IDS_PER_TABLE;
    }
    return ERR_OK;
}

uint64_t decoder_skipped(const struct decoder *d, enum envelope_skip kind)
{
    return d->skipped[kind] + (d->tables ? messages_skipped(d->tables)[kind] : 0);
}

void decoder_close(struct decoder *d)
{
    struct decoder closed = {0};
    for (enum envelope_skip kind = 0; kind < ENVELOPE_SKIPS; kind++)
        closed.skipped[kind] = decoder_skipped(d, kind);
    messages_close(d->tables);
    if (d->events)
        event_line_free(d->events);
    sdk_reader_free(d->calls);
    sdk_places_free(d->places);
    schema_version_drop(d->schema);
    buf_free(&d->unpacked);
    *d = closed;
}

static bool open_batch(struct decoder *d, struct bytes value)
{
    struct complaint unused;
    enum feed_format format = d->feed->format;
    if ((format == FEED_SEGMENT && segment_open(value, NULL, &d->batch, &unused)) ||
        sdk_batch_of_json(value, &d->batch))
        return true;
    buf_reset(&d->unpacked);
    return format == FEED_SENSORS &&
           sensors_open(value, UNPACKED_MAX, &d->unpacked, &d->batch, &unused);
}

void decoder_take(struct decoder *d, struct decoder_message m)
{
    if (!d->stream[0] || m.partition != d->message.partition)
        (void)snprintf(d->stream, sizeof d->stream, "%s/%s/%" PRId32, d->feed->name, d->feed->topic,
                       m.partition);
    d->message = m;
    if (d->tables) {
        messages_take(d->tables, m.value,
                      (struct message_position){d->stream, (uint64_t)m.offset, m.time_ms});
        return;
    }
    d->n_rows = 0;
    d->skipped[ENVELOPE_SKIP_TOMBSTONE] += m.value.len == 0;
    d->is_garbage = m.value.len > 0 && !open_batch(d, m.value);
    if (m.value.len == 0 || d->is_garbage)
        d->batch = (struct sdk_batch){0};
    if (d->calls)
        sdk_reader_set_batch(d->calls, &d->batch);
}

/* The client's own stamps would let a replayed event beat later ones. */
static void stamp(const struct decoder *d, struct oneid_event *e)
{
    bool lacks_time = e->ts_ms == 0 && e->time.len == 0;
    if (d->message.time_ms == 0 || (!lacks_time && e->n_fields == 0))
        return;
    msec_t now = clock_wall_ms(), time_ms = d->message.time_ms < now ? d->message.time_ms : now;
    int64_t moment = *d->message.stamp = offsets_next_stamp(*d->message.stamp, time_ms);
    if (e->n_fields > 0)
        e->sent_us = moment / MOMENTS_A_MS * 1000 + moment % MOMENTS_A_MS;
    if (lacks_time) {
        e->ts_ms = moment / MOMENTS_A_MS;
        e->order = 1 + (uint32_t)(moment % MOMENTS_A_MS);
    }
}

static enum csv_status read_item(struct decoder *d, struct table_event *out, struct complaint *why)
{
    struct bytes item;
    if (!sdk_batch_next(&d->batch, &item)) {
        if (!d->is_garbage && d->batch.rest.len == 0)
            return CSV_END;
        d->is_garbage = false;
        d->batch.rest.len = 0;
        *why = (struct complaint){
            .reason =
                CODED(message_not_object, "the message is not a JSON object, or an array of them")};
        return CSV_REFUSED;
    }
    const struct oneid_event *e = d->events ? event_line_read(d->events, item, why)
                                  : d->feed->format == FEED_SEGMENT
                                      ? segment_read(d->calls, &d->batch, item, why)
                                      : sensors_read(d->calls, item, why);
    if (!e)
        return strcmp(why->reason, COMPLAINT_NO_MEMORY) == 0 ? CSV_FAILED : CSV_REFUSED;
    *out = (struct table_event){.event = *e};
    if (e->message_id.len == 0) {
        /* With the time, because a topic that is created again repeats its offsets. */
        uint64_t stream = hash64_seed(bytes_of_str(d->stream), (uint64_t)d->message.time_ms);
        (void)snprintf(d->message_id, sizeof d->message_id, "%016" PRIx64 "/%" PRId64 "/%" PRIu64,
                       stream, d->message.offset, d->n_rows);
        out->event.message_id = oneid_str_of(d->message_id);
    }
    stamp(d, &out->event);
    return CSV_ROW;
}

enum csv_status decoder_next_held(struct decoder *d, struct holding_batch *b, struct csv_row *row,
                                  struct table_event *out, struct complaint *why)
{
    return messages_next_held(d->tables, b, row, out, why);
}

enum csv_status decoder_next(struct decoder *d, uint64_t *row, struct table_event *out,
                             struct complaint *why)
{
    struct csv_row cells = {0};
    if (!d->tables) {
        *row = ++d->n_rows;
        return read_item(d, out, why);
    }
    enum csv_status status = messages_next(d->tables, &cells, out, why);
    *row = cells.line;
    return status;
}
