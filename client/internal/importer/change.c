#include "change.h"

#include <base/hash.h>
#include <formats/value.h>
#include <proto/facts.h>
#include <proto/request.h>
#include <proto/sent_row.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

enum {
    ROW_BITS = 21, /* a message of ENVELOPE_MAX has fewer rows */
    LAP = 1000 * MOMENTS_A_MS / 2,
    STREAM_SHOWN_MAX = 80 /* bytes in a message id */
};

static void put_rank(struct buf *fields, const char *name, int64_t value)
{
    struct oneid_value v = {.name = name, .type = ONEID_INTEGER, .integer = value};
    if (!oneid_find_value((const void *)fields->data, fields->len / sizeof v, name))
        buf_put(fields, &v, sizeof v);
}

struct envelope_rank change_rank(const void *table, const struct csv_row *row)
{
    const struct table *t = table;
    const struct envelope_change *c = row->change;
    if (c->held.check)
        return c->held.rank;
    msec_t ms = t->corrected_ms ? t->corrected_ms : envelope_time(c, t->stream->time_ms);
    uint64_t offset = t->stream->offset + row->line;
    uint64_t seq = (offset << ROW_BITS | c->row) << 1 | !envelope_is_gone(row);
    assert(c->row >> ROW_BITS == 0);
    return (struct envelope_rank){ms > 0 ? ms : t->begun_ms, seq & INT64_MAX};
}

/* A column `updated` cannot rank a delete, so only plain rows keep theirs. */
static void rank_record(struct table *t, const struct csv_row *row, struct oneid_event *e)
{
    const struct envelope_change *c = row->change;
    struct envelope_rank rank = change_rank(t, row);
    const struct oneid_value removed = {"void", ONEID_TEXT,
                                        .text = oneid_str_of(SENT_VOID_REMOVED)};
    t->fields.len = 0;
    for (const struct oneid_value *v = e->fields; v < e->fields + e->n_fields; v++) {
        /* Its money is in lines that are gone or kept. As an original, it would lose. */
        if (c->held.lacks_lines && strcmp(v->name, "original") == 0)
            continue;
        const bool removes = c->frees_receipt && strcmp(v->name, "void") == 0;
        if (c->op == ENVELOPE_PLAIN ||
            (strcmp(v->name, "updated") != 0 && strcmp(v->name, "seq") != 0))
            buf_put(&t->fields, removes ? &removed : v, sizeof *v);
    }
    /* A time that equals `updated` would not count as the order's. */
    put_rank(&t->fields, "updated", rank.time_ms + 1);
    put_rank(&t->fields, "seq", (int64_t)rank.seq);
    e->fields = (const void *)t->fields.data;
    e->n_fields = t->fields.len / sizeof *e->fields;
}

/* Traits have no `seq`, but a second has 2 * LAP moments. Offsets go round in its first half. In a
 * second during which a lap ends, they go on in the other half. */
static void stamp_values(struct table_stream *s, msec_t ms, uint64_t offset, struct oneid_event *e)
{
    int64_t second = ms / 1000;
    if (offset / LAP != s->lap) {
        s->lap_second = offset / LAP > s->lap ? s->last_second : 0;
        s->lap = offset / LAP;
    }
    s->last_second = second;
    uint32_t moment = (uint32_t)(offset % LAP) + (second == s->lap_second ? LAP : 0);
    e->ts_ms = second * 1000 + moment / MOMENTS_A_MS;
    e->order = 1 + moment % MOMENTS_A_MS;
    assert(e->ts_ms / 1000 == second);
}

/* The hash tells the messages of a recreated topic from the earlier ones. */
static void name_by_position(struct table *t, uint64_t offset, size_t row, uint64_t hash)
{
    const char *stream = t->stream->name;
    (void)snprintf(
        t->message_id, sizeof t->message_id, "%s/%" PRIu64 "/%zu/%08" PRIx32,
        strlen(stream) <= STREAM_SHOWN_MAX ? stream : "feed", offset, row,
        (uint32_t)hash64_seed(bytes_of_str(stream), hash + (uint64_t)t->stream->time_ms));
}

/* Dumps of one topic overlap, so a line's number does not name its message. */
static enum error_code name_by_content(struct table *t, uint64_t hash, struct error *err)
{
    uint64_t count;
    if (tally_add(&t->tally, hash, &count, err) != ERR_OK)
        return err->code;
    (void)snprintf(t->message_id, sizeof t->message_id, "change-%016" PRIx64 "-%" PRIu64, hash,
                   count);
    return ERR_OK;
}

static void drop_counted(struct table_event *out)
{
    struct oneid_event *e = &out->event;
    e->name = NULL;
    e->n_fields = e->n_lines = e->n_counters = e->n_spends = e->n_coupons = e->last_day.len = 0;
    out->sequel.counts = false;
    out->sequel.refunded.name = NULL;
}

/* All senders give one revision of a hold the same event. */
static void stamp_held(struct table *t, const struct envelope_held *held, const struct csv_event *e,
                       struct table_event *out)
{
    struct oneid_event *event = &out->event;
    out->sequel.hold_id = held->id;
    out->sequel.hold_check = held->check;
    out->sequel.hold_revision = held->rank.seq % 2 && t->map.hold[0] ? held->rank.seq / 2 : 0;
    out->sequel.number_eraser = held->number_eraser;
    if (held->lacks_lines)
        event->n_lines = 0;
    if (event->time.len == 0)
        event->ts_ms = held->order_ms;
    if (event->message_id.len > 0)
        return;
    if (t->map.n_key > 0)
        (void)snprintf(t->message_id, sizeof t->message_id, "csv-%016" PRIx64 "-1", e->hash);
    else
        (void)snprintf(t->message_id, sizeof t->message_id, "held-%016" PRIx64 "-%" PRIu64,
                       held->id, held->rank.seq);
    event->message_id = oneid_str_of(t->message_id);
}

/* An id that would be too long is replaced by its hash. */
enum error_code change_name_per_table(struct table *t, struct table_event *out, struct error *err)
{
    struct oneid_str *id = &out->event.message_id;
    char named[sizeof t->message_id];
    if (t->map.message_ids != COLUMN_IDS_PER_TABLE || !out->sequel.counts || out->is_record)
        return ERR_OK;
    const char *table = t->pattern || !t->envelope ? t->pattern : envelope_table_name(t->envelope);
    if (!table)
        return error_set(err, ERR_CONFIG, CHANGE_LACKS_TABLE);
    struct bytes own = bytes_of(id->data, id->len);
    uint64_t seed = hash64(bytes_of_str(table));
    if (snprintf(named, sizeof named, "%s/%.*s", table, (int)id->len, id->data) > MESSAGE_ID_MAX)
        (void)snprintf(named, sizeof named, "table-%016" PRIx64 "%016" PRIx64,
                       hash64_seed(own, seed), hash64_seed(own, ~seed));
    /* The cluster refuses a junk id, such as a rounded number, only if it sees it whole. */
    if (!schema_is_junk_message_id(own))
        *id = oneid_str_of(memcpy(t->message_id, named, strlen(named) + 1));
    return ERR_OK;
}

enum error_code change_stamp(struct table *t, const struct csv_row *row, const struct csv_event *e,
                             struct table_event *out, struct error *err)
{
    const struct envelope_change *c = row->change;
    struct oneid_event *event = &out->event;
    uint64_t offset = t->stream->offset + row->line;
    out->sequel.mapping = 0;
    out->sequel.has_seq = true;
    out->sequel.frees_receipt = c->frees_receipt;
    event->is_backfill = c->op == ENVELOPE_SNAPSHOT;
    if (!out->sequel.counts && c->op != ENVELOPE_PLAIN) /* these stay when the row changes */
        event->time = event->message_id = (struct oneid_str){0};
    if (c->has_counted) {
        drop_counted(out);
        event->message_id.len = 0;
    } else if (e->record) {
        rank_record(t, row, event);
    }
    if (c->held.check) {
        stamp_held(t, &c->held, e, out);
        return ERR_OK;
    }
    msec_t ms = envelope_time(c, t->stream->time_ms);
    if (event->time.len == 0 && ms > 0)
        stamp_values(t->stream, ms, offset, event);
    out->sequel.is_insert = c->op == ENVELOPE_INSERT && c->time_ms > 0;
    out->sequel.may_reuse_id = !e->record && event->n_counters + event->n_spends > 0 &&
                               (event->message_id.len > 0 || t->map.n_key > 0) &&
                               (event->time.len > 0 || out->sequel.is_insert);
    if (event->message_id.len > 0)
        return change_name_per_table(t, out, err);
    uint64_t hash = c->hash + (out->sequel.counts ? 0 : t->map_hash);
    /* Release 0.6 skipped deletes, so its inserts opened nobody. A rewind must apply both. */
    hash += c->is_of_account && c->op == ENVELOPE_INSERT;
    if (out->sequel.counts && t->map.n_key > 0) /* as in a file of the table */
        (void)snprintf(t->message_id, sizeof t->message_id, "csv-%016" PRIx64 "-1", e->hash);
    else if (t->stream->name)
        name_by_position(t, offset, c->row, hash);
    else if (name_by_content(t, hash_u64(hash + c->row), err) != ERR_OK)
        return err->code;
    event->message_id = oneid_str_of(t->message_id);
    return t->map.n_key > 0 ? change_name_per_table(t, out, err) : ERR_OK;
}

/* A time tells the router that the cells are news, and are only to be remembered. Flink writes an
 * update as a delete and an insert, both without a time. */
void change_mark_cells(struct table *t, const struct csv_row *row, struct table_event *out)
{
    const struct envelope_change *c = row->change;
    struct oneid_event *e = &out->event;
    const bool is_news = row->before || out->sequel.is_insert;
    if (out->sequel.counts || c->has_counted || (c->is_of_address && is_news) || e->time.len > 0)
        return;
    e->is_listed |= EVENT_IS_LIST_ROW;
    if (e->ts_ms == 0 || !is_news)
        return;
    (void)snprintf(t->time, sizeof t->time, "%" PRId64, e->ts_ms);
    e->time = oneid_str_of(t->time);
    e->ts_ms = 0;
}

/* A closing has left no phone current. Of two phones in a row, only the mapping can choose one. */
static void state_current(struct table *t, struct oneid_event *e)
{
    t->current.len = 0;
    buf_put(&t->current, e->current, e->n_current * sizeof *e->current);
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->n_ids; id++) {
        size_t n = 0;
        for (size_t i = 0; i < e->n_ids; i++)
            n += strcmp(e->ids[i].ns, id->ns) == 0;
        if (n == 1 && !oneid_find_identity(e->current, e->n_current, id->ns) &&
            schema_namespace_by_name(t->map.schema, bytes_of_str(id->ns))->keeps_newest)
            buf_put(&t->current, id, sizeof *id);
    }
    e->current = (const void *)t->current.data;
    e->n_current = t->current.len / sizeof *e->current;
}

void change_follow_account(struct table *t, const struct csv_row *row, struct table_event *out)
{
    static const struct oneid_str CLOSED = {ENVELOPE_CLOSED, sizeof ENVELOPE_CLOSED - 1};
    const struct envelope_change *c = row->change;
    struct oneid_event *e = &out->event;
    if (c->op == ENVELOPE_DELETE && !column_map_counts(&t->map)) {
        out->had = e->ids;
        out->n_had = e->n_ids;
        e->n_ids = 0;
        e->tags_add = &CLOSED;
        e->n_tags_add = c->is_of_account;
        return;
    }
    const bool is_new = c->is_of_account && c->op == ENVELOPE_INSERT && c->time_ms > 0;
    out->account = is_new ? TABLE_ACCOUNT_IS_NEW : 0;
    for (size_t i = 0; c->is_of_account && i < t->map.n_columns; i++)
        out->account |= t->map.columns[i].is_closed ? TABLE_ACCOUNT_MAY_CLOSE : 0;
    if (!out->account || table_has_closed(e->tags_add, e->n_tags_add))
        return;
    const bool says_open = table_has_closed(e->tags_remove, e->n_tags_remove);
    if (is_new || (says_open && row->before))
        state_current(t, e);
    if (!is_new || says_open)
        return;
    t->tags.len = 0;
    buf_put(&t->tags, e->tags_remove, e->n_tags_remove++ * sizeof CLOSED);
    buf_put(&t->tags, &CLOSED, sizeof CLOSED);
    e->tags_remove = (const void *)t->tags.data;
}

bool table_has_closed(const struct oneid_str *tags, size_t n)
{
    while (n > 0 && !bytes_equal(bytes_of_str_of(tags[n - 1]), bytes_of_str(ENVELOPE_CLOSED)))
        n--;
    return n > 0;
}
