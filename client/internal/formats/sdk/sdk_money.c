/* Numbers that a call writes as a shop shows them. They are read like the cells of a table. */
#include "csv_cell.h"
#include "order_line.h"
#include "sdk_internal.h"

#include <base/coded.h>
#include <formats/value.h>

/* The call's currency, or else the schema's. NULL: neither names one. */
static const char *currency_of(const struct sdk_reader *r, char code[CURRENCY_LEN + 1])
{
    const struct oneid_value *v = oneid_find_value(r->fields.values, r->fields.n, "currency");
    struct bytes own = v ? csv_cell_trim(bytes_of_str_of(v->text)) : bytes_of(NULL, 0);
    if (csv_cell_is_among(own, "rmb|人民币|"))
        return "CNY";
    if (own.len != CURRENCY_LEN)
        return r->rules.schema->currency;
    memcpy(code, own.data, CURRENCY_LEN);
    code[CURRENCY_LEN] = '\0';
    return code;
}

/* No mapping names the decimal mark. The cluster reads "1,299" as 1299, so "¥1,299" is that too.
 * "€1.299" stays unclear. */
static bool read_number(struct bytes text, decimal_t *out)
{
    const char *why = csv_cell_number(text, &(struct notation){0}, out);
    if (why == CSV_UNCLEAR_MARK && !memchr(text.data, '.', text.len))
        why = csv_cell_number(text, &(struct notation){.decimal = '.'}, out);
    return !why;
}

static bool has_sign(struct bytes text)
{
    return text.len > 0 && !csv_cell_may_be_in(text, ""); /* no sign is of that currency */
}

bool sdk_is_figure(const struct tree *v)
{
    struct bytes text = bytes_of(tree_string_value(v), tree_string_length(v));
    decimal_t unused;
    return tree_is_number(v) || decimal_parse_grouped(text, &unused) ||
           (has_sign(text) && read_number(text, &unused));
}

static bool lacks_currency(const struct sdk_reader *r)
{
    const struct oneid_value *v = oneid_find_value(r->fields.values, r->fields.n, "currency");
    return !v || (v->type == ONEID_TEXT && csv_cell_trim(bytes_of_str_of(v->text)).len == 0);
}

/* A refund without a currency is in that of its order, which is unknown here. So a sign that fits
 * the schema's currency names it. False: the sign also fits a currency with a rate. */
static bool name_currency(struct sdk_reader *r, struct bytes text)
{
    const struct schema *s = r->rules.schema;
    if (r->effect != EFFECT_REFUND || !has_sign(text) || !lacks_currency(r))
        return true;
    for (size_t i = 0; i < s->n_rates; i++) {
        if (csv_cell_may_be_in(text, s->rates[i].currency))
            return false;
    }
    sdk_put_field(r,
                  &(struct oneid_value){.name = SDK_CURRENCY.name,
                                        .type = ONEID_TEXT,
                                        .text = oneid_str_of(s->currency)},
                  0);
    return true;
}

static void read_value(struct sdk_reader *r, const struct schema_field *f, struct oneid_value *v)
{
    struct bytes text = bytes_of_str_of(v->text);
    char code[CURRENCY_LEN + 1];
    decimal_t number;
    if (decimal_parse_grouped(text, &number) || !read_number(text, &number))
        return;
    const char *currency = f->is_money ? currency_of(r, code) : NULL;
    if (currency && !csv_cell_may_be_in(text, currency))
        sdk_leave_out(
            r,
            CODED(sdk_currency_sign_differs,
                  "event: the sign of '%s' is not that of its currency; send the right one "
                  "as 'currency'"),
            f->name);
    else if (currency && !name_currency(r, text))
        sdk_leave_out(
            r,
            CODED(sdk_currency_sign_unclear,
                  "event: the sign of the refund's '%s' fits several currencies; send 'currency'"),
            f->name);
    else
        *v = order_line_number(v->name, number);
}

void sdk_read_numbers(struct sdk_reader *r, const struct schema_event *e,
                      struct oneid_value *values, size_t n)
{
    for (struct oneid_value *v = values; n > 0; n--, v++) {
        if (v->type != ONEID_TEXT || r->rules.is_strict) /* which takes no text for a number */
            continue;
        const struct schema_field *f = e->parent ? schema_line_input(e, bytes_of_str(v->name))
                                                 : schema_field_by_name(e, bytes_of_str(v->name));
        if (f && f->type == FIELD_NUMBER)
            read_value(r, f, v);
    }
}
