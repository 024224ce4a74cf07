/* Adds up the database's side. Refunds and their orders meet in piles by the order's key. A set of
 * bits names the keys that have refunds or kept rows, so most orders are added at once. */
#include "figure.h"
#include "totals_internal.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/order.h>
#include <base/text.h>
#include <importer/scratch.h>
#include <proto/generated.h>

#include <errno.h>
#include <stdlib.h>

#define KIND(name) ONEID__V1__FEED_FIGURE__KIND__##name
enum { BITS_BYTES_MAX = 8 << 20, PULSE_MS = 1000, IS_COUNTED = 0x80 };

struct row {
    Oneid__V1__FeedFigure *f;
    enum sql_standing standing;
    bool is_counted;
};

struct adding {
    struct totals_side *out;
    const struct totals_source *source;
    struct piles records;
    struct piles numbers; /* the keys of the orders' rows, by number and buyer, and by sale */
    uint8_t *bits;
    size_t n_bytes;
    struct arena arena;
    struct buf item;
    struct error damage;
};

size_t totals_place_of(int32_t day)
{
    int year, month, mday;
    clock_date_of_day(day, &year, &month, &mday);
    return (size_t)(year * 12 + month) % TOTALS_MONTHS;
}

static void add(struct totals_sum *to, int64_t orders, wide_t amount)
{
    to->orders += orders;
    to->amount += amount;
}

static bool is_in_database(const struct row *r)
{
    return r->standing == SQL_STANDING_READ || r->standing == SQL_STANDING_ERASED;
}

static bool is_in_oneid(const struct row *r)
{
    return r->standing != SQL_STANDING_ERASED;
}

/* The order's expected figures on one side of the comparison. */
static struct figure_net net_of(const struct row *order, const struct row *refunds, size_t n,
                                bool (*has)(const struct row *), struct arena *arena)
{
    const Oneid__V1__FeedFigure **own =
        (const Oneid__V1__FeedFigure **)arena_must(arena, (n + 1) * sizeof(void *));
    size_t n_own = 0;
    bool lacks_lines = false, is_vague = false;
    if (!has(order))
        return (struct figure_net){0};
    for (const struct row *r = refunds; r < refunds + n; r++) {
        if (has(r))
            own[n_own++] = r->f;
        lacks_lines |= has(r) && !is_in_database(r) && !r->f->has_amount;
        is_vague |= has(r) && !is_in_database(r);
    }
    struct figure_net net = sql_figure_net(order->f, own, n_own, arena);
    net.is_inexact |= lacks_lines;
    net.has_vague_lines |= is_vague;
    return net;
}

static void add_order(struct adding *a, const struct row *order, const struct row *refunds,
                      size_t n)
{
    if (!order->is_counted || order->f->kind != KIND(ORDER))
        return;
    const struct figure_net theirs = net_of(order, refunds, n, is_in_database, &a->arena),
                            ours = net_of(order, refunds, n, is_in_oneid, &a->arena);
    /* A refund may add shipping or an apology, but twice the amount tells of another unit. */
    if (order->f->amount > 0 && theirs.refunded / 2 > order->f->amount)
        add(&a->out->large_refunds, 1, theirs.refunded);
    if (order->f->day < a->out->first_day || order->f->day > a->out->last_day) {
        add(&a->out->outside, theirs.orders, theirs.amount);
        return;
    }
    struct totals_month *m = &a->out->months[totals_place_of(order->f->day)];
    bool is_erased = order->standing == SQL_STANDING_ERASED;
    m->waits |= order->standing == SQL_STANDING_WAITS;
    for (size_t i = 0; i < n; i++) {
        is_erased |= refunds[i].standing == SQL_STANDING_ERASED;
        m->waits |= refunds[i].standing == SQL_STANDING_WAITS;
    }
    m->is_inexact |= ours.is_inexact;
    m->has_vague_lines |= ours.has_vague_lines;
    m->lines += ours.lines;
    m->pieces += ours.pieces;
    add(&m->database, theirs.orders, theirs.amount);
    if (is_erased)
        add(&m->erased, theirs.orders - ours.orders, (wide_t)theirs.amount - ours.amount);
    else
        add(&m->kept, ours.orders - theirs.orders, (wide_t)ours.amount - theirs.amount);
}

/* --- the rows with one order's key --- */

static bool is_refund(const struct row *r)
{
    return r->f->kind == KIND(REFUND);
}

static int rank_of(const struct row *r)
{
    return is_refund(r) ? 4 : 2 * (r->standing == SQL_STANDING_KEPT) + (r->f->kind != KIND(ORDER));
}

static int compare_rows(const void *left, const void *right)
{
    const struct row *a = left, *b = right;
    return a->f->buyer != b->f->buyer ? order_u32(&a->f->buyer, &b->f->buyer)
                                      : rank_of(a) - rank_of(b);
}

/* Two buyers may have one number. A refund that names its buyer otherwise than any order does goes
 * to the first order: if oneid takes them for two people, that is a difference. */
static void sort_by_buyer(struct row *rows, size_t n)
{
    const struct row *first = rows;
    qsort(rows, n, sizeof *rows, compare_rows);
    for (const struct row *r = rows; r < rows + n; r++)
        first = rank_of(r) < rank_of(first) ? r : first;
    for (struct row *r = rows, *order = NULL; r < rows + n; r++) {
        order = is_refund(r) ? order : r;
        if (!order || order->f->buyer != r->f->buyer)
            r->f->buyer = first->f->buyer;
    }
    qsort(rows, n, sizeof *rows, compare_rows);
}

static bool unpack(struct adding *a, struct bytes figure, uint8_t head, struct row *out)
{
    *out = (struct row){
        generated_unpack(&oneid__v1__feed_figure__descriptor, figure, &a->arena, &a->damage),
        (enum sql_standing)(head & ~IS_COUNTED), (head & IS_COUNTED) != 0};
    return out->f != NULL;
}

static struct bytes figure_in(const struct pile_item *item)
{
    return bytes_of(item->data.data + 1, item->data.len - 1);
}

static void on_record(void *ctx, const struct pile_item *items, size_t n)
{
    struct adding *a = ctx;
    arena_reset(&a->arena);
    struct row *rows = arena_must(&a->arena, n * sizeof *rows);
    for (size_t i = 0; i < n; i++) {
        if (!unpack(a, figure_in(&items[i]), items[i].data.data[0], &rows[i]))
            return;
    }
    sort_by_buyer(rows, n);
    for (size_t i = 0, refunds = 0, end = 0; i < n; i = refunds = end) {
        for (; end < n && rows[end].f->buyer == rows[i].f->buyer; end++)
            refunds += !is_refund(&rows[end]);
        /* An archived order that another row has too is one order in oneid. */
        for (size_t k = i; k < refunds && (k == i || rows[k].standing != SQL_STANDING_KEPT); k++)
            add_order(a, &rows[k], rows + refunds, k == i ? end - refunds : 0);
        for (size_t k = i; refunds == i && k < end; k++) {
            if (rows[k].standing != SQL_STANDING_READ)
                continue;
            add(&a->out->unmatched, 1, rows[k].f->amount);
            a->out->unmatched_key = sql_report_show_key(bytes_of_binary(rows[k].f->key));
        }
    }
}

/* Two rows of a group are twins if their `side` differs. */
static void note_number(struct adding *a, uint64_t group, uint32_t side, const struct row *r)
{
    buf_reset(&a->item);
    buf_put_u32(&a->item, side);
    buf_put(&a->item, r->f->key.data, r->f->key.len);
    piles_put(&a->numbers, group, buf_bytes(&a->item));
}

static void on_number(void *ctx, const struct pile_item *items, size_t n)
{
    struct totals_side *out = ((struct adding *)ctx)->out;
    size_t twin = 1;
    while (twin < n && bytes_load_u32(items[twin].data.data) == bytes_load_u32(items->data.data))
        twin++;
    out->twins += twin < n;
    for (size_t i = 0; twin < n && i < 2; i++)
        out->twin_keys[i] = sql_report_show_key(text_after(items[i * twin].data, sizeof(uint32_t)));
}

/* --- what the passes have said of one row --- */

/* Returns whether the bit of that key is set. */
static bool mark(struct adding *a, uint64_t record, bool sets)
{
    uint8_t *byte = &a->bits[(record >> 8) % a->n_bytes];
    const uint8_t bit = (uint8_t)(1U << (record >> 1 & 7));
    *byte |= sets ? bit : 0;
    return (*byte & bit) != 0;
}

static void on_kept(void *ctx, const struct pile_item *items, size_t n)
{
    struct adding *a = ctx;
    struct row r;
    arena_reset(&a->arena);
    if (items[n - 1].data.data[0] == SQL_STANDING_KEPT &&
        unpack(a, figure_in(&items[n - 1]), 0, &r))
        (void)mark(a, r.f->record, true);
}

static void on_row(void *ctx, const struct pile_item *items, size_t n)
{
    struct adding *a = ctx;
    const uint8_t head = items[n - 1].data.data[0] | (a->source->is_counted ? IS_COUNTED : 0);
    struct row r;
    while (n > 0 && items[n - 1].data.len == 1)
        n--;
    arena_reset(&a->arena);
    if (n == 0 || !unpack(a, figure_in(&items[n - 1]), head, &r) ||
        r.standing == SQL_STANDING_GONE || r.f->kind == KIND(NOTHING))
        return;
    if (r.f->kind == KIND(LEFT_OUT) && r.is_counted && is_in_database(&r))
        add(&a->out->left_out, 1, r.f->amount);
    a->out->unread += r.f->kind == KIND(UNREAD) && r.standing == SQL_STANDING_READ &&
                      (r.is_counted || a->source->may_refund);
    if ((r.f->kind == KIND(ORDER) || r.f->kind == KIND(VOID)) && r.f->record && r.is_counted &&
        r.standing == SQL_STANDING_READ) {
        note_number(a, r.f->record + r.f->buyer, (uint32_t)a->numbers.n, &r);
        if (r.f->sale)
            note_number(a, r.f->sale, r.f->buyer, &r);
    }
    const bool is_shared = mark(a, r.f->record, is_refund(&r));
    /* In a query with refunds, an order may come before them. */
    if (!is_refund(&r) && (!r.f->record || (!a->source->may_refund && !is_shared))) {
        add_order(a, &r, NULL, 0);
        return;
    }
    buf_reset(&a->item);
    buf_put_u8(&a->item, head);
    buf_put(&a->item, items[n - 1].data.data + 1, items[n - 1].data.len - 1);
    piles_put(&a->records, r.f->record, buf_bytes(&a->item));
}

static enum error_code walk(struct adding *a, const struct piles *p, piles_cb on_group,
                            struct totals_pulse *pulse, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (size_t pile = 0; pile < PILES && rc == ERR_OK; pile++) {
        rc = piles_walk(p, pile, on_group, a, err);
        if (pulse->call && clock_mono_ms() >= pulse->due_ms) {
            pulse->call(pulse->ctx);
            pulse->due_ms = clock_mono_ms() + PULSE_MS;
        }
    }
    return rc == ERR_OK && a->damage.code ? scratch_error(EIO, err) : rc;
}

enum error_code totals_add_up(const struct totals_source *sources, size_t n,
                              struct totals_pulse *pulse, struct totals_side *out,
                              struct error *err)
{
    struct adding a = {.out = out};
    enum error_code rc = ERR_OK;
    uint64_t n_refunds = 0, n_kept = 0;
    for (size_t i = 0; i < n; i++) {
        n_kept += sources[i].n_kept;
        n_refunds += sources[i].may_refund ? sources[i].figures->n : 0;
    }
    a.n_bytes = min_u64(2 * (n_refunds + n_kept) + 1, BITS_BYTES_MAX);
    a.bits = zalloc_or_abort(a.n_bytes);
    pulse->due_ms = clock_mono_ms() + PULSE_MS;
    for (size_t i = 0; i < n && rc == ERR_OK; i++)
        rc = sources[i].n_kept ? walk(&a, sources[i].figures, on_kept, pulse, err) : ERR_OK;
    for (size_t i = 0; i < 2 * n && rc == ERR_OK; i++) { /* those with refunds first */
        a.source = &sources[i % n];
        bool is_needed = a.source->is_counted || n_refunds > 0;
        if (a.source->may_refund == (i < n) && is_needed)
            rc = walk(&a, a.source->figures, on_row, pulse, err);
    }
    if (rc == ERR_OK)
        rc = walk(&a, &a.records, on_record, pulse, err);
    if (rc == ERR_OK)
        rc = walk(&a, &a.numbers, on_number, pulse, err);
    piles_close(&a.records);
    piles_close(&a.numbers);
    arena_close(&a.arena);
    buf_free(&a.item);
    free(a.bits);
    return rc;
}
