#include "walk_ins.h"

#include "erase.h"
#include "part.h"
#include "peek.h"
#include "records.h"
#include "standing.h"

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

/* --- unlinks --- */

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

static bool spends(const struct standing *s)
{
    for (size_t i = 0; i < s->n_counters; i++) {
        if (s->counters[i].is_spent && s->counters[i].amount > 0)
            return true;
    }
    return s->best->v.uses.len > 0;
}

static const char *obstacle_of(struct machine *m, const struct sheet *s,
                               const struct number_set *receipts)
{
    bool goes = false, stays = false;
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        if (!(v->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
            *(number_set_has(receipts, v->owner) ? &goes : &stays) = true;
    }
    if (!goes)
        return NULL;
    const struct standing whole = standing_of(s, &m->scratch);
    if (whole.state == STANDING_STANDS && spends(&whole))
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
        if (h.kind == SHEET_COUNTS && book_read(&b, &h, &s))
            obstacle = obstacle_of(m, &s, &receipts);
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
