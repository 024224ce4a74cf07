/* The people that a change would leave, and what an unlink cannot attribute. */
#include "person.h"

#include <inttypes.h>
#include <stdlib.h>

static bool side_has_data(const struct oneid_graph *g, bool leaves)
{
    for (size_t i = 0; i < g->n_nodes; i++) {
        if (g->nodes[i]->leaves == leaves && g->nodes[i]->has_data)
            return true;
    }
    return false;
}

static void show_side(FILE *out, const char *title, const struct oneid_preview *p, bool of_leaver)
{
    const struct oneid_profile *side = of_leaver ? p->leaves : p->stays;
    size_t n = 0;
    if (!side)
        return;
    (void)fprintf(out, "%s\n", title);
    person_show(out, side);
    for (size_t i = 0; i < p->n_segments; i++) {
        const char *move = people_segment_move(p->segments[i], of_leaver);
        if (!move)
            continue;
        (void)fprintf(out, "%-10s ", n++ ? "" : "segments");
        show_text(out, p->segments[i]->name);
        (void)fprintf(out, ": %s\n", move);
    }
}

static void show_debts(FILE *out, const struct oneid_profile *p, const char *side)
{
    for (size_t i = 0; i < p->n_counters; i++) {
        if (p->counters[i].integer < 0)
            (void)fprintf(out,
                          "  %s: below 0 for the person who %s, who may have spent the other's\n",
                          p->counters[i].name, side);
    }
}

static void show_doubts(FILE *out, const struct oneid_preview *p, const struct oneid_graph *g)
{
    bool *shared = people_find_shared(g);
    (void)fprintf(out, "\nCANNOT BE ATTRIBUTED\n  These links end. Messages that named both sides "
                       "count for their strongest identity:\n");
    for (size_t i = 0; i < g->n_edges; i++) {
        if (people_is_cut(g, g->edges[i]))
            edge_show(out, g, g->edges[i], g->edges[i]->a);
    }
    for (size_t i = 0; i < g->n_nodes; i++) {
        if (!shared[i])
            continue;
        (void)fprintf(out, "  ");
        show_identity(out, &g->nodes[i]->id);
        (void)fprintf(out, " %s%s, though the other side has used it\n",
                      g->nodes[i]->leaves ? "leaves" : "stays",
                      g->nodes[i]->has_data ? " with all events under it" : "");
    }
    free(shared);
    show_debts(out, p->stays, "stays");
    show_debts(out, p->leaves, "leaves");
    if (people_founder_leaves(g))
        (void)fprintf(
            out,
            "\nNote: the One-ID was first given to the person who leaves. If other systems have\n"
            "stored it, name the two the other way round, and add the shared identities that must "
            "leave.\n");
    if (!side_has_data(g, true) || !side_has_data(g, false))
        (void)fprintf(
            out, "\nNote: one side gets no data. To part two people, name an account of each.\n");
}

static void show_lost_withdrawals(FILE *out, const struct oneid_preview *p)
{
    (void)fprintf(out, "\nWITHDRAWALS LEFT BEHIND\n");
    for (size_t i = 0; i < p->n_lost_withdrawals; i++) {
        const struct oneid_lost_withdrawal *w = p->lost_withdrawals[i];
        (void)fprintf(out, "  %s: the person who %s loses the no%s\n", w->consent,
                      w->leaves ? "leaves" : "stays",
                      w->is_given ? ", and may be reached again" : "");
    }
    (void)fprintf(out, "  If that person said it, send the no again after the unlink.\n");
}

static void show_coupons(FILE *out, const char *title, const char *const *numbers, size_t n,
                         const char *advice)
{
    if (n == 0)
        return;
    (void)fprintf(out, "\n%s\n", title);
    for (size_t i = 0; i < n; i++)
        (void)fprintf(out, "  %s\n", numbers[i]);
    (void)fprintf(out, "  %s\n", advice);
}

static void show_gifts(FILE *out, const struct oneid_preview *p)
{
    if (p->lost_gifts > 0 || p->regained_gifts > 0)
        (void)fprintf(out,
                      "\nGIFTS OF AUTOMATIONS\n  %u taken back, %u given back. The people above do "
                      "not show this yet.\n",
                      p->lost_gifts, p->regained_gifts);
}

static void show_freed(FILE *out, const struct oneid_graph *g)
{
    size_t n_users = 0;
    for (size_t i = 0; i < g->n_edges; i++)
        n_users += g->edges[i]->b == g->asked && !g->edges[i]->by_operator;
    (void)fprintf(out, "\nFREED\n");
    show_identity(out, &g->nodes[g->asked]->id);
    (void)fprintf(out, "\n");
    if (n_users < 2)
        return;
    (void)fprintf(
        out, "\nNote: these have used it, and stay one person. If one is the new owner's, use\n"
             "'oneidctl unlink OLD IDENTITY NEW' instead.\n");
    for (size_t i = 0; i < g->n_edges; i++) {
        if (g->edges[i]->b == g->asked)
            edge_show(out, g, g->edges[i], g->edges[i]->a);
    }
}

void preview_show(FILE *out, const struct oneid_preview *p, const struct oneid_graph *g)
{
    show_side(out, people_is_unlink(p) ? "STAYS" : "THE OLD OWNER KEEPS", p, false);
    show_side(out, people_is_unlink(p) ? "\nLEAVES" : "TO BE ERASED", p, true);
    if (people_is_unlink(p))
        show_doubts(out, p, g);
    else if (p->stays)
        show_freed(out, g);
    show_gifts(out, p);
    if (p->closed_orders > 0)
        (void)fprintf(out,
                      "\nCLOSED MONTHS\n  Orders whose entries change: %" PRIu64
                      ". Save the reports of their months first.\n",
                      p->closed_orders);
    if (p->n_lost_withdrawals > 0)
        show_lost_withdrawals(out, p);
    show_coupons(out, "USED COUPONS THAT PART FROM THEIR ORDERS", p->parted_coupons,
                 p->n_parted_coupons,
                 "They stay used. If such an order is voided later, give a new coupon.");
    show_coupons(
        out, "COUPONS THAT BOTH PEOPLE KEEP", p->shared_coupons, p->n_shared_coupons,
        "Each can use them. Void the order that gave them, or cancel them, for one person.");
}
