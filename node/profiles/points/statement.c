/* A person's statement: the ledgers of all fragments, the records, the lots that have expired and
 * the points that are pending, by time. */
#include "amendments.h"
#include "booked.h"
#include "openings.h"
#include "points.h"
#include "records.h"

#include <cluster/adjustment.h>
#include <oneid/v1/statement.pb-c.h>
#include <proto/generated.h>
#include <proto/request.h>

#include <assert.h>
#include <stdlib.h>

/* The most ledger rows that one statement reads, plus one for each identity. */
enum { ROWS_READ_MAX = 1024 };

struct line {
    name_id counter;
    size_t number; /* in the order of reading, which is that of arrival within a fragment */
    struct statement_entry entry;
};

/* The newest lines so far; never more than twice as many as a statement has. */
struct lines {
    struct buf array; /* of struct line */
    size_t n_read;
    name_id counter;   /* 0: all */
    struct buf *moves; /* see records_statement */
};

static size_t lines_count(const struct lines *l)
{
    return l->array.len / sizeof(struct line);
}

static int newest_first(const void *a, const void *b)
{
    const struct line *x = a, *y = b;
    if (statement_is_hold(&x->entry) != statement_is_hold(&y->entry))
        return statement_is_hold(&x->entry) ? -1 : 1;
    if (x->entry.day != y->entry.day)
        return x->entry.day > y->entry.day ? -1 : 1;
    if (x->entry.is_expiry != y->entry.is_expiry)
        return x->entry.is_expiry ? -1 : 1;
    if (x->entry.ts != y->entry.ts)
        return x->entry.ts > y->entry.ts ? -1 : 1;
    return (x->number < y->number) - (x->number > y->number);
}

static void keep_newest(struct lines *l)
{
    if (l->array.data)
        qsort(l->array.data, lines_count(l), sizeof(struct line), newest_first);
    if (lines_count(l) > STATEMENT_ENTRIES_MAX)
        l->array.len = STATEMENT_ENTRIES_MAX * sizeof(struct line);
}

static void add_line(void *lines, name_id counter, const struct statement_entry *e)
{
    struct lines *l = lines;
    if (l->counter && l->counter != counter)
        return;
    struct line line = {counter, l->n_read++, *e};
    buf_put(&l->array, &line, sizeof line);
    if (lines_count(l) == 2 * (size_t)STATEMENT_ENTRIES_MAX)
        keep_newest(l);
}

static uint64_t count_rows(struct machine *m, const struct record *r)
{
    struct fragment f;
    uint64_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++)
        n += fragment_get(m, r->ids[i].handle, &f) ? ledger_rows(&f) : 0;
    return n;
}

static void add_ledger(struct machine *m, uint64_t handle, uint64_t all_rows, struct lines *l)
{
    struct fragment f;
    struct statement_entry e = {0};
    name_id counter;
    if (!fragment_get(m, handle, &f))
        return;
    uint64_t rows = ledger_rows(&f);
    if (all_rows > ROWS_READ_MAX)
        rows = (rows * ROWS_READ_MAX + all_rows - 1) / all_rows;
    struct reader r = reader_of(ledger_export_newest(m, handle, &f, (uint32_t)rows));
    for (int32_t late_day; ledger_next_booked(&r, &counter, &e, &late_day);) {
        if (late_day && l->moves) {
            e.day = late_day;
            e.ts = amendment_time_of_day(late_day);
        }
        add_line(l, counter, &e);
    }
    if (!r.ok)
        machine_damaged(m, "ledger");
}

static void add_expiry(void *lines, name_id counter, int32_t day, wide_t points)
{
    struct statement_entry e = {.is_expiry = true, .day = day, .amount = wide_bounded(-points)};
    if (e.amount != 0)
        add_line(lines, counter, &e);
}

static void add_expiries(struct machine *m, const struct profile *p, name_id counter,
                         struct lines *l)
{
    struct book b;
    struct statement_lot lot;
    if (l->moves && l->moves->len > 0 && book_open(m, p->rec.book, &b)) {
        const struct booked_lots lots = {p->view, b.cover, counter, m->today};
        booked_expiries(&lots, (void *)l->moves->data, l->moves->len / sizeof(struct booked_move),
                        &m->scratch, add_expiry, l);
        return;
    }
    for (struct lots_iter it = lots_of(p->view, counter);
         lots_next(&it, &lot) && lot.last_day < m->today;)
        add_expiry(l, counter, lot.last_day, lot.amount);
}

/* One line takes back the earlier entries that an opening balance includes. */
static void add_inside(const struct machine *m, struct bytes inside, struct lines *l)
{
    struct opening o;
    struct fact sum;
    for (struct bytes rest = inside; openings_next(m, &rest, &o);) {
        if (facts_find(inside, FACT_SUM, o.counter, bytes_of(NULL, 0), &sum))
            add_line(l, o.counter,
                     &(struct statement_entry){
                         .day = o.day,
                         .ts = o.ts,
                         .amount = sum.number,
                         .message_id = bytes_of_str(OPENING_ID_PREFIX "includes earlier entries")});
    }
}

/* The cover's write-offs may still go, so they have no day of their own. */
static void add_lines_of_book(struct machine *m, const struct profile *p, struct lines *l)
{
    struct statement_entry e = {
        .day = m->today, .ts = m->clock, .source = bytes_of_str(STATEMENT_WRITTEN_OFF)};
    struct book book;
    struct fact f;
    if (!p->rec.book || !book_find(m, p->rec.book, &book))
        return;
    add_inside(m, book.inside, l);
    for (struct facts_iter it = facts_iter_of(book.cover); facts_next(&it, &f);) {
        e.amount = f.number;
        if (f.kind == FACT_SUM)
            add_line(l, f.name, &e);
    }
}

/* One line for each first day. */
static void add_holds(const struct machine *m, struct bytes view, const struct schema_trait *t,
                      struct lines *l)
{
    struct pending_iter it = pending_of(m, view, t);
    struct fact f;
    for (bool has_more = pending_next(&it, &f); has_more;) {
        int32_t day = pending_first_day(&f);
        wide_t sum = 0;
        for (; has_more && pending_first_day(&f) == day; has_more = pending_next(&it, &f))
            sum += f.sum;
        struct statement_entry e = statement_hold(day, wide_bounded(sum));
        if (e.amount != 0)
            add_line(l, t->id, &e);
    }
}

/* `usable` is the view without its pending points. It has all the lots of `view`. */
static void fill_lots(struct machine *m, struct bytes view, struct bytes usable, name_id counter,
                      struct statement_account *a)
{
    struct lots_iter parts = lots_of(usable, counter);
    struct statement_lot lot, part = {0};
    size_t n = 0;
    for (struct lots_iter it = lots_of(view, counter); lots_next(&it, &lot);)
        n++;
    a->lots = arena_must(&m->scratch, (n + 1) * sizeof lot);
    for (struct lots_iter it = lots_of(view, counter); lots_next(&it, &lot);) {
        while (lots_next(&parts, &part) && part.last_day < lot.last_day)
            ;
        if (lot.amount > 0)
            lot.amount = part.amount > 0 ? part.amount : 0;
        if (lot.last_day >= m->today && lot.amount != 0)
            a->lots[a->n_lots++] = lot;
    }
}

static void fill_entries(const struct lines *l, name_id counter, wide_t balance,
                         struct statement_account *a)
{
    const struct line *lines = (const void *)l->array.data;
    assert(lines_count(l) <= STATEMENT_ENTRIES_MAX);
    for (size_t i = lines_count(l); i-- > 0;) {
        if (lines[i].counter != counter)
            continue;
        a->entries[a->n_entries++] = lines[i].entry;
        balance -= lines[i].entry.amount;
    }
    a->carried = wide_bounded(balance);
}

static void put_accounts(struct machine *m, struct bytes view, const struct lines *l,
                         struct buf *out)
{
    struct statement_entry *room = arena_must(&m->scratch, (lines_count(l) + 1) * sizeof *room);
    struct bytes usable = pending_left_out(m, view);
    for (size_t i = 0; i < m->o.schema->n_traits; i++) {
        const struct schema_trait *t = &m->o.schema->traits[i];
        if (t->type != TRAIT_COUNTER)
            continue;
        struct fact balance = lots_trait(m, view, t);
        if (balance.type == FACT_NULL && (!t->has_ledger || t->coupon))
            continue;
        struct statement_account a = {
            .counter = bytes_of_str(t->name), .balance = balance.number, .entries = room};
        fill_lots(m, view, usable, t->id, &a);
        fill_entries(l, t->id, balance.sum, &a);
        statement_put(out, &a);
    }
}

/* Walks the person's facts, so that its cost does not grow with the schema. */
static void add_expiries_and_holds(struct machine *m, const struct profile *p, struct lines *l)
{
    struct fact f, last = {0};
    for (struct facts_iter it = facts_iter_of(p->view); facts_next(&it, &f); last = f) {
        if ((f.kind != FACT_LOT && f.kind != FACT_PENDING) ||
            (f.kind == last.kind && f.name == last.name))
            continue;
        const struct schema_trait *t = schema_trait_by_id(m->o.schema, f.name);
        if (t && f.kind == FACT_PENDING)
            add_holds(m, p->view, t, l);
        else if (t && t->expires.months)
            add_expiries(m, p, t->id, l);
    }
}

static struct lines read_lines(struct machine *m, struct profile *p,
                               const struct schema_trait *only, struct buf *moves)
{
    name_id counter = only ? only->id : 0;
    struct lines l = {.counter = counter, .moves = moves};
    overflow_fetch_ids(m, &p->rec);
    uint64_t all_rows = count_rows(m, &p->rec);
    /* At one time, records earn first and spend last. */
    bool may_spend = records_statement(m, p, counter, false, moves, add_line, &l);
    for (size_t i = 0; i < p->rec.n_ids; i++)
        add_ledger(m, p->rec.ids[i].handle, all_rows, &l);
    if (may_spend)
        (void)records_statement(m, p, counter, true, moves, add_line, &l);
    if (only && only->expires.months)
        add_expiries(m, p, counter, &l);
    if (only)
        add_holds(m, p->view, only, &l);
    else
        add_expiries_and_holds(m, p, &l);
    add_lines_of_book(m, p, &l);
    keep_newest(&l);
    return l;
}

bool statement_pack(struct machine *m, struct profile *p, struct arena *arena, struct bytes *out)
{
    struct profile nobody = {.id = p->id};
    if (p->rec.is_walk_in) /* its points are nobody's yet */
        p = &nobody;
    struct lines l = read_lines(m, p, NULL, NULL);
    buf_reset(&m->row);
    put_accounts(m, p->view, &l, &m->row);
    buf_free(&l.array);
    *out = arena_copy(arena, buf_bytes(&m->row));
    return out->len == m->row.len;
}

/* --- one counter, as rows --- */

static Oneid__V1__StatementKind kind_of(const struct statement_entry *e, bool is_booked)
{
    const size_t prefix = strlen(OPENING_ID_PREFIX);
    if (is_booked &&
        (e->is_written_off || bytes_equal(e->source, bytes_of_str(STATEMENT_WRITTEN_OFF))))
        return ONEID__V1__STATEMENT_KIND__STATEMENT_WRITTEN_OFF;
    if (e->event)
        return e->is_of_spend ? ONEID__V1__STATEMENT_KIND__STATEMENT_SPENT
                              : ONEID__V1__STATEMENT_KIND__STATEMENT_EARNED;
    if (e->is_expiry)
        return ONEID__V1__STATEMENT_KIND__STATEMENT_EXPIRED;
    if (statement_is_hold(e))
        return ONEID__V1__STATEMENT_KIND__STATEMENT_PENDING;
    if (adjustment_is_id(e->message_id))
        return ONEID__V1__STATEMENT_KIND__STATEMENT_ADJUSTED;
    if (e->message_id.len > prefix && memcmp(e->message_id.data, OPENING_ID_PREFIX, prefix) == 0)
        return ONEID__V1__STATEMENT_KIND__STATEMENT_CARRIED;
    return e->amount < 0 ? ONEID__V1__STATEMENT_KIND__STATEMENT_SPENT
                         : ONEID__V1__STATEMENT_KIND__STATEMENT_EARNED;
}

static void add_row(struct arena *arena, const struct statement_entry *e,
                    Oneid__V1__StatementKind kind, Oneid__V1__StatementRows *all)
{
    if (e->amount == 0)
        return;
    Oneid__V1__StatementRow *row = all->rows[all->n_rows++] = arena_must(arena, sizeof *row);
    *row = (Oneid__V1__StatementRow){
        GENERATED(statement_row), .kind = kind,     .day = e->day, .ts = e->ts,
        .amount = e->amount,      .event = e->event};
    row->source = binary_of_bytes(e->source);
    row->message_id = binary_of_bytes(e->message_id);
    row->fields = arena_must(arena, (e->n_fields + 1) * sizeof *row->fields);
    row->values = arena_must(arena, (e->n_fields + 1) * sizeof *row->values);
    for (size_t i = 0; i < e->n_fields; i++) {
        if (e->fields[i].type != FIELD_ENUM)
            continue;
        row->fields[row->n_fields++] = e->fields[i].id;
        row->values[row->n_values++] = binary_of_bytes(e->fields[i].text);
    }
}

static void put_rows(struct machine *m, struct profile *p, const struct schema_trait *t,
                     bool is_booked)
{
    struct buf moves = {0};
    struct lines l = read_lines(m, p, t, is_booked ? &moves : NULL);
    size_t most = lines_count(&l) + 1;
    struct statement_account a = {.entries = arena_must(&m->scratch, most * sizeof *a.entries)};
    fill_entries(&l, t->id, lots_trait(m, p->view, t).sum, &a);
    buf_free(&l.array);
    buf_free(&moves);
    Oneid__V1__StatementRows all = {GENERATED(statement_rows),
                                    .rows = arena_must(&m->scratch, most * sizeof *all.rows),
                                    .absorbed = p->rec.absorbed, .n_absorbed = p->rec.n_absorbed};
    add_row(&m->scratch, &(struct statement_entry){.amount = a.carried},
            ONEID__V1__STATEMENT_KIND__STATEMENT_CARRIED, &all);
    for (size_t i = 0; i < a.n_entries; i++)
        add_row(&m->scratch, &a.entries[i], kind_of(&a.entries[i], is_booked), &all);
    if (is_booked)
        booked_add_debts(&all, &m->scratch);
    for (size_t i = 0; i < p->rec.n_moved; i++) {
        if (!p->rec.moved[i].is_freed && p->rec.moved[i].to > all.parted)
            all.parted = p->rec.moved[i].to;
    }
    buf_reset(&m->row);
    generated_pack(&all.base, &m->row);
}

bool statement_pack_rows(struct machine *m, struct profile *p, struct bytes counter, bool is_booked,
                         struct arena *arena, struct bytes *out)
{
    const struct schema_trait *t = schema_trait_by_name(m->o.schema, counter);
    if (!t || t->type != TRAIT_COUNTER)
        return true;
    put_rows(m, p->rec.is_walk_in ? &(struct profile){.id = p->id} : p, t, is_booked);
    *out = arena_copy(arena, buf_bytes(&m->row));
    return out->len == m->row.len;
}
