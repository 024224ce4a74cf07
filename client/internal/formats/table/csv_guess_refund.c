/* Finds the rows that give money back: a list of refunds, or the returns among a till's sales.
 * Taken for orders, they would replace their sales, or count beside them. */
#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"

#include <base/coded.h>

static bool is_no_id(struct bytes cell)
{
    return cell.len == 0 || csv_cell_is_among(cell, CSV_NO);
}

static bool is_id(struct bytes cell)
{
    return !is_no_id(cell);
}

static bool means(struct bytes cell, enum column_reading reading)
{
    struct csv_reading r = csv_type_of(cell);
    return cell.len > 0 && r.certainty < CSV_UNKNOWN && r.reading == reading;
}

static bool has_word(const struct guess *g, const struct proposal *p, enum column_reading reading)
{
    struct bytes words[WORDS_MAX];
    for (size_t n = guess_words(g, p, words); n-- > 0;) {
        if (means(words[n], reading))
            return true;
    }
    return false;
}

static bool is_named_type(const struct proposal *p)
{
    return csv_cell_mentions(p->name.text, "type|kind|类型|类别|种类|");
}

static bool says_exchange(struct bytes cell)
{
    return csv_cell_is_among(cell, "换货|换货单|销售换货|零售换货|exchange|");
}

/* Does a till book them like returns, with their sale and with lines? */
static bool books_exchanges(struct guess *g, const struct proposal *type,
                            const struct proposal *sale)
{
    bool has_sale = false;
    for (size_t r = 0; r < g->n_rows; r++)
        has_sale |= says_exchange(guess_cell(g, r, type)) && is_id(guess_cell(g, r, sale));
    return has_sale &&
           (guess_find_role(g, COLUMN_LINE, "amount") || guess_find_role(g, COLUMN_LINE, "price"));
}

/* A word that is not known stays off the list, so the import asks for it. */
static void list_types(struct guess *g, struct proposal *p, enum column_reading a,
                       enum column_reading b)
{
    struct bytes words[WORDS_MAX];
    for (size_t i = 0, n = guess_words(g, p, words); i < n; i++) {
        if (says_exchange(words[i]) &&
            (guess_find_role(g, COLUMN_EXCHANGE, NULL) ||
             books_exchanges(g, p, guess_with_role(g, COLUMN_REFUND_OF, NULL))))
            guess_translate(p, words[i], column_role_name(COLUMN_EXCHANGE));
        else if (means(words[i], a) || means(words[i], b))
            guess_translate(p, words[i], column_reading_name(means(words[i], a) ? a : b));
    }
}

/* The order's own status says nothing here: a refund that was made closes its order. */
static void take_refund_status(struct guess *g, struct proposal *p)
{
    if (p && guess_any(g, p, guess_is_status_code)) {
        guess_skip(p, CODED(name_refund_codes,
                            "name the codes of refunds that were not made, as in 'void 4;5'"));
        g->problem =
            CODED(refund_states_coded,
                  "the states of these refunds are codes; export only refunds that were made, "
                  "without that column, or write the mapping yourself");
    } else if (p) {
        guess_void(p, "", CODED(only_made_refunds, "only refunds that were made count"));
    }
}

/* --- a list of refunds --- */

static struct proposal *choose_size(struct guess *g)
{
    struct proposal *p = guess_choose(g, "refund amount", guess_is_number);
    return p ? p : guess_choose(g, "asked refund", guess_is_number);
}

static bool is_empty(struct bytes cell)
{
    return cell.len == 0;
}

static bool is_nothing(struct bytes cell)
{
    decimal_t n;
    return cell.len == 0 || (!csv_cell_number(cell, &(struct notation){0}, &n) && n == 0);
}

static bool is_something(struct bytes cell)
{
    return !is_nothing(cell);
}

/* Orders and people have columns about their refunds too, but not each of them has had one. */
bool guess_lists_refunds(struct guess *g)
{
    const struct proposal *id = guess_choose(g, "refund id", NULL), *size = choose_size(g);
    const struct proposal *time = guess_choose(g, "refund time", guess_is_time);
    const struct proposal *status = guess_choose(g, "refund status", NULL);
    if (id && !guess_any(g, id, is_no_id))
        return true;
    if (!size || !guess_any(g, size, is_something))
        return false;
    bool has_number = guess_order_number(g) || guess_choose(g, "original", NULL);
    bool has_amount = guess_choose(g, "amount", NULL) || guess_choose(g, "line amount", NULL) ||
                      guess_choose(g, "price", NULL);
    bool has_time = guess_choose(g, "time", NULL) || guess_choose(g, "created", NULL);
    bool all_have_times = time && !guess_any(g, time, is_empty);
    bool all_have_sizes = !guess_any(g, size, is_nothing);
    if (has_amount)
        return has_number && time && !has_time;
    return all_have_times || (has_number ? all_have_sizes || !has_time : all_have_sizes && status);
}

static void take_size(struct guess *g)
{
    struct proposal *size = choose_size(g), *amount = guess_with_role(g, COLUMN_FIELD, "amount");
    if (!size || !schema_field_by_name(g->event, bytes_of_str("amount")))
        return;
    if (amount)
        guess_skip(amount, CODED(column_not_of_refund, "it is the order's, not the refund's"));
    size->column = (struct column){.role = COLUMN_FIELD, .target = "amount"};
}

void guess_refunds(struct guess *g)
{
    struct proposal *id = guess_choose(g, "refund id", NULL);
    struct proposal *status = guess_choose(g, "refund status", NULL);
    if (id && !guess_any(g, id, is_no_id)) {
        id->column.role = COLUMN_REFUND;
        id->note =
            CODED(rows_are_refunds,
                  "each row is a refund; unless a status says otherwise, it lowers its order");
    }
    take_size(g);
    take_refund_status(g, status ? status : guess_choose(g, "own status", NULL));
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (!proposal_is_free(p) || !is_named_type(p) ||
            !(has_word(g, p, READING_REFUND) || has_word(g, p, READING_LEAVE_OUT)))
            continue;
        guess_void(p, "",
                   CODED(exchange_refunds_nothing, "an exchange or a repair gives no money back"));
        list_types(g, p, READING_REFUND, READING_LEAVE_OUT);
    }
}

/* --- returns among sales --- */

#define RETURNS_LEFT_OUT                                                                           \
    CODED(returns_left_out,                                                                        \
          "returns are left out; with a column of their sales, they would lower them")

/* An order's 售后类型 is the type of a case that it has had, and not its own. */
static struct proposal *find_type(struct guess *g, const struct proposal *sale)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p) &&
            !csv_cell_mentions(p->name.text, "refund|return|status|退|售后|维权|服务|状态|") &&
            (has_word(g, p, READING_REFUND) || (sale && books_exchanges(g, p, sale))) &&
            (is_named_type(p) || has_word(g, p, READING_STANDS)))
            return p;
    }
    return NULL;
}

/* Does `p` have ids, and only in rows that bring no money? */
static bool marks_returns(struct guess *g, const struct proposal *p, guess_cell_cb is_no_sale)
{
    const struct proposal *amount = guess_amount(g);
    const struct proposal *exchange = guess_with_role(g, COLUMN_EXCHANGE, NULL);
    for (size_t r = 0; p && amount && r < g->n_rows; r++) {
        if (is_id(guess_cell(g, r, p)) && !is_no_sale(guess_cell(g, r, amount)) &&
            is_no_id(guess_cell(g, r, exchange)))
            return false;
    }
    return p && amount && guess_any(g, p, is_id);
}

static bool is_no_income(struct bytes cell)
{
    return is_nothing(cell) || guess_is_negative(cell);
}

/* A payment's bill has the type in its status: SUCCESS or REFUND. */
static struct proposal *take_status_as_type(struct guess *g, const struct proposal *id)
{
    struct proposal *p = guess_choose(g, "status", NULL);
    if (!p || !has_word(g, p, READING_REFUND) || !marks_returns(g, id, is_no_income))
        return NULL;
    for (size_t r = 0; r < g->n_rows; r++) {
        struct bytes cell = guess_cell(g, r, p);
        if (cell.len == 0 || is_id(guess_cell(g, r, id)))
            continue;
        struct csv_reading reading = csv_status_of(cell, false);
        if (reading.certainty < CSV_UNKNOWN && !means(cell, READING_REFUND))
            guess_translate(p, cell, column_reading_name(reading.reading));
    }
    return p;
}

static bool returns_repeat_sales(const struct guess *g, const struct proposal *type)
{
    for (size_t r = 0, judged = 0; r < g->n_rows && judged < JUDGED_CELLS; r++) {
        struct bytes key = guess_cell(g, r, g->key);
        if (key.len == 0 || !means(guess_cell(g, r, type), READING_REFUND))
            continue;
        judged++;
        for (size_t k = 0; k < g->n_rows; k++) {
            if (bytes_equal(key, guess_cell(g, k, g->key)) &&
                means(guess_cell(g, k, type), READING_STANDS))
                return true;
        }
    }
    return false;
}

bool guess_returns(struct guess *g)
{
    struct proposal *id = guess_choose(g, "refund id", NULL);
    struct proposal *sale = guess_choose(g, "original", NULL), *type = find_type(g, sale);
    if (g->daily) { /* such a number does not tell which sale is meant, so the check asks */
        if ((sale && guess_any(g, sale, is_id)) || (id && guess_any(g, id, is_id)))
            return true;
        sale = id = NULL;
    }
    type = type ? type : take_status_as_type(g, id);
    if (!type && !marks_returns(g, sale, guess_is_negative)) {
        if (sale)
            sale->note =
                CODED(maybe_refund_of, "write refund_of if the rows that have it are returns");
        return false;
    }
    bool repeats = !sale && !id && !g->daily && returns_repeat_sales(g, type);
    if (sale) {
        sale->column.role = COLUMN_REFUND_OF;
        sale->note = CODED(return_lowers_sale, "a return lowers the sale that it names");
    } else if (id) {
        id->column.role = COLUMN_REFUND;
    } else if (repeats) {
        guess_join(
            g, (struct join){"returned sale", {g->key}, {.role = COLUMN_REFUND_OF, .target = ""}});
    }
    if (type) {
        guess_void(type, "",
                   sale || id || repeats ? CODED(return_is_no_order, "a return is no order")
                                         : RETURNS_LEFT_OUT);
        list_types(g, type, READING_STANDS, READING_REFUND);
    }
    if (!sale && !id && !repeats)
        return true;
    if (guess_amount(g))
        guess_take(g, "refund amount", guess_is_number, COLUMN_REFUND_AMOUNT, "");
    if (id && !sale)
        take_refund_status(g, guess_choose(g, "refund status", NULL));
    return true;
}
