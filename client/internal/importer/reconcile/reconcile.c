/* Gives each row its outcome, and puts the result together. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <formats/value.h>
#include <oneid/segments.h>

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>

enum {
    MEMORY_USUAL = 64 << 20, /* for identities and keys */
    TEXTS_MAX = 32 << 20,    /* for values and the result */
};

/* --- memory --- */

void *reconcile_alloc(struct reconcile *r, size_t size)
{
    void *p = arena_zalloc(&r->arena, size + 1);
    r->has_failed |= !p;
    return p;
}

struct bytes reconcile_copy(struct reconcile *r, struct bytes b)
{
    uint8_t *copy = reconcile_alloc(r, b.len);
    if (copy && b.len)
        memcpy(copy, b.data, b.len);
    return copy ? bytes_of(copy, b.len) : bytes_of_str("");
}

const char *reconcile_print(struct reconcile *r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int len = vsnprintf(NULL, 0, format, args);
    va_end(args);
    char *text = len < 0 ? NULL : reconcile_alloc(r, (size_t)len);
    if (!text)
        return "";
    va_start(args, format);
    (void)vsnprintf(text, (size_t)len + 1, format, args);
    va_end(args);
    return text;
}

/* --- opening --- */

static struct evidence *find(struct reconcile *r, enum column_role role, const char *target)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (role_of(c) == role && (!target || strcmp(c->column->target, target) == 0))
            return c;
    }
    return NULL;
}

static struct evidence *find_key(struct reconcile *r)
{
    const struct schema *s = r->map->schema;
    struct evidence *key = NULL;
    if (r->map->implied_key)
        return find(r, COLUMN_ID, r->map->implied_key->target);
    for (const struct schema_event *e = s->events; !key && e < s->events + s->n_events; e++) {
        if (e->key && (!r->map->event || e == r->map->event))
            key = find(r, COLUMN_FIELD, schema_any_field_by_id(e, e->key)->name);
    }
    return key;
}

static void open_column(struct reconcile *r, struct evidence *c, const struct csv_place *place)
{
    c->name = reconcile_copy(r, place->name);
    c->column = place->column;
    c->hints = csv_look_name(c->name);
    c->is_skipped = role_of(c) == COLUMN_SKIP && !place->is_part;
    c->is_status = role_of(c) == COLUMN_VOID && strcmp(c->column->target, "*") != 0;
    const struct column_value *rest =
        c->is_status ? column_value_find(c->column, bytes_of_str("*")) : NULL;
    bool is_outlet =
        role_of(c) == COLUMN_FIELD && c < r->columns + r->n_cells && /* not joined */
        (strcmp(c->column->target, "shop") == 0 || strcmp(c->column->target, "channel") == 0);
    bool is_category = (role_of(c) == COLUMN_FIELD || role_of(c) == COLUMN_LINE) &&
                       strcmp(c->column->target, "category") == 0;
    c->is_unread = c->is_skipped || is_category || is_outlet || role_of(c) == COLUMN_SOURCE ||
                   (rest && rest->reading == READING_STANDS);
    c->is_enum = role_of(c) == COLUMN_TRAIT && c->column->trait->type == TRAIT_ENUM;
    c->is_figure =
        role_of(c) == COLUMN_BALANCE || role_of(c) == COLUMN_ADD || role_of(c) == COLUMN_SPEND;
    c->is_date = role_of(c) == COLUMN_TRAIT && c->column->trait->type == TRAIT_DATE;
    c->has_answers = role_of(c) == COLUMN_CONSENT || role_of(c) == COLUMN_OPTOUT ||
                     role_of(c) == COLUMN_CALENDAR ||
                     (role_of(c) == COLUMN_GRANT && strcmp(c->column->target, "level") == 0);
    c->values_max = c->is_enum || c->has_answers || c->is_date || (c->is_status && !c->is_unread)
                        ? VALUES_MANY
                        : VALUES_USUAL;
    c->values = reconcile_alloc(r, 2 * c->values_max * sizeof(struct value *));
    c->slots = reconcile_alloc(r, 4 * c->values_max * sizeof(struct value *));
    c->shortest = UINT64_MAX;
}

static void find_roles(struct reconcile *r)
{
    const struct schema_event *event = r->map->event;
    r->amount = find(r, COLUMN_FIELD, "amount");
    r->line_amount = find(r, COLUMN_LINE, "amount");
    r->amount = r->amount ? r->amount : r->line_amount;
    r->discount = find(r, COLUMN_LINE_DISCOUNT, NULL);
    r->price = find(r, COLUMN_LINE, "price");
    r->qty = find(r, COLUMN_LINE, "qty");
    r->qty = r->qty ? r->qty : find(r, COLUMN_LINE, "quantity");
    r->time = find(r, COLUMN_TIME, NULL);
    r->key = find_key(r);
    r->seq = find(r, COLUMN_SEQ, NULL);
    r->refunded = find(r, COLUMN_REFUNDED, NULL);
    r->refunded = r->refunded ? r->refunded : find(r, COLUMN_LINE_REFUNDED, NULL);
    r->refunded = r->refunded ? r->refunded : find(r, COLUMN_AFTER_REFUNDS, NULL);
    r->balance = find(r, COLUMN_BALANCE, NULL);
    r->name = find(r, COLUMN_TRAIT, "name");
    r->sale = column_map_amount(r->map) ? event : NULL;
    r->has_events = event || find(r, COLUMN_EVENT, NULL);
    r->adds = find(r, COLUMN_ADD, NULL);
    r->has_lines = find(r, COLUMN_LINE, NULL) != NULL;
    if (r->amount)
        r->amount->is_figure = true;
}

struct reconcile *reconcile_open(const struct column_map *map, const struct csv_row *head,
                                 struct csv_events *events, size_t memory_max)
{
    struct reconcile *r = calloc(1, sizeof *r);
    if (!r)
        return NULL;
    size_t memory = memory_max && memory_max < MEMORY_USUAL ? memory_max : MEMORY_USUAL;
    const struct csv_place *places = csv_events_places(events, &r->n_columns);
    arena_init(&r->arena, TEXTS_MAX);
    r->map = map;
    r->events = events;
    r->n_cells = head->n_cells;
    r->records = (struct seen){.entry_size = orders_entry_size(), .bytes_max = memory / 8 * 3};
    r->columns = reconcile_alloc(r, r->n_columns * sizeof *r->columns);
    r->spreads = reconcile_alloc(r, map->schema->n_namespaces * sizeof *r->spreads);
    r->n_columns = r->columns ? r->n_columns : 0;
    r->end = r->columns ? r->columns + r->n_columns : NULL;
    for (size_t i = 0; i < r->n_columns; i++)
        open_column(r, &r->columns[i], &places[i]);
    if (r->has_failed) {
        reconcile_close(r);
        return NULL;
    }
    find_roles(r);
    answers_open(r);
    people_open(r, memory);
    spends_open(r, memory);
    receipts_open(r, memory);
    return r;
}

void reconcile_close(struct reconcile *r)
{
    if (!r)
        return;
    for (size_t i = 0; i < r->n_columns; i++) {
        buf_free(&r->columns[i].known);
        buf_free(&r->columns[i].names);
        seen_close(&r->columns[i].texts);
        formatted_close(&r->columns[i]);
    }
    seen_close(&r->identities);
    seen_close(&r->records);
    seen_close(&r->spends);
    seen_close(&r->receipts);
    traces_close(&r->traces);
    buf_free(&r->stops);
    buf_free(&r->choices);
    buf_free(&r->edits);
    arena_close(&r->scratch);
    arena_close(&r->elements);
    arena_close(&r->arena);
    free(r);
}

/* --- rows --- */

static enum reconciled_outcome outcome_of(enum csv_outcome outcome)
{
    switch (outcome) {
    case CSV_COUNTED:
        break;
    case CSV_CANCELLED:
    case CSV_REFUND_WITHDRAWN:
        return RECONCILED_CANCELLED;
    case CSV_UNPAID:
    case CSV_REFUND_NOT_MADE:
        return RECONCILED_UNPAID;
    case CSV_LEFT_OUT:
        return RECONCILED_LEFT_OUT;
    case CSV_REFUND:
        return RECONCILED_REFUNDS;
    }
    return RECONCILED_COUNTED;
}

struct reconciled_share reconcile_share_of(struct csv_events *events, const struct csv_row *rows)
{
    const struct csv_account a = csv_events_account(events, rows);
    struct reconciled_share s = {0, a.money, a.refunded, outcome_of(a.outcome)};
    for (const struct csv_row *row = rows; row; row = row->next)
        s.rows +=
            s.outcome != RECONCILED_COUNTED || !rows->next || !csv_is_dropped(events, rows, row);
    return s;
}

static void note_refusal(struct reconcile *r, uint64_t line, const struct complaint *why)
{
    if (r->n_refusals < SHOWN_MAX)
        r->refusals[r->n_refusals++] =
            (struct reconciled_refusal){line, reconcile_print(r, "%s", why->reason)};
}

static void read_order(struct reconcile *r, struct order *o)
{
    o->account = csv_events_account(r->events, o->rows);
    o->outcome = o->why ? RECONCILED_REFUSED : outcome_of(o->account.outcome);
    for (const struct csv_row *row = o->rows; row; row = row->next) {
        assert(o->n_rows < EVENT_LINES_MAX);
        struct line *l = &r->lines[o->n_rows++];
        *l = (struct line){.qty = DECIMAL_ONE, .money = o->account.money};
        if (o->rows->next && !csv_events_money(r->events, o->rows, row, &l->money))
            l->money = 0;
        l->is_void = o->rows->next && csv_is_dropped(r->events, o->rows, row);
    }
    if (!o->e)
        return;
    const struct oneid_event *e = &o->e->event;
    o->seconds = csv_look_seconds(bytes_of_str_of(e->time));
    o->person = e->n_ids ? hash64(bytes_of_str_of(e->ids->value)) : 0;
    o->continues = !o->rows->change && r->person_above == o->person + (uint64_t)o->seconds;
    r->person_above = o->person + (uint64_t)o->seconds;
}

/* The cancelled lines of an order that counts are cancelled rows. */
static void count(struct reconcile *r, const struct order *o)
{
    uint64_t line = o->rows->line, void_rows = 0;
    wide_t cancelled = o->account.cancelled;
    for (size_t k = 0; o->counts && k < o->n_rows; k++)
        void_rows += r->lines[k].is_void;
    share_add(&r->file, o->n_rows, o->account.money + cancelled, line);
    share_add(&r->outcomes[o->outcome], o->n_rows - void_rows, o->account.money, line);
    share_add(&r->outcomes[o->counts ? RECONCILED_CANCELLED : o->outcome], void_rows, cancelled,
              line);
    if (o->outcome == RECONCILED_COUNTED) {
        r->n_events++;
        r->refunded_sum += o->account.refunded;
    }
    if (o->account.is_refund && o->outcome == RECONCILED_REFUSED)
        r->refused_refunds += o->account.money + cancelled;
    if (o->account.is_refund && o->outcome == RECONCILED_LEFT_OUT)
        r->left_out_refunds += o->account.money + cancelled;
    if (o->account.lacks_sale)
        share_add(&r->lost_returns, o->n_rows, o->account.money, line);
}

void reconcile_add(struct reconcile *r, const struct csv_row *rows, const struct csv_event *e,
                   const struct complaint *why)
{
    struct order o = {.rows = rows, .e = e && !e->is_unpaid ? e : NULL, .why = why};
    if (!r->events || r->has_failed || r->result)
        return;
    if (why)
        note_refusal(r, rows->line, why);
    if (why || (e && e->is_unpaid && !e->is_footer))
        answers_note_unsent(r, rows, why);
    if (e && e->is_footer) { /* its numbers would count twice in the file's sums */
        share_add(&r->file, 1, 0, rows->line);
        share_add(&r->outcomes[RECONCILED_LEFT_OUT], 1, 0, rows->line);
        r->n_footers++;
        for (struct evidence *c = r->columns; c < r->end; c++)
            c->run = c->counted_run = c->run_terms = c->counted_terms = 0;
        return;
    }
    if (rows->n_cells == 0) {
        share_add(&r->file, 1, 0, rows->line);
        share_add(&r->outcomes[RECONCILED_REFUSED], 1, 0, rows->line);
        if (r->is_sorted && !rows->is_footer)
            share_add(&r->unreadable, 1, 0, rows->line);
        if (why && !csv_row_is_item(rows))
            refusals_add(r, why, &(struct share){1, rows->line, 0});
        return;
    }
    r->has_changes |= rows->change != NULL;
    read_order(r, &o);
    if (o.e) { /* both first, so that their entries come from memory meanwhile */
        orders_name(r, &o);
        people_name(r, &o);
    }
    if (o.e && rows->change && rows->change->has_counted && !why)
        o.outcome = RECONCILED_DUPLICATE;
    else if (o.e && o.record)
        orders_compare(r, &o);
    o.counts = o.e && (o.outcome == RECONCILED_COUNTED || o.outcome == RECONCILED_REFUNDS);
    o.is_negative = o.outcome == RECONCILED_COUNTED && o.account.money < 0;
    cells_add(r, &o);
    orders_add(r, &o);
    structure_add(r, &o);
    spends_add(r, &o);
    zones_add(r, &o);
    if (o.e && r->map->walk_ins)
        receipts_add(r, &o);
    else if (o.outcome == RECONCILED_COUNTED && o.e && o.e->record)
        former_key_add_receipt(r, &o);
    /* A member whose name or phone has changed is no second person. */
    if (o.e && !why && (!rows->change || rows->change->op < ENVELOPE_UPDATE))
        people_add(r, &o);
    if (o.e && !why) {
        formatted_add(r, &o);
        zeros_add(r, &o);
    }
    if (o.outcome == RECONCILED_REFUSED && why)
        refusals_add(r, why, &(struct share){o.n_rows, rows->line, o.account.money});
    count(r, &o);
    expected_add(r, &o);
}

void reconcile_reserve(struct reconcile *r, size_t rows)
{
    if (r->events && r->identities.cap)
        seen_reserve(&r->identities, rows);
    if (r->events && r->records.cap)
        seen_reserve(&r->records, rows);
}

void reconcile_end(struct reconcile *r)
{
    r->has_ended |= r->events != NULL;
    r->events = NULL;
}

const char *reconcile_wish(struct reconcile *r)
{
    while (r->n_wished < r->n_columns) {
        const struct evidence *c = &r->columns[r->n_wished++];
        if (c->is_enum || c->has_names)
            return c->is_enum ? c->column->target : c->by;
    }
    return NULL;
}

void reconcile_know(struct reconcile *r, struct bytes values)
{
    assert(r->n_wished > 0);
    struct evidence *c = &r->columns[r->n_wished - 1];
    const char *all = (const char *)reconcile_copy(r, values).data;
    c->was_told = true;
    for (size_t at = 0; !r->has_failed && at < values.len; at += strlen(all + at) + 1) {
        struct bytes value = bytes_of_str(all + at);
        buf_put(&c->known, &value, sizeof value);
    }
}

bool reconcile_list_values(const struct oneid_result *breakdown, struct buf *out)
{
    const struct oneid_groups *g = oneid_result_groups(breakdown);
    buf_reset(out);
    if (!g || oneid_result_code(breakdown) != ONEID_OK || oneid_result_is_partial(breakdown))
        return false;
    for (size_t i = 0; i < g->n_groups; i++) {
        buf_put(out, g->groups[i]->value.data, g->groups[i]->value.len);
        buf_put(out, "", !g->groups[i]->none);
    }
    return true;
}

/* --- the result --- */

static void take_totals(const struct reconcile *r, struct reconciliation *out)
{
    uint64_t rows = 0;
    wide_t money = 0;
    for (size_t i = 0; i < RECONCILED_OUTCOMES; i++) {
        out->outcomes[i] = share_sum(&r->outcomes[i]);
        rows += r->outcomes[i].rows;
        money += r->outcomes[i].money;
    }
    assert(rows == r->file.rows && money == r->file.money);
    out->file = share_sum(&r->file);
    out->events = r->n_events;
    out->footers = r->n_footers;
    out->refused_refunds = wide_bounded(r->refused_refunds);
    out->left_out_refunds = wide_bounded(r->left_out_refunds);
    out->refunded = wide_bounded(r->refunded_sum);
    out->has_money = r->amount || r->price;
}

const struct reconciliation *reconcile_result(struct reconcile *r)
{
    if (r->result || r->has_failed)
        return r->has_failed ? NULL : r->result;
    struct reconciliation *out = r->result = reconcile_alloc(r, sizeof *out);
    struct reconciled_column *columns = reconcile_alloc(r, r->n_columns * sizeof *columns);
    if (!out || !columns)
        return NULL;
    take_totals(r, out);
    for (size_t i = 0; i < r->n_columns; i++)
        cells_describe(r, &r->columns[i], &columns[i]);
    formatted_judge(r, out);
    zeros_judge(r);
    meanings_judge(r);
    orders_judge(r);
    structure_judge_repeats(r);
    receipts_judge(r);
    zones_judge(r);
    people_judge(r, out);
    for (const struct evidence *c = r->columns; c < r->end; c++)
        names_judge(r, c);
    answers_judge_refusals(r);
    refusals_judge(r);
    items_judge(r, out);
    expected_judge(r, out);
    out->is_whole = r->has_ended;
    /* The table itself refuses a key that comes again, unless as a version. */
    out->is_partial =
        r->is_partial || r->traces.is_full ||
        (r->records.has_forgotten &&
         (r->has_changes || find(r, COLUMN_UPDATED, NULL) || find(r, COLUMN_MESSAGE_ID, NULL)));
    out->columns = columns;
    out->n_columns = r->n_columns;
    out->refusals = r->refusals;
    out->n_refusals = r->n_refusals;
    out->stops = (const void *)r->stops.data;
    out->n_stops = r->stops.len / sizeof *out->stops;
    seen_close(&r->identities);
    seen_close(&r->records);
    seen_close(&r->spends);
    seen_close(&r->receipts);
    traces_close(&r->traces);
    return r->has_failed ? NULL : out;
}
