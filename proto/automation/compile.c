/* Writes a definition in the segment language, and reads the values that it gives.
 *
 * Every question about a person's run compares two `max(step.run where ...)`. The index keeps such
 * aggregates as columns, so a watch reads event rows only during a wait in hours or minutes. */
#include "words.h"

#include <base/hash.h>
#include <base/iso_time.h>
#include <cluster/schema.h>

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

/* The digits of a due value are RRRRRRRR DDDDD PP F: the run, the definition's digest, the place,
 * and the flags. Steps have the places from 1, choices those from PLACE_CHOICES, and marks those
 * after PLACE_MARKS. A wide definition has DDDD PPP instead. */
enum { UNIT_PLACE = 10, UNIT_RUN = 100000000, PLACE_CHOICES = 50, PLACE_MARKS = 90 };
enum { FLAG_SKIPPED = 1, FLAG_CONTROL = 2, FLAG_BEGINS = 4 };
/* The place of a skipped message or gift is higher by `place_skip` times its cause. */
enum { SKIP_IF, SKIP_CONSENT, SKIP_LATE, SKIPS };
enum { SALT_MAX = 64 }; /* bytes that bucket() takes */
static const char *const SKIP_REASONS[SKIPS] = {"if", "no_consent", "too_late"};

static const char *const RUN_OF_TODAY[] = {
    [AUTOMATION_EVER] = "0",
    [AUTOMATION_YEAR] = "year(0d ago) * 10000",
    [AUTOMATION_MONTH] = "year(0d ago) * 10000 + month(0d ago) * 100",
    [AUTOMATION_DAY] = "year(0d ago) * 10000 + month(0d ago) * 100 + day(0d ago)",
    [AUTOMATION_ORDER] = "minute_of(last(order))",
};

struct digits {
    int unit_digest, place_skip;
    int digest; /* times its unit */
};

struct writer {
    const struct automation *a;
    struct digits digits;
    enum automation_expr which;
    struct buf *out;
    char records[192]; /* step where automation = "welcome" */
    char runs[192];    /* the same with step.run */
    char tickets[192]; /* step.run where automation = "+welcome" */
    char waiting[256]; /* the number of the oldest ticket that waits */
    char window[80];   /* empty, or a comma and the days of a campaign's records */
};

static bool has_tickets(const struct automation *a)
{
    return a->once == AUTOMATION_ORDER && !a->lacks_tickets;
}

/* A gateway that knows no tickets would serve the same one for ever, so they change the digest. */
static struct digits digits_of(const struct automation *a, bool with_tickets)
{
    struct digits d =
        automation_is_wide(a) ? (struct digits){10000, 100, 0} : (struct digits){1000, 20, 0};
    d.digest = (int)((hash64(a->text) + with_tickets) % (uint64_t)(UNIT_RUN / d.unit_digest)) *
               d.unit_digest;
    return d;
}

__attribute__((format(printf, 2, 3))) static void put(struct writer *w, const char *fmt, ...)
{
    enum { ROOM = AUTOMATION_TEXT_MAX + 512 };
    va_list args;
    va_start(args, fmt);
    int len = vsnprintf((char *)buf_reserve(w->out, ROOM), ROOM, fmt, args);
    va_end(args);
    assert(len >= 0 && len < ROOM);
    w->out->len += (size_t)len;
}

/* --- conditions --- */

static void put_run_has(struct writer *w, const char *field, const char *value)
{
    put(w, "max(%s and %s = \"%s\"%s) = max(%s%s)", w->runs, field, value, w->window, w->runs,
        w->window);
}

static void put_under_way(struct writer *w)
{
    put(w, "max(%s%s) > coalesce(max(%s and state = \"ended\"%s), -1)", w->runs, w->window, w->runs,
        w->window);
}

static void put_matches(struct writer *w)
{
    put(w, "(%s)", w->a->when);
    if (w->a->exit)
        put(w, " and not (%s)", w->a->exit);
    if (w->a->starts)
        put(w, " and 0d ago >= %s", w->a->starts);
    if (w->a->ends)
        put(w, " and 0d ago <= %s", w->a->ends);
}

/* The number of the run that a person would begin. A ticket's is raised above all earlier runs. */
static void put_new_run(struct writer *w)
{
    if (has_tickets(w->a))
        put(w, "(case %s > 0: greatest(floor(%s), floor(max(%s)) + 1), else %s)", w->waiting,
            w->waiting, w->runs, RUN_OF_TODAY[AUTOMATION_ORDER]);
    else
        put(w, "%s", RUN_OF_TODAY[w->a->once]);
}

static void put_has_rested(struct writer *w)
{
    const struct automation *a = w->a;
    /* A mark covers its order for good. If it began a rest, a backfill could not mark the next. */
    const char *which = a->once == AUTOMATION_ORDER ? " and step != \"before\"" : "";
    if (a->rest_days)
        put(w, " and not last(%s%s) > %ud ago", w->records, which, a->rest_days);
    if (a->rest_minutes)
        put(w, " and count(%s%s, %umin) = 0", w->records, which, a->rest_minutes);
}

/* A ticket has met `when` already. The latest order may still meet it, and then needs none. */
static void put_order_is_due(struct writer *w)
{
    put(w, "(%s > 0", w->waiting);
    if (w->a->exit)
        put(w, " and not (%s)", w->a->exit);
    put(w, " or ");
    put_matches(w);
    put(w, " and %s > greatest(max(%s), max(%s), 0))", RUN_OF_TODAY[AUTOMATION_ORDER], w->runs,
        w->tickets);
}

/* For a person who is not under way. */
static void put_may_enter(struct writer *w)
{
    const struct automation *a = w->a;
    (has_tickets(a) ? put_order_is_due : put_matches)(w);
    if (a->once != AUTOMATION_ORDER)
        put(w, " and not max(%s%s) >= %s", w->runs, w->window, RUN_OF_TODAY[a->once]);
    else if (a->lacks_tickets) /* false without an order */
        put(w, " and %s > coalesce(max(%s), 0)", RUN_OF_TODAY[a->once], w->runs);
    put_has_rested(w);
}

/* A `rest` is meant to limit the runs, so it lets no orders queue up. */
static void put_gives_ticket(struct writer *w)
{
    put_matches(w);
    if (!w->a->rest_days && !w->a->rest_minutes)
        return;
    put(w, " and not %s > 0 and not ", w->waiting);
    put_under_way(w);
    put_has_rested(w);
}

static void put_order_tag(struct writer *w)
{
    put(w, "case ");
    put_under_way(w);
    put(w, ": floor((max(%s) - floor(max(%s))) * 1000000), ", w->runs, w->runs);
    put(w, "%s > 0: floor((%s - floor(%s)) * 1000000), else 0", w->waiting, w->waiting, w->waiting);
}

/* A wait in minutes is rounded up to days, so that no step is late when its wait ends. */
static void put_is_late(struct writer *w, const struct automation_step *s)
{
    const uint32_t wait_days = s->wait_days + (s->wait_minutes + DAY_MINUTES - 1) / DAY_MINUTES;
    if (s->skip_days)
        put(w, "last(%s%s) <= %ud ago", w->records, w->window, wait_days + s->skip_days);
    else
        put(w, "false");
}

/* --- results --- */

static void put_mark(struct writer *w, enum automation_due_kind kind)
{
    if (w->which == AUTOMATION_DUE)
        put(w, "%d", (PLACE_MARKS + (int)kind) * UNIT_PLACE);
    else
        put(w, "(case false: \"end\")"); /* among texts, `none` would be a text */
}

static void put_message(struct writer *w, const struct automation_step *s, int place)
{
    const int skipped = place + FLAG_SKIPPED, unit = w->digits.place_skip * UNIT_PLACE;
    put(w, "(case ");
    if (s->condition)
        put(w, "not (%s): %d, ", s->condition, skipped + SKIP_IF * unit);
    if (s->consent)
        put(w, "not consent(%s): %d, ", s->consent, skipped + SKIP_CONSENT * unit);
    put_is_late(w, s);
    put(w, ": %d, else %d)", skipped + SKIP_LATE * unit, place);
}

/* Holds for the people who take `c`, or an earlier choice of its fork. */
static void put_test(struct writer *w, const struct automation_choice *c)
{
    const struct automation_step *s = c->fork;
    char salt[(size_t)2 * AUTOMATION_NAME_MAX + sizeof "automation//"];
    uint32_t shares = 0;
    if (s->fork == AUTOMATION_BRANCH) {
        put(w, "(%s)", s->branch);
        return;
    }
    if (snprintf(salt, sizeof salt, "automation/%s/%s", w->a->name, s->name) > SALT_MAX)
        (void)snprintf(salt, sizeof salt, "automation/%llx",
                       (unsigned long long)hash64(bytes_of_str(salt)));
    for (const struct automation_choice *other = s->choices; other <= c; other++)
        shares += other->share;
    put(w, "bucket(\"%s\") < %u", salt, shares);
}

static void put_choice(struct writer *w, const struct automation_step *s)
{
    const struct automation_choice *last = &s->choices[s->n_choices - 1];
    put(w, "(case ");
    for (const struct automation_choice *c = s->choices; c <= last; c++) {
        if (c < last)
            put_test(w, c);
        put(w, c < last ? ": %d, " : "else %d)",
            (PLACE_CHOICES + (int)(c - w->a->choices)) * UNIT_PLACE);
    }
}

static void put_step(struct writer *w, const struct automation_step *s)
{
    const int place = (int)(s - w->a->steps + 1) * UNIT_PLACE;
    if (w->which == AUTOMATION_LATE_STEP) {
        put(w, "(case ");
        put_is_late(w, s);
        put(w, ": \"%s\")", s->name);
    } else if (w->which != AUTOMATION_DUE) {
        put(w, "\"%s\"", s->name);
    } else if (s->fork) {
        put_choice(w, s);
    } else if (!s->condition && !s->consent && !s->skip_days) {
        put(w, "%d", place);
    } else if (s->is_message || automation_has_gift(s)) {
        put_message(w, s, place);
    } else {
        put(w, "(case (%s)", s->condition ? s->condition : "true");
        if (s->consent)
            put(w, " and consent(%s)", s->consent);
        if (s->skip_days) {
            put(w, " and not ");
            put_is_late(w, s);
        }
        put(w, ": %d, else %d)", place, place + FLAG_SKIPPED);
    }
}

static void put_step_after_wait(struct writer *w, const struct automation_step *s)
{
    if (!automation_has_wait(s) || w->which == AUTOMATION_NEXT) {
        put_step(w, s);
        return;
    }
    if (s->wait_days)
        put(w, "(case last(%s%s) <= %ud ago: ", w->records, w->window, s->wait_days);
    else
        put(w, "(case count(%s, %umin) = 0: ", w->records, s->wait_minutes);
    put_step(w, s);
    put(w, ")");
}

static void put_arm(struct writer *w, const char *record, const struct automation_step *next)
{
    put_run_has(w, "step", record);
    put(w, ": ");
    if (next)
        put_step_after_wait(w, next);
    else
        put_mark(w, AUTOMATION_END);
    put(w, ", ");
}

/* One arm for each record of the list, the furthest first. So after a merge of two branches, the
 * later one continues. */
static void put_arms(struct writer *w, const struct automation_step *s,
                     const struct automation_step *end)
{
    if (s == end)
        return;
    put_arms(w, automation_after(s), end);
    if (!s->fork)
        put_arm(w, s->name, s->next);
    for (size_t i = s->n_choices; i-- > 0;) {
        put_arms(w, s->choices[i].first, s->choices[i].end);
        put_arm(w, s->choices[i].mark, s->choices[i].next);
    }
}

/* For a person who is under way. A campaign tests its exit only when a step is due: the product has
 * no value before that. */
static void put_next(struct writer *w)
{
    const struct automation *a = w->a;
    const int exit = (PLACE_MARKS + AUTOMATION_EXIT) * UNIT_PLACE;
    const bool exits_late = a->exit && a->is_campaign && w->which == AUTOMATION_DUE;
    if (exits_late)
        put(w, "%d + (case (%s): 0, else 1) * (", exit, a->exit);
    put(w, "(case ");
    if (a->exit && !a->is_campaign) {
        put(w, "(%s): ", a->exit);
        put_mark(w, AUTOMATION_EXIT);
        put(w, ", ");
    }
    put_arms(w, a->steps, a->steps + a->n_steps);
    put(w, "else ");
    put_step_after_wait(w, a->steps);
    put(w, ")");
    if (exits_late)
        put(w, " - %d)", exit);
}

static void put_case(struct writer *w)
{
    const struct automation *a = w->a;
    const int digest = w->digits.digest;
    put(w, "case ");
    put_under_way(w);
    put(w, ": ");
    put_next(w);
    if (w->which == AUTOMATION_DUE) {
        put(w, " + floor(max(%s%s)) * %d + (case ", w->runs, w->window, UNIT_RUN);
        put_run_has(w, "group", "treated");
        put(w, ": %d, else %d)", digest, digest + FLAG_CONTROL);
    }
    if (a->is_campaign)
        return;
    put(w, ", ");
    put_may_enter(w);
    put(w, ": ");
    if (automation_marks_entry(a) && w->which != AUTOMATION_NEXT)
        put_mark(w, AUTOMATION_ENTRY);
    else
        put_step(w, a->steps);
    if (w->which != AUTOMATION_DUE)
        return;
    put(w, " + ((");
    put_new_run(w);
    put(w, ") * %d + %d)", UNIT_RUN, digest + FLAG_BEGINS);
    if (a->control)
        put(w, " + (case bucket(\"automation/%s\") < %u: %d, else 0)", a->name, a->control,
            FLAG_CONTROL);
}

void automation_compile(const struct automation *a, enum automation_expr which, struct buf *out)
{
    struct writer w = {.a = a, .digits = digits_of(a, has_tickets(a)), .which = which, .out = out};
    assert(a->n_steps > 0 && a->n_steps < (size_t)w.digits.place_skip);
    (void)snprintf(w.records, sizeof w.records, "%s where %s = \"%s\"", a->event, a->field,
                   a->name);
    (void)snprintf(w.runs, sizeof w.runs, "%s.run where %s = \"%s\"", a->event, a->field, a->name);
    (void)snprintf(w.tickets, sizeof w.tickets,
                   "%s.run where %s = \"" AUTOMATION_TICKET_PREFIX "%s\"", a->event, a->field,
                   a->name);
    (void)snprintf(w.waiting, sizeof w.waiting,
                   "min(%s and step = \"" AUTOMATION_WAITING "\", %dd)", w.tickets,
                   AUTOMATION_TICKET_DAYS);
    /* Records have the clocks of other processes, so the window is wider than the start and today.
     */
    if (a->first_day)
        (void)snprintf(w.window, sizeof w.window, ", %s..%s", iso_time_date(a->first_day - 1).text,
                       iso_time_date(a->first_day + CAMPAIGN_KEEP_DAYS).text);
    switch (which) {
    case AUTOMATION_DUE:
    case AUTOMATION_NEXT:
    case AUTOMATION_DUE_STEP:
    case AUTOMATION_LATE_STEP:
        put_case(&w);
        break;
    case AUTOMATION_RUN:
        put_new_run(&w);
        break;
    case AUTOMATION_ORDER_TAG:
        put_order_tag(&w);
        break;
    case AUTOMATION_GIVES_TICKET:
        put_gives_ticket(&w);
        break;
    case AUTOMATION_MATCHES:
        put_matches(&w);
        break;
    case AUTOMATION_BEGINS:
        put_may_enter(&w);
        put(&w, " and not ");
        put_under_way(&w);
        break;
    case AUTOMATION_UNDER_WAY:
        put_under_way(&w);
        break;
    case AUTOMATION_ENTERED:
        put(&w, "count(%s and step != \"before\"%s) >= 1", w.records, w.window);
        break;
    case AUTOMATION_IN_CONTROL:
        put(&w, "bucket(\"automation/%s\") < %u", a->name, a->control);
        break;
    case AUTOMATION_EXITED:
        put(&w, "count(%s and step = \"exit\"%s) >= 1", w.records, w.window);
        break;
    }
}

void automation_compile_way(const struct automation *a, const struct automation_choice *c,
                            struct buf *out)
{
    struct writer w = {.a = a, .out = out};
    put(&w, "true");
    for (; c; c = c->fork->within) {
        if (c > c->fork->choices) {
            put(&w, " and not ");
            put_test(&w, c - 1);
        }
        if (c + 1 < c->fork->choices + c->fork->n_choices) {
            put(&w, " and ");
            put_test(&w, c);
        }
    }
}

bool automation_value_begins(int64_t value, uint32_t *run)
{
    *run = (uint32_t)(value / UNIT_RUN);
    return value > 0 && (value % UNIT_PLACE & FLAG_BEGINS) != 0;
}

bool automation_due_of(const struct automation *a, int64_t value, struct automation_due *out)
{
    const struct digits d = digits_of(a, false);
    const int64_t digest = value % UNIT_RUN - value % d.unit_digest;
    if (value <= 0 || (digest != d.digest && digest != digits_of(a, has_tickets(a)).digest))
        return false;
    const size_t place = (size_t)(value % d.unit_digest / UNIT_PLACE);
    const unsigned flags = (unsigned)(value % UNIT_PLACE);
    *out = (struct automation_due){.run = (uint32_t)(value / UNIT_RUN),
                                   .begins = (flags & FLAG_BEGINS) != 0,
                                   .is_control = (flags & FLAG_CONTROL) != 0,
                                   .is_skipped = (flags & FLAG_SKIPPED) != 0};
    const size_t number = place % (size_t)d.place_skip, cause = place / (size_t)d.place_skip;
    out->reason = out->is_skipped && cause < SKIPS ? SKIP_REASONS[cause] : NULL;
    if (number >= 1 && number <= a->n_steps && (cause == 0 || out->reason)) {
        out->step = &a->steps[number - 1];
        return !out->step->fork;
    }
    if (place >= PLACE_CHOICES && place < PLACE_CHOICES + a->n_choices) {
        out->kind = AUTOMATION_CHOICE;
        out->choice = &a->choices[place - PLACE_CHOICES];
        return true;
    }
    if (place <= PLACE_MARKS || place > PLACE_MARKS + AUTOMATION_END)
        return false;
    out->kind = (enum automation_due_kind)(place - PLACE_MARKS);
    return true;
}
