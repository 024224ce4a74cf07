/* z is a zigzag varint.
 *
 *   term   u8 base + the flags of its parts, u8 counter, varint rate; then the parts: u32 rule,
 *          u32 field, z from, z until, bytes lines, bytes levels, (u8 birthday + 4 if it is
 *          for a first record + the flags of more parts, u32 the birthday's trait unless there is
 *          no birthday and there are more parts); then those: varint per (for shares with u32
 *          rule), (varint days, u8 weekdays), u32 condition, u32 once, (varint at_least, bytes
 * cards) stamp  each u8 match of a birthday and u32 its trait, or u8 3 and u32 level, or u8 4 and
 * u32 whether it is the first, or u8 5 (late) and u32 0, or u8 earning_answer and u32 id
 */
#include <proto/earning.h>

#include <base/alloc.h>
#include <proto/points.h>
#include <proto/shares.h>

#include <stdlib.h>

enum {
    BASE_MASK = 3,
    HAS_FIELD = 1 << 2,
    HAS_FROM = 1 << 3,
    HAS_UNTIL = 1 << 4,
    HAS_LINES = 1 << 5,
    HAS_LEVELS = 1 << 6,
    HAS_OCCASION = 1 << 7
};
enum {
    BIRTHDAY_MASK = 3,
    AWAITS_ROW = BIRTHDAY_MASK, /* this byte and u32 `awaits` precede the usual one */
    FOR_FIRST = 1 << 2,
    HAS_PER = 1 << 3,
    HAS_DAYS = 1 << 4,
    HAS_CONDITION = 1 << 5,
    HAS_ONCE = 1 << 6,
    HAS_ACCOUNT = 1 << 7
};
/* In millionths. A converted refund may leave 99.999997, which must not cost a whole step. */
enum { ROUNDING_SLACK = 50 };

#define ONE_POINT ((wide_t)DECIMAL_ONE * DECIMAL_ONE)
#define SUM_MAX (ONE_POINT * BOOKING_AMOUNT_MAX)

/* --- terms --- */

static void put_occasion(struct buf *out, const struct earning_term *t)
{
    uint8_t flags =
        (uint8_t)((int)t->birthday | (t->is_first ? FOR_FIRST : 0) | (t->per ? HAS_PER : 0) |
                  (t->days || t->weekdays ? HAS_DAYS : 0) | (t->condition ? HAS_CONDITION : 0) |
                  (t->once ? HAS_ONCE : 0) | (t->at_least || t->cards.len ? HAS_ACCOUNT : 0));
    if (t->awaits) {
        buf_put_u8(out, AWAITS_ROW);
        buf_put_u32(out, t->awaits);
    }
    buf_put_u8(out, flags);
    if (t->birthday || flags < HAS_PER)
        buf_put_u32(out, t->birthday_of);
    if (t->per)
        buf_put_varint(out, (uint64_t)t->per);
    if (t->per && t->base == EARNING_OF_SHARES)
        buf_put_u32(out, t->rule);
    if (flags & HAS_DAYS) {
        buf_put_varint(out, t->days);
        buf_put_u8(out, t->weekdays);
    }
    if (t->condition)
        buf_put_u32(out, t->condition);
    if (t->once)
        buf_put_u32(out, t->once);
    if (flags & HAS_ACCOUNT) {
        buf_put_varint(out, (uint64_t)t->at_least);
        buf_put_bytes(out, t->cards);
    }
}

static void take_occasion(struct reader *r, struct earning_term *out)
{
    uint8_t flags = reader_u8(r);
    if (flags == AWAITS_ROW) {
        out->awaits = reader_u32(r);
        flags = reader_u8(r);
    }
    out->is_first = (flags & FOR_FIRST) != 0;
    out->birthday = (enum earning_birthday)(flags & BIRTHDAY_MASK);
    out->birthday_of = out->birthday || flags < HAS_PER ? reader_u32(r) : 0;
    out->per = flags & HAS_PER ? (decimal_t)reader_varint(r) : 0;
    if (out->per && out->base == EARNING_OF_SHARES)
        out->rule = reader_u32(r);
    out->days = flags & HAS_DAYS ? (uint32_t)reader_varint(r) : 0;
    out->weekdays = flags & HAS_DAYS ? reader_u8(r) : 0;
    out->condition = flags & HAS_CONDITION ? reader_u32(r) : 0;
    out->once = flags & HAS_ONCE ? reader_u32(r) : 0;
    out->at_least = flags & HAS_ACCOUNT ? (decimal_t)reader_varint(r) : 0;
    out->cards = flags & HAS_ACCOUNT ? reader_bytes(r) : bytes_of(NULL, 0);
    r->ok = r->ok && out->at_least >= 0 && out->cards.len % sizeof(uint32_t) == 0 &&
            out->birthday <= EARNING_ON_DAY && out->per >= 0;
}

void earning_term_put(struct buf *out, const struct earning_term *t)
{
    bool occasion = t->birthday || t->is_first || t->per || t->days || t->weekdays ||
                    t->condition || t->at_least || t->cards.len || t->awaits;
    buf_put_u8(out,
               (uint8_t)((int)t->base | (t->field ? HAS_FIELD : 0) | (t->has_from ? HAS_FROM : 0) |
                         (t->has_until ? HAS_UNTIL : 0) | (t->lines.len ? HAS_LINES : 0) |
                         (t->levels.len ? HAS_LEVELS : 0) | (occasion ? HAS_OCCASION : 0)));
    buf_put_u8(out, t->counter);
    buf_put_varint(out, (uint64_t)t->rate);
    if (t->base == EARNING_OF_LINES)
        buf_put_u32(out, t->rule);
    if (t->field)
        buf_put_u32(out, t->field);
    if (t->has_from)
        buf_put_zigzag(out, t->from);
    if (t->has_until)
        buf_put_zigzag(out, t->until);
    if (t->lines.len)
        buf_put_bytes(out, t->lines);
    if (t->levels.len)
        buf_put_bytes(out, t->levels);
    if (occasion)
        put_occasion(out, t);
}

bool earning_term_next(struct reader *r, struct earning_term *out)
{
    if (!r->ok || reader_left(r) == 0)
        return false;
    uint8_t flags = reader_u8(r);
    *out = (struct earning_term){.base = (enum earning_base)(flags & BASE_MASK)};
    out->counter = reader_u8(r);
    out->rate = (decimal_t)reader_varint(r);
    out->rule = out->base == EARNING_OF_LINES ? reader_u32(r) : 0;
    out->field = flags & HAS_FIELD ? reader_u32(r) : 0;
    out->has_from = (flags & HAS_FROM) != 0;
    out->has_until = (flags & HAS_UNTIL) != 0;
    out->from = out->has_from ? (int32_t)reader_zigzag(r) : 0;
    out->until = out->has_until ? (int32_t)reader_zigzag(r) : 0;
    out->lines = flags & HAS_LINES ? reader_bytes(r) : bytes_of(NULL, 0);
    out->levels = flags & HAS_LEVELS ? reader_bytes(r) : bytes_of(NULL, 0);
    if (flags & HAS_OCCASION)
        take_occasion(r, out);
    r->ok = r->ok && out->rate >= 0 && out->levels.len % sizeof(uint32_t) == 0;
    return r->ok;
}

bool earning_awaits_row(struct bytes terms)
{
    struct earning_term t;
    if (terms.len == 0 || !memchr(terms.data, AWAITS_ROW, terms.len))
        return false;
    for (struct reader r = reader_of(terms); earning_term_next(&r, &t);) {
        if (t.awaits)
            return true;
    }
    return false;
}

bool earning_days_have(uint32_t days, uint8_t weekdays, int32_t day)
{
    enum { THURSDAY = 3 }; /* day 0 */
    int year, month, mday;
    clock_date_of_day(day, &year, &month, &mday);
    return (!days || (days >> (mday - 1) & 1)) &&
           (!weekdays || (weekdays >> (day % 7 + 7 + THURSDAY) % 7 & 1));
}

bool earning_term_covers(const struct earning_term *t, int32_t day)
{
    return (!t->has_from || day >= t->from) && (!t->has_until || day <= t->until) &&
           (!(t->days | t->weekdays) || earning_days_have(t->days, t->weekdays, day));
}

/* --- stamps --- */

void earning_stamp_level(struct buf *stamp, name_id level)
{
    buf_put_u8(stamp, EARNING_LEVEL);
    buf_put_u32(stamp, level);
}

void earning_stamp_birthday(struct buf *stamp, name_id trait, enum earning_birthday match)
{
    buf_put_u8(stamp, (uint8_t)match);
    buf_put_u32(stamp, trait);
}

void earning_stamp_first(struct buf *stamp, bool is_first)
{
    buf_put_u8(stamp, EARNING_FIRST);
    buf_put_u32(stamp, is_first);
}

void earning_stamp_late(struct buf *stamp)
{
    buf_put_u8(stamp, EARNING_LATE);
    buf_put_u32(stamp, 0);
}

struct bytes earning_stamp_present(struct bytes stamp)
{
    size_t at = stamp.len;
    while (at >= EARNING_ANSWER_BYTES && stamp.data[at - EARNING_ANSWER_BYTES] != EARNING_CHANGED)
        at -= EARNING_ANSWER_BYTES;
    return at == 0 ? stamp : bytes_of(stamp.data + at, stamp.len - at);
}

/* Steps back over the present answers, and shortens `stamp`. */
static bool take_last(struct bytes *stamp, uint8_t *kind, uint32_t *id)
{
    if (stamp->len < EARNING_ANSWER_BYTES)
        return false;
    stamp->len -= EARNING_ANSWER_BYTES;
    *kind = stamp->data[stamp->len];
    *id = bytes_load_u32(stamp->data + stamp->len + 1);
    return *kind != EARNING_CHANGED;
}

static bool has_answer(struct bytes stamp, uint8_t kind, uint32_t value)
{
    uint8_t answer;
    for (uint32_t id; take_last(&stamp, &answer, &id);) {
        if (answer == kind && id == value)
            return true;
    }
    return false;
}

static bool find_answer(struct bytes stamp, uint8_t kind, uint32_t *id)
{
    for (uint8_t answer; take_last(&stamp, &answer, id);) {
        if (answer == kind)
            return true;
    }
    return false;
}

bool earning_stamp_is_rated(struct bytes stamp, int32_t *since)
{
    uint32_t day;
    if (!find_answer(stamp, EARNING_RATED, &day))
        return false;
    if (since)
        *since = (int32_t)day;
    return true;
}

void earning_stamp_put(struct buf *stamp, enum earning_answer answer, uint32_t id)
{
    buf_put_u8(stamp, (uint8_t)answer);
    buf_put_u32(stamp, id);
}

bool earning_stamp_has(struct bytes stamp, enum earning_answer answer, uint32_t id)
{
    return has_answer(stamp, (uint8_t)answer, id);
}

bool earning_stamped_first(struct bytes stamp, bool *is_first)
{
    bool says_no = has_answer(stamp, EARNING_FIRST, 0) || has_answer(stamp, EARNING_WALK_IN, 0);
    *is_first = !says_no && has_answer(stamp, EARNING_FIRST, 1);
    return says_no || *is_first;
}

bool earning_stamped_late(struct bytes stamp)
{
    return has_answer(stamp, EARNING_LATE, 0);
}

bool earning_stamped_level(struct bytes stamp, name_id *level)
{
    return find_answer(stamp, EARNING_LEVEL, level);
}

bool earning_stamped_birthday(struct bytes stamp, name_id trait, enum earning_birthday *match)
{
    uint8_t answer;
    for (uint32_t id; take_last(&stamp, &answer, &id);) {
        if (id == trait && answer <= EARNING_ON_DAY) {
            *match = (enum earning_birthday)answer;
            return true;
        }
    }
    return false;
}

bool earning_check(const struct version *v)
{
    struct reader r = reader_of(v->terms);
    struct earning_term t;
    size_t n = 0;
    while (earning_term_next(&r, &t))
        n++;
    return r.ok && n <= EARN_RULES_MAX && v->stamp.len % EARNING_ANSWER_BYTES == 0;
}

/* --- points --- */

static bool has_level(struct bytes levels, struct bytes stamp)
{
    name_id level;
    if (!earning_stamped_level(stamp, &level))
        return false;
    for (struct reader r = reader_of(levels); reader_left(&r) > 0;) {
        if (reader_u32(&r) == level)
            return true;
    }
    return false;
}

static bool has_card(struct bytes cards, struct bytes stamp)
{
    for (struct reader r = reader_of(cards); reader_left(&r) > 0;) {
        if (has_answer(stamp, EARNING_CARD, reader_u32(&r)))
            return true;
    }
    return false;
}

static bool applies(const struct earning_term *t, const struct earning_basis *b)
{
    enum earning_birthday match;
    bool is_first;
    return earning_term_covers(t, b->day) &&
           (!t->condition || has_answer(b->stamp, EARNING_IF_HOLDS, t->condition)) &&
           (!t->once || !has_answer(b->stamp, EARNING_BARRED, t->once)) &&
           (t->levels.len == 0 || has_level(t->levels, b->stamp)) &&
           (t->cards.len == 0 || has_card(t->cards, b->stamp)) &&
           (!t->at_least || earning_goods(b) >= t->at_least - ROUNDING_SLACK) &&
           (!t->is_first || (earning_stamped_first(b->stamp, &is_first) && is_first)) &&
           (!t->birthday ||
            (earning_stamped_birthday(b->stamp, t->birthday_of, &match) && match >= t->birthday));
}

static decimal_t number_of(struct record_values v, name_id field)
{
    const struct record_value *found = record_values_find(v, field);
    return found && found->type == FIELD_NUMBER ? found->number : 0;
}

decimal_t earning_goods(const struct earning_basis *b)
{
    return wide_bounded(number_of(b->fields, name_id_of(NAME_FIELD, bytes_of_str("amount"))) -
                        (wide_t)record_values_charges(b->fields, b->charges));
}

static bool has_line(struct bytes matches, size_t i)
{
    return matches.len == 0 || (i / 8 < matches.len && (matches.data[i / 8] >> i % 8 & 1));
}

static decimal_t *new_shares(const struct earning_basis *b, const struct record_values *lines,
                             size_t n)
{
    decimal_t *shares = zalloc_or_abort((n + 1) * sizeof *shares);
    shares_spread(b->fields, b->charges, lines, b->used ? b->used->weights : NULL, n, shares);
    return shares;
}

static decimal_t sum_of_shares(struct bytes matches, const struct earning_basis *b)
{
    struct earning_used *all = b->used;
    if (all && !all->shares)
        all->shares = new_shares(b, all->lines, all->n_lines);
    decimal_t *own = all ? NULL : new_shares(b, b->lines, b->n_lines);
    const decimal_t *shares = all ? all->shares + (b->lines - all->lines) : own;
    wide_t sum = 0;
    for (size_t i = 0; i < b->n_lines; i++)
        sum += has_line(matches, i) ? shares[i] : 0;
    free(own);
    return wide_bounded(sum);
}

/* Adds up the shares that reports show, of all matching lines or only of those without an amount.
 */
static decimal_t sum_of_assigned(struct bytes matches, bool only_bare,
                                 const struct earning_basis *b)
{
    const struct earning_used *all = b->used;
    const struct shares_order order = {b->fields, b->charges, all ? all->lines : b->lines,
                                       all ? all->n_lines : b->n_lines};
    decimal_t *shares = new_shares(b, order.lines, order.n_lines);
    wide_t sum = 0;
    (void)shares_assign(&order, all ? all->sold : NULL, shares);
    for (size_t i = 0; i < b->n_lines; i++) {
        if (has_line(matches, i) && (!only_bare || shares_is_bare(b->lines[i])))
            sum += shares[(size_t)(b->lines - order.lines) + i];
    }
    free(shares);
    return wide_bounded(sum);
}

static decimal_t sum_of_lines(struct bytes matches, name_id field, const struct earning_basis *b)
{
    wide_t sum = 0;
    for (size_t i = 0; i < b->n_lines; i++) {
        if (has_line(matches, i))
            sum += number_of(b->lines[i], field);
    }
    return wide_bounded(sum);
}

/* NULL: there is no room for another rule. */
static decimal_t *used_by(struct earning_used *used, uint32_t rule)
{
    for (size_t i = 0; i < used->n; i++) {
        if (used->rules[i] == rule)
            return &used->amounts[i];
    }
    if (used->n == sizeof used->rules / sizeof *used->rules)
        return NULL;
    used->rules[used->n] = rule;
    used->amounts[used->n] = used->rests[used->n] = 0;
    return &used->amounts[used->n++];
}

static decimal_t units_of(const struct earning_term *t, const struct earning_basis *b,
                          name_id amount)
{
    if (t->base == EARNING_FIXED)
        return DECIMAL_ONE;
    if (t->field && t->field != amount)
        return t->base == EARNING_OF_LINES ? sum_of_lines(t->lines, t->field, b)
                                           : number_of(b->fields, t->field);
    decimal_t goods = wide_bounded(number_of(b->fields, amount) -
                                   (wide_t)record_values_charges(b->fields, b->charges));
    if (t->base == EARNING_OF_FIELD)
        return goods;
    if (t->base == EARNING_OF_SHARES)
        return t->field ? sum_of_assigned(t->lines, false, b) : sum_of_shares(t->lines, b);
    decimal_t listed = sum_of_lines(t->lines, amount, b);
    if (t->field)
        listed = int64_add_saturating(listed, sum_of_assigned(t->lines, true, b));
    if (!record_values_find(b->fields, amount))
        return listed;
    decimal_t *used = b->used ? used_by(b->used, t->rule) : NULL;
    decimal_t open = used ? goods - *used : goods;
    decimal_t units = open < listed ? open : listed;
    if (used && units > 0)
        *used += units;
    return units;
}

/* The lines of an order and of its exchanges fill a rule's steps together. */
static wide_t full_steps(const struct earning_term *t, wide_t units, struct earning_used *used)
{
    const decimal_t *amount = used && t->rule ? used_by(used, t->rule) : NULL;
    decimal_t *rest = amount ? &used->rests[amount - used->amounts] : NULL;
    units += rest ? *rest : 0;
    wide_t steps = (units + (t->per >= DECIMAL_ONE / 100 ? ROUNDING_SLACK : 0)) / t->per;
    if (rest)
        *rest = (decimal_t)(units - steps * t->per);
    return steps < BOOKING_AMOUNT_MAX ? steps : BOOKING_AMOUNT_MAX;
}

wide_t earning_sum(struct bytes terms, size_t counter, const struct earning_basis *b)
{
    name_id amount = name_id_of(NAME_FIELD, bytes_of_str("amount"));
    struct earning_term t;
    wide_t sum = 0, by_level = 0, by_card = 0;
    for (struct reader r = reader_of(terms);
         sum + by_level + by_card < SUM_MAX && earning_term_next(&r, &t);) {
        decimal_t units = t.counter == counter && applies(&t, b) ? units_of(&t, b, amount) : 0;
        wide_t *to = t.cards.len ? &by_card : t.levels.len ? &by_level : &sum;
        if (units > 0)
            *to += (t.per ? full_steps(&t, units, b->used) * DECIMAL_ONE : units) * t.rate;
    }
    sum += by_level > by_card ? by_level : by_card;
    return sum < SUM_MAX ? sum : SUM_MAX;
}

decimal_t earning_paid_for(struct bytes terms, size_t place, const struct earning_basis *b)
{
    struct earning_term t;
    decimal_t most = 0;
    for (struct reader r = reader_of(terms); earning_term_next(&r, &t);) {
        bool is_of_lines = t.base == EARNING_OF_LINES || t.base == EARNING_OF_SHARES;
        if (t.counter != place || !is_of_lines || !applies(&t, b))
            continue;
        decimal_t paid = t.field == name_id_of(NAME_FIELD, bytes_of_str("amount"))
                             ? sum_of_assigned(t.lines, false, b)
                             : sum_of_shares(t.lines, b);
        most = paid > most ? paid : most;
    }
    return most;
}

int64_t earning_points(wide_t sum)
{
    return sum < SUM_MAX ? (int64_t)(sum / ONE_POINT) : BOOKING_AMOUNT_MAX;
}

static bool take_converted(struct reader *r, decimal_t rate, struct arena *arena,
                           struct record_values *out)
{
    *out = (struct record_values){0};
    if (reader_left(r) == 0)
        return true;
    struct record_value *room = arena_alloc(arena, (*r->p + 1U) * sizeof *room);
    if (room && record_values_take(r, room, out))
        record_values_convert(*out, rate, DECIMAL_ONE);
    return room != NULL;
}

int64_t earning_of_version(const struct version *v, size_t counter, int32_t day,
                           struct arena *arena)
{
    struct earning_basis b = {.day = day, .stamp = v->stamp, .charges = v->charges};
    struct reader fields = reader_of(v->fields), of_lines = reader_of(v->lines);
    decimal_t rate = v->currency.len > 0 ? v->rate : DECIMAL_ONE;
    (void)reader_u32(&of_lines);
    b.n_lines = (size_t)reader_varint(&of_lines);
    struct record_values *lines = arena_alloc(arena, (b.n_lines + 1) * sizeof *lines);
    bool has_room = lines && take_converted(&fields, rate, arena, &b.fields);
    for (size_t i = 0; i < b.n_lines && has_room; i++)
        has_room = take_converted(&of_lines, rate, arena, &lines[i]);
    b.lines = lines;
    return has_room ? earning_points(earning_sum(v->terms, counter, &b)) : -1;
}
