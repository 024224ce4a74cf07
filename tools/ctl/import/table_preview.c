/* Shows a table's rows as they would come in. All is comments, so that the whole output of a guess
 * is a mapping file. */
#include "show.h"
#include "table.h"

#include <base/clock.h>
#include <base/iso_time.h>

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

enum { PREVIEW_ROWS = 10, PREVIEW_LINES = 3 };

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

static void show_event(const struct table *t, const struct csv_event *row)
{
    const struct oneid_event *e = &row->event;
    show_ids(t, e);
    show_values("", e->traits, e->n_traits, "=");
    show_values("balance ", row->balances, row->n_balances, "=");
    show_values("", e->counters, e->n_counters, "+=");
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
    for (size_t i = 0; i < e->n_ignored; i++)
        show_part("LEFT OUT: ", "", oneid_str_of(row->left_out[i].reason));
}

/* --- what the router will refuse; these return NULL, or the reason --- */

/* `text` is as csv_cell_time writes it. */
static const char *check_time(const struct table *t, struct oneid_str text)
{
    msec_t ms;
    if (text.len == 0)
        return NULL;
    if (!iso_time_parse(bytes_of_str_of(text), &ms))
        ms = strtoll(text.data, NULL, 10);
    if (ms < t->schema->config->earliest_ms)
        return "a time is before the schema's `earliest`; correct the cell";
    return ms > clock_wall_ms() + MSEC_PER_DAY
               ? "a time is more than a day from now; correct the cell, or dates:"
               : NULL;
}

static bool is_code(struct oneid_str text, const char *code)
{
    return text.len == CURRENCY_LEN && strncasecmp(text.data, code, CURRENCY_LEN) == 0;
}

static const char *check_currency(const struct schema *s, struct oneid_str text)
{
    if (is_code(text, "RMB") || bytes_equal(bytes_of_str_of(text), bytes_of_str("人民币")))
        text = oneid_str_of("CNY");
    bool is_known = !s->currency || is_code(text, s->currency);
    for (size_t i = 0; i < s->n_rates; i++)
        is_known |= is_code(text, s->rates[i].currency);
    return is_known ? NULL : "the schema has no rate for its currency; add one to `rates`";
}

static const char *check_event(const struct table *t, const struct oneid_event *e)
{
    const struct oneid_value *updated = oneid_find_value(e->fields, e->n_fields, "updated");
    const struct oneid_value *currency = oneid_find_value(e->fields, e->n_fields, "currency");
    const char *why = check_time(t, e->time);
    if (!why && updated && column_map_find(&t->map, COLUMN_UPDATED))
        why = check_time(t, updated->text);
    if (!why && currency && !oneid_find_value(e->fields, e->n_fields, "void"))
        why = check_currency(t->map.schema, currency->text);
    if (!why && e->message_id.len && schema_is_junk_message_id(bytes_of_str_of(e->message_id)))
        why = "its message id is rounded, or stands for a missing value";
    if (!why && e->n_ignored > 0 && t->schema->config->is_strict)
        why = "a trait cannot be read, and the schema is strict";
    return why;
}

/* --- the rows --- */

void table_preview(struct table *t)
{
    struct csv_row row;
    struct complaint why;
    const struct csv_event *e;
    enum csv_status status;
    uint64_t n = 0, refused = 0, shown = 0;
    (void)printf("# The first rows, as they would come in:\n");
    for (; (status = table_read(t, false, &row, &e, &why)) <= CSV_REFUSED; n++) {
        const char *reason = status == CSV_REFUSED ? why.reason
                             : e->is_unpaid        ? NULL
                                                   : check_event(t, &e->event);
        refused += reason != NULL;
        if (n >= PREVIEW_ROWS && (!reason || shown++ >= PREVIEW_ROWS))
            continue;
        (void)printf("# line %" PRIu64 ":", row.line);
        if (reason)
            show_part("REFUSED: ", "", oneid_str_of(reason));
        else if (e->is_unpaid)
            (void)printf("  LEFT OUT: %s",
                         e->is_refund ? "the refund was not made" : "the order is not paid");
        else
            show_event(t, e);
        (void)printf("\n");
    }
    if (refused > 0)
        (void)printf("# %" PRIu64 " of %s%" PRIu64 " would be refused.\n", refused,
                     t->at_end ? "" : "the first ", n);
    csv_events_rewind(t->events, t->csv);
    tally_close(&t->tally);
}
