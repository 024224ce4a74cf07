/* The shapes of cells and names, whatever the mapping says of them. Any thread.
 *
 * These are hints for a guess or a question to the user. They never decide what a mapping imports.
 */
#ifndef FORMATS_CSV_LOOK_H
#define FORMATS_CSV_LOOK_H

#include <cluster/column_map.h>

enum csv_kind {
    CSV_KIND_EMPTY,
    CSV_KIND_NUMBER,
    CSV_KIND_CODE, /* any other text with a digit */
    CSV_KIND_DAY,
    CSV_KIND_MOMENT, /* a day and its time */
    CSV_KIND_CLOCK,  /* only the time of day */
    CSV_KIND_WORDS,
    CSV_KINDS
};

/* The beginning of a text, with 9 for each run of digits and a for each run of letters. */
struct csv_shape {
    char text[16]; /* filled up with NUL */
};

struct csv_shape csv_look_shape(struct bytes text);
/* Quick. CSV_KIND_EMPTY: the shape does not tell; ask csv_look_closely. */
enum csv_kind csv_look_quickly(struct bytes text, const struct csv_shape *shape,
                               const struct notation *n, decimal_t *number);
enum csv_kind csv_look_closely(struct bytes text, const struct notation *n, decimal_t *number);
/* The seconds since 1970 of a time as csv_events_read writes it, without regard to its zone. */
int64_t csv_look_seconds(struct bytes written);
/* The same for a cell. 0: it is no time. */
int64_t csv_look_cell_seconds(struct bytes text, const struct notation *n);

/* The subjects of a column's name. */
enum {
    CSV_NAME_MONEY = 1 << 0,
    CSV_NAME_ASIDE = 1 << 1,  /* a number that is not what the buyer paid: a tax, a list price */
    CSV_NAME_ACTUAL = 1 << 2, /* what was really paid */
    CSV_NAME_NET = 1 << 3,    /* refunds are subtracted */
    CSV_NAME_QUANTITY = 1 << 4,
    CSV_NAME_REFUND = 1 << 5,
    CSV_NAME_CANCEL = 1 << 6,
    CSV_NAME_VALID = 1 << 7,  /* "no" would say that the row does not count */
    CSV_NAME_STATUS = 1 << 8, /* of the order itself */
    CSV_NAME_TYPE = 1 << 9,   /* of the receipt itself */
    CSV_NAME_STATE = 1 << 10, /* of anything */
    CSV_NAME_CONSENT = 1 << 11,
    CSV_NAME_OPT_OUT = 1 << 12,
    CSV_NAME_KEY = 1 << 13,
    CSV_NAME_SHOP = 1 << 14,
    CSV_NAME_REMARK = 1 << 15,
    CSV_NAME_THING = 1 << 16, /* goods, people or papers other than the row itself */
    CSV_NAME_ACCOUNT = 1 << 17,
    CSV_NAME_TAOBAO = 1 << 18,
    CSV_NAME_FLAG = 1 << 19, /* it asks for a yes or a no */
    CSV_NAME_SMS = 1 << 20,
    CSV_NAME_ORIGIN = 1 << 21, /* the sale of a return */
    CSV_NAME_BYWAY = 1 << 22,  /* its states are not the sale's: a parcel's, a member's */
    CSV_NAME_CENTS = 1 << 23,
    CSV_NAME_KIND = 1 << 24,     /* a type, a state or a result of anything */
    CSV_NAME_SETTING = 1 << 25,  /* how, where, why or by whom; not what happened */
    CSV_NAME_WHOLE = 1 << 26,    /* of a whole order */
    CSV_NAME_LIFETIME = 1 << 27, /* a time in a person's life, such as the last visit */
    CSV_NAME_DETAIL = 1 << 28,   /* that only some ordinary rows have: a gift, a company */
    CSV_NAME_REASON = 1 << 29,   /* why or by whom something was done to the row */
    CSV_NAME_SKU = 1 << 30,
};
uint32_t csv_look_name(struct bytes name);
/* Does the name speak of the reason, the campaign or the method of something? */
bool csv_look_is_circumstance(struct bytes name);
/* Is it the name of the row's own order number, or of its time zone? */
bool csv_look_is_order_number(struct bytes name);
bool csv_look_is_zone(struct bytes name);
/* Does it say "the whole order's total"? A plain "Total" or 订单金额 may be that of a line. */
bool csv_look_is_order_total(struct bytes name);
/* Does the name speak of a discount in money, and not of a rate or a code? */
bool csv_look_is_discount(struct bytes name);
/* Is it a time without an offset, whose zone the mapping or the cluster gives? */
bool csv_look_is_local_time(struct bytes cell, const struct notation *n);

/* The subjects of a value. */
enum csv_sense {
    CSV_SENSE_NONE,
    CSV_SENSE_YES,
    CSV_SENSE_NO,
    CSV_SENSE_REFUND,
    CSV_SENSE_EXCHANGE,
    CSV_SENSE_CANCEL, /* or whatever else is no sale */
    CSV_SENSE_UNPAID,
    CSV_SENSE_SPEND, /* of points */
    CSV_SENSE_OPT_OUT,
};
/* `is_prose`: only a few words, or those that begin the first two clauses, count. That is
 * quicker. */
enum csv_sense csv_look_sense(struct bytes text, bool is_prose);
/* Do words for a sale, its channel or its promotion make up all of it, as in 门店零售单? */
bool csv_look_is_harmless(struct bytes text);
/* Does it end with a word for a sale, as 卡消费 does? */
bool csv_look_is_sale(struct bytes text);
/* Does it name a way to earn points? */
bool csv_look_is_earning(struct bytes text);
/* A status that is not understood, but mostly means that the sale is undone, as 已反结账 does. */
bool csv_look_may_be_reversed(struct bytes text);
/* 未知, 保密, Unknown, ... */
bool csv_look_is_undisclosed(struct bytes text);
/* The code of a common currency that the text names, as in "Total (USD)"; NULL: none. */
const char *csv_look_currency(struct bytes text, bool is_whole_text);
/* 合计, 一店 汇总, Subtotal, ... */
bool csv_look_is_total(struct bytes text);
/* A line under a table: 共2条记录, 制表人：小李. */
bool csv_look_is_footer(struct bytes text);

#endif
