/* Makes the record of a grant, or of a desk's end of one. */
#include "cells.h"
#include "grants.h"
#include "level.h"
#include "marks.h"
#include "runs.h"

#include <base/hash.h>
#include <base/iso_time.h>
#include <cluster/adjustment.h>

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

enum { FIELDS_MAX = 8, HEX_SIZE = 17 };

struct granting {
    struct machine *m;
    const struct profile *p;
    const struct command *c;
    const struct record_message *r; /* the command's own; NULL: it has none */
    struct gift gift;
    struct grant_terms terms;
    struct book book; /* its number is 0 if the person has none */
    struct records_plan plan;
    bool is_outranked; /* as in grants_plan */
    /* Of the new version. */
    uint64_t owner;
    struct level_time time;
    struct grant_fact fact;
    struct bytes key;
};

static bool find_grant(const struct command *c, struct gift *out)
{
    for (struct reader r = reader_of(c->gifts); gift_next(&r, out);) {
        if (out->kind != GIFT_COUPON)
            return true;
    }
    return false;
}

/* Only a cluster under RULES_ACCOUNT has the event. */
bool grants_are_given(const struct machine *m, const struct command *c)
{
    struct gift g;
    return c->gifts.len > 0 && m->o.schema->grants && find_grant(c, &g);
}

static bool is_step(const struct machine *m, const struct record_message *r)
{
    return r && runs_is_step(m, r->event);
}

/* The zero shows that the identity has data. A step does not keep its identity through an undo. */
void grants_add_facts(struct machine *m, const struct command *c, const struct record_message *r,
                      struct facts_builder *out)
{
    if (grants_are_given(m, c) && !is_step(m, r))
        facts_builder_add(out, &(struct fact){.kind = FACT_TOTAL, .name = m->o.schema->grants->id});
}

static struct bytes hex_of(struct machine *m, uint64_t number)
{
    char *text = arena_must(&m->scratch, HEX_SIZE);
    (void)snprintf(text, HEX_SIZE, "%016" PRIx64, number);
    return bytes_of_str(text);
}

/* --- the version --- */

static void add_field(struct record_values *all, name_id id, enum field_type type,
                      struct bytes text)
{
    assert(all->n < FIELDS_MAX);
    if (text.len > 0)
        (void)record_values_insert(all,
                                   (struct record_value){.id = id, .type = type, .text = text});
}

static void add_named(const struct granting *g, struct record_values *all, const char *name,
                      struct bytes text)
{
    const struct schema_field *f =
        schema_any_field_by_name(g->m->o.schema->grants, bytes_of_str(name));
    assert(f); /* the event is built in */
    add_field(all, f->id, f->type, text);
}

static struct bytes length_of(const struct granting *g)
{
    const struct gift_length *l = &g->gift.length;
    char text[48] = "";
    if (l->days || l->months)
        (void)snprintf(text, sizeof text, "%" PRIu32 " %s", l->days ? l->days : l->months,
                       l->days ? "days" : "months");
    else if (l->until)
        (void)snprintf(text, sizeof text, "until %s", iso_time_date(l->until).text);
    return arena_must_copy(&g->m->scratch, bytes_of_str(text));
}

/* Or its campaign. */
static struct bytes automation_of(const struct record_message *step)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values fields = {0};
    struct reader in = reader_of(step->version.fields);
    (void)record_values_take(&in, room, &fields);
    const struct record_value *v =
        record_values_find(fields, name_id_of(NAME_FIELD, bytes_of_str("automation")));
    if (!v)
        v = record_values_find(fields, name_id_of(NAME_FIELD, bytes_of_str("campaign")));
    return v ? v->text : bytes_of(NULL, 0);
}

static void add_cause(const struct granting *g, struct record_values *all)
{
    const char *cause = g->gift.replaces ? "list" : "event";
    struct behaviour b = {0};
    if (g->c->is_adjustment) {
        cause = "desk";
        add_named(g, all, "detail", g->c->message_id);
    } else if (is_step(g->m, g->r)) {
        cause = "step";
        add_named(g, all, "detail", automation_of(g->r));
    }
    add_named(g, all, "cause", bytes_of_str(cause));
    if (!g->r && (g->c->behaviour.len == 0 || !behaviour_decode(g->c->behaviour, &b)))
        return;
    buf_reset(&g->m->row);
    buf_put_u32(&g->m->row, g->r ? g->r->event : b.event);
    if (records_is_keyed(g->r))
        buf_put(&g->m->row, g->r->key.data, g->r->key.len);
    add_field(all, GRANT_FIELD_CAUSE, FIELD_TEXT,
              arena_must_copy(&g->m->scratch, buf_bytes(&g->m->row)));
}

static struct bytes fields_of(const struct granting *g)
{
    struct machine *m = g->m;
    struct record_value room[FIELDS_MAX];
    struct record_values all = {room, 0};
    struct facts_builder fact;
    facts_builder_init(&fact, &m->scratch);
    grant_facts_add(&fact, &g->fact, 1);
    add_field(&all, GRANT_FIELD_FACT, FIELD_TEXT, facts_built(m, &fact));
    add_named(g, &all, g->gift.kind == GIFT_CARD ? "card" : "level", g->gift.name);
    add_named(g, &all, "action",
              bytes_of_str(g->terms.voids         ? "void"
                           : g->gift.name.len > 0 ? "give"
                                                  : "end"));
    add_named(g, &all, "length", length_of(g));
    add_named(g, &all, "id", hex_of(m, grant_id_of(&g->fact)));
    add_cause(g, &all);
    buf_reset(&m->row);
    record_values_put(&m->row, all);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

static uint64_t hash_of(const struct granting *g)
{
    return sheet_hash(g->m->o.schema->grants->id, g->key);
}

static bool find_was(struct granting *g, uint64_t hash)
{
    return g->plan.has_was = g->book.number && grants_find_sheet(&g->book, hash, &g->plan.was);
}

static void keep_version(struct granting *g, struct version v)
{
    struct machine *m = g->m;
    struct records_plan *plan = &g->plan;
    assert(!plan->is_kept && plan->refusal == ERR_OK);
    struct sheet_version *only = arena_must(&m->scratch, sizeof *only);
    *only = (struct sheet_version){g->owner, v, plan->import};
    struct sheet s = {.place = {v.ts, hash_of(g)},
                      .event = m->o.schema->grants->id,
                      .kind = SHEET_IDLE,
                      .key = g->key,
                      .received = m->today,
                      .versions = only,
                      .n = 1};
    plan->now = sheet_unite(plan->has_was ? &plan->was : NULL, &s, &m->scratch);
    plan->is_kept = true;
}

static const struct version *best_of(const struct sheet *s)
{
    return &sheet_group_at(s, &(size_t){0}).best->v;
}

/* The grant is stored already. If only other imports have given it, it must outlive their undo. */
static void keep_same(struct granting *g)
{
    assert(g->plan.has_was);
    const struct version *v = best_of(&g->plan.was);
    g->key = g->plan.was.key;
    if (sheet_borrows_digest(&g->plan.was, v->digest, g->plan.import))
        keep_version(g, *v);
}

static void keep_new(struct granting *g)
{
    struct bytes fields = fields_of(g);
    const struct version *own = records_is_keyed(g->r) ? &g->r->version : NULL;
    if (g->plan.has_was && bytes_equal(fields, best_of(&g->plan.was)->fields)) {
        keep_same(g);
        return;
    }
    keep_version(
        g, (struct version){.flags = VERSION_IS_DATED | VERSION_HAS_UPDATED,
                            .ts = g->time.ts,
                            .day = g->time.day,
                            .order = g->time.order,
                            .updated = own ? own->updated : wide_bounded((wide_t)g->c->ts * 1000),
                            .digest = hash64_seed(fields, own ? own->digest : 0),
                            .source = g->c->source,
                            .fields = fields,
                            .is_extended = true});
}

static void refuse(struct granting *g, enum error_code code, const char *why)
{
    assert(!g->plan.is_kept && code != ERR_OK);
    g->plan.refusal = code;
    g->plan.why = why;
}

/* --- a desk's end --- */

/* The end belongs to the identity of its grant, so an unlink does not part them. A void has the
 * time of its grant, because the person's history changes from then on. */
static void plan_end(struct granting *g)
{
    struct grant_list all = grant_facts_list(g->p->view, INT64_MAX, &g->m->scratch);
    const struct grant_fact *old = all.items;
    uint64_t id = g->terms.voids ? g->terms.voids : g->terms.ends;
    struct sheet sheet;
    size_t i = 0;
    while (i < all.n && grant_id_of(&old[i]) != id)
        i++;
    if (i == all.n || old[i].is_void || (!g->terms.voids && old[i].grant.ended <= g->time.day)) {
        refuse(g, ERR_CONFLICT,
               ADJUSTMENT_NOT_OPEN CODED(grant_not_open,
                                         "grant: the person has no grant of this id, or it was "
                                         "ended already; read the person again"));
        return;
    }
    g->fact = (struct grant_fact){.kind = g->terms.voids ? GRANT_VOID : GRANT_END,
                                  .record = old[i].record,
                                  .moment = grant_moment_of(g->time),
                                  .grant = {.name = old[i].grant.name, .day = g->time.day}};
    if (g->book.number && grants_find_sheet(&g->book, old[i].record, &sheet)) {
        const struct version *timing = sheet_timing(&sheet);
        g->owner = sheet_group_at(&sheet, &(size_t){0}).best->owner;
        if (g->terms.voids)
            g->time = (struct level_time){timing->ts, timing->order, timing->day};
    }
    g->key = hex_of(g->m, hash_u64(id + g->fact.kind));
    (void)find_was(g, hash_of(g));
    keep_new(g);
}

/* --- a list's row --- */

/* A series is one source's word on the level, or on one card, of one of its members. Two members
 * who have merged keep a series each, or their rows would end each other's grants. */
static uint64_t series_of(const struct granting *g, struct identity member)
{
    uint32_t low = (uint32_t)hash64_seed(member.value, member.ns);
    uint64_t source = name_id_of(NAME_SOURCE, g->c->source);
    return source << 32 | (low ^ (g->gift.kind == GIFT_CARD ? g->fact.grant.name : 0));
}

/* A row by One-ID names no member, so any series of its source will do. */
static bool is_of_series(const struct granting *g, const struct grant_fact *old, size_t id)
{
    if (g->c->type != COMMAND_UPDATE)
        return old->series == series_of(g, g->c->ids[id]);
    return old->series >> 32 == g->fact.series >> 32 && old->kind == g->fact.kind &&
           (old->kind == GRANT_LEVEL || old->grant.name == g->fact.grant.name);
}

/* Joins the series of the row's strongest identity that has one. Returns the grant that the row
 * follows; NULL: none. */
static const struct grant_fact *join_series(struct granting *g, struct grant_list all)
{
    const struct grant_fact *before = NULL;
    bool is_found = false;
    g->fact.series = series_of(g, g->c->ids[0]);
    for (size_t id = 0; id < g->c->n_ids && !is_found; id++) {
        for (size_t i = all.n; i-- > 0 && !before;) {
            const struct grant_fact *old = &all.items[i];
            if (is_found ? old->series != g->fact.series : !is_of_series(g, old, id))
                continue;
            is_found = true;
            g->fact.series = old->series;
            if (old->moment / MOMENTS_A_MS <= g->fact.moment / MOMENTS_A_MS)
                before = old;
        }
    }
    return before;
}

/* Does another series of the row's source hold a better level? The person may have changed her
 * phone, or have two accounts. These look alike, so the row ends nothing there. */
static bool has_better_series(const struct granting *g, struct grant_list all)
{
    const struct schema *s = g->m->o.schema;
    const struct grant_fact *row = &g->fact;
    const int32_t row_end = levels_grant_end(&row->grant);
    const uint32_t row_rank = row_end < g->m->today ? 0 : levels_rank_of_id(s, row->grant.name);
    for (size_t i = 0; row->kind == GRANT_LEVEL && i < all.n; i++) {
        const struct grant_fact *old = &all.items[i];
        if (old->kind != GRANT_LEVEL || old->is_void || old->series == row->series ||
            old->series >> 32 != row->series >> 32)
            continue;
        const int32_t end = levels_grant_end(&old->grant);
        const uint32_t rank = end < g->m->today ? 0 : levels_rank_of_id(s, old->grant.name);
        if (rank > row_rank || (rank > 0 && rank == row_rank && end > row_end))
            return true;
    }
    return false;
}

/* True: the row says what its source has said before. */
static bool repeats_list(struct granting *g)
{
    struct grant_list all = grant_facts_list(g->p->view, INT64_MAX, &g->m->scratch);
    const struct grant_fact *before = join_series(g, all);
    const struct level_grant *now = &g->fact.grant;
    if (before && before->grant.name == now->name && before->grant.unit == now->unit &&
        before->grant.length == now->length) {
        if (find_was(g, before->record))
            keep_same(g);
        return true;
    }
    if (before && cells_are_of_older_list(g->p->view, g->c->facts, &(msec_t){0})) {
        g->fact.moment = int64_add_saturating(before->moment, -1); /* until that one is undone */
        return false;
    }
    g->is_outranked = has_better_series(g, all);
    if (!before)
        return g->gift.name.len == 0;
    if (g->fact.moment <= before->moment) /* of two lists with one date, the later one wins */
        g->fact.moment = int64_add_saturating(before->moment, 1);
    return false;
}

/* --- a grant --- */

/* All versions of a record give one grant, which keeps the time of the first. */
static void name_grant(struct granting *g)
{
    const struct command *c = g->c;
    bool is_of_record = records_is_keyed(g->r) && !g->gift.replaces;
    uint64_t cause =
        is_of_record ? sheet_hash(g->r->event, g->r->key)
                     : hash64_seed(c->message_id, c->scope ^ hash_u64((uint64_t)g->fact.moment));
    g->key =
        hex_of(g->m, hash_u64(cause + (is_of_record ? g->fact.grant.name : gift_id(&g->gift))));
    if (find_was(g, hash_of(g)) && is_of_record) {
        const struct version *first = sheet_timing(&g->plan.was);
        g->time = (struct level_time){first->ts, first->order, first->day};
        g->fact = grant_fact_of(&g->gift, g->time, true);
    }
    g->fact.record = hash_of(g);
}

static bool is_full(const struct granting *g)
{
    struct fact count;
    return facts_find(g->p->view, FACT_TOTAL, g->m->o.schema->grants->id, bytes_of(NULL, 0),
                      &count) &&
           count.number >= GRANTS_MAX;
}

#define TOO_MANY_GRANTS                                                                            \
    CODED(too_many_grants, "grant: the person has 2000 grants, which is the limit; look for a "    \
                           "sender that repeats them, or a key that many people share")

static void plan_grant(struct granting *g)
{
    g->fact = grant_fact_of(&g->gift, g->time, records_is_keyed(g->r));
    if (g->gift.replaces && repeats_list(g))
        return;
    name_grant(g);
    if (g->c->is_adjustment && levels_grant_end(&g->fact.grant) < g->time.day)
        refuse(g, ERR_INVALID,
               CODED(grant_in_past, "grant: expected an 'until' that has not passed"));
    else if (g->plan.has_was || !is_full(g))
        keep_new(g);
    else if (g->c->is_adjustment)
        refuse(g, ERR_CONFLICT, ADJUSTMENT_NO_ROOM TOO_MANY_GRANTS);
    else
        refuse(g, ERR_TOO_LARGE, TOO_MANY_GRANTS);
}

struct records_plan grants_plan(struct machine *m, const struct profile *p, const struct command *c,
                                const struct record_message *r, bool *is_outranked)
{
    struct granting g = {.m = m, .p = p, .c = c, .r = r};
    if (!find_grant(c, &g.gift))
        return g.plan;
    g.plan.command = c;
    g.plan.import = import_unless_closed(m, c->import);
    g.terms = grant_terms_of(&g.gift);
    g.time = (struct level_time){c->ts, g.terms.order, (int32_t)c->day};
    const ptrdiff_t owner = record_find(&p->rec, c->ids[0]);
    assert(owner >= 0 && m->o.schema->grants);
    g.owner = p->rec.ids[owner].handle;
    if (p->rec.book)
        (void)book_open(m, p->rec.book, &g.book);
    if (g.terms.ends || g.terms.voids)
        plan_end(&g);
    else
        plan_grant(&g);
    *is_outranked = g.is_outranked;
    return g.plan;
}

void grants_file(struct machine *m, struct profile *p, uint64_t handle, struct records_plan *plan)
{
    assert(plan->is_kept && plan->now.event == m->o.schema->grants->id);
    if (p->rec.book)
        (void)book_open(m, p->rec.book, &plan->book);
    records_file(m, p, handle, plan);
}
