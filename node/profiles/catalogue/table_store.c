#include "table_store.h"

#include "tables.h"

#include <base/arena_must.h>
#include <profiles/tables.h>

enum { ROW_VERSION = 1, ANSWERS_KEPT = 1024, CHANGE_OVERHEAD = 24, ROW_OVERHEAD = 64 };
enum { BY_KEY = 'k', BY_PLACE = 'p', BY_NUMBER = 'v', BY_NONCE = 'w' };
enum { STAGES = 's', BY_STAGE = 't' };
enum { IS_JOINING = 1, IS_BUILT_IN = 2 };

static struct buf *begin_key(struct machine *m, uint8_t letter, name_id table)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_LOOKUP);
    buf_put_u8(&m->key, letter);
    if (table)
        buf_put_u32(&m->key, table);
    return &m->key;
}

static struct bytes key_of_row(struct machine *m, name_id table, struct bytes key)
{
    buf_put(begin_key(m, BY_KEY, table), key.data, key.len);
    return buf_bytes(&m->key);
}

static struct bytes key_of(struct machine *m, uint8_t letter, name_id table, uint64_t number)
{
    buf_put_be64(begin_key(m, letter, table), number);
    return buf_bytes(&m->key);
}

static struct buf *begin_row(struct machine *m)
{
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    return &m->row;
}

static bool open_row(struct machine *m, struct bytes key, struct reader *r)
{
    struct bytes row;
    if (!store_get(m->o.store, key, &row) || !machine_knows_row(m, row, ROW_VERSION, "tables"))
        return false;
    *r = reader_of(row);
    (void)reader_u8(r);
    return true;
}

static bool is_whole(struct machine *m, const struct reader *r)
{
    if (!r->ok)
        machine_damaged(m, "look-up tables");
    return r->ok;
}

/* --- files that are set aside --- */

void table_stages_get(struct machine *m, struct table_stages *s)
{
    struct reader r;
    s->n = 0;
    if (!open_row(m, buf_bytes(begin_key(m, STAGES, 0)), &r))
        return;
    while (r.ok && reader_left(&r) > 0 && s->n < TABLE_FILES_MAX) {
        struct table_stage *stage = &s->all[s->n++];
        stage->id = reader_u64(&r);
        stage->first = reader_varint(&r);
        stage->end = reader_varint(&r);
        stage->table = reader_u32(&r);
        stage->heard_ms = reader_zigzag(&r);
        stage->state = (enum stage_state)reader_u8(&r);
    }
    s->n = is_whole(m, &r) ? s->n : 0;
}

void table_stages_put(struct machine *m, const struct table_stages *s)
{
    struct buf *out = begin_row(m);
    for (const struct table_stage *stage = s->all; stage < s->all + s->n; stage++) {
        buf_put_u64(out, stage->id);
        buf_put_varint(out, stage->first);
        buf_put_varint(out, stage->end);
        buf_put_u32(out, stage->table);
        buf_put_zigzag(out, stage->heard_ms);
        buf_put_u8(out, (uint8_t)stage->state);
    }
    store_put(m->o.store, buf_bytes(begin_key(m, STAGES, 0)), buf_bytes(out));
    tables_load_summary(m);
}

/* A file stays for a while without its batches, so that its sender hears how it has ended. */
msec_t table_stage_due(const struct table_stage *s)
{
    return s->state != STAGE_FILLING && s->first < s->end ? 0 : s->heard_ms + TABLE_HOLD_MS;
}

static struct bytes key_of_batch(struct machine *m, uint64_t stage, uint64_t number)
{
    buf_put_be64(begin_key(m, BY_STAGE, 0), stage);
    buf_put_be64(&m->key, number);
    return buf_bytes(&m->key);
}

void table_stage_push(struct machine *m, struct table_stage *s, struct bytes batch)
{
    buf_put(begin_row(m), batch.data, batch.len);
    store_put(m->o.store, key_of_batch(m, s->id, s->end++), buf_bytes(&m->row));
}

struct bytes table_stage_pop(struct machine *m, struct table_stage *s)
{
    struct reader r;
    struct bytes batch = {0};
    if (open_row(m, key_of_batch(m, s->id, s->first), &r))
        batch = arena_must_copy(&m->scratch, reader_take(&r, reader_left(&r)));
    else
        machine_damaged(m, "batch of a look-up table");
    store_del(m->o.store, key_of_batch(m, s->id, s->first++));
    return batch;
}

/* --- the head --- */

static struct table_state read_state(struct reader *r)
{
    struct table_state t = {.id = reader_u32(r)};
    t.rows = reader_varint(r);
    t.bytes = reader_varint(r);
    t.places = reader_varint(r);
    t.free = reader_varint(r);
    t.unadapted = reader_varint(r);
    t.adapted = reader_varint(r);
    t.is_numbered = reader_u8(r);
    const uint8_t flags = reader_u8(r);
    t.is_joining = flags & IS_JOINING;
    t.is_built_in = flags & IS_BUILT_IN;
    if (t.is_built_in) {
        t.run = reader_varint(r);
        t.begun = reader_varint(r);
        t.dropped = reader_varint(r);
    }
    return t;
}

static void put_state(struct buf *out, const struct table_state *t)
{
    buf_put_u32(out, t->id);
    buf_put_varint(out, t->rows);
    buf_put_varint(out, t->bytes);
    buf_put_varint(out, t->places);
    buf_put_varint(out, t->free);
    buf_put_varint(out, t->unadapted);
    buf_put_varint(out, t->adapted);
    buf_put_u8(out, t->is_numbered);
    buf_put_u8(out, t->is_built_in ? IS_BUILT_IN : t->is_joining ? IS_JOINING : 0);
    if (t->is_built_in) {
        buf_put_varint(out, t->run);
        buf_put_varint(out, t->begun);
        buf_put_varint(out, t->dropped);
    }
}

void table_head_get(struct machine *m, struct tables_head *h)
{
    struct reader r;
    *h = (struct tables_head){0};
    if (!open_row(m, kind_key(KIND_LOOKUP), &r))
        return;
    h->edits = reader_varint(&r);
    h->last = reader_varint(&r);
    h->version = reader_varint(&r);
    h->oldest = reader_varint(&r);
    h->floor = reader_varint(&r);
    h->changes_bytes = reader_varint(&r);
    h->held_ms = reader_zigzag(&r);
    h->expiry_ms = reader_zigzag(&r);
    for (size_t n = reader_u8(&r); h->n_files < n && h->n_files < TABLE_FILES_MAX; h->n_files++) {
        h->files[h->n_files].id = reader_u64(&r);
        h->files[h->n_files].heard_ms = reader_zigzag(&r);
    }
    while (r.ok && reader_left(&r) > 0 && h->n_tables < TABLE_STATES_MAX)
        h->tables[h->n_tables++] = read_state(&r);
    (void)is_whole(m, &r);
}

static msec_t earlier(msec_t a, msec_t b)
{
    return a < b ? a : b;
}

static void summarize(struct machine *m, const struct tables_head *h)
{
    struct table_summary *s = &m->table_summary;
    struct table_stages stages = {0};
    *s = (struct table_summary){.version = h->version,
                                .oldest = h->oldest,
                                .bytes = h->changes_bytes,
                                .expiry_ms = h->expiry_ms + TABLE_KEPT_MS,
                                .due_ms =
                                    h->last > h->version ? h->held_ms + TABLE_HOLD_MS : INT64_MAX};
    if (m->map)
        table_stages_get(m, &stages);
    for (size_t i = 0; i < stages.n; i++)
        s->due_ms = earlier(s->due_ms, table_stage_due(&stages.all[i]));
    for (size_t i = 0; i < h->n_files; i++)
        s->due_ms = earlier(s->due_ms, h->files[i].heard_ms + TABLE_HOLD_MS);
    for (size_t i = 0; i < h->n_tables; i++) {
        s->bytes += h->tables[i].bytes + h->tables[i].rows * ROW_OVERHEAD;
        s->due_ms = h->tables[i].rows > 0 && h->tables[i].unadapted > 0 ? 0 : s->due_ms;
    }
}

void table_head_put(struct machine *m, const struct tables_head *h)
{
    struct buf *out = begin_row(m);
    buf_put_varint(out, h->edits);
    buf_put_varint(out, h->last);
    buf_put_varint(out, h->version);
    buf_put_varint(out, h->oldest);
    buf_put_varint(out, h->floor);
    buf_put_varint(out, h->changes_bytes);
    buf_put_zigzag(out, h->held_ms);
    buf_put_zigzag(out, h->expiry_ms);
    buf_put_u8(out, (uint8_t)h->n_files);
    for (size_t i = 0; i < h->n_files; i++) {
        buf_put_u64(out, h->files[i].id);
        buf_put_zigzag(out, h->files[i].heard_ms);
    }
    for (size_t i = 0; i < h->n_tables; i++) {
        if (h->tables[i].rows > 0)
            put_state(out, &h->tables[i]);
    }
    store_put(m->o.store, kind_key(KIND_LOOKUP), buf_bytes(out));
    summarize(m, h);
}

struct table_state *table_state_of(struct tables_head *h, name_id table)
{
    for (size_t i = 0; i < h->n_tables; i++) {
        if (h->tables[i].id == table)
            return &h->tables[i];
    }
    return NULL;
}

void tables_load_summary(struct machine *m)
{
    struct tables_head h = {0};
    if (m->map)
        table_head_get(m, &h);
    summarize(m, &h);
}

uint64_t machine_table_version(const struct machine *m)
{
    return m->map ? m->table_summary.version : 0;
}

uint64_t machine_table_oldest(const struct machine *m)
{
    return m->map ? m->table_summary.oldest : 0;
}

uint64_t machine_table_bytes(const struct machine *m)
{
    return m->map ? m->table_summary.bytes : 0;
}

msec_t machine_tables_due(const struct machine *m)
{
    const struct table_summary *s = &m->table_summary;
    if (!m->map)
        return INT64_MAX;
    bool may_expire = s->oldest < s->version && s->oldest < machine_tables_version(m);
    return may_expire ? earlier(s->due_ms, s->expiry_ms) : s->due_ms;
}

/* --- rows --- */

struct table_row table_row_get(struct machine *m, name_id table, struct bytes key)
{
    struct table_row row = {0};
    struct reader r;
    if (key.len > TABLE_KEY_MAX || !open_row(m, key_of_row(m, table, key), &r))
        return row;
    row.place = reader_varint(&r);
    row.version = reader_varint(&r);
    row.number = reader_varint(&r);
    row.updated_ms = reader_zigzag(&r);
    row.cells = reader_take(&r, reader_left(&r));
    return is_whole(m, &r) ? row : (struct table_row){0};
}

struct bytes table_key_at(struct machine *m, name_id table, uint64_t place)
{
    struct bytes row;
    if (!store_get(m->o.store, key_of(m, BY_PLACE, table, place), &row) || row.len == 0) {
        machine_damaged(m, "place in a look-up table");
        return bytes_of(NULL, 0);
    }
    return bytes_of(row.data + 1, row.data[0] ? row.len - 1 : 0);
}

static uint64_t take_place(struct machine *m, struct table_state *t, struct bytes key)
{
    uint64_t place = t->free ? t->free : ++t->places;
    struct bytes row;
    if (t->free) {
        bool is_there = store_get(m->o.store, key_of(m, BY_PLACE, t->id, place), &row);
        struct reader r = reader_of(is_there ? row : bytes_of(NULL, 0));
        (void)reader_u8(&r);
        t->free = reader_varint(&r);
        (void)is_whole(m, &r);
    }
    buf_reset(&m->row);
    buf_put_u8(&m->row, 1);
    buf_put(&m->row, key.data, key.len);
    store_put(m->o.store, key_of(m, BY_PLACE, t->id, place), buf_bytes(&m->row));
    return place;
}

void table_row_put(struct machine *m, struct table_state *t, struct bytes key,
                   struct table_row *row)
{
    if (!row->place)
        row->place = take_place(m, t, key);
    struct buf *out = begin_row(m);
    buf_put_varint(out, row->place);
    buf_put_varint(out, row->version);
    buf_put_varint(out, row->number);
    buf_put_zigzag(out, row->updated_ms);
    buf_put(out, row->cells.data, row->cells.len);
    store_put(m->o.store, key_of_row(m, t->id, key), buf_bytes(out));
}

void table_row_delete(struct machine *m, struct table_state *t, struct bytes key, uint64_t place)
{
    store_del(m->o.store, key_of_row(m, t->id, key));
    buf_reset(&m->row);
    buf_put_u8(&m->row, 0);
    buf_put_varint(&m->row, t->free);
    store_put(m->o.store, key_of(m, BY_PLACE, t->id, place), buf_bytes(&m->row));
    t->free = place;
}

/* --- changes --- */

bool table_change_get(struct machine *m, uint64_t number, struct table_change *out)
{
    struct reader r;
    if (!open_row(m, key_of(m, BY_NUMBER, 0, number), &r))
        return false;
    out->replaces = reader_varint(&r);
    out->time_ms = reader_zigzag(&r);
    out->table = reader_u32(&r);
    out->is_removal = reader_u8(&r);
    out->key = reader_bytes(&r);
    out->cells = reader_take(&r, reader_left(&r));
    return is_whole(m, &r);
}

size_t table_changes_after(struct machine *m, uint64_t after, uint64_t *out, size_t most)
{
    struct bytes from = arena_must_copy(&m->scratch, key_of(m, BY_NUMBER, 0, after));
    struct store_page page =
        store_keys(m->o.store, bytes_of(from.data, 2), from, most, &m->scratch);
    for (size_t i = 0; i < page.n; i++)
        out[i] = row_key_number(bytes_of(page.keys[i].data + 1, page.keys[i].len - 1));
    return page.n;
}

uint64_t table_change_bytes(struct bytes key, struct bytes cells)
{
    uint64_t bytes = CHANGE_OVERHEAD + key.len;
    struct stored_cell c;
    for (struct reader r = reader_of(cells); table_cell_next(&r, &c);)
        bytes += c.type == CELL_LIST ? 0 : 6 + c.value.len;
    return bytes;
}

uint64_t table_change_add(struct machine *m, struct tables_head *h, struct table_change c)
{
    struct buf *out = begin_row(m);
    struct stored_cell cell;
    buf_put_varint(out, c.replaces);
    buf_put_zigzag(out, m->clock);
    buf_put_u32(out, c.table);
    buf_put_u8(out, c.is_removal);
    buf_put_bytes(out, c.key);
    for (struct reader r = reader_of(c.cells); table_cell_next(&r, &cell);) {
        if (cell.type != CELL_LIST)
            table_cell_put(out, cell);
    }
    if (h->last == h->version)
        h->held_ms = m->clock;
    if (h->last == h->oldest)
        h->expiry_ms = m->clock;
    h->changes_bytes += table_change_bytes(c.key, c.cells);
    store_put(m->o.store, key_of(m, BY_NUMBER, 0, ++h->last), buf_bytes(out));
    return h->last;
}

void table_change_delete(struct machine *m, struct tables_head *h, uint64_t number)
{
    struct table_change c;
    if (!table_change_get(m, number, &c)) {
        machine_damaged(m, "change of a look-up table");
        return;
    }
    h->changes_bytes -= table_change_bytes(c.key, c.cells);
    store_del(m->o.store, key_of(m, BY_NUMBER, 0, number));
}

/* --- recent writes --- */

bool table_answer_get(struct machine *m, uint64_t nonce, struct bytes *out)
{
    struct reader r;
    if (!open_row(m, key_of(m, BY_NONCE, 0, nonce % ANSWERS_KEPT), &r) || reader_u64(&r) != nonce)
        return false;
    *out = reader_take(&r, reader_left(&r));
    return true;
}

void table_answer_put(struct machine *m, uint64_t nonce, struct bytes answer)
{
    buf_put_u64(begin_row(m), nonce);
    buf_put(&m->row, answer.data, answer.len);
    store_put(m->o.store, key_of(m, BY_NONCE, 0, nonce % ANSWERS_KEPT), buf_bytes(&m->row));
}

/* --- cells --- */

bool table_cell_next(struct reader *r, struct stored_cell *out)
{
    if (reader_left(r) == 0)
        return false;
    out->column = reader_u32(r);
    out->type = (enum cell_type)reader_u8(r);
    out->value = reader_bytes(r);
    return r->ok;
}

void table_cell_put(struct buf *out, struct stored_cell c)
{
    buf_put_u32(out, c.column);
    buf_put_u8(out, (uint8_t)c.type);
    buf_put_bytes(out, c.value);
}

/* An item is its key's length times two, plus one if a weight follows the key. */
void table_value_put(struct buf *out, const Oneid__V1__TableCell *c)
{
    if (c->type == CELL_NUMBER || c->type == CELL_DATE)
        buf_put_zigzag(out, c->number);
    else if (c->type != CELL_LIST)
        buf_put(out, c->text, strlen(c->text));
    for (size_t i = 0; i < c->n_items; i++) {
        const Oneid__V1__TableItem *item = c->items[i];
        size_t len = strlen(item->key);
        buf_put_varint(out, 2 * len + (item->weighted != 0));
        buf_put(out, item->key, len);
        if (item->weighted)
            buf_put_zigzag(out, item->weight);
    }
}

char *table_string(struct machine *m, struct bytes text)
{
    char *s = arena_must(&m->scratch, text.len + 1);
    if (text.len > 0)
        memcpy(s, text.data, text.len);
    s[text.len] = '\0';
    return s;
}

static struct bytes read_item(struct reader *r, Oneid__V1__TableItem *out)
{
    uint64_t head = reader_varint(r);
    struct bytes key = reader_take(r, head / 2);
    *out = (Oneid__V1__TableItem){GENERATED(table_item), .weighted = head % 2 != 0};
    out->weight = out->weighted ? reader_zigzag(r) : 0;
    return key;
}

static void put_key(struct buf *out, struct bytes key)
{
    buf_put_varint(out, 2 * key.len);
    buf_put(out, key.data, key.len);
}

bool table_set_put(struct buf *out, struct bytes old, const Oneid__V1__TableCell *c)
{
    Oneid__V1__TableItem unused;
    struct reader r = reader_of(old);
    struct bytes had = read_item(&r, &unused); /* empty after the last */
    for (size_t i = 0; i < c->n_items; i++) {
        const struct bytes key = bytes_of_str(c->items[i]->key);
        if (i > 0 && strcmp(c->items[i - 1]->key, c->items[i]->key) >= 0)
            return false;
        for (; had.len > 0 && bytes_compare(had, key) <= 0; had = read_item(&r, &unused)) {
            if (!bytes_equal(had, key))
                put_key(out, had);
        }
        if (!c->items[i]->removed)
            put_key(out, key);
    }
    for (; had.len > 0; had = read_item(&r, &unused))
        put_key(out, had);
    return true;
}

static void unpack_items(struct machine *m, struct bytes value, Oneid__V1__TableCell *out)
{
    Oneid__V1__TableItem counted;
    struct reader r = reader_of(value);
    for (; r.ok && reader_left(&r) > 0; out->n_items++)
        (void)read_item(&r, &counted);
    Oneid__V1__TableItem *items = arena_must(&m->scratch, (out->n_items + 1) * sizeof *items);
    out->items = arena_must(&m->scratch, (out->n_items + 1) * sizeof *out->items);
    r = reader_of(value);
    for (size_t i = 0; i < out->n_items; i++) {
        struct bytes key = read_item(&r, &items[i]);
        items[i].key = table_string(m, key);
        out->items[i] = &items[i];
    }
    (void)is_whole(m, &r);
}

Oneid__V1__TableCell *table_cell_unpack(struct machine *m, struct stored_cell c)
{
    Oneid__V1__TableCell *out = arena_must(&m->scratch, sizeof *out);
    struct reader r = reader_of(c.value);
    *out = (Oneid__V1__TableCell){GENERATED(table_cell), .column = c.column, .type = c.type};
    if (c.type == CELL_NUMBER || c.type == CELL_DATE)
        out->number = reader_zigzag(&r);
    else if (c.type == CELL_LIST)
        unpack_items(m, c.value, out);
    else
        out->text = table_string(m, c.value);
    return out;
}
