#include "rivals.h"
#include "doubts.h"
#include "keeps.h"
#include "standing.h"
#include "walk_ins.h"

#include <base/coded.h>
#include <cluster/rules.h>

/* One sender may give the time of the order, and another that of its payment after midnight. */
enum { SAME_SALE_MS = 3600 * 1000 };

/* An original has the time at which a page was loaded, perhaps again. */
static bool is_other_sale(struct machine *m, const struct sheet *was, const struct version *v)
{
    const struct version *timing = sheet_timing(was);
    const wide_t gap_ms = (wide_t)v->ts - timing->ts;
    struct version said = *v;
    if (((v->flags | timing->flags) & VERSION_IS_ORIGINAL) ||
        (gap_ms < SAME_SALE_MS && gap_ms > -SAME_SALE_MS))
        said.flags &= ~(unsigned)VERSION_IS_DATED;
    return doubts_is_other_sale(m, was, &said);
}

/* --- two sales with one number --- */

/* A database's rows always say `corrects`, and versions from before RULES_ONE_MODEL could not. So
 * only their shops can tell. */
static bool are_two_sales(struct machine *m, const struct sheet *a, const struct sheet *b)
{
    const struct sheet_version *of_a = walk_ins_content(a), *of_b = walk_ins_content(b);
    if (!of_a || !of_b || (of_a->v.corrects && !of_a->v.seq) || (of_b->v.corrects && !of_b->v.seq))
        return false;
    const struct sheet_group g = sheet_group_at(b, &(size_t){0});
    const struct version *timing = sheet_timing(b);
    struct version v = keeps_version(&g, of_b, &m->scratch)->v;
    v.is_patch = true;
    v.ts = timing->ts;
    v.day = timing->day;
    const bool days_tell = of_a->v.is_patch && of_b->v.is_patch && !of_a->v.corrects && !v.corrects;
    v.flags = days_tell ? timing->flags : 0;
    return is_other_sale(m, a, &v);
}

bool rivals_seat(struct book *b, struct sheet *s, struct sheet *was)
{
    struct machine *m = b->m;
    const struct schema_event *e = schema_event_by_id(m->o.schema, s->event);
    if (machine_rules(m) < RULES_ONE_MODEL || s->key.len == 0 || !e || e->is_built_in)
        return book_get(b, s, was);
    for (s->place.hash = sheet_hash(s->event, s->key); book_get(b, s, was); s->place.hash++) {
        if (!are_two_sales(m, was, s))
            return true;
    }
    return false;
}

/* 0: it names another shop, or as an order another day. */
static int fit_of(struct machine *m, const struct sheet *s, const struct sheet_version *sent)
{
    struct version v = sent->v;
    bool has_owner = false;
    if (v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND))
        v.flags = 0;
    if (s->kind == SHEET_RETIRED || is_other_sale(m, s, &v))
        return 0;
    for (size_t i = 0; i < s->n; i++)
        has_owner |= s->versions[i].owner == sent->owner;
    return 1 + has_owner + 2 * ((sent->v.flags & VERSION_IS_DATED) && v.ts == s->place.ts);
}

const char *rivals_choose(struct book *b, struct sheet *sent, struct sheet *was)
{
    struct sheet like = *sent, other;
    int best = -1;
    bool is_tie = false;
    for (like.place.hash++; book_get(b, &like, &other); like.place.hash++) {
        best = best < 0 ? fit_of(b->m, was, sent->versions) : best;
        const int fit = fit_of(b->m, &other, sent->versions);
        is_tie = fit == best || (is_tie && fit < best);
        if (fit > best) {
            best = fit;
            *was = other;
        }
    }
    sent->place.hash = was->place.hash;
    return is_tie ? CODED(order_number_twice,
                          "the person has this number from two shops or days: name the order's "
                          "'shop', or send the order's own time as 'ts'")
                  : NULL;
}

/* --- refusals --- */

static bool has_money(const struct version *v, struct arena *arena, bool *has_number)
{
    struct standing read = {0};
    standing_read(&(struct version){.fields = v->fields}, arena, &read);
    const struct record_value *amount =
        record_values_find(read.fields, name_id_of(NAME_FIELD, bytes_of_str("amount")));
    for (size_t i = 0; has_number && i < read.fields.n; i++)
        *has_number |= read.fields.items[i].type == FIELD_NUMBER;
    return amount && amount->number > 0;
}

/* A refund that comes before its order cannot be judged, and counts as it is. */
static const char *refuse_refund(struct machine *m, const struct sheet *now,
                                 const struct version *v)
{
    bool names_part = v->lines.len > 0;
    const bool is_priced = has_money(v, &m->scratch, &names_part);
    if (is_priced || v->is_exchange || (v->lines.len == 0 && v->counters.len == 0))
        return NULL;
    const struct standing s = standing_of(now, &m->scratch);
    if (!s.best || !has_money(&s.best->v, &m->scratch, NULL))
        return NULL;
    if (!names_part)
        return CODED(refund_only_points,
                     "the refund has only points, but its order has an amount: add the refund's "
                     "'amount', 0 if no money went back, or leave the points out to refund "
                     "everything");
    for (size_t i = 0; i < s.n_refunds; i++) {
        if (s.refunds[i].version->digest == v->digest && s.refunds[i].is_unpriced)
            return CODED(
                refund_line_unknown,
                "the refund has a line that its order lacks or has got back already, so it has no "
                "price: send the order's 'sku', or the refund's 'amount'");
    }
    return NULL;
}

/* Any shop of a chain may take goods back, but only the order's own cancels it. A database's row
 * may change its shop and its status at once. */
static const char *refuse_void(struct machine *m, const struct sheet *was, const struct version *v)
{
    struct version said = *v;
    said.flags = 0;
    if ((v->flags & VERSION_IS_REFUND) || v->corrects || v->seq > 0 || v->is_removed ||
        !doubts_is_other_sale(m, was, &said))
        return NULL;
    return CODED(void_of_other_shop,
                 "the person's order of this number is from another shop: to cancel it, name its "
                 "own shop or none, or send corrects: true");
}

const char *rivals_refuse_new(struct machine *m, const struct sheet *was, const struct sheet *now,
                              const struct version *v)
{
    if (!v->is_patch)
        return NULL;
    if (v->flags & VERSION_IS_VOID)
        return refuse_void(m, was, v);
    if (v->flags & VERSION_IS_REFUND)
        return refuse_refund(m, now, v);
    if (v->corrects || !is_other_sale(m, was, v))
        return NULL;
    return CODED(order_number_taken,
                 "the person has this number from another shop or day: for another sale, use the "
                 "key [shop, order_no] or add the day to the number; to correct it, give --correct "
                 "or corrects: true");
}

/* Has the source of `v` changed the group since it sent the same, and does it now say so again? */
static bool goes_back(const struct sheet_group *g, const struct version *v)
{
    const struct version *first = NULL, *last = NULL;
    for (const struct sheet_version *w = g->versions; w < g->versions + g->n; w++) {
        if (w->v.digest == v->digest && !first)
            first = &w->v;
        else if (first && !sheet_is_copy(g, w) && bytes_equal(w->v.source, v->source))
            last = &w->v;
    }
    if (!last || last->updated >= v->updated)
        return false;
    /* A message id that is not the same in all versions shows a retry. */
    return !v->sender || v->sender == last->sender ||
           (first->is_patch && v->sender != first->sender);
}

/* Does the row withdraw a refund that its source has sent since? */
static bool ends_later_total(const struct sheet *s, const struct version *v)
{
    const struct version total = {.flags = VERSION_IS_REFUND,
                                  .refund_id = bytes_of_str(REFUND_OF_TOTAL)};
    struct sheet_group g;
    return v->ends_total && sheet_find_group(s, &total, &g) && !g.is_cancelled &&
           g.best->v.updated < v->updated && bytes_equal(g.best->v.source, v->source);
}

const char *rivals_refuse_copy(struct machine *m, const struct sheet *s, const struct version *v)
{
    struct sheet_group g;
    if (!rivals_may_return(v) || s->kind == SHEET_RETIRED || s->n == 1 ||
        !sheet_has_digest(s, v->digest) || !sheet_find_group(s, v, &g) ||
        (g.is_cancelled && !g.is_ended))
        return NULL;
    if (!g.is_ended && !ends_later_total(s, v) &&
        !(goes_back(&g, v) && effect_differs(s, v, &m->scratch)))
        return NULL;
    return CODED(version_returns,
                 "this is an earlier version of the order, so it is outdated or changes the order "
                 "back: give the time of the change, by --as-of for a file or by 'updated'");
}
