#include "amendments.h"
#include "closing.h"
#include "restamp.h"
#include "taken.h"

#include <base/arena_must.h>

#include <assert.h>
#include <stdlib.h>

static int oldest_first(const void *x, const void *y)
{
    const struct amendment *a = x, *b = y;
    if (a->day != b->day)
        return a->day < b->day ? -1 : 1;
    if (a->ts != b->ts)
        return a->ts < b->ts ? -1 : 1;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    return (a->at > b->at) - (a->at < b->at);
}

/* Its day is 0 if the group amends nothing. A void from before RULES_PROGRAMME has no day. */
static struct amendment amendment_of_group(const struct sheet_group *g, size_t at, bool is_sold)
{
    bool is_refund = g->best->v.flags & VERSION_IS_REFUND;
    if (is_refund && !g->is_cancelled) {
        const struct version *timing = sheet_refund_timing(g);
        return (struct amendment){AMENDMENT_REFUND, timing->day, timing->ts, g->best->v.source, at};
    }
    if (is_refund || !g->is_cancelled || g->is_removed || !is_sold)
        return (struct amendment){0};
    const struct version *v = sheet_first_void(g);
    return (struct amendment){AMENDMENT_VOID, v->void_day, v->updated / 1000, v->source, at};
}

static struct amendment amendment_of_day(enum amendment_kind kind, int32_t day)
{
    return (struct amendment){.kind = kind, .day = day, .ts = amendment_time_of_day(day)};
}

static bool has_order(const struct sheet *s)
{
    return s->n > 0 &&
           !(sheet_group_at(s, &(size_t){0}).best->v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND));
}

struct amendments amendments_of(const struct sheet *s, struct arena *arena)
{
    const struct sheet punctual = sheet_late_day(s) ? closing_sheet_at(s, 0, arena) : *s;
    const int32_t own_day = sheet_timing(has_order(&punctual) ? &punctual : s)->day;
    size_t most = 2 * s->n + 1;
    int32_t taken_on;
    for (int32_t day = own_day; (day = restamp_next_change(s, day)) != RESTAMP_NO_DAY;)
        most++;
    struct amendments all = {.items = arena_must(arena, most * sizeof *all.items)};
    for (int32_t day = own_day; (day = restamp_next_change(s, day)) != RESTAMP_NO_DAY;)
        all.items[all.n++] = amendment_of_day(AMENDMENT_RATING, day);
    if (taken_is_back(s, &taken_on) && taken_on > own_day)
        all.items[all.n++] = amendment_of_day(AMENDMENT_TAKE_BACK, taken_on);
    for (size_t next = 0; next < s->n;) {
        size_t at = next;
        struct sheet_group g = sheet_group_at(s, &next);
        if (punctual.n < s->n && !sheet_find_group(&punctual, &g.best->v, &g))
            continue;
        struct amendment a = amendment_of_group(&g, at, has_order(s));
        if (a.day > own_day)
            all.items[all.n++] = a;
    }
    for (const struct version *v = closing_next_late(s, 0); v; v = closing_next_late(s, v->late_ms))
        all.items[all.n++] =
            (struct amendment){AMENDMENT_LATE, v->late_day, v->late_ms, v->source, 0};
    qsort(all.items, all.n, sizeof *all.items, oldest_first);
    return all;
}

/* The oldest of that kind and place; NULL: none. */
static const struct amendment *find(struct amendments some, enum amendment_kind kind, size_t at)
{
    for (size_t i = 0; i < some.n; i++) {
        if (some.items[i].kind == kind && some.items[i].at == at)
            return &some.items[i];
    }
    return NULL;
}

struct sheet amendments_undo(const struct sheet *s, struct amendments all, size_t kept,
                             struct arena *arena)
{
    assert(kept <= all.n);
    const struct amendments later = {all.items + kept, all.n - kept};
    struct sheet out = *s;
    if (later.n == 0)
        return out;
    out.versions = arena_must(arena, s->n * sizeof *out.versions);
    out.n = 0;
    const struct amendment *late = find(later, AMENDMENT_LATE, 0);
    for (size_t next = 0; next < s->n;) {
        bool is_gone = find(later, AMENDMENT_REFUND, next) != NULL;
        bool revives = find(later, AMENDMENT_VOID, next) != NULL;
        struct sheet_group g = sheet_group_at(s, &next);
        for (size_t i = 0; i < g.n && !is_gone; i++) {
            const struct version *v = &g.versions[i].v;
            if (v->late_day ? !late || v->late_ms < late->ts
                            : !revives || !(v->flags & VERSION_IS_VOID))
                out.versions[out.n++] = g.versions[i];
        }
    }
    if (out.n == 0)
        return out;
    if (find(later, AMENDMENT_TAKE_BACK, 0))
        out = taken_with_marks(&out, (struct taken){0}, arena);
    const struct amendment *rating = find(later, AMENDMENT_RATING, 0);
    return rating ? restamp_sheet_on(&out, rating->day - 1, arena) : out;
}
