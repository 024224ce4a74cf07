#include "walk_ins.h"

#include "coupons.h"
#include "doubts.h"
#include "erase.h"
#include "layers.h"
#include "marks.h"
#include "part.h"
#include "peek.h"
#include "records.h"
#include "stamp.h"
#include "standing.h"

#include <proto/earning.h>

/* A walk-in without events stays so long: its order may still be on its way. */
enum { EMPTY_DAYS = 7 };

bool walk_ins_is_receipt(const struct machine *m, struct identity id)
{
    const struct schema_namespace *ns =
        m->o.schema->has_walk_ins ? schema_namespace_by_id(m->o.schema, id.ns) : NULL;
    return ns && ns->is_walk_in;
}

/* A freed identity has left its data, so it counts as it did. A namespace that the schema has lost
 * changes nothing. */
static bool is_of_walk_in(const struct machine *m, const struct record *r, struct identity id)
{
    const struct schema_namespace *ns =
        id.ns == NAMESPACE_FORMER ? schema_namespace_by_name(m->o.schema, former_namespace(id))
                                  : schema_namespace_by_id(m->o.schema, id.ns);
    return ns ? ns->is_walk_in : r->is_walk_in;
}

bool walk_ins_is_one(const struct machine *m, const struct record *r)
{
    bool is_one = r->n_ids > 0 && (m->o.schema->has_walk_ins || r->is_walk_in);
    for (size_t i = 0; is_one && i < r->n_ids; i++)
        is_one = is_of_walk_in(m, r, r->ids[i].id);
    for (size_t i = 0; is_one && i < r->n_counts; i++)
        is_one = is_of_walk_in(m, r, (struct identity){.ns = r->counts[i].ns});
    return is_one;
}

void walk_ins_note(struct machine *m, struct profile *p)
{
    struct record *r = &p->rec;
    if (r->state != PROFILE_LIVE || walk_ins_is_one(m, r) == r->is_walk_in)
        return;
    r->is_walk_in = !r->is_walk_in;
    if (r->is_walk_in) {
        m->counters.profiles--;
        forgetting_expect_walk_in(m, r->book ? FORGETTING_NEVER : m->today + EMPTY_DAYS + 1);
    } else {
        m->counters.profiles++;
    }
    m->dirty = true;
    emit_walk_in(m, p);
}

bool walk_ins_would_join(const struct machine *m, const struct record *w, const struct record *l,
                         struct identity a, struct identity b)
{
    return (walk_ins_is_receipt(m, a) || walk_ins_is_receipt(m, b)) && !walk_ins_is_one(m, w) &&
           !walk_ins_is_one(m, l);
}

bool walk_ins_has_receipt(const struct machine *m, const struct command *c)
{
    for (size_t i = 0; i < c->n_ids; i++) {
        if (walk_ins_is_receipt(m, c->ids[i]))
            return true;
    }
    return false;
}

bool walk_ins_has_only_receipts(const struct machine *m, const struct command *c)
{
    for (size_t i = 0; i < c->n_ids; i++) {
        if (!walk_ins_is_receipt(m, c->ids[i]))
            return false;
    }
    return c->n_ids > 0;
}

/* --- a receipt's order --- */

const struct sheet_version *walk_ins_content(const struct sheet *s)
{
    const struct sheet_version *best = sheet_group_at(s, &(size_t){0}).best;
    return best->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND | VERSION_IS_RETIRED) ? NULL : best;
}

static bool is_order(const struct machine *m, name_id event, enum sheet_kind kind)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, event);
    return e && !e->is_built_in && kind != SHEET_PLAIN;
}

/* An owner that is not loaded is one of very many identities, and is taken for a receipt. */
static bool may_be_receipt(const struct machine *m, const struct record *r, uint64_t handle)
{
    for (size_t i = 0; i < r->n_ids; i++) {
        if (r->ids[i].handle == handle)
            return walk_ins_is_receipt(m, r->ids[i].id);
    }
    return true;
}

uint64_t walk_ins_owner(const struct machine *m, const struct record *r, const struct command *c,
                        const struct sheet *was, uint64_t primary)
{
    for (size_t i = 0; i < c->n_ids; i++) {
        ptrdiff_t at = walk_ins_is_receipt(m, c->ids[i]) ? record_find(r, c->ids[i]) : -1;
        if (at >= 0)
            return r->ids[at].handle;
    }
    for (size_t i = 0; was && i < was->n; i++) {
        const struct sheet_version *v = &was->versions[i];
        if (v->import == 0 && may_be_receipt(m, r, v->owner)) /* an undo may remove the owner */
            return v->owner;
    }
    return primary;
}

/* Would the walk-in's version replace the member's, and earn less than it would have for her? A
 * rating gives a walk-in's order her level too. */
static bool lowers_earning(struct machine *m, const struct sheet *of_walk_in,
                           const struct sheet *of_member)
{
    const struct version *own = &walk_ins_content(of_member)->v;
    const struct sheet united = sheet_unite(of_member, of_walk_in, &m->scratch);
    const struct standing s = standing_of(&united, &m->scratch);
    if (s.state != STANDING_STANDS || s.best->v.digest == own->digest)
        return false;
    struct version claimed = s.best->v, hers = claimed;
    struct record_counter c;
    size_t place = 0;
    hers.stamp = own->stamp;
    if (earning_stamp_is_rated(claimed.stamp, NULL))
        claimed.stamp = stamp_as_walk_in(m, own);
    for (struct reader r = reader_of(claimed.counters); record_counter_next(&r, &c); place++) {
        if (c.is_earned && earning_of_version(&claimed, place, s.day, &m->scratch) <
                               earning_of_version(&hers, place, s.day, &m->scratch))
            return true;
    }
    return standing_of(of_member, &m->scratch).n_gifts > s.n_gifts;
}

/* Must two sheets with one key stay apart? `owners` has the member's identities by handle. */
static bool are_two_orders(struct machine *m, const struct sheet *of_walk_in,
                           const struct sheet *of_member, const struct record *owners)
{
    const struct sheet_version *a = walk_ins_content(of_walk_in), *b = walk_ins_content(of_member);
    if (!a || !b)
        return (a || b) && (of_walk_in->kind == SHEET_RETIRED || of_member->kind == SHEET_RETIRED);
    return may_be_receipt(m, owners, b->owner) || doubts_is_other_sale(m, of_member, &a->v) ||
           lowers_earning(m, of_walk_in, of_member);
}

static bool meets_other_order(struct book *b, const struct record *w, const struct record *l,
                              const struct sheet_head *h)
{
    struct machine *m = b->m;
    const struct arena_mark mark = arena_mark(&m->scratch);
    struct sheet of_l, of_w;
    const bool meets = is_order(m, h->event, h->kind) && sheet_decode(h, &m->scratch, &of_l) &&
                       book_get(b, &of_l, &of_w) &&
                       (walk_ins_is_one(m, w) ? are_two_orders(m, &of_w, &of_l, l)
                                              : are_two_orders(m, &of_l, &of_w, w));
    arena_rewind(&m->scratch, mark);
    return meets;
}

bool walk_ins_would_lose_order(struct machine *m, const struct record *w, const struct record *l,
                               struct bytes brought)
{
    struct book of_w, of_l;
    struct sheet_head h;
    if (!m->o.schema->has_walk_ins || walk_ins_is_one(m, w) == walk_ins_is_one(m, l))
        return false;
    if (l->book && walk_ins_is_one(m, w)) { /* the walk-in's book is the short one */
        const struct record *member = l;
        l = w;
        w = member;
    }
    if (!w->book || !book_open(m, w->book, &of_w))
        return false;
    for (struct reader r = reader_of(brought); sheet_next(&r, &h);) {
        if (meets_other_order(&of_w, w, l, &h))
            return true;
    }
    if (!l->book || !book_open(m, l->book, &of_l))
        return false;
    for (struct book_walk walk = book_newer_than(&of_l, NULL); book_next(&walk, &h);) {
        if (meets_other_order(&of_w, w, l, &h))
            return true;
    }
    return false;
}

bool walk_ins_has_other_receipt(const struct machine *m, const struct record *r,
                                const struct command *c, const struct sheet *was)
{
    const uint64_t owner = walk_ins_content(was)->owner;
    return walk_ins_owner(m, r, c, NULL, owner) != owner && may_be_receipt(m, r, owner);
}

static bool is_earlier_sale(struct machine *m, const struct sheet *other, const struct sheet *s)
{
    const struct sheet_version *v = s->versions;
    bool is_owned = false;
    for (size_t i = 0; i < other->n; i++)
        is_owned = is_owned || other->versions[i].owner == v->owner;
    if (!is_owned || other->kind == SHEET_RETIRED)
        return is_owned;
    return walk_ins_content(other) && !sheet_group_at(other, &(size_t){0}).is_cancelled &&
           (sheet_timing(other)->day != sheet_timing(s)->day ||
            doubts_is_other_sale(m, other, &v->v));
}

/* Most orders bring a new receipt beside the member. Its fragment then has no event, which spares
 * the walk. */
bool walk_ins_repeats_receipt(struct machine *m, const struct record *r, const struct command *c,
                              const struct sheet *s)
{
    const struct arena_mark mark = arena_mark(&m->scratch);
    struct fragment f;
    struct book b;
    struct sheet_head h;
    struct sheet other;
    bool repeats = false;
    if (!walk_ins_has_receipt(m, c) || !may_be_receipt(m, r, s->versions->owner) ||
        !fragment_get(m, s->versions->owner, &f) ||
        !facts_has_kind(layers_whole(m, &f), FACT_TOTAL) || !book_find(m, r->book, &b))
        return false;
    for (struct book_walk w = book_older_than(&b, NULL); !repeats && book_next(&w, &h);
         arena_rewind(&m->scratch, mark))
        repeats = h.event == s->event && h.kind != SHEET_PLAIN && h.place.hash != s->place.hash &&
                  book_read(&b, &h, &other) && is_earlier_sale(m, &other, s);
    return repeats;
}

/* --- unlinks --- */

bool walk_ins_follow_buyers(struct machine *m, const struct record *r, size_t stays, bool *leaves)
{
    struct link {
        const struct record_edge *oldest;
    } *links = arena_must_zero(&m->scratch, r->n_ids * sizeof *links);
    bool follows = false;
    for (const struct record_edge *e = r->edges; e < r->edges + r->n_edges; e++) {
        if (!links[e->b].oldest || e->by.ts < links[e->b].oldest->by.ts)
            links[e->b].oldest = e; /* a receipt is the weakest identity, and so never `a` */
    }
    for (size_t i = 0; i < r->n_ids; i++) {
        if (i != stays && !leaves[i] && links[i].oldest && leaves[links[i].oldest->a] &&
            walk_ins_is_receipt(m, r->ids[i].id))
            leaves[i] = follows = true;
    }
    return follows;
}

enum book_share walk_ins_share(const struct machine *m, const struct record *side,
                               const struct record *other)
{
    const bool is_walk_in = walk_ins_is_one(m, side);
    if (is_walk_in == walk_ins_is_one(m, other))
        return SHARE_OF_PEER;
    return is_walk_in ? SHARE_OF_WALK_IN : SHARE_OF_MEMBER;
}

/* An undo of the order may remove its owner, so a copy lasts no longer than the order. */
struct sheet walk_ins_part_sheet(struct machine *m, const struct sheet *s,
                                 const struct number_set *owners, enum book_share share)
{
    struct sheet own = sheet_of_owners(s, owners, &m->scratch), copies = *s;
    const struct sheet_version *order =
        share != SHARE_OF_PEER && own.n > 0 && is_order(m, s->event, s->kind)
            ? walk_ins_content(&own)
            : NULL;
    if (!order)
        return own;
    const uint32_t import = import_unless_closed(m, order->import);
    copies.versions = arena_must(&m->scratch, s->n * sizeof *copies.versions);
    copies.n = 0;
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        if ((v->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) &&
            !number_set_has(owners, v->owner))
            copies.versions[copies.n++] =
                (struct sheet_version){order->owner, v->v, import ? import : v->import};
    }
    for (size_t i = 0; share == SHARE_OF_WALK_IN && i < own.n; i++)
        own.versions[i].v.stamp = stamp_as_walk_in(m, &own.versions[i].v);
    return sheet_unite(&own, &copies, &m->scratch);
}

static bool spends(const struct sheet *sheet, const struct standing *s)
{
    for (size_t i = 0; i < s->n_counters; i++) {
        if (s->counters[i].is_spent && s->counters[i].amount > 0)
            return true;
    }
    return coupons_used_by(sheet, s) != NULL;
}

/* A file's receipt is its order's key, with slashes between the parts. */
static bool is_named_after(const struct record *walk_in, struct bytes key)
{
    for (size_t i = 0; i < walk_in->n_ids; i++) {
        const struct bytes receipt = walk_in->ids[i].id.value;
        size_t n = 0;
        while (receipt.len == key.len && n < key.len &&
               receipt.data[n] == (key.data[n] == KEY_SEPARATOR ? '/' : key.data[n]))
            n++;
        if (n == receipt.len)
            return true;
    }
    return false;
}

/* Other records, such as reviews, may have an order's number as their key. */
static bool is_sale(const struct machine *m, name_id event)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, event);
    return e && (e->lines || schema_any_field_by_name(e, bytes_of_str("amount")));
}

static bool is_of_other_import(struct machine *m, const struct sheet_version *v,
                               const struct sheet_version *order)
{
    return v->import != order->import && import_unless_closed(m, v->import);
}

/* Would the side of `order` get a copy from another open import, whose undo the copy outlives? That
 * does no harm if the order is void whatever becomes of other imports. */
static bool borrows_copy(struct machine *m, const struct sheet *s,
                         const struct sheet_version *order, const struct number_set *receipts)
{
    const bool goes = number_set_has(receipts, order->owner);
    struct sheet lasting = *s;
    bool borrows = false;
    lasting.versions = arena_must(&m->scratch, s->n * sizeof *lasting.versions);
    lasting.n = 0;
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        if (!(v->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) ||
            !is_of_other_import(m, v, order))
            lasting.versions[lasting.n++] = *v;
        else if (number_set_has(receipts, v->owner) != goes)
            borrows = true;
    }
    return borrows && !sheet_group_at(&lasting, &(size_t){0}).is_cancelled;
}

/* Each side's copies take the import of its best version. */
static bool mixes_imports(struct machine *m, const struct sheet *s,
                          const struct number_set *receipts)
{
    const struct sheet_version *best[2] = {NULL, NULL};
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        if (!(v->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
            best[number_set_has(receipts, v->owner)] = v;
    }
    for (size_t i = 0; i < 2 && is_order(m, s->event, s->kind); i++) {
        if (best[i] && import_unless_closed(m, best[i]->import) &&
            borrows_copy(m, s, best[i], receipts))
            return true;
    }
    return false;
}

static const char *obstacle_of(struct machine *m, const struct sheet *s,
                               const struct record *walk_in, const struct number_set *receipts)
{
    bool goes = false, stays = false;
    if (mixes_imports(m, s, receipts))
        return "the receipt's order and its refund or void are of two imports that can be undone: "
               "undo one of them, wait until it has closed, or send a newer void outside an import";
    if (s->kind != SHEET_COUNTS)
        return NULL;
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        if (!(v->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
            *(number_set_has(receipts, v->owner) ? &goes : &stays) = true;
    }
    if (!goes && stays && is_sale(m, s->event) && is_named_after(walk_in, s->key))
        return "the receipt's order was first sent without the receipt, and would stay with the "
               "member: void the order first";
    if (!goes)
        return NULL;
    const struct standing whole = standing_of(s, &m->scratch);
    if (whole.state == STANDING_STANDS && spends(s, &whole))
        return "the receipt's order spends the member's points or coupons: void the order first";
    return stays ? "the receipt's order was also sent without the receipt, and would count twice: "
                   "void the order first"
                 : NULL;
}

const char *walk_ins_obstacle(struct machine *m, const struct record *r, const bool *leaves)
{
    struct record side = part_side(m, r, leaves, true);
    const char *obstacle = NULL;
    struct book b;
    struct sheet_head h;
    struct sheet s;
    if (!walk_ins_is_one(m, &side))
        side = part_side(m, r, leaves, false);
    if (!walk_ins_is_one(m, &side) || walk_ins_is_one(m, r) || !r->book ||
        !book_open(m, r->book, &b))
        return NULL;
    struct number_set receipts = number_set_new(&m->scratch, side.n_ids);
    for (size_t i = 0; i < side.n_ids; i++)
        receipts.items[receipts.n++] = side.ids[i].handle;
    number_set_seal(&receipts);
    for (struct book_walk w = book_newer_than(&b, NULL); !obstacle && book_next(&w, &h);) {
        if ((h.kind == SHEET_COUNTS || h.kind == SHEET_IDLE) && book_read(&b, &h, &s))
            obstacle = obstacle_of(m, &s, &side, &receipts);
    }
    return obstacle;
}

/* --- expiry --- */

static bool has_events(struct machine *m, const struct record *r)
{
    struct book b;
    struct sheet_head h;
    struct fragment f;
    if (r->book && book_open(m, r->book, &b)) {
        for (struct book_walk w = book_newer_than(&b, NULL); book_next(&w, &h);) {
            if (h.kind != SHEET_RETIRED)
                return true;
        }
    }
    for (size_t i = 0; i < r->n_ids; i++) {
        if (!fragment_get(m, r->ids[i].handle, &f) || f.n_buckets > 0)
            return true;
    }
    return false;
}

/* Then only the receipt's index entry leads to it, and that is in this shard. */
static bool has_stayed_alone(const struct record *r)
{
    return r->n_ids == 1 && r->ids[0].version == 0 && r->ids[0].id.ns != NAMESPACE_FORMER &&
           r->n_absorbed == 0 && r->n_moved == 0;
}

void walk_ins_expire(struct machine *m, struct profile *p)
{
    struct record *r = &p->rec;
    if (has_events(m, r))
        return;
    if (r->state != PROFILE_LIVE || r->imports.len > 0 ||
        m->clock - r->created < (msec_t)EMPTY_DAYS * MSEC_PER_DAY) {
        forgetting_expect(m, m->today + 1);
        return;
    }
    emit_remove(m, p->id);
    if (!has_stayed_alone(r)) {
        erase_released(m, p);
        return;
    }
    entry_drop(m, r->ids[0].id, p->id);
    peek_fence(m, p->id);
    profile_delete(m, p);
}
