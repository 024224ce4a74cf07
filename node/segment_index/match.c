#include "match.h"

#include "formula_internal.h"
#include "metric_totals.h"

#include <base/wide.h>

static bool in_range(const struct node *n, int64_t v)
{
    return (n->lo <= v && v <= n->hi) != n->negate;
}

static bool matches_range(const struct node *n, uint32_t ordinal)
{
    int64_t v;
    return column_get(n->column, ordinal, &v) ? in_range(n, v) : n->absent;
}

enum { PIECE_ROWS = 128 };

/* Its fixed length lets the compiler use vector instructions. */
static bool piece_has(const loose_u16 *positions, uint16_t low)
{
    uint16_t found = 0;
    for (uint32_t i = 0; i < PIECE_ROWS; i++)
        found |= positions[i] == low ? UINT16_MAX : 0;
    return found != 0;
}

static wide_t block_total(const struct node *n, const struct metric_block *b, uint16_t low)
{
    const loose_u16 *positions = metric_positions(b);
    wide_t total = 0;
    for (uint32_t from = 0; from < b->n; from += PIECE_ROWS) {
        bool is_whole = b->n - from >= PIECE_ROWS;
        if (is_whole && !piece_has(positions + from, low))
            continue;
        for (uint32_t i = from, end = is_whole ? from + PIECE_ROWS : b->n; i < end; i++) {
            if (positions[i] == low && node_takes_row(n, b, i))
                total += n->sum < 0 ? metric_count_at(b, i) : metric_sum_at(b, (uint32_t)n->sum, i);
        }
    }
    return total;
}

static bool matches_metric(const struct node *n, uint32_t ordinal, uint64_t *rows_read)
{
    wide_t total = 0;
    uint32_t chunk = chunk_of(ordinal);
    const struct metric *x = n->metric;
    if (chunk >= x->n_chunks)
        return in_range(n, 0);
    struct metric_walk walk =
        metric_walk_of(&x->chunks[chunk], n->day_from, n->day_to, n->filter != NULL);
    for (const struct metric_block *b; (b = metric_walk_next(&walk));) {
        *rows_read += b->n;
        if (!metric_is_gone(b, low_of(ordinal)))
            total += block_total(n, b, (uint16_t)low_of(ordinal));
    }
    return in_range(n, wide_bounded(total));
}

static bool matches_any_set(const struct node *n, uint32_t ordinal)
{
    for (size_t i = 0; i < n->n_sets; i++)
        if (set_has(n->sets[i], ordinal))
            return true;
    return false;
}

static bool matches(const struct node *n, uint32_t ordinal, uint64_t *rows_read)
{
    switch (n->kind) {
    case NODE_CONST:
        return n->truth;
    case NODE_SET:
    case NODE_UNION:
        return matches_any_set(n, ordinal);
    case NODE_EXISTS:
        return column_chunk_has(column_chunk_at(n->column, chunk_of(ordinal)), low_of(ordinal));
    case NODE_RANGE:
        return matches_range(n, ordinal);
    case NODE_METRIC:
        return matches_metric(n, ordinal, rows_read);
    case NODE_WINDOW:
        return in_range(n, window_get(n->window, ordinal));
    case NODE_SEEN:
        return recency_get(n->seen, ordinal) >= recency_day(n->day_from);
    case NODE_MEASURE:
        return test_matches(n->test, &(struct member){n->test->all, ordinal, rows_read, NULL});
    case NODE_NOT:
        return !matches(n->children[0], ordinal, rows_read);
    case NODE_AND:
    case NODE_OR:
        break;
    }
    for (size_t i = 0; i < n->n_children; i++)
        if (matches(n->children[i], ordinal, rows_read) == (n->kind == NODE_OR))
            return n->kind == NODE_OR;
    return n->kind == NODE_AND;
}

bool program_matches(const struct core *c, const struct node *program, uint32_t ordinal,
                     uint64_t *rows_read)
{
    return bit_get(c->ids.chunks[chunk_of(ordinal)].live, low_of(ordinal)) &&
           matches(program, ordinal, rows_read);
}

bool program_matches_held(const struct node *program, uint32_t ordinal, uint64_t *rows_read)
{
    return matches(program, ordinal, rows_read);
}
