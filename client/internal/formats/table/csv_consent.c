/* Makes a row's statements from its columns `consent`, `consent_at` and `optout`. In doubt, a no
 * gets the later time (docs/reference/csv-mapping.md#consent-and-opt-outs). */
#include "csv_cell.h"
#include "csv_internal.h"
#include "csv_sheet.h"

#include <base/coded.h>
#include <formats/csv_look.h>
#include <formats/value.h>

struct statement {
    bool is_made;
    struct oneid_str at; /* empty: undated */
};

static int64_t last_second(struct oneid_str at)
{
    bool is_day = at.len == strlen("2024-01-31");
    return csv_look_seconds(bytes_of_str_of(at)) + (is_day ? 86399 : 0);
}

/* Of several times, the latest counts. Sent as a bare day, a no also beats that day's yes. */
static void withdraw(struct statement *no, struct oneid_str at)
{
    struct bytes text = bytes_of_str_of(at);
    (void)csv_cell_take_last(&text, "T00:00:00");
    at.len = text.len;
    no->is_made = true;
    if (last_second(at) > last_second(no->at))
        no->at = at;
}

static bool is_uncomputed(struct bytes text)
{
    return bytes_equal(text, bytes_of_str(SHEET_NO_RESULT));
}

static struct statement read_optouts(struct csv_events *e, const struct csv_row *rows,
                                     const char *name)
{
    struct statement no = {0};
    for (size_t i = e->first_of[COLUMN_OPTOUT]; i < e->n_places; i++) {
        if (csv_role_at(e, i) != COLUMN_OPTOUT || strcmp(e->places[i].column->target, name) != 0)
            continue;
        struct bytes text = csv_first_value(e, rows, i);
        enum csv_answer answer = csv_answer_of(COLUMN_OPTOUT, text);
        struct oneid_str at;
        if (answer == CSV_ANSWER_NONE || answer == CSV_ANSWER_NO || is_uncomputed(text))
            continue;
        bool is_word = csv_read_optional_time(e, text, false, &at) != NULL;
        if (is_word || at.len > 0)
            withdraw(&no, at);
    }
    return no;
}

static void put(struct csv_events *e, const char *name, bool is_given, struct oneid_str at)
{
    struct oneid_consent c = {.name = name, .is_given = is_given, .at = at};
    buf_put(&e->consents, &c, sizeof c);
}

/* No unreadable cell of a consent holds up its withdrawal. */
static bool read_consent(struct csv_events *e, const struct csv_row *rows, const char *name,
                         struct complaint *why)
{
    if (rows->before && csv_update_skips_consent(e, rows, name))
        return true;
    size_t word = csv_place_of(e, COLUMN_CONSENT, name),
           time = csv_place_of(e, COLUMN_CONSENT_AT, name);
    enum csv_answer answer = csv_answer_of(COLUMN_CONSENT, csv_first_value(e, rows, word));
    struct statement no = read_optouts(e, rows, name);
    struct oneid_str at;
    const char *bad_time = csv_read_optional_time(e, csv_first_value(e, rows, time), false, &at);
    bool is_as_of_now = no.is_made && no.at.len == 0;
    if (answer == CSV_ANSWER_NO && !is_as_of_now)
        withdraw(&no, at);
    if (no.is_made)
        put(e, name, false, no.at);
    else if (answer == CSV_ANSWER_UNKNOWN)
        return csv_refuse_cell(
            e, word,
            CODED(consent_cell_unclear, "expected yes or no; translate the word under 'values'"),
            why);
    else if (answer == CSV_ANSWER_YES && bad_time)
        return csv_refuse_cell(e, time, bad_time, why);
    if (answer == CSV_ANSWER_YES && (!no.is_made || (at.len > 0 && !is_as_of_now)))
        put(e, name, true, at);
    return true;
}

bool csv_consents_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    const struct schema *s = e->map->schema;
    e->consents.len = 0;
    for (size_t i = 0; i < s->n_consents; i++) {
        if (!read_consent(e, rows, s->consents[i].name, why))
            return false;
    }
    e->out.event.consents = (const void *)e->consents.data;
    e->out.event.n_consents = e->consents.len / sizeof *e->out.event.consents;
    return true;
}

/* --- rows that are refused or left out --- */

static size_t read_noes(struct csv_events *e, const struct csv_row *rows)
{
    const struct schema *s = e->map->schema;
    size_t n = 0;
    e->consents.len = 0;
    for (size_t i = 0; i < s->n_consents; i++)
        (void)read_consent(e, rows, s->consents[i].name, &(struct complaint){0});
    struct oneid_consent *all = (void *)e->consents.data;
    for (size_t i = 0; i < e->consents.len / sizeof *all; i++) {
        if (!all[i].is_given)
            all[n++] = all[i];
    }
    return n;
}

/* Lower is stronger. The row's order may never come in, and a device may be shared. */
static uint64_t rank_of(const struct csv_events *e, const char *name)
{
    const struct schema_namespace *ns =
        schema_namespace_by_name(e->map->schema, bytes_of_str(name));
    const struct column *key = e->map->implied_key;
    bool is_weak = !ns->bridges || (key && key->ns == ns) || strcmp(name, "order") == 0;
    return (uint64_t)is_weak << 32 | ns->priority;
}

static void add_identity(struct csv_events *e, struct oneid_identity id)
{
    struct bytes text = bytes_of_str_of(id.value);
    if (e->out.event.n_ids == EVENT_IDENTITIES_MAX || is_uncomputed(text) ||
        csv_cell_is_total(text) || csv_cell_is_footer(text) ||
        csv_identity_problem(e->map->schema, &id, &e->arena, &(struct bytes){0}))
        return;
    size_t at = e->out.event.n_ids++;
    for (; at > 0 && rank_of(e, e->ids[at - 1].ns) > rank_of(e, id.ns); at--)
        e->ids[at] = e->ids[at - 1];
    e->ids[at] = id;
}

static void read_identities(struct csv_events *e, const struct csv_row *rows)
{
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        struct bytes text = csv_first_value(e, rows, i);
        struct oneid_value v = {0};
        if (csv_role_at(e, i) != COLUMN_ID || text.len == 0)
            continue;
        if (!e->map->is_verbatim)
            text = csv_cell_digits(text, e->map->notation.decimal, &e->arena);
        (void)csv_list_split(e->map, NULL, text, &e->arena, &v);
        for (size_t k = 0; k < v.n_list; k++)
            add_identity(e, (struct oneid_identity){e->places[i].column->ns->name, v.list[k]});
    }
}

const struct oneid_event *csv_events_read_opt_out(struct csv_events *e, const struct csv_row *rows)
{
    size_t n = e->has_consents && !envelope_is_gone(rows) ? read_noes(e, rows) : 0;
    if (n == 0)
        return NULL;
    struct bytes source = csv_role_value(e, rows, COLUMN_SOURCE);
    if (source.len == 0 || source.len > SOURCE_MAX_LEN)
        source = bytes_of_str(e->map->source);
    e->out.event = (struct oneid_event){.size = sizeof e->out.event,
                                        .ids = e->ids,
                                        .source = {(const char *)source.data, source.len},
                                        .consents = (const void *)e->consents.data,
                                        .n_consents = n};
    read_identities(e, rows);
    return e->out.event.n_ids == 0 && csv_is_total(rows) ? NULL : &e->out.event;
}

bool csv_events_has_id_cell(const struct csv_events *e, const struct csv_row *rows)
{
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        if (csv_role_at(e, i) == COLUMN_ID && csv_first_value(e, rows, i).len > 0)
            return true;
    }
    return false;
}

const struct oneid_identity *csv_events_read_strongest(struct csv_events *e,
                                                       const struct csv_row *rows)
{
    e->out.event = (struct oneid_event){.size = sizeof e->out.event, .ids = e->ids};
    read_identities(e, rows);
    return e->out.event.n_ids > 0 ? e->ids : NULL;
}

const struct oneid_event *csv_events_salvage_opt_out(struct csv_events *e,
                                                     const struct csv_row *rows)
{
    static const struct oneid_event UNREADABLE = {.size = sizeof UNREADABLE};
    if (!e->has_consents || rows->is_footer)
        return NULL;
    bool is_order = e->given.first && e->given.first->line == rows->line;
    return is_order ? csv_events_read_opt_out(e, rows) : &UNREADABLE;
}

void csv_consents_note_refusal(struct csv_events *e, const struct csv_row *rows,
                               struct complaint *why)
{
    static const char NOTE[] = CODED(opt_out_lost, ". Its opt-out has not counted");
    const struct oneid_event *no = csv_events_read_opt_out(e, rows);
    if (!no || no->n_ids > 0)
        return;
    size_t len = strnlen(why->reason, sizeof why->reason - sizeof NOTE);
    while (len > 0 && ((uint8_t)why->reason[len] & 0xC0) == 0x80) /* not within a character */
        len--;
    complaint_begin_note(why, len);
    memcpy(why->reason + len, NOTE, sizeof NOTE);
}
