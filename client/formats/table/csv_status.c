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

/* A comma or a space may be part of a status, or may have been meant to separate two. */
static enum order_state read_listed(const char *words, struct bytes text)
{
    static const char MAY_SEPARATE[] = "; ,|/\"'[]#";
    char list[COLUMN_NAME_MAX + 1], status[COLUMN_NAME_MAX + 1];
    enum order_state state = ORDER_STANDS;
    if (!write_plain(bytes_of_str(words), list))
        return state;
    if (strcmp(list, "*") == 0)
        return csv_cell_is_no_value(text) ? ORDER_STANDS : ORDER_CANCELLED;
    if (!write_plain(text, status) || !status[0])
        return state;
    for (const char *at = strstr(list, status); at; at = strstr(at + 1, status)) {
        const char *before = at, *end = at + strlen(status), *after = end + strspn(end, " ");
        while (before > list && before[-1] == ' ')
            before--;
        if ((before == list || before[-1] == ';') && (*after == '\0' || *after == ';'))
            return ORDER_CANCELLED;
        if ((at == list || strchr(MAY_SEPARATE, at[-1])) && strchr(MAY_SEPARATE, *end) &&
            list[strlen(list) - 1] != ';')
            state = ORDER_UNCLEAR;
    }
    return state;
}

/* --- the usual words --- */

static const char CANCELLED[] = "cancel|void|closed|trash|expired|取消|作废|关闭|删除|撤销|失效|";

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
static enum order_state read_order(const char *folded)
{
    static const char REFUNDED[] = "refunded|退款成功|退款完成|已退款|全额退款|已退货|已退单|";
    static const char OPEN[] =
        "partial|request|pending|not|unrefunded|部分|申请|待取消|中|拒绝|失败|未退|"
        "未取消|退款关闭|售后关闭|退款取消|取消退款|撤销退款|";
    static const char UNPAID[] =
        "unpaid|notpaid|pendingpayment|paymentpending|awaitingpayment|"
        "waitbuyerpay|draft|待付款|待支付|未付款|未支付|待买家付款|支付失败|";
    if (!csv_cell_mentions(folded, OPEN) &&
        (csv_cell_mentions(folded, CANCELLED) || csv_cell_mentions(folded, REFUNDED)))
        return ORDER_CANCELLED;
    return csv_cell_mentions(folded, UNPAID) ||
                   csv_cell_is_among(bytes_of_str(folded), "pending|onhold|failed|")
               ? ORDER_UNPAID
               : ORDER_STANDS;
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
static enum order_state read_refund(const char *folded)
{
    static const char MADE[] = "refunded|succe|complete|processed|paid|done|finished|settled|"
                               "成功|完成|完毕|已退款|全额退款|已到账|已打款|";
    if (csv_cell_mentions(folded, CANCELLED))
        return ORDER_CANCELLED;
    return csv_cell_mentions(folded, MADE) && !is_open_refund(folded) ? ORDER_STANDS : ORDER_UNPAID;
}

enum order_state csv_status_read(const char *words, struct bytes text, bool is_refund)
{
    char folded[STATUS_MAX];
    if (text.len == 0)
        return ORDER_STANDS;
    fold(text, folded);
    if (words[0]) {
        enum order_state state = read_listed(words, text);
        bool is_open = state == ORDER_STANDS && is_refund && !csv_cell_is_no_value(text) &&
                       (is_open_refund(folded) || csv_cell_mentions(folded, CANCELLED));
        return is_open ? ORDER_UNPAID : state;
    }
    if (csv_cell_is_among(text, CSV_YES))
        return ORDER_CANCELLED;
    if (csv_cell_is_among(text, CSV_NO))
        return ORDER_STANDS;
    return is_refund ? read_refund(folded) : read_order(folded);
}
