#include "cells.h"
#include "doubts.h"

#include <base/order.h>
#include <cluster/levels.h>
#include <proto/said.h>

enum { CELLS_MAX = 2000 }; /* of one person. A further one is always its source's first */

struct cell {
    enum cell_news news;
    struct said said; /* as it is to be stored */
    msec_t moment;    /* of its value */
};

static msec_t before(msec_t moment)
{
    return int64_add_saturating(moment, -1);
}

/* A mapping that has lost `current` says the same number, but one that has gained it states it. */
static bool is_same(const struct said *was, const struct said *now)
{
    return was->digest == now->digest || was->digest == (now->digest | SAID_IS_CURRENT);
}

bool cells_are_of_older_list(struct bytes view, struct bytes event, msec_t *since)
{
    struct facts_iter it = said_iter_of(event, SAID_AS_OF);
    struct said now, was;
    struct fact stored;
    if (!said_next(&it, SAID_AS_OF, &now) ||
        !facts_find(view, FACT_SAID, SAID_AS_OF, now.speaker, &stored) || !said_take(&stored, &was))
        return false;
    *since = was.since;
    return now.digest < was.digest;
}

static struct cell compare(struct bytes view, struct said now, bool is_older)
{
    struct fact stored;
    struct said was;
    const bool is_change = now.is_change;
    const bool is_known =
        facts_find(view, FACT_SAID, now.name, now.speaker, &stored) && said_take(&stored, &was);
    now.is_change = false;
    if (!is_known || is_change)
        return (struct cell){is_change ? CELL_CHANGED : CELL_FIRST, now, now.last};
    if (is_same(&was, &now)) {
        now.digest = was.digest;
        now.since = min_i64(was.since, now.last);
        return (struct cell){CELL_SAME, now, now.since};
    }
    if (is_older)
        now.since = now.last = before(was.since);
    if (now.last < was.last)
        return (struct cell){CELL_OUTDATED, now, min_i64(now.last, before(was.since))};
    return (struct cell){CELL_CHANGED, now, now.last};
}

enum cell_news cells_news(struct bytes view, struct bytes event, name_id name, msec_t *since)
{
    struct facts_iter it = said_iter_of(event, name);
    struct said said;
    if (!said_next(&it, name, &said))
        return CELL_NONE;
    const struct cell cell = compare(view, said, false);
    *since = cell.moment;
    return cell.news;
}

/* A source's first list may be older than a handover. */
static void spare_handover(struct machine *m, struct profile *p, struct cell *cell)
{
    const struct level_rules *rules = m->o.schema->level_rules;
    struct fact held;
    if (!(rules && rules->given && rules->given->id == cell->said.name) &&
        facts_find(p->view, FACT_LATEST, cell->said.name, bytes_of(NULL, 0), &held) &&
        held.ts <= cell->moment && doubts_is_handed_over(m, p, &held))
        cell->moment = cell->said.since = before(held.ts);
}

static void state_identity(struct machine *m, const struct cell *cell, struct facts_builder *out)
{
    uint8_t *mark = arena_must(&m->scratch, sizeof cell->said.digest);
    bytes_store_u32(mark, cell->said.digest);
    facts_builder_add(out, &(struct fact){.kind = FACT_ELEMENT,
                                          .name = cell->said.name,
                                          .sub = bytes_of(mark, sizeof(struct facts_mark)),
                                          .ts = cell->moment,
                                          .number = 1});
}

static size_t count_cells(struct facts_iter it)
{
    size_t n = 0;
    for (struct said said; said_next(&it, 0, &said);)
        n++;
    return n;
}

static void move_value(struct facts_builder *facts, const struct cell *cell)
{
    for (struct fact *f = facts->items; f < facts->items + facts->n; f++) {
        if (f->name == cell->said.name &&
            (f->kind == FACT_LATEST || f->kind == FACT_SOURCE || f->kind == FACT_ELEMENT))
            f->ts = cell->moment;
    }
}

struct bytes cells_date(struct machine *m, struct profile *p, const struct command *c,
                        struct bytes event)
{
    /* Backfills without a source may be the files of several old systems. */
    const bool may_state = !c->is_backfill || c->source.len > 0;
    struct facts_iter stored = said_iter_of(p->view, 0);
    const struct bytes known = bytes_of(stored.r.p, reader_left(&stored.r));
    const bool has_room = count_cells(stored) < CELLS_MAX;
    msec_t newer_since = 0;
    const bool is_older = cells_are_of_older_list(known, event, &newer_since);
    struct facts_builder b;
    struct said said;
    struct fact f;
    facts_builder_init(&b, &m->scratch);
    for (struct facts_iter it = facts_iter_of(event); facts_next(&it, &f);) {
        if (is_older && f.kind == FACT_LISTED)
            f.ts = before(newer_since);
        if (!said_take(&f, &said)) {
            facts_builder_add(&b, &f);
            continue;
        }
        struct cell cell = compare(known, said, is_older);
        if (cell.news == CELL_FIRST)
            spare_handover(m, p, &cell);
        move_value(&b, &cell); /* the values sort first */
        if (cell.news == CELL_CHANGED && may_state &&
            schema_namespace_by_id(m->o.schema, said.name))
            state_identity(m, &cell, &b);
        if (has_room || facts_find(known, FACT_SAID, said.name, said.speaker, &(struct fact){0}))
            said_add(&b, &cell.said);
    }
    return facts_built(m, &b);
}
