/* The test is the automation's hidden trait, which the catalogue has parsed. So a shard compiles
 * nothing, and agrees with the gateway's watch. */
#include "backfill.h"
#include "marks.h"
#include "person.h"
#include "runs.h"

#include <automation/automation.h>
#include <base/coded.h>

#include <assert.h>

_Static_assert(CATALOGUE_AUTOMATIONS_MAX <= 8 * sizeof(backfill_set),
               "each automation needs a bit");

/* A test may read all events of its person. A list names a person once, but a till's account for
 * walk-ins has no end of orders. From rules 26 only backfill_admits has a bound. */
static const struct person_bounds NARROW = {.event_bytes = 128 << 10, .steps = UINT64_MAX};
static const struct person_bounds WIDE = {.event_bytes = 1 << 20, .steps = UINT64_MAX};

static bool has_event(const struct command *c)
{
    return c->record.len > 0 || c->behaviour.len > 0;
}

static const struct person_bounds *bounds_of(const struct machine *m, const struct command *c)
{
    if (!c || machine_rules(m) >= RULES_ONE_MODEL)
        return NULL;
    return has_event(c) ? &NARROW : &WIDE;
}

struct entries {
    backfill_set bits;
    bool is_unsure; /* a test has met the bound */
    struct {
        struct bytes field; /* of the automation */
        uint32_t run;
    } at[CATALOGUE_AUTOMATIONS_MAX];
};

/* A pause wraps the trait in `case false:`. */
static const struct measure *unpaused(const struct measure *due)
{
    const bool is_paused = due->kind == MEASURE_CASE && due->n_operands == 1 &&
                           due->conditions[0] && due->conditions[0]->kind == EXPR_CONST;
    return is_paused ? due->operands[0] : due;
}

/* The trait's last case is the entry. Its condition often fails without a read of events. */
static bool would_enter(struct person *person, const struct measure *due, uint32_t *run,
                        struct error *err)
{
    const struct expr *entry =
        due->kind == MEASURE_CASE ? due->conditions[due->n_operands - 1] : NULL;
    struct measure_value v;
    bool matches = true;
    if (entry)
        (void)person_matches(person, entry, &matches, err);
    return matches && person_measure(person, due, &v, err) == ERR_OK && v.is_present &&
           automation_value_begins(wide_bounded(v.above / v.below), run);
}

static bool has_automations(const struct machine *m)
{
    return m->o.schema->steps && machine_rules(m) >= RULES_BACKFILL;
}

/* It does not test those in `known`. Returns the bits of all automations. */
static backfill_set find_entries(struct machine *m, const struct profile *p,
                                 const struct person_bounds *bounds, backfill_set known,
                                 struct entries *out)
{
    const struct catalogue *c = m->catalogue;
    struct person *person =
        person_open(m, p, moment_of(m->today, moment_now_of_ms(m->clock)), bounds);
    backfill_set all = 0;
    out->bits = 0;
    for (size_t i = 0, n = 0; i < c->n_traits && n < CATALOGUE_AUTOMATIONS_MAX; i++) {
        const struct segment *s = c->traits[i].segment;
        if (segment_automation(s).len == 0 || c->traits[i].code != ERR_OK)
            continue;
        const struct measure *due = unpaused(segment_measure(s));
        const backfill_set bit = (backfill_set)1 << n;
        struct error err = {0};
        if (due && !(known & bit) && would_enter(person, due, &out->at[n].run, &err))
            out->bits |= bit;
        out->is_unsure |= err.code == ERR_TOO_LARGE;
        out->at[n++].field = segment_name(s);
        all |= bit;
    }
    person_close(person);
    return all;
}

backfill_set backfill_waiting(struct machine *m, const struct command *c, const struct profile *p)
{
    struct entries found = {0};
    if (has_automations(m))
        (void)find_entries(m, p, bounds_of(m, c), 0, &found);
    return found.bits;
}

bool backfill_admits(struct machine *m, const struct command *c, const struct profile *p,
                     backfill_set *waiting, struct reply *out)
{
    const bool may_refuse = machine_rules(m) >= RULES_ONE_MODEL && has_event(c);
    struct entries found = {0};
    if (has_automations(m))
        (void)find_entries(m, p, may_refuse ? &WIDE : bounds_of(m, c), 0, &found);
    *waiting = found.bits;
    if (!may_refuse || !found.is_unsure)
        return true;
    *out = (struct reply){
        .status = REPLY_REFUSED,
        .profile = p->id,
        .error = ERR_TOO_LARGE,
        .text = bytes_of_str(CODED(backfill_of_large_person,
                                   "the person has too many events to be kept out of automations; "
                                   "import this row as news, or as a walk-in's if the card is a "
                                   "till's"))};
    return false;
}

/* Another automation's `when` may count a mark, so the rest is tested again. */
void backfill_mark(struct machine *m, const struct command *c, one_id person, backfill_set waiting,
                   uint32_t import)
{
    struct entries found = {0};
    struct profile p;
    while (has_automations(m) && profile_load(m, person, &p) && p.rec.state == PROFILE_LIVE) {
        profile_load_view(m, &p);
        const backfill_set all = find_entries(m, &p, bounds_of(m, c), waiting, &found);
        assert((found.bits & waiting) == 0);
        for (size_t i = 0; i < CATALOGUE_AUTOMATIONS_MAX && found.bits != 0; i++) {
            if (found.bits >> i & 1)
                runs_record_before(m, &p, found.at[i].field, found.at[i].run, import);
        }
        waiting |= found.bits;
        if (found.bits == 0 || waiting == all)
            break;
    }
}

/* A preview would show the marks as a change of the import's events. */
bool backfill_outlasts_undo(const struct machine *m, const struct record *r)
{
    for (size_t at = 0; at < r->imports.len && !m->imports.tried; at += RECORD_IMPORT_SIZE) {
        const uint32_t import = bytes_load_u32(r->imports.data + at);
        if (import_fate(m, import) == IMPORT_UNDONE &&
            (marks_decisions(r, import) & DECISION_BACKFILL))
            return true;
    }
    return false;
}

/* The record does not say which import is the other backfill. So the marks go to the last open one,
 * and its undo tests the person again. */
void backfill_mark_again(struct machine *m, one_id person, backfill_set waiting)
{
    struct profile p;
    uint32_t heir = 0;
    if (profile_load(m, person, &p) && p.rec.imports.len > 0) {
        heir = bytes_load_u32(p.rec.imports.data + p.rec.imports.len - RECORD_IMPORT_SIZE);
        marks_decide(m, &p, DECISION_BACKFILL, 0);
        profile_save(m, &p);
    }
    backfill_mark(m, NULL, person, waiting, heir);
}
