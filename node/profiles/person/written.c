/* A change is a FACT_WRITTEN whose sub is its moment as be64, with the sign bit flipped. */
#include "written.h"
#include "effect.h"

#include <cluster/inherit.h>
#include <cluster/levels.h>
#include <cluster/rules.h>

#include <assert.h>

enum { MOMENT_SIZE = 8, CHANGES_BYTES_MAX = 8 << 10 /* of one trait: about 400 changes */ };

static struct fact change_of(struct machine *m, struct fact write)
{
    assert(write.kind == FACT_LATEST && write.sub.len == 0); /* the moment replaces no sub */
    uint8_t *sub = arena_must(&m->scratch, MOMENT_SIZE);
    for (size_t i = 0; i < MOMENT_SIZE; i++)
        sub[i] = (uint8_t)(((uint64_t)write.ts ^ UINT64_C(1) << 63) >> 8 * (MOMENT_SIZE - 1 - i));
    write.kind = FACT_WRITTEN;
    write.sub = bytes_of(sub, MOMENT_SIZE);
    write.ts = 0;
    return write;
}

static struct facts_iter changes_of(struct bytes facts, name_id trait)
{
    struct fact none;
    (void)facts_seek(&facts, FACT_WRITTEN, trait, bytes_of(NULL, 0), &none);
    return facts_iter_of(facts);
}

/* Oldest first, with the moment as `ts`. */
static bool next_change(struct facts_iter *it, name_id trait, struct fact *out)
{
    if (!facts_next(it, out) || out->kind != FACT_WRITTEN || out->name != trait)
        return false;
    struct reader sub = reader_of(out->sub);
    out->ts = (msec_t)(reader_be64(&sub) ^ UINT64_C(1) << 63);
    return true;
}

/* Kind 0: there is none up to that moment. */
static struct fact last_change(struct bytes view, name_id trait, msec_t moment)
{
    struct fact f, last = {.type = FACT_NULL};
    for (struct facts_iter it = changes_of(view, trait);
         next_change(&it, trait, &f) && f.ts <= moment;)
        last = f;
    return last;
}

static bool find_write(struct bytes facts, name_id trait, struct fact *out)
{
    return facts_find(facts, FACT_LATEST, trait, bytes_of(NULL, 0), out);
}

struct fact written_value(struct bytes view, const struct schema_trait *t, msec_t moment)
{
    struct fact now = facts_trait(view, t);
    if (now.type == FACT_NULL && !find_write(view, t->id, &now))
        return (struct fact){.type = FACT_NULL};
    return now.ts <= moment ? now : last_change(view, t->id, moment);
}

bool written_last_addition(struct bytes view, name_id counter, msec_t *ts)
{
    struct fact f;
    if (!facts_may_have(view, FACT_WRITTEN, counter) ||
        !facts_find(view, FACT_WRITTEN, counter, bytes_of(NULL, 0), &f))
        return false;
    *ts = f.ts;
    return true;
}

/* --- dated traits --- */

struct dated {
    const struct schema *schema;
    size_t event, pair, given;
};

/* It may give a trait twice. */
static const struct schema_trait *next_dated(struct dated *d)
{
    const struct level_rules *rules = d->schema->level_rules;
    for (; d->event < d->schema->n_events; d->event++, d->pair = 0) {
        const struct schema_event *e = &d->schema->events[d->event];
        while (e->is_rated && e->inherit && d->pair < e->inherit->n) {
            const struct schema_trait *t = e->inherit->pairs[d->pair++].trait;
            if (t->merge == MERGE_LATEST)
                return t;
        }
    }
    if (!rules || !rules->given || d->given == 2)
        return NULL;
    return d->given++ == 0 ? rules->given : rules->given_until;
}

/* A daily list repeats each value, and must not grow the view. */
static bool is_repeat(const struct machine *m, const struct command *c, struct bytes view,
                      const struct fact *write)
{
    struct fact held;
    if (c->day < m->today || c->type == COMMAND_UPDATE || !find_write(view, write->name, &held))
        return false;
    return held.ts <= write->ts && effect_is_same_value(write, &held);
}

struct bytes written_of_event(struct machine *m, const struct command *c, const struct profile *p)
{
    const struct bytes view = p->view;
    struct dated all = {.schema = m->o.schema};
    struct facts_builder b;
    struct fact f;
    if (c->facts.len == 0)
        return bytes_of(NULL, 0);
    facts_builder_init(&b, &m->scratch);
    for (const struct schema_trait *t; (t = next_dated(&all));) {
        if (!find_write(c->facts, t->id, &f) || is_repeat(m, c, view, &f))
            continue;
        struct fact change = change_of(m, f);
        facts_builder_add(&b, &change);
        /* A member and her guide often arrive after the time of her first orders. */
        if (all.given == 0 && (c->is_undated || c->day >= m->today) && !p->rec.book &&
            machine_rules(m) >= RULES_ONE_MODEL && !find_write(view, t->id, &change)) {
            f.ts = WRITTEN_EVER;
            change = change_of(m, f);
            facts_builder_add(&b, &change);
        }
    }
    for (struct facts_iter it = facts_iter_of(c->facts);
         facts_next(&it, &f) && f.kind <= FACT_SUM;) {
        if (f.kind == FACT_SUM && levels_read_trait(m->o.schema, f.name))
            facts_builder_add(&b,
                              &(struct fact){.kind = FACT_WRITTEN, .name = f.name, .ts = c->ts});
    }
    return b.n > 0 ? facts_built(m, &b) : bytes_of(NULL, 0);
}

/* --- changes of all fragments --- */

struct editing {
    struct machine *m;
    struct fact write; /* to secure; to trim, its name and the first moment that stays */
};

void written_edit_all(struct machine *m, struct profile *p, layers_change_cb edit, void *ctx)
{
    const struct record all = profile_all_ids(m, &p->rec);
    for (size_t i = 0; i < all.n_ids; i++) {
        struct fragment f;
        if (fragment_get(m, all.ids[i].handle, &f) && layers_change(m, &f, edit, ctx))
            fragment_put(m, all.ids[i].handle, &f);
    }
    profile_set_view(p, edit(ctx, p->view));
}

static struct bytes with_change(void *ctx, struct bytes facts)
{
    const struct editing *e = ctx;
    struct facts_builder b;
    struct fact f;
    if (!find_write(facts, e->write.name, &f) || f.ts != e->write.ts ||
        !effect_is_same_value(&f, &e->write))
        return facts;
    f = change_of(e->m, f);
    facts_builder_init(&b, &e->m->scratch);
    facts_builder_add(&b, &f);
    return facts_joined(e->m, facts, facts_built(e->m, &b));
}

/* The last of a run of repeats matters once another value comes, since that may be dated within the
 * run. */
static bool needs_change(const struct command *c, struct bytes view, const struct fact *held)
{
    struct fact last = last_change(view, held->name, held->ts), write;
    assert(!last.kind || (last.name == held->name && last.ts <= held->ts));
    if (!last.kind || !effect_is_same_value(&last, held))
        return true;
    return last.ts < held->ts && find_write(c->facts, held->name, &write) &&
           !effect_is_same_value(&write, held);
}

bool written_secure(struct machine *m, const struct command *c, struct profile *p)
{
    struct dated all = {.schema = m->o.schema};
    struct editing e = {.m = m};
    bool has_written = false;
    if (c->facts.len == 0 && c->record.len == 0)
        return false;
    for (const struct schema_trait *t; (t = next_dated(&all));) {
        if (!find_write(p->view, t->id, &e.write) || !needs_change(c, p->view, &e.write))
            continue;
        written_edit_all(m, p, with_change, &e);
        has_written = true;
    }
    return has_written;
}

static struct bytes without_oldest(void *ctx, struct bytes facts)
{
    const struct editing *e = ctx;
    struct facts_iter it = changes_of(facts, e->write.name);
    const size_t start = facts.len - reader_left(&it.r);
    size_t end = start;
    for (struct fact f; next_change(&it, e->write.name, &f) && f.ts < e->write.ts;)
        end = facts.len - reader_left(&it.r);
    assert(start <= end && end <= facts.len);
    if (end == start)
        return facts;
    return facts_joined(e->m, bytes_of(facts.data, start),
                        bytes_of(facts.data + end, facts.len - end));
}

void written_trim(struct machine *m, struct profile *p)
{
    struct dated all = {.schema = m->o.schema};
    for (const struct schema_trait *t; p->view.len > CHANGES_BYTES_MAX && (t = next_dated(&all));) {
        struct facts_iter it = changes_of(p->view, t->id), oldest = it;
        const uint8_t *end = it.r.p;
        struct editing e = {.m = m};
        while (next_change(&it, t->id, &e.write))
            end = it.r.p;
        if (end - oldest.r.p <= CHANGES_BYTES_MAX)
            continue;
        while (end - oldest.r.p > CHANGES_BYTES_MAX / 2) {
            const bool has_next = next_change(&oldest, t->id, &e.write);
            assert(has_next); /* the loop above has read up to `end` */
        }
        written_edit_all(m, p, without_oldest, &e);
    }
}
