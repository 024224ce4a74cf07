#include "csv_status.h"

#include "csv_cell.h"
#include "csv_internal.h"

#include <base/character.h>

#include <ctype.h>

enum { STATUS_MAX = 128 };

/* --- the words of a mapping --- */

/* In lower case, and with ASCII for what an input method makes of it. False: it is too long. */
static bool write_plain(struct bytes text, char out[COLUMN_NAME_MAX + 1])
{
    size_t n = 0;
    for (size_t at = 0; at < text.len;) {
        struct character c = character_at(text, at);
        const char *meant = c.code == 0x3001 ? ";" : character_meant(c.code);
        struct bytes plain = meant ? bytes_of_str(meant) : bytes_of(text.data + at, c.len);
        if (n + plain.len > COLUMN_NAME_MAX)
            return false;
        for (size_t i = 0; i < plain.len; i++)
            out[n++] = (char)(plain.data[i] < 0x80 ? tolower(plain.data[i]) : plain.data[i]);
        at += c.len;
    }
    out[n] = '\0';
    return true;
}

enum naming { UNNAMED, NAMED, UNCLEAR };

/* A comma or a space may be part of a status, or may have been meant to separate two. */
static enum naming read_listed(const char *words, struct bytes text)
{
    static const char MAY_SEPARATE[] = "; ,|/\"'[]#";
    char list[COLUMN_NAME_MAX + 1], status[COLUMN_NAME_MAX + 1];
    enum naming state = UNNAMED;
    if (!write_plain(bytes_of_str(words), list))
        return state;
    if (strcmp(list, "*") == 0)
        return csv_cell_is_no_value(text) ? UNNAMED : NAMED;
    if (!write_plain(text, status) || !status[0])
        return state;
    for (const char *at = strstr(list, status); at; at = strstr(at + 1, status)) {
        const char *before = at, *end = at + strlen(status), *after = end + strspn(end, " ");
        while (before > list && before[-1] == ' ')
            before--;
        if ((before == list || before[-1] == ';') && (*after == '\0' || *after == ';'))
            return NAMED;
        if ((at == list || strchr(MAY_SEPARATE, at[-1])) && strchr(MAY_SEPARATE, *end) &&
            list[strlen(list) - 1] != ';')
            state = UNCLEAR;
    }
    return state;
}

bool csv_status_is_named(const char *words, struct bytes text)
{
    return words[0] && text.len > 0 && read_listed(words, text) == NAMED;
}

bool csv_status_is_unclear(const char *words, struct bytes text)
{
    return words[0] && text.len > 0 && read_listed(words, text) == UNCLEAR;
}

/* --- by parts of the text: for statuses that are not understood --- */

static const char CANCELLED[] = "cancel|void|closed|trash|expired|取消|作废|关闭|删除|撤销|失效|";
static const char REFUNDED[] = "refunded|退款成功|退款完成|已退款|全额退款|已退货|已退单|";

/* WAIT_BUYER_PAY and "wc-on-hold" become waitbuyerpay and onhold. */
static void fold(struct bytes text, char out[STATUS_MAX])
{
    size_t n = 0;
    (void)csv_cell_take(&text, "wc-");
    for (size_t i = 0; i < text.len && n < STATUS_MAX - 1; i++) {
        if (text.data[i] >= 0x80 || isalnum(text.data[i]))
            out[n++] = (char)tolower(text.data[i]);
    }
    out[n] = '\0';
}

/* Marketplaces compose their states: 已发货，退款成功 or (删除)等待出库. What was only asked for,
 * was refused or concerns a part leaves the order standing. */
static enum column_reading read_order(const char *folded)
{
    static const char OPEN[] =
        "partial|request|pending|not|unrefunded|部分|申请|待取消|中|拒绝|失败|未退|"
        "未取消|退款关闭|售后关闭|退款取消|取消退款|撤销退款|";
    static const char UNPAID[] =
        "unpaid|notpaid|pendingpayment|paymentpending|awaitingpayment|"
        "waitbuyerpay|draft|待付款|待支付|未付款|未支付|待买家付款|支付失败|";
    if (!csv_cell_mentions(folded, OPEN) &&
        (csv_cell_mentions(folded, CANCELLED) || csv_cell_mentions(folded, REFUNDED)))
        return READING_VOID;
    return csv_cell_mentions(folded, UNPAID) ||
                   csv_cell_is_among(bytes_of_str(folded), "pending|onhold|failed|")
               ? READING_UNPAID
               : READING_STANDS;
}

static bool is_open_refund(const char *folded)
{
    return csv_cell_mentions(
        folded, "pending|wait|request|requires|processing|progress|review|reject|refus|declin|"
                "denied|fail|not|unrefunded|unsucc|unpaid|incomplete|"
                "申请|审核|待|中|未|不|拒|驳回|失败|异常|");
}

/* Only words that say so make it count. A rejected one may be asked for again under its id, so it
 * is not withdrawn. */
static enum column_reading read_refund(const char *folded)
{
    static const char MADE[] = "refunded|succe|complete|processed|paid|done|finished|settled|"
                               "成功|完成|完毕|已退款|全额退款|已到账|已打款|";
    if (csv_cell_mentions(folded, CANCELLED))
        return READING_VOID;
    return csv_cell_mentions(folded, MADE) && !is_open_refund(folded) ? READING_STANDS
                                                                      : READING_UNPAID;
}

static enum column_reading read_parts(const char *folded, bool has_own_words, bool is_refund)
{
    if (!has_own_words)
        return is_refund ? read_refund(folded) : read_order(folded);
    return is_refund && (is_open_refund(folded) || csv_cell_mentions(folded, CANCELLED))
               ? READING_UNPAID
               : READING_STANDS;
}

struct csv_reading csv_status_read(const char *words, struct bytes text, enum csv_subject subject)
{
    if (subject == CSV_OF_EXCHANGE) { /* as a return, but 换货成功 says that it was made */
        struct csv_reading said = csv_status_read(words, text, CSV_OF_RETURN);
        said.reading = said.reading == READING_LEAVE_OUT ? READING_STANDS : said.reading;
        return said;
    }
    char folded[STATUS_MAX];
    bool is_refund = subject != CSV_OF_ORDER, has_own_words = words[0] != '\0';
    if (csv_status_is_named(words, text))
        return (struct csv_reading){READING_VOID, CSV_LISTED, is_refund};
    if (!has_own_words && csv_cell_is_among(text, CSV_YES))
        return (struct csv_reading){READING_VOID, CSV_KNOWN, is_refund};
    if (text.len == 0 || csv_cell_is_among(text, CSV_NO) ||
        (has_own_words && csv_cell_is_no_value(text)))
        return (struct csv_reading){READING_STANDS, CSV_KNOWN, is_refund};
    fold(text, folded);
    struct csv_reading said = csv_status_look_up(text, subject, has_own_words);
    if (said.certainty == CSV_KNOWN && (!has_own_words || said.reading == READING_STANDS))
        return said;
    enum column_reading by_parts = read_parts(folded, has_own_words, is_refund);
    bool is_not_made = is_refund && said.reading != READING_STANDS && by_parts != READING_STANDS;
    if (said.certainty == CSV_KNOWN && said.reading != by_parts && !is_not_made)
        said.certainty = CSV_CONTRADICTORY;
    said.reading = by_parts;
    return said;
}

struct csv_reading csv_status_of(struct bytes text, bool is_refund)
{
    return csv_status_read("", text, is_refund ? CSV_OF_REFUND : CSV_OF_ORDER);
}
