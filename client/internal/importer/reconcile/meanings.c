/* Stops for values whose meaning the mapping does not have: unknown statuses, and skipped columns
 * that speak of returns, cancellations or opt-outs. Only rows that count are asked about: a reason
 * for cancelling beside a cancelled order changes nothing. */
#include "reconcile_internal.h"

enum {
    CODE_MAX = 2, /* bytes of a type such as S or 01 */
    KINDS_MAX = 12,
    RARE_MAX = 4,  /* values beside a usual one */
    SALES_MIN = 8, /* fewer differ by chance */
};

static bool is_listed(const struct evidence *c, struct bytes text)
{
    return c->column && column_value_find(c->column, text);
}

/* A list of people has no rows that would count wrongly. */
static bool is_list(const struct reconcile *r)
{
    return !r->has_events && !r->adds && !column_map_has_spend(r->map);
}

/* --- one value --- */

static bool says_sale(struct csv_reading said)
{
    return said.certainty < CSV_UNKNOWN && said.reading == READING_STANDS;
}

static bool is_standing(struct bytes text)
{
    return says_sale(csv_type_of(text)) || says_sale(csv_status_of(text, false));
}

/* The column's name gives a yes or a no its meaning. A list of orders subscribes nobody, so its
 * "accepts marketing: no" changes nothing. */
static enum doubt doubt_flag(const struct reconcile *r, const struct evidence *c, bool is_yes,
                             const struct look *look)
{
    if (look->kind == CSV_KIND_NUMBER && (c->hints & (CSV_NAME_MONEY | CSV_NAME_QUANTITY)) &&
        !(c->hints & CSV_NAME_FLAG))
        return DOUBT_NONE;
    if (c->hints & CSV_NAME_OPT_OUT)
        return is_yes ? DOUBT_OPT_OUT : DOUBT_NONE;
    if (c->hints & CSV_NAME_CONSENT)
        return is_yes || r->has_events ? DOUBT_NONE : DOUBT_OPT_OUT;
    if (c->hints & CSV_NAME_CANCEL)
        return is_yes ? DOUBT_NO_SALE : DOUBT_NONE;
    if (!r->sale && !r->amount)
        return DOUBT_NONE;
    if (c->hints & CSV_NAME_REFUND)
        return is_yes ? DOUBT_REFUND : DOUBT_NONE;
    return (c->hints & CSV_NAME_VALID) && !is_yes ? DOUBT_NO_SALE : DOUBT_NONE;
}

/* Its name says that its values are not about what happened. */
static bool is_beside(const struct evidence *c)
{
    return c->hints & (CSV_NAME_BYWAY | CSV_NAME_REMARK | CSV_NAME_THING | CSV_NAME_SHOP |
                       CSV_NAME_SETTING | CSV_NAME_CONSENT | CSV_NAME_OPT_OUT | CSV_NAME_ACCOUNT);
}

static bool is_named_kind(const struct evidence *c)
{
    return (c->hints & CSV_NAME_TYPE) || ((c->hints & CSV_NAME_KIND) && !is_beside(c));
}

/* A status or a type of the row itself needs a word that says "sale". */
static enum doubt doubt_unknown(const struct evidence *c, struct bytes text,
                                const struct look *look)
{
    bool is_code = look->kind == CSV_KIND_NUMBER || (text.len <= CODE_MAX && text.data[0] < 0x80);
    bool is_status = c->hints & CSV_NAME_STATUS, is_named = is_status || is_named_kind(c);
    if (!c->is_skipped || c->has_more || (c->hints & CSV_NAME_REMARK) ||
        ((c->hints & CSV_NAME_BYWAY) && (is_code || is_status)) ||
        ((c->hints & CSV_NAME_REFUND) && (is_code || !is_named)))
        return DOUBT_NONE;
    if (is_code && is_named)
        return c->hints & (CSV_NAME_MONEY | CSV_NAME_QUANTITY) ? DOUBT_NONE : DOUBT_CODE;
    if ((look->kind != CSV_KIND_WORDS && !(is_named && look->kind == CSV_KIND_CODE)) ||
        is_standing(text))
        return DOUBT_NONE;
    return is_status ? DOUBT_NO_SALE : csv_look_is_harmless(text) ? DOUBT_NONE : DOUBT_WORD;
}

enum doubt meanings_doubt(const struct reconcile *r, const struct evidence *c, struct bytes text,
                          const struct look *look)
{
    bool is_trade = r->sale || r->amount;
    bool is_prose = c->has_more || (c->hints & CSV_NAME_REMARK);
    if (c->may_withdraw && look->kind != CSV_KIND_DAY && look->kind != CSV_KIND_MOMENT &&
        csv_answer_of(COLUMN_OPTOUT, text) == CSV_ANSWER_UNKNOWN)
        return DOUBT_OPT_OUT;
    if ((c->hints & CSV_NAME_THING) || text.len == 0 || is_listed(c, text) ||
        (is_prose && look->kind != CSV_KIND_WORDS && text.data[0] < 0x80))
        return DOUBT_NONE;
    enum csv_sense sense = csv_look_sense(text, is_prose);
    enum doubt doubt = DOUBT_NONE;
    if (!c->is_skipped && !c->is_status) /* a category or a source */
        return is_trade && sense == CSV_SENSE_REFUND ? DOUBT_REFUND : DOUBT_NONE;
    if (sense == CSV_SENSE_OPT_OUT ||
        (sense == CSV_SENSE_CANCEL && (c->hints & (CSV_NAME_CONSENT | CSV_NAME_OPT_OUT))))
        return DOUBT_OPT_OUT;
    if (!is_trade && r->adds && (sense == CSV_SENSE_SPEND || sense == CSV_SENSE_REFUND))
        return DOUBT_SPEND;
    if (!is_trade && r->adds && is_named_kind(c) && !c->has_more && !csv_look_is_earning(text))
        return DOUBT_SPEND;
    if (sense == CSV_SENSE_YES || sense == CSV_SENSE_NO)
        doubt = doubt_flag(r, c, sense == CSV_SENSE_YES, look);
    else if (sense == CSV_SENSE_CANCEL && !(c->hints & CSV_NAME_REFUND))
        doubt = is_trade || (!r->has_events && !r->adds) ? DOUBT_NO_SALE : DOUBT_NONE;
    else if (is_trade && sense == CSV_SENSE_REFUND)
        doubt = DOUBT_REFUND;
    else if (is_trade && sense == CSV_SENSE_EXCHANGE)
        doubt = DOUBT_EXCHANGE;
    else if (is_trade && sense == CSV_SENSE_UNPAID && !(c->hints & CSV_NAME_REFUND))
        doubt = DOUBT_NO_SALE;
    return doubt || !is_trade ? doubt : doubt_unknown(c, text, look);
}

/* A refund closes its order, so the order's own words say nothing against it. */
bool meanings_contradict(enum doubt doubt, const struct order *o)
{
    if (!o->counts || doubt == DOUBT_NONE)
        return false;
    if (o->outcome == RECONCILED_REFUNDS)
        return (doubt == DOUBT_EXCHANGE && !o->e->is_exchange) || doubt == DOUBT_OPT_OUT;
    return doubt != DOUBT_REFUND || o->account.refunded == 0;
}

/* --- the file --- */

static bool is_refund_size(const struct evidence *c)
{
    return c->is_skipped && (c->hints & CSV_NAME_REFUND) && cells_are_money(c) &&
           !(c->hints & (CSV_NAME_FLAG | CSV_NAME_ASIDE));
}

/* The skipped column with the sums that were paid back. NULL: none. */
static const struct evidence *find_refund_size(const struct reconcile *r)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (is_refund_size(c) && c->filled.rows > 0)
            return c;
    }
    return NULL;
}

/* Has the amount lost its refunds already? Taobao's has, if the file shows a cost above it. */
static bool is_net(const struct reconcile *r)
{
    const struct evidence *size = find_refund_size(r);
    uint32_t hints = r->amount ? r->amount->hints & CSV_NAME_NET : 0;
    bool is_taobaos = false, knows_cost = r->price != NULL;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        is_taobaos |= (c->hints & CSV_NAME_TAOBAO) != 0;
        knows_cost |= c != r->amount && (c->hints & CSV_NAME_MONEY) && c->filled.rows > 0 &&
                      !(c->hints & (CSV_NAME_REFUND | CSV_NAME_ASIDE)) &&
                      cells_are(c, CSV_KIND_NUMBER, CSV_KIND_NUMBER);
    }
    return size && (hints || (is_taobaos && knows_cost) || size->exceeds);
}

/* Are one value's sales far larger or smaller than all others, or do they fill other columns? */
static bool parts_sales(const struct evidence *c, const struct value *v)
{
    struct likeness own = v->likeness, rest = {0};
    for (size_t i = 0; i < c->n_values; i++) {
        if (c->values[i] != v)
            likeness_add(&rest, &c->values[i]->likeness);
    }
    if (own.sales < 2 || rest.sales < 2 || own.sales + rest.sales < SALES_MIN)
        return false;
    return own.least / 2 > rest.greatest || rest.least / 2 > own.greatest ||
           (own.ever_filled & ~own.ever_blank & ~rest.ever_filled) ||
           (rest.ever_filled & ~rest.ever_blank & ~own.ever_filled);
}

/* Does a skipped column say what kind of thing each row is? Its name may show that, or some of its
 * words, or the rows themselves. Returns the number of orders from which an unknown word is
 * ordinary: exceptions leave most rows to one value, while goods and channels share them. */
static uint64_t weigh_kinds(const struct reconcile *r, const struct evidence *c)
{
    uint64_t standing = 0, selling = 0, most = c->kinds[CSV_KIND_EMPTY];
    bool parts = false, has_harmless = false;
    if (!c->is_skipped || c->has_more ||
        ((c->hints & CSV_NAME_REFUND) && (r->refunded || r->is_net)))
        return 0;
    for (size_t i = 0; i < c->n_values; i++) {
        const struct value *v = c->values[i];
        most = v->all.rows > most ? v->all.rows : most;
        parts |= parts_sales(c, v);
        if (v->look.kind != CSV_KIND_WORDS || csv_look_sense(v->text, false) != CSV_SENSE_NONE)
            continue; /* a plain "no" would stand, but says nothing */
        has_harmless |= csv_look_is_harmless(v->text);
        selling += csv_look_is_sale(v->text) ? v->all.rows : 0;
        if (is_standing(v->text) || (!is_beside(c) && csv_look_is_sale(v->text)))
            standing += v->all.rows;
    }
    if (c->hints & CSV_NAME_BYWAY)
        return (c->hints & CSV_NAME_KIND) && 2 * selling >= cells_filled(c) ? UINT64_MAX : 0;
    if (standing > 0 && (2 * standing >= cells_filled(c) || (c->hints & CSV_NAME_TYPE)))
        return UINT64_MAX;
    if (c->n_values > KINDS_MAX || (is_beside(c) && !is_named_kind(c)) ||
        !(standing || parts || (is_named_kind(c) && c->n_values + !!c->kinds[CSV_KIND_EMPTY] > 1)))
        return 0;
    if (standing || c->n_values < 3 || r->n_sales < SALES_MIN || 5 * most > 3 * r->file.rows ||
        (c->hints & (CSV_NAME_TYPE | CSV_NAME_STATE | CSV_NAME_REFUND)))
        return UINT64_MAX;
    return has_harmless ? r->n_sales / 5 : 0;
}

/* Is it a list of refunds in which no column is read as saying whether they were made? */
static bool lacks_refund_states(const struct reconcile *r)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_status && !column_reads(c->column, READING_REFUND))
            return false;
    }
    return r->sales.rows == 0 && r->outcomes[RECONCILED_REFUNDS].rows > 0;
}

/* Then any column of a few words may be the one, but for the status of their orders. */
static void doubt_refunds(struct evidence *c)
{
    if (!c->is_skipped || c->has_more || c->n_values > KINDS_MAX || is_beside(c) ||
        (c->hints & CSV_NAME_WHOLE) ||
        !(is_named_kind(c) || cells_are(c, CSV_KIND_WORDS, CSV_KIND_WORDS)))
        return;
    for (size_t i = 0; i < c->n_values; i++) {
        struct value *v = c->values[i];
        struct csv_reading said = csv_status_of(v->text, true);
        bool is_plain = csv_look_sense(v->text, false) == CSV_SENSE_NO; /* it would stand */
        if ((says_sale(said) && !is_plain) || csv_type_of(v->text).reading == READING_REFUND ||
            csv_look_is_harmless(v->text) ||
            (c->n_values == 1 && !c->kinds[CSV_KIND_EMPTY] &&
             (is_plain || said.certainty >= CSV_UNKNOWN)))
            continue;
        v->doubt = DOUBT_NOT_MADE;
        v->doubtful = v->all;
    }
}

/* Beside the state of a refund, its sum or its time may be of one that was only asked for. */
static bool has_refund_state(const struct reconcile *r)
{
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if ((c->hints & CSV_NAME_REFUND) && (c->hints & CSV_NAME_STATE) &&
            cells_are(c, CSV_KIND_WORDS, CSV_KIND_WORDS))
            return true;
    }
    return false;
}

/* People have many details of their own. A mark has one or two words, or names another member. */
static bool is_no_detail(const struct reconcile *r, const struct evidence *c)
{
    for (const struct evidence *id = r->columns; id < r->end; id++) {
        if (role_of(id) == COLUMN_ID && id->column->ns->normalize == NORMALIZE_NONE &&
            id->shortest == c->shortest &&
            strcmp(id->shapes[0].shape.text, c->shapes[0].shape.text) == 0)
            return true;
    }
    return !c->has_more && c->n_values + !!c->kinds[CSV_KIND_EMPTY] <= 3 &&
           c->greatest <= DECIMAL_ONE;
}

/* Might it mark exceptional rows? A name that is not understood may. */
static bool may_mark(const struct reconcile *r, const struct evidence *c)
{
    bool is_of_people = !r->has_events && !r->adds;
    if (!c->is_skipped || r->n_sales < SALES_MIN || !(r->sale || is_of_people))
        return false;
    if (c->hints & CSV_NAME_REFUND) /* judge_filled has its sums and times */
        return r->sale && !r->refunded && !r->is_net && !has_refund_state(r) &&
               r->outcomes[RECONCILED_REFUNDS].rows == 0 &&
               cells_are(c, CSV_KIND_WORDS, CSV_KIND_WORDS);
    if (c->hints & (CSV_NAME_CANCEL | CSV_NAME_OPT_OUT))
        return true;
    if (c->hints & (CSV_NAME_ASIDE | CSV_NAME_DETAIL | CSV_NAME_QUANTITY | CSV_NAME_CONSENT))
        return false;
    if ((c->hints & CSV_NAME_REASON) ||
        (is_of_people && (c->hints & (CSV_NAME_STATE | CSV_NAME_FLAG)) &&
         (c->hints & CSV_NAME_KIND)))
        return true;
    if (cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT))
        return !is_beside(c) && !(c->hints & CSV_NAME_LIFETIME);
    if (!is_of_people && (c->hints & CSV_NAME_REMARK) &&
        cells_are_money(c)) /* so it is no remark */
        return true;
    return !is_beside(c) && (!is_of_people || is_no_detail(r, c));
}

static bool says_nothing(const struct value *v)
{
    return v->look.kind == CSV_KIND_NUMBER
               ? v->look.number == 0
               : csv_look_is_undisclosed(v->text) || csv_look_sense(v->text, false) == CSV_SENSE_NO;
}

/* Floors and shifts are uneven too. So a word that does not say "as usual" must be nearly all. */
static bool is_usual(const struct reconcile *r, const struct evidence *c, const struct value *v)
{
    if (4 * v->orders < 3 * r->n_sales || (is_beside(c) && !(c->hints & CSV_NAME_STATE)))
        return false;
    return 20 * v->orders >= 17 * r->n_sales || (c->hints & CSV_NAME_KIND) ||
           v->look.kind == CSV_KIND_NUMBER || csv_look_sense(v->text, false) != CSV_SENSE_NONE ||
           csv_look_is_harmless(v->text) || says_sale(csv_status_of(v->text, false));
}

/* A column that few rows fill, or that has one usual value and a few rare ones. True: its values
 * are too many to be asked about one by one. */
static bool doubt_rare(const struct reconcile *r, struct evidence *c)
{
    const struct value *usual = NULL;
    uint64_t marked = 0, n = 0;
    bool are_words = cells_are(c, CSV_KIND_WORDS, CSV_KIND_WORDS);
    if (c->has_more)
        return !are_words && 5 * c->filled.rows <= 2 * r->sales.rows;
    for (size_t i = 0; i < c->n_values; i++) {
        const struct value *v = c->values[i];
        marked += says_nothing(v) ? 0 : v->orders;
        n += !says_nothing(v) && v->orders > 0;
        usual = is_usual(r, c, v) ? v : usual;
    }
    bool is_sparse = marked > 0 && 5 * marked <= 2 * r->n_sales;
    bool is_measure = cells_are_money(c) || cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT);
    /* Marks recur. Words that hardly do are free text, and only what they say counts. */
    bool is_free = n > 1 && 4 * n > 3 * marked && are_words &&
                   !(c->hints & (CSV_NAME_CANCEL | CSV_NAME_OPT_OUT | CSV_NAME_REFUND |
                                 CSV_NAME_REASON | CSV_NAME_STATE | CSV_NAME_FLAG));
    if (is_sparse && !is_free && c->filled.rows > 0 && (n > RARE_MAX || is_measure))
        return true;
    if (is_sparse ? is_free : !usual || n > 1 + RARE_MAX || is_measure)
        return false;
    bool is_opt_out =
        is_list(r) && (c->hints & CSV_NAME_OPT_OUT) && !stop_is_accepted(r, "skipped_status", c);
    for (size_t i = 0; i < c->n_values; i++) {
        struct value *v = c->values[i];
        if (v == usual || v->orders >= r->n_sales || (v->doubt && v->doubt != DOUBT_WORD) ||
            is_listed(c, v->text) ||
            (is_sparse ? says_nothing(v) : csv_look_is_undisclosed(v->text)) ||
            csv_look_is_harmless(v->text) ||
            (csv_look_sense(v->text, false) == CSV_SENSE_NONE && v->look.kind == CSV_KIND_WORDS &&
             says_sale(csv_status_of(v->text, false))))
            continue;
        v->doubt = is_opt_out ? DOUBT_OPT_OUT : DOUBT_RARE;
        v->doubtful = v->counted;
    }
    return false;
}

static bool is_doubtful(const struct reconcile *r, const struct evidence *c, const struct value *v)
{
    bool has_others = false; /* another code may stand only beside refunds, which are read */
    for (size_t i = 0; v->doubt == DOUBT_CODE && i < c->n_values; i++)
        has_others |= c->values[i] != v && c->values[i]->counted.rows > 0;
    if (r->map->has_head_rows && v->doubt == DOUBT_WORD && v->orders >= r->n_sales &&
        c->split.rows > 0)
        return false; /* it tells each order's lines from its head row */
    return v->doubtful.rows > 0 && v->doubt != DOUBT_OPT_OUT &&
           (v->doubt != DOUBT_SPEND || r->adds->least >= 0) &&
           (v->doubt != DOUBT_WORD || v->orders < c->ordinary) &&
           (v->doubt != DOUBT_CODE || has_others) && (v->doubt != DOUBT_REFUND || !r->is_net);
}

static const char *text_of_doubt(enum doubt doubt)
{
    if (doubt == DOUBT_SPEND)
        return "has a value that may mark points that were spent, but all changes are positive; "
               "give such rows a minus sign, or leave them out";
    if (doubt == DOUBT_RARE)
        return "is skipped, but marks a few rows in a way that is not understood; say whether such "
               "rows count";
    if (doubt == DOUBT_NOT_MADE)
        return "has a value that may mark a refund that was not made; say whether such rows count";
    if (doubt == DOUBT_WORD || doubt == DOUBT_CODE)
        return "seems to tell kinds of rows apart, and has a value that is not known to be a sale; "
               "say whether such rows count";
    return "has a value that may mark a return, a cancellation or an open payment, but is not "
           "read so; say whether such rows count";
}

/* People have many rare details. Only a word or a column's name can speak of closed accounts. */
static void begin_skipped(struct reconcile *r, const struct evidence *c, struct bytes value,
                          const struct share *rows, const char *text)
{
    if (!is_list(r))
        stop_begin(r, "skipped_status", c, value, rows, text);
    else if (!stop_is_accepted(r, "skipped_status", c) &&
             ((c->hints & (CSV_NAME_CANCEL | CSV_NAME_STATUS)) ||
              (value.len > 0 && !(c->hints & CSV_NAME_REMARK) &&
               csv_look_sense(value, false) == CSV_SENSE_CANCEL)))
        stop_begin(
            r, "closed_accounts", c, value, rows,
            "may mark closed accounts, which would come in like the others; if so, leave them out");
}

/* A list under `values` must be whole. A column of statuses leaves the rest to the usual words. A
 * skipped one gets its values that are not in question, or with many a "*", behind which words that
 * matter are still found. */
static void choose_word(struct reconcile *r, const struct evidence *c, struct bytes value,
                        const char *word)
{
    const char *stands = column_reading_name(READING_STANDS);
    if (value.len > COLUMN_NAME_MAX) /* no mapping can name it */
        return;
    stop_choose(r, word, NULL);
    stop_edit_value(r, c, value, word);
    if (c->is_status && c->column->n_values == 0)
        stop_edit_value(r, c, bytes_of_str("*"), column_reading_name(READING_KNOWN));
    if (role_of(c) != COLUMN_SKIP)
        return;
    if (c->has_more || c->n_values > FEW_VALUES || !c->is_skipped ||
        (c->hints & (CSV_NAME_REMARK | CSV_NAME_THING))) {
        stop_edit_value(r, c, bytes_of_str("*"), stands);
        return;
    }
    for (size_t i = 0; i < c->n_values; i++) {
        const struct value *v = c->values[i];
        if (!bytes_equal(v->text, value) && !is_doubtful(r, c, v))
            stop_edit_value(r, c, v->text, stands);
    }
}

void meanings_choose(struct reconcile *r, const struct evidence *c, struct bytes value,
                     enum column_reading reading)
{
    choose_word(r, c, value, column_reading_name(reading));
}

bool meanings_may_refund(const struct reconcile *r)
{
    return r->key && r->sale && !r->refunded && !column_map_find(r->map, COLUMN_REFUND) &&
           !column_map_find(r->map, COLUMN_REFUND_OF);
}

/* Does a column that differs within orders say that the money has gone back? */
static bool is_refunded_line(const struct reconcile *r, const struct evidence *c,
                             const struct value *v)
{
    const struct evidence *money = r->line_amount ? r->line_amount : r->price;
    return meanings_may_refund(r) && money && c->split.rows > 0 &&
           (c->is_skipped || c->is_status) && v->text.len <= COLUMN_NAME_MAX && v->all.money >= 0 &&
           csv_look_sense(v->text, false) == CSV_SENSE_REFUND &&
           csv_status_of(v->text, false).reading == READING_VOID;
}

void meanings_choose_refunded(struct reconcile *r)
{
    bool has_begun = false;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        bool has_any = false;
        for (size_t i = 0; c->is_status && i < c->n_values; i++) {
            if (!is_refunded_line(r, c, c->values[i]))
                continue;
            if (!has_begun)
                stop_choose(r, "refunded", NULL);
            stop_edit_value(r, c, c->values[i]->text, "refunded");
            has_begun = has_any = true;
        }
        if (has_any && c->column->n_values == 0)
            stop_edit_value(r, c, bytes_of_str("*"), column_reading_name(READING_KNOWN));
    }
}

/* Most orders of an export stand. And where the status cancels orders, a mark beside one that it
 * lets stand says something else. */
static bool seems_to_stand(const struct reconcile *r, const struct evidence *c,
                           const struct value *v)
{
    if (v->doubt == DOUBT_RARE)
        return r->outcomes[RECONCILED_CANCELLED].rows > 0 && !(c->hints & CSV_NAME_CANCEL);
    return 2 * v->orders > r->n_sales &&
           (v->doubt == DOUBT_CODE || csv_look_sense(v->text, false) == CSV_SENSE_NONE);
}

/* Only an order with a key can be cancelled. */
static void choose_readings(struct reconcile *r, const struct evidence *c, const struct value *v)
{
    bool is_return =
        v->doubt == DOUBT_REFUND || v->doubt == DOUBT_EXCHANGE || v->doubt == DOUBT_NOT_MADE;
    bool stands_first =
        (v->unknown.rows && !csv_look_may_be_reversed(v->text)) || seems_to_stand(r, c, v);
    bool is_left_out_first = is_return || !r->key;
    if (!c->is_skipped && !c->is_status) {
        meanings_choose(r, c, v->text, READING_LEAVE_OUT);
        return;
    }
    if (stands_first)
        meanings_choose(r, c, v->text, READING_STANDS);
    if (is_left_out_first)
        meanings_choose(r, c, v->text, READING_LEAVE_OUT);
    if (r->key) {
        meanings_choose(r, c, v->text, READING_VOID);
        meanings_choose(r, c, v->text, READING_UNPAID);
    }
    if (!is_left_out_first)
        meanings_choose(r, c, v->text, READING_LEAVE_OUT);
    if (!stands_first)
        meanings_choose(r, c, v->text, READING_STANDS);
}

static bool may_subtract(const struct reconcile *r)
{
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (c->column && column_refunds_lines(c->column))
            return false;
    }
    return meanings_may_refund(r) && r->amount && role_of(r->amount) == COLUMN_FIELD;
}

/* An order's sum stands alike in its rows. `size` may be NULL. False: no role fits. */
static bool choose_refund_size(struct reconcile *r, const struct evidence *size)
{
    if (!size || !(size->split.rows > 0 ? meanings_may_refund(r) : may_subtract(r)))
        return false;
    stop_choose_column(r, "refunded", size, size->split.rows > 0 ? "line_refunded" : "refunded",
                       NULL);
    return true;
}

/* The text that `c` has before the whole name of `other`; may be empty. */
static struct bytes prefix_of(const struct evidence *c, const struct evidence *other)
{
    size_t len = c->name.len > other->name.len ? c->name.len - other->name.len : 0;
    bool ends_so = other->name.len > 0 &&
                   bytes_equal(bytes_of(c->name.data + len, c->name.len - len), other->name);
    return bytes_of(c->name.data, ends_so ? len : 0);
}

static bool has_prefix(const struct evidence *c, struct bytes prefix)
{
    return prefix.len > 0 && c->name.len > prefix.len &&
           memcmp(c->name.data, prefix.data, prefix.len) == 0;
}

/* Some exports state a changed order's figures again, each with one word before its name. Returns
 * the column that does so for the amount, or NULL. */
static const struct evidence *find_restated(const struct reconcile *r)
{
    if (r->refunded && role_of(r->refunded) == COLUMN_AFTER_REFUNDS)
        return r->refunded;
    if (!may_subtract(r))
        return NULL;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        struct bytes prefix = prefix_of(c, r->amount);
        if (prefix.len == 0 || (c->hints & CSV_NAME_REFUND) || c->exceeds || !cells_are_money(c) ||
            !may_mark(r, c) || 5 * c->filled.rows > 2 * r->sales.rows)
            continue;
        for (const struct evidence *a = r->columns; a < r->end; a++) {
            for (const struct evidence *b = r->columns;
                 a != c && has_prefix(a, prefix) && b < r->end; b++) {
                if (prefix_of(a, b).len == prefix.len)
                    return c;
            }
        }
    }
    return NULL;
}

/* True: a value has a stop, or would have one if the mapping did not accept it. */
static bool judge_values(struct reconcile *r, const struct evidence *c)
{
    const struct evidence *size = find_refund_size(r);
    bool any = false;
    for (size_t i = 0; i < c->n_values; i++) {
        const struct value *v = c->values[i];
        if (v->unknown.rows) {
            stop_begin(r, "unknown_status", c, v->text, &v->unknown,
                       "has a status that is not understood; say whether such rows count");
        } else if (is_doubtful(r, c, v)) {
            begin_skipped(r, c, v->text, &v->doubtful, text_of_doubt(v->doubt));
            if (v->doubt == DOUBT_REFUND && !choose_refund_size(r, size) &&
                is_refunded_line(r, c, v))
                choose_word(r, c, v->text, "refunded");
        } else {
            continue;
        }
        /* An order with a total of its own would be refused without one of its rows. */
        if (!v->unknown.rows && is_refunded_line(r, c, v) && may_subtract(r))
            meanings_choose(r, c, v->text, READING_STANDS);
        else
            choose_readings(r, c, v);
        stop_end(r, v->unknown.rows == 0);
        any = true;
    }
    return any;
}

/* A tag for the refusal cannot subscribe anybody by mistake. Consents that are a plain yes or no
 * keep their own sense. */
static void choose_tag(struct reconcile *r, const struct evidence *c)
{
    bool is_consent = (c->hints & CSV_NAME_CONSENT) && !(c->hints & CSV_NAME_OPT_OUT);
    for (size_t i = 0; i < c->n_values; i++) {
        const struct value *v = c->values[i];
        is_consent &= v->doubt == DOUBT_OPT_OUT || csv_look_sense(v->text, false) == CSV_SENSE_YES;
    }
    stop_choose_column(r, "tag", c,
                       !is_consent                 ? "tag opted_out"
                       : (c->hints & CSV_NAME_SMS) ? "tag sms"
                                                   : "tag newsletter",
                       NULL);
    for (size_t i = 0; i < c->n_values; i++) {
        bool is_out = c->values[i]->doubt == DOUBT_OPT_OUT;
        stop_edit_value(r, c, c->values[i]->text,
                        is_consent ? (is_out ? "no" : "yes") : (is_out ? "yes" : ""));
    }
}

/* Any time says yes, but for those that stand for none. */
static void choose_dated_tag(struct reconcile *r, const struct evidence *c)
{
    stop_choose_column(r, "tag", c, "tag opted_out", NULL);
    stop_edit_value(r, c, bytes_of_str("*"), "yes");
    for (size_t i = 0; i < c->n_values; i++) {
        const struct value *v = c->values[i];
        const char *text = (const char *)v->text.data;
        int64_t seconds = csv_look_cell_seconds(v->text, &r->map->notation);
        if (says_nothing(v) || strncmp(text, "0000", 4) == 0 ||
            (seconds < 86400 && (seconds != 0 || strstr(text, "1970"))))
            stop_edit_value(r, c, v->text, "");
    }
}

static void judge_opt_outs(struct reconcile *r, const struct evidence *c)
{
    struct share all = {0};
    for (size_t i = 0; i < c->n_values; i++) {
        const struct share *s = &c->values[i]->doubtful;
        if (c->values[i]->doubt == DOUBT_OPT_OUT && s->rows > 0) {
            share_add(&all, s->rows, s->money, s->line);
            all.line = s->line < all.line ? s->line : all.line;
        }
    }
    if (all.rows == 0 && c->is_skipped && (c->hints & CSV_NAME_OPT_OUT) &&
        cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT))
        all = c->filled;
    if (all.rows == 0)
        return;
    stop_begin(r, "skipped_opt_out", c, (struct bytes){0}, &all,
               r->map->schema->n_consents > 0
                   ? "is skipped, but says who does not want messages; map it as 'optout NAME' or "
                     "'consent NAME'"
                   : "is skipped, but says who does not want messages; keep it as a tag, or "
                     "declare 'consents' in the schema and guess again");
    answers_choose_consents(r, c);
    if (c->is_skipped && cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT)) {
        if (c->hints & CSV_NAME_OPT_OUT)
            choose_dated_tag(r, c);
    } else if (!c->has_more && c->is_skipped) {
        choose_tag(r, c);
    }
    stop_end(r, true);
}

/* A refund's sum or time, a cancellation's time, the number of an earlier sale, or what few rows
 * have. */
static void judge_filled(struct reconcile *r, const struct evidence *c, bool is_sparse,
                         bool is_restated)
{
    bool is_refund = c->hints & CSV_NAME_REFUND;
    bool is_named = (r->sale || r->amount) && (c->hints & (CSV_NAME_REFUND | CSV_NAME_CANCEL)) &&
                    !(c->hints & CSV_NAME_ASIDE);
    if (!c->is_skipped || c->filled.rows == 0 || !(is_named || is_sparse) ||
        (c->hints & CSV_NAME_OPT_OUT) || (is_refund && (r->is_net || has_refund_state(r))))
        return;
    if (is_refund_size(c)) {
        stop_begin(r, "skipped_refund", c, (struct bytes){0}, &c->filled,
                   "is skipped, but has sums that were paid back; subtract them, unless the amount "
                   "is net of them");
        (void)choose_refund_size(r, c);
    } else {
        const char *named = "is skipped, but by its name it marks returns or cancellations; say "
                            "whether such rows count";
        begin_skipped(r, c, (struct bytes){0}, &c->filled,
                      is_named ? named : text_of_doubt(DOUBT_RARE));
        if (!is_named && is_restated)
            stop_choose_column(r, "use_column", c, "after_refunds", NULL);
        if (!is_named && cells_are_money(c) && !c->exceeds)
            (void)choose_refund_size(r, c);
        if (r->key && (!is_named || cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT)))
            stop_choose_column(r, "void", c, "void *", NULL);
        else if (r->key && (c->hints & CSV_NAME_ORIGIN))
            stop_choose_column(r, "use_column", c, "refund_of", NULL);
    }
    stop_end(r, true);
}

/* Most enums gain values all the time. Further words for the genders would part their people. */
static void judge_genders(struct reconcile *r, const struct evidence *c)
{
    const struct bytes *known = (const void *)c->known.data;
    size_t n = c->known.len / sizeof *known;
    if (n < 2 || n > KINDS_MAX || c->column->trait != csv_guess_trait(r->map->schema) ||
        c >= r->columns + r->n_cells || r->map->is_verbatim)
        return;
    for (size_t i = 0; i < c->n_values; i++) {
        const struct value *v = c->values[i];
        if (!cells_is_fresh(c, v) || v->all.rows < 2 || 4 * v->all.rows < cells_filled(c) ||
            csv_look_is_undisclosed(v->text))
            continue;
        stop_begin(r, "new_value", c, v->text, &v->all,
                   "has a frequent value that nobody in the cluster has, so segments would miss "
                   "these people; give the cluster's word for it");
        for (size_t k = 0; k < n; k++) {
            stop_choose(r, "translate", NULL);
            stop_edit_value(r, c, v->text, (const char *)known[k].data);
        }
        stop_end(r, true);
    }
}

static const int64_t YEAR_1901 = -2177452800; /* what is older is read as no date anyway */

/* Second 0, in any zone. */
static bool is_epoch(const struct reconcile *r, const struct value *v)
{
    const char *text = (const char *)v->text.data;
    int64_t seconds = csv_look_cell_seconds(v->text, &r->map->notation);
    return (strstr(text, "1970") || strstr(text, "1969")) && seconds >= -86400 && seconds < 86400 &&
           (v->look.kind == CSV_KIND_DAY || v->look.kind == CSV_KIND_MOMENT);
}

/* A form's default shows by its frequency. Only birthdays are spread evenly, and only a list has
 * each person once. */
static void judge_dates(struct reconcile *r, const struct evidence *c)
{
    bool are_even = !r->has_events && !r->adds && strstr(c->column->target, "birth");
    uint64_t all = cells_filled(c), kept = 0;
    for (size_t i = 0; i < c->n_values; i++)
        kept += c->values[i]->all.rows;
    for (size_t i = 0; i < c->n_values && c < r->columns + r->n_cells; i++) {
        const struct value *v = c->values[i];
        uint64_t rows = v->counted.rows;
        /* A cell such as 0000-00-00 or 未知 is read as no date already. */
        const int64_t seconds = csv_look_cell_seconds(v->text, &r->map->notation);
        bool is_frequent = are_even && c->n_values > RARE_MAX && 100 * rows >= all &&
                           rows * (c->n_values - 1) >= 4 * (kept - rows) && rows > 0 &&
                           seconds != 0 && seconds > YEAR_1901;
        if (!is_frequent && !(rows > 1 && 1000 * rows >= all && is_epoch(r, v)))
            continue;
        stop_begin(r, "placeholder_date", c, v->text, &v->counted,
                   "has a date that seems to stand for none; leave out the value");
        stop_choose(r, "no_value", NULL);
        stop_edit_value(r, c, v->text, "");
        stop_end(r, true);
    }
}

void meanings_judge(struct reconcile *r)
{
    bool asks_refunds = lacks_refund_states(r);
    r->is_net = is_net(r);
    const struct evidence *restated = find_restated(r);
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->has_answers) {
            answers_judge(r, c);
            continue;
        }
        c->ordinary = weigh_kinds(r, c);
        if (asks_refunds)
            doubt_refunds(c);
        judge_genders(r, c);
        if (c->is_date && !r->map->is_verbatim)
            judge_dates(r, c);
        bool is_companion = restated && c != restated && cells_are_money(c) &&
                            has_prefix(c, prefix_of(restated, r->amount));
        bool is_sparse = !is_companion && may_mark(r, c) && doubt_rare(r, c);
        if (!judge_values(r, c))
            judge_filled(r, c, is_sparse, c == restated);
        judge_opt_outs(r, c);
        answers_judge_levels(r, c);
        answers_judge_tag(r, c);
    }
}
