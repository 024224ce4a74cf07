/* The columns of look-up tables: after a key, as in `store.region`, and in nearest(). */
#include "parser.h"

#include <segment/joined.h>

#include <stdio.h>

enum { NEAREST_KM_MAX = 20000 };

/* --- a column --- */

static enum error_code unknown_column(struct parser *p, const struct schema_table *t)
{
    char what[NAME_MAX_LEN + 32];
    struct suggestion s = {.wanted = p->token.text};
    suggestion_add(&s, bytes_of_str("key"));
    for (size_t i = 0; i < t->n_columns; i++)
        suggestion_add(&s, bytes_of_str(t->columns[i].name));
    (void)snprintf(what, sizeof what, CODED(word_column_of_table, "column of table '%s':"),
                   t->name);
    if (!check_may_echo(&p->token))
        what[strlen(what) - 1] = '\0';
    return check_unknown_name(p, &p->token, what, &s);
}

/* Only a column can stand here, so a keyword needs no quotes. */
enum error_code parse_column_name(struct parser *p, const struct schema_table *table,
                                  struct expr_join *out)
{
    const struct token *t = &p->token;
    if (t->kind != TOKEN_WORD && t->kind != TOKEN_STRING)
        return parser_expected(p, t, CODED(word_a_table_column, "a table's column"));
    *out = (struct expr_join){table, schema_column_by_name(table, t->text)};
    if (!out->column && !bytes_equal(t->text, bytes_of_str("key")))
        return unknown_column(p, table);
    if (out->column && out->column->type == CELL_LIST)
        return error_set(p->err, ERR_INVALID,
                         CODED(list_in_query, "column %u: '%s' of table '%s' is a list, which no "
                                              "query reads; read its row by key"),
                         t->column, out->column->name, table->name);
    return parser_advance(p);
}

enum error_code parse_join(struct parser *p, const struct schema_table *table,
                           struct expr_join *out)
{
    if (!table)
        return parser_invalid(p, p->token.column,
                              CODED(join_without_table,
                                    "no table has rows for this value; list its field or trait "
                                    "under the 'for' of a table in cluster.yml"));
    enum error_code rc = parser_advance(p);
    return rc ? rc : parse_column_name(p, table, out);
}

enum error_code check_not_shown_only(struct parser *p, struct expr_join join, uint32_t column)
{
    if (!join.column || join.column->type != CELL_TEXT)
        return ERR_OK;
    return error_set(p->err, ERR_INVALID,
                     CODED(text_column_in_query,
                           "column %u: '%s' of table '%s' is a text, which only exports and "
                           "messages show; compare or group by the key, or by an enum column"),
                     column, join.column->name, join.table->name);
}

enum error_code parse_enum_join(struct parser *p, struct measure_events *e)
{
    const uint32_t column = lexer_peek(&p->lexer, 1).column;
    enum error_code rc = parse_join(p, e->field->table, &e->join);
    if (!rc)
        rc = check_not_shown_only(p, e->join, column);
    if (rc || (e->join.column && e->join.column->type == CELL_ENUM))
        return rc;
    return parser_invalid(p, column, CODED(needs_enum_column, "expected an enum column"));
}

enum error_code refuse_column_total(struct parser *p)
{
    return parser_invalid(p, p->token.column,
                          CODED(column_as_total,
                                "a table's column has no total over events; group by it, compare "
                                "it after 'where', or send the number with each event"));
}

enum error_code parse_number_join(struct parser *p, struct measure_events *e)
{
    const uint32_t column = lexer_peek(&p->lexer, 1).column;
    if (e->fold == FOLD_SUM && e->field->table)
        return refuse_column_total(p);
    enum error_code rc = parse_join(p, e->field->table, &e->join);
    if (rc || join_type(e->join) != AS_TEXT)
        return rc;
    return parser_invalid(p, column,
                          CODED(needs_number_column, "expected a number or date column"));
}

/* --- measures --- */

enum error_code join_wrap(struct parser *p, struct expr_join join, struct measure **m)
{
    const struct measure *key = *m;
    const struct measure like = {.kind = MEASURE_JOIN,
                                 .type = join_type(join),
                                 .column = key->column,
                                 .operands = &key,
                                 .n_operands = 1,
                                 .join = join};
    p->is_new = true;
    return parser_new_measure(p, &like, m);
}

static bool is_trait_of_key(const struct parser *p, const struct token *name)
{
    return p->schema->n_tables > 0 && token_is_name(name) && parser_knows(p, name->text, NULL);
}

bool parser_at_joined_trait(const struct parser *p)
{
    return p->schema->n_tables > 0 && lexer_peek(&p->lexer, 1).kind == TOKEN_DOT &&
           !schema_event_by_name(p->schema, p->token.text) && is_trait_of_key(p, &p->token);
}

enum error_code parse_joined_key(struct parser *p, struct operand *o)
{
    struct expr_join join = {0};
    enum error_code rc = ERR_OK;
    if (p->token.kind != TOKEN_DOT || p->schema->n_tables == 0)
        return ERR_OK;
    if (operand_is_literal(o) && !o->is_enclosed && is_trait_of_key(p, &o->token))
        rc = measure_of_name(p, &o->token, &o->measure);
    if (rc || !o->measure)
        return rc;
    rc = parse_join(p, measure_table(o->measure), &join);
    return rc ? rc : join_wrap(p, join, &o->measure);
}

/* --- nearest --- */

static enum error_code parse_placed_table(struct parser *p, const struct schema_table **out)
{
    struct token name;
    enum error_code rc = parser_take_name(p, CODED(word_a_table, "a look-up table"), &name);
    if (rc)
        return rc;
    *out = schema_table_by_name(p->schema, name.text);
    if (*out && !(*out)->lat)
        return error_set(p->err, ERR_INVALID,
                         CODED(table_without_place, "column %u: table '%s' has no places; give it "
                                                    "'place: [lat, lon]' in cluster.yml"),
                         name.column, (*out)->name);
    if (*out)
        return ERR_OK;
    struct suggestion s = {.wanted = name.text};
    for (size_t i = 0; i < p->schema->n_tables; i++)
        suggestion_add(&s, bytes_of_str(p->schema->tables[i].name));
    return check_unknown_name(p, &name, CODED(word_lookup_table, "look-up table"), &s);
}

static enum error_code parse_degrees(struct parser *p, bool is_latitude, const struct measure **out)
{
    struct operand o = {0};
    enum measure_type type = AS_DECIMAL;
    enum error_code rc = parser_take(
        p, TOKEN_COMMA,
        CODED(word_nearest_comma, "',' (nearest takes a table, a latitude and a longitude)"));
    if (!rc)
        rc = parse_expression(p, "a measure", &o);
    if (!rc)
        rc = operand_to_measure(p, &o);
    if (!rc)
        rc = type_join(p, o.measure, &type);
    *out = o.measure;
    return rc ? rc : check_degrees(p, measure_defined(o.measure), is_latitude);
}

/* Distances are whole metres, so a finer limit is rounded down. */
static enum error_code parse_reach(struct parser *p, int64_t *metres)
{
    struct operand o = {0};
    struct amount km = {0};
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = parse_literal(p, &o);
    if (!rc)
        rc = check_amount(p, UNIT_MILLIONTH, &o, &km);
    *metres = km.floor / 1000;
    if (rc || (*metres > 0 && *metres <= NEAREST_KM_MAX * INT64_C(1000)))
        return rc;
    return error_set(p->err, ERR_INVALID,
                     CODED(bad_nearest_reach, "column %u: expected kilometres from 0.001 to %d"),
                     o.token.column, NEAREST_KM_MAX);
}

enum error_code parse_nearest(struct parser *p, struct operand *out)
{
    const struct measure *place[2] = {NULL};
    struct measure m = {.kind = MEASURE_NEAREST,
                        .type = AS_TEXT,
                        .column = out->token.column,
                        .operands = place,
                        .n_operands = 2};
    p->is_new = true;
    enum error_code rc = parser_enter(p, m.column);
    if (!rc)
        rc = parse_placed_table(p, &m.join.table);
    if (!rc && parser_at(p, KEYWORD_WHERE)) {
        rc = parser_advance(p);
        rc = rc ? rc : parse_row_conditions(p, m.join.table, &m.events);
    }
    for (size_t i = 0; !rc && i < 2; i++)
        rc = parse_degrees(p, i == 0, &place[i]);
    if (!rc && p->token.kind == TOKEN_COMMA)
        rc = parse_reach(p, &m.number);
    if (!rc)
        rc = parser_take(p, TOKEN_CLOSE, m.number ? "')'" : "',' or ')'");
    if (rc)
        return rc;
    p->depth--;
    return parser_new_measure(p, &m, &out->measure);
}
