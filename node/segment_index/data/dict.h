/* The values of one trait (or all tags, or all channels): maps a text to a small number and to the
 * set of members that have it. The owner calls dict_drop when a set becomes empty. Numbers are
 * reused. The values of an event's field have no sets, and are packed (dict_packed.h). */
#ifndef SEGMENT_INDEX_DICT_H
#define SEGMENT_INDEX_DICT_H

#include "dict_packed.h"
#include "set.h"

#include <base/bytes.h>

#define DICT_NONE UINT32_MAX

struct dict_value {
    struct set set;
    uint8_t *text; /* NULL: the number is free, and `len` is the next free one */
    uint32_t len;
    uint32_t hash;
};

/* Where the values of a bound field or trait are in their table. Readers fill it (joined.c). */
enum { DICT_PLACE_NONE = 1, DICT_PLACE_FIRST = 2 };
struct dict_places {
    uint64_t numbering; /* of the table */
    uint32_t n_places;  /* that it had */
    uint32_t n;
    uint32_t at[]; /* by value: DICT_PLACE_FIRST + its place; 0: not looked up. Atomic */
};

struct dict {
    struct dict_places *places; /* NULL: no join has read it */
    struct dict_value *values;
    struct dict_packed *packed; /* in place of `values` and `slots` */
    uint32_t n, cap;            /* numbers allocated so far, including free ones */
    uint32_t used;
    uint32_t free_head; /* number + 1; 0: none */
    uint32_t *slots;    /* number + 1; 0: empty */
    uint32_t n_slots;   /* a power of two */
    uint64_t changes;   /* rises when a value comes or goes, which may move all sets */
};

/* DICT_NONE if absent. */
uint32_t dict_find(const struct dict *d, struct bytes text);
/* Labels are stored trimmed, but earlier releases kept their spaces. Finds both; returns how many.
 */
size_t dict_find_label(const struct dict *d, struct bytes text, uint32_t ids[2]);
uint32_t dict_find_or_add(struct mem *m, struct dict *d, struct bytes text);
/* Forgets a value; its set must be empty. */
void dict_drop(struct mem *m, struct dict *d, uint32_t id);
void dict_close(struct mem *m, struct dict *d);
/* Whoever frees a number calls this. */
static inline void dict_forget_place(struct dict *d, uint32_t id)
{
    if (d->places && id < d->places->n)
        d->places->at[id] = 0;
}
/* False: this number below `n` is free. */
static inline bool dict_has(const struct dict *d, uint32_t id)
{
    return d->packed ? dict_packed_has(d->packed, id) : d->values[id].text != NULL;
}
static inline struct bytes dict_text(const struct dict *d, uint32_t id)
{
    if (d->packed)
        return dict_packed_text(d->packed, id);
    return bytes_of(d->values[id].text, d->values[id].len);
}

#endif
