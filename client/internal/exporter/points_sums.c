#include <exporter/points_sums.h>

#include <base/hash.h>
#include <formats/value.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { BUCKETS = 1 << 18, BYTES_MAX = 256 << 20, FIGURES = 9 };

/* In the order of the columns. `sign` is 0 for `owed`, which is no sum of one kind. */
static const struct figure {
    const char *head;
    enum points_kind kind;
    int sign;
} FIGURE_LIST[FIGURES] = {{"carried", POINTS_CARRIED, 1},   {"given", POINTS_EARNED, 1},
                          {"spent", POINTS_SPENT, -1},      {"expired", POINTS_EXPIRED, -1},
                          {"adjusted", POINTS_ADJUSTED, 1}, {"pending", POINTS_PENDING, -1},
                          {"owed", POINTS_CARRIED, 0},      {"written_off", POINTS_WRITTEN_OFF, 1},
                          {"debts", POINTS_DEBT, 1}};

struct group {
    struct group *next; /* in its bucket */
    unsigned periods;   /* as in points_sums_open; qsort passes nothing else to a comparison */
    struct bytes cells[POINTS_KEYS_MAX];
    wide_t sums[POINTS_KINDS], owed;
};

struct points_sums {
    unsigned periods;
    struct arena arena, table_arena;
    struct group *buckets[BUCKETS], *listed[POINTS_GROUPS_MAX];
    const char *names[POINTS_KEYS_MAX + FIGURES];
    struct oneid_table table;
};

struct points_sums *points_sums_open(const struct names *keys, unsigned periods)
{
    assert(keys->n <= POINTS_KEYS_MAX);
    struct points_sums *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->periods = periods;
    s->table =
        (struct oneid_table){.names = s->names, .n_columns = keys->n + FIGURES, .n_keys = keys->n};
    for (size_t k = 0; k < s->table.n_columns; k++)
        s->names[k] = k < keys->n ? keys->names[k] : FIGURE_LIST[k - keys->n].head;
    arena_init(&s->arena, BYTES_MAX);
    return s;
}

void points_sums_close(struct points_sums *s)
{
    if (!s)
        return;
    arena_close(&s->arena);
    arena_close(&s->table_arena);
    free(s);
}

static int compare_cells(const struct bytes *a, const struct bytes *b, size_t n)
{
    int order = 0;
    for (size_t k = 0; k < n && order == 0; k++)
        order = bytes_compare(a[k], b[k]);
    return order;
}

/* NULL: no room. */
static struct group *find_or_add(struct points_sums *s, const struct bytes *cells)
{
    size_t n = s->table.n_keys;
    uint64_t hash = 0;
    for (size_t k = 0; k < n; k++)
        hash = hash_u64(hash + hash64(cells[k]));
    struct group **at = &s->buckets[hash % BUCKETS];
    for (; *at; at = &(*at)->next) {
        if (compare_cells((*at)->cells, cells, n) == 0)
            return *at;
    }
    struct group *g =
        s->table.n_rows < POINTS_GROUPS_MAX ? arena_zalloc(&s->arena, sizeof *g) : NULL;
    if (!g)
        return NULL;
    for (size_t k = 0; k < n; k++) {
        g->cells[k] = arena_copy(&s->arena, cells[k]);
        if (g->cells[k].len != cells[k].len)
            return NULL;
    }
    g->periods = s->periods;
    return *at = s->listed[s->table.n_rows++] = g;
}

bool points_sums_add(struct points_sums *s, const struct bytes *cells, enum points_kind kind,
                     wide_t amount)
{
    assert(kind < POINTS_KINDS);
    struct group *g = find_or_add(s, cells);
    if (!g)
        return false;
    g->sums[kind] += amount;
    g->owed += kind == POINTS_PENDING || kind == POINTS_DEBT ? 0 : amount;
    return true;
}

static int by_cells(const void *a, const void *b)
{
    return compare_cells((*(struct group *const *)a)->cells, (*(struct group *const *)b)->cells,
                         POINTS_KEYS_MAX);
}

/* Compares the keys that are no periods. */
static int compare_series(const struct group *a, const struct group *b)
{
    int order = 0;
    for (size_t k = 0; k < POINTS_KEYS_MAX && order == 0; k++)
        order = a->periods >> k & 1 ? 0 : bytes_compare(a->cells[k], b->cells[k]);
    return order;
}

static int by_series(const void *a, const void *b)
{
    int order = compare_series(*(struct group *const *)a, *(struct group *const *)b);
    return order ? order : by_cells(a, b);
}

bool points_sums_finish(struct points_sums *s)
{
    static const struct bytes NO_CELLS[POINTS_KEYS_MAX];
    if (s->table.n_keys == 0 && !find_or_add(s, NO_CELLS))
        return false;
    qsort((void *)s->listed, s->table.n_rows, sizeof *s->listed, by_series);
    for (size_t i = 1; i < s->table.n_rows; i++) {
        struct group *before = s->listed[i - 1], *g = s->listed[i];
        if (compare_series(before, g) == 0) {
            g->owed += before->owed;
            g->sums[POINTS_DEBT] += before->sums[POINTS_DEBT];
        }
    }
    qsort((void *)s->listed, s->table.n_rows, sizeof *s->listed, by_cells);
    return true;
}

/* A figure lacks its `text`. */
static struct oneid_value value_of(const struct points_sums *s, const struct group *g,
                                   size_t column)
{
    if (column < s->table.n_keys) {
        struct bytes c = g->cells[column];
        return (struct oneid_value){.type = c.len ? ONEID_TEXT : ONEID_NULL,
                                    .text = {(const char *)c.data, c.len}};
    }
    const struct figure *f = &FIGURE_LIST[column - s->table.n_keys];
    return (struct oneid_value){.type = ONEID_INTEGER,
                                .integer =
                                    wide_bounded(f->sign ? f->sign * g->sums[f->kind] : g->owed)};
}

void points_sums_emit(struct emit *e, const struct points_sums *s)
{
    emit_array(e, "columns");
    for (size_t k = 0; k < s->table.n_columns; k++)
        emit_string(e, NULL, s->names[k]);
    emit_end(e);
    emit_array(e, "rows");
    for (size_t i = 0; i < s->table.n_rows; i++) {
        emit_array(e, NULL);
        for (size_t k = 0; k < s->table.n_columns; k++) {
            const struct oneid_value v = value_of(s, s->listed[i], k);
            emit_value(e, NULL, &v);
        }
        emit_end(e);
    }
    emit_end(e);
}

/* NULL: out of memory. */
static const struct oneid_row *row_of(struct points_sums *s, const struct group *g)
{
    struct oneid_row *row = arena_alloc(&s->table_arena, sizeof *row);
    struct oneid_value *values = arena_alloc(&s->table_arena, s->table.n_columns * sizeof *values);
    if (!row || !values)
        return NULL;
    for (size_t k = 0; k < s->table.n_columns; k++) {
        char digits[24];
        values[k] = value_of(s, g, k);
        if (values[k].type != ONEID_INTEGER)
            continue;
        int len = snprintf(digits, sizeof digits, "%" PRId64, values[k].integer);
        const char *text =
            (const char *)arena_copy(&s->table_arena, bytes_of(digits, (size_t)len + 1)).data;
        if (!text)
            return NULL;
        values[k].text = (struct oneid_str){text, (size_t)len};
    }
    *row = (struct oneid_row){.values = values};
    return row;
}

const struct oneid_table *points_sums_table(struct points_sums *s)
{
    const struct oneid_row **rows =
        arena_alloc(&s->table_arena, (s->table.n_rows + 1) * sizeof(struct oneid_row *));
    for (size_t i = 0; rows && i < s->table.n_rows; i++) {
        rows[i] = row_of(s, s->listed[i]);
        if (!rows[i])
            return NULL;
    }
    s->table.rows = rows;
    return rows ? &s->table : NULL;
}
