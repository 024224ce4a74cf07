/* The kinds of row in a shard's state, by name. kind_list.h explains the columns. */
#ifndef KINDS_H
#define KINDS_H

#include "kind_list.h"

#include <base/bytes.h>

#include <stdint.h>

/* The offset of a part's letter in its key. */
enum { KIND_PART_AT = 1 + 8 };

/* A kind's value is its letter. A part has its own letter in the second byte. */
#define KIND_PART(kind, letter) ((kind) | (letter) << 8)
#define KIND_VALUE_letter(letter) (letter)
#define KIND_VALUE_part(name, letter) KIND_PART(KIND_##name, letter)

#define KIND_VALUE(name, letter, ...) KIND_##name = KIND_VALUE_##letter,
enum kind { KIND_LIST(KIND_VALUE) };
#undef KIND_VALUE

/* Positions in the list. */
#define KIND_PLACE(name, ...) KIND_PLACE_##name,
enum { KIND_LIST(KIND_PLACE) KIND_COUNT };
#undef KIND_PLACE

struct kind_info {
    const char *name;
    enum kind kind;
    uint8_t letter; /* the first byte of its keys */
    enum kind_owner owner;
    uint32_t rules;
    enum kind_effect merge, unlink, undo, erase;
    enum kind_split split;
    enum kind_restore restore;
    enum kind_check check;
};
extern const struct kind_info KINDS[KIND_COUNT];

static inline bool kind_is_part(enum kind kind)
{
    return kind >> 8 != 0;
}

/* The key must not be empty. The result may be a kind that the list lacks. */
enum kind kind_of_key(struct bytes key);
/* KIND_COUNT: the list lacks it. */
size_t kind_place(enum kind kind);
/* The first byte of its keys, in static memory: the key of a single row, or a prefix for scans. */
struct bytes kind_key(enum kind kind);

#endif
