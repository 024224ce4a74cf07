/* Changes the look-up tables. A write is planned in the scratch arena, and stored only if all its
 * rows fit. */
#include "tables.h"

#include "table_stages.h"
#include "table_store.h"

#include <base/arena_must.h>
#include <base/coded.h>
#include <base/hash.h>
#include <base/order.h>
#include <cluster/rules.h>
#include <profiles/tables.h>

#include <assert.h>

enum { UPKEEP_ROWS = 4096, UPKEEP_BYTES = 1 << 20, PLAN_MIB_MAX = 32 };
enum { EXPIRY_PAUSE_MS = 60 * 60 * 1000 };

/* What a write makes of one key. */
struct edit {
    struct bytes key;
    struct table_row old;
    bool exists;
    bool is_renewed; /* an earlier run has written the row */
    struct bytes cells;
    msec_t updated_ms;
};

struct plan {
    struct machine *m;
    const struct schema_table *table;
    const Oneid__V1__TableWrite *write;
    struct tables_head head;
    struct table_state *state;
    struct edit *edits;
    size_t n_edits, n_slots, bytes;
    struct edit **slots; /* a hash table of the edits */
    uint64_t columns;    /* a bit for each one in which a value changes */
    Oneid__V1__TableWritten out;
};

bool tables_are_served(const struct machine *m, struct reply *out)
{
    if (m->map && machine_rules(m) >= RULES_TABLES)
        return true;
    reply_fail(out, ERR_CONFLICT, "only shard 0 has the look-up tables, from rules 25");
    return false;
}

const struct schema_table *tables_find(const struct machine *m, struct bytes name,
                                       struct reply *out)
{
    if (!tables_are_served(m, out))
        return NULL;
    const struct schema_table *t = built_in_table(name);
    if (!t && !(t = schema_table_by_name(machine_schema(m), name)))
        reply_fail(out, ERR_CONFLICT,
                   CODED(table_schema_changed,
                         "the table has changed in the schema meanwhile: try again"));
    return t;
}

name_id tables_id_of(const struct schema_table *t, struct bytes part)
{
    return t->id ? t->id : (name_id)hash64_seed(part, t == &BUILT_IN_RELATED) | 1;
}

/* --- rows --- */

/* Leaves out the values of columns that the schema no longer has. */
static void spread_cells(const struct schema_table *t, struct bytes cells, struct bytes *values)
{
    struct stored_cell c;
    memset(values, 0, t->n_columns * sizeof *values);
    for (struct reader r = reader_of(cells); table_cell_next(&r, &c);) {
        const struct schema_column *column = schema_column_by_id(t, c.column);
        if (column && column->type == c.type)
            values[column - t->columns] = c.value;
    }
}

static struct bytes join_cells(struct machine *m, const struct schema_table *t,
                               const struct bytes *values)
{
    buf_reset(&m->join);
    for (size_t i = 0; i < t->n_columns; i++) {
        if (values[i].len > 0)
            table_cell_put(&m->join,
                           (struct stored_cell){t->columns[i].id, t->columns[i].type, values[i]});
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

static bool next_copied(struct reader *r, struct stored_cell *out)
{
    while (table_cell_next(r, out)) {
        if (out->type != CELL_LIST)
            return true;
    }
    return false;
}

static bool copy_alike(struct bytes a, struct bytes b)
{
    struct reader x = reader_of(a), y = reader_of(b);
    struct stored_cell c, d;
    while (next_copied(&x, &c)) {
        if (!next_copied(&y, &d) || c.column != d.column || !bytes_equal(c.value, d.value))
            return false;
    }
    return !next_copied(&y, &d);
}

/* Does the nodes' copy need a change? */
static bool is_numbered(const struct table_state *t, const struct edit *e)
{
    if (!t->is_numbered || !e->exists)
        return e->old.number != 0;
    return e->old.number == 0 || !copy_alike(e->old.cells, e->cells);
}

static int64_t growth_of(const struct edit *e)
{
    return (e->exists ? (int64_t)(e->key.len + e->cells.len) : 0) -
           (e->old.place ? (int64_t)(e->key.len + e->old.cells.len) : 0);
}

/* False: there was nothing to store. */
static bool store_edit(struct machine *m, struct tables_head *h, struct table_state *t,
                       const struct edit *e)
{
    struct table_row row = {e->old.place, e->old.version, e->old.number, e->updated_ms, e->cells};
    bool differs =
        e->is_renewed || e->exists != (row.place != 0) || !bytes_equal(e->old.cells, e->cells);
    bool numbers = is_numbered(t, e);
    if (!differs && !numbers && (!e->exists || e->updated_ms == e->old.updated_ms))
        return false;
    t->rows = t->rows + e->exists - (row.place != 0);
    t->bytes += (uint64_t)growth_of(e);
    if (differs)
        row.version = ++h->edits;
    if (numbers)
        row.number = table_change_add(m, h,
                                      (struct table_change){.replaces = row.number,
                                                            .table = t->id,
                                                            .is_removal = !e->exists,
                                                            .key = e->key,
                                                            .cells = e->cells});
    if (e->exists)
        table_row_put(m, t, e->key, &row);
    else
        table_row_delete(m, t, e->key, row.place);
    return true;
}

/* --- the version --- */

static void drop_file(struct tables_head *h, size_t i)
{
    h->files[i] = h->files[--h->n_files];
}

/* A file holds the version back from its first change to its last batch. */
static bool note_file(const struct machine *m, struct tables_head *h,
                      const Oneid__V1__TableWrite *w, bool has_changes)
{
    size_t i = 0;
    while (i < h->n_files && h->files[i].id != w->file)
        i++;
    bool is_open = i < h->n_files;
    if (is_open)
        drop_file(h, i);
    /* Without room, the other files hold the version. */
    if (w->more && (is_open || has_changes) && h->n_files < TABLE_FILES_MAX)
        h->files[h->n_files++] = (struct table_file){w->file, m->clock};
    return is_open;
}

static void raise_version(const struct machine *m, struct tables_head *h)
{
    for (size_t i = h->n_files; i-- > 0;) {
        if (m->clock >= h->files[i].heard_ms + TABLE_HOLD_MS)
            drop_file(h, i);
    }
    bool is_held = h->n_files > 0;
    for (size_t i = 0; i < h->n_tables; i++)
        is_held |= h->tables[i].is_joining && h->tables[i].rows > 0;
    if (!is_held || m->clock >= h->held_ms + TABLE_HOLD_MS)
        h->version = h->last;
}

/* --- writes --- */

static struct edit *edit_of(struct plan *p, struct bytes key)
{
    size_t at = hash64(key) % p->n_slots;
    for (; p->slots[at]; at = (at + 1) % p->n_slots) {
        if (bytes_equal(p->slots[at]->key, key))
            return p->slots[at];
    }
    struct table_row old = table_row_get(p->m, p->state->id, key);
    struct edit *e = p->slots[at] = &p->edits[p->n_edits++];
    const bool is_renewed = old.place != 0 && old.version <= p->state->begun;
    *e = (struct edit){
        key,           old, old.place != 0, is_renewed, is_renewed ? bytes_of(NULL, 0) : old.cells,
        old.updated_ms};
    return e;
}

/* `changed` gets a bit for each column whose value changes. */
static enum error_code merge_cells(struct plan *p, const Oneid__V1__TableRow *r,
                                   struct bytes *values, uint64_t *changed, struct error *err)
{
    struct machine *m = p->m;
    for (size_t i = 0; i < r->n_cells; i++) {
        const Oneid__V1__TableCell *c = r->cells[i];
        const struct schema_column *column = schema_column_by_id(p->table, c->column);
        if (!column || column->type != c->type)
            return error_set(err, ERR_CONFLICT,
                             CODED(table_schema_changed,
                                   "the table has changed in the schema meanwhile: try again"));
        if (!c->clears && !table_cell_is_valid(c))
            return error_set(err, ERR_MALFORMED, "a value is out of bounds");
        size_t at = (size_t)(column - p->table->columns);
        buf_reset(&m->join);
        if (p->table == &BUILT_IN_STOCK && c->n_items > 0) {
            if (!table_set_put(&m->join, values[at], c))
                return error_set(err, ERR_INVALID,
                                 "expected the shops in the order of their bytes");
        } else if (!c->clears) {
            table_value_put(&m->join, c);
        }
        if ((p->write->fills && values[at].len > 0) || bytes_equal(values[at], buf_bytes(&m->join)))
            continue;
        values[at] = arena_must_copy(&m->scratch, buf_bytes(&m->join));
        *changed |= UINT64_C(1) << at;
    }
    return ERR_OK;
}

static void plan_removal(struct plan *p, struct edit *e, const struct bytes *values)
{
    for (size_t i = 0; i < p->table->n_columns; i++)
        p->columns |= (uint64_t)(values[i].len > 0) << i;
    p->out.removed += e->exists;
    p->out.unchanged += !e->exists;
    *e = (struct edit){.key = e->key, .old = e->old};
}

static enum error_code plan_row(struct plan *p, const Oneid__V1__TableRow *r, struct error *err)
{
    struct bytes key = bytes_of_str(r->key), values[TABLE_COLUMNS_MAX + 1];
    uint64_t changed = 0;
    if (key.len == 0 || key.len > TABLE_KEY_MAX)
        return error_set(err, ERR_MALFORMED, "the key is out of bounds");
    struct edit *e = edit_of(p, key);
    if (r->compares && r->version != e->old.version)
        return error_set(err, ERR_CONFLICT,
                         CODED(table_row_changed, "the row has changed meanwhile: read it again"));
    if (r->updated_ms && r->updated_ms < e->updated_ms) {
        p->out.older++;
        return ERR_OK;
    }
    spread_cells(p->table, e->cells, values);
    if (r->removed) {
        plan_removal(p, e, values);
        return ERR_OK;
    }
    if (merge_cells(p, r, values, &changed, err) != ERR_OK)
        return err->code;
    *(!e->exists ? &p->out.added : changed ? &p->out.changed : &p->out.unchanged) += 1;
    p->columns |= changed;
    e->exists |= changed || p->table != &BUILT_IN_STOCK;
    e->updated_ms = r->updated_ms ? r->updated_ms : e->updated_ms;
    if (p->table == &BUILT_IN_STOCK) /* a sender's clock must not make its stock lose */
        e->updated_ms = p->m->clock;
    if (!changed)
        return ERR_OK;
    e->cells = join_cells(p->m, p->table, values);
    e->exists = e->cells.len > 0 || p->table != &BUILT_IN_STOCK; /* or else it is sold out */
    p->bytes += e->cells.len;
    if (key.len + e->cells.len > TABLE_ROW_MAX)
        return error_set(
            err, ERR_TOO_LARGE,
            CODED(table_row_too_large, "a row has at most 64 KiB: shorten its texts or lists"));
    if (p->bytes > (size_t)PLAN_MIB_MAX << 20)
        return error_set(err, ERR_TOO_LARGE,
                         "the rows that one write changes have at most %d MiB: send fewer",
                         PLAN_MIB_MAX);
    return ERR_OK;
}

static enum error_code check_places(const struct schema_table *t, uint64_t rows, struct error *err)
{
    if (!t->lat || rows <= TABLE_PLACES_MAX)
        return ERR_OK;
    return error_set(err, ERR_TOO_LARGE,
                     CODED(too_many_places,
                           "nearest() searches at most %d rows, so the table '%s' cannot have more "
                           "of them and the key 'place'"),
                     TABLE_PLACES_MAX, t->name);
}

/* A write that only removes rows always passes. */
static enum error_code check_room(struct plan *p, struct error *err)
{
    uint64_t rows = p->state->rows, bytes = 0;
    bool numbers_values = false;
    for (size_t i = 0; i < p->n_edits; i++) {
        const struct edit *e = &p->edits[i];
        rows = rows + e->exists - (e->old.place != 0);
        p->out.grown_bytes += growth_of(e);
        if (is_numbered(p->state, e)) {
            p->out.grown_copied_bytes += (int64_t)table_change_bytes(e->key, e->cells);
            numbers_values |= e->exists;
        }
    }
    for (size_t i = 0; i < p->head.n_tables; i++)
        bytes += p->head.tables[i].bytes;
    if (check_places(p->table, rows, err) != ERR_OK)
        return err->code;
    /* A run needs room beside the rows that it replaces. */
    if (rows > (p->table == &BUILT_IN_RELATED ? 2 * TABLE_ROWS_MAX : TABLE_ROWS_MAX))
        return error_set(err, ERR_TOO_LARGE,
                         CODED(table_full, "a table has at most %d rows: delete some first"),
                         TABLE_ROWS_MAX);
    if (p->out.grown_bytes > 0 && bytes + (uint64_t)p->out.grown_bytes > (uint64_t)TABLES_MIB_MAX
                                                                             << 20)
        return error_set(err, ERR_TOO_LARGE,
                         CODED(tables_full, "all tables have at most %d MiB: delete rows first"),
                         TABLES_MIB_MAX);
    if (numbers_values && p->head.changes_bytes + (uint64_t)p->out.grown_copied_bytes >
                              (uint64_t)TABLES_COPIED_MIB_MAX << 20)
        return error_set(err, ERR_TOO_LARGE,
                         CODED(copied_tables_full,
                               "the tables with 'for' or 'place' have at most %d MiB, with their "
                               "values of the last seven days: move columns that often change to "
                               "a table without these keys, and wait for old values to expire"),
                         TABLES_COPIED_MIB_MAX);
    return ERR_OK;
}

/* A deleted recommender keeps its state until the upkeep has deleted its rows. */
static enum error_code add_state(struct plan *p, name_id id, struct error *err)
{
    struct tables_head *h = &p->head;
    const bool is_built_in = p->table->id == 0;
    size_t n = 0;
    for (size_t i = 0; i < h->n_tables; i++)
        n += h->tables[i].is_built_in == is_built_in;
    if (is_built_in && n >= BUILT_IN_PARTS_MAX)
        return error_set(err, ERR_CONFLICT,
                         "the rows of deleted recommenders are still being removed: try again");
    if (!is_built_in && n >= SCHEMA_TABLES_MAX) {
        machine_damaged(p->m, "number of look-up tables");
        return machine_error(p->m, err);
    }
    p->state = &h->tables[h->n_tables++];
    *p->state = (struct table_state){
        .id = id, .is_numbered = p->table->is_copied, .is_built_in = is_built_in};
    return ERR_OK;
}

static enum error_code join_run(struct plan *p, struct error *err)
{
    if (!models_is_training(p->m, p->write->part, p->write->run))
        return error_set(err, ERR_CONFLICT,
                         "only a recommender's running training writes to '" RELATED_TABLE "'");
    if (p->state->run != p->write->run)
        p->state->begun = p->head.edits;
    p->state->run = p->write->run;
    return ERR_OK;
}

static enum error_code make_plan(struct plan *p, struct error *err)
{
    struct machine *m = p->m;
    const Oneid__V1__TableWrite *w = p->write;
    table_head_get(m, &p->head);
    const name_id id = tables_id_of(p->table, bytes_of_str(w->part));
    if ((!(p->state = table_state_of(&p->head, id)) && add_state(p, id, err) != ERR_OK) ||
        (p->table == &BUILT_IN_RELATED && join_run(p, err) != ERR_OK))
        return err->code;
    p->n_slots = 2 * w->n_rows + 1;
    p->slots = arena_must_zero(&m->scratch, p->n_slots * sizeof *p->slots);
    p->edits = arena_must(&m->scratch, (w->n_rows + 1) * sizeof *p->edits);
    for (size_t i = 0; i < w->n_rows; i++) {
        if (plan_row(p, w->rows[i], err) != ERR_OK)
            return error_wrap(err, CODED(in_table_row, "row %zu"), i + 1);
    }
    return ERR_OK;
}

static void drop_rows(struct table_state *t, uint64_t version)
{
    t->dropped = t->begun = version;
    t->unadapted = t->places;
}

void tables_drop_related(struct machine *m, struct bytes recommender)
{
    struct tables_head h;
    table_head_get(m, &h);
    struct table_state *t = table_state_of(&h, tables_id_of(&BUILT_IN_RELATED, recommender));
    if (!t)
        return;
    drop_rows(t, h.edits);
    table_head_put(m, &h);
}

/* False: the state is as it was. */
static bool store_plan(struct plan *p)
{
    struct tables_head *h = &p->head;
    uint64_t last = h->last;
    bool has_stored = p->write->ends_run && p->table == &BUILT_IN_RELATED;
    if (has_stored)
        drop_rows(p->state, p->state->begun);
    for (size_t i = 0; i < p->n_edits; i++)
        has_stored |= store_edit(p->m, h, p->state, &p->edits[i]);
    has_stored |= note_file(p->m, h, p->write, h->last > last);
    if (has_stored) {
        raise_version(p->m, h);
        table_head_put(p->m, h);
    }
    return has_stored;
}

static void pack_answer(struct plan *p, struct buf *out)
{
    char *names[TABLE_COLUMNS_MAX + 1];
    Oneid__V1__TableWritten w = p->out;
    w.columns = names;
    w.version = p->state->is_numbered ? p->head.last : 0;
    for (size_t i = 0; i < p->table->n_columns; i++) {
        if (p->columns >> i & 1)
            names[w.n_columns++] = table_string(p->m, bytes_of_str(p->table->columns[i].name));
    }
    generated_pack(&w.base, out);
}

enum error_code tables_store_batch(struct machine *m, const struct schema_table *t,
                                   const Oneid__V1__TableWrite *w, struct error *err)
{
    struct plan p = {.m = m, .table = t, .write = w, .out = {GENERATED(table_written)}};
    if (make_plan(&p, err) != ERR_OK || check_room(&p, err) != ERR_OK)
        return err->code;
    (void)store_plan(&p);
    return ERR_OK;
}

/* The room for a file is judged as its batches are stored, because its removals come first. */
static enum error_code take_write(struct plan *p, struct bytes packed, bool *has_stored,
                                  struct error *err)
{
    if (make_plan(p, err) != ERR_OK)
        return err->code;
    if (!table_stages_wants(p->m, p->write)) {
        if (check_room(p, err) != ERR_OK)
            return err->code;
        *has_stored = !p->write->trial && store_plan(p);
        return ERR_OK;
    }
    if (table_stages_take(p->m, p->table, p->write, packed, &p->out, err) != ERR_OK)
        return err->code;
    struct tables_head h;
    table_head_get(p->m, &h);
    p->head.last = h.last;
    *has_stored = true;
    return ERR_OK;
}

void tables_write(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    struct plan p = {.m = m, .out = {GENERATED(table_written)}};
    struct buf rows = {0};
    struct bytes answer;
    struct error err;
    if (!(p.table = tables_find(m, c->name, out)))
        return;
    if (table_answer_get(m, c->other, &answer)) {
        buf_put(&rows, answer.data, answer.len);
    } else {
        p.write =
            generated_unpack(&oneid__v1__table_write__descriptor, c->content, &m->scratch, &err);
        bool has_stored = false;
        if (!p.write || take_write(&p, c->content, &has_stored, &err) != ERR_OK) {
            reply_fail_copy(out, err.code, err.msg, arena);
            return;
        }
        pack_answer(&p, &rows);
        if (has_stored)
            table_answer_put(m, c->other, buf_bytes(&rows));
    }
    reply_copy(out, &out->rows, &rows, arena);
    buf_free(&rows);
}

/* --- upkeep --- */

static void delete_dropped(struct machine *m, struct tables_head *h, struct table_state *t)
{
    for (size_t n = 0; t->unadapted > 0 && n < UPKEEP_ROWS; n++) {
        struct edit e = {.key = table_key_at(m, t->id, t->unadapted--)};
        e.old = table_row_get(m, t->id, e.key);
        if (e.old.place && e.old.version <= t->dropped)
            (void)store_edit(m, h, t, &e);
    }
}

/* Rewrites rows without their dropped columns, and numbers those of a newly copied table. */
static void adapt_rows(struct machine *m, struct tables_head *h, struct table_state *t)
{
    const struct schema_table *table = schema_table_by_id(machine_schema(m), t->id);
    size_t bytes = 0;
    if (!table)
        t->unadapted = 0;
    for (size_t n = 0; table && t->unadapted > 0 && n < UPKEEP_ROWS && bytes < UPKEEP_BYTES; n++) {
        struct bytes values[TABLE_COLUMNS_MAX + 1];
        struct edit e = {.key = table_key_at(m, t->id, t->unadapted--), .exists = true};
        if (e.key.len == 0)
            continue;
        e.old = table_row_get(m, t->id, e.key);
        if (!e.old.place) {
            machine_damaged(m, "row of a look-up table");
            return;
        }
        spread_cells(table, e.old.cells, values);
        e.cells = join_cells(m, table, values);
        e.updated_ms = e.old.updated_ms;
        bytes += e.old.cells.len;
        (void)store_edit(m, h, t, &e);
    }
    t->is_joining &= t->unadapted > 0;
    t->adapted = t->is_numbered ? h->last : 0;
}

/* A replica of shard 0 must be able to rebuild the version that its own log names. Changes
 * expire in bursts, because an unfinished copy begins again whenever `oldest` rises. */
static void expire(struct machine *m, struct tables_head *h)
{
    uint64_t end = machine_tables_version(m) < h->version ? machine_tables_version(m) : h->version;
    struct table_change c;
    if (m->clock < h->expiry_ms + TABLE_KEPT_MS)
        return;
    for (size_t n = 0; h->oldest < h->last; n++) {
        if (!table_change_get(m, h->oldest + 1, &c)) {
            machine_damaged(m, "change of a look-up table");
            return;
        }
        bool is_due = m->clock >= c.time_ms + TABLE_KEPT_MS;
        h->expiry_ms =
            is_due ? c.time_ms : max_i64(c.time_ms, m->clock + EXPIRY_PAUSE_MS - TABLE_KEPT_MS);
        if (n == UPKEEP_ROWS || h->oldest >= end || !is_due)
            return;
        h->oldest++;
        if (c.replaces)
            table_change_delete(m, h, c.replaces);
        if (c.is_removal) {
            table_change_delete(m, h, h->oldest);
            h->floor = h->oldest;
        }
    }
}

void tables_upkeep(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    struct tables_head h;
    (void)c, (void)arena;
    if (!tables_are_served(m, out))
        return;
    *out = (struct reply){.status = REPLY_OK};
    if (m->clock < machine_tables_due(m))
        return;
    table_stages_upkeep(m);
    table_head_get(m, &h);
    size_t i = 0;
    while (i < h.n_tables && h.tables[i].unadapted == 0)
        i++;
    if (i < h.n_tables)
        (h.tables[i].is_built_in ? delete_dropped : adapt_rows)(m, &h, &h.tables[i]);
    raise_version(m, &h);
    expire(m, &h);
    assert(h.oldest <= h.version && h.version <= h.last);
    table_head_put(m, &h);
}

/* --- changes of the schema --- */

static enum error_code check_columns(const struct tables_head *h, const struct table_state *state,
                                     const struct schema_table *was, const struct schema_table *t,
                                     struct error *err)
{
    for (size_t i = 0; i < t->n_columns; i++) {
        const struct schema_column *c = &t->columns[i], *old = schema_column_by_id(was, c->id);
        if (old && old->type != c->type)
            return error_set(err, ERR_CONFLICT,
                             CODED(table_column_retyped,
                                   "the table '%s' has rows, so its column '%s' keeps its type: "
                                   "export the table, apply a schema without the column, then one "
                                   "with its new type, and import the values"),
                             t->name, c->name);
        /* It might be a dropped one, whose values would come back. */
        if (!old && (state->unadapted > 0 || state->adapted > h->version))
            return error_set(err, ERR_CONFLICT,
                             CODED(table_still_changing,
                                   "the rows of the table '%s' are still being adapted to the last "
                                   "change of the schema: add the column '%s' in a few minutes"),
                             t->name, c->name);
    }
    return ERR_OK;
}

enum error_code tables_check_schema(struct machine *m, const struct schema *next, struct error *err)
{
    const struct schema *was = machine_schema(m);
    struct tables_head h;
    if (was->n_tables == 0)
        return ERR_OK;
    if (table_stages_are_storing(m, 0))
        return error_set(
            err, ERR_CONFLICT,
            CODED(table_file_being_stored, "the file of a table is being stored: try again"));
    table_head_get(m, &h);
    for (const struct schema_table *old = was->tables; old < was->tables + was->n_tables; old++) {
        const struct schema_table *t = schema_table_by_id(next, old->id);
        const struct table_state *state = table_state_of(&h, old->id);
        if (!state)
            continue;
        if (!t)
            return error_set(err, ERR_CONFLICT,
                             CODED(table_has_rows, "the table '%s' has rows: keep it in the "
                                                   "schema, or delete its rows first"),
                             old->name);
        if (check_columns(&h, state, old, t, err) != ERR_OK ||
            check_places(t, state->rows, err) != ERR_OK)
            return err->code;
        bool joins = t->is_copied && !state->is_numbered;
        h.changes_bytes += joins ? state->bytes : 0;
        if (joins && h.changes_bytes > (uint64_t)TABLES_COPIED_MIB_MAX << 20)
            return error_set(err, ERR_TOO_LARGE,
                             CODED(table_too_large_to_copy,
                                   "the table '%s' is too large for 'for' or 'place': such tables "
                                   "have at most %d MiB together"),
                             t->name, TABLES_COPIED_MIB_MAX);
    }
    return ERR_OK;
}

void tables_take_schema(struct machine *m, const struct schema *next)
{
    const struct schema *was = machine_schema(m);
    struct tables_head h;
    if (was->n_tables == 0)
        return;
    table_stages_take_schema(m, next);
    table_head_get(m, &h);
    for (struct table_state *state = h.tables; state < h.tables + h.n_tables; state++) {
        const struct schema_table *old = schema_table_by_id(was, state->id),
                                  *t = schema_table_by_id(next, state->id);
        if (!old || !t)
            continue;
        bool must_adapt = t->is_copied && !state->is_numbered;
        state->is_joining |= must_adapt;
        state->is_numbered |= must_adapt;
        for (size_t i = 0; i < old->n_columns; i++)
            must_adapt |= !schema_column_by_id(t, old->columns[i].id);
        if (must_adapt)
            state->unadapted = state->places;
    }
    if (h.n_tables > 0)
        table_head_put(m, &h);
}
