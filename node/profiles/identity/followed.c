#include "machine_internal.h"

#include <base/alloc.h>
#include <base/hash.h>
#include <proto/watch.h>

#include <assert.h>
#include <stdlib.h>

/* Of a page. A profile has one to three. Another number needs new rules. */
enum { FILL_ROWS = 8192 };

struct followed_namespace {
    name_id id;
    bool has_current; /* it has `over_limit: newest` */
    uint64_t hashed;  /* the sum of the hashed namespaces' ids: aliases share their age */
};

/* --- digests --- */

static size_t count_loaded(const struct record *r, name_id ns)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_ids; i++)
        n += r->ids[i].id.ns == ns;
    return n;
}

/* It is made of the fragments' handles, so it tells nothing about a value. It has 31 bits, which
 * fit four bytes of a column. 0: the person has no such identity. */
static int64_t digest_of(struct machine *m, struct profile *p, const struct followed_namespace *ns)
{
    struct record r = p->rec;
    const size_t n = record_count(&r, ns->id);
    if (n == 0)
        return 0;
    if (ns->has_current && p->view.len == 0)
        profile_load_view(m, p);
    bool has_choice = ns->has_current && (n > 1 || facts_cleared(p->view, ns->id) != INT64_MIN);
    if (has_choice)
        overflow_fetch_all(m, &r);
    else if (count_loaded(&r, ns->id) < n)
        overflow_fetch_ids(m, &r);
    ptrdiff_t current = has_choice ? newest_current(m, &r, p->view, ns->id) : -1;
    uint64_t sum = 0;
    for (size_t i = 0; i < r.n_ids; i++) {
        bool is_current = has_choice ? (ptrdiff_t)i == current : ns->has_current;
        if (r.ids[i].id.ns == ns->id)
            sum += hash_u64(r.ids[i].handle << 1 | is_current);
    }
    return (int64_t)(1 + sum % INT32_MAX);
}

/* `may_have_lost`: the index may still have a digest of identities that have left. */
static void emit_digests(struct machine *m, struct profile *p, bool may_have_lost)
{
    for (size_t i = 0; i < m->followed.n; i++) {
        const struct followed_namespace *ns = &m->followed.list[i];
        struct index_op op = {.kind = INDEX_IDS, .member = p->id, .name = ns->id};
        op.number = digest_of(m, p, ns);
        op.on = op.number != 0;
        if (op.on || may_have_lost)
            m->o.emit(m->o.emit_ctx, &op);
    }
}

void followed_emit(struct machine *m, struct profile *p)
{
    assert(p->rec.state == PROFILE_LIVE || p->rec.state == PROFILE_MERGING);
    if (m->o.emit)
        emit_digests(m, p, false);
}

static void emit_stored(struct machine *m, one_id member, bool may_have_lost)
{
    struct arena_mark mark = arena_mark(&m->scratch);
    struct profile p;
    if (profile_load(m, member, &p) &&
        (p.rec.state == PROFILE_LIVE || (p.rec.state == PROFILE_MERGING && !p.rec.born_merging)))
        emit_digests(m, &p, may_have_lost);
    arena_rewind(&m->scratch, mark);
}

static bool emit_row(void *machine, struct bytes key, struct bytes value)
{
    (void)value;
    if (kind_of_key(key) == KIND_PROFILE)
        emit_stored(machine, row_key_number(key), false);
    return true;
}

/* --- the namespaces --- */

static bool names(struct bytes fields, const struct schema_namespace *ns)
{
    struct reader r = reader_of(fields);
    for (struct bytes name; r.ok && reader_left(&r) > 0;) {
        if (watch_field_names_ids(reader_bytes(&r), &name) &&
            bytes_equal(name, bytes_of_str(ns->name)))
            return true;
    }
    return false;
}

static bool is_watched(const struct machine *m, const struct schema_namespace *ns, bool only_begun)
{
    for (const struct machine_watch *w = m->watches.list; w < m->watches.list + m->watches.n; w++) {
        if (!(only_begun && w->filled) && names(buf_bytes(&w->fields), ns))
            return true;
    }
    return false;
}

bool followed_lacks(const struct machine *m, struct bytes fields)
{
    for (size_t i = 0; i < m->o.schema->n_namespaces; i++) {
        const struct schema_namespace *ns = &m->o.schema->namespaces[i];
        if (names(fields, ns) && !is_watched(m, ns, true))
            return true;
    }
    return false;
}

void followed_load(struct machine *m)
{
    const struct schema *s = m->o.schema;
    struct followed *f = &m->followed;
    f->list = zalloc_or_abort((s->n_namespaces + 1) * sizeof *f->list);
    f->n = 0;
    f->generation = m->watches.generation;
    f->prefers_stated = machine_rules(m) >= RULES_ONE_MODEL;
    uint64_t hashed = 0;
    for (size_t i = 0; i < s->n_namespaces; i++)
        hashed += s->namespaces[i].hash ? s->namespaces[i].id : 0;
    for (size_t i = 0; i < s->n_namespaces; i++) {
        const struct schema_namespace *ns = &s->namespaces[i];
        if (is_watched(m, ns, false))
            f->list[f->n++] = (struct followed_namespace){ns->id, ns->keeps_newest,
                                                          ns->keeps_newest ? hashed : 0};
    }
}

void followed_close(struct machine *m)
{
    free(m->followed.list);
    buf_free(&m->followed.touched);
}

static const struct followed_namespace *find(const struct followed *f, name_id ns)
{
    for (size_t i = 0; i < f->n; i++) {
        if (f->list[i].id == ns)
            return &f->list[i];
    }
    return NULL;
}

/* True: the digests of a namespace are new, or have another meaning. */
static bool follow_watches(struct machine *m)
{
    const struct followed was = m->followed, *now = &m->followed;
    bool has_new = false;
    followed_load(m);
    for (size_t i = 0; m->o.emit && i < was.n; i++) {
        if (!find(now, was.list[i].id))
            m->o.emit(m->o.emit_ctx, &(struct index_op){.kind = INDEX_IDS, .name = was.list[i].id});
    }
    for (size_t i = 0; i < now->n; i++) {
        const struct followed_namespace *old = find(&was, now->list[i].id);
        has_new = has_new || !old || old->has_current != now->list[i].has_current ||
                  old->hashed != now->list[i].hashed ||
                  (old->has_current && was.prefers_stated != now->prefers_stated);
    }
    free(was.list);
    return has_new;
}

void followed_sync(struct machine *m)
{
    const bool is_outdated = m->followed.generation != m->watches.generation ||
                             m->followed.prefers_stated != (machine_rules(m) >= RULES_ONE_MODEL);
    if (is_outdated && follow_watches(m) && m->o.emit)
        store_scan(m->o.store, kind_key(KIND_PROFILE), emit_row, m);
}

/* The result is stored, so it must not depend on whether the machine has an index. */
uint64_t followed_fill(struct machine *m, uint64_t after)
{
    assert(after != 0);
    (void)follow_watches(m);
    if (m->followed.has_filled)
        return after;
    const struct store_page page =
        store_keys(m->o.store, kind_key(KIND_PROFILE), key_of_number(m, KIND_PROFILE, after),
                   FILL_ROWS, &m->scratch);
    for (size_t i = 0; m->o.emit && i < page.n; i++) {
        (void)emit_row(m, page.keys[i], bytes_of(NULL, 0));
        store_return_values(m->o.store);
    }
    if (page.n < FILL_ROWS)
        return 0;
    struct reader last = reader_of(page.keys[page.n - 1]);
    (void)reader_u8(&last);
    m->followed.has_filled = true;
    return reader_be64(&last);
}

/* --- an entry --- */

void followed_note(struct machine *m, struct profile *p)
{
    if (m->o.emit && (p->changed || p->has_new_current))
        buf_put_u64(&m->followed.touched, p->id);
    p->has_new_current = false;
}

/* A command's copy of a record may lack parts of its table, so the stored one is read. */
void followed_end_entry(struct machine *m)
{
    struct followed *f = &m->followed;
    followed_sync(m);
    f->has_filled = false;
    one_id last = 0;
    for (struct reader r = reader_of(buf_bytes(&f->touched)); reader_left(&r) > 0;) {
        one_id member = reader_u64(&r);
        if (member != last)
            emit_stored(m, member, true);
        last = member;
    }
    buf_reset(&f->touched);
}
