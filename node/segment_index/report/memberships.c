/* The index has a bitmap for each element, tag and channel, so those keys split the members, with
 * one register each. An event's field is then read member by member. */
#include "memberships.h"

#include "field_values.h"
#include "refill.h"

#include <assert.h>
#include <string.h>

enum { NO_TEXT = 0 }; /* any other code is 1 + a number of the key's dictionary */

struct set_key {
    size_t key;                  /* in the report */
    const struct dict *texts;    /* unless it is a field */
    const struct column *column; /* of a set trait: who has an element */
    struct reg *part;            /* unless it is a field */
    struct field_values field;
    size_t n_found; /* the values of the field that the present member has */
    int64_t code;   /* of the present memberships */
};

struct memberships {
    const struct report *report;
    struct run *run;
    struct set_key sets[REPORT_KEYS_MAX]; /* those with bitmaps, and then the fields */
    size_t n_split, n_sets;
    struct joined texts[REPORT_KEYS_MAX]; /* by key of the report */
    uint32_t chunk;
    memberships_cb take;
    void *ctx;
    struct error *err;
    struct membership_slice slice;
};

/* --- keys --- */

struct memberships *memberships_new(const struct report *r, struct run *run, bool needs_positions,
                                    struct arena *arena)
{
    struct memberships *m = arena_alloc(arena, sizeof *m);
    if (!m)
        return NULL;
    memset(m, 0, offsetof(struct memberships, slice.codes));
    m->report = r;
    m->run = run;
    for (size_t k = 0; k < r->n_keys; k++) {
        if (r->keys[k].by == REPORT_BY_MEASURE || r->keys[k].by == REPORT_BY_FIELD)
            continue;
        struct reg *part = slice_alloc_aligned(arena, sizeof *part);
        if (!part)
            return NULL;
        m->sets[m->n_sets++] = (struct set_key){.key = k, .part = part};
    }
    m->n_split = m->n_sets;
    for (size_t k = 0; k < r->n_keys; k++) {
        if (r->keys[k].by == REPORT_BY_FIELD)
            m->sets[m->n_sets++].key = k;
    }
    m->slice.is_counted = !needs_positions && m->n_sets == m->n_split;
    return m;
}

static enum error_code find_key(const struct core *c, const struct report_key *key,
                                const struct index_query *q, struct set_key *out, struct error *err)
{
    if (key->by == REPORT_BY_FIELD)
        return field_values_init(&out->field, c, &key->field, q, err);
    if (key->by != REPORT_BY_SET) {
        out->texts = key->by == REPORT_BY_TAGS ? &c->tags : &c->channels;
        return ERR_OK;
    }
    const struct trait_index *t = core_trait(c, key->trait->id);
    if (!t || t->schema->type != TRAIT_SET)
        return error_set(err, ERR_UNKNOWN_NAME, "the index has no such trait");
    out->texts = &t->dict;
    out->column = &t->column;
    return refill_check(c, key->trait, NULL, err);
}

enum error_code memberships_find_keys(struct memberships *m, const struct index_query *q,
                                      struct rowless *rowless, struct error *err)
{
    enum error_code code = ERR_OK;
    for (struct set_key *s = m->sets; s < m->sets + m->n_sets && code == ERR_OK; s++) {
        code = find_key(m->run->core, &m->report->keys[s->key], q, s, err);
        m->texts[s->key] = s->texts ? (struct joined){.keys = s->texts} : s->field.values;
        s->field.rowless = rowless;
    }
    return code;
}

void memberships_close(struct memberships *m)
{
    for (size_t i = 0; m && i < m->n_sets; i++)
        field_values_close(&m->sets[i].field);
}

bool memberships_has_sets(const struct memberships *m)
{
    return m->n_sets > 0;
}

struct report_label memberships_label(const struct memberships *m, size_t key, int64_t code)
{
    assert(m->texts[key].keys);
    if (code == NO_TEXT)
        return (struct report_label){.is_absent = true};
    return (struct report_label){.text = joined_text(&m->texts[key], (uint32_t)code - 1)};
}

/* --- listing --- */

static enum error_code flush(struct memberships *m)
{
    struct membership_slice *s = &m->slice;
    if (s->n == 0)
        return ERR_OK;
    memset(s->taken, 0, sizeof s->taken);
    memset(s->taken, 0xFF, s->n / 64 * sizeof *s->taken);
    if (s->n % 64)
        s->taken[s->n / 64] = (UINT64_C(1) << s->n % 64) - 1;
    enum error_code code = m->take(m->ctx, s);
    s->n = 0;
    return code;
}

/* Adds an entry with the present codes. */
static inline enum error_code add(struct memberships *m, uint32_t members)
{
    struct membership_slice *s = &m->slice;
    const size_t at = s->n++;
    for (size_t i = 0; i < m->n_sets; i++)
        s->codes[m->sets[i].key][at] = m->sets[i].code;
    s->members[at] = members;
    return at + 1 < SLICE_SIZE ? ERR_OK : flush(m);
}

/* Adds a member once for each combination of its values of set `i` and the later fields. */
static enum error_code add_combinations(struct memberships *m, size_t i, uint32_t low)
{
    struct set_key *s = &m->sets[i];
    enum error_code code;
    size_t at = 0;
    do {
        s->code = s->n_found ? s->field.found[at] + 1 : NO_TEXT;
        code = i + 1 == m->n_sets ? add(m, low) : add_combinations(m, i + 1, low);
    } while (code == ERR_OK && ++at < s->n_found);
    return code;
}

static enum error_code add_member(struct memberships *m, uint32_t low)
{
    for (size_t i = m->n_split; i < m->n_sets; i++)
        m->sets[i].n_found = field_values_of(&m->sets[i].field, low);
    return add_combinations(m, m->n_split, low);
}

static enum error_code add_count(struct memberships *m, uint32_t n)
{
    return n ? add(m, n) : ERR_OK;
}

static enum error_code add_all(struct memberships *m, const struct reg *reg)
{
    if (m->slice.is_counted)
        return add_count(m, reg_count(reg, m->run->kernels));
    const bool has_fields = m->n_sets > m->n_split;
    REG_EACH(reg, low, {
        enum error_code code = has_fields ? add_member(m, low) : add(m, low);
        if (code != ERR_OK)
            return code;
    });
    return ERR_OK;
}

/* False: the chunk has no member with this text. */
static bool view_text(const struct memberships *m, const struct set_key *s, uint32_t id,
                      struct set_view *out)
{
    if (!s->texts->values[id].text)
        return false;
    set_view_chunk(&s->texts->values[id].set, m->chunk, out);
    return out->kind != VIEW_EMPTY;
}

/* Keeps the members without a text. False: there is none. Tags and channels have no column. */
static bool keep_textless(const struct memberships *m, const struct set_key *s, struct reg *reg)
{
    const struct kernels *k = m->run->kernels;
    if (s->column) {
        const struct column_chunk *c = column_chunk_at(s->column, m->chunk);
        return !c || reg_and_not_words(reg, c->exists, k);
    }
    bool any = true;
    for (uint32_t id = 0; id < s->texts->n && any; id++) {
        struct set_view v;
        any = !view_text(m, s, id, &v) || reg_and_not_view(reg, &v, k);
    }
    return any;
}

/* Splits the members by the texts of set `i`, and by those of the later ones. */
static enum error_code split(struct memberships *m, size_t i, const struct reg *reg)
{
    if (i == m->n_split)
        return add_all(m, reg);
    const struct kernels *k = m->run->kernels;
    struct set_key *s = &m->sets[i];
    const bool is_last = i + 1 == m->n_split;
    enum error_code code = ERR_OK;
    for (uint32_t id = 0; id < s->texts->n && code == ERR_OK; id++) {
        struct set_view v;
        if (!view_text(m, s, id, &v))
            continue;
        s->code = (int64_t)id + 1;
        if (is_last && m->slice.is_counted && !reg->is_list) {
            code = add_count(m, reg_count_view(reg, &v, k));
            continue;
        }
        reg_copy(s->part, reg);
        if (reg_and_view(s->part, &v, k))
            code = split(m, i + 1, s->part);
        if (code == ERR_OK && !is_last)
            code = run_check(m->run, m->err);
    }
    if (code != ERR_OK)
        return code;
    s->code = NO_TEXT;
    reg_copy(s->part, reg);
    return keep_textless(m, s, s->part) ? split(m, i + 1, s->part) : ERR_OK;
}

enum error_code memberships_list(struct memberships *m, uint32_t chunk, memberships_cb take,
                                 void *ctx, struct error *err)
{
    enum error_code code = ERR_OK;
    assert(m->slice.n == 0);
    m->chunk = chunk;
    m->take = take;
    m->ctx = ctx;
    m->err = err;
    for (size_t i = m->n_split; i < m->n_sets && code == ERR_OK; i++)
        code = field_values_load(&m->sets[i].field, m->run, chunk, err);
    if (code == ERR_OK)
        code = split(m, 0, m->run->result);
    return code == ERR_OK ? flush(m) : code;
}

/* --- values --- */

static void gather_bits(const struct membership_slice *s, const uint64_t *from, uint64_t *out)
{
    memset(out, 0, SLICE_WORDS * sizeof *out);
    for (size_t first = 0; first < s->n; first += 64) {
        uint64_t word = 0;
        for (size_t i = first + 64 < s->n ? first + 64 : s->n; i-- > first;)
            word = word << 1 | (uint64_t)bit_get(from, s->members[i]);
        out[first / 64] = word;
    }
}

static struct slice gather_column(const struct membership_slice *s, struct gathered *g)
{
    assert(g->column.unit == 1);
    const struct column_chunk *c = g->column.values;
    const uint64_t base = c->base + (uint64_t)g->column.offset;
    gather_bits(s, c->exists, g->present);
    if (g->column.is_zero_if_absent)
        memset(g->at, 0, s->n * sizeof *g->at);
    SLICE_EACH(g->present, i, { g->at[i] = (int64_t)(base + column_raw(c, s->members[i])); })
    return (struct slice){g->column.is_zero_if_absent ? s->taken : g->present, g->at};
}

void memberships_from_levels(struct gathered *g, const struct core *c, uint32_t chunk,
                             const struct formulas *f, size_t i)
{
    const struct trait_index *t = core_trait(c, levels_indexed_by(c->schema)->id);
    assert(t && formulas_n_arms(f, i) == c->schema->n_levels + 1);
    g->from = GATHER_LEVELS;
    g->column = (struct formula_column){.values = column_chunk_at(&t->column, chunk),
                                        .is_zero_if_absent = t->schema->type == TRAIT_COUNTER};
    g->schema = c->schema;
    g->formulas = f;
    g->formula = i;
}

/* The last arm is for those below the first level. */
static struct slice gather_levels(const struct membership_slice *s, struct gathered *g)
{
    const struct column_chunk *c = g->column.values;
    memset(g->present, 0, sizeof g->present);
    for (uint32_t i = 0; i < s->n; i++) {
        bool has = column_chunk_has(c, s->members[i]);
        size_t arm = has || g->column.is_zero_if_absent
                         ? core_level_of(g->schema, has ? column_chunk_value(c, s->members[i]) : 0)
                         : g->schema->n_levels;
        if (formulas_arm_value(g->formulas, g->formula, arm, &g->at[i]))
            bit_set(g->present, i);
    }
    return (struct slice){g->present, g->at};
}

struct slice memberships_gather(const struct membership_slice *s, struct gathered *g)
{
    assert(!s->is_counted);
    if (g->from != GATHER_VALUES)
        return g->from == GATHER_COLUMN ? gather_column(s, g) : gather_levels(s, g);
    gather_bits(s, g->values->present, g->present);
    SLICE_EACH(g->present, i, { g->at[i] = g->values->at[s->members[i]]; })
    return (struct slice){g->present, g->at};
}
