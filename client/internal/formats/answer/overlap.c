#include <formats/overlap.h>

#include <formats/segments.h>

static bool is_saved(const struct oneid_catalogue *c, const char *name)
{
    for (size_t i = 0; i < c->n_segments; i++) {
        if (bytes_equal(bytes_of_str_of(c->segments[i]->name), bytes_of_str(name)))
            return true;
    }
    return false;
}

static void put_named(struct buf *out, const char *name)
{
    buf_put(out, "segment(\"", 9);
    for (const char *p = name; *p; p++) {
        if (*p == '"' || *p == '\\')
            buf_put_u8(out, '\\');
        buf_put_u8(out, (uint8_t)*p);
    }
    buf_put(out, "\")", 3);
}

void overlap_resolve(struct overlap *v, const char *const *given, size_t n,
                     const struct oneid_catalogue *saved)
{
    v->n = n;
    for (size_t i = 0; i < v->n; i++) {
        v->given[i] = v->exprs[i] = given[i];
        if (!is_saved(saved, v->given[i]))
            continue;
        put_named(&v->texts[i], v->given[i]);
        v->exprs[i] = (const char *)v->texts[i].data;
    }
}

void overlap_close(struct overlap *v)
{
    for (size_t i = 0; i < v->n; i++)
        buf_free(&v->texts[i]);
}

uint64_t overlap_at_least(const struct oneid_combos *c, size_t mask)
{
    uint64_t n = 0;
    for (size_t m = 0; m < c->n_combos; m++)
        n += (m & mask) == mask ? c->members[m] : 0;
    return n;
}

void overlap_emit(struct emit *e, const char *const *given, size_t n, const struct oneid_result *r)
{
    const struct oneid_combos *c = oneid_result_combos(r);
    emit_object(e, NULL);
    emit_strings(e, "segments", given, n);
    emit_array(e, "regions");
    for (size_t mask = 1; mask < c->n_combos; mask++) {
        emit_object(e, NULL);
        emit_array(e, "in");
        for (size_t i = 0; i < n; i++) {
            if (mask >> i & 1)
                emit_string(e, NULL, given[i]);
        }
        emit_end(e);
        emit_unsigned(e, "exactly", c->members[mask]);
        emit_unsigned(e, "at_least", overlap_at_least(c, mask));
        emit_end(e);
    }
    emit_end(e);
    emit_unsigned(e, "none", c->members[0]);
    emit_unsigned(e, "population", result_totals(r).population);
    emit_bool(e, "partial", oneid_result_is_partial(r));
    emit_unsigned(e, "in_flight_merges", result_totals(r).in_flight_merges);
    segments_emit_notes(e, r);
    emit_end(e);
}
