/* Binds a mapping's columns to a head, makes those of `joined` and `constants`, and translates. */
#include "csv_cell.h"
#include "csv_internal.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/walk_in.h>

#include <stdlib.h>

/* --- the head --- */

const struct column *csv_column_of(const struct column_map *map, struct bytes name)
{
    const struct column *found = NULL;
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        if (!column_is_made(c) && csv_cell_is(name, c->name) &&
            (!found || bytes_equal(name, bytes_of_str(c->name))))
            found = c;
    }
    return found;
}

bool csv_is_mapped(const void *map, struct bytes name)
{
    const struct column_map *m = map;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        for (size_t i = 0; i < c->n_parts; i++) {
            if (csv_cell_is(name, c->parts[i]))
                return true;
        }
    }
    for (size_t i = 0; i < COLUMN_MATCH_MAX; i++) {
        if ((i < m->n_row_id && csv_cell_is(name, m->row_id[i])) ||
            (i < m->refunds.match.n && csv_cell_is(name, m->refunds.match.own[i])))
            return true;
    }
    return csv_column_of(map, name) != NULL;
}

/* A file of refused rows has their reasons in this column. They keep their message ids. */
static bool tells_rows_apart(struct bytes name)
{
    return !csv_cell_is(name, "oneid_refused");
}

static struct csv_place *find_place(struct csv_events *e, const char *name, struct error *err)
{
    struct csv_place *found = NULL;
    size_t n = 0;
    for (int is_exact = 1; is_exact >= 0 && n == 0; is_exact--) {
        for (struct csv_place *p = e->places; p < e->places + e->n_cells; p++) {
            if (is_exact ? bytes_equal(p->name, bytes_of_str(name)) : csv_cell_is(p->name, name)) {
                found = p;
                n++;
            }
        }
    }
    if (n == 1)
        return found;
    (void)error_set(
        err, ERR_CONFIG,
        n ? CODED(head_column_twice, "the head line has the column '%s' twice; rename one")
          : CODED(column_missing,
                  "the head line has no column '%s'; correct the mapping, or --encoding"),
        name);
    return NULL;
}

static size_t *parts_of(const struct csv_events *e, size_t i)
{
    return e->parts + (i - e->n_cells) * COLUMN_PARTS_MAX;
}

static bool bind_column(struct csv_events *e, const struct column *c, struct error *err)
{
    if (!column_is_made(c)) {
        struct csv_place *p = find_place(e, c->name, err);
        if (p)
            p->column = c;
        return p != NULL;
    }
    for (size_t k = 0; k < c->n_parts; k++) {
        struct csv_place *p = find_place(e, c->parts[k], err);
        if (!p)
            return false;
        p->is_part = true;
        parts_of(e, e->n_places)[k] = (size_t)(p - e->places);
    }
    e->places[e->n_places++] = (struct csv_place){.name = bytes_of_str(c->name), .column = c};
    return true;
}

static bool bind_key(struct csv_events *e, const char *name, struct error *err)
{
    size_t i = e->n_cells;
    while (i < e->n_places && !bytes_equal(e->places[i].name, bytes_of_str(name)))
        i++;
    struct csv_place *p = i < e->n_places ? &e->places[i] : find_place(e, name, err);
    if (p)
        p->is_key = true;
    return p != NULL;
}

enum error_code csv_places_bind(struct csv_events *e, const struct csv_row *head, struct error *err)
{
    const struct column_map *m = e->map;
    size_t n_made = 0;
    for (size_t i = 0; i < m->n_columns; i++)
        n_made += column_is_made(&m->columns[i]);
    if (head->n_cells + n_made > COLUMNS_MAX)
        return error_set(
            err, ERR_CONFIG,
            "with 'joined' and 'constants', there are more than 1,024 columns; remove some");
    e->parts = calloc(n_made + 1, COLUMN_PARTS_MAX * sizeof *e->parts);
    if (!e->parts)
        return error_set(err, ERR_NOMEM, "reading a table");
    e->scaled = &e->made;
    e->n_places = e->n_cells = head->n_cells;
    for (size_t i = 0; i < head->n_cells; i++)
        e->places[i] = (struct csv_place){
            .name = head->cells[i], .is_key = m->n_key == 0 && tells_rows_apart(head->cells[i])};
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role != COLUMN_SKIP && !bind_column(e, c, err))
            return ERR_CONFIG;
        e->has_types |= column_reads(c, READING_REFUND);
        e->derives_refund |= column_refunds_lines(c) || c->role == COLUMN_AFTER_REFUNDS;
        e->has_exchanges |= column_marks_exchanges(c);
        e->has_consents |= column_role_is_of_consent(c->role);
        e->leaves_out |= column_reads(c, READING_LEAVE_OUT);
    }
    for (size_t i = 0; i < m->n_key; i++) {
        if (!bind_key(e, m->key[i], err))
            return ERR_CONFIG;
    }
    for (size_t role = 0; role < sizeof e->first_of / sizeof *e->first_of; role++) {
        while (e->first_of[role] < e->n_places && csv_role_at(e, e->first_of[role]) != role)
            e->first_of[role]++;
    }
    return ERR_OK;
}

const struct csv_place *csv_events_places(const struct csv_events *e, size_t *n)
{
    *n = e->n_places;
    return e->places;
}

size_t csv_place_of(const struct csv_events *e, enum column_role role, const char *target)
{
    size_t i = e->first_of[role];
    while (i < e->n_places &&
           (csv_role_at(e, i) != role || strcmp(e->places[i].column->target, target) != 0))
        i++;
    return i;
}

size_t csv_key_place(const struct csv_events *e, const struct schema_event *event)
{
    const struct schema_field *key = event ? schema_any_field_by_id(event, event->key) : NULL;
    const struct column *implied = e->map->implied_key;
    return !key      ? e->n_places
           : implied ? csv_place_of(e, COLUMN_ID, implied->target)
                     : csv_place_of(e, COLUMN_FIELD, key->name);
}

size_t csv_cell_number_of(const struct csv_events *e, size_t i)
{
    if (i < e->n_cells)
        return i + 1;
    return e->places[i].column->constant ? 0 : parts_of(e, i)[0] + 1;
}

/* --- values --- */

static struct bytes unless_missing(const struct csv_events *e, struct bytes text)
{
    return e->map->is_verbatim || !csv_cell_is_missing(text) ? text : bytes_of(NULL, 0);
}

/* A customer without a card may have left a phone. */
static bool is_known_walk_in(const struct csv_events *e, const struct csv_row *row,
                             struct bytes text)
{
    if (!walk_in_is(text))
        return false;
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places; i++) {
        if (csv_role_at(e, i) != COLUMN_ID ||
            walk_in_is(csv_cell_text(row->cells[i], e->map->is_verbatim)))
            continue;
        struct bytes other = csv_value(e, row, i);
        if (other.len > 0 && !memchr(other.data, '*', other.len))
            return true;
    }
    return false;
}

const struct column_value *csv_listed(const struct csv_events *e, const struct csv_row *row,
                                      size_t i)
{
    const struct column *c = e->places[i].column;
    if (!c || c->n_values == 0)
        return NULL;
    struct bytes text = csv_cell_text(row->cells[i], e->map->is_verbatim);
    const struct column_value *v = column_value_find(c, text);
    if (v && v->reading == READING_LEAVE_OUT && c->role == COLUMN_ID &&
        is_known_walk_in(e, row, text))
        return NULL;
    return v ? v : column_value_find(c, bytes_of_str(unless_missing(e, text).len ? "*" : ""));
}

struct bytes csv_value(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    const struct column *c = e->places[i].column;
    if ((!c || (c->n_values == 0 && !c->scale && !c->is_seconds)) &&
        csv_cell_is_ordinary(row->cells[i]))
        return row->cells[i];
    const struct column_value *v = csv_role_at(e, i) == COLUMN_VOID ? NULL : csv_listed(e, row, i);
    if (v && v->reading == READING_TEXT)
        return v->to;
    struct bytes text = unless_missing(e, csv_cell_text(row->cells[i], e->map->is_verbatim));
    if (c && c->is_seconds)
        return csv_day_of_seconds(e, text);
    return c && c->scale ? csv_scale(e, c, text) : text;
}

struct bytes csv_first_value(const struct csv_events *e, const struct csv_row *rows, size_t i)
{
    struct bytes text = {0};
    for (; i < e->n_places && rows && text.len == 0; rows = rows->next)
        text = csv_value(e, rows, i);
    return text;
}

struct bytes csv_role_value(const struct csv_events *e, const struct csv_row *rows,
                            enum column_role role)
{
    return csv_first_value(e, rows, e->first_of[role]);
}

const struct schema_event *csv_event_of(const struct csv_events *e, const struct csv_row *rows)
{
    struct bytes name = csv_role_value(e, rows, COLUMN_EVENT);
    return name.len ? schema_event_by_name(e->map->schema, name) : e->map->event;
}

struct bytes csv_scope_value(const struct csv_events *e, const struct schema_key_scope *scope,
                             const struct csv_row *rows)
{
    struct bytes own = csv_first_value(e, rows, csv_place_of(e, COLUMN_FIELD, scope->field->name));
    return own.len > 0 ? own : scope->fallback;
}

uint64_t csv_scope_hash(const struct csv_events *e, const struct schema_event *event,
                        const struct csv_row *rows)
{
    uint64_t hash = 0;
    for (size_t k = 0; event && k < event->n_scopes; k++)
        hash = hash64_seed(csv_scope_value(e, &event->scopes[k], rows), hash);
    return hash;
}

/* --- made cells --- */

/* A shop without its order's number names no order, and a country's code no phone. */
static bool needs_all_parts(const struct csv_events *e, const struct csv_row *row, size_t i)
{
    enum column_role role = csv_role_at(e, i);
    if (role != COLUMN_FIELD)
        return role == COLUMN_ID || role == COLUMN_MESSAGE_ID || role == COLUMN_REFUND ||
               role == COLUMN_REFUND_OF || role == COLUMN_EXCHANGE || role == COLUMN_KEY;
    return i == csv_key_place(e, csv_event_of(e, row));
}

/* A spreadsheet gives a date its midnight, and a time of day the day on which it begins to count.
 */
static struct bytes part_of_time(struct bytes text, bool is_date)
{
    if (is_date)
        (void)(csv_cell_take_last(&text, " 00:00:00") || csv_cell_take_last(&text, "T00:00:00") ||
               csv_cell_take_last(&text, " 0:00:00") || csv_cell_take_last(&text, " 00:00") ||
               csv_cell_take_last(&text, " 0:00"));
    else if (csv_cell_take(&text, "1899-12-30") || csv_cell_take(&text, "1899-12-31") ||
             csv_cell_take(&text, "1900-01-01") || csv_cell_take(&text, "1970-01-01"))
        (void)(csv_cell_take(&text, " ") || csv_cell_take(&text, "T"));
    return text;
}

/* A spreadsheet writes 2026/1/2 10:00 for 2026-01-02 10:00:35. An unreadable time stays. */
static struct bytes plain_time(const struct csv_events *e, struct bytes text, bool is_by_minute,
                               char iso[CSV_TIME_MAX])
{
    const size_t len = strlen(is_by_minute ? "2026-01-02T10:00" : "2026-01-02");
    if (csv_cell_time(text, &e->map->notation, false, iso))
        return text;
    const bool is_iso = strlen(iso) >= len && iso[4] == '-';
    return bytes_of(iso, is_iso ? len : strlen(iso));
}

/* It also writes 17 for 0017. */
static struct bytes plain_number(struct bytes text)
{
    size_t zeros = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return text;
        zeros += i == zeros && text.data[i] == '0' && i + 1 < text.len;
    }
    return bytes_of(text.data + zeros, text.len - zeros);
}

/* No data: out of memory. */
static struct bytes join(struct csv_events *e, const struct csv_row *row, size_t i)
{
    const struct column *c = e->places[i].column;
    struct bytes parts[COLUMN_PARTS_MAX];
    bool is_name = needs_all_parts(e, row, i);
    size_t room = 1, len = 0;
    char iso[CSV_TIME_MAX];
    for (size_t k = 0; k < c->n_parts; k++) {
        parts[k] = csv_value(e, row, parts_of(e, i)[k]);
        bool is_no_refund = c->role >= COLUMN_REFUND && c->role != COLUMN_KEY &&
                            k + 1 == c->n_parts && csv_cell_is_among(parts[k], CSV_NO);
        if (is_name && (parts[k].len == 0 || is_no_refund))
            return bytes_of("", 0);
        if (k + 1 == c->dated_part) {
            parts[k] = plain_time(e, parts[k], c->is_by_minute, iso);
            room += parts[k].len + 1;
            continue;
        }
        if (is_name && !e->map->is_verbatim)
            parts[k] = csv_cell_digits(parts[k], e->map->notation.decimal, &e->made);
        if (is_name && schema_is_junk_message_id(parts[k])) /* alone, it is refused as rounded */
            return parts[k];
        if (c->dated_part)
            parts[k] = plain_number(parts[k]);
        if (column_role_is_time(c->role) || c->role == COLUMN_CONSENT_AT ||
            c->role == COLUMN_OPTOUT)
            parts[k] = part_of_time(parts[k], k == 0);
        room += parts[k].len + 1;
    }
    uint8_t *text = arena_alloc(&e->made, room);
    for (size_t k = 0; text && k < c->n_parts; k++) {
        if (parts[k].len == 0)
            continue;
        if (len > 0)
            text[len++] = ' ';
        memcpy(text + len, parts[k].data, parts[k].len);
        len += parts[k].len;
    }
    return bytes_of(text, len);
}

bool csv_places_make(struct csv_events *e, struct csv_row *row)
{
    if (e->n_places == e->n_cells)
        return true;
    struct bytes *cells = arena_alloc(&e->made, e->n_places * sizeof *cells);
    if (!cells)
        return false;
    memcpy(cells, row->cells, e->n_cells * sizeof *cells);
    row->cells = cells;
    for (size_t i = e->n_cells; i < e->n_places; i++) { /* first: one may name the event */
        const char *constant = e->places[i].column->constant;
        cells[i] = bytes_of_str(constant ? constant : "");
    }
    for (size_t i = e->n_cells; i < e->n_places; i++) {
        if (e->places[i].column->n_parts > 0)
            cells[i] = join(e, row, i);
        if (!cells[i].data)
            return false;
    }
    return true;
}

bool csv_events_make_cells(struct csv_events *e, struct csv_row *rows)
{
    arena_reset(&e->made);
    while (rows && csv_places_make(e, rows))
        rows = rows->next;
    return !rows;
}
