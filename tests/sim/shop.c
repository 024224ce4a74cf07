/* The shop: makes up versions, voids, refunds and plain sales (sale.h), and encodes them. Keys are
 * few, so that several people have the same one before they merge. */
#include "sim.h"

#include "rewards.h"

#include <proto/request.h>

#include <stdlib.h>

static const char *const COUNTERS[SALE_COUNTERS] = {"coins", "miles"};
static const char *const SKUS[SALE_SKUS] = {"s0", "s1", "s2", "s3", "s4"};
static const char *const KINDS[SALE_KINDS + 1] = {"", "k1", "k2"};
/* No two lines have the same amount, and a line's share has no fraction. */
static const int64_t PRICES[SALE_SKUS] = {7, 11, 13, 17, 19};
enum { QTY_MAX = 3 };

const char *shop_counter(enum sale_counter c)
{
    return COUNTERS[c];
}

const char *shop_sku(uint32_t sku)
{
    return SKUS[sku];
}

const char *shop_kind(uint32_t kind)
{
    return KINDS[kind];
}

/* --- making up --- */

static int64_t some(struct world *w, uint32_t of_1000, uint32_t most)
{
    return world_chance(w, of_1000) ? world_between(w, 1, most) : 0;
}

static void add_line(struct world *w, struct sale_state *s, uint32_t sku)
{
    int64_t qty = world_between(w, 1, QTY_MAX);

    s->lines[sku] = (struct sale_line){true, qty, qty * PRICES[sku]};
}

static void make_version(struct world *w, struct sale_state *s)
{
    bool has_lines = false;

    for (uint32_t sku = 0; sku < SALE_SKU_OF_TIES; sku++) {
        if (world_chance(w, 550))
            add_line(w, s, sku);
        has_lines = has_lines || s->lines[sku].exists;
    }
    s->amount = some(w, has_lines ? 300 : 1000, 150);
    s->kind = (uint32_t)some(w, 300, SALE_KINDS);
    s->earned[COINS] = some(w, 700, 100);
    s->spent[COINS] = some(w, w->plan.spends_miles ? 30 : 200, 60);
    s->spent[MILES] = some(w, w->plan.spends_miles ? 350 : 0, 100);
    s->earned[MILES] = some(w, s->spent[MILES] ? 200 : 900, 100);
}

static void make_refund(struct world *w, struct sale_state *s)
{
    uint32_t sku = world_between(w, 0, SALE_SKU_OF_TIES - 1), dice = world_between(w, 0, 9);

    if (dice == 0)
        return;
    s->amount = dice < 5 ? world_between(w, 1, 40) : 0;
    if (dice >= 4) {
        add_line(w, s, sku);
        s->lines[sku].amount = dice == 9   ? QTY_MAX * PRICES[sku]
                               : dice == 6 ? s->lines[sku].amount
                                           : 0;
        s->lines[sku].qty = dice < 8 ? s->lines[sku].qty : 0;
    }
    for (size_t c = 0; c < SALE_COUNTERS; c++) {
        s->earned[c] = some(w, 150, 30);
        s->spent[c] = some(w, 100, 30);
    }
}

/* Sales of different keys never share a time, so the last one is known. Some are newer than any
 * erase. */
static msec_t some_ts(struct world *w, uint32_t key, uint32_t k)
{
    msec_t days = world_chance(w, 400) ? 0 : world_between(w, 1, SALE_DAYS_BACK);
    msec_t noon = world_wall(w) / MSEC_PER_DAY * MSEC_PER_DAY + MSEC_PER_DAY / 2;

    return noon - days * MSEC_PER_DAY + (key ? key : SALE_KEYS + 1 + k);
}

/* An earlier sale of the key (0: of any); NULL: none was found. */
static struct message *some_earlier(struct world *w, uint32_t k, uint32_t key)
{
    uint32_t from = (uint32_t)rng_below(&w->rng, k);

    for (uint32_t i = 0; i < k; i++) {
        struct message *m = &w->messages[(from + i) % k];
        if (m->sale && (!key || m->sale->key == key))
            return m;
    }
    return NULL;
}

/* `updated` and `sent` lie in the same 100 s, and are in no relation to the order of arrival. */
static msec_t some_moment(struct world *w, uint32_t k, uint32_t odd)
{
    return world_wall(w) / 1000 * 1000 - (msec_t)world_between(w, 1, 100) * 1000 + 2 * (msec_t)k +
           odd;
}

/* Has the `updated` of an earlier version, and wins by being void or by one more line. */
static void make_tie(struct world *w, struct sale *s, struct message *with)
{
    bool is_void = s->is_void;

    if (!with->sale->updated || with->sale->is_void || with->sale->refund || with->is_tied)
        return;
    *s = *with->sale;
    if (is_void)
        *s = (struct sale){
            .key = s->key, .is_void = true, .ts = s->ts, .updated = s->updated, .seq = s->seq};
    else
        add_line(w, &s->says, SALE_SKU_OF_TIES);
    with->is_tied = true;
}

/* Most orders of a programme leave their points to its rules. */
static void vary_version(struct world *w, struct sale *s)
{
    for (size_t c = 0; c < SALE_COUNTERS; c++)
        s->says.earned[c] = world_chance(w, 350) ? s->says.earned[c] : 0;
    s->says.shipping = some(w, s->says.amount ? 500 : 0, 12);
    s->says.amount += s->says.shipping;
    if (s->says.earned[MILES] && world_chance(w, 500))
        s->last_day = FIRST_DAY - 5 + (int32_t)world_between(w, 0, 40);
}

static void vary_refund(struct world *w, struct sale *s)
{
    s->says.shipping = some(w, 200, 12);
    if (world_chance(w, 150))
        s->says.lines[SALE_SKU_OF_EXCHANGES] = (struct sale_line){.exists = true, .qty = 1};
    if (s->refund != SALE_EXCHANGE)
        return;
    uint32_t sku = world_between(w, 0, SALE_SKU_OF_TIES - 1);
    s->says = (struct sale_state){0};
    add_line(w, &s->says, SALE_SKU_OF_EXCHANGES);
    add_line(w, &s->says, sku);
    if (world_chance(w, 500))
        s->says.lines[sku].amount = 0;
}

/* `kin` may be NULL. No two sales have the same `seq`, but for 0. */
static void vary_for_programme(struct world *w, uint32_t k, struct sale *s,
                               const struct message *kin)
{
    if (s->refund && world_chance(w, 300))
        s->refund = SALE_EXCHANGE;
    if (!s->is_void)
        (s->refund ? vary_refund : vary_version)(w, s);
    if (kin && kin->sale->updated && world_chance(w, 400)) {
        s->updated = kin->sale->updated;
        s->seq = 1 + k + MESSAGES_MAX * world_between(w, 0, 3);
    }
}

static void make_sale(struct world *w, uint32_t k, struct sale *s)
{
    uint32_t dice = world_between(w, 0, 19);

    s->key = dice < 3 ? 0 : world_between(w, 1, w->plan.n_keys);
    struct message *kin = s->key ? some_earlier(w, k, s->key) : NULL;
    s->ts = kin && world_chance(w, 600) ? kin->sale->ts : some_ts(w, s->key, k);
    s->refund = kin && dice >= 15 ? world_between(w, 1, SALE_REFUNDS) : 0;
    s->is_void = kin && (dice == 14 || dice == 15 || (dice == 13 && world_chance(w, 500)));
    s->is_original = s->key && dice == 3;
    s->is_stamped = s->key && world_chance(w, 150);
    if (s->key && world_chance(w, 600))
        s->updated = some_moment(w, k, 0);
    if (s->updated && !s->is_stamped && world_chance(w, 150))
        s->ts = s->updated;
    if (!s->is_void)
        (s->refund ? make_refund : make_version)(w, &s->says);
    if (w->plan.has_programme)
        vary_for_programme(w, k, s, kin);
    if (kin && !s->refund && world_chance(w, 150))
        make_tie(w, s, kin);
    s->content = k;
    w->messages[k].is_tied = kin && kin->is_tied && kin->sale->updated == s->updated;
}

/* The same content under other identities, and sent at another time. With another tag and city
 * the message is new, and only its version is a copy. */
static bool make_copy(struct world *w, uint32_t k, struct sale *s)
{
    struct message *m = &w->messages[k], *of = some_earlier(w, k, 0);

    for (uint32_t i = 0; of && i < k; i++) {
        if (w->messages[i].first == of->first && client_has_same_ids(&w->messages[i], m))
            return false;
    }
    if (!of)
        return false;
    *s = *of->sale;
    m->has_copies = of->has_copies = m->is_tied = of->is_tied = true;
    if (s->key && world_chance(w, 400))
        return true;
    memcpy(m->text, of->text, sizeof m->text);
    m->first = of->first;
    return true;
}

void shop_plan(struct world *w, uint32_t k)
{
    struct message *m = &w->messages[k];
    struct sale *s = world_alloc(w, sizeof *s);

    if (world_chance(w, 600)) {
        m->ids[0] = m->ids[rng_below(&w->rng, m->n_ids)];
        m->n_ids = 1;
    }
    if (!world_chance(w, 150) || !make_copy(w, k, s))
        make_sale(w, k, s);
    s->sent = some_moment(w, k, 1);
    m->sale = s;
    m->ts = s->ts;
    if (s->key)
        snprintf(m->key, sizeof m->key, "A%u", s->key);
}

void shop_repeat(struct world *w, uint32_t k, struct message *of)
{
    struct message *m = &w->messages[k];
    struct sale *s = world_alloc(w, sizeof *s);

    *s = *of->sale;
    s->sent = some_moment(w, k, 1);
    m->sale = s;
    m->has_copies = of->has_copies = true;
}

/* --- encoding --- */

struct values {
    struct named_value *all;
    size_t n;
};

static struct values new_values(struct world *w)
{
    enum { VALUES_MAX = 11 };
    return (struct values){arena_zalloc(&w->scratch, VALUES_MAX * sizeof(struct named_value)), 0};
}

static void add_number(struct values *to, const char *name, int64_t number)
{
    if (number)
        to->all[to->n++] = (struct named_value){
            .name = bytes_of_str(name), .type = VALUE_INTEGER, .integer = number};
}

static void add_text(struct values *to, const char *name, struct bytes text)
{
    if (text.len)
        to->all[to->n++] =
            (struct named_value){.name = bytes_of_str(name), .type = VALUE_TEXT, .text = text};
}

static void put_lines(struct world *w, const struct sale *s, struct event_message *e)
{
    e->lines = arena_zalloc(&w->scratch, SALE_SKUS * sizeof *e->lines);
    for (uint32_t sku = 0; sku < SALE_SKUS; sku++) {
        const struct sale_line *line = &s->says.lines[sku];
        if (!line->exists)
            continue;
        struct values fields = new_values(w);
        bool arrives = !s->refund || (s->refund == SALE_EXCHANGE && sku == SALE_SKU_OF_EXCHANGES);
        int sign = s->refund == SALE_EXCHANGE && !arrives ? -1 : 1;
        add_text(&fields, "sku", bytes_of_str(SKUS[sku]));
        add_text(&fields, "kind", bytes_of_str(KINDS[arrives ? sale_kind_of_sku(sku) : 0]));
        add_number(&fields, "qty", sign * line->qty);
        add_number(&fields, "amount", sign * line->amount);
        e->lines[e->n_lines++] = (struct line_message){fields.all, fields.n};
    }
}

static void put_counters(struct world *w, const struct sale *s, struct event_message *e)
{
    struct values earned = new_values(w), spent = new_values(w);

    for (size_t c = 0; c < SALE_COUNTERS; c++) {
        add_number(&earned, COUNTERS[c], s->says.earned[c]);
        add_number(&spent, COUNTERS[c], s->says.spent[c]);
    }
    e->counters = earned.all;
    e->n_counters = earned.n;
    e->spends = spent.all;
    e->n_spends = spent.n;
    if (s->last_day)
        e->last_day = arena_copy(&w->scratch, bytes_of_str(rewards_date_of(s->last_day).text));
}

/* The note is marked like the city, so that a search for erased data finds it in the history. */
void shop_put(struct world *w, const struct message *m, struct event_message *e)
{
    static const char *const REFUNDS[SALE_EXCHANGE + 1] = {"", "R1", "R2", "R3", "E1"};
    const struct sale *s = m->sale;
    struct values fields = new_values(w);
    char note[24];

    snprintf(note, sizeof note, "c%u%s", s->content, m->has_copies ? "" : "#mark");
    add_text(&fields, "no", bytes_of_str(m->key));
    add_text(&fields, "note", arena_copy(&w->scratch, bytes_of_str(note)));
    add_text(&fields, "kind", bytes_of_str(KINDS[s->says.kind]));
    add_text(&fields, s->refund == SALE_EXCHANGE ? "exchange" : "refund",
             bytes_of_str(REFUNDS[s->refund]));
    add_number(&fields, "amount", s->says.amount);
    add_number(&fields, "updated", s->updated);
    add_number(&fields, "seq", s->seq);
    add_number(&fields, "shipping", s->says.shipping);
    add_number(&fields, "void", s->is_void);
    add_number(&fields, "original", s->is_original);
    add_number(&fields, "corrects", s->key > 0); /* versions differ in their days */
    e->event = bytes_of_str("sale");
    e->fields = fields.all;
    e->n_fields = fields.n;
    e->order = s->is_stamped;
    e->sent = s->sent * 1000;
    put_lines(w, s, e);
    put_counters(w, s, e);
    /* A record needs no message id, and one that is used again hides nothing. That of a spend
     * tells attempts apart. */
    if (s->key && e->n_spends == 0 && !w->plan.gains_key && (m - w->messages) % 3 > 0)
        e->message_id = bytes_of_str((m - w->messages) % 3 == 1 ? "" : m->key);
}
