#define _GNU_SOURCE /* NOLINT: libc requires it for memmem */
#include "tickets.h"
#include "apply_internal.h"
#include "person.h"
#include "records.h"
#include "runs.h"

#include <automation/automation.h>
#include <base/hash.h>
#include <cluster/rules.h>
#include <proto/generated.h>
#include <segment/catalogue.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

enum { MINUTE_MS = 60000 };
static const char TAKEN[] = "taken";

struct ticket_news {
    enum { ORDER_STANDS, ORDER_MOVES, ORDER_FALLS, RUN_STANDS, RUN_FALLS, RUNS_END } kind;
    /* Of an order. */
    const struct command *command;
    uint32_t import;
    name_id event;
    uint64_t hash; /* of its key, or else of its message id */
    msec_t ts, former_ts;
    int32_t day;
    /* Of a step. */
    struct bytes automation;
    decimal_t run;
};

/* --- what an event means --- */

static const struct ticket_news *keep(struct machine *m, struct ticket_news news)
{
    return memcpy(arena_must(&m->scratch, sizeof news), &news, sizeof news);
}

static bool is_text(const struct standing *s, const char *field, const char *text)
{
    return bytes_equal(runs_field(s, field).text, bytes_of_str(text));
}

static const struct ticket_news *news_of_step(struct machine *m, const struct sheet *sheet)
{
    const struct standing s = standing_of(sheet, &m->scratch);
    const decimal_t run = runs_field(&s, "run").number;
    const bool ends_all = is_text(&s, "step", "before") || is_text(&s, "step", "exit");
    if (ends_all ? run / DECIMAL_ONE < AUTOMATION_MINUTES_FROM : run % DECIMAL_ONE == 0)
        return NULL;
    return keep(m, (struct ticket_news){.kind = s.state != STANDING_STANDS ? RUN_FALLS
                                                : ends_all                 ? RUNS_END
                                                                           : RUN_STANDS,
                                        .automation = arena_must_copy(
                                            &m->scratch, runs_field(&s, "automation").text),
                                        .run = run});
}

/* Most clusters have no such automation, so this looks at its text without unpacking it. */
static bool may_have_tickets(const struct segment *trait)
{
    static const char ONCE[] = "\"once\":\"order\"";
    const struct bytes packed = segment_automation(trait);
    return packed.len > 0 && memmem(packed.data, packed.len, ONCE, strlen(ONCE));
}

bool tickets_are_used(const struct catalogue *c)
{
    for (size_t i = 0; i < c->n_traits; i++) {
        if (may_have_tickets(c->traits[i].segment))
            return true;
    }
    return false;
}

static const struct ticket_news *news_of_order(const struct applying *a, name_id event,
                                               const struct records_plan *plan)
{
    struct ticket_news n = {.command = a->c,
                            .import = a->import,
                            .event = event,
                            .hash = a->message,
                            .ts = a->c->ts,
                            .day = (int32_t)a->c->day};
    if (!records_is_keyed(a->record))
        return a->c->is_backfill || (!a->record && a->behaviour.count <= 0) ? NULL : keep(a->m, n);
    assert(plan->is_kept && plan->now.n > 0);
    const struct standing now = standing_of(&plan->now, &a->m->scratch);
    const bool stood = plan->has_was && plan->was.kind == SHEET_COUNTS;
    const bool stands = now.state == STANDING_STANDS;
    n.kind = !stood ? ORDER_STANDS : stands ? ORDER_MOVES : ORDER_FALLS;
    n.hash = hash64(a->record->key);
    n.ts = now.ts;
    n.day = now.day;
    n.former_ts = stood ? plan->was.place.ts : 0;
    const bool matters = !stood ? stands && !a->c->is_backfill
                                : !stands || n.ts / MINUTE_MS > n.former_ts / MINUTE_MS;
    return matters ? keep(a->m, n) : NULL;
}

const struct ticket_news *tickets_before_event(const struct applying *a,
                                               const struct records_plan *plan)
{
    struct machine *m = a->m;
    assert(plan || !records_is_keyed(a->record));
    if (!m->o.schema->steps || a->is_spare || machine_rules(m) < RULES_ONE_MODEL)
        return NULL;
    const name_id event = a->record ? a->record->event : a->has_behaviour ? a->behaviour.event : 0;
    if (records_is_keyed(a->record) && !plan->is_kept)
        return NULL;
    if (records_is_keyed(a->record) && runs_is_event(m->o.schema->steps, event))
        return news_of_step(m, &plan->now);
    const bool is_order = event == name_id_of(NAME_EVENT, bytes_of_str("order"));
    return is_order && m->has_tickets ? news_of_order(a, event, plan) : NULL;
}

/* --- writing --- */

struct ticket {
    char name[AUTOMATION_NAME_MAX + 2];
    char key[AUTOMATION_KEY_SIZE];
};

static struct ticket ticket_of(struct bytes automation, uint64_t order)
{
    struct ticket t;
    (void)snprintf(t.name, sizeof t.name, AUTOMATION_TICKET_PREFIX "%.*s", (int)automation.len,
                   (const char *)automation.data);
    (void)snprintf(t.key, sizeof t.key, "%s/%016" PRIx64, t.name, order);
    return t;
}

static void file(struct machine *m, one_id person, struct runs_mark mark, const char *name,
                 const char *step, decimal_t run)
{
    const struct automation_field fields[] = {
        {.name = "automation", .text = name},
        {.name = "step", .text = step},
        {.name = "outcome", .text = "skipped"},
        {.name = "state", .text = "ended"},
        {.name = "run", .number = run / DECIMAL_ONE, .millionths = (uint32_t)(run % DECIMAL_ONE)}};
    struct profile p;
    if (profile_load(m, person, &p))
        runs_file_mark(m, &p, mark, fields, sizeof fields / sizeof *fields);
}

/* The new version is of no import, so an undo and a second import give no second run. */
static void change(struct machine *m, one_id person, const struct step_record *old,
                   const struct ticket *t, const char *step, decimal_t run)
{
    const struct sheet_version *best = old->standing.best;
    assert(best); /* by runs_find and runs_list_since */
    const struct runs_mark mark = {
        .key = old->sheet.key, .owner = best->owner, .follows = best->v.updated};
    file(m, person, mark, t->name, step, run);
}

/* --- steps --- */

/* Those of all tickets that may still wait, and of their runs. */
static const struct step_record *list_recent(struct machine *m, one_id person)
{
    struct profile p;
    const msec_t since = m->clock - (msec_t)(AUTOMATION_TICKET_DAYS + 2) * MSEC_PER_DAY;
    return profile_load(m, person, &p) ? runs_list_since(m, &p, since) : NULL;
}

static decimal_t run_of(const struct step_record *r)
{
    return runs_field(&r->standing, "run").number;
}

static bool is_of(const struct step_record *r, struct bytes automation)
{
    return bytes_equal(runs_field(&r->standing, "automation").text, automation);
}

static void follow_step(struct machine *m, one_id person, const struct ticket_news *n)
{
    assert(n->kind == RUN_STANDS || n->kind == RUN_FALLS || n->kind == RUNS_END);
    const struct ticket t = ticket_of(n->automation, 0);
    const struct step_record *waiting = NULL, *taken = NULL;
    bool has_run = false;
    for (const struct step_record *r = list_recent(m, person); r; r = r->next) {
        has_run |= is_of(r, n->automation) && run_of(r) == n->run;
        if (!is_of(r, bytes_of_str(t.name)))
            continue;
        if (!is_text(&r->standing, "step", AUTOMATION_WAITING))
            taken = run_of(r) == n->run ? r : taken;
        else if (n->kind == RUNS_END)
            change(m, person, r, &t, TAKEN, run_of(r));
        else if (!waiting && run_of(r) % DECIMAL_ONE == n->run % DECIMAL_ONE)
            waiting = r;
    }
    if (n->kind == RUN_STANDS && waiting && !taken)
        change(m, person, waiting, &t, TAKEN, n->run);
    if (n->kind == RUN_FALLS && taken && !has_run) /* its message has not gone out */
        change(m, person, taken, &t, AUTOMATION_WAITING, n->run);
}

/* --- orders --- */

/* At the bound the order gets no ticket, and only a person's latest order still gets a run. */
static bool deserves_run(struct machine *m, struct profile *p, const Oneid__V1__Automation *a,
                         const struct ticket_news *n)
{
    static const struct person_bounds BOUNDS = {.event_bytes = 1 << 20, .steps = UINT64_MAX};
    const struct expr *when = runs_parse(m, bytes_of_binary(a->order_when));
    bool matches = false;
    if (!when)
        return false;
    profile_load_view(m, p);
    struct person *person = person_open_at_event(
        m, p, moment_of(m->today, moment_now_of_ms(m->clock)), &BOUNDS, n->event, n->ts, n->day);
    const enum error_code rc = person_matches(person, when, &matches, NULL);
    person_close(person);
    return rc == ERR_OK && matches;
}

/* A run without a ticket has its order's minute as its number. */
static bool had_run(struct machine *m, one_id person, struct bytes automation, msec_t ts)
{
    const struct step_record *r = list_recent(m, person);
    while (r && !(is_of(r, automation) && run_of(r) == ts / MINUTE_MS * DECIMAL_ONE))
        r = r->next;
    return r != NULL;
}

static void follow_order(struct machine *m, one_id person, const Oneid__V1__Automation *a,
                         const struct ticket_news *n)
{
    assert(n->kind <= ORDER_FALLS && n->command->n_ids > 0); /* an UPDATE has got its witness */
    const struct ticket t = ticket_of(bytes_of_binary(a->name), n->hash);
    const decimal_t run = n->ts / MINUTE_MS * DECIMAL_ONE + automation_order_tag(n->hash);
    struct step_record old;
    struct profile p;
    if (!profile_load(m, person, &p) || p.rec.state != PROFILE_LIVE)
        return;
    if (runs_find(m, &p, bytes_of_str(t.key), &old)) {
        const bool waits = is_text(&old.standing, "step", AUTOMATION_WAITING);
        if (n->kind == ORDER_FALLS && waits)
            change(m, person, &old, &t, TAKEN, run_of(&old));
        else if (n->kind != ORDER_FALLS && run > run_of(&old))
            change(m, person, &old, &t, waits ? AUTOMATION_WAITING : TAKEN, run);
        return;
    }
    const struct runs_mark mark = {
        .key = bytes_of_str(t.key), .identity = &n->command->ids[0], .import = n->import};
    if (n->kind == ORDER_STANDS && deserves_run(m, &p, a, n))
        file(m, person, mark, t.name, AUTOMATION_WAITING, run);
    else if (n->kind == ORDER_MOVES && had_run(m, person, bytes_of_binary(a->name), n->former_ts))
        file(m, person, mark, t.name, TAKEN, run);
}

void tickets_after_event(struct machine *m, one_id person, const struct ticket_news *news)
{
    if (!news)
        return;
    if (!news->command) {
        follow_step(m, person, news);
        return;
    }
    for (size_t i = 0; i < m->catalogue->n_traits; i++) {
        const struct segment *trait = m->catalogue->traits[i].segment;
        const Oneid__V1__Automation *a =
            may_have_tickets(trait) ? runs_unpack(m, segment_automation(trait)) : NULL;
        if (a && a->order_when.len > 0)
            follow_order(m, person, a, news);
    }
}
