/* A round visits every handle once, in steps that are spread over a week. It goes downwards, so it
 * ends however fast the shard grows. Rounds begin only if something has expired.
 *
 * Row 'f': varint left, zigzag next_ms, zigzag due_day, and with walk-ins u64 visited.
 * Missing: nothing will expire. */
#include "records.h"
#include "row_holds.h"
#include "walk_ins.h"

enum { FORGETTING_RULES = 7, ROUND_MS = 7 * MSEC_PER_DAY };
/* A step ends after the fragment with which it has read this much. */
enum { STEP_BYTES = 512 << 10 };

static void put_row(struct machine *m)
{
    buf_reset(&m->row);
    buf_put_varint(&m->row, m->forgetting.left);
    buf_put_zigzag(&m->row, m->forgetting.next_ms);
    buf_put_zigzag(&m->row, m->forgetting.due_day);
    if (m->forgetting.has_walk_ins)
        buf_put_u64(&m->row, m->forgetting.visited);
    store_put(m->o.store, kind_key(KIND_EXPIRY), buf_bytes(&m->row));
}

void forgetting_load(struct machine *m)
{
    struct forgetting *f = &m->forgetting;
    struct bytes value;
    *f = (struct forgetting){.due_day = FORGETTING_NEVER};
    if (!store_get(m->o.store, kind_key(KIND_EXPIRY), &value))
        return;
    struct reader r = reader_of(value);
    f->left = reader_varint(&r);
    f->next_ms = reader_zigzag(&r);
    f->due_day = reader_zigzag(&r);
    f->has_walk_ins = reader_left(&r) > 0;
    f->visited = f->has_walk_ins ? reader_u64(&r) : 0;
    if (!r.ok || reader_left(&r) > 0 || f->left >= m->next_handle)
        machine_damaged(m, "round of expiry");
}

void forgetting_expect(struct machine *m, int64_t day)
{
    if (day >= m->forgetting.due_day || machine_rules(m) < FORGETTING_RULES)
        return;
    m->forgetting.due_day = day;
    put_row(m);
}

void forgetting_expect_walk_in(struct machine *m, int64_t day)
{
    if (!m->forgetting.has_walk_ins) {
        m->forgetting.has_walk_ins = true;
        put_row(m);
    }
    forgetting_expect(m, day);
}

void forgetting_reconsider(struct machine *m)
{
    if (m->next_handle > 1)
        forgetting_expect(m, m->today);
}

static msec_t round_due(const struct machine *m)
{
    const struct forgetting *f = &m->forgetting;
    return f->left > 0 || f->visited > 0 || f->due_day <= m->today ? f->next_ms : FORGETTING_NEVER;
}

msec_t machine_expiry_due(const struct machine *m)
{
    return round_due(m) < m->row_holds_due_ms ? round_due(m) : m->row_holds_due_ms;
}

/* Returns the bytes that it has read. A handle may be a book's, a table's, or of one that is gone.
 */
static size_t visit(struct machine *m, uint64_t handle)
{
    struct fragment f;
    if (!fragment_find(m, handle, &f))
        return records_expire(m, handle);
    size_t n_buckets = f.n_buckets;
    size_t bytes = f.facts.len + behaviour_expire(m, handle, &f);
    if (f.n_buckets == n_buckets && !(f.has_shed && f.n_joined > 0))
        return bytes;
    if (fragment_has_foreign_events(m, &f))
        forgetting_expect(m, m->today);
    else
        fragment_put(m, handle, &f);
    return bytes;
}

/* No handle leads to its profile, so a round also goes through the profiles, the oldest first.
 * Returns how many it has visited. */
static uint64_t visit_walk_ins(struct machine *m, uint32_t limit)
{
    struct forgetting *f = &m->forgetting;
    const struct store_page page =
        store_keys(m->o.store, kind_key(KIND_PROFILE), key_of_number(m, KIND_PROFILE, f->visited),
                   limit, &m->scratch);
    size_t n = 0;
    for (size_t bytes = 0; n < page.n && bytes < STEP_BYTES; n++) {
        struct profile p;
        f->visited = row_key_number(page.keys[n]);
        if (kind_of_key(page.keys[n]) != KIND_PROFILE || !profile_load(m, f->visited, &p) ||
            !p.rec.is_walk_in || (p.rec.state != PROFILE_LIVE && p.rec.state != PROFILE_MERGING))
            continue;
        overflow_fetch_all(m, &p.rec);
        bytes += p.rec.book ? visit(m, p.rec.book) : 0;
        for (size_t i = 0; i < p.rec.n_ids; i++)
            bytes += visit(m, p.rec.ids[i].handle);
        walk_ins_expire(m, &p);
    }
    if (n == page.n && n < limit)
        f->visited = 0;
    return n;
}

void forgetting_step(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out)
{
    struct forgetting *f = &m->forgetting;
    struct error err;
    if (rules_require(machine_rules(m), FORGETTING_RULES, "expiry", &err) != ERR_OK) {
        reply_fail_copy(out, err.code, err.msg, arena);
        return;
    }
    *out = (struct reply){.status = REPLY_OK};
    row_holds_expire(m);
    uint64_t handles = m->next_handle - 1, visited = 0;
    msec_t due = round_due(m);
    if (due == FORGETTING_NEVER || m->clock < due || handles == 0)
        return;
    if (f->left == 0 && f->visited == 0)
        *f = (struct forgetting){.left = handles,
                                 .due_day = FORGETTING_NEVER,
                                 .has_walk_ins = f->has_walk_ins,
                                 .visited = f->has_walk_ins};
    for (size_t bytes = 0; f->left > 0 && visited < c->limit && bytes < STEP_BYTES; visited++)
        bytes += visit(m, f->left--);
    const uint64_t profiles = f->visited > 0 && c->limit > 0 ? visit_walk_ins(m, c->limit) : 0;
    visited = visited > 0 ? visited : profiles;
    f->next_ms = m->clock + (msec_t)(ROUND_MS * visited / handles);
    put_row(m);
}
