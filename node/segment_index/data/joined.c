#include "joined.h"

#include <assert.h>
#include <pthread.h>

/* A few milliseconds of look-ups. */
enum { NEW_ROWS_MAX = 4096, CHANGED_KEYS_MAX = 50000 };

_Static_assert(DICT_NONE == LOOKUP_NONE && LOOKUP_NONE + DICT_PLACE_FIRST == DICT_PLACE_NONE,
               "a key without a place needs no branch");

/* --- the places of a dictionary's keys --- */

/* Only the writer outdates the places, and each reader opens them before it uses them. So the first
 * reader after a change is alone with them. */
static pthread_mutex_t opening = PTHREAD_MUTEX_INITIALIZER;

static struct dict_places *grown(const struct dict *keys)
{
    union {
        const struct dict *shared;
        struct dict *own;
    } d = {keys};
    struct dict_places *p = keys->places;
    if (p && p->n >= keys->n)
        return p;
    const uint32_t n = mem_grow_cap(p ? p->n : 0, keys->n);
    p = mem_resize_zero(&(struct mem){0}, p, p ? sizeof *p + p->n * sizeof *p->at : 0,
                        sizeof *p + n * sizeof *p->at);
    p->n = n;
    return d.own->places = p;
}

/* A key that had no place may have one of the new ones. */
static void take_new_places(struct dict_places *p, const struct dict *keys,
                            const struct lookup_table *t)
{
    if (lookup_places(t) - p->n_places > NEW_ROWS_MAX) {
        for (uint32_t key = 0; key < p->n; key++)
            p->at[key] = p->at[key] == DICT_PLACE_NONE ? 0 : p->at[key];
        return;
    }
    for (uint32_t place = p->n_places; place < lookup_places(t); place++) {
        const uint32_t key = dict_find(keys, lookup_key(t, place));
        if (key != DICT_NONE)
            p->at[key] = place + DICT_PLACE_FIRST;
    }
}

static void open_places(const struct dict *keys, const struct lookup_table *t)
{
    (void)pthread_mutex_lock(&opening);
    struct dict_places *p = grown(keys);
    if (p->numbering != lookup_numbering(t) || p->n_places > lookup_places(t))
        memset(p->at, 0, p->n * sizeof *p->at);
    else
        take_new_places(p, keys, t);
    p->numbering = lookup_numbering(t);
    p->n_places = lookup_places(t);
    (void)pthread_mutex_unlock(&opening);
}

/* An earlier version has no values at the later places, so it can use them too. */
struct joined joined_open(struct table_versions v, const struct dict *keys, struct expr_join join)
{
    if (!join.table)
        return (struct joined){.keys = keys};
    struct joined j = {.keys = keys, .reader = join_open(v.read, join)};
    const struct lookup_table *own = lookup_table(v.own, join.table->id);
    if (keys && own && lookup_numbering(own) == lookup_numbering(j.reader.table) &&
        lookup_places(own) >= lookup_places(j.reader.table)) {
        open_places(keys, own);
        j.own = own;
    }
    return j;
}

/* Readers may race, but they store the same number. */
uint32_t joined_look_up(const struct joined *j, uint32_t key)
{
    struct dict_places *p = j->own ? j->keys->places : NULL;
    const uint32_t place = lookup_place(p ? j->own : j->reader.table, dict_text(j->keys, key));
    if (p && key < p->n)
        __atomic_store_n(&p->at[key], place + DICT_PLACE_FIRST, __ATOMIC_RELAXED);
    return place;
}

bool joined_equal(const struct joined *a, const struct joined *b)
{
    return a->keys == b->keys && a->reader.join.table == b->reader.join.table &&
           a->reader.join.column == b->reader.join.column && a->reader.table == b->reader.table;
}

/* --- values --- */

static bool is_of_type(const struct joined *j, enum cell_type type)
{
    return j->reader.join.column && j->reader.join.column->type == type;
}

bool joined_at(const struct joined *j, uint32_t place, int64_t *out)
{
    if (is_of_type(j, CELL_NUMBER) || is_of_type(j, CELL_DATE))
        return lookup_number(j->reader.column, place, out);
    if (is_of_type(j, CELL_ENUM)) {
        *out = lookup_value(j->reader.column, place);
        return *out != LOOKUP_NONE;
    }
    *out = place;
    return join_row_value(&j->reader, place).is_present;
}

/* The loop that misses the cache is kept short, so that many of its misses overlap. */
static void find_places(const struct joined *j, uint32_t *values, size_t n)
{
    enum { BATCH = 256 };
    const struct dict_places *p = j->own ? j->keys->places : NULL;
    const uint32_t n_known = p ? p->n : 0;
    uint32_t known[BATCH];
    for (uint32_t *at = values; at < values + n; at += BATCH) {
        const size_t size = values + n - at < BATCH ? (size_t)(values + n - at) : BATCH;
        for (size_t i = 0; i < size; i++)
            known[i] =
                at[i] - 1 < n_known ? __atomic_load_n(&p->at[at[i] - 1], __ATOMIC_RELAXED) : 0;
        for (size_t i = 0; i < size; i++)
            at[i] = known[i] ? known[i] - DICT_PLACE_FIRST
                    : at[i]  ? joined_look_up(j, at[i] - 1)
                             : LOOKUP_NONE;
    }
}

void joined_translate(const struct joined *j, uint32_t *values, size_t n)
{
    if (!joined_has_join(j))
        return;
    find_places(j, values, n);
    if (is_of_type(j, CELL_ENUM)) {
        lookup_values(j->reader.column, values, n);
        for (size_t i = 0; i < n; i++)
            values[i]++;
        return;
    }
    assert(join_type(j->reader.join) == AS_TEXT);
    for (size_t i = 0; i < n; i++)
        values[i] = join_row_value(&j->reader, values[i]).is_present ? values[i] + 1 : 0;
}

uint32_t joined_n(const struct joined *j)
{
    if (!joined_has_join(j))
        return j->keys->n;
    return is_of_type(j, CELL_ENUM) ? lookup_n_values(j->reader.column)
                                    : lookup_places(j->reader.table);
}

bool joined_has(const struct joined *j, uint32_t number)
{
    if (!joined_has_join(j))
        return dict_has(j->keys, number);
    return joined_text(j, number).len > 0;
}

struct bytes joined_text(const struct joined *j, uint32_t number)
{
    if (!joined_has_join(j))
        return dict_text(j->keys, number);
    return is_of_type(j, CELL_ENUM) ? lookup_value_text(j->reader.column, number)
                                    : join_row_value(&j->reader, number).text;
}

bool joined_repeats(const struct joined *j)
{
    return is_of_type(j, CELL_TEXT);
}

uint32_t joined_find(const struct joined *j, struct bytes text)
{
    assert(!joined_repeats(j));
    if (!joined_has_join(j))
        return dict_find(j->keys, text);
    return is_of_type(j, CELL_ENUM) ? lookup_value_find(j->reader.column, text)
                                    : lookup_find(j->reader.table, text);
}

/* --- a new version --- */

struct search {
    const struct dict *keys;
    uint32_t n_changed;
    struct buf *found; /* NULL: the first known key ends it */
};

static bool is_known(void *ctx, struct bytes key)
{
    struct search *s = ctx;
    const uint32_t value = dict_find(s->keys, key) + 1;
    if (value && s->found)
        buf_put(s->found, &value, sizeof value);
    return ++s->n_changed > CHANGED_KEYS_MAX || (value && !s->found);
}

static bool is_comparable(const struct table_change *t, struct expr_join join)
{
    return join.column && lookup_numbering(lookup_table(t->was, join.table->id)) ==
                              lookup_numbering(lookup_table(t->now, join.table->id));
}

bool table_change_list(const struct table_change *t, struct expr_join join, const struct dict *keys,
                       struct buf *out)
{
    return is_comparable(t, join) && !lookup_any_change(t->was, t->now, join.column, is_known,
                                                        &(struct search){keys, 0, out});
}

bool table_change_affects(struct table_change *t, struct expr_join join, const struct dict *keys)
{
    if (join_stamp(t->was, join) == join_stamp(t->now, join))
        return false;
    if (!keys || !is_comparable(t, join))
        return true;
    for (size_t i = 0; i < t->n_verdicts; i++) {
        if (t->verdicts[i].column == join.column && t->verdicts[i].keys == keys)
            return t->verdicts[i].differs;
    }
    const bool differs =
        lookup_any_change(t->was, t->now, join.column, is_known, &(struct search){keys, 0, NULL});
    if (t->n_verdicts < sizeof t->verdicts / sizeof *t->verdicts) {
        t->verdicts[t->n_verdicts].column = join.column;
        t->verdicts[t->n_verdicts].keys = keys;
        t->verdicts[t->n_verdicts++].differs = differs;
    }
    return differs;
}
