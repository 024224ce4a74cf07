#include <importer/preview.h>

#include <base/coded.h>
#include <base/clock.h>
#include <base/iso_time.h>
#include <formats/csv_look.h>
#include <formats/value.h>

#include <stdlib.h>

enum { PREVIEW_ROWS = 10 };

/* --- what the router will refuse; these return NULL, or the reason --- */

/* `text` is as csv_cell_time writes it. */
static const char *check_time(const struct table *t, struct oneid_str text)
{
    msec_t ms;
    msec_t about = csv_look_seconds(bytes_of_str_of(text)) * 1000; /* whatever its zone */
    if (text.len == 0 ||
        (about - MSEC_PER_DAY > t->schema->config->earliest_ms && about < clock_wall_ms()))
        return NULL;
    if (!iso_time_parse(bytes_of_str_of(text), &ms))
        ms = strtoll(text.data, NULL, 10);
    if (ms < t->schema->config->earliest_ms)
        return CODED(row_time_too_early,
                     "a time is before the schema's `earliest`; correct the cell");
    return ms > clock_wall_ms() + MSEC_PER_DAY
               ? CODED(row_time_in_future,
                       "a time is more than a day from now; correct the cell, or dates:")
               : NULL;
}

static const char *check_event(const struct table *t, const struct oneid_event *e)
{
    const struct oneid_value *updated = oneid_find_value(e->fields, e->n_fields, "updated");
    const struct oneid_value *currency = oneid_find_value(e->fields, e->n_fields, "currency");
    const char *why = check_time(t, e->time);
    if (!why && updated && column_map_find(&t->map, COLUMN_UPDATED))
        why = check_time(t, updated->text);
    if (!why && currency && csv_rate_of(t->map.schema, bytes_of_str_of(currency->text)) == 0 &&
        (!oneid_find_value(e->fields, e->n_fields, "void") || e->n_lines > 0 ||
         oneid_find_value(e->fields, e->n_fields, "amount")))
        why = CODED(row_currency_lacks_rate,
                    "the schema has no rate for its currency; add one to `rates`");
    if (!why && e->message_id.len && schema_is_junk_message_id(bytes_of_str_of(e->message_id)))
        why =
            CODED(message_id_unusable, "its message id is rounded, or stands for a missing value");
    return why;
}

bool table_foresees_refusal(const struct table *t, const struct csv_event *e, struct complaint *why)
{
    const char *reason = e->is_unpaid ? NULL : check_event(t, &e->event);
    if (reason) {
        *why = (struct complaint){0};
        (void)snprintf(why->reason, sizeof why->reason, "%s", reason);
    }
    return reason != NULL;
}

/* --- the rows --- */

struct preview_count table_preview(struct table *t, preview_row_cb show, void *ctx)
{
    struct preview_count n = {0};
    struct csv_row row;
    struct complaint why;
    const struct csv_event *e = NULL;
    enum csv_status status;
    for (uint64_t later = 0; (status = table_read(t, false, &row, &e, &why)) <= CSV_REFUSED;) {
        bool is_refused = status == CSV_REFUSED || table_foresees_refusal(t, e, &why);
        n.refused += is_refused;
        if (n.checked++ < PREVIEW_ROWS || (is_refused && later++ < PREVIEW_ROWS))
            show(ctx, row.line, is_refused ? NULL : e, &why);
    }
    table_rewind(t);
    return n;
}
