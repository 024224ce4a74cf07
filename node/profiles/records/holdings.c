#include "holdings.h"
#include "book.h"
#include "keeps.h"
#include "standing.h"
#include "walk_ins.h"

#include <proto/moves.h>
#include <proto/sent_row.h>

enum { PAGE_PEOPLE = 128, PAGE_BYTES = 1 << 20 };

static bool find_sheet(struct machine *m, const struct profile *p, name_id event, struct bytes key,
                       struct sheet *out)
{
    const struct sheet like = {.place.hash = sheet_hash(event, key), .kind = SHEET_IDLE};
    struct book b;
    return p->rec.book && book_open(m, p->rec.book, &b) && book_get(&b, &like, out);
}

/* --- receipts --- */

static bool owns_other_order(struct machine *m, const struct profile *p, const struct sheet *s)
{
    const uint64_t owner = sheet_group_at(s, &(size_t){0}).best->owner;
    const struct arena_mark mark = arena_mark(&m->scratch);
    struct sheet_head h;
    struct sheet other;
    struct book b;
    bool owns = false;
    (void)book_open(m, p->rec.book, &b);
    for (struct book_walk w = book_older_than(&b, NULL); !owns && book_next(&w, &h);
         arena_rewind(&m->scratch, mark))
        owns = h.kind == SHEET_COUNTS && h.event == s->event && h.place.hash != s->place.hash &&
               book_read(&b, &h, &other) && walk_ins_content(&other)->owner == owner;
    return owns;
}

/* A member's receipt that owns the order; -1: none that is loaded. */
static ptrdiff_t find_receipt(const struct machine *m, const struct record *r,
                              const struct sheet *s)
{
    for (size_t i = 0; !r->is_walk_in && i < r->n_ids; i++) {
        if (r->ids[i].handle == sheet_group_at(s, &(size_t){0}).best->owner)
            return walk_ins_is_receipt(m, r->ids[i].id) ? (ptrdiff_t)i : -1;
    }
    return -1;
}

/* A receipt of several orders stays. */
static ptrdiff_t leaving_receipt(struct machine *m, struct profile *p, const struct sheet *s)
{
    if (!m->o.schema->has_walk_ins)
        return -1;
    p->rec = overflow_whole(m, &p->rec);
    const ptrdiff_t at = find_receipt(m, &p->rec, s);
    return at >= 0 && !owns_other_order(m, p, s) ? at : -1;
}

/* A removal that names only the receipt says nothing about the member who has claimed it. */
static bool ends_purchase(const struct machine *m, const struct command *c, const struct version *v)
{
    return v->is_move || (v->is_removed && !v->is_confined && !(v->flags & VERSION_IS_REFUND) &&
                          machine_rules(m) >= RULES_ONE_MODEL && !walk_ins_has_only_receipts(m, c));
}

ptrdiff_t holdings_leaving_receipt(struct machine *m, struct profile *p, const struct command *c)
{
    struct record_message r;
    struct sheet s;
    if (!m->o.schema->has_walk_ins || c->record.len == 0 || !record_message_decode(c->record, &r) ||
        !ends_purchase(m, c, &r.version) || !find_sheet(m, p, r.event, r.key, &s) ||
        !sheet_group_at(&s, &(size_t){0}).is_cancelled)
        return -1;
    return leaving_receipt(m, p, &s);
}

bool holdings_has_left(struct machine *m, const struct profile *p, const struct record_message *r)
{
    struct sheet s;
    if (!r || r->version.seq == 0 || machine_rules(m) < RULES_ONE_MODEL ||
        !find_sheet(m, p, r->event, r->key, &s) || !sheet_is_removed(&s))
        return false;
    const struct version *v = &r->version, *last = &sheet_group_at(&s, &(size_t){0}).best->v;
    return (v->flags & VERSION_IS_REFUND) ||
           (v->updated != last->updated ? v->updated < last->updated : v->seq <= last->seq);
}

/* --- one order --- */

/* Without the parts that shards set. Coupons stay with the person who has used them. */
static void put_for_sending(struct buf *out, struct version v)
{
    v.takes = v.stamp = v.inherited = v.uses = bytes_of(NULL, 0);
    v.content = 0;
    v.late_day = 0;
    v.late_ms = 0;
    version_put(out, &v);
}

static struct bytes take_row(struct machine *m)
{
    const struct bytes row = arena_must_copy(&m->scratch, buf_bytes(&m->row));
    buf_reset(&m->row);
    return row;
}

static void add_versions(struct machine *m, const struct sheet_group *g, const struct standing *s,
                         struct holding *out)
{
    struct version content = keeps_version(g, g->best, &m->scratch)->v;
    struct record_counter c;
    buf_reset(&m->row);
    for (struct reader r = reader_of(content.counters); record_counter_next(&r, &c);) {
        c.amount = c.is_spent ? 0 : c.amount; /* terms name the counters by their places */
        record_counter_put(&m->row, &c);
    }
    content.counters = take_row(m);
    put_for_sending(&m->row, content);
    out->content = take_row(m);
    put_for_sending(&m->row, g->best->v);
    out->best = take_row(m);
    for (size_t i = 0; i < s->n_refunds; i++) {
        struct version refund = *s->refunds[i].version;
        refund.ts = s->refunds[i].timing->ts;
        refund.day = s->refunds[i].timing->day;
        const bool is_of_sql = sent_rank_is_of_version(refund.updated / 1000, refund.seq);
        if (!refund.is_confined && !(s->is_removed && is_of_sql)) /* that feed moves it itself */
            put_for_sending(&m->row, refund);
    }
    out->refunds = take_row(m);
}

/* The last void that a move has made; NULL: there is none. */
static const struct version *find_move(const struct sheet_group *g)
{
    const struct version *move = NULL;
    for (size_t i = 0; i < g->n; i++)
        move = g->versions[i].v.is_move ? &g->versions[i].v : move;
    return move;
}

/* Messages without a source may be of two senders. One that says `corrects` by hand means what it
 * says. */
static bool is_overruled(const struct sheet_group *g)
{
    const struct version *best = &g->best->v, *move = find_move(g);
    return move && (best->source.len == 0 || !bytes_equal(move->source, best->source)) &&
           !(best->corrects && best->seq == 0);
}

static bool is_fresh(const struct machine *m, const struct sheet *s)
{
    bool has_patch = false;
    for (size_t i = 0; i < s->n; i++)
        has_patch |= s->versions[i].v.is_patch;
    return has_patch && s->received >= m->today - 1;
}

static unsigned flags_of(const struct machine *m, const struct profile *p, const struct sheet *s,
                         const struct standing *now)
{
    const struct sheet_group g = sheet_group_at(s, &(size_t){0});
    const struct version *v = &now->best->v;
    const bool is_weak = v->is_confined || (v->flags & VERSION_IS_ORIGINAL);
    const bool has_rest = now->n_refunds > 0 || find_receipt(m, &p->rec, s) >= 0 ||
                          (m->o.schema->has_walk_ins && p->rec.more.n > 0);
    return (g.is_cancelled ? HOLDING_IS_CANCELLED : HOLDING_STANDS) |
           (sheet_timing(s)->flags & VERSION_IS_DATED ? HOLDING_IS_DATED : 0U) |
           (is_weak || p->rec.is_walk_in ? HOLDING_IS_WEAK : 0U) |
           (!is_weak && p->rec.is_walk_in ? HOLDING_IS_WALK_IN : 0U) |
           (is_overruled(&g) ? HOLDING_IS_OVERRULED : 0U) |
           (v->corrects && v->seq > 0 ? HOLDING_IS_OF_DATABASE : 0U) |
           (v->corrects && v->seq == 0 ? HOLDING_CORRECTS : 0U) |
           (g.is_cancelled && find_move(&g) ? HOLDING_HAS_MOVED : 0U) |
           (v->flags & VERSION_HAS_UPDATED ? HOLDING_HAS_UPDATED : 0U) |
           (is_fresh(m, s) ? HOLDING_IS_FRESH : 0U) | (v->lines.len > 0 ? HOLDING_HAS_LINES : 0U) |
           (has_rest ? HOLDING_HAS_REST : 0U);
}

static struct record_value field_of(const struct standing *s, const char *name)
{
    const struct record_value *v =
        record_values_find(s->fields, name_id_of(NAME_FIELD, bytes_of_str(name)));
    return v ? *v : (struct record_value){0};
}

static struct holding holding_of(struct machine *m, const struct move_order *o, bool is_whole)
{
    struct holding h = {.person = o->person};
    struct standing sold = {0};
    struct profile p;
    struct sheet s;
    if (!machine_owns(m, slot_of_one_id(o->person)) || !profile_load(m, o->person, &p))
        return h;
    if (p.rec.state == PROFILE_MERGING || p.rec.state == PROFILE_REDIRECT)
        return (struct holding){.person = p.rec.state == PROFILE_MERGING ? p.id : p.rec.target,
                                .flags = HOLDING_IS_AWAY};
    if (p.rec.state != PROFILE_LIVE || !find_sheet(m, &p, o->event, o->key, &s) ||
        !walk_ins_content(&s))
        return h;
    const struct standing now = standing_of(&s, &m->scratch);
    const struct sheet_group g = sheet_group_at(&s, &(size_t){0});
    standing_read(&(struct version){.fields = now.best->v.fields}, &m->scratch, &sold);
    h.flags = flags_of(m, &p, &s, &now);
    h.ts = now.ts;
    h.updated = g.best->v.updated;
    h.seq = g.best->v.seq;
    h.source = g.best->v.source;
    h.amount = field_of(&sold, "amount").number;
    h.shop = field_of(&sold, "shop").text;
    h.channel = field_of(&sold, "channel").text;
    buf_reset(&m->row);
    for (const struct sheet_version *v = g.versions; v < g.versions + g.n; v++) {
        if (v->import && !v->v.is_move)
            buf_put_u32(&m->row, v->import);
    }
    h.imports = take_row(m);
    if (!is_whole)
        return h;
    add_versions(m, &g, &now, &h);
    const ptrdiff_t receipt = leaving_receipt(m, &p, &s);
    h.receipt = receipt >= 0 ? p.rec.ids[receipt].id : h.receipt;
    h.witness = p.rec.ids[profile_witness(m, &p.rec)].id;
    return h;
}

/* --- recent orders --- */

/* An import has looked up the rows of its files, and only it knows their shared bills. */
static bool is_recent(const struct machine *m, const struct sheet *s)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, s->event);
    const struct version *v = &walk_ins_content(s)->v;
    return e && e->is_searched && s->received >= m->today - 1 && v->is_patch &&
           (v->seq > 0 || !(v->corrects || (v->keeps & VERSION_KEEPS_OTHER_SPENDS)));
}

/* Returns the bytes that it has read. */
static size_t list_person(struct machine *m, one_id id, struct buf *out)
{
    struct profile p;
    struct book b;
    struct sheet_head h;
    struct sheet s;
    if (!machine_owns(m, slot_of_one_id(id)) || !profile_load(m, id, &p) ||
        p.rec.state != PROFILE_LIVE || !p.rec.book || !book_open(m, p.rec.book, &b))
        return 0;
    const struct arena_mark mark = arena_mark(&m->scratch);
    for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &h);
         arena_rewind(&m->scratch, mark)) {
        if (h.kind == SHEET_COUNTS && book_read(&b, &h, &s) && is_recent(m, &s))
            move_order_put(out, &(struct move_order){.person = id, .event = s.event, .key = s.key});
    }
    return (size_t)b.bytes;
}

static void list_page(struct machine *m, one_id after, struct buf *out)
{
    const struct bytes key = arena_must_copy(&m->scratch, key_of_number(m, KIND_PROFILE, after));
    const struct store_page people =
        store_keys(m->o.store, kind_key(KIND_PROFILE), key, PAGE_PEOPLE, &m->scratch);
    size_t n = 0;
    buf_put_u64(out, 0);
    for (size_t bytes = 0; n < people.n && bytes < PAGE_BYTES; n++)
        bytes += list_person(m, row_key_number(people.keys[n]), out);
    if (n < people.n || n == PAGE_PEOPLE)
        bytes_store_u64(out->data, row_key_number(people.keys[n - 1]));
}

void holdings_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    struct reader r = reader_of(c->content);
    const bool is_whole = c->content.len > 0 && reader_u8(&r);
    struct buf answer = {0};
    struct move_order o;
    (void)now_ms;
    if (c->content.len == 0)
        list_page(m, c->profile, &answer);
    for (const struct arena_mark mark = arena_mark(&m->scratch); move_order_next(&r, &o);
         arena_rewind(&m->scratch, mark)) {
        const struct holding h = holding_of(m, &o, is_whole);
        holding_put(&answer, &h);
    }
    *out = (struct reply){.status = REPLY_OK};
    if (r.ok)
        reply_copy(out, &out->content, &answer, arena);
    else
        reply_fail(out, ERR_MALFORMED, "the list of orders is malformed");
    buf_free(&answer);
}
