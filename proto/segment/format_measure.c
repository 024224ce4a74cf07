/* The canonical text of measures. It means the same whatever traits the schema has. */
#include "format.h"
#include "words.h"

#include <cluster/tables.h>

/* The place of a measure decides whether it needs parentheses. */
enum slot {
    SLOT_WHOLE,    /* the whole text */
    SLOT_ARGUMENT, /* of a function */
    SLOT_SUBJECT,  /* left in a comparison */
    SLOT_VALUE,    /* right in a comparison */
    SLOT_RESULT,   /* of a case */
    SLOT_SUMMAND,  /* left of + and - */
    SLOT_FACTOR,   /* right of + and -, left of * and / */
    SLOT_PRIMARY,  /* right of * and / */
    SLOT_MOVED,    /* before `at` */
    SLOT_KEY,      /* before "." and a column */
};

static void put_measure(struct buf *out, const struct measure *m, enum slot slot, bool in_full);

/* --- leaves --- */

static void put_day(struct buf *out, struct period_day day)
{
    format_amount(out, day.is_relative ? UNIT_DAYS_AGO : UNIT_DAY, day.day);
}

static void put_seconds(struct buf *out, int64_t seconds)
{
    bool is_hours = seconds % 3600 == 0;
    format_amount(out, UNIT_WHOLE, seconds / (is_hours ? 3600 : 60));
    put(out, is_hours ? "h" : "min");
}

static void put_period(struct buf *out, const struct period *p)
{
    if (period_ends_today(p)) {
        format_amount(out, UNIT_WHOLE, 1 - p->from.day);
        put(out, "d");
    } else if (p->kind == PERIOD_DAYS) {
        put_day(out, p->from);
        put(out, "..");
        put_day(out, p->to);
    } else if (p->kind == PERIOD_SECONDS) {
        put_seconds(out, p->back);
        if (p->back_to) {
            put(out, "..");
            put_seconds(out, p->back_to);
        }
    } else {
        put(out, p->kind == PERIOD_EVER ? "ever" : calendar_window_of(p->kind)->words[p->back]);
    }
}

/* Two plain days would be read as a window that all people share. */
static void put_own_window(struct buf *out, const struct measure *m, bool in_full)
{
    bool are_plain = true;
    for (size_t i = 0; i < 2; i++)
        are_plain &= measure_defined(m->operands[i])->kind <= MEASURE_TODAY;
    put(out, ", ");
    put_measure(out, m->operands[0], are_plain ? SLOT_MOVED : SLOT_SUMMAND, in_full);
    put(out, "..");
    put_measure(out, m->operands[1], SLOT_SUMMAND, in_full);
}

/* Without a condition, the bare name could be that of a counter. */
static void put_expiring_coupons(struct buf *out, const struct measure_events *e)
{
    put(out, "expiring(");
    if (e->n_wheres > 0)
        format_name(out, schema_event_stem(bytes_of_str(e->event->name)));
    else
        format_event(out, e->event, NULL);
    format_wheres(out, e->wheres, e->n_wheres);
    if (e->period.kind == PERIOD_MONTH) {
        put(out, e->period.back ? ", next_month)" : ", this_month)");
        return;
    }
    put(out, ", ");
    format_amount(out, UNIT_WHOLE, e->period.to.day + 1);
    put(out, "d)");
}

static void put_events(struct buf *out, const struct measure *m, bool in_full)
{
    const struct measure_events *e = &m->events;
    if (measure_is_expiring_coupons(e)) {
        put_expiring_coupons(out, e);
        return;
    }
    const bool counts_orders = measure_counts_orders(e); /* lines follow their order in a schema */
    put(out, fold_word(counts_orders ? FOLD_COUNT : e->fold));
    put(out, "(");
    format_event(out, e->event - counts_orders, e->field);
    format_join(out, e->join);
    if (e->by) {
        put(out, " by ");
        format_name(out, bytes_of_str(e->by->name));
    }
    format_wheres(out, e->wheres, e->n_wheres);
    if (period_days_after(&e->period)) {
        put(out, ", after ");
        put_events(out, m->operands[0], in_full);
        put(out, " + ");
        format_amount(out, UNIT_WHOLE, period_days_after(&e->period));
        put(out, "d");
    } else if (e->period.kind == PERIOD_OWN) {
        put_own_window(out, m, in_full);
    } else if (e->period.kind != period_unwritten(e)) {
        put(out, ", ");
        put_period(out, &e->period);
    }
    put(out, ")");
}

static void put_constant(struct buf *out, const struct measure *m)
{
    if (m->type == AS_TEXT)
        format_text(out, m->text);
    else if (m->type == AS_TRUTH)
        put(out, m->number ? "true" : "false");
    else
        format_amount(out,
                      m->type == AS_DATE    ? UNIT_DAY
                      : m->type == AS_WHOLE ? UNIT_WHOLE
                                            : UNIT_MILLIONTH,
                      m->number);
}

static void put_trait(struct buf *out, struct bytes name)
{
    static const char *const words[] = {"case", "else", "none", "today", "yesterday"};
    bool is_bare = lexer_is_bare_name(name);
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        is_bare = is_bare && !lexer_is_word(name, words[i]);
    if (is_bare) {
        buf_put(out, name.data, name.len);
        return;
    }
    put(out, "trait(");
    format_text(out, name);
    put(out, ")");
}

/* --- measures of measures --- */

static void put_case(struct buf *out, const struct measure *m, bool in_full)
{
    for (size_t i = 0; i < m->n_operands; i++) {
        put(out, i ? ", " : "case ");
        if (m->conditions[i])
            format_condition(out, m->conditions[i], in_full);
        put(out, m->conditions[i] ? ": " : "else ");
        if (m->operands[i])
            put_measure(out, m->operands[i], SLOT_RESULT, in_full);
        else
            put(out, "none");
    }
}

static void put_list(struct buf *out, const struct measure *const *items, size_t n, enum slot slot,
                     bool in_full)
{
    for (size_t i = 0; i < n; i++) {
        put(out, i ? ", " : "(");
        put_measure(out, items[i], slot, in_full);
    }
    put(out, ")");
}

static void put_applied(struct buf *out, const struct measure *m, bool in_full)
{
    static const char *const words[] = {[MEASURE_ADD] = " + ",
                                        [MEASURE_SUBTRACT] = " - ",
                                        [MEASURE_MULTIPLY] = " * ",
                                        [MEASURE_DIVIDE] = " / ",
#define X(kind, name, ...) [kind] = (name),
                                        FUNCTION_LIST(X)
#undef X
    };
    bool is_sum = m->kind <= MEASURE_SUBTRACT;
    if (m->kind > MEASURE_DIVIDE) {
        put(out, words[m->kind]);
        put_list(out, m->operands, m->n_operands, SLOT_ARGUMENT, in_full);
        return;
    }
    put_measure(out, m->operands[0], is_sum ? SLOT_SUMMAND : SLOT_FACTOR, in_full);
    put(out, words[m->kind]);
    put_measure(out, m->operands[1], is_sum ? SLOT_FACTOR : SLOT_PRIMARY, in_full);
}

static void put_nearest(struct buf *out, const struct measure *m, bool in_full)
{
    put(out, "nearest(");
    format_name(out, bytes_of_str(m->join.table->name));
    format_wheres(out, m->events.wheres, m->events.n_wheres);
    for (size_t i = 0; i < m->n_operands; i++) {
        put(out, ", ");
        put_measure(out, m->operands[i], SLOT_ARGUMENT, in_full);
    }
    if (m->number) {
        put(out, ", ");
        format_amount(out, UNIT_MILLIONTH, m->number * 1000);
    }
    put(out, ")");
}

static void put_plain(struct buf *out, const struct measure *m, bool in_full)
{
    switch ((int)m->kind) {
    case MEASURE_CONSTANT:
        put_constant(out, m);
        break;
    case MEASURE_TODAY:
        format_amount(out, UNIT_DAYS_AGO, m->number);
        break;
    case MEASURE_NOW:
        put_seconds(out, -m->number);
        put(out, " ago");
        break;
    case MEASURE_TRAIT:
    case MEASURE_COMPUTED:
        if (m->trait && m->trait->is_card)
            format_card(out, "card_until", m->trait);
        else
            put_trait(out, m->trait ? bytes_of_str(m->trait->name) : m->text);
        break;
    case MEASURE_LEVEL:
        put(out, "level");
        break;
    case MEASURE_EXPIRING:
        format_expiring(out, m->condition);
        break;
    case MEASURE_EVENTS:
        put_events(out, m, in_full);
        break;
    case MEASURE_BUCKET:
        put(out, "bucket(");
        format_text(out, m->text);
        put(out, ")");
        break;
    case MEASURE_CONDITION:
        format_condition(out, m->condition, in_full);
        break;
    case MEASURE_AT:
        put_measure(out, m->operands[0], SLOT_MOVED, in_full);
        put(out, " at ");
        put_day(out, m->day);
        break;
    case MEASURE_CASE:
        put_case(out, m, in_full);
        break;
    case MEASURE_IDS:
        put(out, "id(");
        put(out, m->ns->name);
        put(out, ")");
        break;
    case MEASURE_OF_EVENT:
        if (m->type == AS_TRUTH) {
            put(out, "walk_in");
            break;
        }
        format_event(out, m->events.event, m->events.field);
        put(out, m->events.field ? "" : ".day");
        break;
    case MEASURE_JOIN:
        put_measure(out, m->operands[0], SLOT_KEY, in_full);
        format_join(out, m->join);
        break;
    case MEASURE_NEAREST:
        put_nearest(out, m, in_full);
        break;
    case MEASURE_TOTAL: /* only for people: a report's formulas are not parsed again */
        put(out, "#");
        format_amount(out, UNIT_WHOLE, m->number);
        break;
    default:
        put_applied(out, m, in_full);
    }
}

/* A quoted text would be read as a trait, a sign as a subtraction from a trait called `case`, and
 * `true` as a keyword where a value belongs. */
static bool constant_needs_parentheses(const struct measure *m, enum slot slot)
{
    if (m->type == AS_TEXT)
        return slot == SLOT_WHOLE || slot == SLOT_SUBJECT;
    if (m->type == AS_TRUTH)
        return slot >= SLOT_SUMMAND;
    return m->type != AS_DATE && m->number < 0 && (slot == SLOT_SUBJECT || slot >= SLOT_SUMMAND);
}

static bool needs_parentheses(const struct measure *m, enum slot slot)
{
    switch ((int)m->kind) {
    case MEASURE_CONSTANT:
        return slot == SLOT_MOVED || constant_needs_parentheses(m, slot);
    case MEASURE_TODAY:
        return slot == SLOT_MOVED;
    case MEASURE_TRAIT:
    case MEASURE_COMPUTED:
        return slot == SLOT_RESULT || (slot == SLOT_VALUE && m->type == AS_TEXT);
    case MEASURE_AT:
    case MEASURE_JOIN:
        return slot == SLOT_KEY;
    case MEASURE_CONDITION:
    case MEASURE_CASE:
        return slot != SLOT_WHOLE;
    case MEASURE_ADD:
    case MEASURE_SUBTRACT:
        return slot >= SLOT_FACTOR;
    case MEASURE_MULTIPLY:
    case MEASURE_DIVIDE:
        return slot >= SLOT_PRIMARY;
    default:
        return false;
    }
}

static void put_measure(struct buf *out, const struct measure *m, enum slot slot, bool in_full)
{
    m = in_full ? measure_defined(m) : m;
    bool parentheses = needs_parentheses(m, slot);
    put(out, parentheses ? "(" : "");
    put_plain(out, m, in_full);
    put(out, parentheses ? ")" : "");
}

/* The card of `card_until(x) >= today`, which is written card(x). NULL: another comparison. */
static const struct schema_trait *card_held(const struct expr *e, bool in_full)
{
    const struct measure *date = in_full ? measure_defined(e->subject) : e->subject;
    const struct measure *day = in_full ? measure_defined(e->others[0]) : e->others[0];
    bool is_held = date->kind == MEASURE_TRAIT && date->trait && date->trait->is_card &&
                   e->test == TEST_AT_LEAST && day->kind == MEASURE_TODAY && day->number == 0;
    return is_held ? date->trait : NULL;
}

void format_comparison(struct buf *out, const struct expr *e, bool in_full)
{
    static const char *const signs[][2] = {
        [TEST_IN] = {" = ", " != "},
        [TEST_BETWEEN] = {" between ", " not between "},
        [TEST_LESS] = {" < "},
        [TEST_AT_MOST] = {" <= "},
        [TEST_GREATER] = {" > "},
        [TEST_AT_LEAST] = {" >= "},
        [TEST_LIKE] = {" like ", " not like "},
    };
    if (card_held(e, in_full)) {
        format_card(out, "card", card_held(e, in_full));
        return;
    }
    put_measure(out, e->subject, SLOT_SUBJECT, in_full);
    /* Behind a name it is a count, and must stay one. */
    if (in_full && comparison_reads_as_last(e))
        put(out, " + 0");
    if (e->test == TEST_IN && e->n_others > 1) {
        put(out, e->negate ? " not in " : " in ");
        put_list(out, e->others, e->n_others, SLOT_VALUE, in_full);
        return;
    }
    for (size_t i = 0; i < e->n_others; i++) {
        put(out, i ? " and " : signs[e->test][e->negate]);
        put_measure(out, e->others[i], SLOT_VALUE, in_full);
    }
}

void measure_format(const struct measure *m, struct buf *out)
{
    put_measure(out, m, SLOT_WHOLE, false);
}

void measure_format_full(const struct measure *m, struct buf *out)
{
    put_measure(out, m, SLOT_WHOLE, true);
}
