/* Tells a ledger, whose rows change a counter, from a list of people with their totals. */
#include "csv_cell.h"
#include "csv_guess.h"

#include <base/coded.h>

static bool is_total(const struct proposal *p)
{
    return csv_cell_mentions(p->name.text,
                             "balance|after|total|余额|剩余|结余|当前|可用|累计|后|前|");
}

/* The column that has the counter's name, and no word for a total. */
static struct proposal *find_change(struct guess *g)
{
    struct proposal *p = guess_with_role(g, COLUMN_ADD, NULL);
    for (size_t i = 0; !p && i < g->n_columns; i++) {
        if (g->columns[i].column.role == COLUMN_BALANCE && !is_total(&g->columns[i]))
            p = &g->columns[i];
    }
    return p;
}

/* 变动类型 or 变动后积分. A list of people may say when they were last changed, and by whom. */
static bool speaks_of_changes(const struct guess *g)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        if (csv_cell_mentions(g->columns[i].name.text,
                              "变动类型|变动原因|变动方式|变动前|变动后|收支|变更后积分|"
                              "changetype|changereason|balanceafter|pointsafter|runningbalance|"))
            return true;
    }
    return false;
}

/* Daily lists of totals repeat their people too, but have one column for the counter. */
static bool has_running_total(struct guess *g, const struct proposal *change)
{
    const struct proposal *person = guess_with_role(g, COLUMN_ID, NULL);
    bool has_total = false;
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++)
        has_total |= p != change &&
                     (p->column.trait == change->column.trait || csv_name_is(&p->name, "balance"));
    return person && guess_repeats(g, guess_place(g, person)) &&
           (has_total || guess_any(g, change, guess_is_negative));
}

static bool is_spending(struct bytes cell)
{
    char word[64] = "";
    for (size_t i = 0; i < cell.len && i + 1 < sizeof word; i++)
        word[i] = (char)csv_cell_lower(cell.data[i]);
    return csv_cell_mentions(word, "redeem|redemption|spend|spent|expir|debit|deduct|"
                                   "兑换|扣|抵|减少|消耗|使用|过期|支出|清零|");
}

/* Then a column says which changes are spends, and all would be added. */
static bool lacks_signs(const struct guess *g, const struct proposal *change)
{
    if (guess_any(g, change, guess_is_negative))
        return false;
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        struct bytes words[WORDS_MAX];
        for (size_t n = proposal_is_free(p) ? guess_words(g, p, words) : 0; n-- > 0;) {
            if (is_spending(words[n]))
                return true;
        }
    }
    return false;
}

bool guess_ledger(struct guess *g)
{
    struct proposal *change = find_change(g), *time = guess_choose(g, "change time", guess_is_time);
    bool is_change_time = time != NULL;
    time = time ? time : guess_choose(g, "time", guess_is_time);
    time = time ? time : guess_choose(g, "created", guess_is_time);
    if (!change || !time || guess_find_role(g, COLUMN_EVENT, NULL) ||
        (!is_change_time && (guess_choose(g, "amount", NULL) || guess_choose(g, "sku", NULL))) ||
        !(speaks_of_changes(g) || has_running_total(g, change) ||
          (is_change_time && change->column.role == COLUMN_ADD)))
        return false;
    change->column.role = COLUMN_ADD;
    change->note =
        CODED(rows_are_changes, "each row is a change; do not import the totals as well");
    time->column.role = COLUMN_TIME;
    g->has_time = g->has_events = true;
    if (lacks_signs(g, change))
        g->problem =
            CODED(spends_lack_sign,
                  "some of these changes are spends, but none is negative; export them with "
                  "their signs, or write the mapping yourself");
    return true;
}
