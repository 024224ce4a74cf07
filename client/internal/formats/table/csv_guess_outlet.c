/* Finds where and by whom an order was sold: its fields shop, channel and guide. Lists of members
 * have such columns too, so they never make a file one of orders. There they are the traits store
 * and guide. Scopes read those, so a sale in another store must not change them. */
#include "csv_cell.h"
#include "csv_guess.h"

#include <base/coded.h>

#include <limits.h>

bool guess_is_outlet(const struct schema_event *e, const struct schema_field *f)
{
    return guess_is_order(e) && f->type == FIELD_ENUM &&
           csv_cell_is_among(bytes_of_str(f->name), "shop|channel|guide|");
}

static bool may_be_home(const struct proposal *p)
{
    return csv_cell_mentions(p->name.text, "所属|归属|");
}

/* 0: it is something else, such as the member's own shop. Reports read better with names than with
 * codes, unless a table names the codes. */
static int rank_column(const struct guess *g, const struct proposal *p,
                       const struct schema_field *f, bool has_table)
{
    const char *field = f->name;
    bool is_channel = strcmp(field, "channel") == 0;
    bool is_sales_channel = is_channel && csv_name_means(&p->name, "sales channel");
    if (!(proposal_is_free(p) || (is_channel && p->column.role == COLUMN_SOURCE)) || p->name.bare ||
        !(is_sales_channel || csv_name_means(&p->name, field)) ||
        guess_fit(g, guess_place(g, p), NULL) == FIT_EMPTY)
        return 0;
    if (csv_name_is(&p->name, field))
        return 8;
    return 1 + 4 * !may_be_home(p) + is_sales_channel +
           (has_table && guess_prefers_code(f, p)
                ? 3
                : 2 * !csv_cell_mentions(p->name.text, "id|no|code|号|码|来源|source|"));
}

/* NULL: no column fits. */
static struct proposal *choose_outlet(struct guess *g, const struct schema_field *f, bool has_table)
{
    struct proposal *best = NULL;
    int best_rank = 0;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        int rank = rank_column(g, p, f, has_table);
        best = rank > best_rank ? p : best;
        best_rank = rank > best_rank ? rank : best_rank;
    }
    return best;
}

const struct proposal *guess_shop(struct guess *g)
{
    const struct schema_field *f = schema_field_by_name(g->event, bytes_of_str("shop"));
    if (guess_find_role(g, COLUMN_FIELD, "shop")) /* the schema's key has it */
        return NULL;
    const struct proposal *p =
        choose_outlet(g, f ? f : &(struct schema_field){.name = "shop"}, true);
    return p && !may_be_home(p) ? p : NULL;
}

static void take_outlet(struct guess *g, const struct schema_field *f)
{
    const char *field = f->name;
    const struct column column = {.role = COLUMN_FIELD, .target = field};
    struct proposal *best = choose_outlet(g, f, true);
    if (!best)
        return;
    /* One number in two shops is two orders, and the first pass stops for that. */
    if (g->key && strcmp(field, "shop") != 0 && guess_varies_in_order(g, best)) {
        best->note =
            CODED(differs_within_orders,
                  "it differs within orders; for reports, declare it among the schema's lines");
    } else if (best->column.role == COLUMN_SOURCE) {
        guess_join(g, (struct join){"channel of the order", {best}, column});
    } else if (!may_be_home(best) && best != choose_outlet(g, f, false)) {
        best->column = column;
        best->note =
            CODED(code_for_table, "codes, for the table; if earlier orders have names, map "
                                  "the names instead, or reports show each twice");
    } else {
        best->column = column;
        best->note = may_be_home(best) ? CODED(maybe_of_member,
                                               "skip it if it is the member's, and not the order's")
                                       : NULL;
    }
}

/* A version with only a shop would wipe its order's amount. */
static bool has_content(const struct guess *g)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p != g->key && (p->column.role == COLUMN_FIELD || p->column.role == COLUMN_LINE))
            return true;
    }
    return false;
}

void guess_outlets(struct guess *g)
{
    const struct schema_event *e = g->event;
    if (g->is_of_refunds || (g->key && !has_content(g)))
        return;
    for (const struct schema_field *f = e->fields; f < e->fields + e->n_fields; f++) {
        if (guess_is_outlet(e, f) && !guess_find_role(g, COLUMN_FIELD, f->name) &&
            !guess_find_role(g, COLUMN_LINE, f->name))
            take_outlet(g, f);
    }
}

static bool is_home(const struct schema_trait *t)
{
    return (t->type == TRAIT_ENUM || t->type == TRAIT_STRING) &&
           csv_cell_is_among(bytes_of_str(t->name), "store|guide|");
}

void guess_free_homes(struct guess *g)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.trait && is_home(p->column.trait))
            p->column = (struct column){.target = ""};
    }
}

/* 0: it is something else. Accounts are named by codes, and two guides may share a name. */
static int rank_home(const struct proposal *p, const char *trait)
{
    /* The later ones say more about today. */
    static const char *const TIES[] = {"", "注册", "开卡", "绑定", "所属", "归属", "专属"};
    int rank = 0;
    for (size_t i = 0; i < sizeof TIES / sizeof *TIES; i++) {
        struct bytes rest = bytes_of_str(p->name.text);
        struct csv_name name;
        if (i > 0 && !csv_cell_take(&rest, TIES[i]))
            continue;
        csv_name_read(rest, &name);
        if (csv_name_means(&name, trait))
            rank = 1 + 2 * (int)i + csv_cell_mentions(name.text, "id|no|code|号|码|");
    }
    return csv_name_is(&p->name, trait) ? INT_MAX : csv_name_is(&p->name, "location") ? 0 : rank;
}

void guess_homes(struct guess *g)
{
    const struct schema *s = g->schema;
    for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++) {
        struct proposal *best = NULL;
        int best_rank = 0;
        for (struct proposal *p = g->columns; is_home(t) && p < g->columns + g->n_columns; p++) {
            int rank = proposal_is_free(p) ? rank_home(p, t->name) : 0;
            if (rank > best_rank && guess_fit(g, guess_place(g, p), NULL) != FIT_EMPTY) {
                best = p;
                best_rank = rank;
            }
        }
        if (best)
            best->column = (struct column){.role = COLUMN_TRAIT, .target = t->name, .trait = t};
    }
}
