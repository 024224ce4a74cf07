#include "csv_cell.h"

#include <base/coded.h>

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

static bool is_plain(uint8_t c)
{
    return c > ' ' && c < 0x7F;
}

/* Nearly all cells begin and end with visible ASCII or a Chinese character. */
static bool has_plain_ends(struct bytes cell)
{
    uint8_t first = cell.data[0], lead = cell.len >= 3 ? cell.data[cell.len - 3] : 0;
    return (is_plain(first) || (first >= 0xE4 && first <= 0xE9)) &&
           (is_plain(cell.data[cell.len - 1]) || (lead >= 0xE4 && lead <= 0xE9));
}

struct bytes csv_cell_trim(struct bytes cell)
{
    static const char *const BLANKS[] = {" ",      "\t",     "\r",     "\n",     "\x1A",
                                         "\u00A0", "\u3000", "\u202F", "\u200B", "\uFEFF"};
    size_t len;
    do {
        len = cell.len;
        if (len == 0 || has_plain_ends(cell))
            break;
        for (size_t i = 0; i < COUNT(BLANKS); i++) {
            (void)csv_cell_take(&cell, BLANKS[i]);
            (void)csv_cell_take_last(&cell, BLANKS[i]);
        }
    } while (cell.len < len);
    return cell;
}

bool csv_cell_is_escaped(struct bytes cell)
{
    static const char *const STARTS[] = {"=",  "+", "-",  "@",  "\t", "\r",
                                         "\n", "'", "＝", "＋", "－", "＠"};
    if (!csv_cell_take(&cell, "'") || cell.len == 0)
        return false;
    if (isdigit(cell.data[0]))
        return true;
    while (csv_cell_take(&cell, " "))
        continue;
    for (size_t i = 0; i < COUNT(STARTS); i++) {
        if (csv_cell_take(&cell, STARTS[i]))
            return true;
    }
    return false;
}

struct bytes csv_cell_text(struct bytes cell, bool is_verbatim)
{
    if (cell.len == 0 || (has_plain_ends(cell) && cell.data[0] != '\'' && cell.data[0] != '`' &&
                          cell.data[0] != '='))
        return cell;
    if (!is_verbatim)
        cell = csv_cell_trim(cell);
    /* WeChat Pay's bills mark text with a backquote. */
    if (csv_cell_is_escaped(cell) ||
        (!is_verbatim && cell.len > 1 && cell.data[0] == '`' && isalnum(cell.data[1])))
        return bytes_of(cell.data + 1, cell.len - 1);
    struct bytes inner = cell;
    if (!is_verbatim && csv_cell_take(&inner, "=\"") && csv_cell_take_last(&inner, "\""))
        return inner;
    return cell;
}

bool csv_cell_is_among(struct bytes text, const char *words)
{
    for (const char *end; text.len > 0 && (end = strchr(words, '|')); words = end + 1) {
        if ((size_t)(end - words) == text.len &&
            strncasecmp((const char *)text.data, words, text.len) == 0)
            return true;
    }
    return false;
}

bool csv_cell_mentions(const char *text, const char *words)
{
    for (const char *end; (end = strchr(words, '|')); words = end + 1) {
        for (const char *at = text; (at = strchr(at, words[0])); at++) {
            if (strncmp(at, words, (size_t)(end - words)) == 0)
                return true;
        }
    }
    return false;
}

/* "NA", "Nan" and "Null" are a country and names. */
bool csv_cell_is_missing(struct bytes text)
{
    static const char *const EXACT[] = {"NULL", "null", "NaN", "nan", "NaT"};
    uint8_t first = text.len ? csv_cell_lower(text.data[0]) : 0;
    /* None of the words begins so. */
    if ((isalnum(first) && (first != 'n' || isdigit(text.data[text.len - 1]))) || first > 0xE2)
        return false;
    for (size_t i = 0; i < COUNT(EXACT); i++) {
        if (bytes_equal(text, bytes_of_str(EXACT[i])))
            return true;
    }
    return text.len == 0 || csv_cell_is_among(text, "`|-|--|—|–|/|\\N|n/a|(null)|<na>|") ||
           csv_cell_is_error(text);
}

bool csv_cell_is_error(struct bytes text)
{
    return text.len > 0 && text.data[0] == '#' &&
           csv_cell_is_among(
               text, "#n/a|#ref!|#value!|#div/0!|#name?|#num!|#null!|#spill!|#calc!|#no_result!|");
}

static bool take_colon(struct bytes *text)
{
    *text = csv_cell_trim(*text);
    return csv_cell_take(text, ":") || csv_cell_take(text, "：");
}

/* 共2条记录, 共 120 人 */
static bool is_count_of_rows(struct bytes text)
{
    if (!csv_cell_take(&text, "共计") && !csv_cell_take(&text, "共") &&
        !csv_cell_take(&text, "合计") && !csv_cell_take(&text, "总计"))
        return false;
    size_t digits = 0;
    for (text = csv_cell_trim(text);
         digits < text.len && (isdigit(text.data[digits]) || text.data[digits] == ',');)
        digits++;
    text = csv_cell_trim(bytes_of(text.data + digits, text.len - digits));
    return digits > 0 &&
           csv_cell_is_among(text,
                             "条|条记录|条数据|行|笔|人|位|名|单|项|页|个会员|位会员|名会员|");
}

bool csv_cell_is_total(struct bytes text)
{
    (void)(csv_cell_take_last(&text, ":") || csv_cell_take_last(&text, "："));
    return csv_cell_is_among(text, "total|totals|subtotal|grand total|sum|合计|总计|小计|汇总|");
}

bool csv_cell_is_footer(struct bytes text)
{
    static const char *const LABELS[] = {
        "制表人", "制表",     "制单人",   "制表日期",   "制表时间",   "审核人",
        "打印人", "打印时间", "打印日期", "导出人",     "导出时间",   "导出日期",
        "操作员", "备注",     "注",       "说明",       "合计",       "总计",
        "小计",   "记录数",   "total",    "printed by", "exported by"};
    static const char *const ENDS[] = {"汇总", "合计", "小计", "总计", " total", " subtotal"};
    bool has_words = false; /* most identities are digits or addresses */
    for (size_t i = 0; i < text.len && !has_words; i++)
        has_words = text.data[i] >= 0x80 || text.data[i] == ' ';
    for (size_t i = 0; has_words && i < COUNT(LABELS); i++) {
        struct bytes rest = text;
        if (csv_cell_take(&rest, LABELS[i]) && take_colon(&rest))
            return true;
    }
    (void)(csv_cell_take_last(&text, ":") || csv_cell_take_last(&text, "："));
    for (size_t i = 0; has_words && i < COUNT(ENDS); i++) {
        if (csv_cell_take_last(&text, ENDS[i]))
            return true;
    }
    return has_words && is_count_of_rows(text);
}

bool csv_cell_is_no_value(struct bytes text)
{
    return csv_cell_is_among(text, "none|unknown|无|暂无|未知|不详|保密|未填写|未设置|0000-00-00|"
                                   "0000-00-00 00:00:00|") ||
           csv_cell_take(&text, "0000-00-00 00:00:00.0");
}

const char CSV_UNCLEAR_MARK[] =
    CODED(decimal_mark_unclear, "the mark may be decimal or group thousands; add decimal: \".\" or "
                                "decimal: \",\" to the mapping");

/* --- numbers --- */

enum { NUMBER_MAX = 48 };

static const char NOT_A_NUMBER[] =
    CODED(cell_not_number, "not a number such as 1234.5; correct the cell");

static const struct sign {
    const char *text, *currencies;
} SIGNS[] = {{"¥", "CNY|JPY|"},
             {"￥", "CNY|JPY|"},
             {"$", "USD|HKD|TWD|MOP|SGD|AUD|CAD|NZD|MXN|CLP|COP|ARS|"},
             {"HK$", "HKD|"},
             {"NT$", "TWD|"},
             {"US$", "USD|"},
             {"€", "EUR|"},
             {"£", "GBP|"},
             {"元", "CNY|TWD|HKD|MOP|"},
             {"RMB", "CNY|"},
             {"CNY", "CNY|"},
             {"USD", "USD|"},
             {"EUR", "EUR|"}};

/* NULL: there is none. */
static const struct sign *take_sign(struct bytes *t)
{
    if (t->len == 0 || (isdigit(t->data[0]) && isdigit(t->data[t->len - 1])))
        return NULL;
    for (size_t i = 0; i < COUNT(SIGNS); i++) {
        if (csv_cell_take(t, SIGNS[i].text) || csv_cell_take_last(t, SIGNS[i].text))
            return &SIGNS[i];
    }
    return NULL;
}

static struct bytes without_currency(struct bytes t)
{
    (void)take_sign(&t);
    return csv_cell_trim(t);
}

/* -5, (5) and 5- are negative. */
static bool take_minus(struct bytes *t)
{
    struct bytes inner = *t;
    if (csv_cell_take(&inner, "(") && csv_cell_take_last(&inner, ")")) {
        *t = inner;
        return true;
    }
    return !csv_cell_take(t, "+") && (csv_cell_take(t, "-") || csv_cell_take(t, "−") ||
                                      csv_cell_take(t, "－") || csv_cell_take_last(t, "-"));
}

/* Writes ASCII, with a space for each mark that can only group digits. */
static bool flatten(struct bytes t, char out[NUMBER_MAX])
{
    size_t n = 0;
    for (; t.len > 0 && n < NUMBER_MAX - 1; n++) {
        if (csv_cell_take(&t, "\u00A0") || csv_cell_take(&t, "\u202F") || csv_cell_take(&t, "'") ||
            csv_cell_take(&t, "’") || csv_cell_take(&t, "\u2009")) {
            out[n] = ' ';
        } else if (t.len >= 3 && t.data[0] == 0xEF && t.data[1] == 0xBC) { /* full width */
            out[n] = (char)(t.data[2] - 0x60);
            t = bytes_of(t.data + 3, t.len - 3);
        } else {
            out[n] = (char)t.data[0];
            t = bytes_of(t.data + 1, t.len - 1);
        }
    }
    out[n] = '\0';
    return t.len == 0;
}

static size_t digits_at(const char *s)
{
    return strspn(s, "0123456789");
}

/* Copies the whole part without its group marks. Groups have three digits; in India, all but the
 * last have two. Returns the end of that part, or NULL. */
static const char *ungroup(const char *s, char point, char *out)
{
    size_t len = digits_at(s), n = len;
    char mark = s[len];
    memcpy(out, s, len);
    bool is_grouped = mark && mark != point && strchr("., ", mark);
    if (is_grouped && (len == 0 || len > 3 || s[0] == '0'))
        return NULL;
    for (s += len; is_grouped && *s == mark; s += len, n += len) {
        len = digits_at(++s);
        if (len != 3 && !(len == 2 && mark == ',' && s[2] == ','))
            return NULL;
        memcpy(out + n, s, len);
    }
    out[n] = '\0';
    return s;
}

/* Reads an unsigned number whose decimal mark is `point`. */
static const char *parse_with(const char *s, char point, decimal_t *out)
{
    char plain[NUMBER_MAX + 2] = "0";
    const char *rest = ungroup(s, point, plain + 1);
    if (!rest)
        return NOT_A_NUMBER;
    size_t n = strlen(plain), decimals = *rest == point ? digits_at(++rest) : 0;
    if (n == 1 && decimals == 0)
        return NOT_A_NUMBER;
    if (decimals > 0) {
        plain[n++] = '.';
        memcpy(plain + n, rest, decimals);
        plain[n += decimals] = '\0';
        rest += decimals;
    }
    if (*rest == '\0')
        return decimal_parse(bytes_of(plain, n), out)
                   ? NULL
                   : CODED(cell_number_too_large, "the number is beyond ±9e12");
    char *end = NULL;
    long exponent = *rest == 'e' || *rest == 'E' ? strtol(rest + 1, &end, 10) : 0;
    if (!end || end == rest + 1 || *end || exponent < -30)
        return NOT_A_NUMBER;
    if (exponent > (long)decimals)
        return CODED(number_rounded,
                     "a spreadsheet has rounded the number; save the column with all its digits");
    double v = strtod(plain, NULL);
    for (; exponent != 0; exponent += exponent < 0 ? 1 : -1)
        v = exponent < 0 ? v / 10 : v * 10;
    return decimal_of_double(v, out) ? NULL
                                     : CODED(cell_number_too_large, "the number is beyond ±9e12");
}

/* 12 or 12.50, as nearly all numbers are. Three decimals may be a group. */
static bool parse_usual(struct bytes text, const struct notation *n, decimal_t *out)
{
    size_t i = 0;
    decimal_t v = 0, unit = DECIMAL_ONE;
    for (; i < text.len && i < 12 && text.data[i] >= '0' && text.data[i] <= '9'; i++)
        v = v * 10 + (text.data[i] - '0');
    size_t left = text.len - i;
    if (i == 0 || (left > 0 && (left < 2 || left > 3 || text.data[i] != '.' || n->decimal == ',')))
        return false;
    for (i++; i < text.len; i++, unit /= 10) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        v = v * 10 + (text.data[i] - '0');
    }
    *out = v * unit;
    return true;
}

const char *csv_cell_number(struct bytes text, const struct notation *n, decimal_t *out)
{
    char flat[NUMBER_MAX];
    if (parse_usual(text, n, out))
        return NULL;
    text = csv_cell_trim(text);
    bool is_negative = take_minus(&text);
    text = without_currency(csv_cell_trim(text));
    is_negative = is_negative || take_minus(&text);
    if (!flatten(text, flat))
        return NOT_A_NUMBER;
    decimal_t point = 0, comma = 0;
    const char *no_point = parse_with(flat, '.', &point), *no_comma = parse_with(flat, ',', &comma);
    if (no_point && no_comma)
        return no_point == NOT_A_NUMBER ? no_comma : no_point;
    if (!n->decimal && !no_point && !no_comma && point != comma)
        return CSV_UNCLEAR_MARK;
    if ((n->decimal == '.' && no_point) || (n->decimal == ',' && no_comma))
        return CODED(decimal_mark_differs,
                     "its decimal mark is not the mapping's; correct the cell, or decimal:");
    *out = n->decimal == ',' || no_point ? comma : point;
    *out = is_negative ? -*out : *out;
    return NULL;
}

struct bytes csv_cell_digits(struct bytes text, char decimal, struct arena *arena)
{
    struct bytes whole = text;
    (void)(csv_cell_take_last(&whole, ".0") || csv_cell_take_last(&whole, ".00") ||
           csv_cell_take_last(&whole, ",0") || csv_cell_take_last(&whole, ",00"));
    uint8_t *digits = arena_alloc(arena, whole.len + 1);
    const char *mark = decimal == ',' ? "." : ",";
    size_t n = 0, group = 0; /* digits in all, and since the last mark */
    while (digits && whole.len > 0) {
        if (isdigit(whole.data[0])) {
            digits[n++] = whole.data[0];
            whole = bytes_of(whole.data + 1, whole.len - 1);
            group++;
            continue;
        }
        bool ends_group = group == 3 || (group == n && n > 0 && n < 3);
        if (!ends_group || !(csv_cell_take(&whole, mark) || csv_cell_take(&whole, "\u00A0") ||
                             csv_cell_take(&whole, "\u202F")))
            return text;
        group = 0;
    }
    return n > 0 && (group == n || group == 3) ? bytes_of(digits, n) : text;
}

/* Nobody writes a count with three decimals after a comma, so 1,200 is not ambiguous. */
const char *csv_cell_whole(struct bytes text, const struct notation *n, decimal_t *out)
{
    const char *why = csv_cell_number(text, n, out);
    if (why && !n->decimal && text.len > 0 && !memchr(text.data, '.', text.len))
        why = csv_cell_number(text, &(struct notation){.decimal = '.'}, out);
    return why || *out % DECIMAL_ONE == 0
               ? why
               : CODED(counter_cell_not_whole, "a counter takes whole numbers; round the column");
}

struct bytes csv_cell_without_cents(struct bytes text, const struct notation *n)
{
    size_t digits = 0;
    decimal_t number;
    while (digits < text.len && isdigit(text.data[text.len - 1 - digits]))
        digits++;
    if (digits == 0 || digits == 3 || digits + 1 >= text.len ||
        text.data[text.len - 1 - digits] != (n->decimal ? n->decimal : '.') ||
        csv_cell_number(text, n, &number))
        return text;
    const struct bytes whole = bytes_of(text.data, text.len - 1 - digits);
    decimal_t rest;
    return !csv_cell_whole(whole, n, &rest) && rest == number - number % DECIMAL_ONE ? whole : text;
}

bool csv_cell_is_same_number(struct bytes a, struct bytes b, const struct notation *n)
{
    decimal_t x, y;
    return bytes_equal(a, b) ||
           (!csv_cell_number(a, n, &x) && !csv_cell_number(b, n, &y) && x == y);
}

bool csv_cell_may_be_in(struct bytes text, const char *currency)
{
    text = csv_cell_trim(text);
    (void)take_minus(&text);
    text = csv_cell_trim(text);
    const struct sign *sign = take_sign(&text);
    return !sign || csv_cell_is_among(bytes_of_str(currency), sign->currencies);
}
