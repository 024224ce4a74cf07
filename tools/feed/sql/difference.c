#include "difference.h"

#include "figure.h"

#include <base/arena_must.h>
#include <base/hash.h>
#include <formats/csv_lookup.h>
#include <formats/value.h>

#include <assert.h>

#define POINTS_MAX (INT64_C(1000000000000) * DECIMAL_ONE)

/* The parts of the key, and the id of a refund. */
enum { RECORD_FIELDS_MAX = RECORD_KEY_PARTS_MAX + 1 };

static const sql_sent NOTHING = {GENERATED(sql_sent)};
static const struct difference_cell CLOSED = {DIFFERENCE_CELL_CLOSED, 1};

void *difference_alloc(struct arena *arena, size_t n, size_t size)
{
    return arena_must_zero(arena, n * size + 1);
}

char *difference_text(struct arena *arena, struct oneid_str text)
{
    char *copy = difference_alloc(arena, text.len, 1);
    return text.len ? memcpy(copy, text.data, text.len) : copy;
}

/* The same person's next content, before anything has changed. */
static sql_sent *follow(const sql_sent *had, struct arena *arena)
{
    sql_sent *next = difference_alloc(arena, 1, sizeof *next);
    *next = *had;
    next->changes++;
    next->n_removals = next->n_bookings = next->n_changed_cells = 0;
    next->is_backfill = false;
    return next;
}

/* --- records --- */

static sql_record *new_record(const char *name, struct arena *arena)
{
    sql_record *r = difference_alloc(arena, 1, sizeof *r);
    *r =
        (sql_record){GENERATED(sql_record), .name = difference_text(arena, oneid_str_of(name)),
                     .fields = (char **)difference_alloc(arena, RECORD_FIELDS_MAX, sizeof(char *)),
                     .values = (char **)difference_alloc(arena, RECORD_FIELDS_MAX, sizeof(char *))};
    return r;
}

/* A refund without an id has none here either: its message id names it. */
static void put_field(sql_record *r, const struct oneid_value *v, struct arena *arena)
{
    if (!v)
        return;
    assert(r->n_fields < RECORD_FIELDS_MAX);
    r->fields[r->n_fields++] = difference_text(arena, oneid_str_of(v->name));
    r->values[r->n_values++] = difference_text(arena, v->text);
}

static sql_record *record_of(const struct schema *s, const struct csv_event *row,
                             struct arena *arena)
{
    const struct oneid_event *e = &row->event;
    const struct schema_event *event = schema_event_by_name(s, bytes_of_str(e->name));
    const char *key = schema_any_field_by_id(event, event->key)->name;
    sql_record *r = new_record(e->name, arena);
    for (size_t k = 0; k < event->n_scopes; k++)
        put_field(r, oneid_find_value(e->fields, e->n_fields, event->scopes[k].field->name), arena);
    put_field(r, oneid_find_value(e->fields, e->n_fields, key), arena);
    if (row->is_refund)
        put_field(
            r, oneid_find_value(e->fields, e->n_fields, row->is_exchange ? "exchange" : "refund"),
            arena);
    return r;
}

bool difference_is_refund(const sql_record *r)
{
    const char *last = r->n_fields > 1 ? r->fields[r->n_fields - 1] : "";
    return strcmp(last, "refund") == 0 || strcmp(last, "exchange") == 0;
}

static bool is_same_record(const sql_record *a, const sql_record *b)
{
    bool is_same =
        strcmp(a->name, b->name) == 0 && a->n_fields == b->n_fields && a->n_values == b->n_values;
    for (size_t i = 0; is_same && i < a->n_values; i++)
        is_same = strcmp(a->values[i], b->values[i]) == 0 &&
                  (i >= a->n_fields || strcmp(a->fields[i], b->fields[i]) == 0);
    return is_same;
}

bool difference_is_of_one_order(const sql_record *a, const sql_record *b)
{
    sql_record x = *a, y = *b;
    x.n_values = x.n_fields -= difference_is_refund(a);
    y.n_values = y.n_fields -= difference_is_refund(b);
    return is_same_record(&x, &y);
}

static sql_record *find_record(sql_record *const *all, size_t n, const sql_record *r)
{
    while (n > 0 && !is_same_record(all[n - 1], r))
        n--;
    return n > 0 ? all[n - 1] : NULL;
}

bool difference_has_record(const sql_sent *sent, const sql_record *record)
{
    return find_record(sent->records, sent->n_records, record) != NULL;
}

/* The column `refunded` is the refund `total`. A cancelled order is read without it, and keeps it.
 */
static void list_records(sql_sent *own, const sql_sent *old, const struct query_file *q,
                         const struct csv_event *e, struct arena *arena)
{
    const struct oneid_value total = {.name = "refund", .text = oneid_str_of("total")};
    own->records = (sql_record **)difference_alloc(arena, 2, sizeof(sql_record *));
    if (q->map.into) {
        sql_record *r = own->records[own->n_records++] = new_record(q->map.into->name, arena);
        r->values[r->n_values++] = difference_text(arena, oneid_str_of(e->lookups->row.key));
    }
    if (!e->record)
        return;
    sql_record *record = own->records[own->n_records++] = record_of(q->map.schema, e, arena);
    if (own->hides_refund_id && difference_is_refund(record))
        record->values[record->n_values - 1][0] = '\0';
    bool is_void = oneid_find_value(e->event.fields, e->event.n_fields, "void") != NULL;
    if (e->is_refund || !(e->refunded.name || is_void))
        return;
    sql_record *refund = record_of(q->map.schema, e, arena);
    put_field(refund, &total, arena);
    refund = is_void ? find_record(old->records, old->n_records, refund) : refund;
    if (refund)
        own->records[own->n_records++] = refund;
}

/* Refunds come first, so that none waits for an order that has just gone. */
static void list_removals(sql_sent *next, const sql_sent *old, struct arena *arena)
{
    next->removals = (sql_record **)difference_alloc(arena, old->n_records, sizeof(sql_record *));
    for (size_t i = old->n_records; i-- > 0;) {
        assert(old->records[i]->revision > 0);
        if (!find_record(next->records, next->n_records, old->records[i]))
            next->removals[next->n_removals++] = old->records[i];
    }
}

/* --- points --- */

static sql_points *find_points(const sql_sent *sent, const char *counter)
{
    for (size_t i = 0; i < sent->n_points; i++) {
        if (strcmp(sent->points[i]->counter, counter) == 0)
            return sent->points[i];
    }
    return NULL;
}

static decimal_t points_of(const sql_sent *sent, const char *counter)
{
    const sql_points *p = find_points(sent, counter);
    return p ? p->amount : 0;
}

static sql_points *copy_points(const sql_points *from, decimal_t amount, struct arena *arena)
{
    sql_points *p = difference_alloc(arena, 1, sizeof *p);
    *p = *from;
    p->amount = amount;
    return p;
}

static bool is_total(const struct column_map *m, const char *counter)
{
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->is_total && strcmp(c->target, counter) == 0)
            return true;
    }
    return false;
}

/* False: an amount is too large. */
static bool list_points(sql_sent *own, const struct column_map *m, const struct oneid_event *e,
                        struct arena *arena)
{
    own->points =
        (sql_points **)difference_alloc(arena, e->n_counters + e->n_spends, sizeof(sql_points *));
    for (size_t i = 0; i < e->n_counters + e->n_spends; i++) {
        const struct oneid_value *v =
            i < e->n_counters ? &e->counters[i] : &e->spends[i - e->n_counters];
        decimal_t amount = v->integer * DECIMAL_ONE; /* it was read as a decimal_t */
        if ((v->type == ONEID_REAL && !decimal_of_double(v->real, &amount)) ||
            amount > POINTS_MAX || amount < -POINTS_MAX)
            return false;
        sql_points *p = find_points(own, v->name);
        if (!p)
            p = own->points[own->n_points++] =
                copy_points(&(sql_points){GENERATED(sql_points),
                                          .counter = difference_text(arena, oneid_str_of(v->name)),
                                          .is_total = is_total(m, v->name)},
                            0, arena);
        p->amount += i < e->n_counters ? amount : -amount;
    }
    return true;
}

static void book(sql_sent *next, const sql_points *like, decimal_t amount, struct arena *arena)
{
    if (amount == 0)
        return;
    next->bookings[next->n_bookings] = copy_points(like, amount, arena);
    next->bookings[next->n_bookings++]->number = ++next->bookings_made;
}

/* A counter that the row has lost stays among its points, at 0, so that a refused booking can be
 * taken out again. */
static void list_bookings(sql_sent *next, const sql_sent *old, struct arena *arena)
{
    const size_t most = next->n_points + old->n_points;
    sql_points **all = (sql_points **)difference_alloc(arena, most, sizeof(sql_points *));
    for (size_t i = 0; i < next->n_points; i++)
        all[i] = next->points[i];
    next->points = all;
    for (size_t i = 0; i < old->n_points; i++) {
        if (old->points[i]->amount != 0 && !find_points(next, old->points[i]->counter))
            all[next->n_points++] = copy_points(old->points[i], 0, arena);
    }
    next->bookings = (sql_points **)difference_alloc(arena, most, sizeof(sql_points *));
    for (size_t i = 0; i < next->n_points; i++)
        book(next, all[i], all[i]->amount - points_of(old, all[i]->counter), arena);
    assert(next->bookings_made >= old->bookings_made + next->n_bookings);
}

void difference_drop_booking(sql_sent *sent, sql_points *booking)
{
    sql_points *sum = find_points(sent, booking->counter);
    if (sum)
        sum->amount -= booking->amount;
    booking->amount = 0;
}

/* --- cells --- */

static void set_cells(sql_sent *next, const struct buf *cells, struct arena *arena)
{
    const struct difference_cell *all = (const void *)cells->data;
    next->n_cells = next->n_cell_hashes = cells->len / sizeof *all;
    next->cells = difference_alloc(arena, next->n_cells, sizeof *next->cells);
    next->cell_hashes = difference_alloc(arena, next->n_cells, sizeof *next->cell_hashes);
    for (size_t i = 0; i < next->n_cells; i++) {
        next->cells[i] = all[i].name;
        next->cell_hashes[i] = all[i].hash;
    }
}

static void put_cell(struct buf *cells, uint32_t name, uint64_t hash)
{
    buf_put(cells, &(struct difference_cell){name, hash}, sizeof(struct difference_cell));
}

static void note_change(sql_sent *next, uint32_t name)
{
    if (!difference_has_changed(next, name))
        next->changed_cells[next->n_changed_cells++] = name;
}

static void list_changes(sql_sent *next, const sql_sent *old, bool is_unsure, struct arena *arena)
{
    if (next->changes == 0)
        return;
    next->changed_cells = difference_alloc(
        arena, next->n_cells + old->n_cells + old->n_changed_cells, sizeof *next->changed_cells);
    for (size_t i = 0; i < next->n_cells; i++) {
        const uint64_t *before = difference_find_cell(old, next->cells[i]);
        if (!before || *before != next->cell_hashes[i])
            note_change(next, next->cells[i]);
    }
    for (size_t i = 0; i < old->n_cells; i++) {
        if (!difference_find_cell(next, old->cells[i]) || (is_unsure && old->changes == 0))
            note_change(next, old->cells[i]);
    }
    for (size_t i = 0; is_unsure && i < old->n_changed_cells; i++)
        note_change(next, old->changed_cells[i]);
}

static void list_cells(sql_sent *own, const struct query_file *q, const struct csv_event *e,
                       struct arena *arena)
{
    struct buf cells = {0};
    difference_list_cells(q, e, arena, &cells);
    set_cells(own, &cells, arena);
    buf_free(&cells);
}

static void set_cell(sql_sent *next, struct difference_cell cell, struct arena *arena)
{
    struct buf cells = {0};
    for (size_t i = 0; i < next->n_cells; i++) {
        if (next->cells[i] != cell.name)
            put_cell(&cells, next->cells[i], next->cell_hashes[i]);
    }
    put_cell(&cells, cell.name, cell.hash);
    set_cells(next, &cells, arena);
    buf_free(&cells);
}

void difference_repeat_cell(sql_sent *sent, uint32_t name, struct arena *arena)
{
    uint32_t *changed = difference_alloc(arena, sent->n_changed_cells + 1, sizeof *changed);
    for (size_t i = 0; i < sent->n_changed_cells; i++)
        changed[i] = sent->changed_cells[i];
    sent->changed_cells = changed;
    note_change(sent, name);
}

bool difference_is_closed(const sql_sent *sent)
{
    return sent && difference_find_cell(sent, DIFFERENCE_CELL_CLOSED);
}

bool difference_is_walk_in(const struct schema *s, const sql_sent *sent)
{
    const struct schema_namespace *ns = schema_namespace_by_name(s, bytes_of_str(sent->ns));
    return ns && ns->is_walk_in;
}

bool difference_needs_marker(const sql_sent *sent)
{
    return sent && (sent->bookings_made > 0 || sent->reuses > 0 ||
                    sent->n_cells + sent->n_changed_cells > 0);
}

/* --- rows that no longer count --- */

static sql_sent *take_back(const sql_sent *had, struct arena *arena)
{
    sql_sent *next = follow(had, arena);
    next->n_records = next->n_points = 0;
    next->has_lines = false;
    next->figure = NULL;
    list_removals(next, had, arena);
    list_bookings(next, had, arena);
    return next;
}

void difference_of_absence(struct difference *d, const struct difference_base *base,
                           enum difference_absence how, struct arena *arena)
{
    *d = (struct difference){.is_absent = true};
    if (!base->sent)
        return;
    sql_sent *own = d->own = take_back(base->sent, arena);
    d->person = base->person;
    if (how == DIFFERENCE_CLOSES && own->n_cells > 0)
        set_cell(own, CLOSED, arena);
    else if (how == DIFFERENCE_CLEARS)
        own->n_cells = own->n_cell_hashes = 0;
    if (how != DIFFERENCE_TAKES_BACK) {
        list_changes(own, base->sent, false, arena);
        d->is_loss = own->n_changed_cells > 0;
        own->n_changed_cells = 0;
        list_changes(own, base->sent, base->is_unsure, arena);
    }
    d->sends_row = own->n_changed_cells > 0;
    d->is_loss |= own->n_removals + own->n_bookings > 0;
}

void difference_of_closing(struct difference *d, const struct difference_base *base,
                           const struct oneid_event *noes, struct arena *arena)
{
    assert(base->sent);
    *d = (struct difference){.own = follow(base->sent, arena),
                             .person = base->person,
                             .is_loss = !difference_is_closed(base->sent)};
    set_cell(d->own, CLOSED, arena);
    for (size_t i = 0; noes && i < noes->n_consents; i++)
        set_cell(d->own, difference_consent_cell(&noes->consents[i]), arena);
    list_changes(d->own, base->sent, base->is_unsure, arena);
    d->sends_row = d->own->n_changed_cells > 0;
}

/* --- rows that count --- */

static uint64_t name_person(sql_sent *own, const struct schema *s, const struct oneid_event *e,
                            struct arena *arena)
{
    uint32_t best = 0;
    uint64_t person = 0;
    for (const struct oneid_identity *id = e->ids; id < e->ids + e->n_ids; id++) {
        const uint32_t priority = schema_namespace_by_name(s, bytes_of_str(id->ns))->priority;
        struct bytes normal;
        uint64_t digest = person && best <= priority ? 0 : difference_digest(s, id, arena, &normal);
        if (digest == 0)
            continue;
        best = priority;
        person = digest;
        own->ns = difference_text(arena, oneid_str_of(id->ns));
        own->identity =
            difference_text(arena, (struct oneid_str){(const char *)normal.data, normal.len});
    }
    return person;
}

static bool is_backfill(const sql_sent *own, const sql_sent *old,
                        const struct difference_base *base, const struct oneid_event *e,
                        struct difference_history history)
{
    msec_t ms = 0;
    const bool has_time = sql_figure_read_time(e->time, &ms);
    const bool is_new =
        old == &NOTHING ||
        (own->n_records > 0 && !find_record(old->records, old->n_records, own->records[0]));
    return (history.is_loading && (base->sent || !has_time)) ||
           (is_new && has_time && ms < history.before_ms) ||
           (base->is_repeated && old->is_backfill);
}

/* An event without a key counts once. After a crash, its message id tells whether it has. Such an
 * id is not kept for ever, so the full passes that list a changed event do not send it. */
static void plan_plain_event(struct difference *d, const struct difference_base *base,
                             const struct oneid_event *e)
{
    const uint64_t before = base->sent ? base->sent->plain_event : 0;
    const uint64_t now = hash_u64(difference_hash_event(e) + d->person) | 1;
    d->own->plain_event = before ? before : now;
    d->sends_row = !before || (base->is_unsure && before == now) ||
                   (base->is_unfinished && d->person == base->person);
    if (d->own->plain_event != now)
        d->reason = CODED(query_event_changed,
                          "the row has changed, but an event without a key counts only once; give "
                          "the event a key in the schema");
}

/* A ledger's row needs no message beside its bookings. */
static void plan_cells(struct difference *d, const struct difference_base *base,
                       const sql_sent *old, const struct query_file *q, const struct csv_event *e,
                       struct arena *arena)
{
    sql_sent *own = d->own;
    list_cells(own, q, e, arena);
    /* A shop may blank a closed row. Its identities leave only if it reopens without them. */
    for (size_t i = 0; difference_is_closed(own) && i < old->n_cells && i < old->n_cell_hashes;
         i++) {
        if (old->cells[i] == difference_identity_cell(old->cell_hashes[i]))
            set_cell(own, (struct difference_cell){old->cells[i], old->cell_hashes[i]}, arena);
    }
    if (own->n_cells == 1 && own->n_bookings + old->n_points > 0 && old->n_cells == 0 &&
        !q->closes_deleted) {
        own->n_cells = own->n_cell_hashes = 0;
        return;
    }
    list_changes(own, old, base->is_unsure, arena);
    d->sends_row = own->changes == 0 || own->n_changed_cells > 0;
    d->is_loss = base->sent && difference_is_closed(own) && !difference_is_closed(base->sent);
}

static bool refuse(struct difference *d, const char *reason)
{
    *d = (struct difference){.reason = reason};
    return false;
}

bool difference_of_row(struct difference *d, const struct difference_base *base,
                       const struct query_file *q, const struct csv_event *row,
                       struct difference_history history, struct arena *arena)
{
    const struct oneid_event *e = &row->event;
    const sql_sent *had = base->sent;
    sql_sent *own = difference_alloc(arena, 1, sizeof *own);
    *own = NOTHING;
    *d = (struct difference){.own = own, .person = name_person(own, q->map.schema, e, arena)};
    assert(!row->is_unpaid && (d->person != 0) == !q->map.into);
    if (had && had->overruled == d->person && had->n_records > 0 && row->record &&
        difference_is_of_one_order(had->records[0], record_of(q->map.schema, row, arena))) {
        own->ns = had->ns;
        own->identity = had->identity;
        own->overruled = d->person;
        d->person = base->person;
    }
    const sql_sent *old = had && base->person == d->person ? had : &NOTHING;
    if (had && old != had) {
        d->former = take_back(had, arena);
        d->former->n_cells = d->former->n_cell_hashes = 0;
        d->former->changed_cells = had->cells; /* the former member loses its identities */
        d->former->n_changed_cells = had->n_cells;
        d->former_person = base->person;
    }
    if (had) {
        own->changes = old == had && base->is_repeated && had->changes == 0 ? 0 : had->changes + 1;
        own->bookings_made = (d->former ? d->former : had)->bookings_made;
        own->reuses = had->reuses;
        own->hides_refund_id = had->hides_refund_id;
    } else if (base->revision > 0) { /* an erase may have dropped the count */
        own->bookings_made = (uint32_t)(hash_u64(base->revision) >> 33);
    }
    list_records(own, old, q, row, arena);
    list_removals(own, old, arena);
    if (!row->record && !list_points(own, &q->map, e, arena))
        return refuse(d, CODED(query_points_too_many,
                               "an amount of points is beyond a trillion; correct the row"));
    list_bookings(own, old, arena);
    own->source = difference_text(arena, e->source);
    if (own->n_points > 0 || q->keeps_deleted) {
        own->time = difference_text(arena, e->time);
        own->last_day = difference_text(arena, e->last_day);
    }
    own->is_backfill = !q->map.into && is_backfill(own, old, base, e, history);
    if (own->n_records > 0) {
        const bool keeps_lines = (q->map.keeps_lines || q->keeps_deleted) && had && had->has_lines;
        own->has_lines = e->n_lines > 0 || keeps_lines;
        d->sends_row = true;
        d->is_loss = had && had->has_lines && !own->has_lines;
    } else if (e->name) {
        plan_plain_event(d, base, e);
    } else {
        plan_cells(d, base, old, q, row, arena);
    }
    return true;
}

void difference_keep_last(struct difference *d, const struct difference_base *base,
                          struct arena *arena)
{
    const sql_sent *tried = d->own;
    if (!base->sent) {
        d->own = NULL;
        return;
    }
    sql_sent *kept = d->own = follow(d->former ? &NOTHING : base->sent, arena);
    kept->ns = tried->ns;
    kept->identity = tried->identity;
    kept->changes = tried->changes;
    kept->reuses = tried->reuses;
    kept->bookings_made = tried->bookings_made - (uint32_t)tried->n_bookings;
    kept->changed_cells = tried->changed_cells;
    kept->n_changed_cells = tried->n_changed_cells;
    sql_record *const *before = kept->records;
    const size_t n = kept->n_records;
    kept->records = (sql_record **)difference_alloc(arena, n, sizeof(sql_record *));
    kept->n_records = 0;
    for (size_t i = 0; i < n; i++) {
        if (!find_record(tried->removals, tried->n_removals, before[i]))
            kept->records[kept->n_records++] = before[i];
    }
    if (kept->n_records == 0)
        kept->figure = NULL;
}

/* --- a key that an archived row has passed on --- */

/* A correction may change any one thing. A day alone does not tell two rows apart. */
static bool has_other_time(const sql_sent *had, const sql_sent *own, bool differs_in_all)
{
    msec_t was, now;
    if (!sql_figure_read_time(oneid_str_of(had->time), &was) ||
        !sql_figure_read_time(oneid_str_of(own->time), &now))
        return differs_in_all ||
               (had->figure && own->figure && had->figure->day != own->figure->day);
    return was != now || (differs_in_all && clock_day_of_ms(now - 1) != clock_day_of_ms(now));
}

static uint64_t amount_of(const sql_sent *sent, bool *is_total)
{
    uint64_t sum = sent->figure ? (uint64_t)sent->figure->amount : 0;
    for (size_t i = 0; i < sent->n_points; i++) {
        sum += (uint64_t)sent->points[i]->amount;
        *is_total |= sent->points[i]->is_total != 0;
    }
    return sum;
}

bool difference_is_other_row(const struct difference *d, const struct difference_base *base,
                             const Oneid__V1__FeedFigure *figure, bool was_missed, bool is_edited)
{
    const sql_sent *had = base->sent, *own = d->own;
    if (d->is_absent) /* such as an order that is not paid yet */
        return had->figure && figure && had->figure->record != figure->record;
    msec_t ms = 0;
    if (is_edited && !was_missed && /* an edit may change all cells, but not date old rows anew */
        !(sql_figure_read_time(oneid_str_of(own->time), &ms) &&
          ms + 60000 > (msec_t)(base->revision / 1000)))
        return false;
    bool is_total = false;
    const bool moves = d->person != base->person;
    const bool is_repriced = amount_of(had, &is_total) != amount_of(own, &is_total);
    const bool is_retimed = has_other_time(had, own, moves && is_repriced);
    if (had->n_records > 0 && own->n_records > 0 && !difference_has_record(had, own->records[0]))
        return was_missed || is_retimed;
    if (had->n_records > 0)
        return was_missed && is_retimed && (moves || difference_is_refund(had->records[0]));
    if (is_total)
        return was_missed && moves;
    return (had->n_points > 0 || had->plain_event) &&
           was_missed + is_retimed + (moves || is_repriced) >= 2;
}

sql_sent *difference_archive(struct difference_base *base, const Oneid__V1__FeedFigure *figure,
                             struct sent_name name, struct arena *arena)
{
    sql_sent *archived = base->sent;
    archived->n_removals = archived->n_bookings = archived->n_changed_cells = 0;
    archived->n_cells = archived->n_cell_hashes = 0;
    archived->archived_from = name.id;
    archived->archive_id = hash_u64(name.id + base->revision);
    *base = (struct difference_base){difference_alloc(arena, 1, sizeof *archived),
                                     .revision = base->revision};
    *base->sent = (sql_sent){GENERATED(sql_sent), .bookings_made = archived->bookings_made,
                             .reuses = archived->reuses + 1,
                             .hides_refund_id = figure && archived->figure &&
                                                figure->record == archived->figure->record};
    return archived;
}
