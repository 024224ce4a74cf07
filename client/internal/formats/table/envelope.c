/* Decides which rows of a message are read, and which records they void. */
#include "csv_cell.h"
#include "envelope_holds.h"
#include "holding_internal.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <base/hash.h>
#include <formats/csv_look.h>

#include <assert.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

enum { ARENA_KEPT = 1 << 20, TABLE_NAME_MAX = 512 };

struct mapped_table {
    struct buf pattern; /* with a NUL; empty: any */
    uint64_t only;      /* without a pattern: a hash of the first table's name */
    size_t number;
    struct envelope_head head;
    struct csv_events *events; /* NULL: not bound yet */
    /* Of the first table that has fitted: hashes of its name without digits, and of its columns. */
    uint64_t stem, shape;
    struct shown name;
    uint64_t home;                /* a hash of its whole name */
    bool is_sharded;              /* another one has fitted too */
    bool has_accounts, has_links; /* in a feed: members' accounts; other rows with two identities */
    bool has_phone;               /* or another identity with `over_limit: newest` */
    char primary[COLUMN_NAME_MAX + 1];
    /* With `hold`; else NULL. */
    struct envelope_items *items;
    struct holding_table *held;
    envelope_rank_cb rank;
    const void *rank_ctx;
    struct mapped_table *next;
};

struct envelope {
    enum envelope_format format;
    struct mapped_table *first, *last;
    uint64_t skipped[ENVELOPE_SKIPS];
    struct envelope_monitor *monitor; /* may be NULL */

    /* Of the current message. */
    struct bytes text;
    uint64_t line;
    bool is_unread;
    struct arena arena;
    struct arena_mark parsed; /* the cells of one row follow it */
    struct envelope_frame frame;
    struct mapped_table *table; /* NULL: it has no rows to read */
    size_t next_row;
    struct envelope_change change;
    struct csv_row former; /* a void, or the version after a removal; without cells: none is due */
    bool is_of_items;

    struct holding holding;
    struct holding_file file;
    bool is_tagged, has_accounts;
    uint64_t tag;
};

const char *envelope_skip_name(enum envelope_skip skip)
{
    static const char *const NAMES[ENVELOPE_SKIPS] = {"ddl",    "tombstone", "control", "table",
                                                      "delete", "update",    "rollback"};
    assert(skip < ENVELOPE_SKIPS);
    return NAMES[skip];
}

struct envelope *envelope_open(enum envelope_format format)
{
    struct envelope *v = zalloc_or_abort(sizeof *v);
    v->format = format;
    return v;
}

void envelope_close(struct envelope *v)
{
    if (!v)
        return;
    for (struct mapped_table *t = v->first, *next; t; t = next) {
        next = t->next;
        buf_free(&t->pattern);
        envelope_head_close(&t->head);
        envelope_items_close(t->items);
        free(t->held);
        free(t);
    }
    holding_file_reset(&v->file, &v->holding);
    arena_close(&v->arena);
    free(v);
}

void envelope_set_monitor(struct envelope *v, struct envelope_monitor *m)
{
    v->monitor = m;
}

/* --- tables --- */

void envelope_add_table(struct envelope *v, const char *pattern)
{
    struct mapped_table *t = zalloc_or_abort(sizeof *t);
    if (pattern)
        buf_put(&t->pattern, pattern, strlen(pattern) + 1);
    t->number = v->last ? v->last->number + 1 : 0;
    *(v->last ? &v->last->next : &v->first) = t;
    v->last = t;
}

static enum error_code check_orders(const struct column_map *map, struct error *err)
{
    const struct schema *s = map->schema;
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        if ((c->role == COLUMN_LINE || c->is_per_line) && !column_is_made(c) &&
            !strchr(c->name, '.'))
            return error_set(
                err, ERR_CONFIG,
                "'%s' is mapped as a line, but each row replaces its whole order; "
                "send lines as a JSON array, or add 'items' (docs/reference/envelopes.md#lines)",
                c->name);
    }
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        if (e->key && (e == map->event || column_map_find(map, COLUMN_EVENT)) &&
            schema_any_field_by_name(e, bytes_of_str("seq")))
            return error_set(err, ERR_CONFIG,
                             "the event '%s' declares a field 'seq', so its changes cannot be "
                             "ranked; give that field another name",
                             e->name);
    }
    return ERR_OK;
}

/* A file's check finds these by the columns' names. */
static enum error_code check_names(const struct column_map *map, struct error *err)
{
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        if (column_is_unscaled_money(map, c) &&
            (csv_look_name(bytes_of_str(c->name)) & CSV_NAME_CENTS) &&
            !column_map_accepts(map, "in_cents", c->name))
            return error_set(err, ERR_CONFIG,
                             "'%s' is in cents by its name; add scale: {%s: 0.01}, or 1 for "
                             "whole units",
                             c->name, c->name);
    }
    return csv_zone_is_misnamed(map)
               ? error_set(err, ERR_CONFIG,
                           "the time is in UTC by its name; add timezone: UTC, or else the "
                           "table's zone")
               : ERR_OK;
}

/* A table with a phone, but without `current`, may hold addresses. Its deletes are skipped. */
static void classify_members(struct envelope *v, struct mapped_table *t,
                             const struct column_map *map)
{
    size_t n_ids = 0;
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        n_ids += c->role == COLUMN_ID;
        t->has_phone |= c->role == COLUMN_ID && c->ns->keeps_newest;
        t->has_accounts |= c->is_current || c->is_closed;
    }
    t->has_links = n_ids > 1 && !t->has_phone;
    v->has_accounts |= t->has_accounts;
}

enum error_code envelope_take_map(struct envelope *v, const struct column_map *map,
                                  struct error *err)
{
    struct mapped_table *t = v->last;
    if (envelope_holds_check(v->format, map, err) != ERR_OK ||
        (map->items.match.n ? envelope_items_open(&t->head, map, &t->items, err)
                            : envelope_head_map(&t->head, map, err)) != ERR_OK)
        return err->code;
    if (v->is_tagged && !map->into && !column_map_counts(map))
        classify_members(v, t, map);
    if (v->is_tagged && check_names(map, err) != ERR_OK)
        return err->code;
    if (v->is_tagged && column_map_risks_whole_refunds(map))
        return error_set(err, ERR_CONFIG, CSV_WHOLE_REFUNDS);
    if (column_map_risks_repeats(map))
        return error_set(err, ERR_CONFIG,
                         "nothing names the rows, so a row that the producer repeats would count "
                         "again; map their number as 'message_id', or add accept: {no_key: yes}");
    return column_map_has_key(map) ? check_orders(map, err) : ERR_OK;
}

struct csv_row envelope_head(const struct envelope *v)
{
    return (struct csv_row){.line = 1, .cells = v->last->head.names, .n_cells = v->last->head.n};
}

bool envelope_assumes_local(const struct envelope *v, size_t column)
{
    const struct envelope_head *h = &v->last->head;
    assert(column < h->n);
    return h->is_assumed_local[column] && h->uses[column] == ENVELOPE_AS_TIME;
}

const char *envelope_primary_key(const struct envelope *v)
{
    return v->last->primary;
}

const char *envelope_table_name(const struct envelope *v)
{
    const struct mapped_table *t = v->table ? v->table : v->last;
    return t->pattern.len > 0 ? (const char *)t->pattern.data : v->frame.table;
}

void envelope_bind(struct envelope *v, struct csv_events *events)
{
    assert(events->n_cells == v->last->head.n);
    v->last->events = events;
}

void envelope_explore(struct envelope *v, bool is_on)
{
    assert(!v->last->events);
    v->last->head.is_exploring = is_on;
}

static bool fits(const struct envelope_frame *f, const char *pattern)
{
    char name[TABLE_NAME_MAX];
    if (!pattern || !f->table)
        return true;
    if (!strchr(pattern, '.'))
        return fnmatch(pattern, f->table, 0) == 0;
    (void)snprintf(name, sizeof name, "%s.%s", f->database ? f->database : "", f->table);
    return fnmatch(pattern, name, 0) == 0;
}

static bool is_of(const struct envelope_frame *f, const struct mapped_table *t)
{
    return fits(f, (const char *)t->pattern.data);
}

/* Items come first, because a pattern such as order_* also fits order_item. May be NULL. */
static struct mapped_table *find_items(const struct envelope *v)
{
    struct mapped_table *t = v->frame.table ? v->first : NULL;
    while (t && !(t->items && fits(&v->frame, t->items->map.items.table)))
        t = t->next;
    return t;
}

/* A new column reaches the shards of a table one after another. */
static bool is_like_first(const struct envelope_frame *f, struct mapped_table *t)
{
    const struct tree *columns = tree_is_object(f->declared) ? f->declared : f->rows;
    uint64_t shape = 0;
    if (envelope_frame_table(f) == t->home)
        return true;
    const uint64_t stem = envelope_frame_stem(f);
    for (size_t i = 0; stem != t->stem && i < tree_object_size(columns); i++)
        shape += hash64(bytes_of_str(columns->items[i].key));
    t->is_sharded = t->home != 0;
    if (t->is_sharded)
        return stem == t->stem || shape == t->shape;
    t->home = envelope_frame_table(f);
    t->stem = stem;
    t->shape = shape;
    t->name = document_show(f->table);
    return true;
}

/* A feed may have read the other tables before its last start. */
static bool may_be_sharded(const struct envelope *v)
{
    const struct mapped_table *t = v->table;
    return t->is_sharded || (v->is_tagged && v->change.op == ENVELOPE_DELETE &&
                             strpbrk((const char *)t->pattern.data, "*?["));
}

/* `table` NULL: any of the database. */
static bool has_fitted(const char *pattern, const char *database, const char *table)
{
    const char *dot = pattern ? strchr(pattern, '.') : NULL;
    char outer[TABLE_NAME_MAX];
    if (table || !dot)
        return fits(&(struct envelope_frame){.database = database, .table = table}, pattern);
    (void)snprintf(outer, sizeof outer, "%.*s", (int)(dot - pattern), pattern);
    return fnmatch(outer, database, 0) == 0;
}

struct ending {
    const struct envelope *envelope;
    struct complaint *why;
};

/* No deletes come for its held rows, so they would outlast the delete in another table. */
static bool leaves_held_rows(void *ending, const char *database, const char *table)
{
    const struct ending *e = ending;
    for (const struct mapped_table *t = e->envelope->first; t; t = t->next) {
        const struct column_map *map = t->events ? t->events->map : NULL;
        if (!map || !map->hold[0] || map->keeps_deleted ||
            column_map_accepts(map, "dropped_tables", NULL) ||
            !(has_fitted((const char *)t->pattern.data, database, table) ||
              (t->items && has_fitted(map->items.table, database, table))))
            continue;
        (void)snprintf(
            e->why->reason, sizeof e->why->reason,
            CODED(envelope_table_gone,
                  "'%s' was dropped or renamed, but its rows are still held; give 'hold' a "
                  "new name, import an export, and add accept: {dropped_tables: yes}"),
            document_show(table ? table : database).text);
        return true;
    }
    return false;
}

static bool is_second_table(const struct envelope_frame *f, struct mapped_table *t)
{
    if (t->pattern.len > 0 || !f->table)
        return false;
    uint64_t hash = hash64(bytes_of_str(f->table)) | 1;
    t->only = t->only ? t->only : hash;
    return t->only != hash;
}

/* --- messages --- */

void envelope_take(struct envelope *v, struct bytes text, uint64_t line)
{
    v->text = text;
    v->line = line;
    v->is_unread = true;
    v->table = NULL;
    v->next_row = 0;
    v->former.cells = NULL;
    v->change = (struct envelope_change){0};
}

void envelope_rewind(struct envelope *v)
{
    holding_file_reset(&v->file, &v->holding);
    envelope_take(v, bytes_of(NULL, 0), 0);
    v->is_unread = false;
    memset(v->skipped, 0, sizeof v->skipped);
    envelope_monitor_rewind(v->monitor);
}

const uint64_t *envelope_skipped(const struct envelope *v)
{
    return v->skipped;
}

static enum csv_status say(struct complaint *why, enum csv_status status, const char *reason)
{
    (void)snprintf(why->reason, sizeof why->reason, "%s", reason);
    return status;
}

/* CSV_END: go on with its rows, if it has any. */
static enum csv_status open_message(struct envelope *v, struct complaint *why)
{
    struct envelope_frame *f = &v->frame;
    struct mapped_table *t = v->first;
    v->is_unread = false;
    arena_shrink(&v->arena, ARENA_KEPT);
    if (!envelope_frame_read(f, v->format, &v->arena, v->text, why))
        return strcmp(why->reason, COMPLAINT_NO_MEMORY) == 0 ? CSV_FAILED : CSV_REFUSED;
    struct mapped_table *with_items = find_items(v);
    v->is_of_items = with_items != NULL;
    t = with_items ? with_items : t;
    while (t && !with_items && !is_of(f, t))
        t = t->next;
    envelope_monitor_take(v->monitor, f, v->text, v->line, t != NULL);
    if ((f->skip == ENVELOPE_SKIP_DDL || f->skip == ENVELOPE_SKIP_CONTROL) &&
        envelope_ddl_ends(f, leaves_held_rows, &(struct ending){v, why}))
        return CSV_FAILED;
    if (f->skip < ENVELOPE_SKIPS || !t) {
        v->skipped[f->skip < ENVELOPE_SKIPS ? f->skip : ENVELOPE_SKIP_TABLE]++;
        return CSV_END;
    }
    if (f->problem)
        return say(why, CSV_REFUSED, f->problem);
    if (!f->table && t->next && v->format != ENVELOPE_ROWS)
        return say(
            why, CSV_REFUSED,
            CODED(envelope_no_table, "the message names no table; give its feed only one mapping"));
    if (!f->table && t->items)
        return say(why, CSV_REFUSED,
                   CODED(envelope_table_unclear,
                         "the message names no table, so it may be an order or an item; send the "
                         "messages of Canal or Debezium unchanged"));
    if (!with_items && is_second_table(f, t)) {
        (void)snprintf(why->reason, sizeof why->reason,
                       "'%s' is a second table; choose one with --table NAME, or --table 'NAME_*'",
                       document_show(f->table).text);
        return CSV_FAILED;
    }
    if (!with_items && f->table && t->events && t->events->has_keys && !is_like_first(f, t) &&
        !column_map_accepts(t->events->map, "mixed_tables", NULL)) {
        (void)snprintf(why->reason, sizeof why->reason,
                       CODED(envelope_tables_mixed,
                             "'%s' and '%s' have different columns; narrow the pattern, or if both "
                             "have orders, add accept: {mixed_tables: yes}"),
                       t->name.text, document_show(f->table).text);
        return CSV_FAILED;
    }
    if (!t->primary[0] && !with_items && tree_array_size(f->primary) == 1 &&
        tree_is_string(f->primary->items))
        (void)snprintf(t->primary, sizeof t->primary, "%s", f->primary->items->text);
    if (v->format == ENVELOPE_ROWS)
        envelope_cells_unflatten(&t->head, f);
    v->table = t;
    v->parsed = arena_mark(&v->arena);
    v->change = (struct envelope_change){
        .table = t->number, .time_ms = f->time_ms, .hash = hash64(v->text)};
    return CSV_END;
}

/* --- rows --- */

static struct csv_row empty_row(const struct envelope *v)
{
    return (struct csv_row){.line = v->line, .text = v->text, .change = &v->change};
}

static enum csv_status read_image(struct envelope *v, bool is_old, struct csv_row *row,
                                  struct complaint *why)
{
    struct csv_events *e = v->table->events;
    *row = empty_row(v);
    enum csv_status status =
        envelope_cells_read(&v->table->head, &v->frame, v->change.row, is_old, row, why);
    for (; e && row && status == CSV_ROW; row = row->next) {
        if (!csv_places_make(e, row))
            return say(why, CSV_FAILED, COMPLAINT_NO_MEMORY);
    }
    return status;
}

static bool counts(struct csv_events *e, const struct csv_row *row)
{
    enum csv_outcome outcome = csv_outcome_of(e, row);
    return outcome == CSV_COUNTED || outcome == CSV_REFUND;
}

/* With a changed identity it may still be one person. The void then loses to the new version. */
static bool replaces(struct csv_events *e, const struct csv_row *now, const struct csv_row *old)
{
    const struct schema_event *event = csv_event_of(e, old);
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        if (csv_role_at(e, i) == COLUMN_ID &&
            !bytes_equal(csv_value(e, old, i), csv_value(e, now, i)))
            return false;
    }
    enum csv_outcome outcome = csv_outcome_of(e, now);
    struct bytes refund = csv_refund_of(e, old); /* its time may be its id */
    return outcome != CSV_UNPAID && outcome != CSV_REFUND_NOT_MADE && outcome != CSV_LEFT_OUT &&
           event == csv_event_of(e, now) &&
           bytes_equal(csv_key_of(e, event, old), csv_key_of(e, event, now)) &&
           csv_scope_hash(e, event, old) == csv_scope_hash(e, event, now) &&
           bytes_equal(refund, csv_refund_of(e, now)) &&
           (refund.len == 0 ||
            bytes_equal(csv_role_value(e, old, COLUMN_TIME), csv_role_value(e, now, COLUMN_TIME)));
}

/* An old row that cannot be read was refused in its time. */
static enum csv_status compare_with_old(struct envelope *v, struct csv_row *now,
                                        struct complaint *why)
{
    struct csv_events *e = v->table->events;
    struct csv_row old = *now;
    if (!e->has_keys && !csv_event_of(e, now) && e->first_of[COLUMN_ADD] == e->n_places &&
        e->first_of[COLUMN_SPEND] == e->n_places) {
        const bool has_old =
            v->frame.old && read_image(v, true, &old, &(struct complaint){0}) == CSV_ROW;
        return !has_old || csv_update_compare(e, now, &old, why) ? CSV_ROW : CSV_FAILED;
    }
    enum csv_status status = v->frame.old ? read_image(v, true, &old, why) : CSV_ROW;
    if (status != CSV_ROW)
        return status == CSV_FAILED ? status : CSV_ROW;
    const uint64_t holder = csv_receipt_holder(e, &old);
    const bool leaves = holder && holder != csv_receipt_holder(e, now);
    if (!counts(e, &old) && !(leaves && csv_outcome_of(e, &old) == CSV_CANCELLED))
        return CSV_ROW;
    if (!csv_order_has_key(e, &old)) {
        const struct csv_event *was = csv_events_read(e, &old, why);
        v->change.has_counted =
            was && (was->event.name || was->event.n_counters + was->event.n_spends > 0);
        v->skipped[ENVELOPE_SKIP_UPDATE] += v->change.has_counted;
    } else if (!replaces(e, now, &old)) {
        v->change.frees_receipt = leaves;
        v->change.op = leaves ? ENVELOPE_FORMER : ENVELOPE_UPDATE;
        v->former = leaves ? *now : old;
        *now = leaves ? old : *now;
    }
    return CSV_ROW;
}

/* As the table has it, so 690.0 is 690. */
static struct bytes table_key_of(struct csv_events *e, const struct csv_row *row)
{
    struct bytes key = csv_role_value(e, row, COLUMN_KEY);
    return key.len > 0 ? csv_lookup_key(e, e->places[e->first_of[COLUMN_KEY]].column, key) : key;
}

/* A row of a look-up table that gets another key leaves its old one. */
static enum csv_status compare_keys(struct envelope *v, const struct csv_row *now,
                                    struct complaint *why)
{
    struct csv_events *e = v->table->events;
    struct csv_row old;
    enum csv_status status = v->frame.old ? read_image(v, true, &old, why) : CSV_END;
    struct bytes key = status == CSV_ROW ? table_key_of(e, &old) : bytes_of(NULL, 0);
    if (key.len == 0 || bytes_equal(key, table_key_of(e, now)))
        return status == CSV_FAILED ? status : CSV_ROW;
    if (e->map->deletes)
        v->former = old;
    else
        v->skipped[ENVELOPE_SKIP_DELETE]++;
    return CSV_ROW;
}

/* --- held rows --- */

enum error_code envelope_bind_hold(struct envelope *v, envelope_rank_cb rank, const void *ctx,
                                   struct error *err)
{
    struct mapped_table *t = v->last;
    t->rank = rank;
    t->rank_ctx = ctx;
    t->held = holding_bind(t->events);
    return t->held ? ERR_OK
                   : error_set(err, ERR_CONFIG,
                               "items: 'match' and 'key' must name columns of the two tables, and "
                               "no joined ones");
}

bool envelope_joins_by(const struct envelope *v, size_t column)
{
    return v->last->items && column < v->last->items->head.n;
}

struct holding *envelope_holding(struct envelope *v)
{
    return &v->holding;
}

void envelope_tag(struct envelope *v, uint64_t tag)
{
    v->is_tagged = true;
    v->tag = tag;
}

void envelope_use_cluster(struct envelope *v, struct envelope_cluster cluster)
{
    v->file.cluster = cluster;
}

bool envelope_flush(struct envelope *v)
{
    if (!v->file.batch)
        v->file.batch = holding_seal(&v->holding);
    return v->file.batch != NULL;
}

static enum csv_status read_item(struct envelope *v, bool is_old, struct csv_row *row,
                                 struct complaint *why)
{
    *row = empty_row(v);
    return envelope_cells_read(&v->table->items->head, &v->frame, v->change.row, is_old, row, why);
}

static struct holding_change change_of(const struct envelope *v, const struct csv_row *now)
{
    return (struct holding_change){.is_item = v->is_of_items,
                                   .table = envelope_frame_table(&v->frame),
                                   .now = now,
                                   .rank = v->table->rank(v->table->rank_ctx, now),
                                   .line = v->is_tagged ? v->tag : v->line,
                                   .text = v->is_tagged ? bytes_of(NULL, 0) : v->text};
}

/* CSV_END: it is in the batch. */
static enum csv_status hold_row(struct envelope *v, const struct csv_row *now,
                                struct complaint *why)
{
    const struct envelope_frame *f = &v->frame;
    struct csv_row old;
    enum csv_status status =
        f->old ? (v->is_of_items ? read_item : read_image)(v, true, &old, why) : CSV_END;
    if (status == CSV_FAILED)
        return status;
    struct holding_change change = change_of(v, now);
    change.old = status == CSV_ROW ? &old : NULL;
    const char *refusal = holding_add(&v->holding, v->table->held, &change);
    return refusal ? say(why, CSV_REFUSED, refusal) : CSV_END;
}

static enum csv_status hold_item(struct envelope *v, struct complaint *why)
{
    struct csv_row item;
    if (!v->table->held) /* the head is still being explored */
        return CSV_END;
    bool is_skipped = v->change.op == ENVELOPE_DELETE && v->table->events->map->keeps_deleted;
    v->skipped[ENVELOPE_SKIP_DELETE] += is_skipped;
    enum csv_status status = read_item(v, false, &item, why);
    if (status != CSV_ROW)
        return is_skipped ? CSV_END : status;
    arena_reset(&v->table->events->made);
    status = envelope_monitor_check_item(v->monitor, &v->frame, v->table->events->map,
                                         holding_item_hash(v->table->held, &item),
                                         &v->change.time_ms, why);
    return status == CSV_ROW ? hold_row(v, &item, why) : status;
}

/* --- the next row --- */

/* Most times are written at the moment that they name. Canal's old row has only what has changed.
 */
static bool check_zone(struct envelope *v, const struct csv_row *row, struct complaint *why)
{
    const struct envelope_frame *f = &v->frame;
    struct csv_events *e = v->table->events;
    const size_t i = e->first_of[COLUMN_TIME];
    const msec_t ms = f->time_ms || !v->monitor ? f->time_ms : v->monitor->at.sent_ms;
    if (i == e->n_places || ms == 0 || f->op == ENVELOPE_SNAPSHOT || f->op == ENVELOPE_DELETE ||
        (f->op != ENVELOPE_PLAIN && !column_map_counts(e->map)))
        return true;
    if (f->old) {
        const struct column *c = e->places[i].column;
        const char *name = c->n_parts ? c->parts[c->n_parts - 1] : c->name;
        const struct tree *was = tree_object_get(&f->old[v->change.row], name);
        const struct tree *now = tree_object_get(&f->rows[v->change.row], name);
        if (!was || (tree_integer_value(was) == tree_integer_value(now) &&
                     bytes_equal(bytes_of_str(tree_string_value(was)),
                                 bytes_of_str(tree_string_value(now)))))
            return true;
    }
    return csv_zone_check(e, row, ms, why);
}

/* Flink's delete, which has no time, may be half of an update. One in a sharded table may end a
 * move. A row that cannot be read was refused in its time. */
static bool deletes_member(struct envelope *v, const struct csv_row *row)
{
    const struct mapped_table *t = v->table;
    const struct column_map *map = t->events->map;
    if (v->change.op != ENVELOPE_DELETE || v->frame.time_ms == 0 ||
        !(t->has_accounts || (t->has_links && (v->has_accounts || map->says_deleted))) ||
        (map->says_deleted ? map->keeps_deleted : may_be_sharded(v)))
        return false;
    const struct csv_event *was = csv_events_read(t->events, row, &(struct complaint){0});
    return was && !was->is_unpaid;
}

/* CSV_END: this row is skipped. */
static enum csv_status read_row(struct envelope *v, struct csv_row *row, struct complaint *why)
{
    struct csv_events *e = v->table->events;
    arena_rewind(&v->arena, v->parsed);
    v->change.op = v->frame.op;
    v->change.row = v->next_row++;
    v->change.has_counted = false;
    v->change.is_of_account = v->table->has_accounts;
    v->change.is_of_address = v->has_accounts && v->table->has_phone && !v->table->has_accounts;
    if (v->is_of_items)
        return hold_item(v, why);
    if (!e)
        return read_image(v, false, row, why);
    arena_reset(&e->made);
    enum csv_status status = read_image(v, false, row, why);
    const struct schema_event *event = status == CSV_ROW ? csv_event_of(e, row) : NULL;
    if (status == CSV_ROW && deletes_member(v, row))
        return CSV_ROW;
    if (v->change.op == ENVELOPE_DELETE && !e->map->deletes &&
        (!e->has_keys || e->map->keeps_deleted || (event && !event->key))) {
        v->skipped[ENVELOPE_SKIP_DELETE]++;
        return CSV_END;
    }
    if (v->change.op == ENVELOPE_DELETE && v->frame.is_flattened && e->has_keys &&
        !e->map->says_deleted) {
        (void)snprintf(
            why->reason, sizeof why->reason,
            CODED(feed_deletes_unsaid,
                  "the mapping of '%s' must say what a delete means: add 'keep_deleted: true' "
                  "if old orders are archived, or 'keep_deleted: false' if it cancels the order"),
            document_show((const char *)v->table->pattern.data).text);
        return CSV_FAILED;
    }
    if (e->map->into)
        return status == CSV_ROW && v->change.op == ENVELOPE_UPDATE ? compare_keys(v, row, why)
                                                                    : status;
    if (status == CSV_ROW && !check_zone(v, row, why))
        return CSV_FAILED;
    if (status == CSV_ROW)
        status = envelope_monitor_check(v->monitor, &v->frame, e, row, may_be_sharded(v),
                                        &v->change.time_ms, why);
    if (status != CSV_ROW)
        return status;
    if (event && event->key && e->map->hold[0])
        return hold_row(v, row, why);
    return v->change.op == ENVELOPE_UPDATE ? compare_with_old(v, row, why) : CSV_ROW;
}

/* Under `refunds`, a row that is to be sent first gets its order's number in a batch. */
static enum csv_status hold_refund(struct envelope *v, enum csv_status status,
                                   const struct csv_row *row, struct complaint *why)
{
    struct csv_events *e = status == CSV_ROW ? v->table->events : NULL;
    if (!e || e->map->refunds.match.n == 0)
        return status;
    enum csv_outcome outcome = csv_outcome_of(e, row);
    if (outcome == CSV_UNPAID || outcome == CSV_LEFT_OUT || outcome == CSV_REFUND_NOT_MADE)
        return status;
    const struct holding_change change = change_of(v, row);
    const char *refusal = holding_add_refund(&v->holding, v->table->held, &change);
    return refusal ? say(why, CSV_REFUSED, refusal) : CSV_END;
}

/* CSV_END: the old row names nobody, as that of a guest who has now signed in. */
static enum csv_status give_former(struct envelope *v, struct csv_row *row, struct complaint *why)
{
    *row = v->former;
    v->former.cells = NULL;
    v->change.op = v->change.frees_receipt ? ENVELOPE_UPDATE : ENVELOPE_FORMER;
    v->change.frees_receipt = false;
    bool is_read = !envelope_is_gone(row) ||
                   csv_events_read(v->table->events, row, &(struct complaint){0}) != NULL;
    return hold_refund(v, is_read ? CSV_ROW : CSV_END, row, why);
}

enum csv_status envelope_next(struct envelope *v, struct csv_row *row, struct complaint *why)
{
    *row = empty_row(v);
    *why = (struct complaint){0};
    enum csv_status status = v->is_unread      ? open_message(v, why)
                             : v->former.cells ? give_former(v, row, why)
                                               : CSV_END;
    while (status == CSV_END && v->table && v->next_row < v->frame.n_rows) {
        status = hold_refund(v, read_row(v, row, why), row, why);
        if (status == CSV_END && v->former.cells)
            status = give_former(v, row, why);
    }
    if (status == CSV_FAILED && v->holding.open && v->file.cluster.put) /* nor are those settled */
        row->line = holding_first_line(v->holding.open);
    if (status != CSV_END || v->is_tagged)
        return status;
    if (holding_is_full(&v->holding))
        (void)envelope_flush(v);
    return holding_file_next(&v->file, &v->holding, row, why);
}
