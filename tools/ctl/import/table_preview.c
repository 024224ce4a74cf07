/* Shows a table's rows as they would come in. All is comments, so that the whole output of a guess
 * is a mapping file. */
#include "show.h"
#include "table_setup.h"

#include <importer/preview.h>

#include <inttypes.h>

enum { PREVIEW_LINES = 3 };

/* --- a row --- */

static void show_part(const char *label, const char *name, struct oneid_str text)
{
    (void)printf("  %s%s", label, name);
    show_text(stdout, text);
}

static void show_values(const char *label, const struct oneid_value *v, size_t n, const char *sign)
{
    for (size_t i = 0; i < n; i++) {
        show_part(label, v[i].name, oneid_str_of(sign));
        show_value(stdout, &v[i]);
    }
}

static void show_ids(const struct table *t, const struct oneid_event *e)
{
    struct arena arena = {0};
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->n_ids; id++) {
        struct bytes value;
        const char *problem = csv_identity_problem(t->map.schema, id, &arena, &value);
        show_part(id->ns, ":", (struct oneid_str){(const char *)value.data, value.len});
        if (problem)
            (void)printf(" (not linked: it %s)", problem);
    }
    arena_close(&arena);
}

static void show_earned(const struct table *t, const struct csv_event *row)
{
    struct oneid_value earned[EARN_RULES_MAX];
    const char *label = row->is_walk_in ? "once claimed, earns " : "earns ";
    for (size_t i = 0, n = table_foresees_points(t, row, earned); i < n; i++) {
        if (earned[i].type == ONEID_NULL)
            show_part(label, earned[i].name, oneid_str_of(" as the look-up tables decide"));
        else
            show_values(label, &earned[i], 1, "+=");
    }
}

static void show_event(const struct table *t, const struct csv_event *row)
{
    const struct oneid_event *e = &row->event;
    if (row->is_walk_in)
        (void)printf("  WALK-IN");
    show_ids(t, e);
    show_values("", e->traits, e->n_traits, "=");
    show_values("balance ", row->balances, row->n_balances, "=");
    show_values("", e->counters, e->n_counters, "+=");
    show_values("spends ", e->spends, e->n_spends, "=");
    show_earned(t, row);
    if (row->n_expiring > 0 || e->last_day.len > 0)
        show_part("last day ", "", row->last_day);
    if (e->grant_level.len > 0)
        show_part("grant ", "", e->grant_level);
    if (e->grant_until.len > 0)
        show_part("until ", "", e->grant_until);
    for (size_t i = 0; i < e->n_consents; i++) {
        const struct oneid_consent *c = &e->consents[i];
        show_part("consent ", c->name, oneid_str_of(c->is_given ? "=yes" : "=no"));
        if (c->at.len > 0)
            (void)printf(" (%.*s)", (int)c->at.len, c->at.data);
    }
    for (size_t i = 0; i < e->n_tags_add; i++)
        show_part("tag ", "+", e->tags_add[i]);
    for (size_t i = 0; i < e->n_tags_remove; i++)
        show_part("tag ", "-", e->tags_remove[i]);
    if (e->name)
        show_part("event ", "", oneid_str_of(e->name));
    show_values(".", e->fields, e->n_fields, "=");
    for (size_t i = 0; i < e->n_lines && i < PREVIEW_LINES; i++) {
        show_part("line", "", oneid_str_of(""));
        show_values(".", e->lines[i].fields, e->lines[i].n_fields, "=");
    }
    if (e->n_lines > PREVIEW_LINES)
        (void)printf("  and %zu more lines", e->n_lines - PREVIEW_LINES);
    show_values("refunded ", &row->refunded, row->refunded.name != NULL, "=");
    if (e->time.len)
        show_part("at ", "", e->time);
    if (e->source.len)
        show_part("from ", "", e->source);
    if (e->message_id.len)
        show_part("message ", "", e->message_id);
}

/* --- the rows --- */

static void show_row(void *table, uint64_t line, const struct csv_event *e,
                     const struct complaint *why)
{
    (void)printf("# line %" PRIu64 ":", line);
    if (!e)
        show_part("REFUSED: ", "", oneid_str_of(why->reason));
    else if (e->is_footer)
        (void)printf("  LEFT OUT: a row of totals, or a footer");
    else if (e->is_left_out)
        (void)printf("  LEFT OUT: the mapping says so, or it is a return that names no sale");
    else if (e->is_unpaid)
        (void)printf("  LEFT OUT: %s",
                     e->is_refund ? "the refund was not made" : "the order is not paid");
    else
        show_event(table, e);
    (void)printf("\n");
}

void table_show_preview(struct table *t)
{
    (void)printf("# The first rows, as they would come in:\n");
    struct preview_count n = table_preview(t, show_row, t);
    if (n.refused > 0)
        (void)printf("# %" PRIu64 " of %s%" PRIu64 " would be refused.\n", n.refused,
                     t->at_end ? "" : "the first ", n.checked);
}

/* --- notes --- */

void table_tell_unmapped(const struct table *t)
{
    for (size_t i = 0; i < t->head.n_cells; i++) {
        struct bytes name = t->head.cells[i];
        if (name.len == 0 || csv_is_mapped(&t->map, name) ||
            (t->items && csv_join_uses(t->join, i)) ||
            (t->envelope && envelope_joins_by(t->envelope, i)))
            continue;
        if (t->items && csv_join_item_column(t->join, i) > 0)
            complain("note: column %zu of the items is not in the mapping, and is left out",
                     csv_join_item_column(t->join, i));
        else if (t->envelope)
            complain("note: the column '%.*s' is not in the mapping, and is left out",
                     (int)name.len, (const char *)name.data);
        else
            complain("note: column %zu is not in the mapping, and is left out", i + 1);
    }
}

void table_tell_assumed_times(const struct table *t)
{
    for (size_t i = 0; t->envelope && i < t->head.n_cells; i++) {
        struct bytes name = t->head.cells[i];
        if (envelope_assumes_local(t->envelope, i))
            complain("note: a number is read as a DATETIME in the %s zone; if the column is "
                     "a BIGINT, add to the mapping: instants: [%.*s]",
                     t->map.zone ? "mapping's" : "cluster's", (int)name.len,
                     (const char *)name.data);
    }
}

/* Debezium names the primary key only in a message's key, which a file lacks. */
void table_tell_skipped_key(const struct table *t)
{
    if (!t->envelope || !t->is_guessed || t->map.event || column_map_find(&t->map, COLUMN_EVENT) ||
        column_map_find(&t->map, COLUMN_ADD))
        return;
    const char *key = envelope_primary_key(t->envelope);
    const struct column *c = csv_column_of(&t->map, bytes_of_str(key[0] ? key : "id"));
    if (c && c->role == COLUMN_SKIP)
        complain("note: the guess skips '%s', %sthe table's primary key. If orders name their "
                 "buyer by it, they will not meet these members; map it as in the orders, such "
                 "as 'id member'",
                 c->name, key[0] ? "" : "probably ");
}
