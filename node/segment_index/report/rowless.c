#include "rowless.h"

#include <base/hash.h>

/* Far more than are sent, because corrections may cancel some. The memo forgets none of so many. */
enum { KEYS_MAX = 1 << 16 };

const struct measure *rowless_join(const struct report_key *key)
{
    const struct measure *m = key->measure;
    while (m && m->kind == MEASURE_COMPUTED)
        m = m->operands[0];
    return m && m->kind == MEASURE_JOIN ? m : NULL;
}

void rowless_note(struct rowless *r, const struct join_reader *reader, struct bytes key,
                  int64_t count)
{
    if (r->n == KEYS_MAX || lookup_is_described(reader->table, lookup_place(reader->table, key)))
        return;
    const uint64_t hash = hash64_seed(key, reader->join.table->id);
    if (!r->keys)
        r->keys = arena_alloc(r->arena, KEYS_MAX * sizeof *r->keys);
    uint32_t *place = r->keys ? memo_place(&r->places, hash, r->arena) : NULL;
    r->is_out_of_memory |= !place;
    if (place && !*place) {
        r->keys[r->n] = (struct rowless_key){hash, 0};
        *place = ++r->n;
    }
    if (place)
        r->keys[*place - 1].count += count;
}

bool rowless_share(const struct rowless *r, struct report_share *out)
{
    if (r->n > 0 && !(out->rowless = arena_alloc(r->arena, REPORT_ROWLESS_MAX * sizeof(uint64_t))))
        return false;
    for (uint32_t i = 0; i < r->n && out->n_rowless < REPORT_ROWLESS_MAX; i++) {
        if (r->keys[i].count > 0)
            out->rowless[out->n_rowless++] = r->keys[i].hash;
    }
    return !r->is_out_of_memory;
}
