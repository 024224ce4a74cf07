/* Enrolments, and the other tests of whether a profile is new. */
#include "apply_internal.h"
#include "awaiting.h"
#include "erase.h"
#include "marks.h"
#include "part.h"
#include "runs.h"

#include <base/hash.h>
#include <cluster/rules.h>

/* The open imports without which an enrolment would have made a new person. Empty: the identity or
 * one of its hashes is known in any case. */
static struct bytes lenders_of(struct applying *a)
{
    struct machine *m = a->m;
    const struct record all = overflow_whole(m, &a->p.rec);
    struct bytes lenders = {0};
    for (size_t i = 0; i < a->c->n_ids; i++) {
        ptrdiff_t at = record_find(&all, a->c->ids[i]);
        if (at < 0 || (i > 0 && !part_is_named(m, &all, (size_t)at)))
            continue;
        struct bytes marks = all.ids[at].marks;
        if (marks.len == 0 || import_set_has_fate(m, marks, IMPORT_FIRM))
            return bytes_of(NULL, 0);
        for (struct reader r = reader_of(marks); r.ok && reader_left(&r) > 0;)
            lenders = import_set_with(m, lenders, reader_u32(&r));
    }
    return lenders;
}

void apply_keep_enrolment(struct applying *a)
{
    struct profile *p = &a->p;
    if (machine_rules(a->m) < RULES_WITHDRAWALS || p->rec.imports.len == 0 || has_message(a))
        return;
    struct bytes lenders = lenders_of(a);
    if (lenders.len == 0)
        return;
    marks_name(a->m, p, (size_t)record_find(&p->rec, a->c->ids[0]), 0);
    if (machine_rules(a->m) >= RULES_ONE_MODEL)
        apply_keep_copy(a, lenders); /* with the value, if only its hash is known */
    else
        copies_keep(a->m, p, a->c, lenders);
    profile_save(a->m, p);
}

/* --- is the profile new? --- */

/* Linking hashes takes several commands. A message id tells the later ones that an enrolment has
 * opened the profile: a known person may lack data too. */
static uint64_t enrolment_mark(const struct profile *p)
{
    return hash64_seed(bytes_of_str("enrolment"), p->id);
}

void apply_mark_enrolment(struct applying *a)
{
    struct fragment f;
    uint64_t handle = a->p.rec.ids[0].handle;
    if (!fragment_get(a->m, handle, &f))
        return;
    memory_add(a->m, &a->p.memory, enrolment_mark(&a->p), 0);
    f.memory = a->p.memory;
    fragment_put(a->m, handle, &f);
}

static bool has_data(const struct profile *p)
{
    struct facts_iter it = facts_iter_of(p->view);
    struct fact f;
    while (facts_next(&it, &f)) {
        if (f.kind != FACT_PAST && (f.kind != FACT_HAS || f.name == NAMESPACE_FORMER))
            return true;
    }
    return false;
}

/* A new profile is visible before its event counts, so marks and steps may reach it first. Each
 * has one message id. 0 also if the view shows another event. */
static uint64_t count_early_steps(struct machine *m, const struct profile *p)
{
    uint64_t steps = 0;
    struct fact f;
    if (machine_rules(m) < RULES_BACKFILL || memory_count(&p->memory) >= m->o.dedup_min)
        return 0;
    for (struct facts_iter it = facts_iter_of(p->view); facts_next(&it, &f);) {
        if (f.kind == FACT_CHANNEL || (f.kind == FACT_HAS && f.name == NAMESPACE_FORMER) ||
            (f.kind == FACT_TOTAL && !runs_is_own(m, f.name)))
            return 0;
        if (f.kind == FACT_TOTAL && f.sub.len == 0)
            steps += (uint64_t)f.number;
    }
    return steps;
}

/* Beside those from the primary's barrier. */
static bool has_n_message_ids(const struct applying *a, uint64_t n)
{
    struct barrier barrier;
    (void)barrier_get(a->m, a->c->ids[0], &barrier);
    return memory_count(&a->p.memory) == n + barrier_count_messages(a->m, &barrier);
}

static bool is_being_enrolled(const struct applying *a)
{
    if (!memory_has(a->m, &a->p.memory, enrolment_mark(&a->p)))
        return false;
    const uint64_t steps = count_early_steps(a->m, &a->p);
    return steps > 0 ? has_n_message_ids(a, steps + 1) : !has_data(&a->p);
}

/* A concurrent event may have linked other identities to the new profile. */
bool apply_enrols_known_person(const struct applying *a)
{
    size_t named = 0;
    if (!a->c->is_enrolment || (a->fresh && a->c->n_ids == 1))
        return false;
    for (size_t i = 0; i < a->c->n_ids; i++)
        named += record_find(&a->p.rec, a->c->ids[i]) >= 0;
    return named < a->p.rec.n_ids || !is_being_enrolled(a);
}

bool apply_has_empty_profile(const struct applying *a)
{
    const uint64_t steps = count_early_steps(a->m, &a->p);
    if (steps == 0 && has_data(&a->p))
        return false;
    for (size_t i = 0; i < a->p.rec.n_ids && memory_count(&a->p.memory) > steps; i++) {
        const struct record_id *id = &a->p.rec.ids[i];
        if (i == 0 ? !identity_equal(id->id, a->c->ids[0]) : id->version > 1)
            return false; /* an unlink may have given them to a person without data */
    }
    return has_n_message_ids(a, steps);
}

bool apply_would_restore_erased(const struct applying *a)
{
    for (size_t i = 0; i < a->c->n_skips; i++) {
        const struct skip *s = &a->c->skips[i];
        const struct schema_namespace *ns = schema_namespace_by_id(a->m->o.schema, s->id.ns);
        if (s->reason == REFUSAL_ERASED && ns && ns->bridges)
            return apply_has_empty_profile(a) || is_being_enrolled(a);
    }
    return false;
}

bool profile_awaits_event(struct machine *m, struct profile *p)
{
    const uint64_t steps = count_early_steps(m, p);
    struct barrier barrier;
    if (steps == 0 && has_data(p))
        return false;
    (void)barrier_get(m, p->rec.ids[0].id, &barrier);
    return memory_count(&p->memory) == steps + memory_has(m, &p->memory, enrolment_mark(p)) +
                                           barrier_count_messages(m, &barrier);
}
