/* Writes a guess as a mapping file, with the notation that the cells prove. */
#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_list.h"

#include <base/coded.h>
#include <cluster/tables.h>
#include <formats/csv_level.h>
#include <formats/csv_look.h>
#include <formats/csv_zone_names.h>

#include <ctype.h>
#include <stdio.h>

/* --- notation --- */

/* Counts the cells that fit only one of two notations, and those that fit both differently. */
struct votes {
    size_t first, second, ambiguous;
};

static void vote(struct votes *v, bool fits_first, bool fits_second, bool differs)
{
    v->first += fits_first && !fits_second;
    v->second += fits_second && !fits_first;
    v->ambiguous += fits_first && fits_second && differs;
}

static const char *const LIST_SEPARATORS[] = {",", "|", "，", "、", "；", "/"};
enum { SEPARATORS = sizeof LIST_SEPARATORS / sizeof *LIST_SEPARATORS, SLASH = SEPARATORS - 1 };

struct survey {
    struct votes dates, decimal;
    bool has_serials;
    bool has_separator[SEPARATORS];
    bool parts_ids[SEPARATORS];
    bool is_text[SEPARATORS]; /* it is part of a value that a list would split */
};

static void survey_time(struct survey *s, struct bytes cell, bool is_date)
{
    char a[CSV_TIME_MAX] = "", b[CSV_TIME_MAX] = "";
    bool dmy = !csv_cell_time(cell, &(struct notation){.dates = DATES_DMY}, is_date, a);
    bool mdy = !csv_cell_time(cell, &(struct notation){.dates = DATES_MDY}, is_date, b);
    vote(&s->dates, dmy, mdy, strcmp(a, b) != 0);
    s->has_serials |=
        !dmy && !mdy && !csv_cell_time(cell, &(struct notation){.serial_dates = 1900}, is_date, a);
}

/* 12/31 proves an order as a whole date does. 12-31 proves none: it may be ISO 8601. */
static void survey_birthday(struct survey *s, struct bytes cell)
{
    enum { YEARLESS_MAX = 6 }; /* bytes of 31.12. */
    char dated[YEARLESS_MAX + sizeof "/2000"];
    if (cell.len > YEARLESS_MAX)
        return;
    bool is_iso = memchr(cell.data, '-', cell.len) &&
                  (cell.len < 3 || cell.data[2] != '-' || memcmp(cell.data, "12", 2) <= 0);
    (void)csv_cell_take_last(&cell, ".");
    (void)snprintf(dated, sizeof dated, "%.*s/2000", (int)cell.len, (const char *)cell.data);
    if (!is_iso)
        survey_time(s, bytes_of_str(dated), true);
}

static void survey_number(struct survey *s, struct bytes cell, bool is_whole)
{
    decimal_t a = 0, b = 0;
    if (is_whole && !csv_cell_whole(cell, &(struct notation){0}, &a) && a / DECIMAL_ONE >= 1000 &&
        !memchr(cell.data, '.', cell.len))
        return;
    bool point = !csv_cell_number(cell, &(struct notation){.decimal = '.'}, &a);
    bool comma = !csv_cell_number(cell, &(struct notation){.decimal = ','}, &b);
    vote(&s->decimal, point, comma, a != b);
}

static bool contains(struct bytes cell, const char *part)
{
    for (; cell.len > 0; cell = bytes_of(cell.data + 1, cell.len - 1)) {
        if (csv_cell_take(&cell, part))
            return true;
    }
    return false;
}

/* 母婴/奶粉 is one tag. */
static void survey_list(struct survey *s, struct bytes cell)
{
    for (size_t k = 0; k < SEPARATORS && !csv_list_is_quoted(cell); k++)
        *(k == SLASH ? &s->is_text[k] : &s->has_separator[k]) |= contains(cell, LIST_SEPARATORS[k]);
}

/* The halves of a card's number 2024/17 would each join strangers. */
static void survey_identity(struct guess *g, struct survey *s, const struct schema_namespace *ns,
                            struct bytes cell)
{
    for (size_t k = 0; k < SEPARATORS; k++) {
        if (!contains(cell, LIST_SEPARATORS[k]))
            continue;
        if (guess_has_form(ns))
            s->parts_ids[k] |= guess_is_list(g, ns, cell, LIST_SEPARATORS[k]);
        else
            s->is_text[k] = true;
    }
}

static bool has_cells(const struct column *c, enum cell_type type)
{
    return c->cell && c->cell->type == type;
}

/* No latitude is 31,230. */
static void survey_place(struct survey *s, struct bytes cell)
{
    vote(&s->decimal, memchr(cell.data, '.', cell.len), memchr(cell.data, ',', cell.len), false);
}

static bool is_number(const struct guess *g, const struct column *c)
{
    if (c->cell)
        return has_cells(c, CELL_NUMBER);
    if (c->trait)
        return c->trait->type == TRAIT_NUMBER || c->trait->type == TRAIT_COUNTER;
    if (column_role_is_money(c->role))
        return true;
    if (c->role == COLUMN_LINE)
        return schema_line_input(schema_event_by_id(g->schema, g->event->lines),
                                 bytes_of_str(c->target))
                   ->type == FIELD_NUMBER;
    for (size_t i = 0; c->role == COLUMN_FIELD && i < g->schema->n_events; i++) {
        const struct schema_field *f =
            schema_field_by_name(&g->schema->events[i], bytes_of_str(c->target));
        if (f && f->type == FIELD_NUMBER)
            return true;
    }
    return false;
}

bool guess_is_money(const struct guess *g, const struct column *c)
{
    const struct column_map map = {.schema = g->schema, .event = g->event};
    const struct schema_field *f = column_number_field(&map, c);
    return f ? f->is_money || csv_cell_is_among(bytes_of_str(f->name), "amount|price|")
             : column_role_is_money(c->role);
}

static bool is_undecided(struct votes v)
{
    return v.ambiguous > 0 && v.first + v.second == 0;
}

/* 1,2 may be a list, and 2.1 a version. Money has two decimals. */
static bool has_cents(struct bytes cell)
{
    return cell.len > 3 && guess_is_number(cell) &&
           (cell.data[cell.len - 3] == '.' || cell.data[cell.len - 3] == ',');
}

/* One program has written the whole file, so its skipped columns settle what the others leave
 * open. */
static void survey_skipped(const struct guess *g, struct survey *s)
{
    struct survey rest = {0};
    for (size_t i = 0; i < g->n_columns; i++) {
        if (g->columns[i].column.role != COLUMN_SKIP)
            continue;
        bool has_numbers = is_undecided(s->decimal) && guess_fit(g, i, guess_is_number) == FIT_WELL;
        bool is_money = has_numbers && (csv_look_name(g->head->cells[i]) & CSV_NAME_MONEY);
        bool has_times = is_undecided(s->dates) && guess_fit(g, i, guess_is_time) == FIT_WELL;
        for (size_t r = 0; (has_numbers || has_times) && r < g->n_rows; r++) {
            if (is_money || (has_numbers && has_cents(g->rows[r][i])))
                survey_number(&rest, g->rows[r][i], false);
            if (has_times && g->rows[r][i].len > 0)
                survey_time(&rest, g->rows[r][i], false);
        }
    }
    s->decimal.first += rest.decimal.first;
    s->decimal.second += rest.decimal.second;
    s->dates.first += rest.dates.first;
    s->dates.second += rest.dates.second;
}

static struct survey survey(struct guess *g)
{
    struct survey s = {0};
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct column *c = &g->columns[i].column;
        for (size_t r = 0; r < g->n_rows; r++) {
            if (g->rows[r][i].len == 0)
                continue;
            if (c->trait && c->trait->is_birthday)
                survey_birthday(&s, g->rows[r][i]);
            if (column_role_is_time(c->role) || c->role == COLUMN_LAST_DAY ||
                c->role == COLUMN_CONSENT_AT || c->role == COLUMN_OPTOUT ||
                (c->trait && c->trait->type == TRAIT_DATE) || csv_level_is_in(g->schema, c, true))
                survey_time(&s, g->rows[r][i], c->trait || c->role == COLUMN_GRANT);
            else if (c->role == COLUMN_TAGS || (c->trait && c->trait->type == TRAIT_SET))
                survey_list(&s, g->rows[r][i]);
            else if (has_cells(c, CELL_DATE))
                survey_time(&s, g->rows[r][i], true);
            else if (has_cells(c, CELL_LIST) && !memchr(g->rows[r][i].data, '[', g->rows[r][i].len))
                survey_list(&s, g->rows[r][i]);
            else if (c->cell && (c->cell == c->cell->table->lat || c->cell == c->cell->table->lon))
                survey_place(&s, g->rows[r][i]);
            else if (c->ns)
                survey_identity(g, &s, c->ns, g->rows[r][i]);
            else if (is_number(g, c))
                survey_number(&s, g->rows[r][i], c->trait && c->trait->type == TRAIT_COUNTER);
        }
    }
    survey_skipped(g, &s);
    for (size_t k = 0; k < SEPARATORS; k++)
        s.has_separator[k] |= s.parts_ids[k] && !s.is_text[k];
    return s;
}

/* --- the text --- */

static void put(struct buf *out, const char *a, const char *b, const char *c)
{
    buf_put(out, a, strlen(a));
    buf_put(out, b, strlen(b));
    buf_put(out, c, strlen(c));
}

static void put_name(struct buf *out, struct bytes name)
{
    bool is_plain = true;
    for (size_t i = 0; i < name.len; i++)
        is_plain &= name.data[i] >= 0x80 || isalpha(name.data[i]) || name.data[i] == '_';
    buf_put(out, "\"", !is_plain);
    for (size_t i = 0; i < name.len; i++) {
        buf_put(out, "\\", name.data[i] == '"' || name.data[i] == '\\');
        buf_put_u8(out, name.data[i] < ' ' ? ' ' : name.data[i]);
    }
    buf_put(out, "\"", !is_plain);
}

static void put_choice(struct buf *out, struct votes v, const char *key, const char *first,
                       const char *second, const char *question)
{
    if ((v.first > 0) != (v.second > 0)) {
        put(out, key, v.first ? first : second, "\n");
    } else if (v.ambiguous > 0 || v.first > 0) {
        put(out, "# ", question, "\n");
    }
}

static bool has_chinese_names(const struct guess *g)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.role != COLUMN_SKIP && (uint8_t)p->name.text[0] >= 0xE4)
            return true;
    }
    return false;
}

static void put_notation(struct guess *g, struct buf *out)
{
    struct survey s = survey(g);
    if (s.decimal.ambiguous > 0 && s.decimal.second == 0 && has_chinese_names(g))
        s.decimal.first++; /* Chinese has no decimal comma */
    put_choice(out, s.dates, "dates: ", "dmy", "mdy",
               CODED(ask_date_order,
                     "dates: dmy or mdy? The values do not tell; ambiguous rows are refused."));
    put_choice(
        out, s.decimal, "decimal: ", "\".\"", "\",\"",
        CODED(ask_decimal_mark,
              "decimal: \".\" or \",\"? The values do not tell; ambiguous rows are refused."));
    if (s.has_serials)
        put(out, "serial_dates: 1900", "  # 1904 in workbooks of old Macs", "\n");
    if (!memchr(s.has_separator, true, sizeof s.has_separator))
        return;
    put(out, "lists: \"", ";", "");
    for (size_t k = 0; k < sizeof s.has_separator; k++)
        put(out, s.has_separator[k] ? LIST_SEPARATORS[k] : "", "", "");
    put(out, "\"", "\n", "");
}

static void put_role(struct buf *out, const struct column *c)
{
    put(out, column_role_word(c), c->target[0] ? " " : "", c->target);
}

static void put_values(const struct guess *g, struct buf *out)
{
    const char *title = "values:\n";
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct proposal *p = &g->columns[i];
        if (p->n_values == 0)
            continue;
        put(out, title, "  ", "");
        title = "";
        put_name(out, g->head->cells[i]);
        for (size_t k = 0; k < p->n_values; k++) {
            put(out, k ? ", " : ": {", "", "");
            put_name(out, p->values[k].cell);
            put(out, ": ", p->values[k].to, "");
        }
        put(out, "}", "\n", "");
    }
}

static void put_joins(const struct guess *g, struct buf *out)
{
    for (const struct join *j = g->joins; j < g->joins + g->n_joins; j++) {
        put(out, j == g->joins ? "joined:\n" : "", "  ", j->name);
        for (size_t k = 0; k < JOIN_PARTS_MAX && j->parts[k]; k++) {
            put(out, k ? ", " : ": {of: [", "", "");
            put_name(out, g->head->cells[guess_place(g, j->parts[k])]);
        }
        put(out, "], ", "", "");
        if (j->column.dated_part) {
            put(out, j->column.is_by_minute ? "minute" : "day", ": ", "");
            put_name(out, g->head->cells[guess_place(g, j->parts[j->column.dated_part - 1])]);
            put(out, ", ", "", "");
        }
        put(out, "as: ", "", "");
        put_role(out, &j->column);
        put(out, "}", "\n", "");
    }
}

static void put_formats(const struct guess *g, struct buf *out)
{
    const char *title = "formats:\n";
    for (size_t i = 0; i < g->n_columns; i++) {
        if (!guess_has_point_zero(g, &g->columns[i]))
            continue;
        put(out, title, "  ", "");
        title = "";
        put_name(out, g->head->cells[i]);
        put(out, ": plain", "  # 690.0 becomes 690, as in its table", "\n");
    }
}

static void put_scales(const struct guess *g, struct buf *out)
{
    const char *title = "scale:\n";
    for (size_t i = 0; !g->into && i < g->n_columns; i++) {
        if (!g->columns[i].name.is_in_cents || !guess_is_money(g, &g->columns[i].column))
            continue;
        put(out, title, "  ", "");
        title = "";
        put_name(out, g->head->cells[i]);
        put(out, ": 0.01", "  # it is in cents", "\n");
    }
}

static bool lacks_key(const struct guess *g)
{
    return !g->into && !g->key && !guess_find_role(g, COLUMN_MESSAGE_ID, NULL) &&
           (g->event || guess_find_role(g, COLUMN_EVENT, NULL) ||
            guess_find_role(g, COLUMN_ADD, NULL) || guess_find_role(g, COLUMN_SPEND, NULL));
}

/* NULL: the column names no zone, or several. */
static const char *zone_of_rows(struct guess *g, const struct proposal *p)
{
    struct bytes words[WORDS_MAX];
    bool is_named = csv_look_is_zone(g->head->cells[guess_place(g, p)]);
    size_t n = is_named || csv_name_is(&p->name, "zone") ? guess_words(g, p, words) : 0;
    const char *zone = NULL;
    for (size_t i = 0; i < n; i++) {
        const char *own = csv_zone_of(words[i], !is_named, &g->scratch);
        if (!own || (zone && strcmp(zone, own) != 0))
            return NULL;
        zone = own;
    }
    return zone;
}

/* The zone that the head of the times names, or else a column of its own. */
static void put_zone(struct guess *g, struct buf *out)
{
    const struct proposal *time = guess_with_role(g, COLUMN_TIME, NULL);
    const char *zone = NULL;
    if (!time || (!time->is_part && guess_fit(g, guess_place(g, time), guess_is_day) == FIT_WELL))
        return;
    for (size_t i = 0; i < g->n_columns && !zone; i++) {
        if (&g->columns[i] == time || (time->is_part && g->joins[0].parts[1] == &g->columns[i]))
            zone = csv_zone_of_head(g->head->cells[i], &g->scratch);
    }
    for (size_t i = 0; i < g->n_columns && !zone; i++)
        zone = g->columns[i].column.role == COLUMN_SKIP ? zone_of_rows(g, &g->columns[i]) : NULL;
    if (zone)
        put(out, "timezone: \"", zone, "\"\n");
}

/* As in Total (USD). */
static void put_currency(struct guess *g, struct buf *out)
{
    const struct proposal *p = guess_amount(g);
    p = p ? p : guess_with_role(g, COLUMN_LINE, "price");
    const char *code = p ? csv_look_currency(g->head->cells[guess_place(g, p)], false) : NULL;
    if (code && g->schema->currency && strcmp(code, g->schema->currency) != 0 &&
        !guess_find_role(g, COLUMN_CURRENCY, NULL) && !guess_find_role(g, COLUMN_FIELD, "currency"))
        put(out, "currency: ", code, "\n");
}

static void put_layout(const struct guess *g, struct buf *out)
{
    if (g->has_head_rows)
        put(out, "first_row: order", "  # it has the total, and the items follow", "\n");
    if (g->lacks_amounts)
        put(out, "accept: {no_amount: yes}", "  # the file has no amounts", "\n");
    for (size_t i = 0; i < g->n_columns; i++) {
        char name[sizeof "skipped_status " + COLUMN_NAME_MAX];
        const bool is_restated = g->columns[i].is_restated;
        if (!g->columns[i].is_accepted && !is_restated)
            continue;
        (void)snprintf(name, sizeof name, "%s %.*s",
                       is_restated ? "other_amount" : "skipped_status", (int)g->head->cells[i].len,
                       (const char *)g->head->cells[i].data);
        put(out, "accept: {", "", "");
        put_name(out, bytes_of_str(name));
        put(out, ": yes}",
            is_restated ? "  # it is not what the order has cost"
                        : "  # the amount has lost its refunds already",
            "\n");
    }
}

static void put_assumed_scopes(const struct guess *g, struct buf *out)
{
    for (size_t k = 0; k < g->event->n_scopes; k++) {
        const struct schema_key_scope *s = &g->event->scopes[k];
        if (s->fallback.len == 0 || guess_find_role(g, COLUMN_FIELD, s->field->name))
            continue;
        put(out, "# No column names the ", s->field->name, ", so all rows belong to ");
        put_name(out, s->fallback);
        put(out, ".\n# For another, add to the mapping's constants: {field ", s->field->name,
            ": NAME}\n");
    }
}

void guess_write(struct guess *g, struct buf *out)
{
    if (g->into)
        put(out, "into: ", g->into->name, "\n");
    put(out, "columns:\n", "", "");
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct proposal *p = &g->columns[i];
        if (p->is_repeat)
            continue;
        put(out, "  ", "", "");
        put_name(out, g->head->cells[i]);
        put(out, ": ", "", "");
        put_role(out, p->is_part ? &(struct column){.target = ""} : &p->column);
        put(out, p->note ? "  # " : "", p->note ? p->note : "", "\n");
    }
    put_values(g, out);
    put_joins(g, out);
    put_formats(g, out);
    put_scales(g, out);
    put_zone(g, out);
    put_currency(g, out);
    put_layout(g, out);
    if (g->is_of_refunds && g->key && !guess_find_role(g, COLUMN_REFUND, NULL))
        put(out, "constants: {refund: yes}", "  # each row is a refund", "\n");
    if (g->lunar_trait)
        put(out, "constants: {calendar ", g->lunar_trait, ": lunar}\n");
    if (g->event)
        put(out, "event: ", g->event->name, "\n");
    if (g->walk_ins)
        put(out, "walk_ins: ", g->walk_ins->name, "  # orders without a member come in too\n");
    if (g->walk_ins_note)
        put(out, "# ", g->walk_ins_note, "\n");
    if (g->event && g->key)
        put_assumed_scopes(g, out);
    if (g->repeats_totals)
        put(out, "accept: {repeated_totals: yes}", "  # each item's row has its order's total",
            "\n");
    if (lacks_key(g))
        put(out, "accept: {no_key: yes}",
            "  # nothing names the rows, so import none of them again with other text", "\n");
    if (g->is_export)
        put(out, "decimal: \".\"\n",
            g->is_for_excel ? "" : "verbatim: true  # an export of oneid\n", "");
    else
        put_notation(g, out);
}
