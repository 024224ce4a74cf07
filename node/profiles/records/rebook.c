/* The id of a rebooking's refund: u8 kind, u8 whether it is new, u32 counter, u64 amount, u8 kind
 * of its entry, u64 digest. */
#include "rebook.h"
#include "closing.h"
#include "derived.h"
#include "points.h"
#include "records.h"
#include "walk_ins.h"

#include <base/hash.h>

#include <assert.h>

enum { ID_BYTES = 23 };
/* Their places are stored. */
static const char *const ENTRY_KINDS[] = {ENTRY_SALE, "refund", "exchange", "void",
                                          ENTRY_CORRECTION};
enum { N_ENTRY_KINDS = sizeof ENTRY_KINDS / sizeof *ENTRY_KINDS };

bool rebook_read(const struct version *v, struct rebooking *out)
{
    struct reader r = reader_of(v->refund_id);
    if (!rebook_is_one(v) || v->refund_id.len != ID_BYTES || !v->late_day)
        return false;
    *out = (struct rebooking){.entry = {.day = v->day, .ts = v->ts, .fields = v->fields},
                              .source = v->source};
    out->kind = (enum rebooking_kind)reader_u8(&r);
    out->count = reader_u8(&r) ? -1 : 1;
    out->counter = reader_u32(&r);
    out->entry.amount = (int64_t)reader_u64(&r);
    out->entry.kind = ENTRY_KINDS[reader_u8(&r) % N_ENTRY_KINDS];
    return out->entry.amount != INT64_MIN;
}

/* --- differences --- */

static bool is_alike(struct machine *m, const struct schema_event *e, const struct rebooking *a,
                     const struct rebooking *b)
{
    if (a->kind != b->kind || a->counter != b->counter || a->entry.day != b->entry.day)
        return false;
    if (a->kind != REBOOKING_ENTRY)
        return bytes_equal(a->source, b->source) && bytes_equal(a->entry.fields, b->entry.fields);
    return a->count != b->count && a->entry.ts == b->entry.ts &&
           a->entry.amount == b->entry.amount && strcmp(a->entry.kind, b->entry.kind) == 0 &&
           derived_carry_the_same(e, a->entry.fields, b->entry.fields, &m->scratch);
}

/* Equal entries cancel each other, and points add up. */
static void add(struct rebook *r, const struct schema_event *e, struct rebooking b)
{
    struct rebooking *all = (void *)r->all.data;
    const size_t n = r->all.len / sizeof b;
    size_t at = 0;
    if (b.entry.day >= derived_first_open_day(r->m->today))
        return;
    while (at < n && !is_alike(r->m, e, &all[at], &b))
        at++;
    if (at == n) {
        buf_put(&r->all, &b, sizeof b);
        return;
    }
    all[at].entry.amount = wide_bounded((wide_t)all[at].entry.amount +
                                        (wide_t)b.entry.amount * all[at].count * b.count);
    if (all[at].entry.amount != 0)
        return;
    all[at] = all[n - 1];
    r->all.len -= sizeof b;
}

struct noting {
    struct rebook *r;
    int sign;
};

/* Reports group only by enums. A text may be personal, and must go with its own version. */
static struct bytes enums_of(struct rebook *r, const struct record_value *fields, size_t n)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values enums = {room, 0};
    for (size_t i = 0; i < n && enums.n < RECORD_VALUES_MAX; i++) {
        if (fields[i].type == FIELD_ENUM)
            room[enums.n++] = fields[i];
    }
    buf_reset(&r->m->row);
    if (enums.n > 0)
        record_values_put(&r->m->row, enums);
    return arena_must_copy(&r->fields, buf_bytes(&r->m->row));
}

static void add_points(void *noting, name_id counter, const struct statement_entry *e)
{
    const struct noting *n = noting;
    if (e->amount == 0 || e->amount == INT64_MIN)
        return;
    add(n->r, NULL,
        (struct rebooking){
            .kind = e->is_expiry     ? REBOOKING_LOT
                    : e->is_of_spend ? REBOOKING_SPENT
                                     : REBOOKING_EARNED,
            .counter = counter,
            .entry = {ENTRY_SALE, e->day, e->ts, e->amount, enums_of(n->r, e->fields, e->n_fields)},
            .source = e->source,
            .count = n->sign});
}

void rebook_note(struct rebook *r, const struct sheet *s, int sign, bool is_of_walk_in)
{
    struct machine *m = r->m;
    const struct schema *schema = m->o.schema;
    const struct schema_event *own = schema_event_by_id(schema, s->event);
    assert(sign == 1 || sign == -1);
    if (s->n == 0 || s->kind == SHEET_PLAIN || !own || own->is_built_in || !walk_ins_content(s) ||
        (!sheet_late_day(s) && sheet_timing(s)->day >= derived_first_open_day(m->today)))
        return;
    const struct schema_event *e = schema_reversal_of(schema, s->event, REVERSAL_ENTRY);
    const struct standing standing = standing_of(s, &m->scratch);
    const struct order_entries all =
        e ? closing_entries(e, &standing, &m->scratch) : (struct order_entries){0};
    for (size_t i = 0; i < all.n; i++) {
        struct rebooking b = {.entry = all.items[i], .count = sign};
        struct standing of = {0};
        standing_read(&(struct version){.fields = b.entry.fields}, &m->scratch, &of);
        b.entry.fields = enums_of(r, of.fields.items, of.fields.n);
        if ((int64_t)b.entry.day + e->keep_days > m->today)
            add(r, e, b);
    }
    for (size_t i = 0; !is_of_walk_in && i < schema->n_traits; i++) {
        if (schema->traits[i].has_ledger)
            records_book_sheet(m, s, schema->traits[i].id, add_points, &(struct noting){r, sign});
    }
}

/* --- sheets --- */

static struct version version_of(struct machine *m, const struct rebooking *b, uint64_t digest)
{
    uint8_t kind = 0;
    while (strcmp(ENTRY_KINDS[kind], b->entry.kind) != 0 && kind + 1 < N_ENTRY_KINDS)
        kind++;
    buf_reset(&m->row);
    buf_put_u8(&m->row, (uint8_t)b->kind);
    buf_put_u8(&m->row, b->count < 0);
    buf_put_u32(&m->row, b->counter);
    buf_put_u64(&m->row, (uint64_t)b->entry.amount);
    buf_put_u8(&m->row, kind);
    buf_put_u64(&m->row, digest);
    assert(m->row.len == ID_BYTES);
    return (struct version){.flags = VERSION_IS_VOID | VERSION_IS_REFUND,
                            .ts = b->entry.ts,
                            .day = b->entry.day,
                            .void_day = b->entry.day,
                            .updated = b->entry.ts * 1000,
                            .digest = digest,
                            .source = b->source,
                            .refund_id = arena_must_copy(&m->scratch, buf_bytes(&m->row)),
                            .fields = arena_must_copy(&m->scratch, b->entry.fields),
                            .is_extended = true,
                            .is_patch = true,
                            .is_wide = true,
                            .is_move = true,
                            .late_day = m->today,
                            .late_ms = m->clock};
}

/* They take the owner and the import of a version, so the undo of a copy takes them along. */
struct sheet rebook_close(struct rebook *r, const struct sheet *s)
{
    struct machine *m = r->m;
    const struct rebooking *all = (const void *)r->all.data;
    const struct sheet_version *like = r->all.len > 0 ? walk_ins_content(s) : NULL;
    struct sheet more = *s;
    more.n = like ? r->all.len / sizeof *all : 0;
    more.versions = arena_must(&m->scratch, more.n * sizeof *more.versions);
    for (const struct sheet_version *v = s->versions; like && v < like && !like->import; v++)
        like = v->import && !(v->v.flags & VERSION_IS_VOID) ? v : like;
    for (size_t i = 0; i < more.n; i++) {
        const uint64_t digest = hash_u64(hash_u64((uint64_t)m->clock + like->owner) + s->n + i);
        more.versions[i] =
            (struct sheet_version){like->owner, version_of(m, &all[i], digest), like->import};
    }
    buf_free(&r->all);
    arena_close(&r->fields);
    return more.n > 0 ? sheet_unite(s, &more, &m->scratch) : *s;
}

struct sheet rebook_reopen(struct machine *m, const struct sheet *s)
{
    struct sheet_version *rest = arena_must(&m->scratch, s->n * sizeof *rest);
    size_t n = 0;
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        if (!rebook_is_one(&v->v) || v->v.late_day < derived_first_open_day(m->today))
            rest[n++] = *v;
    }
    return n == s->n ? *s : sheet_of_versions(s, rest, n);
}
