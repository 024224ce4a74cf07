/* The values of a dictionary, or what a look-up table has for them (docs/internals/tables.md).
 * Valid while its reader is inside the gate, and until the core gets another version. */
#ifndef SEGMENT_INDEX_JOINED_H
#define SEGMENT_INDEX_JOINED_H

#include "dict.h"

#include <segment/joined.h>

struct table_versions {
    const struct lookup *read;
    const struct lookup *own; /* the core's. NULL: no key's place is remembered */
};

struct joined {
    const struct dict *keys;        /* may be NULL with a join */
    struct join_reader reader;      /* zeroed without a join */
    const struct lookup_table *own; /* that `keys->places` are of; NULL: they are not used */
};

/* `join.table` may be NULL. Any reader. It takes no time, unless the table has changed. */
struct joined joined_open(struct table_versions v, const struct dict *keys, struct expr_join join);

static inline bool joined_has_join(const struct joined *j)
{
    return j->reader.join.table != NULL;
}
/* Do both always give the same values? */
bool joined_equal(const struct joined *a, const struct joined *b);

/* --- from a key's number; only with a join --- */

uint32_t joined_look_up(const struct joined *j, uint32_t key);
/* As lookup_place. */
static inline uint32_t joined_place(const struct joined *j, uint32_t key)
{
    const struct dict_places *p = j->own ? j->keys->places : NULL;
    const uint32_t known = p && key < p->n ? __atomic_load_n(&p->at[key], __ATOMIC_RELAXED) : 0;
    return __builtin_expect(known != 0, 1) ? known - DICT_PLACE_FIRST : joined_look_up(j, key);
}
static inline struct measure_value joined_value(const struct joined *j, uint32_t key)
{
    return join_row_value(&j->reader, joined_place(j, key));
}
/* The number of a row's text, or a number column's value. False: it has none. */
bool joined_at(const struct joined *j, uint32_t place, int64_t *out);

/* --- numbered texts: the keys, an enum column's values, or else the rows --- */

/* Turns numbers of keys into numbers of texts. Both are as in a tuple: one more, and 0 for none. */
void joined_translate(const struct joined *j, uint32_t *values, size_t n);
/* All numbers are below this. */
uint32_t joined_n(const struct joined *j);
/* False: no key can have this number. */
bool joined_has(const struct joined *j, uint32_t number);
struct bytes joined_text(const struct joined *j, uint32_t number);
/* True for a text column, in which two numbers may stand for one text. */
bool joined_repeats(const struct joined *j);
/* DICT_NONE: no number has the text. Not if joined_repeats. */
uint32_t joined_find(const struct joined *j, struct bytes text);

/* --- a new version --- */

/* Set both versions, and zero the rest. */
struct table_change {
    const struct lookup *was, *now;
    size_t n_verdicts;
    struct {
        const struct schema_column *column;
        const struct dict *keys;
        bool differs;
    } verdicts[32];
};
/* False: the join gives each of `keys` the value that it gave before, under the same number. NULL
 * stands for all keys. True may be wrong, where finding out would take long. */
bool table_change_affects(struct table_change *t, struct expr_join join, const struct dict *keys);
/* Appends the keys that it affects, as numbers in a tuple. False: they may be all. */
bool table_change_list(const struct table_change *t, struct expr_join join, const struct dict *keys,
                       struct buf *out);

#endif
