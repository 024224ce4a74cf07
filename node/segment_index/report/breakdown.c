/* Counts members by the values of one or two dimensions.
 *
 * A set trait, the tags or the channels are split by value, using one register per dimension. Each
 * member then has one value per remaining dimension. Few distinct values are counted in an array of
 * cells, many in the tally. An event's field is counted member by member, once for each of its
 * values. */
#include "field_values.h"
#include "session.h"
#include "tally.h"
#include "refill.h"

#include <base/iso_time.h>

#include <stdio.h>
#include <stdlib.h>

enum { CELLS_MAX = 1 << 20, ADDS_PER_CHECK = 1 << 16 };

struct dimension {
    const struct trait_index *trait; /* NULL: `field` is used, or only `texts` */
    struct field_values field;
    const struct dict *texts; /* of its values; NULL: they are numbers or levels */
    bool is_level;
    bool is_set;      /* a member is in the sets of any number of `texts` */
    uint32_t n_codes; /* of a text trait or the level: values are numbers below it; else 0 */
    const struct column_chunk *column; /* of the chunk that is being counted */
};

struct breakdown {
    struct session s;
    struct dimension dims[INDEX_BREAKDOWN_MAX];
    size_t n_dims;
    uint32_t chunk;  /* being counted */
    bool has_single; /* some dimension is no set */
    struct tally tally;
    uint64_t *cells;   /* by code (n_codes: none); NULL: the tally is used */
    struct reg *split; /* per dimension */
    size_t max_groups;
    uint32_t adds; /* to the tally, member by member */
    struct error *err;
};

static enum error_code fail(struct breakdown *b, enum error_code code)
{
    if (code == ERR_TOO_LARGE)
        return error_set(b->err, code, "the breakdown has more than %zu groups", b->max_groups);
    return code == ERR_NOMEM ? error_set(b->err, code, "no memory left for the query") : code;
}

/* False: the member has none. */
static bool value_at(const struct breakdown *b, const struct dimension *d, uint32_t low,
                     int64_t *out)
{
    const struct schema *schema = b->s.ix->core.schema;
    bool has = column_chunk_has(d->column, low);
    *out = has ? column_chunk_value(d->column, low) : 0;
    bool is_counter = d->trait->schema->type == TRAIT_COUNTER;
    if (!d->is_level)
        return has || is_counter;
    if (!has && !is_counter)
        return false;
    *out = (int64_t)core_level_of(schema, *out);
    return *out < (int64_t)schema->n_levels;
}

static void set_key(const struct breakdown *b, size_t dim, uint32_t low, struct tally_key *key)
{
    key->none[dim] = !value_at(b, &b->dims[dim], low, &key->values[dim]);
    if (key->none[dim])
        key->values[dim] = 0;
}

/* Counts the member under each of its values in dimension `dim` and later ones. `key` has the trait
 * values; `n_values` has the number of values found for each field. */
static enum error_code count_values(struct breakdown *b, size_t dim, const size_t *n_values,
                                    struct tally_key *key)
{
    while (dim < b->n_dims && n_values[dim] == 0)
        dim++;
    if (dim == b->n_dims) {
        enum error_code code = tally_add(&b->tally, key, 1);
        bool is_due = ++b->adds % ADDS_PER_CHECK == 0;
        return code == ERR_OK && is_due ? run_check(&b->s.run, b->err) : code;
    }
    enum error_code code = ERR_OK;
    for (size_t i = 0; i < n_values[dim] && code == ERR_OK; i++) {
        key->values[dim] = b->dims[dim].field.found[i];
        code = count_values(b, dim + 1, n_values, key);
    }
    return code;
}

static enum error_code count_member(struct breakdown *b, uint32_t low, struct tally_key key)
{
    size_t n_values[INDEX_BREAKDOWN_MAX] = {0};
    for (size_t d = 0; d < b->n_dims; d++) {
        if (b->dims[d].is_set)
            continue;
        if (!b->dims[d].trait) {
            n_values[d] = field_values_of(&b->dims[d].field, low);
            key.none[d] = n_values[d] == 0;
        } else {
            set_key(b, d, low, &key);
        }
    }
    return count_values(b, 0, n_values, &key);
}

static enum error_code count_singles(struct breakdown *b, const struct reg *reg,
                                     struct tally_key key)
{
    REG_EACH(reg, low, {
        enum error_code code = count_member(b, low, key);
        if (code != ERR_OK)
            return code;
    });
    return ERR_OK;
}

/* Keeps the members without a value; false: there is none. Tags and channels have no column. */
static bool keep_valueless(const struct breakdown *b, const struct dimension *d, struct reg *reg)
{
    const struct kernels *k = b->s.run.kernels;
    if (d->column)
        return reg_and_not_words(reg, d->column->exists, k);
    bool any = true;
    for (uint32_t id = 0; !d->trait && id < d->texts->n && any; id++) {
        struct set_view v;
        if (!d->texts->values[id].text)
            continue;
        set_view_chunk(&d->texts->values[id].set, b->chunk, &v);
        any = v.kind == VIEW_EMPTY || reg_and_not_view(reg, &v, k);
    }
    return any;
}

/* Counts `reg` by the values of dimension `dim` and later ones. */
static enum error_code split(struct breakdown *b, size_t dim, const struct reg *reg,
                             struct tally_key key)
{
    if (dim == b->n_dims)
        return b->has_single ? count_singles(b, reg, key)
                             : tally_add(&b->tally, &key, reg_count(reg, b->s.run.kernels));
    const struct dimension *d = &b->dims[dim];
    if (!d->is_set)
        return split(b, dim + 1, reg, key);
    const struct kernels *k = b->s.run.kernels;
    struct reg *part = &b->split[dim];
    enum error_code code = ERR_OK;
    key.none[dim] = false;
    for (uint32_t id = 0; id < d->texts->n && code == ERR_OK; id++) {
        struct set_view v;
        if (!d->texts->values[id].text)
            continue;
        set_view_chunk(&d->texts->values[id].set, b->chunk, &v);
        if (v.kind == VIEW_EMPTY)
            continue;
        reg_copy(part, reg);
        key.values[dim] = id;
        if (reg_and_view(part, &v, k))
            code = split(b, dim + 1, part, key);
        if (code == ERR_OK && dim + 1 < b->n_dims)
            code = run_check(&b->s.run, b->err);
    }
    if (code != ERR_OK)
        return code;
    key.values[dim] = 0;
    key.none[dim] = true;
    reg_copy(part, reg);
    return keep_valueless(b, d, part) ? split(b, dim + 1, part, key) : ERR_OK;
}

/* --- few codes: an array of cells --- */

#define COUNT_CODES(type)                                                                          \
    for (uint32_t w = 0; w < c->cap / 64; w++)                                                     \
        for (uint64_t bits = words[w] & c->exists[w]; bits; bits &= bits - 1)                      \
    cells[base + ((const type *)data)[w * 64 + (uint32_t)__builtin_ctzll(bits)]]++

/* One text trait. */
static void count_codes(struct breakdown *b, struct reg *reg)
{
    const struct dimension *d = &b->dims[0];
    const struct column_chunk *c = d->column;
    uint64_t n = reg_count(reg, b->s.run.kernels), found = 0;
    if (c) {
        reg_spread(reg);
        const uint64_t *words = reg->words;
        const void *data = c->data;
        uint64_t *cells = b->cells, base = c->base;
        if (c->width == 1)
            COUNT_CODES(uint8_t);
        else if (c->width == 2)
            COUNT_CODES(uint16_t);
        else if (c->width == 4)
            COUNT_CODES(uint32_t);
        else
            COUNT_CODES(uint64_t);
        found = b->s.run.kernels->and_count(words, c->exists);
    }
    b->cells[d->n_codes] += n - found;
}

static uint32_t code_at(const struct breakdown *b, const struct dimension *d, uint32_t low)
{
    int64_t v;
    return value_at(b, d, low, &v) ? (uint32_t)v : d->n_codes;
}

static void count_cells(struct breakdown *b, struct reg *reg)
{
    if (b->n_dims == 1 && !b->dims[0].is_level) {
        count_codes(b, reg);
        return;
    }
    REG_EACH(reg, low, {
        size_t cell = 0;
        for (size_t d = 0; d < b->n_dims; d++)
            cell = cell * (b->dims[d].n_codes + 1) + code_at(b, &b->dims[d], low);
        b->cells[cell]++;
    });
}

static size_t cells_of(const struct breakdown *b)
{
    size_t n = 1;
    for (size_t d = 0; d < b->n_dims; d++) {
        if (b->dims[d].n_codes == 0 || b->dims[d].is_set)
            return 0;
        n *= (size_t)b->dims[d].n_codes + 1;
        if (n > CELLS_MAX)
            return 0;
    }
    return n;
}

/* Adds the cells to the tally. */
static enum error_code flush_cells(struct breakdown *b)
{
    size_t n = b->cells ? cells_of(b) : 0;
    enum error_code code = ERR_OK;
    for (size_t i = 0; i < n && code == ERR_OK; i++) {
        struct tally_key key = {0};
        size_t cell = i;
        for (size_t d = b->n_dims; d-- > 0;) {
            size_t code_here = cell % (b->dims[d].n_codes + 1);
            cell /= (size_t)b->dims[d].n_codes + 1;
            key.none[d] = code_here == b->dims[d].n_codes;
            key.values[d] = key.none[d] ? 0 : (int64_t)code_here;
        }
        code = tally_add(&b->tally, &key, b->cells[i]);
    }
    return fail(b, code);
}

static enum error_code count_chunk(struct breakdown *b, uint32_t chunk)
{
    enum error_code code = ERR_OK;
    b->chunk = chunk;
    for (size_t d = 0; d < b->n_dims && code == ERR_OK; d++) {
        if (b->dims[d].trait)
            b->dims[d].column = column_chunk_at(&b->dims[d].trait->column, chunk);
        else if (!b->dims[d].is_set)
            code = field_values_load(&b->dims[d].field, &b->s.run, chunk, b->err);
    }
    if (code != ERR_OK)
        return code;
    if (b->cells) {
        count_cells(b, b->s.run.result);
        return ERR_OK;
    }
    return fail(b, split(b, 0, b->s.run.result, (struct tally_key){0}));
}

static enum error_code count_chunks(struct breakdown *b, const struct node *root)
{
    enum error_code code = ERR_OK;
    for (uint32_t chunk = 0; chunk < b->s.ix->core.ids.n_chunks && code == ERR_OK; chunk++) {
        code = run_check(&b->s.run, b->err);
        if (code == ERR_OK && run_chunk(&b->s.run, root, chunk))
            code = count_chunk(b, chunk);
    }
    return code == ERR_OK ? run_check(&b->s.run, b->err) : code;
}

/* --- the answer --- */

struct sortable {
    struct index_group group;
    struct tally_key key;
    uint64_t orders[INDEX_BREAKDOWN_MAX]; /* ascending; ties are ordered by the value's bytes */
};

static int by_first_key(const void *a, const void *b)
{
    const struct sortable *x = a, *y = b;
    if (x->key.none[0] != y->key.none[0])
        return x->key.none[0] ? 1 : -1;
    return x->key.values[0] < y->key.values[0] ? -1 : x->key.values[0] > y->key.values[0];
}

static int by_order(const void *a, const void *b)
{
    const struct sortable *x = a, *y = b;
    for (size_t d = 0; d < INDEX_BREAKDOWN_MAX; d++) {
        if (x->key.none[d] != y->key.none[d])
            return x->key.none[d] ? 1 : -1;
        if (x->orders[d] != y->orders[d])
            return x->orders[d] < y->orders[d] ? -1 : 1;
        int c = bytes_compare(x->group.keys[d].value, y->group.keys[d].value);
        if (c != 0)
            return c;
    }
    return 0;
}

/* Texts sort by descending member count; numbers ascend. */
static uint64_t order_of(const struct dimension *d, int64_t value, uint64_t members)
{
    if (d->texts)
        return UINT64_MAX - members;
    return (uint64_t)value ^ UINT64_C(1) << 63;
}

static void set_orders(const struct breakdown *b, struct sortable *rows, size_t n)
{
    qsort(rows, n, sizeof *rows, by_first_key);
    for (size_t from = 0, to = 0; from < n; from = to) {
        uint64_t members = 0;
        for (to = from; to < n && by_first_key(&rows[from], &rows[to]) == 0; to++)
            members += rows[to].group.members;
        for (size_t i = from; i < to; i++) {
            rows[i].orders[0] = order_of(&b->dims[0], rows[i].key.values[0], members);
            if (b->n_dims > 1)
                rows[i].orders[1] =
                    order_of(&b->dims[1], rows[i].key.values[1], rows[i].group.members);
        }
    }
    qsort(rows, n, sizeof *rows, by_order);
}

static size_t format_date(int64_t day, char *out, size_t size)
{
    if (day < INT32_MIN / 2 || day > INT32_MAX / 2)
        return (size_t)snprintf(out, size, "%lld", (long long)day);
    return (size_t)snprintf(out, size, "%s", iso_time_date((int32_t)day).text);
}

static bool format_value(const struct breakdown *b, const struct dimension *d, int64_t v,
                         struct arena *arena, struct bytes *out)
{
    char text[64] = "";
    const struct schema *s = b->s.ix->core.schema;
    struct bytes value = bytes_of(text, 0);
    if (d->is_level)
        value = bytes_of_str(s->levels[v].name);
    else if (d->texts)
        value = dict_text(d->texts, (uint32_t)v);
    else if (d->trait->schema->type == TRAIT_NUMBER)
        value.len = decimal_format(v, text);
    else if (d->trait->schema->type == TRAIT_DATE)
        value.len = format_date(v, text, sizeof text);
    else
        value.len = (size_t)snprintf(text, sizeof text, "%lld", (long long)v);
    *out = arena_copy(arena, value);
    return value.len == 0 || out->data != NULL;
}

static bool fill_group(const struct breakdown *b, const struct tally_entry *e, struct arena *arena,
                       struct sortable *out)
{
    *out = (struct sortable){.group.members = e->members, .key = e->key};
    for (size_t d = 0; d < b->n_dims; d++) {
        out->group.keys[d].none = e->key.none[d];
        if (!e->key.none[d] &&
            !format_value(b, &b->dims[d], e->key.values[d], arena, &out->group.keys[d].value))
            return false;
    }
    return true;
}

static enum error_code make_groups(struct breakdown *b, struct arena *arena,
                                   struct index_group **out, size_t *n_out)
{
    const struct tally *t = &b->tally;
    struct sortable *rows = malloc((t->n + 1) * sizeof *rows);
    struct index_group *groups = arena_alloc(arena, (t->n + 1) * sizeof *groups);
    bool ok = rows && groups;
    size_t n = 0;
    for (size_t i = 0; i < t->n_slots && ok; i++)
        if (t->slots[i].members != 0)
            ok = fill_group(b, &t->slots[i], arena, &rows[n++]);
    if (ok) {
        set_orders(b, rows, n);
        for (size_t i = 0; i < n; i++)
            groups[i] = rows[i].group;
        *out = groups;
        *n_out = n;
    }
    free(rows);
    return fail(b, ok ? ERR_OK : ERR_NOMEM);
}

static enum error_code prepare_field(struct breakdown *b, const struct expr_field *by,
                                     int32_t today, struct dimension *d)
{
    enum error_code code = field_values_init(&d->field, &b->s.ix->core, by, today, b->err);
    if (code == ERR_OK)
        d->texts = &d->field.metric->values[d->field.place];
    b->has_single = true;
    return code;
}

static enum error_code prepare_trait(struct breakdown *b, const struct schema_trait *by,
                                     struct dimension *d)
{
    const struct core *c = &b->s.ix->core;
    const struct schema_trait *trait = by ? by : c->schema->level_by;
    d->is_level = by == NULL;
    d->trait = trait ? core_trait(c, trait->id) : NULL;
    if (!d->trait)
        return error_set(b->err, ERR_UNKNOWN_NAME, "the index has no such trait or level");
    if (refill_check(c, trait, NULL, b->err) != ERR_OK)
        return ERR_BUSY;
    if (d->is_level) {
        d->n_codes = (uint32_t)c->schema->n_levels;
    } else if (trait_is_text(d->trait->schema->type)) {
        d->texts = &d->trait->dict;
        d->n_codes = d->texts->n;
    }
    d->is_set = !d->is_level && d->trait->schema->type == TRAIT_SET;
    b->has_single = b->has_single || !d->is_set;
    return ERR_OK;
}

static enum error_code prepare_dimension(struct breakdown *b, const struct index_by *by,
                                         int32_t today, struct dimension *d)
{
    if (by->field.event)
        return prepare_field(b, &by->field, today, d);
    if (!by->is_tags && !by->is_channels)
        return prepare_trait(b, by->trait, d);
    d->texts = by->is_tags ? &b->s.ix->core.tags : &b->s.ix->core.channels;
    d->is_set = true;
    return ERR_OK;
}

static enum error_code prepare(struct breakdown *b, const struct index_by *by, int32_t today)
{
    b->tally.max = b->max_groups;
    for (size_t d = 0; d < b->n_dims; d++) {
        enum error_code code = prepare_dimension(b, &by[d], today, &b->dims[d]);
        if (code != ERR_OK)
            return code;
    }
    size_t n_cells = cells_of(b);
    if (n_cells > 0)
        b->cells = calloc(n_cells, sizeof *b->cells);
    b->split = aligned_alloc(64, INDEX_BREAKDOWN_MAX * sizeof *b->split);
    return fail(b, (n_cells > 0 && !b->cells) || !b->split ? ERR_NOMEM : ERR_OK);
}

enum error_code index_breakdown(struct index *ix, const struct index_query *q,
                                const struct index_by *by, size_t n_by, size_t max_groups,
                                struct arena *arena, struct index_group **out, size_t *n_out,
                                struct error *err)
{
    struct breakdown b = {.n_dims = n_by, .max_groups = max_groups, .err = err};
    struct node *root = NULL;
    *out = NULL;
    *n_out = 0;
    if (n_by == 0 || n_by > INDEX_BREAKDOWN_MAX)
        return error_set(err, ERR_TOO_LARGE, "a breakdown takes 1 to %d traits, not %zu",
                         INDEX_BREAKDOWN_MAX, n_by);
    enum error_code code = session_open(&b.s, ix, q, &root, err);
    if (code != ERR_OK)
        return code;
    code = prepare(&b, by, q->today);
    if (code == ERR_OK)
        code = count_chunks(&b, root);
    if (code == ERR_OK)
        code = flush_cells(&b);
    if (code == ERR_OK)
        code = make_groups(&b, arena, out, n_out);
    for (size_t d = 0; d < n_by; d++)
        field_values_close(&b.dims[d].field);
    free(b.cells);
    free(b.split);
    tally_close(&b.tally);
    session_close(&b.s);
    return code;
}
