/* Turns changed rows into puts. */
#include "csv_cell.h"
#include "holding_internal.h"

#include <base/alloc.h>
#include <base/hash.h>

#include <assert.h>

enum { ROW_BYTES_MAX = 256 << 10, PUT_BYTES = 128 << 10, CELL_BYTES = 8 };
enum { BATCH_BYTES = 1 << 20, REQUEST_BYTES = 512 << 10, EDIT_MS = 60000 };

/* --- tables --- */

static bool find_place(const struct csv_events *e, const char *prefix, const char *name, size_t *at)
{
    bool is_found = false;
    for (size_t i = 0; i < e->n_cells; i++) {
        struct bytes rest = e->places[i].name;
        if (!csv_cell_take(&rest, prefix))
            continue;
        if (bytes_equal(rest, bytes_of_str(name)) ||
            (!is_found && csv_cell_take(&rest, name) && rest.len == 0)) {
            *at = i;
            is_found = true;
        }
    }
    return is_found;
}

static uint64_t hash_name(struct bytes name)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < name.len; i++)
        hash = hash_u64(hash + csv_cell_lower(name.data[i]));
    return hash;
}

static void add_column(struct holding_columns *to, size_t place, struct bytes name)
{
    to->places[to->n] = place;
    to->hashes[to->n++] = (uint32_t)hash_name(name);
}

/* `own` are the columns of the row, and `order` those of the order. The address of a single column
 * of items has no seed, as release 0.5 has stored it. */
static bool bind_match(const struct csv_events *e, const char *prefix, const char *const *own,
                       const char *const *order, size_t n, struct holding_match *out)
{
    for (out->n = 0; out->n < n; out->n++) {
        out->seeds[out->n] = order ? hash_name(bytes_of_str(order[out->n])) : 0;
        if (!find_place(e, prefix, own[out->n], &out->places[out->n]))
            return false;
    }
    return true;
}

static bool bind_items(struct holding_table *t)
{
    const struct column_items *items = &t->events->map->items;
    for (size_t i = 0; i < items->n_key; i++) {
        if (!find_place(t->events, COLUMN_ITEMS, items->key[i], &t->key[i]))
            return false;
    }
    const struct column_match *m = &items->match;
    const char *const *seeds = m->n > 1 ? m->order : NULL;
    if (!bind_match(t->events, COLUMN_ITEMS, m->own, seeds, m->n, &t->item.match))
        return false;
    size_t first = t->item.match.places[0];
    if (t->item.n == 0) /* a held row needs a cell */
        add_column(&t->item, first, t->events->places[first].name);
    return bind_match(t->events, "", m->order, seeds, m->n, &t->order.match);
}

/* The numbers have holds of their own, also if the items match on the same columns. */
static bool bind_row_id(struct holding_table *t)
{
    const struct column_map *map = t->events->map;
    const struct column_match *m = &map->refunds.match;
    bool is_bound =
        m->n > 0 ? bind_match(t->events, "", m->own, m->order, m->n, &t->row_id)
                 : bind_match(t->events, "", map->row_id, map->row_id, map->n_row_id, &t->row_id);
    for (size_t i = 0; i < t->row_id.n; i++)
        t->row_id.seeds[i]++;
    return is_bound;
}

struct holding_table *holding_bind(struct csv_events *events)
{
    const struct column_map *map = events->map;
    struct holding_table *t = zalloc_or_abort(sizeof *t);
    t->events = events;
    t->seed = hash64(bytes_of_str(map->refunds.match.n > 0 ? map->refunds.hold : map->hold));
    t->has_items = map->items.match.n > 0;
    for (size_t i = 0; i < map->schema->n_events; i++) {
        const struct schema_event *e = &map->schema->events[i];
        if ((e == map->event || column_map_find(map, COLUMN_EVENT)) &&
            e->history_days > t->keep_days)
            t->keep_days = e->history_days;
    }
    for (size_t i = 0; i < events->n_cells; i++) {
        const struct csv_place *p = &events->places[i];
        struct bytes rest = p->name;
        bool is_read = p->column && (p->column->role != COLUMN_SKIP || p->column->n_values > 0);
        if (is_read || p->is_part || (p->is_key && map->n_key > 0))
            add_column(t->has_items && csv_cell_take(&rest, COLUMN_ITEMS) ? &t->item : &t->order, i,
                       p->name);
    }
    if ((!t->has_items || bind_items(t)) && bind_row_id(t))
        return t;
    free(t);
    return NULL;
}

/* --- hashes --- */

static uint64_t hash_key(const struct csv_events *e, const struct csv_row *row, uint64_t seed)
{
    const struct schema_event *event = csv_event_of(e, row);
    struct bytes refund = csv_refund_of(e, row);
    uint64_t hash = hash64_seed(csv_key_of(e, event, row),
                                seed + csv_scope_hash(e, event, row) + (event ? event->id : 0));
    if (refund.len == 0)
        return hash;
    hash = hash64_seed(refund, hash);
    return csv_refund_is_unnamed(refund) /* its time is its id */
               ? hash64_seed(csv_role_value(e, row, COLUMN_TIME), hash)
               : hash;
}

uint32_t holding_record(const struct csv_events *e, const struct csv_row *row)
{
    uint64_t hash = hash_key(e, row, 0);
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        if (csv_role_at(e, i) == COLUMN_ID)
            hash += hash64_seed(csv_value(e, row, i),
                                hash64(bytes_of_str(e->places[i].column->target)));
    }
    return (uint32_t)hash | 1;
}

/* An export may have 17.0 or '17 where a message has 17. It lives as long as the made cells. */
static struct bytes plain_text(const struct holding_table *t, struct bytes cell)
{
    const struct column_map *map = t->events->map;
    struct bytes text = csv_cell_text(cell, map->is_verbatim);
    if (map->is_verbatim)
        return text;
    return csv_cell_is_missing(text)
               ? bytes_of("", 0)
               : csv_cell_digits(text, map->notation.decimal, &t->events->made);
}

uint64_t holding_item_hash(const struct holding_table *t, const struct csv_row *row)
{
    uint64_t hash = t->seed;
    for (size_t i = 0; i < t->item.match.n; i++)
        hash = hash64_seed(row->cells[t->item.match.places[i]], hash);
    for (size_t i = 0; i < t->events->map->items.n_key; i++)
        hash = hash64_seed(row->cells[t->key[i]], hash);
    return hash | 1;
}

/* All 0: the row belongs to no hold. */
struct address {
    uint64_t id, check;
};

static struct address address_by(const struct holding_table *t, const struct holding_match *m,
                                 const struct csv_row *row)
{
    struct address at = {0};
    for (size_t i = 0; i < m->n; i++) {
        struct bytes value = plain_text(t, row->cells[m->places[i]]);
        if (value.len == 0)
            return (struct address){0};
        at.id += hash64_seed(value, t->seed + m->seeds[i]);
        at.check += hash64_seed(value, ~t->seed + m->seeds[i]);
    }
    return (struct address){at.id, at.check | 1};
}

static struct address address_of(const struct holding_table *t, bool is_item,
                                 const struct csv_row *row)
{
    if (!t->has_items)
        return (struct address){hash_key(t->events, row, t->seed),
                                hash_key(t->events, row, ~t->seed) | 1};
    return address_by(t, is_item ? &t->item.match : &t->order.match, row);
}

static bool is_same_address(struct address a, struct address b)
{
    return a.id == b.id && a.check == b.check;
}

/* --- rows --- */

struct adding {
    struct holding_batch *batch;
    const struct holding_table *table;
    const struct holding_change *change;
    const struct holding_columns *columns;
    enum envelope_op op;
};

static size_t measure_cells(const struct holding_columns *columns, const struct csv_row *rows)
{
    size_t bytes = 0;
    for (; rows; rows = rows->next) {
        for (size_t i = 0; i < columns->n; i++)
            bytes += CELL_BYTES + rows->cells[columns->places[i]].len;
    }
    return bytes;
}

static void *copy_of(const struct adding *a, const void *from, size_t size)
{
    void *to = holding_alloc(&a->batch->arena, size);
    return size ? memcpy(to, from, size) : to;
}

static Oneid__V1__HeldRow *new_row(const struct adding *a, Oneid__V1__HeldState state)
{
    const struct holding_change *c = a->change;
    Oneid__V1__HeldRow row = {GENERATED(held_row), .table = c->table,
                              .time_ms = (uint64_t)c->rank.time_ms, .seq = c->rank.seq,
                              .state = state};
    return copy_of(a, &row, sizeof row);
}

static Oneid__V1__HeldRow *copy_cells(const struct adding *a, const struct csv_row *rows)
{
    Oneid__V1__HeldRow *to = new_row(a, HELD(CELLS));
    size_t n_lines = 0, n = to->n_columns = a->columns->n;
    for (const struct csv_row *row = rows; row; row = row->next)
        n_lines++;
    to->columns = copy_of(a, a->columns->hashes, n * sizeof *to->columns);
    to->cells = holding_alloc(&a->batch->arena, n_lines * n * sizeof *to->cells);
    for (; rows; rows = rows->next) {
        for (size_t i = 0; i < n; i++) {
            struct bytes cell = rows->cells[a->columns->places[i]];
            to->cells[to->n_cells++] =
                (ProtobufCBinaryData){cell.len, copy_of(a, cell.data, cell.len)};
        }
    }
    return to;
}

/* --- groups --- */

static void take_origin(const struct adding *a, struct holding_group *g)
{
    struct holding_batch *b = a->batch;
    const struct holding_change *c = a->change;
    if (c->text.len > 0 && (b->text.len == 0 || b->text_line != c->line)) {
        b->text = bytes_of(copy_of(a, c->text.data, c->text.len), c->text.len);
        b->text_line = c->line;
    }
    g->change = *c->now->change;
    g->line = c->line;
    g->text = b->text;
}

static struct holding_group *new_group(struct holding_batch *b, struct address at)
{
    struct holding_group *g = holding_alloc(&b->arena, sizeof *g);
    g->put = (Oneid__V1__RowHoldPut){GENERATED(row_hold_put), .id = at.id, .check = at.check};
    *(b->last ? &b->last->next : &b->first) = g;
    b->last = g;
    b->n_groups++;
    return g;
}

/* Each change of the order has its own put. Otherwise a sale that is cancelled within the batch
 * would never be seen, and reports would depend on the feed's lag. */
static struct holding_group *group_at(const struct adding *a, struct address at)
{
    struct holding_batch *b = a->batch;
    struct holding_group **bucket = &b->buckets[at.id % HOLDING_BUCKETS], *g = *bucket;
    while (g && !is_same_address((struct address){g->put.id, g->put.check}, at))
        g = g->in_bucket;
    if (g && g->table == a->table && (a->change->is_item || !g->order) &&
        g->put.n_rows < ROW_HOLD_PUT_ROWS_MAX && g->bytes < PUT_BYTES)
        return g;
    g = new_group(b, at);
    g->put.keep_days = a->table->keep_days;
    g->table = a->table;
    g->is_snapshot = a->op == ENVELOPE_SNAPSHOT;
    take_origin(a, g);
    g->in_bucket = *bucket;
    *bucket = g;
    return g;
}

static struct holding_group *put_row(const struct adding *a, struct address at,
                                     Oneid__V1__HeldRow *row)
{
    struct holding_group *g = group_at(a, at);
    if (g->put.n_rows == g->room) {
        g->room = 2 * g->room + 4;
        Oneid__V1__HeldRow **rows = holding_alloc(&a->batch->arena, g->room * sizeof(void *));
        for (size_t i = 0; i < g->put.n_rows; i++)
            rows[i] = g->put.rows[i];
        g->put.rows = rows;
    }
    g->put.rows[g->put.n_rows++] = row;
    g->bytes += row->item.len + measure_cells(a->columns, a->change->now);
    g->is_snapshot &= a->op == ENVELOPE_SNAPSHOT;
    return g;
}

/* A deleted item whose key is `len` zeros, which no real one has. */
static struct holding_group *put_mark(const struct adding *a, struct address at, size_t len,
                                      uint64_t table, struct envelope_rank rank)
{
    Oneid__V1__HeldRow row = {GENERATED(held_row),
                              .table = table,
                              .state = HELD(DELETED),
                              .item = {len, holding_alloc(&a->batch->arena, len)},
                              .time_ms = (uint64_t)rank.time_ms,
                              .seq = rank.seq};
    return put_row(a, at, copy_of(a, &row, sizeof row));
}

/* See row_hold_start. */
static void put_start(const struct adding *a, struct address at, struct envelope_rank rank)
{
    if (!group_at(a, at)->has_start)
        put_mark(a, at, 1, 0, rank)->has_start = true;
}

/* --- items --- */

enum { KEY_BYTES_MAX = 512 };

/* Empty: it has no value, or is too long. */
static struct bytes key_of_item(const struct adding *a, const struct csv_row *row)
{
    uint8_t key[KEY_BYTES_MAX];
    size_t len = 0, n = a->table->events->map->items.n_key;
    for (size_t i = 0; i < n; i++) {
        struct bytes cell = plain_text(a->table, row->cells[a->table->key[i]]);
        if (cell.len >= sizeof key - len)
            return bytes_of(NULL, 0);
        if (cell.len > 0)
            memcpy(key + len, cell.data, cell.len);
        len += cell.len;
        key[len++] = '\0';
    }
    return len > n ? bytes_of(copy_of(a, key, len), len - 1) : bytes_of(NULL, 0);
}

static void delete_item(const struct adding *a, struct address at, struct bytes key)
{
    Oneid__V1__HeldRow *row = new_row(a, HELD(DELETED));
    row->item = binary_of_bytes(key);
    if (at.check && key.len > 0)
        (void)put_row(a, at, row);
}

/* For a column that PostgreSQL has left out, Debezium writes null, or the zero of its type. */
static bool is_blank(struct bytes cell)
{
    while (csv_cell_take(&cell, "0") || csv_cell_take(&cell, "."))
        ;
    return cell.len == 0;
}

static bool has_only_key(const struct adding *a, const struct csv_row *row)
{
    for (size_t i = 0; i < a->columns->n; i++) {
        if (!is_blank(row->cells[a->columns->places[i]]))
            return false;
    }
    bool lacks_match = false;
    for (size_t i = 0; i < a->columns->match.n; i++)
        lacks_match |= is_blank(row->cells[a->columns->match.places[i]]);
    return lacks_match;
}

static const char BAD_KEY[] =
    "the item's key is empty, or has over 500 bytes; give its primary key as 'key' under 'items'";

static const char *add_item(const struct adding *a)
{
    const struct holding_change *c = a->change;
    struct address at = address_of(a->table, true, c->now),
                   was = c->old ? address_of(a->table, true, c->old) : at;
    struct bytes key = key_of_item(a, c->now), old_key = c->old ? key_of_item(a, c->old) : key;
    if (key.len == 0)
        return BAD_KEY;
    if (a->op == ENVELOPE_DELETE && has_only_key(a, c->now))
        return "the deleted item names no order, so its line still counts; give the table REPLICA "
               "IDENTITY FULL";
    if (!is_same_address(at, was) || !bytes_equal(key, old_key))
        delete_item(a, was, old_key);
    if (a->op == ENVELOPE_DELETE) {
        delete_item(a, at, key);
    } else if (at.check) {
        Oneid__V1__HeldRow *row = copy_cells(a, c->now);
        row->item = binary_of_bytes(key);
        put_row(a, at, row)->put.knows_items |=
            a->op != ENVELOPE_UPDATE || !is_same_address(at, was);
        if (a->op == ENVELOPE_SNAPSHOT && c->table) /* above the start of an insert */
            put_start(a, at, (struct envelope_rank){.seq = 1});
    }
    return NULL;
}

/* --- orders --- */

/* By its cells, also if it is deleted. */
static enum csv_outcome outcome_of(struct csv_events *e, struct csv_row row)
{
    row.change = NULL;
    return csv_outcome_of(e, &row);
}

/* Read as a void, the row needs only what names its record. May be NULL. */
static const struct oneid_event *read_as_void(const struct adding *a, struct csv_row row)
{
    static const struct envelope_change AS_VOID = {.op = ENVELOPE_FORMER};
    struct complaint unused;
    row.change = &AS_VOID;
    const struct csv_event *read = csv_events_read(a->table->events, &row, &unused);
    return read ? &read->event : NULL;
}

/* False: the event names nobody. */
static bool find_buyers(const struct adding *a, const struct oneid_event *read,
                        Oneid__V1__HeldRow *to)
{
    struct csv_events *e = a->table->events;
    const struct schema_namespace *strongest = NULL;
    size_t n = read ? read->n_ids : 0;
    to->buyers = holding_alloc(&a->batch->arena, n * sizeof *to->buyers);
    for (size_t i = 0; i < n; i++) {
        const struct oneid_identity *id = &read->ids[i];
        const struct schema_namespace *ns =
            schema_namespace_by_name(e->map->schema, bytes_of_str(id->ns));
        struct bytes value;
        if (csv_identity_problem(e->map->schema, id, &e->arena, &value))
            continue;
        size_t at = to->n_buyers++;
        if (!strongest || ns->priority < strongest->priority) {
            strongest = ns;
            to->buyers[at] = to->buyers[0];
            at = 0;
        }
        to->buyers[at] = identity_digest((struct identity){ns->id, value});
    }
    return to->n_buyers > 0;
}

/* Only an order that counts leaves its cells in the cluster. Another may name somebody who has no
 * profile, and whom no erase could reach. */
static struct holding_group *put_order(const struct adding *a, struct address at,
                                       const struct csv_row *row, bool is_deleted)
{
    struct csv_events *e = a->table->events;
    enum csv_outcome outcome = outcome_of(e, *row);
    Oneid__V1__HeldRow *image = copy_cells(a, row), *held = image;
    uint32_t record = holding_record(e, row);
    if (holding_counts(outcome) || outcome == CSV_CANCELLED || outcome == CSV_REFUND_WITHDRAWN)
        image->record = record;
    if (is_deleted || !holding_counts(outcome) || !find_buyers(a, read_as_void(a, *row), image))
        held = new_row(a, is_deleted ? HELD(DELETED) : HELD(IDLE));
    held->record = is_deleted ? 0 : image->record;
    held->number = a->table->has_items ? (uint32_t)hash_key(e, row, 0) : record;
    struct holding_group *g = put_row(a, at, held);
    take_origin(a, g);
    a->batch->has_deleted_order |= is_deleted;
    g->order = held;
    g->now = image;
    return g;
}

/* An order may be deleted, and inserted under a new id. Revisions cannot rank two holds that one
 * request changes, so the new hold's time passes that of the void. */
static void outrank_deleted(const struct adding *a, struct address at)
{
    struct envelope_rank rank = {a->change->rank.time_ms, 0};
    uint32_t record = holding_record(a->table->events, a->change->now);
    for (const struct holding_group *g = a->batch->first; g; g = g->next)
        rank.time_ms += g->order && g->order->state == HELD(DELETED) && g->now->record == record;
    if (rank.time_ms > a->change->rank.time_ms)
        (void)put_mark(a, at, 2, 0, rank);
}

/* An export may correct a number. A part of the key that has a default may be newer than the held
 * row, which a second snapshot would then take for another order. */
static bool is_insert(const struct adding *a)
{
    const struct schema_event *e = csv_event_of(a->table->events, a->change->now);
    bool may_have_grown = e && e->n_scopes > 0 && e->scopes[0].fallback.len > 0;
    return a->change->table &&
           (a->op == ENVELOPE_INSERT || (a->op == ENVELOPE_SNAPSHOT && !may_have_grown));
}

static struct holding_group *lone_group(const struct adding *a, struct address at,
                                        enum holding_purpose purpose)
{
    struct holding_group *g = new_group(a->batch, at);
    g->table = a->table;
    g->purpose = purpose;
    take_origin(a, g);
    return g;
}

static ProtobufCBinaryData pack_in(struct arena *arena, const ProtobufCMessage *message)
{
    uint8_t *data = holding_alloc(arena, protobuf_c_message_get_packed_size(message));
    return (ProtobufCBinaryData){protobuf_c_message_pack(message, data), data};
}

/* The same put with an erased row. That has the same rank, so it wins whichever arrives first. */
static struct bytes pack_eraser(const struct adding *a, Oneid__V1__RowHoldPut put)
{
    Oneid__V1__HeldRow row = *put.rows[0], *rows[] = {&row};
    row_hold_drop_cells(&row, HELD(ERASED));
    put.rows = rows;
    ProtobufCBinaryData only = pack_in(&a->batch->arena, &put.base);
    const Oneid__V1__RowHoldPuts all = {GENERATED(row_hold_puts), .n_puts = 1, .puts = &only,
                                        .n_ids = 1, .ids = &put.id};
    return bytes_of_binary(pack_in(&a->batch->arena, &all.base));
}

/* The number stands as an order's only cell, so that an erase finds it. It outlasts a cancellation
 * and a delete, after which the order's refunds may still change. Returns its eraser. */
static struct bytes put_number(const struct adding *a, const struct oneid_event *read)
{
    struct csv_events *e = a->table->events;
    const struct csv_row *row = a->change->now;
    struct address at = address_by(a->table, &a->table->row_id, row);
    Oneid__V1__HeldRow *held = new_row(a, HELD(CELLS));
    struct bytes number = csv_key_of(e, csv_event_of(e, row), row);
    if (!at.check || csv_refund_of(e, row).len > 0 || !find_buyers(a, read, held))
        return bytes_of(NULL, 0);
    ProtobufCBinaryData cell = {number.len, copy_of(a, number.data, number.len)};
    held->n_columns = held->n_cells = 1;
    held->columns = holding_alloc(&a->batch->arena, sizeof *held->columns);
    held->cells = copy_of(a, &cell, sizeof cell);
    held->number = (uint32_t)hash_key(e, row, 0);
    held->record = holding_record(e, row);
    Oneid__V1__RowHoldPut *put = &lone_group(a, at, HOLDING_NOTES_NUMBER)->put;
    put->rows = copy_of(a, (const void *)&held, sizeof(void *));
    put->n_rows = 1;
    put->keep_days = a->table->keep_days;
    put->is_insert = is_insert(a);
    put->keeps_cells = true;
    return pack_eraser(a, *put);
}

static const char *add_order(const struct adding *a)
{
    const struct holding_change *c = a->change;
    struct csv_events *e = a->table->events;
    struct address at = address_of(a->table, false, c->now),
                   was = c->old ? address_of(a->table, false, c->old) : at;
    bool has_key = csv_order_has_key(e, c->now), had_key = c->old && csv_order_has_key(e, c->old);
    if (!at.check)
        return "the order's column of 'match' is empty; match on a column that each order has";
    bool is_new = a->op < ENVELOPE_UPDATE || !is_same_address(at, was);
    if (a->table->has_items && is_new && a->op != ENVELOPE_SNAPSHOT) /* its items may never come */
        (void)put_mark(a, at, 1, c->table, (struct envelope_rank){0});
    if (!has_key && holding_counts(outcome_of(e, *c->now)))
        return "a mapping with 'hold' needs each order's number; fill it in";
    if (had_key && was.check && (!has_key || !is_same_address(at, was)))
        (void)put_order(a, was, c->old, true);
    if (!has_key)
        return NULL;
    if (a->table->has_items && is_new && a->batch->has_deleted_order)
        outrank_deleted(a, at);
    struct holding_group *g = put_order(a, at, c->now, a->op == ENVELOPE_DELETE);
    g->put.is_insert = a->table->has_items && is_insert(a);
    if (a->table->row_id.n > 0 && a->op != ENVELOPE_DELETE && g->now->record)
        g->number_eraser = put_number(a, read_as_void(a, *c->now));
    if (had_key && is_same_address(at, was) && holding_record(e, c->old) != g->now->record &&
        (holding_counts(outcome_of(e, *c->old)) ||
         (e->map->walk_ins && outcome_of(e, *c->old) == CSV_CANCELLED))) {
        g->old = copy_cells(a, c->old);
        g->old->record = holding_record(e, c->old);
    }
    return NULL;
}

/* --- batches --- */

static const char TOO_LARGE[] =
    "the row's mapped cells have over 256 KiB, which 'hold' cannot keep; map fewer";

static struct holding_batch *open_batch(struct holding *h, uint64_t line)
{
    if (!h->open) {
        h->open = zalloc_or_abort(sizeof *h->open);
        h->open->first_line = line;
    }
    return h->open;
}

/* An archive only deletes an order's items. An edit may insert others in their place. */
static bool is_edit(struct holding *h, struct address at, const struct holding_change *c)
{
    enum envelope_op op = c->now->change->op;
    if (!at.check || (op != ENVELOPE_INSERT && op != ENVELOPE_DELETE))
        return false;
    struct holding_edit *slot = &h->edits[at.id % HOLDING_EDITS], was = *slot;
    *slot = (struct holding_edit){(uint32_t)(at.check + c->table), op == ENVELOPE_DELETE,
                                  c->rank.time_ms};
    return was.items == slot->items && was.is_delete != slot->is_delete &&
           llabs(was.time_ms - slot->time_ms) <= EDIT_MS;
}

const char *holding_add(struct holding *h, const struct holding_table *t,
                        const struct holding_change *c)
{
    const struct holding_columns *columns = c->is_item ? &t->item : &t->order;
    assert(t->has_items || !c->is_item);
    const struct adding a = {open_batch(h, c->line), t, c, columns, c->now->change->op};
    if (c->is_item && t->events->map->keeps_deleted) {
        struct address at = address_of(t, true, c->now);
        if (is_edit(h, at, c))
            group_at(&a, at)->misses_delete = true;
        if (a.op == ENVELOPE_DELETE)
            return NULL;
    }
    if (measure_cells(columns, c->now) > ROW_BYTES_MAX)
        return TOO_LARGE;
    const char *refusal = c->is_item ? add_item(&a) : add_order(&a);
    h->rows += !refusal;
    return refusal;
}

const char *holding_add_refund(struct holding *h, const struct holding_table *t,
                               const struct holding_change *c)
{
    const struct adding a = {open_batch(h, c->line), t, c, &t->order, c->now->change->op};
    struct address at = address_by(t, &t->row_id, c->now);
    if (!at.check)
        return "the refund's column of 'match' is empty; match on a column that each refund has";
    if (measure_cells(&t->order, c->now) > ROW_BYTES_MAX)
        return TOO_LARGE;
    struct holding_group *g = lone_group(&a, at, HOLDING_FINDS_NUMBER);
    g->now = copy_cells(&a, c->now);
    /* The id goes into the message id, so it is the message's. */
    g->change.held = (struct envelope_held){
        .id = g->change.hash, .check = at.check, .rank = c->rank, .order_ms = c->rank.time_ms};
    return NULL;
}

bool holding_can_export(const struct holding_table *t, const struct csv_row *rows)
{
    return csv_order_has_key(t->events, rows) && address_of(t, false, rows).check;
}

static struct csv_row exported(const struct csv_row *row)
{
    static const struct envelope_change SNAPSHOT = {.op = ENVELOPE_SNAPSHOT};
    struct csv_row alone = *row;
    alone.next = NULL;
    alone.change = &SNAPSHOT;
    return alone;
}

/* As a message has it: no item decides whether it counts. */
static struct csv_row exported_order(const struct adding *a, const struct csv_row *rows)
{
    struct csv_row order = exported(rows);
    struct bytes *cells = copy_of(a, rows->cells, rows->n_cells * sizeof *cells);
    for (size_t i = 0; i < a->table->item.n; i++)
        cells[a->table->item.places[i]].len = 0;
    order.cells = cells;
    if (!csv_places_make(a->table->events, &order))
        abort();
    return order;
}

const char *holding_add_export(struct holding *h, const struct holding_table *t,
                               const struct csv_row *rows, struct envelope_rank rank,
                               bool with_order)
{
    struct csv_row one;
    struct holding_change c = {
        .is_item = true, .now = &one, .rank = rank, .line = rows->line, .text = rows->text};
    const struct adding a = {open_batch(h, c.line), t, &c, &t->item, ENVELOPE_SNAPSHOT};
    struct address at = address_of(t, false, rows);
    for (const struct csv_row *row = rows; row; row = row->next) {
        one = exported(row);
        if (measure_cells(&t->item, &one) + measure_cells(&t->order, &one) > ROW_BYTES_MAX)
            return TOO_LARGE;
        if (row->item_line && key_of_item(&a, row).len == 0)
            return BAD_KEY;
    }
    for (const struct csv_row *row = rows; row && row->item_line; row = row->next) {
        one = exported(row);
        (void)holding_add(h, t, &c);
    }
    one = exported_order(&a, rows);
    group_at(&a, at)->put.knows_items = true;
    put_start(&a, at, rank);
    c.is_item = false;
    return with_order ? holding_add(h, t, &c) : NULL;
}

struct bytes holding_add_number(struct holding *h, const struct holding_table *t,
                                const struct csv_row *rows, const struct oneid_event *read,
                                struct envelope_rank rank)
{
    const struct csv_row order = exported(rows);
    const struct holding_change c = {.now = &order, .rank = rank, .line = rows->line};
    return put_number(&(struct adding){open_batch(h, c.line), t, &c, &t->order, ENVELOPE_SNAPSHOT},
                      read);
}

void holding_ask_orphans(struct holding *h, msec_t now_ms)
{
    struct holding_orphans *all = h->orphans;
    if (all->now_ms / 1000 == now_ms / 1000)
        return;
    all->now_ms = now_ms;
    for (struct holding_orphan *o = all->slots; o < all->slots + HOLDING_ORPHANS; o++) {
        if (o->check && o->due_ms <= now_ms) {
            new_group(h->open, (struct address){o->id, o->check})->line = o->place;
            o->check = 0;
        }
    }
}

bool holding_is_full(const struct holding *h)
{
    return h->open &&
           (h->open->n_groups >= ROW_HOLD_PUTS_MAX || h->open->arena.used >= BATCH_BYTES);
}

struct holding_batch *holding_seal(struct holding *h)
{
    struct holding_batch *b = h->open;
    h->open = NULL;
    return b;
}

void holding_batch_free(struct holding_batch *b)
{
    if (!b)
        return;
    arena_close(&b->arena);
    arena_close(&b->answer);
    arena_close(&b->joined);
    buf_free(&b->request);
    free(b);
}

uint64_t holding_first_line(const struct holding_batch *b)
{
    return b->first_line;
}

static ProtobufCBinaryData pack_put(struct holding_batch *b, struct holding_group *g,
                                    uint32_t import)
{
    for (size_t i = 0; i < g->put.n_rows; i++)
        g->put.rows[i]->import = import;
    return pack_in(&b->answer, &g->put.base);
}

struct bytes holding_request(struct holding_batch *b, uint32_t import)
{
    ProtobufCBinaryData packed[ROW_HOLD_PUTS_MAX];
    uint64_t ids[ROW_HOLD_PUTS_MAX];
    size_t n = 0;
    arena_reset(&b->answer);
    while (b->first && b->first->is_answered)
        b->first = b->first->next;
    for (struct holding_group *g = b->first;
         g && n < ROW_HOLD_PUTS_MAX && b->answer.used < REQUEST_BYTES; g = g->next) {
        if (g->is_answered)
            continue;
        packed[n] = pack_put(b, g, import);
        ids[n] = g->put.id;
        b->asked[n++] = g;
    }
    b->n_asked = n;
    b->n_steps = 0;
    b->answers = NULL;
    Oneid__V1__RowHoldPuts all = {GENERATED(row_hold_puts), .n_puts = n, .puts = packed, .n_ids = n,
                                  .ids = ids};
    buf_reset(&b->request);
    generated_pack(&all.base, &b->request);
    assert(b->request.len <= ROW_HOLD_REQUEST_MAX);
    return buf_bytes(&b->request);
}
