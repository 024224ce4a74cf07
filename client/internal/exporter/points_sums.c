#include <exporter/points_sums.h>

#include <base/hash.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { BUCKETS = 1 << 16, BYTES_MAX = 96 << 20, FIGURES = POINTS_KINDS + 1 };

static const char *const HEADS[FIGURES] = {"carried",  "given",   "spent", "expired",
                                           "adjusted", "pending", "owed"};

struct group {
    struct group *next; /* in its bucket */
    struct bytes cells[POINTS_KEYS_MAX];
    wide_t sums[POINTS_KINDS];
    wide_t owed; /* in a group without a period: by the end of the last period in the table */
    bool is_listed;
};

/* A row of the table. */
struct shown {
    struct oneid_row row;
    struct oneid_value values[POINTS_KEYS_MAX + FIGURES];
    char digits[FIGURES][24];
};

struct points_sums {
    unsigned periods;
    struct arena arena;
    struct group *buckets[BUCKETS], *listed[POINTS_GROUPS_MAX];
    const struct oneid_row *rows[POINTS_GROUPS_MAX];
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
    s->table = (struct oneid_table){
        .names = s->names, .n_columns = keys->n + FIGURES, .n_keys = keys->n, .rows = s->rows};
    for (size_t k = 0; k < s->table.n_columns; k++)
        s->names[k] = k < keys->n ? keys->names[k] : HEADS[k - keys->n];
    arena_init(&s->arena, BYTES_MAX);
    return s;
}

void points_sums_close(struct points_sums *s)
{
    if (s)
        arena_close(&s->arena);
    free(s);
}

static int compare_cells(const struct bytes *a, const struct bytes *b, size_t n)
{
    int order = 0;
    for (size_t k = 0; k < n && order == 0; k++)
        order = bytes_compare(a[k], b[k]);
    return order;
}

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
    struct group *g = arena_zalloc(&s->arena, sizeof *g);
    for (size_t k = 0; g && k < n; k++) {
        g->cells[k] = arena_copy(&s->arena, cells[k]);
        if (g->cells[k].len != cells[k].len)
            return NULL;
    }
    return *at = g;
}

bool points_sums_add(struct points_sums *s, const struct bytes *cells, enum points_kind kind,
                     wide_t amount)
{
    assert(kind < POINTS_KINDS);
    struct group *g = find_or_add(s, cells);
    if (!g || (!g->is_listed && s->table.n_rows == POINTS_GROUPS_MAX))
        return false;
    if (!g->is_listed)
        s->listed[s->table.n_rows++] = g;
    g->is_listed = true;
    g->sums[kind] += amount;
    return true;
}

static int by_cells(const void *a, const void *b)
{
    return compare_cells((*(struct group *const *)a)->cells, (*(struct group *const *)b)->cells,
                         POINTS_KEYS_MAX);
}

/* Groups must come in their order. NULL: no room. */
static const struct oneid_row *row_of(struct points_sums *s, const struct group *g)
{
    struct bytes cells[POINTS_KEYS_MAX];
    for (size_t k = 0; k < POINTS_KEYS_MAX; k++)
        cells[k] = s->periods >> k & 1 ? bytes_of(NULL, 0) : g->cells[k];
    struct group *series = find_or_add(s, cells);
    struct shown *out = arena_zalloc(&s->arena, sizeof *out);
    if (!series || !out)
        return NULL;
    struct oneid_value *v = out->values;
    for (const struct bytes *c = g->cells; c < g->cells + s->table.n_keys; c++)
        *v++ = (struct oneid_value){.type = c->len ? ONEID_TEXT : ONEID_NULL,
                                    .text = {(const char *)c->data, c->len}};
    for (size_t i = 0; i < POINTS_PENDING; i++)
        series->owed += g->sums[i];
    for (size_t i = 0; i < FIGURES; i++) {
        wide_t sum = i < POINTS_KINDS ? g->sums[i] : series->owed;
        bool lowers = i == POINTS_SPENT || i == POINTS_EXPIRED || i == POINTS_PENDING;
        int64_t n = wide_bounded(lowers ? -sum : sum);
        (void)snprintf(out->digits[i], sizeof out->digits[i], "%" PRId64, n);
        *v++ = (struct oneid_value){
            .type = ONEID_INTEGER, .integer = n, .text = oneid_str_of(out->digits[i])};
    }
    out->row.values = out->values;
    return &out->row;
}

const struct oneid_table *points_sums_table(struct points_sums *s)
{
    static const struct bytes NO_CELLS[POINTS_KEYS_MAX];
    if (s->table.n_keys == 0 && !points_sums_add(s, NO_CELLS, POINTS_CARRIED, 0))
        return NULL;
    qsort((void *)s->listed, s->table.n_rows, sizeof *s->listed, by_cells);
    for (size_t i = 0; i < s->table.n_rows; i++) {
        s->rows[i] = row_of(s, s->listed[i]);
        if (!s->rows[i])
            return NULL;
    }
    return &s->table;
}
