/* The values of an event's field, of which there may be millions. They need no sets, so their texts
 * lie in one array, and a value takes about 16 bytes beside its text. Readers use the functions of
 * dict.h. Numbers are reused, and any change may move all texts. */
#ifndef SEGMENT_INDEX_DICT_PACKED_H
#define SEGMENT_INDEX_DICT_PACKED_H

#include "mem.h"

#include <base/bytes.h>

struct dict;

enum { DICT_PACKED_LEN_BITS = 24, DICT_PACKED_LEN_MASK = (1 << DICT_PACKED_LEN_BITS) - 1 };

struct dict_packed {
    /* By number: the text's offset, and below it its length. A free number has the length
     * DICT_PACKED_LEN_MASK, and the next free one as its offset. */
    uint64_t *spans;
    uint8_t *texts;
    size_t len, room;          /* bytes of `texts` */
    size_t dropped;            /* those of them that no value has; they are zero */
    struct dict_table *tables; /* one at first; then 256, so that none takes long to grow */
    uint32_t n_tables;
};

/* `d` is zeroed, or has only been given to this function. */
uint32_t dict_packed_find_or_add(struct mem *m, struct dict *d, struct bytes text);
/* Forgets each value whose bit, at its number + 1, is not set in `used`. */
void dict_packed_keep(struct mem *m, struct dict *d, const uint64_t *used);
size_t dict_packed_bytes(const struct dict *d);

/* For dict.c. */
uint32_t dict_packed_find(const struct dict *d, struct bytes text);
void dict_packed_close(struct mem *m, struct dict *d);

static inline bool dict_packed_has(const struct dict_packed *p, uint32_t id)
{
    return (p->spans[id] & DICT_PACKED_LEN_MASK) != DICT_PACKED_LEN_MASK;
}
/* Empty for a free number. */
static inline struct bytes dict_packed_text(const struct dict_packed *p, uint32_t id)
{
    const uint64_t span = dict_packed_has(p, id) ? p->spans[id] : 0;
    return bytes_of(p->texts + (span >> DICT_PACKED_LEN_BITS), span & DICT_PACKED_LEN_MASK);
}

#endif
