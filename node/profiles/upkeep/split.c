/* The shard's range, the steps of a split, and the mirror.
 *
 * Row 'O': u8 version, varints first slot, slots, id, step, kept_from, forked, has_foreign,
 * pruned_erasures, refused_from, then zigzag foreign profiles, identities, tombstones.
 * Row 'o': u8 version, varints split, parent, applied, is_on, forked_at, forked_ms. */
#include "machine_internal.h"

#include <proto/generated.h>

#include <assert.h>

enum { ROW_VERSION = 1 };

const struct machine_split *machine_split(const struct machine *m)
{
    return &m->split;
}

const struct machine_mirror *machine_mirror(const struct machine *m)
{
    return &m->mirror;
}

uint16_t split_founding_shards(const struct machine *m)
{
    if (m->o.founding_shards)
        return m->o.founding_shards;
    return m->o.map->founding_shards ? m->o.map->founding_shards : m->o.map->n_shards;
}

bool machine_split_admits(const struct machine_split *s, const struct command *c, struct reply *out)
{
    if (!command_is(c->type, COMMAND_IS_WHOLE) || c->slots == COMMAND_SLOTS_ANY ||
        (c->slots ? c->slots == s->range.n : s->forked == 0))
        return true;
    *out = (struct reply){.status = REPLY_WRONG_SHARD, .cursor = s->forked};
    return false;
}

/* --- rows --- */

void split_row_put(struct machine *m)
{
    const struct machine_split *s = &m->split;
    struct buf *row = &m->row;
    buf_reset(row);
    buf_put_u8(row, ROW_VERSION);
    buf_put_varint(row, s->range.first);
    buf_put_varint(row, s->range.n);
    buf_put_varint(row, s->id);
    buf_put_varint(row, (uint64_t)s->step);
    buf_put_varint(row, s->kept_from);
    buf_put_varint(row, s->forked);
    buf_put_varint(row, s->has_foreign);
    buf_put_varint(row, s->pruned_erasures);
    buf_put_varint(row, m->refused_from);
    buf_put_zigzag(row, m->foreign.profiles);
    buf_put_zigzag(row, m->foreign.identities);
    buf_put_zigzag(row, m->foreign.tombstones);
    store_put(m->o.store, kind_key(KIND_SLOTS), buf_bytes(row));
}

static bool take_split(struct machine *m, struct bytes row)
{
    struct machine_split *s = &m->split;
    struct reader r = reader_of(row);
    uint8_t version = reader_u8(&r);
    uint64_t first = reader_varint(&r), n = reader_varint(&r);
    s->range = (struct slot_range){(slot_id)first, (uint16_t)n};
    s->id = reader_varint(&r);
    s->step = (Oneid__V1__SplitStepKind)(uint8_t)reader_varint(&r);
    s->kept_from = reader_varint(&r);
    s->forked = reader_varint(&r);
    s->has_foreign = reader_varint(&r) != 0;
    s->pruned_erasures = reader_varint(&r);
    m->refused_from = reader_varint(&r);
    m->foreign.profiles = reader_zigzag(&r);
    m->foreign.identities = reader_zigzag(&r);
    m->foreign.tombstones = reader_zigzag(&r);
    return r.ok && reader_left(&r) == 0 && version == ROW_VERSION && first < SLOT_COUNT && n > 0 &&
           n <= SLOT_COUNT - first;
}

/* Only between entries, when the digest has taken all other writes. */
static void put_mirror(struct store *s, const struct machine_mirror *mirror, struct buf *row)
{
    buf_reset(row);
    buf_put_u8(row, ROW_VERSION);
    buf_put_varint(row, mirror->split);
    buf_put_varint(row, mirror->parent);
    buf_put_varint(row, mirror->applied);
    buf_put_varint(row, mirror->is_on);
    buf_put_varint(row, mirror->forked_at);
    buf_put_varint(row, (uint64_t)mirror->forked_ms);
    store_put(s, kind_key(KIND_MIRROR), buf_bytes(row));
    (void)store_take_written(s);
}

static bool take_mirror(struct machine_mirror *mirror, struct bytes row)
{
    struct reader r = reader_of(row);
    uint8_t version = reader_u8(&r);
    mirror->split = reader_varint(&r);
    mirror->parent = (shard_id)reader_varint(&r);
    mirror->applied = reader_varint(&r);
    mirror->is_on = reader_varint(&r) != 0;
    mirror->forked_at = reader_varint(&r);
    mirror->forked_ms = (msec_t)reader_varint(&r);
    return r.ok && reader_left(&r) == 0 && version == ROW_VERSION;
}

void split_load(struct machine *m)
{
    struct bytes row;
    if (store_get(m->o.store, kind_key(KIND_MIRROR), &row) &&
        !(machine_knows_row(m, row, ROW_VERSION, "mirror") && take_mirror(&m->mirror, row)))
        machine_damaged(m, "mirror");
    m->number = m->o.shard;
    if (m->mirror.is_on)
        m->o.shard = m->mirror.parent;
    if (!store_get(m->o.store, kind_key(KIND_SLOTS), &row))
        m->split.range = slot_range_at_founding(m->o.shard, split_founding_shards(m));
    else if (!machine_knows_row(m, row, ROW_VERSION, "slots") || !take_split(m, row))
        machine_damaged(m, "slots");
}

/* --- the mirror --- */

void machine_mirror_begin(struct store *s, uint64_t split, shard_id parent, uint64_t applied)
{
    struct buf row = {0};
    put_mirror(s,
               &(struct machine_mirror){
                   .split = split, .parent = parent, .applied = applied, .is_on = true},
               &row);
    buf_free(&row);
}

void machine_mirror_applied(struct machine *m, uint64_t index)
{
    if (!m->mirror.is_on && !m->is_forking)
        return;
    assert(index - m->mirror.applied <= 1); /* it skips no entry of the parent */
    m->is_forking = false;
    m->mirror.applied = index;
    put_mirror(m->o.store, &m->mirror, &m->row);
}

void machine_mirror_forked(struct machine *m, uint64_t index)
{
    assert(!m->mirror.is_on && !m->is_forking);
    m->mirror.forked_at = index;
    m->mirror.forked_ms = m->clock;
    put_mirror(m->o.store, &m->mirror, &m->row);
}

void mirror_ignore(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    (void)m, (void)c, (void)arena;
    *out = (struct reply){.status = REPLY_OK};
}

/* --- the fork --- */

uint64_t split_own_share(uint64_t counted, int64_t foreign)
{
    return (int64_t)counted > foreign ? (uint64_t)((int64_t)counted - foreign) : 0;
}

/* The two sides' estimates add up to the number before the fork. */
static void give_share(int64_t *foreign, uint64_t counted, struct slot_range was, slot_id border,
                       bool is_child)
{
    uint64_t own = split_own_share(counted, *foreign);
    uint64_t lower = own * (uint64_t)(border - was.first) / was.n;
    *foreign += (int64_t)(is_child ? lower : own - lower);
}

static void drop_foreign_flight(struct machine *m)
{
    struct flight was = m->flight;
    m->flight = (struct flight){0};
    for (size_t i = 0; i < was.cap; i++) {
        const struct flight_entry *e = &was.slots[i];
        if (e->profile && machine_owns(m, slot_of_one_id(e->profile)))
            flight_add(&m->flight, e->profile, e->began);
    }
    flight_close(&was);
}

/* The parent keeps its totals and its refused pairs, so that the cluster counts each once. */
static void become_child(struct machine *m)
{
    const struct shard_stats was = m->counters;
    m->counters = (struct shard_stats){
        .profiles = was.profiles, .identities = was.identities, .tombstones = was.tombstones};
    m->dirty = true;
    m->refused_from = m->next_refused;
    m->split.id = m->split.kept_from = 0;
    m->split.step = ONEID__V1__SPLIT_STEP_KIND__SPLIT_STEP_UNSPECIFIED;
    m->o.shard = m->number;
    m->mirror.is_on = false;
    m->is_forking = true;
    map_row_drop(m);
    archives_inherit(m);
}

static void fork_at(struct machine *m, slot_id border)
{
    struct machine_split *s = &m->split;
    struct slot_range was = s->range, lower = {was.first, (uint16_t)(border - was.first)};
    bool is_child = m->mirror.is_on && m->mirror.split == s->id;
    assert(s->step == ONEID__V1__SPLIT_STEP_KIND__SPLIT_FORK);
    assert(border > was.first && lower.n < was.n); /* each side has slots */
    give_share(&m->foreign.profiles, m->counters.profiles, was, border, is_child);
    give_share(&m->foreign.identities, m->counters.identities, was, border, is_child);
    give_share(&m->foreign.tombstones, m->counters.tombstones, was, border, is_child);
    s->range = is_child ? (struct slot_range){border, (uint16_t)(was.n - lower.n)} : lower;
    s->forked = s->id;
    s->has_foreign = true;
    drop_foreign_flight(m);
    if (is_child)
        become_child(m);
    emit_narrow(m, is_child);
    emit_crossings(m);
}

void machine_assume_fork(struct machine *m, uint64_t split, struct slot_range child)
{
    struct machine_split *s = &m->split;
    slot_id border = child.first;
    if (m->mirror.is_on && s->forked == split && s->has_foreign) {
        s->range.n += child.n;
        m->foreign = (struct foreign_share){0};
    }
    if (border == s->range.first || !slot_range_has(s->range, border))
        return;
    s->id = split;
    s->step = ONEID__V1__SPLIT_STEP_KIND__SPLIT_FORK;
    fork_at(m, border);
    split_row_put(m);
    machine_end_entry(m);
    machine_mirror_applied(m, m->mirror.applied);
}

/* --- the steps --- */

static bool is_in_turn(const struct machine_split *s, const Oneid__V1__SplitStep *step)
{
    bool is_ready = step->split == s->id && s->step == ONEID__V1__SPLIT_STEP_KIND__SPLIT_READY;
    switch ((int)step->kind) {
    case ONEID__V1__SPLIT_STEP_KIND__SPLIT_READY:
        return step->split > s->id;
    case ONEID__V1__SPLIT_STEP_KIND__SPLIT_FORK:
        return is_ready;
    case ONEID__V1__SPLIT_STEP_KIND__SPLIT_VOID:
        return is_ready || step->split > s->id;
    default:
        return false;
    }
}

void split_step(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    struct machine_split *s = &m->split;
    struct error err;
    const Oneid__V1__SplitStep *step = NULL;
    if (rules_require(machine_rules(m), RULES_GROWTH, "a split", &err) == ERR_OK)
        step = generated_unpack(&oneid__v1__split_step__descriptor, c->content, &m->scratch, &err);
    if (!step) {
        reply_fail_copy(out, err.code, err.msg, arena);
        return;
    }
    *out = (struct reply){.status = REPLY_OK};
    if (!is_in_turn(s, step))
        return;
    bool is_fork = step->kind == ONEID__V1__SPLIT_STEP_KIND__SPLIT_FORK;
    if (is_fork &&
        (step->border <= s->range.first || step->border - s->range.first >= s->range.n)) {
        reply_fail(out, ERR_INVALID, "the border of the split leaves one side without slots");
        return;
    }
    assert(is_fork ? step->split == s->id : step->split >= s->id);
    if (step->split > s->id)
        s->kept_from = step->kind == ONEID__V1__SPLIT_STEP_KIND__SPLIT_READY ? step->kept_from : 0;
    s->id = step->split;
    s->step = step->kind;
    if (is_fork)
        fork_at(m, (slot_id)step->border);
    split_row_put(m);
}
