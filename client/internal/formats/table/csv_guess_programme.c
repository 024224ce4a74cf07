/* Finds the columns of a loyalty programme, but for consents. */
#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"

#include <base/coded.h>
#include <proto/issued.h>

#include <ctype.h>

/* The first free column with one of these names. NULL: none. */
static struct proposal *find_named(struct guess *g, const char *names)
{
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p) &&
            (csv_cell_is_among(bytes_of_str(p->name.text), names) ||
             csv_cell_is_among(bytes_of_str(p->name.text + p->name.bare), names)))
            return p;
    }
    return NULL;
}

/* --- shops --- */

static bool has_cell(const struct guess *g, const struct proposal *p, struct bytes cell)
{
    for (size_t r = 0; cell.len > 0 && r < g->n_rows; r++) {
        if (bytes_equal(g->rows[r][guess_place(g, p)], cell))
            return true;
    }
    return false;
}

/* A member's home shop need not have made the sale. Of a shop's name and its code, the key's
 * default tells which one the cluster knows. */
static int rank_scope(const struct guess *g, const struct proposal *p,
                      const struct schema_key_scope *s)
{
    if (!proposal_is_free(p) || !csv_name_means(&p->name, s->field->name) ||
        guess_fit(g, guess_place(g, p), NULL) == FIT_EMPTY)
        return 0;
    bool is_home = p->name.bare || csv_cell_mentions(p->name.text, "所属|归属|");
    return 1 + 4 * !is_home + 2 * has_cell(g, p, s->fallback) +
           csv_name_is(&p->name, s->field->name);
}

void guess_scopes(struct guess *g)
{
    for (size_t k = 0; k < g->event->n_scopes; k++) {
        const struct schema_key_scope *s = &g->event->scopes[k];
        struct proposal *best = NULL;
        int best_rank = 0;
        for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
            int rank = rank_scope(g, p, s);
            best = rank > best_rank ? p : best;
            best_rank = rank > best_rank ? rank : best_rank;
        }
        if (!best)
            continue;
        best->column = (struct column){.role = COLUMN_FIELD, .target = s->field->name};
        best->note = CODED(column_is_key_part, "a part of the key: all files must spell it alike");
        g->scopes[g->n_scopes++] = guess_place(g, best);
    }
}

bool guess_changes_scope(const struct guess *g, size_t row)
{
    for (size_t k = 0; k < g->n_scopes; k++) {
        struct bytes own = g->rows[row][g->scopes[k]];
        if (own.len > 0 && !bytes_equal(own, g->rows[row - 1][g->scopes[k]]))
            return true;
    }
    return false;
}

/* --- orders --- */

static struct proposal *find_charge(struct guess *g, const struct schema_field *f)
{
    static const char SHIPPING[] =
        "shipping|shippingfee|shippingcost|shippingamount|shippingtotal|totalshipping|"
        "ordershipping|ordershippingamount|freight|postage|delivery|deliveryfee|运费|邮费|快递费|"
        "配送费|运费金额|订单运费|应付邮费|";
    static const char TAX[] = "tax|taxes|vat|salestax|taxamount|taxtotal|totaltax|ordertax|"
                              "ordertotaltaxamount|税费|税额|税金|";
    struct proposal *p = guess_with_role(g, COLUMN_FIELD, f->name);
    struct csv_name name;
    csv_name_read(bytes_of_str(f->name), &name);
    if (!p && csv_cell_is_among(bytes_of_str(name.text), SHIPPING))
        p = find_named(g, SHIPPING);
    if (!p && csv_cell_is_among(bytes_of_str(name.text), TAX))
        p = find_named(g, TAX);
    return p;
}

static void take_charge(struct guess *g, const struct schema_field *f)
{
    struct proposal *p = find_charge(g, f);
    if (!p)
        return;
    if (guess_fit(g, guess_place(g, p), guess_is_number) == FIT_BADLY) {
        guess_skip(p, NULL);
    } else if (g->is_of_refunds || !guess_find_role(g, COLUMN_FIELD, "amount") ||
               guess_varies_in_order(g, p)) {
        guess_skip(p,
                   CODED(maybe_charge,
                         "a charge? write field NAME if it is a part of the row's whole amount"));
    } else {
        p->column = (struct column){.role = COLUMN_FIELD, .target = f->name};
        p->note = CODED(column_is_charge, "a charge: the order's amount must include it");
    }
}

/* An order may also name an exchange that it has had. Then none of its lines is negative. */
static bool has_leaving_line(const struct guess *g, const struct proposal *id)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        for (size_t r = 0; g->columns[i].column.role == COLUMN_LINE && r < g->n_rows; r++) {
            if (g->rows[r][guess_place(g, id)].len > 0 && guess_is_negative(g->rows[r][i]))
                return true;
        }
    }
    return false;
}

static bool is_no_count(struct bytes cell)
{
    (void)csv_cell_take_last(&cell, ".0");
    for (size_t i = 0; i < cell.len; i++) {
        if (cell.data[i] < '0' || cell.data[i] > '9')
            return true;
    }
    return false;
}

static bool is_declared(const struct guess *g, enum column_role role)
{
    return schema_any_field_by_name(g->event, bytes_of_str(column_role_name(role))) != NULL;
}

void guess_order_details(struct guess *g)
{
    for (size_t i = 0; i < g->event->n_fields; i++) {
        if (g->event->fields[i].is_charge)
            take_charge(g, &g->event->fields[i]);
    }
    struct proposal *p = find_named(
        g, "exchange|exchangeid|exchangeno|exchangenumber|换货单号|换货编号|换货单编号|");
    if (p && !is_declared(g, COLUMN_EXCHANGE) && has_leaving_line(g, p)) {
        p->column.role = COLUMN_EXCHANGE;
        p->note =
            CODED(exchange_line_signs, "negative lines leave the order, and positive ones arrive");
    }
    p = find_named(g, "seq|version|revision|orderversion|版本|版本号|订单版本|");
    if (p && !is_declared(g, COLUMN_SEQ) && guess_find_role(g, COLUMN_UPDATED, NULL) &&
        !guess_any(g, p, is_no_count) &&
        !(guess_find_role(g, COLUMN_LINE, NULL) && guess_varies_in_order(g, p)))
        p->column.role = COLUMN_SEQ;
}

/* --- points and birthdays --- */

/* A list of refunds may repeat the spend of the whole order. */
static void take_spend(struct guess *g, struct proposal *p, const struct schema_trait *t)
{
    const struct proposal *added = guess_with_role(g, COLUMN_ADD, t->name);
    if (g->is_restricted) {
        p->note = CODED(spend_restricted,
                        "not deducted, as that needs a source or an account without restrictions");
    } else if (g->is_of_refunds) {
        p->note =
            CODED(maybe_refunded_spend, "write spend NAME if the refund gives these points back");
    } else if (added && csv_cell_mentions(added->name.text, "change|变动|")) {
        p->note =
            CODED(spend_maybe_included,
                  "not deducted, as the change of points may include them; if not: spend NAME");
    } else if (g->key && guess_varies_in_order(g, p)) {
        p->note =
            CODED(spend_rows_differ,
                  "not deducted, as an order's rows differ; spend NAME needs the order's total");
    } else if (guess_find_role(g, COLUMN_SPEND, t->name)) {
        p->note = CODED(column_target_taken, "an earlier column goes to the same place");
    } else {
        p->column = (struct column){.role = COLUMN_SPEND, .target = t->name, .trait = t};
        p->note = CODED(spend_deducted, "deducted, unless an opening balance is newer");
    }
}

/* It begins with a number of 20 digits, and may list more. */
static bool has_coupon_number(struct bytes cell)
{
    size_t n = 0;
    while (n < cell.len && cell.data[n] >= '0' && cell.data[n] <= '9')
        n++;
    return n == ISSUED_NUMBER_LEN && (n == cell.len || !isalpha(cell.data[n]));
}

/* A sale without a coupon may have a filler. */
static bool is_coupon_or_none(struct bytes cell)
{
    return has_coupon_number(cell) || csv_cell_is(cell, "0") || csv_cell_is_no_value(cell);
}

static void take_coupons(struct guess *g)
{
    struct proposal *p = find_named(g, "券号|优惠券号|券码|核销码|");
    if (p && guess_any(g, p, has_coupon_number) &&
        guess_fit(g, guess_place(g, p), is_coupon_or_none) == FIT_WELL)
        p->column.role = COLUMN_COUPONS;
}

void guess_spends(struct guess *g)
{
    const struct schema *s = g->schema;
    if (s->needs_coupons && g->key && !g->is_restricted && !g->is_of_refunds)
        take_coupons(g);
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++) {
            if (t->type == TRAIT_COUNTER && proposal_is_free(p) &&
                csv_name_is_spend(&p->name, t->name) &&
                guess_fit(g, guess_place(g, p), guess_is_number) != FIT_BADLY)
                take_spend(g, p, t);
        }
    }
}

static const char EXPIRY[] = "expir|lastday|validuntil|到期|过期|失效|有效期|清零|";

/* A card expires too, so in a list of people the name must speak of points. */
static bool is_of_expiry(const struct guess *g, const struct proposal *p, const char *counter)
{
    const char *name = p->name.text;
    if (!proposal_is_free(p) || !csv_cell_mentions(name, EXPIRY) ||
        csv_cell_mentions(name, "start|from|开始|起|"))
        return false;
    return strstr(name, counter) || csv_cell_mentions(name, "point|积分|") ||
           csv_name_is(&p->name, "last_day") ||
           (g->has_events && !g->event && !p->name.bare && !csv_cell_mentions(name, "card|卡|"));
}

/* Beside 即将过期积分, the date is that of a part of the balance. */
static void take_last_day(struct guess *g, const char *counter)
{
    struct proposal *day = NULL;
    bool is_of_part = false;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (!is_of_expiry(g, p, counter))
            continue;
        bool is_amount = csv_cell_mentions(p->name.text, "expiring|expired|期积分|") &&
                         !csv_cell_mentions(p->name.text, "date|日|时间|");
        is_of_part |= csv_cell_mentions(p->name.text, "next|soon|expiring|将|最近|最早|") ||
                      (is_amount && !csv_cell_mentions(p->name.text, "expired|已|"));
        if (!day && !is_amount && guess_any(g, p, guess_is_time))
            day = p;
    }
    if (day && is_of_part)
        day->note =
            CODED(maybe_last_day, "write last_day if all of the row's points end on this day");
    else if (day)
        day->column.role = COLUMN_LAST_DAY;
}

static bool names_calendar(struct bytes cell)
{
    enum csv_answer answer = csv_answer_of(COLUMN_CALENDAR, cell);
    return (answer == CSV_ANSWER_YES || answer == CSV_ANSWER_NO) && cell.data[0] >= 0x80;
}

static struct proposal *find_calendar(struct guess *g)
{
    struct proposal *p = find_named(g, "calendar|calendartype|birthcalendar|birthdaycalendar|"
                                       "birthdaytype|生日类型|生日类别|生日历法|历法|");
    for (size_t i = 0; !p && i < g->n_columns; i++) {
        if (proposal_is_free(&g->columns[i]) && guess_fit(g, i, names_calendar) == FIT_WELL)
            p = &g->columns[i];
    }
    if (p)
        return p;
    struct bytes words[WORDS_MAX];
    p = find_named(g, "lunar|islunar|是否农历|是否阴历|是否农历生日|");
    for (size_t i = 0, n = p ? guess_words(g, p, words) : 0; i < n; i++) {
        if (csv_cell_is_among(words[i], CSV_YES CSV_NO))
            guess_translate(p, words[i], csv_cell_is_among(words[i], CSV_YES) ? "lunar" : "solar");
    }
    return p;
}

static void take_calendar(struct guess *g, const struct proposal *birth)
{
    struct proposal *p = find_calendar(g);
    struct bytes head = g->head->cells[guess_place(g, birth)];
    if (p)
        p->column = (struct column){.role = COLUMN_CALENDAR, .target = birth->column.target};
    else if (guess_head_mentions(head, "lunar|农历|阴历|") &&
             !guess_head_mentions(head, "solar|公历|阳历|"))
        g->lunar_trait = birth->column.target;
}

/* Beside another column of birthdays, it would be the same day once more. */
static void take_lunar_birthday(struct guess *g, const struct schema_trait *t)
{
    struct proposal *p =
        find_named(g, "lunarbirthday|农历生日|阴历生日|农历出生日期|阴历出生日期|");
    struct csv_name name;
    csv_name_read(bytes_of_str(t->name), &name);
    if (!p || !csv_name_means(&name, "birth") || guess_find_role(g, COLUMN_TRAIT, t->name))
        return;
    p->column = (struct column){.role = COLUMN_TRAIT, .target = t->name, .trait = t};
    take_calendar(g, p);
}

void guess_companions(struct guess *g)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        const struct schema_trait *t = p->column.trait;
        if (t && t->expires.months > 0 && p->column.role != COLUMN_SPEND &&
            !guess_find_role(g, COLUMN_LAST_DAY, NULL))
            take_last_day(g, t->name);
        if (t && t->type == TRAIT_DATE && csv_name_means(&p->name, "birth"))
            take_calendar(g, p);
    }
    for (size_t i = 0; i < g->schema->n_traits; i++) {
        if (g->schema->traits[i].is_birthday)
            take_lunar_birthday(g, &g->schema->traits[i]);
    }
}
