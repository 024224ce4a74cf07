/* A name and "(": the functions of conditions and of measures. */
#include "parser.h"

#include <segment/value.h>

enum { SALT_MAX_LEN = 64 };

static const enum measure_kind FUNCTIONS[] = {
#define X(kind, ...) kind,
    FUNCTION_LIST(X)
#undef X
};
enum { N_FUNCTIONS = sizeof FUNCTIONS / sizeof *FUNCTIONS };

/* --- conditions --- */

/* tag(x), channel(x), segment(x), has(x), exists(x), after the "(". */
static enum error_code parse_membership(struct parser *p, enum keyword k, uint32_t column,
                                        struct expr **out)
{
    static const struct {
        enum keyword keyword;
        enum expr_kind kind;
        const char *what;
        size_t max_len;
    } texts[] = {
        {KEYWORD_TAG, EXPR_TAG, CODED(word_a_tag, "a tag"), TAG_MAX_LEN},
        {KEYWORD_CHANNEL, EXPR_CHANNEL, CODED(word_a_channel, "a channel"), SOURCE_MAX_LEN},
        {KEYWORD_SEGMENT, EXPR_SEGMENT, CODED(word_a_segment, "a segment"), NAME_MAX_LEN},
        {KEYWORD_HAS, EXPR_HAS, CODED(word_a_namespace, "an identity namespace"), 0},
        {KEYWORD_EXISTS, EXPR_EXISTS, "a trait", 0},
    };
    size_t i = 0;
    while (texts[i].keyword != k)
        i++;
    struct token name;
    struct expr *e = NULL;
    enum error_code rc = parser_new_term(p, texts[i].kind, column, &e);
    if (!rc)
        rc = parser_take_name(p, texts[i].what, &name);
    if (rc)
        return rc;
    if (k == KEYWORD_HAS) {
        rc = check_namespace(p, &name, &e->ns);
        const struct schema_trait *t = rc ? schema_trait_by_name(p->schema, name.text) : NULL;
        if (t)
            rc = error_set(p->err, ERR_UNKNOWN_NAME,
                           CODED(trait_as_identity, "column %u: expected an identity namespace, "
                                                    "found a trait; write exists(%s)"),
                           name.column, t->name);
    } else if (k == KEYWORD_EXISTS) {
        rc = check_trait(p, &name, &e->trait);
    } else {
        rc = check_text(p, &name, texts[i].what, texts[i].max_len);
        e->name = name.text;
    }
    *out = e;
    if (!rc && k == KEYWORD_CHANNEL && p->token.kind == TOKEN_COMMA)
        return parse_last_days(p, NULL, &e->window_days);
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

/* --- functions of one name --- */

static enum error_code parse_trait(struct parser *p, struct operand *out)
{
    struct token name;
    p->is_new = true;
    enum error_code rc = parser_take_name(p, "a trait", &name);
    if (!rc)
        rc = measure_of_name(p, &name, &out->measure);
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

/* Of a computed trait, or of a column after a trait. */
static enum error_code parse_exists_measure(struct parser *p, struct operand *out)
{
    struct operand o = {.token = p->token};
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = measure_of_name(p, &o.token, &o.measure);
    if (!rc)
        rc = parse_joined_key(p, &o);
    if (!rc)
        rc = parser_take(p, TOKEN_CLOSE, "')'");
    return rc ? rc : comparison_of_presence(p, o.measure, &out->condition);
}

static enum error_code parse_bucket(struct parser *p, struct operand *out)
{
    struct measure m = {.kind = MEASURE_BUCKET, .type = AS_WHOLE, .column = out->token.column};
    struct token salt = {0};
    enum error_code rc =
        parser_take_name(p, CODED(word_example_salt, "a salt such as \"spring\""), &salt);
    if (!rc)
        rc = check_text(p, &salt, CODED(word_a_salt, "a salt"), SALT_MAX_LEN);
    m.text = salt.text;
    if (!rc)
        rc = parser_new_measure(p, &m, &out->measure);
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}

static enum error_code parse_expiring_measure(struct parser *p, struct operand *out)
{
    struct measure m = {.kind = MEASURE_EXPIRING, .type = AS_WHOLE, .column = out->token.column};
    struct expr *term = NULL;
    if (!token_is_word(&out->token, "pending") && parser_at_coupons(p))
        return parse_expiring_coupons(p, out);
    enum error_code rc = parser_new_node(p, EXPR_EXPIRING, m.column, &term);
    if (rc)
        return rc;
    term->lo = INT64_MIN;
    term->hi = INT64_MAX;
    m.condition = term;
    rc = token_is_word(&out->token, "pending") ? parse_pending(p, term) : parse_expiring(p, term);
    return rc ? rc : parser_new_measure(p, &m, &out->measure);
}

/* --- functions of measures --- */

static enum error_code parse_arguments(struct parser *p, const struct value_function *f,
                                       struct operand_list *args)
{
    for (;;) {
        struct operand *o = NULL;
        enum error_code rc = parser_add_operand(p, args, &o);
        if (!rc)
            rc = parse_expression(p, CODED(word_a_measure, "a measure"), o);
        if (rc)
            return rc;
        if (p->token.kind != TOKEN_COMMA || args->n == f->most)
            break;
        rc = parser_advance(p);
        if (rc)
            return rc;
    }
    if (f->kind == MEASURE_ANNIVERSARY && p->token.kind == TOKEN_COMMA)
        return error_set(
            p->err, ERR_SYNTAX,
            CODED(anniversary_usage,
                  "column %u: expected ')'; anniversary() gives the days until the next one, so "
                  "write anniversary(birth) < 7 for seven days from today"),
            p->token.column);
    if (args->n < f->least)
        return parser_expected(
            p, &p->token,
            f->kind == MEASURE_DISTANCE
                ? CODED(word_distance_comma,
                        "',' (a distance takes latitude, longitude, latitude, longitude)")
                : CODED(word_comma_and_measure, "',' and another measure"));
    return parser_take(p, TOKEN_CLOSE, args->n < f->most ? "',' or ')'" : "')'");
}

static bool is_quoted(const struct operand *o)
{
    return operand_is_literal(o) && o->token.kind == TOKEN_STRING;
}

/* The first argument that is not quoted gives the type. */
static enum error_code read_choices(struct parser *p, const struct value_function *f,
                                    const struct operand_list *args, struct measure *m)
{
    size_t first = 0;
    while (first + 1 < args->n && is_quoted(&args->items[first]))
        first++;
    enum error_code rc = operand_to_value(p, &args->items[first], AS_TEXT);
    if (rc)
        return rc;
    m->type = args->items[first].measure->type;
    if (f->takes == FUNCTION_TAKES_ORDERED && m->type != AS_DATE && !type_is_number(m->type))
        return type_refuse(p, args->items[first].measure,
                           CODED(word_number_or_date, "a number or a date"));
    for (size_t i = 0; !rc && i < args->n; i++) {
        rc = operand_to_value(p, &args->items[i], m->type);
        if (!rc)
            rc = type_join(p, args->items[i].measure, &m->type);
    }
    return rc;
}

/* Maps often give the longitude first. */
enum error_code check_degrees(struct parser *p, const struct measure *m, bool is_latitude)
{
    int64_t max = (is_latitude ? 90 : 180) * (int64_t)(m->type == AS_DECIMAL ? DECIMAL_ONE : 1);
    if (m->kind != MEASURE_CONSTANT || (m->number >= -max && m->number <= max))
        return ERR_OK;
    return parser_invalid(
        p, m->column,
        is_latitude
            ? CODED(bad_latitude, "expected a latitude from -90 to 90, and then the longitude")
            : CODED(bad_longitude, "expected a longitude from -180 to 180"));
}

static enum error_code read_argument(struct parser *p, const struct value_function *f,
                                     struct operand *o, size_t i, struct measure *m)
{
    enum measure_type type = f->takes == FUNCTION_TAKES_DATES ? AS_DATE : AS_WHOLE;
    enum error_code rc = operand_to_measure(p, o);
    if (!rc && f->takes == FUNCTION_TAKES_TIMES)
        return measure_to_time(p, o->measure);
    if (!rc)
        rc = type_join(p, o->measure, &type);
    if (rc)
        return rc;
    m->type = m->type == AS_DECIMAL ? AS_DECIMAL : type;
    m->is_of_birthday = measure_is_birthday(o->measure);
    return f->takes == FUNCTION_TAKES_DEGREES
               ? check_degrees(p, measure_defined(o->measure), i % 2 == 0)
               : ERR_OK;
}

static enum error_code parse_applied(struct parser *p, const struct value_function *f,
                                     struct operand *out)
{
    struct operand_list args = {0};
    bool chooses = value_function_chooses(f);
    enum error_code rc = parser_enter(p, out->token.column);
    if (!rc)
        rc = parse_arguments(p, f, &args);
    if (!rc)
        rc = parser_new_measure(
            p,
            &(struct measure){.kind = f->kind, .column = out->token.column, .n_operands = args.n},
            &out->measure);
    if (rc)
        return rc;
    p->depth--;
    if (chooses)
        rc = read_choices(p, f, &args, out->measure);
    for (size_t i = 0; !rc && i < args.n; i++) {
        rc = chooses ? ERR_OK : read_argument(p, f, &args.items[i], i, out->measure);
        out->measure->operands[i] = args.items[i].measure;
        if (!rc && f->takes == FUNCTION_TAKES_ORDERED)
            rc = birthday_to_solar(p, &out->measure->operands[i]);
    }
    if (f->gives != FUNCTION_GIVES_ALIKE)
        out->measure->type = f->gives == FUNCTION_GIVES_WHOLE ? AS_WHOLE : AS_DECIMAL;
    return rc;
}

/* --- the choice --- */

static const struct {
    const char *name;
    enum error_code (*parse)(struct parser *p, struct operand *out);
} OTHERS[] = {{"expiring", parse_expiring_measure},
              {"pending", parse_expiring_measure},
              {"consent", parse_consent},
              {"card", parse_card},
              {"card_until", parse_card},
              {"avg", parse_average},
              {"bucket", parse_bucket},
              {"nearest", parse_nearest},
              {"trait", parse_trait}};
enum { N_OTHERS = sizeof OTHERS / sizeof *OTHERS };

static enum error_code no_function(struct parser *p, const struct token *name)
{
    struct suggestion s = {.wanted = name->text};
    if (token_is_word(name, "percentile") || token_is_word(name, "median"))
        return parser_invalid(
            p, name->column,
            CODED(percentile_outside_report,
                  "a percentile is a column of a report; compare with the number that the report "
                  "gives. One member's median takes a field, as in median(order.amount)"));
    if (token_is_word(name, "week") || token_is_word(name, "quarter"))
        return error_set(
            p->err, ERR_UNKNOWN_NAME,
            CODED(
                unknown_period_function,
                "column %u: unknown function; write week_of(d) or quarter_of(d) for the first day"),
            name->column);
    if (token_is_word(name, "id"))
        return parser_invalid(p, name->column,
                              CODED(id_outside_watch,
                                    "id() stands only as a whole field of a watch, written as "
                                    "id(phone); elsewhere write has(phone), or export with --ids"));
    if (token_is_word(name, "ranges"))
        return parser_invalid(
            p, name->column,
            CODED(ranges_outside_report, "ranges() stands only as a whole group of a report"));
    if (token_is_word(name, "round") || token_is_word(name, "ceil"))
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         CODED(unknown_rounding_function,
                               "column %u: unknown function; write floor(x + 0.5) to "
                               "round, and -floor(-x) to round up"),
                         name->column);
    for (int k = KEYWORD_TAG; k <= KEYWORD_SEGMENT; k++)
        suggestion_add(&s, bytes_of_str(keyword_text((enum keyword)k)));
    for (int fold = FOLD_COUNT; fold <= FOLD_MEDIAN; fold++)
        suggestion_add(&s, bytes_of_str(fold_word((enum events_fold)fold)));
    for (size_t i = 0; i < N_OTHERS; i++)
        suggestion_add(&s, bytes_of_str(OTHERS[i].name));
    for (size_t i = 0; i < N_FUNCTIONS; i++)
        suggestion_add(&s, bytes_of_str(value_function_of(FUNCTIONS[i])->name));
    return check_unknown_name(p, name, CODED(word_function, "function"), &s);
}

enum error_code parse_function(struct parser *p, struct operand *out)
{
    const struct token *name = &out->token;
    enum error_code rc = parser_take(p, TOKEN_OPEN, "'('");
    if (rc)
        return rc;
    if (name->keyword == KEYWORD_EXISTS && token_is_name(&p->token) &&
        (parser_computed(p, p->token.text) || parser_at_joined_trait(p)))
        return parse_exists_measure(p, out);
    if (name->keyword >= KEYWORD_TAG && name->keyword <= KEYWORD_SEGMENT)
        return parse_membership(p, name->keyword, name->column, &out->condition);
    if (token_is_word(name, "median") && lexer_peek(&p->lexer, 1).kind == TOKEN_DOT &&
        !parser_at_joined_trait(p))
        return parse_events(p, FOLD_MEDIAN, out);
    if (parser_at_total(p, name))
        return parse_total(p, out);
    for (int fold = FOLD_COUNT; fold <= FOLD_LAST; fold++) {
        if (token_is_word(name, fold_word((enum events_fold)fold)))
            return parse_events(p, (enum events_fold)fold, out);
    }
    for (size_t i = 0; i < N_OTHERS; i++) {
        if (token_is_word(name, OTHERS[i].name))
            return OTHERS[i].parse(p, out);
    }
    for (size_t i = 0; i < N_FUNCTIONS; i++) {
        if (token_is_word(name, value_function_of(FUNCTIONS[i])->name))
            return parse_applied(p, value_function_of(FUNCTIONS[i]), out);
    }
    return no_function(p, name);
}
