/* Makes a row's statements from its columns `consent`, `consent_at` and `optout`. In doubt, a no
 * gets the later time (docs/reference/csv-consent.md). */
#include "csv_cell.h"
#include "csv_internal.h"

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
        if (answer == CSV_ANSWER_NONE || answer == CSV_ANSWER_NO)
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
        return csv_refuse_cell(e, word, "expected yes or no; translate the word under 'values'",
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

static bool withdraws(struct csv_events *e, const struct csv_row *rows)
{
    const struct schema *s = e->map->schema;
    for (size_t i = 0; i < s->n_consents; i++) {
        const char *name = s->consents[i].name;
        struct bytes word = csv_first_value(e, rows, csv_place_of(e, COLUMN_CONSENT, name));
        if (csv_answer_of(COLUMN_CONSENT, word) == CSV_ANSWER_NO ||
            read_optouts(e, rows, name).is_made)
            return true;
    }
    return false;
}

void csv_consents_note_refusal(struct csv_events *e, const struct csv_row *rows,
                               struct complaint *why)
{
    static const char NOTE[] = CSV_LOST_OPTOUT;
    if (!withdraws(e, rows))
        return;
    size_t len = strnlen(why->reason, sizeof why->reason - sizeof NOTE);
    while (len > 0 && ((uint8_t)why->reason[len] & 0xC0) == 0x80) /* not within a character */
        len--;
    memcpy(why->reason + len, NOTE, sizeof NOTE);
}
