/* Forgets the combinations and texts that no row uses. The others keep their numbers if
 * row files have them. Without row files no gap is left, because release 0.2 would refuse it. */
#include "metric.h"

#include <string.h>

void metric_begin_marking(struct metric *x)
{
    struct metric_combos *c = &x->combos;
    c->n_unseen = 0;
    for (uint32_t i = 0; i < c->n; i++) {
        if (c->marks[i] != COMBO_FREE) {
            c->marks[i] = COMBO_UNSEEN;
            c->n_unseen++;
        }
    }
}

void metric_mark_chunk(struct metric *x, uint32_t chunk)
{
    if (chunk >= x->n_chunks)
        return;
    const struct metric_chunk *c = &x->chunks[chunk];
    for (uint32_t k = 0; k < c->n && x->combos.n_unseen > 0; k++) {
        const struct metric_block *b = &c->blocks[k];
        for (uint32_t i = 0; i < b->n; i++) {
            if (!metric_is_gone(b, metric_positions(b)[i]))
                metric_combo_seen(&x->combos, metric_combo_below(b, i, x->combos.n));
        }
    }
}

static void keep_used_values(struct mem *m, struct metric *x, uint32_t field)
{
    struct dict old = x->values[field];
    x->values[field] = (struct dict){0};
    for (size_t i = 0; i < x->combos.n; i++) {
        uint32_t *value = &x->combos.tuples[i * x->n_enums + field];
        if (*value)
            *value = 1 + dict_find_or_add(m, &x->values[field], dict_text(&old, *value - 1));
    }
    dict_close(m, &old);
}

static bool is_all_in_ram(const struct metric *x)
{
    for (uint32_t i = 0; i < x->n_chunks; i++) {
        if (x->chunks[i].is_sealed || metric_chunk_bytes(&x->chunks[i], true) > 0)
            return false;
    }
    return true;
}

static void close_gaps(struct mem *m, struct metric *x)
{
    struct metric_combos *c = &x->combos;
    const size_t size = x->n_enums * sizeof *c->tuples, old_n = c->n;
    uint32_t *numbers = mem_resize_zero(m, NULL, 0, old_n * sizeof *numbers);
    c->n = 0;
    for (size_t i = 0; i < old_n; i++) {
        if (c->marks[i] == COMBO_FREE)
            continue;
        memmove(c->tuples + (size_t)c->n * x->n_enums, c->tuples + i * x->n_enums, size);
        c->marks[c->n] = COMBO_USED;
        numbers[i] = c->n++;
    }
    for (uint32_t i = 0; i < x->n_chunks; i++)
        metric_chunk_renumber(&x->chunks[i], numbers, (uint32_t)old_n);
    (void)mem_resize(m, numbers, old_n * sizeof *numbers, 0);
}

void metric_drop_unused(struct mem *m, struct metric *x)
{
    struct metric_combos *c = &x->combos;
    if (c->n_unseen == 0)
        return;
    for (size_t i = 0; i < c->n; i++) {
        if (c->marks[i] == COMBO_UNSEEN) {
            c->marks[i] = COMBO_FREE;
            memset(c->tuples + i * x->n_enums, 0, x->n_enums * sizeof *c->tuples);
        }
    }
    c->n_unseen = c->first_free = 0;
    if (is_all_in_ram(x))
        close_gaps(m, x);
    for (uint32_t field = 0; field < x->n_enums; field++)
        keep_used_values(m, x, field);
    metric_rehash_combos(m, x, c->n_slots);
}
