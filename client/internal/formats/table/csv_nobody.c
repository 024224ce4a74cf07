/* Finds and refuses the rows that name no person. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <base/coded.h>
#include <cluster/walk_in.h>

#include <stdio.h>

const char *csv_identity_problem(const struct schema *s, const struct oneid_identity *id,
                                 struct arena *arena, struct bytes *normal)
{
    *normal = bytes_of(id->value.data, id->value.len);
    enum identity_verdict verdict =
        walk_in_is(*normal) ? IDENTITY_BLOCKED
                            : schema_normalize(schema_namespace_by_name(s, bytes_of_str(id->ns)),
                                               *normal, arena, normal);
    return verdict == IDENTITY_OK ? NULL : identity_verdict_text(verdict);
}

bool csv_names_somebody(struct csv_events *e)
{
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->out.event.n_ids; id++) {
        if (!csv_identity_problem(e->map->schema, id, &e->arena, &(struct bytes){0}))
            return true;
    }
    return false;
}

/* Such words may also be an article or a nickname. So they count only in place of the row's one
 * identity, or at the beginning of a row without any. */
bool csv_is_footer(const struct csv_events *e, const struct csv_row *row)
{
    bool has_footer = false;
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_cells; i++) {
        struct bytes text =
            csv_role_at(e, i) == COLUMN_ID ? csv_value(e, row, i) : bytes_of(NULL, 0);
        if (text.len > 0 && !csv_cell_is_footer(text))
            return false;
        has_footer |= text.len > 0;
    }
    struct bytes first = {0};
    for (size_t i = 0; i < row->n_cells && first.len == 0; i++)
        first = csv_cell_trim(row->cells[i]);
    /* Without a label's colon, it may be an article such as Colgate Total. */
    bool has_colon = false;
    for (size_t i = 0; !has_footer && i < first.len && !has_colon; i++) {
        struct bytes rest = bytes_of(first.data + i, first.len - i);
        has_colon = csv_cell_take(&rest, ":") || csv_cell_take(&rest, "：");
    }
    if (!has_footer && !(has_colon && csv_cell_is_footer(first)))
        return false;
    const size_t i = e->first_of[COLUMN_TIME];
    const struct bytes time = csv_first_value(e, row, i);
    return time.len == 0 || e->places[i].column->constant || csv_cell_is_footer(time);
}

/* Somebody may be called Sum. So a total is left out unasked only if it can be nobody's row. A
 * filler such as NA also stands in place of the time. */
bool csv_is_nobodys(const struct csv_events *e, const struct csv_row *row)
{
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_cells; i++) {
        struct bytes text =
            csv_role_at(e, i) == COLUMN_ID ? csv_value(e, row, i) : bytes_of(NULL, 0);
        if (text.len > 0 && !csv_cell_is_footer(text) && !csv_cell_is_total(text) &&
            !bytes_equal(text, csv_role_value(e, row, COLUMN_TIME)))
            return false;
    }
    return !row->next;
}

struct csv_event *csv_refuse_row(struct complaint *why, const char *reason)
{
    (void)snprintf(why->reason, sizeof why->reason, "%s", reason);
    return NULL;
}

static bool needs_escape(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] == '"' || text.data[i] == '\\')
            return true;
    }
    return false;
}

#define CSV_NO_IDENTITY CODED(row_lacks_identity, "no identity: ")
#define NO_IDS CSV_NO_IDENTITY CODED(id_columns_empty, "its id columns are empty")
#define LEAVE_OUT                                                                                  \
    CODED(leave_out_such_rows,                                                                     \
          "; to leave such rows out, add values: {\"%s\": {\"%.*s\": leave_out}}")

/* The reason may quote a word for a walk-in customer, because that is nobody's data. */
struct csv_event *csv_refuse_nobody(const struct csv_events *e, const struct csv_row *rows,
                                    struct complaint *why)
{
    why->kind = COMPLAINT_NO_IDENTITY;
    if (e->map->walk_ins && csv_receipt_has_buyer(e))
        return csv_refuse_row(why, CSV_NO_IDENTITY CODED(walk_in_has_buyer,
                                                         "its member is masked or invalid; correct "
                                                         "the cell, or empty it for a walk-in"));
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        const struct column *c = e->places[i].column;
        struct bytes word = csv_value(e, rows, i);
        if (csv_role_at(e, i) != COLUMN_ID || c->constant || !walk_in_is(word) ||
            column_value_find(c, word) || needs_escape(word) || needs_escape(bytes_of_str(c->name)))
            continue;
        if (snprintf(why->reason, sizeof why->reason,
                     CSV_NO_IDENTITY CODED(walk_in_customer,
                                           "its id columns name a walk-in customer") LEAVE_OUT,
                     c->name, (int)word.len, (const char *)word.data) < (int)sizeof why->reason)
            return NULL;
    }
    return csv_refuse_row(
        why, CSV_NO_IDENTITY CODED(walk_in_or_masked,
                                   "its id columns name a walk-in customer or a masked or "
                                   "invalid value; such a row belongs to nobody"));
}

/* A till writes dashes for a walk-in customer. Beside a second id column, they say less. */
struct csv_event *csv_refuse_empty(const struct csv_events *e, const struct csv_row *rows,
                                   struct complaint *why)
{
    size_t i = e->first_of[COLUMN_ID], n = 0;
    if (e->map->walk_ins) {
        why->kind = COMPLAINT_NO_IDENTITY;
        return csv_refuse_row(
            why, CSV_NO_IDENTITY CODED(walk_in_lacks_key,
                                       "an order without a member needs its number; fill it in"));
    }
    for (size_t k = i; k < e->n_places; k++)
        n += csv_role_at(e, k) == COLUMN_ID;
    struct bytes word = csv_cell_trim(rows->cells[i]);
    const char *name = e->places[i].column->name;
    why->kind = COMPLAINT_NO_IDENTITY;
    if (n == 1 && csv_cell_is_among(word, "-|--|—|–|/|") && !needs_escape(bytes_of_str(name)) &&
        snprintf(why->reason, sizeof why->reason, NO_IDS LEAVE_OUT, name, (int)word.len,
                 (const char *)word.data) < (int)sizeof why->reason)
        return NULL;
    return csv_refuse_row(why, NO_IDS);
}
