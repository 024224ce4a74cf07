#include <importer/messages.h>

#include "opt_out.h"

#include <base/alloc.h>
#include <base/coded.h>
#include <base/hash.h>

#include <stdlib.h>

struct partition {
    uint64_t hash; /* of its name */
    struct table_stream stream;
};

struct messages {
    struct envelope *envelope;
    struct schema_version *schema;
    struct buf tables;           /* struct table *, as the envelope numbers them */
    struct buf partitions;       /* struct partition */
    struct table_stream *stream; /* of the current message */
};

enum envelope_format messages_format_of(const struct cluster_feed *feed)
{
    return feed->format == FEED_CANAL      ? ENVELOPE_CANAL
           : feed->format == FEED_DEBEZIUM ? ENVELOPE_DEBEZIUM
                                           : ENVELOPE_ROWS;
}

struct messages *messages_open(enum envelope_format format, struct schema_version *schema)
{
    struct messages *m = zalloc_or_abort(sizeof *m);
    m->envelope = envelope_open(format);
    m->schema = schema_version_keep(schema);
    messages_tag(m, 0);
    return m;
}

void messages_set_monitor(struct messages *m, struct envelope_monitor *monitor)
{
    envelope_set_monitor(m->envelope, monitor);
}

static struct table *table_at(const struct messages *m, size_t i)
{
    return ((struct table **)(void *)m->tables.data)[i];
}

void messages_close(struct messages *m)
{
    if (!m)
        return;
    for (size_t i = 0; i < m->tables.len / sizeof(struct table *); i++) {
        table_close(table_at(m, i));
        free(table_at(m, i));
    }
    envelope_close(m->envelope);
    schema_version_drop(m->schema);
    buf_free(&m->tables);
    buf_free(&m->partitions);
    free(m);
}

enum error_code messages_add_table(struct messages *m, const char *table, const char *name,
                                   struct bytes mapping, struct error *err)
{
    struct table *t = zalloc_or_abort(sizeof *t);
    buf_put(&m->tables, (const void *)&t, sizeof(struct table *));
    envelope_add_table(m->envelope, table ? table : "*");
    t->schema = schema_version_keep(m->schema);
    t->envelope = m->envelope;
    t->is_of_feed = true;
    t->head = envelope_head(m->envelope);
    enum error_code rc = table_take_map(t, name, mapping, false, err);
    return rc == ERR_OK ? table_begin(t, false, err) : rc;
}

enum error_code messages_add_feed_table(struct messages *m, const struct cluster_feed *feed,
                                        const struct cluster_feed_table *t, struct bytes mapping,
                                        struct error *err)
{
    const size_t at = m->tables.len / sizeof(struct table *);
    if (messages_add_table(m, t->name, t->mapping, mapping, err) != ERR_OK)
        return err->code;
    const struct column_map *map = messages_map(m, at);
    if (feed->format == FEED_ROWS || map->says_deleted || !column_map_has_key(map))
        return ERR_OK;
    return error_set(
        err, ERR_CONFIG,
        CODED(feed_deletes_unsaid,
              "the mapping of '%s' must say what a delete means: add 'keep_deleted: true' "
              "if old orders are archived, or 'keep_deleted: false' if it cancels the order"),
        t->name);
}

void messages_spell(struct messages *m, struct letter_case *s)
{
    for (size_t i = 0; i < m->tables.len / sizeof(struct table *); i++)
        csv_events_spell(table_at(m, i)->events, letter_case_spell, s);
}

struct column_map *messages_map(const struct messages *m, size_t i)
{
    return &table_at(m, i)->map;
}

static struct table_stream *stream_of(struct messages *m, const char *name)
{
    struct partition wanted = {.hash = hash64(bytes_of_str(name))};
    size_t i = 0, n = m->partitions.len / sizeof wanted;
    struct partition *all = (void *)m->partitions.data;
    while (i < n && all[i].hash != wanted.hash)
        i++;
    if (i == n)
        buf_put(&m->partitions, &wanted, sizeof wanted);
    all = (void *)m->partitions.data;
    return &all[i].stream;
}

void messages_take(struct messages *m, struct bytes value, struct message_position at)
{
    m->stream = stream_of(m, at.stream);
    m->stream->name = at.stream;
    m->stream->offset = at.offset;
    m->stream->time_ms = at.time_ms > 0 && at.time_ms < INT64_MAX / 2 ? at.time_ms : 0;
    for (size_t i = 0; i < m->tables.len / sizeof(struct table *); i++)
        table_at(m, i)->stream = m->stream;
    envelope_take(m->envelope, value, 0);
}

static enum csv_status make_event(struct messages *m, enum csv_status status,
                                  const struct csv_row *row, struct table_event *out,
                                  struct complaint *why)
{
    out->sequel.is_opt_out = false;
    if (status == CSV_ROW) {
        struct table *t = table_at(m, row->change->table);
        const struct csv_event *e = csv_events_read(t->events, row, why);
        status = e ? table_make_event(t, row, e, false, out, why) : CSV_REFUSED;
        if (!e)
            opt_out_plan(t, row, csv_events_read_opt_out(t->events, row), out);
    }
    return status;
}

enum csv_status messages_next(struct messages *m, struct csv_row *row, struct table_event *out,
                              struct complaint *why)
{
    enum csv_status status = make_event(m, envelope_next(m->envelope, row, why), row, out, why);
    row->line = row->change->row + 1;
    return status;
}

void messages_tag(struct messages *m, uint64_t tag)
{
    envelope_tag(m->envelope, tag);
}

struct holding *messages_holding(struct messages *m)
{
    return envelope_holding(m->envelope);
}

enum csv_status messages_next_held(struct messages *m, struct holding_batch *b, struct csv_row *row,
                                   struct table_event *out, struct complaint *why)
{
    return make_event(m, holding_next(messages_holding(m), b, row, why), row, out, why);
}

const uint64_t *messages_skipped(const struct messages *m)
{
    return envelope_skipped(m->envelope);
}
