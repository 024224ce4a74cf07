#include "csv_status.h"

#include "csv_cell.h"
#include "csv_internal.h"

#include <ctype.h>
#include <strings.h>

enum { STATUS_MAX = 128 };

static bool is_listed(const char *words, struct bytes text)
{
    for (size_t len; *words; words += len + (words[len] == ';')) {
        len = strcspn(words, ";");
        struct bytes word = csv_cell_trim(bytes_of(words, len));
        if (word.len == text.len &&
            strncasecmp((const char *)word.data, (const char *)text.data, word.len) == 0)
            return true;
    }
    return false;
}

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
 * was refused or concerns a part leaves the order standing. A refund that is "refunded" was paid.
 */
static enum order_state read_usual(struct bytes text, bool is_refund)
{
    static const char CANCELLED[] =
        "cancel|void|closed|trash|expired|取消|作废|关闭|删除|撤销|失效|";
    static const char REFUNDED[] = "refunded|退款成功|退款完成|已退款|全额退款|已退货|已退单|";
    static const char OPEN[] =
        "partial|request|pending|not|unrefunded|部分|申请|待取消|中|拒绝|失败|未退|"
        "未取消|退款关闭|售后关闭|退款取消|取消退款|撤销退款|";
    static const char UNPAID[] =
        "unpaid|notpaid|pendingpayment|paymentpending|awaitingpayment|"
        "waitbuyerpay|draft|待付款|待支付|未付款|未支付|待买家付款|支付失败|";
    char folded[STATUS_MAX];
    fold(text, folded);
    if (csv_cell_is_among(text, CSV_YES))
        return ORDER_CANCELLED;
    if (is_refund ? csv_cell_mentions(folded, CANCELLED)
                  : !csv_cell_mentions(folded, OPEN) && (csv_cell_mentions(folded, CANCELLED) ||
                                                         csv_cell_mentions(folded, REFUNDED)))
        return ORDER_CANCELLED;
    return csv_cell_mentions(folded, UNPAID) ||
                   csv_cell_is_among(bytes_of_str(folded), "pending|onhold|failed|")
               ? ORDER_UNPAID
               : ORDER_STANDS;
}

enum order_state csv_status_read(const char *words, struct bytes text, bool is_refund)
{
    if (text.len == 0)
        return ORDER_STANDS;
    if (!words[0])
        return read_usual(text, is_refund);
    bool cancels = strcmp(words, "*") == 0 ? !csv_cell_is_no_value(text) : is_listed(words, text);
    return cancels ? ORDER_CANCELLED : ORDER_STANDS;
}
