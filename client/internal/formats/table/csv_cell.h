/* The value of one cell, in the notations of spreadsheets (docs/csv.md). Input is valid UTF-8. */
#ifndef FORMATS_CSV_CELL_H
#define FORMATS_CSV_CELL_H

#include <cluster/column_map.h>

/* Removes white space and invisible marks at both ends. */
struct bytes csv_cell_trim(struct bytes cell);
/* True if an apostrophe keeps a spreadsheet from reading a formula or a number. */
bool csv_cell_is_escaped(struct bytes cell);
/* Removes that apostrophe. Unless verbatim, also trims the cell and unwraps ="007". */
struct bytes csv_cell_text(struct bytes cell, bool is_verbatim);
/* Is it one of `words`, each of which ends with '|'? Ignores the case of ASCII letters. */
bool csv_cell_is_among(struct bytes text, const char *words);
/* Is one of `words` a part of the text? */
bool csv_cell_mentions(const char *text, const char *words);
/* Empty, NULL, #N/A and the like. */
bool csv_cell_is_missing(struct bytes text);
/* A spreadsheet's #N/A, #REF! and the like. They are missing too. */
bool csv_cell_is_error(struct bytes text);
/* 一店 汇总, "Berlin Total", 共2条记录 or 制表人：小李: what a report writes below its rows. */
bool csv_cell_is_footer(struct bytes text);
/* A word such as 合计, and no more. */
bool csv_cell_is_total(struct bytes text);
/* "None", 未知, MySQL's date of zeros and the like, where a date or a number is expected. */
bool csv_cell_is_no_value(struct bytes text);
/* Undoes a number format: 17850.00, 17850,0 and 13,900,170,001 are whole numbers. Any other text
 * stays. `decimal`: the mark, or 0. */
struct bytes csv_cell_digits(struct bytes text, char decimal, struct arena *arena);

static inline uint8_t csv_cell_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + ('a' - 'A')) : c;
}

/* A quick test for most cells: csv_cell_text leaves it as it is, and it is not missing. */
static inline bool csv_cell_is_ordinary(struct bytes cell)
{
    if (cell.len == 0)
        return false;
    uint8_t first = csv_cell_lower(cell.data[0]), last = cell.data[cell.len - 1];
    uint8_t lead = cell.len >= 3 ? cell.data[cell.len - 3] : 0;
    return ((first >= '0' && first <= '9') || (first >= 'a' && first <= 'z' && first != 'n') ||
            (first >= 0xE4 && first <= 0xE9)) &&
           ((last > ' ' && last < 0x7F) || (lead >= 0xE4 && lead <= 0xE9));
}

/* These remove `word` from the front or the back, in any case of ASCII letters. False: it is not
 * there. They are inline, because a number's cell meets some hundred words that it lacks. */
static inline bool csv_cell_take(struct bytes *text, const char *word)
{
    size_t len = 0;
    for (; word[len]; len++) {
        if (len == text->len ||
            csv_cell_lower(text->data[len]) != csv_cell_lower((uint8_t)word[len]))
            return false;
    }
    *text = bytes_of(text->data + len, text->len - len);
    return true;
}

static inline bool csv_cell_take_last(struct bytes *text, const char *word)
{
    size_t len = strlen(word);
    if (text->len < len || !csv_cell_take(&(struct bytes){text->data + text->len - len, len}, word))
        return false;
    text->len -= len;
    return true;
}

/* In any case of ASCII letters. */
static inline bool csv_cell_is(struct bytes text, const char *word)
{
    return csv_cell_take(&text, word) && text.len == 0;
}

/* The parsers return NULL, or the reason and the remedy. With these reasons, the cell can be read
 * once the mapping names its notation. */
extern const char CSV_UNCLEAR_MARK[], CSV_UNCLEAR_ORDER[], CSV_UNCLEAR_SERIAL[];

const char *csv_cell_number(struct bytes text, const struct notation *n, decimal_t *out);
const char *csv_cell_whole(struct bytes text, const struct notation *n, decimal_t *out);
/* 120 for 120.50. Three decimals stay, because they may be a group of thousands. */
struct bytes csv_cell_without_cents(struct bytes text, const struct notation *n);
/* Also true for two spellings of one number. */
bool csv_cell_is_same_number(struct bytes a, struct bytes b, const struct notation *n);
/* False if the number has a sign that is not of that currency, such as $ for CNY. */
bool csv_cell_may_be_in(struct bytes text, const char *currency);

enum { CSV_TIME_MAX = 48 };
/* Writes ISO 8601, or the digits of milliseconds since 1970. `is_date`: writes YYYY-MM-DD, the
 * day of iso_time_parse_day. */
const char *csv_cell_time(struct bytes text, const struct notation *n, bool is_date,
                          char out[CSV_TIME_MAX]);
/* The same, where a time of day without an offset gets that of `zone`, which may be NULL. */
const char *csv_cell_time_in(struct bytes text, const struct notation *n, const struct zone *zone,
                             bool is_date, char out[CSV_TIME_MAX]);
/* 0, 0000-00-00 or 1970-01-01: a database's time that is not set yet. */
bool csv_cell_is_zero_time(struct bytes text);
/* MySQL's ways to have no date: only zeros, or a month or a day of 00. */
bool csv_cell_is_zero_date(struct bytes text);
/* Writes a text of base/birthday.h. The cell may lack its year, or name its own calendar. */
const char *csv_cell_birthday(struct bytes text, const struct notation *n, bool is_lunar,
                              char out[CSV_TIME_MAX]);
/* Is it written in words as lunar dates are, such as 八月十五? */
bool csv_cell_looks_lunar(struct bytes text);

#endif
