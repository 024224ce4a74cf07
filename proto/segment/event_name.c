/* An event or its lines, and one of their fields. */
#include "parser.h"

static bool is_spelt(const struct token *t, const char *name)
{
    return (t->kind == TOKEN_WORD || t->kind == TOKEN_STRING) &&
           bytes_equal(t->text, bytes_of_str(name));
}

/* An event may have a field that is called `line`. Where a field follows, the word means the lines
 * only if another dot comes, or if it cannot be the field. */
static bool means_lines(const struct parser *p, const struct schema_event *e, bool before_field)
{
    return !before_field || lexer_peek(&p->lexer, 2).kind == TOKEN_DOT ||
           (e->lines && !schema_any_field_by_name(e, bytes_of_str("line")));
}

enum error_code parse_lines(struct parser *p, bool before_field, const struct schema_event **event)
{
    const struct schema_event *e = *event;
    if (p->token.kind != TOKEN_DOT)
        return ERR_OK;
    struct token word = lexer_peek(&p->lexer, 1);
    if (e->lines && is_spelt(&word, "lines"))
        return error_set(p->err, ERR_UNKNOWN_NAME,
                         "column %u: unknown name 'lines'; did you mean '%s" LINE_SUFFIX "'?",
                         word.column, e->name);
    if (!is_spelt(&word, "line") || !means_lines(p, e, before_field))
        return ERR_OK;
    if (!e->lines)
        return error_set(p->err, ERR_INVALID,
                         "column %u: expected an event with lines; '%s' declares none", word.column,
                         e->name);
    *event = schema_event_by_id(p->schema, e->lines);
    enum error_code rc = lexer_next(&p->lexer, &p->token, p->err);
    return rc ? rc : lexer_next(&p->lexer, &p->token, p->err);
}

enum error_code check_misplaced_field(struct parser *p, const struct schema_event *event,
                                      const struct token *name)
{
    const struct schema_field *f = schema_any_field_by_name(event, name->text);
    if (f)
        return error_set(p->err, ERR_INVALID,
                         "column %u: expected an enum or number field; '%s' of event '%s' is a "
                         "text, which only the history keeps",
                         name->column, f->name, event->name);
    name_id kin = event->lines ? event->lines : event->parent;
    const struct schema_event *other = kin ? schema_event_by_id(p->schema, kin) : NULL;
    f = other ? schema_field_by_name(other, name->text) : NULL;
    if (!f)
        return ERR_OK;
    return error_set(p->err, ERR_UNKNOWN_NAME,
                     "column %u: '%s' is a field of '%s', not of event '%s'", name->column, f->name,
                     other->name, event->name);
}
