#include "amount.h"
#include "parser.h"

#include <cluster/levels.h>
#include <segment/joined.h>

#include <stdio.h>
#include <stdlib.h>

enum { CHANNEL_DAYS_MAX = 3660 };

/* --- names --- */

static void suggest(struct suggestion *s, const char *name)
{
    suggestion_add(s, bytes_of_str(name));
}

bool check_may_echo(const struct token *name)
{
    if (name->kind != TOKEN_WORD || name->text.len > NAME_MAX_LEN)
        return false;
    for (size_t i = 0; i < name->text.len; i++) {
        if (name->text.data[i] < 0x20 || name->text.data[i] > 0x7E)
            return false;
    }
    return true;
}

enum error_code check_unknown_name(struct parser *p, const struct token *name, const char *what,
                                   const struct suggestion *s)
{
    char hint[NAME_MAX_LEN + 32] = "";
    if (s->best.len)
        snprintf(hint, sizeof hint, CODED(did_you_mean, "; did you mean '%.*s'?"), (int)s->best.len,
                 (const char *)s->best.data);
    if (check_may_echo(name))
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED_AROUND(unknown_name, (2), "column %u: unknown %s '%.*s'") "%s",
                         name->column, what, (int)name->text.len, (const char *)name->text.data,
                         hint);
    return error_set(p->err, ERR_UNKNOWN_NAME,
                     CODED_AROUND(unknown_kind, (2), "column %u: unknown %s") "%s", name->column,
                     what, hint);
}

enum error_code check_text(struct parser *p, const struct token *name, const char *what,
                           size_t max_len)
{
    if (name->text.len == 0)
        return error_set(
            p->err, ERR_INVALID,
            CODED_AROUND(found_empty_text, (2), "column %u: expected %s, found an empty text"),
            name->column, what);
    if (name->text.len > max_len)
        return error_set(p->err, ERR_INVALID,
                         CODED_AROUND(name_too_long, (2),
                                      "column %u: expected %s of at most %zu bytes, found %zu"),
                         name->column, what, max_len, name->text.len);
    return ERR_OK;
}

enum error_code check_namespace(struct parser *p, const struct token *name,
                                const struct schema_namespace **out)
{
    *out = schema_namespace_by_name(p->schema, name->text);
    if (*out)
        return ERR_OK;
    struct suggestion s = {.wanted = name->text};
    for (size_t i = 0; i < p->schema->n_namespaces; i++)
        suggest(&s, p->schema->namespaces[i].name);
    return check_unknown_name(p, name, CODED(word_identity_namespace, "identity namespace"), &s);
}

struct suggestion check_similar_trait(const struct parser *p, struct bytes name)
{
    struct suggestion s = {.wanted = name};
    for (size_t i = 0; i < p->schema->n_traits; i++)
        suggest(&s, p->schema->traits[i].name);
    if (p->scope && p->scope->suggest)
        p->scope->suggest(p->scope->ctx, &s);
    return s;
}

enum error_code check_trait(struct parser *p, const struct token *name,
                            const struct schema_trait **out)
{
    *out = levels_readable_trait(p->schema, name->text);
    if (*out)
        return ERR_OK;
    if (schema_event_by_name(p->schema, name->text))
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED(event_as_trait, "column %u: expected a trait, found an event; query "
                                               "events with count(), sum(), first() and last()"),
                         name->column);
    const struct schema_namespace *ns = schema_namespace_by_name(p->schema, name->text);
    if (ns)
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED(identity_as_trait,
                               "column %u: expected a trait, found an identity; write "
                               "has(%s) for all who have one; no condition takes a value of %s, "
                               "so search for that person instead"),
                         name->column, ns->name, ns->name);
    const struct schema_consent *consent = schema_consent_by_name(p->schema, name->text);
    if (consent)
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED(consent_as_trait,
                               "column %u: expected a trait, found a consent; write consent(%s)"),
                         name->column, consent[consent->n_channels > 0].name);
    struct suggestion s = check_similar_trait(p, name->text);
    return check_unknown_name(p, name, "trait", &s);
}

enum error_code check_event(struct parser *p, const struct token *name,
                            const struct schema_event **out)
{
    *out = schema_event_by_name(p->schema, name->text);
    if (*out)
        return ERR_OK;
    enum error_code rc = check_bare_reversal(p, name);
    if (rc)
        return rc;
    struct suggestion s = {.wanted = name->text};
    for (size_t i = 0; i < p->schema->n_events; i++)
        suggest(&s, p->schema->events[i].name);
    return check_unknown_name(p, name, CODED(word_event, "event"), &s);
}

enum error_code check_field(struct parser *p, const struct schema_event *event,
                            const struct token *name, const struct schema_field **out)
{
    *out = schema_indexed_field_by_name(event, name->text);
    if (*out)
        return ERR_OK;
    enum error_code rc = check_misplaced_field(p, event, name);
    if (rc)
        return rc;
    char what[NAME_MAX_LEN + 32];
    struct suggestion s = {.wanted = name->text};
    for (size_t i = 0; i < schema_n_indexed(event); i++)
        suggest(&s, event->fields[i].name);
    snprintf(what, sizeof what, CODED(word_field_of_event, "field of event '%s':"), event->name);
    if (!check_may_echo(name))
        what[strlen(what) - 1] = '\0';
    return check_unknown_name(p, name, what, &s);
}

enum error_code check_enum_field(struct parser *p, const struct schema_field *field,
                                 const struct token *name)
{
    if (field->type == FIELD_ENUM)
        return ERR_OK;
    return error_set(
        p->err, ERR_INVALID,
        CODED(needs_enum_field, "column %u: expected an enum field, found number field '%s'"),
        name->column, field->name);
}

/* --- metrics --- */

enum error_code check_counted(struct parser *p, const struct measure_events *e,
                              const struct token *name)
{
    if (e->event->counted)
        return ERR_OK;
    return error_set(
        p->err, ERR_INVALID,
        CODED(event_not_counted,
              "column %u: expected an event that is counted; '%s' does not keep the metric count"),
        name->column, e->event->name);
}

enum error_code check_summed(struct parser *p, const struct schema_event *event,
                             const struct schema_field *field, const struct token *name)
{
    if (field->type != FIELD_NUMBER)
        return error_set(
            p->err, ERR_INVALID,
            CODED(needs_number_field, "column %u: expected a number field, found enum field '%s'"),
            name->column, field->name);
    if (field->summed)
        return ERR_OK;
    return error_set(p->err, ERR_INVALID,
                     CODED(field_not_summed, "column %u: expected a field that is summed; event "
                                             "'%s' does not keep the metric sum(%s)"),
                     name->column, event->name, field->name);
}

enum error_code check_window(struct parser *p, const struct token *window,
                             const struct schema_event *event, uint32_t *out)
{
    if (window->kind != TOKEN_DAYS)
        return parser_expected(p, window, CODED(word_example_window, "a window such as 30d"));
    uint64_t days = 0;
    for (size_t i = 0; i < window->text.len && days <= UINT32_MAX; i++)
        days = days * 10 + (uint64_t)(window->text.data[i] - '0');
    if (days == 0)
        return error_set(
            p->err, ERR_INVALID,
            CODED(window_too_short, "column %u: expected a window of at least 1d (1d is today)"),
            window->column);
    if (!event && days > CHANNEL_DAYS_MAX)
        return error_set(p->err, ERR_INVALID,
                         CODED(window_too_long, "column %u: expected a window of at most %dd"),
                         window->column, CHANNEL_DAYS_MAX);
    if (event && days > event->keep_days)
        return error_set(
            p->err, ERR_INVALID,
            CODED(window_beyond_retention,
                  "column %u: expected a window of at most %ud, the retention of event '%s'"),
            window->column, event->keep_days, event->name);
    *out = (uint32_t)days;
    return ERR_OK;
}

/* --- comparisons with texts --- */

static int compare_bytes(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static size_t sort_distinct(struct bytes *values, size_t n)
{
    if (n == 0)
        return 0;
    qsort(values, n, sizeof *values, compare_bytes);
    size_t kept = 1;
    for (size_t i = 1; i < n; i++) {
        if (!bytes_equal(values[i], values[kept - 1]))
            values[kept++] = values[i];
    }
    return kept;
}

static enum error_code wrong_operator(struct parser *p, const struct comparison *cmp,
                                      const char *what, const char *name)
{
    char expected[NAME_MAX_LEN + 64];
    snprintf(expected, sizeof expected,
             CODED_AROUND(word_equality_after, (1), "=, != or in after %s '%s'"), what, name);
    return parser_refuse(p, ERR_INVALID, &cmp->op, expected);
}

/* A literal of the wrong type is a semantic error, not a syntax error. */
static enum error_code wrong_literal(struct parser *p, const struct token *t, const char *expected)
{
    return parser_refuse(p, ERR_INVALID, t, expected);
}

/* The literals as sorted, distinct texts; `what` and `name` say what they are compared with. */
static enum error_code text_values(struct parser *p, const struct comparison *cmp, const char *what,
                                   const char *name, struct bytes **out, size_t *n_out)
{
    if (comparison_is_ordered(cmp))
        return wrong_operator(p, cmp, what, name);
    struct bytes *values = arena_alloc(p->arena, cmp->values.n * sizeof *values);
    if (!values)
        return parser_nomem(p);
    for (size_t i = 0; i < cmp->values.n; i++) {
        const struct token *t = &cmp->values.items[i].token;
        if (t->kind != TOKEN_WORD && t->kind != TOKEN_STRING) {
            char expected[NAME_MAX_LEN + 64];
            snprintf(expected, sizeof expected,
                     CODED_AROUND(word_quoted_text_for, (1), "a text in quotes for %s '%s'"), what,
                     name);
            return wrong_literal(p, t, expected);
        }
        if (t->text.len > STRING_VALUE_MAX)
            return check_text(p, t, CODED(word_a_text, "a text"), STRING_VALUE_MAX);
        values[i] = t->text;
    }
    *out = values;
    *n_out = sort_distinct(values, cmp->values.n);
    return ERR_OK;
}

static const char *trait_type_text(enum trait_type type)
{
    static const char *const texts[] = {
        [TRAIT_ENUM] = CODED(word_enum_trait, "enum trait"),
        [TRAIT_STRING] = CODED(word_string_trait, "string trait"),
        [TRAIT_DATE] = CODED(word_date_trait, "date trait"),
        [TRAIT_NUMBER] = CODED(word_number_trait, "number trait"),
        [TRAIT_COUNTER] = CODED(word_counter_trait, "counter trait"),
        [TRAIT_SET] = CODED(word_set_trait, "set trait"),
    };
    return texts[type];
}

/* --- the level --- */

/* Rank 0 is "none", below the first level; the levels follow in ascending order. */
static const char *level_name(const struct schema *s, size_t rank)
{
    return rank == 0 ? "none" : s->levels[rank - 1].name;
}

static enum error_code level_rank(struct parser *p, const struct token *t, size_t *out)
{
    if (t->kind != TOKEN_WORD && t->kind != TOKEN_STRING)
        return wrong_literal(p, t, CODED(word_a_level, "a level"));
    struct suggestion s = {.wanted = t->text};
    for (size_t rank = 0; rank <= p->schema->n_levels; rank++) {
        const char *name = level_name(p->schema, rank);
        suggest(&s, name);
        if (bytes_equal(bytes_of_str(name), t->text)) {
            *out = rank;
            return ERR_OK;
        }
    }
    return check_unknown_name(p, t, CODED(word_level, "level"), &s);
}

static bool level_satisfies(const struct comparison *cmp, const size_t *ranks, size_t rank)
{
    if (cmp->kind == COMPARE_BETWEEN)
        return rank >= ranks[0] && rank <= ranks[1];
    switch ((int)cmp->op.kind) {
    case TOKEN_LT:
        return rank < ranks[0];
    case TOKEN_LE:
        return rank <= ranks[0];
    case TOKEN_GT:
        return rank > ranks[0];
    case TOKEN_GE:
        return rank >= ranks[0];
    default:
        for (size_t i = 0; i < cmp->values.n; i++) {
            if (ranks[i] == rank)
                return true;
        }
        return false;
    }
}

static enum error_code level_ranks(struct parser *p, const struct comparison *cmp, size_t **out)
{
    size_t *ranks = arena_alloc(p->arena, cmp->values.n * sizeof *ranks);
    if (!ranks)
        return parser_nomem(p);
    for (size_t i = 0; i < cmp->values.n; i++) {
        enum error_code rc = level_rank(p, &cmp->values.items[i].token, &ranks[i]);
        if (rc)
            return rc;
    }
    *out = ranks;
    if (cmp->kind == COMPARE_BETWEEN && ranks[0] > ranks[1])
        return error_set(p->err, ERR_INVALID,
                         CODED(levels_reversed, "column %u: expected the lower level first"),
                         cmp->values.items[0].token.column);
    return ERR_OK;
}

enum error_code check_level_comparison(struct parser *p, const struct token *name,
                                       const struct comparison *cmp, struct expr **out)
{
    const struct schema *s = p->schema;
    size_t *ranks = NULL;
    enum error_code rc = level_ranks(p, cmp, &ranks);
    if (!rc)
        rc = parser_new_term(p, EXPR_VALUES, name->column, out);
    if (rc)
        return rc;
    struct expr *e = *out;
    e->values = arena_alloc(p->arena, (s->n_levels + 1) * sizeof *e->values);
    if (!e->values)
        return parser_nomem(p);
    for (size_t rank = 0; rank <= s->n_levels; rank++) {
        if (level_satisfies(cmp, ranks, rank) != comparison_is_negative(cmp))
            e->values[e->n_values++] = bytes_of_str(level_name(s, rank));
    }
    if (e->n_values == 0)
        e->kind = EXPR_CONST;
    e->n_values = sort_distinct(e->values, e->n_values);
    return ERR_OK;
}

/* --- comparisons with amounts --- */

static const char *unit_text(enum unit unit)
{
    static const char *const texts[] = {
        [UNIT_WHOLE] = "a number",
        [UNIT_MILLIONTH] = "a number",
        [UNIT_DAY] = CODED(word_example_date, "a date such as 2026-01-31"),
        [UNIT_DAYS_AGO] = CODED(word_days_ago, "days such as 14d ago"),
    };
    return texts[unit];
}

enum error_code check_amount(struct parser *p, enum unit unit, const struct operand *literal,
                             struct amount *out)
{
    const struct token *t = &literal->token;
    switch (amount_of_token(unit, t, out)) {
    case AMOUNT_OK:
        if (unit == UNIT_DAYS_AGO && !literal->ago)
            break;
        return ERR_OK;
    case AMOUNT_WRONG_KIND:
        break;
    case AMOUNT_TOO_BIG:
        return error_set(p->err, ERR_INVALID,
                         CODED_AROUND(value_out_of_range, (2),
                                      "column %u: expected %s within the supported range"),
                         t->column, unit_text(unit));
    case AMOUNT_TOO_FINE:
        return error_set(
            p->err, ERR_INVALID,
            CODED(too_many_decimals, "column %u: expected a number of at most six decimals"),
            t->column);
    case AMOUNT_NO_DATE:
        return error_set(
            p->err, ERR_INVALID,
            CODED(date_does_not_exist,
                  "column %u: expected a date such as 2026-01-31, found a day that does not exist"),
            t->column);
    }
    if (unit == UNIT_DAY && t->kind == TOKEN_STRING && t->text.len == 5 && t->text.data[2] == '-')
        return parser_invalid(
            p, t->column,
            CODED(text_as_date,
                  "expected a date such as 2026-01-31, found a text; for a day of every year, "
                  "write month(birth) = 1 and day(birth) = 31, or anniversary(birth) = 0"));
    return wrong_literal(p, t, unit_text(unit));
}

enum error_code check_wrong_order(struct parser *p, uint32_t column)
{
    return parser_invalid(
        p, column, CODED(range_reversed, "expected the lower end first, found the upper one"));
}

enum error_code check_refuse_like(struct parser *p, const struct comparison *cmp,
                                  enum measure_type found)
{
    return error_set(
        p->err, ERR_INVALID,
        CODED_AROUND(like_needs_text, (2), "column %u: expected a text before 'like', found %s"),
        cmp->op.column, type_text(found));
}

enum error_code check_where(struct parser *p, const struct comparison *cmp, struct expr_where *out)
{
    const struct operand *values = cmp->values.items;
    struct amount first = {0}, last = {0};
    const enum measure_type type = out->join.table                  ? join_type(out->join)
                                   : out->field->type == FIELD_ENUM ? AS_TEXT
                                                                    : AS_DECIMAL;
    const enum unit unit = type == AS_DATE ? UNIT_DAY : UNIT_MILLIONTH;
    out->negate = comparison_is_negative(cmp);
    out->test = cmp->kind == COMPARE_LIKE ? WHERE_LIKE : WHERE_IS;
    if (cmp->kind == COMPARE_LIKE && type != AS_TEXT)
        return check_refuse_like(p, cmp, type);
    if (type == AS_TEXT && out->join.table)
        return text_values(p, cmp, CODED(word_enum_column, "enum column"),
                           out->join.column ? out->join.column->name : "key", &out->values,
                           &out->n_values);
    if (type == AS_TEXT)
        return text_values(p, cmp, CODED(word_enum_field, "enum field"), out->field->name,
                           &out->values, &out->n_values);
    if (cmp->kind == COMPARE_IN && cmp->values.n > 1)
        return parser_invalid(
            p, cmp->op.column,
            CODED(list_after_number,
                  "expected a sign or 'between' after a number field, found a list"));
    enum error_code rc = check_amount(p, unit, &values[0], &first);
    if (!rc)
        rc = check_amount(p, unit, &values[cmp->values.n - 1], &last);
    if (rc)
        return rc;
    struct bounds b = cmp->kind == COMPARE_SIGN ? bounds_of_comparison(cmp->op.kind, first)
                                                : bounds_of_between(first, last);
    out->lo = b.lo;
    out->hi = b.hi;
    return b.lo <= b.hi ? ERR_OK : check_wrong_order(p, values[0].token.column);
}

/* A copy of `term` with these bounds. Bounds can be empty (= 1.5) only for whole numbers. Those are
 * never absent, so the term is then a constant. */
static enum error_code bounded_term(struct parser *p, const struct expr *term, struct bounds b,
                                    bool negate, struct expr **out)
{
    enum error_code rc = ERR_OK;
    for (size_t i = 0; !rc && i < term->n_wheres; i++)
        rc = parser_count_term(p, term->column);
    if (!rc)
        rc = parser_new_term(p, term->kind, term->column, out);
    if (rc)
        return rc;
    struct expr *e = *out;
    if (b.lo > b.hi) {
        e->kind = EXPR_CONST;
        e->truth = negate;
        return ERR_OK;
    }
    *e = *term;
    e->lo = b.lo;
    e->hi = b.hi;
    e->negate = negate;
    return ERR_OK;
}

static int compare_amounts(const void *a, const void *b)
{
    return amount_compare(*(const struct amount *)a, *(const struct amount *)b);
}

/* `in` is "= or = ..", `not in` is "!= and != ..": one term for each number. */
static enum error_code amounts_in(struct parser *p, const struct expr *term,
                                  const struct comparison *cmp, struct amount *amounts,
                                  struct expr **out)
{
    struct expr_list list = {0};
    enum error_code rc = ERR_OK;
    qsort(amounts, cmp->values.n, sizeof *amounts, compare_amounts);
    for (size_t i = 0; !rc && i < cmp->values.n; i++) {
        struct expr *e;
        if (i > 0 && amount_compare(amounts[i], amounts[i - 1]) == 0)
            continue;
        rc = bounded_term(p, term, bounds_of_between(amounts[i], amounts[i]), cmp->negate, &e);
        if (!rc)
            rc = parser_list_add(p, &list, e);
    }
    return rc ? rc : parser_list_join(p, cmp->negate ? EXPR_AND : EXPR_OR, &list, out);
}

static enum error_code check_amounts(struct parser *p, const struct expr *term, enum unit unit,
                                     const struct comparison *cmp, struct expr **out)
{
    struct amount *amounts = arena_alloc(p->arena, cmp->values.n * sizeof *amounts);
    if (!amounts)
        return parser_nomem(p);
    for (size_t i = 0; i < cmp->values.n; i++) {
        enum error_code rc = check_amount(p, unit, &cmp->values.items[i], &amounts[i]);
        if (rc)
            return rc;
    }
    if (cmp->kind == COMPARE_SIGN)
        return bounded_term(p, term, bounds_of_comparison(cmp->op.kind, amounts[0]),
                            comparison_is_negative(cmp), out);
    if (cmp->kind == COMPARE_BETWEEN) {
        if (amount_compare(amounts[0], amounts[1]) > 0)
            return check_wrong_order(p, cmp->values.items[0].token.column);
        return bounded_term(p, term, bounds_of_between(amounts[0], amounts[1]), cmp->negate, out);
    }
    enum error_code rc = parser_enter(p, cmp->op.column);
    if (!rc)
        rc = amounts_in(p, term, cmp, amounts, out);
    p->depth--;
    return rc;
}

enum error_code check_number_comparison(struct parser *p, const struct expr *term,
                                        const struct comparison *cmp, struct expr **out)
{
    return check_amounts(p, term, term->kind == EXPR_SUM ? UNIT_MILLIONTH : UNIT_WHOLE, cmp, out);
}

enum error_code check_last_comparison(struct parser *p, const struct expr *term,
                                      const struct comparison *cmp, struct expr **out)
{
    struct expr e = *term;
    e.relative = cmp->values.items[0].token.kind == TOKEN_DAYS;
    if (!e.relative && cmp->values.items[0].token.kind != TOKEN_DATE &&
        cmp->values.items[0].token.kind != TOKEN_STRING)
        return wrong_literal(p, &cmp->values.items[0].token,
                             CODED(word_date_or_days, "a date or days such as 14d ago"));
    return check_amounts(p, &e, e.relative ? UNIT_DAYS_AGO : UNIT_DAY, cmp, out);
}

static enum error_code check_text_trait(struct parser *p, const struct schema_trait *trait,
                                        const struct token *name, const struct comparison *cmp,
                                        struct expr **out)
{
    enum error_code rc = parser_new_term(p, EXPR_VALUES, name->column, out);
    if (rc)
        return rc;
    struct expr *e = *out;
    e->trait = trait;
    e->negate = comparison_is_negative(cmp);
    return text_values(p, cmp, trait_type_text(trait->type), trait->name, &e->values, &e->n_values);
}

enum error_code check_trait_comparison(struct parser *p, const struct schema_trait *trait,
                                       const struct token *name, const struct comparison *cmp,
                                       struct expr **out)
{
    struct expr term = {.kind = EXPR_RANGE, .column = name->column, .trait = trait};
    switch (trait->type) {
    case TRAIT_DATE:
        return check_amounts(p, &term, UNIT_DAY, cmp, out);
    case TRAIT_NUMBER:
        return check_amounts(p, &term, UNIT_MILLIONTH, cmp, out);
    case TRAIT_COUNTER:
        return check_amounts(p, &term, UNIT_WHOLE, cmp, out);
    case TRAIT_ENUM:
    case TRAIT_STRING:
    case TRAIT_SET:
        break;
    }
    return check_text_trait(p, trait, name, cmp, out);
}
