/* where = test { "and" test }
 * test  = field ( "=" | "!=" | "<" | "<=" | ">" | ">=" ) value
 *       | field [ "not" ] "in" "(" value { "," value } ")"
 * field = name [ "." column ]
 * if    = part { ( "and" | "or" ) part }
 * part  = [ "not" ] ( "tag" "(" value ")" | test ), with a trait in place of the field */
#include <cluster/earn_where.h>

#include "config_internal.h"

#include <base/character.h>
#include <base/clock.h>
#include <base/order.h>

#include <stdio.h>
#include <stdlib.h>

bool earn_test_number(const struct earn_test *t, decimal_t number)
{
    return t->accepts & (number < t->number   ? EARN_BELOW
                         : number > t->number ? EARN_ABOVE
                                              : EARN_SAME);
}

bool earn_test_text(const struct earn_test *t, struct bytes text)
{
    bool is_listed = t->n_texts == 1
                         ? bytes_equal(text, t->texts[0])
                         : bsearch(&text, t->texts, t->n_texts, sizeof text, order_bytes) != NULL;
    return t->accepts & (is_listed ? EARN_SAME : EARN_OTHER);
}

/* --- reading --- */

struct where_reading {
    struct config_node node;
    const char *text, *at;
    const struct schema_event *event, *lines;
    bool prefers_event;  /* if both have a field */
    struct bytes *texts; /* room for the values that are still to come */
};

#define SPACES " \t\r\n"

static void skip(struct where_reading *r, size_t n)
{
    r->at += n + strspn(r->at + n, SPACES);
}

/* A Chinese keyboard's comma or quote ends a word, or the value would silently match nothing. */
static bool ends_word(const char *at)
{
    static const char *const WIDE[] = {"，", "、", "“", "”", "‘", "’", "\u3000"};
    for (size_t i = 0; i < sizeof WIDE / sizeof *WIDE; i++) {
        if (strncmp(at, WIDE[i], strlen(WIDE[i])) == 0)
            return true;
    }
    return *at == '\0' || strchr(SPACES "=!<>()[],'\"", *at);
}

static struct bytes next_word(const struct where_reading *r)
{
    size_t n = 0;
    while (!ends_word(r->at + n))
        n++;
    return bytes_of(r->at, n);
}

static bool expected(const struct where_reading *r, const char *what)
{
    unsigned column = 1;
    for (const char *p = r->text; p < r->at; p++)
        column += (*p & 0xC0) != 0x80;
    config_fail(
        r->node,
        CODED_AROUND(earn_condition_expected, (1), "expected %s at character %u of the condition"),
        what, column);
    /* The wrong character is in the next word, or ends it. A wrong closing bracket or quote became
     * a part of a value, so it shows only at the end. */
    struct bytes rest = bytes_of_str(r->at);
    size_t len = next_word(r).len;
    len += len < rest.len ? character_at(rest, len).len : 0;
    config_blame(r->node, rest.len > 0 ? bytes_of(r->at, len) : bytes_of_str(r->text));
    return false;
}

static bool take_sign(struct where_reading *r, const char *sign)
{
    if (strncmp(r->at, sign, strlen(sign)) != 0)
        return false;
    skip(r, strlen(sign));
    return true;
}

static bool take_word(struct where_reading *r, const char *word)
{
    return bytes_equal(next_word(r), bytes_of_str(word)) && take_sign(r, word);
}

static bool read_column(struct where_reading *r, struct earn_test *t)
{
    if (!t->field->table)
        return expected(r, CODED(word_bound_field, "a field that a table names in its 'for'"));
    r->at += strlen(t->field->name) + 1;
    t->column = schema_column_by_name(t->field->table, next_word(r));
    if (!t->column || t->column->type == CELL_TEXT || t->column->type == CELL_LIST)
        return expected(r,
                        CODED(word_tested_column, "an enum, number or date column of the table"));
    skip(r, next_word(r).len);
    return true;
}

static bool read_field(struct where_reading *r, struct earn_test *t)
{
    bool names_line = r->lines && take_sign(r, EARN_LINE_PREFIX);
    struct bytes name = next_word(r);
    const uint8_t *dot = memchr(name.data, '.', name.len);
    name.len = dot ? (size_t)(dot - name.data) : name.len;
    const bool is_of_event =
        r->prefers_event && !names_line && schema_any_field_by_name(r->event, name);
    t->field = r->lines && !is_of_event ? schema_any_field_by_name(r->lines, name) : NULL;
    t->is_of_line = t->field != NULL;
    if (!t->field && !names_line)
        t->field = schema_any_field_by_name(r->event, name);
    if (!t->field)
        return expected(r, r->lines ? "a field of the lines or of the event"
                           : r->event->lines
                               ? "a field of the event (one of the lines needs 'of: line.FIELD')"
                               : "a field of the event");
    if (!t->is_of_line && t->field->id == r->event->key)
        return expected(r, "another field than the record's number");
    if (dot)
        return read_column(r, t);
    skip(r, name.len);
    return true;
}

static bool read_text(struct where_reading *r, struct earn_test *t)
{
    struct bytes text = next_word(r);
    size_t len = text.len;
    if (*r->at == '"' || *r->at == '\'') {
        const char *end = strchr(r->at + 1, *r->at);
        if (!end)
            return expected(r, "a closing quote for the one");
        text = bytes_of(r->at + 1, (size_t)(end - r->at) - 1);
        len = text.len + 2;
    }
    text = schema_trimmed(text);
    if (text.len == 0)
        return expected(r, CODED(word_a_value, "a value"));
    r->texts[t->n_texts++] = text;
    skip(r, len);
    return true;
}

static bool read_list(struct where_reading *r, struct earn_test *t)
{
    if (!take_sign(r, "("))
        return expected(r, "'('");
    do {
        if (!read_text(r, t))
            return false;
    } while (take_sign(r, ","));
    qsort(r->texts, t->n_texts, sizeof *r->texts, order_bytes);
    return take_sign(r, ")") || expected(r, CODED(word_comma_or_close, "',' or ')'"));
}

static bool read_text_test(struct where_reading *r, struct earn_test *t)
{
    bool is_other = take_sign(r, "!="), is_single = is_other || take_sign(r, "=");
    t->accepts = is_other || (!is_single && take_word(r, "not")) ? EARN_OTHER : EARN_SAME;
    if (!is_single && !take_word(r, "in"))
        return expected(r, "=, !=, in or not in");
    bool ok = is_single ? read_text(r, t) : read_list(r, t);
    t->texts = r->texts;
    r->texts += t->n_texts;
    return ok;
}

static bool read_date(struct where_reading *r, struct earn_test *t)
{
    char text[NAME_MAX_LEN];
    int32_t day;
    size_t len = next_word(r).len;
    (void)snprintf(text, sizeof text, "%.*s", (int)len, r->at);
    if (len != strlen("YYYY-MM-DD") || clock_parse_date(text, &day) != 0)
        return expected(r, "YYYY-MM-DD");
    t->number = day;
    skip(r, len);
    return true;
}

static bool read_number_test(struct where_reading *r, struct earn_test *t)
{
    static const struct {
        const char *sign;
        unsigned accepts;
    } SIGNS[] = {{"<=", EARN_BELOW | EARN_SAME},
                 {">=", EARN_ABOVE | EARN_SAME},
                 {"!=", EARN_OTHER},
                 {"<", EARN_BELOW},
                 {">", EARN_ABOVE},
                 {"=", EARN_SAME}};
    for (size_t i = 0; !t->accepts && i < sizeof SIGNS / sizeof *SIGNS; i++)
        t->accepts = take_sign(r, SIGNS[i].sign) ? SIGNS[i].accepts : 0;
    if (!t->accepts)
        return expected(r, "=, !=, <, <=, > or >=");
    if ((t->trait && t->trait->type == TRAIT_DATE) || (t->column && t->column->type == CELL_DATE))
        return read_date(r, t);
    if (!decimal_parse(next_word(r), &t->number))
        return expected(r, CODED(word_a_number, "a number"));
    skip(r, next_word(r).len);
    return true;
}

static bool read_test(struct where_reading *r, struct earn_test *t)
{
    if (!read_field(r, t))
        return false;
    bool is_number = t->column ? t->column->type != CELL_ENUM : t->field->type == FIELD_NUMBER;
    return is_number ? read_number_test(r, t) : read_text_test(r, t);
}

/* A missing part of the key has its default. Another missing field differs from every value. */
static void judge_missing(const struct schema_event *e, struct earn_test *t)
{
    t->passes_missing = t->accepts == EARN_OTHER;
    for (size_t i = 0; i < e->n_scopes; i++) {
        if (e->scopes[i].field != t->field)
            continue;
        t->fallback = e->scopes[i].fallback;
        t->passes_missing = t->column ? t->passes_missing : earn_test_text(t, t->fallback);
    }
}

void config_read_where(struct config_node n, const struct schema_event *e, struct schema_earn *rule)
{
    const char *text = config_text(n, EARN_WHERE_MAX);
    size_t most = EARN_TESTS_MAX;
    if (!text[0])
        return;
    for (const char *p = text; *p; p++)
        most += *p == ',';
    struct earn_test *tests = config_doc_alloc(n.doc, EARN_TESTS_MAX, sizeof *tests);
    const bool is_of_amount =
        rule->basis == EARN_FIELD && e->lines && rule->of && strcmp(rule->of->name, "amount") == 0;
    struct where_reading r = {.node = n,
                              .text = text,
                              .at = text,
                              .event = e,
                              .lines = rule->basis == EARN_LINES || is_of_amount ? e + 1 : NULL,
                              .prefers_event = is_of_amount,
                              .texts = config_doc_alloc(n.doc, most, sizeof *r.texts)};
    if (!tests || !r.texts)
        return;
    rule->where = tests;
    skip(&r, 0);
    do {
        if (rule->n_where == EARN_TESTS_MAX) {
            config_fail(n, CODED(earn_too_many_tests, "expected at most %d tests in a condition"),
                        EARN_TESTS_MAX);
            return;
        }
        struct earn_test *t = &tests[rule->n_where++];
        if (!read_test(&r, t))
            return;
        judge_missing(e, t);
    } while (take_word(&r, "and"));
    if (*r.at)
        (void)expected(&r,
                       "'and' or the end (quote a value with spaces; for 'or', write 'in (a, b)')");
}

static bool read_person_test(struct where_reading *r, const struct schema *s, struct earn_test *t)
{
    t->is_negated = take_word(r, "not");
    if (take_sign(r, "tag(")) {
        bool ok = read_text(r, t);
        t->texts = r->texts++;
        return ok && (take_sign(r, ")") || expected(r, "')'"));
    }
    if (s->n_tables > 0 && memchr(r->at, '.', next_word(r).len))
        return expected(r, CODED(word_own_trait, "a trait of the person ('if' reads no table)"));
    t->trait = schema_trait_by_name(s, next_word(r));
    if (!t->trait || t->trait->type == TRAIT_COUNTER || t->trait->is_birthday)
        return expected(r,
                        CODED(word_tag_or_trait,
                              "tag(NAME) or a declared trait other than a counter or a birthday"));
    skip(r, next_word(r).len);
    return t->trait->type == TRAIT_NUMBER || t->trait->type == TRAIT_DATE ? read_number_test(r, t)
                                                                          : read_text_test(r, t);
}

void config_read_if(struct config_node n, const struct schema *s, struct schema_earn *rule)
{
    const char *text = config_text(n, EARN_WHERE_MAX);
    const size_t most = rule->n_where + EARN_TESTS_MAX;
    if (!text[0])
        return;
    struct earn_test *tests = config_doc_alloc(n.doc, most, sizeof *tests);
    struct where_reading r = {.node = n,
                              .text = text,
                              .at = text,
                              .texts =
                                  config_doc_alloc(n.doc, strlen(text) / 2 + 1, sizeof *r.texts)};
    if (!tests || !r.texts)
        return;
    for (size_t i = 0; i < rule->n_where; i++)
        tests[i] = rule->where[i];
    rule->where = tests;
    rule->condition = bytes_of_str(text);
    skip(&r, 0);
    for (bool follows_or = false; rule->n_where < most;) {
        struct earn_test *t = &tests[rule->n_where++];
        t->follows_or = follows_or;
        if (!read_person_test(&r, s, t) || !*r.at)
            return;
        follows_or = take_word(&r, "or");
        if (!follows_or && !take_word(&r, "and")) {
            (void)expected(&r, CODED(word_and_or, "'and' or 'or'"));
            return;
        }
    }
    config_fail(n, CODED(earn_too_many_tests, "expected at most %d tests in a condition"),
                EARN_TESTS_MAX);
}
