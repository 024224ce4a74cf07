/* Root, 'F' number 'H': u8 version, u8 is_covered, varint bytes, varint next block, the table,
 * bytes facts, bytes cover, bytes directory, and to its end the newest sheets.
 * Its second version has u64 person and zigzag time of `unrated` after the version.
 * Its third has these, and then bytes inside.
 * Directory: for each block from the oldest, u64 ts and u64 hash of a place that none of its sheets
 * is behind, and u32 its number.
 * Block, 'F' number 'h' be32 block: sheets, oldest first.
 * Table: for each record in a block, its hash with the zigzag ts of its place. */
#include "book.h"
#include "marks.h"

#include <assert.h>

enum { BOOK_VERSION = 1, BOOK_VERSION_UNRATED = 2, BOOK_VERSION_INSIDE = 3, BOUND_SIZE = 20 };
/* The blocks of a large book are larger, because each change rewrites the directory. */
enum { BLOCK_BYTES = 1536, BLOCKS_ABOUT = 256 };

void book_pads_free(struct book_pads *p)
{
    buf_free(&p->facts);
    buf_free(&p->cover);
    buf_free(&p->inside);
    buf_free(&p->directory);
    buf_free(&p->tail);
    buf_free(&p->block);
    buf_free(&p->sheet);
}

/* --- the root --- */

static struct bytes root_key(struct machine *m, uint64_t number)
{
    return key_of_part(m, KIND_BOOK, number, 0, 0);
}

static struct bytes pad_set(struct buf *pad, struct bytes b)
{
    buf_reset(pad);
    buf_put(pad, b.data, b.len);
    return buf_bytes(pad);
}

/* Replaces `n` bytes at `at`. */
static struct bytes pad_splice(struct buf *pad, size_t at, size_t n, struct bytes fresh)
{
    assert(at <= pad->len && n <= pad->len - at);
    (void)buf_reserve(pad, fresh.len + 1);
    memmove(pad->data + at + fresh.len, pad->data + at + n, pad->len - at - n);
    if (fresh.len > 0)
        memcpy(pad->data + at, fresh.data, fresh.len);
    pad->len = pad->len - n + fresh.len;
    return buf_bytes(pad);
}

static struct book_pads *begin_change(struct book *b)
{
    struct book_pads *p = &b->m->pads;
    if (!b->is_in_pads) {
        b->facts = pad_set(&p->facts, b->facts);
        b->cover = pad_set(&p->cover, b->cover);
        b->inside = pad_set(&p->inside, b->inside);
        b->directory = pad_set(&p->directory, b->directory);
        b->tail = pad_set(&p->tail, b->tail);
        p->number = b->number;
    }
    assert(p->number == b->number); /* no other book has been changed meanwhile */
    b->changes++;
    b->is_in_pads = b->is_changed = true;
    return p;
}

struct book book_new(struct machine *m)
{
    struct book b = {.m = m, .number = machine_new_handle(m)};
    (void)begin_change(&b);
    return b;
}

bool book_find(struct machine *m, uint64_t number, struct book *out)
{
    struct bytes row;
    *out = (struct book){.m = m, .number = number};
    if (!store_get(m->o.store, root_key(m, number), &row))
        return false;
    struct reader r = reader_of(row);
    struct book b = *out;
    const uint8_t version = reader_u8(&r);
    bool ok = machine_knows_row(m, row, BOOK_VERSION_INSIDE, "book") && version >= BOOK_VERSION;
    if (version >= BOOK_VERSION_UNRATED) {
        b.unrated.person = reader_u64(&r);
        b.unrated.since = reader_zigzag(&r);
    }
    if (version >= BOOK_VERSION_INSIDE)
        b.inside = reader_bytes(&r);
    b.is_covered = reader_u8(&r) != 0;
    b.bytes = reader_varint(&r);
    b.next_block = (uint32_t)reader_varint(&r);
    ok = ok && table_take(&r, &b.keys);
    b.facts = reader_bytes(&r);
    b.cover = reader_bytes(&r);
    b.directory = reader_bytes(&r);
    b.tail = bytes_of(r.p, reader_left(&r));
    if (!ok || !r.ok || b.directory.len % BOUND_SIZE != 0) {
        machine_damaged(m, "book");
        return false;
    }
    *out = b;
    return true;
}

bool book_open(struct machine *m, uint64_t number, struct book *out)
{
    if (book_find(m, number, out))
        return true;
    machine_damaged(m, "book");
    return false;
}

void book_set_covered(struct book *b)
{
    (void)begin_change(b);
    b->is_covered = true;
}

void book_set_unrated(struct book *b, struct book_unrated unrated)
{
    (void)begin_change(b);
    b->unrated = unrated;
}

void book_set_facts(struct book *b, struct bytes facts)
{
    b->facts = pad_set(&begin_change(b)->facts, facts);
}

void book_set_cover(struct book *b, struct bytes cover)
{
    b->cover = pad_set(&begin_change(b)->cover, cover);
}

void book_set_inside(struct book *b, struct bytes inside)
{
    b->inside = pad_set(&begin_change(b)->inside, inside);
}

/* --- blocks: the tail has the index behind the last one --- */

size_t book_blocks(const struct book *b)
{
    return b->directory.len / BOUND_SIZE;
}

static struct bytes block_key(const struct book *b, size_t i)
{
    assert(i < book_blocks(b));
    uint32_t number = bytes_load_u32(b->directory.data + i * BOUND_SIZE + 16);
    return key_of_part(b->m, KIND_BOOK_BLOCK, b->number, number, 4);
}

static size_t block_of(const struct book *b, struct sheet_place place)
{
    size_t low = 0, high = book_blocks(b);
    while (low < high) {
        size_t i = (low + high) / 2;
        const uint8_t *p = b->directory.data + i * BOUND_SIZE;
        struct sheet_place bound = {(msec_t)bytes_load_u64(p), bytes_load_u64(p + 8)};
        if (sheet_place_compare(bound, place) < 0)
            low = i + 1;
        else
            high = i;
    }
    return low;
}

static struct bytes block_get(const struct book *b, size_t i)
{
    struct bytes sheets = b->tail;
    if (b->held == i + 1)
        return buf_bytes(&b->m->pads.block);
    if (i == book_blocks(b) || store_get(b->m->o.store, block_key(b, i), &sheets))
        return sheets;
    machine_damaged(b->m, "block of a book");
    return bytes_of(NULL, 0);
}

/* An empty block goes. */
static void write_held(struct book *b)
{
    struct book_pads *p = &b->m->pads;
    if (b->held == 0)
        return;
    assert(b->is_in_pads && p->number == b->number);
    size_t i = b->held - 1;
    b->held = 0;
    if (p->block.len > 0) {
        store_put(b->m->o.store, block_key(b, i), buf_bytes(&p->block));
        return;
    }
    store_del(b->m->o.store, block_key(b, i));
    b->directory = pad_splice(&p->directory, i * BOUND_SIZE, BOUND_SIZE, bytes_of(NULL, 0));
}

/* The pad with the block of this place, which is the tail unless `b->held`. */
static struct buf *hold(struct book *b, struct sheet_place place)
{
    struct book_pads *p = begin_change(b);
    if (b->held == block_of(b, place) + 1)
        return &p->block;
    write_held(b);
    size_t i = block_of(b, place);
    if (i == book_blocks(b))
        return &p->tail;
    (void)pad_set(&p->block, block_get(b, i));
    b->held = i + 1;
    return &p->block;
}

void book_save(struct book *b)
{
    struct machine *m = b->m;
    if (!b->is_changed)
        return;
    assert(!b->is_in_pads || m->pads.number == b->number);
    write_held(b);
    buf_reset(&m->row);
    assert(b->directory.len % BOUND_SIZE == 0);
    const uint8_t version = b->inside.len > 0   ? BOOK_VERSION_INSIDE
                            : b->unrated.person ? BOOK_VERSION_UNRATED
                                                : BOOK_VERSION;
    buf_put_u8(&m->row, version);
    if (version >= BOOK_VERSION_UNRATED) {
        buf_put_u64(&m->row, b->unrated.person);
        buf_put_zigzag(&m->row, b->unrated.since);
    }
    if (version >= BOOK_VERSION_INSIDE)
        buf_put_bytes(&m->row, b->inside);
    buf_put_u8(&m->row, b->is_covered);
    buf_put_varint(&m->row, b->bytes);
    buf_put_varint(&m->row, b->next_block);
    table_put(&m->row, &b->keys);
    buf_put_bytes(&m->row, b->facts);
    buf_put_bytes(&m->row, b->cover);
    buf_put_bytes(&m->row, b->directory);
    buf_put(&m->row, b->tail.data, b->tail.len);
    store_put(m->o.store, root_key(m, b->number), buf_bytes(&m->row));
    b->is_changed = false;
}

void book_drop(struct machine *m, uint64_t number)
{
    struct book b;
    if (!book_open(m, number, &b))
        return;
    for (size_t i = 0; i < book_blocks(&b); i++)
        store_del(m->o.store, block_key(&b, i));
    table_delete(m, &b.keys);
    store_del(m->o.store, root_key(m, number));
}

/* --- sheets --- */

static bool take_head(const struct book *b, struct reader *r, struct sheet_head *out)
{
    if (sheet_next(r, out))
        return true;
    if (!r->ok)
        machine_damaged(b->m, "sheet of a book");
    return false;
}

bool book_read(struct book *b, const struct sheet_head *head, struct sheet *out)
{
    if (!sheet_decode(head, &b->m->scratch, out)) {
        machine_damaged(b->m, "sheet of a book");
        return false;
    }
    for (size_t i = 0; i < out->n; i++) /* so closing an import rewrites no book */
        out->versions[i].import = import_unless_closed(b->m, out->versions[i].import);
    return true;
}

/* Where the first sheet begins that is not before the place; `*length` is its size if it is at the
 * place, else 0. */
static size_t seek(const struct book *b, struct bytes sheets, struct sheet_place place,
                   size_t *length)
{
    struct reader r = reader_of(sheets);
    struct sheet_head h;
    *length = 0;
    while (take_head(b, &r, &h)) {
        int c = sheet_place_compare(h.place, place);
        if (c < 0)
            continue;
        *length = c == 0 ? h.all.len : 0;
        return (size_t)(h.all.data - sheets.data);
    }
    return sheets.len;
}

bool book_locate(struct book *b, uint64_t hash, struct sheet_place *out)
{
    struct reader r = reader_of(b->tail);
    struct sheet_head h;
    struct table_entry e;
    while (take_head(b, &r, &h)) {
        *out = h.place;
        if (h.place.hash == hash && h.kind != SHEET_PLAIN)
            return true;
    }
    for (struct table_iter it = table_row_of(b->m, &b->keys, hash); table_next(&it, &e);) {
        struct reader value = reader_of(e.value);
        *out = (struct sheet_place){reader_zigzag(&value), hash};
        if (e.hash == hash)
            return true;
    }
    return false;
}

bool book_get(struct book *b, const struct sheet *like, struct sheet *out)
{
    struct sheet_place place = like->place;
    size_t length;
    if (like->kind != SHEET_PLAIN && !book_locate(b, place.hash, &place))
        return false;
    struct bytes sheets = block_get(b, block_of(b, place));
    size_t at = seek(b, sheets, place, &length);
    if (length == 0) {
        if (like->kind != SHEET_PLAIN)
            machine_damaged(b->m, "table of a book");
        return false;
    }
    struct sheet_head h = {.all =
                               arena_must_copy(&b->m->scratch, bytes_of(sheets.data + at, length))};
    return book_read(b, &h, out);
}

static void list_records(struct book *b, struct bytes sheets)
{
    enum { SHEET_BYTES_MIN = 16 };
    struct arena *scratch = &b->m->scratch;
    struct table_entry *entries = NULL;
    struct reader r = reader_of(sheets);
    struct sheet_head h;
    size_t n = 0;
    while (take_head(b, &r, &h)) {
        if (h.kind == SHEET_PLAIN)
            continue;
        if (!entries)
            entries =
                arena_must(scratch, (reader_left(&r) / SHEET_BYTES_MIN + 1) * sizeof *entries);
        uint8_t *value = arena_must(scratch, VARINT_MAX);
        size_t len = (size_t)(bytes_store_varint(value, zigzag_of(h.place.ts)) - value);
        entries[n++] = (struct table_entry){.hash = h.place.hash, .value = {value, len}};
    }
    table_add(b->m, &b->keys, entries, n, NULL, NULL);
}

/* Moves the older sheets of a full pad to a new block: half of them, or all of the tail but one,
 * since most sheets arrive in order. */
static void split(struct book *b, struct buf *pad)
{
    struct machine *m = b->m;
    size_t most = m->o.book_block_bytes ? m->o.book_block_bytes : BLOCK_BYTES, cut = 0;
    struct reader r = reader_of(buf_bytes(pad));
    struct sheet_head h;
    uint8_t bound[BOUND_SIZE];
    if (pad->len <= most || pad->len <= b->bytes / BLOCKS_ABOUT)
        return;
    while ((!b->held || cut < pad->len / 2) && take_head(b, &r, &h) && reader_left(&r) > 0) {
        cut += h.all.len;
        bytes_store_u64(bound, (uint64_t)h.place.ts);
        bytes_store_u64(bound + 8, h.place.hash);
    }
    if (cut == 0)
        return;
    assert(pad == (b->held ? &m->pads.block : &m->pads.tail));
    assert(cut < pad->len); /* the newest sheet stays */
    size_t i = b->held ? b->held - 1 : book_blocks(b);
    bytes_store_u32(bound + 16, b->next_block++);
    b->directory = pad_splice(&m->pads.directory, i * BOUND_SIZE, 0, bytes_of(bound, BOUND_SIZE));
    store_put(m->o.store, block_key(b, i), bytes_of(pad->data, cut));
    if (b->held)
        b->held++;
    else
        list_records(b, bytes_of(pad->data, cut));
    (void)pad_splice(pad, 0, cut, bytes_of(NULL, 0));
}

/* Makes `fresh`, which may be empty, the sheet at the place of `s`. */
static void replace(struct book *b, const struct sheet *s, struct bytes fresh)
{
    struct buf *pad = hold(b, s->place);
    size_t length, at = seek(b, buf_bytes(pad), s->place, &length);
    (void)pad_splice(pad, at, length, fresh);
    b->bytes = b->bytes - length + fresh.len;
    if (b->held && s->kind != SHEET_PLAIN && fresh.len == 0)
        table_remove(b->m, &b->keys, s->place.hash);
    else if (b->held && length == 0)
        list_records(b, fresh);
    split(b, pad);
    b->tail = buf_bytes(&b->m->pads.tail);
}

void book_put(struct book *b, const struct sheet *was, const struct sheet *now)
{
    struct buf *encoded = &b->m->pads.sheet;
    assert(!was || !now || was->place.hash == now->place.hash);
    if (was && (!now || sheet_place_compare(was->place, now->place) != 0))
        replace(b, was, bytes_of(NULL, 0));
    if (!now)
        return;
    buf_reset(encoded);
    sheet_put(encoded, now, &b->m->row);
    replace(b, now, buf_bytes(encoded));
}

/* --- walks --- */

struct book_walk book_older_than(struct book *b, const struct sheet_place *place)
{
    struct book_walk w = {.book = b,
                          .is_newest_first = true,
                          .block = place ? block_of(b, *place) : book_blocks(b),
                          .changes = b->changes};
    size_t length;
    w.sheets = block_get(b, w.block);
    w.at = place ? seek(b, w.sheets, *place, &length) : w.sheets.len;
    return w;
}

struct book_walk book_newer_than(struct book *b, const struct sheet_place *place)
{
    struct book_walk w = {
        .book = b, .block = place ? block_of(b, *place) : 0, .changes = b->changes};
    size_t length = 0;
    w.sheets = block_get(b, w.block);
    w.at = place ? seek(b, w.sheets, *place, &length) : 0;
    w.at += length;
    return w;
}

/* Where the last of the sheets begins. Blocks are small, so it steps from the first. */
static size_t last_of(struct bytes sheets)
{
    struct reader r = reader_of(sheets);
    size_t at = 0;
    while (r.ok && reader_left(&r) > 0) {
        at = (size_t)(r.p - sheets.data);
        (void)reader_bytes(&r);
    }
    return at;
}

bool book_next(struct book_walk *w, struct sheet_head *out)
{
    assert(w->changes == w->book->changes);
    while (w->at == (w->is_newest_first ? 0 : w->sheets.len)) {
        if (w->block == (w->is_newest_first ? 0 : book_blocks(w->book)))
            return false;
        w->block = w->is_newest_first ? w->block - 1 : w->block + 1;
        w->sheets = block_get(w->book, w->block);
        w->at = w->is_newest_first ? w->sheets.len : 0;
    }
    if (w->is_newest_first)
        w->at = last_of(bytes_of(w->sheets.data, w->at));
    struct reader r = reader_of(bytes_of(w->sheets.data + w->at, w->sheets.len - w->at));
    if (!take_head(w->book, &r, out))
        return false;
    w->at += w->is_newest_first ? 0 : out->all.len;
    return true;
}
