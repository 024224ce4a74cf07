/* Turns the differences between two views into updates for the segment index. Names that are not in
 * the current schema are not indexed. */
#include "level.h"
#include "points.h"
#include "records.h"

#include <proto/consent.h>

static void emit(struct machine *m, const struct index_op *op)
{
    m->o.emit(m->o.emit_ctx, op);
}

void emit_add(struct machine *m, one_id member)
{
    if (m->o.emit)
        emit(m, &(struct index_op){.kind = INDEX_ADD, .member = member, .on = true});
}

void emit_remove(struct machine *m, one_id member)
{
    if (m->o.emit)
        emit(m, &(struct index_op){.kind = INDEX_REMOVE, .member = member});
}

void emit_erase(struct machine *m, one_id member)
{
    if (m->o.emit)
        emit(m, &(struct index_op){.kind = INDEX_ERASE, .member = member});
}

void emit_away(struct machine *m, one_id member)
{
    if (m->o.emit)
        emit(m, &(struct index_op){.kind = INDEX_AWAY, .member = member});
}

void emit_back(struct machine *m, one_id member)
{
    if (m->o.emit)
        emit(m, &(struct index_op){.kind = INDEX_BACK, .member = member});
}

void emit_walk_in(struct machine *m, const struct profile *p)
{
    if (m->o.emit)
        emit(m,
             &(struct index_op){.kind = INDEX_WALK_IN, .member = p->id, .on = p->rec.is_walk_in});
}

void emit_crossings(struct machine *m)
{
    if (m->o.emit)
        emit(m, &(struct index_op){.kind = INDEX_CROSSED, .crossings = m->counters.crossings});
}

void emit_narrow(struct machine *m, bool is_child)
{
    struct slot_range r = m->split.range;
    if (m->o.emit && m->split.forked)
        emit(m, &(struct index_op){.kind = INDEX_NARROW,
                                   .member = m->split.forked,
                                   .number = (int64_t)r.first << 16 | r.n,
                                   .on = is_child});
}

void emit_lapse(struct machine *m)
{
    if (m->o.emit)
        emit(m, &(struct index_op){.kind = INDEX_LAPSE, .number = m->today});
}

/* --- views --- */

/* A trait whose value depends on several facts. It is compared once the new view is complete. */
struct waiting {
    const struct schema_trait *trait;
    struct waiting *next;
};

struct view_diff {
    struct machine *m;
    struct profile *p;
    struct bytes joined; /* facts that are on their way into the view */
    struct waiting *waiting;
    /* Beside the words of lists, a tag depends on several facts, and waits too. */
    enum { TAGS_UNCHANGED, TAGS_PLAIN, TAGS_WAITING } tags;
    bool has_consents_waiting, has_level_waiting;
};

static bool is_number(const struct schema_trait *t)
{
    return t->type == TRAIT_DATE || t->type == TRAIT_NUMBER || t->type == TRAIT_COUNTER;
}

/* Is the fact a value of the type that the index expects for the trait? */
static bool has_value(const struct schema_trait *t, const struct fact *f)
{
    return f && f->type == (is_number(t) ? FACT_NUMBER : FACT_TEXT);
}

static void emit_trait(const struct view_diff *d, const struct schema_trait *t,
                       const struct fact *before, const struct fact *after)
{
    bool was = has_value(t, before), is = has_value(t, after);
    struct index_op op = {.member = d->p->id, .name = t->id};
    if (is_number(t)) {
        if (!was && !is)
            return;
        op.kind = INDEX_NUMBER;
        op.on = is;
        op.number = is ? after->number : before->number;
        if (!(was && is && before->number == after->number))
            emit(d->m, &op);
        return;
    }
    op.kind = INDEX_VALUE;
    if (was && is && bytes_equal(before->text, after->text))
        return;
    if (was) {
        op.text = before->text;
        emit(d->m, &op);
    }
    if (is) {
        op.text = after->text;
        op.on = true;
        emit(d->m, &op);
    }
}

static void defer_trait(struct view_diff *d, const struct schema_trait *t)
{
    for (const struct waiting *w = d->waiting; w; w = w->next) {
        if (w->trait == t)
            return;
    }
    struct waiting *w = arena_must(&d->m->scratch, sizeof *w);
    *w = (struct waiting){t, d->waiting};
    d->waiting = w;
}

static void defer_level(struct view_diff *d, const struct schema_trait *changed)
{
    if (d->m->o.schema->level_rules && levels_read_trait(d->m->o.schema, changed->id))
        d->has_level_waiting = true;
}

static void emit_set(const struct view_diff *d, const struct schema_trait *t)
{
    struct facts_set before = facts_set_of(d->p->shown, t->id);
    struct facts_set after = facts_set_of(d->p->view, t->id);
    struct index_op op = {.kind = INDEX_VALUE, .member = d->p->id, .name = t->id};
    struct fact was, is;
    bool has_was = facts_set_next(&before, &was), has_is = facts_set_next(&after, &is);
    while (has_was || has_is) {
        int c = !has_is ? -1 : !has_was ? 1 : bytes_compare(was.sub, is.sub);
        op.on = c > 0;
        op.text = op.on ? is.sub : was.sub;
        if (c != 0)
            emit(d->m, &op);
        has_was = c <= 0 ? facts_set_next(&before, &was) : has_was;
        has_is = c >= 0 ? facts_set_next(&after, &is) : has_is;
    }
}

static bool next_tag(struct facts_tags *tags, struct fact *out)
{
    while (facts_tags_next(tags, out)) {
        if (out->number)
            return true;
    }
    return false;
}

static void emit_tags(const struct view_diff *d)
{
    struct facts_tags before = facts_tags_of(d->p->shown), after = facts_tags_of(d->p->view);
    struct index_op op = {.kind = INDEX_TAG, .member = d->p->id};
    struct fact was, is;
    bool has_was = next_tag(&before, &was), has_is = next_tag(&after, &is);
    while (has_was || has_is) {
        int c = !has_is ? -1 : !has_was ? 1 : bytes_compare(was.sub, is.sub);
        op.on = c > 0;
        op.text = op.on ? is.sub : was.sub;
        if (c != 0)
            emit(d->m, &op);
        has_was = c <= 0 ? next_tag(&before, &was) : has_was;
        has_is = c >= 0 ? next_tag(&after, &is) : has_is;
    }
}

/* A word on a purpose reaches its channels, and the other way round, so all are compared. */
static void emit_consents(const struct view_diff *d)
{
    const struct schema *s = d->m->o.schema;
    struct bytes before = consent_facts_of(d->p->shown), after = consent_facts_of(d->p->view);
    for (size_t i = 0; i < s->n_consents; i++) {
        const struct schema_consent *c = &s->consents[i];
        struct index_op op = {.kind = INDEX_CONSENT, .member = d->p->id, .name = c->id};
        op.on = consent_holds(after, c);
        if (op.on != consent_holds(before, c))
            emit(d->m, &op);
    }
}

static void emit_deferred(const struct view_diff *d)
{
    if (d->tags == TAGS_WAITING)
        emit_tags(d);
    if (d->has_consents_waiting)
        emit_consents(d);
    if (d->has_level_waiting)
        level_emit(d->m, d->p);
    for (const struct waiting *w = d->waiting; w; w = w->next) {
        if (w->trait->merge == MERGE_UNION) {
            emit_set(d, w->trait);
            continue;
        }
        struct fact was = lots_trait(d->m, d->p->shown, w->trait);
        struct fact is = lots_trait(d->m, d->p->view, w->trait);
        emit_trait(d, w->trait, &was, &is);
    }
}

static void diff_trait(struct view_diff *d, const struct fact *before, const struct fact *after)
{
    const struct fact *f = after ? after : before;
    const struct schema_trait *t = schema_trait_by_id(d->m->o.schema, f->name);
    if (!t) {
        d->p->has_new_current |= f->kind == FACT_ELEMENT;
        return;
    }
    defer_level(d, t);
    if (facts_kind_of_merge(t->merge) != f->kind || f->kind == FACT_UNION ||
        f->kind == FACT_SOURCE || t->expires.months || t->pending_days ||
        (f->kind != FACT_SUM && facts_trait_is_mixed(d->p->view, t)))
        defer_trait(d, t);
    else
        emit_trait(d, t, before, after);
}

/* The index has no seconds under older rules. */
static struct index_op end_of(const struct view_diff *d, const struct fact *span, bool is_last)
{
    struct index_op op = {.kind = INDEX_CHANNEL,
                          .member = d->p->id,
                          .name = span->name,
                          .text = span->sub,
                          .number = is_last ? span->last_day : span->first_day};
    if (span->kind != FACT_EVENT)
        return op;
    op.kind = is_last ? INDEX_LAST : INDEX_FIRST;
    if (machine_rules(d->m) >= RULES_MEASURES)
        op.second = emit_second_of(is_last ? span->number : span->ts);
    return op;
}

static void diff_end(const struct view_diff *d, const struct fact *before, const struct fact *after,
                     bool is_last)
{
    struct index_op op = end_of(d, after ? after : before, is_last);
    op.on = after != NULL;
    if (before && after) {
        struct index_op was = end_of(d, before, is_last);
        if (was.number == op.number && was.second == op.second)
            return;
    }
    emit(d->m, &op);
}

static bool is_summed(const struct schema *s, name_id event, name_id field)
{
    const struct schema_event *e = schema_event_by_id(s, event);
    const struct schema_field *f = e ? schema_any_field_by_id(e, field) : NULL;
    return f && f->summed;
}

/* A view has the total of each number field, so a sum that is declared later has its past. */
static void diff_total(const struct view_diff *d, const struct fact *before,
                       const struct fact *after)
{
    const struct fact *f = after ? after : before;
    struct index_op op = {.kind = INDEX_TOTAL,
                          .member = d->p->id,
                          .name = f->name,
                          .field = f->sub.len == sizeof op.field ? bytes_load_u32(f->sub.data) : 0,
                          .number = after ? after->number : 0};
    if (machine_rules(d->m) >= RULES_MEASURES && op.number != (before ? before->number : 0) &&
        (f->sub.len == 0 || is_summed(d->m->o.schema, op.name, op.field)))
        emit(d->m, &op);
}

/* The index has the lots that are still valid; the others are out of the balance already. */
static void diff_lot(struct view_diff *d, const struct fact *before, const struct fact *after)
{
    const struct fact *f = after ? after : before;
    const struct schema_trait *t = schema_trait_by_id(d->m->o.schema, f->name);
    if (!t || !t->expires.months)
        return;
    struct index_event last = {.day = lot_last_day(f)};
    struct index_op op = {.kind = INDEX_LOT, .member = d->p->id, .name = t->id, .event = &last};
    op.number = wide_bounded((after ? after->sum : 0) - (before ? before->sum : 0));
    if (last.day >= d->m->today)
        emit(d->m, &op);
    defer_level(d, t);
    defer_trait(d, t);
}

/* The same for the points that have yet to begin; the others are in the balance already. */
static void diff_pending(struct view_diff *d, const struct fact *before, const struct fact *after)
{
    const struct fact *f = after ? after : before;
    const struct schema_trait *t = schema_trait_by_id(d->m->o.schema, f->name);
    if (!t || !t->pending_days)
        return;
    struct index_event first = {.day = pending_first_day(f)};
    struct index_op op = {
        .kind = INDEX_PENDING, .member = d->p->id, .name = t->id, .event = &first};
    op.number = wide_bounded(pending_points(after) - pending_points(before));
    if (first.day > d->m->today)
        emit(d->m, &op);
    defer_trait(d, t);
}

static bool has_listed(const struct view_diff *d)
{
    return facts_has_listed(d->p->shown) ||
           facts_has_listed(d->joined.len ? d->joined : d->p->view);
}

static void on_difference(void *ctx, const struct fact *before, const struct fact *after)
{
    struct view_diff *d = ctx;
    const struct fact *f = after ? after : before;
    struct index_op op = {.member = d->p->id, .name = f->name, .text = f->sub};
    bool was = false;
    switch (f->kind) {
    case FACT_TAG:
        if (d->tags == TAGS_UNCHANGED)
            d->tags = has_listed(d) ? TAGS_WAITING : TAGS_PLAIN;
        if (d->tags == TAGS_WAITING)
            return;
        op.kind = INDEX_TAG;
        was = before && before->number;
        op.on = after && after->number;
        break;
    case FACT_HAS:
        if (f->name == NAMESPACE_FORMER)
            return;
        op.kind = INDEX_HAS;
        was = before && before->number > 0;
        op.on = after && after->number > 0;
        break;
    case FACT_CHANNEL:
    case FACT_EVENT:
        diff_end(d, before, after, true);
        if (f->kind == FACT_EVENT)
            diff_end(d, before, after, false);
        return;
    case FACT_TOTAL:
        diff_total(d, before, after);
        return;
    case FACT_LATEST:
    case FACT_FIRST:
    case FACT_MIN:
    case FACT_MAX:
    case FACT_SUM:
    case FACT_UNION:
    case FACT_SOURCE:
    case FACT_ELEMENT:
        diff_trait(d, before, after);
        return;
    case FACT_LOT:
        diff_lot(d, before, after);
        return;
    case FACT_PENDING:
        diff_pending(d, before, after);
        return;
    case FACT_LISTED:
        d->tags = TAGS_WAITING;
        return;
    case FACT_CONSENT:
        d->has_consents_waiting = true;
        return;
    case FACT_GRANT:
        d->has_level_waiting = d->m->o.schema->level_rules != NULL;
        return;
    case FACT_SAID:
        d->p->has_new_current = true;
        return;
    case FACT_PAST:
    case FACT_FIELDS:
    case FACT_STATEMENT:
    case FACT_WRITTEN:
    case FACT_KIND_END:
    default:
        return;
    }
    if (was != op.on)
        emit(d->m, &op);
}

void emit_view(struct machine *m, struct profile *p)
{
    struct view_diff d = {.m = m, .p = p};
    if (m->o.emit && p->shown.data != p->view.data)
        facts_diff(p->shown, p->view, on_difference, &d);
    emit_deferred(&d);
    p->shown = p->view;
}

void emit_join(struct machine *m, struct profile *p, struct bytes facts)
{
    struct view_diff d = {.m = m, .p = p, .joined = facts};
    emit_view(m, p);
    buf_reset(&m->join);
    facts_join_diff(p->view, facts, &m->join, m->o.emit ? on_difference : NULL, &d);
    profile_set_view(p, arena_must_copy(&m->scratch, buf_bytes(&m->join)));
    emit_deferred(&d);
    p->shown = p->view;
}

/* --- whole profiles --- */

void emit_content(struct machine *m, struct profile *p, struct bytes sheets)
{
    if (!m->o.emit)
        return;
    emit_add(m, p->id);
    if (p->rec.is_walk_in)
        emit_walk_in(m, p);
    p->shown = bytes_of(NULL, 0);
    emit_view(m, p);
    struct record all = p->rec;
    overflow_fetch_ids(m, &all);
    emit_fragments(m, p->id, &all, p->rec.book ? p->rec.book : p->shared_book, sheets);
    records_emit(m, p);
}

void emit_profile(struct machine *m, struct profile *p)
{
    emit_content(m, p, bytes_of(NULL, 0));
}
