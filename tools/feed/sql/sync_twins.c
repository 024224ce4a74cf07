/* Changes the other entries that a row's change concerns, before the row is sent. Two rows may name
 * one record, so removing it for one row means sending the other again. Likewise, two addresses may
 * set one trait. Refunds follow their order, and an archived row gets an entry of its own. */
#include "sync_internal.h"

#include <base/order.h>
#include <formats/value.h>
#include <oneid/history.h>

/* The search would be quadratic for a person such as a till's account. */
enum { PERSON_ROWS_MAX = 512 };

struct entries {
    struct sent_name names[PERSON_ROWS_MAX];
    Oneid__V1__SentRow *rows[PERSON_ROWS_MAX];
    sql_sent *sent[PERSON_ROWS_MAX]; /* empty unless it is the person's, and has a key */
    size_t n;
};

static bool loses_record(const sql_sent *twin, uint64_t revision, const sql_sent *part)
{
    for (size_t i = 0; i < part->n_removals; i++) {
        if (revision <= part->removals[i]->revision &&
            difference_has_record(twin, part->removals[i]))
            return true;
    }
    return false;
}

/* A trait that the twin has is not removed, and counts as changed in the twin's next difference. */
static bool hand_on_traits(const struct schema *s, sql_sent *twin, sql_sent *gone)
{
    const size_t n = gone->n_changed_cells;
    for (size_t i = 0; i < twin->n_cells && i < twin->n_cell_hashes; i++) {
        for (size_t k = 0; k < gone->n_changed_cells; k++) {
            if (gone->changed_cells[k] != twin->cells[i] || !schema_trait_by_id(s, twin->cells[i]))
                continue;
            gone->changed_cells[k] = gone->changed_cells[--gone->n_changed_cells];
            twin->cell_hashes[i] = 0;
        }
    }
    return gone->n_changed_cells < n;
}

static bool clears_traits(const struct sync_task *t, const sql_sent *part)
{
    return t->d.is_absent && t->d.sends_row && part == t->d.own && part->n_cells == 0;
}

static enum error_code read_person(struct sync *s, uint32_t query, uint64_t person,
                                   struct entries *out, struct error *err)
{
    struct sent_scan scan = {.query = query, .person = person, .limit = PERSON_ROWS_MAX};
    arena_reset(&s->scratch);
    for (out->n = 0; person && !scan.is_done && out->n < PERSON_ROWS_MAX;) {
        struct sent_brief *rows;
        size_t n;
        if (sent_rows_scan(s->client, &scan, &s->scratch, &rows, &n, err) != ERR_OK)
            return err->code;
        for (size_t i = 0; i < n && out->n < PERSON_ROWS_MAX; i++)
            out->names[out->n++] = rows[i].name;
    }
    if (sent_rows_read(s->client, query, out->names, out->n, &s->scratch, out->rows, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; i < out->n; i++) {
        const Oneid__V1__SentPart *own = out->rows[i]->own;
        const bool is_own = own && own->person == person && out->rows[i]->key.len > 0;
        out->sent[i] = generated_unpack(&oneid__v1__sql_sent__descriptor,
                                        is_own ? bytes_of_binary(own->content) : bytes_of(NULL, 0),
                                        &s->scratch, err);
        if (!out->sent[i])
            return err->code;
    }
    return ERR_OK;
}

/* No row has the hash 0. If the write conflicts, the twin has just got a higher rank. */
static enum error_code mark_twins(struct sync *s, const struct sync_task *t, sql_sent *part,
                                  uint64_t person, struct error *err)
{
    struct entries all;
    if (!part || (part->n_removals == 0 && !clears_traits(t, part)))
        return ERR_OK;
    if (read_person(s, s->query, person, &all, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; i < all.n; i++) {
        Oneid__V1__SentRow *entry = all.rows[i];
        if (sent_name_compare(all.names[i], t->out->name) == 0)
            continue;
        if (clears_traits(t, part) && !(entry->flags & SENT_FLAG(MISSING)) &&
            hand_on_traits(s->schema, all.sent[i], part))
            entry->own->content = sync_pack(all.sent[i], &s->scratch);
        else if (!loses_record(all.sent[i], entry->revision, part))
            continue;
        struct sent_write write = {all.names[i], SENT_ACTION(AMEND), .row = entry};
        entry->hash = 0;
        if (sent_rows_write(s->client, s->query, &write, 1, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

static uint64_t receipt_of_record(struct sync *s, const sql_record *order)
{
    struct buf text = {0};
    for (size_t i = 0; i < order->n_values; i++) {
        if (i > 0)
            buf_put_u8(&text, '/');
        buf_put(&text, order->values[i], strlen(order->values[i]));
    }
    const struct oneid_identity id = {s->file->map.walk_ins->name,
                                      {(const char *)text.data, text.len}};
    const uint64_t digest = difference_digest(s->schema, &id, &s->arena, &(struct bytes){0});
    buf_free(&text);
    return digest;
}

/* Marks the query's rows of this order that name only its receipt. The removal must outrank them.
 */
static enum error_code mark_walk_ins(struct sync *s, struct sync_task *t, sql_record *order,
                                     uint32_t query, uint64_t receipt, struct error *err)
{
    struct entries all;
    if (read_person(s, query, receipt, &all, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; i < all.n; i++) {
        struct sent_write write = {all.names[i], SENT_ACTION(AMEND), .row = all.rows[i]};
        if ((query == s->query && sent_name_compare(all.names[i], t->out->name) == 0) ||
            all.sent[i]->n_records == 0 ||
            !difference_is_of_one_order(all.sent[i]->records[0], order))
            continue;
        if (difference_has_record(all.sent[i], order))
            order->revision = max_u64(order->revision, all.rows[i]->revision);
        all.rows[i]->flags |= SENT_FLAG(UNFINISHED);
        all.rows[i]->hash = 0;
        t->out->moves_refunds = true;
        if (sent_rows_write(s->client, query, &write, 1, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

/* A member's order may have had a walk-in's number for a while. The receipt has then led that
 * order and its refunds to her, so they are sent again after the removal. */
static enum error_code release_walk_ins(struct sync *s, struct sync_task *t, sql_sent *part,
                                        const uint32_t *refund_queries, struct error *err)
{
    const bool is_of_member = part && !difference_is_walk_in(s->schema, part);
    for (size_t k = 0; is_of_member && k < part->n_removals; k++) {
        sql_record *order = part->removals[k];
        const uint64_t receipt = difference_is_refund(order) ? 0 : receipt_of_record(s, order);
        if (mark_walk_ins(s, t, order, s->query, receipt, err) != ERR_OK)
            return err->code;
        for (const uint32_t *q = refund_queries; q && *q; q++) {
            if (*q != s->query && mark_walk_ins(s, t, order, *q, receipt, err) != ERR_OK)
                return err->code;
        }
    }
    return ERR_OK;
}

/* A write conflicts if an earlier attempt has made it. */
static enum error_code write_archived(struct sync *s, struct error *err)
{
    struct sent_write *writes = difference_alloc(&s->arena, s->n_tasks, sizeof *writes);
    size_t n = 0;
    for (const struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        const sql_sent *old = t->d.former;
        if (!t->sends || !old || !old->archive_id)
            continue;
        Oneid__V1__SentRow *entry = difference_alloc(&s->arena, 1, sizeof *entry);
        *entry = (Oneid__V1__SentRow){GENERATED(sent_row), .flags = SYNC_FLAG_ARCHIVED,
                                      .own = sync_pack_part(s, old, t->d.former_person)};
        t->out->archived = old->figure;
        t->out->archive = (struct sent_name){.id = old->archive_id};
        writes[n++] = (struct sent_write){t->out->archive, SENT_ACTION(WRITE), .row = entry};
    }
    return n > 0 ? sent_rows_write(s->client, s->query, writes, n, err) : ERR_OK;
}

/* Gives a refund's entry the order's buyer, and leaves it unfinished, so that its query reads and
 * sends it again. An entry without a hash has sent nothing since its last move. */
static void hand_on(struct sync *s, const sql_sent *buyer, uint64_t person,
                    Oneid__V1__SentRow *entry, sql_sent *refund)
{
    const struct difference_base base = {refund, .person = entry->own->person};
    struct difference d;
    if (refund->records[0]->revision == 0)
        refund->records[0]->revision = entry->revision;
    if (base.person != person) {
        difference_of_absence(&d, &base, DIFFERENCE_TAKES_BACK, &s->scratch);
        if (entry->hash != 0 || !entry->former)
            entry->former = sync_pack_part(s, d.own, base.person);
        refund->ns = buyer->ns;
        refund->identity = buyer->identity;
        refund->overruled = refund->overruled ? refund->overruled : base.person;
    }
    entry->own = sync_pack_part(s, refund, person);
    entry->flags |= SENT_FLAG(UNFINISHED);
    entry->hash = 0;
}

/* If the order has a new number, its refunds are only read again: another order may take the old
 * one. If a write conflicts, the refund has just been read again, or erased. */
static enum error_code move_refunds(struct sync *s, struct sync_task *t, const sql_record *order,
                                    uint32_t query, uint64_t person, struct error *err)
{
    struct entries all;
    if (read_person(s, query, person, &all, err) != ERR_OK)
        return err->code;
    for (size_t i = 0; i < all.n; i++) {
        const sql_record *r = all.sent[i]->n_records > 0 ? all.sent[i]->records[0] : NULL;
        if (!r || !difference_is_refund(r) || !difference_is_of_one_order(r, order))
            continue;
        const bool keeps_number = difference_has_record(t->d.own, order);
        hand_on(s, t->d.own, keeps_number ? t->d.person : person, all.rows[i], all.sent[i]);
        t->out->moves_refunds = true;
        struct sent_write write = {all.names[i], SENT_ACTION(WRITE), .row = all.rows[i]};
        if (sent_rows_write(s->client, query, &write, 1, err) != ERR_OK)
            return err->code;
    }
    return ERR_OK;
}

/* The order under which the row's refunds lie; NULL: it has kept its buyer and its number. */
static const sql_record *former_order(const struct difference *d)
{
    const sql_sent *left = d->former ? d->former : d->own;
    if (!d->own || d->own->n_records == 0 || difference_is_refund(d->own->records[0]) ||
        left->archive_id)
        return NULL;
    if (left->n_removals > 0 && !difference_is_refund(left->removals[left->n_removals - 1]))
        return left->removals[left->n_removals - 1];
    return d->former ? d->own->records[0] : NULL;
}

/* NULL: the row has none. It lives until the next row is read. */
static const struct oneid_identity *find_receipt(struct sync *s, const struct sync_task *t)
{
    const struct csv_event *e = query_row_read(s->file, t->out->row, &(struct complaint){0});
    for (size_t i = 0; e && i < e->event.n_ids; i++) {
        if (schema_namespace_by_name(s->schema, bytes_of_str(e->event.ids[i].ns))->is_walk_in)
            return &e->event.ids[i];
    }
    return NULL;
}

/* 0: the row has none. */
static uint64_t receipt_of(struct sync *s, const struct sync_task *t)
{
    const struct oneid_identity *id = find_receipt(s, t);
    return id ? difference_digest(s->schema, id, &s->arena, &(struct bytes){0}) : 0;
}

enum error_code sync_finds_walk_in(struct sync *s, const struct sync_task *t, bool *out,
                                   struct error *err)
{
    const struct oneid_identity *id = find_receipt(s, t);
    if (!id)
        return ERR_OK;
    struct oneid_result *r = oneid_wait(oneid_get(s->client, id, 0, 0));
    *out = oneid_result_profile(r) && oneid_result_profile(r)->is_walk_in;
    return handover_end(r, err);
}

/* Her order may be void or wholly refunded. A removed one is not in her history. */
static enum error_code find_order(struct sync *s, const struct sync_task *t, bool *has_it,
                                  struct error *err)
{
    const sql_record *refund = t->d.own->records[0];
    const char *event = refund->name;
    const struct oneid_history_query query = {
        .size = sizeof query, .events = &event, .n_events = 1, .limit = 1000};
    struct oneid_result *r = oneid_wait(oneid_history(s->client, NULL, t->lacks_order, &query, 0));
    const struct oneid_history_page *page = oneid_result_history(r);
    *has_it = page && oneid_result_cursor(r)[0]; /* it may be on a later page */
    for (size_t i = 0; page && i < page->n_items; i++)
        *has_it |=
            page->items[i]->state != ONEID_HISTORY_AWAITED &&
            is_same_str(page->items[i]->key, oneid_str_of(refund->values[refund->n_values - 2]));
    return handover_end(r, err);
}

enum error_code sync_follow_receipt(struct sync *s, struct sync_task *t, struct error *err)
{
    const struct oneid_identity *id = find_receipt(s, t);
    bool has_order = false;
    if (!id || !t->writes || t->action != SENT_ACTION(FINISH) ||
        !difference_is_refund(t->d.own->records[0]))
        return ERR_OK;
    struct oneid_result *r = oneid_wait(oneid_get(s->client, id, 0, 0));
    const struct oneid_profile *holder = oneid_result_profile(r);
    const bool is_elsewhere = holder && holder->one_id != t->lacks_order;
    if (handover_end(r, err) || (is_elsewhere && find_order(s, t, &has_order, err)))
        return err->code;
    if (is_elsewhere && !has_order) {
        const sql_sent receipt = {.ns = difference_text(&s->arena, oneid_str_of(id->ns)),
                                  .identity = difference_text(&s->arena, id->value)};
        hand_on(s, &receipt, receipt_of(s, t), t->entry, t->d.own);
        sync_set_action(t, SENT_ACTION(WRITE));
        t->out->moves_refunds = true;
    }
    return ERR_OK;
}

enum error_code sync_mark_others(struct sync *s, const struct sync_options *o, struct error *err)
{
    for (struct sync_task *t = s->tasks; t < s->tasks + s->n_tasks; t++) {
        if (t->sends && s->file && (!o->is_backfill || clears_traits(t, t->d.own)) &&
            (mark_twins(s, t, t->d.own, t->d.person, err) != ERR_OK ||
             mark_twins(s, t, t->d.former, t->d.former_person, err) != ERR_OK))
            return err->code;
        const sql_record *order = t->sends && t->out->row ? former_order(&t->d) : NULL;
        const uint64_t buyer = t->d.former ? t->d.former_person : t->d.person;
        for (const uint32_t *q = o->refund_queries; order && q && *q; q++) {
            if (move_refunds(s, t, order, *q, receipt_of(s, t), err) != ERR_OK ||
                move_refunds(s, t, order, *q, buyer, err) != ERR_OK)
                return err->code;
        }
        if (t->sends && s->file && s->file->map.walk_ins &&
            sync_has_flag(t, SENT_FLAG(UNFINISHED)) &&
            (release_walk_ins(s, t, t->d.own, o->refund_queries, err) != ERR_OK ||
             release_walk_ins(s, t, t->d.former, o->refund_queries, err) != ERR_OK))
            return err->code;
    }
    return write_archived(s, err);
}
