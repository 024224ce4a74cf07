/* Finds the rows of one order where its number alone does not tell: numbers that begin again each
 * day, numbers of an order's parts, and a first row that holds the total. An order under another
 * key counts twice, so names and shapes decide before the rows of one file do. */
#include "csv_cell.h"
#include "csv_guess.h"

#include <base/coded.h>
#include <base/hash.h>
#include <formats/csv_look.h>

#include <ctype.h>

enum { COUNTER_DIGITS = 4 }; /* of a day's count of receipts */

/* --- numbers that begin again --- */

/* 17, 0017 or 000017. */
static bool is_count(struct bytes cell)
{
    size_t digits = 0;
    for (size_t i = 0; i < cell.len; i++) {
        if (!isdigit(cell.data[i]))
            return false;
        digits += digits > 0 || cell.data[i] != '0';
    }
    return digits > 0 && digits <= COUNTER_DIGITS;
}

static bool is_no_count(struct bytes cell)
{
    return cell.len > 0 && !is_count(cell);
}

static bool is_padded(struct bytes cell)
{
    return cell.len <= COUNTER_DIGITS && is_count(cell) && cell.data[0] == '0';
}

static bool is_short(struct bytes cell)
{
    return cell.len > 0 && cell.len < RECEIPT_MIN;
}

static bool is_early_count(struct bytes cell)
{
    return cell.len <= 2 && is_count(cell);
}

enum { DAY_SECONDS = 86400 };

static int64_t day_at(const struct guess *g, size_t row, const struct proposal *time)
{
    return csv_look_cell_seconds(guess_cell(g, row, time), &(struct notation){DATES_DMY, 1900, 0}) /
           DAY_SECONDS;
}

static bool is_of_one_day(const struct guess *g, const struct proposal *time)
{
    int64_t day = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        const int64_t own = day_at(g, r, time);
        if (own && day && own != day)
            return false;
        day = own ? own : day;
    }
    return true;
}

/* Do neighbours have one number, shop and till, and times that differ by moments? The till then
 * stamps each line, and the minute would cut its receipts apart. */
static bool stamps_lines(const struct guess *g, const struct proposal *time,
                         const struct proposal *shop, const struct proposal *till)
{
    for (size_t r = 1; r < g->n_rows; r++) {
        struct bytes a = guess_cell(g, r - 1, time), b = guess_cell(g, r, time);
        if (a.len > 0 && b.len > 0 && !bytes_equal(a, b) && !guess_are_apart(a, b) &&
            bytes_equal(guess_cell(g, r - 1, g->key), guess_cell(g, r, g->key)) &&
            bytes_equal(guess_cell(g, r - 1, shop), guess_cell(g, r, shop)) &&
            bytes_equal(guess_cell(g, r - 1, till), guess_cell(g, r, till)))
            return true;
    }
    return false;
}

/* Has one shop or till a number twice on one day? Its tills or shifts then count apart. */
static bool repeats_in_a_day(struct guess *g, const struct proposal *time,
                             const struct proposal *shop, const struct proposal *till)
{
    size_t n = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        uint64_t hash = hash64_seed(guess_cell(g, r, g->key), (uint64_t)day_at(g, r, time));
        hash = hash64_seed(guess_cell(g, r, shop), hash64_seed(guess_cell(g, r, till), hash));
        if (guess_cell(g, r, g->key).len > 0)
            g->pairs[n++] = (struct pair){hash, r};
    }
    guess_sort_pairs(g, n);
    for (const struct pair *p = g->pairs + 1; p < g->pairs + n; p++) {
        if (p->value == p[-1].value &&
            guess_are_apart(guess_cell(g, p[-1].owner, time), guess_cell(g, p->owner, time)))
            return true;
    }
    return false;
}

static bool has_repeats(struct guess *g, const struct proposal *time)
{
    size_t n = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        if (guess_cell(g, r, g->key).len > 0 && guess_cell(g, r, time).len > 0)
            g->pairs[n++] = (struct pair){hash64(guess_cell(g, r, g->key)), r};
    }
    guess_sort_pairs(g, n);
    size_t numbers = 0, repeats = 0;
    for (size_t i = 0; i < n; i++) {
        const struct pair *p = &g->pairs[i];
        if (i == 0 || p->value != p[-1].value)
            numbers++;
        else
            repeats +=
                guess_are_apart(guess_cell(g, p[-1].owner, time), guess_cell(g, p->owner, time));
    }
    return repeats > 1 && 2 * repeats >= numbers; /* returns repeat a few numbers too */
}

/* A return finds its sale only by a plain number, so with such a column only 0017 or repeats count.
 * One day has no repeats, so a shop's low numbers count there. */
static bool begins_again(struct guess *g, const struct proposal *time, bool has_shop)
{
    bool has_counts = !guess_any(g, g->key, is_no_count) && guess_any(g, g->key, is_count);
    bool is_of_till = csv_name_means(&g->key->name, "receipt") &&
                      (has_counts || guess_fit(g, guess_place(g, g->key), is_short) == FIT_WELL);
    if (!is_of_till && !has_counts)
        return false;
    if (has_counts && (guess_any(g, g->key, is_padded) ||
                       ((has_shop || is_of_till) && guess_any(g, g->key, is_early_count) &&
                        is_of_one_day(g, time))))
        return true;
    if (guess_choose(g, "original", NULL) || guess_choose(g, "refund id", NULL) ||
        guess_choose(g, "updated", NULL))
        return has_repeats(g, time);
    return is_of_till || has_repeats(g, time);
}

static struct proposal *find_till(struct guess *g)
{
    static const char NAMES[] = "机号|收银机|收银机号|收银台|款台|款台号|pos|pos号|pos机|pos机号|"
                                "终端号|till|tillno|register|registerno|terminal|";
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p) && csv_cell_is_among(bytes_of_str(p->name.text), NAMES))
            return p;
    }
    return NULL;
}

/* A joined key is empty if one of its parts is. */
static const struct proposal *unless_sparse(const struct guess *g, const struct proposal *p)
{
    for (size_t r = 0; p && r < g->n_rows; r++) {
        if (guess_cell(g, r, g->key).len > 0 && guess_cell(g, r, p).len == 0)
            return NULL;
    }
    return p;
}

static bool has_clock(struct bytes cell)
{
    return cell.len > 0 && guess_is_time(cell) && !guess_is_day(cell);
}

bool guess_daily_key(struct guess *g)
{
    const struct proposal *time = guess_with_role(g, COLUMN_TIME, NULL);
    if (!time || g->is_of_refunds || g->has_changes || !guess_is_order(g->event))
        return true;
    const struct proposal *shop = unless_sparse(g, guess_shop(g));
    const struct proposal *till = unless_sparse(g, find_till(g));
    if (!begins_again(g, time, shop || till))
        return true;
    /* Unless the file names both, only the time of day tells another shop's or till's receipts from
     * these. */
    const bool has_stamps = stamps_lines(g, time, shop, till);
    const bool is_by_minute = !(shop && (till || has_stamps)) && guess_any(g, time, has_clock);
    if (is_by_minute ? has_stamps : repeats_in_a_day(g, time, shop, till))
        return false;
    const struct proposal *parts[] = {shop, till, time};
    struct join join = {.name = "number of the order", .column = g->key->column};
    size_t n = 0;
    for (size_t k = 0; k < sizeof parts / sizeof *parts; k++) {
        if (parts[k]) {
            join.parts[n++] = parts[k];
            g->scopes[g->n_scopes++] = guess_place(g, parts[k]);
        }
    }
    join.column.dated_part = (uint8_t)n;
    join.column.is_by_minute = is_by_minute;
    join.parts[n] = g->key;
    guess_join(g, join);
    g->key->is_part = true;
    g->key->note = CODED(number_is_daily, "it may begin again, so the shop and the time join it");
    /* Without a shop or a time of day, another shop's file would have the same keys. */
    g->daily = shop || till || is_by_minute ? DAILY_UNIQUE : DAILY;
    return true;
}

/* --- numbers of parts --- */

/* How often rows with one value in a column have several keys, and how often they then all repeat
 * the sum of their lines. */
struct grouping {
    size_t cases, fits;
};

static struct grouping group_by(struct guess *g, const struct proposal *key,
                                const struct proposal *by)
{
    const struct proposal *total = guess_with_role(g, COLUMN_FIELD, "amount");
    const struct proposal *own = guess_choose(g, "line amount", guess_is_number);
    const struct proposal *price = guess_choose(g, "price", guess_is_number);
    const struct proposal *qty = own ? NULL : guess_choose(g, "qty", guess_is_number);
    struct grouping found = {0};
    for (size_t first = 0, end; first < g->n_rows; first = end) {
        bool has_parts = false, is_repeated = true;
        wide_t lines = 0, whole = guess_number(g, first, total);
        for (end = first;
             end < g->n_rows && bytes_equal(guess_cell(g, first, by), guess_cell(g, end, by));
             end++) {
            has_parts |= !bytes_equal(guess_cell(g, first, key), guess_cell(g, end, key));
            is_repeated &= guess_number(g, end, total) == whole;
            lines += own ? guess_number(g, end, own) : guess_worth(g, end, price, qty);
        }
        found.cases += has_parts;
        found.fits +=
            has_parts && is_repeated && whole > 0 && guess_is_about(whole, lines, end - first);
    }
    return found;
}

struct proposal *guess_whole_number(struct guess *g, struct proposal *key)
{
    static const char OTHERS[] = "pay|invoice|支付|付款|发票|发货|出库|核销|赠品|活动|批次|";
    bool is_of_parts = csv_name_means(&key->name, "suborder");
    struct proposal *best = key;
    size_t least = SIZE_MAX;
    for (struct proposal *p = g->columns; !g->has_changes && p < g->columns + g->n_columns; p++) {
        uint32_t hints = csv_look_name(g->head->cells[guess_place(g, p)]);
        if (p == key || !proposal_is_free(p) || !(hints & CSV_NAME_KEY) ||
            (hints & CSV_NAME_REFUND) || csv_name_means(&p->name, "suborder") ||
            guess_fit(g, guess_place(g, p), NULL) == FIT_EMPTY)
            continue;
        struct grouping by = group_by(g, key, p);
        bool is_proven = by.fits > 0 && 10 * by.fits >= 9 * by.cases;
        bool is_named = is_of_parts && csv_cell_mentions(p->name.text, "order|订单|原始单|") &&
                        !csv_cell_mentions(p->name.text, OTHERS);
        /* An ERP splits a shop's order, and each of its own orders has a total. */
        size_t faults = 2 * (by.cases - by.fits) + !csv_cell_mentions(p->name.text, "内部|系统|");
        bool is_filled = true;
        for (size_t r = 0; r < g->n_rows; r++)
            is_filled &= guess_cell(g, r, p).len > 0 || guess_cell(g, r, key).len == 0;
        if ((is_proven || is_named) && is_filled && faults < least) {
            best = p;
            least = faults;
        }
    }
    return best;
}

/* --- head rows --- */

/* After a discount on the whole receipt, only the pieces still add up. */
static bool is_sum_of_rest(const struct guess *g, size_t first, size_t end,
                           const struct proposal *p)
{
    wide_t own = guess_number(g, first, p);
    return own != 0 && guess_is_about(2 * own, guess_sum(g, first, end, p), end - first);
}

void guess_head_rows(struct guess *g, const struct schema_event *line)
{
    struct proposal *amount = guess_amount(g);
    const struct proposal *item = guess_item(g), *qty = guess_with_role(g, COLUMN_LINE, "qty");
    if (!amount || !item || g->has_changes || !schema_field_by_name(line, bytes_of_str("amount")))
        return;
    struct grouping heads = {0};
    for (size_t first = 0, end; first < g->n_rows; first = end) {
        end = guess_order_end(g, first);
        if (end - first < 2 || guess_cell(g, first, g->key).len == 0 ||
            guess_sum(g, first + 1, end, amount) == 0)
            continue;
        heads.cases++;
        heads.fits += guess_cell(g, first, item).len == 0 &&
                      guess_cell(g, first + 1, item).len > 0 &&
                      (is_sum_of_rest(g, first, end, amount) || is_sum_of_rest(g, first, end, qty));
    }
    g->has_head_rows = heads.fits > 0 && 10 * heads.fits >= 9 * heads.cases;
    if (g->has_head_rows && !guess_find_role(g, COLUMN_LINE, "amount"))
        amount->column.role = COLUMN_LINE;
}
