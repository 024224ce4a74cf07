/* The history of one trait or tag is the FACT_WRITTEN of one name. A copy has the encoded fact as
 * its text, that text's hash as its sub, and the fact's moment. The one without a sub has the
 * moment from which no copy is missing. */
#include "tested.h"
#include "effect.h"
#include "written.h"

#include <base/hash.h>
#include <cluster/earn_where.h>
#include <cluster/rules.h>

#include <assert.h>

enum { HISTORY_BYTES_MAX = 8 << 10 };

static name_id name_of(const struct earn_test *t)
{
    return (name_id)hash64_seed(t->trait ? bytes_of_str("if") : t->texts[0],
                                t->trait ? t->trait->id : 0) |
           1;
}

struct tests {
    const struct schema *schema;
    size_t event, rule, test;
    struct earn_test of_levels;
};

/* Gives the tests of people in all rated events, and one for the levels. Several may read the same
 * trait or tag. */
static const struct earn_test *next_test(struct tests *at)
{
    for (; at->event < at->schema->n_events; at->event++, at->rule = 0) {
        const struct schema_event *e = &at->schema->events[at->event];
        for (; e->is_rated && at->rule < e->n_earn; at->rule++, at->test = 0) {
            while (at->test < e->earn[at->rule].n_where) {
                const struct earn_test *t = &e->earn[at->rule].where[at->test++];
                if (!t->field)
                    return t;
            }
        }
    }
    const struct schema_trait *by = at->schema->level_by;
    if (at->of_levels.trait || !by || by->type == TRAIT_COUNTER)
        return NULL;
    at->of_levels.trait = by;
    return &at->of_levels;
}

bool tested_is_history(const struct schema *s, name_id name)
{
    struct tests all = {.schema = s};
    for (const struct earn_test *t; (t = next_test(&all));) {
        if (name_of(t) == name)
            return true;
    }
    return false;
}

/* Gives the next fact that the test reads. */
static bool next_read(struct facts_iter *it, const struct earn_test *t, struct fact *f)
{
    while (facts_next(it, f) && f->kind <= FACT_LISTED) {
        if (t->trait
                ? f->name == t->trait->id && (f->kind <= FACT_SOURCE || f->kind == FACT_ELEMENT)
                : (f->kind == FACT_TAG || f->kind == FACT_LISTED) &&
                      bytes_equal(facts_tag_of(f), t->texts[0]))
            return true;
    }
    return false;
}

/* The policies `min`, `max` and `sum` keep no time. */
static bool has_time(const struct fact *f)
{
    return f->kind != FACT_MIN && f->kind != FACT_MAX && f->kind != FACT_SUM;
}

static struct facts_iter history_in(struct bytes facts, name_id name)
{
    struct fact none;
    (void)facts_seek(&facts, FACT_WRITTEN, name, bytes_of(NULL, 0), &none);
    return facts_iter_of(facts);
}

static bool next_entry(struct facts_iter *it, name_id name, struct fact *out)
{
    return facts_next(it, out) && out->kind == FACT_WRITTEN && out->name == name;
}

static void add_copy(struct machine *m, name_id name, const struct fact *f,
                     struct facts_builder *out)
{
    struct facts_builder one;
    assert(has_time(f));
    facts_builder_init(&one, &m->scratch);
    facts_builder_add(&one, f);
    const struct bytes text = facts_built(m, &one);
    uint8_t *sub = arena_must(&m->scratch, sizeof(uint64_t));
    bytes_store_u64(sub, hash64(text));
    facts_builder_add(out, &(struct fact){.kind = FACT_WRITTEN,
                                          .name = name,
                                          .sub = {sub, sizeof(uint64_t)},
                                          .ts = f->ts,
                                          .type = FACT_TEXT,
                                          .text = text});
}

/* The moment from which the view's history is whole. False: the view has no such trait or tag. */
static bool find_start(struct bytes view, const struct earn_test *t, msec_t *out)
{
    struct fact f;
    bool is_found = facts_find(view, FACT_WRITTEN, name_of(t), bytes_of(NULL, 0), &f);
    *out = is_found ? f.ts : WRITTEN_EVER;
    if (is_found)
        return true;
    for (struct facts_iter it = facts_iter_of(view); next_read(&it, t, &f); is_found = true)
        *out = f.ts > *out ? f.ts : *out;
    return is_found;
}

/* --- reading --- */

static bool add_past(const struct earn_test *t, struct bytes view, msec_t moment,
                     struct facts_builder *out)
{
    const name_id name = name_of(t);
    bool has_later = false;
    struct fact f, copied;
    msec_t start;
    for (struct facts_iter it = facts_iter_of(view); next_read(&it, t, &f);) {
        if (!has_time(&f))
            return false;
        has_later |= f.ts > moment;
        if (f.ts <= moment)
            facts_builder_add(out, &f);
    }
    for (struct facts_iter it = history_in(view, name); has_later && next_entry(&it, name, &f);) {
        struct facts_iter text = facts_iter_of(f.text);
        if (f.type == FACT_TEXT && f.ts <= moment && facts_check(f.text) &&
            facts_next(&text, &copied))
            facts_builder_add(out, &copied);
    }
    return !has_later || (find_start(view, t, &start) && start <= moment);
}

bool tested_past(struct machine *m, const struct schema_earn *rule, struct bytes view, msec_t ts,
                 struct bytes *out)
{
    struct facts_builder past;
    if (machine_rules(m) < RULES_ONE_MODEL)
        return false;
    facts_builder_init(&past, &m->scratch);
    for (const struct earn_test *t = rule->where; t < rule->where + rule->n_where; t++) {
        if (!t->field && !add_past(t, view, (ts + 1) * MOMENTS_A_MS - 1, &past))
            return false;
    }
    *out = facts_built(m, &past);
    return true;
}

bool tested_value(struct machine *m, const struct schema_trait *t, struct bytes view, msec_t moment,
                  struct fact *out)
{
    struct facts_builder past;
    facts_builder_init(&past, &m->scratch);
    if (!add_past(&(struct earn_test){.trait = t}, view, moment, &past))
        return false;
    *out = facts_trait(facts_built(m, &past), t);
    return true;
}

/* --- changes of all fragments --- */

struct editing {
    struct machine *m;
    name_id name;
    struct fact held; /* to copy */
    msec_t start;     /* to trim */
};

static struct bytes with_copy(void *ctx, struct bytes facts)
{
    const struct editing *e = ctx;
    struct facts_builder b;
    struct fact f;
    if (!facts_find(facts, e->held.kind, e->held.name, e->held.sub, &f) || f.ts != e->held.ts ||
        !effect_is_same_value(&f, &e->held))
        return facts;
    facts_builder_init(&b, &e->m->scratch);
    add_copy(e->m, e->name, &f, &b);
    return facts_joined(e->m, facts, facts_built(e->m, &b));
}

/* A repeat, and a value from before the history, get their copy when a write could hide them. */
static bool secure(struct editing *e, struct profile *p)
{
    struct facts_builder b;
    facts_builder_init(&b, &e->m->scratch);
    add_copy(e->m, e->name, &e->held, &b);
    if (b.n == 0 || facts_find(p->view, FACT_WRITTEN, e->name, b.items->sub, &(struct fact){0}))
        return false;
    written_edit_all(e->m, p, with_copy, e);
    return true;
}

static struct bytes without_oldest(void *ctx, struct bytes facts)
{
    const struct editing *e = ctx;
    struct facts_builder kept;
    struct fact f;
    if (!facts_may_have(facts, FACT_WRITTEN, e->name))
        return facts;
    facts_builder_init(&kept, &e->m->scratch);
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        const bool is_old = f.kind == FACT_WRITTEN && f.name == e->name && f.ts < e->start;
        if (is_old && f.sub.len > 0)
            continue;
        f.ts = is_old ? e->start : f.ts;
        facts_builder_add(&kept, &f);
    }
    return facts_built(e->m, &kept);
}

/* Forgets the older half of a history that has grown too long. */
static bool trim(struct editing *e, struct profile *p)
{
    size_t bytes = 0, n = 0;
    wide_t sum = 0;
    struct fact f;
    if (p->view.len <= HISTORY_BYTES_MAX)
        return false;
    for (struct facts_iter it = history_in(p->view, e->name); next_entry(&it, e->name, &f);) {
        bytes += f.text.len + 3 * sizeof(uint64_t);
        sum += f.ts > WRITTEN_EVER ? f.ts : 0;
        n += f.ts > WRITTEN_EVER;
    }
    if (bytes <= HISTORY_BYTES_MAX || n == 0)
        return false;
    e->start = INT64_MAX;
    for (struct facts_iter it = history_in(p->view, e->name); next_entry(&it, e->name, &f);)
        e->start = f.ts >= sum / (wide_t)n && f.ts < e->start ? f.ts : e->start;
    assert(e->start != INT64_MAX); /* one moment is at least their mean */
    written_edit_all(e->m, p, without_oldest, e);
    return true;
}

/* --- writing --- */

/* Members often arrive after their old orders' times, and a list does not say since when a value
 * holds. But a missing tag means no, and so does a trait that a buyer has left empty so far. */
static bool holds_since_ever(const struct machine *m, const struct command *c,
                             const struct profile *p, const struct earn_test *t, bool is_new)
{
    if (!t->trait)
        return is_new && (c->is_undated || c->day >= m->today);
    if (t->trait == m->o.schema->level_by && c->record.len > 0)
        return false; /* the number may include that order */
    return c->is_undated || (!p->rec.book && c->day >= m->today);
}

/* Each order may repeat a value. In a set, or beside a list's tags, a repeat may overrule others.
 */
static bool is_repeat(const struct editing *e, struct bytes view, const struct fact *f)
{
    const bool stands_alone =
        f->kind == FACT_TAG ? !facts_has_listed(view) : f->kind <= FACT_SOURCE;
    return stands_alone && e->held.ts <= f->ts && effect_is_same_value(f, &e->held) &&
           facts_may_have(view, FACT_WRITTEN, e->name);
}

struct tested_writes tested_of_event(struct machine *m, const struct command *c, struct profile *p,
                                     struct bytes facts, bool is_new)
{
    struct tested_writes out = {0};
    struct tests all = {.schema = m->o.schema};
    struct facts_builder b;
    struct fact f;
    if (c->facts.len == 0 || machine_rules(m) < RULES_ONE_MODEL)
        return out;
    facts_builder_init(&b, &m->scratch);
    for (const struct earn_test *t; (t = next_test(&all));) {
        struct editing e = {.m = m, .name = name_of(t)};
        for (struct facts_iter it = facts_iter_of(facts); next_read(&it, t, &f) && has_time(&f);) {
            const struct bytes view = p->view;
            const bool is_held = facts_find(view, f.kind, f.name, f.sub, &e.held);
            msec_t start;
            if (is_held && c->day >= m->today && is_repeat(&e, view, &f))
                continue;
            const bool is_first = !find_start(view, t, &start);
            out.has_written |= is_held && secure(&e, p);
            out.has_written |= trim(&e, p);
            add_copy(m, e.name, &f, &b);
            facts_builder_add(&b,
                              &(struct fact){.kind = FACT_WRITTEN, .name = e.name, .ts = start});
            if (is_first && holds_since_ever(m, c, p, t, is_new)) {
                f.ts = WRITTEN_EVER;
                add_copy(m, e.name, &f, &b);
                out.is_since_ever = true;
            }
        }
    }
    if (b.n > 0)
        out.facts = facts_built(m, &b);
    return out;
}
