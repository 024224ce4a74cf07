#include "rivals.h"
#include "doubts.h"
#include "standing.h"

#include <base/coded.h>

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

const char *rivals_refuse_new(struct machine *m, const struct sheet *was, const struct sheet *now,
                              const struct version *v)
{
    if (!v->is_patch || (v->flags & VERSION_IS_VOID))
        return NULL;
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
