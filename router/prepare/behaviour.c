/* The fields, lines and currency of an event. */
#include "preparing.h"

#include <base/hash.h>
#include <proto/earn_rules.h>

enum { REPORTED_MAX = 16 };
#define MONEY_MAX (INT64_C(9000000000000) * DECIMAL_ONE)

static void *take(struct preparing *r, size_t n, size_t size)
{
    void *p = arena_alloc(r->arena, (n + 1) * size);
    if (!p)
        (void)error_set(r->err, ERR_NOMEM, "event");
    return p;
}

static bool is_in_key(const struct schema_event *e, name_id field)
{
    for (size_t i = 0; i < e->n_scopes; i++) {
        if (e->scopes[i].field->id == field)
            return true;
    }
    return false;
}

/* False: it has that field already. */
static bool insert(struct record_values *values, const struct record_value *v)
{
    size_t at = values->n;
    while (at > 0 && values->items[at - 1].id > v->id)
        at--;
    if (at > 0 && values->items[at - 1].id == v->id)
        return false;
    for (size_t i = values->n++; i > at; i--)
        values->items[i] = values->items[i - 1];
    values->items[at] = *v;
    return true;
}

/* `where`: for error texts. A null field is no field. */
static enum error_code add_value(struct preparing *r, const char *where,
                                 const struct schema_event *ev, const struct named_value *v,
                                 struct record_values *values)
{
    const struct schema_field *field = schema_any_field_by_name(ev, v->name);
    if (v->type == VALUE_NULL ||
        (field && (field->type == FIELD_TEXT || is_in_key(ev, field->id)) && value_is_blank(v)))
        return ERR_OK;
    if (!field)
        return error_set(r->err, ERR_UNKNOWN_NAME,
                         CODED(event_unknown_field, "event: '%s' has no field '%s'"), ev->name,
                         prepare_show(v->name).text);
    struct record_value f = {.id = field->id, .type = field->type, .is_money = field->is_money};
    if (field->type == FIELD_NUMBER && !value_number(r, v, &f.number)) {
        if ((field->is_money || field->summed) && !value_is_blank(v))
            prepare_lose_figure(r);
        return prepare_no_number(r, where, field->name, v);
    }
    if (field->type != FIELD_NUMBER &&
        !(field->type == FIELD_ENUM ? value_label : value_text)(r, v, &f.text))
        return prepare_wrong_type(r, where, field->name,
                                  CODED(word_bounded_text, "a text of 1 to 1024 bytes of UTF-8"));
    if (!insert(values, &f))
        return error_set(r->err, ERR_INVALID,
                         CODED_AROUND(event_field_twice, (1), "%s: field '%s' is given twice"),
                         where, field->name);
    return ERR_OK;
}

/* --- lines --- */

/* The names that were left out of an earlier line: an order reports each once. */
struct reported {
    uint64_t names[REPORTED_MAX];
    size_t n;
};

static bool is_news(struct reported *seen, struct bytes name)
{
    uint64_t hash = hash64(name);
    for (size_t i = 0; i < seen->n; i++) {
        if (seen->names[i] == hash)
            return false;
    }
    if (seen->n == REPORTED_MAX)
        return false;
    seen->names[seen->n++] = hash;
    return true;
}

static enum error_code read_line(struct preparing *r, const struct schema_event *ev, size_t number,
                                 struct reported *seen, struct record_values *out)
{
    const struct line_message *line = &r->event->lines[number];
    *out = (struct record_values){take(r, ev->n_fields + ev->n_texts, sizeof *out->items), 0};
    if (!out->items)
        return ERR_NOMEM;
    for (size_t i = 0; i < line->n_fields; i++) {
        enum error_code rc = add_value(r, "lines", ev, &line->fields[i], out);
        if (rc != ERR_OK && r->is_vital)
            return error_wrap(r->err, CODED(in_event_line, "line %zu of the event"), number + 1);
        if (rc != ERR_OK &&
            (is_news(seen, line->fields[i].name) ||
             (prepare_refuses_loss(r) && !value_is_blank(&line->fields[i]))) &&
            prepare_leave_value(r, &line->fields[i], rc) != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

static enum error_code read_lines(struct preparing *r, struct event_values *out)
{
    const struct schema_event *ev = r->declared;
    struct reported seen = {.n = 0};
    enum error_code rc = ERR_OK;
    if (!ev->lines)
        return prepare_leave_out(
            r, error_set(r->err, ERR_UNKNOWN_NAME, "event: '%s' has no field 'lines'", ev->name));
    const struct schema_event *of_lines = schema_event_by_id(r->schema, ev->lines);
    out->lines = take(r, r->event->n_lines, sizeof *out->lines);
    if (!out->lines)
        return ERR_NOMEM;
    for (; out->n_lines < r->event->n_lines && rc == ERR_OK; out->n_lines++)
        rc = read_line(r, of_lines, out->n_lines, &seen, &out->lines[out->n_lines]);
    return rc;
}

/* The field of the lines that a list in `v` stands for; NULL: none. */
static const struct schema_field *listed_field(const struct preparing *r,
                                               const struct named_value *v,
                                               const struct event_values *values)
{
    const struct schema_event *ev = schema_event_by_id(r->schema, r->declared->lines);
    const struct schema_field *f = ev ? schema_field_by_name(ev, v->name) : NULL;
    bool may = f && f->type == FIELD_ENUM && v->n_list > 0 && v->n_list <= EVENT_LINES_MAX &&
               r->is_whole && r->event->n_lines == 0 && values->n_lines == 0;
    for (size_t i = 0; may && i < v->n_list; i++)
        may = value_is_label(v->list[i], STRING_VALUE_MAX);
    return may ? f : NULL;
}

static enum error_code lines_of_list(struct preparing *r, const struct schema_field *f,
                                     const struct named_value *v, struct event_values *out)
{
    struct record_value *items = take(r, v->n_list, sizeof *items);
    out->lines = take(r, v->n_list, sizeof *out->lines);
    if (!items || !out->lines)
        return ERR_NOMEM;
    for (size_t i = 0; i < v->n_list; i++) {
        items[i] = (struct record_value){
            .id = f->id, .type = FIELD_ENUM, .text = schema_trimmed(v->list[i])};
        out->lines[out->n_lines++] = (struct record_values){&items[i], 1};
    }
    return ERR_OK;
}

/* An order that lacks its amount gets that of its lines and charges, and its enums from the
 * greatest line. */
static enum error_code complete_from_lines(struct preparing *r, struct event_values *v)
{
    name_id amount = name_id_of(NAME_FIELD, bytes_of_str("amount"));
    struct record_values greatest = v->lines[0];
    const struct record_value *most = NULL;
    wide_t sum = r->declared->has_charges
                     ? record_values_charges(v->fields, earn_rules_charges(r->declared, v->fields))
                     : 0;
    for (size_t i = 0; i < v->n_lines; i++) {
        const struct record_value *own = record_values_find(v->lines[i], amount);
        if (!own || !own->is_money)
            continue;
        sum += own->number;
        if (!most || own->number > most->number) {
            most = own;
            greatest = v->lines[i];
        }
    }
    for (size_t i = 0; i < r->declared->n_fields; i++) {
        const struct schema_field *f = &r->declared->fields[i];
        const struct record_value *of_line = record_values_find(greatest, f->id);
        if (of_line && of_line->type == FIELD_ENUM && f->type == FIELD_ENUM &&
            !is_in_key(r->declared, f->id) && insert(&v->fields, of_line))
            v->derived |= 1U << i;
        if (f->id != amount || !f->is_money || !most || record_values_find(v->fields, amount))
            continue;
        if (sum > MONEY_MAX || sum < -MONEY_MAX)
            return prepare_wrong_type(r, "lines", "amount",
                                      CODED(word_bounded_sum, "a sum within ±9e12"));
        v->sums_lines = true;
        (void)insert(&v->fields,
                     &(struct record_value){amount, FIELD_NUMBER, true, (decimal_t)sum, {0}});
    }
    return ERR_OK;
}

/* --- money --- */

/* The greatest amount of money, without its sign; -1: there is none. */
static decimal_t most_money(const struct event_values *v)
{
    decimal_t most = -1;
    for (size_t i = 0; i <= v->n_lines; i++) {
        struct record_values values = i ? v->lines[i - 1] : v->fields;
        for (size_t k = 0; k < values.n; k++) {
            decimal_t n = values.items[k].number;
            if (values.items[k].is_money && (n < 0 ? -n : n) > most)
                most = n < 0 ? -n : n;
        }
    }
    return most;
}

/* False: it is no code of a currency. */
static bool read_code(const struct named_value *v, char code[CURRENCY_LEN + 1])
{
    struct bytes text = v->type == VALUE_TEXT ? text_trim(v->text) : bytes_of(NULL, 0);
    if (text_is(text, "人民币"))
        text = bytes_of_str("CNY");
    for (size_t i = 0; i < CURRENCY_LEN; i++) {
        uint8_t c = text.len == CURRENCY_LEN ? text.data[i] & (uint8_t)~0x20 : 0;
        if (c < 'A' || c > 'Z')
            return false;
        code[i] = (char)c;
    }
    code[CURRENCY_LEN] = '\0';
    if (strcmp(code, "RMB") == 0)
        memcpy(code, "CNY", CURRENCY_LEN);
    return true;
}

static enum error_code find_rate(struct preparing *r, const struct named_value *named,
                                 struct event_values *v)
{
    const struct schema *s = r->schema;
    decimal_t most = most_money(v);
    char code[CURRENCY_LEN + 1];
    if (most < 0)
        return ERR_OK;
    if (!read_code(named, code))
        return prepare_wrong_type(
            r, "event", "currency",
            CODED(word_currency_code, "a code of three letters, such as CNY"));
    if (strcmp(code, s->currency) == 0)
        v->currency = bytes_of_str(s->currency);
    for (size_t i = 0; i < s->n_rates; i++) {
        if (strcmp(code, s->rates[i].currency) != 0)
            continue;
        v->currency = bytes_of_str(s->rates[i].currency);
        v->rate = s->rates[i].rate;
    }
    if (v->currency.len == 0)
        return error_set(r->err, ERR_INVALID,
                         CODED(currency_without_rate,
                               "event: its money is in %s, and the schema's is in %s; "
                               "add %s to the schema's rates, or convert the amounts"),
                         code, s->currency, code);
    if (record_share(most, v->rate, DECIMAL_ONE) > MONEY_MAX)
        return error_set(r->err, ERR_INVALID,
                         CODED(money_out_of_range, "event: its money is beyond ±9e12 %s"),
                         s->currency);
    return ERR_OK;
}

static void drop_money(struct record_values *values)
{
    size_t n = 0;
    for (size_t i = 0; i < values->n; i++) {
        if (!values->items[i].is_money)
            values->items[n++] = values->items[i];
    }
    values->n = n;
}

/* `rc` is the verdict on the currency. Money that cannot be converted must not count as it is. */
static enum error_code leave_out_money(struct preparing *r, enum error_code rc,
                                       struct event_values *v)
{
    if (rc == ERR_OK || !r->event->keeps_rest)
        return rc;
    for (size_t i = 0; i <= v->n_lines; i++)
        drop_money(i ? &v->lines[i - 1] : &v->fields);
    v->currency = bytes_of(NULL, 0);
    v->rate = DECIMAL_ONE;
    r->is_priced = false;
    prepare_lose_figure(r);
    return prepare_leave_out(r, rc);
}

/* --- refunds --- */

static bool has_type(struct record_values v, bool is_number)
{
    for (size_t i = 0; i < v.n; i++) {
        if ((v.items[i].type == FIELD_NUMBER) == is_number)
            return true;
    }
    return false;
}

/* A refund without a number is for everything, so a number must not be lost on the way. */
static enum error_code check_nothing_lost(struct preparing *r, const struct schema_event *ev,
                                          const struct named_value *sent, size_t n)
{
    decimal_t number;
    for (const struct named_value *v = sent; v < sent + n; v++) {
        if (ev->lines && text_is(v->name, "lines") && !value_is_blank(v))
            return error_set(r->err, ERR_INVALID,
                             CODED(refund_bad_lines,
                                   "event: 'lines' expects a list of objects, and without "
                                   "them the refund would be for everything"));
        const struct schema_field *f = schema_field_by_name(ev, v->name);
        if (f && f->is_money && value_is_blank(v))
            return error_set(r->err, ERR_INVALID,
                             CODED(refund_empty_field,
                                   "event: the refund's '%s' is empty; fill it in, or leave "
                                   "it out if the refund is for everything"),
                             f->name);
        if (value_number(r, v, &number) && !schema_any_field_by_name(ev, v->name) &&
            (ev->parent || !version_has_read(r, v->name)))
            return error_set(
                r->err, ERR_UNKNOWN_NAME,
                CODED(refund_unknown_field,
                      "event: '%s' has no field '%s', and without a number the refund would be for "
                      "everything; send 'amount', or leave the field out"),
                ev->name, prepare_show(v->name).text);
    }
    return ERR_OK;
}

static enum error_code check_refund(struct preparing *r, const struct event_values *v)
{
    const struct event_message *e = r->event;
    const struct schema_event *of_lines = schema_event_by_id(r->schema, r->declared->lines);
    bool has_number = has_type(v->fields, true);
    enum error_code rc = r->version->v.is_exchange ? prepare_check_exchange(r, v) : ERR_OK;
    if (rc != ERR_OK)
        return rc;
    if (!has_number && e->n_lines > v->n_lines)
        return error_set(r->err, ERR_UNKNOWN_NAME,
                         CODED(refund_needs_amount,
                               "event: '%s' has no lines, so a refund in part needs its 'amount'"),
                         r->declared->name);
    if (!has_number && v->n_lines == 0)
        return check_nothing_lost(r, r->declared, e->fields, e->n_fields);
    for (size_t i = 0; i < v->n_lines && rc == ERR_OK; i++) {
        if (!has_type(v->lines[i], true))
            rc = check_nothing_lost(r, of_lines, e->lines[i].fields, e->lines[i].n_fields);
        if (rc == ERR_OK && !has_number && !has_type(v->lines[i], false) &&
            most_money(&(struct event_values){.fields = v->lines[i]}) < 0)
            rc = error_set(r->err, ERR_INVALID,
                           CODED(refund_line_incomplete,
                                 "lines: line %zu of the refund needs its 'sku' or its 'amount'"),
                           i + 1);
    }
    if (rc == ERR_OK && r->version->v.is_extended && !r->version->v.is_exchange)
        prepare_note_mixed_signs(r, v);
    return rc;
}

/* --- the event --- */

static bool has_more_than_key(const struct schema_event *e, struct record_values fields)
{
    for (size_t i = 0; i < fields.n; i++) {
        if (!is_in_key(e, fields.items[i].id))
            return true;
    }
    return false;
}

/* A message about a record's status must not pass for a version. */
static enum error_code check_not_empty(struct preparing *r, const struct event_values *v)
{
    const struct event_message *e = r->event;
    if (has_more_than_key(r->declared, v->fields) || v->n_lines > 0 || r->version->n_counters > 0 ||
        r->declared->n_fields == 0 || (r->version->v.flags & VERSION_IS_ORIGINAL) ||
        r->is_incomplete)
        return ERR_OK;
    for (size_t i = 0; i < e->n_fields; i++) {
        struct bytes name = e->fields[i].name;
        if (!version_has_read(r, name) && !schema_any_field_by_name(r->declared, name) &&
            e->fields[i].type != VALUE_NULL)
            return error_set(r->err, ERR_UNKNOWN_NAME,
                             CODED(version_would_empty,
                                   "event: '%s' has no field '%s', and without it this version "
                                   "says nothing; send a declared field, or void: true"),
                             r->declared->name, prepare_show(name).text);
    }
    return ERR_OK;
}

static enum error_code read_field(struct preparing *r, const struct named_value *v,
                                  struct event_values *out)
{
    const struct schema_field *listed = v->type == VALUE_LIST ? listed_field(r, v, out) : NULL;
    if (listed)
        return lines_of_list(r, listed, v, out);
    return prepare_leave_value(r, v, add_value(r, "event", r->declared, v, &out->fields));
}

/* Other money, such as a fee, stands for the amount only if the event declares none. */
static bool has_own_amount(const struct preparing *r, struct record_values fields)
{
    const struct schema_field *f = schema_field_by_name(r->declared, bytes_of_str("amount"));
    return f && f->is_money ? record_values_find(fields, f->id) != NULL
                            : most_money(&(struct event_values){.fields = fields}) >= 0;
}

static enum error_code read_values(struct preparing *r, struct event_values *out)
{
    const struct event_message *e = r->event;
    const struct named_value *currency = NULL;
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < e->n_fields && rc == ERR_OK; i++) {
        const struct named_value *v = &e->fields[i];
        if (r->schema->currency && text_is(v->name, "currency")) {
            currency = value_is_blank(v) ? currency : v;
            if (!schema_any_field_by_name(r->declared, v->name))
                continue;
        }
        if (!r->version || !version_has_read(r, v->name))
            rc = read_field(r, v, out);
    }
    r->is_priced = e->n_lines > 0 && has_own_amount(r, out->fields);
    if (rc == ERR_OK && e->n_lines > 0)
        rc = read_lines(r, out);
    if (rc == ERR_OK && r->version && (r->version->v.flags & VERSION_IS_REFUND))
        rc = r->version->v.flags & VERSION_IS_VOID ? ERR_OK : check_refund(r, out);
    else if (rc == ERR_OK && out->n_lines > 0)
        rc = complete_from_lines(r, out);
    if (rc == ERR_OK && r->key.len > 0 && r->is_whole)
        rc = check_not_empty(r, out);
    return rc == ERR_OK && currency ? leave_out_money(r, find_rate(r, currency, out), out) : rc;
}

enum error_code prepare_behaviour(struct preparing *r, struct saga_ingest *out)
{
    const struct schema_event *ev = r->declared;
    struct record_value room[RECORD_VALUES_MAX];
    struct event_values values = {.fields.items = room, .rate = DECIMAL_ONE};
    struct behaviour b = {.event = ev->id, .ts = r->ts, .day = r->day, .count = 1};
    if (ev->n_fields > 0 && r->event->order > 0)
        b.order = (uint8_t)(r->event->order - 1);
    if (r->version)
        r->version->v.order = b.order;
    enum error_code rc = read_values(r, &values);
    if (rc == ERR_OK && r->schema->has_coupons)
        prepare_judge_coupons(r, &values);
    if (rc == ERR_OK && ev->n_earn > 0 && r->key.len == 0)
        rc = prepare_earned(r, &values);
    if (rc == ERR_OK && r->version && (ev->history_days || values.n_lines > 0))
        rc = version_finish(r, &values, out);
    if (rc != ERR_OK || r->key.len > 0)
        return rc;
    if (values.rate != DECIMAL_ONE)
        record_values_convert(values.fields, values.rate, DECIMAL_ONE);
    record_values_fill(values.fields, &b);
    struct buf buf = {0};
    behaviour_encode(&b, &buf);
    out->behaviour = arena_copy(r->arena, buf_bytes(&buf));
    buf_free(&buf);
    return out->behaviour.data ? ERR_OK : error_set(r->err, ERR_NOMEM, "event");
}
