#include <proto/doubt.h>

#include <base/coded.h>

const struct doubt_words DOUBT_WORDS[DOUBTS] = {
    [DOUBT_SAME_NUMBER] = {"same_number",
                           CODED(doubt_shared_number, "an earlier order has this receipt"),
                           "Give each order its own receipt"},
    [DOUBT_DEBTS] = {"debts",
                     CODED(doubt_overdrawn,
                           "a paid spend or a refund took more than the person had"),
                     "Later points pay a debt"},
    [DOUBT_LATE] =
        {"late",
         CODED(doubt_late_order,
               "an order or a level or a trait came late, so a bonus or a guide may be wrong"),
         "An order takes the level and traits of its arrival. Send members first, and orders by "
         "time or with their own points and guide"},
    [DOUBT_UNMARKED] =
        {"unmarked",
         CODED(doubt_backfill_too_large,
               "the person has too many events for a backfill, and may enter automations"),
         "Read the person's steps. Keep an account for walk-ins out of each automation's 'when'"},
    [DOUBT_CLOSED_MONTH] =
        {"closed_month",
         CODED(doubt_closed_month,
               "a correction or a late message has changed the entries of a closed month"),
         "Report that month again"},
    [DOUBT_TAG_LIMIT] = {"tag_limit",
                         CODED(doubt_tag_limit,
                               "a tag was not set, because the person has too many tags"),
                         "Remove unused tags, or raise tags.max_per_profile in the schema"},
    [DOUBT_BAD_COUPON] =
        {"bad_coupon",
         CODED(doubt_bad_coupon,
               "an order has counted with a coupon that was used, expired or not valid"),
         "Compare the order with the person's coupons. Let tills send an order before they give "
         "the discount"},
    [DOUBT_UNMATCHED] = {"unmatched",
                         CODED(doubt_refund_alone,
                               "a refund names an order that the person does not have"),
                         "It counts once the order arrives. If somebody else has the order, send "
                         "the refund with that buyer. A refunded line needs its order's sku"},
    [DOUBT_BETTER_LEVEL] =
        {"better_level",
         CODED(
             doubt_better_level,
             "the person keeps a better level that this source gave to another of her identities"),
         "If it should end, send the row with that identity, such as her old phone, or end the "
         "grant at a desk"},
    [DOUBT_UNKNOWN_ROW] =
        {"unknown_row",
         CODED(doubt_unknown_row,
               "a rule or a coupon has tested a product or a shop whose table lacks that value"),
         "Add the value to the table. Then import the orders again with --earn-again"},
    [DOUBT_NO_KEY] =
        {"no_key",
         CODED(doubt_keyless_counted,
               "a row without a key has counted, and counts again whenever its text changes"),
         "If an earlier file had it with other text, undo the import. See 'key' in "
         "docs/reference/csv-repeats.md"},
    [DOUBT_EQUAL_ROW] =
        {"equal_row",
         CODED(doubt_keyless_skipped,
               "a row without a key was skipped, because an earlier import had an equal row"),
         "If it is another event, give the rows a time or a number"},
    [DOUBT_WRONG_ZONE] =
        {"wrong_zone",
         CODED(
             doubt_other_zone,
             "a time seems to be in another zone, by its column's name or the time of its change"),
         "If the table has UTC, add timezone: UTC to the mapping. See "
         "docs/reference/envelopes.md#zones"},
    [DOUBT_WHOLE_MONEY] =
        {"whole_money",
         CODED(doubt_cents, "money comes from a column of integers, and may be in cents"),
         "Add scale: {COLUMN: 0.01} to the mapping, or scale: {COLUMN: 1} for whole units"},
    [DOUBT_ENUM_NUMBER] =
        {"enum_number",
         CODED(doubt_enum_number,
               "an ENUM or a SET was read as its number, and an export has its label"),
         "Translate the numbers under 'values'. See docs/reference/envelopes.md#enum-and-set"},
    [DOUBT_ENCODED_ID] = {"encoded_id",
                          CODED(doubt_encoded_number,
                                "an identity or a key looks like a DECIMAL in base64, or like a "
                                "BIGINT UNSIGNED that has become negative"),
                          "Compare it with the database. Debezium's settings are in "
                          "docs/reference/envelopes.md#dates-and-decimals"},
    [DOUBT_FLATTENED] = {"flattened",
                         CODED(doubt_flattened_row,
                               "a flattened row of Debezium has a DATETIME that is read as UTC, or "
                               "is a delete that counts"),
                         "Remove the transform ExtractNewRecordState, and use format: debezium"},
    [DOUBT_NOT_FOLLOWED] =
        {"not_followed",
         CODED(doubt_update_ignored,
               "an update changed a balance or removed a value, and the stored one stays"),
         "Map a table of point changes as 'add', in place of 'balance'. Remove values by an event "
         "or an update"},
    [DOUBT_LOST_OPT_OUT] = {
        "lost_opt_out",
        CODED(doubt_opt_out_lost,
              "an opt-out may be lost, because its row names nobody or cannot be read"),
        "Correct the row, and import the file again"}};

uint32_t doubt_pace_take(struct doubt_pace *p, uint32_t doubts, int64_t now_ms)
{
    if (p->minute != now_ms / 60000)
        *p = (struct doubt_pace){.minute = now_ms / 60000};
    for (enum doubt d = 0; d < DOUBTS; d++) {
        if ((doubts & doubt_bit(d)) && p->lines[d]++ >= DOUBT_LINES_A_MINUTE)
            doubts &= ~doubt_bit(d);
    }
    return doubts;
}
