/* The parts that the readers of a row (csv_event.c) and of an order's rows (csv_order.c) share. */
#ifndef FORMATS_CSV_INTERNAL_H
#define FORMATS_CSV_INTERNAL_H

#include "csv_status.h"

#include <base/coded.h>
#include <formats/csv_event.h>
#include <formats/envelope.h>

/* Copies of the rows of one order. */
struct held_rows {
    struct arena arena;
    struct csv_row *first, *last;
    size_t n;
    struct buf text;
    bool is_cut;      /* there were more than an order can have */
    bool has_bad_row; /* a row that could not be read lies among them */
};

/* The refund `total` of an order, if no column `refunded` states it. */
struct csv_refunds {
    decimal_t total;         /* -1: the cells give none that makes sense */
    decimal_t goods, listed; /* what was paid for the lines, and their sum; neither is below 0 */
};

struct csv_events {
    const struct column_map *map;
    struct csv_place places[COLUMNS_MAX];
    size_t n_places, n_cells;      /* with and without the made columns */
    size_t first_of[COLUMN_ROLES]; /* the first place of each role; n_places: none */
    size_t level, level_until;     /* the places that csv_level.c reads; likewise */
    size_t *parts;                 /* COLUMN_PARTS_MAX places for each made column */
    struct arena made;             /* the cells of the last row, if columns are made */
    unsigned zone_credit;          /* see csv_zone.c */
    struct arena *scaled;          /* is `made`; also for readers that change nothing else */
    bool has_types;                /* `values` reads something as a refund */
    bool leaves_out;               /* or as to be left out */
    bool has_exchanges, has_consents;
    bool derives_refund;      /* from refunded lines, or from `after_refunds` */
    bool has_keys, has_lines; /* a column is the key of an event; a field of its lines */
    struct held_rows open, given;
    bool follows_bad_row;
    csv_spell_cb spell;
    void *speller;
    struct known_status { /* a file has few statuses, and reading one is slow */
        uint64_t hash;    /* of its text, its column, and whether it is a refund's */
        struct csv_reading said;
    } statuses[64];

    /* Of the current row. */
    struct arena arena;
    struct csv_event out;
    const struct schema_event *behaviour;
    bool is_void;
    bool lacks_figure; /* the version must not replace one that has it */
    struct bytes sale; /* the key of the order that this return names; else empty */
    struct oneid_identity ids[EVENT_IDENTITIES_MAX], current[COLUMN_CURRENT_MAX];
    struct buf traits, counters, balances, fields; /* struct oneid_value */
    struct oneid_value *removed;      /* in `arena`: the elements that sets have lost */
    struct buf spends;                /* likewise */
    struct buf coupons;               /* struct oneid_str */
    struct buf tags_add, tags_remove; /* struct oneid_str */
    struct buf lines;                 /* struct oneid_line */
    struct buf consents;              /* struct oneid_consent */
    struct buf returned;              /* decimal_t */
    struct csv_refunds refunds;
    struct buf names;    /* struct csv_lookup */
    struct buf weighted; /* a table's list, as JSON */
};

#define CSV_FAILED_FORMULA                                                                         \
    CODED(formula_failed, "a formula has failed; write the number, or empty the cell")
#define CSV_YES_WORDS "y|yes|t|true|x|是|有|√|✓|"
#define CSV_YES "1|1.0|" CSV_YES_WORDS
#define CSV_NO "0|0.0|n|no|f|false|否|无|×|"
#define CSV_SUBSCRIBED "subscribed|已订阅|"
#define CSV_UNSUBSCRIBED "unsubscribed|not_subscribed|cleaned|未订阅|已退订|"

/* --- csv_place.c --- */

/* ERR_CONFIG, ERR_NOMEM. */
enum error_code csv_places_bind(struct csv_events *e, const struct csv_row *head,
                                struct error *err);
/* Appends the cells of the made columns, in the arena `made`. False: out of memory. */
bool csv_places_make(struct csv_events *e, struct csv_row *row);
/* The cell that a complaint names, from 1: for a joined column its first part, for a constant 0. */
size_t csv_cell_number_of(const struct csv_events *e, size_t i);
/* n_places: there is none. */
size_t csv_place_of(const struct csv_events *e, enum column_role role, const char *target);
/* `event` may be NULL. n_places: there is none. */
size_t csv_key_place(const struct csv_events *e, const struct schema_event *event);
/* The cell of a part of the key, such as the shop, or else its default. May be empty. */
struct bytes csv_scope_value(const struct csv_events *e, const struct schema_key_scope *scope,
                             const struct csv_row *rows);
/* Of all such parts. `event` may be NULL. */
uint64_t csv_scope_hash(const struct csv_events *e, const struct schema_event *event,
                        const struct csv_row *rows);
/* The value in the first of the rows that has one. `i` may be n_places. */
struct bytes csv_first_value(const struct csv_events *e, const struct csv_row *rows, size_t i);
/* That of the first column of the role. */
struct bytes csv_role_value(const struct csv_events *e, const struct csv_row *rows,
                            enum column_role role);
/* May be NULL. */
const struct schema_event *csv_event_of(const struct csv_events *e, const struct csv_row *rows);

static inline enum column_role csv_role_at(const struct csv_events *e, size_t i)
{
    return e->places[i].column ? e->places[i].column->role : COLUMN_SKIP;
}

/* --- csv_reading.c --- */

/* Is it a receipt of its own that gives something back? */
bool csv_is_return(const struct csv_events *e, const struct csv_row *rows);
bool csv_is_exchange(const struct csv_events *e, const struct csv_row *rows);
/* A return that was made, and names no sale that it could lower. */
bool csv_is_lost_return(struct csv_events *e, const struct csv_row *rows);
/* The refund's id, or a word for yes. Empty: the rows are no refund. */
struct bytes csv_refund_of(const struct csv_events *e, const struct csv_row *rows);
/* Of that result: it is a yes, so the row's time names the refund. */
bool csv_refund_is_unnamed(struct bytes refund);
/* The value of `refund_of`; may be empty. */
struct bytes csv_sale_of(const struct csv_events *e, const struct csv_row *rows);
/* The key of the order that the rows change. `event` may be NULL. Empty: there is none. */
struct bytes csv_key_of(const struct csv_events *e, const struct schema_event *event,
                        const struct csv_row *rows);
/* Has the row a cell in a column that tells sales from returns? */
bool csv_has_type(const struct csv_events *e, const struct csv_row *row);
/* Does `values` leave out this row, by its own cells? */
bool csv_is_left_out(const struct csv_events *e, const struct csv_row *row);
enum csv_outcome csv_outcome_of(struct csv_events *e, const struct csv_row *rows);
/* False: refused. */
bool csv_check_statuses(struct csv_events *e, const struct csv_row *rows, struct complaint *why);

/* --- csv_moments.c --- */

/* Applies `paid_time` and `refund_time`, after the event's other cells. False: refused. */
bool csv_moments_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why);
/* Has all of the row's money gone back, at a known time? `first` begins its order. */
bool csv_is_paid_back(const struct csv_events *e, const struct csv_row *first,
                      const struct csv_row *row);

/* --- csv_account.c --- */

/* The cell, or the code of a name that the router does not know, such as 港币. May be empty. */
struct bytes csv_currency_of(const struct csv_events *e, const struct csv_row *rows);
/* Is the money of an order that stands below 0? */
bool csv_is_negative(struct csv_events *e, const struct csv_row *rows);

/* False: the text is empty, or no number. */
bool csv_number(const struct csv_events *e, struct bytes text, decimal_t *out);
/* A line's amount, or its price times its quantity. False: it has none that can be read. */
bool csv_line_gross(const struct csv_events *e, const struct csv_row *row, decimal_t *out);
/* Is its quantity or its money below 0? */
bool csv_line_leaves(const struct csv_events *e, const struct csv_row *row);

/* --- csv_lines.c --- */

/* Does a status of the row have the reading `refunded`? */
bool csv_says_refunded(const struct csv_events *e, const struct csv_row *row);
/* Is the row the order itself, and no line? */
bool csv_is_head(const struct csv_events *e, const struct csv_row *rows, const struct csv_row *row);
/* A head row's `line amount`, if that is the order's amount; else empty. */
struct bytes csv_head_amount(const struct csv_events *e, const struct csv_row *rows);
/* These two are net of `line_discount`. False: there is none that can be read. */
bool csv_head_money(const struct csv_events *e, const struct csv_row *rows, decimal_t *out);
bool csv_line_money(const struct csv_events *e, const struct csv_row *row, decimal_t *out);
/* Subtracts the discount from the `amount` among the row's finished values. */
void csv_line_lower(const struct csv_events *e, const struct csv_row *row,
                    struct oneid_value *values, size_t n);
/* Only with `derives_refund`. */
struct csv_refunds csv_refunds_of(struct csv_events *e, const struct csv_row *rows);
/* The row's entry in `returned` of struct csv_event. */
decimal_t csv_line_returned(const struct csv_events *e, const struct csv_refunds *r,
                            const struct csv_row *rows, const struct csv_row *row);
/* These check a row's discount and refund, give the event its head row's amount, and give it its
 * refund. False: refused. */
bool csv_line_check(const struct csv_events *e, const struct csv_row *rows,
                    const struct csv_row *row, struct complaint *why);
bool csv_head_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why);
bool csv_refunds_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why);

/* --- csv_consent.c --- */

/* Gives the event its statements. False: refused. */
bool csv_consents_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why);
/* If the refused rows withdraw a consent and name nobody, adds that to the reason. */
void csv_consents_note_refusal(struct csv_events *e, const struct csv_row *rows,
                               struct complaint *why);

/* --- csv_level.c --- */

void csv_level_bind(struct csv_events *e);
/* Gives the event the traits of `levels.given`. False: refused. */
bool csv_level_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why);

/* --- csv_event.c --- */

/* As csv_cell_time, into the row's arena. A placeholder, such as 1900-01-01, leaves `out` empty. */
const char *csv_read_optional_time(struct csv_events *e, struct bytes text, bool is_date,
                                   struct oneid_str *out);
/* What `cell` in column `i` adds to its row's hash. */
uint64_t csv_hash_cell(const struct csv_events *e, size_t i, struct bytes cell);
/* Names column `i` and the reason. Always false. */
bool csv_refuse_cell(const struct csv_events *e, size_t i, const char *reason,
                     struct complaint *why);
/* `f` may be NULL. Returns NULL, or the reason and the remedy. */
const char *csv_read_field(const struct csv_events *e, const struct csv_row *row,
                           const struct schema_field *f, struct bytes text, struct oneid_value *v);

/* --- csv_order.c --- */

/* Checks that the rows are one event of e->behaviour, if there is one, and reads its lines and the
 * hash of its record. False: refused. */
bool csv_order_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why);
bool csv_order_has_key(const struct csv_events *e, const struct csv_row *row);
/* Has the row a text of a line, such as its sku? */
bool csv_has_item(const struct csv_events *e, const struct schema_event *event,
                  const struct csv_row *row);
void csv_order_close(struct csv_events *e);

/* --- csv_lookup.c --- */

/* As csv_events_read, for a mapping with `into`. */
struct csv_event *csv_lookup_read(struct csv_events *e, const struct csv_row *row,
                                  struct complaint *why);
/* Gives the event the names of `name_of`. */
void csv_lookup_read_names(struct csv_events *e, const struct csv_row *rows);
/* A table's key, from a cell of `c`. 690.0 is 690 in the table's own file. Elsewhere that needs
 * `formats: plain`, so that binding a field changes nothing that a saved mapping sends. A part of
 * an order's key always stays as written. */
struct bytes csv_lookup_key(struct csv_events *e, const struct column *c, struct bytes text);
/* 690 for 690.0. All other texts stay. */
struct bytes csv_lookup_cut_zero(struct bytes text);

/* --- csv_receipt.c --- */

/* Gives the event the identity of `walk_ins`, after its other ones and its traits. */
void csv_receipt_add(struct csv_events *e);
/* Has the event an identity, even an unusable one, that is no word for "no member"? */
bool csv_receipt_has_buyer(const struct csv_events *e);
/* The digest of the member who gets the row's receipt; 0: none. It ends the event that was read. */
uint64_t csv_receipt_holder(struct csv_events *e, const struct csv_row *row);

/* --- csv_scale.c --- */

/* The product lives as long as the made cells. If there is none, the result is no number, so its
 * reader refuses it. */
struct bytes csv_scale(const struct csv_events *e, const struct column *c, struct bytes text);

/* Likewise for `seconds`. 0 gives an empty text, and a text that is no such number stays. */
struct bytes csv_day_of_seconds(const struct csv_events *e, struct bytes text);

/* --- csv_update.c --- */

/* Gives a member's updated row its `before`, which borrows from `old`. False: it changes a balance.
 */
bool csv_update_compare(struct csv_events *e, struct csv_row *row, const struct csv_row *old,
                        struct complaint *why);
/* The rest is for a row with a `before`. After a changed place is read: removes what its cell has
 * lost. `traits_len`: of the traits before that. False: out of memory. */
bool csv_update_put_losses(struct csv_events *e, const struct csv_row *row, size_t i,
                           size_t traits_len);
/* Is this place, or this consent, left out because it has not changed? */
bool csv_update_skips(const struct csv_events *e, const struct csv_row *row, size_t i);
bool csv_update_skips_consent(const struct csv_events *e, const struct csv_row *row,
                              const char *name);
/* Place `i` is under `current`, and has given the event's identities from `first_id` on. */
void csv_update_put_current(struct csv_events *e, const struct csv_row *row, size_t i,
                            size_t first_id);

/* --- csv_zone.c --- */

/* Does a column's name say that its times are in UTC, while they are read in another zone? */
bool csv_zone_is_misnamed(const struct column_map *map);
/* For a row whose time was written with it, at `changed_ms`. False: it is of another zone. */
bool csv_zone_check(struct csv_events *e, const struct csv_row *row, msec_t changed_ms,
                    struct complaint *why);

/* --- csv_sheet.c --- */

/* Chooses the reading of a workbook's cells by their roles. `row` is fresh from csv_next. */
void csv_sheet_settle(struct csv_events *e, struct csv_row *row);
/* The same for a row of a second table, whose columns begin at place `first`. */
void csv_sheet_settle_item(const struct csv_events *e, const struct csv_row *row, size_t first);
/* False: a column that is read has a formula without its result. */
bool csv_sheet_check(const struct csv_events *e, const struct csv_row *rows, struct complaint *why);

/* --- csv_nobody.c --- */

/* Can one of the event's identities be linked? */
bool csv_names_somebody(struct csv_events *e);
/* Is it a line such as 制表人：小王? */
bool csv_is_footer(const struct csv_events *e, const struct csv_row *row);
/* For such a line or a total: may it be left out without a word? */
bool csv_is_nobodys(const struct csv_events *e, const struct csv_row *row);
/* Each of these writes the reason into `why`, and returns NULL. */
struct csv_event *csv_refuse_row(struct complaint *why, const char *reason);
struct csv_event *csv_refuse_nobody(const struct csv_events *e, const struct csv_row *rows,
                                    struct complaint *why);
struct csv_event *csv_refuse_empty(const struct csv_events *e, const struct csv_row *rows,
                                   struct complaint *why);

#endif
