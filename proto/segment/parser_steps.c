/* The steps that all rules of the grammar share: tokens, errors, bounds and new nodes. */
#include "parser.h"

#include <cluster/levels.h>

enum error_code parser_nomem(const struct parser *p)
{
    return error_set(p->err, ERR_NOMEM, "no memory for the expression");
}

/* Does the schema declare this word? Such words are not personal data. */
static bool is_schema_word(const struct schema *s, struct bytes word)
{
    if (levels_readable_trait(s, word) || schema_event_by_name(s, word) ||
        schema_namespace_by_name(s, word))
        return true;
    for (size_t i = 0; i < s->n_levels; i++) {
        if (bytes_equal(bytes_of_str(s->levels[i].name), word))
            return true;
    }
    return false;
}

static const char *token_kind_text(enum token_kind kind)
{
    static const char *const texts[] = {
        [TOKEN_END] = "the end",
        [TOKEN_WORD] = CODED(word_a_name, "a name"),
        [TOKEN_STRING] = "a text",
        [TOKEN_NUMBER] = "a number",
        [TOKEN_DAYS] = CODED(word_a_window, "a window"),
        [TOKEN_DATE] = "a date",
        [TOKEN_OPEN] = "'('",
        [TOKEN_CLOSE] = "')'",
        [TOKEN_COMMA] = "','",
        [TOKEN_DOT] = "'.'",
        [TOKEN_EQ] = "'='",
        [TOKEN_NE] = "'!='",
        [TOKEN_LT] = "'<'",
        [TOKEN_LE] = "'<='",
        [TOKEN_GT] = "'>'",
        [TOKEN_GE] = "'>='",
        [TOKEN_HOURS] = CODED(word_hours, "hours"),
        [TOKEN_MINUTES] = CODED(word_minutes, "minutes"),
        [TOKEN_DOTS] = "'..'",
        [TOKEN_COLON] = "':'",
        [TOKEN_PLUS] = "'+'",
        [TOKEN_MINUS] = "'-'",
        [TOKEN_TIMES] = "'*'",
        [TOKEN_SLASH] = "'/'",
    };
    return texts[kind];
}

enum error_code parser_refuse(const struct parser *p, enum error_code code,
                              const struct token *found, const char *expected)
{
    bool is_keyword = found->keyword != KEYWORD_NONE;
    struct bytes word = is_keyword ? bytes_of_str(keyword_text(found->keyword)) : found->text;
    if (is_keyword || (found->kind == TOKEN_WORD && is_schema_word(p->schema, word)))
        return error_set(
            p->err, code,
            CODED_AROUND(expected_found_word, (2), "column %u: expected %s, found '%.*s'"),
            found->column, expected, (int)word.len, (const char *)word.data);
    return error_set(p->err, code,
                     CODED_AROUND(expected_found, (2, 3), "column %u: expected %s, found %s"),
                     found->column, expected, token_kind_text(found->kind));
}

enum error_code parser_expected(const struct parser *p, const struct token *found,
                                const char *expected)
{
    return parser_refuse(p, ERR_SYNTAX, found, expected);
}

enum error_code parser_advance(struct parser *p)
{
    return lexer_next(&p->lexer, &p->token, p->err);
}

enum error_code parser_take(struct parser *p, enum token_kind kind, const char *expected)
{
    if (p->token.kind != kind)
        return parser_expected(p, &p->token, expected);
    return parser_advance(p);
}

bool parser_at(const struct parser *p, enum keyword k)
{
    return p->token.kind == TOKEN_WORD && p->token.keyword == k;
}

enum error_code parser_take_name(struct parser *p, const char *expected, struct token *out)
{
    if (p->token.keyword != KEYWORD_NONE)
        return error_set(
            p->err, ERR_SYNTAX,
            CODED_AROUND(
                keyword_as_name, (2),
                "column %u: expected %s, found '%s' (quote a keyword to use it as a name)"),
            p->token.column, expected, keyword_text(p->token.keyword));
    if (!token_is_name(&p->token))
        return parser_expected(p, &p->token, expected);
    *out = p->token;
    return parser_advance(p);
}

enum error_code parser_take_field(struct parser *p, const struct schema_event *event,
                                  const char *expected, struct token *out)
{
    if (p->token.keyword != KEYWORD_NONE && schema_indexed_field_by_name(event, p->token.text)) {
        p->token.keyword = KEYWORD_NONE;
        p->has_bare_keyword = true;
    }
    return parser_take_name(p, expected, out);
}

enum error_code parser_enter(struct parser *p, uint32_t column)
{
    if (p->depth >= SEGMENT_DEPTH_MAX)
        return error_set(
            p->err, ERR_TOO_LARGE,
            CODED(nesting_too_deep, "column %u: expected at most %d levels of nesting"), column,
            SEGMENT_DEPTH_MAX);
    p->depth++;
    return ERR_OK;
}

enum error_code parser_count_term(struct parser *p, uint32_t column)
{
    if (p->n_terms >= SEGMENT_TERMS_MAX)
        return error_set(p->err, ERR_TOO_LARGE,
                         CODED(too_many_terms, "column %u: expected at most %d terms"), column,
                         SEGMENT_TERMS_MAX);
    p->n_terms++;
    return ERR_OK;
}

enum error_code parser_new_node(struct parser *p, enum expr_kind kind, uint32_t column,
                                struct expr **out)
{
    struct expr *e = arena_zalloc(p->arena, sizeof *e);
    if (!e)
        return parser_nomem(p);
    e->kind = kind;
    e->column = column;
    *out = e;
    return ERR_OK;
}

enum error_code parser_new_term(struct parser *p, enum expr_kind kind, uint32_t column,
                                struct expr **out)
{
    enum error_code rc = parser_count_term(p, column);
    return rc ? rc : parser_new_node(p, kind, column, out);
}

enum error_code parser_grow(struct parser *p, void **items, size_t n, size_t *cap, size_t size)
{
    if (n < *cap)
        return ERR_OK;
    size_t wanted = *cap ? *cap * 2 : 4;
    void *grown = arena_alloc(p->arena, wanted * size);
    if (!grown)
        return parser_nomem(p);
    if (*items)
        memcpy(grown, *items, n * size);
    *items = grown;
    *cap = wanted;
    return ERR_OK;
}

enum error_code parser_list_add(struct parser *p, struct expr_list *list, struct expr *e)
{
    void *items = list->items;
    enum error_code rc = parser_grow(p, &items, list->n, &list->cap, sizeof *list->items);
    if (rc)
        return rc;
    list->items = items;
    list->items[list->n++] = e;
    return ERR_OK;
}

enum error_code parser_list_join(struct parser *p, enum expr_kind kind, struct expr_list *list,
                                 struct expr **out)
{
    if (list->n == 1) {
        *out = list->items[0];
        return ERR_OK;
    }
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++)
        n += list->items[i]->kind == kind ? list->items[i]->n_children : 1;
    enum error_code rc = parser_new_node(p, kind, list->items[0]->column, out);
    if (rc)
        return rc;
    struct expr *e = *out;
    e->children = arena_alloc(p->arena, n * sizeof *e->children);
    if (!e->children)
        return parser_nomem(p);
    for (size_t i = 0; i < list->n; i++) {
        struct expr *item = list->items[i];
        if (item->kind != kind) {
            e->children[e->n_children++] = item;
            continue;
        }
        memcpy(e->children + e->n_children, item->children, item->n_children * sizeof *e->children);
        e->n_children += item->n_children;
    }
    return ERR_OK;
}

enum error_code parser_new_not(struct parser *p, uint32_t column, struct expr **e)
{
    struct expr **children = arena_alloc(p->arena, sizeof *children);
    if (!children)
        return parser_nomem(p);
    children[0] = *e;
    enum error_code rc = parser_new_node(p, EXPR_NOT, column, e);
    if (rc)
        return rc;
    (*e)->children = children;
    (*e)->n_children = 1;
    return ERR_OK;
}

enum error_code parser_new_measure(struct parser *p, const struct measure *like,
                                   struct measure **out)
{
    enum error_code rc = parser_count_term(p, like->column);
    if (rc)
        return rc;
    struct measure *m = p->spare ? p->spare : arena_alloc(p->arena, sizeof *m);
    const struct measure **operands =
        like->n_operands ? arena_zalloc(p->arena, like->n_operands * sizeof *operands) : NULL;
    if (!m || (like->n_operands && !operands))
        return parser_nomem(p);
    if (operands && like->operands)
        memcpy(operands, like->operands, like->n_operands * sizeof *operands);
    p->spare = NULL;
    *m = *like;
    m->operands = operands;
    *out = m;
    return ERR_OK;
}

void parser_drop_measure(struct parser *p, struct measure *m)
{
    p->spare = m;
    p->n_terms--;
}

enum error_code parser_add_operand(struct parser *p, struct operand_list *list,
                                   struct operand **out)
{
    void *items = list->items;
    enum error_code rc = parser_grow(p, &items, list->n, &list->cap, sizeof *list->items);
    if (rc)
        return rc;
    list->items = items;
    *out = &list->items[list->n++];
    **out = (struct operand){.token = p->token};
    return ERR_OK;
}

enum error_code parser_invalid(const struct parser *p, uint32_t column, const char *text)
{
    return error_set(p->err, ERR_INVALID, CODED_AROUND(at_column, (2), "column %u: %s"), column,
                     text);
}

enum error_code parser_begin(struct parser *p, struct bytes text)
{
    if (text.len > SEGMENT_TEXT_MAX)
        return error_set(
            p->err, ERR_TOO_LARGE,
            CODED(expression_too_long, "column 1: expected at most %d bytes, found %zu"),
            SEGMENT_TEXT_MAX, text.len);
    return lexer_init(&p->lexer, text, p->arena, p->err);
}

enum error_code parser_end(const struct parser *p, enum error_code rc)
{
    if (rc && rc != ERR_TOO_LARGE)
        parser_add_hint(p);
    return rc;
}
