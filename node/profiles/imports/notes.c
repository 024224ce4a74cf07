/* A fragment's notes are a table, by the hashes of their messages. Values:
 *
 *   'c'  a message that has counted: u32 import, u64 ledger_key, varint its entries in the ledger,
 *        then each event of its cells as `bytes`
 *   's'  the spares of one message: each u32 import, bytes lenders, zigzag time of arrival, u8 1 if
 *        it is a difference from the first, bytes command or difference
 *
 * A difference has runs of varint equal bytes, bytes others. Copies differ only in their stamps. */
#include "copies.h"
#include "layers.h"
#include "openings.h"
#include "points.h"

#include <base/hash.h>

#include <stdlib.h>

enum { NOTE_COUNTED = 'c', NOTE_SPARES = 's' };
enum { RUN_GAP = 3 }; /* fewer equal bytes cost less within a run */

/* A command needs an identity, but the fragment's own may be freed meanwhile. */
static const struct identity NOBODY = {1, {(const uint8_t *)"-", 1}};

static void add_note(struct machine *m, struct fragment *f, uint64_t hash, struct buf *value,
                     table_drop_cb replaces)
{
    struct table_entry e = {.hash = hash, .value = arena_must_copy(&m->scratch, buf_bytes(value))};
    table_add(m, &f->notes, &e, 1, replaces, &hash);
}

/* --- messages that have counted --- */

void notes_put_cell(struct machine *m, struct buf *cells, const struct behaviour *b)
{
    buf_reset(&m->row);
    behaviour_encode(b, &m->row);
    buf_put_bytes(cells, buf_bytes(&m->row));
}

void notes_add_counted(struct machine *m, struct fragment *f, uint32_t import,
                       const struct arrival *a, struct bytes cells)
{
    uint64_t key = ledger_key(a->message_id, a->ts);
    if (cells.len == 0 && a->amounts.len == 0)
        return;
    buf_reset(&m->row);
    buf_put_u8(&m->row, NOTE_COUNTED);
    buf_put_u32(&m->row, import);
    buf_put_u64(&m->row, key);
    buf_put_varint(&m->row, ledger_count_amounts(a->amounts));
    buf_put(&m->row, cells.data, cells.len);
    add_note(m, f, key, &m->row, NULL);
}

struct counted {
    uint32_t import;
    struct ledger_removal entries;
    struct bytes cells;
};

static bool counted_take(struct bytes note, struct counted *out)
{
    struct reader r = reader_of(note);
    bool is_counted = reader_u8(&r) == NOTE_COUNTED;
    out->import = reader_u32(&r);
    out->entries.key = reader_u64(&r);
    out->entries.n = reader_varint(&r);
    out->cells = reader_take(&r, reader_left(&r));
    return is_counted && r.ok;
}

/* With `f`, takes each event out of its cell. False: they are damaged. */
static bool remove_cells(struct machine *m, uint64_t handle, struct fragment *f, struct bytes cells)
{
    struct behaviour b;
    for (struct reader r = reader_of(cells); reader_left(&r) > 0;) {
        if (!behaviour_decode(reader_bytes(&r), &b) || !r.ok)
            return false;
        if (f)
            behaviour_remove(m, handle, f, &b);
    }
    return true;
}

/* --- spares --- */

struct spare {
    uint32_t import;
    struct bytes lenders, command;
    msec_t arrived_ms;
};
struct spares {
    struct spare *items; /* with room for one more */
    size_t n;
};

/* Both have the same length. */
static void put_difference(struct buf *out, struct bytes first, struct bytes copy)
{
    for (size_t done = 0, at = 0; at < copy.len; at++) {
        if (copy.data[at] == first.data[at])
            continue;
        size_t end = at + 1;
        for (size_t i = end; i < copy.len && i < end + RUN_GAP; i++)
            end = copy.data[i] != first.data[i] ? i + 1 : end;
        buf_put_varint(out, at - done);
        buf_put_bytes(out, bytes_of(copy.data + at, end - at));
        at = (done = end) - 1;
    }
}

/* Empty: the difference is damaged. */
static struct bytes with_difference(struct machine *m, struct bytes first, struct bytes difference)
{
    uint8_t *copy = memcpy(arena_must(&m->scratch, first.len), first.data, first.len);
    size_t at = 0;
    for (struct reader r = reader_of(difference); reader_left(&r) > 0;) {
        uint64_t equal = reader_varint(&r);
        struct bytes run = reader_bytes(&r);
        if (!r.ok || run.len == 0 || equal > first.len - at || run.len > first.len - at - equal)
            return bytes_of(NULL, 0);
        memcpy(copy + at + equal, run.data, run.len);
        at += (size_t)equal + run.len;
    }
    return bytes_of(copy, first.len);
}

static void spares_put(struct machine *m, struct buf *out, struct spares all)
{
    buf_reset(out);
    buf_put_u8(out, NOTE_SPARES);
    for (const struct spare *s = all.items; s < all.items + all.n; s++) {
        bool is_difference = s > all.items && s->command.len == all.items->command.len;
        buf_put_u32(out, s->import);
        buf_put_bytes(out, s->lenders);
        buf_put_zigzag(out, s->arrived_ms);
        buf_put_u8(out, is_difference);
        buf_reset(&m->join);
        if (is_difference)
            put_difference(&m->join, all.items->command, s->command);
        buf_put_bytes(out, is_difference ? buf_bytes(&m->join) : s->command);
    }
}

/* Borrows from the note. */
static bool spares_take(struct machine *m, struct bytes note, struct spares *out)
{
    enum { SPARE_BYTES_MIN = 12 };
    struct reader r = reader_of(note);
    size_t most = note.len / SPARE_BYTES_MIN;
    if (reader_u8(&r) != NOTE_SPARES)
        return false;
    *out = (struct spares){arena_must(&m->scratch, (most + 1) * sizeof *out->items), 0};
    while (reader_left(&r) > 0 && out->n < most) {
        struct spare s = {.import = reader_u32(&r)};
        s.lenders = reader_bytes(&r);
        s.arrived_ms = reader_zigzag(&r);
        bool is_difference = reader_u8(&r) != 0;
        s.command = reader_bytes(&r);
        if (is_difference && out->n > 0)
            s.command = with_difference(m, out->items->command, s.command);
        if (!r.ok || s.command.len == 0 || s.lenders.len == 0 || s.lenders.len % sizeof s.import)
            return false;
        out->items[out->n++] = s;
    }
    return reader_left(&r) == 0;
}

static bool is_spares_of(void *hash, const struct table_entry *e)
{
    return e->hash == *(const uint64_t *)hash && e->value.len > 0 &&
           e->value.data[0] == NOTE_SPARES;
}

static struct spares spares_of(struct machine *m, const struct fragment *f, uint64_t hash)
{
    struct spares all = {arena_must(&m->scratch, sizeof *all.items), 0};
    struct table_entry e;
    for (struct table_iter it = table_row_of(m, &f->notes, hash); table_next(&it, &e);) {
        if (is_spares_of(&hash, &e) && !spares_take(m, arena_must_copy(&m->scratch, e.value), &all))
            machine_damaged(m, "spare");
    }
    return all;
}

/* Only what the event adds to its primary: its links are made, and its tests are passed. */
static struct bytes spare_command(struct machine *m, const struct command *c)
{
    struct identity nobody = NOBODY;
    struct command event = {.type = c->type,
                            .profile = 1,
                            .ids = &nobody,
                            .n_ids = c->type == COMMAND_APPLY,
                            .message_id = c->message_id,
                            .scope = c->scope,
                            .ts = c->ts,
                            .day = c->day,
                            .source = c->source,
                            .facts = c->facts,
                            .behaviour = c->behaviour,
                            .bookings = c->bookings,
                            .record = c->record,
                            .gifts = c->gifts,
                            .barred = c->barred,
                            .is_opening = openings_is_dated(m, c)};
    buf_reset(&m->row);
    command_encode(&event, &m->row);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

bool notes_add_spare(struct machine *m, struct fragment *f, const struct command *c,
                     struct bytes lenders)
{
    uint64_t hash = hash64_seed(c->message_id, c->scope);
    uint32_t import = import_unless_closed(m, c->import);
    struct spares all = spares_of(m, f, hash);
    for (size_t i = 0; i < all.n; i++) {
        if (all.items[i].import == 0 || all.items[i].import == import)
            return false;
    }
    all.items[all.n++] = (struct spare){import, lenders, spare_command(m, c), m->clock};
    spares_put(m, &m->row, all);
    add_note(m, f, hash, &m->row, is_spares_of);
    return true;
}

/* NULL: it is damaged. */
static struct command *command_of(struct machine *m, struct bytes encoded)
{
    struct command *c;
    struct error err;
    size_t n;
    bool ok = command_decode(encoded, 1, &m->scratch, &c, &n, &err) == ERR_OK && n == 1;
    return ok && (c->type == COMMAND_APPLY || c->type == COMMAND_UPDATE) ? c : NULL;
}

static bool brings_counter(struct machine *m, const struct spare *s, name_id counter)
{
    const struct command *c = command_of(m, s->command);
    struct record_message record;
    struct record_counter booked;
    struct fact sum;
    if (!c || c->record.len == 0 || !record_message_decode(c->record, &record))
        record.version.counters = bytes_of(NULL, 0);
    for (struct reader r = reader_of(record.version.counters); record_counter_next(&r, &booked);) {
        if (booked.id == counter)
            return true;
    }
    return c && facts_find(c->facts, FACT_SUM, counter, bytes_of(NULL, 0), &sum);
}

struct bytes notes_with_counter(struct machine *m, const struct fragment *f, name_id counter,
                                struct bytes imports)
{
    struct table_entry e;
    struct spares all;
    for (struct table_iter it = {m, reader_of(notes_export(m, f))}; table_next(&it, &e);) {
        bool has_spares = spares_take(m, e.value, &all);
        for (size_t i = 0; has_spares && i < all.n; i++) {
            if (import_fate(m, all.items[i].import) != IMPORT_UNDONE &&
                !import_set_has_fate(m, all.items[i].lenders, IMPORT_FIRM) &&
                brings_counter(m, &all.items[i], counter))
                imports = import_set_with(m, imports, all.items[i].import);
        }
    }
    return imports;
}

void notes_remember_spares(struct machine *m, const struct fragment *f, struct memory *mem)
{
    struct table_entry e;
    struct spares all;
    for (struct table_iter it = {m, reader_of(notes_export(m, f))}; table_next(&it, &e);) {
        bool has_spares = spares_take(m, e.value, &all);
        for (size_t i = 0; has_spares && i < all.n; i++) {
            if (!import_set_has_fate(m, all.items[i].lenders, IMPORT_FIRM))
                memory_add(m, mem, copies_spared_hash(e.hash), all.items[i].import);
        }
    }
}

void notes_each_import(struct machine *m, const struct fragment *f, import_cb cb, void *ctx)
{
    struct table_entry e;
    struct counted counted;
    struct spares all;
    for (struct table_iter it = {m, reader_of(notes_export(m, f))}; table_next(&it, &e);) {
        if (counted_take(e.value, &counted))
            cb(ctx, counted.import);
        bool has_spares = spares_take(m, e.value, &all);
        for (size_t i = 0; has_spares && i < all.n; i++) {
            if (all.items[i].import != 0)
                cb(ctx, all.items[i].import);
            for (struct reader r = reader_of(all.items[i].lenders); reader_left(&r) > 0;)
                cb(ctx, reader_u32(&r));
        }
    }
}

/* --- after a decision --- */

static void add_due(struct machine *m, struct due_spares *due, size_t at, const struct spare *s)
{
    if (due->n == due->cap) {
        due->cap = due->cap ? 2 * due->cap : 8;
        struct due_spare *more = arena_must(&m->scratch, due->cap * sizeof *more);
        due->items = due->n ? memcpy(more, due->items, due->n * sizeof *more) : more;
    }
    due->items[due->n] = (struct due_spare){at, due->n, s->arrived_ms, s->import, s->command};
    due->n++;
}

/* Returns the note of those that still wait; empty: none does. */
static struct bytes settle_spares(struct machine *m, struct spares all, size_t at,
                                  struct due_spares *due)
{
    struct spares waiting = {all.items, 0};
    for (size_t i = 0; i < all.n; i++) {
        struct spare s = all.items[i];
        if (import_fate(m, s.import) == IMPORT_UNDONE ||
            import_set_has_fate(m, s.lenders, IMPORT_FIRM))
            continue;
        s.import = import_unless_closed(m, s.import);
        s.lenders = import_set_open(m, s.lenders);
        if (s.lenders.len > 0)
            waiting.items[waiting.n++] = s;
        else
            add_due(m, due, at, &s);
    }
    spares_put(m, &m->row, waiting);
    return waiting.n > 0 ? arena_must_copy(&m->scratch, buf_bytes(&m->row)) : bytes_of(NULL, 0);
}

void notes_settle(struct machine *m, uint64_t handle, struct fragment *f, size_t at,
                  struct due_spares *due)
{
    struct table_iter it = {m, reader_of(notes_export(m, f))};
    size_t most = (size_t)f->notes.n, n_kept = 0, n_removals = 0;
    struct table_entry e, *kept = arena_must(&m->scratch, most * sizeof *kept);
    struct ledger_removal *removals = arena_must(&m->scratch, most * sizeof *removals);
    for (size_t i = 0; i < most && table_next(&it, &e); i++) {
        struct counted counted;
        struct spares spares;
        if (spares_take(m, e.value, &spares)) {
            e.value = settle_spares(m, spares, at, due);
        } else if (!counted_take(e.value, &counted)) {
            machine_damaged(m, "note of an import");
        } else if (import_fate(m, counted.import) == IMPORT_UNDONE) {
            if (!remove_cells(m, handle, f, counted.cells))
                machine_damaged(m, "note of an import");
            removals[n_removals] = counted.entries;
            n_removals += counted.entries.n > 0;
            continue;
        } else if (import_fate(m, counted.import) == IMPORT_FIRM) {
            continue;
        }
        kept[n_kept] = e;
        n_kept += e.value.len > 0;
    }
    ledger_remove(m, handle, f, removals, n_removals);
    table_delete(m, &f->notes);
    table_add(m, &f->notes, kept, n_kept, NULL, NULL);
}

static int by_arrival(const void *a, const void *b)
{
    const struct due_spare *x = a, *y = b;
    if (x->arrived_ms != y->arrived_ms)
        return x->arrived_ms < y->arrived_ms ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

void notes_count_spares(struct machine *m, struct due_spares *due, const struct record_id *ids,
                        const one_id *people)
{
    if (due->n > 1)
        qsort(due->items, due->n, sizeof *due->items, by_arrival);
    for (size_t i = 0; i < due->n && m->error.code == ERR_OK; i++) {
        const struct due_spare *s = &due->items[i];
        struct arena_mark mark = arena_mark(&m->scratch);
        struct identity id = ids[s->at].id;
        struct command *c = command_of(m, s->command);
        if (!c) {
            machine_damaged(m, "spare");
        } else if (people[s->at] != 0) {
            c->profile = people[s->at];
            c->ids = &id;
            c->n_ids = 1;
            c->import = s->import;
            apply_spare(m, c);
        }
        arena_rewind(&m->scratch, mark);
    }
}

/* --- between shards --- */

struct bytes notes_export(struct machine *m, const struct fragment *f)
{
    buf_reset(&m->join);
    for (uint32_t row = 0; row < f->notes.rows; row++) {
        struct table_iter it = table_row(m, &f->notes, row);
        buf_put(&m->join, it.r.p, reader_left(&it.r));
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

static bool note_check(struct machine *m, struct bytes note)
{
    struct counted counted;
    struct spares spares;
    if (counted_take(note, &counted))
        return remove_cells(m, 0, NULL, counted.cells);
    bool ok = spares_take(m, note, &spares);
    for (size_t i = 0; ok && i < spares.n; i++)
        ok = command_of(m, spares.items[i].command) != NULL;
    return ok;
}

bool notes_check(struct machine *m, struct bytes notes)
{
    struct arena_mark mark = arena_mark(&m->scratch);
    struct reader r = reader_of(notes);
    while (r.ok && reader_left(&r) > 0) {
        (void)reader_u64(&r);
        struct bytes note = reader_bytes(&r);
        r.ok = r.ok && note_check(m, note);
        arena_rewind(&m->scratch, mark);
    }
    return r.ok;
}

void notes_import(struct machine *m, struct fragment *f, struct bytes notes)
{
    struct table_iter it = {m, reader_of(notes)};
    struct table_entry e;
    size_t n = 0;
    while (table_next(&it, &e))
        n++;
    struct table_entry *all = arena_must(&m->scratch, n * sizeof *all);
    it.r = reader_of(notes);
    for (size_t i = 0; i < n; i++)
        (void)table_next(&it, &all[i]);
    table_add(m, &f->notes, all, n, NULL, NULL);
}
