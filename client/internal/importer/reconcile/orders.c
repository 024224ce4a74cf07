/* Evidence about orders: their keys, whose the amounts are, and rows that are totals. */
#include "reconcile_internal.h"

#include <base/hash.h>
#include <formats/value.h>

#include <stdio.h>
#include <stdlib.h>

enum {
    RUN_MIN = 3, /* rows whose sum is a total, whatever it is called */
    RUN_SURE = 6,
    LABEL_MAX = 9, /* bytes of "Subtotal:", but not of an article such as "Total Care" */
};

/* The newest version of an order, or a message. */
struct record {
    struct seen_entry seen; /* its weight is 1 + its outcome */
    unsigned rows : 15, is_walk_in : 1;
    union {
        uint16_t seq;  /* its low bits */
        uint16_t item; /* with `content`: the hash of its first line's texts */
    };
    uint32_t seconds; /* its low bits */
    union {
        uint32_t updated; /* likewise */
        uint32_t content; /* the hash of a file's order with lines, which has only one version */
    };
    decimal_t money, refunded;
};

size_t orders_entry_size(void)
{
    return sizeof(struct record);
}

static bool is_apart(int64_t seconds)
{
    return llabs(seconds) > SAME_ORDER_SECONDS;
}

static struct bytes field_text(const struct oneid_event *e, const char *name)
{
    const struct oneid_value *v = oneid_find_value(e->fields, e->n_fields, name);
    return v && v->type == ONEID_TEXT ? bytes_of_str_of(v->text) : bytes_of(NULL, 0);
}

/* --- against earlier rows --- */

static void outdo(struct reconcile *r, const struct record *old)
{
    enum reconciled_outcome outcome = (enum reconciled_outcome)(old->seen.weight - 1);
    r->outcomes[outcome].rows -= old->rows;
    r->outcomes[outcome].money -= old->money;
    r->n_events -= outcome == RECONCILED_COUNTED;
    r->refunded_sum -= outcome == RECONCILED_COUNTED ? old->refunded : 0;
    share_add(&r->outcomes[RECONCILED_DUPLICATE], old->rows, old->money, 0);
    if (outcome == RECONCILED_COUNTED)
        expected_count(r, -1, old->seconds, old->money, old->refunded);
    if (outcome == RECONCILED_COUNTED && old->is_walk_in) {
        r->standing.n_walk_ins--;
        r->standing.walk_ins -= (wide_t)old->money - old->refunded;
    }
}

void orders_name(struct reconcile *r, struct order *o)
{
    if (!o->e->record && o->e->event.message_id.len == 0)
        return;
    const struct oneid_event *e = &o->e->event;
    bool is_keyed = o->e->record != 0;
    uint64_t hash = hash64_seed(is_keyed ? o->account.key : bytes_of_str_of(e->message_id),
                                o->person + (is_keyed ? o->account.scope : 0) +
                                    (e->name ? hash64(bytes_of_str(e->name)) : 0));
    if (o->e->is_refund)
        hash = hash64_seed(field_text(e, o->e->is_exchange ? "exchange" : "refund"), hash);
    o->record = hash | UINT64_C(1) << 63;
    seen_expect(&r->records, o->record);
}

/* An order's cancelled lines stay cancelled rows when it is outdone. */
static uint16_t count_own_rows(const struct reconcile *r, const struct order *o)
{
    bool counts = o->outcome == RECONCILED_COUNTED || o->outcome == RECONCILED_REFUNDS;
    uint16_t n = 0;
    for (size_t k = 0; k < o->n_rows; k++)
        n = (uint16_t)(n + !(counts && r->lines[k].is_void));
    return n;
}

static uint16_t hash_first_item(const struct oneid_event *e)
{
    uint64_t hash = 0;
    for (size_t i = 0; e->n_lines > 0 && i < e->lines->n_fields; i++) {
        if (e->lines->fields[i].type == ONEID_TEXT)
            hash = hash64_seed(bytes_of_str_of(e->lines->fields[i].text), hash);
    }
    return (uint16_t)hash;
}

/* Two exports in one file repeat their orders from the first item. Sorted, those would double. */
bool reconcile_wishes_sort(const struct reconcile *r)
{
    return r->scattered.rows > 0 && r->n_resumed > r->n_restated && !r->is_sorted && !r->items;
}

void orders_compare(struct reconcile *r, struct order *o)
{
    const struct oneid_event *e = &o->e->event;
    bool is_keyed = o->e->record != 0;
    struct record *old = seen_find(&r->records, o->record);
    r->has_failed |= !old;
    if (!old)
        return;
    uint32_t seconds = (uint32_t)o->seconds;
    uint32_t updated = (uint32_t)csv_look_seconds(field_text(e, "updated"));
    const struct oneid_value *rank =
        r->seq ? oneid_find_value(e->fields, e->n_fields, "seq") : NULL;
    uint16_t seq = rank ? (uint16_t)rank->integer : 0;
    bool is_older =
        updated < old->updated || (updated == old->updated && (int16_t)(seq - old->seq) < 0);
    const struct envelope_change *c = o->rows->change;
    if (c) { /* within a second the later one wins, but not a former row over its own update */
        updated = (uint32_t)(envelope_time(c, 0) / 1000);
        seq = (uint16_t)(c->hash + c->row);
        is_older = updated < old->updated ||
                   (updated == old->updated && c->op == ENVELOPE_FORMER && seq == old->seq);
    }
    bool is_new = old->seen.weight == 0, has_one_version = r->has_lines && !c;
    /* A refusal of a sound event says that its key came before, also if that is forgotten here. */
    if (is_keyed && !o->e->is_refund &&
        (!c || (c->op == ENVELOPE_INSERT && old->seen.weight != 1 + RECONCILED_CANCELLED)) &&
        (is_new ? o->why && r->records.has_forgotten
                : seconds && old->seconds && is_apart((int32_t)(seconds - old->seconds))))
        share_add(&r->reused, o->n_rows, o->account.money, o->rows->line);
    else if (o->why && !is_new && has_one_version &&
             (old->content != (uint32_t)o->e->hash || old->money != o->account.money))
        share_add(&r->scattered, o->n_rows, o->account.money, o->rows->line);
    if (o->why && !is_new && has_one_version)
        ++*(old->item == hash_first_item(e) ? &r->n_restated : &r->n_resumed);
    if (o->why)
        return;
    if (!is_new && (!is_keyed || has_one_version || is_older)) {
        o->outcome = RECONCILED_DUPLICATE;
        return;
    }
    if (!is_new)
        outdo(r, old);
    old->seen.weight = 1 + o->outcome;
    old->rows = count_own_rows(r, o) & 0x7FFFU;
    old->is_walk_in = o->e->is_walk_in;
    old->money = o->account.money;
    old->refunded = o->account.refunded;
    old->seconds = seconds;
    if (has_one_version) {
        old->content = (uint32_t)o->e->hash;
        old->item = hash_first_item(e);
    } else {
        old->updated = updated;
        old->seq = seq;
    }
}

/* --- rows of totals --- */

static void note_total(struct reconcile *r, const struct evidence *c, struct bytes cell,
                       const struct csv_row *row, decimal_t money, const struct evidence *figure)
{
    struct total_row *t = r->totals;
    while (t < r->totals + r->n_totals && !(t->column == c && bytes_equal(t->cell, cell)))
        t++;
    if (t == r->totals + GROUPS_MAX || stop_is_accepted(r, "total_row", c))
        return;
    if (t == r->totals + r->n_totals)
        r->totals[r->n_totals++] = (struct total_row){
            c, reconcile_copy(r, cell), {0}, figure, figure ? figure->now.own : 0};
    share_add(&t->all, 1, money, row->line);
}

/* Card numbers and phones have digits, and neither spaces nor Chinese. */
static bool has_words(struct bytes text)
{
    bool has_digit = false;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] >= 0x80 || text.data[i] == ' ')
            return true;
        has_digit |= text.data[i] >= '0' && text.data[i] <= '9';
    }
    return text.len > 0 && !has_digit;
}

/* The column that calls the row a total or a footer. Any may, if the row has a sum or lacks cells.
 */
static const struct evidence *find_label(const struct reconcile *r, const struct csv_row *row,
                                         const struct line *l)
{
    bool is_alone = l == r->lines && !row->next, is_sparse = l->filled + 2 <= r->filled_above;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        bool is_name = (role_of(c) == COLUMN_ID || c == r->key) && !(c->hints & CSV_NAME_ACCOUNT);
        if (!l->figure && !is_name && !is_sparse)
            continue;
        struct bytes text = is_alone ? c->now.first : cell_of(r, row, c);
        bool may_be_long =
            is_name || (l->figure && !(c->hints & CSV_NAME_THING) && role_of(c) != COLUMN_LINE);
        if ((may_be_long || text.len <= LABEL_MAX) && has_words(text) &&
            (csv_look_is_total(text) || (is_name && l->filled <= 2 && csv_look_is_footer(text))))
            return c;
    }
    return NULL;
}

/* Points of 100, 200 and 300 are a sum by chance. A total without a label also lacks cells, or has
 * words where the others have numbers. The spaces of a joined key make no words. */
static const struct evidence *find_oddity(const struct reconcile *r, const struct order *o,
                                          const struct line *l)
{
    if (!l->figure || l->figure->terms < 2 || o->rows->next)
        return NULL;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if ((role_of(c) == COLUMN_ID || c == r->key) && c->now.filled > 0 &&
            (l->filled + 2 <= r->filled_above ||
             (c < r->columns + r->n_cells && has_words(c->now.first) &&
              !(c->hints & CSV_NAME_ACCOUNT) && 3 * c->kinds[CSV_KIND_WORDS] <= cells_filled(c))))
            return c;
    }
    return NULL;
}

/* A row that is written like any other, but has the sum of the rows since the last total. Returns
 * the column that tells it from them: its card may be somebody's. */
static const struct evidence *find_bare_sum(const struct reconcile *r, const struct order *o,
                                            const struct line *l)
{
    const struct evidence *f = l->figure;
    if (!f || o->rows->next || f->now.own < 0 ||
        (f->now.own == f->all_runs ? f->terms : f->run_terms) + (r->n_sums > 0) < RUN_MIN)
        return NULL;
    if (f->counted_terms == 1 && f->now.own == f->counted_run && f->now.own != f->run &&
        f->now.own != f->all_runs)
        return NULL; /* it only has the price of the one row that has counted */
    for (struct evidence *c = r->columns; c < r->columns + r->n_cells; c++) {
        if (c->now.filled > 0 && (r->has_events ? c == r->key : role_of(c) == COLUMN_ID))
            return c;
    }
    return f;
}

static void find_totals(struct reconcile *r, const struct order *o)
{
    const struct line *l = r->lines;
    bool is_total = false;
    for (const struct csv_row *row = o->rows; row; row = row->next, l++) {
        const struct evidence *c = find_label(r, row, l);
        c = c ? c : find_oddity(r, o, l);
        const struct evidence *bare = c ? NULL : find_bare_sum(r, o, l);
        c = c ? c : bare;
        if (c && o->counts && !l->is_void)
            note_total(r, c, cell_of(r, row, c), row, l->money,
                       bare && l->figure->run_terms < RUN_SURE ? l->figure : NULL);
        is_total = !o->rows->next && (c || (l->figure && o->why));
        r->filled_above = l->filled;
    }
    r->n_sums += is_total;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (!c->is_figure)
            continue;
        wide_t term = c->now.differ || role_of(c) == COLUMN_LINE ? c->now.sum : c->now.own;
        c->run = is_total ? 0 : c->run + term;
        c->counted_run = is_total ? 0 : c->counted_run + (o->counts ? term : 0);
        c->run_terms = is_total ? 0 : c->run_terms + (term != 0);
        c->counted_terms = is_total ? 0 : c->counted_terms + (o->counts && term != 0);
        c->all_runs += is_total ? 0 : term;
        c->terms += term != 0;
    }
}

/* --- an order that counts --- */

static bool is_near(wide_t number, wide_t money)
{
    return money > 0 && 2 * number >= money && 4 * number <= 5 * money;
}

static bool is_blank(const struct cells *now)
{
    if (now->kind == CSV_KIND_NUMBER)
        return now->sum == 0;
    return now->kind == CSV_KIND_WORDS || now->kind == CSV_KIND_EMPTY ||
           (now->first.len >= 4 && memcmp(now->first.data, "0000", 4) == 0 &&
            now->kind == CSV_KIND_CODE && memchr(now->first.data, '-', now->first.len));
}

/* Could the skipped column be the amount, the quantity or the key? */
static void compare_skipped(struct evidence *c, const struct order *o, decimal_t qty)
{
    const struct cells *now = &c->now;
    decimal_t money = o->account.money;
    uint64_t line = o->rows->line;
    if (!is_blank(now) && !((c->hints & CSV_NAME_REFUND) && o->account.refunded != 0))
        share_add(&c->filled, o->n_rows, money, line);

    if (now->kind != CSV_KIND_NUMBER || now->sum == 0)
        return;
    if (!o->account.has_money)
        share_add(&c->supplies, o->n_rows, 0, line);
    else if (!is_about(now->sum, money, o->n_rows) &&
             (now->differ || !is_about(now->own, money, o->n_rows)))
        share_add(&c->different, o->n_rows, money, line);
    if (now->differ || now->own != DECIMAL_ONE)
        share_add(&c->several, o->n_rows, money, line);
    c->near += is_near(now->sum, money) || (!now->differ && is_near(now->own, money));
    c->is_per_piece |= o->n_rows == 1 && qty > DECIMAL_ONE &&
                       is_about((wide_t)now->own * qty / DECIMAL_ONE, money, 1);
    c->exceeds |= !now->differ && now->own > money;
}

/* A key changes with the person and the time, and only with them. */
static void follow_skipped(struct evidence *c, const struct order *o)
{
    uint64_t hash = c->now.filled ? hash64(c->now.first) : 0;
    c->stays += hash && hash == c->above && o->continues;
    c->strays += !hash || (hash == c->above && !o->continues);
    c->above = hash;
}

static bool has_several_times(const struct reconcile *r, const struct order *o)
{
    if (!r->time || !r->time->now.differ)
        return false;
    int64_t first = csv_look_cell_seconds(r->time->now.first, &r->map->notation);
    for (const struct csv_row *row = o->rows; row && first; row = row->next) {
        int64_t seconds = csv_look_cell_seconds(cell_of(r, row, r->time), &r->map->notation);
        if (seconds && is_apart(seconds - first))
            return true;
    }
    return false;
}

/* Are its items only numbered 1, 2, 3? Then the rows say nothing of products or their prices. */
static bool has_numbered_items(const struct order *o)
{
    const struct oneid_event *e = &o->e->event;
    for (size_t k = 0; k < e->n_lines; k++) {
        char number[24];
        const struct oneid_value *sku =
            oneid_find_value(e->lines[k].fields, e->lines[k].n_fields, "sku");
        (void)snprintf(number, sizeof number, "%zu", k + 1);
        if (!sku || !bytes_equal(bytes_of_str_of(sku->text), bytes_of_str(number)))
            return false;
    }
    return e->n_lines > 0;
}

/* Is the amount the order's or each line's? Only prices can tell, or else other orders. */
static void compare_lines(struct reconcile *r, const struct order *o)
{
    const struct cells *now = &r->amount->now;
    wide_t first = (wide_t)r->lines[0].price * r->lines[0].qty / DECIMAL_ONE, all = 0;
    bool are_equal = true;
    for (size_t k = 0; k < o->n_rows; k++) {
        wide_t worth = (wide_t)r->lines[k].price * r->lines[k].qty / DECIMAL_ONE;
        are_equal &= worth == first;
        all += worth;
    }
    if (now->filled < o->n_rows || now->sum == 0)
        return;
    r->with_rows += now->differ || o->counts;
    if (now->differ || !o->counts)
        return;
    r->has_totals |= r->qty && r->qty->now.differ;
    bool is_of_line = all > 0 && are_equal && now->own <= first && !is_about(now->own, all, 0);
    if (role_of(r->amount) == COLUMN_LINE ? !is_of_line : is_of_line || !r->price) {
        share_add(&r->repeated, o->n_rows, o->account.money, o->rows->line);
        r->n_repeated++;
        r->n_numbered += has_numbered_items(o);
    }
}

/* TH0001 among XS0001 and XS0002. */
static bool is_return_key(struct bytes key)
{
    static const char *const PREFIXES[] = {"TH", "TK", "RT", "RF", "RET", "REF", "RMA", "退"};
    size_t len = 0;
    while (len < key.len && key.data[len] >= 'A' && key.data[len] != '_')
        len++;
    for (size_t i = 0; len > 1 && i < sizeof PREFIXES / sizeof *PREFIXES; i++) {
        if (bytes_equal(bytes_of(key.data, len), bytes_of_str(PREFIXES[i])))
            return true;
    }
    return false;
}

static bool has_negative_quantity(const struct reconcile *r)
{
    for (const struct evidence *c = r->columns; c < r->end && (r->amount || r->price); c++) {
        bool is_own = c == r->qty || (!r->qty && c->is_skipped && (c->hints & CSV_NAME_QUANTITY) &&
                                      !(c->hints & CSV_NAME_REFUND));
        if (is_own && c->now.sum < 0)
            return true;
    }
    return false;
}

/* The items of an order may each have a number of their own, or none, and all repeat its total. */
static void compare_above(struct reconcile *r, const struct order *o)
{
    wide_t worth = (wide_t)r->lines[0].price * r->lines[0].qty / DECIMAL_ONE;
    bool is_other_item = false;
    for (const struct evidence *c = r->columns; c < r->end; c++)
        is_other_item |= c != r->key && c->now.is_new;
    r->n_continued++;
    if (is_other_item && o->n_rows == 1 && o->account.money == r->money_above &&
        o->account.money > worth) {
        share_add(&r->echoes, 1, o->account.money, o->rows->line);
        r->n_echoes++;
    }
}

/* Items, sums and numbers of other papers tell what a row is. Discounts and parcels do not. */
static void note_likeness(struct reconcile *r, const struct order *o)
{
    struct likeness l = {.sales = 1, .least = o->account.money, .greatest = o->account.money};
    for (size_t i = 0; i < r->n_columns && i < 64; i++) {
        const struct evidence *c = &r->columns[i];
        if (role_of(c) == COLUMN_ID || (c->hints & (CSV_NAME_ASIDE | CSV_NAME_BYWAY)))
            continue;
        bool is_filled = role_of(c) == COLUMN_LINE ? c->now.filled > 0 : !is_blank(&c->now);
        *(is_filled ? &l.ever_filled : &l.ever_blank) |= UINT64_C(1) << i;
    }
    for (struct evidence *c = r->columns; c < r->end; c++) {
        struct likeness others = l; /* a column says nothing about itself */
        others.ever_filled &= c - r->columns < 64 ? ~(UINT64_C(1) << (c - r->columns)) : UINT64_MAX;
        if (c->is_skipped && !c->has_more && c->now.filled > 0 && !c->now.differ && c->last)
            likeness_add(&c->last->likeness, &others);
    }
}

static void note_return(struct reconcile *r, const struct order *o)
{
    share_add(&r->returns, o->n_rows, o->account.money, o->rows->line);
    for (size_t i = 0; i < r->n_returns && i < GROUPS_MAX; i++) {
        if (bytes_equal(r->return_keys[i], o->account.key))
            return;
    }
    if (r->n_returns < GROUPS_MAX)
        r->return_keys[r->n_returns] = reconcile_copy(r, o->account.key);
    r->n_returns++;
}

static void add_sale(struct reconcile *r, const struct order *o)
{
    uint64_t rows = o->n_rows, line = o->rows->line;
    decimal_t money = o->account.money;
    share_add(&r->sales, rows, money, line);
    r->n_sales++;
    r->with_money += money != 0;
    r->has_money |= o->account.has_money;
    if (r->key && !o->e->record && (r->sale || o->account.has_money))
        share_add(&r->keyless, rows, money, line);
    r->below_zero += o->is_negative || (r->qty && r->qty->now.sum < 0) ? rows : 0;
    if (o->is_negative || has_negative_quantity(r))
        share_add(&r->negative, rows, money, line);
    else if (is_return_key(o->account.key))
        note_return(r, o);
    if (rows == 1)
        share_add(&r->singles, 1, money, line);
    if (r->sale)
        note_likeness(r, o);
    if (o->continues && r->money_above != 0 && r->amount)
        compare_above(r, o);
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_skipped)
            compare_skipped(c, o, r->lines[0].qty);
        if (c->is_skipped && !r->key)
            follow_skipped(c, o);
    }
}

/* Also for an order that is refused, because that often has the same cause. */
static void compare_rows(struct reconcile *r, const struct order *o)
{
    if (r->amount && !r->map->has_head_rows)
        compare_lines(r, o);
    /* In a till's file, a single pair of equal rows is a purchase and its gift. The changes of a
     * database come from no join. */
    if (!r->items && !o->rows->change && o->n_rows > 2 &&
        csv_events_repeat_lines(r->events, o->rows, false))
        share_add(&r->multiplied, o->n_rows, o->account.money, o->rows->line);
    if (has_several_times(r, o))
        share_add(&r->reused, o->n_rows, o->account.money, o->rows->line);
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (c->now.differ)
            share_add(&c->split, o->n_rows, o->account.money, o->rows->line);
    }
}

/* A till names the buyer once. Without a key, the rows of the goods below are refused. */
static void follow_nameless(struct reconcile *r)
{
    for (struct evidence *c = r->columns; c < r->end; c++)
        c->nameless +=
            (c->hints & CSV_NAME_KEY) && c->now.filled > 0 && hash64(c->now.first) == c->above;
}

void orders_add(struct reconcile *r, const struct order *o)
{
    bool is_sale = o->counts && o->outcome == RECONCILED_COUNTED;
    r->n_refunds += o->outcome == RECONCILED_REFUNDS;
    if (!o->rows->change)
        find_totals(r, o);
    if (o->n_rows > 1 && o->account.outcome == CSV_COUNTED)
        compare_rows(r, o);
    if (is_sale)
        add_sale(r, o);
    else if (!r->key && r->money_above != 0 && o->why && o->why->kind == COMPLAINT_NO_IDENTITY)
        follow_nameless(r);
    r->money_above = is_sale ? o->account.money : 0;
}
