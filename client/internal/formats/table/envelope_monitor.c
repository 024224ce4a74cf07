#include "csv_cell.h"
#include "csv_internal.h"
#include "envelope_internal.h"

#include <base/coded.h>
#include <base/hash.h>

#include <assert.h>
#include <stdio.h>

static void raise_to(msec_t *ms, msec_t other_ms)
{
    *ms = other_ms > *ms ? other_ms : *ms;
}

struct dotted {
    char text[2 * KEY_SHOWN_MAX + 2];
};

/* Either may be NULL. */
static struct dotted join(const char *outer, const char *inner)
{
    struct dotted name;
    (void)snprintf(name.text, sizeof name.text, "%s%s%s", document_show(outer ? outer : "").text,
                   outer && inner ? "." : "", document_show(inner ? inner : "").text);
    return name;
}

static bool source_says(const struct envelope_frame *f, const char *key, const char *word)
{
    const struct tree *payload = tree_object_get(f->document.root, "payload");
    const struct tree *source = tree_object_get(payload ? payload : f->document.root, "source");
    const char *text = tree_string_value(tree_object_get(source, key));
    return text && strcmp(text, word) == 0;
}

/* --- messages --- */

/* MySQL stamps a statement when it begins, and logs it when it commits. */
static msec_t rank(struct envelope_monitor *m, msec_t own_ms)
{
    msec_t *latest_ms = m->at.latest_ms, limit_ms = own_ms + ENVELOPE_RAISE_MAX_MS;
    if (m->at.sent_ms > 0 && *latest_ms - MSEC_PER_DAY > m->at.sent_ms)
        *latest_ms = 0; /* one wrong time must not stay the latest for good */
    if (*latest_ms == 0 && m->former_own_ms <= limit_ms)
        *latest_ms = m->former_latest_ms; /* this file continues the one before */
    m->own_ms = own_ms;
    raise_to(latest_ms, own_ms);
    msec_t rank_ms = *latest_ms < limit_ms ? *latest_ms : limit_ms;
    assert(rank_ms >= own_ms);
    return rank_ms;
}

/* A row of an incremental snapshot is newer than the changes before it, and older than those after
 * it. Its own stamp is the connector's clock, which may be far ahead of the log. */
static void rank_incremental(const struct envelope_monitor *m, struct envelope_frame *f)
{
    msec_t latest_ms = *m->at.latest_ms, limit_ms = f->time_ms + ENVELOPE_RAISE_MAX_MS;
    if (source_says(f, "snapshot", "incremental")) /* envelope_time takes the day off again */
        raise_to(&f->time_ms, (latest_ms < limit_ms ? latest_ms : limit_ms) + MSEC_PER_DAY);
}

static void note_skipped(struct envelope_monitor *m, const struct envelope_frame *f)
{
    struct dotted name = join(f->database, f->table);
    size_t len = strlen(m->skipped), name_len = strlen(name.text);
    m->n_skipped++;
    raise_to(&m->skipped_ms, m->at.sent_ms);
    for (const char *at = m->skipped; *at && (at = strstr(at, name.text)); at++) {
        if ((at == m->skipped || at[-1] == ' ') && (at[name_len] == ',' || !at[name_len]))
            return;
    }
    if (len + 2 + name_len < sizeof m->skipped)
        (void)snprintf(m->skipped + len, sizeof m->skipped - len, "%s%s", len ? ", " : "",
                       name.text);
}

/* Debezium writes a tombstone after each delete. Compaction keeps only the tombstone. */
static void match_tombstone(struct envelope_monitor *m, struct bytes text)
{
    bool is_blank_line = m->at.sent_ms == 0 && (text.len == 0 || text.data[0] <= ' ');
    if (*m->at.n_deletes > 0)
        --*m->at.n_deletes;
    else if (m->offset != m->at.first && !is_blank_line)
        m->warn(m->ctx, FEED_WARNING_LOST_DELETE, "");
}

void envelope_monitor_take(struct envelope_monitor *m, struct envelope_frame *f, struct bytes text,
                           uint64_t line, bool is_mapped)
{
    if (!m)
        return;
    m->offset = m->at.offset + line;
    if (f->skip == ENVELOPE_SKIP_TOMBSTONE && f->format == ENVELOPE_DEBEZIUM)
        match_tombstone(m, text);
    if (f->skip == ENVELOPE_SKIP_ROLLBACK)
        m->warn(m->ctx, FEED_WARNING_ROLLBACK, "");
    *m->at.n_deletes += f->op == ENVELOPE_DELETE;
    if (f->skip < ENVELOPE_SKIPS || f->problem)
        return;
    bool is_change = f->time_ms > 0 && f->op != ENVELOPE_SNAPSHOT;
    if (is_change) {
        raise_to(&m->sent_ms, m->at.sent_ms);
        raise_to(&m->changed_ms, f->time_ms < m->at.sent_ms ? f->time_ms : m->at.sent_ms);
    }
    if (!is_mapped) {
        note_skipped(m, f);
        return;
    }
    m->has_taken = true;
    m->n_skipped = 0;
    m->skipped[0] = '\0';
    raise_to(&m->taken_ms, m->at.sent_ms);
    if (is_change)
        f->time_ms = rank(m, f->time_ms);
    else if (f->time_ms > 0)
        rank_incremental(m, f);
}

void envelope_monitor_rewind(struct envelope_monitor *m)
{
    if (!m)
        return;
    *m->at.latest_ms = 0;
    *m->at.n_deletes = 0;
    memset(m->homes, 0, sizeof m->homes);
}

/* --- rows --- */

static bool has_only(struct bytes cell, const char *characters)
{
    for (size_t i = 0; i < cell.len; i++) {
        if (!strchr(characters, cell.data[i]))
            return false;
    }
    return true;
}

/* Resharding copies an order, and then deletes the original. Only a hold remembers every copy. */
static bool may_have_moved(struct envelope_monitor *m, const struct envelope_frame *f,
                           const struct csv_events *e, const struct csv_row *row, bool is_sharded)
{
    const struct schema_event *event = csv_event_of(e, row);
    struct bytes key = csv_key_of(e, event, row);
    if (key.len == 0 || !f->table || e->map->hold[0])
        return false;
    uint64_t seed = hash64_seed(csv_refund_of(e, row), hash64(csv_role_value(e, row, COLUMN_ID)));
    uint64_t order = hash64_seed(key, seed + event->id + csv_scope_hash(e, event, row));
    struct envelope_home *home = &m->homes[order % ENVELOPE_RECENT];
    const bool is_known = home->order == order, is_delete = f->op == ENVELOPE_DELETE;
    const bool is_elsewhere =
        is_known && !home->is_deleted && home->table != envelope_frame_table(f);
    if (is_delete && (is_known ? is_elsewhere : is_sharded))
        return true;
    *home = (struct envelope_home){order, is_elsewhere ? 0 : envelope_frame_table(f), is_delete};
    return false;
}

static bool had_other(struct envelope_monitor *m, uint64_t owner, uint64_t table)
{
    struct envelope_home *home = &m->homes[owner % ENVELOPE_RECENT];
    if (home->order != owner)
        *home = (struct envelope_home){.order = owner, .table = table};
    return home->table != table;
}

/* One pattern gives its tables the same ids. That is safe for shards that part the people. */
static bool may_share_ids(struct envelope_monitor *m, const struct envelope_frame *f,
                          const struct csv_events *e, const struct csv_row *row)
{
    const struct column_map *map = e->map;
    struct bytes id = csv_role_value(e, row, COLUMN_ID);
    bool brings_ids = map->n_key > 0 || e->first_of[COLUMN_MESSAGE_ID] < e->n_places;
    bool counts = csv_event_of(e, row) || e->first_of[COLUMN_ADD] < e->n_places ||
                  e->first_of[COLUMN_SPEND] < e->n_places;
    if (!brings_ids || !counts || id.len == 0 || !f->table ||
        map->message_ids == COLUMN_IDS_SHARED || column_map_has_key(map))
        return false;
    return (had_other(m, hash_u64((uintptr_t)map), envelope_frame_stem(f)) ||
            had_other(m, hash64_seed(id, (uintptr_t)map), envelope_frame_table(f))) &&
           !column_map_accepts(map, "shared_ids", NULL);
}

/* For a NOT NULL column that PostgreSQL has left out, Debezium writes the zero of its type. */
static bool is_blank(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    if (i >= e->n_places)
        return true;
    struct bytes cell = row->cells[i];
    return has_only(cell, "0.") || csv_cell_take(&cell, "1970-01-01");
}

/* A guest's order has no buyer either, but it has an amount or a time. */
static bool has_only_primary_key(const struct csv_events *e, const struct csv_row *row)
{
    bool has_buyer = false;
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++)
        has_buyer |= csv_role_at(e, i) == COLUMN_ID && !is_blank(e, row, i);
    return (!has_buyer || is_blank(e, row, csv_key_place(e, csv_event_of(e, row)))) &&
           is_blank(e, row, csv_place_of(e, COLUMN_FIELD, "amount")) &&
           is_blank(e, row, e->first_of[COLUMN_TIME]);
}

/* A member's row needs no old one. */
static bool lacks_old_row(const struct envelope_frame *f, const struct csv_events *e,
                          const struct csv_row *row)
{
    if (f->format != ENVELOPE_DEBEZIUM)
        return false;
    if (f->op == ENVELOPE_DELETE)
        return has_only_primary_key(e, row) && !source_says(f, "connector", "mysql");
    return f->op == ENVELOPE_UPDATE && !f->old &&
           (csv_event_of(e, row) || e->first_of[COLUMN_ADD] < e->n_places ||
            e->first_of[COLUMN_SPEND] < e->n_places);
}

/* If a producer repeats old messages, each ranks a minute after its own time, and these times step
 * back again. So a change is also compared with the earlier ones of its order. */
static msec_t rank_in_record(struct envelope_monitor *m, const struct envelope_frame *f,
                             uint64_t record)
{
    if (f->time_ms == 0 || f->op == ENVELOPE_SNAPSHOT)
        return f->time_ms;
    struct envelope_recent *last = &m->recent[record % ENVELOPE_RECENT];
    bool follows = last->record == record && last->offset <= m->offset;
    if (!follows || last->rank_ms <= f->time_ms) {
        msec_t own_ms = follows && last->own_ms > m->own_ms ? last->own_ms : m->own_ms;
        *last = (struct envelope_recent){record, m->offset, own_ms, f->time_ms};
        return f->time_ms;
    }
    if (last->own_ms - m->own_ms <= ENVELOPE_RAISE_MAX_MS)
        return last->rank_ms;
    if (f->op != ENVELOPE_INSERT) /* that can only be a copy */
        m->warn(m->ctx, FEED_WARNING_OUT_OF_ORDER, join(f->database, f->table).text);
    return f->time_ms;
}

static msec_t rank_in_order(struct envelope_monitor *m, const struct envelope_frame *f,
                            const struct csv_events *e, const struct csv_row *row)
{
    const struct schema_event *event = csv_event_of(e, row);
    struct bytes key = csv_key_of(e, event, row);
    if (key.len == 0)
        return f->time_ms;
    uint64_t seed = hash64_seed(csv_refund_of(e, row), (uint64_t)m->at.partition);
    uint64_t record = hash64_seed(key, seed + row->change->table + csv_scope_hash(e, event, row));
    return rank_in_record(m, f, record);
}

static enum csv_status demand_old_row(const struct envelope_frame *f, const struct column_map *map,
                                      struct complaint *why)
{
    if (column_map_accepts(map, "no_old_row", NULL))
        return CSV_ROW;
    (void)snprintf(
        why->reason, sizeof why->reason,
        CODED(envelope_lacks_old_row,
              "a change of '%s' lacks its old row; give the table REPLICA IDENTITY FULL, "
              "and pass the earlier changes with accept: {no_old_row: yes}"),
        document_show(f->table ? f->table : "").text);
    return CSV_FAILED;
}

enum csv_status envelope_monitor_check_item(struct envelope_monitor *m,
                                            const struct envelope_frame *f,
                                            const struct column_map *map, uint64_t item,
                                            msec_t *time_ms, struct complaint *why)
{
    if (!m)
        return CSV_ROW;
    *time_ms = rank_in_record(m, f, item + (uint64_t)m->at.partition);
    return f->format == ENVELOPE_DEBEZIUM && f->op == ENVELOPE_UPDATE && !f->old
               ? demand_old_row(f, map, why)
               : CSV_ROW;
}

enum csv_status envelope_monitor_check(struct envelope_monitor *m, const struct envelope_frame *f,
                                       struct csv_events *e, const struct csv_row *row,
                                       bool is_sharded, msec_t *time_ms, struct complaint *why)
{
    if (!m)
        return CSV_ROW;
    *time_ms = rank_in_order(m, f, e, row);
    if (lacks_old_row(f, e, row)) {
        if (demand_old_row(f, e->map, why) != CSV_ROW)
            return CSV_FAILED;
        if (f->op == ENVELOPE_DELETE && csv_outcome_of(e, row) != CSV_LEFT_OUT) {
            *why = (struct complaint){
                .reason = CODED(envelope_delete_incomplete,
                                "the delete has only the primary key, so its order still "
                                "counts; give the table REPLICA IDENTITY FULL")};
            return CSV_REFUSED;
        }
    }
    if (may_have_moved(m, f, e, row, is_sharded))
        (void)snprintf(
            why->reason, sizeof why->reason,
            CODED(envelope_order_moved,
                  "'%s' deletes an order that another table may still have; add 'hold: NAME' "
                  "to the mapping, and read again from before the order was copied"),
            document_show(f->table).text);
    else if (may_share_ids(m, f, e, row))
        (void)snprintf(
            why->reason, sizeof why->reason,
            CODED(envelope_ids_shared,
                  "'%s' and another table of its pattern may have the same ids; give each "
                  "its own pattern, or if no id is in both, add accept: {shared_ids: yes}"),
            document_show(f->table).text);
    else
        return CSV_ROW;
    return CSV_FAILED;
}
