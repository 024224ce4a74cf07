/* Rows are gathered by groups of neighbouring members, so that a group's table fits the cache. */
#include "fold_top.h"

#include <assert.h>
#include <stdlib.h>

enum { VALUES_MAX = 1024, GROUP_SIZE = 128, GROUPS = CHUNK_SIZE / GROUP_SIZE, PAGE_ROWS = 135 };

struct top_row {
    int32_t weight; /* in fold_weight_unit */
    uint16_t rank;
    uint8_t member; /* within the group */
    int8_t count;
};

/* It has an odd number of cache lines, which spreads the groups' last pages over the cache. */
struct top_page {
    size_t before; /* the group's page before it; 0: none */
    struct top_row rows[PAGE_ROWS];
};

struct top_group {
    uint32_t page, room; /* its last page, which is filled from the end */
};

struct top_cell {
    int32_t weight, count;
};

struct top_value {
    struct bytes text;
    uint32_t number;
};

struct top_table {
    struct mem mem;
    /* The lesser text wins a tie, so it has the greater rank. Rank 0 is for no value. */
    struct top_value by_rank[VALUES_MAX + 1];
    uint16_t ranks[VALUES_MAX + 1]; /* by a value as in a tuple */
    uint32_t n_ranks;
    struct top_group groups[GROUPS];
    struct top_page *pages; /* from 1 */
    size_t n_pages, cap_pages;
    struct top_cell *cells; /* by rank and member; zeroed between groups */
};

bool fold_top_pays(const struct fold *f, uint64_t members)
{
    return f->kind == FOLD_TOP && !f->leaders &&
           joined_n(&f->values) <= (members < VALUES_MAX ? members : VALUES_MAX);
}

static int by_falling_text(const void *a, const void *b)
{
    return bytes_compare(((const struct top_value *)b)->text, ((const struct top_value *)a)->text);
}

static void rank_values(struct top_table *t, const struct joined *j)
{
    assert(joined_n(j) <= VALUES_MAX);
    t->n_ranks = 1;
    for (uint32_t id = 0; id < joined_n(j); id++) {
        if (joined_has(j, id))
            t->by_rank[t->n_ranks++] = (struct top_value){joined_text(j, id), id};
    }
    qsort(t->by_rank + 1, t->n_ranks - 1, sizeof *t->by_rank, by_falling_text);
    for (uint32_t rank = 1; rank < t->n_ranks; rank++)
        t->ranks[t->by_rank[rank].number + 1] = (uint16_t)rank;
}

static void resize_pages(struct top_table *t, size_t n)
{
    t->pages = mem_resize(&t->mem, t->pages, t->cap_pages * sizeof *t->pages, n * sizeof *t->pages);
    t->cap_pages = n;
}

static void add_page(struct top_table *t, struct top_group *g)
{
    if (++t->n_pages == t->cap_pages)
        resize_pages(t, t->cap_pages * 3 / 2);
    t->pages[t->n_pages].before = g->page;
    *g = (struct top_group){(uint32_t)t->n_pages, PAGE_ROWS};
}

/* The piece's weights, in its block or in `room`. */
static const loose_i32 *weights_of(struct scan *s, int column, int32_t *room, uint64_t *doubtful)
{
    if (s->is_whole && metric_sum_width(s->block, (uint32_t)column) == 4) {
        s->sums_read |= 1U << column; /* so the scan prefetches it */
        return (const loose_i32 *)(const void *)metric_sum_column(s->block, (uint32_t)column) +
               s->from;
    }
    const int64_t *sums = scan_sums(s, column);
    for (size_t i = 0, n = s->n; i < n; i++) {
        room[i] = (int32_t)(sums[i] / METRIC_CENT);
        if ((int64_t)room[i] * METRIC_CENT != sums[i])
            bit_set(doubtful, s->lows[i]);
    }
    return room;
}

static void gather(struct top_table *t, const struct fold *f, struct scan *s, uint64_t *doubtful)
{
    int32_t room[SCAN_PIECE];
    const int32_t *counts = scan_counts(s);
    const loose_i32 *weights = f->sum < 0 ? counts : weights_of(s, f->sum, room, doubtful);
    const uint32_t *values = fold_scan_values(f, s);
    for (size_t i = 0; s->block->count_width > 1 && i < s->n; i++) {
        if (counts[i] < INT8_MIN || counts[i] > INT8_MAX)
            bit_set(doubtful, s->lows[i]);
    }
    struct top_row rows[SCAN_PIECE]; /* made first, so that a row takes one scattered store */
    const size_t n = s->n;
    for (size_t i = 0; i < n; i++) {
        rows[i] = (struct top_row){weights[i], t->ranks[values[i]],
                                   (uint8_t)(s->lows[i] % GROUP_SIZE), (int8_t)counts[i]};
    }
    for (size_t i = 0; i < n; i++) {
        struct top_group *g = &t->groups[s->lows[i] / GROUP_SIZE];
        if (rows[i].rank == 0)
            continue;
        if (__builtin_expect(g->room == 0, 0))
            add_page(t, g);
        struct top_row *to = &t->pages[g->page].rows[--g->room];
        __builtin_prefetch((const uint8_t *)to - 64, 1);
        *to = rows[i];
    }
}

/* `doubtful` begins at the group's first member. */
static void add_up(const struct top_table *t, struct top_group g, uint64_t *doubtful)
{
    for (size_t page = g.page, i = g.room; page; page = t->pages[page].before, i = 0) {
        const struct top_row *rows = t->pages[page].rows,
                             *next = t->pages[t->pages[page].before].rows;
        for (; i < PAGE_ROWS; i++) {
            const struct top_row r = rows[i];
            struct top_cell *cell = &t->cells[r.rank * GROUP_SIZE + r.member], sum = {0};
            __builtin_prefetch(next + i);
            if (__builtin_add_overflow(cell->weight, r.weight, &sum.weight) ||
                __builtin_add_overflow(cell->count, (int32_t)r.count, &sum.count))
                bit_set(doubtful, r.member);
            *cell = sum;
        }
    }
}

/* Empties the cells. Each member's `best` gets a weight and, in its low 16 bits, a rank. */
static void choose(const struct top_table *t, struct top_group g, uint64_t *best, bool *has_debts)
{
    for (size_t page = g.page, i = g.room; page; page = t->pages[page].before, i = 0) {
        for (const struct top_row *rows = t->pages[page].rows; i < PAGE_ROWS; i++) {
            const struct top_row r = rows[i];
            struct top_cell *cell = &t->cells[r.rank * GROUP_SIZE + r.member];
            const uint64_t key = ((uint64_t)((int64_t)cell->weight - INT32_MIN) << 16 | r.rank) &
                                 (0 - (uint64_t)(cell->count > 0));
            best[r.member] = key > best[r.member] ? key : best[r.member];
            if (__builtin_expect(cell->count < 0, 0))
                has_debts[r.member] = true;
            *cell = (struct top_cell){0};
        }
    }
}

void fold_top(struct fold *f, const struct scan_scope *scope, uint64_t rows, struct values *out,
              uint64_t *doubtful)
{
    struct top_table t = {0};
    struct scan s;
    assert(f->kind == FOLD_TOP && scope->is_exact);
    rank_values(&t, &f->values);
    const size_t cell_bytes = sizeof *t.cells * t.n_ranks * GROUP_SIZE;
    t.cells = mem_resize_zero(&t.mem, NULL, 0, cell_bytes);
    resize_pages(&t, rows / PAGE_ROWS + GROUPS + 1);
    for (scan_begin(&s, &f->rows, scope); scan_next(&s);)
        gather(&t, f, &s, doubtful);
    struct positions p = positions_of(scope->among);
    for (bool has_more = positions_next(&p); has_more;) {
        const size_t group = p.low / GROUP_SIZE;
        uint64_t best[GROUP_SIZE] = {0};
        bool has_debts[GROUP_SIZE] = {false};
        add_up(&t, t.groups[group], doubtful + group * GROUP_SIZE / 64);
        choose(&t, t.groups[group], best, has_debts);
        for (; has_more && p.low / GROUP_SIZE == group; has_more = positions_next(&p)) {
            const uint16_t rank = (uint16_t)best[p.low % GROUP_SIZE];
            out->at[p.low] = t.by_rank[rank].number;
            (rank ? bit_set : bit_clear)(out->present, p.low);
            f->has_debts |= has_debts[p.low % GROUP_SIZE] && !bit_get(doubtful, p.low);
        }
    }
    resize_pages(&t, 0);
    (void)mem_resize(&t.mem, t.cells, cell_bytes, 0);
}
