#include "notes.h"

#include <stdio.h>

enum { NOTE_MAX = 2 * NAME_MAX_LEN + 200, NOTES_MAX = 8 };

static void note_kept_days(struct gather *g, const struct schema_event *e)
{
    struct response *a = &g->answer;
    char text[NOTE_MAX];
    (void)snprintf(text, sizeof text,
                   "a measure of '%s' has no window, so it covers only the last %u days "
                   "(keep_days); write %ud to confirm that, or 'ever' for a count, sum or avg of "
                   "all time",
                   e->name, e->keep_days, e->keep_days);
    for (size_t i = 0; i < a->n_notes; i++) {
        if (bytes_equal(a->notes[i], bytes_of_str(text)))
            return;
    }
    if (!a->notes)
        a->notes = arena_alloc(&g->arena, NOTES_MAX * sizeof *a->notes);
    if (!a->notes || a->n_notes == NOTES_MAX)
        return;
    a->notes[a->n_notes] = arena_copy(&g->arena, bytes_of_str(text));
    a->n_notes += a->notes[a->n_notes].len > 0;
}

/* The catalogue has checked that references end, and that they expand to a bounded size. */
static bool on_term(void *ctx, const struct expr *e)
{
    struct gather *g = ctx;
    if ((e->kind == EXPR_COUNT || e->kind == EXPR_SUM) && e->window_days == 0)
        note_kept_days(g, e->event);
    const struct expr *saved = e->kind == EXPR_SEGMENT && g->catalogue && !g->grant
                                   ? catalogue_expr(g->catalogue, e->name)
                                   : NULL;
    if (saved)
        notes_take_expr(g, saved);
    return true;
}

static bool on_measure(void *ctx, const struct measure *m)
{
    if (m->kind == MEASURE_EVENTS && m->events.period.kind == PERIOD_KEPT)
        note_kept_days(ctx, m->events.event);
    return true;
}

static struct measure_walk walk_of(struct gather *g)
{
    return (struct measure_walk){on_term, on_measure, g, .enters_computed = !g->grant};
}

void notes_take_expr(struct gather *g, const struct expr *e)
{
    struct measure_walk w = walk_of(g);
    (void)expr_walk(e, &w);
}

void notes_take_measure(struct gather *g, const struct measure *m)
{
    struct measure_walk w = walk_of(g);
    (void)measure_walk(m, &w);
}

void notes_take_field(struct gather *g, const struct expr_field *f)
{
    if (f->window_days == 0)
        note_kept_days(g, f->event);
}

void notes_take_definition(struct gather *g)
{
    const struct expr *e =
        g->type == REQUEST_SEGMENT_DEFINE ? catalogue_expr(g->catalogue, g->name) : NULL;
    const struct measure *m =
        g->type == REQUEST_TRAIT_DEFINE ? catalogue_trait(g->catalogue, g->name) : NULL;
    if (e)
        notes_take_expr(g, e);
    if (m)
        notes_take_measure(g, m);
}
