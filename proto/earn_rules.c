#include <proto/earn_rules.h>

#include <base/hash.h>
#include <cluster/earn_where.h>
#include <proto/judged_rows.h>

#include <assert.h>

static bool passes(const struct earn_test *t, const struct record_value *v, decimal_t rate)
{
    if (!v)
        return t->passes_missing;
    if (v->type != FIELD_NUMBER)
        return earn_test_text(t, v->text);
    return earn_test_number(t,
                            v->is_money ? record_share(v->number, rate, DECIMAL_ONE) : v->number);
}

static bool row_passes(const struct earn_test *t, const struct record_value *key,
                       struct judged_rows *rows)
{
    const struct lookup_cell cell =
        judged_rows_read(rows, t->column, key ? key->text : t->fallback);
    if (!cell.has_value)
        return t->passes_missing;
    return t->column->type == CELL_ENUM ? earn_test_text(t, cell.text)
                                        : earn_test_number(t, cell.number);
}

static bool test_passes(const struct earn_test *t, struct record_values values,
                        const struct earn_values *all)
{
    const struct record_value *v = record_values_find(values, t->field->id);
    return t->column ? row_passes(t, v, all->rows) : passes(t, v, all->rate);
}

/* An order's category is only that of its largest line, so the lines are tested where they have the
 * field. Numbers such as `amount` stay the order's. */
static bool tests_lines(const struct schema_earn *rule, const struct earn_test *t,
                        const struct earn_values *v)
{
    if (t->is_of_line)
        return rule->basis == EARN_LINES || v->n_lines > 0;
    if (rule->basis == EARN_LINES || t->field->type == FIELD_NUMBER ||
        !(rule->counter || rule->gift))
        return false;
    for (size_t i = 0; i < v->n_lines; i++) {
        if (record_values_find(v->lines[i], t->field->id))
            return true;
    }
    return false;
}

/* Sets a bit for each matching line, and returns their number. */
static size_t match_lines(const struct schema_earn *rule, const struct earn_values *v,
                          uint8_t *bits)
{
    size_t n = v->n_lines;
    assert(v->n_lines <= EVENT_LINES_MAX);
    for (size_t i = 0; i < v->n_lines; i++)
        bits[i / 8] = (uint8_t)((i % 8 ? bits[i / 8] : 0) | 1 << i % 8);
    for (size_t k = 0; k < rule->n_where; k++) {
        const struct earn_test *t = &rule->where[k];
        if (!t->field || !tests_lines(rule, t, v))
            continue;
        for (size_t i = 0; i < v->n_lines; i++) {
            if ((bits[i / 8] >> i % 8 & 1) && !test_passes(t, v->lines[i], v)) {
                bits[i / 8] ^= (uint8_t)(1 << i % 8);
                n--;
            }
        }
    }
    return n;
}

bool earn_rule_joins(const struct schema_earn *rule)
{
    for (size_t i = 0; i < rule->n_where; i++) {
        if (rule->where[i].column)
            return true;
    }
    return false;
}

bool earn_rule_holds(const struct schema_earn *rule, const struct earn_values *v)
{
    for (size_t i = 0; i < rule->n_where; i++) {
        const struct earn_test *t = &rule->where[i];
        if (t->field && !tests_lines(rule, t, v) && !test_passes(t, v->fields, v))
            return false;
    }
    return true;
}

uint32_t earn_rule_condition(const struct schema_earn *rule)
{
    return rule->condition.len > 0 ? (uint32_t)hash64(rule->condition) | 1 : 0;
}

uint32_t earn_rule_once(const struct schema_earn *rule)
{
    return rule->is_once_a_year
               ? (uint32_t)hash_u64((uint64_t)rule->birthday << 32 | earn_rule_target(rule)) | 1
               : 0;
}

/* `=` needs one listed element, and `!=` needs elements of which none is listed. */
static bool set_passes(const struct earn_test *t, struct bytes view)
{
    struct fact f;
    size_t n = 0, n_passing = 0;
    for (struct facts_set set = facts_set_of(view, t->trait->id); facts_set_next(&set, &f); n++)
        n_passing += earn_test_text(t, f.sub);
    return n_passing > 0 && (t->accepts == EARN_SAME || n_passing == n);
}

/* As in a segment, a missing trait passes no comparison. */
static bool person_passes(const struct earn_test *t, struct bytes view)
{
    if (!t->trait)
        return facts_tag_is_on(view, t->texts[0]);
    if (t->trait->type == TRAIT_SET)
        return set_passes(t, view);
    struct fact f = facts_trait(view, t->trait);
    return t->n_texts > 0 ? f.type == FACT_TEXT && earn_test_text(t, f.text)
                          : f.type == FACT_NUMBER && earn_test_number(t, f.number);
}

bool earn_rule_admits(const struct schema_earn *rule, struct bytes view)
{
    bool holds = true;
    for (size_t i = 0; i < rule->n_where; i++) {
        const struct earn_test *t = &rule->where[i];
        if (t->follows_or && holds)
            return true;
        if (!t->field && (holds || t->follows_or))
            holds = person_passes(t, view) != t->is_negated;
    }
    return holds;
}

static bool reads(const struct earn_test *t, const struct fact *f)
{
    if (t->trait)
        return f->name == t->trait->id;
    return !t->field && (f->kind == FACT_TAG || f->kind == FACT_LISTED) &&
           bytes_equal(facts_tag_of(f), t->texts[0]);
}

msec_t earn_rule_last_write(const struct schema_earn *rule, struct bytes facts)
{
    msec_t last = INT64_MIN;
    struct fact f;
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        for (size_t i = 0; i < rule->n_where; i++) {
            if (reads(&rule->where[i], &f) && f.ts / MOMENTS_A_MS > last)
                last = f.ts / MOMENTS_A_MS;
        }
    }
    return last;
}

/* The `field` of a term for the money of lines. */
static name_id field_of_money(const struct earn_values *v)
{
    const name_id amount = name_id_of(NAME_FIELD, bytes_of_str("amount"));
    for (size_t i = 0; i < v->n_lines && !v->skips_bare_lines; i++) {
        if (!record_values_find(v->lines[i], amount))
            return amount;
    }
    return 0;
}

static void put_term(struct buf *out, const struct schema_earn *rule, const struct earn_values *v,
                     size_t counter, bool with_days, bool waits)
{
    static const enum earning_base BASES[] = {[EARN_FIXED] = EARNING_FIXED,
                                              [EARN_FIELD] = EARNING_OF_FIELD,
                                              [EARN_LINES] = EARNING_OF_LINES};
    static const enum earning_birthday SPANS[] = {[EARN_ANY_DAY] = EARNING_ANY_DAY,
                                                  [EARN_BIRTH_DAY] = EARNING_ON_DAY,
                                                  [EARN_BIRTH_MONTH] = EARNING_IN_MONTH};
    uint8_t bits[(EVENT_LINES_MAX + 7) / 8], levels[SCHEMA_LEVELS_MAX * sizeof(name_id)],
        cards[SCHEMA_LEVELS_MAX * sizeof(name_id)];
    size_t n_matching = rule->n_where > 0 ? match_lines(rule, v, bits) : v->n_lines;
    const bool gives = (n_matching > 0 || (rule->basis != EARN_LINES && v->n_lines == 0)) &&
                       (!waits || earn_rule_holds(rule, v));
    if (!gives && !waits)
        return;
    const bool is_of_amount = rule->of && strcmp(rule->of->name, "amount") == 0;
    if (rule->basis != EARN_LINES && !is_of_amount)
        n_matching = v->n_lines; /* one matching line is enough */
    for (size_t i = 0; i < rule->n_levels; i++)
        bytes_store_u32(levels + i * sizeof(name_id), rule->levels[i]);
    for (size_t i = 0; i < rule->n_cards; i++)
        bytes_store_u32(cards + i * sizeof(name_id), rule->cards[i]);
    bool is_of_shares = (rule->of && rule->of->is_derived) ||
                        (rule->basis == EARN_FIELD && n_matching < v->n_lines);
    const name_id field = is_of_shares || (is_of_amount && rule->basis == EARN_LINES)
                              ? field_of_money(v)
                          : rule->of && !is_of_amount ? rule->of->id
                                                      : 0;
    earning_term_put(out, &(struct earning_term){
                              .counter = (uint8_t)counter,
                              .rule = rule->id,
                              .base = is_of_shares ? EARNING_OF_SHARES : BASES[rule->basis],
                              .field = field,
                              .rate = gives ? rule->rate : 0,
                              .awaits = waits ? rule->id : 0,
                              .has_from = with_days,
                              .has_until = with_days && rule->until != INT32_MAX,
                              .from = rule->from,
                              .until = rule->until,
                              .lines = {bits, n_matching < v->n_lines ? (v->n_lines + 7) / 8 : 0},
                              .levels = {levels, rule->n_levels * sizeof(name_id)},
                              .cards = {cards, rule->n_cards * sizeof(name_id)},
                              .at_least = rule->at_least,
                              .is_first = rule->is_first,
                              .weekdays = with_days ? rule->weekdays : 0,
                              .days = with_days ? rule->days : 0,
                              .per = rule->per,
                              .condition = earn_rule_condition(rule),
                              .once = earn_rule_once(rule),
                              .birthday = SPANS[rule->birthday],
                              .birthday_of = rule->birthday_of ? rule->birthday_of->id : 0});
}

void earn_rule_put(struct buf *out, const struct schema_earn *rule, const struct earn_values *v,
                   size_t counter, bool with_days)
{
    put_term(out, rule, v, counter, with_days, false);
}

bool earn_rule_lacks_row(const struct schema_earn *rule, const struct earn_values *v)
{
    uint8_t bits[(EVENT_LINES_MAX + 7) / 8];
    if (!v->rows || !earn_rule_joins(rule))
        return false;
    v->rows->lacks_value = false;
    if (earn_rule_holds(rule, v) || v->rows->lacks_value)
        (void)match_lines(rule, v, bits);
    return v->rows->lacks_value;
}

void earn_rule_put_waiting(struct buf *out, const struct schema_earn *rule,
                           const struct earn_values *v, size_t counter, bool with_days)
{
    put_term(out, rule, v, counter, with_days, true);
}

uint32_t earn_rules_charges(const struct schema_event *e, struct record_values fields)
{
    uint32_t bits = 0;
    for (size_t i = 0; e->has_charges && i < e->n_fields; i++) {
        const struct record_value *v =
            e->fields[i].is_charge ? record_values_find(fields, e->fields[i].id) : NULL;
        bits |= v ? 1U << (v - fields.items) : 0;
    }
    return bits;
}

int64_t earn_rules_points(const struct schema_event *e, name_id counter, int32_t day,
                          const struct earn_values *v)
{
    struct earning_basis basis = {.day = day,
                                  .fields = v->fields,
                                  .charges = earn_rules_charges(e, v->fields),
                                  .lines = v->lines,
                                  .n_lines = v->n_lines};
    struct buf terms = {0};
    assert(v->rate == DECIMAL_ONE);
    for (size_t i = 0; i < e->n_earn; i++) {
        const struct schema_earn *rule = &e->earn[i];
        if (rule->counter && rule->counter->id == counter && earn_rule_covers(rule, day) &&
            earn_rule_holds(rule, v))
            earn_rule_put(&terms, rule, v, 0, false);
    }
    int64_t points = earning_points(earning_sum(buf_bytes(&terms), 0, &basis));
    buf_free(&terms);
    return points;
}
