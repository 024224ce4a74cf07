#include <proto/earn_rules.h>

#include <cluster/earn_where.h>
#include <proto/earning.h>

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

static bool passes_all(const struct schema_earn *rule, bool is_line, struct record_values values,
                       decimal_t rate)
{
    for (size_t i = 0; i < rule->n_where; i++) {
        const struct earn_test *t = &rule->where[i];
        if (t->is_of_line == is_line && !passes(t, record_values_find(values, t->field->id), rate))
            return false;
    }
    return true;
}

bool earn_rule_holds(const struct schema_earn *rule, const struct earn_values *v)
{
    return passes_all(rule, false, v->fields, v->rate);
}

/* Sets a bit for each matching line, and returns their number. */
static size_t match_lines(const struct schema_earn *rule, const struct earn_values *v,
                          uint8_t *bits)
{
    size_t n = 0;
    assert(v->n_lines <= EVENT_LINES_MAX);
    for (size_t i = 0; i < v->n_lines; i++) {
        bool matches = passes_all(rule, true, v->lines[i], v->rate);
        bits[i / 8] = (uint8_t)((i % 8 ? bits[i / 8] : 0) | matches << i % 8);
        n += matches;
    }
    return n;
}

void earn_rule_put(struct buf *out, const struct schema_earn *rule, const struct earn_values *v,
                   size_t counter, bool with_days)
{
    static const enum earning_base BASES[] = {[EARN_FIXED] = EARNING_FIXED,
                                              [EARN_FIELD] = EARNING_OF_FIELD,
                                              [EARN_LINES] = EARNING_OF_LINES};
    static const enum earning_birthday SPANS[] = {[EARN_ANY_DAY] = EARNING_ANY_DAY,
                                                  [EARN_BIRTH_DAY] = EARNING_ON_DAY,
                                                  [EARN_BIRTH_MONTH] = EARNING_IN_MONTH};
    uint8_t bits[(EVENT_LINES_MAX + 7) / 8], levels[SCHEMA_LEVELS_MAX * sizeof(name_id)];
    size_t n_matching = rule->basis == EARN_LINES ? match_lines(rule, v, bits) : v->n_lines;
    if (rule->basis == EARN_LINES && n_matching == 0)
        return;
    for (size_t i = 0; i < rule->n_levels; i++)
        bytes_store_u32(levels + i * sizeof(name_id), rule->levels[i]);
    bool is_of_shares = rule->of && rule->of->is_derived;
    earning_term_put(out,
                     &(struct earning_term){
                         .counter = (uint8_t)counter,
                         .rule = rule->id,
                         .base = is_of_shares ? EARNING_OF_SHARES : BASES[rule->basis],
                         .field = rule->of && !is_of_shares && strcmp(rule->of->name, "amount") != 0
                                      ? rule->of->id
                                      : 0,
                         .rate = rule->rate,
                         .has_from = with_days,
                         .has_until = with_days && rule->until != INT32_MAX,
                         .from = rule->from,
                         .until = rule->until,
                         .lines = {bits, n_matching < v->n_lines ? (v->n_lines + 7) / 8 : 0},
                         .levels = {levels, rule->n_levels * sizeof(name_id)},
                         .is_first = rule->is_first,
                         .birthday = SPANS[rule->birthday],
                         .birthday_of = rule->birthday_of ? rule->birthday_of->id : 0});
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
        if (rule->counter->id == counter && earn_rule_covers(rule, day) && earn_rule_holds(rule, v))
            earn_rule_put(&terms, rule, v, 0, false);
    }
    int64_t points = earning_points(earning_sum(buf_bytes(&terms), 0, &basis));
    buf_free(&terms);
    return points;
}
