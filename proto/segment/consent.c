/* The argument of consent(purpose) and consent(purpose.channel). */
#include "parser.h"

/* Only a name can stand here, so a keyword needs no quotes. */
static enum error_code take_part(struct parser *p, const char *expected, struct token *out)
{
    *out = p->token;
    if (out->kind != TOKEN_WORD && out->kind != TOKEN_STRING)
        return parser_expected(p, out, expected);
    return parser_advance(p);
}

/* Appends the dot and the channel to `name`. */
static enum error_code take_channel(struct parser *p, struct token *name)
{
    struct token channel;
    enum error_code rc = parser_advance(p);
    if (!rc)
        rc = take_part(p, CODED(word_example_channel, "a channel such as sms"), &channel);
    if (rc)
        return rc;
    struct buf full = {0};
    buf_put(&full, name->text.data, name->text.len);
    buf_put_u8(&full, '.');
    buf_put(&full, channel.text.data, channel.text.len);
    name->text = arena_copy(p->arena, buf_bytes(&full));
    name->kind = channel.kind == TOKEN_STRING ? TOKEN_STRING : name->kind;
    buf_free(&full);
    return name->text.len ? ERR_OK : parser_nomem(p);
}

static enum error_code check_consent(struct parser *p, const struct token *name,
                                     const struct schema_consent **out)
{
    struct suggestion s = {.wanted = name->text};
    *out = schema_consent_by_name(p->schema, name->text);
    if (*out)
        return ERR_OK;
    if (p->schema->n_consents == 0)
        return error_set(
            p->err, ERR_UNKNOWN_NAME,
            CODED(expression_unknown_consent,
                  "column %u: unknown consent; declare it under 'consents' in cluster.yml"),
            name->column);
    for (size_t i = 0; i < p->schema->n_consents; i++) {
        const char *known = p->schema->consents[i].name, *dot = strchr(known, '.');
        suggestion_add(&s, bytes_of_str(known));
        if (dot && bytes_equal(name->text, bytes_of_str(dot + 1))) {
            s.best = bytes_of_str(known);
            break;
        }
    }
    return check_unknown_name(p, name, CODED(word_consent, "consent"), &s);
}

enum error_code parse_consent(struct parser *p, struct operand *out)
{
    struct token name;
    enum error_code rc =
        take_part(p, CODED(word_example_consent, "a consent such as marketing.sms"), &name);
    if (!rc && p->token.kind == TOKEN_DOT)
        rc = take_channel(p, &name);
    if (!rc)
        rc = parser_new_term(p, EXPR_CONSENT, out->token.column, &out->condition);
    if (!rc)
        rc = check_consent(p, &name, &out->condition->consent);
    return rc ? rc : parser_take(p, TOKEN_CLOSE, "')'");
}
