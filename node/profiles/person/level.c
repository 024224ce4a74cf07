#include "level.h"
#include "layers.h"
#include "points.h"

#include <assert.h>
#include <string.h>

enum { LOT_SIZE_MIN = 1 + 4 + 1 + 4 + 1 }; /* in a view: kind, name, the day with its length, sum */

/* Writes the lots at `*room`, and moves that on. */
static struct level_counter counter_of(struct bytes view, const struct schema_trait *t,
                                       struct level_lot **room)
{
    struct level_counter c = {.lots = *room};
    struct statement_lot lot;
    struct fact f;
    if (!t->expires.months) {
        f = facts_trait(view, t);
        c.lasting = f.type == FACT_NUMBER ? f.number : 0;
        c.is_absent = t->type == TRAIT_NUMBER && f.type != FACT_NUMBER;
    } else if (facts_seek(&view, FACT_SUM, t->id, bytes_of(NULL, 0), &f)) {
        for (struct lots_iter it = lots_of(view, t->id); lots_next(&it, &lot); c.n_lots++) {
            *(*room)++ = (struct level_lot){lot.last_day, lot.amount};
            f.sum -= lot.amount;
        }
        c.lasting = wide_bounded(f.sum);
    }
    return c;
}

static void read_given(struct bytes view, const struct level_rules *rules, struct level_basis *out)
{
    struct fact level = facts_trait(view, rules->given);
    if (level.type != FACT_TEXT)
        return;
    struct fact until = facts_trait(view, rules->given_until);
    out->given = level.text;
    out->has_given_until = until.type == FACT_NUMBER;
    out->given_until = (int32_t)until.number;
}

/* In the scratch arena. */
static struct level_basis basis_of(struct machine *m, struct bytes view, struct grant_list grants)
{
    const struct level_rules *rules = m->o.schema->level_rules;
    /* The schema names no counter twice, so each lot is copied at most once. */
    struct level_lot *room = arena_must(&m->scratch, (view.len / LOT_SIZE_MIN + 1) * sizeof *room);
    struct level_grant *levels =
        grants.n ? arena_must(&m->scratch, grants.n * sizeof *levels) : NULL;
    struct level_basis basis = {.by = counter_of(view, m->o.schema->level_by, &room),
                                .grants = levels};
    for (size_t i = 0; rules && i < rules->n_paid; i++)
        basis.paid[i] = counter_of(view, rules->paid[i], &room);
    if (rules && rules->given)
        read_given(view, rules, &basis);
    for (size_t i = 0; i < grants.n; i++) {
        if (grants.items[i].kind == GRANT_LEVEL && !grants.items[i].is_void)
            levels[basis.n_grants++] = grants.items[i].grant;
    }
    return basis;
}

static int32_t card_until(struct grant_list grants, name_id card)
{
    struct card_run run = CARD_RUN_NONE;
    for (size_t i = 0; i < grants.n; i++) {
        const struct grant_fact *g = &grants.items[i];
        if (g->kind == GRANT_CARD && g->grant.name == card && !g->is_void)
            run = levels_run_with(run, &g->grant);
    }
    return run.last_day;
}

void level_account_of(struct machine *m, struct bytes view, struct level_account *out)
{
    const struct level_rules *rules = m->o.schema->level_rules;
    struct arena_mark mark = arena_mark(&m->scratch);
    struct grant_list grants = grant_facts_list(view, INT64_MAX, &m->scratch);
    struct level_basis basis = basis_of(m, view, grants);
    levels_course(m->o.schema, &basis, m->today, &out->course);
    for (size_t i = 0; i < rules->n_cards; i++)
        out->cards[i] = card_until(grants, rules->cards[i].id);
    arena_rewind(&m->scratch, mark);
}

struct level_term level_of_view(struct machine *m, struct bytes view)
{
    struct level_account account;
    level_account_of(m, view, &account);
    return account.course.terms[0];
}

struct level_then level_before(struct machine *m, const struct schema *s, struct bytes view,
                               struct level_time at)
{
    struct level_then then = {0};
    if (!s->level_by)
        return then;
    struct arena_mark mark = arena_mark(&m->scratch);
    struct grant_list grants = grant_facts_list(view, grant_moment_of(at), &m->scratch);
    struct level_basis basis = basis_of(m, view, grants);
    struct level_course course;
    struct fact waiting;
    basis.by.is_absent = false; /* a first order earns at the rate of a level that begins at 0 */
    for (struct pending_iter it = pending_of(m, view, s->level_by); pending_next(&it, &waiting);)
        basis.by.lasting = wide_bounded(basis.by.lasting - pending_points(&waiting));
    levels_course(s, &basis, at.day, &course);
    if (course.terms[0].rank > 0)
        then.level = name_id_of(NAME_LEVEL, bytes_of_str(s->levels[course.terms[0].rank - 1].name));
    for (size_t i = 0; s->level_rules && i < s->level_rules->n_cards; i++) {
        if (card_until(grants, s->level_rules->cards[i].id) >= at.day)
            then.cards[then.n_cards++] = s->level_rules->cards[i].id;
    }
    arena_rewind(&m->scratch, mark);
    return then;
}

/* All zero: the view has no given level that still runs. */
static struct level_term running_gift(const struct machine *m, struct bytes view)
{
    const struct schema *s = m->o.schema;
    struct level_basis basis = {0};
    if (s->level_rules && s->level_rules->given)
        read_given(view, s->level_rules, &basis);
    struct level_term gift = {levels_rank_of_name(s, basis.given),
                              basis.has_given_until ? basis.given_until : LEVEL_NO_END};
    return gift.rank > 0 && gift.last_day >= m->today ? gift : (struct level_term){0};
}

static bool is_better(struct level_term a, struct level_term b)
{
    return a.rank != b.rank ? a.rank > b.rank : a.last_day > b.last_day;
}

struct renewal {
    struct machine *m;
    const struct schema_trait *given;
    struct fact was;
    struct bytes facts;
};

static struct bytes renew_layer(void *ctx, struct bytes facts)
{
    const struct renewal *r = ctx;
    struct fact f = facts_trait(facts, r->given);
    bool is_origin = f.type == FACT_TEXT && f.ts == r->was.ts && bytes_equal(f.text, r->was.text);
    return is_origin ? facts_joined(r->m, facts, r->facts) : facts;
}

/* Makes the gift of `p` the newest in `view`. It stays with its identity and its import, so an
 * unlink or an undo still takes it away. */
static struct bytes renew_gift(struct machine *m, const struct profile *p, struct bytes view)
{
    const struct level_rules *rules = m->o.schema->level_rules;
    struct renewal r = {.m = m, .given = rules->given, .was = facts_trait(p->view, rules->given)};
    struct fact pair[] = {r.was, facts_trait(p->view, rules->given_until)}, newest;
    struct facts_builder b;
    assert(r.was.type == FACT_TEXT);
    facts_builder_init(&b, &m->scratch);
    for (struct fact *f = pair; f < pair + 2; f++) {
        /* At the end of its ms, so that the sender's next event does not tie with it. */
        if (facts_find(view, FACT_LATEST, f->name, bytes_of(NULL, 0), &newest))
            f->ts = int64_add_saturating(newest.ts, 1) | (MOMENTS_A_MS - 1);
        facts_builder_add(&b, f);
    }
    r.facts = facts_built(m, &b);
    struct record all = profile_all_ids(m, &p->rec);
    for (size_t i = 0; i < all.n_ids; i++) {
        struct fragment f;
        if (fragment_get(m, all.ids[i].handle, &f) && layers_change(m, &f, renew_layer, &r)) {
            fragment_put(m, all.ids[i].handle, &f);
            view = facts_joined(m, view, r.facts);
        }
    }
    return view;
}

struct bytes level_merged_view(struct machine *m, const struct profile *a, const struct profile *b)
{
    struct bytes view = facts_joined(m, a->view, b->view);
    if (!m->o.schema->level_rules)
        return view;
    const struct profile *p = is_better(running_gift(m, a->view), running_gift(m, b->view)) ? a : b;
    return is_better(running_gift(m, p->view), running_gift(m, view)) ? renew_gift(m, p, view)
                                                                      : view;
}

static int64_t value_in(const struct machine *m, enum level_column column, struct level_term t)
{
    if (column == LEVEL_RANK)
        return (int64_t)t.rank - (int64_t)m->o.schema->level_rules->first_rank;
    return t.last_day == LEVEL_NO_END ? 0 : t.last_day;
}

/* When the index subtracts a term's lot at midnight, the column has the next term's value. */
static void emit_falls(struct machine *m, one_id member, enum level_column column,
                       const struct level_course *course, int sign)
{
    for (const struct level_term *t = course->terms; t->last_day != LEVEL_NO_END; t++) {
        struct index_event last = {.day = t->last_day};
        struct index_op op = {
            .kind = INDEX_LOT, .member = member, .name = LEVEL_TRAITS[column].id, .event = &last};
        op.number = sign * (value_in(m, column, t[0]) - value_in(m, column, t[1]));
        m->o.emit(m->o.emit_ctx, &op);
    }
}

static void emit_course(struct machine *m, one_id member, const struct level_course *was,
                        const struct level_course *is)
{
    if (was->n == is->n && memcmp(was->terms, is->terms, is->n * sizeof *is->terms) == 0)
        return;
    for (enum level_column column = LEVEL_RANK; column < LEVEL_COLUMNS; column++) {
        emit_falls(m, member, column, was, -1);
        emit_falls(m, member, column, is, 1);
        struct index_op op = {
            .kind = INDEX_NUMBER, .member = member, .name = LEVEL_TRAITS[column].id};
        op.number = value_in(m, column, is->terms[0]);
        op.on = op.number != 0;
        if (op.number != value_in(m, column, was->terms[0]))
            m->o.emit(m->o.emit_ctx, &op);
    }
}

void level_emit(struct machine *m, const struct profile *p)
{
    const struct level_rules *rules = m->o.schema->level_rules;
    struct level_account was, is;
    level_account_of(m, p->shown, &was);
    level_account_of(m, p->view, &is);
    emit_course(m, p->id, &was.course, &is.course);
    for (size_t i = 0; i < rules->n_cards; i++) {
        struct index_op op = {.kind = INDEX_NUMBER, .member = p->id, .name = rules->cards[i].id};
        op.on = is.cards[i] != LEVEL_NEVER;
        op.number = !op.on ? 0 : is.cards[i] == LEVEL_NO_END ? LEVEL_LAST_DATE : is.cards[i];
        if (is.cards[i] != was.cards[i])
            m->o.emit(m->o.emit_ctx, &op);
    }
}
