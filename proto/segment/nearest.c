#include <segment/nearest.h>

#include "format.h"

#include <stdlib.h>

/* --- the rows that take part --- */

static bool is_on_earth(int64_t lat, int64_t lon)
{
    const int64_t right_angle = INT64_C(90) * DECIMAL_ONE;
    return lat >= -right_angle && lat <= right_angle && lon >= -2 * right_angle &&
           lon <= 2 * right_angle;
}

static bool row_passes(const struct measure *m, const struct lookup *v, uint32_t row)
{
    for (size_t i = 0; i < m->events.n_wheres; i++) {
        const struct join_reader r = join_open(v, m->events.wheres[i].join);
        const struct measure_value value = join_row_value(&r, row);
        if (!where_passes(&m->events.wheres[i], &value))
            return false;
    }
    return true;
}

static int by_place(const void *a, const void *b)
{
    const struct near_spot *x = a, *y = b;
    return x->lat != y->lat ? (x->lat > y->lat) - (x->lat < y->lat)
                            : (x->lon > y->lon) - (x->lon < y->lon);
}

static bool has_lesser_key(const struct lookup_table *t, uint32_t row, uint32_t other)
{
    return bytes_compare(lookup_key(t, row), lookup_key(t, other)) < 0;
}

/* Of the rows at one place, only the one with the least key can ever win. */
static size_t find_spots(const struct measure *m, const struct lookup *v,
                         const struct lookup_table *t, struct near_spot *spots)
{
    const struct lookup_column *lats = lookup_column(t, m->join.table->lat);
    const struct lookup_column *lons = lookup_column(t, m->join.table->lon);
    size_t n = 0, kept = 0;
    for (uint32_t row = 0; row < lookup_places(t); row++) {
        int64_t lat = 0, lon = 0;
        if (lookup_number(lats, row, &lat) && lookup_number(lons, row, &lon) &&
            is_on_earth(lat, lon) && row_passes(m, v, row))
            spots[n++] = (struct near_spot){(int32_t)lat, (int32_t)lon, row};
    }
    qsort(spots, n, sizeof *spots, by_place);
    for (size_t i = 0; i < n; i++) {
        if (kept == 0 || by_place(&spots[i], &spots[kept - 1]) != 0)
            spots[kept++] = spots[i];
        else if (has_lesser_key(t, spots[i].row, spots[kept - 1].row))
            spots[kept - 1] = spots[i];
    }
    return kept;
}

struct naming {
    const struct lookup *version;
    struct buf text;
};

static bool add_stamp(void *ctx, struct expr_join join)
{
    struct naming *n = ctx;
    const uint64_t stamp = join_stamp(n->version, join);
    buf_put(&n->text, &stamp, sizeof stamp);
    return true;
}

bool nearest_open(const struct measure *m, const struct lookup *v, bool is_query,
                  struct arena *arena, struct nearest *out)
{
    const struct lookup_table *t = lookup_table(v, m->join.table->id);
    struct naming name = {.version = v};
    (void)measure_own_joins(m, add_stamp, &name);
    format_wheres(&name.text, m->events.wheres, m->events.n_wheres);
    *out = (struct nearest){t, near_tree_find(t, buf_bytes(&name.text)), m->number};
    struct near_spot *spots =
        out->tree ? NULL : malloc(((size_t)lookup_n_rows(t) + 1) * sizeof *spots);
    if (spots)
        out->tree = near_tree_make(t, buf_bytes(&name.text), spots, find_spots(m, v, t, spots),
                                   is_query, arena);
    free(spots);
    buf_free(&name.text);
    return out->tree != NULL;
}

/* --- one place --- */

/* A close call, which distance() decides. */
struct contest {
    const struct lookup_table *table;
    struct near_spot place;
    uint32_t row;   /* the winner so far */
    int64_t metres; /* its distance; before the first, the reach */
};

static void enter(void *ctx, const struct near_spot *spot)
{
    struct contest *c = ctx;
    const struct measure_value degrees[] = {
        value_of_millionths(c->place.lat), value_of_millionths(c->place.lon),
        value_of_millionths(spot->lat), value_of_millionths(spot->lon)};
    const struct measure_value km = value_apply(MEASURE_DISTANCE, degrees, 4, 0);
    const int64_t metres = value_shown(&km, AS_DECIMAL) / 1000;
    if (metres > c->metres || (metres == c->metres && c->row != LOOKUP_NONE &&
                               !has_lesser_key(c->table, spot->row, c->row)))
        return;
    c->row = spot->row;
    c->metres = metres;
}

uint32_t nearest_row(const struct nearest *n, int64_t lat, int64_t lon)
{
    if (!is_on_earth(lat, lon))
        return LOOKUP_NONE;
    const struct near_spot place = {.lat = (int32_t)lat, .lon = (int32_t)lon};
    const struct near_match match = near_closest(n->tree, place, n->metres);
    if (!match.spot || !match.is_close_call)
        return match.spot ? match.spot->row : LOOKUP_NONE;
    struct contest c = {n->table, place, LOOKUP_NONE, n->metres ? n->metres : INT64_MAX};
    near_rivals(n->tree, place, match.spot, enter, &c);
    return c.row;
}
