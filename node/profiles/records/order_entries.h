/* The entries of a record: its sale, and each later change of its amount on that change's own day
 * (docs/reference/paid.md#closed-months). They add up to the amount that stands. No I/O. */
#ifndef PROFILES_ORDER_ENTRIES_H
#define PROFILES_ORDER_ENTRIES_H

#include "standing.h"

#define ENTRY_SALE "sale"
#define ENTRY_CORRECTION "correction"

struct order_entry {
    const char *kind;
    int32_t day;
    msec_t ts;
    decimal_t amount;    /* in the schema's currency */
    struct bytes fields; /* of the version whose enums it carries */
};
struct order_entries {
    struct order_entry *items;
    size_t n;
};

/* As if no version had come late (closing.h). The result lives in `arena`. */
struct order_entries order_entries_of(const struct standing *s, struct arena *arena);
bool order_entries_are_equal(struct order_entries a, struct order_entries b);

#endif
