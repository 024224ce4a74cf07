/* Finds the refunds that an export shows in its orders' own rows, by a sum or by a state. */
#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"
#include "csv_status.h"

#include <base/coded.h>
#include <formats/csv_look.h>

static bool has_priced_lines(const struct guess *g)
{
    return guess_find_role(g, COLUMN_LINE, "amount") || guess_find_role(g, COLUMN_LINE, "price");
}

static bool names_item(const struct proposal *p)
{
    return csv_cell_mentions(p->name.text, "item|line|product|商品|明细|宝贝|子订单|");
}

/* An order's own cell stands in its first row, or alike in all of them. */
static bool differs_by_line(const struct guess *g, const struct proposal *p)
{
    for (size_t first = 0, end; first < g->n_rows; first = end) {
        end = guess_order_end(g, first);
        for (size_t r = first + 1; r < end; r++) {
            struct bytes cell = guess_cell(g, r, p);
            if (cell.len > 0 && guess_cell(g, r, g->key).len > 0 &&
                !csv_cell_is_same_number(cell, guess_cell(g, first, p), &(struct notation){0}))
                return true;
        }
    }
    return false;
}

/* Does a sum that is not its line's own amount stand in two rows of an order? */
static bool is_repeated(struct guess *g, const struct proposal *size)
{
    const struct proposal *own = guess_with_role(g, COLUMN_LINE, "amount");
    for (size_t first = 0, end; first < g->n_rows; first = end) {
        end = guess_order_end(g, first);
        wide_t back = guess_number(g, first, size);
        if (end - first > 1 && back != 0 && back == guess_number(g, first + 1, size) &&
            (back != guess_number(g, first, own) || back != guess_number(g, first + 1, own)))
            return true;
    }
    return false;
}

static bool is_of_lines(struct guess *g, const struct proposal *p)
{
    if (!guess_find_role(g, COLUMN_LINE, NULL) || g->has_changes)
        return false;
    return names_item(p) || differs_by_line(g, p) ||
           (!guess_find_role(g, COLUMN_FIELD, "amount") && !is_repeated(g, p));
}

/* --- sums --- */

/* The most that an order can have cost: its goods before any discount, and its fees. 0: the file
 * does not say. */
static wide_t ceiling_of(struct guess *g, size_t first, size_t end, const struct proposal *amount)
{
    const struct proposal *price = guess_with_role(g, COLUMN_LINE, "price");
    const struct proposal *qty = guess_with_role(g, COLUMN_LINE, "qty");
    wide_t goods = 0, fees = 0;
    for (size_t r = first; r < end; r++)
        goods += guess_worth(g, r, price, qty);
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        wide_t own = p->column.role == COLUMN_LINE || amount->column.role == COLUMN_LINE
                         ? guess_sum(g, first, end, p)
                         : guess_number(g, first, p);
        if (own <= 0 || p == amount)
            continue;
        if (guess_is_fee(p))
            fees += own;
        else if (own > goods && !csv_cell_mentions(p->name.text, "net|paid|actual|实|") &&
                 (csv_name_means(&p->name, "amount") || csv_name_means(&p->name, "line amount")))
            goods = own;
    }
    return goods > 0 ? goods + fees : 0;
}

enum amount { GROSS, NET, UNCLEAR };

/* Has the amount lost its refunds already? Taobao's and 实收 may have. It has not if the two
 * together are more than the order can have cost. Taobao's has if they are not. */
static enum amount judge_amount(struct guess *g, const struct proposal *amount,
                                const struct proposal *size, bool is_by_line)
{
    size_t refunded = 0, above = 0, plain = 0;
    bool has_ceiling = true, knows_cost = false;
    for (size_t first = 0, end; first < g->n_rows; first = end) {
        end = guess_order_end(g, first);
        bool adds_up = amount->column.role == COLUMN_LINE && !g->has_head_rows;
        wide_t paid = guess_sum(g, first, adds_up ? end : first + 1, amount);
        wide_t back = guess_sum(g, first, is_by_line ? end : first + 1, size);
        back = back < 0 ? -back : back;
        if (back > 0 && back > paid && guess_cell(g, first, amount).len > 0)
            return amount->name.is_net || guess_is_from(g, "tmall") ? NET : UNCLEAR;
        if ((back > 0 ? refunded++ : plain++) >= JUDGED_CELLS)
            continue;
        wide_t most = ceiling_of(g, first, end, amount);
        bool exceeds = most > 0 && paid + back > most && !guess_is_about(paid + back, most, 1);
        knows_cost |= most > 0;
        above += exceeds && back > 0;
        has_ceiling &= !exceeds || back > 0;
    }
    refunded = refunded < JUDGED_CELLS ? refunded : JUDGED_CELLS;
    bool is_gross = has_ceiling && above > 0 && 2 * above >= refunded;
    if (amount->name.is_net || (!is_gross && guess_is_from(g, "tmall")))
        return amount->name.is_net || knows_cost ? NET : UNCLEAR;
    return !is_gross && csv_cell_mentions(amount->name.text, "net|实收|") ? UNCLEAR : GROSS;
}

static const char NO_REFUND[] = "无退款申请|无退款|未退款|";

static bool is_no_amount(struct bytes cell)
{
    return cell.len > 0 && !guess_is_number(cell) && !csv_cell_is_no_value(cell) &&
           !csv_cell_is_among(cell, NO_REFUND);
}

static bool says_made(struct bytes cell)
{
    struct csv_reading said = csv_status_of(cell, true);
    return cell.len > 0 && !csv_cell_is_among(cell, CSV_NO) && said.certainty < CSV_UNKNOWN &&
           said.reading == READING_STANDS;
}

/* Beside the state of a refund, a plain 退款金额 may be what was only asked for. If just the
 * refunds that were made have one, the states get a list, so a later file asks about a new one. */
static bool list_states(struct guess *g, const struct proposal *size, struct proposal *state)
{
    struct bytes words[WORDS_MAX];
    size_t n = guess_words(g, state, words);
    for (size_t r = 0; n > 0 && r < g->n_rows; r++) {
        if (says_made(guess_cell(g, r, state)) != (guess_number(g, r, size) != 0))
            return false;
    }
    for (size_t i = 0; i < n; i++) {
        if (!csv_cell_is_no_value(words[i]) &&
            csv_status_of(words[i], true).certainty >= CSV_UNKNOWN)
            return false;
    }
    for (size_t i = 0; i < n; i++) {
        guess_void(state, "", NULL);
        guess_translate(state, words[i], column_reading_name(READING_STANDS));
    }
    return n > 0;
}

static void take_size(struct guess *g, struct proposal *size, struct proposal *state)
{
    const struct proposal *amount = guess_amount(g);
    bool is_by_line = is_of_lines(g, size);
    bool is_paid_back = !state || csv_cell_mentions(size->name.text, "refunded|已退|实退|");
    enum amount kind = amount ? judge_amount(g, amount, size, is_by_line) : UNCLEAR;
    /* A list of the same refunds would lower a net amount once more. */
    if (kind == NET && (amount->column.role == COLUMN_LINE) == is_by_line &&
        !guess_any(g, size, is_no_amount) && !(!is_by_line && differs_by_line(g, size)) &&
        guess_restate_amount(g, size, 1)) {
        amount = guess_amount(g);
        kind = GROSS;
        is_paid_back = true;
        if (state)
            state->is_accepted = true;
    }
    if (kind == GROSS &&
        (is_by_line || (amount->column.role == COLUMN_FIELD && !differs_by_line(g, size))) &&
        !guess_any(g, size, is_no_amount) && (is_paid_back || list_states(g, size, state))) {
        size->column.role = is_by_line ? COLUMN_LINE_REFUNDED : COLUMN_REFUNDED;
        size->note = CODED(refund_subtracted,
                           "it is subtracted; skip it if the refunds also come by themselves");
        for (size_t r = 0; r < g->n_rows; r++) {
            if (csv_cell_is_among(guess_cell(g, r, size), NO_REFUND))
                guess_translate(size, guess_cell(g, r, size), "\"\"");
        }
        return;
    }
    size->note = CODED(refund_not_subtracted,
                       "not subtracted; write refunded if the order's amount still includes it");
    if (kind == NET && state)
        size->is_accepted = state->is_accepted = true;
}

/* --- states --- */

static bool says_refunded(struct bytes cell)
{
    struct csv_reading said = csv_status_of(cell, false);
    return said.certainty < CSV_UNKNOWN && said.reading == READING_VOID &&
           csv_look_sense(cell, false) == CSV_SENSE_REFUND;
}

/* An order that has a total of its own cannot lose a line. Another would only look corrected, and
 * its points would stay in an opening balance. */
static bool may_refund_lines(struct guess *g, const struct proposal *state)
{
    if (!has_priced_lines(g) || !is_of_lines(g, state))
        return false;
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.role == COLUMN_ADD && p->column.is_per_line)
            return guess_find_role(g, COLUMN_FIELD, "amount");
    }
    return true;
}

static void take_state(struct guess *g, struct proposal *state)
{
    bool refunds_lines = may_refund_lines(g, state);
    const char *reading =
        refunds_lines ? column_role_name(COLUMN_REFUNDED) : column_reading_name(READING_VOID);
    struct bytes words[WORDS_MAX];
    guess_void(state, CSV_REFUNDED, NULL);
    for (size_t i = 0, n = guess_words(g, state, words); i < n && i + 1 < WORDS_MAX; i++) {
        if (says_refunded(words[i]) &&
            (refunds_lines || !csv_status_is_named(CSV_REFUNDED, words[i])))
            guess_translate(state, words[i], reading);
    }
    if (refunds_lines && state->n_values == 0 && (uint8_t)state->name.text[0] >= 0x80)
        guess_translate(state, bytes_of_str("退款成功"), reading); /* for a saved mapping */
    if (state->n_values > 0)
        guess_translate(state, bytes_of_str("*"), column_reading_name(READING_KNOWN));
}

/* Without a state of refunds, a line's own status may say 已退款. */
static void take_line_status(struct guess *g)
{
    struct proposal *p = guess_with_role(g, COLUMN_VOID, "");
    struct bytes words[WORDS_MAX];
    if (!p || p->n_values > 0 || !differs_by_line(g, p) || !may_refund_lines(g, p))
        return;
    for (size_t i = 0, n = guess_words(g, p, words); i < n && i + 1 < WORDS_MAX; i++) {
        if (says_refunded(words[i]))
            guess_translate(p, words[i], column_role_name(COLUMN_REFUNDED));
    }
    if (p->n_values > 0)
        guess_translate(p, bytes_of_str("*"), column_reading_name(READING_KNOWN));
}

/* Of an order's column and a line's, the line's says more. NULL: there is neither. */
static struct proposal *choose(struct guess *g, const char *word)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p) && names_item(p) && csv_name_means(&p->name, word) &&
            has_priced_lines(g) && guess_fit(g, guess_place(g, p), NULL) != FIT_EMPTY)
            return p;
    }
    return guess_choose(g, word, NULL);
}

/* The state of a refund says nothing of its size. Where the file has sizes, there are partial ones,
 * and the order's own status tells the others. */
void guess_refunded(struct guess *g)
{
    struct proposal *size = choose(g, "refund amount"), *state = choose(g, "refund status");
    if (size && guess_fit(g, guess_place(g, size), NULL) != FIT_EMPTY)
        take_size(g, size, state);
    else if (state)
        take_state(g, state);
    else if (size)
        take_size(g, size, NULL);
    else
        take_line_status(g);
}
