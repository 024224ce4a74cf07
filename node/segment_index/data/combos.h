/* Numbers the combinations of the values of some enum fields. A combination is a tuple of value
 * numbers + 1, with 0 where a field is absent. Without fields, the only combination is 0. */
#ifndef SEGMENT_INDEX_COMBOS_H
#define SEGMENT_INDEX_COMBOS_H

#include "mem.h"

/* UNSEEN: a sweep has not met it in a row so far. FREE: its number may be given again. */
enum combo_mark { COMBO_USED, COMBO_UNSEEN, COMBO_FREE };

/* Set `first` and `width`, and zero the rest. */
struct combos {
    uint32_t *tuples; /* n * width */
    uint8_t *marks;   /* enum combo_mark */
    uint32_t *slots;  /* combination + 1; 0: empty */
    uint32_t n_slots;
    uint32_t n, cap;
    uint32_t n_unseen;
    uint32_t first_free;  /* none below it is */
    uint8_t first, width; /* its fields, by their places among the event's enums */
};

/* The number of a combination, created if new. `values` has one for each of the event's enums. */
uint32_t combos_find_or_add(struct mem *m, struct combos *c, const uint32_t *values);
/* Appends a free number, as a file has it. It is given again after combos_reuse. */
void combos_skip(struct mem *m, struct combos *c);
/* Likewise, its number is given again after combos_reuse. */
void combos_free(struct combos *c, uint32_t combo);
void combos_reuse(struct combos *c);
size_t combos_bytes(const struct combos *c);
void combos_close(struct mem *m, struct combos *c);

/* The value of one of its fields. A damaged file may give any number as a row's combination. */
static inline uint32_t combos_value(const struct combos *c, uint32_t combo, uint32_t place)
{
    return combo < c->n ? c->tuples[(size_t)combo * c->width + place - c->first] : 0;
}

static inline void combos_see(struct combos *c, uint32_t combo)
{
    if (c->n_unseen > 0 && combo < c->n && c->marks[combo] == COMBO_UNSEEN) {
        c->marks[combo] = COMBO_USED;
        c->n_unseen--;
    }
}

#endif
