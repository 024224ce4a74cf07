/* Compares a member's row with the one before its update, so that only the changed cells act. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <formats/value.h>

#include <assert.h>

static struct bytes value_before(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    return csv_value(e, &(struct csv_row){.cells = row->before, .n_cells = row->n_cells}, i);
}

static bool has_changed(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    return !bytes_equal(value_before(e, row, i), csv_value(e, row, i));
}

static bool had_value(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    const struct bytes before = value_before(e, row, i);
    return before.len > 0 && !csv_cell_is_no_value(before);
}

/* With a new value of a namespace such as `member`, the row may be another person's. */
static bool is_same_person(struct csv_events *e, const struct csv_row *row)
{
    bool shares_one = false;
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        if (csv_role_at(e, i) != COLUMN_ID || value_before(e, row, i).len == 0)
            continue;
        const struct schema_namespace *ns = e->places[i].column->ns;
        if (!has_changed(e, row, i))
            shares_one = true;
        else if (ns->limit == 1 && !ns->keeps_newest && csv_value(e, row, i).len > 0)
            return false;
    }
    return shares_one;
}

/* The next reading overwrites the event. Without memory, the identities stay where they are. */
static void keep_ids(struct csv_events *e, struct csv_row *row, const struct oneid_event *was)
{
    bool differs = false;
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++)
        differs |= csv_role_at(e, i) == COLUMN_ID && has_changed(e, row, i);
    struct oneid_identity *had = differs ? arena_alloc(&e->made, was->n_ids * sizeof *had) : NULL;
    for (size_t i = 0; had && i < was->n_ids; i++) {
        const struct bytes copy = arena_copy(&e->made, bytes_of_str_of(was->ids[i].value));
        had[row->n_had++] =
            (struct oneid_identity){was->ids[i].ns, {(const char *)copy.data, copy.len}};
    }
    row->had = had;
}

/* A row opens a balance only once. Whose points count after that, only the mapping can say. */
bool csv_update_compare(struct csv_events *e, struct csv_row *row, const struct csv_row *old,
                        struct complaint *why)
{
    if (row->next || old->next)
        return true;
    const struct csv_event *was = csv_events_read(e, old, &(struct complaint){0});
    row->before = old->cells;
    if (was && !was->is_unpaid)
        keep_ids(e, row, &was->event);
    if (!was || was->is_unpaid || !is_same_person(e, row))
        row->before = NULL;
    for (size_t i = e->first_of[COLUMN_BALANCE]; row->before && i < e->n_places; i++) {
        if (csv_role_at(e, i) != COLUMN_BALANCE || !had_value(e, row, i) ||
            !has_changed(e, row, i) ||
            column_map_accepts(e->map, "changed_balance", e->places[i].column->name))
            continue;
        return csv_refuse_cell(e, i,
                               CODED(envelope_balance_changed,
                                     "a balance counts only once; map the changes of points as "
                                     "'add', or add accept: {changed_balance COLUMN: yes}"),
                               why);
    }
    return true;
}

/* The elements of `list` that `other` lacks. False: out of memory. */
static bool subtract(struct csv_events *e, const struct oneid_value *list,
                     const struct oneid_value *other, struct oneid_value *out)
{
    struct oneid_str *kept = arena_alloc(&e->arena, (list->n_list + 1) * sizeof *kept);
    *out = (struct oneid_value){.name = list->name, .type = ONEID_LIST, .list = kept};
    for (size_t i = 0; kept && i < list->n_list; i++) {
        size_t k = 0;
        while (k < other->n_list &&
               !bytes_equal(bytes_of_str_of(list->list[i]), bytes_of_str_of(other->list[k])))
            k++;
        if (k == other->n_list)
            kept[out->n_list++] = list->list[i];
    }
    return kept != NULL;
}

/* Other senders may have added elements to the set, or removed some. */
static bool put_list_changes(struct csv_events *e, const struct csv_row *row, size_t i,
                             size_t traits_len)
{
    const struct column *c = e->places[i].column;
    struct oneid_event *to = &e->out.event;
    struct oneid_value had = {.name = c->target}, has = had, lost, gained;
    if (!csv_list_split(e->map, c, value_before(e, row, i), &e->arena, &had) ||
        !csv_list_split(e->map, c, csv_value(e, row, i), &e->arena, &has) ||
        !subtract(e, &had, &has, &lost) || !subtract(e, &has, &had, &gained))
        return false;
    if (c->role == COLUMN_TAGS) {
        buf_put(&e->tags_remove, lost.list, lost.n_list * sizeof *lost.list);
        return true;
    }
    const bool is_read = e->traits.len > traits_len;
    e->traits.len = traits_len;
    buf_put(&e->traits, &gained, is_read && gained.n_list > 0 ? sizeof gained : 0);
    if (to->n_traits_remove == 0)
        to->traits_remove = e->removed = arena_alloc(&e->arena, e->n_places * sizeof lost);
    if (e->removed && lost.n_list > 0)
        e->removed[to->n_traits_remove++] = lost;
    return e->removed != NULL;
}

bool csv_update_put_losses(struct csv_events *e, const struct csv_row *row, size_t i,
                           size_t traits_len)
{
    const struct column *c = e->places[i].column;
    const struct oneid_value none = {.name = c->target, .type = ONEID_NULL};
    const struct oneid_str tag = oneid_str_of(c->target);
    if (column_is_list(c))
        return put_list_changes(e, row, i, traits_len);
    if (c->role == COLUMN_TRAIT && e->traits.len == traits_len && had_value(e, row, i))
        buf_put(&e->traits, &none, sizeof none);
    if (c->role == COLUMN_TAG && csv_value(e, row, i).len == 0 &&
        csv_cell_is_among(value_before(e, row, i), CSV_YES CSV_SUBSCRIBED))
        buf_put(&e->tags_remove, &tag, sizeof tag);
    return true;
}

bool csv_update_skips(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    enum column_role role = csv_role_at(e, i);
    if (role != COLUMN_TRAIT && role != COLUMN_TAG && role != COLUMN_TAGS && role != COLUMN_GRANT)
        return false;
    size_t calendar = csv_place_of(e, COLUMN_CALENDAR, e->places[i].column->target);
    return !has_changed(e, row, i) && !(calendar < e->n_places && has_changed(e, row, calendar));
}

bool csv_update_skips_consent(const struct csv_events *e, const struct csv_row *row,
                              const char *name)
{
    for (size_t i = 0; i < e->n_places; i++) {
        if (column_role_is_of_consent(csv_role_at(e, i)) &&
            strcmp(e->places[i].column->target, name) == 0 && has_changed(e, row, i))
            return false;
    }
    return true;
}

void csv_update_put_current(struct csv_events *e, const struct csv_row *row, size_t i,
                            size_t first_id)
{
    struct oneid_event *to = &e->out.event;
    bool is_news = row->before && has_changed(e, row, i), has_value = first_id < to->n_ids;
    if (envelope_is_gone(row) || (!is_news && (!has_value || row->before)))
        return;
    assert(to->n_current < COLUMN_CURRENT_MAX);
    to->current = e->current;
    e->current[to->n_current++] =
        has_value ? e->ids[first_id] : (struct oneid_identity){.ns = e->places[i].column->ns->name};
}
