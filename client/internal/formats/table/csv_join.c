#include <formats/csv_join.h>

#include "csv_cell.h"
#include "csv_internal.h"
#include "csv_sheet.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <formats/csv_look.h>
#include <base/coded.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* A packed row begins with this. Its text follows, and then a reason, or the cells of its own table
 * and perhaps their plain texts. */
struct label {
    uint64_t line, hash_shift;
    /* Rows of a group with one name are the same item, or of the same order. 0: not known. */
    uint64_t name;
    int64_t updated; /* of an order, in seconds; 0: none */
    uint32_t column; /* of a refusal */
    bool is_item, is_refused, is_footer, has_plain;
};

struct member {
    struct label label;
    struct bytes text, rest;
    uint64_t first_line; /* among those of its name */
    bool is_repeated;    /* a later row has its name */
};

struct csv_join {
    const struct column_map *map;
    struct csv_events *events;
    bool has_items, accepts_no_order;
    struct arena names;
    struct bytes head[COLUMNS_MAX];
    uint64_t head_line;
    size_t n_cells, n_own; /* with and without those of the items */
    size_t order_match[COLUMN_MATCH_MAX], item_match[COLUMN_MATCH_MAX];
    bool is_item_key[COLUMNS_MAX];

    struct bytes cells[COLUMNS_MAX], plain[COLUMNS_MAX]; /* of the current row */
    uint64_t n_packed, group_above;

    struct buf members; /* struct member; of the current group */
    size_t n_given;
    struct csv_join_counts counts;
};

/* --- the head --- */

bool csv_join_is_mapped(const void *map, struct bytes name)
{
    const struct column_map *m = map;
    char whole[COLUMN_NAME_MAX + 2];
    (void)snprintf(whole, sizeof whole, COLUMN_ITEMS "%.*s", (int)name.len,
                   (const char *)name.data);
    for (size_t i = 0; i < m->items.match.n; i++) {
        if (csv_cell_is(name, m->items.match.own[i]))
            return true;
    }
    return csv_is_mapped(map, bytes_of_str(whole));
}

static enum error_code find_column(const struct csv_row *head, const char *table, const char *name,
                                   size_t *out, struct error *err)
{
    size_t n = 0;
    for (int is_exact = 1; is_exact >= 0 && n == 0; is_exact--) {
        for (size_t i = 0; i < head->n_cells; i++) {
            if (is_exact ? bytes_equal(head->cells[i], bytes_of_str(name))
                         : csv_cell_is(head->cells[i], name)) {
                *out = i;
                n++;
            }
        }
    }
    if (n == 1)
        return ERR_OK;
    return error_set(err, ERR_CONFIG,
                     n ? "the %s have the column '%s' twice; rename one"
                       : "the %s have no column '%s'; correct 'items' in the mapping. It has "
                         "match: {ITEM'S COLUMN: ORDER'S COLUMN}",
                     table, name);
}

static enum error_code open_items(struct csv_join *j, const struct csv_row *head,
                                  const struct csv_row *items, struct error *err)
{
    const struct column_items *m = &j->map->items;
    size_t at = 0, prefix = strlen(COLUMN_ITEMS);
    if (head->n_cells + items->n_cells > COLUMNS_MAX)
        return error_set(err, ERR_CONFIG,
                         "orders and items have more than 1,024 columns together; remove some");
    if (!column_map_find(j->map, COLUMN_LINE))
        return error_set(err, ERR_CONFIG, "'items' gives no line; map a column to 'line NAME'");
    for (size_t i = 0; i < m->match.n; i++) {
        if (find_column(head, "orders", m->match.order[i], &j->order_match[i], err) != ERR_OK ||
            find_column(items, "items", m->match.own[i], &at, err) != ERR_OK)
            return ERR_CONFIG;
        j->item_match[i] = j->n_own + at;
    }
    for (size_t i = 0; i < m->n_key; i++) {
        if (find_column(items, "items", m->key[i], &at, err) != ERR_OK)
            return ERR_CONFIG;
        j->is_item_key[j->n_own + at] = true;
    }
    for (const struct bytes *own = items->cells; own < items->cells + items->n_cells; own++) {
        uint8_t *name = arena_alloc(&j->names, prefix + own->len);
        if (!name)
            return error_set(err, ERR_NOMEM, "reading a table");
        memcpy(name, COLUMN_ITEMS, prefix);
        memcpy(name + prefix, own->data, own->len);
        j->head[j->n_cells++] = bytes_of(name, own->len ? prefix + own->len : 0);
    }
    for (size_t i = 0; i < j->map->n_accepted; i++)
        j->accepts_no_order |= strcmp(j->map->accepted[i], "no_order") == 0;
    return ERR_OK;
}

enum error_code csv_join_open(const struct column_map *map, const struct csv_row *head,
                              const struct csv_row *items, struct csv_join **out, struct error *err)
{
    struct csv_join *j = *out = zalloc_or_abort(sizeof *j);
    j->map = map;
    j->has_items = items != NULL;
    j->head_line = head->line;
    j->n_cells = j->n_own = head->n_cells;
    memcpy(j->head, head->cells, head->n_cells * sizeof *j->head);
    return items ? open_items(j, head, items, err) : ERR_OK;
}

void csv_join_close(struct csv_join *j)
{
    if (!j)
        return;
    arena_close(&j->names);
    buf_free(&j->members);
    free(j);
}

struct csv_row csv_join_head(const struct csv_join *j)
{
    return (struct csv_row){.line = j->head_line, .cells = j->head, .n_cells = j->n_cells};
}

void csv_join_bind(struct csv_join *j, struct csv_events *events)
{
    assert(events->n_cells == j->n_cells);
    j->events = events;
}

size_t csv_join_item_column(const struct csv_join *j, size_t column)
{
    return column < j->n_own ? 0 : column - j->n_own + 1;
}

bool csv_join_uses(const struct csv_join *j, size_t column)
{
    bool is_used = j->is_item_key[column];
    for (size_t i = 0; i < j->map->items.match.n; i++)
        is_used |= column == j->order_match[i] || column == j->item_match[i];
    return j->has_items && is_used;
}

/* --- packing --- */

static void put_text(struct buf *out, struct bytes text)
{
    buf_put_u32(out, (uint32_t)text.len);
    buf_put(out, text.data, text.len);
}

static struct bytes take_text(struct bytes *rest)
{
    struct bytes text = bytes_of(rest->data + sizeof(uint32_t), bytes_load_u32(rest->data));
    assert(sizeof(uint32_t) + text.len <= rest->len);
    *rest = bytes_of(text.data + text.len, rest->len - sizeof(uint32_t) - text.len);
    return text;
}

/* One file may have 17 where the other has 17.0. 0: the cell is empty. */
static uint64_t hash_cell(struct csv_join *j, size_t i)
{
    struct bytes text = csv_cell_text(j->cells[i], j->map->is_verbatim);
    if (j->map->is_verbatim ? text.len == 0 : csv_cell_is_missing(text))
        return 0;
    if (!j->map->is_verbatim)
        text = csv_cell_digits(text, j->map->notation.decimal, &j->events->made);
    return hash64(text);
}

/* 0: a cell is empty. */
static uint64_t hash_match(struct csv_join *j, const size_t *columns)
{
    uint64_t hash = hash_cell(j, columns[0]);
    for (size_t i = 1; hash && i < j->map->items.match.n; i++) {
        uint64_t part = hash_cell(j, columns[i]);
        hash = part ? hash_u64(hash) + part : 0;
    }
    return hash;
}

static uint64_t name_item(struct csv_join *j)
{
    uint64_t name = 0;
    for (size_t i = j->n_own; i < j->n_cells; i++) {
        uint64_t part = j->is_item_key[i] ? hash_cell(j, i) : 0;
        name += part ? hash_u64(part + i) : 0;
    }
    return name;
}

/* Tells the orders and refunds of one number apart. An order's later rows may lack these cells. */
static uint64_t name_order(const struct csv_events *e, const struct csv_row *row)
{
    struct bytes person = {0}, refund = csv_refund_of(e, row);
    for (size_t i = e->first_of[COLUMN_ID]; i < e->n_places && person.len == 0; i++) {
        if (csv_role_at(e, i) == COLUMN_ID && e->places[i].column != e->map->implied_key)
            person = csv_value(e, row, i);
    }
    if (person.len == 0 || (refund.len == 0 && e->first_of[COLUMN_TIME] < e->n_places &&
                            csv_role_value(e, row, COLUMN_TIME).len == 0))
        return 0;
    return hash64_seed(person, hash64(refund) + csv_scope_hash(e, csv_event_of(e, row), row));
}

/* Leaves the cells in j->cells. False: out of memory. */
static bool read_row(struct csv_join *j, struct csv_row *row, struct label *l, uint64_t *group)
{
    struct csv_events *e = j->events;
    size_t first = l->is_item ? j->n_own : 0;
    arena_reset(&e->made);
    for (size_t i = 0; i < j->n_cells; i++)
        j->cells[i] =
            i >= first && i < first + row->n_cells ? row->cells[i - first] : bytes_of("", 0);
    if (j->has_items)
        *group = hash_match(j, l->is_item ? j->item_match : j->order_match);
    if (row->sheet) {
        row->sheet->chosen = j->cells + first;
        row->sheet->n = row->sheet->n < row->n_cells ? row->sheet->n : row->n_cells;
    }
    if (l->is_item) {
        l->name = name_item(j);
        l->is_footer = (*group == 0 || j->item_match[0] == first) &&
                       (csv_is_total(row) || csv_cell_is_footer(csv_cell_trim(row->cells[0])));
        csv_sheet_settle_item(e, row, first);
        return true;
    }
    row->cells = j->cells;
    csv_sheet_settle(e, row);
    struct csv_row made = *row;
    if (!csv_places_make(e, &made))
        return false;
    struct bytes key = csv_first_value(e, &made, csv_key_place(e, csv_event_of(e, &made)));
    key = key.len > 0 ? key : csv_key_of(e, csv_event_of(e, &made), &made);
    l->name = name_order(e, &made);
    if (j->has_items) {
        struct bytes updated = csv_role_value(e, &made, COLUMN_UPDATED);
        l->name = hash64_seed(key, l->name);
        l->updated = updated.len ? csv_look_cell_seconds(updated, &j->map->notation) : 0;
    } else { /* a row with only an item stays below its order */
        *group = j->group_above = key.len > 0 ? hash64(key) : l->name ? 0 : j->group_above;
    }
    return true;
}

bool csv_join_pack(struct csv_join *j, bool is_item, struct csv_row row,
                   const struct complaint *why, struct buf *out, uint64_t *group)
{
    struct label l = {.line = row.line,
                      .column = why ? (uint32_t)why->column : 0,
                      .is_item = is_item,
                      .is_refused = why != NULL,
                      .is_footer = row.is_footer};
    *group = 0;
    if (why)
        j->group_above = 0;
    else if (!read_row(j, &row, &l, group))
        return false;
    j->n_packed++;
    *group = *group ? *group : hash_u64(j->n_packed);
    l.hash_shift = row.hash_shift;
    l.has_plain = row.plain != NULL;
    buf_put(out, &l, sizeof l);
    put_text(out, row.text);
    if (why)
        put_text(out, bytes_of_str(why->reason));
    for (size_t i = 0; !why && i < row.n_cells; i++) {
        put_text(out, j->cells[(is_item ? j->n_own : 0) + i]);
        if (row.plain)
            put_text(out, row.plain[i]);
    }
    return true;
}

/* --- a group --- */

static void count(struct csv_join_count *c, const struct member *m)
{
    c->line = c->rows++ > 0 && c->line < m->label.line ? c->line : m->label.line;
}

void csv_join_add(struct csv_join *j, struct bytes packed)
{
    struct member m = {0};
    assert(j->n_given == 0 && packed.len > sizeof m.label);
    memcpy(&m.label, packed.data, sizeof m.label);
    m.rest = bytes_of(packed.data + sizeof m.label, packed.len - sizeof m.label);
    m.text = take_text(&m.rest);
    if (m.label.is_item)
        count(&j->counts.items, &m);
    buf_put(&j->members, &m, sizeof m);
}

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int by_name(const void *a, const void *b)
{
    const struct member *x = a, *y = b;
    int order = compare(x->label.name, y->label.name);
    return order ? order : compare(x->label.line, y->label.line);
}

static int by_first_line(const void *a, const void *b)
{
    const struct member *x = a, *y = b;
    int order = compare(x->first_line, y->first_line);
    return order ? order : compare(x->label.line, y->label.line);
}

/* Moves the rows of each name up to its first one. */
static void gather(struct member *all, size_t n)
{
    qsort(all, n, sizeof *all, by_name);
    for (size_t i = 0; i < n; i++) {
        all[i].first_line = all[i].label.line;
        if (i == 0 || all[i].label.name == 0 || all[i].label.name != all[i - 1].label.name)
            continue;
        all[i].first_line = all[i - 1].first_line;
        all[i - 1].is_repeated = true;
    }
    qsort(all, n, sizeof *all, by_first_line);
}

static enum csv_status say(struct complaint *why, enum csv_status status, const char *reason)
{
    *why = (struct complaint){0};
    (void)snprintf(why->reason, sizeof why->reason, "%s", reason);
    return status;
}

/* `item` may be NULL. */
static struct csv_row unpack(struct csv_join *j, const struct member *order,
                             const struct member *item, struct bytes *cells)
{
    struct bytes own = order->rest, other = item ? item->rest : bytes_of(NULL, 0);
    for (size_t i = 0; i < j->n_cells; i++) {
        cells[i] = i < j->n_own ? take_text(&own) : item ? take_text(&other) : bytes_of("", 0);
        if (order->label.has_plain)
            j->plain[i] = i < j->n_own ? take_text(&own) : bytes_of("", 0);
    }
    return (struct csv_row){.line = order->label.line,
                            .item_line = item ? item->label.line : 0,
                            .cells = cells,
                            .n_cells = j->n_cells,
                            .text = order->text,
                            .hash_shift = order->label.hash_shift,
                            .plain = order->label.has_plain ? j->plain : NULL};
}

/* A row that cannot be read, or an item without an order. */
static enum csv_status give_refused(const struct csv_join *j, const struct member *m,
                                    struct csv_row *row, struct complaint *why)
{
    struct bytes rest = m->rest;
    struct bytes reason =
        m->label.is_refused
            ? take_text(&rest)
            : bytes_of_str("no order matches this row; add its order, or remove it");
    *row = (struct csv_row){.line = m->label.line,
                            .item_line = m->label.is_item ? m->label.line : 0,
                            .cells = j->cells,
                            .text = m->text,
                            .is_footer = m->label.is_footer};
    *why = (struct complaint){.column = m->label.column};
    (void)snprintf(why->reason, sizeof why->reason, "%s%.*s",
                   m->label.is_item ? "in the items: " : "", (int)reason.len,
                   (const char *)reason.data);
    return CSV_REFUSED;
}

static enum csv_status give_sorted(struct csv_join *j, struct member *all, size_t n,
                                   struct csv_row *row)
{
    if (j->n_given == 0) {
        for (size_t i = 1; i < n; i++)
            all[i].label.name = all[i].label.name ? all[i].label.name : all[i - 1].label.name;
        gather(all, n);
    }
    *row = unpack(j, &all[j->n_given++], NULL, j->cells);
    return CSV_ROW;
}

/* --- an order and its items --- */

/* `item` may be NULL. NULL: out of memory. */
static struct csv_row *make_row(struct csv_join *j, const struct member *order,
                                const struct member *item)
{
    struct csv_row *row = arena_alloc(&j->events->made, sizeof *row);
    struct bytes *cells = arena_alloc(&j->events->made, j->n_cells * sizeof *cells);
    if (!row || !cells)
        return NULL;
    *row = unpack(j, order, item, cells);
    return csv_places_make(j->events, row) ? row : NULL;
}

/* A status that must be understood, and is not, stays for its stop or refusal. */
static bool is_dropped(const struct csv_join *j, const struct csv_row *row)
{
    struct csv_events *e = j->events;
    for (size_t i = j->n_own; i < e->n_places; i++) {
        if (csv_cell_number_of(e, i) <= j->n_own)
            continue;
        const struct column_value *v = csv_listed(e, row, i);
        if (v && v->reading == READING_LEAVE_OUT)
            return true;
        if (csv_role_at(e, i) != COLUMN_VOID)
            continue;
        struct csv_reading said = csv_events_status(e, row, row, i);
        if (said.reading == READING_VOID && said.certainty < CSV_UNKNOWN)
            return true;
    }
    return false;
}

static enum csv_status give_order(struct csv_join *j, const struct member *order,
                                  struct member *items, size_t n, struct csv_row *row,
                                  struct complaint *why)
{
    struct csv_row *first = NULL, **end = &first;
    size_t n_lines = 0;
    gather(items, n);
    for (const struct member *m = items; m < items + n && n_lines <= EVENT_LINES_MAX; m++) {
        if (m->is_repeated) {
            count(&j->counts.repeated, m);
            continue;
        }
        struct csv_row *line = make_row(j, order, m);
        if (!line)
            return say(why, CSV_FAILED, COMPLAINT_NO_MEMORY);
        if (is_dropped(j, line)) {
            count(&j->counts.dropped, m);
        } else if (++n_lines <= EVENT_LINES_MAX) {
            *end = line;
            end = &line->next;
        }
    }
    first = first ? first : make_row(j, order, NULL);
    if (!first)
        return say(why, CSV_FAILED, COMPLAINT_NO_MEMORY);
    *row = *first;
    if (n_lines == 0 && !csv_is_total(row))
        count(&j->counts.no_items, order);
    return n_lines <= EVENT_LINES_MAX
               ? CSV_ROW
               : say(why, CSV_REFUSED,
                     "the order has more than 2,000 items; give its parts their own numbers");
}

/* NULL: they are different orders, or nothing tells which version is the newest. */
static const struct member *choose_order(const struct member *orders, size_t n)
{
    const struct member *best = orders;
    for (const struct member *m = orders; m < orders + n; m++)
        best = m->label.updated > best->label.updated ? m : best;
    for (const struct member *m = orders; m < orders + n; m++) {
        if (m->label.name != best->label.name ||
            (m->label.updated == best->label.updated && !bytes_equal(m->rest, best->rest)))
            return NULL;
    }
    return best;
}

static enum csv_status give_joined(struct csv_join *j, struct member *all, size_t n,
                                   struct csv_row *row, struct complaint *why)
{
    size_t n_orders = 0;
    arena_reset(&j->events->made);
    while (j->n_given == 0 && n_orders < n && !all[n_orders].label.is_item)
        n_orders++;
    const struct member *order = n_orders > 0 ? choose_order(all, n_orders) : NULL;
    if (order) {
        for (const struct member *m = all; m < all + n_orders; m++) {
            if (m != order)
                count(&j->counts.repeated_orders, m);
        }
        j->n_given = n;
        return give_order(j, order, all + n_orders, n - n_orders, row, why);
    }
    const struct csv_row *own = make_row(j, &all[j->n_given++], NULL);
    if (!own)
        return say(why, CSV_FAILED, COMPLAINT_NO_MEMORY);
    if (j->n_given < n && all[j->n_given].label.is_item)
        j->n_given = n;
    *row = *own;
    *why = (struct complaint){0};
    (void)csv_refuse_cell(j->events, j->order_match[0],
                          "a different row has this value too, and would get the same items; match "
                          "a unique column, or map the time of versions as 'updated'",
                          why);
    return CSV_REFUSED;
}

enum csv_status csv_join_next(struct csv_join *j, struct csv_row *row, struct complaint *why)
{
    struct member *all = (void *)j->members.data;
    size_t n = j->members.len / sizeof *all;
    while (j->n_given < n) {
        const struct member *m = &all[j->n_given];
        *row = (struct csv_row){.line = m->label.line};
        if (!m->label.is_item && !m->label.is_refused)
            return j->has_items ? give_joined(j, all, n, row, why) : give_sorted(j, all, n, row);
        j->n_given++;
        if (m->label.is_item && m->label.is_footer) {
            j->counts.items.rows--;
            continue;
        }
        if (m->label.is_item)
            count(&j->counts.no_order, m);
        if (m->label.is_refused || !j->accepts_no_order)
            return give_refused(j, m, row, why);
    }
    j->members.len = j->n_given = 0;
    return CSV_END;
}

void csv_join_rewind(struct csv_join *j)
{
    j->members.len = j->n_given = 0;
    j->counts = (struct csv_join_counts){0};
}

const struct csv_join_counts *csv_join_counts(const struct csv_join *j)
{
    return &j->counts;
}

/* The item is the first one that is refused alike by itself. */
void csv_join_blame(struct csv_join *j, const struct csv_row *rows, struct complaint *why)
{
    for (; rows && rows->item_line && why->column > j->n_own; rows = rows->next) {
        struct csv_row alone = *rows;
        struct complaint own;
        alone.next = NULL;
        if (csv_events_read(j->events, &alone, &own) || own.column != why->column)
            continue;
        *why = own;
        size_t len = strlen(why->reason);
        complaint_begin_note(why, len);
        (void)snprintf(why->reason + len, sizeof why->reason - len,
                       CODED(in_item_line, " (in line %" PRIu64 " of the items)"), rows->item_line);
        return;
    }
}
