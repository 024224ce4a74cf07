/* The rows that the segment index gets for a person's events.
 *
 * An event without a key counts in a cell of its fragment. If it has a sheet too, it is emitted
 * singly, and the cell without it. So a whole profile gives the rows that its events gave. */
#include "derived.h"
#include "order_entries.h"
#include "records.h"

#include <base/hash.h>
#include <base/order.h>

#include <stdlib.h>

/* --- one row --- */

static bool keeps_singles(const struct machine *m, const struct schema_event *e)
{
    return e && e->history_days > 0 && machine_rules(m) >= RULES_MEASURES;
}

static inline void set_declared(const struct schema_event *e, struct index_event *row,
                                const struct behaviour_field *fields, size_t n)
{
    for (size_t i = 0; i < e->n_fields; i++) {
        for (size_t k = 0; k < n; k++) {
            if (fields[k].id != e->fields[i].id || fields[k].type != e->fields[i].type)
                continue;
            row->fields[i].present = true;
            row->fields[i].text = fields[k].text;
            row->fields[i].sum = fields[k].number;
            break;
        }
    }
}

static void put_row(struct machine *m, one_id member, const struct schema_event *e,
                    const struct index_event *row)
{
    struct index_op op = {
        .kind = INDEX_EVENT, .member = member, .name = e->id, .on = true, .event = row};
    m->o.emit(m->o.emit_ctx, &op);
}

/* An order without a key is a sale that never changes. */
static void emit_plain_sale(struct machine *m, one_id member, const struct schema_event *order,
                            const struct index_event *of_order)
{
    const struct schema_event *e = schema_reversal_of(m->o.schema, order->id, REVERSAL_ENTRY);
    struct index_event row = {
        .day = of_order->day, .count = of_order->count, .second = of_order->second};
    if (!e)
        return;
    for (size_t i = 0; i < schema_n_indexed(e); i++) {
        if (i != ENTRY_FIELD_KIND)
            row.fields[i] =
                of_order->fields[schema_any_field_by_id(order, e->fields[i].id) - order->fields];
    }
    row.fields[ENTRY_FIELD_KIND].present = true;
    row.fields[ENTRY_FIELD_KIND].text = bytes_of_str(ENTRY_SALE);
    put_row(m, member, e, &row);
}

/* A line without a sheet has no known order, so it bears no discount. An order's row leaves its
 * amount to no line, and each line's row takes its own from that. */
__attribute__((cold)) static void derive_from_row(struct machine *m, one_id member,
                                                  const struct schema_event *e,
                                                  struct index_event *row)
{
    const struct schema_event *lines = e->parent ? e : schema_event_by_id(m->o.schema, e->lines);
    if (!e->parent)
        emit_plain_sale(m, member, e, row);
    if (!lines || !schema_spread_field(lines))
        return;
    const ptrdiff_t amount = schema_field_by_name(e, bytes_of_str("amount")) - e->fields;
    if (e->parent)
        row->fields[e->n_fields] = row->fields[amount];
    derived_emit_bare_rest(m, member, lines, row->day,
                           e->parent ? -row->fields[amount].sum : row->fields[amount].sum);
}

static void emit_row(struct machine *m, one_id member, const struct schema_event *e,
                     struct index_event *row, const struct behaviour_field *fields, size_t n)
{
    set_declared(e, row, fields, n);
    if (e->is_deriving)
        derive_from_row(m, member, e, row);
    put_row(m, member, e, row);
}

void emit_derived(struct machine *m, one_id member, const struct schema_event *e,
                  const struct behaviour *b, struct index_event *row)
{
    row->day = b->day;
    row->count = b->count;
    row->second = emit_second_of(b->ts);
    set_declared(e, row, b->fields, b->n_fields);
    if (m->o.emit)
        put_row(m, member, e, row);
}

void emit_behaviour(struct machine *m, one_id member, const struct behaviour *b, bool has_sheet)
{
    const struct schema_event *e = m->o.emit ? schema_event_by_id(m->o.schema, b->event) : NULL;
    if (!e)
        return;
    struct index_event row = {.day = b->day, .count = b->count};
    if (has_sheet && keeps_singles(m, e))
        row.second = emit_second_of(b->ts);
    emit_row(m, member, e, &row, b->fields, b->n_fields);
}

/* The index adds at most 64 bits at a time. */
static void emit_cell(struct machine *m, one_id member, struct behaviour_cell *cell)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, cell->event);
    int64_t count = cell->count > INT32_MAX   ? INT32_MAX
                    : cell->count < INT32_MIN ? INT32_MIN
                                              : cell->count;
    for (; e; count = 0) {
        bool is_empty = count == 0;
        for (size_t i = 0; i < cell->n_fields; i++) {
            cell->fields[i].number = wide_bounded(cell->sums[i]);
            cell->sums[i] -= cell->fields[i].number;
            is_empty = is_empty && cell->fields[i].number == 0;
        }
        if (is_empty)
            return;
        struct index_event row = {.day = cell->day, .count = (int32_t)count};
        emit_row(m, member, e, &row, cell->fields, cell->n_fields);
    }
}

/* --- cells, and the sheets' shares of them --- */

struct share {
    uint64_t cell;                    /* its cell_hash */
    int64_t count;                    /* of the cell's events that were not emitted singly */
    name_id fields[EVENT_FIELDS_MAX]; /* the cell's numbers */
    wide_t taken[EVENT_FIELDS_MAX];
};

struct emission {
    struct machine *m;
    one_id member;
    const struct record *fragments;
    struct buf shares; /* struct share, sorted; read when the first sheet needs them */
    bool has_shares;
};

typedef void (*cell_cb)(struct emission *x, uint64_t handle, struct behaviour_cell *cell);

static void visit_row(struct emission *x, uint64_t handle, const struct fragment *f, int16_t bucket,
                      cell_cb cb)
{
    struct behaviour_iter it;
    struct behaviour_cell cell;
    struct bytes row;
    if (!behaviour_row_get(x->m, handle, f, bucket, &row) || !behaviour_iter_init(&it, row)) {
        machine_damaged(x->m, "behaviour");
        return;
    }
    while (behaviour_next(&it, &cell))
        cb(x, handle, &cell);
    if (!it.r.ok)
        machine_damaged(x->m, "behaviour");
}

static void visit_cells(struct emission *x, cell_cb cb)
{
    for (size_t i = 0; i < x->fragments->n_ids; i++) {
        uint64_t handle = x->fragments->ids[i].handle;
        struct fragment f;
        if (!fragment_get(x->m, handle, &f))
            continue;
        for (size_t k = 0; k < f.n_buckets; k++)
            visit_row(x, handle, &f, f.buckets[k], cb);
    }
}

static uint64_t cell_hash(uint64_t handle, name_id event, int32_t day,
                          const struct behaviour_field *fields, size_t n)
{
    uint64_t hash = hash_u64(hash_u64(handle) + ((uint64_t)event << 32 | (uint32_t)day));
    for (size_t i = 0; i < n; i++) {
        if (fields[i].type == FIELD_ENUM)
            hash = hash64_seed(fields[i].text, hash + fields[i].id);
    }
    return hash;
}

static void add_share(struct emission *x, uint64_t handle, struct behaviour_cell *cell)
{
    if (!keeps_singles(x->m, schema_event_by_id(x->m->o.schema, cell->event)))
        return;
    struct share s = {.cell =
                          cell_hash(handle, cell->event, cell->day, cell->fields, cell->n_fields),
                      .count = cell->count};
    for (size_t i = 0, n = 0; i < cell->n_fields; i++) {
        if (cell->fields[i].type == FIELD_NUMBER)
            s.fields[n++] = cell->fields[i].id;
    }
    buf_put(&x->shares, &s, sizeof s);
}

static void read_shares(struct emission *x)
{
    x->has_shares = true;
    visit_cells(x, add_share);
    if (x->shares.len > 0)
        qsort(x->shares.data, x->shares.len / sizeof(struct share), sizeof(struct share),
              order_u64);
}

static struct share *find_share(const struct emission *x, uint64_t cell)
{
    size_t n = x->shares.len / sizeof(struct share);
    return n > 0 ? bsearch(&cell, x->shares.data, n, sizeof(struct share), order_u64) : NULL;
}

/* NULL: the cell has no such sum. */
static wide_t *taken_of(struct share *s, const struct behaviour_field *f)
{
    for (size_t i = 0; i < EVENT_FIELDS_MAX && f->type == FIELD_NUMBER; i++) {
        if (s->fields[i] == f->id)
            return &s->taken[i];
    }
    return NULL;
}

/* False: no cell counts it. The cell has expired, or is another person's. */
static bool take_share(struct emission *x, uint64_t owner, const struct behaviour *b)
{
    struct share *s = find_share(x, cell_hash(owner, b->event, b->day, b->fields, b->n_fields));
    if (!s || s->count < 1)
        return false;
    s->count--;
    for (size_t i = 0; i < b->n_fields; i++) {
        wide_t *taken = taken_of(s, &b->fields[i]);
        if (taken)
            *taken += b->fields[i].number;
    }
    return true;
}

/* An event whose row was full counts without its enum fields. */
static void emit_version(struct emission *x, struct sheet one, uint64_t owner)
{
    struct standing s = standing_of(&one, &x->m->scratch);
    struct derived d = {0};
    if (s.best && derived_applies(x->m->o.schema, s.event))
        d = derived_of(x->m->o.schema, machine_rules(x->m), &s, &x->m->scratch);
    for (size_t line = 0; s.state == STANDING_STANDS && line <= s.n_lines; line++) {
        struct behaviour b = standing_behaviour(&s, line, 1);
        if (!take_share(x, owner, &b) && !(behaviour_drop_enums(&b) && take_share(x, owner, &b)))
            continue;
        if (d.standing && line > 0)
            derived_emit_line(x->m, x->member, &d, line - 1, &b);
        else
            emit_behaviour(x->m, x->member, &b, true);
        if (d.standing && line == 0)
            derived_emit_plain_rest(x->m, x->member, &d);
    }
}

/* Each version was counted by its owner. In content, an owner is a place among the identities. */
static void emit_sheet(struct emission *x, const struct sheet_head *h, bool is_content)
{
    struct machine *m = x->m;
    struct sheet s;
    if (h->kind != SHEET_PLAIN || !keeps_singles(m, schema_event_by_id(m->o.schema, h->event)))
        return;
    if (!x->has_shares)
        read_shares(x);
    struct arena_mark mark = arena_mark(&m->scratch);
    if (!sheet_decode(h, &m->scratch, &s)) {
        machine_damaged(m, "book");
        return;
    }
    for (struct sheet_version *v = s.versions, *end = v + s.n; v < end; v++) {
        s.versions = v;
        s.n = 1;
        emit_version(x, s, is_content ? x->fragments->ids[v->owner].handle : v->owner);
    }
    arena_rewind(&m->scratch, mark);
}

static void emit_rest(struct emission *x, uint64_t handle, struct behaviour_cell *cell)
{
    struct share *s = NULL;
    if (x->shares.len > 0)
        s = find_share(x, cell_hash(handle, cell->event, cell->day, cell->fields, cell->n_fields));
    for (size_t i = 0; s && i < cell->n_fields; i++) {
        const wide_t *taken = taken_of(s, &cell->fields[i]);
        cell->sums[i] -= taken ? *taken : 0;
    }
    cell->count = s ? s->count : cell->count;
    emit_cell(x->m, x->member, cell);
}

void emit_fragments(struct machine *m, one_id member, const struct record *r, uint64_t book,
                    struct bytes sheets)
{
    struct emission x = {.m = m, .member = member, .fragments = r};
    struct sheet_head h;
    struct book b;
    if (!m->o.emit)
        return;
    for (struct reader in = reader_of(sheets); sheet_next(&in, &h);)
        emit_sheet(&x, &h, true);
    if (book && machine_rules(m) >= RULES_MEASURES && book_open(m, book, &b)) {
        for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &h);)
            emit_sheet(&x, &h, false);
    }
    visit_cells(&x, emit_rest);
    buf_free(&x.shares);
}
