#include "core.h"
#include "expiry.h"
#include "hold.h"
#include "metric_saved.h"
#include "narrow.h"
#include "refill.h"

/* Removes the positions in `gone` from every value of a dictionary. */
static void clean_dict(struct core *c, struct dict *d, uint32_t chunk, const uint64_t *gone)
{
    for (uint32_t id = 0; id < d->n; id++) {
        if (!d->values[id].text)
            continue;
        set_remove_chunk(&c->mem, &d->values[id].set, chunk, gone);
        if (d->values[id].set.n == 0)
            dict_drop(&c->mem, d, id);
    }
}

static void remove_value(struct core *c, struct dict *d, uint32_t id, uint32_t ordinal)
{
    (void)set_remove(&c->mem, &d->values[id].set, ordinal);
    if (d->values[id].set.n == 0)
        dict_drop(&c->mem, d, id);
}

/* For an enum or string: the column gives each member's value. */
static void clean_single(struct core *c, struct trait_index *t, uint32_t chunk,
                         const uint64_t *gone)
{
    for (uint32_t w = 0; w < CHUNK_WORDS; w++) {
        for (uint64_t bits = gone[w]; bits; bits &= bits - 1) {
            uint32_t ordinal = chunk << CHUNK_BITS | (w * 64 + (uint32_t)__builtin_ctzll(bits));
            int64_t id;
            if (column_get(&t->column, ordinal, &id))
                remove_value(c, &t->dict, (uint32_t)id, ordinal);
        }
    }
}

void core_clean_chunk(struct core *c, uint32_t chunk)
{
    const uint64_t *gone = c->ids.chunks[chunk].dead;
    if (!gone)
        return;
    clean_dict(c, &c->tags, chunk, gone);
    clean_dict(c, &c->channels, chunk, gone);
    for (uint32_t i = 0; i < c->n_seen; i++)
        recency_drop_chunk(&c->mem, &c->seen[i], chunk, gone);
    for (size_t i = 0; i < c->schema->n_namespaces; i++) {
        set_remove_chunk(&c->mem, &c->namespaces[i], chunk, gone);
        column_drop_chunk(&c->mem, &c->id_digests[i], chunk, gone);
    }
    for (size_t i = 0; i < c->schema->n_consents; i++)
        set_remove_chunk(&c->mem, &c->consents[i].members, chunk, gone);
    for (size_t i = 0; i < core_n_traits(c); i++) {
        struct trait_index *t = &c->traits[i];
        if (trait_is_single_text(t->schema->type))
            clean_single(c, t, chunk, gone);
        else
            clean_dict(c, &t->dict, chunk, gone);
        column_drop_chunk(&c->mem, &t->column, chunk, gone);
        metric_drop_chunk(&c->mem, &t->lots, chunk, gone);
        metric_drop_chunk(&c->mem, &t->pending, chunk, gone);
    }
    for (size_t i = 0; i < c->schema->n_events; i++) {
        for (uint32_t k = 0; k < EVENT_COLUMNS; k++)
            column_drop_chunk(&c->mem, event_column(&c->events[i], k), chunk, gone);
        metric_drop_chunk(&c->mem, &c->events[i].metric, chunk, gone);
    }
    for (uint32_t i = 0; i < c->n_pairs; i++)
        pairs_drop_chunk(&c->mem, &c->pairs[i], chunk, gone);
    kept_clean_chunk(c, chunk, gone);
    ids_release_dead(&c->mem, &c->ids, chunk);
}

/* In a scrub's cursor, beside the chunk: it has been cleaned, but not all its rows were read. */
enum { SCRUB_IS_MARKING = 1 << 30 };

static enum index_scrubbed mark_rows(struct core *c, uint32_t *cursor)
{
    const uint32_t chunk = *cursor % SCRUB_IS_MARKING;
    bool is_done = true;
    for (size_t i = 0; i < c->schema->n_events; i++)
        is_done &= metric_mark_chunk(&c->events[i].metric, chunk);
    *cursor = is_done ? chunk + 1 : chunk + SCRUB_IS_MARKING;
    return INDEX_SCRUB_MORE;
}

enum index_scrubbed core_scrub(struct core *c, uint32_t *cursor, bool force)
{
    if (*cursor >= SCRUB_IS_MARKING)
        return mark_rows(c, cursor);
    if (*cursor >= c->ids.n_chunks) {
        for (size_t i = 0; i < c->schema->n_events; i++) {
            kept_catch_up(c, &c->events[i]);
            metric_drop_unused(&c->mem, &c->events[i].metric);
        }
        return INDEX_SCRUB_DONE;
    }
    const uint64_t *dead = c->ids.chunks[*cursor].dead;
    if (dead && holds_need(c->holds, *cursor, dead)) {
        if (!force)
            return INDEX_SCRUB_LISTED;
        holds_end(c->holds, *cursor, dead);
    }
    core_clean_chunk(c, *cursor);
    for (size_t i = 0; i < c->schema->n_events; i++) {
        if (*cursor == 0)
            metric_begin_marking(&c->events[i].metric);
        metric_note_stale(&c->events[i].metric, *cursor);
    }
    return mark_rows(c, cursor);
}

static bool find_member(struct core *c, one_id member, uint32_t *ordinal)
{
    if (c->recent != 0 && c->recent == member) {
        *ordinal = c->recent_ordinal;
        return true;
    }
    if (!ids_find(&c->ids, member, ordinal))
        return false;
    c->recent = member;
    c->recent_ordinal = *ordinal;
    return true;
}

void core_remove(struct core *c, one_id member)
{
    uint32_t ordinal;
    if (!find_member(c, member, &ordinal))
        return;
    if (c->watches.n > 0)
        watches_note_removal(c, member, ordinal);
    c->recent = 0;
    uint32_t chunk = chunk_of(ordinal);
    bool is_due = ids_kill(&c->mem, &c->ids, ordinal) % CORE_DEAD_MAX == 0;
    if (is_due && !(c->holds && holds_need(c->holds, chunk, c->ids.chunks[chunk].dead)))
        core_clean_chunk(c, chunk);
}

static void erase_member(struct core *c, one_id member)
{
    core_remove(c, member);
    if (c->holds)
        holds_erase(c->holds, &c->ids, member);
}

static void add_member(struct core *c, one_id member)
{
    core_remove(c, member);
    remembered_touch(c->remembered, ids_add(&c->mem, &c->ids, member));
    kept_chunk_added(c);
}

/* A tag or an element of a set; true when something changed. */
static bool apply_word(struct core *c, struct dict *d, struct bytes text, uint32_t ordinal, bool on)
{
    if (on) {
        uint32_t id = dict_find_or_add(&c->mem, d, text);
        return set_add(&c->mem, &d->values[id].set, ordinal);
    }
    uint32_t id = dict_find(d, text);
    if (id == DICT_NONE)
        return false;
    bool had = set_remove(&c->mem, &d->values[id].set, ordinal);
    if (d->values[id].set.n == 0)
        dict_drop(&c->mem, d, id);
    return had;
}

static void apply_channel(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct dict *d = &c->channels;
    uint32_t id = op->on ? dict_find_or_add(&c->mem, d, op->text) : dict_find(d, op->text);
    if (id == DICT_NONE)
        return;
    struct recency *seen = core_ensure_seen(c, id);
    if (!op->on) {
        recency_drop(&c->mem, seen, ordinal);
        remove_value(c, d, id, ordinal);
    } else if (recency_put(&c->mem, seen, ordinal, recency_day(op->number))) {
        (void)set_add(&c->mem, &d->values[id].set, ordinal);
    }
}

static void apply_single(struct core *c, struct trait_index *t, struct bytes text, uint32_t ordinal,
                         bool on)
{
    int64_t old;
    bool has = column_get(&t->column, ordinal, &old);
    uint32_t id = dict_find(&t->dict, text);
    if (has && id == old) {
        if (!on) {
            remove_value(c, &t->dict, id, ordinal);
            (void)column_drop(&c->mem, &t->column, ordinal);
        }
        return;
    }
    if (!on)
        return;
    if (has)
        remove_value(c, &t->dict, (uint32_t)old, ordinal);
    id = dict_find_or_add(&c->mem, &t->dict, text);
    (void)set_add(&c->mem, &t->dict.values[id].set, ordinal);
    column_put(&c->mem, &t->column, ordinal, id);
}

static void apply_set_value(struct core *c, struct trait_index *t, struct bytes text,
                            uint32_t ordinal, bool on)
{
    if (!apply_word(c, &t->dict, text, ordinal, on))
        return;
    int64_t n = 0;
    (void)column_get(&t->column, ordinal, &n);
    n += on ? 1 : -1;
    if (n > 0)
        column_put(&c->mem, &t->column, ordinal, n);
    else
        (void)column_drop(&c->mem, &t->column, ordinal);
}

static void apply_value(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct trait_index *t = core_trait(c, op->name);
    if (!t || !trait_is_text(t->schema->type))
        return;
    if (t->schema->type == TRAIT_SET)
        apply_set_value(c, t, op->text, ordinal, op->on);
    else
        apply_single(c, t, op->text, ordinal, op->on);
}

static void apply_number(struct core *c, struct column *column, uint32_t ordinal, bool exists,
                         int64_t number)
{
    if (exists)
        column_put(&c->mem, column, ordinal, number);
    else
        (void)column_drop(&c->mem, column, ordinal);
}

static void apply_end(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct event_index *e = core_event(c, op->name);
    bool is_first = op->kind == INDEX_FIRST;
    if (!e)
        return;
    apply_number(c, is_first ? &e->first : &e->last, ordinal, op->on, op->number);
    apply_number(c, is_first ? &e->first_second : &e->last_second, ordinal,
                 op->on && op->second != 0, op->second);
}

static void apply_total(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct event_index *e = core_event(c, op->name);
    int sum = e && op->field ? core_sum_column(e, op->field) : -1;
    if (e && (op->field == 0 || sum >= 0))
        apply_number(c, op->field ? &e->sums[sum] : &e->count, ordinal, op->number != 0,
                     op->number);
}

static void apply_event(struct core *c, const struct index_op *op, uint32_t ordinal, bool is_refill)
{
    struct event_index *e = core_event(c, op->name);
    if (!e || !op->event || op->event->day < e->metric.kept_from)
        return;
    struct metric *x = &e->metric;
    uint32_t tuple[EVENT_FIELDS_MAX] = {0};
    struct metric_row row; /* only the metric's sums are set */
    row.count = op->event->count;
    memset(row.sums, 0, x->n_sums * sizeof *row.sums);
    uint32_t lacks = (1u << x->n_sums) - 1;
    for (size_t i = 0, n = schema_n_indexed(e->schema); i < n; i++) {
        if (!op->event->fields[i].present)
            continue;
        if (x->enum_of[i] >= 0) {
            tuple[x->enum_of[i]] = 1 + dict_packed_find_or_add(&c->mem, &x->values[x->enum_of[i]],
                                                               op->event->fields[i].text);
        } else if (x->sum_of[i] >= 0) {
            row.sums[x->sum_of[i]] = op->event->fields[i].sum;
            lacks &= ~(1u << x->sum_of[i]);
        }
    }
    for (size_t side = 0; side < METRIC_SIDES; side++)
        row.combos[side] = combos_find_or_add(&c->mem, &x->combos[side], tuple);
    row.detail = x->has_singles && row.count != 0
                     ? metric_detail_of(op->event->day, op->event->second,
                                        lacks | op->event->tag << x->n_sums)
                     : 0;
    if (is_refill && x->has_singles)
        metric_add_net(&c->mem, x, ordinal, op->event->day, &row);
    else
        metric_add(&c->mem, x, ordinal, op->event->day, &row);
    if (!is_refill || !e->is_upgrading) /* else kept aggregates have the replaced rows */
        kept_add(c, e, chunk_of(ordinal), op->event->day, &row);
}

static void apply_consent(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct consent_index *consent = core_consent(c, op->name);
    if (consent)
        (void)(op->on ? set_add : set_remove)(&c->mem, &consent->members, ordinal);
}

static void apply_pending(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct trait_index *t = core_trait(c, op->name);
    if (t && t->schema->type == TRAIT_COUNTER && op->event)
        metric_add(&c->mem, &t->pending, ordinal, op->event->day,
                   &(struct metric_row){.sums = {op->number}});
}

static void apply_ids(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct column *digests = core_id_digests(c, op->name);
    if (digests)
        apply_number(c, digests, ordinal, op->on, op->number);
}

static void apply_search(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct pairs *p = core_pairs(c, op->name);
    if (p)
        pairs_apply(&c->mem, p, op, ordinal);
}

static void drop_id_digests(struct core *c, name_id ns)
{
    struct column *digests = core_id_digests(c, ns);
    if (digests)
        column_close(&c->mem, digests);
}

static void apply_to_member(struct core *c, const struct index_op *op, uint32_t ordinal)
{
    struct trait_index *t;
    struct set *s;
    remembered_touch(c->remembered, ordinal);
    switch (op->kind) {
    case INDEX_TAG:
        (void)apply_word(c, &c->tags, op->text, ordinal, op->on);
        return;
    case INDEX_CHANNEL:
        apply_channel(c, op, ordinal);
        return;
    case INDEX_HAS:
        s = core_namespace(c, op->name);
        if (s && op->on)
            (void)set_add(&c->mem, s, ordinal);
        else if (s)
            (void)set_remove(&c->mem, s, ordinal);
        return;
    case INDEX_VALUE:
        apply_value(c, op, ordinal);
        return;
    case INDEX_NUMBER:
        t = core_trait(c, op->name);
        if (t && !trait_is_text(t->schema->type))
            apply_number(c, &t->column, ordinal, op->on, op->number);
        return;
    case INDEX_FIRST:
    case INDEX_LAST:
        apply_end(c, op, ordinal);
        return;
    case INDEX_TOTAL:
        apply_total(c, op, ordinal);
        return;
    case INDEX_EVENT:
        apply_event(c, op, ordinal, false);
        return;
    case INDEX_LOT:
        expiry_add(c, op, ordinal);
        return;
    case INDEX_CONSENT:
        apply_consent(c, op, ordinal);
        return;
    case INDEX_PENDING:
        apply_pending(c, op, ordinal);
        return;
    case INDEX_IDS:
        apply_ids(c, op, ordinal);
        return;
    case INDEX_SEARCH:
        apply_search(c, op, ordinal);
        return;
    case INDEX_WALK_IN:
        ids_set_walk_in(&c->mem, &c->ids, ordinal, op->on);
        return;
    case INDEX_AWAY:
    case INDEX_GUEST:
        if (!ids_is_away(&c->ids, ordinal))
            ids_hide(&c->mem, &c->ids, ordinal);
        return;
    case INDEX_BACK:
        if (ids_is_away(&c->ids, ordinal) && !narrow_excludes(c, op->member))
            ids_show(&c->ids, ordinal);
        return;
    case INDEX_ADD:
    case INDEX_REMOVE:
    case INDEX_ERASE:
    case INDEX_CROSSED:
    case INDEX_LAPSE:
    case INDEX_CAUSE:
    case INDEX_LEAVING:
    case INDEX_NARROW:
        return;
    }
}

static bool is_left_to_refill(const struct core *c, const struct index_op *op, uint32_t ordinal)
{
    return c->is_refilling && ordinal >= c->refilled && refill_covers(c, op);
}

void core_refill(struct core *c, const struct index_op *op)
{
    uint32_t ordinal;
    if (!refill_wants(c, op) || !find_member(c, op->member, &ordinal))
        return;
    if (op->kind == INDEX_EVENT)
        apply_event(c, op, ordinal, true);
    else
        apply_to_member(c, op, ordinal);
}

void core_apply(struct core *c, const struct index_op *op)
{
    uint32_t ordinal;
    if (op->kind == INDEX_CROSSED) {
        c->crossings = op->crossings;
        return;
    }
    if (op->kind == INDEX_LAPSE) {
        expiry_lapse(c, (int32_t)op->number);
        return;
    }
    if (op->kind == INDEX_NARROW) {
        narrow_begin(c, op);
        return;
    }
    if (op->kind == INDEX_IDS && op->member == 0) {
        drop_id_digests(c, op->name);
        return;
    }
    c->watches.is_changed = true;
    if (c->watches.n > 0 || op->kind == INDEX_GUEST)
        watches_note(c, op);
    if (op->kind == INDEX_ADD)
        add_member(c, op->member);
    else if (op->kind == INDEX_REMOVE)
        core_remove(c, op->member);
    else if (op->kind == INDEX_ERASE)
        erase_member(c, op->member);
    else if (find_member(c, op->member, &ordinal) && !is_left_to_refill(c, op, ordinal))
        apply_to_member(c, op, ordinal);
}
