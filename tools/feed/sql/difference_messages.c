/* Makes the messages of a difference. The entry's revision ranks them, so that a copy of the feed
 * that sends them late changes nothing. */
#include "difference.h"

#include <base/order.h>
#include <importer/whole.h>
#include <proto/facts.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct oneid_str difference_message_id(struct difference_stamp stamp, const char *suffix,
                                       uint64_t number, struct arena *arena)
{
    enum { ROOM = 64 };
    char *id = difference_alloc(arena, ROOM, 1);
    int n = snprintf(id, ROOM, "sql-%" PRIu32 "-%016" PRIx64, stamp.query, stamp.name.id);
    if (suffix)
        (void)snprintf(id + n, ROOM - (size_t)n, "-%s%" PRIu64, suffix, number);
    return oneid_str_of(id);
}

/* It differs for each row that has had the key. */
static struct oneid_str id_of_row(const sql_sent *sent, struct difference_stamp stamp,
                                  struct arena *arena)
{
    stamp.name.id = sent->archived_from ? sent->archived_from : stamp.name.id;
    return difference_message_id(stamp, sent->reuses ? "row" : NULL, sent->reuses, arena);
}

struct oneid_event difference_event_for(const sql_sent *sent, struct arena *arena)
{
    struct oneid_identity *id = difference_alloc(arena, 1, sizeof *id);
    *id = (struct oneid_identity){sent->ns, oneid_str_of(sent->identity)};
    return (struct oneid_event){.size = sizeof(struct oneid_event),
                                .ids = id,
                                .n_ids = 1,
                                .source = oneid_str_of(sent->source),
                                .spares_erased = true,
                                .is_backfill = sent->is_backfill != 0};
}

static void date(struct oneid_event *e, uint64_t revision)
{
    e->time = (struct oneid_str){0};
    e->ts_ms = (int64_t)(revision / 1000);
    e->order = 1 + (uint32_t)min_u64(revision % 1000, MOMENTS_A_MS - 1);
}

static struct oneid_value text_field(const char *name, struct oneid_str text)
{
    return (struct oneid_value){.name = name, .type = ONEID_TEXT, .text = text};
}

/* An event may declare a field `seq` of its own. False: it does. */
static bool put_rank(const struct schema *s, struct sent_rank rank, struct oneid_value *fields,
                     struct oneid_event *e)
{
    const struct schema_event *event = schema_event_by_name(s, bytes_of_str(e->name));
    const bool has_seq = !event || !schema_any_field_by_name(event, bytes_of_str("seq"));
    fields[e->n_fields++] =
        (struct oneid_value){.name = "updated", .type = ONEID_INTEGER, .integer = rank.updated_ms};
    if (has_seq)
        fields[e->n_fields++] =
            (struct oneid_value){.name = "seq", .type = ONEID_INTEGER, .integer = rank.seq};
    e->fields = fields;
    return has_seq;
}

/* --- the row's own message --- */

static void plan_refund(const struct schema_event *event, const struct csv_event *row,
                        struct sequel_plan *plan)
{
    plan->refunded = row->refunded;
    plan->refunded_at = row->refunded_at;
    plan->returned = row->returned;
    plan->n_returned = row->n_returned;
    plan->key = schema_any_field_by_id(event, event->key)->name;
    for (size_t k = 0; k < event->n_scopes; k++)
        plan->scopes[k] = event->scopes[k].field->name;
}

/* The database has the whole truth. So a version without an amount is no `original`, and an empty
 * `spend` spends nothing. */
static void make_version(const struct column_map *m, const struct csv_event *row,
                         const sql_sent *own, struct difference_stamp stamp, struct arena *arena,
                         struct parcel *out)
{
    struct oneid_event *e = &out->event;
    struct oneid_value *fields = difference_alloc(arena, e->n_fields + 2, sizeof *fields);
    e->n_fields = 0;
    for (size_t i = 0; i < row->event.n_fields; i++) {
        const struct oneid_value *v = &row->event.fields[i];
        if (strcmp(v->name, row->is_exchange ? "exchange" : "refund") == 0 &&
            (v->type != ONEID_TEXT || own->hides_refund_id))
            fields[e->n_fields++] = text_field(v->name, id_of_row(own, stamp, arena));
        else if (strcmp(v->name, "original") != 0)
            fields[e->n_fields++] = *v;
    }
    out->sequel.has_seq = put_rank(m->schema, sent_rank_of_version(stamp.revision), fields, e);
    e->keeps = WHOLE_KEEPS_ALL;
    e->spares_erased |= row->is_refund || oneid_find_value(fields, e->n_fields, "void");
    if (row->refunded.name)
        plan_refund(m->event, row, &out->sequel);
}

/* Only an order's row says who has bought. With its receipt, a member's refund would claim it. */
static void drop_receipt(const struct schema *s, struct arena *arena, struct oneid_event *e)
{
    struct oneid_identity *ids = difference_alloc(arena, e->n_ids, sizeof *ids);
    size_t n = 0;
    for (size_t i = 0; i < e->n_ids; i++) {
        if (!schema_namespace_by_name(s, bytes_of_str(e->ids[i].ns))->is_walk_in)
            ids[n++] = e->ids[i];
    }
    e->ids = ids;
    e->n_ids = n;
}

/* A row's first message has the row's time. A member's later ones have the revision's. An absence
 * ranks just above the last version, so that a row that has returned under another key wins. */
void difference_make_row(const struct difference *d, const struct difference_base *base,
                         const struct query_file *q, const struct csv_event *row,
                         struct difference_stamp stamp, struct arena *arena, struct parcel *out)
{
    const sql_sent *own = d->own;
    const struct oneid_event bare = difference_event_for(own, arena);
    struct oneid_event *e = &out->event;
    *out = (struct parcel){.event = row ? row->event : bare};
    if (row)
        out->sequel = (struct sequel_plan){.balances = row->balances,
                                           .n_balances = row->n_balances,
                                           .n_expiring = row->n_expiring,
                                           .last_day = row->last_day};
    if (e->time.len == 0 || (!e->name && own->changes > 0))
        date(e, d->is_absent ? base->revision + 1000 : stamp.revision);
    else /* a changed order's traits must not tie with the earlier ones */
        e->order = own->changes ? (uint32_t)min_u64(own->changes + 1, MOMENTS_A_MS) : 0;
    e->spares_erased = e->time.len == 0 && !q->map.revives_erased;
    e->is_listed = !q->map.tags_again && (!row || row->event.time.len == 0);
    e->is_backfill = own->is_backfill != 0;
    if (e->message_id.len == 0 || !e->name)
        e->message_id = e->name ? id_of_row(own, stamp, arena)
                                : difference_message_id(stamp, "r", stamp.revision, arena);
    if (own->overruled) {
        e->ids = bare.ids;
        e->n_ids = 1;
        e->n_current = 0;
    }
    if (row && row->record) {
        e->want_effect = row->is_refund && q->map.schema->has_walk_ins; /* has it met its order? */
        if (row->is_refund && !difference_is_walk_in(q->map.schema, own))
            drop_receipt(q->map.schema, arena, e);
        make_version(&q->map, row, own, stamp, arena, out);
        if (!whole_state(&q->map, !own->has_lines, arena, e))
            abort(); /* out of memory, as in difference_alloc */
        return;
    }
    e->n_counters = e->n_spends = e->last_day.len = 0;
    e->is_paid = e->n_coupons > 0;
    if (e->name)
        return;
    difference_select_cells(q, own, (msec_t)(stamp.revision / 1000), d->is_absent, arena, e);
    if (difference_is_closed(own)) { /* its phone may have a new holder */
        e->ids = bare.ids;
        e->n_ids = 1;
    }
    e->is_listed &= e->n_tags_add + e->n_tags_remove > 0 &&
                    !difference_has_changed(own, DIFFERENCE_CELL_CLOSED);
}

/* --- removals and bookings --- */

void difference_make_removal(const sql_sent *sent, const sql_record *record, const struct schema *s,
                             struct difference_stamp stamp, struct arena *arena,
                             struct oneid_event *out)
{
    struct oneid_value *fields = difference_alloc(arena, record->n_fields + 3, sizeof *fields);
    *out = difference_event_for(sent, arena);
    out->name = record->name;
    out->message_id = id_of_row(sent, stamp, arena);
    date(out, record->revision);
    for (size_t i = 0; i < record->n_fields && i < record->n_values; i++)
        fields[out->n_fields++] =
            text_field(record->fields[i],
                       record->values[i][0] ? oneid_str_of(record->values[i]) : out->message_id);
    fields[out->n_fields++] = text_field("void", oneid_str_of(SENT_VOID_REMOVED));
    (void)put_rank(s, sent_rank_of_removal(record->revision), fields, out);
}

/* A ledger's bookings all have the row's time, so that they meet in one lot. */
void difference_make_booking(const sql_sent *sent, const sql_points *booking,
                             const struct schema *s, struct difference_stamp stamp,
                             struct arena *arena, struct oneid_event *out)
{
    const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(booking->counter));
    const bool spends = booking->amount < 0 && t && t->type == TRAIT_COUNTER;
    const decimal_t amount = spends ? -booking->amount : booking->amount;
    struct oneid_value *v = difference_alloc(arena, 1, sizeof *v);
    *v = (struct oneid_value){.name = booking->counter,
                              .type = amount % DECIMAL_ONE == 0 ? ONEID_INTEGER : ONEID_REAL,
                              .integer = amount / DECIMAL_ONE,
                              .real = (double)amount / DECIMAL_ONE};
    *out = difference_event_for(sent, arena);
    char id[80];
    (void)snprintf(id, sizeof id, SENT_BOOKING_PREFIX "%" PRIu32 "-%016" PRIx64 "-%" PRIu32,
                   stamp.query, stamp.name.id, booking->number);
    out->message_id = oneid_str_of(difference_text(arena, oneid_str_of(id)));
    out->time = oneid_str_of(sent->time);
    if (booking->is_total || out->time.len == 0)
        date(out, stamp.revision);
    out->spares_erased = out->time.len == 0 || sent->changes > 0 || spends;
    *(spends ? &out->spends : &out->counters) = v;
    *(spends ? &out->n_spends : &out->n_counters) = 1;
    out->is_paid = spends;
    if (booking->amount > 0 && t && t->expires.months > 0)
        out->last_day = oneid_str_of(sent->last_day);
}
