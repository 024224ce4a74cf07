/* Reads the values that applications send, and reports those that do not fit. */
#include "preparing.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

struct shown prepare_show(struct bytes name)
{
    struct shown s;
    size_t n = name.len < sizeof s.text - 1 ? name.len : sizeof s.text - 1;
    while (n < name.len && n > 0 && (name.data[n] & 0xC0) == 0x80) /* do not split a character */
        n--;
    bool is_utf8 = bytes_is_utf8(bytes_of(name.data, n));
    for (size_t i = 0; i < n; i++) {
        uint8_t c = name.data[i];
        bool is_plain = c >= 0x20 && c != 0x7F && (c < 0x80 || is_utf8);
        s.text[i] = '?';
        if (is_plain)
            s.text[i] = (char)c;
    }
    s.text[n] = '\0';
    return s;
}

void prepare_note(struct preparing *r, const char *what)
{
    r->n_ignored++;
    if (r->rules->on_ignored)
        r->rules->on_ignored(r->rules->ctx, r->event->source, what);
}

enum error_code prepare_pass_over(struct preparing *r, enum error_code rc)
{
    if (rc == ERR_OK || rc == ERR_NOMEM || r->rules->is_strict || r->is_vital || r->event->profile)
        return rc;
    prepare_note(r, r->err->msg);
    return ERR_OK;
}

/* SDKs add properties unasked, and old copies of a public page stay in use. */
bool prepare_refuses_loss(const struct preparing *r)
{
    const struct event_message *e = r->event;
    return r->rules->refuses_loss && !e->keeps_rest && !e->is_from_sdk && !e->is_public;
}

enum error_code prepare_leave_out(struct preparing *r, enum error_code rc)
{
    return rc == ERR_OK || prepare_refuses_loss(r) ? rc : prepare_pass_over(r, rc);
}

/* Tables in Python have NaN for an empty cell. */
enum error_code prepare_leave_value(struct preparing *r, const struct named_value *v,
                                    enum error_code rc)
{
    if (rc == ERR_INVALID && (value_is_blank(v) || (v->type == VALUE_REAL && isnan(v->real))))
        return prepare_pass_over(r, rc);
    return prepare_leave_out(r, rc);
}

void prepare_lose_figure(struct preparing *r)
{
    unsigned flags = r->version ? r->version->v.flags : 0;
    bool needs_it = (flags & VERSION_IS_REFUND) && !(flags & VERSION_IS_VOID) && !r->is_priced;
    r->is_vital = needs_it || !(r->rules->ignores_unreadable || r->event->keeps_rest);
    r->is_incomplete |= !r->is_priced;
}

enum error_code prepare_wrong_type(struct preparing *r, const char *where, const char *name,
                                   const char *expected)
{
    return error_set(r->err, ERR_INVALID,
                     CODED_AROUND(wrong_value_type, (1, 3), "%s: '%s' expects %s"), where, name,
                     expected);
}

enum error_code prepare_no_number(struct preparing *r, const char *where, const char *name,
                                  const struct named_value *v)
{
    struct bytes text = v->type == VALUE_TEXT ? text_trim(v->text) : bytes_of(NULL, 0);
    size_t n = text.len > 0 && text.data[0] == '-', digits = 0;
    for (; n < text.len && memchr("0123456789,.", text.data[n], 12); n++)
        digits += text.data[n] >= '0';
    bool is_large = v->type == VALUE_INTEGER || (v->type == VALUE_REAL && !isnan(v->real)) ||
                    (n == text.len && digits >= 13);
    return prepare_wrong_type(r, where, name,
                              is_large ? CODED(word_bounded_number, "a number within ±9e12")
                                       : CODED(word_example_amount, "a number such as 1234.5"));
}

bool value_is_text(struct bytes b, size_t max)
{
    return b.len >= 1 && b.len <= max && bytes_is_utf8(b);
}

bool value_is_blank(const struct named_value *v)
{
    return v->type == VALUE_NULL || (v->type == VALUE_TEXT && text_trim(v->text).len == 0);
}

/* Clients write a `refund` of 1 as a text, to tell it from true. Without a key, it may be a number.
 */
static bool may_be_text(const struct preparing *r, const struct named_value *v)
{
    return !r->rules->is_strict || bytes_equal(v->name, bytes_of_str("refund"));
}

bool value_number(const struct preparing *r, const struct named_value *v, decimal_t *out)
{
    if (v->type == VALUE_TEXT)
        return may_be_text(r, v) && decimal_parse_grouped(text_trim(v->text), out);
    if (v->type == VALUE_REAL)
        return decimal_of_double(v->real, out);
    return v->type == VALUE_INTEGER &&
           !__builtin_mul_overflow(v->integer, (int64_t)DECIMAL_ONE, out);
}

/* Numbers count to the millionth, so the noise of floating point does not make a fraction. */
bool value_whole(const struct preparing *r, const struct named_value *v, int64_t *out)
{
    decimal_t number;
    *out = v->integer;
    if (v->type == VALUE_INTEGER)
        return true;
    if (v->type == VALUE_REAL && fabs(v->real) <= 9e15 &&
        fabs(round(v->real) - v->real) < 0.5 / DECIMAL_ONE) {
        *out = (int64_t)round(v->real);
        return true;
    }
    if (v->type != VALUE_TEXT || !value_number(r, v, &number) || number % DECIMAL_ONE != 0)
        return false;
    *out = number / DECIMAL_ONE;
    return true;
}

struct bytes value_digits(const struct preparing *r, int64_t v)
{
    char digits[24];
    int n = snprintf(digits, sizeof digits, "%" PRId64, v);
    return arena_copy(r->arena, bytes_of(digits, (size_t)n));
}

bool value_text(const struct preparing *r, const struct named_value *v, struct bytes *out)
{
    *out = v->text;
    if (v->type == VALUE_INTEGER && !r->rules->is_strict) {
        *out = value_digits(r, v->integer);
        return out->data != NULL;
    }
    return v->type == VALUE_TEXT && value_is_text(v->text, STRING_VALUE_MAX);
}

bool value_is_label(struct bytes b, size_t max)
{
    return bytes_is_utf8(b) && schema_trimmed(b).len >= 1 && schema_trimmed(b).len <= max;
}

bool value_label(const struct preparing *r, const struct named_value *v, struct bytes *out)
{
    if (!value_text(r, v, out))
        return false;
    *out = schema_trimmed(*out);
    return out->len > 0;
}
