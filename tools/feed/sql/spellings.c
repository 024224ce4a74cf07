/* Finds keys that the database takes for one, because its collation ignores their case. */
#include "tracker.h"

#include "difference.h"

#include <base/hash.h>

#include <ctype.h>

/* The first spelling counts. A full disk also stops the full pass, which reports it. */
static bool has_other_case(struct tracker *t, const struct schema_namespace *ns, struct bytes cell)
{
    const struct oneid_identity id = {ns->name, {(const char *)cell.data, cell.len}};
    const uint32_t exact =
        (uint32_t)difference_digest(t->file.map.schema, &id, &t->shared->arena, &cell);
    uint64_t lower = ns->id;
    bool has_letter = false;
    for (size_t i = 0; exact && i < cell.len; i++) {
        lower = hash_u64(lower) + (uint64_t)tolower(cell.data[i]);
        has_letter |= isalpha(cell.data[i]) != 0;
    }
    for (const struct tracker *e = t - t->place; has_letter && e <= t; e++) {
        const uint64_t seen = tally_count(&e->work.spellings, lower);
        if (seen >> 32 > (e == t ? e->work.pass : e->work.ended_pass))
            return (uint32_t)seen != exact;
    }
    if (has_letter)
        (void)tally_raise(&t->work.spellings, lower, (t->work.pass + 1) << 32 | exact,
                          &(struct error){0});
    return false;
}

void tracker_check_case(struct tracker *t, const struct query_row *row)
{
    const struct csv_place *places = csv_events_places(t->file.events, &(size_t){0});
    for (size_t i = 0; i < t->paging.shape.n_columns; i++) {
        const struct column *c = places[i].column;
        if (t->paging.shape.columns[i].ignores_case && c && c->role == COLUMN_ID &&
            c->ns->normalize == NORMALIZE_NONE && !c->ns->hash && !c->ns->is_walk_in &&
            has_other_case(t, c->ns, query_row_cell(&t->file, row, i)))
            tracker_refuse(
                t, row->key,
                CODED(sql_case_differs,
                      "another row has an identity in another case of letters, which makes two "
                      "people; correct it, or select it from the members' table"));
    }
}
